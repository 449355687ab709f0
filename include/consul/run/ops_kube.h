/*
 * consul/run/ops_kube.h - implements consul/run/ops.h for a real Kubernetes cluster and the Consul servers in its pods.
 *
 * No function blocks beyond the cluster's deadline. Each function also has its own timeout:
 *
 *     observe, inspect       8 s
 *     check_start            16 s, plus the requests that check the gossip key
 *     send                   10 s, or 3 s for leave, because an agent responds only after it has left
 *     set_expect             13 s, because kubelets need time to notice the change
 *     read_registrations     8 s for the queries to Consul, 10 s for the Secrets, and 60 s for each exec
 *     save_registrations     60 s for each exec (also for send with STEP_REGISTER)
 *     all others             10 s
 *
 * set_expect applies the ConfigMap in the same way as `deploy`. It fails with ERR_REFUSED if another field manager owns
 * the field, unless a GitOps tool syncs the manifests rendered by `deploy`, in which case the apply is forced.
 *
 * In addition to the RBAC permissions for observing, these are required: patch on statefulsets/scale and configmaps,
 * and delete on persistentvolumeclaims and (for a rollout) pods. explain optionally uses list on events. Further
 * permissions are listed in consul/observe/start/read.h, kube/objects/lease.h, consul/agent/operation.h,
 * consul/run/registration_files.h, consul/agent/crash.h and consul/observe/diagnostics/data_dir.h.
 */
#ifndef CONSUL_RUN_OPS_KUBE_H
#define CONSUL_RUN_OPS_KUBE_H

#include "consul/observe/cluster.h"
#include "consul/run/ops.h"

/* Fills *ret_ops, which borrows `cluster`. */
void ops_kube(struct consul_cluster *cluster, struct cluster_ops *ret_ops);

#endif
