/* Follows an application's DNS queries to Consul, and sends such a query to the agent that would receive them. */
#include "consul/agent/dns.h"

#include "consul/model/app/dns_names.h"
#include "consul/model/parse.h"
#include "kube/objects/service_name.h"
#include "observer.h"
#include "util/json.h"

enum { DNS_PORT = 53 };

static char *find_name(const struct app *app, const char *domain)
{
	_cleanup_secret_ char *spec = json_text(json_get(app->pod, "spec"));
	char *name = app->settings.host ? dns_find_consul_name(app->settings.host, domain) : NULL;

	for (size_t i = app->log.count; i > 0 && !name; i--)
		if (app->log.lines[i - 1].words && !app->log.lines[i - 1].is_of_agent)
			name = dns_find_consul_name(app->log.lines[i - 1].words, domain);
	if (!name && spec)
		name = dns_find_consul_name(spec, domain);
	ARRAY_FOR_EACH (object, app->objects.items, app->objects.count)
		JSON_FOR_EACH (file, json_get(object->json, "data"))
			if (!name && str_equal(object->kind, "configmap") && cJSON_IsString(file))
				name = dns_find_consul_name(file->valuestring, domain);
	return name;
}

static void set_route(struct app_dns *dns, enum dns_path path, const char *address)
{
	const char *scheme = strstr(address, "://");

	dns->path = path;
	dns->route.protocol = "UDP";
	dns->route.host = parse_split_address(scheme ? scheme + strlen("://") : address, &dns->route.port);
	if (dns->route.port == 0)
		dns->route.port = DNS_PORT;
}

/*
 * Searches the cluster's DNS configuration for a forwarder to Consul. Reads the ConfigMaps of CoreDNS, of its
 * extensions on AKS and k3s, of NodeLocal DNSCache, and of kube-dns.
 */
static int read_cluster_dns(const struct app_observer *observer, const char *domain, struct err *err)
{
	static const char *const names[] = { "coredns", "coredns-custom", "node-local-dns", "kube-dns" };
	struct app_dns *dns = &observer->app->dns;
	_cleanup_batch_ struct kube_batch batch = APP_BATCH(observer->cluster);
	_cleanup_free_ char *of_domain = NULL, *of_root = NULL;
	_cleanup_service_name_ struct kube_service_name host =
	    kube_service_name_of(observer->app->route.host ? observer->app->route.host : "");
	bool has_gap = false, has_map = false;

	ARRAY_FOR_EACH (name, names, ARRAY_SIZE(names))
		kube_batch_get(&batch, kube_object_path(KUBE_CONFIGMAPS, "kube-system", *name));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	dns->has_other_domain = kube_service_name_has_other_domain(&host);
	ARRAY_FOR_EACH (call, batch.calls, batch.count) {
		const char *corefile = json_string_at((*call)->json, "data.Corefile");

		dns->has_other_domain &= !corefile || !host.domain || !strstr(corefile, host.domain);
		has_map |= (*call)->json != NULL;
		has_gap |= err_is_set(&(*call)->err) && (*call)->err.kind != ERR_NOT_FOUND;
		if (!of_domain)
			of_domain = dns_forwarder_of((*call)->json, domain);
		if (!of_root)
			of_root = dns_forwarder_of((*call)->json, ".");
	}
	if (of_domain || (has_map && !has_gap))
		dns->is_forwarded = fact_of(of_domain);
	if (of_domain)
		set_route(dns, DNS_FORWARDED, of_domain);
	else if (of_root && *of_root != '/')
		set_route(dns, DNS_ALL_FORWARDED, of_root);
	return 0;
}

static int read_cluster_dns_ip(const struct app_observer *observer, struct err *err)
{
	_cleanup_free_ char *path = kube_object_path(KUBE_SERVICES, "kube-system", "kube-dns");
	_cleanup_json_ cJSON *service = NULL;

	if (kube_get_optional(observer->cluster->client, path, cluster_deadline(observer->cluster, REQUEST_VERDICT),
	                      &service, err) < 0)
		return -1;
	observer->app->dns.cluster_dns_ip = xstrdup_null(json_string_at(service, "spec.clusterIP"));
	return 0;
}

static int ask_agent(const struct app_observer *observer, const char *domain, struct err *err)
{
	struct app_dns *dns = &observer->app->dns;
	const char *namespace_name = json_string_at(dns->route.pod, "metadata.namespace");
	const char *pod = json_string_at(dns->route.pod, "metadata.name");
	const int64_t deadline_ms = cluster_deadline(observer->cluster, REQUEST_VERDICT);
	_cleanup_free_ char *always = xasprintf("consul.service.%s", domain);
	const char *names[] = { always, dns->name ? dns->name : always };
	struct dns_answer answers[ARRAY_SIZE(names)];

	if (app_check_tunnels(observer, &dns->err) < 0)
		return 0;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (agent_dns_ask(observer->cluster->client, namespace_name, pod, (uint16_t)dns->route.target_port,
		                  names[i], deadline_ms, &answers[i], &dns->err) < 0)
			return dns->err.kind == ERR_INTERRUPTED ? err_move(err, &dns->err) : 0;
	dns->has_answer = true;
	dns->consul_code = answers[0].code;
	dns->has_recursors = answers[0].has_recursors;
	dns->code = answers[1].code;
	dns->is_empty = answers[1].is_empty;
	return 0;
}

int app_read_dns(const struct app_observer *observer, struct err *err)
{
	struct app *app = observer->app;
	struct app_dns *dns = &app->dns;
	const char *nameserver = cJSON_GetStringValue(json_first(json_at(app->pod, "spec.dnsConfig.nameservers")));
	_cleanup_free_ char *domain = route_consul_domain(observer->state);

	dns->name = find_name(app, domain);
	if (!str_equal(json_string_at(app->pod, "spec.dnsPolicy"), "None"))
		nameserver = NULL;
	if (nameserver && read_cluster_dns_ip(observer, err) < 0)
		return -1;
	/* With a transparent proxy, the sidecar resolves Consul's names, and the cluster DNS is the second resolver. */
	if (str_equal(nameserver, "127.0.0.1") && app_is_in_mesh(app)) {
		dns->uses_cluster_dns = true;
		return 0;
	}
	dns->uses_cluster_dns =
	    nameserver ? str_equal(nameserver, dns->cluster_dns_ip) : !route_uses_node_resolver(app->pod);
	if (nameserver && !dns->uses_cluster_dns)
		set_route(dns, DNS_NAMESERVER, nameserver);
	else if (dns->uses_cluster_dns && read_cluster_dns(observer, domain, err) < 0)
		return -1;
	if (dns->path == DNS_NOT_CONSUL || (dns->path == DNS_FORWARDED && !dns->name))
		return 0;
	if (app_follow_route(observer, &dns->route, err) < 0)
		return -1;
	if (!dns->route.pod || dns->route.target_port == 0)
		return 0;
	/* The chart's DNS proxy is not a member, but it is in the inventory. */
	if (!route_leads_to_member(&dns->route, observer->state) &&
	    !inventory_at(&observer->state->inventory, json_string_at(dns->route.pod, "status.podIP")))
		return 0;
	if (dns->path == DNS_NAMESERVER &&
	    app_read_namespace(observer, json_string_at(dns->route.pod, "metadata.namespace"), &dns->destination, err) <
	        0)
		return -1;
	return ask_agent(observer, domain, err);
}
