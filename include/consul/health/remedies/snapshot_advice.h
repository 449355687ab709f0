/* consul/health/remedies/snapshot_advice.h - which server's data to save, and the command for the user. Pure. */
#ifndef CONSUL_HEALTH_SNAPSHOT_ADVICE_H
#define CONSUL_HEALTH_SNAPSHOT_ADVICE_H

#include "consul/model/cluster_state.h"

/* The leader, else the server with the longest log. NULL: no running server reports that it has data. */
const struct server *snapshot_source(const struct cluster_state *state);

/* The command to save the snapshot SET.snap, or to restore it: verb is "save" or "restore". New string. */
char *snapshot_save_command(const struct cluster_state *state, const char *verb) __attribute__((warn_unused_result));

#endif
