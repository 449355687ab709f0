#include "kube/objects/containers.h"

#include "util/json.h"
#include "util/str.h"

const cJSON *kube_containers(const cJSON *pod)
{
	return json_at(pod, "spec.containers");
}

const cJSON *kube_init_containers(const cJSON *pod)
{
	return json_at(pod, "spec.initContainers");
}

const cJSON *kube_container_statuses(const cJSON *pod)
{
	return json_at(pod, "status.containerStatuses");
}

const cJSON *kube_init_container_statuses(const cJSON *pod)
{
	return json_at(pod, "status.initContainerStatuses");
}

const cJSON *kube_named_container(const cJSON *pod, const char *name)
{
	return json_named(kube_containers(pod), name);
}

const cJSON *kube_any_named_container(const cJSON *pod, const char *name)
{
	const cJSON *regular = kube_named_container(pod, name);

	return regular ? regular : json_named(kube_init_containers(pod), name);
}

bool kube_is_native_sidecar(const cJSON *init_container)
{
	return str_equal(json_string_at(init_container, "restartPolicy"), "Always");
}
