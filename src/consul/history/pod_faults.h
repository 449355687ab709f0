/* pod_faults.h - extracts the exits and the warning events of all pods of an installation. Pure. */
#ifndef CONSUL_HISTORY_POD_FAULTS_H
#define CONSUL_HISTORY_POD_FAULTS_H

#include "consul/history/objects.h"
#include "kube/objects/event.h"

/*
 * Adds the exits of all containers. The exits of a Consul agent become clues about its member. Other exits become
 * incidents. `member` is NULL for a pod without an agent.
 */
void pod_faults_read_server(struct history *history, const struct server *server);
void pod_faults_read_client(struct history *history, const struct inventory_workload *workload,
			    const struct inventory_pod *pod, const char *member);

/* Adds an incident for a warning event that shows a lasting fault. `times` are its first and last occurrence. */
void pod_faults_read_event(struct history *history, const struct cluster_state *state,
			   const struct kube_event *event, struct span times);

/* Returns whether the pod's name is one that the servers' workloads give to their pods. */
bool pod_name_is_of_server(const struct cluster_state *state, const char *pod_name);

#endif
