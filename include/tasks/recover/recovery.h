/*
 * tasks/recover/recovery.h - plans the recovery of a cluster that has permanently lost quorum. The plan determines
 * which servers are left, which of them has the newest data (the "best" server), and whether it is safe to continue
 * without the others. This module sends no requests.
 *
 * The plan follows Consul's own outage recovery. Each surviving server gets the same raft/peers.json, which lists only
 * the surviving servers, and then restarts. The server then treats its whole log as committed, and has only those
 * peers. Data that only the other servers had is lost. The recovery is therefore refused as long as one of the other
 * servers may return.
 *
 * A server whose log is shorter than the best server's log is a non-voter in that file, and autopilot promotes it when
 * it is stable. Otherwise, a majority of such servers could elect one of themselves, and lose the entries that only the
 * best server has.
 *
 * Logs are compared as in Raft: first by the term of the last entry, and then by its index. The server's current term
 * is irrelevant.
 *
 * Each server has a role. Raft has no names for servers that are no longer in gossip, so the role is derived from the
 * server's pod, its ordinal in the StatefulSet, or its leftover PVC:
 *   - remains: The server is running with data, and is a Raft peer, or was one before it got a new node ID
 *     (condition_has_new_id). The recovery writes the ID from peers.json to the node-id file if the two differ.
 *   - empty: The server is running without Raft data, and joins automatically. The server that it replaced is gone.
 *   - may return: The server has no pod, is not running or does not respond, but its PVC may hold its data. This
 *     is the case if the PVC is not newer than the surviving servers' last contact with a leader (or than the last
 *     vote that they granted, which Raft counts as contact). Without volumeClaimTemplates, only a newer pod proves
 *     that the data is lost.
 *   - broken: Consul exits during startup, and reports that it cannot use the data (data_dir.h).
 *   - gone: The server's PVC does not exist, or is too new to hold the data.
 *   - stranger: The server has the data of another cluster, or is not in any peer set of this cluster.
 *
 * A server that was removed by a scale-down can return through a scale-up if its PVC still exists. If nothing shows
 * that the server is still a voter, its PVC is only mentioned in a note. However, a restart of the best server erases
 * that evidence, so the recovery then requires --force.
 */
#ifndef TASKS_RECOVER_RECOVERY_H
#define TASKS_RECOVER_RECOVERY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/diagnostics/data_dir.h"
#include "consul/plan/promise.h"
#include "util/err.h"
#include "util/str.h"

enum recovery_role {
	ROLE_REMAINS,  /* Survives, and gets peers.json. */
	ROLE_EMPTY,    /* Is running without data, and joins automatically. */
	ROLE_RETURNS,  /* May return with its data, so the user should wait for it. */
	ROLE_BROKEN,   /* Has data with which Consul fails to start. */
	ROLE_GONE,     /* Cannot return with its data. */
	ROLE_STRANGER, /* Has the data of another cluster, or is not a Raft peer. */
};

const char *role_name(enum recovery_role role); /* "remains", "empty", "may return", "broken", "gone", "stranger" */

/* Describes one row of the plan, which is a server or a voter that has no server. The struct owns its strings. */
struct recovery_server {
	const struct server *server;   /* Borrowed from the state, or NULL if there is no such server. */
	const struct data_dir *dir;    /* Borrowed. NULL if server is NULL. */
	char *name;                    /* The pod name if known, or else the node name, or else the address. */
	char *id;                      /* The Raft ID, or NULL if there is none or it is unknown. */
	/*
	 * The server's Raft address as HOST:PORT, or NULL. For ROLE_REMAINS, this is the current address. For other
	 * roles, it may be an older address that Raft has recorded.
	 */
	char *address;
	enum recovery_role role;
	char *why;                     /* One line that explains the role. */
	bool peer;                     /* Whether the server is, or might be, in the best server's peer set. */
	/* Whether it is a voter in that peer set, or could be one of its unnamed voters. */
	bool voter;
	bool has_new_id;               /* Whether it runs with a node ID that its data does not list. */
	bool has_repair;               /* Whether recovery.commands repair the files on its volume. */
	bool differs;                  /* For RECOVERY_TIDY: whether the server did not get the leader's peers. */
	bool log_known;
	uint64_t last_index, last_term;
	/* Log entries behind the best server. Known only if both have the same last_term. */
	uint64_t behind;
};

enum recovery_kind {
	RECOVERY_REFUSED, /* `text` has the reason. If `forceable` is set, options.force overrides the refusal. */
	RECOVERY_GO,      /* All surviving servers get peers_json, and restart. */
	/*
	 * The cluster has a leader, but an earlier recovery is incomplete. The plan repairs two problems. First, it
	 * removes any leftover peers.json, because the file would undo the recovery when its server restarts. Second,
	 * it writes peers_json to each server whose peer list differs from the leader's, and restarts that server. Raft
	 * cannot replicate the leader's peer list to such a server, because the list came from a peers.json and is not
	 * in the Raft log.
	 */
	RECOVERY_TIDY,
};

struct recovery_options {
	bool force;
};

/* Holds a recovery plan. The state and dirs that were passed to recovery_plan must outlive it. */
struct recovery {
	enum recovery_kind kind;
	char *text;        /* For RECOVERY_REFUSED: the reason. Otherwise NULL. */
	char *hint;        /* For RECOVERY_REFUSED: what the user should do next. May be NULL. */
	bool refers_to_health; /* Whether the hint is only the `health` command. */
	bool forceable;
	bool is_transient; /* Whether the cause may be temporary (an election, a restart or a lost response). */
	enum err_kind exit_is; /* For RECOVERY_REFUSED: ERR_REFUSED, or ERR_FAILED if a read or write fails. */

	struct quorum quorum;              /* The quorum of the best server's peer set. Not set if there is a leader. */
	const struct recovery_server *best; /* The leader, or else the server with the newest data, or NULL. */
	/*
	 * The rows are sorted by role. Among the surviving servers, the one with the newest data comes first. If the
	 * cluster has a leader, there are rows only if a server must be repaired or an earlier recovery is incomplete.
	 */
	struct recovery_server *servers;
	size_t count;
	size_t remaining;                  /* The number of servers with ROLE_REMAINS, or 0 if there is a leader. */

	/*
	 * The content of peers.json, on one line. Set for RECOVERY_GO, and for RECOVERY_TIDY if a server needs the
	 * file.
	 */
	char *peers_json;
	struct strv notes;     /* Warnings to show with the plan, for example about the data that will be lost. */
	struct strv commands;  /* Commands for the user to paste, in this order. Comment lines start with "# ". */
	struct strv replaced;  /* If `commands` is a `replace` command, its servers. */
};

#define RECOVERY_INIT { 0 }

/*
 * Fills in the Raft peers of servers that reject the ACL token, from what they report without a token (view.status).
 * This is needed because a restarted server cannot verify ACL tokens until the cluster has a leader. The status does
 * not show how recent the server's data is. Call this before recovery_plan.
 */
void recovery_take_status(struct cluster_state *state, const struct data_dir *dirs);

/* Computes the recovery plan. dirs has one element for each server in state, in the same order. Never fails. */
void recovery_plan(const struct cluster_state *state, const struct data_dir *dirs, const struct recovery_options *options,
		   struct recovery *ret_recovery);
void recovery_release(struct recovery *recovery);

/* Sets err to the reason and hint of a refused plan. Returns -1. */
int recovery_refusal(const struct recovery *recovery, struct err *err);

/* Adds which peers the plan leads to, whose data it discards, and in which pods it changes a file. */
void recovery_promises(const struct recovery *recovery, struct promises *ret);

/* Calls promises_list_worse for two plans. */
void recovery_list_worse(const struct recovery *agreed, const struct recovery *now, struct strv *ret_lines);

/* Returns whether the plan writes peers_json to this server and restarts it. */
bool recovery_gets_peers(const struct recovery *recovery, const struct recovery_server *row);

/* Returns the ID that the plan writes to the node-id file of this server, or NULL if the file stays as it is. */
const char *recovery_gets_id(const struct recovery *recovery, const struct recovery_server *row);

/* Returns whether the plan removes a leftover peers.json from this server. */
bool recovery_loses_file(const struct recovery *recovery, const struct recovery_server *row);

/*
 * Returns whether server `a` has a newer Raft log than server `b`. If so, `a` does not vote for `b` in an election.
 * log_known must be true for both servers.
 */
bool recovery_is_ahead(const struct recovery_server *a, const struct recovery_server *b);

/*
 * Returns whether the server might have the newest data. This is true for recovery->best. It is also true for a
 * surviving server whose Raft log is unknown, in two cases: the server is a voter, or it is the only surviving server
 * with an unknown log.
 */
bool recovery_may_be_newest(const struct recovery *recovery, const struct recovery_server *row);

#endif
