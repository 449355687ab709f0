/* tasks/deploy/addresses.h - finds out how clients reach the cluster, at the end of a deploy. The functions block. */
#ifndef TASKS_DEPLOY_ADDRESSES_H
#define TASKS_DEPLOY_ADDRESSES_H

#include "tasks/deploy/run/run.h"

/*
 * Lists the addresses at which the cluster is reachable from outside Kubernetes (tasks/deploy/want/exposure.h). Adds a
 * sentence to `notes` for each problem found, and for the checks that were not made.
 */
void deploy_find_addresses(const struct deploy_run *run, const struct manifest_settings *settings,
			   struct strv *addresses, struct strv *notes);

/* Asks the leader whether a DNS query has results. Returns TRISTATE_UNSET if that could not be checked. */
enum tristate deploy_ask_dns(const struct deploy_run *run);

#endif
