#include "tasks/backup/restore/keys.h"

#include <inttypes.h>
#include <string.h>

#include <openssl/sha.h>

#include "consul/agent/http.h"
#include "tasks/backup/snapshot/key_lookup.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json_stream.h"

/*
 * This limits the size of the data in one transaction. It is half of Consul's default limit of 512 KiB, because base64
 * encoding makes the values larger.
 */
enum { TRANSACTION_BYTES = 256 * 1024 };

#define QUERY_KEY  "consistent"
#define QUERY_LIST "recurse&consistent"

static int compare_names(const void *a, const void *b)
{
	return strcmp(((const struct saved_key *)a)->name, ((const struct saved_key *)b)->name);
}

static int compare_with_name(const void *name, const void *key)
{
	return strcmp(name, ((const struct saved_key *)key)->name);
}

static struct saved_key *find(const struct saved_keys *keys, const char *name)
{
	return name && keys->count > 0
	           ? bsearch(name, keys->items, keys->count, sizeof(*keys->items), compare_with_name)
	           : NULL;
}

static bool has_value(const struct saved_key *key, const void *value, size_t length)
{
	unsigned char sum[KEY_SUM_BYTES];

	return memcmp(SHA256(value, length, sum), key->sum, sizeof(sum)) == 0;
}

/* Returns the API path of a key as a new string. Slashes in the name are also escaped, and Consul decodes them. */
static char *path_of(const char *name, const char *query)
{
	struct buf path = BUF_TEXT;

	buf_adds(&path, "/v1/kv/");
	buf_add_url(&path, name);
	buf_addf(&path, "?%s", query);
	return buf_detach(&path);
}

static int send_call(struct saved_keys *keys, struct agent_call *call, struct err *err)
{
	struct acl_caller *caller = &keys->caller;

	if ((call->method != KUBE_GET && lease_check(&caller->lease, err) < 0) ||
	    agent_call(caller->client, caller->server, caller->access, call, caller->deadline_ms, err) < 0)
		return -1;
	caller->deadline_ms = clock_later(caller->deadline_ms, keys->idle_ms);
	return 0;
}

/*
 * Returns whether Consul refused the request because of a name or a size in it. A redirect counts as a refusal, because
 * Consul redirects a path that contains "//" or ".." to a different key.
 */
static bool is_rejected(const struct agent_call *call)
{
	const long status = call->http_status;

	return status == 301 || status == 307 || status == 308 || status == 400 || status == 413 || status == 414;
}

static char *response_of(const struct agent_call *call)
{
	_cleanup_free_ char *message = agent_message(call);

	if (call->http_status < 400)
		return xasprintf("HTTP %ld: Consul redirected the request to a different key name", call->http_status);
	return xasprintf("HTTP %ld%s%s", call->http_status, *message ? ": " : "", message);
}

static void reject(struct saved_key *key, enum key_rejection rejection, const char *reason)
{
	key->status = KEY_REJECTED;
	key->rejection = rejection;
	replace_string(&key->reason, str_visible(reason, AGENT_SHOWN_BYTES));
}

/* -------------------------------------------------------------------------------------------- the file */

static bool has_selected_prefix(const struct saved_keys *keys, const char *name)
{
	for (size_t i = 0; i < keys->prefixes.count; i++)
		if (str_starts_with(name, keys->prefixes.items[i]))
			return true;
	return false;
}

int keys_collect(void *context, struct msgpack record, struct err *err)
{
	struct saved_keys *keys = context;
	const struct msgpack value = msgpack_bytes(msgpack_member(record, "Value"));
	_cleanup_free_ char *name = msgpack_text(msgpack_member(record, "Key"));
	struct saved_key *key;

	(void)err;
	if (!strv_contains(&keys->names, name) && !has_selected_prefix(keys, name))
		return 0;
	if (!key_record_is(record, name)) {
		keys->left_out++;
		return 0;
	}
	key = ARRAY_PUSH(keys->items, keys->count);
	*key = (struct saved_key){ .name = TAKE(name), .flags = msgpack_unsigned(msgpack_member(record, "Flags")) };
	SHA256(value.data, value.length, key->sum);
	/*
	 * Skip a key that a session had locked when the snapshot was saved, for example for leader election or
	 * membership. The session is not restored, so nothing would ever release or delete the key.
	 */
	if (msgpack_bytes(msgpack_member(record, "Session")).length > 0)
		key->status = KEY_WAS_LOCKED;
	return 0;
}

bool keys_have_name(const struct saved_keys *keys, const char *name)
{
	ARRAY_FOR_EACH (key, keys->items, keys->count)
		if (str_equal(key->name, name))
			return true;
	return false;
}

bool keys_have_prefix(const struct saved_keys *keys, const char *prefix)
{
	ARRAY_FOR_EACH (key, keys->items, keys->count)
		if (str_starts_with(key->name, prefix))
			return true;
	return false;
}

/* ----------------------------------------------------------------------------------------- the cluster */

/* Returns an unsigned number without loss of precision, because a key's flags can use all 64 bits. */
static uint64_t unsigned_at(const cJSON *json, const char *key)
{
	const cJSON *number = json_get(json, key);
	uint64_t value = 0;

	if (number && str_to_uint64(number->valuestring, &value) == 0)
		return value;
	return (uint64_t)json_int_at(json, key, 0);
}

static cJSON *unsigned_json(uint64_t value)
{
	_cleanup_free_ char *digits = xasprintf("%" PRIu64, value);

	return json_number(digits);
}

/*
 * Holds the state for comparing the keys under one prefix. The list from Consul may cover a parent prefix, and so
 * include other keys.
 */
struct comparison {
	struct saved_keys *keys;
	const char *prefix;
	bool is_exact; /* The prefix is the name of the only key to compare. */
};

static bool is_compared(const struct comparison *comparison, const char *name)
{
	if (comparison->is_exact)
		return str_equal(name, comparison->prefix);
	return name && str_starts_with(name, comparison->prefix);
}

static int compare_one(void *context, const cJSON *live, struct err *err)
{
	const struct comparison *comparison = context;
	const char *name = json_string_at(live, "Key"), *encoded = json_string_at(live, "Value");
	struct saved_key *key = find(comparison->keys, name);
	_cleanup_buf_ struct buf value = { .max = BUF_TEXT_MAX, .secret = true };

	if (!is_compared(comparison, name))
		return 0;
	if (!key) {
		comparison->keys->only_in_cluster++;
		return 0;
	}
	if (key->status == KEY_WAS_LOCKED)
		return 0;
	if (encoded && base64_decode(encoded, &value, err) < 0)
		return -1;
	key->index = unsigned_at(live, "ModifyIndex");
	if (key->flags == unsigned_at(live, "Flags") && has_value(key, buf_text(&value), value.len))
		key->status = KEY_SAME;
	else
		key->status = str_is_empty(json_string_at(live, "Session")) ? KEY_DIFFERS : KEY_LOCKED;
	return 0;
}

/* Requests one key or a list of keys, and compares them. The caller checks and releases ret_call. */
static int compare_live(struct comparison *comparison, const char *name, const char *query, struct agent_call *ret_call,
                        struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = compare_one, .context = comparison);
	_cleanup_free_ char *path = path_of(name, query);

	stream.item.max = BUF_TEXT_MAX;
	*ret_call = (struct agent_call)AGENT_CALL(.method = KUBE_GET, .path = path, .sink = json_stream_feed,
	                                          .sink_context = &stream, .idle_ms = comparison->keys->idle_ms);
	if (send_call(comparison->keys, ret_call, err) < 0)
		return -1;
	return ret_call->http_status == 200 ? json_stream_finish(&stream, err) : 0;
}

static int check_listed(const struct saved_keys *keys, const struct agent_call *call, struct err *err)
{
	if (call->http_status == 200 || call->http_status == 404)
		return 0;
	return agent_refused(call, keys->caller.server, "list the keys", "key:write", err);
}

/* Shortens "a/b/c" and "a/b/c/" to "a/b/", and "a/" to "". */
static void cut_last_segment(char *prefix)
{
	size_t length = strlen(prefix) - 1;

	while (length > 0 && prefix[length - 1] != '/')
		length--;
	prefix[length] = '\0';
}

/*
 * Compares the snapshot's keys with the live keys if Consul has rejected the URL that lists their prefix. The function
 * lists the nearest parent prefix that Consul accepts instead. If no parent can be listed completely, a key that
 * appears to be missing might still exist in Consul. Such a key is marked as rejected, so that it is not overwritten.
 */
static int compare_by_parent(struct comparison *comparison, const struct agent_call *rejected, struct err *err)
{
	struct saved_keys *keys = comparison->keys;
	_cleanup_free_ char *parent = xstrdup(comparison->prefix), *response = response_of(rejected);
	_cleanup_free_ char *reason = xasprintf("cannot list its prefix: %s", response);

	while (*parent) {
		_cleanup_agent_call_ struct agent_call call = AGENT_CALL();

		cut_last_segment(parent);
		if (compare_live(comparison, parent, QUERY_LIST, &call, err) < 0)
			return -1;
		if (call.is_filtered || call.http_status == 403)
			break;
		if (!is_rejected(&call))
			return check_listed(keys, &call, err);
	}
	ARRAY_FOR_EACH (key, keys->items, keys->count)
		if (key->status == KEY_MISSING && is_compared(comparison, key->name))
			reject(key, KEY_REJECTION_OTHER, reason);
	return 0;
}

static int compare_prefix(struct saved_keys *keys, const char *prefix, struct err *err)
{
	struct comparison comparison = { .keys = keys, .prefix = prefix };
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL();

	if (compare_live(&comparison, prefix, QUERY_LIST, &call, err) < 0)
		return -1;
	if (is_rejected(&call))
		return compare_by_parent(&comparison, &call, err);
	if (call.is_filtered) {
		err_set(err, ERR_FORBIDDEN, "ACLs hide some of these keys from your token");
		return err_hint(err, "pass a token that has key:write on the whole prefix: --token-file FILE");
	}
	return check_listed(keys, &call, err);
}

/* Reads only this key, so that the token needs no access to other keys that start with its name. */
static int compare_key(struct saved_keys *keys, const char *name, struct err *err)
{
	struct comparison comparison = { .keys = keys, .prefix = name, .is_exact = true };
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL();

	if (compare_live(&comparison, name, QUERY_KEY, &call, err) < 0)
		return -1;
	if (is_rejected(&call))
		return compare_by_parent(&comparison, &call, err);
	if (call.http_status == 200 || call.http_status == 404)
		return 0;
	return agent_refused(&call, keys->caller.server, "read the key", "key:write", err);
}

int keys_compare(struct saved_keys *keys, struct err *err)
{
	const char *compared = NULL;

	if (keys->count > 1)
		qsort(keys->items, keys->count, sizeof(*keys->items), compare_names);
	/* Skip a prefix that an earlier prefix covers. Sorting puts "a/" directly before "a/b" and "a/c". */
	strv_sort(&keys->prefixes);
	for (size_t i = 0; i < keys->prefixes.count; i++) {
		if (compared && str_starts_with(keys->prefixes.items[i], compared))
			continue;
		compared = keys->prefixes.items[i];
		if (compare_prefix(keys, compared, err) < 0)
			return err_wrap(err, "prefix \"%s\"", *compared ? compared : "/");
	}
	for (size_t i = 0; i < keys->names.count; i++) {
		const char *name = keys->names.items[i];

		if (!has_selected_prefix(keys, name) && compare_key(keys, name, err) < 0)
			return err_wrap(err, "key \"%s\"", name);
	}
	return 0;
}

/* --------------------------------------------------------------------------------------------- writing */

static bool needs_write(const struct saved_key *key)
{
	return key->status == KEY_MISSING || key->status == KEY_DIFFERS;
}

static void reject_for_response(struct saved_key *key, const struct agent_call *call)
{
	_cleanup_free_ char *response = response_of(call);
	enum key_rejection rejection = KEY_REJECTION_OTHER;

	if (call->http_status == 413)
		rejection = KEY_REJECTION_SIZE;
	else if (call->http_status == 403)
		rejection = KEY_REJECTION_ACL;
	reject(key, rejection, response);
}

/* Reads a key whose repeated write was rejected as outdated, because the first attempt may have written the key. */
static int resolve_doubt(struct saved_keys *keys, struct saved_key *key, struct err *err)
{
	_cleanup_free_ char *path = path_of(key->name, QUERY_KEY);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.path = path);
	struct comparison comparison = { .keys = keys, .prefix = key->name, .is_exact = true };
	_cleanup_json_secret_ cJSON *live = NULL;

	if (key->status != KEY_CHANGED)
		return 0;
	if (send_call(keys, &call, err) < 0)
		return -1;
	if (call.http_status == 404)
		return 0;
	if (agent_json(&call, "read a key", "key:read", &live, err) < 0 ||
	    compare_one(&comparison, json_first(live), err) < 0)
		return -1;
	key->status = key->status == KEY_SAME ? KEY_WRITTEN : KEY_CHANGED;
	return 0;
}

/* Writes one key through /v1/kv. */
static int write_alone(struct saved_keys *keys, struct saved_key *key, const void *value, size_t length,
                       struct err *err)
{
	_cleanup_free_ char *query = xasprintf("cas=%" PRIu64 "&flags=%" PRIu64, key->index, key->flags);
	_cleanup_free_ char *path = path_of(key->name, query);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = path, .body = length > 0 ? value : NULL, .body_length = length);

	if (send_call(keys, &call, err) < 0)
		return -1;
	if (is_rejected(&call) || call.http_status == 403) {
		reject_for_response(key, &call);
		return 0;
	}
	if (call.http_status != 200) {
		agent_refused(&call, keys->caller.server, "write it", "key:write", err);
		return err_wrap(err, "key %s", key->name);
	}
	key->status = str_starts_with(buf_text(&call.answer), "true") ? KEY_WRITTEN : KEY_CHANGED;
	return call.is_in_doubt ? resolve_doubt(keys, key, err) : 0;
}

static char *transaction_of(const struct pending_key *batch, size_t count)
{
	cJSON *operations = cJSON_CreateArray();

	ARRAY_FOR_EACH (pending, batch, count) {
		_cleanup_secret_ char *encoded = base64_encode(buf_text(&pending->value), pending->value.len);

		/* clang-format off */
		cJSON_AddItemToArray(operations, json_object(
			"KV", json_object("Verb", json_string("cas"),
					  "Key", json_string(pending->key->name),
					  "Value", json_string(encoded),
					  "Flags", unsigned_json(pending->key->flags),
					  "Index", unsigned_json(pending->key->index),
					  NULL),
			NULL));
		/* clang-format on */
	}
	return json_text_take(operations);
}

/*
 * Sets the status of each key whose operation failed in a transaction that Consul has rolled back. Consul's response
 * lists these operations. If this function returns 0, it has set the status of at least one key.
 */
static int mark_failed(const struct pending_key *batch, size_t count, const struct agent_call *call, struct err *err)
{
	_cleanup_json_secret_ cJSON *answer = json_parse_or_null(buf_text(&call->answer), call->answer.len);
	const cJSON *errors = json_get(answer, "Errors");

	if (!json_first(errors))
		return err_set(err, ERR_PROTOCOL, "Consul rejected a transaction and gave no reason");
	JSON_FOR_EACH (error, errors) {
		const char *what = json_string_at(error, "What");
		const int64_t index = json_int_at(error, "OpIndex", -1);

		if (!what || index < 0 || index >= (int64_t)count)
			return err_set(err, ERR_PROTOCOL, "Consul rejected a transaction without a reason");
		if (strstr(what, "index is stale"))
			batch[index].key->status = KEY_CHANGED;
		else if (strstr(what, "Permission denied"))
			reject(batch[index].key, KEY_REJECTION_ACL, what);
		else
			reject(batch[index].key, KEY_REJECTION_OTHER, what);
	}
	return 0;
}

/*
 * Moves the keys that still need to be written to the front of the batch, without reordering them. Returns the number
 * of those keys.
 */
static size_t keep_unwritten(struct pending_key *batch, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		const struct pending_key pending = batch[i];

		if (!needs_write(pending.key))
			continue;
		batch[i] = batch[kept];
		batch[kept++] = pending;
	}
	return kept;
}

/*
 * Writes the keys in one transaction. Consul rejects the whole transaction if one key is invalid, so a rejected batch
 * is split in half repeatedly until that key is isolated.
 */
static int write_batch(struct saved_keys *keys, struct pending_key *batch, size_t count, struct err *err)
{
	_cleanup_secret_ char *body = transaction_of(batch, count);
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = "/v1/txn", .body = body);

	if (count == 0)
		return 0;
	if (send_call(keys, &call, err) < 0)
		return -1;
	if (call.http_status == 200) {
		ARRAY_FOR_EACH (pending, batch, count)
			pending->key->status = KEY_WRITTEN;
		return 0;
	}
	if (call.http_status == 409) {
		if (mark_failed(batch, count, &call, err) < 0)
			return -1;
		for (size_t i = 0; call.is_in_doubt && i < count; i++)
			if (resolve_doubt(keys, batch[i].key, err) < 0)
				return -1;
		return write_batch(keys, batch, keep_unwritten(batch, count), err);
	}
	if (!is_rejected(&call))
		return agent_refused(&call, keys->caller.server, "write the keys", "key:write", err);
	if (count > 1) {
		if (write_batch(keys, batch, count / 2, err) < 0)
			return -1;
		return write_batch(keys, batch + count / 2, count - count / 2, err);
	}
	/* The transaction is too large. Try /v1/kv, where the value may fit because it is not base64-encoded. */
	if (call.http_status == 413)
		return write_alone(keys, batch->key, buf_text(&batch->value), batch->value.len, err);
	reject_for_response(batch->key, &call);
	return 0;
}

static void clear_batch(struct saved_keys *keys)
{
	ARRAY_FOR_EACH (pending, keys->batch, keys->batch_count)
		buf_release(&pending->value);
	keys->batch_count = 0;
	keys->batch_bytes = 0;
}

int keys_flush(struct saved_keys *keys, struct err *err)
{
	const int status = write_batch(keys, keys->batch, keys->batch_count, err);

	clear_batch(keys);
	return status;
}

static int add_to_batch(struct saved_keys *keys, struct saved_key *key, struct msgpack value, struct err *err)
{
	const size_t bytes = strlen(key->name) + value.length;
	struct pending_key *pending;

	if ((keys->batch_count == KEYS_BATCH_MAX || keys->batch_bytes + bytes > TRANSACTION_BYTES) &&
	    keys_flush(keys, err) < 0)
		return -1;
	keys->batch_bytes += bytes;
	pending = &keys->batch[keys->batch_count++];
	*pending = (struct pending_key){ key, { .max = BUF_TEXT_MAX, .secret = true } };
	if (value.length > 0 && buf_add(&pending->value, value.data, value.length) < 0)
		return err_set(err, ERR_TOO_LARGE, "the value of the key %s is too large", key->name);
	return 0;
}

static bool is_utf8(const char *name)
{
	_cleanup_free_ char *valid = str_utf8(name);

	return str_equal(valid, name);
}

/*
 * Two kinds of keys are written individually: those whose value is too large for a transaction, and those whose name is
 * not UTF-8, which JSON cannot represent.
 */
int keys_write(void *context, struct msgpack record, struct err *err)
{
	struct saved_keys *keys = context;
	const struct msgpack value = msgpack_bytes(msgpack_member(record, "Value"));
	_cleanup_free_ char *name = msgpack_text(msgpack_member(record, "Key"));
	struct saved_key *key = find(keys, name);

	if (!key || !needs_write(key) || !key_record_is(record, name))
		return 0;
	if (!has_value(key, value.data, value.length))
		return err_set(err, ERR_FAILED, "the snapshot file changed after the keys were compared");
	if (value.length > TRANSACTION_BYTES || !is_utf8(name))
		return write_alone(keys, key, value.data, value.length, err);
	return add_to_batch(keys, key, value, err);
}

size_t keys_count(const struct saved_keys *keys, enum key_status status)
{
	size_t count = 0;

	ARRAY_FOR_EACH (key, keys->items, keys->count)
		count += key->status == status;
	return count;
}

void keys_release(struct saved_keys *keys)
{
	ARRAY_FOR_EACH (key, keys->items, keys->count) {
		free(key->name);
		free(key->reason);
	}
	free(keys->items);
	clear_batch(keys);
	strv_release(&keys->names);
	strv_release(&keys->prefixes);
}
