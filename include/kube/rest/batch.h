/*
 * kube/rest/batch.h - sends several requests to the API server concurrently.
 *
 *     _cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
 *     struct kube_call *set = kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, namespace_name, name));
 *     struct kube_call *pods = kube_batch_get(&batch, kube_list_path(KUBE_PODS, namespace_name, NULL));
 *
 *     if (kube_batch_wait(&batch, err) < 0 || err_move(err, &set->err) < 0)
 *             return -1;
 *
 * A request starts when it is added, and makes progress whenever the client's event loop runs. If KUBE_BATCH_AT_ONCE
 * requests are already running, the new request is queued. The batch owns each call, including its path, body and
 * response, until kube_batch_release. A batch that contains calls must not be moved in memory. Pointers to its calls
 * remain valid when more calls are added.
 */
#ifndef KUBE_BATCH_H
#define KUBE_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "kube/rest/resource.h"
#include "util/mem.h"

/*
 * Concurrency is limited because each request uses about 100 KiB, and libcurl's work grows quadratically with the
 * number of requests.
 */
#define KUBE_BATCH_AT_ONCE 100

struct kube_batch {
	struct kube_client *client;
	int64_t deadline_ms;  /* The monotonic deadline for each call. */
	kube_call_done *done; /* An optional callback that loop_run runs for each finished call. It can add calls. */
	void *context;

	/* Callers may read the following fields, but must not modify them. */
	struct kube_call **calls; /* The calls, in the order in which they were added. */
	size_t count;
	size_t left; /* The number of unfinished calls. */

	/* The following fields are private. */
	size_t started;
	size_t running;
};

#define KUBE_BATCH(client_, deadline_ms_) ((struct kube_batch){ .client = (client_), .deadline_ms = (deadline_ms_) })

/*
 * Cancels unfinished calls, and wipes and frees the responses. The batch can then be reused. A zero-initialized batch
 * is also accepted.
 */
void kube_batch_release(struct kube_batch *batch);
#define _cleanup_batch_ _cleanup_(kube_batch_release)

/* Adds a GET request. Takes ownership of `path`. */
struct kube_call *kube_batch_get(struct kube_batch *batch, char *path) __attribute__((returns_nonnull));

/*
 * Adds an arbitrary request, such as (struct kube_call){ .wants_text = true }. Takes ownership of `path`, and copies
 * the body.
 */
struct kube_call *kube_batch_add(struct kube_batch *batch, char *path, struct kube_call request)
    __attribute__((returns_nonnull));

/* This struct describes an action whose permission is checked. All fields except verb and resource may be NULL. */
struct kube_access {
	const char *verb;
	const char *group;    /* "apps" */
	const char *resource; /* "statefulsets", "pods/exec" */
	const char *namespace_name;
	const char *name;
};

/* Adds a SelfSubjectAccessReview. The result is in status.allowed of the response. */
struct kube_call *kube_batch_review(struct kube_batch *batch, const struct kube_access *access)
    __attribute__((returns_nonnull));

/* Returns the first call with this path, or NULL. */
struct kube_call *kube_batch_find(const struct kube_batch *batch, const char *path);

/*
 * Blocks until all calls have finished. Each call reports its own failure in call->err. The function itself fails only
 * if it is interrupted, in which case the unfinished calls get the same error.
 */
int kube_batch_wait(struct kube_batch *batch, struct err *err) __attribute__((warn_unused_result));

/* Works like kube_batch_wait, but returns as soon as this call has finished. The other calls keep running. */
int kube_batch_wait_for(struct kube_batch *batch, struct kube_call *call, struct err *err)
    __attribute__((warn_unused_result));

/* Works like kube_batch_wait, but cancels the calls that have not finished by until_ms. */
int kube_batch_wait_until(struct kube_batch *batch, int64_t until_ms, struct err *err) __attribute__((warn_unused_result));

/*
 * Cancels the call and sets its error to ERR_TIMEOUT. The `done` callback is not called. Does nothing if the call has
 * already finished.
 */
void kube_batch_give_up(struct kube_batch *batch, struct kube_call *call);

#endif
