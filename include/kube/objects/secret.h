/*
 * kube/objects/secret.h - reads a Secret and changes its keys.
 *
 * Values are wiped from memory after use, and are never printed. The user needs the RBAC permissions get and patch on
 * secrets.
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
 * Reads a Secret. The caller frees *ret_secret with json_free_secret. Fails with the errors of kube/rest/client.h,
 * prefixed with "secret/NAME". Blocks until deadline_ms at the latest.
 */
int secret_read(struct kube_client *client, const char *namespace_name, const char *name, int64_t deadline_ms,
                cJSON **ret_secret, struct err *err) __attribute__((warn_unused_result));

/* This macro initializes a buffer for secret_bytes. A Secret holds at most 1 MiB. */
#define SECRET_BUF { .max = (size_t)1024 * 1024, .secret = true }

/*
 * Appends the decoded value of one key to `bytes`. Fails with ERR_NOT_FOUND if the key does not exist. Error messages
 * include neither the Secret's name nor the value.
 */
int secret_bytes(const cJSON *secret, const char *key, struct buf *bytes, struct err *err) __attribute__((warn_unused_result));

/*
 * Sets *ret_text to the value of one key, or to NULL if the key does not exist. The caller frees the value with
 * free_secret. Fails with ERR_INVALID if the value is not valid text. The message includes the Secret's name and the
 * key, but not the value.
 */
int secret_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
    __attribute__((warn_unused_result));

/* Works like secret_text, but fails with ERR_REFUSED if the key does not exist. */
int secret_required_text(const cJSON *secret, const char *key, char **ret_text, struct err *err)
    __attribute__((warn_unused_result));

/* This struct holds the new value for one key. If text is NULL, the key is removed. */
struct secret_change {
	const char *key;
	const char *text; /* The new value (secret), which is borrowed. */
};

/*
 * Patches a Secret that was read earlier, under the given field manager, and replaces *secret with the result. Fails
 * with ERR_CONFLICT, and changes nothing, if someone else has modified the Secret since it was read. With dry_run, the
 * API server only validates the change. Blocks until deadline_ms at the latest.
 *
 * If Flux has applied the Secret, the same request adds annotations that protect the Secret
 * (kube/objects/sync_marks.h). Otherwise the next reconciliation would restore the old values.
 */
int secret_patch(struct kube_client *client, const char *manager, cJSON **secret, const struct secret_change *changes,
                 size_t count, bool dry_run, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Works like secret_patch, for the keys and values of a JSON object of strings. */
int secret_patch_texts(struct kube_client *client, const char *manager, cJSON **secret, const cJSON *texts,
                       int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
