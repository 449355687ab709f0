/* A cluster with a leader that is broken all the same: the real program reads the signals, and prints them in every
 * format. */
#include "cli.h"

#define SCHEMA  "src/consul/health/health.schema.json"
#define NO_ROOM "[ERROR] agent.server.raft: failed to append to logs: error=\"raft.db: no space left on device\""

static const struct cluster_server stalled[] = { { .uncommitted = 3 }, { .says = NO_ROOM }, { .volume_percent = 100 } };

Test(health_signals, writes_that_do_not_commit_are_critical_with_the_full_volumes)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = stalled, .count = 3 }, RUN_ARGV("health", "-o", "json"),
	             &result);
	cli_assert_exit(&result, 2);
	cli_assert_valid(&result, "json", SCHEMA);
	cli_assert_says(&result, "\"writesCommit\": false");
	cli_assert_says(&result, "the data volumes of consul-1 and consul-2 are full");
	cli_assert_says(&result, "kubectl patch pvc data-consul-1 data-consul-2 -n consul");
}

Test(health_signals, the_start_of_a_server_is_left_out_of_its_log)
{
	static const struct cluster_server servers[] = { { 0 }, { .restarts = 1, .restarted_s = 60 }, { 0 } };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = servers, .count = 3 }, RUN_ARGV("health", "-v", "6"),
	             &result);
	cli_assert_says(&result, "consul-0/log?timestamps=true&sinceSeconds=300&");
	cli_assert_says(&result, "consul-1/log?timestamps=true&sinceTime=");
}

Test(health_signals, a_timeout_that_ends_the_watch_of_the_commits_is_no_verdict)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = stalled, .count = 3 }, RUN_ARGV("health", "--timeout", "2s"),
	             &result);
	cli_assert_exit(&result, 124);
	cr_assert_str_empty(result.output);
}

Test(health_signals, room_is_read_only_when_asked_for)
{
	static const struct cluster_server servers[] = { { .volume_percent = 93 }, { 0 }, { 0 } };
	const struct cluster_options options = { .servers = servers, .count = 3 };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("health"), &result);
	cr_assert(!cli_says(&result, "CON131"));
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("health", "--deep"), &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "the data volume of consul-0 is 93 % full");
	run_result_release(&result);
	cli_run_with(&options, RUN_ARGV("health", "-o", "openmetrics"), &result);
	cli_assert_valid(&result, "openmetrics", NULL);
	cli_assert_says(&result, "consul_server_volume_used_bytes");
}

Test(health_signals, what_cannot_be_read_is_listed_and_changes_no_verdict)
{
	static const struct cluster_server servers[] = { { .way = WAY_TUNNEL },
		                                         { .way = WAY_TUNNEL },
		                                         { .way = WAY_TUNNEL } };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = servers, .count = 3 }, RUN_ARGV("health", "-o", "wide"),
	             &result);
	cli_assert_verdict(&result, "HEALTHY", 0);
	cli_assert_says(&result, "not checked: volume and memory usage (no permission to exec into the pods)");
}

Test(health_signals, repeated_elections_degrade_a_cluster_that_has_a_leader)
{
	static const struct cluster_server servers[] = { { 0 },
		                                         { .says = "[INFO]  agent.server: New leader elected" },
		                                         { 0 } };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = servers, .count = 3 }, RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "DEGRADED", 3);
	cli_assert_says(&result, "6 elections in");
}

Test(health_signals, without_a_token_leader_and_voters_are_known)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .acl_token = "secret", .leader = 2 }, RUN_ARGV("health"),
	             &result);
	cli_assert_verdict(&result, "UNKNOWN", 3);
	cli_assert_says(&result, "leader consul-1");
	cli_assert_says(&result, "3/3 voters");
	cli_assert_says(&result, "result incomplete");
	cli_assert_says(&result, "warning CON204");
	cli_assert_says(&result, "operator = \"read\"");
	run_result_release(&result);
	cli_run_with(&(struct cluster_options){ .count = 3, .acl_token = "secret", .leader = NO_LEADER },
	             RUN_ARGV("health"), &result);
	cli_assert_verdict(&result, "CRITICAL", 2);
	cli_assert_says(&result, "no server knows of a leader");
}
