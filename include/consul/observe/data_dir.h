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
#include "consul/model/data_volume.h"
#include "consul/model/startup_error.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* Of one server. What is not known is NULL or false, and err says why. Owns its strings. */
struct remains {
	bool known;          /* its data directory was read; only then are the fields about it valid */
	struct err err;      /* why not */
	char *data_dir;      /* "/consul/data" */
	char *node_id;       /* of the file node-id, lower case; NULL: none */
	/*
	 * There is a raft/raft.db that is not empty, or a snapshot. A new server that has never joined has a raft.db without
	 * entries as well: only its agent reports that (self.last_log_index 0).
	 */
	bool has_raft;
	uint64_t raft_bytes; /* disk space of raft/; 0: not known, or it says nothing of the data */
	bool writable;       /* raft/peers.json could be written */
	bool peers_waiting;  /* raft/peers.json exists: the next start reads it */

	/*
	 * If the container does not run (CrashLoopBackOff, an error, …): of its last run. If it runs, and the agent does not
	 * answer: of this run, but never REMAINS_OTHER.
	 */
	enum remains_trouble trouble;
	char *last_words;    /* the line of the log with the reason, escaped; NULL: none, or it runs */
};

#define REMAINS_INIT { 0 }
void remains_release(struct remains *remains);

/*
 * Reads the data of all servers at the same time. ret_remains has as many elements (REMAINS_INIT) as the snapshot has servers,
 * in the same order; the caller releases them in either case. Blocks, at the latest until deadline_ms. An element's err says
 * why that server failed; the function fails only when interrupted.
 */
int remains_look(struct kube_client *client, const struct snapshot *snapshot, struct remains *ret_remains,
                 int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads only the logs of containers that ended and do not run, into trouble and last_words of the snapshot's servers. They stay
 * empty if the log cannot be read. Sends no request if all containers run. Blocks, at the latest until deadline_ms; fails only
 * when interrupted.
 */
int remains_read_ends(struct kube_client *client, struct snapshot *snapshot, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- pure */

/* Reads the output of the script. ERR_PROTOCOL: it is something else, and ret_remains is unchanged. */
int remains_decode(const char *text, size_t length, struct remains *ret_remains, struct err *err)
    __attribute__((warn_unused_result));

/* Fills trouble and last_words from the last lines of a log. */
void remains_read_log(const char *text, size_t length, struct remains *ret_remains);

#endif
