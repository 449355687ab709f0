#include "consul/model/tokens/own_policies.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/migrations.h"
#include "consul/model/tokens/links.h"

enum { CHECKSUM_DIGITS = 8 };

static const struct acl_grant of_agents = { .policy = "kubectl-consul-client", .rules = OWN_RULES_OF_AGENTS };
static const struct acl_grant of_dataplane = { .policy = "kubectl-consul-dataplane", .rules = OWN_RULES_OF_DATAPLANE };
static const struct acl_grant of_machines = { .policy = "kubectl-consul-machine", .rules = OWN_RULES_OF_MACHINES };
static const struct acl_grant of_snapshots = { .policy = "kubectl-consul-snapshot", .rules = OWN_RULES_OF_SNAPSHOTS };

static const struct own_policy {
	const char *kind;
	const struct acl_grant *grant;
} policies[] = {
	{ "agent", &of_agents },
	{ "dataplane", &of_dataplane },
	{ "dns", &links_dns_policy },
	{ "machine", &of_machines },
	{ "prometheus", &links_prometheus_policy },
	{ "snapshot", &of_snapshots },
	{ CLIENT_KIND_UI, &links_ui_policy },
};

const struct acl_grant *own_policy_of(const char *kind)
{
	ARRAY_FOR_EACH (own, policies, ARRAY_SIZE(policies))
		if (str_equal(own->kind, kind))
			return own->grant;
	return NULL;
}

static bool has_known_rules(const struct own_policy *own, const cJSON *policy)
{
	if (str_equal(own->kind, "agent") && migration_is_pending(MIGRATION_CLIENT_RULES, policy))
		return true;
	if (str_equal(own->kind, "snapshot") && migration_is_pending(MIGRATION_SNAPSHOT_RULES, policy))
		return true;
	return str_equal(json_string_at(policy, "Rules"), own->grant->rules);
}

bool own_policy_is_of_option(const char *name)
{
	static const char *const starts[] = { "kubectl-consul-read-", "kubectl-consul-write-", "kubectl-consul-keys-" };

	ARRAY_FOR_EACH (start, starts, ARRAY_SIZE(starts))
		if (str_starts_with(name, *start))
			return true;
	return false;
}

/* The name of a prefix's policy has only the start of the prefix, and then its checksum. */
static bool is_named_after_prefix(const char *name)
{
	const char *dash = strrchr(name, '-');

	if (!dash || strlen(dash + 1) != CHECKSUM_DIGITS || strspn(dash + 1, "0123456789abcdef") != CHECKSUM_DIGITS)
		return false;
	return own_policy_is_of_option(name);
}

bool own_policy_is_edited(const char *name, const cJSON *policy)
{
	const char *rules = json_string_at(policy, "Rules");
	const bool is_limited = json_first(json_get(policy, "Datacenters")) != NULL;
	_cleanup_(grants_release) struct grants option = { 0 };
	_cleanup_strv_ struct strv texts = STRV_INIT;
	_cleanup_free_ struct acl_grant *expected = NULL;

	if (!rules)
		return false;
	ARRAY_FOR_EACH (own, policies, ARRAY_SIZE(policies))
		if (str_equal(own->grant->policy, name))
			return is_limited || !has_known_rules(own, policy);
	grants_add_policy(&option, name, rules);
	expected = grants_policies(&option, &texts);
	if (!expected->rules)
		return is_named_after_prefix(name);
	return is_limited || !str_equal(rules, expected->rules);
}
