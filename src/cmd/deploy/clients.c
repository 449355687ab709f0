/* How clients reach the cluster: --print-client, and the last lines of a deploy. */
#include <stdlib.h>

#include "consul/deploy/clients.h"
#include "cmd/common/live_progress.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "run.h"
#include "util/mem.h"

static void print_note(FILE *output, enum clients_kind kind, const char *name)
{
	switch (kind) {
	case CLIENTS_AGENT:
		fprintf(
		    output,
		    "# A Consul client agent on each node. Pods reach the one on their node at http://%s-agent:8500.\n",
		    name);
		return;
	case CLIENTS_DATAPLANE:
		fprintf(
		    output,
		    "# For the pod template of a service in the mesh of %s, with the image of consul-dataplane.\n# Add "
		    "DP_PROXY_SERVICE_ID and DP_SERVICE_NODE_NAME: the service's proxy, as registered in Consul.\n",
		    name);
		return;
	case CLIENTS_HELM:
		fprintf(
		    output,
		    "# Values for the chart hashicorp/consul, with the servers of %s. Install it in their namespace.\n",
		    name);
		return;
	}
}

int deploy_print_client(struct deploy_run *run, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct progress progress = plain_progress(context, run->cluster);
	const char *name = run->request.name;
	enum clients_kind kind = (enum clients_kind)run->options->print_client;
	struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *text = NULL;
	int status = deploy_observe(run, name, &state, err);

	if (status == 0)
		status = clients_text(run->cluster->client, &run->request, kind, &state, &run->cluster->access,
		                      &progress, deploy_deadline_ms(run), &text, err);
	if (status == 0) {
		print_note(context->output, kind, name);
		fputs(text, context->output);
	}
	cluster_state_release(&state);
	return status;
}

static void add_access(const struct deploy_run *run, const struct deploy_plan *plan, const char *name)
{
	const struct cmd_context *context = run->context;
	bool allows = plan->acls_after == MANIFEST_ACLS_ALLOW;
	_cleanup_free_ char *command = printed_command(cluster_target(deploy_cluster(run, name)),
	                                               allows ? "deploy --acl-default-policy deny" : "deploy --acls");

	if (allows)
		cmd_notify(context,
		           "Warning: requests without an ACL token may still read and write everything; when all "
		           "clients have tokens: %s",
		           command);
	else if (plan->acls_after == MANIFEST_ACLS_OFF)
		cmd_notify(context,
		           "Warning: every program that reaches the servers may read and write everything, because "
		           "ACLs are off; to turn them on: %s",
		           command);
}

void deploy_warn_access(const struct deploy_run *run, const struct deploy_plan *plan)
{
	if (run->options->files.count == 0 && plan->sets.count > 0)
		add_access(run, plan, plan->sets.items[0]);
}

void deploy_print_addresses(const struct deploy_run *run, const struct deploy_plan *plan)
{
	const struct cmd_context *context = run->context;
	const char *namespace_name = run->cluster->namespace_name, *name;
	bool tls = plan->tls == MANIFEST_TLS_ON;
	_cleanup_free_ char *ui = NULL, *clients = NULL;

	if (run->options->files.count > 0 || plan->sets.count == 0)
		return;
	name = plan->sets.items[0];
	ui = printed_command(cluster_target(deploy_cluster(run, name)), "ui");
	clients = printed_command(cluster_target(deploy_cluster(run, name)), "deploy --print-client agent");
	fprintf(context->output, "\n%-8s %s://%s-client.%s.svc:%d  (DNS: port %d%s)\n", "address",
	        tls ? "https" : "http", name, namespace_name, tls ? PORT_HTTPS : PORT_HTTP, PORT_DNS,
	        plan->acls ? ", if ACLs allow" : "");
	if (plan->tls != MANIFEST_TLS_OFF)
		fprintf(context->output, "%-8s %s/%s-%s, key %s\n", "CA", plan->publishes ? "configmap" : "secret",
		        name, plan->publishes ? "ca" : "tls", MANIFEST_KEY_AUTHORITY);
	if (plan->acls)
		fprintf(context->output, "%-8s secret/%s-acl-bootstrap, key %s\n", "token", name, MANIFEST_KEY_TOKEN);
	fprintf(context->output, "%-8s %s\n%-8s %s\n", "browser", ui, "clients", clients);
	fflush(context->output);
}
