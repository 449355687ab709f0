/* Findings whose remedy must last: the page `move`, a missing join address, and addresses that are pod names. */
#include <criterion/criterion.h>

#include "consul/observe/discovery/workload.h"
#include "consul/health/diagnosis.h"
#include "consul/model/catalog/judge.h"
#include "unit/consul/sample.h"
#include "unit/parsed.h"
#include "util/json.h"
#include "util/mem.h"

static struct cluster_state state;
static struct assessment assessment;

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(lasting, .fini = end);

static const struct finding *find(const char *code)
{
	assessment_release(&assessment);
	assess(&state, &assessment);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count)
		if (str_equal(finding->kind->code, code))
			return finding;
	return NULL;
}

static const struct finding *require(const char *code)
{
	static const struct finding none = { 0 };
	const struct finding *finding = find(code);

	cr_assert_not_null(finding, "%s is not reported", code);
	return finding ? finding : &none;
}

Test(lasting, a_guess_never_replaces_an_observed_cause)
{
	struct finding finding = { 0 };

	finding_guess(&finding, "first guess");
	finding_set_cause(&finding, "observed");
	finding_guess(&finding, "second guess");
	cr_expect_str_eq(finding.cause, "observed");
	cr_expect_eq(finding.basis, CAUSE_SEEN);
	free(finding.cause);
}

/* ------------------------------------------------------------------------------------------------ move */

static void init_single_server(const char *image)
{
	sample_init(&state, 1);
	sample_keep_data(&state, 0, DATA_VOLUME_POD);
	replace_string(&state.servers[0].pod.containers[0].image, xstrdup(image));
	replace_string(&state.servers[0].view.members[0].datacenter, xstrdup("east"));
}

Test(lasting, the_findings_of_a_deployment_lead_to_the_move)
{
	init_single_server("consul:1.15");
	state.set.workload = KUBE_DEPLOYMENT;
	cr_expect_str_eq(require("CON551")->command, "kubectl consul explain move");
	cr_expect_str_eq(require("CON551")->permanent_command,
	                 "kubectl consul deploy -n ns --name consul-cluster --image consul:1.15 --datacenter east");
	cr_expect_str_eq(require("CON501")->command, "kubectl consul explain move");
	cr_expect_str_eq(require("CON115")->command, "kubectl consul snapshot save -n ns --name consul consul.snap");
	cr_expect(strstr(require("CON115")->permanent, "kubectl consul explain move"));
}

Test(lasting, the_first_command_of_the_move_keeps_the_acls)
{
	init_single_server("registry:5000/consul:1.15.4");
	state.servers[0].view.self.acls_enabled = 1;
	cr_expect_str_eq(require("CON115")->permanent_command,
	                 "kubectl consul deploy -n ns --name consul-cluster --image registry:5000/consul:1.15.4 "
	                 "--datacenter east");
	state.servers[0].view.self.acls_enabled = 0;
	cr_expect(str_ends_with(require("CON115")->permanent_command, "--datacenter east --no-acls"));
	state.owner.is_chart = true;
	cr_expect_null(require("CON115")->permanent);
}

Test(lasting, finds_the_workloads_of_all_servers_in_a_namespace)
{
	_cleanup_json_ cJSON *pods = parsed_yaml(
	    "{items: [{metadata: {name: a-0, ownerReferences: [{kind: StatefulSet, name: a, controller: true}]}, spec: "
	    "{containers: [{name: consul, image: consul, args: [agent, -server]}]}}, {metadata: {name: b-x, "
	    "ownerReferences: [{kind: DaemonSet, name: b, controller: true}]}, spec: {containers: [{name: consul, "
	    "image: consul, args: [agent]}]}}]}");
	_cleanup_strv_ struct strv names = STRV_INIT;

	workload_list_servers(pods, NULL, &names);
	cr_expect(names.count == 1 && strv_contains(&names, "a"));
}

/* ---------------------------------------------------------------------------------------- join address */

Test(lasting, a_missing_join_address_is_reported_although_the_servers_have_joined)
{
	struct self *self;

	sample_init(&state, 3);
	self = &state.servers[1].view.self;
	cr_expect_null(find("CON326"), "the settings were not read");
	self->loaded = parsed_yaml("{RetryJoinLAN: [], StartJoinAddrsLAN: []}");
	cr_expect_str_eq(require("CON326")->message,
	                 "consul-1 has no retry_join, and may not rejoin the cluster after a restart");
	cr_expect_eq(assessment.verdict, VERDICT_HEALTHY);
	cJSON_AddItemToArray(json_member(self->loaded, "StartJoinAddrsLAN"), json_string("consul"));
	cr_expect_null(find("CON326"));
}

static bool advises_partition(void)
{
	const struct finding *finding = require("CON326");

	ARRAY_FOR_EACH (evidence, finding->evidence, finding->evidence_count)
		if (strstr(evidence->text, "set a partition first"))
			return true;
	return false;
}

Test(lasting, an_edit_that_kubernetes_would_roll_out_needs_a_partition)
{
	sample_init(&state, 3);
	state.servers[1].view.self.loaded = parsed_yaml("{RetryJoinLAN: [], StartJoinAddrsLAN: []}");
	replace_string(&state.set.update_strategy, xstrdup("RollingUpdate"));
	cr_expect(advises_partition());
	cr_expect(require("CON326")->is_lookup, "opening an editor does not end the finding");
	state.set.partition = 3;
	cr_expect_not(advises_partition());
	state.set.partition = 0;
	replace_string(&state.set.update_strategy, xstrdup("OnDelete"));
	cr_expect_not(advises_partition());
}

/* ------------------------------------------------------------------------------------------- pod names */

/* Judges one failing instance of "orders", while the pod shop/orders-x runs at 10.1.0.9. */
static void add_failing_instance(const char *address)
{
	_cleanup_json_ cJSON *pod = parsed_yaml("{metadata: {name: orders-x, namespace: shop}, spec: {nodeName: n1}, "
	                                        "status: {phase: Running, podIP: 10.1.0.9, hostIP: 192.168.0.1}}");
	_cleanup_(pod_index_release) struct pod_index index = { .has_all_pods = true };
	_cleanup_(catalog_release) struct catalog catalog = { 0 };
	struct client_access *clients = &state.diagnostics.clients;
	static char node_name[] = "consul-0";
	struct catalog_node node = { .name = node_name, .has_agent = true, .has_live_agent = true };

	sample_init(&state, 3);
	pod_index_add_pod(&index, pod);
	pod_index_sort(&index);
	*ARRAY_PUSH(catalog.entries, catalog.count) = (struct catalog_entry){ .node = &node,
		                                                              .id = xstrdup("orders-8080"),
		                                                              .group = xstrdup("orders"),
		                                                              .address = xstrdup(address),
		                                                              .is_critical = true,
		                                                              .is_failing = true };
	catalog_judge(&catalog, &index, &(struct user_word){ 0 }, NULL);
	catalog_count(&catalog, &state.diagnostics.instances);
	*ARRAY_PUSH(clients->unhealthy, clients->unhealthy_count) =
	    (struct unhealthy_service){ .name = xstrdup("orders"), .instances = 1 };
}

Test(lasting, the_name_of_a_running_pod_explains_an_unhealthy_service)
{
	add_failing_instance("orders-x");
	cr_expect_str_eq(require("CON617")->message, "the registered address of orders is the name of a pod");
	cr_expect_neq(require("CON608")->cause_id, 0);
	cr_expect_null(find("CON604"));
}

Test(lasting, an_unhealthy_service_with_a_running_pod_does_not_lead_to_reap)
{
	add_failing_instance("10.1.0.9");
	cr_expect_null(find("CON617"));
	cr_expect_str_eq(require("CON608")->command, "kubectl consul explain service-unhealthy");
}

Test(lasting, an_unhealthy_service_without_a_pod_leads_to_reap)
{
	add_failing_instance("orders-gone");
	cr_expect_null(find("CON617"));
	cr_expect(strstr(require("CON608")->command, "kubectl consul reap --services"));
}
