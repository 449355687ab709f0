/* consul/remains: what its script finds in real directories, and which servers' logs are read. */
#include "consul/observe/diagnostics/data_dir.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <criterion/criterion.h>

#include "unit/consul/shell_scene.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/str.h"

#define ID       "5d3e4a62-66fb-3971-84a9-13695985d245"
#define LOG_PATH "/api/v1/namespaces/ns/pods/consul-1/log"
#define WHOLE    "node-id " ID "\nraft yes\nkib 68\nwritable yes\npeers no\nend\n"

/* -------------------------------------------------------------------------------------- directories */

static struct shell_scene scene;
static struct data_dir seen[3];

static void set_up(void)
{
	shell_scene_start(&scene);
	for (size_t i = 0; i < 3; i++) {
		struct self *self = &scene.reality.seen.servers[i].view.self;

		replace_string(&self->data_dir, xstrdup(scene.data_dir));
		seen[i] = (struct data_dir)DATA_DIR_INIT;
	}
}

static void tear_down(void)
{
	for (size_t i = 0; i < 3; i++)
		data_dir_release(&seen[i]);
	shell_scene_stop(&scene);
}

TestSuite(data_dir_read, .init = set_up, .fini = tear_down, .timeout = 300);

static void look(void)
{
	struct reality *reality = &scene.reality;

	for (size_t i = 0; i < 3; i++)
		data_dir_release(&seen[i]);
	cr_assert_eq(reality->world.inspect(reality->world.context, &reality->seen, seen, &reality->err), 0, "%s",
	             reality->err.message);
}

static void expect_known(bool has_raft, bool writable, bool peers_waiting, const char *node_id)
{
	for (size_t i = 0; i < 3; i++) {
		cr_assert(seen[i].known, "%s: %s", scene.shell, seen[i].err.message);
		cr_expect_eq(seen[i].has_raft, has_raft, "%s", scene.shell);
		cr_expect_eq(seen[i].writable, writable, "%s", scene.shell);
		cr_expect_eq(seen[i].peers_waiting, peers_waiting, "%s", scene.shell);
		cr_expect(str_equal(seen[i].node_id, node_id), "%s", scene.shell);
		cr_expect_str_eq(seen[i].path, scene.data_dir);
		cr_expect_eq(seen[i].startup_error, STARTUP_FINE);
	}
}

Test(data_dir_read, every_shell_runs_the_script)
{
	enum { SEGMENT_BYTES = 256 * 1024 };
	_cleanup_free_ char *segment = memset(xcalloc(SEGMENT_BYTES + 1, 1), 'x', SEGMENT_BYTES);
	uint64_t before;

	shell_scene_run_scripts(&scene);
	for (size_t i = 0; shell_scene_shells[i]; i++) {
		_cleanup_free_ char *raft = xasprintf("%s/raft", scene.data_dir);
		_cleanup_free_ char *away = xasprintf("%s/away-%zu", scene.directory, i);

		if (access(shell_scene_shells[i], X_OK) < 0)
			continue;
		scene.shell = shell_scene_shells[i];
		shell_scene_write(&scene, "data/node-id", "");
		look();
		expect_known(false, false, false, NULL);

		shell_scene_mkdir(&scene, "data/raft");
		shell_scene_write(&scene, "data/raft/raft.db", "");
		shell_scene_mkdir(&scene, "data/raft/snapshots");
		shell_scene_mkdir(&scene, "data/raft/snapshots/2-17-1.tmp");
		shell_scene_write(&scene, "data/raft/snapshots/2-17-1.tmp/state.bin", "half");
		shell_scene_write(&scene, "data/node-id", ID); /* Consul writes no newline */
		look();
		expect_known(false, true, false, ID);
		cr_expect_gt(seen[0].raft_bytes, 0);

		shell_scene_write(&scene, "data/raft/peers.json", "[]");
		shell_scene_mkdir(&scene, "data/raft/snapshots/2-17-1");
		shell_scene_write(&scene, "data/raft/snapshots/2-17-1/state.bin", "whole");
		look();
		expect_known(true, true, true, ID);

		shell_scene_write(&scene, "data/raft/snapshots/2-17-1/state.bin", "");
		shell_scene_write(&scene, "data/raft/raft.db", "something");
		look();
		expect_known(true, true, true, ID);

		before = seen[0].raft_bytes;
		shell_scene_mkdir(&scene, "data/raft/wal");
		shell_scene_write(&scene, "data/raft/wal/01.wal", segment);
		shell_scene_write(&scene, "data/raft/wal/02.wal", segment);
		look();
		cr_expect_eq((seen[0].raft_bytes - before) / SEGMENT_BYTES, 1, "all segments but the open one count");
		cr_assert_eq(rename(raft, away), 0);
	}
}

/* To a shell it has no files then: not to be taken for one without data. */
Test(data_dir_read, a_directory_without_permission_is_unknown)
{
	shell_scene_run_scripts(&scene);
	shell_scene_write(&scene, "data/raft", "nobody may go into a file");
	look();
	cr_expect_not(seen[0].known);
	cr_expect_eq(seen[0].err.kind, ERR_FORBIDDEN);
	cr_expect(strstr(seen[0].err.message, "/data/raft cannot be read"), "%s", seen[0].err.message);
	replace_string(&scene.reality.seen.servers[1].view.self.data_dir, xstrdup("/nowhere"));
	look();
	cr_expect_not(seen[1].known);
	cr_expect_eq(seen[1].err.kind, ERR_NOT_FOUND);
	cr_expect(strstr(seen[1].err.message, "pod consul-1: the data directory /nowhere cannot be read: "), "%s",
	          seen[1].err.message);
}

Test(data_dir_read, escapes_the_output_of_exec)
{
	static const struct apiserver_exec rows[] = {
		{ .pod = "consul-0", .answer = { .output = WHOLE "more\n" } },
		{ .pod = "consul-1", .answer = { .end = EXEC_CLOSE, .output = WHOLE } },
		{ .pod = "consul-2",
		  .answer = { .end = EXEC_FAILURE, .text = "exec: \\\"sh\\\": executable file not found in $PATH" } },
		{ 0 },
	};

	apiserver_add(scene.reality.server, NULL, rows, NULL);
	look();
	for (size_t i = 0; i < 3; i++)
		cr_expect_not(seen[i].known);
	cr_expect_eq(seen[0].err.kind, ERR_PROTOCOL);
	cr_expect(str_starts_with(seen[0].err.message, "pod consul-0: "), "%s", seen[0].err.message);
	cr_expect_eq(seen[1].err.kind, ERR_PROTOCOL, "a connection that was cut tells nothing");
	cr_expect(strstr(seen[2].err.message, "no shell"), "%s", seen[2].err.message);
	cr_expect(strstr(seen[2].err.hint, "kubectl debug"), "%s", seen[2].err.hint);
}

/* ----------------------------------------------------------------------------- those that do not run */

static const struct apiserver_exec answers[] = { { .pod = "*", .answer = { .output = WHOLE } }, { 0 } };

/* consul-1's container has ended, and waits or has not been started again yet. */
static void end_container(bool waits)
{
	struct server *server = &scene.reality.seen.servers[1];
	struct kube_container *container = &server->pod.containers[0];

	container->running = false;
	container->was_terminated = true;
	replace_string(waits ? &container->waiting_reason : &container->terminated_reason,
	               xstrdup(waits ? "CrashLoopBackOff" : "Error"));
	agent_view_release(&server->view);
	server->view = (struct agent_view)AGENT_VIEW_INIT;
	apiserver_add(scene.reality.server, NULL, answers, NULL);
}

#define TEXT(body_)                                                                                                    \
	{                                                                                                              \
		.content_type = "text/plain", .body = (body_)                                                          \
	}

Test(data_dir_read, a_waiting_container_has_a_previous_log)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG_PATH,
		  .query = "previous=true",
		  .answer = TEXT("[ERROR] agent: error=\"Failed to start Raft: invalid database\"\n") },
		{ 0 },
	};
	const struct apiserver_request *request;

	end_container(true);
	apiserver_add(scene.reality.server, routes, NULL, NULL);
	look();
	cr_expect(seen[0].known && !seen[1].known && seen[2].known);
	cr_expect_eq(seen[1].startup_error, STARTUP_CORRUPT);
	cr_expect_str_eq(seen[1].exit_message, "Failed to start Raft: invalid database");
	cr_expect_str_eq(seen[1].path, "/consul/data");
	cr_expect(strstr(seen[1].err.message, "container consul is not running (CrashLoopBackOff)"), "%s",
	          seen[1].err.message);
	cr_expect_null(seen[1].err.hint);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*/log"), 1);
	request = apiserver_find(scene.reality.server, "GET", "*/log", 0);
	cr_expect_str_eq(request->query, "tailLines=400&previous=true&container=consul");
}

/* The log before it would be of the run before. */
Test(data_dir_read, a_container_that_has_just_ended_has_a_log)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG_PATH, .query = "previous=true", .answer = TEXT("SIGQUIT: quit\n") },
		{ .path = LOG_PATH, .answer = TEXT("[ERROR] recovery failed to parse peers.json: EOF\n") },
		{ 0 },
	};

	end_container(false);
	apiserver_add(scene.reality.server, routes, NULL, NULL);
	look();
	cr_expect_eq(seen[1].startup_error, STARTUP_BAD_PEERS);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*/log"), 1);
}

Test(data_dir_read, reads_the_other_log_if_one_is_gone)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG_PATH,
		  .query = "previous=true",
		  .answer = { .status = 400,
		              .body = STATUS_FAILURE(400, "BadRequest",
		                                     "previous terminated container \\\"consul\\\" not found") } },
		{ .path = LOG_PATH, .answer = TEXT("[ERROR] agent: no\n") },
		{ 0 },
	};

	end_container(true);
	apiserver_add(scene.reality.server, routes, NULL, NULL);
	look();
	cr_expect_eq(seen[1].startup_error, STARTUP_OTHER);
	cr_expect_str_eq(seen[1].exit_message, "agent: no");
}

Test(data_dir_read, reports_a_log_that_cannot_be_read)
{
	static const struct apiserver_route absent[] = {
		{ .path = LOG_PATH, .answer = { .status = 400, .body = STATUS_FAILURE(400, "BadRequest", "gone") } },
		{ 0 },
	};
	static const struct apiserver_route forbidden[] = {
		{ .path = LOG_PATH, .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") } },
		{ 0 },
	};

	end_container(true);
	apiserver_add(scene.reality.server, absent, NULL, NULL);
	look();
	cr_expect_eq(seen[1].startup_error, STARTUP_FINE);
	cr_expect(strstr(seen[1].err.hint, "its log cannot be read either: "), "%s", seen[1].err.hint);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*/log"), 2);
	apiserver_add(scene.reality.server, forbidden, NULL, NULL);
	look();
	cr_expect(strstr(seen[1].err.hint, "\"pods/log\""), "%s", seen[1].err.hint);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*/log"), 3, "the right is missing for both");
}

Test(data_dir_read, a_container_that_never_ran_has_no_log)
{
	struct kube_container *container = &scene.reality.seen.servers[1].pod.containers[0];

	end_container(true);
	container->was_terminated = false;
	replace_string(&container->waiting_reason, xstrdup("ContainerCreating"));
	look();
	cr_expect(strstr(seen[1].err.message, "is not running (ContainerCreating)"), "%s", seen[1].err.message);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*/log"), 0);
}

/* Refusing to rejoin takes it a minute; whatever else it complains of may be nothing. */
Test(data_dir_read, reads_the_log_of_a_silent_server)
{
	static const struct apiserver_route too_old[] = {
		{ .path = LOG_PATH,
		  .answer = TEXT("[ERROR] agent: startup error: error=\"refusing to rejoin cluster because it is more "
		                 "than server_rejoin_age_max (168h0m0s)\"\n") },
		{ 0 },
	};
	static const struct apiserver_route other[] = { { .path = LOG_PATH, .answer = TEXT("[ERROR] oh\n") }, { 0 } };
	static const struct apiserver_route forbidden[] = {
		{ .path = LOG_PATH, .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") } },
		{ 0 },
	};
	struct server *server = &scene.reality.seen.servers[1];

	agent_view_release(&server->view);
	server->view = (struct agent_view)AGENT_VIEW_INIT;
	apiserver_add(scene.reality.server, too_old, answers, NULL);
	look();
	cr_expect(seen[1].known);
	cr_expect_eq(seen[1].startup_error, STARTUP_TOO_OLD);
	apiserver_add(scene.reality.server, other, NULL, NULL);
	look();
	cr_expect(seen[1].known);
	cr_expect_eq(seen[1].startup_error, STARTUP_FINE);
	cr_expect_null(seen[1].exit_message);
	apiserver_add(scene.reality.server, forbidden, NULL, NULL);
	look();
	cr_expect(seen[1].known);
	cr_expect_not(err_is_set(&seen[1].err));
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "*consul-0/log"), 0, "those that answer are not");
}

Test(data_dir_read, places_without_a_pod_or_container_are_unknown)
{
	struct server *servers = scene.reality.seen.servers;

	apiserver_add(scene.reality.server, NULL, answers, NULL);
	servers[0].has_pod = false;
	servers[1].container = NULL;
	look();
	cr_expect_eq(seen[0].err.kind, ERR_NOT_FOUND);
	cr_expect_str_eq(seen[0].err.message, "there is no pod consul-0");
	cr_expect_eq(seen[1].err.kind, ERR_NOT_FOUND);
	cr_expect(seen[2].known);
	cr_expect_eq(apiserver_request_total(scene.reality.server), 1);
}

/* ---------------------------------------------------------------------------------- only why they ended */

Test(data_dir_read, only_logs_of_servers_that_ended_are_read)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG_PATH,
		  .query = "previous=true",
		  .answer = TEXT("[ERROR] error=\"Unrecognized msg type 31\"\n") },
		{ 0 },
	};
	_cleanup_err_ struct err err = ERR_INIT;
	struct cluster_state *seen_by = &scene.reality.seen;

	apiserver_add(scene.reality.server, routes, NULL, NULL);
	cr_assert_eq(data_dir_read_exits(scene.reality.client, seen_by, clock_monotonic_ms() + 10000, &err), 0);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "/api/*"), 0, "all run");
	end_container(true);
	cr_assert_eq(data_dir_read_exits(scene.reality.client, seen_by, clock_monotonic_ms() + 10000, &err), 0);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "/api/*"), 1);
	cr_expect_eq(seen_by->servers[1].startup_error, STARTUP_NEWER);
	cr_expect_str_eq(seen_by->servers[1].exit_message, "Unrecognized msg type 31");
	cr_expect_eq(seen_by->servers[0].startup_error, STARTUP_FINE);
}

Test(data_dir_read, a_log_that_cannot_be_read_is_no_failure)
{
	static const struct apiserver_route routes[] = {
		{ .path = LOG_PATH, .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") } },
		{ 0 },
	};
	_cleanup_err_ struct err err = ERR_INIT;
	struct cluster_state *seen_by = &scene.reality.seen;

	apiserver_add(scene.reality.server, routes, NULL, NULL);
	end_container(true);
	cr_assert_eq(data_dir_read_exits(scene.reality.client, seen_by, clock_monotonic_ms() + 10000, &err), 0);
	cr_expect_eq(apiserver_count(scene.reality.server, NULL, "/api/*"), 1);
	cr_expect_eq(seen_by->servers[1].startup_error, STARTUP_FINE);
	cr_expect_null(seen_by->servers[1].exit_message);
}
