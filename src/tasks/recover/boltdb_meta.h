/*
 * boltdb_meta.h - handles the few pages of a BoltDB file that change while a server is only voting in elections. These
 * pages are called the head. This module sends no requests.
 *
 * BoltDB never changes a page that its newest transaction refers to. Instead, it writes new pages, and then one of the
 * two meta pages. Raft keeps its term and vote in a bucket that is small enough to be stored inside the root page. A
 * vote therefore writes a root page, a freelist and a meta page, but no page of the log. If votes occur while the file
 * is being copied, the copy can be made consistent by restoring these pages as they were at a single moment.
 *
 * Only little-endian files are supported. Sources: etcd-io/bbolt (internal/common: page.go, meta.go, bucket.go),
 * hashicorp/raft-boltdb (buckets "logs" and "conf"), hashicorp/raft-wal (metadb: "wal-meta" and "stable").
 */
#ifndef CONSUL_RECOVER_BOLTDB_META_H
#define CONSUL_RECOVER_BOLTDB_META_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"

/*
 * This sh script takes the file as $1. It prints both meta pages, then the root page and the freelist of the newer meta
 * page, and then both meta pages again. It prints nothing if the file does not exist. It requires dd and od.
 */
extern const char boltdb_meta_script[];

/*
 * Holds the head of a file: its meta pages, root page and freelist. The pieces point into the output of
 * boltdb_meta_script. All fields are zero if the file does not exist.
 */
struct boltdb_meta {
	struct bolt_piece {
		uint64_t offset; /* The position in the file. */
		const unsigned char *bytes;
		size_t length;
	} metas, root, freelist;
};

/*
 * Parses the output of boltdb_meta_script. Fails with ERR_CONFLICT if a transaction was written while the script ran,
 * in which case the caller should retry. Fails with ERR_INVALID if the file is not a BoltDB file written by Raft.
 */
int boltdb_meta_read(const struct buf *printed, struct boltdb_meta *ret_head, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns whether the Raft log is unchanged between two reads of the file's head (struct boltdb_meta). This is the case
 * if the two heads differ at most in Raft's term and vote.
 */
bool boltdb_meta_has_same_log(const struct boltdb_meta *before, const struct boltdb_meta *after);

/* Writes the pages of `head` into `bytes`, which holds the part of the file that starts at `offset`. */
void boltdb_meta_put(const struct boltdb_meta *head, uint64_t offset, unsigned char *bytes, size_t length);

#endif
