/* Source: POSIX.1-2017, Shell Command Language. */
#include "consul/model/settings/shell_parse.h"

#include <ctype.h>
#include <stdbool.h>

#include "util/buf.h"
#include "util/mem.h"

struct reader {
	const char *at;
	shell_script_variable_fn *variable;
	void *context;
	struct shell_script *script;
	struct strv variables; /* The script's assignments, as "NAME=VALUE". */
	struct strv marks;     /* The delimiters of the here-documents that follow this line. */
	struct strv words;     /* The words of the current command. */
	struct buf word;
	size_t expanded;
	bool is_computed; /* The current command uses one of `variables`. */
	bool in_word;     /* A word has started, although it may be empty. */
	bool is_target;   /* the word belongs to a redirection, not to the command */
	bool is_mark;     /* The word is the delimiter of a here-document. */
};

void shell_script_release(struct shell_script *script)
{
	for (size_t i = 0; i < script->count; i++)
		strv_release(&script->commands[i]);
	free(script->commands);
	free(script->is_computed);
	*script = (struct shell_script)SHELL_SCRIPT_INIT;
}

static size_t name_length(const char *text)
{
	size_t length = 0;

	while (isalpha((unsigned char)text[length]) || text[length] == '_' ||
	       (length > 0 && isdigit((unsigned char)text[length])))
		length++;
	return length;
}

/* ---------------------------------------------------------------------------------------- variables */

/* Records the current command's variables if it consists only of assignments, optionally preceded by "export". */
static void take_variables(struct reader *reader)
{
	size_t first = str_equal(reader->words.items[0], "export") ? 1 : 0;

	for (size_t i = first; i < reader->words.count; i++) {
		const char *word = reader->words.items[i];
		size_t length = name_length(word);

		if (length == 0 || word[length] != '=')
			return;
	}
	for (size_t i = first; i < reader->words.count; i++)
		strv_add(&reader->variables, reader->words.items[i]);
}

static const char *value_of(struct reader *reader, const char *name)
{
	size_t length = strlen(name);

	for (size_t i = reader->variables.count; i > 0; i--) {
		const char *set = reader->variables.items[i - 1];

		if (strncmp(set, name, length) == 0 && set[length] == '=') {
			reader->is_computed = true;
			return set + length + 1;
		}
	}
	return reader->variable(reader->context, name);
}

/* --------------------------------------------------------------------------------------------- words */

static void add_text(struct reader *reader, const char *text, size_t length)
{
	reader->in_word = true;
	buf_addn(&reader->word, text, length);
}

static void end_word(struct reader *reader)
{
	if (!reader->in_word)
		return;
	if (reader->is_mark)
		strv_add(&reader->marks, buf_text(&reader->word));
	else if (!reader->is_target)
		strv_add(&reader->words, buf_text(&reader->word));
	buf_clear(&reader->word);
	reader->in_word = reader->is_target = reader->is_mark = false;
}

static void end_command(struct reader *reader)
{
	struct shell_script *script = reader->script;

	end_word(reader);
	if (reader->words.count == 0)
		return;
	take_variables(reader);
	script->is_computed = mem_append_zeroed(script->is_computed, script->count, sizeof(bool));
	script->is_computed[script->count] = reader->is_computed;
	reader->is_computed = false;
	*ARRAY_PUSH(script->commands, script->count) = reader->words;
	reader->words = (struct strv)STRV_INIT;
}

/* ---------------------------------------------------------------------------------------- expansions */

/*
 * Returns the length of the $(…) or ${…} at the start of text, or the length of the whole text if the bracket is not
 * closed. Quotes are ignored.
 */
static size_t bracket_length(const char *text)
{
	char open = text[1], close = open == '(' ? ')' : '}';
	size_t length = 1;
	int depth = 0;

	do {
		depth += (text[length] == open) - (text[length] == close);
		length++;
	} while (depth > 0 && text[length]);
	return length;
}

/*
 * Appends the value of a variable. If it is not quoted, whitespace splits the value into several words, except inside
 * an expansion that was not evaluated.
 */
static void add_value(struct reader *reader, const char *value, bool is_quoted)
{
	for (size_t length; *value; value += length) {
		length = *value == '$' && value[1] && strchr("({", value[1]) ? bracket_length(value) : 1;
		if (!is_quoted && strchr(" \t\n", *value))
			end_word(reader);
		else
			add_text(reader, value, length);
	}
	reader->in_word |= is_quoted;
}

/*
 * Parses "$NAME", "${NAME}" or "${NAME:-otherwise}" at the start of text and returns its length. Returns 0 for any
 * other text.
 */
static size_t variable_length(const char *text, char **ret_name, char **ret_otherwise)
{
	const char *name = text[1] == '{' ? text + 2 : text + 1;
	size_t length = name_length(name), whole;

	*ret_otherwise = NULL;
	if (length == 0)
		return 0;
	if (text[1] == '{') {
		const char *rest = name + length;

		whole = bracket_length(text);
		if (text[whole - 1] != '}')
			return 0;
		if (str_starts_with(rest, ":-") && rest + 2 <= text + whole - 1)
			*ret_otherwise = xstrndup(rest + 2, (size_t)(text + whole - 1 - (rest + 2)));
		else if (*rest != '}')
			return 0;
	} else {
		whole = 1 + length;
	}
	*ret_name = xstrndup(name, length);
	return whole;
}

/* Reads text that begins with a dollar sign. */
static void read_expansion(struct reader *reader, bool is_quoted)
{
	_cleanup_free_ char *name = NULL, *otherwise = NULL;
	size_t length = variable_length(reader->at, &name, &otherwise);
	const char *value = length > 0 ? value_of(reader, name) : NULL;

	if (str_is_empty(value) && otherwise && !strchr(otherwise, '$'))
		value = otherwise;
	if (value && strlen(value) <= SHELL_SCRIPT_EXPANDED_MAX - reader->expanded) {
		reader->expanded += strlen(value);
		add_value(reader, value, is_quoted);
	} else {
		if (length == 0)
			length = reader->at[1] && strchr("({", reader->at[1]) ? bracket_length(reader->at) : 1;
		add_text(reader, reader->at, length);
	}
	reader->at += length;
}

/* Copies a command substitution in backquotes into the word without evaluating it. */
static void read_backquotes(struct reader *reader)
{
	size_t length = 1 + strcspn(reader->at + 1, "`");

	if (reader->at[length])
		length++;
	add_text(reader, reader->at, length);
	reader->at += length;
}

/* ------------------------------------------------------------------------------------------- quotes */

static void read_single_quotes(struct reader *reader)
{
	size_t length = strcspn(reader->at + 1, "'");

	add_text(reader, reader->at + 1, length);
	reader->at += 1 + length;
	if (*reader->at)
		reader->at++;
}

static void read_double_quotes(struct reader *reader)
{
	reader->in_word = true;
	reader->at++;
	while (*reader->at && *reader->at != '"') {
		if (*reader->at == '$') {
			read_expansion(reader, true);
		} else if (*reader->at == '`') {
			read_backquotes(reader);
		} else if (*reader->at == '\\' && reader->at[1] && strchr("$`\"\\\n", reader->at[1])) {
			if (reader->at[1] != '\n')
				add_text(reader, reader->at + 1, 1);
			reader->at += 2;
		} else {
			add_text(reader, reader->at++, 1);
		}
	}
	if (*reader->at)
		reader->at++;
}

static void read_backslash(struct reader *reader)
{
	reader->at++;
	if (*reader->at && *reader->at != '\n')
		add_text(reader, reader->at, 1);
	if (*reader->at)
		reader->at++;
}

/* ------------------------------------------------------------------------------------- redirections */

static bool is_number(const struct buf *word)
{
	return strspn(buf_text(word), "0123456789") == word->len;
}

/*
 * Reads a redirection operator, as in ">FILE", "2>&1" or "<<END". The next word is its target and does not belong to
 * the command.
 */
static void read_redirection(struct reader *reader)
{
	bool is_document = str_starts_with(reader->at, "<<") && !str_starts_with(reader->at, "<<<");

	if (reader->in_word && is_number(&reader->word)) {
		buf_clear(&reader->word);
		reader->in_word = false;
	}
	end_word(reader);
	reader->at += strspn(reader->at, "<>");
	reader->at += strspn(reader->at, is_document ? "-" : "&|");
	reader->at += strspn(reader->at, " \t");
	reader->is_target = true;
	reader->is_mark = is_document;
}

/* Skips the here-documents that follow the line that has just ended. */
static void skip_documents(struct reader *reader)
{
	for (size_t i = 0; i < reader->marks.count; i++) {
		bool is_over = false;

		while (*reader->at && !is_over) {
			const char *line = reader->at + strspn(reader->at, "\t");
			size_t length = strcspn(line, "\n");

			is_over = length == strlen(reader->marks.items[i]) &&
			          strncmp(line, reader->marks.items[i], length) == 0;
			reader->at = line + length + (line[length] == '\n');
		}
	}
	strv_release(&reader->marks);
}

/* ------------------------------------------------------------------------------------------- the text */

static void read_next(struct reader *reader)
{
	char character = *reader->at;

	if (character == '\\') {
		read_backslash(reader);
	} else if (character == '\'') {
		read_single_quotes(reader);
	} else if (character == '"') {
		read_double_quotes(reader);
	} else if (character == '$') {
		read_expansion(reader, false);
	} else if (character == '`') {
		read_backquotes(reader);
	} else if (character == '<' || character == '>') {
		read_redirection(reader);
	} else if (character == '#' && !reader->in_word) {
		reader->at += strcspn(reader->at, "\n");
	} else if (strchr(" \t\r", character)) {
		end_word(reader);
		reader->at++;
	} else if (strchr("\n;&|()", character)) {
		end_command(reader);
		reader->at++;
		if (character == '\n')
			skip_documents(reader);
	} else {
		add_text(reader, reader->at++, 1);
	}
}

void shell_script_read(const char *text, shell_script_variable_fn *variable, void *context, struct shell_script *ret)
{
	struct reader reader = {
		.at = text, .variable = variable, .context = context, .script = ret, .word = BUF_TEXT
	};

	while (*reader.at)
		read_next(&reader);
	end_command(&reader);
	strv_release(&reader.variables);
	strv_release(&reader.marks);
	strv_release(&reader.words);
	buf_release(&reader.word);
}
