/* This file names recent changes and recent trouble. It uses only what `health` reads for its checks. */
#include "consul/health/evidence/evidence.h"

#include <inttypes.h>

#include "consul/health/conditions.h"
#include "consul/history/objects.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/model/settings/leave_on_terminate.h"
#include "kube/objects/exits.h"
#include "kube/objects/lease.h"
#include "util/clock.h"
#include "util/format.h"

enum {
	RECENT_S = 65 * 60,
	DAY_S = 24 * 3600,
	SKEW_S = 5,         /* The times of runs come from the user's clock. */
	INSTALL_S = 5 * 60, /* A new StatefulSet that creates its pods one by one can take this long. */
	FIRST_TERM = 2,     /* Raft's term and gossip's event clock after the first election. */
};

/* A run without a result is in progress or was killed. The last such run has lasted as long as its Lease. */
static int64_t end_of(const struct cluster_state *state, const struct journal_run *run)
{
	if (run->result || run != &state->runs.items[state->runs.count - 1])
		return run->ended_at;
	return state->lease_renewed_at + KUBE_LEASE_DURATION_S;
}

/* Returns whether the time is recent, and outside the plugin's runs. A run that has failed is no excuse. */
static bool is_news(const struct cluster_state *state, int64_t at)
{
	ARRAY_FOR_EACH (run, state->runs.items, state->runs.count)
		if (at >= run->began_at - SKEW_S && at <= end_of(state, run) && !str_equal(run->result, "failed"))
			return false;
	return at > 0 && state->taken_at - at <= RECENT_S;
}

/* A StatefulSet creates a server's first pod together with its PVC. */
static bool has_later_pod(const struct cluster_state *state, const struct server *server)
{
	const struct kube_pod *pod = &server->pod;
	const int64_t installed_at = cluster_state_set_of(state, server)->created_at;

	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (strv_contains(&pod->claims, claim->name) && claim->created_at >= installed_at)
			return pod->created_at > claim->created_at + CREATED_TOGETHER_S;
	return pod->created_at > installed_at + INSTALL_S;
}

/* -------------------------------------------------------------------------------------------- changes */

char *workload_change_text(const char *name, const struct owner *owner, bool is_rolling, int64_t now_s)
{
	_cleanup_free_ char *age = clock_format_age(now_s - owner->changed_at);

	if (!owner->changed_by || (!is_rolling && now_s - owner->changed_at > RECENT_S))
		return is_rolling ? xasprintf("the rollout of %s has not finished", name) : NULL;
	return xasprintf("%s was changed %s ago by %s%s", name, age, owner->changed_by,
	                 is_rolling ? ", and its rollout has not finished" : "");
}

/* Names the plugin's last run if it is recent, and returns whether that run made the StatefulSet's last change. */
static bool name_run(const struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct journal_run *run = state->runs.count > 0 ? &state->runs.items[state->runs.count - 1] : NULL;
	_cleanup_free_ char *age = run ? diagnosis_age(diagnosis, run->began_at) : NULL;
	const char *progress;

	if (!run || state->taken_at - end_of(state, run) > RECENT_RESTART_S || str_equal(run->result, "refused"))
		return false;
	progress = end_of(state, run) >= state->taken_at ? "in progress" : "no result was recorded";
	strv_addf(&diagnosis->assessment->changes, "%s started `%s` %s ago (%s)", run->user, run->command, age,
	          run->result ? run->result : progress);
	return state->owner.changed_at >= run->began_at && state->owner.changed_at <= end_of(state, run);
}

/* While gossip and Raft are still adopting a pod of the rollout, the rollout is a better guess than the network. */
static void blame_rollout(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	bool has_new_pod = false, stops_abruptly = false, is_disrupted = false;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		has_new_pod |= has_later_pod(state, server) && server->pod.created_at >= state->owner.changed_at &&
		               state->taken_at - server->pod.created_at <= LOG_RETURN_S;
		stops_abruptly |=
		    server->view.self_known && server->view.self.leave_on_terminate == 0 && !stop_is_clean(server);
	}
	FOR_EACH_FINDING (finding, diagnosis) {
		if (!has_new_pod || !finding_has_class(finding, CLASS_APART | CLASS_OUTAGE))
			continue;
		is_disrupted |= !finding_has_class(finding_root(diagnosis, finding), CLASS_KEEPS_APART | CLASS_OF_EXIT);
		if (finding->basis == CAUSE_GUESS_NETWORK)
			finding_suspect(finding, CURE_NEW_ADDRESS,
			                "the servers have not yet adopted the address of a pod that was just replaced");
	}
	if (is_disrupted && stops_abruptly && state->server_count > 1)
		strv_add(
		    &diagnosis->assessment->changes,
		    "these servers stop without leaving, so a rollout can cause a long outage; to prevent that, set "
		    "leave_on_terminate to true and performance.raft_multiplier to 1 (CON508)");
}

static void name_changes(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *set = xasprintf("%s/%s", kube_workload_word(state->set.workload), state->set.name);
	_cleanup_free_ char *text =
	    workload_change_text(set, &state->owner, cluster_state_is_rolling(state), state->taken_at);

	if (diagnosis->assessment->verdict != VERDICT_HEALTHY && !name_run(diagnosis) && text) {
		strv_add(&diagnosis->assessment->changes, text);
		blame_rollout(diagnosis);
	}
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		_cleanup_free_ char *name = inventory_workload_text(workload, state->namespace_name);

		replace_string(&text,
		               workload_change_text(name, &workload->owner, workload->is_updating, state->taken_at));
		if (text && inventory_is_unready(workload))
			strv_add(&diagnosis->assessment->changes, text);
	}
}

/* -------------------------------------------------------------------------------------------- trouble */

/* Counts the servers or agents to which the same thing has happened. */
struct tally {
	size_t count;
	int64_t last_at;
};

static void count_if_news(const struct cluster_state *state, int64_t at, struct tally *tally)
{
	if (!is_news(state, at))
		return;
	tally->count++;
	tally->last_at = at > tally->last_at ? at : tally->last_at;
}

static void note(const struct diagnosis *diagnosis, const struct tally *tally, const char *noun, const char *verb)
{
	_cleanup_free_ char *age = diagnosis_age(diagnosis, tally->last_at);

	if (tally->count > 0)
		strv_addf(&diagnosis->assessment->recent, "%zu %s%s %s %s ago", tally->count, noun,
		          PLURAL(tally->count), verb, age);
}

static bool has_restarts(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (kube_pod_restarts(&server->pod) > 0)
			return true;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (pod->restarts > 0)
				return true;
	return false;
}

/* Notes the exits that `history` finds in the pods' status, the worst kind first, and the newest of each kind. */
static void note_exits(const struct diagnosis *diagnosis)
{
	static const enum incident_kind kinds[] = { INCIDENT_OUT_OF_MEMORY, INCIDENT_CRASHED, INCIDENT_UNREACHABLE,
		                                    INCIDENT_POD_FAULT, INCIDENT_RESTARTED };
	const struct cluster_state *state = diagnosis->state;
	_cleanup_(history_release) struct history history = { .is_live = true,
		                                              .from = SECONDS(state->taken_at - RECENT_S),
		                                              .to = SECONDS(state->taken_at) + 999 };

	history_read_state(&history, state);
	history_derive(&history, SECONDS(RECENT_S));
	ARRAY_FOR_EACH (kind, kinds, ARRAY_SIZE(kinds)) {
		const struct incident *newest = NULL;
		_cleanup_free_ char *text = NULL, *age = NULL;

		ARRAY_FOR_EACH (incident, history.incidents.items, history.incidents.count)
			if (incident->kind == *kind && is_news(state, incident->from / 1000))
				newest = incident;
		if (!newest)
			continue;
		text = incident_text(newest, 1);
		age = diagnosis_age(diagnosis, newest->from / 1000);
		strv_addf(&diagnosis->assessment->recent, "%s ago, %s", age, text);
	}
}

/* Gossip lists an agent that has left for about a day, but not when it left. */
static void note_removed_agents(const struct diagnosis *diagnosis)
{
	const struct server *server = diagnosis->members_of;
	const size_t count = server ? membership_count_removed(diagnosis->state, &server->view) : 0;

	if (count > 0)
		strv_addf(&diagnosis->assessment->recent, "%zu client agent%s left the cluster, and none remains",
		          count, PLURAL(count));
}

/* Returns when the newest server started. */
static int64_t note_servers(const struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	struct tally replaced = { 0 };
	int64_t started_at = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!server->container)
			continue;
		if (has_later_pod(state, server))
			count_if_news(state, server->pod.created_at, &replaced);
		if (server->container->started_at > started_at)
			started_at = server->container->started_at;
	}
	note(diagnosis, &replaced, "server pod", state->claim_count > 0 ? "replaced" : "created");
	return started_at;
}

/* A DaemonSet also creates pods for new nodes, so a young pod alone does not show a replacement. */
static bool is_replacement(const struct cluster_state *state, const struct inventory_workload *workload,
                           const struct inventory_pod *pod)
{
	if (!pod->wanted_node || !workload->uid || pod->created_at <= workload->created_at + CREATED_TOGETHER_S)
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (str_equal(server->pod.node, pod->wanted_node) && server_is_running(server) &&
		    server->container->started_at + CREATED_TOGETHER_S < pod->created_at)
			return true;
	return pod->created_at >= workload->owner.changed_at &&
	       pod->created_at - workload->owner.changed_at <= RECENT_S;
}

static void note_agents(const struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	struct tally replaced = { 0 }, changed = { 0 };

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		if (workload->component != COMPONENT_AGENT)
			continue;
		if (!workload->pods_known)
			count_if_news(state, workload->owner.changed_at, &changed);
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (is_replacement(state, workload, pod))
				count_if_news(state, pod->created_at, &replaced);
	}
	note(diagnosis, &replaced, "agent", "replaced");
	note(diagnosis, &changed, "agent workload", "changed");
}

/*
 * Counts the elections since the plugin's last run, or else since the installation. A split vote in a new cluster
 * raises only the term, and a user event raises only the event clock. Older PVCs bring the numbers of an earlier
 * installation.
 */
static int64_t count_elections(const struct cluster_state *state, const struct self *leader)
{
	const int64_t term = (int64_t)(leader->term & INT64_MAX);

	if (state->recorded_term > 0)
		return term - state->recorded_term;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (claim->created_at < state->set.created_at)
			return 0;
	return (term < leader->event_time ? term : leader->event_time) - FIRST_TERM;
}

/*
 * Notes the elections that no restart explains. Those before the logs have no time, so they are shown while there is
 * more than one a day. Autopilot's StableSince does not change in an election (observed with Consul 1.14).
 */
static void note_elections(const struct diagnosis *diagnosis, int64_t started_at)
{
	const struct cluster_state *state = diagnosis->state;
	const struct server *leader = diagnosis->assessment->leader;
	/* A follower can hear of an election minutes late. */
	const struct log_error_count *logged = leader && leader->diagnostics.log.known
	                                           ? &leader->diagnostics.log.of[LOG_ERROR_ELECTION]
	                                           : condition_elections(state);
	const int64_t since = state->recorded_term > 0 ? state->recorded_term_at : state->set.created_at;
	const int64_t count = leader ? count_elections(state, &leader->view.self) : 0;
	_cleanup_free_ char *age = diagnosis_age(diagnosis, since);

	if (started_at <= since + STARTING_S && is_news(state, state->taken_at) &&
	    count > (state->taken_at - since) / DAY_S)
		strv_addf(&diagnosis->assessment->recent, "%" PRId64 " election%s in the last %s", count, PLURAL(count),
		          age);
	else if (logged && logged->last_at > started_at + JOIN_S && is_news(state, logged->last_at))
		note(diagnosis, &(struct tally){ (size_t)logged->count, logged->last_at }, "new leader", "elected");
}

void evidence_of_past(struct diagnosis *diagnosis)
{
	struct tally outage = { 0 };

	name_changes(diagnosis);
	count_if_news(diagnosis->state, diagnosis->state->recorded_outage_at, &outage);
	note(diagnosis, &outage, "outage", "ended");
	note_removed_agents(diagnosis);
	if (has_restarts(diagnosis->state))
		note_exits(diagnosis);
	note_elections(diagnosis, note_servers(diagnosis));
	note_agents(diagnosis);
}
