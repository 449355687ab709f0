/* Verifies that a snapshot archive is complete, while the archive is being received. */
#include "tasks/backup/snapshot/save.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "util/tar.h"
#include "archive.h"
#include "state_bin.h"
#include "util/gzip_stream.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

/* Limits the number of files in an archive. Consul writes only three. */
#define ENTRIES_MAX 16
/* Limits the size of meta.json, which normally has a few hundred bytes for each server. */
#define META_MAX ((size_t)1024 * 1024)
#define SUMS_MAX ((size_t)16 * 1024)

/* state.bin starts with a MessagePack map that has one member, LastIndex. */
#define HEADER_FIRST_BYTE 0x81

#define SUM_BYTES 32
#define SHOWN_MAX 100 /* The maximum length of a name or line from SHA256SUMS in an error message. */

struct entry {
	char *name;
	uint64_t size;
	unsigned char sum[SUM_BYTES];
	bool is_listed;
};

struct snapshot_check {
	struct gzip_stream *gzip;
	struct tar tar;
	EVP_MD_CTX *digest; /* The checksum state of the current entry. */
	struct entry entries[ENTRIES_MAX];
	size_t entry_count;
	struct buf meta, sums;
	struct buf *kept; /* Points to `meta` or `sums` while that entry is read, and is NULL for other entries. */
	bool is_state;    /* Whether the current entry is state.bin. */
	struct state_bin state;
	struct buf *ret_meta;
	uint64_t bytes;
	bool accepts_bare, is_bare;
	bool has_failed;
};

static const struct {
	const char *name;
	const char *key;
} kinds[SNAPSHOT_KINDS] = {
	[SNAPSHOT_KEYS] = { "keys", "keys" },
	[SNAPSHOT_SERVICES] = { "service instances", "services" },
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
	check->kept = str_equal(name, ARCHIVE_META)   ? &check->meta
	              : str_equal(name, ARCHIVE_SUMS) ? &check->sums
	                                              : NULL;
	check->is_state = str_equal(name, ARCHIVE_STATE);
	if (EVP_DigestInit_ex(check->digest, EVP_sha256(), NULL) != 1)
		return err_set(err, ERR_FAILED, "OpenSSL does not support SHA-256");
	return 0;
}

static int on_data(void *context, const void *data, size_t length, struct err *err)
{
	struct snapshot_check *check = context;

	if (check->kept && buf_add(check->kept, data, length) < 0)
		return err_set(err, ERR_INVALID, "%s in the archive has more than %zu bytes",
		               check->entries[check->entry_count - 1].name, check->kept->max);
	if (check->is_state && state_bin_feed(&check->state, data, length, err) < 0)
		return -1;
	if (EVP_DigestUpdate(check->digest, data, length) != 1)
		return err_set(err, ERR_FAILED, "OpenSSL cannot compute a SHA-256 checksum");
	return 0;
}

static int on_entry_end(void *context, struct err *err)
{
	struct snapshot_check *check = context;
	unsigned int length = 0;

	if (EVP_DigestFinal_ex(check->digest, check->entries[check->entry_count - 1].sum, &length) != 1 ||
	    length != SUM_BYTES)
		return err_set(err, ERR_FAILED, "OpenSSL cannot compute a SHA-256 checksum");
	return 0;
}

/* -------------------------------------------------------------------------------------- new, free */

static int on_decompressed(void *tar, const void *data, size_t length, struct err *err)
{
	return tar_feed(tar, data, length, err);
}

struct snapshot_check *snapshot_check_new(struct snapshot_check_options options)
{
	static const struct tar_events events = { .on_entry = on_entry,
		                                  .on_data = on_data,
		                                  .on_entry_end = on_entry_end };
	struct snapshot_check *check = xcalloc(1, sizeof(*check));

	check->tar = (struct tar)TAR_INIT(&events, check);
	check->state = (struct state_bin)STATE_BIN_INIT;
	check->state.visitor = options.visitor;
	check->state.services = options.services;
	check->state.credentials = options.credentials;
	check->state.filter = options.filter;
	check->ret_meta = options.meta;
	check->accepts_bare = options.accepts_bare;
	check->meta = (struct buf)BUF_INIT(META_MAX);
	check->sums = (struct buf)BUF_INIT(SUMS_MAX);
	check->digest = EVP_MD_CTX_new();
	check->gzip = gzip_stream_new(on_decompressed, &check->tar);
	if (!check->digest)
		abort();
	return check;
}

void snapshot_check_free(struct snapshot_check *check)
{
	if (!check)
		return;
	gzip_stream_free(check->gzip);
	EVP_MD_CTX_free(check->digest);
	tar_release(&check->tar);
	state_bin_release(&check->state);
	for (size_t i = 0; i < check->entry_count; i++)
		free(check->entries[i].name);
	buf_release(&check->meta);
	buf_release(&check->sums);
	free(check);
}

/* ------------------------------------------------------------------------------------------- input */

static int feed(struct snapshot_check *check, const unsigned char *data, size_t length, struct err *err)
{
	if (check->accepts_bare && check->bytes == 0 && length > 0)
		check->is_bare = *data == HEADER_FIRST_BYTE;
	check->bytes += length;
	if (check->is_bare)
		return state_bin_feed(&check->state, data, length, err);
	return gzip_stream_feed(check->gzip, data, length, err);
}

int snapshot_check_feed(struct snapshot_check *check, const void *data, size_t length, struct err *err)
{
	assert(!check->has_failed);
	check->has_failed = feed(check, data, length, err) < 0;
	return check->has_failed ? -1 : 0;
}

/* -------------------------------------------------------------------------------------------- sums */

/*
 * Parses a line of SHA256SUMS, which is "HEX  NAME" or "HEX *NAME". Returns the name, or NULL if the line is invalid.
 */
static const char *read_line(const char *line, unsigned char *ret_sum)
{
	for (size_t i = 0; i < SUM_BYTES; i++) {
		int high = OPENSSL_hexchar2int((unsigned char)line[2 * i]);
		int low = high < 0 ? -1 : OPENSSL_hexchar2int((unsigned char)line[2 * i + 1]);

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
		return err_set(err, ERR_INVALID, ARCHIVE_SUMS " in the archive has an unreadable line: %s", shown);
	if (!entry)
		return err_set(err, ERR_INVALID, "the archive has no %s, which " ARCHIVE_SUMS " lists", shown);
	if (memcmp(entry->sum, sum, SUM_BYTES) != 0)
		return err_set(err, ERR_INVALID, "%s in the archive does not match its checksum in " ARCHIVE_SUMS,
		               shown);
	entry->is_listed = true;
	return 0;
}

static int check_sums(struct snapshot_check *check, struct err *err)
{
	const char *at = buf_text(&check->sums), *end = at + check->sums.len;

	while (at < end) {
		size_t length = strcspn(at, "\n");
		_cleanup_free_ char *line = xstrndup(at, length);

		if ((*line || at[length] == '\0') && check_line(check, line, err) < 0)
			return -1;
		at += length + 1;
	}
	for (size_t i = 0; i < check->entry_count; i++) {
		const struct entry *entry = &check->entries[i];

		if (!entry->is_listed && !str_equal(entry->name, ARCHIVE_SUMS))
			return err_set(err, ERR_INVALID, "the archive has \"%s\", which " ARCHIVE_SUMS " does not list",
			               entry->name);
	}
	return 0;
}

/* ------------------------------------------------------------------------------------------ finish */

/*
 * Returns the Unix time at which the snapshot was taken, or 0 if it is unknown. The time comes from the snapshot's ID,
 * which is TERM-INDEX-MILLISECONDS (see snapshotName in hashicorp/raft).
 */
static int64_t saved_at(const cJSON *meta)
{
	const char *id = json_string_at(meta, "ID"), *last = id ? strrchr(id, '-') : NULL;
	int64_t milliseconds;

	return last && str_to_int64(last + 1, &milliseconds) == 0 && milliseconds > 0 ? milliseconds / 1000 : 0;
}

static void copy_content(const struct state_bin *state, struct snapshot_info *info)
{
	info->counted = state_bin_is_whole(state);
	info->changes = state->changes;
	info->has_enterprise_records = state->has_enterprise_records;
	memcpy(info->datacenter, state->datacenter, sizeof(info->datacenter));
	memcpy(info->counts, state->counts, sizeof(info->counts));
}

static void copy_servers(const cJSON *meta, struct snapshot_info *info)
{
	JSON_FOR_EACH (server, json_at(meta, "Configuration.Servers")) {
		const char *id = json_string_or(server, "ID", "");

		if (strspn(id, "0123456789abcdef") < SNAPSHOT_ID_DIGITS || info->peer_count == ARRAY_SIZE(info->peers))
			continue;
		if (info->peer_count < SNAPSHOT_SERVERS_MAX)
			memcpy(info->servers + info->peer_count * SNAPSHOT_ID_DIGITS, id, SNAPSHOT_ID_DIGITS);
		memcpy(info->peers[info->peer_count++], id, SNAPSHOT_ID_DIGITS);
	}
}

void snapshot_list_servers(const struct snapshot_info *info, struct strv *ret)
{
	for (size_t i = 0; i < info->peer_count; i++)
		strv_add(ret, info->peers[i]);
}

static int read_meta(const struct snapshot_check *check, const struct entry *state, struct snapshot_info *ret_info,
                     struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;
	int64_t index, term, size;

	if (json_parse(buf_text(&check->meta), check->meta.len, &json, err) < 0)
		return err_wrap(err, ARCHIVE_META " in the archive");
	index = json_int_at(json, "Index", -1);
	term = json_int_at(json, "Term", -1);
	size = json_int_at(json, "Size", -1);
	if (index < 0 || term < 0)
		return err_set(err, ERR_INVALID, ARCHIVE_META " in the archive is missing the Raft index or term");
	if (size >= 0 && (uint64_t)size != state->size)
		return err_set(err, ERR_INVALID,
		               ARCHIVE_STATE " in the archive has %" PRIu64 " bytes, but " ARCHIVE_META
		                             " says %" PRId64,
		               state->size, size);
	*ret_info = (struct snapshot_info){
		.index = (uint64_t)index,
		.term = (uint64_t)term,
		.bytes = check->bytes,
		.data_bytes = state->size,
		.version = json_int_at(json, "Version", 0),
		.saved_at = saved_at(json),
	};
	copy_servers(json, ret_info);
	copy_content(&check->state, ret_info);
	return 0;
}

static int finish_bare(const struct snapshot_check *check, struct snapshot_info *ret_info, struct err *err)
{
	if (!state_bin_is_whole(&check->state))
		return err_set(err, ERR_INVALID, "it contains an invalid or incomplete record");
	*ret_info = (struct snapshot_info){ .bytes = check->bytes, .data_bytes = check->bytes, .is_bare = true };
	copy_content(&check->state, ret_info);
	return 0;
}

int snapshot_check_finish(struct snapshot_check *check, struct snapshot_info *ret_info, struct err *err)
{
	static const char *const needed[] = { ARCHIVE_META, ARCHIVE_SUMS };
	const struct entry *state;

	assert(!check->has_failed);
	if (check->bytes == 0)
		return err_set(err, ERR_INVALID, "it is empty");
	if (check->is_bare)
		return finish_bare(check, ret_info, err);
	if (gzip_stream_finish(check->gzip, err) < 0)
		return -1;
	if (check->tar.state != TAR_END)
		return err_set(err, ERR_INVALID, "the archive is truncated: the tar end marker is missing");
	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (!find_entry(check, needed[i]))
			return err_set(err, ERR_INVALID, "the archive has no %s", needed[i]);
	state = find_entry(check, ARCHIVE_STATE);
	if (!state)
		return err_set(err, ERR_INVALID, "the archive has no " ARCHIVE_STATE);
	if (check_sums(check, err) < 0)
		return -1;
	state_bin_end_node(&check->state);
	if (read_meta(check, state, ret_info, err) < 0)
		return -1;
	if (check->ret_meta) {
		buf_release(check->ret_meta);
		*check->ret_meta = check->meta;
		check->meta = (struct buf)BUF_INIT(META_MAX);
	}
	return 0;
}
