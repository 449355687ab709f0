/*
 * boltdb_meta.h - the few pages of a BoltDB file that change while a server only votes. Pure.
 *
 * BoltDB never changes a page that its newest transaction refers to: it writes new pages, then one of the two meta pages.
 * Raft keeps its term and vote in a bucket so small that it lies inside the root page. So a vote writes a root page, a
 * freelist and a meta page, and no page of the log. A copy that took many votes is whole again with these pages of one
 * moment.
 *
 * Little-endian files only. Sources: etcd-io/bbolt (internal/common: page.go, meta.go, bucket.go), hashicorp/raft-boltdb
 * (buckets "logs" and "conf"), hashicorp/raft-wal (metadb: "wal-meta" and "stable").
 */
#ifndef CONSUL_RECOVER_BOLTDB_META_H
#define CONSUL_RECOVER_BOLTDB_META_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "util/buf.h"
#include "util/err.h"

/*
 * For sh; $1 is the file. Prints both meta pages, the root page and the freelist of the newer one, and the meta pages again;
 * nothing if there is no such file. Needs dd and od.
 */
extern const char boltdb_meta_script[];

/* Borrows what the script has printed. Zeros: there is no file. */
struct boltdb_meta {
	struct bolt_piece {
		uint64_t offset; /* in the file */
		const unsigned char *bytes;
		size_t length;
	} metas, root, freelist;
};

/* ERR_CONFLICT: a transaction came in between; try again. ERR_INVALID: it is no BoltDB file of raft. */
int boltdb_meta_read(const struct buf *printed, struct boltdb_meta *ret_head, struct err *err)
	__attribute__((warn_unused_result));

/* Whether only votes lie between the two. */
bool boltdb_meta_has_same_log(const struct boltdb_meta *before, const struct boltdb_meta *after);

/* Puts its pages into a part of the file, which begins at offset. */
void boltdb_meta_put(const struct boltdb_meta *head, uint64_t offset, unsigned char *bytes, size_t length);

#endif
