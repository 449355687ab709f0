#include "consul/plan/reap_idle.h"

#include "consul/health/diagnosis.h"
#include "util/format.h"
#include "util/mem.h"

enum kept { KEPT_ALIVE, KEPT_COULD_RETURN, KEPT_OTHER, KEPT_REASONS };

static const char *const reasons[KEPT_REASONS] = {
	[KEPT_ALIVE] = "alive",
	[KEPT_COULD_RETURN] = "unavailable but expected to return",
	[KEPT_OTHER] = "failed but not selected",
};

/* Consul marks a member as "left" both after a graceful leave and after autopilot's cleanup. */
static bool was_removed(const struct member *member, const struct peer *peer)
{
	return member && member->is_server && member->status == MEMBER_LEFT && !peer;
}

static void count_pods(const struct diagnosis *diagnosis, size_t counts[KEPT_REASONS], struct strv *removed)
{
	FOR_EACH_SERVER (info, diagnosis) {
		if (was_removed(info->member, info->peer))
			strv_add(removed, server_name(info));
		else if (info->live)
			counts[KEPT_ALIVE]++;
		else if (info->member || info->peer)
			counts[KEPT_COULD_RETURN]++;
	}
}

static void count_other_members(const struct diagnosis *diagnosis, size_t counts[KEPT_REASONS], struct strv *removed)
{
	const struct agent_view *view = &diagnosis->members_of->view;

	for (size_t i = 0; i < view->member_count; i++) {
		const struct member *member = &view->members[i];

		if (!member->is_server || diagnosis->member_taken[i])
			continue;
		if (was_removed(member, diagnosis_peer_of_member(diagnosis, member)))
			strv_add(removed, member->name);
		else
			counts[member->status == MEMBER_ALIVE ? KEPT_ALIVE : KEPT_OTHER]++;
	}
}

static void note_counts(const size_t counts[KEPT_REASONS], struct strv *notes)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t reason = 0; reason < KEPT_REASONS; reason++)
		if (counts[reason] > 0)
			strv_addf(&parts, "%zu %s", counts[reason], reasons[reason]);
	text = strv_join(&parts, ", ", ", ");
	if (parts.count > 0)
		strv_addf(notes, "servers kept: %s", text);
}

static void note_absent(const struct diagnosis *diagnosis, struct strv *notes)
{
	_cleanup_group_ struct group absent = GROUP_INIT;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->live && !info->member && !info->peer)
			group_add(&absent, info);
	if (absent.count > 0)
		strv_addf(notes, "%s: in neither Raft nor gossip (already removed, or not joined yet)",
		          group_names(&absent));
}

void reap_note_kept_servers(const struct cluster_state *state, struct strv *notes)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_(diagnosis_release) struct diagnosis diagnosis = { 0 };
	_cleanup_strv_ struct strv removed = STRV_INIT;
	_cleanup_free_ char *names = NULL;
	size_t counts[KEPT_REASONS] = { 0 };

	diagnosis_begin(&diagnosis, state, &assessment);
	if (!diagnosis.members_of || !diagnosis.peers_of)
		return;
	count_pods(&diagnosis, counts, &removed);
	count_other_members(&diagnosis, counts, &removed);
	note_counts(counts, notes);
	names = list_names(&removed);
	if (removed.count > 0)
		strv_addf(notes, "%s: already removed from Raft, by autopilot or by a graceful leave", names);
	note_absent(&diagnosis, notes);
}

void reap_note_verdict(const struct cluster_state *state, struct strv *notes)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(state, &assessment);
	if (assessment.verdict != VERDICT_HEALTHY)
		strv_take(notes, printed_text(cluster_state_target(state),
		                              "the cluster's health is %s; to see why: kubectl consul health {set}",
		                              verdict_name(assessment.verdict)));
}
