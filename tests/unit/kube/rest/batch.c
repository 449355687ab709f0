/* kube/rest/batch, patch and resource against the scripted API server. */
#include "kube/rest/batch.h"

#include <criterion/criterion.h>

#include "kube/objects/secret.h"
#include "kube/rest/patch.h"
#include "unit/kube/connected.h"
#include "util/clock.h"
#include "util/json.h"

#define CONFLICT                                                                                                       \
	{                                                                                                              \
		.status = 409, .body = STATUS_FAILURE(409, "Conflict", "the object has been modified")                 \
	}

static const struct apiserver_route routes[] = {
	{ .path = "/thing", .answer = { .body = "{\"version\":\"1\"}" } },
	{ .path = "/silent", .answer = { .fault = FAULT_SILENCE } },
	{ .method = "POST", .path = "*/selfsubjectaccessreviews", .answer = { .body = "{}" } },
	{ .method = "PATCH", .path = "/thing/scale", .answer = { .body = "{}" } },
	{ .method = "PATCH", .path = "/changed", .times = 1, .answer = CONFLICT },
	{ .method = "PATCH", .path = "/changed", .answer = { .body = "{\"version\":\"3\"}" } },
	{ .method = "PATCH", .path = "/restless", .answer = CONFLICT },
	{ .method = "GET", .path = "/changed", .answer = { .body = "{\"version\":\"2\"}" } },
	{ .method = "GET", .path = "/restless", .answer = { .body = "{\"version\":\"2\"}" } },
	{ 0 },
};

static struct connected world;
static struct kube_batch batch;

static void set_up(void)
{
	connected_start(&world, &(struct apiserver_options){ .routes = routes });
	batch = KUBE_BATCH(world.client, soon_ms(LONG_MS));
}

static void tear_down(void)
{
	kube_batch_release(&batch);
	connected_stop(&world);
}

TestSuite(batch, .init = set_up, .fini = tear_down);

Test(batch, each_call_has_its_own_result)
{
	const struct kube_call *thing = kube_batch_get(&batch, xstrdup("/thing"));
	const struct kube_call *absent = kube_batch_get(&batch, xstrdup("/absent"));

	cr_assert_eq(kube_batch_wait(&batch, &world.err), 0);
	cr_assert_str_eq(json_string_at(thing->json, "version"), "1");
	cr_assert_eq(absent->err.kind, ERR_NOT_FOUND);
	cr_assert_eq(kube_batch_find(&batch, "/absent"), absent);
}

Test(batch, a_silent_call_delays_no_other_and_can_be_given_up)
{
	const struct kube_call *silent = kube_batch_get(&batch, xstrdup("/silent"));
	struct kube_call *thing = kube_batch_get(&batch, xstrdup("/thing"));

	cr_assert_eq(kube_batch_wait_for(&batch, thing, &world.err), 0);
	cr_assert_eq(batch.left, 1);
	cr_assert_eq(kube_batch_wait_until(&batch, clock_monotonic_ms(), &world.err), 0);
	cr_assert_eq(silent->err.kind, ERR_TIMEOUT);
	cr_assert_not(err_is_set(&thing->err));
}

Test(batch, calls_beyond_the_limit_wait_for_their_turn)
{
	for (size_t i = 0; i < KUBE_BATCH_AT_ONCE; i++)
		kube_batch_get(&batch, xstrdup("/silent"));
	kube_batch_get(&batch, xstrdup("/thing"));
	cr_assert_eq(batch.started, KUBE_BATCH_AT_ONCE);
	kube_batch_give_up(&batch, batch.calls[0]);
	cr_assert_eq(kube_batch_wait_for(&batch, batch.calls[KUBE_BATCH_AT_ONCE], &world.err), 0);
	cr_assert_not_null(batch.calls[KUBE_BATCH_AT_ONCE]->json);
}

Test(batch, a_review_names_the_subresource_apart)
{
	kube_batch_review(&batch, &(struct kube_access){ .verb = "get", .resource = "pods/log" });
	cr_assert_eq(kube_batch_wait(&batch, &world.err), 0);
	cr_assert_str_eq(apiserver_request_at(world.server, 0)->body,
	                 "{\"apiVersion\":\"authorization.k8s.io/v1\",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{"
	                 "\"resourceAttributes\":{\"verb\":\"get\",\"resource\":\"pods\",\"subresource\":\"log\"}}}");
}

TestSuite(patch, .init = set_up, .fini = tear_down);

Test(patch, options_go_into_the_query)
{
	const struct kube_patch patch = { .path = "/thing",
		                          .subresource = "scale",
		                          .manager = "me",
		                          .dry_run = true,
		                          .deadline_ms = batch.deadline_ms };

	cr_assert_eq(kube_patch(world.client, &patch, cJSON_CreateObject(), NULL, &world.err), 0, "%s",
	             world.err.message);
	cr_assert_str_eq(apiserver_request_at(world.server, 0)->query, "fieldManager=me&dryRun=All");
}

static int repeat_version(void *context, const cJSON *object, cJSON **ret_body, struct err *unused)
{
	(void)context;
	(void)unused;
	*ret_body = cJSON_Duplicate(object, true);
	return 0;
}

Test(patch, after_a_conflict_the_patch_is_made_from_the_newer_object)
{
	const struct kube_patch patch = { .path = "/changed", .deadline_ms = batch.deadline_ms };
	_cleanup_json_ cJSON *object = json_object("version", json_string("1"), NULL);

	cr_assert_eq(kube_update(world.client, &patch, repeat_version, NULL, &object, &world.err), 0, "%s",
	             world.err.message);
	cr_assert_str_eq(apiserver_find(world.server, "PATCH", "/changed", 1)->body, "{\"version\":\"2\"}");
	cr_assert_str_eq(json_string_at(object, "version"), "3");
}

Test(patch, conflicts_without_end_are_an_error)
{
	const struct kube_patch patch = { .path = "/restless", .deadline_ms = batch.deadline_ms };
	_cleanup_json_ cJSON *object = NULL;

	cr_assert_eq(kube_update(world.client, &patch, repeat_version, NULL, &object, &world.err), -1);
	cr_assert_eq(world.err.kind, ERR_CONFLICT);
	cr_assert_eq(apiserver_count(world.server, "PATCH", "/restless"), KUBE_UPDATE_TRIES);
}

static void assert_path(char *path, const char *expected)
{
	cr_assert_str_eq(path, expected);
	free(path);
}

Test(resource, paths_are_escaped)
{
	const struct kube_log_query log = { .container = "c&d", .previous = true, .tail_lines = 5 };

	assert_path(kube_object_path(KUBE_PODS, "a/b", "c?"), "/api/v1/namespaces/a%2Fb/pods/c%3F");
	assert_path(kube_object_path(KUBE_NODES, "ns", "n"), "/api/v1/nodes/n");
	assert_path(kube_list_path(KUBE_STATEFULSETS, NULL, "limit=1"), "/apis/apps/v1/statefulsets?limit=1");
	assert_path(kube_selector_path(KUBE_PODS, "ns", "a=b"), "/api/v1/namespaces/ns/pods?labelSelector=a%3Db");
	assert_path(kube_log_path("ns", "p", &log),
	            "/api/v1/namespaces/ns/pods/p/log?tailLines=5&previous=true&container=c%26d");
}

Test(resource, a_key_of_a_secret_is_decoded)
{
	_cleanup_json_ cJSON *secret = json_object("data", json_object("a.b", json_string("aGk="), NULL), NULL);
	_cleanup_buf_ struct buf bytes = SECRET_BUF;
	_cleanup_err_ struct err failure = ERR_INIT;

	cr_assert_eq(secret_bytes(secret, "a.b", &bytes, &failure), 0);
	cr_assert_str_eq(buf_text(&bytes), "hi");
	cr_assert_eq(secret_bytes(secret, "other", &bytes, &failure), -1);
	cr_assert_eq(failure.kind, ERR_NOT_FOUND);
}
