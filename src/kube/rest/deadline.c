#include "kube/rest/deadline.h"

#include <assert.h>

#include "kube/rest/client.h"
#include "util/clock.h"
#include "util/mem.h"

int64_t kube_deadline(const struct kube_client *client, enum request_class request, int64_t end_ms)
{
	static const struct {
		int64_t default_ms;
		int64_t percent_of_timeout;
	} limits[] = {
		[REQUEST_REQUIRED] = { 60000, 100 }, /* The API server has the same default. */
		[REQUEST_VERDICT] = { 15000, 50 },   /* A server without a leader delays some responses for 7 s. */
		[REQUEST_OPTIONAL] = { 3000, 0 },
		[REQUEST_LEASED] = { 10000, 0 }, /* This is half of the Lease's duration. */
	};
	int64_t extended_ms;

	assert(request < ARRAY_SIZE(limits));
	extended_ms = kube_client_timeout_ms(client) * limits[request].percent_of_timeout / 100;
	return clock_sooner(end_ms,
	                    extended_ms > limits[request].default_ms ? extended_ms : limits[request].default_ms);
}
