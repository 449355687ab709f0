/* `health` on a healthy cluster whose API server delays or fails one kind of request. states.c covers unhealthy ones.
 */
#include "cli.h"

#include "scripted.h"

#define SCHEMA "src/consul/health/health.schema.json"
#define LOGS   "/api/v1/namespaces/consul/pods/consul-1/log"
#define SILENT                                                                                                         \
	{                                                                                                              \
		.fault = FAULT_SILENCE                                                                                 \
	}
#define FAILED                                                                                                         \
	{                                                                                                              \
		.status = 500, .body = STATUS_FAILURE(500, "InternalError", "etcd is slow")                            \
	}
#define ROUTE(path_, answer_) ((struct apiserver_route){ .path = (path_), .answer = answer_ })

static struct run_result result;

static void end(void)
{
	run_result_release(&result);
}

TestSuite(incomplete, .fini = end);

static void run_with(struct apiserver_route route, const char *const *words)
{
	const struct apiserver_route routes[] = { route, { 0 } };
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);

	run_result_release(&result);
	cli_run_untimed(cluster_api(cluster), kubeconfig, route.answer.fault ? CLI_SKIPS_WAITS : CLI_WAITS, words,
	                &result);
}

Test(incomplete, an_explicit_timeout_extends_a_check_that_affects_the_verdict)
{
	run_with(ROUTE(LOGS, SILENT), RUN_ARGV("health"));
	cli_assert_verdict(&result, "UNKNOWN", 3);
	cli_assert_says(&result, "tolerates 1 failure · result incomplete");
	cli_assert_says(&result, "CON213 could not check elections and errors in the logs");
	cli_assert_contains(result.error_output, "idle clock: 15 s");
	run_with(ROUTE(LOGS, SILENT), RUN_ARGV("health", "--timeout=5m"));
	cli_assert_verdict(&result, "UNKNOWN", 3);
	cli_assert_contains(result.error_output, "idle clock: 300 s");
}

Test(incomplete, a_request_about_clients_is_optional_unless_clients_affect_the_exit_code)
{
	run_with(ROUTE("/apis/apps/v1/daemonsets", SILENT), RUN_ARGV("health", "--timeout=5m"));
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "Some checks were skipped");
	cli_assert_contains(result.error_output, "idle clock: 3 s");
	run_with(ROUTE("/apis/apps/v1/daemonsets", SILENT), RUN_ARGV("health", "--timeout=5m", "--fail-on=clients"));
	cli_assert_verdict(&result, "UNKNOWN", 3);
	cli_assert_contains(result.error_output, "idle clock: 300 s");
}

Test(incomplete, an_explicit_timeout_extends_a_required_request_of_another_command)
{
	run_with(ROUTE("*/statefulsets/consul", SILENT), RUN_ARGV("scale", "5", "--dry-run", "--timeout=5m"));
	cli_assert_exit(&result, 124);
	cli_assert_contains(result.error_output, "idle clock: 300 s");
}

Test(incomplete, json_tells_a_failure_from_a_missing_permission)
{
	static const char query[] = "jsonpath={.verdict} {.incomplete} {.notRead[*]['source','reason','canHide']}";

	run_with(ROUTE(LOGS, FAILED), RUN_ARGV("health", "-o", query));
	cli_assert_exit(&result, 3);
	cr_assert_str_eq(result.output, "UNKNOWN true logs failed degraded");
	run_with(ROUTE(LOGS, FORBIDDEN("no logs")), RUN_ARGV("health", "-o", query));
	cli_assert_exit(&result, 0);
	cr_assert_str_eq(result.output, "HEALTHY false logs denied degraded");
	run_with(ROUTE(LOGS, FAILED), RUN_ARGV("health", "-o", "json"));
	cli_assert_valid(&result, "json", SCHEMA);
}

Test(incomplete, monitoring_does_not_see_a_healthy_cluster)
{
	run_with(ROUTE(LOGS, FAILED), RUN_ARGV("health", "-o", "nagios"));
	cli_assert_exit(&result, 3);
	cli_assert_says(&result, "CONSUL UNKNOWN");
	cli_assert_says(&result, "result incomplete; CON213");
	run_with(ROUTE(LOGS, FAILED), RUN_ARGV("health", "-o", "openmetrics"));
	cli_assert_contains(result.output, "\"UNKNOWN\"} 1\n");
	cli_assert_contains(result.output, "\"HEALTHY\"} 0\n");
}

Test(incomplete, fail_on_critical_fails_only_if_a_critical_fault_could_be_hidden)
{
	run_with(ROUTE(LOGS, FAILED), RUN_ARGV("health", "--fail-on=critical"));
	cli_assert_verdict(&result, "UNKNOWN", 0);
	run_with(ROUTE("*/leases/*", FAILED), RUN_ARGV("health", "--fail-on=critical"));
	cli_assert_verdict(&result, "UNKNOWN", 3);
	cli_assert_says(&result, "could not check whether data was lost");
}

Test(incomplete, wait_gives_up_a_stuck_request_and_ends_with_a_complete_result)
{
	run_with((struct apiserver_route){ .path = LOGS, .answer = SILENT, .times = 1 },
	         RUN_ARGV("health", "--wait", "--timeout=5m"));
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "result incomplete");
	cli_assert_says(&result, "HEALTHY");
	cli_assert_contains(result.error_output, "idle clock: 16 s");
}
