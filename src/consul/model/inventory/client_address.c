#include "consul/model/inventory/client_address.h"

#include <inttypes.h>

#include "consul/model/tls/encryption.h"
#include "consul/model/ports.h"
#include "kube/objects/containers.h"
#include "util/json.h"

char *client_address_service(const struct cluster_state *state)
{
	if (statefulset_is_ours(&state->set))
		return xasprintf("%s-client", state->set.name);
	return str_is_empty(state->set.service_name) ? NULL : xstrdup(state->set.service_name);
}

char *client_address_of_agents(const struct cluster_state *state, const cJSON *template)
{
	const cJSON *container = kube_named_container(template, "consul");
	const int64_t https = json_int_at(json_named(json_get(container, "ports"), "https"), "hostPort", 0);
	const int64_t http = json_int_at(json_named(json_get(container, "ports"), "http"), "hostPort", 0);
	_cleanup_free_ char *text = container ? json_text(container) : NULL;

	if (statefulset_is_ours(&state->set))
		return xasprintf("http://%s-agent.%s.svc:%d", state->set.name, state->namespace_name, PORT_HTTP);
	/* With auto_encrypt, the mesh CA signs the agents' certificates, and applications do not have that CA. */
	if (https > 0 && text && !strstr(text, "auto_encrypt"))
		return xasprintf("https://" CLIENT_NODE_HOST ":%" PRId64, https);
	return http > 0 ? xasprintf("http://" CLIENT_NODE_HOST ":%" PRId64, http) : NULL;
}
