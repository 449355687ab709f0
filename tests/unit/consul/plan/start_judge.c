/* The one decision whether a pod can start, from facts that no server has sent. */
#include <criterion/criterion.h>

#include "consul/plan/start/judge.h"
#include "unit/parsed.h"

#define HOST_PORT  "{spec: {containers: [{name: consul, ports: [{hostPort: 8300}]}]}}"
#define TWO_NODES  "[{metadata: {name: a}}, {metadata: {name: b}}]"
#define CLOUD_NODE "[{metadata: {name: a}, spec: {providerID: 'aws:///a/i-1'}}]"
#define PORT_USER                                                                                                      \
	"[{metadata: {namespace: other, name: p}, spec: {nodeName: b, containers: [{ports: [{hostPort: 8300}]}]}}]"
#define DEFAULT_CLASS(name)                                                                                            \
	"{metadata: {name: " name ", annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}, "            \
	"provisioner: csi}"
#define CLOSED "[{metadata: {name: closed, namespace: ns}, spec: {podSelector: {}}}]"

static struct start_question question;
static struct start_facts facts;
static struct start_verdict verdict;
static struct cluster_state state;
static struct strv names;
static cJSON *kept;

static const cJSON *yaml(const char *text)
{
	cJSON *json = parsed_yaml(text);

	cJSON_AddItemToArray(kept, json);
	return json;
}

static void set_up(void)
{
	kept = cJSON_CreateArray();
	question.target.namespace_name = "ns";
	question.workload = yaml("{metadata: {name: consul}}");
	question.template = yaml("{spec: {}}");
}

static void tear_down(void)
{
	start_verdict_release(&verdict);
	start_facts_release(&facts);
	cluster_state_release(&state);
	strv_release(&names);
	cJSON_Delete(kept);
}

TestSuite(start_judge, .init = set_up, .fini = tear_down);

static struct start_fact read_fact(const char *text)
{
	return (struct start_fact){ .state = START_FACT_READ, .json = yaml(text) };
}

static struct start_fact with_gap(enum start_fact_state fact_state, const char *request, enum err_kind kind)
{
	_cleanup_err_ struct err cause = ERR_INIT;

	err_set(&cause, kind, "no");
	gaps_add(&facts.gaps, GAP_POD_START, request, &cause, NULL);
	return (struct start_fact){ .state = fact_state, .request = request };
}

static struct start_fact denied_fact(const char *request)
{
	return with_gap(START_FACT_UNREAD, request, ERR_FORBIDDEN);
}

static struct start_fact truncated_fact(const char *request, const char *text)
{
	struct start_fact fact = with_gap(START_FACT_TRUNCATED, request, ERR_TOO_LARGE);

	fact.json = yaml(text);
	return fact;
}

/* Judges again, and returns the blocker with this cause, or NULL. */
static const struct start_blocker *judge(unsigned topics, enum start_blocker_cause cause)
{
	question.topics = topics;
	start_verdict_release(&verdict);
	verdict = start_judge(&question, &facts);
	return start_verdict_find(&verdict, cause);
}

static void expect_only_gap(const char *subject)
{
	cr_assert_eq(verdict.blockers.gaps.count, 1);
	cr_expect_str_eq(verdict.blockers.gaps.items[0].subject, subject);
}

static void reject_pod(enum kube_admission result)
{
	facts.admission = (struct start_admission){ .pod.state = START_FACT_ABSENT, .result = result, .reason = "no" };
}

static void replace_one_claim(void)
{
	struct kube_claim *claim = ARRAY_PUSH(state.claims, state.claim_count);

	claim->name = xstrdup("data-consul-0");
	strv_add(&names, claim->name);
	question.state = &state;
	question.claims.replaced = &names;
}

Test(start_judge, an_absent_object_blocks_and_an_unread_object_is_a_gap)
{
	struct start_reference *reference = ARRAY_PUSH(facts.references, facts.reference_count);

	kube_needs_of(yaml("{volumes: [{secret: {secretName: s, items: [{key: k}]}}]}"), &facts.needs);
	reference->need = &facts.needs.items[0];
	reference->object.state = START_FACT_ABSENT;
	cr_assert_not_null(judge(START_REFERENCES, BLOCKED_BY_MISSING_OBJECT));
	cr_expect_str_eq(verdict.blockers.items[0].object, "secret/s");
	reference->object = read_fact("{data: {other: ''}}");
	cr_expect_not_null(judge(START_REFERENCES, BLOCKED_BY_MISSING_KEY));
	reference->object = denied_fact("get secrets");
	judge(START_REFERENCES, BLOCKED_BY_MISSING_OBJECT);
	cr_expect_eq(verdict.blockers.count, 0);
	expect_only_gap("get secrets");
}

Test(start_judge, ignores_the_facts_of_other_topics)
{
	reject_pod(KUBE_ADMISSION_REFUSED);
	facts.nodes = denied_fact("list nodes");
	cr_expect_null(judge(START_REFERENCES, BLOCKED_BY_ADMISSION));
	cr_expect_eq(verdict.blockers.gaps.count, 0);
}

Test(start_judge, a_missing_service_account_blocks_unless_it_will_be_created)
{
	reject_pod(KUBE_ADMISSION_NO_ACCOUNT);
	question.change = START_SAME_TEMPLATE;
	cr_expect_not_null(judge(START_ADMISSION, BLOCKED_BY_MISSING_ACCOUNT));
	question.change = START_NEW_WORKLOAD;
	cr_expect_null(judge(START_ADMISSION, BLOCKED_BY_MISSING_ACCOUNT), "Kubernetes creates the default account");
	question.change = START_NEW_TEMPLATE;
	question.template = yaml("{spec: {serviceAccountName: own}}");
	cr_expect_not_null(judge(START_ADMISSION, BLOCKED_BY_MISSING_ACCOUNT));
	strv_add(&names, "serviceaccount/own");
	question.provided = &names;
	cr_expect_null(judge(START_ADMISSION, BLOCKED_BY_MISSING_ACCOUNT));
}

Test(start_judge, an_exhausted_quota_blocks_only_additional_pods)
{
	reject_pod(KUBE_ADMISSION_NO_ROOM);
	question.change = START_NEW_WORKLOAD;
	cr_assert_not_null(judge(START_ADMISSION, BLOCKED_BY_QUOTA));
	cr_expect_eq(verdict.blockers.items[0].room, 0);
	question.change = START_SAME_TEMPLATE;
	state.set.replicas = 3;
	question.state = &state;
	cr_assert_not_null(judge(START_ADMISSION, BLOCKED_BY_QUOTA));
	cr_expect_eq(verdict.blockers.items[0].kind, BLOCKER_GROWTH);
	cr_expect_eq(verdict.blockers.items[0].room, 3);
	question.change = START_NEW_TEMPLATE;
	cr_expect_null(judge(START_ADMISSION, BLOCKED_BY_QUOTA));
}

Test(start_judge, a_partial_template_may_be_invalid_but_not_forbidden)
{
	reject_pod(KUBE_ADMISSION_REFUSED);
	question.is_partial = true;
	cr_expect_not_null(judge(START_ADMISSION, BLOCKED_BY_ADMISSION));
	facts.admission.is_invalid = true;
	cr_expect_null(judge(START_ADMISSION, BLOCKED_BY_ADMISSION));
	question.is_partial = false;
	cr_expect_not_null(judge(START_ADMISSION, BLOCKED_BY_ADMISSION));
}

Test(start_judge, the_security_level_decides_only_without_a_dry_run)
{
	question.template = yaml(HOST_PORT);
	facts.namespace_object = read_fact("{metadata: {labels: {" POD_SECURITY_LABEL ": baseline}}}");
	facts.admission.result = KUBE_ADMITTED;
	cr_expect_null(judge(START_ADMISSION | START_NAMESPACE, BLOCKED_BY_SECURITY_LEVEL));
	facts.admission =
	    (struct start_admission){ .pod = denied_fact("create pods"), .result = KUBE_ADMISSION_UNKNOWN };
	cr_expect_not_null(judge(START_ADMISSION | START_NAMESPACE, BLOCKED_BY_SECURITY_LEVEL));
	expect_only_gap("create pods");
}

Test(start_judge, a_truncated_list_of_nodes_proves_capacity_but_no_shortage)
{
	question.template = yaml(HOST_PORT);
	facts.nodes = truncated_fact("list nodes", TWO_NODES);
	question.replicas = 2;
	cr_expect_null(judge(START_NODES, BLOCKED_BY_TOO_FEW_NODES));
	cr_expect_eq(verdict.blockers.gaps.count, 0);
	question.replicas = 3;
	cr_expect_null(judge(START_NODES, BLOCKED_BY_TOO_FEW_NODES));
	expect_only_gap("list nodes");
	facts.nodes = read_fact(TWO_NODES);
	cr_assert_not_null(judge(START_NODES, BLOCKED_BY_TOO_FEW_NODES));
	cr_expect_not(verdict.blockers.items[0].is_transient);
}

Test(start_judge, unread_nodes_are_no_shortage_and_a_cloud_may_add_nodes)
{
	question.template = yaml(HOST_PORT);
	question.replicas = 3;
	facts.nodes = denied_fact("list nodes");
	cr_expect_null(judge(START_NODES, BLOCKED_BY_NO_NODE));
	expect_only_gap("list nodes");
	facts.nodes = read_fact(CLOUD_NODE);
	cr_assert_not_null(judge(START_NODES, BLOCKED_BY_TOO_FEW_NODES));
	cr_expect(verdict.blockers.items[0].is_transient);
}

Test(start_judge, a_port_conflict_in_a_truncated_list_of_pods_counts)
{
	question.template = yaml(HOST_PORT);
	question.replicas = START_ANY_REPLICAS;
	question.state = &state;
	facts.nodes = read_fact(TWO_NODES);
	facts.all_pods = truncated_fact("list pods in all namespaces", PORT_USER);
	cr_assert_not_null(judge(START_NODES | START_HOST_PORTS, BLOCKED_BY_TOO_FEW_NODES));
	cr_expect_eq(verdict.blockers.items[0].room, 1);
	expect_only_gap("list pods in all namespaces");
}

Test(start_judge, a_port_conflict_can_remove_a_required_zone)
{
	question.template =
	    yaml("{spec: {containers: [{ports: [{hostPort: 8300}]}], affinity: {podAntiAffinity: "
	         "{requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: {}}]}}}}");
	question.replicas = 2;
	facts.nodes = read_fact("[{metadata: {name: a, labels: {zone: x}}}, {metadata: {name: b, labels: {zone: z}}}, "
	                        "{metadata: {name: c, labels: {zone: x}}}]");
	facts.all_pods = read_fact(PORT_USER);
	cr_expect_null(judge(START_NODES, BLOCKED_BY_TOO_FEW_NODES));
	cr_expect_not_null(judge(START_NODES | START_HOST_PORTS, BLOCKED_BY_TOO_FEW_NODES));
}

Test(start_judge, policies_block_unobserved_servers_only_if_their_own_policy_is_removed)
{
	facts.policies = read_fact(CLOSED);
	cr_assert_not_null(judge(START_NETWORK, BLOCKED_BY_POLICY));
	cr_expect(verdict.blockers.items[0].is_transient);
	question.removed_policies = yaml("[{metadata: {name: consul-servers}}]");
	cr_assert_not_null(judge(START_NETWORK, BLOCKED_BY_POLICY));
	cr_expect_not(verdict.blockers.items[0].is_transient);
	question.removed_policies = yaml(CLOSED);
	cr_expect_null(judge(START_NETWORK, BLOCKED_BY_POLICY));
}

Test(start_judge, unread_policies_are_a_gap_and_an_absent_api_is_not)
{
	question.applied_policies = yaml(CLOSED);
	facts.policies = denied_fact("list networkpolicies");
	cr_expect_null(judge(START_NETWORK, BLOCKED_BY_POLICY));
	expect_only_gap("list networkpolicies");
	facts.policies.state = START_FACT_ABSENT;
	cr_expect_null(judge(START_NETWORK, BLOCKED_BY_POLICY));
	cr_expect_eq(verdict.blockers.gaps.count, 0);
}

Test(start_judge, several_default_classes_block_a_replacement_before_kubernetes_1_26)
{
	replace_one_claim();
	question.claims.count = 1;
	facts.classes = read_fact("[" DEFAULT_CLASS("a") "," DEFAULT_CLASS("b") "]");
	facts.version = read_fact("{major: '1', minor: '25+'}");
	cr_expect_not_null(judge(START_VOLUMES, BLOCKED_BY_SEVERAL_DEFAULTS));
	facts.version = read_fact("{major: '1', minor: '26'}");
	cr_expect_null(judge(START_VOLUMES, BLOCKED_BY_SEVERAL_DEFAULTS));
	facts.version = denied_fact("get /version");
	cr_expect_null(judge(START_VOLUMES, BLOCKED_BY_SEVERAL_DEFAULTS));
	expect_only_gap("get /version");
}

Test(start_judge, too_few_volumes_are_final_only_if_data_is_deleted)
{
	question.claims = (struct start_claims){ .spec.class = "", .count = 1 };
	facts.classes = denied_fact("list storageclasses");
	facts.volumes = read_fact("[]");
	cr_assert_not_null(judge(START_VOLUMES, BLOCKED_BY_TOO_FEW_VOLUMES));
	cr_expect(verdict.blockers.items[0].is_transient);
	replace_one_claim();
	cr_assert_not_null(judge(START_VOLUMES, BLOCKED_BY_TOO_FEW_VOLUMES), "a PVC without a class needs no classes");
	cr_expect_not(verdict.blockers.items[0].is_transient);
}

Test(start_judge, unread_volumes_matter_only_if_the_class_creates_none)
{
	question.claims.count = 1;
	facts.classes = read_fact("[" DEFAULT_CLASS("a") "]");
	facts.volumes = denied_fact("list persistentvolumes");
	cr_expect_null(judge(START_VOLUMES, BLOCKED_BY_TOO_FEW_VOLUMES));
	cr_expect_eq(verdict.blockers.gaps.count, 0);
	question.claims.spec.class = "";
	cr_expect_null(judge(START_VOLUMES, BLOCKED_BY_TOO_FEW_VOLUMES));
	expect_only_gap("list persistentvolumes");
}
