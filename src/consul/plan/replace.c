#include "consul/plan/replace.h"

#include "consul/model/settings/data_volume.h"
#include "util/mem.h"

/* If a server's PVC is younger than this, the server may still be receiving the data from the leader. */
#define JOINING_S ((int64_t)60 * 60)

void replace_choice_release(struct replace_choice *choice)
{
	strv_release(&choice->names);
	strv_release(&choice->uids);
	strv_release(&choice->joining);
}

static int refuse_unclaimed(const struct cluster_state *state, const struct server *server, struct err *err)
{
	const struct data_volume home = data_volume_of(state, server);

	if (home.kind == DATA_VOLUME_VOLUME || home.kind == DATA_VOLUME_UNKNOWN) {
		err_set(err, ERR_REFUSED,
		        "cannot confirm that the data of %s is on a PVC that its StatefulSet would recreate",
		        server->name);
		printed_hint(err, cluster_state_target(state), "details: kubectl describe pod %s {namespace}",
		             server->name);
	} else {
		err_set(err, ERR_REFUSED, "%s has no PVC, so each new pod already starts without data", server->name);
		printed_hint(err, cluster_state_target(state), "to recreate the pod: kubectl consul restart %s {set}",
		             server->name);
	}
	return err_label(err, "refused");
}

/*
 * Returns true if an earlier run appears to have given the server a new volume, and was interrupted before the server
 * became a voter.
 */
static bool is_joining(const struct cluster_state *state, const struct server *server, const struct kube_claim *claim)
{
	const struct kube_container *container = server->container;

	return server->has_pod && !server->pod.ready && !server->pod.deleting && !claim->deleting &&
	       (server->pod.node || !claim->volume) && container && container->restarts == 0 &&
	       claim->created_at + 1 >= server->pod.created_at && state->taken_at - claim->created_at < JOINING_S;
}

int replace_choose(const struct cluster_state *state, const struct strv *pods, int64_t before_s,
                   struct replace_choice *ret_choice, struct err *err)
{
	if (!state->claims_known) {
		err_copy(err, gaps_error(&state->gaps, GAP_KEY_CLAIMS));
		return err_wrap(err, "cannot list the servers' PVCs");
	}
	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct kube_claim *claim = data_volume_claim(state, server);
		const char *claim_name = data_volume_of(state, server).claim;

		if (!cluster_state_wants_ordinal(state, server->ordinal) ||
		    (pods->count > 0 && !strv_contains(pods, server->name)))
			continue;
		if (server->has_pod &&
		    !(claim_name && str_equal(cluster_state_claim_pod(state, claim_name), server->name)))
			return refuse_unclaimed(state, server, err);
		if (!claim || !claim->uid || claim->created_at >= before_s)
			continue;
		if (is_joining(state, server, claim)) {
			strv_add(&ret_choice->joining, server->name);
			continue;
		}
		strv_add(&ret_choice->names, claim->name);
		strv_add(&ret_choice->uids, claim->uid);
	}
	return 0;
}
