/*
 * This file reports what start_judge has found about the NetworkPolicies, including those that the deploy applies. It
 * adds the connections of the snapshot jobs.
 */
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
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

static void add_denied_jobs(const struct preflight_input *input, struct start_verdict *verdict)
{
	_cleanup_free_ char *name = schedule_cron_job_name(input->request->name);
	const struct apply_object *schedule = apply_list_find(input->request->objects, "CronJob", name);
	struct traffic_party jobs = verdict->servers;
	int port;

	jobs.template = schedule ? preflight_template(schedule) : NULL;
	port = port_of_jobs(jobs.template);
	if (port && traffic_is_denied(&jobs, &verdict->servers, "TCP", port, &verdict->denied))
		strv_addf(&verdict->denied.connections, "the snapshot jobs' requests to %d/TCP", port);
}

static void say_denied(const struct denied_traffic *denied, bool is_problem, struct preflight_check *check)
{
	_cleanup_free_ char *connections = strv_join(&denied->connections, "; ", ", and ");
	_cleanup_free_ char *names = list_names(&denied->policies);

	check_say(check, is_problem ? PREFLIGHT_PROBLEM : PREFLIGHT_NOTE, "NetworkPolicy %s would block %s", names,
	          connections);
	check_hint(check, check->outcome,
	           "%s networkPolicy in the values file, or allow these ports in your own NetworkPolicy; see: "
	           "kubectl consul explain network",
	           is_problem ? "keep" : "set");
	check->is_warning = !is_problem;
}

void check_network(const struct preflight_input *input, struct preflight_check *check)
{
	const struct apply_object *set = apply_list_find(input->request->objects, "StatefulSet", input->request->name);
	_cleanup_start_verdict_ struct start_verdict verdict = { 0 };

	if (start_facts_gap(&input->facts, &input->facts.policies)) {
		check_unread(input, &input->facts.policies, "NetworkPolicies", check);
		return;
	}
	if (set) {
		const struct start_question question =
		    preflight_start_question(input, set, START_NETWORK | START_NAMESPACE);

		verdict = start_judge(&question, &input->facts);
		add_denied_jobs(input, &verdict);
	}
	if (verdict.denied.connections.count == 0)
		check_say(check, PREFLIGHT_FINE, "found no NetworkPolicy that blocks traffic between the servers");
	else
		say_denied(&verdict.denied, verdict.loses_own_policy, check);
}
