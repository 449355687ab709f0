#include "consul/observe/diagnostics/data_dir.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "consul/agent/pod_command.h"
#include "consul/observe/store.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define NODE_ID_LENGTH 36

/* These are the exit codes that inspect_script defines. */
enum { EXIT_NO_DIRECTORY = 66, EXIT_NOT_PERMITTED = 77 };

/*
 * This script inspects the data directory, which is passed as $1. It uses shell builtins, and du if that is available.
 * The script fails if the raft directory is unreadable, because the directory would otherwise look empty, as on a
 * server without data. The reported size excludes the last segment of a write-ahead log, because that segment is
 * allocated at its full size before the first entry is written.
 */
static const char inspect_script[] =
    "cd \"$1\" || exit 66\n"
    "[ ! -e raft ] || { [ -r raft ] && [ -x raft ]; } || { echo 'Permission denied' >&2; exit 77; }\n"
    "i=; { IFS= read -r i <node-id; } 2>/dev/null\n"
    "r=no; [ ! -s raft/raft.db ] || r=yes\n"
    "for f in raft/snapshots/*/state.bin raft/wal/*; do\n"
    "case $f in *.tmp/*) ;; *) [ ! -s \"$f\" ] || r=yes ;; esac\n"
    "done\n"
    "kib() { n=$(du -sk \"$1\" 2>/dev/null); n=${n%%[!0-9]*}; }\n"
    "kib raft; k=${n:-0}; for f in raft/wal/*.wal; do :; done\n"
    "if [ -f \"$f\" ]; then kib \"$f\"; k=$((k > ${n:-0} ? k - ${n:-0} : 0)); fi\n"
    "w=no; [ ! -w raft ] || w=yes\n"
    "p=no; [ ! -e raft/peers.json ] || p=yes\n"
    "printf 'node-id %s\\nraft %s\\nkib %s\\nwritable %s\\npeers %s\\nend\\n' \"$i\" $r $k $w $p\n";

void data_dir_release(struct data_dir *dir)
{
	err_release(&dir->err);
	free(dir->path);
	free(dir->node_id);
	free(dir->exit_message);
	*dir = (struct data_dir)DATA_DIR_INIT;
}

/* -------------------------------------------------------------------------------------- decoding */

/*
 * Returns the rest of the next line, which must start with key, and advances *text past the line. Returns NULL and sets
 * err if the line does not start with key.
 */
static char *take_value(const char **text, const char *end, const char *key, struct err *err)
{
	const char *line = *text, *line_end = memchr(line, '\n', (size_t)(end - line));
	size_t key_length = strlen(key), length = line_end ? (size_t)(line_end - line) : 0;

	if (!line_end || length < key_length || memcmp(line, key, key_length) != 0) {
		err_set(err, ERR_PROTOCOL, "the script that inspects the data directory did not print \"%s\"", key);
		return NULL;
	}
	*text = line_end + 1;
	return xstrndup(line + key_length, length - key_length);
}

static int take_flag(const char **text, const char *end, const char *key, bool *ret, struct err *err)
{
	_cleanup_free_ char *value = take_value(text, end, key, err);

	if (!value)
		return -1;
	*ret = str_equal(value, "yes");
	if (!*ret && !str_equal(value, "no"))
		return err_set(err, ERR_PROTOCOL,
		               "the script that inspects the data directory printed neither yes nor no for \"%s\"",
		               key);
	return 0;
}

/* Returns a copy of the node ID in lower case, as Consul uses it. Returns NULL if Consul would not accept the ID. */
static char *node_id_of(const char *text)
{
	_cleanup_free_ char *id = NULL;

	if (strlen(text) != NODE_ID_LENGTH)
		return NULL;
	id = xstrdup(text);
	for (size_t i = 0; i < NODE_ID_LENGTH; i++) {
		bool is_dash = i == 8 || i == 13 || i == 18 || i == 23;

		if (is_dash ? id[i] != '-' : !isxdigit((unsigned char)id[i]))
			return NULL;
		id[i] = (char)tolower((unsigned char)id[i]);
	}
	return TAKE(id);
}

int data_dir_decode(const char *text, size_t length, struct data_dir *ret_dirs, struct err *err)
{
	_cleanup_free_ char *id = NULL, *kib = NULL, *rest = NULL;
	const char *end = text + length;
	bool has_raft, writable, peers_waiting;
	uint64_t number;

	if (!(id = take_value(&text, end, "node-id ", err)) || take_flag(&text, end, "raft ", &has_raft, err) < 0 ||
	    !(kib = take_value(&text, end, "kib ", err)) || take_flag(&text, end, "writable ", &writable, err) < 0 ||
	    take_flag(&text, end, "peers ", &peers_waiting, err) < 0 || !(rest = take_value(&text, end, "end", err)))
		return -1;
	if (str_to_uint64(kib, &number) < 0 || number > UINT64_MAX / 1024 || *rest || text != end)
		return err_set(err, ERR_PROTOCOL,
		               "the script that inspects the data directory printed unexpected output");
	replace_string(&ret_dirs->node_id, node_id_of(id));
	ret_dirs->has_raft = has_raft;
	ret_dirs->raft_bytes = number * 1024;
	ret_dirs->writable = writable;
	ret_dirs->peers_waiting = peers_waiting;
	ret_dirs->known = true;
	return 0;
}

/* ----------------------------------------------------------------------------------------- asking the servers */

/* Holds one server and the request for its log. */
struct inspection {
	const struct server *server;
	struct data_dir *dir;
	struct store *store;
	const struct store_entry *log;
	bool is_second_log; /* If the first request fails, a second one tries the other log (current or previous). */
};

static bool runs(const struct server *server)
{
	return server->container->running;
}

/* "CrashLoopBackOff" */
static const char *state_of(const struct kube_container *container)
{
	if (container->waiting_reason)
		return container->waiting_reason;
	return container->terminated_reason ? container->terminated_reason : "state unknown";
}

static int take_command(struct pod_command *command, struct data_dir *dir, struct err *err)
{
	const char *pod = command->server->name, *data_dir = dir->path, *words = command->last_error;

	if (err_move(err, &command->err) < 0)
		return -1;
	switch (command->exit_code) {
	case 0:
		return data_dir_decode(buf_text(&command->output), command->output.len, dir, err) < 0
		           ? err_wrap(err, "pod %s", pod)
		           : 0;
	case EXIT_NO_DIRECTORY:
		return err_set(err, ERR_NOT_FOUND, "pod %s: the data directory %s cannot be read: %s", pod, data_dir,
		               words);
	case EXIT_NOT_PERMITTED:
		return err_set(err, ERR_FORBIDDEN, "pod %s: %s/raft cannot be read: %s", pod, data_dir, words);
	default:
		return err_set(err, ERR_FAILED, "pod %s: the script that reads %s exited with %d: %s", pod, data_dir,
		               command->exit_code, words);
	}
}

/* --------------------------------------------------------------------------------------------- logs */

/*
 * Returns whether the reason for the exit is in the log of the container's previous run. This is the case once the
 * container is waiting to restart. While its state is still "terminated", the reason is in the current log.
 */
static bool is_exit_in_previous(const struct server *server)
{
	return !server->container->terminated_reason;
}

static store_follower on_log_done;

static void start_log(struct inspection *inspection, bool previous)
{
	const struct server *server = inspection->server;
	const struct kube_log_query query = { .container = server->container->name,
		                              .previous = previous,
		                              .tail_lines = STARTUP_LOG_LINES };
	struct store_entry *log = store_log(inspection->store, server->pod.namespace_name, server->pod.name, &query);

	inspection->log = log;
	store_then(log, on_log_done, inspection);
}

/*
 * Reads the startup error from the log. For a server that is running but does not respond, an unrecognized error
 * (STARTUP_OTHER) is discarded. The log of such a server is still worth reading, because Consul logs the error
 * STARTUP_TOO_OLD a minute before it exits.
 */
static void take_log(struct inspection *inspection, const char *text)
{
	struct data_dir *dir = inspection->dir;

	startup_log_read(text, dir);
	if (!runs(inspection->server) || dir->startup_error != STARTUP_OTHER)
		return;
	dir->startup_error = STARTUP_FINE;
	replace_string(&dir->exit_message, NULL);
}

static void on_log_done(void *context)
{
	struct inspection *inspection = context;
	const struct server *server = inspection->server;
	const struct err *failure = store_error(inspection->log);

	if (!err_is_set(failure)) {
		take_log(inspection, store_peek_text(inspection->log));
		return;
	}
	if (!runs(server) && !inspection->is_second_log && failure->kind != ERR_FORBIDDEN) {
		inspection->is_second_log = true;
		start_log(inspection, !is_exit_in_previous(server));
		return;
	}
	/* If dir->err is not set, only the log was requested, and there is no error to add a hint to. */
	if (runs(server) || !err_is_set(&inspection->dir->err))
		return;
	err_hint(&inspection->dir->err, "its log cannot be read either: %s%s", failure->message,
	         failure->kind == ERR_FORBIDDEN ? " (a Role must allow \"get\" on \"pods/log\")" : "");
}

/* -------------------------------------------------------------------------------------------- all */

/*
 * Starts the inspection of one server. If the container is running, sets *ret_command to the script that inspects the
 * data directory. If the agent does not respond or the container has exited, starts reading the container's log.
 */
static void start(struct inspection *inspection, struct pod_command *ret_command)
{
	const struct server *server = inspection->server;
	struct data_dir *dir = inspection->dir;

	dir->path = data_volume_path(server);
	if (!server->has_pod) {
		err_set(&dir->err, ERR_NOT_FOUND, "there is no pod %s", server->name);
		return;
	}
	if (!server->container) {
		err_set(&dir->err, ERR_NOT_FOUND, "pod %s: cannot determine which container runs Consul", server->name);
		return;
	}
	if (runs(server)) {
		*ret_command = pod_script(server, inspect_script, dir->path, NULL);
		ret_command->purpose = "reading its data directory";
		if (!agent_view_answered(&server->view))
			start_log(inspection, false);
		return;
	}
	err_set(&dir->err, ERR_UNAVAILABLE, "pod %s: cannot read the data, because container %s is not running (%s)",
	        server->name, server->container->name, state_of(server->container));
	if (server->container->was_terminated || server->container->terminated_reason)
		start_log(inspection, is_exit_in_previous(server));
}

/*
 * Returns whether the container has exited. This includes a container that is running again but is not ready, because
 * it may exit again for the same reason. Pods on an unreachable node are excluded, because their logs cannot be read.
 */
static bool has_ended(const struct server *server)
{
	const struct kube_container *container = server->container;

	return server->has_pod && !server->pod.node_lost && container && !(container->running && server->pod.ready) &&
	       (container->was_terminated || container->terminated_reason);
}

static int inspect(struct kube_client *client, const struct cluster_state *state, bool ended_only,
                   struct data_dir *ret_dirs, int64_t deadline_ms, struct err *err)
{
	const size_t count = state->server_count;
	_cleanup_free_ struct inspection *inspections = xcalloc(count + 1, sizeof(*inspections));
	_cleanup_free_ struct pod_command *commands = xcalloc(count + 1, sizeof(*commands));
	_cleanup_store_ struct store *store = store_new(client, deadline_ms);
	int status;

	for (size_t i = 0; i < count; i++) {
		const struct server *server = &state->servers[i];

		inspections[i] = (struct inspection){ .server = server, .dir = &ret_dirs[i], .store = store };
		if (!ended_only)
			start(&inspections[i], &commands[i]);
		else if (has_ended(server))
			start_log(&inspections[i], is_exit_in_previous(server));
	}
	status = pod_run_all(client, commands, count, deadline_ms, err);
	for (size_t i = 0; i < count; i++) {
		if (status == 0 && commands[i].server)
			take_command(&commands[i], &ret_dirs[i], &ret_dirs[i].err);
		pod_command_release(&commands[i]);
	}
	return status < 0 ? -1 : store_wait(store, err);
}

int data_dir_read(struct kube_client *client, const struct cluster_state *state, struct data_dir *ret_dirs,
                  int64_t deadline_ms, struct err *err)
{
	return inspect(client, state, false, ret_dirs, deadline_ms, err);
}

int data_dir_read_exits(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct data_dir *dirs = xcalloc(state->server_count + 1, sizeof(*dirs));
	int status = inspect(client, state, true, dirs, deadline_ms, err);

	for (size_t i = 0; i < state->server_count; i++) {
		struct server *server = &state->servers[i];

		if (server->progress != PROGRESS_REFUSES) {
			server->startup_error = dirs[i].startup_error;
			replace_string(&server->exit_message, TAKE(dirs[i].exit_message));
			startup_error_expire(server);
		}
		data_dir_release(&dirs[i]);
	}
	return status;
}
