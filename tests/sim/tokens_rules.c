/* See tokens.h: the rules. */
#include "tokens.h"

#define violation(tokens_, ...) rules_violation((tokens_)->year->model->rules, __VA_ARGS__)

void tokens_check(struct tokens *tokens)
{
	_cleanup_free_ char *management = tokens_held(tokens, OWN_MANAGEMENT);

	if (!tokens->year->keys.is_chart && !tokens_is_management(tokens_find(tokens, management)))
		violation(tokens, "management", "the Secret has no management token that works");
	JSON_FOR_EACH (token, tokens->consul)
		if (strv_contains(&tokens->revoked, json_string_at(token, "SecretID")))
			violation(tokens, "retired", "the revoked secret %.8s works again",
			          json_string_at(token, "SecretID"));
}

static bool is_privileged(const cJSON *token)
{
	const char *description = json_string_at(token, "Description");

	return str_equal(description, own_token_kinds[OWN_MANAGEMENT].description) ||
	       str_equal(description, own_token_kinds[OWN_SNAPSHOT].description);
}

void tokens_check_creation(struct tokens *tokens, const cJSON *token)
{
	if (is_privileged(token))
		return;
	JSON_FOR_EACH (other, tokens->consul)
		if (is_privileged(other) && strv_contains(&tokens->known, json_string_at(other, "SecretID")))
			violation(tokens, "early", "the old token %.8s can read a new token",
			          json_string_at(other, "SecretID"));
}

void tokens_check_deletion(struct tokens *tokens, const cJSON *token)
{
	const char *secret = json_string_at(token, "SecretID");
	_cleanup_free_ char *client = client_key_described(json_string_at(token, "Description"));
	_cleanup_json_ cJSON *intent = cJSON_Parse(tokens->year->keys.token_mark);
	const bool may_cut_off = json_get(intent, "pausedAt") || !json_bool_at(intent, "pause", true);

	for (enum own_token kind = 0; kind < OWN_TOKENS; kind++)
		if (str_equal(tokens->loaded[kind], secret))
			violation(tokens, "working", "the %s token is revoked while it is in use",
			          own_token_kinds[kind].name);
	if (client && !may_cut_off && !tokens_is_management(token))
		violation(tokens, "working", "the token of %s is revoked before the pause", client);
}

static void check_permissions(struct tokens *tokens, const struct token_record *record, const char *client)
{
	const struct token_entry *entry = token_record_current(record, client);
	const char *options = token_record_options(record, client);
	_cleanup_(grants_release) struct grants grants = { 0 };
	_cleanup_strv_ struct strv names = STRV_INIT, differences = STRV_INIT;
	_cleanup_links_ struct links links = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;

	if (!entry)
		return;
	if (!options || grants_decode(&grants, options, &err) < 0 || !entry->listed) {
		violation(tokens, "exact", "%s has no options or no valid token after the rotation", client);
		return;
	}
	links = links_of_client(client, &grants);
	links_list(entry->listed, &names);
	strv_add_except(&differences, &names, &links.names);
	strv_add_except(&differences, &links.names, &names);
	if (differences.count > 0)
		violation(tokens, "exact", "the token of %s differs from the record: %s", client, differences.items[0]);
}

void tokens_check_result(struct tokens *tokens, const struct token_round *round)
{
	_cleanup_strv_ struct strv present = STRV_INIT;

	if (round->is_paused || *round->plan.intent.goal.only)
		return;
	tokens_list_secrets(tokens, &present);
	if (tokens->loaded[OWN_RECOVERY])
		strv_add(&present, tokens->loaded[OWN_RECOVERY]);
	if (strv_intersect(&present, &tokens->known))
		violation(tokens, "lockout", "a secret from before the rotation is still in use");
	/* A user can attach a policy to a new token during the pause. */
	for (size_t i = 0; i < TOKENS_CLIENTS && !round->plan.is_resumed; i++)
		check_permissions(tokens, &round->facts.record, tokens_clients[i]);
	strv_merge(&tokens->revoked, &tokens->known);
	strv_release(&tokens->known);
}
