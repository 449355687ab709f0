/* This file reports what start_judge has found about the nodes. */
#include <inttypes.h>

#include "input.h"
#include "util/json.h"

void check_node_shortage(const struct preflight_input *input, const struct start_blocker *blocker, const char *shortage,
                         const char *remedy, struct preflight_check *check)
{
	if (!blocker->is_transient) {
		check_say(check, PREFLIGHT_PROBLEM, "%s", shortage);
		check_hint(check, PREFLIGHT_PROBLEM, "%s", remedy);
		check_hint(check, PREFLIGHT_PROBLEM, "if an autoscaler will add suitable nodes, add --skip-preflight");
		return;
	}
	check_say(check, PREFLIGHT_NOTE, "%s", shortage);
	check_hint(check, PREFLIGHT_NOTE, "a pod stays Pending unless an autoscaler adds a node");
	/* For an existing cluster, the plan has the same note. */
	check->is_warning = !input->request->exists;
}

static void say_no_node(const struct preflight_input *input, const struct start_blocker *blocker,
                        const struct apply_object *set, struct preflight_check *check)
{
	_cleanup_free_ char *shortage = xasprintf("no node can run a server of %s (nodes checked: %d)",
	                                          preflight_name(set), cJSON_GetArraySize(input->facts.nodes.json));
	_cleanup_free_ char *remedy = printed_text(
	    check->target, "the nodes are cordoned, are too small, have taints that the pods do not tolerate, or do "
	                   "not match the pods' nodeSelector and nodeAffinity: see `kubectl describe nodes {context}`");

	check_node_shortage(input, blocker, shortage, remedy, check);
}

static void say_too_few(const struct preflight_input *input, const struct start_blocker *blocker,
                        const struct kube_capacity *capacity, int64_t pods, struct preflight_check *check)
{
	_cleanup_free_ char *shortage =
	    xasprintf("%s: %" PRId64 " servers need one %s each, and only %" PRId64 " can be used", capacity->rule,
	              pods, capacity->place, capacity->places);
	_cleanup_free_ char *remedy = xasprintf(
	    "use fewer servers, %s; cordoned nodes and nodes with taints that the pods do not tolerate cannot be used",
	    str_equal(capacity->rule, KUBE_RULE_HOST_PORTS)
	        ? "or add nodes"
	        : "add nodes, or change this scheduling rule from required to preferred");

	check_node_shortage(input, blocker, shortage, remedy, check);
}

/* Reports how many servers would share a node when no scheduling rule separates them. */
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

static void report_set(const struct preflight_input *input, const struct apply_object *set,
                       struct preflight_check *check)
{
	const struct start_question question = preflight_start_question(input, set, START_NODES);
	_cleanup_start_verdict_ struct start_verdict verdict = start_judge(&question, &input->facts);
	const struct start_blocker *no_node = start_verdict_find(&verdict, BLOCKED_BY_NO_NODE);
	const struct start_blocker *too_few = start_verdict_find(&verdict, BLOCKED_BY_TOO_FEW_NODES);

	gaps_add_all(&input->start->gaps, &verdict.blockers.gaps);
	if (verdict.blockers.gaps.count > 0)
		check_unread(input, &input->facts.nodes, "nodes", check);
	else if (question.replicas == 0)
		check_say(check, PREFLIGHT_FINE, "no servers are requested");
	else if (no_node)
		say_no_node(input, no_node, set, check);
	else if (too_few)
		say_too_few(input, too_few, &verdict.capacity, question.replicas, check);
	else if (verdict.capacity.apart)
		check_say(check, PREFLIGHT_FINE,
		          "%" PRId64 " suitable for the servers, with at most one server per node",
		          verdict.capacity.nodes);
	else
		say_shared(question.replicas, verdict.capacity.nodes, check);
}

void check_nodes(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_list *objects = input->request->objects;

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		if (!apply_is_kind(object, "StatefulSet"))
			continue;
		report_set(input, object, check);
		if (input->facts.nodes.state == START_FACT_UNREAD)
			return;
	}
	if (!check->text)
		check_say(check, PREFLIGHT_FINE, "no servers are deployed");
}
