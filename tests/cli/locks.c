/* Plans name the keys that sessions have locked, and the search for these keys is bounded. */
#include "cli.h"

#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define LEADER_KEY "{\"KV\":{\"Key\":\"service/leader\",\"Session\":\"s1\"}}"
#define OTHER_KEY  "{\"KV\":{\"Key\":\"service/other\",\"Session\":\"elsewhere\"}}"

/* The store has the folder service/ with three keys, of which one is deleted after the listing, and the folder big/. */
struct store {
	const char *sessions;
	size_t big_count;
	const char *headers;
	const char *big_listing; /* set by plan_restart */
	size_t keys_read;
};

static char *list_big_folder(size_t count)
{
	struct buf listing = BUF_TEXT;

	buf_adds(&listing, "[\"big/\"");
	for (size_t i = 0; i < count; i++)
		buf_addf(&listing, ",\"big/%zu\"", i);
	buf_adds(&listing, "]");
	return buf_detach(&listing);
}

static void answer_listing(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct store *store = context;

	answer->headers = store->headers;
	if (str_equal(request->path, "/v1/kv/"))
		answer->body = "[\"big/\",\"service/\"]";
	else if (strstr(request->path, "service"))
		answer->body = "[\"service/deleted\",\"service/leader\",\"service/other\"]";
	else
		answer->body = store->big_listing;
}

static void answer_transaction(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct store *store = context;
	_cleanup_json_ cJSON *operations = cJSON_Parse(request->body);
	size_t index = 0;

	answer->body = strstr(request->body, "service/leader") ? "{\"Results\":[" LEADER_KEY "," OTHER_KEY "]}"
	                                                       : "{\"Results\":[]}";
	JSON_FOR_EACH (operation, operations) {
		if (str_equal(json_string_at(operation, "KV.Key"), "service/deleted")) {
			answer->scratch.max = BUF_TEXT_MAX;
			buf_addf(&answer->scratch, "{\"Errors\":[{\"OpIndex\":%zu}]}", index);
			answer->status = 409;
			answer->body = buf_text(&answer->scratch);
		}
		index++;
	}
	store->keys_read += index;
}

/* Returns the number of listings. */
static size_t plan_restart(struct store *store, struct run_result *ret_result)
{
	const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .path = "/v1/session/node/consul-1",
		  .answer.body = store->sessions ? store->sessions : "[{\"ID\":\"s1\",\"Name\":\"pg\"}]" },
		{ .pod = "*", .path = "/v1/session/node/*", .answer.body = "[]" },
		{ .pod = "*", .path = "/v1/agent/services", .answer.body = "{}" },
		{ .pod = "*", .path = "/v1/agent/checks", .answer.body = "{}" },
		{ .pod = "*", .path = "/v1/kv/*", .query = "separator=/", .make = answer_listing, .context = store },
		{ .pod = "*", .path = "/v1/txn", .make = answer_transaction, .context = store },
		{ 0 },
	};
	_cleanup_free_ char *big_listing = list_big_folder(store->big_count);
	struct cluster *cluster;
	size_t listings;

	store->big_listing = big_listing;
	cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });
	cli_run_on(cluster, RUN_ARGV("restart", "--dry-run", "--timeout=5m"), ret_result);
	cr_assert_eq(ret_result->exit_code, 0, "%s", ret_result->error_output);
	listings = apiserver_count(cluster_api(cluster), "GET", "/v1/kv/*");
	cluster_stop(cluster);
	store->big_listing = NULL;
	return listings;
}

Test(locks, a_plan_names_only_the_keys_of_the_affected_sessions)
{
	_cleanup_result_ struct run_result result = { 0 };

	plan_restart(&(struct store){ .big_count = 100 }, &result);
	cli_assert_says(&result, "lost, with the lock on service/leader");
	cr_expect_not(cli_says(&result, "service/other") || cli_says(&result, "not all keys"), "%s", result.output);
}

Test(locks, a_large_folder_is_skipped_and_named)
{
	static const size_t sizes[] = { 5000, 300000 };

	ARRAY_FOR_EACH (size, sizes, ARRAY_SIZE(sizes)) {
		struct store store = { .big_count = *size };
		_cleanup_result_ struct run_result result = { 0 };

		plan_restart(&store, &result);
		cli_assert_says(&result, "lost, with the lock on service/leader");
		cli_assert_says(&result, "skipped keys in big/");
		cr_expect_leq(store.keys_read, 2048);
	}
}

Test(locks, keys_that_acls_hide_are_reported)
{
	_cleanup_result_ struct run_result result = { 0 };

	plan_restart(&(struct store){ .headers = "X-Consul-Results-Filtered-By-ACLs: true\r\n" }, &result);
	cli_assert_says(&result, "not all keys were checked for locks: the ACL token is not allowed to read all keys");
}

Test(locks, without_a_session_no_key_is_listed)
{
	_cleanup_result_ struct run_result result = { 0 };

	cr_expect_eq(plan_restart(&(struct store){ .sessions = "[]" }, &result), 0);
}
