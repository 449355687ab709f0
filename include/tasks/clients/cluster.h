/* tasks/clients/cluster.h - reads the settings that the clients of a running cluster need. */
#ifndef TASKS_CLIENTS_CLUSTER_H
#define TASKS_CLIENTS_CLUSTER_H

#include "consul/definition/definition.h"

/* All pointers are borrowed. */
struct clients_request {
	struct command_target target;     /* The servers' cluster. */
	const struct key_pair *authority; /* The user's own CA with its key, or NULL. */
	int64_t now_s;
};

/*
 * Reads a running cluster that deploy created, and returns the settings that are currently in effect. The settings
 * borrow from ret_existing. Fails with ERR_REFUSED if another tool has created the cluster.
 */
int clients_read_cluster(struct kube_client *client, const struct clients_request *request, int64_t deadline_ms,
			 struct deploy_existing *ret_existing, struct manifest_settings *ret_settings, struct err *err)
	__attribute__((warn_unused_result));

#endif
