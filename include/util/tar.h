/*
 * util/tar.h - parses a tar archive that arrives in chunks, in the formats that Go's archive/tar writes, and builds the
 * headers for writing one. Performs no I/O.
 */
#ifndef UTIL_TAR_H
#define UTIL_TAR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"

#define TAR_BLOCK    ((size_t)512)
#define TAR_MAGIC_AT 257 /* Where each header has the word "ustar". */
/* Limits the size of an extended header, which holds a name or a size that does not fit into a regular header. */
#define TAR_EXTENDED_MAX ((size_t)16 * 1024)

/*
 * Holds the callbacks for the archive's entries. Each callback may be called many times, and returns -1 to stop the
 * parser. `name` is valid only during the call to on_entry.
 */
struct tar_events {
	int (*on_entry)(void *context, const char *name, uint64_t size, struct err *err); /* Called when an entry starts. */
	int (*on_data)(void *context, const void *data, size_t length, struct err *err);  /* `length` is never 0. */
	int (*on_entry_end)(void *context, struct err *err);
};

enum tar_state { TAR_HEADER, TAR_BODY, TAR_PADDING, TAR_END };

/* Identifies the type of the current entry: a file, a PAX extended header, or a GNU long name. */
enum tar_kind { TAR_FILE, TAR_PAX, TAR_LONG_NAME };

struct tar {
	const struct tar_events *events;
	void *context;
	bool has_directories; /* If true, a directory is reported as an entry without data. Otherwise, it is an error. */
	enum tar_state state; /* TAR_END once the archive is complete. */
	enum tar_kind kind;
	bool had_zero_block;
	unsigned char block[TAR_BLOCK];
	size_t filled;  /* The number of bytes in `block`. */
	uint64_t left;  /* The number of unread bytes in the entry's body. */
	size_t padding; /* The number of padding bytes after the body. */
	struct buf extended;
	char *next_name; /* The next entry's name from an extended header, or NULL if there is none. */
	bool has_next_size;
	uint64_t next_size;
};

#define TAR_INIT(events_, context_)                                                                                    \
	{                                                                                                              \
		.events = (events_), .context = (context_), .extended = BUF_INIT(TAR_EXTENDED_MAX)                     \
	}

/*
 * Parses the next chunk. Fails if a callback fails, or with ERR_INVALID if the data is not a valid tar archive. Must
 * not be called again after a failure.
 */
int tar_feed(struct tar *tar, const unsigned char *data, size_t length, struct err *err)
    __attribute__((warn_unused_result));

void tar_release(struct tar *tar);

/* ------------------------------------------------------------------------------------------ writing
 * An archive has a header, the content and the padding for each file, and ends with all of tar_zeros.
 */
struct tar_file {
	const char *directory; /* At most 154 bytes. May be NULL. */
	const char *name;      /* At most 99 bytes. */
	uint64_t size;
	unsigned mode;
	uint32_t time_s;
};

struct tar_header {
	char bytes[TAR_BLOCK];
};

extern const char tar_zeros[2 * TAR_BLOCK];

/* Returns the ustar header of a regular file. A size of 8 GiB or more is written in GNU tar's base-256 format. */
struct tar_header tar_header_of(const struct tar_file *file);

/* Returns the number of zeros that follow a file of this size. */
size_t tar_padding(uint64_t size);

#endif
