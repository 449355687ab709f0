/*
 * consul/model/catalog/catalog.h - what pods leave behind in Consul: service instances, virtual nodes, failed client agents and login
 * tokens. Plain data, without secrets: consul/observe/catalog.h fills it, and consul/model/catalog/judge.h judges it.
 *
 * Source: consul-k8s' endpoints controller, API gateway, catalog sync and client DaemonSet, for the meta that names a pod;
 * consul-esm's README, for external nodes.
 */
#ifndef CONSUL_MODEL_CATALOG_H
#define CONSUL_MODEL_CATALOG_H

#include <cjson/cJSON.h>

#include "consul/model/agent_view.h"

/* Most entries of one kind, and most pods. */
#define CATALOG_MAX 100000

/* consul-k8s registers the pods of a Kubernetes node on a node with its name and this. */
#define CATALOG_VIRTUAL_SUFFIX "-virtual"

enum entry_kind { ENTRY_INSTANCE, ENTRY_NODE, ENTRY_AGENT, ENTRY_TOKEN, ENTRY_KINDS };
enum entry_verdict { ENTRY_UNKNOWN, ENTRY_ALIVE, ENTRY_DEAD, ENTRY_VERDICTS };

/* Each belongs to one verdict: see entry_reason. */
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
	const char *name;   /* for programs: "pod-gone" */
	const char *text;   /* "its pod is gone" */
	const char *advice; /* of an unknown entry: what would decide it; may be NULL */
};

/* What `reap` has done with an entry. */
enum entry_outcome { OUTCOME_NONE, OUTCOME_PLANNED, OUTCOME_REMOVED, OUTCOME_CHANGED, OUTCOME_FAILED, OUTCOMES };

/* A node of Consul. Addresses here and below are those of cidr_canonical. Any string but name may be NULL. */
struct catalog_node {
	char *name;
	char *address;
	char *pod;     /* of a client agent of HashiCorp's chart, with */
	char *host_ip; /* the address of its Kubernetes node */
	bool is_virtual;
	bool has_agent; /* it is a gossip member, in any state */
	bool has_live_agent;
	char *agent_pod; /* in the servers' namespace, where that agent is reached; NULL: nowhere */
	size_t first, count; /* its instances among the entries, sorted by id */
};

/* Any string but id and group may be NULL. */
struct catalog_entry {
	enum entry_kind kind;
	struct catalog_node *node; /* NULL for a token */
	char *id;                  /* of an instance; the name of a node or agent; the accessor of a token */
	char *group;               /* the service of an instance, the auth method of a token; else "" */
	char *address;
	char *namespace_name, *pod, *uid; /* that the entry names; a token may name only a namespace */
	char *destination;                /* of a sidecar proxy: the id of its instance */
	char *synced_node;                /* the Kubernetes node that catalog sync recorded for the pod */
	int64_t index;                    /* ModifyIndex */
	int64_t created_at;               /* of a token, by Consul's clock */
	bool is_synced;                   /* catalog sync registered it for a Kubernetes Service */
	bool is_external;                 /* its meta or its node says that it runs outside Kubernetes */
	bool is_critical;                 /* a check of it or of its node is, so that lookups leave it out */
	bool is_failing;                  /* its own check or its agent has failed, and it is not in maintenance */
	bool is_probed;                   /* it has a passing check that connects to it or runs a command */
	bool has_heartbeat;               /* it has a passing TTL check */
	bool is_shared;                   /* a global token of several datacenters */

	enum entry_reason reason;
	enum entry_outcome outcome;
};

/* What a health check says about an instance or a node. A check can have several signs. */
enum check_sign { SIGN_CRITICAL, SIGN_FAILING, SIGN_MAINTENANCE, SIGN_PROBED, SIGN_HEARTBEAT, SIGN_EXTERNAL, SIGNS };

struct catalog {
	struct catalog_entry *entries;
	size_t count;
	size_t counts[ENTRY_KINDS];
	struct catalog_node **nodes;
	size_t node_count;
	struct strv own_methods; /* auth methods with which only pods of this Kubernetes cluster can log in */
	int64_t tokens_read_at;  /* by Consul's clock; 0 if it is not known */
	struct err hidden;       /* why nodes may have more instances than are listed */
	struct strv unchecked;   /* what could not be read, each with the reason */

	/* The node that is being decoded. */
	struct strv signs[SIGNS]; /* the ids of the instances with each sign; "" stands for all instances */
	size_t pending;           /* the number of its instances so far */
	size_t pending_checks;
};

/* For `health`. */
struct instance_counts {
	bool known;
	size_t of[ENTRY_VERDICTS];
	size_t dead_passing;
	size_t doubtful;           /* unknown ones that name a pod which is not here, or whose check fails */
	struct strv dead_services; /* those with passing instances first */
	struct strv doubtful_services;
	struct err err; /* why they are not known, or may be too low */
};

const struct reason_row *entry_reason(enum entry_reason reason);
enum entry_verdict entry_verdict(const struct catalog_entry *entry);
const char *entry_verdict_name(enum entry_verdict verdict); /* "dead" */

/* Orders by kind, node and id: 0 for the same entry of two reads. */
int entry_compare(const struct catalog_entry *a, const struct catalog_entry *b);

/* Returns the name of the Kubernetes node that a node of Consul stands for, as a new string. */
char *catalog_kubernetes_name(const struct catalog_node *node) __attribute__((warn_unused_result));

/* The instance of a node with this id; NULL: none. */
const struct catalog_entry *catalog_instance(const struct catalog *catalog, const struct catalog_node *node, const char *id);

/*
 * Functions for util/json_stream.h, whose context is the catalog: the parts and items of /v1/internal/ui/nodes, and the items of
 * /v1/acl/tokens. What a peer exports is left out, and so are tokens of no pod's login. ERR_TOO_LARGE past CATALOG_MAX.
 */
int catalog_take_part(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));
int catalog_take_node(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));
int catalog_take_token(void *context, const cJSON *json, struct err *err) __attribute__((warn_unused_result));

/* After all nodes: marks those with a live agent, and adds the failed client agents. */
void catalog_take_members(struct catalog *catalog, const struct agent_view *view);

void catalog_count(const struct catalog *catalog, struct instance_counts *ret_counts);
void instance_counts_release(struct instance_counts *counts);
void catalog_release(struct catalog *catalog);

#endif
