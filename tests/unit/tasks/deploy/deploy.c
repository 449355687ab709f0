/* Planning and applying, against an API server that keeps what it is given. */
#include <criterion/criterion.h>

#include "consul/model/volume_spec.h"
#include "keeping_server.h"
#include "consul/agent/gossip_keys.h"
#include "util/random.h"
#include "util/json.h"
#include "util/mem.h"

static const struct deploy_request usual = { .namespace_name = "ns",
	                                     .name = "consul",
	                                     .given = { .cluster_domain = "cluster.local", .acls = TRISTATE_NO },
	                                     .now_s = 1700000000 };

static void expect_refused(struct fixture *fixture, const struct deploy_request *request, const char *text)
{
	size_t written = apiserver_count(fixture->server, "PATCH", "*") + apiserver_count(fixture->server, "POST", "*");

	cr_assert_eq(fixture_plan(fixture, request), -1, "%s was not refused", text);
	cr_expect_eq(fixture->err.kind, ERR_REFUSED);
	cr_expect(strstr(fixture->err.message, text), "%s", fixture->err.message);
	cr_expect_not_null(fixture->err.hint);
	cr_expect_eq(apiserver_count(fixture->server, "PATCH", "*") + apiserver_count(fixture->server, "POST", "*"),
	             written);
}

TestSuite(deploy, .init = world_start, .fini = world_stop);

/* ----------------------------------------------------------------------------------------------- tests */

Test(deploy, a_new_cluster_is_made_in_order)
{
	static const char *const order[] = {
		"serviceaccount/consul",  "secret/consul-gossip",  "secret/consul-ca",
		"secret/consul-tls",      "configmap/consul-ca",   "configmap/consul-server",
		"service/consul",         "service/consul-client", "poddisruptionbudget.policy/consul",
		"statefulset.apps/consul"
	};

	fixture_deploy(&world, &usual);
	cr_assert_eq(world.objects->count, ARRAY_SIZE(order));
	for (size_t i = 0; i < ARRAY_SIZE(order); i++)
		cr_expect_str_eq(world.objects->items[i].resource, order[i]);
	fixture_expect_all(&world, "created");
	cr_assert_str_eq(json_string_at(fixture_set(&world)->json, "metadata.name"), "consul");
	cr_assert(world.round.wanted.secrets.any);
	cr_assert_eq(json_int_at(fixture_kept(&world, SET_PATH), "spec.replicas", 0), 3);
	cr_assert_eq(apiserver_count(world.server, "POST", "/api/v1/namespaces/ns/secrets"), 3);
}

Test(deploy, again_changes_nothing_and_makes_no_new_key)
{
	_cleanup_json_ cJSON *before = NULL;

	fixture_deploy(&world, &usual);
	before = cJSON_Duplicate(world.store.objects, true);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	cr_assert(cJSON_Compare(before, world.store.objects, true));
	cr_assert_not(world.round.wanted.secrets.any);
	cr_assert_eq(apiserver_count(world.server, "POST", "*"), 3);
}

Test(deploy, omitted_options_keep_their_values)
{
	struct deploy_request request = usual, image = usual;
	_cleanup_free_ char *config = NULL;

	request.given.replicas = 5;
	request.given.image = "mine/consul:1.8.7";
	request.given.datacenter = "east";
	request.given.storage_size = "1Gi";
	request.given.storage_class = "fast";
	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(&world, &request);
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	fixture_deploy(&world, &image);
	cr_expect_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "configured");
	cr_expect_str_eq(fixture_outcome(&world, "configmap/consul-server"), "unchanged");
	cr_assert_eq(json_int_at(fixture_kept(&world, SET_PATH), "spec.replicas", 0), 5);
	config = json_text(json_at(fixture_kept(&world, SET_PATH), "spec.template.metadata.annotations"));
	cr_assert_not_null(strstr(config, "east"));
}

Test(deploy, live_replicas_and_the_first_bootstrap_expect_stay)
{
	_cleanup_free_ char *config = NULL;

	fixture_deploy(&world, &usual);
	store_scale_up(&world.store, SET_PATH);
	fixture_deploy(&world, &usual);
	config = json_text(fixture_kept(&world, CONFIG_PATH));
	cr_assert_eq(json_int_at(fixture_kept(&world, SET_PATH), "spec.replicas", 0), 4);
	cr_assert_not_null(strstr(config, "\\\"bootstrap_expect\\\": 3"));
	fixture_expect_all(&world, "unchanged");
}

Test(deploy, scaling_between_reading_and_sending_is_not_undone)
{
	for (int force = 0; force <= 1; force++) {
		struct deploy_request image = usual;
		struct fixture fixture;

		image.given.image = "mine/consul:1.9.0";
		fixture_start(&fixture);
		fixture_deploy(&fixture, &usual);
		fixture.store.race_replicas = 2;
		cr_assert_eq(fixture_plan(&fixture, &image), 0);
		cr_assert_eq(fixture_apply(&fixture, APPLY_FOR_REAL, force), 0, "%s", fixture.err.message);
		cr_expect_eq(json_int_at(fixture_kept(&fixture, SET_PATH), "spec.replicas", 0), 5);
		cr_expect_str_eq(fixture_outcome(&fixture, "statefulset.apps/consul"), "configured");
		fixture_stop(&fixture);
	}
}

Test(deploy, an_object_that_always_changes_is_an_error)
{
	fixture_deploy(&world, &usual);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	world.store.race_replicas = 1000;
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), -1);
	cr_expect_eq(world.err.kind, ERR_CONFLICT);
	cr_expect_not_null(strstr(world.err.message, "statefulset.apps/consul"));
}

static struct volume_spec first_claim(const struct fixture *fixture)
{
	return volume_spec_of(json_at(fixture_set(fixture)->json, "spec.volumeClaimTemplates")->child);
}

Test(deploy, what_a_deploy_never_changes_is_refused)
{
	struct deploy_request replicas = usual, size = usual, class = usual, datacenter = usual, same = usual;

	replicas.given.replicas = 5;
	size.given.storage_size = "20Gi";
	class.given.storage_class = "other";
	datacenter.given.datacenter = "dc2";
	same.given.replicas = 3;
	same.given.storage_size = "10240Mi";
	same.given.datacenter = "dc1";
	fixture_deploy(&world, &usual);
	/* The number of servers is the engine's to change, after all else. */
	cr_assert_eq(fixture_plan(&world, &replicas), 0);
	cr_expect_eq(json_int_at(fixture_set(&world)->json, "spec.replicas", 0), 3);
	/* So are the volumes: no apply can change a claim template. */
	cr_assert_eq(fixture_plan(&world, &size), 0);
	cr_expect_str_eq(first_claim(&world).size, "10Gi");
	cr_assert_eq(fixture_plan(&world, &class), 0);
	cr_expect_null(first_claim(&world).class);
	expect_refused(&world, &datacenter, "datacenter name \"dc1\"");
	cr_assert_eq(fixture_plan(&world, &same), 0, "%s", world.err.message);
}

Test(deploy, acls_that_are_not_there_cannot_be_reset)
{
	struct deploy_request reset = usual;

	reset.reset_acls = true;
	expect_refused(&world, &reset, "has no ACLs");
	fixture_deploy(&world, &usual);
	expect_refused(&world, &reset, "has no ACLs");
}

/* The Services of "consul" and "consul-client" have a name in common. */
Test(deploy, clusters_with_overlapping_names_are_refused)
{
	struct deploy_request other = usual;

	other.name = "consul-client";
	fixture_deploy(&world, &usual);
	expect_refused(&world, &other,
	               "service/consul-client belongs to another cluster in this namespace, \"consul\"");
}

/* Whoever comes second would mix its certificate with the other's authority. */
Test(deploy, secrets_that_another_run_creates_are_an_error)
{
	cr_assert_eq(fixture_plan(&world, &usual), 0, "%s", world.err.message);
	json_set(world.store.objects, "/api/v1/namespaces/ns/secrets/consul-ca",
	         json_object("kind", json_string("Secret"), "metadata",
	                     json_object("name", json_string("consul-ca"), NULL), NULL));
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), -1);
	cr_expect_eq(world.err.kind, ERR_CONFLICT);
	cr_expect_not_null(strstr(world.err.hint, "another user is deploying at the same time"));
	cr_expect_null(json_get(world.store.objects, "/api/v1/namespaces/ns/secrets/consul-tls"));
	cr_expect_null(json_get(world.store.objects, SET_PATH));
}

Test(deploy, objects_of_other_tools_are_refused)
{
	static const char *const paths[] = { SET_PATH, CONFIG_PATH, "/api/v1/namespaces/ns/services/consul",
		                             "/api/v1/namespaces/ns/services/consul-client",
		                             "/apis/policy/v1/namespaces/ns/poddisruptionbudgets/consul" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct fixture fixture;

		fixture_start(&fixture);
		json_set(fixture.store.objects, paths[i],
		         json_object("kind", json_string("X"), "metadata",
		                     json_object("labels",
		                                 json_object("app.kubernetes.io/managed-by", json_string("Helm"), NULL),
		                                 NULL),
		                     NULL));
		expect_refused(&fixture, &usual, "was not created by kubectl consul (managed by \"Helm\")");
		fixture_stop(&fixture);
	}
}

Test(deploy, a_lost_gossip_key_is_not_replaced)
{
	fixture_deploy(&world, &usual);
	json_set(world.store.objects, SECRET_PATH, NULL);
	expect_refused(&world, &usual, "secret/consul-gossip is missing");
}

Test(deploy, the_users_own_gossip_key_is_used)
{
	json_set(world.store.objects, SECRET_PATH,
	         json_object("kind", json_string("Secret"), "metadata",
	                     json_object("name", json_string("consul-gossip"), NULL), "data",
	                     json_object("gossip.json", json_string("bWluZQ=="), NULL), NULL));
	fixture_deploy(&world, &usual);
	cr_expect_str_eq(fixture_outcome(&world, "secret/consul-gossip"), "unchanged");
	cr_expect_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "created");
	cr_assert_eq(apiserver_count(world.server, "POST", "*"), 2); /* the authority and the certificate */
	json_set(cJSON_GetObjectItemCaseSensitive(world.store.objects, SECRET_PATH), "data", NULL);
	expect_refused(&world, &usual, "has no key \"gossip.json\"");
}

Test(deploy, a_secret_that_may_not_be_read_is_made_or_left)
{
	struct deploy_request plain = usual;

	plain.given.tls = TRISTATE_NO;
	world.store.refuse_path = "/secrets/";
	world.store.refuse_method = "GET";
	world.store.refusal = (struct http_answer){ .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") };
	/* An authority that may be there already cannot be made without looking. */
	cr_assert_eq(fixture_plan(&world, &usual), -1);
	cr_expect_eq(world.err.kind, ERR_FORBIDDEN);
	cr_expect_str_eq(world.err.message,
	                 "no permission to read secret/consul-tls, so deploy cannot preserve its contents");
	fixture_deploy(&world, &plain);
	cr_expect_str_eq(fixture_outcome(&world, "secret/consul-gossip"), "created");
	/* Nobody who pipes it anywhere gets a key that was made up. */
	fixture_deploy(&world, &usual);
	ARRAY_FOR_EACH (object, world.objects->items, world.objects->count) {
		_cleanup_secret_ char *text = json_text(object->json);

		cr_expect_null(strstr(text, "encrypt"), "%s", object->resource);
	}
	cr_assert_eq(apiserver_count(world.server, "POST", "*"), 1);
}

Test(deploy, a_namespace_that_does_not_exist_gets_a_hint)
{
	world.store.refuse_path = "/api/v1/namespaces/ns";
	world.store.refusal = (struct http_answer){ .status = 404, .body = STATUS_FAILURE(404, "NotFound", "no") };
	cr_assert_eq(fixture_plan(&world, &usual), -1);
	cr_expect_str_eq(world.err.message, "namespaces \"ns\" not found");
	cr_expect_str_eq(world.err.hint, "kubectl create namespace ns");
}

/* A server that adds a port puts it at the end, wherever it is asked for. */
Test(deploy, ports_in_another_order_are_no_change)
{
	cJSON *service, *ports;

	fixture_deploy(&world, &usual);
	service = cJSON_GetObjectItemCaseSensitive(world.store.objects, "/api/v1/namespaces/ns/services/consul");
	ports = cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(service, "spec"), "ports");
	cr_assert_gt(cJSON_GetArraySize(ports), 1);
	cJSON_AddItemToArray(ports, cJSON_DetachItemFromArray(ports, 0));
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_ON_CLIENT, false), 0);
	cr_expect_str_eq(fixture_outcome(&world, "service/consul"), "unchanged");
	cJSON_SetNumberValue(cJSON_GetObjectItemCaseSensitive(ports->child, "port"), 1);
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_ON_CLIENT, false), 0);
	cr_expect_str_eq(fixture_outcome(&world, "service/consul"), "configured");
}

Test(deploy, dry_runs_tell_and_change_nothing)
{
	static const enum apply_mode modes[] = { APPLY_ON_CLIENT, APPLY_ON_SERVER };
	struct deploy_request image = usual;

	image.given.image = "mine/consul:1.9.0";
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		struct fixture fixture;

		fixture_start(&fixture);
		cr_assert_eq(fixture_plan(&fixture, &usual), 0);
		cr_assert_eq(fixture_apply(&fixture, modes[i], false), 0);
		fixture_expect_all(&fixture, "created");
		cr_assert_eq(cJSON_GetArraySize(fixture.store.objects), 0);
		fixture_deploy(&fixture, &usual);
		cr_assert_eq(fixture_plan(&fixture, &image), 0);
		cr_assert_eq(fixture_apply(&fixture, modes[i], false), 0);
		cr_expect_str_eq(fixture_outcome(&fixture, "statefulset.apps/consul"), "configured");
		cr_expect_str_eq(fixture_outcome(&fixture, "secret/consul-gossip"), "unchanged");
		cr_expect_str_eq(fixture_outcome(&fixture, "service/consul-client"), "unchanged");
		fixture_stop(&fixture);
	}
}

static const struct apply_object *planned(const struct fixture *fixture, const char *resource)
{
	for (size_t i = 0; i < fixture->objects->count; i++)
		if (str_equal(fixture->objects->items[i].resource, resource))
			return &fixture->objects->items[i];
	cr_assert_fail("%s is not planned", resource);
	return NULL;
}

static const char *image_of(const cJSON *set)
{
	return json_string_at(json_at(set, "spec.template.spec.containers")->child, "image");
}

/* What the server adds is in it; live stays what was read. */
Test(deploy, the_servers_version_of_an_object_is_kept)
{
	static const enum apply_mode modes[] = { APPLY_ON_SERVER, APPLY_FOR_REAL };
	struct deploy_request image = usual;

	image.given.image = "mine/consul:1.9.0";
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		struct fixture fixture;
		const struct apply_object *set;

		fixture_start(&fixture);
		cr_assert_eq(fixture_plan(&fixture, &usual), 0);
		cr_assert_eq(fixture_apply(&fixture, modes[i], false), 0);
		cr_expect_null(planned(&fixture, "secret/consul-gossip")->live);
		cr_expect_not_null(json_at(planned(&fixture, "secret/consul-gossip")->result, "data"));
		fixture_deploy(&fixture, &usual);
		cr_assert_eq(fixture_plan(&fixture, &image), 0);
		cr_assert_eq(fixture_apply(&fixture, modes[i], false), 0);
		set = planned(&fixture, "statefulset.apps/consul");
		cr_expect_str_eq(image_of(set->live), MANIFEST_IMAGE);
		cr_expect_str_eq(image_of(set->result), "mine/consul:1.9.0");
		cr_expect(json_bool_at(set->result, "spec.defaulted", false));
		cr_expect_null(planned(&fixture, "secret/consul-gossip")->result, "left as it is");
		fixture_stop(&fixture);
	}
}

Test(deploy, a_client_dry_run_writes_nothing)
{
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_ON_CLIENT, false), 0);
	cr_assert_eq(apiserver_count(world.server, NULL, "*"), apiserver_count(world.server, "GET", "*"));
}

Test(deploy, a_field_of_another_manager_is_an_error_that_names_both)
{
	world.store.refuse_path = "/configmaps/consul-server";
	world.store.refuse_method = "PATCH";
	world.store.refusal = (struct http_answer){
		.status = 409,
		.body = STATUS_FAILURE(
		    409, "Conflict", "Apply failed with 1 conflict: conflict with \\\"kubectl-edit\\\" using v1: .data")
	};
	for (int i = 0; i < 2; i++) {
		cr_assert_eq(fixture_plan(&world, &usual), 0);
		cr_assert_eq(fixture_apply(&world, i == 0 ? APPLY_ON_SERVER : APPLY_FOR_REAL, false), -1);
		cr_expect_eq(world.err.kind, ERR_CONFLICT);
		cr_expect_not_null(strstr(world.err.message, "configmap/consul-server"));
		cr_expect_not_null(strstr(world.err.message, "conflict with \"kubectl-edit\" using v1: .data"));
		cr_expect_not_null(strstr(world.err.hint, "--force-conflicts"));
		cr_expect_str_eq(fixture_outcome(&world, "secret/consul-gossip"), "created");
		cr_expect_str_eq(fixture_outcome(&world, "service/consul"), "not applied");
	}
}

Test(deploy, only_when_asked_to_a_field_is_taken_over)
{
	const struct apiserver_request *request;

	fixture_deploy(&world, &usual);
	request = apiserver_find(world.server, "PATCH", "*/configmaps/consul-server", 0);
	cr_assert_null(strstr(request->query, "force"));
	cr_assert_not_null(strstr(request->query, "fieldManager=kubectl-consul"));
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, true), 0);
	request = apiserver_find(world.server, "PATCH", "*/configmaps/consul-server", 1);
	cr_assert_not_null(strstr(request->query, "force=true"));
}

Test(deploy, valid_objects_that_apply_refuses_as_new_are_created)
{
	world.store.refuse_path = "/statefulsets/consul";
	world.store.refuse_method = "PATCH";
	world.store.refusal = (struct http_answer){
		.status = 422,
		.body =
		    STATUS_FAILURE(422, "Invalid", "StatefulSet.apps \\\"consul\\\" is invalid: spec: Required value")
	};
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "created");
	cr_assert_eq(apiserver_count(world.server, "POST", "*/statefulsets"), 1);
}

Test(deploy, budgets_are_of_the_version_that_the_server_has)
{
	world.store.old_policy = true;
	fixture_deploy(&world, &usual);
	fixture_kept(&world, "/apis/policy/v1beta1/namespaces/ns/poddisruptionbudgets/consul");
}

Test(deploy, keys_are_32_bytes_and_never_the_same)
{
	struct err err = ERR_INIT;
	char *first = NULL, *second = NULL;

	cr_assert_eq(random_base64(GOSSIP_KEY_BYTES, &first, &err), 0);
	cr_assert_eq(random_base64(GOSSIP_KEY_BYTES, &second, &err), 0);
	cr_assert_eq(strlen(first), 44);
	cr_assert_str_neq(first, second);
	free_secret(first);
	free_secret(second);
}
