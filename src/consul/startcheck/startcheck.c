/* See include/consul/startcheck/startcheck.h: what is asked, and what the API server says of the pod. */
#include "consul/startcheck/startcheck.h"

#include <inttypes.h>
#include <stdlib.h>

#include "consul/observe/pod_references.h"
#include "input.h"
#include "kube/objects/dry_run_pod.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

#define CANNOT_CHECK "cannot check whether new pods can start"

/* Nodes are large objects. With more of them, one will hardly be missing. */
#define NODES_AT_ONCE "500"

/* After these come the volumes, one for each claim. */
enum { CALL_PODS, CALL_QUOTAS, CALL_NODES, CALLS };

struct asking {
	struct strv paths;
	struct kube_call trial;
	struct kube_call *calls;
	size_t count;
};

static void asking_release(struct asking *asking)
{
	for (size_t i = 0; i < asking->count; i++)
		kube_call_release(&asking->calls[i]);
	free(asking->calls);
	kube_call_release(&asking->trial);
	strv_release(&asking->paths);
}

const cJSON *foresight_find(const cJSON *items, const char *name)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, items)
		if (name && str_equal(json_string_at(item, "metadata.name"), name))
			return item;
	return NULL;
}

/* prefix, and text as a part of a URL. New string. */
static char *with_escaped(const char *prefix, const char *text)
{
	struct buf path = BUF_TEXT;

	buf_adds(&path, prefix);
	buf_add_url(&path, text ? text : "");
	return buf_detach(&path);
}

static void prepare(struct asking *asking, const struct snapshot *snapshot)
{
	const struct kube_statefulset *set = &snapshot->set;
	const char *namespace_name = snapshot->namespace_name;
	_cleanup_free_ char *pods = with_escaped("pods?labelSelector=", set->selector);

	strv_take(&asking->paths, kube_path("/api/v1", namespace_name, pods, NULL));
	strv_take(&asking->paths, kube_path("/api/v1", namespace_name, "resourcequotas", NULL));
	strv_add(&asking->paths, "/api/v1/nodes?limit=" NODES_AT_ONCE);
	for (size_t i = 0; i < snapshot->claim_count; i++)
		if (snapshot->claims[i].volume)
			strv_take(&asking->paths,
			          with_escaped("/api/v1/persistentvolumes/", snapshot->claims[i].volume));
	asking->count = asking->paths.count;
	asking->calls = xcalloc(asking->count, sizeof(*asking->calls));
	for (size_t i = 0; i < asking->count; i++)
		asking->calls[i] = (struct kube_call){ .method = KUBE_GET, .path = asking->paths.items[i] };
}

/* It has the name of the server that would be added next. */
static int try_pod(struct kube_client *client, const struct foresight *sight, const struct snapshot *snapshot,
                   int64_t deadline_ms, struct kube_call *ret_call, struct err *err)
{
	const struct kube_statefulset *set = &snapshot->set;
	_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + set->replicas);
	_cleanup_free_ char *pod = json_text_take(kube_template_pod(sight->template, sight->set, name));
	bool as_controller;

	if (kube_trial_may_impersonate(client, deadline_ms, &as_controller, err) < 0)
		return -1;
	return kube_trial_send(client, snapshot->namespace_name, as_controller ? "StatefulSet" : NULL, pod, deadline_ms,
	                       ret_call, err);
}

/* NULL, and a note, if the list could not be read. */
static const cJSON *items_of(const struct kube_call *call, const char *right, struct snapshot *snapshot)
{
	if (err_is_set(&call->err))
		needs_note_unchecked(&snapshot->obstacles, right, &call->err);
	return json_get(call->json, "items");
}

static void judge_trial(const struct kube_call *call, bool is_planned, struct snapshot *snapshot)
{
	struct obstacles *obstacles = &snapshot->obstacles;
	const char *reason;
	enum kube_admission admission = kube_admission_of(call, &reason);
	struct obstacle *obstacle;

	if (admission == KUBE_ADMISSION_UNKNOWN)
		needs_note_unchecked(obstacles, "create pods", &call->err);
	/* A deploy creates the account, and its pods may free some of the quota. */
	if (admission != KUBE_ADMISSION_REFUSED &&
	    (is_planned || (admission != KUBE_ADMISSION_NO_ACCOUNT && admission != KUBE_ADMISSION_NO_ROOM)))
		return;
	/* A pod that is replaced frees its share of a quota first. */
	obstacle = obstacles_add(obstacles, admission == KUBE_ADMISSION_NO_ROOM ? OBSTACLE_GROWTH : OBSTACLE_POD,
	                         "the namespace refuses a new pod: %s", reason);
	obstacle->room = snapshot->set.replicas;
	obstacle->hint = xstrdup("change that rule, or the pod template, first");
}

static void judge(struct asking *asking, struct foresight *sight, struct snapshot *snapshot)
{
	struct kube_call *calls = asking->calls;
	_cleanup_json_ cJSON *volumes = cJSON_CreateArray();

	for (size_t i = CALLS; i < asking->count; i++)
		if (calls[i].json)
			cJSON_AddItemToArray(volumes, TAKE(calls[i].json));
	sight->volumes = volumes;
	sight->admitted = asking->trial.json;
	sight->pods = items_of(&calls[CALL_PODS], "list pods", snapshot);
	sight->quotas = items_of(&calls[CALL_QUOTAS], "list resourcequotas", snapshot);
	sight->nodes = items_of(&calls[CALL_NODES], "list nodes", snapshot);
	if (sight->pods)
		foresee_quotas(sight, snapshot);
	judge_trial(&asking->trial, sight->is_planned, snapshot);
	if (!str_is_empty(json_string_at(calls[CALL_NODES].json, "metadata.continue")))
		strv_add(&snapshot->obstacles.failed, "there are more than " NODES_AT_ONCE " nodes");
	else if (cJSON_GetArraySize(sight->nodes) > 0)
		foresee_nodes(sight, snapshot);
	sight->volumes = NULL;
}

/* A lost answer is no missing permission. Nodes are left out: a large cluster may never list them in time. */
static int check_answered(const struct asking *asking, const struct needs_reading *needs, struct err *err)
{
	const struct err *lost = NULL;
	const char *reason;

	for (size_t i = 0; i < needs->needs.count; i++)
		lost = err_leaves_open(&needs->calls[i].err) ? &needs->calls[i].err : lost;
	for (size_t i = 0; i < CALL_NODES; i++)
		lost = err_leaves_open(&asking->calls[i].err) ? &asking->calls[i].err : lost;
	if (err_leaves_open(&asking->trial.err) && kube_admission_of(&asking->trial, &reason) == KUBE_ADMISSION_UNKNOWN)
		lost = &asking->trial.err;
	if (!lost)
		return 0;
	err_copy(err, lost);
	return err_wrap(err, CANNOT_CHECK);
}

int foresee(struct kube_client *client, const struct foresee_plan *plan, int64_t deadline_ms, struct snapshot *snapshot,
            struct err *err)
{
	_cleanup_free_ char *path =
	    kube_path("/apis/apps/v1", snapshot->namespace_name, "statefulsets", snapshot->set.name);
	_cleanup_(kube_call_release) struct kube_call set = { .method = KUBE_GET, .path = path };
	_cleanup_(needs_read_release) struct needs_reading needs = { .client = client,
		                                                     .with_keys = true,
		                                                     .provided = plan ? plan->objects : NULL };
	_cleanup_(asking_release) struct asking asking = { 0 };
	struct foresight sight = { .is_planned = plan != NULL };

	obstacles_release(&snapshot->obstacles);
	if (kube_client_perform(client, &set, 1, deadline_ms, err) < 0)
		return -1;
	if (err_move(err, &set.err) < 0)
		return err_wrap(err, CANNOT_CHECK);
	sight.set = set.json;
	sight.template = plan ? plan->template : json_at(set.json, "spec.template");
	needs_read_start(&needs, snapshot->namespace_name, sight.template, deadline_ms);
	prepare(&asking, snapshot);
	if (kube_client_perform(client, asking.calls, asking.count, deadline_ms, err) < 0 ||
	    try_pod(client, &sight, snapshot, deadline_ms, &asking.trial, err) < 0 ||
	    needs_read_finish(&needs, snapshot, err) < 0)
		return -1;
	judge(&asking, &sight, snapshot);
	return check_answered(&asking, &needs, err);
}
