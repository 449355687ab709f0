#include "cmd/common/snapshot_first.h"

#include <unistd.h>

#include "consul/health/assess.h"
#include "consul/run/poller.h"
#include "consul/snapshot/save.h"
#include "util/clock.h"

/* save_from_leader waits this long for a leader to be elected. */
#define LEADER_GRACE_MS ((int64_t)15 * 1000)
#define INTERVAL_MS     ((int64_t)1000)

int save_check_path(const char *path, struct err *err)
{
	if (!path || access(path, F_OK) != 0)
		return 0;
	err_set(err, ERR_CONFIG, "--snapshot %s: the file already exists", path);
	return err_hint(err, "choose another file; to continue an interrupted run, omit --snapshot");
}

int save_snapshot_of(const struct server *server, struct consul_cluster *cluster, const char *path, int64_t deadline_ms,
                     FILE *told, struct err *err)
{
	const struct snapshot_target target = { .path = path, .idle_ms = cluster->idle_ms };
	struct snapshot_info info = { 0 };

	if (snapshot_download(cluster->client, server, &cluster->access, &target,
	                      clock_later(deadline_ms, cluster->idle_ms), &info, err) < 0)
		return err_wrap(err, "cannot save a snapshot");
	fprintf(told, "snapshot saved: %s (index %llu, %llu bytes)\n", path, (unsigned long long)info.index,
	        (unsigned long long)info.bytes);
	fflush(told);
	return 0;
}

int save_from_leader(const struct cmd_context *context, struct consul_cluster *cluster, const char *path,
                     int64_t deadline_ms, struct err *err)
{
	struct poller poller = poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + LEADER_GRACE_MS);

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = poller_is_late(&poller);

		if (cluster_observe(cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
			return err_wrap(err, "cannot save a snapshot");
		assess(&state, &assessment);
		if (assessment.leader)
			return save_snapshot_of(assessment.leader, cluster, path, deadline_ms, context->output, err);
		if (is_last)
			return err_set(err, ERR_UNAVAILABLE, "cannot save a snapshot: there is no leader");
	}
	return -1;
}
