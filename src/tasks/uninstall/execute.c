#include "tasks/uninstall/execute.h"

#include "consul/definition/record_configmap.h"
#include "util/mem.h"

/* A user with an outdated RBAC role may not be allowed to write the record, so that is not an error. */
/* Another attempt would be rejected too, so such an error must not prevent the uninstallation. */
static bool is_rejection(const struct err *failure)
{
	return failure->kind == ERR_FORBIDDEN || failure->kind == ERR_REFUSED || failure->kind == ERR_INVALID;
}

static int save_record(const struct uninstall_ops *ops, const struct uninstall_plan *plan, bool *ret_is_recorded,
                       struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!plan->set || plan->request.deletes_data)
		return 0;
	*ret_is_recorded =
	    record_is_current(plan->record, plan->set) || ops->save_record(ops->context, false, &failure) == 0;
	if (*ret_is_recorded)
		return 0;
	if (!is_rejection(&failure))
		return err_move(err, &failure);
	ops->warn(ops->context, "the cluster's settings were not recorded, so you must pass them to the next deploy",
	          &failure);
	return 0;
}

static int save_schedule(const struct uninstall_ops *ops, const struct uninstall_plan *plan, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!plan->schedule || uninstall_deletes(&plan->request, PART_BACKUPS) ||
	    ops->save_schedule(ops->context, &failure) == 0)
		return 0;
	if (!is_rejection(&failure))
		return err_move(err, &failure);
	ops->warn(ops->context,
	          "the schedule's settings were not recorded, so you must pass them to the next `snapshot schedule`",
	          &failure);
	return 0;
}

/*
 * Deletes the StatefulSet, and waits for its pods. The wait also protects PVCs that are used by pods that `deploy` did
 * not create: those pods keep running, so the wait times out before any PVC is deleted.
 */
static int stop_servers(const struct uninstall_ops *ops, const struct uninstall_plan *plan, struct err *err)
{
	const bool protects_claims = plan->owns_claims && !plan->request.deletes_data;

	if (protects_claims && ops->keep_claims(ops->context, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, plan->objects, plan->count)
		if (object->kind->resource == KUBE_STATEFULSETS &&
		    ops->delete_object(ops->context, object, protects_claims, err) < 0)
			return -1;
	return ops->stop_pods(ops->context, err);
}

int uninstall_execute(const struct uninstall_ops *ops, const struct uninstall_plan *plan, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	bool is_recorded = false;

	if (save_record(ops, plan, &is_recorded, err) < 0 || save_schedule(ops, plan, err) < 0 ||
	    stop_servers(ops, plan, err) < 0)
		return -1;
	/* If the record was not saved, keep the ControllerRevisions: the next deploy reads its settings there. */
	if ((is_recorded || plan->request.deletes_data) && ops->delete_revisions(ops->context, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, plan->objects, plan->count) {
		const bool is_deleted = object->is_deleted || (object->is_outdated && !is_recorded);

		if (is_deleted && object->kind->resource != KUBE_STATEFULSETS &&
		    ops->delete_object(ops->context, object, false, err) < 0)
			return -1;
	}
	/* The next deploy also works without the time at which the servers stopped. */
	if (!is_recorded || ops->save_record(ops->context, true, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (!is_rejection(&failure))
		ops->warn(ops->context, "the time at which the servers stopped was not recorded", &failure);
	return 0;
}
