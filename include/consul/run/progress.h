/*
 * consul/run/progress.h - what long changes have in common (ACLs, certificates, the gossip key): they tell what was done, and
 * stop if the Lease is lost.
 */
#ifndef CONSUL_PROGRESS_H
#define CONSUL_PROGRESS_H

#include "consul/model/cluster_state.h"
#include "util/err.h"

/* The caller of such a change. Borrowed. Both functions may be NULL, and get context. */
struct progress {
	/* One line for each thing that was done. */
	void (*notify)(void *context, const char *line);

	/* Checks the Lease: called before each write, and every few seconds while waiting. -1 ends the change with err. */
	int (*check_lease)(void *context, struct err *err);

	void *context;
};

__attribute__((format(printf, 2, 3))) void progress_notify(const struct progress *progress, const char *format, ...);
int progress_check_lease(const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

#endif
