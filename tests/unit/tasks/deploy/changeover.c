/* The stages and objects of a change of nodeAddresses and hostPorts. The servers are not observed. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/manifest/clients.h"
#include "consul/manifest/host_ports.h"
#include "keeping_server.h"
#include "util/json.h"
#include "util/mem.h"

#define PODS_PATH "/api/v1/namespaces/ns/pods"
#define PORTS     "\"hostPorts\": {\"rpc\": 18300, \"gossip\": 18301, \"wanGossip\": 18302, \"agentGossip\": 18311}"
#define POLICY    "\"networkPolicy\": {}"
#define ON        "\"nodeAddresses\": true"
#define OFF       "\"nodeAddresses\": false"

static struct fixture fixture;
static struct deploy_request request;
static cJSON *values;

static void set_values(const char *text)
{
	cJSON_Delete(values);
	values = cJSON_Parse(text);
	cr_assert_not_null(values, "%s", text);
	request = (struct deploy_request){ .namespace_name = "ns",
		                           .name = "consul",
		                           .now_s = 1700000000,
		                           .given.tls = TRISTATE_NO,
		                           .values = values };
}

static void add_pod(const cJSON *workload)
{
	cJSON_AddItemToArray(json_member(fixture_kept(&fixture, PODS_PATH), "items"),
	                     cJSON_Duplicate(json_at(workload, "spec.template"), true));
}

/* Replaces all pods by one server of the StatefulSet's present template. */
static void replace_pods(void)
{
	json_set(fixture.store.objects, PODS_PATH, json_object("items", cJSON_CreateArray(), NULL));
	add_pod(fixture_kept(&fixture, SET_PATH));
}

static cJSON *render_agents(const char *text)
{
	_cleanup_json_ cJSON *agent_values = cJSON_Parse(text);
	const struct manifest_settings settings = {
		.namespace_name = "ns", .name = "consul", .image = MANIFEST_IMAGE, .values = agent_values
	};

	return clients_agent(&settings, NULL);
}

static void add_agent(const char *text)
{
	_cleanup_json_ cJSON *objects = render_agents(text);

	add_pod(cJSON_GetArrayItem(objects, cJSON_GetArraySize(objects) - 1));
}

static void start(const char *text)
{
	fixture_start(&fixture);
	set_values(text);
	fixture_deploy(&fixture, &request);
	replace_pods();
}

static void finish(void)
{
	fixture_stop(&fixture);
	cJSON_Delete(TAKE(values));
}

TestSuite(changeover, .fini = finish);

/* Plans, and returns the number of stages that apply objects. */
static size_t plan(const char *text)
{
	size_t count = 0;

	set_values(text);
	cr_assert_eq(fixture_plan(&fixture, &request), 0, "%s", fixture.err.message);
	ARRAY_FOR_EACH (stage, fixture.round.plan.stages, fixture.round.plan.count)
		count += stage->kind == STAGE_OBJECTS;
	return count;
}

static bool mentions(const struct deploy_stage *stage, const char *kind, const char *name, const char *text)
{
	const struct apply_object *object = apply_list_find(&stage->objects.applied, kind, name);
	_cleanup_free_ char *all = NULL;

	cr_assert_not_null(object, "%s/%s", kind, name);
	all = json_text(object->json);
	return strstr(all, text) != NULL;
}

static bool joins_at(const struct deploy_stage *stage, const char *address)
{
	return mentions(stage, "ConfigMap", "consul-server", address);
}

static bool allows(const struct deploy_stage *stage, const char *port)
{
	const bool servers = mentions(stage, "NetworkPolicy", "consul-servers", port);

	cr_expect_eq(mentions(stage, "NetworkPolicy", "consul-agents", port), servers, "%s", port);
	return servers;
}

Test(changeover, disabled_node_addresses_restart_no_server)
{
	start("{}");
	cr_assert_eq(plan("{" OFF "," PORTS "}"), 1);
	cr_expect_not(fixture.stage->replaces_pods);
}

Test(changeover, the_default_ports_need_only_one_rollout)
{
	start("{}");
	cr_assert_eq(plan("{" ON "}"), 1);
	cr_expect_str_eq(fixture.stage->title, "restart the servers to advertise their nodes' addresses");
	cr_expect(fixture.stage->is_final);
	cr_expect(mentions(fixture.stage, "StatefulSet", "consul", "\"hostPort\":8300"));
	cr_expect_not(joins_at(fixture.stage, "retry_join"));
}

Test(changeover, new_servers_join_at_the_former_port_until_all_are_replaced)
{
	start("{}");
	cr_assert_eq(plan("{" ON "," PORTS "}"), 2);
	cr_expect(fixture.stage[0].replaces_pods && !fixture.stage[0].is_final);
	cr_expect(joins_at(&fixture.stage[0], "consul:8301"));
	cr_expect(fixture.stage[1].is_final && !fixture.stage[1].replaces_pods);
	cr_expect_not(joins_at(&fixture.stage[1], "retry_join"));
	cr_assert_eq(fixture_apply(&fixture, APPLY_FOR_REAL, false), 0);

	/* The template is applied, but a server with the former port still runs. */
	cr_assert_eq(plan("{" ON "," PORTS "}"), 1);
	cr_expect(joins_at(fixture.stage, "consul:8301"));

	replace_pods();
	cr_assert_eq(plan("{" ON "," PORTS "}"), 1);
	cr_expect_not(fixture.stage->replaces_pods);
	cr_expect_not(joins_at(fixture.stage, "retry_join"));
	cr_expect_not(mentions(fixture.stage, "StatefulSet", "consul", HOST_PORTS_ANNOTATION_FORMER));
}

Test(changeover, the_policies_keep_a_host_port_open_while_a_pod_uses_it)
{
	start("{" ON "," PORTS "," POLICY "}");
	add_agent("{" ON "," PORTS "}");
	cr_assert_eq(plan("{" POLICY "}"), 2);
	cr_expect(allows(&fixture.stage[0], "18300") && allows(&fixture.stage[0], "18311"));
	cr_expect(joins_at(&fixture.stage[0], "consul:18301"));
	cr_expect_not(allows(&fixture.stage[1], "18300"));
	cr_expect(allows(&fixture.stage[1], "18311"));
	cr_expect(fixture.round.wanted.changeover.agents_must_follow);
	cr_assert_eq(fixture_apply(&fixture, APPLY_FOR_REAL, false), 0);

	replace_pods();
	add_agent("{}");
	cr_assert_eq(plan("{" POLICY "}"), 1);
	cr_expect_not(allows(fixture.stage, "18311"));
	cr_expect_not(fixture.round.wanted.changeover.agents_must_follow);
}

Test(changeover, objects_for_another_tool_keep_the_former_ports)
{
	start("{" ON "," PORTS "," POLICY "}");
	set_values("{" POLICY "}");
	request.only_renders = true;
	cr_assert_eq(fixture_plan(&fixture, &request), 0, "%s", fixture.err.message);
	cr_expect(fixture.stage->is_final);
	cr_expect(allows(fixture.stage, "18300"));
	cr_expect(joins_at(fixture.stage, "consul:18301"));
}

/* Client-side apply keeps only one of two added ports that have the same number. */
Test(changeover, the_tcp_and_udp_host_ports_of_agents_are_in_different_containers)
{
	_cleanup_json_ cJSON *objects = render_agents("{" ON "}");
	const cJSON *pod = json_at(cJSON_GetArrayItem(objects, cJSON_GetArraySize(objects) - 1), "spec.template");
	int host_ports = 0;

	start("{}");
	JSON_FOR_EACH (container, json_at(pod, "spec.containers")) {
		int own = 0;

		JSON_FOR_EACH (port, json_get(container, "ports"))
			own += json_int_at(port, "hostPort", 0) == 8311;
		cr_expect_leq(own, 1);
		host_ports += own;
	}
	cr_expect_eq(host_ports, 2);
}

Test(changeover, agents_have_their_own_host_port_and_join_at_the_port_of_the_servers)
{
	_cleanup_json_ cJSON *objects = render_agents("{" ON "," PORTS "}");
	_cleanup_free_ char *text = json_text(objects);

	start("{}");
	cr_expect(strstr(text, "-serf-lan-port=18311") && strstr(text, "\"hostPort\":18311"), "%s", text);
	cr_expect(strstr(text, "-advertise=$(ADVERTISE_IP)") && !strstr(text, "-advertise=$(POD_IP)"), "%s", text);
	cr_expect(strstr(text, "\"consul:18301"), "%s", text);
	cr_expect_not(strstr(text, "\"hostPort\":18301"), "%s", text);
}
