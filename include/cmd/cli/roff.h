/*
 * cmd/cli/roff.h - generates the man pages. kubectl-consul(1) is generated from the tables of commands and options, and
 * there is one kubectl-consul-PAGE(7) for each page of the manual. This module sends no requests.
 *
 * The output is 7-bit roff that uses only the man(7) macros supported by both groff and mandoc. A build tool
 * (src/man.c) prints the pages. The plugin itself does not contain this code.
 */
#ifndef CMD_CLI_ROFF_H
#define CMD_CLI_ROFF_H

#include "cmd/cli/manual.h"
#include "cmd/cmd.h"
#include "util/buf.h"

/* On an 80-column terminal, man(1) leaves this many columns for text that is not wrapped. */
#define MAN_WIDTH ((size_t)73)

/*
 * man_page appends kubectl-consul(1) to `out`, and man_topic appends the man page for one page of the manual. `version`
 * has the form "0.1.0". `date` is the release date, in the form "2026-11-23".
 */
void man_page(const struct program *program, const char *version, const char *date, struct buf *out);

void man_topic(const struct manual_page *page, const char *version, const char *date, struct buf *out);

/* Appends `text` with the escapes that roff needs to show it literally. */
void man_text(const char *text, struct buf *out);

#endif
