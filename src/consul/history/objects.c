#include "consul/history/objects.h"

#include <inttypes.h>

#include "consul/model/inventory/membership.h"
#include "consul/model/journal/journal.h"
#include "consul/model/labels.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/tokens/record.h"
#include "pod_faults.h"
#include "kube/objects/event.h"
#include "util/clock.h"

#define AGENT_JOIN_MS   SECONDS(45) /* An agent tries to join every 30 seconds. */
#define REVISIONS_KEPT  10          /* The default revisionHistoryLimit. */
#define DIFFERENCES_MAX 2
#define RESTARTED_AT    "data.spec.template.metadata.annotations|kubectl.kubernetes.io/restartedAt"

static int64_t time_at(const cJSON *object, const char *path)
{
	return SECONDS(json_time_at(object, path));
}

/* Takes ownership of `text`. */
static void add_clue(struct history *history, struct clue clue, const char *member, const char *node, char *text)
{
	/* Kubernetes drops the fraction of a second. A new pod must still come after the end of the old one. */
	if (clue.at > 0 && clue.pod_event >= POD_CREATED)
		clue.at += 999;
	clue.subject = str_visible(member, 0);
	clue.place = node ? str_visible(node, 0) : NULL;
	clue.text = text;
	history_add_clue(history, clue);
}

__attribute__((format(printf, 5, 6))) static struct incident *
add_change(struct history *history, enum incident_kind kind, int64_t at, const char *subject, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);
	struct incident *change = incidents_add(&history->incidents, kind, at, subject);

	change->detail = str_visible(text, 0);
	return change;
}

/* -------------------------------------------------------------------------------------- current state */

static const struct agent_view *best_view(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.members_known && (!leader || server == leader))
			return &server->view;
	return NULL;
}

/* Returns the name under which the agent in this pod appears in the logs. */
static const char *agent_name(const struct cluster_state *state, const struct inventory_pod *pod)
{
	const struct agent_view *view = best_view(state);

	if (pod->member_name)
		return pod->member_name;
	for (size_t i = 0; view && i < view->member_count; i++)
		if (!view->members[i].is_server && inventory_pod_is_member(pod, &view->members[i]))
			return view->members[i].name;
	return pod->node ? pod->node : pod->name;
}

static void read_server(struct history *history, const struct cluster_state *state, const struct server *server)
{
	const struct kube_container *container = server->container;
	const struct clue created = { .pod_event = POD_CREATED,
		                      .at = SECONDS(server->pod.created_at),
		                      .number = container ? container->restarts : 0 };
	const enum data_volume_kind volume = data_volume_of(state, server).kind;
	const char *heartbeat = json_string_at(server->view.self.loaded, "ConsulRaftHeartbeatTimeout");
	_cleanup_err_ struct err invalid = ERR_INIT;

	strv_add_once(&history->servers, server->name);
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->subject && str_equal(clue->subject, server->view.self.name))
			replace_string(&clue->subject, str_visible(server->name, 0));
	if (heartbeat && (clock_parse_timeout(heartbeat, &history->heartbeat_ms, &invalid) < 0 ||
	                  history->heartbeat_ms > MINUTES(1)))
		history->heartbeat_ms = 0;
	if (!server_is_running(server) || server->pod.node_lost)
		strv_add(&history->down, server->name);
	if (server->view.status.leader_address && server_has_address(server, server->view.status.leader_address)) {
		history_add_sighting(history, history->to, 0, server->name);
		strv_add_once(&history->notes,
		              "without a valid ACL token, Raft's term and the log_level were not checked");
	}
	add_clue(history, created, server->name, server->pod.node, xasprintf("pod/%s: created", server->name));
	pod_faults_read_server(history, server);
	history->has_no_volumes &= volume == DATA_VOLUME_CONTAINER || volume == DATA_VOLUME_POD;
	if (container && container->running)
		add_clue(history, (struct clue){ .pod_event = POD_STARTED, .at = SECONDS(container->started_at) },
		         server->name, server->pod.ip, xasprintf("pod/%s: started", server->name));
}

/* Returns since when one of the servers that run now has been running, or 0. */
static int64_t servers_started_at(const struct cluster_state *state)
{
	int64_t oldest = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->container && server->container->running &&
		    (oldest == 0 || server->container->started_at < oldest))
			oldest = server->container->started_at;
	return SECONDS(oldest);
}

static bool is_listed(const struct agent_view *view, const struct inventory_pod *pod)
{
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (inventory_pod_is_member(pod, member) || inventory_pod_has_name(pod, member))
			return true;
	return false;
}

/* Returns when a server first met the member after `from`, if its log covers that whole period. Otherwise returns 0. */
static int64_t first_join_at(const struct history *history, const char *member, int64_t from)
{
	const struct clue *first = NULL;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->event == LOG_EVENT_JOINED && clue->at >= from && (!first || clue->at < first->at) &&
		    str_equal(clue->subject, member))
			first = clue;
	return first && spans_cover(&first->witness->covered, from + SECONDS(10), first->at) ? first->at : 0;
}

/* Agents use retry_join only when they start, so they can lose servers that all get new addresses. */
static void read_cut_off(struct history *history, const struct cluster_state *state, const struct inventory_pod *pod,
                         const char *name)
{
	const struct agent_view *view = best_view(state);
	const int64_t servers_at = servers_started_at(state), from = later(servers_at, SECONDS(pod->started_at));
	const bool is_ongoing = view && membership_is_complete(state, view) && !is_listed(view, pod);
	/* The agents of a new installation normally wait for its servers. */
	const bool are_first = state->set.generation <= 1 && servers_at < history->created_at + MINUTES(5);
	const bool is_older = from == servers_at && from >= history->from && !are_first;
	const int64_t to = is_ongoing ? history->to : is_older ? first_join_at(history, name, from) : 0;
	struct incident *incident;

	if (servers_at == 0 || to - (is_ongoing && !pod->ready ? SECONDS(pod->started_at) : from) < AGENT_JOIN_MS)
		return;
	incident = incidents_add(&history->incidents, INCIDENT_CUT_OFF, from, name);
	incident->earliest = 0;
	incident->to = to;
	incident->is_open = incident->is_ongoing = is_ongoing;
	incident->is_of_agents = true;
	incident->agent_count = 1;
}

static void read_agent(struct history *history, const struct cluster_state *state,
                       const struct inventory_workload *workload, const struct inventory_pod *pod)
{
	const char *name = agent_name(state, pod);
	const struct clue started = { .pod_event = POD_STARTED,
		                      .at = SECONDS(pod->agent ? pod->agent->started_at : pod->started_at),
		                      .is_restart = pod->agent && pod->agent->restarts > 0 };

	if (!pod->ready)
		strv_add(&history->down, name);
	if (membership_is_expected(workload, pod))
		read_cut_off(history, state, pod, name);
	pod_faults_read_client(history, workload, pod, name);
	if (pod->node && SECONDS(pod->created_at) >= history->from)
		add_clue(
		    history,
		    (struct clue){ .pod_event = POD_CREATED, .at = SECONDS(pod->created_at), .number = pod->restarts },
		    name, NULL, xasprintf("pod/%s: created", pod->name));
	if (started.at >= history->from)
		add_clue(history, started, name, NULL, xasprintf("pod/%s: started", pod->name));
}

static void read_loss(struct history *history, const struct data_loss *loss)
{
	_cleanup_free_ char *text = loss->evidence ? data_loss_describe(loss) : NULL;

	if (text)
		add_change(history, loss->is_proven ? INCIDENT_DATA_LOST : INCIDENT_DATA_MAYBE_LOST,
		           SECONDS(loss->before), NULL, "%s (%s)", text, loss->evidence)
		    ->earliest = SECONDS(earlier(loss->after, loss->before));
}

/* A server that did not respond could be a part of a quorum. */
static bool has_no_leader(const struct cluster_state *state)
{
	size_t without = 0;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const struct agent_view *view = &server->view;

		if (view->self.leader_address || view->status.leader_address)
			return false;
		without += view->self_known || view->status.known || !server->container || !server->container->running;
	}
	return 2 * without >= state->server_count;
}

void history_read_state(struct history *history, const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const struct agent_view *view = best_view(state);
	const struct inventory_workload *agents = inventory_first(&state->inventory, COMPONENT_AGENT);
	/* Nodes come and go, so an agent that has left is missed only if its workload is incomplete or gone. */
	const bool misses_agents =
	    (agents && agents->ready < agents->desired) || (view && membership_count_removed(state, view) > 0);

	history->size = later(cluster_state_size(state), view ? (int64_t)view->peer_count : 0);
	history->created_at = SECONDS(state->set.created_at);
	if (!leader && has_no_leader(state))
		history->no_leader_at = SECONDS(state->taken_at - 1);
	if (leader)
		history_add_sighting(history, SECONDS(state->taken_at) + 999, (int64_t)leader->view.self.term,
		                     leader->name);
	history->has_no_volumes = true;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		read_server(history, state, server);
	read_loss(history, &state->lineage.loss);
	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].status == MEMBER_FAILED ||
		    (view->members[i].status == MEMBER_LEFT && !view->members[i].is_server && misses_agents))
			strv_add(&history->down, view->members[i].name);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			if (workload->component == COMPONENT_AGENT)
				read_agent(history, state, workload, pod);
			else
				pod_faults_read_client(history, workload, pod, NULL);
}

/* --------------------------------------------------------------------------------------------- events */

static bool is_agent_set(const struct inventory_workload *workload)
{
	return workload->component == COMPONENT_AGENT && str_starts_with(workload->name, "daemonset/");
}

/* Returns the member that ran in a pod, which may no longer exist, or NULL if the pod is not Consul's. */
static const char *member_of(const struct cluster_state *state, const char *pod_name, const char *node)
{
	const char *suffix = strrchr(pod_name, '-');
	_cleanup_free_ char *owner = xasprintf("daemonset/%.*s", suffix ? (int)(suffix - pod_name) : 0, pod_name);

	if (pod_name_is_of_server(state, pod_name))
		return pod_name;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		for (size_t i = 0;
		     is_agent_set(workload) && str_equal(workload->name, owner) && i < workload->pod_count; i++) {
			const struct inventory_pod *pod = &workload->pods[i];

			if (node && str_equal(pod->node, node))
				return str_equal(pod->member_name, pod->name) ? pod_name : agent_name(state, pod);
		}
	return NULL;
}

static enum pod_event pod_event_of(const struct cluster_state *state, const struct kube_event *event,
                                   const char *message)
{
	const char *reason = event->reason, *field = event->object.field_path;
	const struct kube_container *own = state->server_count > 0 ? state->servers[0].container : NULL;
	_cleanup_free_ char *own_field = xasprintf("spec.containers{%s}", own ? own->name : "consul");

	if (str_equal(reason, "Evicted") || str_equal(reason, "Preempted") ||
	    (str_equal(reason, "TaintManagerEviction") && str_starts_with(message, "Marking")))
		return POD_EVICTED;
	if (!str_equal(field, own_field) && !str_equal(field, "spec.containers{consul}"))
		return POD_NO_EVENT;
	if (str_equal(reason, "Killing"))
		return strstr(message, " probe") ? POD_FAILED_PROBE : POD_STOPPED;
	return str_equal(reason, "Started") ? POD_STARTED : POD_NO_EVENT;
}

/* Kubernetes keeps only the first and the last time of an event that repeats. */
static struct span times_of(const struct kube_event *event)
{
	return (struct span){ SECONDS(event->first_at), SECONDS(later(event->first_at, event->last_at)) };
}

void history_read_pod_event(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	const struct kube_event event = kube_event_of(object);
	const char *pod = event.object.name, *node = event.node;
	const char *message = event.message ? event.message : "";
	const char *member = pod ? member_of(state, pod, node) : NULL;
	const struct span times = times_of(&event);
	struct clue clue = { .pod_event = member ? pod_event_of(state, &event, message) : POD_NO_EVENT,
		             .at = times.from };

	if (clue.pod_event == POD_NO_EVENT) {
		pod_faults_read_event(history, state, &event, times);
		return;
	}
	if (pod_name_is_of_server(state, pod))
		strv_add_once(&history->servers, pod);
	add_clue(history, clue, member, node, xasprintf("pod/%s: %s", pod, message));
	clue.at = times.to;
	clue.is_restart = clue.pod_event == POD_STARTED;
	/* The kubelet can repeat the event while it is stopping a pod. */
	if (times.to > times.from && (clue.pod_event == POD_STARTED || clue.pod_event == POD_FAILED_PROBE))
		add_clue(history, clue, member, node, xasprintf("pod/%s: %s", pod, message));
}

static bool has_run_server(const struct history *history, const char *node)
{
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (!clue->witness && str_equal(clue->place, node) && strv_contains(&history->servers, clue->subject))
			return true;
	return false;
}

/* An event and a condition can report the same change. */
static void add_node_change(struct history *history, int64_t at, const char *node, const char *words)
{
	if (!node || !has_run_server(history, node))
		return;
	ARRAY_FOR_EACH (known, history->incidents.items, history->incidents.count)
		if (known->kind == INCIDENT_NODE && llabs(known->from - at) < SECONDS(10) &&
		    strv_contains(&known->subjects, node) && str_ends_with(known->detail, words))
			return;
	add_change(history, INCIDENT_NODE, at, node, "node %s %s", node, words);
}

void history_read_node_event(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	static const struct {
		const char *reason, *words;
	} reasons[] = {
		{ "NodeNotReady", "became NotReady" },
		{ "NodeNotSchedulable", "was cordoned" },
		{ "Rebooted", "was rebooted" },
		{ "RemovingNode", "was removed" },
		{ "SystemOOM", "ran out of memory" },
		{ "NodeHasDiskPressure", "had disk pressure" },
		{ "NodeHasInsufficientMemory", "had memory pressure" },
	};
	const struct kube_event event = kube_event_of(object);
	const char *node = event.object.name;

	(void)state;
	ARRAY_FOR_EACH (known, reasons, ARRAY_SIZE(reasons))
		if (str_equal(event.reason, known->reason)) {
			add_node_change(history, times_of(&event).from, node, known->words);
			add_node_change(history, times_of(&event).to, node, known->words);
		}
}

/* The condition outlasts the events. A node's first transition to Ready is no news. */
void history_read_node(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	(void)state;
	JSON_FOR_EACH (condition, json_at(object, "status.conditions")) {
		const int64_t at = time_at(condition, "lastTransitionTime");
		const bool is_true = str_equal(json_string_at(condition, "status"), "True");

		if (str_equal(json_string_at(condition, "type"), "Ready") &&
		    (!is_true || at > time_at(object, "metadata.creationTimestamp") + MINUTES(10)))
			add_node_change(history, at, json_string_at(object, "metadata.name"),
			                is_true ? "became Ready again" : "became NotReady");
	}
}

/* -------------------------------------------------------------------------------------------- changes */

/* Returns the name of the workload with this UID in kubectl's notation, or NULL if it is not Consul's. */
static char *workload_of(const struct cluster_state *state, const char *uid, bool *ret_is_of_agents)
{
	*ret_is_of_agents = false;
	for (size_t i = 0; uid && i <= state->other_count; i++) {
		const struct kube_statefulset *set = i == 0 ? &state->set : &state->others[i - 1];

		if (str_equal(set->uid, uid))
			return xasprintf("%s/%s", kube_workload_word(set->workload), set->name);
	}
	*ret_is_of_agents = true;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (uid && is_agent_set(workload) && str_equal(workload->uid, uid))
			return xstrdup(workload->name);
	return NULL;
}

static const char *owner_of(const cJSON *revision)
{
	return json_string_at(json_first(json_at(revision, "metadata.ownerReferences")), "uid");
}

/*
 * Returns the revision that a rollout at this time replaced, or NULL. If a rollback has since reused that revision, it
 * is the only older one with a higher number.
 */
static const cJSON *replaced_revision(const cJSON *items, const cJSON *revision, int64_t at)
{
	const int64_t number = json_int_at(revision, "revision", 0);
	const cJSON *reused = NULL;
	size_t count = 0, reused_count = 0;

	JSON_FOR_EACH (item, items) {
		if (!str_equal(owner_of(item), owner_of(revision)))
			continue;
		count++;
		if (json_int_at(item, "revision", 0) == number - 1)
			return item;
		if (json_int_at(item, "revision", 0) > number && time_at(item, "metadata.creationTimestamp") < at) {
			reused = item;
			reused_count++;
		}
	}
	return reused_count == 1 && count < REVISIONS_KEPT ? reused : NULL;
}

static char *differences_of(const cJSON *replaced, const cJSON *revision)
{
	struct template_change change = { 0 };
	char *text;

	template_differences(json_at(replaced, "data.spec.template"), json_at(revision, "data.spec.template"), &change);
	text = change.differences.count > 0 ? template_change_text(&change, DIFFERENCES_MAX) : NULL;
	strv_release(&change.differences);
	return text;
}

void history_read_revision(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	const int64_t revision = json_int_at(object, "revision", 0);
	int64_t at = time_at(object, "metadata.creationTimestamp");
	bool is_of_agents, is_restart;
	_cleanup_free_ char *name = workload_of(state, owner_of(object), &is_of_agents);
	struct incident *rollout;

	if (!name || revision <= 1)
		return;
	/* A rollback reuses an old ControllerRevision, and only changes its number. */
	at = later(at, time_at(owner_last_writer(object, "fieldsV1.f:revision"), "time"));
	is_restart = llabs(time_at(object, RESTARTED_AT) - at) < SECONDS(10);
	rollout = add_change(history, INCIDENT_ROLLOUT, at, name, "%s of %s, revision %" PRId64,
	                     is_restart ? "rollout restart" : "rollout", name, revision);
	rollout->is_of_agents = is_of_agents;
	rollout->differences = differences_of(replaced_revision(history->listed, object, at), object);
}

void history_read_release(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	const char *name = json_string_at(object, "metadata.labels.name");
	const char *version = json_string_at(object, "metadata.labels.version");
	const bool has_failed = str_equal(json_string_at(object, "metadata.labels.status"), "failed");

	(void)state;
	if (name && version)
		add_change(history, INCIDENT_HELM, time_at(object, "metadata.creationTimestamp"), name,
		           "Helm release %s, revision %s%s", name, version, has_failed ? " (failed)" : "");
}

void history_read_lease(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	_cleanup_(journal_runs_release) struct journal_runs runs = { 0 };
	const int64_t renewed_at = time_at(object, "spec.renewTime");

	(void)state;
	cJSON_Delete(history->saved);
	history->saved = journal_read_past(object);
	journal_read_runs(object, &runs);
	ARRAY_FOR_EACH (run, runs.items, runs.count) {
		const bool is_last = run == &runs.items[runs.count - 1], is_done = str_equal(run->result, "done");
		const bool is_running = !run->result && is_last && renewed_at > history->to - SECONDS(30);
		const char *result = run->result ? run->result : "no result";
		struct incident *change = add_change(history, INCIDENT_RUN, SECONDS(run->began_at), NULL, "%s ran `%s`",
		                                     run->user, run->command);

		if (!is_done && !is_running)
			replace_string(&change->detail, xasprintf("(%s) %s", result, change->detail));
		change->is_open = !run->result;
		change->is_ongoing = is_running;
		change->to = later(change->from, !run->result && is_last ? renewed_at : SECONDS(run->ended_at) + 999);
		if (is_running)
			change->to = later(change->to, history->to);
		if (is_done)
			history_add_sighting(history, change->to, run->term, NULL);
	}
}

void history_read_access(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	_cleanup_json_ cJSON *log = token_record_read_log(manifest_is_ours(object) ? json_get(object, "data") : NULL);

	(void)state;
	JSON_FOR_EACH (event, log) {
		const char *user = json_string_at(event, "user"), *action = json_string_at(event, "action");
		const char *client = json_string_at(event, "client"), *options = json_string_at(event, "options");
		const int64_t at = json_int_at(event, "at", 0);
		_cleanup_free_ char *text = client && client_key_is_valid(client) ? client_key_text(client) : NULL;

		if (user && action && text && at > 0 && at < INT64_MAX / SECONDS(2))
			add_change(history, INCIDENT_ACCESS, SECONDS(at), NULL, "%s %s access for %s%s%s", user, action,
			           text, options ? ": " : "", options ? options : "");
	}
}
