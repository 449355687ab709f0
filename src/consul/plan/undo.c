#include "consul/plan/undo.h"

void undo_storage_release(struct undo_storage *storage)
{
	err_release(&storage->unread);
	stored_list_release(&storage->surplus);
	storage->exists = false;
}

enum undo_way undo_decide(const struct undo_options *options, const struct undo_storage *storage, bool is_irreversible)
{
	if (options->file)
		return UNDO_FILE;
	if (!is_irreversible)
		return UNDO_NEEDLESS;
	if (options->is_waived)
		return UNDO_WAIVED;
	return storage->exists ? UNDO_STORAGE : UNDO_IMPOSSIBLE;
}

int undo_refuse(const struct undo_storage *storage, const char *step, struct err *err)
{
	const char *reason = "the cluster has no snapshot schedule";

	if (err_is_set(&storage->unread))
		reason = storage->unread.message;
	err_set(err, ERR_REFUSED, "%s cannot be undone without a copy of the data, and no copy can be saved: %s", step,
	        reason);
	return err_set_cause(err, ERR_CAUSE_OPTION, "snapshot");
}

int undo_refuse_without_leader(const char *step, struct err *err)
{
	err_set(
	    err, ERR_REFUSED,
	    "%s cannot be undone without a copy of the data, and no copy can be saved: no server reports that it is "
	    "the leader",
	    step);
	return err_set_cause(err, ERR_CAUSE_OPTION, "no-undo");
}
