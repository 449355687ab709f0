/* `--values` more than once: how the files merge, and which file an error names. */
#include "cli.h"

#include <stdio.h>

#include "util/json.h"

#define PRINT "deploy", "-n", "consul", "--secrets=none", "--acls", "-o", "json"
#define BASE                                                                                                           \
	"replicas: 5\n"                                                                                                \
	"resources: {requests: {cpu: 1, memory: 1Gi}}\n"                                                               \
	"podLabels: {team: a, tier: b}\n"                                                                              \
	"env:\n"                                                                                                       \
	"- {name: A, value: a}\n"                                                                                      \
	"- {name: B, value: b}\n"                                                                                      \
	"securityContext: {runAsUser: 1000, runAsGroup: 1000}\n"                                                       \
	"config: {log_level: debug, limits: {http_max_conns_per_client: 300, rpc_max_conns_per_client: 300}}\n"

static void rename_in(char *text, const char *path)
{
	for (char *at; (at = strstr(text, path));) {
		_cleanup_free_ char *rest = xasprintf("BASE%s", at + strlen(path));

		memcpy(at, rest, strlen(rest) + 1);
	}
}

/* In the errors, the earlier file is called "BASE". The later file is standard input, and is called "-". */
static struct run_result run_both(const char *earlier, const char *later)
{
	_cleanup_free_ char *path = cli_write_text(earlier);
	struct run_result result = { 0 };

	run_finish(run_start(&(struct run_options){ .argv = RUN_ARGV(PRINT, "--values", path, "--values", "-"),
	                                            .input = later }),
	           &result);
	rename_in(result.error_output, path);
	cr_expect_eq(remove(path), 0);
	return result;
}

static void expect_same_objects(const char *later, const char *merged)
{
	_cleanup_result_ struct run_result both = run_both(BASE, later), one = { 0 };
	_cleanup_json_ cJSON *actual = cJSON_Parse(both.output), *expected = NULL;

	run_finish(run_start(&(struct run_options){ .argv = RUN_ARGV(PRINT, "--values", "-"), .input = merged }), &one);
	cr_assert_eq(both.exit_code, 0, "%s", both.error_output);
	cr_assert_eq(one.exit_code, 0, "%s", one.error_output);
	expected = cJSON_Parse(one.output);
	cr_expect(json_equal(actual, expected), "%s", later);
}

Test(values_merge, objects_merge_lists_replace_and_null_deletes)
{
	expect_same_objects("replicas: 1\n"
	                    "resources: {requests: {memory: 2Gi}, limits: {memory: 2Gi}}\n"
	                    "podLabels: {tier: null, absent: null, stage: c}\n"
	                    "env: [{name: C, value: c}]\n"
	                    "securityContext: {runAsGroup: null}\n"
	                    "config: {log_level: null, limits: {rpc_max_conns_per_client: 400}}\n",
	                    "replicas: 1\n"
	                    "resources: {requests: {cpu: 1, memory: 2Gi}, limits: {memory: 2Gi}}\n"
	                    "podLabels: {team: a, stage: c}\n"
	                    "env: [{name: C, value: c}]\n"
	                    "securityContext: {runAsUser: 1000, runAsGroup: null}\n"
	                    "config: {limits: {http_max_conns_per_client: 300, rpc_max_conns_per_client: 400}}\n");
	expect_same_objects("{\"resources\": null, \"podLabels\": null, \"env\": null, \"securityContext\": null,"
	                    " \"config\": null}",
	                    "replicas: 5");
}

Test(values_merge, an_overlay_without_keys_changes_nothing)
{
	expect_same_objects("{}", BASE);
	expect_same_objects("\xEF\xBB\xBF# nothing yet\r\n", BASE);
}

Test(values_merge, only_the_merged_result_must_be_complete)
{
	_cleanup_result_ struct run_result result =
	    run_both("certificateIssuer: {kind: ClusterIssuer}", "certificateIssuer: {name: corporate}");

	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	cr_expect(strstr(result.output, "corporate") && strstr(result.output, "ClusterIssuer"));
}

Test(values_merge, an_error_names_the_file_and_line_that_set_the_value)
{
	static const struct {
		const char *earlier, *later, *error;
	} rows[] = {
		{ "tls: true\nreplicas: many", "tls: false", "BASE, line 2: \"replicas\" must be" },
		{ "replicas: 3", "\n\nreplicas: many", "-, line 3: \"replicas\" must be" },
		{ "replicas: 3", "\nreplicsa: null", "-, line 2: unknown key \"replicsa\"" },
		{ BASE, "env: [{value: c}]", " -: \"env[0].name\" is missing" },
		{ "a: [", "{}", "BASE: yaml: line" },
		{ BASE, "tls: true\ntls: false", "--values -: " },
		{ BASE, " \n", "--values -: the file is empty" },
		{ "certificateSecret: own", "certificateIssuer: {name: corporate}", "cannot be combined" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_result_ struct run_result result = run_both(row->earlier, row->later);

		cr_expect_eq(result.exit_code, 1, "%s", row->later);
		cr_expect(cli_says(&result, row->error), "%s: %s", row->error, result.error_output);
	}
}

Test(values_merge, standard_input_is_read_only_once)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_finish(run_start(&(struct run_options){ .argv = RUN_ARGV(PRINT, "--values", "-", "--values", "-"),
	                                            .input = "{}" }),
	           &result);
	cr_expect_eq(result.exit_code, 1);
	cli_assert_says(&result, "standard input can be read only once");
}
