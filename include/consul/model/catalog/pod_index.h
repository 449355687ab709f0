/*
 * consul/model/catalog/pod_index.h - an index of the Kubernetes pods and nodes to which entries in Consul can refer.
 * Pure.
 *
 * A pod is considered live until its phase is Succeeded or Failed. This includes pods that are pending or being
 * deleted.
 */
#ifndef CONSUL_MODEL_POD_INDEX_H
#define CONSUL_MODEL_POD_INDEX_H

#include <cjson/cJSON.h>

#include "util/str.h"

/* A working kubelet needs less time than this to report a pod's address, unless a container delays the report. */
#define POD_REPORT_MS ((int64_t)10 * 1000)

struct indexed_pod {
	char *key; /* "NAMESPACE/NAME" */
	char *uid;
	char *node;
	char *ip, *host_ip;
	int64_t created_at; /* 0 if it is not known */
	bool has_ended;
	bool is_starting;      /* The pod is live and scheduled, but its status has no address yet. */
	bool reports_promptly; /* The kubelet reports the pod's address as soon as the first container runs. */
};

/* This struct summarizes the listed pods of one namespace. */
struct indexed_namespace {
	char *name;
	size_t count;
	int64_t oldest_at; /* The creation time of the oldest live pod, or INT64_MAX if there is none. */
};

struct pod_index {
	/* The following fields record which lists were read completely. A proxy may still have filtered those lists. */
	bool has_all_pods;
	struct strv namespaces; /* The namespaces whose pods were listed, if has_all_pods is false. */
	bool has_all_nodes;
	bool has_all_ingresses;
	bool is_filtered; /* there is evidence that a list omits objects */
	int64_t listed_ms; /* When the listing of the pods began, by the monotonic clock. */

	/*
	 * These lists contain the objects for which a GET request returned NotFound. Only these objects are proven to
	 * be deleted.
	 */
	struct strv gone_pods; /* "NAMESPACE/NAME" */
	struct strv gone_nodes;

	/*
	 * This list contains the namespaces whose pod count the API server has confirmed, and the namespaces that do
	 * not exist.
	 */
	struct strv counted;
	int64_t counted_at; /* The time of that confirmation, by the API server's clock. */

	struct indexed_pod *pods;
	size_t count;
	struct indexed_namespace *spaces;
	size_t space_count;
	struct strv agents;    /* The Consul node names of the client agents in live pods. */
	struct strv addresses; /* "IP" and "IP POD_NAME" for each address of each live pod. */
	struct strv names;     /* The names of the live, scheduled pods, without their namespaces. */
	struct strv nodes;     /* "NAME", "IP" and "NAME IP" for each node, including nodes known only from a live pod. */
	struct strv ingresses; /* The load balancer addresses of all Ingresses. */
	struct strv networks;  /* The /16 or /48 ranges in which live pods have addresses. */
	struct strv ready_nodes;
	char *starting;        /* "NAMESPACE/NAME" of a starting pod that may have registered an entry, or NULL. */
};

void pod_index_add_pod(struct pod_index *index, const cJSON *json);
void pod_index_add_node(struct pod_index *index, const cJSON *json);
void pod_index_add_ingress(struct pod_index *index, const cJSON *json);

/* Prepares the index for lookups. Call it after adding the last object and before the first lookup. */
void pod_index_sort(struct pod_index *index);

/*
 * Limits index->starting to the pods that may have been running when `earlier` was listed. The other pods cannot own an
 * entry that was read before that time. `index` must have been listed at least POD_REPORT_MS after `earlier`.
 */
void pod_index_rule_out_starting(struct pod_index *index, const struct pod_index *earlier);

/* Returns the pod with this name, or NULL if the index does not contain it. */
const struct indexed_pod *pod_index_find(const struct pod_index *index, const char *namespace_name, const char *name);

/*
 * Returns the summary of the namespace's listed pods, which is borrowed. If the namespace has no pods, the result's
 * name is NULL.
 */
const struct indexed_namespace *pod_index_namespace(const struct pod_index *index, const char *namespace_name);

/* Returns whether the API server has confirmed that this pod does not exist. */
bool pod_index_is_gone(const struct pod_index *index, const char *namespace_name, const char *name);

/*
 * Returns whether list, which is an index's addresses or nodes, contains the item "FIRST SECOND". Returns false if
 * either string is NULL.
 */
bool pod_index_has_pair(const struct strv *list, const char *first, const char *second);

void pod_index_release(struct pod_index *index);

#endif
