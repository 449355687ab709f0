/* `kubectl consul snapshot fetch`: copies the newest snapshot of the schedule from its claim. */
#include <string.h>

#include "cmd/cmd.h"
#include "cmd/common/connect.h"
#include "consul/agent/pod_command.h"
#include "consul/manifest/cronjob.h"
#include "consul/run/poller.h"
#include "file.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS  ((int64_t)5 * 60 * 1000)
#define INTERVAL_MS ((int64_t)500)
#define DELETE_MS   ((int64_t)5 * 1000)

struct fetch_options {
	bool overwrite;
};

static const struct option fetch_option_table[] = {
	OPTION(struct fetch_options, overwrite, OPTION_FLAG, "overwrite", .help = "Replace the file if it exists."),
	{ 0 },
};

struct fetch_run {
	const struct cmd_context *context;
	struct consul_cluster *cluster;
	struct kube_pod pod; /* that mounts the claim */
	int64_t deadline_ms;
};

static int get_cron_job(const struct fetch_run *run, cJSON **ret_json, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *name = xasprintf("%s-snapshot", cluster_name(cluster));
	_cleanup_free_ char *path = kube_object_path(KUBE_CRONJOBS, cluster->namespace_name, name);

	return kube_client_get(cluster->client, path, run->deadline_ms, ret_json, err);
}

/* Without --name. False: no servers have another name than the default. */
static bool finds_servers(const struct fetch_run *run)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;

	if (run->cluster->name || cluster_observe(run->cluster, 0, CLUSTER_OBSERVE_MS, &state, &none) < 0)
		return false;
	connect_notify_found(run->context, &state);
	return !str_equal(state.set.name, OBSERVE_DEFAULT_NAME);
}

/* The CronJob comes first: it may be all that is left of a cluster. */
static cJSON *read_cron_job(struct fetch_run *run, struct err *err)
{
	cJSON *live = NULL;

	if (get_cron_job(run, &live, err) < 0 && err->kind == ERR_NOT_FOUND && finds_servers(run)) {
		err_release(err);
		(void)get_cron_job(run, &live, err);
	}
	if (err->kind != ERR_NOT_FOUND)
		return live;
	err_release(err);
	err_set(err, ERR_NOT_FOUND, "%s/%s has no schedule for snapshots", run->cluster->namespace_name,
	        cluster_name(run->cluster));
	printed_hint_command(err, cluster_target(run->cluster),
	                     "if its claim still exists, make the schedule again, which uses the same claim",
	                     "snapshot schedule");
	return NULL;
}

static int take_pod(struct fetch_run *run, const cJSON *json, struct err *err)
{
	kube_pod_release(&run->pod);
	run->pod = (struct kube_pod)KUBE_POD_INIT;
	return kube_pod_decode(json, &run->pod, err);
}

static int create_pod(struct fetch_run *run, const cJSON *cron_job, struct err *err)
{
	_cleanup_free_ char *path = kube_list_path(KUBE_PODS, run->cluster->namespace_name, NULL);
	_cleanup_json_ cJSON *json = schedule_reader(cron_job);
	_cleanup_free_ char *body = json_text(json);
	_cleanup_(kube_call_release) struct kube_call call = { .method = KUBE_POST, .path = path, .body = body };

	if (kube_client_do(run->cluster->client, &call, run->deadline_ms, err) < 0 || take_pod(run, call.json, err) < 0)
		return err_wrap(err, "cannot create a pod that mounts the claim");
	return 0;
}

static char *pod_path(const struct fetch_run *run)
{
	return kube_object_path(KUBE_PODS, run->pod.namespace_name, run->pod.name);
}

/* NULL: the pod does not have it. */
static const struct kube_container *reader_of(const struct kube_pod *pod)
{
	return kube_container_find(pod->containers, pod->container_count, SCHEDULE_CONTAINER);
}

static bool is_running(const struct kube_pod *pod)
{
	const struct kube_container *reader = reader_of(pod);

	return reader && reader->running;
}

static int fail_waiting(const struct fetch_run *run, struct err *err)
{
	const struct kube_pod *pod = &run->pod;
	const struct kube_container *reader = reader_of(pod);
	const char *reason = pod->unscheduled_message           ? pod->unscheduled_message
	                     : reader && reader->waiting_reason ? reader->waiting_reason
	                                                        : "it has not started yet";

	return err_set(err, ERR_TIMEOUT, "pod %s, which mounts the claim, does not run: %s", pod->name, reason);
}

static int wait_for_pod(struct fetch_run *run, struct err *err)
{
	struct poller poller = poller_on(run->cluster, INTERVAL_MS, run->deadline_ms);
	_cleanup_free_ char *path = pod_path(run);

	poller.has_begun = true; /* the answer that created the pod was the first look */
	while (!is_running(&run->pod)) {
		_cleanup_json_ cJSON *json = NULL;

		if (poller_is_last(&poller))
			return fail_waiting(run, err);
		if (!poller_next(&poller, err) ||
		    kube_client_get(run->cluster->client, path, run->deadline_ms, &json, err) < 0 ||
		    take_pod(run, json, err) < 0)
			return -1;
	}
	return 0;
}

/* Names have the time: the last in the alphabet is the newest. */
static int find_newest(struct fetch_run *run, char **ret_name, struct err *err)
{
	const struct server place = { .name = run->pod.name, .pod = run->pod, .container = reader_of(&run->pod) };
	_cleanup_pod_command_ struct pod_command command = pod_program(&place, "ls", SCHEDULE_DIRECTORY, NULL);
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *prefix = xasprintf("%s-", cluster_name(run->cluster));

	if (pod_run(run->cluster->client, &command, run->deadline_ms, err) < 0)
		return -1;
	strv_split(&names, buf_text(&command.output), '\n');
	strv_sort(&names);
	for (size_t i = 0; i < names.count; i++)
		if (str_starts_with(names.items[i], prefix) && str_ends_with(names.items[i], ".snap") &&
		    !strchr(names.items[i], '/'))
			replace_string(ret_name, xstrdup(names.items[i]));
	if (!*ret_name)
		return err_set(err, ERR_NOT_FOUND, "the claim has no snapshot of %s yet", cluster_name(run->cluster));
	return 0;
}

static int copy(struct fetch_run *run, const char *name, const char *path, struct err *err)
{
	const struct fetch_options *options = run->context->options;
	bool to_output = str_equal(path, "-");
	const struct snapshot_target target = {
		.path = to_output ? NULL : path,
		.replaces_file = options->overwrite,
		.sink = to_output ? snapshot_file_write : NULL,
		.sink_context = run->context->output,
		.idle_ms = run->cluster->idle_ms,
	};
	_cleanup_free_ char *file = xasprintf(SCHEDULE_DIRECTORY "/%s", name);
	struct snapshot_info info = { 0 };

	if (snapshot_copy(run->cluster->client, &run->pod, reader_of(&run->pod), file, &target, run->deadline_ms, &info,
	                  err) < 0)
		return err_wrap(err, "cannot copy %s", name);
	return snapshot_file_print_saved(run->context, path, &info, clock_wall_s(), err);
}

/* Also after Ctrl-C. If it fails, the pod ends by itself. */
static void delete_pod(struct fetch_run *run)
{
	_cleanup_free_ char *path = pod_path(run);
	_cleanup_err_ struct err ignored = ERR_INIT;
	bool deleted;

	loop_set_interrupt(kube_client_loop(run->cluster->client), -1);
	if (kube_delete_as_seen(run->cluster->client, path, run->pod.uid, NULL, clock_monotonic_ms() + DELETE_MS,
	                        &deleted, &ignored) < 0)
		cmd_notify(run->context, "Warning: pod %s was not deleted: %s", run->pod.name, ignored.message);
	loop_set_interrupt(kube_client_loop(run->cluster->client), run->context->interrupt_fd);
}

static int run_steps(struct fetch_run *run, const char *path, struct err *err)
{
	_cleanup_json_ cJSON *cron_job = NULL;
	_cleanup_free_ char *name = NULL;
	int status;

	run->deadline_ms = clock_monotonic_ms() + global_timeout_ms(run->context->global, TIMEOUT_MS);
	if ((path && snapshot_file_check_output(run->context, path, err) < 0) ||
	    connect_open(run->context, &run->cluster, err) < 0)
		return -1;
	cron_job = read_cron_job(run, err);
	if (!cron_job || create_pod(run, cron_job, err) < 0)
		return -1;
	status = wait_for_pod(run, err);
	if (status == 0)
		status = find_newest(run, &name, err);
	if (status == 0)
		status = copy(run, name, path ? path : name, err);
	delete_pod(run);
	return status;
}

static int run_fetch(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	struct fetch_run run = { .context = context, .pod = KUBE_POD_INIT };
	int status = run_steps(&run, operands->count > 0 ? operands->items[0] : NULL, err);

	(void)ret_exit_code;
	kube_pod_release(&run.pod);
	return status;
}

const struct command cmd_snapshot_fetch = {
	.name = "snapshot fetch",
	.summary = "Copy the newest scheduled snapshot to a file",
	.operands = "[FILE|-]",
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.options = fetch_option_table,
	.options_size = sizeof(struct fetch_options),
	.run = run_fetch,
};
