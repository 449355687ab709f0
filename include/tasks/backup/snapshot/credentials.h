/*
 * tasks/backup/snapshot/credentials.h - extracts the parts of a snapshot that determine whether running clients keep
 * working after a restore: the mesh CA, the ACLs and the peerings. This code sends no requests.
 *
 * The record formats of the CA come from Consul's agent/structs/connect_ca.go.
 */
#ifndef TASKS_BACKUP_SNAPSHOT_CREDENTIALS_H
#define TASKS_BACKUP_SNAPSHOT_CREDENTIALS_H

#include "consul/model/tokens/acl_set.h"
#include "util/buf.h"

struct snapshot_credentials {
	char *trust_domain;   /* "ID.consul", or NULL if the snapshot has no mesh CA. */
	struct strv root_ids; /* The IDs of the mesh CA's root certificates. */
	struct acl_set acls;  /* Not sorted. */

	struct strv peers; /* The names of the peerings, not escaped for display. */
	/* Whole records, as splice_finish takes them. `peerings` includes their secrets and everything they imported. */
	struct buf peerings, exports;
	bool are_peerings_cut; /* Records are missing, because there are too many. */
};

/* Returns whether snapshot_credentials_take uses the records of this type, which is a value of Consul's MessageType. */
bool snapshot_credentials_want(unsigned char type);

/* record.length must be the exact size of the value. */
void snapshot_credentials_take(struct snapshot_credentials *credentials, unsigned char type, struct msgpack record);
void snapshot_credentials_release(struct snapshot_credentials *credentials);

#endif
