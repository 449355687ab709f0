/*
 * Parses a tar archive that arrives in chunks, and builds headers.
 *
 * Each entry starts with a header block of 512 bytes. The constants below give the offsets and sizes of its fields.
 * Only the ustar format has the name prefix. The entry's body follows, padded to whole blocks. The archive ends with
 * two blocks of zeros. See POSIX pax, and "Basic Tar Format" in the manual of GNU tar.
 */
#include <stdio.h>
#include <string.h>

#include "util/tar.h"
#include "util/mem.h"
#include "util/str.h"

#define NAME_AT       0
#define NAME_BYTES    100
#define MODE_AT       100
#define USER_AT       108
#define GROUP_AT      116
#define ID_BYTES      8 /* The size of the mode, the user and the group. */
#define SIZE_AT       124
#define SIZE_BYTES    12
#define TIME_AT       136
#define TIME_BYTES    12
#define CHECKSUM_AT   148
#define CHECKSUM_SIZE 8
#define TYPE_AT       156
#define VERSION_AT    263
#define PREFIX_AT     345
#define PREFIX_BYTES  155

/* ----------------------------------------------------------------------------------------- numbers */

/* Parses an octal number, which may have leading spaces, and trailing spaces or NUL bytes. */
static int read_octal(const unsigned char *field, size_t length, uint64_t *ret_value)
{
	uint64_t value = 0;
	size_t i = 0;

	while (i < length && field[i] == ' ')
		i++;
	for (; i < length && field[i] >= '0' && field[i] <= '7'; i++) {
		if (value > UINT64_MAX >> 3)
			return -1;
		value = value << 3 | (uint64_t)(field[i] - '0');
	}
	while (i < length && (field[i] == ' ' || field[i] == '\0'))
		i++;
	*ret_value = value;
	return i == length ? 0 : -1;
}

/*
 * Parses GNU tar's base-256 format, which is a big-endian number whose first bit is set as a marker. Fails for a
 * negative number, which also has its second bit set.
 */
static int read_base_256(const unsigned char *field, size_t length, uint64_t *ret_value)
{
	uint64_t value = field[0] & 0x7f;

	if (field[0] & 0x40)
		return -1;
	for (size_t i = 1; i < length; i++) {
		if (value > UINT64_MAX >> 8)
			return -1;
		value = value << 8 | field[i];
	}
	*ret_value = value;
	return 0;
}

/* Reads the entry's size from a header. Fails if the size does not fit into an off_t. */
static int read_size(const unsigned char *block, uint64_t *ret_size)
{
	const unsigned char *field = block + SIZE_AT;
	int status =
	    field[0] & 0x80 ? read_base_256(field, SIZE_BYTES, ret_size) : read_octal(field, SIZE_BYTES, ret_size);

	return status == 0 && *ret_size <= INT64_MAX ? 0 : -1;
}

/* Returns the sum of all bytes in the header. The checksum field itself is treated as spaces. */
static uint64_t checksum_of(const unsigned char *block)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < TAR_BLOCK; i++)
		sum += i >= CHECKSUM_AT && i < CHECKSUM_AT + CHECKSUM_SIZE ? ' ' : block[i];
	return sum;
}

static bool has_right_checksum(const unsigned char *block)
{
	uint64_t told;

	return read_octal(block + CHECKSUM_AT, CHECKSUM_SIZE, &told) == 0 && told == checksum_of(block);
}

/* ------------------------------------------------------------------------------------------- names */

static char *read_name(const unsigned char *block)
{
	_cleanup_free_ char *name = xstrndup((const char *)block + NAME_AT, NAME_BYTES);
	_cleanup_free_ char *prefix = NULL;
	bool is_ustar = memcmp(block + TAR_MAGIC_AT, "ustar", 6) == 0;

	if (!is_ustar || block[PREFIX_AT] == '\0')
		return TAKE(name);
	prefix = xstrndup((const char *)block + PREFIX_AT, PREFIX_BYTES);
	return xasprintf("%s/%s", prefix, name);
}

/* Applies one record of a PAX header. Only the keys "path" and "size" are used. */
static int take_record(struct tar *tar, const char *record, struct err *err)
{
	if (str_starts_with(record, "path=")) {
		replace_string(&tar->next_name, xstrdup(record + 5));
	} else if (str_starts_with(record, "size=")) {
		tar->has_next_size = true;
		if (str_to_uint64(record + 5, &tar->next_size) < 0 || tar->next_size > INT64_MAX)
			return err_set(err, ERR_INVALID, "the tar archive has an extended header with an invalid size");
	}
	return 0;
}

/* Parses a PAX header, which consists of lines "LENGTH KEY=VALUE\n". LENGTH is the length of the whole line. */
static int take_records(struct tar *tar, struct err *err)
{
	const char *at = buf_text(&tar->extended), *end = at + tar->extended.len;

	while (at < end) {
		const char *space = memchr(at, ' ', (size_t)(end - at));
		_cleanup_free_ char *digits = space ? xstrndup(at, (size_t)(space - at)) : NULL;
		_cleanup_free_ char *record = NULL;
		uint64_t length;

		if (!space || str_to_uint64(digits, &length) < 0 || length > (uint64_t)(end - at) ||
		    length < (uint64_t)(space - at) + 2 || at[length - 1] != '\n')
			return err_set(err, ERR_INVALID, "the tar archive has an invalid extended header");
		record = xstrndup(space + 1, length - 2 - (size_t)(space - at));
		if (take_record(tar, record, err) < 0)
			return -1;
		at += length;
	}
	return 0;
}

/* ----------------------------------------------------------------------------------------- headers */

static int begin_file(struct tar *tar, uint64_t size, struct err *err)
{
	_cleanup_free_ char *name = tar->next_name ? TAKE(tar->next_name) : read_name(tar->block);

	tar->kind = TAR_FILE;
	if (tar->block[TYPE_AT] != '0' && tar->block[TYPE_AT] != '\0' &&
	    !(tar->has_directories && tar->block[TYPE_AT] == '5'))
		return err_set(err, ERR_INVALID, "the tar archive contains \"%s\", which is not a regular file", name);
	if (tar->has_next_size)
		size = tar->next_size;
	tar->has_next_size = false;
	tar->left = size;
	return tar->events->on_entry(tar->context, name, size, err);
}

static int begin_extended(struct tar *tar, enum tar_kind kind, uint64_t size, struct err *err)
{
	tar->kind = kind;
	tar->left = size;
	buf_clear(&tar->extended);
	if (size > TAR_EXTENDED_MAX)
		return err_set(err, ERR_INVALID, "the tar archive has an extended header of more than %zu bytes",
		               TAR_EXTENDED_MAX);
	return 0;
}

static bool is_zero(const unsigned char *block)
{
	for (size_t i = 0; i < TAR_BLOCK; i++)
		if (block[i])
			return false;
	return true;
}

static int end_body(struct tar *tar, struct err *err);

static int take_header(struct tar *tar, struct err *err)
{
	uint64_t size;
	int status;

	if (is_zero(tar->block)) {
		tar->state = tar->had_zero_block ? TAR_END : TAR_HEADER;
		tar->had_zero_block = true;
		return 0;
	}
	if (tar->had_zero_block || memcmp(tar->block + TAR_MAGIC_AT, "ustar", 5) != 0 ||
	    !has_right_checksum(tar->block) || read_size(tar->block, &size) < 0)
		return err_set(err, ERR_INVALID, "the data is not a valid tar archive");
	if (tar->block[TYPE_AT] == 'x')
		status = begin_extended(tar, TAR_PAX, size, err);
	else if (tar->block[TYPE_AT] == 'L')
		status = begin_extended(tar, TAR_LONG_NAME, size, err);
	else
		status = begin_file(tar, size, err);
	if (status < 0)
		return -1;
	tar->padding = tar_padding(tar->left);
	tar->state = TAR_BODY;
	return tar->left == 0 ? end_body(tar, err) : 0;
}

/* ------------------------------------------------------------------------------------------ bodies */

static int end_body(struct tar *tar, struct err *err)
{
	tar->state = tar->padding > 0 ? TAR_PADDING : TAR_HEADER;
	switch (tar->kind) {
	case TAR_FILE:
		return tar->events->on_entry_end(tar->context, err);
	case TAR_PAX:
		return take_records(tar, err);
	case TAR_LONG_NAME:
		replace_string(&tar->next_name, xstrdup(buf_text(&tar->extended)));
		return 0;
	}
	return 0;
}

static int take_body(struct tar *tar, const unsigned char *data, size_t length, struct err *err)
{
	if (tar->kind != TAR_FILE)
		buf_addn(&tar->extended, (const char *)data, length);
	else if (tar->events->on_data(tar->context, data, length, err) < 0)
		return -1;
	tar->left -= length;
	return tar->left == 0 ? end_body(tar, err) : 0;
}

static size_t smaller(uint64_t wanted, size_t there)
{
	return wanted < there ? (size_t)wanted : there;
}

/* Consumes at least one byte of `data`, and stores the number of consumed bytes in *ret_taken. */
static int take_some(struct tar *tar, const unsigned char *data, size_t length, size_t *ret_taken, struct err *err)
{
	size_t taken = length;
	int status = 0;

	switch (tar->state) {
	case TAR_HEADER:
		taken = smaller(TAR_BLOCK - tar->filled, length);
		memcpy(tar->block + tar->filled, data, taken);
		tar->filled = (tar->filled + taken) % TAR_BLOCK;
		if (tar->filled == 0)
			status = take_header(tar, err);
		break;
	case TAR_BODY:
		taken = smaller(tar->left, length);
		status = take_body(tar, data, taken, err);
		break;
	case TAR_PADDING:
		taken = smaller(tar->padding, length);
		tar->padding -= taken;
		if (tar->padding == 0)
			tar->state = TAR_HEADER;
		break;
	case TAR_END:
		/*
		 * Accept trailing zeros, because tar writers other than Go's pad the archive to a multiple of 10 KiB.
		 */
		for (size_t i = 0; i < length; i++)
			if (data[i])
				return err_set(err, ERR_INVALID, "there is data after the end of the tar archive");
		break;
	}
	*ret_taken = taken;
	return status;
}

int tar_feed(struct tar *tar, const unsigned char *data, size_t length, struct err *err)
{
	while (length > 0) {
		size_t taken = 0;

		if (take_some(tar, data, length, &taken, err) < 0)
			return -1;
		data += taken;
		length -= taken;
	}
	return 0;
}

void tar_release(struct tar *tar)
{
	buf_release(&tar->extended);
	replace_string(&tar->next_name, NULL);
}

/* ----------------------------------------------------------------------------------------- writing */

const char tar_zeros[2 * TAR_BLOCK] = { 0 };

/* Writes octal digits and a NUL, or the base-256 format if the digits do not fit. */
static void write_number(unsigned char *field, size_t length, uint64_t value)
{
	const size_t digits = length - 1;

	if (value >> (3 * digits) == 0) {
		for (size_t i = digits; i > 0; i--, value >>= 3)
			field[i - 1] = (unsigned char)('0' + (value & 7));
		return;
	}
	for (size_t i = length; i > 0; i--, value >>= 8)
		field[i - 1] = (unsigned char)value;
	field[0] |= 0x80;
}

struct tar_header tar_header_of(const struct tar_file *file)
{
	struct tar_header header = { { 0 } };
	unsigned char *block = (unsigned char *)header.bytes;

	snprintf(header.bytes + NAME_AT, NAME_BYTES, "%s", file->name);
	snprintf(header.bytes + PREFIX_AT, PREFIX_BYTES, "%s", file->directory ? file->directory : "");
	write_number(block + MODE_AT, ID_BYTES, file->mode);
	write_number(block + USER_AT, ID_BYTES, 0);
	write_number(block + GROUP_AT, ID_BYTES, 0);
	write_number(block + SIZE_AT, SIZE_BYTES, file->size);
	write_number(block + TIME_AT, TIME_BYTES, file->time_s);
	block[TYPE_AT] = '0';
	memcpy(block + TAR_MAGIC_AT, "ustar", sizeof("ustar"));
	memset(block + VERSION_AT, '0', 2);
	write_number(block + CHECKSUM_AT, CHECKSUM_SIZE, checksum_of(block));
	return header;
}

size_t tar_padding(uint64_t size)
{
	return (TAR_BLOCK - (size_t)(size % TAR_BLOCK)) % TAR_BLOCK;
}
