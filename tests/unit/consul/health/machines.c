/* The findings about machines. The log lines have the wording of memberlist 0.5.0, which Consul 1.14 uses. */
#include <criterion/criterion.h>

#include "consul/health/machine_symptoms.h"
#include "consul/model/labels.h"
#include "unit/consul/sample.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"

#define LAN "agent.server.memberlist.lan: memberlist: "
#define UDP_LINE(name)                                                                                                 \
	"[WARN]  " LAN "Was able to connect to " name " over TCP but UDP probes failed, network may be misconfigured"
#define TCP_LINE    "[ERROR] " LAN "Push/Pull with vm1 failed: dial tcp 192.0.2.1:8301: i/o timeout"
#define SILENT_LINE "[INFO]  " LAN "Suspect vm1 has failed, no acks received"
#define RECORD      "{\"trustedCAs\":[\"old\"]}"

static struct cluster_state state;
static struct assessment assessment;
static struct machine *vm1;

static void begin(void)
{
	_cleanup_json_ cJSON *record =
	    json_object("metadata", manifest_metadata_of("ns", "consul", MACHINES_SUFFIX), "data",
	                json_object("vm1", json_string(RECORD), "vm10", json_string(RECORD), "Not A Name",
	                            json_string(RECORD), NULL),
	                NULL);

	sample_init(&state, 3);
	machines_decode(record, &state.inventory.machines);
	cr_assert_eq(state.inventory.machines.count, 2);
	vm1 = &state.inventory.machines.items[0];
	sample_add_member(&state, "vm1", "192.0.2.1", MEMBER_ALIVE, false);
	sample_add_member(&state, "vm10", "192.0.2.10", MEMBER_ALIVE, false);
}

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(machines, .init = begin, .fini = end);

/* The leader has logged the line count times, every five seconds, and for the last time ago_s ago. */
static void log_lines(const char *line, int count, int64_t ago_s)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	struct recent_log *log = &state.servers[0].diagnostics.log;

	for (int64_t i = count - 1; i >= 0; i--) {
		_cleanup_free_ char *at = clock_format_rfc3339(SAMPLE_NOW - ago_s - 5 * i);

		buf_addf(&text, "%s %s %s\n", at, at, line);
	}
	machines_add_names(&state.inventory.machines, &names);
	recent_log_release(log);
	recent_log_read(buf_text(&text), &(struct log_context){ .machines = &names }, log);
}

static const struct finding *expect_finding(const char *name, const char *message, const char *cause)
{
	_cleanup_free_ char *judgement = xasprintf("HEALTHY %s", name);
	const struct finding *finding;

	sample_check(&state, judgement);
	assessment_release(&assessment);
	assess(&state, &assessment);
	finding = sample_finding(&assessment, name);
	cr_expect(strstr(finding->message, message), "%s", finding->message);
	cr_expect(strstr(finding->cause, cause), "%s", finding->cause);
	return finding;
}

static size_t count_tests(void)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	machines_to_test(&state, &names);
	return names.count;
}

Test(machines, healthy_machines_cause_no_finding_and_are_tested_only_in_a_deep_check)
{
	sample_check(&state, "HEALTHY");
	cr_expect_eq(count_tests(), 0);
	state.diagnostics.is_deep = true;
	cr_expect_eq(count_tests(), 2);
}

Test(machines, failed_udp_probes_are_a_fault_of_the_machine_and_not_of_the_servers)
{
	log_lines(UDP_LINE("vm10"), 12, 1);
	expect_finding("machine-udp-blocked", "machine vm10 works", "UDP packets to 192.0.2.10 port 8301");
}

Test(machines, a_few_or_past_udp_failures_are_not_reported)
{
	log_lines(UDP_LINE("vm1"), 2, 1);
	sample_check(&state, "HEALTHY");
	log_lines(UDP_LINE("vm1"), 12, 60);
	sample_check(&state, "HEALTHY");
}

Test(machines, failed_udp_probes_of_a_server_remain_a_fault_of_the_servers)
{
	_cleanup_free_ char *judgement = NULL;

	log_lines(UDP_LINE("consul-1"), 12, 1);
	judgement = sample_judge(&state);
	cr_expect(strstr(judgement, "gossip-errors") && !strstr(judgement, "machine"), "%s", judgement);
}

Test(machines, the_connection_test_decides_whether_tcp_is_blocked)
{
	log_lines(TCP_LINE, 1, 20);
	sample_check(&state, "HEALTHY");
	cr_expect_eq(count_tests(), 1);
	vm1->connection = MACHINE_TIMES_OUT;
	expect_finding("machine-tcp-blocked", "machine vm1", "TCP to 192.0.2.1 port 8301");
	log_lines(TCP_LINE, 3, 20);
	vm1->connection = MACHINE_CONNECTS;
	sample_check(&state, "HEALTHY");
	vm1->connection = MACHINE_NOT_TESTED;
	expect_finding("machine-tcp-blocked", "machine vm1", "firewall");
}

Test(machines, a_failed_machine_is_reported_once_with_a_cause_that_fits_the_test)
{
	sample_see(&state, -1, "vm1", MEMBER_FAILED);
	cr_expect_eq(count_tests(), 1);
	vm1->connection = MACHINE_TIMES_OUT;
	expect_finding("machine-unreachable", "machine vm1", "blocks TCP and UDP");
	vm1->connection = MACHINE_FAILS;
	expect_finding("machine-unreachable", "machine vm1", "has stopped");
	vm1->connection = MACHINE_CONNECTS;
	expect_finding("machine-unreachable", "machine vm1", "gossip key");
}

Test(machines, a_machine_that_refutes_its_failure_is_still_unreachable)
{
	log_lines(SILENT_LINE, 12, 1);
	expect_finding("machine-unreachable", "machine vm1", "blocks TCP and UDP");
	vm1->connection = MACHINE_CONNECTS;
	sample_check(&state, "HEALTHY");
}

Test(machines, machines_that_are_not_members_share_a_note)
{
	sample_see(&state, -1, "vm1", MEMBER_LEFT);
	sample_forget_member(&state, -1, "vm10");
	expect_finding("machine-not-joined", "machines vm1 and vm10 are not members", "not running");
}

Test(machines, a_certificate_is_reported_in_its_last_30_days_and_after_it_has_expired)
{
	vm1->not_before = SAMPLE_NOW - 334 * CERTIFICATE_DAY_S;
	vm1->not_after = SAMPLE_NOW + 31 * CERTIFICATE_DAY_S;
	sample_check(&state, "HEALTHY");
	vm1->not_after = SAMPLE_NOW + 29 * CERTIFICATE_DAY_S;
	cr_expect(strstr(expect_finding("machine-certificate-expires", "vm1 expires in 29 days", "reload")->command,
	                 "client machine vm1 --overwrite"));
	vm1->not_after = SAMPLE_NOW - 1;
	expect_finding("machine-certificate-expired", "vm1 expired on 2023-11-14", "reload");
}

Test(machines, a_machine_without_the_servers_ca_is_outdated)
{
	struct certificates *certs = &state.diagnostics.certs;

	sample_check(&state, "HEALTHY");
	*ARRAY_PUSH(certs->items, certs->count) = (struct cert_in_use){
		.certificate = { .known = true, .fingerprint = xstrdup("new"), .not_after = 2 * SAMPLE_NOW },
		.uses = 1u << CERT_USE_RPC,
	};
	strv_add(&state.inventory.machines.items[1].trusted_cas, "new");
	expect_finding("machine-outdated", "machine vm1 was written before the servers got their current CA", "reload");
	strv_add(&vm1->trusted_cas, "new");
	sample_check(&state, "HEALTHY");
}

Test(machines, a_machine_without_a_token_is_outdated_when_acls_are_enabled)
{
	ARRAY_FOR_EACH (server, state.servers, state.server_count)
		server->view.self.acls_enabled = 1;
	state.inventory.machines.items[1].has_token = true;
	expect_finding("machine-outdated", "machine vm1 was written before ACLs were enabled", "restart");
}

Test(machines, a_machine_without_a_ca_is_outdated_when_the_servers_require_tls)
{
	strv_release(&vm1->trusted_cas);
	expect_finding("machine-outdated", "machine vm1 was written before TLS was enabled", "restart");
}
