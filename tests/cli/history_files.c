/* `history FILE`. The log lines were written for these tests, in the formats of Consul and of the tools that store
 * logs. */
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <zlib.h>

#include "cli.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/str.h"

#define RAFT "agent.server.raft"
#define SERF "agent.server.serf.lan"
#define AT   "2024-05-01T10:00:00.000Z "

/* The leader consul-0 is killed, consul-1 replaces it, and consul-0 starts again. Later, a client agent fails. */
static const struct line {
	const char *servers, *time, *level, *module, *message, *key, *value;
} story[] = {
	{ "012", "00:00.000", "INFO", "agent", "Synced node info", NULL, NULL },
	{ "012", "04:58.000", "INFO", "agent", "Synced check", "check", "web" },
	{ "1", "05:07.100", "WARN", RAFT, "heartbeat timeout reached, starting election", "last-leader",
	  "10.0.0.10:8300" },
	{ "1", "05:07.100", "INFO", RAFT, "entering candidate state", "term", "8" },
	{ "2", "05:08.200", "WARN", RAFT, "heartbeat timeout reached, starting election", "last-leader",
	  "10.0.0.10:8300" },
	{ "2", "05:08.200", "INFO", RAFT, "entering candidate state", "term", "8" },
	{ "12", "05:09.000", "INFO", SERF, "serf: EventMemberFailed: consul-0 10.0.0.10", NULL, NULL },
	{ "2", "05:10.000", "INFO", RAFT, "entering follower state", "leader", "" },
	{ "12", "05:12.000", "ERROR", "agent", "Coordinate update error", "error", "No cluster leader" },
	{ "1", "05:15.300", "INFO", RAFT, "entering candidate state", "term", "9" },
	{ "1", "05:15.300", "INFO", RAFT, "election won", "term", "9" },
	{ "12", "05:15.400", "INFO", "agent.server", "New leader elected", "payload", "consul-1" },
	{ "0", "06:00.000", "INFO", RAFT, "initial configuration", "index", "41" },
	{ "0", "06:00.000", "INFO", RAFT, "entering follower state", "leader", "" },
	{ "012", "06:00.010", "INFO", SERF, "serf: EventMemberJoin: consul-0 10.0.0.10", NULL, NULL },
	{ "012", "20:00.000", "INFO", SERF, "serf: EventMemberFailed: worker-7 10.0.1.7", NULL, NULL },
	{ "012", "20:45.000", "INFO", SERF, "serf: EventMemberJoin: worker-7 10.0.1.7", NULL, NULL },
	{ "012", "29:00.000", "INFO", "agent", "Synced node info", NULL, NULL },
};

/*
 * In `record` and `path`, $P is the pod and $T the time. $L is the entry, $J and $C the entry escaped for JSON and CSV.
 * If the path has no $P, all servers share one file.
 */
struct layout {
	const char *record, *path;
	const char *older_path; /* If set, the lines before the client agent's failure go there. */
	const char *header;     /* If set, the first line of each file. */
	bool is_json, is_newest_first, has_offsets;
};

#define KUBECTL "[pod/$P/consul] $T $L"

static char folder[] = "/tmp/history-files-XXXXXX";

static void enter_folder(void)
{
	cr_assert(mkdtemp(folder) && chdir(folder) == 0);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
	(void)status, (void)type, (void)walk;
	return remove(path);
}

static void remove_folder(void)
{
	nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

TestSuite(history_files, .init = enter_folder, .fini = remove_folder);

/* Creates the file and its folders if needed. In a file named *.gz, each call adds a gzip member. */
static void append_bytes(const char *path, const void *bytes, size_t length)
{
	gzFile file;

	for (const char *slash = path; (slash = strchr(slash, '/')); slash++) {
		_cleanup_free_ char *parent = xstrndup(path, (size_t)(slash - path));

		mkdir(parent, 0700);
	}
	file = gzopen(path, str_ends_with(path, ".gz") ? "a" : "aT");
	cr_assert(file && gzwrite(file, bytes, (unsigned)length) == (int)length && gzclose(file) == Z_OK);
}

static void append(const char *path, const char *text)
{
	append_bytes(path, text, strlen(text));
}

static char *entry_of(const struct layout *layout, const struct line *line, char server)
{
	static const struct {
		const char *hour, *in_text, *in_json;
	} zones[] = { { "05-01T10", "Z", "Z" }, { "05-01T12", "+0200", "+02:00" }, { "04-30T23", "-1100", "-11:00" } };
	const int zone = layout->has_offsets ? server - '0' : 0;
	struct buf out = BUF_TEXT;

	if (!layout->is_json) {
		buf_addf(&out, "2024-%s:%s%s [%s]%s %s: %s", zones[zone].hour, line->time, zones[zone].in_text,
		         line->level, line->level[4] ? "" : " ", line->module, line->message);
		if (line->key)
			buf_addf(&out, strchr(line->value, ' ') ? ": %s=\"%s\"" : ": %s=%s", line->key, line->value);
		return buf_detach(&out);
	}
	buf_adds(&out, "{\"@level\":\"");
	for (const char *letter = line->level; *letter; letter++)
		buf_addc(&out, (char)(*letter - 'A' + 'a'));
	buf_addf(&out, "\",\"@message\":\"%s\",\"@module\":\"%s\",\"@timestamp\":\"2024-%s:%s123%s\"", line->message,
	         line->module, zones[zone].hour, line->time, zones[zone].in_json);
	if (line->key) {
		const bool is_number = str_equal(line->key, "term") || str_equal(line->key, "index");

		buf_addf(&out, is_number ? ",\"%s\":%s" : ",\"%s\":\"%s\"", line->key, line->value);
	}
	buf_addc(&out, '}');
	return buf_detach(&out);
}

static char *expand(const char *form, const struct layout *layout, const struct line *line, char server)
{
	_cleanup_free_ char *entry = entry_of(layout, line, server);
	struct buf out = BUF_TEXT;

	for (; *form; form++)
		if (*form != '$')
			buf_addc(&out, *form);
		else if (*++form == 'P')
			buf_addf(&out, "consul-%c", server);
		else if (*form == 'T')
			buf_addf(&out, "2024-05-01T10:%s456789Z", line->time);
		else
			for (const char *at = entry; *at; buf_addc(&out, *at++))
				if (*at == '"' && strchr("JC", *form))
					buf_addc(&out, *form == 'J' ? '\\' : '"');
	return buf_detach(&out);
}

/* Returns the logs of all servers, as kubectl prints them. */
static char *story_text(void)
{
	struct buf out = BUF_TEXT;

	ARRAY_FOR_EACH (line, story, ARRAY_SIZE(story))
		for (const char *server = line->servers; *server; server++) {
			_cleanup_free_ char *record = expand(KUBECTL "\n", &(struct layout){ 0 }, line, *server);

			buf_adds(&out, record);
		}
	return buf_detach(&out);
}

/* Runs `history -o json` on the files, and removes them. */
static cJSON *history_of(const char *const *paths, const char *input)
{
	const char *words[12] = { "history", "-o", "json" };
	_cleanup_result_ struct run_result result;

	for (size_t i = 0; paths[i]; i++)
		words[3 + i] = paths[i];
	run_program(&(struct run_options){ .argv = words, .input = input }, &result);
	cli_assert_harmless(&result);
	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	for (; *paths; paths++)
		unlink(*paths);
	return cJSON_Parse(result.output);
}

static void write_layout(const struct layout *layout, struct strv *paths)
{
	for (size_t i = 0; i < ARRAY_SIZE(story); i++) {
		const struct line *line = &story[layout->is_newest_first ? ARRAY_SIZE(story) - 1 - i : i];
		const char *form = layout->older_path && *line->time == '0' ? layout->older_path : layout->path;

		for (size_t n = 0, count = strlen(line->servers); n < count; n++) {
			const char server = line->servers[layout->is_newest_first ? count - 1 - n : n];
			_cleanup_free_ char *record = expand(layout->record, layout, line, server);
			_cleanup_free_ char *path = expand(form, layout, line, server);

			if (layout->header && !strv_contains(paths, path)) {
				append(path, layout->header);
				append(path, "\n");
			}
			append(path, record);
			append(path, "\n");
			strv_add_once(paths, path);
		}
	}
}

static cJSON *history_of_layout(const struct layout *layout)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;
	const char *words[8] = { 0 };

	write_layout(layout, &paths);
	for (size_t i = 0; i < paths.count; i++)
		words[i] = paths.items[i];
	return history_of(words, NULL);
}

static cJSON *plain_history(bool is_json)
{
	return history_of_layout(&(struct layout){ .record = "$L", .path = "$P.log", .is_json = is_json });
}

static bool has_same(const cJSON *found, const cJSON *expected, const char *key)
{
	return cJSON_Compare(json_get(found, key), json_get(expected, key), true);
}

/* Takes ownership of `found`. The incidents include their evidence, and the sources the periods that they cover. */
static void expect_story(cJSON *found, bool is_json, const char *name)
{
	_cleanup_json_ cJSON *expected = plain_history(is_json);

	cr_expect(has_same(found, expected, "incidents"), "other incidents (JSON: %d): %s", is_json, name);
	cr_expect(has_same(found, expected, "sources"), "other sources (JSON: %d): %s", is_json, name);
	cJSON_Delete(found);
}

static void expect_layout(struct layout layout)
{
	_cleanup_free_ char *name = xasprintf("%s in %s", layout.record, layout.path);

	expect_story(history_of_layout(&layout), false, name);
	layout.is_json = true;
	expect_story(history_of_layout(&layout), true, name);
}

static void expect_records(const char *const *records)
{
	for (; *records; records++)
		expect_layout((struct layout){ .record = *records, .path = strstr(*records, "$P") ? "all" : "$P.log" });
}

Test(history_files, finds_the_same_incidents_in_text_and_json)
{
	_cleanup_json_ cJSON *text = plain_history(false), *json = plain_history(true);
	const cJSON *incidents = json_get(text, "incidents"), *outage = cJSON_GetArrayItem(incidents, 0);
	const cJSON *other = cJSON_GetArrayItem(json_get(json, "incidents"), 0);

	cr_assert_eq(cJSON_GetArraySize(incidents), 2);
	cr_assert_str_eq(json_string_at(outage, "end"), "2024-05-01T10:05:15.300Z");
	cr_assert_str_eq(json_string_at(outage, "previousLeader"), "consul-0");
	cli_assert_contains(json_string_at(cJSON_GetArrayItem(incidents, 1), "summary"), "worker-7");
	JSON_FOR_EACH (incident, incidents) {
		cr_assert(other && has_same(incident, other, "summary") && has_same(incident, other, "time"));
		other = other->next;
	}
	cr_assert(!other && has_same(text, json, "leaders") && has_same(text, json, "sources"));
}

Test(history_files, reads_the_prefixes_of_kubectl_and_stern)
{
	expect_records(WORDS(KUBECTL, "[pod/$P/consul] $L", "$T $L", "    $L", "$P consul $L", "prod-1 $P consul $T $L",
	                     "\033[32m$P\033[0m \033[1;36mconsul\033[0m $L",
	                     "{\"message\":\"$J\",\"nodeName\":\"node-1\",\"podName\":\"$P\"}"));
}

Test(history_files, reads_the_files_of_container_runtimes)
{
	expect_records(
	    WORDS("$T stdout F $L", "{\"log\":\"$J\\n\",\"stream\":\"stdout\",\"time\":\"$T\"}", "$P  | $L"));
}

Test(history_files, reads_journald)
{
	expect_records(WORDS("May 01 12:00:00 $P consul[812]: $L", "2024-05-01T12:00:00+0200 $P consul[812]:     $L",
	                     "{\"_SYSTEMD_UNIT\":\"consul@dc1.service\",\"MESSAGE\":\"$J\",\"_HOSTNAME\":\"$P\"}",
	                     "{ \"_HOSTNAME\" : \"$P\", \"MESSAGE\" : \"$J\" }"));
}

Test(history_files, reads_loki_and_grafana)
{
	expect_records(WORDS("$T {node_name=\"node-1\", pod=\"$P\"} $L", "$T {} $L", "1714557600000\t$T\t$L",
	                     "{\"labels\":{\"pod\":\"$P\"},\"line\":\"$J\",\"timestamp\":\"$T\"}"));
}

Test(history_files, reads_fluent_bit_and_cloudwatch)
{
	expect_records(
	    WORDS("{\"@timestamp\":\"2024-05-02T00:00:00Z\",\"log\":\"$J\",\"host\":\"n1\",\"pod_name\":\"$P\"}",
	          "kube.consul: [1714557600.000000000, {\"log\":\"$J\",\"kubernetes\":{\"pod_name\":\"$P\"}}]",
	          "[0] kube.consul: [1714557600.000000000, {\"log\"=>\"$L\", \"kubernetes\"=>{\"pod_name\"=>\"$P\"}}]",
	          "$T ip-10-0-0-1 {\"log\":\"$J\",\"kubernetes\":{\"pod_name\":\"$P\"}}", "$T $P $L",
	          "{\"logStreamName\":\"$P\",\"timestamp\":1714557600000,\"message\":\"$J\"}"));
}

Test(history_files, reads_csv)
{
	expect_records(WORDS("$T,$P,\"$C\"", "\"$T\";\"node-1\";\"$P\";\"$C\"", "\"$T\",\"$C\",\"$P\"",
	                     "\"May 1, 2024 @ 12:00:00.000\",$P,\"$C\"", "1714557600000,\"$C\""));
}

Test(history_files, reads_the_newest_line_first)
{
	expect_layout((struct layout){ .record = KUBECTL, .path = "all", .is_newest_first = true });
	expect_layout((struct layout){ .record = "$L", .path = "$P.log", .is_newest_first = true });
}

Test(history_files, learns_the_node_name_from_a_start_or_an_election)
{
	for (int is_newest_first = 0; is_newest_first < 2; is_newest_first++) {
		const struct layout layout = { .record = "$L", .path = "vm-$P", .is_newest_first = is_newest_first };
		_cleanup_json_ cJSON *found = history_of_layout(&layout);
		const char *const *name = WORDS("consul-0", "consul-1", "vm-consul-2");

		cr_assert_eq(cJSON_GetArraySize(json_get(found, "sources")), 3);
		JSON_FOR_EACH (source, json_get(found, "sources")) {
			cr_assert_str_eq(json_string_at(source, "name"), *name);
			name++;
		}
	}
}

Test(history_files, applies_utc_offsets)
{
	expect_layout((struct layout){ .record = "$L", .path = "$P.log", .has_offsets = true });
}

Test(history_files, reads_the_encodings_of_windows)
{
	_cleanup_free_ char *text = story_text();

	expect_records(WORDS("$L\r", KUBECTL "\r"));
	append("bom", "\xef\xbb\xbf");
	append("bom", text);
	expect_story(history_of(WORDS("bom"), NULL), false, "UTF-8 with a BOM");
	for (size_t is_big_endian = 0; is_big_endian < 2; is_big_endian++) {
		_cleanup_free_ char *wide = xcalloc(strlen(text), 2);

		for (size_t i = 0; text[i]; i++)
			wide[2 * i + is_big_endian] = text[i];
		append("wide", is_big_endian ? "\xfe\xff" : "\xff\xfe");
		append_bytes("wide", wide, 2 * strlen(text));
		expect_story(history_of(WORDS("wide"), NULL), false, "UTF-16");
	}
}

Test(history_files, reads_standard_input_without_a_final_newline)
{
	_cleanup_free_ char *text = story_text();

	text[strlen(text) - 1] = '\0';
	expect_story(history_of(WORDS("-"), text), false, "stdin");
}

Test(history_files, reads_gzip_with_one_or_many_members)
{
	_cleanup_free_ char *text = story_text();

	append("all.gz", text);
	expect_story(history_of(WORDS("all.gz"), NULL), false, "gzip");
	expect_layout((struct layout){ .record = "$L", .path = "$P.log.gz" });
}

Test(history_files, keeps_the_whole_lines_of_truncated_gzip)
{
	_cleanup_free_ char *text = story_text(), *notes = NULL;
	struct stat status;
	cJSON *found;

	append("all.gz", text);
	append("all.gz", "[pod/consul-1/consul] " AT "[INFO]  " SERF ": serf: EventMemberFailed: worker-12345678\n");
	cr_assert(stat("all.gz", &status) == 0 && truncate("all.gz", status.st_size - 14) == 0);
	found = history_of(WORDS("all.gz"), NULL);
	notes = json_text(json_get(found, "notes"));
	cli_assert_contains(notes, "all.gz is damaged or incomplete");
	expect_story(found, false, "truncated gzip");
}

Test(history_files, continues_after_an_overlong_line)
{
	_cleanup_free_ char *text = story_text(),
	                    *padding = xasprintf("x%*s", 1 << 20, AT "[INFO]  agent: Exit code\n");

	append("all.gz", padding);
	append("all.gz", text);
	expect_story(history_of(WORDS("all.gz"), NULL), false, "a line of 1 MiB");
}

Test(history_files, joins_the_rotated_files_of_a_server)
{
	static const char *const paths[][2] = {
		{ "$P.log", "$P.log.1.gz" },
		{ "$P.log", "$P.log-20240501" },
		{ "$P.txt", "$P-previous.txt" },
		{ "$P.log", "$P-1714557600000000000.log" },
		{ "sv/$P/log/current", "sv/$P/log/@400000006b39b9dd2b275d00.s" },
		{ "logs/$P/consul.log", "logs/$P/consul.log.1" },
		{ "pods/prod_$P_5f0c/consul/1.log", "pods/prod_$P_5f0c/consul/0.log.20240501-101000.gz" },
	};

	ARRAY_FOR_EACH (pair, paths, ARRAY_SIZE(paths)) {
		const struct layout layout = { .record = "$L", .path = (*pair)[0], .older_path = (*pair)[1] };
		_cleanup_json_ cJSON *found = history_of_layout(&layout), *expected = plain_history(false);

		cr_expect(has_same(found, expected, "incidents"), "%s", layout.older_path);
		cr_expect_eq(cJSON_GetArraySize(json_get(found, "sources")), 3, "%s", layout.older_path);
	}
}

Test(history_files, keeps_servers_with_similar_paths_apart)
{
	const char *const *paths =
	    WORDS("10.0.0.1.log", "10.0.0.2.log", "a/out.txt", "b/out.txt", "a/log/consul.log", "b/log/consul.log");
	_cleanup_json_ cJSON *found = NULL;

	for (size_t i = 0; paths[i]; i++)
		append(paths[i], AT "[INFO]  agent: Synced node info\n");
	found = history_of(paths, NULL);
	cr_assert_eq(cJSON_GetArraySize(json_get(found, "sources")), 6);
}

Test(history_files, counts_the_lines_that_it_does_not_understand)
{
	_cleanup_result_ struct run_result result;

	append("log",
	       "==> Starting Consul agent...\n      Version: '1.21.0'\n\n" AT "[INFO]  agent: Synced node info\n");
	append("log", "    2019/05/01 10:00:00 [INFO] raft: Election won. Tally: 2\n");
	append("log", AT "[INFO]  storage.raft: election won: term=3 tally=2\n");
	append("log", "2024-13-01T10:00:00.000Z [INFO]  agent: Synced node info\n");
	append("log", "May 01 10:00:00 vm1 consul[812]:  agent.server: cluster leadership lost\n");
	append("log", "{\"@level\":\"info\",\"@mess\n");
	cli_run(NULL, RUN_ARGV("history", "log"), &result);
	cli_assert_says(&result, "9 lines read, 5 not understood");
}

Test(history_files, explains_why_it_cannot_use_a_file)
{
	static const char *const cases[][2] = {
		{ "missing", "cannot read missing: No such file" },
		{ ".", "found no log line of Consul in . " },
		{ "empty", "found no log line of Consul in empty" },
		{ "binary", "found no log line of Consul in binary" },
		{ "empty.zip", "empty.zip is damaged or incomplete" },
		{ "log.xz", "log.xz is damaged or incomplete" },
		{ "log.yaml", "gzip -dcf log.yaml | yq -r @json | kubectl consul history -" },
	};

	append("empty", "");
	append_bytes("binary", "\177ELF\0\1\033[2J\xff\n", 12);
	append("empty.zip", "PK\3\4 cut off");
	append_bytes("log.xz", "\3757zXZ\0 cut off", 14);
	append("log.yaml", "---\ntextPayload: '" AT "[INFO]  agent: Synced\n  node info'\n");
	ARRAY_FOR_EACH (item, cases, ARRAY_SIZE(cases)) {
		_cleanup_result_ struct run_result result;

		cli_run(NULL, RUN_ARGV("history", (*item)[0]), &result);
		cli_assert_case(&result, (*item)[0], 1, &(*item)[1], 1);
	}
}

/* cli_run rejects escape sequences. With the longer paddings, the limit for a quotation falls inside the token. */
Test(history_files, prints_no_escape_sequence_or_token)
{
	static const char *const outputs[] = { "--output=", "--output=wide", "--output=json" };
	const char *path = "a\033[2J.log";

	for (int i = 0; i < 6; i++) {
		_cleanup_free_ char *lines =
		    xasprintf("2024-05-01T1%d:00:00.000Z [INFO]  " SERF
		              ": serf: EventMemberFailed: w\033]0;x\a\x9b 10.0.0.\033c\n"
		              "2024-05-01T1%d:10:00.000Z [ERROR] " RAFT ": failed to commit logs: error=\033[31m%*s\n",
		              i, i, 140 + 10 * i, "url=/v1/kv?token=5ec2e7aa-41d0-4c7b-9e55-0b1f6a3d8c21");

		append(path, lines);
	}
	ARRAY_FOR_EACH (output, outputs, ARRAY_SIZE(outputs)) {
		_cleanup_result_ struct run_result result;

		cli_run(NULL, RUN_ARGV("history", path, *output), &result);
		cli_assert_exit(&result, 0);
		cr_assert(output == outputs || cli_says(&result, "failed to commit logs"));
		cr_assert(!strstr(result.output, "5ec2e7") && !strstr(result.output, "\\u001b"), "%s", result.output);
	}
}

/* Runs a shell script in the test's folder, in which `kubectl consul` is the plugin with the output format. */
static void run_script(const char *script, const char *output, struct run_result *result)
{
	_cleanup_free_ char *path = xasprintf("PATH=%s", getenv("PATH"));
	_cleanup_free_ char *text = xasprintf("kubectl() { shift; \"$0\" \"$@\" --output=%s; }\n%s", output, script);

	run_program(&(struct run_options){ .program = "/bin/sh",
	                                   .argv = RUN_ARGV("-c", text, getenv("KUBECTL_CONSUL")),
	                                   .environment = WORDS(path) },
	            result);
}

/* Writes the story to "all" with kubectl's prefixes, to "POD.log" without them, and to "records" as JSON. */
static void write_story(void)
{
	_cleanup_strv_ struct strv paths = STRV_INIT;

	write_layout(&(struct layout){ .record = KUBECTL, .path = "all" }, &paths);
	write_layout(&(struct layout){ .record = "$L", .path = "$P.log" }, &paths);
	write_layout(&(struct layout){ .record = "{\"pod\":\"$P\",\"message\":\"$J\"}", .path = "records" }, &paths);
}

/* Expects that the script ends with a complete history that has the incidents of `expected`. */
static void expect_incidents(const char *script, const cJSON *expected)
{
	_cleanup_result_ struct run_result result;
	_cleanup_json_ cJSON *found = NULL;

	run_script(script, "json", &result);
	found = cJSON_Parse(result.output);
	cr_expect(has_same(found, expected, "incidents") && cJSON_IsFalse(json_get(found, "incomplete")), "%s\n%s%s",
	          script, result.output, result.error_output);
}

static void expect_scripts(const char *const *scripts)
{
	_cleanup_json_ cJSON *expected = plain_history(false);

	write_story();
	for (; *scripts; scripts++)
		expect_incidents(*scripts, expected);
}

/* Expects that the script's screen starts with a warning, and does not claim that nothing happened. */
static void expect_warning(const char *script, const char *warning)
{
	_cleanup_result_ struct run_result result;

	run_script(script, "", &result);
	cr_expect(str_starts_with(result.output, "warning ") && cli_says(&result, warning) &&
	              !cli_says(&result, "No incidents"),
	          "%s\n%s%s", script, result.output, result.error_output);
}

Test(history_files, takes_the_pod_from_the_column_that_the_header_names)
{
	static const char *const tables[][2] = {
		{ "time,image,revision,kubernetes.pod.name,message", "$T,hashicorp/consul:1.21,consul-7,$P,\"$C\"" },
		{ "\xef\xbb\xbfPodNamespace,Computer,PodName,LogMessage", "consul-1,node-1,$P,\"$C\"" },
		{ "Incident;;\nMessage;Node;Pod", "\"$C\";consul-node-1;$P" },
		{ "Line\tHost", "\"$C\"\t$P" },
		{ "Time,Line,labels", "$T,\"$C\",\"{\"\"app\"\":\"\"consul-1\"\",\"\"pod\"\":\"\"$P\"\"}\"" },
		{ "_raw,host,index", "\"$C\",$P,consul-1" },
	};

	ARRAY_FOR_EACH (table, tables, ARRAY_SIZE(tables))
		expect_layout((struct layout){ .header = (*table)[0], .record = (*table)[1], .path = "all" });
}

/* Only the quoted value shows that the failed member is a server. */
Test(history_files, reads_a_quoted_value_however_it_is_escaped)
{
	static const char *const exports[] = {
		"sed 's/.*/[0] kube: [1714557600.0, {\"log\"=>\"&\"}]/'",
		"jq -Rr '[{log: ., stream: \"stdout\"} | tojson] | @csv'",
		"jq -Rc '{message: ({log: ., stream: \"stdout\"} | tojson)}'",
		"jq -Rr '\"msg=\\(tojson) stream=stdout\"'",
	};
	static const char log[] =
	    "2024-05-01T10:00:00.000Z [INFO]  agent.server: Adding LAN server: server=\"b (Addr: tcp/10.0.0.2:8300)\"\n"
	    "2024-05-01T10:01:00.000Z [INFO]  " SERF ": serf: EventMemberFailed: b 10.0.0.2\n"
	    "2024-05-01T10:02:00.000Z [INFO]  " SERF ": serf: EventMemberJoin: b 10.0.0.2\n";

	append("plain", log);
	ARRAY_FOR_EACH (export, exports, ARRAY_SIZE(exports)) {
		_cleanup_free_ char *script = xasprintf("%s <plain >a.log && kubectl consul history a.log", *export);
		_cleanup_result_ struct run_result result;

		run_script(script, "", &result);
		cr_expect(cli_says(&result, "b was unreachable") && !cli_says(&result, "client agent b"), "%s\n%s%s",
		          script, result.output, result.error_output);
	}
}

Test(history_files, takes_the_pod_from_labels_that_follow_an_unquoted_entry)
{
	_cleanup_json_ cJSON *expected = plain_history(false);

	write_story();
	expect_incidents(
	    "jq -r '(.message | if test(\"[,\\\"]\") then [.] | @csv else . end) as $cell | "
	    "\"1,\\($cell),\\([{\"k8s.pod.name\": .pod} | tojson] | @csv)\"' records | kubectl consul history -",
	    expected);
}

Test(history_files, warns_if_only_some_lines_name_their_pod)
{
	write_story();
	expect_warning("grep pod/consul-1 all | sed '/WARN/s/^[^ ]* //' | kubectl consul history -",
	               "only some lines name their pod");
}

Test(history_files, prefers_a_pod_to_a_namespace_or_an_image)
{
	expect_records(WORDS("consul-dc1 $P consul $L", "$T hashicorp/consul:1.21 $P $L"));
}

Test(history_files, ignores_colors_line_endings_repetitions_and_the_order_of_lines)
{
	expect_scripts(WORDS("tr '\\n' '\\r' <all | kubectl consul history -",
	                     "sed 's/WARN/\033[01;31m\033[K&\033[m\033[K/' all | kubectl consul history -",
	                     "sed p all | kubectl consul history -",
	                     "head -n 26 all >a; tail -n 26 all >b; kubectl consul history a b",
	                     "sort -k 6 all | kubectl consul history -"));
}

Test(history_files, reads_folders_and_archives)
{
	expect_scripts(WORDS("mkdir logs; cp consul-?.log logs; seq 100 >logs/README; ln -s README logs/link; kubectl "
	                     "consul history logs",
	                     "tar -cf logs.tar logs/*; kubectl consul history logs.tar",
	                     "gzip logs/*.log; tar -czf - logs/* | kubectl consul history -"));
}

Test(history_files, reads_zip_xz_and_bzip2)
{
	expect_scripts(WORDS("python3 -m zipfile -c logs.zip consul-?.log; kubectl consul history logs.zip",
	                     "python3 -m tarfile -c logs.tar.bz2 consul-?.log; kubectl consul history - <logs.tar.bz2",
	                     "for log in consul-?.log; do\n"
	                     "  python3 -c 'import lzma, sys; "
	                     "sys.stdout.buffer.write(lzma.compress(sys.stdin.buffer.read()))' <$log >$log.xz\n"
	                     "done; kubectl consul history consul-?.log.xz"));
}

/* The frame has one block without compression (RFC 8878, section 3.1.1). */
Test(history_files, reads_zstd)
{
	_cleanup_free_ char *text = story_text();
	const size_t block = strlen(text) << 3 | 1;
	const unsigned char header[] = {
		0x28, 0xb5, 0x2f, 0xfd, 0, 0x38, block & 0xff, block >> 8 & 0xff, block >> 16 & 0xff
	};

	append_bytes("all.zst", header, sizeof(header));
	append("all.zst", text);
	expect_story(history_of(WORDS("all.zst"), NULL), false, "zstd");
}

Test(history_files, reads_a_log_that_starts_with_the_zeros_of_logrotate)
{
	expect_scripts(WORDS("(head -c 2048 /dev/zero; cat all) | kubectl consul history -"));
}

Test(history_files, warns_of_a_wrong_gzip_checksum)
{
	write_story();
	expect_warning("(gzip <all | head -c -8; printf 12345678) | kubectl consul history -", "stdin is damaged");
	expect_warning("(tar -czf - all | head -c -8; printf 12345678) | kubectl consul history -", "stdin is damaged");
}

Test(history_files, reads_only_the_logs_of_a_report)
{
	expect_scripts(
	    WORDS("for pod in consul-0 consul-1 consul-2; do\n"
	          "  mkdir -p consul-report-1/servers/$pod; cp $pod.log consul-report-1/servers/$pod/consul.log\n"
	          "done\n"
	          "echo '" AT "[INFO]  " RAFT ": restored user snapshot' >consul-report-1/health.txt\n"
	          "tar -czf report.tar.gz */health.txt */servers/*; kubectl consul history report.tar.gz"));
}

/* The documents have the shapes that the log stores describe in their manuals. */
Test(history_files, prints_a_command_that_converts_a_document)
{
	static const char open_telemetry[] =
	    "jq -c '{resourceLogs: [{resource: {attributes: [{key: \"k8s.pod.name\", value: {stringValue: .pod}}]}, "
	    "scopeLogs: [{logRecords: [{body: {stringValue: .message}}]}]}]}' records";
	static const char rubydebug[] = "jq -r '\"{\\n  \\\"message\\\" => \\(.message | tojson),\\n  \\\"pod\\\" => "
	                                "\\(.pod | tojson)\\n}\"' records";
	_cleanup_json_ cJSON *expected = plain_history(false);

	write_story();
	for (const char *const *script = WORDS(
	         rubydebug, "jq -s . records", "jq -sc . records | gzip", "jq --tab . records",
	         "jq -s '{events: .}' records", "jq -sc '{hits: {hits: map({_source: .})}}' records",
	         "jq -sc '{data: {resultType: 1, result: map({stream: {pod}, values: [[1, .message]]})}}' records",
	         "jq -s '{results: map(to_entries | map({field: .key, value}))}' records",
	         "jq -s '{tables: [{columns: [{name: \"PodName\"}, {name: \"Log\"}], rows: map([.[]])}]}' records",
	         open_telemetry, "paste -s records", "jq -Rs '{logs: .}' all");
	     *script; script++) {
		_cleanup_free_ char *text = xasprintf("%s >export; kubectl consul history export", *script);
		_cleanup_result_ struct run_result result;

		run_script(text, "", &result);
		cli_assert_exit(&result, 1);
		cli_assert_contains(result.error_output, "gzip -dcf export |");
		expect_incidents(strstr(result.error_output, "gzip -dcf"), expected);
	}
}

Test(history_files, prints_another_command_if_the_converted_document_is_still_nested)
{
	_cleanup_result_ struct run_result first, second, converted;

	write_story();
	run_script("jq -sc '{batches: [{entries: .}]}' records >FILE; kubectl consul history FILE", "", &first);
	cli_assert_exit(&first, 1);
	run_script(strstr(first.error_output, "gzip -dcf"), "", &second);
	cli_assert_exit(&second, 1);
	run_script(strstr(second.error_output, "gzip -dcf"), "", &converted);
	cli_assert_says(&converted, "no leader for");
}

Test(history_files, prints_a_command_that_converts_the_syslog_format)
{
	_cleanup_result_ struct run_result refused, converted;
	_cleanup_strv_ struct strv paths = STRV_INIT;

	write_layout(&(struct layout){ .record = "$T $P consul[812]: $L", .path = "all" }, &paths);
	run_script("sed 's/]: [^]]*] */]: /' all >syslog; kubectl consul history syslog", "", &refused);
	cli_assert_says(&refused, "-syslog format");
	run_script(strstr(refused.error_output, "gzip -dcf"), "", &converted);
	cli_assert_says(&converted, "until consul-1 was elected");
	cli_assert_says(&converted, "consul-0 restarted");
}

Test(history_files, blames_no_server_if_a_log_mixes_servers_without_names)
{
	static const struct layout layouts[] = {
		{ .record = "$L", .path = "all" },
		{ .record = "1714557600000\t$T\t$L", .path = "all", .is_newest_first = true },
		{ .record = "consul-dc1 $L", .path = "all", .is_json = true },
	};

	ARRAY_FOR_EACH (layout, layouts, ARRAY_SIZE(layouts)) {
		_cleanup_json_ cJSON *found = history_of_layout(layout);
		const cJSON *incidents = json_get(found, "incidents"), *outage = cJSON_GetArrayItem(incidents, 0);

		cli_assert_contains(cJSON_GetStringValue(json_first(json_get(found, "notes"))),
		                    "mixes several servers");
		cr_assert(cJSON_IsTrue(json_get(found, "incomplete")));
		cr_assert_eq(cJSON_GetArraySize(incidents), 1);
		cr_assert_str_eq(json_string_at(outage, "end"), "2024-05-01T10:05:15.300Z");
		cr_assert_eq(cJSON_GetArraySize(json_get(outage, "related")), 0);
	}
}

Test(history_files, finds_a_mixed_log_by_an_event_that_two_servers_report)
{
	append("log", AT "[INFO]  " SERF ": serf: EventMemberFailed: consul-0 10.0.0.10\n");
	append("log", "2024-05-01T10:00:00.150Z [INFO]  " SERF ": serf: EventMemberFailed: consul-0 10.0.0.10\n");
	expect_warning("kubectl consul history log", "mixes several servers");
}

Test(history_files, warns_first_if_much_of_the_input_was_not_read)
{
	write_story();
	expect_warning("(head -n 3 all; seq 20) | kubectl consul history -", "20 of 23 lines were not understood");
	expect_warning("tr '\\n' ' ' <all | kubectl consul history -", "some entries were not read");
	expect_warning("cut -c 1-110 all | kubectl consul history -", "cut off or wrapped at a fixed width");
	expect_warning("tar -cf - all | head -c 900 | kubectl consul history -", "all is damaged or incomplete");
	expect_warning("mkdir logs; head -n 3 all >logs/a; jq -s . records >logs/b.json; kubectl consul history logs",
	               "cannot read logs/b.json, because it is a JSON array");
}

Test(history_files, reads_the_servers_after_too_many_agents)
{
	const char *script = "(seq 600 | sed 's|.*|[pod/agent-&/consul] " AT
	                     "[INFO]  agent: Synced|'; cat all) | kubectl consul history -";
	_cleanup_result_ struct run_result result;

	write_story();
	expect_warning(script, "too many agents");
	run_script(script, "", &result);
	cli_assert_says(&result, "until consul-1 was elected");
}

Test(history_files, does_not_warn_about_a_stack_trace)
{
	expect_scripts(
	    WORDS("for i in 1 2 3 4 5 6; do\n"
	          "  printf 'goroutine 1 [select]:\\nraft.(*Raft).run(0x1, 0x2)\\ncreated by raft.NewRaft\\n'\n"
	          "done | cat all - | kubectl consul history -"));
}
