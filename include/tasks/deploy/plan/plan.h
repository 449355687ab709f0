/*
 * tasks/deploy/plan/plan.h - computes the ordered list of stages from the wanted cluster and the observed cluster. The
 * functions send no requests.
 *
 * `diff`, --dry-run, the preflight checks, the confirmation and the run itself (tasks/deploy/execute.h) all use this
 * list. A stage that has taken effect is absent from the next plan, so an interrupted run continues where it stopped.
 */
#ifndef TASKS_DEPLOY_PLAN_PLAN_H
#define TASKS_DEPLOY_PLAN_PLAN_H

#include "consul/plan/upgrade.h"
#include "tasks/deploy/want/wanted.h"
#include "consul/plan/volumes.h"

/* The stages run in this order. Each comment gives the reason for the position of its stage. */
enum deploy_stage_kind {
	/*
	 * The certificate is requested from the issuer first, because no pod starts without the certificate. Also, the
	 * certificate cannot be checked until it has been issued.
	 */
	STAGE_ISSUER,
	/*
	 * All later stages need a StatefulSet. If its pods still exist, a deleted StatefulSet is recreated with its
	 * former pod template, so that no pod restarts.
	 */
	STAGE_RECREATE,
	/*
	 * This stage creates the ACL tokens that an interrupted deploy or a loss of data has left missing. Without them,
	 * no follower becomes ready, so every later stage that waits for the servers would wait forever.
	 */
	STAGE_MISSING_TOKENS,
	/*
	 * The snapshot needs running servers, and must be saved before any server is changed. It is the user's file, or the
	 * undo copy for a change of the minor version. If --via-versions first finishes an interrupted step, the undo copy
	 * follows that step, because the servers may have no leader until then.
	 */
	STAGE_SNAPSHOT,
	/*
	 * Volumes are expanded early, because a full volume can stop all writes, and most later stages need writes. An
	 * expansion does not stop any server.
	 */
	STAGE_EXPAND,
	/*
	 * Kubernetes does not allow changes to a StatefulSet's PVC template. This stage therefore deletes the
	 * StatefulSet but keeps its pods. STAGE_RECREATE then creates the StatefulSet with the new PVC template.
	 */
	STAGE_DELETE_SET,
	/*
	 * Volumes are replaced before the rollouts, while all servers still have the same settings. Earlier stages have
	 * already put the new PVC template in place. After a failed rollout, one STAGE_OBJECTS precedes all volume
	 * stages, so that the servers get a pod template that works.
	 */
	STAGE_VOLUMES,
	/*
	 * This stage changes the DNS names and addresses in the server certificate. It must precede STAGE_OBJECTS,
	 * because that stage overwrites the values stored on the StatefulSet. The old values are needed to determine
	 * which names to remove. If the StatefulSet exists, this stage also renews a server certificate that expires
	 * soon.
	 */
	STAGE_CERTIFICATE,
	/*
	 * This stage adds the key MANIFEST_AGENT_FILE_1_11 to an ACL Secret that an earlier release created. It
	 * precedes the rollouts, because a new pod template may mount that key.
	 */
	STAGE_TOKEN_FILE,
	/*
	 * This stage creates the servers' ACL tokens. It directly follows the rollout that enables ACLs, because a server
	 * cannot publish its services while Consul does not know its token. The tokens must also exist before a rollout
	 * sets the default ACL policy to deny.
	 */
	STAGE_TOKENS,
	/*
	 * This stage applies the objects. If the pod template changes, the stage also replaces the servers one at a
	 * time.
	 *
	 * Servers can work together only if their TLS modes, ACL modes and versions are at most one step apart. A
	 * larger change therefore repeats this stage. Each repetition advances the TLS mode, the ACL mode and the
	 * version together, which needs fewer restarts than changing them separately. The default policy "deny" waits
	 * for the last TLS mode, so that the user updates the clients only once, before that repetition.
	 *
	 * The first repetition also applies all other settings. If those settings change the servers' ports, a later
	 * repetition removes the old ports from the objects. If no later repetition is planned, one is added that
	 * restarts no server. In the same way, a single server gets server_rejoin_age_max only after the pod with an
	 * older Consul is gone.
	 */
	STAGE_OBJECTS,
	/* Scaling follows the rollouts, so that new servers start with the final settings and do not need a restart. */
	STAGE_SCALE,
	/* This stage waits until all servers are voters. It also sets up ACLs, which requires a leader. */
	STAGE_WAIT,
	/*
	 * This stage replaces a gossip key that anyone could read before the default ACL policy became "deny". The
	 * policy must be in force, or the new key could be read too. The rotation also needs all agents to be members.
	 */
	STAGE_GOSSIP_KEY,
	/*
	 * The snapshot schedule is applied after the changes to the servers, because its jobs use the servers' final
	 * image, address and ACLs.
	 */
	STAGE_SCHEDULE,
	/*
	 * This stage renews the certificates that are due and that STAGE_CERTIFICATE does not renew. It runs late
	 * because a renewal needs all servers to work, and an earlier stage might repair a broken server.
	 */
	STAGE_RENEWAL,
	/*
	 * The declared clients come last, because their Secrets and the agents' manifest follow from the servers' final
	 * settings and CA. A client that fails then also holds up nothing that the servers need.
	 */
	STAGE_ACCESS,
};

struct deploy_stage {
	enum deploy_stage_kind kind;
	char *title;            /* "restart the servers to require TLS (step 3 of 3)" */
	bool is_routine;        /* Whether the stage is hidden from the user, because it is not expected to change anything. */
	/*
	 * True for the last STAGE_OBJECTS and for all stages after it. These stages run in sequence, and no new plan is
	 * computed between them.
	 */
	bool is_final;
	struct strv writes;     /* The objects that it creates, changes or deletes: "statefulset.apps/consul" */
	struct strv restarts;   /* The servers that it restarts. */
	/*
	 * Whether `restarts` is in the predicted order. The actual order may differ, because each restart can affect
	 * which server is next.
	 */
	bool is_order_known;
	struct strv losses;     /* Sentences that describe the effects on applications. */
	struct strv notes;      /* Sentences with explanations and general advice. */
	unsigned needs;         /* Additional permissions, as a bit mask of enum preflight_need. */
	const char *needs_wait; /* Why the stage cannot run with --wait=false (static), or NULL if it can. */

	/*
	 * The following members are set for STAGE_RECREATE and STAGE_OBJECTS. STAGE_WAIT uses only the member `step`.
	 */
	struct deploy_step step;
	struct deploy_objects objects;
	bool replaces_pods;

	/* The following members describe clients that can be updated before the stage, but have not been. */
	bool cuts_off_clients;    /* The stage is known to cut off a client. */
	bool may_cut_off_clients; /* It is unknown whether some client works afterward. */
	bool pauses;              /* The run stops before this stage. */
};

/*
 * Describes the cause of a refusal. The causes are ordered from the least likely to the most likely to go away on its
 * own.
 */
enum deploy_obstacle {
	OBSTACLE_REQUEST,   /* The request cannot be fulfilled as it is. */
	OBSTACLE_SERVERS,   /* A safety rule forbids the stage in the servers' current state. */
	OBSTACLE_TRANSIENT, /* Like OBSTACLE_SERVERS, but the cause may be an election or a restart. */
};

/* Describes how the data is saved before the servers change. */
struct deploy_undo {
	enum undo_way way;
	bool is_irreversible; /* The run may change the minor version. */
	bool is_deferred;     /* The next rollout only finishes an interrupted step, so the copy follows it. */
};

/* A plan is the ordered list of stages, with its warnings and its refusal. The struct must be zero-initialized. */
struct deploy_plan {
	struct deploy_stage *stages;
	size_t count;
	bool differs;           /* True if a stage changes anything other than the record ConfigMap. */
	struct promises promises; /* An entry keeps its subject in later plans. */
	struct strv warnings;
	struct strv risks; /* Sentences about outages and weaker security, in addition to the losses of the stages. */
	bool knows_clients;       /* The clients were observed, because a stage changes TLS or ACLs. */
	struct strv client_steps; /* The lines that tell how to update those clients. */
	/* Warnings about problems that might keep new pods from starting, and about checks that were skipped. */
	struct strv doubts;
	struct strv old_claims; /* The UIDs of the PVCs that STAGE_VOLUMES deletes. */
	struct upgrade upgrade; /* The version change, or empty if the image is unchanged. If it is refused, so is the plan. */
	struct deploy_undo undo;
	struct err refusal;     /* Why a stage cannot run. If there are several reasons, the most permanent one. */
	enum deploy_obstacle obstacle;
	enum deploy_stage_kind refused;
};

/* This struct holds everything that was observed for one plan. It must be zero-initialized. */
struct deploy_observed {
	struct deploy_existing existing;
	bool has_servers;             /* Whether the servers were observed. They are observed only if a stage may need them. */
	/* Whether `servers` also contains the results of the effect `inspect` (tasks/deploy/run/effects.h). */
	bool is_inspected;
	struct cluster_state servers; /* Contains only the PVCs if there is no live StatefulSet. */
	struct undo_storage storage;  /* Read only if deploy_may_need_storage returns true. */
	struct volume_spec volume;    /* The wanted size and class (borrowed), if the request specifies either. */
	struct volumes_plan volumes;
	/*
	 * The result of checking whether new volumes can be created for the PVCs that will be replaced. It also lists
	 * the checks that could not be run.
	 */
	struct start_blockers new_volumes;
	struct err new_volumes_err;        /* Why deleted PVCs could not be recreated with new volumes. */
};

/*
 * The history records the stages that the run has started, so that stages whose effect cannot be observed run only
 * once. The struct must be zero-initialized.
 */
struct deploy_history {
	unsigned kinds;    /* A bit for each enum deploy_stage_kind. */
	struct strv steps; /* The titles of the started STAGE_OBJECTS stages. */
	bool has_upgraded; /* One of those stages changed the image. */
	bool has_paused;   /* The run has reached the pause of an interrupted run. */
	bool has_new_tokens; /* The Secrets for ACLs did not exist when the run began. */
};

static inline bool deploy_has_started(const struct deploy_history *history, enum deploy_stage_kind kind)
{
	return history->kinds & 1u << kind;
}

/*
 * Returns whether the run has changed the cluster. Requesting a certificate, creating missing tokens, saving a snapshot
 * and adding a file to the ACL Secret (STAGE_TOKEN_FILE) are not considered changes.
 */
static inline bool deploy_has_changed(const struct deploy_history *history)
{
	return history->kinds &
	       ~(1u << STAGE_ISSUER | 1u << STAGE_MISSING_TOKENS | 1u << STAGE_SNAPSHOT | 1u << STAGE_TOKEN_FILE);
}

/*
 * Computes the stages. Fails only if no list of stages can be computed. If a stage is not allowed, the function
 * succeeds and stores the refusal in the plan. Afterwards, observed->servers holds the predicted state. The plan
 * borrows from wanted and observed. The caller releases ret even after a failure.
 */
int deploy_plan(const struct deploy_wanted *wanted, struct deploy_observed *observed, const struct deploy_history *history,
		struct deploy_plan *ret, struct err *err) __attribute__((warn_unused_result));
void deploy_plan_release(struct deploy_plan *plan);

/*
 * Fails if the plan contains a refusal, either of the Consul upgrade (plan->upgrade.refusal) or of another change
 * (plan->refusal). The error describes that refusal.
 */
int deploy_refuse(const struct deploy_plan *plan, struct err *err) __attribute__((warn_unused_result));

/* Adds a risk for each setting that is removed or overwritten. An entry of `losses` names an object and its field. */
void deploy_add_losses(const struct strv *losses, struct promises *ret);

/* Returns the first stage of this kind, or NULL. */
struct deploy_stage *deploy_find_stage(const struct deploy_plan *plan, enum deploy_stage_kind kind);

/* Returns the number of servers to scale to, or 0 if the request does not change that number. */
int64_t deploy_new_size(const struct deploy_wanted *wanted, const struct deploy_existing *existing);

/*
 * Checks whether the servers in `state` can switch to `image`, taking --force and --via-versions into account. If
 * `state` is NULL, checks instead whether `image` can use the data left by servers that ran `former_image`. If the
 * change is refused, ret->refusal holds the reason. Otherwise, ret->images lists the images to deploy, as described in
 * struct upgrade.
 */
int deploy_judge_image(const struct deploy_request *request, const struct cluster_state *state, const char *former_image,
		       const char *image, const struct deploy_history *history, struct upgrade *ret, struct strv *warnings,
		       struct err *err) __attribute__((warn_unused_result));

/* Returns whether the plan can depend on observed->storage. */
bool deploy_may_need_storage(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
			     const struct deploy_history *history);

/*
 * Decides how the data is saved before the servers get `image`. `steps` is the member `images` of struct upgrade. For
 * `state` and data_image, see upgrade_is_irreversible.
 */
struct deploy_undo deploy_decide_undo(const struct deploy_request *request, const struct undo_storage *storage,
				      const struct cluster_state *state, const char *data_image,
				      const char *image, const struct strv *steps);

/* Fails with ERR_REFUSED if an undo copy is needed and cannot be saved. Without a `state`, a leader is assumed. */
int deploy_check_undo(const struct deploy_undo *undo, const struct undo_storage *storage,
		      const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/*
 * Fails with ERR_REFUSED if `image` needs an undo copy of the data that a deleted StatefulSet has left. This is for
 * `deploy -f`, which cannot first start the servers with `data_image`.
 */
int deploy_check_undo_of_former(const struct deploy_request *request, const char *data_image, const char *image,
				struct err *err) __attribute__((warn_unused_result));

/* Returns the title of STAGE_SNAPSHOT, or NULL if nothing is saved. The string is static. */
const char *deploy_undo_title(const struct deploy_undo *undo);

/*
 * Decides whether the plugin or Kubernetes replaces the server pods. If the cluster has a leader or had one earlier,
 * sets *ret_can to true, and the plugin replaces the pods one at a time. Otherwise, sets *ret_can to false: there is no
 * quorum to protect, so Kubernetes can replace the pods. In that second case, fails with ERR_REFUSED if a running
 * server that is not in a crash loop does not respond, or if replacing a pod would erase its data.
 */
int deploy_can_roll(const struct cluster_state *state, bool *ret_can, struct err *err) __attribute__((warn_unused_result));

#endif
