/*
 * Finds, shows and removes a cluster's existing snapshot schedule, and releases held snapshots. These operations work
 * even if no server is running.
 */
#include <inttypes.h>

#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/schedule.h"
#include "consul/definition/record_configmap.h"
#include "consul/observe/cronjob.h"
#include "consul/run/state_annotations.h"
#include "consul/security/acl.h"
#include "consul/model/migrations.h"
#include "kube/objects/delete.h"
#include "kube/rest/batch.h"
#include "listing.h"
#include "util/clock.h"
#include "util/json.h"

#define TIMEOUT_MS ((int64_t)60 * 1000)

static int64_t deadline_of(const struct cmd_context *context)
{
	return cmd_deadline_ms(context, TIMEOUT_MS);
}

/*
 * Determines the cluster's name if --name was not specified. The name comes from the servers or, if there are no
 * servers, from the only schedule in the namespace.
 */
static int find_name(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err none = ERR_INIT;

	if (cluster_observe(cluster, OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &state, &none) == 0) {
		connect_notify_found(context, &state);
		return 0;
	}
	if (none.kind == ERR_INTERRUPTED)
		return err_move(err, &none);
	if (schedule_find_name(cluster, deadline_of(context), err) < 0)
		return -1;
	if (!str_equal(cluster_name(cluster), OBSERVE_DEFAULT_NAME))
		cmd_notify(context, "Using the snapshots of %s.", cluster_name(cluster));
	return 0;
}

int schedule_find(const struct cmd_context *context, struct consul_cluster *cluster, cJSON **ret_json, struct err *err)
{
	if (schedule_read_last(cluster, deadline_of(context), ret_json, err) < 0)
		return -1;
	if (*ret_json || cluster->name)
		return 0;
	return find_name(context, cluster, err) < 0 ? -1
	                                            : schedule_read_last(cluster, deadline_of(context), ret_json, err);
}

static int fail_without_schedule(const struct consul_cluster *cluster, const cJSON *last, struct err *err)
{
	err_set(err, ERR_NOT_FOUND, "%s/%s has no snapshot schedule%s", cluster->namespace_name, cluster_name(cluster),
	        last ? ": `uninstall` removed it" : "");
	return printed_hint_command(err, cluster_target(cluster), last ? "to recreate it" : "to create one",
	                            "snapshot schedule");
}

static void warn_of_old_scripts(const struct cmd_context *context, const struct consul_cluster *cluster,
                                const cJSON *cron_job)
{
	const struct schedule_settings settings = snapshot_pod_settings(json_at(cron_job, SCHEDULE_TEMPLATE));
	_cleanup_free_ char *command = printed_command(cluster_target(cluster), "snapshot schedule");

	if (!settings.image || !migration_is_pending(MIGRATION_JOB_SCRIPTS, json_at(cron_job, SCHEDULE_TEMPLATE)))
		return;
	cmd_notify(
	    context,
	    "Warning: the backup jobs use scripts from an earlier release of the plugin. These scripts can store an "
	    "incomplete file when two jobs overlap. They also %s. To update the scripts and keep all settings:",
	    settings.judges_by_size
	        ? "rely only on the snapshot's file size to detect a data loss"
	        : "can fill the storage, because they never delete the snapshots that were saved before a data loss");
	cmd_notify(context, "  %s", command);
}

static void warn_if_off(const struct cmd_context *context, const struct consul_cluster *cluster, const cJSON *last)
{
	_cleanup_free_ char *command = NULL;

	fflush(context->output);
	if (schedule_is_removed(last)) {
		command = printed_command(cluster_target(cluster), "snapshot schedule");
		cmd_notify(context,
		           "Warning: no snapshots are being saved, because `uninstall` removed the schedule. To "
		           "recreate it: %s",
		           command);
	} else if (json_bool_at(last, "spec.suspend", false)) {
		_cleanup_free_ char *name = schedule_object_name(cluster, KUBE_CRONJOBS);

		command = printed_text(cluster_target(cluster), SCHEDULE_RESUME_COMMAND, name);
		cmd_notify(context,
		           "Warning: no snapshots are being saved, because the schedule is suspended. To resume it: %s",
		           command);
	}
	if (!schedule_is_removed(last))
		warn_of_old_scripts(context, cluster, last);
}

void schedule_warn_if_off(const struct cmd_context *context, const struct consul_cluster *cluster)
{
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *last = NULL;

	if (schedule_read_last(cluster, cluster_deadline(cluster, REQUEST_VERDICT), &last, &unread) == 0)
		warn_if_off(context, cluster, last);
}

/* ------------------------------------------------------------------------------------------------ --show */

/*
 * Returns the time of the last saved snapshot. Returns 0 if the jobs do not report that time, or if the jobs cannot be
 * listed.
 */
static int64_t read_saved_at(const struct cmd_context *context, const struct consul_cluster *cluster,
                             const cJSON *cron_job)
{
	static const char selector[] = "app.kubernetes.io/component=" SCHEDULE_COMPONENT;
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(cluster->client, deadline_of(context));
	const struct kube_call *jobs =
	    kube_batch_get(&batch, kube_selector_path(KUBE_JOBS, cluster->namespace_name, selector));
	const struct kube_call *pods =
	    kube_batch_get(&batch, kube_selector_path(KUBE_PODS, cluster->namespace_name, selector));
	_cleanup_err_ struct err unread = ERR_INIT;

	return kube_batch_wait(&batch, &unread) < 0 ? 0 : cronjob_saved_at(cron_job, jobs->json, pods->json);
}

static void print_last_saved(const struct cmd_context *context, const struct consul_cluster *cluster,
                             const cJSON *cron_job)
{
	const char *succeeded = json_string_at(cron_job, "status.lastSuccessfulTime");
	const int64_t now_s = clock_wall_s(), saved_at = read_saved_at(context, cluster, cron_job);
	int64_t time_s = saved_at;
	_cleanup_free_ char *time = NULL;

	if (saved_at == 0 && (!succeeded || clock_parse_rfc3339(succeeded, &time_s) < 0)) {
		fputs("last saved   no job has completed yet\n", context->output);
		return;
	}
	time = clock_format_time_and_age(time_s, now_s);
	fprintf(context->output, "last saved   %s%s\n", saved_at > 0 ? "" : "by a job that ended at ", time);
}

static void print_holds(FILE *output, const struct schedule_settings *settings)
{
	if (settings->judges_by_size)
		fputs("holds        no\n", output);
	else if (settings->max_holds == SCHEDULE_HOLDS_UNLIMITED)
		fputs("holds        no limit\n", output);
	else if (settings->max_holds == 0)
		fputs("holds        disabled\n", output);
	else
		fprintf(output, "holds        at most %" PRId64 "\n", settings->max_holds);
}

int schedule_show(const struct cmd_context *context, struct consul_cluster *cluster, struct err *err)
{
	FILE *output = context->output;
	_cleanup_json_ cJSON *last = NULL;
	_cleanup_free_ char *shown = NULL, *remote = NULL, *kept = NULL;
	struct schedule_settings settings;
	const char *cron;

	if (schedule_find(context, cluster, &last, err) < 0)
		return -1;
	if (!last)
		return fail_without_schedule(cluster, NULL, err);
	settings = snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE));
	cron = json_string_at(last, "spec.schedule");
	shown = str_visible(cron ? cron : "", 0);
	remote = settings.remote.path ? str_visible(settings.remote.path, 0) : NULL;
	kept = schedule_kept_text(&settings);
	fprintf(output, "schedule     %s%s%s\n", shown, json_bool_at(last, "spec.suspend", false) ? " (suspended)" : "",
	        schedule_is_removed(last) ? " (removed)" : "");
	if (settings.has_claim)
		fprintf(output, "keeps        %s in persistentvolumeclaim/%s-snapshots\n", kept, cluster_name(cluster));
	if (remote)
		fprintf(output, "keeps        %s in %s\n", settings.spares_remote ? "all" : kept, remote);
	print_holds(output, &settings);
	fprintf(output, "verifies     %s\n", settings.verifies ? "yes" : "no");
	print_last_saved(context, cluster, last);
	fflush(output);
	if (schedule_is_removed(last))
		return fail_without_schedule(cluster, last, err);
	warn_if_off(context, cluster, last);
	return 0;
}

/* ---------------------------------------------------------------------------------------------- --remove */

int schedule_delete_object(const struct cmd_context *context, const struct consul_cluster *cluster,
                           enum kube_resource resource, const char *shown, bool is_real, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(cluster, resource);
	_cleanup_free_ char *name = schedule_object_name(cluster, resource);
	_cleanup_json_secret_ cJSON *live = NULL;
	bool deleted = false;

	if (schedule_read_object(cluster, path, deadline_of(context), &live, err) < 0)
		return -1;
	if (!manifest_is_ours(live))
		return 0;
	if (is_real && kube_delete_as_seen(cluster->client, path, json_string_at(live, "metadata.uid"), NULL,
	                                   deadline_of(context), &deleted, err) < 0)
		return err_wrap(err, "cannot delete %s/%s", shown, name);
	fprintf(context->output, "%s/%s deleted%s\n", shown, name, is_real ? "" : " (dry run)");
	return 0;
}

/*
 * Deletes the jobs' ACL token and its Secret. The Secret is kept until Consul has deleted the token, so that a later
 * run can try again.
 */
static int remove_token(const struct cmd_context *context, struct consul_cluster *cluster, bool is_real,
                        struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_free_ char *again = printed_command(cluster_target(cluster), "snapshot schedule --remove");
	const struct server *server;

	if (!is_real || (connect_server(context, SERVER_ANY, &state, &server, err) == 0 &&
	                 (server->view.self.acls_enabled == 0 ||
	                  snapshot_token_remove(cluster->client, &state, server, &cluster->access, deadline_of(context),
	                                        err) == 0)))
		return schedule_delete_object(context, cluster, KUBE_SECRETS, "secret", is_real, err);
	if (err->kind != ERR_NOT_FOUND) {
		err_wrap(err, "the schedule was removed, but its ACL token could not be deleted");
		return err_add_hint(err, "to delete the token later", again);
	}
	fflush(context->output);
	cmd_notify(context, "Warning: the jobs' ACL token and secret/%s-snapshot were not deleted: %s",
	           cluster_name(cluster), err->message);
	cmd_notify(context, "To delete both when the servers are available again: %s", again);
	err_release(err);
	return 0;
}

static bool is_awaited(const cJSON *set)
{
	return json_at(set, "metadata.annotations|" MANIFEST_ANNOTATION_AWAITS_SCHEDULE);
}

int schedule_stop_awaiting(const struct consul_cluster *cluster, const cJSON *set, int64_t deadline_ms, struct err *err)
{
	const char *name = cluster_name(cluster);
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, name);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!is_awaited(set))
		return 0;
	if (state_annotation_set(cluster->client, path, MANIFEST_ANNOTATION_AWAITS_SCHEDULE, NULL, deadline_ms, err) <
	    0)
		return err_wrap(err,
		                "cannot remove the annotation " MANIFEST_ANNOTATION_AWAITS_SCHEDULE
		                " from statefulset.apps/%s",
		                name);
	/* A Role for schedules may not allow writing the record. A later `deploy` or `uninstall` then updates it. */
	if (record_save(cluster->client, cluster->namespace_name, name, deadline_ms, NULL, &failure) < 0 &&
	    (failure.kind == ERR_INTERRUPTED || failure.kind == ERR_UNAVAILABLE))
		return err_move(err, &failure);
	return 0;
}

/* Cancels the default schedule if `deploy` has not been able to create it yet. */
static int cancel_default(const struct cmd_context *context, const struct consul_cluster *cluster, bool is_real,
                          bool *ret_was_awaited, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_STATEFULSETS, cluster->namespace_name, cluster_name(cluster));
	_cleanup_json_ cJSON *set = NULL;

	if (kube_get_visible(cluster->client, path, deadline_of(context), &set, err) < 0)
		return -1;
	*ret_was_awaited = is_awaited(set);
	if (!*ret_was_awaited)
		return 0;
	if (!is_real || schedule_stop_awaiting(cluster, set, deadline_of(context), err) == 0) {
		cmd_print(context, "deploy will not create a snapshot schedule%s", is_real ? "" : " (dry run)");
		return 0;
	}
	if (err->kind != ERR_FORBIDDEN)
		return -1;
	cmd_notify(context, "Warning: the next deploy creates a schedule, unless you add --no-backups: %s",
	           err->message);
	err_release(err);
	return 0;
}

int schedule_remove(const struct cmd_context *context, struct consul_cluster *cluster,
                    const struct schedule_options *options, struct err *err)
{
	const bool is_real = options->dry_run == CMD_DRY_RUN_NONE;
	_cleanup_json_secret_ cJSON *last = NULL, *secret = NULL;
	_cleanup_free_ char *path = NULL, *remote = NULL;
	struct schedule_settings settings;
	bool was_awaited;

	if (schedule_find(context, cluster, &last, err) < 0 ||
	    cancel_default(context, cluster, is_real, &was_awaited, err) < 0)
		return -1;
	path = schedule_object_path(cluster, KUBE_SECRETS);
	settings = snapshot_pod_settings(json_at(last, SCHEDULE_TEMPLATE));
	if (kube_get_visible(cluster->client, path, deadline_of(context), &secret, err) < 0)
		return -1;
	if (!last && !manifest_is_ours(secret))
		return options->request.is_of_file || was_awaited ? 0 : fail_without_schedule(cluster, NULL, err);
	/* An interrupted `uninstall` leaves its copy beside the CronJob, and `deploy` would recreate the schedule from
	 * it. */
	if (schedule_delete_object(context, cluster, KUBE_CONFIGMAPS, "configmap", is_real, err) < 0 &&
	    (schedule_is_removed(last) || err_ignore(err, ERR_FORBIDDEN) < 0))
		return -1;
	if (schedule_delete_object(context, cluster, KUBE_CRONJOBS, "cronjob.batch", is_real, err) < 0 ||
	    ((settings.acls || manifest_is_ours(secret)) && remove_token(context, cluster, is_real, err) < 0))
		return -1;
	if (settings.has_claim)
		fprintf(context->output, "The saved snapshots are kept in persistentvolumeclaim/%s-snapshots.\n",
		        cluster_name(cluster));
	remote = settings.remote.path ? str_visible(settings.remote.path, 0) : NULL;
	if (remote)
		fprintf(context->output, "The copied snapshots are kept in %s.\n", remote);
	return 0;
}

/* --------------------------------------------------------------------------------------------- --release */

/* Takes a snapshot, without storing it, to count the cluster's current data. */
static int measure(const struct cmd_context *context, struct consul_cluster *cluster, struct snapshot_info *ret_info,
                   struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct server *server;

	if (connect_server(context, SERVER_ANY, &state, &server, err) < 0 ||
	    snapshot_download(cluster->client, server, &cluster->access,
	                      &(struct snapshot_target){ .idle_ms = cluster->idle_ms }, deadline_of(context), ret_info,
	                      err) < 0)
		return -1;
	if (!ret_info->counted || ret_info->saved_at <= 0)
		return err_set(err, ERR_INVALID, "the snapshot taken from %s contains data that the plugin cannot read",
		               server->name);
	return 0;
}

/*
 * Counts the keys, service instances and ACL tokens that the cluster has now, and sets *ret_is_known if that succeeds.
 * Tells the user whether the next snapshot job would detect another data loss. Fails only when interrupted.
 *
 * `--release` records these counts, and the next job compares its snapshot with them. The stored snapshots are not
 * enough for this comparison, because the user may have restored data since the last snapshot was saved.
 */
static int read_present_data(const struct cmd_context *context, const struct places *places,
                             struct snapshot_info *ret_info, bool *ret_is_known, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_free_ char *command = printed_command(cluster_target(places->cluster), "snapshot schedule");

	fflush(context->output);
	*ret_is_known = measure(context, places->cluster, ret_info, &failure) == 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	if (!*ret_is_known) {
		cmd_notify(context, "Warning: cannot measure how much data the cluster has now: %s", failure.message);
		cmd_notify(context, "If you have restored the data and it is lost again before the next snapshot job "
		                    "runs, that job will not detect the loss. The job may then delete these snapshots. "
		                    "To prevent this, run a snapshot job before you release the snapshots.");
		return 0;
	}
	cmd_notify(context,
	           "The cluster now contains: keys %" PRIu64 ", service instances %" PRIu64 ", ACL tokens %" PRIu64 ".",
	           ret_info->counts[SNAPSHOT_KEYS], ret_info->counts[SNAPSHOT_SERVICES],
	           ret_info->counts[SNAPSHOT_TOKENS]);
	if (!migration_is_pending(MIGRATION_JOB_SCRIPTS, places->template)) {
		cmd_notify(context, "If the next snapshot job detects a loss of this data, the job protects the "
		                    "snapshots from deletion again.");
		return 0;
	}
	cmd_notify(context,
	           "Warning: the snapshot jobs use scripts from an earlier release of this plugin. If this data is "
	           "lost before the next job runs, those scripts will not detect the loss. To update the scripts:");
	cmd_notify(context, "  %s", command);
	return 0;
}

/* This struct holds the plan of --release. */
struct release {
	const struct cmd_context *context;
	struct places places;
	struct stored_list held; /* The items are shallow copies. */
	int64_t until_s;
	struct snapshot_info present;
	bool is_present_known;
};

static void release_clear(struct release *release)
{
	free(release->held.items);
	places_release(&release->places);
}

/*
 * The release applies only up to the newest snapshot that was shown to the user, so a later data loss causes a new
 * hold. Some snapshots are not held only because the --max-holds limit was reached. These are released too, because the
 * next job would otherwise start to hold them.
 */
static int plan_release(void *context, struct promises *ret, struct err *err)
{
	struct release *release = context;
	struct places *places = &release->places;

	if (listing_read(release->context, &(struct snapshot_remote){ 0 }, places, err) < 0)
		return -1;
	places_close(places);
	if (!places->has_cron_job)
		return fail_without_schedule(places->cluster, NULL, err);
	if (places->is_partial && !places->settings.spares_remote)
		return err_set(
		    err, ERR_REFUSED,
		    "no held snapshots were released, because the PVC or the remote storage could not be read");
	release->until_s = schedule_release_time(places->template, RELEASED_UNTIL);
	ARRAY_FOR_EACH (item, places->list.items, places->list.count) {
		if ((!item->held_because && !item->unheld_loss) || !places_is_own(places, item))
			continue;
		*ARRAY_PUSH(release->held.items, release->held.count) = *item;
		if (item->named_at > release->until_s)
			release->until_s = item->named_at;
		promises_add(ret, RISK_DELETES, item->name, "the next job may delete %s", item->name);
	}
	ret->is_idle = release->held.count == 0;
	return 0;
}

static int show_release(void *context, bool asks, struct err *err)
{
	struct release *release = context;
	const struct cmd_context screen = confirm_screen(release->context, asks);

	if (release->held.count == 0) {
		fputs("No snapshot of this schedule is held (protected from deletion after a data loss).\n",
		      screen.output);
		return 0;
	}
	listing_print(&screen, &release->held, false);
	fputs("\nAfter the hold on these snapshots is released, the next job may delete them.\n", screen.output);
	return read_present_data(&screen, &release->places, &release->present, &release->is_present_known, err);
}

/*
 * Implements --release. After a data loss, the snapshot jobs hold the earlier snapshots, which means that they do not
 * delete them. This function allows the jobs to delete those snapshots again.
 */
int schedule_release(const struct cmd_context *context, const struct schedule_options *options, struct err *err)
{
	_cleanup_(release_clear) struct release release = { .context = context };
	_cleanup_(approval_release) struct approval approval = { .user = confirm_user(context, options->yes),
		                                                 .context = &release,
		                                                 .plan = plan_release,
		                                                 .show = show_release,
		                                                 .is_dry_run = options->dry_run != CMD_DRY_RUN_NONE,
		                                                 .is_final = true };
	_cleanup_free_ char *name = NULL;

	if (approval_obtain(&approval, err) < 0)
		return -1;
	if (approval.is_dry_run && release.held.count > 0)
		fputs("dry run: nothing was changed\n", context->output);
	if (!approval.may_run)
		return 0;
	if (schedule_release_until(release.places.cluster, release.until_s,
	                           release.is_present_known ? &release.present : NULL, deadline_of(context), err) < 0)
		return -1;
	name = schedule_object_name(release.places.cluster, KUBE_CRONJOBS);
	fprintf(context->output, "cronjob.batch/%s configured\n", name);
	return 0;
}
