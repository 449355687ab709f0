/* What is asked, and what the API server says of the pod. */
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

struct query_run {
	struct strv paths;
	struct kube_call trial;
	struct kube_call *calls;
	size_t count;
};

static void asking_release(struct query_run *run)
{
	for (size_t i = 0; i < run->count; i++)
		kube_call_release(&run->calls[i]);
	free(run->calls);
	kube_call_release(&run->trial);
	strv_release(&run->paths);
}

const cJSON *start_input_find(const cJSON *items, const char *name)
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

static void prepare(struct query_run *run, const struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;
	const char *namespace_name = state->namespace_name;
	_cleanup_free_ char *pods = with_escaped("pods?labelSelector=", set->selector);

	strv_take(&run->paths, kube_path("/api/v1", namespace_name, pods, NULL));
	strv_take(&run->paths, kube_path("/api/v1", namespace_name, "resourcequotas", NULL));
	strv_add(&run->paths, "/api/v1/nodes?limit=" NODES_AT_ONCE);
	for (size_t i = 0; i < state->claim_count; i++)
		if (state->claims[i].volume)
			strv_take(&run->paths, with_escaped("/api/v1/persistentvolumes/", state->claims[i].volume));
	run->count = run->paths.count;
	run->calls = xcalloc(run->count, sizeof(*run->calls));
	for (size_t i = 0; i < run->count; i++)
		run->calls[i] = (struct kube_call){ .method = KUBE_GET, .path = run->paths.items[i] };
}

/* It has the name of the server that would be added next. */
static int try_pod(struct kube_client *client, const struct start_input *facts, const struct cluster_state *state,
                   int64_t deadline_ms, struct kube_call *ret_call, struct err *err)
{
	const struct kube_statefulset *set = &state->set;
	_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + set->replicas);
	_cleanup_free_ char *pod = json_text_take(kube_template_pod(facts->template, facts->set, name));
	bool as_controller;

	if (kube_dry_run_pod_may_impersonate(client, deadline_ms, &as_controller, err) < 0)
		return -1;
	return kube_dry_run_pod_send(client, state->namespace_name, as_controller ? "StatefulSet" : NULL, pod,
	                             deadline_ms, ret_call, err);
}

/* NULL, and a note, if the list could not be read. */
static const cJSON *items_of(const struct kube_call *call, const char *right, struct cluster_state *state)
{
	if (err_is_set(&call->err))
		pod_references_note_unchecked(&state->blockers, right, &call->err);
	return json_get(call->json, "items");
}

static void judge_trial(const struct kube_call *call, bool is_planned, struct cluster_state *state)
{
	struct start_blockers *blockers = &state->blockers;
	const char *reason;
	enum kube_admission admission = kube_admission_of(call, &reason);
	struct start_blocker *blocker;

	if (admission == KUBE_ADMISSION_UNKNOWN)
		pod_references_note_unchecked(blockers, "create pods", &call->err);
	/* A deploy creates the account, and its pods may free some of the quota. */
	if (admission != KUBE_ADMISSION_REFUSED &&
	    (is_planned || (admission != KUBE_ADMISSION_NO_ACCOUNT && admission != KUBE_ADMISSION_NO_ROOM)))
		return;
	/* A pod that is replaced frees its share of a quota first. */
	blocker = start_blockers_add(blockers, admission == KUBE_ADMISSION_NO_ROOM ? BLOCKER_GROWTH : BLOCKER_POD,
	                             "the namespace refuses a new pod: %s", reason);
	blocker->room = state->set.replicas;
	blocker->hint = xstrdup("change that rule, or the pod template, first");
}

static void judge(struct query_run *run, struct start_input *facts, struct cluster_state *state)
{
	struct kube_call *calls = run->calls;
	_cleanup_json_ cJSON *volumes = cJSON_CreateArray();

	for (size_t i = CALLS; i < run->count; i++)
		if (calls[i].json)
			cJSON_AddItemToArray(volumes, TAKE(calls[i].json));
	facts->volumes = volumes;
	facts->admitted = run->trial.json;
	facts->pods = items_of(&calls[CALL_PODS], "list pods", state);
	facts->quotas = items_of(&calls[CALL_QUOTAS], "list resourcequotas", state);
	facts->nodes = items_of(&calls[CALL_NODES], "list nodes", state);
	if (facts->pods)
		startcheck_quotas(facts, state);
	judge_trial(&run->trial, facts->is_planned, state);
	if (!str_is_empty(json_string_at(calls[CALL_NODES].json, "metadata.continue")))
		strv_add(&state->blockers.failed, "there are more than " NODES_AT_ONCE " nodes");
	else if (cJSON_GetArraySize(facts->nodes) > 0)
		startcheck_nodes(facts, state);
	facts->volumes = NULL;
}

/* A lost answer is no missing permission. Nodes are left out: a large cluster may never list them in time. */
static int check_answered(const struct query_run *run, const struct pod_references *needs, struct err *err)
{
	const struct err *lost = NULL;
	const char *reason;

	for (size_t i = 0; i < needs->needs.count; i++)
		lost = err_is_transient(&needs->calls[i].err) ? &needs->calls[i].err : lost;
	for (size_t i = 0; i < CALL_NODES; i++)
		lost = err_is_transient(&run->calls[i].err) ? &run->calls[i].err : lost;
	if (err_is_transient(&run->trial.err) && kube_admission_of(&run->trial, &reason) == KUBE_ADMISSION_UNKNOWN)
		lost = &run->trial.err;
	if (!lost)
		return 0;
	err_copy(err, lost);
	return err_wrap(err, CANNOT_CHECK);
}

int startcheck(struct kube_client *client, const struct startcheck_plan *plan, int64_t deadline_ms,
               struct cluster_state *state, struct err *err)
{
	_cleanup_free_ char *path = kube_path("/apis/apps/v1", state->namespace_name, "statefulsets", state->set.name);
	_cleanup_(kube_call_release) struct kube_call set = { .method = KUBE_GET, .path = path };
	_cleanup_(pod_references_release) struct pod_references needs = { .client = client,
		                                                          .with_keys = true,
		                                                          .provided = plan ? plan->objects : NULL };
	_cleanup_(asking_release) struct query_run run = { 0 };
	struct start_input facts = { .is_planned = plan != NULL };

	start_blockers_release(&state->blockers);
	if (kube_client_perform(client, &set, 1, deadline_ms, err) < 0)
		return -1;
	if (err_move(err, &set.err) < 0)
		return err_wrap(err, CANNOT_CHECK);
	facts.set = set.json;
	facts.template = plan ? plan->template : json_at(set.json, "spec.template");
	pod_references_start(&needs, state->namespace_name, facts.template, deadline_ms);
	prepare(&run, state);
	if (kube_client_perform(client, run.calls, run.count, deadline_ms, err) < 0 ||
	    try_pod(client, &facts, state, deadline_ms, &run.trial, err) < 0 ||
	    pod_references_finish(&needs, state, err) < 0)
		return -1;
	judge(&run, &facts, state);
	return check_answered(&run, &needs, err);
}
