/*
 * This file protects the peers that dial the servers' gRPC TLS port. Closing that port is refused, because no update of
 * the other side could help. The dialing side of a peering keeps working without TLS and without the service mesh.
 */
#include "tasks/deploy/want/exposure.h"
#include "consul/plan/datacenters.h"
#include "planner.h"
#include "util/json.h"

static bool closes_grpc_tls(const struct stage_planner *planner)
{
	const struct manifest_settings *settings = &planner->wanted->settings;

	if (json_int_at(planner->existing->config, "ports.grpc_tls", 0) <= 0)
		return false;
	return !settings->mesh || settings->tls == MANIFEST_TLS_OFF;
}

static int refuse_closing(const struct stage_planner *planner, const struct peering *peering, struct err *err)
{
	_cleanup_free_ char *command = datacenters_remove_command(peering, deploy_target(planner->request));

	err_set(err, ERR_REFUSED, "this change would cut off peer %s, because its peering needs %s", peering->name,
	        planner->wanted->settings.mesh ? "TLS" : "the service mesh");
	return err_add_hint(err, "to end the peering first", command);
}

static int check_peerings(const struct stage_planner *planner, const char *threat, struct err *err)
{
	const struct datacenters *datacenters = &planner->observed->servers.inventory.datacenters;
	const struct err *unread = &datacenters->peerings_err;
	struct deploy_plan *plan = planner->plan;

	if (err_is_transient(unread)) {
		err_copy(err, unread);
		return err_wrap(err, "cannot check which peers would be cut off");
	}
	if (err_is_set(unread))
		strv_addf(&plan->risks, "not checked: which peers are cut off (%s)", unread->message);
	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count) {
		if (!peering_is_dialed(peering))
			continue;
		if (closes_grpc_tls(planner))
			return refuse_closing(planner, peering, err);
		strv_addf(&plan->risks, "%s can cut off peer %s, which connects to port 8503", threat, peering->name);
		promises_add(&plan->promises, RISK_INTERRUPTS, peering->id, "peer %s may be cut off", peering->name);
	}
	return 0;
}

void plan_peers(struct stage_planner *planner)
{
	const struct deploy_stage *stage = deploy_find_stage(planner->plan, STAGE_OBJECTS);
	const char *threat = exposure_find_threat_to_peers(planner->wanted, planner->existing);
	struct err reason = ERR_INIT;

	if (!stage || (!threat && !closes_grpc_tls(planner)))
		return;
	if (check_peerings(planner, threat, &reason) < 0)
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
}
