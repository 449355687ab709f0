/*
 * kube/objects/lease.h - implements a lock using a Lease (coordination.k8s.io/v1) that identifies the user who is
 * making a change.
 *
 * A timer in the client's event loop renews the Lease after a third of its duration. If the Lease is not renewed for
 * its full duration, another process may take it over. Because the clocks of different machines can differ, that
 * process measures the time with its own monotonic clock, starting when it first saw the latest renewal. Every write
 * includes the resourceVersion that was read.
 *
 * The user needs the RBAC permissions get, create and update on leases.coordination.k8s.io.
 *
 * Source: client-go tools/leaderelection, API reference.
 */
#ifndef KUBE_LEASE_H
#define KUBE_LEASE_H

#include <stdint.h>

#include "kube/rest/client.h"
#include "util/err.h"

#define KUBE_LEASE_DURATION_S 20

struct kube_lease;

struct kube_lease_options {
	const char *namespace_name;
	const char *name;   /* The name of the Lease object. */
	const char *holder; /* The identity that other users see, such as "alice@workstation (pid 1234, scale 5)". */
	int64_t duration_s; /* 0 means KUBE_LEASE_DURATION_S. */
	int64_t (*now_ms)(void); /* The clock for renewal and expiry. NULL means clock_monotonic_ms. */
	/* Called before each write of the Lease, and may change its annotations. May be NULL. */
	void (*annotate)(void *context, cJSON *lease);
	void *context;
};

/*
 * Creates a lease handle without sending a request. The strings are copied. client is borrowed and must outlive the
 * handle.
 */
struct kube_lease *kube_lease_new(struct kube_client *client, const struct kube_lease_options *options);

/*
 * Reads the current holder, for display only. Sets *ret_holder to the description that kube_lease_take uses in its
 * errors. Sets it to NULL if there is no holder, or if the Lease expired long ago according to the local clock. Do not
 * call this function after kube_lease_take.
 */
int kube_lease_peek(struct kube_lease *lease, int64_t deadline_ms, char **ret_holder, struct err *err)
    __attribute__((warn_unused_result));

/*
 * kube_lease_take calls this function periodically while someone else holds the Lease. `holder` is the escaped name of
 * that holder. quiet_ms is how long the holder has gone without renewing the Lease, and left_ms is the time until the
 * Lease expires.
 */
typedef void kube_lease_waiting(void *context, const char *holder, int64_t quiet_ms, int64_t left_ms);

/*
 * Acquires the Lease. If someone else holds it, blocks until the Lease expires. After the first response from the API
 * server, transient errors are retried. `waiting` may be NULL.
 *
 * Fails with ERR_REFUSED if the holder renews the Lease during the wait. That message shows who has held the Lease and
 * since when. Fails with ERR_FORBIDDEN, and lists the required permissions, if the user cannot create or renew the
 * Lease (both operations are tried). Also fails with ERR_INTERRUPTED, or with ERR_TIMEOUT at deadline_ms.
 */
int kube_lease_take(struct kube_lease *lease, int64_t deadline_ms, kube_lease_waiting *waiting, void *context,
                    struct err *err) __attribute__((warn_unused_result));

/*
 * Renews the Lease if a renewal is due. Call this function before each change, because the renewal timer fires only
 * while the event loop runs. Blocks until the renewal has finished, and each of its requests takes at most 5 s. Fails
 * if the Lease is lost:
 * - ERR_CONFLICT means that someone else holds the Lease.
 * - ERR_FORBIDDEN means that permission to renew the Lease was denied.
 * - ERR_UNAVAILABLE means that renewals have failed for half of the Lease's duration. The other half is reserved for a
 *   change that is already in progress. Earlier renewal failures are ignored.
 */
int kube_lease_keep(struct kube_lease *lease, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Releases the Lease, so that other users do not have to wait. The Lease object is kept, without a holder. If the
 * request fails, the Lease expires on its own. Does nothing if someone else holds the Lease.
 *
 * Also call this function after kube_lease_take fails, because a request whose response was lost may have succeeded.
 * After Ctrl-C, first call loop_set_interrupt(kube_client_loop(client), -1). Otherwise the request is interrupted.
 */
void kube_lease_release(struct kube_lease *lease, int64_t deadline_ms);

/* Returns the Lease as it was last read or written, or NULL. The result is valid until the event loop runs. */
const cJSON *kube_lease_object(const struct kube_lease *lease);

/*
 * Writes the annotations now, without changing the holder, which may be another process. Creates the Lease if it does
 * not exist.
 */
int kube_lease_annotate(struct kube_lease *lease, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

void kube_lease_free(struct kube_lease *lease); /* Accepts NULL. Does not release the Lease. */

#endif
