/* This file wraps prose and shell commands at a given width. */
#include "util/term.h"

#include <ctype.h>

#include "util/mem.h"
#include "util/str.h"

#define CONTINUATION " \\"

/* When a command inside prose is wrapped, its continuation lines are indented by this many additional columns. */
#define COMMAND_INDENT 2

static const char *own_program;

void term_wrap_set_program(const char *name)
{
	own_program = name;
}

static const char *skip_spaces(const char *text)
{
	return text + strspn(text, " ");
}

static size_t width_of(const char *start, const char *end)
{
	_cleanup_free_ char *text = xstrndup(start, (size_t)(end - start));

	return term_text_width(text);
}

/* Returns whether the word at `text` is in `words`. Any character other than a letter, a digit or "-" ends a word. */
static bool starts_with_word(const char *text, const char *const *words)
{
	for (; *words; words++) {
		const size_t length = strlen(*words);

		if (str_starts_with(text, *words) && !isalnum((unsigned char)text[length]) && text[length] != '-')
			return true;
	}
	return false;
}

/* ---------------------------------------------------------------------------------------- shell words */

/* Returns the quote that closes the one at `open`, or NULL if there is none. */
static const char *closing_quote(const char *open)
{
	for (const char *at = open + 1; *at; at++) {
		if (*at == *open)
			return at;
		if (*open == '"' && *at == '\\' && at[1])
			at++;
	}
	return NULL;
}

/* Returns the end of the shell word at `text`. A quote that is never closed is treated as an ordinary character. */
static const char *word_end(const char *text)
{
	for (; *text && *text != ' ' && *text != '\n'; text++) {
		const char *close = *text == '\'' || *text == '"' ? closing_quote(text) : NULL;

		if (close)
			text = close;
		else if (*text == '\\' && text[1] && text[1] != '\n')
			text++;
	}
	return text;
}

static bool is_option(const char *word)
{
	return word[0] == '-' && isalpha((unsigned char)word[word[1] == '-' ? 2 : 1]);
}

static bool is_operator(const char *word)
{
	return *word && strchr("|&<>", *word);
}

/*
 * Returns whether a line break is forbidden between the current word, which spans `word` to `end`, and the word at
 * `next`. This code does not know which options take a value, so it treats the word after any option as its value.
 */
static bool is_bound(const char *word, const char *end, const char *next)
{
	if (str_equal(next, "\\") || str_equal(next, "&&") || str_equal(next, "|") || *word == '#')
		return true;
	if (is_operator(word))
		return true;
	return is_option(word) && !memchr(word, '=', (size_t)(end - word)) && !is_option(next) && !is_operator(next) &&
	       !str_starts_with(next, "-- ");
}

/*
 * Returns the end of the group of words at `text` that must stay on one line. A shell comment is never split, because a
 * backslash cannot continue it on the next line.
 */
static const char *group_end(const char *text)
{
	for (;;) {
		const char *end = *text == '#' ? text + strlen(text) : word_end(text), *next = skip_spaces(end);

		if (!*next || !is_bound(text, end, next))
			return end;
		text = next;
	}
}

/* ------------------------------------------------------------------------------------------- commands */

size_t term_add_command(struct buf *out, const char *command, size_t column, size_t width, const char *indent)
{
	const char *previous_end = command;

	for (const char *group = skip_spaces(command); *group; group = skip_spaces(previous_end)) {
		const char *end = group_end(group);
		const size_t group_width = width_of(group, end);
		const size_t reserved = *skip_spaces(end) ? strlen(CONTINUATION) : 0;
		const bool rest_fits = column + term_text_width(previous_end) <= width;

		if (width > 0 && previous_end > command && !rest_fits &&
		    column + width_of(previous_end, end) + reserved > width) {
			size_t length = strlen(indent);

			/* Reduce the indentation if that makes a long group of words fit on the line. */
			if (group_width + reserved <= width && length > width - group_width - reserved)
				length = width - group_width - reserved;
			buf_addf(out, CONTINUATION "\n%.*s", (int)length, indent);
			column = length;
			previous_end = group;
		}
		buf_addn(out, previous_end, (size_t)(end - previous_end));
		column += width_of(previous_end, end);
		previous_end = end;
	}
	return column;
}

/* Returns the end of the script's next line. A quoted word that contains newlines extends the line. */
static const char *script_line_end(const char *text)
{
	while (*text && *text != '\n')
		text = *text == '#' ? text + strcspn(text, "\n") : skip_spaces(word_end(text));
	return text;
}

/* Returns the delimiter of the here-document that `line` starts as a new string, or NULL if it starts none. */
static char *here_document_delimiter(const char *line)
{
	for (const char *word = skip_spaces(line); *word && *word != '#'; word = skip_spaces(word_end(word))) {
		if (!str_starts_with(word, "<<"))
			continue;
		word += strspn(word, "<-'\" ");
		return xstrndup(word, strcspn(word, "'\" "));
	}
	return NULL;
}

void term_add_script(struct buf *out, const char *script, size_t width)
{
	_cleanup_free_ char *delimiter = NULL;

	while (*script) {
		const char *end = delimiter ? script + strcspn(script, "\n") : script_line_end(script);
		_cleanup_free_ char *line = xstrndup(script, (size_t)(end - script));
		_cleanup_free_ char *indent = xasprintf("%*s", (int)strspn(line, " ") + COMMAND_INDENT, "");

		if (delimiter || strchr(line, '\n'))
			buf_adds(out, line);
		else
			term_add_command(out, line, 0, width, indent);
		buf_addc(out, '\n');
		if (!delimiter)
			delimiter = here_document_delimiter(line);
		else if (str_equal(line, delimiter))
			replace_string(&delimiter, NULL);
		script = end + (*end == '\n');
	}
}

/* --------------------------------------------------------------------------------- commands in prose */

/*
 * Returns whether a shell command starts at `text`. A program's name is not enough: "kubectl get pods" is a command,
 * but "kubectl does not find it" is prose.
 */
static bool is_invocation(const char *text, bool starts_clause)
{
	static const char *const kubectl_verbs[] = {
		"consul",  "annotate", "apply", "auth", "completion", "config", "cordon",       "create", "debug",
		"delete",  "describe", "drain", "edit", "exec",       "get",    "label",        "logs",   "patch",
		"replace", "rollout",  "scale", "set",  "uncordon",   "wait",   "port-forward", NULL
	};
	static const char *const helm_verbs[] = { "get",    "history",   "install", "rollback",
		                                  "status", "uninstall", "upgrade", NULL };
	static const char *const consul_verbs[] = { "acl",     "agent",    "force-leave", "join",
		                                    "keyring", "leave",    "members",     "operator",
		                                    "reload",  "snapshot", NULL };
	static const char *const other_programs[] = { "argocd", "curl", "dig", "flux", "openssl", NULL };
	const char *space = strchr(text, ' ');
	_cleanup_free_ char *program = space ? xstrndup(text, (size_t)(space - text)) : NULL;

	if (!program)
		return false;
	if (str_equal(program, "kubectl"))
		return starts_with_word(space + 1, kubectl_verbs) || is_option(space + 1);
	if (str_equal(program, "helm"))
		return starts_with_word(space + 1, helm_verbs);
	/*
	 * "consul" and the names in other_programs count as commands only at the start of a clause, because they can
	 * also name other things, such as a namespace.
	 */
	if (str_equal(program, "consul") && starts_with_word(space + 1, consul_verbs))
		return starts_clause;
	return str_equal(program, own_program) ? starts_clause || !str_equal(program, "consul")
	                                       : starts_clause && str_is_one_of(program, other_programs);
}

/*
 * Returns true if `text` starts with shell syntax, such as a loop or an assignment. Such a command extends to the end
 * of the line.
 */
static bool is_compound_command(const char *text)
{
	const char *end = word_end(text), *assignment = strstr(text, "=$(");
	const bool is_loop = str_starts_with(text, "for ") && strstr(text, "; do ");
	const bool is_pipeline = str_starts_with(text, "echo ") && strstr(text, " | ");
	const bool is_builtin =
	    str_starts_with(text, "source <(") ||
	    (str_starts_with(text, "export ") && isupper((unsigned char)end[1]) && strchr(text, '='));

	return is_loop || is_pipeline || is_builtin || (assignment && assignment < end);
}

/* Returns the end of the unquoted command at `text`, including the punctuation that ends it. */
static const char *command_end(const char *text)
{
	/* These words continue a sentence after a command, as in "kubectl get pods shows them". */
	static const char *const prose[] = { "and",  "as",    "brings", "by",    "does",  "for",   "goes",   "has",
		                             "if",   "is",    "lets",   "lists", "makes", "or",    "prints", "removes",
		                             "says", "shows", "tell",   "tells", "to",    "waits", NULL };

	for (;;) {
		const char *end = word_end(text), *next = skip_spaces(end);
		const char *after = skip_spaces(word_end(next));
		_cleanup_free_ char *word = xstrndup(next, strcspn(next, " "));
		const bool closes = end[-1] == ')' && !memchr(text, '(', (size_t)(end - text));

		if (*text == '#')
			return text + strlen(text);
		if (!*next || closes || (end - text > 1 && strchr(",;:.", end[-1])) || *next == '(')
			return end;
		/*
		 * A word from `prose` normally ends the command. However, it can also be the name of an object or a
		 * context, so it stays in the command if it follows -n, is the last word, or is followed by an option.
		 */
		if (str_is_one_of(word, prose) && !str_starts_with(text, "-n ") && *after && !is_option(after))
			return end;
		text = next;
	}
}

/*
 * `open` points to an opening quote. Returns the end of the word that contains the closing quote, including any
 * punctuation after that quote. Returns NULL if there is no closing quote.
 */
static const char *quotation_end(const char *open)
{
	const char *close = strchr(open + 1, *open);

	return close ? close + strcspn(close, " ") : NULL;
}

/* This struct describes a piece of a line that is moved to the next line as a whole. */
struct piece {
	const char *end;
	bool is_command;
};

/*
 * Returns the piece that starts at `text`. A piece is a command, a phrase in backquotes, an option with its value, a
 * redirection or a word.
 */
static struct piece next_piece(const char *text, bool starts_clause, size_t room)
{
	const char *inner = text + strspn(text, "<(`\"'"), *end = text + strcspn(text, " ");
	const bool is_quoted = inner > text && strchr("`\"'", inner[-1]);
	const char *quoted_end = is_quoted ? quotation_end(inner - 1) : NULL, *next = skip_spaces(end);

	if (starts_clause && is_compound_command(text))
		return (struct piece){ text + strlen(text), true };
	if (is_invocation(inner, starts_clause || inner > text) && (quoted_end || !is_quoted))
		return (struct piece){ quoted_end ? quoted_end : command_end(text), true };
	if (quoted_end && inner[-1] == '`' && width_of(text, quoted_end) <= room)
		return (struct piece){ quoted_end, false };
	if (str_starts_with(text, "< ") && *next)
		return (struct piece){ word_end(next), false };
	if (is_option(inner) && isalnum((unsigned char)end[-1]) && *next && is_bound(inner, end, next) &&
	    !strchr("(`", *next) && !is_invocation(next, false) && width_of(text, next + strcspn(next, " ")) <= room)
		end = next + strcspn(next, " ");
	return (struct piece){ end, false };
}

/* ---------------------------------------------------------------------------------------------- prose */

struct layout {
	size_t width;
	const char *indent;
	bool finds_commands;
};

static size_t add_embedded_command(struct buf *out, const char *command, size_t column, const struct layout *layout)
{
	_cleanup_free_ char *indent = xasprintf("%*s", (int)column + COMMAND_INDENT, "");
	_cleanup_free_ char *tabbed = xasprintf("\t%s", indent);

	return term_add_command(out, command, column, layout->width, *layout->indent == '\t' ? tabbed : indent);
}

/* Adds one line with its indentation. `continues` is true if the line continues a command after a backslash. */
static void add_line(struct buf *out, const char *line, bool continues, const struct layout *layout)
{
	const size_t margin = strspn(layout->indent, " "), width = layout->width;
	const size_t room = width == 0 ? SIZE_MAX : width > margin ? width - margin : 0;
	size_t column = strspn(line, " ");
	const char *previous_end = NULL;

	buf_addn(out, line, column);
	for (const char *at = line + column; *at; at = skip_spaces(previous_end)) {
		struct piece piece = { at + strcspn(at, continues ? "" : " "), continues };
		_cleanup_free_ char *text = NULL;

		if (layout->finds_commands && !continues)
			piece = next_piece(at, !previous_end || previous_end[-1] == ':', room);
		text = xstrndup(at, (size_t)(piece.end - at));
		if (previous_end && width > 0 && column + 1 + term_text_width(text) > width &&
		    (!piece.is_command || column + 1 > margin)) {
			buf_addf(out, "\n%s", layout->indent);
			column = margin;
		} else if (previous_end) {
			buf_addc(out, ' ');
			column++;
		}
		if (piece.is_command) {
			column = add_embedded_command(out, text, column, layout);
		} else {
			buf_adds(out, text);
			column += term_text_width(text);
		}
		previous_end = piece.end;
	}
}

static void add_lines(struct buf *out, const char *text, const struct layout *layout)
{
	for (bool continues = false;;) {
		const size_t length = strcspn(text, "\n");
		_cleanup_free_ char *line = xstrndup(text, length);

		add_line(out, line, continues, layout);
		if (!text[length])
			return;
		continues = layout->finds_commands && str_ends_with(line, CONTINUATION);
		text += length + 1;
		buf_addc(out, '\n');
		if (*text && *text != '\n')
			buf_adds(out, layout->indent);
	}
}

void term_add_wrapped(struct buf *out, const char *text, size_t width, const char *indent)
{
	add_lines(out, text, &(struct layout){ width, indent, .finds_commands = true });
}

void term_finish_line(struct buf *out, const char *text, size_t column, size_t width, const char *indent)
{
	_cleanup_free_ char *padded = xasprintf("%*s%s", (int)column, "", text);
	_cleanup_buf_ struct buf wrapped = BUF_TEXT;

	term_add_wrapped(&wrapped, padded, width, indent);
	buf_addf(out, "%s\n", buf_text(&wrapped) + column);
}

void term_add_filled(struct buf *out, const char *text, size_t width, const char *indent)
{
	add_lines(out, text, &(struct layout){ width, indent, .finds_commands = false });
}

void term_add_line(struct buf *out, const struct term *term, const char *line, const char *indent)
{
	if (term->width > 0 && term_text_width(line) > term->width)
		term_add_wrapped(out, line, term->width, indent);
	else
		buf_adds(out, line);
	buf_addc(out, '\n');
}
