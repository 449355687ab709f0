#include "tasks/deploy/run/run.h"

#include "util/format.h"

/*
 * STEP_MS is the time allowed for reading or testing all objects. OBJECT_MS is added for each object in the user's
 * files.
 */
#define STEP_MS   ((int64_t)60 * 1000)
#define OBJECT_MS ((int64_t)250)

void deploy_round_release(struct deploy_round *round)
{
	struct deploy_observed *observed = &round->observed;

	deploy_plan_release(&round->plan);
	deploy_wanted_release(&round->wanted);
	deploy_existing_release(&observed->existing);
	cluster_state_release(&observed->servers);
	volumes_plan_release(&observed->volumes);
	start_blockers_release(&observed->new_volumes);
	err_release(&observed->new_volumes_err);
	undo_storage_release(&observed->storage);
	*round = (struct deploy_round){ 0 };
}

void deploy_run_release(struct deploy_run *run)
{
	declaration_release(&run->clients);
	strv_release(&run->access_steps);
	strv_release(&run->unchecked);
	strv_release(&run->history.steps);
	apply_list_release(&run->files);
	strv_release(&run->sets);
	strv_release(&run->said);
	strv_release(&run->validated);
	strv_release(&run->saved_sets);
	free(run->asked_secret);
	cJSON_Delete(run->sent_set);
}

bool deploy_only_shows(const struct deploy_run *run)
{
	return run->mode != DEPLOY_APPLY || run->apply_mode != APPLY_FOR_REAL;
}

/* ------------------------------------------------------------------------------------------------------ the user */

void deploy_show(const struct deploy_run *run, struct deploy_event event)
{
	run->user.show(run->user.context, &event);
}

bool deploy_is_news(struct deploy_run *run, const char *key)
{
	const size_t count = run->said.count;

	strv_add_once(&run->said, key);
	return run->said.count > count;
}

void deploy_warn(struct deploy_run *run, const struct strv *lines)
{
	for (size_t i = 0; i < lines->count; i++)
		if (deploy_is_news(run, lines->items[i]))
			progress_notify(&run->user.progress, "Warning: %s", lines->items[i]);
}

void deploy_warn_of_losses(struct deploy_run *run, const struct strv *losses)
{
	bool is_news = false;

	for (size_t i = 0; i < losses->count; i++)
		is_news |= deploy_is_news(run, losses->items[i]);
	if (is_news)
		progress_notify(&run->user.progress, "This %s:",
		                run->request.rollback
		                    ? "rollback weakens, removes or overwrites settings"
		                    : "deploy removes or overwrites settings made by users or other tools");
	for (size_t i = 0; is_news && i < losses->count; i++)
		progress_notify(&run->user.progress, "  %s", losses->items[i]);
}

/* Returns the option for the next run's copy as a new string, or NULL if that run needs none. */
static char *next_copy_option(const struct deploy_run *run)
{
	_cleanup_free_ char *path = NULL, *quoted = NULL;

	if (!run->request.undo.file || !run->has_irreversible_step)
		return NULL;
	path = xasprintf("%s.retry", run->request.undo.file);
	quoted = shell_quote(path);
	return xasprintf("--snapshot %s", quoted);
}

char *deploy_resume_arguments(const struct deploy_run *run, const char *omitted)
{
	const char *const without_file[] = { "snapshot", omitted, NULL };
	_cleanup_free_ char *copy = next_copy_option(run);

	/* After its last rollout, a rollback is complete, and another rollback would undo it. */
	if (run->request.rollback && deploy_has_started(&run->history, STAGE_WAIT))
		return xstrdup("deploy");
	if (run->saved_sets.count == 0)
		return run->user.arguments(run->user.context, without_file + 1, NULL);
	return run->user.arguments(run->user.context, without_file, copy);
}

/* --------------------------------------------------------------------------------------------------- the cluster */

struct consul_cluster *deploy_cluster(const struct deploy_run *run, const char *set_name)
{
	return str_equal(set_name, run->cluster->name) ? run->cluster
	                                               : run->user.cluster_of(run->user.context, set_name);
}

int deploy_observe(const struct deploy_run *run, const char *set_name, struct cluster_state *ret_state, struct err *err)
{
	return run->effects->observe(run, deploy_cluster(run, set_name), 0, ret_state, err);
}

int64_t deploy_deadline_ms(const struct deploy_run *run)
{
	return cluster_timeout_end(run->cluster, STEP_MS + OBJECT_MS * (int64_t)run->files.count);
}

struct poller deploy_poller(const struct deploy_run *run, int64_t interval_ms, int64_t timeout_ms)
{
	return poller_on_ops(&run->ops, interval_ms, run->ops.now_ms(run->ops.context) + timeout_ms);
}

int deploy_lock(const struct deploy_run *run, struct consul_cluster *cluster, bool is_optional, bool *ret_is_new,
                struct err *err)
{
	bool is_new = false;
	const int status = run->effects->lock(run, cluster, &is_new, err);

	if (ret_is_new)
		*ret_is_new = is_new;
	if (status == 0)
		return 0;
	if (!is_optional || err->kind != ERR_FORBIDDEN)
		return -1;
	progress_notify(
	    &run->user.progress,
	    "Warning: cannot lock the cluster, so other runs of the plugin may change statefulset.apps/%s at "
	    "the same time: %s",
	    cluster->name, err->message);
	err_release(err);
	run->effects->unlock(run, cluster);
	return 0;
}

int deploy_check_lease(const struct deploy_run *run, struct err *err)
{
	return run->effects->check_lease(run, run->cluster, err);
}

void deploy_unlock(const struct deploy_run *run)
{
	run->effects->unlock(run, run->cluster);
}
