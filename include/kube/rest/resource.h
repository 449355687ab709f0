/*
 * kube/rest/resource.h - the resources of the Kubernetes API that this program uses, and their paths. Pure.
 *
 * Paths are new strings, and names in them are escaped.
 */
#ifndef KUBE_RESOURCE_H
#define KUBE_RESOURCE_H

#include <stdbool.h>
#include <stdint.h>

enum kube_resource {
	KUBE_BUDGETS,      /* PodDisruptionBudgets */
	KUBE_BUDGETS_BETA, /* the same before Kubernetes 1.21 */
	KUBE_CERTIFICATES, /* of cert-manager */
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
	bool is_global;     /* its objects have no namespace */
};

const struct kube_resource_type *kube_resource_type(enum kube_resource resource) __attribute__((returns_nonnull));

/* "/api/v1/namespaces/ns/pods/consul-0". A global resource ignores namespace_name. */
char *kube_object_path(enum kube_resource resource, const char *namespace_name, const char *name)
    __attribute__((warn_unused_result));

/* "/api/v1/namespaces/ns/pods?limit=500". namespace_name NULL: of all namespaces. query is escaped already, or NULL. */
char *kube_list_path(enum kube_resource resource, const char *namespace_name, const char *query)
    __attribute__((warn_unused_result));

/* The list of the objects that a label selector selects; NULL selects all. */
char *kube_selector_path(enum kube_resource resource, const char *namespace_name, const char *selector)
    __attribute__((warn_unused_result));

/* Which lines of a container's log are wanted. A field that is 0 sets no limit. */
struct kube_log_query {
	const char *container;
	bool previous; /* of the container's last run */
	bool timestamps;
	int64_t since_s;    /* the last seconds */
	int64_t since_time; /* seconds since 1970, by the node's clock */
	int64_t tail_lines; /* KUBE_LOG_NO_LINES: none */
	int64_t limit_bytes;
};

#define KUBE_LOG_NO_LINES (-1)

/* The answer is plain text: see wants_text of struct kube_call. */
char *kube_log_path(const char *namespace_name, const char *pod, const struct kube_log_query *query)
    __attribute__((warn_unused_result));

#endif
