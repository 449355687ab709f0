/* Findings 504 to 506 and 521 report problems with the installation's PodDisruptionBudgets. */
#include "consul/health/diagnosis.h"

#include <inttypes.h>

#include "consul/health/remedies/remedy.h"
#include "consul/model/settings/data_volume.h"
#include "kube/objects/selector.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define DRAINS_HANG  "node drains never finish; an eviction "
#define BUDGET_FIELD "the budget's maxUnavailable: 1"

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

/* Returns a new string such as "PodDisruptionBudget consul (maxUnavailable 0)". */
static char *budget_text(const struct kube_budget *budget)
{
	if (budget->max_unavailable)
		return xasprintf("PodDisruptionBudget %s (maxUnavailable %s)", budget->name, budget->max_unavailable);
	return xasprintf("PodDisruptionBudget %s (minAvailable %s)", budget->name, budget->min_available);
}

static void patch_budget(const struct kube_budget *budget, struct finding *finding)
{
	_cleanup_free_ char *name = shell_quote(budget->name);

	finding_set_command(finding,
	                    "kubectl patch poddisruptionbudget %s {namespace} --type=merge -p "
	                    "'{\"spec\":{\"minAvailable\":null,\"maxUnavailable\":1}}'",
	                    name);
}

static void fix_server_budget(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	/* The chart sets maxUnavailable to 0 for a single server. */
	const char *values = state->set.replicas == 1 ? "server.disruptionBudget.enabled=false"
	                                              : "server.disruptionBudget.maxUnavailable=1";

	if (state->budget.is_unmanaged || !remedy_owner(diagnosis, values, BUDGET_FIELD, finding))
		patch_budget(&state->budget.budget, finding);
}

static bool would_lose_data(const struct cluster_state *state)
{
	struct data_volume volume;

	if (state->server_count != 1)
		return false;
	volume = data_volume_of(state, &state->servers[0]);
	return volume.kind != DATA_VOLUME_UNKNOWN && !data_volume_outlives_pod(&volume);
}

static void report_blocked_servers(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *text = budget_text(&state->budget.budget);
	struct finding *finding =
	    diagnosis_add(diagnosis, FINDING_BUDGET_BLOCKING, NULL, "%s allows no eviction of a server", text);

	if (would_lose_data(state)) {
		finding_set_cause(finding, DRAINS_HANG
		                  "would erase all data, because the only server's volume does not outlive its pod");
		remedy_save(diagnosis, finding);
		return;
	}
	if (cluster_state_size(state) < 3)
		finding_set_cause(finding, DRAINS_HANG "would cause an outage until the server is running again");
	else
		finding_set_cause(finding,
		                  DRAINS_HANG "would cost at most a leader election if all servers are healthy");
	fix_server_budget(diagnosis, finding);
}

static void check_budget_size(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	int64_t replicas = state->set.replicas, allows;
	_cleanup_free_ char *text = NULL;
	struct finding *finding;

	if (!state->budget.known || !state->budget.exists || replicas < 1)
		return;
	if (budget_allows(&state->budget.budget, replicas + state->budget.siblings + state->budget.others) == 0)
		report_blocked_servers(diagnosis);
	allows = budget_allows(&state->budget.budget, replicas + state->budget.others);
	allows = allows < replicas ? allows : replicas;
	if (replicas < 3 || allows <= (replicas - 1) / 2)
		return;
	text = budget_text(&state->budget.budget);
	finding = diagnosis_add(diagnosis, FINDING_BUDGET_PERMISSIVE, NULL,
	                        "%s allows the eviction of %" PRId64 " of %" PRId64 " servers at once", text, allows,
	                        replicas);
	finding_set_cause(finding, "the cluster tolerates the loss of only %" PRId64 " of its servers",
	                  (replicas - 1) / 2);
	fix_server_budget(diagnosis, finding);
}

static const char *eviction_cost(const struct cluster_state *state, const struct inventory_workload *workload)
{
	const struct inventory_webhook *webhook = inventory_own_webhook(&state->inventory, state->namespace_name);

	if (workload->desired > 1)
		return "would stop only one of its pods at a time";
	if (workload->component != COMPONENT_INJECTOR)
		return "of its only pod would interrupt it until the new pod is ready";
	if (webhook && webhook->fails_closed)
		return "of the only injector would make its webhook reject new pods until it is ready again";
	return "of the only injector would stop sidecar injection until it is ready again";
}

/* For one or two injectors, the chart sets maxUnavailable to 0 unless minAvailable overrides it. */
static const char *chart_values(const struct other_budget *other, const struct inventory_workload *workload)
{
	if (!other->is_of_chart || workload->component != COMPONENT_INJECTOR)
		return NULL;
	if (workload->desired > 1)
		return "connectInject.disruptionBudget.minAvailable=1";
	return "connectInject.replicas=2,connectInject.disruptionBudget.minAvailable=1";
}

static void report_blocked_workload(struct diagnosis *diagnosis, const struct other_budget *other,
                                    const struct inventory_workload *workload)
{
	const char *values = chart_values(other, workload), *cost = eviction_cost(diagnosis->state, workload);
	const char *owner = other->owner.title;
	_cleanup_free_ char *text = budget_text(&other->budget);
	struct finding *finding = diagnosis_add(diagnosis, FINDING_BUDGET_BLOCKING, NULL, "%s allows no eviction of %s",
	                                        text, workload->name);

	finding_set_cause(finding, DRAINS_HANG "%s", cost);
	if (str_equal(owner, diagnosis->state->owner.title) && remedy_owner(diagnosis, values, BUDGET_FIELD, finding))
		return;
	if (values)
		finding_set_cause(finding, DRAINS_HANG "%s; set %s in the values of %s", cost, values,
		                  owner ? owner : "the chart");
	else if (owner)
		finding_set_cause(finding, DRAINS_HANG "%s; set " BUDGET_FIELD " in the chart or manifests of %s", cost,
		                  owner);
	if (owner)
		remedy_explain(finding);
	else
		patch_budget(&other->budget, finding);
}

/* A drain does not evict the pods of a DaemonSet. */
static bool protects(const struct cluster_state *state, const struct kube_budget *budget,
                     const struct inventory_workload *workload)
{
	if (!workload->template || workload->desired < 1 || str_starts_with(workload->name, "daemonset/"))
		return false;
	return str_equal(workload->namespace_name, state->namespace_name) &&
	       kube_selector_matches(budget->selector, json_at(workload->template, "metadata.labels"));
}

static void check_other_budgets(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;

	ARRAY_FOR_EACH (other, state->budget.other_budgets, state->budget.other_budget_count) {
		const struct inventory_workload *first = NULL;
		int64_t pods = 0;

		ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
			if (protects(state, &other->budget, workload)) {
				first = first ? first : workload;
				pods += workload->desired;
			}
		if (other->expected_pods > pods && other->expected_pods <= INT32_MAX)
			pods = other->expected_pods;
		if (first && budget_allows(&other->budget, pods) == 0)
			report_blocked_workload(diagnosis, other, first);
	}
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
	{ .cluster = check_other_budgets },
	{ .cluster = check_budgets_overlap },
	{ 0 },
};
