/* Whether the namespace's NetworkPolicies, with those of the plan, let the pods make their connections. */
#include "consul/model/ports.h"
#include "input.h"
#include "kube/objects/network_policy.h"
#include "util/format.h"
#include "util/json.h"

static const struct apply_object *find(const struct apply_list *list, const char *kind, const char *name)
{
	for (size_t i = 0; list && i < list->count; i++)
		if (apply_is_kind(&list->items[i], kind) && str_equal(preflight_name(&list->items[i]), name))
			return &list->items[i];
	return NULL;
}

static cJSON *policies_after(const struct preflight_request *request, const cJSON *live)
{
	cJSON *policies = cJSON_CreateArray();

	JSON_FOR_EACH (policy, live) {
		const char *name = json_string_at(policy, "metadata.name");

		if (!find(request->objects, "NetworkPolicy", name) && !find(request->removed, "NetworkPolicy", name))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(policy, true));
	}
	ARRAY_FOR_EACH (object, request->objects->items, request->objects->count)
		if (apply_is_kind(object, "NetworkPolicy"))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(object->json, true));
	return policies;
}

/* Returns the port that the jobs connect to. pod is their template, or NULL. Returns 0 if it is not known. */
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

/* Returns the connections that the policies deny as a new string, or NULL. A connection needs one of its two ports. */
static char *list_denied(const struct preflight_input *input, const cJSON *policies, const struct apply_object *set,
                         struct strv *names)
{
	_cleanup_free_ char *schedule_name = xasprintf("%s-snapshot", input->request->name);
	const struct apply_object *schedule = find(input->request->objects, "CronJob", schedule_name);
	const cJSON *servers = preflight_template(set), *jobs = schedule ? preflight_template(schedule) : NULL;
	const int job_port = port_of_jobs(jobs);
	_cleanup_free_ char *of_jobs = xasprintf("the snapshot jobs' requests to %d/TCP", job_port);
	const struct {
		const char *what;
		const cJSON *from, *to;
		const char *protocol;
		int port, other_port;
	} needs[] = {
		{ "8300/TCP between the servers", servers, servers, "TCP", PORT_SERVER, PORT_SERVER },
		{ "8301/TCP between the servers", servers, servers, "TCP", PORT_SERF_LAN, PORT_SERF_LAN },
		{ "8301/UDP between the servers", servers, servers, "UDP", PORT_SERF_LAN, PORT_SERF_LAN },
		{ "the servers' DNS lookups", servers, NULL, "UDP", 53, 5353 },
		{ of_jobs, job_port ? jobs : NULL, servers, "TCP", job_port, job_port },
	};
	_cleanup_strv_ struct strv denied = STRV_INIT;

	ARRAY_FOR_EACH (need, needs, ARRAY_SIZE(needs)) {
		struct kube_connection connection = { json_at(input->namespace_call->json, "metadata.labels"),
			                              need->from, need->to, need->protocol, need->port };
		_cleanup_strv_ struct strv unused = STRV_INIT;

		if (!need->from || !kube_policies_deny(policies, &connection, &unused))
			continue;
		connection.port = need->other_port;
		if (kube_policies_deny(policies, &connection, names))
			strv_add(&denied, need->what);
	}
	return denied.count > 0 ? strv_join(&denied, ", ", " and ") : NULL;
}

/* Mostly a note: the network plugin may enforce no policy, or have its own kinds, which allow more. */
void check_network(const struct preflight_input *input, struct preflight_check *check)
{
	const struct preflight_request *request = input->request;
	const struct apply_object *set = find(request->objects, "StatefulSet", request->name);
	_cleanup_json_ cJSON *policies = policies_after(request, json_get(input->policies_call->json, "items"));
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *denied = set ? list_denied(input, policies, set, &names) : NULL,
	                    *list = list_names(&names);
	_cleanup_free_ char *own = xasprintf("%s-servers", request->name);
	const bool removes_own = find(request->removed, "NetworkPolicy", own);

	if (err_is_set(&input->policies_call->err)) {
		check_unknown(check, "NetworkPolicies", &input->policies_call->err);
	} else if (!denied) {
		check_say(check, PREFLIGHT_FINE, "found no NetworkPolicy that blocks traffic between the servers");
	} else {
		check_say(check, removes_own ? PREFLIGHT_PROBLEM : PREFLIGHT_NOTE, "NetworkPolicy %s would block %s",
		          list, denied);
		check_hint(
		    check, check->outcome,
		    "%s networkPolicy in the values, or allow these ports yourself: kubectl consul explain network",
		    removes_own ? "keep" : "set");
		check->is_warning = !removes_own;
	}
}
