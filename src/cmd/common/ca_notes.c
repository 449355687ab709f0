#include "cmd/common/ca_notes.h"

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
