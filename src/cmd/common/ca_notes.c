#include "cmd/common/ca_notes.h"

void ca_notes_warn_of_gaps(const struct cmd_context *context, const struct cluster_state *state)
{
	_cleanup_strv_ struct strv gaps = STRV_INIT;

	inventory_describe_gaps(&state->inventory, &gaps);
	ARRAY_FOR_EACH (gap, gaps.items, gaps.count)
		cmd_notify(context, "Warning: %s", *gap);
}

void ca_notes_print(const struct cmd_context *context, const char *heading, const struct strv *lines)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (lines->count == 0)
		return;
	cmd_add_line(&out, &context->output_term, heading, "");
	ARRAY_FOR_EACH (line, lines->items, lines->count)
		cmd_add_linef(&out, &context->output_term, "     ", "  %s", *line);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}
