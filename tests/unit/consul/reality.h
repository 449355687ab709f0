/*
 * The real world of act (consul/run/ops_kube.h) on a scripted API server, and a snapshot of three servers, which was seen
 * before the test.
 */
#ifndef TEST_REALITY_H
#define TEST_REALITY_H

#include "consul/run/ops_kube.h"
#include "kube/config/config.h"
#include "support/apiserver.h"

struct reality {
	struct apiserver *server;
	struct loop *loop;
	struct kube_config config;
	struct kube_client_options options;
	struct kube_client *client;
	struct consul_cluster handle;
	struct cluster_ops world;
	struct cluster_state seen;
	struct err err;
};

/* Of namespace "ns". routes are borrowed. */
void reality_start(struct reality *reality, const struct apiserver_route *routes);
void reality_stop(struct reality *reality);

/* Without server and snapshot: an empty reality that asks url. */
void reality_connect_to(struct reality *reality, const char *url);

#endif
