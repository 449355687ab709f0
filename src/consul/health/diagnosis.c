/*
 * This file contains the helpers that the checks share, for adding findings, grouping servers and examining a server.
 */
#include "consul/health/diagnosis.h"

#include <assert.h>

#include "consul/model/parse.h"
#include "kube/objects/exits.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/* Records that the finding is about this server, and raises the server's worst severity. */
static void mark_server(struct server_info *info, struct finding *finding)
{
	strv_add_once(&finding->servers, server_name(info));
	if (finding_severity(finding) > info->worst)
		info->worst = finding_severity(finding);
}

struct finding *diagnosis_add(struct diagnosis *diagnosis, enum finding_id kind, struct server_info *info,
                              const char *format, ...)
{
	struct findings *findings = &diagnosis->assessment->findings;
	struct finding *finding = ARRAY_PUSH(findings->items, findings->count);

	finding->kind = finding_kind_of(kind);
	finding->id = findings->count;
	finding->target = cluster_state_target(diagnosis->state);
	finding->server = info ? xstrdup(server_name(info)) : NULL;
	finding->message = FORMAT_ARGUMENTS(format);
	if (info)
		mark_server(info, finding);
	return finding;
}

void finding_put_cause(struct finding *finding, enum cause_basis basis, enum cure_id cure, const char *format, ...)
{
	if (basis != CAUSE_SEEN && finding->cause && finding->basis == CAUSE_SEEN)
		return;
	replace_string(&finding->cause, FORMAT_ARGUMENTS(format));
	finding->basis = basis;
	finding_set_cure(finding, cure);
}

void finding_drop_guess(struct finding *finding)
{
	if (finding->basis == CAUSE_SEEN)
		return;
	replace_string(&finding->cause, NULL);
	finding->cure = NULL;
	finding->basis = CAUSE_SEEN;
}

void finding_add_evidence(struct finding *finding, enum evidence_source source, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	ARRAY_FOR_EACH (known, finding->evidence, finding->evidence_count)
		if (source == EVIDENCE_STATE && str_equal(known->text, text))
			return;
	*ARRAY_PUSH(finding->evidence, finding->evidence_count) = (struct evidence){ source, TAKE(text) };
}

bool finding_take_as_cause(struct finding *finding, enum cure_id cure)
{
	assert(finding->evidence_count > 0);
	if (finding->cause && finding->basis == CAUSE_SEEN)
		return false;
	finding_explain(finding, cure, "%s", finding->evidence[finding->evidence_count - 1].text);
	return true;
}

void finding_put_command(struct finding *finding, bool is_lookup, const char *format, ...)
{
	replace_string(&finding->command, PRINTED_ARGUMENTS(finding->target, format));
	finding->is_lookup = is_lookup;
	finding->shows_log = false;
	finding_set_advice(finding, (struct advice){ .kind = ADVICE_TEXT });
}

void finding_set_advice(struct finding *finding, struct advice advice)
{
	struct strv servers = STRV_INIT;

	strv_add_all(&servers, &advice.servers);
	strv_release(&finding->advice.servers);
	finding->advice = advice;
	finding->advice.servers = servers;
}

void finding_copy_command(struct finding *finding, const struct finding *from)
{
	replace_string(&finding->command, xstrdup_null(from->command));
	replace_string(&finding->fallback, xstrdup_null(from->fallback));
	finding_set_advice(finding, from->advice);
}

bool finding_has_cure(const struct finding *finding)
{
	return finding->command && !finding->is_lookup;
}

void finding_set_permanent(struct finding *finding, const char *format, ...)
{
	replace_string(&finding->permanent, PRINTED_ARGUMENTS(finding->target, format));
}

/* The age is never negative, although a node's clock may be ahead of the API server's clock. */
char *diagnosis_age(const struct diagnosis *diagnosis, int64_t at)
{
	return clock_format_age(diagnosis->state->taken_at > at ? diagnosis->state->taken_at - at : 0);
}

bool diagnosis_has(const struct diagnosis *diagnosis, enum severity severity)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding_severity(finding) >= severity)
			return true;
	return false;
}

bool diagnosis_has_denial(const struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis)
		if (finding->is_denial)
			return true;
	return false;
}

void group_add(struct group *group, struct server_info *info)
{
	*ARRAY_PUSH(group->infos, group->count) = info;
}

void group_add_old_pods(struct group *group, const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->other && cluster_state_has_old_pod(diagnosis->state, info->server))
			group_add(group, info);
}

const char *group_names(struct group *group)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < group->count; i++)
		strv_add(&names, server_name(group->infos[i]));
	replace_string(&group->names, list_names(&names));
	return group->names;
}

struct server_info *group_single(const struct group *group)
{
	return group->count == 1 ? group->infos[0] : NULL;
}

void group_mark(const struct group *group, struct finding *finding, bool explain)
{
	for (size_t i = 0; i < group->count; i++) {
		mark_server(group->infos[i], finding);
		group->infos[i]->explained |= explain;
	}
}

void group_release(struct group *group)
{
	free(group->infos);
	free(group->names);
}

const char *server_name(const struct server_info *info)
{
	return info->server->name;
}

bool server_is_empty(const struct server_info *info)
{
	return agent_view_is_empty(&info->server->view);
}

bool server_is_out_of_memory(const struct server_info *info)
{
	return info->server->container && kube_container_ran_out_of_memory(info->server->container);
}

bool server_has_former_entry(const struct server_info *info)
{
	return info->member && info->server->pod.ip && !server_has_address(info->server, info->member->address);
}

bool server_has_lost(const struct server_info *info, const struct server *other)
{
	const struct member *member = server_member_in(&info->server->view, other);

	return member && member->status == MEMBER_FAILED;
}

static bool has_left(const struct member *member)
{
	return member->status == MEMBER_LEAVING || member->status == MEMBER_LEFT;
}

static bool lists_member_as_left(const struct agent_view *view)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (has_left(member))
			return true;
	return false;
}

const struct server *server_seen_left_by(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct member *own = server_member_in(&info->server->view, info->server);

	if (!info->running || info->server->pod.deleting || !own || own->status != MEMBER_ALIVE)
		return NULL;
	FOR_EACH_SERVER (other, diagnosis) {
		const struct agent_view *view = &other->server->view;
		/* The first test is cheap, and spares a large cluster a search for every pair of servers. */
		const struct member *member = lists_member_as_left(view) ? server_member_in(view, info->server) : NULL;

		if (member && has_left(member) && str_equal(member->name, own->name) &&
		    !server_has_lost(info, other->server))
			return other->server;
	}
	return NULL;
}

bool server_has_settled(const struct diagnosis *diagnosis, const struct server_info *info)
{
	int64_t started_at = info->server->container ? info->server->container->started_at : 0;

	return started_at > 0 && diagnosis->state->taken_at - started_at >= JOIN_S;
}

struct server_info *server_waits_for(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct kube_statefulset *other = info->server->other;

	if (str_equal(cluster_state_set_of(diagnosis->state, info->server)->pod_management, "Parallel"))
		return NULL;
	FOR_EACH_SERVER (before, diagnosis) {
		if (before == info)
			break;
		if (before->wanted && before->server->other == other && (other || before->server->ordinal >= 0) &&
		    (!before->server->has_pod || !before->server->pod.ready))
			return before;
	}
	return NULL;
}

bool diagnosis_has_quorum(const struct diagnosis *diagnosis)
{
	const struct quorum *quorum = &diagnosis->assessment->quorum;

	return !quorum->known || quorum->live_voters >= quorum->quorum;
}

bool diagnosis_is_stalled(const struct diagnosis *diagnosis)
{
	const struct server *leader = diagnosis->assessment->leader;

	return diagnosis->state->diagnostics.stall.watched_ms > 0 && leader && leader->view.self.role == RAFT_LEADER;
}

bool diagnosis_works(const struct diagnosis *diagnosis)
{
	return diagnosis->leader_address && diagnosis_has_quorum(diagnosis);
}

/*
 * Returns whether the server follows the leader that all servers agree on, and is still catching up. Such a server must
 * not be mistaken for a server of another cluster. A new server replays the leader's log from the beginning, so it can
 * briefly report only peers that were replaced long ago.
 */
static bool follows_leader(const struct diagnosis *diagnosis, const struct self *self)
{
	return diagnosis->leader_address && self->role == RAFT_FOLLOWER &&
	       str_equal(self->leader_address, diagnosis->leader_address) &&
	       self->last_log_index < diagnosis->peers_of->view.self.last_log_index;
}

bool diagnosis_is_stranger(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct server *server = info->server;

	if (!diagnosis->peers_of || follows_leader(diagnosis, &server->view.self) || server->view.peer_count == 0 ||
	    agent_view_shares_peer(&server->view, &diagnosis->peers_of->view))
		return false;
	if (!lineage_was_voter(diagnosis->state, diagnosis->peers_of))
		return true;
	/* A server that is known to be foreign has its own finding and rule, unless its cluster has a leader. */
	if (lineage_is_foreign(diagnosis->state, server))
		return server->view.self.leader_address &&
		       !str_equal(server->view.self.leader_address, diagnosis->leader_address);
	return !lineage_was_voter(diagnosis->state, server);
}

const struct server_info *diagnosis_find_stranger(const struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis)
		if (diagnosis_is_stranger(diagnosis, info))
			return info;
	return NULL;
}

bool peer_has_other_id(const struct peer *peer, const char *id)
{
	return !str_is_empty(peer->id) && !str_is_empty(id) && !str_equal(peer->id, peer->address) &&
	       !str_equal(peer->id, id);
}

const struct peer *diagnosis_peer_of_member(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct agent_view *view = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;

	for (size_t i = 0; view && i < view->peer_count; i++)
		if (member->id && str_equal(view->peers[i].id, member->id))
			return &view->peers[i];
	for (size_t i = 0; view && i < view->peer_count; i++)
		if (!diagnosis->peer_taken[i] && parse_address_is(view->peers[i].address, member->address) &&
		    !peer_has_other_id(&view->peers[i], member->id))
			return &view->peers[i];
	return NULL;
}

const struct member *diagnosis_member_of_peer(const struct diagnosis *diagnosis, const struct peer *peer)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].is_server && diagnosis_peer_of_member(diagnosis, &view->members[i]) == peer)
			return &view->members[i];
	return NULL;
}

const struct member *diagnosis_member_of_client(const struct diagnosis *diagnosis, const struct client_pod *pod,
                                                enum member_status status)
{
	const struct agent_view *view = diagnosis->members_of ? &diagnosis->members_of->view : NULL;

	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].status == status && client_pod_is_member(pod, &view->members[i]))
			return &view->members[i];
	return NULL;
}
