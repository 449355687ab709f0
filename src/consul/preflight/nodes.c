/* Whether there are enough nodes for the servers: see include/consul/preflight/preflight.h. */
#include <inttypes.h>

#include "input.h"
#include "kube/objects/scheduling.h"
#include "util/json.h"
#include "util/mem.h"

static void say_too_few(const struct kube_room *room, int64_t pods, struct preflight_check *check)
{
	check_say(check, PREFLIGHT_PROBLEM,
	          "%s: %" PRId64 " servers need one %s each, and only %" PRId64 " can be used", room->rule, pods,
	          room->place, room->places);
	check_hint(check, PREFLIGHT_PROBLEM,
	           "use fewer servers, add nodes (an autoscaler may do that), or make the rule a preference; cordoned "
	           "nodes and nodes with taints that the pods do not tolerate cannot be used");
}

/* Without a rule that separates the servers: how many share a node? */
static void say_shared(int64_t pods, int64_t nodes, struct preflight_check *check)
{
	int64_t together = (pods + nodes - 1) / nodes;

	if (pods <= nodes) {
		check_say(check, PREFLIGHT_FINE, "%" PRId64 " can run the servers", nodes);
		return;
	}
	if (nodes == 1)
		check_say(check, PREFLIGHT_NOTE, "all %" PRId64 " servers will run on the same node", pods);
	else
		check_say(check, PREFLIGHT_NOTE,
		          "%" PRId64 " servers will run on %" PRId64 " nodes: at least %" PRId64
		          " of them share a node",
		          pods, nodes, together);
	check_hint(check, PREFLIGHT_NOTE,
	           together > (pods - 1) / 2 ? "if that node fails, the quorum is lost: add nodes"
	                                     : "if that node fails, several servers are lost: add nodes");
}

static void look_at_set(const struct scene *scene, const struct apply_object *set, const cJSON *nodes,
                        struct preflight_check *check)
{
	struct kube_room room = kube_room_for(nodes, scene_template(set), NULL);
	int64_t pods = scene_ordinals(set).count, places = room.nodes;
	bool is_cut = scene_list_is_cut(scene, FACT_NODES);

	if (is_cut && places < pods) {
		check_say(check, PREFLIGHT_UNKNOWN, "too many nodes to check all");
	} else if (pods == 0) {
		check_say(check, PREFLIGHT_FINE, "no servers are requested");
	} else if (places == 0) {
		check_say(check, PREFLIGHT_PROBLEM, "none of the %d can run a server of %s", cJSON_GetArraySize(nodes),
		          scene_name(set));
		check_hint(check, PREFLIGHT_PROBLEM,
		           "they are cordoned or too small, have taints that the pods do not tolerate, or do not match "
		           "nodeSelector "
		           "and nodeAffinity: see `kubectl describe nodes {context}` (an autoscaler may add nodes)");
	} else if (room.pods < pods) {
		say_too_few(&room, pods, check);
	} else if (room.apart) {
		check_say(check, PREFLIGHT_FINE, "%" PRId64 " can run the servers, one on each", places);
	} else {
		say_shared(pods, places, check);
	}
}

void check_nodes(const struct scene *scene, struct preflight_check *check)
{
	const struct apply_list *objects = scene->request->objects;
	const struct err *err;
	const cJSON *nodes = scene_list(scene, FACT_NODES, &err);

	if (err) {
		check_unknown(check, "nodes", err);
		return;
	}
	for (size_t i = 0; i < objects->count; i++)
		if (scene_is_kind(&objects->items[i], "StatefulSet"))
			look_at_set(scene, &objects->items[i], nodes, check);
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no servers are deployed");
}
