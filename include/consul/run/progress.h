/*
 * consul/run/progress.h - defines the callbacks that a caller passes to an operation that changes the cluster. The
 * operation uses them to report progress, and to check the Lease before each write. Examples of such operations are
 * changes to ACLs, certificates or the gossip key, and a restart of the client agents.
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

/*
 * Returns a check that fails if the cluster's Lease was lost. The check succeeds if the command has not locked the
 * cluster. The result borrows `cluster`.
 */
struct lease_check lease_check_of(struct consul_cluster *cluster);
int lease_check(const struct lease_check *lease, struct err *err) __attribute__((warn_unused_result));

struct progress {
	void (*notify)(void *context, const char *line); /* Receives one line for each action. May be NULL. */
	/* Receives one line for each result that belongs on standard output, such as a created object. May be NULL. */
	void (*print)(void *context, const char *line);
	/* Receives an observation, so that the user learns which servers the plugin has discovered. May be NULL. */
	void (*found)(void *context, const struct cluster_state *state);
	void *context;
	struct lease_check lease;
	bool *would_write; /* NULL in a real run. The dry run of tasks/clients/manifests.h stores its result here. */
};

__attribute__((format(printf, 2, 3))) void progress_notify(const struct progress *progress, const char *format, ...);
__attribute__((format(printf, 2, 3))) void progress_print(const struct progress *progress, const char *format, ...);
void progress_found(const struct progress *progress, const struct cluster_state *state);

#endif
