/* Tests how writes are attributed. The log lines and responses are written by hand in the format of Consul 1.14. */
#include <criterion/criterion.h>

#include <string.h>

#include "tasks/top/writes.h"
#include "util/json.h"

TestSuite(top_writes, .timeout = 300);

static const struct sampled_agent agent = { "node-1", false };

static void request(struct writes *writes, const char *method, const char *url, const char *from)
{
	_cleanup_free_ char *line = xasprintf(
	    "{\"@message\":\"Request finished\",\"method\":\"%s\",\"url\":\"%s\",\"from\":\"%s\"}", method, url, from);

	writes_take_log_line(writes, agent, line, strlen(line));
}

static cJSON *parse(const char *text)
{
	return json_parse_or_null(text, strlen(text));
}

Test(top_writes, counts_only_requests_that_write)
{
	_cleanup_(writes_release) struct writes writes = { .sample_ms = 2000, .entries_per_s = 2 };

	request(&writes, "GET", "/v1/kv/a", "10.0.0.9:1");
	request(&writes, "PUT", "/v1/session/renew/id", "10.0.0.9:1");
	request(&writes, "PUT", "/v1/agent/check/pass/ttl", "10.0.0.9:1");
	request(&writes, "DELETE", "/v1/kv/a%20b/%00?acquire=session", "10.0.0.1:1");
	request(&writes, "PUT", "/v1/txn", "[fd00::1]:1");
	request(&writes, "PUT", "/v1/catalog/register", "[fd00::1]:2");
	writes_take_log_line(&writes, agent, "no JSON", 7);
	writes_rank(&writes);
	cr_assert_eq(writes.senders.count, 2);
	cr_expect_str_eq(writes.senders.items[0].address, "fd00::1");
	cr_expect_float_eq(writes_per_second(&writes, writes.senders.items[0].requests), 1, 0.001);
	cr_expect_str_eq(writes.senders.items[1].address, "10.0.0.1");
	cr_assert_eq(writes.keys.count, 1);
	cr_expect_str_eq(writes.keys.items[0], "a b/%00");
	cr_expect_eq(writes.transactions, 1);
	cr_expect_not(writes_are_mostly_untraced(&writes));
	writes.entries_per_s = 4;
	cr_expect(writes_are_mostly_untraced(&writes));
}

Test(top_writes, lists_each_check_once_with_the_best_evidence)
{
	static const char synced[] = "{\"@message\":\"Synced check\",\"check\":\"a\"}";
	_cleanup_(writes_release) struct writes writes = { 0 };
	_cleanup_json_ cJSON *before = parse(
	    "{\"a\":{\"Output\":\"1\"},\"b\":{\"Output\":\"1\"},\"c\":{\"Output\":\"1\"},\"d\":{\"Output\":\"1\"}}");
	_cleanup_json_ cJSON *after = parse(
	    "{\"a\":{\"Output\":\"2\"},\"b\":{\"Output\":\"2\"},\"c\":{\"Output\":\"2\"},\"d\":{\"Output\":\"1\"}}");
	_cleanup_json_ cJSON *catalog = parse("[{\"Node\":\"node-1\",\"CheckID\":\"a\",\"ModifyIndex\":11},"
	                                      "{\"Node\":\"node-1\",\"CheckID\":\"b\",\"ModifyIndex\":11},"
	                                      "{\"Node\":\"node-1\",\"CheckID\":\"c\",\"ModifyIndex\":10}]");

	writes_take_log_line(&writes, agent, synced, strlen(synced));
	writes_take_agent_checks(&writes, agent, before, after);
	JSON_FOR_EACH (check, catalog)
		writes_take_catalog_check(&writes, check, 10);
	writes_rank(&writes);
	cr_assert(writes.checks.count == 1 && writes.modified_checks.count == 1 && writes.changing_checks.count == 1);
	cr_expect_str_eq(writes.checks.entries[0].name, "node-1/a");
	cr_expect_str_eq(writes.modified_checks.items[0], "node-1/b");
	cr_expect_str_eq(writes.changing_checks.items[0], "node-1/c");
	cr_expect_null(writes.senders.items[0].address);
}

Test(top_writes, sums_the_metrics_of_a_kind_with_any_prefix)
{
	_cleanup_(writes_release) struct writes writes = { 0 };
	_cleanup_json_ cJSON *metrics = parse("{\"Samples\":[{\"Name\":\"prod.fsm.kvs\",\"Count\":30},"
	                                      "{\"Name\":\"prod.fsm.kvs\",\"Count\":12},"
	                                      "{\"Name\":\"prod.raft.fsm.apply\",\"Count\":42},"
	                                      "{\"Name\":\"prod.fsm.persist\",\"Count\":1}]}");

	writes_take_metrics(&writes, metrics);
	writes_rank(&writes);
	cr_assert_eq(writes.kinds.count, 1);
	cr_expect_str_eq(writes.kinds.entries[0].name, "keys");
	cr_expect_eq(writes.kinds.entries[0].measure.now.count, 42);
}

Test(top_writes, ranks_a_workload_by_the_sum_of_its_pods)
{
	static const char *const from[] = { "10.0.0.1:1", "10.0.0.1:2", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1" };
	_cleanup_(writes_release) struct writes writes = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(from); i++)
		request(&writes, "PUT", "/v1/kv/a", from[i]);
	writes_rank(&writes);
	for (size_t i = 0; i < writes.senders.count; i++)
		writes.senders.items[i].workload = xstrdup(i == 0 ? "pod/single" : "deployment/many");
	sender_list_rank(&writes.senders);
	cr_assert_eq(writes.senders.count, 2);
	cr_expect_str_eq(writes.senders.items[0].workload, "deployment/many");
	cr_expect(writes.senders.items[0].requests == 3 && writes.senders.items[0].merged == 2);
}

Test(top_writes, reports_the_senders_and_checks_that_it_dropped)
{
	_cleanup_(writes_release) struct writes writes = { 0 };
	_cleanup_json_ cJSON *check = parse("{\"Node\":\"n\",\"CheckID\":\"c\",\"ModifyIndex\":9}");
	_cleanup_gaps_ struct gaps gaps = { 0 };
	_cleanup_strv_ struct strv texts = STRV_INIT;

	for (int i = 0; i < 2000; i++) {
		_cleanup_free_ char *from = xasprintf("10.0.%d.%d:1", i / 256, i % 256);

		request(&writes, "PUT", "/v1/kv/a", from);
	}
	for (int i = 0; i < 1000; i++)
		writes_take_catalog_check(&writes, check, 1);
	writes_add_gaps(&writes, &gaps);
	cr_assert_eq(gaps.count, 0);

	request(&writes, "PUT", "/v1/kv/a", "10.1.0.0:1");
	writes_take_catalog_check(&writes, check, 1);
	writes_add_gaps(&writes, &gaps);
	gaps_list(&gaps, &texts);
	cr_assert_eq(texts.count, 2);
	cr_expect_str_eq(texts.items[0],
	                 "the remaining senders of writes: only the first 2000 senders in the sample are counted");
	cr_expect_str_eq(texts.items[1],
	                 "additional health checks that changed during the sample (only the first 1000 are listed)");
}

Test(top_writes, groups_reads_by_endpoint_without_secrets)
{
	static const char *const cases[][3] = {
		{ "/v1/catalog/service/web?token=SECRET", "/v1/catalog/service/web", "/v1/catalog/service/web" },
		{ "/v1/kv/app/a/b", "/v1/kv/app/c", "/v1/kv/app/*" },
		{ "/v1/acl/info/SECRET", "/v1/acl/info/SECRET", "/v1/acl/info/*" },
		{ "/v1/query/SECRET/execute", "/v1/query/SECRET/execute", "/v1/query/*" },
		{ "/v1/session/info/SECRET", "/v1/session/info/SECRET", "/v1/session/info/*" },
		{ "", "?", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(writes_release) struct writes writes = { 0 };
		const struct sender_list *senders = &writes.reads.senders;
		_cleanup_free_ char *shown = NULL;

		request(&writes, "GET", "/v1/status/leader", "10.0.0.1:1");
		request(&writes, "GET", cases[i][0], "10.0.0.1:2");
		request(&writes, "GET", cases[i][1], "10.0.0.1:3");
		writes_rank(&writes);
		cr_assert(writes.reads.total == 3 && senders->count == 2 && senders->items->requests == 2);
		shown = xasprintf("%s%s", senders->items->endpoint, senders->items->subject);
		cr_expect_str_eq(shown, cases[i][2]);
	}
}
