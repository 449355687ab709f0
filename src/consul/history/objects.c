#include "consul/history/objects.h"

#include <inttypes.h>

#include "consul/model/journal/journal.h"
#include "consul/model/labels.h"
#include "consul/model/tokens/record.h"
#include "util/clock.h"

#define RESTARTED_AT "data.spec.template.metadata.annotations|kubectl.kubernetes.io/restartedAt"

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

enum pod_event history_last_exit(const struct kube_container *container)
{
	if (container->last_reason && str_ends_with(container->last_reason, "Unknown"))
		return POD_VANISHED;
	return str_equal(container->last_reason, "OOMKilled") ? POD_OUT_OF_MEMORY : POD_EXITED;
}

static void read_last_exit(struct history *history, const struct server *server)
{
	const struct kube_container *container = server->container;
	struct clue clue = { .at = SECONDS(container->last_finished_at), .number = container->last_exit_code };

	clue.pod_event = history_last_exit(container);
	add_clue(history, clue, server->name, server->pod.node,
	         xasprintf("pod/%s: terminated with exit code %" PRId64 " (%s)", server->name,
	                   container->last_exit_code, container->last_reason ? container->last_reason : "no reason"));
	if (container->restarts > 1 && clue.at >= history->from)
		strv_addf(&history->notes,
		          "%s has restarted %" PRId64 " times, and Kubernetes keeps only its last exit", server->name,
		          container->restarts);
}

static void read_server(struct history *history, const struct server *server)
{
	const struct kube_container *container = server->container;
	const struct clue created = { .pod_event = POD_CREATED,
		                      .at = SECONDS(server->pod.created_at),
		                      .number = container ? container->restarts : 0 };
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
	if (container && container->was_terminated)
		read_last_exit(history, server);
	if (container && container->running)
		add_clue(history, (struct clue){ .pod_event = POD_STARTED, .at = SECONDS(container->started_at) },
		         server->name, server->pod.ip, xasprintf("pod/%s: started", server->name));
}

static void read_agent(struct history *history, const struct cluster_state *state, const struct inventory_pod *pod)
{
	const char *name = agent_name(state, pod);

	if (!pod->ready)
		strv_add(&history->down, name);
	if (!pod->node || SECONDS(pod->created_at) < history->from)
		return;
	add_clue(history,
	         (struct clue){ .pod_event = POD_CREATED, .at = SECONDS(pod->created_at), .number = pod->restarts },
	         name, NULL, xasprintf("pod/%s: created", pod->name));
	add_clue(history, (struct clue){ .pod_event = POD_STARTED, .at = SECONDS(pod->started_at) }, name, NULL,
	         xasprintf("pod/%s: started", pod->name));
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

	history->size = later(cluster_state_size(state), view ? (int64_t)view->peer_count : 0);
	history->created_at = SECONDS(state->set.created_at);
	if (!leader && has_no_leader(state))
		history->no_leader_at = SECONDS(state->taken_at - 1);
	if (leader)
		history_add_sighting(history, SECONDS(state->taken_at) + 999, (int64_t)leader->view.self.term,
		                     leader->name);
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		read_server(history, server);
	/* An agent that has left is missed only if its workload is incomplete, because nodes come and go. */
	for (size_t i = 0; view && i < view->member_count; i++)
		if (view->members[i].status == MEMBER_FAILED ||
		    (view->members[i].status == MEMBER_LEFT && !view->members[i].is_server && agents &&
		     agents->ready < agents->desired))
			strv_add(&history->down, view->members[i].name);
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		for (size_t i = 0; workload->component == COMPONENT_AGENT && i < workload->pod_count; i++)
			read_agent(history, state, &workload->pods[i]);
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

	if (cluster_state_set_of_name(state, pod_name) || cluster_state_server_by_name(state, pod_name))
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

static enum pod_event pod_event_of(const struct cluster_state *state, const cJSON *event, const char *message)
{
	const char *reason = json_string_at(event, "reason"),
	           *field = json_string_at(event, "involvedObject.fieldPath");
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
static struct span times_of(const cJSON *event)
{
	const int64_t first = later(time_at(event, "firstTimestamp"), time_at(event, "eventTime"));

	return (struct span){ first, later(first, time_at(event, "lastTimestamp")) };
}

void history_read_pod_event(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	const char *pod = json_string_at(object, "involvedObject.name"), *node = json_string_at(object, "source.host");
	const char *message = json_string_at(object, "message") ? json_string_at(object, "message") : "";
	const char *member = pod ? member_of(state, pod, node) : NULL;
	const struct span times = times_of(object);
	struct clue clue = { .pod_event = member ? pod_event_of(state, object, message) : POD_NO_EVENT,
		             .at = times.from };

	if (clue.pod_event == POD_NO_EVENT)
		return;
	if (cluster_state_set_of_name(state, pod))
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
	const char *node = json_string_at(object, "involvedObject.name");

	(void)state;
	ARRAY_FOR_EACH (known, reasons, ARRAY_SIZE(reasons))
		if (str_equal(json_string_at(object, "reason"), known->reason)) {
			add_node_change(history, times_of(object).from, node, known->words);
			add_node_change(history, times_of(object).to, node, known->words);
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

void history_read_revision(struct history *history, const struct cluster_state *state, const cJSON *object)
{
	const char *owner = json_string_at(json_first(json_at(object, "metadata.ownerReferences")), "uid");
	const int64_t revision = json_int_at(object, "revision", 0);
	int64_t at = time_at(object, "metadata.creationTimestamp");
	bool is_of_agents, is_restart;
	_cleanup_free_ char *name = workload_of(state, owner, &is_of_agents);

	if (!name || revision <= 1)
		return;
	/* A rollback reuses an old ControllerRevision, and only changes its number. */
	JSON_FOR_EACH (write, json_at(object, "metadata.managedFields"))
		if (json_at(write, "fieldsV1.f:revision"))
			at = later(at, time_at(write, "time"));
	is_restart = llabs(time_at(object, RESTARTED_AT) - at) < SECONDS(10);
	add_change(history, INCIDENT_ROLLOUT, at, name, "%s of %s, revision %" PRId64,
	           is_restart ? "rollout restart" : "rollout", name, revision)
	    ->is_of_agents = is_of_agents;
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
