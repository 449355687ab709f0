/*
 * kube/objects/lease.h - a lock: a Lease (coordination.k8s.io/v1) that names the user who changes something.
 *
 * A timer of the client's event loop renews it after a third of its duration. After its whole duration without renewal,
 * another program may take it over. Since clocks of machines differ, that program measures the time with its own
 * monotonic clock, from when it first saw the last renewal. Every write has the resourceVersion that was read.
 *
 * RBAC: get, create and update on leases.coordination.k8s.io. Source: client-go tools/leaderelection, API reference.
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
	const char *name;   /* of the Lease */
	const char *holder; /* shown to other users: "alice@workstation (pid 1234, scale 5)" */
	int64_t duration_s; /* 0: KUBE_LEASE_DURATION_S */
	int64_t (*now_ms)(void); /* the clock for renewal and expiry; NULL: clock_monotonic_ms */
};

/* Sends nothing. Strings are copied; client is borrowed and must outlive the lease. */
struct kube_lease *kube_lease_new(struct kube_client *client, const struct kube_lease_options *options);

/*
 * Reads the current holder, only to show it: *ret_holder is the text as in the errors of take, or NULL if there is no
 * holder or, by this machine's clock, the lease expired long ago. Must not be called after take.
 */
int kube_lease_peek(struct kube_lease *lease, int64_t deadline_ms, char **ret_holder, struct err *err)
    __attribute__((warn_unused_result));

/*
 * Called regularly while take waits for another holder: its name (escaped), the time without renewal so far, and the
 * time that may still remain.
 */
typedef void kube_lease_waiting(void *context, const char *holder, int64_t quiet_ms, int64_t left_ms);

/*
 * Takes the lease. If another holder has it, blocks until it has expired. ERR_REFUSED: the holder renewed it meanwhile;
 * the message has its name and since when. ERR_INTERRUPTED, ERR_TIMEOUT at deadline_ms, ERR_FORBIDDEN (names the
 * permissions; creating and renewing are both tried). After the first answer, temporary errors are retried. waiting may
 * be NULL.
 */
int kube_lease_take(struct kube_lease *lease, int64_t deadline_ms, kube_lease_waiting *waiting, void *context,
                    struct err *err) __attribute__((warn_unused_result));

/*
 * Call it before each change: no timer fires outside the loop, so it renews the lease if that is due. Fails if it is lost:
 * ERR_CONFLICT: another holder has it; ERR_FORBIDDEN: it may not be renewed; ERR_UNAVAILABLE: it could not be renewed
 * for half of its duration, and the rest is left for a change that is under way. Before that, failed renewals are
 * ignored. Blocks for one or two requests, at most 5 s each.
 */
int kube_lease_keep(struct kube_lease *lease, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Gives the lease back, so that others need not wait: the object stays, without a holder. If that fails, the lease
 * expires. Does nothing if another holder has it. Call it also after a failed take, whose lost answer may have been a
 * success. After Ctrl-C call loop_set_interrupt(kube_client_loop(client), -1) first, else the request is interrupted.
 */
void kube_lease_release(struct kube_lease *lease, int64_t deadline_ms);

void kube_lease_free(struct kube_lease *lease); /* NULL is fine; does not give the lease back */

#endif
