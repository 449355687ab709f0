/*
 * client_calls.h - calls that must succeed, or fail in a certain way. Each waits PATIENCE_LONG_MS at most.
 */
#ifndef TESTS_KUBE_CLIENT_CALLS_H
#define TESTS_KUBE_CLIENT_CALLS_H

#include <string.h>

#include <criterion/criterion.h>

#include "kube/rest/client.h"
#include "support/patience.h"
#include "util/clock.h"

static inline void perform_count_down(void *context, struct kube_call *call)
{
	(void)call;
	--*(size_t *)context;
}

/* All at the same time. */
static inline void perform_until(struct kube_client *client, struct kube_call *calls, size_t count, int64_t deadline_ms)
{
	struct err err = ERR_INIT;
	size_t left = count;

	for (size_t i = 0; i < count; i++)
		kube_client_start(client, &calls[i], deadline_ms, perform_count_down, &left);
	cr_assert_eq(loop_run_all(kube_client_loop(client), &left, &err), 0, "%s", err.message);
}

static inline void perform(struct kube_client *client, struct kube_call *calls, size_t count)
{
	perform_until(client, calls, count, clock_monotonic_ms() + PATIENCE_LONG_MS);
}

static inline void expect_success(struct kube_client *client, struct kube_call *call)
{
	perform(client, call, 1);
	cr_assert(!err_is_set(&call->err), "%s: %s", call->path, call->err.message);
}

static inline void expect_failure(struct kube_client *client, struct kube_call *call, enum err_kind kind,
                                  const char *message)
{
	perform(client, call, 1);
	cr_assert_eq(call->err.kind, kind, "%s: kind %d, %s", call->path, (int)call->err.kind, call->err.message);
	cr_assert(strstr(call->err.message, message), "%s: %s", call->path, call->err.message);
	cr_assert_null(call->json);
}

#endif
