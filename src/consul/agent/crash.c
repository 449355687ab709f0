#include "consul/agent/crash.h"

#include <stdbool.h>
#include <string.h>

#include "consul/agent/pod_command.h"
#include "util/mem.h"

/* The script prints this word just before it sends the signal. After that, the container may stop at any time. */
#define SAID "signal"

/* These are the exit codes that crash_script defines. */
enum {
	EXIT_NO_PROCESS = 70,
	EXIT_NOT_WRITTEN = 73,
	EXIT_PEERS_WAIT = 74,
	EXIT_NOT_PERMITTED = 77,
	EXIT_STILL_LIVES = 78,
};

/*
 * This script kills Consul's process. $1 is the data directory, or empty. $2 is a one-line peers.json, or empty. $3 is
 * a node ID, or empty. The script needs only shell builtins, mv, rm and sleep.
 *
 * The script looks for "consulagent" in /proc/PID/cmdline. NUL bytes separate the arguments in that file, and `read`
 * drops them, so `consul agent -server` is read as "consulagent-server". A wrapper such as `sh -c 'consul agent'` does
 * not match, because its argument keeps the space. If containers share a process namespace, the cgroup identifies the
 * container of a process. If two processes match (Go forks briefly to start a health check), both are killed.
 */
static const char crash_script[] = POD_SCRIPT_TO_ITS_END(
    "umask 022; trap '' PIPE\n"
    "group() { g=; { while IFS= read -r l; do g=$g$l/; done <\"/proc/$1/cgroup\"; } 2>/dev/null; }\n"
    "lives() { s=; { read -r x x s x <\"/proc/$1/stat\"; } 2>/dev/null; case $s in ''|Z|X) return 1 ;; esac; }\n"
    "group $$; own=$g; pids=\n"
    "for d in /proc/[0-9]*; do\n"
    "p=${d##*/}; c=; a=\n"
    "[ \"$p\" != $$ ] || continue\n"
    "{ IFS= read -r c <\"$d/comm\"; IFS= read -r a <\"$d/cmdline\"; } 2>/dev/null\n"
    "[ \"$c\" = consul ] || continue\n"
    "case $a in *consulagent*) ;; *) continue ;; esac\n"
    "if [ \"$p\" != 1 ]; then group \"$p\"; [ \"$g\" = \"$own\" ] || continue; fi\n"
    "pids=\"$pids $p\"\n"
    "done\n"
    "[ \"$pids\" ] || exit 70\n"
    "for p in $pids; do kill -0 \"$p\" || ! lives \"$p\" || exit 77; done\n"
    "f=$1/raft/peers.json\n"
    "if [ \"$2\" ]; then\n"
    "printf '%s\\n' \"$2\" >\"$f.tmp\" && IFS= read -r l <\"$f.tmp\" && [ \"$l\" = \"$2\" ] && mv -f \"$f.tmp\" \"$f\" "
    "||\n"
    "{ rm -f \"$f.tmp\"; exit 73; }\n"
    "i=$1/node-id\n"
    "[ ! \"$3\" ] || { printf %s \"$3\" >\"$i.tmp\" && mv -f \"$i.tmp\" \"$i\"; } ||\n"
    "{ rm -f \"$f\" \"$i.tmp\"; exit 73; }\n"
    "elif [ \"$1\" ] && [ -e \"$f\" ]; then exit 74\n"
    "fi\n"
    "m=/dev/termination-log; [ ! -w $m ] || echo '" CRASH_MESSAGE "' >$m\n"
    "echo " SAID "\n"
    "for p in $pids; do\n"
    "if [ \"$p\" = 1 ]; then kill -QUIT 1; else kill -KILL \"$p\"; fi\n"
    "done\n"
    "n=0\n"
    "while [ $n -lt 50 ]; do\n"
    "left=; for p in $pids; do lives \"$p\" && left=1; done\n"
    "[ \"$left\" ] || exit 0\n"
    "sleep 0.1 2>/dev/null || sleep 1; n=$((n + 1))\n"
    "done\n"
    "[ ! \"$2\" ] || rm -f \"$f\"\n"
    "exit 78\n");

static const char remove_script[] = "rm -f \"$1/raft/peers.json.tmp\" \"$1/raft/peers.json\"\n";

/* --------------------------------------------------------------------------------------- outcomes */

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

static int take_exit(struct command_target target, const struct crash_order *order, const struct pod_command *command,
                     struct err *err)
{
	const struct server *server = command->server;
	const char *pod = order->pod, *words = command->last_error;

	switch (command->exit_code) {
	case EXIT_NO_PROCESS:
		err_set(err, ERR_NOT_FOUND, "pod %s: no \"consul agent\" process is running in container %s", pod,
		        server->container->name);
		return printed_hint(err, target, "to see what is running: kubectl logs {namespace} %s -c %s", pod,
		                    server->container->name);
	case EXIT_NOT_WRITTEN:
		err_set(err, ERR_FAILED, "pod %s: cannot write %s/raft/peers.json: %s", pod, order->data_dir, words);
		return err_hint(
		    err,
		    "this server was not changed; check that %s is its data directory, and that the container's "
		    "user can write to it",
		    order->data_dir);
	case EXIT_PEERS_WAIT:
		err_set(err, ERR_FAILED,
		        "pod %s: %s contains a raft/peers.json file, which would overwrite the server's list of Raft "
		        "peers at its next start",
		        pod, order->data_dir);
		return printed_hint(err, target,
		                    "if the cluster has a leader, delete the file with: kubectl consul recover {set}");
	case EXIT_NOT_PERMITTED:
		err_set(err, ERR_FORBIDDEN,
		        "pod %s: cannot send a signal to Consul's process, because exec runs as a different user: %s",
		        pod, words);
		return err_hint(
		    err, "this server was not changed; set securityContext.runAsUser to the user of Consul's process");
	case EXIT_STILL_LIVES:
		return err_set(err, ERR_FAILED, "pod %s: Consul's process is still running 5 s after the signal: %s",
		               pod, words);
	default:
		return err_set(err, ERR_FAILED, "pod %s: the script that kills Consul's process exited with %d: %s",
		               pod, command->exit_code, words);
	}
}

/*
 * Returns whether the script sent the signal that crashes the server. The exit code alone does not show this, because
 * the script may be killed together with its container. The function therefore checks whether the script has printed
 * the marker text that the macro SAID defines.
 */
static bool has_crashed(const struct pod_command *command)
{
	enum err_kind kind = command->err.kind;

	if (!strstr(buf_text(&command->output), SAID) || command->exit_code == EXIT_STILL_LIVES)
		return false;
	return !err_is_set(&command->err) || (kind != ERR_TIMEOUT && kind != ERR_INTERRUPTED);
}

/* -------------------------------------------------------------------------------------------- exec */

/* Returns the server that runs in pod. Returns NULL and sets err if exec into that pod is not possible. */
static const struct server *find_server(const struct cluster_state *seen, const char *pod, struct err *err)
{
	const struct server *server = cluster_state_server_by_name(seen, pod);

	if (server && server->has_pod && server->container)
		return server;
	if (server && server->has_pod)
		err_set(err, ERR_NOT_FOUND, "pod %s: cannot determine which container runs Consul", pod);
	else
		err_set(err, ERR_NOT_FOUND, "there is no pod %s", pod);
	return NULL;
}

int crash(struct kube_client *client, const struct cluster_state *seen, struct crash_order *orders, size_t count,
          int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct pod_command *commands = xcalloc(count + 1, sizeof(*commands));
	int status;

	for (size_t i = 0; i < count; i++) {
		struct crash_order *order = &orders[i];

		commands[i] =
		    pod_script(find_server(seen, order->pod, &order->err), crash_script, or_empty(order->data_dir),
		               or_empty(order->peers_json), or_empty(order->node_id), NULL);
		commands[i].purpose = "killing Consul's process";
	}
	status = pod_run_all(client, commands, count, deadline_ms, err);
	for (size_t i = 0; i < count; i++) {
		if (commands[i].server && !has_crashed(&commands[i]) && err_move(&orders[i].err, &commands[i].err) == 0)
			take_exit(cluster_state_target(seen), &orders[i], &commands[i], &orders[i].err);
		pod_command_release(&commands[i]);
	}
	for (size_t i = 0; i < count && status == 0; i++)
		if (err_is_set(&orders[i].err)) {
			err_copy(err, &orders[i].err);
			status = -1;
		}
	return status;
}

int crash_remove_peers(struct kube_client *client, const struct cluster_state *seen, const struct crash_order *order,
                       int64_t deadline_ms, struct err *err)
{
	const struct server *server = find_server(seen, order->pod, err);
	_cleanup_pod_command_ struct pod_command command = pod_script(server, remove_script, order->data_dir, NULL);

	command.purpose = "deleting raft/peers.json";
	if (!server || pod_run(client, &command, deadline_ms, err) < 0)
		return -1;
	if (command.exit_code != 0)
		return err_set(err, ERR_FAILED, "pod %s: cannot delete %s/raft/peers.json: %s", order->pod,
		               order->data_dir, command.last_error);
	return 0;
}
