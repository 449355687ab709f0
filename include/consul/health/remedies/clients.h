/*
 * consul/health/remedies/clients.h - helpers for the findings about client workloads (see
 * consul/model/inventory/inventory.h), and the commands that those findings suggest. This module sends no requests.
 */
#ifndef CONSUL_HEALTH_REMEDIES_CLIENTS_H
#define CONSUL_HEALTH_REMEDIES_CLIENTS_H

#include "consul/health/diagnosis.h"

/* Records that the finding is about this workload, such as "daemonset/agents". Both strings are borrowed from the state. */
void finding_set_workload(struct finding *finding, const char *namespace_name, const char *name);

/* Returns the first finding of this kind about the workload, or NULL. The result is valid until a finding is added. */
struct finding *finding_of_workload(const struct diagnosis *diagnosis, enum finding_id kind, const char *namespace_name,
				    const char *name);

/*
 * Suggests the command that replaces the workload's pods. Does nothing unless `kubectl rollout restart` accepts the
 * workload.
 */
void remedy_restart_workload(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
			     struct finding *finding);

/*
 * Suggests printing a log of the pod. The log of a failing container is preferred, then the log of a running Consul
 * agent, and then the pod's log if the pod runs a controller. If none of these applies, suggests describing the pod.
 */
void remedy_inspect_client(const struct client_pod *pod, struct finding *finding);

/* Suggests `health --from`, which checks why the application in this pod cannot use Consul. */
void remedy_check_application(const struct client_pod *pod, struct finding *finding);

/* Suggests `kubectl describe` for an object such as "pod/shop" in the namespace. */
void remedy_describe_object(const char *namespace_name, const char *object, struct finding *finding);

#endif
