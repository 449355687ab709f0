/* Whether there are nodes for the next pods: see src/consul/startcheck/input.h. */
#include <inttypes.h>

#include "input.h"
#include "kube/objects/scheduling.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

static const char *node_of(const struct server *server)
{
	return server->has_pod && !server->other ? server->pod.node : NULL;
}

/* Whether a pod on the node could mount the server's volumes, as far as they could be read. */
static bool reaches_data(const struct foresight *sight, const struct snapshot *snapshot, const struct server *server,
                         const cJSON *node)
{
	for (size_t i = 0; i < snapshot->claim_count; i++)
		if (strv_contains(&server->pod.claims, snapshot->claims[i].name) &&
		    !kube_node_reaches(node, foresight_find(sight->volumes, snapshot->claims[i].volume)))
			return false;
	return true;
}

static bool is_taken(const struct foresight *sight, const struct snapshot *snapshot, const struct server *server,
                     const cJSON *node)
{
	for (size_t i = 0; i < snapshot->server_count; i++) {
		const cJSON *other = foresight_find(sight->nodes, node_of(&snapshot->servers[i]));

		if (other && &snapshot->servers[i] != server && kube_nodes_exclude(node, other, sight->template))
			return true;
	}
	return false;
}

/* No new node can have the name of another one. */
static bool is_local(const struct foresight *sight, const struct snapshot *snapshot, const struct server *server,
                     const cJSON *node)
{
	_cleanup_json_ cJSON *labels = cJSON_Duplicate(json_at(node, "metadata.labels"), true), *twin = NULL;

	if (labels)
		json_set(labels, KUBE_HOSTNAME_KEY, NULL);
	twin = json_object("metadata", json_object("labels", TAKE(labels), NULL), NULL);
	return !reaches_data(sight, snapshot, server, twin);
}

/* Its node takes no new pod: is there another one? */
static void check_server(const struct foresight *sight, const struct server *server, struct snapshot *snapshot)
{
	const cJSON *spec = json_get(sight->template, "spec"), *own = foresight_find(sight->nodes, node_of(server));
	const char *why = own ? kube_node_refuses(own, spec) : NULL;
	_cleanup_free_ char *word = NULL;
	struct obstacle *obstacle;
	const cJSON *node;
	bool local, has_other = false;

	if (!why)
		return;
	if (cJSON_GetArraySize(sight->volumes) == 0 && server->pod.claims.count > 0)
		strv_add_once(&snapshot->obstacles.not_allowed, "get persistentvolumes");
	cJSON_ArrayForEach (node, sight->nodes) {
		if (kube_node_refuses(node, spec) || is_taken(sight, snapshot, server, node))
			continue;
		if (reaches_data(sight, snapshot, server, node))
			return;
		has_other = true;
	}
	local = is_local(sight, snapshot, server, own);
	word = shell_word(server->pod.node);
	obstacle = obstacles_add(&snapshot->obstacles, OBSTACLE_SERVER, "node %s %s, and %s %s", server->pod.node, why,
	                         local ? "only that node has the volume of" : "no other node can run", server->name);
	obstacle->server = xstrdup(server->name);
	obstacle->is_of_volume = has_other;
	obstacle->may_pass = !local && kube_nodes_may_grow(sight->nodes);
	obstacle->hint =
	    where_text(snapshot_where(snapshot),
	               "change the node or the pod template first; details: kubectl describe node %s {context}", word);
}

static void check_growth(const struct foresight *sight, struct snapshot *snapshot)
{
	_cleanup_strv_ struct strv held = STRV_INIT;
	struct obstacle *obstacle;
	struct kube_room room;

	for (size_t i = 0; i < snapshot->server_count; i++)
		if (node_of(&snapshot->servers[i]))
			strv_add(&held, node_of(&snapshot->servers[i]));
	room = kube_room_for(sight->nodes, sight->template, &held);
	if (kube_room_for(sight->nodes, sight->template, NULL).nodes == 0) {
		obstacle = obstacles_add(&snapshot->obstacles, OBSTACLE_GROWTH, "no node takes a new pod");
		obstacle->room = snapshot->set.replicas;
	} else if (room.rule) {
		obstacle = obstacles_add(&snapshot->obstacles, OBSTACLE_GROWTH,
		                         "%s: each server needs its own %s, and only %" PRId64 " can be used",
		                         room.rule, room.place, room.places);
		obstacle->room = room.pods;
	} else {
		return;
	}
	obstacle->may_pass = kube_nodes_may_grow(sight->nodes);
	obstacle->hint =
	    where_text(snapshot_where(snapshot),
	               "add nodes, or change the pod template, first; details: kubectl describe nodes {context}");
}

void foresee_nodes(const struct foresight *sight, struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		check_server(sight, &snapshot->servers[i], snapshot);
	check_growth(sight, snapshot);
}
