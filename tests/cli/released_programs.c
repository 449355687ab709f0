/*
 * A program that follows the manual of the released commit keeps working: its command lines end with the same exit
 * codes, and its metrics, JSON members and object names are still there. The exceptions are in the changelog.
 */
#include "cli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cmd/cli/manual.h"
#include "kept.h"
#include "restore_stage.h"
#include "scripted.h"
#include "support/catalog.h"
#include "support/cluster_changes.h"
#include "support/installation.h"
#include "support/pki.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/mem.h"
#include "util/str.h"

static const char object[] = "apiVersion: v1\n"
                             "kind: ConfigMap\n"
                             "metadata:\n"
                             "  name: ours\n";

/* The lines of a file of the release, without comments. */
static void read_lines(const char *name, struct strv *ret_lines)
{
	_cleanup_free_ char *path = xasprintf(CLI_RELEASED "%s", name);
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct strv lines = { 0 };

	cr_assert_eq(file_read(path, &text, &err), 0, "%s: tests run in the top directory", path);
	strv_split(&lines, buf_text(&text), '\n');
	*ret_lines = (struct strv){ 0 };
	for (size_t i = 0; i < lines.count; i++)
		if (lines.items[i][0] && lines.items[i][0] != '#')
			strv_add(ret_lines, lines.items[i]);
	strv_release(&lines);
	cr_assert_gt(ret_lines->count, 0);
}

/* ------------------------------------------------------------------------------------------- what the runs need */

struct world {
	char directory[32];
	struct pki *pki;
	struct cluster *cluster; /* of healthy servers */
	struct kept kept;        /* an empty namespace, for deploy */
	char *kubeconfig;        /* leads to the cluster */
	struct cluster_changes changes;
	struct buf archive;
	struct apiserver_route snapshots[2];
};

#define SET_LIST                                                                                                       \
	"{\"items\":[{\"metadata\":{\"name\":\"consul\",\"namespace\":\"consul\",\"uid\":\"u\"},\"spec\":{"            \
	"\"selector\":{\"matchLabels\":{\"app\":\"consul\"}},\"template\":{\"spec\":{\"containers\":[{\"name\":"       \
	"\"consul\",\"image\":\"consul\",\"args\":[\"agent\",\"-server\"]}]}}}}]}"

static const struct apiserver_route of_servers[] = {
	{ .path = "/version", .answer = { .body = "{}" } },
	{ .path = "/apis/apps/v1/statefulsets", .answer = { .body = SET_LIST } },
	{ .path = "*/log",
	  .answer = { .content_type = "text/plain", .body = "2026-01-01T00:00:00Z [ERROR] agent: a line\n" } },
	{ .pod = "*", .path = "/v1/catalog/nodes", .answer = { .body = "[]" } },
	{ 0 },
};

/* For client: the leader's settings, the Service, and a namespace without Secrets. */
static const struct apiserver_route for_clients[] = {
	{ .pod = "consul-0",
	  .path = "/v1/agent/self",
	  .answer.body =
	      "{\"Config\":{\"Datacenter\":\"dc1\",\"NodeName\":\"consul-0\",\"Server\":true,\"Version\":\"1.14.11\"},"
	      "\"DebugConfig\":{\"ACLsEnabled\":false,\"DNSDomain\":\"consul.\",\"Telemetry\":{\"MetricsPrefix\":"
	      "\"consul\","
	      "\"PrometheusOpts\":{\"Expiration\":\"5m0s\"},\"DisableHostname\":true}},"
	      "\"Stats\":{\"raft\":{\"state\":\"Leader\"}}}" },
	{ .path = "*/services/consul-dns",
	  .answer.body = "{\"spec\":{\"clusterIP\":\"10.0.0.53\",\"ports\":[{\"name\":\"dns-udp\",\"port\":53}]}}" },
	{ .method = "GET",
	  .path = "*/shop/secrets/*",
	  .answer = { .status = 404, .body = STATUS_FAILURE(404, "NotFound", "not found") } },
	{ .path = "*/namespaces/shop*", .answer.body = "{}" },
	{ 0 },
};

/* For reap and for restore with --key-prefix: Consul has no service, token or key. */
static const struct apiserver_route without_data[] = {
	{ .pod = "*", .path = "/v1/internal/ui/nodes", .answer.body = "[]" },
	{ .pod = "*", .path = "/v1/acl/*s", .answer.body = "[]" },
	{ .pod = "*", .method = "GET", .path = "/v1/kv/*", .answer.status = 404 },
	{ .path = "/api/v1/pods", .answer.body = "{\"items\":[]}" },
	{ .path = "/api/v1/nodes", .answer.body = "{\"items\":[]}" },
	{ 0 },
};

/* For uninstall. */
static const struct apiserver_route lists[] = {
	{ .path = "*/statefulsets", .query = "labelSelector=app.kubernetes.io%2F", .answer = { .body = SET_LIST } },
	{ .path = "*", .query = "labelSelector=app.kubernetes.io%2F", .answer = { .body = "{\"items\":[]}" } },
	{ 0 },
};

static void serve_snapshots(struct world *world)
{
	_cleanup_err_ struct err err = ERR_INIT;

	world->archive.max = BUF_TEXT_MAX;
	cr_assert_eq(file_read(ARCHIVE, &world->archive, &err), 0);
	world->snapshots[0] =
	    (struct apiserver_route){ .pod = "*",
		                      .path = "/v1/snapshot",
		                      .answer = { .body = world->archive.data, .length = world->archive.len } };
	apiserver_add(cluster_api(world->cluster), world->snapshots, NULL, NULL);
}

static void put_file(const struct world *world, const char *name, const char *text)
{
	_cleanup_free_ char *path = xasprintf("%s/%s", world->directory, name);
	FILE *file = fopen(path, "we");

	cr_assert_not_null(file);
	cr_assert_geq(fputs(text, file), 0);
	cr_assert_eq(fclose(file), 0);
}

static void put_snapshot_of_other_servers(struct world *world)
{
	_cleanup_live_ struct live *other = live_new();

	restore_add_token(other, 1, "operator", NULL);
	restore_write_snapshot(&(struct stage){ other, world->directory }, "other.snap", NULL, 0);
}

static void world_start(struct world *world)
{
	_cleanup_free_ char *key = NULL;

	*world = (struct world){ .directory = "/tmp/cli-released-XXXXXX" };
	cr_assert_not_null(mkdtemp(world->directory));
	world->pki = pki_new(NULL);
	key = pki_ca_key(world->pki);
	world->cluster = cluster_start(&(struct cluster_options){ .count = 3, .api = { .routes = of_servers } });
	world->changes.cluster = world->cluster;
	cluster_changes_begin(&world->changes);
	serve_snapshots(world);
	apiserver_add(cluster_api(world->cluster), without_data, NULL, NULL);
	world->kubeconfig = cluster_kubeconfig(world->cluster);
	kept_start(&world->kept);
	apiserver_add(world->kept.server, lists, NULL, NULL);
	put_file(world, "values.yaml", "podLabels: {team: blue}\n");
	put_file(world, "ca.crt", pki_ca(world->pki));
	put_file(world, "ca.key", key);
	put_file(world, "client.crt", pki_client(world->pki, PKI_CLIENT_GOOD)->certificate);
	put_file(world, "client.key", pki_client(world->pki, PKI_CLIENT_GOOD)->key);
	put_file(world, "token", "a-token\n");
	put_file(world, "kubeconfig", world->kubeconfig);
	put_file(world, "object.yaml", object);
	put_file(world, "settings.json", "{\"log_level\":\"debug\"}");
	put_snapshot_of_other_servers(world);
}

static void world_end(struct world *world)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_program(&(struct run_options){ .program = "/bin/rm", .argv = RUN_ARGV("-r", world->directory) }, &result);
	kept_end(&world->kept);
	free(world->kubeconfig);
	cluster_stop(world->cluster);
	cluster_changes_end(&world->changes);
	buf_release(&world->archive);
	pki_free(world->pki);
}

/* line: an exit code and words; DIR at the start of a word is the directory. */
static void run_line(const struct world *world, const char *line)
{
	char *end;
	long exit_code = strtol(line, &end, 10);
	struct strv parts = { 0 }, words = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	strv_split(&parts, end + 1, ' ');
	for (size_t i = 0; i < parts.count; i++)
		if (str_starts_with(parts.items[i], "DIR"))
			strv_addf(&words, "%s%s", world->directory, parts.items[i] + strlen("DIR"));
		else
			strv_add(&words, parts.items[i]);
	run_program(
	    &(struct run_options){ .argv = (const char *const *)words.items,
	                           .kubeconfig = str_is_one_of(parts.items[0], RUN_ARGV("deploy", "diff", "uninstall"))
	                                             ? world->kept.kubeconfig
	                                             : world->kubeconfig,
	                           .terminal = str_equal(parts.items[0], "shell") },
	    &result);
	if (!str_equal(parts.items[0], "shell"))
		cli_assert_harmless(&result);
	cr_expect(result.exit_code == exit_code && !cli_says(&result, "--help' for usage"), "%s\nexit code %d: %s%s",
	          line, result.exit_code, result.output, result.error_output);
	strv_release(&parts);
	strv_release(&words);
}

/* ------------------------------------------------------------------------------------------- tests */

Test(released_programs, every_command_line_ends_as_it_did)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	read_lines("runs", &lines);
	for (size_t i = 0; i < lines.count;) {
		struct world world;

		cr_assert(str_starts_with(lines.items[i], "["), "%s", lines.items[i]);
		world_start(&world);
		if (str_equal(lines.items[i], "[clients]"))
			apiserver_add(cluster_api(world.cluster), for_clients, NULL, NULL);
		for (i++; i < lines.count && !str_starts_with(lines.items[i], "["); i++)
			run_line(&world, lines.items[i]);
		world_end(&world);
	}
}

Test(released_programs, a_removed_option_is_a_usage_error_and_has_a_step_in_the_changelog)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	read_lines("removed", &lines);
	ARRAY_FOR_EACH (line, lines.items, lines.count) {
		_cleanup_strv_ struct strv words = STRV_INIT;
		_cleanup_result_ struct run_result result = { 0 };
		_cleanup_free_ char *row = xasprintf("\n| %s ", *line);

		strv_split(&words, *line, ' ');
		cli_run(NULL, (const char *const *)words.items, &result);
		cli_assert_exit(&result, 1);
		cli_assert_says(&result, "Error: unknown flag");
		cr_expect(strstr(manual_find("changelog")->text, row), "%s", *line);
	}
}

/* usage: "snapshot save", or "snapshot save --overwrite". A line has an option as a word, or before "=". */
static bool line_has(const char *line, const char *usage)
{
	const char *option = strstr(usage, " --");
	_cleanup_free_ char *words = xasprintf("%s ", strchr(line, ' ') + 1);
	_cleanup_free_ char *command =
	    xasprintf("%.*s ", (int)(option ? (size_t)(option - usage) : strlen(usage)), usage);
	_cleanup_free_ char *bare = xasprintf("%s ", option ? option : ""),
	                    *with_value = xasprintf("%s=", option ? option : "");

	return str_starts_with(words, command) && (!option || strstr(words, bare) || strstr(words, with_value));
}

Test(released_programs, every_command_and_option_is_in_a_command_line)
{
	_cleanup_strv_ struct strv usages = STRV_INIT, lines = STRV_INIT;

	read_lines("options", &usages);
	read_lines("runs", &lines);
	ARRAY_FOR_EACH (usage, usages.items, usages.count) {
		bool is_used = false;

		ARRAY_FOR_EACH (line, lines.items, lines.count)
			is_used |= !str_starts_with(*line, "[") && line_has(*line, *usage);
		cr_expect(is_used, "%s", *usage);
	}
}

/* The file lists each metric with its labels. */
static void expect_metrics(const char *file, const char *output)
{
	_cleanup_strv_ struct strv metrics = STRV_INIT;

	read_lines(file, &metrics);
	for (size_t i = 0; i < metrics.count; i++) {
		_cleanup_free_ char *line = xasprintf("\n%s ", metrics.items[i]);

		cr_expect(strstr(output, line), "%s\n%s", metrics.items[i], output);
	}
}

Test(released_programs, metrics_are_named_as_they_were)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3 }, RUN_ARGV("health", "-o", "openmetrics"), &result);
	expect_metrics("metrics", result.output);
}

Test(released_programs, health_has_the_members_that_it_had)
{
	static const struct cluster_server servers[] = { { 0 }, { .waiting = "CrashLoopBackOff" }, { 0 } };
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .servers = servers }, RUN_ARGV("health", "-o", "json"),
	             &result);
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "health.schema.json");
}

static void run_with_catalog(const char *const *words, struct run_result *ret_result)
{
	struct catalog_script script = { .count = 4, .per_node = 2, .plain_http = true };
	_cleanup_cluster_ struct cluster *cluster = catalog_start(&script, NULL);

	cli_run_on(cluster, words, ret_result);
}

Test(released_programs, service_instances_have_the_released_metrics_and_json)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_with_catalog(RUN_ARGV("health", "--deep", "-o", "openmetrics"), &result);
	expect_metrics("metrics-deep", result.output);
	run_result_release(&result);
	run_with_catalog(RUN_ARGV("health", "--deep", "-o", "json"), &result);
	cli_assert_says(&result, "\"serviceInstances\"");
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "health.schema.json");
	run_result_release(&result);
	run_with_catalog(RUN_ARGV("reap", "--services", "--tokens", "--only-cluster", "--dry-run", "-o", "json"),
	                 &result);
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "reap.schema.json");
}

Test(released_programs, clients_have_the_released_metrics_and_json)
{
	static const struct scripted_workload agents[] = {
		{ .name = "agents", .component = "client", .desired = 3, .unready = 3 }, { 0 }
	};
	static struct installation_script script = { .workloads = agents };
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_result_ struct run_result result = { 0 };

	installation_add(cluster, &script);
	cli_run_on(cluster, RUN_ARGV("health", "-o", "openmetrics"), &result);
	expect_metrics("metrics-clients", result.output);
	run_result_release(&result);
	cli_run_on(cluster, RUN_ARGV("health", "-o", "json", "--fail-on=clients"), &result);
	cli_assert_exit(&result, 3);
	cli_assert_says(&result, "\"clients\": {");
	cli_assert_says(&result, "\"clientFault\": true");
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "health.schema.json");
}

Test(released_programs, top_has_the_released_json)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run(NULL, RUN_ARGV("top", ARCHIVE, "-o", "json"), &result);
	cli_assert_valid(&result, "json-and-more", CLI_RELEASED "top.schema.json");
}

Test(released_programs, objects_are_printed_with_their_released_names)
{
	const char *values = CLI_RELEASED "values.yaml";
	_cleanup_strv_ struct strv names = STRV_INIT, printed = STRV_INIT;
	_cleanup_result_ struct run_result result = { 0 };

	read_lines("objects", &names);
	cli_run(NULL, RUN_ARGV("deploy", "-n", "consul", "--values", values, "--dry-run", "-o", "name"), &result);
	strv_split(&printed, result.output, '\n');
	for (size_t i = 0; i < names.count; i++)
		cr_expect(strv_contains(&printed, names.items[i]), "%s\n%s%s", names.items[i], result.output,
		          result.error_output);
}
