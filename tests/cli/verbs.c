/* `restart`, `upgrade`, `rotate` and `status`. Upgrades through versions: versions.c. */
#include "cli.h"

#include "kept.h"
#include "scripted.h"
#include "support/cluster_changes.h"
#include "support/cluster_rollout.h"
#include "util/mem.h"
#include "util/str.h"

static const struct apiserver_route routes[] = {
	{ .path = "/version", .answer = { .body = "{}" } },
	{ 0 },
};

/* The pods that the run deletes, in order: "consul-2 consul-1". */
static void expect_restarts(const char *const *words, int exit_code, const char *pods)
{
	struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .servers = three_well, .count = 3, .api = { .routes = routes } });
	struct cluster_changes changes = { .cluster = cluster };
	struct cluster_rollout rollout = { .cluster = cluster };
	_cleanup_strv_ struct strv deleted = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	const struct apiserver_request *request;
	_cleanup_result_ struct run_result result = { 0 };

	cluster_changes_begin(&changes);
	cluster_rollout_begin(&rollout);
	cli_run_on(cluster, words, &result);
	while ((request = apiserver_find(cluster_api(cluster), "DELETE", "*/pods/*", deleted.count)))
		strv_add(&deleted, strrchr(request->path, '/') + 1);
	list = strv_join(&deleted, " ", " ");
	cr_expect_eq(result.exit_code, exit_code, "%s%s", result.output, result.error_output);
	cr_expect_str_eq(list, pods);
	cluster_stop(cluster);
	cluster_rollout_end(&rollout);
	cluster_changes_end(&changes);
}

Test(verbs, restart_replaces_each_server_once_and_the_leader_last)
{
	expect_restarts(RUN_ARGV("restart", "--yes"), 0, "consul-2 consul-1 consul-0");
}

Test(verbs, restart_replaces_only_the_servers_that_are_named)
{
	expect_restarts(RUN_ARGV("restart", "consul-0", "consul-1", "--yes"), 0, "consul-1 consul-0");
	expect_restarts(RUN_ARGV("restart", "consul-1", "--older-than", "100h", "--yes"), 0, "");
}

Test(verbs, restart_changes_nothing_for_a_wrong_name_or_time)
{
	expect_restarts(RUN_ARGV("restart", "consul-1", "consul-7", "--yes"), 1, "");
	expect_restarts(RUN_ARGV("restart", "--older-than", "2199-01-01T00:00:00Z", "--yes"), 1, "");
}

Test(verbs, status_is_health)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3 }, RUN_ARGV("status", "-o", "jsonpath={.verdict}"), &result);
	cr_expect_eq(result.exit_code, 0);
	cr_expect_str_eq(result.output, "HEALTHY");
}

Test(verbs, upgrade_and_rotate_create_nothing)
{
	static const char *const commands[][3] = {
		{ "upgrade", "1.14.11" }, { "upgrade", "--rollback" }, { "upgrade" },
		{ "rotate", "certs" },    { "rotate", "gossip-key" },
	};
	_cleanup_kept_ struct kept kept = { 0 };

	kept_start(&kept);
	for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		cli_run(kept.kubeconfig, commands[i], &result);
		cr_expect_eq(result.exit_code, 1, "%s%s", result.output, result.error_output);
	}
	cr_expect_gt(apiserver_request_total(kept.server), 0);
	cr_expect_eq(apiserver_request_total(kept.server), apiserver_count(kept.server, "GET", "*"));
}

Test(verbs, upgrade_without_a_version_shows_the_way)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3 }, RUN_ARGV("upgrade"), &result);
	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	cli_assert_says(&result, "version 1.8.7");
	cli_assert_says(&result, "path Consul 1.8.7 to 1.10.12, then to ");
}

Test(verbs, options_that_would_do_nothing_are_refused)
{
	static const struct cli_rejection rows[] = {
		{ { "upgrade", "--via-versions" }, "error: --via-versions requires a VERSION" },
		{ { "upgrade", "1.14", "--rollback" }, "error: VERSION and --rollback cannot be combined" },
		{ { "upgrade", "1.14", "--via-versions", "--force" },
		  "error: --via-versions and --force cannot be combined" },
		{ { "rotate", "certs", "--pause" }, "error: --pause requires `rotate ca`" },
		{ { "rotate", "token" }, "error: cannot rotate \"token\"" },
		{ { "rotate", "gossip-key", "--cluster-domain", "x" },
		  "error: --cluster-domain applies only to `rotate certs`" },
		{ { "rotate", "ca", "--tls-ca-key", "x" },
		  "error: --tls-ca-cert and --tls-ca-key must be used together" },
	};

	cli_assert_rejected(rows, ARRAY_SIZE(rows));
}
