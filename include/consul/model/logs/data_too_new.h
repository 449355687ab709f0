/*
 * consul/model/logs/data_too_new.h - builds the message and the rollback command for a server that cannot read its data
 * because a newer Consul version or Consul Enterprise wrote it. The data is intact and must not be deleted. This module
 * sends no requests.
 */
#ifndef CONSUL_MODEL_DATA_TOO_NEW_H
#define CONSUL_MODEL_DATA_TOO_NEW_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

/* Returns true if the startup error means that the server needs a different image, while its data is intact. */
bool data_too_new(enum startup_error startup_error);

/*
 * Returns a new string such as "this Consul (consul:1.8.7) is too old for its data, which is intact: a newer version
 * wrote it".
 */
char *data_too_new_text(const struct server *server, enum startup_error startup_error) __attribute__((warn_unused_result));

/*
 * Returns the shell command that gives the server an image that can read its data, as a new string. server->container
 * must not be NULL. The first case that applies determines the command:
 * - The pod template already has the required image: delete the pod. If a partition is set or the data might not
 *   survive the deletion, run `restart --force` instead.
 * - deploy created the cluster: restore the previous pod template.
 * - Helm, Argo CD or Flux owns the cluster: use the command from owner_advice_back.
 * - Other servers have a different image and report their version: set the newest of those images.
 * - Otherwise, restore the previous pod template.
 */
char *data_too_new_command(const struct cluster_state *state, const struct server *server)
	__attribute__((warn_unused_result));

#endif
