/*
 * Implements `kubectl consul client dns`, which allows Consul's DNS to resolve names when ACLs are enabled, and prints
 * the configuration block for CoreDNS.
 */
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/parse.h"
#include "consul/observe/inventory/client_access.h"
#include "kube/rest/resource.h"
#include "run.h"
#include "util/json.h"

#define RIGHTS                                                                                                         \
	"Any program that can reach the servers can read all services and nodes, with their addresses, tags and "      \
	"health checks, using DNS or HTTP. This policy grants no access to keys, and no write access."

static const struct option dns_option_table[] = {
	CLIENT_OPTION(remove, OPTION_FLAG, "remove",
	              .help = "Revoke the permissions that this command granted to the anonymous token."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

/* Reads a Service. If the Service does not exist, the function succeeds and leaves *ret_service NULL. */
static int read_service(const struct client_run *run, const char *name, cJSON **ret_service, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_SERVICES, run->state.namespace_name, name);

	if (kube_client_get(run->caller.client, path, run->caller.deadline_ms, ret_service, err) < 0 &&
	    err->kind != ERR_NOT_FOUND)
		return err_wrap(err, "service/%s", name);
	err_release(err);
	return 0;
}

/*
 * Finds the cluster IP and the DNS port, and adds them to run->values. They come from the Service created by `deploy`,
 * or from the DNS Service or DNS proxy Service of HashiCorp's chart. CoreDNS can forward only to IP addresses, not to
 * names.
 */
static int find_address(struct client_run *run, struct err *err)
{
	const bool is_ours = statefulset_is_ours(&run->state.set);
	_cleanup_free_ char *name =
	    is_ours ? xasprintf("%s-client", run->state.set.name) : client_chart_name(run, "-dns");
	_cleanup_free_ char *proxy = client_chart_name(run, "-dns-proxy");
	_cleanup_json_ cJSON *service = NULL;
	const char *ip;
	int64_t port;

	if (read_service(run, name, &service, err) < 0)
		return -1;
	if (!service && !is_ours) {
		if (read_service(run, proxy, &service, err) < 0)
			return -1;
		if (service)
			replace_string(&name, TAKE(proxy));
	}
	ip = json_string_at(service, "spec.clusterIP");
	port = json_int_at(json_named(json_at(service, "spec.ports"), "dns-udp"), "port", 0);
	if (!ip || !parse_is_ip(ip) || port <= 0) {
		cmd_notify(run->context,
		           "Warning: cannot print the CoreDNS block: found no service/%s with a cluster IP and a port "
		           "named dns-udp.",
		           name);
		return 0;
	}
	json_set(run->values, "service", json_string(name));
	json_set(run->values, "ip", json_stringf(strchr(ip, ':') ? "[%s]" : "%s", ip));
	json_set(run->values, "port", json_int(port));
	json_set(run->values, "domain", json_string(run->self->network.dns_domain));
	json_set(run->values, "ours", is_ours ? json_string(ip) : NULL);
	return 0;
}

/*
 * Attaches the ACL policy for DNS to the anonymous token, or detaches it for --remove.
 *
 * If Consul denies requests by default and DNS queries already succeed, the policy is unnecessary and is not attached.
 * This happens, for example, if the servers have their own token for DNS. If Consul allows requests by default, the
 * policy is always attached, so that DNS keeps working after a later change to "deny".
 */
static int set_policy(struct client_run *run, struct err *err)
{
	static const char *const changes[2][2] = { { "is not attached to", "removed from" },
		                                   { "added to", "is already attached to" } };
	const struct client_access *seen = &run->state.diagnostics.clients;
	const bool wanted = !run->options->remove;
	bool had = false, is_open;

	if ((wanted && acl_policy_check(&run->caller, &links_dns_policy, err) < 0) ||
	    client_access_ask_dns(run->caller.client, &run->state, run->caller.deadline_ms, err) < 0)
		return -1;
	is_open = wanted && run->self->acls_allow != 1 && seen->dns_name && seen->dns_code == 0;
	if (acl_anonymous_set(&run->caller, &links_dns_policy, wanted, run->secret.dry_run || is_open, &had, err) < 0)
		return -1;
	if (is_open && !had) {
		cmd_notify(run->context,
		           "DNS already resolves %s, so the ACLs were not changed. No other name was tested.",
		           seen->dns_name);
		return 0;
	}
	cmd_notify(run->context, "ACL policy %s %s the anonymous token%s", links_dns_policy.policy,
	           changes[wanted][had], run->secret.dry_run ? " (dry run)" : "");
	if (wanted)
		client_tell_rights(run, RIGHTS);
	return 0;
}

static int tell_answer(struct client_run *run, struct err *err)
{
	const struct client_access *seen = &run->state.diagnostics.clients;

	if (client_access_ask_dns(run->caller.client, &run->state, run->caller.deadline_ms, err) < 0)
		return -1;
	if (!seen->dns_name)
		cmd_notify(run->context, "Not checked: whether DNS queries succeed. The leader could not be queried.");
	else if (seen->dns_code != 0 && !run->options->remove)
		cmd_notify(run->context,
		           "Warning: Consul DNS does not resolve %s. The servers may be configured to use a token "
		           "other than the anonymous token for DNS queries.",
		           seen->dns_name);
	else if (seen->dns_code == 0 && run->options->remove)
		cmd_notify(run->context, "DNS still resolves %s, because other permissions allow it.", seen->dns_name);
	return 0;
}

static int run_dns(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(client_release) struct client_run run = { .context = context };

	(void)ret_exit_code;
	if (client_open(&run, err) < 0 || (!run.options->remove && find_address(&run, err) < 0))
		return -1;
	if (!run.self->acls_enabled)
		client_tell_rights(&run, "");
	else if (set_policy(&run, err) < 0 || (!run.secret.dry_run && tell_answer(&run, err) < 0))
		return -1;
	if (json_get(run.values, "ip"))
		manual_print_text(context->output, "dns", run.values, "");
	return 0;
}

const struct command cmd_client_dns = {
	.name = "client dns",
	.summary = "Allow DNS queries under ACLs, and print the CoreDNS settings",
	.options = dns_option_table,
	.options_size = sizeof(struct client_options),
	.changes = cmd_always,
	.run = run_dns,
};
