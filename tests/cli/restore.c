/* `snapshot restore`: what it counts first, what stops it before the plan, and what it says when it is interrupted. */
#include "cli.h"

#include <signal.h>

#include "scripted.h"
#include "support/cluster_changes.h"
#include "util/mem.h"

#define ANSWER(path_, ...)                                                                                             \
	{                                                                                                              \
		.pod = "*", .method = "GET", .path = (path_), .answer = { __VA_ARGS__ }                                \
	}

TestSuite(restore, .timeout = 300);

Test(restore, counts_lists_and_reads_no_snapshot)
{
	static const struct apiserver_route routes[] = {
		ANSWER("/v1/acl/*", .status = 401, .body = "ACL support disabled"),
		ANSWER("/v1/kv/", .body = "[\"a\",\"b\\\",\\\\\",\"[{\"]", .fault = FAULT_CHUNKED, .fault_bytes = 1),
		ANSWER("/v1/catalog/nodes", .body = "[{\"Node\":\"a\",\"Meta\":{\"x\":\"}\"}},{\"Node\":\"b\"}]"),
		ANSWER("/v1/internal/ui/services", .body = "[{\"InstanceCount\":3},{\"InstanceCount\":9000}]"),
		ANSWER("/v1/health/state/any", .status = 500, .body = "no"),
		{ 0 },
	};
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_on(cluster, RUN_ARGV("snapshot", "restore", ARCHIVE, "--dry-run", "--no-undo"), &result);
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "keys 3 ");
	cli_assert_says(&result, "nodes 2 ");
	cli_assert_says(&result, " 9003 ");
	cli_assert_says(&result, "checks ? ");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/snapshot"), 0);
}

Test(restore, without_a_tunnel_no_plan_is_shown)
{
	static const struct cluster_server servers[] = { { .way = WAY_EXEC },
		                                         { .way = WAY_EXEC },
		                                         { .way = WAY_EXEC } };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .servers = servers, .count = 3 },
	             RUN_ARGV("snapshot", "restore", ARCHIVE, "--via", "exec", "--yes"), &result);
	cr_expect_eq(result.exit_code, 1);
	cr_expect_str_empty(result.output);
	cli_assert_says(&result, "a restore requires a tunnel");
}

Test(restore, a_token_that_may_not_restore_shows_before_the_plan)
{
	static const struct apiserver_route routes[] = {
		ANSWER("/v1/acl/tokens", .status = 403, .body = "Permission denied"), { 0 }
	};
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .api.routes = routes },
	             RUN_ARGV("snapshot", "restore", ARCHIVE, "--yes"), &result);
	cr_expect_eq(result.exit_code, 1);
	cr_expect_str_empty(result.output);
	cli_assert_says(&result, "acl = \"write\"");
}

Test(restore, after_a_signal_it_says_that_the_data_may_be_replaced_and_gives_the_lease_back)
{
	static const int signals[] = { SIGINT, SIGHUP };
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .method = "PUT", .path = "/v1/snapshot", .answer = { .fault = FAULT_SILENCE } }, { 0 }
	};

	signal(SIGHUP, SIG_DFL); /* the tests may run below nohup */
	for (size_t i = 0; i < ARRAY_SIZE(signals); i++) {
		struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = routes });
		_cleanup_changes_ struct cluster_changes changes = { .cluster = cluster };
		struct running *running;
		_cleanup_result_ struct run_result result = { 0 };

		cluster_changes_begin(&changes);
		running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("snapshot", "restore", ARCHIVE,
		                                                                     "--yes", "--no-undo") });
		cr_assert(apiserver_wait(cluster_api(cluster), "PUT", "/v1/snapshot", 1, RUN_TIMEOUT_MS));
		run_signal(running, signals[i]);
		run_finish(running, &result);
		cr_expect_eq(result.exit_code, 130);
		cli_assert_says(&result, "may already have replaced all data");
		cli_assert_says(&result, "to repeat the restore: kubectl consul snapshot restore " ARCHIVE
		                         " --yes --no-undo -n consul");
		cr_expect_str_empty(cluster_changes_holder(&changes));
	}
}

/* The schedule's template is the least that places_find accepts. */
#define CRON_JOB                                                                                                       \
	"{\"metadata\":{\"name\":\"consul-snapshot\",\"labels\":{\"app.kubernetes.io/"                                 \
	"managed-by\":\"kubectl-consul\"}},"                                                                           \
	"\"spec\":{\"jobTemplate\":{\"spec\":{\"template\":{\"metadata\":{},\"spec\":{\"volumes\":[{\"name\":"         \
	"\"snapshots\"}],"                                                                                             \
	"\"containers\":[{\"name\":\"snapshot\",\"image\":\"consul\"}]}}}}}}"

#define HAS_KEYS ANSWER("/v1/kv/", .body = "[\"a\"]")
#define FAILS(path_)                                                                                                   \
	{                                                                                                              \
		.path = (path_), .answer = {.status = 504, .body = "{\"message\":\"broken\"}" }                        \
	}
#define DENIES(path_)                                                                                                  \
	{                                                                                                              \
		.method = "POST", .path = (path_), .answer = {.status = 403, .body = "{\"message\":\"denied\"}" }      \
	}

/* Runs a restore that must not upload anything, and returns whether it has taken the Lease. */
static bool expect_no_restore(const struct apiserver_route *routes, const char *option, int exit_code,
                              const char *const *texts)
{
	_cleanup_changes_ struct cluster_changes changes = { .cluster = cluster_start(
		                                                 &(struct cluster_options){ .count = 3 }) };
	_cleanup_result_ struct run_result result = { 0 };
	struct apiserver *api = cluster_api(changes.cluster);

	cluster_changes_begin(&changes);
	apiserver_add(api, routes, NULL, NULL);
	cli_run_on(changes.cluster, RUN_ARGV("snapshot", "restore", ARCHIVE, option), &result);
	cli_assert_exit(&result, exit_code);
	for (; *texts; texts++)
		cli_assert_says(&result, *texts);
	cr_expect_eq(cli_says(&result, "has no snapshot schedule"), routes[0].pod != NULL, "%s", result.error_output);
	cr_expect_eq(apiserver_count(api, "PUT", "/v1/snapshot"), 0);
	return apiserver_count(api, "POST", "*/leases") + apiserver_count(api, "PUT", "*/leases/*") > 0;
}

Test(restore, without_storage_for_the_copy_it_is_refused_before_the_first_write)
{
	static const struct apiserver_route routes[] = { HAS_KEYS, { 0 } };

	cr_expect_not(expect_no_restore(routes, "--yes", 4,
	                                RUN_ARGV("will be replaced",
	                                         "to save the copy to a file: kubectl consul snapshot restore " ARCHIVE
	                                         " --yes --snapshot FILE -n consul",
	                                         "to continue without a copy: kubectl consul snapshot restore " ARCHIVE
	                                         " --yes --no-undo -n consul")));
	cr_expect_not(expect_no_restore(routes, "--dry-run", 4, RUN_ARGV("--snapshot FILE", "--no-undo")));
}

Test(restore, an_unread_object_is_named_and_does_not_count_as_absent)
{
	static const struct {
		struct apiserver_route routes[3];
		const char *text;
	} rows[] = {
		{ { FAILS("*/cronjobs"), HAS_KEYS }, "cannot list the CronJobs" },
		{ { FAILS("*/cronjobs/consul-snapshot"), HAS_KEYS }, "cannot read cronjob.batch/consul-snapshot" },
		{ { FAILS("*/configmaps/consul-snapshot"), HAS_KEYS }, "cannot read configmap/consul-snapshot" },
		{ { FAILS("*/persistentvolumeclaims/consul-snapshots"), HAS_KEYS },
		  "cannot read persistentvolumeclaim/consul-snapshots" },
		{ { FAILS("*/leases/consul-kubectl-consul"), HAS_KEYS },
		  "cannot read the journal in lease/consul-kubectl-consul" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows))
		cr_expect_not(expect_no_restore(row->routes, "--yes", 4, RUN_ARGV(row->text)));
}

Test(restore, a_copy_that_fails_stops_the_restore_even_with_yes)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*/cronjobs/consul-snapshot", .answer.body = CRON_JOB },
		DENIES("*/jobs"),
		DENIES("*/pods"),
		HAS_KEYS,
		{ 0 },
	};

	expect_no_restore(
	    routes, "--yes", 1,
	    RUN_ARGV(
	        "An undo copy of the current data will be saved",
	        "nothing was restored: cannot save the undo copy: cannot read persistentvolumeclaim/consul-snapshots",
	        "--snapshot FILE", "--no-undo"));
}

Test(restore, the_pvc_of_a_removed_schedule_takes_the_copy)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*/persistentvolumeclaims/consul-snapshots",
		  .answer.body = "{\"metadata\":{\"labels\":{\"app.kubernetes.io/managed-by\":\"kubectl-consul\"}}}" },
		HAS_KEYS,
		{ 0 },
	};

	expect_no_restore(routes, "--dry-run", 0, RUN_ARGV("An undo copy of the current data will be saved"));
}
