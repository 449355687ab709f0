/* See include/kube/config/printed_command.h. */
#include "kube/config/printed_command.h"

#include <string.h>

#include "util/buf.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#undef where_hint
#undef where_hint_command

#define PROGRAM "kubectl consul"

/* To a format, in which the text must mean itself. */
static void add_literal(struct buf *format, const char *text)
{
	for (; text && *text; text++) {
		if (*text == '%')
			buf_addc(format, '%');
		buf_addc(format, *text);
	}
}

static void add_option(struct buf *format, const char *option, const char *value)
{
	_cleanup_free_ char *word = shell_word(value);

	buf_addf(format, " %s ", option);
	add_literal(format, word);
}

static void add_kubectl_options(struct buf *format, const struct reach *reach)
{
	add_literal(format, reach->options);
	add_literal(format, reach->as_options);
}

static bool skips(const char **at, const char *mark)
{
	if (!str_starts_with(*at, mark))
		return false;
	*at += strlen(mark);
	return true;
}

/* The format without marks. */
static char *expand(struct where where, const char *at)
{
	const struct reach reach = where.reach ? *where.reach : (struct reach){ 0 };
	const char *namespace_name = where.namespace_name ? where.namespace_name : "default";
	struct buf format = BUF_TEXT;

	while (*at) {
		if (skips(&at, " {context}")) {
			add_kubectl_options(&format, &reach);
		} else if (skips(&at, " {admin}")) {
			add_literal(&format, reach.options);
		} else if (skips(&at, " {namespace}")) {
			add_option(&format, "-n", namespace_name);
			add_kubectl_options(&format, &reach);
		} else if (skips(&at, " {set}")) {
			add_option(&format, "-n", namespace_name);
			if (where.set_name && !str_equal(where.set_name, WHERE_DEFAULT_SET))
				add_option(&format, "--name", where.set_name);
			add_kubectl_options(&format, &reach);
			add_literal(&format, reach.plugin_options);
		} else if (skips(&at, " {helm}")) {
			add_option(&format, "-n", namespace_name);
			add_literal(&format, reach.helm_options);
		} else if (reach.program && skips(&at, PROGRAM)) {
			add_literal(&format, reach.program);
		} else {
			buf_addc(&format, *at++);
		}
	}
	return buf_detach(&format);
}

char *where_vtext(struct where where, const char *format, va_list arguments)
{
	_cleanup_free_ char *expanded = expand(where, format);

	/* It has the conversions of format, which the compiler has checked, and no others. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
	return xvasprintf(expanded, arguments);
#pragma GCC diagnostic pop
}

char *where_text(struct where where, const char *format, ...)
{
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = where_vtext(where, format, arguments);
	va_end(arguments);
	return text;
}

char *where_command(struct where where, const char *words)
{
	return where_text(where, "kubectl consul %s {set}", words);
}

int where_hint(struct err *err, struct where where, const char *format, ...)
{
	_cleanup_free_ char *text = NULL;
	va_list arguments;

	va_start(arguments, format);
	text = where_vtext(where, format, arguments);
	va_end(arguments);
	return err_hint(err, "%s", text);
}

int where_hint_command(struct err *err, struct where where, const char *label, const char *words)
{
	_cleanup_free_ char *command = where_command(where, words);

	return err_add_hint(err, label, command);
}
