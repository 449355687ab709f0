/*
 * tasks/rotate/token_plan.h - plans a rotation of the ACL tokens, and derives its next step. Pure.
 *
 * For each holder (tasks/rotate/holders.h), the steps are:
 *   1. Record the fingerprints of the old secrets, so that no repair creates them again.
 *   2. Create the new token, and check that Consul accepts it.
 *   3. Write it to the holder's Secret, and record it as the client's current token.
 *   4. Load it into the running servers and agents, or pause so that the user can hand it out.
 *   5. Record the old tokens as revoked, delete them, and check that Consul refuses them.
 *
 * A token with acl = "write" can read all other tokens. The privileged holders therefore complete all steps before any
 * other token is created, and never wait for a pause. Workloads and machines are exempt, because they must keep working.
 */
#ifndef TASKS_ROTATE_TOKEN_PLAN_H
#define TASKS_ROTATE_TOKEN_PLAN_H

#include "consul/plan/promise.h"
#include "tasks/rotate/holders.h"

/* All pointers are borrowed. */
struct token_rotation_request {
	const struct strv *only; /* The values of --only. */
	enum tristate pause;
	const char *caller; /* The token with which the run starts. Secret. */
	bool has_gossip_key; /* The run also replaces the gossip key, as a lockout does. */
};

/* The struct must be zero-initialized, and owns its members. */
struct token_rotation_plan {
	struct unfinished_change intent; /* The change to record before the first step. */
	bool is_resumed;
	bool pauses;        /* The run stops before it revokes the tokens that users must replace. */
	bool follows_pause; /* The user has had the chance to replace them. */
	struct promises promises;
	struct strv warnings;
	struct strv replaced; /* The holders that get a new token, as phrases. */
	struct strv steps;    /* The lines that tell the user how to hand out the new tokens. */
};

void token_rotation_plan_release(struct token_rotation_plan *plan);

/*
 * Checks the request against the state, and sets plan->intent and plan->is_resumed. A new rotation gets the ID `new_id`.
 * Fails with ERR_USAGE or ERR_REFUSED.
 */
int token_rotation_begin(const struct token_rotation_request *request, const struct cluster_state *state,
			 const char *new_id, struct token_rotation_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Completes the plan with the holders of plan->intent.goal. Fails with ERR_REFUSED or ERR_NOT_FOUND. */
int token_rotation_plan(const struct token_rotation_request *request, const struct cluster_state *state,
			const struct token_facts *facts, const struct holders *holders, struct token_rotation_plan *plan,
			struct err *err) __attribute__((warn_unused_result));

/* Adds a line for each valid management token that belongs to none of the holders, and is not in the servers' Secret. */
void token_rotation_list_managers(const struct token_facts *facts, const struct holders *holders, const char *own,
				  struct strv *ret_lines);

/* Adds lines about the tokens that HashiCorp's chart has created, if the servers come from it. */
void token_rotation_list_chart(const struct cluster_state *state, const struct token_facts *facts, struct strv *ret_lines);

/* ---------------------------------------------------------------------------------------------- the steps */

/* What this run has done that no later observation shows. The struct must be zero-initialized. */
struct token_progress {
	struct strv proven; /* The accessor IDs of the new tokens that Consul has accepted, sorted. */
	bool has_loaded_servers, has_loaded_agents;
};

enum token_step_kind {
	TOKEN_STEP_RECORD, /* Replace the record's data. */
	TOKEN_STEP_WRITE,  /* Create the new tokens, or correct their permissions. */
	TOKEN_STEP_PROVE,
	TOKEN_STEP_STORE,
	TOKEN_STEP_LOAD_SERVERS,
	TOKEN_STEP_LOAD_AGENTS,
	TOKEN_STEP_REVOKE, /* Delete the holders' old tokens. */
	TOKEN_STEP_DONE,   /* The rotation is complete, or has reached its pause. */
};

/* The struct must be zero-initialized. */
struct token_step {
	enum token_step_kind kind;
	cJSON *data;             /* For TOKEN_STEP_RECORD. */
	struct holder **holders; /* For the steps WRITE, PROVE, STORE and REVOKE. They point into the list. */
	size_t count;
};

void token_step_release(struct token_step *step);

/* Computes the next step. The function changes the entries of facts->record, so the facts must be read again afterward. */
void token_rotation_next(const struct token_rotation_plan *plan, const struct token_progress *progress,
			 struct token_facts *facts, const struct holders *holders, struct token_step *ret);

/*
 * Computes the next step that revokes the management tokens that a reset of the ACL bootstrap has replaced. `management`
 * is the holder of that token. The step is RECORD, REVOKE or DONE.
 */
void token_rotation_next_after_reset(struct token_facts *facts, struct holder *management, struct token_step *ret);

/* Returns whether the holder of the recovery token still has the token that the rotation replaces, or none. */
bool token_rotation_has_old_recovery(const struct unfinished_goal *goal, const struct token_facts *facts,
				     const struct holder *holder);

/* Returns whether the holder's Secret has its new token. A holder without a Secret needs the record instead. */
bool token_rotation_is_handed_out(const struct unfinished_goal *goal, const struct token_facts *facts,
				  const struct holder *holder);

#endif
