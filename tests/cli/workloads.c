/* Clusters whose servers are not all in one StatefulSet: how they are judged, and what is done with them. */
#include "cli.h"

#include "util/mem.h"

/* ------------------------------------------------------------------------- one StatefulSet for each zone */

static const struct cluster_options zones = { .set = "registry", .count = 3, .one_set_each = true, .no_budget = true };

Test(workloads, voters_of_all_zones_count)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&zones, RUN_ARGV("health", "--name", "registry-a", "-o", "wide"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "registry-a (registry-a-0), registry-b (registry-b-0) and registry-c (registry-c-0)");
}

Test(workloads, zones_are_in_the_report)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&zones, RUN_ARGV("health", "--name", "registry-b", "-o", "json"), &result);
	cli_assert_valid(&result, "json", "src/consul/health/health.schema.json");
	cr_expect(strstr(result.output, "\"workload\": \"registry-a\""), "%s", result.output);
}

Test(workloads, scale_looks_after_the_whole_cluster)
{
	struct cluster_options options = zones;
	_cleanup_result_ struct run_result result = { 0 };

	options.min_quorum = 2;
	cli_run_with(&options, RUN_ARGV("scale", "1", "--name", "registry-a", "--force", "--dry-run"), &result);
	cr_expect_eq(result.exit_code, 0);
	cli_assert_says(&result, "registry-a has 1 server, and it is voting: nothing to do");
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("scale", "3", "--name", "registry-a", "--dry-run"), &result);
	cr_expect_eq(result.exit_code, 0);
	cli_assert_says(&result, "4 -> 5");
}

Test(workloads, zones_scaled_to_0_are_scaled_up_again)
{
	/* What is in the data directory of registry-a-0. */
	static const struct apiserver_exec execs[] = {
		{ .pod = "registry-a-0",
		  .command = "sh -c cd *node-id*",
		  .answer = { .output = "node-id 5d3e4a62-66fb-3971-84a9-000000000000\nraft yes\nkib 68\n"
		                        "writable yes\npeers no\nend\n" } },
		{ 0 },
	};
	static const struct cluster_server servers[] = { { .leader = NO_LEADER },
		                                         { .scaled_away = true },
		                                         { .scaled_away = true } };
	struct cluster_options options = zones;
	_cleanup_result_ struct run_result result = { 0 };

	options.servers = servers;
	options.leader = NO_LEADER;
	options.api.execs = execs;
	cli_run_with(&options, RUN_ARGV("health", "--name", "registry-a"), &result);
	cli_assert_verdict(&result, "CRITICAL", 2);
	cli_assert_says(&result, "kubectl scale statefulset/registry-b --replicas=1 -n consul && kubectl scale "
	                         "statefulset/registry-c --replicas=1 -n consul");
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("recover", "--name", "registry-a"), &result);
	cr_expect_eq(result.exit_code, 4);
	cli_assert_says(&result, "kubectl scale statefulset/registry-b --replicas=1 -n consul && kubectl scale "
	                         "statefulset/registry-c --replicas=1 -n consul");
}

/* ------------------------------------------------------------------------------- Deployments and DaemonSets */

static const struct cluster_options deployment = {
	.set = "registry", .count = 3, .workload = "Deployment", .no_budget = true
};

Test(workloads, a_deployment_is_judged)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&deployment, RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "the servers run in Deployment registry, not in a StatefulSet");
	cli_assert_says(&result, "kubectl consul explain move");
	cli_assert_says(&result, "Using Deployment \"registry\"");
	run_result_release(&result);
	cli_run_with(&deployment, RUN_ARGV("health", "--name", "registry", "-o", "name"), &result);
	cr_expect_str_eq(result.output, "deployment.apps/registry\n");
}

/* Without --name, these commands would select a StatefulSet that is deployed beside the Deployment later. */
Test(workloads, printed_commands_name_a_deployment_that_has_the_default_name)
{
	struct cluster_options options = deployment;
	_cleanup_result_ struct run_result result = { 0 };

	options.set = "consul";
	options.replicas = 4;
	cli_run_with(&options, RUN_ARGV("health", "-o", "json"), &result);
	cli_assert_valid(&result, "json", "src/consul/health/health.schema.json");
	cr_expect(
	    strstr(result.output, "\"permanentCommand\": \"kubectl consul deploy -n consul --name consul-cluster "),
	    "%s", result.output);
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("health"), &result);
	cli_assert_says(&result, "-n consul --name consul consul.snap");
}

Test(workloads, a_daemonset_is_judged)
{
	struct cluster_options options = deployment;
	_cleanup_result_ struct run_result result = { 0 };

	options.workload = "DaemonSet";
	cli_run_with(&options, RUN_ARGV("health", "-o", "json"), &result);
	cr_expect_eq(result.exit_code, 0);
	cli_assert_valid(&result, "json", "src/consul/health/health.schema.json");
	cr_expect(strstr(result.output, "\"kind\": \"DaemonSet\""), "%s", result.output);
}

Test(workloads, pods_that_a_deployment_lacks_are_counted)
{
	struct cluster_options options = deployment;
	_cleanup_result_ struct run_result result = { 0 };

	options.replicas = 4;
	cli_run_with(&options, RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "Deployment registry has 3 of 4 pods");
	cli_assert_says(&result, "kubectl describe deployment registry -n consul");
}

/* What replaced it has another name: only force-leave makes the others forget it. */
Test(workloads, a_server_that_was_replaced_is_forgotten_by_force_leave)
{
	static const struct cluster_server servers[] = {
		{ 0 }, { 0 }, { 0 }, { .name = "registry-gone", .no_pod = true, .member = 'f', .peer = '-' }
	};
	struct cluster_options options = deployment;
	_cleanup_result_ struct run_result result = { 0 };

	options.servers = servers;
	options.count = 4;
	options.replicas = 3;
	cli_run_with(&options, RUN_ARGV("health"), &result);
	cli_assert_says(&result, "-c consul -- consul force-leave registry-gone");
}

Test(workloads, what_changes_a_cluster_says_what_to_do_instead)
{
	const char *const *const commands[] = { RUN_ARGV("scale", "5"), RUN_ARGV("reap"), RUN_ARGV("failover"),
		                                RUN_ARGV("recover") };

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_with(&deployment, commands[i], &result);
		cli_assert_error(&result, 1, "error: Deployment \"registry\" runs the Consul servers in namespace");
		cli_assert_says(&result, "kubectl consul explain move");
		cr_expect_not(cli_says(&result, "consul deploy"));
	}
}

Test(workloads, a_wrong_name_lists_the_existing_ones)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&deployment, RUN_ARGV("health", "--name", "consul"), &result);
	cli_assert_error(&result, 1, "error: no workload named \"consul\" runs Consul servers in namespace \"consul\"");
	cli_assert_says(&result, "Deployment registry");
	cr_expect_not(cli_says(&result, "consul deploy"));
}

Test(workloads, zones_are_found_without_a_name)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&zones, RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "Using StatefulSet \"registry-a\" and the other workloads");
	run_result_release(&result);
	cli_run_with(&zones, RUN_ARGV("scale", "3"), &result);
	cli_assert_error(&result, 1, "error: several StatefulSets in namespace \"consul\" run Consul servers");
}

Test(workloads, deployments_of_one_cluster_are_judged_together)
{
	struct cluster_options options = deployment;
	_cleanup_result_ struct run_result result = { 0 };

	options.one_set_each = true;
	cli_run_with(&options, RUN_ARGV("health", "--name", "registry-b", "-o", "wide"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "across 3 workloads: Deployment registry-b (registry-b-");
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("health"), &result);
	cli_assert_error(&result, 1, "error: no workload named \"consul\" runs Consul servers in namespace \"consul\"");
	cli_assert_says(&result, "Deployment registry-a, Deployment registry-b and Deployment registry-c");
}
