/*
 * util/term.h - handles the terminal's size and colors, measures and wraps text, and redraws lines in place.
 *
 * All text that is passed to these functions must be printable (str_visible). The only exception is the escape
 * sequences from term_style, which have zero width.
 */
#ifndef UTIL_TERM_H
#define UTIL_TERM_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"

/* Prose is wrapped at this column, or at the terminal's width if the terminal is narrower. */
#define TERM_PROSE_WIDTH 80

struct term_inputs {
	bool is_tty;
	int window_columns;    /* 0 if the size is unknown. */
	int window_rows;
	const char *columns;   /* $COLUMNS */
	const char *term;      /* $TERM */
	const char *no_color;  /* $NO_COLOR */
	const char *lc_all;    /* The first non-empty value of $LC_ALL, $LC_CTYPE and $LANG is used. */
	const char *lc_ctype;
	const char *lang;
};

struct term {
	bool is_tty;
	bool dumb;    /* True if $TERM is "dumb". The cursor cannot be moved, so nothing is redrawn. */
	bool color;
	bool utf8;
	size_t width; /* The width in columns, or 0 (unlimited) if the output is not a terminal. */
	size_t rows;  /* 0 if the height is unknown. */
};

/*
 * Determines the terminal's capabilities. The width is taken from the window size, or otherwise from $COLUMNS, and
 * defaults to 80.
 */
struct term term_compute(const struct term_inputs *inputs);

/* Reads the size of the terminal window. Both results are 0 if fd is not a terminal. */
void term_window(int fd, int *ret_columns, int *ret_rows);

/* Returns TERM_PROSE_WIDTH, or the terminal's width if that is smaller. */
size_t term_prose_width(const struct term *term);

/* ------------------------------------------------------------------------------------- styles */

enum term_style {
	TERM_PLAIN, TERM_BOLD, TERM_DIM, TERM_RED, TERM_GREEN, TERM_YELLOW, TERM_BLUE, TERM_MAGENTA, TERM_CYAN,
};

/*
 * term_style returns the escape sequence that starts a style, and term_reset returns the sequence that ends all styles.
 * Both return "" if color is disabled.
 */
const char *term_style(const struct term *term, enum term_style style);
const char *term_reset(const struct term *term);

/* Adds text in this style. */
void term_add_styled(struct buf *out, const struct term *term, enum term_style style, const char *text);

/* --------------------------------------------------------------------------------------- text */

/*
 * Returns the width of the text in columns. A wide character has the width 2. Combining characters and escape sequences
 * have the width 0.
 */
size_t term_text_width(const char *text);

/* Appends the text. If it is wider than `width` columns, it is truncated and ends with an ellipsis. */
void term_add_cut(struct buf *out, const struct term *term, const char *text, size_t width);

/*
 * Appends `text`, wrapped between words at `width`, or unwrapped if `width` is 0. Every line except the first starts
 * with `indent`, in which a tab has no width. Newlines in the text are kept, and words are never broken.
 *
 * A shell command in the text, such as "kubectl logs web -n shop", remains ready to paste: it moves to the next line as
 * a whole, and is continued as in term_add_command if it is still too long. In prose, an option stays with the next
 * word, and a phrase in backquotes stays on one line.
 */
void term_add_wrapped(struct buf *out, const char *text, size_t width, const char *indent);

/* Works like term_add_wrapped for the rest of a line whose first `column` columns are filled, and ends the line. */
void term_finish_line(struct buf *out, const char *text, size_t column, size_t width, const char *indent);

/* Works like term_add_wrapped, but may break a line at any space, even inside a command. */
void term_add_filled(struct buf *out, const char *text, size_t width, const char *indent);

/*
 * Appends a one-line shell command that starts at `column`, and returns the column at which it ends. If the command
 * does not fit in `width` (0 means unlimited), lines end with a backslash and continue after `indent`. A line never
 * ends inside quotes or a comment, or between an option and its value, even if the line is then wider than `width`.
 */
size_t term_add_command(struct buf *out, const char *command, size_t column, size_t width, const char *indent);

/*
 * Appends each line of a shell script with term_add_command, followed by a newline. Here-documents and quoted words
 * that span several lines are left unchanged.
 */
void term_add_script(struct buf *out, const char *script, size_t width);

/* Makes term_add_wrapped recognize commands that start with `name`, if the plugin was renamed. Borrows `name`. */
void term_wrap_set_program(const char *name);

/* Appends the line and a newline. If the line does not fit the terminal, it is wrapped with term_add_wrapped. */
void term_add_line(struct buf *out, const struct term *term, const char *line, const char *indent);

/*
 * Returns a copy of the text that the terminal can display. Without UTF-8 support, characters such as "—", "…" and
 * box-drawing lines are replaced with ASCII equivalents, and other non-ASCII characters with "?".
 */
char *term_text(const struct term *term, const char *text) __attribute__((warn_unused_result));

/* Works like term_text, but first escapes untrusted text with str_visible. */
char *term_visible(const struct term *term, const char *text) __attribute__((warn_unused_result));

/* ---------------------------------------------------------------------------------- live block
 * A live block is a group of lines at the bottom of the terminal that is redrawn when it changes. The cursor stays at
 * the start of the line below the block and is never hidden, so that the terminal remains usable after an interrupt.
 * Lines are wrapped to the window's width, and the block is truncated to the window's height.
 *
 * If fd is not a terminal, or is a dumb terminal, each change is printed as one line of the form "TIMESTAMP SUMMARY".
 */
struct term_live {
	int fd;
	struct term term;
	char *shown;          /* The block that is on the screen, or NULL. */
	char *summary;        /* The summary that was last printed. */
	size_t *line_widths;  /* The width of each line on the screen. */
	size_t line_count;
	size_t drawn_width;   /* The terminal's width when the block was last drawn. */
	size_t drawn_rows;
	bool failed;          /* True after a write failed, as it does on a closed pipe. Nothing more is written. */
};

void term_live_init(struct term_live *live, int fd, const struct term *term);

/* Updates live->term after a resize. Call it before you render a block. */
void term_live_refresh(struct term_live *live);

/*
 * Displays `block`, in which each line must end with a newline. If the output cannot be redrawn (a pipe, a file or a
 * dumb terminal), prints the timestamp (such as "10:04:05") and `summary` instead, but only when the summary has
 * changed.
 */
void term_live_show(struct term_live *live, const char *timestamp, const char *block, const char *summary);

/* Draws the block again if the window has been resized. */
void term_live_redraw(struct term_live *live);

/*
 * Prints a permanent line above the block. If the output cannot be redrawn (a pipe, a file or a dumb terminal), prints
 * the line with the timestamp in front.
 */
void term_live_log(struct term_live *live, const char *timestamp, const char *line);

/* Removes the block from the screen, so that something else can be printed. */
void term_live_clear(struct term_live *live);

/* Frees the memory, and leaves the block on the screen. */
void term_live_release(struct term_live *live);

#endif
