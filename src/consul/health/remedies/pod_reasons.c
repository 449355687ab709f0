#include "consul/health/remedies/pod_reasons.h"

#include <string.h>

#include "util/mem.h"

/* The last row applies to every other message. */
static const struct scheduling_reason scheduling_reasons[] = {
	{ { "existing pods anti-affinity" },
	  CURE_OLD_ANTI_AFFINITY,
	  "a running pod has a required anti-affinity rule that prevents this pod from running on the same node" },
	{ { "anti-affinity", "topology spread" },
	  CURE_TOO_FEW_NODES,
	  "too few nodes: anti-affinity or topology spread allows only one server per node" },
	{ { "unbound", "persistentvolumeclaim" },
	  CURE_PVC_UNBOUND,
	  "its PVC is not bound to a volume: the StorageClass does not exist, or its provisioner fails" },
	{ { "free ports" }, CURE_HOST_PORT_TAKEN, "other pods hold a hostPort that the pod needs" },
	{ { "Insufficient" }, CURE_NODES_FULL, "no node has enough free CPU or memory for the pod" },
	{ { "node affinity", "node selector" },
	  CURE_NODE_LABELS,
	  "no node has the labels that the pod's nodeSelector or node affinity requires" },
	{ { "unschedulable", "taint" },
	  CURE_NODES_TAINTED,
	  "the other nodes are cordoned, or have taints that the pod does not tolerate" },
	{ { "" }, CURE_POD_REQUIREMENTS, "no node meets the requirements of the pod" },
};

/* The first match counts. A missing Secret, for example, is reported as a failed mount. */
static const struct {
	const char *words[2];
	enum cure_id cure;
} pod_reasons[] = {
	{ { "exceeded quota", "failed quota" }, CURE_QUOTA_EXCEEDED },
	{ { "usage per " }, CURE_LIMIT_RANGE },
	{ { "PodSecurity" }, CURE_POD_SECURITY },
	{ { "AdmissionPolicy", "webhook \"" }, CURE_ADMISSION_DENIED },
	{ { "storageclass", "storage class" }, CURE_PVC_UNBOUND },
	{ { "invalid reference format" }, CURE_IMAGE_NAME },
	{ { "pulling image", "pull image" }, CURE_IMAGE_PULL },
	{ { " probe " }, CURE_PROBE_FAILS },
	{ { "sandbox", "network is not ready" }, CURE_POD_NETWORK },
	{ { "secret \"", "configmap \"" }, CURE_POD_OBJECT_MISSING },
	{ { "couldn't find key", "references non-existent" }, CURE_POD_OBJECT_MISSING },
	{ { "looking up service account" }, CURE_POD_OBJECT_MISSING },
	{ { "Attach", "MountVolume" }, CURE_VOLUME_NOT_ATTACHED },
	{ { "Unable to attach or mount" }, CURE_VOLUME_NOT_ATTACHED },
	{ { "executable file not found" }, CURE_COMMAND_MISSING },
	{ { "OOMKilled" }, CURE_CONTAINER_KILLED },
	{ { "init container" }, CURE_INIT_CONTAINER },
	{ { "CrashLoopBackOff", "exit code" }, CURE_CONTAINER_EXITS },
	{ { "ContainerCreating" }, CURE_POD_SETUP },
};

static bool contains_either(const char *message, const char *const words[2])
{
	if (strstr(message, words[0]))
		return true;
	return words[1] && strstr(message, words[1]);
}

const struct scheduling_reason *scheduling_reason_of(const char *message)
{
	const struct scheduling_reason *reason = scheduling_reasons;

	while (!contains_either(message, reason->words))
		reason++;
	return reason;
}

enum cure_id cure_for_pod(const char *message)
{
	if (strstr(message, "nodes are available"))
		return scheduling_reason_of(message)->cure;
	for (size_t i = 0; i < ARRAY_SIZE(pod_reasons); i++)
		if (contains_either(message, pod_reasons[i].words))
			return pod_reasons[i].cure;
	return CURE_KUBERNETES_REASON;
}
