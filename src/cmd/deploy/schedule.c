#include "schedule.h"

#include <zlib.h>

#include "apply.h"
#include "consul/manifest/merge.h"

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
	const struct schedule_options *options = &run->options->schedule;
	const cJSON *item;

	if (options->remove && present) {
		strv_add(&wanted->changes, SCHEDULE_KEY ": removed, with its token; the saved snapshots are kept");
		strv_add(&wanted->losses, SCHEDULE_KEY ": scheduled snapshots will no longer be saved");
	}
	if (options->remove || !present)
		return;
	if (options->request.keep > 0 && options->request.keep < json_int_at(present, "keep", 0))
		strv_addf(&wanted->losses,
		          SCHEDULE_KEY ".keep: the next job deletes all snapshots except the newest %lld",
		          (long long)options->request.keep);
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (options->request.says_period[period] &&
		    options->request.periods[period] < json_int_at(present, keep_period_names[period].key, 0))
			strv_addf(&wanted->losses,
			          SCHEDULE_KEY
			          ".%s: the next job deletes the oldest %s snapshots that exceed the new limit",
			          keep_period_names[period].key, keep_period_names[period].word);
	if (options->request.says_max_holds &&
	    options->request.max_holds < json_int_at(present, "maxHolds", SCHEDULE_MAX_HOLDS))
		strv_add(
		    &wanted->losses, SCHEDULE_KEY
		    ".maxHolds: the next job may delete snapshots that are now held because of a suspected data loss");
	if (options->request.prunes_remote && json_get(present, "pruneRemote"))
		strv_add(&wanted->losses,
		         SCHEDULE_KEY ".pruneRemote: the next job deletes old snapshots from the remote storage");
	if (options->request.to.path && !*options->request.to.path && json_get(present, "to"))
		strv_add(&wanted->losses, SCHEDULE_KEY ".to: snapshots will no longer be copied to remote storage");
	cJSON_ArrayForEach (item, json_get(run->options->file.keys, SCHEDULE_KEY)) {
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
	run->overwrites_schedule |= edits.takes_over || run->options->force_conflicts;
}

static void list_unsaid(const struct deploy_run *run, const cJSON *present, struct deploy_wanted *wanted)
{
	const cJSON *said = json_get(run->options->file.keys, SCHEDULE_KEY);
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

int deploy_render_schedule(const struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct schedule_options *options = &run->options->schedule;
	struct deploy_wanted *wanted = &round->wanted;
	const struct apply_object *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL);
	const struct consul_cluster unread = { .namespace_name = run->cluster->namespace_name,
		                               .name = run->cluster->name };
	_cleanup_free_ char *series = run->options->secrets != DEPLOY_SECRETS_ALL ? steady_series(wanted) : NULL;

	if (!options->request.is_of_file || options->remove)
		return 0;
	return schedule_plan(round->observed.existing.is_blind ? &unread : run->cluster, &options->request,
	                     (struct schedule_settings){ .set = set->result ? set->result : set->json,
	                                                 .image = wanted->settings.image,
	                                                 .series = series,
	                                                 .shares_series = series != NULL,
	                                                 .https = wanted->settings.tls != MANIFEST_TLS_OFF,
	                                                 .acls = wanted->settings.acls != MANIFEST_ACLS_OFF },
	                     deploy_deadline_ms(run), &wanted->schedule, err);
}

/*
 * Reports an existing snapshot schedule that the values file does not define. Deploy does not update such a schedule,
 * so its jobs keep their old image, server address and token. Nothing is reported if the schedule cannot be read,
 * because deploy does not require permission to read it.
 */
static void note_other_schedule(const struct deploy_run *run, struct deploy_wanted *wanted)
{
	const bool lists = run->options->mode == DEPLOY_DIFF && run->request.values;
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), "snapshot schedule");
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *present = NULL;

	if (!(lists || wanted->affects_jobs) ||
	    schedule_read(run->cluster, deploy_deadline_ms(run), &present, &unread) < 0)
		return;
	if (present && wanted->affects_jobs)
		strv_addf(&wanted->warnings, "the snapshot jobs are not updated by this change. Afterwards, run: %s",
		          command);
	if (lists)
		list_unsaid(run, present, wanted);
}

int deploy_plan_schedule(struct deploy_run *run, struct deploy_round *round, bool may_send, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	struct deploy_wanted *wanted = &round->wanted;
	const bool removes = run->options->schedule.remove;
	_cleanup_json_ cJSON *present = NULL;

	if (!run->request.has_schedule) {
		note_other_schedule(run, wanted);
		return 0;
	}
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
		/*
		 * If the cluster has ACLs and a schedule, the Secret with the snapshot jobs' token is assumed to exist
		 * even if the user lacks permission to read it.
		 */
		const bool is_hidden = apply_is_kind(object, "Secret") && !existing->acl.known && present &&
		                       manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF;

		compare(run, object, wanted);
		if (is_hidden || (object->create_only && object->live))
			object->change = APPLY_UNCHANGED;
		else if (may_send && deploy_test_object(run, &wanted->objects, object, err) < 0)
			return -1;
	}
	return 0;
}
