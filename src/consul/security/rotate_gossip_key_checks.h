/* rotate_gossip_key_checks.h - the pure checks of rotate_gossip_key.c: the key in the Secret, and missing servers. */
#ifndef CONSUL_SECURITY_ROTATE_GOSSIP_KEY_CHECKS_H
#define CONSUL_SECURITY_ROTATE_GOSSIP_KEY_CHECKS_H

#include <stdint.h>

#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"
#include "util/err.h"

/* The text of gossip.json; freed by free_secret. */
char *keyring_gossip_file(const char *key) __attribute__((warn_unused_result));

/* The key in gossip.json; freed by free_secret. ERR_INVALID does not quote it. */
int keyring_decode_gossip(const char *text, char **ret_key, struct err *err) __attribute__((warn_unused_result));

/* ERR_REFUSED: gossip is not encrypted, or a server does not see another one alive. */
int keyring_check(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* The number of agents alive in the LAN gossip, clients included. */
int64_t keyring_alive(const struct cluster_state *state);

#endif
