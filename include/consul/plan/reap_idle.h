/* consul/plan/reap_idle.h - explains why `reap` removes nothing. Pure. */
#ifndef CONSUL_PLAN_REAP_IDLE_H
#define CONSUL_PLAN_REAP_IDLE_H

#include "consul/model/cluster_state.h"

/* Adds notes that count the kept servers by reason, and name the servers that are already out of Raft. */
void reap_note_kept_servers(const struct cluster_state *state, struct strv *notes);

/* Adds a note with the `health` command, unless the cluster is HEALTHY. */
void reap_note_verdict(const struct cluster_state *state, struct strv *notes);

#endif
