/*
 * kube/objects/delete.h - deletes an object only if it is still the one that was read.
 */
#ifndef KUBE_DELETE_H
#define KUBE_DELETE_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

/*
 * Deletes the object at path if it has this uid and resource_version (NULL: any version), with its own grace period. If
 * it has changed or is gone, nothing happens: returns 0 with *ret_deleted false.
 */
int kube_delete_as_seen(struct kube_client *client, const char *path, const char *uid, const char *resource_version,
                        int64_t deadline_ms, bool *ret_deleted, struct err *err) __attribute__((warn_unused_result));

/*
 * Deletes the object with this uid, but not the objects that it owns (kubectl delete --cascade=orphan), and waits until it is
 * gone. Blocks.
 */
int kube_delete_alone(struct kube_client *client, const char *path, const char *uid, int64_t deadline_ms, struct err *err)
    __attribute__((warn_unused_result));

#endif
