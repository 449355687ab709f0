/* Kubernetes' objects. Those of other programs in the namespace are left out. */
#include "consul/report/archive.h"

#include <inttypes.h>

#include "kube/rest/batch.h"
#include "util/json.h"

#define GRACE_MS ((int64_t)30 * 1000)

/* The kinds, in the order of reading: each may be named by those before it. */
enum step { STEP_OWN, STEP_NAMED, STEP_EVENTS };

struct collect_run;

struct kind {
	enum kube_resource resource;
	enum step step;
	/* Either the names of its objects, which must exist, or which objects of the list belong to the cluster. */
	void (*find_names)(const struct collect_run *run, struct strv *names);
	bool (*belongs)(const struct collect_run *run, const cJSON *object);
};

enum { KIND_SETS, KIND_DEPLOYMENTS, KIND_DAEMONSETS, KIND_PODS, KIND_CLAIMS, KIND_SECRETS, KIND_EVENTS, KINDS = 14 };

struct collect_run {
	struct report_archive *archive;
	const struct consul_cluster *cluster;
	const struct cluster_state *state;
	const char *name;      /* of the workload */
	cJSON *objects[KINDS]; /* an array for each kind */
};

/* --------------------------------------------------------------------------------------- which objects */

static void add_workloads(const struct collect_run *run, enum kube_workload workload, struct strv *names)
{
	const struct cluster_state *state = run->state;

	if (state->set.workload == workload)
		strv_add(names, run->name);
	for (size_t i = 0; i < state->other_count; i++)
		if (state->others[i].workload == workload)
			strv_add(names, state->others[i].name);
}

static void find_sets(const struct collect_run *run, struct strv *names)
{
	add_workloads(run, KUBE_STATEFULSET, names);
}

static void find_deployments(const struct collect_run *run, struct strv *names)
{
	add_workloads(run, KUBE_DEPLOYMENT, names);
}

static void find_daemonsets(const struct collect_run *run, struct strv *names)
{
	add_workloads(run, KUBE_DAEMONSET, names);
}

static void find_pods(const struct collect_run *run, struct strv *names)
{
	for (size_t i = 0; i < run->state->server_count; i++)
		if (run->state->servers[i].has_pod)
			strv_add(names, run->state->servers[i].name);
}

/* Adds the strings at the paths, from any depth of json. */
static void find_strings(const cJSON *json, const char *const *paths, struct strv *names)
{
	for (const char *const *path = paths; *path; path++)
		if (!str_is_empty(json_string_at(json, *path)))
			strv_add_once(names, json_string_at(json, *path));
	for (const cJSON *item = json->child; item; item = item->next)
		find_strings(item, paths, names);
}

static void find_references(const struct collect_run *run, const char *const *paths, struct strv *names)
{
	for (int kind = KIND_SETS; kind <= KIND_CLAIMS; kind++)
		find_strings(run->objects[kind], paths, names);
}

static void find_config_maps(const struct collect_run *run, struct strv *names)
{
	static const char *const paths[] = { "configMap.name", "configMapKeyRef.name", "configMapRef.name", NULL };

	find_references(run, paths, names);
}

static void find_secrets(const struct collect_run *run, struct strv *names)
{
	static const char *const paths[] = { "secret.secretName", "secret.name", "secretKeyRef.name", "secretRef.name",
		                             NULL };

	find_references(run, paths, names);
}

static void find_nodes(const struct collect_run *run, struct strv *names)
{
	find_references(run, (const char *const[]){ "spec.nodeName", NULL }, names);
}

static void find_volumes(const struct collect_run *run, struct strv *names)
{
	find_references(run, (const char *const[]){ "spec.volumeName", NULL }, names);
}

static bool is_claim(const struct collect_run *run, const cJSON *object)
{
	const struct cluster_state *state = run->state;
	const char *name = json_string_at(object, "metadata.name");

	for (size_t i = 0; i < state->server_count; i++)
		if (strv_contains(&state->servers[i].pod.claims, name))
			return true;
	return state->set.name && cluster_state_claim_pod(state, name);
}

static bool has_labels(const cJSON *labels, const cJSON *wanted)
{
	const cJSON *label;

	cJSON_ArrayForEach (label, wanted)
		if (!label->string || !cJSON_Compare(label, json_get(labels, label->string), true))
			return false;
	return true;
}

static bool selects_servers(const struct collect_run *run, const cJSON *selector)
{
	const cJSON *object;

	for (int kind = KIND_SETS; kind <= KIND_PODS; kind++)
		cJSON_ArrayForEach (object, run->objects[kind])
			if (has_labels(json_at(object,
			                       kind == KIND_PODS ? "metadata.labels" : "spec.template.metadata.labels"),
			               selector))
				return true;
	return false;
}

/* The Service that the StatefulSet names counts also if its selector is wrong. */
static bool is_service(const struct collect_run *run, const cJSON *object)
{
	const cJSON *selector = json_at(object, "spec.selector");

	return str_equal(json_string_at(object, "metadata.name"), run->state->set.service_name) ||
	       (selector && selector->child && selects_servers(run, selector));
}

static bool is_budget(const struct collect_run *run, const cJSON *object)
{
	return selects_servers(run, json_at(object, "spec.selector.matchLabels"));
}

static bool is_network_policy(const struct collect_run *run, const cJSON *object)
{
	return selects_servers(run, json_at(object, "spec.podSelector.matchLabels"));
}

static bool is_schedule(const struct collect_run *run, const cJSON *object)
{
	_cleanup_free_ char *name = xasprintf("%s-snapshot", run->name);

	return str_equal(json_string_at(object, "metadata.name"), name);
}

/* Also of pods that are gone. */
static bool is_event(const struct collect_run *run, const cJSON *object)
{
	const char *name = json_string_at(object, "involvedObject.name");
	_cleanup_free_ char *prefix = xasprintf("%s-", run->name);

	return name && (strv_contains(&run->archive->redactor.names, name) || str_starts_with(name, prefix));
}

/* clang-format off */
static const struct kind kinds[] = {
	[KIND_SETS] =        { KUBE_STATEFULSETS, STEP_OWN, .find_names = find_sets },
	[KIND_DEPLOYMENTS] = { KUBE_DEPLOYMENTS, STEP_OWN, .find_names = find_deployments },
	[KIND_DAEMONSETS] =  { KUBE_DAEMONSETS, STEP_OWN, .find_names = find_daemonsets },
	[KIND_PODS] =        { KUBE_PODS, STEP_OWN, .find_names = find_pods },
	[KIND_CLAIMS] =      { KUBE_CLAIMS, STEP_OWN, .belongs = is_claim },
	[KIND_SECRETS] =     { KUBE_SECRETS, STEP_NAMED, .find_names = find_secrets },
	[KIND_EVENTS] =      { KUBE_EVENTS, STEP_EVENTS, .belongs = is_event },
	{ KUBE_CONFIGMAPS, STEP_NAMED, .find_names = find_config_maps },
	{ KUBE_SERVICES, STEP_NAMED, .belongs = is_service },
	{ KUBE_NODES, STEP_NAMED, .find_names = find_nodes },
	{ KUBE_VOLUMES, STEP_NAMED, .find_names = find_volumes },
	{ KUBE_BUDGETS, STEP_NAMED, .belongs = is_budget },
	{ KUBE_NETWORK_POLICIES, STEP_NAMED, .belongs = is_network_policy },
	{ KUBE_CRONJOBS, STEP_NAMED, .belongs = is_schedule },
};
/* clang-format on */

_Static_assert(ARRAY_SIZE(kinds) == KINDS, "each kind has an array of objects");

/* --------------------------------------------------------------------------------------------- reading */

/* The requests of one step. */
struct requests {
	struct kube_batch batch;
	struct strv titles; /* "configmaps/consul-server" */
	size_t *kinds;
	size_t count;
};

static void add_request(const struct collect_run *run, struct requests *requests, size_t index, const char *name)
{
	const char *namespace_name = run->cluster->namespace_name;
	enum kube_resource resource = kinds[index].resource;

	if (resource == KUBE_BUDGETS && run->state->budget.old_policy)
		resource = KUBE_BUDGETS_BETA;
	*ARRAY_PUSH(requests->kinds, requests->count) = index;
	strv_addf(&requests->titles, "%s%s%s", kube_resource_type(resource)->plural, name ? "/" : "", name ? name : "");
	kube_batch_get(&requests->batch, name ? kube_object_path(resource, namespace_name, name)
	                                      : kube_list_path(resource, namespace_name, NULL));
}

static void add_requests(const struct collect_run *run, struct requests *requests, size_t index)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (!kinds[index].find_names) {
		add_request(run, requests, index, NULL);
		return;
	}
	kinds[index].find_names(run, &names);
	for (size_t i = 0; i < names.count; i++)
		add_request(run, requests, index, names.items[i]);
}

/* The items of a list have no kind. */
static void keep(struct collect_run *run, size_t index, const cJSON *object)
{
	const struct kube_resource_type *type = kube_resource_type(kinds[index].resource);
	cJSON *copy = json_object("apiVersion", json_string(strchr(type->api + 1, '/') + 1), "kind",
	                          json_string(type->kind), NULL);

	for (const cJSON *item = object->child; item; item = item->next)
		if (item->string)
			json_set(copy, item->string, cJSON_Duplicate(item, true));
	/* Of a node: the programs of other users. */
	cJSON_DeleteItemFromObjectCaseSensitive(cJSON_GetObjectItemCaseSensitive(copy, "status"), "images");
	if (index != KIND_EVENTS)
		redactor_add_name(&run->archive->redactor, json_string_at(copy, "metadata.name"));
	cJSON_AddItemToArray(run->objects[index], copy);
}

static void take(struct collect_run *run, size_t index, const char *title, const struct kube_call *call)
{
	const cJSON *item;

	if (err_is_set(&call->err))
		report_miss(run->archive, &call->err, "%s%s", title,
		            index == KIND_SECRETS ? ", to hide its values in logs" : "");
	else if (index == KIND_SECRETS)
		redactor_read_secret(&run->archive->redactor, call->json);
	else if (kinds[index].find_names && call->json)
		keep(run, index, call->json);
	else
		cJSON_ArrayForEach (item, json_get(call->json, "items"))
			if (json_string_at(item, "metadata.name") && kinds[index].belongs(run, item))
				keep(run, index, item);
}

static int read_step(struct collect_run *run, enum step step, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	struct requests requests = { .batch = KUBE_BATCH(cluster->client, cluster_deadline(cluster, GRACE_MS)) };
	int status;

	for (size_t i = 0; i < KINDS; i++)
		if (kinds[i].step == step)
			add_requests(run, &requests, i);
	status = kube_batch_wait(&requests.batch, err);
	for (size_t i = 0; i < requests.count; i++)
		take(run, requests.kinds[i], requests.titles.items[i], requests.batch.calls[i]);
	kube_batch_release(&requests.batch);
	strv_release(&requests.titles);
	free(requests.kinds);
	return status;
}

/* ----------------------------------------------------------------------------------------------- files */

static const char *text_at(const cJSON *event, const char *path, const char *otherwise)
{
	return json_string_at(event, path) ? json_string_at(event, path) : otherwise;
}

/* The event of a probe or hook that has failed may quote its script. A new string. */
static char *without_script(const char *message)
{
	for (const char *at = message; (at = strstr(at, "sh -"));) {
		at += strlen("sh -");
		at += strspn(at, "ceilux");
		if (at[-1] == 'c' && *at == ' ')
			return xasprintf("%.*s " HIDDEN, (int)(at - message), message);
	}
	return xstrdup(message);
}

/* One line each, the oldest first. */
static void add_events(struct report_archive *archive, const cJSON *events)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *text = NULL;
	const cJSON *event;

	cJSON_ArrayForEach (event, events) {
		_cleanup_free_ char *message = without_script(text_at(event, "message", ""));
		_cleanup_free_ char *line =
		    xasprintf("%s %s %s/%s %s (x%" PRId64 "): %s",
		              text_at(event, "lastTimestamp", text_at(event, "metadata.creationTimestamp", "?")),
		              text_at(event, "type", "?"), text_at(event, "involvedObject.kind", "?"),
		              text_at(event, "involvedObject.name", "?"), text_at(event, "reason", "?"),
		              json_int_at(event, "count", 1), message);

		strv_take(&lines, str_one_line(line, strlen(line)));
	}
	if (lines.count == 0)
		return;
	strv_sort(&lines);
	text = strv_join(&lines, "\n", "\n");
	report_add(archive, NULL, "events.txt", json_stringf("%s\n", text));
}

static void add_files(struct collect_run *run)
{
	add_events(run->archive, run->objects[KIND_EVENTS]);
	for (size_t i = 0; i < KINDS; i++) {
		_cleanup_free_ char *name = xasprintf("%s.yaml", kube_resource_type(kinds[i].resource)->plural);

		if (i == KIND_EVENTS || !run->objects[i]->child)
			continue;
		redact_in_object(&run->archive->redactor, run->objects[i]);
		report_add(run->archive, NULL, name,
		           json_object("apiVersion", json_string("v1"), "kind", json_string("List"), "items",
		                       TAKE(run->objects[i]), NULL));
	}
}

int report_collect_objects(struct report_archive *archive, const struct consul_cluster *cluster,
                           const struct cluster_state *state, struct err *err)
{
	struct collect_run run = { .archive = archive,
		                   .cluster = cluster,
		                   .state = state,
		                   .name = state->set.name ? state->set.name : cluster_name(cluster) };
	int status = 0;

	redactor_add_name(&archive->redactor, cluster->namespace_name);
	for (size_t i = 0; i < KINDS; i++)
		run.objects[i] = cJSON_CreateArray();
	for (enum step step = STEP_OWN; step <= STEP_EVENTS && status == 0; step++)
		status = read_step(&run, step, err);
	if (status == 0)
		add_files(&run);
	for (size_t i = 0; i < KINDS; i++)
		json_free_secret(run.objects[i]);
	return status;
}
