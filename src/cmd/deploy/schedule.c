/* The schedule for snapshots that a values file has. */
#include "consul/manifest/merge.h"
#include "run.h"
#include "util/mem.h"

/* Whether the key of the file says what schedule_read leaves out. */
static bool is_absent(const cJSON *key)
{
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

int deploy_plan_schedule(struct deploy_run *run, struct deploy_plan *plan, struct err *err)
{
	const struct deploy_options *options = run->options;
	const struct apply_object *set = deploy_plan_set(plan);
	struct apply_list objects = APPLY_LIST_INIT;
	_cleanup_json_ cJSON *present = NULL;
	int status;

	if (!options->schedule.request.is_of_file)
		warn_of_jobs(run, plan);
	if (!options->schedule.request.is_of_file || run->applied)
		return 0;
	if (schedule_read(run->cluster, deploy_deadline_ms(run), &present, err) < 0)
		return -1;
	list_changes(run, present, plan);
	if (options->schedule.remove)
		return 0;
	status = schedule_plan(run->cluster, &options->schedule.request,
	                       (struct schedule_settings){ .set = set->result ? set->result : set->json,
	                                                   .image = json_string_at(plan->definition, "image"),
	                                                   .https = json_bool_at(plan->definition, "tls", false),
	                                                   .acls = json_bool_at(plan->definition, "acls", false) },
	                       deploy_deadline_ms(run), &objects, err);
	for (size_t i = 0; status == 0 && i < objects.count; i++) {
		struct apply_object *object = &objects.items[i];

		compare(run, object, plan);
		if (deploy_only_shows(options) && options->mode != DEPLOY_PREFLIGHT) {
			*apply_list_add(&plan->objects, NULL) = *object;
			*object = (struct apply_object){ 0 };
		} else if (!object->create_only || !object->live) {
			status = deploy_test_object(run, plan, object, err);
		}
	}
	apply_list_release(&objects);
	return status;
}
