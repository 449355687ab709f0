/* consul/model/owners/secret_owner.h - identifies the tool that would revert a change to a Secret. Pure. */
#ifndef CONSUL_MODEL_SECRET_OWNER_H
#define CONSUL_MODEL_SECRET_OWNER_H

#include <stdbool.h>

#include <cjson/cJSON.h>

/*
 * Returns the tool that manages this key of the Secret as a new string, such as "cert-manager" or "SealedSecret gossip".
 * Returns NULL if only a user, the plugin or a job of HashiCorp's chart has written the key.
 */
char *secret_owner(const cJSON *secret, const char *key) __attribute__((warn_unused_result));

/* Returns whether `kubectl apply` has written the Secret, so that a manifest of the Secret probably exists. */
bool secret_is_applied(const cJSON *secret);

#endif
