/*
 * tasks/rotate/execute.h - observes a cluster for a rotation, and carries out the plan (tasks/rotate/plan.h). No
 * server restarts. After an interruption at any point, the next run continues. The functions block.
 *
 * Reloading a server requires the ACL permission agent:write, and the gossip key requires keyring:write.
 */
#ifndef TASKS_ROTATE_EXECUTE_H
#define TASKS_ROTATE_EXECUTE_H

#include "tasks/rotate/ops.h"
#include "tasks/rotate/plan.h"

/* This struct holds one rotation. It must be zero-initialized, and must not be moved. */
struct rotation_round {
	struct rotation_observed observed;
	struct rotation_plan plan;

	/* rotation_execute sets these members. */
	bool has_written;   /* A Secret or the keyring may have changed. */
	bool is_paused;     /* The servers trust both CAs, and still use the old one. */
	bool is_unrecorded; /* The user may not annotate the StatefulSet, so the next run does not know of the pause. */
};

void rotation_round_release(struct rotation_round *round);

/*
 * Observes the cluster and plans the rotation, without changing anything. The result replaces the contents of `round`,
 * which borrows from the request. The caller releases `round` even after a failure.
 */
int rotation_prepare(const struct rotation_ops *ops, const struct rotation_request *request, struct rotation_round *round,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Records the intent, performs the steps up to the end or the pause, and updates the record. The caller must have held
 * the Lease since rotation_prepare. Fails with ERR_TIMEOUT if a server does not load its certificate.
 */
int rotation_execute(const struct rotation_ops *ops, struct rotation_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
