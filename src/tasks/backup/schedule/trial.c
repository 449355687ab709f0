#include "trial.h"

#include "tasks/backup/storage/temporary_pod.h"

/* This is the timeout for each test pod. It includes the time to pull the image. */
#define TRY_MS ((int64_t)5 * 60 * 1000)

static int try_in_pod(struct consul_cluster *cluster, const struct progress *progress, const cJSON *template,
                      bool is_remote, struct err *err)
{
	_cleanup_temporary_pod_ struct temporary_pod pod = {
		.cluster = cluster,
		.deadline_ms = cluster_timeout_end(cluster, TRY_MS),
	};
	_cleanup_free_ char *said = NULL;

	if (temporary_pod_open(&pod, template, is_remote ? SNAPSHOT_POD_REMOTE : SNAPSHOT_POD_SERVERS, err) < 0 ||
	    temporary_pod_run(&pod, is_remote ? "try_remote" : "try_servers", &said, err) < 0)
		return -1;
	temporary_pod_notify_warnings(progress, said);
	if (is_remote || !snapshot_pod_settings(template).verifies ||
	    temporary_pod_run(&pod, "start_server", &said, err) == 0)
		return 0;
	return err->kind == ERR_FAILED ? err_set_cause(err, ERR_CAUSE_AGENT_FAILED, NULL) : -1;
}

static int fail_try(const char *what, struct err *err)
{
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	err_wrap(err, "the preflight check of %s failed", what);
	if (err->cause == ERR_CAUSE_AGENT_FAILED)
		return err_add_hint(err, "the schedule was not changed; to run the jobs without a test restore",
		                    "add --verify=false");
	return err_add_hint(err, "the schedule was not changed; to apply it anyway", "add --skip-preflight");
}

int schedule_try(struct consul_cluster *cluster, const struct progress *progress, const cJSON *template,
                 struct err *err)
{
	const char *remote = snapshot_pod_settings(template).remote.path;

	if (remote)
		progress_notify(progress, "Testing access to %s from a pod.", remote);
	if (remote && try_in_pod(cluster, progress, template, true, err) < 0)
		return fail_try(remote, err);
	if (try_in_pod(cluster, progress, template, false, err) < 0 && err->kind != ERR_FORBIDDEN)
		return fail_try("the snapshot job", err);
	if (err_is_set(err))
		progress_notify(progress, "Warning: could not test whether a job can reach the servers: %s",
		                err->message);
	err_release(err);
	return 0;
}
