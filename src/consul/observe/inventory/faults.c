/*
 * This file implements step 3 of consul/observe/inventory/inventory.h. It reads the events, pods and logs that explain
 * a problem.
 */
#include "consul/observe/inventory/inventory.h"

#include "consul/model/inventory/collect.h"
#include "consul/model/inventory/events.h"
#include "consul/model/inventory/membership.h"
#include "consul/model/parse.h"
#include "consul/observe/events.h"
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

static const cJSON *read_or_add_gap(const struct store_entry *entry, const char *subject, struct inventory *inventory)
{
	return store_read(entry, &inventory->gaps, GAP_CLIENTS, subject, INVENTORY_DENIAL);
}

static int read_logs(struct store *store, struct cluster_state *state, struct err *err)
{
	client_logs_request(store, state);
	if (store_wait(store, err) < 0)
		return -1;
	client_logs_take(store, state);
	ARRAY_FOR_EACH (pod, state->inventory.inspected.items, state->inventory.inspected.count)
		if (pod->agent && pod->quote.states_error && str_equal(pod->quote.container, pod->agent->name) &&
		    settings_trace(store, &pod->pod, pod->agent, pod->quote.words, &pod->quote, err) < 0)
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

static void request_departures(struct store *store, const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (may_be_deleted(state, workload, pod))
				store_get(store, KUBE_PODS, workload->namespace_name, pod->name);
}

static bool was_deleted(const struct store *store, const char *namespace_name, const struct inventory_pod *pod)
{
	const struct store_entry *entry = store_find(store, KUBE_PODS, namespace_name, pod->name);
	const cJSON *current = store_peek(entry);

	if (!current)
		return store_is_absent(entry);
	return json_string_at(current, "metadata.deletionTimestamp") ||
	       !str_equal(json_string_at(current, "metadata.uid"), pod->uid);
}

static void take_departures(const struct store *store, struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (may_be_deleted(state, workload, pod))
				pod->deleting = was_deleted(store, workload->namespace_name, pod);
}

/* ------------------------------------------------------------------------------ workloads that are not ready */

/*
 * Identifies one workload under investigation. It stores the name instead of a pointer, because collecting pods
 * reorders the inventory.
 */
struct suspect {
	const char *namespace_name, *name;
	const struct store_entry *events, *pods, *pod;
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

static size_t request_suspects(struct store *store, const struct cluster_state *state, struct suspect *suspects)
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
			.events = events_request(store, namespace_name, EVENTS_WARNINGS),
		};
		if (!workload->pods_known && !str_is_empty(workload->selector))
			suspects[count].pods = store_select(store, KUBE_PODS, namespace_name, workload->selector);
		count++;
	}
	return count;
}

static void take_pods(const struct suspect *suspects, size_t count, struct cluster_state *state)
{
	_cleanup_collector_ struct collector collector = { 0 };

	collector_init(&collector, state);
	ARRAY_FOR_EACH (suspect, suspects, count) {
		const cJSON *pods;

		if (!suspect->pods)
			continue;
		pods = read_or_add_gap(suspect->pods, "the pods of some clients", &state->inventory);
		collect_pods(&collector, pods);
		inventory_find(&state->inventory, suspect->namespace_name, suspect->name)->pods_known |= pods != NULL;
	}
}

static void take_events(struct store *store, struct suspect *suspect, struct cluster_state *state)
{
	struct inventory *inventory = &state->inventory;
	struct inventory_workload *workload = inventory_find(inventory, suspect->namespace_name, suspect->name);
	const struct inventory_pod *pod = inventory_unready_pod(workload);

	workload_take_event(workload, read_or_add_gap(suspect->events, "the events of clients", inventory),
	                    state->taken_at);
	if (pod && !client_pods_named(&inventory->inspected, workload->namespace_name, pod->name))
		suspect->pod = store_get(store, KUBE_PODS, workload->namespace_name, pod->name);
}

static void inspect(const struct suspect *suspect, struct client_pods *inspected)
{
	const cJSON *pod = store_peek(suspect->pod);

	if (pod && client_pods_add(inspected, pod))
		inspected->items[inspected->count - 1].wants_log = true;
}

static struct store_entry *request_job_log(struct store *store, const struct cluster_state *state)
{
	const struct chart_job *job = &state->inventory.unfinished_job;
	const struct kube_log_query query = { .container = job->quote.container, .tail_lines = JOB_LINES };

	if (!job->pod || job->quote.words)
		return NULL;
	return store_log(store, state->namespace_name, job->pod, &query);
}

/* --------------------------------------------------------------------------------------------- the webhook */

/*
 * Requests the events about pods that the injector's webhook rejected. Listing all namespaces can return many events,
 * so normally only the servers' namespace is read. All namespaces are read with --deep, or if the injector is missing
 * or has no ready pod.
 */
static struct store_entry *request_rejections(struct store *store, const struct cluster_state *state)
{
	const struct inventory_workload *injector = inventory_first(&state->inventory, COMPONENT_INJECTOR);
	const bool is_everywhere = state->diagnostics.is_deep || !injector || injector->ready == 0;

	if (!inventory_own_webhook(&state->inventory, state->namespace_name))
		return NULL;
	return events_request(store, is_everywhere ? NULL : state->namespace_name, EVENTS_FAILED_CREATES);
}

static void request_rejected(struct store *store, const struct rejections *rejections,
                             const struct store_entry **workloads)
{
	for (size_t i = 0; i < rejections->count && i < WORKLOADS_MAX; i++) {
		const struct rejection *item = &rejections->items[i];

		workloads[i] =
		    store_get(store, observe_workload_resource(item->kind), item->namespace_name, item->name);
	}
}

/*
 * An event remains after the problem is fixed, so a rejection is recorded only if the workload is still missing pods.
 */
static void take_rejected(struct rejections *rejections, const struct store_entry *const *workloads,
                          struct cluster_state *state)
{
	struct inventory_webhook *webhook = inventory_own_webhook(&state->inventory, state->namespace_name);

	for (size_t i = 0; i < rejections->count && i < WORKLOADS_MAX; i++) {
		struct rejection *item = &rejections->items[i];
		const cJSON *workload =
		    read_or_add_gap(workloads[i], "workloads that the webhook rejected", &state->inventory);

		if (workload && workload_misses_pods(workload))
			webhook_add_rejection(webhook, item, state->namespace_name);
	}
}

int inventory_investigate(struct store *store, struct cluster_state *state, struct err *err)
{
	_cleanup_(rejections_release) struct rejections rejections = { 0 };
	const struct store_entry *events = request_rejections(store, state), *rejected[WORKLOADS_MAX] = { 0 };
	struct suspect suspects[WORKLOADS_MAX];
	const size_t count = request_suspects(store, state, suspects);
	const struct store_entry *job_log = request_job_log(store, state);

	request_departures(store, state);
	if (store_wait(store, err) < 0)
		return -1;
	take_departures(store, state);
	if (store_peek_text(job_log))
		container_quote_read(store_peek_text(job_log), &state->inventory.unfinished_job.quote);
	take_pods(suspects, count, state);
	for (size_t i = 0; i < count; i++)
		take_events(store, &suspects[i], state);
	if (events) {
		const cJSON *list =
		    read_or_add_gap(events, "pods that the injector's webhook rejected", &state->inventory);

		rejections_find(list, inventory_own_webhook(&state->inventory, state->namespace_name), state->taken_at,
		                &rejections);
		request_rejected(store, &rejections, rejected);
	}
	if (store_wait(store, err) < 0)
		return -1;
	for (size_t i = 0; i < count; i++)
		inspect(&suspects[i], &state->inventory.inspected);
	take_rejected(&rejections, rejected, state);
	return read_logs(store, state, err);
}

/* ---------------------------------------------------------------------------------------- pods by address */

/*
 * Requests the pods whose field has this value. namespace_name is NULL for all namespaces.
 * resourceVersion=0 lets the API server respond from its cache.
 */
static const struct store_entry *request_pods_with(struct store *store, const char *namespace_name, const char *field,
                                                   const char *value)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	buf_addf(&query, "resourceVersion=0&fieldSelector=%s%%3D", field);
	buf_add_url(&query, value);
	return store_list(store, KUBE_PODS, namespace_name, buf_text(&query));
}

/* Lists the names of the failed members. A pod that replaced a member's pod can have its name, but another address. */
static void list_failed_names(const struct cluster_state *state, const struct strv *addresses, struct strv *names)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	for (size_t i = 0; leader && i < leader->view.member_count; i++) {
		const struct member *member = &leader->view.members[i];

		if (member->status == MEMBER_FAILED && strv_contains(addresses, member->address) &&
		    !strpbrk(member->name, ",=\\"))
			strv_add(names, member->name);
	}
}

/* Returns whether the pods could be listed. */
static bool take_found(const struct store_entry *entry, struct cluster_state *state)
{
	const cJSON *items = json_get(store_read_keyed(entry, &state->gaps, GAP_KEY_POD_SEARCH), "items");

	JSON_FOR_EACH (pod, items)
		client_pods_add(&state->inventory.inspected, pod);
	return items != NULL;
}

static int search(struct store *store, const char *namespace_name, const struct strv *addresses,
                  struct cluster_state *state, struct err *err)
{
	struct client_pods *pods = &state->inventory.inspected;
	_cleanup_strv_ struct strv names = STRV_INIT;

	list_failed_names(state, addresses, &names);
	ARRAY_FOR_EACH (address, addresses->items, addresses->count)
		request_pods_with(store, namespace_name, "status.podIP", *address);
	ARRAY_FOR_EACH (name, names.items, names.count)
		request_pods_with(store, namespace_name, "metadata.name", *name);
	if (store_wait(store, err) < 0)
		return -1;
	ARRAY_FOR_EACH (address, addresses->items, addresses->count) {
		const bool is_listed =
		    take_found(request_pods_with(store, namespace_name, "status.podIP", *address), state);

		if (is_listed && !namespace_name)
			strv_add(&pods->searched, *address);
	}
	ARRAY_FOR_EACH (name, names.items, names.count)
		take_found(request_pods_with(store, namespace_name, "metadata.name", *name), state);
	return 0;
}

int inventory_search(struct store *store, const struct strv *addresses, struct cluster_state *state, struct err *err)
{
	_cleanup_strv_ struct strv wanted = STRV_INIT;
	struct client_pods *pods = &state->inventory.inspected;

	for (size_t i = 0; i < addresses->count && wanted.count < SEARCHES_MAX; i++)
		if (parse_is_ip(addresses->items[i]) && !client_pods_at(pods, addresses->items[i]))
			strv_add_once(&wanted, addresses->items[i]);
	if (search(store, NULL, &wanted, state, err) < 0)
		return -1;
	if (gaps_error(&state->gaps, GAP_KEY_POD_SEARCH)->kind == ERR_FORBIDDEN &&
	    search(store, state->namespace_name, &wanted, state, err) < 0)
		return -1;
	return read_logs(store, state, err);
}
