/*
 * consul/health/evidence/pod_spec.h - looks up the subject of an error message in a pod's spec. It finds the volume
 * that is mounted at a path, a variable that was not expanded, and flags that do not reach Consul. This module sends no
 * requests.
 */
#ifndef CONSUL_HEALTH_POD_SPEC_H
#define CONSUL_HEALTH_POD_SPEC_H

#include "consul/health/diagnosis.h"

/* This variable stops the official image's entry point from changing file owners and switching users. */
#define SPEC_SKIP_PERMISSIONS "CONSUL_DISABLE_PERM_MGMT=true"
#define SPEC_CONFIG_DIR       "/consul/config"

enum spec_fix {
	SPEC_FIX_NONE,
	SPEC_FIX_TEMPLATE,    /* Correct the pod template. */
	SPEC_FIX_OBJECT,      /* Correct the ConfigMap or Secret that contains the file or setting. */
	SPEC_FIX_PERMISSIONS, /* Set the variable SPEC_SKIP_PERMISSIONS. */
	SPEC_FIX_CONFIG_DIR,  /* Mount an empty volume at SPEC_CONFIG_DIR. */
};

/*
 * The result of a lookup. It owns its strings, which are safe to print. All fields are zero if the spec contains
 * nothing relevant to the error.
 */
struct spec_lookup {
	struct strv facts;
	char *cause; /* Set only if the spec fully explains the error. */
	bool is_guess; /* The cause follows from the spec, but the error does not confirm it. */
	enum spec_fix fix;
	char *object; /* "configmap/NAME" or "secret/NAME" if fix is SPEC_FIX_OBJECT. */
};

/*
 * Searches the pod's spec for facts that explain the error text `words`, and fills ret_lookup, which must be
 * zero-initialized. The container must belong to the pod.
 */
void spec_look_up(const struct kube_pod *pod, const struct kube_container *container, const char *words,
		  struct spec_lookup *ret_lookup);

/*
 * Works like spec_look_up for the excerpt of a container's log, which may be empty. If the container has failed before
 * Consul printed anything, also checks the spec against the needs of the image's entry point, whatever the excerpt says.
 */
void spec_look_up_quote(const struct kube_pod *pod, const struct kube_container *container,
			const struct container_quote *quote, struct spec_lookup *ret_lookup);

/* Adds the source of a rejected setting, if the quote has one. */
void spec_lookup_add_origin(struct spec_lookup *lookup, const struct container_quote *quote);

void spec_lookup_release(struct spec_lookup *lookup);

#define _cleanup_spec_lookup_ _cleanup_(spec_lookup_release)

/*
 * Adds the lookup's facts to the finding as evidence. The lookup's cause becomes the finding's cause. If the finding
 * already has an observed cause, the lookup's cause is added as evidence instead.
 */
void finding_add_lookup(struct finding *finding, const struct spec_lookup *lookup);

#endif
