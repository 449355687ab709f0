#include "consul/model/settings/leave_on_terminate.h"

#include <string.h>

#include "util/mem.h"
#include "util/str.h"

static bool has_token(const struct kube_container *container, const char *command)
{
	ARRAY_FOR_EACH (env, container->env, container->env_count)
		if (str_is_one_of(env->name, WORDS("CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE")))
			return true;
	return strstr(command, "-token") || strstr(command, "CONSUL_HTTP_TOKEN");
}

enum stop_hook stop_hook_of(const struct server *server)
{
	_cleanup_free_ char *command = NULL;

	if (!server->container || server->container->stop_command.count == 0)
		return STOP_HOOK_NONE;
	command = strv_join(&server->container->stop_command, " ", " ");
	if (!strstr(command, "consul leave"))
		return STOP_HOOK_NONE;
	if (server->view.self.acls_enabled == 1 && !has_token(server->container, command))
		return STOP_HOOK_REFUSED;
	return STOP_HOOK_LEAVES;
}

bool stop_is_clean(const struct server *server)
{
	return server->view.self_known &&
	       (server->view.self.leave_on_terminate == 1 || stop_hook_of(server) == STOP_HOOK_LEAVES);
}
