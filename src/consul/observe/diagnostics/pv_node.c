#include "pv_node.h"

#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define NODES_AT_ONCE "50" /* A zone may have more nodes, but only the first 50 are searched for a cordoned node. */

static bool add_expression(struct buf *selector, const cJSON *expression)
{
	const cJSON *values = json_get(expression, "values");
	const char *key = json_string_at(expression, "key"), *before = "";

	if (!key || !str_equal(json_string_at(expression, "operator"), "In"))
		return false;
	buf_addf(selector, "%s%s in (", selector->len > 0 ? "," : "", key);
	JSON_FOR_EACH (value, values) {
		const char *text = cJSON_GetStringValue(value);

		buf_addf(selector, "%s%s", before, text ? text : "");
		before = ",";
	}
	buf_addc(selector, ')');
	return true;
}

char *pv_node_selector(const cJSON *volume)
{
	const cJSON *terms = json_at(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
	_cleanup_buf_ struct buf selector = BUF_TEXT;
	bool is_clear = cJSON_GetArraySize(terms) == 1;

	JSON_FOR_EACH (expression, json_get(terms ? terms->child : NULL, "matchExpressions"))
		is_clear = is_clear && add_expression(&selector, expression);
	return is_clear && selector.len > 0 ? buf_detach(&selector) : NULL;
}

static void take_nodes(const cJSON *nodes, struct kube_claim *claim)
{
	claim->node_state = KUBE_NODE_GONE;
	JSON_FOR_EACH (node, nodes) {
		const char *name = json_string_at(node, "metadata.name");
		bool is_cordoned = json_bool_at(node, "spec.unschedulable", false);

		if (!name || (claim->node_state != KUBE_NODE_GONE && !is_cordoned))
			continue;
		replace_string(&claim->node, xstrdup(name));
		claim->node_state = is_cordoned ? KUBE_NODE_CORDONED : KUBE_NODE_THERE;
		if (is_cordoned)
			return;
	}
}

static int find_node(struct store *store, struct kube_claim *claim, struct err *err)
{
	struct store_entry *volume = store_get(store, KUBE_VOLUMES, NULL, claim->volume), *nodes;
	_cleanup_free_ char *selector = NULL, *query = NULL;
	const cJSON *items;

	if (store_wait_for(volume, err) < 0)
		return -1;
	selector = pv_node_selector(store_peek(volume));
	if (!selector)
		return 0;
	query = format_url("limit=" NODES_AT_ONCE "&labelSelector=", selector, "");
	nodes = store_list(store, KUBE_NODES, NULL, query);
	if (store_wait_for(nodes, err) < 0)
		return -1;
	items = json_get(store_peek(nodes), "items");
	if (cJSON_IsArray(items))
		take_nodes(items, claim);
	return 0;
}

int pv_node_find(struct store *store, struct cluster_state *state, struct err *err)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const struct kube_pod *pod = &state->servers[i].pod;
		bool is_unscheduled = pod->unscheduled_message && !pod->node;

		for (size_t k = 0; is_unscheduled && k < state->claim_count; k++) {
			struct kube_claim *claim = &state->claims[k];

			if (claim->volume && strv_contains(&pod->claims, claim->name) &&
			    find_node(store, claim, err) < 0)
				return -1;
		}
	}
	return 0;
}
