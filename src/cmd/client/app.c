/* `kubectl consul client app`: a Secret with Consul's variables for one service. */
#include <inttypes.h>

#include "consul/model/encryption.h"
#include "consul/model/labels.h"
#include "run.h"
#include "util/json.h"

#define MOUNT_PATH   "/etc/consul-ca"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz0123456789"

enum { SERVICE_NAME_MAX = 63 };

static const struct option app_option_table[] = {
	CLIENT_OPTION(namespace_name, OPTION_STRING, "to-namespace", .value_name = "NAMESPACE",
	              .complete = COMPLETE_NAMESPACE,
	              .help = "Namespace of the application, which gets the Secret. Default: that of the servers."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove", .help = "Revoke its tokens, and delete the Secret."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

/* As Consul takes it for a service identity, and short enough for DNS. */
static int check_name(const char *name, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(name, SERVICE_NAME_MAX);
	size_t length = strlen(name);

	if (str_equal(name, "consul"))
		return err_set(err, ERR_USAGE, "\"consul\" cannot be the name of a service: it is that of the servers");
	if (length > 0 && length <= SERVICE_NAME_MAX && strspn(name, ALPHANUMERIC "-_") == length &&
	    strchr(ALPHANUMERIC, name[0]) && strchr(ALPHANUMERIC, name[length - 1]))
		return 0;
	err_set(err, ERR_USAGE, "\"%s\" cannot be the name of a service", shown);
	return err_hint(err, "use at most %d lower-case letters and digits, with - or _ between them",
	                SERVICE_NAME_MAX);
}

static int add_variables(struct client_run *run, cJSON *texts, struct err *err)
{
	const struct kube_statefulset *set = &run->state.set;
	const struct certificate *certificate = &run->caller.server->view.certificate;
	_cleanup_free_ char *host = NULL;

	if (str_is_empty(set->service_name))
		return err_set(err, ERR_REFUSED, "%s names no Service: its address is not known", set->name);
	if (client_add_authority(run, texts, err) < 0)
		return -1;
	host = statefulset_is_ours(set) ? xasprintf("%s-client.%s.svc", set->name, run->state.namespace_name)
	                                : xasprintf("%s.%s.svc", set->service_name, run->state.namespace_name);
	json_set(texts, "CONSUL_HTTP_ADDR",
	         json_stringf("%s://%s:%" PRId64, json_string_at(run->values, "scheme"), host, run->port));
	if (run->self->https_port <= 0)
		return 0;
	json_set(texts, "CONSUL_CACERT", json_string(MOUNT_PATH "/" MANIFEST_KEY_AUTHORITY));
	if (!certificate_has_name(certificate, host))
		json_set(texts, "CONSUL_TLS_SERVER_NAME", json_string(json_string_at(run->values, "server_name")));
	return 0;
}

static int connect_app(struct client_run *run, struct err *err)
{
	_cleanup_json_ cJSON *texts = cJSON_CreateObject();
	bool changed = false;

	if (add_variables(run, texts, err) < 0 || client_secret_write(&run->secret, texts, &changed, err) < 0)
		return -1;
	client_tell_rights(
	    run, "The token may register this service and its sidecar proxy, and read all services and nodes.");
	if (changed)
		cmd_notify(run->context,
		           "Restart the pods that use the Secret: most programs read it only at their start.");
	json_set(run->values, "secret", json_string(run->secret.name));
	json_set(run->values, "path", json_string(MOUNT_PATH));
	manual_print_text(run->context->output, "app", run->values, "");
	return 0;
}

static int run_app(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const char *service = context->words->operands.items[0];
	_cleanup_(client_release) struct client_run run = { .context = context };
	_cleanup_free_ char *name = NULL;

	(void)ret_exit_code;
	if (check_name(service, err) < 0 || client_open(&run, err) < 0)
		return -1;
	name = xasprintf("%s-app-%s", run.state.set.name, service);
	for (char *at = name; (at = strchr(at, '_'));)
		*at = '-';
	run.secret.kind = "app";
	run.secret.name = name;
	run.secret.token_key = "CONSUL_HTTP_TOKEN";
	run.secret.grant.service = service;
	return run.options->remove ? client_secret_remove(&run.secret, err) : connect_app(&run, err);
}

const struct command cmd_client_app = {
	.name = "client app",
	.summary = "Give an application a Secret with address, CA and token",
	.operands = "NAME",
	.operands_min = 1,
	.operands_max = 1,
	.options = app_option_table,
	.options_size = sizeof(struct client_options),
	.run = run_app,
};
