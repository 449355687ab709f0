/*
 * query_all.h - asks the servers of several clusters at the same time, each once, and decides how long to wait for each.
 */
#ifndef CONSUL_AGENT_QUERY_ALL_H
#define CONSUL_AGENT_QUERY_ALL_H

#include "consul/agent/query.h"

/* As query_groups, but each server is asked with one token only: the one that its group has after find_token. */
int query_all(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
	__attribute__((warn_unused_result));

#endif
