/*
 * consul/model/tokens/client_key.h - identifies a client and its tokens. Pure.
 *
 * A client's key is KIND.NAME or KIND.NAME.NAMESPACE, such as "token.ci", "app.web.shop" or "prometheus..monitoring".
 * Only a client with a Secret has a namespace. The key own.KIND stands for a token of
 * consul/model/tokens/own_tokens.h. All returned strings are new.
 */
#ifndef CONSUL_MODEL_TOKENS_CLIENT_KEY_H
#define CONSUL_MODEL_TOKENS_CLIENT_KEY_H

#include "kube/config/printed_command.h"
#include "util/str.h"

#define CLIENT_DESCRIPTION_END ", made by kubectl-consul"
/* The ACL job of HashiCorp's chart gives each server's token a description with this prefix. */
#define OF_CHART_SERVER "Server Token for "

/* `name` and `namespace_name` are NULL if the kind has none. They point into `words`. */
struct client_parts {
	const char *kind, *name, *namespace_name;
	struct strv words;
};

char *client_key(const char *kind, const char *name, const char *namespace_name) __attribute__((warn_unused_result));
bool client_key_is_valid(const char *key);
struct client_parts client_key_split(const char *key) __attribute__((warn_unused_result));
void client_parts_release(struct client_parts *parts);
bool client_key_is_own(const char *key);
bool client_key_has_secret(const char *key);
bool client_key_has_options(const char *key); /* True for `client app` and `client token`. */

/* Returns whether the key stands for the token of `ui --create-token`. */
bool client_key_is_ui(const char *key);

/* Returns a phrase for messages, such as "app web in namespace shop". For `client token`, returns only the name. */
char *client_key_text(const char *key) __attribute__((warn_unused_result));

/* Returns the description of the client's tokens. */
char *client_key_description(const char *key) __attribute__((warn_unused_result));

/* Returns the key of the client that a token's description names, or NULL. `description` may be NULL. */
char *client_key_described(const char *description) __attribute__((warn_unused_result));

/* Returns the command that repairs the client's access. */
char *client_key_command(const char *key, struct command_target target) __attribute__((warn_unused_result));

/*
 * The plugin chooses the accessor ID of a client's token, and ends it with a mark of the installation. Unlike a
 * description, an accessor ID cannot be edited. `installation` is the UID of the servers' workload.
 */
void client_accessor_mark(char *uuid, const char *installation);
bool client_accessor_is_marked(const char *accessor); /* False for the tokens of earlier releases. */
bool client_accessor_is_of(const char *accessor, const char *installation);

#endif
