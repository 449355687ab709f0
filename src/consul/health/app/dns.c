/*
 * The "dns" step checks whether the pod's queries for Consul names reach Consul, and whether its other DNS queries
 * still work.
 */
#include "consul/model/parse.h"
#include "judge.h"
#include "kube/objects/service_name.h"

enum { RCODE_NOERROR = 0, RCODE_NXDOMAIN = 3 };

static bool needs_service_name(const struct app *app)
{
	return !app->traffic.agent && app->route.kind == ROUTE_SERVICE && !parse_is_ip(app->route.host) &&
	       !str_equal(app->route.host, app->status.node) && !json_at(app->pod, "spec.hostAliases");
}

/* Sets the step's result and returns true if the pod might not resolve the Service in its Consul address. */
static bool judge_service_name(const struct judge *judge)
{
	const struct app *app = judge->app;
	_cleanup_service_name_ struct kube_service_name name = kube_service_name_of(app->route.host);
	const bool has_own_resolver = str_equal(json_string_at(app->pod, "spec.dnsPolicy"), "None");
	const bool has_resolved = has_succeeded(judge) && !logged_error(judge, APP_LINE_LOOKUP).line;

	if (has_own_resolver && !name.domain && !json_first(json_at(app->pod, "spec.dnsConfig.searches"))) {
		step_set(judge, APP_FAILED, "%s needs a search domain, but dnsConfig has none", app->route.host);
	} else if (!has_resolved && !app->dns.uses_cluster_dns && !app->dns.has_answer) {
		step_set(judge, APP_WARNING, "the pod's resolver may not know %s", app->route.host);
		step_cause(judge, "To use the cluster DNS, set the pod's dnsPolicy to ClusterFirst%s.",
		           json_bool_at(app->pod, "spec.hostNetwork", false) ? "WithHostNet" : "");
	} else if (!has_resolved && app->dns.has_other_domain) {
		step_set(judge, APP_WARNING, "%s may not be this cluster's domain", name.domain);
	} else {
		return false;
	}
	next_edit(judge, NULL);
	return true;
}

static void judge_no_recursors(const struct judge *judge)
{
	const struct app *app = judge->app;
	const enum app_result result = logged_error(judge, APP_LINE_LOOKUP).line ? APP_FAILED : APP_WARNING;

	if (app->dns.path == DNS_ALL_FORWARDED) {
		step_set(judge, result, "the cluster DNS forwards to Consul, which has no recursors");
		step_cause(judge, "Names outside Kubernetes and Consul do not resolve. Forward only Consul's domain to "
		                  "Consul, or set recursors in Consul's configuration.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
		return;
	}
	step_set(judge, needs_service_name(app) ? APP_FAILED : result,
	         "the pod's resolver is Consul, which has no recursors");
	step_cause(judge, "Without recursors, Consul resolves only names in its own domain. Lookups of Kubernetes "
	                  "Services and external hosts fail.");
	if (app->dns.cluster_dns_ip)
		step_cause(judge, "Add the cluster DNS to Consul's recursors setting, or use the flag -recursor=%s.",
		           app->dns.cluster_dns_ip);
	step_next(judge, judge->servers, "kubectl consul explain settings");
}

static void judge_failed_name(const struct judge *judge)
{
	const struct app_dns *dns = &judge->app->dns;
	const struct server *server = app_server_to_ask(judge->state);
	const bool denies = server && server->view.self.acls_enabled == 1 && server->view.self.acls_allow != 1;

	if (dns->code != RCODE_NXDOMAIN) {
		step_set(judge, APP_FAILED, "Consul responds to DNS queries with error code %d", dns->code);
		step_next(judge, judge->servers, "kubectl consul health {set}");
	} else if (dns->consul_code == RCODE_NXDOMAIN && denies) {
		step_set(judge, dns->name ? APP_FAILED : APP_WARNING, "ACLs hide Consul's names from DNS");
		step_cause(judge,
		           "Even the built-in service \"consul\" does not resolve. DNS queries have no token, so the "
		           "anonymous token or the agent's DNS token must be allowed to read services and nodes.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
	} else {
		step_set(judge, APP_WARNING, "Consul responds with NXDOMAIN for %s",
		         dns->name ? dns->name : "its own service");
		step_cause(judge, "The name is not registered, or has no healthy instance.");
		step_next(judge, judge->servers, "kubectl consul exec {set} -- catalog services");
	}
}

static void judge_empty_answer(const struct judge *judge)
{
	step_set(judge, APP_WARNING, "Consul's response for %s has no record", judge->app->dns.name);
	step_next(judge, judge->servers, "kubectl consul exec {set} -- catalog services -tags");
	step_cure(judge, CURE_APP_LOOKUP_EMPTY);
}

static void judge_answer(const struct judge *judge)
{
	const struct app *app = judge->app;
	const struct app_dns *dns = &app->dns;
	const bool has_second_resolver = cJSON_GetArraySize(json_at(app->pod, "spec.dnsConfig.nameservers")) > 1;
	const bool needs_recursors =
	    dns->path == DNS_ALL_FORWARDED || (dns->path == DNS_NAMESERVER && !has_second_resolver);

	if (needs_recursors && !dns->has_recursors)
		judge_no_recursors(judge);
	else if (dns->code != RCODE_NOERROR && (dns->name || dns->path == DNS_NAMESERVER))
		judge_failed_name(judge);
	else if (dns->name && dns->is_empty && str_has_any(dns->name, WORDS(".service.", ".query.")))
		judge_empty_answer(judge);
	else if (dns->name)
		step_set(judge, APP_OK, "Consul resolves %s", dns->name);
	else
		step_set(judge, APP_OK, "the pod's queries reach Consul, which responds");
}

/* The upstream resolver of the cluster DNS might resolve Consul's domain, so a missing rule proves nothing. */
static void judge_not_forwarded(const struct judge *judge)
{
	const struct app_dns *dns = &judge->app->dns;

	if (fact_is_no(dns->is_forwarded))
		step_set(judge, APP_WARNING, "the cluster DNS does not forward %s to Consul", dns->name);
	else
		step_set(judge, APP_NOT_CHECKED, "cannot determine how the pod's resolver handles %s", dns->name);
	if (fact_is_no(dns->is_forwarded) || logged_error(judge, APP_LINE_LOOKUP).line)
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
}

void judge_dns(const struct judge *judge)
{
	const struct app_dns *dns = &judge->app->dns;
	const struct app_route *route = &dns->route;
	const bool is_consul =
	    route_leads_to_member(route, judge->state) ||
	    (route->kind == ROUTE_SERVICE && str_equal(route->namespace_name, judge->state->namespace_name));

	if (is_consul && judge_broken_route(judge, route))
		return;
	if (needs_service_name(judge->app) && judge_service_name(judge))
		return;
	if (dns->has_answer) {
		judge_answer(judge);
	} else if (err_is_set(&dns->err)) {
		step_unread(judge, "a response from Consul's DNS port", &dns->err);
	} else if (is_consul || dns->path == DNS_NAMESERVER) {
		step_set(judge, APP_NOT_CHECKED, "the resolver %s is not a known Consul agent, so no query was sent",
		         route->host);
	} else if (!dns->name) {
		step_set(judge, APP_NOT_USED, "the pod's spec and log contain no Consul DNS name");
	} else if (dns->path == DNS_FORWARDED) {
		step_set(judge, APP_WARNING, "the cluster DNS forwards Consul's domain to %s", route->host);
		step_cause(judge, "That is not a known address of this Consul cluster. It may be outdated, because a "
		                  "Service gets a new address when it is recreated.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
	} else {
		judge_not_forwarded(judge);
	}
}
