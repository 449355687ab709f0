/*
 * pod_references.h - checks whether the Secrets, ConfigMaps and ServiceAccount that a pod template uses exist. Only
 * their metadata is requested, never a Secret's content. The functions never block, and accept a NULL template.
 */
#ifndef CONSUL_OBSERVE_POD_REFERENCES_H
#define CONSUL_OBSERVE_POD_REFERENCES_H

#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

void pod_references_request(struct store *store, const char *namespace_name, const cJSON *template);

/*
 * Adds the problems of the servers' template to state->blockers, and records when each object was last changed. Call it
 * after the requests have ended.
 */
void pod_references_take(struct store *store, const cJSON *template, struct cluster_state *state);

/* Works like pod_references_take for the template of the snapshot jobs, and fills state->schedule.missing. */
void pod_references_take_for_jobs(struct store *store, const cJSON *template, struct cluster_state *state);

#endif
