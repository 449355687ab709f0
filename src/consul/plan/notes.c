/* This file builds the notes that the user should read before a plan starts. */
#include <inttypes.h>

#include "consul/agent/operation.h"
#include "consul/health/conditions.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/parse.h"
#include "consul/plan/applications.h"
#include "consul/plan/planner.h"
#include "consul/plan/promotion.h"
#include "consul/plan/start_guard.h"
#include "util/format.h"
#include "util/mem.h"

static void note_old_data(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	const struct kube_statefulset *set = &state->set;
	const size_t before = list->count;

	for (int64_t i = set->replicas; i < goal->replicas; i++) {
		const struct kube_claim *claim = plan_claim(state, set->ordinal_start + i, 0);
		_cleanup_free_ char *age = claim ? plan_claim_age(state, claim) : NULL;

		if (claim && !claim->deleting && !goal->delete_claims)
			strv_addf(
			    list,
			    "%s-%" PRId64
			    " will use the data on PVC %s (%s old); to start it without that data, add --delete-claims",
			    set->name, set->ordinal_start + i, claim->name, age);
	}
	if (list->count > before)
		strv_add(list, "a server that reuses old data cannot join if the gossip key was changed manually after "
		               "that server stopped; the plugin did not check for such a change");
}

/* Adds notes about the PVCs of servers that were or will be removed by scaling down. */
static void note_claims_left(const struct cluster_state *state, const struct goal *goal, struct strv *list,
                             struct promises *risks)
{
	const struct kube_statefulset *set = &state->set;
	_cleanup_strv_ struct strv kept = STRV_INIT, going = STRV_INIT;
	_cleanup_free_ char *kept_text = NULL, *going_text = NULL;

	for (size_t i = 0; i < state->claim_count && !goal->delete_claims; i++) {
		const struct kube_claim *claim = &state->claims[i];
		int64_t ordinal = cluster_state_claim_ordinal(state, claim->name);

		if (ordinal < 0 || cluster_state_would_want(state, ordinal, goal->replicas) || claim->deleting)
			continue;
		/*
		 * With whenScaled: Delete (claims_go), Kubernetes deletes the PVCs of the servers that this scale-down
		 * removes. PVCs from earlier scale-downs are kept.
		 */
		if (set->claims_go && cluster_state_would_want(state, ordinal, set->replicas)) {
			strv_add(&going, claim->name);
			promises_add(risks, RISK_DELETES, claim->uid, "Kubernetes deletes PVC %s", claim->name);
		} else {
			strv_add(&kept, claim->name);
		}
	}
	going_text = list_names(&going);
	kept_text = list_names(&kept);
	if (going.count > 0)
		strv_addf(list,
		          "Kubernetes will delete PVC%s %s, including the data, because "
		          "persistentVolumeClaimRetentionPolicy has whenScaled: Delete",
		          PLURAL(going.count), going_text);
	if (kept.count > 0)
		strv_addf(list, "PVC%s kept: %s; delete %s with --delete-claims", PLURAL(kept.count), kept_text,
		          kept.count == 1 ? "it" : "them");
}

static bool goes(const struct cluster_state *state, const struct goal *goal, const struct server *server)
{
	if (goal->kind == GOAL_ROLLOUT)
		return goal_replaces(goal, state, server);
	return !cluster_state_would_want(state, server->ordinal, goal->replicas);
}

/*
 * Adds a note if the leader will restart or stop but cannot transfer leadership. The other servers then detect the loss
 * of the leader only after a timeout.
 */
static void note_leader(const struct diagnosis *diagnosis, const struct goal *goal, struct strv *list)
{
	const struct server *leader = diagnosis->assessment->leader;
	const char *version = leader ? leader->view.self.version : NULL;
	const bool can_transfer = version && parse_version_minor(version) >= OPERATION_TRANSFER_MINOR;

	if (!leader || leader->ordinal < 0 || !goes(diagnosis->state, goal, leader))
		return;
	if (can_transfer || diagnosis->assessment->quorum.voters < 2)
		return;
	strv_addf(list,
	          "%s is the leader and will %s; Consul%s%s cannot transfer leadership (1.%d and newer can): expect "
	          "some seconds without a leader",
	          leader->name, goal->kind == GOAL_ROLLOUT ? "restart" : "stop", version ? " " : "",
	          version ? version : "", OPERATION_TRANSFER_MINOR);
}

/* Adds a note for each check that is skipped because its data could not be read. */
static void note_unknown(const struct cluster_state *state, struct strv *list)
{
	if (!state->claims_known)
		strv_addf(list, "cannot check for data left by earlier servers, because PVCs cannot be listed: %s",
		          cluster_state_why_no_claims(state));
	if (err_is_set(&state->expect.err))
		strv_addf(
		    list,
		    "bootstrap_expect cannot be read; if it is 1, a new server would start a separate cluster: %s",
		    state->expect.err.message);
	if (!state->autopilot.known)
		strv_addf(list,
		          "min_quorum will not be updated unless the autopilot configuration becomes readable by the "
		          "end of this run; it cannot be read now: %s",
		          state->autopilot.err.message ? state->autopilot.err.message : "unknown reason");
}

/*
 * Adds a note for each failed server outside this StatefulSet. Such a server is removed only if the user specifies it
 * by name.
 */
static void note_failed_strangers(const struct diagnosis *diagnosis, struct strv *list)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++) {
		const struct member *member = &view->members[i];
		_cleanup_free_ char *word = NULL;

		if (!member->is_server || diagnosis->member_taken[i] || member->status != MEMBER_FAILED ||
		    kube_ordinal(diagnosis->state->set.name, member->name) >= 0)
			continue;
		word = shell_quote(member->name);
		strv_take(list, printed_text(cluster_state_target(diagnosis->state),
		                             "%s (%s) has failed and does not seem to belong to this StatefulSet; to "
		                             "remove it: kubectl consul reap %s {set}",
		                             member->name, member->address, word));
	}
}

static void note_size(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	int64_t size = cluster_state_size_with(state, goal->replicas);

	if (size < 3)
		strv_addf(list, "a cluster of %" PRId64 " server%s tolerates no failure", size, PLURAL(size));
	else if (size % 2 == 0)
		strv_addf(list, "%" PRId64 " servers tolerate only as many failures as %" PRId64 " servers", size,
		          size - 1);
}

/* Members that have left are only mentioned in a note, because they do no harm and Consul eventually removes them. */
static void note_left(const struct diagnosis *diagnosis, const struct goal *goal, struct strv *list)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].is_server && !diagnosis->member_taken[i] &&
		    view->members[i].status == MEMBER_LEFT &&
		    kube_ordinal(diagnosis->state->set.name, view->members[i].name) >= 0)
			strv_add(&names, view->members[i].name);
	if (names.count == 0 || goal->prune)
		return;
	text = list_names(&names);
	strv_addf(
	    list, "%s ha%s left and %s still listed: Consul removes %s after 72 hours, or immediately with --prune",
	    text, names.count == 1 ? "s" : "ve", names.count == 1 ? "is" : "are", names.count == 1 ? "it" : "them");
}

/* A single server has no other server that could take over while it restarts. */
static void note_alone(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	for (size_t i = 0; i < state->server_count && cluster_state_size(state) == 1; i++)
		if (goes(state, goal, &state->servers[i]))
			strv_add(list, "there is only one server: writes stop while it restarts");
}

/*
 * Adds a warning note about agent tokens: a server that starts without its data loses a token that was set through the
 * API. The note is omitted for servers created by deploy, because their tokens are in their configuration.
 */
static void note_agent_token(const struct cluster_state *state, struct strv *list)
{
	bool has_acls = false;

	for (size_t i = 0; i < state->server_count; i++)
		has_acls |= state->servers[i].view.self.acls_enabled == 1;
	if (has_acls && !statefulset_is_ours(&state->set))
		strv_add(list, "a server that starts without data loses an agent token that was set through the API "
		               "(HashiCorp's chart sets the token that way); to learn how to set the token again: "
		               "kubectl consul explain volumes");
}

/* Adds notes about servers that lose their data when their pods are replaced. */
static void note_data(const struct cluster_state *state, const struct goal *goal, struct strv *list)
{
	_cleanup_free_ char *warning = data_volume_warning(state), *names = NULL;
	_cleanup_strv_ struct strv empty = STRV_INIT;

	if (warning && !goal->old_claims)
		strv_add(list, warning);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (goal_fate_of(goal, state, server) == AGENT_ERASED)
			strv_add(&empty, server->name);
	names = list_names(&empty);
	if (empty.count > 0)
		strv_addf(list, "%s restart%s without data and cop%s the data from the leader", names,
		          empty.count == 1 ? "s" : "", empty.count == 1 ? "ies" : "y");
	if (empty.count > 0 || (goal->kind == GOAL_SCALE && goal->replicas > state->set.replicas))
		note_agent_token(state, list);
}

static bool is_known(const struct diagnosis *diagnosis, const char *name)
{
	const struct agent_view *peers = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;

	FOR_EACH_SERVER (info, diagnosis)
		if (str_equal(info->server->name, name) || agent_view_member_by_name(&info->server->view, name))
			return true;
	for (size_t i = 0; peers && i < peers->peer_count; i++)
		if (str_equal(peers->peers[i].id, name) || str_equal(peers->peers[i].address, name))
			return true;
	return false;
}

static void note_unknown_names(const struct diagnosis *diagnosis, const struct goal *goal, struct strv *list)
{
	for (size_t i = 0; goal->servers && i < goal->servers->count; i++)
		if (!is_known(diagnosis, goal->servers->items[i]))
			strv_addf(list, "no server is named %s: nothing to reap", goal->servers->items[i]);
}

static void note_clients(const struct diagnosis *diagnosis, struct strv *list)
{
	const size_t count = condition_count_failed_clients(diagnosis->assessment);
	_cleanup_free_ char *command = NULL;

	if (count == 0)
		return;
	/*
	 * Refer the user to `health`. A failed agent must not be removed if a running pod has its name, and only
	 * `health` checks for such pods.
	 */
	command = printed_command(cluster_state_target(diagnosis->state), "health");
	strv_addf(
	    list,
	    "%zu client agent%s failed. Without --agents, reap removes only servers. To see the cause and the fix: %s",
	    count, count == 1 ? " has" : "s have", command);
}

/* Turns the notes from the index *first into risks, and advances *first to the end of the list. */
static void mark_risks(struct promises *risks, enum promise_kind kind, const char *topic, const struct strv *list,
                       size_t *first)
{
	promises_add_lines(risks, kind, topic, list, *first);
	*first = list->count;
}

void plan_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list, struct promises *risks)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(diagnosis_release) struct diagnosis diagnosis = { 0 };
	size_t first = list->count;

	diagnosis_begin(&diagnosis, state, &assessment);
	switch (goal->kind) {
	case GOAL_SCALE:
		note_size(state, goal, list);
		mark_risks(risks, RISK_WEAKENS, "size", list, &first);
		note_leader(&diagnosis, goal, list);
		mark_risks(risks, RISK_INTERRUPTS, "leader", list, &first);
		note_old_data(state, goal, list);
		mark_risks(risks, RISK_UNCHECKED, "old data", list, &first);
		note_claims_left(state, goal, list, risks);
		first = list->count;
		note_unknown(state, list);
		mark_risks(risks, RISK_UNCHECKED, "scale", list, &first);
		break;
	case GOAL_REAP:
		note_left(&diagnosis, goal, list);
		note_unknown_names(&diagnosis, goal, list);
		note_clients(&diagnosis, list);
		first = list->count;
		break;
	case GOAL_ROLLOUT:
		note_alone(state, goal, list);
		note_leader(&diagnosis, goal, list);
		mark_risks(risks, RISK_INTERRUPTS, "leader", list, &first);
		break;
	case GOAL_UNBLOCK:
		break;
	}
	start_guard_notes(state, goal, list);
	mark_risks(risks, RISK_UNCHECKED, "new pods", list, &first);
	if (goal->kind != GOAL_REAP)
		note_data(state, goal, list);
	mark_risks(risks, RISK_DELETES, "data", list, &first);
	promotion_note(state, goal, list);
	if (!goal->servers || goal->servers->count == 0)
		note_failed_strangers(&diagnosis, list);
}
