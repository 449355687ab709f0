/*
 * consul/observe/observe.h - reads the state (consul/model/cluster_state.h) of a cluster: reads Kubernetes' objects, then
 * asks every server.
 *
 * Commands observe through consul/observe/cluster.h. Blocks for about two round trips to the API server and one question to a
 * server, however many servers there are.
 */
#ifndef CONSUL_OBSERVE_OBSERVE_H
#define CONSUL_OBSERVE_OBSERVE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"

/* The name of the StatefulSet when the user gives none. */
#define OBSERVE_DEFAULT_NAME PRINTED_DEFAULT_SET

/* Most servers of a StatefulSet. A larger number is a typing error. */
#define OBSERVE_SERVERS_MAX 5000

/* What to read beyond the objects and the servers' answers. None of it fails if it cannot be read. */
enum observe_wants {
	OBSERVE_ANY_WORKLOAD = 1 << 0, /* servers of Deployments and DaemonSets count, too (consul/discovery/namespace.h) */
	OBSERVE_AUTOPILOT = 1 << 1,    /* the leader's settings, and the bootstrap_expect of new servers (consul/model/settings/bootstrap_expect.h) */
	OBSERVE_SCHEDULE = 1 << 2,     /* the CronJob that saves snapshots, its jobs, and the record of the machines */
	OBSERVE_LOGS = 1 << 3,         /* why containers ended (consul/observe/data_dir.h); only through cluster_observe */
	OBSERVE_JOIN_FAILURE = 1 << 4, /* why servers do not find each other (consul/observe/join_failure.h); the same */
	OBSERVE_RELEASE = 1 << 5,      /* Helm's release (consul/observe/helm_release.h); the same */
	OBSERVE_OWNER = 1 << 6,        /* of a cluster with an owner: that, if findings need it, and min_quorum; the same */

	/* The diagnostics of consul/model/diagnostics.h; complete only through cluster_observe. */
	OBSERVE_STORES = 1 << 7,  /* whether each voter stores what the leader commits */
	OBSERVE_COMMITS = 1 << 8, /* whether writes commit */
	OBSERVE_STATUS = 1 << 9,  /* leader and peers of servers whose ACLs refuse the rest (view.status) */
	OBSERVE_DIAGNOSTICS = 1 << 10, /* recent logs, certificates, other datacenters */
	OBSERVE_DEEP = 1 << 11,   /* with OBSERVE_DIAGNOSTICS: what needs a process in the container, or a further round trip */
	OBSERVE_NEEDS = 1 << 12,       /* whether the Secrets, ConfigMaps and ServiceAccount of the pod template exist; the NetworkPolicies */
	OBSERVE_CLIENTS = 1 << 13,     /* the Services, some client agents' logs; with OBSERVE_DEEP also DNS, and dead instances */
	OBSERVE_PROXIES = 1 << 14,     /* those of the service mesh, if that is on (consul/observe/applications.h) */

	/* The rest of the installation (consul/observe/inventory.h). */
	OBSERVE_INVENTORY = 1 << 15, /* client agents, the workloads of HashiCorp's chart, and the injector's webhook */
	OBSERVE_HOLDERS = 1 << 16,   /* the same, plus mesh pods, applications and their Secrets; only through cluster_observe */

	OBSERVE_FOR_HEALTH = OBSERVE_NEEDS | OBSERVE_ANY_WORKLOAD | OBSERVE_SCHEDULE | OBSERVE_LOGS | OBSERVE_JOIN_FAILURE | OBSERVE_COMMITS |
	                     OBSERVE_STATUS | OBSERVE_DIAGNOSTICS | OBSERVE_OWNER | OBSERVE_CLIENTS | OBSERVE_INVENTORY,
	OBSERVE_FOR_CHANGE = OBSERVE_AUTOPILOT | OBSERVE_LOGS | OBSERVE_COMMITS | OBSERVE_STORES,
};

struct observe_options {
	const char *namespace_name;
	const char *name;      /* of the StatefulSet; NULL: OBSERVE_DEFAULT_NAME, else the only one that runs Consul servers */
	unsigned wants;        /* of enum observe_wants */
	struct access *access; /* NULL: auto, no token. A token that is found is stored there */
	int64_t deadline_ms;   /* monotonic; for everything together */
};

/*
 * Fails if the StatefulSet cannot be found or read (ERR_NOT_FOUND says what there is instead), if the pods cannot be listed, or
 * if there are more than OBSERVE_SERVERS_MAX servers (ERR_TOO_LARGE); not if servers do not answer. The caller releases
 * ret_state (CLUSTER_STATE_INIT) in either case.
 */
int observe(struct kube_client *client, const struct observe_options *options, struct cluster_state *ret_state,
	    struct err *err) __attribute__((warn_unused_result));

/* One of several clusters. */
struct observed {
	struct observe_options options;
	struct cluster_state *state; /* as ret_state */
	struct err err;              /* why there is none; empty: there is. Owned by the caller */
};

/*
 * The same for several clusters, whose servers are all asked at the same time. Interrupted: clusters that are not done have
 * that error.
 */
void observe_all(struct kube_client *client, struct observed *clusters, size_t count);

/* The path of a StatefulSet, Deployment or DaemonSet. New string. */
char *observe_workload_path(enum kube_workload workload, const char *namespace_name, const char *name)
	__attribute__((warn_unused_result));

#endif
