/* The command that is printed for resuming after a failure. */
#include "cli.h"

#include "support/cluster_changes.h"

TestSuite(resume, .timeout = 300);

/* Runs a command whose requests to the forbidden paths are denied. */
static void run_denied(const char *forbidden, const char *const *words, struct run_result *ret_result)
{
	struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_changes_ struct cluster_changes changes = { .cluster = cluster, .refuse = forbidden };

	cluster_changes_begin(&changes);
	cli_run_on(cluster, words, ret_result);
	cr_expect_eq(ret_result->exit_code, 1, "%s", ret_result->error_output);
}

Test(resume, restart_replaces_an_age_with_the_time_of_the_first_run)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_denied("*/leases*", RUN_ARGV("restart", "--older-than=1s", "consul-1", "--skip-preflight", "-y"), &result);
	cli_assert_says(&result, "kubectl consul restart consul-1 --skip-preflight --yes --older-than 20");
	cr_expect_not(cli_says(&result, "--older-than 1s"));
}
