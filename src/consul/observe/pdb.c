#include "pdb.h"

#include <stdlib.h>

#include "kube/objects/selector.h"
#include "util/json.h"
#include "util/mem.h"

/* Holds one PodDisruptionBudget and the number of pods that it selects. */
struct candidate {
	const cJSON *json;
	struct kube_budget budget;
	size_t servers;
	size_t siblings; /* How many of these servers belong to the cluster's other workloads. */
	size_t others;
	bool crowds; /* Whether it selects a server pod that another budget also selects. */
};

struct candidates {
	struct candidate *items;
	size_t count;
};

static void candidates_release(struct candidates *candidates)
{
	for (size_t i = 0; i < candidates->count; i++)
		kube_budget_release(&candidates->items[i].budget);
	free(candidates->items);
}

static int decode(const struct pdb_input *input, struct candidates *candidates, struct err *err)
{
	const cJSON *items;

	if (kube_list_items(input->budgets, &items, err) < 0)
		return -1;
	candidates->items = xcalloc((size_t)cJSON_GetArraySize(items) + 1, sizeof(*candidates->items));
	JSON_FOR_EACH (item, items) {
		struct candidate *candidate = &candidates->items[candidates->count++];
		struct kube_budget *budget = &candidate->budget;

		candidate->json = item;
		if (kube_budget_decode(item, budget, err) < 0)
			return -1;
		if (input->old_policy && budget->selector && !budget->selector->child)
			cJSON_Delete(TAKE(budget->selector));
	}
	return 0;
}

/*
 * Adds one pod to the count of each PodDisruptionBudget that selects the pod. name is NULL if the labels come from the
 * pod template instead of an existing pod.
 */
static void count_pod(struct candidates *candidates, const char *name, bool is_server, const cJSON *labels,
                      struct pdb_state *pdb)
{
	struct candidate *first = NULL;
	bool has_several_budgets = false;

	ARRAY_FOR_EACH (candidate, candidates->items, candidates->count) {
		if (!kube_selector_matches(candidate->budget.selector, labels))
			continue;
		candidate->servers += is_server;
		candidate->others += !is_server;
		if (is_server && first)
			has_several_budgets = first->crowds = candidate->crowds = true;
		first = first ? first : candidate;
	}
	if (has_several_budgets && name)
		strv_add(&pdb->at_limit, name);
}

static void count_pods(const struct pdb_input *input, const struct cluster_state *state, struct candidates *candidates,
                       struct pdb_state *pdb)
{
	bool any_server = false;

	JSON_FOR_EACH (pod, json_get(input->pods, "items")) {
		const char *name = json_string_at(pod, "metadata.name");
		const struct server *server = name ? cluster_state_server_by_name(state, name) : NULL;
		bool is_server = server && server->has_pod;

		any_server |= is_server;
		count_pod(candidates, name, is_server, json_at(pod, "metadata.labels"), pdb);
		ARRAY_FOR_EACH (candidate, candidates->items, candidates->count)
			candidate->siblings +=
			    is_server && server->other &&
			    kube_selector_matches(candidate->budget.selector, json_at(pod, "metadata.labels"));
	}
	if (!any_server)
		count_pod(candidates, NULL, true, input->template_labels, pdb);
}

/*
 * Returns whether `a` is more likely than `b` to be the servers' PodDisruptionBudget. The budget that selects more
 * servers wins. In a tie, the budget that selects fewer other pods wins, and then the budget that is named after the
 * StatefulSet.
 */
static bool is_better(const struct candidate *a, const struct candidate *b, const char *set_name)
{
	if (a->servers != b->servers)
		return a->servers > b->servers;
	if (a->others != b->others)
		return a->others < b->others;
	return str_equal(a->budget.name, set_name) && !str_equal(b->budget.name, set_name);
}

static void choose(struct candidates *candidates, const char *set_name, struct pdb_state *pdb)
{
	struct candidate *best = NULL;
	_cleanup_(owner_release) struct owner owner = { 0 };

	ARRAY_FOR_EACH (candidate, candidates->items, candidates->count)
		if (candidate->servers > 0 && (!best || is_better(candidate, best, set_name)))
			best = candidate;
	if (!best)
		return;
	ARRAY_FOR_EACH (rival, candidates->items, candidates->count) {
		if (!rival->crowds || rival == best)
			continue;
		if (pdb->rivals.count == 0)
			pdb->rival_has_others = rival->others > 0;
		strv_add(&pdb->rivals, rival->budget.name);
	}
	owner_read(best->json, &owner);
	pdb->is_unmanaged = owner.kind == OWNER_NONE;
	pdb->exists = true;
	pdb->others = (int64_t)best->others;
	pdb->siblings = (int64_t)best->siblings;
	pdb->budget = best->budget;
	best->budget = (struct kube_budget)KUBE_BUDGET_INIT;
}

static void keep_others(struct candidates *candidates, struct pdb_state *pdb)
{
	ARRAY_FOR_EACH (candidate, candidates->items, candidates->count) {
		struct other_budget *other;

		if (candidate->servers > 0)
			continue;
		other = ARRAY_PUSH(pdb->other_budgets, pdb->other_budget_count);
		other->budget = candidate->budget;
		candidate->budget = (struct kube_budget)KUBE_BUDGET_INIT;
		owner_read(candidate->json, &other->owner);
		other->is_of_chart = str_equal(json_string_at(candidate->json, "metadata.labels.chart"), "consul-helm");
		other->expected_pods = json_int_at(candidate->json, "status.expectedPods", 0);
	}
}

void pdb_find(const struct pdb_input *input, struct cluster_state *state)
{
	struct pdb_state *pdb = &state->budget;
	_cleanup_(candidates_release) struct candidates candidates = { 0 };
	_cleanup_err_ struct err invalid = ERR_INIT;

	pdb->known = decode(input, &candidates, &invalid) == 0;
	gaps_add(&state->gaps, GAP_BUDGETS, PDB_SUBJECT, &invalid, NULL);
	if (pdb->known) {
		count_pods(input, state, &candidates, pdb);
		choose(&candidates, state->set.name, pdb);
		keep_others(&candidates, pdb);
		strv_sort(&pdb->at_limit);
	}
}
