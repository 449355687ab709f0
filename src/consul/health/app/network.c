/*
 * The "network" step checks whether NetworkPolicies allow the application's connections to Consul and to its DNS
 * resolver.
 */
#include "consul/health/app/policy_advice.h"
#include "consul/model/parse.h"
#include "judge.h"

enum { DNS_PORT = 53, OPENSHIFT_DNS_PORT = 5353 };

static const cJSON *policies_of(const struct app_namespace *space)
{
	return json_get(space->policies, "items");
}

static bool has_host_network(const cJSON *pod)
{
	return json_bool_at(pod, "spec.hostNetwork", false);
}

static struct kube_flow_end end_of(const cJSON *pod, const struct app_namespace *space)
{
	return (struct kube_flow_end){ json_string_at(pod, "metadata.namespace"),
		                       json_at(space->object, "metadata.labels"), pod };
}

/* Returns the labels that select all pods of the application, including those of later revisions. */
static const cJSON *own_selector(const struct app *app)
{
	const cJSON *labels = json_at(app->workload, "spec.selector.matchLabels");
	const char *path = app->reference.kind->template_path;

	return labels ? labels : json_at(path ? json_at(app->workload, path) : app->pod, "metadata.labels");
}

static void report_denial(const struct judge *judge, const struct policy_denial *denial, const char *traffic)
{
	const bool is_ingress = denial->direction == KUBE_INGRESS;
	_cleanup_free_ char *names = list_names(denial->policies);
	_cleanup_free_ char *advice = policy_advice(denial, judge->state, &judge->step->next);

	if (judge->step->result != APP_FAILED)
		step_set(judge, APP_FAILED, "NetworkPolicies deny %s", traffic);
	step_cause(judge, "In namespace %s, %s %s %s, and no rule allows %s on port %d/%s. %s",
	           is_ingress ? denial->flow->to.namespace_name : denial->flow->from.namespace_name, names,
	           denial->policies->count == 1 ? "restricts" : "restrict", is_ingress ? "ingress" : "egress", traffic,
	           denial->flow->port, denial->flow->protocol, advice);
}

static void judge_route(const struct judge *judge, const struct app_route *route,
                        const struct app_namespace *destination)
{
	const struct app *app = judge->app;
	const struct kube_flow flow = { end_of(app->pod, &app->source), end_of(route->pod, destination),
		                        route->protocol, (int)route->target_port };
	const cJSON *selector = json_at(route->service, "spec.selector");
	_cleanup_free_ char *traffic = xasprintf("the connection to %s", json_string_at(route->pod, "metadata.name"));
	_cleanup_strv_ struct strv egress = STRV_INIT, ingress = STRV_INIT;

	if (kube_policies_deny_flow(policies_of(&app->source), &flow, KUBE_EGRESS, &egress))
		report_denial(judge, &(struct policy_denial){ &flow, KUBE_EGRESS, &egress, own_selector(app) },
		              traffic);
	if (kube_policies_deny_flow(policies_of(destination), &flow, KUBE_INGRESS, &ingress))
		report_denial(judge,
		              &(struct policy_denial){ &flow, KUBE_INGRESS, &ingress,
		                                       selector ? selector : json_at(route->pod, "metadata.labels") },
		              traffic);
}

/*
 * Reports NetworkPolicies that block the pod's queries to the cluster DNS. The labels of the DNS pods vary between
 * clusters, so the check cannot match them. It assumes that a rule that allows some pods in another namespace also
 * allows the DNS pods.
 */
static void judge_cluster_dns(const struct judge *judge)
{
	const struct app *app = judge->app;
	struct kube_flow flow = {
		end_of(app->pod, &app->source), { .namespace_name = "kube-system" }, "UDP", OPENSHIFT_DNS_PORT
	};
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (!kube_policies_deny_flow(policies_of(&app->source), &flow, KUBE_EGRESS, &names))
		return;
	flow.port = DNS_PORT;
	if (kube_policies_deny_flow(policies_of(&app->source), &flow, KUBE_EGRESS, &names))
		report_denial(judge, &(struct policy_denial){ &flow, KUBE_EGRESS, &names, own_selector(app) },
		              "DNS queries");
}

/*
 * Returns whether the route connects two pods over the pod network. Kubernetes does not define how NetworkPolicies
 * treat a host port or the host network.
 */
static bool is_between_pods(const struct app *app, const struct app_route *route)
{
	return route->pod && route->target_port > 0 && route->kind != ROUTE_OWN_POD && route->kind != ROUTE_NODE &&
	       !has_host_network(route->pod) && !has_host_network(app->pod);
}

static void judge_allowed(const struct judge *judge, const struct app_route *route,
                          const struct app_namespace *destination)
{
	const struct app *app = judge->app;
	const bool has_policies = json_first(policies_of(&app->source)) || json_first(policies_of(destination));

	if (route->kind == ROUTE_OWN_POD)
		step_set(judge, APP_NOT_USED, "the connection stays inside the pod");
	else if (route->kind == ROUTE_NONE && judge->report->steps[APP_ADDRESS].result == APP_NOT_USED)
		step_set(judge, APP_NOT_USED, "the application does not connect to Consul directly");
	else if (!route->pod || route->target_port == 0)
		step_set(judge, APP_NOT_CHECKED,
		         "the pod or port behind the application's Consul address is not known");
	else if (err_is_set(&app->source.err) || err_is_set(&destination->err))
		step_unread(judge, "the NetworkPolicies",
		            err_is_set(&app->source.err) ? &app->source.err : &destination->err);
	else if (!has_policies)
		step_set(judge, APP_OK, "no NetworkPolicy restricts the connection");
	else if (!is_between_pods(app, route))
		step_set(judge, APP_NOT_CHECKED,
		         "the connection uses a node's address, so the effect of NetworkPolicies depends on the "
		         "network plugin");
	else if (!app->source.object || !destination->object)
		step_set(judge, APP_NOT_CHECKED, "cannot read the labels of the namespaces");
	else
		step_set(judge, APP_OK, "the NetworkPolicies allow the connection");
}

void judge_network(const struct judge *judge)
{
	const struct app *app = judge->app;
	const bool asks_consul_dns =
	    app->dns.path == DNS_NAMESERVER && route_leads_to_member(&app->dns.route, judge->state);
	const bool has_name = app->route.host && !parse_is_ip(app->route.host) && app->route.kind != ROUTE_OWN_POD;

	if (is_between_pods(app, &app->route))
		judge_route(judge, &app->route, &app->destination);
	if (asks_consul_dns && is_between_pods(app, &app->dns.route))
		judge_route(judge, &app->dns.route, &app->dns.destination);
	if (app->dns.uses_cluster_dns && !has_host_network(app->pod) && (has_name || app->dns.name))
		judge_cluster_dns(judge);
	if (judge->step->result == APP_FAILED)
		return;
	if (asks_consul_dns && app->route.kind == ROUTE_NONE)
		judge_allowed(judge, &app->dns.route, &app->dns.destination);
	else
		judge_allowed(judge, &app->route, &app->destination);
	judge_hops(judge, APP_NETWORK);
}
