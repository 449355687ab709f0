#include "tasks/deploy/stages/schedule_plan.h"

#include <zlib.h>

#include "tasks/deploy/run/apply.h"
#include "tasks/backup/storage/claim.h"
#include "tasks/backup/schedule/hand_edits.h"
#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/merge.h"
#include "consul/model/migrations.h"
#include "tasks/deploy/preflight/preflight.h"

/*
 * Returns whether this key of the values file has a value that means "not set", such as an empty string. schedule_read
 * omits keys with such values from its result.
 */
static bool is_absent(const cJSON *key)
{
	if (str_equal(key->string, "maxHolds"))
		return false;
	return !*key->valuestring || str_equal(key->valuestring, str_equal(key->string, "pruneRemote") ? "true" : "0");
}

static void list_changes(const struct deploy_run *run, const cJSON *present, struct deploy_wanted *wanted)
{
	const struct schedule_request *request = &run->schedule;
	const cJSON *item;

	if (run->removes_schedule && present) {
		strv_add(&wanted->changes, SCHEDULE_KEY ": removed, with its token; the saved snapshots are kept");
		strv_add(&wanted->losses, SCHEDULE_KEY ": scheduled snapshots will no longer be saved");
	}
	if (run->removes_schedule || !present)
		return;
	if (request->keep > 0 && request->keep < json_int_at(present, "keep", 0))
		strv_addf(&wanted->losses,
		          SCHEDULE_KEY ".keep: the next job deletes all snapshots except the newest %lld",
		          (long long)request->keep);
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (request->says_period[period] &&
		    request->periods[period] < json_int_at(present, keep_period_names[period].key, 0))
			strv_addf(&wanted->losses,
			          SCHEDULE_KEY
			          ".%s: the next job deletes the oldest %s snapshots that exceed the new limit",
			          keep_period_names[period].key, keep_period_names[period].word);
	if (request->says_max_holds && request->max_holds < json_int_at(present, "maxHolds", SCHEDULE_MAX_HOLDS))
		strv_add(
		    &wanted->losses, SCHEDULE_KEY
		    ".maxHolds: the next job may delete snapshots that are now held because of a suspected data loss");
	if (request->prunes_remote && json_get(present, "pruneRemote"))
		strv_add(&wanted->losses,
		         SCHEDULE_KEY ".pruneRemote: the next job deletes old snapshots from the remote storage");
	if (request->to.path && !*request->to.path && json_get(present, "to"))
		strv_add(&wanted->losses, SCHEDULE_KEY ".to: snapshots will no longer be copied to remote storage");
	cJSON_ArrayForEach (item, json_get(run->request.keys, SCHEDULE_KEY)) {
		const cJSON *live = json_get(present, item->string);
		_cleanup_free_ char *text = !live                  ? NULL
		                            : cJSON_IsString(live) ? xstrdup(live->valuestring)
		                                                   : json_text(live);
		_cleanup_free_ char *before = str_visible(text ? text : "(none)", 0),
		                    *after = str_visible(item->valuestring, 0);

		if (!str_equal(before, after) && (live || !is_absent(item)) && !str_equal(item->string, "remove") &&
		    !(str_equal(item->string, "storageSize") && manifest_same_quantity(before, after)))
			strv_addf(&wanted->changes, SCHEDULE_KEY ".%s: %s -> %s", item->string, before, after);
	}
}

/*
 * Compares one object of the schedule with its live version. The values file takes precedence, so manual edits to
 * fields that come from the file will be overwritten, and are listed in wanted->losses. Fields that other users or
 * tools have added are kept.
 */
static void compare(struct deploy_run *run, const struct apply_object *object, struct deploy_wanted *wanted)
{
	struct merge additions = {
		.before = object->json, .overwrites = true, .losses = &wanted->losses, .kept = &wanted->kept
	};
	struct merge edits = { .before = object->live, .losses = &wanted->losses };

	if (!object->live || object->create_only)
		return;
	cJSON_Delete(merge_user_fields(&additions, object->resource, object->json, object->live));
	cJSON_Delete(merge_user_fields(&edits, object->resource, object->json, object->live));
	wanted->objects.takes_over |= edits.takes_over;
	run->overwrites_schedule |= edits.takes_over || run->request.overwrites;
}

static void list_unsaid(const struct deploy_run *run, const cJSON *present, struct deploy_wanted *wanted)
{
	const cJSON *said = json_get(run->request.keys, SCHEDULE_KEY);
	/*
	 * wanted->unsaid lists the current settings that the values file omits, unless they have their default value.
	 * `usual` holds those defaults. The current StorageClass counts as a default, because Kubernetes fills it in
	 * when a PVC specifies none.
	 */
	_cleanup_json_ cJSON *usual = json_object(
	    "schedule", json_string(SCHEDULE_CRON), "keep", json_int(SCHEDULE_KEEP), "maxHolds",
	    json_int(SCHEDULE_MAX_HOLDS), "verify", json_bool(true), "rcloneImage", json_string(RCLONE_IMAGE),
	    "storageSize", json_get(said, "to") ? NULL : json_string(SCHEDULE_STORAGE_SIZE), "storageClass",
	    cJSON_Duplicate(json_get(present, "storageClass"), true), NULL);

	if (present && !said)
		strv_add(&wanted->unsaid, SCHEDULE_KEY ": the snapshot schedule");
	JSON_FOR_EACH (item, present) {
		_cleanup_free_ char *text = json_text(item);

		if (!json_get(said, item->string) && !cJSON_Compare(item, json_get(usual, item->string), true))
			strv_addf(&wanted->unsaid, SCHEDULE_KEY ".%s: %s", item->string, text);
	}
}

/*
 * Returns the series of a schedule from Git, until the installation has its own. The caller frees the string. The
 * series is a checksum of the datacenter, namespace and name, so that every run prints the same manifests.
 */
static char *steady_series(const struct deploy_wanted *wanted)
{
	_cleanup_free_ char *text =
	    xasprintf("%s/%s/%s", wanted->definition.datacenter, wanted->request.namespace_name, wanted->request.name);

	return xasprintf("%08lx", crc32(0, (const Bytef *)text, (uInt)strlen(text)));
}

struct schedule_settings deploy_wanted_servers(const struct deploy_round *round)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct apply_object *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL);

	return (struct schedule_settings){
		.set = set->result ? set->result : set->json,
		.image = wanted->settings.image,
		.https = wanted->settings.tls != MANIFEST_TLS_OFF,
		.publishes_ca = deploy_publishes_ca(&round->observed.existing, wanted->settings.values),
		.acls = wanted->settings.acls != MANIFEST_ACLS_OFF,
	};
}

int deploy_render_schedule(const struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	struct schedule_settings servers = deploy_wanted_servers(round);
	const struct consul_cluster unread = { .namespace_name = run->cluster->namespace_name,
		                               .name = run->cluster->name };
	_cleanup_free_ char *series = run->secrets != DEPLOY_SECRETS_ALL ? steady_series(wanted) : NULL;

	if (!run->request.has_schedule || run->removes_schedule)
		return 0;
	servers.series = series;
	servers.shares_series = series != NULL;
	return schedule_plan(round->observed.existing.is_blind ? &unread : run->cluster, &run->schedule, servers,
	                     deploy_deadline_ms(run), &wanted->schedule, err);
}

/*
 * If the cluster has ACLs and a schedule, the Secret with the snapshot jobs' token is assumed to exist even if the user
 * lacks permission to read it.
 */
static bool is_hidden_secret(const struct apply_object *object, const struct deploy_existing *existing)
{
	return apply_is_kind(object, "Secret") && !existing->acl.known && existing->schedule.is_ours &&
	       manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF;
}

/* ---------------------------------------------------------------------------- a schedule without values */

int deploy_render_implied_schedule(const struct deploy_run *run, struct schedule_settings servers,
                                   struct apply_list *ret, struct err *err)
{
	struct apply_object *cron_job;

	/* The servers' StorageClass is known to work, and Kubernetes may have no default class. */
	servers.storage_class = volume_spec_of(deploy_live_claim(servers.set)).class;
	if (schedule_plan(run->cluster, &(struct schedule_request){ .is_implied = true }, servers,
	                  deploy_deadline_ms(run), ret, err) < 0)
		return -1;
	cron_job = apply_list_find(ret, "CronJob", NULL);
	hand_edits_yield(cron_job->json, cron_job->live);
	return 0;
}

int deploy_test_implied_schedule(struct deploy_run *run, const struct deploy_existing *existing,
                                 struct apply_list *objects, struct err *err)
{
	const struct deploy_objects forced = { .takes_over = true };

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		const bool is_claim = apply_is_kind(object, "PersistentVolumeClaim");

		/* Users can create the PVC themselves to choose the volume. */
		if (object->live && !is_claim && !manifest_is_ours(object->live) && !existing->schedule.is_ours)
			return err_set(err, ERR_REFUSED, "%s already exists, and was created by another tool",
			               object->resource);
		if (is_claim && !object->live &&
		    backup_claim_check_class(run->cluster, object->json, deploy_deadline_ms(run), err) < 0)
			return -1;
		if (is_hidden_secret(object, existing) || (object->create_only && object->live))
			object->change = APPLY_UNCHANGED;
		else if (run->apply_mode != APPLY_ON_CLIENT && deploy_test_object(run, &forced, object, err) < 0)
			return -1;
	}
	/* A dry run has not created the servers' ServiceAccount, without which admission rejects every pod. */
	if (existing->schedule.is_ours || deploy_only_shows(run))
		return 0;
	return preflight_pods(run->cluster->client, run->request.namespace_name, objects, deploy_deadline_ms(run), err);
}

void deploy_warn_of_schedule(struct deploy_run *run, enum schedule_action action, const struct err *reason)
{
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), "snapshot schedule");

	if (!deploy_is_news(run, "schedule"))
		return;
	if (action == SCHEDULE_UPDATE) {
		progress_notify(&run->user.progress,
		                "Warning: cannot update the snapshot schedule, so its jobs may fail: %s",
		                reason->message);
		progress_notify(&run->user.progress, "To update it when the cause is fixed:");
		progress_notify(&run->user.progress, "  %s", command);
		return;
	}
	progress_notify(&run->user.progress,
	                "Warning: cannot create the snapshot schedule, so no backups are taken: %s", reason->message);
	progress_notify(&run->user.progress,
	                "The next deploy tries again, unless you add --no-backups. To use other storage, see: "
	                "kubectl consul explain backup");
}

/* Returns whether the deploy changes something that the jobs may depend on. */
static bool may_affect_jobs(const struct deploy_round *round)
{
	const struct apply_object *set = apply_list_find(&round->wanted.objects.applied, "StatefulSet", NULL);
	const struct deploy_existing *existing = &round->observed.existing;

	return existing->set && (existing->state != DEPLOY_LIVE || last_run_changes_values(existing, set->json));
}

/*
 * Returns whether the CronJob is better left alone while its jobs still fit the servers. The next sync would revert an
 * update of a CronJob from Git, and newer scripts would judge the snapshots of an earlier release differently.
 */
static bool may_stay(const struct deploy_round *round)
{
	const cJSON *live = apply_list_find(&round->wanted.schedule, "CronJob", NULL)->live;
	const cJSON *template = json_at(live, SCHEDULE_TEMPLATE);
	const struct schedule_settings jobs = snapshot_pod_settings(template), servers = deploy_wanted_servers(round);
	_cleanup_(owner_release) struct owner owner = { 0 };

	if (round->wanted.schedule_action != SCHEDULE_UPDATE || may_affect_jobs(round))
		return false;
	if (!str_equal(jobs.image, servers.image) || jobs.https != servers.https || jobs.acls != servers.acls)
		return false;
	owner_read(live, &owner);
	return owner_syncs_render(&owner) || migration_is_pending(MIGRATION_JOB_SCRIPTS, template);
}

/* A schedule that Kubernetes rejects never stops the deploy. The plan then treats its jobs like any other client. */
static int plan_implied(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	const bool updates = wanted->schedule_action == SCHEDULE_UPDATE;
	_cleanup_err_ struct err failure = ERR_INIT;

	/* A new schedule is tested by its stage, when the servers have taken their share of any quota. */
	if (!updates && (!deploy_only_shows(run) || run->mode == DEPLOY_PREFLIGHT))
		return 0;
	if (deploy_render_implied_schedule(run, deploy_wanted_servers(round), &wanted->schedule, &failure) == 0 &&
	    !may_stay(round) &&
	    deploy_test_implied_schedule(run, &round->observed.existing, &wanted->schedule, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED || (failure.kind == ERR_UNAVAILABLE && updates))
		return err_move(err, &failure);
	if (err_is_set(&failure) && (!updates || may_affect_jobs(round)))
		deploy_warn_of_schedule(run, wanted->schedule_action, &failure);
	apply_list_release(&wanted->schedule);
	wanted->schedule_action = SCHEDULE_LEAVE;
	return 0;
}

static int plan_without_values(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	struct deploy_wanted *wanted = &round->wanted;
	_cleanup_free_ char *removal = printed_command(cluster_target(run->cluster), "snapshot schedule --remove");
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *present = NULL;

	if (run->request.only_renders)
		return 0;
	if (existing->schedule.unread && wanted->schedule_action == SCHEDULE_LEAVE && may_affect_jobs(round))
		strv_addf(&wanted->warnings, "not checked: whether a snapshot schedule must follow this change: %s",
		          existing->schedule.unread);
	if ((existing->schedule.is_ours || existing->schedule.has_copy) && run->request.backups == TRISTATE_NO)
		strv_addf(&wanted->warnings, "--no-backups keeps the existing snapshot schedule; to remove it: %s",
		          removal);
	if (run->mode == DEPLOY_DIFF && run->request.values &&
	    schedule_read(run->cluster, deploy_deadline_ms(run), &present, &unread) == 0)
		list_unsaid(run, present, wanted);
	return wanted->schedule_action == SCHEDULE_LEAVE ? 0 : plan_implied(run, round, err);
}

/* --------------------------------------------------------------------------------------------- the plan */

/*
 * Tests an object of the values file's schedule. Kubernetes may reject a change of the PVC that a new cluster got by
 * default, but the stage can replace that PVC.
 */
static int test_requested(struct deploy_run *run, struct deploy_round *round, struct apply_object *object,
                          struct err *err)
{
	const struct apply_object *cron_job = apply_list_find(&round->wanted.schedule, "CronJob", NULL);

	if (deploy_test_object(run, &round->wanted.objects, object, err) == 0)
		return 0;
	if (err->kind != ERR_INVALID && err->kind != ERR_FORBIDDEN)
		return -1;
	if (!apply_is_kind(object, "PersistentVolumeClaim") ||
	    !backup_claim_is_initial(object->live, cron_job->live, round->observed.existing.set))
		return -1;
	strv_addf(&round->wanted.warnings,
	          "Kubernetes rejects the change of %s, so deploy replaces that PVC if none of its snapshots has keys; "
	          "otherwise, the PVC stays as it is, and the update of the schedule can fail",
	          object->resource);
	err_release(err);
	object->create_only = true;
	object->change = APPLY_CONFIGURED;
	return 0;
}

int deploy_plan_schedule(struct deploy_run *run, struct deploy_round *round, bool may_send, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	struct deploy_wanted *wanted = &round->wanted;
	const bool removes = run->removes_schedule;
	_cleanup_json_ cJSON *present = NULL;

	if (!run->request.has_schedule)
		return plan_without_values(run, round, err);
	if (schedule_read(run->cluster, deploy_deadline_ms(run), &present, err) < 0 ||
	    deploy_render_schedule(run, round, err) < 0)
		return -1;
	wanted->removes_schedule = removes && present;
	if (!removes && !present && existing->state == DEPLOY_LIVE)
		strv_add(&wanted->changes, SCHEDULE_KEY ": added");
	list_changes(run, present, wanted);
	if (!removes)
		list_unsaid(run, present, wanted);
	ARRAY_FOR_EACH (object, wanted->schedule.items, wanted->schedule.count) {
		compare(run, object, wanted);
		if (is_hidden_secret(object, existing) || (object->create_only && object->live))
			object->change = APPLY_UNCHANGED;
		else if (may_send && test_requested(run, round, object, err) < 0)
			return -1;
	}
	return 0;
}
