#include "tasks/clients/list_json.h"

#include "consul/agent/acl_anonymous.h"
#include "consul/model/tokens/permissions.h"
#include "util/clock.h"

static cJSON *time_json(int64_t at)
{
	_cleanup_free_ char *text = at > 0 ? clock_format_rfc3339(at) : NULL;

	return json_string(text);
}

/* The policies are read by name, because clients share them, and old versions of Consul cannot expand a token. */
static cJSON *expand_token(const struct token_record *record, const cJSON *listed)
{
	cJSON *token = cJSON_Duplicate(listed, true);
	cJSON *expanded = cJSON_AddArrayToObject(token, "ExpandedPolicies");

	JSON_FOR_EACH (link, json_get(listed, "Policies"))
		cJSON_AddItemToArray(expanded,
		                     cJSON_Duplicate(token_record_policy(record, json_string_at(link, "Name")), true));
	return token;
}

/* ---------------------------------------------------------------------------------------------- clients */

static void add_summary(struct strv *summaries, const cJSON *listed, const struct token_record *record)
{
	_cleanup_json_secret_ cJSON *token = expand_token(record, listed);
	_cleanup_free_ char *summary = acl_summary(token);

	strv_add_once(summaries, summary);
}

static char *summarize(const struct client_entry *entry, const struct token_record *record)
{
	_cleanup_strv_ struct strv summaries = STRV_INIT;

	if (!entry->token)
		return NULL;
	add_summary(&summaries, entry->token, record);
	JSON_FOR_EACH (token, entry->tokens)
		if (token != entry->token)
			add_summary(&summaries, token, record);
	return strv_join(&summaries, "; another token: ", "; another token: ");
}

static const char *status_of_permissions(const struct permissions *permissions)
{
	if (permissions->unrecorded)
		return "extra-permissions";
	return permissions->edited_policies.count > 0 ? "policy-edited" : "ok";
}

static const char *status_of(const struct client_list *list, const struct client_entry *entry,
                             const struct permissions *permissions)
{
	static const char *const names[] = {
		"ok",      "secret-missing",      "token-missing",       "other-token", "not-checked",
		"expired", "revoked-token-valid", "permissions-missing", "copied",      "former-token"
	};
	_cleanup_free_ char *key = client_key(entry->kind, entry->name, entry->namespace_name);

	if (entry->status != CLIENT_REVIVED && token_record_newer(&list->record, key))
		return "record-outdated";
	if (entry->status != CLIENT_OK)
		return names[entry->status];
	if (permissions->unrecorded && err_is_set(&list->unread_record) && client_key_has_options(key))
		return names[CLIENT_NOT_CHECKED];
	return status_of_permissions(permissions);
}

static cJSON *describe_client(const struct client_list *list, const struct client_entry *entry)
{
	const struct client_parts client = { entry->kind, entry->name, entry->namespace_name, STRV_INIT };
	/* DNS uses the anonymous token, which is as old as the cluster. */
	const int64_t created_at = str_equal(entry->kind, "dns") ? 0 : json_time_at(entry->token, "CreateTime");
	const int64_t expires_at = entry->expired_at ? entry->expired_at : json_time_at(entry->token, "ExpirationTime");
	_cleanup_(permissions_release) struct permissions permissions = { 0 };
	_cleanup_free_ char *summary = summarize(entry, &list->record);
	cJSON *accessors = cJSON_CreateArray();

	JSON_FOR_EACH (token, entry->tokens) {
		const int64_t ends_at = json_time_at(token, "ExpirationTime");

		cJSON_AddItemToArray(accessors, json_string(json_string_at(token, "AccessorID")));
		if (ends_at == 0 || ends_at > list->record.now_s)
			permissions_add(&permissions, &list->record, &client, token);
	}
	/* clang-format off */
	return json_object(
		"kind", json_string(entry->kind),
		"name", json_string(entry->name),
		"namespace", json_string(entry->namespace_name),
		"status", json_string(status_of(list, entry, &permissions)),
		"permissions", json_string(summary),
		"access", entry->token ? permissions_json(&permissions) : NULL,
		"created", time_json(created_at ? created_at : json_time_at(entry->secret, "metadata.creationTimestamp")),
		"expires", time_json(expires_at),
		"secretName", json_string(entry->secret_name),
		"accessors", accessors,
		NULL);
	/* clang-format on */
}

/* ----------------------------------------------------------------------------- requests without a token */

/* Returns the anonymous token with all rules. Only the rules of its roles are not in the record yet. */
static int expand_anonymous(const struct client_list *list, cJSON **ret_token, struct err *err)
{
	const struct acl_caller *caller = list->client->caller;

	if (json_first(json_get(list->record.anonymous, "Roles")))
		return acl_anonymous_read(caller->client, caller->server, caller->access, caller->deadline_ms,
		                          ret_token, err);
	*ret_token = expand_token(&list->record, list->record.anonymous);
	return 0;
}

static cJSON *describe_open_access(const struct client_secret *client)
{
	const char *summary = "reads and writes all data, because ACLs are disabled";

	if (client->has_token)
		summary = "reads and writes all data that no rule denies, because the default policy is allow";
	return json_object("status", json_string("open"), "permissions", json_string(summary), "canWrite",
	                   json_bool(true), NULL);
}

static cJSON *describe_granted_access(const cJSON *token, const struct permissions *permissions)
{
	const struct fact can_write = acl_can_write(token);
	_cleanup_free_ char *summary = acl_summary(token);

	return json_object("status", json_string(status_of_permissions(permissions)), "permissions",
	                   json_string(summary), "canWrite",
	                   fact_is_unknown(can_write) ? NULL : json_bool(fact_is_yes(can_write)), NULL);
}

static int describe_anonymous(const struct client_list *list, cJSON **ret_json, struct err *err)
{
	const struct server *server = list->client->caller->server;
	const cJSON *listed = list->record.anonymous;
	_cleanup_(permissions_release) struct permissions permissions = { 0 };
	_cleanup_json_secret_ cJSON *token = NULL;

	permissions_add(&permissions, &list->record, &(struct client_parts){ .kind = "dns" }, listed);
	if (server && (!list->client->has_token || server->view.self.acls_allow == 1))
		*ret_json = describe_open_access(list->client);
	else if (!listed)
		*ret_json = json_object("status", json_string("not-checked"), NULL);
	else if (expand_anonymous(list, &token, err) == 0)
		*ret_json = describe_granted_access(token, &permissions);
	else
		return -1;
	json_set(*ret_json, "access", listed ? permissions_json(&permissions) : NULL);
	return 0;
}

/* --------------------------------------------------------------------------------------- others' tokens */

static bool is_management(const cJSON *token)
{
	return json_find(json_get(token, "Policies"), "ID", ACL_MANAGEMENT_POLICY) != NULL;
}

/*
 * Finds the management token in the servers' Secret by its secret. A description proves nothing: Consul describes the
 * token of a reset, and a token with the plugin's description can be a replaced one, or come from another cluster.
 * Leaves *ret_accessor NULL if the Secret cannot be read, and sets it to "" if Consul does not know the token.
 */
static int identify_management(struct client_list *list, char **ret_accessor, struct err *err)
{
	const struct acl_caller *caller = list->client->caller;
	const struct cluster_state *state = list->client->state;
	_cleanup_(access_release) struct access stored = { 0 };
	const struct access *access = caller->access->given ? &stored : caller->access;
	const cJSON *listed;

	if (caller->access->given && access_find_token(&stored, caller->client, state->namespace_name, &state->set,
	                                               &state->owner, caller->deadline_ms, err) < 0)
		return -1;
	if (err_is_set(&access->err) && access->err.kind != ERR_NOT_FOUND)
		strv_addf(&list->notes, "which management token the servers use: %s", access->err.message);
	if (!access->found)
		return 0;
	listed = json_find(list->record.tokens, "SecretID", access->found);
	if (listed)
		*ret_accessor = xstrdup(json_string_or(listed, "AccessorID", ""));
	else if (acl_token_find(caller, access->found, ret_accessor, err) < 0)
		return -1;
	if (!*ret_accessor)
		*ret_accessor = xstrdup("");
	return 0;
}

static bool is_of_servers(const cJSON *token, const char *management)
{
	const char *description = json_string_at(token, "Description");

	if (management && str_equal(json_string_at(token, "AccessorID"), management))
		return true;
	if (str_equal(description, "management token" CLIENT_DESCRIPTION_END))
		return !management;
	return str_equal(description, "readiness probe of the servers" CLIENT_DESCRIPTION_END) ||
	       str_equal(description, "the servers themselves" CLIENT_DESCRIPTION_END);
}

/* The policies are not read, because a tool such as Vault can create thousands of tokens. */
static void add_others(const struct client_list *list, const char *management, bool wants_management, cJSON *others)
{
	JSON_FOR_EACH (token, list->record.tokens) {
		const char *accessor = json_string_at(token, "AccessorID");
		_cleanup_free_ char *summary = NULL;

		if (is_management(token) != wants_management || is_of_servers(token, management) ||
		    client_list_has_token(list, token))
			continue;
		summary = acl_summary(token);
		cJSON_AddItemToArray(others,
		                     json_object("accessor", json_string(accessor), "description",
		                                 json_string(json_string_at(token, "Description")), "management",
		                                 json_bool(wants_management), "permissions", json_string(summary),
		                                 "created", time_json(json_time_at(token, "CreateTime")), "expires",
		                                 time_json(json_time_at(token, "ExpirationTime")), NULL));
	}
}

static int describe_others(struct client_list *list, cJSON *json, struct err *err)
{
	const int64_t logins = (int64_t)list->login_tokens;
	_cleanup_free_ char *management = NULL;
	cJSON *others;

	if (identify_management(list, &management, err) < 0)
		return -1;
	others = cJSON_AddArrayToObject(json, "others");
	add_others(list, management, true, others);
	add_others(list, management, false, others);
	json_set(json, "otherTokens", json_int(cJSON_GetArraySize(others) + logins));
	json_set(json, "loginTokens", json_int(logins));
	return 0;
}

static cJSON *describe_peer(const struct peering *peering, int64_t now)
{
	const bool is_active = peering->state == PEERING_ACTIVE;

	return json_object("name", json_string(peering->name), "id", json_string(peering->id), "state",
	                   json_string(peering_state_name(peering->state)), "connected",
	                   json_bool(peering_works(peering, now)), "role",
	                   json_string(peering->acceptor_id ? "dialer" : "acceptor"), "datacenter",
	                   json_string(peering->datacenter), "address", json_string(peering->address), "context",
	                   json_string(peering->peer_context), "namespace", json_string(peering->peer_namespace),
	                   "imported", is_active ? json_strings(&peering->imported) : NULL, "exported",
	                   is_active ? json_strings(&peering->exported) : NULL, NULL);
}

static void describe_peers(struct client_list *list, cJSON *json)
{
	const struct cluster_state *state = list->client->state;
	const struct datacenters *datacenters = &state->inventory.datacenters;
	cJSON *peers = datacenters->peerings.count > 0 ? cJSON_AddArrayToObject(json, "peers") : NULL;

	ARRAY_FOR_EACH (peering, datacenters->peerings.items, datacenters->peerings.count)
		cJSON_AddItemToArray(peers, describe_peer(peering, state->taken_at));
	if (err_is_set(&datacenters->peerings_err))
		strv_addf(&list->notes, "the peers: %s", datacenters->peerings_err.message);
}

int client_list_describe(struct client_list *list, cJSON **ret_json, struct err *err)
{
	const struct client_secret *client = list->client;
	_cleanup_json_ cJSON *json =
	    json_object("apiVersion", json_string("kubectl-consul/v1"), "kind", json_string("ClientList"), "acls",
	                client->caller->server ? json_bool(client->has_token) : NULL, NULL);
	cJSON *items = cJSON_AddArrayToObject(json, "items"), *anonymous = NULL;

	if (client_list_read_policies(list, NULL, err) < 0)
		return -1;
	ARRAY_FOR_EACH (entry, list->items, list->count)
		cJSON_AddItemToArray(items, describe_client(list, entry));
	if (describe_anonymous(list, &anonymous, err) < 0)
		return -1;
	json_set(json, "anonymous", anonymous);
	if (client->has_token && describe_others(list, json, err) < 0)
		return -1;
	describe_peers(list, json);
	json_set(json, "notChecked", json_strings(&list->notes));
	*ret_json = TAKE(json);
	return 0;
}
