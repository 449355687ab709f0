#include "kube/rest/batch.h"

#include <string.h>

#include "util/clock.h"
#include "util/json.h"
#include "util/str.h"

/* `call` must be the first member, so that entry_of can convert a call pointer to an entry pointer. */
struct entry {
	struct kube_call call;
	char *path;
	char *body;
	enum { ENTRY_QUEUED, ENTRY_RUNNING, ENTRY_ENDED } state;
};

static struct entry *entry_of(struct kube_call *call)
{
	return (struct entry *)call;
}

static void mark_ended(struct kube_batch *batch, struct entry *entry)
{
	if (entry->state == ENTRY_RUNNING)
		batch->running--;
	entry->state = ENTRY_ENDED;
	batch->left--;
}

static kube_call_done on_done;

static void start_queued(struct kube_batch *batch)
{
	while (batch->started < batch->count && batch->running < KUBE_BATCH_AT_ONCE) {
		struct entry *entry = entry_of(batch->calls[batch->started++]);

		if (entry->state != ENTRY_QUEUED)
			continue;
		entry->state = ENTRY_RUNNING;
		batch->running++;
		kube_client_start(batch->client, &entry->call, batch->deadline_ms, on_done, batch);
	}
}

static void on_done(void *context, struct kube_call *call)
{
	struct kube_batch *batch = context;

	mark_ended(batch, entry_of(call));
	start_queued(batch);
	if (batch->done)
		batch->done(batch->context, call);
}

struct kube_call *kube_batch_add(struct kube_batch *batch, char *path, struct kube_call request)
{
	struct entry *entry = xcalloc(1, sizeof(*entry));

	entry->call = request;
	entry->call.path = entry->path = path;
	entry->call.body = entry->body = xstrdup_null(request.body);
	*ARRAY_PUSH(batch->calls, batch->count) = &entry->call;
	batch->left++;
	start_queued(batch);
	return &entry->call;
}

struct kube_call *kube_batch_get(struct kube_batch *batch, char *path)
{
	return kube_batch_add(batch, path, (struct kube_call){ .method = KUBE_GET });
}

struct kube_call *kube_batch_review(struct kube_batch *batch, const struct kube_access *access)
{
	const char *slash = strchr(access->resource, '/');
	_cleanup_free_ char *resource = xstrndup(access->resource, strcspn(access->resource, "/"));
	cJSON *attributes =
	    json_object("namespace", json_string(access->namespace_name), "verb", json_string(access->verb), "group",
	                json_string(access->group), "resource", json_string(resource), "subresource",
	                json_string(slash ? slash + 1 : NULL), "name", json_string(access->name), NULL);
	_cleanup_free_ char *body = json_text_take(json_object(
	    "apiVersion", json_string("authorization.k8s.io/v1"), "kind", json_string("SelfSubjectAccessReview"),
	    "spec", json_object("resourceAttributes", attributes, NULL), NULL));

	return kube_batch_add(batch, xstrdup(KUBE_ACCESS_REVIEWS_PATH),
	                      (struct kube_call){ .method = KUBE_POST, .body = body });
}

struct kube_call *kube_batch_find(const struct kube_batch *batch, const char *path)
{
	for (size_t i = 0; i < batch->count; i++)
		if (str_equal(batch->calls[i]->path, path))
			return batch->calls[i];
	return NULL;
}

/* Cancels an unfinished call, and sets its error to `reason`. If reason is NULL, the error is a timeout. */
static void cancel(struct kube_batch *batch, struct kube_call *call, const struct err *reason)
{
	if (entry_of(call)->state == ENTRY_ENDED)
		return;
	kube_client_cancel(batch->client, call);
	mark_ended(batch, entry_of(call));
	if (err_is_set(&call->err))
		return;
	if (reason)
		err_copy(&call->err, reason);
	else
		err_set(&call->err, ERR_TIMEOUT, "timed out waiting for a response");
}

static void cancel_all(struct kube_batch *batch, const struct err *reason)
{
	for (size_t i = 0; i < batch->count; i++)
		cancel(batch, batch->calls[i], reason);
}

void kube_batch_give_up(struct kube_batch *batch, struct kube_call *call)
{
	cancel(batch, call, NULL);
	start_queued(batch);
}

static bool have_all_ended(void *batch)
{
	return ((const struct kube_batch *)batch)->left == 0;
}

static bool has_ended(void *call)
{
	return entry_of(call)->state == ENTRY_ENDED;
}

static int run(struct kube_batch *batch, bool (*is_done)(void *context), void *context, int64_t until_ms,
               struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (is_done(context) || loop_run(kube_client_loop(batch->client), is_done, context, until_ms, &failure) == 0)
		return 0;
	cancel_all(batch, failure.kind == ERR_TIMEOUT ? NULL : &failure);
	return failure.kind == ERR_TIMEOUT ? 0 : err_move(err, &failure);
}

int kube_batch_wait_until(struct kube_batch *batch, int64_t until_ms, struct err *err)
{
	return run(batch, have_all_ended, batch, until_ms, err);
}

/* No overall deadline is needed, because each call times out on its own with an error that identifies the request. */
int kube_batch_wait(struct kube_batch *batch, struct err *err)
{
	return kube_batch_wait_until(batch, CLOCK_NEVER, err);
}

int kube_batch_wait_for(struct kube_batch *batch, struct kube_call *call, struct err *err)
{
	return run(batch, has_ended, call, CLOCK_NEVER, err);
}

void kube_batch_release(struct kube_batch *batch)
{
	cancel_all(batch, NULL);
	for (size_t i = 0; i < batch->count; i++) {
		struct entry *entry = entry_of(batch->calls[i]);

		kube_call_release(&entry->call);
		free(entry->path);
		free_secret(entry->body);
		free(entry);
	}
	free(TAKE(batch->calls));
	batch->count = batch->started = 0;
}
