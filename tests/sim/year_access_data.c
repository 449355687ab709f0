/* See year_access.h: Consul's ACL objects, and their forms in the plugin. */
#include <stdlib.h>

#include "util/clock.h"
#include "view.h"
#include "year_access.h"

#define EDITED_DESCRIPTION "ticket 4711"
#define METHOD             "k8s"

const char *const access_clients[ACCESS_CLIENTS] = { "token.ci", "token.alice", "app.web.shop" };

int64_t access_now(const struct year_access *access)
{
	return view_wall_s(access->model->now) + access->added_s;
}

bool access_is_valid_in(const struct year_access *access, const struct acl_data *data, int token)
{
	const int64_t expires_at = access->truth[token].expires_at;

	return data->tokens[token].exists && (expires_at == 0 || expires_at > access_now(access));
}

bool access_is_valid(const struct year_access *access, int token)
{
	return access_is_valid_in(access, &access->consul, token);
}

int access_find_secret(const struct year_access *access, const struct acl_data *data, int secret)
{
	for (int token = secret; token <= access->token_count; token++)
		if (access->truth[token].secret == secret && access_is_valid_in(access, data, token))
			return token;
	return 0;
}

struct grants access_grants(unsigned permissions)
{
	struct grants grants = { .is_read_only = permissions & READ_ONLY,
		                 .reads_all_keys = permissions & READS_ALL,
		                 .reads_servers = permissions & READS_SERVERS };

	if (permissions & READS_A)
		strv_add(&grants.of[GRANT_READ], "a/");
	if (permissions & READS_B)
		strv_add(&grants.of[GRANT_READ], "b/");
	if (permissions & WRITES_A)
		strv_add(&grants.of[GRANT_WRITE], "a/");
	if (permissions & LOCKS_C)
		strv_add(&grants.of[GRANT_LOCK], "c/");
	return grants;
}

unsigned access_permissions_of_grants(const struct grants *grants)
{
	return (strv_contains(&grants->of[GRANT_READ], "a/") ? READS_A : 0u) |
	       (strv_contains(&grants->of[GRANT_READ], "b/") ? READS_B : 0u) |
	       (grants->of[GRANT_WRITE].count > 0 ? WRITES_A : 0u) | (grants->of[GRANT_LOCK].count > 0 ? LOCKS_C : 0u) |
	       (grants->is_read_only ? READ_ONLY : 0u) | (grants->reads_all_keys ? READS_ALL : 0u) |
	       (grants->reads_servers ? READS_SERVERS : 0u) | (grants->of[GRANT_POLICY].count > 0 ? MANAGES : 0u);
}

int access_client_number(const char *key)
{
	for (int client = 0; client < ACCESS_CLIENTS; client++)
		if (str_equal(access_clients[client], key))
			return client;
	abort();
}

unsigned access_meaning(int client, unsigned given)
{
	if (!(given & READ_ONLY) || client == ACCESS_APPLICATION)
		return given;
	return given | READS_SERVERS | (given == READ_ONLY ? READS_ALL : 0u);
}

char *access_accessor(const struct year_access *access, int token)
{
	char *accessor;

	if (token == ANONYMOUS_TOKEN)
		return xstrdup(ACL_ANONYMOUS_TOKEN);
	accessor = xasprintf("%08d-0000-0000-0000-000000000000", token);
	if (access->truth[token].is_marked)
		client_accessor_mark(accessor,
		                     access->truth[token].is_foreign ? "uid-of-another-cluster" : ACCESS_INSTALLATION);
	return accessor;
}

char *access_secret_text(int secret)
{
	return secret == ANONYMOUS_TOKEN ? xstrdup("anonymous") : xasprintf("secret-%d", secret);
}

int access_token_number(const char *accessor)
{
	return str_equal(accessor, ACL_ANONYMOUS_TOKEN) ? ANONYMOUS_TOKEN : (int)strtol(accessor, NULL, 10);
}

/* ---------------------------------------------------------------------------------------------- changing */

void access_set_permissions(struct year_access *access, struct acl_data *data, int token, unsigned permissions)
{
	for (int bit = 0; bit < PERMISSIONS; bit++)
		if ((permissions >> bit & 1) && data->objects[bit] == 0)
			data->objects[bit] = ++access->object_count;
	data->tokens[token].exists = true;
	data->tokens[token].permissions = permissions;
	data->tokens[token].modify_index = ++data->index;
}

int access_create(struct year_access *access, struct acl_data *data, struct token_truth truth, unsigned permissions)
{
	const int token = ++access->token_count;

	if (token >= ACCESS_TOKENS_MAX)
		abort();
	access_set_permissions(access, data, token, permissions);
	truth.created_at = access_now(access);
	truth.create_index = data->index;
	if (truth.secret == 0)
		truth.secret = token;
	access->truth[token] = truth;
	return token;
}

void access_replace_data(struct year_access *access, const struct acl_data *data)
{
	const int64_t index = access->consul.index > data->index ? access->consul.index : data->index;

	access->consul = *data;
	access->consul.index = index + 1;
}

/* ---------------------------------------------------------------------------------------------- encoding */

static cJSON *build_policies(void)
{
	cJSON *json = cJSON_CreateObject();

	for (int bit = 0; bit < GRANTED_PERMISSIONS; bit++) {
		_cleanup_(grants_release) struct grants grants = access_grants(1u << bit);
		_cleanup_strv_ struct strv texts = STRV_INIT;
		_cleanup_free_ struct acl_grant *policy = grants_policies(&grants, &texts);

		json_set(json, policy->policy,
		         json_object("Name", json_string(policy->policy), "Rules", json_string(policy->rules), NULL));
	}
	return json;
}

static const cJSON *granted_policies(void)
{
	static cJSON *policies;

	if (!policies)
		policies = build_policies();
	return policies;
}

static const char *object_name(int bit)
{
	static const char *const others[] = { "kubectl-consul-probe", "operators", "global-management", "web" };

	if (bit >= GRANTED_PERMISSIONS)
		return others[bit - GRANTED_PERMISSIONS];
	return json_string_at(cJSON_GetArrayItem(granted_policies(), bit), "Name");
}

cJSON *access_policies(const struct year_access *access)
{
	cJSON *policies = cJSON_Duplicate(granted_policies(), true);

	for (int bit = 0; bit < GRANTED_PERMISSIONS; bit++)
		if (access->edited_policies >> bit & 1)
			json_set(json_member(policies, object_name(bit)), "Rules", json_string("acl = \"write\""));
	return policies;
}

unsigned access_permissions_of_token(const cJSON *token)
{
	unsigned permissions = 0;

	for (int bit = 0; bit < PERMISSIONS; bit++)
		if (json_find(json_get(token, 1u << bit == HAS_ROLE ? "Roles" : "Policies"), "Name", object_name(bit)))
			permissions |= 1u << bit;
	return permissions;
}

static enum acl_kind object_kind(int bit)
{
	return 1u << bit == HAS_ROLE ? ACL_KIND_ROLE : ACL_KIND_POLICY;
}

static cJSON *object_json(const struct acl_data *data, int bit)
{
	cJSON *id = 1u << bit == MANAGES ? json_string(ACL_MANAGEMENT_POLICY)
	                                 : json_stringf("%08d-1111-0000-0000-000000000000", data->objects[bit]);

	return json_object("ID", id, "Name", json_string(object_name(bit)), NULL);
}

static cJSON *links_json(const struct acl_data *data, unsigned permissions)
{
	cJSON *links = cJSON_CreateArray();

	for (int bit = 0; bit < PERMISSIONS; bit++)
		if (permissions >> bit & 1)
			cJSON_AddItemToArray(links, object_json(data, bit));
	return links;
}

static char *describe(const struct token_truth *truth, const struct acl_version *version)
{
	if (version->is_edited)
		return xstrdup(EDITED_DESCRIPTION);
	if (truth->client >= 0)
		return client_key_description(access_clients[truth->client]);
	return xstrdup(truth->client == OF_PROBE ? "the probe" CLIENT_DESCRIPTION_END : "");
}

cJSON *access_token_json(const struct year_access *access, const struct acl_data *data, int token)
{
	const struct token_truth *truth = &access->truth[token];
	const struct acl_version *version = &data->tokens[token];
	const bool has_identity = truth->client == ACCESS_APPLICATION && !version->lacks_identity;
	_cleanup_free_ char *accessor = access_accessor(access, token), *secret = access_secret_text(truth->secret);
	_cleanup_free_ char *description = describe(truth, version);
	_cleanup_free_ char *expires = truth->expires_at ? clock_format_rfc3339(truth->expires_at) : NULL;
	_cleanup_free_ char *created =
	    clock_format_rfc3339(token == ANONYMOUS_TOKEN ? data->began_at : truth->created_at);

	/* clang-format off */
	return json_object("AccessorID", json_string(accessor),
	                   "SecretID", json_string(secret),
	                   "Description", json_string(description),
	                   "AuthMethod", truth->client == OF_LOGIN ? json_string(METHOD) : NULL,
	                   "CreateIndex", json_int(truth->create_index),
	                   "ModifyIndex", json_int(version->modify_index),
	                   "CreateTime", json_string(created),
	                   "ExpirationTime", json_string(expires),
	                   "Policies", links_json(data, version->permissions & ~(unsigned)HAS_ROLE),
	                   "Roles", links_json(data, version->permissions & HAS_ROLE),
	                   "ServiceIdentities", has_identity ?
	                       json_array(json_object("ServiceName", json_string("web"), NULL)) : NULL,
	                   NULL);
	/* clang-format on */
}

/* Consul lists an expired token until it has been reaped. */
static bool is_listed(const struct year_access *access, const struct acl_data *data, int token)
{
	const int64_t expires_at = access->truth[token].expires_at;

	return data->tokens[token].exists && (expires_at == 0 || expires_at + 3600 > access_now(access));
}

cJSON *access_list(const struct year_access *access, const struct acl_data *data)
{
	cJSON *list = cJSON_CreateArray();

	for (int token = 1; token <= access->token_count; token++)
		if (access->truth[token].client >= 0 && is_listed(access, data, token))
			cJSON_AddItemToArray(list, access_token_json(access, data, token));
	return list;
}

/* Takes ownership of `json`. */
static void add_item(struct acl_set *set, enum acl_kind kind, cJSON *json)
{
	acl_set_add_listed(set, kind, json);
	cJSON_Delete(json);
}

void access_encode_set(const struct year_access *access, const struct acl_data *data, struct acl_set *ret)
{
	acl_set_release(ret);
	for (int token = 1; token <= access->token_count; token++)
		if (is_listed(access, data, token))
			add_item(ret, ACL_KIND_TOKEN, access_token_json(access, data, token));
	for (int bit = 0; bit < PERMISSIONS; bit++)
		if (data->objects[bit] != 0)
			add_item(ret, object_kind(bit), object_json(data, bit));
	if (data->has_method)
		add_item(ret, ACL_KIND_METHOD,
		         json_object("Name", json_string(METHOD), "Type", json_string("kubernetes"), NULL));
	acl_set_sort(ret);
}

/* ---------------------------------------------------------------------------------------------- decoding */

static const struct acl_item *find_object(struct year_access *access, const struct acl_set *set, int bit)
{
	const struct acl_list *list = &set->of[object_kind(bit)];
	const struct acl_item *found = NULL;

	ARRAY_FOR_EACH (item, list->items, list->count) {
		if (!str_equal(item->name, object_name(bit)))
			continue;
		if (found)
			rules_violation(access->rules, "unique", "the upload has two objects named %s", item->name);
		found = item;
	}
	return found;
}

static void decode_token(struct year_access *access, const struct acl_item *item, const struct acl_item *const *objects,
                         struct acl_data *data)
{
	const int token = access_token_number(item->id);
	struct acl_version *version = &data->tokens[token];

	if (access_find_secret(access, data, access->truth[token].secret) != 0)
		rules_violation(access->rules, "unique", "the upload has the secret of token %d twice", token);
	*version = (struct acl_version){ .exists = true,
		                         .is_edited = str_equal(item->name, EDITED_DESCRIPTION),
		                         .modify_index = item->index };
	if (token == ANONYMOUS_TOKEN)
		data->began_at = item->created_at;
	/* Consul ignores a link to an object that does not exist. */
	for (int bit = 0; bit < PERMISSIONS; bit++)
		if (objects[bit] &&
		    (strv_contains(&item->policies, objects[bit]->id) || strv_contains(&item->roles, objects[bit]->id)))
			version->permissions |= 1u << bit;
}

struct acl_data access_decode_set(struct year_access *access, const struct acl_set *set)
{
	struct acl_data data = { .has_method = set->of[ACL_KIND_METHOD].count > 0 };
	const struct acl_item *objects[PERMISSIONS];

	for (int bit = 0; bit < PERMISSIONS; bit++) {
		objects[bit] = find_object(access, set, bit);
		if (objects[bit])
			data.objects[bit] = 1u << bit == MANAGES ? 1 : (int)strtol(objects[bit]->id, NULL, 10);
	}
	ARRAY_FOR_EACH (item, set->of[ACL_KIND_TOKEN].items, set->of[ACL_KIND_TOKEN].count)
		decode_token(access, item, objects, &data);
	return data;
}
