/*
 * tasks/backup/snapshot/splice.h - builds the archive that a restore uploads. It has the data of one snapshot, and the
 * access records that the caller supplies. This code sends no requests, except through the Lease check.
 *
 * There are two steps, because little time may pass between reading the cluster's ACLs and the upload. splice_begin
 * copies and compresses the data, and splice_finish only appends the access records and verifies the result. Memory
 * usage does not depend on the size of the snapshot.
 *
 * The archive is a temporary file without a name, which the system frees even if the plugin is killed. Both steps fail
 * with ERR_CONFIG if that file cannot be written, with ERR_INTERRUPTED when interrupt_fd becomes readable, and with the
 * error of the Lease check, which they call between chunks.
 */
#ifndef TASKS_BACKUP_SNAPSHOT_SPLICE_H
#define TASKS_BACKUP_SNAPSHOT_SPLICE_H

#include "consul/run/progress.h"
#include "tasks/backup/snapshot/reader.h"
#include "util/buf.h"

enum splice_part {
	SPLICE_DATA,
	/*
	 * The tokens, policies, roles, binding rules and auth methods, their indexes, the legacy ACLs and their bootstrap
	 * marker, and the servers' own management token.
	 */
	SPLICE_ACL,
	SPLICE_PEERING,
	SPLICE_OF_PEER, /* A peering's secrets and trust bundle, and the imported nodes, services and checks. */
	SPLICE_EXPORTS, /* An exported-services config entry. */
};

enum splice_part splice_part_of(unsigned char type, struct msgpack value);

/* Returns whether a record decides who has access, which is true for every part other than SPLICE_DATA. */
bool splice_is_access(unsigned char type, struct msgpack value);

/* Returns whether splice_is_access can be true for a record of this type. */
bool splice_may_be_access(unsigned char type);

struct splice;

/*
 * Reads `source` again, which must have been verified with `keep`. Copies its header and all records other than access
 * records, byte for byte and in order, including records of unknown types. Fails with ERR_INVALID if the records do not
 * end exactly with state.bin. The result does not borrow `source`.
 */
int splice_begin(const struct snapshot_file *source, const struct lease_check *lease, int interrupt_fd,
		 struct splice **ret, struct err *err) __attribute__((warn_unused_result));

/*
 * Appends `records`, each of which is a type byte followed by a MessagePack value. Completes the archive, and verifies
 * it by reading it. meta.json is the source's, with only Size changed.
 *
 * The function can be called again, also after a failure. The new records then replace the earlier ones. *ret_fd is
 * borrowed, is meant for pread, and has the archive of *ret_size bytes until the next call.
 */
int splice_finish(struct splice *splice, const struct buf *records, const struct lease_check *lease, int interrupt_fd,
		  int *ret_fd, uint64_t *ret_size, struct err *err) __attribute__((warn_unused_result));

void splice_free(struct splice *splice);

DEFINE_POINTER_CLEANUP(struct splice *, splice_free)

#define _cleanup_splice_ _cleanup_(splice_free_pointer)

#endif
