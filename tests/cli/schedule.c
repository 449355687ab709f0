/* `snapshot schedule` on servers that deploy did not make: what it writes. tests/e2e/backup/backup*.sh run its jobs. */
#include "cli.h"
#include "consul/model/labels.h"
#include "kept.h"

#include "consul/manifest/cronjob.h"
#include "kube/objects/containers.h"
#include "util/json.h"

#define CRON_JOB  "/apis/batch/v1/namespaces/consul/cronjobs/consul-snapshot"
#define CLAIM     "/api/v1/namespaces/consul/persistentvolumeclaims/consul-snapshots"
#define SCHEDULE  "snapshot", "schedule", "--skip-preflight"
#define NOT_FOUND "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}"
#define FORBIDDEN "{\"kind\":\"Status\",\"reason\":\"Forbidden\",\"code\":403,\"message\":\"it is forbidden\"}"

static struct kept kept;
static struct cluster *cluster;
static const char *job; /* The response to requests for a Job. If NULL, they are forbidden. */

static void answer_job(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	(void)request;
	answer->status = job ? 200 : 403;
	answer->body = job ? job : FORBIDDEN;
}

static void begin(void)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .path = "/v1/agent/self",
		  .answer.body =
		      "{\"Config\":{\"Datacenter\":\"dc1\",\"Server\":true,\"Version\":\"1.14.11\"},"
		      "\"DebugConfig\":{\"ACLsEnabled\":false},\"Stats\":{\"raft\":{\"state\":\"Leader\"}}}" },
		{ .method = "POST", .path = "*/jobs", .make = answer_job },
		{ .path = "*/jobs/j", .make = answer_job },
		{ .method = "POST", .path = "*/pods", .answer = { .status = 403, .body = FORBIDDEN } },
		{ .path = "*/services",
		  .answer.body = "{\"items\":[{\"metadata\":{\"name\":\"consul\"},"
		                 "\"spec\":{\"clusterIP\":\"None\",\"selector\":{\"app\":\"consul\"}}}]}" },
		{ .path = "/apis/batch/*", .make = kept_answer, .context = &kept },
		{ .path = CLAIM, .make = kept_answer, .context = &kept },
		{ .path = CLAIM, .answer = { .status = 404, .body = NOT_FOUND } },
		{ .method = "POST", .path = "*/persistentvolumeclaims", .make = kept_answer, .context = &kept },
		{ 0 },
	};

	kept = (struct kept){ .objects = cJSON_CreateObject(), .lists = true };
	cluster = cluster_start(&(struct cluster_options){ .count = 1, .api.routes = routes });
}

static void end(void)
{
	cluster_stop(cluster);
	cJSON_Delete(kept.objects);
}

TestSuite(schedule, .init = begin, .fini = end);

static void run(const char *const *words, int exit_code, const char *text)
{
	cli_expect_on(cluster, words, exit_code, text);
}

static struct schedule_settings live(void)
{
	return snapshot_pod_settings(json_at(json_get(kept.objects, CRON_JOB), SCHEDULE_TEMPLATE));
}

Test(schedule, what_is_not_given_again_stays)
{
	_cleanup_free_ char *series = NULL;

	run(RUN_ARGV(SCHEDULE, "--to", "s3:b", "--remote-secret", "keys", "--verify=false"), 0,
	    "consul-snapshot created");
	cr_expect_null(json_get(kept.objects, CLAIM));
	series = xstrdup(live().series);
	run(RUN_ARGV(SCHEDULE, "--keep", "3"), 0, "consul-snapshot configured");
	cr_expect(live().keep == 3 && !live().verifies && !live().has_claim);
	cr_expect_str_eq(live().series, series);
	cr_expect_str_eq(live().remote.path, "s3:b");
	cr_expect_str_eq(live().remote.secret, "keys");
	run(RUN_ARGV("snapshot", "schedule", "--show"), 0, "3 in s3:b");
	run(RUN_ARGV(SCHEDULE, "--to", ""), 0, "consul-snapshots created");
	cr_expect(live().has_claim && !live().remote.path);
	run(RUN_ARGV(SCHEDULE, "--storage-size", "0"), 1, "requires remote storage");
}

Test(schedule, a_remote_that_cannot_be_tried_changes_nothing)
{
	run(RUN_ARGV("snapshot", "schedule", "--to", "s3:b"), 1, "--skip-preflight");
	cr_expect_null(kept.objects->child);
	run(RUN_ARGV("snapshot", "schedule"), 0, "Warning: could not test whether a job can reach the servers");
	cr_expect(live().verifies);
}

Test(schedule, a_dry_run_removes_nothing)
{
	run(RUN_ARGV(SCHEDULE), 0, "created");
	run(RUN_ARGV(SCHEDULE, "--remove", "--dry-run"), 0, "consul-snapshot deleted (dry run)");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "*"), 0);
}

Test(schedule, a_cron_job_of_the_user_is_not_touched)
{
	json_set(kept.objects, CRON_JOB, cJSON_Parse("{\"metadata\":{\"name\":\"consul-snapshot\",\"uid\":\"1\"}}"));
	run(RUN_ARGV(SCHEDULE), 4, "was not created by `snapshot schedule`");
	run(RUN_ARGV(SCHEDULE, "--remove"), 1, "has no snapshot schedule");
	cr_expect_eq(kept.version, 0);
	cr_expect_not_null(json_get(kept.objects, CRON_JOB));
}

Test(schedule, refuses_what_is_no_remote_and_keys_on_the_command_line)
{
	static const char *const wrong[] = {
		"bucket", "/mnt/a:b", "s3://bucket", "--config=x:", "s3:$(HOME)", "s3:a\nb"
	};
	_cleanup_result_ struct run_result result = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		run(RUN_ARGV(SCHEDULE, "--to", wrong[i]), 1, "invalid rclone remote");
		run(RUN_ARGV("snapshot", "list", "--from", wrong[i]), 1, "invalid rclone remote");
	}
	cli_run_on(cluster, RUN_ARGV(SCHEDULE, "--to", ":s3,secret_access_key=hunter2:b"), &result);
	cli_assert_says(&result, "keys and passwords must be stored in the Secret");
	cr_expect_null(strstr(result.error_output, "hunter2"));
	cr_expect_null(kept.objects->child);
}

Test(schedule, takes_only_harmless_settings_of_a_remote)
{
	static const char *const secret[] = { ":s3,sse_customer_key=x:b",
		                              ":storj,access_grant=x:b",
		                              ":a,api_key=x:",
		                              ":a,passphrase='x':",
		                              ":azureblob,connection_string=x:b",
		                              ":webdav,url='https://me:x@host':",
		                              ":crypt,remote=':s3,session_token=x:b':" };

	for (size_t i = 0; i < ARRAY_SIZE(secret); i++)
		run(RUN_ARGV(SCHEDULE, "--to", secret[i]), 1, "may be secret");
	run(RUN_ARGV(SCHEDULE, "--to", ":s3,env_auth,no_head=true,region=eu,endpoint='http://s3:9000':b"), 0,
	    "created");
}

Test(schedule, says_when_the_jobs_will_remove_more)
{
	run(RUN_ARGV(SCHEDULE), 0, "created");
	run(RUN_ARGV(SCHEDULE, "--schedule", "0 * * * *", "--dry-run"), 0, "for only 7h instead of 7d");
	run(RUN_ARGV(SCHEDULE, "--keep-weekly", "4"), 0, "configured");
	run(RUN_ARGV(SCHEDULE, "--schedule", "0 * * * *", "--dry-run"), 0, "for only 7h instead of 7d");
	run(RUN_ARGV(SCHEDULE, "--keep", "3"), 0, "to keep changes to 3 + 4 weekly (previously 7 + 4 weekly)");
	json_set(kept.objects, CRON_JOB, NULL);
	run(RUN_ARGV(SCHEDULE), 0, "the PVC already exists");
}

Test(schedule, a_new_schedule_says_that_no_backup_exists)
{
	_cleanup_result_ struct run_result result = { 0 };

	run(RUN_ARGV(SCHEDULE), 0, "No backup exists yet");
	cli_run_on(cluster, RUN_ARGV(SCHEDULE, "--keep", "9"), &result);
	cr_expect_null(strstr(result.error_output, "No backup"));
	json_set(kept.objects, CRON_JOB, NULL);
	run(RUN_ARGV(SCHEDULE), 0, "kubectl consul snapshot schedule --now -n consul");
}

Test(schedule, remembers_the_limit_of_holds)
{
	run(RUN_ARGV(SCHEDULE), 0, "created");
	cr_expect_eq(live().max_holds, SCHEDULE_MAX_HOLDS);
	run(RUN_ARGV(SCHEDULE, "--max-holds", "2"), 0, "protect snapshots for at most 2 suspected data losses");
	run(RUN_ARGV(SCHEDULE, "--max-holds", "0"), 0, "--max-holds is 0, so the next job may delete");
	run(RUN_ARGV(SCHEDULE, "--keep", "9"), 0, "configured");
	run(RUN_ARGV(SCHEDULE, "--max-holds", "-1"), 1, "--max-holds");
	cr_expect_eq(live().max_holds, 0);
	run(RUN_ARGV("snapshot", "schedule", "--show"), 0, "disabled");
}

Test(schedule, tells_how_to_update_the_scripts_of_an_earlier_release)
{
	cJSON *container;

	run(RUN_ARGV(SCHEDULE, "--keep", "3"), 0, "created");
	container = (cJSON *)(uintptr_t)kube_any_named_container(
	    json_at(json_get(kept.objects, CRON_JOB), SCHEDULE_TEMPLATE), SNAPSHOT_POD_CONTAINER);
	json_set(container, "env", cJSON_Parse("[{\"name\":\"KEEP\",\"value\":\"3\"},{\"name\":\"RELEASED\"}]"));
	run(RUN_ARGV("snapshot", "schedule", "--show"), 0, "use scripts from an earlier release");
	run(RUN_ARGV(SCHEDULE), 0, "protect snapshots for at most 4 suspected data losses");
	cr_expect(live().max_holds == SCHEDULE_MAX_HOLDS && live().keep == 3);
}

Test(schedule, only_a_name_that_is_too_long_is_shortened)
{
	_cleanup_free_ char *fits = schedule_cron_job_name("payments-platform-service-discovery-staging");
	_cleanup_free_ char *first = schedule_cron_job_name("payments-platform-service-discovery-staging1");
	_cleanup_free_ char *second = schedule_cron_job_name("payments-platform-service-discovery-staging2");

	cr_expect_str_eq(fits, "payments-platform-service-discovery-staging-snapshot");
	cr_expect_eq(strlen(first), 52);
	cr_expect_str_neq(first, second);
}

#define JOB_WITH(condition_)                                                                                           \
	"{\"metadata\":{\"name\":\"j\"},\"status\":{\"conditions\":[{\"status\":\"True\"," condition_ "}]}}"

Test(schedule, now_succeeds_only_if_the_job_completes)
{
	struct cli_timeout timeout = { "1000ms" };
	_cleanup_result_ struct run_result result = { 0 };

	run(RUN_ARGV(SCHEDULE, "--now"), 1, "the schedule exists, but its job could not be started");
	job = JOB_WITH("\"type\":\"Failed\",\"reason\":\"DeadlineExceeded\"");
	run(RUN_ARGV(SCHEDULE, "--now"), 1, "job j failed: DeadlineExceeded");
	job = JOB_WITH("\"type\":\"Suspended\"");
	do
		cli_run_on(cluster, RUN_ARGV(SCHEDULE, "--now", "--timeout", timeout.text), &result);
	while (cli_was_too_early(&timeout, &result, "timed out waiting for job j"));
	cli_assert_exit(&result, 124);
}

Test(schedule, now_says_why_the_job_has_not_started)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*/pods", .query = "job-name", .answer.body = "{\"items\":[]}" },
		{ .path = "*/events", .answer.body = "{\"items\":[{\"message\":\"exceeded quota\"}]}" },
		{ 0 }
	};
	struct cli_timeout timeout = { "1000ms" };
	_cleanup_result_ struct run_result result = { 0 };

	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	job = "{\"metadata\":{\"name\":\"j\",\"uid\":\"u\"}}";
	do
		cli_run_on(cluster, RUN_ARGV(SCHEDULE, "--now", "--timeout", timeout.text), &result);
	while (cli_was_too_early(&timeout, &result, "timed out waiting for job j"));
	cli_assert_says(&result, "The job has not started yet: exceeded quota");
}

Test(schedule, a_copy_from_another_namespace_gets_a_new_series)
{
	_cleanup_free_ char *original = NULL;
	const cJSON *container;

	run(RUN_ARGV(SCHEDULE, "--to", "s3:b"), 0, "created");
	original = xstrdup(live().series);
	container = json_first(json_at(json_get(kept.objects, CRON_JOB), SCHEDULE_TEMPLATE ".spec.initContainers"));
	for (cJSON *variable = json_get(container, "env")->child; variable; variable = variable->next)
		if (str_equal(json_string_at(variable, "name"), "SERIES_NAMESPACE"))
			json_set(variable, "value", json_string("original"));
	run(RUN_ARGV(SCHEDULE), 0, "configured");
	cr_expect_str_neq(live().series, original);
}

Test(schedule, now_changes_only_what_was_requested)
{
	static const struct apiserver_route no_pods[] = {
		{ .path = "*/pods", .query = "job-name", .answer.status = 403 }, { 0 }
	};
	size_t patches;

	apiserver_add(cluster_api(cluster), no_pods, NULL, NULL);
	job = JOB_WITH("\"type\":\"Complete\"");
	run(RUN_ARGV(SCHEDULE, "--now", "--remove"), 1, "--now cannot be combined");
	run(RUN_ARGV(SCHEDULE, "--now", "--dry-run"), 0, "no backup was taken");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "POST", "*/jobs"), 0);
	run(RUN_ARGV(SCHEDULE, "--now"), 0, "job.batch/j completed");
	patches = apiserver_count(cluster_api(cluster), "PATCH", "*");
	run(RUN_ARGV(SCHEDULE, "--now"), 0, "job.batch/j completed");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PATCH", "*"), patches);
	run(RUN_ARGV(SCHEDULE, "--now", "--keep", "3"), 0, "job.batch/j completed");
	run(RUN_ARGV(SCHEDULE, "--now"), 0, "size and contents are unknown");
	cr_expect_eq(live().keep, 3);
}
