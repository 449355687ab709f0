/* What every command gets from the handle: it finds the servers, holds the Lease, and prints commands for the same
 * cluster. */
#include "cli.h"

#include <signal.h>

#include "scripted.h"
#include "support/cluster_changes.h"
#include "util/file.h"
#include "util/mem.h"

#define FILE_WITH_SET                                                                                                  \
	"{kind: StatefulSet, apiVersion: apps/v1, metadata: {name: consul},"                                           \
	" spec: {template: {spec: {containers: [{name: consul, image: consul}]}}}}"

/* Three servers with Leases, logs and snapshots. */
struct scene {
	struct buf archive;
	struct apiserver_route routes[6];
	struct cluster *cluster;
	struct cluster_changes changes;
	char *kubeconfig;
};

/* restore: how the leader answers a restore. */
static void begin(struct scene *scene, struct cluster_options options, enum http_fault restore)
{
	_cleanup_err_ struct err err = ERR_INIT;

	*scene = (struct scene){ .archive = BUF_TEXT };
	cr_assert_eq(file_read(ARCHIVE, &scene->archive, &err), 0, "%s", err.message);
	scene->routes[0] = (struct apiserver_route){
		.pod = "*", .method = "PUT", .path = "/v1/snapshot", .answer = { .fault = restore }
	};
	scene->routes[1] =
	    (struct apiserver_route){ .pod = "*",
		                      .path = "/v1/snapshot",
		                      .answer = { .body = scene->archive.data, .length = scene->archive.len } };
	scene->routes[2] =
	    (struct apiserver_route){ .pod = "*", .path = "/v1/catalog/nodes", .answer = { .body = "[]" } };
	scene->routes[3] =
	    (struct apiserver_route){ .path = "*/log",
		                      .answer = { .content_type = "text/plain",
		                                  .body = "2026-01-01T00:00:00Z panic: log not found\n" } };
	scene->routes[4] =
	    (struct apiserver_route){ .method = "PATCH",
		                      .path = "*/statefulsets/consul",
		                      .answer = { .body = "{\"metadata\":{\"resourceVersion\":\"2\"}}" } };
	options.count = 3;
	options.api.routes = scene->routes;
	scene->cluster = scene->changes.cluster = cluster_start(&options);
	cluster_changes_begin(&scene->changes);
	scene->kubeconfig = cluster_kubeconfig(scene->cluster);
}

static void end(struct scene *scene)
{
	cli_changes_end(&scene->changes);
	buf_release(&scene->archive);
	free(scene->kubeconfig);
}

#define _cleanup_scene_ _cleanup_(end)

Test(handle, every_command_finds_the_servers_without_their_name)
{
	static const char *const commands[][6] = {
		{ "health" },
		{ "status" },
		{ "scale", "5", "--dry-run" },
		{ "reap", "--dry-run" },
		{ "failover", "--dry-run" },
		{ "recover" },
		{ "restart", "--dry-run" },
		{ "upgrade" },
		{ "rotate", "certs" },
		{ "ui", "--pod", "vault-consul-1", "--no-browser" },
		{ "exec", "members" },
		{ "logs" },
		{ "report", "-" },
		{ "snapshot", "save", "-" },
		{ "snapshot", "restore", ARCHIVE, "--dry-run", "--no-undo" },
		{ "snapshot", "schedule", "--show" },
		{ "snapshot", "verify", ARCHIVE },
		{ "snapshot", "list" },
		{ "snapshot", "fetch" },
		{ "snapshot", "get", "latest", "a" },
		{ "uninstall", "--dry-run" },
	};
	static const struct apiserver_route more[] = {
		{ .path = "/version", .answer = { .body = "{}" } },
		{ .path = "*", .query = "labelSelector=app.kubernetes.io%2F", .answer = { .body = "{\"items\":[]}" } },
		{ 0 },
	};
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ .set = "vault-consul" }, FAULT_NONE);
	apiserver_add(cluster_api(scene.cluster), more, NULL, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_program(&(struct run_options){ .argv = commands[i], .kubeconfig = scene.kubeconfig }, &result);
		cr_expect(strstr(result.error_output, "StatefulSet \"vault-consul\""), "%s: %s", commands[i][0],
		          result.error_output);
	}
}

Test(handle, printed_commands_repeat_the_options_but_no_secret)
{
	static const struct cluster_server servers[] = { { 0 },
		                                         { .waiting = "CrashLoopBackOff", .restarts = 3 },
		                                         { 0 } };
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ .set = "vault-consul", .servers = servers }, FAULT_NONE);
	cli_run_on(
	    scene.cluster,
	    RUN_ARGV("health", "--context", "test", "--as", "100% {set}", "--via", "tunnel", "--token", "hidden"),
	    &result);
	cli_assert_says(&result, "kubectl consul recover -n consul --name vault-consul --context test "
	                         "--as '100% {set}' --via tunnel");
	cr_expect_null(strstr(result.output, "hidden"));
}

Test(handle, all_namespaces_show_the_same_causes)
{
	static const struct cluster_server servers[] = { { 0 },
		                                         { .waiting = "CrashLoopBackOff", .restarts = 3 },
		                                         { 0 } };
	static const struct apiserver_route everywhere[] = {
		{ .path = "/apis/apps/v1/statefulsets",
		  .answer = { .body = "{\"items\":[{\"metadata\":{\"namespace\":\"consul\",\"name\":\"consul\",\"uid\":"
		                      "\"u\"},"
		                      "\"spec\":{\"selector\":{\"matchLabels\":{\"app\":\"consul\"}},\"template\":{"
		                      "\"spec\":{"
		                      "\"containers\":[{\"name\":\"consul\",\"image\":\"consul\",\"args\":[\"agent\","
		                      "\"-server\"]}]}}}}]}" } },
		{ 0 },
	};
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ .servers = servers }, FAULT_NONE);
	apiserver_add(cluster_api(scene.cluster), everywhere, NULL, NULL);
	cli_run_on(scene.cluster, RUN_ARGV("health", "-A", "-o", "json"), &result);
	cli_assert_says(&result, "log not found");
}

Test(handle, a_restore_runs_to_its_end_and_gives_the_lease_back)
{
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ 0 }, FAULT_NONE);
	cli_run_on(scene.cluster, RUN_ARGV("snapshot", "restore", ARCHIVE, "--yes", "--no-undo"), &result);
	cli_assert_exit(&result, 0);
	cr_expect_eq(apiserver_find(cluster_api(scene.cluster), "PUT", "/v1/snapshot", 0)->body_length,
	             scene.archive.len);
	cr_expect_str_empty(cluster_changes_holder(&scene.changes));
}

/* The first run is stuck after its request to path. It goes on renewing the Lease, so a second run is refused. */
static void expect_lease_held(struct scene *scene, struct run_options first, const char *method, const char *path,
                              const char *label)
{
	struct apiserver *api = cluster_api(scene->cluster);
	struct running *running;
	_cleanup_result_ struct run_result result = { 0 };

	first.kubeconfig = scene->kubeconfig;
	running = run_start(&first);
	cr_assert(apiserver_wait(api, method, path, 1, RUN_TIMEOUT_MS), "%s", run_output(running));
	cli_run(scene->kubeconfig, RUN_ARGV("rotate", "gossip-key"), &result);
	cr_expect_eq(result.exit_code, 4, "%s", result.error_output);
	cli_assert_says(&result, "another user is making a change");
	cli_assert_says(&result, label);
	run_result_release(&result);
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cr_expect_str_empty(cluster_changes_holder(&scene->changes));
}

Test(handle, a_long_restore_keeps_the_lease)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ 0 }, FAULT_SILENCE);
	expect_lease_held(
	    &scene, (struct run_options){ .argv = RUN_ARGV("snapshot", "restore", ARCHIVE, "--yes", "--no-undo") },
	    "PUT", "/v1/snapshot", "snapshot restore)");
}

Test(handle, files_keep_the_lease_while_their_servers_start)
{
	static const struct cluster_server servers[] = { { 0 }, { .waiting = "ContainerCreating" }, { 0 } };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ .servers = servers }, FAULT_NONE);
	expect_lease_held(&scene,
	                  (struct run_options){ .argv = RUN_ARGV("deploy", "-f", "-", "--skip-preflight", "--no-undo"),
	                                        .input = FILE_WITH_SET },
	                  "PATCH", "*/statefulsets/consul", "deploy -f)");
}

Test(handle, files_are_applied_without_the_right_to_use_leases)
{
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, (struct cluster_options){ 0 }, FAULT_NONE);
	scene.changes.refuse = "*/leases*";
	run_program(&(struct run_options){ .argv = RUN_ARGV("deploy", "-f", "-", "--skip-preflight", "--no-undo"),
	                                   .kubeconfig = scene.kubeconfig,
	                                   .input = FILE_WITH_SET },
	            &result);
	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	cli_assert_says(&result, "Warning: cannot lock the cluster, so other runs of the plugin may change "
	                         "statefulset.apps/consul at the same time");
}
