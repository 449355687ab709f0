#include "tasks/backup/restore/run.h"

#include "tasks/backup/schedule/schedule.h"
#include "consul/model/journal/leftover.h"
#include "consul/plan/unblock.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/poller.h"
#include "consul/run/server_choice.h"
#include "consul/security/acl.h"
#include "consul/security/owner_token.h"
#include "tasks/backup/restore/catalog_repair.h"
#include "tasks/backup/restore/lost_services.h"
#include "tasks/backup/restore/restore.h"
#include "util/clock.h"

#define WANTS                                                                                                          \
	(OBSERVE_INVENTORY | OBSERVE_HOLDERS | OBSERVE_RELEASE | OBSERVE_JOURNAL | OBSERVE_SCHEDULE | OBSERVE_DAMAGE)

/* Limits the time for reading the service names. If they cannot be read, the plan is only less detailed. */
#define SERVICES_MS ((int64_t)30 * 1000)

/*
 * After a restore, the command waits at most this long for the cluster to become healthy. The wait is needed because
 * the readiness probes must pass and the servers must register again.
 */
#define HEALTHY_MS  ((int64_t)60 * 1000)
#define INTERVAL_MS ((int64_t)1000)

void restore_run_init(struct restore_run *run)
{
	*run = (struct restore_run){ .file = SNAPSHOT_FILE_INIT, .state = CLUSTER_STATE_INIT };
	run->request.snapshot = &run->file.info;
	run->target.acls = (struct acl_facts){ .snapshot = &run->file.info,
		                               .saved = &run->file.credentials.acls,
		                               .current = &run->access.lists.set,
		                               .held = &run->access.held };
}

void restore_run_release(struct restore_run *run)
{
	cluster_state_release(&run->state);
	cluster_state_release(&run->later_state);
	undo_storage_release(&run->target.storage);
	restore_access_release(&run->access);
	promises_release(&run->approved);
	promises_release(&run->access_risks);
	restore_clients_release(&run->clients);
	free_secret(run->lost_token);
	snapshot_file_release(&run->file);
}

/* --------------------------------------------------------------------------------------------- planning */

static int check_leader(const struct restore_run *run, struct err *err)
{
	if (run->leader->view.self.role == RAFT_LEADER)
		return 0;
	err_set(err, ERR_UNAVAILABLE, "the cluster has no leader, and only the leader can restore a snapshot");
	if (unblock_expecting_more(&run->state))
		return printed_hint_command(err, cluster_target(run->cluster),
		                            "bootstrap_expect exceeds the number of servers; to lower it first",
		                            "deploy");
	return printed_hint_command(err, cluster_target(run->cluster), "to see why", "health");
}

struct acl_caller restore_run_caller(const struct restore_run *run)
{
	return (struct acl_caller){ run->cluster->client, run->leader, &run->cluster->access, run->deadline_ms,
		                    lease_check_of(run->cluster) };
}

/*
 * Returns true if the cluster accepts a management token from the snapshot. In that case, the cluster has the
 * snapshot's ACLs, most likely from an earlier restore.
 */
static bool knows_token_of_file(const struct restore_run *run)
{
	const struct acl_caller caller = restore_run_caller(run);
	_cleanup_err_ struct err unread = ERR_INIT;
	const char *secret = NULL;

	return owner_token_find_working(&caller, run->target.acls.saved, &secret, &unread) == 0 && secret;
}

/*
 * Finds the leader and counts the cluster's current data. Counting needs a tunnel and nearly the same permissions as
 * the restore, so problems that would stop the restore appear before the plan is shown.
 *
 * check_leader normally runs before the count. However, a server that rejects the token may not report its Raft role.
 * In that case, check_leader runs only after the count has succeeded.
 */
static int read_present(struct restore_run *run, struct err *err)
{
	const struct server_choice choice = { .wants = WANTS, .accepts_denial = true };
	const struct access *access = &run->cluster->access;
	bool token_unknown;

	cluster_state_release(&run->state);
	if (server_choose(run->cluster, choice, run->progress, &run->state, &run->leader, err) < 0 ||
	    (run->leader->view.self_known && check_leader(run, err) < 0))
		return -1;
	if (live_counts_read(run->cluster->client, run->leader, access, run->deadline_ms, &run->target.counts,
	                     &token_unknown, err) == 0)
		return check_leader(run, err);
	if (run->is_token_revived || !token_unknown)
		return -1;
	if (access->given && knows_token_of_file(run))
		return err_add_hint(err, "the cluster already has the ACLs from this snapshot",
		                    "pass a management token that was valid when the snapshot was saved");
	if (access->given || !access->found)
		return -1;
	if (!access_is_secured(&run->state.set) && !run->state.owner.is_chart && !knows_token_of_file(run))
		return -1;
	run->target.lacks_token = true;
	if (!run->lost_token)
		run->target.acls.lost_token = run->lost_token = xstrdup(access->found);
	err_release(err);
	return 0;
}

static int refuse_latest(const struct restore_run *run, struct err *err)
{
	const unsigned long long present = run->target.counts.counts[SNAPSHOT_KEYS];
	const unsigned long long saved = run->file.info.counts[SNAPSHOT_KEYS];

	err_set(err, ERR_REFUSED,
	        "%s is not selected automatically, because it %s (keys: %llu in the cluster, %llu in the snapshot)",
	        run->file.shown, run->plan.refusal, present, saved);
	if (!run->state.lineage.loss.evidence)
		return -1;
	return printed_hint_command(err, cluster_target(run->cluster), "to keep the cluster's data",
	                            "recover --accept-data-loss --yes");
}

/*
 * Consul's API cannot list all kinds of data. If only those kinds could still require an undo copy, they are counted in
 * a snapshot, which is small because the cluster has almost no data.
 */
static int count_in_snapshot(struct restore_run *run, struct err *err)
{
	struct snapshot_info info = { 0 };

	if (snapshot_download(run->cluster->client, run->leader, &run->cluster->access, &(struct snapshot_target){ 0 },
	                      run->deadline_ms, &info, err) < 0)
		return err_wrap(err, "cannot check whether the cluster has data");
	run->target.counts = live_counts_of_snapshot(&info);
	return 0;
}

static int read_access(struct restore_run *run, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);
	struct acl_facts *facts = &run->target.acls;
	const bool can_list = !run->target.lacks_token && run->leader->view.self.acls_enabled != 0;

	restore_access_release(&run->access);
	if (can_list && acl_lists_read(&caller, &run->access.lists, err) < 0)
		return -1;
	facts->are_enabled = run->target.lacks_token || run->access.lists.are_enabled;
	facts->is_own_backup = run->file.is_own_backup;
	if (!restore_acls_are_saved(facts))
		return 0;
	return restore_access_read_record(&caller, &run->state, &run->access, err);
}

static int refuse_undecided(const struct restore_run *run, struct err *err)
{
	err_set(err, ERR_REFUSED, "%s %s, so you must choose whose ACLs the cluster will have", run->file.shown,
	        run->plan.acls.reason);
	return err_set_cause(err, ERR_CAUSE_OPTION, "restore-acls");
}

static int refuse_unknown_token(const struct restore_run *run, struct err *err)
{
	_cleanup_free_ char *secret = access_secret(&run->state.set, &run->state.owner);

	err_set(err, ERR_REFUSED,
	        "Consul does not recognize the management token in secret/%s, which may have been revoked", secret);
	return err_hint(err, "pass a current management token with --token-file; if all are lost, see: kubectl consul "
	                     "explain acl-denied");
}

static int check_file(struct restore_run *run, struct err *err)
{
	acl_set_sort(&run->file.credentials.acls);
	if (run->file.info.counted)
		return 0;
	err_set(err, ERR_INVALID, "%s has a record that is invalid or incomplete, so its ACLs cannot be found",
	        run->file.shown);
	return err_hint(err, "use another snapshot");
}

static int make_plan(struct restore_run *run, struct err *err)
{
	const bool uses_storage = undo_uses_storage(&run->request.undo);

	run->plan = (struct restore_plan){ 0 };
	run->target.lacks_token = false;
	if (check_file(run, err) < 0 || read_present(run, err) < 0)
		return -1;
	if (restore_check_read(&run->state, uses_storage || run->request.is_latest, err) < 0)
		return -1;
	if (uses_storage && undo_find_storage(run->cluster, &run->target.storage, err) < 0)
		return -1;
	if (read_access(run, err) < 0)
		return -1;
	run->plan = restore_plan(&run->state, &run->target, &run->request);
	if (run->plan.undo == UNDO_IMPOSSIBLE &&
	    restore_may_be_new(&run->state, &run->target.counts, run->plan.acls.way)) {
		if (count_in_snapshot(run, err) < 0)
			return -1;
		run->plan = restore_plan(&run->state, &run->target, &run->request);
	}
	if (run->plan.refusal)
		return refuse_latest(run, err);
	if (run->plan.acls.way == ACLS_UNDECIDED)
		return refuse_undecided(run, err);
	if (run->target.lacks_token && !restore_may_revive_token(&run->plan, &run->state))
		return refuse_unknown_token(run, err);
	if (run->plan.acls.way == ACLS_RESTORED && !run->plan.only_finishes)
		restore_access_merge(&run->access, &run->target.acls, run->target.acls.current,
		                     access_token(&run->cluster->access), run->state.taken_at);
	return run->plan.undo == UNDO_IMPOSSIBLE ? undo_refuse(&run->target.storage, "the restore", err) : 0;
}

int restore_run_plan(struct restore_run *run, struct promises *ret, struct err *err)
{
	if (make_plan(run, err) < 0)
		return -1;
	promises_release(&run->access_risks);
	restore_plan_access_risks(&run->access.changes, &run->access_risks);
	restore_plan_promises(&run->plan, &run->state, &run->target, ret);
	promises_add_all(ret, &run->access_risks);
	promises_release(&run->approved);
	promises_add_all(&run->approved, ret);
	return 0;
}

static void note_leftovers(const struct cluster_state *state, struct strv *notes)
{
	_cleanup_free_ char *names = leftover_list_suspects(state);

	if (names)
		strv_addf(notes,
		          "These PVCs of removed servers may not match the restored data, so delete them before you "
		          "add servers: %s.",
		          names);
}

int restore_run_describe(struct restore_run *run, struct strv *notes, struct err *err)
{
	const char *open = restore_open_warning(&run->file.info, &run->leader->view.self);
	_cleanup_(restore_clients_release) struct restore_clients clients = { .state = &run->state };
	struct acl_caller caller = restore_run_caller(run);

	caller.deadline_ms = clock_sooner(run->deadline_ms, SERVICES_MS);
	if (lost_services_find(&caller, &run->file.services, notes, err) < 0)
		return -1;
	if (mesh_ca_read(&caller, &run->file.credentials, &clients.mesh, err) < 0)
		return -1;
	restore_ca_find(&run->state, run->leader, &clients.ca);
	if (run->target.counts.counts[SNAPSHOT_SESSIONS] > 0)
		strv_add(notes, "Sessions and locks that are newer than the snapshot will be lost.");
	restore_access_describe(&run->access, &run->target.acls, &run->plan.acls, run->state.taken_at, notes);
	note_leftovers(&run->state, notes);
	if (open)
		strv_add(notes, open);
	restore_clients_describe(&clients, &run->file.credentials, notes);
	restore_peers_describe(run->plan.peerings, &run->state.inventory.datacenters, &run->file.credentials.peers,
	                       notes);
	restore_peers_steps(&run->state, clients.mesh.is_replaced, false, notes);
	return 0;
}

/* -------------------------------------------------------------------------------------------- changing */

static int revive_token(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);

	if (!access_is_secured(&run->state.set))
		return owner_token_revive(&caller, run->target.acls.saved, err);
	return restore_repair_acls(caller.client, &run->state, &run->cluster->access, progress, run->deadline_ms, err);
}

/* If the management token is lost, recreates it, and then plans again with the data counted. */
static int revive_token_and_plan(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct restore_plan approved = run->plan;

	if (!run->target.lacks_token)
		return 0;
	if (revive_token(run, progress, err) < 0)
		return err_wrap(err, "cannot restore %s", run->file.shown);
	run->is_token_revived = true;
	if (make_plan(run, err) < 0)
		return err_wrap(err, "nothing was restored");
	if (run->plan.acls.way != approved.acls.way || run->plan.only_finishes != approved.only_finishes) {
		err_set(err, ERR_REFUSED, "nothing was restored: the cluster's ACLs differ from what the plan assumed");
		return err_hint(err, "run this command again to see the new plan");
	}
	if (run->plan.peerings != approved.peerings) {
		err_set(err, ERR_REFUSED,
		        "nothing was restored: the cluster's peerings differ from what the plan assumed");
		return err_hint(err, "run this command again to see the new plan");
	}
	if (approved.undo == UNDO_STORAGE && run->plan.undo == UNDO_NEEDLESS)
		progress_notify(progress, "no undo copy is needed, because the cluster has no keys");
	return 0;
}

/* After a loss of data, a token in the Secrets can be missing from both the snapshot and the cluster. */
static int add_own_tokens(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);

	if (restore_repair_acls(caller.client, &run->state, &run->cluster->access, progress, run->deadline_ms, err) < 0)
		return -1;
	return snapshot_token_add(caller.client, &run->state, run->leader, caller.access, &progress->lease,
	                          run->deadline_ms, err);
}

static int complete_acls(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);

	if (access_is_secured(&run->state.set) && add_own_tokens(run, progress, err) < 0) {
		/* A user who may not read a Secret could otherwise never finish the restore. */
		if (err->kind != ERR_FORBIDDEN)
			return -1;
		progress_notify(progress, "Warning: not checked: the tokens of the servers and the backups (%s)",
		                err->message);
		err_release(err);
	}
	if (acl_lists_read(&caller, &run->access.lists, err) < 0)
		return -1;
	return auth_methods_test(&caller, &run->access.lists.set, progress, &run->clients.methods, err);
}

static int repair(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);
	const bool has_acls = run->target.acls.are_enabled, restores_acls = run->plan.acls.way == ACLS_RESTORED;

	if (has_acls && restore_access_repair(&caller, &run->state, restores_acls, progress, err) < 0)
		return -1;
	if (has_acls && restores_acls && complete_acls(run, progress, err) < 0)
		return -1;
	if (catalog_repair(&caller, &run->state, progress, err) < 0)
		return -1;
	if (mesh_ca_check(&caller, &run->state, &run->clients.mesh, progress, err) < 0)
		return -1;
	if (schedule_note_restore(run->cluster, &run->file.info, &run->leader->view, run->deadline_ms, err) < 0)
		return -1;
	if (!inventory_first(&run->state.inventory, COMPONENT_AGENT))
		return 0;
	return agents_rejoin(run->cluster, true, progress, err);
}

static int check_clients(struct restore_run *run, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);

	if (!run->target.acls.are_enabled)
		return 0;
	if (cluster_observe(run->cluster, WANTS | OBSERVE_ANY_WORKLOAD, CLUSTER_OBSERVE_MS, &run->later_state, err) < 0)
		return err_wrap(err, "cannot check the clients");
	return restore_clients_check(&caller, &run->later_state, &run->clients, err);
}

/* This is the last step, because a resumed restore would not know which applications had an outdated CA. */
static int update_ca(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = restore_run_caller(run);

	restore_ca_find(run->clients.state, run->leader, &run->clients.ca);
	return restore_ca_write(&caller, run->clients.state, &run->clients.ca, progress, err);
}

/* Makes the restored data match the running cluster, checks the clients, and ends a reported loss. */
static int finish(struct restore_run *run, const struct progress *progress, struct err *err)
{
	struct journal_restore *record = &run->cluster->journal.run.restore;

	run->clients.state = run->clients.earlier_state = &run->state;
	run->clients.needs_acl_job = record->needs_acl_job;
	run->clients.mesh.is_enabled = run->leader->view.self.has_mesh;
	run->clients.mesh.is_replaced = record->replaces_mesh_ca;
	if (repair(run, progress, err) < 0 || check_clients(run, err) < 0 || update_ca(run, progress, err) < 0)
		return err_wrap(err, "the data was restored, but the remaining steps did not finish");
	record->is_finished = true;
	return cluster_accept_data(run->cluster, err);
}

int restore_run_execute(struct restore_run *run, struct err *err)
{
	const struct progress *progress = run->progress;
	int status = revive_token_and_plan(run, progress, err);

	if (status == 0)
		status = restore_run_upload(run, progress, err);
	/* The data is restored even if the journal could not record the upload. */
	if (run->cluster->journal.run.restore.is_uploaded)
		progress_print(progress, "snapshot restored: %s", run->file.label ? run->file.label : run->file.shown);
	if (status < 0)
		return -1;
	return finish(run, progress, err);
}

int restore_run_await_health(const struct restore_run *run, struct cluster_state *ret_state, enum verdict *ret_verdict,
                             struct err *err)
{
	struct poller poller = poller_on(run->cluster, INTERVAL_MS, clock_sooner(run->deadline_ms, HEALTHY_MS));

	while (poller_next(&poller, err)) {
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		const bool is_last = poller_is_last(&poller);

		cluster_state_release(ret_state);
		if (cluster_observe(run->cluster, OBSERVE_ANY_WORKLOAD | OBSERVE_LOGS, CLUSTER_OBSERVE_MS, ret_state,
		                    err) < 0)
			return -1;
		assess(ret_state, &assessment);
		*ret_verdict = assessment.verdict;
		if (is_last || assessment.verdict == VERDICT_HEALTHY)
			return 0;
	}
	return -1;
}
