/* health for a user who is far from the API server: how many round trips it takes, and that no check is left out. */
#include "cli.h"

#include "scripted.h"
#include "support/cluster_state.h"
#include "support/far.h"
#include "support/installation.h"
#include "util/json.h"
#include "util/mem.h"

#define TOKEN "b1gs33cr-e7d4-4c1e-9f2b-0123456789ab"

enum { MOST_SERVERS = 7 };

static const struct apiserver_route autopilot[] = {
	{ .pod = "*",
	  .path = "/v1/operator/autopilot/state",
	  .answer = { .body = "{\"Servers\":{\"5d3e4a62-66fb-3971-84a9-000000000000\":{\"Healthy\":true}}}" } },
	{ 0 },
};

static const struct apiserver_port plain_port[] = { { .pod = "*", .port = 8500, .kind = PORT_HTTP }, { 0 } };

static struct cluster *cluster;

static void stop(void)
{
	cluster_stop(cluster);
	cluster = NULL;
}

TestSuite(far, .fini = stop, .timeout = 300);

/* The StatefulSet has the label of deploy. */
static void get_own_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct cluster *own = *(struct cluster **)context;
	_cleanup_json_ cJSON *set = cluster_statefulset(&own->state, "consul");

	(void)request;
	json_set(cJSON_GetObjectItem(set, "metadata"), "labels",
	         json_object("app.kubernetes.io/managed-by", json_string("kubectl-consul"), NULL));
	scripted_answer(answer, set);
}

static const struct apiserver_route own_set[] = {
	{ .path = "*/statefulsets/consul", .make = get_own_set, .context = &cluster },
	{ 0 },
};

/* With TLS and ACLs. */
static void start(size_t count, bool https_only)
{
	static struct cluster_server servers[MOST_SERVERS];

	for (size_t i = 0; i < count; i++)
		servers[i] = (struct cluster_server)WELL_VERSION("1.14.11");
	stop();
	cluster = cluster_start(&(struct cluster_options){ .servers = servers,
	                                                   .count = count,
	                                                   .https = https_only,
	                                                   .https_too = !https_only,
	                                                   .acl_token = TOKEN,
	                                                   .secret = TOKEN,
	                                                   .api = { .tls = true, .routes = autopilot } });
}

/* Every server was asked, the leader about autopilot too, and every certificate was seen. */
static void assert_complete(const struct run_result *result)
{
	_cleanup_json_ cJSON *json = cJSON_Parse(result->output);
	const cJSON *server;

	cr_assert_eq(result->exit_code, 0, "%s%s", result->output, result->error_output);
	cr_assert_gt(cJSON_GetArraySize(json_get(json, "servers")), 0);
	cJSON_ArrayForEach (server, json_get(json, "servers"))
		cr_assert(cJSON_IsObject(json_get(server, "certificate")), "%s", result->output);
	cr_assert_gt(apiserver_count(cluster_api(cluster), "GET", "/v1/operator/autopilot/state"), 0);
}

static unsigned count_trips(int64_t silence_ms)
{
	struct far *far = far_start(&(struct far_options){
	    .port = apiserver_port(cluster_api(cluster)), .counts = true, .as_http2 = true, .ms = silence_ms });
	_cleanup_free_ char *server = xasprintf("--server=https://127.0.0.1:%u", far_port(far));
	_cleanup_result_ struct run_result result = { 0 };
	unsigned trips;

	cli_run_on(cluster, RUN_ARGV("health", server, "--via=tunnel", "--timeout=2m", "-ojson"), &result);
	trips = far_stop(far);
	assert_complete(&result);
	return trips;
}

/* A busy machine can only raise the count. */
static void assert_trips(unsigned wanted)
{
	unsigned trips = count_trips(150);

	for (int64_t silence_ms = 300; trips > wanted && silence_ms <= 2400; silence_ms *= 2)
		trips = count_trips(silence_ms);
	cr_assert_eq(trips, wanted, "%u round trips, not %u", trips, wanted);
}

Test(far, a_cluster_of_deploy_takes_five_round_trips)
{
	for (size_t count = 3; count <= MOST_SERVERS; count += 2) {
		start(count, true);
		apiserver_add(cluster_api(cluster), own_set, NULL, plain_port);
		assert_trips(5);
		cr_assert_eq(apiserver_count(cluster_api(cluster), "GET", "*/daemonsets"), 0);
	}
}

static void get_connected_self(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct cluster *own = *(struct cluster **)context;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_json_ cJSON *self = NULL;

	cluster_agent_answer(&own->state, (size_t)cluster_find(&own->state, request->pod), request->path, &text);
	self = cJSON_Parse(buf_text(&text));
	json_set(json_member(self, "DebugConfig"), "PeeringEnabled", json_bool(true));
	json_set(json_member(json_member(self, "Stats"), "consul"), "known_datacenters", json_string("2"));
	scripted_answer(answer, self);
}

Test(far, other_datacenters_add_no_round_trip)
{
	static const struct apiserver_route others[] = {
		{ .pod = "*", .path = "/v1/agent/self", .make = get_connected_self, .context = &cluster },
		{ .pod = "*",
		  .path = "/v1/peerings",
		  .answer = { .body = "[{\"ID\":\"p1\",\"Name\":\"west\",\"State\":\"ACTIVE\"}]" } },
		{ .pod = "*",
		  .path = "/v1/agent/members",
		  .query = "wan",
		  .answer = { .body =
		                  "[{\"Name\":\"a\",\"Addr\":\"10.1.0.1\",\"Status\":1,\"Tags\":{\"dc\":\"dc2\"}}]" } },
		{ 0 },
	};

	start(3, true);
	apiserver_add(cluster_api(cluster), own_set, NULL, plain_port);
	apiserver_add(cluster_api(cluster), others, NULL, NULL);
	assert_trips(5);
	cli_expect_on(cluster, RUN_ARGV("health"), 0, "west (peer, active)");
	cli_expect_on(cluster, RUN_ARGV("health"), 0, "dc2 (federated)");
}

Test(far, agents_and_controllers_add_one_round_trip)
{
	static const struct scripted_workload workloads[] = {
		{ .name = "agents", .component = "client", .desired = 3 },
		{ .name = "injector", .component = "connect-injector", .desired = 1 },
		{ 0 },
	};
	static struct installation_script script = { .workloads = workloads, .failure_policy = "Fail" };

	start(3, true);
	apiserver_add(cluster_api(cluster), own_set, NULL, plain_port);
	installation_add(cluster, &script);
	assert_trips(6);
}

Test(far, servers_with_http_and_https_take_five)
{
	start(MOST_SERVERS, false);
	assert_trips(5);
}

Test(far, servers_with_https_only_take_six)
{
	start(MOST_SERVERS, true);
	assert_trips(6);
}

Test(far, without_its_plain_port_a_cluster_of_deploy_is_asked_by_https)
{
	_cleanup_result_ struct run_result result = { 0 };

	start(3, true);
	apiserver_add(cluster_api(cluster), own_set, NULL, NULL);
	cli_run_on(cluster, RUN_ARGV("health", "--via=tunnel", "-ojson"), &result);
	assert_complete(&result);
}

Test(far, the_plain_port_does_not_hide_a_broken_https_port)
{
	static const struct apiserver_port ports[] = { { .pod = "*", .port = 8500, .kind = PORT_HTTP },
		                                       { .pod = "consul-1", .port = 8501, .kind = PORT_ERROR },
		                                       { 0 } };
	_cleanup_result_ struct run_result result = { 0 };

	start(3, true);
	apiserver_add(cluster_api(cluster), own_set, NULL, ports);
	cli_run_on(cluster, RUN_ARGV("health", "--via=tunnel"), &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "consul-1 is running but does not respond: nothing listens on port 8501");
}

/* The token is needed only when the tunnels are open. */
Test(far, a_refused_tunnel_waits_for_the_token)
{
	static const struct cluster_server servers[] = { { .way = WAY_EXEC, .leaves_on_term = true } };
	static struct apiserver_route slow[] = {
		{ .path = "*/secrets/*", .make = cluster_get_secret, .answer = { .delay_ms = 300 } },
		{ 0 },
	};
	_cleanup_result_ struct run_result result = { 0 };

	cluster = cluster_start(
	    &(struct cluster_options){ .servers = servers, .count = 1, .acl_token = TOKEN, .secret = TOKEN });
	slow[0].context = cluster;
	apiserver_add(cluster_api(cluster), slow, NULL, NULL);
	cli_run_on(cluster, RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cr_assert_eq(apiserver_count(cluster_api(cluster), "GET", "*/portforward"), 1);
}
