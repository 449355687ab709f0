/* consul/definition/source.h - sends the requests with which a deploy reads Kubernetes objects. */
#ifndef CONSUL_DEFINITION_SOURCE_H
#define CONSUL_DEFINITION_SOURCE_H

#include "kube/rest/client.h"
#include "util/str.h"

/*
 * This struct is the interface through which a deploy reads the existing Kubernetes objects. It is backed by the API
 * server or, in tests, by a simulated cluster.
 */
struct deploy_source {
	/* Sends the GET requests at the same time. Each call gets its own result. Fails only when interrupted. */
	int (*get)(const struct deploy_source *source, struct kube_call *calls, size_t count, struct err *err);
	struct kube_client *client; /* The client for `get`, and for looking up API versions. May be NULL. */
	int64_t deadline_ms;
	void *context;
};

struct deploy_source deploy_source_kube(struct kube_client *client, int64_t deadline_ms);

/* This struct holds GET requests that are sent together. It must be zero-initialized. */
struct deploy_reads {
	struct strv paths;
	struct kube_call *calls; /* One for each path. */
};

int deploy_reads_send(struct deploy_reads *reads, const struct deploy_source *source, struct err *err)
	__attribute__((warn_unused_result));
void deploy_reads_release(struct deploy_reads *reads);

#endif
