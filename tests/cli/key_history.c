/*
 * `snapshot get` and `snapshot list --key`. The temporary pod is scripted; tests/e2e/backup/restore_keys.sh has a real
 * one.
 */
#include "cli.h"

#include <signal.h>
#include <unistd.h>

#include "support/archive.h"
#include "util/json.h"

#define HEADER            "\x81\xa9LastIndex\x05"
#define KEY(name_, rest_) "\2\x83\xa3Key\xa3" name_ rest_
#define PLAIN(value_)     "\245Flags\0\xa5Value" value_
#define COLOR(value_)     KEY("a/c", PLAIN("\xa4" value_))
#define SIBLING                                                                                                        \
	"\2\x82\xa3Key\xa4"                                                                                            \
	"a/cd"                                                                                                         \
	"\xa5Value\xa4"                                                                                                \
	"dark"
#define UNPARSABLE      "\2\xc1"
#define STATE(records_) HEADER records_, sizeof(HEADER records_) - 1

#define NAME(day_)  "consul-2026-01-0" #day_ "T030000Z-0123abcd.k1-s0-t0-i" #day_ "-caaaaaa.snap"
#define COPY(day_)  "consul-2026-01-0" #day_ "T030000Z-0123abcd.k1-s0-t0-i" #day_ "-caaaaaa.undo.snap"
#define LINE(name_) "5000 " name_ "\n"

enum { FILES_MAX = 12 };

static struct buf archives[FILES_MAX];
static size_t archive_count;
static struct apiserver_exec execs[FILES_MAX + 4] = { { .pod = "*", .command = "*hold", .answer.end = EXEC_HANG } };
static size_t exec_count = 1;
static char *path;
static struct cluster *cluster;
static struct run_result result;

static void end(void)
{
	run_result_release(&result);
	if (cluster)
		cluster_stop(cluster);
	ARRAY_FOR_EACH (archive, archives, archive_count)
		buf_release(archive);
	if (path)
		unlink(path);
	free(path);
}

TestSuite(snapshot_get, .fini = end, .timeout = 300);
TestSuite(list_key, .fini = end, .timeout = 300);

/* The checksum is computed over `summed`, which has the same length as `state`. */
static struct buf *pack_with_sum(const char *summed, const char *state, size_t length)
{
	static const char meta[] = "{\"Version\":1,\"ID\":\"2-5-1000\",\"Index\":5,\"Term\":2}";
	_cleanup_buf_ struct buf tar = BUF_INIT(ARCHIVE_MAX), sums = BUF_TEXT;
	struct buf *packed = &archives[archive_count++];

	archive_add(&tar, "meta.json", meta, strlen(meta));
	archive_add(&tar, "state.bin", state, length);
	archive_add_sum(&sums, "meta.json", meta, strlen(meta));
	archive_add_sum(&sums, "state.bin", summed, length);
	archive_add(&tar, "SHA256SUMS", buf_text(&sums), sums.len);
	archive_end(&tar);
	*packed = (struct buf)BUF_INIT(ARCHIVE_MAX);
	archive_gzip(packed, buf_text(&tar), tar.len, 0);
	return packed;
}

static struct buf *pack(const char *state, size_t length)
{
	return pack_with_sum(state, state, length);
}

static struct buf *pack_damaged(void)
{
	return pack_with_sum(HEADER COLOR("blue"), STATE(COLOR("glue")));
}

static void answer(const char *command, struct exec_answer with)
{
	execs[exec_count++] = (struct apiserver_exec){ .pod = "*", .command = command, .answer = with };
}

static void serve(const char *command, const struct buf *archive)
{
	answer(command, (struct exec_answer){ .output = archive->data, .output_length = archive->len });
}

/* The scripted cluster allows exec only in its own pods, so the temporary pod has the name of a server. */
static void start(bool has_remote)
{
	static const char with_remote[] =
	    "{\"metadata\":{\"name\":\"consul-snapshot\",\"labels\":{\"app.kubernetes.io/"
	    "managed-by\":\"kubectl-consul\"}},"
	    "\"spec\":{\"jobTemplate\":{\"spec\":{\"template\":{\"metadata\":{},\"spec\":{"
	    "\"initContainers\":[{\"name\":\"snapshot\",\"image\":\"consul\",\"env\":[{\"name\":\"SERIES\",\"value\":"
	    "\"0123abcd\"}]}],"
	    "\"containers\":[{\"name\":\"upload\",\"image\":\"rclone\",\"env\":[{\"name\":\"REMOTE\",\"value\":\"s3:"
	    "bucket\"}]}],"
	    "\"volumes\":[{\"name\":\"snapshots\"},{\"name\":\"token\"},{\"name\":\"remote\"}]}}}}}}";
	static const struct apiserver_route routes[] = {
		{ .path = "*/cronjobs/consul-snapshot", .answer.body = with_remote },
		{ .path = "*/persistentvolumeclaims/consul-snapshots", .answer.body = "{}" },
		{ .method = "POST",
		  .path = "*/jobs",
		  .answer = { .status = 201, .body = "{\"metadata\":{\"name\":\"reader\"}}" } },
		{ .method = "DELETE", .path = "*/jobs/reader", .answer.body = "{}" },
		{ .path = "*/pods",
		  .query = "reader",
		  .answer.body =
		      "{\"items\":[{\"metadata\":{\"name\":\"consul-2\",\"namespace\":\"consul\"},"
		      "\"spec\":{\"containers\":[{\"name\":\"snapshot\"}]},\"status\":{\"phase\":\"Running\","
		      "\"containerStatuses\":[{\"name\":\"snapshot\",\"state\":{\"running\":{}}}]}}]}" },
		{ 0 },
	};

	cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	apiserver_add(cluster_api(cluster), routes + !has_remote, execs, NULL);
}

static void run(const char *const *words, int exit_code)
{
	run_result_release(&result);
	cli_run_on(cluster, words, &result);
	cli_assert_exit(&result, exit_code);
}

static void expect_pods(size_t count)
{
	cr_expect_eq(apiserver_count(cluster_api(cluster), "POST", "*/jobs"), count);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "*/jobs/reader"), count);
}

/* ------------------------------------------------------------------------------------ snapshot get */

static void write_file(const struct buf *archive)
{
	path = cli_write_bytes(archive->data, archive->len);
}

static void get(const char *key, bool on_terminal, int exit_code)
{
	run_result_release(&result);
	run_program(&(struct run_options){ .argv = RUN_ARGV("snapshot", "get", path, key), .terminal = on_terminal },
	            &result);
	cli_assert_exit(&result, exit_code);
}

#define HOSTILE "a\0\33[2J\r\xff\xc2\x9b\n\t\xc3\xbc"

Test(snapshot_get, prints_the_exact_bytes_without_a_cluster)
{
	write_file(pack(STATE(KEY("a/c", PLAIN("\xae" HOSTILE)) SIBLING)));
	get("/a/c", false, 0);
	cr_assert_eq(result.output_length, sizeof(HOSTILE) - 1);
	cr_expect_arr_eq(result.output, HOSTILE, result.output_length);
	cr_expect_str_empty(result.error_output);
}

Test(snapshot_get, escapes_control_characters_on_a_terminal)
{
	write_file(pack(STATE(KEY("a/c", PLAIN("\xae" HOSTILE)) SIBLING)));
	get("a/c", true, 0);
	cli_assert_contains(result.output, "a^@^[[2J\\r\\xff\\x9b");
	cli_assert_contains(result.output, "\n\t\xc3\xbc");
	cli_assert_says(&result, "redirect the output");
	get("a/cd", true, 0);
	cr_expect(str_is_one_of(result.output, WORDS("dark\n", "dark\r\n")), "%s", result.output);
}

Test(snapshot_get, distinguishes_an_empty_value_from_a_missing_key)
{
	write_file(pack(STATE(KEY("a/c", PLAIN("\xc0")))));
	get("a/c", false, 0);
	cr_expect_eq(result.output_length, 0);
	get("a/", false, 1);
	cli_assert_says(&result, "has no key \"a/\"");
	get("/", false, 1);
	cli_assert_says(&result, "KEY must be the full name of a key");
}

Test(snapshot_get, ignores_tombstones_and_other_namespaces)
{
	write_file(pack(STATE("\5\x83\xa3Key\xa3"
	                      "a/c" PLAIN("\xa1x") KEY("a/c", "\xa9Namespace\xa1n\xa5Value\xa1x"))));
	get("a/c", false, 1);
	cli_assert_says(&result, "has no key");
}

Test(snapshot_get, prints_nothing_if_a_checksum_is_wrong)
{
	write_file(pack_damaged());
	get("a/c", false, 1);
	cr_expect_eq(result.output_length, 0);
	cli_assert_says(&result, "is damaged");
}

Test(snapshot_get, does_not_call_a_key_missing_if_records_cannot_be_parsed)
{
	write_file(pack(STATE(UNPARSABLE COLOR("blue"))));
	get("a/c", false, 1);
	cli_assert_says(&result, "records that the plugin cannot parse");
}

Test(snapshot_get, reads_a_scheduled_snapshot)
{
	answer("*list_claim", (struct exec_answer){ .output = LINE(NAME(1)) });
	serve("*read_claim " NAME(1), pack(STATE(COLOR("blue"))));
	start(false);
	run(RUN_ARGV("snapshot", "get", "latest", "a/c"), 0);
	cr_expect_str_eq(result.output, "blue");
	expect_pods(1);
	run(RUN_ARGV("snapshot", "get", "2026-01-01T03:00:00Z", "a b"), 1);
	cli_assert_says(&result, "kubectl consul snapshot list --key 'a b'");
}

Test(snapshot_get, keeps_the_key_in_the_commands_that_it_offers_for_latest)
{
	answer("*list_claim",
	       (struct exec_answer){ .output = LINE("consul-2026-01-01T030000Z.k100-s3-t5-i500-caaaaaa.snap")
	                                 LINE("consul-2026-01-02T030000Z.k0-s3-t5-i20-cbbbbbb.snap") });
	start(false);
	run(RUN_ARGV("snapshot", "get", "latest", "a/c"), 4);
	cli_assert_says(&result, "kubectl consul snapshot get 2026-01-01T03:00:00Z a/c");
}

/* ----------------------------------------------------------------------------- snapshot list --key */

#define LIST(exit_code_, ...) run(RUN_ARGV("snapshot", "list", __VA_ARGS__), exit_code_)

/* Compares the last word of each row of the table. */
static void expect_changes(const char *expected)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_free_ char *joined = NULL;

	for (const char *rest = result.output; *rest;) {
		_cleanup_free_ char *line = str_next_line(&rest);

		if (str_starts_with(line, "2026-"))
			strv_take(&words, str_trim(strrchr(line, ' '), strlen(line)));
	}
	joined = strv_join(&words, " ", " ");
	cr_expect_str_eq(joined, expected, "%s%s", result.output, result.error_output);
}

static void serve_story(void)
{
	answer("*list_claim", (struct exec_answer){ .output = LINE(NAME(1)) LINE(NAME(2)) LINE(NAME(3)) LINE(NAME(5))
	                                                LINE(NAME(6)) LINE(COPY(4)) });
	serve("*read_claim " NAME(1), pack(STATE(SIBLING)));
	serve("*read_claim " NAME(2), pack(STATE(COLOR("blue"))));
	serve("*read_claim " NAME(3), pack(STATE(COLOR("blue") SIBLING)));
	serve("*read_claim " COPY(4), pack(STATE(COLOR("pink"))));
	serve("*read_claim " NAME(5), pack(STATE(KEY("a/c", "\245Flags\1\xa5Value\xa4pink"))));
	serve("*read_claim " NAME(6), pack(STATE(SIBLING)));
}

Test(list_key, shows_the_changes_and_ends_with_the_restore_of_the_previous_value)
{
	serve_story();
	start(false);
	LIST(0, "--key", "/a/c");
	expect_changes("absent created unchanged changed changed deleted");
	expect_pods(1);
	cli_assert_says(&result, "last deleted: kubectl consul snapshot restore 2026-01-05T03:00:00Z --key a/c");
	cr_expect_not(cli_says(&result, "To undo"));
	cr_expect_not(cli_says(&result, "pink"));
	LIST(0, "--key", "a/typo");
	cli_assert_says(&result, "The key is in none of the snapshots");
}

Test(list_key, adds_the_changes_to_the_json_output)
{
	_cleanup_json_ cJSON *json = NULL;

	serve_story();
	start(false);
	LIST(0, "--key", "a/c", "-o", "json");
	json = cJSON_Parse(result.output);
	cr_expect_str_eq(json_string_at(json, "key"), "a/c");
	cr_expect(json_bool_at(json, "complete", false));
	cr_expect_str_eq(json_string_at(cJSON_GetArrayItem(json_get(json, "items"), 1), "keyChange"), "created");
	cr_expect_str_eq(json_string_at(json_first(json_get(json, "undoCopies")), "keyChange"), "changed");
}

Test(list_key, shows_unreadable_snapshots_as_unread_and_compares_across_them)
{
	answer("*list_claim",
	       (struct exec_answer){ .output = LINE(NAME(1)) LINE(NAME(2)) LINE(NAME(3)) LINE(NAME(4)) LINE(NAME(5)) });
	serve("*read_claim " NAME(1), pack(STATE(COLOR("blue"))));
	serve("*read_claim " NAME(2), pack_damaged());
	answer("*read_claim " NAME(3), (struct exec_answer){ .exit_code = 1, .error_output = "No such file\n" });
	serve("*read_claim " NAME(4), pack(STATE(UNPARSABLE)));
	serve("*read_claim " NAME(5), pack(STATE(COLOR("pink"))));
	start(false);
	LIST(1, "--key", "a/c");
	expect_changes("present unread unread unread changed");
	cli_assert_says(&result, NAME(3) ": No such file");
	cli_assert_says(&result, "these snapshots: kubectl consul snapshot restore 2026-01-05T03:00:00Z --key a/c");
	cli_assert_says(&result, "last changed: kubectl consul snapshot restore 2026-01-01T03:00:00Z --key a/c");
	LIST(1, "--key", "a/c", "-o", "json");
	cli_assert_says(&result, "\"complete\": false");
	cli_assert_says(&result, "\"keyError\": \"cannot copy " NAME(3));
}

/* The scripted API server fails the test for any other read. */
static void serve_both_places(void)
{
	answer("*list_remote", (struct exec_answer){ .output = LINE(NAME(1)) LINE(NAME(2)) LINE(NAME(3))
	                                                 LINE("other-2026-01-04T030000Z-ffffffff.snap") });
	answer("*list_claim", (struct exec_answer){ .output = LINE(NAME(2)) LINE(NAME(3)) });
	serve("*read_remote " NAME(1), pack(STATE(COLOR("blue"))));
	serve("*read_claim " NAME(2), pack_damaged());
	serve("*read_remote " NAME(2), pack(STATE(COLOR("blue"))));
	serve("*read_claim " NAME(3), pack(STATE(COLOR("pink"))));
}

Test(list_key, uses_one_pod_and_reads_the_remote_only_if_the_pvc_has_no_intact_copy)
{
	const char *job;

	serve_both_places();
	start(true);
	LIST(0, "--key", "a/c");
	expect_changes("present unchanged changed");
	expect_pods(1);
	cli_assert_says(&result, "Skipped 1 snapshot of other schedules");
	job = apiserver_find(cluster_api(cluster), "POST", "*/jobs", 0)->body;
	cli_assert_contains(job, "\"volumes\":[{\"name\":\"snapshots\"},{\"name\":\"remote\"}]");
}

Test(list_key, uses_separate_pods_if_the_pod_for_both_places_cannot_start)
{
	static const struct apiserver_route broken[] = {
		{ .path = "*/pods",
		  .query = "reader",
		  .times = 1,
		  .answer.body =
		      "{\"items\":[{\"metadata\":{\"name\":\"consul-2\",\"namespace\":\"consul\"},"
		      "\"spec\":{\"containers\":[{\"name\":\"snapshot\"}]},\"status\":{\"phase\":\"Failed\"}}]}" },
		{ 0 },
	};

	serve_both_places();
	start(true);
	apiserver_add(cluster_api(cluster), broken, NULL, NULL);
	LIST(0, "--key", "a/c");
	expect_changes("present unchanged changed");
	expect_pods(4);
}

Test(list_key, fits_80_columns_and_shows_what_was_read_before_an_interruption)
{
	struct running *running;

	answer("*list_claim", (struct exec_answer){ .output = LINE(NAME(1)) });
	answer("*read_claim " NAME(1), (struct exec_answer){ .end = EXEC_HANG });
	start(false);
	running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("snapshot", "list", "--key", "a/c"),
	                                                    .terminal = true,
	                                                    .columns = 80 });
	cr_assert(run_wait_output(running, "Reading 1 snapshot", 1, RUN_TIMEOUT_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	cli_assert_says(&result, "backup claim ? unread");
	expect_pods(1);
}
