/*
 * kube/rest/patch.h - changes an object with PATCH.
 *
 * Both functions block, until the deadline at the latest. Their errors are those of kube/rest/client.h.
 */
#ifndef KUBE_PATCH_H
#define KUBE_PATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "kube/rest/resource.h"

enum kube_patch_type { KUBE_PATCH_MERGE, KUBE_PATCH_STRATEGIC, KUBE_PATCH_APPLY };

struct kube_patch {
	const char *path;        /* of the object, without a query */
	const char *subresource; /* "scale"; NULL: none */
	enum kube_patch_type type;
	const char *manager; /* the field manager; NULL: the API server names one */
	bool force;          /* KUBE_PATCH_APPLY takes over the fields of other managers */
	bool dry_run;        /* the API server only checks the change */
	int64_t deadline_ms;
};

/* Takes body, and wipes it. The caller owns *ret_object, the changed object; ret_object may be NULL. */
int kube_patch(struct kube_client *client, const struct kube_patch *patch, cJSON *body, cJSON **ret_object, struct err *err)
    __attribute__((warn_unused_result));

/* The patch for the object as it is now, with its resourceVersion. It leaves *ret_body NULL if nothing is to change. */
typedef int kube_patch_maker(void *context, const cJSON *object, cJSON **ret_body, struct err *err);

#define KUBE_UPDATE_TRIES 5

/*
 * Patches an object that others may change at the same time. *object is the object as it was read, or NULL, and is kept
 * up to date. After a conflict the object is read again, and make is asked again; the last of KUBE_UPDATE_TRIES conflicts
 * is the error.
 */
int kube_update(struct kube_client *client, const struct kube_patch *patch, kube_patch_maker *make, void *context,
                cJSON **object, struct err *err) __attribute__((warn_unused_result));

#endif
