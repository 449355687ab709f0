/* Checks whether an archive is complete, and counts what it has, while it arrives. */
#include "consul/snapshot/save.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include <openssl/evp.h>
#define ZLIB_CONST
#include <zlib.h>

#include "consul/snapshot/tar.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define META  "meta.json"
#define STATE "state.bin"
#define SUMS  "SHA256SUMS"

/* Consul writes three files. */
#define ENTRIES_MAX 16
/* Some hundred bytes for each server. */
#define META_MAX ((size_t)1024 * 1024)
#define SUMS_MAX ((size_t)16 * 1024)

#define SUM_BYTES 32
#define SHOWN_MAX 100 /* bytes of a name that an error shows */
/* zlib is given, and gives, so many bytes at a time. */
#define PIECE ((size_t)32 * 1024)

/* ------------------------------------------------------------------------ counting the records of state.bin */

/*
 * state.bin is a header, then records until the end: one byte with the type, then one MessagePack value, most often a
 * map. Only lengths are read, and the names of a record's members. Values are skipped, so that no secret is kept.
 *
 * Sources: Consul's agent/consul/fsm/snapshot_ce.go and agent/structs/structs.go (types are never renumbered); the
 * MessagePack specification.
 */
enum state_bin_position {
	STATE_BIN_AT_HEAD,
	STATE_BIN_AT_TYPE,
	STATE_BIN_AT_LENGTH,
	STATE_BIN_AT_PAYLOAD,
	STATE_BIN_LOST
};

struct state_bin {
	enum state_bin_position position;
	bool in_record;      /* false: in the header, which has no type */
	unsigned char type;  /* of the record */
	bool is_begun;       /* the record's own head was read */
	uint64_t items;      /* of the record, still to come: a map has a name and a value for each member */
	uint64_t values;     /* of the present item, still to come: more than one if it is nested */
	bool is_name;        /* the present item is a member's name */
	unsigned char head;  /* of a value whose length is being read */
	size_t length_bytes; /* of that length, still to come */
	uint64_t length;
	uint64_t payload;   /* bytes of the present value, still to come */
	char name[8];       /* the last member's name; a longer one is cut */
	size_t name_length; /* of all of it */
	bool has_service;   /* the record, a registration, is one of a service, or of a check; else of a node */
	bool has_check;
	uint64_t counts[SNAPSHOT_KINDS];
};

/* MessagePack's first bytes from FIRST on; those below have their length in them. */
enum { FIRST = 0xc0, NEGATIVE = 0xe0 };
enum shape { SHAPE_NONE, SHAPE_PLAIN, SHAPE_ARRAY, SHAPE_MAP };

/* A length in so many bytes, and more bytes that always follow. */
static const struct format {
	enum shape shape;
	unsigned char length_bytes;
	unsigned char more;
} formats[NEGATIVE - FIRST] = {
	{ SHAPE_PLAIN, 0, 0 },                                                /* nil */
	{ SHAPE_NONE, 0, 0 },   { SHAPE_PLAIN, 0, 0 },                        /* false, true */
	{ SHAPE_PLAIN, 0, 0 },  { SHAPE_PLAIN, 1, 0 },                        /* bytes */
	{ SHAPE_PLAIN, 2, 0 },  { SHAPE_PLAIN, 4, 0 }, { SHAPE_PLAIN, 1, 1 }, /* extensions, which have a type */
	{ SHAPE_PLAIN, 2, 1 },  { SHAPE_PLAIN, 4, 1 }, { SHAPE_PLAIN, 0, 4 }, /* float */
	{ SHAPE_PLAIN, 0, 8 },  { SHAPE_PLAIN, 0, 1 },                        /* unsigned */
	{ SHAPE_PLAIN, 0, 2 },  { SHAPE_PLAIN, 0, 4 }, { SHAPE_PLAIN, 0, 8 },
	{ SHAPE_PLAIN, 0, 1 }, /* signed */
	{ SHAPE_PLAIN, 0, 2 },  { SHAPE_PLAIN, 0, 4 }, { SHAPE_PLAIN, 0, 8 },
	{ SHAPE_PLAIN, 0, 2 }, /* extensions of 1, 2, 4, 8 and 16 bytes */
	{ SHAPE_PLAIN, 0, 3 },  { SHAPE_PLAIN, 0, 5 }, { SHAPE_PLAIN, 0, 9 },
	{ SHAPE_PLAIN, 0, 17 }, { SHAPE_PLAIN, 1, 0 }, /* text */
	{ SHAPE_PLAIN, 2, 0 },  { SHAPE_PLAIN, 4, 0 }, { SHAPE_ARRAY, 2, 0 },
	{ SHAPE_ARRAY, 4, 0 },  { SHAPE_MAP, 2, 0 },   { SHAPE_MAP, 4, 0 },
};

/* Of structs.MessageType. Others are Consul's own bookkeeping. */
enum { TYPE_REGISTER = 0 };
static const struct {
	unsigned char type;
	enum snapshot_kind kind;
} types[] = {
	{ 2, SNAPSHOT_KEYS },      { 3, SNAPSHOT_SESSIONS },    { 4, SNAPSHOT_TOKENS },
	{ 7, SNAPSHOT_QUERIES },   { 12, SNAPSHOT_INTENTIONS }, { 17, SNAPSHOT_TOKENS },
	{ 19, SNAPSHOT_POLICIES }, { 22, SNAPSHOT_CONFIG },     { 23, SNAPSHOT_ROLES },
};

/* ----------------------------------------------------------------------------------------- records */

static void count_record(struct state_bin *state)
{
	if (!state->in_record)
		return;
	if (state->type == TYPE_REGISTER)
		state->counts[state->has_service ? SNAPSHOT_SERVICES
		              : state->has_check ? SNAPSHOT_CHECKS
		                                 : SNAPSHOT_NODES]++;
	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (types[i].type == state->type)
			state->counts[types[i].kind]++;
}

static void end_record(struct state_bin *state)
{
	count_record(state);
	state->position = STATE_BIN_AT_TYPE;
	state->in_record = true;
	state->is_begun = state->has_service = state->has_check = false;
}

/* A value has ended, and with it perhaps its item, and its record. */
static void go_on(struct state_bin *state)
{
	state->position = STATE_BIN_AT_HEAD;
	if (state->values > 0)
		return;
	if (--state->items == 0) {
		end_record(state);
		return;
	}
	state->values = 1;
	state->is_name = !state->is_name;
	if (state->is_name)
		state->name_length = 0;
}

static bool is_named(const struct state_bin *state, const char *name)
{
	return state->name_length == strlen(name) && memcmp(state->name, name, state->name_length) == 0;
}

/* ------------------------------------------------------------------------------------------ values */

/* count: bytes of a plain value, members of the others. */
static void begin_value(struct state_bin *state, enum shape shape, uint64_t count)
{
	bool is_member = state->is_begun && !state->is_name && state->values == 1;

	if (!state->is_begun) {
		state->is_begun = true;
		state->is_name = shape == SHAPE_MAP;
		state->name_length = 0;
		state->values = 1;
		state->items = shape == SHAPE_MAP ? 2 * count : 1;
		if (shape == SHAPE_MAP) {
			state->position = STATE_BIN_AT_HEAD;
			if (count == 0)
				end_record(state);
			return;
		}
	}
	if (is_member && state->head != FIRST) {
		state->has_service |= is_named(state, "Service");
		state->has_check |= is_named(state, "Check");
	}
	state->values--;
	if (shape != SHAPE_PLAIN)
		state->values += shape == SHAPE_MAP ? 2 * count : count;
	state->payload = shape == SHAPE_PLAIN ? count : 0;
	if (state->payload > 0)
		state->position = STATE_BIN_AT_PAYLOAD;
	else
		go_on(state);
}

static void take_head(struct state_bin *state, unsigned char head)
{
	const struct format *format;

	state->head = head;
	if (head < 0x80 || head >= NEGATIVE) {
		begin_value(state, SHAPE_PLAIN, 0);
		return;
	}
	if (head < FIRST) {
		bool is_text = head >= 0xa0;

		begin_value(state,
		            is_text        ? SHAPE_PLAIN
		            : head >= 0x90 ? SHAPE_ARRAY
		                           : SHAPE_MAP,
		            head & (is_text ? 0x1f : 0x0f));
		return;
	}
	format = &formats[head - FIRST];
	if (format->shape == SHAPE_NONE) {
		state->position = STATE_BIN_LOST;
	} else if (format->length_bytes == 0) {
		begin_value(state, format->shape, format->more);
	} else {
		state->position = STATE_BIN_AT_LENGTH;
		state->length_bytes = format->length_bytes;
		state->length = 0;
	}
}

static void take_length(struct state_bin *state, unsigned char byte)
{
	const struct format *format = &formats[state->head - FIRST];

	state->length = state->length << 8 | byte;
	if (--state->length_bytes == 0)
		begin_value(state, format->shape, state->length + format->more);
}

static size_t take_payload(struct state_bin *state, const unsigned char *data, size_t length)
{
	size_t taken = state->payload < length ? (size_t)state->payload : length;

	for (size_t i = 0; state->is_name && i < taken && state->name_length + i < sizeof(state->name); i++)
		state->name[state->name_length + i] = (char)data[i];
	if (state->is_name)
		state->name_length += taken;
	state->payload -= taken;
	if (state->payload == 0)
		go_on(state);
	return taken;
}

static void state_bin_feed(struct state_bin *state, const unsigned char *data, size_t length)
{
	while (length > 0 && state->position != STATE_BIN_LOST) {
		size_t taken = 1;

		switch (state->position) {
		case STATE_BIN_AT_HEAD:
			take_head(state, *data);
			break;
		case STATE_BIN_AT_TYPE:
			state->type = *data;
			state->position = STATE_BIN_AT_HEAD;
			break;
		case STATE_BIN_AT_LENGTH:
			take_length(state, *data);
			break;
		case STATE_BIN_AT_PAYLOAD:
			taken = take_payload(state, data, length);
			break;
		case STATE_BIN_LOST:
			break;
		}
		data += taken;
		length -= taken;
	}
}

/* After the last piece: whether all of it could be read. */
static bool state_bin_is_whole(const struct state_bin *state)
{
	return state->position == STATE_BIN_AT_TYPE;
}

/* ---------------------------------------------------------------------------------------------- the archive */

struct entry {
	char *name;
	uint64_t size;
	unsigned char sum[SUM_BYTES];
	bool is_listed;
};

struct snapshot_check {
	z_stream gzip;
	bool gzip_ended;
	struct tar tar;
	EVP_MD_CTX *digest; /* of the entry under way */
	struct entry entries[ENTRIES_MAX];
	size_t entry_count;
	struct buf meta, sums;
	struct buf *kept; /* of these, the entry under way; NULL: another one */
	bool is_state;    /* the entry under way */
	struct state_bin state;
	uint64_t bytes;
	bool has_failed;
	unsigned char out[PIECE];
};

static const struct {
	const char *name;
	const char *key;
} kinds[SNAPSHOT_KINDS] = {
	[SNAPSHOT_KEYS] = { "keys", "keys" },
	[SNAPSHOT_SERVICES] = { "services", "services" },
	[SNAPSHOT_NODES] = { "nodes", "nodes" },
	[SNAPSHOT_CHECKS] = { "health checks", "checks" },
	[SNAPSHOT_SESSIONS] = { "sessions", "sessions" },
	[SNAPSHOT_TOKENS] = { "ACL tokens", "aclTokens" },
	[SNAPSHOT_POLICIES] = { "ACL policies", "aclPolicies" },
	[SNAPSHOT_ROLES] = { "ACL roles", "aclRoles" },
	[SNAPSHOT_CONFIG] = { "config entries", "configEntries" },
	[SNAPSHOT_INTENTIONS] = { "intentions", "intentions" },
	[SNAPSHOT_QUERIES] = { "prepared queries", "preparedQueries" },
};

const char *snapshot_kind_name(enum snapshot_kind kind)
{
	return kinds[kind].name;
}

const char *snapshot_kind_key(enum snapshot_kind kind)
{
	return kinds[kind].key;
}

/* --------------------------------------------------------------------------------------- entries */

static struct entry *find_entry(struct snapshot_check *check, const char *name)
{
	for (size_t i = 0; i < check->entry_count; i++)
		if (str_equal(check->entries[i].name, name))
			return &check->entries[i];
	return NULL;
}

static int on_entry(void *context, const char *name, uint64_t size, struct err *err)
{
	struct snapshot_check *check = context;
	struct entry *entry;

	if (find_entry(check, name))
		return err_set(err, ERR_INVALID, "the archive contains \"%s\" twice", name);
	if (check->entry_count == ENTRIES_MAX)
		return err_set(err, ERR_INVALID, "the archive contains more than %d files", ENTRIES_MAX);
	entry = &check->entries[check->entry_count++];
	entry->name = xstrdup(name);
	entry->size = size;
	check->kept = str_equal(name, META) ? &check->meta : str_equal(name, SUMS) ? &check->sums : NULL;
	check->is_state = str_equal(name, STATE);
	if (EVP_DigestInit_ex(check->digest, EVP_sha256(), NULL) != 1)
		return err_set(err, ERR_FAILED, "OpenSSL has no SHA-256");
	return 0;
}

static int on_data(void *context, const void *data, size_t length, struct err *err)
{
	struct snapshot_check *check = context;

	if (check->kept && buf_add(check->kept, data, length) < 0)
		return err_set(err, ERR_INVALID, "%s in the archive has more than %zu bytes",
		               check->entries[check->entry_count - 1].name, check->kept->max);
	if (check->is_state)
		state_bin_feed(&check->state, data, length);
	if (EVP_DigestUpdate(check->digest, data, length) != 1)
		return err_set(err, ERR_FAILED, "OpenSSL cannot make a SHA-256 sum");
	return 0;
}

static int on_entry_end(void *context, struct err *err)
{
	struct snapshot_check *check = context;
	unsigned int length = 0;

	if (EVP_DigestFinal_ex(check->digest, check->entries[check->entry_count - 1].sum, &length) != 1 ||
	    length != SUM_BYTES)
		return err_set(err, ERR_FAILED, "OpenSSL cannot make a SHA-256 sum");
	return 0;
}

/* -------------------------------------------------------------------------------------- new, free */

struct snapshot_check *snapshot_check_new(void)
{
	static const struct tar_events events = { .on_entry = on_entry,
		                                  .on_data = on_data,
		                                  .on_entry_end = on_entry_end };
	struct snapshot_check *check = xcalloc(1, sizeof(*check));

	check->tar = (struct tar)TAR_INIT(&events, check);
	check->meta = (struct buf)BUF_INIT(META_MAX);
	check->sums = (struct buf)BUF_INIT(SUMS_MAX);
	check->digest = EVP_MD_CTX_new();
	/* 16: only gzip; 15: windows of any size. These fail only if there is no memory. */
	if (!check->digest || inflateInit2(&check->gzip, 16 + 15) != Z_OK)
		abort();
	return check;
}

void snapshot_check_free(struct snapshot_check *check)
{
	if (!check)
		return;
	inflateEnd(&check->gzip);
	EVP_MD_CTX_free(check->digest);
	tar_release(&check->tar);
	for (size_t i = 0; i < check->entry_count; i++)
		free(check->entries[i].name);
	buf_release(&check->meta);
	buf_release(&check->sums);
	free(check);
}

/* -------------------------------------------------------------------------------------------- gzip */

static int fail_for_gzip(const struct snapshot_check *check, struct err *err)
{
	const char *why = check->gzip.msg ? check->gzip.msg : "unreadable";

	if (check->gzip.total_out == 0 && strstr(why, "header"))
		return err_set(err, ERR_INVALID, "it is not a gzip archive");
	return err_set(err, ERR_INVALID, "the archive is damaged (%s)", why);
}

/* Unpacks the input of zlib, up to its end or that of the archive. */
static int unpack(struct snapshot_check *check, struct err *err)
{
	z_stream *gzip = &check->gzip;
	int status;

	do {
		gzip->next_out = check->out;
		gzip->avail_out = PIECE;
		status = inflate(gzip, Z_NO_FLUSH);
		if (status == Z_MEM_ERROR)
			abort();
		/* Z_BUF_ERROR: all input was used, and all output was returned. */
		if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR)
			return fail_for_gzip(check, err);
		if (tar_feed(&check->tar, check->out, PIECE - gzip->avail_out, err) < 0)
			return -1;
	} while (status == Z_OK && (gzip->avail_in > 0 || gzip->avail_out == 0));
	check->gzip_ended = status == Z_STREAM_END;
	return 0;
}

static int feed(struct snapshot_check *check, const unsigned char *data, size_t length, struct err *err)
{
	while (length > 0) {
		size_t count = length < PIECE ? length : PIECE;

		if (check->gzip_ended)
			return err_set(err, ERR_INVALID, "there is data after the end of the archive");
		check->gzip.next_in = data;
		check->gzip.avail_in = (uInt)count;
		if (unpack(check, err) < 0)
			return -1;
		count -= check->gzip.avail_in;
		data += count;
		length -= count;
		check->bytes += count;
	}
	return 0;
}

int snapshot_check_feed(struct snapshot_check *check, const void *data, size_t length, struct err *err)
{
	assert(!check->has_failed);
	check->has_failed = feed(check, data, length, err) < 0;
	return check->has_failed ? -1 : 0;
}

/* -------------------------------------------------------------------------------------------- sums */

static int hex_digit(char digit)
{
	static const char digits[] = "0123456789abcdef0123456789ABCDEF";
	const char *at = digit ? strchr(digits, digit) : NULL;

	return at ? (int)(at - digits) % 16 : -1;
}

/* "HEX  NAME" or "HEX *NAME"; returns the name, or NULL. */
static const char *read_line(const char *line, unsigned char *ret_sum)
{
	for (size_t i = 0; i < SUM_BYTES; i++) {
		int high = hex_digit(line[2 * i]);
		int low = high < 0 ? -1 : hex_digit(line[2 * i + 1]);

		if (low < 0)
			return NULL;
		ret_sum[i] = (unsigned char)(high << 4 | low);
	}
	line += 2 * SUM_BYTES;
	return line[0] == ' ' && (line[1] == ' ' || line[1] == '*') && line[2] ? line + 2 : NULL;
}

static int check_line(struct snapshot_check *check, const char *line, struct err *err)
{
	unsigned char sum[SUM_BYTES];
	const char *name = read_line(line, sum);
	struct entry *entry = name ? find_entry(check, name) : NULL;
	_cleanup_free_ char *shown = str_visible(name ? name : line, SHOWN_MAX);

	if (!name)
		return err_set(err, ERR_INVALID, SUMS " in the archive has an unreadable line: %s", shown);
	if (!entry)
		return err_set(err, ERR_INVALID, "the archive has no %s, which " SUMS " lists", shown);
	if (memcmp(entry->sum, sum, SUM_BYTES) != 0)
		return err_set(err, ERR_INVALID, "%s in the archive does not match its sum in " SUMS "", shown);
	entry->is_listed = true;
	return 0;
}

static int check_lines(struct snapshot_check *check, struct err *err)
{
	const char *at = buf_text(&check->sums), *end = at + check->sums.len;

	while (at < end) {
		size_t length = strcspn(at, "\n");
		_cleanup_free_ char *line = xstrndup(at, length);

		if ((*line || at[length] == '\0') && check_line(check, line, err) < 0)
			return -1;
		at += length + 1;
	}
	return 0;
}

static int check_sums(struct snapshot_check *check, struct err *err)
{
	if (check_lines(check, err) < 0)
		return -1;
	for (size_t i = 0; i < check->entry_count; i++) {
		const struct entry *entry = &check->entries[i];

		if (!entry->is_listed && !str_equal(entry->name, SUMS))
			return err_set(err, ERR_INVALID, "the archive has \"%s\", which " SUMS " does not list",
			               entry->name);
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ finish */

/* Raft names a snapshot TERM-INDEX-MILLISECONDS, by the time when it was taken (hashicorp/raft, snapshotName). */
static int64_t saved_at(const cJSON *meta)
{
	const char *id = json_string_at(meta, "ID"), *last = id ? strrchr(id, '-') : NULL;
	int64_t milliseconds;

	return last && str_to_int64(last + 1, &milliseconds) == 0 && milliseconds > 0 ? milliseconds / 1000 : 0;
}

static int read_meta(const struct snapshot_check *check, const struct entry *state, struct snapshot_info *ret_info,
                     struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;
	int64_t index, term, size;

	if (json_parse(buf_text(&check->meta), check->meta.len, &json, err) < 0)
		return err_wrap(err, META " in the archive");
	index = json_int_at(json, "Index", -1);
	term = json_int_at(json, "Term", -1);
	size = json_int_at(json, "Size", -1);
	if (index < 0 || term < 0)
		return err_set(err, ERR_INVALID, META " in the archive has no index or no term");
	if (size >= 0 && (uint64_t)size != state->size)
		return err_set(err, ERR_INVALID,
		               STATE " in the archive has %" PRIu64 " bytes, but " META " says %" PRId64, state->size,
		               size);
	*ret_info = (struct snapshot_info){
		.index = (uint64_t)index,
		.term = (uint64_t)term,
		.bytes = check->bytes,
		.version = json_int_at(json, "Version", 0),
		.saved_at = saved_at(json),
		.counted = state_bin_is_whole(&check->state),
	};
	memcpy(ret_info->counts, check->state.counts, sizeof(ret_info->counts));
	return 0;
}

int snapshot_check_finish(struct snapshot_check *check, struct snapshot_info *ret_info, struct err *err)
{
	static const char *const needed[] = { META, SUMS };
	const struct entry *state = find_entry(check, STATE);

	assert(!check->has_failed);
	if (check->bytes == 0)
		return err_set(err, ERR_INVALID, "it is empty");
	if (!check->gzip_ended)
		return err_set(err, ERR_INVALID, "the archive ends after %" PRIu64 " bytes", check->bytes);
	if (check->tar.state != TAR_END)
		return err_set(err, ERR_INVALID, "the archive ends too early: its tar has no end");
	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!find_entry(check, needed[i]))
			return err_set(err, ERR_INVALID, "the archive has no %s", needed[i]);
	if (!state)
		return err_set(err, ERR_INVALID, "the archive has no " STATE);
	if (check_sums(check, err) < 0)
		return -1;
	return read_meta(check, state, ret_info, err);
}
