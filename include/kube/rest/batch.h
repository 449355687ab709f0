/*
 * kube/rest/batch.h - several requests to the API server at the same time.
 *
 *     _cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
 *     struct kube_call *set = kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, namespace_name, name));
 *     struct kube_call *pods = kube_batch_get(&batch, kube_list_path(KUBE_PODS, namespace_name, NULL));
 *
 *     if (kube_batch_wait(&batch, err) < 0 || err_move(err, &set->err) < 0)
 *             return -1;
 *
 * A request starts when it is added, and goes on whenever the client's loop runs; beyond KUBE_BATCH_AT_ONCE it waits for
 * its turn. The batch owns each call with its path, body and answer, until kube_batch_release. A batch with calls must
 * not move; its calls never do.
 */
#ifndef KUBE_BATCH_H
#define KUBE_BATCH_H

#include <stddef.h>
#include <stdint.h>

#include "kube/rest/client.h"
#include "kube/rest/resource.h"
#include "util/mem.h"

/* Each request takes some 100 KiB, and libcurl's work grows with the square of their number. */
#define KUBE_BATCH_AT_ONCE 100

struct kube_batch {
	struct kube_client *client;
	int64_t deadline_ms;  /* of each call; monotonic */
	kube_call_done *done; /* optional: called from loop_run for each call that ends; it may add calls */
	void *context;

	/* read only */
	struct kube_call **calls; /* in the order in which they were added */
	size_t count;
	size_t left; /* how many have not ended */

	/* internal */
	size_t started;
	size_t running;
};

#define KUBE_BATCH(client_, deadline_ms_) ((struct kube_batch){ .client = (client_), .deadline_ms = (deadline_ms_) })

/* Cancels what is under way, and wipes the answers. The batch can be used again. A batch of zeros is fine. */
void kube_batch_release(struct kube_batch *batch);
#define _cleanup_batch_ _cleanup_(kube_batch_release)

/* Adds a GET. Takes path. */
struct kube_call *kube_batch_get(struct kube_batch *batch, char *path) __attribute__((returns_nonnull));

/* Adds any request, such as (struct kube_call){ .wants_text = true }. Takes path, and copies the body. */
struct kube_call *kube_batch_add(struct kube_batch *batch, char *path, struct kube_call request)
    __attribute__((returns_nonnull));

/* What the user may want to do. Each field but verb and resource may be NULL. */
struct kube_access {
	const char *verb;
	const char *group;    /* "apps" */
	const char *resource; /* "statefulsets", "pods/exec" */
	const char *namespace_name;
	const char *name;
};

/* Adds a SelfSubjectAccessReview: its answer has status.allowed. */
struct kube_call *kube_batch_review(struct kube_batch *batch, const struct kube_access *access)
    __attribute__((returns_nonnull));

/* The first call with this path; NULL: none. */
struct kube_call *kube_batch_find(const struct kube_batch *batch, const char *path);

/*
 * Blocks until all calls have ended. Each has its own err; the function fails only when interrupted, and then the calls
 * that had not ended have that error, too.
 */
int kube_batch_wait(struct kube_batch *batch, struct err *err) __attribute__((warn_unused_result));

/* The same, but only until this call has ended; the others go on. */
int kube_batch_wait_for(struct kube_batch *batch, struct kube_call *call, struct err *err)
    __attribute__((warn_unused_result));

/* The same as kube_batch_wait, but gives up the calls that have not ended at until_ms. */
int kube_batch_wait_until(struct kube_batch *batch, int64_t until_ms, struct err *err) __attribute__((warn_unused_result));

/* Ends the call with ERR_TIMEOUT, "no answer in time"; done is not called. Does nothing if it has ended. */
void kube_batch_give_up(struct kube_batch *batch, struct kube_call *call);

#endif
