#include "tasks/backup/storage/save_first.h"

#include "consul/health/assess.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/run/poller.h"
#include "tasks/backup/snapshot/save.h"
#include "util/clock.h"

/* save_find_leader waits this long for a leader to be elected. */
#define LEADER_GRACE_MS ((int64_t)15 * 1000)
#define INTERVAL_MS     ((int64_t)1000)

int save_find_leader(struct consul_cluster *cluster, struct cluster_state *ret_state, const struct server **ret_leader,
                     struct err *err)
{
	struct poller poller = poller_on(cluster, INTERVAL_MS, clock_monotonic_ms() + LEADER_GRACE_MS);

	while (poller_next(&poller, err)) {
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = poller_is_late(&poller);

		cluster_state_release(ret_state);
		if (cluster_observe(cluster, OBSERVE_DAMAGE, CLUSTER_OBSERVE_MS, ret_state, err) < 0)
			return err_wrap(err, "cannot save a snapshot");
		assess(ret_state, &assessment);
		if (assessment.leader) {
			*ret_leader = snapshot_source_for(ret_state, assessment.leader);
			return 0;
		}
		if (is_last)
			return err_set(err, ERR_UNAVAILABLE, "cannot save a snapshot: there is no leader");
	}
	return -1;
}

int save_to_file(struct consul_cluster *cluster, const struct server *server, const char *path, int64_t deadline_ms,
                 const struct progress *progress, struct err *err)
{
	const struct snapshot_target target = { .path = path, .idle_ms = cluster->idle_ms };
	struct snapshot_info info = { 0 };

	if (snapshot_download(cluster->client, server, &cluster->access, &target,
	                      clock_later(deadline_ms, cluster->idle_ms), &info, err) < 0)
		return err_wrap(err, "cannot save a snapshot");
	progress_print(progress, "snapshot saved: %s (index %llu, %llu bytes)", path, (unsigned long long)info.index,
	               (unsigned long long)info.bytes);
	return 0;
}

int save_undo_copy(struct consul_cluster *cluster, const struct undo_request *request, const struct progress *progress,
                   struct err *err)
{
	_cleanup_(undo_copy_release) struct undo_copy copy = { 0 };

	if (undo_save(cluster, request, progress, &copy, err) < 0) {
		if (err->kind != ERR_INTERRUPTED)
			err_set_cause(err, ERR_CAUSE_OPTION, "snapshot");
		return err_wrap(err, "cannot save the undo copy");
	}
	progress_print(progress, "undo copy saved: %s", copy.label);
	return 0;
}
