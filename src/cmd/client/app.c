/*
 * Implements `kubectl consul client app`, which creates a Secret with Consul's environment variables for one service.
 */
#include "consul/model/inventory/client_secrets.h"
#include "run.h"
#include "tasks/clients/app_network.h"
#include "util/json.h"

static const char *const through_choices[] = { "auto", "agent", "servers", NULL };

static const struct option app_option_table[] = {
	CLIENT_OPTION(
	    namespace_name, OPTION_STRING, "to-namespace", .value_name = "NAMESPACE", .complete = COMPLETE_NAMESPACE,
	    .help =
	        "Namespace of the application, in which the Secret is created. Defaults to the servers' namespace."),
	CLIENT_OPTIONS_GRANTS,
	CLIENT_OPTION(grants.is_read_only, OPTION_FLAG, "read-only",
	              .help =
	                  "Do not allow the token to register a service. It can read all services and nodes, and the "
	                  "keys of --read-prefix."),
	CLIENT_OPTION(through, OPTION_CHOICE, "through", .choices = through_choices, .default_text = "auto",
	              .help = "What the application connects to: \"agent\" for the client agent on the pod's node, or "
	                      "\"servers\". With \"auto\", a new Secret points to the client agents if they are "
	                      "running, and an existing Secret keeps its address."),
	ADDRESS_FORMAT_OPTION(struct client_options, address_format,
	                      "Format of CONSUL_HTTP_ADDR: \"url\" or \"host-port\". The \"host-port\" format is used "
	                      "together with CONSUL_HTTP_SSL, and is required by python-consul and Patroni. By "
	                      "default, a new Secret gets a URL, and an existing Secret keeps its format."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove",
	              .help = "Revoke the application's tokens and delete its Secret. Without --to-namespace, the "
	                      "application is looked up in all namespaces."),
	CMD_OPTION_WIDE(struct client_options, detail, "With \"wide\", also explain the limits of the chosen address."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

static int check_service_rights(const struct client_run *run, struct err *err)
{
	const char *service = run->session.secret.grant.service;
	_cleanup_free_ char *proxy = xasprintf("%s-sidecar-proxy", service);
	struct acl_right rights[] = {
		{ "service", service, "write", false },
		{ "service", proxy, "write", false },
		{ "service", "", "read", false },
		{ "node", "", "read", false },
	};

	if (run->session.grants.is_read_only)
		return client_check_read_only(&run->session, err);
	return client_check_rights(
	    &run->session,
	    "The token can register this service and its sidecar proxy, and read all services and nodes.", rights,
	    ARRAY_SIZE(rights), err);
}

static int connect_app(struct client_run *run, struct err *err)
{
	_cleanup_json_ cJSON *texts = NULL;
	_cleanup_strv_ struct strv advice = STRV_INIT;
	bool changed = false;

	if (client_add_address(run, &texts, &advice, err) < 0 ||
	    client_give(run, &run->options->grants, texts, &changed, err) < 0 || check_service_rights(run, err) < 0 ||
	    (run->session.secret.has_token && client_tell_grants(&run->session, err) < 0))
		return -1;
	if (!run->session.secret.has_token && grants_count(&run->session.grants) > 0)
		cmd_notify(run->context, "Warning: prefixes and policies have no effect because ACLs are disabled. Run "
		                         "this command again after you enable ACLs.");
	for (size_t i = 0; i < advice.count; i++)
		cmd_notify(run->context, "%s", advice.items[i]);
	if (changed)
		cmd_notify(run->context,
		           "Restart the pods that use the Secret, because most applications read it only at startup.");
	json_set(run->values, "secret", json_string(run->session.secret.name));
	manual_print_text(run->context->output, "app", run->values, "");
	return app_network_check(&run->session, err);
}

static int run_app(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const char *service = context->words->operands.items[0];
	const struct client_options *options = context->options;
	_cleanup_(client_release) struct client_run run = { .context = context,
		                                            .session.may_lack_servers = options->remove };

	(void)ret_exit_code;
	if (str_equal(service, "consul"))
		return err_set(err, ERR_USAGE, "invalid service name \"consul\": the name is reserved for the servers");
	if (client_check_options(options, "service", service, err) < 0 || client_open(&run, err) < 0)
		return -1;
	run.session.secret.kind = "app";
	run.session.secret.name = run.session.secret_name = client_secret_app_name(run.session.state.set.name, service);
	run.session.secret.token_key = APP_KEY_TOKEN;
	run.session.secret.grant.service = service;
	return options->remove ? client_access_revoke(&run.session.secret, !options->namespace_name, err)
	                       : connect_app(&run, err);
}

const struct command cmd_client_app = {
	.name = "client app",
	.summary = "Create a Secret that connects an application to Consul",
	.operands = "NAME",
	.operands_min = 1,
	.operands_max = 1,
	.options = app_option_table,
	.option_groups = CMD_COMMON_OPTIONS("to-namespace read-prefix write-prefix key-prefix remove"),
	.options_size = sizeof(struct client_options),
	.changes = cmd_always,
	.run = run_app,
};
