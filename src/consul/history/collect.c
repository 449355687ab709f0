#include "consul/history/collect.h"

#include "consul/history/objects.h"
#include "consul/history/scan.h"
#include "consul/model/tokens/record.h"
#include "consul/observe/events.h"
#include "kube/objects/exits.h"
#include "util/clock.h"

#define SERVERS_MAX 15
#define MARGIN_MS                                                                                                      \
	MINUTES(15) /* The logs are read from this long before the period, for an incident that reaches into it. */
#define SAVED_LINES 20000 /* Saving has little time, and the newest lines matter most. */
#define SAVED_MS    MINUTES(7 * 24 * 60)

struct log_request {
	const char *name;
	struct log_scan *scan;
	const struct store_entry *entry;
	const struct store_entry *head; /* Reads the log's first line, if `entry` skips its beginning. */
	struct span complete;
};

struct object_request {
	const char *source;
	history_reader *read;
	const struct store_entry *entry;
};

struct collection {
	const struct cluster_state *state;
	struct history *history;
	struct store *store;
	int64_t tail_lines;
	struct log_request *logs;
	size_t log_count;
	struct object_request *objects;
	size_t object_count;
	struct gaps denied; /* The subjects are the sources that the user has no permission to read. */
};

/* Returns true if the request has failed, and records why. */
static bool has_failed(struct collection *run, const struct store_entry *entry, const char *source, const char *name)
{
	const struct err *failure = store_error(entry);
	_cleanup_free_ char *note = NULL;

	if (!err_is_set(failure))
		return false;
	if (failure->kind == ERR_FORBIDDEN) {
		gaps_add(&run->denied, GAP_CAUSES, source, failure, NULL);
		return true;
	}
	note = xasprintf("cannot read the %s%s%s: %s", source, name ? " of " : "", name ? name : "",
	                 failure->kind == ERR_TIMEOUT ? "timed out" : failure->message);
	replace_string(&note, str_visible(note, 240));
	strv_add_once(&run->history->notes, note);
	return true;
}

/* ----------------------------------------------------------------------------------------------- logs */

static void request_log(struct collection *run, const struct server *server, bool is_previous, int64_t until)
{
	struct log_request *log = ARRAY_PUSH(run->logs, run->log_count);
	struct kube_log_query query = { .container = server->container->name,
		                        .previous = is_previous,
		                        .tail_lines = run->tail_lines };
	const int64_t from = run->history->from - MARGIN_MS;
	const char *namespace_name = run->state->namespace_name;

	*log = (struct log_request){ server->name, log_scan_new(run->history, server->name), .complete.to = until };
	if (run->tail_lines == 0 && SECONDS(server->pod.created_at) < from) {
		struct kube_log_query head = query;

		head.timestamps = true;
		head.limit_bytes = 64;
		log->head = store_log(run->store, namespace_name, server->name, &head);
		query.since_time = from / 1000;
	}
	log->entry = store_stream_log(run->store, namespace_name, server->name, &query, log_scan_feed, log->scan);
}

static void request_logs(struct collection *run, const struct server *server)
{
	const struct kube_container *container = server->container;

	history_add_witness(run->history, server->name)->is_server = true;
	strv_add_once(&run->history->servers, server->view.self.name ? server->view.self.name : server->name);
	if (!container)
		return;
	if (server->pod.node_lost) {
		strv_addf(&run->history->notes, "cannot read the logs of %s: its node is not ready", server->name);
		return;
	}
	if (container->running || container->terminated_reason)
		request_log(run, server, false, container->running ? INT64_MAX : 0);
	if (container->was_terminated && SECONDS(container->last_finished_at) > run->history->from - MARGIN_MS)
		request_log(run, server, true,
		            kube_exit_previous(container).kind == KUBE_EXIT_UNNOTICED
		                ? 0
		                : SECONDS(container->last_finished_at) + 999);
}

/* A quiet server logs nothing for hours, so only the first line tells whether the kubelet has rotated the log. */
static void finish_log(struct collection *run, struct log_request *log)
{
	const char *head = store_peek_text(log->head);
	const struct err *failure = store_error(log->entry);
	int64_t first_at;

	if (err_is_set(failure) && !err_is_set(&run->history->unread_log))
		err_set(&run->history->unread_log, failure->kind, "cannot read the log of %s: %s", log->name,
		        failure->message);
	log->complete.to = earlier(log->complete.to, run->history->to);
	if (has_failed(run, log->entry, "logs", log->name))
		log->complete.to = 0;
	else if (head && clock_scan_ms(head, &first_at))
		log->complete.from = later(first_at, run->history->from - MARGIN_MS);
	log_scan_finish(log->scan, log->complete);
}

/* Consul logs elections and the events of members at the level INFO. */
static void check_log_level(struct history *history, const struct server *server)
{
	const char *level = json_string_at(server->view.self.loaded, "Logging.LogLevel");

	if (!level)
		level = json_string_at(server->view.self.loaded, "LogLevel");
	if (!level || !str_has_any_nocase(level, WORDS("warn", "err")))
		return;
	strv_add_once(&history->notes, "the servers' log_level hides elections and failures; set it to info");
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		if (str_equal((*witness)->name, server->name))
			spans_release(&(*witness)->covered);
}

/* -------------------------------------------------------------------------------------------- objects */

/* Several workloads can share a response, which must be read only once. */
static void request(struct collection *run, const char *source, history_reader *read, const struct store_entry *entry)
{
	ARRAY_FOR_EACH (known, run->objects, run->object_count)
		if (known->entry == entry)
			return;
	*ARRAY_PUSH(run->objects, run->object_count) = (struct object_request){ source, read, entry };
}

/* Helm's Secrets contain the user's values. Their labels and times are enough. */
static void request_releases(struct collection *run, const char *namespace_name, const char *release)
{
	_cleanup_free_ char *selector = xasprintf("owner=helm,name=%s", release);

	request(run, "Helm releases", history_read_release,
	        store_select_metadata(run->store, KUBE_SECRETS, namespace_name, selector));
}

static void request_workload(struct collection *run, const char *namespace_name, const char *selector,
                             const char *release)
{
	const char *flux_namespace = run->state->owner.flux_namespace;

	request(run, "events", history_read_pod_event, events_request(run->store, namespace_name, EVENTS_POD_HISTORY));
	if (selector)
		request(run, "rollouts", history_read_revision,
		        store_select(run->store, KUBE_REVISIONS, namespace_name, selector));
	if (release)
		request_releases(run, namespace_name, release);
	if (release && flux_namespace)
		request_releases(run, flux_namespace, release);
}

static void request_objects(struct collection *run)
{
	const struct cluster_state *state = run->state;
	_cleanup_free_ char *lease = journal_lease_name(state->set.name);
	_cleanup_free_ char *clients = xasprintf("%s" CLIENTS_SUFFIX, state->set.name);

	request_workload(run, state->namespace_name, state->set.selector, state->owner.release);
	ARRAY_FOR_EACH (other, state->others, state->other_count)
		request_workload(run, state->namespace_name, other->selector, NULL);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (workload->component == COMPONENT_AGENT && str_starts_with(workload->name, "daemonset/"))
			request_workload(run, workload->namespace_name, workload->selector, workload->release);
	request(run, "journal", history_read_lease, store_get(run->store, KUBE_LEASES, state->namespace_name, lease));
	request(run, "record of access", history_read_access,
	        store_get(run->store, KUBE_CONFIGMAPS, state->namespace_name, clients));
	request(run, "node events", history_read_node_event,
	        events_request(run->store, "default", EVENTS_NODE_HISTORY));
	for (size_t i = 0; i < state->server_count && i < SERVERS_MAX; i++)
		if (state->servers[i].pod.node)
			request(run, "nodes", history_read_node,
			        store_get(run->store, KUBE_NODES, NULL, state->servers[i].pod.node));
}

static void read_object(struct collection *run, const struct object_request *request, const cJSON *object)
{
	struct history *history = run->history;
	const char *created =
	    json_string_at(object, json_get(object, "lastTimestamp") ? "lastTimestamp" : "metadata.creationTimestamp");
	struct source *source = NULL;
	int64_t at;

	ARRAY_FOR_EACH (known, history->sources, history->source_count)
		source = str_equal(known->name, request->source) ? known : source;
	if (!source)
		source = ARRAY_PUSH(history->sources, history->source_count);
	source->name = request->source;
	if (created && clock_scan_ms(created, &at) && (source->from == 0 || at < source->from))
		source->from = at;
	if (object)
		request->read(history, run->state, object);
}

static void read_response(struct collection *run, const struct object_request *request)
{
	const cJSON *json = store_peek(request->entry), *items = json_get(json, "items");

	if (store_is_absent(request->entry) || has_failed(run, request->entry, request->source, NULL))
		return;
	read_object(run, request, items ? NULL : json);
	run->history->listed = items;
	JSON_FOR_EACH (item, items)
		read_object(run, request, item);
	run->history->listed = NULL;
	if (!str_is_empty(json_string_at(json, "metadata.continue")))
		strv_addf(&run->history->notes, "there are too many %s, so only a part was read", request->source);
}

/* -------------------------------------------------------------------------------------------- the run */

/* The kubelet of a failed node never responds. Waits only as long as the logs make progress. */
static int await_responses(struct collection *run, struct err *err)
{
	int64_t lines = 0, until_ms = clock_monotonic_ms() + SECONDS(10);

	while (!store_is_idle(run->store) && clock_monotonic_ms() < until_ms) {
		if (loop_sleep(kube_client_loop(store_client(run->store)), 5, err) < 0)
			return -1;
		if (run->history->lines > lines)
			until_ms = clock_later(until_ms, SECONDS(10));
		lines = run->history->lines;
	}
	return store_wait_until(run->store, until_ms, err);
}

static void note_denials(const struct gaps *denied, struct history *history)
{
	_cleanup_strv_ struct strv sources = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	gaps_subjects(denied, &sources);
	joined = strv_join(&sources, ", ", " and ");
	if (sources.count > 0)
		strv_addf(&history->notes, "no permission to read the %s", joined);
}

/* If tail_lines is not 0, reads only that many lines from the end of each log. */
static int collect(struct kube_client *client, int64_t deadline_ms, const struct cluster_state *state, int64_t since_ms,
                   int64_t tail_lines, struct history *ret, struct err *err)
{
	_cleanup_store_ struct store *store = store_new(client, deadline_ms);
	struct collection run = { .state = state, .history = ret, .store = store, .tail_lines = tail_lines };
	int status;

	ret->is_live = true;
	ret->namespace_name = xstrdup_null(state->namespace_name);
	ret->name = xstrdup_null(state->set.name);
	ret->to = SECONDS(state->taken_at) + 999;
	ret->from = ret->to - earlier(since_ms, ret->to);
	for (size_t i = 0; i < state->server_count && i < SERVERS_MAX; i++)
		request_logs(&run, &state->servers[i]);
	request_objects(&run);
	status = await_responses(&run, err);
	/* A server that does not respond delays the logs by several seconds. */
	ret->to = later(ret->to, SECONDS(store_answered_at(run.objects[0].entry)) + 999);
	ARRAY_FOR_EACH (log, run.logs, run.log_count)
		finish_log(&run, log);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		check_log_level(ret, server);
	history_read_state(ret, state);
	ARRAY_FOR_EACH (object, run.objects, run.object_count)
		read_response(&run, object);
	note_denials(&run.denied, ret);
	gaps_release(&run.denied);
	free(run.logs);
	free(run.objects);
	if (status == 0)
		history_derive(ret, since_ms);
	return status;
}

int history_collect(const struct consul_cluster *cluster, const struct cluster_state *state, int64_t since_ms,
                    int64_t deadline_ms, struct history *ret, struct err *err)
{
	return collect(cluster->client, deadline_ms, state, since_ms, 0, ret, err);
}

static int keep_failure(struct err *failure, struct err *ret_unsaved, struct err *err)
{
	if (failure->kind == ERR_INTERRUPTED)
		return err_move(err, failure);
	err_release(ret_unsaved);
	err_move(ret_unsaved, failure);
	return 0;
}

int history_save(struct consul_cluster *cluster, struct err *ret_unsaved, struct err *err)
{
	const struct observe_options options = { .namespace_name = cluster->namespace_name,
		                                 .name = cluster->name,
		                                 .access = &cluster->access,
		                                 .deadline_ms = cluster_deadline(cluster, REQUEST_OPTIONAL) };
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_(history_release) struct history history = { 0 };
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!cluster->lease)
		return 0;
	if (observe(cluster->client, &options, &state, &failure) < 0)
		return keep_failure(&failure, ret_unsaved, err);
	/* The earlier summary must survive even if the request for the Lease times out. */
	history.saved = journal_read_past(kube_lease_object(cluster->lease));
	if (collect(cluster->client, cluster_deadline(cluster, REQUEST_OPTIONAL), &state, SAVED_MS, SAVED_LINES,
	            &history, err) < 0)
		return -1;
	err_move(ret_unsaved, &history.unread_log);
	if (history.incidents.count == 0 && history.reign_count == 0)
		return 0;
	cJSON_Delete(cluster->journal.past);
	cluster->journal.past = history_summary(&history);
	/* If this write fails, the next renewal of the Lease repeats it. */
	if (kube_lease_annotate(cluster->lease, cluster_deadline(cluster, REQUEST_OPTIONAL), &failure) < 0)
		return keep_failure(&failure, ret_unsaved, err);
	return 0;
}
