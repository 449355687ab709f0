/* `health --from`: how the application is found, where its token is sent, and what is printed. */
#include "cli.h"

#include "scripted.h"
#include "util/json.h"
#include "util/mem.h"

#define APP_TOKEN "token-of-the-shop"
#define SPEC(address)                                                                                                  \
	"{\"containers\":[{\"name\":\"app\",\"env\":[{\"name\":\"CONSUL_HTTP_ADDR\",\"value\":\"" address "\"},"       \
	"{\"name\":\"CONSUL_HTTP_TOKEN\",\"value\":\"" APP_TOKEN "\"}]}]}"
#define POD(name, address)                                                                                             \
	"{\"metadata\":{\"namespace\":\"web\",\"name\":\"" name "\",\"uid\":\"u\"},\"spec\":" SPEC(                    \
	    address) ","                                                                                               \
	             "\"status\":{\"phase\":\"Running\",\"podIP\":\"10.9.0.1\",\"conditions\":[{\"type\":\"Ready\","   \
	             "\"status\":\"True\"}],"                                                                          \
	             "\"containerStatuses\":[{\"name\":\"app\",\"ready\":true,\"state\":{\"running\":{}}}]}}"
#define DEPLOYMENT(namespace_name, name)                                                                               \
	"{\"metadata\":{\"namespace\":\"" namespace_name "\",\"name\":\"" name "\"},\"spec\":{\"replicas\":1,"         \
	"\"template\":{\"spec\":" SPEC("10.244.0.2:8500") "}}}"
#define LIST(items) "{\"items\":[" items "]}"

static const struct apiserver_route routes[] = {
	{ .path = "/api/v1/pods", .query = "name%3Dshop", .answer = { .body = LIST(POD("shop", "10.244.0.2:8500")) } },
	{ .path = "/api/v1/namespaces/web/pods/shop", .answer = { .body = POD("shop", "10.244.0.2:8500") } },
	{ .path = "/api/v1/namespaces/web/pods/far", .answer = { .body = POD("far", "consul.example.com:8500") } },
	{ .path = "/api/v1/namespaces/web/pods/shop/log",
	  .answer = { .content_type = "text/plain",
	              .body = "2100-01-01T00:00:00Z unrelated\n2100-01-01T00:00:00Z consul got " APP_TOKEN
	                      " \033[31m\n" } },
	{ .path = "/apis/apps/v1/deployments",
	  .answer = { .body = LIST(
	                  DEPLOYMENT("web", "blocked") "," DEPLOYMENT("a", "twin") "," DEPLOYMENT("b", "twin")) } },
	{ .path = "/api/v1/namespaces/web/events",
	  .answer = { .body = LIST(
	                  "{\"involvedObject\":{\"kind\":\"ReplicaSet\",\"name\":\"blocked-5d\"},\"reason\":"
	                  "\"FailedCreate\",\"lastTimestamp\":\"2100-01-01T00:00:00Z\",\"message\":\"Error creating: "
	                  "failed calling webhook \\\"consul-connect-injector.consul.hashicorp.com\\\": "
	                  "refused\"}") } },
	{ .path = "/api/v1/namespaces/web/pods", .answer = { .body = LIST("") } },
	{ .path = "/api/v1/namespaces/web/services", .answer = { .body = LIST("") } },
	{ .path = "/api/v1/namespaces/consul/services", .answer = { .body = LIST("") } },
	{ .path = "/apis/networking.k8s.io/*", .answer = FORBIDDEN("no") },
	{ .pod = "*", .path = "/v1/acl/token/self", .answer = { .status = 403, .body = "ACL not found" } },
	{ 0 },
};

static const struct cluster_options open_cluster = { .count = 1, .verifies = true, .api = { .routes = routes } };
static const struct cluster_options with_acls = {
	.count = 1, .acl_token = "root", .secret = "root", .api = { .routes = routes }
};

Test(health_from, finds_the_application_in_another_namespace)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&open_cluster, RUN_ARGV("health", "--from", "pod/shop"), &result);
	cli_assert_verdict(&result, "OK", 0);
	cli_assert_says(&result, "pod/shop in namespace web");
	cli_assert_says(&result, "10.244.0.2:8500 leads to consul-0");
	cli_assert_says(&result, "cannot read the NetworkPolicies: permission denied");
	cli_assert_says(&result, "cannot watch consul-0");
	cli_assert_says(&result, "> consul got <hidden>");
	cr_expect(!cli_says(&result, APP_TOKEN) && !cli_says(&result, "unrelated"), "%s", result.output);
}

Test(health_from, exits_with_3_and_changes_nothing_if_a_step_fails)
{
	static const char *const writes[] = { "POST", "PUT", "PATCH", "DELETE" };
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&with_acls);
	_cleanup_json_ cJSON *json = NULL;
	_cleanup_result_ struct run_result result = { 0 };
	const cJSON *step;

	cli_run_on(cluster, RUN_ARGV("health", "--from", "web/pod/shop", "-o", "json"), &result);
	cli_assert_exit(&result, 3);
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "health-from.schema.json");
	cli_assert_valid(&result, "json", "src/consul/health/from.schema.json");
	json = json_parse_or_null(result.output, strlen(result.output));
	step = json_named(json_get(json, "steps"), "token");
	cr_expect_str_eq(json_string_at(json, "verdict"), "FAILED");
	cr_expect_str_eq(json_string_at(step, "result"), "failed");
	cr_expect_str_eq(json_first(json_get(step, "next"))->valuestring,
	                 "kubectl consul client app shop --to-namespace web -n consul");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/acl/token/self"), 1);
	cr_expect_eq(apiserver_count(cluster_api(cluster), NULL, "*/pods/shop/exec"), 0);
	ARRAY_FOR_EACH (method, writes, ARRAY_SIZE(writes))
		cr_expect_eq(apiserver_count(cluster_api(cluster), *method, "*"), 0, "%s", *method);
}

Test(health_from, repeats_the_verdict_only_if_it_would_scroll_away)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&with_acls);

	for (unsigned short rows = 10; rows <= 100; rows += 90) {
		_cleanup_result_ struct run_result result = { 0 };
		const char *first;

		cli_run_program(cluster,
		                &(struct run_options){ .argv = RUN_ARGV("health", "--from", "web/pod/shop"),
		                                       .terminal = true,
		                                       .columns = 80,
		                                       .rows = rows },
		                &result);
		first = strstr(result.output, "FAILED");
		cr_assert_not_null(first, "%s", result.output);
		cr_expect_eq(strstr(first + 1, "FAILED") != NULL, rows == 10, "%s", result.output);
	}
}

Test(health_from, does_not_send_a_token_that_may_belong_to_another_cluster)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&with_acls);
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_on(cluster, RUN_ARGV("health", "--from", "web/pod/far"), &result);
	cli_assert_verdict(&result, "UNKNOWN", 2);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/acl/token/self"), 0);
}

Test(health_from, does_not_expect_a_registration_of_a_pod_that_stops_meanwhile)
{
	static const struct {
		struct http_answer later;
		bool has_stopped;
	} rows[] = {
		{ { .body = POD("shop", "10.244.0.2:8500") }, false },
		{ FORBIDDEN("no"), false },
		{ { .body = "{\"metadata\":{\"uid\":\"u\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}" }, true },
		{ { .body = "{\"metadata\":{\"uid\":\"successor\"}}" }, true },
		{ { .status = 404, .body = STATUS_FAILURE(404, "NotFound", "not found") }, true },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		const struct apiserver_route changes[] = {
			routes[0],
			{ .path = "/api/v1/namespaces/web/pods/shop", .answer = row->later },
			{ 0 },
		};
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_with(&(struct cluster_options){ .count = 1, .api = { .routes = changes } },
		             RUN_ARGV("health", "--from", "pod/shop"), &result);
		cli_assert_says(&result, "pod/shop in namespace web");
		cr_expect_eq(cli_says(&result, "stopped during this check"), row->has_stopped, "%s", result.output);
	}
}

Test(health_from, tests_the_hops_from_a_server_if_the_log_shows_a_refused_connection)
{
	static const struct apiserver_exec execs[] = {
		{ .pod = "*",
		  .command = "*getent hosts*",
		  .answer = { .output = "0 1 nc: Connection refused\n1 0\n2 0\n" } },
		{ 0 },
	};
	static const struct apiserver_route log[] = {
		{ .path = "/api/v1/namespaces/web/pods/shop", .answer = { .body = POD("shop", "10.244.0.2:8500") } },
		{ .path = "/api/v1/namespaces/web/pods/shop/log",
		  .answer = { .content_type = "text/plain",
		              .body =
		                  "2100-01-01T00:00:00Z dial tcp 10.244.0.2:8500: connect: connection refused\n" } },
		{ .path = "/api/v1/namespaces/web/services", .answer = { .body = LIST("") } },
		{ .path = "/api/v1/namespaces/consul/services", .answer = { .body = LIST("") } },
		{ 0 },
	};
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 1, .api = { .routes = log, .execs = execs } });
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_on(cluster, RUN_ARGV("health", "--from", "web/pod/shop"), &result);
	cli_assert_verdict(&result, "FAILED", 3);
	cli_assert_says(&result, "consul-0 cannot be reached through the pod's address 10.244.0.2:8500");
	cli_assert_says(&result, "next kubectl consul explain pod-address-unreachable");
	cr_expect_eq(apiserver_count(cluster_api(cluster), NULL, "*/pods/shop/exec"), 0);
}

Test(health_from, quotes_the_event_of_a_workload_without_a_pod)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&open_cluster, RUN_ARGV("health", "--from", "deploy/blocked"), &result);
	cli_assert_verdict(&result, "FAILED", 3);
	cli_assert_says(&result, "there is no pod");
	cli_assert_says(&result, "consul-connect-injector.consul.hashicorp.com");
}

Test(health_from, explains_what_is_wrong_with_the_command_line)
{
	static const struct {
		const char *from, *option, *text;
	} rows[] = {
		{ "service/shop", NULL, "\"service\" is not a supported kind" },
		{ "web/shop", NULL, "NAMESPACE/KIND/NAME" },
		{ "", NULL, "is not the name of a workload" },
		{ "pod/a?b", NULL, "is not the name of a workload" },
		{ "deployment/none", NULL, "there is no deployment \"none\" in any namespace" },
		{ "deployment/twin", NULL, "kubectl consul health --from b/deployment/twin -n consul" },
		{ "web/pod/shop", "--namespace=web", "-n selects the namespace of the Consul servers" },
		{ "pod/shop", "-A", "--from and --all-namespaces cannot be combined" },
		{ "pod/shop", "--watch", "--from and --watch cannot be combined" },
		{ "pod/shop", "-onagios", "--from supports only the output formats" },
	};
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&open_cluster);

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_on(cluster, RUN_ARGV("health", "--from", row->from, row->option), &result);
		cr_expect_neq(result.exit_code, 0);
		cli_assert_says(&result, row->text);
	}
}

#define LOGS_IN(metadata)                                                                                              \
	LIST("{\"metadata\":{" metadata                                                                                \
	     "\"namespace\":\"web\",\"name\":\"mesh\",\"uid\":\"u\",\"labels\":{\"consul.hashicorp.com/"               \
	     "connect-inject-status\":\"injected\"}},\"spec\":{\"containers\":[{\"name\":\"a\",\"args\":[\"-"          \
	     "addresses=consul.consul.svc\",\"-login-auth-method=m\"]}]},\"status\":{\"conditions\":[{\"type\":"       \
	     "\"Ready\",\"status\":\"True\"}]}}")

Test(health_deep, reads_a_pod_again_before_reporting_a_lost_token)
{
	static const char *const later[] = { LOGS_IN(""), LOGS_IN("\"deletionTimestamp\":\"2026-01-01T00:00:00Z\","),
		                             LIST("") };

	for (size_t i = 0; i < ARRAY_SIZE(later); i++) {
		const struct apiserver_route changes[] = {
			{ .path = "/api/v1/namespaces/consul/pods",
			  .query = "limit=250",
			  .answer = { .body = LOGS_IN("") } },
			{ .path = "/api/v1/namespaces/web/pods",
			  .query = "name%3Dmesh",
			  .answer = { .body = later[i] } },
			{ .pod = "*", .path = "/v1/acl/tokens", .answer = { .body = "[]" } },
			{ 0 },
		};
		struct cluster_options options = with_acls;
		_cleanup_result_ struct run_result result = { 0 };

		options.api.routes = changes;
		options.verifies = true;
		cli_run_with(&options, RUN_ARGV("health", "--deep"), &result);
		cli_assert_verdict(&result, "HEALTHY", 0);
		cr_expect_eq(cli_says(&result, "CON645"), i == 0, "%s", result.output);
	}
}
