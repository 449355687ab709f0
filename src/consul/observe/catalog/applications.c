#include "consul/observe/catalog/applications.h"

#include "consul/agent/acl_rights.h"
#include "consul/observe/catalog/locks.h"
#include "util/format.h"
#include "util/json.h"

#define RIGHTS "read on all services, nodes and sessions"

enum { NAME_SHOWN_BYTES = 80 };

enum list { LIST_SERVICES, LIST_CHECKS, LIST_SESSIONS, LISTS };

static const struct {
	const char *what;
	const char *own_path;  /* The path of the agent's own list, or NULL if only the catalog has the list. */
	const char *node_path; /* The catalog path, to which the node name is appended. */
} lists[LISTS] = {
	[LIST_SERVICES] = { "list services", "/v1/agent/services", "/v1/catalog/node/" },
	[LIST_CHECKS] = { "list checks", "/v1/agent/checks", "/v1/health/node/" },
	[LIST_SESSIONS] = { "list sessions", NULL, "/v1/session/node/" },
};

/* Returns the server to query for the catalog. Returns NULL and sets reason if no server can be queried. */
static const struct server *find_source(const struct cluster_state *state, struct err *reason)
{
	const struct server *source = cluster_state_claimed_leader(state);

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->view.self_known && (!source || source->view.via != VIA_TUNNEL))
			source = server;
	if (source && source->view.via == VIA_TUNNEL)
		return source;
	err_set(reason, ERR_UNAVAILABLE, "no server responds through port forwarding");
	return NULL;
}

int applications_check_rights(struct kube_client *client, const struct access *access, const struct server *source,
                              const char *const *resources, int64_t deadline_ms, struct err *reason, struct err *err)
{
	_cleanup_free_ struct acl_right *rights = NULL;
	_cleanup_strv_ struct strv hidden = STRV_INIT;
	_cleanup_free_ char *text = NULL;
	size_t count = 0;

	if (source->view.self.acls_enabled != 1)
		return 0;
	for (; *resources; resources++)
		*ARRAY_PUSH(rights, count) = (struct acl_right){ *resources, "", "read", false };
	if (acl_rights_ask(client, source, access, NULL, rights, count, deadline_ms, reason) < 0)
		return reason->kind == ERR_INTERRUPTED ? err_move(err, reason) : 0;
	for (size_t i = 0; i < count; i++)
		if (!rights[i].is_granted)
			strv_addf(&hidden, "%ss", rights[i].resource);
	text = strv_join(&hidden, ", ", " and ");
	if (hidden.count > 0)
		err_set(reason, ERR_FORBIDDEN, "the ACL token is not allowed to read all %s", text);
	return 0;
}

/*
 * Returns the JSON response of `call`, or NULL if there is none. An error is stored in `reason`, unless `reason` is
 * already set.
 */
static cJSON *answer_of(const struct agent_call *call, const char *what, struct err *reason)
{
	_cleanup_err_ struct err failure = ERR_INIT;
	cJSON *json = NULL;

	if (agent_json(call, what, RIGHTS, &json, &failure) == 0 && call->is_filtered)
		err_set(&failure, ERR_FORBIDDEN, "ACLs hide some services, checks or sessions from the token");
	if (!err_is_set(reason))
		err_move(reason, &failure);
	return json;
}

static void add_name(struct strv *names, const char *name, const char *except)
{
	_cleanup_free_ char *shown = name ? str_visible(name, NAME_SHOWN_BYTES) : NULL;

	if (shown && !str_equal(name, except))
		strv_add_once(names, shown);
}

/* ------------------------------------------------------------------------------------- registrations */

/* A critical check without a service belongs to the node, and affects all its services. */
static bool is_healthy(const cJSON *service, const cJSON *checks)
{
	JSON_FOR_EACH (check, checks) {
		const char *id = json_string_at(check, "ServiceID");

		if (str_equal(json_string_at(check, "Status"), "critical") &&
		    (str_is_empty(id) || str_equal(id, json_string_at(service, "ID"))))
			return false;
	}
	return true;
}

/*
 * Decodes the lists of services, checks and sessions from `calls`, and stores them in `own`. Returns false if the
 * services were requested from the catalog, and the catalog does not contain the agent's node.
 */
static bool take_lists(const struct agent_call calls[LISTS], struct registrations *own)
{
	_cleanup_json_ cJSON *services = answer_of(&calls[LIST_SERVICES], lists[LIST_SERVICES].what, &own->err);
	_cleanup_json_ cJSON *checks = answer_of(&calls[LIST_CHECKS], lists[LIST_CHECKS].what, &own->err);
	_cleanup_json_ cJSON *sessions = answer_of(&calls[LIST_SESSIONS], lists[LIST_SESSIONS].what, &own->err);
	const bool is_catalog = !str_equal(calls[LIST_SERVICES].path, lists[LIST_SERVICES].own_path);

	JSON_FOR_EACH (service, is_catalog ? json_get(services, "Services") : services) {
		add_name(&own->services, json_string_at(service, "Service"), "consul");
		if (is_catalog && checks && is_healthy(service, checks))
			add_name(&own->healthy, json_string_at(service, "Service"), "consul");
	}
	JSON_FOR_EACH (check, checks)
		if (str_is_empty(json_string_at(check, "ServiceID")))
			add_name(&own->checks, json_string_at(check, "CheckID"), "serfHealth");
	JSON_FOR_EACH (session, sessions) {
		const char *id = json_string_at(session, "ID"), *name = json_string_at(session, "Name");

		if (!id)
			continue;
		strv_add(&own->session_ids, id);
		strv_take(&own->sessions, str_visible(str_is_empty(name) ? id : name, NAME_SHOWN_BYTES));
	}
	strv_sort(&own->services);
	strv_sort(&own->healthy);
	strv_sort(&own->checks);
	strv_sort(&own->sessions);
	strv_sort(&own->session_ids);
	return !is_catalog || !cJSON_IsNull(services);
}

/*
 * Returns a call that reads one of a node's lists, such as its services, from the catalog. The call's path is added to
 * `paths`, which owns it. The read allows stale data, so it works without a leader.
 */
static struct agent_call catalog_call(const struct server *asked, const char *node, enum list list, struct strv *paths)
{
	strv_take(paths, format_url(lists[list].node_path, node, "?stale"));
	return (struct agent_call)AGENT_CALL(.server = asked, .path = paths->items[paths->count - 1]);
}

static struct agent_call call_for(const struct server *server, const struct server *source, enum list list,
                                  bool of_catalog, struct strv *paths)
{
	const bool answers = !of_catalog && server->view.self_known && server->view.via == VIA_TUNNEL;

	if (answers && lists[list].own_path)
		return (struct agent_call)AGENT_CALL(.server = server, .path = lists[list].own_path);
	return catalog_call(answers ? server : source, server->view.self.name ? server->view.self.name : server->name,
	                    list, paths);
}

/*
 * Reads the registrations of the nodes in `query`, or of the state's servers if query->nodes is NULL. If no server can
 * be queried, or if the ACL token is not allowed to read everything, each result gets the reason.
 */
static int read_registrations(struct kube_client *client, const struct access *access,
                              const struct cluster_state *state, const struct node_query *query, bool of_catalog,
                              int64_t deadline_ms, struct err *err)
{
	const size_t count = query->count;
	_cleanup_free_ struct agent_call *calls = xcalloc(count * LISTS + 1, sizeof(*calls));
	_cleanup_strv_ struct strv paths = STRV_INIT;
	_cleanup_err_ struct err reason = ERR_INIT;
	const struct server *source = find_source(state, &reason);
	int status;

	if (source && applications_check_rights(client, access, source, WORDS("service", "node", "session"),
	                                        deadline_ms, &reason, err) < 0)
		return -1;
	for (size_t i = 0; err_is_set(&reason) && i < count; i++)
		err_copy(&query->results[i]->err, &reason);
	if (!source)
		return 0;
	for (size_t i = 0; i < count * LISTS; i++) {
		const enum list list = (enum list)(i % LISTS);

		if (query->nodes)
			calls[i] = catalog_call(source, query->nodes[i / LISTS], list, &paths);
		else
			calls[i] = call_for(&state->servers[i / LISTS], source, list, of_catalog, &paths);
	}
	status = agent_call_all(client, access, calls, count * LISTS, deadline_ms, err);
	for (size_t i = 0; status == 0 && i < count; i++)
		if (!take_lists(&calls[i * LISTS], query->results[i]) && !query->nodes &&
		    !err_is_set(&query->results[i]->err))
			err_set(&query->results[i]->err, ERR_UNAVAILABLE,
			        "the server was not queried directly, and Consul's catalog has no node with the "
			        "server's name");
	agent_calls_release(calls, count * LISTS);
	if (status < 0 || !query->wants_locks)
		return status;
	return locks_read(client, access, source, query->results, count, deadline_ms, err);
}

int applications_read(struct kube_client *client, const struct access *access, bool of_catalog,
                      struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_free_ struct registrations **results =
	    xcalloc(state->server_count + 1, sizeof(struct registrations *));
	const struct node_query query = { .results = results,
		                          .count = state->server_count,
		                          .wants_locks = !of_catalog };

	for (size_t i = 0; i < state->server_count; i++)
		results[i] = &state->servers[i].registrations;
	return read_registrations(client, access, state, &query, of_catalog, deadline_ms, err);
}

int applications_read_nodes(struct kube_client *client, const struct access *access, const struct cluster_state *state,
                            const struct node_query *query, int64_t deadline_ms, struct err *err)
{
	return read_registrations(client, access, state, query, true, deadline_ms, err);
}

/* ------------------------------------------------------------------------------------------- proxies */

/*
 * This function uses an internal endpoint, because the public list of services does not show their kinds, and cannot be
 * filtered before Consul 1.14.
 */
int applications_read_proxies(struct kube_client *client, const struct access *access, struct cluster_state *state,
                              int64_t deadline_ms, struct err *err)
{
	struct proxies *proxies = &state->proxies;
	const struct server *source = find_source(state, &proxies->err);
	_cleanup_agent_call_ struct agent_call call =
	    AGENT_CALL(.server = source, .path = "/v1/internal/ui/services?stale");
	_cleanup_json_ cJSON *services = NULL;

	if (!source || !source->view.self.has_mesh)
		return 0;
	if (applications_check_rights(client, access, source, WORDS("service", "node"), deadline_ms, &proxies->err,
	                              err) < 0 ||
	    agent_call_all(client, access, &call, 1, deadline_ms, err) < 0)
		return -1;
	services = answer_of(&call, lists[LIST_SERVICES].what, &proxies->err);
	JSON_FOR_EACH (service, services)
		if (!str_is_empty(json_string_at(service, "Kind")) && json_int_at(service, "InstanceCount", 1) > 0)
			add_name(&proxies->names, json_string_at(service, "Name"), NULL);
	strv_sort(&proxies->names);
	return 0;
}
