/*
 * consul/model/catalog/pod_index.h - the pods and nodes of a Kubernetes cluster, as far as Consul's entries can name them. Pure.
 *
 * A pod lives until its phase is Succeeded or Failed: also while it is pending or being deleted.
 */
#ifndef CONSUL_MODEL_POD_INDEX_H
#define CONSUL_MODEL_POD_INDEX_H

#include <cjson/cJSON.h>

#include "util/str.h"

struct indexed_pod {
	char *key; /* "NAMESPACE/NAME" */
	char *uid;
	char *node;
	char *ip, *host_ip;
	int64_t created_at; /* 0 if it is not known */
	bool has_ended;
};

/* The listed pods of one namespace. */
struct indexed_namespace {
	char *name;
	size_t count;
	int64_t oldest_at; /* when its oldest living pod was created; INT64_MAX if no pod lives */
};

struct pod_index {
	/* The lists that were read to their end. A proxy may still have filtered them. */
	bool has_all_pods;
	struct strv namespaces; /* whose pods it has, otherwise */
	bool has_all_nodes;
	bool has_all_ingresses;
	bool is_filtered; /* there is evidence that a list omits objects */

	/* The objects for which the API server answered a GET with NotFound. Only these are proven to be gone. */
	struct strv gone_pods; /* "NAMESPACE/NAME" */
	struct strv gone_nodes;

	/* The namespaces whose number of pods the API server has confirmed, or that do not exist. */
	struct strv counted;
	int64_t counted_at; /* when it did so, by its own clock */

	struct indexed_pod *pods;
	size_t count;
	struct indexed_namespace *spaces;
	size_t space_count;
	struct strv agents;    /* the Consul node names of the client agents in living pods */
	struct strv addresses; /* of living pods: "IP", and "IP NAME" */
	struct strv nodes;     /* also those that only a living pod names: "NAME", "IP", and "NAME IP" */
	struct strv ingresses; /* the addresses of their load balancers */
	struct strv networks;  /* the /16 or /48 ranges in which living pods have addresses */
	char *starting;        /* the key of a living pod that has a node, and no address yet; NULL: none */
};

void pod_index_add_pod(struct pod_index *index, const cJSON *json);
void pod_index_add_node(struct pod_index *index, const cJSON *json);
void pod_index_add_ingress(struct pod_index *index, const cJSON *json);

/* After the last of these, and before the first question. */
void pod_index_sort(struct pod_index *index);

/* NULL: it has none. */
const struct indexed_pod *pod_index_find(const struct pod_index *index, const char *namespace_name, const char *name);

/* Returns the listed pods of the namespace. If it has none, the result has no name. Borrowed. */
const struct indexed_namespace *pod_index_namespace(const struct pod_index *index, const char *namespace_name);

/* Returns whether gone_pods has this pod. */
bool pod_index_is_gone(const struct pod_index *index, const char *namespace_name, const char *name);

/* Whether addresses or nodes has this pair. False if either is NULL. */
bool pod_index_has_pair(const struct strv *list, const char *first, const char *second);

void pod_index_release(struct pod_index *index);

#endif
