#include "tasks/deploy/stages/new_ca.h"

#include "consul/model/inventory/ca_steps.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/security/client_agents.h"
#include "consul/security/client_copies.h"

#define CA_PATH "data|" MANIFEST_KEY_AUTHORITY

/*
 * Returns whether clients that trust the CA in the ConfigMap NAME-ca cannot connect, because that CA has expired or has
 * a different key than the servers' CA.
 */
static bool disconnects_clients(const struct cluster_state *state)
{
	const struct certificates *certs = &state->diagnostics.certs;

	return certs->publishes_other_authority ||
	       (certs->published_expires_s > 0 && certs->published_expires_s < state->taken_at);
}

int deploy_distribute_ca(struct deploy_run *run, const struct deploy_objects *objects, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, run->request.name);
	const struct apply_object *published = apply_list_find(&objects->applied, "ConfigMap", name);
	const char *before = published ? json_string_at(published->live, CA_PATH) : NULL;
	const char *bundle = published ? json_string_at(published->json, CA_PATH) : NULL;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct kube_client *client = run->cluster->client;
	bool is_skipped = false;

	if (!before || !bundle || str_equal(before, bundle) || deploy_only_shows(run))
		return 0;
	if (run->effects->observe(run, run->cluster, OBSERVE_DIAGNOSTICS | OBSERVE_INVENTORY, &state, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err_release(err);
		return 0;
	}
	if (!state.diagnostics.certs.renewer && !disconnects_clients(&state))
		return 0;
	run->has_new_ca |= disconnects_clients(&state);
	if ((disconnects_clients(&state) && !str_equal(state.inventory.ca.new_ca, bundle) &&
	     client_copies_record_change(client, &state, bundle, state.taken_at, &run->user.progress, err) < 0) ||
	    client_copies_publish(client, &state, bundle, &run->user.progress, err) < 0)
		return -1;
	/* The apply would write the ConfigMap only after the agents have waited for it. */
	if (ca_holders_use_config_map(&state) &&
	    client_copies_publish_config_map(client, &state, bundle, &run->user.progress, &is_skipped, err) < 0)
		return -1;
	return client_agents_reload(client, &state, bundle, &run->user.progress, err);
}

int deploy_find_ca_steps(const struct deploy_run *run, struct strv *steps, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_ca_holders_ struct ca_holders holders = { 0 };
	_cleanup_strv_ struct strv gaps = STRV_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!run->has_new_ca)
		return 0;
	if (cluster_observe(run->cluster, OBSERVE_FOR_CA_HOLDERS, CLUSTER_OBSERVE_MS, &state, &failure) < 0) {
		if (failure.kind == ERR_INTERRUPTED)
			return err_move(err, &failure);
		progress_notify(&run->user.progress, "Warning: could not check which clients still have the old CA: %s",
		                failure.message);
		return 0;
	}
	holders = ca_holders_find(&state, CA_GOAL_CURRENT);
	ca_steps_lines(&holders, false, steps);
	gaps_describe(&state.inventory.gaps, &gaps);
	ARRAY_FOR_EACH (gap, gaps.items, gaps.count)
		progress_notify(&run->user.progress, "Warning: %s", *gap);
	return 0;
}
