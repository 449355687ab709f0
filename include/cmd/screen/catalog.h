/*
 * cmd/screen/catalog.h - formats the plan and the result of `reap --services`, `--agents` and `--tokens`. This module
 * sends no requests.
 */
#ifndef CMD_SCREEN_CATALOG_H
#define CMD_SCREEN_CATALOG_H

#include "consul/plan/reap_catalog.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * Counts the entries that have this outcome, and returns a new string such as "4 service instances and 1 login token".
 * The string is empty if there are no such entries.
 */
char *catalog_screen_counts(const struct entry_list *list, enum entry_outcome outcome) __attribute__((warn_unused_result));

/*
 * Adds a table of entries, followed by the reasons why entries are dead or unknown. With `is_wide`, the table has one
 * row for each entry. Otherwise, it summarizes the services and auth methods that have dead or unknown entries in a few
 * rows.
 */
void catalog_screen_plan(const struct entry_list *list, bool is_wide, const struct term *term, struct buf *out);

/* Adds a line for each outcome of the removal, and for each reason why entries were skipped. */
void catalog_screen_result(const struct entry_list *list, const struct term *term, struct buf *out);

/* Returns the entry as a JSON object for -o json. The caller frees the object. */
cJSON *catalog_screen_json(const struct catalog_entry *entry) __attribute__((warn_unused_result));

#endif
