/*
 * Implements restore_run_upload. Writes between the undo copy and the upload are lost, so everything that is slow
 * happens before the copy or after the upload.
 */
#include "tasks/backup/restore/run.h"

#include <inttypes.h>

#include "consul/health/remedies/snapshot_advice.h"
#include "consul/run/reconcile.h"
#include "tasks/backup/restore/restore.h"
#include "tasks/backup/snapshot/splice.h"
#include "util/clock.h"

/* The copy is taken at most this many times. In the last attempt, logins and logouts are no reason to stop. */
enum { COPIES_MAX = 3 };

/* Covers the age of the observation from which the API server's time is derived, and the rounding of that time. */
#define UPLOAD_MARGIN_S ((int64_t)5)

#define ACL_RECORDS_MAX ((size_t)1024 * 1024 * 1024)

struct upload {
	struct restore_run *run;
	const struct progress *progress;
	struct undo_request request;
	struct undo_store store;
	struct undo_copy stored;
	struct snapshot_file copy; /* Has a file only if the copy is stored beside the schedule. */
	int copies;
	struct splice *splice; /* NULL if the snapshot is uploaded as it is. */
	int fd;
	uint64_t size;
};

static void upload_release(struct upload *upload)
{
	undo_store_release(&upload->store);
	undo_copy_release(&upload->stored);
	snapshot_file_release(&upload->copy);
	splice_free(upload->splice);
}

/*
 * Returns how long the restore may go without progress, or 0 if the user passed --timeout. The limit grows with the
 * snapshot's size, because the leader and each follower load the uploaded data without reporting any progress.
 */
static int64_t idle_ms(const struct restore_run *run)
{
	return run->cluster->idle_ms > 0 ? RESTORE_TIMEOUT_MS + RECONCILE_LOAD_MS(run->file.info.bytes) : 0;
}

static void renew_clock(struct upload *upload)
{
	struct restore_run *run = upload->run;

	upload->request.deadline_ms = run->deadline_ms = clock_later(run->deadline_ms, idle_ms(run));
}

/* ------------------------------------------------------------------------------------------------ the copy */

static int fail_to_store(struct err *err)
{
	if (err->kind != ERR_INTERRUPTED)
		err_set_cause(err, ERR_CAUSE_OPTION, "snapshot");
	return err_wrap(err, "cannot save the undo copy");
}

static int store_copy(struct upload *upload, struct err *err)
{
	const struct restore_run *run = upload->run;

	if (undo_download(run->cluster, &upload->request, &upload->copy, err) < 0)
		return fail_to_store(err);
	if (undo_store_add(&upload->store, &upload->request, &upload->copy, upload->progress, &upload->stored, err) < 0)
		return fail_to_store(err);
	progress_print(upload->progress, "undo copy saved: %s", upload->stored.label);
	return 0;
}

/* Without `path`, only the ACLs and peerings of the copy are kept. */
static int download_copy(struct upload *upload, const char *path, struct err *err)
{
	const struct restore_run *run = upload->run;
	const struct snapshot_target target = { .path = path,
		                                .replaces_file = upload->copies > 1,
		                                .credentials = &upload->copy.credentials,
		                                .idle_ms = run->cluster->idle_ms };
	const struct snapshot_info *info = &upload->copy.info;

	if (snapshot_download(run->cluster->client, upload->request.leader, &run->cluster->access, &target,
	                      run->deadline_ms, &upload->copy.info, err) < 0)
		return err_wrap(err,
		                path ? "cannot save a snapshot" : "cannot read the cluster's ACLs from a snapshot");
	if (!path)
		return 0;
	progress_print(upload->progress, "snapshot saved: %s (index %" PRIu64 ", %" PRIu64 " bytes)", path, info->index,
	               info->bytes);
	return 0;
}

static int take_copy(struct upload *upload, struct err *err)
{
	const struct restore_run *run = upload->run;

	snapshot_file_release(&upload->copy);
	upload->copies++;
	renew_clock(upload);
	if (run->plan.undo == UNDO_STORAGE)
		return store_copy(upload, err);
	if (run->plan.undo == UNDO_FILE)
		return download_copy(upload, run->request.undo.file, err);
	return upload->splice ? download_copy(upload, NULL, err) : 0;
}

/* --------------------------------------------------------------------------------------------- the archive */

/* Fails if the merge with the copy has a risk that the approved plan did not have. */
static int merge_acls(const struct upload *upload, struct err *err)
{
	struct restore_run *run = upload->run;
	const struct acl_caller caller = restore_run_caller(run);
	_cleanup_promises_ struct promises risks = { 0 };
	_cleanup_strv_ struct strv worse = STRV_INIT;

	if (restore_access_read_record(&caller, &run->state, &run->access, err) < 0)
		return -1;
	restore_access_merge(&run->access, &run->target.acls, &upload->copy.credentials.acls,
	                     access_token(caller.access), run->state.taken_at);
	restore_plan_access_risks(&run->access.changes, &risks);
	promises_list_worse(&run->access_risks, &risks, &worse);
	if (worse.count == 0)
		return 0;
	err_set(err, ERR_REFUSED, "the ACLs have changed since the plan was shown (%s)", worse.items[0]);
	return err_hint(err, "run this command again to see the new plan");
}

/* The copy can have peerings that the plan does not know: the list may be unread, and covers only one admin partition.
 */
static int add_peerings(const struct upload *upload, struct buf *records, struct err *err)
{
	const struct snapshot_credentials *saved = &upload->run->file.credentials, *current = &upload->copy.credentials;
	const enum peering_way way = current->peers.count > 0 ? PEERINGS_KEPT : upload->run->plan.peerings;
	const struct buf *peerings = way == PEERINGS_RESTORED ? &saved->peerings : &current->peerings;
	const struct buf *exports = way == PEERINGS_KEPT ? &current->exports : &saved->exports;
	const bool is_cut = saved->are_peerings_cut || current->are_peerings_cut;

	if (is_cut || buf_add(records, buf_text(peerings), peerings->len) < 0 ||
	    buf_add(records, buf_text(exports), exports->len) < 0)
		return err_set(err, ERR_TOO_LARGE, "the ACLs and the imported services have more than %zu bytes",
		               ACL_RECORDS_MAX);
	return 0;
}

static int build_archive(struct upload *upload, struct err *err)
{
	const struct restore_run *run = upload->run;
	const bool merges = run->plan.acls.way == ACLS_RESTORED;
	_cleanup_buf_ struct buf records = { .max = ACL_RECORDS_MAX, .secret = true };

	if (!upload->copy.info.counted)
		return err_set(err, ERR_INVALID,
		               "cannot find the ACLs in a snapshot of the cluster: a record is invalid");
	acl_set_sort(&upload->copy.credentials.acls);
	if (merges && merge_acls(upload, err) < 0)
		return -1;
	if (acl_set_encode(merges ? &run->access.merged : &upload->copy.credentials.acls, &records) < 0)
		return err_set(err, ERR_TOO_LARGE, "the ACLs have more than %zu bytes", ACL_RECORDS_MAX);
	if (add_peerings(upload, &records, err) < 0)
		return -1;
	return splice_finish(upload->splice, &records, &upload->progress->lease, run->interrupt_fd, &upload->fd,
	                     &upload->size, err);
}

/* Sets *ret_is_current unless the copy must be taken again. */
static int check_acls(struct upload *upload, bool *ret_is_current, struct err *err)
{
	const struct restore_run *run = upload->run;
	const struct acl_caller caller = restore_run_caller(run);
	struct acl_set *copy = &upload->copy.credentials.acls;
	_cleanup_(acl_lists_release) struct acl_lists lists = { 0 };
	enum acl_drift drift;

	if (acl_lists_read(&caller, &lists, err) < 0)
		return -1;
	if (lists.read_at == 0)
		lists.read_at = upload->copy.info.saved_at;
	drift = acl_set_drift(copy, &lists.set, lists.read_at);
	*ret_is_current = drift == ACL_DRIFT_NONE;
	if (*ret_is_current)
		return 0;
	if (upload->copies < COPIES_MAX) {
		progress_notify(upload->progress, "The ACLs have just changed, so the copy is taken again.");
		return 0;
	}
	if (drift == ACL_DRIFT_OTHER) {
		err_set(err, ERR_CONFLICT, "the ACLs changed after each of %d copies", COPIES_MAX);
		return err_hint(err,
		                "stop the programs that write tokens, policies or roles, and run this command again");
	}
	*ret_is_current = true;
	acl_set_remove_logouts(copy, &lists.set, lists.read_at);
	return build_archive(upload, err);
}

/* ---------------------------------------------------------------------------------------------- the upload */

static bool needs_splice(const struct restore_run *run)
{
	if (run->plan.acls.way != ACLS_ABSENT || run->plan.peerings == PEERINGS_KEPT)
		return true;
	if (err_is_set(&run->state.inventory.datacenters.peerings_err))
		return true;
	return run->plan.peerings == PEERINGS_NONE && run->file.credentials.peers.count > 0;
}

/* Does everything that can be done before the copy. */
static int prepare(struct upload *upload, struct err *err)
{
	struct restore_run *run = upload->run;
	const struct acl_caller caller = restore_run_caller(run);
	const struct token_snapshot snapshot = { run->target.acls.saved, &run->access.held,
		                                 run->plan.acls.is_of_other_installation };

	if (run->plan.undo == UNDO_STORAGE &&
	    undo_store_open(&upload->store, run->cluster, &upload->request, upload->progress, err) < 0)
		return fail_to_store(err);
	if (needs_splice(run) &&
	    splice_begin(&run->file, &upload->progress->lease, run->interrupt_fd, &upload->splice, err) < 0)
		return -1;
	if (run->plan.acls.way == ACLS_RESTORED && run->target.acls.are_enabled &&
	    restore_access_prepare(&caller, &run->state, &snapshot, upload->progress, err) < 0)
		return -1;
	return mesh_ca_read(&caller, &run->file.credentials, &run->clients.mesh, err);
}

static int write_journal(const struct upload *upload, struct err *err)
{
	const struct restore_run *run = upload->run;
	struct journal_restore *record = &run->cluster->journal.run.restore;
	const char *undo = run->plan.undo == UNDO_FILE ? run->request.undo.file : upload->stored.label;

	restore_plan_record(&run->plan, &run->state, &run->request, upload->stored.name, undo, record);
	record->has_acl_option = run->target.acls.request != TRISTATE_UNSET;
	record->replaces_mesh_ca = run->clients.mesh.is_replaced;
	record->needs_acl_job = run->is_token_revived && run->state.owner.is_chart;
	if (run->plan.unfinished) {
		record->replaces_mesh_ca |= run->plan.unfinished->replaces_mesh_ca;
		record->needs_acl_job |= run->plan.unfinished->needs_acl_job;
	}
	return cluster_write_journal(run->cluster, err);
}

/* The check of the ACLs comes last, because a later change is lost. */
static int get_ready(struct upload *upload, struct err *err)
{
	bool is_current = false;

	if (prepare(upload, err) < 0)
		return -1;
	while (!is_current) {
		if (take_copy(upload, err) < 0)
			return -1;
		if (upload->splice && build_archive(upload, err) < 0)
			return -1;
		if (write_journal(upload, err) < 0)
			return -1;
		is_current = !upload->run->target.acls.are_enabled;
		if (!is_current && check_acls(upload, &is_current, err) < 0)
			return -1;
	}
	return 0;
}

static int send_archive(struct upload *upload, struct err *err)
{
	struct restore_run *run = upload->run;
	struct consul_cluster *cluster = run->cluster;

	renew_clock(upload);
	progress_notify(upload->progress, "Restoring %s. Consul verifies the data and replicates it to all servers.",
	                run->file.shown);
	if (restore_send(cluster->client, run->leader, &cluster->access, upload->fd, upload->size, run->deadline_ms,
	                 idle_ms(run), &run->is_sent, err) == 0) {
		run->is_sent = true;
		return 0;
	}
	if (run->is_sent)
		return err_wrap(err, "Consul did not confirm the restore of %s, but may already have replaced all data",
		                run->file.shown);
	return err_wrap(err, "cannot restore %s", run->file.shown);
}

int restore_run_upload(struct restore_run *run, const struct progress *progress, struct err *err)
{
	struct journal_restore *record = &run->cluster->journal.run.restore;
	const int64_t skew_s = run->state.taken_at - clock_wall_s();
	_cleanup_(upload_release) struct upload upload = {
		.run = run,
		.progress = progress,
		.request = { .state = &run->state,
		             .leader = snapshot_source_for(&run->state, run->leader),
		             .approved = &run->approved,
		             .deadline_ms = run->deadline_ms },
		.copy = SNAPSHOT_FILE_INIT,
		.fd = run->file.fd,
		.size = run->file.info.bytes,
	};
	int status;

	if (run->plan.only_finishes) {
		journal_restore_copy(record, run->plan.unfinished);
		run->clients.uploaded_at = run->state.taken_at;
		run->is_sent = true;
		return 0;
	}
	status = get_ready(&upload, err) < 0 ? err_wrap(err, "nothing was restored") : send_archive(&upload, err);
	if (!run->is_sent)
		replace_string(&record->snapshot, NULL);
	/* A script that repeats a failing restore must not fill the storage. */
	if (status < 0 && err->kind != ERR_INTERRUPTED)
		undo_store_prune(&upload.store, &upload.request, progress);
	if (status < 0)
		return -1;
	record->is_uploaded = true;
	run->clients.uploaded_at = clock_wall_s() + skew_s + UPLOAD_MARGIN_S;
	renew_clock(&upload);
	run->is_unrecorded = cluster_write_journal(run->cluster, err) < 0;
	if (run->is_unrecorded)
		return err_wrap(err, "the data was restored, but that could not be recorded in the journal");
	undo_store_prune(&upload.store, &upload.request, progress);
	return 0;
}
