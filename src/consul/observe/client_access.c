#include "consul/observe/client_access.h"

#include "consul/model/parse.h"
#include "consul/model/ports.h"
#include "kube/objects/selector.h"
#include "kube/stream/exchange.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"

/* ------------------------------------------------------------------------------------------ Services */

static bool selects_any(const cJSON *selector, const cJSON *pods)
{
	const cJSON *items = json_get(pods, "items");

	JSON_FOR_EACH (pod, items)
		if (kube_labels_match(selector, json_at(pod, "metadata.labels")))
			return true;
	return false;
}

/* It has one of Consul's ports, and Consul's name or one of the servers' labels. */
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

		/* Without a selector the user writes the endpoints. */
		if (!name || !selector || !selector->child)
			continue;
		if (selects_servers || (pods && !selects_any(selector, pods) &&
		                        (str_equal(name, governing) || seems_meant(service, labels, state->set.name))))
			take_service(service, selects_servers, ARRAY_PUSH(clients->services, clients->service_count));
	}
}

/* ----------------------------------------------------------------------------------------------- DNS */

/* RFC 1035, 4.1 and 4.2.2: over TCP a message follows its length, and has RCODE in its fourth byte. */
enum { LENGTH_BYTES = 2, HEADER_BYTES = 12, LABEL_MAX = 63, QUESTION_MAX = 255 };

/* For the SRV records of the name, which exist with IPv4 and IPv6. False: that is no name. */
static bool add_question(const char *name, struct buf *out)
{
	static const unsigned char header[LENGTH_BYTES + HEADER_BYTES] = { 0, 0, 'k', 'c', 0, 0, 0, 1 };
	static const unsigned char end[] = { 0, 0, 33, 0, 1 };
	int status = buf_add(out, header, sizeof(header));

	while (status == 0 && *name) {
		size_t length = strcspn(name, ".");
		unsigned char byte = (unsigned char)length;

		if (length == 0 || length > LABEL_MAX)
			return false;
		status = buf_add(out, &byte, 1) < 0 ? -1 : buf_add(out, name, length);
		name += length + (name[length] == '.');
	}
	if (status < 0 || buf_add(out, end, sizeof(end)) < 0)
		return false;
	out->data[1] = (char)(out->len - LENGTH_BYTES);
	return true;
}

int client_access_ask_dns(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	const struct agent_network *network = leader ? &leader->view.self.network : NULL;
	struct client_access *clients = &state->diagnostics.clients;
	_cleanup_buf_ struct buf question = BUF_INIT(QUESTION_MAX);
	unsigned char answer[LENGTH_BYTES + HEADER_BYTES] = { 0 };
	_cleanup_free_ char *name = NULL;
	int64_t port;

	replace_string(&clients->dns_name, NULL);
	replace_string(&clients->dns_server, NULL);
	err_release(&clients->dns_err);
	if (!network || !network->dns_address || !network->dns_domain)
		return 0;
	free(parse_split_address(network->dns_address, &port));
	name = xasprintf("consul.service.%s", network->dns_domain);
	if (port <= 0 || port > UINT16_MAX || !add_question(name, &question))
		return 0;
	if (kube_exchange(client,
	                  &(struct kube_exchange){ state->namespace_name, leader->name, (uint16_t)port, question.data,
	                                           question.len, answer, sizeof(answer) },
	                  deadline_ms, &clients->dns_err) < 0)
		return clients->dns_err.kind == ERR_INTERRUPTED ? err_move(err, &clients->dns_err) : 0;
	clients->dns_name = xstrndup(name, strlen(name) - str_ends_with(name, "."));
	clients->dns_server = xstrdup(leader->name);
	clients->dns_code = answer[LENGTH_BYTES + 3] & 0xf;
	return 0;
}
