/*
 * consul/model/unfinished.h - the changes that have started and not finished, and what a command may do beside them.
 * Pure.
 *
 * A command records its intent in an annotation of the StatefulSet before its first change (consul/model/labels.h).
 * Only this module interprets those annotations. They say what was wanted. The planners derive the next step from the
 * objects and the servers.
 */
#ifndef CONSUL_MODEL_UNFINISHED_H
#define CONSUL_MODEL_UNFINISHED_H

#include "kube/config/printed_command.h"
#include "util/err.h"
#include "util/json.h"
#include "util/option.h"

struct cluster_state;

/* If several changes are unfinished, the user must finish them in this order. */
enum unfinished_kind {
	UNFINISHED_TOKENS,  /* Consul is missing tokens that the Secrets contain. This kind is observed, not recorded. */
	UNFINISHED_RESTORE, /* The journal records this kind, because the servers may have no StatefulSet. */
	UNFINISHED_DEPLOY,  /* `deploy`, `upgrade` or a rollback */
	UNFINISHED_RESTART, /* `restart` has overridden the update partition. */
	UNFINISHED_CERTIFICATE,
	UNFINISHED_CA,
	UNFINISHED_GOSSIP_KEY,
	UNFINISHED_TOKEN_ROTATION,
	UNFINISHED_KINDS,
};

/* Only the Secrets show the phases PLANNED and PAST_PAUSE. Without them, such a rotation counts as STARTED. */
enum unfinished_phase {
	UNFINISHED_ABSENT,
	UNFINISHED_PLANNED,    /* Only the intent was written. */
	UNFINISHED_STARTED,    /* The run is in progress, or was interrupted. */
	UNFINISHED_PAUSED,     /* The run has stopped, so that the user can update the clients. */
	UNFINISHED_PAST_PAUSE, /* The old CA is no longer in use, so a pause would protect no client. */
	UNFINISHED_UPLOADED,   /* Consul has confirmed the upload of a restore. */
};

/* Each member applies to the kinds that its comment names. */
struct unfinished_goal {
	bool is_rollback;               /* DEPLOY */
	bool enables_tls, disables_tls; /* DEPLOY: the pod template does not have the final TLS mode yet. */
	bool ends_without_tls;          /* DEPLOY: clients must be set up without TLS, even if servers still offer it. */
	bool denies;                    /* DEPLOY: the default ACL policy has yet to become "deny". */
	char revision[128];             /* DEPLOY: the ControllerRevision that a rollback restores exactly, or "". */
	bool has_own_ca;                /* CA: the user has passed the new CA. */
	char replaced_ca[65];           /* CA: the fingerprint of the old CA, or "" if it was not recorded. */
	char snapshot[256];             /* RESTORE: the operand, or "" if it is unknown. */
	enum tristate restores_acls;    /* RESTORE: the value of --restore-acls. */
	char id[33];                    /* TOKEN_ROTATION: a random text, from which the new accessor IDs follow. */
	char only[1024];                /* TOKEN_ROTATION: the sorted items of --only with commas, or "" for all tokens. */
	char replaced_recovery[33];     /* TOKEN_ROTATION: the fingerprint of the old recovery token, or "". */
	bool has_gossip_key;            /* TOKEN_ROTATION: its first run also replaced the gossip key. */
	int64_t paused_at;              /* TOKEN_ROTATION: when the clients' new tokens were ready, or 0. */
};

struct unfinished_change {
	enum unfinished_kind kind;
	enum unfinished_phase phase;
	struct unfinished_goal goal;
	enum tristate wants_pause; /* TRISTATE_UNSET if the intent was not recorded. */

	bool has_applied;    /* DEPLOY: the run has changed the StatefulSet. A run can pause before its first change. */
	bool has_later_run;  /* DEPLOY: another run has changed the values since the pause. */
	bool lacks_https;    /* DEPLOY: the first rollout of TLS is incomplete, so a server may have no HTTPS port. */
	bool blocks_servers; /* TOKENS: the followers do not become ready. */
	bool lacks_management_token; /* TOKENS: the leader does not recognize the token that the plugin has found. */
};

/* This is plain data. A zero-initialized struct has no change. */
struct unfinished_changes {
	struct unfinished_change of[UNFINISHED_KINDS];
};

/* Decodes the annotations of a StatefulSet, which may be NULL. */
struct unfinished_changes unfinished_changes_of(const cJSON *set);

/* Returns the entry UNFINISHED_DEPLOY of unfinished_changes_of. */
struct unfinished_change unfinished_deploy_of(const cJSON *set);

/* Sets the entry UNFINISHED_TOKENS of state->unfinished from the servers' responses. */
void unfinished_observe_tokens(struct cluster_state *state);

/* Sets the entry UNFINISHED_RESTORE of state->unfinished from state->runs and state->lineage. */
void unfinished_observe_restore(struct cluster_state *state);

static inline bool unfinished_has(const struct unfinished_changes *changes, enum unfinished_kind kind)
{
	return changes->of[kind].phase != UNFINISHED_ABSENT;
}

/* Returns the value of the annotation that records a rotation, as a new string. */
char *unfinished_rotation_mark(const struct unfinished_change *change) __attribute__((warn_unused_result));

/* --------------------------------------------------------------------------------------------- deciding */

enum requested_change {
	REQUESTED_DEPLOY,
	REQUESTED_SERVERS, /* Stop or add a server, while waiting for the other servers to be ready. */
	REQUESTED_RENEWAL, /* `deploy` issues a server certificate, or makes the servers load it. */
	REQUESTED_CERTIFICATE,
	REQUESTED_CA,
	REQUESTED_GOSSIP_KEY,
	REQUESTED_TOKENS,
	REQUESTED_MACHINE,       /* Copy the gossip key to a machine. */
	REQUESTED_CHART_UPGRADE, /* The user upgrades the release of HashiCorp's chart, which runs its hooks. */
};

struct change_request {
	enum requested_change kind;

	/* These members describe REQUESTED_DEPLOY. */
	bool is_rollback;
	bool names_tls, names_policy; /* The request specifies the setting, with any value. */
	bool changes_values, changes_volumes;

	bool is_on_chart;  /* REQUESTED_CERTIFICATE */
	bool forbids_pause; /* REQUESTED_CA and REQUESTED_TOKENS: the user has passed --pause=false. */
	const char *only;   /* REQUESTED_TOKENS: as in struct unfinished_goal. NULL stands for all tokens too. */
};

enum unfinished_answer {
	UNFINISHED_RUN_BESIDE,        /* Do the request, and leave the change as it is. */
	UNFINISHED_CONTINUE,          /* The request continues, reverses or replaces the change. */
	UNFINISHED_CONTINUE_TO_PAUSE, /* The request continues the change, and must stop at the change's pause. */
	UNFINISHED_REFUSE,
};

/* Returns UNFINISHED_RUN_BESIDE if the change is absent. */
enum unfinished_answer unfinished_decide(const struct unfinished_change *change, const struct change_request *request);

/* Returns the first change that refuses the request, or NULL. */
const struct unfinished_change *unfinished_obstacle(const struct unfinished_changes *changes,
						    const struct change_request *request);

/*
 * Fails with ERR_REFUSED if a change refuses the request. The hint has the command that resumes that change. `action`
 * completes the sentence "cannot ...".
 */
int unfinished_check(const struct unfinished_changes *changes, const struct change_request *request,
		     const char *action, struct command_target target, struct err *err) __attribute__((warn_unused_result));

/* Sets the hint of an error to the command that resumes the change, unless the change is absent. Returns -1. */
int unfinished_hint(const struct unfinished_change *change, struct command_target target, struct err *err);

/* Returns the plugin's arguments that resume the change, such as "deploy --tls", as a new string. */
char *unfinished_resume_arguments(const struct unfinished_change *change) __attribute__((warn_unused_result));

/* Returns the arguments that restore a snapshot, as a new string. An empty operand becomes the placeholder FILE. */
char *unfinished_restore_arguments(const char *operand, enum tristate restores_acls) __attribute__((warn_unused_result));

/* Returns a clause such as "a rotation of the CA is paused", as a new string. */
char *unfinished_describe(const struct unfinished_change *change) __attribute__((warn_unused_result));

/* Returns what a deploy with a pause changes: "TLS", "the default ACL policy", or both. The string is static. */
const char *unfinished_pause_subject(const struct unfinished_change *change);

#endif
