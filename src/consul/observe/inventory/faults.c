/*
 * This file implements step 3 of consul/observe/inventory/inventory.h. It reads the events, pods and logs that explain
 * a problem.
 */
#include "consul/observe/inventory/inventory.h"

#include "consul/model/inventory/collect.h"
#include "consul/model/inventory/events.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/parse.h"
#include "consul/observe/observe.h"
#include "../diagnostics/logs.h"
#include "../template/settings.h"
#include "util/buf.h"
#include "util/json.h"

/*
 * This is the maximum number of workloads that are investigated. It also limits how many workloads are read to check
 * whether they still lack the pods that the webhook rejected.
 */
#define WORKLOADS_MAX ((size_t)8)
/*
 * At most this many IP addresses are looked up to find their pods, because the API server scans all pods for each
 * address.
 */
#define SEARCHES_MAX ((size_t)8)

#define JOB_LINES 100

#define WARNINGS_QUERY   "fieldSelector=type%3DWarning&limit=500"
#define REJECTIONS_QUERY "fieldSelector=reason%3DFailedCreate&limit=500"

static struct kube_call *get_once(struct kube_batch *batch, char *path)
{
	struct kube_call *call = kube_batch_find(batch, path);

	if (!call)
		return kube_batch_get(batch, path);
	free(path);
	return call;
}

static int read_logs(struct kube_batch *batch, struct cluster_state *state, struct err *err)
{
	client_logs_request(batch, state);
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	client_logs_take(batch, state);
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count)
		if (pod->agent && pod->quote.states_error && str_equal(pod->quote.container, pod->agent->name) &&
		    settings_trace(batch, &pod->pod, pod->agent, pod->quote.words, &pod->quote, err) < 0)
			return -1;
	return 0;
}

/* ------------------------------------------------------------------------------------- agents that have left */

/* The pods are listed before the members. If a rollout deletes a pod in between, a running agent seems to have left. */
static bool may_be_deleted(const struct cluster_state *state, const struct inventory_workload *workload,
                           const struct inventory_pod *pod)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	return leader && workload->component == COMPONENT_AGENT && !pod->deleting &&
	       membership_has_left(&leader->view, pod);
}

static void request_departures(struct kube_batch *batch, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (may_be_deleted(state, workload, pod))
				kube_batch_get(batch, kube_object_path(KUBE_PODS, workload->namespace_name, pod->name));
}

static bool was_deleted(const struct kube_batch *batch, const char *namespace_name, const struct inventory_pod *pod)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, namespace_name, pod->name);
	const struct kube_call *call = kube_batch_find(batch, path);

	if (err_is_set(&call->err))
		return call->err.kind == ERR_NOT_FOUND;
	return json_string_at(call->json, "metadata.deletionTimestamp") ||
	       !str_equal(json_string_at(call->json, "metadata.uid"), pod->uid);
}

static void take_departures(const struct kube_batch *batch, struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (may_be_deleted(state, workload, pod))
				pod->deleting = was_deleted(batch, workload->namespace_name, pod);
}

/* ------------------------------------------------------------------------------ workloads that are not ready */

/*
 * Identifies one workload under investigation. It stores the name instead of a pointer, because collecting pods
 * reorders the inventory.
 */
struct suspect {
	const char *namespace_name, *name;
	struct kube_call *events, *pods, *pod;
};

static bool has_failed_client(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	for (size_t i = 0; leader && i < leader->view.member_count; i++)
		if (!leader->view.members[i].is_server && leader->view.members[i].status == MEMBER_FAILED)
			return true;
	return false;
}

/*
 * Returns whether the workload must be investigated. This is the case if the workload is not ready. If a client agent
 * has failed, it is also the case for each agent workload whose pods are unknown, because a failed member can be
 * assessed only if the pods of all agents are known.
 */
static bool needs_investigation(const struct cluster_state *state, const struct inventory_workload *workload)
{
	return inventory_is_unready(workload) ||
	       (workload->component == COMPONENT_AGENT && !workload->pods_known && has_failed_client(state));
}

bool inventory_has_questions(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		if (needs_investigation(state, workload))
			return true;
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (may_be_deleted(state, workload, pod))
				return true;
	}
	return state->inventory.unfinished_job.pod || inventory_own_webhook(&state->inventory, state->namespace_name);
}

static size_t request_suspects(struct kube_batch *batch, const struct cluster_state *state, struct suspect *suspects)
{
	const struct inventory *inventory = &state->inventory;
	size_t count = 0;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		const char *namespace_name = workload->namespace_name;

		if (count == WORKLOADS_MAX || !needs_investigation(state, workload))
			continue;
		suspects[count] = (struct suspect){
			.namespace_name = namespace_name,
			.name = workload->name,
			.events = get_once(batch, kube_list_path(KUBE_EVENTS, namespace_name, WARNINGS_QUERY)),
		};
		if (!workload->pods_known && !str_is_empty(workload->selector))
			suspects[count].pods =
			    kube_batch_get(batch, kube_selector_path(KUBE_PODS, namespace_name, workload->selector));
		count++;
	}
	return count;
}

static void take_pods(const struct suspect *suspects, size_t count, struct cluster_state *state)
{
	_cleanup_collector_ struct collector collector = { 0 };

	collector_init(&collector, state);
	ARRAY_FOR_EACH (suspect, suspects, count) {
		if (!suspect->pods)
			continue;
		collect_pods(&collector, suspect->pods->json);
		inventory_find(&state->inventory, suspect->namespace_name, suspect->name)->pods_known |=
		    suspect->pods->json != NULL;
		inventory_add_gap(&state->inventory, "the pods of some clients", &suspect->pods->err);
	}
}

static void take_events(struct kube_batch *batch, struct suspect *suspect, struct cluster_state *state)
{
	struct inventory *inventory = &state->inventory;
	struct inventory_workload *workload = inventory_find(inventory, suspect->namespace_name, suspect->name);
	const struct inventory_pod *pod = inventory_unready_pod(workload);

	workload_take_event(workload, suspect->events->json, state->taken_at);
	inventory_add_gap(inventory, "the events of clients", &suspect->events->err);
	if (pod && !client_pods_named(&inventory->inspected, workload->namespace_name, pod->name))
		suspect->pod = kube_batch_get(batch, kube_object_path(KUBE_PODS, workload->namespace_name, pod->name));
}

static void inspect(const struct suspect *suspect, struct client_pods *inspected)
{
	if (suspect->pod && suspect->pod->json && client_pods_add(inspected, suspect->pod->json))
		inspected->items[inspected->count - 1].wants_log = true;
}

static struct kube_call *request_job_log(struct kube_batch *batch, const struct cluster_state *state)
{
	const struct chart_job *job = &state->inventory.unfinished_job;
	const struct kube_log_query query = { .container = job->quote.container, .tail_lines = JOB_LINES };

	if (!job->pod || job->quote.words)
		return NULL;
	return kube_batch_add(batch, kube_log_path(state->namespace_name, job->pod, &query),
	                      (struct kube_call){ .wants_text = true });
}

/* --------------------------------------------------------------------------------------------- the webhook */

/*
 * Requests the events about pods that the injector's webhook rejected. Listing all namespaces can return many events,
 * so normally only the servers' namespace is read. All namespaces are read with --deep, or if the injector is missing
 * or has no ready pod.
 */
static struct kube_call *request_rejections(struct kube_batch *batch, const struct cluster_state *state)
{
	const struct inventory_workload *injector = inventory_first(&state->inventory, COMPONENT_INJECTOR);
	const bool is_everywhere = state->diagnostics.is_deep || !injector || injector->ready == 0;

	if (!inventory_own_webhook(&state->inventory, state->namespace_name))
		return NULL;
	return kube_batch_get(
	    batch, kube_list_path(KUBE_EVENTS, is_everywhere ? NULL : state->namespace_name, REJECTIONS_QUERY));
}

static void request_rejected(struct kube_batch *batch, const struct rejections *rejections, struct kube_call **calls)
{
	for (size_t i = 0; i < rejections->count && i < WORKLOADS_MAX; i++) {
		const struct rejection *item = &rejections->items[i];

		calls[i] = kube_batch_get(batch, observe_workload_path(item->kind, item->namespace_name, item->name));
	}
}

/*
 * An event remains after the problem is fixed, so a rejection is recorded only if the workload is still missing pods.
 */
static void take_rejected(struct rejections *rejections, struct kube_call *const *calls, struct cluster_state *state)
{
	struct inventory_webhook *webhook = inventory_own_webhook(&state->inventory, state->namespace_name);

	for (size_t i = 0; i < rejections->count && i < WORKLOADS_MAX; i++) {
		struct rejection *item = &rejections->items[i];

		if (calls[i]->json && workload_misses_pods(calls[i]->json))
			webhook_add_rejection(webhook, item, state->namespace_name);
		if (calls[i]->err.kind != ERR_NOT_FOUND)
			inventory_add_gap(&state->inventory, "workloads that the webhook rejected", &calls[i]->err);
	}
}

int inventory_investigate(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_(rejections_release) struct rejections rejections = { 0 };
	struct kube_call *events = request_rejections(&batch, state), *rejected[WORKLOADS_MAX] = { 0 };
	struct suspect suspects[WORKLOADS_MAX];
	const size_t count = request_suspects(&batch, state, suspects);
	const struct kube_call *job_log = request_job_log(&batch, state);

	request_departures(&batch, state);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	take_departures(&batch, state);
	if (job_log && cJSON_IsString(job_log->json))
		container_quote_read(job_log->json->valuestring, &state->inventory.unfinished_job.quote);
	take_pods(suspects, count, state);
	for (size_t i = 0; i < count; i++)
		take_events(&batch, &suspects[i], state);
	if (events) {
		rejections_find(events->json, inventory_own_webhook(&state->inventory, state->namespace_name),
		                state->taken_at, &rejections);
		inventory_add_gap(&state->inventory, "pods that the injector's webhook rejected", &events->err);
		request_rejected(&batch, &rejections, rejected);
	}
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++)
		inspect(&suspects[i], &state->inventory.inspected);
	take_rejected(&rejections, rejected, state);
	return read_logs(&batch, state, err);
}

/* ---------------------------------------------------------------------------------------- pods by address */

/*
 * Returns the path that lists the pods whose field has this value. namespace_name is NULL for all namespaces.
 * resourceVersion=0 lets the API server respond from its cache.
 */
static char *search_path(const char *namespace_name, const char *field, const char *value)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	buf_addf(&query, "resourceVersion=0&fieldSelector=%s%%3D", field);
	buf_add_url(&query, value);
	return kube_list_path(KUBE_PODS, namespace_name, buf_text(&query));
}

/*
 * Requests the pods that have the name of a failed member. A pod that replaced the failed member's pod can have the
 * same name, but has a different address.
 */
static void request_namesakes(struct kube_batch *batch, const char *namespace_name, const struct strv *addresses,
                              const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	for (size_t i = 0; leader && i < leader->view.member_count; i++) {
		const struct member *member = &leader->view.members[i];

		if (member->status == MEMBER_FAILED && strv_contains(addresses, member->address) &&
		    !strpbrk(member->name, ",=\\"))
			kube_batch_get(batch, search_path(namespace_name, "metadata.name", member->name));
	}
}

static int search(struct kube_batch *batch, const char *namespace_name, const struct strv *addresses,
                  struct cluster_state *state, struct err *err)
{
	struct client_pods *pods = &state->inventory.inspected;

	for (size_t i = 0; i < addresses->count; i++)
		kube_batch_get(batch, search_path(namespace_name, "status.podIP", addresses->items[i]));
	request_namesakes(batch, namespace_name, addresses, state);
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	for (size_t i = 0; i < batch->count; i++) {
		struct kube_call *call = batch->calls[i];

		JSON_FOR_EACH (pod, json_get(call->json, "items"))
			client_pods_add(pods, pod);
		if (!namespace_name && i < addresses->count && json_get(call->json, "items"))
			strv_add(&pods->searched, addresses->items[i]);
		if (!err_is_set(&pods->err))
			err_move(&pods->err, &call->err);
	}
	kube_batch_release(batch);
	return 0;
}

int inventory_search(struct kube_client *client, const struct strv *addresses, struct cluster_state *state,
                     int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_strv_ struct strv wanted = STRV_INIT;
	struct client_pods *pods = &state->inventory.inspected;

	for (size_t i = 0; i < addresses->count && wanted.count < SEARCHES_MAX; i++)
		if (parse_is_ip(addresses->items[i]) && !client_pods_at(pods, addresses->items[i]))
			strv_add_once(&wanted, addresses->items[i]);
	if (search(&batch, NULL, &wanted, state, err) < 0)
		return -1;
	if (pods->err.kind == ERR_FORBIDDEN && search(&batch, state->namespace_name, &wanted, state, err) < 0)
		return -1;
	return read_logs(&batch, state, err);
}
