/* See live.h: Consul's keys and catalog. */
#include "live.h"

#include <string.h>

#include "script.h"
#include "util/base64.h"
#include "util/json.h"

/* -------------------------------------------------------------------------------------------------- keys */

static void set_encoded(struct live *live, const char *key, const char *encoded)
{
	json_set(json_member(live->data, "keys"), key,
	         json_object("Key", json_string(key), "Value", json_string(encoded), "Flags", json_int(0),
	                     "ModifyIndex", live_next_index(live), NULL));
}

void live_set_key(struct live *live, const char *key, const char *value)
{
	_cleanup_free_ char *encoded = base64_encode(value, strlen(value));

	set_encoded(live, key, encoded);
}

static void answer_keys(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_free_ char *path = match_decode(request->path, strlen(request->path));
	const char *prefix = path + strlen("/v1/kv/");
	_cleanup_json_ cJSON *found = cJSON_CreateArray();

	live_answer_text(answer, 200, "true");
	if (str_equal(request->method, "PUT")) {
		live_set_key(live, prefix, request->body);
		return;
	}
	JSON_FOR_EACH (pair, json_get(live->data, "keys"))
		if (str_starts_with(pair->string, prefix))
			cJSON_AddItemToArray(found, strstr(request->query, "keys") ? json_string(pair->string)
			                                                           : cJSON_Duplicate(pair, true));
	if (str_equal(request->method, "DELETE")) {
		JSON_FOR_EACH (pair, found)
			json_set(json_member(live->data, "keys"), json_string_at(pair, "Key"), NULL);
	} else if (json_first(found)) {
		live_answer_json(answer, 200, TAKE(found));
	} else {
		live_answer_text(answer, 404, "");
	}
}

/* ----------------------------------------------------------------------------------------------- catalog */

static void remove_service(struct live *live, const char *node, const char *id)
{
	cJSON *services = json_member(json_member(json_member(live->data, "nodes"), node), "Services");

	strv_addf(&live->events, "deregistered %s", id);
	for (int i = cJSON_GetArraySize(services); i-- > 0;)
		if (str_equal(json_string_at(cJSON_GetArrayItem(services, i), "ID"), id))
			cJSON_DeleteItemFromArray(services, i);
}

static void remove_node(struct live *live, const char *node)
{
	strv_addf(&live->events, "deregistered %s", node);
	json_set(json_member(live->data, "nodes"), node, NULL);
}

static void deregister(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_json_ cJSON *body = cJSON_Parse(request->body);

	remove_node(live, json_string_at(body, "Node"));
	live_answer_text(answer, 200, "true");
}

/* No other client writes, so every check of an index succeeds. */
static void answer_transaction(struct live *live, const struct apiserver_request *request, struct http_answer *answer)
{
	_cleanup_json_ cJSON *operations = cJSON_Parse(request->body);

	JSON_FOR_EACH (operation, operations) {
		if (str_equal(json_string_at(operation, "KV.Verb"), "cas")) {
			strv_addf(&live->events, "overwrote the key %s", json_string_at(operation, "KV.Key"));
			set_encoded(live, json_string_at(operation, "KV.Key"), json_string_at(operation, "KV.Value"));
		} else if (json_get(operation, "Service")) {
			remove_service(live, json_string_at(operation, "Service.Node"),
			               json_string_at(operation, "Service.Service.ID"));
		} else if (json_get(operation, "Node")) {
			remove_node(live, json_string_at(operation, "Node.Node.Node"));
		}
	}
	live_answer_text(answer, 200, "{}");
}

/* Returns the nodes of the members, and the nodes that were registered directly. */
static cJSON *list_nodes(const struct live *live, size_t viewer)
{
	_cleanup_json_ cJSON *members = live_members(live, viewer);
	cJSON *nodes = cJSON_CreateArray();

	JSON_FOR_EACH (member, members) {
		const int64_t status = json_int_at(member, "Status", 0);
		cJSON *check;

		if (status == 3)
			continue;
		check = json_object("Node", json_copy_at(member, "Name"), "CheckID", json_string("serfHealth"),
		                    "Status", json_string(status == 1 ? "passing" : "critical"), NULL);
		cJSON_AddItemToArray(
		    nodes, json_object("Node", json_copy_at(member, "Name"), "ID", json_copy_at(member, "Tags.id"),
		                       "Address", json_copy_at(member, "Addr"), "Checks", json_array(check), NULL));
	}
	JSON_FOR_EACH (node, json_get(live->data, "nodes"))
		cJSON_AddItemToArray(nodes, cJSON_Duplicate(node, true));
	return nodes;
}

static cJSON *list_checks(const struct live *live, size_t viewer)
{
	_cleanup_json_ cJSON *nodes = list_nodes(live, viewer);
	cJSON *checks = cJSON_CreateArray();

	JSON_FOR_EACH (node, nodes)
		JSON_FOR_EACH (check, json_get(node, "Checks"))
			cJSON_AddItemToArray(checks, cJSON_Duplicate(check, true));
	return checks;
}

bool live_answer_data(struct live *live, size_t viewer, const struct apiserver_request *request,
                      struct http_answer *answer)
{
	const char *path = request->path;

	if (str_starts_with(path, "/v1/kv/"))
		answer_keys(live, request, answer);
	else if (str_equal(path, "/v1/txn"))
		answer_transaction(live, request, answer);
	else if (str_equal(path, "/v1/catalog/deregister"))
		deregister(live, request, answer);
	else if (str_equal(path, "/v1/snapshot"))
		live_answer_snapshot(live, request, answer);
	else if (str_starts_with(path, "/v1/catalog/node/") && !strstr(request->query, "stale"))
		live_answer_text(answer, 200, "null");
	else if (str_ends_with(path, "/nodes"))
		live_answer_json(answer, 200, list_nodes(live, viewer));
	else if (str_starts_with(path, "/v1/health/state/") && !str_ends_with(path, "/critical"))
		live_answer_json(answer, 200, list_checks(live, viewer));
	else if (str_starts_with(path, "/v1/catalog/service/") ||
	         str_is_one_of(path, WORDS("/v1/health/state/critical", "/v1/session/list", "/v1/query")))
		live_answer_text(answer, 200, "[]");
	else
		return false;
	return true;
}
