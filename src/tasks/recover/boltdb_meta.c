#include "boltdb_meta.h"

#include <string.h>

#define MAGIC       0xED0CDAEDU
#define NO_FREELIST UINT64_MAX
#define LEAF_FLAG   2

/* The three enums list field offsets: first in any page, then in a meta page, and then in an element of a leaf page. */
enum { PAGE_ID = 0, PAGE_FLAGS = 8, PAGE_COUNT = 10, PAGE_OVERFLOW = 12, PAGE_HEADER = 16, PAGE_MIN = 512 };
enum { META_MAGIC = 16, META_PAGE_SIZE = 24, META_ROOT = 32, META_FREELIST = 48, META_TRANSACTION = 64 };
enum { ELEMENT_POSITION = 4, ELEMENT_KEY = 8, ELEMENT_VALUE = 12, ELEMENT_SIZE = 16 };

/* The script uses the offsets above, and reads only the lower 32 bits of each number. */
const char boltdb_meta_script[] =
    "f=$1; [ -s \"$f\" ] || exit 0\n"
    "command -v dd >/dev/null && command -v od >/dev/null || exit 69\n"
    "n() { od -An -tu4 -j \"$1\" -N4 \"$f\"; }\n"
    "pages() { dd if=\"$f\" bs=\"$s\" skip=\"$1\" count=\"$2\" 2>/dev/null; }\n"
    "s=$(($(n 24) + 0)); pages 0 2\n"
    "m=0; [ $(($(n 64) - $(n $((s + 64))) + 0)) -gt 0 ] || m=$s\n"
    "for at in 32 48; do\n"
    "p=$(($(n $((m + at))) + 0)); [ $p = 4294967295 ] || pages $p $(($(n $((p * s + 12))) + 1))\n"
    "done\n"
    "pages 0 2\n";

static uint64_t number_at(const unsigned char *bytes, size_t size)
{
	uint64_t number = 0;

	while (size-- > 0)
		number = number << 8 | bytes[size];
	return number;
}

/*
 * Removes the page with this ID, and its overflow pages, from the front of `rest`. Returns false if `rest` does not
 * start with that page.
 */
static bool take_page(struct bolt_piece *rest, uint64_t id, size_t page_size, struct bolt_piece *ret_page)
{
	uint64_t length;

	if (rest->length < page_size || number_at(rest->bytes + PAGE_ID, 8) != id || id > UINT32_MAX)
		return false;
	length = (number_at(rest->bytes + PAGE_OVERFLOW, 4) + 1) * page_size;
	if (length > rest->length)
		return false;
	*ret_page = (struct bolt_piece){ id * page_size, rest->bytes, (size_t)length };
	rest->bytes += length;
	rest->length -= (size_t)length;
	return true;
}

/* Describes one entry of the root page. */
struct bucket {
	const unsigned char *bytes; /* The bucket's name, followed by its header and, if it is small, its content. */
	size_t length;
	bool has_votes;
	bool is_inline;
};

static size_t bucket_count(const struct bolt_piece *root)
{
	return root->length > 0 ? (size_t)number_at(root->bytes + PAGE_COUNT, 2) : 0;
}

/* Reads the bucket at index. Returns false if the bucket extends beyond the page. */
static bool read_bucket(const struct bolt_piece *root, size_t index, struct bucket *ret)
{
	uint64_t element = PAGE_HEADER + index * ELEMENT_SIZE, start, name, value;

	if (element + ELEMENT_SIZE > root->length)
		return false;
	start = element + number_at(root->bytes + element + ELEMENT_POSITION, 4);
	name = number_at(root->bytes + element + ELEMENT_KEY, 4);
	value = number_at(root->bytes + element + ELEMENT_VALUE, 4);
	if (value < 8 || start + name + value > root->length)
		return false;
	ret->bytes = root->bytes + start;
	ret->length = (size_t)(name + value);
	ret->has_votes =
	    (name == 4 && memcmp(ret->bytes, "conf", 4) == 0) || (name == 6 && memcmp(ret->bytes, "stable", 6) == 0);
	ret->is_inline = number_at(ret->bytes + name, 8) == 0;
	return true;
}

static bool has_votes_inline(const struct bolt_piece *root)
{
	struct bucket bucket;

	for (size_t i = 0; i < bucket_count(root); i++)
		if (!read_bucket(root, i, &bucket) || (bucket.has_votes && !bucket.is_inline))
			return false;
	return number_at(root->bytes + PAGE_FLAGS, 2) == LEAF_FLAG;
}

static int fail_format(struct err *err)
{
	return err_set(err, ERR_INVALID, "the file is not in the BoltDB format that the plugin expects for Raft data");
}

int boltdb_meta_read(const struct buf *printed, struct boltdb_meta *ret_head, struct err *err)
{
	const unsigned char *bytes = (const unsigned char *)buf_text(printed), *meta;
	struct boltdb_meta head = { 0 };
	struct bolt_piece rest;
	uint64_t freelist;
	size_t size;

	*ret_head = head;
	if (printed->len == 0)
		return 0;
	if (printed->len < PAGE_MIN || number_at(bytes + META_MAGIC, 4) != MAGIC)
		return fail_format(err);
	size = (size_t)number_at(bytes + META_PAGE_SIZE, 4);
	if (size < PAGE_MIN || size > printed->len / 4)
		return fail_format(err);
	head.metas = (struct bolt_piece){ 0, bytes, 2 * size };
	rest = (struct bolt_piece){ 0, bytes + 2 * size, printed->len - 4 * size };
	if (memcmp(bytes, rest.bytes + rest.length, 2 * size) != 0)
		return err_set(err, ERR_CONFLICT, "the file changed while it was being read");
	meta = number_at(bytes + META_TRANSACTION, 8) > number_at(bytes + size + META_TRANSACTION, 8) ? bytes
	                                                                                              : bytes + size;
	freelist = number_at(meta + META_FREELIST, 8);
	if (!take_page(&rest, number_at(meta + META_ROOT, 8), size, &head.root) ||
	    (freelist != NO_FREELIST && !take_page(&rest, freelist, size, &head.freelist)) || rest.length > 0 ||
	    !has_votes_inline(&head.root))
		return fail_format(err);
	*ret_head = head;
	return 0;
}

bool boltdb_meta_has_same_log(const struct boltdb_meta *before, const struct boltdb_meta *after)
{
	struct bucket a, b;

	for (size_t i = 0; i < bucket_count(&before->root); i++) {
		if (!read_bucket(&before->root, i, &a) || !read_bucket(&after->root, i, &b))
			return false;
		if (!(a.has_votes && b.has_votes) && (a.length != b.length || memcmp(a.bytes, b.bytes, a.length) != 0))
			return false;
	}
	return bucket_count(&before->root) == bucket_count(&after->root);
}

static void put_piece(const struct bolt_piece *piece, uint64_t offset, unsigned char *bytes, size_t length)
{
	uint64_t from = piece->offset > offset ? piece->offset : offset;
	uint64_t to = piece->offset + piece->length < offset + length ? piece->offset + piece->length : offset + length;

	if (from < to)
		memcpy(bytes + (from - offset), piece->bytes + (from - piece->offset), (size_t)(to - from));
}

void boltdb_meta_put(const struct boltdb_meta *head, uint64_t offset, unsigned char *bytes, size_t length)
{
	put_piece(&head->metas, offset, bytes, length);
	put_piece(&head->root, offset, bytes, length);
	put_piece(&head->freelist, offset, bytes, length);
}
