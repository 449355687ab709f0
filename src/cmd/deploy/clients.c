/* How clients reach the cluster: --print-client, and the last lines of a deploy. See run.h. */
#include <stdlib.h>

#include "consul/deploy/clients.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "run.h"
#include "util/clock.h"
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

static void tell(void *context, const char *line)
{
	const struct cmd_context *command = context;

	cmd_tell(command, "%s", line);
}

int deploy_print_client(struct deploying *deploying, struct err *err)
{
	const struct cmd_context *context = deploying->context;
	const struct progress progress = { .tell = tell, .context = (void *)(uintptr_t)context };
	const char *name = deploying->request.name;
	enum clients_kind kind = (enum clients_kind)deploying->options->print_client;
	struct snapshot snapshot = SNAPSHOT_INIT;
	_cleanup_free_ char *text = NULL;
	int status = deploy_observe(deploying, name, &snapshot, err);

	if (status == 0)
		status = clients_text(deploying->handle->client, &deploying->request, kind, &snapshot,
		                      &deploying->handle->access, &progress, deploy_deadline_ms(deploying), &text, err);
	if (status == 0) {
		print_note(context->output, kind, name);
		fputs(text, context->output);
	}
	snapshot_release(&snapshot);
	return status;
}

static void add_access(const struct deploying *deploying, const struct deploy_plan *plan, const char *name)
{
	const struct cmd_context *context = deploying->context;
	bool allows = plan->acls_after == MANIFEST_ACLS_ALLOW;
	_cleanup_free_ char *command = where_command(handle_where(deploy_handle(deploying, name)),
	                                             allows ? "deploy --acl-default-policy deny" : "deploy --acls");

	if (allows)
		cmd_tell(context,
		         "Warning: requests without an ACL token may still read and write everything; when all "
		         "clients have tokens: %s",
		         command);
	else if (plan->acls_after == MANIFEST_ACLS_OFF)
		cmd_tell(context,
		         "Warning: every program that reaches the servers may read and write everything, because "
		         "ACLs are off; to turn them on: %s",
		         command);
}

void deploy_warn_access(const struct deploying *deploying, const struct deploy_plan *plan)
{
	if (deploying->options->files.count == 0 && plan->sets.count > 0)
		add_access(deploying, plan, plan->sets.items[0]);
}

void deploy_tell_clients(const struct deploying *deploying, const struct deploy_plan *plan)
{
	const struct cmd_context *context = deploying->context;
	const char *namespace_name = deploying->handle->namespace_name, *name;
	bool tls = plan->tls == MANIFEST_TLS_ON;
	_cleanup_free_ char *ui = NULL, *clients = NULL;

	if (deploying->options->files.count > 0 || plan->sets.count == 0)
		return;
	name = plan->sets.items[0];
	ui = where_command(handle_where(deploy_handle(deploying, name)), "ui");
	clients = where_command(handle_where(deploy_handle(deploying, name)), "deploy --print-client agent");
	fprintf(context->output, "\n%-8s %s://%s-client.%s.svc:%d  (DNS: port %d)\n", "address", tls ? "https" : "http",
	        name, namespace_name, tls ? PORT_HTTPS : PORT_HTTP, PORT_DNS);
	if (plan->tls != MANIFEST_TLS_OFF)
		fprintf(context->output, "%-8s secret/%s-tls, key %s\n", "CA", name, MANIFEST_KEY_AUTHORITY);
	if (plan->acls)
		fprintf(context->output, "%-8s secret/%s-acl-bootstrap, key %s\n", "token", name, MANIFEST_KEY_TOKEN);
	fprintf(context->output, "%-8s %s\n%-8s %s\n", "browser", ui, "clients", clients);
	fflush(context->output);
}
