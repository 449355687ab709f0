/*
 * consul/plan/planner.h - declares the internals shared by the files that implement consul/plan/plan.h. Failover tests
 * also use them (tasks/failover/drill.h).
 *
 * plan.c runs the checks in an order that depends on the goal:
 *  - Scale: agreement and changes in progress (agreement.c), leftover entries of removed servers (reap.c), and then
 *    adding servers or removing one (scale.c).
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
 * Refuses while a server has another cluster's data, unless the goal only removes or replaces such servers. Any other
 * change could make that server the leader.
 */
bool plan_check_foreign_data(struct planner *planner);

/*
 * Waits if Kubernetes has not finished an earlier change (safety rules 2 and 3). There are two exceptions. If stopping
 * a server that is being removed would endanger the quorum, plans a step in which that server leaves first
 * (plan_saves_quorum). If a missing pod cannot start, refuses.
 */
bool plan_check_in_progress(struct planner *planner);

/*
 * Checks that every server within the desired replica count is a live and stable voter (rules 1 and 2 in
 * src/manual/safety.md), and plans a wait or a refusal if one is not. The server `except` is skipped; pass NULL to
 * check all servers. Plans a join if a server is wrongly listed as "left". Also refuses if there are outdated pods that
 * this goal does not replace, because only one change can run at a time.
 */
bool plan_is_unsettled(struct planner *planner, const struct server_info *except);

/*
 * Plans a step that removes a server's leftover entries from gossip or Raft. The server is either one that was already
 * removed from the cluster, or one that the user specified by name.
 */
bool plan_reap(struct planner *planner);

/* Plans a step that registers a server's services and checks again after the server has received a new volume. */
bool plan_registers_again(struct planner *planner);

/*
 * Like plan_reap, but removes only Raft peers that belong to no server, such as the previous IDs of servers that have a
 * new volume.
 */
bool plan_reap_peers(struct planner *planner);

/* Like plan_is_unsettled, but checks only this server, and does not check for outdated pods. */
bool plan_is_server_unsettled(struct planner *planner, const struct server_info *info);

/*
 * Protects the quorum when the pod of a live voter is already being deleted. If the quorum would not survive the loss
 * of that voter, and the server does not leave by itself on SIGTERM, plans a step that tells the server to leave.
 */
bool plan_saves_quorum(struct planner *planner, const struct server_info *info);

/*
 * Refuses if a dead Raft voter has no pod. Such a voter reduces the failure tolerance. Only the user knows whether it
 * might return, so the hint suggests removing it with `reap NAME`.
 */
bool plan_check_orphan_voter(struct planner *planner);

/*
 * Enforces rules 9 and 10 in consul/plan/plan.h. Refuses the next step if the cluster is not committing writes, if it
 * could not commit writes without `target`, or if a starting server could not connect to the other servers.
 *
 * `target` is the server to be stopped, or NULL if a server is to be added. The function never refuses if `target` is
 * already down or is the only server.
 */
bool plan_check_writes(struct planner *planner, const struct server_info *target);

/*
 * Enforces rule 14 in consul/plan/plan.h (damage_guard.c). `target` is the server to be stopped, or NULL if a server is
 * to be added. Refuses, or plans the transfer of the leadership that must come first.
 */
bool plan_check_damage(struct planner *planner, const struct server_info *target);

/* Refuses if any server is damaged, or if a failed request may hide damage. */
bool plan_refuses_damage(struct planner *planner);

/* Returns true if the goal replaces the server's pod, and the new pod starts without the server's data. */
bool plan_erases(const struct planner *planner, const struct server *server);

/* Plans adding servers or removing one, and the final steps after scaling (scale.c). */
bool plan_scale(struct planner *planner);

/* Plans the replacement of pods with outdated revisions, one at a time (rollout.c). */
bool plan_rollout(struct planner *planner);

/*
 * Plans one step that helps new servers form a cluster (unblock.c). The step either deletes an outdated pod in which
 * Consul never ran, or tells a server to join another server that it has not found.
 */
bool plan_unblock(struct planner *planner);

/*
 * Plans the next step of a rollout that gives servers new volumes. Works like plan_rollout, but selects the servers
 * whose PVCs are in goal->old_claims.
 */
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
	bool live;           /* the server is alive, and its pod is not being deleted */
	bool may_die;        /* a quorum would remain if the server crashed, even after a promotion to voter */
	bool may_die_now;    /* like may_die, but assuming that the server does not become a voter */
	bool leaves_cleanly; /* the server leaves the cluster on SIGTERM, within the grace period */
	bool is_leader;
};

struct stop_target plan_judge_stop(const struct planner *planner, const struct server_info *info);

/* Returns the first undamaged live voter other than the leader, preferably one whose Raft ID is known, or NULL. */
const struct server_info *plan_heir(const struct planner *planner, const struct server_info *leader);

/* Plans the transfer of the leadership to plan_heir. Returns false if that is impossible. */
bool plan_hands_over(struct planner *planner, const struct server_info *leader);

/*
 * This callback plans the step that makes Kubernetes stop the server. `how` is a phrase for the step's description,
 * such as "stops" or "leaves and stops". with_its_vote is true if the step also removes the server's Raft peer.
 */
typedef bool plan_end(struct planner *planner, const struct stop_target *target, const char *how, bool with_its_vote);

/*
 * Plans the next step to stop the target: a leadership transfer, a leave, or the stop itself (see consul/plan/plan.h).
 * Refuses if the step would lose the quorum (rule 1). The servers that remain must be live voters.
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

/*
 * Decides to wait for the server, and takes the reason from the status of its pod. Refuses instead if the server is
 * within the desired replica count and is broken, because waiting is then unlikely to help. Always returns true.
 */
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

/* Returns the name of the pod whose agent should receive a request: the leader, or else a live voter, or NULL. */
const char *plan_through(const struct planner *planner);

/* Returns the PVC at position index (starting at 0) among the PVCs of this ordinal, or NULL if there is none. */
const struct kube_claim *plan_claim(const struct cluster_state *state, int64_t ordinal, size_t index);

/*
 * Returns a hint on how to raise bootstrap_expect from 1 to 3, so that the cluster can be scaled to `replicas` servers.
 * Set `adds` if the user's command needs more servers but does not add them itself. The hint then also tells the user
 * to add servers first. The caller frees the string.
 */
char *plan_expect_hint(const struct cluster_state *state, int64_t replicas, bool adds);

/* Returns the age of the PVC, such as "3d", or "?" if the age is unknown. The caller frees the string. */
char *plan_claim_age(const struct cluster_state *state, const struct kube_claim *claim);

#endif
