/* See restore_stage.h. */
#include "restore_stage.h"

#include <stdio.h>

#include "support/script.h"
#include "util/file.h"

#define PROGRAM "kubectl consul "

static void list_secrets(const struct live *live, struct strv *secrets)
{
	JSON_FOR_EACH (token, json_get(live->data, "tokens"))
		if (!str_equal(json_string_at(token, "SecretID"), "anonymous"))
			strv_add(secrets, json_string_at(token, "SecretID"));
}

struct trial restore_try(struct stage *stage, const char *command, struct trial_options options, int exit_code)
{
	_cleanup_strv_ struct strv secrets = STRV_INIT;
	struct trial trial;

	list_secrets(stage->live, &secrets);
	trial = stage_advance(stage, command, options);
	list_secrets(stage->live, &secrets);
	cr_assert_eq(trial.result.exit_code, exit_code, "%s: exit code %d:\n%s%s", command, trial.result.exit_code,
	             trial.result.output, trial.result.error_output);
	ARRAY_FOR_EACH (secret, secrets.items, secrets.count)
		cr_assert_not(cli_says(&trial.result, *secret), "%s prints the secret %s", command, *secret);
	return trial;
}

void restore_expect(struct stage *stage, const char *command, int exit_code, const char *text)
{
	_cleanup_trial_ struct trial trial = restore_try(stage, command, NO_HOOKS, exit_code);

	cli_assert_says(&trial.result, text);
}

char *restore_printed_command(const struct trial *trial, const char *label)
{
	_cleanup_free_ char *output = xasprintf("%s%s", trial->result.output, trial->result.error_output);
	const char *start = strstr(output, label);

	start = start ? strstr(start, PROGRAM) : NULL;
	cr_assert(start, "no command after \"%s\":\n%s", label, output);
	start += strlen(PROGRAM);
	return xstrndup(start, strcspn(start, "\r\n"));
}

void restore_write_snapshot(struct stage *stage, const char *name, const void *extra, size_t length)
{
	_cleanup_free_ char *path = file_join(stage->directory, name);
	_cleanup_buf_ struct buf archive = BUF_TEXT;
	FILE *file = fopen(path, "we");

	cr_assert(file);
	live_save_snapshot(stage->live, extra, length, &archive);
	cr_assert_eq(fwrite(archive.data, 1, archive.len, file), archive.len);
	cr_assert_eq(fclose(file), 0);
}

cJSON *restore_copy_acls(const struct live *live)
{
	cJSON *acls = cJSON_Duplicate(live->data, true);

	json_set(acls, "keys", NULL);
	json_set(acls, "nodes", NULL);
	return acls;
}

void restore_expect_acls(const struct live *live, const cJSON *expected)
{
	_cleanup_json_ cJSON *acls = restore_copy_acls(live);
	_cleanup_free_ char *text = json_text(acls), *expected_text = json_text(expected);

	cr_expect(json_equal(acls, expected), "the ACLs are\n%s\ninstead of\n%s", text, expected_text);
}

const cJSON *restore_find_token(const struct live *live, const char *text)
{
	JSON_FOR_EACH (token, json_get(live->data, "tokens"))
		if (strstr(json_string_or(token, "Description", ""), text))
			return token;
	return NULL;
}

void restore_add_token(struct live *live, int number, const char *description, const char *method)
{
	_cleanup_free_ char *id = xasprintf("acce5500-0000-4000-8000-%012d", number);

	live_set_acl(live, "tokens", id,
	             json_object("AccessorID", json_string(id), "SecretID",
	                         json_stringf("5ec2e700-0000-4000-8000-%012d", number), "Description",
	                         json_string(description), "AuthMethod", json_string(method), NULL));
}

void restore_delete_token(struct live *live, const char *text)
{
	const cJSON *token = restore_find_token(live, text);

	if (token)
		live_set_acl(live, "tokens", token->string, NULL);
}

bool restore_has_key(const struct live *live, const char *key)
{
	return json_get(json_get(live->data, "keys"), key);
}

bool restore_is_request(const struct apiserver_request *request, const char *method, const char *path)
{
	return str_equal(request->method, method) && match_pattern(path, request->path);
}

size_t restore_count_uploads(const struct trial *trial)
{
	return apiserver_count(trial->live->api, "PUT", "/v1/snapshot");
}
