#include "consul/model/tokens/grants.h"

#include <zlib.h>

#include "util/buf.h"
#include "util/format.h"
#include "util/hcl.h"
#include "util/json.h"

#define ALPHANUMERIC   "abcdefghijklmnopqrstuvwxyz0123456789"
#define POLICY_LETTERS ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_"

/*
 * A lock needs sessions on all nodes, because a session belongs to the node of whichever agent creates it. It also
 * needs agent:read, because `consul lock` first queries the agent for its node name.
 */
#define LOCK_RULES "\nsession_prefix \"\" { policy = \"write\" }\nagent_prefix \"\" { policy = \"read\" }"

enum { PREFIX_IN_NAME_MAX = 60, NAME_LENGTH_MAX = 63 };

/* "list" is read access that also allows recursive reads if the servers have enable_key_list_policy. */
static const struct {
	const char *name, *policy, *access;
} options[GRANT_OPTIONS] = {
	[GRANT_READ] = { "read-prefix", "read", "list" },
	[GRANT_WRITE] = { "write-prefix", "write", "write" },
	[GRANT_LOCK] = { "key-prefix", "keys", "write" },
	[GRANT_POLICY] = { .name = "policy" },
};

static const struct acl_grant read_catalog = {
	.policy = GRANTS_READ_ONLY_POLICY,
	.rules = "service_prefix \"\" { policy = \"read\" }\nnode_prefix \"\" { policy = \"read\" }",
};
static const struct acl_grant read_all_keys = {
	.policy = "kubectl-consul-read-only-keys",
	.rules = "key_prefix \"\" { policy = \"list\" }",
};
static const struct acl_grant read_servers = {
	.policy = "kubectl-consul-read-only-servers",
	.rules = "agent_prefix \"\" { policy = \"read\" }\noperator = \"read\"",
};

void grants_release(struct grants *grants)
{
	ARRAY_FOR_EACH (values, grants->of, GRANT_OPTIONS)
		strv_release(values);
	strv_release(&grants->withdrawn);
	*grants = (struct grants){ 0 };
}

size_t grants_count(const struct grants *grants)
{
	size_t count = (size_t)grants->is_read_only + (size_t)grants->reads_all_keys + (size_t)grants->reads_servers;

	ARRAY_FOR_EACH (values, grants->of, GRANT_OPTIONS)
		count += values->count;
	return count;
}

bool grants_may_write(const struct grants *grants)
{
	return grants->of[GRANT_WRITE].count + grants->of[GRANT_LOCK].count + grants->of[GRANT_POLICY].count > 0;
}

void grants_add(struct grants *grants, const struct grants *from, const struct grants *except)
{
	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		ARRAY_FOR_EACH (value, from->of[i].items, from->of[i].count)
			if (!except || !strv_contains(&except->of[i], *value))
				strv_add_once(&grants->of[i], *value);
	grants->is_read_only |= from->is_read_only && !(except && except->is_read_only);
	grants->reads_all_keys |= from->reads_all_keys && !(except && except->reads_all_keys);
	grants->reads_servers |= from->reads_servers && !(except && except->reads_servers);
}

bool grants_is_name(const char *name)
{
	const size_t length = strlen(name);

	if (length == 0 || length > NAME_LENGTH_MAX || strspn(name, ALPHANUMERIC "-_") != length)
		return false;
	return strchr(ALPHANUMERIC, name[0]) && strchr(ALPHANUMERIC, name[length - 1]);
}

const char *grants_prefix_problem(const char *prefix)
{
	if (!*prefix || *prefix == '/' || str_ends_with(prefix, "*"))
		return "must be a key prefix such as web/, without a leading / or a trailing *";
	/* HCL does not process escape sequences after "${", so such a prefix cannot be quoted in a policy. */
	if (str_has_odd(prefix) || str_has_control(prefix) || strstr(prefix, "${"))
		return "cannot contain invisible characters or \"${\"";
	return NULL;
}

bool grants_is_policy_name(const char *name)
{
	return *name && !name[strspn(name, POLICY_LETTERS "/")];
}

int grants_check(const struct grants *grants, struct err *err)
{
	for (size_t i = 0; i < GRANT_POLICY; i++)
		ARRAY_FOR_EACH (prefix, grants->of[i].items, grants->of[i].count)
			if (grants_prefix_problem(*prefix))
				return err_set(err, ERR_USAGE, "--%s %s", options[i].name,
				               grants_prefix_problem(*prefix));
	ARRAY_FOR_EACH (name, grants->of[GRANT_POLICY].items, grants->of[GRANT_POLICY].count)
		if (!grants_is_policy_name(*name))
			return err_set(err, ERR_USAGE,
			               "--policy must be the name of one ACL policy: letters, digits, - and _");
	return 0;
}

/* Each option and prefix has its own policy, so the rules of a policy never need to change. */
static struct acl_grant policy_for(size_t option, const char *prefix, struct strv *texts)
{
	_cleanup_free_ char *quoted = json_text_take(json_string(prefix));
	char *name = xasprintf("kubectl-consul-%s-%.*s-%08lx", options[option].policy, PREFIX_IN_NAME_MAX, prefix,
	                       crc32_z(0, (const Bytef *)prefix, strlen(prefix)));
	char *rules = xasprintf("key_prefix %s { policy = \"%s\" }%s", quoted, options[option].access,
	                        option == GRANT_LOCK ? LOCK_RULES : "");

	for (char *at = name; *(at += strspn(at, POLICY_LETTERS));)
		*at = '_';
	strv_take(texts, name);
	strv_take(texts, rules);
	return (struct acl_grant){ .policy = name, .rules = rules };
}

bool grants_is_attached(const cJSON *token, const char *name)
{
	return json_find(json_get(token, "Policies"), "Name", name) != NULL;
}

void grants_add_missing(struct grants *grants, const struct grants *from, const cJSON *token)
{
	_cleanup_strv_ struct strv texts = STRV_INIT;

	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		ARRAY_FOR_EACH (value, from->of[i].items, from->of[i].count)
			if (!grants_is_attached(token,
			                        i == GRANT_POLICY ? *value : policy_for(i, *value, &texts).policy))
				strv_add_once(&grants->of[i], *value);
	grants->is_read_only |= from->is_read_only && !grants_is_attached(token, read_catalog.policy);
	grants->reads_all_keys |= from->reads_all_keys && !grants_is_attached(token, read_all_keys.policy);
	grants->reads_servers |= from->reads_servers && !grants_is_attached(token, read_servers.policy);
}

void grants_add_policy(struct grants *grants, const char *name, const char *rules)
{
	_cleanup_err_ struct err invalid = ERR_INIT;
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_json_ cJSON *parsed = NULL;
	const cJSON *rule = NULL;

	if (str_equal(name, read_catalog.policy)) {
		grants->is_read_only = true;
		return;
	}
	if (str_equal(name, read_all_keys.policy)) {
		grants->reads_all_keys = true;
		return;
	}
	if (str_equal(name, read_servers.policy)) {
		grants->reads_servers = true;
		return;
	}
	if (rules && hcl_parse(rules, strlen(rules), &parsed, &invalid) == 0)
		rule = json_first(json_get(parsed, "key_prefix"));
	for (size_t i = 0; rule && rule->string && i < GRANT_POLICY; i++) {
		const struct acl_grant grant = policy_for(i, rule->string, &texts);

		if (str_equal(grant.policy, name) && str_equal(grant.rules, rules)) {
			strv_add_once(&grants->of[i], rule->string);
			return;
		}
	}
	strv_add_once(&grants->of[GRANT_POLICY], name);
}

struct acl_grant *grants_policies(const struct grants *grants, struct strv *texts)
{
	struct acl_grant *policies = NULL;
	size_t count = 0;

	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		ARRAY_FOR_EACH (value, grants->of[i].items, grants->of[i].count)
			if (i == GRANT_POLICY)
				ARRAY_PUSH(policies, count)->policy = *value;
			else
				*ARRAY_PUSH(policies, count) = policy_for(i, *value, texts);
	if (grants->is_read_only)
		*ARRAY_PUSH(policies, count) = read_catalog;
	if (grants->reads_all_keys)
		*ARRAY_PUSH(policies, count) = read_all_keys;
	if (grants->reads_servers)
		*ARRAY_PUSH(policies, count) = read_servers;
	return policies;
}

char *grants_encode(const struct grants *grants)
{
	cJSON *json = json_object("expires", grants->lifetime_s ? json_int(grants->lifetime_s) : NULL, NULL);

	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		json_set(json, options[i].name, grants->of[i].count ? json_strings(&grants->of[i]) : NULL);
	json_set(json, "read-only", grants->is_read_only ? json_bool(true) : NULL);
	json_set(json, "all-keys", grants->reads_all_keys ? json_bool(true) : NULL);
	json_set(json, "servers", grants->reads_servers ? json_bool(true) : NULL);
	json_set(json, "withdrawn", grants->withdrawn.count ? json_strings(&grants->withdrawn) : NULL);
	return json_text_take(json);
}

int grants_decode(struct grants *grants, const char *text, struct err *err)
{
	_cleanup_json_ cJSON *json = NULL;

	if (json_parse(text, strlen(text), &json, err) < 0)
		return -1;
	grants->lifetime_s = json_int_at(json, "expires", 0);
	grants->is_read_only |= json_bool_at(json, "read-only", false);
	grants->reads_all_keys |= json_bool_at(json, "all-keys", false);
	grants->reads_servers |= json_bool_at(json, "servers", false);
	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		JSON_FOR_EACH (value, json_get(json, options[i].name))
			strv_add_once(&grants->of[i], cJSON_IsString(value) ? value->valuestring : "");
	JSON_FOR_EACH (link, json_get(json, "withdrawn"))
		if (cJSON_IsString(link))
			strv_add_once(&grants->withdrawn, link->valuestring);
	return grants_check(grants, err);
}

char *grants_text(const struct grants *grants, const struct grants *except)
{
	struct buf text = BUF_TEXT;

	if ((grants->is_read_only || grants->reads_all_keys || grants->reads_servers) && !except->is_read_only)
		buf_adds(&text, " --read-only");
	for (size_t i = 0; i < GRANT_OPTIONS; i++)
		ARRAY_FOR_EACH (value, grants->of[i].items, grants->of[i].count) {
			_cleanup_free_ char *word = shell_quote(*value);

			if (!strv_contains(&except->of[i], *value))
				buf_addf(&text, " --%s %s", options[i].name, word);
		}
	return buf_detach(&text);
}

const char *grants_read_only_part(const struct grants *grants, const char *prefix)
{
	ARRAY_FOR_EACH (part, grants->of[GRANT_READ].items, grants->of[GRANT_READ].count)
		if (str_starts_with(*part, prefix) && !strv_contains(&grants->of[GRANT_WRITE], *part) &&
		    !strv_contains(&grants->of[GRANT_LOCK], *part))
			return *part;
	return NULL;
}
