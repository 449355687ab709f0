#include "consul/observe/catalog/locks.h"

#include "consul/observe/catalog/applications.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/json.h"

#define RIGHTS "read on all keys"

#define LISTING_BYTES_MAX ((size_t)128 * 1024)
#define VALUES_BYTES_MAX  ((size_t)8 * 1024 * 1024)

enum {
	LIST_ROUNDS_MAX = 8,
	FOLDERS_PER_ROUND = 32,
	READ_ROUNDS_MAX = 16,
	TRANSACTIONS_PER_ROUND = 2,
	KEYS_PER_TRANSACTION = 64, /* Consul's limit */
	KEY_SHOWN_BYTES = 200,
};

/* Represents a key or a folder. A folder is a key prefix that is empty or ends with a slash. */
struct entry {
	char *path;
	size_t folder_length; /* The length of the prefix of `path` that is the parent folder's path. */
	/*
	 * Entries with a lower value are visited first, which favors entries in small folders. The value is the product
	 * of the sizes of all folders above this entry. For example, it is 3 * 10 for "a/b" if the root has 3 entries
	 * and "a/" has 10.
	 */
	double crowd;
	bool is_done;
};

struct entries {
	struct entry *items;
	size_t count;
};

struct search {
	struct kube_client *client;
	const struct access *access;
	const struct server *source;
	struct registrations *const *owners;
	size_t owner_count;

	struct entries folders, keys; /* The folders and keys that have not been visited yet. */
	size_t value_bytes;
	struct strv skipped; /* folders that were not searched completely */
	struct err reason;   /* the first failure */
};

static int compare_entries(const void *a, const void *b)
{
	const struct entry *left = a, *right = b;

	if (left->crowd < right->crowd)
		return -1;
	return left->crowd > right->crowd ? 1 : strcmp(left->path, right->path);
}

/* Removes the entries that are done, and sorts the others. */
static void entries_tidy(struct entries *entries)
{
	size_t kept = 0;

	ARRAY_FOR_EACH (entry, entries->items, entries->count) {
		if (entry->is_done)
			free(entry->path);
		else
			entries->items[kept++] = *entry;
	}
	entries->count = kept;
	if (kept > 1)
		qsort(entries->items, kept, sizeof(*entries->items), compare_entries);
}

static void entries_release(struct entries *entries)
{
	ARRAY_FOR_EACH (entry, entries->items, entries->count)
		free(entry->path);
	free(entries->items);
}

static void search_release(struct search *search)
{
	entries_release(&search->folders);
	entries_release(&search->keys);
	strv_release(&search->skipped);
	err_release(&search->reason);
}

static void skip_folder(struct search *search, const char *path, size_t length)
{
	_cleanup_free_ char *folder = xstrndup(path, length);
	_cleanup_free_ char *shown = str_visible(length > 0 ? folder : "the top level", KEY_SHOWN_BYTES);

	strv_add_once(&search->skipped, shown);
}

static void keep_first_failure(struct search *search, struct err *failure)
{
	if (!err_is_set(&search->reason))
		err_move(&search->reason, failure);
}

/* --------------------------------------------------------------------------------------------- listing */

static int add_to_listing(void *context, const void *data, size_t length, struct err *err)
{
	return buf_add(context, data, length) < 0 ? err_set(err, ERR_TOO_LARGE, "the folder has too many keys") : 0;
}

static void take_listing(struct search *search, struct entry folder, const struct agent_call *call)
{
	const struct buf *listing = call->sink_context;
	_cleanup_json_ cJSON *paths = json_parse_or_null(buf_text(listing), listing->len);
	_cleanup_err_ struct err failure = ERR_INIT;
	const double crowd = folder.crowd * cJSON_GetArraySize(paths);

	if (call->http_status == 404)
		return;
	if (call->err.kind == ERR_TOO_LARGE || call->err.kind == ERR_TIMEOUT) {
		skip_folder(search, folder.path, strlen(folder.path));
		return;
	}
	if (err_is_set(&call->err))
		err_copy(&failure, &call->err);
	else if (call->http_status != 200)
		agent_refused(call, search->source, "list keys", RIGHTS, &failure);
	else if (!paths)
		err_set(&failure, ERR_PROTOCOL, "the list of keys from %s is not JSON", search->source->name);
	else if (call->is_filtered)
		err_set(&failure, ERR_FORBIDDEN, "the ACL token is not allowed to read all keys");
	keep_first_failure(search, &failure);
	JSON_FOR_EACH (item, paths) {
		const char *path = cJSON_GetStringValue(item);
		struct entries *entries;

		if (!path || !str_starts_with(path, folder.path))
			continue;
		entries = str_ends_with(path, "/") && !str_equal(path, folder.path) ? &search->folders : &search->keys;
		*ARRAY_PUSH(entries->items, entries->count) =
		    (struct entry){ .path = xstrdup(path), .folder_length = strlen(folder.path), .crowd = crowd };
	}
}

/*
 * Lists folders without recursion. To list a folder, a server still walks through all keys below that folder, and
 * builds the whole list of the folder's direct entries.
 */
static int list_folders(struct search *search, int64_t deadline_ms, struct err *err)
{
	const size_t count = search->folders.count < FOLDERS_PER_ROUND ? search->folders.count : FOLDERS_PER_ROUND;
	_cleanup_strv_ struct strv paths = STRV_INIT;
	struct agent_call calls[FOLDERS_PER_ROUND];
	struct buf listings[FOLDERS_PER_ROUND];
	int status;

	for (size_t i = 0; i < count; i++) {
		strv_take(&paths, format_url("/v1/kv/", search->folders.items[i].path, "?keys&separator=/&stale"));
		listings[i] = (struct buf)BUF_INIT(LISTING_BYTES_MAX);
		calls[i] = (struct agent_call)AGENT_CALL(.server = search->source, .path = paths.items[i],
		                                         .sink = add_to_listing, .sink_context = &listings[i]);
	}
	status = agent_call_all(search->client, search->access, calls, count, deadline_ms, err);
	for (size_t i = 0; i < count; i++) {
		take_listing(search, search->folders.items[i], &calls[i]);
		search->folders.items[i].is_done = true;
		buf_release(&listings[i]);
	}
	agent_calls_release(calls, count);
	entries_tidy(&search->folders);
	return status;
}

/* --------------------------------------------------------------------------------------------- reading */

static char *transaction_for(const struct entry *keys, size_t count)
{
	cJSON *operations = cJSON_CreateArray();

	ARRAY_FOR_EACH (key, keys, count) {
		cJSON *get = json_object("Verb", json_string("get"), "Key", json_string(key->path), NULL);

		cJSON_AddItemToArray(operations, json_object("KV", get, NULL));
	}
	return json_text_take(operations);
}

static void take_lock(const struct search *search, const cJSON *pair)
{
	const char *key = json_string_at(pair, "Key"), *session = json_string_at(pair, "Session");

	for (size_t i = 0; key && session && i < search->owner_count; i++)
		if (strv_search(&search->owners[i]->session_ids, session))
			strv_take(&search->owners[i]->locked_keys, str_visible(key, KEY_SHOWN_BYTES));
}

/*
 * Handles the response to a transaction that reads keys. If a key was deleted after it was listed, the whole
 * transaction fails with status 409. That key is then marked as done, and the next round reads the remaining keys.
 */
static void take_transaction(struct search *search, struct entry *keys, size_t count, const struct agent_call *call)
{
	_cleanup_json_secret_ cJSON *answer = NULL;
	_cleanup_err_ struct err failure = ERR_INIT;

	search->value_bytes += call->answer.len;
	if (call->http_status == 409) {
		answer = json_parse_or_null(buf_text(&call->answer), call->answer.len);
		JSON_FOR_EACH (error, json_get(answer, "Errors")) {
			const int64_t index = json_int_at(error, "OpIndex", -1);

			if (index >= 0 && (size_t)index < count)
				keys[index].is_done = true;
		}
		return;
	}
	if (agent_json(call, "read keys", RIGHTS, &answer, &failure) < 0) {
		if (failure.kind != ERR_TIMEOUT && failure.kind != ERR_TOO_LARGE)
			keep_first_failure(search, &failure);
		return;
	}
	JSON_FOR_EACH (result, json_get(answer, "Results"))
		take_lock(search, json_get(result, "KV"));
	ARRAY_FOR_EACH (key, keys, count)
		key->is_done = true;
}

static int read_keys(struct search *search, int64_t deadline_ms, struct err *err)
{
	_cleanup_strv_ struct strv bodies = STRV_INIT;
	struct agent_call calls[TRANSACTIONS_PER_ROUND];
	size_t sizes[TRANSACTIONS_PER_ROUND], count = 0;
	int status;

	for (size_t first = 0; count < TRANSACTIONS_PER_ROUND && first < search->keys.count; first += sizes[count++]) {
		const size_t left = search->keys.count - first;

		sizes[count] = left < KEYS_PER_TRANSACTION ? left : KEYS_PER_TRANSACTION;
		strv_take(&bodies, transaction_for(&search->keys.items[first], sizes[count]));
		calls[count] = (struct agent_call)AGENT_CALL(.server = search->source, .method = KUBE_PUT,
		                                             .path = "/v1/txn?stale", .body = bodies.items[count]);
	}
	status = agent_call_all(search->client, search->access, calls, count, deadline_ms, err);
	for (size_t i = 0; status == 0 && i < count; i++)
		take_transaction(search, &search->keys.items[i * KEYS_PER_TRANSACTION], sizes[i], &calls[i]);
	agent_calls_release(calls, count);
	entries_tidy(&search->keys);
	return status;
}

/* ------------------------------------------------------------------------------------------ the search */

/*
 * Lists the folders, and then reads the keys that were found. The listing stops after half of the time, so that time
 * remains for reading.
 */
static int visit_all(struct search *search, int64_t deadline_ms, struct err *err)
{
	const int64_t half_ms = deadline_ms - (deadline_ms - clock_monotonic_ms()) / 2;

	*ARRAY_PUSH(search->folders.items, search->folders.count) = (struct entry){ .path = xstrdup(""), .crowd = 1 };
	for (int round = 0; round < LIST_ROUNDS_MAX && search->folders.count > 0; round++)
		if (clock_monotonic_ms() < half_ms && list_folders(search, half_ms, err) < 0)
			return -1;
	entries_tidy(&search->keys);
	for (int round = 0; round < READ_ROUNDS_MAX && search->keys.count > 0; round++) {
		const size_t before = search->keys.count;

		if (read_keys(search, deadline_ms, err) < 0)
			return -1;
		if (search->keys.count == before || search->value_bytes > VALUES_BYTES_MAX)
			break;
	}
	return 0;
}

/*
 * Returns a description of what the search missed, or NULL if the search was complete. To keep the description short,
 * it names the parent of each skipped folder instead of the folder itself. One parent can have many skipped folders.
 */
static char *describe_gap(struct search *search)
{
	_cleanup_strv_ struct strv outermost = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (err_is_set(&search->reason))
		return xstrdup(search->reason.message);
	ARRAY_FOR_EACH (folder, search->folders.items, search->folders.count)
		skip_folder(search, folder->path, folder->folder_length);
	ARRAY_FOR_EACH (key, search->keys.items, search->keys.count)
		skip_folder(search, key->path, key->folder_length);
	if (search->skipped.count == 0)
		return NULL;
	/* Keep only the outermost folders. After sorting, the subfolders of a folder follow it directly. */
	strv_sort(&search->skipped);
	ARRAY_FOR_EACH (folder, search->skipped.items, search->skipped.count)
		if (outermost.count == 0 || !str_starts_with(*folder, outermost.items[outermost.count - 1]))
			strv_add(&outermost, *folder);
	list = list_names(&outermost);
	return xasprintf("the search reached its size or time limit, and skipped keys in %s", list);
}

int locks_read(struct kube_client *client, const struct access *access, const struct server *source,
               struct registrations *const *owners, size_t count, int64_t deadline_ms, struct err *err)
{
	_cleanup_(search_release) struct search search = {
		.client = client, .access = access, .source = source, .owners = owners, .owner_count = count
	};
	_cleanup_free_ char *gap = NULL;
	size_t sessions = 0;

	for (size_t i = 0; i < count; i++)
		sessions += owners[i]->session_ids.count;
	if (sessions == 0)
		return 0;
	/* Before version 1.11, Consul omits the keys that ACLs deny without reporting that the result is incomplete. */
	if (applications_check_rights(client, access, source, WORDS("key"), deadline_ms, &search.reason, err) < 0 ||
	    visit_all(&search, deadline_ms, err) < 0)
		return -1;
	gap = describe_gap(&search);
	for (size_t i = 0; i < count; i++) {
		strv_sort(&owners[i]->locked_keys);
		if (owners[i]->session_ids.count > 0)
			replace_string(&owners[i]->locks_gap, xstrdup_null(gap));
	}
	return 0;
}
