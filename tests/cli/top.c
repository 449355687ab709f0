/* Tests `top`, mostly with snapshot files. Except for the fixture of Consul 1.8.7, their records are synthetic. */

#include <unistd.h>

#include "cli.h"
#include "scripted.h"
#include "support/archive.h"
#include "util/json.h"

TestSuite(top, .timeout = 300);

/* The header, and one record with an index, as in every real snapshot. */
#define START "\x81\xa9LastIndex\x05\x10\x80"

static void add_text(struct buf *state, const char *text)
{
	const size_t length = strlen(text);

	archive_append(state, (unsigned char[]){ 0xda, (unsigned char)(length >> 8), (unsigned char)length }, 3);
	buf_adds(state, text);
}

/* Adds a map of the names and values in texts, which ends with NULL. */
static void add_map(struct buf *state, const char *const *texts)
{
	size_t count = 0;

	while (texts[count])
		count++;
	buf_addc(state, (char)(0x80 + count / 2));
	for (size_t i = 0; i < count; i++)
		add_text(state, texts[i]);
}

static void add_record(struct buf *state, char type, const char *const *texts)
{
	buf_addc(state, type);
	add_map(state, texts);
}

static void add_registration(struct buf *state, const char *member, const char *const *texts)
{
	archive_append(state, "\x00\x81", 2);
	add_text(state, member);
	add_map(state, texts);
}

static void add_keys(struct buf *state, const char *prefix, unsigned int count)
{
	for (unsigned int i = 0; i < count; i++) {
		_cleanup_free_ char *key = xasprintf("%s%08x", prefix, i);

		add_record(state, 2, RUN_ARGV("Key", key, "Value", "SECRET value"));
	}
}

struct file {
	char path[32];
};

static void remove_file(const struct file *file)
{
	unlink(file->path);
}

#define _cleanup_file_ _cleanup_(remove_file)

static struct file write_bytes(const void *data, size_t length)
{
	struct file file = { "/tmp/top-XXXXXX" };
	const int fd = mkstemp(file.path);

	cr_assert(fd >= 0 && write(fd, data, length) == (ssize_t)length);
	close(fd);
	return file;
}

/* Writes an archive without its last cut bytes. */
static struct file write_archive(const struct buf *state, size_t cut)
{
	static const char meta[] = "{\"Version\":1,\"ID\":\"2-5-1000\",\"Index\":5,\"Term\":2}";
	_cleanup_buf_ struct buf tar = BUF_INIT(ARCHIVE_MAX), sums = BUF_TEXT, packed = BUF_INIT(ARCHIVE_MAX);

	archive_add(&tar, "meta.json", meta, strlen(meta));
	archive_add(&tar, "state.bin", state->data, state->len);
	archive_add_sum(&sums, "meta.json", meta, strlen(meta));
	archive_add_sum(&sums, "state.bin", state->data, state->len);
	archive_add(&tar, "SHA256SUMS", sums.data, sums.len);
	archive_end(&tar);
	archive_gzip(&packed, tar.data, tar.len, 1);
	return write_bytes(packed.data, packed.len - cut);
}

static struct buf full_state(void)
{
	struct buf state = BUF_TEXT;

	buf_adds(&state, START);
	add_registration(&state, "Service", RUN_ARGV("Service", "small"));
	add_registration(&state, "Service", RUN_ARGV("Service", "web", "Meta", "SECRET of a larger service"));
	add_registration(&state, "Check", RUN_ARGV("Node", "n1", "CheckID", "quiet", "Output", "SECRET"));
	add_registration(&state, "Check", RUN_ARGV("Node", "n1", "CheckID", "noisy", "Output", "SECRET and more"));
	add_record(&state, 17, RUN_ARGV("SecretID", "SECRET"));
	add_record(&state, 17, RUN_ARGV("SecretID", "SECRET", "AuthMethod", "kubernetes"));
	add_keys(&state, "evil\x1b[2J\n\xff/", 500);
	add_keys(&state, "vault/sys/expire/id/auth/approle/login/h", 3000);
	add_keys(&state, "vault/sys/token/accessor/h", 20);
	add_keys(&state, "vault/sys/token/id/h", 20);
	add_record(&state, 77, RUN_ARGV("Future", "SECRET"));
	return state;
}

static cJSON *json_of(const char *const *words)
{
	_cleanup_result_ struct run_result result;

	cli_run(NULL, words, &result);
	cli_assert_exit(&result, 0);
	cr_assert_null(strstr(result.output, "SECRET"));
	cli_assert_valid(&result, "json", "src/tasks/top/top.schema.json");
	return json_parse_or_null(result.output, result.output_length);
}

Test(top, shows_the_largest_items_without_values_or_control_characters)
{
	_cleanup_buf_ struct buf state = full_state();
	_cleanup_file_ struct file file = write_archive(&state, 0);
	_cleanup_result_ struct run_result result;

	cli_run(NULL, RUN_ARGV("top", file.path), &result);
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "vault/sys/expire/id/auth/approle/login/* 3,000 ");
	cli_assert_says(&result, "evil^[[2J\\n\\xff/* ");
	cli_assert_says(&result, "service instances (top: web) ");
	cli_assert_says(&result, "health checks (top: n1/noisy) ");
	cli_assert_says(&result, "ACL tokens (top: kubernetes) ");
	cli_assert_says(&result, "unknown records ");
	cli_assert_says(&result, "Vault stores 3,000 leases and 20 tokens");
	cr_assert_null(strstr(result.output, "SECRET"));
}

Test(top, shortens_a_long_prefix_in_the_middle_to_fit_the_terminal)
{
	_cleanup_buf_ struct buf state = BUF_TEXT;
	_cleanup_file_ struct file file = { "" };
	_cleanup_result_ struct run_result result;

	buf_adds(&state, START);
	add_keys(&state, "first/aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa/last/",
	         100);
	file = write_archive(&state, 0);
	run_program(&(struct run_options){ .argv = RUN_ARGV("top", file.path), .terminal = true, .columns = 80 },
	            &result);
	cli_assert_says(&result, "first/a");
	cli_assert_says(&result, "a/last/* 100 ");
}

Test(top, explains_a_prefix_without_rows)
{
	_cleanup_buf_ struct buf state = full_state();
	_cleanup_file_ struct file file = write_archive(&state, 0);
	_cleanup_result_ struct run_result none, even;

	cli_run(NULL, RUN_ARGV("top", file.path, "--prefix", "/vault"), &none);
	cli_assert_says(&none, "do not start with a slash");
	cli_run(NULL, RUN_ARGV("top", file.path, "--prefix", "vault/sys/expire/id/auth/approle/login/"), &even);
	cli_assert_says(&even, "No key or longer prefix is large enough to be listed separately");
}

Test(top, accounts_for_every_byte_in_json)
{
	_cleanup_buf_ struct buf state = full_state();
	_cleanup_file_ struct file file = write_archive(&state, 0), bare = write_bytes(state.data, state.len);

	for (int is_bare = 0; is_bare <= 1; is_bare++) {
		_cleanup_json_ cJSON *json = json_of(RUN_ARGV("top", is_bare ? bare.path : file.path, "-o", "json"));
		int64_t of_kinds = 0, of_prefixes = 0;

		JSON_FOR_EACH (kind, json_at(json, "data.kinds"))
			of_kinds += json_int_at(kind, "bytes", 0);
		JSON_FOR_EACH (prefix, json_at(json, "data.prefixes"))
			of_prefixes += json_int_at(prefix, "bytes", 0);
		cr_expect_eq(of_kinds, (int64_t)state.len);
		cr_expect_eq(of_prefixes, json_int_at(json, "data.kinds.keys.bytes", -1));
		cr_expect_eq(json_int_at(json, "data.kinds.keys.count", -1), 3540);
		cr_expect_eq(json_int_at(json, "data.kinds.unknown.count", -1), 1);
		cr_expect_eq(cJSON_GetArraySize(json_get(json, "notChecked")), is_bare);
	}
}

Test(top, counts_data_in_an_unknown_encoding_as_unknown)
{
	_cleanup_buf_ struct buf state = BUF_TEXT;
	_cleanup_file_ struct file file = { "" };
	_cleanup_json_ cJSON *json = NULL;

	buf_adds(&state, START "\x63\xc1 and eight");
	file = write_archive(&state, 0);
	json = json_of(RUN_ARGV("top", file.path, "-o", "json"));
	cr_expect_eq(json_int_at(json, "data.kinds.unknown.bytes", -1), 12);
	cr_expect_eq(cJSON_GetArraySize(json_get(json, "notChecked")), 1);
}

static struct file write_growing_keys(unsigned int gone, unsigned int grown)
{
	_cleanup_buf_ struct buf state = BUF_TEXT;

	buf_adds(&state, START);
	add_keys(&state, "gone/", gone);
	add_keys(&state, "grown/", grown);
	add_keys(&state, "same/", 300000);
	return write_archive(&state, 0);
}

Test(top, shows_a_small_prefix_that_grew_although_the_total_shrank)
{
	_cleanup_file_ struct file old_file = write_growing_keys(900, 1), new_file = write_growing_keys(0, 101);
	_cleanup_json_ cJSON *json = json_of(RUN_ARGV("top", old_file.path, new_file.path, "-o", "json"));
	const cJSON *first = json_first(json_at(json, "data.prefixes"));

	cr_expect_str_eq(json_string_at(first, "prefix"), "grown/");
	cr_expect(json_int_at(first, "count", -1) == 101 && json_int_at(first, "oldCount", -1) == 1);
	cr_expect_eq(json_int_at(json, "data.kinds.keys.oldCount", -1), 300901);
}

/* The one key that remains of "zone/" is too small to be kept when the newer file is first read. */
Test(top, names_the_prefixes_that_shrank_or_disappeared)
{
	_cleanup_buf_ struct buf before = BUF_TEXT, after = BUF_TEXT;
	_cleanup_file_ struct file old_file, new_file;
	_cleanup_result_ struct run_result result;

	buf_adds(&before, START);
	add_keys(&before, "app/config/a/", 2);
	add_keys(&before, "app/config/b/", 2);
	add_keys(&before, "half/", 800);
	add_keys(&before, "leases/a", 5000);
	add_keys(&before, "zone/", 400);
	buf_adds(&after, START);
	add_keys(&after, "half/", 400);
	add_keys(&after, "leases/b", 150000);
	add_keys(&after, "zone/", 1);
	old_file = write_archive(&before, 0);
	new_file = write_bytes(after.data, after.len);
	cli_run(NULL, RUN_ARGV("top", old_file.path, new_file.path), &result);
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "leases/* +145,000 ");
	cli_assert_says(&result, "app/config/* -4 -220B gone zone/* -399 -18Ki - half/* -400 -18Ki -");
}

Test(top, reads_a_real_snapshot)
{
	_cleanup_json_ cJSON *json = json_of(RUN_ARGV("top", ARCHIVE, "-o", "json"));

	cr_expect_eq(json_int_at(json, "data.kinds.nodes.count", -1), 3);
	cr_expect_eq(json_int_at(json, "data.kinds.unknown.bytes", -1), 0);
	cr_expect_str_eq(json_string_at(json_first(json_at(json, "data.services")), "name"), "consul");
}

static void expect_error(const char *const *words, const char *text)
{
	_cleanup_result_ struct run_result result;

	cli_run(NULL, words, &result);
	cr_expect(result.exit_code == 1 && result.output_length == 0, "%d: %s", result.exit_code, result.output);
	cli_assert_says(&result, text);
}

Test(top, rejects_damaged_files_and_wrong_options)
{
	_cleanup_buf_ struct buf state = full_state();
	_cleanup_file_ struct file cut = write_archive(&state, 20), bare = write_bytes(state.data, state.len - 3);
	_cleanup_file_ struct file other = write_bytes("\x81\x01\x02", 3);

	expect_error(RUN_ARGV("top", cut.path), "is damaged");
	expect_error(RUN_ARGV("top", cut.path, ARCHIVE), "is damaged");
	expect_error(RUN_ARGV("top", bare.path), "incomplete record");
	expect_error(RUN_ARGV("top", other.path), "is not a complete snapshot");
	expect_error(RUN_ARGV("top", "vault/sys/"), "use --prefix");
	expect_error(RUN_ARGV("top", "-", "-"), "only one of the two");
	expect_error(RUN_ARGV("top", ARCHIVE, "--fresh"), "cannot be used with a file");
	expect_error(RUN_ARGV("top", "--sample", "1h"), "from 1s to 5m");
}

/* Runs `top` on three servers, of which the first `early` to be asked cannot encode their metrics. */
static void run_with_early_servers(unsigned int early, struct run_result *result)
{
	const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .path = "/v1/agent/metrics",
		  .answer = { .status = 500, .body = "json: unsupported value: NaN" },
		  .times = early },
		{ .pod = "*",
		  .path = "/v1/agent/metrics",
		  .answer = { .body = "{\"Samples\": [{\"Name\": \"consul.fsm.kvs\", \"Count\": 7770}]}" } },
		{ 0 },
	};
	struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });

	cli_run_on(cluster, RUN_ARGV("top", "--sample", "1s", "-o", "json"), result);
	cluster_stop(cluster);
}

Test(top, asks_other_servers_for_metrics_and_then_gives_a_plain_reason)
{
	_cleanup_result_ struct run_result some = { 0 }, all = { 0 };

	run_with_early_servers(2, &some);
	cli_assert_says(&some, "777");
	cr_expect_not(cli_says(&some, "writes by kind:"));
	run_with_early_servers(3, &all);
	cli_assert_says(&all, "cannot report metrics yet");
	cr_expect_not(cli_says(&all, "NaN"));
}

/* Adds 1,000 tokens of the auth method. If expiry is not NULL, it is their expiration time. */
static void add_logins(struct buf *state, const char *method, const char *description, const char *expiry)
{
	for (int i = 0; i < 1000; i++)
		add_record(state, 17,
		           RUN_ARGV("AuthMethod", method, "Description", description, expiry ? "ExpirationTime" : NULL,
		                    expiry));
}

static void run_top(const struct buf *state, struct run_result *ret_result)
{
	_cleanup_file_ struct file file = write_archive(state, 0);

	cli_run(NULL, RUN_ARGV("top", file.path), ret_result);
	cli_assert_exit(ret_result, 0);
}

Test(top, only_logins_without_a_pod_and_an_expiry_pile_up)
{
	_cleanup_buf_ struct buf state = BUF_TEXT;
	_cleanup_result_ struct run_result harmless, pile;

	buf_adds(&state, START);
	add_logins(&state, "mesh", "token created via login: {\"pod\":\"shop/web-1\"}", NULL);
	add_logins(&state, "limited", "token created via login", "later");
	run_top(&state, &harmless);
	cr_expect_not(cli_says(&harmless, "never expire"));
	cli_assert_says(&harmless, "The ACL tokens take the most space. Tokens of deleted pods");
	add_logins(&state, "ci", "token created via login", NULL);
	run_top(&state, &pile);
	cli_assert_says(&pile, "1,000 login tokens of the auth method ci never expire");
	cli_assert_says(&pile, "MaxTokenTTL");
	cli_assert_says(&pile, "kubectl consul explain CON664");
}

Test(top, little_data_needs_no_remedy)
{
	_cleanup_buf_ struct buf state = BUF_TEXT;
	_cleanup_result_ struct run_result result;

	buf_adds(&state, START);
	add_keys(&state, "web/", 999);
	run_top(&state, &result);
	cr_expect_not(cli_says(&result, "explain"));
}
