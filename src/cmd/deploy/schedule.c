/* The schedule for snapshots that a values file has. */
#include <string.h>
#include <zlib.h>

#include "consul/manifest/merge.h"
#include "run.h"
#include "util/mem.h"

/* Whether the key of the file says what schedule_read leaves out. */
static bool is_absent(const cJSON *key)
{
	if (str_equal(key->string, "maxHolds"))
		return false;
	return !*key->valuestring || str_equal(key->valuestring, str_equal(key->string, "pruneRemote") ? "true" : "0");
}

static void list_changes(const struct deploy_run *run, const cJSON *present, struct deploy_plan *plan)
{
	const struct schedule_options *options = &run->options->schedule;
	const cJSON *item;

	if (options->remove && present) {
		strv_add(&plan->changes, SCHEDULE_KEY ": removed, with its token; the saved snapshots stay");
		strv_add(&plan->losses, SCHEDULE_KEY ": no more snapshots are saved");
	} else if (!options->remove && !present && plan->exists) {
		strv_add(&plan->changes, SCHEDULE_KEY ": added");
	}
	if (options->remove || !present)
		return;
	if (options->request.keep > 0 && options->request.keep < json_int_at(present, "keep", 0))
		strv_addf(&plan->losses, SCHEDULE_KEY ".keep: the next job deletes all snapshots but the newest %lld",
		          (long long)options->request.keep);
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (options->request.says_period[period] &&
		    options->request.periods[period] < json_int_at(present, keep_period_names[period].key, 0))
			strv_addf(&plan->losses, SCHEDULE_KEY ".%s: the next job deletes the older %s snapshots",
			          keep_period_names[period].key, keep_period_names[period].word);
	if (options->request.says_max_holds &&
	    options->request.max_holds < json_int_at(present, "maxHolds", SCHEDULE_MAX_HOLDS))
		strv_add(&plan->losses, SCHEDULE_KEY ".maxHolds: the next job may delete snapshots that are held now");
	if (options->request.prunes_remote && json_get(present, "pruneRemote"))
		strv_add(&plan->losses,
		         SCHEDULE_KEY ".pruneRemote: the next job deletes older snapshots from the remote");
	if (options->request.to.path && !*options->request.to.path && json_get(present, "to"))
		strv_add(&plan->losses, SCHEDULE_KEY ".to: no more snapshots are copied out of the cluster");
	cJSON_ArrayForEach (item, json_get(run->options->file.keys, SCHEDULE_KEY)) {
		const cJSON *live = json_get(present, item->string);
		_cleanup_free_ char *text = !live                  ? NULL
		                            : cJSON_IsString(live) ? xstrdup(live->valuestring)
		                                                   : json_text(live);
		_cleanup_free_ char *before = str_visible(text ? text : "(none)", 0),
		                    *after = str_visible(item->valuestring, 0);

		if (!str_equal(before, after) && (live || !is_absent(item)) && !str_equal(item->string, "remove") &&
		    !(str_equal(item->string, "storageSize") && manifest_same_quantity(before, after)))
			strv_addf(&plan->changes, SCHEDULE_KEY ".%s: %s -> %s", item->string, before, after);
	}
}

/* The jobs are as the file says: edits of that are losses, and additions stay. */
static void compare(struct deploy_run *run, const struct apply_object *object, struct deploy_plan *plan)
{
	struct merge additions = {
		.before = object->json, .overwrites = true, .losses = &plan->losses, .kept = &plan->kept
	};
	struct merge edits = { .before = object->live, .losses = &plan->losses };

	if (!object->live || object->create_only)
		return;
	cJSON_Delete(merge_user_fields(&additions, object->resource, object->json, object->live));
	cJSON_Delete(merge_user_fields(&edits, object->resource, object->json, object->live));
	plan->takes_over |= edits.takes_over;
	run->overwrites_schedule |= edits.takes_over || run->options->force_conflicts;
}

/* A schedule that is not in the file keeps its image, its address and its token. */
static void warn_of_jobs(struct deploy_run *run, const struct deploy_plan *plan)
{
	_cleanup_err_ struct err ignored = ERR_INIT;
	_cleanup_json_ cJSON *present = NULL;
	_cleanup_free_ char *command = NULL;
	const struct strv *keys = &plan->changed_keys;
	const bool matters = strv_contains(keys, "image") || strv_contains(keys, "tls") || strv_contains(keys, "acls");

	if (!matters || !deploy_is_news(run, SCHEDULE_KEY) ||
	    schedule_read(run->cluster, deploy_deadline_ms(run), &present, &ignored) < 0 || !present)
		return;
	command = printed_command(cluster_target(run->cluster), "snapshot schedule");
	cmd_notify(run->context, "Warning: the jobs for snapshots do not follow this change. Afterwards run: %s",
	           command);
}

static void list_unsaid(const struct deploy_run *run, const cJSON *present, struct deploy_plan *plan)
{
	const cJSON *said = json_get(run->options->file.keys, SCHEDULE_KEY);
	/* The class of a claim is filled in by Kubernetes. */
	_cleanup_json_ cJSON *usual = json_object(
	    "schedule", json_string(SCHEDULE_CRON), "keep", json_int(SCHEDULE_KEEP), "maxHolds",
	    json_int(SCHEDULE_MAX_HOLDS), "verify", json_bool(true), "rcloneImage", json_string(RCLONE_IMAGE),
	    "storageSize", json_get(said, "to") ? NULL : json_string(SCHEDULE_STORAGE_SIZE), "storageClass",
	    cJSON_Duplicate(json_get(present, "storageClass"), true), NULL);

	if (present && !said)
		strv_add(&plan->unsaid, SCHEDULE_KEY ": the schedule for snapshots");
	JSON_FOR_EACH (item, present) {
		_cleanup_free_ char *text = json_text(item);

		if (!json_get(said, item->string) && !cJSON_Compare(item, json_get(usual, item->string), true))
			strv_addf(&plan->unsaid, SCHEDULE_KEY ".%s: %s", item->string, text);
	}
}

/* A render for git is the same each time. */
static char *steady_series(const struct deploy_run *run, const struct deploy_plan *plan)
{
	_cleanup_free_ char *text = xasprintf("%s/%s/%s", json_string_at(plan->definition, "datacenter"),
	                                      run->request.namespace_name, run->request.name);

	return xasprintf("%08lx", crc32(0, (const Bytef *)text, (uInt)strlen(text)));
}

int deploy_plan_schedule_objects(const struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct schedule_options *options = &run->options->schedule;
	const struct apply_object *set = deploy_plan_set(plan);
	const struct consul_cluster unread = { .namespace_name = run->cluster->namespace_name,
		                               .name = run->cluster->name };
	_cleanup_free_ char *series = run->options->secrets == DEPLOY_SECRETS_NONE ? steady_series(run, plan) : NULL;

	if (!options->request.is_of_file || options->remove)
		return 0;
	return schedule_plan(plan->blind ? &unread : run->cluster, &options->request,
	                     (struct schedule_settings){ .set = set->result ? set->result : set->json,
	                                                 .image = json_string_at(plan->definition, "image"),
	                                                 .series = series,
	                                                 .https = json_bool_at(plan->definition, "tls", false),
	                                                 .acls = json_bool_at(plan->definition, "acls", false) },
	                     deploy_deadline_ms(run), &plan->schedule, err);
}

/* A user whose file has no schedule need not be allowed to read one. */
static void plan_without_schedule(struct deploy_run *run, struct deploy_plan *plan)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *present = NULL;

	warn_of_jobs(run, plan);
	if (run->options->mode == DEPLOY_DIFF && run->request.values &&
	    schedule_read(run->cluster, deploy_deadline_ms(run), &present, &unread) == 0)
		list_unsaid(run, present, plan);
}

int deploy_plan_schedule(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct deploy_options *options = run->options;
	const bool shows_objects = deploy_only_shows(options) && options->mode != DEPLOY_PREFLIGHT;
	_cleanup_json_ cJSON *present = NULL;

	if (!options->schedule.request.is_of_file)
		plan_without_schedule(run, plan);
	if (!options->schedule.request.is_of_file || run->applied)
		return 0;
	if (schedule_read(run->cluster, deploy_deadline_ms(run), &present, err) < 0 ||
	    deploy_plan_schedule_objects(run, plan, err) < 0)
		return -1;
	plan->had_schedule = present != NULL;
	list_changes(run, present, plan);
	if (!options->schedule.remove)
		list_unsaid(run, present, plan);
	ARRAY_FOR_EACH (object, plan->schedule.items, plan->schedule.count) {
		compare(run, object, plan);
		if (!shows_objects && !(object->create_only && object->live) &&
		    deploy_test_object(run, plan, object, err) < 0)
			return -1;
	}
	if (shows_objects)
		apply_list_move(&plan->objects, &plan->schedule);
	return 0;
}
