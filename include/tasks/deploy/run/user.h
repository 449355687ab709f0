/*
 * tasks/deploy/run/user.h - the only way from a deploy to its user: a question, lines of progress, and events that the
 * user may display. src/cmd/deploy provides the real user, and tests/sim a simulated one. No result of a callback
 * decides what a stage does, except the answer to the question.
 */
#ifndef TASKS_DEPLOY_RUN_USER_H
#define TASKS_DEPLOY_RUN_USER_H

#include "consul/run/goal_run.h"
#include "tasks/deploy/plan/plan.h"
#include "tasks/deploy/run/wait.h"

struct deploy_round;
struct preflight;

enum deploy_event_kind {
	DEPLOY_EVENT_REVIEW,  /* `round` is about to be checked, so its warnings are due. */
	/* `checks` is the result of the preflight checks. `refuses` says whether it stops the run. */
	DEPLOY_EVENT_CHECKS,
	DEPLOY_EVENT_PLAN,    /* `round` has a plan that the user has not seen. */
	DEPLOY_EVENT_ACCESS,  /* `lines` is the plan for the declared clients. */
	DEPLOY_EVENT_TESTED,  /* The API server has tested the objects, and may have sent warnings. */
	DEPLOY_EVENT_STAGE,   /* `stage` of `round` starts. */
	DEPLOY_EVENT_OBJECT,  /* `resource` was applied, with the result `change`. */
	DEPLOY_EVENT_APPLIED, /* No more objects follow for now. */
};

/* All pointers are borrowed, and are NULL unless the kind mentions them. */
struct deploy_event {
	enum deploy_event_kind kind;
	const struct deploy_round *round;
	const struct deploy_stage *stage;
	struct preflight *checks;
	bool refuses;
	const struct strv *lines;
	const char *resource;
	enum apply_change change;
};

struct deploy_user {
	struct approval_user approval;
	struct progress progress;
	struct goal_user goals;            /* Displays the rollouts and the scaling. */
	struct deploy_wait_output waiting; /* Displays a long wait. */
	const char *name;                  /* For example "alice@workstation". */
	bool is_brief; /* The result at the end of the run stands for the objects of a new snapshot schedule. */

	void *context;
	void (*show)(void *context, const struct deploy_event *event);
	/*
	 * Returns the arguments of the user's command as a new string, without the options in the NULL-terminated list
	 * `omitted`, and followed by `added`, which may be NULL.
	 */
	char *(*arguments)(void *context, const char *const *omitted, const char *added);
	/* Calls cluster_open_journal in the user's name. */
	void (*open_journal)(void *context, struct consul_cluster *cluster);
	/* Returns the user's handle for another StatefulSet in the namespace. Only `deploy -f` can have several. */
	struct consul_cluster *(*cluster_of)(void *context, const char *set_name);
};

#endif
