/* See keeping_server.h. */
#include "keeping_server.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "tasks/deploy/read/last_run.h"
#include "support/patience.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define LONG_MS PATIENCE_LONG_MS

/* ------------------------------------------------------------------------------------ a keeping server
 * Objects by path. What it adds is what makes an object that was read differ from one that was sent: a uid, versions,
 * managed fields, and a default.
 */
static const char *const absent = STATUS_FAILURE(404, "NotFound", "not found");
static const char *const exists = STATUS_FAILURE(409, "AlreadyExists", "already exists");
static const char *const stale =
    STATUS_FAILURE(409, "Conflict", "Operation cannot be fulfilled: the object has been modified");

static void answer_json(struct http_answer *answer, int status, const cJSON *json)
{
	char *text = json_text(json);

	answer->status = status;
	answer->scratch.max = BUF_TEXT_MAX;
	buf_clear(&answer->scratch);
	buf_adds(&answer->scratch, text);
	answer->body = buf_text(&answer->scratch);
	free(text);
}

static void answer_failure(struct http_answer *answer, int status, const char *body)
{
	answer->status = status;
	answer->body = body;
}

static cJSON *as_kept(struct store *store, cJSON *object, const cJSON *before)
{
	cJSON *metadata = cJSON_GetObjectItemCaseSensitive(object, "metadata");
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(object, "spec");

	json_set(metadata, "uid", json_string("some-uid"));
	json_set(metadata, "resourceVersion",
	         before ? json_string(json_string_at(before, "metadata.resourceVersion")) : NULL);
	if (spec)
		json_set(spec, "defaulted", json_bool(true));
	if (before && cJSON_Compare(object, before, true))
		return object;
	json_set(metadata, "resourceVersion", json_stringf("%lld", (long long)++store->version));
	return object;
}

void store_scale_up(struct store *store, const char *path)
{
	cJSON *set = cJSON_GetObjectItemCaseSensitive(store->objects, path);
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(set, "spec");

	json_set(spec, "replicas", json_int(json_int_at(spec, "replicas", 1) + 1));
	json_set(cJSON_GetObjectItemCaseSensitive(set, "metadata"), "resourceVersion",
	         json_stringf("%lld", (long long)++store->version));
}

static void keep(struct store *store, const struct apiserver_request *request, const char *path, cJSON *object,
                 struct http_answer *answer)
{
	const cJSON *before = json_get(store->objects, path);
	bool is_new = !before;

	as_kept(store, object, before);
	answer_json(answer, is_new ? 201 : 200, object);
	if (strstr(request->query, "dryRun=All"))
		cJSON_Delete(object);
	else
		json_set(store->objects, path, object);
}

static cJSON *body_of(const struct apiserver_request *request)
{
	cJSON *json = cJSON_Parse(request->body);
	cJSON *strings = json ? cJSON_GetObjectItemCaseSensitive(json, "stringData") : NULL;

	/* As Secrets are read back. */
	if (strings) {
		json_set(json, "data", cJSON_Duplicate(strings, true));
		json_set(json, "stringData", NULL);
	}
	return json;
}

/* RFC 7396. */
static void merge(cJSON *target, const cJSON *patch)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, patch) {
		cJSON *old = cJSON_GetObjectItemCaseSensitive(target, item->string);

		if (cJSON_IsObject(item) && cJSON_IsObject(old))
			merge(old, item);
		else
			json_set(target, item->string, cJSON_IsNull(item) ? NULL : cJSON_Duplicate(item, true));
	}
}

/*
 * What another manager has set in the rolling update of a StatefulSet stays when we apply; Kubernetes accepts it beside
 * RollingUpdate only. True: answered with 422.
 */
static bool keep_foreign_strategy(const cJSON *before, cJSON *object, struct http_answer *answer)
{
	static const char *const invalid = STATUS_FAILURE(
	    422, "Invalid", "spec.updateStrategy.rollingUpdate: only allowed for updateStrategy 'RollingUpdate'");
	cJSON *strategy =
	    cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(object, "spec"), "updateStrategy");
	const cJSON *managers = json_at(before, "metadata.managedFields"), *entry;

	if (!managers)
		return false;
	json_set(cJSON_GetObjectItemCaseSensitive(object, "metadata"), "managedFields",
	         cJSON_Duplicate(managers, true));
	cJSON_ArrayForEach (entry, managers) {
		if (str_equal(json_string_at(entry, "operation"), "Apply") ||
		    !json_at(entry, "fieldsV1.f:spec.f:updateStrategy.f:rollingUpdate"))
			continue;
		if (strategy && !str_equal(json_string_at(strategy, "type"), "RollingUpdate")) {
			answer_failure(answer, 422, invalid);
			return true;
		}
		json_set(cJSON_GetObjectItemCaseSensitive(object, "spec"), "updateStrategy",
		         cJSON_Duplicate(json_at(before, "spec.updateStrategy"), true));
		return false;
	}
	return false;
}

static cJSON *patched(const cJSON *before, const struct apiserver_request *request)
{
	_cleanup_free_ char *type = apiserver_request_header(request, "Content-Type");
	_cleanup_json_ cJSON *patch = NULL;
	cJSON *object;

	if (!before || !str_equal(type, "application/merge-patch+json"))
		return body_of(request);
	patch = cJSON_Parse(request->body);
	object = cJSON_Duplicate(before, true);
	merge(object, patch);
	return object;
}

static void answer_patch(struct store *store, const struct apiserver_request *request, struct http_answer *answer)
{
	cJSON *object = patched(json_get(store->objects, request->path), request);
	const char *version = json_string_at(object, "metadata.resourceVersion");

	if (strstr(request->path, "/statefulsets/") && store->race_replicas > 0) {
		store->race_replicas--;
		store_scale_up(store, request->path);
	}
	if (version &&
	    !str_equal(version, json_string_at(json_get(store->objects, request->path), "metadata.resourceVersion"))) {
		cJSON_Delete(object);
		answer_failure(answer, 409, stale);
		return;
	}
	if (!strstr(request->body, "managedFields") &&
	    keep_foreign_strategy(json_get(store->objects, request->path), object, answer)) {
		cJSON_Delete(object);
		return;
	}
	keep(store, request, request->path, object, answer);
}

static void answer_post(struct store *store, const struct apiserver_request *request, struct http_answer *answer)
{
	cJSON *object = body_of(request);
	_cleanup_free_ char *path = xasprintf("%s/%s", request->path, json_string_at(object, "metadata.name"));

	if (json_get(store->objects, path)) {
		cJSON_Delete(object);
		answer_failure(answer, 409, exists);
		return;
	}
	keep(store, request, path, object, answer);
}

static void answer_get(struct store *store, const struct apiserver_request *request, struct http_answer *answer)
{
	const cJSON *object = json_get(store->objects, request->path);

	if (object)
		answer_json(answer, 200, object);
	else if (str_equal(request->path, "/api/v1/namespaces/ns"))
		answer_failure(answer, 200, "{\"kind\":\"Namespace\"}");
	else if (str_equal(request->path, "/apis/policy/v1") && !store->old_policy)
		answer_failure(answer, 200, "{\"kind\":\"APIResourceList\",\"resources\":[]}");
	else if (str_equal(request->path, "/apis/example.com/v1"))
		answer_failure(answer, 200,
		               "{\"resources\":[{\"name\":\"things/status\",\"kind\":\"Thing\",\"namespaced\":true},"
		               "{\"name\":\"things\",\"kind\":\"Thing\",\"namespaced\":false}]}");
	else
		answer_failure(answer, 404, absent);
}

static void answer_any(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct store *store = context;

	if (store->refuse_path && strstr(request->path, store->refuse_path) &&
	    (!store->refuse_method || str_equal(request->method, store->refuse_method))) {
		answer_failure(answer, store->refusal.status, store->refusal.body);
		return;
	}
	if (str_equal(request->method, "PATCH"))
		answer_patch(store, request, answer);
	else if (str_equal(request->method, "POST"))
		answer_post(store, request, answer);
	else
		answer_get(store, request, answer);
}

/* ----------------------------------------------------------------------------------------- one deploy */

void fixture_start(struct fixture *fixture)
{
	struct apiserver_options how = { .routes = fixture->routes };

	*fixture = (struct fixture){ .store = { .objects = cJSON_CreateObject() } };
	fixture->routes[0] = (struct apiserver_route){ .path = "*", .make = answer_any, .context = &fixture->store };
	fixture->server = apiserver_start(&how);
	fixture->loop = loop_new();
	fixture->config.server = xstrdup(apiserver_url(fixture->server));
	fixture->config.namespace_name = xstrdup("ns");
	cr_assert_eq(
	    kube_client_new(fixture->loop, &fixture->config, &fixture->options, &fixture->client, &fixture->err), 0);
}

void fixture_stop(struct fixture *fixture)
{
	deploy_round_release(&fixture->round);
	deploy_files_release(&fixture->files);
	kube_client_free(fixture->client);
	loop_free(fixture->loop);
	apiserver_stop(fixture->server);
	kube_config_release(&fixture->config);
	err_release(&fixture->err);
	cJSON_Delete(fixture->store.objects);
}

int fixture_plan(struct fixture *fixture, const struct deploy_request *request)
{
	const struct deploy_source source = deploy_source_kube(fixture->client, clock_monotonic_ms() + LONG_MS);
	const struct deploy_history history = { 0 };
	struct deploy_round *round = &fixture->round;
	struct deploy_request without_copy = *request;

	/* This server has no data. tests/cli/versions.c tests the undo copy. */
	without_copy.undo.is_waived = true;
	deploy_round_release(round);
	err_release(&fixture->err);
	fixture->stage = NULL;
	fixture->objects = NULL;
	if (deploy_read_cluster(&source, request, &round->observed.existing, &fixture->err) < 0 ||
	    deploy_want(&without_copy, &round->observed.existing, &round->wanted, &fixture->err) < 0 ||
	    deploy_plan(&round->wanted, &round->observed, &history, &round->plan, &fixture->err) < 0)
		return -1;
	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count)
		if (!fixture->stage && stage->objects.applied.count > 0)
			fixture->stage = stage;
	cr_assert_not_null(fixture->stage, "no stage has objects");
	fixture->objects = &fixture->stage->objects.applied;
	/* One apply stands for the whole stage, so it has the effect of the apply that ends a rollout. */
	if (fixture->stage->is_final)
		last_run_finish(fixture_set(fixture)->json);
	return 0;
}

struct apply_object *fixture_set(const struct fixture *fixture)
{
	struct apply_object *set = apply_list_find(fixture->objects, "StatefulSet", NULL);

	cr_assert_not_null(set);
	return set;
}

bool fixture_restarts(const struct fixture *fixture)
{
	return deploy_would_restart(&fixture->stage->objects, &fixture->round.observed.existing);
}

int fixture_apply(struct fixture *fixture, enum apply_mode mode, bool force)
{
	struct apply_options options = { .mode = mode,
		                         .force_conflicts = force,
		                         .deadline_ms = clock_monotonic_ms() + LONG_MS };

	for (size_t i = 0; i < fixture->objects->count; i++)
		if (apply_send(fixture->client, &fixture->objects->items[i], &options, &fixture->err) < 0)
			return -1;
	return 0;
}

void fixture_deploy(struct fixture *fixture, const struct deploy_request *request)
{
	cr_assert_eq(fixture_plan(fixture, request), 0, "%s", fixture->err.message);
	cr_assert_eq(deploy_refuse(&fixture->round.plan, &fixture->err), 0, "%s", fixture->err.message);
	cr_assert_eq(fixture_apply(fixture, APPLY_FOR_REAL, false), 0, "%s", fixture->err.message);
}

const char *fixture_outcome(const struct fixture *fixture, const char *resource)
{
	for (size_t i = 0; i < fixture->objects->count; i++)
		if (str_equal(fixture->objects->items[i].resource, resource))
			return apply_change_name(fixture->objects->items[i].change);
	return "not planned";
}

void fixture_expect_all(const struct fixture *fixture, const char *what)
{
	for (size_t i = 0; i < fixture->objects->count; i++)
		cr_expect_str_eq(apply_change_name(fixture->objects->items[i].change), what, "%s",
		                 fixture->objects->items[i].resource);
}

cJSON *fixture_kept(struct fixture *fixture, const char *path)
{
	cJSON *object = cJSON_GetObjectItemCaseSensitive(fixture->store.objects, path);

	cr_assert_not_null(object, "%s", path);
	return object;
}

static cJSON *revision(const char *name, int64_t number, const cJSON *pod_template)
{
	cJSON *template = cJSON_Duplicate(pod_template, true);

	json_set(template, "$patch", json_string("replace"));
	return json_object(
	    "metadata",
	    json_object("name", json_string(name), "ownerReferences",
	                json_array(json_object("kind", json_string("StatefulSet"), "name", json_string("consul"), "uid",
	                                       json_string("some-uid"), NULL)),
	                NULL),
	    "data", json_object("spec", json_object("template", template, NULL), NULL), "revision", json_int(number),
	    NULL);
}

void fixture_keep_revisions(struct fixture *fixture, const cJSON *earlier)
{
	cJSON *set = cJSON_GetObjectItemCaseSensitive(fixture->store.objects, SET_PATH);
	cJSON *items =
	    json_array(revision("consul-a", 1, earlier), revision("consul-b", 2, json_at(set, "spec.template")));

	json_set(fixture->store.objects, REVISIONS_PATH,
	         json_object("kind", json_string("ControllerRevisionList"), "items", items, NULL));
	json_set(set, "status",
	         json_object("currentRevision", json_string("consul-b"), "updateRevision", json_string("consul-b"),
	                     "replicas", json_int(3), "updatedReplicas", json_int(3), "currentReplicas", json_int(3),
	                     NULL));
}

const cJSON *kept_template(struct fixture *fixture)
{
	return json_at(fixture_kept(fixture, SET_PATH), "spec.template");
}

cJSON *kept_config(struct fixture *fixture)
{
	cJSON *config = NULL, *extra = NULL;
	struct err err = ERR_INIT;

	cr_assert_eq(manifest_configuration(kept_template(fixture), &config, &extra, &err), 0);
	cr_assert_not_null(config);
	cJSON_Delete(extra);
	return config;
}

struct fixture world;

void world_start(void)
{
	fixture_start(&world);
}

void world_stop(void)
{
	fixture_stop(&world);
}
