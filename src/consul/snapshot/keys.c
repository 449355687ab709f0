#include "consul/snapshot/keys.h"

#include <inttypes.h>
#include <string.h>

#include <openssl/sha.h>

#include "consul/agent/http.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json_stream.h"

/* A transaction has at most 64 operations before Consul 1.14, and 512 KiB, in which values are base64. */
enum { OPERATIONS_MAX = 64, TRANSACTION_BYTES = 256 * 1024 };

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

/* The slashes are escaped, too, which Consul decodes. */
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

/* -------------------------------------------------------------------------------------------- the file */

static bool is_default(struct msgpack tenant)
{
	return msgpack_is_text(tenant, "") || msgpack_is_text(tenant, "default");
}

static bool can_be_written(struct msgpack record, const char *name)
{
	return msgpack_is_text(msgpack_member(record, "Key"), name) &&
	       is_default(msgpack_member(record, "Namespace")) && is_default(msgpack_member(record, "Partition"));
}

int keys_collect(void *context, struct msgpack record, struct err *err)
{
	struct saved_keys *keys = context;
	const struct msgpack value = msgpack_bytes(msgpack_member(record, "Value"));
	_cleanup_free_ char *name = msgpack_text(msgpack_member(record, "Key"));
	struct saved_key *key;

	(void)err;
	if (!str_starts_with(name, keys->prefix))
		return 0;
	if (!can_be_written(record, name)) {
		keys->left_out++;
		return 0;
	}
	key = ARRAY_PUSH(keys->items, keys->count);
	*key = (struct saved_key){ .name = TAKE(name), .flags = msgpack_unsigned(msgpack_member(record, "Flags")) };
	SHA256(value.data, value.length, key->sum);
	return 0;
}

/* ----------------------------------------------------------------------------------------- the cluster */

/* Flags use all 64 bits. */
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

static int compare_one(void *context, const cJSON *live, struct err *err)
{
	struct saved_keys *keys = context;
	struct saved_key *key = find(keys, json_string_at(live, "Key"));
	const char *encoded = json_string_at(live, "Value");
	_cleanup_buf_ struct buf value = { .max = BUF_TEXT_MAX, .secret = true };

	if (!key) {
		keys->only_in_cluster++;
		return 0;
	}
	if (encoded && base64_decode(encoded, &value, err) < 0)
		return -1;
	key->index = unsigned_at(live, "ModifyIndex");
	if (key->flags == unsigned_at(live, "Flags") && has_value(key, buf_text(&value), value.len))
		key->status = KEY_SAME;
	else
		key->status = str_is_empty(json_string_at(live, "Session")) ? KEY_DIFFERS : KEY_LOCKED;
	return 0;
}

int keys_compare(struct saved_keys *keys, struct err *err)
{
	_cleanup_(json_stream_release) struct json_stream stream =
	    JSON_STREAM(.take_item = compare_one, .context = keys);
	_cleanup_free_ char *path = path_of(keys->prefix, "recurse&consistent");
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_GET, .path = path, .sink = json_stream_feed, .sink_context = &stream,
	               .idle_ms = keys->idle_ms);

	stream.item.max = BUF_TEXT_MAX;
	if (keys->count > 1)
		qsort(keys->items, keys->count, sizeof(*keys->items), compare_names);
	if (send_call(keys, &call, err) < 0)
		return -1;
	if (call.is_filtered) {
		err_set(err, ERR_FORBIDDEN, "ACLs hide some of these keys from your token");
		return err_hint(err, "give a token with key:write on the whole prefix: --token-file FILE");
	}
	if (call.http_status == 200)
		return json_stream_finish(&stream, err);
	return call.http_status == 404 ? 0
	                               : agent_refused(&call, keys->caller.server, "list the keys", "key:write", err);
}

/* --------------------------------------------------------------------------------------------- writing */

static void set_status(const struct saved_keys *keys, const cJSON *operation, enum key_status status)
{
	struct saved_key *key = find(keys, json_string_at(operation, "KV.Key"));

	if (key)
		key->status = status;
}

/* Consul has rolled the transaction back, and names each operation that has failed. */
static int drop_changed(struct saved_keys *keys, const struct agent_call *call, struct err *err)
{
	_cleanup_json_secret_ cJSON *answer = json_parse_or_null(buf_text(&call->answer), call->answer.len);
	const cJSON *errors = json_get(answer, "Errors");

	if (cJSON_GetArraySize(errors) == 0)
		return err_set(err, ERR_PROTOCOL, "Consul has refused a transaction without a reason");
	for (int i = cJSON_GetArraySize(errors) - 1; i >= 0; i--) {
		const cJSON *error = cJSON_GetArrayItem(errors, i);
		const char *what = json_string_at(error, "What");
		_cleanup_json_secret_ cJSON *operation =
		    cJSON_DetachItemFromArray(keys->operations, (int)json_int_at(error, "OpIndex", -1));

		if (!operation || !what)
			return err_set(err, ERR_PROTOCOL, "Consul has refused a transaction without a reason");
		if (!strstr(what, "index is stale"))
			return err_set(err, ERR_FAILED, "Consul has refused the key %s: %s",
			               json_string_at(operation, "KV.Key"), what);
		set_status(keys, operation, KEY_CHANGED);
	}
	return 0;
}

int keys_flush(struct saved_keys *keys, struct err *err)
{
	while (json_first(keys->operations)) {
		_cleanup_secret_ char *body = json_text(keys->operations);
		_cleanup_agent_call_ struct agent_call call =
		    AGENT_CALL(.method = KUBE_PUT, .path = "/v1/txn", .body = body);

		if (send_call(keys, &call, err) < 0)
			return -1;
		if (call.http_status == 200)
			break;
		if (call.http_status != 409)
			return agent_refused(&call, keys->caller.server, "write the keys", "key:write", err);
		if (drop_changed(keys, &call, err) < 0)
			return -1;
	}
	JSON_FOR_EACH (operation, keys->operations)
		set_status(keys, operation, KEY_WRITTEN);
	json_free_secret(TAKE(keys->operations));
	keys->operation_bytes = 0;
	return 0;
}

static int add_operation(struct saved_keys *keys, const struct saved_key *key, struct msgpack value, struct err *err)
{
	const size_t bytes = strlen(key->name) + value.length;
	_cleanup_secret_ char *encoded = base64_encode(value.data, value.length);

	if ((cJSON_GetArraySize(keys->operations) == OPERATIONS_MAX ||
	     keys->operation_bytes + bytes > TRANSACTION_BYTES) &&
	    keys_flush(keys, err) < 0)
		return -1;
	if (!keys->operations)
		keys->operations = cJSON_CreateArray();
	keys->operation_bytes += bytes;
	/* clang-format off */
	cJSON_AddItemToArray(keys->operations, json_object(
		"KV", json_object("Verb", json_string("cas"),
				  "Key", json_string(key->name),
				  "Value", json_string(encoded),
				  "Flags", unsigned_json(key->flags),
				  "Index", unsigned_json(key->index),
				  NULL),
		NULL));
	/* clang-format on */
	return 0;
}

static int write_alone(struct saved_keys *keys, struct saved_key *key, struct msgpack value, struct err *err)
{
	_cleanup_free_ char *query = xasprintf("cas=%" PRIu64 "&flags=%" PRIu64, key->index, key->flags);
	_cleanup_free_ char *path = path_of(key->name, query);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.method = KUBE_PUT, .path = path, .body = value.length > 0 ? (const char *)value.data : NULL,
	               .body_length = value.length);

	if (send_call(keys, &call, err) < 0)
		return -1;
	if (call.http_status != 200) {
		agent_refused(&call, keys->caller.server, "write it", "key:write", err);
		return err_wrap(err, "key %s", key->name);
	}
	key->status = str_starts_with(buf_text(&call.answer), "true") ? KEY_WRITTEN : KEY_CHANGED;
	return 0;
}

/* A large value does not fit a transaction, and JSON cannot carry a name that is not UTF-8. */
int keys_write(void *context, struct msgpack record, struct err *err)
{
	struct saved_keys *keys = context;
	const struct msgpack value = msgpack_bytes(msgpack_member(record, "Value"));
	_cleanup_free_ char *name = msgpack_text(msgpack_member(record, "Key"));
	struct saved_key *key = find(keys, name);

	if (!key || (key->status != KEY_MISSING && key->status != KEY_DIFFERS) || !can_be_written(record, name))
		return 0;
	if (!has_value(key, value.data, value.length))
		return err_set(err, ERR_FAILED, "the file has changed since it was compared");
	if (value.length > TRANSACTION_BYTES || str_has_odd(name))
		return write_alone(keys, key, value, err);
	return add_operation(keys, key, value, err);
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
	ARRAY_FOR_EACH (key, keys->items, keys->count)
		free(key->name);
	free(keys->items);
	json_free_secret(keys->operations);
}
