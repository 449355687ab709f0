/* What health reports about peers and federated datacenters. The log lines and responses are those of Consul 1.14.11.
 */
#include <criterion/criterion.h>

#include "consul/health/cure.h"
#include "consul/observe/diagnostics/diagnostics.h"
#include "consul/observe/inventory/datacenters.h"
#include "unit/consul/sample.h"
#include "util/clock.h"
#include "util/json.h"

#define ID      "37333074-af3e-c614-13ba-066d8b8a4ff0"
#define LASTING "\"Meta\":{\"kubectl-consul-address\":\"a:8503\",\"kubectl-consul-peer-namespace\":\"west\"}"
#define DIALS   "\"PeerID\":\"fd1e\",\"PeerServerAddresses\":[\"10.244.1.5:8503\"]"
#define JOINED  "\"Remote\":{\"Datacenter\":\"west\"}"
#define STREAM_ERROR(id_, error_)                                                                                      \
	"[ERROR] agent.server.peering-syncer: error managing peering stream: peer_id=" id_ " peer_name=west "          \
	"error=\"" error_ "\""
#define REFUSED "rpc error: code = Unavailable desc = dial tcp 10.96.127.36:8503: connect: connection refused"
#define NEVER   (-1)

static struct cluster_state state;

static void begin(void)
{
	sample_init(&state, 3);
	state.diagnostics.is_read = true;
}

static void end(void)
{
	cluster_state_release(&state);
}

TestSuite(health_datacenters, .init = begin, .fini = end);

static void take_response(struct kept_response *response, const char *json)
{
	response->known = true;
	replace_string(&response->json, xstrdup(json));
	datacenters_release(&state.inventory.datacenters);
	state.inventory.datacenters = (struct datacenters){ 0 };
	datacenters_take(&state);
}

static char *time_ago(int64_t ago_s)
{
	return ago_s == NEVER ? xstrdup("0001-01-01T00:00:00Z") : clock_format_rfc3339(SAMPLE_NOW - ago_s);
}

static void set_peering(const char *status, int64_t heartbeat_s, int64_t received_s, const char *fields)
{
	_cleanup_free_ char *heartbeat = time_ago(heartbeat_s), *received = time_ago(received_s);
	_cleanup_free_ char *json =
	    xasprintf("[{\"ID\":\"" ID "\",\"Name\":\"west\",\"State\":\"%s\",\"StreamStatus\":{"
	              "\"LastHeartbeat\":\"%s\",\"LastReceive\":\"%s\"},%s}]",
	              status, heartbeat, received, fields);

	state.servers[0].view.self.has_peering = true;
	take_response(&state.servers[0].view.peerings, json);
}

/* The leader has logged the line five times, every 20 s. */
static void say(const char *line, int64_t ago_s)
{
	_cleanup_strv_ struct strv ids = STRV_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	strv_add(&ids, ID);
	for (int64_t i = 4; i >= 0; i--) {
		_cleanup_free_ char *time = time_ago(ago_s + 20 * i);

		buf_addf(&text, "%s %s %s\n", time, time, line);
	}
	recent_log_release(&state.servers[0].diagnostics.log);
	recent_log_read(buf_text(&text), &(struct log_context){ .peerings = &ids }, &state.servers[0].diagnostics.log);
}

static void expect_cure(const char *name, enum cure_id cure)
{
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;

	assess(&state, &assessment);
	cr_expect_eq(sample_finding(&assessment, name)->cure, cure_of(cure));
}

Test(health_datacenters, a_failing_peering_has_its_age_its_last_error_and_a_command)
{
	set_peering("FAILING", 120, 1, DIALS "," LASTING);
	say(STREAM_ERROR(ID, REFUSED), 5);
	sample_check(&state, "DEGRADED peering-fails");
	sample_check_finding(&state, "peering-fails", "the peering with west does not work: no heartbeat for 2m",
	                     "consul-0 logged 5s ago: " REFUSED,
	                     "kubectl consul client peer -n ns --to-namespace west");
	expect_cure("peering-fails", CURE_PEER_UNREACHABLE);
	say(STREAM_ERROR(ID, "rpc error: code = PermissionDenied desc = invalid peering stream secret"), 5);
	expect_cure("peering-fails", CURE_PEER_REJECTS);
}

Test(health_datacenters, an_error_of_an_earlier_interruption_is_no_cause)
{
	set_peering("FAILING", 60, 50, JOINED "," LASTING);
	say(STREAM_ERROR(ID, REFUSED), 100);
	sample_check_finding(&state, "peering-fails", NULL,
	                     "the peer has no leader, or cannot reach this cluster's gRPC port", NULL);
}

Test(health_datacenters, a_silent_connection_fails_although_consul_calls_it_active)
{
	set_peering("ACTIVE", 100, 100, JOINED "," LASTING);
	sample_check(&state, "DEGRADED peering-fails");
	set_peering("ACTIVE", 14, 14, JOINED "," LASTING);
	sample_check(&state, "HEALTHY");
}

Test(health_datacenters, the_finding_and_the_errors_clear_before_the_first_new_heartbeat)
{
	set_peering("ACTIVE", 600, 1, DIALS "," LASTING);
	say(STREAM_ERROR(ID, REFUSED), 5);
	sample_check(&state, "HEALTHY");
}

Test(health_datacenters, the_errors_of_an_unknown_peering_stay_visible)
{
	_cleanup_free_ char *judgement = NULL;

	say(STREAM_ERROR("other", REFUSED), 5);
	judgement = sample_judge(&state);
	cr_expect_str_neq(judgement, "HEALTHY");
}

Test(health_datacenters, a_change_of_leader_has_time_to_reconnect)
{
	struct recent_log *log = &state.servers[0].diagnostics.log;

	set_peering("FAILING", 20, 1, DIALS "," LASTING);
	sample_check(&state, "HEALTHY");
	set_peering("PENDING", NEVER, NEVER, JOINED "," LASTING);
	log->of[LOG_ERROR_ELECTION].last_at = SAMPLE_NOW - 10;
	sample_check(&state, "HEALTHY");
	log->of[LOG_ERROR_ELECTION].last_at = SAMPLE_NOW - 60;
	log->begins_at = SAMPLE_NOW - 5; /* A busy log must not hide the finding. */
	sample_check_finding(
	    &state, "peering-fails",
	    "the peering with west does not work: no heartbeat since consul-0 became the leader, at most 60s ago", NULL,
	    NULL);
}

Test(health_datacenters, an_unused_token_is_no_fault_and_a_deleted_peering_is_a_warning)
{
	set_peering("PENDING", NEVER, NEVER, "\"Remote\":{\"Datacenter\":\"\"}");
	sample_check(&state, "HEALTHY");
	set_peering("TERMINATED", 600, 600, JOINED);
	sample_check(&state, "HEALTHY peering-ended");
}

Test(health_datacenters, pod_addresses_are_suspected_unless_an_address_or_a_gateway_is_known)
{
	set_peering("ACTIVE", 1, 1, JOINED);
	sample_check(&state, "HEALTHY peering-address");
	set_peering("ACTIVE", 1, 1, DIALS);
	sample_check(&state, "HEALTHY peering-address");
	set_peering("ACTIVE", 1, 1, "\"PeerID\":\"fd1e\",\"PeerServerAddresses\":[\"203.0.113.7:443\"]");
	sample_check(&state, "HEALTHY");
}

Test(health_datacenters, only_a_mesh_gateway_can_stand_in_front_of_the_pods)
{
	struct inventory *inventory = &state.inventory;
	struct inventory_workload *gateway = ARRAY_PUSH(inventory->workloads, inventory->count);

	set_peering("ACTIVE", 1, 1, JOINED);
	gateway->component = COMPONENT_GATEWAY;
	gateway->template = cJSON_Parse("{\"metadata\":{\"labels\":{\"component\":\"ingress-gateway\"}}}");
	cr_expect(inventory_peering_may_use_pods(inventory, inventory->datacenters.peerings.items));
	json_set(json_member(json_member(gateway->template, "metadata"), "labels"), "component",
	         json_string("mesh-gateway"));
	cr_expect_not(inventory_peering_may_use_pods(inventory, inventory->datacenters.peerings.items));
}

Test(health_datacenters, a_malformed_list_makes_the_peerings_unknown)
{
	static const char *const responses[] = { "{}", "[", "[{\"Name\":\"west\"}]", "[1]" };

	state.servers[0].view.self.has_peering = true;
	for (size_t i = 0; i < ARRAY_SIZE(responses); i++) {
		take_response(&state.servers[0].view.peerings, responses[i]);
		cr_expect(err_is_set(&state.inventory.datacenters.peerings_err), "%s", responses[i]);
		cr_expect_eq(state.inventory.datacenters.peerings.count, 0);
	}
}

#define WAN(name_, datacenter_, status_)                                                                               \
	"{\"Name\":\"" name_ "\",\"Addr\":\"10.1.0.1\",\"Status\":" #status_ ",\"Tags\":{\"dc\":\"" datacenter_ "\"}}"

static void federate(const char *wan, const char *replication)
{
	struct self *self = &state.servers[0].view.self;

	replace_string(&self->datacenter, xstrdup("dc2"));
	replace_string(&self->primary_datacenter, xstrdup("dc1"));
	take_response(&state.servers[0].view.wan, wan);
	free(TAKE(state.diagnostics.replication.words));
	diagnostics_take_replication(replication, strlen(replication), &state.diagnostics.replication);
}

Test(health_datacenters, a_datacenter_is_lost_when_none_of_its_servers_lives)
{
	static const char works[] = "{\"Enabled\":true,\"LastSuccess\":\"2023-11-14T22:00:00Z\","
	                            "\"LastError\":\"0001-01-01T00:00:00Z\"}";
	static const char fails[] = "{\"Enabled\":true,\"LastSuccess\":\"2023-11-14T22:00:00Z\","
	                            "\"LastError\":\"2023-11-14T22:10:00Z\",\"LastErrorMessage\":\"ACL not found\"}";

	federate("[" WAN("a", "dc1", 4) "," WAN("b", "dc1", 1) "," WAN("c", "dc2", 4) "," WAN("d", "dc3", 3) "]",
	         works);
	sample_check(&state, "HEALTHY");
	cr_expect_eq(state.inventory.datacenters.federated.count, 1);

	federate("[" WAN("c", "dc2", 1) "," WAN("d", "dc3", 4) "]", fails);
	sample_check_finding(&state, "datacenter-lost", "datacenters dc1 and dc3 are lost: no server there is alive",
	                     NULL, "kubectl consul exec -n ns -- members -wan");
	sample_check(&state, "DEGRADED datacenter-lost");

	federate("[" WAN("b", "dc1", 1) "]", fails);
	sample_check_finding(&state, "acl-replication", NULL, "Consul reports: ACL not found",
	                     "kubectl consul logs --errors -n ns");
	sample_check(&state, "DEGRADED acl-replication");
}
