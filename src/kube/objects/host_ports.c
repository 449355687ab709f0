#include "kube/objects/host_ports.h"

#include <inttypes.h>

#include "kube/objects/containers.h"
#include "kube/objects/selector.h"
#include "util/json.h"
#include "util/mem.h"

char *kube_host_port_name(const cJSON *port)
{
	const int64_t number = json_int_at(port, "hostPort", 0);

	return number > 0 ? xasprintf("%" PRId64 "/%s", number, json_string_or(port, "protocol", "TCP")) : NULL;
}

static void add_ports(const cJSON *container, struct strv *ports)
{
	JSON_FOR_EACH (port, json_get(container, "ports")) {
		_cleanup_free_ char *name = kube_host_port_name(port);

		if (name)
			strv_add_once(ports, name);
	}
}

/* Init containers are included only if they keep running as sidecars. */
void kube_host_ports_of(const cJSON *pod, struct strv *ports)
{
	JSON_FOR_EACH (container, kube_containers(pod))
		add_ports(container, ports);
	JSON_FOR_EACH (container, kube_init_containers(pod))
		if (kube_is_native_sidecar(container))
			add_ports(container, ports);
}

bool kube_has_host_ports(const cJSON *pod)
{
	_cleanup_strv_ struct strv ports = STRV_INIT;

	kube_host_ports_of(pod, &ports);
	return ports.count > 0;
}

static bool has_ended(const cJSON *pod)
{
	const char *phase = json_string_at(pod, "status.phase");

	return str_equal(phase, "Succeeded") || str_equal(phase, "Failed");
}

cJSON *kube_host_port_conflicts(const cJSON *pods, const struct strv *ports, const char *namespace_name,
                                const cJSON *selector)
{
	cJSON *conflicts = cJSON_CreateObject();

	JSON_FOR_EACH (pod, pods) {
		const char *node = json_string_at(pod, "spec.nodeName"), *name = json_string_at(pod, "metadata.name");
		const char *its_namespace = json_string_at(pod, "metadata.namespace");
		_cleanup_strv_ struct strv used = STRV_INIT;

		if (!node || !name || !its_namespace || has_ended(pod))
			continue;
		if (str_equal(its_namespace, namespace_name) &&
		    kube_selector_matches(selector, json_at(pod, "metadata.labels")))
			continue;
		kube_host_ports_of(pod, &used);
		for (size_t i = 0; i < used.count && !json_get(conflicts, node); i++)
			if (strv_contains(ports, used.items[i]))
				json_set(
				    conflicts, node,
				    json_stringf("pod %s/%s uses host port %s", its_namespace, name, used.items[i]));
	}
	return conflicts;
}

const char *kube_host_port_conflict_on(const cJSON *conflicts, const cJSON *node)
{
	const char *name = json_string_at(node, "metadata.name");

	return name ? cJSON_GetStringValue(json_get(conflicts, name)) : NULL;
}

cJSON *kube_nodes_without_conflicts(const cJSON *nodes, const cJSON *conflicts)
{
	cJSON *free_nodes = cJSON_CreateArray();

	JSON_FOR_EACH (node, nodes)
		if (cJSON_IsObject(node) && !kube_host_port_conflict_on(conflicts, node))
			cJSON_AddItemToArray(free_nodes, cJSON_CreateObjectReference(node->child));
	return free_nodes;
}
