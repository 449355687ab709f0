/*
 * tasks/clients/peer_plan.h - plans `client peer` from what was read in both clusters. Pure.
 *
 * One side accepts the connection and generates the token, and the other side dials. Consul keeps the Meta with which the
 * accepting side was created (agent/rpc/peering/service.go), so a new address requires a new peering. The steps are ordered
 * so that one side always has a record that names both sides, and an interrupted run is found again.
 */
#ifndef TASKS_CLIENTS_PEER_PLAN_H
#define TASKS_CLIENTS_PEER_PLAN_H

#include "consul/model/cluster_state.h"
#include "consul/plan/promise.h"

/* Only `client peer` reads these keys of Meta. The other keys are in consul/model/inventory/datacenters.h. */
#define PEER_META_CLUSTER "kubectl-consul-peer-cluster" /* The other side's cluster_id. */
#define PEER_META_ALIAS   "kubectl-consul-peer-alias"   /* The peering's name on the other side. */
#define PEER_META_SERVICE "kubectl-consul-service"      /* The source of the address. Absent for --address. */

/* These are the indexes of the two sides. The other side of `i` is `!i`. */
enum { PEER_HERE, PEER_THERE, PEER_SIDES };

/* The struct owns its members, except for `context` and `leader`. A cJSON member is NULL if the object was not found. */
struct peer_side {
	const char *context; /* The name in the kubeconfig, or NULL. */
	char *title;         /* "CONTEXT/NAMESPACE", safe to print. */
	struct cluster_state state;
	const struct server *leader;
	char *cluster_id; /* The trust domain of the mesh. A restore copies it. NULL without a mesh. */
	struct peerings peerings;
	cJSON *listed;      /* The response from which `peerings` was decoded. */
	int64_t listed_at;  /* By the leader's clock. */
	cJSON *exports;     /* The config entry exported-services. */
	bool uses_gateways; /* The config entry mesh has PeerThroughMeshGateways. */
	struct strv managed; /* The names of the PeeringAcceptors and PeeringDialers of HashiCorp's chart. */
	cJSON *template, *services, *policies, *namespace_labels;
	struct err services_err;
	struct gaps gaps;
};

struct peer_request {
	const char *name;      /* The peering's name on both sides, or NULL. */
	struct strv addresses; /* Of PEER_HERE. This list and the next one are borrowed. */
	struct strv exports;   /* An empty list keeps the exports. The name "" stands for no service. */
	bool remove;
};

struct peer_sites {
	struct peer_side sides[PEER_SIDES];
	bool share_kubernetes; /* Both sides are in one Kubernetes cluster. */
};

enum peer_step_kind {
	PEER_DELETE,  /* Deletes the side's peering, and waits until it is gone. */
	PEER_PREPARE, /* Creates the accepting side's peering, and discards the token. */
	PEER_CONNECT, /* Generates a token, and passes it to the dialing side. */
	PEER_EXPORT,  /* Writes the side's `entry`. */
};

struct peer_step {
	enum peer_step_kind kind;
	size_t side;
	char *text;
};

struct peer_end {
	const struct peering *peering; /* Borrowed from the side. NULL if the side has none. */
	char *name;                    /* What this side calls the other side. */
	struct strv exported;          /* What this side exports to the other side after the run. */
	cJSON *entry;                  /* The new exported-services, or NULL if it does not change. */
};

/* The struct must be zero-initialized. */
struct peer_plan {
	struct peer_end ends[PEER_SIDES];
	size_t acceptor;
	struct strv addresses; /* For the token. */
	char *service;         /* The Service that has these addresses, or NULL. */
	struct peer_step *steps;
	size_t step_count;
	struct promises promises;
};

/* Fails with ERR_USAGE if a name or an address is invalid, or if the options contradict each other. */
int peer_request_check(const struct peer_request *request, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_REFUSED unless the leaders of both sides have the version and the settings for peering. */
int peer_check_servers(const struct peer_sites *sites, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_REFUSED, or with ERR_USAGE if a name is required. The caller releases the plan, also after a failure. */
int peer_plan(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the Meta for one side's peering as a new object. */
cJSON *peer_plan_meta(const struct peer_sites *sites, const struct peer_plan *plan, size_t side)
	__attribute__((warn_unused_result));

void peer_plan_release(struct peer_plan *plan);
void peer_sites_release(struct peer_sites *sites);

#endif
