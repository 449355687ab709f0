/*
 * consul/backup/rehearsal.h - restores a snapshot into a throwaway server, and counts what that server has then.
 *
 * The file takes the way of a real restore, a tunnel. The count is that of a snapshot of the throwaway server, so both numbers
 * come from the same reader, and the server needs no ACLs. RBAC: as consul/backup/temporary_pod.h, and pods/portforward.
 */
#ifndef CONSUL_BACKUP_REHEARSAL_H
#define CONSUL_BACKUP_REHEARSAL_H

#include "consul/snapshot/save.h"
#include "consul/backup/temporary_pod.h"

struct rehearsal {
	char *version; /* "Consul v1.14.11"; owned */
	int64_t restore_ms;  /* with the transfer */
	uint64_t peak_bytes; /* the server's resident memory; 0: not known */
	struct snapshot_info restored;
	bool has_removed_nodes; /* before the count, as each leader does with nodes that gossip does not have */
};

/*
 * In an open pod for SNAPSHOT_POD_REHEARSAL; fd and size as for restore_send. ERR_INVALID: Consul has refused the file or has
 * ended, in its own words. Other errors say nothing about the file.
 */
int rehearsal_run(struct temporary_pod *pod, int fd, uint64_t size, struct rehearsal *ret, struct err *err)
	__attribute__((warn_unused_result));
void rehearsal_release(struct rehearsal *rehearsal);

#endif
