/*
 * consul/observe/observe.h - reads the state of a cluster (consul/model/cluster_state.h). It first reads the Kubernetes
 * objects, and then queries every server.
 *
 * Commands use this module through consul/observe/cluster.h. An observation blocks for about two round trips to the API
 * server and one query to a server, regardless of the number of servers.
 */
#ifndef CONSUL_OBSERVE_OBSERVE_H
#define CONSUL_OBSERVE_OBSERVE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "consul/observe/store.h"

/* This StatefulSet name is used if the user does not specify one. */
#define OBSERVE_DEFAULT_NAME PRINTED_DEFAULT_SET

/* This is the maximum number of servers in a StatefulSet. A larger number is assumed to be a typo. */
#define OBSERVE_SERVERS_MAX 5000

/*
 * These flags select what to read in addition to the Kubernetes objects and the servers' responses. The observation
 * does not fail if this data cannot be read. Flags marked "cluster_observe only" have no effect in observe().
 */
enum observe_wants {
	OBSERVE_ANY_WORKLOAD = 1 << 0, /* Also servers in Deployments and DaemonSets (discovery/namespace.h). */
	OBSERVE_AUTOPILOT = 1 << 1,    /* Autopilot's settings, and the bootstrap_expect of new servers. */
	OBSERVE_SCHEDULE = 1 << 2,     /* The snapshot CronJob, its jobs, and the ConfigMap that lists the machines. */
	OBSERVE_LOGS = 1 << 3,         /* Why containers exited (data_dir.h). cluster_observe only. */
	OBSERVE_JOIN_FAILURE = 1 << 4, /* Why servers do not find each other (join_failure.h). cluster_observe only. */
	OBSERVE_RELEASE = 1 << 5,      /* The Helm release (helm_release.h). cluster_observe only. */
	/*
	 * Reads the status of the newest Helm revision. cluster_observe also reads autopilot's min_quorum, and the Helm
	 * release if the health findings need it. The flag applies only to a cluster that a tool such as Helm manages.
	 */
	OBSERVE_OWNER = 1 << 6,

	/*
	 * The following flags select the diagnostics in consul/model/diagnostics.h. observe() collects only some of
	 * these diagnostics. Use cluster_observe to collect all of them.
	 */
	OBSERVE_STORES = 1 << 7,  /* Whether each voter stores the entries that the leader commits. */
	OBSERVE_COMMITS = 1 << 8, /* Whether writes are committed. */
	OBSERVE_STATUS = 1 << 9,  /* The leader and peers of servers whose ACLs deny the other queries (view.status). */
	OBSERVE_DIAGNOSTICS = 1 << 10, /* Recent logs, certificates and ACL replication. */
	OBSERVE_DEEP = 1 << 11,   /* With OBSERVE_DIAGNOSTICS: checks that need exec or an additional round trip. */
	OBSERVE_NEEDS = 1 << 12,       /* The NetworkPolicies, and whether the pod template's objects exist and are loaded. */
	/*
	 * Reads the Services of the namespace. Combined with OBSERVE_DIAGNOSTICS, this flag also reads the logs of some
	 * clients. Combined with OBSERVE_DEEP, it also tests Consul's DNS and looks for dead service instances in the
	 * catalog.
	 */
	OBSERVE_CLIENTS = 1 << 13,
	OBSERVE_PROXIES = 1 << 14,     /* The proxies of the service mesh, if it is enabled (applications.h). */

	/*
	 * The following flags select the parts of the installation other than the servers (inventory/inventory.h).
	 */
	OBSERVE_INVENTORY = 1 << 15, /* Client agents, the workloads of HashiCorp's chart, and the injector's webhook. */
	/*
	 * Selects everything in OBSERVE_INVENTORY. In cluster_observe, this flag also selects the other objects that
	 * hold a copy of the CA or a token: mesh pods, applications and their Secrets.
	 */
	OBSERVE_HOLDERS = 1 << 16,
	OBSERVE_PLAIN_CLIENTS = 1 << 17, /* With OBSERVE_HOLDERS: the applications of servers without TLS and ACLs. */

	OBSERVE_JOURNAL = 1 << 18, /* The lineage in the journal (consul/model/journal/lineage.h). */
	OBSERVE_DAMAGE = 1 << 19,  /* Damage in the whole logs (diagnostics/damage.h). cluster_observe only. */

	OBSERVE_FOR_LOSS = OBSERVE_JOURNAL | OBSERVE_STATUS | OBSERVE_SCHEDULE,
	OBSERVE_FOR_HEALTH = OBSERVE_NEEDS | OBSERVE_ANY_WORKLOAD | OBSERVE_SCHEDULE | OBSERVE_LOGS | OBSERVE_JOIN_FAILURE | OBSERVE_COMMITS |
	                     OBSERVE_STATUS | OBSERVE_DIAGNOSTICS | OBSERVE_OWNER | OBSERVE_CLIENTS | OBSERVE_INVENTORY |
	                     OBSERVE_JOURNAL,
	OBSERVE_FOR_CHANGE = OBSERVE_AUTOPILOT | OBSERVE_LOGS | OBSERVE_COMMITS | OBSERVE_STORES | OBSERVE_JOURNAL,
	OBSERVE_FOR_CA_HOLDERS = OBSERVE_HOLDERS | OBSERVE_DIAGNOSTICS,
	OBSERVE_FOR_UPGRADE = OBSERVE_PROXIES | OBSERVE_LOGS | OBSERVE_JOURNAL,
};

struct observe_options {
	const char *namespace_name;
	/*
	 * The StatefulSet's name. If it is NULL, OBSERVE_DEFAULT_NAME is tried first, and then the only StatefulSet in
	 * the namespace that runs servers.
	 */
	const char *name;
	unsigned wants;        /* A combination of enum observe_wants. */
	struct access *access; /* Stores the ACL token if one is found. If NULL, any transport and no token are used. */
	int64_t deadline_ms;   /* The monotonic deadline for the whole observation. */
	int64_t answer_ms;     /* How long the servers get to respond. If 0, they have until deadline_ms. */
	bool judges_clients;   /* The requests about clients are not optional. */
};

/*
 * Observes one cluster. Fails if the StatefulSet cannot be found or read, if it runs client agents instead of servers,
 * if the pods cannot be listed, or if it has more than OBSERVE_SERVERS_MAX servers (ERR_TOO_LARGE). The message of
 * ERR_NOT_FOUND lists what was found instead. Servers that do not respond are not a failure. ret_state must be
 * initialized with CLUSTER_STATE_INIT, and the caller releases it even after a failure.
 */
int observe(struct kube_client *client, const struct observe_options *options, struct cluster_state *ret_state,
	    struct err *err) __attribute__((warn_unused_result));

/* Holds the options and the result of one cluster for observe_all. */
struct observed {
	struct observe_options options;
	struct cluster_state *state; /* Like ret_state of observe(). */
	struct err err;              /* Why the observation failed, or empty on success. The caller owns the error. */
	struct store *store;         /* What the observation has read. The caller frees it, even after a failure. */
};

/*
 * Works like observe() for several clusters, whose servers are all queried in parallel. If the function is interrupted,
 * each unfinished cluster gets that error.
 */
void observe_all(struct kube_client *client, struct observed *clusters, size_t count);

enum kube_resource observe_workload_resource(enum kube_workload workload);

/* Returns the API path of a StatefulSet, Deployment or DaemonSet. The caller frees the string. */
char *observe_workload_path(enum kube_workload workload, const char *namespace_name, const char *name)
	__attribute__((warn_unused_result));

#endif
