/*
 * kube/objects/service_name.h - interprets a host as the DNS name of a Service, which has the form
 * [POD.]SERVICE[.NAMESPACE[.svc[.DOMAIN]]]. Sends no requests.
 *
 * Source: Kubernetes, "DNS for Services and Pods".
 */
#ifndef KUBE_OBJECTS_SERVICE_NAME_H
#define KUBE_OBJECTS_SERVICE_NAME_H

#include "util/str.h"

/* The members point into `labels`. They are NULL if the host lacks that part, or does not have the form at all. */
struct kube_service_name {
	struct strv labels;
	const char *pod, *service, *namespace_name;
	bool has_svc;
	char *domain; /* Such as "cluster.local", or NULL. */
};

/* Parses a host name. A name with two labels is read as SERVICE.NAMESPACE. The caller releases the result. */
struct kube_service_name kube_service_name_of(const char *host) __attribute__((warn_unused_result));

/*
 * Returns whether the name refers to the Service or to one of its pods, if a pod in the namespace `from` looks it up.
 * The domain is not compared. If ret_pod is not NULL, it receives the pod's host name, or NULL.
 */
bool kube_service_name_is(const struct kube_service_name *name, const char *from, const char *service,
			  const char *namespace_name, const char **ret_pod);

/* Returns whether the name has a domain other than cluster.local, which can belong to another Kubernetes cluster. */
bool kube_service_name_has_other_domain(const struct kube_service_name *name);

void kube_service_name_release(struct kube_service_name *name);

#define _cleanup_service_name_ _cleanup_(kube_service_name_release)

#endif
