/*
 * consul/health/evidence/pod_spec.h - looks up in a pod's spec what an error message refers to: the volume that is mounted at
 * a path, a variable that was not expanded, and whether a flag really reaches Consul. Pure.
 */
#ifndef CONSUL_HEALTH_POD_SPEC_H
#define CONSUL_HEALTH_POD_SPEC_H

#include "consul/health/diagnosis.h"

/* Stops the entry point of the official image from changing owners and users. */
#define SPEC_SKIP_PERMISSIONS "CONSUL_DISABLE_PERM_MGMT=true"

enum spec_fix {
	SPEC_FIX_NONE,
	SPEC_FIX_TEMPLATE,    /* correct the pod template */
	SPEC_FIX_CONFIG_MAP,  /* correct the ConfigMap that has the file */
	SPEC_FIX_PERMISSIONS, /* set SPEC_SKIP_PERMISSIONS */
};

/* Owns its strings, which are safe to print. All zeros means that the spec says nothing about the error. */
struct spec_lookup {
	struct strv facts;
	char *cause; /* set if the spec fully explains the error */
	enum spec_fix fix;
	char *config_map; /* "configmap/NAME", for SPEC_FIX_CONFIG_MAP */
};

/* Fills a struct spec_lookup of zeros. container belongs to pod, and words is the quoted error. */
void spec_look_up(const struct kube_pod *pod, const struct kube_container *container, const char *words,
		  struct spec_lookup *ret_lookup);

void spec_lookup_release(struct spec_lookup *lookup);

#define _cleanup_spec_lookup_ _cleanup_(spec_lookup_release)

/* Adds the facts as evidence. The cause replaces a guess, and otherwise becomes evidence as well. */
void finding_add_lookup(struct finding *finding, const struct spec_lookup *lookup);

#endif
