#include "kube/config/printed_command.h"

#include <string.h>

#include "util/buf.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"

#undef printed_hint
#undef printed_hint_command

#define PROGRAM "kubectl consul"

/* Appends literal text to a printf format, and escapes '%' as "%%". */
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
	_cleanup_free_ char *word = shell_quote(value);

	buf_addf(format, " %s ", option);
	add_literal(format, word);
}

static void add_kubectl_options(struct buf *format, const struct connection_flags *connection)
{
	add_literal(format, connection->options);
	add_literal(format, connection->as_options);
}

static bool skips(const char **at, const char *mark)
{
	if (!str_starts_with(*at, mark))
		return false;
	*at += strlen(mark);
	return true;
}

/* Returns a copy of the format in which the placeholders are replaced with options. */
static char *expand(struct command_target target, const char *at)
{
	const struct connection_flags connection =
	    target.connection ? *target.connection : (struct connection_flags){ 0 };
	const char *namespace_name = target.namespace_name ? target.namespace_name : "default";
	struct buf format = BUF_TEXT;

	while (*at) {
		if (skips(&at, " {context}")) {
			add_kubectl_options(&format, &connection);
		} else if (skips(&at, " {admin}")) {
			add_literal(&format, connection.options);
		} else if (skips(&at, " {namespace}")) {
			add_option(&format, "-n", namespace_name);
			add_kubectl_options(&format, &connection);
		} else if (skips(&at, " {set}")) {
			add_option(&format, "-n", namespace_name);
			if (target.set_name && (target.needs_name || !str_equal(target.set_name, PRINTED_DEFAULT_SET)))
				add_option(&format, "--name", target.set_name);
			add_kubectl_options(&format, &connection);
			add_literal(&format, connection.plugin_options);
		} else if (skips(&at, " {helm}")) {
			add_option(&format, "-n", namespace_name);
			add_literal(&format, connection.helm_options);
		} else if (connection.program && skips(&at, PROGRAM)) {
			add_literal(&format, connection.program);
		} else {
			buf_addc(&format, *at++);
		}
	}
	return buf_detach(&format);
}

char *printed_vtext(struct command_target target, const char *format, va_list arguments)
{
	_cleanup_free_ char *expanded = expand(target, format);

	/*
	 * The expanded format is safe, because it has exactly the conversions of `format`, which the compiler has
	 * checked.
	 */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
	return xvasprintf(expanded, arguments);
#pragma GCC diagnostic pop
}

char *printed_text(struct command_target target, const char *format, ...)
{
	return PRINTED_ARGUMENTS(target, format);
}

/*
 * Returns a pointer to the " -- " separator that ends the options, or to the end of `words` if there is no separator.
 */
static const char *end_of_options(const char *words)
{
	for (bool quoted = false; *words && (quoted || !str_starts_with(words, " -- ")); words++) {
		if (*words == '\'')
			quoted = !quoted;
		else if (*words == '\\' && !quoted && words[1])
			words++;
	}
	return words;
}

char *printed_command(struct command_target target, const char *words)
{
	const char *end = end_of_options(words);

	return printed_text(target, "kubectl consul %.*s {set}%s", (int)(end - words), words, end);
}

int printed_hint(struct err *err, struct command_target target, const char *format, ...)
{
	_cleanup_free_ char *text = PRINTED_ARGUMENTS(target, format);

	return err_hint(err, "%s", text);
}

int printed_hint_command(struct err *err, struct command_target target, const char *label, const char *words)
{
	_cleanup_free_ char *command = printed_command(target, words);

	return err_add_hint(err, label, command);
}
