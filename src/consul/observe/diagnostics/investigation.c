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
#include "kube/objects/exits.h"
#include "kube/rest/batch.h"
#include "../template/settings.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* Many log lines are needed because, after a panic, the reason is followed by the stack traces of all goroutines. */
#define LOG_LINES 2000
/* If a container is younger than this, it may not have logged yet why it fails at every start. */
#define JUST_STARTED_S ((int64_t)10)

struct investigation_run {
	struct cluster_state *state;
	struct kube_batch batch;
	struct kube_call *warnings, *claim_events, *set, *revisions; /* NULL if not requested. */
	struct kube_call *own_logs[DIAGNOSTICS_SERVERS_MAX], *other_logs[DIAGNOSTICS_SERVERS_MAX];
};

/* --------------------------------------------------------------------------------------------- events */

/*
 * Returns the server that an event is about, or NULL. If a StatefulSet cannot create a pod, the event belongs to the
 * StatefulSet, and only the event's message names the pod.
 */
static const struct server *server_of_event(const cJSON *event, const struct cluster_state *state)
{
	const char *uid = json_string_at(event, "involvedObject.uid"), *message = json_string_at(event, "message");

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

static bool is_of_container(const cJSON *event, const struct kube_container *container)
{
	_cleanup_free_ char *path = container ? xasprintf("spec.containers{%s}", container->name) : NULL;

	return path && str_equal(json_string_at(event, "involvedObject.fieldPath"), path);
}

static int compare_events(const void *a, const void *b)
{
	const struct server_event *left = a, *right = b;

	if (left->last_at != right->last_at)
		return left->last_at > right->last_at ? -1 : 1;
	return strcmp(left->message, right->message);
}

static void take_events(const struct kube_call *call, struct cluster_state *state)
{
	struct investigation *investigation = &state->diagnostics.investigation;

	JSON_FOR_EACH (event, call ? json_get(call->json, "items") : NULL) {
		const char *reason = json_string_at(event, "reason"), *message = json_string_at(event, "message");
		const struct server *server = reason && message ? server_of_event(event, state) : NULL;

		if (server && state->taken_at - event_time(event) <= EVENT_AGE_MAX_S &&
		    !str_equal(reason, "WaitForFirstConsumer") && !str_equal(reason, "WaitForPodScheduled"))
			*ARRAY_PUSH(investigation->events, investigation->event_count) =
			    (struct server_event){ .server = xstrdup(server->name),
				                   .reason = redact_quote(reason),
				                   .message = event_quote(message),
				                   .last_at = event_time(event),
				                   .is_of_consul = is_of_container(event, server->container) };
	}
	if (investigation->event_count > 1)
		qsort(investigation->events, investigation->event_count, sizeof(*investigation->events),
		      compare_events);
}

/*
 * Records the events of the servers' previous pods. Events outlive their pod, so they show whether a problem started
 * before the pod was replaced.
 */
static void take_former_events(const struct kube_call *call, struct cluster_state *state)
{
	struct investigation *investigation = &state->diagnostics.investigation;

	JSON_FOR_EACH (event, json_get(call->json, "items")) {
		const char *reason = json_string_at(event, "reason"), *message = json_string_at(event, "message");
		const char *name = json_string_at(event, "involvedObject.name");
		const struct server *server = name ? cluster_state_server_by_name(state, name) : NULL;
		int64_t first_at;

		if (!server || !reason || !message || !str_equal(json_string_at(event, "involvedObject.kind"), "Pod") ||
		    str_equal(json_string_at(event, "involvedObject.uid"), server->pod.uid) ||
		    clock_parse_rfc3339(json_string_at(event, "metadata.creationTimestamp"), &first_at) < 0)
			continue;
		*ARRAY_PUSH(investigation->former_events, investigation->former_event_count) =
		    (struct server_event){ .server = xstrdup(server->name),
			                   .reason = redact_quote(reason),
			                   .message = event_quote(message),
			                   .first_at = first_at,
			                   .last_at = event_time(event) };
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

static struct kube_call *start_log(struct investigation_run *run, const struct server *server,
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
	return kube_batch_add(&run->batch, kube_log_path(run->state->namespace_name, server->name, &query),
	                      (struct kube_call){ .wants_text = true });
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

static void take_log(const struct kube_call *call, struct container_quote *quote)
{
	if (call && cJSON_IsString(call->json))
		container_quote_read(call->json->valuestring, quote);
}

/* ------------------------------------------------------------------------------------------ the others */

static struct kube_call *start_list(struct investigation_run *run, enum kube_resource resource, const char *query)
{
	return kube_batch_get(&run->batch, kube_list_path(resource, run->state->namespace_name, query));
}

static void start(struct investigation_run *run)
{
	const struct cluster_state *state = run->state;
	const char *namespace_name = state->namespace_name;

	run->warnings = start_list(run, KUBE_EVENTS, "fieldSelector=type%3DWarning&limit=500");
	/*
	 * Kubernetes uses a Normal event, not a Warning, to report that a PVC is waiting for a volume or a provisioner.
	 */
	if (has_unbound_claim(state))
		run->claim_events =
		    start_list(run, KUBE_EVENTS,
		               "fieldSelector=type%3DNormal%2CinvolvedObject.kind%3DPersistentVolumeClaim&limit=500");
	if (state->set.workload == KUBE_STATEFULSET) {
		run->set =
		    kube_batch_get(&run->batch, kube_object_path(KUBE_STATEFULSETS, namespace_name, state->set.name));
		run->revisions = kube_batch_get(
		    &run->batch, kube_selector_path(KUBE_REVISIONS, namespace_name, state->set.selector));
	}
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		start_logs(run, i);
}

static int finish(struct investigation_run *run, struct err *err)
{
	struct cluster_state *state = run->state;
	struct investigation *investigation = &state->diagnostics.investigation;

	if (kube_batch_wait(&run->batch, err) < 0)
		return -1;
	take_events(run->warnings, state);
	take_events(run->claim_events, state);
	take_former_events(run->warnings, state);
	err_move(&investigation->events_err, &run->warnings->err);
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++) {
		struct server *server = &state->servers[i];
		struct container_quote *own = &server->diagnostics.own;

		take_log(run->own_logs[i], own);
		take_log(run->other_logs[i], &server->diagnostics.other);
		if (run->own_logs[i] && !own->is_previous && cJSON_IsString(run->own_logs[i]->json))
			startup_log_take_current(run->own_logs[i]->json->valuestring, state->taken_at, server);
		if (!agent_view_answered(&server->view) && !startup_error_text(server->startup_error) &&
		    (server->exit_message || own->states_error) &&
		    settings_trace(&run->batch, &server->pod, server->container,
		                   server->exit_message ? server->exit_message : own->words, own, err) < 0)
			return -1;
	}
	if (!run->set)
		return 0;
	changes_take_template(run->set->json, run->revisions->json, state);
	err_move(&investigation->changes_err, &run->revisions->err);
	return 0;
}

int investigate(struct kube_client *client, const struct access *access, struct cluster_state *state,
                int64_t deadline_ms, struct err *err)
{
	struct investigation_run run = { .state = state, .batch = KUBE_BATCH(client, deadline_ms) };
	int status;

	state->diagnostics.investigation.is_done = true;
	start(&run);
	status = connection_tests_run(client, access, state, deadline_ms, err);
	if (status == 0)
		status = finish(&run, err);
	kube_batch_release(&run.batch);
	return status;
}
