/*
 * tasks/recover/planner.h - declarations shared by the files that implement tasks/recover/recovery.h.
 *
 * The planner works in this order:
 * 1. It checks whether there are two clusters, and whether there is a leader (recovery.c).
 * 2. It finds the newest data, and the role of each server and of each other Raft peer (classify.c).
 * 3. It collects the objections to a recovery, and builds peers.json (recovery.c).
 * 4. It adds hints and notes (hints.c), and commands for the user (manual_repair.c).
 */
#ifndef CONSUL_RECOVER_PLANNER_H
#define CONSUL_RECOVER_PLANNER_H

#include <stdbool.h>
#include <stdint.h>

#include "tasks/recover/recovery.h"
#include "util/buf.h"

struct recovery_planner {
	const struct cluster_state *state;
	const struct data_dir *dirs;
	struct recovery *recovery;      /* The result. */
	const struct server *best;      /* The leader, or else the responding server with the newest data, or NULL. */
	const struct agent_view *peers; /* The view of `best`, whose peer set is authoritative, or NULL. */
	int64_t heard_at;               /* The time of the last contact with a leader (consul/model/claim_age.h). */
	/*
	 * True if the situation may soon change without help: a server is starting, is stopping or did not respond, or
	 * enough voters are alive to elect a leader.
	 */
	bool is_transient;
	/*
	 * Servers that a scale-down removed and whose PVC still exists. They have no row in the plan, because nothing
	 * shows that they are still voters.
	 */
	struct strv scaled_away;
	struct strv objections;         /* Reasons to refuse, which --force overrides. */
	struct strv doubts;             /* Warnings that are not a reason to refuse. */
	struct strv hints;
};

/* --------------------------------------------------------------------------------------------- classify.c */

/* Returns whether Consul fails to start on this server because it cannot use the data, according to its log. */
bool recovery_is_broken(const struct recovery_planner *planner, const struct server *server);

/* Finds the server with the newest data, and the time of the last contact with a leader. */
void recovery_choose_best(struct recovery_planner *planner);

/*
 * Returns whether the server with the newest data may have restarted since it last had a leader. This is assumed if the
 * server reports no commit index or no contact with a leader, or does not report its state. Such a server cannot tell
 * which entries were committed.
 */
bool recovery_may_have_restarted(const struct recovery_planner *planner);

/* Determines the role of each server in planner->state, and adds it to the plan as a row (struct recovery_server). */
void recovery_classify_servers(struct recovery_planner *planner);

/* Adds a row with only a role and a name. This invalidates pointers to the other rows. */
struct recovery_server *recovery_add(struct recovery_planner *planner, enum recovery_role role, const char *name);

/*
 * For a server that reports no data, returns whether its pod or PVC might still contain some. Appends the reason for
 * the result to `why`.
 */
bool recovery_may_have_data(const struct recovery_planner *planner, const char *pod, const struct server *server,
			    struct buf *why);

/* Returns a server's Raft ID from its agent, or else from its data directory. Returns NULL if the ID is unknown. */
const char *recovery_id(const struct recovery_planner *planner, const struct server *server);

/* Returns whether every peer ID in `other` is also a peer ID in `view`. */
bool recovery_has_ids(const struct agent_view *view, const struct agent_view *other);

/* Returns the peer with this ID, or NULL if there is no such peer or id is empty. */
const struct peer *recovery_peer(const struct agent_view *view, const char *id);

/*
 * Matches each Raft peer in planner->peers to an entry of planner->recovery->servers. Adds entries for the peers that
 * match none.
 */
void recovery_match_peers(struct recovery_planner *planner);

/* ------------------------------------------------------------------- hints.c, manual_repair.c */

/* For a cluster with a leader, sets a hint on how to add the missing voters. Does nothing if no voter is missing. */
void recovery_hint_led(struct recovery_planner *planner, int64_t live_voters);

/* Sets the hint for a StatefulSet that has no servers. */
void recovery_hint_none(struct recovery_planner *planner);

/* Adds a hint that tells the user to wait until the cluster is healthy. */
void recovery_hint_wait(struct recovery_planner *planner);
void recovery_hint_health(struct recovery_planner *planner);

void recovery_hint_broken(struct recovery_planner *planner, const struct recovery_server *row);

/* Adds the command that restarts the servers that were removed by a scale-down and may have data. */
void recovery_hint_scale_back(struct recovery_planner *planner);

/* Adds a hint that tells the user what to do about a server that might still come back with its data (ROLE_RETURNS). */
void recovery_hint_return(struct recovery_planner *planner, const struct recovery_server *row);

/* Adds the notes that the user must read before the recovery. */
void recovery_note(struct recovery_planner *planner);

/* Adds the commands that repair the servers on which Consul fails to start with its data. */
void recovery_add_commands(struct recovery_planner *planner);

#endif
