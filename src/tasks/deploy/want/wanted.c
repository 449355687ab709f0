#include "tasks/deploy/want/wanted.h"

#include <inttypes.h>

#include "certificates.h"
#include "changeover.h"
#include "changes.h"
#include "tasks/deploy/read/last_run.h"
#include "tasks/deploy/want/exposure.h"
#include "consul/plan/upgrade_path.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/managed_config.h"
#include "consul/manifest/merge.h"
#include "consul/manifest/user_config.h"
#include "consul/model/settings/rejoin_age.h"
#include "immutable.h"
#include "kube/objects/objects.h"
#include "pause.h"
#include "render.h"
#include "secrets.h"
#include "unrecorded.h"

void deploy_objects_release(struct deploy_objects *objects)
{
	apply_list_release(&objects->applied);
	apply_list_release(&objects->removed);
}

void deploy_wanted_release(struct deploy_wanted *wanted)
{
	struct strv *const lists[] = { &wanted->warnings,        &wanted->losses,    &wanted->kept,
		                       &wanted->unsaid,          &wanted->changes,   &wanted->renewal.added,
		                       &wanted->renewal.dropped, &wanted->weakenings };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		strv_release(lists[i]);
	deploy_objects_release(&wanted->objects);
	apply_list_release(&wanted->schedule);
	err_release(&wanted->access.unread);
	strv_release(&wanted->access.lines);
	promises_release(&wanted->access.promises);
	apply_list_release(&wanted->access.agents);
	early_expiry_release(&wanted->renewal.early_expiry);
	deploy_secrets_release(&wanted->secrets);
	free(wanted->tls_secret);
	free(wanted->image);
	cJSON_Delete(wanted->values);
	cJSON_Delete(wanted->extra);
	cJSON_Delete(wanted->changeover.ports_during);
	cJSON_Delete(wanted->changeover.ports_after);
	*wanted = (struct deploy_wanted){ 0 };
}

int deploy_check(const struct deploy_request *request, struct err *err)
{
	const struct manifest_settings settings = deploy_resolve(request, &(struct deploy_existing){ 0 });

	if (request->extra && user_config_check(request->extra, err) < 0)
		return err_wrap(err, "--set-config");
	return manifest_check(&settings, err);
}

/* ------------------------------------------------------------------------------------------- objects */

/*
 * Adds the optional objects that must be deleted to objects->removed. These are the existing objects that neither this
 * step (`objects`) nor the final cluster (`wanted`) contains.
 */
static void add_removed(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
                        struct deploy_objects *objects)
{
	static const char *const optional[] = { "NetworkPolicy", "Certificate", "Service", "Ingress", NULL };

	ARRAY_FOR_EACH (object, existing->objects.items, existing->objects.count) {
		const char *kind = json_string_at(object->json, "kind");
		const char *name = json_string_at(object->json, "metadata.name");

		if (existing->set && str_is_one_of(kind, optional) && manifest_is_ours(object->live) &&
		    !apply_list_find(&objects->applied, kind, name) &&
		    !apply_list_find(&wanted->objects.applied, kind, name))
			apply_list_add_like(&objects->removed, cJSON_Duplicate(object->json, true), object);
	}
}

void deploy_render_step(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
                        const struct deploy_step *step, bool is_first, struct deploy_objects *ret)
{
	_cleanup_strv_ struct strv ignored = STRV_INIT;
	struct manifest_settings settings = wanted->settings;

	settings.tls = step->tls;
	settings.acls = step->acls;
	settings.image = step->image;
	settings.keeps_rejoin_age = step->keeps_rejoin_age;
	if (is_first && wanted->changeover.needs_cleanup)
		settings.former_ports = wanted->changeover.ports_during;
	deploy_render(&wanted->request, existing, settings, ret, &ignored, NULL);
	add_removed(wanted, existing, ret);
}

bool deploy_object_changes(const struct apply_object *object)
{
	_cleanup_json_ cJSON *result = NULL;

	if (object->change != APPLY_NOT_DONE)
		return object->change != APPLY_UNCHANGED;
	if (!object->live || object->create_only)
		return !object->live;
	result = merge_predict(object->json, object->live);
	return !json_equal(result, object->live);
}

/*
 * Returns whether the StatefulSet may have outdated pods that Kubernetes will not replace by itself. This is the case
 * if the update strategy is OnDelete, as after an interrupted deploy, or if a partition holds back an update.
 */
static bool keeps_old_pods(const cJSON *live)
{
	if (str_equal(json_string_at(live, "spec.updateStrategy.type"), "OnDelete"))
		return true;
	return json_int_at(live, "spec.updateStrategy.rollingUpdate.partition", 0) > 0 &&
	       !str_equal(json_string_at(live, "status.currentRevision"),
	                  json_string_at(live, "status.updateRevision"));
}

bool deploy_would_restart(const struct deploy_objects *objects, const struct deploy_existing *existing)
{
	const struct apply_object *set = apply_list_find(&objects->applied, "StatefulSet", NULL);

	if (!existing->set)
		return false;
	if (!set->live)
		return existing->has_old_pods || merge_replaces_pods(set->json, existing->set);
	return keeps_old_pods(set->live) || existing->earlier.template ||
	       (set->result ? difference_restarts(set->live, set->result) : merge_replaces_pods(set->json, set->live));
}

/* ------------------------------------------------------------------------------------------ warnings */

/*
 * Describes the update strategy settings that replace several servers at once or leave some servers outdated, for
 * example "maxUnavailable 2 and partition 1". Returns a new string, or NULL if there are no such settings.
 */
static char *foreign_strategy(const struct kube_statefulset *set)
{
	_cleanup_strv_ struct strv settings = STRV_INIT;

	if (str_equal(set->update_strategy, "Recreate"))
		strv_add(&settings, "type Recreate");
	else if (kube_statefulset_at_once(set) > 1)
		strv_addf(&settings, "maxUnavailable %s", set->max_unavailable);
	if (set->partition > 0)
		strv_addf(&settings, "partition %" PRId64, set->partition);
	return settings.count > 0 ? strv_join(&settings, ", ", " and ") : NULL;
}

static void warn_strategy(const cJSON *live, struct strv *warnings)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_free_ char *foreign = NULL;

	if (live && kube_statefulset_decode(live, &set, &ignored) == 0)
		foreign = foreign_strategy(&set);
	if (foreign)
		strv_addf(warnings,
		          "the updateStrategy of statefulset.apps/%s has %s: deploy resets it, so that every server is "
		          "updated, one at a time",
		          set.name, foreign);
}

static void warn_of_tls(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const enum manifest_tls live = manifest_tls_of(existing->config), goal = wanted->settings.tls;

	if (deploy_has_servers(existing) && goal == MANIFEST_TLS_OFF && live == goal &&
	    wanted->request.given.tls == TRISTATE_UNSET)
		strv_add(
		    &wanted->warnings,
		    "RPC and the HTTP API of this cluster are not encrypted; --tls enables TLS, one server at a time");
	if (existing->unpublished && goal != MANIFEST_TLS_OFF)
		strv_addf(&wanted->warnings, "deploy does not write the CA certificate to configmap/%s-ca: %s",
		          wanted->request.name, existing->unpublished);
}

/* -------------------------------------------------------------------------------------- the cluster */

/*
 * Plans the certificates and generates the missing Secrets. If TLS is being disabled, the function uses the current TLS
 * mode instead of the requested mode. Disabling TLS takes several steps, and the servers need their certificate until
 * the last step.
 */
static int prepare_secrets(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	struct manifest_settings *settings = &wanted->settings;
	const enum manifest_tls goal = settings->tls;
	int status;

	if (goal == MANIFEST_TLS_OFF &&
	    (deploy_has_servers(existing) || deploy_starts_unchanged(&wanted->request, existing)))
		settings->tls = manifest_tls_of(existing->config);
	deploy_want_certificates(existing, wanted);
	status = deploy_make_secrets(&wanted->request, existing, settings, &wanted->secrets, err);
	settings->tls = goal;
	return status;
}

static int want_objects(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	const struct deploy_request *request = &wanted->request;
	struct manifest_settings *settings = &wanted->settings;

	deploy_take_values(existing, wanted);
	deploy_want_addresses(existing, wanted);
	warn_of_tls(existing, wanted);
	exposure_warn(settings, &wanted->warnings);
	warn_strategy(existing->set, &wanted->warnings);
	if (!existing->set)
		manifest_warn_replicas(settings->replicas, &wanted->warnings);
	if ((existing->set ? user_config_check_backend(existing->extra, settings->extra, err)
	                   : manifest_check_volume(settings, err)) < 0 ||
	    prepare_secrets(existing, wanted, err) < 0)
		return -1;
	wanted->publishes = !existing->unpublished && (existing->tls.known || !existing->set);
	/*
	 * The ACL setup needs the management token. If the user has deleted that token's Secret, the setup runs only
	 * when this deploy generates new tokens, or with --reset-acls.
	 */
	wanted->sets_up_acls = settings->secrets.tokens ||
	                       (settings->acls && (!existing->set || existing->bootstrap.there || request->reset_acls));
	deploy_render(request, existing, *settings, &wanted->objects, &wanted->losses, &wanted->kept);
	add_removed(wanted, existing, &wanted->objects);
	ARRAY_FOR_EACH (object, wanted->objects.removed.items, wanted->objects.removed.count)
		strv_addf(&wanted->changes, "%s: deleted", object->resource);
	if (existing->earlier.template)
		strv_addf(&wanted->changes, "pod template: returns to revision %s, without any later edits",
		          existing->earlier.name);
	if (existing->earlier.template && existing->earlier.drops_edit)
		strv_addf(&wanted->losses, "pod template: the edits since revision %s", existing->earlier.name);
	return existing->is_blind ? 0 : deploy_check_objects(request, &wanted->objects.applied, err);
}

static int check_former(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	const struct deploy_request *request = &wanted->request;

	if (deploy_starts_unchanged(request, existing) && deploy_moves_certificate(existing)) {
		err_set(err, ERR_REFUSED,
		        "cannot change the certificate yet: the StatefulSet of cluster \"%s\" was deleted, and must "
		        "first be recreated with the previous certificate (secret/%s)",
		        request->name, existing->mounted.name);
		return err_hint(err, "run deploy without --values first");
	}
	if (existing->known_by_pod && !request->values)
		strv_add(&wanted->losses,
		         "any custom values and edits to the pod template (to keep the values, specify --values FILE; "
		         "deploy may be able to keep both if you have permission to list controllerrevisions)");
	return 0;
}

/* The user's settings describe the final cluster, so they are compared with its size and its values. */
static int check_managed(const struct deploy_existing *existing, const struct deploy_wanted *wanted, struct err *err)
{
	const struct deploy_request *request = &wanted->request;
	struct manifest_settings goal = wanted->settings;

	goal.replicas = wanted->definition.replicas;
	if (request->values)
		goal.values = request->values;
	if (managed_config_check(request->managed, &goal, !existing->set, err) < 0)
		return err_wrap(err, "%s", request->extra ? "--set-config" : "--values: config");
	return 0;
}

int deploy_want(const struct deploy_request *request, const struct deploy_existing *existing, struct deploy_wanted *ret,
                struct err *err)
{
	const char *image = json_string_at(manifest_consul_container(existing->set), "image");

	if (request->must_exist && existing->state != DEPLOY_LIVE)
		return err_set(err, ERR_NOT_FOUND, "statefulset.apps/%s was deleted during this run", request->name);
	ret->request = *request;
	ret->schedule_action = deploy_schedule_action(request, existing);
	/*
	 * A bare version, such as "1.21", refers to a tag of the current image, or of the default image for a new
	 * cluster.
	 */
	ret->request.given.image = ret->image = upgrade_image_for(request->given.image, image ? image : MANIFEST_IMAGE);
	if (existing->earlier.values)
		run_values_request(existing->earlier.values, &ret->request);
	ret->request.may_change_minor = image && ret->image && !upgrade_images_share_line(image, ret->image);
	if (!existing->set && !existing->is_blind && deploy_complete_request(existing, ret, err) < 0)
		return -1;
	if ((!existing->is_blind && deploy_check_existing(&ret->request, existing, err) < 0) ||
	    check_former(existing, ret, err) < 0)
		return -1;
	deploy_inherit_pause(existing, ret);
	deploy_define(existing, ret);
	ret->settings = deploy_resolve(&ret->request, existing);
	if (check_managed(existing, ret, err) < 0)
		return -1;
	deploy_keep_pause(existing, ret);
	return want_objects(existing, ret, err) < 0 ? -1 : deploy_check_pause(existing, ret, err);
}

int deploy_want_unchanged(const struct deploy_request *request, const struct deploy_existing *existing,
                          struct deploy_wanted *ret, struct err *err)
{
	ret->request = (struct deploy_request){ .connection = request->connection,
		                                .namespace_name = request->namespace_name,
		                                .name = request->name,
		                                .authority = request->authority,
		                                .now_s = request->now_s };
	ret->settings = deploy_resolve(&ret->request, existing);
	ret->settings.tls = manifest_tls_of(existing->config);
	ret->settings.keeps_rejoin_age = existing->has_old_pods && !rejoin_age_is_waived(existing->shared);
	return want_objects(existing, ret, err);
}
