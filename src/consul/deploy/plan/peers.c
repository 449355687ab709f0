/*
 * This file refuses to close the gRPC TLS port while a peer dials it. A pause would not help, because nothing can be
 * updated on the other side. The dialing side keeps working without TLS and without the service mesh.
 */
#include "consul/plan/datacenters.h"
#include "planner.h"
#include "util/json.h"

static bool closes_grpc_tls(const struct stage_planner *planner)
{
	return json_int_at(planner->existing->config, "ports.grpc_tls", 0) > 0 &&
	       !manifest_has_grpc_tls(&planner->wanted->settings);
}

static int check_peerings(const struct stage_planner *planner, struct err *err)
{
	const struct datacenters *datacenters = &planner->observed->servers.inventory.datacenters;

	if (err_is_transient(&datacenters->peerings_err)) {
		err_copy(err, &datacenters->peerings_err);
		return err_wrap(err, "cannot check which peers would be cut off");
	}
	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count) {
		_cleanup_free_ char *command = datacenters_remove_command(peering, deploy_target(planner->request));

		if (peering->acceptor_id || !peering_is_established(peering))
			continue;
		err_set(err, ERR_REFUSED, "this change would cut off peer %s, because its peering needs %s",
		        peering->name, planner->wanted->settings.mesh ? "TLS" : "the service mesh");
		return err_add_hint(err, "to end the peering first", command);
	}
	return 0;
}

void plan_peers(struct stage_planner *planner)
{
	const struct deploy_stage *stage = deploy_find_stage(planner->plan, STAGE_OBJECTS);
	const struct err *unread = &planner->observed->servers.inventory.datacenters.peerings_err;
	struct err reason = ERR_INIT;

	if (!stage || !closes_grpc_tls(planner))
		return;
	if (check_peerings(planner, &reason) < 0)
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
	else if (err_is_set(unread))
		strv_addf(&planner->plan->risks, "not checked: which peers are cut off (%s)", unread->message);
}
