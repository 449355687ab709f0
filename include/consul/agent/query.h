/*
 * consul/agent/query.h - asks Consul servers about themselves, by tunnel or by exec.
 *
 * tunnel: the agent's own HTTP API through kube/stream/tunnel.h; needs neither a shell nor the CLI in the image.
 * exec:   the consul CLI in the container through kube/stream/exec.h, several commands in one exec; uses whatever
 *         address, CA and token the container's environment has.
 * With VIA_NONE (auto), exec is tried when the tunnel fails (forbidden, closed port, TLS).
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

/* One server, and its answers. */
struct query_target {
	/* in, borrowed */
	const struct kube_pod *pod;
	const struct kube_container *container;
	const struct agent_settings *agent;
	uint16_t plain_port; /* of an agent with HTTPS, on its loopback address, which agent does not show; 0: none */
	bool wants_mesh;     /* view.mesh of a leader that has the service mesh */
	bool expects_mesh;   /* that is certain enough to ask before the server has said so */
	/* out: each plane is known or has an err */
	struct agent_view *view;
	/* internal */
	struct query_cache *cache;
	bool in_one_trip; /* all questions at once, also those that may turn out to be needless */
};

/*
 * Asks all targets at the same time for their members, raft configuration and own state, as access says (NULL: auto,
 * without a token). Blocks until every server has answered or failed, until deadline_ms at most. Fails only when
 * interrupted: the failure of a server is in its view.
 *
 * Servers that are down get less time.
 *
 * The answers of a client agent that runs beside the server are dropped, and view.is_other_agent is set.
 *
 * A server that does not know the Secret's token is asked again with the recovery token, then without a token. Its view
 * then has the raft peers that the server itself reports, and peers_err says that it does not know the token.
 */
int query_servers(struct kube_client *client, struct query_target *targets, size_t count, const struct access *access,
		  int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

/* The servers of one cluster, and what query_servers takes. */
struct query_group {
	struct query_target *targets;
	size_t count;
	const struct access *access;
	int64_t deadline_ms;
	int64_t again_ms; /* deadline of the second question to servers that do not know the token */
	/* Puts the token into access, while the tunnels open. May block; fails only when interrupted. NULL: it is there. */
	int (*find_token)(void *context, struct err *err);
	void *context;
};

/* The same for several clusters at the same time. */
int query_groups(struct kube_client *client, const struct query_group *groups, size_t count, struct err *err)
	__attribute__((warn_unused_result));

#endif
