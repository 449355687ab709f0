/*
 * Implements `kubectl consul snapshot restore` with --key or --key-prefix. The command shows which keys are missing or
 * differ, asks for confirmation, and writes only those keys.
 */
#include "cmd/common/live_progress.h"
#include "restore.h"
#include "tasks/backup/restore/keys_run.h"
#include "tasks/backup/restore/restore.h"
#include "util/format.h"

/*
 * The plan lists at most this many keys for each status, such as missing or different. A dry run lists all keys. Keys
 * that were locked when the snapshot was saved are always listed in full.
 */
#define NAMES_SHOWN ((size_t)10)

#define REJECTED_HEADING "Rejected by Consul"

static void print_reason(const struct cmd_context *screen, const char *reason)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	cmd_add_linef(&line, &screen->output_term, "    ", "    %s", reason);
	fputs(buf_text(&line), screen->output);
}

static void print_keys(const struct cmd_context *screen, const struct keys_run *run, enum key_status status,
                       const char *heading, size_t most)
{
	const size_t count = keys_count(&run->keys, status);
	FILE *output = screen->output;
	size_t shown = 0;

	if (count > 0)
		fprintf(output, "\n%s (%zu):\n", heading, count);
	ARRAY_FOR_EACH (key, run->keys.items, run->keys.count) {
		_cleanup_free_ char *name = key->status == status && shown++ < most ? str_visible(key->name, 0) : NULL;

		if (name)
			fprintf(output, "  %s\n", name);
		if (name && key->reason)
			print_reason(screen, key->reason);
	}
	if (count > most)
		fprintf(output, "  and %zu more; --dry-run shows all\n", count - most);
}

/* Other keys of the cluster are counted only under a prefix. */
static char *describe_counts(const struct saved_keys *keys)
{
	struct buf text = BUF_TEXT;

	buf_addf(&text, "%zu to write, %zu unchanged", keys_count_to_write(keys), keys_count(keys, KEY_SAME));
	if (keys->prefixes.count > 0)
		buf_addf(&text, ", %zu only in the cluster", keys->only_in_cluster);
	return buf_detach(&text);
}

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct keys_run *run = context;
	const struct saved_keys *keys = &run->keys;
	const struct term *term = &screen->output_term;
	const struct restore_options *options = screen->options;
	const bool is_dry_run = options->dry_run != CHANGE_DRY_RUN_NONE;
	const size_t most = is_dry_run ? SIZE_MAX : NAMES_SHOWN;
	const size_t writes = keys_count_to_write(keys);
	const char *open = restore_open_warning(&run->file.info, &keys->caller.server->view.self);
	_cleanup_free_ char *time = snapshot_file_time(&run->file.info, run->state.taken_at);
	_cleanup_free_ char *selection = keys_describe_selection(keys), *counts = describe_counts(keys);
	_cleanup_buf_ struct buf head = BUF_TEXT, tail = BUF_TEXT;

	(void)asks, (void)err;
	cmd_add_linef(&head, term, "", "%s, saved %s, has %s.", run->file.label ? "The snapshot" : run->file.shown,
	              time, selection);
	fputs(buf_text(&head), screen->output);
	print_keys(screen, run, KEY_WAS_LOCKED, "Skipped, because they were locked when the snapshot was saved",
	           SIZE_MAX);
	print_keys(screen, run, KEY_MISSING, "Missing from the cluster, and will be created", most);
	print_keys(screen, run, KEY_DIFFERS, "Different from the snapshot, and will be overwritten", most);
	print_keys(screen, run, KEY_LOCKED,
	           "Different from the snapshot, but skipped, because they are locked by a session", most);
	if (keys_count(keys, KEY_REJECTED) > 0 && !is_dry_run && writes > 0)
		print_keys(screen, run, KEY_REJECTED, "Skipped, because Consul refused to list them", most);
	cmd_add_linef(&tail, term, "", "%s/%s: %s. No key is deleted.", run->state.namespace_name, run->state.set.name,
	              counts);
	if (open && writes > 0)
		cmd_add_line(&tail, term, open, "");
	fprintf(screen->output, "\n%s", buf_text(&tail));
	return 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	return keys_run_plan(context, ret, err);
}

/* Prints what follows keys_run_execute, whose result is `status`. */
static int report(const struct cmd_context *context, const struct keys_run *run, int status, struct err *err)
{
	const size_t written = keys_count(&run->keys, KEY_WRITTEN);

	if (!run->has_begun)
		return status;
	print_keys(context, run, KEY_CHANGED, "Skipped, because they changed in the cluster during this run", SIZE_MAX);
	print_keys(context, run, KEY_REJECTED, REJECTED_HEADING, SIZE_MAX);
	if (status < 0)
		return source_hint(context, run->cluster, "to resume", run->file.label, "", err);
	fprintf(context->output, "\n%zu key%s restored\n", written, PLURAL(written));
	return keys_check_rejected(&run->keys, err);
}

int restore_keys(const struct cmd_context *context, struct err *err)
{
	const struct restore_options *options = context->options;
	const struct change change = { .label = "snapshot restore",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, RESTORE_TIMEOUT_MS) };
	_cleanup_(keys_run_release) struct keys_run run = KEYS_RUN_INIT;
	const struct change_planner planner = { .context = &run, .plan = make_plan, .show = show_plan };
	_cleanup_(change_end) struct change_run base = CHANGE_RUN_INIT(context, &change);
	struct progress progress = plain_progress(context, NULL);

	if (keys_run_select(&run, &options->keys, &options->key_prefixes, err) < 0)
		return -1;
	if (source_read(context, true, &run.file, err) < 0 || keys_run_check_file(&run, &progress, err) < 0)
		return -1;
	if (change_begin(&base, err) < 0)
		return -1;
	progress.lease = lease_check_of(base.cluster);
	run.cluster = base.cluster;
	run.progress = &progress;
	run.undo_file = options->undo.file;
	run.interrupt_fd = context->interrupt_fd;

	if (change_approve(&base, &planner, err) < 0)
		return -1;
	if (base.may_run)
		return report(context, &run, keys_run_execute(&run, err), err);
	print_keys(context, &run, KEY_REJECTED, REJECTED_HEADING, SIZE_MAX);
	return keys_check_rejected(&run.keys, err);
}
