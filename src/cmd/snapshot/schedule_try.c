/*
 * Tests the jobs' access to the servers and the remote before a schedule is created, so that problems appear now
 * instead of when the first job runs.
 */
#include "cmd/schedule.h"
#include "consul/model/redact.h"
#include "tasks/backup/storage/temporary_pod.h"

/* This is the timeout for each test pod. It includes the time to pull the image. */
#define TRY_MS ((int64_t)5 * 60 * 1000)

void schedule_print_warnings(const struct cmd_context *context, const char *output)
{
	while (*output) {
		_cleanup_free_ char *line = str_next_line(&output);
		_cleanup_free_ char *shown =
		    str_starts_with(line, "warning: ") ? redact_quote(line + strlen("warning: ")) : NULL;

		if (shown)
			cmd_notify(context, "Warning: %s", shown);
	}
}

static int try_in_pod(const struct cmd_context *context, struct consul_cluster *cluster, const cJSON *template,
                      bool is_remote, struct err *err)
{
	_cleanup_temporary_pod_ struct temporary_pod pod = {
		.cluster = cluster,
		.deadline_ms = cmd_deadline_ms(context, TRY_MS),
	};
	_cleanup_free_ char *said = NULL;

	if (temporary_pod_open(&pod, template, is_remote ? SNAPSHOT_POD_REMOTE : SNAPSHOT_POD_SERVERS, err) < 0 ||
	    temporary_pod_run(&pod, is_remote ? "try_remote" : "try_servers", &said, err) < 0)
		return -1;
	schedule_print_warnings(context, said);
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

int schedule_try(const struct cmd_context *context, struct consul_cluster *cluster, const cJSON *template,
                 struct err *err)
{
	const char *remote = snapshot_pod_settings(template).remote.path;

	if (remote)
		cmd_notify(context, "Testing access to %s from a pod.", remote);
	if (remote && try_in_pod(context, cluster, template, true, err) < 0)
		return fail_try(remote, err);
	if (try_in_pod(context, cluster, template, false, err) < 0 && err->kind != ERR_FORBIDDEN)
		return fail_try("the snapshot job", err);
	if (err_is_set(err))
		cmd_notify(context, "Warning: could not test whether a job can reach the servers: %s", err->message);
	err_release(err);
	return 0;
}
