/*
 * tasks/rotate/ops.h - the operations through which a rotation accesses Kubernetes and Consul. The simulation has
 * its own implementation. Each operation blocks, and has its own timeout. The caller checks the Lease before a write.
 */
#ifndef TASKS_ROTATE_OPS_H
#define TASKS_ROTATE_OPS_H

#include "consul/agent/gossip_keys.h"
#include "consul/model/owners/chart_secrets.h"
#include "consul/run/poller.h"
#include "consul/security/client_credentials.h"
#include "kube/objects/secret.h"
#include "kube/rest/resource.h"

enum keyring_order { KEYRING_INSTALL, KEYRING_USE, KEYRING_REMOVE };

struct rotation_ops {
	void *context;
	struct progress progress;
	struct poller_clock clock;
	int64_t deadline_ms;
	int64_t (*now_s)(void *context); /* The time for certificates, in seconds since 1970. */

	/* `wants` is a bit mask of enum observe_wants. The caller releases the result even after a failure. */
	int (*observe)(void *context, unsigned wants, struct cluster_state *ret_state, struct err *err);
	/* Adds the pods of all client agents, and the machines, to the state. */
	int (*read_members)(void *context, struct cluster_state *state, struct err *err);
	int (*read_chart)(void *context, const struct cluster_state *state, struct chart_secrets *ret, struct err *err);

	/* These operations work like secret_read, secret_patch and state_annotation_set in the servers' namespace. */
	int (*read_secret)(void *context, const char *name, cJSON **ret_secret, struct err *err);
	int (*patch_secret)(void *context, cJSON **secret, const struct secret_change *changes, size_t count, struct err *err);
	int (*annotate)(void *context, enum kube_resource resource, const char *name, const char *annotation,
			const char *value, struct err *err);

	/* Reads the certificate that the server presents. *ret_pem is NULL if the server has no HTTPS port. */
	int (*read_certificate)(void *context, const struct server *server, char **ret_pem, struct err *err);
	int (*read_ca_file)(void *context, const struct server *server, const char *path, char **ret_pem, struct err *err);
	int (*reload)(void *context, const struct server *server, struct err *err);

	/* These operations write the CA bundle to the objects of consul/security/client_copies.h. */
	int (*publish_config_map)(void *context, const struct cluster_state *state, const char *bundle, bool *ret_is_skipped,
				  struct err *err);
	int (*publish_to_clients)(void *context, const struct cluster_state *state, const char *bundle, struct err *err);
	int (*record_ca)(void *context, const struct cluster_state *state, const char *new_ca, int64_t changed_at, struct err *err);
	/* Renews the certificate of the agents of `client agent`, and makes them load it together with `bundle`. */
	int (*update_agents)(void *context, const struct cluster_state *state, const struct client_credentials_request *keys,
			     const char *bundle, struct err *err);

	/* The server forwards these requests to all agents. */
	int (*read_keyring)(void *context, const struct server *server, struct keyring *ret_ring, struct err *err);
	int (*change_keyring)(void *context, const struct server *server, enum keyring_order order, const char *key,
			      struct err *err);
	/* See consul/agent/gossip_backlog.h. */
	int (*expire_backlog)(void *context, const struct cluster_state *state, struct err *err);
};

/* This is the context of the operations on a real cluster. All pointers are borrowed. */
struct rotation_kube {
	struct consul_cluster *cluster;
	struct progress progress;
	int64_t deadline_ms;
};

/* The result borrows `kube`. */
struct rotation_ops rotation_ops_kube(struct rotation_kube *kube);

#endif
