#include "tasks/deploy/secrets_only.h"

#include "consul/definition/record_configmap.h"
#include "consul/model/labels.h"
#include "consul/run/state_annotations.h"
#include "kube/objects/sync_marks.h"
#include "kube/rest/patch.h"
#include "kube/rest/resource.h"
#include "tasks/backup/schedule/status.h"
#include "tasks/deploy/prepare.h"
#include "tasks/deploy/printed_objects.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/stages/access.h"
#include "tasks/deploy/stages/certificate.h"
#include "tasks/deploy/stages/gossip_key.h"
#include "tasks/deploy/stages/new_ca.h"
#include "tasks/deploy/stages/schedule.h"
#include "tasks/deploy/stages/servers.h"
#include "tasks/deploy/want/open_access.h"

/*
 * Adds annotations that keep GitOps tools from pruning the object. The user may have committed the object to Git as
 * part of earlier `deploy -o` output. Without the annotations, the tool could delete the object when the user removes
 * it from Git. The function also removes the annotation and the label that `kubectl apply --prune` uses to select
 * objects.
 */
static int protect(const struct deploy_run *run, const struct apply_object *object, struct err *err)
{
	const struct kube_patch patch = { .path = object->path,
		                          .manager = MANIFEST_MANAGED_BY,
		                          .deadline_ms = deploy_deadline_ms(run) };
	cJSON *annotations = sync_marks_protect();
	cJSON *labels = json_object("applyset.kubernetes.io/part-of", cJSON_CreateNull(), NULL);
	cJSON *body = json_object("metadata", json_object("annotations", annotations, "labels", labels, NULL), NULL);
	_cleanup_json_secret_ cJSON *patched = NULL;

	json_set(annotations, "kubectl.kubernetes.io/last-applied-configuration", cJSON_CreateNull());
	if (kube_patch(run->cluster->client, &patch, body, &patched, err) < 0)
		return err_wrap(err, "cannot protect %s from pruning", object->resource);
	return 0;
}

/*
 * Sets run->request.awaits_keys if the servers' keys have never been created, for example just after the GitOps tool's
 * first sync. Then takes the Lease, unless the run only shows changes.
 *
 * The keys must have existed if a server has started, or if the record ConfigMap
 * (consul/definition/record_configmap.h) exists, because the plugin writes that ConfigMap after it creates the keys.
 * In both cases, a missing key has been lost.
 */
static int find_servers(struct deploy_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *name = xasprintf("%s" RECORD_SUFFIX, run->request.name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, run->cluster->namespace_name, name);
	_cleanup_json_ cJSON *record = NULL;

	if (deploy_observe(run, run->request.name, &state, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err_release(err);
		return 0;
	}
	if (kube_get_visible(run->cluster->client, path, deploy_deadline_ms(run), &record, err) < 0)
		return err_wrap(err, "configmap/%s", name);
	run->request.awaits_keys = !record;
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		if (server->has_pod && !str_equal(server->pod.phase, "Pending"))
			run->request.awaits_keys = false;
	if (deploy_only_shows(run))
		return 0;
	return deploy_lock(run, run->cluster, false, NULL, err);
}

static bool has_exposed_key(const struct deploy_round *round)
{
	const struct deploy_existing *existing = &round->observed.existing;

	return existing->state == DEPLOY_LIVE && deploy_must_replace_key(existing, round->wanted.settings.acls);
}

static int apply_keys(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_objects *objects = &round->wanted.objects;
	const struct apply_object *claim;

	if (deploy_read_wanted(run, false, round, err) < 0)
		return -1;
	deploy_warn(run, &round->wanted.warnings);
	apply_list_move(&objects->applied, &round->wanted.schedule);
	deploy_keep_part(objects, DEPLOY_SECRETS_ONLY);
	/* The size in the values file replaces the size with which the plugin created the PVC. */
	claim = apply_list_find(&objects->applied, "PersistentVolumeClaim", NULL);
	objects->takes_over = claim && !claim->create_only && manifest_is_ours(claim->live);
	if (deploy_distribute_ca(run, objects, err) < 0 || deploy_apply(run, objects, err) < 0)
		return -1;
	if (deploy_only_shows(run))
		return 0;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		if (protect(run, object, err) < 0)
			return -1;
	/* The record that is about to be replaced may be the only sign of the earlier policy. */
	if (has_exposed_key(round) && deploy_mark_gossip_key(run, err) < 0)
		return -1;
	return deploy_record(run, false, err);
}

/*
 * Transfers the annotations in which the plugin keeps its state (consul/run/state_annotations.h) to the field manager
 * MANIFEST_STATE_MANAGER. Earlier releases wrote them with a field manager whose fields Flux removes.
 */
static int adopt_state(const struct deploy_run *run, struct err *err)
{
	const struct consul_cluster *cluster = run->cluster;
	_cleanup_free_ char *set = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, run->request.name);
	_cleanup_free_ char *job = schedule_object_path(cluster, KUBE_CRONJOBS);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (state_annotations_adopt(cluster->client, set, deploy_deadline_ms(run), &failure) == 0 &&
	    state_annotations_adopt(cluster->client, job, deploy_deadline_ms(run), &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	progress_notify(
	    &run->user.progress,
	    "Warning: could not update the field manager of annotations that an earlier release of the plugin "
	    "wrote, so Flux may remove them: %s",
	    failure.message);
	return 0;
}

/*
 * Prints a notice if the snapshot schedule has had no successful job yet. With GitOps, the GitOps tool creates the
 * CronJob instead of the plugin, so this is the plugin's first chance to print the notice.
 */
static void notify_of_new_schedule(const struct deploy_run *run)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *cron_job = NULL;

	if (run->request.has_schedule &&
	    schedule_read_last(run->cluster, deploy_deadline_ms(run), &cron_job, &unread) == 0 && cron_job &&
	    !schedule_is_removed(cron_job) && !json_at(cron_job, "status.lastSuccessfulTime"))
		schedule_notify_no_backup(run->cluster, &run->user.progress);
}

static int replace_exposed_key(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	if (!has_exposed_key(round))
		return 0;
	if (manifest_acls_of(round->observed.existing.config) == MANIFEST_ACLS_DENY)
		return deploy_replace_gossip_key(run, err);
	progress_notify(&run->user.progress,
	                "After the sync has set the default ACL policy to \"deny\", run this command again to "
	                "rotate the gossip key, which anyone can read until then.");
	return 0;
}

static int apply_access(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const bool has_acls = manifest_acls_of(round->observed.existing.config) != MANIFEST_ACLS_OFF;

	if (has_acls || round->wanted.settings.acls == MANIFEST_ACLS_OFF)
		return deploy_apply_access(run, round, err);
	if (run->clients.exists)
		progress_notify(&run->user.progress,
		                "After the sync has enabled ACLs, run this command again to set up the clients.");
	return 0;
}

/*
 * Waits for the servers, and completes their setup. ACLs are set up only if the live configuration enables them,
 * because the GitOps tool may not have synced that setting yet.
 */
static int complete_setup(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const bool has_acls = manifest_acls_of(round->observed.existing.config) != MANIFEST_ACLS_OFF;
	struct deploy_wait_options options = deploy_wait_options_for(round, round->wanted.settings.acls);

	options.acls &= has_acls;
	if (deploy_await_servers(run, options, false, err) < 0 ||
	    (round->wanted.awaits_issuer && apply_keys(run, round, err) < 0) ||
	    replace_exposed_key(run, round, err) < 0 ||
	    (has_acls && run->request.has_schedule && deploy_add_snapshot_token(run, err) < 0) ||
	    (!run->request.has_schedule && deploy_adapt_schedule(run, round, err) < 0) ||
	    deploy_finish_certificates(run, round, err) < 0)
		return -1;
	if (apply_access(run, round, err) < 0)
		return -1;
	notify_of_new_schedule(run);
	return 0;
}

int deploy_secrets_only(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	bool exists;

	if (find_servers(run, err) < 0 || apply_keys(run, round, err) < 0 ||
	    deploy_renew_certificate(run, round, err) < 0)
		return -1;
	exists = round->observed.existing.state == DEPLOY_LIVE;
	if (deploy_only_shows(run))
		return exists && !run->request.awaits_keys ? apply_access(run, round, err) : 0;
	if (deploy_renew_license(run, err) < 0 || (exists && adopt_state(run, err) < 0))
		return -1;
	deploy_unlock(run);
	return exists && run->waits ? complete_setup(run, round, err) : 0;
}
