/* This file plans how grants, revocations and restores change the record. */
#include "consul/model/tokens/plan.h"

enum { LOGGED_OPTIONS_MAX = 240 };

static cJSON *log_event(int64_t at, const char *user, const char *client, const char *action,
                        const struct grants *grants)
{
	_cleanup_free_ char *text = grants ? grants_text(grants, &(struct grants){ 0 }) : NULL;
	_cleanup_free_ char *options = str_is_empty(text) ? NULL : str_visible(text + 1, LOGGED_OPTIONS_MAX);

	return json_object("at", json_int(at), "user", json_string(user), "client", json_string(client), "action",
	                   json_string(action), "options", json_string(options), NULL);
}

static cJSON *copy_data(const struct token_record *record)
{
	return cJSON_IsObject(record->data) ? cJSON_Duplicate(record->data, true) : cJSON_CreateObject();
}

static int read_options(const struct token_record *record, const char *client, struct grants *ret, struct err *err)
{
	const char *options = token_record_options(record, client);

	if (!options || grants_decode(ret, options, err) == 0)
		return 0;
	grants_release(ret);
	return -1;
}

/* ---------------------------------------------------------------------------------------------- grants */

/* A secondary datacenter lists a new token only after it has been replicated. */
static void make_current(struct token_record *record, const struct token_plan *plan)
{
	struct token_entry *entry = token_record_find(record, plan->accessor), *other;

	if (!entry)
		entry = token_record_add(record, plan->accessor, plan->client);
	if (!entry->listed && entry->expires_at == 0 && plan->grants.lifetime_s > 0)
		entry->expires_at = record->now_s + plan->grants.lifetime_s;
	other = token_record_current(record, plan->client);
	if (other && other != entry)
		token_record_set_state(record, other, TOKEN_FORMER);
	token_record_set_state(record, entry, TOKEN_CURRENT);
	if (client_key_has_options(plan->client))
		entry->index = json_int_at(entry->listed, "ModifyIndex", 1);
}

static void revoke_outliving(struct token_record *record, const struct token_plan *plan)
{
	TOKEN_RECORD_FOR_CLIENT (entry, record, plan->client)
		if (entry->state != TOKEN_CURRENT && strv_contains(&plan->outliving, entry->accessor))
			token_record_set_state(record, entry, TOKEN_REVOKED);
}

cJSON *token_plan_record_grants(struct token_record *record, const struct token_plan *plans, size_t count)
{
	cJSON *data;

	ARRAY_FOR_EACH (plan, plans, count) {
		if (!plan->accessor)
			continue;
		make_current(record, plan);
		revoke_outliving(record, plan);
	}
	data = token_record_encode(record);
	ARRAY_FOR_EACH (plan, plans, count) {
		_cleanup_free_ char *options =
		    client_key_has_options(plan->client) ? grants_encode(&plan->grants) : NULL;
		const bool has_changed = !str_equal(options, token_record_options(record, plan->client));

		if (has_changed)
			json_set(data, plan->client, json_string(options));
		if (plan->accessor && (plan->is_new || has_changed))
			token_record_log(data, log_event(record->now_s, plan->user, plan->client,
			                                 plan->is_new ? "granted" : "changed", &plan->grants));
	}
	return data;
}

cJSON *token_plan_record_declaration(const struct token_record *record, const char *text)
{
	cJSON *data = copy_data(record);

	json_set(data, TOKEN_RECORD_DECLARED, json_string(text));
	return data;
}

/* ----------------------------------------------------------------------------------------- revocations */

cJSON *token_plan_record_revocation(struct token_record *record, const struct strv *clients, const char *user)
{
	_cleanup_strv_ struct strv changed = STRV_INIT;
	cJSON *data;

	ARRAY_FOR_EACH (client, clients->items, clients->count) {
		bool has_changed = false;

		TOKEN_RECORD_FOR_CLIENT (entry, record, *client) {
			has_changed |= entry->state != TOKEN_REVOKED;
			token_record_set_state(record, entry, TOKEN_REVOKED);
		}
		if (has_changed)
			strv_add(&changed, *client);
	}
	data = token_record_encode(record);
	ARRAY_FOR_EACH (client, clients->items, clients->count)
		json_set(data, *client, NULL);
	ARRAY_FOR_EACH (client, changed.items, changed.count)
		token_record_log(data, log_event(record->now_s, user, *client, "revoked", NULL));
	return data;
}

cJSON *token_plan_record_retirement(const struct token_record *record, enum own_token kind, const struct strv *secrets)
{
	_cleanup_(retired_secrets_release) struct retired_secrets retired = { 0 };
	cJSON *data = copy_data(record);

	retired_secrets_decode(data, &retired);
	ARRAY_FOR_EACH (secret, secrets->items, secrets->count)
		retired_secrets_add(&retired, kind, *secret);
	retired_secrets_encode(&retired, data);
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
