/*
 * tasks/uninstall/ops_kube.h - implements struct uninstall_ops with Kubernetes. The operations block until
 * cluster->deadline_ms.
 */
#ifndef TASKS_UNINSTALL_OPS_KUBE_H
#define TASKS_UNINSTALL_OPS_KUBE_H

#include "consul/run/progress.h"
#include "tasks/uninstall/execute.h"

struct uninstall_kube {
	struct consul_cluster *cluster;
	const struct uninstall_plan *plan;
	struct progress progress;
	bool is_brief; /* Report the wait for the pods once, instead of whenever their number changes. */
	void (*deleted)(void *context, const char *kind, const char *name);
	void *context;
};

/* The result borrows `kube`. */
struct uninstall_ops uninstall_ops_kube(struct uninstall_kube *kube);

/* Deletes the released Lease, unless the data is kept and the journal records a loss or unusable PVCs. */
int uninstall_delete_lease(const struct uninstall_kube *kube, struct err *err) __attribute__((warn_unused_result));

#endif
