/* The objects that save snapshots on a schedule. include/consul/manifest/cronjob.h. */
#include <criterion/criterion.h>

#include <string.h>

#include "consul/manifest/manifest.h"
#include "consul/manifest/cronjob.h"
#include "support/run.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static struct schedule_settings plain = {
	.namespace_name = "ns",
	.name = "consul",
	.image = "hashicorp/consul:1.14.11",
	.cron = "0 3 * * *",
	.keep = 5,
	.storage_size = "1Gi",
};

static cJSON *set;

static void set_up(void)
{
	const struct manifest_settings servers = { .namespace_name = "ns",
		                                   .name = "consul",
		                                   .image = plain.image,
		                                   .datacenter = "dc1",
		                                   .storage_size = "1Gi" };

	plain.set = set = manifest_statefulset(&servers);
}

static void tear_down(void)
{
	cJSON_Delete(set);
}

TestSuite(schedule, .init = set_up, .fini = tear_down);

static const cJSON *object_of(const cJSON *objects, const char *kind)
{
	const cJSON *object;

	cJSON_ArrayForEach (object, objects)
		if (str_equal(json_string_at(object, "kind"), kind))
			return object;
	return NULL;
}

static const char *variable(const cJSON *container, const char *name)
{
	const cJSON *item;

	cJSON_ArrayForEach (item, json_get(container, "env"))
		if (str_equal(json_string_at(item, "name"), name))
			return json_string_at(item, "value");
	return NULL;
}

Test(schedule, fits_pod_security_restricted)
{
	_cleanup_json_secret_ cJSON *objects = schedule_render(&plain);
	const cJSON *job = object_of(objects, "CronJob");
	const cJSON *spec = json_at(job, "spec.jobTemplate.spec.template.spec");
	const cJSON *container = cJSON_GetArrayItem(json_get(spec, "containers"), 0);

	cr_assert(json_bool_at(spec, "securityContext.runAsNonRoot", false));
	cr_assert_str_eq(json_string_at(spec, "securityContext.seccompProfile.type"), "RuntimeDefault");
	cr_assert_not(json_bool_at(container, "securityContext.allowPrivilegeEscalation", true));
	cr_assert_str_eq(cJSON_GetArrayItem(json_at(container, "securityContext.capabilities.drop"), 0)->valuestring,
	                 "ALL");
	cr_assert_str_eq(
	    json_string_at(job, "spec.jobTemplate.spec.template.metadata.labels|app.kubernetes.io/component"),
	    "snapshot", "the servers' Services must not select it");
	cr_assert_eq(schedule_keep_of(job), 5);
	cr_assert_eq(schedule_keep_of(NULL), 0);
}

Test(schedule, mounts_what_the_cluster_needs)
{
	struct schedule_settings secured = plain;
	_cleanup_json_secret_ cJSON *open = schedule_render(&plain), *closed = NULL;
	const char *path = "spec.jobTemplate.spec.template.spec.containers";
	const cJSON *container = cJSON_GetArrayItem(json_at(object_of(open, "CronJob"), path), 0);
	_cleanup_free_ char *text = NULL;

	cr_expect_str_eq(variable(container, "CONSUL_HTTP_ADDR"), "http://consul-client.ns.svc:8500");
	cr_expect_null(variable(container, "CONSUL_CACERT"));
	cr_expect_null(object_of(open, "Secret"));
	secured.https = secured.acls = true;
	secured.token = "11111111-2222-3333-4444-555555555555";
	closed = schedule_render(&secured);
	container = cJSON_GetArrayItem(json_at(object_of(closed, "CronJob"), path), 0);
	cr_expect_str_eq(variable(container, "CONSUL_HTTP_ADDR"), "https://consul-client.ns.svc:8501");
	cr_expect_str_eq(variable(container, "CONSUL_HTTP_TOKEN_FILE"), "/consul/token/token");
	cr_expect_str_eq(json_string_at(object_of(closed, "Secret"), "stringData.token"), secured.token);
	text = json_text(object_of(closed, "CronJob"));
	cr_expect_null(strstr(text, secured.token));
}

Test(schedule, its_reader_needs_the_claim_only)
{
	struct schedule_settings secured = plain;
	_cleanup_json_secret_ cJSON *objects = NULL;
	_cleanup_json_ cJSON *pod = NULL;
	_cleanup_free_ char *text = NULL;

	secured.https = secured.acls = true;
	objects = schedule_render(&secured);
	pod = schedule_reader(object_of(objects, "CronJob"));
	text = json_text(pod);
	cr_expect(strstr(text, "\"claimName\":\"consul-snapshots\""), "%s", text);
	cr_expect(strstr(text, "\"runAsNonRoot\":true"), "%s", text);
	cr_expect_null(strstr(text, "secretName"), "%s", text);
	cr_expect_null(strstr(text, "CONSUL_"), "%s", text);
}

Test(schedule, its_pods_run_as_the_servers_do_and_without_a_sidecar)
{
	struct schedule_settings settings = plain;
	_cleanup_json_ cJSON *servers =
	    cJSON_Parse("{\"spec\":{\"template\":{\"spec\":{\"serviceAccountName\":\"consul\",\"imagePullSecrets\":[{"
	                "\"name\":\"pull\"}],\"securityContext\":{\"runAsUser\":1000680000}}}}}");
	_cleanup_json_ cJSON *objects = NULL, *reader = NULL;
	const cJSON *pods[2];

	settings.set = servers;
	objects = schedule_render(&settings);
	pods[0] = json_at(object_of(objects, "CronJob"), "spec.jobTemplate.spec.template");
	pods[1] = reader = schedule_reader(object_of(objects, "CronJob"));
	for (size_t i = 0; i < ARRAY_SIZE(pods); i++) {
		cr_expect_eq(json_int_at(pods[i], "spec.securityContext.runAsUser", 0), 1000680000);
		cr_expect_str_eq(json_string_at(pods[i], "spec.serviceAccountName"), "consul");
		cr_expect_not_null(json_named(json_at(pods[i], "spec.imagePullSecrets"), "pull"));
		cr_expect_str_eq(json_string_at(pods[i], "metadata.labels|sidecar.istio.io/inject"), "false");
	}
}

/*
 * Runs the job's script in a directory with the snapshots 1 to 4, where FIT files of 1 KiB fit. consul fails with
 * FAILURE, if that is set. Prints what is left; the new snapshot is "new".
 */
static const char scene[] =
    "mkdir \"$HOME/snapshots\"; cd \"$HOME/snapshots\"; for n in 1 2 3 4; do echo >consul-$n.snap; done\n"
    "cd() { :; }; date() { echo new; }; files() { ls | wc -l; }\n"
    "df() { printf 'title\\ndisk 0 0 %s\\n' $((FIT - $(files))); }; du() { echo $(files); }\n"
    "consul() {\n"
    "  echo >.part\n"
    "  [ -z \"$FAILURE\" ] || { echo \"$FAILURE\" >&2; return 1; }\n"
    "  [ $(files) -lt $FIT ] || { echo 'Error writing: no space left on device' >&2; return 1; }\n"
    "}\n"
    "(eval \"$0\"); echo \"exit $?:\" $(ls -A | sed 's/consul-//; s/.snap//')";

static void expect_job(const char *keep, const char *fit, const char *failure, const char *end)
{
	_cleanup_json_secret_ cJSON *objects = schedule_render(&plain);
	const cJSON *containers =
	    json_at(object_of(objects, "CronJob"), "spec.jobTemplate.spec.template.spec.containers");
	const cJSON *command = json_get(json_named(containers, SCHEDULE_CONTAINER), "command");
	struct run_result result;

	run_program(
	    &(struct run_options){ .program = "/bin/sh",
	                           .argv = RUN_ARGV("-c", scene, cJSON_GetStringValue(cJSON_GetArrayItem(command, 2))),
	                           .environment = RUN_ARGV("CLUSTER=consul", keep, fit, failure) },
	    &result);
	cr_expect(str_ends_with(result.output, end), "%s %s:\n%s%s", keep, fit, result.output, result.error_output);
	cr_expect_eq(strstr(result.output, "warning") != NULL, strstr(end, " KiB") != NULL, "%s", result.output);
	run_result_release(&result);
}

Test(schedule, a_job_keeps_the_newest)
{
	expect_job("KEEP=3", "FIT=9", "FAILURE=", "exit 0: 3 4 new\n");
}

Test(schedule, a_job_makes_room_but_keeps_the_last_snapshot)
{
	expect_job("KEEP=2", "FIT=4", "FAILURE=", "exit 0: 4 new\n");
	expect_job("KEEP=7", "FIT=3", "FAILURE=", "room for 3 snapshots of 1 KiB, not for 7\nexit 0: 3 4 new\n");
	expect_job("KEEP=7", "FIT=1", "FAILURE=", "too small for a new snapshot\nexit 1: 4\n");
}

Test(schedule, other_failures_cost_no_snapshot)
{
	expect_job("KEEP=4", "FIT=9", "FAILURE=connection refused", "exit 1: 1 2 3 4\n");
	expect_job("KEEP=4", "FIT=9", "FAILURE=Unexpected response code: 500 (no space left on device)",
	           "exit 1: 1 2 3 4\n");
}
