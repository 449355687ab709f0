#include "kube/objects/sidecar.h"

#include "util/json.h"
#include "util/mem.h"

static const struct {
	const char *where, *key, *value;
} marks[] = {
	{ "labels", "sidecar.istio.io/inject", "false" },
	{ "labels", "kuma.io/sidecar-injection", "disabled" },
	{ "annotations", "linkerd.io/inject", "disabled" },
	{ "annotations", "consul.hashicorp.com/connect-inject", "false" },
};

cJSON *kube_without_sidecars(cJSON *metadata)
{
	for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
		cJSON *entries = json_member(metadata, marks[i].where);

		if (!entries)
			entries = cJSON_AddObjectToObject(metadata, marks[i].where);
		json_set(entries, marks[i].key, json_string(marks[i].value));
	}
	return metadata;
}

/* Each item is a port or a range, such as "8300-8302". */
static bool has_port(const struct strv *ports, int64_t port)
{
	ARRAY_FOR_EACH (item, ports->items, ports->count) {
		char *end;
		const int64_t first = strtoll(*item, &end, 10);

		if (port == first || (*end == '-' && port > first && port <= strtoll(end + 1, NULL, 10)))
			return true;
	}
	return false;
}

/* A proxy of an unknown mesh counts only if an init container is able to redirect the traffic. */
const struct kube_container *kube_pod_proxy(const struct kube_pod *pod, int64_t port)
{
	const struct kube_container *container, *other = NULL;
	bool redirects = false;

	if (has_port(&pod->direct_inbound, port) && has_port(&pod->direct_outbound, port))
		return NULL;
	for (size_t i = 0; (container = kube_pod_container_at(pod, i)); i++) {
		if (str_is_one_of(container->name, WORDS("istio-proxy", "linkerd-proxy", "kuma-sidecar")))
			return container;
		if (i >= pod->container_count && !container->always)
			redirects |= container->has_net_admin;
		else if (str_has_any(container->name, WORDS("proxy", "envoy", "dataplane")))
			other = container;
	}
	return redirects ? other : NULL;
}
