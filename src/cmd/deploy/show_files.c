#include "show.h"

#include "cmd/screen/deploy.h"
#include "consul/manifest/diff.h"
#include "diff.h"
#include "render.h"
#include "result.h"
#include "tasks/deploy/files_run.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/run/upgrade_hints.h"

static void print_savings(const struct deploy_screen *screen, const struct deploy_pass *pass)
{
	if (err_is_set(&pass->undo_refusal)) {
		cmd_notify(screen->context, "Warning: deploy would refuse this: %s", pass->undo_refusal.message);
		return;
	}
	ARRAY_FOR_EACH (saving, pass->savings, pass->saving_count)
		if (saving->undo.is_irreversible && deploy_undo_title(&saving->undo))
			cmd_notify(screen->context, "Before it changes statefulset.apps/%s, deploy would %s.",
			           saving->set_name, deploy_undo_title(&saving->undo));
}

static int show_difference(struct deploy_screen *screen, struct deploy_pass *pass, struct err *err)
{
	struct deploy_objects *objects = &pass->files.objects;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	bool differs = false;

	if (deploy_refuse_image(screen->run, &pass->upgrade, err) < 0)
		return -1;
	print_savings(screen, pass);
	deploy_print_upgrade_path(screen->run, &pass->upgrade);
	if (deploy_add_differences(screen, objects, &objects->applied, &out, &differs, err) < 0)
		return -1;
	if (!differs)
		buf_adds(&out, "no object would change\n");
	ARRAY_FOR_EACH (set, objects->applied.items, objects->applied.count) {
		if (!deploy_is_server_set(set))
			continue;
		if (difference_restarts(set->live, set->result))
			buf_addf(
			    &out,
			    "%s gets a new pod template; its updateStrategy determines how the servers are replaced\n",
			    set->resource);
		else if (set->live)
			buf_adds(&out, "no server is restarted\n");
	}
	deploy_print_differences(screen, &out, differs, "");
	return 0;
}

static int show(struct deploy_screen *screen, struct deploy_pass *pass, struct err *err)
{
	if (screen->options->mode == DEPLOY_DIFF)
		return show_difference(screen, pass, err);
	if (screen->options->mode == DEPLOY_PRINT) {
		deploy_warn_of_image(screen->run, &pass->upgrade);
		return deploy_print_objects(screen, &pass->files.objects, err);
	}
	if (deploy_check_pass(screen->run, pass, err) < 0)
		return -1;
	if (screen->options->mode == DEPLOY_PREFLIGHT) {
		deploy_print_no_problem(screen);
		return 0;
	}
	print_savings(screen, pass);
	deploy_print_upgrade_path(screen->run, &pass->upgrade);
	deploy_warn(screen->run, &screen->run->unchecked);
	return deploy_apply(screen->run, &pass->files.objects, err);
}

int deploy_show_files(struct deploy_screen *screen, struct err *err)
{
	_cleanup_(deploy_pass_release) struct deploy_pass pass = { 0 };

	return deploy_read_pass(screen->run, &pass, err) < 0 ? -1 : show(screen, &pass, err);
}
