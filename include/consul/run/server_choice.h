/* consul/run/server_choice.h - selects a responding server, for operations that can use any server. */
#ifndef CONSUL_RUN_SERVER_CHOICE_H
#define CONSUL_RUN_SERVER_CHOICE_H

#include "consul/run/progress.h"

struct server_choice {
	const char *pod; /* The server that the user has named, or NULL. */
	unsigned wants;  /* The additional data to observe (enum observe_wants). */
	/*
	 * As a last resort, accept a server whose ACLs deny the plugin's queries. Set this if the user sends the
	 * requests, because the user may have a token that the plugin does not have.
	 */
	bool accepts_denial;
};

#define SERVER_ANY            ((struct server_choice){ 0 })
#define SERVER_FOR_USER(pod_) ((struct server_choice){ .pod = (pod_), .accepts_denial = true })

/*
 * Observes the cluster, and chooses the named server. Without a name, chooses the leader, or otherwise the first server
 * that responds. A server whose pod is terminating is the last choice.
 *
 * *ret_server is borrowed from *ret_state. The caller initializes the state with CLUSTER_STATE_INIT, and releases it
 * even after a failure. Fails with ERR_NOT_FOUND if there is no such pod, and with ERR_UNAVAILABLE if no server
 * responds. A named server does not have to respond, but the function fails with ERR_UNAVAILABLE if its container is
 * not running. Blocks for at most --timeout, or 15 seconds by default.
 */
int server_choose(struct consul_cluster *cluster, struct server_choice choice, const struct progress *progress,
		  struct cluster_state *ret_state, const struct server **ret_server, struct err *err)
	__attribute__((warn_unused_result));

/* Sets ERR_UNAVAILABLE because no leader was observed. If no server has responded, the message says why. */
int server_fail_no_leader(const struct cluster_state *state, struct err *err);

/* Adds a hint that lists the existing servers. Always returns -1. */
int server_hint_names(const struct cluster_state *state, struct err *err);

/* Sets ERR_NOT_FOUND because no server is named `pod`, and calls server_hint_names. */
int server_fail_unknown(const struct cluster_state *state, const char *pod, struct err *err);

#endif
