#include "consul/run/restart_goal.h"

#include "consul/health/remedies/activation.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/observe/catalog/applications.h"
#include "consul/observe/inventory/helm_release.h"
#include "consul/plan/agents.h"
#include "consul/plan/upgrade.h"
#include "consul/run/poller.h"
#include "util/clock.h"
#include "util/format.h"

#define NOTICE_MS ((int64_t)30 * 1000)
#define AGAIN_MS  ((int64_t)250)

int restart_observe(struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
{
	struct poller poller = poller_on(cluster, AGAIN_MS, clock_monotonic_ms() + NOTICE_MS);

	while (poller_next(&poller, err) &&
	       cluster_observe(cluster, OBSERVE_NEEDS, CLUSTER_OBSERVE_MS, state, err) == 0) {
		if (state->set.observed_generation >= state->set.generation || poller_is_late(&poller))
			return 0;
		cluster_state_release(state);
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
static int check_version(struct consul_cluster *cluster, struct cluster_state *state, bool force,
                         const struct progress *progress, struct err *err)
{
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
	if (!upgrade.refusal || force) {
		if (upgrade.refusal)
			strv_add(&warnings, upgrade.refusal);
		if (upgrade.risk)
			strv_add(&warnings, upgrade.risk);
		upgrade_warnings(&upgrade, &warnings);
		for (size_t i = 0; i < warnings.count; i++)
			progress_notify(progress, "Warning: %s", warnings.items[i]);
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
static int check_pending(const struct cluster_state *state, const struct goal *goal, const struct progress *progress,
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
		progress_notify(progress, "Warning: a restart activates the changes to %s%s%s", objects,
		                *list ? ": " : "", list);
		if (!obstacle || goal->unchecked)
			continue;
		command = activation_command(state, pending);
		err_set(err, ERR_REFUSED, "%s", obstacle);
		err_hint(err, "run instead: %s\nto restart anyway, add --skip-preflight", command);
		return err_label(err, "refused");
	}
	return 0;
}

/*
 * Returns the arguments of a `restart --agents` command for `name`, as a new string. `name` can be the name of the
 * workload, of one of its pods, or of such a pod's node. Returns NULL for any other name.
 */
static char *words_for(const struct inventory_workload *workload, const char *name)
{
	_cleanup_free_ char *word = shell_quote(name);

	if (str_equal(workload->name, name) || str_equal(strchr(workload->name, '/') + 1, name))
		return xstrdup("restart --agents");
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (str_equal(pod->name, name) || str_equal(pod->node, name))
			return xasprintf("restart --agents %s", word);
	return NULL;
}

/* Fails with a hint to use --agents if a name is not a server, but a client agent's pod, node or workload. */
static int check_not_agents(struct consul_cluster *cluster, const struct cluster_state *state, const struct strv *names,
                            struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state whole = CLUSTER_STATE_INIT;
	const char *name = NULL;

	for (size_t i = 0; i < names->count && !name; i++)
		if (!cluster_state_server_by_name(state, names->items[i]))
			name = names->items[i];
	if (!name)
		return 0;
	if (cluster_observe(cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &whole, err) < 0)
		return -1;
	ARRAY_FOR_EACH (workload, whole.inventory.workloads, whole.inventory.count) {
		_cleanup_free_ char *words = agents_are_in(workload) ? words_for(workload, name) : NULL;

		if (!words)
			continue;
		err_set(err, ERR_NOT_FOUND, "no server is named \"%s\" in namespace %s", name, state->namespace_name);
		return printed_hint_command(err, cluster_target(cluster), "to restart client agents", words);
	}
	return 0;
}

static bool continues_update(const struct cluster_state *state, const struct restart_request *request)
{
	if (request->servers->count > 0 || request->has_age_limit)
		return false;
	return cluster_state_has_held_update(state) || unfinished_has(&state->unfinished, UNFINISHED_RESTART);
}

int restart_choose_goal(struct consul_cluster *cluster, struct cluster_state *state,
                        const struct restart_request *request, const struct progress *progress, struct goal *ret,
                        struct err *err)
{
	*ret = (struct goal){ .kind = GOAL_ROLLOUT,
		              .unchecked = request->skips_preflight,
		              .servers = request->servers->count > 0 ? request->servers : NULL,
		              .created_before = request->created_before };
	if (check_not_agents(cluster, state, request->servers, err) < 0 || check_pending(state, ret, progress, err) < 0)
		return -1;
	if (!continues_update(state, request))
		return 0;
	/* The revision selects the servers instead of their age, so that a second run skips the updated servers. */
	ret->created_before = 0;
	ret->held_revision = state->set.update_revision;
	return check_version(cluster, state, request->force, progress, err);
}
