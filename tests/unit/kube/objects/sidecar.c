/* kube/objects/sidecar.h: which container is a proxy, and which is crashing. */
#include "kube/objects/exits.h"
#include "kube/objects/sidecar.h"

#include <criterion/criterion.h>

#include "util/json.h"
#include "util/yaml.h"

static struct kube_pod pod_of(const char *annotations, const char *spec, const char *status)
{
	_cleanup_free_ char *yaml =
	    xasprintf("{metadata: {name: p, annotations: {%s}}, spec: {%s}, status: {%s}}", annotations, spec, status);
	_cleanup_json_ cJSON *json = NULL;
	struct kube_pod pod = KUBE_POD_INIT;
	struct err err = ERR_INIT;

	cr_assert_eq(yaml_parse_first(yaml, strlen(yaml), &json, &err), 0, "%s", err.message);
	cr_assert_eq(kube_pod_decode(json, &pod, &err), 0, "%s", err.message);
	return pod;
}

static bool intercepts(const char *annotations, const char *spec)
{
	_cleanup_(kube_pod_release) struct kube_pod pod = pod_of(annotations, spec, "");

	return kube_pod_proxy(&pod, 8300) != NULL;
}

Test(sidecar, a_proxy_counts_unless_both_directions_bypass_it)
{
#define INBOUND "config.linkerd.io/skip-inbound-ports: '25,8300'"
	cr_expect(intercepts("", "initContainers: [{name: kuma-sidecar, restartPolicy: Always}]"));
	cr_expect(intercepts(INBOUND, "containers: [{name: linkerd-proxy}]"));
	cr_expect_not(intercepts(INBOUND ", config.linkerd.io/skip-outbound-ports: 8000-9000",
	                         "containers: [{name: linkerd-proxy}]"));
}

Test(sidecar, an_unknown_proxy_counts_only_if_traffic_can_be_redirected)
{
	cr_expect_not(intercepts("", "containers: [{name: oauth2-proxy}], initContainers: [{name: a}]"));
	cr_expect(intercepts("", "containers: [{name: envoy}], initContainers: [{name: a, securityContext: "
	                         "{capabilities: {add: [NET_ADMIN]}}}]"));
}

Test(sidecar, a_native_sidecar_can_crash_but_a_finished_init_container_cannot)
{
	_cleanup_(kube_pod_release) struct kube_pod pod = pod_of(
	    "", "initContainers: [{name: a}, {name: b, restartPolicy: Always, resources: {limits: {memory: 8Mi}}}]",
	    "initContainerStatuses: [{name: a, restartCount: 1, state: {terminated: {reason: Completed}}}, "
	    "{name: b, restartCount: 2, lastState: {terminated: {reason: OOMKilled}}}]");
	_cleanup_free_ char *text = kube_container_restarts_text(kube_pod_crashing(&pod, NULL, 0));

	cr_expect_str_eq(text, "container b has restarted 2 times; it was OOMKilled (memory limit: 8Mi)");
	cr_expect_eq(kube_pod_restarts(&pod), 3);
}
