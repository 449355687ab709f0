#include "consul/model/tokens/acl_changes.h"

#include <stdlib.h>

#include "consul/model/tokens/client_key.h"

enum { NAME_MAX_BYTES = 120 };

void acl_changes_release(struct acl_changes *changes)
{
	ARRAY_FOR_EACH (change, changes->items, changes->count) {
		free(change->id);
		free(change->text);
	}
	free(changes->items);
	*changes = (struct acl_changes){ 0 };
}

/* Takes ownership of `text`. */
static struct acl_change *add_change(struct acl_changes *changes, enum acl_change_kind kind,
                                     const struct acl_item *item, char *text)
{
	struct acl_change *change = ARRAY_PUSH(changes->items, changes->count);

	*change = (struct acl_change){ .kind = kind, .id = xstrdup(item->id), .text = str_visible(text, 0) };
	free(text);
	return change;
}

static char *describe_token(const struct acl_item *token)
{
	_cleanup_free_ char *client = client_key_described(token->name);
	_cleanup_free_ char *name = client ? client_key_text(client) : str_visible(token->name, NAME_MAX_BYTES);

	if (str_equal(token->id, ACL_ANONYMOUS_TOKEN))
		return xstrdup("requests without a token");
	return xasprintf("%s %s", token->id, *name ? name : "(no description)");
}

static enum acl_change_kind kind_of_addition(const struct acl_set *after, const struct acl_item *token)
{
	if (acl_set_is_management(after, token))
		return ACL_CHANGE_ADDS_MANAGEMENT;
	return *token->method ? ACL_CHANGE_ADDS_LOGIN : ACL_CHANGE_ADDS_TOKEN;
}

static void add_links(struct strv *parts, const char *verb, const struct strv *names, const struct strv *except)
{
	_cleanup_strv_ struct strv rest = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	strv_add_except(&rest, names, except);
	list = strv_join(&rest, ", ", " and ");
	if (rest.count > 0)
		strv_addf(parts, "%s %s", verb, list);
}

static bool is_same_version(const struct acl_item *item, const struct acl_item *other)
{
	return str_equal(item->id, other->id) && item->index == other->index;
}

static bool has_links_of(const struct acl_item *token, const struct acl_item *other)
{
	_cleanup_strv_ struct strv others = STRV_INIT;

	strv_add_except(&others, &other->policies, &token->policies);
	strv_add_except(&others, &other->roles, &token->roles);
	return others.count == 0 && is_same_version(token, other);
}

static void compare_token(const struct acl_set *before, const struct acl_set *after, const struct acl_item *token,
                          struct acl_changes *changes)
{
	const struct acl_item *former = acl_set_find_token(before, token);
	_cleanup_strv_ struct strv had = STRV_INIT, has = STRV_INIT, parts = STRV_INIT;
	_cleanup_free_ char *name = NULL, *text = NULL;
	struct acl_change *change;

	if (!former && !str_equal(token->id, ACL_ANONYMOUS_TOKEN)) {
		add_change(changes, kind_of_addition(after, token), token, describe_token(token));
		return;
	}
	if (former)
		acl_set_list_links(before, former, &had);
	acl_set_list_links(after, token, &has);
	add_links(&parts, "gains", &has, &had);
	add_links(&parts, "loses", &had, &has);
	/* The token has been edited in another way, for example in its service identities. */
	if (parts.count == 0 && former && str_equal(former->id, token->id) && former->index != token->index &&
	    !str_equal(token->id, ACL_ANONYMOUS_TOKEN))
		strv_add(&parts, "gets its earlier version");
	if (parts.count == 0)
		return;
	name = describe_token(token);
	text = strv_join(&parts, "; ", "; ");
	change = add_change(changes, ACL_CHANGE_RELINKS_TOKEN, token, xasprintf("%s: %s", name, text));
	change->is_indirect = former && has_links_of(former, token);
}

/* Consul rewrites its built-in policies itself. */
static bool is_built_in(const struct acl_item *policy)
{
	return str_equal(policy->id, ACL_MANAGEMENT_POLICY) || str_starts_with(policy->name, "builtin/");
}

static const struct acl_item *find_object(const struct acl_set *set, enum acl_kind kind, const struct acl_item *item)
{
	const struct acl_item *by_id = acl_set_find(set, kind, item->id);

	return by_id ? by_id : acl_set_find_name(set, kind, item->scope, item->name);
}

static void compare_objects(const struct acl_set *before, const struct acl_set *after, enum acl_kind kind,
                            const char *noun, struct acl_changes *changes)
{
	const bool allows_logins = kind == ACL_KIND_METHOD || kind == ACL_KIND_RULE;
	const enum acl_change_kind addition = allows_logins ? ACL_CHANGE_ADDS_METHOD : ACL_CHANGE_ADDS_OBJECT;

	ARRAY_FOR_EACH (item, after->of[kind].items, after->of[kind].count) {
		const struct acl_item *former = find_object(before, kind, item);

		if (is_built_in(item) || (former && is_same_version(former, item)))
			continue;
		add_change(changes, former ? ACL_CHANGE_REPLACES_OBJECT : addition, item,
		           xasprintf("%s %s", noun, item->name));
	}
	ARRAY_FOR_EACH (item, before->of[kind].items, before->of[kind].count)
		if (!is_built_in(item) && !find_object(after, kind, item))
			add_change(changes, ACL_CHANGE_REMOVES_OBJECT, item, xasprintf("%s %s", noun, item->name));
}

static int compare_changes(const void *left, const void *right)
{
	const struct acl_change *a = left, *b = right;

	return a->kind != b->kind ? (int)a->kind - (int)b->kind : strcmp(a->text, b->text);
}

void acl_changes_list(const struct acl_set *before, const struct acl_set *after, int64_t now_s, struct acl_changes *ret)
{
	const struct acl_list *former = &before->of[ACL_KIND_TOKEN], *tokens = &after->of[ACL_KIND_TOKEN];

	acl_changes_release(ret);
	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		if (!acl_item_is_expired(token, now_s))
			compare_token(before, after, token, ret);
	ARRAY_FOR_EACH (token, former->items, former->count)
		if (!acl_item_is_expired(token, now_s) && !acl_set_find_token(after, token))
			add_change(ret, ACL_CHANGE_REMOVES_TOKEN, token, describe_token(token));
	compare_objects(before, after, ACL_KIND_POLICY, "policy", ret);
	compare_objects(before, after, ACL_KIND_ROLE, "role", ret);
	compare_objects(before, after, ACL_KIND_METHOD, "auth method", ret);
	compare_objects(before, after, ACL_KIND_RULE, "binding rule", ret);
	if (ret->count > 0)
		qsort(ret->items, ret->count, sizeof(*ret->items), compare_changes);
}

size_t acl_changes_count(const struct acl_changes *changes, enum acl_change_kind kind)
{
	size_t count = 0;

	ARRAY_FOR_EACH (change, changes->items, changes->count)
		count += change->kind == kind;
	return count;
}
