/* Which PodDisruptionBudgets select the servers, and what health says of them. */
#include "consul/observe/pdb.h"

#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "util/json.h"
#include "util/mem.h"

#define POD(name, app) "{\"metadata\":{\"name\":\"" name "\",\"labels\":{\"app\":\"" app "\",\"pod\":\"" name "\"}}}"
#define SERVERS        POD("consul-0", "consul") "," POD("consul-1", "consul") "," POD("consul-2", "consul")
#define OTHERS         POD("web-0", "web") "," POD("web-1", "web")
#define BUDGET(name, selector, size)                                                                                   \
	"{\"metadata\":{\"name\":\"" name "\"},\"spec\":{\"selector\":" selector "," size "}}"
#define OWN  BUDGET("consul", "{\"matchLabels\":{\"app\":\"consul\"}}", "\"maxUnavailable\":1")
#define WIDE BUDGET("all", "{}", "\"maxUnavailable\":1")

static void find(struct cluster_state *snapshot, const char *budgets, const char *pods, bool old_policy)
{
	_cleanup_free_ char *budget_text = xasprintf("{\"items\":[%s]}", budgets);
	_cleanup_free_ char *pod_text = xasprintf("{\"items\":[%s]}", pods);
	_cleanup_json_ cJSON *budget_list = cJSON_Parse(budget_text), *pod_list = cJSON_Parse(pod_text);
	_cleanup_json_ cJSON *labels = cJSON_Parse("{\"app\":\"consul\"}");
	const struct pdb_input input = {
		.budgets = budget_list, .old_policy = old_policy, .pods = pod_list, .template_labels = labels
	};

	cr_assert(budget_list && pod_list);
	sample_init(snapshot, 3);
	kube_budget_release(&snapshot->budget.budget);
	snapshot->budget = (struct pdb_state){ 0 };
	pdb_find(&input, snapshot);
	cr_assert(snapshot->budget.known, "%s", snapshot->gaps.items[0].err.message);
}

static void expect(const char *budgets, const char *pods, bool old_policy, const char *judgement)
{
	struct cluster_state snapshot;

	find(&snapshot, budgets, pods, old_policy);
	sample_expect(&snapshot, judgement);
}

Test(budget, which_one_protects_the_servers)
{
	expect(OWN, SERVERS, false, "HEALTHY");
	expect("", SERVERS, false, "HEALTHY budget-missing");
	/* An empty selector is every pod in policy/v1, and none in v1beta1. */
	expect(WIDE, SERVERS "," OTHERS, false, "HEALTHY");
	expect(WIDE, SERVERS "," OTHERS, true, "HEALTHY budget-missing");
	expect(BUDGET("b", "{\"matchExpressions\":[{\"key\":\"app\",\"operator\":\"In\",\"values\":[\"consul\"]}]}",
	              "\"maxUnavailable\":1"),
	       SERVERS, false, "HEALTHY");
	expect(BUDGET("b", "{\"matchExpressions\":[{\"key\":\"app\",\"operator\":\"NotIn\",\"values\":[\"consul\"]}]}",
	              "\"maxUnavailable\":1"),
	       SERVERS "," OTHERS, false, "HEALTHY budget-missing");
	/* Of five pods three may go: that can be all the servers. */
	expect(BUDGET("all", "{}", "\"minAvailable\":2"), SERVERS "," OTHERS, false, "HEALTHY budget-permissive");
	/* No pod yet: the template's labels. */
	expect(OWN, OTHERS, false, "HEALTHY");
}

Test(budget, two_for_one_pod)
{
	struct cluster_state snapshot;

	find(&snapshot, WIDE "," OWN, SERVERS "," OTHERS, false);
	sample_check_finding(&snapshot, "budgets-overlap",
	                     "2 PodDisruptionBudgets select consul-0, consul-1 and consul-2: consul and all",
	                     "Kubernetes does not evict a pod that two budgets select, so every drain of their nodes "
	                     "fails; budget all also selects other pods, so edit its selector to exclude the servers",
	                     "kubectl edit poddisruptionbudget all -n ns");
	cluster_state_release(&snapshot);

	find(&snapshot, OWN "," BUDGET("one", "{\"matchLabels\":{\"pod\":\"consul-1\"}}", "\"maxUnavailable\":0"),
	     SERVERS, false);
	sample_check_finding(
	    &snapshot, "budgets-overlap", "2 PodDisruptionBudgets select consul-1: consul and one",
	    "Kubernetes does not evict a pod that two budgets select, so every drain of its node fails",
	    "kubectl delete poddisruptionbudget one -n ns");
	sample_expect(&snapshot, "HEALTHY budgets-overlap");
}
