#include "tasks/backup/schedule/status.h"

#include "consul/model/migrations.h"
#include "consul/observe/cronjob.h"
#include "kube/rest/batch.h"
#include "util/json.h"

int schedule_fail_absent(const struct consul_cluster *cluster, const cJSON *last, struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "%s/%s has no snapshot schedule%s", cluster->namespace_name, cluster_name(cluster),
	        last ? ": `uninstall` removed it" : "");
	return printed_hint_command(err, cluster_target(cluster), last ? "to recreate it" : "to create one",
	                            "snapshot schedule");
}

static void warn_of_old_scripts(const struct consul_cluster *cluster, const struct progress *progress,
                                const cJSON *cron_job)
{
	const struct schedule_settings settings = snapshot_pod_settings(json_at(cron_job, SCHEDULE_TEMPLATE));
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot schedule");

	if (!settings.image || !migration_is_pending(MIGRATION_JOB_SCRIPTS, json_at(cron_job, SCHEDULE_TEMPLATE)))
		return;
	progress_notify(
	    progress,
	    "Warning: the backup jobs use scripts from an earlier release of the plugin. These scripts can store an "
	    "incomplete file when two jobs overlap. They also %s. To update the scripts and keep all settings:",
	    settings.judges_by_size
	        ? "rely only on the snapshot's file size to detect a data loss"
	        : "can fill the storage, because they never delete the snapshots that were saved before a data loss");
	progress_notify(progress, "  %s", command);
}

void schedule_warn_of(const struct consul_cluster *cluster, const struct progress *progress, const cJSON *last)
{
	_cleanup_free_ char *command = NULL;

	if (schedule_is_removed(last)) {
		command = printed_command(cluster_target(cluster), "snapshot schedule");
		progress_notify(progress,
		                "Warning: no snapshots are being saved, because `uninstall` removed the schedule. To "
		                "recreate it: %s",
		                command);
	} else if (json_bool_at(last, "spec.suspend", false)) {
		_cleanup_free_ char *name = schedule_object_name(cluster, KUBE_CRONJOBS);

		command = printed_text(cluster_target(cluster), SCHEDULE_RESUME_COMMAND, name);
		progress_notify(
		    progress,
		    "Warning: no snapshots are being saved, because the schedule is suspended. To resume it: %s",
		    command);
	}
	if (!schedule_is_removed(last))
		warn_of_old_scripts(cluster, progress, last);
}

void schedule_warn_if_off(const struct consul_cluster *cluster, const struct progress *progress)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *last = NULL;

	if (schedule_read_last(cluster, cluster_deadline(cluster, REQUEST_VERDICT), &last, &unread) == 0)
		schedule_warn_of(cluster, progress, last);
}

int64_t schedule_read_saved_at(const struct consul_cluster *cluster, const cJSON *cron_job)
{
	static const char selector[] = "app.kubernetes.io/component=" SCHEDULE_COMPONENT;
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS));
	const struct kube_call *jobs =
	    kube_batch_get(&batch, kube_selector_path(KUBE_JOBS, cluster->namespace_name, selector));
	const struct kube_call *pods =
	    kube_batch_get(&batch, kube_selector_path(KUBE_PODS, cluster->namespace_name, selector));
	_cleanup_err_ struct err unread = ERR_INIT;

	return kube_batch_wait(&batch, &unread) < 0 ? 0 : cronjob_saved_at(cron_job, jobs->json, pods->json);
}

void schedule_notify_no_backup(const struct consul_cluster *cluster, const struct progress *progress)
{
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot schedule --now");

	progress_notify(progress, "No backup exists yet from this schedule. To take one now:");
	progress_notify(progress, "  %s", command);
}
