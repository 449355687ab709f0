/* See tokens.h: the commands and the events. */
#include "tokens.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tokens/acl_merge.h"
#include "consul/model/tokens/plan.h"

#define chance(tokens_, permille_) random_chance(&(tokens_)->random, permille_)
#define any(tokens_, low_, high_)  random_int(&(tokens_)->random, low_, high_)

#define APP_SECRET    "consul-app-web"
#define APP_TOKEN_KEY "CONSUL_HTTP_TOKEN"

enum { KILL_PERMILLE = 450, WRITES_MAX = 30 };

static bool exists(const struct tokens *tokens, enum own_token kind)
{
	return kind != OWN_DATAPLANE && !(own_token_kinds[kind].is_of_servers && tokens->year->keys.is_chart);
}

/* Takes ownership of `texts`. */
static void patch(struct tokens *tokens, const char *name, cJSON *texts)
{
	tokens_patch(json_member(tokens->secrets, name), texts);
	cJSON_Delete(texts);
}

/* The processes read their Secrets. */
static void restart(struct tokens *tokens)
{
	static const enum own_token kinds[] = { OWN_SERVERS, OWN_PROBE, OWN_RECOVERY, OWN_AGENT };

	ARRAY_FOR_EACH (kind, kinds, ARRAY_SIZE(kinds))
		replace_string(&tokens->loaded[*kind], tokens_held(tokens, *kind));
}

/* ------------------------------------------------------------------------------------------------ repairs */

static void create_own(struct tokens *tokens, enum own_token kind, const char *secret)
{
	_cleanup_free_ char *accessor = tokens_new_uuid(tokens);
	cJSON *link = kind == OWN_MANAGEMENT ? json_object("ID", json_string(ACL_MANAGEMENT_POLICY), NULL)
	                                     : json_object("Name", json_string(own_token_kinds[kind].policy), NULL);

	tokens_write(tokens,
	             json_object("AccessorID", json_string(accessor), "SecretID", json_string(secret), "Description",
	                         json_string(own_token_kinds[kind].description), "Policies", json_array(link), NULL));
}

static void repair_own(struct tokens *tokens, enum own_token kind, const struct retired_secrets *retired)
{
	_cleanup_free_ char *name = xasprintf("consul%s", own_token_kinds[kind].suffix),
	                    *held = tokens_held(tokens, kind);

	if (tokens_find(tokens, held))
		return;
	if (!json_get(tokens->secrets, name))
		json_set(tokens->secrets, name,
		         json_object("metadata", manifest_metadata_of("sim", "consul", own_token_kinds[kind].suffix),
		                     "data", cJSON_CreateObject(), NULL));
	if (!held || retired_secrets_have(retired, held)) {
		replace_string(&held, tokens_new_uuid(tokens));
		patch(tokens, name, own_token_texts(kind, json_get(tokens->secrets, name), held));
	}
	if (kind == OWN_RECOVERY)
		patch(tokens, "consul-acl-bootstrap", json_object(MANIFEST_KEY_RECOVERY, json_string(held), NULL));
	else
		create_own(tokens, kind, held);
}

/* This stands in for `deploy --reset-acls`, `client agent` and `snapshot schedule`. */
static void repair(struct tokens *tokens)
{
	_cleanup_(retired_secrets_release) struct retired_secrets retired = { 0 };

	retired_secrets_decode(tokens->record, &retired);
	for (enum own_token kind = 0; kind < OWN_TOKENS; kind++)
		if (exists(tokens, kind))
			repair_own(tokens, kind, &retired);
	tokens_check(tokens);
}

/* ------------------------------------------------------------------------------------------------ clients */

static void read_record(struct tokens *tokens, struct token_record *ret)
{
	*ret = (struct token_record){ .data = cJSON_Duplicate(tokens->record, true),
		                      .tokens = cJSON_Duplicate(tokens->consul, true),
		                      .now_s = tokens_now_s(tokens) };
	token_record_compare(ret);
}

static void save_record(struct tokens *tokens, cJSON *data)
{
	cJSON_Delete(tokens->record);
	tokens->record = data;
}

static void store_app_token(struct tokens *tokens, const char *secret)
{
	cJSON *labels = json_object(CLIENT_LABEL_CLUSTER, json_string("consul"), CLIENT_LABEL_CLUSTER_NAMESPACE,
	                            json_string("sim"), NULL);
	cJSON *metadata = json_object("name", json_string(APP_SECRET), "labels", labels, "annotations",
	                              json_object(CLIENT_ANNOTATION_NAME, json_string("web"), NULL), NULL);

	json_set(tokens->secrets, APP_SECRET, json_object("metadata", metadata, "data", cJSON_CreateObject(), NULL));
	patch(tokens, APP_SECRET, json_object(APP_TOKEN_KEY, json_string(secret), NULL));
}

/* This stands in for a `client` command, if the client has no valid token. */
static void grant(struct tokens *tokens, const char *client)
{
	_cleanup_(token_record_release) struct token_record record = { 0 };
	_cleanup_(grants_release) struct grants grants = { 0 };
	_cleanup_links_ struct links links = { 0 };
	_cleanup_free_ char *accessor = tokens_new_uuid(tokens), *secret = tokens_new_uuid(tokens);
	_cleanup_free_ char *description = client_key_description(client), *options = NULL;
	struct token_entry *current;

	read_record(tokens, &record);
	current = token_record_current(&record, client);
	if (current && current->listed)
		return;
	if (current)
		current->state = TOKEN_FORMER;
	strv_add(&grants.of[GRANT_READ], "shop/");
	links = links_of_client(client, &grants);
	json_set(links.token, "AccessorID", json_string(accessor));
	json_set(links.token, "SecretID", json_string(secret));
	json_set(links.token, "Description", json_string(description));
	tokens_write(tokens, TAKE(links.token));
	if (client_key_has_secret(client))
		store_app_token(tokens, secret);
	token_record_add(&record, accessor, client)->state = TOKEN_CURRENT;
	save_record(tokens, token_record_encode(&record));
	options = grants_encode(&grants);
	json_set(tokens->record, client, json_string(options));
}

static void grant_all(struct tokens *tokens)
{
	ARRAY_FOR_EACH (client, tokens_clients, TOKENS_CLIENTS)
		grant(tokens, *client);
}

static void remove_client(struct tokens *tokens)
{
	const char *client = tokens_clients[any(tokens, 0, TOKENS_CLIENTS - 1)];
	_cleanup_(token_record_release) struct token_record record = { 0 };
	_cleanup_strv_ struct strv clients = STRV_INIT;

	trace(tokens->year->model, "tokens: %s is removed", client);
	strv_add(&clients, client);
	read_record(tokens, &record);
	save_record(tokens, token_plan_record_revocation(&record, &clients, "user"));
	TOKEN_RECORD_FOR_CLIENT (entry, &record, client)
		tokens_delete(tokens, entry->accessor);
	if (client_key_has_secret(client))
		json_set(tokens->secrets, APP_SECRET, NULL);
}

static void attach_by_hand(struct tokens *tokens)
{
	_cleanup_free_ char *description = client_key_description(tokens_clients[any(tokens, 0, TOKENS_CLIENTS - 1)]);
	cJSON *token = cJSON_Duplicate(json_find(tokens->consul, "Description", description), true), *link;

	if (!token)
		return;
	cJSON_ArrayForEach (link, json_member(token, "Policies"))
		json_set(link, "ID", NULL);
	cJSON_AddItemToArray(json_member(token, "Policies"), json_object("Name", json_string("operators"), NULL));
	tokens_write(tokens, token);
}

/* --------------------------------------------------------------------------------------------------- data */

static void save_snapshot(struct tokens *tokens)
{
	struct tokens_snapshot *snapshot = &tokens->snapshots[any(tokens, 0, TOKENS_SNAPSHOTS - 1)];

	cJSON_Delete(snapshot->tokens);
	*snapshot = (struct tokens_snapshot){ cJSON_Duplicate(tokens->consul, true), tokens_now_s(tokens) };
}

/* Returns the token that the item of the merged set stands for. */
static cJSON *copy_merged_token(const struct tokens *tokens, const struct tokens_snapshot *snapshot,
                                const struct acl_item *item)
{
	const cJSON *current = tokens_find(tokens, item->secret);

	if (str_equal(json_string_at(current, "AccessorID"), item->id))
		return cJSON_Duplicate(current, true);
	return cJSON_Duplicate(json_find(snapshot->tokens, "SecretID", item->secret), true);
}

/* This stands in for `snapshot restore --restore-acls`. */
static void restore(struct tokens *tokens)
{
	const struct tokens_snapshot *snapshot = &tokens->snapshots[any(tokens, 0, TOKENS_SNAPSHOTS - 1)];
	_cleanup_(acl_set_release) struct acl_set saved = { 0 }, current = { 0 }, merged = { 0 };
	_cleanup_(token_record_release) struct token_record record = { 0 };
	_cleanup_free_ char *own = tokens_held(tokens, OWN_MANAGEMENT);
	_cleanup_strv_ struct strv held = STRV_INIT;
	cJSON *result;

	if (!snapshot->tokens)
		return;
	trace(tokens->year->model, "tokens: a snapshot's ACLs are restored");
	tokens_list_secrets(&(struct tokens){ .secrets = tokens->secrets }, &held);
	strv_sort(&held);
	read_record(tokens, &record);
	tokens_encode(snapshot->tokens, &saved);
	tokens_encode(tokens->consul, &current);
	acl_merge(&(struct acl_merge_request){ &saved, &current, snapshot->saved_at, &record, &held, own, 0 }, &merged);
	result = cJSON_CreateArray();
	ARRAY_FOR_EACH (item, merged.of[ACL_KIND_TOKEN].items, merged.of[ACL_KIND_TOKEN].count)
		cJSON_AddItemToArray(result, copy_merged_token(tokens, snapshot, item));
	cJSON_Delete(tokens->consul);
	tokens->consul = result;
	repair(tokens);
}

static void lose_data(struct tokens *tokens)
{
	trace(tokens->year->model, "tokens: all tokens are lost");
	cJSON_Delete(tokens->consul);
	tokens->consul = cJSON_CreateArray();
	repair(tokens);
	restart(tokens);
}

static void copy_manifests(struct tokens *tokens)
{
	cJSON_Delete(tokens->old_secrets);
	tokens->old_secrets = cJSON_Duplicate(tokens->secrets, true);
}

/* The user notices the failures at once. */
static void apply_old_manifest(struct tokens *tokens)
{
	const enum own_token kind = (enum own_token)any(tokens, 0, OWN_TOKENS - 1);
	_cleanup_free_ char *name = xasprintf("consul%s", own_token_kinds[kind].suffix);

	if (!json_get(tokens->old_secrets, name))
		return;
	trace(tokens->year->model, "tokens: an old manifest of %s is applied", name);
	json_set(tokens->secrets, name, cJSON_Duplicate(json_get(tokens->old_secrets, name), true));
	repair(tokens);
	restart(tokens);
}

/* ----------------------------------------------------------------------------------------------- commands */

/* The first use follows the choice of the servers' owner. */
static void set_up(struct tokens *tokens)
{
	if (json_first(tokens->secrets))
		return;
	repair(tokens);
	restart(tokens);
	grant_all(tokens);
	copy_manifests(tokens);
	ARRAY_FOR_EACH (snapshot, tokens->snapshots, TOKENS_SNAPSHOTS)
		*snapshot = (struct tokens_snapshot){ cJSON_Duplicate(tokens->consul, true), tokens_now_s(tokens) };
}

static int run_rotation(struct tokens *tokens, const struct strv *only, struct token_round *round, struct err *err)
{
	const struct token_rotation_ops ops = tokens_ops(tokens);
	_cleanup_free_ char *caller = xstrdup_null(tokens->caller);

	if (token_round_prepare(&ops, &(struct token_rotation_request){ only, tokens->pause, caller, false }, round,
	                        err) < 0)
		return -1;
	/* A full rotation may have failed before it was recorded, so that a narrow one is resumed instead. */
	if (!round->plan.is_resumed || only->count > 0)
		strv_release(&tokens->known);
	if (!round->plan.is_resumed && only->count == 0)
		tokens_list_secrets(tokens, &tokens->known);
	return token_round_execute(&ops, round, err);
}

enum year_outcome tokens_rotate(struct tokens *tokens, const struct strv *words)
{
	struct year *year = tokens->year;
	_cleanup_(token_round_release) struct token_round round = { 0 };
	_cleanup_strv_ struct strv only = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	int status;

	set_up(tokens);
	keys_notice_starts(&year->keys, false);
	for (size_t i = 1; i < words->count; i++)
		if (str_equal(words->items[i - 1], "--only"))
			strv_add(&only, words->items[i]);
	tokens->pause = TRISTATE_UNSET;
	if (strv_contains(words, "--pause") || strv_contains(words, "--pause=false"))
		tokens->pause = tristate_of(strv_contains(words, "--pause"));
	replace_string(&tokens->caller, tokens_held(tokens, OWN_MANAGEMENT));
	tokens->writes = 0;
	tokens->is_killed = false;
	tokens->has_faults = year->may_fail && chance(tokens, 300);
	tokens->last_write =
	    year->may_fail && chance(tokens, KILL_PERMILLE) ? any(tokens, 1, WRITES_MAX) : year->kill_after;
	status = run_rotation(tokens, &only, &round, &err);
	trace(year->model, "the tool ends: %s", status == 0 ? "done" : err.message);
	year_note_end(year, &err, tokens->is_killed);
	if (status < 0 && !tokens->is_killed && !year->last.is_refusal && err.kind != ERR_UNAVAILABLE)
		rules_violation(year->model->rules, "resume", "a rotation of the tokens fails: %s", err.message);
	if (status < 0)
		return year->last.is_refusal ? YEAR_REFUSED : YEAR_INTERRUPTED;
	tokens_check_result(tokens, &round);
	year->story->totals->rotated_tokens += !round.is_paused;
	return round.is_paused ? YEAR_PAUSED : YEAR_DONE;
}

void tokens_follow_command(struct tokens *tokens, const struct strv *words)
{
	if (!json_first(tokens->secrets))
		return;
	if (strv_contains(words, "restore"))
		restore(tokens);
	else if (strv_contains(words, "deploy"))
		repair(tokens);
	else if (str_is_one_of(words->items[0], WORDS("restart", "replace", "upgrade")))
		restart(tokens);
}

static void rotate(struct tokens *tokens)
{
	static const char *const lines[] = { "rotate tokens",
		                             "rotate tokens",
		                             "rotate tokens --pause",
		                             "rotate tokens --pause=false",
		                             "rotate tokens --only management,recovery",
		                             "rotate tokens --only clients,agent" };

	year_run_command(tokens->year, lines[any(tokens, 0, (int)ARRAY_SIZE(lines) - 1)]);
}

void tokens_pass_time(struct tokens *tokens)
{
	static void (*const events[])(struct tokens * tokens) = {
		rotate,         rotate,    rotate,        restore,        save_snapshot, lose_data, apply_old_manifest,
		copy_manifests, grant_all, remove_client, attach_by_hand, restart,
	};

	set_up(tokens);
	while (tokens->year->model->rules->violations == 0 && chance(tokens, 400))
		events[any(tokens, 0, (int)ARRAY_SIZE(events) - 1)](tokens);
}

struct tokens *tokens_new(struct year *year)
{
	struct tokens *tokens = xcalloc(1, sizeof(*tokens));

	tokens->year = year;
	tokens->random.state = year->model->seed ^ 0x70ce25;
	tokens->consul = cJSON_CreateArray();
	tokens->secrets = cJSON_CreateObject();
	return tokens;
}

void tokens_free(struct tokens *tokens)
{
	cJSON_Delete(tokens->consul);
	cJSON_Delete(tokens->secrets);
	cJSON_Delete(tokens->record);
	cJSON_Delete(tokens->old_secrets);
	ARRAY_FOR_EACH (loaded, tokens->loaded, OWN_TOKENS)
		free(*loaded);
	ARRAY_FOR_EACH (snapshot, tokens->snapshots, TOKENS_SNAPSHOTS)
		cJSON_Delete(snapshot->tokens);
	strv_release(&tokens->revoked);
	strv_release(&tokens->known);
	free(tokens->caller);
	free(tokens);
}
