/*
 * tasks/deploy/secrets_only.h - implements --secrets, which splits a cluster's objects into two parts. A GitOps tool
 * syncs the objects that depend only on the values file (--secrets=none). The plugin manages the objects that cannot be
 * recreated from that file (--secrets=only): keys, tokens, the published CA, the PVC with the snapshots, and the
 * snapshots' series.
 */
#ifndef TASKS_DEPLOY_SECRETS_ONLY_H
#define TASKS_DEPLOY_SECRETS_ONLY_H

#include "tasks/deploy/run/run.h"

/*
 * Applies the plugin's part. If the StatefulSet exists and run->waits is set, then waits for the servers and completes
 * their setup. Blocks. The caller releases `round` even after a failure.
 */
int deploy_secrets_only(struct deploy_run *run, struct deploy_round *round, struct err *err)
	__attribute__((warn_unused_result));

#endif
