/*
 * Implements `kubectl consul client machine`, which writes a configuration directory for a client agent outside
 * Kubernetes.
 */
#include "consul/model/owners/chart_secrets.h"
#include "consul/model/owners/owner_advice.h"
#include "run.h"
#include "tasks/clients/machine_setup.h"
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
	struct machine_setup setup;
	bool dry_run;
};

static void machine_run_release(struct machine_run *run)
{
	machine_setup_release(&run->setup);
	client_release(&run->client);
}

static const char *dry_run_mark(const struct machine_run *run)
{
	return run->dry_run ? " (dry run)" : "";
}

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
	const struct machine *machine = &run->setup.files.machine;
	_cleanup_free_ char *end = clock_format_rfc3339(machine->not_after);

	if (machine->issuer)
		print_line(run, "  Certificate: expires on %.*s%s", DATE_LENGTH, end,
		           run->setup.files.uses_next_ca ? ", signed by the new CA" : "");
	else if (machine->trusted_cas.count > 0)
		print_line(run, "  Certificate: issued and renewed by the servers (auto_encrypt)");
	else
		print_line(run, "  Certificate: none, because TLS is disabled");
}

static void print_token(const struct machine_run *run)
{
	if (!run->client.session.token)
		print_line(run, "  ACL token: none, because ACLs are disabled");
	else if (run->setup.has_new_token)
		print_line(run,
		           "  ACL token: %s; can modify the node %s and the services %s and %s-sidecar-proxy, and read "
		           "all nodes and services; also has operator:read",
		           run->dry_run ? "would be created" : "created", run->setup.name, run->setup.name,
		           run->setup.name);
	else if (run->setup.has_updated_token)
		print_line(run, "  ACL token: kept; %s operator:read, which Consul 2.1 needs",
		           run->dry_run ? "would get" : "now also has");
	else
		print_line(run, "  ACL token: unchanged");
}

static void print_next_step(const struct machine_run *run)
{
	const struct member *member = machine_setup_member(&run->setup);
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
	const struct inventory_workload *agents = owner_unexposed_agents(&run->setup.chart);
	const bool is_chart = chart_runs_servers(&run->client.session.state);
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (!run->setup.files.joins_nodes)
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
	if (is_chart && (agents || !run->setup.files.joins_nodes))
		owner_advice_expose(&run->setup.chart, run->setup.files.joins_nodes, &steps);
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		cmd_notify(context, "%s", *step);
	if (run->setup.files.has_network_policy)
		cmd_notify(context,
		           "Warning: the cluster has NetworkPolicies. Whether they allow the machine's traffic "
		           "was not checked.");
}

static void print_result(const struct machine_run *run)
{
	_cleanup_free_ char *path = str_visible(run->setup.directory.path, 0);
	_cleanup_free_ char *addresses = list_names(&run->setup.files.join_addresses), *names = NULL;
	_cleanup_strv_ struct strv written = STRV_INIT;

	for (enum machine_file file = 0; file < MACHINE_FILES; file++)
		if (run->setup.files.texts[file])
			strv_add(&written, machine_file_name(file));
	names = list_names(&written);
	print_line(run, "Configuration for machine %s %s to %s%s", run->setup.name,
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

/* ----------------------------------------------------------------------------------------------- steps */

static int add_machine(struct machine_run *run, struct err *err)
{
	const struct client_options *options = run->client.context->options;

	if (machine_directory_check(&run->setup.directory, err) < 0)
		return -1;
	if (key_files_read_authority(&options->authority, clock_wall_s(), &run->setup.authority, err) < 0)
		return -1;
	if (client_open(&run->client, err) < 0 || machine_setup_add(&run->setup, err) < 0)
		return -1;
	print_result(run);
	return 0;
}

static int remove_machine(struct machine_run *run, struct err *err)
{
	size_t revoked = 0;
	bool was_recorded = false;

	if (client_open(&run->client, err) < 0 || machine_setup_revoke(&run->setup, &revoked, err) < 0)
		return -1;
	if (revoked > 0)
		print_line(run, "ACL token of machine %s revoked%s", run->setup.name, dry_run_mark(run));
	else
		print_line(run, "No token was revoked.");
	if (machine_setup_forget(&run->setup, &was_recorded, err) < 0)
		return -1;
	print_line(run, "Machine %s %s configmap/%s" MACHINES_SUFFIX "%s", run->setup.name,
	           was_recorded ? "removed from" : "not found in", run->client.session.state.set.name,
	           dry_run_mark(run));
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
		.client = { .context = context, .session.may_lack_servers = options->remove },
		.setup = { .session = &run.client.session, .name = operands->items[0], .chart = CLUSTER_STATE_INIT },
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
	};

	(void)ret_exit_code;
	machine_directory_init(&run.setup.directory, operands->items[operands->count - 1], options->overwrite);
	if (machine_check_name(run.setup.name, err) < 0 || check_options(context, err) < 0)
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
