/*
 * `uninstall` with random options, on the objects that the simulated deploys have left. It runs the plugin's own plan
 * and executor. This file stands in for the API server's lists and for the garbage collector. The servers only run or
 * stop.
 */
#include "consul/definition/record_configmap.h"
#include "tasks/uninstall/execute.h"
#include "deploy_state.h"
#include "util/buf.h"

#define CLAIMS "/api/v1/namespaces/sim/persistentvolumeclaims/"

#define violation(run_, ...) rules_violation((run_)->model->rules, "deletion", __VA_ARGS__)

struct uninstall_story {
	struct model *model;
	cJSON *objects; /* by their paths, which are also their UIDs */
	struct uninstall_plan plan;
	bool has_pods;
	bool owns_claims; /* the retention policy is Delete */
	bool may_patch, may_record;
	int calls_left; /* before the run is killed; negative: it is not */
};

/* ------------------------------------------------------------------------------------------------ the truth */

static bool is_backup(const char *path)
{
	return str_ends_with(path, "claims/consul-snapshots") || str_ends_with(path, "configmaps/consul-snapshot") ||
	       str_ends_with(path, "policies/consul-snapshot");
}

/* Returns whether the user's options ask for the deletion. */
static bool must_go(const struct uninstall_request *request, const char *path)
{
	if (strstr(path, "other") || str_ends_with(path, "/consul-agent"))
		return false;
	if (is_backup(path))
		return request->deletes_data && !request->keeps_backups;
	if (str_starts_with(path, CLAIMS) || str_equal(path, API_RECORD_PATH))
		return request->deletes_data;
	if (strstr(path, "/secrets/") || str_ends_with(path, "/configmaps/consul-ca"))
		return request->deletes_keys;
	return true;
}

static void erase(struct uninstall_story *run, const char *path)
{
	const bool is_unwritable = str_equal(path, API_RECORD_PATH) && !run->may_record;
	bool is_listed = false;

	if (!json_get(run->objects, path))
		return;
	trace(run->model, "%s is deleted", path);
	ARRAY_FOR_EACH (object, run->plan.objects, run->plan.count)
		is_listed |= str_equal(object->uid, path) && (object->is_deleted || object->is_outdated);
	if (!is_listed)
		violation(run, "%s is deleted, but the plan does not list it", path);
	if (!must_go(&run->plan.request, path) && !is_unwritable)
		violation(run, "%s is deleted unasked", path);
	if (run->has_pods && !str_equal(path, API_SET_PATH))
		violation(run, "%s is deleted while the servers run", path);
	json_set(run->objects, path, NULL);
}

/* Takes ownership of labels. */
static void add_object(struct uninstall_story *run, enum kube_resource resource, const char *name, cJSON *labels)
{
	_cleanup_free_ char *path = kube_object_path(resource, "sim", name);
	cJSON *metadata = json_object("name", json_string(name), "uid", json_string(path), "labels", labels, NULL);

	json_set(run->objects, path, json_object("metadata", metadata, NULL));
}

static void add_objects(struct uninstall_story *run, const struct deploy_story *deploy)
{
	for (int i = 0; i < ORDINALS; i++) {
		_cleanup_free_ char *name = xasprintf("data-consul-%d", i);

		if (run->model->servers[i].claim.exists)
			add_object(run, KUBE_CLAIMS, name, manifest_selector_of("consul"));
	}
	/* A Helm chart's PVC has the same labels, and a second cluster has the same manager. */
	add_object(run, KUBE_CLAIMS, "data-other-consul-0", manifest_selector_of("consul"));
	add_object(run, KUBE_SECRETS, "other-gossip", manifest_labels_of("other"));
	if (deploy->clients[SIM_AGENTS].exists)
		add_object(run, KUBE_SERVICES, "consul-agent",
		           json_object("app.kubernetes.io/instance", json_string("consul"), NULL));
	if (!deploy->clients[SIM_SCHEDULE].exists)
		return;
	add_object(run, KUBE_CRONJOBS, "consul-snapshot", manifest_labels_of("consul"));
	add_object(run, KUBE_CLAIMS, "consul-snapshots", manifest_labels_of("consul"));
}

/* Returns whether the object has every label that the query of a list selects. */
static bool is_selected(const cJSON *object, const char *query)
{
	size_t missing = 1;

	for (const char *at = query; (at = strstr(at, "%2C")); at++)
		missing++;
	JSON_FOR_EACH (label, json_at(object, "metadata.labels")) {
		_cleanup_free_ char *pair = xasprintf("%s=%s", label->string, label->valuestring);
		_cleanup_buf_ struct buf encoded = BUF_TEXT;

		buf_add_query(&encoded, "label", pair);
		missing -= strstr(query, strchr(buf_text(&encoded), '=') + 1) != NULL;
	}
	return missing == 0;
}

static void make_plan(struct uninstall_story *run)
{
	uninstall_plan_release(&run->plan);
	for (size_t i = 0; i < uninstall_kind_count; i++) {
		_cleanup_free_ char *path = uninstall_list_path(&run->plan.request, &uninstall_kinds[i]);
		const size_t length = strcspn(path, "?");
		cJSON *items = cJSON_CreateArray();
		_cleanup_json_ cJSON *list = json_object("items", items, NULL);

		JSON_FOR_EACH (object, run->objects)
			if (strncmp(object->string, path, length) == 0 && object->string[length] == '/' &&
			    is_selected(object, path + length))
				cJSON_AddItemToArray(items, cJSON_Duplicate(object, true));
		uninstall_plan_add(&run->plan, &uninstall_kinds[i], list);
	}
}

/* ------------------------------------------------------------------------------------------- the operations */

static int begin_call(void *context, struct err *err)
{
	struct uninstall_story *run = context;

	return run->calls_left-- == 0 ? err_set(err, ERR_INTERRUPTED, "killed") : 0;
}

static int save_record(void *context, bool has_stopped, struct err *err)
{
	struct uninstall_story *run = context;
	cJSON *record;

	if (begin_call(run, err) < 0)
		return -1;
	if (!run->may_record)
		return err_set(err, ERR_FORBIDDEN, "forbidden");
	record = record_render(run->plan.set, has_stopped ? "2026-01-01T00:00:00Z" : NULL);
	json_set(json_member(record, "metadata"), "uid", json_string(API_RECORD_PATH));
	json_set(run->objects, API_RECORD_PATH, record);
	return 0;
}

static int save_schedule(void *context, struct err *err)
{
	add_object(context, KUBE_CONFIGMAPS, "consul-snapshot", manifest_labels_of("consul"));
	return begin_call(context, err);
}

static int keep_claims(void *context, struct err *err)
{
	struct uninstall_story *run = context;

	if (!run->may_patch)
		return err_set(err, ERR_FORBIDDEN, "forbidden");
	run->owns_claims = false;
	return begin_call(run, err);
}

static int delete_object(void *context, const struct uninstall_object *object, bool is_alone, struct err *err)
{
	(void)is_alone;
	erase(context, object->uid);
	return begin_call(context, err);
}

/* This is the worst case: PVCs that the StatefulSet still owns are collected, however it was deleted. */
static int stop_pods(void *context, struct err *err)
{
	struct uninstall_story *run = context;

	if (json_get(run->objects, API_SET_PATH))
		return err_set(err, ERR_TIMEOUT, "the pods keep running");
	run->has_pods = false;
	for (int i = 0; run->owns_claims && i < ORDINALS; i++) {
		_cleanup_free_ char *path = xasprintf(CLAIMS "data-consul-%d", i);

		erase(run, path);
	}
	return begin_call(run, err);
}

static void warn(void *context, const char *text, const struct err *cause)
{
	const struct uninstall_story *run = context;

	trace(run->model, "tool: %s: %s", text, cause->message);
}

/* ------------------------------------------------------------------------------------------------- the runs */

static void choose(struct uninstall_story *run)
{
	struct random *random = &run->model->random;
	cJSON *spec = json_member(json_member(run->objects, API_SET_PATH), "spec");

	run->plan.request = (struct uninstall_request){ .namespace_name = "sim", .name = "consul" };
	run->plan.request.deletes_data = random_chance(random, 500);
	run->plan.request.deletes_keys = random_chance(random, 500);
	run->plan.request.keeps_backups = random_chance(random, 500);
	run->may_patch = random_chance(random, 800);
	run->may_record = random_chance(random, 800);
	run->calls_left = random_int(random, -10, 15);
	run->owns_claims = spec && random_chance(random, 400);
	if (run->owns_claims)
		json_set(spec, "persistentVolumeClaimRetentionPolicy",
		         json_object("whenDeleted", json_string("Delete"), NULL));
}

static void execute(struct uninstall_story *run)
{
	const struct uninstall_ops ops = { .context = run,
		                           .save_record = save_record,
		                           .save_schedule = save_schedule,
		                           .keep_claims = keep_claims,
		                           .delete_object = delete_object,
		                           .stop_pods = stop_pods,
		                           .delete_revisions = begin_call,
		                           .warn = warn };
	_cleanup_err_ struct err err = ERR_INIT;

	trace(run->model, "GOAL uninstall");
	do {
		err_release(&err);
		make_plan(run);
	} while (uninstall_plan_check(&run->plan, &err) == 0 && uninstall_execute(&ops, &run->plan, &err) < 0 &&
	         err.kind == ERR_INTERRUPTED);
	if (err_is_set(&err) && (run->may_patch || !run->owns_claims || !json_get(run->objects, API_SET_PATH)))
		violation(run, "uninstall fails: %s", err.message);
	JSON_FOR_EACH (object, run->objects)
		if (!err_is_set(&err) && must_go(&run->plan.request, object->string))
			violation(run, "uninstall is done, but %s remains", object->string);
	uninstall_plan_release(&run->plan);
}

static struct uninstall_story prepare(struct deploy_story *deploy)
{
	struct uninstall_story run = { .model = &deploy->story->model,
		                       .objects = deploy->api.objects,
		                       .has_pods = true };

	deploy->story->totals->uninstalls++;
	api_get(&deploy->api, API_SET_PATH);
	add_objects(&run, deploy);
	choose(&run);
	return run;
}

void deploy_uninstall(struct deploy_story *deploy)
{
	struct uninstall_story run = prepare(deploy);

	execute(&run);
}

void deploy_uninstall_servers(struct deploy_story *deploy, bool deletes_data)
{
	struct uninstall_story run = prepare(deploy);

	run.plan.request.deletes_data = run.plan.request.deletes_keys = deletes_data;
	run.may_patch = run.may_record = true;
	execute(&run);
	api_delete(&deploy->api, API_SET_PATH);
	ARRAY_FOR_EACH (revision, deploy->api.revisions, REVISIONS_MAX)
		revision->number = 0;
	for (int i = 0; i < ORDINALS; i++) {
		_cleanup_free_ char *path = xasprintf(CLAIMS "data-consul-%d", i);

		run.model->servers[i].hurt = wanted(run.model, i);
		kubernetes_lose_pod(run.model, i);
		if (!json_get(run.objects, path))
			kubernetes_lose_disk(run.model, i);
		json_set(run.objects, path, NULL);
	}
}
