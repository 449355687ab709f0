/*
 * One seed: a cluster, what is wished of it, and what goes wrong meanwhile.
 */
#ifndef SIM_STORY_H
#define SIM_STORY_H

#include <stdbool.h>
#include <stdint.h>

#define LEADERLESS_MAX 300

/* Where the simulated operator stops. All but the first are decisions that only a person can make. */
enum ending { END_HEALTHY, END_FORCE, END_TWO_CLUSTERS, END_NO_ACCESS, END_NO_DATA, END_BY_HAND, ENDINGS };

/* Sums over all seeds; plain data, since workers hand it over in a pipe. */
struct totals {
	int64_t seeds;
	int64_t violations;  /* seeds that had one */
	int64_t reached;     /* goals */
	int64_t refused;     /* goals that were refused, and rightly so */
	int64_t lost;        /* goals given up, since faults had taken the quorum for good */
	int64_t runs;        /* of the tool */
	int64_t killed;      /* of those */
	int64_t orders;
	int64_t recovered, forced; /* clusters; forced: of those */
	int64_t drills;      /* that came to their end */
	int64_t rollbacks, pauses, uninstalls;
	int64_t edits, total_losses, restores;
	int64_t refused_restores, undo_copies, manual_restores, attached_volumes; /* see year_backups.h */
	int64_t reported_losses;  /* runs of `health` that had to report a loss */
	int64_t unprovable_losses; /* see year_rules_evidence */
	int64_t foreign_requests; /* runs that were asked to add a server whose PVC has foreign data */
	int64_t rotated_certificates, rotated_cas, paused_cas, rotated_gossip_keys, rotated_tokens;
	int64_t resumed;     /* printed commands that the rule "resume" has run */
	int64_t cells, redirected_cells, impossible_cells, faulty_cells; /* see story_matrix.c */
	int64_t grants, revocations, revoked_again, given_back, declarations; /* see year_access.h */
	int64_t acl_restores, acl_refusals, drifts, lost_logins; /* see year_access_restore.h */
	int64_t killed_restores, reported_restores, finished_restores; /* finished: without another upload */
	int64_t endings[ENDINGS], followed, obstacles, outside_repairs; /* see story_operator.c */
	int64_t minutes;     /* of the model's time */

	/* Rollouts without faults, by how long there was no leader, in steps of the model; the last one: or longer. */
	int64_t leaderless[LEADERLESS_MAX];
};

void totals_add(struct totals *to, const struct totals *from);
void totals_add_leaderless(struct totals *totals, int64_t milliseconds);

/* The time that so many of a thousand do not exceed; -1: there was no rollout. */
int64_t totals_leaderless_ms(const struct totals *totals, int permille);

/* The kind of goal with this name: one of those that main.c lists. -1: there is none. */
int story_kind(const char *name);

int story_matrix_rows(void);

/* True when no rule was violated. first: the story_kind of the first goal, or -1 for any. */
bool story_run(uint64_t seed, int first, bool verbose, struct totals *totals);

#endif
