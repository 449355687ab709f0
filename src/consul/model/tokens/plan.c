/* This file plans a grant. plan_record.c has the changes to the record. */
#include "consul/model/tokens/plan.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tokens/losses.h"

/* The record keeps this many withdrawn links of a client. */
enum { WITHDRAWN_MAX = 32 };

void token_plan_release(struct token_plan *plan)
{
	free(plan->client);
	free(plan->accessor);
	grants_release(&plan->grants);
	grants_release(&plan->recorded);
	free(plan->recorded_text);
	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count)
		token_edit_release(edit);
	free(plan->edits);
	strv_release(&plan->ungranted);
	strv_release(&plan->outliving);
	cJSON_Delete(plan->resets);
	*plan = (struct token_plan){ 0 };
}

/* ---------------------------------------------------------------------------------------------- tokens */

static bool is_live(const struct token_record *record, const struct token_entry *entry)
{
	return entry->state != TOKEN_REVOKED && token_entry_is_valid(record, entry);
}

static const struct token_entry *find_valid(const struct token_record *record, const char *client,
                                            enum token_status state)
{
	const struct token_entry *first = NULL;

	TOKEN_RECORD_FOR_CLIENT (entry, record, client)
		if (entry->state == state && token_entry_is_valid(record, entry))
			first = entry;
	return first;
}

static const struct token_entry *find_held(const struct token_record *record, const char *client)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, client)
		if (entry->is_held && is_live(record, entry) && entry->state != TOKEN_COPIED)
			return entry;
	return NULL;
}

/*
 * Returns the valid token that the client already has, or NULL. A declared client keeps it even without its Secret, and
 * if the record is older than the token.
 */
static const struct token_entry *find_usable(const struct token_record *record, const struct token_request *request)
{
	const struct token_entry *held = find_held(record, request->client);
	const struct token_entry *current = find_valid(record, request->client, TOKEN_CURRENT);

	if (held || (client_key_has_secret(request->client) && !request->is_declared))
		return held;
	if (current || !request->is_declared)
		return current;
	return token_record_newer(record, request->client);
}

/* Returns the token that shows which options the client had, or NULL. Its Secret can hold another token. */
static const struct token_entry *find_source(const struct token_record *record, const struct token_plan *plan,
                                             const struct token_entry *usable)
{
	const struct token_entry *source = find_valid(record, plan->client, TOKEN_CURRENT);

	if (!source)
		source = usable;
	if (!source && !plan->recorded_text)
		source = find_valid(record, plan->client, TOKEN_COPIED);
	if (!source && !plan->recorded_text)
		source = find_valid(record, plan->client, TOKEN_FORMER);
	return source;
}

/* A restore can re-create a token with a later CreateTime. Only the record then has the original lifetime. */
static int64_t lifetime_of(const struct token_entry *source, const struct grants *recorded)
{
	if (source && source->expires_at == 0)
		return 0;
	if (!source || recorded->lifetime_s)
		return recorded->lifetime_s;
	return source->expires_at - json_time_at(source->listed, "CreateTime");
}

static int refuse_expiry(const char *client, struct err *err)
{
	_cleanup_free_ char *text = client_key_text(client);

	err_set(err, ERR_REFUSED, "the token of %s already exists, and Consul cannot change its expiry", text);
	return err_hint(err, TOKEN_START_OVER);
}

/* plan->grants must have the lifetime of the usable token. */
static enum token_reason find_reason(const struct token_record *record, const struct token_request *request,
                                     const struct token_entry *usable, const struct token_plan *plan)
{
	const int64_t given_s = request->given->lifetime_s, present_s = plan->grants.lifetime_s;

	if (client_key_is_ui(plan->client))
		return TOKEN_REASON_RENEWED;
	if (!usable)
		return find_valid(record, plan->client, TOKEN_COPIED) ? TOKEN_REASON_COPIED : TOKEN_REASON_NONE;
	if (request->is_declared && given_s != present_s)
		return TOKEN_REASON_OTHER_LIFETIME;
	if (given_s && usable->expires_at > 0 && (usable->expires_at - record->now_s) * 2 < present_s)
		return TOKEN_REASON_NEARLY_EXPIRED;
	return TOKEN_REASON_NONE;
}

/* Earlier releases gave the UI tokens that never expire. */
static void list_outliving(const struct token_record *record, struct token_plan *plan)
{
	const bool shortens = plan->reason == TOKEN_REASON_OTHER_LIFETIME && plan->grants.lifetime_s > 0;

	if (!shortens && !client_key_is_ui(plan->client))
		return;
	TOKEN_RECORD_FOR_CLIENT (entry, record, plan->client) {
		const bool ends_later = entry->expires_at > record->now_s + plan->grants.lifetime_s;

		if (entry->state != TOKEN_REVOKED && (entry->expires_at == 0 || (shortens && ends_later)))
			strv_add(&plan->outliving, entry->accessor);
	}
}

/* --------------------------------------------------------------------------------------------- options */

static const char *rules_of(const struct token_record *record, const char *policy)
{
	return json_string_at(token_record_policy(record, policy), "Rules");
}

/* Adds the options that stand for the token's policies. */
static void add_attached(const struct token_record *record, const cJSON *token, struct grants *ret)
{
	JSON_FOR_EACH (link, json_get(token, "Policies")) {
		const char *name = json_string_at(link, "Name");

		if (name)
			grants_add_policy(ret, name, rules_of(record, name));
	}
}

/* Sets the plan's options to those that the plugin has granted. Without a record, only its own policies prove that. */
static void recall(const struct token_record *record, const struct token_entry *source, bool has_options,
                   struct token_plan *plan)
{
	_cleanup_(grants_release) struct grants detached = { 0 };

	if (has_options) {
		if (!plan->uses_record)
			grants_add_missing(&detached, &plan->recorded, source->listed);
		grants_add(&plan->grants, &plan->recorded, &detached);
	} else if (source) {
		add_attached(record, source->listed, &plan->grants);
		strv_release(&plan->grants.of[GRANT_POLICY]);
	}
}

/* A policy that the plugin has created is the same as the option that it stands for. */
static void take_given(const struct token_record *record, const char *client, const struct grants *given,
                       struct grants *ret)
{
	const struct strv *names = &given->of[GRANT_POLICY];

	grants_add(ret, given, NULL);
	strv_release(&ret->of[GRANT_POLICY]);
	ret->reads_servers = given->is_read_only && !client_key_has_secret(client);
	ret->reads_all_keys = ret->reads_servers && given->of[GRANT_READ].count == 0;
	ARRAY_FOR_EACH (name, names->items, names->count)
		grants_add_policy(ret, *name, rules_of(record, *name));
}

static int choose_options(const struct token_record *record, const struct token_request *request,
                          const struct token_entry *source, struct token_plan *plan, struct err *err)
{
	const bool has_options = plan->recorded_text && grants_decode(&plan->recorded, plan->recorded_text, err) == 0;

	if (!has_options)
		grants_release(&plan->recorded);
	plan->uses_record = plan->recorded_text && !plan->is_stated;
	plan->uses_record &= !source || token_entry_is_older_than_record(source);
	if (plan->uses_record && !has_options) {
		err_wrap(err, "the recorded options of %s are damaged", plan->client);
		return err_add_hint(err, "to start over", TOKEN_START_OVER);
	}
	err_release(err);
	if (plan->is_stated)
		take_given(record, plan->client, request->given, &plan->grants);
	else
		recall(record, source, has_options, plan);
	plan->grants.lifetime_s = lifetime_of(source, &plan->recorded);
	return 0;
}

/* ----------------------------------------------------------------------------------------------- edits */

/* Takes ownership of the edit. */
static void add_edit(struct token_plan *plan, struct token_edit edit)
{
	edit.client = xstrdup(plan->client);
	if (token_edit_is_empty(&edit))
		token_edit_release(&edit);
	else
		*ARRAY_PUSH(plan->edits, plan->edit_count) = edit;
}

static void add_new_token(struct token_plan *plan, const struct links *wanted)
{
	_cleanup_free_ char *description = client_key_description(plan->client);
	_cleanup_json_ cJSON *token = json_object("Description", json_string(description), NULL);
	struct token_edit edit;

	if (plan->grants.lifetime_s)
		json_set(token, "ExpirationTTL", json_stringf("%llds", (long long)plan->grants.lifetime_s));
	edit = token_edit_of(token, wanted, NULL);
	edit.is_new = true;
	add_edit(plan, edit);
}

/* Only the plan's token gains links. Another token of the client may be known to others, such as a copy's users. */
static void add_exact_edits(const struct token_record *record, const struct links *wanted, struct token_plan *plan)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, plan->client) {
		_cleanup_strv_ struct strv surplus = STRV_INIT;
		const bool is_chosen = str_equal(entry->accessor, plan->accessor);

		if (!is_live(record, entry) || strv_contains(&plan->outliving, entry->accessor))
			continue;
		links_list_surplus(entry->listed, wanted, &surplus);
		add_edit(plan, token_edit_of(entry->listed, is_chosen ? wanted : NULL, &surplus));
	}
}

void token_plan_list_removed(const struct token_plan *plan, struct strv *ret_names)
{
	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count)
		strv_merge(ret_names, &edit->removed);
}

/* The recorded links count too, because an interrupted run may have removed them from the token already. */
static void note_withdrawn(const struct links *wanted, struct token_plan *plan)
{
	_cleanup_links_ struct links recorded = links_of_client(plan->client, &plan->recorded);
	_cleanup_strv_ struct strv all = STRV_INIT, withdrawn = STRV_INIT;

	strv_add_all(&all, &plan->recorded.withdrawn);
	if (plan->is_stated && plan->recorded_text)
		strv_merge(&all, &recorded.names);
	token_plan_list_removed(plan, &all);
	strv_add_except(&withdrawn, &all, &wanted->names);
	for (size_t i = withdrawn.count > WITHDRAWN_MAX ? withdrawn.count - WITHDRAWN_MAX : 0; i < withdrawn.count; i++)
		strv_add(&plan->grants.withdrawn, withdrawn.items[i]);
}

static void choose_edits(const struct token_record *record, const struct token_entry *source,
                         const struct links *wanted, struct token_plan *plan)
{
	const struct token_entry *kept = token_record_find(record, plan->accessor);
	_cleanup_strv_ struct strv surplus = STRV_INIT, removed = STRV_INIT;

	if (plan->is_new)
		add_new_token(plan, wanted);
	if (plan->is_stated)
		add_exact_edits(record, wanted, plan);
	else if (kept && (plan->uses_record || kept != source))
		add_edit(plan, token_edit_of(kept->listed, wanted, &plan->recorded.withdrawn));
	if (!client_key_has_options(plan->client))
		return;
	if (!plan->is_new)
		note_withdrawn(wanted, plan);
	if (plan->is_stated || !source)
		return;
	links_list_surplus(kept ? kept->listed : source->listed, wanted, &surplus);
	token_plan_list_removed(plan, &removed);
	strv_add_except(&plan->ungranted, &surplus, &removed);
}

/* -------------------------------------------------------------------------------------------- policies */

struct links token_plan_links(const char *client, const struct grants *given)
{
	_cleanup_(grants_release) struct grants grants = { 0 };

	take_given(&(struct token_record){ 0 }, client, given, &grants);
	return links_of_client(client, &grants);
}

void token_plan_list_policies(const struct token_record *record, const struct token_request *request,
                              struct strv *ret_names)
{
	const char *options = token_record_options(record, request->client);
	_cleanup_(grants_release) struct grants grants = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	_cleanup_links_ struct links links = { 0 };

	if (request->is_declared || grants_count(request->given) > 0)
		links = token_plan_links(request->client, request->given);
	else if (!options || grants_decode(&grants, options, &damaged) == 0)
		links = links_of_client(request->client, &grants);
	ARRAY_FOR_EACH (name, links.names.items, links.names.count)
		if (links_policy_of(*name))
			strv_add(ret_names, links_policy_of(*name));
}

void token_plan_list_resets(const struct token_record *record, const struct links *links, cJSON *resets)
{
	JSON_FOR_EACH (rules, links->rules) {
		const cJSON *policy = token_record_policy(record, rules->string);
		const bool is_limited = json_first(json_get(policy, "Datacenters")) != NULL;

		if (!json_get(policy, "Rules") ||
		    (str_equal(json_string_at(policy, "Rules"), rules->valuestring) && !is_limited))
			continue;
		cJSON_AddItemToArray(resets,
		                     json_object("ID", json_copy_at(policy, "ID"), "Name", json_string(rules->string),
		                                 "Description", json_copy_at(policy, "Description"), "Rules",
		                                 json_string(rules->valuestring), NULL));
	}
}

/* A recorded policy that is missing cannot be skipped, because it may have denied a part of a prefix. */
static int check_user_policies(const struct token_record *record, const struct token_plan *plan, struct err *err)
{
	const struct strv *names = &plan->grants.of[GRANT_POLICY];

	ARRAY_FOR_EACH (name, names->items, names->count) {
		if (token_record_policy(record, *name))
			continue;
		err_set(err, ERR_NOT_FOUND, "Consul has no ACL policy named %s", *name);
		err_hint(err, "create it first, as this page shows: kubectl consul explain access");
		if (plan->is_stated)
			return -1;
		err_wrap(err, "cannot restore the recorded options");
		return err_add_hint(err, "to start over", TOKEN_START_OVER);
	}
	return 0;
}

static int check_policies(const struct token_record *record, const struct token_request *request,
                          const struct links *wanted, struct token_plan *plan, struct err *err)
{
	if (!plan->is_stated && plan->edit_count == 0)
		return 0;
	if (check_user_policies(record, plan, err) < 0)
		return -1;
	plan->resets = cJSON_CreateArray();
	token_plan_list_resets(record, wanted, plan->resets);
	if (request->is_declared || !json_first(plan->resets))
		return 0;
	err_set(err, ERR_REFUSED,
	        "the ACL policy %s already exists, with different rules than this command would create",
	        json_string_at(json_first(plan->resets), "Name"));
	return err_hint(err, "rename or delete that policy, and run this command again");
}

/* ----------------------------------------------------------------------------------------------- plans */

static int choose_token(const struct token_record *record, const struct token_request *request,
                        const struct token_entry *usable, struct token_plan *plan, struct err *err)
{
	const int64_t given_s = request->given->lifetime_s;

	plan->reason = find_reason(record, request, usable, plan);
	plan->is_new = !usable || plan->reason != TOKEN_REASON_NONE;
	if (!plan->is_new && given_s && given_s != plan->grants.lifetime_s)
		return refuse_expiry(plan->client, err);
	if (!plan->is_new)
		plan->accessor = xstrdup(usable->accessor);
	if (given_s || request->is_declared)
		plan->grants.lifetime_s = given_s;
	if (client_key_is_ui(plan->client))
		plan->grants.lifetime_s = TOKEN_UI_LIFETIME_S;
	list_outliving(record, plan);
	if (!plan->is_new || !str_starts_with(plan->client, CLIENT_KIND_TOKEN ".") || grants_count(&plan->grants) > 0)
		return 0;
	return err_set(err, ERR_USAGE,
	               "a new token needs --read-prefix, --write-prefix, --key-prefix, --policy or --read-only");
}

int token_plan_grant(const struct token_record *record, const struct token_request *request, struct token_plan *ret,
                     struct err *err)
{
	const struct token_entry *usable = find_usable(record, request), *source;
	_cleanup_links_ struct links wanted = { 0 };

	*ret = (struct token_plan){ .client = xstrdup(request->client),
		                    .user = request->user,
		                    .is_stated = request->is_declared || grants_count(request->given) > 0,
		                    .recorded_text = xstrdup_null(token_record_options(record, request->client)) };
	TOKEN_RECORD_FOR_CLIENT (entry, record, ret->client)
		ret->has_revived |= entry->state == TOKEN_REVOKED && entry->listed;
	source = find_source(record, ret, usable);
	if (client_key_has_options(ret->client) && choose_options(record, request, source, ret, err) < 0)
		return -1;
	if (choose_token(record, request, usable, ret, err) < 0)
		return -1;
	if (request->without_acls)
		return 0;
	wanted = links_of_client(ret->client, &ret->grants);
	choose_edits(record, source, &wanted, ret);
	return check_policies(record, request, &wanted, ret, err);
}

char *token_plan_describe_link(const struct token_record *record, const struct token_edit *edit, const char *name)
{
	const char *policy = links_policy_of(name);
	const cJSON *rules = edit && policy ? json_get(edit->rules, policy) : NULL;

	return links_describe(name, rules ? rules->valuestring : rules_of(record, policy));
}

bool token_plan_find_addition(const struct token_record *record, const struct token_plan *plan,
                              const struct grants *given, struct grants *ret)
{
	_cleanup_strv_ struct strv removed = STRV_INIT, still_removed = STRV_INIT, losses = STRV_INIT;
	_cleanup_(grants_release) struct grants stated = { 0 };
	_cleanup_links_ struct links had = links_of_client(plan->client, &plan->recorded), links = { 0 };

	grants_add(ret, given, NULL);
	token_plan_list_removed(plan, &removed);
	ARRAY_FOR_EACH (name, removed.items, removed.count)
		if (links_policy_of(*name))
			grants_add_policy(ret, links_policy_of(*name), rules_of(record, links_policy_of(*name)));
	if (ret->is_read_only && grants_may_write(ret))
		return false;
	take_given(record, plan->client, ret, &stated);
	links = links_of_client(plan->client, &stated);
	strv_add_except(&still_removed, &removed, &links.names);
	losses_of_links(&had, &links, &losses);
	return still_removed.count == 0 && losses.count == 0;
}

/* ---------------------------------------------------------------------------------------------- review */

static bool has_exact_links(const struct token_entry *entry, const struct token_plan *plan)
{
	_cleanup_links_ struct links wanted = links_of_client(plan->client, &plan->grants);
	_cleanup_strv_ struct strv surplus = STRV_INIT;
	_cleanup_(token_edit_release) struct token_edit edit = { 0 };

	links_list_surplus(entry->listed, &wanted, &surplus);
	edit = token_edit_of(entry->listed, &wanted, &surplus);
	return token_edit_is_empty(&edit);
}

/* A secondary datacenter lists a change only after it has been replicated. */
static bool are_edits_visible(const struct token_record *record, const struct token_plan *plan)
{
	ARRAY_FOR_EACH (edit, plan->edits, plan->edit_count) {
		const struct token_entry *entry = token_record_find(record, json_string_at(edit->token, "AccessorID"));

		if (!edit->is_new && entry &&
		    json_int_at(entry->listed, "ModifyIndex", 0) == json_int_at(edit->token, "ModifyIndex", -1))
			return false;
	}
	return true;
}

static bool has_other_options(const struct token_record *record, const struct token_plan *plan)
{
	const char *options = token_record_options(record, plan->client);
	_cleanup_free_ char *planned = grants_encode(&plan->grants);

	return !str_equal(options, plan->recorded_text) && !str_equal(options, planned);
}

static int fail_changed(const struct token_plan *plan, struct err *err)
{
	_cleanup_free_ char *text = client_key_text(plan->client);

	err_set(err, ERR_CONFLICT, "another run or user has just changed the access of %s", text);
	return err_hint(err, "run this command again");
}

int token_plan_review(const struct token_record *record, struct token_plan *plan, bool *ret_is_visible, struct err *err)
{
	const struct token_entry *entry = token_record_find(record, plan->accessor);
	const struct token_entry *held = find_held(record, plan->client);

	if (entry && entry->state == TOKEN_REVOKED)
		return err_set(err, ERR_CONFLICT, "the ACL token has just been revoked; run this command again");
	*ret_is_visible = are_edits_visible(record, plan);
	if (!*ret_is_visible)
		return 0;
	if (!plan->is_stated && has_other_options(record, plan))
		return fail_changed(plan, err);
	/* Another run has written its own token to the Secret, which is fine if it has the same access. */
	if (held && held != entry) {
		replace_string(&plan->accessor, xstrdup(held->accessor));
		return has_exact_links(held, plan) ? 0 : fail_changed(plan, err);
	}
	if (plan->is_stated && entry && entry->listed && !has_exact_links(entry, plan))
		return fail_changed(plan, err);
	return 0;
}

/* -------------------------------------------------------------------------------------------- restores */

struct token_edit token_plan_repair(const struct token_record *record, const struct token_entry *entry)
{
	const char *options = token_record_options(record, entry->client);
	_cleanup_(grants_release) struct grants recorded = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	_cleanup_links_ struct links wanted = { 0 };
	struct token_edit edit = { 0 };

	if (token_entry_difference(record, entry, NULL) != TOKEN_OUTDATED ||
	    grants_decode(&recorded, options, &damaged) < 0)
		return edit;
	wanted = links_of_client(entry->client, &recorded);
	edit = token_edit_of(entry->listed, &wanted, &recorded.withdrawn);
	edit.client = xstrdup(entry->client);
	return edit;
}
