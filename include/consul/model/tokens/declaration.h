/*
 * consul/model/tokens/declaration.h - the clients that the key "clients" of a values file declares. Pure.
 *
 * The last declaration that `deploy` has applied is stored in the record (record.h), and not with the other values. A
 * GitOps tool replaces those values before the plugin could see which client has left.
 */
#ifndef CONSUL_MODEL_TOKENS_DECLARATION_H
#define CONSUL_MODEL_TOKENS_DECLARATION_H

#include "consul/model/tokens/record.h"

#define DECLARATION_KEY "clients"

/* These two clients have no key in the sense of client_key.h. */
#define DECLARED_AGENTS_KEY "agents"
#define DECLARED_DNS_KEY    "dns"

enum declared_kind { DECLARED_AGENTS, DECLARED_DNS, DECLARED_PROMETHEUS, DECLARED_APP, DECLARED_TOKEN, DECLARED_KINDS };

struct declared_client {
	enum declared_kind kind;
	char *key;
	cJSON *settings; /* The client's object in the file. It is empty for the value `true`. */
	struct grants grants;
};

/* The struct must be zero-initialized, and owns its members. */
struct declaration {
	bool exists; /* False if the file has no key "clients". The anonymous token is then not managed. */
	struct declared_client *clients;
	size_t count;
	struct str_index positions; /* Private. */
};

void declaration_release(struct declaration *declaration);

/*
 * Reads the value of the key "clients", which may be NULL. namespace_name is the servers' namespace. Fails with ERR_CONFIG
 * and names the first invalid key. The caller releases *ret even after a failure.
 */
int declaration_of_values(const cJSON *clients, const char *namespace_name, struct declaration *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the value of the key "clients" as a new object, or NULL if the declaration does not exist. */
cJSON *declaration_values(const struct declaration *declaration) __attribute__((warn_unused_result));

/* Reads the declaration in the record's data, which may be NULL. Fails as declaration_of_values does. */
int declaration_decode(const cJSON *data, const char *namespace_name, struct declaration *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the new text for TOKEN_RECORD_DECLARED, or NULL if the declaration does not exist. */
char *declaration_encode(const struct declaration *declaration) __attribute__((warn_unused_result));

/* Returns the client with this key, or NULL. */
const struct declared_client *declaration_find(const struct declaration *declaration, const char *key);

/* Returns whether the record and the plans of plan.h cover the client. */
static inline bool declared_has_own_token(const struct declared_client *client)
{
	return client->kind != DECLARED_AGENTS && client->kind != DECLARED_DNS;
}

/* Returns a new phrase for messages, such as "token auditor" or "client agents". */
char *declared_text(const char *key) __attribute__((warn_unused_result));

#endif
