/* tasks/uninstall/execute.h - carries out the plan of `uninstall`. The function blocks. */
#ifndef TASKS_UNINSTALL_EXECUTE_H
#define TASKS_UNINSTALL_EXECUTE_H

#include "tasks/uninstall/plan.h"

/* The executor accesses the cluster and the user only through these operations. The simulation has its own. */
struct uninstall_ops {
	void *context;
	/* Writes plan->set to the record ConfigMap. If has_stopped is true, also records when the servers stopped. */
	int (*save_record)(void *context, bool has_stopped, struct err *err);
	/* Keeps a copy of plan->schedule for the next `snapshot schedule`. */
	int (*save_schedule)(void *context, struct err *err);
	/* Makes sure that Kubernetes does not delete the PVCs together with the StatefulSet. */
	int (*keep_claims)(void *context, struct err *err);
	/* Deletes the object if it still has its UID. If is_alone is true, the objects that it owns stay. */
	int (*delete_object)(void *context, const struct uninstall_object *object, bool is_alone, struct err *err);
	/* Deletes the server pods that have no owner, and waits until all server pods have terminated. */
	int (*stop_pods)(void *context, struct err *err);
	/* Deletes the ControllerRevisions that have no owner. A later cluster would adopt them as its own history. */
	int (*delete_revisions)(void *context, struct err *err);
	void (*warn)(void *context, const char *text, const struct err *cause);
};

/* The caller must hold the Lease, and the plan must have passed uninstall_plan_check. */
int uninstall_execute(const struct uninstall_ops *ops, const struct uninstall_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

#endif
