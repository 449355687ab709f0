#include "consul/model/tokens/acl_merge.h"

#include "consul/model/tokens/own_tokens.h"

#define OF_PLUGIN "kubectl-consul-"

struct merge {
	const struct acl_merge_request *request;
	bool shares_token;
	struct strv revoked; /* Accessor IDs, sorted. */
	struct retired_secrets retired;
	struct acl_set kept; /* The current objects that the result gets. */
	struct strv roles;   /* The IDs of the current roles that the kept objects need. */
	struct strv policies;
	struct strv revived_methods; /* The IDs of the current auth methods that came with another restore. */
};

static void merge_release(struct merge *merge)
{
	strv_release(&merge->revoked);
	retired_secrets_release(&merge->retired);
	acl_set_release(&merge->kept);
	strv_release(&merge->roles);
	strv_release(&merge->policies);
	strv_release(&merge->revived_methods);
}

/* ------------------------------------------------------------------------------------------------ tokens */

static bool is_own(const struct merge *merge, const struct acl_item *token)
{
	return str_equal(token->secret, merge->request->own);
}

/* Returns the record's entry if the token is the current token of a client. */
static const struct token_entry *find_client(const struct merge *merge, const struct acl_item *token)
{
	const struct token_entry *entry = *token->method ? NULL : token_record_find(merge->request->record, token->id);

	return entry && entry->state == TOKEN_CURRENT ? entry : NULL;
}

static bool serves_pods(const struct merge *merge, const struct acl_item *method)
{
	return method->is_kubernetes && !strv_contains(&merge->revived_methods, method->id);
}

static bool can_log_in_again(const struct merge *merge, const struct acl_item *token)
{
	const struct acl_item *method = acl_set_find(merge->request->current, ACL_KIND_METHOD, token->method);

	return method &&
	       (serves_pods(merge, method) || acl_set_find(merge->request->saved, ACL_KIND_METHOD, method->id));
}

static bool is_needed(const struct merge *merge, const struct acl_item *token)
{
	if (!merge->shares_token || str_equal(token->id, ACL_ANONYMOUS_TOKEN))
		return true;
	if (strv_search(merge->request->held, token->secret) || find_client(merge, token))
		return true;
	/* An older token that the snapshot does not have came with another restore, which this one may undo. */
	if (token->created_at < merge->request->saved_at)
		return false;
	return str_ends_with(token->name, CLIENT_DESCRIPTION_END) || str_starts_with(token->name, OF_CHART_SERVER) ||
	       can_log_in_again(merge, token);
}

static bool has_policy_named(const struct acl_set *set, const struct acl_item *token, const char *name)
{
	ARRAY_FOR_EACH (id, token->policies.items, token->policies.count) {
		const struct acl_item *policy = acl_set_find(set, ACL_KIND_POLICY, *id);

		if (policy && str_equal(policy->name, name))
			return true;
	}
	return false;
}

/* Returns whether one of the plugin's commands has changed the links of `token` since its version in the snapshot. */
static bool has_later_grant(const struct merge *merge, const struct acl_item *token, const struct acl_item *saved)
{
	const struct acl_merge_request *request = merge->request;
	const struct token_entry *entry = find_client(merge, token);
	const char *options = entry ? token_record_options(request->record, entry->client) : NULL;
	_cleanup_(grants_release) struct grants recorded = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	_cleanup_strv_ struct strv saved_links = STRV_INIT;

	if (options && grants_decode(&recorded, options, &damaged) < 0)
		return true;
	acl_set_list_links(request->saved, saved, &saved_links);
	if (strv_intersect(&saved_links, &recorded.withdrawn))
		return true;
	ARRAY_FOR_EACH (id, token->policies.items, token->policies.count) {
		const struct acl_item *policy = acl_set_find(request->current, ACL_KIND_POLICY, *id);

		if (!policy || has_policy_named(request->saved, saved, policy->name))
			continue;
		if (str_starts_with(policy->name, OF_PLUGIN) || strv_contains(&recorded.of[GRANT_POLICY], policy->name))
			return true;
	}
	return false;
}

static bool keeps_token(const struct merge *merge, const struct acl_item *token)
{
	const struct acl_item *saved = acl_set_find_token(merge->request->saved, token);

	if (is_own(merge, token))
		return true;
	if (strv_search(&merge->revoked, token->id) || !is_needed(merge, token))
		return false;
	/* A secret is retired before its token is replaced, and the snapshot's version is then left out. */
	if (retired_secrets_have(&merge->retired, token->secret))
		return true;
	return !saved || has_later_grant(merge, token, saved);
}

/* ------------------------------------------------------------------------------- what the tokens need */

/* Links the item to the snapshot's objects, and adds the IDs of the objects that the snapshot does not have. */
static void resolve_links(const struct merge *merge, struct acl_item *item, enum acl_kind kind,
                          struct strv *ret_missing)
{
	const struct acl_merge_request *request = merge->request;
	const struct strv *ids = kind == ACL_KIND_POLICY ? &item->policies : &item->roles;

	for (size_t i = 0; i < ids->count; i++) {
		const struct acl_item *linked = acl_set_find(request->current, kind, ids->items[i]), *namesake;

		if (!linked || acl_set_find(request->saved, kind, linked->id))
			continue;
		namesake = acl_set_find_name(request->saved, kind, linked->scope, linked->name);
		if (namesake)
			acl_item_relink(item, kind, i, namesake->id);
		else
			strv_add_once(ret_missing, linked->id);
	}
}

static void keep(struct merge *merge, enum acl_kind kind, const struct acl_item *item)
{
	struct acl_item *copy = acl_set_add_copy(&merge->kept, kind, item);

	resolve_links(merge, copy, ACL_KIND_ROLE, &merge->roles);
	resolve_links(merge, copy, ACL_KIND_POLICY, &merge->policies);
}

static bool has_kept_login(const struct merge *merge, const struct acl_item *method)
{
	const struct acl_list *tokens = &merge->kept.of[ACL_KIND_TOKEN];

	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		if (str_equal(token->method, method->id))
			return true;
	return false;
}

static bool keeps_method(const struct merge *merge, const struct acl_item *method)
{
	if (serves_pods(merge, method))
		return true;
	if (acl_set_find(merge->request->saved, ACL_KIND_METHOD, method->id))
		return false;
	return !merge->shares_token || has_kept_login(merge, method);
}

/* A kept auth method that the snapshot also has gets the snapshot's rules, and the rules for roles that logins have. */
static void keep_rule(struct merge *merge, const struct acl_item *rule)
{
	const struct acl_set *saved = merge->request->saved, *current = merge->request->current;
	const struct acl_item *method = acl_set_find(current, ACL_KIND_METHOD, rule->method);
	const struct acl_item *role = acl_set_find_name(current, ACL_KIND_ROLE, rule->scope, rule->role);
	const bool grants_kept_role = role && strv_contains(&merge->roles, role->id);

	if (!method || !keeps_method(merge, method))
		return;
	if (acl_set_find(saved, ACL_KIND_RULE, rule->id) ||
	    acl_set_find_name(saved, ACL_KIND_RULE, rule->scope, rule->name))
		return;
	if (merge->shares_token && acl_set_find(saved, ACL_KIND_METHOD, method->id) && !grants_kept_role)
		return;
	keep(merge, ACL_KIND_RULE, rule);
	if (role && !acl_set_find(saved, ACL_KIND_ROLE, role->id) &&
	    !acl_set_find_name(saved, ACL_KIND_ROLE, role->scope, role->name))
		strv_add_once(&merge->roles, role->id);
}

/* The mark of the bootstrap must survive, because without it anyone can create a management token. */
static bool keeps_other(const struct merge *merge, const struct acl_item *item)
{
	return str_equal(item->id, ACL_SERVER_TOKEN_ID) ||
	       !acl_set_find(merge->request->saved, ACL_KIND_OTHER, item->id);
}

static void keep_all(struct merge *merge, enum acl_kind kind,
                     bool (*keeps)(const struct merge *merge, const struct acl_item *item))
{
	const struct acl_list *list = &merge->request->current->of[kind];

	ARRAY_FOR_EACH (item, list->items, list->count)
		if (keeps(merge, item))
			keep(merge, kind, item);
}

/* The index of another cluster's method says nothing about its age, but its logins do. */
static bool predates_snapshot(const struct acl_merge_request *request, const struct acl_item *method)
{
	const struct acl_list *tokens = &request->current->of[ACL_KIND_TOKEN];

	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		if (str_equal(token->method, method->id) && token->created_at < request->saved_at)
			return true;
	return method->index < request->saved_index;
}

static void find_revived_methods(struct merge *merge)
{
	const struct acl_merge_request *request = merge->request;
	const struct acl_list *methods = &request->current->of[ACL_KIND_METHOD];

	ARRAY_FOR_EACH (method, methods->items, methods->count)
		if (!acl_set_find(request->saved, ACL_KIND_METHOD, method->id) && predates_snapshot(request, method))
			strv_add(&merge->revived_methods, method->id);
}

/* Each step can add IDs that a later step keeps. */
static void choose_current(struct merge *merge)
{
	const struct acl_set *current = merge->request->current;

	if (merge->shares_token)
		find_revived_methods(merge);
	keep_all(merge, ACL_KIND_OTHER, keeps_other);
	keep_all(merge, ACL_KIND_TOKEN, keeps_token);
	keep_all(merge, ACL_KIND_METHOD, keeps_method);
	ARRAY_FOR_EACH (rule, current->of[ACL_KIND_RULE].items, current->of[ACL_KIND_RULE].count)
		keep_rule(merge, rule);
	for (size_t i = 0; i < merge->roles.count; i++)
		keep(merge, ACL_KIND_ROLE, acl_set_find(current, ACL_KIND_ROLE, merge->roles.items[i]));
	for (size_t i = 0; i < merge->policies.count; i++)
		keep(merge, ACL_KIND_POLICY, acl_set_find(current, ACL_KIND_POLICY, merge->policies.items[i]));
	acl_set_sort(&merge->kept);
}

/* ---------------------------------------------------------------------------------------------- the result */

static bool is_left_out(const struct merge *merge, enum acl_kind kind, const struct acl_item *saved)
{
	if (acl_set_find(&merge->kept, kind, saved->id))
		return true;
	if (kind == ACL_KIND_OTHER)
		return str_equal(saved->id, ACL_SERVER_TOKEN_ID);
	if (kind != ACL_KIND_TOKEN)
		return false;
	if (retired_secrets_have(&merge->retired, saved->secret))
		return true;
	return strv_search(&merge->revoked, saved->id) || acl_set_find_secret(&merge->kept, saved->secret);
}

void acl_merge(const struct acl_merge_request *request, struct acl_set *ret)
{
	_cleanup_(merge_release) struct merge merge = { .request = request,
		                                        .shares_token =
		                                            acl_set_shares_token(request->current, request->saved) };

	ARRAY_FOR_EACH (entry, request->record->entries, request->record->count)
		if (entry->state == TOKEN_REVOKED)
			strv_add(&merge.revoked, entry->accessor);
	strv_sort(&merge.revoked);
	retired_secrets_decode(request->record->data, &merge.retired);
	choose_current(&merge);
	acl_set_release(ret);
	for (enum acl_kind kind = 0; kind < ACL_KINDS; kind++) {
		ARRAY_FOR_EACH (item, request->saved->of[kind].items, request->saved->of[kind].count)
			if (!is_left_out(&merge, kind, item))
				acl_set_add_copy(ret, kind, item);
		ARRAY_FOR_EACH (item, merge.kept.of[kind].items, merge.kept.of[kind].count)
			acl_set_add_copy(ret, kind, item);
	}
	acl_set_sort(ret);
}
