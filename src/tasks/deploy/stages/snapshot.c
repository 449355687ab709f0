#include "tasks/deploy/stages/snapshot.h"

/* If the files of `deploy -f` have several StatefulSets, each further file gets its StatefulSet's name as a suffix. */
static char *file_for(const struct deploy_run *run, const char *set_name)
{
	const char *file = run->request.undo.file;

	return file && run->saved_sets.count > 0 ? xasprintf("%s.%s", file, set_name) : xstrdup_null(file);
}

int deploy_save_snapshot(struct deploy_run *run, const char *set_name, const struct deploy_undo *undo,
                         const struct undo_storage *storage, struct err *err)
{
	_cleanup_free_ char *file = file_for(run, set_name), *image = NULL, *shown = NULL;

	if (deploy_check_undo(undo, storage, NULL, err) < 0)
		return -1;
	if (run->effects->save_copy(run, deploy_cluster(run, set_name), file, &image, err) < 0)
		return -1;
	strv_add(&run->saved_sets, set_name);
	if (!undo->is_irreversible)
		return 0;
	run->has_irreversible_step = true;
	shown = str_visible(image ? image : "the current version", 0);
	progress_print(&run->user.progress, "to return to %s with this copy, see: kubectl consul explain upgrade",
	               shown);
	return 0;
}
