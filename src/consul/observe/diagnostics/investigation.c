/*
 * This file investigates a problem with the servers. It sends its requests to Kubernetes in parallel with the
 * connection tests that run in the servers' containers.
 */
#include "consul/observe/diagnostics/investigation.h"

#include <stdlib.h>

#include "../template/changes.h"
#include "consul/model/inventory/events.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/redact.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/events.h"
#include "kube/objects/event.h"
#include "kube/objects/exits.h"
#include "../template/settings.h"
#include "util/json.h"
#include "util/mem.h"

/* Many log lines are needed because, after a panic, the reason is followed by the stack traces of all goroutines. */
#define LOG_LINES 2000
/* If a container is younger than this, it may not have logged yet why it fails at every start. */
#define JUST_STARTED_S ((int64_t)10)

struct investigation_run {
	struct cluster_state *state;
	struct store *store;
	const struct store_entry *warnings, *claim_events, *set, *revisions; /* NULL if not requested. */
	const struct store_entry *own_logs[DIAGNOSTICS_SERVERS_MAX], *other_logs[DIAGNOSTICS_SERVERS_MAX];
};

/* --------------------------------------------------------------------------------------------- events */

/*
 * Returns the server that an event is about, or NULL. If a StatefulSet cannot create a pod, the event belongs to the
 * StatefulSet, and only the event's message names the pod.
 */
static const struct server *server_of_event(const struct kube_event *event, const struct cluster_state *state)
{
	const char *uid = event->object.uid, *message = event->message;

	for (size_t i = 0; uid && i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (server->has_pod ? str_equal(server->pod.uid, uid)
		                    : str_equal(cluster_state_set_of(state, server)->uid, uid) &&
		                          log_words_name(message, server->name))
			return server;
	}
	for (size_t i = 0; uid && i < state->claim_count; i++)
		if (str_equal(state->claims[i].uid, uid) && !str_equal(state->claims[i].phase, "Bound"))
			return cluster_state_server_by_name(state,
			                                    cluster_state_claim_pod(state, state->claims[i].name));
	return NULL;
}

static bool is_of_container(const struct kube_event *event, const struct kube_container *container)
{
	_cleanup_free_ char *path = container ? xasprintf("spec.containers{%s}", container->name) : NULL;

	return path && str_equal(event->object.field_path, path);
}

static int compare_events(const void *a, const void *b)
{
	const struct server_event *left = a, *right = b;

	if (left->last_at != right->last_at)
		return left->last_at > right->last_at ? -1 : 1;
	return strcmp(left->message, right->message);
}

static void take_event(const struct kube_event *event, struct cluster_state *state)
{
	struct investigation *investigation = &state->diagnostics.investigation;
	const struct server *server;

	if (!event->reason || !event->message || state->taken_at - event->last_at > EVENT_AGE_MAX_S)
		return;
	if (str_is_one_of(event->reason, WORDS("WaitForFirstConsumer", "WaitForPodScheduled")))
		return;
	server = server_of_event(event, state);
	if (!server)
		return;
	*ARRAY_PUSH(investigation->events, investigation->event_count) =
	    (struct server_event){ .server = xstrdup(server->name),
		                   .reason = redact_quote(event->reason),
		                   .message = event_quote(event->message),
		                   .last_at = event->last_at,
		                   .is_of_consul = is_of_container(event, server->container) };
}

static void take_events(const cJSON *events, struct cluster_state *state)
{
	struct investigation *investigation = &state->diagnostics.investigation;

	JSON_FOR_EACH (item, json_get(events, "items")) {
		const struct kube_event event = kube_event_of(item);

		take_event(&event, state);
	}
	if (investigation->event_count > 1)
		qsort(investigation->events, investigation->event_count, sizeof(*investigation->events),
		      compare_events);
}

/*
 * Records the events of the servers' previous pods. Events outlive their pod, so they show whether a problem started
 * before the pod was replaced.
 */
static void take_former_events(const cJSON *events, struct cluster_state *state)
{
	struct investigation *investigation = &state->diagnostics.investigation;

	JSON_FOR_EACH (item, json_get(events, "items")) {
		const struct kube_event event = kube_event_of(item);
		const struct server *server;

		if (!event.reason || !event.message || !event.object.name || event.created_at == 0)
			continue;
		server = cluster_state_server_by_name(state, event.object.name);
		if (!server || !str_equal(event.object.kind, "Pod") || str_equal(event.object.uid, server->pod.uid))
			continue;
		*ARRAY_PUSH(investigation->former_events, investigation->former_event_count) =
		    (struct server_event){ .server = xstrdup(server->name),
			                   .reason = redact_quote(event.reason),
			                   .message = event_quote(event.message),
			                   .first_at = event.created_at,
			                   .last_at = event.last_at };
	}
}

static bool has_unbound_claim(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->claim_count; i++)
		if (!str_equal(state->claims[i].phase, "Bound"))
			return true;
	return false;
}

/* ----------------------------------------------------------------------------------- containers' logs */

static struct store_entry *start_log(struct investigation_run *run, const struct server *server,
                                     const struct kube_container *container, bool is_previous,
                                     struct container_quote *quote)
{
	const struct kube_log_query query = { .container = container->name,
		                              .previous = is_previous,
		                              .tail_lines = LOG_LINES };

	if (!kube_container_has_run(container) || server->pod.node_lost)
		return NULL;
	*quote = (struct container_quote){ .container = xstrdup(container->name), .is_previous = is_previous };
	quote->ended_at = is_previous ? container->last_finished_at : 0;
	return store_log(run->store, run->state->namespace_name, server->name, &query);
}

static void start_logs(struct investigation_run *run, size_t index)
{
	struct server *server = &run->state->servers[index];
	const struct kube_container *own = server->container;
	const struct kube_container *crashing =
	    own && own->running ? kube_pod_crashing(&server->pod, own, run->state->taken_at) : NULL;
	const struct kube_container *other = crashing ? crashing : kube_pod_unready_container(&server->pod, own);
	const int64_t just_now = run->state->taken_at - JUST_STARTED_S;
	/*
	 * The log of an unresponsive server is requested only if an earlier request for its recent log succeeded. If
	 * that request failed, the server's node may be unreachable.
	 */
	const bool is_silent =
	    own && own->running && !agent_view_answered(&server->view) && server->diagnostics.log.known;

	if (is_silent && (!own->was_terminated || own->started_at < just_now))
		run->own_logs[index] = start_log(run, server, own, false, &server->diagnostics.own);
	else if (own && !server->exit_message && (own->was_terminated || own->terminated_reason))
		run->own_logs[index] = start_log(run, server, own, !own->terminated_reason, &server->diagnostics.own);
	if (other)
		run->other_logs[index] =
		    start_log(run, server, other,
		              other->running && other->was_terminated && (crashing || other->started_at >= just_now),
		              &server->diagnostics.other);
}

static void take_log(const struct store_entry *entry, struct container_quote *quote)
{
	const char *text = store_peek_text(entry);

	if (text)
		container_quote_read(text, quote);
}

static int take_logs(struct investigation_run *run, size_t index, struct err *err)
{
	struct server *server = &run->state->servers[index];
	struct container_quote *own = &server->diagnostics.own;
	const char *own_text = store_peek_text(run->own_logs[index]);

	take_log(run->own_logs[index], own);
	take_log(run->other_logs[index], &server->diagnostics.other);
	if (own_text && !own->is_previous)
		startup_log_take_current(own_text, run->state->taken_at, server);
	if (agent_view_answered(&server->view) || startup_error_text(server->startup_error))
		return 0;
	if (server->exit_message)
		return settings_trace(run->store, &server->pod, server->container, server->exit_message, own, err);
	if (own->states_error)
		return settings_trace(run->store, &server->pod, server->container, own->words, own, err);
	return 0;
}

/* ------------------------------------------------------------------------------------------ the others */

static void start(struct investigation_run *run)
{
	const struct cluster_state *state = run->state;
	const char *namespace_name = state->namespace_name;

	run->warnings = events_request(run->store, namespace_name, EVENTS_WARNINGS);
	if (has_unbound_claim(state))
		run->claim_events = events_request(run->store, namespace_name, EVENTS_WAITING_CLAIMS);
	if (state->set.workload == KUBE_STATEFULSET) {
		run->set = store_get(run->store, KUBE_STATEFULSETS, namespace_name, state->set.name);
		run->revisions = store_select(run->store, KUBE_REVISIONS, namespace_name, state->set.selector);
	}
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		start_logs(run, i);
}

static int finish(struct investigation_run *run, struct err *err)
{
	struct cluster_state *state = run->state;
	const cJSON *warnings, *revisions;

	if (store_wait(run->store, err) < 0)
		return -1;
	warnings = store_read(run->warnings, &state->gaps, GAP_CAUSES, "events", GAP_NO_LIST);
	take_events(warnings, state);
	take_events(store_peek(run->claim_events), state);
	take_former_events(warnings, state);
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		if (take_logs(run, i, err) < 0)
			return -1;
	if (!run->set)
		return 0;
	revisions = store_read(run->revisions, &state->gaps, GAP_CAUSES, "changes of the pod template",
	                       "no permission to list controllerrevisions");
	changes_take_template(store_peek(run->set), revisions, state);
	return 0;
}

int investigate(struct store *store, const struct access *access, struct cluster_state *state, struct err *err)
{
	struct investigation_run run = { .state = state, .store = store };

	state->diagnostics.investigation.is_done = true;
	start(&run);
	if (connection_tests_run(store_client(store), access, state, store_deadline(store), err) < 0)
		return -1;
	return finish(&run, err);
}
