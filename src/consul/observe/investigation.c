/* The requests to Kubernetes run while the servers try their connections. */
#include "consul/observe/investigation.h"

#include <stdlib.h>

#include "changes.h"
#include "consul/model/log_groups.h"
#include "consul/model/redact.h"
#include "consul/observe/data_dir.h"
#include "consul/observe/diagnostics.h"
#include "consul/observe/pod_references.h"
#include "kube/objects/selector.h"
#include "kube/rest/batch.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

/* A controller tries again after 17 minutes at most. */
#define EVENT_AGE_MAX_S ((int64_t)20 * 60)
/* After a panic, the reason comes before the traces of all goroutines. */
#define LOG_LINES  400
#define LAST_LINES ((size_t)2)

struct investigation_run {
	struct cluster_state *state;
	struct kube_batch batch;
	struct kube_call *warnings, *claim_events, *set, *revisions, *policies; /* NULL: not wanted */
	struct kube_call *logs[DIAGNOSTICS_SERVERS_MAX];
};

/* --------------------------------------------------------------------------------------------- events */

/* The server that an event is about; NULL: none. A StatefulSet's event names the pod that it cannot create. */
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

static int64_t event_time(const cJSON *event)
{
	static const char *const paths[] = { "series.lastObservedTime", "lastTimestamp", "eventTime" };
	int64_t at;

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		if (clock_parse_rfc3339(json_string_at(event, paths[i]), &at) == 0)
			return at;
	return 0;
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
	const cJSON *items = call ? json_get(call->json, "items") : NULL, *event;

	cJSON_ArrayForEach (event, items) {
		const char *reason = json_string_at(event, "reason"), *message = json_string_at(event, "message");
		const struct server *server = reason && message ? server_of_event(event, state) : NULL;

		if (server && state->taken_at - event_time(event) <= EVENT_AGE_MAX_S &&
		    !str_equal(reason, "WaitForFirstConsumer") && !str_equal(reason, "WaitForPodScheduled"))
			*ARRAY_PUSH(investigation->events, investigation->event_count) =
			    (struct server_event){ .server = xstrdup(server->name),
				                   .reason = redact_quote(reason),
				                   .message = redact_quote(message),
				                   .last_at = event_time(event) };
	}
	if (investigation->event_count > 1)
		qsort(investigation->events, investigation->event_count, sizeof(*investigation->events),
		      compare_events);
}

static bool has_unbound_claim(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->claim_count; i++)
		if (!str_equal(state->claims[i].phase, "Bound"))
			return true;
	return false;
}

/* ----------------------------------------------------------------------------------------- last words */

static bool has_ended(const struct kube_container *container)
{
	return container && (container->was_terminated || container->terminated_reason);
}

/* The init container that Consul waits for; else Consul's, unless its reason is known; else one that is not ready. */
static const struct kube_container *ended_container(const struct server *server)
{
	const struct kube_container *blocker = kube_pod_blocker(&server->pod);

	if (!server->has_pod || server->pod.node_lost || server->exit_message)
		return NULL;
	if (blocker)
		return has_ended(blocker) ? blocker : NULL;
	if (has_ended(server->container))
		return server->container;
	for (size_t i = 0; i < server->pod.container_count; i++)
		if (has_ended(&server->pod.containers[i]) && !server->pod.containers[i].ready)
			return &server->pod.containers[i];
	return NULL;
}

/* Why Consul ended, if it says that; or the signal, after which it only tells of its shutdown; or the last lines. */
static char *last_words_of(const char *text)
{
	_cleanup_(data_dir_release) struct data_dir dir = DATA_DIR_INIT;
	_cleanup_strv_ struct strv lines = STRV_INIT, last = STRV_INIT;
	_cleanup_free_ char *words = NULL;
	size_t first;

	startup_log_read(text, strlen(text), &dir);
	if (dir.exit_message)
		return redact_quote(dir.exit_message);
	strv_split(&lines, text, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		if (strstr(lines.items[i], "agent: Caught"))
			return redact_quote(strstr(lines.items[i], "agent: Caught"));
		if (lines.items[i][strspn(lines.items[i], " \t\r")])
			strv_add(&last, lines.items[i]);
	}
	/* The kubelet's answer for a log that is gone has the status 200. */
	if (last.count == 0 || str_starts_with(last.items[0], "unable to retrieve container logs"))
		return NULL;
	first = last.count > LAST_LINES ? last.count - LAST_LINES : 0;
	words = strv_join(&(struct strv){ last.items + first, last.count - first }, " / ", " / ");
	return redact_quote(words);
}

static void take_last_words(const struct kube_call *call, struct server *server)
{
	if (!call || !cJSON_IsString(call->json))
		return;
	server->diagnostics.last_words = last_words_of(call->json->valuestring);
	server->diagnostics.ended_container = xstrdup(ended_container(server)->name);
}

/* ------------------------------------------------------------------------------------------ the others */

static void take_policies(const struct kube_call *call, const cJSON *set, struct investigation *investigation)
{
	const cJSON *labels = json_at(set, "spec.template.metadata.labels");
	const cJSON *items = call ? json_get(call->json, "items") : NULL, *policy;

	investigation->policies_known = items && labels;
	cJSON_ArrayForEach (policy, items)
		if (json_string_at(policy, "metadata.name") &&
		    kube_selector_matches(json_at(policy, "spec.podSelector"), labels))
			strv_add(&investigation->policies, json_string_at(policy, "metadata.name"));
}

static int read_objects(struct kube_client *client, const cJSON *set, struct cluster_state *state, int64_t deadline_ms,
                        struct err *err)
{
	_cleanup_(pod_references_release) struct pod_references needs = { .client = client };

	pod_references_start(&needs, state->namespace_name, json_at(set, "spec.template"), deadline_ms);
	if (kube_batch_wait(&needs.batch, err) < 0)
		return -1;
	for (size_t i = 0; i < needs.needs.count; i++)
		if (!str_equal(needs.needs.items[i].kind, "serviceaccount"))
			changes_take_object(needs.needs.items[i].kind, needs.batch.calls[i]->json,
			                    &state->diagnostics.investigation);
	return 0;
}

static struct kube_call *start_list(struct investigation_run *run, enum kube_resource resource, const char *query)
{
	return kube_batch_get(&run->batch, kube_list_path(resource, run->state->namespace_name, query));
}

static void start(struct investigation_run *run)
{
	const struct cluster_state *state = run->state;
	const char *namespace_name = state->namespace_name;

	run->warnings = start_list(run, KUBE_EVENTS, "fieldSelector=type%3DWarning&limit=500");
	/* That no volume or provisioner is there for a claim is no warning to Kubernetes. */
	if (has_unbound_claim(state))
		run->claim_events =
		    start_list(run, KUBE_EVENTS,
		               "fieldSelector=type%3DNormal%2CinvolvedObject.kind%3DPersistentVolumeClaim&limit=500");
	if (state->set.workload == KUBE_STATEFULSET) {
		run->set =
		    kube_batch_get(&run->batch, kube_object_path(KUBE_STATEFULSETS, namespace_name, state->set.name));
		run->revisions = kube_batch_get(
		    &run->batch, kube_selector_path(KUBE_REVISIONS, namespace_name, state->set.selector));
		run->policies = start_list(run, KUBE_NETWORK_POLICIES, NULL);
	}
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++) {
		const struct kube_container *container = ended_container(&state->servers[i]);

		if (container)
			run->logs[i] = kube_batch_add(
			    &run->batch,
			    kube_log_path(namespace_name, state->servers[i].name,
			                  &(struct kube_log_query){ .container = container->name,
			                                            .previous = !container->terminated_reason,
			                                            .tail_lines = LOG_LINES }),
			    (struct kube_call){ .wants_text = true });
	}
}

static int finish(struct investigation_run *run, int64_t deadline_ms, struct err *err)
{
	struct cluster_state *state = run->state;
	struct investigation *investigation = &state->diagnostics.investigation;

	if (kube_batch_wait(&run->batch, err) < 0)
		return -1;
	take_events(run->warnings, state);
	take_events(run->claim_events, state);
	err_move(&investigation->events_err, &run->warnings->err);
	for (size_t i = 0; i < state->server_count && i < DIAGNOSTICS_SERVERS_MAX; i++)
		take_last_words(run->logs[i], &state->servers[i]);
	if (!run->set)
		return 0;
	take_policies(run->policies, run->set->json, investigation);
	changes_take_template(run->set->json, run->revisions->json, state);
	err_move(&investigation->changes_err, &run->revisions->err);
	return read_objects(run->batch.client, run->set->json, state, deadline_ms, err);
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
		status = finish(&run, deadline_ms, err);
	kube_batch_release(&run.batch);
	return status;
}
