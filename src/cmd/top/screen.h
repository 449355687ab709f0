/* screen.h - the parts of the screen of `top`, and the formatting that they share. All functions are pure. */
#ifndef CMD_TOP_SCREEN_H
#define CMD_TOP_SCREEN_H

#include "cmd/cmd.h"
#include "tasks/top/report.h"
#include "util/table.h"

/* A column of names is never shortened to less than this width. */
#define TOP_NAME_WIDTH_MIN 20

struct top_screen {
	const struct top_report *report;
	const struct term *term;
	bool wide;
	size_t detail_rows; /* the largest number of names that a list shows */
	struct buf *out;
};

void top_render(const struct top_report *report, const struct term *term, bool wide, struct buf *out);

/* Each of these functions appends one table to screen->out, together with any heading and notes. */
void top_add_servers(const struct top_screen *screen);
void top_add_data(const struct top_screen *screen);
void top_add_writes(const struct top_screen *screen);
void top_add_reads(const struct top_screen *screen);

/* Returns a size in the notation of Kubernetes, such as "250Mi" or "1.2Gi", as a new string. */
char *top_quantity_text(uint64_t bytes) __attribute__((warn_unused_result));

/* Returns `count` with thousands separators, such as "270,000", as a new string. */
char *top_count_text(uint64_t count) __attribute__((warn_unused_result));

/* Returns the table label for a key, for a key prefix, or for the remaining keys, as a new string. */
char *top_prefix_label(const struct prefix_row *row) __attribute__((warn_unused_result));

/*
 * Returns a printable copy of `name` that fits beside columns with the total width `other_columns`. A long name loses
 * its middle, because the end of a prefix is what distinguishes it.
 */
char *top_fit_name(const struct top_screen *screen, const char *name, size_t other_columns)
	__attribute__((warn_unused_result));

struct table *top_new_table(const struct top_screen *screen, const struct table_column *columns, size_t count)
	__attribute__((warn_unused_result));

/* Adds a cell to the table, and frees `text`. */
void top_add_cell(struct table *table, enum term_style style, char *text);

#endif
