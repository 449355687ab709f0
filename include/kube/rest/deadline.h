/*
 * kube/rest/deadline.h - decides how long a request may take. This applies to requests to the API server, and to
 * requests that the API server forwards to a pod. Waits, polling intervals and transfers have their own limits.
 */
#ifndef KUBE_DEADLINE_H
#define KUBE_DEADLINE_H

#include <stdint.h>

struct kube_client;

enum request_class {
	REQUEST_REQUIRED, /* The command fails without the response. */
	REQUEST_VERDICT,  /* The command continues without the response, but its verdict or plan is then incomplete. */
	REQUEST_OPTIONAL, /* The response only adds details, so it must not keep the user waiting. */
	REQUEST_LEASED,   /* The request belongs to a change, and must end well before the Lease could expire. */
};

/*
 * Returns the monotonic deadline for a request that starts now. The result is never later than end_ms, which may be
 * CLOCK_NEVER. An explicit --timeout extends REQUEST_REQUIRED to its value, and REQUEST_VERDICT to half of its value, so
 * that one unresponsive pod leaves time for the other requests.
 */
int64_t kube_deadline(const struct kube_client *client, enum request_class request, int64_t end_ms);

#endif
