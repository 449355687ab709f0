#include "tasks/deploy/printed_objects.h"

#include "consul/model/labels.h"
#include "kube/objects/sync_marks.h"
#include "tasks/deploy/prepare.h"
#include "tasks/deploy/review.h"
#include "tasks/deploy/want/exposure.h"

static bool stays_out_of_git(const struct apply_object *object)
{
	const char *component = json_string_at(object->json, "metadata.labels|app.kubernetes.io/component");

	return apply_is_kind(object, "Secret") || apply_is_kind(object, "PersistentVolumeClaim") ||
	       (apply_is_kind(object, "ConfigMap") && str_equal(component, SCHEDULE_COMPONENT)) ||
	       json_at(object->json, "data|" MANIFEST_KEY_AUTHORITY);
}

void deploy_keep_part(struct deploy_objects *objects, enum deploy_secrets_part part)
{
	struct apply_list kept = APPLY_LIST_INIT;

	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count) {
		if (stays_out_of_git(object) != (part == DEPLOY_SECRETS_ONLY))
			continue;
		*apply_list_add(&kept, NULL) = *object;
		*object = (struct apply_object){ 0 };
	}
	deploy_objects_release(objects);
	objects->applied = kept;
}

/*
 * A render that has read no cluster may be applied to running servers, and another ACL setting would stop them. A
 * render with new keys suits only a new cluster.
 */
static int check_acls_are_stated(const struct deploy_run *run, struct err *err)
{
	if (run->cluster->client || run->secrets == DEPLOY_SECRETS_ALL || deploy_names_acls(&run->request))
		return 0;
	err_set(err, ERR_REFUSED,
	        "these manifests are generated without reading the cluster, so you must state whether it has ACLs");
	return err_hint(err, "add one of these lines to the values file, or pass its option:\n"
	                     "\"acls: true\" (--acls) for a new cluster, or one with the default policy deny\n"
	                     "\"aclDefaultPolicy: allow\" (--acl-default-policy allow) for a cluster with that policy\n"
	                     "\"acls: false\" (--no-acls) for a cluster that runs without ACLs");
}

static int prepare(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const bool is_connected = run->cluster->client != NULL, may_assume = run->apply_mode == APPLY_ON_CLIENT;

	if (is_connected && deploy_prepare(run, false, round, err) == 0)
		return 0;
	/*
	 * If the API server is unreachable, do not assume that the Consul cluster is new. The cluster may already
	 * exist, and applying the objects for a new cluster would replace its keys.
	 */
	if (may_assume && err->kind == ERR_UNREACHABLE)
		return err_add_hint(err, "to print the objects of a new cluster", "add --kubeconfig /dev/null");
	if (is_connected && !(may_assume && err->kind == ERR_NOT_FOUND && str_starts_with(err->message, "namespaces ")))
		return deploy_explain_failure(run, round, err);
	err_release(err);
	if (run->secrets != DEPLOY_SECRETS_NONE)
		progress_notify(&run->user.progress,
		                "Warning: there is no %s, so these are the objects of a new cluster",
		                is_connected ? "such namespace" : "kubeconfig");
	return deploy_read_wanted(run, true, round, err);
}

static int check_volumes(const struct deploy_round *round, struct err *err)
{
	const struct cluster_settings *definition = &round->wanted.definition;
	const struct volume_spec template = volume_spec_of(deploy_live_claim(round->observed.existing.set));

	if (!template.size ||
	    !volumes_differ(&template, &(struct volume_spec){ definition->storage_size, definition->storage_class }))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the requested volume settings differ from the PVC template of statefulset.apps/%s, and applying a "
	        "manifest cannot change that template",
	        round->wanted.request.name);
	return err_hint(
	    err,
	    "omit -o, so that deploy itself changes the volumes in several steps; to preview the steps, use --dry-run");
}

static bool has_later_change(const struct deploy_plan *plan, const struct deploy_stage *stage)
{
	while (++stage < plan->stages + plan->count)
		if (!stage->is_routine && stage->kind <= STAGE_SCALE)
			return true;
	return false;
}

/*
 * Returns the objects to print, which come from the first stage that applies any objects. Running servers must pass
 * through the stages in order, so printing the objects of a later stage would make the tool that applies them skip a
 * stage.
 */
static struct deploy_objects *first_objects(struct deploy_round *round)
{
	ARRAY_FOR_EACH (stage, round->plan.stages, round->plan.count) {
		if (stage->objects.applied.count == 0)
			continue;
		if (!stage->is_final && has_later_change(&round->plan, stage))
			strv_addf(&round->plan.warnings,
			          "this change needs several stages, and the output contains only the objects of the "
			          "first stage: %s",
			          stage->title);
		return &stage->objects;
	}
	return &round->wanted.objects;
}

int deploy_select_objects(struct deploy_run *run, struct deploy_round *round, struct deploy_objects **ret_objects,
                          struct err *err)
{
	struct deploy_objects *objects;

	if (check_acls_are_stated(run, err) < 0)
		return -1;
	if (prepare(run, round, err) < 0 || check_volumes(round, err) < 0)
		return -1;
	/* A render never asks, because its output is usually redirected. */
	if (!run->request.accepts_exposure && exposure_check(&round->wanted, &round->observed.existing, err) < 0)
		return -1;
	objects = first_objects(round);
	apply_list_move(&objects->applied, &round->wanted.schedule);
	if (run->secrets != DEPLOY_SECRETS_ALL)
		deploy_keep_part(objects, DEPLOY_SECRETS_NONE);
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		sync_marks_disable_substitution(object->json);
	*ret_objects = objects;
	return 0;
}
