/*
 * Implements `kubectl consul snapshot restore`. The command shows what the snapshot would replace, asks for
 * confirmation, restores the snapshot, and then repairs the tokens and other data that no longer match the running
 * cluster.
 */
#include <inttypes.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/choose_server.h"
#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/schedule.h"
#include "cmd/screen/health.h"
#include "consul/backup/schedule.h"
#include "consul/backup/restore_plan.h"
#include "consul/backup/undo.h"
#include "consul/health/assess.h"
#include "consul/model/journal/leftover.h"
#include "consul/plan/unblock.h"
#include "consul/run/agents_rejoin.h"
#include "consul/run/poller.h"
#include "consul/security/owner_acls.h"
#include "consul/snapshot/live_counts.h"
#include "consul/snapshot/lost_services.h"
#include "consul/snapshot/restore.h"
#include "restore.h"
#include "restore_clients.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/table.h"

/*
 * After a restore, the command waits at most this long for the cluster to become healthy. The wait is needed because
 * the readiness probes must pass and the servers must register again.
 */
#define HEALTHY_MS  ((int64_t)60 * 1000)
#define INTERVAL_MS ((int64_t)1000)
/* Limits the time for reading the service names. If they cannot be read, the plan is only less detailed. */
#define SERVICES_MS ((int64_t)30 * 1000)

static const struct option restore_option_table[] = {
	OPTION(struct restore_options, key_prefixes, OPTION_LIST, "key-prefix", .value_name = "PREFIX",
	       .help = "Restore only the KV keys that have this prefix and are missing or differ from the snapshot. "
	               "Use / for all keys. Other data is not changed. Can be repeated."),
	OPTION(struct restore_options, snapshot_path, OPTION_STRING, "snapshot", .value_name = "FILE",
	       .complete = COMPLETE_FILE,
	       .help = "Save a snapshot of the current data to this new file before restoring."),
	CHANGE_OPTION_YES(struct restore_options, yes),
	OPTION(struct restore_options, dry_run, OPTION_CHOICE, "dry-run", .choices = change_dry_run_choices,
	       .default_text = "none", .bare_text = "client",
	       .wrong_choice = "Invalid dry-run value ($). Must be \"none\" or \"client\".",
	       .help = "Must be \"none\" or \"client\". With client (or no value), only show what would be replaced."),
	{ 0 },
};

struct restore_run {
	const struct cmd_context *context;
	const struct restore_options *options;
	struct consul_cluster *cluster;
	struct snapshot_file file;
	struct cluster_state state; /* The state before the restore. */
	const struct server *leader;
	struct live_counts present;
	struct restore_clients clients;
	struct saved_tokens saved;
	struct owner_acls owner_acls;
	bool lacks_token;   /* Consul does not recognize the token in the cluster's Secret. */
	bool needs_acl_job; /* That token was recreated for a chart, whose other tokens may be missing too. */
	struct restore_request request;
	struct restore_plan plan;
	struct undo_copy copy;
	char *copy_failure; /* Why the undo copy could not be saved, or NULL. */
	bool is_sent, is_restored;
	int64_t deadline_ms;
};

/* ----------------------------------------------------------------------------------------- what there is */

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

static struct acl_caller caller_of(const struct restore_run *run)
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
	const struct acl_caller caller = caller_of(run);
	_cleanup_err_ struct err unread = ERR_INIT;
	const char *secret = NULL;

	return saved_tokens_find_working(&caller, &run->saved, &secret, &unread) == 0 && secret;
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
	const struct access *access = &run->cluster->access;
	bool token_unknown;

	cluster_state_release(&run->state);
	if (choose_server_observing(run->context,
	                            OBSERVE_INVENTORY | OBSERVE_HOLDERS | OBSERVE_RELEASE | OBSERVE_JOURNAL |
	                                OBSERVE_SCHEDULE,
	                            &run->state, &run->leader, err) < 0 ||
	    (run->leader->view.self_known && check_leader(run, err) < 0))
		return -1;
	if (live_counts_read(run->cluster->client, run->leader, access, run->deadline_ms, &run->present, &token_unknown,
	                     err) == 0)
		return check_leader(run, err);
	if (run->lacks_token || !token_unknown)
		return -1;
	if (access->given && knows_token_of_file(run))
		return err_add_hint(err, "the cluster already has the ACLs from this snapshot",
		                    "pass a management token that was valid when the snapshot was saved");
	if (access->given || !access->found)
		return -1;
	if (!access_is_secured(&run->state.set) && !run->state.owner.is_chart && !knows_token_of_file(run))
		return -1;
	run->lacks_token = true;
	err_release(err);
	return 0;
}

static int refuse_latest(const struct restore_run *run, struct err *err)
{
	const unsigned long long present = run->present.counts[SNAPSHOT_KEYS],
	                         saved = run->file.info.counts[SNAPSHOT_KEYS];

	err_set(err, ERR_REFUSED,
	        "%s is not selected automatically, because it %s (keys: %llu in the cluster, %llu in the snapshot)",
	        run->file.shown, run->plan.refusal, present, saved);
	if (run->state.lineage.loss.evidence)
		printed_hint_command(err, cluster_target(run->cluster), "to keep the cluster's data",
		                     "recover --accept-data-loss --yes");
	return source_hint(run->context, run->cluster, "to restore the snapshot anyway", run->file.label, NULL, err);
}

static int make_plan(struct restore_run *run, struct err *err)
{
	run->plan = (struct restore_plan){ 0 };
	if (read_present(run, err) < 0)
		return -1;
	run->plan = restore_plan(&run->state, &run->present, &run->request);
	return run->plan.refusal ? refuse_latest(run, err) : 0;
}

static int read_credentials(struct restore_run *run, struct err *err)
{
	const struct acl_caller caller = caller_of(run);
	const bool reads_acls = run->leader->view.self.acls_enabled != 0 && !run->lacks_token;

	restore_clients_release(&run->clients);
	owner_acls_release(&run->owner_acls);
	if (reads_acls && !access_is_secured(&run->state.set) && access_token(caller.access) &&
	    (run->leader->view.self.acls_enabled > 0 || run->present.counts[SNAPSHOT_TOKENS] > 0) &&
	    owner_acls_read(&caller, &run->saved, &run->owner_acls, err) < 0)
		return err_wrap(err, "cannot determine whether your ACL token would work after the restore");
	run->clients = (struct restore_clients){ .state = &run->state,
		                                 .saved = &run->file.credentials,
		                                 .saved_tokens = &run->saved,
		                                 .reads_acls = reads_acls,
		                                 .access.lacks_token = run->lacks_token,
		                                 .keeps_logins = run->owner_acls.is_reinstalled };
	return restore_clients_read(&caller, &run->clients, err);
}

static void note_tokens(const struct restore_run *run, struct strv *notes)
{
	if (run->leader->view.self.acls_enabled == 0)
		return;
	if (!run->owner_acls.is_reinstalled)
		strv_add(
		    notes,
		    "Unless the plugin has recorded them, ACL tokens that were revoked after the snapshot will work "
		    "again, and newer tokens will stop working.");
	owner_acls_describe(&run->owner_acls, &run->saved, notes);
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

/* Appends the lines as a paragraph, if there are any. Commands are not wrapped. */
static void add_lines(const struct restore_run *run, const struct strv *lines, struct buf *out)
{
	if (lines->count > 0)
		buf_addc(out, '\n');
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		_cleanup_free_ char *shown = str_visible(*line, 0);

		if (str_starts_with(shown, RESTART_COMMAND_INDENT))
			buf_addf(out, "%s\n", shown);
		else
			cmd_add_line(out, &run->context->output_term, shown, "  ");
	}
}

/* Appends the notes about what applications will lose. */
static int add_losses(struct restore_run *run, struct buf *out, struct err *err)
{
	const char *open = snapshot_file_open_warning(&run->file.info, &run->leader->view.self);
	struct acl_caller caller = caller_of(run);
	_cleanup_strv_ struct strv notes = STRV_INIT;

	caller.deadline_ms = clock_sooner(run->deadline_ms, SERVICES_MS);
	run->file.services.is_cut |= !run->file.info.counted;
	if (lost_services_find(&caller, &run->file.services, &notes, err) < 0 || read_credentials(run, err) < 0)
		return -1;
	if (run->present.counts[SNAPSHOT_SESSIONS] > 0)
		strv_add(&notes, "Sessions and locks that are newer than the snapshot will be lost.");
	note_tokens(run, &notes);
	note_leftovers(&run->state, &notes);
	if (open)
		strv_add(&notes, open);
	restore_clients_describe(&run->clients, &notes);
	add_lines(run, &notes, out);
	return 0;
}

static void add_count(struct table *table, bool known, uint64_t count)
{
	if (known)
		table_addf(table, "%" PRIu64, count);
	else
		table_add(table, "?");
}

static void add_datacenter(const struct restore_run *run, struct buf *out)
{
	const char *present = run->leader->view.self.datacenter;
	_cleanup_free_ char *saved = str_visible(run->file.info.datacenter, 0), *line = NULL;

	if (!*saved || str_equal(present, saved))
		return;
	line = present
	           ? xasprintf("Warning: the snapshot is from datacenter %s, but this cluster is datacenter %s. The "
	                       "cluster will get the nodes, services and ACLs of %s.",
	                       saved, present, saved)
	           : xasprintf("The snapshot is from datacenter %s. This cluster's datacenter was not checked.", saved);
	buf_addc(out, '\n');
	cmd_add_line(out, &run->context->output_term, line, "");
}

static void add_other_cluster(const struct restore_run *run, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_free_ char *source =
	    shell_quote(run->file.label ? run->file.label : run->context->words->operands.items[0]);
	_cleanup_free_ char *command = NULL;

	if (!run->clients.access.is_of_other_cluster)
		return;
	command = printed_text(cluster_target(run->cluster), "kubectl consul snapshot restore %s --key-prefix / {set}",
	                       source);
	strv_add(&lines,
	         "Warning: the snapshot is from another cluster, or from an earlier installation. If that cluster "
	         "still exists, its ACL tokens, including its management token, will be valid in both clusters. To "
	         "copy only the keys, run this command instead:");
	strv_addf(&lines, RESTART_COMMAND_INDENT "%s", command);
	add_lines(run, &lines, out);
}

static void add_lacking_token(const struct restore_run *run, struct buf *out)
{
	_cleanup_free_ char *secret = access_secret(&run->state.set, &run->state.owner);

	buf_addc(out, '\n');
	cmd_add_linef(
	    out, &run->context->output_term, "",
	    "Consul does not recognize the token in secret/%s, which can happen after a loss of data or an interrupted "
	    "restore. %s",
	    secret,
	    access_is_secured(&run->state.set)
	        ? "To recreate the token, the plugin will first reset the ACL bootstrap."
	        : "The plugin will first recreate this token as a management token, using a token from the snapshot, "
	          "or by bootstrapping the ACLs if they never were. If neither works, nothing is changed. To "
	          "recreate the agent tokens afterward, upgrade the Helm release, which runs the chart's ACL job "
	          "again.");
}

static void add_undo(const struct restore_run *run, struct buf *out)
{
	const struct term *term = &run->context->output_term;

	buf_addc(out, '\n');
	if (run->plan.undo == UNDO_FILE)
		cmd_add_linef(out, term, "", "The current data will be saved to %s first.",
		              run->options->snapshot_path);
	else if (run->plan.undo == UNDO_NEEDLESS)
		cmd_add_line(out, term,
		             "The cluster has no keys, so no undo copy will be saved. To save a copy first, add "
		             "--snapshot FILE.",
		             "");
	else if (run->plan.undo == UNDO_COPY && !run->copy_failure)
		cmd_add_linef(
		    out, term, "",
		    "An undo copy of the current data will be saved beside the scheduled snapshots first. The "
		    "newest %d copies are kept.",
		    RESTORE_COPIES_MAX);
	else
		cmd_add_linef(out, term, "",
		              "The current data will be lost, because no undo copy can be saved: %s. To save a copy "
		              "first, add --snapshot FILE.",
		              run->copy_failure ? run->copy_failure : "no snapshot schedule was found");
}

static int print_plan(struct restore_run *run, struct err *err)
{
	static const struct table_column columns[] = { { .title = "DATA" },
		                                       { .title = "CLUSTER" },
		                                       { .title = "FILE" } };
	const struct live_counts *present = &run->present;
	const struct snapshot_info *wanted = &run->file.info;
	uint64_t index = (uint64_t)run->leader->view.self.commit_index;
	_cleanup_free_ char *time = snapshot_file_time(wanted, run->state.taken_at);
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_add(table, "saved");
	table_add(table, "now");
	table_add(table, time);
	table_add(table, "index");
	add_count(table, index > 0, index);
	table_addf(table, "%" PRIu64, wanted->index);
	for (enum snapshot_kind kind = 0; kind < SNAPSHOT_KINDS; kind++) {
		if (present->counts[kind] == 0 && wanted->counts[kind] == 0 && kind != SNAPSHOT_KEYS)
			continue;
		table_add(table, snapshot_kind_name(kind));
		add_count(table, present->known[kind], present->counts[kind]);
		add_count(table, wanted->counted, wanted->counts[kind]);
	}
	cmd_add_linef(&out, &run->context->output_term, "",
	              "All data in %s/%s will be replaced with the data in %s:", run->state.namespace_name,
	              run->state.set.name, run->file.shown);
	buf_addc(&out, '\n');
	table_render(table, &run->context->output_term, true, &out);
	add_datacenter(run, &out);
	if (add_losses(run, &out, err) < 0)
		return -1;
	add_other_cluster(run, &out);
	if (run->lacks_token)
		add_lacking_token(run, &out);
	add_undo(run, &out);
	fputs(buf_text(&out), run->context->output);
	fflush(run->context->output);
	return 0;
}

/* ------------------------------------------------------------------------------------------- what is done */

/* Adds the command that finishes the restore to err. A restore of the same snapshot can safely be repeated. */
static int hint_to_go_on(const struct restore_run *run, struct err *err)
{
	return source_hint(run->context, run->cluster, "to finish the restore", run->file.label, WORDS("snapshot"),
	                   err);
}

/*
 * Returns how long the restore may go without progress, or 0 if the user passed --timeout. The limit grows with the
 * snapshot's size, because the leader and each follower load the uploaded data without reporting any progress.
 */
static int64_t idle_ms(const struct restore_run *run)
{
	return run->cluster->idle_ms > 0 ? RESTORE_TIMEOUT_MS + RECONCILE_LOAD_MS(run->file.info.bytes) : 0;
}

static void renew_clock(struct restore_run *run)
{
	run->deadline_ms = clock_later(run->deadline_ms, idle_ms(run));
}

static int send_file(struct restore_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct journal_restore *record = &cluster->journal.run.restore;
	bool in_doubt;

	restore_plan_record(&run->plan, &run->state, &run->file.info, run->copy.name, record);
	if (cluster_write_journal(cluster, err) < 0)
		return err_wrap(err, "nothing was restored: cannot record the restore in the journal");
	run->is_sent = true;
	cmd_notify(run->context, "Restoring %s. Consul verifies the data and replicates it to all servers.",
	           run->file.shown);
	if (restore_send(cluster->client, run->leader, &cluster->access, run->file.fd, run->file.info.bytes,
	                 run->deadline_ms, idle_ms(run), &in_doubt, err) == 0)
		return 0;
	if (!in_doubt) {
		run->is_sent = false;
		replace_string(&record->snapshot, NULL);
		return err_wrap(err, "cannot restore %s", run->file.shown);
	}
	err_wrap(err, "Consul did not confirm the restore of %s, but may already have replaced all data",
	         run->file.shown);
	return hint_to_go_on(run, err);
}

/*
 * Repairs the ACLs and the clients after the restore. The clients are repaired even if the ACL repair fails, because
 * this run is the last chance: it read their tokens before the restore removed them, and a later run cannot read them.
 */
static int repair(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = caller_of(run);
	_cleanup_err_ struct err second = ERR_INIT;
	int status = owner_acls_write(&caller, &run->owner_acls, &run->saved, progress, err);

	run->clients.needs_acl_job = run->needs_acl_job;
	if (status == 0)
		status = restore_repair(caller.client, &run->state, run->leader, &run->cluster->access, progress,
		                        run->deadline_ms, err);
	if (err->kind == ERR_INTERRUPTED ||
	    restore_clients_repair(&caller, &run->clients, progress, status < 0 ? &second : err) < 0)
		return -1;
	if (status < 0 ||
	    schedule_note_restore(run->cluster, &run->file.info, &run->leader->view, run->deadline_ms, err) < 0)
		return -1;
	if (!inventory_first(&run->state.inventory, COMPONENT_AGENT))
		return 0;
	return agents_rejoin(run->cluster, true, progress, err);
}

static int revive_token(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = caller_of(run);

	run->needs_acl_job = run->state.owner.is_chart;
	if (!access_is_secured(&run->state.set))
		return saved_tokens_revive(&caller, &run->saved, err);
	return restore_repair_acls(caller.client, &run->state, &run->cluster->access, progress, run->deadline_ms, err);
}

static int prepare_record(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct acl_caller caller = caller_of(run);

	if (!restore_access_applies(&run->clients.access, run->leader))
		return 0;
	return restore_access_prepare(&caller, &run->state, &run->saved, progress, err);
}

/* A copy that cannot be saved must not prevent a restore, so it only sets run->copy_failure. */
static int save_copy(struct restore_run *run, const struct progress *progress, struct err *err)
{
	const struct undo_request request = { &run->state, run->leader, &run->plan, run->file.stored_name,
		                              run->deadline_ms };

	if (undo_save(run->cluster, &request, progress, &run->copy, err) == 0) {
		fprintf(run->context->output, "undo copy saved: %s\n", run->copy.label);
		fflush(run->context->output);
		return 0;
	}
	if (err->kind == ERR_INTERRUPTED)
		return err_wrap(err, "nothing was restored");
	run->copy_failure = xstrdup(err->message);
	err_release(err);
	return 0;
}

/* Sets *ret_has_changed if the current data cannot be saved as the plan has promised. */
static int save_present(struct restore_run *run, bool *ret_has_changed, struct err *err)
{
	const struct progress progress = plain_progress(run->context, run->cluster);
	const enum restore_undo promised = run->plan.undo;

	if (run->lacks_token && (revive_token(run, &progress, err) < 0 || make_plan(run, err) < 0))
		return err_wrap(err, "cannot restore %s", run->file.shown);
	run->lacks_token = false;
	if (promised == UNDO_COPY && run->plan.undo == UNDO_NEEDLESS)
		progress_notify(&progress, "no undo copy is needed, because the cluster has no keys");
	if (run->plan.undo == UNDO_FILE)
		return save_snapshot_of(run->leader, run->cluster, run->options->snapshot_path, run->deadline_ms,
		                        run->context->output, err);
	if (run->plan.undo != UNDO_COPY || run->copy_failure)
		return 0;
	if (save_copy(run, &progress, err) < 0)
		return -1;
	*ret_has_changed = run->copy_failure;
	return 0;
}

static int restore(struct restore_run *run, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	const struct progress progress = plain_progress(run->context, cluster);
	FILE *output = run->context->output;

	renew_clock(run);
	if (prepare_record(run, &progress, err) < 0)
		return err_wrap(err, "cannot restore %s", run->file.shown);
	if (read_credentials(run, err) < 0 || send_file(run, err) < 0)
		return -1;
	renew_clock(run);
	run->is_restored = true;
	fprintf(output, "snapshot restored: %s\n", run->file.label ? run->file.label : run->file.shown);
	fflush(output);
	if (repair(run, &progress, err) == 0 && cluster_accept_data(cluster, err) == 0) {
		cluster->journal.run.restore.is_finished = true;
		return 0;
	}
	err_wrap(err, "the data was restored, but the repairs after the restore did not finish");
	return hint_to_go_on(run, err);
}

/*
 * Reads the cluster again after the confirmation. Since the plan was shown, the leader may have changed, the cluster
 * may have been recreated, or somebody else may have restored its data.
 */
static int read_again(struct change_run *base, void *context, struct err *err)
{
	struct restore_run *run = context;
	_cleanup_free_ char *uid = xstrdup_null(run->state.set.uid), *last_run = xstrdup_null(run->plan.last_run);
	const bool lacked_token = run->lacks_token, had_loss = run->state.lineage.loss.evidence;

	run->deadline_ms = base->deadline_ms;
	run->lacks_token = false;
	run->request.followed_loss |= had_loss && run->options->yes;
	if (make_plan(run, err) < 0)
		return -1;
	base->has_changed = !str_equal(uid, run->state.set.uid) || lacked_token != run->lacks_token ||
	                    (had_loss && !run->state.lineage.loss.evidence) ||
	                    (run->plan.last_run && !str_equal(last_run, run->plan.last_run));
	return 0;
}

static int approve(struct restore_run *run, int64_t timeout_ms, struct err *err)
{
	const struct change change = { .label = "snapshot restore",
		                       .yes = run->options->yes,
		                       .timeout_ms = timeout_ms };
	_cleanup_(change_end) struct change_run base = CHANGE_RUN_INIT(run->context, &change);

	if (change_begin(&base, err) < 0)
		return -1;
	while (change_approve(&base, read_again, run, err) == 0) {
		if (!base.has_changed && save_present(run, &base.has_changed, err) < 0)
			break;
		if (!base.has_changed)
			return 0;
		if (run->cluster->lease) {
			cluster_unlock(run->cluster);
			cmd_notify(run->context, "Warning: the undo copy could not be saved. This is the new plan:");
		}
		if (print_plan(run, err) < 0)
			break;
	}
	return -1;
}

/*
 * Waits up to HEALTHY_MS for the cluster to become healthy, and prints the result. If the cluster is still unhealthy,
 * the findings explain why.
 */
static int show_health(struct restore_run *run, int *ret_exit_code, struct err *err)
{
	struct poller poller = poller_on(run->cluster, INTERVAL_MS, clock_sooner(run->deadline_ms, HEALTHY_MS));

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
		_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = poller_is_last(&poller);

		if (cluster_observe(run->cluster, OBSERVE_ANY_WORKLOAD | OBSERVE_LOGS, CLUSTER_OBSERVE_MS, &state,
		                    err) < 0)
			return -1;
		assess(&state, &assessment);
		if (is_last || assessment.verdict == VERDICT_HEALTHY) {
			change_print_outcome(run->context, &state);
			*ret_exit_code = health_exit_code(assessment.verdict);
			return 0;
		}
	}
	return -1;
}

static void print_remaining_steps(const struct restore_run *run)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	restore_clients_conclude(&run->clients, &lines);
	add_lines(run, &lines, &out);
	fputs(buf_text(&out), run->context->output);
}

static void print_undo(const struct restore_run *run)
{
	const char *snapshot = run->plan.is_resumed ? run->copy.first_label : run->copy.label;
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *quoted = NULL, *command = NULL;

	if (run->plan.undo == UNDO_FILE && !run->plan.is_resumed)
		snapshot = run->options->snapshot_path;
	if (run->plan.is_resumed && run->copy.label)
		strv_addf(&lines, "The undo copy %s has the data from after the interrupted attempt.", run->copy.label);
	if (snapshot) {
		quoted = shell_quote(snapshot);
		command =
		    printed_text(cluster_target(run->cluster), "kubectl consul snapshot restore %s {set}", quoted);
		strv_addf(&lines,
		          "To undo the restore%s:", run->plan.is_resumed ? ", including the interrupted attempt" : "");
		strv_addf(&lines, RESTART_COMMAND_INDENT "%s", command);
	}
	add_lines(run, &lines, &out);
	fputs(buf_text(&out), run->context->output);
}

/* ------------------------------------------------------------------------------------------------ running */

static int run_steps(struct restore_run *run, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct restore_options *options = run->options;
	int64_t timeout_ms = global_timeout_ms(context->global, RESTORE_TIMEOUT_MS);
	int status;

	if (options->snapshot_path && save_check_path(options->snapshot_path, err) < 0)
		return -1;
	if (options->key_prefixes.count > 0)
		return restore_keys(context, err);
	run->file.visitor =
	    (struct snapshot_visitor){ .kind = SNAPSHOT_TOKENS, .visit = saved_tokens_collect, .context = &run->saved };
	if (source_read(context, true, &run->file, err) < 0)
		return err_wrap(err, "nothing was restored");
	run->request = (struct restore_request){ .snapshot = &run->file.info,
		                                 .is_latest = source_is_latest(context, &run->file),
		                                 .has_own_copy = options->snapshot_path };
	run->deadline_ms = clock_monotonic_ms() + timeout_ms;
	if (connect_open(context, &run->cluster, err) < 0 || make_plan(run, err) < 0 || print_plan(run, err) < 0)
		return -1;
	if (options->dry_run != CHANGE_DRY_RUN_NONE) {
		fputs("dry run: nothing was changed\n", context->output);
		return 0;
	}
	status = approve(run, timeout_ms, err) < 0 ? -1 : restore(run, err);
	cluster_unlock(run->cluster);
	if (status == 0)
		status = show_health(run, ret_exit_code, err);
	if (status == 0)
		schedule_warn_if_off(context, run->cluster);
	if (run->is_restored)
		print_remaining_steps(run);
	if (run->is_sent)
		print_undo(run);
	return status;
}

static int run_restore(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct restore_run run = {
		.context = context,
		.options = context->options,
		.file = SNAPSHOT_FILE_INIT,
		.state = CLUSTER_STATE_INIT,
	};
	int status = run_steps(&run, ret_exit_code, err);

	cluster_state_release(&run.state);
	undo_copy_release(&run.copy);
	free(run.copy_failure);
	restore_clients_release(&run.clients);
	owner_acls_release(&run.owner_acls);
	saved_tokens_release(&run.saved);
	snapshot_file_release(&run.file);
	return status;
}

const struct command cmd_snapshot_restore = {
	.name = "snapshot restore",
	.summary = "Restore all data or selected keys from a snapshot",
	.operands = SOURCE_OPERANDS,
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.is_disruptive = true,
	.options = restore_option_table,
	.options_size = sizeof(struct restore_options),
	.run = run_restore,
};
