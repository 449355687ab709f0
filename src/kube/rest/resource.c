#include "kube/rest/resource.h"

#include <inttypes.h>

#include "util/buf.h"
#include "util/clock.h"
#include "util/mem.h"

static const struct kube_resource_type types[] = {
	[KUBE_BUDGETS] = { "/apis/policy/v1", "poddisruptionbudgets", "PodDisruptionBudget", false },
	[KUBE_BUDGETS_BETA] = { "/apis/policy/v1beta1", "poddisruptionbudgets", "PodDisruptionBudget", false },
	[KUBE_CERTIFICATES] = { "/apis/cert-manager.io/v1", "certificates", "Certificate", false },
	[KUBE_CERTIFICATE_REQUESTS] = { "/apis/cert-manager.io/v1", "certificaterequests", "CertificateRequest",
	                                false },
	[KUBE_CLAIMS] = { "/api/v1", "persistentvolumeclaims", "PersistentVolumeClaim", false },
	[KUBE_CLUSTER_ISSUERS] = { "/apis/cert-manager.io/v1", "clusterissuers", "ClusterIssuer", true },
	[KUBE_CONFIGMAPS] = { "/api/v1", "configmaps", "ConfigMap", false },
	[KUBE_CRONJOBS] = { "/apis/batch/v1", "cronjobs", "CronJob", false },
	[KUBE_DAEMONSETS] = { "/apis/apps/v1", "daemonsets", "DaemonSet", false },
	[KUBE_DEPLOYMENTS] = { "/apis/apps/v1", "deployments", "Deployment", false },
	[KUBE_EVENTS] = { "/api/v1", "events", "Event", false },
	[KUBE_INGRESSES] = { "/apis/networking.k8s.io/v1", "ingresses", "Ingress", false },
	[KUBE_ISSUERS] = { "/apis/cert-manager.io/v1", "issuers", "Issuer", false },
	[KUBE_JOBS] = { "/apis/batch/v1", "jobs", "Job", false },
	[KUBE_LEASES] = { "/apis/coordination.k8s.io/v1", "leases", "Lease", false },
	[KUBE_LIMIT_RANGES] = { "/api/v1", "limitranges", "LimitRange", false },
	[KUBE_MUTATING_WEBHOOKS] = { "/apis/admissionregistration.k8s.io/v1", "mutatingwebhookconfigurations",
	                             "MutatingWebhookConfiguration", true },
	[KUBE_NAMESPACES] = { "/api/v1", "namespaces", "Namespace", true },
	[KUBE_NETWORK_POLICIES] = { "/apis/networking.k8s.io/v1", "networkpolicies", "NetworkPolicy", false },
	[KUBE_NODES] = { "/api/v1", "nodes", "Node", true },
	[KUBE_PODS] = { "/api/v1", "pods", "Pod", false },
	[KUBE_QUOTAS] = { "/api/v1", "resourcequotas", "ResourceQuota", false },
	[KUBE_REPLICASETS] = { "/apis/apps/v1", "replicasets", "ReplicaSet", false },
	[KUBE_REVISIONS] = { "/apis/apps/v1", "controllerrevisions", "ControllerRevision", false },
	[KUBE_SECRETS] = { "/api/v1", "secrets", "Secret", false },
	[KUBE_SERVICES] = { "/api/v1", "services", "Service", false },
	[KUBE_SERVICE_ACCOUNTS] = { "/api/v1", "serviceaccounts", "ServiceAccount", false },
	[KUBE_STATEFULSETS] = { "/apis/apps/v1", "statefulsets", "StatefulSet", false },
	[KUBE_STORAGE_CLASSES] = { "/apis/storage.k8s.io/v1", "storageclasses", "StorageClass", true },
	[KUBE_VOLUMES] = { "/api/v1", "persistentvolumes", "PersistentVolume", true },
};

const struct kube_resource_type *kube_resource_type(enum kube_resource resource)
{
	return &types[resource];
}

/* Returns the path of the resource's list, followed by `text` (unescaped) and `value` (URL-escaped). */
static char *path_with(enum kube_resource resource, const char *namespace_name, const char *text, const char *value)
{
	const struct kube_resource_type *type = &types[resource];
	struct buf path = BUF_TEXT;

	buf_adds(&path, type->api);
	if (namespace_name && !type->is_global) {
		buf_adds(&path, "/namespaces/");
		buf_add_url(&path, namespace_name);
	}
	buf_addf(&path, "/%s%s", type->plural, text);
	buf_add_url(&path, value ? value : "");
	return buf_detach(&path);
}

char *kube_object_path(enum kube_resource resource, const char *namespace_name, const char *name)
{
	return path_with(resource, namespace_name, "/", name);
}

char *kube_list_path(enum kube_resource resource, const char *namespace_name, const char *query)
{
	_cleanup_free_ char *text = query ? xasprintf("?%s", query) : xstrdup("");

	return path_with(resource, namespace_name, text, NULL);
}

char *kube_selector_path(enum kube_resource resource, const char *namespace_name, const char *selector)
{
	return path_with(resource, namespace_name, "?labelSelector=", selector);
}

char *kube_log_path(const char *namespace_name, const char *pod, const struct kube_log_query *query)
{
	_cleanup_free_ char *object = kube_object_path(KUBE_PODS, namespace_name, pod);
	struct buf path = BUF_TEXT;

	buf_addf(&path, "%s/log?%s", object, query->timestamps ? "timestamps=true&" : "");
	if (query->since_s > 0)
		buf_addf(&path, "sinceSeconds=%" PRId64 "&", query->since_s);
	if (query->since_time > 0) {
		_cleanup_free_ char *time = clock_format_rfc3339(query->since_time);

		buf_adds(&path, "sinceTime=");
		buf_add_url(&path, time);
		buf_adds(&path, "&");
	}
	if (query->tail_lines > 0)
		buf_addf(&path, "tailLines=%" PRId64 "&", query->tail_lines);
	if (query->limit_bytes > 0)
		buf_addf(&path, "limitBytes=%" PRId64 "&", query->limit_bytes);
	buf_addf(&path, "%scontainer=", query->previous ? "previous=true&" : "");
	buf_add_url(&path, query->container);
	return buf_detach(&path);
}
