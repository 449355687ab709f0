/*
 * deploy of another version of Consul to servers that run. They are scripted, and answer as Consul 1.8.7 does; which
 * versions may follow is from Consul's documentation (include/consul/plan/upgrade.h).
 */
#include "cli.h"

#include <ftw.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "scripted.h"
#include "support/cluster_rollout.h"
#include "kept.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define REPOSITORY "docker.io/hashicorp/consul:"

/* Three servers that deploy made, of this version. */
struct scene {
	struct kept kept;
	struct cluster_server servers[3];
	struct cluster *cluster;
	char *before; /* all objects */
};

static void begin_with(struct scene *scene, const char *version, const char *backups)
{
	_cleanup_free_ char *image = xasprintf(REPOSITORY "%s", version);
	_cleanup_result_ struct run_result result = { 0 };

	kept_start(&scene->kept);
	cli_run(scene->kept.kubeconfig, RUN_ARGV("deploy", "--no-acls", "--wait=false", "--image", image, backups),
	        &result);
	cli_assert_exit(&result, 0);
	for (size_t i = 0; i < ARRAY_SIZE(scene->servers); i++)
		scene->servers[i] = (struct cluster_server)WELL_VERSION(version);
	scene->before = json_text(scene->kept.objects);
	scene->cluster = cluster_start(&(struct cluster_options){
	    .servers = scene->servers, .count = 3, .deployed = true, .api = { .routes = scene->kept.routes } });
}

static void begin(struct scene *scene, const char *version)
{
	begin_with(scene, version, NULL);
}

static void end(struct scene *scene)
{
	cluster_stop(scene->cluster);
	kept_end(&scene->kept);
	free(scene->before);
}

#define _cleanup_scene_ _cleanup_(end)

static void assert_unchanged(const struct scene *scene)
{
	_cleanup_free_ char *after = json_text(scene->kept.objects);

	cr_assert_str_eq(after, scene->before);
}

/* Runs deploy with words on such servers: exit code, texts that it says, and that nothing was changed. */
struct row {
	const char *version;
	const char *words[6];
	int exit_code;
	const char *says[4];
};

static void try_row(const struct row *row)
{
	const char *words[ARRAY_SIZE(row->words) + 2] = { "deploy" };
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	memcpy(words + 1, row->words, sizeof(row->words));
	begin(&scene, row->version);
	cli_run_on(scene.cluster, words, &result);
	cr_expect_eq(result.exit_code, row->exit_code, "%s %s: %d\n%s%s", row->words[0], row->words[1],
	             result.exit_code, result.output, result.error_output);
	for (size_t i = 0; i < ARRAY_SIZE(row->says) && row->says[i]; i++)
		cli_assert_says(&result, row->says[i]);
	assert_unchanged(&scene);
}

Test(versions, diff_refuses_what_deploy_would)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	begin(&scene, "1.8.7");
	cli_run_on(scene.cluster, RUN_ARGV("diff", "--image", "1.14.11"), &result);
	cr_expect_eq(result.exit_code, 4, "%s%s", result.output, result.error_output);
	cli_assert_says(&result, "error: Consul 1.8.7 cannot be upgraded to 1.14.11 in one step");
	cli_expect_on(scene.cluster, RUN_ARGV("upgrade", "1.14.11", "--diff"), 4, "cannot be upgraded to 1.14.11");
	assert_unchanged(&scene);
}

Test(versions, diff_shows_each_step_of_the_path)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	begin(&scene, "1.8.7");
	cli_run_on(scene.cluster, RUN_ARGV("diff", "--image", "1.14.11", "--via-versions"), &result);
	cli_assert_exit(&result, 1);
	cli_assert_says(&result, "upgrade: Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11");
	cli_assert_says(&result, "image: " REPOSITORY "1.14.11");
	cli_assert_says(&result, "2. restart the servers to run " REPOSITORY "1.10.12");
	cli_assert_says(&result, "4. restart the servers to run " REPOSITORY "1.14.11");
	assert_unchanged(&scene);
}

Test(versions, an_upgrade_that_is_too_far_is_refused_with_the_next_step)
{
	static const struct row rows[] = {
		{ "1.8.7",
		  { "--image", REPOSITORY "1.14.11" },
		  4,
		  { "error: Consul 1.8.7 cannot be upgraded to 1.14.11 in one step",
		    "next step: kubectl consul upgrade " REPOSITORY "1.10.12 -n consul",
		    "to run all 3 steps: kubectl consul upgrade " REPOSITORY "1.14.11 --via-versions -n consul" } },
		{ "1.21.5",
		  { "--image", REPOSITORY "2.1.0", "--skip-preflight" },
		  4,
		  { "Consul 1.21.5 cannot be upgraded to 2.1.0 in one step",
		    "next step: kubectl consul upgrade " REPOSITORY "2.0.4 -n consul" } },
		{ "1.8.7", { "--image", REPOSITORY "1.14.11", "--dry-run" }, 4, { "in one step", "next step: " } },
		{ "1.8.7",
		  { "--image", REPOSITORY "1.14.11", "--preflight" },
		  4,
		  { "PROBLEM image", "Consul 1.8.7 cannot be upgraded to 1.14.11", REPOSITORY "1.10.12 -n consul" } },
		{ "1.14.11",
		  { "--image", REPOSITORY "1.12.9" },
		  4,
		  { "error: Consul 1.14.11 cannot be downgraded to 1.12.9",
		    "to do it anyway: kubectl consul upgrade " REPOSITORY "1.12.9 --force -n consul" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}

Test(versions, a_render_only_warns_and_a_dry_run_shows_the_path)
{
	static const struct row rows[] = {
		{ "1.8.7",
		  { "--image", REPOSITORY "1.14.11", "-o", "yaml" },
		  0,
		  { "Warning: Consul 1.8.7 cannot be upgraded", "image: " REPOSITORY "1.14.11" } },
		{ "1.8.7",
		  { "--image", REPOSITORY "1.14.11", "--via-versions", "--dry-run" },
		  0,
		  { "upgrade: Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11",
		    "statefulset.apps/consul configured (dry run)" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}

Test(versions, what_is_allowed_and_what_is_forced)
{
	static const struct row rows[] = {
		{ "1.8.7",
		  { "--image", REPOSITORY "1.10.12", "--preflight" },
		  0,
		  { "1.10.12 is a valid name; Consul 1.8.7 to 1.10.12" } },
		{ "1.8.7",
		  { "--image", REPOSITORY "1.14.11", "--force", "--dry-run" },
		  0,
		  { "Warning: Consul 1.8.7 cannot be upgraded to 1.14.11 in one step (deploying anyway because of "
		    "--force",
		    "statefulset.apps/consul configured (dry run)" } },
		{ "1.8.7",
		  { "--image", REPOSITORY "latest", "--dry-run" },
		  0,
		  { "has no version in its tag. Check that it contains Consul 1.8 to 1.10" } },
		{ "1.8.7",
		  { "--image", REPOSITORY "latest", "--via-versions" },
		  4,
		  { "--via-versions: the upgrade path to \"" REPOSITORY "latest\" is unknown" } },
		{ "1.8.7", { "--dry-run", "--via-versions", "--image", REPOSITORY "1.8.7" }, 0, { "unchanged" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}

Test(versions, a_change_of_the_minor_version_needs_a_copy)
{
	static const char refusal[] = "no copy can be saved: the cluster has no snapshot schedule";
	static const struct {
		const char *backups, *words[6];
		int exit_code;
		const char *text;
	} rows[] = {
		{ NULL, { "upgrade", "1.15.1", "--dry-run" }, 0, "1. save an undo copy" },
		{ NULL, { "diff", "--image", "1.15.1" }, 1, "1. save an undo copy" },
		{ NULL, { "upgrade", "1.15.1", "--dry-run", "--no-undo" }, 0, "1. restart the servers" },
		{ NULL, { "upgrade", "1.12.9", "--dry-run", "--force" }, 0, "1. save an undo copy" },
		{ "--no-backups", { "upgrade", "1.14.12", "--dry-run" }, 0, "1. restart the servers" },
		{ "--no-backups",
		  { "upgrade", "1.15.1", "--dry-run", "--snapshot=new.snap" },
		  0,
		  "1. save a snapshot" },
		{ "--no-backups",
		  { "upgrade", "1.15.1", "--yes" },
		  4,
		  "kubectl consul upgrade 1.15.1 --yes --no-undo -n consul" },
		{ "--no-backups", { "upgrade", "1.15.1", "--dry-run" }, 4, refusal },
		{ "--no-backups", { "deploy", "--image", REPOSITORY "latest" }, 4, "latest --snapshot FILE -n consul" },
		{ "--no-backups", { "diff", "--image", "1.15.1" }, 1, refusal },
		{ "--no-backups", { "deploy", "--image", "1.15.1", "-o", "yaml" }, 0, "image: " REPOSITORY "1.15.1" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_scene_ struct scene scene = { 0 };

		begin_with(&scene, "1.14.11", row->backups);
		cli_expect_on(scene.cluster, row->words, row->exit_code, row->text);
		assert_unchanged(&scene);
	}
}

static void restart_scene(struct scene *scene, int leader)
{
	cluster_stop(scene->cluster);
	scene->cluster = cluster_start(&(struct cluster_options){ .servers = scene->servers,
	                                                          .count = 3,
	                                                          .leader = leader,
	                                                          .deployed = true,
	                                                          .api = { .routes = scene->kept.routes } });
}

Test(versions, without_a_leader_only_a_run_without_a_copy_is_offered)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_free_ char *kubeconfig = NULL;

	begin(&scene, "1.14.11");
	restart_scene(&scene, NO_LEADER);
	kubeconfig = cluster_kubeconfig(scene.cluster);
	cli_run_untimed(cluster_api(scene.cluster), kubeconfig, CLI_SKIPS_WAITS,
	                RUN_ARGV("upgrade", "1.15.1", "--dry-run", "--skip-preflight"), &result);
	cli_assert_exit(&result, 4);
	cli_assert_says(&result, "no server reports that it is the leader");
	cli_assert_says(&result, "--no-undo -n consul");
	cr_expect_not(cli_says(&result, "--snapshot FILE"));
}

Test(versions, an_interrupted_step_is_finished_before_the_next_copy)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	begin(&scene, "1.10.12");
	scene.servers[0] = (struct cluster_server)WELL_VERSION("1.8.7");
	restart_scene(&scene, NO_LEADER);
	cli_run_on(scene.cluster, RUN_ARGV("diff", "--image", "1.12.9", "--via-versions"), &result);
	cli_assert_says(&result, "2. save an undo copy");
	cli_assert_says(&result, "3. restart the servers to run " REPOSITORY "1.12.9");
	cr_expect_not(cli_says(&result, "no copy can be saved"), "%s", result.error_output);
}

Test(versions, files_with_another_minor_version_need_a_copy_too)
{
	static const char set[] =
	    "{\"kind\":\"StatefulSet\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":\"consul\"},"
	    "\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"consul\",\"image\":"
	    "\"" REPOSITORY "1.10.12\"}]}}}}";
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_program(cluster, &(struct run_options){ .argv = RUN_ARGV("deploy", "-f", "-"), .input = set }, &result);
	cli_assert_exit(&result, 4);
	cli_assert_says(&result, "--no-undo -n consul");
	cr_assert_eq(apiserver_count(cluster_api(cluster), "PATCH", "*"), 0);
}

Test(versions, files_with_another_version_are_judged_too)
{
	static const char set[] =
	    "{\"kind\":\"StatefulSet\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":\"consul\"},"
	    "\"spec\":{\"template\":{\"spec\":{\"containers\":[{\"name\":\"consul\",\"image\":"
	    "\"" REPOSITORY "1.14.11\"}]}}}}";
	_cleanup_cluster_ struct cluster *cluster = cluster_start(&(struct cluster_options){ .count = 3 });
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_program(cluster, &(struct run_options){ .argv = RUN_ARGV("deploy", "-f", "-"), .input = set }, &result);
	cli_assert_error(&result, 4, "error: Consul 1.8.7 cannot be upgraded to 1.14.11 in one step");
	cli_assert_says(&result, "next step: use the image " REPOSITORY "1.10.12 in your files");
	cr_assert_eq(apiserver_count(cluster_api(cluster), "PATCH", "*"), 0);
}

/* ------------------------------------------------------------------------------- one version after the other
 * The StatefulSet is the one that deploy applied, and its pods are replaced when they are deleted.
 */

#define ALL_STEPS "deploy", "--image", REPOSITORY "1.14.11", "--via-versions"
#define TO_GO_ON                                                                                                       \
	"to resume: kubectl consul deploy --image " REPOSITORY                                                         \
	"1.14.11 --via-versions --snapshot before.snap.retry -n consul"
#define SERVERS 3

struct walk {
	struct scene scene;
	struct cluster_rollout rollout;
	struct apiserver_route routes[5];
	struct buf archive;    /* what servers give as their snapshot */
	size_t lost_after;     /* that many deleted pods the API server is lost; 0: it is not */
	size_t reverted_after; /* after that many deleted pods, Flux restores the first StatefulSet once; 0: never */
	const char *rejected;  /* the API server refuses to store this image; NULL: it stores all */
	char directory[32];    /* the program runs there */
};

static void lose(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct walk *walk = context;

	(void)request;
	if (walk->lost_after && walk->rollout.deleted >= walk->lost_after)
		answer->fault = FAULT_RESET;
	else
		answer->status = HTTP_PASS;
}

static void revert_if_due(struct walk *walk)
{
	_cleanup_json_ cJSON *before = NULL;
	cJSON *set;

	if (!walk->reverted_after || walk->rollout.deleted < walk->reverted_after)
		return;
	walk->reverted_after = 0;
	before = cJSON_Parse(walk->scene.before);
	set = json_member(walk->scene.kept.objects, SET_PATH);
	json_set(json_member(set, "metadata"), "resourceVersion", json_stringf("%d", ++walk->scene.kept.version));
	json_set(set, "spec", cJSON_Duplicate(json_get(json_get(before, SET_PATH), "spec"), true));
	json_set(json_member(json_member(set, "metadata"), "labels"), "kustomize.toolkit.fluxcd.io/name",
	         json_string("infra"));
}

/* With the status that its controller gives it. */
static void get_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct walk *walk = context;
	_cleanup_json_ cJSON *set = NULL;

	revert_if_due(walk);
	set = cJSON_Duplicate(json_get(walk->scene.kept.objects, request->path), true);
	json_set(cJSON_GetObjectItem(set, "metadata"), "generation", json_int(1));
	json_set(cJSON_GetObjectItem(set, "spec"), "replicas", json_int(SERVERS));
	json_set(set, "status",
	         json_object("observedGeneration", json_int(1), "replicas", json_int(SERVERS), "readyReplicas",
	                     json_int(SERVERS), "updatedReplicas", json_int(SERVERS), "updateRevision",
	                     json_string("consul-1"), NULL));
	scripted_answer(answer, set);
}

static void patch_set(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct walk *walk = context;
	const cJSON *containers;

	if (walk->rejected && !strstr(request->query, "dryRun=All") && strstr(request->body, walk->rejected)) {
		*answer = (struct http_answer){ .status = 403,
			                        .body = STATUS_FAILURE(403, "Forbidden", "denied by a policy") };
		return;
	}
	kept_answer(&walk->scene.kept, request, answer);
	if (strstr(request->query, "dryRun=All") || answer->status >= 400)
		return;
	containers = json_at(json_get(walk->scene.kept.objects, request->path), "spec.template.spec.containers");
	cluster_rollout_template(&walk->rollout, strrchr(json_string_at(containers->child, "image"), ':') + 1);
}

static void walk_begin(struct walk *walk, const char *version)
{
	_cleanup_err_ struct err err = ERR_INIT;

	begin(&walk->scene, version);
	walk->rollout.cluster = walk->scene.cluster;
	walk->archive.max = BUF_TEXT_MAX;
	cr_assert_eq(file_read(ARCHIVE, &walk->archive, &err), 0, "%s", err.message);
	walk->routes[0] = (struct apiserver_route){ .path = "*", .make = lose, .context = walk };
	walk->routes[1] =
	    (struct apiserver_route){ .method = "GET", .path = SET_PATH, .make = get_set, .context = walk };
	walk->routes[2] =
	    (struct apiserver_route){ .method = "PATCH", .path = SET_PATH, .make = patch_set, .context = walk };
	walk->routes[3] =
	    (struct apiserver_route){ .pod = "*",
		                      .path = "/v1/snapshot",
		                      .answer = { .body = walk->archive.data, .length = walk->archive.len } };
	cluster_rollout_begin(&walk->rollout);
	apiserver_add(cluster_api(walk->scene.cluster), walk->routes, NULL, NULL);
	strcpy(walk->directory, "/tmp/versions.XXXXXX");
	cr_assert(mkdtemp(walk->directory));
}

static int remove_entry(const char *path, const struct stat *stat, int type, struct FTW *ftw)
{
	(void)stat;
	(void)type;
	(void)ftw;
	return remove(path);
}

static void walk_end(struct walk *walk)
{
	end(&walk->scene);
	cluster_rollout_end(&walk->rollout);
	buf_release(&walk->archive);
	nftw(walk->directory, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
}

#define _cleanup_walk_ _cleanup_(walk_end)

/* The program in a directory of its own, where it saves snapshots. */
static struct running *walk_start_with(const struct walk *walk, const char *option)
{
	return cli_start(walk->scene.cluster,
	                 &(struct run_options){
	                     .program = "/bin/sh",
	                     .argv = RUN_ARGV("-c", "cd \"$1\" && shift && exec \"$0\" \"$@\"",
	                                      getenv("KUBECTL_CONSUL"), walk->directory, ALL_STEPS, option),
	                     .timeout_ms = 4 * RUN_TIMEOUT_MS,
	                 });
}

static struct running *walk_start(const struct walk *walk)
{
	return walk_start_with(walk, "--snapshot=before.snap");
}

static size_t count_files(const struct walk *walk)
{
	_cleanup_free_ char *pattern = xasprintf("%s/*", walk->directory);
	glob_t found = { 0 };
	size_t count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;

	globfree(&found);
	return count;
}

/* Whether the snapshot was asked for before anything was changed. */
static bool was_saved_first(const struct walk *walk)
{
	struct apiserver *api = cluster_api(walk->scene.cluster);
	size_t count = apiserver_request_total(api);

	for (size_t i = 0; i < count; i++) {
		const struct apiserver_request *request = apiserver_request_at(api, i);

		if (str_equal(request->path, "/v1/snapshot"))
			return true;
		if (str_equal(request->method, "PATCH") && !strstr(request->query, "dryRun=All"))
			return false;
	}
	return false;
}

static void expect_versions(const struct walk *walk, const char *expected)
{
	_cleanup_free_ char *versions = strv_join(&walk->rollout.versions, " ", " ");

	cr_expect_str_eq(versions, expected);
}

Test(versions, all_steps_are_taken_after_a_snapshot)
{
	_cleanup_walk_ struct walk walk = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.8.7");
	run_finish(walk_start(&walk), &result);
	cli_assert_exit(&result, 0);
	cli_assert_says(&result, "upgrade: Consul 1.8.7 to 1.10.12, then to 1.12.9 and 1.14.11");
	cli_assert_says(&result, "upgrade: Consul 1.10.12 to 1.12.9, then to 1.14.11");
	cli_assert_says(&result, "upgrade: Consul 1.12.9 to 1.14.11");
	expect_versions(&walk, "1.10.12 1.12.9 1.14.11");
	cr_expect_eq(walk.rollout.deleted, 3 * SERVERS);
	cr_expect_eq(count_files(&walk), 1);
	cr_expect(was_saved_first(&walk));
}

static void expect_stop_at_revert(size_t deleted)
{
	_cleanup_walk_ struct walk walk = { .reverted_after = deleted };
	_cleanup_result_ struct run_result result = { 0 };
	const cJSON *containers;

	walk_begin(&walk, "1.8.7");
	run_finish(walk_start(&walk), &result);
	cr_expect_eq(result.exit_code, 1, "%s%s", result.output, result.error_output);
	cli_assert_says(&result, "probably by its owner, Flux Kustomization infra");
	cr_expect_null(strstr(result.output, "all servers are updated"));
	cr_expect_null(strstr(result.error_output, "all servers are updated"));
	cr_expect_eq(walk.rollout.deleted, deleted);
	containers = json_at(json_get(walk.scene.kept.objects, SET_PATH), "spec.template.spec.containers");
	cr_expect_str_eq(json_string_at(containers->child, "image"), REPOSITORY "1.8.7");
}

Test(versions, an_upgrade_stops_when_flux_reverts_it_after_the_first_server)
{
	expect_stop_at_revert(1);
}

Test(versions, an_upgrade_stops_when_flux_reverts_it_after_the_last_server_of_a_step)
{
	expect_stop_at_revert(SERVERS);
}

Test(versions, an_interrupted_upgrade_goes_on_with_the_printed_command)
{
	_cleanup_walk_ struct walk walk = { 0 };
	struct running *running;
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.8.7");
	running = walk_start(&walk);
	cr_assert(run_wait_output(running, "upgrade: Consul 1.10.12 to 1.12.9", 1, 4 * RUN_TIMEOUT_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	cli_assert_says(&result, TO_GO_ON);
	cr_expect_not(cli_says(&result, "to roll back"), "%s", result.error_output);
	run_result_release(&result);

	run_finish(walk_start_with(&walk, "--snapshot=before.snap.retry"), &result);
	cli_assert_exit(&result, 0);
	cr_expect_eq(count_files(&walk), 2);
	expect_versions(&walk, "1.10.12 1.12.9 1.14.11");
	/* No server is replaced twice for the same version. */
	cr_expect_eq(walk.rollout.deleted, 3 * SERVERS, "%zu", walk.rollout.deleted);
}

Test(versions, the_printed_command_saves_a_file_if_the_last_image_was_rejected)
{
	_cleanup_walk_ struct walk walk = { .rejected = "\"image\":\"" REPOSITORY "1.14.11" };
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.10.12");
	run_finish(walk_start(&walk), &result);
	cli_assert_says(&result, "denied by a policy");
	cli_assert_says(&result, TO_GO_ON);
	run_result_release(&result);

	walk.rejected = NULL;
	run_finish(walk_start_with(&walk, "--snapshot=before.snap.retry"), &result);
	cli_assert_exit(&result, 0);
	expect_versions(&walk, "1.12.9 1.14.11");
}

Test(versions, the_command_to_go_on_has_the_file_and_the_options_beside_it)
{
	_cleanup_walk_ struct walk walk = { 0 };
	_cleanup_free_ char *kubeconfig = NULL, *snapshot = NULL;
	struct running *running;
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.8.7");
	kubeconfig = cluster_kubeconfig(walk.scene.cluster);
	snapshot = xasprintf("%s/before.snap", walk.directory);
	running = run_start(&(struct run_options){
	    .argv = RUN_ARGV("deploy", "--values", "-", "--image", "1.14.11", "--via-versions", "--snapshot", snapshot),
	    .kubeconfig = kubeconfig,
	    .input = "replicas: 3",
	    .timeout_ms = 4 * RUN_TIMEOUT_MS });
	cr_assert(run_wait_output(running, "upgrade: Consul 1.10.12 to 1.12.9", 1, 4 * RUN_TIMEOUT_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_says(&result,
	                "to resume: kubectl consul deploy --values '-' --image 1.14.11 --via-versions --snapshot ");
	cli_assert_says(&result, "before.snap.retry -n consul");
}

Test(versions, a_copy_that_fails_stops_the_upgrade_even_with_yes)
{
	static const struct apiserver_route routes[] = {
		{ .method = "POST", .path = "*/jobs", .answer = { .status = 422, .body = "{\"message\":\"bad\"}" } },
		{ 0 }
	};
	_cleanup_walk_ struct walk walk = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.8.7");
	apiserver_add(cluster_api(walk.scene.cluster), routes, NULL, NULL);
	run_finish(walk_start_with(&walk, "--yes"), &result);
	cli_assert_exit(&result, 1);
	cli_assert_says(&result, "cannot save the undo copy");
	cli_assert_says(&result, "--yes --snapshot FILE");
	cr_expect_eq(walk.rollout.versions.count, 0);
	cr_expect_eq(walk.rollout.deleted, 0);
}

Test(versions, a_lost_api_server_prints_the_command_to_continue)
{
	_cleanup_walk_ struct walk walk = { .lost_after = SERVERS + 1 };
	_cleanup_result_ struct run_result result = { 0 };

	walk_begin(&walk, "1.8.7");
	run_finish(walk_start(&walk), &result);
	cli_assert_exit(&result, 1);
	cli_assert_says(&result, TO_GO_ON);
	cr_expect_not(cli_says(&result, "to roll back"), "%s", result.error_output);
	cr_expect_eq(walk.rollout.deleted, SERVERS + 1);
}

/* ------------------------------------------------------------------------------------------------ ACLs */

Test(versions, acls_are_turned_on_only_where_servers_with_and_without_them_work_together)
{
	static const struct row rows[] = {
		{ "1.8.7",
		  { "--acls" },
		  4,
		  { "runs Consul 1.8.7, but enabling ACLs in a running cluster requires Consul 1.14 or later",
		    "upgrade Consul first; to see the upgrade path: kubectl consul upgrade -n consul" } },
		{ "1.14.11",
		  { "--acls", "--dry-run" },
		  0,
		  { "1. restart the servers to enable ACLs with the default policy allow",
		    "2. wait until all servers are voters, and create the ACL tokens",
		    "kubectl consul deploy --acl-default-policy deny -n consul" } },
		{ "1.14.11",
		  { "--acl-default-policy", "deny", "--dry-run" },
		  0,
		  { "2. create the ACL tokens", "3. restart the servers to set the default ACL policy to deny",
		    "requests without a token are refused" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		try_row(&rows[i]);
}
