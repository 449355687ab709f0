/*
 * util/unpack.h - streams the files inside tar and zip archives, and inside files that are compressed with gzip, xz,
 * zstd or bzip2. The formats can be nested, and are recognized by their content, however a pipe splits it.
 *
 * libarchive reads all formats except gzip. Its gzip filter does not verify the checksum, and drops the last 64 KiB
 * before a truncation, so zlib reads gzip. Snapshots arrive through callbacks, and therefore use util/tar.h.
 */
#ifndef UTIL_UNPACK_H
#define UTIL_UNPACK_H

#include <stdbool.h>
#include <stddef.h>

#include "util/err.h"

/* A file that is being read. It is valid only during the call to on_file. */
struct unpacked {
	const char *name;        /* The printable name of the archive's member, or else of the outer file. */
	const char *compression; /* The program that decompresses the file, such as "xz", or NULL. */
	bool is_member;
	bool is_damaged; /* The data has ended early or is corrupt. on_file can also set this. */
};

struct unpack_visitor {
	/* Called for each file that is neither an archive nor compressed. It need not read the file to its end. */
	int (*on_file)(void *context, struct unpacked *file, struct err *err);
	/* Called for the innermost file or archive that the damage has cut off. */
	void (*on_damage)(void *context, const char *name);
	void *context;
};

/*
 * Visits the files in fd, or fd's own content if it is a plain file. Damage is not a failure. Fails if on_file fails, on
 * a read error, if libarchive cannot be loaded, or with ERR_INTERRUPTED when interrupt_fd becomes readable.
 */
int unpack_file(int fd, int interrupt_fd, const char *name, const struct unpack_visitor *visitor, struct err *err)
    __attribute__((warn_unused_result, nonnull));

/*
 * Sets *ret_data to the next unconsumed bytes, and returns their number: 128 KiB, or less at the end of the file. The
 * bytes remain valid until the next call.
 */
size_t unpack_peek(struct unpacked *file, char **ret_data) __attribute__((nonnull));

void unpack_consume(struct unpacked *file, size_t length) __attribute__((nonnull));

#endif
