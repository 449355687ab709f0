/*
 * consul/recover/recovery.h - a cluster that has lost its quorum for good: which servers are left, which of them has the newest
 * data, and whether it is right to continue without the others. Pure.
 *
 * This is Consul's own outage recovery: each server that is left gets the same raft/peers.json, which names only these
 * servers, and restarts. It then takes its whole log as committed, and has only those peers. Data that only the other servers
 * had is lost. So the recovery is refused while one of them may return.
 *
 * A server whose log is shorter than the best gets no vote in that file; autopilot gives it one when it is stable. Otherwise
 * a majority of such servers could elect one of themselves, and lose what only the best one has.
 *
 * Logs are compared as raft does: by the term of the last entry, then by its index. The current term does not count.
 *
 * Each server has a role, which is judged by its place (pod, wanted ordinal, or leftover claim), since raft has no names for
 * servers that gossip has forgotten:
 *   - remains: it runs and answers, and the id in its data directory is a raft peer's
 *   - empty: it runs without raft data or with another id, and joins by itself. The server that it replaced is gone
 *   - may return: it has no pod, does not run or does not answer, but its claim may have its data: the claim is not younger
 *     than the last contact of the remaining servers with a leader (or than the last vote that they granted, which raft counts
 *     as contact). Without claim templates only a younger pod proves that the data is gone
 *   - broken: Consul stops during its start, and says that it cannot use the data (consul/observe/data_dir.h)
 *   - gone: its claim does not exist, or is too young
 *   - stranger: it has data of another cluster, or is in no peer set of this one
 * A server that was scaled away may return if its claim exists: by scaling up. If nothing shows that it still votes, its
 * claim is only named; but after a restart of the best server nothing can show that, and the recovery needs force.
 */
#ifndef CONSUL_RECOVERY_H
#define CONSUL_RECOVERY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/data_dir.h"
#include "util/err.h"
#include "util/str.h"

enum recovery_role {
	ROLE_REMAINS,  /* gets peers.json */
	ROLE_EMPTY,    /* runs without data, and joins by itself */
	ROLE_RETURNS,  /* may return with its data: wait for it */
	ROLE_BROKEN,   /* has data with which Consul does not start */
	ROLE_GONE,     /* a voter that cannot return */
	ROLE_STRANGER, /* has data of another cluster, or is not a raft peer */
};

const char *role_name(enum recovery_role role); /* "remains", "empty", "may return", "broken", "gone", "stranger" */

/* One server, or a voter without a server. Owns its strings. */
struct recovery_server {
	const struct server *server;   /* borrowed from the state; NULL: there is no such server */
	const struct data_dir *dir;    /* borrowed; NULL with server */
	char *name;                    /* pod, else node name, else address, else id */
	char *id;                      /* raft's; NULL: none, or not known */
	char *address;                 /* HOST:PORT: the present one if it remains, else as raft has it; NULL */
	enum recovery_role role;
	char *why;                     /* why it has this role: one line */
	bool peer;                     /* in the peer set that counts, or perhaps: some peers have no known server */
	bool voter;                    /* the same, with a vote */
	bool differs;                  /* TIDY: it did not get the leader's peers */
	bool log_known;
	uint64_t last_index, last_term;
	uint64_t behind;               /* missing log entries; known only with the same last term as the best */
};

enum recovery_kind {
	RECOVERY_REFUSED, /* text says why; forceable: options.force allows it */
	RECOVERY_GO,      /* all servers that remain get peers_json, and restart */
	/*
	 * There is a leader. A waiting peers.json is removed, since it would undo the recovery when its server restarts. A server
	 * that did not get the leader's peers gets them as peers_json, and restarts: they came by peers.json, so no log has them.
	 */
	RECOVERY_TIDY,
};

struct recovery_options {
	bool force;
};

/* state and dirs must outlive it. */
struct recovery {
	enum recovery_kind kind;
	char *text;        /* REFUSED: the reason; else NULL */
	char *hint;        /* REFUSED: what to type or do; may be NULL */
	bool forceable;
	bool is_transient; /* the reason may be an election, a restart or a lost answer: try again for a while */
	enum err_kind exit_is; /* REFUSED: ERR_REFUSED, or ERR_FAILED if too little is known */

	struct quorum quorum;              /* of the peer set that counts */
	const struct recovery_server *best; /* the server with the newest data; NULL: none */
	struct recovery_server *servers;   /* in the order of enum recovery_role; those that remain: newest data first. With a leader: only if there is something to do */
	size_t count;
	size_t remaining;                  /* how many remain */

	char *peers_json;      /* GO; TIDY: if a server needs it, else NULL. One line */
	struct strv notes;     /* GO: what the user must know first: what is lost, and what --force ignores */
	struct strv commands;  /* for the user to paste, in this order; comment lines begin with "# " */
};

#define RECOVERY_INIT { 0 }

/*
 * Gives raft peers to the views of servers that refuse the token, from what they tell without one (view.status). A server that
 * has had no leader since its start knows no token. How new its data is stays unknown. Call it before recovery_plan.
 */
void recovery_take_status(struct cluster_state *state, const struct data_dir *dirs);

/* dirs: one for each server of the state, in the same order. Never fails. */
void recovery_plan(const struct cluster_state *state, const struct data_dir *dirs, const struct recovery_options *options,
		   struct recovery *ret_recovery);
void recovery_release(struct recovery *recovery);

/* The error that a refusal is, with its hint. Returns -1. */
int recovery_refusal(const struct recovery *recovery, struct err *err);

/* Both do the same: the same servers get the same peers, and the data of the same servers is dropped. */
bool recovery_equal(const struct recovery *a, const struct recovery *b);

/* The server gets peers_json, and restarts. */
bool recovery_gets_peers(const struct recovery *recovery, const struct recovery_server *row);

/* Its waiting peers.json is removed. */
bool recovery_loses_file(const struct recovery *recovery, const struct recovery_server *row);

/* a has newer data than b, and so does not vote for b. Both logs must be known. */
bool recovery_is_ahead(const struct recovery_server *a, const struct recovery_server *b);

/* The best one, or a remaining server whose log is not known and that stands for election. */
bool recovery_may_be_newest(const struct recovery *recovery, const struct recovery_server *row);

#endif
