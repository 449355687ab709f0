#include "tasks/deploy/owners.h"

#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/observe/discovery/statefulset.h"
#include "consul/plan/upgrade_path.h"
#include "consul/run/owned_servers.h"
#include "kube/objects/revisions.h"
#include "kube/rest/batch.h"

/*
 * Warns that `object` already runs Consul servers and has an owner. Returns false and prints nothing if it does not run
 * servers or has no owner.
 */
static bool notify_other_owner(const struct deploy_run *run, const cJSON *object)
{
	_cleanup_(kube_statefulset_release) struct kube_statefulset set = KUBE_STATEFULSET_INIT;
	_cleanup_(owner_release) struct owner owner = { 0 };
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_free_ char *health = NULL;

	owner_read(object, &owner);
	if (owner.kind == OWNER_NONE || kube_statefulset_decode(object, &set, &invalid) < 0 ||
	    !discover_runs_servers(&set, NULL))
		return false;
	health =
	    printed_command(kube_client_target(run->cluster->client, run->cluster->namespace_name, set.name), "health");
	progress_notify(
	    &run->user.progress,
	    "Warning: %s runs Consul servers in this namespace (statefulset.apps/%s). deploy does not change "
	    "these servers; it creates a second, empty cluster.",
	    owner.title, set.name);
	progress_notify(&run->user.progress,
	                "The plugin can operate the servers of %s without `deploy`. To check their health, run: %s",
	                owner.title, health);
	progress_notify(&run->user.progress, "If you do want a second cluster, specify its name with --name.");
	return true;
}

int deploy_find_owner(struct deploy_run *run, bool is_named, struct owner *ret_owner, struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_free_ char *path = NULL;
	const struct consul_cluster *cluster = run->cluster;

	path = kube_list_path(KUBE_STATEFULSETS, cluster->namespace_name, NULL);
	if (kube_get_visible(cluster->client, path, cluster_deadline(cluster, REQUEST_VERDICT), &list, err) < 0)
		return -1;
	JSON_FOR_EACH (item, json_get(list, "items")) {
		if (!str_equal(json_string_at(item, "metadata.name"), cluster_name(cluster)))
			continue;
		if (manifest_is_ours(item))
			owner_read(item, ret_owner);
		return 0;
	}
	if (is_named)
		return 0;
	JSON_FOR_EACH (item, json_get(list, "items"))
		run->request.is_second_cluster |= notify_other_owner(run, item);
	return 0;
}

/* ------------------------------------------------------------------------------------------------------ upgrades */

const char *deploy_present_image(const struct cluster_state *state)
{
	for (size_t i = 0; i < state->server_count; i++)
		if (state->servers[i].container && state->servers[i].container->image)
			return state->servers[i].container->image;
	return NULL;
}

/* Returns whether every server has a pod with this image, and no update is pending. */
static bool is_rolled_out(const struct cluster_state *state, const char *image)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (!server->container || !str_equal(server->container->image, image) ||
		    cluster_state_has_old_pod(state, server))
			return false;
	return state->server_count > 0 && !cluster_state_has_held_update(state);
}

static void add_chart(const struct cluster_state *state, const struct upgrade *upgrade, struct strv *lines)
{
	struct upgrade_version from, next;

	if (!state->owner.is_chart)
		return;
	if (upgrade->versions.count > 0 && upgrade_version_read(upgrade->from, &from) &&
	    upgrade_version_read(upgrade->versions.items[0], &next) && !upgrade_version_same_line(&from, &next))
		owner_advice_chart(upgrade->images.items[0], next.major, next.minor, lines);
	else
		strv_add(lines, "these steps set server.image, which overrides global.image; remove server.image at "
		                "the next chart upgrade");
}

/* The other tool changes the version, so the user must save the copy. */
static void add_saving(const struct cluster_state *state, const char *image, struct strv *lines)
{
	if (upgrade_is_irreversible(state, deploy_present_image(state), image))
		strv_take(lines, printed_text(cluster_state_target(state),
		                              "first save a copy of the data: kubectl consul snapshot save {set}"));
}

/*
 * Adds instructions for upgrading with the tool that owns the servers, such as Helm. If the upgrade passes through
 * several versions, the instructions are for the first of them.
 */
static void add_owners_way(const struct cluster_state *state, const struct upgrade *upgrade, struct strv *lines)
{
	_cleanup_free_ char *way = upgrade->images.count > 1 ? upgrade_way(upgrade) : NULL;

	if (way)
		strv_addf(lines, "repeat these steps for each version: %s", way);
	owner_advice_upgrade(state, upgrade->images.count > 0 ? upgrade->images.items[0] : upgrade->image, false,
	                     lines);
	add_chart(state, upgrade, lines);
}

void deploy_warn_of_upgrade(const struct progress *progress, const struct upgrade *upgrade)
{
	_cleanup_strv_ struct strv warnings = STRV_INIT;

	upgrade_warnings(upgrade, &warnings);
	for (size_t i = 0; i < warnings.count; i++)
		progress_notify(progress, "Warning: %s", warnings.items[i]);
}

void deploy_list_owners_way(const struct cluster_state *state, const struct upgrade *upgrade, struct strv *lines)
{
	add_saving(state, upgrade->image, lines);
	add_owners_way(state, upgrade, lines);
}

/* Sets *ret_image to the image that the last change of the pod template replaced, or to NULL if none is known. */
static int read_previous_image(struct consul_cluster *cluster, const struct cluster_state *state, char **ret_image,
                               struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT));
	const struct kube_call *set =
	    kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name));
	const struct kube_call *revisions =
	    kube_batch_get(&batch, kube_selector_path(KUBE_REVISIONS, state->namespace_name, state->set.selector));
	const char *previous, *present;

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	previous = json_string_at(
	    manifest_consul_container(json_get(kube_revision_previous(revisions->json, set->json), "data")), "image");
	present = json_string_at(manifest_consul_container(set->json), "image");
	*ret_image = str_equal(previous, present) ? NULL : xstrdup_null(previous);
	return 0;
}

int deploy_refuse_owned(struct consul_cluster *cluster, const struct cluster_state *state,
                        const struct deploy_request *request, const struct progress *progress, struct err *err)
{
	_cleanup_(upgrade_release) struct upgrade upgrade = UPGRADE_INIT;
	_cleanup_strv_ struct strv way = STRV_INIT;
	const char *present = deploy_present_image(state);
	_cleanup_free_ char *image = upgrade_image_for(request->given.image, present ? present : MANIFEST_IMAGE);

	if (!image && read_previous_image(cluster, state, &image, err) < 0)
		return -1;
	if (!image) {
		owner_advice_upgrade(state, "PREVIOUS-IMAGE", request->forces_image, &way);
		return owner_refuse(state, "a rollback", &way, err);
	}
	upgrade_judge(state, image, &upgrade);
	if (upgrade.refusal && upgrade.images.count == 0 && !request->forces_image) {
		err_set(err, ERR_REFUSED, "%s", upgrade.refusal);
		return err_hint(err, "%s", upgrade.advice);
	}
	deploy_warn_of_upgrade(progress, &upgrade);
	add_saving(state, image, &way);
	if (is_rolled_out(state, image))
		strv_addf(&way, "all server pods already have the image %s, so %s", image,
		          state->set.partition > 0 ? "only step 3 remains" : "you do not need these steps");
	if (request->rollback || (upgrade.refusal && request->forces_image))
		owner_advice_upgrade(state, image, upgrade.refusal && request->forces_image, &way);
	else
		add_owners_way(state, &upgrade, &way);
	return owner_refuse(state, request->rollback ? "a rollback" : "an upgrade", &way, err);
}
