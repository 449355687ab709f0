/*
 * cmd/cli/manual.h - formats the manual pages (cmd/cli/manual_pages.h). This module sends no requests.
 *
 * The pages use only the following Markdown, so that a terminal and man(1) can also show them:
 *
 *     # Title                   the first line
 *     ## Section
 *     ### Subsection
 *     a paragraph               up to the next empty line
 *     **emphasis**              in a paragraph or an item; shown without the asterisks
 *     - item, 1. item           continuation lines are indented
 *         code                  indented by four spaces; shown unchanged
 *     | a | table |             with a header, and a line of dashes below the header
 *     [scale](scale.md)         another page; shown as the command that prints the page
 *     [text](scale.md#section)  a section of another page; shown as the text and that command
 */
#ifndef CMD_CLI_MANUAL_H
#define CMD_CLI_MANUAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "cmd/cli/manual_pages.h"
#include "util/template.h"
#include "util/term.h"

/*
 * client_texts lists the files in src/cmd/client/texts. Its last row has a NULL name. manual_print_text prints one of
 * these texts, with its placeholders replaced by `values` (see util/template.h).
 */
extern const struct manual_page client_texts[];
void manual_print_text(FILE *output, const char *name, const cJSON *values, const char *indent);

/* Returns the page's title, which is its first line without the leading "# ", as a new string. */
char *manual_title(const struct manual_page *page) __attribute__((warn_unused_result));

/* Appends the page to `out`, formatted for a terminal. */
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
	char *text; /* One line, without a heading's "#" marks. Code and tables keep their newlines. */
};

/* Parses the next part of *text and advances *text past that part. Returns false at the end of the text. */
bool manual_next(const char **text, struct manual_part *ret_part);
void manual_part_release(struct manual_part *part);

/*
 * Returns the page's text as a new string, with its Markdown links replaced by plain text.
 *
 * A link to a page becomes the link's text, followed by a reference in parentheses. The reference consists of `before`,
 * the page's name, and `after`. If a link to a whole page follows "see" or starts a table cell, only the reference
 * remains. For all other links, only the link's text remains.
 */
char *manual_linked(const struct manual_page *page, const char *before, const char *after)
    __attribute__((warn_unused_result));

/* Returns `text` in uppercase as a new string. Terminals and man pages show section titles in uppercase. */
char *manual_capitals(const char *text) __attribute__((warn_unused_result));

/* Appends a Markdown table as aligned columns. The last column is wrapped so that the lines fit in `width`. */
void manual_add_table(const char *text, size_t width, struct buf *out);

#endif
