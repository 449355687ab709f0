/* See year_access.h: the rules. */
#include "year_access.h"

static bool has_secret(int client)
{
	return client_key_has_secret(access_clients[client]);
}

void access_rules_request(struct year_access *access, int client, unsigned given)
{
	given = access_meaning(client, given);
	access->asked[client] |= given;
	access->printed[client] = 0;
	for (int token = 1; token <= access->token_count; token++)
		if (access->truth[token].client == client) {
			access->truth[token].detached &= ~given;
			access->truth[token].withdrawn &= ~given;
		}
}

/* A new token may also get the permissions that the client has through a valid token that was not revoked. */
static unsigned present_permissions(const struct year_access *access, int client)
{
	unsigned permissions = 0;

	for (int token = 1; token <= access->token_count; token++)
		if (access->truth[token].client == client && !access->truth[token].is_revoked &&
		    access_is_valid(access, token))
			permissions |= access->consul.tokens[token].permissions;
	return permissions & ((1u << GRANTED_PERMISSIONS) - 1);
}

void access_rules_write(const struct access_run *run, int token, unsigned permissions)
{
	struct year_access *access = run->access;
	const struct token_truth *truth = &access->truth[token];
	unsigned allowed;

	if (run->client >= 0)
		access->asked[truth->client] |= run->present;
	allowed = access->asked[truth->client];
	if (run->given != 0)
		allowed = access_meaning(truth->client, run->given);
	/* After a loss of data, Raft's indexes start over, and no longer show whether an edit is newer than the record.
	 */
	if (!access->has_lost_data)
		allowed &= ~truth->detached;
	if (permissions & ~allowed)
		rules_violation(access->rules, "permissions", "token %d gets the permissions %#x unasked", token,
		                permissions & ~allowed);
}

void access_rules_read(struct access_run *run)
{
	if (run->client >= 0)
		run->present |= present_permissions(run->access, run->client);
}

void access_rules_saved(struct year_access *access)
{
	for (int client = 0; client < ACCESS_CLIENTS; client++) {
		const char *options = cJSON_GetStringValue(json_get(access->record, access_clients[client]));
		_cleanup_(grants_release) struct grants grants = { 0 };
		_cleanup_err_ struct err err = ERR_INIT;

		if (options && grants_decode(&grants, options, &err) == 0 && grants.of[GRANT_POLICY].count > 0)
			rules_violation(access->rules, "recorded",
			                "a policy that was attached by hand is recorded for %s",
			                access_clients[client]);
	}
}

void access_rules_printed(const struct access_run *run, int token, int64_t lifetime_s, unsigned recorded)
{
	struct year_access *access = run->access;
	struct token_truth *truth = &access->truth[token];
	const unsigned permissions = access->consul.tokens[token].permissions;

	trace(access->model, "access: token %d is printed", token);
	if (truth->is_revoked)
		rules_violation(access->rules, "revoked", "the revoked token %d was printed", token);
	else if (!access_is_valid(access, token) || truth->client != run->client)
		rules_violation(access->rules, "access", "token %d was printed, but is not a valid token of the client",
		                token);
	if (truth->is_foreign && (truth->is_marked || truth->is_known) && !truth->is_adopted)
		rules_violation(access->rules, "access", "token %d of another cluster was printed", token);
	if (run->given != 0 && permissions != access_meaning(run->client, run->given))
		rules_violation(access->rules, "access", "token %d has other permissions than were asked for", token);
	if (has_secret(run->client) && token != access->held && access->held != 0)
		rules_violation(access->rules, "access", "token %d is not the token in the Secret", token);
	if (lifetime_s > 0 && truth->expires_at - access_now(access) < lifetime_s / 2)
		rules_violation(access->rules, "access", "token %d was printed, but is nearly expired", token);
	truth->is_known = true;
	truth->is_adopted = truth->is_foreign;
	if (run->given != 0)
		truth->withdrawn |= truth->granted & ~permissions;
	truth->granted = permissions & recorded;
	truth->granted_index = access->consul.tokens[token].modify_index;
	access->printed[run->client] = token;
}

void access_rules_removal_begins(struct year_access *access, int client)
{
	access->printed[client] = 0;
	for (int token = 1; token <= access->token_count; token++) {
		struct token_truth *truth = &access->truth[token];

		if (truth->client != client)
			continue;
		truth->may_be_revoked = true;
		truth->is_recognizable = access_is_valid(access, token) && !access->consul.tokens[token].is_edited;
	}
}

void access_rules_delete(const struct access_run *run, int token)
{
	if (!run->access->truth[token].may_be_revoked)
		rules_violation(run->access->rules, "revocation", "token %d is revoked, but nobody asked for that",
		                token);
}

void access_rules_removed(struct year_access *access, int client, bool overlaps)
{
	for (int token = 1; token <= access->token_count; token++) {
		struct token_truth *truth = &access->truth[token];

		if (truth->client != client || !(truth->is_known || truth->is_recognizable))
			continue;
		truth->is_revoked = true;
		if (access_is_valid(access, token))
			rules_violation(access->rules, "revoked", "token %d is valid after its removal", token);
	}
	if (!overlaps)
		access->asked[client] = 0;
}

void access_rules_data_replaced(struct year_access *access)
{
	for (int token = 1; token <= access->token_count; token++)
		access->truth[token].detached = 0;
}

/*
 * Raft's indexes start over after a loss of data, so a token from before the loss can have a higher index than its last
 * grant. Nothing then distinguishes it from a token whose policy a user has detached, which the plugin must not attach.
 */
bool access_rules_looks_edited(const struct year_access *access, int token)
{
	const struct acl_version *version = &access->consul.tokens[token];
	const struct token_truth *truth = &access->truth[token];

	return access->has_lost_data && access_is_valid(access, token) &&
	       version->modify_index >= truth->granted_index && (truth->granted & ~version->permissions);
}

void access_rules_none_revived(struct year_access *access, const char *when)
{
	for (int token = 1; token <= access->token_count; token++)
		if (access->truth[token].is_revoked && access_is_valid(access, token))
			rules_violation(access->rules, "revoked", "the revoked token %d is valid %s", token, when);
}

void access_rules_given_back(struct year_access *access)
{
	ARRAY_FOR_EACH (token, access->printed, ACCESS_CLIENTS) {
		const struct token_truth *truth = &access->truth[*token];
		const unsigned permissions = access->consul.tokens[*token].permissions;

		if (!access_is_valid(access, *token))
			continue;
		if (truth->granted & ~permissions)
			rules_violation(access->rules, "access", "token %d is missing a permission after a restore",
			                *token);
		if (truth->withdrawn & permissions)
			rules_violation(access->rules, "withdrawn", "a restore gives token %d the permissions %#x back",
			                *token, truth->withdrawn & permissions);
	}
}

void access_rules_record_lost(struct year_access *access)
{
	for (int token = 1; token <= access->token_count; token++) {
		struct token_truth *truth = &access->truth[token];

		truth->is_known = truth->is_revoked = false;
		truth->granted = truth->withdrawn = 0;
	}
	for (int client = 0; client < ACCESS_CLIENTS; client++)
		access->is_declared[client] = false;
}
