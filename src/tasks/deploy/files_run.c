#include "tasks/deploy/files_run.h"

#include "consul/model/stored_format.h"
#include "tasks/deploy/image_check.h"
#include "tasks/deploy/read/cluster.h"
#include "tasks/deploy/review.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "tasks/deploy/stages/servers.h"
#include "tasks/deploy/stages/snapshot.h"

void deploy_pass_release(struct deploy_pass *pass)
{
	deploy_files_release(&pass->files);
	upgrade_release(&pass->upgrade);
	strv_release(&pass->steps);
	ARRAY_FOR_EACH (saving, pass->savings, pass->saving_count) {
		free(saving->set_name);
		undo_storage_release(&saving->storage);
	}
	free(TAKE(pass->savings));
	pass->saving_count = 0;
	err_release(&pass->undo_refusal);
}

bool deploy_is_server_set(const struct apply_object *object)
{
	return apply_is_kind(object, "StatefulSet") && manifest_runs_consul(object->json);
}

static bool set_exists(const struct deploy_pass *pass, const char *name)
{
	return apply_list_find(&pass->files.objects.applied, "StatefulSet", name)->live != NULL;
}

static bool is_planned(const struct deploy_pass *pass, const char *name)
{
	ARRAY_FOR_EACH (saving, pass->savings, pass->saving_count)
		if (str_equal(saving->set_name, name))
			return true;
	return false;
}

/* `state` is NULL if the servers were not observed. The StatefulSet must still have the image from the files. */
static int plan_saving(struct deploy_run *run, struct deploy_pass *pass, const struct apply_object *set,
                       const struct cluster_state *state, const struct strv *steps, struct err *err)
{
	const char *name = json_string_at(set->json, "metadata.name");
	const char *image = json_string_at(manifest_consul_container(set->json), "image");
	const char *former = json_string_at(manifest_consul_container(set->live), "image");
	const bool changes_image = image && !str_equal(image, former);
	_cleanup_err_ struct err refusal = ERR_INIT;
	struct deploy_saving *saving;

	if (run->request.only_renders || strv_contains(&run->saved_sets, name) || is_planned(pass, name))
		return 0;
	saving = ARRAY_PUSH(pass->savings, pass->saving_count);
	*saving = (struct deploy_saving){ .set_name = xstrdup(name) };
	saving->undo.way = undo_decide(&run->request.undo, &saving->storage, false);
	if (!changes_image)
		return 0;
	if (undo_uses_storage(&run->request.undo) &&
	    run->effects->find_storage(run, deploy_cluster(run, name), &saving->storage, err) < 0)
		return -1;
	saving->undo = deploy_decide_undo(&run->request, &saving->storage, state, former, image, steps);
	if (deploy_check_undo(&saving->undo, &saving->storage, state, &refusal) < 0 && !err_is_set(&pass->undo_refusal))
		(void)err_move(&pass->undo_refusal, &refusal);
	return 0;
}

static int judge_live(struct deploy_run *run, struct deploy_pass *pass, const struct apply_object *set,
                      struct upgrade *ret_upgrade, struct err *err)
{
	const char *name = json_string_at(set->json, "metadata.name");
	const char *image = json_string_at(manifest_consul_container(set->json), "image");
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (!image || str_equal(image, json_string_at(manifest_consul_container(set->live), "image")))
		return plan_saving(run, pass, set, NULL, &ret_upgrade->images, err);
	if (run->effects->observe(run, deploy_cluster(run, name), OBSERVE_FOR_UPGRADE | OBSERVE_JOURNAL, &state, err) <
	    0) {
		if (err->kind == ERR_INTERRUPTED || run->request.via_versions)
			return -1;
		strv_addf(&pass->files.warnings, "the servers' versions are unknown: %s", err->message);
		err_release(err);
		return plan_saving(run, pass, set, NULL, &ret_upgrade->images, err);
	}
	if (deploy_judge_image(&run->request, &state, NULL, image, &run->history, ret_upgrade, &pass->files.warnings,
	                       err) < 0)
		return -1;
	return plan_saving(run, pass, set, &state, &ret_upgrade->images, err);
}

/* A StatefulSet that does not exist yet can start with the data of a deleted StatefulSet. */
static int judge_former(struct deploy_run *run, struct deploy_pass *pass, const struct apply_object *set,
                        struct upgrade *ret_upgrade, struct err *err)
{
	const struct deploy_source source = run->effects->source(run);
	const char *image = json_string_at(manifest_consul_container(set->json), "image");
	struct deploy_request request = run->request;
	_cleanup_free_ char *former = NULL;
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (!source.client || !image)
		return 0;
	request.name = json_string_at(set->json, "metadata.name");
	if (deploy_read_former_image(&source, &request, &former, err) < 0)
		return -1;
	if (!former || str_equal(former, image))
		return 0;
	if (deploy_check_undo_of_former(&request, former, image, &refusal) < 0 && !err_is_set(&pass->undo_refusal))
		(void)err_move(&pass->undo_refusal, &refusal);
	return deploy_judge_image(&request, NULL, former, image, &run->history, ret_upgrade, &pass->files.warnings,
	                          err);
}

static int judge_image(struct deploy_run *run, struct deploy_pass *pass, struct apply_object *set, struct err *err)
{
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;

	if (set->live && judge_live(run, pass, set, &upgrade, err) < 0)
		return -1;
	if (!set->live && judge_former(run, pass, set, &upgrade, err) < 0)
		return -1;
	if (run->request.via_versions && upgrade.images.count > 1) {
		strv_addf(&pass->steps, "%s %s", set->resource, upgrade.images.items[0]);
		manifest_set_image(set->json, upgrade.images.items[0]);
	}
	if (!pass->upgrade.refusal && (upgrade.refusal || !pass->upgrade.from)) {
		upgrade_release(&pass->upgrade);
		pass->upgrade = upgrade;
		upgrade = (struct upgrade)UPGRADE_INIT;
	}
	return 0;
}

/* Checks the clusters that the files would change, and the files themselves, which a newer plugin may have rendered. */
static int check_formats(const struct deploy_run *run, const struct deploy_files *files, struct err *err)
{
	if (run->mode == DEPLOY_PRINT)
		return 0;
	ARRAY_FOR_EACH (name, files->sets.items, files->sets.count)
		if (cluster_check_format(deploy_cluster(run, *name), err) < 0)
			return -1;
	ARRAY_FOR_EACH (object, files->objects.applied.items, files->objects.applied.count)
		if (stored_format_of(object->json) > STORED_FORMAT_CURRENT) {
			err_set(err, ERR_REFUSED, "a newer plugin has rendered %s in the files", object->resource);
			return err_hint(err, "upgrade the plugin, as described in: kubectl consul explain install");
		}
	return 0;
}

int deploy_read_pass(struct deploy_run *run, struct deploy_pass *pass, struct err *err)
{
	struct deploy_files *files = &pass->files;

	deploy_pass_release(pass);
	if (deploy_check_not_reverted(run, NULL, err) < 0 ||
	    deploy_files_locate(run->cluster->client, run->request.namespace_name, &run->files, deploy_deadline_ms(run),
	                        files, err) < 0)
		return -1;
	if (!run->request.overwrites && run->mode != DEPLOY_PRINT)
		deploy_files_keep_replaced(files);
	strv_add_except(&run->sets, &files->sets, &run->sets);
	if (check_formats(run, files, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, files->objects.applied.items, files->objects.applied.count)
		if (deploy_is_server_set(object) && judge_image(run, pass, object, err) < 0)
			return -1;
	if (!run->has_applied)
		deploy_warn(run, &files->warnings);
	deploy_warn_of_losses(run, &files->losses);
	return 0;
}

static int validate(struct deploy_run *run, const struct deploy_pass *pass, bool in_pod, struct err *err)
{
	const struct apply_list *objects = &pass->files.objects.applied;

	ARRAY_FOR_EACH (object, objects->items, objects->count)
		if (deploy_is_server_set(object) &&
		    deploy_validate(run, objects, object, object->live, in_pod, err) < 0)
			return -1;
	return 0;
}

int deploy_refuse_image(const struct deploy_run *run, const struct upgrade *upgrade, struct err *err)
{
	if (!upgrade->refusal)
		return 0;
	err_set(err, ERR_REFUSED, "%s", upgrade->refusal);
	return deploy_hint_versions(run, upgrade, err);
}

static unsigned needs_of(const struct deploy_pass *pass)
{
	ARRAY_FOR_EACH (saving, pass->savings, pass->saving_count)
		if (saving->undo.way == UNDO_STORAGE)
			return NEED_UNDO;
	return 0;
}

int deploy_check_pass(struct deploy_run *run, const struct deploy_pass *pass, struct err *err)
{
	const struct preflight_request request = { .objects = &pass->files.objects.applied, .needs = needs_of(pass) };

	if (validate(run, pass, false, err) < 0 || deploy_preflight(run, request, &pass->upgrade, err) < 0 ||
	    deploy_refuse_image(run, &pass->upgrade, err) < 0)
		return -1;
	err_copy(err, &pass->undo_refusal);
	return err_is_set(err) ? -1 : validate(run, pass, true, err);
}

/* This is the context of the approval. */
struct files_run {
	struct deploy_run *run;
	struct deploy_pass pass;
};

static void files_run_release(struct files_run *files)
{
	deploy_pass_release(&files->pass);
}

static void promise_copy(const char *set_name, struct promises *ret)
{
	promises_add(ret, PROMISE_SAVES_COPY, set_name, "a copy of the data of statefulset.apps/%s is saved first",
	             set_name);
}

static int plan_pass(void *context, struct promises *ret, struct err *err)
{
	struct files_run *files = context;

	if (deploy_read_pass(files->run, &files->pass, err) < 0 || deploy_check_pass(files->run, &files->pass, err) < 0)
		return -1;
	deploy_add_losses(&files->pass.files.losses, ret);
	upgrade_risks(&files->pass.upgrade, ret);
	ARRAY_FOR_EACH (saving, files->pass.savings, files->pass.saving_count)
		if (deploy_undo_title(&saving->undo))
			promise_copy(saving->set_name, ret);
	ARRAY_FOR_EACH (name, files->run->saved_sets.items, files->run->saved_sets.count)
		promise_copy(*name, ret);
	return 0;
}

/* deploy_read_pass has already printed the warnings and the losses. */
static int show_pass(void *context, bool asks, struct err *err)
{
	const struct files_run *files = context;

	(void)asks, (void)err;
	deploy_show(files->run, (struct deploy_event){ .kind = DEPLOY_EVENT_TESTED });
	return 0;
}

/* The Leases are optional, because a user who can apply the files may have no permission to use Leases. */
static int lock_sets(void *context, bool *ret_is_new, struct err *err)
{
	struct files_run *files = context;
	struct deploy_run *run = files->run;

	for (size_t i = 0; i < run->sets.count && !run->has_tried_lock; i++) {
		if (!set_exists(&files->pass, run->sets.items[i]))
			continue;
		*ret_is_new = true;
		if (deploy_lock(run, deploy_cluster(run, run->sets.items[i]), true, NULL, err) < 0)
			return -1;
	}
	run->has_tried_lock = true;
	return 0;
}

static void unlock_sets(void *context)
{
	struct deploy_run *run = ((struct files_run *)context)->run;

	ARRAY_FOR_EACH (name, run->sets.items, run->sets.count)
		run->effects->unlock(run, deploy_cluster(run, *name));
	run->has_tried_lock = false;
}

static int save_snapshots(struct deploy_run *run, const struct deploy_pass *pass, struct err *err)
{
	ARRAY_FOR_EACH (saving, pass->savings, pass->saving_count) {
		if (!deploy_undo_title(&saving->undo) || saving->undo.is_deferred)
			continue;
		if (deploy_save_snapshot(run, saving->set_name, &saving->undo, &saving->storage, err) < 0)
			return -1;
	}
	return 0;
}

static int apply_pass(struct deploy_run *run, struct deploy_pass *pass, struct err *err)
{
	const bool has_next = pass->steps.count > 0;

	/* Without this check, an upgrade step that has no effect would be repeated forever. */
	if (has_next && strv_contains(&run->history.steps, pass->steps.items[0])) {
		err_set(err, ERR_FAILED, "the servers still report Consul %s after this image update: %s",
		        pass->upgrade.from, pass->steps.items[0]);
		return err_hint(err, "check which Consul version the image with this tag contains in your registry");
	}
	if (save_snapshots(run, pass, err) < 0)
		return -1;
	deploy_print_upgrade_path(run, &pass->upgrade);
	strv_add_all(&run->history.steps, &pass->steps);
	run->history.has_upgraded |= has_next;
	if (deploy_apply(run, &pass->files.objects, err) < 0)
		return -1;
	run->has_irreversible_step &= has_next;
	if (deploy_record_stage(run, false, err) < 0)
		return -1;
	if (!run->waits)
		return 0;
	if (deploy_await_servers(run, (struct deploy_wait_options){ 0 }, has_next, err) < 0)
		return -1;
	return deploy_check_not_reverted(run, NULL, err);
}

int deploy_run_files(struct deploy_run *run, struct err *err)
{
	_cleanup_(files_run_release) struct files_run files = { .run = run };
	_cleanup_(approval_release) struct approval approval = { .user = run->user.approval,
		                                                 .context = &files,
		                                                 .plan = plan_pass,
		                                                 .show = show_pass,
		                                                 .lock = lock_sets,
		                                                 .unlock = unlock_sets };
	struct deploy_pass *pass = &files.pass;
	_cleanup_free_ char *again = NULL;

	while (approval_obtain(&approval, err) == 0 && apply_pass(run, pass, err) == 0) {
		if (pass->steps.count == 0)
			return 0;
		approval.has_changed = true;
	}
	again = deploy_resume_arguments(run, NULL);
	return run->history.has_upgraded ? printed_hint_command(err, cluster_target(run->cluster), "to resume", again)
	                                 : -1;
}
