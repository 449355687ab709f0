/*
 * Implements `kubectl consul snapshot schedule`, which creates a CronJob that saves snapshots to a PVC or an rclone
 * remote, and deletes old snapshots.
 */
#include "cmd/schedule.h"

#include <assert.h>
#include <inttypes.h>

#include "cmd/common/connect.h"
#include "tasks/backup/storage/claim.h"
#include "consul/manifest/manifest.h"
#include "consul/manifest/values.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/tls/tls_secret.h"
#include "consul/model/labels.h"
#include "consul/model/owners/owner.h"
#include "tasks/deploy/preflight/preflight.h"
#include "consul/security/acl.h"
#include "consul/security/client_secret.h"
#include "tasks/backup/schedule/hand_edits.h"
#include "tasks/backup/schedule/job_access.h"
#include "tasks/backup/storage/remote_name.h"
#include "tasks/backup/snapshot/save.h"
#include "kube/objects/quota.h"
#include "kube/rest/batch.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define TIMEOUT_MS ((int64_t)60 * 1000)
/* Limits the time for taking a snapshot to measure its size. */
#define MEASURE_MS ((int64_t)20 * 1000)

const struct option schedule_option_table[] = {
	OPTION(struct schedule_options, request.cron, OPTION_STRING, "schedule", .shown_default = SCHEDULE_CRON,
	       .key = "schedule", .value_name = "CRON",
	       .help = "When to save a snapshot, in cron format. Most Kubernetes clusters interpret the time as UTC. "
	               "Defaults to \"" SCHEDULE_CRON "\" (daily at 3:00)."),
	OPTION(struct schedule_options, request.keep, OPTION_INT, "keep", .shown_default = "7", .key = "keep", .min = 1,
	       .max = SCHEDULE_KEEP_MAX, .help = "Number of most recent snapshots to keep. Defaults to 7."),
	OPTION(struct schedule_options, request.periods[KEEP_DAILY], OPTION_INT, "keep-daily", .key = "keepDaily",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each day, for this many days. Days without a snapshot are not "
	               "counted."),
	OPTION(struct schedule_options, request.periods[KEEP_WEEKLY], OPTION_INT, "keep-weekly", .key = "keepWeekly",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each week, for this many weeks. Weeks start on Monday, and "
	               "weeks without a snapshot are not counted."),
	OPTION(struct schedule_options, request.periods[KEEP_MONTHLY], OPTION_INT, "keep-monthly", .key = "keepMonthly",
	       .max = SCHEDULE_KEEP_MAX,
	       .help = "Also keep the last snapshot of each month, for this many months. Months without a snapshot are "
	               "not counted."),
	OPTION(struct schedule_options, request.max_holds, OPTION_INT, "max-holds", .shown_default = "4",
	       .key = "maxHolds", .max = SCHEDULE_KEEP_MAX,
	       .help = "Maximum number of data losses for which snapshots are held (protected from deletion). When a "
	               "job detects that Consul has lost data, it holds the snapshots from before the loss. Defaults "
	               "to 4. Use 0 to disable holds."),
	OPTION(struct schedule_options, request.to.path, OPTION_STRING, "to", .key = "to", .value_name = "REMOTE",
	       .help =
	           "Copy each snapshot to this rclone remote, such as s3:bucket/folder. Use --to '' to stop copying."),
	SCHEDULE_REMOTE_OPTIONS(struct schedule_options, request.to),
	OPTION(struct schedule_options, request.prunes_remote, OPTION_FLAG, "prune-remote", .shown_default = "true",
	       .key = "pruneRemote",
	       .help = "Delete old snapshots from the remote. Enabled by default. Use --prune-remote=false if the "
	               "bucket deletes old files itself."),
	OPTION(struct schedule_options, request.verifies, OPTION_FLAG, "verify", .shown_default = "true",
	       .key = "verify",
	       .help = "Test each snapshot by restoring it into a temporary server before storing it. Enabled by "
	               "default. The test restore needs as much memory as a server; use --verify=false to skip it."),
	OPTION(struct schedule_options, request.storage_size, OPTION_STRING, "storage-size",
	       .shown_default = SCHEDULE_STORAGE_SIZE, .key = "storageSize", .value_name = "SIZE",
	       .help = "Size of the PVC, which must have room for all kept snapshots plus one more. Defaults "
	               "to " SCHEDULE_STORAGE_SIZE ". A new schedule with --to gets a PVC only if you specify a size "
	               "or a StorageClass. Use 0 to stop using the PVC."),
	OPTION(struct schedule_options, request.storage_class, OPTION_STRING, "storage-class", .key = "storageClass",
	       .value_name = "CLASS", .complete = COMPLETE_STORAGE_CLASS,
	       .help = "StorageClass of the PVC. Defaults to the default StorageClass of the Kubernetes cluster."),
	OPTION(struct schedule_options, now, OPTION_FLAG, "now",
	       .help = "Also take a backup now, and wait until it is stored. Without other options, an existing "
	               "schedule is not changed."),
	OPTION(struct schedule_options, show, OPTION_FLAG, "show", .help = "Only show the current schedule."),
	OPTION(struct schedule_options, remove, OPTION_FLAG, "remove", .key = "remove",
	       .help = "Remove the schedule. The stored snapshots are kept."),
	OPTION(struct schedule_options, release, OPTION_FLAG, "release",
	       .help = "Allow the jobs to delete the snapshots that are held because of a data loss. Lists the "
	               "snapshots and asks for confirmation."),
	OPTION(struct schedule_options, yes, OPTION_FLAG, "yes", .letter = 'y',
	       .help = "With --release, do not ask for confirmation."),
	OPTION(
	    struct schedule_options, skips_try, OPTION_FLAG, "skip-preflight",
	    .help =
	        "Skip the preflight checks, which test whether a pod can access the servers and the remote storage."),
	CMD_OPTION_DRY_RUN(struct schedule_options, dry_run),
	{ 0 },
};

struct schedule_run {
	const struct cmd_context *context;
	const struct schedule_options *options;
	struct consul_cluster *cluster;
	struct cluster_state state;
	const struct server *server;
	cJSON *last; /* The result of schedule_read_last. */
	cJSON *set;  /* The servers' StatefulSet or other workload. */
	struct job_access access;
	int64_t deadline_ms;
	bool has_new_claim, has_replaced_claim;
};

/* ----------------------------------------------------------------------------------------- what there is */

static bool has_acls(const struct schedule_run *run)
{
	return access_is_secured(&run->state.set) ||
	       (!statefulset_is_ours(&run->state.set) && run->server->view.self.acls_enabled > 0);
}

static int find_other_way(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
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
		cmd_notify(run->context,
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
static int find_way(struct schedule_run *run, struct schedule_settings *servers, struct err *err)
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
		return find_other_way(run, servers, err);
	servers->https = json_named(json_at(service, "spec.ports"), "https") &&
	                 !run->state.unfinished.of[UNFINISHED_DEPLOY].goal.ends_without_tls;
	return servers->https ? find_authority(run, &servers->publishes_ca, err) : 0;
}

/* ------------------------------------------------------------------------------------------------ making */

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
static int check(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	const struct schedule_options *options = run->options;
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
	if (options->dry_run != CMD_DRY_RUN_CLIENT &&
	    (apply_try_new(client, list, run->deadline_ms, err) < 0 ||
	     preflight_pods(client, run->state.namespace_name, list, run->deadline_ms, err) < 0))
		return -1;
	if (options->dry_run != CMD_DRY_RUN_NONE && snapshot_pod_settings(template).remote.path)
		cmd_notify(run->context, "A dry run does not test access to the remote storage.");
	if (options->dry_run != CMD_DRY_RUN_NONE || options->skips_try ||
	    (options->request.is_of_file && apply_is_part(template, json_at(job->live, SCHEDULE_TEMPLATE))))
		return 0;
	if (schedule_try(run->context, run->cluster, template, err) < 0)
		return -1;
	run->deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	return 0;
}

static void warn_of_removals(const struct schedule_run *run, const struct apply_list *list)
{
	const struct apply_object *claim = apply_list_find(list, "PersistentVolumeClaim", NULL);
	_cleanup_strv_ struct strv sentences = STRV_INIT;

	schedule_list_removals(run->last, cron_job_of(list)->json, claim && claim->live, run->state.taken_at,
	                       &sentences);
	for (size_t i = 0; i < sentences.count; i++)
		cmd_notify(run->context, "Warning: %s.", sentences.items[i]);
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

	if (schedule_delete_object(run->context, run->cluster, KUBE_CONFIGMAPS, "configmap", true, &failure) < 0)
		cmd_notify(run->context, "Warning: %s", failure.message);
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

static int apply(struct schedule_run *run, struct apply_list *list, struct err *err)
{
	static const enum apply_mode modes[] = { [CMD_DRY_RUN_NONE] = APPLY_FOR_REAL,
		                                 [CMD_DRY_RUN_CLIENT] = APPLY_ON_CLIENT,
		                                 [CMD_DRY_RUN_SERVER] = APPLY_ON_SERVER };
	enum cmd_dry_run dry_run = run->options->dry_run;
	const struct apply_options options = { .mode = modes[dry_run],
		                               .force_conflicts = run->options->overwrites,
		                               .deadline_ms = run->deadline_ms };

	for (size_t i = 0; i < list->count; i++) {
		if (apply_send(run->cluster->client, &list->items[i], &options, err) < 0)
			return err->kind == ERR_CONFLICT && !run->options->request.is_of_file
			           ? hint_at_owner(&list->items[i], err)
			           : -1;
		fprintf(run->context->output, "%s %s%s\n", list->items[i].resource,
		        apply_change_name(list->items[i].change), dry_run == CMD_DRY_RUN_NONE ? "" : " (dry run)");
	}
	if (dry_run != CMD_DRY_RUN_NONE)
		return 0;
	if (schedule_is_removed(run->last) && run->options->request.is_of_file &&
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

	fflush(run->context->output);
	if (snapshot_download(cluster->client, run->server, &cluster->access, &(struct snapshot_target){ 0 },
	                      clock_sooner(run->deadline_ms, MEASURE_MS), &info, &failure) < 0)
		return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
	if (room < 0 || (double)info.bytes * (double)(keep + 1) <= room)
		return 0;
	size = size_text(info.bytes);
	has = size_text((uint64_t)room);
	needed = size_text(info.bytes * (uint64_t)(keep + 1));
	cmd_notify(run->context,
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

void schedule_notify_no_backup(const struct cmd_context *context, const struct consul_cluster *cluster)
{
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot schedule --now");

	fflush(context->output);
	cmd_notify(context, "No backup exists yet from this schedule. To take one now:");
	cmd_notify(context, "  %s", command);
}

/* Returns whether Kubernetes rejects the requested size or StorageClass for the existing PVC, and stores the reason. */
static bool is_rejected(const struct schedule_run *run, struct apply_object *claim, struct err *reason)
{
	const struct apply_options test = { .mode = APPLY_ON_SERVER,
		                            .force_conflicts = true,
		                            .deadline_ms = run->deadline_ms };

	if (!claim || !claim->live || claim->create_only || run->options->dry_run == CMD_DRY_RUN_CLIENT)
		return false;
	if (apply_send(run->cluster->client, claim, &test, reason) == 0)
		return false;
	return reason->kind == ERR_INVALID || reason->kind == ERR_FORBIDDEN;
}

/* Handles a PVC that must stay, although Kubernetes rejects the change. A PVC that is only too large does no harm. */
static int keep_claim(const struct schedule_run *run, struct apply_object *claim, struct err *reason, struct err *err)
{
	static const char size[] = "spec.resources.requests.storage";
	const char *class = run->options->request.storage_class, *present = json_string_at(claim->live, size);
	const bool keeps_class = !class || str_equal(class, json_string_at(claim->live, "spec.storageClassName"));

	if (keeps_class && kube_quantity(json_string_at(claim->json, size)) < kube_quantity(present)) {
		cmd_notify(run->context, "Warning: %s keeps its size of %s, because a PVC cannot shrink.",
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
	if (run->options->dry_run != CMD_DRY_RUN_NONE) {
		cmd_notify(run->context, "%s would be replaced, if none of its snapshots has keys.", claim->resource);
		claim->create_only = true;
		return 0;
	}
	if (backup_claim_delete_if_unused(run->cluster, claim->live, run->last, run->set, &run->has_replaced_claim,
	                                  err) < 0)
		return err_wrap(err, "cannot replace %s", claim->resource);
	run->deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	if (!run->has_replaced_claim)
		return keep_claim(run, claim, &reason, err);
	cmd_print(run->context, "%s deleted, because it cannot be changed and has no snapshot with keys",
	          claim->resource);
	cJSON_Delete(TAKE(claim->live));
	return 0;
}

static int make(struct schedule_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct schedule_options *options = run->options;
	const bool is_real = options->dry_run == CMD_DRY_RUN_NONE;
	_cleanup_(apply_list_release) struct apply_list list = APPLY_LIST_INIT;
	struct schedule_settings servers;
	const struct apply_object *claim;

	if (is_real && backup_claim_await_deletion(cluster, err) < 0)
		return -1;
	run->deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	if (find_way(run, &servers, err) < 0 ||
	    schedule_plan(cluster, &options->request, servers, run->deadline_ms, &list, err) < 0)
		return -1;
	warn_of_removals(run, &list);
	if (check(run, &list, err) < 0 || fit_claim(run, &list, err) < 0 || apply(run, &list, err) < 0)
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
	if (!is_real || !claim || (options->request.is_of_file && !has_changed(&list)))
		return 0;
	return warn_of_size(run, most_kept(cron_job_of(&list)->json), claim_bytes(claim), err);
}

/* ------------------------------------------------------------------------------------------------ running */

void schedule_note_given(struct schedule_request *request, const struct option_words *words)
{
	request->says_verifies = option_was_given(words, "verify");
	request->says_max_holds = option_was_given(words, "max-holds");
	request->says_prunes_remote = option_was_given(words, "prune-remote");
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		request->says_period[period] = option_was_given(words, keep_period_names[period].option);
}

int schedule_check_options(const struct schedule_options *options, struct err *err)
{
	struct cron cron;

	if (options->show && options->remove)
		return err_set(err, ERR_USAGE, "--show and --remove cannot be combined");
	if (options->release && (options->show || options->remove))
		return err_set(err, ERR_USAGE, "--release cannot be combined with --show or --remove");
	if (options->now && (options->show || options->remove || options->release))
		return err_set(err, ERR_USAGE, "--now cannot be combined with --show, --remove or --release");
	if (options->request.cron && cron_parse(options->request.cron, &cron, err) < 0) {
		err->kind = ERR_USAGE;
		return err_wrap(err, "--schedule");
	}
	return remote_name_check(options->request.to.path, "--to", err);
}

static int create_or_update(struct schedule_run *run, struct err *err)
{
	const struct schedule_options *options = run->options;
	const bool is_real = options->dry_run == CMD_DRY_RUN_NONE;
	bool is_new, starts_job;

	if (connect_server(run->context, SERVER_ANY, &run->state, &run->server, err) < 0 ||
	    schedule_read_last(run->cluster, run->deadline_ms, &run->last, err) < 0)
		return -1;
	is_new = !run->last || schedule_is_removed(run->last);
	/* --now alone does not write an existing CronJob, which a GitOps tool may own. */
	if ((is_new || !options->now || options->has_settings) && make(run, err) < 0)
		return -1;
	starts_job = !options->now && run->has_new_claim && (options->starts_first_job || run->has_replaced_claim);
	if (starts_job && schedule_start_first_job(run->context, run->cluster, err) < 0)
		return -1;
	if (is_real && is_new && !options->now && !starts_job && !json_at(run->last, "status.lastSuccessfulTime"))
		schedule_notify_no_backup(run->context, run->cluster);
	if (!options->request.is_of_file && !schedule_is_removed(run->last))
		schedule_warn_if_off(run->context, run->cluster);
	if (options->now && !is_real)
		cmd_print(run->context, "dry run: no backup was taken");
	return options->now && is_real ? schedule_run_job(run->context, run->cluster, err) : 0;
}

static int run_steps(struct schedule_run *run, struct err *err)
{
	const struct schedule_options *options = run->options;

	if (schedule_check_options(options, err) < 0)
		return -1;
	run->deadline_ms = cmd_deadline_ms(run->context, TIMEOUT_MS);
	if (connect_open(run->context, &run->cluster, err) < 0)
		return -1;
	if (options->show)
		return schedule_show(run->context, run->cluster, err);
	if ((options->remove || options->release) && cluster_check_format(run->cluster, err) < 0)
		return -1;
	if (options->remove)
		return schedule_remove(run->context, run->cluster, options, err);
	if (options->release)
		return schedule_release(run->context, options, err);
	return create_or_update(run, err);
}

int schedule_run(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
{
	struct schedule_run run = { .context = context, .options = options, .state = CLUSTER_STATE_INIT };
	int status = run_steps(&run, err);

	cJSON_Delete(run.last);
	cJSON_Delete(run.set);
	job_access_release(&run.access);
	cluster_state_release(&run.state);
	return status;
}

static int run_schedule(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct schedule_options options = *(const struct schedule_options *)context->options;

	(void)ret_exit_code;
	for (const struct option *option = context->command->options; option->name; option++)
		options.has_settings |= option->key && option_was_given(context->words, option->name);
	if (options.release && options.has_settings)
		return err_set(err, ERR_USAGE,
		               "--release cannot be combined with options that change the schedule; run two "
		               "separate commands");
	schedule_note_given(&options.request, context->words);
	return schedule_run(context, &options, err);
}

static const struct option_group option_groups[] = {
	{ "Common options", "now schedule keep to show remove" },
	{ "Retention", "keep-daily keep-weekly keep-monthly max-holds release yes" },
	{ "Storage", "storage-size storage-class remote-secret service-account rclone-image prune-remote" },
	{ 0 },
};

static bool changes_schedule(const struct cmd_context *context)
{
	const struct schedule_options *options = context->options;

	return !options->show;
}

const struct command cmd_snapshot_schedule = {
	.name = "snapshot schedule",
	.summary = "Schedule regular snapshots to a PVC or an object store",
	.options = schedule_option_table,
	.option_groups = option_groups,
	.options_size = sizeof(struct schedule_options),
	.changes = changes_schedule,
	.run = run_schedule,
};
