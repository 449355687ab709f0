/*
 * cmd/failover/rounds.h - what failover.c (options, question, report) and rounds.c (the rounds, and what is shown
 * meanwhile) share.
 */
#ifndef CMD_FAILOVER_ROUNDS_H
#define CMD_FAILOVER_ROUNDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/common/change.h"
#include "consul/failover/drill.h"
#include "consul/failover/drill_json.h"
#include "consul/failover/kv_probe.h"
#include "util/err.h"

/* One run of `failover`. */
struct failover {
	struct change_run base;      /* its time limit is that of each round */
	struct drill_options drill;  /* which server, and until when */
	char *agreed;                /* the pod that the user has confirmed, for the first round; NULL: no question was asked */
	int64_t wanted;              /* rounds */
	struct drill_round *rounds;  /* as many; those with a crash come first */
	size_t count;                /* rounds with a crash */
	bool probes;
	struct kv_probe *probe;      /* of the present round; NULL: none */
};

/* Fills drill, so that events are shown on context->messages. drill borrows failover. */
void failover_begin(struct failover *failover, const char *pod);

/* Starts the time limit of the next round. */
void failover_begin_clock(struct failover *failover);

/* Runs all rounds, while the Lease is held. Their results are in rounds, also after a failure. */
int failover_run(struct failover *failover, struct err *err) __attribute__((warn_unused_result));

#endif
