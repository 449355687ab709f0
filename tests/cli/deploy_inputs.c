/* What people pass to deploy: settings, manifests and options as they type, export and save them. */
#include "cli.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "consul/model/labels.h"
#include "kept.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static struct kept kept;

static void begin(void)
{
	kept_start(&kept);
}

static void end(void)
{
	kept_end(&kept);
}

TestSuite(deploy_inputs, .init = begin, .fini = end);

static void run_with_file(const char *option, const char *bytes, size_t length, const char *more,
                          struct run_result *ret_result)
{
	_cleanup_free_ char *path = cli_write_bytes(bytes, length ? length : strlen(bytes));

	cli_run(kept.kubeconfig, RUN_ARGV("deploy", option, path, more), ret_result);
	unlink(path);
}

/* ------------------------------------------------------------------------------------------ settings */

#define WIDE(a, b, c, d, e, f, g, h, i, j) a "\0" b "\0" c "\0" d "\0" e "\0" f "\0" g "\0" h "\0" i "\0" j "\0"

Test(deploy_inputs, settings_are_taken_in_every_form)
{
	static const struct {
		const char *name;
		const char *bytes;
		size_t length;
		const char *wanted; /* in the pod template */
	} rows[] = {
		{ "JSON", "{\"log_level\":\"DEBUG\"}", 0, "{\"log_level\":\"DEBUG\"}" },
		{ "HCL", "log_level = \"DEBUG\"\n", 0, " log_level = \"DEBUG\"\n" },
		{ "HCL has its own file", "log_level = \"DEBUG\"\n", 0, "path: settings.hcl" },
		{ "Notepad",
		  "\xef\xbb\xbf"
		  "# level\r\nlog_level = \"DEBUG\"\r\n",
		  0, " log_level = \"DEBUG\"\n" },
		{ "Ctrl-Z", "{\"log_level\":\"DEBUG\"}\r\n\x1a", 0, "{\"log_level\":\"DEBUG\"}" },
		{ "UTF-16", "\xff\xfe" WIDE("{", "\"", "a", "\"", ":", "\"", "b", "\"", "}", "\n"), 22,
		  "{\"a\":\"b\"}" },
		{ "tabs", "limits\t{\n\thttp_max_conns_per_client\t=\t500\n}\n", 0, "http_max_conns_per_client" },
		{ "all digits", "{\"a\":9223372036854775807,\"b\":0.1}", 0, "{\"a\":9223372036854775807,\"b\":0.1}" },
		{ "all digits in HCL", "a = 9223372036854775807", 0, "a = 9223372036854775807" },
		{ "a key twice", "{\"a\":1,\"a\":2}", 0, "{\"a\":2}" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_with_file("--set-config", rows[i].bytes, rows[i].length, "--output=yaml", &result);
		cr_expect_eq(result.exit_code, 0, "%s: %s", rows[i].name, result.error_output);
		cr_expect(strstr(result.output, rows[i].wanted), "%s: %s", rows[i].name, result.output);
	}
}

Test(deploy_inputs, wrong_settings_are_named)
{
	static const struct {
		const char *bytes;
		const char *says;
	} rows[] = {
		{ "\n{\xe2\x80\x9clog_level\xe2\x80\x9d: 1}",
		  "line 2 has the quotation mark \xe2\x80\x9c instead of \"" },
		{ "log_level = \xe2\x80\x9c"
		  "DEBUG\xe2\x80\x9d",
		  "line 1 uses \xe2\x80\x9c as a quotation mark" },
		{ "a = 1\nnode_meta { town = \"Z\xfcrich\" }", "line 2: byte 0xFC is not valid UTF-8" },
		{ "\xff\xfe"
		  "a",
		  "invalid UTF-16" },
		{ " \n", "the input is empty" },
		{ "[1]", "a name is missing" },
		{ "log_level: debug\n", "\"config:\" in a values file, and pass that file with --values" },
		{ "{\n  \"log_level\": \"debug\",\n}\n", "line 2 has a comma before \"}\"" },
		{ "{\"ports\":{\"http\":1},\"datacenter\":\"x\",\"acl\":{\"enabled\":true},\"log_level\":\"DEBUG\"}",
		  "--set-config: cannot override settings that deploy manages: \"datacenter\" and \"ports.http\"" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_with_file("--set-config", rows[i].bytes, 0, "--output=yaml", &result);
		cli_assert_error(&result, 1, "error: ");
		cli_assert_says(&result, rows[i].says);
	}
	cr_assert_eq(kept_patches(&kept), 0);
}

Test(deploy_inputs, managed_settings_are_accepted_with_the_printed_options)
{
	static const char *const files[][2] = {
		{ "--set-config",
		  "server = true\nbootstrap_expect = 5\ndatacenter = \"north\"\nlog_level = \"TRACE\"" },
		{ "--values", "config: {server: true, bootstrap_expect: 5, datacenter: north, log_level: TRACE}" },
	};

	ARRAY_FOR_EACH (file, files, ARRAY_SIZE(files)) {
		_cleanup_free_ char *path = cli_write_bytes((*file)[1], strlen((*file)[1]));
		_cleanup_result_ struct run_result refused = { 0 }, accepted = { 0 };

		cli_run(kept.kubeconfig, RUN_ARGV("deploy", (*file)[0], path, "-oyaml"), &refused);
		cli_run(kept.kubeconfig,
		        RUN_ARGV("deploy", (*file)[0], path, "-oyaml", "--replicas=5", "--datacenter=north"),
		        &accepted);
		unlink(path);
		cli_assert_exit(&refused, 1);
		cli_assert_says(&refused, "add: --replicas=5 --datacenter=north");
		cli_assert_exit(&accepted, 0);
		cli_assert_contains(accepted.output, "TRACE");
		/* The key appears only in the ConfigMap, where scale can change it. */
		cr_expect_null(strstr(strstr(accepted.output, "kind: StatefulSet"), "bootstrap_expect"));
	}
}

Test(deploy_inputs, reformatted_settings_render_the_same_objects)
{
	static const char *const rows[][3] = {
		{ "--set-config", "log_level = \"INFO\"\nlimits { b = 1, a = [1,2] }",
		  "# limits\r\nlimits {\r\n\ta = [\r\n1,\r\n2,\r\n]\r\n\tb   = 1 // "
		  "one\r\n}\r\n\r\nlog_level=\"INFO\"\r\n" },
		{ "--set-config", "{\"b\":{\"y\":1,\"x\":2},\"a\":1}",
		  "{\n  \"a\": 1,\n  \"b\": {\"x\": 2, \"y\": 1}\n}" },
		{ "--values", "config: {b: 1, a: 2}", "# note\nconfig:\n  a: 2\n  b: 1\n" },
		{ "--values", "config: 'b = 1 a = 2'", "config: |\n  a = 2 # two\n  b = 1\n" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_result_ struct run_result first = { 0 }, second = { 0 };

		run_with_file((*row)[0], (*row)[1], 0, "--output=yaml", &first);
		run_with_file((*row)[0], (*row)[2], 0, "--output=yaml", &second);
		cli_assert_exit(&first, 0);
		cli_assert_exit(&second, 0);
		cr_expect_str_eq(strstr(first.output, "kind: StatefulSet"), strstr(second.output, "kind: StatefulSet"));
	}
}

/* Earlier releases stored HCL as the user had written it. */
Test(deploy_inputs, reformatted_settings_keep_the_stored_text)
{
	static const char stored[] = "\nlog_level   = \"INFO\"\nlimits { b = 1, a = 2 }";
	cJSON *annotations;

	kept_expect(kept.kubeconfig,
	            RUN_ARGV("deploy", "--no-acls", "--wait=false", "--skip-preflight", "--set-config", stored), NULL,
	            0, "created");
	annotations = json_member(kept.objects, SET_PATH);
	for (const char *const *key = WORDS("spec", "template", "metadata", "annotations"); *key; key++)
		annotations = json_member(annotations, *key);
	json_set(annotations, MANIFEST_ANNOTATION_SETTINGS, json_string(stored));
	for (const char *const *text =
	         WORDS(stored, "limits {\n  a = 2\n  b = 1\n}\nlog_level = \"INFO\"\nserver = true");
	     *text; text++) {
		_cleanup_free_ char *output =
		    kept_output(kept.kubeconfig, RUN_ARGV("deploy", "-oyaml", "--set-config", *text), NULL, 0, "");

		cli_assert_contains(output, "limits { b = 1, a = 2 }");
	}
}

Test(deploy_inputs, the_equivalent_of_a_charts_values_can_be_deployed)
{
	static const char chart[] =
	    "global:\n  datacenter: north\n  tls: {enabled: true}\n  acls: {manageSystemACLs: false}\n"
	    "  federation: {enabled: true}\n  image: hashicorp/consul:1.20.1\n"
	    "server:\n  enabled: true\n  replicas: 5\n  storage: 20Gi\n  storageClass: null\n  image: ''\n"
	    "  nodeSelector: |\n    disk: ssd\n  tolerations: '{{ .Values.x }}'\n"
	    "  extraConfig: '{\"encrypt\": \"hidden\"}'\n  extraEnvironmentVars: {TOKEN: hidden}\n"
	    "syncCatalog: {enabled: false}\n";
	_cleanup_result_ struct run_result refused = { 0 }, accepted = { 0 };
	const char *start, *end;

	run_with_file("--values", chart, 0, "--output=yaml", &refused);
	cli_assert_exit(&refused, 1);
	cli_assert_says(&refused, "server.extraConfig: use config");
	cli_assert_says(&refused, "server.tolerations: use tolerations");
	cli_assert_says(&refused, "found no equivalent for global.federation.enabled");
	cr_expect(!cli_says(&refused, "hidden") && !cli_says(&refused, "syncCatalog"), "%s", refused.error_output);
	start = strstr(refused.error_output, "are:\n");
	end = strstr(refused.error_output, "convert these");
	cr_assert(start && end, "%s", refused.error_output);
	start += strlen("are:\n");
	run_with_file("--values", start, (size_t)(end - start), "--output=yaml", &accepted);
	cli_assert_exit(&accepted, 0);
	for (const char *const *text = WORDS("replicas: 5", "storage: 20Gi", "disk: ssd", "north", "consul:1.20.1");
	     *text; text++)
		cli_assert_contains(accepted.output, *text);
}

Test(deploy_inputs, settings_may_be_typed_or_piped)
{
	static const char *const values[] = { "log_level = \"DEBUG\"", " {\"log_level\": \"DEBUG\"}", "-" };

	for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_program(&(struct run_options){ .argv = RUN_ARGV("deploy", "--set-config", values[i], "-o", "yaml"),
		                                   .kubeconfig = kept.kubeconfig,
		                                   .input = "log_level = \"DEBUG\"\n" },
		            &result);
		cr_expect_eq(result.exit_code, 0, "%s: %s", values[i], result.error_output);
		cr_expect(strstr(result.output, i == 1 ? "{\"log_level\":\"DEBUG\"}" : "log_level = \"DEBUG\""), "%s",
		          values[i]);
	}
}

/* ----------------------------------------------------------------------------------------- manifests */

#define MAP(name) "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: " name "\n"

Test(deploy_inputs, manifests_are_taken_as_kubectl_takes_them)
{
	static const struct {
		const char *name;
		const char *bytes;
		const char *output;
	} rows[] = {
		{ "exported", MAP("c") "  managedFields:\n  - manager: kubectl\n  uid: x\n  resourceVersion: \"7\"\n",
		  "configmap/c" },
		{ "an emoji",
		  "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c\",\"annotations\":{\"t\":"
		  "\"\\ud83d\\ude80\"}}}",
		  "configmap/c" },
		{ "JSON lines",
		  "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"a\"}}\n"
		  "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"b\"}}\n",
		  "configmap/a created (dry run)\nconfigmap/b" },
		{ "a key twice", MAP("c") "data:\n  a: b\n  a: c\n", "configmap/c" },
		{ "no namespace", MAP("c") "  namespace:\n", "configmap/c" },
		{ "joined on Windows", "\xef\xbb\xbf" MAP("a") "---\r\n\xef\xbb\xbf" MAP("b"),
		  "configmap/a created (dry run)\nconfigmap/b" },
		{ "replicas are null",
		  "apiVersion: apps/v1\nkind: StatefulSet\nmetadata:\n  name: consul\nspec:\n  replicas:\n",
		  "statefulset.apps/consul" },
		{ "a merge key", "x: &x {name: c}\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  <<: *x\n",
		  "configmap/c" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *wanted = xasprintf("%s created (dry run)\n", rows[i].output);
		_cleanup_result_ struct run_result result = { 0 };

		run_with_file("-f", rows[i].bytes, 0, "--dry-run=client", &result);
		cr_expect_eq(result.exit_code, 0, "%s: %s", rows[i].name, result.error_output);
		cr_expect_str_eq(result.output, wanted, "%s: %s", rows[i].name, result.output);
	}
}

Test(deploy_inputs, a_text_in_the_last_line_ends_with_a_newline_as_for_kubectl)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_with_file("-f", MAP("c") "data:\n  text: |\n    last line", 0, "--output=json", &result);
	cr_expect(strstr(result.output, "\"last line\\n\""), "%s%s", result.output, result.error_output);
}

static void refuse_wrong(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	if (str_equal(request->method, "GET") || !request->body || !strstr(request->body, "\"wrong\"")) {
		answer->status = HTTP_PASS;
		return;
	}
	answer->status = 422;
	answer->body = STATUS_FAILURE(422, "Invalid", "data: Invalid value");
}

Test(deploy_inputs, nothing_is_created_if_the_last_object_is_invalid)
{
	static const struct apiserver_route routes[] = { { .path = "*", .make = refuse_wrong }, { 0 } };
	_cleanup_result_ struct run_result result = { 0 };

	apiserver_add(kept.server, routes, NULL, NULL);
	run_with_file("-f", MAP("right") "---\n" MAP("wrong"), 0, "--wait=false", &result);
	cr_expect_eq(result.exit_code, 1);
	cli_assert_says(&result, "data: Invalid value");
	cr_expect_null(json_get(kept.objects, "/api/v1/namespaces/consul/configmaps/right"));
}

Test(deploy_inputs, wrong_manifests_are_named)
{
	static const struct {
		const char *bytes;
		const char *says;
	} rows[] = {
		{ "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: a}\nspec: {replicas: \"3\"}\n",
		  "spec.replicas must be a number, but \"3\" is a string" },
		{ "apiVersion: apps/v1beta1\nkind: StatefulSet\nmetadata: {name: a}\n",
		  "no matches for kind \"StatefulSet\" in version \"apps/v1beta1\"" },
		{ "kind: ConfigMap\nmetadata:\n\tname: c\n", "the line is indented with a tab: use spaces" },
		{ "# Z\xfcrich\n" MAP("c"), "line 1: byte 0xFC is not valid UTF-8" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_with_file("-f", rows[i].bytes, 0, "--dry-run=client", &result);
		cli_assert_error(&result, 1, "error: ");
		cli_assert_says(&result, rows[i].says);
	}
}

/* --------------------------------------------------------------------------------- the check by Consul */

#define CHECK_POD(state)                                                                                               \
	"{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"c\",\"uid\":\"u\"},\"spec\":{"               \
	"\"containers\":[{"                                                                                            \
	"\"name\":\"check\",\"image\":\"i\"}]},\"status\":{\"phase\":\"Pending\",\"containerStatuses\":[{\"name\":"    \
	"\"check\","                                                                                                   \
	"\"state\":" state "}]}}"

#define SET_WITH_SHELL                                                                                                 \
	"apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: consul}\nspec:\n"                                    \
	"  selector: {matchLabels: {app: consul}}\n  serviceName: consul\n  template:\n"                               \
	"    metadata: {labels: {app: consul}}\n    spec:\n      containers:\n"                                        \
	"      - {name: consul, image: \"mine/consul:1.14.0\", command: [/bin/sh, -c, exec consul agent -server]}\n"

/* The pod that checks the settings or the image has this state. */
static void add_pod(const struct apiserver_route *pod)
{
	static struct apiserver_route routes[] = {
		{ 0 },
		{ .method = "DELETE", .path = "*/pods/consul-check-*", .answer = { .body = "{\"kind\":\"Pod\"}" } },
		{ 0 },
	};

	routes[0] = *pod;
	apiserver_add(kept.server, routes, NULL, NULL);
}

Test(deploy_inputs, settings_that_consul_refuses_change_nothing)
{
	static const struct apiserver_route pod = {
		.method = "GET",
		.path = "*/pods/consul-check-*",
		.answer = { .body = CHECK_POD(
		                "{\"terminated\":{\"exitCode\":1,\"reason\":\"Error\",\"message\":\"Config "
		                "validation failed: failed to parse x: 1 error occurred:\\n\\t* invalid config "
		                "key log_levle\\n\"}}") }
	};
	_cleanup_result_ struct run_result result = { 0 };

	add_pod(&pod);
	cli_run(kept.kubeconfig,
	        RUN_ARGV("deploy", "--no-acls", "--set-config", "log_levle = \"DEBUG\"", "--wait=false"), &result);
	cli_assert_error(&result, 4, "error: Consul rejects the settings: invalid config key log_levle");
	cr_assert_eq(apiserver_count(kept.server, "PATCH", "*"), 0);
	cr_assert_eq(apiserver_count(kept.server, "DELETE", "*/pods/consul-check-*"), 1);
}

#define POD_WITHOUT_SHELL                                                                                              \
	"{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"c\",\"uid\":\"u\"},\"spec\":{"               \
	"\"containers\":[{\"name\":\"check\",\"image\":\"i\",\"command\":[\"/bin/"                                     \
	"sh\"]}]},\"status\":{\"phase\":\"Failed\","                                                                   \
	"\"containerStatuses\":[{\"name\":\"check\",\"state\":{\"terminated\":{\"exitCode\":128,\"reason\":"           \
	"\"StartError\","                                                                                              \
	"\"message\":\"exec: \\\"/bin/sh\\\": stat /bin/sh: no such file or directory\"}}}]}}"

/* A real run, --preflight alone, and a StatefulSet of the user's own that does not exist yet find the same. */
Test(deploy_inputs, an_image_without_a_shell_is_found_before_the_first_change)
{
	static const struct apiserver_route pod = { .method = "GET",
		                                    .path = "*/pods/consul-check-*",
		                                    .answer = { .body = POD_WITHOUT_SHELL } };
	_cleanup_free_ char *path = cli_write_text(SET_WITH_SHELL);
	const char *const runs[][6] = {
		{ "deploy", "--image", "mine/consul:1.14.0" },
		{ "deploy", "--image", "mine/consul:1.14.0", "--preflight" },
		{ "deploy", "-f", path },
	};

	add_pod(&pod);
	for (size_t i = 0; i < ARRAY_SIZE(runs); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		cli_run(kept.kubeconfig, runs[i], &result);
		cr_expect_eq(result.exit_code, 4, "%zu: %s", i, result.error_output);
		cli_assert_says(&result, "the image mine/consul:1.14.0 cannot be used: it has no /bin/sh");
		cr_assert_eq(apiserver_count(kept.server, "PATCH", "*"), 0);
		cr_assert_eq(apiserver_count(kept.server, "DELETE", "*/pods/consul-check-*"), i + 1);
	}
	unlink(path);
}

Test(deploy_inputs, a_preflight_tries_the_image_and_deletes_the_pod)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run(kept.kubeconfig, RUN_ARGV("deploy", "--image", "mine/consul:1.14.0", "--preflight"), &result);
	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	cli_assert_says(&result, "Checking the image mine/consul:1.14.0 in a temporary pod");
	cli_assert_says(&result, "no problems found");
	cr_expect_eq(apiserver_count(kept.server, "DELETE", "*/pods/consul-check-*"), 1);
	cr_expect_eq(kept_patches(&kept), 0);
}

/* Before the Secret is applied, no node can pull the image: that is no reason to refuse it. */
Test(deploy_inputs, an_image_whose_pull_secret_is_in_the_files_is_not_checked_first)
{
	_cleanup_result_ struct run_result result = { 0 };

	run_with_file("-f",
	              SET_WITH_SHELL "      imagePullSecrets: [{name: pull}]\n---\n"
	                             "apiVersion: v1\nkind: Secret\nmetadata: {name: pull}\n",
	              0, "--wait=false", &result);
	cr_expect_eq(result.exit_code, 0, "%s", result.error_output);
	cli_assert_says(&result,
	                "Warning: the image was not checked in advance, because pulling it requires secret/pull");
	cr_expect_eq(apiserver_count(kept.server, "DELETE", "*/pods/consul-check-*"), 0);
}

Test(deploy_inputs, an_interrupted_check_deletes_its_pod)
{
	static const struct apiserver_route pod = { .method = "GET",
		                                    .path = "*/pods/consul-check-*",
		                                    .answer = { .body = CHECK_POD("{\"running\":{}}") } };
	struct running *running;
	_cleanup_result_ struct run_result result = { 0 };

	add_pod(&pod);
	running = run_start(&(struct run_options){ .argv = RUN_ARGV("deploy", "--image", "mine/consul:1.14.0"),
	                                           .kubeconfig = kept.kubeconfig,
	                                           .terminal = true });
	cr_assert(run_wait_output(running, "waiting for a pod that checks the image", 1, RUN_TIMEOUT_MS));
	run_signal(running, SIGINT);
	run_finish(running, &result);
	cli_assert_exit(&result, 130);
	cr_assert_eq(apiserver_count(kept.server, "DELETE", "*/pods/consul-check-*"), 1);
	cr_assert_eq(apiserver_count(kept.server, "PATCH", "*"), 0);
}

/* ------------------------------------------------------------------------------------------- options */

Test(deploy_inputs, options_do_what_they_say)
{
	static const struct {
		const char *words[4];
		const char *says;
		const char * not ;
	} rows[] = {
		{ { "--image", "1.21" }, "image: docker.io/hashicorp/consul:1.21\n", NULL },
		{ { "--image", "1.21.7-ent", "--license-secret=x" },
		  "image: docker.io/hashicorp/consul-enterprise:1.21.7-ent\n",
		  NULL },
		{ { "--tls=false" }, "kind: StatefulSet", "consul-tls" },
		{ { "--name", "statefulset.apps/registry" }, "  name: registry\n", NULL },
		{ { "--name=sts/registry", "--timeout", "1.5m" }, "  name: registry\n", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *words[8] = { "deploy", "--output=yaml" };
		_cleanup_result_ struct run_result result = { 0 };

		memcpy(words + 2, rows[i].words, sizeof(rows[i].words));
		cli_run(kept.kubeconfig, words, &result);
		cr_expect_eq(result.exit_code, 0, "%s: %s", rows[i].words[0], result.error_output);
		cr_expect(strstr(result.output, rows[i].says), "%s: %s", rows[i].words[0], result.output);
		cr_expect(!rows[i].not || !strstr(result.output, rows[i].not ), "%s", rows[i].words[0]);
	}
}

Test(deploy_inputs, servers_are_not_removed_without_a_question)
{
	_cleanup_cluster_ struct cluster *cluster = NULL;
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_free_ char *before = NULL, *after = NULL;

	cli_run(kept.kubeconfig, RUN_ARGV("deploy", "--no-acls", "--replicas=7", "--wait=false"), &result);
	cli_assert_exit(&result, 0);
	run_result_release(&result);
	before = kept_text(&kept);
	cluster = cluster_start(&(struct cluster_options){ .count = 7, .deployed = true, .api.routes = kept.routes });
	cli_run_on(cluster, RUN_ARGV("deploy", "--replicas=3"), &result);
	cli_assert_exit(&result, 1);
	cli_assert_says(
	    &result, "remove servers, one at a time: consul-6, consul-5, consul-4 and consul-3; their PVCs are kept");
	cli_assert_says(&result, "to proceed: kubectl consul deploy --replicas 3 --yes -n consul");
	after = kept_text(&kept);
	cr_assert_str_eq(after, before);
}

Test(deploy_inputs, a_values_file_after_f_names_the_right_option)
{
	static const char *const more[] = { NULL, "--acls", "--name=registry" };

	for (size_t i = 0; i < ARRAY_SIZE(more); i++) {
		_cleanup_result_ struct run_result result = { 0 };

		run_with_file("-f", "replicas: 5\n", 0, more[i], &result);
		cr_expect_eq(result.exit_code, 1);
		cli_assert_says(&result, "specify a values file with --values");
	}
	cr_expect_eq(apiserver_count(kept.server, "PATCH", "*"), 0);
}
