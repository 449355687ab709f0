/*
 * Implements `kubectl consul restart`, which restarts the servers one at a time, the leader last. restart/agents.c
 * handles --agents.
 */
#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/connect.h"
#include "consul/plan/upgrade.h"
#include "consul/health/remedies/activation.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/run/poller.h"
#include "restart/agents.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
#define NOTICE_MS  ((int64_t)30 * 1000)
#define AGAIN_MS   ((int64_t)250)

static const struct option restart_option_table[] = {
	OPTION(struct restart_options, agents, OPTION_FLAG, "agents",
	       .help = "Restart the client agents instead of the servers, one node at a time. The arguments are then "
	               "nodes or agent pods."),
	OPTION(struct restart_options, older_than, OPTION_STRING, "older-than", .value_name = "TIME",
	       .help = "Only restart pods that were created before this time. Accepts a timestamp such as "
	               "2026-01-31T10:00:00Z, or an age such as 2h. By default, all pods are restarted."),
	OPTION(struct restart_options, force, OPTION_FLAG, "force",
	       .help =
	           "Restart the servers even if Consul does not support the change to the version in the pod template. "
	           "This applies when the StatefulSet's rollingUpdate.partition has held back an image update."),
	CHANGE_OPTION_YES(struct restart_options, yes),
	CHANGE_OPTION_DRY_RUN(struct restart_options, dry_run),
	CHANGE_OPTION_SKIP_PREFLIGHT(struct restart_options, skip_preflight),
	{ 0 },
};

/*
 * Observes the cluster, and waits until the StatefulSet controller has processed the current generation. Right after
 * `helm upgrade`, the controller may not have seen the new pod template yet.
 */
static int observe_noticed(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	struct poller poller = poller_on(cluster, AGAIN_MS, clock_monotonic_ms() + NOTICE_MS);

	while (poller_next(&poller, err) &&
	       cluster_observe(cluster, OBSERVE_NEEDS, CLUSTER_OBSERVE_MS, state, err) == 0) {
		if (state->set.observed_generation >= state->set.generation || poller_is_late(&poller))
			return 0;
		cluster_state_release(state);
		*state = (struct cluster_state)CLUSTER_STATE_INIT;
	}
	return -1;
}

static bool runs_other_image(const struct cluster_state *state, const char *image)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (!state->servers[i].other && state->servers[i].container &&
		    !str_equal(state->servers[i].container->image, image))
			return true;
	return false;
}

/*
 * Checks the Consul version of a pending update with the same rules as the `upgrade` command. The update is pending
 * because the StatefulSet's rollingUpdate.partition holds it back.
 */
static int check_version(const struct cmd_context *context, struct consul_cluster *cluster, struct cluster_state *state,
                         struct err *err)
{
	const struct restart_options *options = context->options;
	const char *image = state->agent.container ? state->agent.container->image : NULL;
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;
	_cleanup_strv_ struct strv way = STRV_INIT, warnings = STRV_INIT;
	_cleanup_free_ char *hint = NULL;

	if (!image || !runs_other_image(state, image))
		return 0;
	if (applications_read_proxies(cluster->client, &cluster->access, state,
	                              cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	upgrade_judge(state, image, &upgrade);
	if (!upgrade.refusal || options->force) {
		if (upgrade.refusal)
			strv_add(&warnings, upgrade.refusal);
		if (upgrade.risk)
			strv_add(&warnings, upgrade.risk);
		upgrade_warnings(&upgrade, &warnings);
		for (size_t i = 0; i < warnings.count; i++)
			cmd_notify(context, "Warning: %s", warnings.items[i]);
		return 0;
	}
	if (helm_release_read(cluster->client, state, cluster_deadline(cluster, REQUEST_VERDICT), err) < 0)
		return -1;
	if (upgrade.images.count == 0)
		strv_add(&way, upgrade.advice);
	else
		strv_addf(&way, "upgrade to %s first", upgrade.images.items[0]);
	if (upgrade.images.count > 0 && state->owner.kind != OWNER_NONE)
		owner_advice_upgrade(state, upgrade.images.items[0], false, &way);
	strv_take(&way,
	          printed_text(cluster_state_target(state), "to restart anyway: kubectl consul restart --force {set}"));
	hint = strv_join(&way, "\n", "\n");
	err_set(err, ERR_REFUSED, "%s", upgrade.refusal);
	err_hint(err, "%s", hint);
	return err_label(err, "refused");
}

/* Warns about the changed configuration that the restart activates, and refuses if the restart could not finish. */
static int check_pending(const struct cmd_context *context, const struct cluster_state *state, const struct goal *goal,
                         struct err *err)
{
	_cleanup_strv_ struct strv warned = STRV_INIT;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct pending_config *pending = &server->diagnostics.pending;
		const struct strv *changes = pending->differences.count > 0 ? &pending->differences : &pending->doubts;
		const char *obstacle = activation_obstacle(state, pending);
		_cleanup_free_ char *objects = list_names(&pending->objects), *list = strv_join(changes, "; ", "; ");
		_cleanup_free_ char *command = NULL;

		if (pending->objects.count == 0 || !goal_replaces(goal, state, server) || strv_contains(&warned, list))
			continue;
		strv_add(&warned, list);
		cmd_notify(context, "Warning: a restart activates the changes to %s%s%s", objects, *list ? ": " : "",
		           list);
		if (!obstacle || goal->unchecked)
			continue;
		command = activation_command(state, pending);
		err_set(err, ERR_REFUSED, "%s", obstacle);
		err_hint(err, "run instead: %s\nto restart anyway, add --skip-preflight", command);
		return err_label(err, "refused");
	}
	return 0;
}

static int run_restart(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct restart_options *options = context->options;
	const struct strv *pods = &context->words->operands;
	struct consul_cluster *cluster = NULL;
	struct change change = {
		.goal = { .kind = GOAL_ROLLOUT,
		          .unchecked = options->skip_preflight,
		          .servers = pods->count > 0 ? pods : NULL },
		.label = "restart",
		.yes = options->yes,
		.dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		.timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS),
	};
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	(void)ret_exit_code;
	if (options->agents && options->force)
		return err_set(err, ERR_USAGE, "--force applies only to servers, and cannot be used with --agents");
	if (options->agents)
		return restart_agents(context, err);
	if (connect_open(context, &cluster, err) < 0 || observe_noticed(cluster, &state, err) < 0 ||
	    change_read_older_than(options->older_than, state.taken_at, &change.goal.created_before, err) < 0)
		return -1;
	connect_notify_found(context, &state);
	if (restart_check_not_agents(context, cluster, &state, err) < 0 ||
	    check_pending(context, &state, &change.goal, err) < 0)
		return -1;
	if (pods->count > 0 || options->older_than ||
	    !(cluster_state_has_held_update(&state) || unfinished_has(&state.unfinished, UNFINISHED_RESTART))) {
		change.older_than_s = change.goal.created_before;
		return change_run(context, &change, err);
	}
	/*
	 * The StatefulSet has a pending update, for example one that rollingUpdate.partition holds back. Select the
	 * servers only by their revision, not by their age, so that a second run skips the servers that are already
	 * updated.
	 */
	change.goal.created_before = 0;
	change.goal.held_revision = state.set.update_revision;
	return check_version(context, cluster, &state, err) < 0 ? -1 : change_run(context, &change, err);
}

const struct command cmd_restart = {
	.name = "restart",
	.group = "Cluster Management Commands",
	.summary = "Restart servers or client agents, one at a time",
	.operands = "[POD...]",
	.operands_max = OBSERVE_SERVERS_MAX,
	.operand = COMPLETE_SERVER,
	.also = "reboot",
	.is_disruptive = true,
	.options = restart_option_table,
	.option_groups = CMD_COMMON_OPTIONS("agents dry-run yes"),
	.options_size = sizeof(struct restart_options),
	.changes = cmd_always,
	.run = run_restart,
};
