#include "consul/model/inventory/client_pods.h"

#include <ctype.h>

#include "kube/objects/containers.h"
#include "util/json.h"

/*
 * Returns true if script contains word as a separate word or as the last part of a path. For example, "${NAME}-server"
 * does not contain the word "-server".
 */
static bool script_has(const char *script, const char *word)
{
	for (const char *at = script; (at = strstr(at, word)); at++)
		if ((at == script || strchr(" \t\n/", at[-1])) && strchr(" \t\n;\\=", at[strlen(word)]))
			return true;
	return false;
}

static bool has_word(const cJSON *container, const char *word)
{
	static const char *const lists[] = { "command", "args" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		JSON_FOR_EACH (item, json_get(container, lists[i]))
			if (cJSON_IsString(item) && script_has(item->valuestring, word))
				return true;
	return false;
}

static bool runs_agent(const cJSON *container)
{
	const char *image = json_string_at(container, "image");

	return has_word(container, "consul agent") ||
	       (image && strstr(image, "consul") && has_word(container, "agent") && !has_word(container, "snapshot"));
}

const cJSON *pod_agent_container(const cJSON *pod)
{
	JSON_FOR_EACH (container, kube_containers(pod))
		if (runs_agent(container))
			return container;
	JSON_FOR_EACH (container, kube_init_containers(pod))
		if (kube_is_native_sidecar(container) && runs_agent(container))
			return container;
	return NULL;
}

bool pod_runs_client_agent(const cJSON *pod)
{
	const cJSON *container = pod_agent_container(pod), *owners = json_at(pod, "metadata.ownerReferences");

	if (!container || has_word(container, "-dev") ||
	    (has_word(container, "-server") && !has_word(container, "-server=false")))
		return false;
	return !owners || !str_equal(json_string_at(owners->child, "kind"), "StatefulSet") ||
	       cJSON_GetArraySize(kube_containers(pod)) > 1;
}

bool pod_agent_has_host_port(const cJSON *pod)
{
	JSON_FOR_EACH (port, json_get(pod_agent_container(pod), "ports"))
		if (json_get(port, "hostPort"))
			return true;
	return false;
}

char *pod_workload_name(const cJSON *json, const struct kube_pod *pod)
{
	enum kube_workload workload;
	_cleanup_free_ char *name = kube_pod_workload(json, &workload);
	char *text;

	if (name)
		return xasprintf("%s/%s", kube_workload_word(workload), name);
	if (!pod->owner_kind || !pod->owner_name)
		return xasprintf("pod/%s", pod->name);
	text = xasprintf("%s/%s", pod->owner_kind, pod->owner_name);
	for (char *letter = text; *letter != '/'; letter++)
		*letter = (char)tolower((unsigned char)*letter);
	return text;
}

bool client_pods_add(struct client_pods *pods, const cJSON *json)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	struct client_pod added = { .has_node_address = json_bool_at(json, "spec.hostNetwork", false) };
	struct kube_pod *pod = &added.pod;

	if (client_pods_named(pods, json_string_at(json, "metadata.namespace"), json_string_at(json, "metadata.name")))
		return false;
	if (kube_pod_decode(json, pod, &unreadable) < 0 || pod->deleting || !pod->namespace_name || !pod->node ||
	    str_equal(pod->phase, "Succeeded") || str_equal(pod->phase, "Failed")) {
		kube_pod_release(pod);
		return false;
	}
	added.workload = pod_workload_name(json, pod);
	if (pod_runs_client_agent(json))
		added.agent = kube_pod_container(pod, json_string_at(pod_agent_container(json), "name"));
	added.has_host_port = pod_agent_has_host_port(json);
	*ARRAY_PUSH(pods->items, pods->count) = added;
	return true;
}

const struct client_pod *client_pods_named(const struct client_pods *pods, const char *namespace_name, const char *name)
{
	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (str_equal(pod->pod.name, name) && str_equal(pod->pod.namespace_name, namespace_name))
			return pod;
	return NULL;
}

const struct client_pod *client_pods_at(const struct client_pods *pods, const char *address)
{
	const struct client_pod *found = NULL;

	ARRAY_FOR_EACH (pod, pods->items, pods->count)
		if (str_equal(pod->pod.ip, address) && (!found || pod->agent))
			found = pod;
	return found;
}

bool client_pod_is_member(const struct client_pod *pod, const struct member *member)
{
	return !member->is_server && pod->agent &&
	       (str_equal(member->address, pod->pod.ip) ||
	        (pod->has_host_port && str_equal(member->address, pod->pod.host_ip)));
}

void client_pods_release(struct client_pods *pods)
{
	ARRAY_FOR_EACH (pod, pods->items, pods->count) {
		kube_pod_release(&pod->pod);
		free(pod->workload);
		recent_log_release(&pod->log);
		container_quote_release(&pod->quote);
		controller_log_release(&pod->controller);
	}
	free(pods->items);
	strv_release(&pods->searched);
	*pods = (struct client_pods){ 0 };
}
