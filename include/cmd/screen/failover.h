/*
 * cmd/screen/failover.h - formats the plan, the events and the result of a failover test. This module sends no
 * requests.
 */
#ifndef CMD_FAILOVER_SCREEN_H
#define CMD_FAILOVER_SCREEN_H

#include <stddef.h>
#include <stdint.h>

#include "tasks/failover/drill.h"
#include "tasks/failover/drill_json.h"
#include "util/buf.h"
#include "util/term.h"

/*
 * Appends the cluster's state, the server that will crash, and the number of voters that remain. `named` is true if
 * --pod selected the same server for all rounds.
 */
void failover_screen_plan(const struct cluster_state *state, const char *pod, bool named, int64_t rounds,
			  const struct term *term, struct buf *out);

/*
 * Returns a new string such as "round 2: consul-1 (the leader) has crashed". If `number` is 0, there is only one round,
 * and the prefix is omitted.
 */
char *failover_screen_crashed(const struct drill *drill, int64_t number);

/* Returns the line for an event as a new string, for example "+  2.4 s  consul-1 is the new leader". */
char *failover_screen_mark(const struct drill *drill, enum drill_mark_kind kind);

/* Appends the progress block, which shows the time since the crash and the events that have not happened yet. */
void failover_screen_now(const struct drill *drill, const struct term *term, struct buf *out);

/*
 * Appends the results: a table of event times, the accuracy of the times, and the results of the read and write probe.
 * For several rounds, the table shows the minimum, median and maximum. For one round, the table is omitted if
 * `was_told` is true, which means that the terminal has already shown the times.
 */
void failover_screen_times(const struct drill_round *rounds, size_t count, bool was_told, const struct term *term,
                           struct buf *out);

/* Returns the probe's result as a new string, for example "no write was served for 2.7 s (41 of 220 failed), …". */
char *failover_screen_probe(const struct kv_probe_result *probe);

/*
 * Appends a summary of a drill that ended with an error: which server crashed, when it crashed, and which recovery
 * events have not been observed yet. Appends nothing if no server was crashed, or if the round has already finished.
 */
void failover_screen_left(const struct drill *drill, const struct term *term, struct buf *out);

#endif
