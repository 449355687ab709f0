#include "tasks/backup/restore/catalog_repair.h"

#include "consul/agent/http.h"
#include "consul/model/node_addresses.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define NODES_PATH      "/v1/catalog/nodes"
#define DEREGISTER_PATH "/v1/catalog/deregister"
#define REGISTER_PATH   "/v1/catalog/register"
#define SERF_CHECK      "serfHealth"
#define CHECKS_PATH     "/v1/health/state/passing?filter=CheckID%3D%3D" SERF_CHECK

/* Returns whether the pod of a client agent has the node's name, but neither of its addresses is the node's address. */
static bool is_replaced_by_pod(const cJSON *node, const struct inventory *inventory)
{
	const char *name = json_string_at(node, "Node"), *address = json_string_at(node, "Address");
	bool is_replaced = false;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != COMPONENT_AGENT || !fact_is_yes(workload->uses_servers))
			continue;
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
			if (!pod->ip || !str_equal(pod->member_name, name))
				continue;
			if (str_equal(pod->ip, address) || str_equal(pod->host_ip, address))
				return false;
			is_replaced = true;
		}
	}
	return is_replaced;
}

static bool is_taken(const cJSON *node, const struct agent_view *view, const struct inventory *inventory)
{
	const char *name = json_string_at(node, "Node"), *id = json_string_at(node, "ID");
	const struct member *member = name ? agent_view_member_by_name(view, name) : NULL;

	if (!name || str_is_empty(id))
		return false;
	if (!member)
		return view->members_known && is_replaced_by_pod(node, inventory);
	return member->status == MEMBER_ALIVE && !str_is_empty(member->id) && !str_equal_nocase(member->id, id);
}

int catalog_repair_find_taken(const char *nodes, size_t length, const struct agent_view *view,
                              const struct inventory *inventory, struct strv *ret_names, struct err *err)
{
	_cleanup_json_ cJSON *list = NULL;

	if (json_parse(nodes, length, &list, err) < 0)
		return err_wrap(err, "cannot parse the list of nodes in Consul's catalog");
	JSON_FOR_EACH (node, list)
		if (is_taken(node, view, inventory))
			strv_add(ret_names, json_string_at(node, "Node"));
	return 0;
}

/* Sends all items of `requests` through one tunnel. */
static int write_catalog(const struct acl_caller *caller, const char *path, const cJSON *requests, const char *what,
                         struct err *err)
{
	_cleanup_free_ struct agent_call *calls = xcalloc((size_t)cJSON_GetArraySize(requests) + 1, sizeof(*calls));
	_cleanup_strv_ struct strv bodies = STRV_INIT;
	int status;

	JSON_FOR_EACH (request, requests)
		strv_take(&bodies, json_text(request));
	for (size_t i = 0; i < bodies.count; i++)
		calls[i] = (struct agent_call){
			.server = caller->server, .method = KUBE_PUT, .path = path, .body = bodies.items[i]
		};
	if (bodies.count == 0)
		return 0;
	if (lease_check(&caller->lease, err) < 0)
		return -1;
	status = agent_call_all(caller->client, caller->access, calls, bodies.count, caller->deadline_ms, err);
	for (size_t i = 0; status == 0 && i < bodies.count; i++) {
		status = err_move(err, &calls[i].err);
		if (status == 0 && calls[i].http_status != 200)
			status = agent_refused(&calls[i], caller->server, what, "node:write", err);
	}
	agent_calls_release(calls, bodies.count);
	return status;
}

/* Removes outdated catalog nodes whose names are needed by live members, or by agents that have not joined yet. */
static int free_names(const struct acl_caller *caller, const struct inventory *inventory, struct strv *ret_names,
                      struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET, .path = NODES_PATH);
	_cleanup_json_ cJSON *requests = cJSON_CreateArray();

	if (agent_call(caller->client, caller->server, caller->access, &call, caller->deadline_ms, err) < 0)
		return -1;
	if (call.http_status != 200)
		return agent_refused(&call, caller->server, "list the nodes of the catalog", "node:read", err);
	if (catalog_repair_find_taken(buf_text(&call.answer), call.answer.len, &caller->server->view, inventory,
	                              ret_names, err) < 0)
		return -1;
	ARRAY_FOR_EACH (name, ret_names->items, ret_names->count)
		cJSON_AddItemToArray(requests, json_object("Node", json_string(*name), NULL));
	return write_catalog(caller, DEREGISTER_PATH, requests, "remove a node from the catalog", err);
}

cJSON *catalog_repair_registrations(const cJSON *checks, const struct agent_view *view, int64_t rpc_port)
{
	_cleanup_strv_ struct strv passing = STRV_INIT;
	cJSON *requests = cJSON_CreateArray();

	JSON_FOR_EACH (check, checks)
		if (str_equal(json_string_at(check, "CheckID"), SERF_CHECK) && json_string_at(check, "Node"))
			strv_add(&passing, json_string_at(check, "Node"));
	strv_sort(&passing);
	ARRAY_FOR_EACH (member, view->members, view->member_count) {
		if (member->status != MEMBER_ALIVE || str_is_empty(member->id) || strv_search(&passing, member->name))
			continue;
		/* clang-format off */
		cJSON_AddItemToArray(requests, json_object(
			"Node", json_string(member->name),
			"ID", json_string(member->id),
			"Address", json_string(member->address),
			"SkipNodeUpdate", cJSON_CreateTrue(),
			"Service", member->is_server ? json_object("Service", json_string("consul"), "Port", json_int(rpc_port), NULL) : NULL,
			"Check", json_object("CheckID", json_string(SERF_CHECK), "Name", json_string("Serf Health Status"),
					     "Status", json_string("passing"), NULL),
			NULL));
		/* clang-format on */
	}
	return requests;
}

static int register_members(const struct acl_caller *caller, int64_t rpc_port, struct err *err)
{
	_cleanup_agent_call_ struct agent_call list = AGENT_CALL(.method = KUBE_GET, .path = CHECKS_PATH);
	_cleanup_json_ cJSON *checks = NULL, *requests = NULL;

	if (agent_call(caller->client, caller->server, caller->access, &list, caller->deadline_ms, err) < 0 ||
	    agent_json(&list, "list the health checks", "node:read", &checks, err) < 0)
		return -1;
	requests = catalog_repair_registrations(checks, &caller->server->view, rpc_port);
	return write_catalog(caller, REGISTER_PATH, requests, "add a node to the catalog", err);
}

int catalog_repair(const struct acl_caller *caller, const struct cluster_state *state, const struct progress *progress,
                   struct err *err)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (free_names(caller, &state->inventory, &names, err) < 0)
		return -1;
	list = list_names(&names);
	if (names.count > 0)
		progress_notify(progress,
		                "removed outdated catalog entries for %s, so that the current members can register",
		                list);
	if (register_members(caller, node_addresses_ports_of(state->agent.container).rpc, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	progress_notify(progress, "Warning: creating a session or a lock may fail for up to a minute: %s",
	                err->message);
	err_release(err);
	return lease_check(&progress->lease, err);
}
