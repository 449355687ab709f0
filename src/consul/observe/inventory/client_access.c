#include "consul/observe/inventory/client_access.h"

#include "consul/agent/dns.h"
#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "kube/objects/selector.h"
#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------ Services */

static bool selects_any(const cJSON *selector, const cJSON *pods)
{
	JSON_FOR_EACH (pod, json_get(pods, "items"))
		if (kube_labels_match(selector, json_at(pod, "metadata.labels")))
			return true;
	return false;
}

/*
 * Returns whether the Service seems intended for the servers. Such a Service has one of Consul's ports, and either a
 * name related to Consul or one of the servers' labels in its selector.
 */
static bool seems_meant(const cJSON *service, const cJSON *labels, const char *set_name)
{
	const cJSON *ports = json_at(service, "spec.ports"), *selector = json_at(service, "spec.selector");
	const char *name = json_string_at(service, "metadata.name");
	bool has_port = false, is_related = name && (strstr(name, "consul") || str_starts_with(name, set_name));

	JSON_FOR_EACH (item, ports)
		has_port |= port_is_consuls(json_int_at(item, "port", 0)) ||
		            port_is_consuls(json_int_at(item, "targetPort", 0));
	JSON_FOR_EACH (item, selector)
		is_related |= item->string && cJSON_Compare(item, json_get(labels, item->string), true);
	return has_port && is_related;
}

static void take_service(const cJSON *json, bool selects_servers, struct service_view *ret_service)
{
	const cJSON *ports = json_at(json, "spec.ports"), *selector = json_at(json, "spec.selector");
	_cleanup_strv_ struct strv pairs = STRV_INIT;

	JSON_FOR_EACH (item, selector)
		if (item->string && cJSON_IsString(item))
			strv_addf(&pairs, "%s=%s", item->string, item->valuestring);
	ret_service->name = xstrdup(json_string_at(json, "metadata.name"));
	ret_service->selector = strv_join(&pairs, ",", ",");
	ret_service->is_headless = str_equal(json_string_at(json, "spec.clusterIP"), "None");
	ret_service->selects_servers = selects_servers;
	JSON_FOR_EACH (item, ports) {
		const char *protocol = json_string_at(item, "protocol"), *name = json_string_at(item, "targetPort");
		int64_t port = json_int_at(item, "port", 0);

		if (!protocol || str_equal(protocol, "TCP"))
			*ARRAY_PUSH(ret_service->ports, ret_service->port_count) =
			    (struct service_port){ .port = port,
				                   .target = name ? 0 : json_int_at(item, "targetPort", port),
				                   .target_name = xstrdup_null(name) };
	}
}

void client_access_take_services(const cJSON *services, const cJSON *pods, const cJSON *labels,
                                 struct cluster_state *state)
{
	struct client_access *clients = &state->diagnostics.clients;
	const cJSON *items = json_get(services, "items");
	const char *governing = state->set.service_name;

	clients->lacks_governing = !str_is_empty(governing) && cJSON_IsArray(items) &&
	                           !kube_find_named(items, governing) &&
	                           str_is_empty(json_string_at(services, "metadata.continue"));
	JSON_FOR_EACH (service, items) {
		const cJSON *selector = json_at(service, "spec.selector");
		const char *name = json_string_at(service, "metadata.name");
		bool selects_servers = kube_labels_match(selector, labels);

		/* The endpoints of a Service without a selector are managed by the user. */
		if (!name || !selector || !selector->child)
			continue;
		if (selects_servers || (pods && !selects_any(selector, pods) &&
		                        (str_equal(name, governing) || seems_meant(service, labels, state->set.name))))
			take_service(service, selects_servers, ARRAY_PUSH(clients->services, clients->service_count));
	}
}

/* ----------------------------------------------------------------------------------------------- DNS */

int client_access_ask_dns(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const struct agent_network *network = leader ? &leader->view.self.network : NULL;
	struct client_access *clients = &state->diagnostics.clients;
	struct dns_answer answer;
	_cleanup_free_ char *name = NULL;
	int64_t port;

	replace_string(&clients->dns_name, NULL);
	replace_string(&clients->dns_server, NULL);
	err_release(&clients->dns_err);
	if (!network || !network->dns_address || !network->dns_domain)
		return 0;
	free(parse_split_address(network->dns_address, &port));
	name = xasprintf("consul.service.%s", network->dns_domain);
	if (port <= 0 || port > UINT16_MAX || !agent_dns_is_name(name))
		return 0;
	if (agent_dns_ask(client, state->namespace_name, leader->name, (uint16_t)port, name, deadline_ms, &answer,
	                  &clients->dns_err) < 0)
		return clients->dns_err.kind == ERR_INTERRUPTED ? err_move(err, &clients->dns_err) : 0;
	clients->dns_name = xstrndup(name, strlen(name) - str_ends_with(name, "."));
	clients->dns_server = xstrdup(leader->name);
	clients->dns_code = answer.code;
	return 0;
}
