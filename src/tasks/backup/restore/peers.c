#include "tasks/backup/restore/peers.h"

#include "consul/model/inventory/restarts.h"
#include "consul/model/journal/stored.h"
#include "consul/plan/datacenters.h"
#include "consul/plan/request.h"
#include "util/format.h"

static bool has_lost_data_of(const struct cluster_state *state, const struct snapshot_info *snapshot)
{
	const struct data_loss *loss = &state->lineage.loss;
	_cleanup_strv_ struct strv servers = STRV_INIT;

	snapshot_list_servers(snapshot, &servers);
	return loss->evidence && !loss->is_partial && stored_shares_server(&servers, &loss->voters);
}

enum peering_way restore_peers_choose(const struct cluster_state *state, const struct snapshot_info *snapshot,
                                      bool lacks_token)
{
	const struct datacenters *datacenters = &state->inventory.datacenters;

	if (datacenters->peerings.count > 0)
		return PEERINGS_KEPT;
	if (has_lost_data_of(state, snapshot))
		return PEERINGS_RESTORED;
	/* Without the token, the run plans again after it has recreated the token. */
	if (err_is_set(&datacenters->peerings_err) && !lacks_token)
		return PEERINGS_KEPT;
	return PEERINGS_NONE;
}

void restore_peers_promises(enum peering_way way, const struct datacenters *datacenters, struct promises *ret)
{
	if (way == PEERINGS_RESTORED)
		promises_add(ret, RISK_REPLACES, "peerings", "any peerings in the snapshot are restored");
	if (way == PEERINGS_KEPT && err_is_set(&datacenters->peerings_err))
		promises_add(ret, RISK_UNCHECKED, "peerings", "not checked: the peerings (%s)",
		             datacenters->peerings_err.message);
	if (err_is_set(&datacenters->federated_err))
		promises_add(ret, RISK_UNCHECKED, "federation", "not checked: the federated datacenters (%s)",
		             datacenters->federated_err.message);
	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		if (peering_is_established(peering))
			promises_add(ret, RISK_INTERRUPTS, peering->id, "peer %s can lose exported service instances",
			             peering->name);
	ARRAY_FOR_EACH (name, datacenters->federated.items, datacenters->federated.count)
		promises_add(ret, RISK_INTERRUPTS, *name, "datacenter %s can lose data that it reads from this one",
		             *name);
}

/* ------------------------------------------------------------------------------------------------ the plan */

static void add_names(struct strv *lines, const char *text, const struct strv *names)
{
	_cleanup_free_ char *list = list_names(names);

	if (names->count > 0)
		strv_addf(lines, "%s: %s.", text, list);
}

void restore_peers_describe(enum peering_way way, const struct datacenters *datacenters, const struct strv *saved,
                            struct strv *lines)
{
	_cleanup_strv_ struct strv current = STRV_INIT, omitted = STRV_INIT;

	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		strv_add(&current, peering->name);
	ARRAY_FOR_EACH (name, saved->items, saved->count)
		if (!strv_contains(&current, *name))
			strv_add(&omitted, *name);
	add_names(lines, "These peerings stay as they are, with their exports and imports", &current);
	if (way == PEERINGS_RESTORED)
		add_names(lines, "These peerings are restored, because the cluster has lost its own", saved);
	else if (way == PEERINGS_KEPT && err_is_set(&datacenters->peerings_err))
		strv_addf(lines, "Warning: not checked: the peerings, which stay as they are (%s)",
		          datacenters->peerings_err.message);
	else
		add_names(lines, "These peerings in the snapshot are not restored (`client peer` creates a new one)",
		          &omitted);
	add_names(lines, "These datacenters are federated over the WAN, and will read the restored data",
	          &datacenters->federated);
	if (err_is_set(&datacenters->federated_err))
		strv_addf(lines, "Warning: not checked: the federated datacenters (%s)",
		          datacenters->federated_err.message);
}

/* ----------------------------------------------------------------------------------------------- the steps */

static void add_restart(const struct cluster_state *state, struct strv *lines)
{
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (request_check_goal(state, &(struct advice){ .kind = ADVICE_RESTART }, &refusal) < 0 &&
	    refusal.kind == ERR_REFUSED)
		strv_addf(lines, "The plugin cannot restart the servers safely: %s.", refusal.message);
	else
		strv_take(lines, printed_text(cluster_state_target(state),
		                              RESTART_COMMAND_INDENT "kubectl consul restart {set}"));
}

/*
 * A leader that is dialed keeps the connection, which continues to watch the replaced data in a busy loop
 * (syncViaBlockingQuery in agent/grpc-external/services/peerstream). A new token does not close that connection. A
 * leader that dials reconnects by itself, but its peer can still keep a service's health from before the restore.
 */
static void add_reconnection(const struct cluster_state *state, struct strv *lines)
{
	const struct peerings *peerings = &state->inventory.datacenters.peerings;
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	ARRAY_FOR_EACH (peering, peerings->items, peerings->count)
		if (peering->state == PEERING_ACTIVE)
			strv_add(&names, peering->name);
	if (names.count == 0)
		return;
	list = list_names(&names);
	strv_addf(lines,
	          "Restart the servers after the restore, so that these peers reconnect: %s. Until then, they can see "
	          "outdated instances and exports, and the leader can use a whole CPU core.",
	          list);
	add_restart(state, lines);
}

/* The dialing side verifies the servers with the mesh CA and the trust domain from its token. */
static void add_new_token(const struct cluster_state *state, const struct peering *peering, struct strv *lines)
{
	_cleanup_free_ char *command = peering_repair_command(peering, cluster_state_target(state));

	strv_addf(lines,
	          "Peer %s trusts the previous mesh CA, so no changes arrive after its connection closes. When the "
	          "servers have restarted, connect it again:",
	          peering->name);
	strv_addf(lines, RESTART_COMMAND_INDENT "%s", command);
}

void restore_peers_steps(const struct cluster_state *state, bool replaces_mesh_ca, bool is_restart_advised,
                         struct strv *lines)
{
	const struct peerings *peerings = &state->inventory.datacenters.peerings;

	if (!is_restart_advised)
		add_reconnection(state, lines);
	ARRAY_FOR_EACH (peering, peerings->items, peerings->count)
		if (replaces_mesh_ca && peering_is_dialed(peering))
			add_new_token(state, peering, lines);
}
