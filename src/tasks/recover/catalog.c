#include "tasks/recover/catalog.h"

#include "consul/run/poller.h"
#include "tasks/backup/restore/catalog_repair.h"
#include "util/clock.h"
#include "util/mem.h"

#define INTERVAL_MS ((int64_t)1000)
/* A recovered cluster can have another election while its servers become voters. */
#define RETRY_MS ((int64_t)30 * 1000)

static int repair_once(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct acl_caller caller = { .client = cluster->client, .access = &cluster->access, .lease = progress->lease };

	if (cluster_observe(cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	caller.server = cluster_state_claimed_leader(&state);
	if (!caller.server)
		return err_set(err, ERR_UNAVAILABLE, "no server reports that it is the leader");
	if (caller.server->view.via != VIA_TUNNEL)
		return err_set(err, ERR_FORBIDDEN, "this requires port forwarding, but %s responded only through exec",
		               caller.server->name);
	if (!caller.server->view.members_known)
		return err_set(err, ERR_UNAVAILABLE, "%s did not list its members", caller.server->name);
	caller.deadline_ms = cluster_deadline(cluster, REQUEST_REQUIRED);
	return catalog_repair(&caller, &state, progress, err);
}

int recovery_repair_catalog(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	struct poller poller = poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + RETRY_MS);

	while (poller_next(&poller, err)) {
		if (repair_once(cluster, progress, err) == 0)
			return 0;
		if (err->kind == ERR_INTERRUPTED)
			return -1;
		if (poller_retries(&poller, err))
			continue;
		progress_notify(progress, "Warning: cannot remove outdated nodes from the catalog: %s", err->message);
		progress_notify(progress,
		                "If a replaced server cannot register services, see: kubectl consul explain CON136");
		err_release(err);
		return lease_check(&progress->lease, err);
	}
	return -1;
}
