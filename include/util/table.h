/*
 * util/table.h - formats tables like `kubectl get`. Performs no I/O.
 *
 * If the terminal is too narrow, the least important columns are first truncated and then omitted. A row is never
 * wrapped.
 */
#ifndef UTIL_TABLE_H
#define UTIL_TABLE_H

#include <stdbool.h>
#include <stddef.h>

#include "util/buf.h"
#include "util/mem.h"
#include "util/term.h"

struct table_column {
	const char *title;   /* "NAME" */
	/*
	 * If the table is too wide, the column with the highest priority number is omitted first (the rightmost one on
	 * a tie). A column with priority 0 is never omitted.
	 */
	int priority;
	size_t shortest;     /* The minimum width after truncation. 0 disables truncation. */
	bool wide_only;      /* Show the column only with -o wide (table_set_wide). */
};

struct table;

/* Creates an empty table. `columns` is borrowed, and must outlive the table. */
struct table *table_new(const struct table_column *columns, size_t column_count) __attribute__((warn_unused_result));
void table_free(struct table *table);

/* Sets whether the wide_only columns are shown. As in kubectl, a wide table is not fitted to the terminal width. */
void table_set_wide(struct table *table, bool wide);

/*
 * Adds the next cell. Cells are added row by row from left to right, including the cells of hidden columns. The text is
 * copied and escaped (str_visible). NULL and "" are shown as "<none>".
 */
void table_add(struct table *table, const char *text);
void table_add_styled(struct table *table, enum term_style style, const char *text);
void table_addf(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));

size_t table_row_count(const struct table *table);

/* Appends the formatted table to `out`. Asserts that the last row is complete. */
void table_render(const struct table *table, const struct term *term, bool with_header, struct buf *out);

DEFINE_POINTER_CLEANUP(struct table *, table_free)

#define _cleanup_table_ _cleanup_(table_free_pointer)

#endif
