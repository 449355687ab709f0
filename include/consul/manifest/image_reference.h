/*
 * consul/manifest/image_reference.h - the name of a container image: [REGISTRY/]NAME[:TAG][@DIGEST]. Pure.
 *
 * The API server accepts any name; only kubelet refuses a wrong one (InvalidImageName), when the pod is there.
 *
 * Source: the distribution project's reference grammar. Its newest version takes a first part in upper case for a registry;
 * here it is refused.
 */
#ifndef CONSUL_IMAGE_REFERENCE_H
#define CONSUL_IMAGE_REFERENCE_H

#include <stdbool.h>
#include <stddef.h>

#include "util/err.h"

/* ERR_INVALID, with the syntax as the message: the name is wrong or NULL. */
int image_reference_check(const char *image, struct err *err) __attribute__((warn_unused_result));

/* Whether the name does not name a version: it has no digest, and no tag or the tag "latest". */
bool image_reference_floats(const char *image);

/* The tag, a new string; NULL: there is none. */
char *image_reference_tag(const char *image) __attribute__((warn_unused_result));

/* The length of registry and name, before the tag or the digest. */
size_t image_reference_repository_length(const char *image);

#endif
