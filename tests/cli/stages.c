/* The stages of a deploy to running servers: what `diff` and --dry-run show, and what a refusal leaves unchanged. */
#include "cli.h"

#include <string.h>

#include "kept.h"
#include "scripted.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define RECORD CORE "configmaps/consul-record"
#define IMAGE  "docker.io/hashicorp/consul:"
#define CLAIM(ordinal, size)                                                                                           \
	"{\"metadata\":{\"name\":\"data-consul-" ordinal                                                               \
	"\"},\"spec\":{\"resources\":{\"requests\":{\"storage\":\"" size "\"}}}}"

static struct kept kept;
static struct cluster *cluster;
static char *kubeconfig;

/* Starts three healthy servers whose objects were rendered from these values. */
static void begin(const char *values)
{
	static const struct cluster_server servers[] = { WELL_VERSION("1.14.11"), WELL_VERSION("1.14.11"),
		                                         WELL_VERSION("1.14.11") };
	/* The scripted cluster would take a path that ends in "s" for a list. */
	static const struct apiserver_route routes[] = {
		{ .path = "*", .make = kept_answer, .context = &kept },
		{ .method = "GET",
		  .path = CORE "secrets/consul-tls",
		  .answer = { .status = 404, .body = STATUS_FAILURE(404, "NotFound", "not found") } },
		{ 0 },
	};
	_cleanup_free_ char *objects = NULL;

	kept_start(&kept);
	/* The objects are applied as a file, because no server runs yet that could set up ACLs. */
	objects = kept_output(kept.kubeconfig,
	                      RUN_ARGV("deploy", "--secrets=all", "--values", "-", "--image", "1.14.11", "-o", "json"),
	                      values, 0, "List");
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "-f", "-", "--wait=false", "--skip-preflight"), objects, 0,
	            "statefulset.apps/consul created");
	cluster = cluster_start(
	    &(struct cluster_options){ .servers = servers, .count = 3, .deployed = true, .api.routes = routes });
	kubeconfig = cluster_kubeconfig(cluster);
}

static void end(void)
{
	cluster_stop(cluster);
	kept_end(&kept);
	free(kubeconfig);
}

TestSuite(stages, .fini = end, .timeout = 300);

/* Like kept_output, and expects that no object changes and no pod is deleted. */
static char *output_of(const char *const *words, const char *input, int exit_code, const char *text)
{
	_cleanup_free_ char *before = kept_text(&kept);
	char *output = kept_output(kubeconfig, words, input, exit_code, text);
	_cleanup_free_ char *after = kept_text(&kept);

	cr_expect(str_equal(after, before), "%s %s has changed an object", words[0], words[1]);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "*/pods/consul-?"), 0);
	return output;
}

static void expect_no_write(const char *const *words, const char *input, int exit_code, const char *text)
{
	free(output_of(words, input, exit_code, text));
}

Test(stages, a_refusal_of_a_later_stage_writes_nothing)
{
	begin("{tls: false, acls: false}");
	expect_no_write(RUN_ARGV("deploy", "--tls", "--replicas", "4", "--yes"), NULL, 4, "use an odd number");
	expect_no_write(RUN_ARGV("deploy", "--acls", "--replicas", "2", "--yes", "--skip-preflight"), NULL, 4,
	                "use an odd number");
	expect_no_write(RUN_ARGV("diff", "--tls", "--replicas", "4"), NULL, 4, "use an odd number");
}

Test(stages, diff_lists_every_stage_in_order)
{
	static const char *const lines[] = {
		"Stages:\n",
		("1. restart the servers to accept TLS (step 1 of 3), and to enable ACLs with the default policy "
		 "allow\n"),
		"secret/consul-tls",
		"secret/consul-acl-bootstrap",
		"configmap/consul-record\n",
		"consul-2, consul-1, then consul-0\n",
		"2. create the ACL tokens\n",
		"3. restart the servers to use TLS (step 2 of 3)\n",
		"4. restart the servers to require TLS (step 3 of 3), and to set the default ACL policy to deny\n",
		"5. add servers: consul-3 and consul-4\n",
		"At risk:\n",
		"stage 4: plain HTTP is refused",
		"not checked: the DaemonSets",
	};
	_cleanup_free_ char *output = NULL;
	const char *rest;

	begin("{tls: false, acls: false}");
	rest = output = output_of(RUN_ARGV("diff", "--tls", "--acl-default-policy", "deny", "--replicas", "5"), NULL, 1,
	                          "+ replicas: 5");
	ARRAY_FOR_EACH (line, lines, ARRAY_SIZE(lines)) {
		cr_assert_not_null(strstr(rest, *line), "\"%s\" is missing in:\n%s", *line, rest);
		rest = strstr(rest, *line);
	}
	/* The objects are shown as they are after the last stage. */
	cr_expect(strstr(output, "\"verify_server_hostname\": true") && strstr(output, "\"default_policy\": \"deny\""));
}

Test(stages, diff_ends_with_weaker_security)
{
	begin("acls: true");
	expect_no_write(RUN_ARGV("diff", "--acl-default-policy", "allow"), NULL, 1,
	                "At risk: aclDefaultPolicy: requests without a token");
	expect_no_write(RUN_ARGV("diff", "--no-tls"), NULL, 1, "At risk: stage 3: HTTPS is refused");
}

Test(stages, diff_reports_a_missing_record)
{
	begin("acls: false");
	expect_no_write(RUN_ARGV("diff"), NULL, 0, "no object would change");
	cr_assert_not_null(json_get(kept.objects, RECORD));
	json_set(kept.objects, RECORD, NULL);
	expect_no_write(RUN_ARGV("diff"), NULL, 0, "deploy would only update configmap/consul-record");
}

static void remove_recovery_token(void)
{
	cJSON *data = json_member(json_member(kept.objects, CORE "secrets/consul-acl-bootstrap"), "data");

	cr_assert_not_null(json_get(data, "recovery"));
	json_set(data, "recovery", NULL);
}

Test(stages, diff_lists_a_missing_recovery_token)
{
	begin("acls: true");
	expect_no_write(RUN_ARGV("diff"), NULL, 0, "no object would change");
	remove_recovery_token();
	expect_no_write(RUN_ARGV("diff"), NULL, 1,
	                "1. store a recovery token for the servers writes secret/consul-acl-bootstrap");
}

Test(stages, diff_accepts_the_options_of_deploy)
{
	static const char file[] = "{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}, data: {a: b}}";

	begin("{tls: false, acls: false}");
	expect_no_write(RUN_ARGV("diff", "--tls"), NULL, 1, "tls: false -> true");
	expect_no_write(RUN_ARGV("diff", "--tls=false"), NULL, 0, "no object would change");
	expect_no_write(RUN_ARGV("diff", "--replicas", "5"), NULL, 1, "replicas: 3 -> 5");
	expect_no_write(RUN_ARGV("diff", "--image", "1.15.10", "--no-undo"), NULL, 1,
	                "1. restart the servers to run " IMAGE "1.15.10");
	expect_no_write(RUN_ARGV("diff", "-f", "-"), file, 1, "+++ configmap/extra after");
}

Test(stages, an_object_that_a_later_stage_writes_is_not_printed_as_unchanged)
{
	_cleanup_free_ char *output = NULL;

	begin("acls: true");
	remove_recovery_token();
	output = output_of(RUN_ARGV("deploy", "--replicas", "5", "--dry-run"), NULL, 0, "service/consul unchanged");
	cr_expect_null(strstr(output, "secret/consul-acl-bootstrap unchanged"), "%s", output);
	cr_expect_null(strstr(output, "statefulset.apps/consul unchanged"), "%s", output);
}

Test(stages, the_command_to_resume_repeats_the_values_of_the_options)
{
	static const struct apiserver_route routes[] = {
		{ .method = "DELETE", .path = "*/pods/consul-?", .answer = FORBIDDEN("denied") },
		{ 0 },
	};

	begin("acls: false");
	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	kept_expect(
	    kubeconfig, RUN_ARGV("deploy", "--tls=false", "--metrics", "--acl-default-policy=allow", "--yes"), NULL, 1,
	    "to resume: kubectl consul deploy --tls=false --metrics --acl-default-policy allow --yes -n consul");
}

/* Only a dry run succeeds, so the run ends in its first stage. */
static void answer_with_warning(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	if (strstr(request->query, "dryRun"))
		kept_answer(context, request, answer);
	else
		answer->status = 403;
	answer->headers = "Warning: 299 - \"a doubtful value\"\r\n";
}

Test(stages, a_warning_of_the_api_server_precedes_the_first_stage)
{
	static const struct apiserver_route routes[] = {
		{ .method = "PATCH", .path = SET_PATH, .make = answer_with_warning, .context = &kept },
		{ 0 },
	};
	_cleanup_result_ struct run_result result = { 0 };
	const char *warning;

	begin("acls: false");
	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	cli_run(kubeconfig, RUN_ARGV("deploy", "--tls=false", "--yes"), &result);
	warning = strstr(result.error_output, "a doubtful value");
	cr_assert(warning && strstr(warning, "Stage 1 of"), "%s", result.error_output);
	cr_expect_null(strstr(warning + 1, "a doubtful value"));
}

Test(stages, a_dry_run_with_acls_shows_the_steps_of_its_only_rollout)
{
	begin("acls: true");
	expect_no_write(RUN_ARGV("deploy", "--metrics", "--dry-run"), NULL, 0, "replace consul-2");
}

Test(stages, each_occurrence_of_a_statefulset_in_files_is_checked)
{
	_cleanup_free_ char *present = NULL, *older = NULL, *both = NULL;

	begin("acls: false");
	present = output_of(RUN_ARGV("deploy", "-o", "yaml"), NULL, 0, "StatefulSet");
	older = output_of(RUN_ARGV("deploy", "--image", "1.12.9", "-o", "yaml"), NULL, 0, "StatefulSet");
	both = xasprintf("%s%s", strstr(present, "---\n"), strstr(older, "---\n"));
	expect_no_write(RUN_ARGV("diff", "-f", "-"), both, 4, "cannot be downgraded");
}

Test(stages, diff_warns_of_a_pvc_that_an_interrupted_change_has_left)
{
	static const struct apiserver_route routes[] = {
		{ .method = "GET",
		  .path = CORE "persistentvolumeclaims",
		  .answer.body = "{\"items\":[" CLAIM("0", "2Gi") "," CLAIM("1", "1Gi") "," CLAIM("2", "3Gi") "," CLAIM(
		      "3", "1Gi") "]}" },
		{ 0 },
	};

	begin("{storageSize: 2Gi, acls: false}");
	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	expect_no_write(RUN_ARGV("diff"), NULL, 0, "specifies 2Gi, but data-consul-1 does not match");
}
