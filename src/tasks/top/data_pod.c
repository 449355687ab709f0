#include "data_pod.h"

#include "tasks/backup/schedule/schedule.h"
#include "consul/manifest/pod.h"
#include "consul/model/settings/data_volume.h"
#include "util/json.h"

#define VOLUME_NAME "server-data"
#define START_MS    ((int64_t)90 * 1000)

/* This struct describes where a server's data is stored. All pointers are borrowed from the state. */
struct data_place {
	const struct kube_container *container;
	const struct kube_mount *mount;
	const struct kube_claim *claim;
	const char *node; /* NULL if the server has no scheduled pod */
};

/*
 * Fills `place` with the location of the server's data. Returns NULL on success, or the reason for the failure as a
 * constant string.
 */
static const char *find_place(const struct cluster_state *state, const char *server_name, const char *data_dir,
                              struct data_place *place)
{
	const struct server *server = cluster_state_server_by_name(state, server_name);
	const bool has_pod = server && server->has_pod;
	_cleanup_free_ char *raft = xasprintf("%s/raft", data_dir), *claim_name = NULL;

	if (has_pod && server->pod.node_lost)
		return "its node is not ready";
	place->node = has_pod ? server->pod.node : NULL;
	place->container = has_pod ? server->container : state->agent.container;
	place->mount = place->container ? kube_container_mount(place->container, raft) : NULL;
	if (!place->mount || place->mount->sub_path_expression)
		return "the server is not running, and its data volume was not found";
	claim_name = has_pod ? xstrdup_null(data_volume_of(state, server).claim)
	                     : xasprintf("%s-%s", place->mount->volume, server_name);
	place->claim = cluster_state_claim_by_name(state, claim_name);
	if (!place->claim || place->claim->deleting || !str_equal(place->claim->phase, "Bound"))
		return "the server is not running, and no bound PVC was found for it";
	return NULL;
}

/*
 * Adds the server's PVC to the pod spec, and assigns the pod to the server's node, because a ReadWriteOnce volume can
 * be mounted a second time only on the same node. The PVC's readOnly flag also prevents the kubelet from changing the
 * ownership of the files.
 */
static void add_data_volume(cJSON *spec, const struct data_place *place)
{
	cJSON *container = cJSON_GetArrayItem(json_member(spec, "containers"), 0);
	cJSON *mount = pod_mount(VOLUME_NAME, place->mount->path, true);
	cJSON *claim = json_object("claimName", json_string(place->claim->name), "readOnly", json_bool(true), NULL);

	json_set(mount, "subPath", json_string(place->mount->sub_path));
	cJSON_AddItemToArray(json_member(container, "volumeMounts"), mount);
	cJSON_AddItemToArray(json_member(spec, "volumes"),
	                     json_object("name", json_string(VOLUME_NAME), "persistentVolumeClaim", claim, NULL));
	json_set(spec, "nodeName", json_string(place->node));
}

/*
 * Copies the servers' tolerations, node selector and node affinity to the pod. Their pod affinity rules are not copied,
 * because anti-affinity would keep the pod off the server's node.
 */
static void schedule_like_server(cJSON *spec, const cJSON *set)
{
	const cJSON *servers = json_at(set, "spec.template.spec");
	cJSON *node_affinity = cJSON_Duplicate(json_at(servers, "affinity.nodeAffinity"), true);

	json_set(spec, "tolerations", cJSON_Duplicate(json_get(servers, "tolerations"), true));
	json_set(spec, "nodeSelector", cJSON_Duplicate(json_get(servers, "nodeSelector"), true));
	json_set(spec, "affinity", node_affinity ? json_object("nodeAffinity", node_affinity, NULL) : NULL);
}

int data_pod_open(struct temporary_pod *pod, const struct cluster_state *state, const char *server_name,
                  const char *data_dir, struct err *err)
{
	_cleanup_json_ cJSON *set = NULL, *resources = NULL, *template = NULL;
	struct data_place place = { 0 };
	const char *problem = find_place(state, server_name, data_dir, &place);

	if (problem)
		return err_set(err, ERR_UNAVAILABLE, "%s", problem);
	pod->deadline_ms = cluster_wait_end(pod->cluster, START_MS);
	if (cluster_read_workload(pod->cluster, state, pod->deadline_ms, &set, err) < 0 ||
	    schedule_read_resources(pod->cluster, set, &resources, err) < 0)
		return -1;
	template = snapshot_pod_template(&(struct schedule_settings){
	    .namespace_name = state->namespace_name,
	    .name = state->set.name,
	    .set = set,
	    .resources = resources,
	    .image = place.container->image,
	    .environment = &(cJSON){ .type = cJSON_Array },
	});
	schedule_like_server(json_member(template, "spec"), set);
	add_data_volume(json_member(template, "spec"), &place);
	return temporary_pod_open(pod, template, SNAPSHOT_POD_PLAIN, err);
}
