/*
 * cmd/cli/roff.h - the man pages: kubectl-consul(1), made from the tables of commands and options, and
 * kubectl-consul-PAGE(7) for each page of the manual. Pure.
 *
 * Language: roff with man(7) macros that groff and mandoc both know; 7-bit. The build's own tool prints it (src/man.c); the
 * program does not hold it.
 */
#ifndef CMD_CLI_ROFF_H
#define CMD_CLI_ROFF_H

#include "cmd/cli/manual.h"
#include "cmd/cmd.h"
#include "util/buf.h"

/* Columns that man(1) leaves for text that is not wrapped, of 80. */
#define MAN_WIDTH ((size_t)73)

/* date: "2026-11-23", of the release; version: "0.1.0". */
void man_page(const struct program *program, const char *version, const char *date, struct buf *out);

void man_topic(const struct manual_page *page, const char *version, const char *date, struct buf *out);

/* Appends text so that roff shows it as it stands. */
void man_text(const char *text, struct buf *out);

#endif
