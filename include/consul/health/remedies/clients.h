/* consul/health/remedies/clients.h - the findings about the workloads of the inventory, and their commands. Pure. */
#ifndef CONSUL_HEALTH_REMEDIES_CLIENTS_H
#define CONSUL_HEALTH_REMEDIES_CLIENTS_H

#include "consul/health/diagnosis.h"

/* Records that the finding is about this workload, such as "daemonset/agents". Both strings are borrowed from the state. */
void finding_set_workload(struct finding *finding, const char *namespace_name, const char *name);

/* Returns the first finding of this kind about the workload, or NULL. The result is valid until a finding is added. */
struct finding *finding_of_workload(const struct diagnosis *diagnosis, enum finding_id kind, const char *namespace_name,
				    const char *name);

/* Replaces the workload's pods. Does nothing for a pod without a controller, because nothing would create it again. */
void remedy_restart_workload(const struct diagnosis *diagnosis, const struct inventory_workload *workload,
			     struct finding *finding);

/* Shows the log of the pod's container that fails, or the pod's description if that container has not run. */
void remedy_inspect_client(const struct client_pod *pod, struct finding *finding);

/* Checks why the application in this pod cannot use Consul. */
void remedy_check_application(const struct client_pod *pod, struct finding *finding);

/* Runs `kubectl describe` for an object such as "pod/shop" in the namespace. */
void remedy_describe_object(const char *namespace_name, const char *object, struct finding *finding);

#endif
