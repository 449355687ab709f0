#include "upgrade.h"

#include "cmd/common/live_progress.h"
#include "cmd/common/snapshot_first.h"
#include "util/format.h"

/* Saving a snapshot of several gigabytes takes minutes. */
#define SAVE_TIMEOUT_MS ((int64_t)10 * 60 * 1000)

/*
 * Returns the plugin arguments that deploy `image`, as a new string. The result is normally "upgrade IMAGE". It is
 * "upgrade --rollback" if the user passed --rollback, "deploy -f FILE" if the user passed -f, and "deploy --image
 * IMAGE" if the user specified a number of servers.
 */
static char *image_arguments(const struct deploy_options *options, const char *image)
{
	_cleanup_free_ char *image_word = image ? shell_quote(image) : NULL;
	struct buf words = BUF_TEXT;

	if (options->rollback)
		return xstrdup("upgrade --rollback");
	if (options->files.count == 0)
		return xasprintf(options->given.replicas ? "deploy --image %s" : "upgrade %s", image_word);
	buf_adds(&words, "deploy");
	for (size_t i = 0; i < options->files.count; i++) {
		_cleanup_free_ char *word = shell_quote(options->files.items[i]);

		buf_addf(&words, " -f %s", word);
	}
	return buf_detach(&words);
}

/* Without a StatefulSet, `upgrade` does not work, so the printed commands use `deploy --image`. */
static bool uses_image_option(const struct deploy_options *options, const struct upgrade *upgrade)
{
	return upgrade->of_data && options->files.count == 0;
}

static char *command_for(struct command_target target, const struct deploy_options *options,
                         const struct upgrade *upgrade, const char *image, const char *option)
{
	_cleanup_free_ char *words =
	    uses_image_option(options, upgrade) ? shell_quote(image) : image_arguments(options, image);
	_cleanup_free_ char *file = options->undo.file ? shell_quote(options->undo.file) : NULL;
	_cleanup_free_ char *all = NULL;

	if (file)
		all = xasprintf("%s --snapshot %s", option, file);
	else
		all = xasprintf("%s%s", option, options->undo.is_waived ? " --no-undo" : "");
	if (uses_image_option(options, upgrade))
		return printed_text(target, "kubectl consul deploy --image %s%s {set}", words, all);
	return printed_text(target, "kubectl consul %s%s {set}", words, all);
}

char *deploy_next_versions(struct command_target target, const struct deploy_options *options,
                           const struct upgrade *upgrade)
{
	const struct strv *images = &upgrade->images;
	_cleanup_free_ char *next = NULL, *all = NULL;

	if (images->count == 0) {
		next = command_for(target, options, upgrade, upgrade->image, " --force");
		if (uses_image_option(options, upgrade))
			return xasprintf("%s\nomit --image to keep the current version\nto do it anyway: %s",
			                 upgrade->advice, next);
		if (upgrade->mixed && options->files.count == 0)
			all = printed_command(target, "deploy");
		return xasprintf("%s%s%s\nto do it anyway: %s", upgrade->advice, all ? "\nto finish the upgrade: " : "",
		                 all ? all : "", next);
	}
	if (options->files.count > 0)
		next = xasprintf("use the image %s in your files", images->items[0]);
	else
		next = command_for(target, options, upgrade, images->items[0], "");
	if (strv_contains(&options->files, "-"))
		return xasprintf("next step: %s", next);
	all = command_for(target, options, upgrade, upgrade->image, " --via-versions");
	return xasprintf("next step: %s\nto run all %zu steps: %s", next, images->count, all);
}

int deploy_hint_versions(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err)
{
	_cleanup_free_ char *next = deploy_next_versions(cluster_target(run->cluster), run->options, upgrade);

	return err_hint(err, "%s", next);
}

void deploy_warn_of_image(const struct deploy_run *run, const struct upgrade *upgrade)
{
	if (upgrade->refusal)
		cmd_notify(run->context, "Warning: %s; deploy would refuse this change", upgrade->refusal);
}

void deploy_print_upgrade_path(const struct deploy_run *run, const struct upgrade *upgrade)
{
	_cleanup_free_ char *way = run->options->via_versions ? upgrade_way(upgrade) : NULL;

	if (way)
		cmd_print(run->context, "upgrade: %s", way);
	fflush(run->context->output);
}

static void print_way_back(const struct deploy_run *run, const struct server *leader)
{
	_cleanup_free_ char *image = leader->container ? str_visible(leader->container->image, 0) : NULL;

	cmd_print(run->context, "to return to %s with this copy, see: kubectl consul explain upgrade",
	          image ? image : "the current version");
	fflush(run->context->output);
}

/* If the files of `deploy -f` have several StatefulSets, each further file gets its StatefulSet's name as a suffix. */
static char *file_for(const struct deploy_run *run, const char *set_name)
{
	const char *file = run->options->undo.file;

	return file && run->saved_sets.count > 0 ? xasprintf("%s.%s", file, set_name) : xstrdup_null(file);
}

int deploy_save_snapshot(struct deploy_run *run, const char *set_name, const struct deploy_undo *undo,
                         const struct undo_storage *storage, struct err *err)
{
	struct consul_cluster *cluster = deploy_cluster(run, set_name);
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct progress progress = plain_progress(run->context, cluster);
	_cleanup_free_ char *file = file_for(run, set_name);
	struct undo_request request = { .state = &state,
		                        .precedes_upgrade = true,
		                        .deadline_ms = cmd_deadline_ms(run->context, SAVE_TIMEOUT_MS) };

	if (deploy_check_undo(undo, storage, NULL, err) < 0 ||
	    save_find_leader(cluster, &state, &request.leader, err) < 0)
		return -1;
	if (file && save_to_file(cluster, request.leader, file, request.deadline_ms, &progress, err) < 0)
		return -1;
	if (!file && save_undo_copy(cluster, &request, &progress, err) < 0)
		return -1;
	strv_add(&run->saved_sets, set_name);
	run->has_irreversible_step |= undo->is_irreversible;
	if (undo->is_irreversible)
		print_way_back(run, request.leader);
	return 0;
}
