/* A cluster in a newer format, or with an invalid format number, is read but never changed. */
#include "cli.h"

#include "cmd/cmd.h"
#include "consul/model/stored_format.h"
#include "kept.h"
#include "scripted.h"
#include "support/cluster_changes.h"
#include "util/json.h"
#include "util/str.h"

#define RECORD_PATH CORE "configmaps/consul-record"
#define NEWER       "a newer plugin has stored"

/* Three servers that deploy has created. */
static struct kept kept;
static struct cluster *cluster;

static void setup(void)
{
	kept_start(&kept);
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--no-acls", "--wait=false", "--image", "consul:1.8.7"), NULL,
	            0, "created");
	cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .deployed = true, .api = { .routes = kept.routes } });
}

static void teardown(void)
{
	cluster_stop(cluster);
	kept_end(&kept);
}

TestSuite(stored_format, .init = setup, .fini = teardown, .timeout = 300);

static void set_number(const char *path, const char *number)
{
	cJSON *metadata = json_member(json_member(kept.objects, path), "metadata");

	json_set(json_member(metadata, "annotations"), STORED_FORMAT_ANNOTATION, json_string(number));
}

static void expect_refusal(const char *line, const char *text)
{
	const struct cluster_changes changes = { .cluster = cluster };
	_cleanup_strv_ struct strv words = STRV_INIT;
	_cleanup_result_ struct run_result result = { 0 };
	const size_t writes = cluster_changes_writes(&changes);

	strv_split(&words, line, ' ');
	cli_run_on(cluster, (const char *const *)words.items, &result);
	cr_expect(result.exit_code == 4 && cli_says(&result, text), "%s\nexit code %d: %s%s", line, result.exit_code,
	          result.output, result.error_output);
	cr_expect_eq(cluster_changes_writes(&changes), writes, "%s", line);
}

static const char *const changes[] = {
	"deploy --yes",
	"deploy --replicas 5 --yes",
	"deploy --secrets=only",
	"deploy -o yaml",
	("deploy --yes -f " CLI_RELEASED "render.yaml"),
	"upgrade 1.9 --yes",
	"upgrade --rollback --yes",
	"scale 5 --yes",
	"reap --yes",
	"reap --services --only-cluster --yes",
	"restart --yes",
	"restart --agents --yes",
	"replace consul-1 --yes",
	"failover --yes",
	"recover --yes",
	"recover --accept-data-loss --yes",
	"rotate certs --yes",
	"rotate ca gossip-key --yes",
	"uninstall --yes",
	("snapshot restore " ARCHIVE " --yes"),
	"snapshot schedule",
	"snapshot schedule --now",
	"snapshot schedule --remove --yes",
	"snapshot schedule --release --yes",
	"client agent",
	"client dataplane",
	"client helm",
	"client app web",
	"client app web --remove",
	"client dns",
	"client machine vm1 --remove",
	"client peer --to-namespace west",
	"client prometheus",
	"client token ci",
	"ui --create-token",
	"ui --revoke-token",
	"diff",
};

Test(stored_format, every_change_and_its_dry_run_refuse_a_newer_format_before_any_write)
{
	set_number(SET_PATH, "11");
	ARRAY_FOR_EACH (line, changes, ARRAY_SIZE(changes)) {
		_cleanup_free_ char *dry_run = xasprintf("%s --dry-run", *line);

		expect_refusal(*line, NEWER " statefulset/consul in format 11");
		if (!str_starts_with(*line, "ui ") && !str_equal(*line, "diff") && !str_starts_with(*line, "recover"))
			expect_refusal(dry_run, "upgrade the plugin");
	}
}

Test(stored_format, the_list_of_changes_has_every_command_that_can_change_a_cluster)
{
	for (const struct command *const *command = cmd_commands; *command; command++) {
		bool is_listed = false;

		ARRAY_FOR_EACH (line, changes, ARRAY_SIZE(changes))
			is_listed |= !(*command)->is_group && str_starts_with(*line, (*command)->name);
		cr_expect_eq(is_listed, (*command)->changes != NULL, "%s", (*command)->name);
		cr_expect(is_listed || !option_find((*command)->options, "dry-run", 0), "%s", (*command)->name);
	}
}

Test(stored_format, the_record_alone_protects_an_uninstalled_cluster)
{
	static const char *const lines[] = { "deploy --yes",
		                             "deploy --dry-run",
		                             "deploy --secrets=only",
		                             ("deploy --yes -f " CLI_RELEASED "render.yaml"),
		                             "uninstall --delete-data --delete-keys --yes",
		                             "snapshot schedule --remove --yes",
		                             "client token ci --remove" };
	_cleanup_free_ char *before = NULL, *after = NULL;

	json_set(kept.objects, SET_PATH, NULL);
	set_number(RECORD_PATH, "11");
	/* A later format may store anything in the record. */
	json_set(json_member(kept.objects, RECORD_PATH), "data", json_object("other", json_string("x"), NULL));
	before = kept_text(&kept);
	ARRAY_FOR_EACH (line, lines, ARRAY_SIZE(lines)) {
		_cleanup_strv_ struct strv words = STRV_INIT;

		strv_split(&words, *line, ' ');
		kept_expect(kept.kubeconfig, (const char *const *)words.items, NULL, 4,
		            NEWER " configmap/consul-record");
	}
	after = kept_text(&kept);
	cr_expect_str_eq(after, before);
}

Test(stored_format, a_newer_format_is_still_read)
{
	set_number(SET_PATH, "11");
	cli_expect_on(cluster, RUN_ARGV("health"), 0, "CON557 " NEWER " this cluster in format 11");
	cli_expect_on(cluster, RUN_ARGV("history"), 0, "consul");
	cli_expect_on(cluster, RUN_ARGV("upgrade"), 0, "1.8.7");
	cli_expect_on(cluster, RUN_ARGV("deploy", "--show-values=all"), 0, "replicas: 3");
}

Test(stored_format, health_withdraws_a_command_that_would_be_refused)
{
	static const struct cluster_server servers[] = { { 0 } };

	json_set(json_member(json_member(kept.objects, SET_PATH), "spec"), "replicas", json_int(1));
	cluster_stop(cluster);
	cluster = cluster_start(&(struct cluster_options){
	    .count = 1, .servers = servers, .deployed = true, .api = { .routes = kept.routes } });
	cli_expect_on(cluster, RUN_ARGV("health"), 0, "next kubectl consul scale 3");
	set_number(SET_PATH, "11");
	cli_expect_on(cluster, RUN_ARGV("health"), 0, "cannot run now: cannot change the cluster: " NEWER);
}

Test(stored_format, values_of_a_newer_format_are_not_reported_as_damaged)
{
	cJSON *metadata = json_member(json_member(kept.objects, SET_PATH), "metadata");

	set_number(SET_PATH, "11");
	json_set(json_member(metadata, "annotations"), "kubectl-consul/values", json_string("a later encoding"));
	expect_refusal("deploy", NEWER);
	cli_expect_on(cluster, RUN_ARGV("deploy", "--show-values=all"), 1, "upgrade the plugin");
}

Test(stored_format, an_invalid_number_is_refused_until_it_is_removed)
{
	set_number(SET_PATH, "ten");
	cli_expect_on(cluster, RUN_ARGV("health"), 0,
	              "CON557 the annotation kubectl-consul/format is not a format number");
	expect_refusal("scale 5 --yes", "kubectl annotate statefulset consul kubectl-consul/format- -n consul");
	set_number(SET_PATH, NULL);
	cli_expect_on(cluster, RUN_ARGV("scale", "5", "--dry-run", "--skip-preflight"), 0, "dry run");
}

Test(stored_format, a_missing_number_is_not_a_difference_and_deploy_stores_it)
{
	set_number(SET_PATH, NULL);
	set_number(RECORD_PATH, NULL);
	kept_expect(kept.kubeconfig, RUN_ARGV("diff"), NULL, 0, "no object would change");
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--wait=false"), NULL, 0, "statefulset.apps/consul unchanged");
	cr_expect_eq(stored_format_of(json_get(kept.objects, SET_PATH)), STORED_FORMAT_CURRENT);
	cr_expect_eq(stored_format_of(json_get(kept.objects, RECORD_PATH)), STORED_FORMAT_CURRENT);
}

Test(stored_format, a_render_of_a_newer_plugin_is_not_applied)
{
	const size_t patches = kept_patches(&kept);
	_cleanup_json_ cJSON *set = cJSON_Duplicate(json_get(kept.objects, SET_PATH), true);
	_cleanup_free_ char *text = NULL;

	json_set(json_member(json_member(set, "metadata"), "annotations"), STORED_FORMAT_ANNOTATION, json_string("11"));
	text = json_text(set);
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "-f", "-", "--yes"), text, 4, "a newer plugin has rendered");
	cr_expect_eq(kept_patches(&kept), patches);
}
