/*
 * kube/rest/resource.h - lists the Kubernetes API resources that the plugin uses, and builds their paths. Sends no
 * requests.
 *
 * Each path is returned as a new string in which the names are URL-escaped.
 */
#ifndef KUBE_RESOURCE_H
#define KUBE_RESOURCE_H

#include <stdbool.h>
#include <stdint.h>

enum kube_resource {
	KUBE_BUDGETS,      /* PodDisruptionBudgets */
	KUBE_BUDGETS_BETA, /* PodDisruptionBudgets before Kubernetes 1.21 */
	KUBE_CERTIFICATES, /* cert-manager Certificates */
	KUBE_CERTIFICATE_REQUESTS,
	KUBE_CLAIMS,       /* PersistentVolumeClaims */
	KUBE_CLUSTER_ISSUERS,
	KUBE_CONFIGMAPS,
	KUBE_CRONJOBS,
	KUBE_DAEMONSETS,
	KUBE_DEPLOYMENTS,
	KUBE_EVENTS,
	KUBE_INGRESSES,
	KUBE_ISSUERS,
	KUBE_JOBS,
	KUBE_LEASES,
	KUBE_LIMIT_RANGES,
	KUBE_MUTATING_WEBHOOKS, /* MutatingWebhookConfigurations */
	KUBE_NAMESPACES,
	KUBE_NETWORK_POLICIES,
	KUBE_NODES,
	KUBE_PODS,
	KUBE_QUOTAS,
	KUBE_REPLICASETS,
	KUBE_REVISIONS, /* ControllerRevisions */
	KUBE_SECRETS,
	KUBE_SERVICES,
	KUBE_SERVICE_ACCOUNTS,
	KUBE_STATEFULSETS,
	KUBE_STORAGE_CLASSES,
	KUBE_VOLUMES, /* PersistentVolumes */
};

struct kube_resource_type {
	const char *api;    /* "/apis/apps/v1" */
	const char *plural; /* "statefulsets" */
	const char *kind;   /* "StatefulSet" */
	bool is_global;     /* True for a cluster-scoped resource. */
};

const struct kube_resource_type *kube_resource_type(enum kube_resource resource) __attribute__((returns_nonnull));

/*
 * Returns the path of an object, such as "/api/v1/namespaces/ns/pods/consul-0". namespace_name is ignored for a
 * cluster-scoped resource.
 */
char *kube_object_path(enum kube_resource resource, const char *namespace_name, const char *name)
    __attribute__((warn_unused_result));

/*
 * Returns the path of a list, such as "/api/v1/namespaces/ns/pods?limit=500". If namespace_name is NULL, the list
 * covers all namespaces. `query` must already be URL-escaped, or be NULL.
 */
char *kube_list_path(enum kube_resource resource, const char *namespace_name, const char *query)
    __attribute__((warn_unused_result));

/* Returns the path that lists the objects that match a label selector. A NULL selector matches all objects. */
char *kube_selector_path(enum kube_resource resource, const char *namespace_name, const char *selector)
    __attribute__((warn_unused_result));

/* This struct selects lines of a container's log. A field that is 0 sets no limit. */
struct kube_log_query {
	const char *container;
	bool previous; /* Read the log of the container's previous run. */
	bool timestamps;
	int64_t since_s;    /* Read only lines from the last since_s seconds. */
	int64_t since_time; /* The start time in seconds since 1970, according to the node's clock. */
	int64_t tail_lines; /* The number of lines to read from the end. */
	int64_t limit_bytes;
};

/* Returns the path of a container's log. The response is plain text, so set wants_text in struct kube_call. */
char *kube_log_path(const char *namespace_name, const char *pod, const struct kube_log_query *query)
    __attribute__((warn_unused_result));

#endif
