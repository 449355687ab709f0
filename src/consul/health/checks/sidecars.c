/* Findings 141 and 324 report the containers that run beside a server: those that crash, and a mesh's proxy. */
#include "consul/health/evidence/evidence.h"

#include "consul/health/remedies/remedy.h"
#include "consul/model/node_addresses.h"
#include "kube/objects/exits.h"
#include "kube/objects/sidecar.h"

static void check_crashing(struct diagnosis *diagnosis)
{
	FOR_EACH_SERVER (info, diagnosis) {
		const struct server *server = info->server;
		const struct kube_container *sidecar =
		    kube_pod_crashing(&server->pod, server->container, diagnosis->state->taken_at);
		_cleanup_free_ char *restarts = sidecar ? kube_container_restarts_text(sidecar) : NULL;
		struct finding *finding = finding_of_server(diagnosis, info);

		/* The finding pod-not-ready already names the container. */
		if (!sidecar || !info->running || (finding && finding_is(finding, FINDING_POD_NOT_READY)))
			continue;
		finding =
		    diagnosis_add(diagnosis, FINDING_SIDECAR_CRASHING, info, "container %s of pod %s %s", sidecar->name,
		                  server->name, sidecar->running ? "restarts repeatedly" : "is not running");
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", restarts);
		remedy_describe_pod(info, finding);
	}
}

/* Adds the servers that have a proxy to the group. Returns a proxy, preferably one that is down, or NULL. */
static const struct kube_container *proxy_of_servers(const struct diagnosis *diagnosis, struct group *group)
{
	const struct kube_container *found = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct server_ports ports = node_addresses_ports_of(info->server->container);
		const struct kube_container *proxy = kube_pod_proxy(&info->server->pod, ports.rpc);

		if (!proxy)
			proxy = kube_pod_proxy(&info->server->pod, ports.gossip);
		if (!proxy || !info->running)
			continue;
		group_add(group, info);
		if (!found || !proxy->running)
			found = proxy;
	}
	return found;
}

static void check_proxy(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct kube_container *proxy = proxy_of_servers(diagnosis, &group);

	if (proxy)
		remedy_explain(diagnosis_add(diagnosis, FINDING_PROXY_INTERCEPTS, NULL,
		                             "server pods have the sidecar proxy %s", proxy->name));
}

bool finding_blame_proxy(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	const struct kube_container *proxy = proxy_of_servers(diagnosis, &group);

	if (!proxy)
		return false;
	finding_add_evidence(
	    finding, EVIDENCE_STATE,
	    "the proxy %s intercepts the TCP traffic of %s, so a successful connection test proves nothing",
	    proxy->name, group_names(&group));
	if (proxy->running)
		finding_put_cause(finding, CAUSE_GUESS_PROXY, CURE_PROXY_BYPASS,
		                  "%s breaks the connections between the servers; exclude Consul's ports from the "
		                  "proxy, or remove it from these pods",
		                  proxy->name);
	else
		finding_put_cause(finding, CAUSE_GUESS_PROXY, CURE_PROXY_DOWN,
		                  "the connections are redirected to %s, which is not running", proxy->name);
	if (!finding_has_cure(finding))
		remedy_explain(finding);
	return true;
}

const struct diagnosis_check sidecar_checks[] = { { .cluster = check_crashing }, { .cluster = check_proxy }, { 0 } };
