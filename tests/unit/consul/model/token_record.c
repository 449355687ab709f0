/* consul/model/tokens/record.h: which clients leave the record. */
#include <criterion/criterion.h>

#include "consul/model/tokens/record.h"

#define DAY_S ((int64_t)24 * 60 * 60)
#define NOW_S ((int64_t)1800000000)

static struct token_record record;

static void set_up(void)
{
	record = (struct token_record){ .data = cJSON_CreateObject(), .tokens = cJSON_CreateArray(), .now_s = NOW_S };
}

static void tear_down(void)
{
	token_record_release(&record);
}

TestSuite(token_record, .init = set_up, .fini = tear_down);

static void record_token(const char *client, const char *accessor, const char *state, int64_t expires_at)
{
	json_set(record.data, client, json_string("{\"read-prefix\":[\"a/\"]}"));
	json_set(record.data, accessor,
	         json_stringf("{\"client\":\"%s\",\"state\":\"%s\",\"expires\":%lld,\"index\":5}", client, state,
	                      (long long)expires_at));
}

static void expect_encoded_keys(const char *expected)
{
	_cleanup_strv_ struct strv keys = STRV_INIT;
	_cleanup_json_ cJSON *data = NULL;
	_cleanup_free_ char *text = NULL;

	token_record_compare(&record);
	data = token_record_encode(&record);
	JSON_FOR_EACH (value, data)
		strv_add(&keys, value->string);
	strv_sort(&keys);
	text = strv_join(&keys, " ", " ");
	cr_expect_str_eq(text, expected);
}

Test(token_record, a_client_leaves_a_day_after_its_token_has_expired)
{
	record_token("token.old", "of-old", "current", NOW_S - DAY_S - 1);
	record_token("token.recent", "of-recent", "current", NOW_S - DAY_S);
	record_token("token.lasting", "of-lasting", "current", 0);
	expect_encoded_keys("of-lasting of-recent token.lasting token.recent");
}

Test(token_record, an_expired_client_stays_while_it_is_declared)
{
	record_token("token.ci", "of-ci", "current", NOW_S - 2 * DAY_S);
	record_token("token.old", "of-old", "current", NOW_S - 2 * DAY_S);
	json_set(record.data, TOKEN_RECORD_DECLARED, json_string("{\"token.ci\":{}}"));
	expect_encoded_keys("declared of-ci token.ci");
}

Test(token_record, an_expired_client_stays_while_an_earlier_token_works)
{
	record_token("token.ci", "earlier", "former", 0);
	record_token("token.ci", "later", "current", NOW_S - 2 * DAY_S);
	cJSON_AddItemToArray(record.tokens, json_object("AccessorID", json_string("earlier"), NULL));
	expect_encoded_keys("earlier later token.ci");
}

Test(token_record, an_expired_earlier_token_leaves_without_the_options)
{
	record_token("token.ci", "earlier", "former", NOW_S - 2 * DAY_S);
	record_token("token.ci", "later", "current", NOW_S + DAY_S);
	expect_encoded_keys("later token.ci");
}
