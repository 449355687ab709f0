/*
 * consul/model/tokens/permissions.h - lists what a client's tokens have in Consul, and how that exceeds the record. Pure.
 */
#ifndef CONSUL_MODEL_TOKENS_PERMISSIONS_H
#define CONSUL_MODEL_TOKENS_PERMISSIONS_H

#include "consul/model/tokens/record.h"

/* The struct must be zero-initialized. */
struct permissions {
	struct grants grants; /* The policies as options. An edited policy appears by name, as with --policy. */
	struct strv roles, services, nodes, templates; /* Roles, service and node identities, and templated policies. */
	struct strv edited_policies;                   /* The plugin's policies that have other rules. */
	cJSON *unrecorded; /* An array of {"type":…,"name":…}, or NULL. clients.schema.json lists the types. */
};

/*
 * Adds the permissions of one token of the client. The token's policies must be in the record.
 *
 * Earlier releases did not record options. Without recorded options, the plugin's own policies for options therefore
 * count as recorded, but no other policy does.
 */
void permissions_add(struct permissions *permissions, const struct token_record *record,
		     const struct client_parts *client, const cJSON *token);

/* Returns the object "access" of clients.schema.json. */
cJSON *permissions_json(const struct permissions *permissions) __attribute__((warn_unused_result));

void permissions_release(struct permissions *permissions);

#endif
