/* cmd/screen/all_namespaces.h - formats the result of `health -A`. Pure. */
#ifndef CMD_SCREEN_ALL_NAMESPACES_H
#define CMD_SCREEN_ALL_NAMESPACES_H

#include "tasks/report/all_namespaces.h"
#include "util/buf.h"
#include "util/term.h"

/* Appends a table with one row for each cluster. */
void health_all_screen(const struct health_all *all, bool with_header, const struct term *term, struct buf *out);

/*
 * Returns a summary such as "2 clusters: 1 DEGRADED, 1 HEALTHY; DEGRADED a/consul CON107". The caller frees the result.
 */
char *health_all_line(const struct health_all *all) __attribute__((warn_unused_result));

#endif
