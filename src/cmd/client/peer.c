/* Implements `kubectl consul client peer`, which connects two clusters by cluster peering. */
#include "cmd/common/change.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "tasks/clients/peer_run.h"
#include "run.h"
#include "util/format.h"

#define PEER_TIMEOUT_MS ((int64_t)3 * 60 * 1000)

struct peer_options {
	const char *context, *namespace_name;
	struct peer_request request;
	bool yes;
	enum change_dry_run dry_run;
};

#define PEER_OPTION(...) OPTION(struct peer_options, __VA_ARGS__)

static const struct option peer_option_table[] = {
	PEER_OPTION(context, OPTION_STRING, "to-context", .value_name = "CONTEXT", .complete = COMPLETE_CONTEXT,
	            .help = "The kubeconfig context of the other cluster. Defaults to the context of this cluster."),
	PEER_OPTION(namespace_name, OPTION_STRING, "to-namespace", .value_name = "NAMESPACE",
	            .help = "The namespace of the other cluster's servers. Defaults to the namespace of this cluster."),
	PEER_OPTION(request.exports, OPTION_LIST, "export", .value_name = "SERVICE",
	            .help =
	                "A service that this cluster exports to the other cluster, or * for all. Can be repeated, and "
	                "replaces the earlier list. An empty value exports nothing. If omitted, the list is kept."),
	PEER_OPTION(request.addresses, OPTION_LIST, "address", .value_name = "HOST:PORT",
	            .help =
	                "The address at which the other cluster reaches the gRPC TLS port of this cluster's servers. "
	                "Can be repeated. By default, the address of a Service is used."),
	PEER_OPTION(request.remove, OPTION_FLAG, "remove",
	            .help = "End the peering on both sides, and remove its exports."),
	CHANGE_OPTION_YES(struct peer_options, yes),
	CHANGE_OPTION_DRY_RUN(struct peer_options, dry_run),
	{ 0 },
};

struct peering_command {
	struct change_run change;
	struct peer_run run;
};

static void peering_command_release(struct peering_command *command)
{
	peer_run_release(&command->run);
	change_end(&command->change);
}

/* change_approve takes only this cluster's Lease, and then plans again. That plan is made with both Leases. */
static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct peering_command *command = context;
	struct change_run *change = &command->change;
	struct consul_cluster *other = command->run.clusters[PEER_THERE];

	other->deadline_ms = change->deadline_ms;
	if (change->cluster->lease &&
	    connect_lock(change->context, other, change->change->label, &change->live, change->deadline_ms, err) < 0)
		return err_wrap(err, "%s", command->run.sites.sides[PEER_THERE].title);
	if (peer_run_plan(&command->run, err) < 0)
		return -1;
	connect_notify_found(change->context, &command->run.sites.sides[PEER_HERE].state);
	promises_add_all(ret, &command->run.plan.promises);
	ret->is_idle = command->run.plan.promises.is_idle;
	return 0;
}

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	struct peer_run *run = &((struct peering_command *)context)->run;
	const struct peer_plan *plan = &run->plan;

	(void)err;
	if (asks)
		cluster_unlock(run->clusters[PEER_THERE]);
	if (plan->step_count == 0) {
		cmd_print(screen, "Nothing to change: %s and %s are %s.", run->sites.sides[PEER_HERE].title,
		          run->sites.sides[PEER_THERE].title, run->request.remove ? "not known to be peers" : "peers");
		return 0;
	}
	cmd_print(screen, "Plan:");
	for (size_t i = 0; i < plan->step_count; i++)
		cmd_print(screen, "  %zu. %s", i + 1, plan->steps[i].text);
	for (size_t i = 0; i < PEER_SIDES; i++) {
		_cleanup_free_ char *list = list_names(&plan->ends[i].exported);

		if (!plan->ends[i].entry && plan->ends[i].exported.count > 0)
			cmd_print(screen, "%s keeps its exports to %s: %s.", run->sites.sides[i].title,
			          run->sites.sides[!i].title, list);
	}
	ARRAY_FOR_EACH (promise, plan->promises.items, plan->promises.count)
		if (promise->kind >= RISK_CHANGES_MEMBERS)
			cmd_print(screen, "Warning: %s.", promise->text);
	ARRAY_FOR_EACH (side, run->sites.sides, PEER_SIDES)
		ARRAY_FOR_EACH (gap, side->gaps.items, side->gaps.count)
			cmd_print(screen, "Not checked in %s: %s: %s", side->title, gap->subject, gap->err.message);
	return 0;
}

static void print_queries(const struct cmd_context *context, const struct peer_side *side, const char *peer,
                          const char *service)
{
	const struct self *self = &side->leader->view.self;
	const char *domain = self->network.dns_domain;
	_cleanup_free_ char *command = printed_command(cluster_state_target(&side->state), "client dns");

	cmd_print(context, "Applications in %s can use these queries:", side->title);
	cmd_print(context, "  DNS: %s.service.%s.peer.%.*s", service, peer,
	          (int)strlen(domain) - str_ends_with(domain, "."), domain);
	cmd_print(context, "  HTTP: /v1/health/service/%s?peer=%s", service, peer);
	if (self->acls_enabled != 1 || self->acls_allow == 1)
		return;
	cmd_print(context,
	          "An ACL token needs read access to all services and nodes, or write access to any service. The "
	          "tokens of `client app` have this access. To allow DNS queries, run:");
	cmd_print(context, "  %s", command);
}

static int prove_exports(const struct cmd_context *context, struct peer_run *run, size_t i, struct err *err)
{
	const struct peer_side *side = &run->sites.sides[i], *other = &run->sites.sides[!i];
	const struct strv *exported = &run->plan.ends[i].exported;
	struct peer_lookup lookup = { 0 };
	const int status = peer_run_look_up(run, i, &lookup, err);
	_cleanup_free_ char *service = lookup.service, *list = list_names(exported);

	if (status < 0)
		return -1;
	if (exported->count == 0)
		cmd_print(context, "%s exports no service to %s.", side->title, other->title);
	else if (service)
		cmd_print(context, "%s exports %s. A lookup in %s found %d instance%s of %s.", side->title, list,
		          other->title, lookup.instances, PLURAL(lookup.instances), service);
	else
		cmd_print(context, "%s exports %s. No lookup was tested, because no exported service has an instance.",
		          side->title, list);
	if (exported->count > 0 && i == PEER_HERE)
		print_queries(context, other, run->plan.ends[!i].name, service ? service : "SERVICE");
	return 0;
}

static int finish(struct peering_command *command, struct err *err)
{
	const struct cmd_context *context = command->change.context;
	struct peer_run *run = &command->run;

	if (command->change.may_run && peer_run_steps(run, err) < 0)
		return -1;
	if (run->request.remove) {
		if (command->change.may_run)
			cmd_print(context, "The peering is removed on both sides.");
		return 0;
	}
	cmd_print(context, "The peering is active. Its name is %s in %s, and %s in %s.", run->plan.ends[PEER_HERE].name,
	          run->sites.sides[PEER_HERE].title, run->plan.ends[PEER_THERE].name,
	          run->sites.sides[PEER_THERE].title);
	return prove_exports(context, run, PEER_THERE, err) < 0 ? -1 : prove_exports(context, run, PEER_HERE, err);
}

static int open_sides(struct peering_command *command, struct err *err)
{
	const struct cmd_context *context = command->change.context;
	const struct peer_options *options = context->options;
	struct peer_run *run = &command->run;
	struct connect_other other = { .context = options->context, .namespace_name = options->namespace_name };

	if (change_begin(&command->change, err) < 0 || connect_open_other(context, &other, err) < 0)
		return -1;
	run->clusters[PEER_HERE] = command->change.cluster;
	run->clusters[PEER_THERE] = other.cluster;
	run->contexts[PEER_HERE] = other.own_context;
	run->contexts[PEER_THERE] = other.context;
	run->shares_api_server = other.shares_api_server;
	run->progress = live_progress(&command->change.live, command->change.cluster);
	if (str_equal(other.context, other.own_context) &&
	    str_equal(other.cluster->namespace_name, command->change.cluster->namespace_name))
		return err_set(
		    err, ERR_USAGE,
		    "a cluster cannot be its own peer: name another one with --to-context or --to-namespace");
	return 0;
}

static int run_peer(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct peer_options *options = context->options;
	const struct change change = { .label = "client peer",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, PEER_TIMEOUT_MS) };
	_cleanup_(peering_command_release) struct peering_command command = { .change =
		                                                                  CHANGE_RUN_INIT(context, &change),
		                                                              .run.request = options->request };
	const struct change_planner planner = { .context = &command, .plan = make_plan, .show = show_plan };
	_cleanup_free_ char *again = resume_arguments(context, NULL);

	(void)ret_exit_code;
	if (context->words->operands.count > 0)
		command.run.request.name = context->words->operands.items[0];
	if (!options->context && !options->namespace_name)
		return err_set(err, ERR_USAGE, "name the other cluster with --to-context, --to-namespace, or both");
	if (options->namespace_name && client_check_namespace(options->namespace_name, err) < 0)
		return -1;
	if (peer_request_check(&command.run.request, err) < 0 || open_sides(&command, err) < 0)
		return -1;
	change_begin_clock(&command.change);
	if (change_approve(&command.change, &planner, err) < 0)
		return -1;
	if (change.dry_run || finish(&command, err) == 0)
		return 0;
	return printed_hint_command(err, cluster_target(command.change.cluster), "to continue", again);
}

const struct command cmd_client_peer = {
	.name = "client peer",
	.summary = "Connect two clusters by peering, and export services",
	.also = "peering peers",
	.operands = "[NAME]",
	.operands_max = 1,
	.options = peer_option_table,
	.options_size = sizeof(struct peer_options),
	.changes = cmd_always,
	.run = run_peer,
};
