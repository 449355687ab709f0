/*
 * cmd/screen/failover.h - what users see of a drill: the plan, the events, the result. Pure.
 */
#ifndef CMD_FAILOVER_SCREEN_H
#define CMD_FAILOVER_SCREEN_H

#include <stddef.h>
#include <stdint.h>

#include "consul/failover/drill.h"
#include "consul/failover/drill_json.h"
#include "consul/health/assess.h"
#include "util/buf.h"
#include "util/term.h"

/* The cluster in one line, the server that will crash, and what is left without it. named: --pod, for all rounds. */
void failover_screen_plan(const struct cluster_state *state, const char *pod, bool named, int64_t rounds,
			  const struct term *term, struct buf *out);

/* "round 2: consul-1 (the leader) has crashed"; number 0: there is only one round. New string. */
char *failover_screen_crashed(const struct drill *drill, int64_t number);

/* "+  2.4 s  consul-1 is the new leader". New string. */
char *failover_screen_mark(const struct drill *drill, enum drill_mark_kind kind);

/* The live block: the time since the crash, and the events that are still missing. */
void failover_screen_now(const struct drill *drill, const struct term *term, struct buf *out);

/*
 * The times of one round (unless a terminal has shown them: was_told), or the distribution over several rounds with a
 * crash; how exact they are; the probe's results.
 */
void failover_screen_times(const struct drill_round *rounds, size_t count, bool was_told, const struct term *term,
                           struct buf *out);

/* "no write was served for 2.7 s (41 of 220 failed), …": the result of the probe. New string. */
char *failover_screen_probe(const struct kv_probe_result *probe);

/* After a failure: which server has crashed, when, and which events are missing. Nothing if none has. */
void failover_screen_left(const struct drill *drill, const struct term *term, struct buf *out);

#endif
