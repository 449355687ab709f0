/* tasks/deploy/validate.h: what Consul is asked before a deploy, and what its answers mean. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/wait.h>

#include "tasks/deploy/validate.h"
#include "consul/manifest/manifest.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static cJSON *set_of(const char *image, const char *user_config_text)
{
	_cleanup_json_ cJSON *extra = user_config_text ? cJSON_Parse(user_config_text) : NULL;
	struct manifest_settings settings = {
		.namespace_name = "ns",
		.name = "consul",
		.image = image,
		.datacenter = "dc1",
		.storage_size = "1Gi",
		.extra = extra,
		.replicas = 3,
	};

	return manifest_statefulset(&settings);
}

Test(validate, is_needed_for_what_the_servers_do_not_have_yet)
{
	static const struct {
		const char *image, *extra, *live_image, *live_extra;
		bool needed;
	} rows[] = {
		{ MANIFEST_IMAGE, NULL, NULL, NULL, true }, /* nodes may be unable to pull the default image, too */
		{ "mine/consul:1.14", NULL, NULL, NULL, true },
		{ MANIFEST_IMAGE, "{\"log_level\":\"DEBUG\"}", NULL, NULL, true },
		{ "consul:1.14", NULL, "consul:1.14", NULL, false },
		{ "consul:1.16", NULL, "consul:1.14", NULL, true },
		{ "consul:1.14", "{\"log_level\":\"DEBUG\"}", "consul:1.14", NULL, true },
		{ "consul:1.14", "{\"log_level\":\"DEBUG\"}", "consul:1.14", "{\"log_level\":\"DEBUG\"}", false },
		{ "consul:1.14", NULL, "consul:1.14", "{\"log_level\":\"DEBUG\"}", true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *set = set_of(rows[i].image, rows[i].extra);
		_cleanup_json_ cJSON *live = rows[i].live_image ? set_of(rows[i].live_image, rows[i].live_extra) : NULL;

		cr_expect_eq(validate_is_needed(set, live), rows[i].needed, "row %zu", i);
	}
}

Test(validate, consul_checks_the_users_own_text_beside_the_settings_of_deploy)
{
	_cleanup_json_ cJSON *set = set_of(MANIFEST_IMAGE, "\"limits { a = 0400 }\"");
	_cleanup_(validate_files_release) struct validate_files files = { 0 };

	cr_assert_eq(validate_files(set, &files), 0);
	cr_expect_str_eq(files.extra, "limits { a = 0400 }");
	cr_expect_str_eq(files.extra_name, "settings.hcl");
	cr_expect(strstr(files.server, "\"server\":true"), "%s", files.server);
}

Test(validate, the_pod_is_like_a_server_but_no_service_counts_it)
{
	_cleanup_json_ cJSON *set = set_of("mine/consul:1.14", NULL);
	_cleanup_json_ cJSON *selector = manifest_selector_of("consul");
	cJSON *spec = cJSON_GetObjectItemCaseSensitive(
	    cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set, "spec"), "template"), "spec");
	struct validate_pod_options options = { .namespace_name = "ns", .set_name = "consul", .set = set };
	_cleanup_json_ cJSON *pod = NULL;
	const cJSON *container, *label;
	size_t differs = 0;

	json_set(spec, "nodeSelector", json_object("disk", json_string("ssd"), NULL));
	json_set(spec, "imagePullSecrets", json_array(json_object("name", json_string("pull"), NULL)));
	pod = validate_pod(&options, "consul-check-1");
	container = json_at(pod, "spec.containers")->child;
	cr_expect_str_eq(json_string_at(container, "image"), "mine/consul:1.14");
	cr_expect(cJSON_Compare(json_at(pod, "spec.securityContext"), json_get(spec, "securityContext"), true));
	cr_expect_str_eq(json_string_at(pod, "spec.nodeSelector.disk"), "ssd");
	cr_expect_eq(cJSON_GetArraySize(json_at(pod, "spec.imagePullSecrets")), 1);
	cr_expect_str_eq(json_string_at(pod, "spec.restartPolicy"), "Never");
	cr_expect_null(json_at(pod, "spec.serviceAccountName"));
	cJSON_ArrayForEach (label, selector)
		differs += !cJSON_Compare(label, json_get(json_at(pod, "metadata.labels"), label->string), true);
	cr_expect_gt(differs, 0);
}

/* "COMMAND[0] … COMMAND[last]" of the pod that checks set. */
static char *command_of(const cJSON *set)
{
	struct validate_pod_options options = { .namespace_name = "ns", .set_name = "consul", .set = set };
	_cleanup_json_ cJSON *pod = validate_pod(&options, "consul-check-1");
	const cJSON *words = json_get(json_at(pod, "spec.containers")->child, "command");

	return xasprintf("%s %s", words->child->valuestring,
	                 cJSON_GetArrayItem(words, cJSON_GetArraySize(words) - 1)->valuestring);
}

Test(validate, consul_starts_as_the_servers_and_their_probes_start_it)
{
	static const struct {
		const char *container, *command;
	} rows[] = {
		{ "{}", "consul version" },
		{ "{\"command\":[\"/opt/consul\",\"agent\"]}", "/opt/consul version" },
		{ "{\"command\":[\"/bin/bash\",\"-c\",\"consul agent\"]}", "/bin/bash version" },
		{ "{\"readinessProbe\":{\"exec\":{\"command\":[\"sh\",\"-c\",\"x\"]}}}", "sh version" },
		{ "{\"readinessProbe\":{\"exec\":{\"command\":[\"consul\",\"info\"]}}}", "consul version" },
		{ "{\"lifecycle\":{\"preStop\":{\"exec\":{\"command\":[\"/bin/sh\",\"-c\",\"x\"]}}}}",
		  "/bin/sh version" },
	};
	_cleanup_json_ cJSON *ours = set_of("mine/consul:1.14", NULL);
	_cleanup_free_ char *command = command_of(ours);

	cr_expect_str_eq(command, "/bin/sh /consul/check");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *text =
		    xasprintf("{\"spec\":{\"template\":{\"spec\":{\"containers\":[%s]}}}}", rows[i].container);
		_cleanup_json_ cJSON *set = cJSON_Parse(text);
		_cleanup_free_ char *of_set = command_of(set);

		cr_expect_str_eq(of_set, rows[i].command);
	}
}

/* The script's own words, by the shell of this machine: $1 stands for consul. */
Test(validate, a_program_that_the_probe_needs_is_named)
{
	_cleanup_json_ cJSON *set = set_of("mine/consul:1.14", NULL);
	struct validate_pod_options options = { .namespace_name = "ns", .set_name = "consul", .set = set };
	_cleanup_json_ cJSON *pod = validate_pod(&options, "consul-check-1");
	const cJSON *words = json_get(json_at(pod, "spec.containers")->child, "command");
	_cleanup_free_ char *output = NULL;
	char printed[64] = "";
	FILE *pipe;

	cr_assert_str_eq(cJSON_GetArrayItem(words, 1)->valuestring, "-c");
	output = xasprintf("PATH=/nonexistent /bin/sh -c '%s' true", cJSON_GetArrayItem(words, 2)->valuestring);
	pipe = popen(output, "r");
	cr_assert_not_null(pipe);
	cr_expect_not_null(fgets(printed, sizeof(printed), pipe));
	cr_expect_eq(WEXITSTATUS(pclose(pipe)), 72);
	cr_expect_str_eq(printed, "tr\n");
}

#define STATUS(phase, state)                                                                                           \
	"{\"metadata\":{\"name\":\"p\",\"uid\":\"u\"},\"spec\":{\"containers\":[{\"name\":\"check\",\"image\":\"i\"}]" \
	"},"                                                                                                           \
	"\"status\":{\"phase\":\"" phase                                                                               \
	"\",\"containerStatuses\":[{\"name\":\"aws-otel\",\"state\":{\"running\":{}}},"                                \
	"{\"name\":\"check\",\"state\":" state "}]}}"

Test(validate, the_status_of_the_pod_has_the_answer)
{
	static const struct {
		const char *pod;
		enum validate_outcome outcome;
		const char *words;
	} rows[] = {
		{ STATUS("Pending", "{\"waiting\":{\"reason\":\"ContainerCreating\"}}"), VALIDATE_RUNNING, NULL },
		{ STATUS("Running", "{\"running\":{}}"), VALIDATE_RUNNING, NULL },
		{ STATUS("Succeeded", "{\"terminated\":{\"exitCode\":0}}"), VALIDATE_ACCEPTED, NULL },
		/* From Consul 1.14.11 and 1.8.7. */
		{ STATUS("Failed",
		         "{\"terminated\":{\"exitCode\":1,\"reason\":\"Error\",\"message\":\"Config validation failed: "
		         "failed to parse /consul/check/settings.json: 1 error occurred:\\n\\t* invalid config key "
		         "log_levle\\n\\n\\n\"}}"),
		  VALIDATE_REFUSED, "invalid config key log_levle" },
		{ STATUS("Failed",
		         "{\"terminated\":{\"exitCode\":1,\"reason\":\"Error\",\"message\":\"Config validation "
		         "failed: datacenter must be alphanumeric\\n\"}}"),
		  VALIDATE_REFUSED, "datacenter must be alphanumeric" },
		/* From containerd. */
		{ STATUS("Failed",
		         "{\"terminated\":{\"exitCode\":128,\"reason\":\"StartError\",\"message\":\"failed to "
		         "create containerd task: OCI runtime create failed: executable file `consul` not found "
		         "in $PATH: No such file or directory\"}}"),
		  VALIDATE_NO_IMAGE, "executable file `consul` not found in $PATH: No such file or directory" },
		{ "{\"metadata\":{\"name\":\"p\",\"uid\":\"u\"},\"spec\":{\"containers\":[{\"name\":\"check\","
		  "\"image\":\"i\",\"command\":[\"/bin/sh\"]}]},\"status\":{\"phase\":\"Failed\","
		  "\"containerStatuses\":[{\"name\":\"check\",\"state\":{\"terminated\":{\"exitCode\":128,\"reason\":"
		  "\"StartError\",\"message\":\"OCI runtime create failed: executable file `/bin/sh` not found: No "
		  "such "
		  "file or directory\"}}}]}}",
		  VALIDATE_UNFIT, "it has no /bin/sh, which the servers' probes need" },
		{ STATUS("Failed",
		         "{\"terminated\":{\"exitCode\":72,\"reason\":\"Error\",\"message\":\"curl or wget\\n\"}}"),
		  VALIDATE_UNFIT, "it has no curl or wget, which the servers' probes need" },
		{ STATUS("Failed",
		         "{\"terminated\":{\"exitCode\":127,\"reason\":\"Error\",\"message\":\"consul: exec: line 9: "
		         "consul: not found\\n\"}}"),
		  VALIDATE_NO_IMAGE, "consul: not found" },
		/* Servers of other files may start it in another way. */
		{ "{\"metadata\":{\"name\":\"p\",\"uid\":\"u\"},\"spec\":{\"containers\":[{\"name\":\"check\","
		  "\"image\":\"i\",\"command\":[\"consul\",\"version\"]}]},\"status\":{\"phase\":\"Failed\","
		  "\"containerStatuses\":[{\"name\":\"check\",\"state\":{\"terminated\":{\"exitCode\":127,\"reason\":"
		  "\"Error\",\"message\":\"consul: not found\"}}}]}}",
		  VALIDATE_UNKNOWN, "consul: not found" },
		{ STATUS("Pending",
		         "{\"waiting\":{\"reason\":\"ErrImagePull\",\"message\":\"rpc error: code = NotFound "
		         "desc = failed to pull: docker.io/hashicorp/consul:9.9: not found\"}}"),
		  VALIDATE_NO_IMAGE, "a node cannot pull it: docker.io/hashicorp/consul:9.9: not found" },
		{ STATUS("Failed", "{\"terminated\":{\"exitCode\":137,\"reason\":\"OOMKilled\"}}"), VALIDATE_UNKNOWN,
		  "OOMKilled" },
		{ "{\"metadata\":{\"name\":\"p\",\"uid\":\"u\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"},"
		  "\"spec\":{"
		  "\"containers\":[]},\"status\":{}}",
		  VALIDATE_UNKNOWN, "its pod was deleted" },
		{ "{\"metadata\":{\"name\":\"p\",\"uid\":\"u\"},\"spec\":{\"containers\":[]},\"status\":{\"phase\":"
		  "\"Pending\",\"conditions\":[{\"type\":\"PodScheduled\",\"status\":\"False\",\"message\":\"no "
		  "room\"}]}}",
		  VALIDATE_RUNNING, "no room" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *pod = cJSON_Parse(rows[i].pod);
		struct validation validation = VALIDATION_INIT;

		cr_assert_not_null(pod, "row %zu", i);
		validate_read_pod(pod, &validation);
		cr_expect_eq(validation.outcome, rows[i].outcome, "row %zu: %d", i, validation.outcome);
		cr_expect(str_equal(validation.words, rows[i].words), "row %zu: %s", i, validation.words);
		validation_release(&validation);
	}
}

Test(validate, several_errors_are_told_together)
{
	_cleanup_free_ char *words =
	    validate_message("noise\nConfig validation failed: failed to parse /dev/stdin: 2 errors occurred:\n"
	                     "\t* invalid config key a\n\t* invalid config key b\n\n");

	cr_assert_str_eq(words, "invalid config key a; invalid config key b");
}
