/* The address of a pod's agent, for tunnels and for the consul command. */
#include "consul/agent/query_transport.h"

#include <inttypes.h>
#include <string.h>

struct kube_tunnel_options agent_tunnel_options(const struct kube_pod *pod, struct agent_endpoint endpoint,
                                                const char *token)
{
	return (struct kube_tunnel_options){
		.namespace_name = pod->namespace_name,
		.pod = pod->name,
		.port = endpoint.port,
		.https = endpoint.https,
		.token = token,
	};
}

/* TLS is not verified: both ends are in the pod. */
static void add_address(const struct agent_settings *agent, const char *pod_ip, struct strv *ret)
{
	struct agent_endpoint endpoint = agent_endpoint_of(agent);
	const char *host = agent->on_pod_address && pod_ip ? pod_ip : "127.0.0.1";
	bool has_colons = strchr(host, ':') != NULL;

	strv_addf(ret, "CONSUL_HTTP_ADDR=%s%s%s:%u", has_colons ? "[" : "", host, has_colons ? "]" : "",
	          (unsigned int)endpoint.port);
	strv_addf(ret, "CONSUL_HTTP_SSL=%s", endpoint.https ? "true" : "false");
	if (endpoint.https)
		strv_add(ret, "CONSUL_HTTP_SSL_VERIFY=false");
}

void agent_cli_environment(const struct agent_settings *agent, const char *pod_ip, struct strv *ret)
{
	if (agent->cli_needs_address)
		add_address(agent, pod_ip, ret);
	if (!agent_endpoint_of(agent).https || !agent->wants_certificate || agent->cli_has_certificate ||
	    !agent->cert_file || !agent->key_file)
		return;
	strv_addf(ret, "CONSUL_CLIENT_CERT=%s", agent->cert_file);
	strv_addf(ret, "CONSUL_CLIENT_KEY=%s", agent->key_file);
}
