#include "tasks/backup/schedule/apply.h"

#include <assert.h>
#include <inttypes.h>

#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/owners/owner.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/tls/tls_secret.h"
#include "consul/run/server_choice.h"
#include "consul/security/acl.h"
#include "consul/security/client_secret.h"
#include "kube/objects/quota.h"
#include "kube/rest/batch.h"
#include "kube/rest/patch.h"
#include "tasks/backup/schedule/hand_edits.h"
#include "tasks/backup/schedule/job_access.h"
#include "tasks/backup/schedule/job_run.h"
#include "tasks/backup/schedule/remove.h"
#include "tasks/backup/schedule/status.h"
#include "tasks/backup/storage/claim.h"
#include "trial.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

/* Limits the time for taking a snapshot to measure its size. */
#define MEASURE_MS ((int64_t)20 * 1000)

struct schedule_run {
	struct consul_cluster *cluster;
	const struct schedule_change *change;
	const struct progress *progress;
	struct cluster_state state;
	const struct server *server;
	cJSON *last; /* The result of schedule_read_last. */
	cJSON *set;  /* The servers' StatefulSet or other workload. */
	struct job_access access;
	int64_t deadline_ms;
	bool has_new_claim, has_replaced_claim;
};

/* ----------------------------------------------------------------------------------------- connecting */

static bool has_acls(const struct schedule_run *run)
{
	return access_is_secured(&run->state.set) ||
	       (!statefulset_is_ours(&run->state.set) && run->server->view.self.acls_enabled > 0);
}

static int find_foreign_connection(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
{
	const struct acl_caller caller = {
		run->cluster->client, run->server, &run->cluster->access, run->deadline_ms, { 0 }
	};
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *authority = NULL;

	if (run->server->view.self.acls_enabled < 0 || !run->server->view.self.datacenter) {
		err_set(err, ERR_REFUSED, "could not read the settings of %s", run->server->name);
		return err_hint(err, "this command requires the pods/portforward permission, and a management token if "
		                     "ACLs are enabled");
	}
	if (cluster_observe(run->cluster, OBSERVE_ANY_WORKLOAD | OBSERVE_CLIENTS, CLUSTER_OBSERVE_MS, &state, err) <
	        0 ||
	    job_access_find(&state, run->server, run->set, &run->access, err) < 0 ||
	    (run->access.lacks_authority && client_read_authority(&caller, &state, &authority, err) < 0))
		return -1;
	if (authority) {
		job_access_add_authority(&run->access, authority);
		progress_notify(run->progress,
		                "The jobs get a copy of the servers' CA. Run this command again if the CA changes.");
	}
	servers->environment = run->access.environment;
	servers->files = run->access.files;
	return 0;
}

/* Determines whether the ConfigMap NAME-ca follows the servers' CA, as deploy_publishes_ca does for `deploy`. */
static int find_authority(const struct schedule_run *run, enum tristate *ret_publishes, struct err *err)
{
	const char *namespace_name = run->cluster->namespace_name, *name = cluster_name(run->cluster);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(run->cluster->client, run->deadline_ms);
	_cleanup_json_ cJSON *values = values_of(run->set);
	_cleanup_free_ char *of_map = xasprintf("%s" AUTHORITY_CONFIGMAP_SUFFIX, name);
	_cleanup_free_ char *of_secret = values_tls_secret(values, name);
	const struct kube_call *map = kube_batch_get(&batch, kube_object_path(KUBE_CONFIGMAPS, namespace_name, of_map));
	const struct kube_call *secret =
	    kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, namespace_name, of_secret));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_is_transient(&map->err) || err_is_transient(&secret->err)) {
		err_copy(err, err_is_transient(&map->err) ? &map->err : &secret->err);
		return err_wrap(err, "cannot determine where the jobs get the servers' CA");
	}
	if (values_name_tls_secret(values) || !manifest_is_ours(map->json))
		*ret_publishes = TRISTATE_NO;
	else if (secret->json)
		*ret_publishes = tristate_of(!tls_secret_renewer(secret->json));
	else
		*ret_publishes = TRISTATE_UNSET;
	return 0;
}

/* Determines how the jobs connect to the servers. For servers created by `deploy`, the jobs use the client Service. */
static int find_connection(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
{
	_cleanup_free_ char *name = xasprintf("%s-client", cluster_name(run->cluster));
	_cleanup_free_ char *path = kube_object_path(KUBE_SERVICES, run->cluster->namespace_name, name);
	_cleanup_json_ cJSON *service = NULL;

	if (cluster_read_workload(run->cluster, &run->state, run->deadline_ms, &run->set, err) < 0 ||
	    (manifest_is_ours(run->set) &&
	     schedule_read_object(run->cluster, path, run->deadline_ms, &service, err) < 0))
		return -1;
	*servers = (struct schedule_settings){ .set = run->set,
		                               .image = run->server->container->image,
		                               .acls = has_acls(run) };
	if (!manifest_is_ours(service))
		return find_foreign_connection(run, servers, err);
	servers->https = json_named(json_at(service, "spec.ports"), "https") &&
	                 !run->state.unfinished.of[UNFINISHED_DEPLOY].goal.ends_without_tls;
	return servers->https ? find_authority(run, &servers->publishes_ca, err) : 0;
}

/* ------------------------------------------------------------------------------------------------ writing */

static struct apply_object *cron_job_of(const struct apply_list *list)
{
	struct apply_object *job = apply_list_find(list, "CronJob", NULL);

	assert(job);
	return job;
}

/*
 * Runs the checks that must pass before the first change. One check runs the job in a test pod. If the schedule comes
 * from a values file, that test runs only when the job's pod template changes, because the same file is often deployed
 * many times.
 */
static int check_objects(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	const struct schedule_change *change = run->change;
	const struct apply_object *job = cron_job_of(list);
	const cJSON *template = json_at(job->json, SCHEDULE_TEMPLATE);
	struct kube_client *client = run->cluster->client;

	/*
	 * Refuse to take over an object that the plugin did not create. There is one exception: if `deploy` created the
	 * servers, an existing snapshot PVC is accepted. Users can create that PVC themselves to choose the volume.
	 */
	ARRAY_FOR_EACH (object, list->items, list->count)
		if (object->live && !manifest_is_ours(object->live) && (object == job || !manifest_is_ours(run->set))) {
			err_set(err, ERR_REFUSED, "%s already exists, and was not created by `snapshot schedule`",
			        object->resource);
			return err_hint(err, "the schedule needs this name; rename or delete the existing object");
		}
	if (change->mode != APPLY_ON_CLIENT &&
	    (apply_try_new(client, list, run->deadline_ms, err) < 0 ||
	     change->check_pods(client, run->state.namespace_name, list, run->deadline_ms, err) < 0))
		return -1;
	if (change->mode != APPLY_FOR_REAL && snapshot_pod_settings(template).remote.path)
		progress_notify(run->progress, "A dry run does not test access to the remote storage.");
	if (change->mode != APPLY_FOR_REAL || change->skips_trial ||
	    (change->request.is_of_file && apply_is_part(template, json_at(job->live, SCHEDULE_TEMPLATE))))
		return 0;
	if (schedule_try(run->cluster, run->progress, template, err) < 0)
		return -1;
	run->deadline_ms = cluster_timeout_end(run->cluster, SCHEDULE_TIMEOUT_MS);
	return 0;
}

static void warn_of_removals(const struct schedule_run *run, const struct apply_list *list)
{
	const struct apply_object *claim = apply_list_find(list, "PersistentVolumeClaim", NULL);
	_cleanup_strv_ struct strv sentences = STRV_INIT;

	schedule_list_removals(run->last, cron_job_of(list)->json, claim && claim->live, run->state.taken_at,
	                       &sentences);
	for (size_t i = 0; i < sentences.count; i++)
		progress_notify(run->progress, "Warning: %s.", sentences.items[i]);
}

static int move_hand_edits(const struct schedule_run *run, const struct apply_object *job, struct err *err)
{
	const struct kube_patch patch = { .path = job->path,
		                          .type = KUBE_PATCH_APPLY,
		                          .manager = HAND_EDITS_MANAGER,
		                          .force = true,
		                          .deadline_ms = run->deadline_ms };
	cJSON *edits = hand_edits_moved(job->json, run->last);

	if (edits && kube_patch(run->cluster->client, &patch, edits, NULL, err) < 0)
		return err_wrap(err, "the schedule was updated, but your manual edits could not be reapplied to "
		                     "container " SNAPSHOT_POD_CONTAINER);
	return 0;
}

/*
 * Deletes the ConfigMap in which `uninstall` saved a copy of the schedule. A failure causes only a warning, because the
 * plugin ignores the copy while the CronJob exists.
 */
static void delete_copy(const struct schedule_run *run)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (schedule_delete_object(run->cluster, run->progress, KUBE_CONFIGMAPS, "configmap", true, &failure) < 0)
		progress_notify(run->progress, "Warning: %s", failure.message);
}

/*
 * Replaces the hint in a conflict error. The default hint suggests --force-conflicts, which `snapshot schedule` does
 * not have. Returns -1.
 */
static int hint_at_owner(const struct apply_object *object, struct err *err)
{
	_cleanup_(owner_release) struct owner owner = { 0 };

	replace_string(&err->hint, NULL);
	owner_read(object->live, &owner);
	if (owner_syncs_render(&owner))
		return err_hint(err,
		                "%s owns %s: change " SCHEDULE_KEY
		                " in the values file, and commit the newly rendered manifests",
		                owner.title, object->resource);
	return err_hint(err, "another tool or user has changed %s: make this change with that tool, or try again",
	                object->resource);
}

static int apply_objects(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	const bool is_real = run->change->mode == APPLY_FOR_REAL;
	const struct apply_options options = { .mode = run->change->mode,
		                               .force_conflicts = run->change->overwrites,
		                               .deadline_ms = run->deadline_ms };

	for (size_t i = 0; i < list->count; i++) {
		if (apply_send(run->cluster->client, &list->items[i], &options, err) < 0)
			return err->kind == ERR_CONFLICT && !run->change->request.is_of_file
			           ? hint_at_owner(&list->items[i], err)
			           : -1;
		progress_print(run->progress, "%s %s%s", list->items[i].resource,
		               apply_change_name(list->items[i].change), is_real ? "" : " (dry run)");
	}
	if (!is_real)
		return 0;
	if (schedule_is_removed(run->last) && run->change->request.is_of_file &&
	    schedule_restore_edits(run->cluster, run->last, cron_job_of(list), false, run->deadline_ms, err) < 0)
		return -1;
	if (schedule_is_removed(run->last))
		delete_copy(run);
	return move_hand_edits(run, cron_job_of(list), err);
}

/*
 * Returns the current or requested size of the PVC in bytes, whichever is larger, or a negative number if it is
 * unknown.
 */
static double claim_bytes(const struct apply_object *object)
{
	const cJSON *claim = object->create_only && object->live ? object->live : object->json;
	double requested = kube_quantity(json_string_at(claim, "spec.resources.requests.storage"));
	double capacity = kube_quantity(json_string_at(object->live, "status.capacity.storage"));

	return capacity > requested ? capacity : requested;
}

/*
 * Warns if the PVC is too small for the snapshots to keep. Takes a snapshot only to measure its size. If that fails, no
 * warning is printed here, but the jobs warn later. Fails only when interrupted.
 */
static int warn_of_size(const struct schedule_run *run, int64_t keep, double room, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *size = NULL, *has = NULL, *needed = NULL;
	struct snapshot_info info = { 0 };

	if (snapshot_download(cluster->client, run->server, &cluster->access, &(struct snapshot_target){ 0 },
	                      clock_sooner(run->deadline_ms, MEASURE_MS), &info, &failure) < 0)
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	if (room < 0 || (double)info.bytes * (double)(keep + 1) <= room)
		return 0;
	size = size_text(info.bytes);
	has = size_text((uint64_t)room);
	needed = size_text(info.bytes * (uint64_t)(keep + 1));
	progress_notify(
	    run->progress,
	    "Warning: the PVC is too small. Its size is %s, but %" PRId64
	    " snapshot%s of the current size (%s) and one new snapshot need %s. When the PVC is full, the jobs "
	    "delete the oldest snapshots. Increase --storage-size or reduce --keep.",
	    has, keep, PLURAL(keep), size, needed);
	return 0;
}

static int64_t most_kept(const cJSON *cron_job)
{
	const struct schedule_settings settings = snapshot_pod_settings(json_at(cron_job, SCHEDULE_TEMPLATE));

	return settings.keep + settings.periods[KEEP_DAILY] + settings.periods[KEEP_WEEKLY] +
	       settings.periods[KEEP_MONTHLY];
}

static bool has_changed(const struct apply_list *list)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].change != APPLY_UNCHANGED)
			return true;
	return false;
}

/* Returns whether Kubernetes rejects the requested size or StorageClass for the existing PVC, and stores the reason. */
static bool is_rejected(const struct schedule_run *run, struct apply_object *claim, struct err *reason)
{
	const struct apply_options test = { .mode = APPLY_ON_SERVER,
		                            .force_conflicts = true,
		                            .deadline_ms = run->deadline_ms };

	if (!claim || !claim->live || claim->create_only || run->change->mode == APPLY_ON_CLIENT)
		return false;
	if (apply_send(run->cluster->client, claim, &test, reason) == 0)
		return false;
	return reason->kind == ERR_INVALID || reason->kind == ERR_FORBIDDEN;
}

/* Handles a PVC that must stay, although Kubernetes rejects the change. A PVC that is only too large does no harm. */
static int keep_claim(const struct schedule_run *run, struct apply_object *claim, struct err *reason, struct err *err)
{
	static const char size[] = "spec.resources.requests.storage";
	const char *class = run->change->request.storage_class, *present = json_string_at(claim->live, size);
	const bool keeps_class = !class || str_equal(class, json_string_at(claim->live, "spec.storageClassName"));

	if (keeps_class && kube_quantity(json_string_at(claim->json, size)) < kube_quantity(present)) {
		progress_notify(run->progress, "Warning: %s keeps its size of %s, because a PVC cannot shrink.",
		                claim->resource, present);
		claim->create_only = true;
		return 0;
	}
	err_move(err, reason);
	return err_hint(err, "to replace the PVC, see: kubectl consul explain backup-jobs");
}

/*
 * Replaces the PVC that a new cluster got by default, if it cannot get the requested size or StorageClass and has no
 * data yet.
 */
static int fit_claim(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	struct apply_object *claim = apply_list_find(list, "PersistentVolumeClaim", NULL);
	_cleanup_err_ struct err reason = ERR_INIT;

	if (!is_rejected(run, claim, &reason))
		return reason.kind == ERR_INTERRUPTED ? err_move(err, &reason) : 0;
	if (!backup_claim_is_initial(claim->live, run->last, run->set))
		return keep_claim(run, claim, &reason, err);
	if (run->change->mode != APPLY_FOR_REAL) {
		progress_notify(run->progress, "%s would be replaced, if none of its snapshots has keys.",
		                claim->resource);
		claim->create_only = true;
		return 0;
	}
	if (backup_claim_delete_if_unused(run->cluster, claim->live, run->last, run->set, &run->has_replaced_claim,
	                                  err) < 0)
		return err_wrap(err, "cannot replace %s", claim->resource);
	run->deadline_ms = cluster_timeout_end(run->cluster, SCHEDULE_TIMEOUT_MS);
	if (!run->has_replaced_claim)
		return keep_claim(run, claim, &reason, err);
	progress_print(run->progress, "%s deleted, because it cannot be changed and has no snapshot with keys",
	               claim->resource);
	cJSON_Delete(TAKE(claim->live));
	return 0;
}

static int write_objects(struct schedule_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct schedule_change *change = run->change;
	const bool is_real = change->mode == APPLY_FOR_REAL;
	_cleanup_(apply_list_release) struct apply_list list = APPLY_LIST_INIT;
	struct schedule_settings servers;
	const struct apply_object *claim;

	if (is_real && backup_claim_await_deletion(cluster, err) < 0)
		return -1;
	run->deadline_ms = cluster_timeout_end(run->cluster, SCHEDULE_TIMEOUT_MS);
	if (find_connection(run, &servers, err) < 0 ||
	    schedule_plan(cluster, &change->request, servers, run->deadline_ms, &list, err) < 0)
		return -1;
	warn_of_removals(run, &list);
	if (check_objects(run, &list, err) < 0 || fit_claim(run, &list, err) < 0 || apply_objects(run, &list, err) < 0)
		return -1;
	/* If this user may not remove the mark, the next deploy finds the schedule and removes it. */
	if (is_real && schedule_stop_awaiting(cluster, run->set, run->deadline_ms, err) < 0 &&
	    err_ignore(err, ERR_FORBIDDEN) < 0)
		return -1;
	if (servers.acls && is_real &&
	    snapshot_token_add(cluster->client, &run->state, run->server, &cluster->access, &(struct lease_check){ 0 },
	                       run->deadline_ms, err) < 0)
		return err_wrap(err, "the schedule exists, but its jobs have no ACL token yet");
	claim = apply_list_find(&list, "PersistentVolumeClaim", NULL);
	run->has_new_claim = is_real && claim && !claim->live;
	if (!is_real || !claim || (change->request.is_of_file && !has_changed(&list)))
		return 0;
	return warn_of_size(run, most_kept(cron_job_of(&list)->json), claim_bytes(claim), err);
}

/* ------------------------------------------------------------------------------------------------ running */

static void schedule_run_release(struct schedule_run *run)
{
	cJSON_Delete(run->last);
	cJSON_Delete(run->set);
	job_access_release(&run->access);
	cluster_state_release(&run->state);
}

/* Starts a job if the PVC is new. Otherwise, tells the user if a new schedule has no backup yet. */
static int offer_first_backup(const struct schedule_run *run, bool is_new, struct err *err)
{
	const struct schedule_change *change = run->change;

	if (run->has_new_claim && (change->starts_first_job || run->has_replaced_claim))
		return schedule_start_first_job(run->cluster, change->is_brief, run->progress, err);
	if (is_new && !json_at(run->last, "status.lastSuccessfulTime"))
		schedule_notify_no_backup(run->cluster, run->progress);
	return 0;
}

int schedule_apply(struct consul_cluster *cluster, const struct schedule_change *change,
                   const struct progress *progress, struct err *err)
{
	_cleanup_(schedule_run_release) struct schedule_run run = {
		.cluster = cluster, .change = change, .progress = progress, .state = CLUSTER_STATE_INIT
	};
	const bool is_real = change->mode == APPLY_FOR_REAL;
	bool is_new;

	run.deadline_ms = cluster_timeout_end(cluster, SCHEDULE_TIMEOUT_MS);
	if (server_choose(cluster, SERVER_ANY, progress, &run.state, &run.server, err) < 0)
		return -1;
	if (schedule_read_last(cluster, run.deadline_ms, &run.last, err) < 0)
		return -1;
	is_new = !run.last || schedule_is_removed(run.last);
	if ((is_new || !change->keeps_existing) && write_objects(&run, err) < 0)
		return -1;
	if (is_real && !change->runs_job && offer_first_backup(&run, is_new, err) < 0)
		return -1;
	if (!change->request.is_of_file && !schedule_is_removed(run.last))
		schedule_warn_if_off(cluster, progress);
	if (!change->runs_job)
		return 0;
	if (is_real)
		return schedule_run_job(cluster, progress, err);
	progress_print(progress, "dry run: no backup was taken");
	return 0;
}
