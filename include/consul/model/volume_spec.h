/* consul/model/volume_spec.h - the size and the StorageClass that a PVC requests. Pure. */
#ifndef CONSUL_MODEL_VOLUME_SPEC_H
#define CONSUL_MODEL_VOLUME_SPEC_H

#include <cjson/cJSON.h>

/* The pointers are borrowed. */
struct volume_spec {
	const char *size;  /* A Kubernetes quantity, such as "10Gi". */
	const char *class; /* NULL for the default StorageClass, and "" for no class. */
};

/* Returns what a PVC or a PVC template requests. `claim` may be NULL. */
struct volume_spec volume_spec_of(const cJSON *claim);

/* Returns a new PVC that contains only this request. */
cJSON *volume_spec_claim(struct volume_spec spec) __attribute__((warn_unused_result));

#endif
