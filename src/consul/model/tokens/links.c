#include "consul/model/tokens/links.h"

#include "consul/model/tls/client_copy.h"
#include "consul/model/tokens/client_key.h"

#define POLICY "policy"

enum { LINK_SHOWN_MAX = 200 };
enum { POLICY_LINK, SERVICE_LINK };

/* Source: Consul's api-docs acl/tokens. Templated policies exist since Consul 1.17. */
static const struct link_kind {
	const char *list, *noun, *name;
} kinds[] = {
	[POLICY_LINK] = { "Policies", POLICY, "Name" },
	[SERVICE_LINK] = { "ServiceIdentities", "service identity", "ServiceName" },
	{ "Roles", "role", "Name" },
	{ "NodeIdentities", "node identity", "NodeName" },
	{ "TemplatedPolicies", "templated policy", "TemplateName" },
};

const struct acl_grant links_prometheus_policy = {
	.policy = "kubectl-consul-prometheus",
	.rules = "agent_prefix \"\" { policy = \"read\" }",
};

/*
 * The rules omit "acl", which lists tokens, and "agent", which reads the servers' logs and settings. They also omit
 * "operator", which could read the private key of the mesh CA before Consul 1.8.6 (CVE-2020-28053).
 */
const struct acl_grant links_ui_policy = {
	.policy = "kubectl-consul-ui",
	.rules = "service_prefix \"\" { policy = \"read\" }\n"
	         "node_prefix \"\" { policy = \"read\" }\n"
	         "key_prefix \"\" { policy = \"read\" }\n"
	         "session_prefix \"\" { policy = \"read\" }",
};

const struct acl_grant links_dns_policy = {
	.policy = CLIENT_DNS_POLICY,
	.rules = "node_prefix \"\" { policy = \"read\" }\nservice_prefix \"\" { policy = \"read\" }",
};

static char *name_of(const struct link_kind *kind, const cJSON *link)
{
	const char *variable = json_string_at(link, "TemplateVariables.Name");
	struct buf name = BUF_TEXT;

	buf_addf(&name, "%s %s", kind->noun, json_string_or(link, kind->name, json_string_or(link, "ID", "")));
	if (variable)
		buf_addf(&name, " for %s", variable);
	JSON_FOR_EACH (datacenter, json_get(link, "Datacenters"))
		if (cJSON_IsString(datacenter))
			buf_addf(&name, " in %s", datacenter->valuestring);
	return buf_detach(&name);
}

void links_list(const cJSON *token, struct strv *ret_names)
{
	ARRAY_FOR_EACH (kind, kinds, ARRAY_SIZE(kinds))
		JSON_FOR_EACH (link, json_get(token, kind->list))
			strv_take(ret_names, name_of(kind, link));
}

void links_list_surplus(const cJSON *token, const struct links *wanted, struct strv *ret_names)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	links_list(token, &names);
	strv_add_except(ret_names, &names, &wanted->names);
}

char *links_name_of_policy(const char *policy)
{
	return xasprintf(POLICY " %s", policy);
}

const char *links_policy_of(const char *name)
{
	return str_starts_with(name, POLICY " ") ? name + strlen(POLICY " ") : NULL;
}

/* ------------------------------------------------------------------------------------------ wanted links */

void links_release(struct links *links)
{
	cJSON_Delete(links->token);
	cJSON_Delete(links->rules);
	strv_release(&links->names);
	*links = (struct links){ 0 };
}

/* Takes ownership of `link`. */
static void attach(cJSON *token, const char *list, cJSON *link)
{
	if (!cJSON_IsArray(json_get(token, list)))
		json_set(token, list, cJSON_CreateArray());
	cJSON_AddItemToArray(json_member(token, list), link);
}

static void add_link(struct links *links, const struct link_kind *kind, const char *name)
{
	cJSON *link = json_object(kind->name, json_string(name), NULL);

	if (!links->token) {
		links->token = cJSON_CreateObject();
		links->rules = cJSON_CreateObject();
	}
	strv_take(&links->names, name_of(kind, link));
	attach(links->token, kind->list, link);
}

void links_add_policy(struct links *links, const struct acl_grant *policy)
{
	add_link(links, &kinds[POLICY_LINK], policy->policy);
	json_set(links->rules, policy->policy, json_string(policy->rules));
}

struct links links_of_client(const char *client, const struct grants *grants)
{
	_cleanup_(client_parts_release) struct client_parts parts = client_key_split(client);
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ struct acl_grant *policies = grants_policies(grants, &texts);
	struct links links = { 0 };

	if (str_equal(parts.kind, "prometheus"))
		links_add_policy(&links, &links_prometheus_policy);
	if (client_key_is_ui(client))
		links_add_policy(&links, &links_ui_policy);
	ARRAY_FOR_EACH (policy, policies, grants_count(grants))
		links_add_policy(&links, policy);
	if (str_equal(parts.kind, "app") && !grants->is_read_only)
		add_link(&links, &kinds[SERVICE_LINK], parts.name);
	return links;
}

/* ------------------------------------------------------------------------------------------------- edits */

void token_edit_release(struct token_edit *edit)
{
	free(edit->client);
	json_free_secret(edit->token);
	cJSON_Delete(edit->rules);
	strv_release(&edit->added);
	strv_release(&edit->removed);
	err_release(&edit->err);
	*edit = (struct token_edit){ 0 };
}

static void remove_links(struct token_edit *edit, const struct link_kind *kind, const struct strv *unwanted)
{
	cJSON *list = json_member(edit->token, kind->list), *next;

	for (cJSON *link = list ? list->child : NULL; link; link = next) {
		_cleanup_free_ char *name = name_of(kind, link);

		next = link->next;
		if (!strv_contains(unwanted, name))
			continue;
		strv_add_once(&edit->removed, name);
		cJSON_Delete(cJSON_DetachItemViaPointer(list, link));
	}
}

static void add_links(struct token_edit *edit, const struct link_kind *kind, const struct links *wanted,
                      const struct strv *present)
{
	JSON_FOR_EACH (link, json_get(wanted->token, kind->list)) {
		_cleanup_free_ char *name = name_of(kind, link);
		const char *policy = links_policy_of(name);

		if (strv_contains(present, name))
			continue;
		strv_add(&edit->added, name);
		attach(edit->token, kind->list, cJSON_Duplicate(link, true));
		if (policy)
			json_set(edit->rules, policy, cJSON_Duplicate(json_get(wanted->rules, policy), true));
	}
}

struct token_edit token_edit_of(const cJSON *token, const struct links *wanted, const struct strv *unwanted)
{
	struct token_edit edit = { .token = cJSON_Duplicate(token, true), .rules = cJSON_CreateObject() };
	_cleanup_strv_ struct strv present = STRV_INIT;

	json_free_secret(cJSON_DetachItemFromObjectCaseSensitive(edit.token, "SecretID"));
	links_list(token, &present);
	ARRAY_FOR_EACH (kind, kinds, ARRAY_SIZE(kinds)) {
		if (unwanted)
			remove_links(&edit, kind, unwanted);
		if (wanted)
			add_links(&edit, kind, wanted, &present);
	}
	return edit;
}

static char *describe_grants(const struct grants *grants, const char *name)
{
	static const char *const phrases[] = { "read access to", "write access to", "locks and write access to" };

	if (grants->is_read_only)
		return xstrdup("read access to all services and nodes");
	if (grants->reads_all_keys)
		return xstrdup("read access to all keys");
	if (grants->reads_servers)
		return xstrdup("read access to Raft, and to the agents' metrics, settings and logs");
	for (size_t i = 0; i < ARRAY_SIZE(phrases); i++)
		if (grants->of[i].count > 0)
			return xasprintf("%s %s", phrases[i], grants->of[i].items[0]);
	return xstrdup(name);
}

static bool is_unedited(const struct acl_grant *policy, const char *name, const char *rules)
{
	return str_equal(links_policy_of(name), policy->policy) && str_equal(rules, policy->rules);
}

char *links_describe(const char *name, const char *rules)
{
	_cleanup_(grants_release) struct grants grants = { 0 };
	_cleanup_free_ char *phrase = NULL;

	if (is_unedited(&links_dns_policy, name, rules))
		return xstrdup("read access to all services and nodes, for DNS");
	if (is_unedited(&links_prometheus_policy, name, rules))
		return xstrdup("read access to the agents' metrics, settings and logs");
	if (links_policy_of(name))
		grants_add_policy(&grants, links_policy_of(name), rules);
	phrase = describe_grants(&grants, name);
	return str_visible(phrase, LINK_SHOWN_MAX);
}
