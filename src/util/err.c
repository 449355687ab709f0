#include "util/err.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#undef err_set
#undef err_wrap
#undef err_hint
#undef err_label
#undef err_set_cause

#define PARTS ((size_t)2)

/*
 * Escapes control characters, so that callers do not have to check untrusted names and text. Takes ownership of `text`.
 */
static char *printable(char *text)
{
	replace_string(&text, str_visible(text, 0));
	return text;
}

int err_set(struct err *err, enum err_kind kind, const char *format, ...)
{
	assert(kind != ERR_NONE);
	assert(err->kind == ERR_NONE);
	err->kind = kind;
	err->message = printable(FORMAT_ARGUMENTS(format));
	return -1;
}

int err_wrap(struct err *err, const char *format, ...)
{
	_cleanup_free_ char *context = printable(FORMAT_ARGUMENTS(format));

	assert(err->kind != ERR_NONE);
	replace_string(&err->message, xasprintf("%s: %s", context, err->message));
	return -1;
}

int err_hint(struct err *err, const char *format, ...)
{
	assert(err->kind != ERR_NONE);
	if (!err->hint)
		err->hint = FORMAT_ARGUMENTS(format);
	return -1;
}

int err_add_hint(struct err *err, const char *label, const char *text)
{
	if (!err->hint)
		err->hint = xasprintf("%s: %s", label, text);
	else if (!strstr(err->hint, text))
		replace_string(&err->hint, xasprintf("%s\n%s: %s", err->hint, label, text));
	return -1;
}

int err_label(struct err *err, const char *format, ...)
{
	assert(err->kind != ERR_NONE);
	replace_string(&err->label, printable(FORMAT_ARGUMENTS(format)));
	return -1;
}

int err_set_cause(struct err *err, enum err_cause cause, const char *detail)
{
	assert(err->kind != ERR_NONE);
	err->cause = cause;
	replace_string(&err->detail, xstrdup_null(detail));
	return -1;
}

const struct err *err_with_cause(const struct err *err, enum err_cause cause)
{
	const struct err *found = NULL;

	for (size_t i = 0; err->parts && !found && i < PARTS; i++)
		found = err_with_cause(&err->parts[i], cause);
	return !found && err->cause == cause ? err : found;
}

static struct err *copy_parts(const struct err *first, const struct err *second)
{
	struct err *parts = xcalloc(PARTS, sizeof(*parts));

	err_copy(&parts[0], first);
	err_copy(&parts[1], second);
	return parts;
}

static void free_parts(struct err *parts)
{
	for (size_t i = 0; parts && i < PARTS; i++)
		err_release(&parts[i]);
	free(parts);
}

int err_join(struct err *err, const struct err *first, const struct err *second, const char *message)
{
	struct err *parts = copy_parts(first, second);

	free_parts(err->parts);
	err->parts = parts;
	replace_string(&err->message, str_visible(message, 0));
	return err_set_cause(err, ERR_CAUSE_OTHER, NULL);
}

int err_move(struct err *to, struct err *from)
{
	assert(to->kind == ERR_NONE);
	*to = *from;
	*from = (struct err)ERR_INIT;
	return to->kind == ERR_NONE ? 0 : -1;
}

int err_ignore(struct err *err, enum err_kind kind)
{
	if (err->kind != kind)
		return -1;
	err_release(err);
	return 0;
}

void err_copy(struct err *to, const struct err *from)
{
	assert(to->kind == ERR_NONE);
	to->kind = from->kind;
	to->label = xstrdup_null(from->label);
	to->message = xstrdup_null(from->message);
	to->hint = xstrdup_null(from->hint);
	to->cause = from->cause;
	to->detail = xstrdup_null(from->detail);
	to->parts = from->parts ? copy_parts(&from->parts[0], &from->parts[1]) : NULL;
}

bool err_is_transient(const struct err *err)
{
	return err->kind == ERR_UNREACHABLE || err->kind == ERR_UNAVAILABLE || err->kind == ERR_PROTOCOL ||
	       err->kind == ERR_TIMEOUT;
}

int err_exit_code(const struct err *err)
{
	if (err->kind == ERR_NONE)
		return 0;
	if (err->kind == ERR_REFUSED)
		return 4;
	if (err->kind == ERR_TIMEOUT)
		return 124;
	if (err->kind == ERR_INTERRUPTED)
		return 130;
	return 1;
}

char *err_text(const struct err *err)
{
	const char *label = err->label ? err->label : "error";

	return xasprintf("%s%s%s", label, *label ? ": " : "", err->message ? err->message : "");
}

char *err_reason(int number)
{
	char *reason = xstrdup(strerror(number));

	*reason = (char)tolower((unsigned char)*reason);
	return reason;
}

void err_release(struct err *err)
{
	free(err->label);
	free(err->message);
	free(err->hint);
	free(err->detail);
	free_parts(err->parts);
	*err = (struct err)ERR_INIT;
}
