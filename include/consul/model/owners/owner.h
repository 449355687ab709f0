/*
 * consul/model/owners/owner.h - the tool that owns the servers' StatefulSet, and sets changes to it back: Helm, Argo CD or Flux. Pure.
 *
 * Read from the object's labels, annotations and metadata.managedFields. What only Helm's release says is added by
 * consul/observe/helm_release.h; consul/model/owners/owner_advice.h has the advice for the user.
 *
 * Sources: Helm's pkg/action/validate.go; Argo CD, "Resource Tracking"; Flux, "Helm Releases" and "Kustomization";
 * hashicorp/consul-k8s, charts/consul (server-statefulset.yaml, server-acl-init-job.yaml).
 */
#ifndef CONSUL_OWNER_H
#define CONSUL_OWNER_H

#include <stdbool.h>
#include <stdint.h>

#include <cjson/cJSON.h>

/* Annotation of the StatefulSet while `restart` rolls out an update that a partition held back: what to put back. */
#define OWNER_ANNOTATION_HELD "kubectl-consul/held-update"

enum owner_kind { OWNER_NONE, OWNER_HELM, OWNER_ARGO, OWNER_FLUX_RELEASE, OWNER_FLUX_KUSTOMIZATION };

/* Owns its strings and JSON. */
struct owner {
	enum owner_kind kind;
	char *title;   /* "Helm release m", "Argo CD application shop"; NULL with OWNER_NONE */
	char *release; /* Helm's, also under Flux; NULL: none */
	char *release_namespace;
	char *flux_namespace; /* of the HelmRelease, where Flux keeps the release by default; NULL: none */
	bool applies;  /* on the server, as Helm 4 does: a field that another manager has set is a conflict */

	bool replicas_known;
	int64_t replicas;  /* that the owner has set, and will set again */
	bool has_replicas; /* the owner is a manager of spec.replicas */
	char *scaled_by;   /* another manager of spec.replicas: "kubectl"; NULL: none */
	bool is_rolling;   /* the StatefulSet has OWNER_ANNOTATION_HELD; also with OWNER_NONE */

	/* HashiCorp's chart made it, so that its values and its Secret are known; also with OWNER_NONE (`helm template`). */
	bool is_chart;
	char *token_secret; /* where the chart keeps the management token, if ACLs are on; NULL: no chart */
	char *token_key;

	/* Of Helm's release; NULL: it was not read. */
	char *chart_version;
	bool has_expect; /* its values have server.bootstrapExpect, which the chart does not accept below server.replicas */
	cJSON *spec; /* of the StatefulSet, as the chart has rendered it */
};

/* Fills an owner of zeros. object: a StatefulSet, or any other. */
void owner_read(const cJSON *object, struct owner *ret_owner);
void owner_release(struct owner *owner);

/* Returns whether the owner is Argo CD or a Flux Kustomization, which can apply a render of `deploy`. */
bool owner_syncs_render(const struct owner *owner);

/* Whether this entry of metadata.managedFields is the owner's. */
bool owner_is_manager(const struct owner *owner, const cJSON *entry);

#endif
