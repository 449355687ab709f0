/*
 * consul/model/catalog/catalog.h - the entries that pods can leave behind in Consul: service instances, virtual nodes,
 * failed client agents and login tokens. Plain data, without secrets.
 *
 * consul/observe/catalog/catalog.h fills in the catalog, and consul/model/catalog/judge.h decides which entries are
 * dead.
 *
 * Sources: the metadata that identifies a pod comes from consul-k8s (the endpoints controller, the API gateway, catalog
 * sync and the client DaemonSet). The metadata of external nodes comes from the README of consul-esm.
 */
#ifndef CONSUL_MODEL_CATALOG_H
#define CONSUL_MODEL_CATALOG_H

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"
#include "consul/model/gaps.h"

/* This is the maximum number of entries of one kind, and also the maximum number of pods. */
#define CATALOG_MAX 100000

/*
 * consul-k8s registers the pods of a Kubernetes node on a Consul node whose name is the Kubernetes node's name plus
 * this suffix.
 */
#define CATALOG_VIRTUAL_SUFFIX "-virtual"

enum entry_kind { ENTRY_INSTANCE, ENTRY_NODE, ENTRY_AGENT, ENTRY_TOKEN, ENTRY_KINDS };
enum entry_verdict { ENTRY_UNKNOWN, ENTRY_ALIVE, ENTRY_DEAD, ENTRY_VERDICTS };

/*
 * A reason explains why an entry is considered alive, dead or unknown. The function entry_reason returns the row that
 * contains the verdict for a reason.
 */
enum entry_reason {
	REASON_NOT_LISTED,
	REASON_POD_UNCONFIRMED,
	REASON_NODE_UNCONFIRMED,
	REASON_LIST_FILTERED,
	REASON_EXTERNAL,
	REASON_NOT_POD_ADDRESS,
	REASON_SYNCED_ADDRESS,
	REASON_OTHER_CLUSTER,
	REASON_OTHER_METHOD,
	REASON_NAMES_NO_POD,
	REASON_NEVER_EXPIRES,
	REASON_BEFORE_TTL,
	REASON_OLDER_POD,
	REASON_PODS_UNCOUNTED,
	REASON_ONLY_ADDRESS,
	REASON_POD_STARTS,
	REASON_CHECK_FAILS,
	REASON_HIDDEN,
	REASON_NODES_NOT_LISTED,
	REASON_HAS_UNKNOWN,
	REASON_OTHER_NODE,
	REASON_PROXY_LIVES,

	REASON_POD_EXISTS,
	REASON_NAME_IN_USE,
	REASON_ADDRESS_IN_USE,
	REASON_POD_NAME,
	REASON_CHECK_PASSES,
	REASON_AGENT_LIVES,
	REASON_NODE_EXISTS,
	REASON_HAS_LIVING,

	REASON_POD_GONE,
	REASON_POD_ENDED,
	REASON_POD_REPLACED,
	REASON_NO_OLDER_POD,
	REASON_ADDRESS_FREE,
	REASON_SERVICE_DEAD,
	REASON_NODE_GONE,
	REASON_NAMED,
	REASONS,
};

struct reason_row {
	enum entry_verdict verdict;
	const char *name;   /* The machine-readable name, such as "pod-gone". */
	const char *text;   /* The text for users, such as "the pod exists". */
	const char *advice; /* For ENTRY_UNKNOWN, the options with which the user can get a verdict, or NULL. */
};

/* The outcome records what `reap` has done with an entry. */
enum entry_outcome { OUTCOME_NONE, OUTCOME_PLANNED, OUTCOME_REMOVED, OUTCOME_CHANGED, OUTCOME_FAILED, OUTCOMES };

/*
 * This is a node in Consul's catalog. All addresses in this header are in the form that cidr_canonical returns. Any
 * string except name may be NULL.
 */
struct catalog_node {
	char *name;
	char *address;
	char *pod;     /* The pod name, for a client agent of HashiCorp's chart. */
	char *host_ip; /* The address of that pod's Kubernetes node. */
	bool is_virtual;
	bool has_agent; /* The node is a gossip member, with any status. */
	bool has_live_agent;
	/*
	 * The pod in the servers' namespace through which the agent can be reached, or NULL. It is looked up only if
	 * the node has a live agent and a dead instance.
	 */
	char *agent_pod;
	size_t first, count; /* The range of the node's instances in catalog.entries, sorted by ID. */
};

/* This is one entry that a pod could have left behind. Any string except id and group may be NULL. */
struct catalog_entry {
	enum entry_kind kind;
	struct catalog_node *node; /* NULL for a token */
	char *id;                  /* The ID of an instance, the name of a node or agent, or the accessor ID of a token. */
	char *group;               /* The service of an instance, the auth method of a token, or "". */
	char *address;
	char *namespace_name, *pod, *uid; /* The pod to which the entry refers. A token may have only a namespace. */
	char *destination;                /* For a sidecar proxy, the ID of the instance that it serves. */
	char *synced_node;                /* the Kubernetes node that catalog sync recorded for the pod */
	int64_t index;                    /* ModifyIndex */
	/* The creation time by Consul's clock. Set only for a token that names no pod. */
	int64_t created_at;
	bool is_synced;                   /* Catalog sync registered the instance for a Kubernetes Service. */
	bool is_external;                 /* Its metadata or its node shows that the instance runs outside Kubernetes. */
	bool is_critical;                 /* A check of the instance or its node is critical, so lookups omit the instance. */
	/*
	 * A check of the instance is critical, or the instance's agent has failed. False for an instance in maintenance
	 * mode.
	 */
	bool is_failing;
	/* The instance has a passing or warning check that connects to the instance or runs a command. */
	bool is_probed;
	bool has_heartbeat;               /* The instance has a TTL check in the state passing or warning. */
	bool never_expires;               /* The token has no expiration time. */
	bool is_shared;                   /* The token is global, and the cluster may have other datacenters. */

	enum entry_reason reason;
	bool is_stray; /* The address is in the network of this cluster's pods, but no pod has it. This proves nothing. */
	bool has_pod_name; /* The address is the name of a live pod. */
	enum entry_outcome outcome;
	const char *change; /* For OUTCOME_CHANGED, why the entry was skipped (a static string). */
};

/* A sign is a fact that a health check reveals about an instance or a node. One check can have several signs. */
enum check_sign { SIGN_CRITICAL, SIGN_FAILING, SIGN_MAINTENANCE, SIGN_PROBED, SIGN_HEARTBEAT, SIGN_EXTERNAL, SIGNS };

struct catalog {
	struct catalog_entry *entries;
	size_t count;
	size_t counts[ENTRY_KINDS];
	struct catalog_node **nodes;
	size_t node_count;
	struct strv own_methods; /* The auth methods that accept only pods of this Kubernetes cluster. */
	struct strv limited_methods; /* The auth methods that have a MaxTokenTTL. */
	int64_t tokens_read_at;  /* When the tokens were read, by Consul's clock, or 0 if unknown. */
	/* Set if the catalog response may omit some instances, for example because ACLs hide them. Holds the reason. */
	struct err hidden;
	struct gaps gaps;

	/* The following fields hold temporary data about the node that is being decoded. */
	/*
	 * signs[S] lists the IDs of the node's instances whose health checks show the sign S. The ID "" stands for all
	 * instances on the node.
	 */
	struct strv signs[SIGNS];
	size_t pending;           /* The number of the node's instances that were decoded so far. */
	size_t pending_checks;
};

/* This is an instance that lookups return, although it is dead or stray. */
struct stray_instance {
	char *service, *address;
	char *name; /* NODE/ID, which `reap --dead` needs. NULL if the instance is proven to be dead. */
};

/* This struct summarizes the verdicts of the service instances for `health`. */
struct instance_counts {
	bool known;
	size_t of[ENTRY_VERDICTS];
	size_t dead_passing;
	/*
	 * The number of instances that might be dead. These instances have the verdict "unknown", and either have a
	 * failing check, are stray, or refer to a pod that was not found in this Kubernetes cluster.
	 */
	size_t doubtful;
	/*
	 * The services that have dead instances. Services with a dead instance that still passes its health checks come
	 * first.
	 */
	struct strv dead_services;
	struct strv doubtful_services;
	struct strv pod_named_services; /* The services of the instances with has_pod_name. */
	struct strv running_services;   /* The services with a failing instance whose address a pod has. */
	struct stray_instance *strays;
	size_t stray_count;
	struct err err; /* Why the counts are unknown or may be too low. */
};

const struct reason_row *entry_reason(enum entry_reason reason);
enum entry_verdict entry_verdict(const struct catalog_entry *entry);
const char *entry_verdict_name(enum entry_verdict verdict); /* "dead" */

/* These are common reasons to skip a planned entry. */
#define ENTRY_MISSING  "no longer found in Consul"
#define ENTRY_MODIFIED "modified since the plan"

/* Gives the entry OUTCOME_CHANGED. `change` must be a static string. */
void entry_skip(struct catalog_entry *entry, const char *change);

/* Compares two entries by kind, node and ID. Returns 0 for the same entry in two different reads of the catalog. */
int entry_compare(const struct catalog_entry *a, const struct catalog_entry *b);

/* Returns the name of the Kubernetes node that corresponds to a Consul node, as a new string. */
char *catalog_kubernetes_name(const struct catalog_node *node) __attribute__((warn_unused_result));

/* Returns the instance with this ID on the node, or NULL if there is none. */
const struct catalog_entry *catalog_instance(const struct catalog *catalog, const struct catalog_node *node, const char *id);

/*
 * These are callbacks for util/json_stream.h, and their context is the catalog. For /v1/internal/ui/nodes,
 * catalog_take_part decodes a service or check of a node, and catalog_take_node decodes the node itself.
 * catalog_take_token decodes an item of /v1/acl/tokens.
 *
 * Entries imported from a cluster peer are skipped, and so are the servers' own service "consul" and tokens that were
 * not created by a login. The callbacks fail with ERR_TOO_LARGE if there are more than CATALOG_MAX entries.
 */
int catalog_take_part(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));
int catalog_take_node(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));
int catalog_take_token(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));

/*
 * Marks the nodes that have a live agent, and adds an entry for each failed client agent. Call it after all nodes have
 * been decoded.
 */
void catalog_take_members(struct catalog *catalog, const struct agent_view *view);

void catalog_count(const struct catalog *catalog, struct instance_counts *ret_counts);
void instance_counts_release(struct instance_counts *counts);
void catalog_release(struct catalog *catalog);

#endif
