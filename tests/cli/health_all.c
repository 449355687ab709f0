/* `health -A`: the clusters of all namespaces, the worst first; what cannot be checked does not hide the rest. */
#include "cli.h"

#include "scripted.h"

#define SET(namespace_name)                                                                                            \
	"{\"metadata\":{\"namespace\":\"" namespace_name "\",\"name\":\"consul\",\"uid\":\"u\"},\"spec\":{"            \
	"\"replicas\":1,\"serviceName\":\"consul\",\"selector\":{\"matchLabels\":{\"app\":\"consul\"}},\"template\":{" \
	"\"metadata\":{\"labels\":{\"app\":\"consul\"}},\"spec\":{\"containers\":[{\"name\":\"consul\",\"image\":"     \
	"\"hashicorp/consul:1.8.7\",\"args\":[\"agent\",\"-server\"]}]}}}}"

static const struct apiserver_route routes[] = {
	{ .path = "/apis/apps/v1/statefulsets",
	  .answer = { .body = "{\"items\":[" SET("consul") "," SET("broken") "," SET("hidden") "," SET("gone") "]}" } },
	{ .path = "/apis/apps/v1/namespaces/broken/*",
	  .answer = { .status = 500, .body = STATUS_FAILURE(500, "InternalError", "etcd is on fire") } },
	{ .path = "/apis/apps/v1/namespaces/hidden/*", .answer = FORBIDDEN("not for you") },
	{ 0 },
};

Test(health_all, the_worst_comes_first)
{
	const struct cluster_options how = { .count = 3, .api = { .routes = routes } };
	_cleanup_result_ struct run_result result = { 0 };
	const char *broken, *healthy;

	cli_run_with(&how, RUN_ARGV("health", "-A"), &result);
	broken = strstr(result.output, "UNKNOWN");
	healthy = strstr(result.output, "HEALTHY");
	cr_assert(broken && healthy && broken < healthy, "%s%s", result.output, result.error_output);
	cr_expect_eq(result.exit_code, 2);
	cli_assert_says(&result, "etcd is on fire");
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "1 namespace was not checked: you do not have permission to read it.");
	cr_expect_null(strstr(result.output, "gone"));
}

Test(health_all, a_cluster_with_an_incomplete_result_is_not_healthy)
{
	static const struct apiserver_route failing[] = {
		{ .path = "/apis/apps/v1/statefulsets", .answer = { .body = "{\"items\":[" SET("consul") "]}" } },
		{ .path = "*/log", .answer = { .status = 503 } },
		{ 0 },
	};
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .api.routes = failing }, RUN_ARGV("health", "-A"), &result);
	cli_assert_exit(&result, 3);
	cli_assert_contains(result.output, "\nUNKNOWN ");
	cli_assert_says(&result, "result incomplete");
}
