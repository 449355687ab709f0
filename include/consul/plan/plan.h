/*
 * consul/plan/plan.h - (state, goal) -> the next step, or done, or a wait, or a refusal that names the rule. Pure.
 *
 * The plugin stores no state between steps: an interrupted run can be started again, and continues from what the state
 * shows. Each step is checked against these safety rules, here and nowhere else. Removing a dead server requires only a
 * leader, a quorum and agreement (rules 4, 5 and 6). src/manual/safety.md lists the same rules with the same numbers.
 *
 * 1. Every step must leave a quorum: at least as many live voters as the resulting peer set requires.
 * 2. Only one server changes at a time. The next step waits until every live server shows the previous change in Raft,
 *    all voters are stable, and no rolling update is in progress.
 * 3. A pod counts as deleted only when Kubernetes has removed it: its UID is gone, and it is not just Terminating. Pods
 *    are never force-deleted.
 * 4. A server that could return is not removed from Raft, unless the user specifies it by name. It could return if its pod
 *    exists or its ordinal is within the replicas. An unknown peer may be such a server while one of them is not in Raft.
 * 5. Nothing changes without a leader that all servers agree on. The servers must also agree on the peer set.
 * 6. A server that does not respond is treated as dead.
 * 7. The last copy of the data is never erased: see consul/plan/data_guard.h.
 * 8. No server is stopped or added if it is known that its new pod would not start, or would not become a voter: see
 *    consul/plan/start_guard.h.
 * 9. No live server is stopped, and no server is added, while writes are not committed. A server is also not stopped if
 *    the remaining servers could not commit writes.
 * 10. No live server is stopped, and no server is added, while a starting server could not connect to the other servers:
 *     a certificate for RPC has expired, or it would load a CA that did not sign their certificates.
 * 11. A voter counts toward the quorum only while the plugin can confirm that it stores committed log entries.
 * 12. The plan reports what applications will lose, and the command preserves whatever can be preserved: see
 *     consul/plan/applications.h.
 *
 * Scaling down starts with the highest ordinal, and only while all other servers are live voters. A leader first transfers
 * leadership, if this Consul can do that. A server that leaves on SIGTERM, and whose sudden failure the quorum would
 * survive, is scaled away at once. Any other server is told to leave first, and its replica is taken away as soon as no
 * peer set has it. One that cannot leave is scaled away if the quorum survives that. What is left of a server when its
 * pod is gone is made to leave (force-leave), and then removed from raft.
 *
 * Scaling up adds one replica, and waits until its server is a voter in every server's peer set, has no lag, and its pod
 * is ready. A server that others list as left, although it has not left, joins again: nothing else corrects that.
 *
 * A rollout restarts one server after the other (updateStrategy OnDelete; otherwise Kubernetes does it, and the plan
 * waits). A server is stopped as in scaling down, but its pod is deleted; it must be back as in scaling up before the
 * next one is stopped. First come old pods that are no live voters, which costs nothing and rolls back a bad template;
 * then the followers from the highest ordinal; then the leader. A single server is restarted, too, if its data outlives
 * that. Rule 5 has two exceptions, both for pods whose data is on a claim. An old pod in which nothing can run is
 * replaced: there is no other way back from a template with which no server starts. And a server whose write-ahead log is
 * sealed goes before all others, whatever they do: it adds nothing to any write, and only its restart cures it.
 *
 * A rollout with old_claims replaces volumes instead: a server is stopped in the same way, but its claim is deleted right
 * before its pod. It returns empty, with another node id; a raft peer with the former id is removed. That needs three
 * servers, and always a leader.
 */
#ifndef CONSUL_PLAN_H
#define CONSUL_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/health/assess.h"
#include "consul/model/cluster_state.h"
#include "util/err.h"
#include "util/str.h"

/* --------------------------------------------------------------------------------------------- goals */

enum goal_kind {
	GOAL_SCALE,   /* exactly this number of servers, all of them voters, and nothing left of others */
	GOAL_REAP,    /* gossip and raft list no removed servers */
	GOAL_ROLLOUT, /* all pods have the newest revision, and all servers are stable voters */
	GOAL_UNBLOCK, /* nothing keeps new servers from forming a cluster: see consul/plan/unblock.h */
};

/* Strings are borrowed. */
struct goal {
	enum goal_kind kind;
	bool unchecked; /* scale, rollout: without rule 8 */

	int64_t replicas;   /* scale: at least 1 */
	bool force;         /* scale: allows an even size, a size below 3, and data that may be too old */
	bool delete_claims; /* scale: deletes claims without a server: before one joins, after one has left */

	bool prune;                  /* reap: Consul forgets servers that have left at once, not after 72 hours */
	const struct strv *servers;  /* reap: only these (nodes, pods, raft ids, addresses), even if they could return; NULL or empty: all */

	/*
	 * rollout: also replaces pods that were created before this time (seconds, by the API server's clock), whatever their
	 * template; then servers, unless it is NULL, has the only pods to replace. 0: by template only.
	 */
	int64_t created_before;
	bool sealed_only; /* rollout, with created_before: replaces only servers whose write-ahead log is sealed */

	/*
	 * rollout: the revision that a partition holds back, for which the run lifts it (consul/run/partition_override.h);
	 * NULL: none.
	 */
	const char *held_revision;

	/* rollout: the revision that the command has applied with OnDelete. The run stops if either changes. May be NULL. */
	const char *applied_revision;

	/*
	 * rollout: replaces only the servers whose data is on a claim with one of these UIDs, and deletes that claim.
	 * NULL: none.
	 */
	const struct strv *old_claims;
	const struct start_blockers *new_volumes; /* the check of their successors, for the notes; may be NULL */

	/* What the run has learned about this cluster (consul/run/reconcile.h); NULL and false at first. */
	const char *cannot_leave; /* the pod whose server cannot leave */
	const struct strv *gone;  /* node names of the servers that were scaled away, where they are not their pods' */
	bool cannot_transfer;     /* leadership cannot be transferred */
	bool cannot_join;         /* no server may be told to join */
	bool cannot_delete;       /* unblock: pods may not be deleted */
	bool cannot_set_minimum;  /* autopilot's settings may not be changed */
};

#define GOAL_INIT { 0 }

/* Whether the server has a pod that a rollout with this goal has to replace. */
bool goal_replaces(const struct goal *goal, const struct cluster_state *state, const struct server *server);

/* --------------------------------------------------------------------------------------------- steps */

enum step_kind {
	STEP_REPLICAS,        /* number: spec.replicas of the StatefulSet */
	STEP_TRANSFER_LEADER, /* object: the id of the next leader, or "" for any */
	STEP_LEAVE,           /* through: the server that leaves; object: its raft peer's id, or else address */
	STEP_FORCE_LEAVE,     /* object: node name */
	STEP_PRUNE,           /* object: node name */
	STEP_REMOVE_PEER,     /* object: the peer's id, or its address if by_address */
	STEP_MIN_QUORUM,      /* number: autopilot's min_quorum */
	STEP_DELETE_CLAIM,    /* object: name of the claim; uid: its present one */
	STEP_EXPECT,          /* number: bootstrap_expect of servers that will join */
	STEP_JOIN,            /* through: the server that joins again; object: the address to join */
	STEP_REGISTER,        /* object, through: the server that gets the registrations of its former volume */
	STEP_RESTART,         /* object: the pod that is deleted, so that Kubernetes recreates it; uid: its present one */
};

/* One step. Owns its strings. */
struct step {
	enum step_kind kind;
	int64_t number;
	char *object;
	bool by_address;
	bool needs_no_quorum; /* STEP_RESTART: the server is sealed, and may go whatever the others do */
	bool has_no_vote;     /* the server is in no peer set, so the step needs no quorum and cannot cost one */
	char *through;        /* the pod whose agent gets the order; NULL: none does */
	char *subject;        /* the server it is about, as users call it: pod, node name or address; NULL: the cluster */
	char *node;           /* STEP_REPLICAS down: the server's node name, if that is not the pod's name; else NULL */
	char *uid;            /* of the old pod or claim; one with another UID is its replacement */
	struct quorum before; /* in the state */
	struct quorum after;  /* after the step, if nothing else changes */
	char *text;           /* "replicas 3 -> 4: consul-3 joins": one line */
};

#define STEP_INIT { 0 }

void step_release(struct step *step);

/* The same order about the same object. */
bool step_equal(const struct step *a, const struct step *b);

/* Whether the state shows the effect of step. */
bool step_shows(const struct cluster_state *state, const struct step *step);

/* ---------------------------------------------------------------------------------------------- plans */

enum rule {
	RULE_NONE,
	RULE_QUORUM,       /* 1 */
	RULE_ONE_CHANGE,   /* 2; for 3 the plan waits */
	RULE_COULD_RETURN, /* 4 */
	RULE_AGREEMENT,    /* 5 */
	RULE_UNKNOWN,      /* 6 */
	RULE_SIZE,         /* an even size, or one below 3, needs --force */
	RULE_OLD_DATA,     /* no server starts with data that is too old */
	RULE_DATA,         /* 7 */
	RULE_COMES_BACK,   /* 8 */
	RULE_WRITES,       /* 9 */
	RULE_CONNECTS,     /* 10 */
	RULE_STORES,       /* 11 */
	RULE_IN_USE,       /* a claim that another pod uses is not deleted */
	RULE_ONE_CLUSTER,  /* a joining server never starts a separate cluster */
};

/* "one change at a time", … : how a refusal names it. */
const char *rule_name(enum rule rule);

enum decision_kind {
	DECISION_DONE,   /* the goal is reached */
	DECISION_STEP,   /* do step */
	DECISION_WAIT,   /* wait for what text says: it happens by itself */
	DECISION_REFUSE, /* rule forbids the next step; text says why, hint what to do */
};

/* Owns its strings and its step. */
struct decision {
	enum decision_kind kind;
	struct step step;   /* DECISION_STEP */
	enum rule rule;     /* DECISION_REFUSE */
	bool is_transient;  /* DECISION_REFUSE: the cause may be an election, a restart or a lost answer: try again for a while */
	char *subject;      /* DECISION_WAIT, DECISION_REFUSE: the pod it is about; NULL: the cluster */
	char *text;         /* DECISION_WAIT: "consul-3: joined, not a voter yet"; DECISION_REFUSE: the reason; DECISION_DONE: NULL */
	char *hint;         /* DECISION_REFUSE: what to type or do; may be NULL */
	bool needs_events; /* Kubernetes' events about subject may say more */
	bool broken;         /* waiting alone will hardly help (an image that cannot be pulled) */
};

#define DECISION_INIT { .step = STEP_INIT }

void plan_next(const struct cluster_state *state, const struct goal *goal, struct decision *ret_decision);
void decision_release(struct decision *decision);

/* The error that a DECISION_REFUSE is: "refused: TEXT (rule: …)", or without one for RULE_NONE, with its hint. Returns -1. */
int decision_refusal(const struct decision *decision, struct err *err);

/*
 * Adds what users should know before they confirm, one line each: leftover claims, an even size, no failure tolerance.
 * Nothing of it stops the plan.
 */
void plan_notes(const struct cluster_state *state, const struct goal *goal, struct strv *list);

/*
 * Changes the state to what is expected after step, for plans that are only shown. After it the state is good for
 * plan_next only.
 */
void plan_predict(struct cluster_state *state, const struct step *step);

/* The same for a template that will be applied with updateStrategy OnDelete: then all pods have an old revision. */
void plan_predict_template(struct cluster_state *state);

/* The same for what a plan waits for: all servers that are starting or stopping have finished. */
void plan_predict_settled(struct cluster_state *state);

/*
 * All steps from the state on, which plan_predict changes: what --dry-run shows. *ret_last is the plan after the last
 * step: DECISION_DONE, or what it would wait for or refuse. The caller owns the steps (steps_release).
 */
struct steps {
	char *waits_for; /* what must happen by itself before the first step; NULL: nothing */
	struct step *items;
	size_t count;
};

#define STEPS_INIT { 0 }

void plan_forward(struct cluster_state *state, const struct goal *goal, struct steps *ret_steps,
		  struct decision *ret_last);
void steps_release(struct steps *steps);

#endif
