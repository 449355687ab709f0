/* Requests and commands for several servers at once: each has its own result. */
#include <criterion/criterion.h>

#include "consul/agent/http.h"
#include "consul/agent/pod_command.h"
#include "unit/consul/tell_scene.h"
#include "util/clock.h"
#include "util/mem.h"

static struct scene scene;

static void start(void)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "consul-0", .path = "/a", .answer = { .body = "a of 0" } },
		{ .pod = "consul-0", .path = "/b", .answer = { .status = 500, .body = "b of 0" } },
		{ .pod = "consul-2", .path = "/a", .answer = { .body = "a of 2" } },
		{ 0 },
	};
	static const struct apiserver_exec execs[] = {
		{ .pod = "consul-0", .command = "sh -c script sh one", .answer = { .output = "out", .exit_code = 3 } },
		{ .pod = "consul-2", .answer = { .end = EXEC_FAILURE, .text = "executable file not found" } },
		{ 0 },
	};

	scene_start(&scene, NULL);
	scene_script(&scene, routes, execs);
}

static void stop(void)
{
	scene_stop(&scene);
}

TestSuite(many_servers, .init = start, .fini = stop, .timeout = 300);

static int64_t deadline(void)
{
	return clock_monotonic_ms() + TELL_LONG_MS;
}

Test(many_servers, calls_to_one_server_share_a_tunnel)
{
	const struct server *servers = scene.snapshot.servers;
	const struct server without_pod = { .name = (char[]){ "consul-7" } };
	struct agent_call calls[] = {
		{ .server = &servers[0], .path = "/a" },
		{ .server = &servers[0], .path = "/b" },
		{ .server = &servers[1] },
		{ .server = &without_pod, .path = "/a" },
		{ .server = &servers[2], .path = "/a" },
	};
	size_t before = apiserver_count(scene.api, "GET", "*/portforward");

	cr_assert_eq(agent_call_all(scene.client, NULL, calls, ARRAY_SIZE(calls), deadline(), &scene.err), 0);
	cr_expect_eq(apiserver_count(scene.api, "GET", "*/portforward"), before + 2);
	cr_expect_str_eq(buf_text(&calls[0].answer), "a of 0");
	cr_expect(calls[1].http_status == 500 && !err_is_set(&calls[1].err));
	cr_expect(calls[2].http_status == 0 && !err_is_set(&calls[2].err));
	cr_expect_str_eq(calls[3].err.message, "consul-7 has no pod");
	cr_expect_str_eq(buf_text(&calls[4].answer), "a of 2");
	agent_calls_release(calls, ARRAY_SIZE(calls));
}

Test(many_servers, each_command_has_its_own_result)
{
	struct pod_command commands[] = {
		pod_script(&scene.snapshot.servers[0], "script", "one", NULL),
		{ 0 },
		pod_script(&scene.snapshot.servers[2], "script", NULL),
	};

	commands[2].purpose = "this test";
	cr_assert_eq(pod_run_all(scene.client, commands, ARRAY_SIZE(commands), deadline(), &scene.err), 0);
	cr_expect(commands[0].exit_code == 3 && !err_is_set(&commands[0].err));
	cr_expect_str_eq(buf_text(&commands[0].output), "out");
	cr_expect_str_eq(commands[0].last_error, "no output");
	cr_expect_not(err_is_set(&commands[1].err));
	cr_expect_str_eq(commands[2].err.message,
	                 "pod consul-2: the container has no shell, which is required for this test");
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++)
		pod_command_release(&commands[i]);
}

static int refuse(void *context, const void *data, size_t length, struct err *err)
{
	(void)context;
	(void)data;
	(void)length;
	return err_set(err, ERR_FAILED, "cannot write: No such file or directory");
}

/* The container runtime has the same words for a missing shell. */
Test(many_servers, the_error_of_a_sink_is_not_blamed_on_the_pod)
{
	_cleanup_pod_command_ struct pod_command command =
	    pod_script(&scene.snapshot.servers[0], "script", "one", NULL);

	command.purpose = "this test";
	command.sink = refuse;
	cr_assert_eq(pod_run(scene.client, &command, deadline(), &scene.err), -1);
	cr_expect_str_eq(scene.err.message, "cannot write: No such file or directory");
}
