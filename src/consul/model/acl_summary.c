#include "consul/model/acl_summary.h"

#include "util/format.h"
#include "util/hcl.h"
#include "util/json.h"

enum { NAME_SHOWN_MAX = 80 };

/* If two rules have the same resource and name, Consul applies the higher level. */
enum level { READ, WRITE, DENY, LEVELS };
enum { KEY, SERVICE, NODE, SESSION, AGENT, EVENT, QUERY, INTENTIONS, ACL };

static const char *const verbs[LEVELS] = { "reads", "writes", "is denied" };

static const struct {
	const char *rule, *noun;
} resources[] = {
	[KEY] = { "key", "keys" },        [SERVICE] = { "service", "services" },
	[NODE] = { "node", "nodes" },     [SESSION] = { "session", "sessions" },
	[AGENT] = { "agent", "agents" },  [EVENT] = { "event", "events" },
	[QUERY] = { "query", "queries" }, [INTENTIONS] = { "intentions", "intentions" },
	[ACL] = { "acl", "ACLs" },        { "operator", "operator data" },
	{ "keyring", "gossip keys" },     { "mesh", "mesh settings" },
	{ "peering", "peerings" },
};

struct rules {
	struct strv names[ARRAY_SIZE(resources)][LEVELS]; /* A prefix ends with "*". */
	struct strv unknown;                              /* For example, "policy flags". */
	bool is_management;
};

static void rules_release(struct rules *rules)
{
	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		ARRAY_FOR_EACH (names, rules->names[i], LEVELS)
			strv_release(names);
	strv_release(&rules->unknown);
}

static bool add_rule(struct rules *rules, const char *resource, const char *name, const char *policy)
{
	enum level level = str_equal(policy, "write") ? WRITE : READ;

	if (!name || !policy || !str_is_one_of(policy, WORDS("read", "list", "write", "deny")))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		if (str_equal(resource, resources[i].rule)) {
			strv_add_once(&rules->names[i][str_equal(policy, "deny") ? DENY : level], name);
			return true;
		}
	return false;
}

/*
 * Adds the rules in `value`, and returns whether all of them are understood. The members are resources at the first
 * level, names at the second, and "policy" at the third. Each level can be wrapped in a list.
 */
static bool add_rules(struct rules *rules, const cJSON *value, const char *resource, const char *name)
{
	bool is_understood = cJSON_IsObject(value) || cJSON_IsArray(value);
	const bool is_prefix = resource && str_ends_with(resource, "_prefix");

	JSON_FOR_EACH (item, value) {
		_cleanup_free_ char *text = NULL;

		if (cJSON_IsArray(value)) {
			is_understood &= add_rules(rules, item, resource, name);
		} else if (!resource) {
			is_understood &= cJSON_IsString(item) ? add_rule(rules, item->string, "*", item->valuestring)
			                                      : add_rules(rules, item, item->string, NULL);
		} else if (!name) {
			/* Consul has no wildcards, so a name that ends with "*" must not be shown as a prefix. */
			text = xasprintf("%s%s", item->string, is_prefix ? "*" : "");
			is_understood &= !str_ends_with(item->string, "*") && add_rules(rules, item, resource, text);
		} else {
			text = xstrndup(resource, strlen(resource) - (is_prefix ? strlen("_prefix") : 0));
			is_understood &= add_rule(rules, str_equal(item->string, "policy") ? text : item->string, name,
			                          cJSON_GetStringValue(item));
		}
	}
	return is_understood;
}

static void add_unknown(struct rules *rules, const char *kind, const char *name)
{
	_cleanup_free_ char *text = xasprintf("%s %s", kind, name ? name : "without a name");

	strv_add_once(&rules->unknown, text);
}

/* A policy that is limited to some datacenters is only named, because it may not apply to this one. */
static void add_policy(struct rules *rules, const cJSON *policy)
{
	const char *text = json_string_at(policy, "Rules"), *name = json_string_at(policy, "Name");
	const bool is_identity = name && str_starts_with(name, "synthetic-policy-");
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_json_ cJSON *parsed = NULL;

	if (str_equal(json_string_at(policy, "ID"), ACL_MANAGEMENT_POLICY))
		rules->is_management = true;
	else if (!text || (!is_identity && json_first(json_get(policy, "Datacenters"))) ||
	         hcl_parse(text, strlen(text), &parsed, &invalid) < 0 || !add_rules(rules, parsed, NULL, NULL))
		add_unknown(rules, "policy", name);
}

/* Adds what ExpandedPolicies may not contain. `holder` is the token, or one of its roles. */
static void add_links(struct rules *rules, const cJSON *token, const cJSON *holder)
{
	JSON_FOR_EACH (link, json_get(holder, "Policies"))
		if (!json_find(json_get(token, "ExpandedPolicies"), "Name", json_string_at(link, "Name")))
			add_policy(rules, link);
	JSON_FOR_EACH (link, json_get(holder, "Roles"))
		if (!json_find(json_get(token, "ExpandedRoles"), "Name", json_string_at(link, "Name")))
			add_unknown(rules, "role", json_string_at(link, "Name"));
	JSON_FOR_EACH (link, json_get(holder, "ServiceIdentities"))
		add_rule(rules, "service", json_string_at(link, "ServiceName"), "write");
	JSON_FOR_EACH (link, json_get(holder, "NodeIdentities"))
		add_rule(rules, "node", json_string_at(link, "NodeName"), "write");
	JSON_FOR_EACH (link, json_get(holder, "TemplatedPolicies"))
		if (!str_equal(json_string_at(link, "TemplateName"), "builtin/service") ||
		    !add_rule(rules, "service", json_string_at(link, "TemplateVariables.Name"), "write"))
			add_unknown(rules, "templated policy", json_string_at(link, "TemplateName"));
}

static void add_token(struct rules *rules, const cJSON *token)
{
	JSON_FOR_EACH (policy, json_get(token, "ExpandedPolicies"))
		add_policy(rules, policy);
	add_links(rules, token, token);
	JSON_FOR_EACH (role, json_get(token, "ExpandedRoles"))
		add_links(rules, token, role);
}

static struct fact allows_write(const struct rules *rules)
{
	if (rules->is_management)
		return fact_of(true);
	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		ARRAY_FOR_EACH (name, rules->names[i][WRITE].items, rules->names[i][WRITE].count)
			if (!strv_contains(&rules->names[i][DENY], *name))
				return fact_of(true);
	return rules->unknown.count > 0 ? fact_unknown("some of its rules are unknown") : fact_of(false);
}

struct fact acl_can_write(const cJSON *token)
{
	_cleanup_(rules_release) struct rules rules = { 0 };

	add_token(&rules, token);
	return allows_write(&rules);
}

static void add_expanded_policy(struct rules *rules, const cJSON *token, const cJSON *link)
{
	const cJSON *policy = json_find(json_get(token, "ExpandedPolicies"), "Name", json_string_at(link, "Name"));

	add_policy(rules, policy ? policy : link);
}

struct fact acl_link_can_write(const cJSON *token, const char *member, const cJSON *link)
{
	const cJSON *role = json_find(json_get(token, "ExpandedRoles"), "Name", json_string_at(link, "Name"));
	_cleanup_(rules_release) struct rules rules = { 0 };

	if (str_equal(member, "Policies")) {
		add_expanded_policy(&rules, token, link);
	} else if (role) {
		JSON_FOR_EACH (policy, json_get(role, "Policies"))
			add_expanded_policy(&rules, token, policy);
		add_links(&rules, token, role);
	} else {
		add_unknown(&rules, "role", json_string_at(link, "Name"));
	}
	return allows_write(&rules);
}

static bool is_omitted(const struct rules *rules, size_t resource, size_t level, const char *name)
{
	const struct strv *services = &rules->names[SERVICE][WRITE];
	_cleanup_free_ char *service = NULL;

	for (size_t higher = level + 1; higher < LEVELS; higher++)
		if (strv_contains(&rules->names[resource][higher], name))
			return true;
	if (level == READ)
		return (resource == SERVICE || resource == NODE) && services->count > 0;
	if (resource != SERVICE || level != WRITE || !str_ends_with(name, "-sidecar-proxy"))
		return false;
	service = xstrndup(name, strlen(name) - strlen("-sidecar-proxy"));
	return strv_contains(services, service);
}

/* A prefix that ends with a slash is shown without "*", and an exact name that ends with a slash is marked. */
static char *shown_name(const char *name)
{
	_cleanup_free_ char *plain = xstrndup(name, strlen(name) - str_ends_with(name, "/*"));
	_cleanup_free_ char *visible = str_visible(plain, NAME_SHOWN_MAX);
	const char *quote = !*plain || strpbrk(plain, " ,;") ? "\"" : "";

	return xasprintf("%s%s%s%s", quote, visible, quote, str_ends_with(name, "/") ? " (this name only)" : "");
}

/* Returns a new string such as "keys shop/ and web/", or NULL if there is no rule to show. */
static char *objects_of(const struct rules *rules, size_t resource, size_t level)
{
	const struct strv *names = &rules->names[resource][level];
	_cleanup_strv_ struct strv shown = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	bool has_prefix = false;

	ARRAY_FOR_EACH (name, names->items, names->count)
		if (!is_omitted(rules, resource, level, *name)) {
			strv_take(&shown, shown_name(*name));
			has_prefix |= str_ends_with(*name, "*");
		}
	if (shown.count == 0)
		return NULL;
	if (strv_contains(&shown, "*"))
		return xasprintf("%s%s", resource <= NODE ? "all " : "", resources[resource].noun);
	if (resource > NODE)
		return xasprintf("some %s", resources[resource].noun);
	strv_sort(&shown);
	list = list_names(&shown);
	return xasprintf("%s %s", has_prefix || shown.count > 1 ? resources[resource].noun : resources[resource].rule,
	                 list);
}

/* Adds one phrase for each level, which covers the resources from `first` to `last`. */
static void add_phrases(const struct rules *rules, size_t first, size_t last, struct strv *phrases)
{
	for (size_t level = 0; level < LEVELS; level++) {
		_cleanup_strv_ struct strv objects = STRV_INIT;
		_cleanup_free_ char *list = NULL;

		for (size_t resource = first; resource <= last; resource++) {
			char *text = objects_of(rules, resource, level);

			if (text)
				strv_take(&objects, text);
		}
		list = strv_join(&objects, ", ", " and ");
		if (objects.count > 0)
			strv_addf(phrases, "%s %s", first == SERVICE && level == WRITE ? "registers" : verbs[level],
			          list);
	}
}

char *acl_summary(const cJSON *token)
{
	const bool allows = str_equal(json_string_at(token, "AgentACLDefaultPolicy"), "allow");
	_cleanup_(rules_release) struct rules rules = { 0 };
	_cleanup_strv_ struct strv phrases = STRV_INIT;
	_cleanup_free_ char *unknown = NULL, *text = NULL;

	add_token(&rules, token);
	if (rules.is_management)
		strv_add(&phrases, "full access (management token)");
	else if (strv_contains(&rules.names[ACL][WRITE], "*") && rules.names[ACL][DENY].count == 0)
		strv_add(&phrases, "reads all data through snapshots");
	add_phrases(&rules, KEY, KEY, &phrases);
	if (phrases.count == 0 && rules.unknown.count == 0 && !allows)
		strv_add(&phrases, "no access to keys");
	add_phrases(&rules, SERVICE, NODE, &phrases);
	add_phrases(&rules, NODE + 1, ARRAY_SIZE(resources) - 1, &phrases);
	unknown = list_names(&rules.unknown);
	if (rules.unknown.count > 0)
		strv_addf(&phrases, "has %s", unknown);
	if (allows)
		strv_add(&phrases, "the default policy is allow");
	text = strv_join(&phrases, "; ", "; ");
	return str_visible(text, 0);
}
