/* consul/model/logs/log_groups.h. Lines of Consul 1.15 and newer are written from its source and from users' reports.
 */
#include <criterion/criterion.h>

#include "consul/model/diagnostics.h"
#include "consul/model/logs/log_lines.h"
#include "consul/model/logs/log_patterns.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/mem.h"

#define NOW ((int64_t)1700000000)

static struct server_diagnostics diagnostics;
static struct buf text = BUF_TEXT;

static void release(void)
{
	server_diagnostics_release(&diagnostics);
	buf_release(&text);
}

TestSuite(log_groups, .fini = release);

static void add(int64_t ago_s, const char *line)
{
	_cleanup_free_ char *time = clock_format_rfc3339(NOW - ago_s);

	buf_addf(&text, "%s %s\n", time, line);
}

/* 10.0.0.1 is an agent. */
static const struct recent_log *read_log(int64_t settled_at)
{
	_cleanup_strv_ struct strv agents = STRV_INIT;

	strv_add(&agents, "10.0.0.1");
	server_diagnostics_release(&diagnostics);
	recent_log_read(buf_text(&text), &(struct log_context){ settled_at, &agents, "main", NULL, NULL },
	                &diagnostics.log);
	buf_clear(&text);
	return &diagnostics.log;
}

Test(log_groups, patterns_leave_out_numbers_addresses_and_ids)
{
	static const struct {
		const char *a, *b;
		bool is_same;
	} rows[] = {
		{ "retry in 10s", "retry in 1.5ms", true },
		{ "dial 10.0.0.1:8300: refused", "dial 10.244.17.200:8300: refused", true },
		{ "peer [fd00::a]:8300 is gone", "peer [fd00:1::2:beef]:8300 is gone", true },
		{ "id=5d3e4a62-abcd-4000-8000-000000000001 x", "id=deadbeef-1234-4fff-face-0123456789ab x", true },
		{ "node=consul-0", "node=consul-12", true },
		{ "dial 10.0.0.1:8300: refused", "dial 10.0.0.1:8300: timeout", false },
		{ "a bad face", "a bad feed", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *a = log_words_pattern(rows[i].a), *b = log_words_pattern(rows[i].b);

		cr_expect_eq(str_equal(a, b), rows[i].is_same, "%s\n%s", a, b);
	}
}

Test(log_groups, a_name_counts_only_as_a_whole)
{
	cr_expect(log_words_name("dial tcp 10.0.0.1:8300", "10.0.0.1"));
	cr_expect(log_words_name("resolve consul-1.consul.svc", "consul-1"));
	cr_expect_not(log_words_name("dial tcp 10.0.0.11:8300", "10.0.0.1"));
	cr_expect_not(log_words_name("dial tcp 110.0.0.1:8300", "10.0.0.1"));
	cr_expect_not(log_words_name("my-consul-1 and consul-10", "consul-1"));
	cr_expect_not(log_words_name("anything", NULL));
}

Test(log_groups, an_error_on_several_lines_is_one)
{
	const struct recent_log *log;

	add(5, "2023-11-14T22:13:15.000Z [WARN]  agent: (LAN) couldn't join: number_of_nodes=0");
	add(5, "  error=");
	add(5, "  | 1 error occurred:");
	add(5, "  | \\t* Failed to resolve consul.ns.svc: i/o timeout");
	add(5, "");
	add(4, "2023-11-14T22:13:16.000Z [INFO]  agent: something else");
	add(4, "  that goes on");
	log = read_log(0);
	cr_assert_eq(log->group_count, 1);
	cr_expect_str_eq(log->groups[0].words, "agent: (LAN) couldn't join: number_of_nodes=0 error= 1 error occurred: "
	                                       "Failed to resolve consul.ns.svc: i/o timeout");
}

/* As Consul 1.8 writes them. */
Test(log_groups, indented_entries_are_not_one)
{
	const struct recent_log *log;

	add(9, "    2023-11-14T22:13:11.252Z [ERROR] agent.server: one thing fails");
	add(8, "    2023-11-14T22:13:12.252Z [INFO]  agent.server: all is well");
	add(7, "    2023-11-14T22:13:13.252Z [ERROR] agent.server: another one fails");
	add(6, "    2023-11-14T22:13:14.252Z [ERROR] agent.server: one thing fails");
	log = read_log(0);
	cr_assert_eq(log->group_count, 2);
	cr_expect_str_eq(log->groups[0].words, "agent.server: one thing fails");
	cr_expect_eq(log->groups[0].all.count, 2);
	cr_expect_str_eq(log->groups[1].words, "agent.server: another one fails");
}

Test(log_groups, json_has_the_same_words_and_causes)
{
	const struct recent_log *log;

	add(1, "{\"@level\":\"error\",\"@message\":\"failed to commit logs\",\"@module\":\"agent.server.raft\","
	       "\"@timestamp\":\"2026-12-26T09:49:35.130000Z\",\"error\":\"segment is sealed\"}");
	add(1, "{\"@level\":\"info\",\"@message\":\"New leader elected\",\"@module\":\"agent.server\"}");
	log = read_log(0);
	cr_assert_eq(log->group_count, 1);
	cr_expect_str_eq(log->groups[0].words, "agent.server.raft: failed to commit logs: error=\"segment is sealed\"");
	cr_expect_eq(log->of[LOG_ERROR_SEALED].count, 1);
	cr_expect_eq(log->of[LOG_ERROR_ELECTION].count, 1);
}

Test(log_groups, quotes_have_no_secrets_or_escapes_and_are_short)
{
	const struct recent_log *log;
	char filler[3000];

	memset(filler, 'x', sizeof(filler) - 1);
	filler[sizeof(filler) - 1] = '\0';
	add(3, "[ERROR] agent: token=hunter2hunter2 b1a533cf-e7d4-4c1e-9f2b-0123456789ab \x1b[2J");
	add(2, "[ERROR] agent: bad key pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=");
	buf_addf(&text, "2023-11-14T22:13:19Z [ERROR] agent: long %s the reason\n", filler);
	log = read_log(0);
	cr_assert_eq(log->group_count, 3);
	cr_expect_str_eq(log->groups[0].words, "agent: token=<hidden> <id-1> ^[[2J");
	cr_expect_str_eq(log->groups[1].words, "agent: bad key <hidden>");
	cr_expect_str_eq(log->groups[2].words, "agent: long ... the reason");
}

Test(log_groups, lines_have_a_meaning)
{
	static const struct {
		const char *line;
		enum log_meaning meaning;
	} rows[] = {
		{ "[WARN]  agent.future: something that no version says yet", LOG_FAULT },
		{ "[ERROR] agent.anti_entropy: failed to sync remote state: error=\"No cluster leader\"",
		  LOG_CONSEQUENCE },
		{ "[ERROR] agent.http: Request error: url=/v1/kv/x from=10.0.0.1:4 error=\"no space left on device\"",
		  LOG_OF_CLIENT },
		{ "[WARN]  agent: Check is now critical: check=web", LOG_OF_CLIENT },
		{ "[ERROR] agent.server.rpc: unrecognized RPC byte: byte=71 conn=from=10.0.0.9:4", LOG_OF_CLIENT },
		{ "[ERROR] agent.server.rpc: unrecognized RPC byte: byte=71 conn=from=10.0.0.1:4", LOG_FAULT },
		{ "[ERROR] memberlist: encryption is configured but remote state is not encrypted from=10.0.0.9:4",
		  LOG_OF_CLIENT },
		{ "[ERROR] memberlist: encryption is configured but remote state is not encrypted from=10.0.0.1:4",
		  LOG_FAULT },
		{ "[ERROR] memberlist: remote state is encrypted and encryption is not configured from=10.0.0.9:4",
		  LOG_FAULT },
		{ "[INFO]  agent.server.raft.logstore.verifier: verification checksum OK: [ERROR]", LOG_ROUTINE },
		{ "[WARN]  agent.server.raft.logstore.verifier: verification checksum skipped as we don't have all "
		  "logs "
		  "in range: elapsed=0s",
		  LOG_ROUTINE },
		{ "[ERROR] agent.server.cert-manager: failed to handle cache update event: error=\"leaf cert watch "
		  "returned an error: No cluster leader\"",
		  LOG_ROUTINE },
		{ "[ERROR] agent.http: Request error: method=GET url=/v1/agent/self from=10.0.0.9:48840 error=\"ACL "
		  "system must be bootstrapped before making any requests that require authorization: ACL not found\"",
		  LOG_ROUTINE },
		{ "[WARN]  agent.server.raft: rejecting pre-vote request since we have a leader: from=10.0.0.1:8300",
		  LOG_ROUTINE },
		{ "[WARN]  agent.server.raft: new leader elected, stepping down", LOG_ROUTINE },
		{ "[WARN]  agent.auto_config: bootstrap_expect > 0: expecting 3 servers", LOG_ROUTINE },
		{ "[ERROR] agent.auto_config: AutoEncrypt.Sign RPC failed: addr=10.0.0.1:8300 error=EOF", LOG_FAULT },
		{ "[ERROR] agent.envoy: Error receiving new DeltaDiscoveryRequest; closing: error=\"context canceled\"",
		  LOG_ROUTINE },
		{ "[ERROR] agent.rpcclient.health: subscribe call failed: err=\"an ACL change occurred\"",
		  LOG_ROUTINE },
		{ "[WARN]  agent.server.kvs: Rejecting lock of key due to lock-delay: key=a", LOG_ROUTINE },
		{ "[WARN]  agent.auto_config: agent's client certificate has expired", LOG_FAULT },
		{ "[WARN]  agent.dns: QName invalid: qname=web.", LOG_OF_CLIENT },
		{ "[WARN]  agent.server.catalog: no terminating-gateway or ingress-gateway associated with this "
		  "gateway: gateway=a",
		  LOG_OF_CLIENT },
		{ "[WARN]  agent.server.rpc: RPC request for DC is currently failing as no path was found: "
		  "datacenter=other method=KVS.Get",
		  LOG_OF_CLIENT },
		{ "[WARN]  agent.server.rpc: RPC request for DC is currently failing as no path was found: "
		  "datacenter=main method=ACL.TokenRead",
		  LOG_FAULT },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct recent_log *log;

		add(1, rows[i].line);
		log = read_log(0);
		cr_expect_eq(log->group_count > 0 ? log->groups[0].meaning : LOG_ROUTINE, rows[i].meaning, "%s",
		             rows[i].line);
		for (size_t k = 0; rows[i].meaning != LOG_FAULT && k < LOG_ERROR_KINDS; k++)
			cr_expect_eq(log->of[k].count, 0, "%s", rows[i].line);
	}
}

Test(log_groups, a_line_goes_on_until_the_next_is_overdue)
{
	static const struct {
		int64_t times, every_s, last_ago_s, settled_ago_s;
		bool goes_on;
	} rows[] = {
		{ 3, 20, 30, 300, true },  { 2, 20, 0, 300, false },    { 20, 0, 0, 300, false },
		{ 100, 0, 0, 300, true },  { 30, 2, 10, 300, true },    { 30, 2, 20, 300, false },
		{ 3, 20, 51, 300, false }, { 3, 100, 151, 400, false }, { 10, 10, 0, 15, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		for (int64_t k = rows[i].times - 1; k >= 0; k--)
			add(rows[i].last_ago_s + k * rows[i].every_s, "[WARN]  agent: again");
		cr_expect_eq(log_group_goes_on(&read_log(NOW - rows[i].settled_ago_s)->groups[0], NOW), rows[i].goes_on,
		             "row %zu", i);
	}
}

Test(log_groups, clients_cannot_crowd_out_an_error_of_the_server)
{
	const struct recent_log *log;

	for (int i = 0; i < 200; i++) {
		_cleanup_free_ char *line =
		    xasprintf("[ERROR] agent.http: Request error: url=/%c%c", 'g' + i / 20, 'g' + i % 20);

		add(2, line);
	}
	add(1, "[ERROR] agent.server: mine");
	log = read_log(0);
	cr_expect_str_eq(log->groups[log->group_count - 1].words, "agent.server: mine");
}

Test(log_groups, requests_are_grouped_by_endpoint_and_error)
{
	const struct recent_log *log;

	add(3, "[ERROR] agent.http: Request error: method=PUT url=/v1/kv/red?cas=1 from=10.0.0.7:4 error=\"Key \"red\" "
	       "is locked\"");
	add(2, "{\"@level\":\"error\",\"@message\":\"Request error\",\"@module\":\"agent.http\",\"error\":\"rpc error "
	       "making call: Key \\\"x y\\\" is "
	       "locked\",\"from\":\"[fd00::8]:4\",\"method\":\"PUT\",\"url\":\"/v1/kv/x/y\"}");
	add(1, "[ERROR] agent.http: Request error: method=PUT url=/v1/kv/red from=10.0.0.7:4 error=EOF");
	add(0, "[ERROR] agent.http: Request error: method=PUT url=/v1/txn from=10.0.0.7:4 error=EOF");
	log = read_log(0);
	cr_assert_eq(log->group_count, 3);
	cr_expect_str_eq(log->groups[0].request.endpoint, "PUT /v1/kv");
	cr_expect_str_eq(log->groups[0].words, "PUT /v1/kv/x/y: Key \"x y\" is locked");
	cr_assert_eq(log->groups[0].sender_count, 2);
	cr_expect_str_eq(log->groups[0].senders[1].address, "fd00::8");
}

Test(log_groups, a_success_ends_an_error_unless_the_error_has_returned_before)
{
	for (int rounds = 1; rounds <= 2; rounds++) {
		for (int64_t ago_s = 30 * (int64_t)rounds + 5; ago_s >= 5; ago_s -= 10) {
			add(ago_s, "[WARN]  agent: Coordinate update blocked by ACLs");
			if (ago_s == 5 || ago_s == 45)
				add(ago_s, "[INFO]  agent: Updated agent's ACL token: token=agent");
		}
		cr_expect_eq(log_group_goes_on(&read_log(0)->groups[0], NOW), rounds == 2);
	}
}

Test(log_groups, a_new_server_ends_only_the_requests_that_failed_for_lack_of_one)
{
	const struct recent_log *log;

	for (int64_t ago_s = 55; ago_s >= 5; ago_s -= 10) {
		add(ago_s, "[ERROR] agent.http: Request error: method=GET url=/v1/status/leader from=127.0.0.1:4 "
		           "error=\"No known Consul servers\"");
		add(ago_s, "[ERROR] agent.http: Request error: method=PUT url=/v1/kv/a from=10.0.0.7:4 error=\"ACL not "
		           "found\"");
	}
	add(4, "[INFO]  agent.client: adding server: server=consul-0");
	add(3, "[INFO]  agent: Synced node info");
	log = read_log(0);
	cr_expect_not(log_group_is_recent(&log->groups[0], NOW));
	cr_expect(log_group_goes_on(&log->groups[1], NOW));
}

Test(log_groups, creating_an_existing_policy_is_routine)
{
	add(2, "[ERROR] agent.http: Request error: method=PUT url=/v1/acl/policy from=10.0.0.7:4 error=\"Invalid "
	       "Policy: A Policy with Name \\\"agent\\\" already exists\"");
	add(1, "[ERROR] agent.http: Request error: method=PUT url=/v1/acl/policy from=10.0.0.7:4 error=\"Invalid "
	       "Policy: no Name is set\"");
	cr_expect_eq(read_log(0)->group_count, 1);
}

Test(log_groups, two_bursts_do_not_go_on_and_one_pause_does_not_prolong)
{
	for (int i = 0; i < 10; i++)
		add(i < 5 ? 50 : 5, "[ERROR] agent: burst");
	cr_expect_not(log_group_goes_on(&read_log(0)->groups[0], NOW));
	add(200, "[ERROR] agent: steady");
	for (int64_t ago_s = 70; ago_s >= 30; ago_s -= 2)
		add(ago_s, "[ERROR] agent: steady");
	cr_expect_not(log_group_goes_on(&read_log(0)->groups[0], NOW));
}

static void add_entry(bool is_json, int64_t ago_s, const char *level, const char *module, const char *message)
{
	_cleanup_free_ char *line = NULL;

	if (is_json)
		line = xasprintf("{\"@level\":\"%s\",\"@message\":\"%s\",\"@module\":\"%s\"}",
		                 *level == 'W' ? "warn" : "info", message, module);
	else
		line = xasprintf("[%s]  %s: %s", level, module, message);
	add(ago_s, line);
}

Test(log_groups, elections_and_reloads_of_current_versions_are_not_faults)
{
	static const struct {
		const char *message;
		enum log_meaning meaning;
	} rows[] = {
		{ "rejecting pre-vote request since we have a leader", LOG_ROUTINE },
		{ "rejecting pre-vote request since our last term is greater", LOG_CONSEQUENCE },
		{ "rejecting pre-vote request since node is not in configuration", LOG_CONSEQUENCE },
		{ "target does not support pre-vote RPC, treating as granted", LOG_CONSEQUENCE },
		{ "UpdateConfig called but configuration has not changed.", LOG_ROUTINE },
		{ "Changes to your configuration were detected", LOG_ROUTINE },
		{ "an unknown warning", LOG_FAULT },
	};

	for (int is_json = 0; is_json < 2; is_json++)
		ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
			const struct recent_log *log;

			add_entry(is_json, 1, "WARN", "agent.server", row->message);
			log = read_log(0);
			cr_expect_eq(log->group_count ? log->groups[0].meaning : LOG_ROUTINE, row->meaning, "%s",
			             row->message);
		}
}

Test(log_groups, a_cancelled_request_names_the_rate_limit_in_both_formats)
{
	const struct recent_log *log;

	add(2,
	    "[INFO]  agent.http: Request cancelled: method=PUT url=/v1/kv/a error=\"rate limit exceeded, try again\"");
	add(1, "{\"@level\":\"info\",\"@message\":\"Request cancelled\",\"@module\":\"agent.http\","
	       "\"error\":\"rate limit exceeded, try again\",\"method\":\"PUT\",\"url\":\"/v1/kv/a\"}");
	log = read_log(0);
	cr_assert_eq(log->group_count, 1);
	cr_expect_eq(log->groups[0].all.count, 2);
	cr_expect_eq(log->groups[0].request.failure, REQUEST_AGENT_FAULT);
	cr_expect_str_eq(log->groups[0].request.setting, "limits.request_limits");
}

Test(log_groups, counts_every_failure_of_a_lan_member_in_both_formats)
{
	const struct recent_log *log;

	for (int is_json = 0; is_json < 2; is_json++) {
		add_entry(is_json, 90 - 60 * is_json, "INFO", "agent.server.serf.lan",
		          "serf: EventMemberFailed: a 10.0.0.1");
		add_entry(is_json, 85 - 60 * is_json, "INFO", "agent.server.serf.wan",
		          "serf: EventMemberFailed: a.dc1 10.0.0.1");
		add_entry(is_json, 80 - 60 * is_json, "INFO", "agent.server.serf.lan",
		          "serf: EventMemberJoin: a 10.0.0.1");
	}
	log = read_log(0);
	cr_assert_eq(log->stay_count, 1);
	cr_expect_eq(log->stays[0].failures, 2);
	cr_expect_eq(log->stays[0].failed_at, 0);
}

Test(log_groups, a_refutation_is_a_fault_only_long_after_a_start)
{
	for (int is_late = 0; is_late < 2; is_late++) {
		add(1, "[WARN]  agent.server.memberlist.lan: memberlist: Refuting a suspect message (from: a)");
		cr_expect_eq(read_log(NOW - (is_late ? 200 : 60))->of[LOG_ERROR_GOSSIP].count, is_late);
	}
}

Test(log_groups, finds_the_last_restore)
{
	add(60, "2023-11-14T22:12:20.000Z [ERROR] agent.http: Request error: url=\"/restored user snapshot\"");
	cr_expect_eq(log_restored_at(buf_text(&text)), 0);
	add(40, "2023-11-14T22:12:40.000Z [INFO]  agent.server.raft: restored user snapshot: index=31");
	add(20, "2023-11-14T22:13:00.000Z [INFO]  agent.server.raft: restored user snapshot: index=47");
	add(10, "2023-11-14T22:13:10.000Z [INFO]  agent: Synced node info");
	cr_expect_eq(log_restored_at(buf_text(&text)), NOW - 20);
}
