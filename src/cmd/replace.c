/*
 * Implements `kubectl consul replace`, which gives servers new, empty volumes, one at a time. Each server then copies
 * the data from the leader.
 */
#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "cmd/common/snapshot_first.h"
#include "consul/model/settings/data_volume.h"
#include "consul/run/start_check.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
/* If a server's PVC is younger than this, the server may still be receiving the data from the leader. */
#define JOINING_S ((int64_t)60 * 60)

struct replace_options {
	bool all;
	const char *older_than;
	const char *snapshot_path;
	bool yes;
	bool skip_preflight;
	enum change_dry_run dry_run;
};

static const struct option replace_option_table[] = {
	OPTION(struct replace_options, all, OPTION_FLAG, "all", .help = "Replace all servers, the leader last."),
	OPTION(struct replace_options, older_than, OPTION_STRING, "older-than", .value_name = "TIME",
	       .help = "Only replace servers whose PVCs were created before this time. Accepts a timestamp such as "
	               "2026-01-31T10:00:00Z, or an age such as 2h."),
	CHANGE_OPTION_YES(struct replace_options, yes),
	CHANGE_OPTION_DRY_RUN(struct replace_options, dry_run),
	CHANGE_OPTION_SNAPSHOT(struct replace_options, snapshot_path),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct replace_options, skip_preflight),
	{ 0 },
};

/* Holds the PVCs to delete. */
struct choice {
	struct consul_cluster *cluster;
	struct strv names;
	struct strv uids;
};

static void choice_release(struct choice *choice)
{
	strv_release(&choice->names);
	strv_release(&choice->uids);
}

static int refuse_unclaimed(const struct cluster_state *state, const struct server *server, struct err *err)
{
	const struct data_volume home = data_volume_of(state, server);

	if (home.kind == DATA_VOLUME_VOLUME || home.kind == DATA_VOLUME_UNKNOWN) {
		err_set(err, ERR_REFUSED,
		        "cannot confirm that the data of %s is on a PVC that its StatefulSet would recreate",
		        server->name);
		printed_hint(err, cluster_state_target(state), "details: kubectl describe pod %s {namespace}",
		             server->name);
	} else {
		err_set(err, ERR_REFUSED, "%s has no PVC, so each new pod already starts without data", server->name);
		printed_hint(err, cluster_state_target(state), "to recreate the pod: kubectl consul restart %s {set}",
		             server->name);
	}
	return err_label(err, "refused");
}

/*
 * Returns true if an earlier run appears to have given the server a new volume, and was interrupted before the server
 * became a voter.
 */
static bool is_joining(const struct cluster_state *state, const struct server *server, const struct kube_claim *claim)
{
	const struct kube_container *container = server->container;

	return server->has_pod && !server->pod.ready && !server->pod.deleting && !claim->deleting &&
	       (server->pod.node || !claim->volume) && container && container->restarts == 0 &&
	       claim->created_at + 1 >= server->pod.created_at && state->taken_at - claim->created_at < JOINING_S;
}

static int choose(const struct cmd_context *context, const struct cluster_state *state, int64_t before_s,
                  struct choice *ret_choice, struct err *err)
{
	const struct strv *pods = &context->words->operands;

	if (!state->claims_known) {
		err_copy(err, &state->claims_err);
		return err_wrap(err, "cannot list the servers' PVCs");
	}
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);
		const char *claim_name = data_volume_of(state, server).claim;

		if (!cluster_state_wants_ordinal(state, server->ordinal) ||
		    (pods->count > 0 && !strv_contains(pods, server->name)))
			continue;
		if (server->has_pod &&
		    !(claim_name && str_equal(cluster_state_claim_pod(state, claim_name), server->name)))
			return refuse_unclaimed(state, server, err);
		if (!claim || !claim->uid || claim->created_at >= before_s)
			continue;
		if (is_joining(state, server, claim)) {
			cmd_notify(context, "%s already has a new volume, and is still joining the cluster.",
			           server->name);
			continue;
		}
		strv_add(&ret_choice->names, claim->name);
		strv_add(&ret_choice->uids, claim->uid);
	}
	return 0;
}

/*
 * Checks again that the new volumes can be created. A StorageClass, a quota or a PVC may have changed while the user
 * was reading the plan.
 */
static int check_volumes_again(void *context, struct err *err)
{
	const struct choice *choice = context;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (cluster_observe(choice->cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	for (size_t i = 0; i < state.claim_count; i++)
		if (state.claims[i].uid && strv_contains(&choice->uids, state.claims[i].uid))
			strv_add(&names, state.claims[i].name);
	return start_check_new_volumes(choice->cluster, &state, &names, NULL, err);
}

static int check_operands(const struct cmd_context *context, struct err *err)
{
	const struct replace_options *options = context->options;
	bool has_pods = context->words->operands.count > 0;

	if (has_pods && options->all)
		return err_set(err, ERR_USAGE, "POD and --all cannot be combined");
	if (!has_pods && !options->all)
		return err_set(err, ERR_USAGE, "specify a server pod (%s POD), or use --all", context->title);
	return save_check_path(options->snapshot_path, err);
}

static int run_replace(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct replace_options *options = context->options;
	const struct strv *pods = &context->words->operands;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(choice_release) struct choice choice = { 0 };
	struct change change = {
		.goal = { .kind = GOAL_ROLLOUT,
		          .unchecked = options->skip_preflight,
		          .servers = pods->count > 0 ? pods : NULL,
		          .old_claims = &choice.uids,
		          .new_volumes = &state.blockers },
		.label = "replace",
		.check = options->skip_preflight ? NULL : check_volumes_again,
		.check_context = &choice,
		.snapshot_path = options->snapshot_path,
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};
	struct consul_cluster *cluster = NULL;

	(void)ret_exit_code;
	if (check_operands(context, err) < 0 || connect_open(context, &cluster, err) < 0 ||
	    cluster_observe(cluster, OBSERVE_FOR_CHANGE, CLUSTER_OBSERVE_MS, &state, err) < 0 ||
	    change_read_older_than(options->older_than, state.taken_at, &change.older_than_s, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	if (choose(context, &state, change.older_than_s, &choice, err) < 0 ||
	    (!options->skip_preflight && start_check_new_volumes(cluster, &state, &choice.names, NULL, err) < 0))
		return -1;
	choice.cluster = cluster;
	return change_run(context, &change, err);
}

const struct command cmd_replace = {
	.name = "replace",
	.group = "Cluster Management Commands",
	.summary = "Replace a server's volume with a new, empty one",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "wipe rebuild",
	.is_disruptive = true,
	.options = replace_option_table,
	.options_size = sizeof(struct replace_options),
	.changes = cmd_always,
	.run = run_replace,
};
