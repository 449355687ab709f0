/* The selectors of the cluster's Services, and the Services of others that would select the servers. */
#include <criterion/criterion.h>
#include <string.h>

#include "keeping_server.h"
#include "kube/objects/selector.h"

#define CORE       "/api/v1/namespaces/ns/"
#define HEADLESS   CORE "services/consul"
#define CLIENT     CORE "services/consul-client"
#define UI         CORE "services/consul-ui"
#define MANAGED_BY "app.kubernetes.io/managed-by"
#define OURS       "[{\"manager\":\"kubectl-consul\",\"operation\":\"Apply\",\"fieldsV1\":{\"f:spec\":{}}}]"
#define OTHERS     "[{\"manager\":\"flux\",\"operation\":\"Apply\",\"fieldsV1\":{\"f:spec\":{}}}]"
#define WITH_UI    "{\"ui\":{\"nodePort\":30500},\"podLabels\":{\"team\":\"a\"}}"

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

TestSuite(deploy_services, .init = world_start, .fini = world_stop);

static cJSON *selector_of(const char *path)
{
	return json_member(json_member(fixture_kept(&world, path), "spec"), "selector");
}

static cJSON *template_labels(void)
{
	cJSON *template = json_member(json_member(fixture_kept(&world, SET_PATH), "spec"), "template");

	return json_member(json_member(template, "metadata"), "labels");
}

static void set_managers(const char *path, const char *managers)
{
	json_set(json_member(fixture_kept(&world, path), "metadata"), "managedFields", cJSON_Parse(managers));
}

/* Stores one pod with the template's labels, and returns the pod's labels. */
static cJSON *add_pod(void)
{
	cJSON *labels = cJSON_Duplicate(template_labels(), true);
	cJSON *pod = json_object("metadata", json_object("labels", labels, NULL), NULL);

	json_set(world.store.objects, CORE "pods", json_object("items", json_array(pod), NULL));
	return labels;
}

static void deploy_with(const char *text)
{
	_cleanup_json_ cJSON *values = cJSON_Parse(text);
	struct deploy_request request = usual;

	request.values = values;
	fixture_deploy(&world, &request);
}

/* In earlier releases, all Services had the StatefulSet's selector. */
static void deploy_as_released(void)
{
	static const char *const paths[] = { HEADLESS, CLIENT, UI };

	deploy_with(WITH_UI);
	set_managers(SET_PATH, OURS);
	ARRAY_FOR_EACH (path, paths, ARRAY_SIZE(paths)) {
		json_set(json_member(fixture_kept(&world, *path), "spec"), "selector", manifest_selector_of("consul"));
		set_managers(*path, OURS);
	}
}

static void expect_unique_selectors(void)
{
	cr_expect_not(json_equal(selector_of(HEADLESS), selector_of(CLIENT)));
	cr_expect_not(json_equal(selector_of(HEADLESS), selector_of(UI)));
	cr_expect_not(json_equal(selector_of(CLIENT), selector_of(UI)));
	cr_expect(kube_labels_match(selector_of(HEADLESS), template_labels()));
	cr_expect(kube_labels_match(selector_of(CLIENT), template_labels()));
	cr_expect(kube_labels_match(selector_of(UI), template_labels()));
}

static void expect_shared_selector(void)
{
	cr_expect(json_equal(selector_of(CLIENT), selector_of(HEADLESS)));
	cr_expect(json_equal(selector_of(UI), selector_of(HEADLESS)));
}

Test(deploy_services, each_service_selects_the_servers_with_its_own_selector)
{
	_cleanup_json_ cJSON *of_job = manifest_labels_of("consul"), *of_other = manifest_labels_of("other");

	deploy_with(WITH_UI);
	expect_unique_selectors();
	json_set(of_job, "app.kubernetes.io/component", json_string("snapshot"));
	cr_expect_not(kube_labels_match(selector_of(UI), of_job));
	cr_expect_not(kube_labels_match(selector_of(UI), of_other));
}

Test(deploy_services, an_earlier_cluster_gets_the_selectors_without_a_restart_or_a_question)
{
	size_t patches;

	deploy_as_released();
	add_pod();
	patches = apiserver_count(world.server, "PATCH", HEADLESS);
	fixture_deploy(&world, &usual);
	expect_unique_selectors();
	cr_expect_not(fixture_restarts(&world));
	cr_expect_eq(promises_count_risks(&world.round.plan.promises), 0);
	ARRAY_FOR_EACH (kept, world.round.wanted.kept.items, world.round.wanted.kept.count)
		cr_expect_null(strstr(*kept, "selector"), "%s", *kept);
	cr_expect_eq(apiserver_count(world.server, "PATCH", HEADLESS), patches, "a policy would deny that request");
	fixture_deploy(&world, &usual);
	cr_expect_str_eq(fixture_outcome(&world, "service/consul-client"), "unchanged");
	cr_expect_str_eq(fixture_outcome(&world, "service/consul-ui"), "unchanged");
}

Test(deploy_services, a_selector_stays_unless_all_pods_are_known_to_have_the_label)
{
	deploy_as_released();
	fixture_deploy(&world, &usual);
	expect_shared_selector();
	json_set(add_pod(), MANAGED_BY, json_string("somebody"));
	fixture_deploy(&world, &usual);
	expect_shared_selector();
	add_pod();
	json_set(template_labels(), MANAGED_BY, NULL);
	fixture_deploy(&world, &usual);
	expect_shared_selector();
}

Test(deploy_services, the_services_follow_a_template_that_has_lost_the_label)
{
	deploy_with(WITH_UI);
	set_managers(SET_PATH, OURS);
	set_managers(CLIENT, OURS);
	set_managers(UI, OURS);
	json_set(template_labels(), MANAGED_BY, json_string("somebody"));
	fixture_deploy(&world, &usual);
	expect_shared_selector();
}

Test(deploy_services, a_selector_of_a_user_or_another_tool_stays)
{
	_cleanup_json_ cJSON *edited = NULL;

	deploy_as_released();
	add_pod();
	set_managers(CLIENT, OTHERS);
	json_set(selector_of(UI), "team", json_string("a"));
	edited = cJSON_Duplicate(selector_of(UI), true);
	fixture_deploy(&world, &usual);
	cr_expect(json_equal(selector_of(CLIENT), selector_of(HEADLESS)));
	cr_expect(json_equal(selector_of(UI), edited));
}

/* ------------------------------------------------------------------------------------ Services of others */

static void set_other_service(const char *spec)
{
	_cleanup_free_ char *text = xasprintf("{\"items\":[{\"metadata\":{\"name\":\"old\"},\"spec\":%s}]}", spec);

	json_set(world.store.objects, CORE "services", cJSON_Parse(text));
}

static bool asks(const struct deploy_request *request)
{
	cr_assert_eq(fixture_plan(&world, request), 0, "%s", world.err.message);
	return promises_have(&world.round.plan.promises, RISK_INTERRUPTS, "old");
}

#define LABEL(key, value) "\"app.kubernetes.io/" key "\":\"" value "\""
#define STANDARD          LABEL("name", "consul") "," LABEL("component", "server")

Test(deploy_services, asks_before_it_creates_pods_that_another_service_selects)
{
	static const struct {
		const char *spec;
		bool asks;
	} rows[] = {
		{ "{\"selector\":{" LABEL("name", "consul") "}}", true },
		{ "{\"selector\":{" STANDARD "}}", true },
		{ "{\"selector\":{" LABEL("instance", "consul") "}}", true },
		{ "{\"selector\":{" STANDARD ",\"app\":\"old\"}}", false },
		{ "{\"selector\":{" STANDARD "," LABEL("instance", "old") "}}", false },
		{ "{\"selector\":{" STANDARD "," LABEL("instance", "consul") "}}",
		  false }, /* written for these servers */
		{ "{\"selector\":{" STANDARD "},\"type\":\"ExternalName\"}", false },
		{ "{\"selector\":{}}", false },
		{ "{}", false },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		set_other_service(row->spec);
		cr_expect_eq(asks(&usual), row->asks, "%s", row->spec);
	}
}

Test(deploy_services, an_existing_cluster_asks_only_about_new_labels)
{
	_cleanup_json_ cJSON *values = cJSON_Parse(WITH_UI);
	struct deploy_request request = usual;

	fixture_deploy(&world, &usual);
	request.values = values;
	set_other_service("{\"selector\":{" STANDARD "}}");
	cr_expect_not(asks(&usual));
	cr_expect_not(asks(&request));
	set_other_service("{\"selector\":{\"team\":\"a\"}}");
	cr_expect(asks(&request));
}
