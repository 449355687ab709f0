/*
 * Implements `kubectl consul client machine`, which writes a configuration directory for a client agent outside
 * Kubernetes.
 */
#include "consul/agent/gossip_backlog.h"
#include "consul/model/owners/chart_secrets.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/security/machine_token.h"
#include "tasks/clients/machine_directory.h"
#include "run.h"
#include "util/clock.h"
#include "util/format.h"

static const struct option machine_option_table[] = {
	CLIENT_OPTION(overwrite, OPTION_FLAG, "overwrite",
	              .help = "Replace the files that an earlier run wrote to the directory, for example to renew the "
	                      "certificate. Other files in the directory are kept."),
	CLIENT_OPTION(remove, OPTION_FLAG, "remove",
	              .help = "Revoke the machine's token, and remove the machine from the list of machines that the "
	                      "plugin stores in the cluster. No file is deleted."),
	CMD_OPTION_FILE(struct client_options, authority.certificate, "tls-ca-cert",
	                "Certificate (PEM) of your own CA, to sign the machine's certificate. Use this option if "
	                "the CA's private key is not stored in the cluster."),
	CMD_OPTION_FILE(struct client_options, authority.key, "tls-ca-key",
	                "Unencrypted private key (PEM) of your own CA. The key is used for signing, and is neither "
	                "stored nor written to the directory."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

struct machine_run {
	struct client_run client;
	struct cluster_state chart; /* Includes the client agents. Read only for HashiCorp's chart. */
	const char *name;
	bool dry_run;
	struct key_pair authority;
	struct machine_directory directory;
	struct machine_files files;
	struct client_grant grant;
	bool has_new_token;
	bool has_updated_token;
};

static void machine_run_release(struct machine_run *run)
{
	client_release(&run->client);
	free_secret(run->grant.token);
	grants_release(&run->grant.grants);
	cluster_state_release(&run->chart);
	key_pair_release(&run->authority);
	machine_directory_release(&run->directory);
	machine_files_release(&run->files);
}

static struct client_record record_of(const struct machine_run *run, bool dry_run)
{
	return (struct client_record){ &run->client.secret, MACHINES_SUFFIX, dry_run };
}

static const char *dry_run_mark(const struct machine_run *run)
{
	return run->dry_run ? " (dry run)" : "";
}

/* Returns the machine's entry in the leader's member list, or NULL. */
static const struct member *member_of(const struct machine_run *run)
{
	return agent_view_member_by_name(&run->client.caller.server->view, run->name);
}

/* ---------------------------------------------------------------------------------------------- checks */

static int check_options(const struct cmd_context *context, struct err *err)
{
	const struct client_options *options = context->options;

	if (options->remove && (options->overwrite || options->authority.certificate || options->authority.key ||
	                        context->words->operands.count > 1))
		return err_set(err, ERR_USAGE,
		               "--remove writes no files, and cannot be combined with a directory, --overwrite, "
		               "--tls-ca-cert or --tls-ca-key");
	return 0;
}

/*
 * Refuses the name if the gossip member with that name runs, or may run, in a pod. A member that is known to run
 * outside any pod is the machine's existing agent, which can keep its name.
 */
static int check_member_has_no_pod(const struct machine_run *run, const struct member *member, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct acl_caller *caller = &run->client.caller;
	const struct inventory *inventory = &state.inventory;
	_cleanup_strv_ struct strv gaps = STRV_INIT;
	_cleanup_free_ char *reasons = NULL;
	const struct inventory_pod *pod;

	if (cluster_observe(run->client.cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &state, err) < 0 ||
	    inventory_read_agent_pods(caller->client, &state, caller->deadline_ms, err) < 0)
		return err_wrap(err, "cannot check whether the member \"%s\" runs in a pod", run->name);
	pod = inventory_find_agent(inventory, member, inventory_pod_is_member, NULL);
	if (!pod)
		pod = inventory_find_agent(inventory, member, inventory_pod_has_name, NULL);
	if (pod) {
		err_set(err, ERR_REFUSED, "the client agent in pod %s already has the name \"%s\"", pod->name,
		        run->name);
		return err_hint(err, "choose another name for the machine");
	}
	if (member->status == MEMBER_LEFT || (inventory_knows_agent_pods(inventory) && inventory->gaps.count == 0))
		return 0;
	inventory_describe_gaps(inventory, &gaps);
	reasons = strv_join(&gaps, "\n", "\n");
	err_set(err, ERR_REFUSED, "the cluster already has a member named \"%s\", which may run in a pod", run->name);
	return err_hint(err, "choose another name for the machine%s%s", gaps.count > 0 ? "\n" : "", reasons);
}

/*
 * Checks that nothing else uses the machine's name. The machine's token can modify the node and the service with that
 * name, so they must not belong to anything else.
 */
static int check_name_is_free(struct machine_run *run, struct err *err)
{
	struct client_run *client = &run->client;
	const struct machines *machines = &client->state.inventory.machines;
	const struct member *member = member_of(run);

	if (kube_ordinal(client->state.set.name, run->name) >= 0 || (member && member->is_server)) {
		err_set(err, ERR_REFUSED, "the name \"%s\" is reserved for a server", run->name);
		return err_hint(err, "choose another name for the machine");
	}
	if (inventory_read_machines(client->caller.client, &client->state, client->caller.deadline_ms, err) < 0)
		return -1;
	if (err_is_set(&machines->err)) {
		err_copy(err, &machines->err);
		return err_wrap(err, "cannot read configmap/%s" MACHINES_SUFFIX, client->state.set.name);
	}
	if (machines_find(machines, run->name))
		return 0;
	if (member && check_member_has_no_pod(run, member, err) < 0)
		return -1;
	if ((!member || member->status == MEMBER_LEFT) && machine_token_check_node(&client->caller, run->name, err) < 0)
		return -1;
	return client->self->acls_enabled ? machine_token_check_services(&client->caller, run->name, err) : 0;
}

/* ---------------------------------------------------------------------------------------------- output */

static void print_line(const struct machine_run *run, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void print_line(const struct machine_run *run, const char *format, ...)
{
	const struct cmd_context *context = run->client.context;
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	cmd_add_line(&out, &context->output_term, text, *text == ' ' ? "    " : "");
	fputs(buf_text(&out), context->output);
}

static void print_certificate(const struct machine_run *run)
{
	const struct machine *machine = &run->files.machine;
	_cleanup_free_ char *end = clock_format_rfc3339(machine->not_after);

	if (machine->issuer)
		print_line(run, "  Certificate: expires on %.*s%s", DATE_LENGTH, end,
		           run->files.uses_next_ca ? ", signed by the new CA" : "");
	else if (machine->trusted_cas.count > 0)
		print_line(run, "  Certificate: issued and renewed by the servers (auto_encrypt)");
	else
		print_line(run, "  Certificate: none, because TLS is disabled");
}

static void print_token(const struct machine_run *run)
{
	if (!run->client.token)
		print_line(run, "  ACL token: none, because ACLs are disabled");
	else if (run->has_new_token)
		print_line(run,
		           "  ACL token: %s; can modify the node %s and the services %s and %s-sidecar-proxy, and read "
		           "all nodes and services; also has operator:read",
		           run->dry_run ? "would be created" : "created", run->name, run->name, run->name);
	else if (run->has_updated_token)
		print_line(run, "  ACL token: kept; %s operator:read, which Consul 2.1 needs",
		           run->dry_run ? "would get" : "now also has");
	else
		print_line(run, "  ACL token: unchanged");
}

static void print_next_step(const struct machine_run *run)
{
	const struct member *member = member_of(run);
	FILE *output = run->client.context->output;

	fputc('\n', output);
	if (member && member->status == MEMBER_ALIVE) {
		print_line(run,
		           "Copy the files into the agent's directory on the machine. To load a new certificate or CA, "
		           "send SIGHUP to the agent. For other changes, restart the agent.");
		return;
	}
	print_line(run, "Copy the directory to the machine. Start the agent from inside the directory, because the "
	                "paths in the configuration are relative:");
	fputs("  consul agent -config-dir .\n", output);
	print_line(run, "For firewall rules, services and systemd, see:");
	fputs("  kubectl consul explain machines\n", output);
}

static void warn_about_network(const struct machine_run *run)
{
	const struct cmd_context *context = run->client.context;
	const struct inventory_workload *agents = owner_unexposed_agents(&run->chart);
	const bool is_chart = chart_runs_servers(&run->client.state);
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (!run->files.joins_nodes)
		cmd_notify(
		    context,
		    "Warning: the servers advertise their pod IP addresses, so the machine needs a route to the "
		    "pod network. After the pods are replaced, the machine also needs the cluster's DNS to join. "
		    "If the machine can reach only the nodes, %s",
		    is_chart ? "expose the servers as follows."
		             : "add \"nodeAddresses: true\" to your values file, run deploy with that file, and run "
		               "this command again with --overwrite.");
	else if (agents)
		cmd_notify(context,
		           "Warning: the client agents of %s advertise their pod IP addresses. If the machine has no "
		           "route to the pod network, it cannot gossip with them.",
		           agents->name);
	if (is_chart && (agents || !run->files.joins_nodes))
		owner_advice_expose(&run->chart, run->files.joins_nodes, &steps);
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		cmd_notify(context, "%s", *step);
	if (run->files.has_network_policy)
		cmd_notify(context,
		           "Warning: the cluster has NetworkPolicies. Whether they allow the machine's traffic "
		           "was not checked.");
}

static void print_result(const struct machine_run *run)
{
	_cleanup_free_ char *path = str_visible(run->directory.path, 0);
	_cleanup_free_ char *addresses = list_names(&run->files.join_addresses), *names = NULL;
	_cleanup_strv_ struct strv written = STRV_INIT;

	for (enum machine_file file = 0; file < MACHINE_FILES; file++)
		if (run->files.texts[file])
			strv_add(&written, machine_file_name(file));
	names = list_names(&written);
	print_line(run, "Configuration for machine %s %s to %s%s", run->name,
	           run->dry_run ? "would be written" : "written", path, dry_run_mark(run));
	print_line(run, "  Files: %s", names);
	print_line(run, "  Joins: %s", addresses);
	print_certificate(run);
	print_token(run);
	if (!run->dry_run)
		print_next_step(run);
	fflush(run->client.context->output);
	warn_about_network(run);
}

/* ----------------------------------------------------------------------------------------------- write */

static int make_files(struct machine_run *run, struct err *err)
{
	struct client_run *client = &run->client;
	const struct clients_request request = {
		.target = cluster_state_target(&client->state),
		.now_s = clock_wall_s(),
		.authority = run->authority.certificate ? &run->authority : NULL,
	};

	if (helm_release_read(client->caller.client, &client->state, client->caller.deadline_ms, err) < 0)
		return -1;
	if (chart_runs_servers(&client->state) && cluster_observe(client->cluster, OBSERVE_INVENTORY | OBSERVE_RELEASE,
	                                                          CLUSTER_OBSERVE_MS, &run->chart, err) < 0)
		return -1;
	return machine_files_make(client->caller.client, &request, &client->state, client->self, run->name,
	                          client->token, client->caller.deadline_ms, &run->files, err);
}

/*
 * Writes the files, creates the token, and records the machine. The files get their final names only after the token in
 * them is valid. The record is updated last, so that it never describes a certificate that was not written.
 */
static int write_all(struct machine_run *run, const char *new_accessor, struct err *err)
{
	const struct client_run *client = &run->client;
	const struct client_record record = record_of(run, false);

	if (machine_directory_prepare(&run->directory, &run->files, err) < 0 ||
	    (new_accessor && machine_token_create(&client->caller, run->name, client->self->datacenter, new_accessor,
	                                          client->token, err) < 0) ||
	    machine_directory_commit(&run->directory, err) < 0)
		return -1;
	if (client_record_save(&record, run->name, machine_encode(&run->files.machine), err) == 0)
		return gossip_backlog_expire(client->caller.client, client->caller.access, &client->state,
		                             BACKLOG_BEFORE_CLIENT, client->caller.deadline_ms, err);
	return err_hint(err, "the files were written, but the machine was not added to the cluster's list of machines; "
	                     "to add it, run this command again with --overwrite");
}

static int write_machine(void *context, const char *token, const char *new_accessor, struct err *err)
{
	struct machine_run *run = context;
	const struct client_record trial = record_of(run, true);

	run->client.token = xstrdup_null(token);
	run->has_new_token = new_accessor != NULL;
	if (make_files(run, err) < 0)
		return -1;
	if (run->dry_run)
		return 0;
	if (client_record_save(&trial, run->name, machine_encode(&run->files.machine), err) < 0)
		return -1;
	return write_all(run, new_accessor, err);
}

static int open_machine(struct machine_run *run, struct err *err)
{
	if (client_open(&run->client, err) < 0)
		return -1;
	run->client.secret.kind = "machine";
	run->client.secret.namespace_name = NULL;
	run->client.secret.grant.service = run->name;
	return 0;
}

static int add_machine(struct machine_run *run, struct err *err)
{
	const struct client_options *options = run->client.context->options;

	run->grant = (struct client_grant){ .write = write_machine, .context = run };
	if (machine_directory_check(&run->directory, err) < 0 ||
	    key_files_read_authority(&options->authority, clock_wall_s(), &run->authority, err) < 0 ||
	    open_machine(run, err) < 0 || check_name_is_free(run, err) < 0)
		return -1;
	if (client_access_give(&run->client.secret, &run->grant, err) < 0)
		return -1;
	if (run->client.token && !run->has_new_token &&
	    machine_token_update(&run->client.caller, run->client.token, run->dry_run, &run->has_updated_token, err) <
	        0)
		return err_wrap(err, "cannot grant operator:read to the ACL token of machine %s", run->name);
	print_result(run);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- remove */

static int remove_machine(struct machine_run *run, struct err *err)
{
	struct client_run *client = &run->client;
	struct client_record record;
	size_t revoked = 0;
	bool was_recorded = false;

	if (open_machine(run, err) < 0 || client_access_revoke_tokens(&client->secret, &revoked, err) < 0)
		return -1;
	if (revoked > 0)
		print_line(run, "ACL token of machine %s revoked%s", run->name, dry_run_mark(run));
	else
		print_line(run, "No token was revoked.");
	record = record_of(run, run->dry_run);
	if (client_record_remove(&record, run->name, &was_recorded, err) < 0)
		return -1;
	if (!was_recorded && err_move(err, &client->no_servers) < 0)
		return -1;
	print_line(run, "Machine %s %s configmap/%s" MACHINES_SUFFIX "%s", run->name,
	           was_recorded ? "removed from" : "not found in", client->state.set.name, dry_run_mark(run));
	if (revoked > 0 || was_recorded)
		print_line(run,
		           "Stop the machine's agent, and delete its directory. The gossip key and any certificate in "
		           "that directory stay valid until you rotate the gossip key and the CA.");
	return 0;
}

static int run_machine(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct client_options *options = context->options;
	const struct strv *operands = &context->words->operands;
	_cleanup_(machine_run_release) struct machine_run run = {
		.client = { .context = context, .may_lack_servers = options->remove },
		.chart = CLUSTER_STATE_INIT,
		.name = operands->items[0],
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
	};

	(void)ret_exit_code;
	machine_directory_init(&run.directory, operands->items[operands->count - 1], options->overwrite);
	if (machine_check_name(run.name, err) < 0 || check_options(context, err) < 0)
		return -1;
	return options->remove ? remove_machine(&run, err) : add_machine(&run, err);
}

const struct command cmd_client_machine = {
	.name = "client machine",
	.summary = "Write the configuration for an agent outside Kubernetes",
	.operands = "NAME [DIRECTORY]",
	.operands_min = 1,
	.operands_max = 2,
	.options = machine_option_table,
	.options_size = sizeof(struct client_options),
	.changes = cmd_always,
	.run = run_machine,
};
