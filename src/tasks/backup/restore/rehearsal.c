#include "tasks/backup/restore/rehearsal.h"

#include "consul/manifest/manifest.h"
#include "consul/model/redact.h"
#include "consul/run/reconcile.h"
#include "tasks/backup/restore/restore.h"
#include "tasks/backup/storage/places.h"
#include "util/clock.h"
#include "util/json.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
#define EXPLAIN_MS ((int64_t)30 * 1000)

static const struct access by_tunnel = { .via = VIA_TUNNEL };

/*
 * Returns true if the server exited without being killed. A server that SIGKILL stopped, for example for lack of
 * memory, does not show that the snapshot is invalid.
 */
static bool has_exited_by_itself(const struct temporary_pod *pod)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *exit_code = NULL;

	return temporary_pod_run(pod, "cat \"$rehearsal/status\"", &exit_code, &unread) == 0 &&
	       !str_equal(exit_code, "137");
}

/*
 * Adds the reason from the server's log to `err`, and returns -1. If Consul cannot load the data, it panics. The plugin
 * then sees only a broken tunnel, and the reason is in the log.
 */
static int explain(struct temporary_pod *pod, struct err *err)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_free_ char *words = NULL, *quoted = NULL;

	if (err->kind == ERR_INTERRUPTED)
		return -1;
	pod->deadline_ms = clock_monotonic_ms() + EXPLAIN_MS;
	if (temporary_pod_run(pod, "last_words", &words, &unread) < 0) {
		words = temporary_pod_end(pod);
		return words ? err_wrap(err, "the temporary pod has terminated (%s)", words) : -1;
	}
	if (!*words) {
		if (err->cause == ERR_CAUSE_AGENT_FAILED)
			err->kind = ERR_INVALID;
		return -1;
	}
	quoted = redact_quote(words);
	err_release(err);
	return err_set(err, has_exited_by_itself(pod) ? ERR_INVALID : ERR_FAILED, "%s", quoted);
}

/* The pod must have been opened with SNAPSHOT_POD_REHEARSAL. */
static int restore_in_pod(struct temporary_pod *pod, int fd, uint64_t size, struct rehearsal *ret, struct err *err)
{
	struct kube_client *client = pod->cluster->client;
	const struct snapshot_target only_count = { .idle_ms = pod->cluster->idle_ms };
	_cleanup_free_ char *memory = NULL, *removed = NULL;
	int64_t began_ms, patience_ms;
	uint64_t kib;
	bool in_doubt;

	if (temporary_pod_run(pod, "start_server", &ret->version, err) < 0)
		return -1;
	began_ms = clock_monotonic_ms();
	patience_ms = only_count.idle_ms > 0 ? pod->deadline_ms - began_ms : 0;
	if (restore_send(client, &pod->server, &by_tunnel, fd, size, pod->deadline_ms, patience_ms, &in_doubt, err) < 0)
		return explain(pod, err);
	ret->restore_ms = clock_monotonic_ms() - began_ms;
	pod->deadline_ms = clock_later(pod->deadline_ms, patience_ms);
	if (temporary_pod_run(pod, "peak_memory_kib", &memory, err) < 0 ||
	    snapshot_download(client, &pod->server, &by_tunnel, &only_count, pod->deadline_ms, &ret->restored, err) < 0)
		return explain(pod, err);
	pod->deadline_ms = clock_later(pod->deadline_ms, patience_ms);
	if (temporary_pod_run(pod, "removed_nodes", &removed, err) < 0)
		return -1;
	ret->peak_bytes = str_to_uint64(memory, &kib) == 0 ? kib * 1024 : 0;
	ret->has_removed_nodes = *removed;
	return 0;
}

void rehearsal_release(struct rehearsal *rehearsal)
{
	free(rehearsal->version);
}

/*
 * Reads the servers' workload, on which the temporary pod is modeled. With --image, the servers do not need to exist.
 */
static int read_servers(struct consul_cluster *cluster, const char *image, const struct progress *progress,
                        cJSON **ret_set, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, err) == 0) {
		progress_found(progress, &state);
		return cluster_read_workload(cluster, &state, cluster_deadline(cluster, REQUEST_REQUIRED), ret_set,
		                             err);
	}
	if (err->kind != ERR_NOT_FOUND)
		return -1;
	if (!image)
		return err_add_hint(err, "if there are no servers, specify the image",
		                    "--image docker.io/hashicorp/consul:VERSION");
	err_release(err);
	return 0;
}

int rehearsal_run(struct consul_cluster *cluster, const struct snapshot_file *file, const char *image,
                  const struct progress *progress, struct rehearsal *ret, struct err *err)
{
	_cleanup_temporary_pod_ struct temporary_pod pod = { .cluster = cluster };
	_cleanup_json_ cJSON *set = NULL, *template = NULL, *resources = NULL;
	struct schedule_settings settings;

	if (read_servers(cluster, image, progress, &set, err) < 0 ||
	    schedule_read_resources(cluster, set, &resources, err) < 0)
		return -1;
	settings = (struct schedule_settings){
		.namespace_name = cluster->namespace_name,
		.name = cluster_name(cluster),
		.set = set,
		.resources = resources,
		.assigns_ids = !set && places_assigns_ids(cluster),
		.image = image ? image : json_string_at(manifest_consul_container(set), "image"),
		.environment = &(cJSON){ .type = cJSON_Array },
	};
	if (!settings.image)
		return err_set(err, ERR_USAGE, "cannot determine which container of %s runs Consul; specify --image",
		               settings.name);
	template = snapshot_pod_template(&settings);
	json_set(json_member(template, "spec"), "tolerations",
	         cJSON_Duplicate(json_at(set, "spec.template.spec.tolerations"), true));
	progress_notify(progress, "Restoring %s into a temporary server that runs %s.", file->shown, settings.image);
	pod.deadline_ms = cluster_timeout_end(cluster, TIMEOUT_MS + RECONCILE_LOAD_MS(file->info.bytes));
	if (temporary_pod_open(&pod, template, SNAPSHOT_POD_REHEARSAL, err) == 0 &&
	    restore_in_pod(&pod, file->fd, file->info.bytes, ret, err) == 0)
		return 0;
	if (err->kind == ERR_INVALID && ret->version)
		return err_wrap(err, "%s cannot restore %s", ret->version, file->shown);
	return err_wrap(err, "%s was not verified", file->shown);
}

const enum snapshot_kind rehearsal_kinds[REHEARSAL_KINDS] = { SNAPSHOT_KEYS, SNAPSHOT_SERVICES, SNAPSHOT_TOKENS };

static bool lacks(const struct snapshot_info *saved, const struct rehearsal *rehearsal, enum snapshot_kind kind)
{
	return rehearsal->restored.counts[kind] < saved->counts[kind];
}

enum rehearsal_result rehearsal_compare(const struct snapshot_info *saved, const struct rehearsal *rehearsal)
{
	bool lacks_any = false;

	if (!saved->counted || !rehearsal->restored.counted)
		return REHEARSAL_NOT_COMPARED;
	for (size_t i = 0; i < REHEARSAL_KINDS; i++)
		lacks_any |= lacks(saved, rehearsal, rehearsal_kinds[i]);
	if (!lacks_any)
		return REHEARSAL_COMPLETE;
	/* Removing a node deletes its services, and can delete keys that its sessions hold. It never deletes tokens. */
	if (!rehearsal->has_removed_nodes || lacks(saved, rehearsal, SNAPSHOT_TOKENS))
		return REHEARSAL_LACKS_DATA;
	if (lacks(saved, rehearsal, SNAPSHOT_KEYS) && saved->counts[SNAPSHOT_SESSIONS] == 0)
		return REHEARSAL_LACKS_DATA;
	return REHEARSAL_LACKS_NODES;
}
