/* NetworkPolicies that deny Consul's connections: what health reports, and when a server is not stopped. */
#include <criterion/criterion.h>

#include "consul/plan/start_guard.h"
#include "consul/plan/start/judge.h"
#include "unit/consul/sample.h"
#include "unit/parsed.h"
#include "util/json.h"

#define OLD "2020-01-01T00:00:00Z"
#define NEW "2030-01-01T00:00:00Z"

#define POLICY(name, space, created, spec)                                                                             \
	"{metadata: {name: " name ", namespace: " space ", creationTimestamp: '" created "'}, spec: {" spec "}}"
#define CLOSED(created)  POLICY("closed", "ns", created, "podSelector: {}")
#define ALLOW(peer)      POLICY("allow", "ns", OLD, "podSelector: {}, ingress: [{from: [" peer "]}]")
#define SERVERS          "{podSelector: {matchLabels: {app: server}}}"
#define NAMESPACE(label) "{namespaceSelector: {matchLabels: {" label "}}}"
#define OWN_VALUES       "{metadata: {annotations: {kubectl-consul/values: '{\"networkPolicy\":{}}'}}}"

static struct cluster_state state;
static struct network_policies *const policies = &state.diagnostics.policies;
static struct assessment assessment;

static void begin(void)
{
	sample_init(&state, 3);
	policies->servers = parsed_yaml("{metadata: {labels: {app: server}}}");
}

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(policies, .init = begin, .fini = end);

/* Returns the message of the finding, or "". */
static const char *report(const char *items, enum finding_id kind)
{
	cJSON_Delete(policies->items);
	policies->items = parsed_yaml(items);
	assessment_release(&assessment);
	assess(&state, &assessment);
	cr_expect_eq(assessment.verdict, VERDICT_HEALTHY);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count)
		if (finding_is(finding, kind))
			return finding->message;
	return "";
}

static struct inventory_workload *add_agents(const char *namespace_name)
{
	struct inventory_workload *agents = ARRAY_PUSH(state.inventory.workloads, state.inventory.count);

	*agents = (struct inventory_workload){ .namespace_name = xstrdup(namespace_name),
		                               .name = xstrdup("daemonset/a"),
		                               .desired = 2,
		                               .ready = 2,
		                               .template = parsed_yaml("{metadata: {labels: {app: agent}}}") };
	return agents;
}

Test(policies, warns_if_the_servers_are_isolated)
{
	cr_expect_str_eq(report("[" CLOSED(NEW) "]", FINDING_POLICY_BLOCKS_SERVERS),
	                 "NetworkPolicy closed denies 8300/TCP, 8301/TCP and 8301/UDP between the servers");
	cr_expect(strstr(sample_finding(&assessment, "policy-blocks-servers")->cause, "was not checked"));
	cr_expect_str_empty(report("[" CLOSED(NEW) "," ALLOW(SERVERS) "]", FINDING_POLICY_BLOCKS_SERVERS));
	cr_expect_str_empty(report("[]", FINDING_POLICY_BLOCKS_SERVERS));
}

Test(policies, restores_a_deleted_policy_of_deploy)
{
	policies->has_own = true;
	report("[" CLOSED(OLD) "]", FINDING_POLICY_BLOCKS_SERVERS);
	cr_expect_str_eq(sample_finding(&assessment, "policy-blocks-servers")->command, "kubectl consul deploy -n ns");
}

Test(policies, names_each_direction_of_the_agents)
{
	struct inventory_workload *agents = add_agents("ns");

	cr_expect_str_eq(
	    report("[" ALLOW(SERVERS) "]", FINDING_POLICY_BLOCKS_AGENTS),
	    "daemonset/a: NetworkPolicy allow denies 8300/TCP, 8301/TCP and 8301/UDP from its agents to the "
	    "servers, and 8301/TCP and 8301/UDP between its agents");
	cr_expect_str_eq(sample_finding(&assessment, "policy-blocks-agents")->workload, "daemonset/a");
	cr_expect_str_empty(report("[" ALLOW("{podSelector: {}}") "]", FINDING_POLICY_BLOCKS_AGENTS));
	json_set(agents->template, "spec", parsed_yaml("{hostNetwork: true}"));
	cr_expect_str_empty(report("[" ALLOW(SERVERS) "]", FINDING_POLICY_BLOCKS_AGENTS));
}

Test(policies, evaluates_both_namespaces)
{
#define FROM_SHOP "[" ALLOW(SERVERS "," NAMESPACE("kubernetes.io/metadata.name: shop")) "]"
	add_agents("shop");
	cr_expect(strstr(report("[" ALLOW("{podSelector: {}}") "]", FINDING_POLICY_BLOCKS_AGENTS), "to the servers"));
	cr_expect(*report("[" ALLOW(NAMESPACE("kubernetes.io/metadata.name: ns")) "]", FINDING_POLICY_BLOCKS_AGENTS));
	cr_expect_str_empty(report("[" ALLOW(NAMESPACE("team: a")) "]", FINDING_POLICY_BLOCKS_AGENTS));
	cr_expect_str_empty(report(FROM_SHOP, FINDING_POLICY_BLOCKS_AGENTS));
	policies->foreign =
	    parsed_yaml("[" POLICY("own", "shop", OLD, "podSelector: {}, ingress: [{from: [{podSelector: {}}]}]") "]");
	cr_expect_str_eq(
	    report(FROM_SHOP, FINDING_POLICY_BLOCKS_AGENTS),
	    "daemonset/a in namespace shop: NetworkPolicy own denies 8301/TCP and 8301/UDP from the servers to "
	    "its agents");
}

/* Returns whether consul-2 may not be restarted. The running pod consul-0 has the label app with this value. */
static bool refuses(const char *items, const char *set_yaml, const char *app)
{
	_cleanup_free_ char *pod = xasprintf("[{metadata: {name: consul-0, labels: {app: %s}}}]", app);
	_cleanup_json_ cJSON *list = parsed_yaml(items), *set = parsed_yaml(set_yaml), *pods = parsed_yaml(pod);
	_cleanup_free_ char *subject = xstrdup("consul-2");
	const struct goal goal = { .kind = GOAL_ROLLOUT };
	const struct step step = { .kind = STEP_RESTART, .subject = subject };
	const struct start_question question = { .topics = START_NETWORK,
		                                 .target = cluster_state_target(&state),
		                                 .workload = set,
		                                 .template = policies->servers,
		                                 .state = &state };
	const struct start_facts facts = { .pods = { START_FACT_READ, pods, "list pods" },
		                           .policies = { START_FACT_READ, list, "list networkpolicies" } };
	_cleanup_start_verdict_ struct start_verdict verdict = start_judge(&question, &facts);
	_cleanup_err_ struct err err = ERR_INIT;

	start_blockers_release(&state.blockers);
	state.blockers = verdict.blockers;
	verdict.blockers = (struct start_blockers){ 0 };
	return start_guard_guard_step(&state, &goal, &step, &err) < 0;
}

Test(policies, a_server_is_stopped_only_if_one_has_joined_under_the_policy)
{
	cr_expect(refuses("[" CLOSED(NEW) "]", "{}", "server"));
	cr_expect_not(refuses("[" CLOSED(OLD) "]", "{}", "server"));
	cr_expect(strstr(state.blockers.items[0].text, "consul-0 started after they were last changed"));
	cr_expect_not(refuses("[" CLOSED(NEW) "," ALLOW(SERVERS) "]", "{}", "server"));
	cr_expect_eq(state.blockers.count, 0);
}

Test(policies, a_server_that_joined_under_other_conditions_proves_nothing)
{
	cr_expect(refuses("[" CLOSED(OLD) "]", OWN_VALUES, "server"));
	cr_expect(refuses("[" POLICY("p", "ns", OLD, "podSelector: {matchLabels: {app: server}}") "]", "{}", "former"));
	cr_expect(refuses("[{metadata: {name: edited, creationTimestamp: '" OLD "', managedFields: [{time: '" NEW
	                  "', fieldsV1: {'f:spec': {}}}]}, spec: {podSelector: {}}}]",
	                  "{}", "server"));
}

Test(policies, a_policy_prevents_a_drill_but_not_a_recovery)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert(refuses("[" CLOSED(NEW) "]", "{}", "server"));
	cr_expect_lt(start_guard_guard_crash(&state, &state.servers[0], &err), 0);
	err_release(&err);
	sample_no_leader(&state);
	cr_expect_eq(start_guard_guard_crash(&state, &state.servers[0], &err), 0);
}
