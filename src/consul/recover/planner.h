/*
 * consul/recover/planner.h - what the files behind consul/recover/recovery.h share.
 *
 * In this order: are there two clusters, is there a leader (recovery.c); which data is best, and what is the role of each
 * server and of the other raft peers (classify.c); objections and peers.json (recovery.c); hints
 * and notes (hints.c); commands for the user (manual_repair.c).
 */
#ifndef CONSUL_RECOVER_PLANNER_H
#define CONSUL_RECOVER_PLANNER_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/recover/recovery.h"
#include "util/buf.h"

struct recovery_planner {
	const struct cluster_state *state;
	const struct data_dir *dirs;
	struct recovery *recovery;      /* to be filled */
	const struct server *best;      /* NULL: no server answers and has data */
	const struct agent_view *peers; /* the peer set of best, which counts; NULL: none */
	int64_t heard_at;               /* of consul/model/claim_age.h */
	int64_t led_voters;             /* the live voters, if they are a quorum with a leader; else 0 */
	bool is_transient;              /* a server is starting or stopping, or did not answer */
	struct strv scaled_away;        /* servers that have a claim and no row: nothing shows that they still vote */
	struct strv objections;         /* what --force ignores */
	struct strv doubts;             /* no reasons to refuse, but the user should know them */
	struct strv hints;
};

/* --------------------------------------------------------------------------------------------- classify.c */

/* Consul does not start on this server, and its log says that it cannot use the data. */
bool recovery_is_broken(const struct recovery_planner *planner, const struct server *server);

/* Finds the server with the newest data, and since when there is no leader. */
void recovery_choose_best(struct recovery_planner *planner);

/* The best server has had no leader since its start, or does not tell: it cannot say what was committed. */
bool recovery_may_have_restarted(const struct recovery_planner *planner);

/* Adds a row for each server of the state. */
void recovery_classify_servers(struct recovery_planner *planner);

/* Adds an empty row. Pointers to other rows are invalid after it. */
struct recovery_server *recovery_add(struct recovery_planner *planner, enum recovery_role role, const char *name);

/* Whether data of the server in this pod may exist although the server does not say so. Adds the reason to why. */
bool recovery_may_have_data(const struct recovery_planner *planner, const char *pod, const struct server *server,
			    struct buf *why);

/* The raft id of a server: from its agent, else from its data directory; NULL: not known. */
const char *recovery_id(const struct recovery_planner *planner, const struct server *server);

/* The peers of view have all ids of other's. */
bool recovery_has_ids(const struct agent_view *view, const struct agent_view *other);

/* The peer of this id; NULL: there is none, or no id. */
const struct peer *recovery_peer(const struct agent_view *view, const char *id);

/* Finds the row of each peer of the set that counts, and adds rows for those that have none. */
void recovery_match_peers(struct recovery_planner *planner);

/* ------------------------------------------------------------------- hints.c, manual_repair.c */

/* There is a leader: how to complete the cluster, if servers are missing. */
void recovery_hint_led(struct recovery_planner *planner, int64_t live_voters);

/* There are no servers at all. */
void recovery_hint_none(struct recovery_planner *planner);

/* The user only has to wait. */
void recovery_hint_wait(struct recovery_planner *planner);
void recovery_hint_health(struct recovery_planner *planner);

void recovery_hint_broken(struct recovery_planner *planner, const struct recovery_server *row);

/* The command that starts the servers that were scaled away and may have data. */
void recovery_hint_scale_back(struct recovery_planner *planner);

/* What to do about a server that may return. */
void recovery_hint_return(struct recovery_planner *planner, const struct recovery_server *row);

/* What the user must know before the recovery. */
void recovery_note(struct recovery_planner *planner);

/* How the user repairs servers on which Consul does not start with its data. */
void recovery_add_commands(struct recovery_planner *planner);

#endif
