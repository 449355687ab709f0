/* TLS, ACLs, what people add to the configuration, and going back: what a deploy plans, step by step. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/tls/certificate.h"
#include "keeping_server.h"
#include "util/base64.h"
#include "util/json.h"
#include "util/mem.h"

#define NOW 1700000000

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = NOW
};

static const char ca_path[] = "/api/v1/namespaces/ns/secrets/consul-ca";
static const char tls_path[] = "/api/v1/namespaces/ns/secrets/consul-tls";
static const char acl_path[] = "/api/v1/namespaces/ns/secrets/consul-acl";
static const char bootstrap_path[] = "/api/v1/namespaces/ns/secrets/consul-acl-bootstrap";

static struct deploy_request with_tls(enum tristate tls)
{
	struct deploy_request request = usual;

	request.given.tls = tls;
	return request;
}

static enum manifest_tls kept_tls(struct fixture *fixture)
{
	_cleanup_json_ cJSON *config = kept_config(fixture);

	return manifest_tls_of(config);
}

/* The keeping server keeps stringData as data without encoding it: what is read back must be base64. */
static void encode_secret(struct fixture *fixture, const char *path)
{
	cJSON *data = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(fixture->store.objects, path),
	                                               "data"),
	      *item;

	cJSON_ArrayForEach (item, data) {
		_cleanup_free_ char *text = base64_encode(item->valuestring, strlen(item->valuestring));

		cJSON_SetValuestring(item, text);
	}
}

static bool has_warning(const struct fixture *fixture, const char *part)
{
	for (size_t i = 0; i < fixture->round.wanted.warnings.count; i++)
		if (strstr(fixture->round.wanted.warnings.items[i], part))
			return true;
	return false;
}

TestSuite(deploy_tls, .init = world_start, .fini = world_stop);

/* --------------------------------------------------------------------------------------------- TLS */

Test(deploy_tls, a_new_cluster_has_it_and_its_certificate_is_good)
{
	struct certificate leaf = CERTIFICATE_INIT;
	const char *bundle, *certificate;
	_cleanup_free_ char *template = NULL;

	fixture_deploy(&world, &usual);
	cr_assert(world.stage->is_final);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_ON);
	bundle = json_get(json_get(fixture_kept(&world, tls_path), "data"), "ca.crt")->valuestring;
	certificate = json_get(json_get(fixture_kept(&world, tls_path), "data"), "tls.crt")->valuestring;
	cr_assert_eq(certificate_verify(certificate, bundle, NOW + 1, &world.err), 0, "%s", world.err.message);
	cr_assert_eq(certificate_read(certificate, &leaf, &world.err), 0);
	cr_assert(certificate_has_name(&leaf, "server.dc1.consul"));
	cr_assert(certificate_has_name(&leaf, "consul-client.ns.svc"));
	cr_assert_eq(certificate_days_left(&leaf, NOW), CERTIFICATE_AUTHORITY_DAYS);
	/* Plain HTTP is on the loopback, and no port of the container. */
	template = json_text(kept_template(&world));
	cr_assert_null(strstr(template, "\"containerPort\":8500"));
	certificate_release(&leaf);
}

Test(deploy_tls, the_key_of_the_authority_is_in_no_pod)
{
	_cleanup_free_ char *template = NULL;

	fixture_deploy(&world, &usual);
	template = json_text(kept_template(&world));
	cr_assert_not_null(strstr(template, "\"consul-tls\""));
	cr_assert_null(strstr(template, "\"consul-ca\""));
}

Test(deploy_tls, a_plain_cluster_stays_plain_and_is_warned_of)
{
	struct deploy_request plain = with_tls(TRISTATE_NO);

	fixture_deploy(&world, &plain);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_OFF);
	cr_assert_null(json_get(world.store.objects, tls_path));
	fixture_deploy(&world, &usual);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_OFF);
	cr_assert(has_warning(&world, "--tls"));
	fixture_expect_all(&world, "unchanged");
}

Test(deploy_tls, it_is_turned_on_and_off_mode_by_mode)
{
	static const enum manifest_tls up[] = { MANIFEST_TLS_ACCEPTED, MANIFEST_TLS_SPOKEN, MANIFEST_TLS_ON };
	static const enum manifest_tls down[] = { MANIFEST_TLS_SPOKEN, MANIFEST_TLS_ACCEPTED, MANIFEST_TLS_OFF };
	struct deploy_request plain = with_tls(TRISTATE_NO), tls = with_tls(TRISTATE_YES);

	fixture_deploy(&world, &plain);
	for (size_t i = 0; i < ARRAY_SIZE(up); i++) {
		/* What was begun goes on without being asked for again. */
		fixture_deploy(&world, i == 0 ? &tls : &usual);
		cr_expect_eq(kept_tls(&world), up[i]);
		cr_expect_eq(world.stage->is_final, i == 2);
	}
	for (size_t i = 0; i < ARRAY_SIZE(down); i++) {
		fixture_deploy(&world, &plain);
		cr_expect_eq(kept_tls(&world), down[i]);
		cr_expect_eq(world.stage->is_final, i == 2);
	}
}

/* Pods of the mode before may be there still: all of them come to this one first. */
Test(deploy_tls, all_servers_have_a_mode_before_the_next_one)
{
	struct deploy_request plain = with_tls(TRISTATE_NO), tls = with_tls(TRISTATE_YES);
	cJSON *set;

	fixture_deploy(&world, &plain);
	fixture_deploy(&world, &tls);
	set = cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH);
	manifest_set_rolling(set, false);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_ACCEPTED);
	cr_expect_not(world.stage->is_final);
	cr_assert_eq(fixture_plan(&world, &plain), 0);
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_ACCEPTED);
	cr_expect_not(world.stage->is_final);
	manifest_set_rolling(set, true);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_SPOKEN);
	/* By the controller's status, too. */
	json_set(set, "status",
	         json_object("replicas", json_int(3), "updatedReplicas", json_int(1), "currentRevision",
	                     json_string("a"), "updateRevision", json_string("b"), NULL));
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_ACCEPTED);
	/* A partition that keeps them of two templates does not stay. */
	json_set(cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set, "spec"), "updateStrategy"),
	         "rollingUpdate", json_object("partition", json_int(2), NULL));
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect(fixture_restarts(&world));
	cr_expect(
	    strv_contains(&world.round.wanted.warnings,
	                  "the updateStrategy of statefulset.apps/consul has partition 2: deploy resets it, so that "
	                  "every server is updated, one at a time"));
}

/* --no-tls that was stopped is not turned round by a deploy that does not name it. */
Test(deploy_tls, the_goal_is_remembered)
{
	struct deploy_request plain = with_tls(TRISTATE_NO);

	fixture_deploy(&world, &usual);
	fixture_deploy(&world, &plain);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_SPOKEN);
	fixture_deploy(&world, &usual);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_ACCEPTED);
	fixture_deploy(&world, &usual);
	cr_assert_eq(kept_tls(&world), MANIFEST_TLS_OFF);
}

/* --rollback in the middle of --no-tls leaves them there: the next deploy goes back all the way. */
Test(deploy_tls, an_interrupted_change_of_tls_continues)
{
	struct deploy_request plain = with_tls(TRISTATE_NO);
	cJSON *metadata;

	fixture_deploy(&world, &usual);
	fixture_deploy(&world, &plain);
	metadata = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH),
	                                            "metadata");
	json_set(cJSON_GetObjectItemCaseSensitive(metadata, "annotations"), "kubectl-consul/tls",
	         json_string("spoken"));
	fixture_deploy(&world, &usual);
	cr_expect_eq(kept_tls(&world), MANIFEST_TLS_ON);
}

/* The template tells what the servers run with, whatever became of the ConfigMap. */
Test(deploy_tls, a_configmap_that_is_gone_changes_nothing)
{
	fixture_deploy(&world, &usual);
	json_set(world.store.objects, CONFIG_PATH, NULL);
	fixture_deploy(&world, &usual);
	cr_expect_eq(kept_tls(&world), MANIFEST_TLS_ON);
	cr_expect_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "unchanged");
	/* A template of an earlier version has it in the ConfigMap alone. */
	json_set(cJSON_GetObjectItemCaseSensitive(
	             cJSON_GetObjectItemCaseSensitive(
	                 cJSON_GetObjectItemCaseSensitive(
	                     cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH), "spec"),
	                 "template"),
	             "metadata"),
	         "annotations", NULL);
	json_set(world.store.objects, CONFIG_PATH, NULL);
	cr_assert_eq(fixture_plan(&world, &usual), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.message, "configmap/consul-server"));
}

Test(deploy_tls, a_foreign_certificate_is_refused)
{
	json_set(world.store.objects, tls_path,
	         json_object("kind", json_string("Secret"), "metadata",
	                     json_object("name", json_string("consul-tls"), NULL), "data",
	                     json_object("tls.crt", json_string("bm9uZQ=="), "ca.crt", json_string("bm9uZQ=="), NULL),
	                     NULL));
	cr_assert_eq(fixture_plan(&world, &usual), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.hint, "kubectl delete secret consul-tls"));
}

Test(deploy_tls, plain_rpc_is_refused_in_the_last_mode_only)
{
	static const struct {
		enum manifest_tls mode;
		bool outgoing, incoming;
	} cases[] = { { MANIFEST_TLS_ACCEPTED, false, false },
		      { MANIFEST_TLS_SPOKEN, true, false },
		      { MANIFEST_TLS_ON, true, true } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct manifest_settings settings = {
			.namespace_name = "ns", .name = "c", .datacenter = "dc1", .tls = cases[i].mode
		};
		_cleanup_json_ cJSON *config = manifest_server_config(&settings);

		cr_expect_eq(json_bool_at(config, "verify_outgoing", false), cases[i].outgoing);
		cr_expect_eq(json_bool_at(config, "verify_server_hostname", false), cases[i].outgoing);
		cr_expect_eq(json_bool_at(config, "verify_incoming_rpc", false), cases[i].incoming);
		cr_expect_eq(json_at(config, "addresses.http") != NULL, cases[i].incoming);
		cr_expect_eq(manifest_tls_of(config), cases[i].mode);
	}
}

/* --------------------------------------------------------------------------------------- authorities */

static void make_own(struct key_pair *ret_pair, const char *name)
{
	struct err err = ERR_INIT;

	cr_assert_eq(certificate_make_authority(name, NOW, 100, ret_pair, &err), 0);
}

Test(deploy_tls, the_key_of_the_users_authority_is_not_stored)
{
	struct deploy_request request = usual;
	struct key_pair own = KEY_PAIR_INIT, other = KEY_PAIR_INIT;
	_cleanup_free_ char *all = NULL;

	make_own(&own, "mine");
	make_own(&other, "another");
	request.authority = &own;
	fixture_deploy(&world, &request);
	all = json_text(world.store.objects);
	cr_assert_not_null(json_get(json_get(fixture_kept(&world, ca_path), "data"), "tls.crt"));
	cr_assert_null(json_get(json_get(fixture_kept(&world, ca_path), "data"), "tls.key"));
	encode_secret(&world, ca_path);
	cr_assert_eq(fixture_plan(&world, &request), 0, "%s", world.err.message);
	/* Another one is not taken for it by the way. */
	request.authority = &other;
	cr_assert_eq(fixture_plan(&world, &request), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.hint, "kubectl consul rotate ca --tls-ca-cert FILE"));
	/* Nor where only the servers' certificate is left to tell. */
	json_set(world.store.objects, ca_path, NULL);
	encode_secret(&world, tls_path);
	cr_assert_eq(fixture_plan(&world, &request), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.message, "is not signed by the specified CA"));
	request.authority = &own;
	cr_assert_eq(fixture_plan(&world, &request), 0, "%s", world.err.message);
	key_pair_release(&own);
	key_pair_release(&other);
}

Test(deploy_tls, a_certificate_that_is_gone_is_made_again_by_the_same_authority)
{
	_cleanup_free_ char *bundle = NULL;
	const cJSON *data;

	fixture_deploy(&world, &usual);
	bundle = xstrdup(json_get(json_get(fixture_kept(&world, tls_path), "data"), "ca.crt")->valuestring);
	json_set(world.store.objects, tls_path, NULL);
	encode_secret(&world, ca_path);
	fixture_deploy(&world, &usual);
	data = json_get(fixture_kept(&world, tls_path), "data");
	cr_assert_str_eq(json_get(data, "ca.crt")->valuestring, bundle);
	cr_assert_eq(certificate_verify(json_get(data, "tls.crt")->valuestring, bundle, NOW + 1, &world.err), 0);
}

Test(deploy_tls, servers_whose_certificates_are_all_gone_get_no_new_authority)
{
	fixture_deploy(&world, &usual);
	json_set(world.store.objects, tls_path, NULL);
	json_set(world.store.objects, ca_path, NULL);
	cr_assert_eq(fixture_plan(&world, &usual), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect_not_null(strstr(world.err.hint, "/consul/tls"));
}

/* -------------------------------------------------------------------------------------------- ACLs */

Test(deploy_tls, acls_are_there_from_the_start_with_tokens_made_once)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *config = NULL;
	_cleanup_free_ char *token = NULL;
	const cJSON *data;

	request.given.acls = TRISTATE_YES;
	fixture_deploy(&world, &request);
	config = kept_config(&world);
	cr_assert(manifest_acls_of(config));
	cr_assert_str_eq(json_string_at(config, "acl.default_policy"), "deny");
	data = json_get(fixture_kept(&world, acl_path), "data");
	cr_assert(str_starts_with(json_get(data, "probe")->valuestring, "X-Consul-Token: "));
	cr_assert_not_null(strstr(json_get(data, "agent.json")->valuestring, "\"agent\":\""));
	token = xstrdup(json_get(json_get(fixture_kept(&world, bootstrap_path), "data"), "token")->valuestring);
	cr_assert_eq(strlen(token), 36);
	/* They stay, whether asked for again or not. */
	fixture_deploy(&world, &usual);
	cr_assert_eq(world.stage->step.acls, MANIFEST_ACLS_DENY);
	cr_assert(world.round.wanted.sets_up_acls);
	fixture_deploy(&world, &request);
	cr_assert_str_eq(json_get(json_get(fixture_kept(&world, bootstrap_path), "data"), "token")->valuestring, token);
	/* Its owner has put the management token away: none that Consul does not know takes its place. */
	json_set(world.store.objects, bootstrap_path, NULL);
	fixture_deploy(&world, &usual);
	cr_assert_null(json_get(world.store.objects, bootstrap_path));
	cr_assert_not(world.round.wanted.sets_up_acls);
	/* Unless it was lost, and is to be made anew. */
	request.reset_acls = true;
	fixture_deploy(&world, &request);
	cr_assert_not_null(json_get(world.store.objects, bootstrap_path));
	cr_assert(world.round.wanted.sets_up_acls);
	/* The servers' tokens are gone, too: those that are made up now are told to Consul. */
	json_set(world.store.objects, bootstrap_path, NULL);
	json_set(world.store.objects, acl_path, NULL);
	fixture_deploy(&world, &usual);
	cr_assert_not_null(json_get(world.store.objects, acl_path));
	cr_assert(world.round.wanted.sets_up_acls);
}

/* --------------------------------------------------------------------------------- the configuration */

Test(deploy_tls, the_template_tells_the_configuration_but_not_the_number_of_servers)
{
	struct deploy_request five = usual;
	_cleanup_json_ cJSON *server = NULL, *extra = NULL, *config = NULL;

	five.given.replicas = 5;
	fixture_deploy(&world, &five);
	cr_assert_eq(manifest_configuration(kept_template(&world), &server, &extra, &world.err), 0);
	cr_assert_eq(cJSON_GetArraySize(extra), 0);
	cr_assert_null(json_get(server, "bootstrap_expect"));
	config = cJSON_Parse(json_get(json_get(fixture_kept(&world, CONFIG_PATH), "data"), "server.json")->valuestring);
	cr_assert_eq(json_int_at(config, "bootstrap_expect", 0), 5);
	cr_assert_eq(cJSON_GetArraySize(config), 1);
}

Test(deploy_tls, added_settings_are_kept)
{
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *extra = json_object("log_level", json_string("DEBUG"), NULL);
	_cleanup_json_ cJSON *nothing = cJSON_CreateObject();

	request.extra = extra;
	fixture_deploy(&world, &usual);
	fixture_deploy(&world, &request);
	cr_assert_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "configured");
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	request.extra = nothing;
	fixture_deploy(&world, &request);
	cr_assert_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "configured");
}

/* --------------------------------------------------------------------------------------- restarting */

static bool restarts_by_test(struct fixture *fixture)
{
	const struct apply_options options = { .mode = APPLY_ON_SERVER, .deadline_ms = INT64_MAX };

	cr_assert_eq(apply_send(fixture->client, fixture_set(fixture), &options, &fixture->err), 0);
	return fixture_restarts(fixture);
}

Test(deploy_tls, the_server_tells_whether_servers_are_replaced)
{
	struct deploy_request image = usual;

	image.given.image = "mine/consul:1.9.0";
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_not(restarts_by_test(&world), "there are none yet");
	fixture_deploy(&world, &usual);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_not(restarts_by_test(&world), "nothing differs");
	cr_assert_eq(fixture_plan(&world, &image), 0);
	cr_expect(restarts_by_test(&world));
	/* A deploy that was stopped in the middle. */
	manifest_set_rolling(cJSON_GetObjectItemCaseSensitive(world.store.objects, SET_PATH), false);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect(restarts_by_test(&world));
}
