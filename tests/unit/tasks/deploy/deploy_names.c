/* Which names of settings servers get: by the image's version, and never by a restart for their sake. */
#include <criterion/criterion.h>
#include <string.h>

#include "unit/consul/fixture.h"
#include "keeping_server.h"
#include "consul/model/labels.h"
#include "kube/objects/sync_marks.h"
#include "util/json.h"
#include "util/mem.h"

#define OLDEST "hashicorp/consul:1.10.12"
#define NEWER  "hashicorp/consul:1.14.11"

static const char acl_path[] = "/api/v1/namespaces/ns/secrets/consul-acl";

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

TestSuite(deploy_names, .init = world_start, .fini = world_stop);

Test(deploy_names, the_tag_tells_the_newest_names)
{
	static const struct {
		const char *image;
		enum manifest_names names;
	} rows[] = {
		{ "consul:1.8.7", MANIFEST_NAMES_OLDEST },
		{ "hashicorp/consul:1.10", MANIFEST_NAMES_OLDEST },
		{ "hashicorp/consul:1.11.11", MANIFEST_NAMES_1_11 },
		{ "reg:5000/consul:v1.12.0", MANIFEST_NAMES_1_12 },
		{ "hashicorp/consul:1.13", MANIFEST_NAMES_1_12 },
		{ "hashicorp/consul:1.14.11", MANIFEST_NAMES_1_14 },
		{ "hashicorp/consul-enterprise:1.18.3-ent", MANIFEST_NAMES_1_14 },
		{ "hashicorp/consul:2.1.0", MANIFEST_NAMES_1_14 },
		/* These tell nothing, and every version knows the oldest names. */
		{ "hashicorp/consul", MANIFEST_NAMES_OLDEST },
		{ "hashicorp/consul:latest", MANIFEST_NAMES_OLDEST },
		{ "a/b@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef",
		  MANIFEST_NAMES_OLDEST },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		cr_expect_eq(manifest_names_of_image(rows[i].image), rows[i].names, "%s", rows[i].image);
}

Test(deploy_names, all_names_say_the_same_of_tls)
{
	for (int names = MANIFEST_NAMES_OLDEST; names <= MANIFEST_NAMES_1_14; names++)
		for (int tls = MANIFEST_TLS_OFF; tls <= MANIFEST_TLS_ON; tls++) {
			struct manifest_settings settings = { .namespace_name = "ns",
				                              .name = "c",
				                              .datacenter = "dc1",
				                              .tls = (enum manifest_tls)tls,
				                              .names = (enum manifest_names)names };
			_cleanup_json_ cJSON *config = manifest_server_config(&settings);

			cr_expect_eq((int)manifest_tls_of(config), tls, "%d %d", names, tls);
			cr_expect_eq(json_get(config, "tls") != NULL,
			             names >= MANIFEST_NAMES_1_12 && tls != MANIFEST_TLS_OFF);
			cr_expect_eq(json_int_at(config, "ports.grpc_tls", 0), names >= MANIFEST_NAMES_1_14 ? -1 : 0);
		}
}

/* What the servers' template has, as text. */
static void expect_template(struct fixture *fixture, bool newer)
{
	_cleanup_free_ char *text = json_text(json_at(fixture_kept(fixture, SET_PATH), "spec.template"));

	cr_expect_eq(strstr(text, "\\\"tls\\\":{") != NULL, newer);
	cr_expect_eq(strstr(text, "\\\"grpc_tls\\\":-1") != NULL, newer);
	cr_expect_eq(strstr(text, "\\\"verify_incoming_rpc\\\"") == NULL, newer);
	cr_expect_eq(strstr(text, "\"agent-1.11.json\"") != NULL, newer);
}

/* As an earlier deploy left it, which had the oldest names for every image. */
static void set_live_image(struct fixture *fixture, const char *image)
{
	cJSON *set = cJSON_GetObjectItemCaseSensitive(fixture->store.objects, SET_PATH);
	cJSON *container = cJSON_GetArrayItem(json_at(set, "spec.template.spec.containers"), 0);

	json_set(container, "image", json_string(image));
}

static void remove_newer_file(struct fixture *fixture)
{
	cJSON *secret = cJSON_GetObjectItemCaseSensitive(fixture->store.objects, acl_path);

	json_set(cJSON_GetObjectItemCaseSensitive(secret, "data"), MANIFEST_AGENT_FILE_1_11, NULL);
}

/* The template is one that an earlier deploy applied: fixtures/README.md. */
Test(deploy_names, servers_of_an_earlier_deploy_are_not_restarted)
{
	struct deploy_request request = usual;
	size_t length;
	_cleanup_free_ char *text = fixture_read("deployed/pod-template.json", &length);
	cJSON *set;

	request.given.acls = TRISTATE_YES;
	request.given.image = NEWER;
	fixture_deploy(&world, &request);
	expect_template(&world, true);
	set = cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH);
	json_set(cJSON_GetObjectItemCaseSensitive(set, "spec"), "template", cJSON_Parse(text));
	json_set(json_member(json_member(set, "metadata"), "annotations"), MANIFEST_ANNOTATION_MEMORY, NULL);
	remove_newer_file(&world);
	expect_template(&world, false);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	expect_template(&world, false);
}

static bool has_present_probe(struct fixture *fixture)
{
	_cleanup_free_ char *text = json_text(json_at(fixture_kept(fixture, SET_PATH), "spec.template"));

	return strstr(text, "knows no leader") != NULL;
}

Test(deploy_names, the_probe_of_an_earlier_deploy_goes_with_the_next_rollout)
{
	struct deploy_request request = usual;
	size_t length;
	_cleanup_free_ char *text = fixture_read("deployed/pod-template.json", &length);
	cJSON *set;

	request.given.acls = TRISTATE_YES;
	request.given.image = NEWER;
	fixture_deploy(&world, &request);
	cr_expect(has_present_probe(&world));
	set = cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH);
	json_set(cJSON_GetObjectItemCaseSensitive(set, "spec"), "template", cJSON_Parse(text));
	json_set(json_member(json_member(set, "metadata"), "annotations"), MANIFEST_ANNOTATION_MEMORY, NULL);
	fixture_deploy(&world, &usual);
	cr_expect_not(has_present_probe(&world));
	request.given.image = "hashicorp/consul:1.16.6";
	fixture_deploy(&world, &request);
	cr_expect(has_present_probe(&world));
}

Test(deploy_names, a_running_cluster_keeps_its_names_until_its_servers_are_replaced_anyway)
{
	struct deploy_request request = usual;

	request.given.acls = TRISTATE_YES;
	request.given.image = OLDEST;
	fixture_deploy(&world, &request);
	expect_template(&world, false);
	set_live_image(&world, NEWER);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	expect_template(&world, false);
	request.given.image = "hashicorp/consul:1.16.6";
	fixture_deploy(&world, &request);
	expect_template(&world, true);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	/* A version that does not know them gets the older ones back. */
	request.given.image = OLDEST;
	fixture_deploy(&world, &request);
	expect_template(&world, false);
}

/* A pod that names a key which its Secret lacks would not start. */
Test(deploy_names, the_servers_tokens_keep_their_file_where_the_secret_has_no_other)
{
	struct deploy_request request = usual;
	_cleanup_free_ char *text = NULL;

	request.given.acls = TRISTATE_YES;
	request.given.image = OLDEST;
	fixture_deploy(&world, &request);
	remove_newer_file(&world);
	request.given.image = NEWER;
	fixture_deploy(&world, &request);
	text = json_text(json_at(fixture_kept(&world, SET_PATH), "spec.template"));
	cr_expect_not_null(strstr(text, "\\\"tls\\\":{"));
	cr_expect_not_null(strstr(text, "\"key\":\"agent.json\""));
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
}

static void expect_join(const char *list)
{
	_cleanup_json_ cJSON *config = kept_config(&world);
	_cleanup_free_ char *text = json_text(json_get(config, "retry_join"));

	cr_expect_str_eq(text, list);
}

/* Deploys a cluster whose pod template has this retry_join, and returns its StatefulSet. */
static cJSON *deploy_with_join(const char *list)
{
	_cleanup_json_ cJSON *config = NULL;
	_cleanup_free_ char *text = NULL;
	struct deploy_request request = usual;
	cJSON *set;

	request.given.image = NEWER;
	fixture_deploy(&world, &request);
	config = kept_config(&world);
	cJSON_ReplaceItemInObject(config, "retry_join", cJSON_Parse(list));
	text = json_text(config);
	set = fixture_kept(&world, SET_PATH);
	json_set(json_member(json_member(json_member(json_member(set, "spec"), "template"), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_SERVER, json_string(text));
	return set;
}

static void own_fields(cJSON *set, const char *manager, const char *fields)
{
	json_set(json_member(set, "metadata"), "managedFields",
	         json_array(json_object("manager", json_string(manager), "operation", json_string("Apply"), "fieldsV1",
	                                cJSON_Parse(fields), NULL)));
}

static void roll_out(void)
{
	struct deploy_request request = usual;

	request.given.image = "hashicorp/consul:1.16.6";
	fixture_deploy(&world, &request);
}

#define JOIN_OWN    "[\"consul\"]"
#define JOIN_FORMER "[\"consul.ns.svc\"]"

Test(deploy_names, new_servers_join_in_the_namespace_of_their_pod)
{
	fixture_deploy(&world, &usual);
	expect_join(JOIN_OWN);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
}

Test(deploy_names, the_namespace_leaves_retry_join_only_with_the_next_rollout)
{
	deploy_with_join(JOIN_FORMER);
	fixture_deploy(&world, &usual);
	cr_expect_not(fixture_restarts(&world));
	expect_join(JOIN_FORMER);
	roll_out();
	expect_join(JOIN_OWN);
	cr_expect_eq(world.round.wanted.losses.count, 0);
}

Test(deploy_names, a_rollout_keeps_an_edited_retry_join)
{
	static const char edited[] = "[\"consul.ns.svc\",\"vm.example.com\"]";

	own_fields(deploy_with_join(edited), MANIFEST_MANAGED_BY, "{\"f:spec\":{}}");
	roll_out();
	expect_join(edited);
}

static const cJSON *kept_container(void)
{
	return manifest_consul_container(fixture_kept(&world, SET_PATH));
}

/* Deploys a cluster, gives it the pod template of an earlier release, and returns its StatefulSet. */
static cJSON *deploy_earlier(void)
{
	size_t length;
	_cleanup_free_ char *text = fixture_read("deployed/pod-template.json", &length);
	cJSON *set = deploy_with_join(JOIN_FORMER);

	json_set(json_member(set, "spec"), "template", cJSON_Parse(text));
	json_set(json_member(json_member(set, "metadata"), "annotations"), MANIFEST_ANNOTATION_MEMORY, NULL);
	return set;
}

static void expect_rejoins(bool expected)
{
	_cleanup_json_ cJSON *config = kept_config(&world);

	cr_expect_eq(json_bool_at(config, "rejoin_after_leave", false), expected);
	cr_expect_eq(json_named(json_get(kept_container(), "env"), MANIFEST_NAMESPACE_VARIABLE) != NULL, expected);
}

Test(deploy_names, new_servers_rejoin_and_guard_their_volume)
{
	fixture_deploy(&world, &usual);
	expect_rejoins(true);
}

Test(deploy_names, earlier_servers_rejoin_only_after_the_next_rollout)
{
	deploy_earlier();
	fixture_deploy(&world, &usual);
	cr_expect_not(fixture_restarts(&world));
	expect_rejoins(false);
	roll_out();
	expect_rejoins(true);
	cr_expect_str_eq(json_string_at(kept_container(), "resources.requests.memory"), "128Mi");
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
}

Test(deploy_names, a_rollout_keeps_an_edited_command)
{
	cJSON *set = deploy_earlier();
	cJSON *container = cJSON_GetArrayItem(json_at(set, "spec.template.spec.containers"), 0);

	json_set(container, "command", json_array(json_string("/opt/consul"), json_string("agent")));
	own_fields(set, MANIFEST_MANAGED_BY, "{\"f:spec\":{}}");
	roll_out();
	expect_rejoins(false);
	cr_expect_str_eq(cJSON_GetStringValue(json_first(json_get(kept_container(), "command"))), "/opt/consul");
}

Test(deploy_names, a_rollout_gives_a_cluster_from_git_the_defaults_of_a_new_render)
{
	deploy_earlier();
	json_set(json_member(fixture_kept(&world, SECRET_PATH), "metadata"), "annotations", sync_marks_protect());
	fixture_deploy(&world, &usual);
	cr_expect_not(fixture_restarts(&world));
	roll_out();
	expect_join(JOIN_OWN);
	expect_rejoins(true);
	cr_expect_str_eq(json_string_at(kept_container(), "resources.requests.memory"), MANIFEST_MEMORY);
}
