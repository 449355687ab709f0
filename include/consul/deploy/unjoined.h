/*
 * consul/deploy/unjoined.h - unjoined servers: new servers that did not find each other, and never will.
 *
 * A server that starts when DNS has only its own name joins itself, and does not try again. Unjoined servers wait for
 * bootstrap_expect servers, and never elect a leader.
 */
#ifndef CONSUL_DEPLOY_UNJOINED_H
#define CONSUL_DEPLOY_UNJOINED_H

#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "util/err.h"

/* Borrowed from the state. */
struct deploy_unjoined {
	const struct server **servers; /* without a common member with target, by ordinal */
	size_t count;                  /* 0: none to join */
	const struct server *target;   /* the one of the lowest ordinal */
};

#define DEPLOY_UNJOINED_INIT { 0 }

/*
 * Finds the unjoined servers, and the server to join them to. None, unless for every running server (pure):
 *  - it answers with its members, its raft peers and its own state
 *  - it is not the leader and knows none, and has no raft peers and no log: it has never been part of a cluster
 *  - the live servers among its members are pods of this StatefulSet
 * Join only servers that are unjoined in two observations in a row: servers that start find each other one after the other.
 */
void deploy_unjoined(const struct cluster_state *state, struct deploy_unjoined *ret_unjoined);
void deploy_unjoined_release(struct deploy_unjoined *unjoined);

/* The same text as long as the same pods are unjoined; NULL: no server is. New string. */
char *deploy_unjoined_key(const struct deploy_unjoined *unjoined) __attribute__((warn_unused_result));

/*
 * Joins server to target (OPERATION_JOIN of consul/agent/operation.h), with the tokens of access (NULL: none). Blocks.
 */
int deploy_join(struct kube_client *client, const struct server *server, const struct server *target,
		const struct access *access, int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

#endif
