/*
 * consul/run/progress.h - the callbacks that a change gets from its caller, for example a change to ACLs, certificates
 * or the gossip key, or a restart of the client agents. The change uses them to report progress, and to check the Lease
 * before each write.
 */
#ifndef CONSUL_RUN_PROGRESS_H
#define CONSUL_RUN_PROGRESS_H

#include "consul/observe/cluster.h"
#include <stdbool.h>

#include "util/err.h"

/* A zero-initialized struct means that there is no Lease to check. */
struct lease_check {
	int (*check)(void *context, struct err *err); /* Returns -1 if the Lease was lost. */
	void *context;
};

/* Returns a check that verifies the cluster's Lease whenever the Lease is held. The result borrows `cluster`. */
struct lease_check lease_check_of(struct consul_cluster *cluster);
int lease_check(const struct lease_check *lease, struct err *err) __attribute__((warn_unused_result));

struct progress {
	void (*notify)(void *context, const char *line); /* Receives one line for each action. May be NULL. */
	void *context;
	struct lease_check lease;
	bool *would_write; /* NULL in a real run. A dry run sets this flag and stops at its first write. */
};

/* Checks the Lease before a write. In a dry run, sets *would_write and fails instead. */
int progress_before_write(const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

__attribute__((format(printf, 2, 3))) void progress_notify(const struct progress *progress, const char *format, ...);

#endif
