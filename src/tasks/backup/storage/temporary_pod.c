#include "tasks/backup/storage/temporary_pod.h"

#include "tasks/backup/storage/cron_job.h"
#include "consul/model/errors/not_ready_reason.h"
#include "consul/model/redact.h"
#include "consul/run/poller.h"
#include "consul/observe/events.h"
#include "kube/objects/event.h"
#include "kube/rest/resource.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/json.h"

#define INTERVAL_MS ((int64_t)250)
#define REQUEST_MS  ((int64_t)5 * 1000)

/*
 * A ResourceQuota counts the previous temporary pod until that pod has terminated, so quota errors are tolerated for
 * this long.
 */
#define QUOTA_MS ((int64_t)20 * 1000)

/* A Job is kept for this long after its pod has terminated, so that the plugin can still read the reason. */
enum { ENDED_SECONDS = 15 };

static const char call_script[] = "eval \"$" SNAPSHOT_POD_SCRIPTS "\"; \"$@\"";
static const char *const hold_words[] = { "sh", "-c", call_script, "sh", "hold", NULL };

/* ----------------------------------------------------------------------------------------- creating */

/* Creates the Job or the pod. Takes ownership of `object`. */
static int post(struct temporary_pod *pod, enum kube_resource resource, cJSON *object, struct err *err)
{
	const struct consul_cluster *cluster = pod->cluster;
	_cleanup_free_ char *path = kube_list_path(resource, cluster->namespace_name, NULL);
	_cleanup_json_ cJSON *wanted = object, *created = NULL;

	json_set(object, "apiVersion", json_string(resource == KUBE_JOBS ? "batch/v1" : "v1"));
	json_set(object, "kind", json_string(kube_resource_type(resource)->kind));
	json_set(cJSON_GetObjectItemCaseSensitive(object, "metadata"), "generateName",
	         json_stringf("%s-snapshot-tmp-", cluster_name(cluster)));
	if (kube_create(cluster->client, path, wanted, pod->deadline_ms, &created, err) < 0)
		return -1;
	if (!json_string_at(created, "metadata.name"))
		return err_set(err, ERR_PROTOCOL, "the API server's response contains no object name");
	pod->path = kube_object_path(resource, cluster->namespace_name, json_string_at(created, "metadata.name"));
	pod->is_job = resource == KUBE_JOBS;
	return 0;
}

static int create(struct temporary_pod *pod, const cJSON *template, struct err *err)
{
	/* clang-format off */
	cJSON *job = json_object(
		"metadata", json_object("labels", json_copy_at(template, "metadata.labels"), NULL),
		"spec", json_object("backoffLimit", json_int(0),
				    "ttlSecondsAfterFinished", json_int(ENDED_SECONDS),
				    "activeDeadlineSeconds", json_copy_at(template, "spec.activeDeadlineSeconds"),
				    "template", cJSON_Duplicate(template, true),
				    NULL),
		NULL);
	/* clang-format on */

	if (post(pod, KUBE_JOBS, job, err) == 0)
		return 0;
	if (err_ignore(err, ERR_FORBIDDEN) < 0)
		return -1;
	return post(pod, KUBE_PODS, cJSON_Duplicate(template, true), err);
}

/* ------------------------------------------------------------------------------------------ waiting */

static const char *name_of(const struct temporary_pod *pod)
{
	return strrchr(pod->path, '/') + 1;
}

/* Reads the pod into pod->server. server.has_pod is false while the Job has not created a pod. */
static int read_pod(struct temporary_pod *pod, int64_t deadline_ms, struct err *err)
{
	struct server *server = &pod->server;
	_cleanup_free_ char *selector = xasprintf("job-name=%s", name_of(pod));
	_cleanup_free_ char *of_job = kube_selector_path(KUBE_PODS, pod->cluster->namespace_name, selector);
	_cleanup_json_ cJSON *json = NULL;
	const cJSON *found;

	if (kube_client_get(pod->cluster->client, pod->is_job ? of_job : pod->path, deadline_ms, &json, err) < 0)
		return -1;
	found = pod->is_job ? cJSON_GetArrayItem(json_get(json, "items"), 0) : json;
	kube_pod_release(&server->pod);
	*server = (struct server){ .pod = KUBE_POD_INIT, .has_pod = found, .agent.http_port = REHEARSAL_PORT };
	if (found && kube_pod_decode(found, &server->pod, err) < 0)
		return -1;
	server->name = server->pod.name;
	server->container =
	    kube_container_find(server->pod.containers, server->pod.container_count, SNAPSHOT_POD_CONTAINER);
	return 0;
}

/*
 * Fails if the pod cannot start. The kubelet retries a failed image pull, so ErrImagePull is an error only on the last
 * check. ImagePullBackOff is an error immediately.
 */
static int check_pod(const struct temporary_pod *pod, bool is_last, bool awaits_quota, struct err *err)
{
	const struct server *server = &pod->server;
	const struct kube_container *container = server->container;
	const char *reason = container ? container->waiting_reason : NULL;
	_cleanup_free_ char *warning = NULL;

	if (reason && not_ready_kind_of(reason) != NOT_READY_STARTING &&
	    (is_last || !str_equal(reason, "ErrImagePull")))
		return err_set(err, ERR_FAILED, "%s", container->waiting_message ? container->waiting_message : reason);
	if (str_equal(server->pod.phase, "Failed") || (container && container->terminated_reason))
		return err_set(err, ERR_FAILED, "pod %s has terminated (%s); check that its image contains /bin/sh",
		               server->name,
		               server->pod.status_reason                   ? server->pod.status_reason
		               : container && container->terminated_reason ? container->terminated_reason
		                                                           : "Failed");
	if ((!server->has_pod || is_last) &&
	    backup_job_read_warning(pod->cluster, server->has_pod ? server->name : name_of(pod),
	                            clock_monotonic_ms() + REQUEST_MS, &warning, err) < 0)
		return -1;
	if (!server->has_pod && warning && !(awaits_quota && strstr(warning, "exceeded quota")))
		return err_set(err, ERR_FORBIDDEN, "%s", warning);
	if (!is_last)
		return 0;
	return err_set(err, ERR_TIMEOUT, "%s",
	               warning                           ? warning
	               : server->pod.unscheduled_message ? server->pod.unscheduled_message
	                                                 : "timed out waiting for the pod to start");
}

static int wait_for_pod(struct temporary_pod *pod, struct err *err)
{
	struct poller poller = poller_on(pod->cluster, INTERVAL_MS, pod->deadline_ms);
	const int64_t quota_ms = clock_monotonic_ms() + QUOTA_MS;

	while (poller_next(&poller, err) && read_pod(pod, pod->deadline_ms + REQUEST_MS, err) == 0) {
		if (pod->server.container && pod->server.container->running)
			return 0;
		if (check_pod(pod, poller_is_last(&poller), clock_monotonic_ms() < quota_ms, err) < 0)
			break;
	}
	return -1;
}

/*
 * This callback runs when the `hold` exec, which keeps the temporary pod alive, has ended. It does not need to report
 * an error. The pod exits when that exec ends, so any other command in the pod fails and reports its own error.
 */
static void on_hold_ended(void *context, struct kube_exec *exec)
{
	(void)context;
	(void)exec;
}

int temporary_pod_open(struct temporary_pod *pod, const cJSON *template, enum snapshot_pod_use use, struct err *err)
{
	_cleanup_json_ cJSON *own = snapshot_pod_temporary(template, use);

	if (create(pod, own, err) < 0 || wait_for_pod(pod, err) < 0)
		return err->kind == ERR_INTERRUPTED ? -1 : err_wrap(err, "cannot start a temporary pod");
	pod->hold = kube_exec_in(&pod->server.pod, pod->server.container, hold_words);
	pod->hold.input = "\n";
	pod->hold.input_length = 1;
	kube_exec_start(pod->cluster->client, &pod->hold, CLOCK_NEVER, on_hold_ended, NULL);
	return 0;
}

/* -------------------------------------------------------------------------------------------- using */

struct pod_command temporary_pod_command(const struct temporary_pod *pod, const char *function, const char *argument)
{
	return pod_script(&pod->server, call_script, function, argument, NULL);
}

static int fail_with_words(const struct pod_command *command, struct err *err)
{
	const char *said = buf_text(&command->error_output), *of_script = strstr(said, "error: ");
	_cleanup_free_ char *words = redact_quote(of_script == said ? said + strlen("error: ") : said);

	return err_set(err, ERR_FAILED, "%s",
	               *words ? words : "the command in the pod failed without an error message");
}

int temporary_pod_run(const struct temporary_pod *pod, const char *line, char **ret_output, struct err *err)
{
	_cleanup_pod_command_ struct pod_command command = temporary_pod_command(pod, "eval", line);

	if (pod_run(pod->cluster->client, &command, pod->deadline_ms, err) < 0)
		return -1;
	if (command.exit_code != 0)
		return fail_with_words(&command, err);
	replace_string(ret_output, str_trim(buf_text(&command.output), command.output.len));
	return 0;
}

int temporary_pod_send(const struct temporary_pod *pod, const char *line, int fd, uint64_t size, struct err *err)
{
	_cleanup_pod_command_ struct pod_command command = temporary_pod_command(pod, "eval", line);

	command.input_file = fd;
	command.input_file_size = size;
	command.idle_ms = pod->cluster->idle_ms;
	if (pod_run(pod->cluster->client, &command, pod->deadline_ms, err) < 0)
		return -1;
	return command.exit_code == 0 ? 0 : fail_with_words(&command, err);
}

char *temporary_pod_end(struct temporary_pod *pod)
{
	_cleanup_err_ struct err ignored = ERR_INIT;
	const struct server *server = &pod->server;

	kube_exec_cancel(&pod->hold);
	if (read_pod(pod, clock_monotonic_ms() + REQUEST_MS, &ignored) < 0 || !server->container)
		return NULL;
	return xstrdup_null(server->pod.status_reason ? server->pod.status_reason
	                                              : server->container->terminated_reason);
}

/*
 * Deletes the Job or the pod. The propagation policy is needed because the API server keeps the pods of a deleted Job
 * by default. If the request fails, the pod exits on its own.
 */
void temporary_pod_close(struct temporary_pod *pod)
{
	_cleanup_free_ char *path = pod->path ? xasprintf("%s?propagationPolicy=Background", pod->path) : NULL;
	_cleanup_(
	    kube_call_release) struct kube_call call = { .method = KUBE_DELETE, .path = path, .is_repeatable = true };
	_cleanup_err_ struct err ignored = ERR_INIT;
	int interrupt_fd;

	if (!path)
		return;
	kube_exec_release(&pod->hold);
	interrupt_fd = loop_set_interrupt(kube_client_loop(pod->cluster->client), -1);
	if (kube_client_try(pod->cluster->client, &call, clock_monotonic_ms() + REQUEST_MS, &ignored) < 0)
		err_release(&ignored);
	loop_set_interrupt(kube_client_loop(pod->cluster->client), interrupt_fd);
	kube_pod_release(&pod->server.pod);
	pod->server = (struct server){ 0 };
	replace_string(&pod->path, NULL);
}

int backup_job_read_warning(const struct consul_cluster *cluster, const char *name, int64_t deadline_ms,
                            char **ret_words, struct err *err)
{
	_cleanup_store_ struct store *store = store_new(cluster->client, deadline_ms);
	const struct store_entry *warnings = events_request_about(store, cluster->namespace_name, name);

	if (store_wait(store, err) < 0)
		return -1;
	JSON_FOR_EACH (event, json_get(store_peek(warnings), "items"))
		replace_string(ret_words, xstrdup_null(kube_event_of(event).message));
	return 0;
}

void temporary_pod_notify_warnings(const struct progress *progress, const char *output)
{
	while (*output) {
		_cleanup_free_ char *line = str_next_line(&output);
		_cleanup_free_ char *shown =
		    str_starts_with(line, "warning: ") ? redact_quote(line + strlen("warning: ")) : NULL;

		if (shown)
			progress_notify(progress, "Warning: %s", shown);
	}
}
