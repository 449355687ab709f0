/*
 * util/term.h - the terminal: its size, colours, the width of text, and lines that are redrawn.
 *
 * All text given to these functions must be printable (str_visible), except the escape sequences of term_style, which
 * have no width.
 */
#ifndef UTIL_TERM_H
#define UTIL_TERM_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"

/* Prose is wrapped at this column, or before it on a narrower terminal. */
#define TERM_PROSE_WIDTH 80

struct term_inputs {
	bool is_tty;
	int window_columns;    /* 0: unknown */
	int window_rows;
	const char *columns;   /* $COLUMNS */
	const char *term;      /* $TERM */
	const char *no_color;  /* $NO_COLOR */
	const char *lc_all;    /* of $LC_ALL, $LC_CTYPE and $LANG the first that is not empty counts */
	const char *lc_ctype;
	const char *lang;
};

struct term {
	bool is_tty;
	bool dumb;    /* $TERM is dumb: the cursor cannot be moved, so nothing is redrawn */
	bool color;
	bool utf8;
	size_t width; /* columns; 0: unlimited, because it is not a terminal */
	size_t rows;  /* 0: unknown */
};

/* The width is the window's, else $COLUMNS, else 80. */
struct term term_compute(const struct term_inputs *inputs);

/* The size of the terminal's window; 0 and 0 if fd is not a terminal. */
void term_window(int fd, int *ret_columns, int *ret_rows);

/* TERM_PROSE_WIDTH, or the terminal's width if that is less. */
size_t term_prose_width(const struct term *term);

/* ------------------------------------------------------------------------------------- styles */

enum term_style {
	TERM_PLAIN, TERM_BOLD, TERM_DIM, TERM_RED, TERM_GREEN, TERM_YELLOW, TERM_BLUE, TERM_MAGENTA, TERM_CYAN,
};

/* The escape sequences that begin this style and end all styles; "" without colour. */
const char *term_style(const struct term *term, enum term_style style);
const char *term_reset(const struct term *term);

/* Adds text in this style. */
void term_add_styled(struct buf *out, const struct term *term, enum term_style style, const char *text);

/* --------------------------------------------------------------------------------------- text */

/* The width of text in columns: 2 for a wide character, 0 for a combining one and for escape sequences. */
size_t term_text_width(const char *text);

/* Adds text, cut to width columns with an ellipsis at the end. */
void term_add_cut(struct buf *out, const struct term *term, const char *text, size_t width);

/*
 * Adds text, wrapped at width (0: not wrapped), with indent before all lines except the first. Line breaks in text
 * remain; words that are longer than a line are not broken. A tab in indent has no width.
 */
void term_add_wrapped(struct buf *out, const char *text, size_t width, const char *indent);

/* Adds line and a newline: as it is if it fits the terminal, else wrapped between words. */
void term_add_line(struct buf *out, const struct term *term, const char *line, const char *indent);

/* A copy in the terminal's characters: without UTF-8, "—", "…" and lines of boxes become ASCII, others "?". */
char *term_text(const struct term *term, const char *text) __attribute__((warn_unused_result));

/* The same for text from outside: after str_visible. */
char *term_visible(const struct term *term, const char *text) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------- live block
 * Lines at the bottom of the terminal that are redrawn when they change. The cursor stays at the start of the line
 * below and is never hidden, so that the screen is in order after an interrupt. Lines are wrapped to the window, and
 * cut at its height.
 *
 * If fd is not a terminal, each change is printed as one line: TIMESTAMP SUMMARY.
 */
struct term_live {
	int fd;
	struct term term;
	char *shown;          /* the block on the screen; NULL: none */
	char *summary;        /* of the last line printed */
	size_t *line_widths;  /* of the lines on the screen */
	size_t line_count;
	size_t drawn_width;   /* of the terminal at the last draw */
	size_t drawn_rows;
	bool failed;          /* a write failed because the reader has closed it: all functions do nothing then */
};

void term_live_init(struct term_live *live, int fd, const struct term *term);

/* Updates live->term after a resize. Call it before you render a block. */
void term_live_refresh(struct term_live *live);

/*
 * Shows block (lines that end with newlines) on a terminal; else prints timestamp ("10:04:05") and summary, if the
 * summary has changed.
 */
void term_live_show(struct term_live *live, const char *timestamp, const char *block, const char *summary);

/* Draws the block again if the window has been resized. */
void term_live_redraw(struct term_live *live);

/* Prints a line above the block that remains on the screen; if fd is not a terminal, prints timestamp and line. */
void term_live_log(struct term_live *live, const char *timestamp, const char *line);

/* Removes the block from the screen, so that something else can be printed. */
void term_live_clear(struct term_live *live);

/* Frees the memory; the block remains on the screen. */
void term_live_release(struct term_live *live);

#endif
