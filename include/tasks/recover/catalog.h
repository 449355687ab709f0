/* tasks/recover/catalog.h - lets the agents that were replaced during an outage register in the catalog again. */
#ifndef TASKS_RECOVER_CATALOG_H
#define TASKS_RECOVER_CATALOG_H

#include "consul/observe/cluster.h"
#include "consul/run/progress.h"
#include "util/err.h"

/*
 * Runs catalog_repair (tasks/backup/restore/catalog_repair.h) after all servers have joined. The cluster is already
 * recovered, and a recovery needs neither a token nor a tunnel. The function therefore fails only if it is interrupted
 * or has lost the Lease, and reports other errors to `progress` as a warning.
 */
int recovery_repair_catalog(struct consul_cluster *cluster, const struct progress *progress, struct err *err)
	__attribute__((warn_unused_result));

#endif
