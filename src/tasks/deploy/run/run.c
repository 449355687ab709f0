#include "run.h"

#include "cmd/common/resume.h"
#include "util/format.h"

/*
 * STEP_MS is the time allowed for reading or testing all objects. OBJECT_MS is added for each object in the user's
 * files.
 */
#define STEP_MS   ((int64_t)60 * 1000)
#define OBJECT_MS ((int64_t)250)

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
			cmd_notify(run->context, "Warning: %s", lines->items[i]);
}

bool deploy_only_shows(const struct deploy_options *options)
{
	return options->mode != DEPLOY_APPLY || options->dry_run != CMD_DRY_RUN_NONE;
}

struct consul_cluster *deploy_cluster(const struct deploy_run *run, const char *set_name)
{
	return str_equal(set_name, run->cluster->name) ? run->cluster : connect_set(run->context, set_name);
}

int deploy_observe(const struct deploy_run *run, const char *set_name, struct cluster_state *ret_state, struct err *err)
{
	return cluster_observe(deploy_cluster(run, set_name), 0, CLUSTER_OBSERVE_MS, ret_state, err);
}

int64_t deploy_deadline_ms(const struct deploy_run *run)
{
	return cmd_deadline_ms(run->context, STEP_MS + OBJECT_MS * (int64_t)run->files.count);
}

int deploy_lock(const struct deploy_run *run, struct consul_cluster *cluster, bool is_optional, struct err *err)
{
	const char *label = run->files.count > 0 ? "deploy -f" : run->context->command->name;

	if (connect_lock(run->context, cluster, label, NULL, deploy_deadline_ms(run), err) == 0)
		return 0;
	if (!is_optional || err->kind != ERR_FORBIDDEN)
		return -1;
	cmd_notify(run->context,
	           "Warning: cannot lock the cluster, so other runs of the plugin may change statefulset.apps/%s at "
	           "the same time: %s",
	           cluster->name, err->message);
	err_release(err);
	cluster_unlock(cluster);
	return 0;
}

/* Returns the option for the next run's copy as a new string, or NULL if that run needs none. */
static char *next_copy_option(const struct deploy_run *run)
{
	_cleanup_free_ char *path = NULL, *quoted = NULL;

	if (!run->options->undo.file || !run->has_irreversible_step)
		return NULL;
	path = xasprintf("%s.retry", run->options->undo.file);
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
		return resume_arguments(run->context, without_file + 1);
	return resume_arguments_with(run->context, without_file, copy);
}
