/*
 * tasks/clients/list.h - finds the clients that the plugin has set up.
 *
 * A client is found if any of its parts exists: a token, its Secret, or its record. The functions
 * block. With ACLs, they need acl = "read". A Kubernetes object that the user may not read results in a note.
 * The number of tunnels does not depend on the number of clients, and the Secrets are read concurrently.
 */
#ifndef TASKS_CLIENTS_LIST_H
#define TASKS_CLIENTS_LIST_H

#include "tasks/clients/record.h"

enum client_status {
	CLIENT_OK,
	CLIENT_SECRET_MISSING,
	CLIENT_TOKEN_MISSING,
	CLIENT_OTHER_TOKEN, /* The Secret has a valid token that was not created for this client. */
	CLIENT_NOT_CHECKED,
	CLIENT_EXPIRED,
	CLIENT_REVIVED,             /* A revoked token is valid. */
	CLIENT_PERMISSIONS_MISSING, /* The token is missing recorded permissions. */
	CLIENT_COPIED,              /* The client's token comes from another installation. */
	CLIENT_FORMER_TOKEN,        /* The client has a valid token, but not a current one. */
};

struct client_entry {
	char *kind, *name, *namespace_name; /* The name and the namespace are NULL if the kind has none. */
	char *secret_name;                  /* NULL if the kind has no Secret. */
	cJSON *secret;
	char *record;          /* The client's entry in its ConfigMap, or NULL. */
	cJSON *tokens;         /* An array of all tokens of the client. */
	const cJSON *token;    /* The token in the Secret, or otherwise the current or newest valid one, or NULL. */
	const struct token_entry *current; /* Points into client_list.record. NULL if no token is current. */
	char *held;            /* The accessor ID of the token in the Secret, or NULL if Consul does not know that token. */
	int64_t expired_at;    /* Set with CLIENT_EXPIRED. */
	enum client_status status;
};

struct client_list {
	const struct client_secret *client; /* Set by the caller. caller->server is NULL if the servers no longer exist. */
	struct client_entry *items;
	size_t count;
	cJSON *config_map;          /* NAME-clients, or NULL. */
	struct err unread_record;   /* Why that ConfigMap is not accessible. */
	struct token_record record; /* Its tokens omit the logins and the anonymous token. */
	size_t login_tokens;
	struct strv notes; /* What could not be read. */
	struct str_index positions; /* Private: finds the entries until they are sorted. */
};

/*
 * Reads all clients if list->client->kind is NULL. Otherwise, reads the clients with that kind and name, and only in
 * that namespace unless `everywhere` is true. The entries are sorted.
 */
int client_list_read(struct client_list *list, bool everywhere, struct err *err) __attribute__((warn_unused_result));

/* Reads and compares only the record and the tokens. client_list_read includes this step. */
int client_list_read_record(struct client_list *list, struct err *err) __attribute__((warn_unused_result));

/*
 * Reads policies for token_record_policy(&list->record, NAME), through one tunnel: the policies of the listed clients'
 * tokens and of the anonymous token, and more_names, which may be NULL. Does nothing without ACLs.
 */
int client_list_read_policies(struct client_list *list, const struct strv *more_names, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns the entry of the client with this key (consul/model/tokens/client_key.h), or NULL. The other kinds are found
 * by client_key("agent", NULL, SERVERS_NAMESPACE), likewise for "dataplane" and "snapshot", and client_key("dns", NULL, NULL).
 */
const struct client_entry *client_list_find(const struct client_list *list, const char *key);

/* Returns whether a token in list->record.tokens belongs to a client. */
bool client_list_has_token(const struct client_list *list, const cJSON *token);

/* The list can be read again afterward. */
void client_list_release(struct client_list *list);

#endif
