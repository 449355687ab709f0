/* consul/observe/template/applied_once.h - reads what consul/model/settings/applied_once.h compares. */
#ifndef CONSUL_OBSERVE_APPLIED_ONCE_H
#define CONSUL_OBSERVE_APPLIED_ONCE_H

#include "consul/observe/cluster.h"

/*
 * Reads the leader's ConfigMaps and Secrets, asks the leader what is in force, and fills
 * state->diagnostics.applied_once. Adds a gap for each value in force that could not be read. Does nothing without a
 * leader. Fails only when interrupted.
 */
int applied_once_read(const struct consul_cluster *cluster, struct cluster_state *state, struct err *err)
	__attribute__((warn_unused_result));

#endif
