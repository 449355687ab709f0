/* Prints the plan of a full restore, and its last lines. */
#include <inttypes.h>

#include "restore.h"
#include "util/format.h"
#include "util/table.h"

/* Appends the lines as a paragraph, if there are any. Commands are not wrapped. */
static void add_lines(const struct cmd_context *context, const struct strv *lines, struct buf *out)
{
	if (lines->count > 0)
		buf_addc(out, '\n');
	ARRAY_FOR_EACH (line, lines->items, lines->count) {
		_cleanup_free_ char *shown = str_visible(*line, 0);

		if (str_starts_with(shown, RESTART_COMMAND_INDENT))
			buf_addf(out, "%s\n", shown);
		else
			cmd_add_line(out, &context->output_term, shown,
			             str_starts_with(shown, RESTORE_ITEM_INDENT) ? "    " : "  ");
	}
}

static void add_count(struct table *table, bool known, uint64_t count)
{
	if (known)
		table_addf(table, "%" PRIu64, count);
	else
		table_add(table, "?");
}

static void add_datacenter(const struct cmd_context *context, const struct restore_run *run, struct buf *out)
{
	const char *present = run->leader->view.self.datacenter;
	_cleanup_free_ char *saved = str_visible(run->file.info.datacenter, 0), *line = NULL;

	if (!*saved || str_equal(present, saved))
		return;
	line = present
	           ? xasprintf("Warning: the snapshot is from datacenter %s, but this cluster is datacenter %s. The "
	                       "cluster will get the nodes and services of %s.",
	                       saved, present, saved)
	           : xasprintf("The snapshot is from datacenter %s. This cluster's datacenter was not checked.", saved);
	buf_addc(out, '\n');
	cmd_add_line(out, &context->output_term, line, "");
}

static void add_lacking_token(const struct cmd_context *context, const struct restore_run *run, struct buf *out)
{
	_cleanup_free_ char *secret = access_secret(&run->state.set, &run->state.owner);

	buf_addc(out, '\n');
	cmd_add_linef(
	    out, &context->output_term, "",
	    "Consul does not recognize the token in secret/%s, which can happen after a loss of data. %s", secret,
	    access_is_secured(&run->state.set)
	        ? "To recreate the token, the plugin will first reset the ACL bootstrap."
	        : "The plugin will first recreate this token as a management token, using a token from the snapshot, "
	          "or by bootstrapping the ACLs if they never were. If neither works, nothing is changed. To "
	          "recreate the agent tokens afterward, upgrade the Helm release, which runs the chart's ACL job "
	          "again.");
}

static char *describe_undo(const struct restore_run *run)
{
	const bool is_counted = !run->target.lacks_token;

	switch (run->plan.undo) {
	case UNDO_FILE:
		return xasprintf("The current data will be saved to %s first.", run->request.undo.file);
	case UNDO_STORAGE:
		return xasprintf(
		    "An undo copy of the current data will be saved beside the scheduled snapshots first%s.",
		    is_counted ? "" : ", unless the cluster has no keys");
	case UNDO_NEEDLESS:
		return xasprintf("%s To save a copy first, add --snapshot FILE.",
		                 is_counted
		                     ? "The cluster has no keys, so no undo copy will be saved."
		                     : "No undo copy will be saved, so the restore stops if the cluster has data.");
	case UNDO_WAIVED:
		return xstrdup("The current data will be lost, because --no-undo saves no copy.");
	case UNDO_IMPOSSIBLE:
		break;
	}
	return NULL;
}

static void add_removals(const struct cmd_context *context, const struct restore_run *run, struct buf *out)
{
	_cleanup_promises_ struct promises removals = { 0 };

	if (run->plan.undo == UNDO_STORAGE)
		undo_promise_removals(&run->target.storage.surplus, run->plan.source, run->plan.unfinished, &removals);
	ARRAY_FOR_EACH (removal, removals.items, removals.count) {
		_cleanup_free_ char *text = xasprintf("Afterward, %s.", removal->text);

		cmd_add_line(out, &context->output_term, text, "");
	}
}

static void add_undo(const struct cmd_context *context, const struct restore_run *run, struct buf *out)
{
	_cleanup_free_ char *text = run->plan.acls.way == ACLS_UNDECIDED ? NULL : describe_undo(run);

	buf_addc(out, '\n');
	if (text)
		cmd_add_line(out, &context->output_term, text, "");
	add_removals(context, run, out);
}

static bool is_acl_kind(enum snapshot_kind kind)
{
	return kind == SNAPSHOT_TOKENS || kind == SNAPSHOT_POLICIES || kind == SNAPSHOT_ROLES;
}

void restore_print_plan(const struct cmd_context *context, const struct restore_run *run, const struct strv *losses)
{
	static const struct table_column columns[] = { { .title = "DATA" },
		                                       { .title = "CLUSTER" },
		                                       { .title = "FILE" } };
	const struct live_counts *present = &run->target.counts;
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
		if (is_acl_kind(kind) && run->plan.acls.way == ACLS_KEPT)
			continue;
		if (present->counts[kind] == 0 && wanted->counts[kind] == 0 && kind != SNAPSHOT_KEYS)
			continue;
		table_add(table, snapshot_kind_name(kind));
		add_count(table, present->known[kind], present->counts[kind]);
		table_addf(table, "%" PRIu64, wanted->counts[kind]);
	}
	cmd_add_linef(&out, &context->output_term, "",
	              "All data in %s/%s will be replaced with the data in %s:", run->state.namespace_name,
	              run->state.set.name, run->file.shown);
	buf_addc(&out, '\n');
	table_render(table, &context->output_term, true, &out);
	add_datacenter(context, run, &out);
	add_lines(context, losses, &out);
	if (run->target.lacks_token)
		add_lacking_token(context, run, &out);
	add_undo(context, run, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}

void restore_print_steps(const struct cmd_context *context, const struct restore_run *run)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	restore_clients_conclude(&run->clients, &lines);
	add_lines(context, &lines, &out);
	fputs(buf_text(&out), context->output);
}

static void add_undo_command(const struct restore_run *run, const char *heading, const char *operand,
                             enum tristate restores_acls, struct strv *lines)
{
	_cleanup_free_ char *words = operand ? unfinished_restore_arguments(operand, restores_acls) : NULL;
	_cleanup_free_ char *command = words ? printed_command(cluster_target(run->cluster), words) : NULL;

	if (!command)
		return;
	strv_add(lines, heading);
	strv_addf(lines, RESTART_COMMAND_INDENT "%s", command);
}

void restore_print_undo(const struct cmd_context *context, const struct restore_run *run)
{
	const struct journal_restore *record = &run->cluster->journal.run.restore;
	const enum tristate acls =
	    record->restores_acls || record->has_acl_option ? tristate_of(record->restores_acls) : TRISTATE_UNSET;
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	add_undo_command(run, "An earlier attempt may also have replaced the data. To return to the time before it:",
	                 record->earlier_undo, record->earlier_restores_acls ? TRISTATE_YES : acls, &lines);
	add_undo_command(run, "To undo the restore:", record->undo, acls, &lines);
	add_lines(context, &lines, &out);
	fputs(buf_text(&out), context->output);
}
