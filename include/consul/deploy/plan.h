/*
 * consul/deploy/plan.h - from the wanted and the observed cluster to the ordered list of stages. Pure.
 *
 * `diff`, --dry-run, the preflight checks, the confirmation and the run itself (consul/deploy/execute.h) all use this list. A
 * stage that has had its effect is absent from the next plan, so an interrupted run continues where it stopped.
 */
#ifndef CONSUL_DEPLOY_PLAN_H
#define CONSUL_DEPLOY_PLAN_H

#include "consul/deploy/upgrade.h"
#include "consul/deploy/wanted.h"
#include "consul/plan/volumes.h"

/* The stages in their order, each with the reason for its place. */
enum deploy_stage_kind {
	/* Only the issued certificate shows whether the servers can use it, and no pod starts without it. */
	STAGE_ISSUER,
	/* All other stages need a StatefulSet. A deleted one gets its former pod template, so that no pod restarts. */
	STAGE_RECREATE,
	/* The snapshot needs running servers, and precedes every change to them. */
	STAGE_SNAPSHOT,
	/* A full volume can stop all writes, and most later stages need writes. An expansion stops no server. */
	STAGE_EXPAND,
	/* Kubernetes cannot change a PVC template. The StatefulSet is deleted without its pods, and STAGE_RECREATE follows. */
	STAGE_DELETE_SET,
	/* Volumes are replaced while all servers still have the same settings. The new PVC template exists by now. */
	STAGE_VOLUMES,
	/* Only the stored values show which names to remove, and the next apply replaces those values. */
	STAGE_CERTIFICATE,
	/* A new pod template may mount a file that Secrets of earlier releases do not contain. */
	STAGE_TOKEN_FILE,
	/* The servers need their tokens before the rollout that sets the default ACL policy to deny. */
	STAGE_TOKENS,
	/*
	 * Applies the objects, and replaces the servers one at a time if their template changes. Servers can work together only
	 * if their TLS modes, ACL modes and versions are neighbors, so this stage repeats. Each repetition advances all three
	 * by one step, which needs fewer restarts than a separate rollout for each. The first one applies all other settings.
	 * If it changes the servers' ports, a later one removes the former ports from the objects, if necessary without a restart.
	 */
	STAGE_OBJECTS,
	/* New servers start with the final settings, and never restart. */
	STAGE_SCALE,
	/* Waits until all servers vote. ACLs can be set up only when there is a leader. */
	STAGE_WAIT,
	/* Snapshot jobs use the servers' final image, address and ACLs. */
	STAGE_SCHEDULE,
	/* A renewal needs all servers, and an earlier stage may have repaired one. */
	STAGE_RENEWAL,
};

struct deploy_stage {
	enum deploy_stage_kind kind;
	char *title;            /* "restart the servers to require TLS (step 3 of 3)" */
	bool is_routine;        /* every deploy has this stage, and it is not expected to change anything */
	bool is_final;          /* no plan is needed after this stage, because the final objects are applied by then */
	struct strv writes;     /* the objects that it creates, changes or deletes: "statefulset.apps/consul" */
	struct strv restarts;   /* the servers that it restarts */
	bool is_order_known;    /* restarts is in the expected order; an earlier restart may elect another leader */
	struct strv losses;     /* what applications lose, as sentences */
	unsigned needs;         /* the permissions beyond applying objects: a set of enum preflight_need */
	const char *needs_wait; /* static: why it cannot run with --wait=false; NULL: it can */

	/* STAGE_RECREATE and STAGE_OBJECTS; STAGE_WAIT has only the step. */
	struct deploy_step step;
	struct deploy_objects objects;
	bool replaces_pods;
};

/* What a refusal depends on. */
enum deploy_obstacle {
	OBSTACLE_REQUEST,   /* the request cannot be fulfilled as it is */
	OBSTACLE_SERVERS,   /* a safety rule, with the servers' current state */
	OBSTACLE_TRANSIENT, /* the same, but the cause may be an election or a restart */
};

/* Starts as zeros. */
struct deploy_plan {
	struct deploy_stage *stages;
	size_t count;
	bool differs;           /* a stage changes more than the record */
	struct strv questions;  /* what the user must confirm, as keys that are equal in later plans */
	struct strv warnings;
	struct strv doubts;     /* what may keep new pods from starting, or was not checked */
	struct strv old_claims; /* the UIDs of the PVCs that STAGE_VOLUMES deletes */
	struct upgrade upgrade; /* empty if the image stays. Its refusal also forbids the plan */
	struct err refusal;     /* the first precondition of any stage that is not met */
	enum deploy_obstacle obstacle;
	enum deploy_stage_kind refused;
};

/* Starts as zeros. */
struct deploy_observed {
	struct deploy_existing existing;
	bool has_servers;             /* servers was observed, which happens only if a stage may need it */
	bool is_inspected;            /* servers also has its start blockers and registrations */
	struct cluster_state servers; /* without a live StatefulSet, it has only the PVCs */
	struct volume_spec volume;    /* as wanted; borrowed */
	struct volumes_plan volumes;
	struct start_blockers new_volumes; /* what was not checked for the PVCs that are replaced */
	struct err new_volumes_err;        /* why those PVCs would get no new volume */
};

/* What the run has started so far. Stages whose effect cannot be observed run only once. Starts as zeros. */
struct deploy_history {
	unsigned kinds;    /* a bit for each enum deploy_stage_kind */
	struct strv steps; /* the titles of its STAGE_OBJECTS stages */
	bool has_upgraded; /* one of them had another image */
	bool has_new_tokens; /* the Secrets for ACLs did not exist when the run began */
};

static inline bool deploy_has_started(const struct deploy_history *history, enum deploy_stage_kind kind)
{
	return history->kinds & 1u << kind;
}

/* Returns whether the run has changed the cluster. A requested certificate and a snapshot do not count. */
static inline bool deploy_has_changed(const struct deploy_history *history)
{
	return history->kinds & ~(1u << STAGE_ISSUER | 1u << STAGE_SNAPSHOT | 1u << STAGE_TOKEN_FILE);
}

/*
 * Computes the stages. Fails if no list of stages can be given, and otherwise stores a refusal in the plan. Afterwards,
 * observed->servers is the predicted state. The plan borrows from both clusters. The caller releases ret in either case.
 */
int deploy_plan(const struct deploy_wanted *wanted, struct deploy_observed *observed, const struct deploy_history *history,
		struct deploy_plan *ret, struct err *err) __attribute__((warn_unused_result));
void deploy_plan_release(struct deploy_plan *plan);

/* Fails with the refusal of the plan or of its upgrade, if there is one. */
int deploy_refuse(const struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Returns the first stage of this kind, or NULL. */
struct deploy_stage *deploy_find_stage(const struct deploy_plan *plan, enum deploy_stage_kind kind);

/* Returns the number of servers to scale to, or 0 if the request does not change that number. */
int64_t deploy_new_size(const struct deploy_wanted *wanted, const struct deploy_existing *existing);

/*
 * Judges another image for servers with this state, with --force and --via-versions applied. Without a state, it judges the data
 * that servers of former_image have left. Afterwards, ret->images has the images to deploy, unless ret has a refusal.
 */
int deploy_judge_image(const struct deploy_request *request, const struct cluster_state *state, const char *former_image,
		       const char *image, const struct deploy_history *history, struct upgrade *ret, struct strv *warnings,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Sets *ret_can if the plugin replaces the servers one at a time, because they have or had a leader. Otherwise there is no quorum
 * to keep, and Kubernetes replaces them. ERR_REFUSED: servers run but do not respond, or Kubernetes would erase their data.
 */
int deploy_can_roll(const struct cluster_state *state, bool *ret_can, struct err *err) __attribute__((warn_unused_result));

#endif
