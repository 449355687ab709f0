#include "consul/model/tokens/losses.h"

enum { PREFIX_SHOWN_MAX = 200 };

static const char *rules_of(const struct links *links, const char *name)
{
	return links_policy_of(name) ? cJSON_GetStringValue(json_get(links->rules, links_policy_of(name))) : NULL;
}

static void add_option(const struct links *links, const char *name, struct grants *ret)
{
	if (links_policy_of(name))
		grants_add_policy(ret, links_policy_of(name), rules_of(links, name));
}

static struct grants options_of(const struct links *links)
{
	struct grants grants = { 0 };

	ARRAY_FOR_EACH (name, links->names.items, links->names.count)
		add_option(links, *name, &grants);
	return grants;
}

static bool is_widened(const struct links *before, const char *name, const struct grants *after)
{
	_cleanup_(grants_release) struct grants option = { 0 };

	add_option(before, name, &option);
	for (size_t had = GRANT_READ; had < GRANT_LOCK; had++)
		for (size_t has = had + 1; option.of[had].count > 0 && has <= GRANT_LOCK; has++)
			if (strv_contains(&after->of[has], option.of[had].items[0]))
				return true;
	return false;
}

/* Returns whether the longest prefix of `key` allows writing. For equal prefixes, Consul prefers write to read. */
static bool may_write(const struct grants *grants, const char *key)
{
	size_t longest = 0;
	bool writes = false;

	for (size_t option = GRANT_READ; option <= GRANT_LOCK; option++)
		ARRAY_FOR_EACH (prefix, grants->of[option].items, grants->of[option].count) {
			if (!str_starts_with(key, *prefix) || strlen(*prefix) < longest)
				continue;
			longest = strlen(*prefix);
			writes = option != GRANT_READ;
		}
	return writes;
}

void losses_of_links(const struct links *before, const struct links *after, struct strv *ret_phrases)
{
	_cleanup_(grants_release) struct grants had = options_of(before), has = options_of(after);

	ARRAY_FOR_EACH (name, before->names.items, before->names.count) {
		_cleanup_free_ char *phrase = links_describe(*name, rules_of(before, *name));

		if (!strv_contains(&after->names, *name) && !is_widened(before, *name, &has))
			strv_add_once(ret_phrases, phrase);
	}
	ARRAY_FOR_EACH (prefix, has.of[GRANT_READ].items, has.of[GRANT_READ].count) {
		_cleanup_free_ char *text = xasprintf("write access to %s", *prefix);
		_cleanup_free_ char *phrase = str_visible(text, PREFIX_SHOWN_MAX);

		if (may_write(&had, *prefix) && !may_write(&has, *prefix) &&
		    !strv_contains(&had.of[GRANT_LOCK], *prefix))
			strv_add_once(ret_phrases, phrase);
	}
}

static void add_rules(const struct token_record *record, const struct token_edit *edit, struct links *links)
{
	links->rules = cJSON_CreateObject();
	ARRAY_FOR_EACH (name, links->names.items, links->names.count) {
		const char *policy = links_policy_of(*name);
		const cJSON *rules = policy ? json_get(edit->rules, policy) : NULL;

		if (policy && !rules)
			rules = json_get(token_record_policy(record, policy), "Rules");
		if (rules)
			json_set(links->rules, policy, cJSON_Duplicate(rules, true));
	}
}

void losses_of_edit(const struct token_record *record, const struct token_edit *edit, struct strv *ret_phrases)
{
	_cleanup_links_ struct links before = { 0 }, after = { 0 };

	links_list(edit->token, &after.names);
	strv_add_except(&before.names, &after.names, &edit->added);
	strv_add_all(&before.names, &edit->removed);
	add_rules(record, edit, &before);
	add_rules(record, edit, &after);
	losses_of_links(&before, &after, ret_phrases);
}
