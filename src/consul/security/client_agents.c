#include "consul/security/client_agents.h"

#include "consul/agent/operation.h"
#include "consul/model/inventory/client_modes.h"
#include "consul/model/node_addresses.h"
#include "consul/model/ports.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "kube/objects/secret.h"
#include "kube/rest/patch.h"
#include "kube/stream/exec.h"
#include "util/clock.h"
#include "util/format.h"

#define REQUEST_MS ((int64_t)15 * 1000)
#define AGAIN_MS   ((int64_t)2000)
#define SPREADS_MS ((int64_t)180 * 1000)

enum { EXECS_AT_ONCE = 20, EXIT_OLD_FILES = 3, JOIN_TRIES = 3 };

static int list_pods(struct kube_client *client, struct command_target target, cJSON **ret_list, struct err *err)
{
	_cleanup_free_ char *selector =
	    xasprintf("app.kubernetes.io/name=" CLIENT_AGENT_NAME ",app.kubernetes.io/instance=%s", target.set_name);
	_cleanup_free_ char *path = kube_selector_path(KUBE_PODS, target.namespace_name, selector);

	return kube_client_get(client, path, clock_monotonic_ms() + REQUEST_MS, ret_list, err);
}

static bool is_running(const cJSON *pod)
{
	return json_at(json_named(json_at(pod, "status.containerStatuses"), "consul"), "state.running") &&
	       !json_at(pod, "metadata.deletionTimestamp") && json_string_at(pod, "metadata.name") &&
	       json_string_at(pod, "status.podIP");
}

static void advise_restart(struct command_target target, bool updates, const struct progress *progress)
{
	_cleanup_free_ char *command =
	    updates ? client_agents_reset_command(target) : printed_command(target, "restart --agents");

	progress_notify(progress,
	                "To restart the agents (this invalidates sessions, and erases services that are not stored on "
	                "the node): %s",
	                command);
}

/* ---------------------------------------------------------------------------------------------- gossip */

/*
 * Tells every server to join the agent, twice. One join is not enough, because the agent still gossips that the servers
 * have left. Gossip orders messages by a logical clock (Lamport time). The clocks of the restarted servers are behind,
 * so the old "left" message counts as newer than their first join. That join advances each server's clock, so the
 * second join overrides the message.
 */
static int join_all(const struct consul_cluster *cluster, const struct cluster_state *state, const char *ip, int port,
                    struct err *err)
{
	for (int pass = 0; pass < 2; pass++) {
		ARRAY_FOR_EACH (server, state->servers, state->server_count) {
			_cleanup_free_ char *address = node_addresses_join_argument(server, ip, port);
			const struct operation order = { OPERATION_JOIN, address };

			if (server->view.self_known && operation_send(cluster->client, server, &order, &cluster->access,
			                                              cluster_deadline(cluster, REQUEST_MS), err) < 0)
				return -1;
		}
	}
	return 0;
}

/* Returns the agent's gossip port on its node, or 0 if the agent advertises the address of its pod. */
static int gossip_host_port(const cJSON *pod)
{
	const cJSON *ports = json_get(json_named(json_at(pod, "spec.containers"), "consul"), "ports");
	const int64_t port = json_int_at(json_named(ports, "serf-lan-tcp"), "hostPort", 0);

	return port > 0 && port <= UINT16_MAX ? (int)port : 0;
}

/*
 * Returns true if the member list in `view` contains the pod's agent. The agent is normally found by its pod IP. An
 * agent with a host port advertises its node's IP address instead. A server or a former agent on that node can have the
 * same address, so in that case only an alive client agent counts as a match.
 */
static bool lists_agent(const struct agent_view *view, const cJSON *pod)
{
	if (gossip_host_port(pod) == 0)
		return agent_view_member_by_address(view, json_string_at(pod, "status.podIP")) != NULL;
	ARRAY_FOR_EACH (member, view->members, view->member_count)
		if (!member->is_server && member->status == MEMBER_ALIVE &&
		    str_equal(member->address, json_string_at(pod, "status.hostIP")))
			return true;
	return false;
}

/*
 * Makes the servers join one client agent that is missing from the leader's member list. One agent is enough, because
 * the agents still know each other, so the servers learn about the other agents through gossip.
 */
static int join(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_json_ cJSON *pods = NULL;
	const struct server *leader;
	int tries = 0;

	if (list_pods(cluster->client, cluster_target(cluster), &pods, err) < 0 ||
	    (json_first(json_get(pods, "items")) && cluster_observe(cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0))
		return -1;
	leader = cluster_state_claimed_leader(&state);
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const int port = gossip_host_port(pod) ? gossip_host_port(pod) : PORT_SERF_LAN;

		if (!leader || !is_running(pod) || lists_agent(&leader->view, pod) || tries++ >= JOIN_TRIES)
			continue;
		err_release(err);
		if (join_all(cluster, &state, json_string_at(pod, "status.podIP"), port, err) == 0) {
			progress_notify(progress,
			                "the client agent %s was missing from the servers' member list, so the plugin "
			                "reconnected the servers to it",
			                json_string_at(pod, "metadata.name"));
			return 0;
		}
		if (err->kind == ERR_INTERRUPTED)
			break;
	}
	return err_is_set(err) ? -1 : 0;
}

int client_agents_join(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (join(cluster, progress, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	progress_notify(progress, "Warning: client agents may be disconnected from the servers: %s", failure.message);
	advise_restart(cluster_target(cluster), true, progress);
	return 0;
}

/* ---------------------------------------------------------------------------------------- certificates */

/*
 * This script sends SIGHUP to the agent if its mounted files are up to date, and exits with 3 if they are not. $1 is
 * the expected ca.crt, and $2 is the expected tls.crt. Certificates are not secret, so they can be passed as arguments.
 * tls.crt is compared only if it exists, because an agent that gets its certificate from the servers has no such file.
 */
static const char reload_script[] = "cd /consul/tls && [ \"$(cat /proc/1/comm)\" = consul ] || exit 1\n"
                                    "has() { [ \"$(cat \"$1\")\" = \"$(printf %s \"$2\")\" ]; }\n"
                                    "has ca.crt \"$1\" && { [ ! -e tls.crt ] || has tls.crt \"$2\"; } || exit 3\n"
                                    "kill -HUP 1";

struct reload {
	struct kube_client *client;
	const struct cluster_state *state;
	const char *bundle;
	char *certificate;
	struct strv waiting, hurried, failed; /* names of pods */
	size_t done;
	struct err reason; /* the error of the first failure */
};

static void reload_release(struct reload *reload)
{
	free(reload->certificate);
	strv_release(&reload->waiting);
	strv_release(&reload->hurried);
	strv_release(&reload->failed);
	err_release(&reload->reason);
}

/* Only running agents need a reload. Any other agent reads the files when it starts. */
static int find_agents(struct reload *reload, struct err *err)
{
	const struct cluster_state *state = reload->state;
	const int64_t deadline_ms = clock_monotonic_ms() + REQUEST_MS;
	_cleanup_free_ char *name = xasprintf("%s-agent", state->set.name);
	_cleanup_json_secret_ cJSON *pods = NULL, *secret = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (list_pods(reload->client, cluster_state_target(state), &pods, err) < 0)
		return -1;
	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (is_running(pod) && json_named(json_at(pod, "spec.volumes"), "tls"))
			strv_add(&reload->waiting, json_string_at(pod, "metadata.name"));
	if (reload->waiting.count == 0)
		return 0;
	if (secret_read(reload->client, state->namespace_name, name, deadline_ms, &secret, &failure) < 0)
		return failure.kind == ERR_NOT_FOUND ? 0 : err_move(err, &failure);
	return secret_text(secret, MANIFEST_KEY_CERTIFICATE, &reload->certificate, err);
}

/*
 * Annotates the pod, which makes the kubelet update the mounted files sooner. A failed patch, for example for lack of
 * permission, is ignored, because the kubelet still updates the files later.
 */
static int hurry(struct reload *reload, const char *pod, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_PODS, reload->state->namespace_name, pod);
	const struct kube_patch patch = { .path = path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = clock_monotonic_ms() + REQUEST_MS };
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *annotations;

	if (strv_contains(&reload->hurried, pod))
		return 0;
	strv_add(&reload->hurried, pod);
	annotations = json_object(MANIFEST_ANNOTATION_HURRY, json_stringf("%lld", (long long)patch.deadline_ms), NULL);
	if (kube_patch(reload->client, &patch,
	               json_object("metadata", json_object("annotations", annotations, NULL), NULL), NULL,
	               &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	return 0;
}

static int take_result(struct reload *reload, struct kube_exec *exec, bool is_last, struct err *err)
{
	if (exec->exit_code == 0 || exec->err.kind == ERR_NOT_FOUND) {
		reload->done += exec->exit_code == 0;
		return 0;
	}
	/*
	 * Retry a pod that still has the old files. After a transient error, such as an unreachable node, retry only if
	 * this was the pod's first attempt.
	 */
	if (!is_last && (exec->exit_code == EXIT_OLD_FILES ||
	                 (err_is_transient(&exec->err) && !strv_contains(&reload->hurried, exec->pod)))) {
		strv_add(&reload->waiting, exec->pod);
		return hurry(reload, exec->pod, err);
	}
	strv_add(&reload->failed, exec->pod);
	if (!err_is_set(&reload->reason) && err_move(&reload->reason, &exec->err) == 0)
		err_set(&reload->reason, ERR_FAILED, "pod %s %s", exec->pod,
		        exec->exit_code == EXIT_OLD_FILES
		            ? "still has the old certificate files"
		            : "could not send SIGHUP to Consul, which is expected to run as PID 1");
	return 0;
}

static int try_all(struct reload *reload, bool is_last, struct err *err)
{
	const char *const argv[] = { "sh", "-c", reload_script, "sh", reload->bundle, reload->certificate, NULL };
	_cleanup_strv_ struct strv pods = reload->waiting;
	int status = 0;

	reload->waiting = (struct strv)STRV_INIT;
	for (size_t first = 0; status == 0 && first < pods.count; first += EXECS_AT_ONCE) {
		const size_t count = pods.count - first < EXECS_AT_ONCE ? pods.count - first : EXECS_AT_ONCE;
		struct kube_exec execs[EXECS_AT_ONCE];

		for (size_t i = 0; i < count; i++) {
			execs[i] = (struct kube_exec)KUBE_EXEC_INIT;
			execs[i].namespace_name = reload->state->namespace_name;
			execs[i].pod = pods.items[first + i];
			execs[i].container = "consul";
			execs[i].argv = argv;
		}
		status = kube_exec_perform(reload->client, execs, count, clock_monotonic_ms() + REQUEST_MS, err);
		for (size_t i = 0; i < count; i++) {
			if (status == 0)
				status = take_result(reload, &execs[i], is_last, err);
			kube_exec_release(&execs[i]);
		}
	}
	return status;
}

static void report(const struct reload *reload, const struct progress *progress)
{
	const struct cluster_state *state = reload->state;
	_cleanup_free_ char *names = reload->failed.count > 0 ? list_names(&reload->failed) : xstrdup("client agents");

	if (reload->done > 0)
		progress_notify(progress, "%zu client agent%s told to reload the certificates", reload->done,
		                reload->done == 1 ? " was" : "s were");
	if (!err_is_set(&reload->reason))
		return;
	progress_notify(progress, "Warning: %s may still use old certificates: %s", names, reload->reason.message);
	advise_restart(cluster_state_target(state), false, progress);
}

int client_agents_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                         const struct progress *progress, struct err *err)
{
	_cleanup_(reload_release) struct reload reload = { .client = client, .state = state, .bundle = bundle };
	struct poller poller = poller_on_client(client, AGAIN_MS, clock_monotonic_ms() + SPREADS_MS);

	poller.lease = progress->lease;
	if (find_agents(&reload, &reload.reason) < 0) {
		if (reload.reason.kind == ERR_INTERRUPTED)
			return err_move(err, &reload.reason);
		strv_release(&reload.waiting);
	}
	while (reload.waiting.count > 0)
		if (!poller_next(&poller, err) || try_all(&reload, poller_is_last(&poller), err) < 0)
			return -1;
	report(&reload, progress);
	return 0;
}
