/*
 * pod_references.h - checks whether the Secrets, ConfigMaps and ServiceAccount that a pod template uses exist. The
 * requests run in parallel with the caller's own requests, and read only metadata, never a Secret's content.
 */
#ifndef CONSUL_OBSERVE_POD_REFERENCES_H
#define CONSUL_OBSERVE_POD_REFERENCES_H

#include "consul/model/cluster_state.h"
#include "kube/objects/template.h"
#include "kube/rest/batch.h"

/* The caller sets the first three members, and zero-initializes the rest. */
struct pod_references {
	struct kube_client *client;
	/*
	 * Another batch that may already request some of the objects, or NULL. Those objects are not requested again.
	 * That batch must finish before pod_references_finish is called.
	 */
	const struct kube_batch *beside;
	struct strv *missing; /* If set, it receives the objects that do not exist, and the state is not changed. */

	struct kube_needs needs;
	struct kube_batch batch; /* The requests for the objects that `beside` does not already request. */
};

void pod_references_start(struct pod_references *reading, const char *namespace_name, const cJSON *template,
			  int64_t deadline_ms);

/*
 * Waits for any pending responses, and adds the problems to state->blockers. Also records when each object was last
 * changed. Fails only when interrupted.
 */
int pod_references_finish(struct pod_references *reading, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

void pod_references_release(struct pod_references *reading);

#endif
