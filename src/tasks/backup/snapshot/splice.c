/*
 * Consul reads the files of an archive in any order (see read in snapshot/archive.go), so state.bin comes first here.
 * Only its tar header and its end then depend on the appended records. Consul refuses any padding after the two blocks
 * that end the archive.
 */
#include "tasks/backup/snapshot/splice.h"

#include <inttypes.h>
#include <string.h>

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "archive.h"
#include "util/file.h"
#include "util/gzip_file.h"
#include "util/json.h"
#include "util/tar.h"

/* These are values of Consul's structs.MessageType. */
enum {
	TYPE_REGISTRATION = 0,
	TYPE_LEGACY_ACL = 4,
	TYPE_LEGACY_BOOTSTRAP = 11,
	TYPE_INDEX = 16,
	TYPE_TOKEN = 17,
	TYPE_POLICY = 19,
	TYPE_CONFIG_ENTRY = 22,
	TYPE_ROLE = 23,
	TYPE_BINDING_RULE = 25,
	TYPE_AUTH_METHOD = 27,
	TYPE_SYSTEM_METADATA = 31,
	TYPE_PEERING = 35,
	TYPE_TRUST_BUNDLE = 38,
	TYPE_PEERING_SECRETS = 40,
};

#define ACL_INDEX_PREFIX "acl-"
#define SERVER_TOKEN_KEY "server-management-token"

struct splice {
	char *source_name;
	struct buf meta; /* The source's meta.json. */
	FILE *file;
	struct gzip_file *gzip;
	uint64_t copied_bytes;     /* The size of state.bin without the appended records. */
	EVP_MD_CTX *copied_digest; /* The checksum state after those bytes. */
};

/* ------------------------------------------------------------------------------------ access records */

static bool is_acl_type(unsigned char type)
{
	static const unsigned char types[] = { TYPE_LEGACY_ACL, TYPE_LEGACY_BOOTSTRAP, TYPE_TOKEN,      TYPE_POLICY,
		                               TYPE_ROLE,       TYPE_BINDING_RULE,     TYPE_AUTH_METHOD };

	return memchr(types, type, sizeof(types)) != NULL;
}

static bool depends_on_value(unsigned char type)
{
	return type == TYPE_INDEX || type == TYPE_SYSTEM_METADATA || type == TYPE_REGISTRATION ||
	       type == TYPE_CONFIG_ENTRY;
}

static bool is_acl_index(struct msgpack index)
{
	const struct msgpack key = msgpack_bytes(msgpack_member(index, "Key"));
	const size_t length = strlen(ACL_INDEX_PREFIX);

	return key.length >= length && memcmp(key.data, ACL_INDEX_PREFIX, length) == 0;
}

static bool is_acl(unsigned char type, struct msgpack value)
{
	if (type == TYPE_INDEX)
		return is_acl_index(value);
	if (type == TYPE_SYSTEM_METADATA)
		return msgpack_is_text(msgpack_member(value, "Key"), SERVER_TOKEN_KEY);
	return is_acl_type(type);
}

enum splice_part splice_part_of(unsigned char type, struct msgpack value)
{
	if (type == TYPE_PEERING)
		return SPLICE_PEERING;
	if (type == TYPE_TRUST_BUNDLE || type == TYPE_PEERING_SECRETS)
		return SPLICE_OF_PEER;
	if (type == TYPE_REGISTRATION && msgpack_bytes(msgpack_member(value, "PeerName")).length > 0)
		return SPLICE_OF_PEER;
	/* The record is a string that starts with the entry's kind. See ConfigEntryRequest.MarshalBinary. */
	if (type == TYPE_CONFIG_ENTRY && msgpack_is_text(msgpack_bytes(value), "exported-services"))
		return SPLICE_EXPORTS;
	return is_acl(type, value) ? SPLICE_ACL : SPLICE_DATA;
}

bool splice_is_access(unsigned char type, struct msgpack value)
{
	return splice_part_of(type, value) != SPLICE_DATA;
}

bool splice_may_be_access(unsigned char type)
{
	return depends_on_value(type) || splice_is_access(type, (struct msgpack){ 0 });
}

/* ---------------------------------------------------------------------------------- copying the data */

static int fail_to_write(const struct splice *splice, struct err *err)
{
	return snapshot_fail_to_keep(splice->source_name, err);
}

static int fail_to_digest(struct err *err)
{
	return err_set(err, ERR_FAILED, "OpenSSL cannot compute a SHA-256 checksum");
}

static int explain_damage(const struct snapshot_file *file, struct err *err)
{
	return err->kind == ERR_INVALID ? err_wrap(err, "%s is damaged", file->shown) : -1;
}

static int copy_bytes(void *context, const void *data, size_t length, struct err *err)
{
	struct splice *splice = context;

	splice->copied_bytes += length;
	if (EVP_DigestUpdate(splice->copied_digest, data, length) != 1)
		return fail_to_digest(err);
	return gzip_file_write(splice->gzip, data, length) < 0 ? fail_to_write(splice, err) : 0;
}

static int copy_data(struct splice *splice, const struct snapshot_file *source, const struct lease_check *lease,
                     int interrupt_fd, struct err *err)
{
	const struct snapshot_check_options options = {
		.filter = { .needs_value = depends_on_value,
		            .drops = splice_is_access,
		            .sink = copy_bytes,
		            .context = splice },
		.meta = &splice->meta,
	};
	struct snapshot_info info;

	if (snapshot_file_read_again(source, options, lease, interrupt_fd, &info, err) < 0)
		return explain_damage(source, err);
	if (!info.counted) {
		err_set(err, ERR_INVALID,
		        "cannot restore %s: its " ARCHIVE_STATE " has an invalid or incomplete record", source->shown);
		return err_hint(err, "restore another snapshot");
	}
	return gzip_file_mark(splice->gzip) < 0 ? fail_to_write(splice, err) : 0;
}

int splice_begin(const struct snapshot_file *source, const struct lease_check *lease, int interrupt_fd,
                 struct splice **ret, struct err *err)
{
	_cleanup_splice_ struct splice *splice = xcalloc(1, sizeof(*splice));

	splice->source_name = xstrdup(source->shown);
	splice->copied_digest = EVP_MD_CTX_new();
	if (!splice->copied_digest || EVP_DigestInit_ex(splice->copied_digest, EVP_sha256(), NULL) != 1)
		return fail_to_digest(err);
	splice->file = file_open_unnamed();
	if (!splice->file)
		return fail_to_write(splice, err);
	splice->gzip = gzip_file_new(fileno(splice->file), TAR_BLOCK);
	if (copy_data(splice, source, lease, interrupt_fd, err) < 0)
		return -1;
	*ret = TAKE(splice);
	return 0;
}

void splice_free(struct splice *splice)
{
	if (!splice)
		return;
	gzip_file_free(splice->gzip);
	if (splice->file)
		fclose(splice->file);
	EVP_MD_CTX_free(splice->copied_digest);
	buf_release(&splice->meta);
	free(splice->source_name);
	free(splice);
}

/* ---------------------------------------------------------------------------- completing the archive */

static void add_sum(struct buf *sums, const unsigned char *sum, const char *name)
{
	for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++)
		buf_addf(sums, "%02x", sum[i]);
	buf_addf(sums, "  %s\n", name);
}

static int list_sums(const struct splice *splice, const struct buf *records, const struct buf *meta, struct buf *sums,
                     struct err *err)
{
	unsigned char meta_sum[SHA256_DIGEST_LENGTH], state_sum[SHA256_DIGEST_LENGTH];
	EVP_MD_CTX *digest = EVP_MD_CTX_new();
	const bool is_computed = digest && EVP_MD_CTX_copy_ex(digest, splice->copied_digest) == 1 &&
	                         EVP_DigestUpdate(digest, buf_text(records), records->len) == 1 &&
	                         EVP_DigestFinal_ex(digest, state_sum, NULL) == 1 &&
	                         EVP_Digest(buf_text(meta), meta->len, meta_sum, NULL, EVP_sha256(), NULL) == 1;

	EVP_MD_CTX_free(digest);
	if (!is_computed)
		return fail_to_digest(err);
	add_sum(sums, meta_sum, ARCHIVE_META);
	add_sum(sums, state_sum, ARCHIVE_STATE);
	return 0;
}

static struct tar_header header_of(const char *name, uint64_t size)
{
	return tar_header_of(&(struct tar_file){ .name = name, .size = size, .mode = 0600 });
}

/* Writes the last bytes of a file of `size` bytes, and the padding after them. */
static int end_entry(struct gzip_file *gzip, const struct buf *last, uint64_t size)
{
	if (gzip_file_write(gzip, buf_text(last), last->len) < 0)
		return -1;
	return gzip_file_write(gzip, tar_zeros, tar_padding(size));
}

static int add_entry(struct gzip_file *gzip, const char *name, const struct buf *content)
{
	const struct tar_header header = header_of(name, content->len);

	if (gzip_file_write(gzip, &header, sizeof(header)) < 0)
		return -1;
	return end_entry(gzip, content, content->len);
}

static int write_end(struct splice *splice, const struct buf *records, uint64_t *ret_size, struct err *err)
{
	const uint64_t state_bytes = splice->copied_bytes + records->len;
	const struct tar_header state_header = header_of(ARCHIVE_STATE, state_bytes);
	_cleanup_free_ char *size = xasprintf("%" PRIu64, state_bytes);
	_cleanup_buf_ struct buf meta = BUF_TEXT, sums = BUF_TEXT;
	struct gzip_file *gzip = splice->gzip;

	json_replace_in_text(buf_text(&splice->meta), splice->meta.len, "Size", size, &meta);
	if (list_sums(splice, records, &meta, &sums, err) < 0)
		return -1;
	gzip_file_rewind(gzip);
	if (end_entry(gzip, records, state_bytes) < 0 || add_entry(gzip, ARCHIVE_META, &meta) < 0 ||
	    add_entry(gzip, ARCHIVE_SUMS, &sums) < 0 || gzip_file_write(gzip, tar_zeros, sizeof(tar_zeros)) < 0)
		return fail_to_write(splice, err);
	return gzip_file_finish(gzip, &state_header, ret_size) < 0 ? fail_to_write(splice, err) : 0;
}

static int verify(const struct splice *splice, const struct lease_check *lease, int interrupt_fd, struct err *err)
{
	_cleanup_free_ char *shown = xasprintf("the archive that was built from %s", splice->source_name);
	const struct snapshot_file result = { .shown = shown, .fd = fileno(splice->file) };
	struct snapshot_info info;

	if (snapshot_file_read_again(&result, (struct snapshot_check_options){ 0 }, lease, interrupt_fd, &info, err) <
	    0)
		return explain_damage(&result, err);
	if (!info.counted)
		return err_set(err, ERR_INVALID, "%s has an invalid or incomplete record", shown);
	return 0;
}

int splice_finish(struct splice *splice, const struct buf *records, const struct lease_check *lease, int interrupt_fd,
                  int *ret_fd, uint64_t *ret_size, struct err *err)
{
	uint64_t size = 0;

	if (write_end(splice, records, &size, err) < 0 || verify(splice, lease, interrupt_fd, err) < 0)
		return -1;
	*ret_fd = fileno(splice->file);
	*ret_size = size;
	return 0;
}
