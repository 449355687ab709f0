/* See tokens.h: Consul's tokens, and the Secrets. */
#include "tokens.h"
#include "util/base64.h"
#include "util/clock.h"
#include "view.h"

const char *const tokens_clients[TOKENS_CLIENTS] = { "app.web.shop", "token.ci" };

int64_t tokens_now_s(struct tokens *tokens)
{
	tokens->now_ms += SECONDS(1);
	return view_wall_s(tokens->now_ms);
}

char *tokens_new_uuid(struct tokens *tokens)
{
	return xasprintf("%08d-0000-4000-8000-000000000000", ++tokens->serial);
}

const cJSON *tokens_find(const struct tokens *tokens, const char *secret)
{
	return secret ? json_find(tokens->consul, "SecretID", secret) : NULL;
}

bool tokens_is_management(const cJSON *token)
{
	return json_find(json_get(token, "Policies"), "ID", ACL_MANAGEMENT_POLICY) != NULL;
}

char *tokens_held(const struct tokens *tokens, enum own_token kind)
{
	_cleanup_free_ char *name = xasprintf("consul%s", own_token_kinds[kind].suffix);

	return own_token_read(kind, json_get(tokens->secrets, name));
}

void tokens_delete(struct tokens *tokens, const char *accessor)
{
	cJSON *token;

	cJSON_ArrayForEach (token, tokens->consul)
		if (str_equal(json_string_at(token, "AccessorID"), accessor)) {
			cJSON_Delete(cJSON_DetachItemViaPointer(tokens->consul, token));
			return;
		}
}

/* The name of a policy serves as its ID. */
void tokens_write(struct tokens *tokens, cJSON *token)
{
	const cJSON *present = json_find(tokens->consul, "AccessorID", json_string_at(token, "AccessorID"));
	_cleanup_free_ char *now = clock_format_rfc3339(tokens_now_s(tokens));
	cJSON *link;

	cJSON_ArrayForEach (link, json_member(token, "Policies"))
		if (json_get(link, "ID"))
			json_set(link, "Name", json_string("global-management"));
		else
			json_set(link, "ID", json_copy_at(link, "Name"));
	if (present)
		json_set(token, "SecretID", json_copy_at(present, "SecretID"));
	json_set(token, "CreateTime", present ? json_copy_at(present, "CreateTime") : json_string(now));
	json_set(token, "ModifyIndex", json_int(++tokens->serial));
	trace(tokens->year->model, "tokens: %.8s is written for %s", json_string_at(token, "SecretID"),
	      json_string_at(token, "Description"));
	tokens_delete(tokens, json_string_at(token, "AccessorID"));
	cJSON_AddItemToArray(tokens->consul, token);
}

void tokens_patch(cJSON *secret, const cJSON *texts)
{
	cJSON *metadata = json_member(secret, "metadata");

	JSON_FOR_EACH (text, texts) {
		_cleanup_free_ char *encoded = base64_encode(text->valuestring, strlen(text->valuestring));

		json_set(json_member(secret, "data"), text->string, json_string(encoded));
	}
	json_set(metadata, "generation", json_int(json_int_at(metadata, "generation", 0) + 1));
}

static void add_policy(struct acl_set *set, const char *id, const char *name)
{
	_cleanup_json_ cJSON *policy = json_object("ID", json_string(id), "Name", json_string(name), NULL);

	acl_set_add_listed(set, ACL_KIND_POLICY, policy);
}

/* A policy exists if a token has it. */
void tokens_encode(const cJSON *list, struct acl_set *ret)
{
	_cleanup_strv_ struct strv ids = STRV_INIT;

	acl_set_release(ret);
	JSON_FOR_EACH (token, list) {
		acl_set_add_listed(ret, ACL_KIND_TOKEN, token);
		JSON_FOR_EACH (link, json_get(token, "Policies")) {
			if (!strv_contains(&ids, json_string_at(link, "ID")))
				add_policy(ret, json_string_at(link, "ID"), json_string_at(link, "Name"));
			strv_add(&ids, json_string_at(link, "ID"));
		}
	}
	acl_set_sort(ret);
}

void tokens_list_secrets(const struct tokens *tokens, struct strv *ret_secrets)
{
	JSON_FOR_EACH (token, tokens->consul)
		strv_add_once(ret_secrets, json_string_at(token, "SecretID"));
	for (enum own_token kind = 0; kind < OWN_TOKENS; kind++) {
		_cleanup_free_ char *held = tokens_held(tokens, kind);

		if (held)
			strv_add_once(ret_secrets, held);
	}
}
