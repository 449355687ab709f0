/*
 * consul/plan/plan.h - computes the next step toward a goal from the observed state. Pure.
 *
 * The result is one of four decisions: a step, a wait, "done", or a refusal that identifies the violated rule.
 *
 * The planner stores no state between steps, so an interrupted run can be started again, and continues from the
 * observed state. Each step is checked against the following safety rules. The reconcile loop checks rule 7 again just
 * before it performs the step. Removing a dead server requires only a leader, a quorum and agreement (rules 4, 5 and
 * 6). src/manual/safety.md lists the same rules with the same numbers.
 *
 * 1. Every step must preserve the quorum: at least as many voters must be alive as the resulting peer set requires.
 * 2. Only one change runs at a time, and it stops at most one server. The next step waits until every live server shows
 *    the previous change in Raft, all voters are stable, and no rolling update is in progress. See also
 *    consul/plan/promotion.h.
 * 3. A pod counts as deleted only when Kubernetes has removed it: its UID no longer exists, and it is not just
 *    Terminating. Pods are never force-deleted.
 * 4. A server that could return is not removed from Raft, unless the user specifies it by name. It could return if its
 *    pod exists or its ordinal is within the replicas. While such a server is missing from Raft, an unknown peer might
 *    be that server.
 * 5. Nothing changes without a leader that all servers agree on. The servers must also agree on the peer set.
 * 6. A server that does not respond is treated as dead.
 * 7. The last copy of the data is never erased: see consul/plan/data_guard.h.
 * 8. No server is stopped or added if it is known that its new pod would not start, or would not become a voter: see
 *    consul/plan/start_guard.h.
 * 9. No live server is stopped, and no server is added, while writes are not committed. A server is also not stopped if
 *    the remaining servers could not commit writes.
 * 10. No live server is stopped, and no server is added, while a starting server could not connect to the other
 *     servers. This is the case if a certificate for RPC has expired, or if the server would load a CA that did not
 *     sign the other servers' certificates.
 * 11. A voter counts toward the quorum only while the plugin can confirm that it stores committed log entries.
 * 12. The plan reports what applications will lose, and the command preserves whatever can be preserved: see
 *     consul/plan/applications.h.
 * 13. No server is added with the data of another cluster: see consul/model/journal/lineage.h.
 * 14. A server whose Raft log is known to be damaged (consul/model/damage.h) is never restarted or made the leader.
 *     Until its data is replaced, no other working voter is stopped, and the cluster does not grow beyond three servers.
 *
 * Scaling down starts with the highest ordinal, and proceeds only while the servers that will remain are live voters. A
 * leader first transfers leadership, if its version supports that. If a server leaves on SIGTERM, and the quorum would
 * survive its sudden failure, its replica is removed immediately. Any other server is first told to leave, and its
 * replica is removed as soon as no server lists it as a peer. If a server cannot leave, its replica is removed only if
 * the quorum survives the removal. After the pod has been deleted, any remaining entries of the server are removed from
 * gossip (force-leave) and then from Raft.
 *
 * Scaling up adds as many replicas at once as two limits allow: the quorum must survive if all new servers get a vote
 * and then fail, and the new servers must be too few to form a separate cluster. It then waits until each new server is
 * a voter in every server's peer set, has caught up with the log, and has a ready pod. If other servers wrongly list a
 * server as "left", that server is told to join again, because nothing else corrects this status.
 *
 * A rollout restarts one server at a time. To roll out a new template, this requires the updateStrategy OnDelete. With
 * any other strategy, Kubernetes replaces the outdated pods, and the plan waits. A restart (goal.created_before) works
 * with any strategy, once no rolling update is in progress. Each server is stopped as in scaling down, except that its
 * pod is deleted. The server must then be back, as in scaling up, before the next server is stopped. Outdated pods that
 * are not live voters are replaced first, which does not affect the quorum and allows the rollback of a broken
 * template. The followers are next, starting with the highest ordinal, and the leader is last. A cluster with a single
 * server is also restarted, if its data survives the restart.
 *
 * In a rollout, rule 5 has two exceptions, both for pods whose data is on a PVC. First, an outdated pod in which Consul
 * cannot run is replaced, because there is no other way to roll back a template with which no server starts. Second, a
 * server whose write-ahead log is sealed (it rejects all new entries) is restarted first, even without a leader or a
 * quorum. Such a server contributes to no write, and only a restart fixes it. With the OrderedReady policy, the
 * second exception applies only to a single-server cluster.
 *
 * A rollout with old_claims replaces volumes instead. Each server is stopped in the same way, but its PVC is deleted
 * just before its pod. The server returns empty, with a new node ID, and the Raft peer with the previous ID is removed.
 * This requires three servers, and a leader at every step.
 */
#ifndef CONSUL_PLAN_H
#define CONSUL_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "consul/plan/promise.h"
#include "util/err.h"
#include "util/str.h"

/* --------------------------------------------------------------------------------------------- goals */

enum goal_kind {
	GOAL_SCALE,   /* the requested number of servers exists, all are voters, and no removed server is listed */
	GOAL_REAP,    /* gossip and Raft list no removed servers */
	GOAL_ROLLOUT, /* all pods have the newest revision, and all servers are stable voters */
	GOAL_UNBLOCK, /* nothing prevents new servers from forming a cluster (see consul/plan/unblock.h) */
};

/*
 * This struct describes the state that a command wants to reach. Its strings are borrowed. The comment on each member
 * starts with the kinds of goal that use the member.
 */
struct goal {
	enum goal_kind kind;
	bool unchecked; /* scale, rollout: skips the check that new pods can start (rule 8) */

	int64_t replicas;   /* scale: the desired number of replicas, at least 1 */
	bool force;         /* scale: allows an even size, a size below 3, and reusing a PVC with very old data */
	bool delete_claims; /* scale: deletes unused PVCs, before a server joins and after a server has left */

	bool prune;                  /* reap: removes servers with the status "left" immediately, not after 72 hours */
	/*
	 * reap: restricts the removal to these servers, which are removed even if they could return. Each entry is a
	 * node name, a pod name, a Raft ID or an address. NULL or an empty list selects all servers of this StatefulSet
	 * that have neither a replica nor a pod.
	 */
	const struct strv *servers;

	/*
	 * rollout: pods that were created before this time (in seconds, by the API server's clock) are also replaced,
	 * regardless of their template. In that case, a non-NULL `servers` restricts the rollout to the listed pods. If
	 * the time is 0, only pods with an outdated template are replaced.
	 */
	int64_t created_before;
	bool sealed_only; /* rollout, with created_before: replaces only servers whose write-ahead log rejects all entries */

	/*
	 * rollout: the pending revision that rollingUpdate.partition keeps from reaching some pods, or NULL if there is
	 * none. To roll out this revision, the command temporarily switches the StatefulSet to the OnDelete strategy
	 * (consul/run/partition_override.h).
	 */
	const char *held_revision;

	/*
	 * rollout: the revision that the command has applied with the OnDelete strategy, or NULL. The run stops if the
	 * StatefulSet's revision or strategy changes.
	 */
	const char *applied_revision;

	/*
	 * rollout: if this list is not NULL, the run replaces only the servers whose data is on a PVC with one of these
	 * UIDs, and deletes those PVCs. The run also replaces unscheduled pods whose PVC is missing.
	 */
	const struct strv *old_claims;
	/* rollout: the checks that had to be skipped for the new PVCs, which are reported in the notes; may be NULL */
	const struct start_blockers *new_volumes;

	/*
	 * The remaining members record what the reconcile loop (consul/run/reconcile.h) has learned about the cluster
	 * while performing steps. They are usually NULL or false at first. The loop never sets cannot_delete, which is
	 * set by deploy.
	 */
	const char *cannot_leave; /* the pod whose server cannot leave */
	const struct strv *gone;  /* node names of the servers removed by scaling down, if they differ from the pod names */
	bool cannot_transfer;     /* leadership cannot be transferred */
	bool cannot_join;         /* servers cannot be told to join */
	bool cannot_delete;       /* unblock: pods cannot be deleted */
	bool cannot_set_minimum;  /* the autopilot configuration cannot be changed */
	bool cannot_set_expect;   /* bootstrap_expect cannot be changed */
};

#define GOAL_INIT { 0 }

/* Returns true if a rollout with this goal must replace the server's pod. */
bool goal_replaces(const struct goal *goal, const struct cluster_state *state, const struct server *server);

/* --------------------------------------------------------------------------------------------- steps */

enum step_kind {
	STEP_REPLICAS,        /* number is the new spec.replicas of the StatefulSet */
	STEP_TRANSFER_LEADER, /* object is the ID of the next leader, or "" for any server */
	STEP_LEAVE,           /* through is the leaving server; object is its Raft ID, or else its address */
	STEP_FORCE_LEAVE,     /* object is the node name */
	STEP_PRUNE,           /* object is the node name */
	STEP_REMOVE_PEER,     /* object is the peer's ID, or its address if by_address is true */
	STEP_MIN_QUORUM,      /* number is autopilot's new min_quorum */
	STEP_DELETE_CLAIM,    /* object is the name of the PVC, and uid is its current UID */
	STEP_EXPECT,          /* number is the bootstrap_expect for servers that will join */
	STEP_JOIN,            /* `through` is the server that rejoins, and `object` is the address that it joins */
	STEP_REGISTER,        /* object and through are the server whose registrations are restored */
	STEP_RESTART,         /* object is the pod to delete, which Kubernetes recreates; uid is its current UID */
};

/* This struct describes one step, and owns its strings. */
struct step {
	enum step_kind kind;
	int64_t number;
	char *object;
	bool by_address;
	bool needs_no_quorum; /* for STEP_RESTART: the server cannot store data, so it may restart even without a quorum */
	bool waives_age;      /* for STEP_EXPECT: the only server may start after any pause (settings/rejoin_age.h) */
	bool is_optional;     /* for STEP_EXPECT: the goal can be reached without the step */
	bool has_no_vote;     /* the server is in no peer set, so the step neither needs nor endangers the quorum */
	char *through;        /* the pod whose agent receives the request, or NULL if no agent is involved */
	char *subject;        /* the affected server as shown to users (pod, node name or address), or NULL for the cluster */
	char *node;           /* when scaling down: the server's node name if it differs from the pod name, or else NULL */
	char *uid;            /* the UID of the old pod or PVC; an object with a different UID is its replacement */
	struct quorum before; /* the quorum figures in the observed state */
	struct quorum after;  /* the quorum figures after the step, if nothing else changes */
	char *text;           /* a one-line description, such as "replicas 3 -> 4: consul-3 joins" */
};

#define STEP_INIT { 0 }

void step_release(struct step *step);

/* Returns true if both steps perform the same operation on the same object. */
bool step_equal(const struct step *a, const struct step *b);

/* Returns true if the step stops the server step->subject, or prepares that. */
bool step_stops_server(const struct cluster_state *state, const struct goal *goal, const struct step *step);

/* Returns true if the state shows that the step has taken effect. */
bool step_shows(const struct cluster_state *state, const struct step *step);

/* ---------------------------------------------------------------------------------------------- plans */

enum rule {
	RULE_NONE,
	RULE_QUORUM,       /* rule 1 */
	RULE_ONE_CHANGE,   /* rule 2; rule 3 has no constant, because it only causes waits */
	RULE_COULD_RETURN, /* rule 4 */
	RULE_AGREEMENT,    /* rule 5 */
	RULE_UNKNOWN,      /* rule 6 */
	RULE_SIZE,         /* an even number of servers, or fewer than 3, requires --force */
	RULE_OLD_DATA,     /* no server starts with data that may be older than 168 hours */
	RULE_DATA,         /* rule 7 */
	RULE_COMES_BACK,   /* rule 8 */
	RULE_WRITES,       /* rule 9 */
	RULE_CONNECTS,     /* rule 10 */
	RULE_STORES,       /* rule 11 */
	RULE_IN_USE,       /* a PVC that another pod uses is not deleted */
	RULE_FOREIGN_DATA, /* no server runs with the data of another cluster */
	RULE_DAMAGE,       /* rule 14 */
	RULE_ONE_CLUSTER,  /* a joining server never starts a separate cluster */
	RULE_UNREAD,       /* what could not be read is never treated as absent */
};

/* Returns the rule's description as it appears in a refusal, for example "one change at a time". */
const char *rule_name(enum rule rule);

enum decision_kind {
	DECISION_DONE,   /* the goal is reached */
	DECISION_STEP,   /* the caller must perform `step` */
	DECISION_WAIT,   /* the caller must wait; `text` describes what it is waiting for */
	DECISION_REFUSE, /* `rule` forbids the next step; `text` says why, and `hint` says what to do */
};

/* This struct holds the planner's result, and owns its strings and its step. */
struct decision {
	enum decision_kind kind;
	struct step step;   /* set for DECISION_STEP */
	enum rule rule;     /* set for DECISION_REFUSE */
	/*
	 * For DECISION_REFUSE, this is true if the cause might be temporary, such as an election, a restart or a lost
	 * response. The caller should then retry for a while.
	 */
	bool is_transient;
	char *subject;      /* for a wait or a refusal: the affected pod, or NULL for the whole cluster */
	char *text;         /* the reason for a wait ("consul-3: joined, not voting yet") or a refusal, or NULL */
	char *hint;         /* for a refusal: what the user should do; may be NULL */
	const char *precondition; /* what must be true first, if the hint only adds the `health` command; static */
	bool needs_events; /* the Kubernetes events for `subject` might contain more details */
	bool awaits_pod;     /* no step is expected until the pod of `subject` has stopped, started or is ready */
	bool broken;         /* waiting is unlikely to help, for example because the image cannot be pulled */
};

#define DECISION_INIT { .step = STEP_INIT }

void plan_next(const struct cluster_state *state, const struct goal *goal, struct decision *ret_decision);
void decision_release(struct decision *decision);

/*
 * Converts a DECISION_REFUSE to an error of the form "refused: TEXT (rule: …)", with the decision's hint. The rule is
 * omitted for RULE_NONE. Returns -1.
 */
int decision_refusal(const struct decision *decision, struct err *err);

/*
 * Adds one-line notes that users should read before they confirm, for example about leftover PVCs, an even number of
 * servers, or no failure tolerance. Notes never block the plan. Those that describe a harm are also added to `risks`.
 */
void plan_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list, struct promises *risks);

/*
 * Changes the state to the state that is expected after the step, for plans that are shown but not executed. Afterward,
 * the state is valid only as input to plan_next.
 */
void plan_predict(struct cluster_state *state, const struct step *step);

/*
 * Like plan_predict, but predicts that a new template is applied with the updateStrategy OnDelete. All pods then have
 * an outdated revision.
 */
void plan_predict_template(struct cluster_state *state);

/* Like plan_predict, but predicts the state after all servers have finished starting or stopping. */
void plan_predict_settled(struct cluster_state *state);

/* This struct holds the steps that plan_forward computes, and owns its members. */
struct steps {
	char *waits_for; /* what the plan waits for before the first step, or NULL */
	struct step *items;
	size_t count;
};

#define STEPS_INIT { 0 }

/*
 * Computes all steps to the goal, as shown by --dry-run. This function modifies the state using plan_predict. *ret_last
 * receives the decision after the last step: DECISION_DONE, a wait or a refusal. The caller releases the steps with
 * steps_release.
 */
void plan_forward(struct cluster_state *state, const struct goal *goal, struct steps *ret_steps,
		  struct decision *ret_last);
void steps_release(struct steps *steps);

#endif
