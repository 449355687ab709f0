/*
 * Implements `kubectl consul client app`, which creates a Secret with Consul's environment variables for one service.
 */
#include <zlib.h>

#include "consul/model/inventory/client_secrets.h"
#include "run.h"
#include "util/format.h"
#include "util/json.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz0123456789"

#define POLICY_LETTERS ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_"
#define KEYS_POLICY    "kubectl-consul-keys-"

enum { SERVICE_NAME_MAX = 63, PREFIX_IN_NAME_MAX = 60, LOCK_RIGHTS = 2, PREFIXES_MAX = ACL_RIGHTS_MAX - LOCK_RIGHTS };

static const char *const through_choices[] = { "auto", "agent", "servers", NULL };

static const struct option app_option_table[] = {
	CLIENT_OPTION(
	    namespace_name, OPTION_STRING, "to-namespace", .value_name = "NAMESPACE", .complete = COMPLETE_NAMESPACE,
	    .help =
	        "Namespace of the application, in which the Secret is created. Defaults to the servers' namespace."),
	CLIENT_OPTION(
	    key_prefixes, OPTION_LIST, "key-prefix", .value_name = "PREFIX",
	    .help =
	        "Allow the token to read, write and lock the keys with this prefix, such as web/. Can be repeated."),
	CLIENT_OPTION(policies, OPTION_LIST, "policy", .value_name = "NAME",
	              .help = "Attach this existing ACL policy to the token. Can be repeated."),
	CLIENT_OPTION(through, OPTION_CHOICE, "through", .choices = through_choices, .default_text = "auto",
	              .help = "What the application connects to: \"agent\" for the client agent on the pod's node, or "
	                      "\"servers\". With \"auto\", a new Secret points to the client agents if they are "
	                      "running, and an existing Secret keeps its address."),
	ADDRESS_FORMAT_OPTION(struct client_options, address_format,
	                      "Format of CONSUL_HTTP_ADDR: \"url\" or \"host-port\". The \"host-port\" format is used "
	                      "together with CONSUL_HTTP_SSL, and is required by python-consul and Patroni. By "
	                      "default, a new Secret gets a URL, and an existing Secret keeps its format."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove", .help = "Revoke the application's tokens and delete its Secret."),
	CMD_OPTION_WIDE(struct client_options, detail, "With \"wide\", also explain the limits of the chosen address."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

/* Checks that Consul accepts the name for a service identity, and that the name is short enough for a DNS label. */
static int check_name(const char *name, struct err *err)
{
	_cleanup_free_ char *shown = str_visible(name, SERVICE_NAME_MAX);
	size_t length = strlen(name);

	if (str_equal(name, "consul"))
		return err_set(err, ERR_USAGE, "invalid service name \"consul\": the name is reserved for the servers");
	if (length > 0 && length <= SERVICE_NAME_MAX && strspn(name, ALPHANUMERIC "-_") == length &&
	    strchr(ALPHANUMERIC, name[0]) && strchr(ALPHANUMERIC, name[length - 1]))
		return 0;
	err_set(err, ERR_USAGE, "invalid service name \"%s\"", shown);
	return err_hint(err, "use at most %d lower-case letters and digits, with - or _ between them",
	                SERVICE_NAME_MAX);
}

static int check_options(const struct client_options *options, struct err *err)
{
	const struct strv *prefixes = &options->key_prefixes, *policies = &options->policies;

	if (options->remove &&
	    (prefixes->count > 0 || policies->count > 0 || options->through != THROUGH_AUTO || options->address_format))
		return err_set(err, ERR_USAGE,
		               "--remove revokes the whole token, and cannot be combined with --key-prefix, --policy, "
		               "--through or --address-format");
	if (prefixes->count > PREFIXES_MAX)
		return err_set(err, ERR_USAGE, "--key-prefix can be specified at most %d times", PREFIXES_MAX);
	for (size_t i = 0; i < prefixes->count; i++) {
		const char *prefix = prefixes->items[i];

		if (!*prefix || *prefix == '/' || str_ends_with(prefix, "*"))
			return err_set(
			    err, ERR_USAGE,
			    "--key-prefix must be a key prefix such as web/, without a leading / or a trailing *");
		/* HCL does not process escape sequences after "${", so such a prefix cannot be quoted in a policy. */
		if (str_has_odd(prefix) || str_has_control(prefix) || strstr(prefix, "${"))
			return err_set(err, ERR_USAGE, "--key-prefix cannot contain invisible characters or \"${\"");
	}
	for (size_t i = 0; i < policies->count; i++)
		if (!*policies->items[i] || policies->items[i][strspn(policies->items[i], POLICY_LETTERS "/")])
			return err_set(err, ERR_USAGE,
			               "--policy must be the name of one ACL policy: letters, digits, - and _");
	return 0;
}

/* ------------------------------------------------------------------------------------------- rights */

/*
 * Returns the ACL policy for a key prefix. Each prefix has its own policy, so the rules of a policy never need to
 * change. The strings of the result are owned by `texts`.
 *
 * The policy allows sessions on all nodes, because a session belongs to the node of whichever agent creates it. The
 * policy also allows agent:read, because `consul lock` first queries the agent for its node name.
 */
static struct acl_grant grant_for_keys(const char *prefix, struct strv *texts)
{
	_cleanup_free_ char *quoted = json_text_take(json_string(prefix));
	char *name = xasprintf(KEYS_POLICY "%.*s-%08lx", PREFIX_IN_NAME_MAX, prefix,
	                       crc32_z(0, (const Bytef *)prefix, strlen(prefix)));
	char *rules = xasprintf("key_prefix %s { policy = \"write\" }\nsession_prefix \"\" { policy = \"write\" "
	                        "}\nagent_prefix \"\" { policy = \"read\" }",
	                        quoted);

	for (char *at = name; *(at += strspn(at, POLICY_LETTERS));)
		*at = '_';
	strv_take(texts, name);
	strv_take(texts, rules);
	return (struct acl_grant){ .policy = name, .rules = rules };
}

static int check_service_rights(const struct client_run *run, struct err *err)
{
	const char *service = run->secret.grant.service;
	_cleanup_free_ char *proxy = xasprintf("%s-sidecar-proxy", service);
	struct acl_right rights[] = {
		{ "service", service, "write", false },
		{ "service", proxy, "write", false },
		{ "service", "", "read", false },
		{ "node", "", "read", false },
	};

	return client_check_rights(
	    run, "The token can register this service and its sidecar proxy, and read all services and nodes.", rights,
	    ARRAY_SIZE(rights), err);
}

static int check_key_rights(const struct client_run *run, struct err *err)
{
	const struct strv *prefixes = &run->options->key_prefixes;
	struct acl_right rights[ACL_RIGHTS_MAX] = { { "session", "", "write", false }, { "agent", "", "read", false } };
	_cleanup_free_ char *list = strv_join(prefixes, ", ", " or ");
	_cleanup_free_ char *sentence =
	    xasprintf("The token can read, write and lock keys that start with %s. To support `consul lock`, it can "
	              "also create and destroy any session, and read the agents' settings, metrics and logs.",
	              list);

	if (prefixes->count == 0 || !run->secret.has_token)
		return 0;
	for (size_t i = 0; i < prefixes->count; i++)
		rights[LOCK_RIGHTS + i] = (struct acl_right){ "key", prefixes->items[i], "write", false };
	return client_check_rights(run, sentence, rights, LOCK_RIGHTS + prefixes->count, err);
}

/*
 * Prints the token's policies and roles, because they can contain rules for individual services or keys, which the
 * permission checks above do not detect. The policies for --key-prefix are omitted.
 */
static int tell_policies(const struct client_run *run, struct err *err)
{
	_cleanup_json_secret_ cJSON *token = NULL;
	_cleanup_strv_ struct strv names = STRV_INIT, told = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (run->token && acl_token_read(&run->caller, run->token, &token, err) < 0)
		return -1;
	for (size_t i = 0; i < run->options->key_prefixes.count; i++)
		(void)grant_for_keys(run->options->key_prefixes.items[i], &told);
	for (size_t i = 0; run->secret.dry_run && run->secret.has_token && i < run->options->policies.count; i++)
		strv_addf(&names, "policy %s", run->options->policies.items[i]);
	for (int is_role = 0; is_role <= 1; is_role++)
		JSON_FOR_EACH (link, json_get(token, is_role ? "Roles" : "Policies")) {
			const char *name = json_string_at(link, "Name");

			if (name && !strv_contains(&told, name))
				strv_addf(&names, "%s %s", is_role ? "role" : "policy", name);
		}
	list = list_names(&names);
	if (names.count > 0)
		cmd_notify(run->context, "The token also has %s, which may grant or deny other permissions.", list);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the command */

static int write_secret(struct client_run *run, const cJSON *texts, bool *ret_changed, struct err *err)
{
	const struct client_options *options = run->options;
	struct client_secret secret = run->secret;
	_cleanup_free_ struct acl_grant *grants = NULL;
	_cleanup_strv_ struct strv strings = STRV_INIT;

	for (size_t i = 0; i < options->policies.count; i++)
		*ARRAY_PUSH(grants, secret.policy_count) = (struct acl_grant){ .policy = options->policies.items[i] };
	for (size_t i = 0; i < options->key_prefixes.count; i++)
		*ARRAY_PUSH(grants, secret.policy_count) = grant_for_keys(options->key_prefixes.items[i], &strings);
	secret.policies = grants;
	return client_secret_write(&secret, texts, ret_changed, &run->token, err);
}

static int connect_app(struct client_run *run, struct err *err)
{
	_cleanup_json_ cJSON *texts = cJSON_CreateObject();
	_cleanup_strv_ struct strv advice = STRV_INIT;
	bool changed = false;

	if (client_add_address(run, texts, &advice, err) < 0 || write_secret(run, texts, &changed, err) < 0 ||
	    check_service_rights(run, err) < 0 || check_key_rights(run, err) < 0 || tell_policies(run, err) < 0)
		return -1;
	if (!run->secret.has_token && run->options->policies.count + run->options->key_prefixes.count > 0)
		cmd_notify(run->context, "Warning: --policy and --key-prefix have no effect because ACLs are disabled. "
		                         "Pass them again after you enable ACLs.");
	for (size_t i = 0; i < advice.count; i++)
		cmd_notify(run->context, "%s", advice.items[i]);
	if (changed)
		cmd_notify(run->context,
		           "Restart the pods that use the Secret, because most applications read it only at startup.");
	json_set(run->values, "secret", json_string(run->secret.name));
	manual_print_text(run->context->output, "app", run->values, "");
	return client_check_network(run, err);
}

static int run_app(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const char *service = context->words->operands.items[0];
	_cleanup_(client_release) struct client_run run = { .context = context };
	_cleanup_free_ char *name = NULL;

	(void)ret_exit_code;
	if (check_name(service, err) < 0 || check_options(context->options, err) < 0 || client_open(&run, err) < 0)
		return -1;
	name = client_secret_app_name(run.state.set.name, service);
	run.secret.kind = "app";
	run.secret.name = name;
	run.secret.token_key = "CONSUL_HTTP_TOKEN";
	run.secret.grant.service = service;
	if (run.options->remove && run.secret.has_token)
		cmd_notify(context, "After the token is revoked, running pods lose access to Consul, and agents can no "
		                    "longer update the application's services.");
	return run.options->remove ? client_secret_remove(&run.secret, err) : connect_app(&run, err);
}

const struct command cmd_client_app = {
	.name = "client app",
	.summary = "Create a Secret that connects an application to Consul",
	.operands = "NAME",
	.operands_min = 1,
	.operands_max = 1,
	.options = app_option_table,
	.option_groups = CMD_COMMON_OPTIONS("to-namespace key-prefix remove"),
	.options_size = sizeof(struct client_options),
	.run = run_app,
};
