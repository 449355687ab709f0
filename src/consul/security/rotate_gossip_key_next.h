/* rotate_gossip_key_next.h - the pure part of rotate_gossip_key.c: which step is next, and which server is missing. */
#ifndef CONSUL_SECURITY_ROTATE_GOSSIP_KEY_NEXT_H
#define CONSUL_SECURITY_ROTATE_GOSSIP_KEY_NEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consul/agent/gossip_keys.h"
#include "consul/model/cluster_state.h"
#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

/* The body of requests, {"Key": KEY}, and gossip.json; freed by free_secret. */
char *keyring_body(const char *key) __attribute__((warn_unused_result));
char *keyring_gossip_file(const char *key) __attribute__((warn_unused_result));

/* The key in gossip.json; freed by free_secret. ERR_INVALID does not quote it. */
int keyring_decode_gossip(const char *text, char **ret_key, struct err *err) __attribute__((warn_unused_result));

/* ------------------------------------------------------------------------------------ what is next */

enum keyring_step_kind {
	KEYRING_STEP_PREPARE,  /* write a new key to the Secret, as "next" */
	KEYRING_STEP_INSTALL,  /* on all agents */
	KEYRING_STEP_USE,      /* on all agents */
	KEYRING_STEP_STORE,    /* write it to gossip.json, and remove "next" */
	KEYRING_STEP_REMOVE,   /* an old key */
	KEYRING_STEP_DONE,
	KEYRING_STEP_CONFLICT, /* not all agents use the Secret's key: another user changes it */
};

struct keyring_step {
	enum keyring_step_kind kind;
	const char *key; /* of INSTALL, USE, KEEP, REMOVE; borrowed from what keyring_next was given */
};

/*
 * current: the key in the Secret; next: the new one, or NULL. begun: a rotation has begun: do not begin another. used:
 * all agents were told to use next, for Consul before 1.8, which does not report it.
 */
struct keyring_step keyring_next(const struct keyring *ring, const char *current, const char *next, bool begun,
                                 bool used);

/* -------------------------------------------------------------------------------- missing servers */

/* ERR_REFUSED: gossip is not encrypted, or a server does not see another one alive. */
int keyring_check(const struct cluster_state *state, struct err *err) __attribute__((warn_unused_result));

/* The number of agents alive in the LAN gossip, clients included. */
int64_t keyring_alive(const struct cluster_state *state);

/* Claims left from scaling down: their data has the old key. */
void keyring_leftovers(const struct cluster_state *state, struct strv *ret_claims);

#endif
