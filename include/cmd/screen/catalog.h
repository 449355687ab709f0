/*
 * cmd/screen/catalog.h - the plan and the result of `reap --services`, `--agents` and `--tokens`. Pure.
 */
#ifndef CMD_SCREEN_CATALOG_H
#define CMD_SCREEN_CATALOG_H

#include "consul/model/catalog/catalog.h"
#include "util/buf.h"
#include "util/term.h"

/* The entries of the kinds that the user has asked for. Borrowed. */
struct entry_list {
	struct catalog_entry **items;
	size_t count;
};

/* "4 service instances and 1 login token", of those with this outcome; "" if there are none. New string. */
char *catalog_screen_counts(const struct entry_list *list, enum entry_outcome outcome) __attribute__((warn_unused_result));

/* A few rows for the services and auth methods with entries that are not alive, or one for each entry; then the reasons. */
void catalog_screen_plan(const struct entry_list *list, bool is_wide, const struct term *term, struct buf *out);

/* For -o json; the caller owns it. */
cJSON *catalog_screen_json(const struct catalog_entry *entry) __attribute__((warn_unused_result));

#endif
