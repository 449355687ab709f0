#include "tasks/deploy/run/upgrade_hints.h"

#include "util/format.h"

/*
 * Returns the plugin arguments that deploy `image`, as a new string. The result is normally "upgrade IMAGE". It is
 * "upgrade --rollback" if the user passed --rollback, "deploy -f FILE" if the user passed -f, and "deploy --image
 * IMAGE" if the user specified a number of servers.
 */
static char *image_arguments(const struct deploy_run *run, const char *image)
{
	_cleanup_free_ char *image_word = image ? shell_quote(image) : NULL;
	struct buf words = BUF_TEXT;

	if (run->request.rollback)
		return xstrdup("upgrade --rollback");
	if (run->paths.count == 0)
		return xasprintf(run->request.given.replicas ? "deploy --image %s" : "upgrade %s", image_word);
	buf_adds(&words, "deploy");
	for (size_t i = 0; i < run->paths.count; i++) {
		_cleanup_free_ char *word = shell_quote(run->paths.items[i]);

		buf_addf(&words, " -f %s", word);
	}
	return buf_detach(&words);
}

/* Without a StatefulSet, `upgrade` does not work, so the printed commands use `deploy --image`. */
static bool uses_image_option(const struct deploy_run *run, const struct upgrade *upgrade)
{
	return upgrade->of_data && run->paths.count == 0;
}

static char *command_for(const struct deploy_run *run, const struct upgrade *upgrade, const char *image,
                         const char *option)
{
	_cleanup_free_ char *words = uses_image_option(run, upgrade) ? shell_quote(image) : image_arguments(run, image);
	_cleanup_free_ char *file = run->request.undo.file ? shell_quote(run->request.undo.file) : NULL;
	_cleanup_free_ char *all = NULL;

	if (file)
		all = xasprintf("%s --snapshot %s", option, file);
	else
		all = xasprintf("%s%s", option, run->request.undo.is_waived ? " --no-undo" : "");
	if (uses_image_option(run, upgrade))
		return printed_text(cluster_target(run->cluster), "kubectl consul deploy --image %s%s {set}", words,
		                    all);
	return printed_text(cluster_target(run->cluster), "kubectl consul %s%s {set}", words, all);
}

char *deploy_next_versions(const struct deploy_run *run, const struct upgrade *upgrade)
{
	const struct strv *images = &upgrade->images;
	_cleanup_free_ char *next = NULL, *all = NULL;

	if (images->count == 0) {
		next = command_for(run, upgrade, upgrade->image, " --force");
		if (uses_image_option(run, upgrade))
			return xasprintf("%s\nomit --image to keep the current version\nto do it anyway: %s",
			                 upgrade->advice, next);
		if (upgrade->mixed && run->paths.count == 0)
			all = printed_command(cluster_target(run->cluster), "deploy");
		return xasprintf("%s%s%s\nto do it anyway: %s", upgrade->advice, all ? "\nto finish the upgrade: " : "",
		                 all ? all : "", next);
	}
	if (run->paths.count > 0)
		next = xasprintf("use the image %s in your files", images->items[0]);
	else
		next = command_for(run, upgrade, images->items[0], "");
	if (strv_contains(&run->paths, "-"))
		return xasprintf("next step: %s", next);
	all = command_for(run, upgrade, upgrade->image, " --via-versions");
	return xasprintf("next step: %s\nto run all %zu steps: %s", next, images->count, all);
}

int deploy_hint_versions(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err)
{
	_cleanup_free_ char *next = deploy_next_versions(run, upgrade);

	return err_hint(err, "%s", next);
}

void deploy_warn_of_image(const struct deploy_run *run, const struct upgrade *upgrade)
{
	if (upgrade->refusal)
		progress_notify(&run->user.progress, "Warning: %s; deploy would refuse this change", upgrade->refusal);
}

void deploy_print_upgrade_path(const struct deploy_run *run, const struct upgrade *upgrade)
{
	_cleanup_free_ char *way = run->request.via_versions ? upgrade_way(upgrade) : NULL;

	if (way)
		progress_print(&run->user.progress, "upgrade: %s", way);
}
