/* What users have set for a cluster, and the next deploy. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/labels.h"
#include "keeping_server.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define SERVICE_PATH "/api/v1/namespaces/ns/services/consul-client"
/* All of it was applied by deploy, with or without -f. */
#define OURS   "[{\"manager\":\"kubectl-consul\",\"operation\":\"Apply\",\"fieldsV1\":{\"f:spec\":{}}}]"
#define OTHERS "[{\"manager\":\"kubectl-edit\",\"operation\":\"Update\",\"fieldsV1\":{\"f:spec\":{}}}]"

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

static cJSON *member(cJSON *object, const char *key)
{
	return cJSON_GetObjectItemCaseSensitive(object, key);
}

static cJSON *kept_pod(struct fixture *fixture)
{
	return member(member(member(fixture_kept(fixture, SET_PATH), "spec"), "template"), "spec");
}

static void set_managers(struct fixture *fixture, const char *path, const char *managers)
{
	json_set(member(fixture_kept(fixture, path), "metadata"), "managedFields", cJSON_Parse(managers));
}

/* A cluster whose pods have a nodeSelector and another memory request, by `deploy -f`. */
static void deploy_and_edit(struct fixture *fixture)
{
	cJSON *container;

	fixture_deploy(fixture, &usual);
	json_set(kept_pod(fixture), "nodeSelector", json_object("disk", json_string("ssd"), NULL));
	container = member(kept_pod(fixture), "containers")->child;
	json_set(member(member(container, "resources"), "requests"), "memory", json_string("1Gi"));
	set_managers(fixture, SET_PATH, OURS);
}

static void plan(struct fixture *fixture, const struct deploy_request *request)
{
	cr_assert_eq(fixture_plan(fixture, request), 0, "%s", fixture->err.message);
}

static void expect_kept(struct fixture *fixture)
{
	const cJSON *pod = json_at(fixture_set(fixture)->json, "spec.template.spec");

	cr_expect_str_eq(json_string_at(pod, "nodeSelector.disk"), "ssd");
	cr_expect_str_eq(json_string_at(json_get(pod, "containers")->child, "resources.requests.memory"), "1Gi");
	cr_expect_eq(fixture->round.wanted.losses.count, 0);
}

TestSuite(deploy_merge, .init = world_start, .fini = world_stop);

Test(deploy_merge, what_files_have_set_stays)
{
	struct deploy_request settings = usual, image = usual;
	_cleanup_json_ cJSON *extra = json_object("log_level", json_string("debug"), NULL);

	settings.extra = extra;
	image.given.image = "mine/consul:1.9.0";
	deploy_and_edit(&world);
	plan(&world, &usual);
	expect_kept(&world);
	cr_expect_not(fixture_restarts(&world));
	plan(&world, &settings);
	expect_kept(&world);
	cr_expect(fixture_restarts(&world));
	plan(&world, &image);
	expect_kept(&world);
	cr_expect(fixture_restarts(&world));
}

Test(deploy_merge, values_of_objects_restart_no_server_and_stay)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *values = cJSON_Parse("{\"service\":{\"type\":\"LoadBalancer\"}}"),
	                     *none = cJSON_CreateObject();

	request.values = values;
	deploy_and_edit(&world);
	plan(&world, &request);
	expect_kept(&world);
	cr_expect_not(fixture_restarts(&world));
	fixture_deploy(&world, &request);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	cr_expect_str_eq(json_string_at(fixture_kept(&world, SERVICE_PATH), "spec.type"), "LoadBalancer");

	request.values = none;
	plan(&world, &request);
	cr_assert_eq(world.round.wanted.losses.count, 1);
	cr_expect_str_eq(world.round.wanted.losses.items[0], "values: service");
	fixture_deploy(&world, &request);
	cr_expect_str_eq(json_string_at(fixture_kept(&world, SERVICE_PATH), "spec.type"), "ClusterIP");
	cr_expect_null(
	    json_get(json_at(fixture_kept(&world, SET_PATH), "metadata.annotations"), MANIFEST_ANNOTATION_VALUES));
}

Test(deploy_merge, what_a_request_overwrites_is_told)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *values = cJSON_Parse("{\"nodeSelector\":{\"disk\":\"nvme\"}}");

	request.values = values;
	deploy_and_edit(&world);
	set_managers(&world, SET_PATH, OTHERS);
	plan(&world, &request);
	cr_assert_eq(world.round.wanted.losses.count, 1);
	cr_expect_str_eq(world.round.wanted.losses.items[0],
	                 "statefulset.apps/consul: spec.template.spec.nodeSelector.disk \"ssd\"");
	cr_expect(world.stage->objects.takes_over);
}

/* The same values as the cluster has already, from another source. */
Test(deploy_merge, values_that_are_there_restart_no_server)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *values = cJSON_Parse("{\"nodeSelector\":{\"disk\":\"ssd\"}}");

	request.values = values;
	deploy_and_edit(&world);
	plan(&world, &request);
	expect_kept(&world);
	cr_expect_not(fixture_restarts(&world));
}

Test(deploy_merge, set_config_replaces_the_settings_of_the_values)
{
	struct deploy_request first = usual, second = usual, third = usual;
	_cleanup_json_ cJSON *values = cJSON_Parse("{\"config\":{\"a\":1}}"), *extra = cJSON_Parse("{\"b\":2}");
	_cleanup_json_ cJSON *other = cJSON_Parse("{\"labels\":{\"a\":\"b\"}}");
	const cJSON *text;

	first.values = values;
	second.extra = extra;
	third.values = other;
	fixture_deploy(&world, &first);
	fixture_deploy(&world, &second);
	text = json_get(json_at(fixture_kept(&world, SET_PATH), "metadata.annotations"), MANIFEST_ANNOTATION_VALUES);
	cr_assert(cJSON_IsString(text));
	cr_expect_str_eq(text->valuestring, "{\"config\":{\"b\":2}}");
	plan(&world, &third);
	cr_assert_eq(world.round.wanted.losses.count, 1);
	cr_expect_str_eq(world.round.wanted.losses.items[0], "values: config");
}

/* Servers are spread over zones, too, but none restarts for it. */
Test(deploy_merge, only_new_clusters_have_topology_spread_constraints)
{
	struct deploy_request image = usual;

	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(&world, &usual);
	cr_expect_eq(cJSON_GetArraySize(member(kept_pod(&world), "topologySpreadConstraints")), 2);
	json_set(kept_pod(&world), "topologySpreadConstraints", NULL);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	fixture_deploy(&world, &image);
	cr_expect_null(member(kept_pod(&world), "topologySpreadConstraints"));
}

/* Earlier releases stored HCL as JSON. */
Test(deploy_merge, the_same_settings_in_hcl_restart_no_server_and_other_ones_do)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *json = cJSON_Parse("{\"limits\":{\"a\":400}}");
	_cleanup_json_ cJSON *same = json_string("limits { a = 400 }"), *octal = json_string("limits { a = 0400 }");

	request.extra = json;
	fixture_deploy(&world, &request);
	request.extra = same;
	plan(&world, &request);
	cr_expect_not(fixture_restarts(&world));
	request.extra = octal;
	plan(&world, &request);
	cr_expect(fixture_restarts(&world));
	fixture_deploy(&world, &request);
	plan(&world, &usual);
	cr_expect_not(fixture_restarts(&world));
}

Test(deploy_merge, the_log_store_is_chosen_once)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *bolt = json_string("raft_logstore { backend = \"boltdb\" }"),
	                     *none = cJSON_CreateObject();

	request.extra = bolt;
	fixture_deploy(&world, &request);
	plan(&world, &usual);
	request.extra = none;
	cr_assert_eq(fixture_plan(&world, &request), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
}
