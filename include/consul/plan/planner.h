/*
 * consul/plan/planner.h - declares the internals shared by the files that implement consul/plan/plan.h. Failover tests
 * also use them (consul/failover/drill.h).
 *
 * plan.c runs the checks in an order that depends on the goal:
 *  - Scale: agreement and changes in progress (agreement.c), leftover entries of removed servers (reap.c), and then
 *    adding or removing one server (scale.c).
 *  - Reap: agreement, leftover entries, and changes in progress.
 *  - Rollout: agreement, changes in progress, and then the next outdated pod (rollout.c).
 * stop_server.c decides how a server is stopped. Each check returns true if it has made a decision, which it stores in
 * planner->decision.
 */
#ifndef CONSUL_PLAN_PLANNER_H
#define CONSUL_PLAN_PLANNER_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/health/diagnosis.h"
#include "consul/plan/plan.h"

struct planner {
	const struct cluster_state *state;
	const struct goal *goal;
	struct diagnosis diagnosis; /* the combined Kubernetes, gossip and Raft views of each server */
	struct assessment assessment;
	struct decision *decision;  /* receives the result */
};

/*
 * Refuses if the servers do not agree on the leader or the peers, if too few servers respond, or if fewer voters than
 * the quorum are alive (rules 1, 5 and 6).
 */
bool plan_check_agreement(struct planner *planner);

/*
 * Waits if Kubernetes has not finished an earlier change (rules 2 and 3). It may instead plan a leave for a server that
 * is being removed (plan_saves_quorum), or refuse if a missing pod cannot start.
 */
bool plan_check_in_progress(struct planner *planner);

/*
 * Waits or refuses if a server within the desired replicas is not a live and stable voter (rules 1 and 2). The server
 * `except` is skipped, and may be NULL. Plans a join if a server is wrongly listed as "left". Also refuses while
 * outdated pods remain that this goal does not replace.
 */
bool plan_is_unsettled(struct planner *planner, const struct server_info *except);

/*
 * Plans a step that removes the leftover gossip or Raft entries of a removed server, or of a server that the user
 * specified.
 */
bool plan_reap(struct planner *planner);

/* Plans a step that restores the registrations from a server's previous volume to its new volume. */
bool plan_registers_again(struct planner *planner);

/*
 * Like plan_reap, but removes only Raft peers that belong to no server, such as the previous IDs of servers that have a
 * new volume.
 */
bool plan_reap_peers(struct planner *planner);

/* Like plan_is_unsettled, but checks only this server, and does not check for outdated pods. */
bool plan_is_server_unsettled(struct planner *planner, const struct server_info *info);

/*
 * Tells a server to leave again if it is a voter although its pod is being deleted, and the quorum would not survive
 * its termination.
 */
bool plan_saves_quorum(struct planner *planner, const struct server_info *info);

/*
 * Refuses if a dead voter has no pod. Such a voter reduces the failure tolerance, and only the user knows whether it
 * might return (`reap NAME` removes it).
 */
bool plan_check_orphan_voter(struct planner *planner);

/*
 * Refuses if writes are not being committed, if they could not be committed without target, or if a starting server
 * could not connect to the other servers (rules 9 and 10). target is the server to be stopped, or NULL if a server is
 * to be added. Never refuses if target is not alive or is the only server.
 */
bool plan_check_writes(struct planner *planner, const struct server_info *target);

/* Plans adding or removing one server, and the final steps after scaling (scale.c). */
bool plan_scale(struct planner *planner);

/* Plans the replacement of pods with outdated revisions, one at a time (rollout.c). */
bool plan_rollout(struct planner *planner);

/* Plans the deletion of outdated pods that never ran, and tells new servers to join (unblock.c). */
bool plan_unblock(struct planner *planner);

/* Like plan_rollout, but replaces the servers whose PVCs are in goal->old_claims. */
bool plan_replaces_volumes(struct planner *planner);

/* Refuses if the PVCs could not be listed (rule 6). */
bool plan_lacks_claims(struct planner *planner);

/* Plans the deletion of this server's PVC, or refuses if another pod mounts the PVC. */
bool plan_deletes_claim(struct planner *planner, const struct kube_claim *claim, const char *server);

/* ------------------------------------------------------------------------------- stopping a server */

/* This struct describes the next server to be stopped, in order to remove or replace it (stop_server.c). */
struct stop_target {
	const struct server_info *info;
	bool voter;
	bool live;           /* the server can be told to leave */
	bool may_die;        /* the quorum would survive the server's sudden failure, even if it first becomes a voter */
	bool may_die_now;    /* like may_die, but assuming that the server does not become a voter */
	bool leaves_cleanly; /* the server leaves the cluster on SIGTERM, within the grace period */
	bool is_leader;
};

struct stop_target plan_judge_stop(const struct planner *planner, const struct server_info *info);

/*
 * This callback plans the step that makes Kubernetes stop the server. `how` is a phrase for the step's description,
 * such as "stops" or "leaves and stops". with_its_vote is true if the step also removes the server's Raft peer.
 */
typedef bool plan_end(struct planner *planner, const struct stop_target *target, const char *how, bool with_its_vote);

/*
 * Plans the next step to stop the target: a leadership transfer, a leave, or the stop itself (see consul/plan/plan.h).
 * Refuses if the step would lose the quorum (rule 1). All other servers must be live voters.
 */
bool plan_stop_server(struct planner *planner, const struct stop_target *target, plan_end *end);

/* ---------------------------------------------------------------------------------------- deciding */

/* These functions store a wait or a refusal in planner->decision, and return true. */
bool plan_wait(struct planner *planner, const struct server_info *info, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
bool plan_refuse(struct planner *planner, enum rule rule, bool is_transient, const struct server_info *info,
		 const char *format, ...) __attribute__((format(printf, 5, 6)));

/*
 * Sets the decision's hint, and returns true. The format may contain the placeholders from
 * kube/config/printed_command.h.
 */
bool plan_hint(struct planner *planner, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Sets the decision's hint to "WHAT; details: kubectl consul health …", and returns true. */
bool plan_hint_health(struct planner *planner, const char *what);

/* Waits for a server, with the reason taken from its pod's status. Refuses instead if waiting is unlikely to help. */
bool plan_wait_for(struct planner *planner, const struct server_info *info);

/*
 * Stores a step in planner->decision, and returns the step. Both `before` and `after` are set to the current quorum
 * figures, and the caller adjusts `after` with plan_arithmetic.
 */
struct step *plan_step(struct planner *planner, enum step_kind kind, const char *subject, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/*
 * Adds these numbers, which may be negative, to the counts of voters and live voters. Then recomputes the quorum and
 * the failure tolerance.
 */
void plan_arithmetic(struct quorum *quorum, int64_t voters, int64_t live_voters);

/* ------------------------------------------------------------------------------------------ facts */

/*
 * Returns true if all known servers use their pod names as Consul node names, so that a node name identifies an
 * ordinal.
 */
bool plan_nodes_are_pods(const struct planner *planner);

/* Returns the server that runs in the pod with this name, or NULL if there is none. */
const struct server_info *plan_server(const struct diagnosis *diagnosis, const char *name);

/*
 * Returns the name of the pod whose agent should receive a request: the leader, or else a live voter, but never
 * `except`. Returns NULL if there is no such pod.
 */
const char *plan_through(const struct planner *planner, const struct server_info *except);

/* Returns the PVC at position index (starting at 0) among the PVCs of this ordinal, or NULL if there is none. */
const struct kube_claim *plan_claim(const struct cluster_state *state, int64_t ordinal, size_t index);

/*
 * Returns a hint that explains how to scale to this number of replicas although bootstrap_expect is 1. If `adds` is
 * true, the hint also tells the user to add servers, because the user's command needs more servers but does not add
 * them itself. The caller frees the string.
 */
char *plan_expect_hint(const struct cluster_state *state, int64_t replicas, bool adds);

/* Returns the age of the PVC, such as "3d", or "?" if the age is unknown. The caller frees the string. */
char *plan_claim_age(const struct cluster_state *state, const struct kube_claim *claim);

#endif
