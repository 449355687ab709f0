/*
 * consul/observe/diagnostics/data_dir.h - finds out what a server's data directory contains, and why Consul fails to
 * start with it.
 *
 * This is needed when the agent cannot report these facts itself, because it is not running or refuses the plugin's
 * token. The module reads the data directory through exec, which requires a shell in the image. If the container is not
 * running, the module reads the last lines of its log.
 *
 * RBAC: get (and create) on pods/exec; get on pods/log for containers that are not running or not responding.
 *
 * Sources: Consul's agent/consul/server.go, and the setting server_rejoin_age_max (1.15). The data directory contains
 * node-id, raft/raft.db, raft/snapshots and raft/peers.json. At startup, the server reads and removes raft/peers.json
 * if raft/peers.info also exists. src/consul/observe/diagnostics/startup_log.c lists the log messages and their causes.
 */
#ifndef CONSUL_OBSERVE_DATA_DIR_H
#define CONSUL_OBSERVE_DATA_DIR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/model/settings/data_volume.h"
#include "consul/model/logs/startup_error.h"
#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Describes the data directory of one server. Unknown values are NULL or false, and err contains the reason. The struct
 * owns its strings.
 */
struct data_dir {
	bool known;          /* Whether the directory was read. The fields about its content are valid only then. */
	struct err err;      /* Why the directory could not be read. */
	char *path;          /* "/consul/data" */
	char *node_id;       /* The content of the file node-id in lower case, or NULL. */
	/*
	 * has_raft is true if there is a non-empty raft/raft.db, a write-ahead log, or a snapshot. This does not prove
	 * that the server has data: a new server that has never joined also has a raft.db, but without log entries.
	 * Only the running agent can reveal this case, by reporting a self.last_log_index of 0.
	 */
	bool has_raft;
	uint64_t raft_bytes; /* The disk usage of raft/ without the write-ahead log's open segment, or 0 if unknown. */
	bool writable;       /* Whether it is possible to write raft/peers.json. */
	bool peers_waiting;  /* Whether raft/peers.json exists, which Consul would read at its next start. */

	/*
	 * If the container is not running (for example, in CrashLoopBackOff), this is the error from its last run. If
	 * the container is running but the agent does not respond, this is the error from the current run, and is never
	 * STARTUP_OTHER.
	 */
	enum startup_error startup_error;
	char *exit_message;    /* An escaped extract of the log message that reports startup_error, or NULL. */
};

#define DATA_DIR_INIT { 0 }
void data_dir_release(struct data_dir *dir);

/*
 * Reads the data directories of all servers in parallel. ret_dirs must have one element (DATA_DIR_INIT) for each server
 * in state, in the same order. The caller releases the elements, even after a failure. Blocks until deadline_ms at the
 * latest. The error for a single server is stored in its element's err, and the function fails only when interrupted.
 */
int data_dir_read(struct kube_client *client, const struct cluster_state *state, struct data_dir *ret_dirs,
		  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads only the logs of containers that have exited, and fills startup_error and exit_message of the state's servers.
 * These fields remain empty if the log cannot be read. Sends no request if all containers are running and ready. Blocks
 * until deadline_ms at the latest, and fails only when interrupted.
 */
int data_dir_read_exits(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/*
 * Parses the output of the script that inspects the data directory. If the output has an unexpected format, fails with
 * ERR_PROTOCOL and leaves ret_dirs unchanged.
 */
int data_dir_decode(const char *text, size_t length, struct data_dir *ret_dirs, struct err *err)
	__attribute__((warn_unused_result));

/* Many log lines are needed because, after a panic, the reason is followed by the stack traces of all goroutines. */
#define STARTUP_LOG_LINES 400

/*
 * Fills startup_error and exit_message from the last lines of a log. If the text has STARTUP_LOG_LINES lines or more,
 * the function assumes that the beginning of the log is missing.
 */
void startup_log_read(const char *text, struct data_dir *ret_dirs);

/*
 * Takes the log of a running container whose agent does not respond, and sets server->progress. If Consul refuses to
 * start, also sets startup_error and exit_message. Does nothing for other servers. The lines may have timestamps.
 */
void startup_log_take_current(const char *text, int64_t now_s, struct server *server);

/* Downgrades a refusal of the previous run to STARTUP_OTHER if the current run has passed that point. */
void startup_error_expire(struct server *server);

#endif
