#include "consul/plan/datacenters.h"

#include "consul/model/inventory/federation.h"
#include "util/format.h"
#include "util/json.h"

/* This struct summarizes what a change does to the servers. */
struct stops {
	bool has_stop;
	bool changes_all_addresses;
	bool is_single; /* The cluster has only one server, so no other server can tell the new address. */
};

static struct stops stops_of(const struct cluster_state *state, const enum agent_fate *fates)
{
	struct stops stops = { .changes_all_addresses = true, .is_single = state->server_count == 1 };

	for (size_t i = 0; i < state->server_count; i++) {
		stops.has_stop |= fates[i] != AGENT_STAYS;
		if (fates[i] == AGENT_STAYS || fates[i] == AGENT_CRASHES)
			stops.changes_all_addresses = false;
	}
	return stops;
}

bool peering_is_dialed(const struct peering *peering)
{
	return !peering->acceptor_id && peering_is_established(peering);
}

/*
 * A peer that is connected learns each new address during a rollout. Mesh gateways are no exception, because a peering
 * uses them only if a config entry says so.
 */
static bool may_lose_servers(const struct cluster_state *state, const struct peering *peering,
                             const struct stops *stops)
{
	if (!peering_is_dialed(peering) || peering->address || !stops->changes_all_addresses)
		return false;
	return stops->is_single || !peering_works(peering, state->taken_at);
}

static void plan_peers(const struct cluster_state *state, const struct stops *stops, struct strv *notes,
                       struct promises *risks)
{
	const struct peerings *peerings = &state->inventory.datacenters.peerings;
	_cleanup_strv_ struct strv interrupted = STRV_INIT;
	_cleanup_free_ char *names = NULL;

	ARRAY_FOR_EACH (peering, peerings->items, peerings->count) {
		_cleanup_free_ char *command = peering_repair_command(peering, cluster_state_target(state));

		if (may_lose_servers(state, peering, stops)) {
			strv_addf(
			    notes,
			    "peer %s may be cut off, because it may know only the current pod addresses; to give it "
			    "a lasting address, before or afterward: %s",
			    peering->name, command);
			promises_add(risks, RISK_INTERRUPTS, peering->id, "peer %s may be cut off", peering->name);
		} else if (peering_is_established(peering)) {
			strv_add(&interrupted, peering->name);
		}
	}
	names = list_names(&interrupted);
	if (interrupted.count > 0)
		strv_addf(notes,
		          "if the leader stops, updates from and to peer%s %s pause until Consul has reconnected",
		          PLURAL(interrupted.count), names);
}

static bool joins_wan_by_itself(const struct server *server)
{
	return json_first(json_get(server->view.self.loaded, "RetryJoinWAN")) != NULL;
}

static void plan_federation(const struct cluster_state *state, const struct stops *stops, struct strv *notes,
                            struct promises *risks)
{
	_cleanup_free_ char *names = federation_text(state);

	if (!names || !stops->is_single || !stops->changes_all_addresses || joins_wan_by_itself(&state->servers[0]))
		return;
	strv_take(notes, printed_text(cluster_state_target(state),
	                              "%s may be cut off, because the only server has no retry_join_wan; to join "
	                              "again afterward: kubectl consul exec {set} -- join -wan ADDRESS",
	                              names));
	promises_add(risks, RISK_INTERRUPTS, "federation", "%s may be cut off", names);
}

void datacenters_plan_stops(const struct cluster_state *state, const enum agent_fate *fates, struct strv *notes,
                            struct promises *risks)
{
	const struct err *unread = &state->inventory.datacenters.peerings_err;
	const struct stops stops = stops_of(state, fates);

	if (!stops.has_stop)
		return;
	plan_peers(state, &stops, notes, risks);
	plan_federation(state, &stops, notes, risks);
	if (err_is_set(unread) && stops.changes_all_addresses) {
		strv_addf(notes, "could not check which peers depend on the pod addresses: %s", unread->message);
		promises_add(risks, RISK_UNCHECKED, "peers", "cannot check the peers: %s", unread->message);
	}
}

char *datacenters_remove_command(const struct peering *peering, struct command_target target)
{
	_cleanup_free_ char *repair = peering_repair_command(peering, target), *name = shell_quote(peering->name);

	if (peering->peer_namespace && peering->state == PEERING_ACTIVE)
		return xasprintf("%s --remove", repair);
	return printed_text(target, "kubectl consul exec {set} -- peering delete -name %s", name);
}
