/*
 * kube/objects/secret.h - reads a Secret, and changes its keys.
 *
 * Values are wiped after use and never shown. RBAC: get and patch on secrets.
 */
#ifndef KUBE_SECRET_H
#define KUBE_SECRET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cjson/cJSON.h>

#include "kube/rest/client.h"
#include "util/buf.h"
#include "util/err.h"
#include "util/json.h"
#include "util/mem.h"

/*
 * Reads secret/NAME. Errors are those of kube/rest/client.h, and begin with "secret/NAME". *ret_secret is freed by
 * json_free_secret. Blocks, at the latest until deadline_ms.
 */
int secret_read(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                cJSON **ret_secret, struct err *err) __attribute__((warn_unused_result));

/* For secret_bytes. A Secret has at most 1 MiB. */
#define SECRET_BUF { .max = (size_t)1024 * 1024, .secret = true }

/*
 * Adds the value of one key to bytes. ERR_NOT_FOUND: there is no such key. No error names the object, or shows the
 * value.
 */
int secret_bytes(const cJSON *secret, const char *key, struct buf *bytes, struct err *err) __attribute__((warn_unused_result));

/*
 * The value of one key, freed by free_secret; NULL: there is no such key. ERR_INVALID names object and key, not the
 * value.
 */
int secret_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
    __attribute__((warn_unused_result));

/* A new value for one key; NULL removes the key. */
struct secret_change {
	const char *key;
	const char *text; /* secret, borrowed */
};

/*
 * Changes a Secret that was read before, as this field manager, and updates *secret. ERR_CONFLICT: another user changed it
 * since; nothing was changed then. With dry_run the API server only checks the change. Blocks as secret_read.
 *
 * If Flux has applied the Secret, the same request protects the Secret (kube/objects/sync_marks.h), because the next
 * reconciliation would otherwise restore the old values.
 */
int secret_patch(struct kube_client *client, const char *manager, cJSON **secret, const struct secret_change *changes,
                 size_t count, bool dry_run, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
