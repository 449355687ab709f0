#include "tasks/backup/schedule/holds.h"

#include <inttypes.h>

#include "consul/model/migrations.h"
#include "consul/run/server_choice.h"
#include "tasks/backup/schedule/schedule.h"
#include "tasks/backup/schedule/status.h"

void holds_select(struct holds *holds, struct promises *ret)
{
	const struct places *places = &holds->places;

	holds->until_s = schedule_release_time(places->template, RELEASED_UNTIL);
	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if ((!item->held_because && !item->unheld_loss) || !places_is_own(places, item))
			continue;
		*ARRAY_PUSH(holds->held.items, holds->held.count) = *item;
		if (item->named_at > holds->until_s)
			holds->until_s = item->named_at;
		promises_add(ret, RISK_DELETES, item->name, "the next job may delete %s", item->name);
	}
	ret->is_idle = holds->held.count == 0;
}

int holds_plan(struct holds *holds, const struct progress *progress, struct promises *ret, struct err *err)
{
	struct places *places = &holds->places;

	if (cluster_check_format(places->cluster, err) < 0 ||
	    places_read(places, PLACES_OF_SCHEDULE, progress, err) < 0)
		return -1;
	places_close(places);
	if (!places->has_cron_job)
		return schedule_fail_absent(places->cluster, NULL, err);
	if (places->is_partial && !places->settings.spares_remote)
		return err_set(
		    err, ERR_REFUSED,
		    "no held snapshots were released, because the PVC or the remote storage could not be read");
	holds_select(holds, ret);
	return 0;
}

/* Takes a snapshot, without storing it, to count the cluster's current data. */
static int measure(struct consul_cluster *cluster, const struct progress *progress, struct snapshot_info *ret_info,
                   struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (server_choose(cluster, SERVER_ANY, progress, &state, &server, err) < 0 ||
	    snapshot_download(cluster->client, server, &cluster->access,
	                      &(struct snapshot_target){ .idle_ms = cluster->idle_ms },
	                      cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS), ret_info, err) < 0)
		return -1;
	if (!ret_info->counted || ret_info->saved_at <= 0)
		return err_set(err, ERR_INVALID, "the snapshot taken from %s contains data that the plugin cannot read",
		               server->name);
	return 0;
}

int holds_measure(struct holds *holds, const struct progress *progress, struct err *err)
{
	const struct places *places = &holds->places;
	const uint64_t *counts = holds->present.counts;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *command = printed_command(cluster_target(places->cluster), "snapshot schedule");

	holds->is_present_known = measure(places->cluster, progress, &holds->present, &failure) == 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (!holds->is_present_known) {
		progress_notify(progress, "Warning: cannot measure how much data the cluster has now: %s",
		                failure.message);
		progress_notify(progress,
		                "If you have restored the data and it is lost again before the next snapshot job "
		                "runs, that job will not detect the loss. The job may then delete these snapshots. "
		                "To prevent this, run a snapshot job before you release the snapshots.");
		return 0;
	}
	progress_notify(progress,
	                "The cluster now contains: keys %" PRIu64 ", service instances %" PRIu64 ", ACL tokens %" PRIu64
	                ".",
	                counts[SNAPSHOT_KEYS], counts[SNAPSHOT_SERVICES], counts[SNAPSHOT_TOKENS]);
	if (!migration_is_pending(MIGRATION_JOB_SCRIPTS, places->template)) {
		progress_notify(progress, "If the next snapshot job detects a loss of this data, the job protects the "
		                          "snapshots from deletion again.");
		return 0;
	}
	progress_notify(
	    progress, "Warning: the snapshot jobs use scripts from an earlier release of this plugin. If this data is "
	              "lost before the next job runs, those scripts will not detect the loss. To update the scripts:");
	progress_notify(progress, "  %s", command);
	return 0;
}

int holds_end(const struct holds *holds, const struct progress *progress, struct err *err)
{
	const struct consul_cluster *cluster = holds->places.cluster;
	const struct snapshot_info *present = holds->is_present_known ? &holds->present : NULL;
	_cleanup_free_ char *name = schedule_object_name(cluster, KUBE_CRONJOBS);

	if (schedule_release_until(cluster, holds->until_s, present, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS),
	                           err) < 0)
		return -1;
	progress_print(progress, "cronjob.batch/%s configured", name);
	return 0;
}

void holds_release(struct holds *holds)
{
	free(holds->held.items);
	places_release(&holds->places);
}
