/* `uninstall` deletes what `deploy` made, and nothing else. */
#include "kept.h"
#include "cli.h"
#include "plugin.h"

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define POLICY      "/apis/policy/v1/namespaces/consul/poddisruptionbudgets"
#define POLICY_BETA "/apis/policy/v1beta1/namespaces/consul/poddisruptionbudgets"

/* Who made an object: with the labels that each gives it. */
#define NAME(instance) "app.kubernetes.io/name=consul,app.kubernetes.io/instance=" instance
#define OURS           NAME("consul") ",app.kubernetes.io/managed-by=kubectl-consul"
#define SERVERS        NAME("consul") ",app.kubernetes.io/component=server"
#define CHART          SERVERS ",app.kubernetes.io/managed-by=Helm"
#define OTHER_CLUSTER  NAME("other") ",app.kubernetes.io/managed-by=kubectl-consul"

static const struct row {
	const char *path, *labels;
	bool goes;          /* without options */
	bool goes_with_all; /* with --delete-data and --delete-keys */
} rows[] = {
	{ "/apis/apps/v1/namespaces/consul/statefulsets/consul", OURS, true, true },
	{ "/apis/apps/v1/namespaces/consul/statefulsets/other", OTHER_CLUSTER, false, false },
	{ "/apis/apps/v1/namespaces/consul/statefulsets/consul-consul-server", CHART, false, false },
	{ CORE "services/consul", "", false, false },
	{ CORE "services/consul-client", OURS, true, true },
	{ CORE "configmaps/consul-server", OURS, true, true },
	{ CORE "configmaps/consul", CHART, false, false },
	{ CORE "serviceaccounts/consul", "app=consul", false, false },
	{ CORE "secrets/consul-tls", OURS, false, true },
	{ CORE "secrets/consul-gossip", "", false, false },
	{ CORE "secrets/consul-ca", CHART, false, false },
	{ CORE "persistentvolumeclaims/data-consul-0", SERVERS, false, true },
	{ CORE "persistentvolumeclaims/data-consul-1", "app=consul", false, false },
	{ CORE "persistentvolumeclaims/data-consul-consul-server-0", SERVERS, false, false },
	{ CORE "pods/consul-consul-server-0", SERVERS, false, false },
};

/* The same name in two versions of the API is one object. */
static void add(struct kept *kept, const char *path, const char *labels)
{
	_cleanup_strv_ struct strv pairs = STRV_INIT;
	cJSON *map = cJSON_CreateObject();

	strv_split(&pairs, labels, ',');
	for (size_t i = 0; i < pairs.count; i++) {
		char *value = strchr(pairs.items[i], '=');

		if (value) {
			*value = '\0';
			json_set(map, pairs.items[i], json_string(value + 1));
		}
	}
	json_set(kept->objects, path,
	         json_object("metadata",
	                     json_object("name", json_string(strrchr(path, '/') + 1), "uid",
	                                 json_string(strstr(path, "/namespaces/")), "labels", map, NULL),
	                     NULL));
}

/* On an API server without this path (NULL: it has all). */
static void uninstall(struct kept *kept, const char *unserved, const char *const *words, struct run_result *ret_result)
{
	const struct apiserver_route routes[] = {
		{ .path = unserved ? unserved : "/none", .answer = { .status = 404, .body = "404 page not found\n" } },
		{ .path = "*", .make = kept_answer_list, .context = kept },
		{ 0 },
	};
	struct apiserver *server = apiserver_start(&(struct apiserver_options){ .routes = routes });
	struct kubeconfig config = { .namespace_name = "consul", .server = apiserver_url(server) };
	_cleanup_free_ char *kubeconfig = kubeconfig_text(&config);

	cli_run(kubeconfig, words, ret_result);
	apiserver_stop(server);
}

Test(uninstall, deletes_only_what_deploy_made)
{
	for (int all = 0; all <= 1; all++) {
		_cleanup_kept_ struct kept kept = { 0 };
		_cleanup_result_ struct run_result result = { 0 };

		kept_start(&kept);
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			add(&kept, rows[i].path, rows[i].labels);
		uninstall(&kept, NULL,
		          all ? RUN_ARGV("uninstall", "--yes", "--delete-data", "--delete-keys")
		              : RUN_ARGV("uninstall", "--yes"),
		          &result);
		cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			cr_expect_eq(json_get(kept.objects, rows[i].path) == NULL,
			             all ? rows[i].goes_with_all : rows[i].goes, "%s, all: %d", rows[i].path, all);
	}
}

/* Kubernetes 1.20 has only the old version, 1.25 only the other one, and those between have both. */
Test(uninstall, finds_the_budget_in_each_version_of_kubernetes)
{
	static const struct {
		const char *unserved, *paths[2];
	} versions[] = {
		{ "/apis/policy/v1/*", { POLICY_BETA "/consul", NULL } },
		{ "/apis/policy/v1beta1/*", { POLICY "/consul", NULL } },
		{ NULL, { POLICY "/consul", POLICY_BETA "/consul" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
		_cleanup_kept_ struct kept kept = { 0 };
		_cleanup_result_ struct run_result result = { 0 };
		const char *first;

		kept_start(&kept);
		for (size_t k = 0; k < 2 && versions[i].paths[k]; k++)
			add(&kept, versions[i].paths[k], OURS);
		uninstall(&kept, versions[i].unserved, RUN_ARGV("uninstall", "--yes"), &result);
		cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
		first = strstr(result.output, "poddisruptionbudget.policy/consul deleted\n");
		cr_expect_not_null(first, "%zu: %s", i, result.output);
		cr_expect_null(first ? strstr(first + 1, "poddisruptionbudget") : NULL, "%s", result.output);
		cr_expect_null(json_get(kept.objects, versions[i].paths[0]));
	}
}

static cJSON *metadata_of(struct kept *kept, const char *path)
{
	return cJSON_GetObjectItem(cJSON_GetObjectItem(kept->objects, path), "metadata");
}

Test(uninstall, never_calls_a_claim_kept_that_is_being_deleted)
{
	_cleanup_kept_ struct kept kept = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	kept_start(&kept);
	add(&kept, rows[0].path, OURS);
	add(&kept, CORE "persistentvolumeclaims/data-consul-0", SERVERS);
	json_set(metadata_of(&kept, CORE "persistentvolumeclaims/data-consul-0"), "deletionTimestamp",
	         json_string("2026-01-01T00:00:00Z"));
	uninstall(&kept, NULL, RUN_ARGV("uninstall", "--yes"), &result);
	cli_assert_error(&result, 4, "refused: the data would be lost: PVC data-consul-0 is being deleted");
	cr_expect_not_null(json_get(kept.objects, rows[0].path));
	run_result_release(&result);
	uninstall(&kept, NULL, RUN_ARGV("uninstall", "--dry-run", "--snapshot", "/tmp/no-such.snap"), &result);
	cli_assert_says(&result, "persistentvolumeclaim/data-consul-0");
	cr_expect_not(cli_says(&result, "Kept"), "%s", result.output);
}

Test(uninstall, says_what_becomes_of_the_volumes)
{
	static const struct {
		const char *policy, *says;
	} policies[] = {
		{ "Delete", "The data will be lost. To save a copy first, add --snapshot" },
		{ "Retain", "The data remains on PersistentVolume pv-0" },
		{ NULL, "unless its volumes have the reclaim policy Retain (not checked)" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(policies); i++) {
		_cleanup_kept_ struct kept kept = { 0 };
		_cleanup_result_ struct run_result result = { 0 };

		kept_start(&kept);
		add(&kept, CORE "persistentvolumeclaims/data-consul-0", SERVERS);
		json_set(cJSON_GetObjectItem(kept.objects, CORE "persistentvolumeclaims/data-consul-0"), "spec",
		         json_object("volumeName", json_string("pv-0"), NULL));
		if (policies[i].policy)
			json_set(kept.objects, "/api/v1/persistentvolumes/pv-0",
			         json_object("metadata", json_object("name", json_string("pv-0"), NULL), "spec",
			                     json_object("persistentVolumeReclaimPolicy",
			                                 json_string(policies[i].policy), NULL),
			                     NULL));
		uninstall(&kept, NULL, RUN_ARGV("uninstall", "--delete-data", "--dry-run"), &result);
		cli_assert_says(&result, policies[i].says);
	}
}

Test(uninstall, deletes_the_backups_only_with_a_warning_and_can_keep_them)
{
	static const char data[] = CORE "persistentvolumeclaims/data-consul-0";
	static const char backups[] = CORE "persistentvolumeclaims/consul-snapshots";
	_cleanup_kept_ struct kept kept = { 0 };
	_cleanup_result_ struct run_result keeping = { 0 }, deleting = { 0 };

	kept_start(&kept);
	add(&kept, rows[0].path, OURS);
	add(&kept, "/apis/batch/v1/namespaces/consul/cronjobs/consul-snapshot", OURS);
	add(&kept, data, SERVERS);
	add(&kept, backups, OURS);
	uninstall(&kept, NULL, RUN_ARGV("uninstall", "--yes", "--delete-data", "--keep-backups"), &keeping);
	cli_assert_exit(&keeping, 0);
	cr_expect_null(json_get(kept.objects, data));
	cr_expect_not_null(json_get(kept.objects, backups));
	cr_expect_not_null(json_get(kept.objects, CORE "configmaps/consul-snapshot"));
	uninstall(&kept, NULL, RUN_ARGV("uninstall", "--yes", "--delete-data"), &deleting);
	cli_assert_says(&deleting,
	                "holds the scheduled backups, will be deleted. To keep the backups, add --keep-backups");
	cr_expect_null(json_get(kept.objects, backups));
}

Test(uninstall, a_terminal_shows_each_object_once_unless_the_output_is_wide)
{
	for (size_t wide = 0; wide <= 1; wide++) {
		_cleanup_kept_ struct kept kept = { .lists = true };
		_cleanup_result_ struct run_result result = { 0 };

		kept_start(&kept);
		add(&kept, CORE "services/consul-client", OURS);
		add(&kept, CORE "services/consul-ui", OURS);
		run_program(&(struct run_options){ .argv = RUN_ARGV("uninstall", "--yes", wide ? "-owide" : NULL),
		                                   .kubeconfig = kept.kubeconfig,
		                                   .terminal = true },
		            &result);
		cli_assert_exit(&result, 0);
		cli_assert_says(&result, wide ? "service/consul-ui deleted" : "service: consul-client, consul-ui");
		cr_expect_eq(plugin_count(result.output, "consul-ui"), 1 + wide, "%s", result.output);
		cr_expect_null(json_get(kept.objects, CORE "services/consul-ui"));
	}
}
