#include "consul/model/tokens/permissions.h"

#include "consul/model/tokens/own_policies.h"

/* What the plugin has given to one client. */
struct expectation {
	struct strv policies;
	bool has_unknown_options;
	const char *service, *node; /* The names of the client's identities, or NULL. */
};

static void expectation_release(struct expectation *expected)
{
	strv_release(&expected->policies);
}

static void expect_options(const char *options, const struct client_parts *client, struct expectation *expected)
{
	_cleanup_(grants_release) struct grants recorded = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ struct acl_grant *policies = NULL;

	expected->has_unknown_options = !options || grants_decode(&recorded, options, &damaged) < 0;
	if (expected->has_unknown_options)
		grants_release(&recorded);
	policies = grants_policies(&recorded, &texts);
	ARRAY_FOR_EACH (policy, policies, grants_count(&recorded))
		strv_add(&expected->policies, policy->policy);
	if (str_equal(client->kind, "app") && !recorded.is_read_only)
		expected->service = client->name;
}

static struct expectation expectation_of(const struct token_record *record, const struct client_parts *client)
{
	const struct acl_grant *own = own_policy_of(client->kind);
	_cleanup_free_ char *key = client_key(client->kind, client->name, client->namespace_name);
	struct expectation expected = { 0 };

	if (own)
		strv_add(&expected.policies, own->policy);
	else
		expect_options(token_record_options(record, key), client, &expected);
	if (str_equal(client->kind, "machine"))
		expected.service = expected.node = client->name;
	return expected;
}

static void add_unrecorded(struct permissions *permissions, const char *type, const char *name)
{
	JSON_FOR_EACH (item, permissions->unrecorded)
		if (str_equal(json_string_at(item, "type"), type) && str_equal(json_string_at(item, "name"), name))
			return;
	if (!permissions->unrecorded)
		permissions->unrecorded = cJSON_CreateArray();
	cJSON_AddItemToArray(permissions->unrecorded,
	                     json_object("type", json_string(type), "name", json_string(name), NULL));
}

/* Consul finds a policy by its name in any case, so the recorded name can be spelled differently. */
static bool is_expected(const struct expectation *expected, const char *name)
{
	ARRAY_FOR_EACH (policy, expected->policies.items, expected->policies.count)
		if (str_equal_nocase(*policy, name))
			return true;
	return false;
}

static void add_policy(struct permissions *permissions, const struct expectation *expected, const char *name,
                       const cJSON *policy)
{
	_cleanup_(grants_release) struct grants option = { 0 };
	const bool is_edited = own_policy_is_edited(name, policy);
	bool is_own_option;

	if (is_edited) {
		strv_add_once(&permissions->edited_policies, name);
		strv_add(&option.of[GRANT_POLICY], name);
	} else {
		grants_add_policy(&option, name, json_string_at(policy, "Rules"));
	}
	grants_add(&permissions->grants, &option, NULL);
	is_own_option = is_edited || option.of[GRANT_POLICY].count == 0;
	if (!is_expected(expected, name) && !(expected->has_unknown_options && is_own_option))
		add_unrecorded(permissions, "policy", name);
}

void permissions_add(struct permissions *permissions, const struct token_record *record,
                     const struct client_parts *client, const cJSON *token)
{
	_cleanup_(expectation_release) struct expectation expected = expectation_of(record, client);
	const struct {
		const char *list, *member, *type, *expected;
		struct strv *names;
	} links[] = {
		{ "Roles", "Name", "role", NULL, &permissions->roles },
		{ "ServiceIdentities", "ServiceName", "service-identity", expected.service, &permissions->services },
		{ "NodeIdentities", "NodeName", "node-identity", expected.node, &permissions->nodes },
		{ "TemplatedPolicies", "TemplateName", "templated-policy", NULL, &permissions->templates },
	};

	JSON_FOR_EACH (link, json_get(token, "Policies")) {
		const char *name = json_string_or(link, "Name", json_string_or(link, "ID", ""));

		add_policy(permissions, &expected, name, token_record_policy(record, name));
	}
	ARRAY_FOR_EACH (kind, links, ARRAY_SIZE(links))
		JSON_FOR_EACH (link, json_get(token, kind->list)) {
			const char *name = json_string_or(link, kind->member, "");

			strv_add_once(kind->names, name);
			if (!str_equal(name, kind->expected))
				add_unrecorded(permissions, kind->type, name);
		}
}

cJSON *permissions_json(const struct permissions *permissions)
{
	const struct grants *grants = &permissions->grants;
	const cJSON *unrecorded = permissions->unrecorded;

	/* clang-format off */
	return json_object("read", json_strings(&grants->of[GRANT_READ]),
	                   "write", json_strings(&grants->of[GRANT_WRITE]),
	                   "lock", json_strings(&grants->of[GRANT_LOCK]),
	                   "policies", json_strings(&grants->of[GRANT_POLICY]),
	                   "readOnly", json_bool(grants->is_read_only),
	                   "readsAllKeys", json_bool(grants->reads_all_keys),
	                   "readsServers", json_bool(grants->reads_servers),
	                   "roles", json_strings(&permissions->roles),
	                   "serviceIdentities", json_strings(&permissions->services),
	                   "nodeIdentities", json_strings(&permissions->nodes),
	                   "templatedPolicies", json_strings(&permissions->templates),
	                   "editedPolicies", json_strings(&permissions->edited_policies),
	                   "unrecorded", unrecorded ? cJSON_Duplicate(unrecorded, true) : cJSON_CreateArray(),
	                   NULL);
	/* clang-format on */
}

void permissions_release(struct permissions *permissions)
{
	grants_release(&permissions->grants);
	strv_release(&permissions->roles);
	strv_release(&permissions->services);
	strv_release(&permissions->nodes);
	strv_release(&permissions->templates);
	strv_release(&permissions->edited_policies);
	cJSON_Delete(permissions->unrecorded);
	*permissions = (struct permissions){ 0 };
}
