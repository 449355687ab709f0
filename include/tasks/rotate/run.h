/*
 * tasks/rotate/run.h - plans and runs the rotations of one `rotate` command: the tokens, the certificates or the CA,
 * and the gossip key. The functions block. The caller runs them in this order:
 *
 *     rotation_run_find_servers
 *     rotation_run_plan            for the approval (consul/run/approval.h)
 *     rotation_run_execute         with the Lease
 */
#ifndef TASKS_ROTATE_RUN_H
#define TASKS_ROTATE_RUN_H

#include "tasks/rotate/execute.h"
#include "tasks/rotate/token_ops_kube.h"

/* The caller sets the members of the first group, and initializes the others to zero. All pointers are borrowed. */
struct rotation_run {
	struct rotation_kube kube;       /* Its progress receives the steps. */
	const struct progress *messages; /* Receives the warnings of the plans. */
	struct rotation_request request;
	bool rotates_tokens;
	const struct strv *only; /* The values of --only. */
	bool is_dry_run;

	bool is_chart; /* Whether the servers come from HashiCorp's chart. */
	struct rotation_round certificates, gossip_key;
	struct token_round tokens;
	bool has_renewed;    /* Whether this run has finished rotating the certificates, or has reached the pause. */
	bool has_new_tokens; /* The same for the tokens. */
	struct token_rotation_kube token_kube;
	struct strv warnings; /* The warnings that were reported. */
};

void rotation_run_release(struct rotation_run *run);

/* Sets is_chart. Fails with ERR_REFUSED if another tool must perform the rotation. */
int rotation_run_find_servers(struct rotation_run *run, struct err *err) __attribute__((warn_unused_result));

/*
 * Plans all rotations, so that none starts if one is refused. While another run holds the Lease, a refusal is
 * postponed.
 */
int rotation_run_plan(struct rotation_run *run, struct promises *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Adds the promises and risks of the last plan. */
void rotation_run_promises(const struct rotation_run *run, struct promises *ret);

/* After a failure, has_new_tokens and has_renewed say which rotations must not be repeated. */
int rotation_run_execute(struct rotation_run *run, struct err *err) __attribute__((warn_unused_result));

#endif
