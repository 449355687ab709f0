/* consul/model/tokens/record.h and plan.h. tests/sim/year_access.h tests sequences of runs. */
#include <criterion/criterion.h>

#include "consul/model/tokens/plan.h"
#include "util/clock.h"

#define CI               "token.ci"
#define WRITES           "{\"write-prefix\":[\"releases/\"]}"
#define HOUR_S           ((int64_t)3600)
#define NOW_S            ((int64_t)1800000000)
#define _cleanup_record_ _cleanup_(token_record_release)
#define _cleanup_plan_   _cleanup_(token_plan_release)

static struct token_record empty_record(void)
{
	return (struct token_record){ .data = cJSON_CreateObject(),
		                      .tokens = cJSON_CreateArray(),
		                      .installation = xstrdup("here"),
		                      .now_s = NOW_S };
}

static void add_entry(struct token_record *record, const char *accessor, const char *state, int64_t at)
{
	json_set(record->data, accessor,
	         json_stringf("{\"client\":\"" CI "\",\"state\":\"%s\",\"at\":%lld}", state, (long long)at));
}

static cJSON *add_token(cJSON *tokens, const char *accessor, int64_t left_s)
{
	_cleanup_free_ char *expires = left_s ? clock_format_rfc3339(NOW_S + left_s) : NULL;
	cJSON *token =
	    json_object("AccessorID", json_string(accessor), "Description",
	                json_string("token ci" CLIENT_DESCRIPTION_END), "ExpirationTime", json_string(expires), NULL);

	cJSON_AddItemToArray(tokens, token);
	return token;
}

static int plan_grant(const struct token_record *record, struct grants given, struct token_plan *ret)
{
	_cleanup_err_ struct err err = ERR_INIT;

	return token_plan_grant(record, &(struct token_request){ .client = CI, .given = &given }, ret, &err);
}

Test(token_plan, adopts_a_description_only_while_the_record_knows_no_token_of_the_client)
{
	for (int is_known = 0; is_known < 2; is_known++) {
		_cleanup_record_ struct token_record record = empty_record();
		_cleanup_plan_ struct token_plan plan = { 0 };

		if (is_known)
			add_entry(&record, "earlier", "revoked", 1);
		add_token(record.tokens, "described", 0);
		token_record_compare(&record);
		cr_assert_eq(plan_grant(&record, (struct grants){ .is_read_only = true }, &plan), 0);
		cr_expect_eq(plan.is_new, is_known);
		cr_expect_eq(token_entry_difference(&record, token_record_find(&record, "described"), NULL),
		             TOKEN_AGREES);
	}
}

Test(token_plan, replaces_a_token_with_less_than_half_of_its_lifetime_only_for_expires)
{
	static const struct {
		int64_t left_s, asked_s;
		bool is_new;
	} rows[] = { { 4 * HOUR_S, 8 * HOUR_S, false },
		     { 4 * HOUR_S - 1, 8 * HOUR_S, true },
		     { 5, HOUR_S, true },
		     { 5, 0, false } };

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_record_ struct token_record record = empty_record();
		_cleanup_plan_ struct token_plan plan = { 0 };

		json_set(record.data, CI, json_string("{\"expires\":28800}"));
		add_token(record.tokens, "old", row->left_s);
		token_record_compare(&record);
		cr_assert_eq(
		    plan_grant(&record, (struct grants){ .lifetime_s = row->asked_s, .is_read_only = true }, &plan), 0);
		cr_expect_eq(plan.is_new, row->is_new, "%lld s left", (long long)row->left_s);
		cr_expect_eq(plan.grants.lifetime_s, row->asked_s ? row->asked_s : 8 * HOUR_S);
	}
}

Test(token_plan, a_damaged_or_unknown_entry_revokes_nothing)
{
	static const char *const values[] = { "{", "[]", "{\"state\":\"revoked\"}",
		                              "{\"client\":\"x\",\"state\":\"revoked\"}",
		                              "{\"client\":\"token.ci\",\"state\":\"future\"}" };

	ARRAY_FOR_EACH (value, values, ARRAY_SIZE(values)) {
		_cleanup_record_ struct token_record record = empty_record();

		json_set(record.data, "id", json_string(*value));
		add_token(record.tokens, "id", 0);
		token_record_compare(&record);
		cr_assert_eq(record.count, 1);
		cr_expect_neq(record.entries->state, TOKEN_REVOKED, "%s", *value);
	}
}

Test(token_plan, the_record_is_bounded_and_keeps_current_tokens_and_the_newest_revocations)
{
	_cleanup_record_ struct token_record record = empty_record();
	_cleanup_json_ cJSON *data = NULL, *log = NULL;

	add_entry(&record, "current", "current", 0);
	add_entry(&record, "former", "former", NOW_S);
	for (int i = 0; i <= TOKEN_RECORD_FORMER_MAX; i++) {
		_cleanup_free_ char *accessor = xasprintf("revoked-%d", i);

		add_entry(&record, accessor, "revoked", i);
	}
	token_record_compare(&record);
	data = token_record_encode(&record);
	cr_expect_eq(cJSON_GetArraySize(data), TOKEN_RECORD_FORMER_MAX + 1);
	cr_expect(json_get(data, "current") && json_get(data, "revoked-1"));
	cr_expect(!json_get(data, "former") && !json_get(data, "revoked-0"));
	for (int i = 0; i <= TOKEN_RECORD_LOG_MAX; i++)
		token_record_log(data, json_int(i));
	log = token_record_read_log(data);
	cr_expect_eq(cJSON_GetArraySize(log), TOKEN_RECORD_LOG_MAX);
	cr_expect_eq(json_first(log)->valueint, 1);
}

Test(token_plan, a_token_that_only_the_snapshot_has_is_not_handed_out)
{
	for (int is_ours = 0; is_ours < 2; is_ours++) {
		_cleanup_record_ struct token_record record = empty_record(), after = empty_record();
		_cleanup_plan_ struct token_plan plan = { 0 };
		_cleanup_(acl_set_release) struct acl_set saved = { 0 };
		const struct token_snapshot snapshot = { &saved, &(struct strv){ 0 }, !is_ours };

		acl_set_add_listed(&saved, ACL_KIND_TOKEN, add_token(after.tokens, "unknown", 0));
		json_set(record.data, CI, json_string(WRITES));
		token_record_compare(&record);
		cJSON_Delete(after.data);
		after.data = token_plan_record_restore(&record, &snapshot);
		token_record_compare(&after);
		cr_expect_eq(token_record_find(&after, "unknown")->state, is_ours ? TOKEN_FORMER : TOKEN_COPIED);
		cr_assert_eq(plan_grant(&after, (struct grants){ 0 }, &plan), 0);
		cr_expect(plan.is_new && plan.grants.of[GRANT_WRITE].count == 1);
	}
}

Test(token_plan, a_removal_by_an_earlier_release_does_not_look_like_a_lost_token)
{
	_cleanup_record_ struct token_record record = empty_record();

	json_set(record.data, "id", json_string("{\"client\":\"" CI "\",\"state\":\"current\",\"index\":7}"));
	token_record_compare(&record);
	cr_expect_eq(token_entry_difference(&record, record.entries, NULL), TOKEN_AGREES);
}

Test(token_plan, the_ui_always_gets_a_new_token_and_only_its_lasting_tokens_are_revoked)
{
	_cleanup_record_ struct token_record record = empty_record();
	_cleanup_plan_ struct token_plan plan = { 0 };
	_cleanup_err_ struct err err = ERR_INIT;
	const struct grants none = { 0 };
	const struct token_request request = { .client = "ui..ns", .given = &none };
	const char *description = "ui in namespace ns" CLIENT_DESCRIPTION_END;

	json_set(add_token(record.tokens, "lasting", 0), "Description", json_string(description));
	json_set(add_token(record.tokens, "recent", 23 * HOUR_S), "Description", json_string(description));
	add_token(record.tokens, "of-ci", 0);
	token_record_compare(&record);
	token_record_find(&record, "recent")->is_held = true;
	cr_assert_eq(token_plan_grant(&record, &request, &plan, &err), 0);
	cr_expect(plan.is_new);
	cr_expect_eq(plan.grants.lifetime_s, 24 * HOUR_S);

	plan.accessor = xstrdup("new");
	cJSON_Delete(token_plan_record_grants(&record, &plan, 1));
	cr_expect_eq(token_record_find(&record, "lasting")->state, TOKEN_REVOKED);
	cr_expect_eq(token_record_find(&record, "recent")->state, TOKEN_FORMER);
	cr_expect_eq(token_record_find(&record, "of-ci")->state, TOKEN_CURRENT);

	record.now_s += 24 * HOUR_S;
	cr_expect_eq(token_entry_difference(&record, token_record_find(&record, "new"), NULL), TOKEN_AGREES);
	cr_expect_not(token_entry_is_valid(&record, token_record_find(&record, "recent")));
}
