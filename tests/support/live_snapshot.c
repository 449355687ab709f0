/*
 * See live.h: saving and restoring snapshots. An upload is checked as strictly as Consul checks it, and replaces the
 * data only if all of it can be loaded.
 */
#include "live.h"

#include "archive.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/gzip_stream.h"
#include "util/json.h"
#include "util/msgpack.h"
#include "util/tar.h"

#define GO_EPOCH_S ((int64_t)62135596800) /* From the year 1 to 1970. */

enum { GO_TIME_BYTES = 15, TERM = 3 };

/* The types are values of Consul's structs.MessageType. `key` is the member under which live->data has a record. */
static const struct table {
	unsigned char type;
	const char *name, *key;
} tables[] = {
	{ 0, "nodes", "Node" },        { 2, "keys", "Key" },    { 17, "tokens", "AccessorID" },
	{ 19, "policies", "Name" },    { 23, "roles", "Name" }, { 27, "auth-methods", "Name" },
	{ 25, "binding-rules", "ID" },
};

cJSON *live_empty_data(void)
{
	cJSON *data = cJSON_CreateObject();

	ARRAY_FOR_EACH (table, tables, ARRAY_SIZE(tables))
		json_set(data, table->name, cJSON_CreateObject());
	return data;
}

/* The API shows these members as text, but a record has their bytes. */
static bool is_time(const char *member)
{
	return str_is_one_of(member, WORDS("CreateTime", "ExpirationTime"));
}

static bool is_base64(const char *member)
{
	return str_equal(member, "Value");
}

/* ------------------------------------------------------------------------------------------------ saving */

/* Appends a big-endian number of `width` bytes. */
static void pack_number(struct buf *out, uint64_t number, int width)
{
	while (width-- > 0)
		archive_append(out, &(unsigned char){ (unsigned char)(number >> (8 * width)) }, 1);
}

static void pack_head(struct buf *out, unsigned char first, uint64_t number, int width)
{
	archive_append(out, &first, 1);
	pack_number(out, number, width);
}

static void pack_bytes(struct buf *out, const void *bytes, size_t length)
{
	pack_head(out, 0xdb, length, 4);
	archive_append(out, bytes, length);
}

/* The format of Go's Time.MarshalBinary: a version, the seconds, the nanoseconds, and the offset -1 for UTC. */
static void add_time(struct buf *out, const char *text)
{
	int64_t wall_ms;

	if (!clock_scan_ms(text, &wall_ms))
		abort();
	pack_head(out, 1, (uint64_t)(wall_ms / 1000 + GO_EPOCH_S), 8);
	pack_number(out, (uint64_t)(wall_ms % 1000) * 1000000, 4);
	archive_append(out, "\xff\xff", 2);
}

static void pack_string(struct buf *out, const cJSON *value)
{
	_cleanup_buf_ struct buf bytes = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (is_time(value->string))
		add_time(&bytes, value->valuestring);
	else if (!is_base64(value->string))
		buf_adds(&bytes, value->valuestring);
	else if (base64_decode(value->valuestring, &bytes, &err) < 0)
		abort();
	pack_bytes(out, buf_text(&bytes), bytes.len);
}

static void pack(struct buf *out, const cJSON *value)
{
	if (cJSON_IsString(value))
		pack_string(out, value);
	else if (cJSON_IsNumber(value))
		pack_head(out, 0xcf, (uint64_t)value->valuedouble, 8);
	else if (cJSON_IsObject(value))
		pack_head(out, 0xde, (uint64_t)cJSON_GetArraySize(value), 2);
	else if (cJSON_IsArray(value))
		pack_head(out, 0xdc, (uint64_t)cJSON_GetArraySize(value), 2);
	else if (cJSON_IsBool(value))
		archive_append(out, cJSON_IsTrue(value) ? "\xc3" : "\xc2", 1);
	else
		archive_append(out, "\xc0", 1);
	JSON_FOR_EACH (item, value) {
		if (cJSON_IsObject(value))
			pack_bytes(out, item->string, strlen(item->string));
		pack(out, item);
	}
}

static void pack_state(const struct live *live, struct buf *out)
{
	_cleanup_json_ cJSON *header = json_object("LastIndex", json_int(cluster_index(&live->state)), NULL);

	pack(out, header);
	ARRAY_FOR_EACH (table, tables, ARRAY_SIZE(tables)) {
		JSON_FOR_EACH (record, json_get(live->data, table->name)) {
			archive_append(out, &table->type, 1);
			pack(out, record);
		}
	}
}

static cJSON *list_peers(const struct live *live)
{
	cJSON *peers = cJSON_CreateArray();

	for (size_t i = 0; i < LIVE_SERVERS; i++) {
		_cleanup_buf_ struct buf id = BUF_TEXT;

		cluster_node_id(&live->state, i, &id);
		if (live->servers[i].peer != '-')
			cJSON_AddItemToArray(peers, json_object("ID", json_string(buf_text(&id)), NULL));
	}
	return peers;
}

static char *meta_of(const struct live *live, size_t size)
{
	const int64_t index = cluster_index(&live->state);
	cJSON *id = json_stringf("%d-%lld-%lld000", TERM, (long long)index, (long long)clock_wall_s());

	return json_text_take(json_object(
	    "Version", json_int(1), "ID", id, "Index", json_int(index), "Term", json_int(TERM), "Configuration",
	    json_object("Servers", list_peers(live), NULL), "Size", json_int((int64_t)size), NULL));
}

void live_save_snapshot(struct live *live, const void *extra, size_t length, struct buf *out)
{
	_cleanup_buf_ struct buf state = BUF_INIT(ARCHIVE_MAX), tar = BUF_INIT(ARCHIVE_MAX), sums = BUF_TEXT;
	_cleanup_free_ char *meta = NULL;

	pack_state(live, &state);
	if (extra)
		archive_append(&state, extra, length);
	meta = meta_of(live, state.len);
	archive_add(&tar, "meta.json", meta, strlen(meta));
	archive_add(&tar, "state.bin", state.data, state.len);
	archive_add_sum(&sums, "meta.json", meta, strlen(meta));
	archive_add_sum(&sums, "state.bin", state.data, state.len);
	archive_add(&tar, "SHA256SUMS", buf_text(&sums), sums.len);
	archive_end(&tar);
	out->max = ARCHIVE_MAX;
	archive_gzip(out, tar.data, tar.len, Z_BEST_SPEED);
	replace_string(&live->sent, base64_encode(out->data, out->len));
	strv_add(&live->events, "sent a snapshot");
}

/* -------------------------------------------------------------------------------------- reading an archive */

struct upload {
	struct tar tar;
	struct buf meta, state, sums;
	struct buf *current;
};

static void upload_release(struct upload *upload)
{
	tar_release(&upload->tar);
	buf_release(&upload->meta);
	buf_release(&upload->state);
	buf_release(&upload->sums);
}

static int begin_file(void *context, const char *name, uint64_t size, struct err *err)
{
	struct upload *upload = context;

	(void)size;
	if (str_equal(name, "meta.json"))
		upload->current = &upload->meta;
	else if (str_equal(name, "state.bin"))
		upload->current = &upload->state;
	else if (str_equal(name, "SHA256SUMS"))
		upload->current = &upload->sums;
	else
		return err_set(err, ERR_INVALID, "unexpected file \"%s\" in snapshot", name);
	return 0;
}

static int add_to_file(void *context, const void *data, size_t length, struct err *err)
{
	(void)err;
	archive_append(((struct upload *)context)->current, data, length);
	return 0;
}

static int end_file(void *context, struct err *err)
{
	(void)context;
	(void)err;
	return 0;
}

static int feed_tar(void *context, const void *data, size_t length, struct err *err)
{
	return tar_feed(context, data, length, err);
}

static bool has_sum(const struct upload *upload, const char *name, const struct buf *file)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	archive_add_sum(&line, name, buf_text(file), file->len);
	return strstr(buf_text(&upload->sums), buf_text(&line));
}

static int read_archive(struct upload *upload, const struct apiserver_request *request, struct err *err)
{
	struct gzip_stream *gzip = gzip_stream_new(feed_tar, &upload->tar);
	int status = gzip_stream_feed(gzip, request->body, request->body_length, err);

	if (status == 0)
		status = gzip_stream_finish(gzip, err);
	gzip_stream_free(gzip);
	if (status < 0)
		return -1;
	if (upload->tar.state != TAR_END)
		return err_set(err, ERR_INVALID, "unexpected EOF");
	if (!has_sum(upload, "meta.json", &upload->meta) || !has_sum(upload, "state.bin", &upload->state))
		return err_set(err, ERR_INVALID, "hash check failed");
	return 0;
}

/* --------------------------------------------------------------------------------------------- restoring */

static void skip(struct msgpack *rest, size_t length)
{
	rest->data += length;
	rest->length -= length;
}

static cJSON *unpack_string(struct msgpack value, const char *member)
{
	const struct msgpack bytes = msgpack_bytes(value);
	_cleanup_free_ char *text = NULL;
	uint64_t seconds = 0;
	uint32_t nanoseconds = 0;

	if (is_time(member) && bytes.length == GO_TIME_BYTES) {
		for (size_t i = 1; i <= sizeof(seconds); i++)
			seconds = seconds << 8 | bytes.data[i];
		for (size_t i = 1; i <= sizeof(nanoseconds); i++)
			nanoseconds = nanoseconds << 8 | bytes.data[sizeof(seconds) + i];
		text = live_format_time((int64_t)seconds - GO_EPOCH_S, (int)(nanoseconds / 1000000));
	} else if (is_base64(member)) {
		text = base64_encode(bytes.data, bytes.length);
	} else {
		text = msgpack_text(value);
	}
	return json_string(text);
}

static cJSON *unpack(struct msgpack *rest, const char *member);

static cJSON *unpack_array(struct msgpack *rest, uint64_t count)
{
	cJSON *array = cJSON_CreateArray();

	for (uint64_t i = 0; i < count; i++)
		cJSON_AddItemToArray(array, unpack(rest, NULL));
	return array;
}

static cJSON *unpack_map(struct msgpack *rest, uint64_t count)
{
	cJSON *map = cJSON_CreateObject();

	for (uint64_t i = 0; i < count; i++) {
		_cleanup_free_ char *member = msgpack_text(*rest);

		skip(rest, msgpack_size(*rest));
		json_set(map, member, unpack(rest, member));
	}
	return map;
}

/* Removes the first value from `rest`. That value must be complete. */
static cJSON *unpack(struct msgpack *rest, const char *member)
{
	const struct msgpack value = *rest;
	struct msgpack_head head;

	if (!msgpack_read_head(value, &head))
		abort();
	skip(rest, head.size + head.payload);
	if (head.kind == MSGPACK_MAP)
		return unpack_map(rest, head.children / 2);
	if (head.kind == MSGPACK_ARRAY)
		return unpack_array(rest, head.children);
	if (head.kind == MSGPACK_BYTES)
		return unpack_string(value, member);
	if (head.kind == MSGPACK_INTEGER)
		return json_int((int64_t)msgpack_unsigned(value));
	return head.kind == MSGPACK_NIL ? cJSON_CreateNull() : json_bool(*value.data == 0xc3);
}

/* A real Consul has one record for a node, and further records of the same type for its services and checks. */
static bool is_service_or_check(const cJSON *record)
{
	return cJSON_IsObject(json_get(record, "Service")) || cJSON_IsObject(json_get(record, "Check"));
}

/* Records of other types are ignored. Consul would let a repeated record win, which would hide a faulty splice. */
static int load_record(cJSON *data, unsigned char type, const cJSON *record, struct err *err)
{
	ARRAY_FOR_EACH (table, tables, ARRAY_SIZE(tables)) {
		const char *key = json_string_at(record, table->key);
		cJSON *records = json_member(data, table->name);

		if (table->type != type || is_service_or_check(record))
			continue;
		if (!key || json_get(records, key))
			return err_set(err, ERR_INVALID, "a record of the %s is repeated or has no key", table->name);
		json_set(records, key, cJSON_Duplicate(record, true));
	}
	return 0;
}

static int load_state(const struct buf *state, cJSON *data, struct err *err)
{
	struct msgpack rest = { (const unsigned char *)buf_text(state), state->len };

	if (!msgpack_is_set(msgpack_member(rest, "LastIndex")))
		return err_set(err, ERR_INVALID, "the state has no header");
	skip(&rest, msgpack_size(rest));
	while (rest.length > 0) {
		const unsigned char type = *rest.data;
		_cleanup_json_ cJSON *record = NULL;

		skip(&rest, 1);
		if (msgpack_size(rest) == 0)
			return err_set(err, ERR_INVALID, "a record is incomplete");
		record = unpack(&rest, NULL);
		if (load_record(data, type, record, err) < 0)
			return -1;
	}
	return 0;
}

/* As in Raft, the new index exceeds both the cluster's index and the snapshot's index. */
static int restore(struct live *live, const struct apiserver_request *request, struct err *err)
{
	static const struct tar_events events = { begin_file, add_to_file, end_file };
	_cleanup_(upload_release) struct upload upload = {
		.tar = TAR_INIT(&events, &upload), .meta = BUF_TEXT, .state = BUF_INIT(ARCHIVE_MAX), .sums = BUF_TEXT
	};
	_cleanup_json_ cJSON *data = live_empty_data(), *meta = NULL;
	int64_t lead;

	if (read_archive(&upload, request, err) < 0 || load_state(&upload.state, data, err) < 0)
		return -1;
	meta = cJSON_Parse(buf_text(&upload.meta));
	if (json_int_at(meta, "Size", -1) != (int64_t)upload.state.len)
		return err_set(err, ERR_INVALID, "size didn't match");
	lead = json_int_at(meta, "Index", 0) - cluster_index(&live->state);
	live->state.index_gain += (lead > 0 ? lead : 0) + 1;
	cJSON_Delete(live->data);
	live->data = TAKE(data);
	strv_add(&live->events, "replaced the data");
	return 0;
}

void live_answer_snapshot(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_err_ struct err err = ERR_INIT;

	if (str_equal(request->method, "GET")) {
		live_save_snapshot(live, NULL, 0, &answer->scratch);
		answer->body = answer->scratch.data;
		answer->length = answer->scratch.len;
	} else if (restore(live, request, &err) < 0) {
		live_answer_text(answer, 500, err.message);
	}
}
