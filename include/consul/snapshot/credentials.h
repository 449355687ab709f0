/*
 * consul/snapshot/credentials.h - extracts the parts of a snapshot that determine whether running clients keep working
 * after a restore: the mesh CA, the auth methods, the roles and the login tokens. This code sends no requests.
 *
 * The record formats come from Consul's agent/structs/connect_ca.go and acl.go.
 */
#ifndef CONSUL_SNAPSHOT_CREDENTIALS_H
#define CONSUL_SNAPSHOT_CREDENTIALS_H

#include "consul/model/inventory/login_tokens.h"
#include "util/msgpack.h"

struct snapshot_credentials {
	char *trust_domain;   /* "ID.consul", or NULL if the snapshot has no mesh CA. */
	struct strv root_ids; /* The IDs of the mesh CA's root certificates. */
	cJSON *methods;       /* Maps each auth method's name to its Host, CACert and ServiceAccountJWT. Secret; may be NULL. */
	struct strv roles;    /* The names of the ACL roles. */
	struct login_tokens logins; /* The login tokens, unsorted and without creation times. */
};

/* Returns whether snapshot_credentials_take uses the records of this type, which is a value of Consul's MessageType. */
bool snapshot_credentials_want(unsigned char type);

void snapshot_credentials_take(struct snapshot_credentials *credentials, unsigned char type, struct msgpack record);
void snapshot_credentials_release(struct snapshot_credentials *credentials);

#endif
