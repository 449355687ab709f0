/*
 * consul/plan/planner.h - what the files behind consul/plan/plan.h share; drills use it, too (consul/failover/drill.h).
 *
 * plan.c asks the parts in an order that depends on the goal. Scale: agreement and changes in progress (agreement.c),
 * leftovers (reap.c), then one server more or less (scale.c). Reap: agreement, leftovers, changes in progress. Rollout:
 * agreement, changes in progress, the next old pod (rollout.c). stop_server.c tells how a server is stopped. Each part
 * returns true when it has decided, and has filled the plan then.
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
	struct diagnosis diagnosis; /* the planes joined */
	struct assessment assessment;
	struct decision *decision;  /* to be filled */
};

/* Rules 5 and 6: the servers do not agree, or too few answer. */
bool plan_check_agreement(struct planner *planner);

/* Rules 2 and 3: Kubernetes has not finished an earlier change. */
bool plan_check_in_progress(struct planner *planner);

/* Rules 1 and 2: a wanted server other than except (may be NULL) is not a live and stable voter. */
bool plan_is_unsettled(struct planner *planner, const struct server_info *except);

/* Something is left of servers that are gone, or that the user named: makes them leave, removes them. */
bool plan_reap(struct planner *planner);

/* A server with a new volume gets the registrations of its former one. */
bool plan_registers_again(struct planner *planner);

/* Only raft peers that belong to no server: the former ids of servers that have a new volume. */
bool plan_reap_peers(struct planner *planner);

/* Rules 1 and 2 for this wanted server alone. */
bool plan_is_server_unsettled(struct planner *planner, const struct server_info *info);

/* A server votes although its pod is being deleted, and the quorum would not survive its end: it leaves again. */
bool plan_saves_quorum(struct planner *planner, const struct server_info *info);

/* A dead voter without a pod: it weakens the quorum, and only the user can know whether it may return (reap NAME). */
bool plan_check_orphan_voter(struct planner *planner);

/*
 * Rules 9 and 10, before target is stopped, or with NULL before a server is added: writes do not commit, or would not without
 * it; or a server that starts could not connect to the others.
 */
bool plan_check_writes(struct planner *planner, const struct server_info *target);

/* One server more or less, and the last steps (scale.c). */
bool plan_scale(struct planner *planner);

/* Replaces pods of older revisions, one at a time (rollout.c). */
bool plan_rollout(struct planner *planner);

/* Deletes old pods that never ran, and joins new servers (unblock.c). */
bool plan_unblock(struct planner *planner);

/* The same for the servers on goal->old_claims. */
bool plan_replaces_volumes(struct planner *planner);

/* Rule 6: the claims could not be listed. */
bool plan_lacks_claims(struct planner *planner);

/* The step that deletes the claim of this server, or the refusal if another pod mounts it. */
bool plan_deletes_claim(struct planner *planner, const struct kube_claim *claim, const char *server);

/* ------------------------------------------------------------------------------- stopping a server */

/* The next server to stop, to remove or to replace it (stop_server.c). */
struct stop_target {
	const struct server_info *info;
	bool voter;
	bool live;           /* it can be told to leave */
	bool may_die;        /* the quorum survives its sudden failure, even if it becomes a voter before that */
	bool may_die_now;    /* the same if it does not become one */
	bool leaves_cleanly; /* on SIGTERM, within the grace period */
	bool is_leader;
};

struct stop_target plan_judge_stop(const struct planner *planner, const struct server_info *info);

/* The step by which Kubernetes stops it. how: "stops", "leaves and stops", … with_its_vote: this removes its raft peer. */
typedef bool plan_end(struct planner *planner, const struct stop_target *target, const char *how, bool with_its_vote);

/* All others are live voters: it transfers leadership, leaves or stops (consul/plan/plan.h), or rule 1 refuses. */
bool plan_stop_server(struct planner *planner, const struct stop_target *target, plan_end *end);

/* ---------------------------------------------------------------------------------------- deciding */

/* Each fills the plan and returns true. */
bool plan_wait(struct planner *planner, const struct server_info *info, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
bool plan_refuse(struct planner *planner, enum rule rule, bool is_transient, const struct server_info *info,
		 const char *format, ...) __attribute__((format(printf, 5, 6)));

/* Sets the plan's hint; with the marks of kube/config/printed_command.h. Returns true. */
bool plan_hint(struct planner *planner, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* "WHAT; details: kubectl consul health …" as the plan's hint. Returns true. */
bool plan_hint_health(struct planner *planner, const char *what);

/* Waits for a server, for the reason that its pod gives; refuses if waiting will hardly help. */
bool plan_wait_for(struct planner *planner, const struct server_info *info);

/* Fills the plan with a step. before and after have the present voters: the caller changes after (plan_arithmetic). */
struct step *plan_step(struct planner *planner, enum step_kind kind, const char *subject, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

/* Adds so many voters and live voters, or subtracts them. */
void plan_arithmetic(struct quorum *quorum, int64_t voters, int64_t live_voters);

/* ------------------------------------------------------------------------------------------ facts */

/* Whether all known nodes have the names of their pods, and so tell their ordinals. */
bool plan_nodes_are_pods(const struct planner *planner);

/* The server in the pod of this name; NULL: there is none. */
const struct server_info *plan_server(const struct diagnosis *diagnosis, const char *name);

/* The pod whose agent gets an order: the leader's, or else a live voter's, but not except. NULL: there is none. */
const char *plan_through(const struct planner *planner, const struct server_info *except);

/* The n-th claim (from 0) of this ordinal; NULL: there is none. */
const struct kube_claim *plan_claim(const struct cluster_state *state, int64_t ordinal, size_t index);

/* How to get that many servers although bootstrap_expect is 1. adds: the user did not ask for more. New string. */
char *plan_expect_hint(const struct cluster_state *state, int64_t replicas, bool adds);

/* Its age, such as "3d"; "?" if it is not known. New string. */
char *plan_claim_age(const struct cluster_state *state, const struct kube_claim *claim);

#endif
