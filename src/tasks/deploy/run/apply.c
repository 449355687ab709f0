#include "tasks/deploy/run/apply.h"

#include "consul/definition/record_configmap.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/merge.h"
#include "consul/model/errors/permission_error.h"
#include "consul/model/owners/owner_advice.h"
#include "kube/rest/resource.h"

/* Without --timeout, the deadline is extended so that the apply of each object gets at least this much time. */
#define OBJECT_MS ((int64_t)60 * 1000)

struct apply_options deploy_apply_options(const struct deploy_run *run, const struct deploy_objects *objects,
                                          enum apply_mode mode)
{
	return (struct apply_options){
		.mode = mode,
		.force_conflicts = run->request.overwrites || objects->takes_over,
		.deadline_ms = deploy_deadline_ms(run),
	};
}

int deploy_test_object(struct deploy_run *run, const struct deploy_objects *objects, struct apply_object *object,
                       struct err *err)
{
	const struct apply_options options = deploy_apply_options(run, objects, APPLY_ON_SERVER);
	_cleanup_free_ char *user = NULL;

	if (run->effects->apply(run, object, &options, err) == 0)
		return 0;
	user = err->kind == ERR_FORBIDDEN ? permission_error_user(err) : NULL;
	if (!user || run->mode != DEPLOY_DIFF)
		return -1;
	err_release(err);
	run->is_predicted = true;
	object->result = merge_predict(object->json, object->live);
	object->change = APPLY_NOT_DONE;
	return 0;
}

/* ------------------------------------------------------------------------------------------------ writing */

void deploy_show_object(const struct deploy_run *run, const char *resource, enum apply_change change)
{
	deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_OBJECT, .resource = resource, .change = change });
}

static int check_locks(const struct deploy_run *run, struct err *err)
{
	for (size_t i = 0; i < run->sets.count; i++)
		if (run->effects->check_lease(run, deploy_cluster(run, run->sets.items[i]), err) < 0)
			return -1;
	return 0;
}

int deploy_record(struct deploy_run *run, bool is_required, struct err *err)
{
	for (size_t i = 0; i < run->sets.count; i++) {
		const char *name = run->sets.items[i];
		_cleanup_free_ char *resource = xasprintf("configmap/%s" RECORD_SUFFIX, name);
		enum apply_change change = APPLY_NOT_DONE;

		if (run->effects->check_lease(run, deploy_cluster(run, name), err) == 0 &&
		    run->effects->record(run, name, &change, err) == 0) {
			if (change != APPLY_NOT_DONE && deploy_is_news(run, resource))
				deploy_show_object(run, resource, change);
			continue;
		}
		if (is_required || err->kind == ERR_INTERRUPTED || err->kind == ERR_UNAVAILABLE)
			break;
		if (deploy_is_news(run, "record"))
			progress_notify(
			    &run->user.progress,
			    "Warning: could not save a backup copy of statefulset.apps/%s. If the StatefulSet "
			    "is deleted, this change will be lost. The error was: %s",
			    name, err->message);
		err_release(err);
	}
	deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_APPLIED });
	return err_is_set(err) ? -1 : 0;
}

int deploy_record_stage(struct deploy_run *run, bool is_required, struct err *err)
{
	if (deploy_record(run, is_required, err) < 0)
		return -1;
	deploy_warn(run, &run->unchecked);
	return 0;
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

	return run->effects->remove(run, object, uid, apply_is_kind(object, "Certificate"), deploy_deadline_ms(run),
	                            err);
}

/*
 * Deletes the objects that the new values no longer create. The plugin finds these objects through the stored values,
 * which the apply overwrites. Deleting first therefore lets the next run find any objects that an interrupted run left
 * behind.
 */
static int delete_removed(const struct deploy_run *run, const struct apply_list *removed, struct err *err)
{
	const bool is_real = run->apply_mode == APPLY_FOR_REAL;

	ARRAY_FOR_EACH (object, removed->items, removed->count) {
		if (is_real && (check_locks(run, err) < 0 || delete_object(run, object, err) < 0))
			return err_wrap(err, "cannot delete %s", object->resource);
		if (run->mode != DEPLOY_PRINT)
			progress_print(&run->user.progress, "%s deleted%s", object->resource,
			               is_real ? "" : " (dry run)");
	}
	return 0;
}

int deploy_apply(struct deploy_run *run, struct deploy_objects *objects, struct err *err)
{
	struct apply_options options = deploy_apply_options(run, objects, run->apply_mode);

	if (options.mode == APPLY_FOR_REAL && run->effects->try_new(run, &objects->applied, err) < 0)
		return -1;
	deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_TESTED });
	if (delete_removed(run, &objects->removed, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		if (run->cluster->idle_ms > 0)
			options.deadline_ms = clock_later(options.deadline_ms, OBJECT_MS);
		if (check_locks(run, err) < 0 || run->effects->apply(run, object, &options, err) < 0) {
			deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_APPLIED });
			return -1;
		}
		if (options.mode == APPLY_ON_CLIENT && loses_fields(object))
			object->change = APPLY_CONFIGURED;
		deploy_show_object(run, object->resource, object->change);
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
		progress_notify(
		    &run->user.progress,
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

static int read_object(const struct deploy_run *run, const char *path, cJSON **ret_json, struct err *err)
{
	const struct deploy_source source = run->effects->source(run);
	_cleanup_(kube_call_release) struct kube_call call = { .path = path };

	if (source.get(&source, &call, 1, err) < 0 || err_move(err, &call.err) < 0)
		return -1;
	*ret_json = TAKE(call.json);
	return 0;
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
	if (read_object(run, path, &live, err) < 0)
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
