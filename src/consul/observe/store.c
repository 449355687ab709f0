#include "consul/observe/store.h"

#include "kube/rest/batch.h"
#include "util/format.h"

struct follower {
	store_follower *follow;
	void *context;
};

struct store_entry {
	struct store *store;
	struct kube_call *call; /* The batch owns it. */
	bool is_object;         /* The request is for one object, so NotFound means that the object is absent. */
	bool is_shared;         /* A later request for the same path gets this entry. */
	bool is_optional;
	bool is_answered; /* The request has ended without being canceled. */
	struct follower *followers;
	size_t follower_count;
};

struct store {
	struct kube_batch batch;
	struct store_entry **entries;
	size_t count;
};

static void note_answer(struct store_entry *entry)
{
	entry->is_answered = true;
	ARRAY_FOR_EACH (follower, entry->followers, entry->follower_count)
		follower->follow(follower->context);
}

static void on_call_done(void *context, struct kube_call *call)
{
	const struct store *store = context;

	ARRAY_FOR_EACH (entry, store->entries, store->count)
		if ((*entry)->call == call) {
			note_answer(*entry);
			return;
		}
}

struct store *store_new(struct kube_client *client, int64_t deadline_ms)
{
	struct store *store = xcalloc(1, sizeof(*store));

	store->batch = KUBE_BATCH(client, deadline_ms);
	store->batch.done = on_call_done;
	store->batch.context = store;
	return store;
}

void store_free(struct store *store)
{
	if (!store)
		return;
	kube_batch_release(&store->batch);
	ARRAY_FOR_EACH (entry, store->entries, store->count) {
		free((*entry)->followers);
		free(*entry);
	}
	free(store->entries);
	free(store);
}

struct kube_client *store_client(const struct store *store)
{
	return store->batch.client;
}

int64_t store_deadline(const struct store *store)
{
	return store->batch.deadline_ms;
}

void store_set_deadline(struct store *store, int64_t deadline_ms)
{
	store->batch.deadline_ms = deadline_ms;
}

/* -------------------------------------------------------------------------------------------- requests */

static bool is_only_metadata(const struct kube_call *call)
{
	return call->wants_metadata || call->wants_own_metadata;
}

static struct store_entry *find(const struct store *store, const char *path, bool only_metadata)
{
	ARRAY_FOR_EACH (entry, store->entries, store->count) {
		const struct kube_call *call = (*entry)->call;

		if ((*entry)->is_shared && is_only_metadata(call) == only_metadata && str_equal(call->path, path))
			return *entry;
	}
	return NULL;
}

/* Takes ownership of `path`. */
static struct store_entry *add(struct store *store, char *path, struct kube_call request)
{
	struct store_entry *entry = xcalloc(1, sizeof(*entry));

	entry->store = store;
	entry->call = kube_batch_add(&store->batch, path, request);
	*ARRAY_PUSH(store->entries, store->count) = entry;
	return entry;
}

/* Takes ownership of `path`. */
static struct store_entry *find_or_add(struct store *store, char *path, struct kube_call request)
{
	struct store_entry *entry = find(store, path, false);

	if (!entry && is_only_metadata(&request))
		entry = find(store, path, true);
	if (entry) {
		free(path);
		return entry;
	}
	entry = add(store, path, request);
	entry->is_shared = true;
	return entry;
}

static struct store_entry *as_object(struct store_entry *entry)
{
	entry->is_object = true;
	return entry;
}

struct store_entry *store_get(struct store *store, enum kube_resource resource, const char *namespace_name,
                              const char *name)
{
	char *path = kube_object_path(resource, namespace_name, name);

	return as_object(find_or_add(store, path, (struct kube_call){ .method = KUBE_GET }));
}

struct store_entry *store_get_metadata(struct store *store, enum kube_resource resource, const char *namespace_name,
                                       const char *name)
{
	char *path = kube_object_path(resource, namespace_name, name);

	return as_object(find_or_add(store, path, (struct kube_call){ .wants_own_metadata = true }));
}

struct store_entry *store_list(struct store *store, enum kube_resource resource, const char *namespace_name,
                               const char *query)
{
	char *path = kube_list_path(resource, namespace_name, query);

	return find_or_add(store, path, (struct kube_call){ .method = KUBE_GET });
}

struct store_entry *store_select(struct store *store, enum kube_resource resource, const char *namespace_name,
                                 const char *selector)
{
	char *path = kube_selector_path(resource, namespace_name, selector);

	return find_or_add(store, path, (struct kube_call){ .method = KUBE_GET });
}

struct store_entry *store_select_metadata(struct store *store, enum kube_resource resource, const char *namespace_name,
                                          const char *selector)
{
	char *path = kube_selector_path(resource, namespace_name, selector);

	return find_or_add(store, path, (struct kube_call){ .wants_metadata = true });
}

struct store_entry *store_list_custom(struct store *store, const char *api, const char *plural,
                                      const char *namespace_name)
{
	_cleanup_free_ char *before = xasprintf("/apis/%s/namespaces/", api);
	_cleanup_free_ char *after = xasprintf("/%s", plural);

	return find_or_add(store, format_url(before, namespace_name, after), (struct kube_call){ .method = KUBE_GET });
}

struct store_entry *store_log(struct store *store, const char *namespace_name, const char *pod,
                              const struct kube_log_query *query)
{
	return find_or_add(store, kube_log_path(namespace_name, pod, query), (struct kube_call){ .wants_text = true });
}

struct store_entry *store_stream_log(struct store *store, const char *namespace_name, const char *pod,
                                     const struct kube_log_query *query, kube_sink *sink, void *context)
{
	char *path = kube_log_path(namespace_name, pod, query);

	return add(store, path, (struct kube_call){ .sink = sink, .sink_context = context });
}

struct store_entry *store_find(const struct store *store, enum kube_resource resource, const char *namespace_name,
                               const char *name)
{
	_cleanup_free_ char *path = kube_object_path(resource, namespace_name, name);

	return find(store, path, false);
}

struct store_entry *store_find_log(const struct store *store, const char *namespace_name, const char *pod,
                                   const struct kube_log_query *query)
{
	_cleanup_free_ char *path = kube_log_path(namespace_name, pod, query);

	return find(store, path, false);
}

void store_then(struct store_entry *entry, store_follower *follow, void *context)
{
	if (entry->is_answered)
		follow(context);
	else
		*ARRAY_PUSH(entry->followers, entry->follower_count) = (struct follower){ follow, context };
}

struct store_entry *store_optional(struct store_entry *entry)
{
	entry->is_optional = true;
	return entry;
}

/* --------------------------------------------------------------------------------------------- waiting */

int store_wait(struct store *store, struct err *err)
{
	return kube_batch_wait(&store->batch, err);
}

int store_wait_for(struct store_entry *entry, struct err *err)
{
	return kube_batch_wait_for(&entry->store->batch, entry->call, err);
}

/* A follower can add entries and reallocate the array, so the loop uses an index. */
int store_wait_required(struct store *store, struct err *err)
{
	for (size_t i = 0; i < store->count; i++)
		if (!store->entries[i]->is_optional && store_wait_for(store->entries[i], err) < 0)
			return -1;
	return 0;
}

int store_wait_until(struct store *store, int64_t until_ms, struct err *err)
{
	return kube_batch_wait_until(&store->batch, until_ms, err);
}

bool store_is_idle(const struct store *store)
{
	return store->batch.left == 0;
}

void store_cancel(struct store_entry *entry)
{
	kube_batch_give_up(&entry->store->batch, entry->call);
}

/* The newest request comes first, because canceling a running request would start a queued one. */
void store_cancel_all(struct store *store)
{
	for (size_t i = store->count; i > 0; i--)
		store_cancel(store->entries[i - 1]);
}

void store_allow_retries(struct store *store)
{
	ARRAY_FOR_EACH (entry, store->entries, store->count)
		if (err_is_transient(store_error(*entry)))
			(*entry)->is_shared = false;
}

void store_forget(struct store_entry *entry)
{
	json_free_secret(store_detach(entry));
}

/* ------------------------------------------------------------------------------------------- responses */

const cJSON *store_read(const struct store_entry *entry, struct gaps *gaps, enum gap_source source, const char *subject,
                        const char *denial)
{
	if (entry->is_object && store_is_absent(entry))
		return NULL;
	gaps_add(gaps, source, subject, store_error(entry), denial);
	return store_peek(entry);
}

const cJSON *store_read_keyed(const struct store_entry *entry, struct gaps *gaps, enum gap_key key)
{
	if (entry->is_object && store_is_absent(entry))
		return NULL;
	gaps_record(gaps, key, store_error(entry));
	return store_peek(entry);
}

const cJSON *store_read_visible(const struct store_entry *entry, struct gaps *gaps, enum gap_source source,
                                const char *subject)
{
	gaps_add_failure(gaps, source, subject, store_error(entry));
	return store_peek(entry);
}

int store_require(const struct store_entry *entry, const cJSON **ret_json, struct err *err)
{
	if (err_is_set(store_error(entry))) {
		err_copy(err, store_error(entry));
		return -1;
	}
	*ret_json = entry->call->json;
	return 0;
}

const cJSON *store_peek(const struct store_entry *entry)
{
	if (!entry || err_is_set(store_error(entry)))
		return NULL;
	return entry->call->json;
}

const char *store_peek_text(const struct store_entry *entry)
{
	return cJSON_GetStringValue(store_peek(entry));
}

cJSON *store_detach(struct store_entry *entry)
{
	store_cancel(entry);
	entry->is_shared = false;
	return TAKE(entry->call->json);
}

const struct err *store_error(const struct store_entry *entry)
{
	return &entry->call->err;
}

bool store_is_absent(const struct store_entry *entry)
{
	return store_error(entry)->kind == ERR_NOT_FOUND;
}

int64_t store_answered_at(const struct store_entry *entry)
{
	return entry->call->answered_at;
}
