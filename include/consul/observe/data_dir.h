/*
 * consul/observe/data_dir.h - what is in a server's data directory, and why Consul does not start with it.
 *
 * For what the agent does not report, because it does not run, or refuses our token. Reads the data directory by exec in the
 * container; if the container does not run, reads the last lines of its log. Needs a shell in the image.
 *
 * RBAC: get (and create) on pods/exec; get on pods/log for containers that do not run or do not answer.
 *
 * Sources: Consul's agent/consul/server.go (data directory: node-id, raft/raft.db, raft/snapshots, raft/peers.json, which the
 * server reads and removes at its start if raft/peers.info exists, too), server_rejoin_age_max (1.15).
 * src/consul/observe/startup_log.c has the messages and what causes them.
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

/* Of one server. What is not known is NULL or false, and err says why. Owns its strings. */
struct data_dir {
	bool known;          /* its data directory was read; only then are the fields about it valid */
	struct err err;      /* why not */
	char *path;          /* "/consul/data" */
	char *node_id;       /* of the file node-id, lower case; NULL: none */
	/*
	 * There is a raft/raft.db that is not empty, or a snapshot. A new server that has never joined has a raft.db without
	 * entries as well: only its agent reports that (self.last_log_index 0).
	 */
	bool has_raft;
	uint64_t raft_bytes; /* disk space of raft/, without the open segment of a write-ahead log; 0: not known */
	bool writable;       /* raft/peers.json could be written */
	bool peers_waiting;  /* raft/peers.json exists: the next start reads it */

	/*
	 * If the container does not run (CrashLoopBackOff, an error, …): of its last run. If it runs, and the agent does not
	 * answer: of this run, but never STARTUP_OTHER.
	 */
	enum startup_error startup_error;
	char *exit_message;    /* the line of the log with the reason, escaped; NULL: none, or it runs */
};

#define DATA_DIR_INIT { 0 }
void data_dir_release(struct data_dir *dir);

/*
 * Reads the data of all servers at the same time. ret_dirs has as many elements (DATA_DIR_INIT) as the state has servers,
 * in the same order; the caller releases them in either case. Blocks, at the latest until deadline_ms. An element's err says
 * why that server failed; the function fails only when interrupted.
 */
int data_dir_read(struct kube_client *client, const struct cluster_state *state, struct data_dir *ret_dirs,
		  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads only the logs of containers that ended and do not run, into startup_error and exit_message of the state's servers. They stay
 * empty if the log cannot be read. Sends no request if all containers run. Blocks, at the latest until deadline_ms; fails only
 * when interrupted.
 */
int data_dir_read_exits(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/* Reads the output of the script. ERR_PROTOCOL: it is something else, and ret_dirs is unchanged. */
int data_dir_decode(const char *text, size_t length, struct data_dir *ret_dirs, struct err *err)
	__attribute__((warn_unused_result));

/* Fills startup_error and exit_message from the last lines of a log. */
void startup_log_read(const char *text, size_t length, struct data_dir *ret_dirs);

#endif
