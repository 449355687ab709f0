/*
 * consul/model/image_reference.h - parses container image references: [REGISTRY/]NAME[:TAG][@DIGEST]. Pure.
 *
 * The API server accepts any image reference. Only the kubelet rejects an invalid one (InvalidImageName), after the pod
 * has been created.
 *
 * Source: the distribution project's reference grammar. The newest version of that grammar treats an uppercase first
 * component as a registry, but this module rejects such a reference.
 */
#ifndef CONSUL_MODEL_IMAGE_REFERENCE_H
#define CONSUL_MODEL_IMAGE_REFERENCE_H

#include <stdbool.h>
#include <stddef.h>

#include "util/err.h"

/* Fails with ERR_INVALID if image is NULL or is not a valid reference. The error message shows the expected syntax. */
int image_reference_check(const char *image, struct err *err) __attribute__((warn_unused_result));

/* Returns true if the reference does not pin a version: it has no digest, and its tag is missing or "latest". */
bool image_reference_floats(const char *image);

/* Returns the tag as a new string, or NULL if the reference has no tag. */
char *image_reference_tag(const char *image) __attribute__((warn_unused_result));

/* Returns the length of the registry and the name, which is the part before the tag or the digest. */
size_t image_reference_repository_length(const char *image);

#endif
