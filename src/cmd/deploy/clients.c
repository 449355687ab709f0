/* How clients reach the cluster: `client agent|dataplane|helm`, and the last lines of a deploy. */
#include "consul/deploy/clients.h"
#include "cmd/cli/manual.h"
#include "cmd/common/live_progress.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/observe/client_access.h"
#include "run.h"
#include "util/mem.h"

int deploy_print_client(struct deploy_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	struct progress progress = plain_progress(context, run->cluster);
	bool has_secret = false;
	const char *name = run->request.name;
	enum clients_kind kind = (enum clients_kind)run->options->print_client;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_json_ cJSON *values = json_object("name", json_string(name), NULL);
	_cleanup_free_ char *text = NULL;

	progress.would_write = run->options->dry_run != CMD_DRY_RUN_NONE ? &has_secret : NULL;
	if (deploy_observe(run, name, &state, err) < 0 ||
	    clients_text(run->cluster->client, &run->request, kind, (enum clients_keep)run->options->keep_registrations,
	                 &state, &run->cluster->access, &progress, deploy_deadline_ms(run), &text, err) < 0)
		return -1;
	manual_print_text(context->output, deploy_client_choices[kind], values, "");
	fputs(text, context->output);
	if (has_secret)
		cmd_notify(context, "dry run: secret/%s-%s, which this refers to, was not read, created or renewed",
		           name, deploy_client_choices[kind]);
	return 0;
}

enum finding_id deploy_access_finding(const struct deploy_run *run, const struct deploy_plan *plan)
{
	if (run->options->files.count > 0 || plan->sets.count == 0)
		return FINDING_NONE;
	if (plan->acls_after == MANIFEST_ACLS_ALLOW)
		return FINDING_ACLS_ALLOW;
	return plan->acls_after == MANIFEST_ACLS_OFF ? FINDING_ACLS_OFF : FINDING_NONE;
}

void deploy_warn_access(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	bool allows = plan->acls_after == MANIFEST_ACLS_ALLOW;
	_cleanup_free_ char *command = NULL;

	if (!deploy_access_finding(run, plan))
		return;
	command = printed_command(cluster_target(deploy_cluster(run, plan->sets.items[0])),
	                          allows ? "deploy --acl-default-policy deny" : "deploy --acls");
	if (allows)
		cmd_notify(context,
		           "Warning: requests without an ACL token may still read and write everything; when all "
		           "clients have tokens: %s",
		           command);
	else
		cmd_notify(context,
		           "Warning: every program that reaches the servers may read and write everything, because "
		           "ACLs are off; to turn them on: %s",
		           command);
}

/* Under ACLs that deny, the leader is asked: `client dns` may have run. */
static void print_dns(const struct deploy_run *run, const struct deploy_plan *plan, const char *name)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct client_access *seen = &state.diagnostics.clients;
	_cleanup_free_ char *command = printed_command(cluster_target(deploy_cluster(run, name)), "client dns");
	_cleanup_err_ struct err ignored = ERR_INIT;
	const char *text = "; for CoreDNS";

	if (plan->acls_after == MANIFEST_ACLS_DENY) {
		if (deploy_observe(run, name, &state, &ignored) < 0 ||
		    client_access_ask_dns(run->cluster->client, &state, deploy_deadline_ms(run), &ignored) < 0 ||
		    !seen->dns_name || (seen->dns_code != 0 && seen->dns_code != DNS_NXDOMAIN))
			text = ", not checked; under ACLs it needs";
		else if (seen->dns_code != 0)
			text = ", answers nothing until";
	}
	fprintf(run->context->output, "%-8s port %d%s: %s\n", "DNS", PORT_DNS, text, command);
}

void deploy_print_addresses(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	const char *namespace_name = run->cluster->namespace_name, *name;
	bool tls = plan->tls == MANIFEST_TLS_ON;
	_cleanup_free_ char *ui = NULL;

	if (run->options->files.count > 0 || plan->sets.count == 0)
		return;
	name = plan->sets.items[0];
	ui = printed_command(cluster_target(deploy_cluster(run, name)), "ui");
	fprintf(context->output, "\n%-8s %s://%s-client.%s.svc:%d\n", "address", tls ? "https" : "http", name,
	        namespace_name, tls ? PORT_HTTPS : PORT_HTTP);
	print_dns(run, plan, name);
	if (plan->tls != MANIFEST_TLS_OFF && plan->publishes)
		fprintf(context->output, "%-8s configmap/%s-ca, key %s\n", "CA", name, MANIFEST_KEY_AUTHORITY);
	else if (plan->tls != MANIFEST_TLS_OFF)
		fprintf(context->output, "%-8s secret/%s, key %s\n", "CA", plan->tls_secret, MANIFEST_KEY_AUTHORITY);
	deploy_print_renewal(run, plan);
	if (plan->acls)
		fprintf(context->output, "%-8s secret/%s-acl-bootstrap, key %s\n", "token", name, MANIFEST_KEY_TOKEN);
	fprintf(context->output, "%-8s %s\n%-8s %s\n", "browser", ui, "clients", "kubectl consul client --help");
	fflush(context->output);
}
