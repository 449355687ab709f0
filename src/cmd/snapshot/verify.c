/*
 * Implements `kubectl consul snapshot verify`, which restores a snapshot into a temporary server, and compares the
 * server's data with the file.
 */
#include <inttypes.h>

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "source.h"
#include "tasks/backup/restore/rehearsal.h"
#include "util/format.h"
#include "util/table.h"

struct verify_options {
	const char *image;
};

static const struct option verify_option_table[] = {
	OPTION(struct verify_options, image, OPTION_STRING, "image", .value_name = "IMAGE",
	       .help = "Container image of the temporary server, for example the version that you plan to upgrade to. "
	               "Defaults to the servers' image."),
	{ 0 },
};

/* Appends the table that compares the counts. */
static void add_counts(const struct cmd_context *context, const struct snapshot_info *saved,
                       const struct snapshot_info *restored, struct buf *out)
{
	static const struct table_column columns[] = { { .title = "DATA" },
		                                       { .title = "FILE" },
		                                       { .title = "RESTORED" } };
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));

	for (size_t i = 0; i < REHEARSAL_KINDS; i++) {
		table_add(table, snapshot_kind_name(rehearsal_kinds[i]));
		table_addf(table, "%" PRIu64, saved->counts[rehearsal_kinds[i]]);
		table_addf(table, "%" PRIu64, restored->counts[rehearsal_kinds[i]]);
	}
	table_render(table, &context->output_term, true, out);
}

static int report(const struct cmd_context *context, const struct snapshot_file *file,
                  const struct rehearsal *rehearsal, struct err *err)
{
	const struct snapshot_info *saved = &file->info, *restored = &rehearsal->restored;
	const enum rehearsal_result result = rehearsal_compare(saved, rehearsal);
	_cleanup_free_ char *memory = rehearsal->peak_bytes > 0 ? size_text(rehearsal->peak_bytes) : xstrdup("?");
	_cleanup_free_ char *version = str_visible(rehearsal->version ? rehearsal->version : "Consul", 0);
	_cleanup_buf_ struct buf table = BUF_TEXT;

	if (result != REHEARSAL_NOT_COMPARED)
		add_counts(context, saved, restored, &table);
	fprintf(context->output, "%s restored %s\n\ntime     %.1f s, including the transfer\nmemory   %s\n\n%s",
	        version, file->shown, (double)rehearsal->restore_ms / 1000, memory, buf_text(&table));
	fflush(context->output);
	if (result == REHEARSAL_LACKS_DATA)
		return err_set(err, ERR_INVALID, "the restored server has less data than %s", file->shown);
	if (result == REHEARSAL_LACKS_NODES)
		cmd_notify(context,
		           "Warning: the restored server has less data than the file. The temporary server cannot "
		           "reach the nodes listed in the snapshot, so it started to remove them before the data was "
		           "counted. Removing a node also deletes its services and ephemeral keys. The plugin did not "
		           "check whether this explains all of the missing data.");
	else if (restored->counts[SNAPSHOT_SERVICES] == saved->counts[SNAPSHOT_SERVICES] + 1)
		cmd_notify(context, "The additional service instance is the temporary server, which registers itself.");
	else if (result == REHEARSAL_NOT_COMPARED)
		cmd_notify(context, "Warning: the data was not compared, because the plugin cannot parse some of it.");
	return 0;
}

static int run_verify(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_(snapshot_file_release) struct snapshot_file file = SNAPSHOT_FILE_INIT;
	_cleanup_(rehearsal_release) struct rehearsal rehearsal = { 0 };
	const struct verify_options *options = context->options;
	struct consul_cluster *cluster;
	struct progress progress;

	(void)ret_exit_code;
	if (source_read(context, true, &file, err) < 0 || connect_open(context, &cluster, err) < 0)
		return -1;
	progress = plain_progress(context, cluster);
	if (rehearsal_run(cluster, &file, options->image, &progress, &rehearsal, err) < 0)
		return -1;
	return report(context, &file, &rehearsal, err);
}

const struct command cmd_snapshot_verify = {
	.name = "snapshot verify",
	.summary = "Test a restore in a temporary server",
	.operands = SOURCE_OPERANDS,
	.operands_min = 1,
	.operands_max = 1,
	.operand = COMPLETE_FILE,
	.operand_choices = WORDS(SOURCE_LATEST),
	.options = verify_option_table,
	.options_size = sizeof(struct verify_options),
	.run = run_verify,
};
