/* Whether there are enough nodes for the servers. */
#include <inttypes.h>

#include "input.h"
#include "kube/objects/scheduling.h"
#include "util/json.h"
#include "util/mem.h"

static void say_too_few(const struct kube_capacity *capacity, int64_t pods, struct preflight_check *check)
{
	check_say(check, PREFLIGHT_PROBLEM,
	          "%s: %" PRId64 " servers need one %s each, and only %" PRId64 " can be used", capacity->rule, pods,
	          capacity->place, capacity->places);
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

static void judge_set(const struct preflight_input *input, const struct apply_object *set, const cJSON *nodes,
                      struct preflight_check *check)
{
	struct kube_capacity capacity = kube_capacity_for(nodes, preflight_template(set), NULL);
	int64_t pods = preflight_ordinals(set).count, places = capacity.nodes;
	bool is_cut = preflight_list_is_cut(input, FACT_NODES);

	if (is_cut && places < pods) {
		check_say(check, PREFLIGHT_UNKNOWN, "too many nodes to check all");
	} else if (pods == 0) {
		check_say(check, PREFLIGHT_FINE, "no servers are requested");
	} else if (places == 0) {
		check_say(check, PREFLIGHT_PROBLEM, "none of the %d can run a server of %s", cJSON_GetArraySize(nodes),
		          preflight_cluster_name(set));
		check_hint(check, PREFLIGHT_PROBLEM,
		           "they are cordoned or too small, have taints that the pods do not tolerate, or do not match "
		           "nodeSelector "
		           "and nodeAffinity: see `kubectl describe nodes {context}` (an autoscaler may add nodes)");
	} else if (capacity.pods < pods) {
		say_too_few(&capacity, pods, check);
	} else if (capacity.apart) {
		check_say(check, PREFLIGHT_FINE, "%" PRId64 " can run the servers, one on each", places);
	} else {
		say_shared(pods, places, check);
	}
}

void check_nodes(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;
	const struct err *err;
	const cJSON *nodes = preflight_list(input, FACT_NODES, &err);

	if (err) {
		check_unknown(check, "nodes", err);
		return;
	}
	for (size_t i = 0; i < objects->count; i++)
		if (preflight_is_kind(&objects->items[i], "StatefulSet"))
			judge_set(input, &objects->items[i], nodes, check);
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no servers are deployed");
}
