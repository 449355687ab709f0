/*
 * A scripted cluster with many service instances, login tokens and pods, written from the source of consul-k8s. Entry N names
 * the pod shop/web-N; the pods with even numbers exist, and as many others. Pods are listed in pages.
 */
#ifndef TEST_CATALOG_H
#define TEST_CATALOG_H

#include "support/cluster.h"

#define CATALOG_SECRET "5ec2e700-0000-4000-8000-"

struct catalog_script {
	size_t count;
	size_t per_node; /* instances */
	bool plain_http; /* The API server has no TLS, which saves a handshake for each of many connections. */
	struct apiserver_route routes[17];
};

/* first has at most eight routes, which take precedence; may be NULL. script must outlive the cluster. */
struct cluster *catalog_start(struct catalog_script *script, const struct apiserver_route *first);

#endif
