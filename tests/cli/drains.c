/* Tests the findings about budgets that block node drains, and about Kubernetes clusters with one node. */
#include "cli.h"

#include "scripted.h"
#include "support/installation.h"
#include "util/mem.h"

#define BUDGET(metadata, component, spec, pods)                                                                        \
	"{\"items\":[{\"metadata\":{\"name\":\"b\"" metadata "},\"status\":{\"expectedPods\":" #pods                   \
	"},\"spec\":{" spec ",\"selector\":{\"matchLabels\":{\"component\":\"" component "\"}}}}]}"
#define OF_CHART                                                                                                       \
	",\"labels\":{\"chart\":\"consul-helm\",\"app.kubernetes.io/"                                                  \
	"managed-by\":\"Helm\"},\"annotations\":{\"meta.helm.sh/release-name\":\"mesh\"}"

TestSuite(drains, .timeout = 300);

Test(drains, reports_only_the_budgets_of_the_installation_that_allow_no_eviction)
{
	static const struct scripted_workload workloads[] = {
		{ .name = "agents", .component = "client", .desired = 3 },
		{ .name = "injector", .component = "connect-injector", .desired = 2 },
		{ .name = "sync", .component = "sync-catalog", .desired = 1 },
		{ 0 },
	};
	static const struct {
		const char *budgets, *advice;
	} cases[] = {
		{ BUDGET(OF_CHART, "connect-injector", "\"maxUnavailable\":0", 2),
		  "set connectInject.disruptionBudget.minAvailable=1 in the values of Helm release mesh" },
		{ BUDGET("", "connect-injector", "\"minAvailable\":\"51%\"", 2), "patch poddisruptionbudget b " },
		{ BUDGET("", "sync-catalog", "\"minAvailable\":1", 0), "no eviction of deployment/sync" },
		{ BUDGET("", "sync-catalog", "\"minAvailable\":1", 2), NULL },
		{ BUDGET("", "connect-injector", "\"minAvailable\":1", 1), NULL },
		{ BUDGET("", "client", "\"maxUnavailable\":0", 3), NULL },
		{ BUDGET("", "database", "\"maxUnavailable\":0", 1), NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct apiserver_route routes[] = {
			{ .path = "*/poddisruptionbudgets", .answer.body = cases[i].budgets }, { 0 }
		};
		struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });
		struct installation_script script = { .workloads = workloads };
		_cleanup_result_ struct run_result result = { 0 };

		installation_add(cluster, &script);
		cli_run_on(cluster, RUN_ARGV("health", "-o", "wide"), &result);
		cli_assert_verdict(&result, "HEALTHY", 0);
		cr_expect_eq(cli_says(&result, "CON505"), cases[i].advice != NULL, "case %zu: %s", i, result.output);
		if (cases[i].advice)
			cli_assert_says(&result, cases[i].advice);
		cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/api/v1/nodes"), 0);
		cluster_stop(cluster);
	}
}

/* Helm's encoding (gzip, then base64 twice) of a release of the chart consul 1.4.0 with the StatefulSet m-server. */
static const char releases[] =
    "{\"items\":[{\"metadata\":{\"name\":\"v1\"},\"data\":{\"release\":"
    "\"SDRzSUFBQUFBQUFDQXpYTVFRcUVNQXlGNGF1VXQrNkl3cXh5RFU4UU5HSVpHNkdOc3ltNXUzWGg3dkhEK3hxV25ZdUJHcklZcjJ6OGJPVXNJQ3lu"
    "MXV0QXhGOUtUYWYyTkEzZllZUjdSR1pObTlUK1Jmc2xYU25NeGliYmRjeGlNYndjaGZab0ZQS25TdW1RTy93R3lVMVNabmNBQUFBPQ==\"}}]}";

Test(drains, reads_the_release_of_healthy_servers_only_to_print_a_helm_command)
{
	static const struct cluster_server servers[] = { { .node = "n" }, { .node = "n" }, { .node = "o" } };
	static const char metadata[] = "{\"labels\":{\"chart\":\"consul-helm\"},\"annotations\":{\"meta.helm.sh/"
	                               "release-name\":\"mesh\",\"meta.helm.sh/"
	                               "release-namespace\":\"helm\"},\"managedFields\":[{\"manager\":\"helm\","
	                               "\"fieldsV1\":{\"f:spec\":{\"f:replicas\":{}}}}]}";

	for (int blocks = 0; blocks <= 1; blocks++) {
		const struct apiserver_route routes[] = {
			{ .path = "*/helm/secrets", .answer.body = releases },
			{ .path = "*/poddisruptionbudgets",
			  .answer.body = blocks ? BUDGET(OF_CHART, "server", "\"maxUnavailable\":0", 3)
			                        : BUDGET(OF_CHART, "server", "\"maxUnavailable\":1", 3) },
			{ 0 },
		};
		struct cluster *cluster = cluster_start(&(struct cluster_options){
		    .set = "m-server", .metadata = metadata, .servers = servers, .count = 3, .api.routes = routes });
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_on(cluster, RUN_ARGV("health", "--name=m-server", "-o", "json"), &result);
		cli_assert_exit(&result, 0);
		cli_assert_says(&result,
		                blocks ? "--version 1.4.0 --reuse-values --set server.disruptionBudget.maxUnavailable=1"
		                       : "CON503");
		/* The first request only lists the metadata of the revisions. */
		cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "*/helm/secrets"), 1 + (size_t)blocks);
		cluster_stop(cluster);
	}
}

Test(drains, warns_about_a_shared_node_unless_it_is_known_to_be_the_only_one)
{
	static const struct cluster_server servers[] = { { .node = "n" }, { .node = "n" }, { .node = "n" } };
	static const struct http_answer nodes[] = {
		{ .body = "{\"items\":[{}]}" },
		{ .body = "{\"items\":[{},{}]}" },
		FORBIDDEN("nodes is forbidden"),
	};

	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
		const struct apiserver_route routes[] = { { .path = "/api/v1/nodes", .answer = nodes[i] }, { 0 } };
		struct cluster *cluster =
		    cluster_start(&(struct cluster_options){ .servers = servers, .count = 3, .api.routes = routes });
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_on(cluster, RUN_ARGV("health"), &result);
		cli_assert_verdict(&result, "HEALTHY", 0);
		cr_expect_eq(cli_says(&result, "CON503"), i > 0, "case %zu: %s", i, result.output);
		cluster_stop(cluster);
	}
}
