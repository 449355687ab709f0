#include "tasks/deploy/stages/schedule.h"

#include "tasks/backup/schedule/apply.h"
#include "tasks/backup/schedule/job_run.h"
#include "tasks/backup/schedule/remove.h"
#include "tasks/backup/storage/claim.h"
#include "tasks/deploy/preflight/preflight.h"
#include "consul/manifest/merge.h"
#include "consul/security/acl.h"
#include "kube/objects/delete.h"
#include "consul/run/server_choice.h"
#include "tasks/deploy/stages/schedule_plan.h"

int deploy_add_snapshot_token(const struct deploy_run *run, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	struct consul_cluster *cluster = run->cluster;
	const struct server *server;

	if (server_choose(cluster, SERVER_ANY, &run->user.progress, &state, &server, err) < 0 ||
	    snapshot_token_add(cluster->client, &state, server, &cluster->access, &(struct lease_check){ 0 },
	                       deploy_deadline_ms(run), err) < 0)
		return err_wrap(err, "the snapshot jobs have no ACL token yet");
	return 0;
}

/* On a terminal, the line "backup" of the result stands for the objects that were created. */
static void print_change(const struct deploy_run *run, const struct apply_object *object)
{
	if (object->change == APPLY_CREATED && run->user.is_brief && run->waits)
		return;
	progress_print(&run->user.progress, "%s %s", object->resource, apply_change_name(object->change));
}

/*
 * Applies the objects that the test has found to change. The token is created directly after its Secret, so that no job
 * starts without it. An existing token is checked too, because an interrupted run may have created only the Secret.
 */
static int write_objects(const struct deploy_run *run, const struct deploy_round *round, struct apply_list *objects,
                         struct err *err)
{
	const bool checks_token = round->wanted.sets_up_acls && run->waits;

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		const struct apply_options options = { .force_conflicts = true,
			                               .deadline_ms = deploy_deadline_ms(run) };
		const bool changes = object->change != APPLY_UNCHANGED;

		if (changes && run->effects->apply(run, object, &options, err) < 0)
			return -1;
		if (changes)
			print_change(run, object);
		if (apply_is_kind(object, "Secret") && (changes || (object->live && checks_token)) &&
		    deploy_add_snapshot_token(run, err) < 0)
			return -1;
	}
	return 0;
}

/* Deletes the copy that `uninstall` has kept. Otherwise, the schedule would return after the user deletes the CronJob.
 */
static int delete_copy(const struct deploy_run *run, struct err *err)
{
	_cleanup_free_ char *path = schedule_object_path(run->cluster, KUBE_CONFIGMAPS);
	_cleanup_json_ cJSON *copy = NULL;
	bool is_deleted;

	if (schedule_read_object(run->cluster, path, deploy_deadline_ms(run), &copy, err) < 0)
		return -1;
	if (manifest_is_ours(copy) &&
	    kube_delete_as_seen(run->cluster->client, path, json_string_at(copy, "metadata.uid"), NULL,
	                        deploy_deadline_ms(run), &is_deleted, err) < 0)
		return err_wrap(err, "cannot delete configmap/%s-snapshot", run->request.name);
	return 0;
}

/* Completes a schedule whose objects exist. `copy` is the schedule that was recreated, or NULL. */
static int finish(const struct deploy_run *run, const struct deploy_round *round, const cJSON *copy, struct err *err)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct apply_object *claim = apply_list_find(&wanted->schedule, "PersistentVolumeClaim", NULL);
	struct apply_object *cron_job = apply_list_find(&wanted->schedule, "CronJob", NULL);
	const cJSON *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL)->json;
	/* In an older PVC, a snapshot of the empty cluster would hide the snapshots that the user wants to restore. */
	const bool has_new_claim = claim && claim->change == APPLY_CREATED;

	if (copy && schedule_restore_edits(run->cluster, copy, cron_job, true, deploy_deadline_ms(run), err) < 0)
		return -1;
	if (has_new_claim && run->waits && !json_bool_at(copy ? copy : cron_job->live, "spec.suspend", false) &&
	    schedule_start_first_job(run->cluster, run->user.is_brief, &run->user.progress, err) < 0)
		return -1;
	if (round->observed.existing.schedule.has_copy && delete_copy(run, err) < 0)
		return -1;
	return schedule_stop_awaiting(run->cluster, set, deploy_deadline_ms(run), err);
}

/* Without waiting, the servers may not have their PVCs yet, and the schedule's PVC could take their part of a quota. */
static int check_quota(const struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	_cleanup_free_ char *path = kube_list_path(KUBE_QUOTAS, run->request.namespace_name, NULL);
	_cleanup_json_ cJSON *quotas = NULL;

	if (run->waits || round->observed.existing.state == DEPLOY_LIVE)
		return 0;
	if (kube_get_visible(run->cluster->client, path, deploy_deadline_ms(run), &quotas, err) < 0)
		return -1;
	if (json_first(json_get(quotas, "items")))
		return err_set(err, ERR_REFUSED,
		               "with --wait=false, its PVC could take the servers' part of the quota");
	return 0;
}

static int create_objects(struct deploy_run *run, struct deploy_round *round, cJSON **ret_copy, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;

	if (check_quota(run, round, err) < 0 || backup_claim_await_deletion(run->cluster, err) < 0)
		return -1;
	if (wanted->schedule_action == SCHEDULE_RESTORE &&
	    schedule_read_last(run->cluster, deploy_deadline_ms(run), ret_copy, err) < 0)
		return -1;
	if (deploy_render_implied_schedule(run, deploy_wanted_servers(round), &wanted->schedule, err) < 0 ||
	    deploy_test_implied_schedule(run, &round->observed.existing, &wanted->schedule, err) < 0)
		return -1;
	return write_objects(run, round, &wanted->schedule, err);
}

static bool changes_something(const struct apply_list *objects)
{
	ARRAY_FOR_EACH (object, objects->items, objects->count)
		if (object->change != APPLY_UNCHANGED)
			return true;
	return false;
}

/* With --secrets=only, a CronJob from a render belongs to the tool that syncs it. */
static bool is_updatable(const struct deploy_run *run, const cJSON *cron_job)
{
	_cleanup_json_ cJSON *others = NULL;

	if (!cron_job)
		return false;
	others = merge_part_of_others(cron_job);
	return run->secrets != DEPLOY_SECRETS_ONLY || !json_at(others, "metadata.labels|app.kubernetes.io/managed-by");
}

/* The objects are rendered again, because the user may have changed the schedule during the rollout. */
static int update_objects(struct deploy_run *run, const struct deploy_round *round, struct schedule_settings servers,
                          struct apply_list *objects, struct err *err)
{
	apply_list_release(objects);
	if (deploy_render_implied_schedule(run, servers, objects, err) < 0)
		return -1;
	if (!is_updatable(run, apply_list_find(objects, "CronJob", NULL)->live)) {
		apply_list_release(objects);
		return 0;
	}
	if (deploy_test_implied_schedule(run, &round->observed.existing, objects, err) < 0)
		return -1;
	return write_objects(run, round, objects, err);
}

static int apply_implied(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_wanted *wanted = &round->wanted;
	const bool updates = wanted->schedule_action == SCHEDULE_UPDATE;
	const bool is_promised = updates && changes_something(&wanted->schedule);
	_cleanup_err_ struct err failure = ERR_INIT;
	_cleanup_json_ cJSON *copy = NULL;
	int status;

	if (updates)
		status = update_objects(run, round, deploy_wanted_servers(round), &wanted->schedule, &failure);
	else
		status = create_objects(run, round, &copy, &failure);
	if (status == 0 && (wanted->schedule.count == 0 || finish(run, round, copy, &failure) == 0))
		return 0;
	if (failure.kind == ERR_INTERRUPTED || (status < 0 && is_promised))
		return err_move(err, &failure);
	/* A namespace that cannot have a schedule only gets a warning. A failed request says nothing about that. */
	if (kube_client_lasting_failure(run->cluster->client))
		return err_move(err, &failure);
	if (status == 0) {
		progress_notify(&run->user.progress, "Warning: %s", failure.message);
		return 0;
	}
	deploy_warn_of_schedule(run, wanted->schedule_action, &failure);
	apply_list_release(&wanted->schedule);
	return 0;
}

static int apply_requested(const struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct schedule_change change = {
		.request = run->schedule,
		.skips_trial = run->request.unchecked,
		.overwrites = run->overwrites_schedule,
		.starts_first_job = round->observed.existing.state == DEPLOY_NEW,
		.is_brief = run->user.is_brief,
		.check_pods = preflight_pods,
	};

	if (run->removes_schedule)
		return schedule_remove(run->cluster, (struct schedule_removal){ .may_be_absent = true },
		                       &run->user.progress, err);
	return schedule_apply(run->cluster, &change, &run->user.progress, err);
}

int deploy_apply_schedule(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const bool is_requested = round->wanted.schedule_action == SCHEDULE_OF_FILE;

	if ((is_requested ? apply_requested(run, round, err) : apply_implied(run, round, err)) < 0)
		return err_wrap(err, "the servers are deployed, but the snapshot schedule is not");
	return 0;
}

int deploy_adapt_schedule(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const struct schedule_settings servers = {
		.set = existing->set,
		.image = json_string_at(manifest_consul_container(existing->set), "image"),
		/* Plain HTTP works in every other mode. */
		.https = manifest_tls_of(existing->config) == MANIFEST_TLS_ON,
		.publishes_ca = deploy_publishes_ca(existing, existing->values),
		.acls = manifest_acls_of(existing->config) != MANIFEST_ACLS_OFF,
	};
	_cleanup_(apply_list_release) struct apply_list objects = APPLY_LIST_INIT;
	_cleanup_err_ struct err failure = ERR_INIT;

	if (!existing->schedule.is_ours || existing->state != DEPLOY_LIVE ||
	    update_objects(run, round, servers, &objects, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	deploy_warn_of_schedule(run, SCHEDULE_UPDATE, &failure);
	return 0;
}
