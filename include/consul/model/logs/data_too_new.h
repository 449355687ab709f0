/*
 * consul/model/logs/data_too_new.h - for a server whose Consul cannot read its data, because a newer version or Consul
 * Enterprise wrote it: the message, and the command that goes back to that image. The data is whole, and must not be
 * deleted. Pure.
 */
#ifndef CONSUL_MODEL_DATA_TOO_NEW_H
#define CONSUL_MODEL_DATA_TOO_NEW_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"

/* The server needs another image; its data is whole. */
bool data_too_new(enum startup_error startup_error);

/* "this Consul (consul:1.8.7) is too old for its data, which is whole: a newer version wrote it". New string. */
char *data_too_new_text(const struct server *server, enum startup_error startup_error) __attribute__((warn_unused_result));

/*
 * The command that gives the servers their previous image, for a shell; server has a container. If deploy made the cluster, it
 * restores the previous pod template. Otherwise it sets the image of a server that runs a newer version, or restores that
 * template if there is none. If the template already has that image, it only replaces the pod. New string.
 */
char *data_too_new_command(const struct cluster_state *state, const struct server *server)
	__attribute__((warn_unused_result));

#endif
