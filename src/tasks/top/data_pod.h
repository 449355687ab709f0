/* data_pod.h - starts a temporary pod that mounts the PVC of a server read-only. */
#ifndef CONSUL_TOP_DATA_POD_H
#define CONSUL_TOP_DATA_POD_H

#include "tasks/backup/storage/temporary_pod.h"

/*
 * Starts the temporary pod. The caller must set pod->cluster first. The PVC is mounted at the same path as in the
 * server's container, so data_dir is valid in both containers. The server does not need to have a pod. Blocks until the
 * temporary pod is running. Fails if the server's data is not on a bound PVC, or if the server's node is not ready.
 */
int data_pod_open(struct temporary_pod *pod, const struct cluster_state *state, const char *server_name,
		  const char *data_dir, struct err *err) __attribute__((warn_unused_result));

#endif
