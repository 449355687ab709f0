/*
 * consul/history/scan.h - extracts the clues from a log that arrives in chunks, in constant memory. Pure.
 *
 * An exported log can mix the lines of several agents, and can have the newest line first.
 */
#ifndef CONSUL_HISTORY_SCAN_H
#define CONSUL_HISTORY_SCAN_H

#include "consul/history/history.h"

struct log_scan;

/* For a live history, `name` is the agent's name. For a file, it is used for the lines that name no pod or host. */
struct log_scan *log_scan_new(struct history *history, const char *name) __attribute__((warn_unused_result));

/* Adds a chunk. The function is a sink (kube/rest/sink.h) whose context is the scan, and never fails. */
int log_scan_feed(void *context, const void *data, size_t length, struct err *err);

/*
 * Ends and frees the scan. A log covers the time from its first to its last line. Each end of `complete` that is not 0
 * extends that period, for a log that is known to have no other lines.
 */
void log_scan_finish(struct log_scan *scan, struct span complete);

/*
 * Like log_scan_finish, and returns true if the file had an entry. The lines of an optional file without one are not
 * counted. A file that was cut off loses its last line, in which a name could be incomplete.
 */
bool log_scan_finish_file(struct log_scan *scan, bool is_cut_off, bool is_optional);

#endif
