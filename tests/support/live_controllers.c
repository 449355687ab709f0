/* See live.h: the controllers of the StatefulSet, DaemonSets, Deployments, Jobs and PVCs, and the kubelet. */
#include "live.h"

#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "util/json.h"

#define REVISION "controller-revision-hash"

enum { NEW_LOG_INDEX = 20 };

static char *revision_of(const cJSON *owner)
{
	_cleanup_free_ char *text = json_text(json_at(owner, "spec.template"));

	return xasprintf("%s-rev%08lx", json_string_at(owner, "metadata.name"),
	                 crc32(0, (const Bytef *)text, (uInt)strlen(text)));
}

/* -------------------------------------------------------------------------------------------------- pods */

static cJSON *condition(const struct live *live, const char *type)
{
	return json_object("type", json_string(type), "status", json_string("True"), "lastTransitionTime",
	                   live_now(live), NULL);
}

static cJSON *pod_status(const struct live *live, const cJSON *pod, const char *ip, bool has_ended)
{
	cJSON *statuses = cJSON_CreateArray();

	JSON_FOR_EACH (container, json_at(pod, "spec.containers")) {
		cJSON *state = has_ended ? cJSON_Parse("{\"terminated\":{\"exitCode\":0,\"reason\":\"Completed\"}}")
		                         : json_object("running", json_object("startedAt", live_now(live), NULL), NULL);

		cJSON_AddItemToArray(statuses,
		                     json_object("name", json_copy_at(container, "name"), "image",
		                                 json_copy_at(container, "image"), "ready", json_bool(!has_ended),
		                                 "restartCount", json_int(0), "state", state, NULL));
	}
	return json_object("phase", json_string(has_ended ? "Succeeded" : "Running"), "podIP", json_string(ip),
	                   "hostIP", json_string("10.0.0.1"), "startTime", live_now(live), "conditions",
	                   json_array(condition(live, "PodScheduled"), condition(live, "Ready")), "containerStatuses",
	                   statuses, NULL);
}

static char *pod_path(const cJSON *owner, size_t number)
{
	return xasprintf("/api/v1/namespaces/%s/pods/%s-%zu", json_string_at(owner, "metadata.namespace"),
	                 json_string_at(owner, "metadata.name"), number);
}

/* A Deployment owns its pods through a ReplicaSet, whose name ends with the hash of the template. */
static cJSON *reference_to(const cJSON *owner, cJSON *labels)
{
	cJSON *reference = json_object("apiVersion", json_copy_at(owner, "apiVersion"), "kind",
	                               json_copy_at(owner, "kind"), "name", json_copy_at(owner, "metadata.name"), "uid",
	                               json_copy_at(owner, "metadata.uid"), "controller", json_bool(true), NULL);

	if (str_equal(json_string_at(owner, "kind"), "Job"))
		json_set(labels, "job-name", json_copy_at(owner, "metadata.name"));
	if (!str_equal(json_string_at(owner, "kind"), "Deployment"))
		return reference;
	json_set(labels, "pod-template-hash", json_string(CLUSTER_HASH));
	json_set(reference, "kind", json_string("ReplicaSet"));
	json_set(reference, "name", json_stringf("%s-" CLUSTER_HASH, json_string_at(owner, "metadata.name")));
	return reference;
}

static cJSON *create_pod(struct live *live, const cJSON *owner, size_t number, const char *ip)
{
	_cleanup_free_ char *path = pod_path(owner, number), *revision = revision_of(owner);
	cJSON *pod = json_copy_at(owner, "spec.template"), *metadata = json_member(pod, "metadata");

	json_set(pod, "apiVersion", json_string("v1"));
	json_set(pod, "kind", json_string("Pod"));
	json_set(metadata, "name", json_string(strrchr(path, '/') + 1));
	json_set(metadata, "namespace", json_copy_at(owner, "metadata.namespace"));
	if (!json_get(metadata, "labels"))
		json_set(metadata, "labels", cJSON_CreateObject());
	json_set(json_member(metadata, "labels"), REVISION, json_string(revision));
	json_set(metadata, "ownerReferences", json_array(reference_to(owner, json_member(metadata, "labels"))));
	json_set(json_member(pod, "spec"), "nodeName", json_stringf("node-%zu", number));
	json_set(pod, "status", pod_status(live, pod, ip, false));
	return live_store(live, path, pod);
}

/* ---------------------------------------------------------------------------------------------- deleting */

static bool is_mounted(const struct live *live, const cJSON *claim)
{
	JSON_FOR_EACH (object, live->objects)
		if (json_find(json_at(object, "spec.volumes"), "persistentVolumeClaim.claimName",
		              json_string_at(claim, "metadata.name")))
			return true;
	return false;
}

static void delete_dependents(struct live *live, const char *uid)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	JSON_FOR_EACH (object, live->objects)
		if (json_find(json_at(object, "metadata.ownerReferences"), "uid", uid))
			strv_add(&paths, object->string);
	ARRAY_FOR_EACH (path, paths.items, paths.count)
		live_delete(live, *path);
}

void live_delete(struct live *live, const char *path)
{
	cJSON *object = json_member(live->objects, path);
	const int server = strstr(path, "/pods/") ? cluster_find(&live->state, strrchr(path, '/') + 1) : -1;

	if (!object)
		return;
	if (strstr(path, "/persistentvolumeclaims/") && is_mounted(live, object)) {
		json_set(json_member(object, "metadata"), "deletionTimestamp", live_now(live));
		return;
	}
	if (server >= 0)
		live_stop_server(live, (size_t)server);
	cJSON_DetachItemViaPointer(live->objects, object);
	delete_dependents(live, json_string_at(object, "metadata.uid"));
	cJSON_Delete(object);
}

static void release_claims(struct live *live)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	JSON_FOR_EACH (object, live->objects)
		if (json_at(object, "metadata.deletionTimestamp") && !is_mounted(live, object))
			strv_add(&paths, object->string);
	ARRAY_FOR_EACH (path, paths.items, paths.count)
		live_delete(live, *path);
}

/* ------------------------------------------------------------------------------------------- StatefulSet */

static void create_server(struct live *live, const cJSON *set, size_t index)
{
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "persistentvolumeclaims/data-consul-%zu", index);
	_cleanup_buf_ struct buf ip = BUF_TEXT;
	const char *name = strrchr(path, '/') + 1;
	cJSON *pod;

	if (!json_get(live->objects, path)) {
		cJSON *claim = cJSON_Duplicate(json_first(json_at(set, "spec.volumeClaimTemplates")), true);

		json_set(claim, "kind", json_string("PersistentVolumeClaim"));
		json_set(claim, "status", NULL);
		json_set(json_member(claim, "metadata"), "name", json_string(name));
		json_set(json_member(claim, "metadata"), "namespace", json_string(LIVE_NAMESPACE));
		if (!json_at(claim, "metadata.labels"))
			json_set(json_member(claim, "metadata"), "labels",
			         json_copy_at(set, "spec.selector.matchLabels"));
		live_store(live, path, claim);
	}
	cluster_ip(index, &ip);
	pod = create_pod(live, set, index, buf_text(&ip));
	cJSON_AddItemToArray(json_member(json_member(pod, "spec"), "volumes"),
	                     json_object("name", json_string("data"), "persistentVolumeClaim",
	                                 json_object("claimName", json_string(name), NULL), NULL));
	live_start_server(live, index);
}

static bool has_revision(const cJSON *pod, const char *revision)
{
	return str_equal(json_string_at(pod, "metadata.labels|" REVISION), revision);
}

static void control_servers(struct live *live, cJSON *set)
{
	const int64_t replicas = json_int_at(set, "spec.replicas", 1);
	const int64_t partition = json_int_at(set, "spec.updateStrategy.rollingUpdate.partition", 0);
	const bool rolls = !str_equal(json_string_at(set, "spec.updateStrategy.type"), "OnDelete");
	_cleanup_free_ char *revision = revision_of(set);
	int64_t updated = 0;

	for (size_t i = LIVE_SERVERS; i-- > 0;) {
		_cleanup_free_ char *path = pod_path(set, i);
		const cJSON *pod = json_get(live->objects, path);
		const bool is_replaced = rolls && (int64_t)i >= partition && !has_revision(pod, revision);

		if (!pod || ((int64_t)i < replicas && !is_replaced))
			continue;
		strv_addf(&live->events, "Kubernetes stopped %s", live->names[i]);
		live_delete(live, path);
	}
	release_claims(live);
	for (size_t i = 0; (int64_t)i < replicas; i++) {
		if (!live_server_pod(live, i))
			create_server(live, set, i);
		updated += has_revision(live_server_pod(live, i), revision);
	}
	json_set(set, "status",
	         json_object("observedGeneration", json_copy_at(set, "metadata.generation"), "replicas",
	                     json_int(replicas), "readyReplicas", json_int(replicas), "updatedReplicas",
	                     json_int(updated), "updateRevision", json_string(revision), "currentRevision",
	                     updated == replicas ? json_string(revision) : json_copy_at(set, "status.currentRevision"),
	                     NULL));
}

void live_lose_data(struct live *live)
{
	for (size_t i = 0; i < LIVE_SERVERS; i++) {
		_cleanup_free_ char *pod = xasprintf(LIVE_CORE "pods/%s", live->names[i]);
		_cleanup_free_ char *claim = xasprintf(LIVE_CORE "persistentvolumeclaims/data-%s", live->names[i]);

		live_delete(live, pod);
		live_delete(live, claim);
	}
	cJSON_Delete(live->data);
	live->data = live_empty_data();
	live->state.generation++;
	live->state.index_gain += NEW_LOG_INDEX - cluster_index(&live->state);
	live_run_controllers(live);
}

/* ---------------------------------------------------------------------------------------- other objects */

static void keep_pods(struct live *live, const cJSON *owner, size_t count, int subnet)
{
	for (size_t i = 0; i < count; i++) {
		_cleanup_free_ char *path = pod_path(owner, i), *ip = xasprintf("10.244.%d.%zu", subnet, i + 2);

		if (!json_get(live->objects, path))
			create_pod(live, owner, i, ip);
	}
}

static cJSON *status_with(const cJSON *object, int64_t count, const char *const *fields)
{
	cJSON *status = json_object("observedGeneration", json_copy_at(object, "metadata.generation"), NULL);

	for (; *fields; fields++)
		json_set(status, *fields, json_int(count));
	return status;
}

static void bind_claim(cJSON *claim)
{
	cJSON *spec = json_member(claim, "spec");

	json_set(spec, "volumeName", json_stringf("pv-%s", json_string_at(claim, "metadata.name")));
	if (!json_get(spec, "storageClassName"))
		json_set(spec, "storageClassName", json_string("standard"));
	json_set(
	    claim, "status",
	    json_object("phase", json_string("Bound"), "capacity", json_copy_at(spec, "resources.requests"), NULL));
}

static void control(struct live *live, cJSON *object)
{
	const char *path = object->string;

	if (strstr(path, "/daemonsets/")) {
		keep_pods(live, object, LIVE_AGENTS, 1);
		json_set(object, "status",
		         status_with(object, LIVE_AGENTS,
		                     WORDS("desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled",
		                           "numberReady", "numberAvailable")));
	} else if (strstr(path, "/deployments/")) {
		keep_pods(live, object, 1, 2);
		json_set(object, "status",
		         status_with(object, 1, WORDS("replicas", "updatedReplicas", "readyReplicas")));
	} else if (strstr(path, "/jobs/")) {
		keep_pods(live, object, 1, 3);
	} else if (strstr(path, "/pods/") && !json_get(object, "status")) {
		json_set(object, "status", pod_status(live, object, "10.244.4.2", true));
	} else if (strstr(path, "/persistentvolumeclaims/")) {
		bind_claim(object);
	} else if (strstr(path, "/poddisruptionbudgets/")) {
		json_set(object, "status", status_with(object, 1, WORDS("disruptionsAllowed")));
	}
}

void live_run_controllers(struct live *live)
{
	cJSON *set = json_member(live->objects, LIVE_SET), *object;

	if (set)
		control_servers(live, set);
	release_claims(live);
	cJSON_ArrayForEach (object, live->objects)
		control(live, object);
}
