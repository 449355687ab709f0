/* This file implements the live block, a group of lines that is redrawn in place. */
#include "util/term.h"

#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

/* This text replaces the end of a block that is taller than the window. */
#define MORE_LINES "... (%zu more lines)"

/* This is the indentation of the continuation lines of a wrapped line. */
#define WRAP_INDENT "    "

/* This struct collects the lines to draw and their widths. */
struct drawing {
	struct buf text;
	size_t *widths;
	size_t count;
};

void term_live_init(struct term_live *live, int fd, const struct term *term)
{
	*live = (struct term_live){ .fd = fd, .term = *term };
}

static void write_all(struct term_live *live, const char *bytes, size_t count)
{
	live->failed = live->failed || file_write_all(live->fd, bytes, count) < 0;
}

void term_live_refresh(struct term_live *live)
{
	int columns, rows;

	if (!live->term.is_tty)
		return;
	term_window(live->fd, &columns, &rows);
	if (columns > 0)
		live->term.width = (size_t)columns;
	if (rows > 0)
		live->term.rows = (size_t)rows;
}

/*
 * Returns the number of screen rows that the block occupies. If the window has become narrower, the terminal has
 * wrapped the longer lines onto additional rows.
 */
static size_t rows_on_screen(const struct term_live *live)
{
	size_t rows = 0, limit = live->term.rows > 0 ? live->term.rows - 1 : SIZE_MAX;

	for (size_t i = 0; i < live->line_count; i++) {
		size_t width = live->line_widths[i];

		rows += width > live->term.width ? (width + live->term.width - 1) / live->term.width : 1;
	}
	return rows < limit ? rows : limit;
}

/* Appends the escape sequence that moves the cursor to the start of the block. */
static void add_home(struct buf *out, const struct term_live *live)
{
	size_t rows = rows_on_screen(live);

	buf_addc(out, '\r');
	if (rows > 0)
		buf_addf(out, "\033[%zuA", rows);
}

static void add_line(struct drawing *drawing, const struct term_live *live, const char *line)
{
	size_t width = term_text_width(line);

	term_add_cut(&drawing->text, &live->term, line, live->term.width);
	/* Do not erase after a full-width line, because some terminals would erase its last column. */
	buf_adds(&drawing->text, width < live->term.width ? "\033[K\r\n" : "\r\n");
	*ARRAY_PUSH(drawing->widths, drawing->count) = width < live->term.width ? width : live->term.width;
}

/* Returns a copy of the text that uses only characters that the terminal supports, with long lines wrapped. */
static char *fitted(const struct term_live *live, const char *text)
{
	_cleanup_free_ char *shown = term_text(&live->term, text);
	struct buf out = BUF_TEXT;

	for (const char *at = shown; *at;) {
		_cleanup_free_ char *line = str_next_line(&at);

		term_add_line(&out, &live->term, line, WRAP_INDENT);
	}
	return buf_detach(&out);
}

static size_t count_lines(const char *block)
{
	size_t count = 0;

	for (; *block; block++)
		count += *block == '\n';
	return count;
}

static void add_block(struct drawing *drawing, const struct term_live *live, const char *block)
{
	size_t lines = count_lines(block);
	/* One row is reserved for the cursor below the block. */
	size_t limit = live->term.rows > 2 ? live->term.rows - 1 : SIZE_MAX;
	size_t kept = lines <= limit ? lines : limit - 1;

	for (size_t i = 0; i < kept; i++) {
		_cleanup_free_ char *line = str_next_line(&block);

		add_line(drawing, live, line);
	}
	if (kept < lines) {
		_cleanup_free_ char *more = xasprintf(MORE_LINES, lines - kept);

		add_line(drawing, live, more);
	}
}

/* Adds a permanent line, which is not redrawn. */
static void add_log(struct drawing *drawing, const struct term_live *live, const char *line)
{
	_cleanup_free_ char *text = fitted(live, line);

	buf_adds(&drawing->text, "\033[J");
	for (const char *at = text; *at; at++) {
		if (*at == '\n')
			buf_addc(&drawing->text, '\r');
		buf_addc(&drawing->text, *at);
	}
}

/* Redraws the block. If log_line is not NULL, it is first printed above the block, and is never redrawn. */
static void draw(struct term_live *live, const char *log_line, const char *block)
{
	struct drawing drawing = { .text = BUF_TEXT };
	_cleanup_free_ char *text = fitted(live, block);

	add_home(&drawing.text, live);
	/* After a resize, erase the old block first, because the terminal may have rewrapped its long lines. */
	if (live->line_count > 0 && live->drawn_width != live->term.width)
		buf_adds(&drawing.text, "\033[J");
	if (log_line)
		add_log(&drawing, live, log_line);
	add_block(&drawing, live, text);
	buf_adds(&drawing.text, "\033[J");
	write_all(live, buf_text(&drawing.text), drawing.text.len);
	free(live->line_widths);
	live->line_widths = drawing.widths;
	live->line_count = drawing.count;
	live->drawn_width = live->term.width;
	live->drawn_rows = live->term.rows;
	buf_release(&drawing.text);
}

/* Prints one timestamped line, for output that cannot be redrawn. */
static void print_line(struct term_live *live, const char *timestamp, const char *line)
{
	_cleanup_free_ char *text = term_text(&live->term, line);
	_cleanup_free_ char *whole = xasprintf("%s %s\n", timestamp, text);

	write_all(live, whole, strlen(whole));
}

static bool is_resized(const struct term_live *live)
{
	return live->drawn_width != live->term.width || live->drawn_rows != live->term.rows;
}

void term_live_show(struct term_live *live, const char *timestamp, const char *block, const char *summary)
{
	if (!live->term.is_tty || live->term.dumb) {
		if (str_equal(summary, live->summary))
			return;
		replace_string(&live->summary, xstrdup(summary));
		print_line(live, timestamp, summary);
		return;
	}
	term_live_refresh(live);
	if (str_equal(block, live->shown) && !is_resized(live))
		return;
	draw(live, NULL, block);
	replace_string(&live->shown, xstrdup(block));
}

void term_live_redraw(struct term_live *live)
{
	if (!live->shown)
		return;
	term_live_refresh(live);
	if (is_resized(live))
		draw(live, NULL, live->shown);
}

void term_live_log(struct term_live *live, const char *timestamp, const char *line)
{
	if (!live->term.is_tty || live->term.dumb) {
		print_line(live, timestamp, line);
		return;
	}
	term_live_refresh(live);
	draw(live, line, live->shown ? live->shown : "");
}

void term_live_clear(struct term_live *live)
{
	if (!live->term.is_tty || live->term.dumb || live->line_count == 0)
		return;
	term_live_refresh(live);
	draw(live, NULL, "");
	replace_string(&live->shown, NULL);
}

void term_live_release(struct term_live *live)
{
	free(live->shown);
	free(live->summary);
	free(live->line_widths);
	*live = (struct term_live){ .fd = -1 };
}
