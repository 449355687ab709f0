/*
 * kube/objects/storage.h - determines which StorageClass and which PersistentVolumes a new PVC would get. Sends no
 * requests.
 *
 * List arguments are the "items" arrays of List objects. Source: Kubernetes' documentation of storage classes.
 */
#ifndef KUBE_STORAGE_H
#define KUBE_STORAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

bool kube_class_is_default(const cJSON *class);

/*
 * Returns a borrowed pointer to the newest default StorageClass, or NULL. Sets *ret_count to the number of default
 * classes.
 */
const cJSON *kube_default_class(const cJSON *classes, size_t *ret_count);

/* Returns true if the StorageClass has no provisioner, so that an administrator must create the volumes. */
bool kube_class_is_manual(const cJSON *class);

/* Returns the number of available PersistentVolumes in this StorageClass. Pass "" for volumes without a class. */
int64_t kube_free_volumes(const cJSON *volumes, const char *class);

#endif
