/* Orders to servers: which way they go, what happens when time is short, and autopilot's settings. */
#include <unistd.h>

#include <criterion/criterion.h>

#include "consul/agent/operation.h"
#include "unit/consul/tell_scene.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define EXEC_PATH "/api/v1/namespaces/consul/pods/consul-0/exec"
#define AUTOPILOT "/v1/operator/autopilot/configuration"

/* --------------------------------------------------------------------------------------- the other way */

Test(tell_ways, the_last_way_that_worked_is_first)
{
	struct scene scene;

	scene_start(&scene, NULL);
	scene.snapshot.servers[0].view.via = VIA_EXEC;
	scene_expect_fine(&scene, OPERATION_JOIN, "10.244.0.3", VIA_NONE);
	scene_expect_sent(&scene, "exec consul join 10.244.0.3");
	scene.snapshot.servers[0].view.via = VIA_TUNNEL;
	scene_expect_fine(&scene, OPERATION_JOIN, "10.244.0.3", VIA_NONE);
	scene_expect_sent(&scene, TELL_KNOCK ", PUT /v1/agent/join/10.244.0.3");
	scene.snapshot.servers[0].view.via = VIA_NONE;
	scene_expect_fine(&scene, OPERATION_JOIN, "10.244.0.3", VIA_NONE);
	scene_expect_sent(&scene, TELL_KNOCK ", PUT /v1/agent/join/10.244.0.3");
	scene_stop(&scene);
}

Test(tell_ways, a_transient_failure_of_the_cli_is_repeated)
{
	static const struct apiserver_exec execs[] = {
		{ .pod = "*",
		  .times = 1,
		  .answer = { .exit_code = 1,
		              .error_output =
		                  "Error: Unexpected response code: 503 (rate limit exceeded, try again later)\n" } },
		{ 0 }
	};
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, NULL, execs);
	scene_expect_fine(&scene, OPERATION_JOIN, "10.244.0.3", VIA_EXEC);
	scene_expect_sent(&scene, "exec consul join 10.244.0.3, exec consul join 10.244.0.3");
	scene_stop(&scene);
}

Test(tell_ways, a_forbidden_tunnel)
{
	static const struct cluster_server servers[] = { { .way = WAY_EXEC }, { 0 }, { 0 } };
	struct scene scene;

	scene_start(&scene, servers);
	scene.snapshot.servers[0].view.via = VIA_TUNNEL;
	scene_expect_fine(&scene, OPERATION_LEAVE, "", VIA_NONE);
	scene_expect_sent(&scene, "exec consul leave");
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_TUNNEL, ERR_FORBIDDEN, "pods/portforward");
	scene_expect_sent(&scene, "");
	scene_stop(&scene);
}

Test(tell_ways, a_forbidden_exec)
{
	static const struct cluster_server servers[] = { { .way = WAY_TUNNEL }, { 0 }, { 0 } };
	struct scene scene;

	scene_start(&scene, servers);
	scene.snapshot.servers[0].view.via = VIA_EXEC;
	scene_expect_fine(&scene, OPERATION_FORCE_LEAVE, "consul-1", VIA_NONE);
	scene_expect_sent(&scene,
	                  "exec consul force-leave consul-1, " TELL_KNOCK ", PUT /v1/agent/force-leave/consul-1");
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_EXEC, ERR_FORBIDDEN, "pods/exec");
	scene_stop(&scene);
}

Test(tell_ways, neither_way)
{
	static const struct cluster_server servers[] = { { .way = WAY_NONE }, { 0 }, { 0 } };
	struct scene scene;

	scene_start(&scene, servers);
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_NONE, ERR_FORBIDDEN,
	                     "by tunnel: pods \"consul-0\" is forbidden");
	cr_expect_not_null(strstr(scene.err.message, "; by exec: pods \"consul-0\" is forbidden"));
	scene_stop(&scene);
}

Test(tell_ways, a_missing_pod_is_not_consuls_404)
{
	struct scene scene;

	scene_start(&scene, NULL);
	cluster_set_server(scene.cluster, 0, &(struct cluster_server){ .no_pod = true });
	scene_expect_failure(&scene, OPERATION_PRUNE, "x", VIA_TUNNEL, ERR_UNREACHABLE, "not found");
	scene_expect_failure(&scene, OPERATION_PRUNE, "x", VIA_EXEC, ERR_UNREACHABLE, "not found");
	scene_expect_failure(&scene, OPERATION_PRUNE, "x", VIA_NONE, ERR_UNREACHABLE, "not found");
	scene_stop(&scene);
}

/* What does not answer as Consul's agent does is told nothing. */
Test(tell_ways, no_agent_behind_the_port)
{
	static const struct http_answer answers[] = {
		{ .status = 400,
		  .content_type = "text/plain",
		  .body = "Client sent an HTTP request to an HTTPS server.\n" },
		{ .body = "<html>It works!</html>" },
		{ .fault = FAULT_GARBAGE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(answers); i++) {
		struct apiserver_route routes[] = { { .pod = "*", .path = "/v1/status/leader", .answer = answers[i] },
			                            { 0 } };
		struct scene scene;

		scene_start(&scene, NULL);
		scene_script(&scene, routes, NULL);
		scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_TUNNEL, ERR_UNREACHABLE, "consul-0");
		scene_expect_fine(&scene, OPERATION_LEAVE, "", VIA_NONE);
		cr_expect_eq(apiserver_count(scene.api, "PUT", "*"), 0);
		scene_stop(&scene);
	}
}

/* The container's environment may have a token that the tunnel has not. */
Test(tell_ways, refused_without_a_token)
{
	static const struct apiserver_route routes[] = { { .pod = "*",
		                                           .method = "PUT",
		                                           .path = "/v1/*",
		                                           .answer = { .status = 403, .body = "Permission denied" } },
		                                         { 0 } };
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, routes, NULL);
	scene_expect_fine(&scene, OPERATION_MIN_QUORUM, "3", VIA_NONE);
	scene_expect_failure(&scene, OPERATION_FORCE_LEAVE, "nosuch", VIA_NONE, ERR_NOT_FOUND, "No node found");
	cr_expect_null(strstr(scene.err.message, "by tunnel"), "%s", scene.err.message);
	scene_expect_failure(&scene, OPERATION_FORCE_LEAVE, "x", VIA_TUNNEL, ERR_FORBIDDEN, "operator:write");
	scene_stop(&scene);
}

/* It may have been done, so it is not repeated. */
Test(tell_ways, an_order_that_may_have_been_done_is_not_repeated)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .method = "PUT", .path = "/v1/agent/leave", .answer = { .fault = FAULT_GARBAGE } },
		{ .pod = "*", .method = "PUT", .path = "/v1/agent/join/*", .answer = { .status = 502, .body = "no" } },
		{ 0 }
	};
	static const struct apiserver_exec execs[] = { { .pod = "*", .answer = { .end = EXEC_DROP } }, { 0 } };
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, routes, execs);
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_NONE, ERR_PROTOCOL, "consul-0");
	scene_expect_sent(&scene, TELL_KNOCK ", PUT /v1/agent/leave");
	scene_expect_failure(&scene, OPERATION_JOIN, "x", VIA_NONE, ERR_FAILED, "refuses to join x: no");
	scene_expect_sent(&scene, TELL_KNOCK ", PUT /v1/agent/join/x");
	scene.snapshot.servers[0].view.via = VIA_EXEC;
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_NONE, ERR_PROTOCOL, "consul-0");
	scene_expect_sent(&scene, "exec consul leave");
	scene_stop(&scene);
}

/* Both come after the 101, as an outcome: a command that was not started, and a connection that broke later. */
Test(tell_ways, only_a_command_that_did_not_start_uses_the_other_way)
{
	static const struct {
		const char *words;
		const char *sent;
	} rows[] = {
		{ "error executing command in container: OCI runtime exec failed: exec: \\\"consul\\\": executable "
		  "file "
		  "not found in $PATH",
		  "exec consul leave, " TELL_KNOCK ", PUT /v1/agent/leave" },
		{ "unable to upgrade connection: container not found (\\\"consul\\\")",
		  "exec consul leave, " TELL_KNOCK ", PUT /v1/agent/leave" },
		{ "error reading from error stream: read tcp 10.0.0.1:10250: connection reset by peer",
		  "exec consul leave" },
		{ "error executing command in container: context deadline exceeded", "exec consul leave" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct apiserver_exec execs[] = {
			{ .pod = "*", .answer = { .end = EXEC_FAILURE, .text = rows[i].words } }, { 0 }
		};
		struct scene scene;

		scene_start(&scene, NULL);
		scene_script(&scene, NULL, execs);
		scene.snapshot.servers[0].view.via = VIA_EXEC;
		if (i < 2)
			scene_expect_fine(&scene, OPERATION_LEAVE, "", VIA_NONE);
		else
			scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_NONE, ERR_PROTOCOL, "consul-0");
		scene_expect_sent(&scene, rows[i].sent);
		scene_stop(&scene);
	}
}

/* ------------------------------------------------------------------------------------------------ time */

/* It was sent, and no answer came in time. */
static void expect_unanswered(struct scene *scene, enum operation_kind kind, enum agent_via via, const char *sent)
{
	for (int64_t ms = TELL_SHORT_MS; scene_tell(scene, 0, kind, "x", via, ms) < 0; ms = patience_more(ms)) {
		if (scene->err.kind == ERR_TIMEOUT)
			break;
		cr_assert_eq(scene->err.kind, ERR_UNREACHABLE, "%s", scene->err.message);
		scene->asked = apiserver_request_total(scene->api);
	}
	cr_expect_eq(scene->err.kind, ERR_TIMEOUT);
	scene_expect_sent(scene, sent);
}

static void expect_not_sent(struct scene *scene, enum operation_kind kind, enum agent_via via)
{
	cr_expect_eq(scene_tell(scene, 0, kind, "x", via, TELL_SHORT_MS), -1);
	cr_expect_eq(scene->err.kind, ERR_UNREACHABLE, "%d: %s", (int)scene->err.kind, scene->err.message);
}

/* A server that leaves answers when it has left: until then it is ERR_TIMEOUT, and that means that it was asked. */
Test(tell_ways, a_slow_leave)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .method = "PUT", .path = "/v1/agent/leave", .answer = { .fault = FAULT_SILENCE } }, { 0 }
	};
	static const struct apiserver_exec execs[] = { { .pod = "*", .answer = { .end = EXEC_HANG } }, { 0 } };
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, routes, execs);
	expect_unanswered(&scene, OPERATION_LEAVE, VIA_NONE, TELL_KNOCK ", PUT /v1/agent/leave");
	expect_unanswered(&scene, OPERATION_LEAVE, VIA_EXEC, "exec consul leave");
	scene_stop(&scene);
}

/* What was not sent is no ERR_TIMEOUT, for that would mean that it was. */
Test(tell_ways, timeout_before_it_is_sent)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/status/leader", .answer = { .fault = FAULT_SILENCE } },
		{ .path = EXEC_PATH, .answer = { .fault = FAULT_SILENCE } },
		{ 0 }
	};
	static const struct apiserver_route late[] = {
		{ .pod = "*",
		  .path = "/v1/status/leader",
		  .answer = { .body = "\"\"", .delay_ms = TELL_SHORT_MS - OPERATION_SEND_MS / 2 } },
		{ 0 }
	};
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, routes, NULL);
	expect_not_sent(&scene, OPERATION_LEAVE, VIA_NONE);
	expect_not_sent(&scene, OPERATION_LEAVE, VIA_TUNNEL);
	expect_not_sent(&scene, OPERATION_LEAVE, VIA_EXEC);
	scene_script(&scene, late, NULL);
	expect_not_sent(&scene, OPERATION_LEAVE, VIA_NONE);
	cr_expect_eq(apiserver_count(scene.api, "PUT", "*"), 0);
	scene_stop(&scene);
}

Test(tell_ways, interrupted)
{
	struct autopilot_state autopilot = { 0 };
	struct scene scene;
	int ends[2];

	cr_assert_eq(pipe(ends), 0);
	cr_assert_eq(write(ends[1], "x", 1), 1);
	scene_start(&scene, NULL);
	loop_set_interrupt(scene.loop, ends[0]);
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_NONE, ERR_INTERRUPTED, "");
	scene_expect_failure(&scene, OPERATION_LEAVE, "", VIA_EXEC, ERR_INTERRUPTED, "");
	err_release(&scene.err);
	cr_expect_eq(autopilot_read(scene.client, &scene.snapshot.servers[0], NULL, clock_monotonic_ms() + TELL_LONG_MS,
	                            &autopilot, &scene.err),
	             -1);
	cr_expect_eq(scene.err.kind, ERR_INTERRUPTED);
	cr_expect_not(err_is_set(&autopilot.err));
	scene_stop(&scene);
	close(ends[0]);
	close(ends[1]);
}

/* ------------------------------------------------------------------------------------------- autopilot */

Test(autopilot_read, only_min_quorum_changes)
{
	const struct apiserver_request *request;
	struct scene scene;

	scene_start(&scene, NULL);
	scene_expect_fine(&scene, OPERATION_MIN_QUORUM, "3", VIA_TUNNEL);
	request = apiserver_find(scene.api, "PUT", AUTOPILOT, 0);
	cr_assert_not_null(request);
	cr_expect_str_eq(request->query, "cas=4");
	cr_expect_str_eq(request->body,
	                 "{\"CleanupDeadServers\":true,\"LastContactThreshold\":\"200ms\",\"MaxTrailingLogs\":250,"
	                 "\"ServerStabilizationTime\":\"0s\",\"RedundancyZoneTag\":\"\","
	                 "\"DisableUpgradeMigration\":false,\"UpgradeVersionTag\":\"\",\"CreateIndex\":4,"
	                 "\"ModifyIndex\":4,\"MinQuorum\":3}");
	/* What is so already is not written again. */
	scene_expect_fine(&scene, OPERATION_MIN_QUORUM, "3", VIA_TUNNEL);
	cr_expect_eq(apiserver_count(scene.api, "PUT", AUTOPILOT), 1);
	scene_expect_fine(&scene, OPERATION_MIN_QUORUM, "0", VIA_TUNNEL);
	cr_expect_eq(apiserver_count(scene.api, "PUT", AUTOPILOT), 2);
	scene_stop(&scene);
}

Test(autopilot_read, only_the_default_or_the_shortened_stabilization_time_is_replaced)
{
	static const char *const times[] = { "10s", "999ms", "4s" };

	for (size_t i = 0; i < ARRAY_SIZE(times); i++) {
		_cleanup_free_ char *body = NULL;
		_cleanup_free_ char *now = xasprintf(
		    "{\"CleanupDeadServers\":true,\"ServerStabilizationTime\":\"%s\",\"ModifyIndex\":4}", times[i]);
		_cleanup_err_ struct err err = ERR_INIT;
		int64_t index;

		cr_assert_eq(operation_edit_stabilization(now, strlen(now), "10000ms", &body, &index, &err), 0);
		cr_expect_eq(body && strstr(body, "\"ServerStabilizationTime\":\"10000ms\""), i < 2, "%s", times[i]);
	}
}

/* Consul Enterprise heeds it; the Community Edition has the setting, too. */
Test(autopilot_read, upgrade_migration_is_disabled_and_enabled)
{
	const struct apiserver_request *request;
	struct scene scene;

	scene_start(&scene, NULL);
	scene_expect_fine(&scene, OPERATION_STOP_MIGRATION, "0", VIA_TUNNEL);
	cr_expect_eq(apiserver_count(scene.api, "PUT", AUTOPILOT), 0, "it is so already");
	scene_expect_fine(&scene, OPERATION_STOP_MIGRATION, "1", VIA_TUNNEL);
	request = apiserver_find(scene.api, "PUT", AUTOPILOT, 0);
	cr_assert_not_null(request);
	cr_expect_str_eq(request->query, "cas=4");
	cr_expect(strstr(request->body, "\"DisableUpgradeMigration\":true}"), "%s", request->body);
	cr_expect(strstr(request->body, "\"CleanupDeadServers\":true,"), "%s", request->body);
	scene_stop(&scene);
}

static void expect_min_quorum_fails(const struct http_answer *get, const struct http_answer *put, enum err_kind kind,
                                    const char *words)
{
	struct apiserver_route routes[] = { { .pod = "*", .method = "PUT", .path = AUTOPILOT, .answer = *put },
		                            { .pod = "*", .method = "GET", .path = AUTOPILOT, .answer = *get },
		                            { 0 } };
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, routes, NULL);
	scene_expect_failure(&scene, OPERATION_MIN_QUORUM, "3", VIA_TUNNEL, kind, words);
	scene_stop(&scene);
}

Test(autopilot_read, errors_with_min_quorum)
{
	static const struct http_answer good = {
		.body = "{\"CleanupDeadServers\":true,\"MinQuorum\":0,\"ModifyIndex\":7}"
	};
	static const struct http_answer old = { .body = "{\"CleanupDeadServers\":true,\"ModifyIndex\":7}" };
	static const struct http_answer no_index = { .body = "{\"CleanupDeadServers\":true,\"MinQuorum\":0}" };
	static const struct http_answer denied = { .status = 403, .body = "Permission denied" };
	static const struct http_answer no_leader = { .status = 500, .body = "No cluster leader" };
	static const struct http_answer garbage = { .fault = FAULT_GARBAGE };
	static const struct http_answer yes = { .body = "true\n" }, no = { .body = "false\n" }, odd = { .body = "{}" };

	expect_min_quorum_fails(&good, &no, ERR_CONFLICT, "another user changed the settings");
	expect_min_quorum_fails(&good, &odd, ERR_PROTOCOL, "neither \"true\" nor \"false\"");
	expect_min_quorum_fails(&good, &denied, ERR_FORBIDDEN, "operator:write");
	expect_min_quorum_fails(&good, &no_leader, ERR_UNAVAILABLE, "No cluster leader");
	expect_min_quorum_fails(&good, &garbage, ERR_PROTOCOL, "consul-0");
	expect_min_quorum_fails(&old, &yes, ERR_NOT_FOUND, "no MinQuorum");
	expect_min_quorum_fails(&no_index, &yes, ERR_INVALID, "ModifyIndex");
	expect_min_quorum_fails(&odd, &yes, ERR_INVALID, "CleanupDeadServers");
	expect_min_quorum_fails(&denied, &yes, ERR_FORBIDDEN, "operator:write");
	expect_min_quorum_fails(&no_leader, &yes, ERR_UNAVAILABLE, "No cluster leader");
	expect_min_quorum_fails(&garbage, &yes, ERR_UNREACHABLE, "consul-0");
}

Test(autopilot_read, the_cli_reports_a_conflict)
{
	static const struct apiserver_exec execs[] = {
		{ .pod = "*",
		  .answer = { .exit_code = 1,
		              .error_output = "Configuration could not be atomically updated, please try again\n" } },
		{ 0 }
	};
	struct scene scene;

	scene_start(&scene, NULL);
	scene_script(&scene, NULL, execs);
	scene_expect_failure(&scene, OPERATION_MIN_QUORUM, "3", VIA_EXEC, ERR_CONFLICT, "atomically");
	scene_stop(&scene);
}

static struct autopilot_state ask(struct scene *scene, enum agent_via via)
{
	struct autopilot_state autopilot = { 0 };

	cr_expect_eq(autopilot_read(scene->client, &scene->snapshot.servers[0], &(struct access){ .via = via },
	                            clock_monotonic_ms() + TELL_LONG_MS, &autopilot, &scene->err),
	             0);
	cr_expect_neq(autopilot.known, err_is_set(&autopilot.err));
	return autopilot;
}

Test(autopilot_read, both_ways_read_it)
{
	static const enum agent_via ways[] = { VIA_TUNNEL, VIA_EXEC, VIA_NONE };

	for (size_t i = 0; i < ARRAY_SIZE(ways); i++) {
		struct cluster_options options = { .count = 3, .min_quorum = 2 };
		struct autopilot_state autopilot;
		struct scene scene;

		scene_start_with(&scene, &options);
		autopilot = ask(&scene, ways[i]);
		cr_expect(autopilot.known && autopilot.has_min_quorum && autopilot.cleans_up);
		cr_expect_eq(autopilot.min_quorum, 2);
		scene_expect_sent(&scene,
		                  ways[i] == VIA_EXEC ? "exec consul operator autopilot get-config" : "GET " AUTOPILOT);
		scene_stop(&scene);
		options.no_min_quorum = true;
		scene_start_with(&scene, &options);
		autopilot = ask(&scene, ways[i]);
		cr_expect(autopilot.known && !autopilot.has_min_quorum && autopilot.min_quorum == 0);
		scene_stop(&scene);
	}
}

Test(autopilot_read, unknown_states)
{
	static const struct {
		struct cluster_server server;
		enum agent_via via;
		enum err_kind kind;
		const char *words;
	} cases[] = {
		{ { .agent = AGENT_NO_OPERATOR }, VIA_TUNNEL, ERR_FORBIDDEN, "operator:read" },
		{ { .agent = AGENT_NO_OPERATOR }, VIA_EXEC, ERR_FORBIDDEN, "operator:read" },
		{ { .agent = AGENT_NO_OPERATOR }, VIA_NONE, ERR_FORBIDDEN, "operator:read" },
		{ { .agent = AGENT_DOWN }, VIA_NONE, ERR_UNREACHABLE, "connection refused" },
		{ { .leader = NO_LEADER }, VIA_TUNNEL, ERR_UNAVAILABLE, "No cluster leader" },
		{ { .leader = NO_LEADER }, VIA_EXEC, ERR_UNAVAILABLE, "No cluster leader" },
		{ { .leader = NO_LEADER }, VIA_NONE, ERR_UNAVAILABLE, "Consul on consul-0 refuses" },
		{ { .agent = AGENT_GARBAGE }, VIA_TUNNEL, ERR_INVALID, "consul-0: autopilot's settings" },
		{ { .agent = AGENT_GARBAGE }, VIA_EXEC, ERR_INVALID, "consul-0: autopilot's settings" },
		{ { .no_pod = true }, VIA_NONE, ERR_UNREACHABLE, "consul-0 has no pod" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct cluster_server servers[] = { cases[i].server, { 0 }, { 0 } };
		struct autopilot_state autopilot;
		struct scene scene;

		scene_start(&scene, servers);
		autopilot = ask(&scene, cases[i].via);
		cr_expect_eq(autopilot.err.kind, cases[i].kind, "case %zu: %d %s", i, (int)autopilot.err.kind,
		             autopilot.err.message);
		cr_expect(autopilot.err.message && strstr(autopilot.err.message, cases[i].words), "case %zu: %s", i,
		          autopilot.err.message);
		/* Without a leader there is only one request, because each takes seconds. */
		cr_expect(cases[i].kind != ERR_UNAVAILABLE || !strstr(autopilot.err.message, "by exec"));
		err_release(&autopilot.err);
		scene_stop(&scene);
	}
}

/* -------------------------------------------------------------------------------------------- decoding */

Test(autopilot_read, decoding)
{
	static const struct {
		bool json;
		const char *text;
		bool fine, has_min_quorum, cleans_up;
		int64_t min_quorum;
	} cases[] = {
		{ true, "{\"CleanupDeadServers\":true,\"MinQuorum\":3}", true, true, true, 3 },
		{ true, "{\"CleanupDeadServers\":false}", true, false, false, 0 },
		{ true, "{\"CleanupDeadServers\":\"true\"}", false, false, false, 0 },
		{ true, "{\"CleanupDeadServers\":true,\"MinQuorum\":\"3\"}", false, false, false, 0 },
		{ true, "{\"CleanupDeadServers\":true,\"MinQuorum\":-3}", false, false, false, 0 },
		{ true, "{\"CleanupDeadServers\":true,\"MinQuorum\":1.5}", false, false, false, 0 },
		{ true, "[]", false, false, false, 0 },
		{ true, "true", false, false, false, 0 },
		{ true, "", false, false, false, 0 },
		{ false, "CleanupDeadServers = true\nLastContactThreshold = 200ms\nMinQuorum = 5\n", true, true, true,
		  5 },
		{ false, "==> a warning\r\nCleanupDeadServers = false\r\nMinQuorum = 0", true, true, false, 0 },
		{ false, "CleanupDeadServers = true", true, false, true, 0 },
		{ false, "MinQuorum = 5\n", false, false, false, 0 },
		{ false, "CleanupDeadServers = perhaps\n", false, false, false, 0 },
		{ false, "CleanupDeadServers = true\nMinQuorum = x\n", false, false, false, 0 },
		{ false, "CleanupDeadServers = true\nMinQuorum = -1\n", false, false, false, 0 },
		{ false, "", false, false, false, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct autopilot_state got = { 0 };
		_cleanup_err_ struct err err = ERR_INIT;
		size_t length = strlen(cases[i].text);
		int status = cases[i].json ? autopilot_decode_json(cases[i].text, length, &got, &err)
		                           : autopilot_decode_text(cases[i].text, length, &got, &err);

		cr_expect_eq(status, cases[i].fine ? 0 : -1, "case %zu", i);
		cr_expect_eq(got.known, cases[i].fine, "case %zu", i);
		cr_expect_eq(got.has_min_quorum, cases[i].has_min_quorum, "case %zu", i);
		cr_expect_eq(got.cleans_up, cases[i].cleans_up, "case %zu", i);
		cr_expect_eq(got.min_quorum, cases[i].min_quorum, "case %zu", i);
	}
}

Test(autopilot_read, words_are_one_line)
{
	static const char *const cases[][2] = {
		{ "", "" }, { " \n\t", "" }, { "a", "a" }, { "1 error:\n\t* no\n\n", "1 error: * no" }
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *got = str_one_line(cases[i][0], strlen(cases[i][0]));

		cr_expect_str_eq(got, cases[i][1]);
	}
}
