/* `snapshot restore --key-prefix`: which keys it writes, and how. tests/e2e/restore_keys.sh has a real Consul. */
#include "cli.h"

#include <stdlib.h>
#include <unistd.h>

#include <criterion/criterion.h>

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
static void restore(struct apiserver_route first, const char *option, int exit_code)
{
	static struct apiserver_route routes[] = {
		{ 0 },
		{ .pod = "*", .method = "GET", .path = "/v1/kv/*", .answer.body = live },
		{ .pod = "*", .method = "PUT", .path = "/v1/txn", .answer.body = "{}" },
		{ 0 },
	};

	routes[0] = first;
	changes.cluster = cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes + !first.path });
	cluster_changes_begin(&changes);
	cli_run_on(cluster, RUN_ARGV("snapshot", "restore", path, "--key-prefix", "/a/", option), &result);
	cr_assert_eq(result.exit_code, exit_code, "%s", result.error_output);
}

static const char *transaction(size_t index)
{
	const struct apiserver_request *request = apiserver_find(cluster_api(cluster), "PUT", "/v1/txn", index);

	return request ? request->body : "";
}

Test(restore_keys, writes_only_what_is_missing_or_differs)
{
	restore((struct apiserver_route){ 0 }, "--yes", 0);
	cli_assert_says(&result, "3 to write, 1 the same, 1 only in the cluster");
	cli_assert_says(&result, "a session holds the lock (1): a/l");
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
	cli_assert_says(&result, "and left (1): a/d");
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
