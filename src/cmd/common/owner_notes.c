#include "cmd/common/owner_notes.h"

#include "consul/model/owners/owner_advice.h"
#include "util/mem.h"

void owner_print(const struct strv *lines, FILE *file, const struct term *term)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	for (size_t i = 0; i < lines->count; i++)
		cmd_add_linef(&out, term, "      ", "note: %s", lines->items[i]);
	fputs(buf_text(&out), file);
	fflush(file);
}

void owner_warn(const struct cmd_context *context, const struct owner *owner)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	if (owner->kind == OWNER_NONE)
		return;
	strv_addf(
	    &lines,
	    "%s owns the StatefulSet and will revert this change; also make the change in the source configuration",
	    owner->title);
	owner_advice_pause(owner, &lines);
	owner_print(&lines, context->messages, &context->messages_term);
}
