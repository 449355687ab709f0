/*
 * cmd/cli/manual.h - the manual: the pages src/manual/NAME.md, which the build puts into the program. Pure.
 *
 * The pages use only the following Markdown, so that a terminal and man(1) can also show them:
 *
 *     # Title                   the first line
 *     ## Section
 *     ### Subsection
 *     a paragraph               up to the next empty line
 *     **emphasis**              in a paragraph or an item; shown without the asterisks
 *     - item, 1. item           its further lines are indented
 *         code                  indented by four spaces; kept as it is
 *     | a | table |             with a header, and a line of dashes below that
 *     [scale](scale.md)         another page: shown as the command that prints it
 *     [text](scale.md#section)  a section of another page: shown as the text and that command
 */
#ifndef CMD_CLI_MANUAL_H
#define CMD_CLI_MANUAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "util/template.h"
#include "util/term.h"

struct manual_page {
	const char *name; /* "scale" */
	const char *text; /* Markdown */
};

/* By name, ended by a row whose name is NULL. Made by src/manual/pages.awk. */
extern const struct manual_page manual_pages[];

/* The files of src/cmd/client/texts, likewise; and one of them with its gaps filled (util/template.h). */
extern const struct manual_page client_texts[];
void manual_print_text(FILE *output, const char *name, const cJSON *values, const char *indent);

/* In any case; NULL when there is none. */
const struct manual_page *manual_find(const char *name);

/* The first line without its mark. New string. */
char *manual_title(const struct manual_page *page) __attribute__((warn_unused_result));

/* The page for a terminal. */
void manual_show(const struct manual_page *page, const struct term *term, struct buf *out);

/* ------------------------------------------------------------------------------- for other forms */

enum manual_kind {
	MANUAL_TITLE,
	MANUAL_SECTION,
	MANUAL_SUBSECTION,
	MANUAL_PARAGRAPH,
	MANUAL_ITEM,
	MANUAL_CODE,
	MANUAL_TABLE
};

struct manual_part {
	enum manual_kind kind;
	char *text; /* one line without its mark (an item has it); of code and tables lines, each ended */
};

/* The next part of text, which moves on behind it; false at the end. */
bool manual_next(const char **text, struct manual_part *ret_part);
void manual_part_release(struct manual_part *part);

/*
 * Returns the page's text as a new string, with each link to a page replaced by `before`, the page's name, and `after`.
 * This reference follows the link's text in parentheses. It replaces the text if the link points to a whole page, and
 * follows "see" or starts a table cell. Other links are replaced by their text.
 */
char *manual_linked(const struct manual_page *page, const char *before, const char *after)
    __attribute__((warn_unused_result));

/* A section's title as terminals and man pages have it: in capitals. New string. */
char *manual_capitals(const char *text) __attribute__((warn_unused_result));

/* A table in columns; the last one is wrapped so that lines fit width. */
void manual_add_table(const char *text, size_t width, struct buf *out);

#endif
