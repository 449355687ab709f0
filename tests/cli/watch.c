/* --watch, --wait, Ctrl-C and the terminal: what happens over time. */
#include "cli.h"

#include <signal.h>
#include <string.h>

#include "scripted.h"
#include "util/mem.h"

Test(watch, every_change_is_shown_until_ctrl_c)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct running *running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--watch") });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "HEALTHY", 1, PATIENCE_LONG_MS));
	cluster_set_server(cluster, 1, &down);
	cr_assert(run_wait_output(running, "DEGRADED", 1, PATIENCE_LONG_MS));
	cluster_set_server(cluster, 1, &well);
	cr_assert(run_wait_output(running, "HEALTHY", 2, PATIENCE_LONG_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
}

Test(watch, wait_ends_when_it_is_healthy)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct running *running;
	_cleanup_result_ struct run_result result = { 0 };

	cluster_set_server(cluster, 2, &down);
	running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--wait", "--timeout", "60s") });
	cr_assert(run_wait_output(running, "DEGRADED", 1, PATIENCE_LONG_MS));
	cluster_set_server(cluster, 2, &well);
	run_finish(running, &result);
	cli_assert_exit(&result, 0);
	cr_assert(strstr(result.output, "HEALTHY"));
}

Test(watch, wait_gives_up_at_the_time_out)
{
	static const struct cluster_server servers[] = { { 0 }, { .agent = AGENT_DOWN }, { 0 } };
	struct cluster_options options = { .servers = servers, .count = 3 };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("health", "--wait", "--timeout", "2s"), &result);
	cli_assert_exit(&result, 124);
	cli_assert_contains(result.error_output, "timed out");
}

Test(watch, ctrl_c_ends_an_observation_that_hangs)
{
	static const struct cluster_server servers[] = { { 0 }, { .agent = AGENT_HANGS }, { 0 } };
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .servers = servers, .count = 3 });
	struct running *running =
	    cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--timeout", "60s") });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(apiserver_wait(cluster_api(cluster), "GET", "*/portforward", 3, PATIENCE_LONG_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
}

Test(watch, a_terminal_gets_colours_unless_it_does_not_want_them)
{
	static const char *const no_color[] = { "NO_COLOR=1", NULL };
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_free_ char *kubeconfig = cluster_kubeconfig(cluster);
	struct run_options options = { .argv = RUN_ARGV("health"), .kubeconfig = kubeconfig, .terminal = true };
	_cleanup_result_ struct run_result result = { 0 };

	run_program(&options, &result);
	cli_assert_exit(&result, 0);
	cr_assert(strstr(result.output, "HEALTHY") && strstr(result.output, "\x1b["), "%s", result.output);
	run_result_release(&result);
	options.environment = no_color;
	run_program(&options, &result);
	cli_assert_exit(&result, 0);
	cr_assert_not(strstr(result.output, "\x1b["), "%s", result.output);
}

Test(watch, a_terminal_that_watches_is_left_in_order)
{
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	struct running *running =
	    cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--watch"), .terminal = true });
	_cleanup_result_ struct run_result result = { 0 };

	cr_assert(run_wait_output(running, "HEALTHY", 1, PATIENCE_LONG_MS));
	run_type(running, "\x03");
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	/* A cursor that was hidden is shown again. */
	cr_assert(!strstr(result.output, "\x1b[?25l") || strstr(result.output, "\x1b[?25h"), "%s", result.output);
}
