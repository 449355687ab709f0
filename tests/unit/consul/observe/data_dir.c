/* consul/remains: strict decoding of what its script prints, where the data directory is, and what logs mean. */
#include "consul/observe/diagnostics/data_dir.h"

#include <stdio.h>
#include <string.h>

#include <criterion/criterion.h>

#include "unit/consul/fixture.h"
#include "util/buf.h"
#include "util/mem.h"
#include "util/str.h"

#define ID    "5d3e4a62-66fb-3971-84a9-13695985d245"
#define WHOLE "node-id " ID "\nraft yes\nkib 68\nwritable yes\npeers no\nend\n"

/* ----------------------------------------------------------------------------------------- decoding */

Test(remains, decodes_the_output_of_the_script)
{
	struct data_dir remains = DATA_DIR_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	const char *other = "node-id \nraft no\nkib 0\nwritable no\npeers yes\nend\n";
	const char *upper =
	    "node-id 5D3E4A62-66FB-3971-84A9-13695985D245\nraft no\nkib 0\nwritable no\npeers no\nend\n";

	cr_assert_eq(data_dir_decode(WHOLE, strlen(WHOLE), &remains, &err), 0, "%s", err.message);
	cr_expect(remains.known && remains.has_raft && remains.writable && !remains.peers_waiting);
	cr_expect_str_eq(remains.node_id, ID);
	cr_expect_eq(remains.raft_bytes, 68 * 1024);
	cr_assert_eq(data_dir_decode(other, strlen(other), &remains, &err), 0, "%s", err.message);
	cr_expect(remains.known && !remains.has_raft && !remains.writable && remains.peers_waiting);
	cr_expect_null(remains.node_id);
	cr_assert_eq(data_dir_decode(upper, strlen(upper), &remains, &err), 0, "%s", err.message);
	cr_expect_str_eq(remains.node_id, ID);
	data_dir_release(&remains);
}

Test(remains, ignores_an_invalid_node_id)
{
	static const char *const ids[] = { "hello",
		                           "5d3e4a62-66fb-3971-84a9-13695985d24",
		                           ID "0",
		                           "5d3e4a62066fb-3971-84a9-13695985d245",
		                           "5d3e4a62-66fb-3971-84a9-13695985d24g",
		                           "\033[31m4a62-66fb-3971-84a9-13695985d245" };

	for (size_t i = 0; i < ARRAY_SIZE(ids); i++) {
		_cleanup_free_ char *text =
		    xasprintf("node-id %s\nraft no\nkib 0\nwritable no\npeers no\nend\n", ids[i]);
		_cleanup_(data_dir_release) struct data_dir remains = DATA_DIR_INIT;
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(data_dir_decode(text, strlen(text), &remains, &err), 0, "%s", ids[i]);
		cr_expect_null(remains.node_id, "%s", ids[i]);
	}
}

Test(remains, refuses_other_output)
{
	static const char *const texts[] = {
		"",
		"node-id " ID,
		"node-id " ID "\nraft yes\nkib 68\nwritable yes\npeers no\n",
		"node-id " ID "\nraft yes\nkib 68\nwritable yes\npeers no\nend",
		WHOLE "\n",
		"\n" WHOLE,
		WHOLE WHOLE,
		"node-id " ID "\nraft maybe\nkib 68\nwritable yes\npeers no\nend\n",
		"node-id " ID "\nraft yes\nkib -1\nwritable yes\npeers no\nend\n",
		"node-id " ID "\nraft yes\nkib 18446744073709551615\nwritable yes\npeers no\nend\n",
		"node-id " ID "\nraft yes\nkib 68\npeers no\nwritable yes\nend\n",
		"node-id " ID "\nraft yes\nkib 68\nwritable yes\npeers no\nend of it\n",
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct data_dir remains = DATA_DIR_INIT;
		_cleanup_err_ struct err err = ERR_INIT;

		cr_expect_eq(data_dir_decode(texts[i], strlen(texts[i]), &remains, &err), -1, "%zu", i);
		cr_expect_eq(err.kind, ERR_PROTOCOL, "%zu", i);
		cr_expect(!remains.known && !remains.node_id, "%zu", i);
		data_dir_release(&remains);
	}
}

/* --------------------------------------------------------------------------------- the data directory */

Test(remains, prefers_the_data_directory_that_the_agent_reports)
{
	struct server server = { .agent = { .data_dir = (char[]){ "/data" } }, .view = AGENT_VIEW_INIT };
	_cleanup_free_ char *configured = data_volume_path(&server), *said = NULL, *default_one = NULL;

	cr_expect_str_eq(configured, "/data");
	server.view.self_known = true;
	server.view.self.data_dir = (char[]){ "/said" };
	said = data_volume_path(&server);
	cr_expect_str_eq(said, "/said");
	server = (struct server){ .view = AGENT_VIEW_INIT };
	default_one = data_volume_path(&server);
	cr_expect_str_eq(default_one, "/consul/data");
}

/* --------------------------------------------------------------------------------------------- logs */

static void expect_log(const char *fixture, enum startup_error trouble, const char *words)
{
	_cleanup_(data_dir_release) struct data_dir remains = DATA_DIR_INIT;
	size_t length;
	_cleanup_free_ char *text = fixture_read(fixture, &length);

	startup_log_read(text, &remains);
	cr_expect_eq(remains.startup_error, trouble, "%s: %d", fixture, remains.startup_error);
	cr_expect(str_equal(remains.exit_message, words), "%s: %s", fixture, remains.exit_message);
}

static void expect_text(const char *text, enum startup_error trouble, const char *words)
{
	_cleanup_(data_dir_release) struct data_dir remains = { .startup_error = STARTUP_CORRUPT,
		                                                .exit_message = xstrdup("of another log") };

	startup_log_read(text, &remains);
	cr_expect_eq(remains.startup_error, trouble, "%s: %d", text, remains.startup_error);
	cr_expect(str_equal(remains.exit_message, words), "%s: %s", text, remains.exit_message);
}

#define START "Failed to start Consul server: Failed to start Raft: "

Test(remains, recognizes_a_damaged_store)
{
	expect_log("1.8.7/log-garbage.txt", STARTUP_CORRUPT, START "invalid database");
	expect_log("1.8.7/log-one-page.txt", STARTUP_CORRUPT, START "file size too small");
	expect_log("1.8.7/log-zero-pages.txt", STARTUP_CORRUPT, "panic: invalid page type: 0: 0");
	expect_log("1.8.7/log-quarter.txt", STARTUP_CORRUPT, "unexpected fault address 0x7f202a81b00a");
	expect_log("1.8.7/log-snapshot.txt", STARTUP_CORRUPT, START "failed to load any existing snapshots");
	expect_log("1.8.7/log-snapshot-peers.txt", STARTUP_CORRUPT,
	           START "recovery failed: failed to restore any of the available snapshots");
}

/* Raft's own panic, before the agent runs or after; no package of the store is in its trace. */
Test(remains, a_missing_log_entry_is_damage)
{
	static const char panic[] = "panic: log not found\n\ngoroutine 1 [running]:\n"
	                            "github.com/hashicorp/raft.NewRaft(0xc4201ce990)\n";
	_cleanup_free_ char *later = xasprintf("==> Consul agent running!\n%s", panic);

	expect_text(panic, STARTUP_CORRUPT, "panic: log not found");
	expect_text(later, STARTUP_CORRUPT, "panic: log not found");
}

Test(remains, recognizes_a_bad_peers_file)
{
	expect_log("1.8.7/log-peers-no-json.txt", STARTUP_BAD_PEERS,
	           START "recovery failed to parse peers.json: invalid character 'h' looking for beginning of value");
	expect_log("1.8.7/log-peers-empty.txt", STARTUP_BAD_PEERS,
	           START "recovery failed to parse peers.json: Need at least one voter in configuration: {[]}");
	expect_log("1.8.7/log-no-state.txt", STARTUP_BAD_PEERS,
	           START "recovery failed: refused to recover cluster with no initial state, this is probably an "
	                 "operator error");
}

Test(remains, recognizes_a_server_that_was_away_too_long)
{
	expect_log("1.18.0/log-rejoin.txt", STARTUP_TOO_OLD,
	           "refusing to rejoin cluster because server has been offline for more than the configured "
	           "server_rejoin_age_max (168h0m0s) - consider wiping your data dir");
}

Test(remains, other_errors_are_quoted)
{
	expect_log("1.8.7/log-not-a-file.txt", STARTUP_OTHER, START "open /consul/data/t/raft/raft.db: is a directory");
	expect_log("1.8.7/log-denied.txt", STARTUP_OTHER,
	           "CRITICAL: Permission denied for data folder at \"/consul/data/t/mdb\"!");
	expect_log("1.8.7/log-node-id.txt", STARTUP_BAD_NODE_ID,
	           "failed to setup node ID: NodeID in /consul/data/t/node-id is invalid: uuid string is wrong length");
	expect_log("1.8.7/log-quit.txt", STARTUP_OTHER, "SIGQUIT: quit");
}

/* The words are those of Consul's source (agent/consul/fsm/fsm.go of 1.8 to 1.22), in lines as raft writes them. */
/* Written from the sources of raft-wal and Consul: no version that runs here has this log store. */
Test(remains, a_damaged_write_ahead_log_is_corrupt_and_a_full_disk_is_not)
{
	static const struct {
		const char *cause;
		enum startup_error trouble;
	} rows[] = {
		{ "open /consul/data/raft/wal/00000000000000000001-0000000000000000.wal: no such file or directory",
		  STARTUP_CORRUPT },
		{ "open /consul/data/raft/wal/00000000000000000001-0000000000000000.wal: file exists",
		  STARTUP_CORRUPT },
		{ "unsealed segment is not at tail", STARTUP_CORRUPT },
		{ "segment with BasedIndex=1 uses an unknown codec", STARTUP_CORRUPT },
		{ "no space left on device", STARTUP_OTHER },
		{ "open /consul/data/raft/wal/00000000000000000001-0000000000000000.wal: permission denied",
		  STARTUP_OTHER },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *words = xasprintf(START "fail to open write-ahead-log: %s", rows[i].cause);
		_cleanup_free_ char *line = xasprintf("[ERROR] agent: Error starting agent: error=\"%s\"\n", words);

		expect_text(line, rows[i].trouble, words);
	}
	expect_text("panic: failed to read segment index: EOF\n", STARTUP_CORRUPT,
	            "panic: failed to read segment index: EOF");
	expect_text(
	    "[ERROR] agent: startup error: error=\"error reading server metadata: unexpected end of JSON input\"\n",
	    STARTUP_BAD_METADATA, "error reading server metadata: unexpected end of JSON input");
}

Test(remains, data_of_a_newer_consul_is_not_corrupt)
{
	static const char general[] =
	    "[ERROR] agent: Error starting agent: error=\"" START "failed to load any existing snapshots\"\n";
	_cleanup_free_ char *newer = xasprintf("[ERROR] agent.server.raft: failed to restore snapshot: id=2-16-1 "
	                                       "error=\"Unrecognized msg type 31\"\n%s",
	                                       general);
	_cleanup_free_ char *enterprise =
	    xasprintf("[ERROR] agent.server.raft: failed to restore snapshot: id=2-16-1 error=\"msg type <65> is a "
	              "Consul Enterprise log entry. Consul CE cannot restore it\"\n%s",
	              general);
	_cleanup_free_ char *corrupt =
	    xasprintf("[ERROR] agent.server.raft: failed to restore snapshot: id=2-16-1 error=\"EOF\"\n%s", general);

	expect_text(newer, STARTUP_NEWER, "Unrecognized msg type 31");
	expect_text(enterprise, STARTUP_ENTERPRISE,
	            "msg type <65> is a Consul Enterprise log entry. Consul CE cannot restore it");
	expect_text(corrupt, STARTUP_CORRUPT, START "failed to load any existing snapshots");
}

/* It runs for a moment, until it applies the entry; the entry itself is not shown: it may hold a secret. */
Test(remains, recognizes_a_log_entry_of_a_newer_consul)
{
#define AGENT_RUNS "==> Consul agent running!\n"
	expect_text(AGENT_RUNS "panic: failed to apply request: []byte{0x1f, 0x82}\n\ngoroutine 7 [running]:\n",
	            STARTUP_NEWER, "panic: failed to apply request");
	expect_text(AGENT_RUNS "panic: failed to apply request: []byte{0x41, 0x82}\n", STARTUP_ENTERPRISE,
	            "panic: failed to apply request");
	expect_text(AGENT_RUNS "panic: failed to apply request\n", STARTUP_OTHER, "panic: failed to apply request");
	/* 1.8.7 on data of 1.14.11. What a client may write wrongly, and Consul refuses, has the same words. */
	expect_text(AGENT_RUNS
	            "panic: failed to decode request: invalid config entry kind: mesh\n\ngoroutine 36 [running]:\n",
	            STARTUP_NEWER, "panic: failed to decode request: invalid config entry kind: mesh");
	expect_text(AGENT_RUNS "[ERROR] agent.http: Request error: error=\"invalid config entry kind: mash\"\n",
	            STARTUP_FINE, NULL);
}

/* It had been told to end, after it had complained of this and that. */
Test(remains, a_log_without_a_reason_is_fine)
{
	expect_log("1.8.7/log-term.txt", STARTUP_FINE, NULL);
}

/* Checks the end of a long log, which no longer includes the line "Consul agent running!". */
static void expect_tail(const char *last_line, enum startup_error startup_error, const char *message)
{
	_cleanup_buf_ struct buf log = BUF_TEXT;

	for (int i = 1; i < STARTUP_LOG_LINES; i++)
		buf_adds(&log, "[DEBUG] agent.http: Request finished\n");
	buf_adds(&log, last_line);
	expect_text(buf_text(&log), startup_error, message);
}

Test(remains, an_ordinary_error_at_the_end_of_a_long_log_is_not_the_reason_for_the_exit)
{
	/* Consul 1.14.11 logged this error during a normal stop. */
	expect_tail("[ERROR] agent.server.raft: failed to flush response: error=\"write: broken pipe\"\n", STARTUP_FINE,
	            NULL);
}

Test(remains, a_failed_start_or_a_panic_at_the_end_of_a_long_log_is_the_reason_for_the_exit)
{
	expect_tail("[ERROR] agent: Error starting agent: error=\"no such host\"\n", STARTUP_OTHER, "no such host");
	expect_tail("==> Error parsing config\n", STARTUP_OTHER, "Error parsing config");
	expect_tail("panic: oh\n", STARTUP_OTHER, "panic: oh");
}

Test(remains, logs_of_any_form_are_read)
{
	static const char too_old[] = "refusing to rejoin cluster because … server_rejoin_age_max (168h0m0s)";
	_cleanup_free_ char *long_line = xcalloc(5000, 1);
	_cleanup_free_ char *after = xasprintf(
	    "2024 [ERROR] agent: startup error: error=\"%s\"\n[INFO] agent: Consul agent running!\n", too_old);
	_cleanup_(data_dir_release) struct data_dir remains = DATA_DIR_INIT;

	expect_text("", STARTUP_FINE, NULL);
	expect_text("\n\r\n\n", STARTUP_FINE, NULL);
	expect_text("==> Error starting agent: Failed to start Raft: invalid database", STARTUP_CORRUPT,
	            "Error starting agent: Failed to start Raft: invalid database");
	expect_text("2019/01/01 00:00:00 [ERR] agent: no\r\n", STARTUP_OTHER, "agent: no");
	expect_text("{\"@level\":\"error\",\"@message\":\"no\"}\n", STARTUP_OTHER,
	            "{\"@level\":\"error\",\"@message\":\"no\"}");
	expect_text("[ERROR] a: error=\"\"\n", STARTUP_OTHER, "a: error=\"\"");
	expect_text("[ERROR] \033[31mred\n", STARTUP_OTHER, "^[[31mred");
	expect_text("[ERROR] one\n[ERROR] two\n", STARTUP_OTHER, "two");
	expect_text("Failed to start Raft: invalid database\n[ERROR] two\n", STARTUP_CORRUPT,
	            "Failed to start Raft: invalid database");
	expect_text(after, STARTUP_FINE, NULL);
	expect_text("==> Consul agent running!\npanic: oh\n\ngoroutine 7 [running]:\nmain.main()\n", STARTUP_OTHER,
	            "panic: oh");
	expect_text("panic: oh\n\ngoroutine 7 [running]:\nmain.main()\n\ngoroutine 8 [running]:\n"
	            "go.etcd.io/bbolt.(*DB).sync()\n",
	            STARTUP_OTHER, "panic: oh");
	expect_text("panic: oh\n\ngoroutine 7 [running]:\ngo.etcd.io/bbolt.(*DB).sync()\n", STARTUP_CORRUPT,
	            "panic: oh");
	memset(long_line, 'x', 4999);
	memcpy(long_line, "[ERROR] ", 8);
	startup_log_read(long_line, &remains);
	cr_expect_eq(remains.startup_error, STARTUP_OTHER);
	cr_expect_lt(strlen(remains.exit_message), 320);
}

/* --------------------------------------------------------------------------------- running containers */

#define REFUSAL(error) "2024-06-02T09:49:18.857Z [ERROR] agent: startup error: error=\"" error "\"\n"
#define TOO_OLD        REFUSAL("refusing to rejoin cluster because of server_rejoin_age_max")
#define RUNNING        "==> Consul agent running!\n"

Test(remains, counts_a_refusal_only_until_consul_has_started)
{
	static const struct {
		const char *log;
		int64_t age_s;
		enum startup_error previous, expected;
		enum startup_progress progress;
	} rows[] = {
		{ TOO_OLD, 30, STARTUP_FINE, STARTUP_TOO_OLD, PROGRESS_REFUSES },
		{ REFUSAL("error reading server metadata: EOF"), 30, STARTUP_TOO_OLD, STARTUP_BAD_METADATA,
		  PROGRESS_REFUSES },
		{ REFUSAL("a future reason"), 30, STARTUP_FINE, STARTUP_OTHER, PROGRESS_REFUSES },
		{ RUNNING TOO_OLD, 900, STARTUP_FINE, STARTUP_TOO_OLD, PROGRESS_REFUSES },
		{ TOO_OLD RUNNING, 30, STARTUP_FINE, STARTUP_FINE, PROGRESS_STARTED },
		{ RUNNING, 30, STARTUP_TOO_OLD, STARTUP_OTHER, PROGRESS_STARTED },
		{ RUNNING, 30, STARTUP_CORRUPT, STARTUP_CORRUPT, PROGRESS_STARTED },
		{ "", 900, STARTUP_TOO_OLD, STARTUP_OTHER, PROGRESS_STARTED },
		{ "", 2, STARTUP_TOO_OLD, STARTUP_TOO_OLD, PROGRESS_UNKNOWN },
		{ "[ERROR] agent.server.raft: failed to restore snapshot: Unrecognized msg type 31\n", 900,
		  STARTUP_FINE, STARTUP_FINE, PROGRESS_STARTED },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct kube_container container = { .running = true, .started_at = 1000 };
		struct server server = { .container = &container, .startup_error = rows[i].previous };

		startup_log_take_current(rows[i].log, 1000 + rows[i].age_s, &server);
		cr_expect(server.startup_error == rows[i].expected && server.progress == rows[i].progress, "row %zu",
		          i);
		free(server.exit_message);
	}
}
