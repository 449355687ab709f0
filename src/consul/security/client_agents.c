#include "consul/security/client_agents.h"

#include "consul/model/tls/client_copy.h"
#include "consul/model/labels.h"
#include "consul/run/poller.h"
#include "consul/security/server_tokens.h"
#include "kube/objects/containers.h"
#include "kube/objects/secret.h"
#include "kube/rest/patch.h"
#include "kube/stream/exec.h"
#include "util/clock.h"
#include "util/format.h"

#define AGAIN_MS   ((int64_t)2000)
#define SPREADS_MS ((int64_t)180 * 1000)

enum { EXECS_AT_ONCE = 20, EXIT_OLD_FILES = TOKEN_FILE_IS_OLD };

static int list_pods(struct kube_client *client, struct command_target target, cJSON **ret_list, struct err *err)
{
	_cleanup_free_ char *selector =
	    xasprintf("app.kubernetes.io/name=" CLIENT_AGENT_NAME ",app.kubernetes.io/instance=%s", target.set_name);
	_cleanup_free_ char *path = kube_selector_path(KUBE_PODS, target.namespace_name, selector);

	return kube_client_get(client, path, kube_deadline(client, REQUEST_REQUIRED, CLOCK_NEVER), ret_list, err);
}

static bool is_running(const cJSON *pod)
{
	return json_at(json_named(kube_container_statuses(pod), "consul"), "state.running") &&
	       !json_at(pod, "metadata.deletionTimestamp") && json_string_at(pod, "metadata.name") &&
	       json_string_at(pod, "status.podIP");
}

static void advise_restart(struct command_target target, const struct progress *progress)
{
	_cleanup_free_ char *command = printed_command(target, "restart --agents");

	progress_notify(progress,
	                "To restart the agents (this invalidates sessions, and erases services that are not stored on "
	                "the node): %s",
	                command);
}

/*
 * This script sends SIGHUP to the agent if its mounted files are up to date, and exits with 3 if they are not. $1 is
 * the expected ca.crt, and $2 is the expected tls.crt. Certificates are not secret, so they can be passed as arguments.
 * tls.crt is compared only if it exists, because an agent that gets its certificate from the servers has no such file.
 */
static const char reload_script[] = "cd /consul/tls && [ \"$(cat /proc/1/comm)\" = consul ] || exit 1\n"
                                    "has() { [ \"$(cat \"$1\")\" = \"$(printf %s \"$2\")\" ]; }\n"
                                    "has ca.crt \"$1\" && { [ ! -e tls.crt ] || has tls.crt \"$2\"; } || exit 3\n"
                                    "kill -HUP 1";

/* This script does the same for the token, which it reads from stdin. */
static const char token_script[] = TOKEN_FILE_FUNCTION "[ \"$(cat /proc/1/comm)\" = consul ] || exit 1\n"
                                                       "has_token /consul/config/" MANIFEST_AGENT_FILE "\n"
                                                       "kill -HUP 1";

struct reload {
	struct kube_client *client;
	const struct cluster_state *state;
	const char *bundle;
	char *token_line;    /* If set, the agents load this token instead of the certificates. Secret. */
	bool skips_new_pods; /* Pods that are newer than the certificate or the token are not reloaded. */
	cJSON *secret;
	char *certificate;
	struct strv waiting, hurried, failed; /* names of pods */
	size_t done;
	struct strv ready; /* the pods that Kubernetes reports as ready */
	struct err reason; /* the error of the first failure */
	bool has_failed_ready_pod;
	bool is_unfinished; /* A request has failed, although nothing suggests that its agent is down. */
};

static void reload_release(struct reload *reload)
{
	json_free_secret(reload->secret);
	free(reload->certificate);
	free_secret(reload->token_line);
	strv_release(&reload->waiting);
	strv_release(&reload->hurried);
	strv_release(&reload->failed);
	strv_release(&reload->ready);
	err_release(&reload->reason);
}

static bool is_newer_than_files(const struct reload *reload, const cJSON *pod)
{
	const int64_t written_at =
	    kube_key_written_at(reload->secret, reload->token_line ? MANIFEST_AGENT_FILE : MANIFEST_KEY_CERTIFICATE);
	int64_t created_at;

	return written_at > 0 &&
	       clock_parse_rfc3339(json_string_or(pod, "metadata.creationTimestamp", ""), &created_at) == 0 &&
	       created_at > written_at;
}

static bool mounts_files(const struct reload *reload, const cJSON *pod)
{
	const cJSON *volumes = json_at(pod, "spec.volumes");

	if (!reload->token_line)
		return json_named(volumes, "tls") != NULL;
	JSON_FOR_EACH (source, json_at(json_named(volumes, "config"), "projected.sources"))
		if (json_find(json_at(source, "secret.items"), "key", MANIFEST_AGENT_FILE))
			return true;
	return false;
}

/* Only running agents need a reload. Any other agent reads the files when it starts. */
static int find_agents(struct reload *reload, struct err *err)
{
	const struct cluster_state *state = reload->state;
	const int64_t deadline_ms = kube_deadline(reload->client, REQUEST_REQUIRED, CLOCK_NEVER);
	_cleanup_free_ char *name = xasprintf("%s-agent", state->set.name);
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *pods = NULL;

	if (list_pods(reload->client, cluster_state_target(state), &pods, err) < 0)
		return -1;
	if (secret_read(reload->client, state->namespace_name, name, deadline_ms, &reload->secret, &unread) < 0 &&
	    unread.kind == ERR_INTERRUPTED)
		return err_move(err, &unread);
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		if (reload->skips_new_pods && is_newer_than_files(reload, pod))
			continue;
		if (is_running(pod) && mounts_files(reload, pod))
			strv_add(&reload->waiting, json_string_at(pod, "metadata.name"));
		if (str_equal(json_string_at(json_find(json_at(pod, "status.conditions"), "type", "Ready"), "status"),
		              "True"))
			strv_add(&reload->ready, json_string_or(pod, "metadata.name", ""));
	}
	/* Agents that get their certificate from the servers need no Secret. */
	if (reload->waiting.count == 0 || unread.kind == ERR_NOT_FOUND)
		return 0;
	if (err_move(err, &unread) < 0)
		return -1;
	return secret_text(reload->secret, MANIFEST_KEY_CERTIFICATE, &reload->certificate, err);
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
		                          .deadline_ms = kube_deadline(reload->client, REQUEST_REQUIRED, CLOCK_NEVER) };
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
	reload->is_unfinished |= exec->err.kind == ERR_UNAVAILABLE && strv_contains(&reload->ready, exec->pod);
	reload->has_failed_ready_pod |= strv_contains(&reload->ready, exec->pod);
	if (!err_is_set(&reload->reason) && err_move(&reload->reason, &exec->err) == 0)
		err_set(&reload->reason, ERR_FAILED, "pod %s %s", exec->pod,
		        exec->exit_code == EXIT_OLD_FILES
		            ? "still has the old files"
		            : "could not send SIGHUP to Consul, which is expected to run as PID 1");
	return 0;
}

static int try_all(struct reload *reload, bool is_last, struct err *err)
{
	const char *const argv[] = { "sh", "-c", reload_script, "sh", reload->bundle, reload->certificate, NULL };
	const char *const token_argv[] = { "sh", "-c", token_script, NULL };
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
			execs[i].argv = reload->token_line ? token_argv : argv;
			execs[i].input = reload->token_line;
			execs[i].input_length = reload->token_line ? strlen(reload->token_line) : 0;
		}
		status = kube_exec_perform(reload->client, execs, count,
		                           kube_deadline(reload->client, REQUEST_LEASED, CLOCK_NEVER), err);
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
	advise_restart(cluster_state_target(state), progress);
}

/* If the patch fails, the next deploy only repeats the reload. */
static int forget_previous_certificate(struct reload *reload, const struct progress *progress, struct err *err)
{
	const struct secret_change removal = { AGENT_PREVIOUS_KEY, NULL };
	_cleanup_err_ struct err failure = ERR_INIT;

	if (err_is_set(&reload->reason) || !json_at(reload->secret, "data|" AGENT_PREVIOUS_KEY))
		return 0;
	if (lease_check(&progress->lease, err) < 0)
		return -1;
	if (secret_patch(reload->client, MANIFEST_MANAGED_BY, &reload->secret, &removal, 1, false,
	                 kube_deadline(reload->client, REQUEST_REQUIRED, CLOCK_NEVER), &failure) < 0 &&
	    failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	return 0;
}

static int signal_agents(struct reload *reload, const struct progress *progress, struct err *err)
{
	struct poller poller = poller_on_client(reload->client, AGAIN_MS, clock_monotonic_ms() + SPREADS_MS);

	poller.lease = progress->lease;
	while (reload->waiting.count > 0)
		if (!poller_next(&poller, err) || try_all(reload, poller_is_last(&poller), err) < 0)
			return -1;
	return 0;
}

static int reload_agents(struct reload *reload, const struct progress *progress, struct err *err)
{
	if (find_agents(reload, &reload->reason) < 0) {
		if (reload->reason.kind == ERR_INTERRUPTED)
			return err_move(err, &reload->reason);
		reload->is_unfinished = err_is_transient(&reload->reason);
		strv_release(&reload->waiting);
	}
	if (signal_agents(reload, progress, err) < 0)
		return -1;
	if (reload->is_unfinished) {
		err_move(err, &reload->reason);
		return err_wrap(err, "cannot tell the client agents to reload the certificates");
	}
	report(reload, progress);
	return forget_previous_certificate(reload, progress, err);
}

int client_agents_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                         const struct progress *progress, struct err *err)
{
	_cleanup_(reload_release) struct reload reload = { .client = client, .state = state, .bundle = bundle };

	return reload_agents(&reload, progress, err);
}

int client_agents_finish_reload(struct kube_client *client, const struct cluster_state *state, const char *bundle,
                                const struct progress *progress, struct err *err)
{
	_cleanup_(reload_release) struct reload reload = {
		.client = client, .state = state, .bundle = bundle, .skips_new_pods = true
	};

	return reload_agents(&reload, progress, err);
}

int client_agents_load_token(struct kube_client *client, const struct cluster_state *state, const char *token,
                             const struct progress *progress, struct err *err)
{
	_cleanup_(reload_release) struct reload reload = {
		.client = client, .state = state, .skips_new_pods = true, .token_line = xasprintf("%s\n", token)
	};
	_cleanup_free_ char *names = NULL;

	if (find_agents(&reload, err) < 0)
		return -1;
	if (signal_agents(&reload, progress, err) < 0)
		return -1;
	if (reload.has_failed_ready_pod) {
		(void)err_move(err, &reload.reason);
		return printed_hint_command(err, cluster_state_target(state),
		                            "if the cause lasts, restart the agents first", "restart --agents");
	}
	if (reload.done > 0)
		progress_notify(progress, "%zu client agent%s told to load the new token", reload.done,
		                reload.done == 1 ? " was" : "s were");
	if (reload.failed.count == 0)
		return 0;
	names = list_names(&reload.failed);
	progress_notify(progress, "Warning: %s did not load the new token, and must restart: %s", names,
	                reload.reason.message);
	advise_restart(cluster_state_target(state), progress);
	return 0;
}
