/* Asking a server, or a pod. What is asked and answered is in validate_pod.c. */
#include "consul/deploy/validate.h"

#include <string.h>

#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "kube/rest/resource.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"
#include "util/str.h"

#define LOOK_INTERVAL_MS 200
#define LOOK_TIMEOUT_MS  ((int64_t)10 * 1000)
/* How long the pod may wait for a node, and a new namespace for its ServiceAccount. */
#define GRACE_MS ((int64_t)10 * 1000)

/* --------------------------------------------------------------------------------------- in a server */

/*
 * Consul joins several files by other rules than the parts of one, so it gets two. stdin has the first as one line, and
 * then $2 bytes of the second, whose name is $1.
 */
static const char validate_script[] =
    "d=$(mktemp -d) && trap 'rm -rf \"$d\"' EXIT && IFS= read -r server &&\n"
    "printf %s \"$server\" >\"$d/" MANIFEST_SERVER_FILE "\" && head -c \"$2\" >\"$d/$1\" && consul validate \"$d\"\n";

int validate_in_server(struct kube_client *client, const struct server *server, const cJSON *set, int64_t deadline_ms,
                       struct validation *ret_validation, struct err *err)
{
	_cleanup_(validate_files_release) struct validate_files files = { 0 };
	_cleanup_pod_command_ struct pod_command command = pod_script(server, validate_script, NULL);

	ret_validation->outcome = VALIDATE_UNKNOWN;
	if (validate_files(set, &files) < 0)
		return 0;
	strv_add(&command.words, files.extra_name);
	strv_addf(&command.words, "%zu", strlen(files.extra));
	buf_addf(&command.input, "%s\n%s", files.server, files.extra);
	if (pod_run_all(client, &command, 1, deadline_ms, err) < 0)
		return -1;
	if (!err_is_set(&command.err) && command.exit_code == 0) {
		ret_validation->outcome = VALIDATE_ACCEPTED;
	} else if (strstr(buf_text(&command.error_output), "Config validation failed: ")) {
		ret_validation->outcome = VALIDATE_REFUSED;
		ret_validation->words = validate_message(buf_text(&command.error_output));
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ in a pod */

/* Pods of earlier checks that this program could not delete. If they cannot be listed, they stay. */
static int delete_old(struct kube_client *client, const char *collection, const char *set_name, struct err *err)
{
	_cleanup_free_ char *path = xasprintf("%s?limit=20&labelSelector=app.kubernetes.io%%2Fname%%3Dconsul-check%%"
	                                      "2Capp.kubernetes.io%%2Finstance%%3D%s",
	                                      collection, set_name);
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *pod;

	if (kube_get_optional(client, path, clock_monotonic_ms() + LOOK_TIMEOUT_MS, &list, err) < 0)
		return -1;
	cJSON_ArrayForEach (pod, json_get(list, "items")) {
		const char *phase = json_string_at(pod, "status.phase"), *name = json_string_at(pod, "metadata.name");
		_cleanup_free_ char *old = name ? xasprintf("%s/%s", collection, name) : NULL;

		if (str_equal(phase, "Failed") || str_equal(phase, "Succeeded"))
			validate_delete_pod(client, old, clock_monotonic_ms() + LOOK_TIMEOUT_MS);
	}
	return 0;
}

/* A namespace that was created just before has no ServiceAccount yet. */
static int create(struct kube_client *client, const char *collection, const char *body, struct err *ret_refusal,
                  struct err *err)
{
	struct poller poller = poller_on_client(client, LOOK_INTERVAL_MS, clock_monotonic_ms() + GRACE_MS);

	while (poller_next(&poller, err)) {
		struct kube_call call = { .method = KUBE_POST, .path = collection, .body = body };
		int status = kube_client_try(client, &call, clock_monotonic_ms() + LOOK_TIMEOUT_MS, err);

		err_release(ret_refusal);
		if (status == 0)
			(void)err_move(ret_refusal, &call.err);
		kube_call_release(&call);
		if (status < 0)
			return -1;
		if (!err_is_set(ret_refusal) || !strstr(ret_refusal->message, "error looking up service account") ||
		    poller_is_late(&poller))
			return 0;
	}
	return -1;
}

/* Reads the pod once. A request that fails may succeed the next time. */
static int observe_once(struct kube_client *client, const char *path, struct validation *ret_validation,
                        struct err *err)
{
	struct kube_call call = { .method = KUBE_GET, .path = path };
	int status = kube_client_try(client, &call, clock_monotonic_ms() + LOOK_TIMEOUT_MS, err);

	validation_release(ret_validation);
	if (status == 0 && !err_is_set(&call.err)) {
		validate_read_pod(call.json, ret_validation);
	} else if (status == 0 && (call.err.kind == ERR_NOT_FOUND || call.err.kind == ERR_FORBIDDEN)) {
		ret_validation->outcome = VALIDATE_UNKNOWN;
		ret_validation->words = str_visible(call.err.message, 0);
	}
	kube_call_release(&call);
	return status;
}

static int wait_for_pod(struct kube_client *client, const struct validate_pod_options *options, const char *path,
                        struct validation *ret_validation, struct err *err)
{
	struct poller poller = poller_on_client(client, LOOK_INTERVAL_MS, options->deadline_ms);
	int64_t grace_ms = clock_monotonic_ms() + GRACE_MS;

	poller.lease = options->lease;
	while (poller_next(&poller, err)) {
		options->waiting(options->context);
		if (observe_once(client, path, ret_validation, err) < 0)
			return -1;
		if (ret_validation->outcome == VALIDATE_RUNNING && ret_validation->words &&
		    clock_monotonic_ms() >= grace_ms)
			ret_validation->outcome = VALIDATE_UNKNOWN;
		if (ret_validation->outcome != VALIDATE_RUNNING)
			return 0;
		if (poller_is_late(&poller))
			return err_set(err, ERR_TIMEOUT, "timed out waiting for pod/%s, which checks the image",
			               strrchr(path, '/') + 1);
	}
	return -1;
}

int validate_in_pod(struct kube_client *client, const struct validate_pod_options *options, char **ret_path,
                    struct validation *ret_validation, struct err *err)
{
	_cleanup_free_ char *collection = kube_list_path(KUBE_PODS, options->namespace_name, NULL);
	_cleanup_free_ char *uuid = NULL, *name = NULL, *body = NULL;
	_cleanup_json_ cJSON *pod = NULL;
	struct err refusal = ERR_INIT;

	if (random_uuid(&uuid, err) < 0 || delete_old(client, collection, options->set_name, err) < 0)
		return -1;
	name = xasprintf("%s-check-%.8s", options->set_name, uuid);
	pod = validate_pod(options, name);
	body = json_text(pod);
	*ret_path = xasprintf("%s/%s", collection, name);
	if (create(client, collection, body, &refusal, err) < 0) {
		err_release(&refusal);
		return -1;
	}
	if (err_is_set(&refusal)) {
		ret_validation->outcome = VALIDATE_UNKNOWN;
		ret_validation->words = str_visible(refusal.message, 0);
		/* After a lost answer the pod may exist. */
		if (!err_is_transient(&refusal))
			replace_string(ret_path, NULL);
		err_release(&refusal);
		return 0;
	}
	return wait_for_pod(client, options, *ret_path, ret_validation, err);
}

void validate_delete_pod(struct kube_client *client, const char *path, int64_t deadline_ms)
{
	struct kube_call call = { .method = KUBE_DELETE, .path = path };
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (path && kube_client_do(client, &call, deadline_ms, &ignored) < 0)
		err_release(&ignored);
	kube_call_release(&call);
}
