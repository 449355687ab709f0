/* This file formats errors and other messages for the user. */
#include "cmd/cmd.h"

#include "util/mem.h"
#include "util/str.h"

#define HINT_LABEL  "hint:"
#define HINT_INDENT "      " /* As wide as HINT_LABEL plus one space. */

#define FIELD_INDENT "         " /* As wide as a label of cmd_print_field (8 columns) plus one space. */

/*
 * Appends the rest of a line whose first `columns` columns are already printed. On a terminal, the text is wrapped with
 * term_add_wrapped, and continuation lines start with `indent`.
 */
static void add_line(struct buf *out, const struct term *term, size_t columns, const char *text, const char *indent)
{
	_cleanup_free_ char *shown = term_visible(term, text);

	term_finish_line(out, shown, columns, term->width, indent);
}

void cmd_add_line(struct buf *out, const struct term *term, const char *text, const char *indent)
{
	add_line(out, term, 0, text, indent);
}

void cmd_add_linef(struct buf *out, const struct term *term, const char *indent, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	add_line(out, term, 0, text, indent);
}

void cmd_notify(const struct cmd_context *context, const char *format, ...)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	add_line(&out, &context->messages_term, 0, text, "  ");
	fputs(buf_text(&out), context->messages);
}

void cmd_print(const struct cmd_context *context, const char *format, ...)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	add_line(&out, &context->output_term, 0, text, "  ");
	fputs(buf_text(&out), context->output);
}

void cmd_print_json(const struct cmd_context *context, cJSON *json)
{
	_cleanup_free_ char *text = json_text_pretty(json);

	fputs(text, context->output);
	cJSON_Delete(json);
}

struct cmd_context cmd_divert_output(const struct cmd_context *context, bool is_diverted)
{
	struct cmd_context copy = *context;

	if (is_diverted) {
		copy.output = context->messages;
		copy.output_term = context->messages_term;
	}
	return copy;
}

void cmd_print_field(const struct cmd_context *context, const char *label, const char *format, ...)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	buf_addf(&out, "%-8s ", label);
	add_line(&out, &context->output_term, out.len, text, FIELD_INDENT);
	fputs(buf_text(&out), context->output);
}

void cmd_end_line(const struct cmd_context *context, const struct err *err)
{
	if (err->kind == ERR_INTERRUPTED && context->messages_term.is_tty)
		fputc('\n', context->messages);
}

/* Appends the error's message, with its label (such as "error:") in red. */
static void add_message(const struct err *err, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *text = err_text(err);
	size_t label_length = strlen(text) - strlen(err->message);
	_cleanup_free_ char *label = xstrndup(text, label_length);

	if (label_length > 0)
		term_add_styled(out, term, TERM_RED, label);
	add_line(out, term, label_length, err->message, HINT_INDENT);
}

static void add_hint_line(const char *line, size_t columns, struct buf *out, const struct term *term)
{
	size_t blank = strspn(line, " \t");
	_cleanup_free_ char *indent = xstrndup(line, blank);

	buf_adds(out, indent);
	add_line(out, term, columns + blank, line + blank, HINT_INDENT);
}

void cmd_error_text(const struct err *err, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	add_message(err, term, out);
	if (!err->hint)
		return;
	strv_split(&lines, err->hint, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		size_t columns = err->kind == ERR_USAGE ? 0 : strlen(HINT_INDENT);
		bool last_empty = i > 0 && i + 1 == lines.count && str_is_empty(lines.items[i]);

		if (last_empty && err->kind != ERR_USAGE)
			break;
		if (err->kind != ERR_USAGE && i == 0) {
			term_add_styled(out, term, TERM_BOLD, HINT_LABEL);
			buf_addc(out, ' ');
		} else if (err->kind != ERR_USAGE && *lines.items[i]) {
			buf_adds(out, HINT_INDENT);
		}
		add_hint_line(lines.items[i], columns, out, term);
	}
}
