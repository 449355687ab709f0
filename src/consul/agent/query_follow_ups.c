/* This file defines the queries that depend on the state that a server has reported. */
#include "consul/agent/query_transport.h"

#include "consul/model/parse.h"
#include "decode.h"
#include "util/mem.h"

/* The autopilot query requires Consul 1.10 or later. */
enum { AUTOPILOT_MINOR = 10 };

static bool is_leader(const struct agent_view *view)
{
	return view->self_known && view->self.role == RAFT_LEADER;
}

bool query_has_autopilot(const struct agent_view *view)
{
	return is_leader(view) && view->self.version && parse_version_minor(view->self.version) >= AUTOPILOT_MINOR;
}

bool query_has_mesh(const struct agent_view *view)
{
	return is_leader(view) && view->self.has_mesh;
}

bool query_is_federated(const struct agent_view *view)
{
	return view->self_known && (view->self.datacenters > 1 || self_is_secondary(&view->self));
}

static bool needs_autopilot(const struct query_target *target)
{
	return query_has_autopilot(target->view);
}

static bool needs_mesh(const struct query_target *target)
{
	return target->is_diagnosis && query_has_mesh(target->view);
}

static bool needs_peerings(const struct query_target *target)
{
	return is_leader(target->view) && target->view->self.has_peering;
}

/* Gossip works without a leader, so every server is asked while there is none. */
static bool needs_wan(const struct query_target *target)
{
	return query_is_federated(target->view) && (is_leader(target->view) || !target->view->self.leader_address);
}

static bool is_always_expected(const struct query_target *target)
{
	(void)target;
	return true;
}

static bool expects_mesh(const struct query_target *target)
{
	return target->is_diagnosis && target->expects_mesh;
}

static bool expects_peerings(const struct query_target *target)
{
	return target->expects_peering;
}

static int keep(struct kept_response *response, const char *text, size_t length)
{
	replace_string(&response->json, xstrndup(text, length));
	response->known = true;
	return 0;
}

static int keep_mesh(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	(void)err;
	return keep(&view->mesh, text, length);
}

static int keep_peerings(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	(void)err;
	return keep(&view->peerings, text, length);
}

static int keep_wan(const char *text, size_t length, struct agent_view *view, struct err *err)
{
	(void)err;
	return keep(&view->wan, text, length);
}

#define QUESTION(member_, path_, decode_, needs_leader_)                                                               \
	{                                                                                                              \
		.name = #member_, .path = (path_), .decode_json = (decode_), .needs_leader = (needs_leader_),          \
		.err_offset = offsetof(struct agent_view, member_.err),                                                \
		.known_offset = offsetof(struct agent_view, member_.known)                                             \
	}

const struct query_follow_up query_follow_ups[QUERY_FOLLOW_UPS] = {
	[QUERY_AUTOPILOT] = { QUESTION(autopilot, "/v1/operator/autopilot/state", decode_autopilot_json, true),
	                      needs_autopilot, is_always_expected },
	[QUERY_MESH] = { QUESTION(mesh, "/v1/connect/ca/roots?stale", keep_mesh, false), needs_mesh, expects_mesh },
	[QUERY_PEERINGS] = { QUESTION(peerings, "/v1/peerings", keep_peerings, true), needs_peerings,
	                     expects_peerings },
	[QUERY_WAN] = { QUESTION(wan, "/v1/agent/members?wan=1", keep_wan, false), needs_wan, is_always_expected },
};
