/* The real program gathers evidence only when something is wrong, and shows the cause first. */
#include "cli.h"

#include <string.h>

#define SCHEMA    "src/consul/health/health.schema.json"
#define NAMESPACE "/api/v1/namespaces/consul"
#define TRIAL     "*getent hosts*"
#define UNKNOWN   "[ERROR] agent.future: cannot frobnicate"
#define NO_KEY    "[ERROR] memberlist: encryption is configured but remote state is not encrypted from="

static struct cluster *cluster;
static struct run_result result;

static void end(void)
{
	run_result_release(&result);
	cluster_stop(cluster);
}

TestSuite(evidence, .fini = end);

static void run(const struct cluster_options *options, const char *const *words)
{
	end();
	cluster = cluster_start(options);
	cli_run_on(cluster, words, &result);
}

static size_t line_of(const char *text)
{
	const char *at = strstr(result.output, text);
	size_t line = 1;

	cr_assert(at, "no \"%s\" in\n%s", text, result.output);
	for (const char *c = result.output; c < at; c++)
		line += *c == '\n';
	return line;
}

Test(evidence, a_healthy_cluster_is_not_investigated)
{
	run(&(struct cluster_options){ .count = 3 }, RUN_ARGV("health"));
	cli_assert_verdict(&result, "HEALTHY", 0);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "*/events"), 0);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/api/v1/pods"), 0);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "*/controllerrevisions"), 0);
	cr_expect_eq(apiserver_count(cluster_api(cluster), NULL, "*/exec"), 0);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/connect/*"), 0, "Consul would log an error");
}

Test(evidence, an_unknown_error_is_quoted_on_the_screen_in_json_and_once_by_logs)
{
	static const struct cluster_server servers[] = { { .says = UNKNOWN }, { 0 }, { .says = UNKNOWN } };
	const struct cluster_options options = { .servers = servers, .count = 3 };

	run(&options, RUN_ARGV("health"));
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "seen consul-0 and consul-2 log (12 times, last");
	run(&options, RUN_ARGV("health", "-o", "json"));
	cli_assert_valid(&result, "json", SCHEMA);
	cli_assert_says(&result, "\"source\": \"log\"");
	run(&options, RUN_ARGV("logs", "--errors", "--since", "5m"));
	cr_expect_eq(line_of("consul-0 and consul-2 logged this 11 more times"), 2);
	cr_expect_null(strstr(strstr(result.output, "logged this"), "frobnicate"));
	run(&options, RUN_ARGV("logs", "consul-2", "--since", "5m"));
	cr_expect(strstr(result.output, "consul-2 ") && !strstr(result.output, "consul-0"), "%s", result.output);
	run(&options, RUN_ARGV("logs", "consul-7"));
	cli_assert_error(&result, 1, "error: no server is named consul-7");
}

Test(evidence, a_sender_that_is_no_agent_causes_only_a_note)
{
	static const struct cluster_server stranger[] = { { .says = NO_KEY "10.9.9.9:4" }, { 0 }, { 0 } };
	static const struct cluster_server agent[] = { { .says = NO_KEY "10.244.0.3:4" }, { 0 }, { 0 } };

	run(&(struct cluster_options){ .servers = stranger, .count = 3 }, RUN_ARGV("health", "-o", "wide"));
	cr_expect(cli_says(&result, "info CON137") && !cli_says(&result, "CON313"), "%s", result.output);
	run(&(struct cluster_options){ .servers = agent, .count = 3 }, RUN_ARGV("health"));
	cli_assert_says(&result, "warning CON313");
}

/* consul-4 of five sees only itself. Each server tries the gossip port of all five, in their order. */
static const struct cluster_server cut_off[] = {
	{ .unencrypted = true },
	{ .unencrypted = true },
	{ .unencrypted = true },
	{ .unencrypted = true },
	{ .unencrypted = true, .member = 'f', .sees = "ffffa", .leader = NO_LEADER },
};

Test(evidence, the_cause_is_on_the_first_screen_and_its_consequences_under_it)
{
	static const struct apiserver_exec execs[] = {
		{ .pod = "consul-4",
		  .command = TRIAL,
		  .answer = { .output = "4 0\n0 1 nc: timed out\n1 1 nc: timed out\n2 124\n3 1 nc: timed out\n" } },
		{ .pod = "*", .command = TRIAL, .answer = { .output = "0 0\n1 0\n2 0\n3 0\n4 1 nc: timed out\n" } },
		{ 0 },
	};

	run(&(struct cluster_options){ .servers = cut_off, .count = 5, .no_budget = true, .api.execs = execs },
	    RUN_ARGV("health"));
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "CON314 consul-4 is cut off");
	cr_expect_lt(line_of("CON314"), line_of("    so     CON301"));
	cr_expect_leq(line_of("    guess  "), 24);
	cli_assert_says(&result, "2 pre-existing warnings: CON504, CON507");
	cr_expect_not(cli_says(&result, "--watch"), "%s", result.output);
}

Test(evidence, a_container_that_cannot_connect_to_itself_proves_nothing)
{
	static const struct apiserver_exec execs[] = {
		{ .pod = "*",
		  .command = TRIAL,
		  .answer = { .output = "0 1 x\n1 1 x\n2 1 x\n3 1 x\n4 1 nc: bad option\n" } },
		{ 0 },
	};

	run(&(struct cluster_options){ .servers = cut_off, .count = 5, .api.execs = execs },
	    RUN_ARGV("health", "-o", "wide"));
	cr_expect_not(cli_says(&result, "CON314"), "%s", result.output);
	cli_assert_says(&result, "guess the network blocks gossip");
	cli_assert_says(&result, "not checked: connections between the servers");
}

Test(evidence, services_that_are_meant_for_the_servers_must_select_them)
{
	static const struct apiserver_route routes[] = {
		{ .path = NAMESPACE "/services",
		  .answer = { .body =
		                  "{\"items\":["
		                  "{\"metadata\":{\"name\":\"consul\"},\"spec\":{}},"
		                  "{\"metadata\":{\"name\":\"consul-ui\"},\"spec\":{\"selector\":{\"app\":\"konsul\"},"
		                  "\"ports\":[{\"port\":80,\"targetPort\":8500}]}},"
		                  "{\"metadata\":{\"name\":\"shop\"},\"spec\":{\"selector\":{\"app\":\"shop\"},"
		                  "\"ports\":[{\"port\":8500}]}}]}" } },
		{ 0 },
	};

	run(&(struct cluster_options){ .count = 3, .api.routes = routes }, RUN_ARGV("health"));
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "CON601 Service consul-ui has no endpoints");
	cr_expect_not(cli_says(&result, "shop"), "%s", result.output);
}

#define FAILS(error_) "[ERROR] agent.http: Request error: method=PUT url=/v1/kv/a from=10.9.9.9:1 error=\"" error_ "\""

static void run_with_pods(const char *line, int status, const char *const *words)
{
	static const char pods[] =
	    "{\"kind\":\"PodList\",\"items\":[{\"metadata\":{\"name\":\"shop\",\"namespace\":\"web\"},"
	    "\"spec\":{\"nodeName\":\"n\",\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]},"
	    "\"status\":{\"podIP\":\"10.9.9.9\"}}]}";
	static struct cluster_server servers[3];
	static struct apiserver_route routes[2];

	end();
	cluster = NULL;
	servers[0].says = line;
	routes[0] = (struct apiserver_route){ .method = "GET",
		                              .path = "/api/v1/pods",
		                              .answer = { .status = status, .body = status == 200 ? pods : "" } };
	run(&(struct cluster_options){ .servers = servers, .count = 3, .api = { .routes = routes } }, words);
	cli_assert_verdict(&result, "HEALTHY", 0);
}

Test(evidence, the_sender_of_failing_requests_is_searched_only_if_it_may_be_a_workload)
{
	run_with_pods(FAILS("something new"), 200, RUN_ARGV("health"));
	cr_expect_lt(line_of("CON605 requests from pod/shop in namespace web"), 24);
	run_with_pods(FAILS("ACL not found"), 200, RUN_ARGV("health"));
	cli_assert_says(&result, "fault CON605 requests from pod/shop in namespace web");
	run_with_pods(
	    "[ERROR] agent.http: Request error: method=PUT url=/v1/kv/a from=127.0.0.1:1 error=\"ACL not found\"", 200,
	    RUN_ARGV("health"));
	cr_expect_null(strstr(result.output, "CON605"));
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/api/v1/pods"), 0);
}

Test(evidence, a_sender_that_may_not_be_searched_keeps_its_address)
{
	run_with_pods(FAILS("something new"), 403, RUN_ARGV("health", "-o", "wide"));
	cr_expect_lt(line_of("CON605 requests from 10.9.9.9 fail"), line_of("CON209"));
}

#define REFUSAL(error) "[ERROR] agent: startup error: error=\"" error "\""

Test(evidence, reports_a_startup_refusal_while_the_container_still_runs)
{
	static const struct {
		const char *line, *expected;
		int restarts;
	} rows[] = {
		{ REFUSAL("refusing to rejoin cluster because of server_rejoin_age_max"), "CON121 consul-2", 0 },
		{ REFUSAL("error reading server metadata: unexpected end of JSON input"), "CON123 consul-2", 1 },
		{ REFUSAL("a future reason"), "cause Consul reports: a future reason", 0 },
	};

	ARRAY_FOR_EACH (row, &rows[0], ARRAY_SIZE(rows)) {
		const struct cluster_server servers[] = { { 0 },
			                                  { 0 },
			                                  { .agent = AGENT_DOWN,
			                                    .member = 'f',
			                                    .says = row->line,
			                                    .restarts = row->restarts,
			                                    .restarted_s = 70 } };

		run(&(struct cluster_options){ .servers = servers, .count = 3 }, RUN_ARGV("health"));
		cli_assert_says(&result, row->expected);
		cr_expect(!cli_says(&result, "CON201") && !cli_says(&result, "CON110"), "%s", result.output);
	}
}
