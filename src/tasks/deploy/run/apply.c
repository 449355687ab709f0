#include "apply.h"

#include "consul/definition/record_configmap.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/merge.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/owners/owner_advice.h"
#include "kube/objects/delete.h"
#include "kube/rest/resource.h"
#include "util/format.h"

/* Without --timeout, the deadline is extended so that the apply of each object gets at least this much time. */
#define OBJECT_MS ((int64_t)60 * 1000)

struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_objects *objects,
                                          enum apply_mode mode)
{
	return (struct apply_options){
		.mode = mode,
		.force_conflicts = run->options->force_conflicts || objects->takes_over,
		.deadline_ms = deploy_deadline_ms(run),
	};
}

int deploy_test_object(struct deploy_run *run, const struct deploy_objects *objects, struct apply_object *object,
                       struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_ON_SERVER);
	_cleanup_free_ char *user = NULL;

	if (apply_send(run->cluster->client, object, &options, err) == 0)
		return 0;
	user = err->kind == ERR_FORBIDDEN ? permission_error_user(err) : NULL;
	if (!user || run->options->mode != DEPLOY_DIFF)
		return -1;
	err_release(err);
	run->is_predicted = true;
	object->result = merge_predict(object->json, object->live);
	object->change = APPLY_NOT_DONE;
	return 0;
}

/* ----------------------------------------------------------------------------------------------- printing */

/*
 * Prints one line that says how the object was changed. If the output is a terminal and this is not a dry run, created
 * and unchanged objects are only counted, and print_numbers prints the totals later.
 *
 * Does nothing with -o. An unchanged object is skipped if the run has already applied its objects, or if it is listed
 * in run->written.
 */
static void print_change(struct deploy_run *run, const char *resource, enum apply_change change)
{
	static const char *const words[] = {
		[CMD_DRY_RUN_NONE] = "", [CMD_DRY_RUN_CLIENT] = " (dry run)", [CMD_DRY_RUN_SERVER] = " (server dry run)"
	};
	const struct cmd_context *context = run->context;
	const enum cmd_dry_run dry_run = run->options->dry_run;
	_cleanup_free_ char *shown = str_visible(resource, 0);

	if (run->options->mode == DEPLOY_PRINT ||
	    (change == APPLY_UNCHANGED && (run->has_applied || strv_contains(&run->written, resource))))
		return;
	if (context->output_term.is_tty && dry_run == CMD_DRY_RUN_NONE && change != APPLY_CONFIGURED)
		++*(change == APPLY_CREATED ? &run->created : &run->unchanged);
	else
		fprintf(context->output, "%s %s%s\n", shown, apply_change_name(change), words[dry_run]);
}

void deploy_print_predicted(struct deploy_run *run, const struct apply_object *object)
{
	if (!deploy_object_changes(object))
		print_change(run, object->resource, APPLY_UNCHANGED);
	else
		print_change(run, object->resource, object->live ? APPLY_CONFIGURED : APPLY_CREATED);
}

static void print_numbers(struct deploy_run *run)
{
	FILE *output = run->context->output;

	if (run->created > 0)
		fprintf(output, "%zu object%s created\n", run->created, PLURAL(run->created));
	if (run->unchanged > 0)
		fprintf(output, "%zu object%s unchanged\n", run->unchanged, PLURAL(run->unchanged));
	fflush(output);
	run->created = run->unchanged = 0;
}

/* ------------------------------------------------------------------------------------------------ writing */

static int check_locks(const struct deploy_run *run, struct err *err)
{
	for (size_t i = 0; i < run->sets.count; i++)
		if (cluster_check_lease(deploy_cluster(run, run->sets.items[i]), err) < 0)
			return -1;
	return 0;
}

int deploy_record(struct deploy_run *run, bool is_required, struct err *err)
{
	for (size_t i = 0; i < run->sets.count; i++) {
		const char *name = run->sets.items[i];
		_cleanup_free_ char *resource = xasprintf("configmap/%s" RECORD_SUFFIX, name);
		enum apply_change change = APPLY_NOT_DONE;

		if (cluster_check_lease(deploy_cluster(run, name), err) == 0 &&
		    record_save(run->cluster->client, run->cluster->namespace_name, name, deploy_deadline_ms(run),
		                &change, err) == 0) {
			if (change != APPLY_NOT_DONE && deploy_is_news(run, resource))
				print_change(run, resource, change);
			continue;
		}
		if (is_required || err->kind == ERR_INTERRUPTED || err->kind == ERR_UNAVAILABLE)
			break;
		if (deploy_is_news(run, "record"))
			cmd_notify(run->context,
			           "Warning: could not save a backup copy of statefulset.apps/%s. If the StatefulSet "
			           "is deleted, this change will be lost. The error was: %s",
			           name, err->message);
		err_release(err);
	}
	print_numbers(run);
	return err_is_set(err) ? -1 : 0;
}

/*
 * Returns whether the apply would remove fields from the live object. This separate check is needed because, in a
 * client-side dry run, apply_send detects only added and changed fields.
 */
static bool loses_fields(const struct apply_object *object)
{
	_cleanup_json_ cJSON *result = NULL;

	if (!object->live || object->create_only || object->is_part)
		return false;
	result = merge_predict(object->json, object->live);
	return !json_equal(result, object->live);
}

/*
 * Deletes the object, but keeps the dependents of a Certificate. With enableCertificateOwnerRef, cert-manager makes the
 * Certificate the owner of its Secret. The Secret must be kept, because the servers use it until they are replaced, and
 * a rollback needs it.
 */
static int delete_object(const struct deploy_run *run, const struct apply_object *object, struct err *err)
{
	const char *uid = json_string_at(object->live, "metadata.uid");
	bool deleted;

	if (apply_is_kind(object, "Certificate"))
		return kube_delete_alone(run->cluster->client, object->path, uid, deploy_deadline_ms(run), err);
	return kube_delete_as_seen(run->cluster->client, object->path, uid, NULL, deploy_deadline_ms(run), &deleted,
	                           err);
}

/*
 * Deletes the objects that the new values no longer create. The plugin finds these objects through the stored values,
 * which the apply overwrites. Deleting first therefore lets the next run find any objects that an interrupted run left
 * behind.
 */
static int delete_removed(const struct deploy_run *run, const struct apply_list *removed, struct err *err)
{
	const bool is_real = run->options->dry_run == CMD_DRY_RUN_NONE;

	ARRAY_FOR_EACH (object, removed->items, removed->count) {
		if (is_real && (check_locks(run, err) < 0 || delete_object(run, object, err) < 0))
			return err_wrap(err, "cannot delete %s", object->resource);
		if (run->options->mode != DEPLOY_PRINT)
			fprintf(run->context->output, "%s deleted%s\n", object->resource, is_real ? "" : " (dry run)");
	}
	return 0;
}

int deploy_apply(struct deploy_run *run, struct deploy_objects *objects, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	struct apply_options options = deploy_apply_options(run, objects, modes[run->options->dry_run]);
	struct kube_client *client = run->cluster->client;

	if (options.mode == APPLY_FOR_REAL && apply_try_new(client, &objects->applied, options.deadline_ms, err) < 0)
		return -1;
	connect_print_warnings(run->context, run->context->connection);
	if (delete_removed(run, &objects->removed, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		if (run->cluster->idle_ms > 0)
			options.deadline_ms = clock_later(options.deadline_ms, OBJECT_MS);
		if (check_locks(run, err) < 0 || apply_send(client, object, &options, err) < 0) {
			print_numbers(run);
			return -1;
		}
		if (options.mode == APPLY_ON_CLIENT && loses_fields(object))
			object->change = APPLY_CONFIGURED;
		print_change(run, object->resource, object->change);
	}
	if (options.mode == APPLY_FOR_REAL) {
		run->has_applied = true;
		deploy_remember_set(run, objects);
	}
	return 0;
}

int deploy_renew_license(struct deploy_run *run, struct err *err)
{
	bool changed = false;

	if (!run->request.license)
		return 0;
	if (deploy_update_license(run->cluster->client, &run->request, deploy_deadline_ms(run), &changed, err) < 0)
		return -1;
	if (changed)
		cmd_notify(run->context,
		           "secret/%s-license has the new license; the servers load it when they restart. To load it "
		           "without a restart, wait a few minutes and run `consul reload` on each server",
		           run->request.name);
	return 0;
}

/* ------------------------------------------------------------------------------- changes by the owner */

void deploy_remember_set(struct deploy_run *run, const struct deploy_objects *objects)
{
	const struct apply_object *set = apply_list_find(&objects->applied, "StatefulSet", NULL);
	/*
	 * The API server's response is saved, so that the run can later detect whether another tool has reverted the
	 * change. The response is used only if its metadata.name is one of this run's StatefulSets.
	 */
	const char *name = set && set->live ? json_string_at(set->result, "metadata.name") : NULL;

	if (!name || !strv_contains(&run->sets, name))
		return;
	cJSON_Delete(run->sent_set);
	run->sent_set = cJSON_Duplicate(set->result, true);
}

/* Returns the name of a field that no longer has the value that this run set, or NULL if there is no such field. */
static const char *reverted_field(const struct deploy_run *run, const cJSON *live)
{
	static const char strategy[] = "spec.updateStrategy.type", version[] = "metadata.resourceVersion";

	if (!run->sent_replicas && str_equal(json_string_at(run->sent_set, version), json_string_at(live, version)))
		return NULL;
	if (difference_restarts(run->sent_set, live))
		return "pod template";
	if (str_equal(json_string_at(run->sent_set, strategy), "OnDelete") &&
	    !str_equal(json_string_at(live, strategy), "OnDelete"))
		return "updateStrategy";
	if (run->sent_replicas && json_int_at(live, "spec.replicas", 1) != run->sent_replicas)
		return "number of replicas";
	return NULL;
}

int deploy_check_not_reverted(const struct deploy_run *run, cJSON **ret_live, struct err *err)
{
	const char *name = json_string_at(run->sent_set, "metadata.name"), *field;
	_cleanup_free_ char *path =
	    name ? kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, name) : NULL;
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_json_ cJSON *live = NULL;

	if (!path)
		return 0;
	if (kube_client_get(run->cluster->client, path, deploy_deadline_ms(run), &live, err) < 0)
		return -1;
	field = reverted_field(run, live);
	if (field) {
		owner_read(live, &owner);
		return owner_fail_reverted(&owner, name, field, err);
	}
	if (ret_live)
		*ret_live = TAKE(live);
	return 0;
}
