/*
 * The "dns" step checks whether the pod's queries for Consul names reach Consul, and whether its other DNS queries
 * still work.
 */
#include "consul/model/tls/encryption.h"
#include "judge.h"

enum { RCODE_NOERROR = 0, RCODE_NXDOMAIN = 3 };

static bool log_has_failed_lookup(const struct judge *judge)
{
	static const char *const words[] = { "no such host", "NXDOMAIN",  "UnknownHost", "ENOTFOUND", "bad address",
		                             "not resolve",  "not known", "can't find",  NULL };
	const struct app *app = judge->app;

	ARRAY_FOR_EACH (line, app->log.items, app->log.count)
		if (app->dns.name && strstr(*line, app->dns.name) && str_has_any_nocase(*line, words))
			return true;
	return false;
}

static void judge_no_recursors(const struct judge *judge)
{
	const struct app *app = judge->app;

	if (app->dns.path == DNS_ALL_FORWARDED) {
		step_set(judge, APP_FAILED, "the cluster DNS forwards to Consul, which has no recursors");
		step_cause(judge, "Names outside Kubernetes and Consul do not resolve. Forward only Consul's domain to "
		                  "Consul, or set recursors in Consul's configuration.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
		return;
	}
	step_set(judge, APP_FAILED, "the pod's resolver is Consul, which has no recursors");
	step_cause(judge, "Without recursors, Consul resolves only names in its own domain. Lookups of Kubernetes "
	                  "Services and external hosts fail.");
	if (!route_server(&app->dns.route, judge->state) || !app->dns.cluster_dns_ip) {
		step_cause(judge, "Configure the cluster DNS to forward Consul's domain, and remove the pod's "
		                  "dnsPolicy and dnsConfig.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
		next_edit(judge, NULL);
		return;
	}
	step_cause(judge,
	           "Configure the Consul servers to forward all other queries to the cluster DNS. Use the recursors "
	           "setting or the flag -recursor=%s.",
	           app->dns.cluster_dns_ip);
	if (judge->state->owner.kind != OWNER_NONE) {
		step_cause(judge, "Set it through %s.", judge->state->owner.title);
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
	} else if (statefulset_is_ours(&judge->state->set)) {
		step_cause(judge, "Add the setting under config in the values file.");
		step_next(judge, judge->servers, "kubectl consul deploy --show-values {set} > values.yaml");
		step_next(judge, judge->servers, "kubectl consul deploy --values values.yaml {set}");
	} else {
		_cleanup_free_ char *name = shell_quote(judge->state->set.name);

		step_next(judge, judge->servers, "kubectl edit %s/%s {namespace}",
		          kube_workload_word(judge->state->set.workload), name);
	}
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
		step_set(judge, APP_FAILED, "ACLs hide Consul's names from DNS");
		step_cause(judge,
		           "Even the built-in service \"consul\" does not resolve. DNS queries have no token, so the "
		           "anonymous token or the agent's DNS token must be allowed to read services and nodes.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
	} else {
		step_set(judge, log_has_failed_lookup(judge) ? APP_FAILED : APP_WARNING,
		         "Consul responds with NXDOMAIN for %s", dns->name ? dns->name : "its own service");
		step_cause(judge, "The name is not registered, or has no healthy instance.");
		step_next(judge, judge->servers, "kubectl consul exec {set} -- catalog services");
	}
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
	else if (dns->name)
		step_set(judge, APP_OK, "Consul resolves %s", dns->name);
	else
		step_set(judge, APP_OK, "the pod's queries reach Consul, which responds");
}

/*
 * Reports a cluster DNS that is not known to forward Consul's domain. The upstream resolver of the cluster DNS might
 * resolve that domain, so the step fails only if the log shows a failed lookup.
 */
static void judge_not_forwarded(const struct judge *judge)
{
	const struct app_dns *dns = &judge->app->dns;
	const bool has_failed = log_has_failed_lookup(judge);

	if (dns->knows_cluster_dns) {
		step_set(judge, has_failed ? APP_FAILED : APP_WARNING, "the cluster DNS does not forward %s to Consul",
		         dns->name);
		step_cause(judge,
		           "The configuration of the cluster DNS in kube-system has no rule for Consul's domain.");
	} else if (has_failed) {
		step_set(judge, APP_FAILED, "the log shows that %s does not resolve", dns->name);
		step_cause(judge, "The pod's resolver probably does not forward queries for Consul's domain to Consul. "
		                  "The resolver's configuration could not be read.");
	} else {
		step_set(judge, APP_NOT_CHECKED, "cannot determine how the pod's resolver handles %s", dns->name);
		return;
	}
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
	if (dns->has_answer) {
		judge_answer(judge);
	} else if (is_consul) {
		step_unread(judge, "a response from Consul's DNS port", &dns->err);
	} else if (dns->path == DNS_NAMESERVER) {
		step_set(judge, APP_NOT_CHECKED, "the pod's resolver %s is not a known Consul agent", route->host);
	} else if (!dns->name) {
		step_set(judge, APP_NOT_USED, "the pod's spec and log contain no Consul DNS name");
	} else if (dns->path == DNS_FORWARDED) {
		step_set(judge, log_has_failed_lookup(judge) ? APP_FAILED : APP_WARNING,
		         "the cluster DNS forwards Consul's domain to %s", route->host);
		step_cause(judge, "That is not a known address of this Consul cluster. It may be outdated, because a "
		                  "Service gets a new address when it is recreated.");
		step_next(judge, judge->servers, "kubectl consul client dns {set}");
	} else {
		judge_not_forwarded(judge);
	}
}
