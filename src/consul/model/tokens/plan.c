#include "consul/model/tokens/plan.h"

enum { LOGGED_OPTIONS_MAX = 240 };

void token_plan_release(struct token_plan *plan)
{
	free(plan->accessor);
	grants_release(&plan->grants);
	grants_release(&plan->recorded);
	*plan = (struct token_plan){ 0 };
}

static void set_state(const struct token_record *record, struct token_entry *entry, enum token_status state)
{
	if (entry->state != state)
		entry->changed_at = record->now_s;
	entry->state = state;
}

static void add_to_log(cJSON *data, int64_t at, const struct token_request *request, const char *action,
                       const struct grants *grants)
{
	_cleanup_free_ char *text = grants ? grants_text(grants, &(struct grants){ 0 }) : NULL;
	_cleanup_free_ char *options = str_is_empty(text) ? NULL : str_visible(text + 1, LOGGED_OPTIONS_MAX);

	token_record_log(data, json_object("at", json_int(at), "user", json_string(request->user), "client",
	                                   json_string(request->client), "action", json_string(action), "options",
	                                   json_string(options), NULL));
}

/* ---------------------------------------------------------------------------------------------- grants */

/* Returns the valid token that the client already has, or NULL. */
static const struct token_entry *find_usable(const struct token_record *record, const char *client)
{
	const struct token_entry *entry = client_key_has_secret(client) ? token_record_find(record, record->held)
	                                                                : token_record_current(record, client);

	if (!entry || !str_equal(entry->client, client) || !token_entry_is_valid(record, entry))
		return NULL;
	return entry->state == TOKEN_CURRENT || entry->state == TOKEN_FORMER ? entry : NULL;
}

static const struct token_entry *find_valid(const struct token_record *record, const char *client,
                                            enum token_status state)
{
	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (entry->state == state && str_equal(entry->client, client) && token_entry_is_valid(record, entry))
			return entry;
	return NULL;
}

/* A restore can re-create a token with a later CreateTime. Only the record then has the original lifetime. */
static int64_t lifetime_of(const struct token_entry *entry, const struct grants *recorded)
{
	if (entry->expires_at == 0)
		return 0;
	return recorded->lifetime_s ? recorded->lifetime_s
	                            : entry->expires_at - json_time_at(entry->listed, "CreateTime");
}

static int read_options(const struct token_record *record, const char *client, struct grants *ret, struct err *err)
{
	const char *options = token_record_options(record, client);

	if (!options || grants_decode(ret, options, err) == 0)
		return 0;
	grants_release(ret);
	err_wrap(err, "the recorded options of %s are damaged", client);
	return err_add_hint(err, "to start over", TOKEN_START_OVER);
}

/* Sets the plan's options to those that the client had. `usable` may be NULL. */
static int recall(const struct token_record *record, const char *client, const struct token_entry *usable,
                  struct token_plan *plan, struct err *err)
{
	const bool has_options = token_record_options(record, client) != NULL;
	const struct token_entry *source = usable ? usable : find_valid(record, client, TOKEN_CURRENT);

	if (!source && !has_options)
		source = find_valid(record, client, TOKEN_COPIED);
	if (!source && !has_options)
		source = find_valid(record, client, TOKEN_FORMER);
	plan->uses_record = has_options && (!source || token_entry_is_older_than_record(source));
	if (read_options(record, client, &plan->recorded, err) < 0 && plan->uses_record)
		return -1;
	err_release(err);
	if (plan->uses_record)
		grants_add(&plan->grants, &plan->recorded, NULL);
	plan->grants.lifetime_s = source ? lifetime_of(source, &plan->recorded) : plan->recorded.lifetime_s;
	JSON_FOR_EACH (link, source ? json_get(source->listed, "Policies") : NULL) {
		const char *name = json_string_at(link, "Name");

		if (name)
			grants_add_policy(&plan->grants, name,
			                  json_string_at(json_get(record->policies, name), "Rules"));
	}
	return 0;
}

static int refuse(const char *client, const char *reason, struct err *err)
{
	_cleanup_free_ char *text = client_key_text(client);

	err_set(err, ERR_REFUSED, "the token of %s %s", text, reason);
	return err_hint(err, TOKEN_START_OVER);
}

/* Options only add permissions, so the function refuses those that promise less access than the client has. */
static int add_options(const char *client, const struct grants *added, struct token_plan *plan, struct err *err)
{
	struct grants *grants = &plan->grants;
	const bool has_identity = client_key_has_secret(client) && !plan->is_new;

	if (added->is_read_only && !grants->is_read_only && (grants_may_write(grants) || has_identity))
		return refuse(client, "already exists and may write, so it cannot become read-only", err);
	if (grants->is_read_only && grants_may_write(added))
		return refuse(client, "is read-only, so it cannot get permissions that may write", err);
	if (grants->reads_all_keys && added->of[GRANT_READ].count > 0)
		return refuse(client, "can already read all keys, so --read-prefix would not limit it", err);
	grants_add(grants, added, NULL);
	grants->reads_all_keys |=
	    added->is_read_only && !client_key_has_secret(client) && grants->of[GRANT_READ].count == 0;
	return 0;
}

int token_plan_grant(const struct token_record *record, const struct token_request *request, struct token_plan *ret,
                     struct err *err)
{
	const char *client = request->client;
	const struct grants *given = request->given;
	const struct token_entry *usable = find_usable(record, client);

	if (client_key_is_ui(client)) {
		ret->is_new = ret->is_created = true;
		ret->reason = TOKEN_REASON_RENEWED;
		ret->grants.lifetime_s = TOKEN_UI_LIFETIME_S;
		return 0;
	}
	if (client_key_has_options(client) && recall(record, client, usable, ret, err) < 0)
		return -1;
	if (usable && given->lifetime_s && (usable->expires_at - record->now_s) * 2 < ret->grants.lifetime_s &&
	    usable->expires_at > 0) {
		ret->reason = TOKEN_REASON_NEARLY_EXPIRED;
		usable = NULL;
	} else if (!usable && find_valid(record, client, TOKEN_COPIED)) {
		ret->reason = TOKEN_REASON_COPIED;
	}
	ret->is_new = ret->is_created = !usable;
	ret->accessor = usable ? xstrdup(usable->accessor) : NULL;
	if (!client_key_has_options(client))
		return 0;
	if (usable && given->lifetime_s && given->lifetime_s != ret->grants.lifetime_s)
		return refuse(client, "already exists, and Consul cannot change its expiry", err);
	if (!usable && !client_key_has_secret(client) && grants_count(given) > 0) {
		const int64_t lifetime_s = ret->grants.lifetime_s;

		grants_release(&ret->grants);
		ret->grants.lifetime_s = lifetime_s;
		ret->uses_record = false;
	}
	if (given->lifetime_s)
		ret->grants.lifetime_s = given->lifetime_s;
	if (!usable && !client_key_has_secret(client) && grants_count(&ret->grants) + grants_count(given) == 0)
		return err_set(
		    err, ERR_USAGE,
		    "a new token needs --read-prefix, --write-prefix, --key-prefix, --policy or --read-only");
	return add_options(client, given, ret, err);
}

int token_plan_review(const struct token_record *record, const struct token_request *request, struct token_plan *plan,
                      bool *ret_needs_write, struct err *err)
{
	_cleanup_(grants_release) struct grants recorded = { 0 }, dropped = { 0 }, added = { 0 }, missing = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	const struct token_entry *entry = token_record_find(record, plan->accessor);
	const struct token_entry *usable = find_usable(record, request->client);

	if (entry && entry->state == TOKEN_REVOKED)
		return err_set(err, ERR_CONFLICT, "the ACL token has just been revoked; run this command again");
	/* Another run has written its own token to the Secret, so that token needs the options. */
	if (usable && usable != entry && client_key_has_secret(request->client)) {
		replace_string(&plan->accessor, xstrdup(usable->accessor));
		entry = usable;
	}
	plan->is_new = false;
	grants_add_missing(&dropped, &plan->recorded, entry ? entry->listed : NULL);
	if (read_options(record, request->client, &recorded, &damaged) == 0)
		grants_add(&added, &recorded, &dropped);
	if (add_options(request->client, &added, plan, err) < 0)
		return err_wrap(err, "another run has changed the client");
	if (entry && entry->listed)
		grants_add_missing(&missing, &plan->grants, entry->listed);
	*ret_needs_write = grants_count(&missing) > 0;
	return 0;
}

/* A secondary datacenter lists a new token only after it has been replicated. */
static void make_current(struct token_record *record, const char *client, const struct token_plan *plan)
{
	struct token_entry *entry = token_record_find(record, plan->accessor), *other;

	if (!entry)
		entry = token_record_add(record, plan->accessor, client);
	if (!entry->listed && entry->expires_at == 0 && plan->grants.lifetime_s > 0)
		entry->expires_at = record->now_s + plan->grants.lifetime_s;
	other = token_record_current(record, client);
	if (other && other != entry)
		set_state(record, other, TOKEN_FORMER);
	set_state(record, entry, TOKEN_CURRENT);
	if (client_key_has_options(client))
		entry->index = json_int_at(entry->listed, "ModifyIndex", 1);
}

/* Earlier releases gave the UI tokens that never expire. */
static void revoke_lasting(struct token_record *record, const char *client)
{
	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (entry->state != TOKEN_CURRENT && entry->expires_at == 0 && str_equal(entry->client, client))
			set_state(record, entry, TOKEN_REVOKED);
}

cJSON *token_plan_record_grant(struct token_record *record, const struct token_request *request,
                               const struct token_plan *plan)
{
	_cleanup_free_ char *options = client_key_has_options(request->client) ? grants_encode(&plan->grants) : NULL;
	cJSON *data;

	if (plan->accessor)
		make_current(record, request->client, plan);
	if (plan->accessor && client_key_is_ui(request->client))
		revoke_lasting(record, request->client);
	data = token_record_encode(record);
	json_set(data, request->client, json_string(options));
	if (plan->accessor && (plan->is_created || !str_equal(options, token_record_options(record, request->client))))
		add_to_log(data, record->now_s, request, plan->is_created ? "granted" : "changed", &plan->grants);
	return data;
}

/* ----------------------------------------------------------------------------------------- revocations */

cJSON *token_plan_record_revocation(struct token_record *record, const struct token_request *request)
{
	bool has_changed = false;
	cJSON *data;

	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (entry->state != TOKEN_REVOKED && str_equal(entry->client, request->client)) {
			set_state(record, entry, TOKEN_REVOKED);
			has_changed = true;
		}
	data = token_record_encode(record);
	json_set(data, request->client, NULL);
	if (has_changed)
		add_to_log(data, record->now_s, request, "revoked", NULL);
	return data;
}

const cJSON *token_plan_find_lookalike(const struct token_record *record, const char *client)
{
	_cleanup_free_ char *description = client_key_description(client);
	_cleanup_(grants_release) struct grants recorded = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;
	const bool is_unknown = !token_record_current(record, client) && !token_record_knows(record, client) &&
	                        read_options(record, client, &recorded, &damaged) == 0;

	JSON_FOR_EACH (token, record->tokens) {
		const char *accessor = json_string_at(token, "AccessorID"), *own = json_string_at(token, "Description");
		_cleanup_(grants_release) struct grants missing = { 0 };

		if (token_record_find(record, accessor))
			continue;
		if (own && strstr(own, description))
			return token;
		grants_add_missing(&missing, &recorded, token);
		/* Other tokens often share a policy of the user, but rarely one that the plugin has created. */
		if (is_unknown && grants_count(&recorded) > recorded.of[GRANT_POLICY].count &&
		    grants_count(&missing) == 0)
			return token;
	}
	return NULL;
}

/* -------------------------------------------------------------------------------------------- restores */

static bool has_detached_policy(const struct token_record *record, const struct token_entry *entry)
{
	_cleanup_(grants_release) struct grants recorded = { 0 }, missing = { 0 };
	_cleanup_err_ struct err damaged = ERR_INIT;

	if (!entry->listed || token_entry_is_older_than_record(entry) ||
	    read_options(record, entry->client, &recorded, &damaged) < 0)
		return false;
	grants_add_missing(&missing, &recorded, entry->listed);
	return grants_count(&missing) > 0;
}

static void record_saved_token(struct token_record *record, const struct token_snapshot *snapshot,
                               const struct acl_item *token)
{
	_cleanup_free_ char *client = client_key_described(token->name);
	struct token_entry *entry = *token->method ? NULL : token_record_find(record, token->id);
	const int64_t next_index = token->index < INT64_MAX ? token->index + 1 : INT64_MAX;

	if (!entry && client && *token->id) {
		entry = token_record_add(record, token->id, client);
		entry->expires_at = token->expires_at;
		/* --remove deletes the Secret, so the token in a Secret was not revoked with the plugin. */
		if (strv_search(snapshot->held, token->secret) && !token_record_current(record, client)) {
			entry->state = TOKEN_CURRENT;
			entry->index = token_record_options(record, client) ? next_index : 0;
		}
	}
	if (!entry)
		return;
	/* An unrecorded token that Consul already has is this installation's own. */
	if (snapshot->is_of_other_installation && !entry->is_recorded && !entry->listed)
		entry->state = TOKEN_COPIED;
	/* Indexes start over after a loss of data, so the snapshot's index can be higher than the recorded one. */
	if (entry->index > 0 && entry->index < next_index)
		entry->index = next_index;
}

cJSON *token_plan_record_restore(struct token_record *record, const struct token_snapshot *snapshot)
{
	const struct acl_list *tokens = &snapshot->acls->of[ACL_KIND_TOKEN];

	ARRAY_FOR_EACH (entry, record->entries, record->count)
		if (has_detached_policy(record, entry))
			entry->index = 0;
	ARRAY_FOR_EACH (token, tokens->items, tokens->count)
		record_saved_token(record, snapshot, token);
	return token_record_encode(record);
}
