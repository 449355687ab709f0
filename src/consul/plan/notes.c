/* See plan_notes in include/consul/plan/plan.h. */
#include <inttypes.h>

#include "consul/agent/operation.h"
#include "consul/health/remedy.h"
#include "consul/health/symptoms.h"
#include "consul/model/data_volume.h"
#include "consul/model/parse.h"
#include "consul/plan/planner.h"
#include "consul/plan/start_guard.h"
#include "util/format.h"
#include "util/mem.h"

static void note_old_data(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	const struct kube_statefulset *set = &snapshot->set;

	for (int64_t i = set->replicas; i < goal->replicas; i++) {
		const struct kube_claim *claim = plan_claim(snapshot, set->ordinal_start + i, 0);
		_cleanup_free_ char *age = claim ? plan_claim_age(snapshot, claim) : NULL;

		if (claim && !claim->deleting && !goal->delete_claims)
			strv_addf(list,
			          "%s-%" PRId64
			          " will use the data of claim %s (%s old); --delete-claims starts it without",
			          set->name, set->ordinal_start + i, claim->name, age);
	}
}

/* Claims of servers that are or will be scaled away. */
static void note_claims_left(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	const struct kube_statefulset *set = &snapshot->set;
	_cleanup_strv_ struct strv kept = STRV_INIT, going = STRV_INIT;
	_cleanup_free_ char *kept_text = NULL, *going_text = NULL;

	for (size_t i = 0; i < snapshot->claim_count && !goal->delete_claims; i++) {
		const struct kube_claim *claim = &snapshot->claims[i];
		int64_t ordinal = snapshot_claim_ordinal(snapshot, claim->name);

		if (ordinal < 0 || snapshot_would_want(snapshot, ordinal, goal->replicas) || claim->deleting)
			continue;
		/* Kubernetes deletes only the claims of servers that it scales away now. */
		strv_add(set->claims_go && snapshot_would_want(snapshot, ordinal, set->replicas) ? &going : &kept,
		         claim->name);
	}
	going_text = list_names(&going);
	kept_text = list_names(&kept);
	if (going.count > 0)
		strv_addf(list,
		          "Kubernetes will delete claim%s %s and the data: persistentVolumeClaimRetentionPolicy has "
		          "whenScaled: Delete",
		          going.count == 1 ? "" : "s", going_text);
	if (kept.count > 0)
		strv_addf(list, "claim%s kept: %s; delete %s with --delete-claims", kept.count == 1 ? "" : "s",
		          kept_text, kept.count == 1 ? "it" : "them");
}

static bool goes(const struct snapshot *snapshot, const struct goal *goal, const struct server *server)
{
	if (goal->kind == GOAL_ROLLOUT)
		return goal_replaces(goal, snapshot, server);
	return !snapshot_would_want(snapshot, server->ordinal, goal->replicas);
}

/* The leader restarts or stops and cannot transfer leadership: the others notice it by a timeout. */
static void note_leader(const struct diagnosis *diagnosis, const struct goal *goal, struct strv *list)
{
	const struct server *leader = diagnosis->assessment->leader;
	const char *version = leader ? leader->view.self.version : NULL;

	if (!leader || leader->ordinal < 0 || !goes(diagnosis->snapshot, goal, leader) ||
	    diagnosis->assessment->quorum.voters < 2 ||
	    (version && value_version_minor(version) >= TELL_TRANSFER_MINOR))
		return;
	strv_addf(list,
	          "%s is the leader and will %s; Consul%s%s cannot transfer leadership (1.%d and newer can): expect "
	          "some seconds without a leader",
	          leader->name, goal->kind == GOAL_ROLLOUT ? "restart" : "stop", version ? " " : "",
	          version ? version : "", TELL_TRANSFER_MINOR);
}

/* What could not be read, and is therefore not checked. */
static void note_unknown(const struct snapshot *snapshot, struct strv *list)
{
	if (!snapshot->claims_known)
		strv_addf(list, "old data is not detected, since claims cannot be listed: %s",
		          snapshot->claims_err.message ? snapshot->claims_err.message : "unknown reason");
	if (err_is_set(&snapshot->expect.err))
		strv_addf(
		    list,
		    "bootstrap_expect cannot be read; if it is 1, a new server would start a separate cluster: %s",
		    snapshot->expect.err.message);
	if (!snapshot->autopilot.known)
		strv_addf(list, "min_quorum is changed only if autopilot's settings can be read at the end: %s",
		          snapshot->autopilot.err.message ? snapshot->autopilot.err.message : "unknown reason");
}

/* Dead servers outside this StatefulSet are removed only if the user names them. */
static void note_failed_strangers(const struct diagnosis *diagnosis, struct strv *list)
{
	const struct view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++) {
		const struct member *member = &view->members[i];
		_cleanup_free_ char *word = NULL;

		if (!member->is_server || diagnosis->member_taken[i] || member->status != MEMBER_FAILED ||
		    kube_ordinal(diagnosis->snapshot->set.name, member->name) >= 0)
			continue;
		word = shell_word(member->name);
		strv_take(list, where_text(snapshot_where(diagnosis->snapshot),
		                           "%s (%s) has failed and does not seem to belong to this StatefulSet; to "
		                           "remove it: kubectl consul reap %s {set}",
		                           member->name, member->address, word));
	}
}

static void note_size(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	int64_t size = snapshot_size_with(snapshot, goal->replicas);

	if (size < 3)
		strv_addf(list, "a cluster of %" PRId64 " server%s tolerates no failure", size, size == 1 ? "" : "s");
	else if (size % 2 == 0)
		strv_addf(list, "%" PRId64 " servers tolerate no more failures than %" PRId64, size, size - 1);
}

/* Members that have left do no harm, and Consul forgets them itself. */
static void note_left(const struct diagnosis *diagnosis, const struct goal *goal, struct strv *list)
{
	const struct view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].is_server && !diagnosis->member_taken[i] &&
		    view->members[i].status == MEMBER_LEFT &&
		    kube_ordinal(diagnosis->snapshot->set.name, view->members[i].name) >= 0)
			strv_add(&names, view->members[i].name);
	if (names.count == 0 || goal->prune)
		return;
	text = list_names(&names);
	strv_addf(list, "%s ha%s left and %s still listed: Consul forgets %s after 72 hours, or at once with --prune",
	          text, names.count == 1 ? "s" : "ve", names.count == 1 ? "is" : "are",
	          names.count == 1 ? "it" : "them");
}

/* No other server can take over from the only one. */
static void note_alone(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	for (size_t i = 0; i < snapshot->server_count && snapshot_size(snapshot) == 1; i++)
		if (goes(snapshot, goal, &snapshot->servers[i]))
			strv_add(list, "there is only one server: writes stop while it restarts");
}

/* Servers that lose their data when their pod is replaced. */
static void note_data(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	_cleanup_free_ char *warning = data_home_warning(snapshot), *names = NULL;
	_cleanup_strv_ struct strv empty = STRV_INIT;

	if (warning && !goal->old_claims)
		strv_add(list, warning);
	for (size_t i = 0; goal->kind == GOAL_ROLLOUT && i < snapshot->server_count; i++) {
		const struct server *server = &snapshot->servers[i];
		struct data_home home = data_home_of(snapshot, server);

		if (goes(snapshot, goal, server) && (goal->old_claims || !data_home_outlives_pod(&home)))
			strv_add(&empty, server->name);
	}
	names = list_names(&empty);
	if (empty.count > 0)
		strv_addf(list, "%s restart%s without data and cop%s it from the leader", names,
		          empty.count == 1 ? "s" : "", empty.count == 1 ? "ies" : "y");
}

static bool is_known(const struct diagnosis *diagnosis, const char *name)
{
	const struct view *members = diagnosis->members_of ? &diagnosis->members_of->view : NULL;
	const struct view *peers = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;

	if (plan_place(diagnosis, name) || (members && view_member_by_name(members, name)))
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
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	symptom_failed_clients(diagnosis->assessment, &names);
	if (names.count == 0)
		return;
	command = remedy_forget_clients(diagnosis->snapshot, &names);
	strv_addf(list,
	          "%zu client agent%s failed; reap removes only servers; to remove agents that will not return: %s",
	          names.count, names.count == 1 ? " has" : "s have", command);
}

void plan_notes(const struct snapshot *snapshot, const struct goal *goal, struct strv *list)
{
	struct diagnosis diagnosis;
	struct assessment assessment = ASSESSMENT_INIT;

	diagnosis_begin(&diagnosis, snapshot, &assessment);
	switch (goal->kind) {
	case GOAL_SCALE:
		note_size(snapshot, goal, list);
		note_leader(&diagnosis, goal, list);
		note_old_data(snapshot, goal, list);
		note_claims_left(snapshot, goal, list);
		note_unknown(snapshot, list);
		break;
	case GOAL_REAP:
		note_left(&diagnosis, goal, list);
		note_unknown_names(&diagnosis, goal, list);
		note_clients(&diagnosis, list);
		break;
	case GOAL_ROLLOUT:
		note_alone(snapshot, goal, list);
		note_leader(&diagnosis, goal, list);
		break;
	}
	comeback_notes(snapshot, goal, list);
	if (goal->kind != GOAL_REAP)
		note_data(snapshot, goal, list);
	if (!goal->servers || goal->servers->count == 0)
		note_failed_strangers(&diagnosis, list);
	diagnosis_release(&diagnosis);
	assessment_release(&assessment);
}
