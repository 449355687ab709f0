#include "kube/objects/service_name.h"

#include <ctype.h>

struct kube_service_name kube_service_name_of(const char *host)
{
	const bool is_absolute = str_ends_with(host, ".");
	_cleanup_free_ char *lower = xstrndup(host, strlen(host) - is_absolute);
	struct kube_service_name name = { 0 };
	const struct strv *labels = &name.labels;
	size_t count = 0;

	for (char *letter = lower; *letter; letter++)
		*letter = (char)tolower((unsigned char)*letter);
	strv_split(&name.labels, lower, '.');
	while (count < labels->count && (count < 2 || !str_equal(labels->items[count], "svc")))
		count++;
	if (count == 0 || count > 3 || strv_contains(labels, "") || (is_absolute && count + 1 >= labels->count))
		return name;
	name.pod = count == 3 ? labels->items[0] : NULL;
	name.service = labels->items[count == 3];
	name.namespace_name = count > 1 ? labels->items[count - 1] : NULL;
	name.has_svc = count < labels->count;
	if (count + 1 < labels->count)
		name.domain =
		    strv_join(&(struct strv){ labels->items + count + 1, labels->count - count - 1 }, ".", ".");
	return name;
}

/* Returns whether the label ends in an ordinal, as the host name of a StatefulSet's pod does. */
static bool is_pod_label(const char *label)
{
	const char *dash = strrchr(label, '-');
	int64_t ordinal;

	return dash && (strchr(dash, '$') || str_to_int64(dash + 1, &ordinal) == 0);
}

bool kube_service_name_is(const struct kube_service_name *name, const char *from, const char *service,
                          const char *namespace_name, const char **ret_pod)
{
	const char *pod = name->pod;

	if (!name->service)
		return false;
	if (name->labels.count == 2 && is_pod_label(name->service) && str_equal(name->namespace_name, service) &&
	    str_equal(from, namespace_name))
		pod = name->service;
	else if (!str_equal(name->service, service) ||
	         !str_equal(name->namespace_name ? name->namespace_name : from, namespace_name))
		return false;
	if (ret_pod)
		*ret_pod = pod;
	return true;
}

bool kube_service_name_has_other_domain(const struct kube_service_name *name)
{
	return name->domain && !str_equal(name->domain, "cluster.local");
}

void kube_service_name_release(struct kube_service_name *name)
{
	strv_release(&name->labels);
	free(name->domain);
	*name = (struct kube_service_name){ 0 };
}
