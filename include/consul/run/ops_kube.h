/*
 * consul/run/ops_kube.h - the real operations of consul/run/ops.h: Kubernetes, and the servers in its pods.
 *
 * Each function blocks for at most: observe and inspect 8 s, check_start 16 s, send 10 s (leave 3 s, since an agent answers
 * only after it has left), set_expect 13 s (kubelets need time to notice it), a copy of registrations 60 s for
 * each exec, each of the others 10 s; and never beyond the cluster's deadline.
 *
 * set_expect applies the ConfigMap as deploy does. ERR_REFUSED: another field manager owns that field.
 *
 * RBAC beyond observe's: patch on statefulsets/scale; patch on configmaps; delete on persistentvolumeclaims, and on
 * pods (rollout); list on events (optional, for explain); and what consul/startcheck/startcheck.h, kube/objects/lease.h,
 * consul/agent/operation.h, consul/run/registration_files.h,
 * consul/agent/crash.h and consul/observe/data_dir.h name.
 */
#ifndef CONSUL_RUN_OPS_KUBE_H
#define CONSUL_RUN_OPS_KUBE_H

#include "consul/observe/cluster.h"
#include "consul/run/ops.h"

/* ret_ops borrows cluster. */
void ops_kube(struct consul_cluster *cluster, struct cluster_ops *ret_ops);

#endif
