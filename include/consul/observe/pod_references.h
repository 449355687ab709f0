/*
 * pod_references.h - whether the Secrets, ConfigMaps and the ServiceAccount of a pod template exist. The requests run
 * beside the caller's own.
 */
#ifndef CONSUL_OBSERVE_POD_REFERENCES_H
#define CONSUL_OBSERVE_POD_REFERENCES_H

#include "consul/model/cluster_state.h"
#include "kube/objects/template.h"
#include "kube/rest/batch.h"

/* The caller sets the first four members, and zeros. */
struct pod_references {
	struct kube_client *client;
	bool with_keys;              /* else only metadata is read, and no content of a Secret */
	const struct strv *provided; /* not read: "secret/consul-tls"; may be NULL */
	const struct kube_batch *beside; /* its calls are not repeated, and must end before finish; may be NULL */

	struct kube_needs needs;
	struct kube_batch batch; /* a call for each other need */
};

void pod_references_start(struct pod_references *reading, const char *namespace_name, const cJSON *template,
			  int64_t deadline_ms);

/* Waits for the answers, if any were asked for, and adds to state->blockers. Fails only when interrupted. */
int pod_references_finish(struct pod_references *reading, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

void pod_references_release(struct pod_references *reading);

/* Notes that a check was not possible. right: "list nodes". */
void pod_references_note_unchecked(struct start_blockers *blockers, const char *right, const struct err *why);

#endif
