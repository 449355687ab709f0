/*
 * kube/objects/storage.h - which StorageClass and which PersistentVolumes a new claim would get. Pure.
 *
 * Lists are their items. Source: Kubernetes' documentation of storage classes.
 */
#ifndef KUBE_STORAGE_H
#define KUBE_STORAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

bool kube_class_is_default(const cJSON *class);

/* The newest default class, or NULL; *ret_count is the number of default classes. Borrowed. */
const cJSON *kube_default_class(const cJSON *classes, size_t *ret_count);

/* Whether the class leaves it to an administrator to create volumes. */
bool kube_class_is_manual(const cJSON *class);

/* The volumes of this class ("": of none) that no claim has. */
int64_t kube_free_volumes(const cJSON *volumes, const char *class);

#endif
