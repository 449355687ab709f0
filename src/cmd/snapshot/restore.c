/* `kubectl consul snapshot restore`: shows what a snapshot would replace, asks, restores it, and repairs what does not
 * fit. */
#include <inttypes.h>

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/choose_server.h"
#include "cmd/common/confirm.h"
#include "cmd/common/connect.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/health.h"
#include "consul/health/assess.h"
#include "consul/snapshot/live_counts.h"
#include "consul/snapshot/restore.h"
#include "file.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

#define TIMEOUT_MS ((int64_t)15 * 60 * 1000)
/* How long the cluster may take to be healthy again: readiness probes, and servers that register again. */
#define HEALTHY_MS  ((int64_t)60 * 1000)
#define INTERVAL_MS ((int64_t)1000)

struct restore_options {
	bool yes;
	const char *backup_path;
	enum change_dry_run dry_run;
};

static const struct option restore_option_table[] = {
	{ .name = "snapshot",
	  .kind = OPTION_STRING,
	  OPTION_AT(struct restore_options, backup_path),
	  .value_name = "FILE",
	  .complete = COMPLETE_FILE,
	  .help = "First save the present data to this file, which must not exist yet." },
	CHANGE_OPTION_YES(struct restore_options, yes),
	{ .name = "dry-run",
	  .kind = OPTION_CHOICE,
	  OPTION_AT(struct restore_options, dry_run),
	  .choices = change_dry_run_choices,
	  .default_text = "none",
	  .bare_text = "client",
	  .wrong_choice = "Invalid dry-run value ($). Must be \"none\" or \"client\".",
	  .help = "Must be \"none\" or \"client\". --dry-run alone means client: only show what would be replaced." },
	{ 0 },
};

struct restoring {
	const struct cmd_context *context;
	const struct restore_options *options;
	struct handle *handle;
	struct snapshot_file file;
	struct snapshot snapshot; /* before the restore */
	const struct server *leader;
	struct census present;
	bool lacks_token; /* Consul does not know the token of our Secret */
	int64_t deadline_ms;
};

/* ----------------------------------------------------------------------------------------- what there is */

static int check_leader(const struct restoring *restoring, struct err *err)
{
	if (restoring->leader->view.self.role == RAFT_LEADER)
		return 0;
	err_set(err, ERR_UNAVAILABLE, "no server is the leader, and only the leader can restore a snapshot");
	return where_hint_command(err, handle_where(restoring->handle), "to see why", "health");
}

/*
 * The census needs the same way and nearly the same rights as the restore: what would stop that shows before the plan.
 * Servers that refuse the token may not tell who leads.
 */
static int look(struct restoring *restoring, struct err *err)
{
	const struct access *access = &restoring->handle->access;
	bool token_unknown;

	snapshot_release(&restoring->snapshot);
	if (pick_server_for_user(restoring->context, NULL, &restoring->snapshot, &restoring->leader, err) < 0 ||
	    (restoring->leader->view.self_known && check_leader(restoring, err) < 0))
		return -1;
	if (census_take(restoring->handle->client, restoring->leader, access, restoring->deadline_ms,
	                &restoring->present, &token_unknown, err) == 0)
		return check_leader(restoring, err);
	if (restoring->lacks_token || !token_unknown || access->given || !access->found ||
	    !access_is_secured(&restoring->snapshot.set))
		return -1;
	restoring->lacks_token = true;
	err_release(err);
	return 0;
}

static void add_count(struct table *table, bool known, uint64_t count)
{
	if (known)
		table_addf(table, "%" PRIu64, count);
	else
		table_add(table, "?");
}

static void print_plan(const struct restoring *restoring)
{
	static const struct table_column columns[] = { { .title = "DATA" },
		                                       { .title = "CLUSTER" },
		                                       { .title = "FILE" } };
	const struct census *present = &restoring->present;
	const struct backup_info *wanted = &restoring->file.info;
	uint64_t index = (uint64_t)restoring->leader->view.self.commit_index;
	_cleanup_free_ char *time = snapshot_file_time(wanted, restoring->snapshot.taken_at);
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	table_add(table, "saved");
	table_add(table, "now");
	table_add(table, time);
	table_add(table, "index");
	add_count(table, index > 0, index);
	table_addf(table, "%" PRIu64, wanted->index);
	for (enum backup_kind kind = 0; kind < BACKUP_KINDS; kind++) {
		if (present->counts[kind] == 0 && wanted->counts[kind] == 0 && kind != BACKUP_KEYS)
			continue;
		table_add(table, backup_kind_name(kind));
		add_count(table, present->known[kind], present->counts[kind]);
		add_count(table, wanted->counted, wanted->counts[kind]);
	}
	buf_addf(&out, "All data of %s/%s will be replaced by that of %s:\n\n", restoring->snapshot.namespace_name,
	         restoring->snapshot.set.name, restoring->file.shown);
	table_render(table, &restoring->context->output_term, true, &out);
	if (restoring->lacks_token)
		buf_addf(&out,
		         "\nConsul does not know the token in secret/%s-acl-bootstrap, as after an\n"
		         "interrupted restore. The ACL bootstrap is reset first, to create it again.\n",
		         restoring->snapshot.set.name);
	if (restoring->options->backup_path)
		buf_addf(&out, "\nThe present data is saved to %s first.\n", restoring->options->backup_path);
	else
		buf_adds(&out, "\nThe present data is lost then. --snapshot FILE saves a copy first.\n");
	fputs(buf_text(&out), restoring->context->output);
	fflush(restoring->context->output);
}

/* ------------------------------------------------------------------------------------------- what is done */

static void tell_line(void *context, const char *line)
{
	const struct restoring *restoring = context;

	cmd_tell(restoring->context, "%s", line);
}

/* The same command does all that is left, since a restore can be repeated. */
static int hint_to_go_on(const struct restoring *restoring, struct err *err)
{
	const struct restore_options *options = restoring->options;
	_cleanup_free_ char *file = shell_word(restoring->context->words->operands.items[0]);
	_cleanup_free_ char *words = xasprintf("snapshot restore %s%s", file, options->yes ? " --yes" : "");

	return where_hint_command(err, handle_where(restoring->handle), "to finish it", words);
}

/* After the last byte, Consul and each follower load the data, and show no progress. 0: the user has given a time. */
static int64_t idle_ms(const struct restoring *restoring)
{
	return restoring->handle->idle_ms > 0 ? TIMEOUT_MS + ACT_LOAD_MS(restoring->file.info.bytes) : 0;
}

static void renew_clock(struct restoring *restoring)
{
	restoring->deadline_ms = clock_later(restoring->deadline_ms, idle_ms(restoring));
}

static int send_file(struct restoring *restoring, struct err *err)
{
	struct handle *handle = restoring->handle;
	bool in_doubt;

	cmd_tell(restoring->context, "Restoring %s. Consul checks the data, and gives it to all servers.",
	         restoring->file.shown);
	if (restore_send(handle->client, restoring->leader, &handle->access, restoring->file.fd,
	                 restoring->file.info.bytes, restoring->deadline_ms, idle_ms(restoring), &in_doubt, err) == 0)
		return 0;
	if (!in_doubt)
		return err_wrap(err, "cannot restore %s", restoring->file.shown);
	err_wrap(err, "Consul has not confirmed the restore of %s, but may have replaced all data by it",
	         restoring->file.shown);
	return hint_to_go_on(restoring, err);
}

static int restore(struct restoring *restoring, struct err *err)
{
	struct handle *handle = restoring->handle;
	const struct progress progress = { .tell = tell_line, .context = restoring };
	FILE *output = restoring->context->output;

	if (restoring->lacks_token && (restore_mend_acls(handle->client, &restoring->snapshot, &handle->access,
	                                                 &progress, restoring->deadline_ms, err) < 0 ||
	                               look(restoring, err) < 0))
		return err_wrap(err, "cannot restore %s", restoring->file.shown);
	if (restoring->options->backup_path &&
	    save_snapshot_of(restoring->leader, handle, restoring->options->backup_path, restoring->deadline_ms, output,
	                     err) < 0)
		return -1;
	renew_clock(restoring);
	if (handle_check_lock(handle, err) < 0 || send_file(restoring, err) < 0)
		return -1;
	renew_clock(restoring);
	fprintf(output, "snapshot restored: %s\n", restoring->file.shown);
	fflush(output);
	if (restore_mend(handle->client, &restoring->snapshot, restoring->leader, &handle->access, &progress,
	                 restoring->deadline_ms, err) == 0)
		return 0;
	err_wrap(err, "the data is restored, but does not fit the servers yet");
	return hint_to_go_on(restoring, err);
}

/* No other run may change the cluster meanwhile. */
static int restore_with_lease(struct restoring *restoring, struct err *err)
{
	int status =
	    connect_lock(restoring->context, restoring->handle, "snapshot restore", NULL, restoring->deadline_ms, err);

	if (status == 0)
		status = restore(restoring, err);
	handle_unlock(restoring->handle);
	return status;
}

/* Until the cluster is healthy, or has had its time: then the findings say what is wrong. */
static int show_health(struct restoring *restoring, int *ret_exit_code, struct err *err)
{
	int64_t until_ms = clock_sooner(restoring->deadline_ms, HEALTHY_MS);
	enum verdict verdict = VERDICT_UNKNOWN;

	for (;;) {
		struct snapshot snapshot = SNAPSHOT_INIT;
		struct assessment assessment = ASSESSMENT_INIT;
		bool is_last = clock_monotonic_ms() + INTERVAL_MS >= until_ms;
		int status;

		status = handle_observe(restoring->handle, OBSERVE_ANY_WORKLOAD | OBSERVE_LOGS, HANDLE_OBSERVE_MS,
		                        &snapshot, err);
		if (status == 0) {
			assess(&snapshot, &assessment);
			verdict = assessment.verdict;
			is_last |= verdict == VERDICT_HEALTHY;
		}
		if (status == 0 && is_last)
			change_print_outcome(restoring->context, &snapshot);
		assessment_release(&assessment);
		snapshot_release(&snapshot);
		if (status < 0)
			return -1;
		if (is_last)
			break;
		if (handle_sleep(restoring->handle, INTERVAL_MS, err) < 0)
			return -1;
	}
	*ret_exit_code = health_exit_code(verdict);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ running */

static int run(struct restoring *restoring, int *ret_exit_code, struct err *err)
{
	const struct cmd_context *context = restoring->context;
	const struct restore_options *options = restoring->options;
	int64_t timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS);

	if (options->backup_path && save_check_path(options->backup_path, err) < 0)
		return -1;
	if (snapshot_file_read(context, context->words->operands.items[0], true, &restoring->file, err) < 0)
		return -1;
	restoring->deadline_ms = clock_monotonic_ms() + timeout_ms;
	if (connect_open(context, &restoring->handle, err) < 0 || look(restoring, err) < 0)
		return -1;
	print_plan(restoring);
	if (options->dry_run != CHANGE_DRY_RUN_NONE)
		return 0;
	if (!options->yes && confirm(context, clock_monotonic_ms() + timeout_ms, err) < 0)
		return -1;
	restoring->deadline_ms = clock_monotonic_ms() + timeout_ms;
	if (restore_with_lease(restoring, err) < 0)
		return -1;
	return show_health(restoring, ret_exit_code, err);
}

static int run_restore(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	struct restoring restoring = {
		.context = context,
		.options = context->options,
		.file = SNAPSHOT_FILE_INIT,
		.snapshot = SNAPSHOT_INIT,
	};
	int status = run(&restoring, ret_exit_code, err);

	snapshot_release(&restoring.snapshot);
	snapshot_file_release(&restoring.file);
	return status;
}

const struct command cmd_snapshot_restore = {
	.name = "snapshot restore",
	.summary = "Replace Consul's data by that of a snapshot",
	.operands = "FILE|-",
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.description = "Replaces all data of the cluster by that of a snapshot, also of another cluster. First shows "
	               "what the cluster and "
	               "the file have; then you are asked. The cluster needs a leader, and the file goes through a "
	               "tunnel (pods/portforward), also with --via exec. If a run is interrupted, run it again.\n\n"
	               "ACL tokens are those of the snapshot afterwards. If it does not know the tokens in the Secrets "
	               "that `deploy` "
	               "made, they are created again; the others stay. Gossip key and certificates are not in a "
	               "snapshot, and do not "
	               "change.\n\n"
	               "Exit codes as of health. Without --timeout, it goes on while data is sent; then Consul has 15m "
	               "to load it, and more for a large file.",
	.examples = "# What would be replaced?\n"
	            "kubectl consul snapshot restore -n consul consul.snap --dry-run\n"
	            "\n"
	            "# Restore it, with a copy of the present data\n"
	            "kubectl consul snapshot restore -n consul consul.snap --snapshot before.snap",
	.options = restore_option_table,
	.options_size = sizeof(struct restore_options),
	.run = run_restore,
};
