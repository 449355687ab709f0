/*
 * cmd/common/owner_notes.h - what commands do for a cluster that Helm, Argo CD or Flux owns (consul/model/owners/owner.h), or
 * whose update a partition holds back. The words are those of consul/model/owners/owner_advice.h.
 */
#ifndef CMD_COMMON_OWNER_NOTES_H
#define CMD_COMMON_OWNER_NOTES_H

#include <stdbool.h>

#include "cmd/cmd.h"
#include "consul/observe/cluster.h"
#include "consul/plan/plan.h"
#include "util/err.h"
#include "util/str.h"

/* Adds what the user must know of the owner before this goal is pursued. Reads Helm's release; fails only when interrupted. */
int owner_notes(struct consul_cluster *cluster, struct cluster_state *state, const struct goal *goal,
		struct strv *lines, struct err *err) __attribute__((warn_unused_result));

/*
 * After a change, whether it was done or has failed: gives the owner its fields back (consul/run/partition_override.h), and
 * adds what is left for the user to do. Fails only if a partition cannot be put back, or when interrupted. Blocks for an
 * observation.
 */
int owner_finish(struct consul_cluster *cluster, const struct goal *goal, struct strv *lines, struct err *err)
	__attribute__((warn_unused_result));

/* Each as "note: LINE"; commands are not wrapped. */
void owner_print(const struct strv *lines, FILE *file, const struct term *term);

/* The servers have an owner, and deploy did not make them: `upgrade` and `rotate` can only print the owner's way. */
bool owner_is_other(const struct cluster_state *state);

/* For objects of deploy that an owner applies: it will set a change back. Nothing without an owner. */
void owner_warn(const struct cmd_context *context, const struct owner *owner);

/* The refusal of such a command, with the way as its hint. what: "an upgrade". Returns -1. */
int owner_refuse(const struct cluster_state *state, const char *what, const struct strv *way, struct err *err);

/*
 * Fills ret_owner, which has zeros, if deploy made the cluster and it has an owner by now. If deploy is about to create one
 * without --name, the user most likely means an owner's servers in the same namespace: names them, and if may_ask, asks on a
 * terminal. Blocks for one request.
 */
int owner_before_deploy(const struct cmd_context *context, bool may_ask, struct owner *ret_owner, struct err *err)
	__attribute__((warn_unused_result));

#endif
