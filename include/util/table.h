/*
 * util/table.h - tables in the format of `kubectl get`. Pure.
 *
 * If the terminal is too narrow, the least important columns are shortened, then left out; a row is always one line.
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
	int priority;        /* 0: always shown; the highest number is left out first, from right to left */
	size_t shortest;     /* minimum width when shortened; 0: not shortened */
	bool wide_only;      /* only with -o wide (table_set_wide) */
};

struct table;

/* columns is borrowed. */
struct table *table_new(const struct table_column *columns, size_t column_count) __attribute__((warn_unused_result));
void table_free(struct table *table);

/* Whether to show the wide_only columns. A wide table is not fitted to the terminal, as in kubectl. */
void table_set_wide(struct table *table, bool wide);

/*
 * Adds the next cell, from left to right, row by row; also for columns that are not shown. text is copied and made
 * printable (str_visible); NULL or "" is shown as "<none>".
 */
void table_add(struct table *table, const char *text);
void table_add_styled(struct table *table, enum term_style style, const char *text);
void table_addf(struct table *table, const char *format, ...) __attribute__((format(printf, 2, 3)));

size_t table_row_count(const struct table *table);

/* Adds the lines to out. The last row must be complete (asserted). */
void table_render(const struct table *table, const struct term *term, bool with_header, struct buf *out);

DEFINE_POINTER_CLEANUP(struct table *, table_free)

#define _cleanup_table_ _cleanup_(table_free_pointer)

#endif
