/*
 * consul/run/progress.h - what a change gets from its caller (ACLs, certificates, the gossip key): a way to report what was
 * done, and the Lease to check before each write.
 */
#ifndef CONSUL_RUN_PROGRESS_H
#define CONSUL_RUN_PROGRESS_H

#include "consul/observe/cluster.h"
#include <stdbool.h>

#include "util/err.h"

/* Zeros: there is no Lease. */
struct lease_check {
	int (*check)(void *context, struct err *err); /* -1: it is lost */
	void *context;
};

/* The Lease of this cluster, whenever it is locked. Borrows cluster. */
struct lease_check lease_check_of(struct consul_cluster *cluster);
int lease_check(const struct lease_check *lease, struct err *err) __attribute__((warn_unused_result));

struct progress {
	void (*notify)(void *context, const char *line); /* one line for each thing that was done; may be NULL */
	void *context;
	struct lease_check lease;
	bool *would_write; /* of a dry run, which ends at its first write and sets this; NULL: it is a real run */
};

/* Checks the Lease; in a dry run it fails. */
int progress_before_write(const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

__attribute__((format(printf, 2, 3))) void progress_notify(const struct progress *progress, const char *format, ...);

#endif
