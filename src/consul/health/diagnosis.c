/* See include/consul/health/diagnosis.h. The join of the planes is in correlate.c. */
#include "consul/health/diagnosis.h"

#include <assert.h>
#include <stdarg.h>

#include "consul/model/parse.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/mem.h"

struct finding *diagnosis_add(struct diagnosis *diagnosis, const char *kind, struct place *place, const char *format,
                              ...)
{
	struct findings *findings = &diagnosis->assessment->findings;
	struct finding *finding;
	va_list arguments;

	findings->items = xreallocarray(findings->items, findings->count + 1, sizeof(*findings->items));
	finding = &findings->items[findings->count++];
	*finding = (struct finding){ .kind = finding_kind_find(kind), .where = snapshot_where(diagnosis->snapshot) };
	assert(finding->kind);
	finding->server = place ? xstrdup(place_name(place)) : NULL;
	va_start(arguments, format);
	finding->message = xvasprintf(format, arguments);
	va_end(arguments);
	if (place)
		diagnosis_mark(place, finding);
	return finding;
}

void finding_set_cause(struct finding *finding, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	replace_string(&finding->cause, xvasprintf(format, arguments));
	va_end(arguments);
}

void finding_set_command(struct finding *finding, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	replace_string(&finding->command, where_vtext(finding->where, format, arguments));
	va_end(arguments);
}

void diagnosis_mark(struct place *place, const struct finding *finding)
{
	if (finding->kind->severity > place->worst)
		place->worst = finding->kind->severity;
}

bool diagnosis_has(const struct diagnosis *diagnosis, enum severity severity)
{
	const struct findings *findings = &diagnosis->assessment->findings;

	for (size_t i = 0; i < findings->count; i++)
		if (findings->items[i].kind->severity >= severity)
			return true;
	return false;
}

void group_add(struct group *group, struct place *place)
{
	group->places = xreallocarray(group->places, group->count + 1, sizeof(*group->places));
	group->places[group->count++] = place;
}

const char *group_names(struct group *group)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	for (size_t i = 0; i < group->count; i++)
		strv_add(&names, place_name(group->places[i]));
	replace_string(&group->names, list_names(&names));
	return group->names;
}

struct place *group_single(const struct group *group)
{
	return group->count == 1 ? group->places[0] : NULL;
}

void group_mark(const struct group *group, const struct finding *finding, bool explain)
{
	for (size_t i = 0; i < group->count; i++) {
		diagnosis_mark(group->places[i], finding);
		group->places[i]->explained |= explain;
	}
}

void group_release(struct group *group)
{
	free(group->places);
	free(group->names);
}

const char *place_name(const struct place *place)
{
	return place->server->name;
}

bool place_is_empty(const struct place *place)
{
	const struct view *view = &place->server->view;

	if (view->peers_known)
		return view->peer_count == 0;
	if (view->status.known)
		return view->status.peers.count == 0;
	return view->self_known && view->self.is_server && view->self.last_log_index == 0;
}

bool place_is_out_of_memory(const struct place *place)
{
	const struct kube_container *container = place->server->container;

	return container &&
	       (str_equal(container->last_reason, "OOMKilled") || str_equal(container->terminated_reason, "OOMKilled"));
}

bool place_has_former_entry(const struct place *place)
{
	return place->member && place->server->pod.ip && !str_equal(place->member->address, place->server->pod.ip);
}

bool place_has_lost(const struct place *place, const struct server *other)
{
	const char *address = other->pod.ip;
	const struct member *member = address ? view_member_by_address(&place->server->view, address) : NULL;

	return member && member->status == MEMBER_FAILED;
}

const struct server *place_goodbye_at(const struct diagnosis *diagnosis, const struct place *place)
{
	const char *address = place->server->pod.ip;
	const struct member *own = address ? view_member_by_address(&place->server->view, address) : NULL;

	if (!place->running || place->server->pod.deleting || !own || own->status != MEMBER_ALIVE)
		return NULL;
	FOR_EACH_PLACE (other, diagnosis) {
		const struct member *member = view_member_by_address(&other->server->view, address);

		if (member && str_equal(member->name, own->name) && !place_has_lost(place, other->server) &&
		    (member->status == MEMBER_LEAVING || member->status == MEMBER_LEFT))
			return other->server;
	}
	return NULL;
}

bool place_has_settled(const struct diagnosis *diagnosis, const struct place *place)
{
	int64_t started_at = place->server->container ? place->server->container->started_at : 0;

	return started_at > 0 && diagnosis->snapshot->taken_at - started_at >= JOIN_S;
}

struct place *place_waits_for(const struct diagnosis *diagnosis, const struct place *place)
{
	const struct kube_statefulset *other = place->server->other;

	if (str_equal(snapshot_set_of(diagnosis->snapshot, place->server)->pod_management, "Parallel"))
		return NULL;
	FOR_EACH_PLACE (before, diagnosis) {
		if (before == place)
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

	return diagnosis->snapshot->signals.stall.watched_ms > 0 && leader && leader->view.self.role == RAFT_LEADER;
}

bool diagnosis_works(const struct diagnosis *diagnosis)
{
	return diagnosis->leader_address && diagnosis_has_quorum(diagnosis);
}

/* A new server reads the leader's log from its beginning, and for a moment has peers that were all replaced long ago.
 */
static bool follows_leader(const struct diagnosis *diagnosis, const struct self *self)
{
	return diagnosis->leader_address && self->role == RAFT_FOLLOWER &&
	       str_equal(self->leader_address, diagnosis->leader_address) &&
	       self->last_log_index < diagnosis->peers_of->view.self.last_log_index;
}

bool diagnosis_is_stranger(const struct diagnosis *diagnosis, const struct place *place)
{
	return diagnosis->peers_of && !follows_leader(diagnosis, &place->server->view.self) &&
	       place->server->view.peer_count > 0 &&
	       !view_shares_peer(&place->server->view, &diagnosis->peers_of->view);
}

const struct place *diagnosis_find_stranger(const struct diagnosis *diagnosis)
{
	FOR_EACH_PLACE (place, diagnosis)
		if (diagnosis_is_stranger(diagnosis, place))
			return place;
	return NULL;
}

/* Pods reuse addresses, so two different ids are two servers. With raft protocol 2 the address is the id. */
static bool are_others(const struct peer *peer, const struct member *member)
{
	return !str_is_empty(peer->id) && !str_is_empty(member->id) && !str_equal(peer->id, peer->address) &&
	       !str_equal(peer->id, member->id);
}

const struct peer *diagnosis_peer_of_member(const struct diagnosis *diagnosis, const struct member *member)
{
	const struct view *view = diagnosis->peers_of ? &diagnosis->peers_of->view : NULL;

	for (size_t i = 0; view && i < view->peer_count; i++)
		if (member->id && str_equal(view->peers[i].id, member->id))
			return &view->peers[i];
	for (size_t i = 0; view && i < view->peer_count; i++)
		if (!diagnosis->peer_taken[i] && value_address_is(view->peers[i].address, member->address) &&
		    !are_others(&view->peers[i], member))
			return &view->peers[i];
	return NULL;
}
