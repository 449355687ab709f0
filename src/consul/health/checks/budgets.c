/* Findings 504 to 506 and 521 report problems with the servers' PodDisruptionBudgets. */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * Returns how many pods the PodDisruptionBudget allows Kubernetes to evict at once, assuming that there are `total`
 * pods and all are ready. Returns -1 if the number is unknown.
 */
static int64_t budget_allows(const struct kube_budget *budget, int64_t total)
{
	int64_t number;

	if (budget->max_unavailable)
		return kube_scaled_value(budget->max_unavailable, total, true);
	number = kube_scaled_value(budget->min_available, total, true);
	if (number < 0)
		return -1;
	return number < total ? total - number : 0;
}

/* Converts a selector such as "app=consul,release=a" to a new JSON object. */
static cJSON *labels_of(const char *selector)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	cJSON *labels = cJSON_CreateObject();

	strv_split(&pairs, selector, ',');
	for (size_t i = 0; i < pairs.count; i++) {
		size_t length = strcspn(pairs.items[i], "=");
		_cleanup_free_ char *name = xstrndup(pairs.items[i], length);

		cJSON_AddStringToObject(labels, name, pairs.items[i] + length + (pairs.items[i][length] == '='));
	}
	return labels;
}

/*
 * Sets the command that creates a budget. It avoids `kubectl create poddisruptionbudget`, because kubectl 1.20 uses
 * policy/v1beta1, which Kubernetes 1.25 removed.
 */
static void create_budget(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	/* clang-format off */
	cJSON *budget = json_object(
		"apiVersion", json_string(state->budget.old_policy ? "policy/v1beta1" : "policy/v1"),
		"kind", json_string("PodDisruptionBudget"),
		"metadata", json_object("name", json_string(state->set.name), NULL),
		"spec", json_object(
			"maxUnavailable", json_int(1),
			"selector", json_object("matchLabels", labels_of(state->set.selector), NULL),
			NULL),
		NULL);
	/* clang-format on */
	_cleanup_free_ char *text = cJSON_PrintUnformatted(budget), *word = shell_quote(text);

	cJSON_Delete(budget);
	finding_set_command(finding, "echo %s | kubectl create {namespace} -f -", word);
}

static void check_budget_missing(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	struct finding *finding;

	if (!state->budget.known || state->budget.exists || cluster_state_size(state) < 3)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_BUDGET_MISSING, NULL, "no PodDisruptionBudget protects the servers' pods");
	finding_set_cause(finding, "drains and node upgrades may stop several servers at once");
	if (state->owner.is_chart &&
	    remedy_owner(diagnosis, "server.disruptionBudget.enabled=true", "a budget", finding))
		return;
	if (!str_is_empty(state->set.selector) && state->set.selector_exact && state->other_count == 0)
		create_budget(diagnosis, finding);
}

static void set_budget_command(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_free_ char *name = shell_quote(diagnosis->state->budget.budget.name);

	if (remedy_owner(diagnosis, "server.disruptionBudget.maxUnavailable=1", "the budget's maxUnavailable: 1",
	                 finding))
		return;
	finding_set_command(finding,
	                    "kubectl patch poddisruptionbudget %s {namespace} --type=merge -p "
	                    "'{\"spec\":{\"minAvailable\":null,\"maxUnavailable\":1}}'",
	                    name);
}

static void check_budget_size(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct kube_budget *budget = &state->budget.budget;
	int64_t replicas = state->set.replicas, allows;
	const char *field, *value;
	struct finding *finding;

	if (!state->budget.known || !state->budget.exists || replicas < 3)
		return;
	allows = budget_allows(budget, replicas + state->budget.others);
	allows = allows < replicas ? allows : replicas;
	field = budget->max_unavailable ? "maxUnavailable" : "minAvailable";
	value = budget->max_unavailable ? budget->max_unavailable : budget->min_available;
	if (allows == 0) {
		finding = diagnosis_add(diagnosis, FINDING_BUDGET_BLOCKING, NULL,
		                        "PodDisruptionBudget %s (%s %s) allows no eviction of a server", budget->name,
		                        field, value);
		finding_set_cause(finding, "with this %s, all %" PRId64 " servers must stay available", field,
		                  replicas);
	} else if (allows > (replicas - 1) / 2) {
		finding = diagnosis_add(diagnosis, FINDING_BUDGET_PERMISSIVE, NULL,
		                        "PodDisruptionBudget %s (%s %s) allows the eviction of %" PRId64 " of %" PRId64
		                        " servers at once",
		                        budget->name, field, value, allows, replicas);
		finding_set_cause(finding, "the cluster tolerates the loss of only %" PRId64 " of its servers",
		                  (replicas - 1) / 2);
	} else {
		return;
	}
	set_budget_command(diagnosis, finding);
}

static void check_budgets_overlap(struct diagnosis *diagnosis)
{
	const struct pdb_state *state = &diagnosis->state->budget;
	_cleanup_strv_ struct strv budgets = STRV_INIT;
	_cleanup_free_ char *pods = NULL, *list = NULL, *rival = NULL;
	struct finding *finding;

	if (state->at_limit.count == 0 || state->rivals.count == 0)
		return;
	strv_add(&budgets, state->budget.name);
	strv_add_all(&budgets, &state->rivals);
	pods = list_names(&state->at_limit);
	list = list_names(&budgets);
	rival = shell_quote(state->rivals.items[0]);
	finding = diagnosis_add(diagnosis, FINDING_BUDGETS_OVERLAP, NULL, "%zu PodDisruptionBudgets select %s: %s",
	                        budgets.count, pods, list);
	finding_set_cause(
	    finding, "Kubernetes does not evict a pod that two budgets select, so every drain of %s fails%s%s%s",
	    state->at_limit.count == 1 ? "its node" : "their nodes", state->rival_has_others ? "; budget " : "",
	    state->rival_has_others ? state->rivals.items[0] : "",
	    state->rival_has_others ? " also selects other pods, so edit its selector to exclude the servers" : "");
	finding_set_command(finding, "kubectl %s poddisruptionbudget %s {namespace}",
	                    state->rival_has_others ? "edit" : "delete", rival);
}

const struct diagnosis_check budget_checks[] = {
	{ .cluster = check_budget_missing },
	{ .cluster = check_budget_size },
	{ .cluster = check_budgets_overlap },
	{ 0 },
};
