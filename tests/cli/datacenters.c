/* What the commands say and do if the cluster has peers, or is federated. The other datacenters are scripted responses.
 */
#include "restore_stage.h"

#define ONE_SERVER    "deploy-changed"
#define ACCEPTED(...) "[{\"ID\":\"p1\",\"Name\":\"west\",\"Remote\":{\"Datacenter\":\"west\"}," __VA_ARGS__ "}]"
#define LASTING                                                                                                        \
	"\"Meta\":{\"kubectl-consul-address\":\"10.9.9.9:30503\",\"kubectl-consul-peer-context\":\"far away\","        \
	"\"kubectl-consul-peer-namespace\":\"consul\"}"
#define ACTIVE "\"State\":\"ACTIVE\""
#define WAN    "[{\"Name\":\"a.dc2\",\"Addr\":\"10.1.0.1\",\"Status\":1,\"Tags\":{\"dc\":\"dc2\"}}]"

enum { REFUSED = 4 };

TestSuite(datacenters, .timeout = 300);

struct others {
	const char *peerings; /* The response to /v1/peerings, or NULL if peering is disabled. */
	int status;           /* The status of that response, or 0 for 200. */
	bool is_federated;
};

static void answer_self(const struct others *others, struct live *live, const struct apiserver_request *request,
                        struct http_answer *answer)
{
	cJSON *self;

	live_answer_consul(live, request, answer);
	if (answer->status != 200)
		return;
	self = cJSON_Parse(answer->body);
	json_set(json_member(self, "DebugConfig"), "PeeringEnabled", json_bool(others->peerings != NULL));
	if (others->is_federated)
		json_set(json_member(json_member(self, "Stats"), "consul"), "known_datacenters", json_string("2"));
	live_answer_json(answer, 200, self);
}

static void answer_others(void *context, struct trial *trial, const struct apiserver_request *request,
                          struct http_answer *answer)
{
	const struct others *others = context;

	if (str_equal(request->path, "/v1/agent/self"))
		answer_self(others, trial->live, request, answer);
	else if (str_equal(request->path, "/v1/peerings") && others->peerings)
		live_answer_text(answer, others->status ? others->status : 200, others->peerings);
	else if (str_equal(request->path, "/v1/agent/members") && strstr(request->query, "wan") && others->is_federated)
		live_answer_text(answer, 200, WAN);
}

static struct trial run_with(struct stage *stage, struct others others, const char *command, int exit_code)
{
	return restore_try(stage, command, (struct trial_options){ .on_request = answer_others, .context = &others },
	                   exit_code);
}

static void expect(struct stage *stage, struct others others, const char *command, int exit_code, const char *text)
{
	_cleanup_trial_ struct trial trial = run_with(stage, others, command, exit_code);

	cli_assert_says(&trial.result, text);
}

static struct stage stage_with_mesh(void)
{
	struct stage stage = stage_named(ONE_SERVER);

	stage_run(&stage, "deploy --mesh --yes");
	return stage;
}

static const struct others federated = { .is_federated = true };
static const struct others by_pods = { .peerings = ACCEPTED(ACTIVE) };
static const struct others by_address = { .peerings = ACCEPTED(ACTIVE "," LASTING) };

Test(datacenters, health_has_one_line_for_peers_and_federated_datacenters)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);
	const struct others both = { .peerings = by_address.peerings, .is_federated = true };
	_cleanup_trial_ struct trial json = run_with(&stage, both, "health -o json", 0);
	_cleanup_trial_ struct trial none = run_with(&stage, (struct others){ .peerings = "[]" }, "health", 0);
	_cleanup_json_ cJSON *report = cJSON_Parse(json.result.output);

	expect(&stage, both, "health", 0, "datacenters west (peer, active)");
	expect(&stage, both, "health", 0, "dc2 (federated)");
	cr_expect_not(cli_says(&none.result, "datacenters"), "%s", none.result.output);
	cli_assert_valid(&json.result, "json", "src/consul/health/health.schema.json");
	cr_expect(json_bool_at(json_first(json_get(report, "peerings")), "works", false));
	cr_expect_eq(cJSON_GetArraySize(json_get(report, "federatedDatacenters")), 1);
}

Test(datacenters, peerings_that_cannot_be_read_are_not_taken_for_absent)
{
	_cleanup_stage_ struct stage stage = stage_with_mesh();
	const struct others failing = { .peerings = "rpc error", .status = 500 };
	const struct others denied = { .peerings = "Permission denied", .status = 403 };

	expect(&stage, failing, "health", 3, "could not check peerings");
	expect(&stage, denied, "health -o wide", 0, "not checked: peerings");
	expect(&stage, denied, "restart --force --dry-run", 0, "could not check which peers");
	expect(&stage, denied, "uninstall --dry-run", 0, "not checked: peers");
	expect(&stage, failing, "deploy --mesh=false --yes", 1, "cannot check which peers would be cut off");
}

Test(datacenters, a_failing_peering_degrades_health_but_prevents_no_change)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);
	const struct others failing = { .peerings = ACCEPTED(
		                            "\"State\":\"FAILING\",\"StreamStatus\":{\"LastHeartbeat\":\"2020-01-01T00:"
		                            "00:00Z\"}," LASTING) };

	expect(&stage, failing, "health", 3, "--to-context 'far away' --to-namespace consul");
	expect(&stage, failing, "deploy --set-config log_level=\"debug\" --yes", 3, "all servers are updated");
	expect(&stage, failing, "restart --force --yes", 0, "west");
}

Test(datacenters, the_restart_of_an_only_server_names_those_that_it_may_cut_off)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);
	_cleanup_trial_ struct trial safe = run_with(&stage, by_address, "restart --force --dry-run", 0);

	cli_assert_says(&safe.result, "updates from and to peer west pause");
	cr_expect_not(cli_says(&safe.result, "cut off"), "%s", safe.result.output);
	expect(&stage, by_pods, "restart --force --dry-run", 0, "peer west may be cut off");
	expect(&stage, by_pods, "deploy --set-config log_level=\"debug\" --dry-run", 0, "peer west may be cut off");
	expect(&stage, federated, "restart --force --dry-run", 0, "datacenter dc2 may be cut off");
}

Test(datacenters, deploy_keeps_the_mesh_and_tls_while_a_peer_needs_them)
{
	_cleanup_stage_ struct stage stage = stage_with_mesh();
	_cleanup_json_ cJSON *before = json_copy_at(json_get(stage.live->objects, LIVE_SET), "spec");
	const struct others dialing = { .peerings = ACCEPTED(ACTIVE ",\"PeerID\":\"p2\"") };
	const struct others ended = { .peerings = ACCEPTED("\"State\":\"TERMINATED\"") };

	expect(&stage, by_address, "deploy --mesh=false --yes", REFUSED, "--to-namespace consul --remove");
	expect(&stage, by_pods, "deploy --mesh=false --yes", REFUSED,
	       "peer west, because its peering needs the service mesh");
	expect(&stage, by_pods, "deploy --no-tls --pause=false --yes", REFUSED, "-- peering delete -name west");
	cr_expect(cJSON_Compare(before, json_get(json_get(stage.live->objects, LIVE_SET), "spec"), true));
	expect(&stage, by_address, "deploy --set-config log_level=\"debug\" --yes", 0, "all servers are updated");
	expect(&stage, dialing, "deploy --no-tls --mesh=false --dry-run", 0, "west");
	expect(&stage, ended, "deploy --mesh=false --dry-run", 0, "consul-0");
}

Test(datacenters, deploy_names_a_peer_whose_route_it_may_close)
{
	_cleanup_stage_ struct stage stage = stage_with_mesh();

	stage_write(&stage, "open.yaml", "service: {type: NodePort}\n");
	stage_write(&stage, "closed.yaml", "service: {type: ClusterIP}\n");
	stage_write(&stage, "policy.yaml", "service: {type: NodePort}\nnetworkPolicy: {}\n");
	stage_run(&stage, "deploy --values DIR/open.yaml --yes");
	expect(&stage, by_address, "deploy --values DIR/closed.yaml", 1, "the new service.type can cut off peer west");
	expect(&stage, by_address, "deploy --values DIR/policy.yaml", 1, "the NetworkPolicy can cut off peer west");
}

Test(datacenters, a_change_of_tls_pauses_for_a_federated_datacenter)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);

	expect(&stage, federated, "deploy --no-tls --yes", REFUSED, "you must choose whether to pause");
	expect(&stage, federated, "deploy --no-tls --dry-run", 0, "are unknown: datacenter dc2");
}

Test(datacenters, no_plain_rotation_cuts_off_a_federated_datacenter)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);
	_cleanup_free_ char *key = live_secret(stage.live, "consul-gossip", "gossip.json"), *same_key = NULL;

	expect(&stage, federated, "rotate gossip-key", REFUSED, "the key is shared with datacenter dc2");
	same_key = live_secret(stage.live, "consul-gossip", "gossip.json");
	cr_expect_str_eq(same_key, key);
	expect(&stage, federated, "rotate ca", REFUSED, "you must choose whether to pause");
	expect(&stage, federated, "rotate ca --pause", 0, "datacenter dc2");
	expect(&stage, federated, "rotate ca", REFUSED, "you must choose whether to pause");
	expect(&stage, federated, "rotate ca --pause=false", 0, "datacenter dc2 will be cut off");
}

Test(datacenters, a_peer_does_not_pause_a_rotation)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);
	_cleanup_trial_ struct trial trial = run_with(&stage, by_address, "rotate ca gossip-key", 0);

	cr_expect_not(cli_says(&trial.result, "cut off"), "%s", trial.result.output);
}

Test(datacenters, uninstall_names_them_and_the_command_that_ends_a_peering)
{
	_cleanup_stage_ struct stage stage = stage_named(ONE_SERVER);

	expect(&stage, by_address, "uninstall --dry-run", 0, "Peer west will be cut off");
	expect(&stage, by_address, "uninstall --dry-run", 0, "--to-namespace consul --remove");
	expect(&stage, (struct others){ .peerings = ACCEPTED("\"State\":\"FAILING\"," LASTING) }, "uninstall --dry-run",
	       0, "-- peering delete -name west");
	expect(&stage, federated, "uninstall --dry-run", 0, "These federated datacenters will be cut off: dc2");
}
