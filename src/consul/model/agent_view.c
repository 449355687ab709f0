#include "consul/model/agent_view.h"

#include <stdlib.h>
#include <string.h>

#include "consul/model/parse.h"
#include "util/mem.h"
#include "util/str.h"

void member_release(struct member *member)
{
	free(member->name);
	free(member->address);
	free(member->id);
	free(member->version);
	free(member->datacenter);
	*member = (struct member){ 0 };
}

void peer_release(struct peer *peer)
{
	free(peer->name);
	free(peer->id);
	free(peer->address);
	*peer = (struct peer){ 0 };
}

void self_release(struct self *self)
{
	free(self->name);
	free(self->id);
	free(self->datacenter);
	free(self->version);
	free(self->leader_address);
	free(self->data_dir);
	cJSON_Delete(self->loaded);
	free(self->primary_datacenter);
	free(self->network.rpc_address);
	free(self->network.gossip_address);
	strv_release(&self->network.listens);
	free(self->network.dns_address);
	free(self->network.dns_domain);
	strv_release(&self->network.retry_join);
	for (size_t i = 0; i < TLS_PORTS; i++) {
		free(self->cert_files[i]);
		free(self->ca_files[i]);
	}
	*self = (struct self)SELF_INIT;
}

void autopilot_view_release(struct autopilot_view *autopilot)
{
	for (size_t i = 0; i < autopilot->server_count; i++) {
		free(autopilot->servers[i].id);
		free(autopilot->servers[i].type);
	}
	free(autopilot->servers);
	err_release(&autopilot->err);
	*autopilot = (struct autopilot_view){ 0 };
}

/* Drops one reference to a shared list, and sets *shared to NULL. Returns true if other views still use the list. */
static bool leave_shared(size_t **shared)
{
	size_t *count = TAKE(*shared);

	if (!count)
		return false;
	if (--*count > 0)
		return true;
	free(count);
	return false;
}

void agent_view_clear_members(struct agent_view *view)
{
	if (!leave_shared(&view->members_shared)) {
		for (size_t i = 0; i < view->member_count; i++)
			member_release(&view->members[i]);
		free(view->members);
	}
	view->members = NULL;
	view->member_count = 0;
	view->members_known = false;
}

void agent_view_clear_peers(struct agent_view *view)
{
	if (!leave_shared(&view->peers_shared)) {
		for (size_t i = 0; i < view->peer_count; i++)
			peer_release(&view->peers[i]);
		free(view->peers);
	}
	view->peers = NULL;
	view->peer_count = 0;
	view->peers_known = false;
	view->peers_source = PEERS_NONE;
}

void agent_view_move_peers(struct agent_view *view, struct agent_view *from, enum peers_source source)
{
	agent_view_clear_peers(view);
	view->peers = TAKE(from->peers);
	view->peers_shared = TAKE(from->peers_shared);
	view->peer_count = from->peer_count;
	view->peers_known = true;
	view->peers_source = source;
	from->peer_count = 0;
}

static int compare_members(const void *a, const void *b)
{
	const struct member *left = a, *right = b;
	int order = strcmp(left->name, right->name);

	return order ? order : strcmp(left->address, right->address);
}

/* Sorts the members by name and address. A shared list is skipped, because it is already sorted. */
static void sort_members(struct agent_view *view)
{
	for (size_t i = 1; !view->members_shared && i < view->member_count; i++) {
		if (compare_members(&view->members[i - 1], &view->members[i]) > 0) {
			qsort(view->members, view->member_count, sizeof(*view->members), compare_members);
			return;
		}
	}
}

static bool same_member(const struct member *a, const struct member *b)
{
	return str_equal(a->name, b->name) && str_equal(a->address, b->address) && a->port == b->port &&
	       a->status == b->status && a->is_server == b->is_server && str_equal(a->id, b->id) &&
	       str_equal(a->version, b->version) && str_equal(a->datacenter, b->datacenter) &&
	       a->protocol == b->protocol && a->expect == b->expect && a->read_replica == b->read_replica;
}

static bool same_members(const struct agent_view *a, const struct agent_view *b)
{
	if (a->member_count != b->member_count)
		return false;
	for (size_t i = 0; i < a->member_count; i++)
		if (!same_member(&a->members[i], &b->members[i]))
			return false;
	return true;
}

static bool same_peers(const struct agent_view *a, const struct agent_view *b)
{
	if (a->peer_count != b->peer_count || a->peers_source != b->peers_source)
		return false;
	for (size_t i = 0; i < a->peer_count; i++) {
		const struct peer *left = &a->peers[i], *right = &b->peers[i];

		if (!str_equal(left->name, right->name) || !str_equal(left->id, right->id) ||
		    !str_equal(left->address, right->address) || left->leader != right->leader ||
		    left->voter != right->voter || left->protocol != right->protocol)
			return false;
	}
	return true;
}

/* Adds one reference to a list. Returns a pointer to the list's reference count, which the new view stores. */
static size_t *join_shared(size_t **shared)
{
	if (!*shared) {
		*shared = xmalloc(sizeof(**shared));
		**shared = 1;
	}
	++**shared;
	return *shared;
}

void agent_view_use_members(struct agent_view *view, struct agent_view *of)
{
	sort_members(of);
	agent_view_clear_members(view);
	view->members = of->members;
	view->member_count = of->member_count;
	view->members_shared = join_shared(&of->members_shared);
	view->members_known = true;
}

void agent_view_use_peers(struct agent_view *view, struct agent_view *of)
{
	agent_view_clear_peers(view);
	view->peers = of->peers;
	view->peer_count = of->peer_count;
	view->peers_source = of->peers_source;
	view->peers_shared = join_shared(&of->peers_shared);
	view->peers_known = true;
}

void agent_view_share(struct agent_view *view, struct agent_view *with)
{
	if (view == with)
		return;
	sort_members(view);
	sort_members(with);
	if (view->members_known && with->members_known && view->members != with->members && same_members(view, with))
		agent_view_use_members(view, with);
	if (view->peers_known && with->peers_known && view->peers != with->peers && same_peers(view, with))
		agent_view_use_peers(view, with);
}

void self_take_last(struct self *self, uint64_t index, uint64_t term)
{
	if (index <= self->last_log_index)
		return;
	self->last_log_index = index;
	self->last_log_term = term;
}

bool self_is_secondary(const struct self *self)
{
	return self->primary_datacenter && self->datacenter && !str_equal(self->primary_datacenter, self->datacenter);
}

static void kept_response_release(struct kept_response *response)
{
	free(response->json);
	err_release(&response->err);
}

void agent_view_release(struct agent_view *view)
{
	agent_view_clear_members(view);
	agent_view_clear_peers(view);
	self_release(&view->self);
	err_release(&view->members_err);
	err_release(&view->peers_err);
	err_release(&view->self_err);
	autopilot_view_release(&view->autopilot);
	kept_response_release(&view->mesh);
	kept_response_release(&view->peerings);
	kept_response_release(&view->wan);
	free(view->status.leader_address);
	strv_release(&view->status.peers);
	certificate_release(&view->certificate);
	*view = (struct agent_view)AGENT_VIEW_INIT;
}

bool agent_view_is_empty(const struct agent_view *view)
{
	if (view->peers_known)
		return view->peer_count == 0;
	if (view->status.known)
		return view->status.peers.count == 0;
	return view->self_known && view->self.is_server && view->self.last_log_index == 0;
}

bool agent_view_answered(const struct agent_view *view)
{
	return view->self_known || view->members_known || view->peers_known;
}

const struct err *agent_view_first_err(const struct agent_view *view)
{
	if (err_is_set(&view->self_err))
		return &view->self_err;
	if (err_is_set(&view->members_err))
		return &view->members_err;
	return err_is_set(&view->peers_err) ? &view->peers_err : NULL;
}

const char *member_status_name(enum member_status status)
{
	static const char *const names[] = { "unknown", "alive", "leaving", "left", "failed" };

	return names[status];
}

const char *raft_role_name(enum raft_role role)
{
	static const char *const names[] = { "unknown", "leader", "follower", "candidate", "shutdown" };

	return names[role];
}

const char *agent_via_name(enum agent_via via)
{
	static const char *const names[] = { "none", "tunnel", "exec" };

	return names[via];
}

const char *peers_source_name(enum peers_source source)
{
	static const char *const names[] = { "none", "raft", "self" };

	return names[source];
}

const struct member *agent_view_member_by_address(const struct agent_view *view, const char *ip)
{
	for (size_t i = 0; ip && i < view->member_count; i++)
		if (str_equal(view->members[i].address, ip))
			return &view->members[i];
	return NULL;
}

const struct member *agent_view_server_by_address(const struct agent_view *view, const char *ip)
{
	const struct member *found = NULL;

	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (ip && member->is_server && str_equal(member->address, ip) &&
		    (!found || member->status == MEMBER_ALIVE))
			found = member;
	return found;
}

const struct member *agent_view_member_by_name(const struct agent_view *view, const char *name)
{
	for (size_t i = 0; name && i < view->member_count; i++)
		if (str_equal(view->members[i].name, name))
			return &view->members[i];
	return NULL;
}

const struct peer *agent_view_peer_by_ip(const struct agent_view *view, const char *ip)
{
	for (size_t i = 0; i < view->peer_count; i++)
		if (parse_address_is(view->peers[i].address, ip))
			return &view->peers[i];
	return NULL;
}

bool agent_view_has_client(const struct agent_view *view)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (!member->is_server && member->status == MEMBER_ALIVE)
			return true;
	return false;
}

bool agent_view_shares_peer(const struct agent_view *a, const struct agent_view *b)
{
	ARRAY_FOR_EACH (peer, a->peers, a->peer_count)
		for (size_t k = 0; k < b->peer_count; k++)
			if (str_equal(peer->address, b->peers[k].address) ||
			    (peer->id && str_equal(peer->id, b->peers[k].id)))
				return true;
	return false;
}

enum err_cause agent_status_cause(long http_status)
{
	if (http_status == 403)
		return ERR_CAUSE_ACL;
	return http_status == 429 ? ERR_CAUSE_TOO_MANY : ERR_CAUSE_OTHER;
}

int agent_errors_join(struct err *err, const struct err *by_tunnel, const struct err *by_exec)
{
	_cleanup_free_ char *both = xasprintf("by tunnel: %s; by exec: %s", by_tunnel->message, by_exec->message);

	return str_equal(by_tunnel->message, by_exec->message) ? -1 : err_join(err, by_tunnel, by_exec, both);
}

int agent_errors_join_after_tunnel(struct err *by_exec, const struct err *by_tunnel)
{
	agent_errors_join(by_exec, by_tunnel, by_exec);
	if (!by_exec->parts)
		return -1;
	by_exec->kind = by_tunnel->kind;
	return by_tunnel->hint ? err_hint(by_exec, "%s", by_tunnel->hint) : -1;
}
