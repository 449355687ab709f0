/*
 * consul/agent/query.h - queries Consul servers for their own state, through a tunnel or exec.
 *
 * The tunnel reaches the agent's HTTP API through kube/stream/tunnel.h. It needs neither a shell nor the CLI in the
 * image.
 *
 * Exec runs the consul CLI in the container through kube/stream/exec.h, with several commands in one exec session. It
 * uses the address, CA and token from the container's environment.
 *
 * With VIA_NONE (auto), exec is tried if the tunnel fails, for example because of RBAC, a closed port or TLS.
 */
#ifndef CONSUL_AGENT_QUERY_H
#define CONSUL_AGENT_QUERY_H

#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/settings/agent_settings.h"
#include "consul/model/agent_view.h"
#include "kube/objects/objects.h"
#include "kube/rest/client.h"

/* Describes one server to query, and receives its responses. */
struct query_target {
	/* These inputs are borrowed. */
	const struct kube_pod *pod;
	const struct kube_container *container;
	const struct agent_settings *agent;
	/*
	 * The plain HTTP port on the agent's loopback address, or 0 if it is unknown. Servers that deploy created
	 * listen on this port even with TLS, although their settings in `agent` do not show it.
	 */
	uint16_t plain_port;
	/*
	 * Whether the queries are for a diagnosis. The service mesh's root CAs are read only then, and a slow leader gets
	 * more time.
	 */
	bool is_diagnosis;
	/* Whether the feature is probably enabled. See struct query_follow_up. */
	bool expects_mesh, expects_peering;
	/* The view is the output. Each of its parts (members, peers, self) is either known or has an err. */
	struct agent_view *view;
	/* The remaining fields are internal. */
	struct query_cache *cache;
	bool in_one_trip; /* Whether to send all queries at once, including those that may not be needed. */
};

/*
 * Queries all targets in parallel for their member list, Raft configuration and own state. access specifies the
 * transport and the token. If access is NULL, the transport is chosen automatically and no token is sent. Blocks until
 * every server has responded or failed, or until deadline_ms. Fails only when interrupted. The failure of a single
 * server is stored in its view.
 *
 * Servers that are known to be down get a shorter timeout.
 *
 * If a client agent that runs next to the server responds instead, its responses are discarded and view.is_other_agent
 * is set.
 *
 * A server that does not know the Secret's token is queried again with the recovery token, and then without a token.
 * Its view then contains the Raft peers that the server itself reports, and peers_err reports that the token is
 * unknown.
 */
int query_servers(struct kube_client *client, struct query_target *targets, size_t count, const struct access *access,
		  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* Holds the servers of one cluster, together with the other arguments of query_servers. */
struct query_group {
	struct query_target *targets;
	size_t count;
	const struct access *access;
	int64_t deadline_ms;
	int64_t again_ms; /* The deadline for querying servers again after they did not recognize the ACL token. */
	/*
	 * This callback finds the ACL token and stores it in `access`. It is called while the tunnels are opening. It
	 * can block, and must fail only when interrupted. Set it to NULL if `access` already has the token.
	 */
	int (*find_token)(void *context, struct err *err);
	void *context;
};

/* Works like query_servers, but queries several clusters in parallel. */
int query_groups(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
	__attribute__((warn_unused_result));

#endif
