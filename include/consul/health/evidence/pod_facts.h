/* consul/health/evidence/pod_facts.h - lists what Kubernetes reports about the unhealthy pods of an installation. Pure. */
#ifndef CONSUL_HEALTH_POD_FACTS_H
#define CONSUL_HEALTH_POD_FACTS_H

#include "consul/model/cluster_state.h"

/*
 * Adds a line "POD: FACT" for each waiting reason, abnormal exit and warning event of the pods that are not ready or
 * keep restarting. Unlike the findings, the lines omit nothing that seems irrelevant. They are safe to print.
 */
void pod_facts_describe(const struct cluster_state *state, struct strv *lines);

#endif
