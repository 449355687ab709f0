/*
 * This file checks whether the namespace's NetworkPolicies, including those that the deploy applies, allow the
 * connections that the pods need.
 */
#include "consul/manifest/host_ports.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/traffic.h"
#include "consul/observe/start/network.h"
#include "input.h"
#include "util/format.h"
#include "util/json.h"

/*
 * Returns the Consul port that the snapshot jobs connect to, or 0 if it is unknown. `pod` is the jobs' pod template, or
 * NULL.
 */
static int port_of_jobs(const cJSON *pod)
{
	static const char *const lists[] = { "spec.initContainers", "spec.containers" };

	ARRAY_FOR_EACH (list, lists, ARRAY_SIZE(lists)) {
		JSON_FOR_EACH (container, json_at(pod, *list)) {
			const cJSON *variable = json_named(json_get(container, "env"), "CONSUL_HTTP_ADDR");
			const char *address = json_string_at(variable, "value");
			const char *colon = address ? strrchr(address, ':') : NULL;
			int64_t port;

			if (colon && str_to_int64(colon + 1, &port) == 0 && port > 0 && port <= UINT16_MAX)
				return (int)port;
		}
	}
	return 0;
}

static void find_denied(const struct preflight_input *input, const cJSON *policies, const struct apply_object *set,
                        struct denied_traffic *denied)
{
	_cleanup_free_ char *schedule_name = schedule_cron_job_name(input->request->name);
	const struct apply_object *schedule = apply_list_find(input->request->objects, "CronJob", schedule_name);
	_cleanup_json_ cJSON *values = values_of(set->json);
	const struct host_ports ports = host_ports_of(values);
	const struct traffic_party servers = {
		.template = preflight_template(set),
		.policies = policies,
		.namespace_name = input->request->namespace_name,
		.namespace_labels = json_at(input->namespace_call->json, "metadata.labels"),
		.rpc_port = ports.rpc,
		.gossip_port = ports.gossip,
	};
	struct traffic_party jobs = servers;
	int job_port;

	traffic_check(&servers, &servers, "between the servers", denied);
	traffic_check_dns(&servers, denied);
	jobs.template = schedule ? preflight_template(schedule) : NULL;
	job_port = port_of_jobs(jobs.template);
	if (job_port && traffic_is_denied(&jobs, &servers, "TCP", job_port, denied))
		strv_addf(&denied->connections, "the snapshot jobs' requests to %d/TCP", job_port);
}

/*
 * Checks whether NetworkPolicies would block the cluster's traffic. Blocked traffic is a problem only if the deploy
 * removes the plugin's own NetworkPolicy for the servers. Otherwise, it is only a note, because the CNI plugin might
 * not enforce NetworkPolicies, or might allow the traffic through its own kinds of policy.
 */
void check_network(const struct preflight_input *input, struct preflight_check *check)
{
	const struct preflight_request *request = input->request;
	const struct apply_object *set = apply_list_find(request->objects, "StatefulSet", request->name);
	_cleanup_json_ cJSON *policies = startcheck_policies_after(json_get(input->policies_call->json, "items"),
	                                                           request->objects, request->removed);
	_cleanup_denied_traffic_ struct denied_traffic denied = { 0 };
	_cleanup_free_ char *connections = NULL, *names = NULL;
	_cleanup_free_ char *own = xasprintf("%s-servers", request->name);
	const bool removes_own = request->removed && apply_list_find(request->removed, "NetworkPolicy", own);

	if (set)
		find_denied(input, policies, set, &denied);
	connections = strv_join(&denied.connections, "; ", ", and ");
	names = list_names(&denied.policies);
	if (err_is_set(&input->policies_call->err)) {
		check_unknown(check, "NetworkPolicies", &input->policies_call->err);
	} else if (denied.connections.count == 0) {
		check_say(check, PREFLIGHT_FINE, "found no NetworkPolicy that blocks traffic between the servers");
	} else {
		check_say(check, removes_own ? PREFLIGHT_PROBLEM : PREFLIGHT_NOTE, "NetworkPolicy %s would block %s",
		          names, connections);
		check_hint(check, check->outcome,
		           "%s networkPolicy in the values file, or allow these ports in your own NetworkPolicy; see: "
		           "kubectl consul explain network",
		           removes_own ? "keep" : "set");
		check->is_warning = !removes_own;
	}
}
