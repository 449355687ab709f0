/* A cluster with a leader that is broken all the same: what health says, and what the planner refuses. */
#include <criterion/criterion.h>

#include <inttypes.h>

#include "consul/model/tls/encryption.h"
#include "consul/model/logs/log_groups.h"
#include "consul/model/logs/log_patterns.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/tls/certificates.h"
#include "consul/security/ca.h"
#include "unit/consul/plan/plan_check.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define DAY     ((int64_t)86400)
#define MIB     ((uint64_t)1024 * 1024)
#define ELECTED "[INFO]  agent.server: New leader elected: payload=consul-1"
#define NO_ROOM                                                                                                        \
	"[ERROR] agent.server.raft: failed to append to logs: error=\"write /consul/data/raft/raft.db: no space left " \
	"on device\""

/* The server has logged the line so many times, every 20 s, the last time so long ago. No server started since
 * settled_at. */
static void say_since(struct cluster_state *snapshot, size_t server, const char *line, int64_t times, int64_t ago_s,
                      int64_t settled_at)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	while (times-- > 0) {
		_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - ago_s - 20 * times);

		buf_addf(&text, "%s %s %s\n", time, time, line);
	}
	recent_log_read(buf_text(&text), &(struct log_context){ .settled_at = settled_at },
	                &snapshot->servers[server].diagnostics.log);
}

static void say(struct cluster_state *snapshot, size_t server, const char *line, int64_t times, int64_t ago_s)
{
	say_since(snapshot, server, line, times, ago_s, 0);
}

static void expect_finding(const struct cluster_state *snapshot, const char *name, const char *said,
                           const char *command)
{
	struct assessment assessment;
	const struct finding *finding;
	_cleanup_free_ char *all = NULL;

	assess(snapshot, &assessment);
	finding = sample_finding(&assessment, name);
	all = xasprintf("%s\n%s\n%s", assessment.summary, finding->message, finding->cause);
	cr_expect(strstr(all, said), "%s", all);
	cr_expect(strstr(finding->command, command), "%s", finding->command);
	assessment_release(&assessment);
}

/* -------------------------------------------------------------------------------------------- commits */

Test(conditions, a_second_look_is_needed_only_if_no_answer_shows_progress)
{
	struct cluster_state snapshot;
	struct self *leader, *follower;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 3; i++) {
		struct self *self = &snapshot.servers[i].view.self;

		self->term = self->last_log_term = 2;
		self->commit_index = self->last_log_index = 100;
	}
	leader = &snapshot.servers[0].view.self;
	follower = &snapshot.servers[1].view.self;
	cr_expect(!diagnostics_may_stall(&snapshot));
	leader->last_log_index = 102;
	cr_expect(diagnostics_may_stall(&snapshot));
	follower->last_log_index = 101;
	cr_expect(!diagnostics_may_stall(&snapshot), "a majority has stored the next entry");
	follower->last_log_term = 1;
	cr_expect(diagnostics_may_stall(&snapshot), "that entry is of an earlier leader");
	cluster_state_release(&snapshot);
}

Test(conditions, writes_that_do_not_commit_are_critical_and_stop_every_change)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 5);
	snapshot.servers[0].view.self.last_log_index += 3;
	snapshot.diagnostics.stall.watched_ms = 4100;
	expect_finding(&snapshot, "writes-stalled", "leader consul-0 · writes do not commit", "logs --errors");
	plan_check(&snapshot, SCALE(3), "refuse -: writes are not being committed*");
	plan_check(&snapshot, SCALE(7), "refuse -: writes are not being committed*");
	sample_new_template(&snapshot);
	plan_check(&snapshot, ROLLOUT, "refuse -: writes are not being committed*");
	cluster_state_release(&snapshot);
}

Test(conditions, a_full_server_may_be_replaced_but_not_one_that_the_quorum_needs)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	say(&snapshot, 1, NO_ROOM, 1, 5);
	plan_expect(&snapshot, ROLLOUT, "refuse -: if consul-2 stops, too few voters can commit writes*consul-1*");

	sample_init(&snapshot, 3);
	sample_new_template(&snapshot);
	say(&snapshot, 2, NO_ROOM, 1, 5);
	plan_expect(&snapshot, ROLLOUT, "step *consul-2*");
}

/* ----------------------------------------------------------------------------------------------- room */

Test(conditions, a_volume_is_full_while_consul_says_so)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	say(&snapshot, 1, NO_ROOM, 3, 5);
	sample_expect(&snapshot, "DEGRADED volume-full(consul-1)");

	sample_init(&snapshot, 3);
	say(&snapshot, 1, NO_ROOM, 3, 60);
	say(&snapshot, 2, "[ERROR] agent.http: Request error: url=/v1/kv/no space left on device", 3, 0);
	sample_expect(&snapshot, "HEALTHY client-errors");
}

Test(conditions, room_warns_from_80_percent_with_the_command_for_more)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	diagnostics_take_usage("used 790\navailable 210000\nlimit max\nanon 99\n", &snapshot.servers[0].diagnostics);
	diagnostics_take_usage("used 79000\navailable 21000\nlimit 100\ntotal_rss 79\n",
	                       &snapshot.servers[1].diagnostics);
	diagnostics_take_usage("used \navailable \nlimit 9223372036854771712\ntotal_rss 5\n",
	                       &snapshot.servers[2].diagnostics);
	cr_expect_eq(snapshot.servers[0].diagnostics.memory.size + snapshot.servers[2].diagnostics.memory.size, 0);
	sample_expect(&snapshot, "HEALTHY");

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 2; i++) {
		diagnostics_take_usage("used 80000\navailable 20000\nlimit 104857600\nanon 83886080\nshmem 1048576\n",
		                       &snapshot.servers[i].diagnostics);
		snapshot.servers[i].pod.containers[0].memory_limit = xstrdup("100Mi");
		sample_add_claim(&snapshot, i == 0 ? "data-consul-0" : "data-consul-1", 0)->requested = xstrdup("10Gi");
	}
	expect_finding(&snapshot, "volume-filling", "80 % full", "kubectl patch pvc data-consul-0 data-consul-1 -n ");
	expect_finding(&snapshot, "volume-filling", "consul-0 and consul-1", "\"storage\":\"20Gi\"");
	expect_finding(&snapshot, "memory-near-limit", "81 %", "-c consul --limits=memory=200Mi");
	sample_expect(&snapshot, "HEALTHY volume-filling memory-near-limit");
}

static void sample_memory(struct cluster_state *snapshot, const char *request, uint64_t used_mib, const char *limit)
{
	_cleanup_free_ char *text = xasprintf("limit %s\nanon %" PRIu64 "\n", limit, used_mib * MIB);

	sample_init(snapshot, 3);
	snapshot->servers[1].pod.containers[0].memory_request = xstrdup_null(request);
	diagnostics_take_usage(text, &snapshot->servers[1].diagnostics);
}

Test(conditions, reports_memory_far_above_the_request_and_points_to_top)
{
	struct cluster_state snapshot;
	struct assessment assessment;

	sample_memory(&snapshot, "128Mi", 191, "max");
	sample_expect(&snapshot, "HEALTHY");
	sample_memory(&snapshot, "10Mi", 50, "max");
	sample_expect(&snapshot, "HEALTHY");
	sample_memory(&snapshot, NULL, 500, "max");
	sample_expect(&snapshot, "HEALTHY");

	sample_memory(&snapshot, "128Mi", 256, "max");
	assess(&snapshot, &assessment);
	cr_expect(
	    strstr(sample_finding(&assessment, "memory-over-request")->message, "2.0 times the request of 128Mi"));
	cr_expect(strstr(sample_finding(&assessment, "memory-over-request")->command, "kubectl consul top -n "));
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY memory-over-request(consul-1)");

	sample_memory(&snapshot, "128Mi", 256, "300000000");
	assess(&snapshot, &assessment);
	cr_expect(strstr(sample_finding(&assessment, "memory-near-limit")->space_command, "kubectl consul top -n "));
	assessment_release(&assessment);
	sample_expect(&snapshot, "HEALTHY memory-near-limit(consul-1)");
}

/* ------------------------------------------------------------------------------------------ stability */

Test(conditions, elections_count_only_after_the_last_start_of_a_server)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	say(&snapshot, 0, ELECTED, 2, 5);
	say(&snapshot, 1, ELECTED, 2, 5);
	say_since(&snapshot, 2, ELECTED, 9, 5, SAMPLE_NOW - 30);
	sample_expect(&snapshot, "HEALTHY");

	sample_init(&snapshot, 3);
	say(&snapshot, 2, ELECTED, 6, 5);
	expect_finding(&snapshot, "leader-unstable", "6 elections in 105s", "logs --errors");
	sample_expect(&snapshot, "DEGRADED leader-unstable");
}

Test(conditions, elections_for_a_returning_server_are_not_blamed_on_the_leader)
{
	static const struct {
		const char *suffrage;
		int64_t ago_s;
		const char *said, *command;
	} rows[] = {
		{ "Nonvoter", 6, "newer Raft term, which made consul-1 step down", "health --wait" },
		{ "Voter", 6, "the leader is short of CPU", "logs --errors" },
		{ "Nonvoter", 200, "the leader is short of CPU", "logs --errors" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster_state snapshot;
		_cleanup_free_ char *line =
		    xasprintf("[ERROR] agent.server.raft: peer has newer term, stopping replication: "
		              "peer=\"{%s 5ca5c441-dc20-64fd-c7bf-19fc585f0685 10.244.0.2:8300}\"",
		              rows[i].suffrage);

		sample_init(&snapshot, 3);
		say(&snapshot, 0, ELECTED, 3, 5);
		say(&snapshot, 1, line, 1, rows[i].ago_s);
		expect_finding(&snapshot, "leader-unstable", rows[i].said, rows[i].command);
		sample_expect(&snapshot, "DEGRADED leader-unstable");
	}
}

Test(conditions, elections_are_over_when_the_leader_has_stayed_as_long)
{
	static const struct {
		int64_t times, ago_s;
		const char *expected;
	} rows[] = {
		{ 3, 55, "DEGRADED leader-unstable" },
		{ 3, 65, "HEALTHY" },
		{ 7, 115, "DEGRADED leader-unstable" },
		{ 7, 125, "HEALTHY" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		say(&snapshot, 2, ELECTED, rows[i].times, rows[i].ago_s);
		sample_expect(&snapshot, rows[i].expected);
	}
}

Test(conditions, a_complaint_counts_if_it_repeats_and_goes_on)
{
	static const struct {
		const char *line;
		int64_t times, ago_s;
		const char *judgement;
	} cases[] = {
		{ "[WARN]  agent.server.memberlist.lan: memberlist: Refuting a suspect message (from: a)", 3, 10,
		  "HEALTHY gossip-errors(consul-1)" },
		{ "[WARN]  agent.server.memberlist.lan: memberlist: Refuting a suspect message (from: a)", 2, 10,
		  "HEALTHY" },
		{ "[WARN]  agent.server.memberlist.lan: memberlist: Refuting a suspect message (from: a)", 5, 100,
		  "HEALTHY" },
		{ "[ERROR] agent.server.rpc: failed to read byte: conn=from=10.0.0.9:1 error=\"remote error: tls: bad "
		  "certificate\"",
		  3, 10, "HEALTHY tls-errors(consul-1)" },
		{ "[WARN]  agent: http: TLS handshake error from 127.0.0.1:1: remote error: tls: bad certificate", 9, 0,
		  "HEALTHY client-errors" },
		{ "[ERROR] agent.server.raft: failed to append to logs: error=\"input/output error\"", 3, 10,
		  "DEGRADED storage-errors(consul-1)" },
		{ "[ERROR] agent.server.rpc: failed to accept RPC conn: error=\"accept4: too many open files\"", 3, 10,
		  "DEGRADED out-of-files(consul-1)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_state snapshot;

		sample_init(&snapshot, 3);
		say(&snapshot, 1, cases[i].line, cases[i].times, cases[i].ago_s);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

/* --------------------------------------------------------------------------------------- certificates */

/* An authority of the same name each time, with a new key, that has so many days left. */
static void make_authority(int64_t days_left, struct key_pair *ret_pair)
{
	struct err err = ERR_INIT;

	cr_assert_eq(certificate_make_authority("test CA", SAMPLE_NOW - 100 * DAY + 1, 100 + days_left, ret_pair, &err),
	             0);
}

/* The servers verify each other by a bundle of two authorities; the first has signed their certificate. */
static void trust_two(struct cluster_state *snapshot, unsigned int uses, int64_t signer_days, int64_t other_days)
{
	_cleanup_(key_pair_release) struct key_pair signer = KEY_PAIR_INIT, other = KEY_PAIR_INIT, leaf = KEY_PAIR_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT;
	const struct certificate_request request = {
		.common_name = "server.dc1.consul", .names = &names, .addresses = &addresses, .days = 900
	};
	_cleanup_free_ char *bundle = NULL;
	struct certificates *trust = &snapshot->diagnostics.certs;
	struct err err = ERR_INIT;

	sample_init(snapshot, 3);
	make_authority(signer_days, &signer);
	make_authority(other_days, &other);
	strv_add(&names, "server.dc1.consul");
	cr_assert_eq(certificate_issue(&signer, &request, SAMPLE_NOW - 50 * DAY, &leaf, &err), 0, "%s", err.message);
	bundle = xasprintf("%s%s", other.certificate, signer.certificate);
	certificates_add(trust, uses, leaf.certificate, "tls.crt of secret/s", bundle, "ca.crt of secret/s");
	cr_assert_eq(trust->count, 2);
	/* Other tools issue certificates that outlive their authority. */
	trust->items[0].certificate.not_after = SAMPLE_NOW + 729 * DAY;
	for (size_t i = 0; i < 3; i++)
		snapshot->servers[i].view.self.verifies_outgoing = snapshot->servers[i].view.self.verifies_incoming = 1;
}

Test(conditions, the_authority_that_has_signed_the_servers_certificate_counts)
{
	struct encryption encryption;
	struct cluster_state snapshot;

	trust_two(&snapshot, 1u << CERT_USE_RPC, 300, -5);
	encryption_of(&snapshot, &encryption);
	cr_expect_eq(encryption.days_left, 300);
	cr_expect_str_eq(encryption.whose, "authority");
	sample_expect(&snapshot, "HEALTHY");

	trust_two(&snapshot, 1u << CERT_USE_RPC, 29, 300);
	expect_finding(&snapshot, "authority-expires", "the CA for RPC expires in 29 days", "describe secret s");
	sample_new_template(&snapshot);
	plan_expect(&snapshot, ROLLOUT, "step *");

	trust_two(&snapshot, 1u << CERT_USE_RPC | 1u << CERT_USE_HTTPS, -5, 300);
	expect_finding(&snapshot, "authority-expired", "CN=test CA, ca.crt of secret/s", "describe secret s");
	snapshot.owner.is_chart = true;
	expect_finding(&snapshot, "authority-expired", "CN=test CA", "consul rotate ca");
	sample_expect(&snapshot, "DEGRADED authority-expired");
}

Test(conditions, no_server_stops_that_could_not_connect_again)
{
	struct cluster_state snapshot;

	trust_two(&snapshot, 1u << CERT_USE_RPC, -5, 300);
	plan_check(&snapshot, SCALE(5), "refuse -: the CA for RPC has expired*");
	sample_new_template(&snapshot);
	plan_expect(&snapshot, ROLLOUT, "refuse -: the CA for RPC has expired*");

	trust_two(&snapshot, 1u << CERT_USE_GRPC, -5, 300);
	expect_finding(&snapshot, "authority-expired", "the CA for gRPC", "describe secret s");
	sample_new_template(&snapshot);
	plan_expect(&snapshot, ROLLOUT, "step *");
}

Test(conditions, a_new_authority_counts_only_when_the_servers_have_loaded_it)
{
	const struct tls_pair pair = { .uses = 1u << CERT_USE_RPC | 1u << CERT_USE_HTTPS };
	_cleanup_strv_ struct strv names = STRV_INIT, addresses = STRV_INIT;
	const struct certificate_request request = {
		.common_name = "server.dc1.consul", .names = &names, .addresses = &addresses, .days = 90
	};
	struct key_pair authorities[2] = { 0 }, leaves[2] = { 0 };
	_cleanup_free_ char *bundle = NULL;
	struct cluster_state snapshot;
	struct err err = ERR_INIT;

	strv_add(&names, "server.dc1.consul");
	sample_init(&snapshot, 3);
	for (size_t i = 0; i < 2; i++) {
		make_authority(300, &authorities[i]);
		cr_assert_eq(certificate_issue(&authorities[i], &request, SAMPLE_NOW, &leaves[i], &err), 0);
		cr_assert_eq(certificate_read(leaves[i].certificate, &snapshot.servers[i].view.certificate, &err), 0);
		snapshot.servers[i].view.self.verifies_outgoing = 1;
	}
	bundle = xasprintf("%s%s", authorities[0].certificate, authorities[1].certificate);
	tls_files_find_untrusted(&snapshot, &pair, leaves[1].certificate, bundle);
	cr_expect(!snapshot.servers[0].diagnostics.cert_untrusted, "during a rotation both authorities are trusted");
	tls_files_find_untrusted(&snapshot, &pair, leaves[1].certificate, authorities[1].certificate);
	expect_finding(&snapshot, "authority-not-loaded", "consul-0 still uses", "-- reload");
	sample_new_template(&snapshot);
	plan_expect(&snapshot, ROLLOUT, "refuse -: a starting server would load a new CA*");
	for (size_t i = 0; i < 2; i++) {
		key_pair_release(&authorities[i]);
		key_pair_release(&leaves[i]);
	}
}

Test(conditions, of_the_mesh_the_active_root_counts_and_an_intermediate_that_was_not_renewed)
{
	static const struct {
		int64_t root_days, intermediate_days;
		const char *judgement;
	} cases[] = { { 300, 90, "HEALTHY" },
		      { -1, 90, "DEGRADED authority-expired" },
		      { 300, 5, "HEALTHY authority-expires" } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(key_pair_release) struct key_pair old = KEY_PAIR_INIT, root = KEY_PAIR_INIT,
		                                            signer = KEY_PAIR_INIT;
		_cleanup_free_ char *text = NULL;
		struct cluster_state snapshot;

		make_authority(-50, &old);
		make_authority(cases[i].root_days, &root);
		make_authority(cases[i].intermediate_days, &signer);
		text = json_text_take(json_object(
		    "Roots",
		    json_array(json_object("RootCert", json_string(old.certificate), NULL),
		               json_object("Active", json_bool(true), "RootCert", json_string(root.certificate),
		                           "IntermediateCerts", json_array(json_string(signer.certificate)), NULL)),
		    NULL));
		sample_init(&snapshot, 3);
		diagnostics_take_mesh(text, strlen(text), SAMPLE_NOW, &snapshot.diagnostics.certs);
		sample_expect(&snapshot, cases[i].judgement);
	}
}

static void expect_without_mesh_roots(bool has_tunnel, const char *judgement)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	ARRAY_FOR_EACH (server, snapshot.servers, snapshot.server_count) {
		server->view.via = has_tunnel ? VIA_TUNNEL : VIA_EXEC;
		server->view.self.has_mesh = true;
	}
	diagnostics_take_leaders_mesh(&snapshot);
	sample_expect(&snapshot, judgement);
}

Test(conditions, the_mesh_ca_is_late_only_if_it_was_requested)
{
	expect_without_mesh_roots(true, "UNKNOWN result-incomplete");
	expect_without_mesh_roots(false, "HEALTHY not-checked");
}

static void expect_from_consul_info(bool declares_mesh, const char *judgement)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	ARRAY_FOR_EACH (server, snapshot.servers, snapshot.server_count) {
		server->view.via = VIA_EXEC;
		replace_string(&server->view.self.name, NULL);
		server->agent.has_mesh = declares_mesh;
	}
	diagnostics_take_leaders_mesh(&snapshot);
	sample_expect(&snapshot, judgement);
}

Test(conditions, a_mesh_that_only_the_pod_spec_shows_is_listed_as_not_checked)
{
	expect_from_consul_info(true, "HEALTHY not-checked");
	expect_from_consul_info(false, "HEALTHY");
}

/* --------------------------------------------------------------------------------------------- others */

Test(conditions, failed_clients_are_a_warning_and_reap_tells_how_to_remove_them)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_add_member(&snapshot, "spot 1", "10.0.1.1", MEMBER_FAILED, false);
	sample_add_member(&snapshot, "spot-2", "10.0.1.2", MEMBER_LEFT, false);
	expect_finding(&snapshot, "clients-failed", "1 client agent has failed", "reap --agents --dry-run");
	strv_add(&snapshot.inventory.inspected.searched, "10.0.1.1");
	expect_finding(&snapshot, "clients-failed", "1 client agent has failed", "force-leave -prune -- 'spot 1'");
	sample_expect(&snapshot, "HEALTHY clients-failed");
}

Test(conditions, voters_elsewhere_count_for_the_verdict_but_not_for_the_planner)
{
	static const char *const names[] = { "vm-a", "vm-b", "vm-c", "vm-d" };
	struct assessment assessment;
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		_cleanup_free_ char *ip = xasprintf("192.0.2.%zu", i + 1);

		sample_add_member(&snapshot, names[i], ip, MEMBER_ALIVE, true);
		sample_add_peer(&snapshot, names[i], ip, true);
	}
	assess(&snapshot, &assessment);
	cr_expect_str_eq(assessment.summary, "7/7 voters · leader consul-0 · tolerates 3 failures");
	assessment_release(&assessment);
	plan_check(&snapshot, SCALE(5), "refuse -: 3 of 7 voters are known to be alive*");
	sample_expect(&snapshot, "HEALTHY member-elsewhere");
}

Test(conditions, servers_that_are_silent_to_us_cost_no_quorum_while_the_leader_leads)
{
	struct cluster_state snapshot;

	sample_init(&snapshot, 3);
	sample_silence(&snapshot, 1, ERR_TIMEOUT, "timed out");
	sample_silence(&snapshot, 2, ERR_TIMEOUT, "timed out");
	sample_expect(&snapshot, "DEGRADED agent-silent(consul-1) agent-silent(consul-2)");
}
