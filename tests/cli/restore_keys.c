/*
 * `snapshot restore` with --key or --key-prefix: which keys it writes, and how. tests/e2e/backup/restore_keys.sh has a
 * real Consul.
 */
#include "cli.h"

#include <stdlib.h>
#include <unistd.h>

#include "support/archive.h"
#include "support/cluster_changes.h"
#include "util/file.h"

/* The name has three bytes, and the value two. */
#define RECORD(type_, name_, flags_, value_) type_ "\x83\245Flags" flags_ "\xa3Key\xa3" name_ "\xa5Value\xa2" value_
#define KEY(name_)                           RECORD("\2", name_, "\0", "v1")

/* clang-format off */
static const char state[] = "\x81\xa9LastIndex\x05"
	RECORD("\2", "a/m", "\xcf\xff\xff\xff\xff\xff\xff\xff\xff", "\0\xff") /* missing */
	KEY("a/d") KEY("a/f") KEY("a/l") KEY("a/s") KEY("b/x")
	"\2\x83\xa3Key\xa3" "c/h" "\xa7Session\xa1" "1" "\xa5Value\xa2" "v1" /* locked */
	"\2\x84\xa3Key\xa3" "c/r" "\xa9LockIndex\1\xa7Session\xa0\xa5Value\xa2" "v1" /* its lock was released */
	RECORD("\5", "a/t", "\0", "v1"); /* the tombstone of a deleted key */

static const char live[] = "[{\"Key\":\"a/d\",\"Value\":\"djI=\",\"Flags\":0,\"ModifyIndex\":11},"
	"{\"Key\":\"a/f\",\"Value\":\"djE=\",\"Flags\":7,\"ModifyIndex\":12},"
	"{\"Key\":\"a/l\",\"Value\":\"djI=\",\"Flags\":0,\"ModifyIndex\":13,\"Session\":\"1\"},"
	"{\"Key\":\"a/n\",\"Value\":null,\"Flags\":0,\"ModifyIndex\":14},"
	"{\"Key\":\"a/s\",\"Value\":\"djE=\",\"Flags\":0,\"ModifyIndex\":15}]";
/* clang-format on */

#define WRITE_MISSING                                                                                                  \
	"{\"KV\":{\"Verb\":\"cas\",\"Key\":\"a/m\",\"Value\":\"AP8=\",\"Flags\":18446744073709551615,\"Index\":0}}"
#define WRITE_VALUE "{\"KV\":{\"Verb\":\"cas\",\"Key\":\"a/d\",\"Value\":\"djE=\",\"Flags\":0,\"Index\":11}}"
#define WRITE_FLAGS "{\"KV\":{\"Verb\":\"cas\",\"Key\":\"a/f\",\"Value\":\"djE=\",\"Flags\":0,\"Index\":12}}"

static char path[] = "/tmp/restore-keys-XXXXXX";
static struct cluster *cluster;
static struct cluster_changes changes;
static struct run_result result;

static void write_file(void)
{
	static const char meta[] = "{\"Version\":1,\"ID\":\"2-5-1000\",\"Index\":5,\"Term\":2}";
	_cleanup_buf_ struct buf tar = BUF_INIT(ARCHIVE_MAX), sums = BUF_TEXT, packed = BUF_INIT(ARCHIVE_MAX);
	const int fd = mkstemp(path);

	archive_add(&tar, "meta.json", meta, strlen(meta));
	archive_add(&tar, "state.bin", state, sizeof(state) - 1);
	archive_add_sum(&sums, "meta.json", meta, strlen(meta));
	archive_add_sum(&sums, "state.bin", state, sizeof(state) - 1);
	archive_add(&tar, "SHA256SUMS", buf_text(&sums), sums.len);
	archive_end(&tar);
	archive_gzip(&packed, buf_text(&tar), tar.len, 0);
	cr_assert_eq(file_write_all(fd, packed.data, packed.len), 0);
	close(fd);
}

static void end(void)
{
	run_result_release(&result);
	cluster_stop(cluster);
	cluster_changes_end(&changes);
	unlink(path);
}

TestSuite(restore_keys, .init = write_file, .fini = end, .timeout = 300);

/* first comes before the answers of a Consul that takes every write. */
static void start(struct apiserver_route first)
{
	static struct apiserver_route routes[] = {
		{ 0 },
		{ .pod = "*", .method = "GET", .path = "/v1/kv/*", .answer.body = live },
		{ .pod = "*", .method = "PUT", .path = "/v1/txn", .answer.body = "{}" },
		{ .pod = "*", .method = "PUT", .path = "/v1/kv/a%2Fd", .answer.body = "true" },
		{ .pod = "*", .method = "PUT", .path = "/v1/kv/*", .answer = { .status = 413, .body = "too large" } },
		{ 0 },
	};

	routes[0] = first;
	changes.cluster = cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes + !first.path });
	cluster_changes_begin(&changes);
}

static void run_restore(const char *const *words, int exit_code)
{
	cli_run_on(cluster, words, &result);
	cli_assert_exit(&result, exit_code);
}

#define RESTORE(exit_code_, ...) run_restore(RUN_ARGV("snapshot", "restore", path, __VA_ARGS__), exit_code_)

static void restore(struct apiserver_route first, const char *option, int exit_code)
{
	start(first);
	RESTORE(exit_code, "--key-prefix", "/a/", option);
}

static const char *transaction(size_t index)
{
	const struct apiserver_request *request = apiserver_find(cluster_api(cluster), "PUT", "/v1/txn", index);

	return request ? request->body : "";
}

Test(restore_keys, writes_only_what_is_missing_or_differs)
{
	restore((struct apiserver_route){ 0 }, "--yes", 0);
	cli_assert_says(&result, "3 to write, 1 unchanged, 1 only in the cluster");
	cli_assert_says(&result, "they are locked by a session (1): a/l");
	cr_expect_str_eq(transaction(0), "[" WRITE_MISSING "," WRITE_VALUE "," WRITE_FLAGS "]");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/*"), 1);
}

Test(restore_keys, a_dry_run_writes_nothing)
{
	restore((struct apiserver_route){ 0 }, "--dry-run", 0);
	cli_assert_says(&result, "will be overwritten (2): a/d a/f");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/*"), 0);
}

Test(restore_keys, leaves_a_key_that_has_changed_since_the_comparison)
{
	static const char stale[] = "{\"Errors\":[{\"OpIndex\":1,\"What\":\"failed to set key, index is stale\"}]}";

	restore(
	    (struct apiserver_route){
	        .pod = "*", .path = "/v1/txn", .times = 1, .answer = { .status = 409, .body = stale } },
	    "--yes", 0);
	cr_expect_str_eq(transaction(1), "[" WRITE_MISSING "," WRITE_FLAGS "]");
	cli_assert_says(&result, "Skipped, because they changed in the cluster during this run (1): a/d");
	cli_assert_says(&result, "2 keys restored");
}

Test(restore_keys, keys_that_acls_hide_do_not_count_as_missing)
{
	restore((struct apiserver_route){ .pod = "*",
	                                  .path = "/v1/kv/*",
	                                  .answer = { .status = 404,
	                                              .headers = "X-Consul-Results-Filtered-By-Acls: true\r\n" } },
	        "--yes", 1);
	cli_assert_says(&result, "ACLs hide some of these keys");
	cr_expect_str_empty(transaction(0));
}

#define WRITE_NEW(name_) "{\"KV\":{\"Verb\":\"cas\",\"Key\":\"" name_ "\",\"Value\":\"djE=\",\"Flags\":0,\"Index\":0}}"

Test(restore_keys, restores_each_key_of_overlapping_prefixes_once)
{
	start((struct apiserver_route){ 0 });
	RESTORE(0, "--key-prefix=a/d", "--key-prefix=b/", "--key-prefix=a/", "--key-prefix=/a/", "--yes");
	cli_assert_says(&result, "4 to write, 1 unchanged, 1 only in the cluster");
	cr_expect_str_eq(transaction(0), "[" WRITE_MISSING "," WRITE_VALUE "," WRITE_FLAGS "," WRITE_NEW("b/x") "]");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/kv/*"), 2);
	cr_expect_null(strstr(result.error_output, "more than once"));
}

Test(restore_keys, writes_nothing_if_one_prefix_matches_no_key)
{
	start((struct apiserver_route){ 0 });
	RESTORE(1, "--key-prefix=a/typo", "--key-prefix=a/", "--key-prefix=z/", "--yes");
	cli_assert_says(&result, "has no key with the prefixes \"a/typo\" or \"z/\"");
	cr_expect_str_empty(transaction(0));
}

Test(restore_keys, refuses_a_cluster_in_a_newer_format)
{
	static const char set[] =
	    "{\"metadata\":{\"name\":\"consul\",\"namespace\":\"consul\",\"uid\":\"u\",\"annotations\":{"
	    "\"kubectl-consul/format\":\"11\"}},\"spec\":{\"selector\":{\"matchLabels\":{\"app\":\"consul\"}},"
	    "\"template\":{\"spec\":{\"containers\":[{\"name\":\"consul\",\"image\":\"consul\"}]}}}}";

	restore((struct apiserver_route){ .path = "*/statefulsets/consul", .answer.body = set }, "--yes", 4);
	cli_assert_says(&result, "a newer plugin has stored");
	cr_expect_eq(cluster_changes_writes(&changes), 0);
}

Test(restore_keys, skips_a_key_that_was_locked_in_the_snapshot)
{
	start((struct apiserver_route){ 0 });
	RESTORE(0, "--key-prefix=c/", "--yes");
	cli_assert_says(&result, "locked when the snapshot was saved (1): c/h");
	cr_expect_str_eq(transaction(0), "[" WRITE_NEW("c/r") "]");
}

static char accepted[1024];

/* A stand-in for a Consul that rejects each transaction with the text in context. Records the other transactions. */
static void reject_if_contains(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const size_t used = strlen(accepted);

	if (strstr(request->body, context))
		return;
	snprintf(accepted + used, sizeof(accepted) - used, "%s", request->body);
	answer->status = HTTP_PASS;
}

static struct apiserver_route rejecting(char *text, int status)
{
	return (struct apiserver_route){ .pod = "*",
		                         .path = "/v1/txn",
		                         .answer = { .status = status, .body = "not acceptable" },
		                         .make = reject_if_contains,
		                         .context = text };
}

Test(restore_keys, continues_past_a_name_that_fails_the_whole_transaction)
{
	restore(rejecting((char[]){ "a/d" }, 400), "--yes", 1);
	cr_expect_str_eq(accepted, "[" WRITE_MISSING "][" WRITE_FLAGS "]");
	cli_assert_says(&result, "Rejected by Consul (1): a/d HTTP 400: not acceptable");
	cli_assert_says(&result, "2 keys restored");
	cli_assert_says(&result, "1 key was not restored");
	cr_expect_null(strstr(result.error_output, "again"), "%s", result.error_output);
}

Test(restore_keys, writes_a_value_alone_if_it_is_too_large_for_a_transaction)
{
	restore(rejecting((char[]){ "djE=" }, 413), "--yes", 1);
	cr_expect_str_eq(accepted, "[" WRITE_MISSING "]");
	cr_expect_str_eq(apiserver_find(cluster_api(cluster), "PUT", "/v1/kv/a%2Fd", 0)->body, "v1");
	cli_assert_says(&result, "Rejected by Consul (1): a/f HTTP 413: too large");
	cli_assert_says(&result, "raise limits.kv_max_value_size");
}

Test(restore_keys, continues_past_a_key_that_an_acl_rule_denies)
{
	static const char errors[] = "{\"Errors\":[{\"OpIndex\":2,\"What\":\"Permission denied\"},"
	                             "{\"OpIndex\":0,\"What\":\"index is stale\"}]}";

	restore(
	    (struct apiserver_route){
	        .pod = "*", .path = "/v1/txn", .times = 1, .answer = { .status = 409, .body = errors } },
	    "--yes", 1);
	cr_expect_str_eq(transaction(1), "[" WRITE_VALUE "]");
	cli_assert_says(&result, "Rejected by Consul (1): a/f Permission denied");
	cli_assert_says(&result, "--token-file");
}

Test(restore_keys, stops_at_an_error_that_is_not_about_a_key)
{
	restore(rejecting((char[]){ "KV" }, 500), "--yes", 1);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/*"), 6,
	             "five repetitions, and no smaller batch");
	cli_assert_says(&result, "stopped after Consul confirmed 0 of 3 keys");
	cli_assert_says(&result, "to resume: kubectl consul snapshot restore ");
}

Test(restore_keys, a_key_that_the_failed_attempt_has_written_counts_as_restored)
{
	static const char stale[] = "{\"Errors\":[{\"OpIndex\":0,\"What\":\"index is stale\"},"
	                            "{\"OpIndex\":1,\"What\":\"index is stale\"},"
	                            "{\"OpIndex\":2,\"What\":\"index is stale\"}]}";
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/txn", .times = 1, .answer.status = 500 },
		{ .pod = "*", .path = "/v1/txn", .answer = { .status = 409, .body = stale } },
		{ .pod = "*", .path = "/v1/kv/a%2Fd", .answer.body = "[{\"Key\":\"a/d\",\"Value\":\"djE=\"}]" },
		{ .pod = "*", .path = "/v1/kv/a%2Ff", .answer.body = "[{\"Key\":\"a/f\",\"Value\":\"djM=\"}]" },
		{ .pod = "*", .path = "/v1/kv/a%2Fm", .answer.status = 404 },
		{ 0 },
	};

	start((struct apiserver_route){ 0 });
	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	RESTORE(0, "--key-prefix=a/", "--yes");
	cli_assert_says(&result, "changed in the cluster during this run (2): a/f a/m");
	cli_assert_says(&result, "1 key restored");
}

Test(restore_keys, lists_the_parent_of_a_prefix_that_consul_rejects)
{
	start((struct apiserver_route){ .pod = "*", .method = "GET", .path = "/v1/kv/a%2Fd", .answer.status = 400 });
	RESTORE(0, "--key-prefix=a/d", "--yes");
	cli_assert_says(&result, "1 to write, 0 unchanged, 0 only in the cluster");
	cr_expect_str_eq(transaction(0), "[" WRITE_VALUE "]");
}

Test(restore_keys, continues_past_a_prefix_that_cannot_be_listed)
{
	start((struct apiserver_route){
	    .pod = "*", .method = "GET", .path = "/v1/kv/*", .times = 2, .answer.status = 400 });
	RESTORE(1, "--key-prefix=a/", "--key-prefix=b/", "--yes");
	cr_expect_str_eq(transaction(0), "[" WRITE_NEW("b/x") "]");
	cli_assert_says(&result, "Rejected by Consul (5): a/d cannot list its prefix: HTTP 400");
}

Test(restore_keys, reads_and_writes_only_the_named_key)
{
	start((struct apiserver_route){ 0 });
	RESTORE(0, "--key=/a/d", "--key=a/d", "--yes");
	cli_assert_says(&result, "has the key \"a/d\".");
	cli_assert_says(&result, "1 to write, 0 unchanged. No key");
	cr_expect_str_eq(transaction(0), "[" WRITE_VALUE "]");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/kv/*"), 1);
	cr_expect_str_eq(apiserver_find(cluster_api(cluster), "GET", "/v1/kv/a%2Fd", 0)->query, "consistent");
}

Test(restore_keys, combines_keys_with_prefixes)
{
	start((struct apiserver_route){ .pod = "*", .path = "/v1/kv/b%2Fx", .answer.status = 404 });
	RESTORE(0, "--key=b/x", "--key=a/d", "--key-prefix=a/", "--yes");
	cli_assert_says(&result, "4 to write, 1 unchanged, 1 only in the cluster");
	cr_expect_str_eq(transaction(0), "[" WRITE_MISSING "," WRITE_VALUE "," WRITE_FLAGS "," WRITE_NEW("b/x") "]");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/kv/*"), 2);
}

Test(restore_keys, writes_nothing_if_the_snapshot_does_not_have_a_named_key)
{
	start((struct apiserver_route){ 0 });
	RESTORE(1, "--key=a/d", "--key=a/", "--key=a/t", "--yes");
	cli_assert_says(&result, "has no key \"a/\" or \"a/t\"; nothing was restored");
	cr_expect_eq(cluster_changes_writes(&changes), 0);
}

Test(restore_keys, an_empty_key_is_not_a_full_restore)
{
	start((struct apiserver_route){ 0 });
	RESTORE(1, "--key=", "--yes", "--no-undo");
	cli_assert_says(&result, "--key must be the full name of a key");
}

Test(restore_keys, a_named_key_that_cannot_be_read_does_not_count_as_missing)
{
	start((struct apiserver_route){
	    .pod = "*", .path = "/v1/kv/*", .answer = { .status = 403, .body = "Permission denied" } });
	RESTORE(1, "--key=a/d", "--yes");
	cli_assert_says(&result, "key \"a/d\"");
	cr_expect_str_empty(transaction(0));
}

Test(restore_keys, finds_a_named_key_in_its_parent_if_consul_rejects_its_url)
{
	start((struct apiserver_route){ .pod = "*", .method = "GET", .path = "/v1/kv/a%2Fd", .answer.status = 301 });
	RESTORE(0, "--key=a/d", "--yes");
	cr_expect_str_eq(transaction(0), "[" WRITE_VALUE "]");
}

Test(restore_keys, the_resume_command_repeats_the_named_keys)
{
	start(rejecting((char[]){ "KV" }, 500));
	RESTORE(1, "--key=a/d", "--key=a/f", "--yes");
	cli_assert_says(&result, " --key a/d --key a/f --yes");
}
