/* `logs`: the logs of all servers, or why there is none. */
#include "cli.h"

#include <signal.h>
#include <string.h>

#include "scripted.h"
#include "util/mem.h"

#define LOG(pod) "/api/v1/namespaces/consul/pods/" pod "/log"
#define NO_LOGS                                                                                                        \
	"pods \\\"consul-0\\\" is forbidden: User \\\"jane\\\" cannot get resource \\\"pods/log\\\" in API group "     \
	"\\\"\\\""

Test(logs, without_the_right_to_read_them_it_fails)
{
	static const struct apiserver_route routes[] = { { .path = LOG("*"), .answer = FORBIDDEN(NO_LOGS) }, { 0 } };
	static const char *const commands[][3] = { { "logs" }, { "logs", "--follow" } };

	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		struct cluster_options options = { .count = 3, .api.routes = routes };
		_cleanup_result_ struct run_result result = { 0 };

		cli_run_with(&options, commands[i], &result);
		cli_assert_error(&result, 1, "Error from server (Forbidden): pods \"consul-0\" is forbidden");
	}
}

Test(logs, one_that_cannot_be_read_does_not_hide_the_others)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG("consul-1"),
		  .answer = { .content_type = "text/plain", .body = "2026-01-02T03:04:05Z hello\n" } },
		{ .path = LOG("*"), .answer = FORBIDDEN(NO_LOGS) },
		{ 0 },
	};
	struct cluster_options options = { .count = 3, .api.routes = routes };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&options, RUN_ARGV("logs"), &result);
	cli_assert_exit(&result, 0);
	cr_assert(strstr(result.output, "consul-1 ") && strstr(result.output, "hello"), "%s", result.output);
	cli_assert_contains(result.error_output, "consul-2: pods ");
}

/* consul-0 has an old line, and consul-1 none. */
Test(logs, follow_with_tail_0_prints_only_new_lines)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG("*"), .query = "tailLines=0", .answer = { .body = "" } },
		{ .path = LOG("consul-0"),
		  .query = "tailLines=1",
		  .answer = { .body = "2026-01-02T03:04:05.1Z old\n" } },
		{ .path = LOG("consul-0"),
		  .query = "sinceTime=2026-01-02T03%3A04%3A05Z",
		  .answer = { .body = "2026-01-02T03:04:05.1Z old\n2026-01-02T03:04:05.2Z new\n" } },
		{ .path = LOG("consul-1"),
		  .query = "sinceTime=",
		  .answer = { .body = "2026-01-02T03:04:06Z first\n" } },
		{ .path = LOG("*"), .answer = { .body = "" } },
		{ 0 },
	};
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 2, .api.routes = routes });
	struct running *running =
	    cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("logs", "-f", "--tail", "0") });
	_cleanup_result_ struct run_result result = { 0 };

	cr_expect(run_wait_output(running, "first\n", 1, PATIENCE_LONG_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	cr_assert_str_eq(result.output, "consul-0 new\nconsul-1 first\n");
}
