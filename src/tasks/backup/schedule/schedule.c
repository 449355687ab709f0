#include "tasks/backup/schedule/schedule.h"

#include <inttypes.h>

#include "tasks/backup/schedule/hand_edits.h"
#include "consul/manifest/manifest.h"
#include "consul/model/journal/stored.h"
#include "consul/manifest/snapshot_resources.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "kube/rest/batch.h"
#include "kube/rest/patch.h"
#include "util/clock.h"
#include "util/cron.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/random.h"

int schedule_keep_copy(const struct consul_cluster *cluster, const cJSON *cron_job, int64_t deadline_ms,
                       struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CONFIGMAPS);
	_cleanup_free_ char *text = json_text_take(json_object("spec", json_copy_at(cron_job, "spec"), "status",
	                                                       json_copy_at(cron_job, "status"), HAND_EDITS_KEY,
	                                                       hand_edits_of(cron_job), NULL));
	const struct kube_patch patch = {
		.path = path, .type = KUBE_PATCH_APPLY, .manager = MANIFEST_MANAGED_BY, .deadline_ms = deadline_ms
	};
	_cleanup_json_ cJSON *present = NULL;
	cJSON *metadata;

	if (schedule_read_object(cluster, path, deadline_ms, &present, err) < 0)
		return -1;
	if (present && !manifest_is_ours(present))
		return err_set(err, ERR_REFUSED,
		               "configmap/%s-snapshot already exists, and was created by another tool",
		               cluster_name(cluster));
	metadata = json_object("name", json_stringf("%s-snapshot", cluster_name(cluster)), "labels",
	                       json_copy_at(cron_job, "metadata.labels"), NULL);
	return kube_patch(cluster->client, &patch,
	                  manifest_config_map(metadata, json_object(SCHEDULE_COPY_KEY, json_string(text), NULL)), NULL,
	                  err);
}

int schedule_restore_edits(const struct consul_cluster *cluster, const cJSON *copy, struct apply_object *cron_job,
                           bool overrides, int64_t deadline_ms, struct err *err)
{
	const struct kube_patch patch = { .path = cron_job->path,
		                          .type = KUBE_PATCH_APPLY,
		                          .manager = HAND_EDITS_RESTORED_MANAGER,
		                          .force = true,
		                          .deadline_ms = deadline_ms };
	cJSON *edits = hand_edits_restored(cron_job->json, copy, overrides);

	if (!edits)
		return 0;
	cJSON_Delete(TAKE(cron_job->result));
	if (kube_patch(cluster->client, &patch, edits, &cron_job->result, err) < 0)
		return err_wrap(err, "%s was recreated, but its suspension or manual edits were not restored",
		                cron_job->resource);
	return 0;
}

static char *release_text(int64_t time_s, const struct snapshot_info *present)
{
	_cleanup_free_ char *time = clock_format_rfc3339(time_s), *measured_at = NULL;

	if (!present)
		return TAKE(time);
	measured_at = clock_format_rfc3339(present->saved_at);
	return xasprintf("%s %s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64, time, measured_at,
	                 present->counts[SNAPSHOT_KEYS], present->counts[SNAPSHOT_SERVICES],
	                 present->counts[SNAPSHOT_TOKENS], present->index, present->bytes);
}

/*
 * The annotation is set with a patch instead of server-side apply, so that later applies by the plugin or by other
 * tools do not remove it.
 */
static int annotate_jobs(const struct consul_cluster *cluster, const char *key, const char *text, int64_t deadline_ms,
                         struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CRONJOBS);
	const struct kube_patch patch = { .path = path, .manager = MANIFEST_STATE_MANAGER, .deadline_ms = deadline_ms };

	/* clang-format off */
	return kube_patch(cluster->client, &patch, json_object(
		"spec", json_object("jobTemplate", json_object("spec", json_object("template", json_object(
			"metadata", json_object("annotations", json_object(key, json_string(text), NULL), NULL),
			NULL), NULL), NULL), NULL),
		NULL), NULL, err);
	/* clang-format on */
}

int schedule_release_until(const struct consul_cluster *cluster, int64_t time_s, const struct snapshot_info *present,
                           int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *text = release_text(time_s, present);

	return annotate_jobs(cluster, SCHEDULE_ANNOTATION_RELEASED, text, deadline_ms, err);
}

/* Returns the annotation as a new string, or NULL if the snapshot is not known to be of other servers. */
static char *restore_text(const struct snapshot_info *saved, const struct agent_view *leader)
{
	_cleanup_buf_ struct buf current = BUF_TEXT;

	ARRAY_FOR_EACH (peer, leader->peers, leader->peer_count) {
		_cleanup_free_ char *id = xstrndup(peer->id ? peer->id : "", SNAPSHOT_ID_DIGITS);

		if (strspn(id, "0123456789abcdef") < SNAPSHOT_ID_DIGITS || strstr(saved->servers, id))
			return NULL;
		buf_adds(&current, id);
	}
	if (!*saved->servers || current.len == 0 || leader->self.commit_index == 0)
		return NULL;
	return xasprintf("%s %s %" PRIu64, saved->servers, buf_text(&current), leader->self.commit_index);
}

int schedule_note_restore(const struct consul_cluster *cluster, const struct snapshot_info *saved,
                          const struct agent_view *leader, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ char *text = restore_text(saved, leader);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!text || annotate_jobs(cluster, SCHEDULE_ANNOTATION_RESTORED, text, deadline_ms, &failure) == 0)
		return 0;
	return failure.kind == ERR_INTERRUPTED ? err_move(err, &failure) : 0;
}

/*
 * Reads the current schedule into *ret, whose strings point into *ret_job and *ret_claim. Both objects are NULL if
 * there is no schedule.
 */
static int read_present(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_job, cJSON **ret_claim,
                        struct schedule_settings *ret, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, KUBE_CLAIMS);

	if (schedule_read_last(cluster, deadline_ms, ret_job, err) < 0)
		return -1;
	*ret = snapshot_pod_settings(json_at(*ret_job, SCHEDULE_TEMPLATE));
	if (ret->has_claim && schedule_read_object(cluster, path, deadline_ms, ret_claim, err) < 0)
		return -1;
	ret->cron = json_string_at(*ret_job, "spec.schedule");
	ret->storage_size = json_string_at(*ret_claim, "spec.resources.requests.storage");
	ret->storage_class = json_string_at(*ret_claim, "spec.storageClassName");
	return 0;
}

int schedule_read(const struct consul_cluster *cluster, int64_t deadline_ms, cJSON **ret_keys, struct err *err)
{
	_cleanup_json_ cJSON *job = NULL, *claim = NULL;
	struct schedule_settings present;

	if (read_present(cluster, deadline_ms, &job, &claim, &present, err) < 0)
		return -1;
	*ret_keys = NULL;
	if (!job || schedule_is_removed(job))
		return 0;
	/* clang-format off */
	*ret_keys = json_object(
		"schedule", json_string(present.cron),
		"keep", present.keep > 0 ? json_int(present.keep) : NULL,
		"maxHolds", present.max_holds >= 0 ? json_int(present.max_holds) : NULL,
		"to", json_string(present.remote.path),
		"remoteSecret", json_string(present.remote.secret),
		"serviceAccount", json_string(present.remote.account),
		"rcloneImage", json_string(present.remote.image),
		"verify", present.is_of_earlier_release ? NULL : json_bool(present.verifies),
		"storageSize", json_string(present.storage_size),
		"storageClass", json_string(present.storage_class),
		"pruneRemote", present.spares_remote ? json_bool(false) : NULL,
		NULL);
	/* clang-format on */
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (present.periods[period] > 0)
			json_set(*ret_keys, keep_period_names[period].key, json_int(present.periods[period]));
	return 0;
}

static const char *first_of(const char *given, const char *present, const char *otherwise)
{
	return given ? given : present ? present : otherwise;
}

/*
 * A schedule from an earlier release of the plugin performs no test restores. Updating such a schedule from the command
 * line enables them by default, but `deploy` enables them only if the values file sets `verify`. The temporary server
 * has no license, so it cannot start with an image of Consul Enterprise.
 */
static bool choose_verifies(const struct schedule_request *request, const struct schedule_settings *present,
                            const char *image)
{
	const bool had_enterprise = present->image && manifest_needs_license(present->image);

	if (request->says_verifies)
		return request->verifies;
	if (image && manifest_needs_license(image))
		return had_enterprise && present->verifies;
	if (present->is_of_earlier_release)
		return !request->is_of_file && !request->is_implied;
	return present->verifies || !present->image;
}

static int64_t choose_max_holds(const struct schedule_request *request, const struct schedule_settings *present)
{
	if (request->says_max_holds)
		return request->max_holds;
	if (present->max_holds >= 0 || (present->image && request->is_implied))
		return present->max_holds;
	return SCHEDULE_MAX_HOLDS;
}

/* Merges the request with the current settings and the defaults. */
static int merge(const struct schedule_request *request, const struct schedule_settings *present,
                 struct schedule_settings *settings, struct err *err)
{
	const struct snapshot_remote *to = &request->to, *was = &present->remote;

	settings->cron = first_of(request->cron, present->cron, SCHEDULE_CRON);
	settings->keep = request->keep > 0 ? request->keep : present->keep > 0 ? present->keep : SCHEDULE_KEEP;
	settings->verifies = choose_verifies(request, present, settings->image);
	if (settings->publishes_ca == TRISTATE_UNSET)
		settings->publishes_ca = present->publishes_ca;
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		settings->periods[period] =
		    request->says_period[period] ? request->periods[period] : present->periods[period];
	settings->max_holds = choose_max_holds(request, present);
	settings->spares_remote = request->says_prunes_remote ? !request->prunes_remote : present->spares_remote;
	settings->remote = (struct snapshot_remote){ .path = first_of(to->path, was->path, ""),
		                                     .secret = first_of(to->secret, was->secret, NULL),
		                                     .account = first_of(to->account, was->account, NULL),
		                                     .image = first_of(to->image, was->image, NULL) };
	settings->storage_size = first_of(request->storage_size, present->storage_size, SCHEDULE_STORAGE_SIZE);
	settings->storage_class = first_of(request->storage_class, present->storage_class, settings->storage_class);
	settings->has_claim = request->storage_size
	                          ? !str_equal(request->storage_size, "0")
	                          : present->has_claim || request->storage_class || !*settings->remote.path;
	settings->shares_series = *settings->remote.path && (settings->shares_series || present->shares_series);
	if (*settings->remote.path)
		return 0;
	if (!str_is_empty(to->secret) || !str_is_empty(to->image))
		return err_set(err, ERR_USAGE, "the rclone Secret and image settings require a remote (--to)");
	return settings->has_claim
	           ? 0
	           : err_set(err, ERR_USAGE,
	                     "a schedule without a PVC requires remote storage for its snapshots (--to)");
}

/*
 * Omits storageClassName from the PVC to apply if Kubernetes filled in the default class. The field then has no field
 * manager, and applying it would make the plugin its manager. Flux would later take the field over from the plugin and
 * try to remove it. Because the field is immutable, every Flux reconciliation would fail.
 */
static void omit_default_class(struct apply_object *claim)
{
	const cJSON *entries = json_at(claim->live, "metadata.managedFields");

	JSON_FOR_EACH (entry, entries)
		if (json_at(entry, "fieldsV1.f:spec.f:storageClassName"))
			return;
	if (entries && str_equal(json_string_at(claim->json, "spec.storageClassName"),
	                         json_string_at(claim->live, "spec.storageClassName")))
		json_set(json_member(claim->json, "spec"), "storageClassName", NULL);
}

/*
 * Chooses the data of the ConfigMap NAME-series. `last` is the present CronJob, or NULL. The series of `last` is never
 * continued, because other installations may have files in it.
 */
static int choose_series(const struct consul_cluster *cluster, const struct schedule_settings *settings,
                         const cJSON *last, const char *random, int64_t deadline_ms, cJSON **ret_data, struct err *err)
{
	const bool has_saved = json_at(last, "status.lastSuccessfulTime");
	const char *used = has_saved ? snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE)).series : NULL;
	_cleanup_free_ char *name = xasprintf("%s" SERIES_SUFFIX, settings->name);
	_cleanup_free_ char *path = kube_object_path(KUBE_CONFIGMAPS, cluster->namespace_name, name);
	_cleanup_free_ char *own = xasprintf(SERIES_KEY_OWN "%s", cluster->namespace_name);
	_cleanup_free_ char *former = xasprintf(SERIES_KEY_FORMER "%s", cluster->namespace_name);
	_cleanup_json_ cJSON *live = NULL;

	if (schedule_read_object(cluster, path, deadline_ms, &live, err) < 0)
		return err_wrap(err, "configmap/%s", name);
	if (live && !manifest_is_ours(live))
		return err_set(err, ERR_REFUSED, "configmap/%s already exists, and was created by another tool", name);
	if (json_get(json_get(live, "data"), own))
		*ret_data = json_copy_at(live, "data");
	else
		*ret_data = json_object(own, json_string(random), former, json_string(used), NULL);
	return 0;
}

/*
 * An existing Secret keeps its token. An existing PVC is changed only if the request specifies a size or a
 * StorageClass.
 */
int schedule_plan(const struct consul_cluster *cluster, const struct schedule_request *request,
                  struct schedule_settings servers, int64_t deadline_ms, struct apply_list *ret_objects,
                  struct err *err)
{
	struct schedule_settings settings = servers, present;
	_cleanup_json_secret_ cJSON *objects = NULL, *job = NULL, *claim = NULL;
	_cleanup_json_ cJSON *resources = NULL, *series_data = NULL, *values = values_of(servers.set);
	_cleanup_secret_ char *token = NULL, *series = NULL;
	bool is_copied;

	if ((settings.acls && random_uuid(&token, err) < 0) || random_uuid(&series, err) < 0 ||
	    read_present(cluster, deadline_ms, &job, &claim, &present, err) < 0 ||
	    schedule_read_resources(cluster, servers.set, &resources, err) < 0)
		return -1;
	settings.resources = resources;
	series[STORED_SERIES_LENGTH] = '\0';
	settings.namespace_name = cluster->namespace_name;
	settings.name = cluster->name;
	settings.token = token;
	is_copied = snapshot_pod_is_copied(json_at(job, SCHEDULE_TEMPLATE), cluster->namespace_name);
	settings.series = first_of(servers.series, is_copied ? NULL : present.series, series);
	if (merge(request, &present, &settings, err) < 0)
		return -1;
	if (settings.shares_series && cluster->client &&
	    choose_series(cluster, &settings, is_copied ? NULL : job, series, deadline_ms, &series_data, err) < 0)
		return -1;
	settings.series_data = series_data;
	objects = schedule_render(&settings);
	while (objects->child) {
		cJSON *json = cJSON_DetachItemFromArray(objects, 0);
		const char *kind = json_string_at(json, "kind");

		if (str_equal(kind, "CronJob"))
			hand_edits_keep(json, job, !json_get(values, VALUES_SNAPSHOT_RESOURCES));
		apply_list_add(ret_objects, json)->create_only =
		    str_equal(kind, "Secret") || (str_equal(kind, "PersistentVolumeClaim") && !request->storage_size &&
		                                  !(claim && request->storage_class));
	}
	if (apply_locate(cluster->client, MANIFEST_MANAGED_BY, ret_objects, cluster->namespace_name, deadline_ms, err) <
	    0)
		return -1;
	if (cluster->client && apply_read(cluster->client, ret_objects, deadline_ms, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, ret_objects->items, ret_objects->count)
		if (str_equal(json_string_at(object->json, "kind"), "PersistentVolumeClaim"))
			omit_default_class(object);
	return 0;
}

/* ------------------------------------------------------------------------------------- what is kept */

char *schedule_kept_text(const struct schedule_settings *settings)
{
	struct buf text = BUF_TEXT;

	buf_addf(&text, "%" PRId64, settings->keep);
	for (enum keep_period period = 0; period < KEEP_PERIODS; period++)
		if (settings->periods[period] > 0)
			buf_addf(&text, " + %" PRId64 " %s", settings->periods[period], keep_period_names[period].word);
	return buf_detach(&text);
}

/*
 * Returns how many seconds the CronJob's schedule takes for `runs` runs, or 0 if that is unknown. For example, 24 runs
 * of an hourly schedule take one day.
 */
static int64_t time_for(const cJSON *cron_job, int64_t runs, int64_t now_s)
{
	const char *text = json_string_at(cron_job, "spec.schedule");
	_cleanup_err_ struct err unread = ERR_INIT;
	struct cron cron;
	int64_t newest, oldest;

	if (!text || cron_parse(text, &cron, &unread) < 0)
		return 0;
	oldest = newest = cron_previous(&cron, now_s);
	for (int64_t i = 0; i < runs && i < SCHEDULE_KEEP_MAX && oldest > 0; i++)
		oldest = cron_previous(&cron, oldest);
	return oldest > 0 ? newest - oldest : 0;
}

/*
 * Returns true if keeping `count` daily, weekly or monthly snapshots is an adequate substitute for keeping the
 * snapshots of the last `runs` jobs. Those jobs span span_s seconds, and the `count` periods must span at least as
 * long. For weekly or monthly snapshots, the period must also be no longer than the average time between two jobs.
 */
static bool covers(enum keep_period period, int64_t count, int64_t span_s, int64_t runs)
{
	static const int64_t days[KEEP_PERIODS] = { [KEEP_DAILY] = 1, [KEEP_WEEKLY] = 7, [KEEP_MONTHLY] = 30 };
	const int64_t period_s = days[period] * 24 * 3600;

	return count * period_s >= span_s && (period == KEEP_DAILY || runs * period_s <= span_s);
}

static void list_lost_holds(const struct schedule_settings *before, const struct schedule_settings *after,
                            struct strv *sentences)
{
	const bool is_lower = before->max_holds == SCHEDULE_HOLDS_UNLIMITED || after->max_holds < before->max_holds;

	if (!before->image || before->judges_by_size || !is_lower)
		return;
	if (after->max_holds == 0)
		strv_add(sentences, "--max-holds is 0, so the next job may delete snapshots that are now held because "
		                    "of a suspected data loss");
	else
		strv_addf(sentences,
		          "the jobs will protect snapshots for at most %" PRId64
		          " suspected data loss%s (--max-holds), and may delete other snapshots that are protected now",
		          after->max_holds, after->max_holds == 1 ? "" : "es");
}

void schedule_list_removals(const cJSON *last, const cJSON *wanted, bool has_old_claim, int64_t now_s,
                            struct strv *sentences)
{
	const struct schedule_settings before = snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE));
	const struct schedule_settings after = snapshot_pod_settings(json_at(wanted, SCHEDULE_TEMPLATE));
	const int64_t span_before = time_for(last, before.keep, now_s), span = time_for(wanted, after.keep, now_s);
	_cleanup_free_ char *kept_before = schedule_kept_text(&before), *kept = schedule_kept_text(&after);
	_cleanup_free_ char *age_before = clock_format_age(span_before), *age = clock_format_age(span);
	bool keeps_fewer = after.keep < before.keep, is_covered = false;

	for (enum keep_period period = 0; period < KEEP_PERIODS; period++) {
		keeps_fewer |= after.periods[period] < before.periods[period];
		is_covered |= covers(period, after.periods[period], span_before, before.keep);
	}
	if (keeps_fewer)
		strv_addf(sentences,
		          "the next job will remove older snapshots, because the number of snapshots to keep changes "
		          "to %s (previously %s)",
		          kept, kept_before);
	else if (!is_covered && span > 0 && span * 2 <= span_before)
		strv_addf(sentences,
		          "the jobs will keep each snapshot for only %s instead of %s; use --keep-daily to keep older "
		          "snapshots",
		          age, age_before);
	list_lost_holds(&before, &after, sentences);
	if (has_old_claim && !before.has_claim)
		strv_addf(sentences,
		          "the PVC already exists and may contain snapshots of this cluster: the next job will keep %s "
		          "of those snapshots, and remove the older ones",
		          kept);
	if (before.spares_remote && !after.spares_remote && after.remote.path)
		strv_addf(sentences,
		          "the next job will remove older snapshots from the remote, because the number of snapshots "
		          "to keep there changes to %s (previously unlimited)",
		          kept);
}
