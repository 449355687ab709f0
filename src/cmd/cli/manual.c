#include "cmd/cli/manual.h"

#include <ctype.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

#define CODE_INDENT "    "
#define COLUMN_GAP  3
#define COLUMNS_MAX 8
/* The last column of a table is at least this wide, even on a narrow terminal. */
#define LAST_COLUMN_MIN 20
/*
 * This character replaces a space at which a line must not be wrapped. It is one column wide, and no page contains it.
 */
#define HELD_BLANK '\x7f'

void manual_print_text(FILE *output, const char *name, const cJSON *values, const char *indent)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	for (const struct manual_page *text = client_texts; text->name; text++)
		if (str_equal(text->name, name))
			template_fill(text->text, values, indent, &out);
	fputs(buf_text(&out), output);
}

char *manual_title(const struct manual_page *page)
{
	return xstrndup(page->text + strlen("# "), strcspn(page->text, "\n") - strlen("# "));
}

char *manual_capitals(const char *text)
{
	char *capitals = xstrdup(text);

	for (char *at = capitals; *at; at++)
		if (*at >= 'a' && *at <= 'z')
			*at = (char)(*at - 'a' + 'A');
	return capitals;
}

/* Returns whether the link that starts at `link` in `text` follows the word "see", or starts a table cell. */
static bool is_bare_reference(const char *text, const char *link)
{
	while (link > text && (link[-1] == ' ' || link[-1] == '\n'))
		link--;
	return link - text >= 3 && (link[-1] == '|' || strncasecmp(link - 3, "see", 3) == 0);
}

char *manual_linked(const struct manual_page *page, const char *before, const char *after)
{
	struct buf out = BUF_TEXT;
	const char *text = page->text, *middle;

	while ((middle = strstr(text, "]("))) {
		const char *open = str_last(text, (size_t)(middle - text), '['), *close = strchr(middle, ')');
		_cleanup_free_ char *target = xstrndup(middle + 2, strcspn(middle + 2, "#)"));
		bool has_anchor = middle[2 + strlen(target)] == '#';
		bool is_page = !strchr(target, '/') && str_ends_with(target, ".md");
		bool only_points = !has_anchor && is_bare_reference(page->text, open);

		buf_addn(&out, text, (size_t)(open - text));
		if (has_anchor && isupper((unsigned char)open[1])) /* The text is the title of a section. */
			buf_addf(&out, "\"%.*s\"", (int)(middle - open - 1), open + 1);
		else if (!is_page || !only_points)
			buf_addn(&out, open + 1, (size_t)(middle - open - 1));
		if (is_page)
			buf_addf(&out, "%s%s%.*s%s%s", only_points ? "" : " (", before,
			         (int)(strlen(target) - strlen(".md")), target, after, only_points ? "" : ")");
		text = close + 1;
	}
	buf_adds(&out, text);
	return buf_detach(&out);
}

/* ------------------------------------------------------------------------------------------- parts */

/* Returns the length of the list marker at the start of `text`, such as "- " or "12. ", or 0 if there is no marker. */
static size_t mark_length(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	if (str_starts_with(text, "- "))
		return 2;
	return digits > 0 && str_starts_with(text + digits, ". ") ? digits + 2 : 0;
}

static enum manual_kind kind_of(const char *text)
{
	if (str_starts_with(text, "# "))
		return MANUAL_TITLE;
	if (str_starts_with(text, "## "))
		return MANUAL_SECTION;
	if (str_starts_with(text, "### "))
		return MANUAL_SUBSECTION;
	if (str_starts_with(text, CODE_INDENT))
		return MANUAL_CODE;
	if (*text == '|')
		return MANUAL_TABLE;
	return mark_length(text) > 0 ? MANUAL_ITEM : MANUAL_PARAGRAPH;
}

/*
 * Returns whether the line at `text` continues the current part of the page, such as a paragraph or a table. `kind` is
 * the kind of that part.
 */
static bool goes_on(enum manual_kind kind, const char *text)
{
	switch (kind) {
	case MANUAL_TITLE:
	case MANUAL_SECTION:
	case MANUAL_SUBSECTION:
		return false;
	case MANUAL_CODE: /* A code block can contain empty lines. */
		return str_starts_with(text + strspn(text, "\n"), CODE_INDENT);
	case MANUAL_TABLE:
		return *text == '|';
	case MANUAL_ITEM:
		return *text == ' ';
	case MANUAL_PARAGRAPH:
		break;
	}
	return *text && *text != '\n';
}

/* Removes the asterisks around emphasized text. Asterisks between backquotes are kept. */
static void remove_emphasis(char *text)
{
	bool is_quoted = false;
	char *to = text;

	while (*text) {
		is_quoted = is_quoted != (*text == '`');
		if (!is_quoted && str_starts_with(text, "**"))
			text += strlen("**");
		else
			*to++ = *text++;
	}
	*to = '\0';
}

bool manual_next(const char **text, struct manual_part *ret_part)
{
	const char *at = *text + strspn(*text, "\n");
	struct buf out = BUF_TEXT;
	bool keeps_lines;

	if (!*at)
		return false;
	ret_part->kind = kind_of(at);
	keeps_lines = ret_part->kind == MANUAL_CODE || ret_part->kind == MANUAL_TABLE;
	if (ret_part->kind == MANUAL_TITLE || ret_part->kind == MANUAL_SECTION || ret_part->kind == MANUAL_SUBSECTION)
		at += strspn(at, "# ");
	do {
		size_t length = strcspn(at, "\n");
		size_t blanks = keeps_lines ? 0 : strspn(at, " ");

		if (!keeps_lines && out.len > 0)
			buf_addc(&out, ' ');
		buf_addf(&out, "%.*s%s", (int)(length - blanks), at + blanks, keeps_lines ? "\n" : "");
		at += length + (at[length] == '\n');
	} while (goes_on(ret_part->kind, at));
	ret_part->text = buf_detach(&out);
	if (!keeps_lines)
		remove_emphasis(ret_part->text);
	*text = at;
	return true;
}

void manual_part_release(struct manual_part *part)
{
	free(part->text);
	part->text = NULL;
}

/* --------------------------------------------------------------------------------------- wrapping */

/*
 * Replaces the spaces between backquotes with HELD_BLANK, so that a command stays on one line when the text is wrapped.
 */
static void hold_blanks(char *text)
{
	bool is_quoted = false;

	for (; *text; text++) {
		is_quoted = is_quoted != (*text == '`');
		if (is_quoted && *text == ' ')
			*text = HELD_BLANK;
	}
}

static void add_unheld(const char *text, struct buf *out)
{
	for (; *text; text++)
		buf_addc(out, *text == HELD_BLANK ? ' ' : *text);
}

/* ------------------------------------------------------------------------------------------ tables */

/* Splits a row into trimmed cells. Backquotes are kept only in the last column, where they set code apart from prose.
 */
static void split_row(const char *line, size_t length, struct strv *cells)
{
	_cleanup_free_ char *copy = xstrndup(line, length);
	_cleanup_strv_ struct strv parts = STRV_INIT;

	hold_blanks(copy);
	strv_split(&parts, copy, '|');
	for (size_t i = 1; i + 1 < parts.count && cells->count < COLUMNS_MAX; i++) {
		char *cell = parts.items[i] + strspn(parts.items[i], " "), *to = cell;
		size_t end = strlen(cell);
		bool is_prose;

		while (end > 0 && cell[end - 1] == ' ')
			end--;
		is_prose = i + 2 == parts.count && (*cell != '`' || strcspn(cell + 1, "`") + 2 < end);
		for (size_t k = 0; k < end; k++)
			if (is_prose || cell[k] != '`')
				*to++ = cell[k];
		*to = '\0';
		strv_add(cells, cell);
	}
}

/* Appends one table row. `widths` has the widths of all columns except the last, which is wrapped at `last_width`. */
static void add_row(const struct strv *cells, const size_t *widths, size_t last_width, struct buf *out)
{
	_cleanup_buf_ struct buf last = BUF_TEXT;
	const char *text;
	size_t start = 0;

	for (size_t i = 0; i + 1 < cells->count; i++) {
		buf_addf(out, "%s%*s", cells->items[i],
		         (int)(widths[i] + COLUMN_GAP - term_text_width(cells->items[i])), "");
		start += widths[i] + COLUMN_GAP;
	}
	term_add_filled(&last, cells->items[cells->count - 1], last_width, "");
	for (text = buf_text(&last); text[strcspn(text, "\n")]; text += strcspn(text, "\n") + 1)
		buf_addf(out, "%.*s\n%*s", (int)strcspn(text, "\n"), text, (int)start, "");
	buf_addf(out, "%s\n", text);
}

void manual_add_table(const char *text, size_t width, struct buf *out)
{
	size_t widths[COLUMNS_MAX] = { 0 }, taken = 0, row = 0;
	_cleanup_buf_ struct buf table = BUF_TEXT;

	for (const char *line = text; *line; line += strcspn(line, "\n") + 1) {
		_cleanup_strv_ struct strv cells = STRV_INIT;

		split_row(line, strcspn(line, "\n"), &cells);
		for (size_t i = 0; i + 1 < cells.count; i++)
			if (term_text_width(cells.items[i]) > widths[i])
				widths[i] = term_text_width(cells.items[i]);
	}
	for (size_t i = 0; i < COLUMNS_MAX; i++)
		taken += widths[i] > 0 ? widths[i] + COLUMN_GAP : 0;
	width = width > taken + LAST_COLUMN_MIN ? width - taken : LAST_COLUMN_MIN;
	for (const char *line = text; *line; line += strcspn(line, "\n") + 1, row++) {
		_cleanup_free_ char *header = row == 0 ? manual_capitals(line) : NULL;
		_cleanup_strv_ struct strv cells = STRV_INIT;

		split_row(header ? header : line, strcspn(line, "\n"), &cells);
		if (row != 1 && cells.count > 0)
			add_row(&cells, widths, width, &table);
	}
	add_unheld(buf_text(&table), out);
}

/* ---------------------------------------------------------------------------------- in a terminal */

static void show_part(const struct manual_part *part, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *text = term_text(term, part->text);
	_cleanup_free_ char *capitals = part->kind == MANUAL_SECTION ? manual_capitals(text) : NULL;
	_cleanup_free_ char *indent = xasprintf("%*s", (int)mark_length(text), "");

	switch (part->kind) {
	case MANUAL_TITLE:
	case MANUAL_SECTION:
	case MANUAL_SUBSECTION:
		term_add_styled(out, term, TERM_BOLD, capitals ? capitals : text);
		buf_addc(out, '\n');
		break;
	case MANUAL_PARAGRAPH:
	case MANUAL_ITEM:
		term_add_wrapped(out, text, term_prose_width(term), indent);
		buf_addc(out, '\n');
		break;
	case MANUAL_CODE:
		buf_adds(out, text);
		break;
	case MANUAL_TABLE:
		manual_add_table(text, term_prose_width(term), out);
		break;
	}
}

void manual_show(const struct manual_page *page, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *linked = manual_linked(page, "`kubectl consul explain ", "`");
	const char *text = linked;
	struct manual_part part;
	enum manual_kind before = MANUAL_TITLE;

	for (bool first = true; manual_next(&text, &part); first = false) {
		if (!first && !(part.kind == MANUAL_ITEM && before == MANUAL_ITEM))
			buf_addc(out, '\n');
		show_part(&part, term, out);
		before = part.kind;
		manual_part_release(&part);
	}
}
