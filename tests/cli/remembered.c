/* What a cluster is: every option of deploy is applied or refused, and no later run forgets it, not even after
 * uninstall. */
#include "cli.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kept.h"
#include "cmd/deploy.h"
#include "consul/definition/record_configmap.h"
#include "consul/model/labels.h"
#include "consul/model/tls/certificate.h"
#include "consul/security/ca.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define APPS   "/apis/apps/v1/namespaces/consul/"
#define RECORD CORE "configmaps/consul-record"

enum { WORDS_MAX = 16, REFUSED = 4, TIMED_OUT = 124 };

/* ------------------------------------------------------------------------------------------- the scene */

/* The words "@NAME" stand for these files. */
static struct {
	const char *word;
	char *path;
} files[] = { { .word = "@ca" }, { .word = "@key" }, { .word = "@values" }, { .word = "@license" } };

static void write_files(void)
{
	_cleanup_(key_pair_release) struct key_pair pair = KEY_PAIR_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(certificate_make_authority("the user's CA", clock_wall_s(), 1000, &pair, &err), 0);
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		const char *texts[] = { pair.certificate, pair.key, "{nodeSelector: {disk: nvme}, labels: {team: a}}",
			                "a license" };

		files[i].path = cli_write_text(texts[i]);
	}
}

static void remove_files(void)
{
	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		unlink(files[i].path);
		free(files[i].path);
	}
}

TestSuite(remembered, .init = write_files, .fini = remove_files);

/* Runs the words of command, and then those of options. */
static void run(const struct kept *kept, const char *command, const char *options, struct run_result *ret_result)
{
	_cleanup_strv_ struct strv words = STRV_INIT;
	const char *argv[WORDS_MAX + 1] = { 0 };

	strv_split(&words, command, ' ');
	if (*options)
		strv_split(&words, options, ' ');
	cr_assert_leq(words.count, WORDS_MAX);
	for (size_t i = 0; i < words.count; i++) {
		argv[i] = words.items[i];
		for (size_t k = 0; k < ARRAY_SIZE(files); k++)
			argv[i] = str_equal(argv[i], files[k].word) ? files[k].path : argv[i];
	}
	cli_run(kept->kubeconfig, argv, ret_result);
}

static void expect_run(const struct kept *kept, const char *command, int exit_code, const char *text)
{
	_cleanup_result_ struct run_result result = { 0 };

	run(kept, command, "", &result);
	cr_expect_eq(result.exit_code, exit_code, "%s: %d: %s", command, result.exit_code, result.error_output);
	cr_expect(cli_says(&result, text), "%s: no \"%s\" in: %s%s", command, text, result.output, result.error_output);
}

static void add_claims(struct kept *kept, int count)
{
	for (int i = 0; i < count; i++) {
		_cleanup_free_ char *path = xasprintf(CORE "persistentvolumeclaims/data-consul-%d", i);
		_cleanup_free_ char *text = xasprintf(
		    "{\"metadata\":{\"name\":\"data-consul-%d\",\"uid\":\"claim-%d\",\"labels\":{\"app.kubernetes.io/"
		    "name\":"
		    "\"consul\",\"app.kubernetes.io/instance\":\"consul\",\"app.kubernetes.io/component\":\"server\"},"
		    "\"creationTimestamp\":\"2020-01-01T00:00:00Z\"},"
		    "\"spec\":{\"resources\":{\"requests\":{\"storage\":\"2Gi\"}}},\"status\":{\"phase\":\"Bound\"}}",
		    i, i);

		json_set(kept->objects, path, cJSON_Parse(text));
	}
}

/* A cluster with data. Its objects are applied as a file, because no server runs here that could set up ACLs. */
static void begin(struct kept *kept, const char *options)
{
	struct run_result printed, applied;

	*kept = (struct kept){ .lists = true };
	kept_start(kept);
	run(kept, "deploy -o json --secrets=all", options, &printed);
	cr_assert_eq(printed.exit_code, 0, "%s: %s", options, printed.error_output);
	run_program(&(struct run_options){ .argv = RUN_ARGV("deploy", "-f", "-", "--wait=false", "--skip-preflight"),
	                                   .kubeconfig = kept->kubeconfig,
	                                   .input = printed.output },
	            &applied);
	cr_assert_eq(applied.exit_code, 0, "%s: %s", options, applied.error_output);
	add_claims(kept, 3);
	run_result_release(&printed);
	run_result_release(&applied);
}

static void add_certificate(const char *pem, struct buf *text)
{
	struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	if (!pem || certificate_read(pem, &certificate, &err) < 0)
		return;
	buf_addf(text, "signed by %s\n", certificate.issuer);
	for (size_t i = 0; i < certificate.names.count; i++)
		buf_addf(text, "valid for %s\n", certificate.names.items[i]);
	certificate_release(&certificate);
}

/* Returns the objects that deploy would apply, and the certificate that the servers would have, as a new string. */
static char *would_have(const struct kept *kept, const char *options, int *ret_exit_code)
{
	const char *encoded = json_string_at(json_get(kept->objects, CORE "secrets/consul-tls"), "data|tls.crt");
	_cleanup_buf_ struct buf text = BUF_TEXT, pem = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_json_ cJSON *list = NULL;
	_cleanup_result_ struct run_result result = { 0 };
	const cJSON *object;

	run(kept, "deploy -o json --secrets=all", options, &result);
	*ret_exit_code = result.exit_code;
	buf_adds(&text, result.output);
	list = cJSON_Parse(result.output);
	cJSON_ArrayForEach (object, json_get(list, "items"))
		add_certificate(json_string_at(object, "stringData|tls.crt"), &text);
	if (encoded && result.exit_code == 0 && base64_decode(encoded, &pem, &err) == 0)
		add_certificate(buf_text(&pem), &text);
	return buf_detach(&text);
}

static bool has(const struct kept *kept, const char *options, const char *mark)
{
	int exit_code = 0;
	_cleanup_free_ char *text = would_have(kept, options, &exit_code);

	return strstr(text, mark) != NULL;
}

/* ----------------------------------------------------------------------------------------- all options */

static const struct remembered_setting {
	const char *option;
	const char *words;
	const char *mark;    /* what a cluster with this setting has */
	const char *without; /* the options of a cluster that has not */
} settings[] = {
	{ "replicas", "--replicas 5", "\"replicas\": 5", "" },
	{ "image", "--image 2.1.7", "hashicorp/consul:2.1.7", "" },
	{ "acls", "--acls", "\\\"acl\\\":{\\\"enabled\\\":true", "--no-acls" },
	{ "no-acls", "--no-acls", "{\\\"http\\\":\\\"127.0.0.1\\\"}}\"", "" },
	{ "acl-default-policy", "--acl-default-policy allow", "\\\"default_policy\\\":\\\"allow\\\"", "--acls" },
	{ "mesh", "--mesh", "\\\"connect\\\":{\\\"enabled\\\":true", "" },
	{ "metrics", "--metrics", "prometheus_retention_time", "" },
	{ "storage-size", "--storage-size 7Gi", "\"storage\": \"7Gi\"", "" },
	{ "storage-class", "--storage-class fast", "\"storageClassName\": \"fast\"", "" },
	{ "tls", "--tls", "\"kubectl-consul/tls\": \"on\"", "--no-tls" },
	{ "no-tls", "--no-tls", "\"kubectl-consul/tls\": \"off\"", "" },
	{ "tls-ca-cert", "--tls-ca-cert @ca --tls-ca-key @key", "signed by CN=the user's CA", "" },
	{ "tls-ca-key", "--tls-ca-cert @ca --tls-ca-key @key", "signed by CN=the user's CA", "--no-tls" },
	{ "cluster-domain", "--cluster-domain corp.example", "valid for consul.consul.svc.corp.example", "" },
	{ "set-config", "--set-config log_level=\"TRACE\"", "TRACE", "" },
	{ "values", "--values @values", "\"disk\": \"nvme\"", "" },
	{ "datacenter", "--datacenter north", "\\\"datacenter\\\":\\\"north\\\"", "" },
	{ "license-file", "--license-file @license", "\"secretName\": \"consul-license\"", "" },
	{ "license-secret", "--license-secret mine", "\"secretName\": \"mine\"", "" },
};

/* They say what one run does, or how: there is nothing to remember. */
static const char *const of_one_run[] = {
	"no-backups",     "preflight",   "dry-run",       "output",     "secrets",
	"wait",           "snapshot",    "no-undo",       "reset-acls", "filename",
	"recursive",      "show-values", "values-schema", "yes",        "force-conflicts",
	"skip-preflight", "pause",       "via-versions",  "force",      NULL,
};

Test(remembered, every_option_is_a_setting_or_of_one_run)
{
	for (const struct option *option = deploy_option_table; option->name; option++) {
		size_t count = str_is_one_of(option->name, of_one_run);

		for (size_t i = 0; i < ARRAY_SIZE(settings); i++)
			count += str_equal(settings[i].option, option->name);
		cr_expect_eq(count, 1, "--%s needs one row in this file", option->name);
	}
}

Test(remembered, no_later_run_forgets_a_setting)
{
	for (const struct remembered_setting *row = settings; row < settings + ARRAY_SIZE(settings); row++) {
		_cleanup_kept_ struct kept kept = { 0 };

		begin(&kept, row->words);
		cr_expect(has(&kept, "", row->mark), "--%s, by the next deploy", row->option);
		cr_expect(has(&kept, row->words, row->mark), "--%s, given again", row->option);
		expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
		cr_expect(has(&kept, "", row->mark), "--%s, after uninstall", row->option);
		cr_expect(has(&kept, row->words, row->mark), "--%s, given again after uninstall", row->option);
	}
}

/*
 * Tries each setting that a cluster with these options lacks, and returns their number. It skips the first setting,
 * because the number of servers is changed by the steps of scale, which need servers: tests/e2e has that.
 */
static size_t try_settings(const struct kept *kept, const char *without, const char *when)
{
	int exit_code = 0;
	_cleanup_free_ char *usual = would_have(kept, "", &exit_code);
	size_t count = 0;

	cr_expect_eq(exit_code, 0, "\"%s\", %s", without, when);
	for (const struct remembered_setting *row = settings + 1; row < settings + ARRAY_SIZE(settings); row++) {
		_cleanup_free_ char *text = NULL;

		if (!str_equal(row->without, without))
			continue;
		text = would_have(kept, row->words, &exit_code);
		cr_expect_null(strstr(usual, row->mark), "--%s, not given, %s", row->option, when);
		cr_expect(strstr(text, row->mark) || exit_code == REFUSED, "--%s: exit code %d, %s", row->option,
		          exit_code, when);
		count++;
	}
	return count;
}

Test(remembered, a_setting_for_an_existing_cluster_is_applied_or_refused)
{
	static const char *const clusters[] = { "", "--acls", "--no-acls", "--no-tls" };
	size_t tried = 0;

	for (size_t i = 0; i < ARRAY_SIZE(clusters); i++) {
		_cleanup_kept_ struct kept kept = { 0 };

		begin(&kept, clusters[i]);
		tried += try_settings(&kept, clusters[i], "before uninstall");
		expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
		try_settings(&kept, clusters[i], "after uninstall");
	}
	cr_expect_eq(tried, ARRAY_SIZE(settings) - 1, "a setting needs a cluster that is not in the list");
}

Test(remembered, the_domain_waits_for_tls)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--no-tls --cluster-domain corp.example");
	cr_expect(has(&kept, "--tls", "valid for consul.consul.svc.corp.example"));
}

/* ------------------------------------------------------------------------------- without a StatefulSet */

#define ACLS_DENY "\\\"default_policy\\\":\\\"deny\\\""

Test(remembered, what_would_harm_the_data_is_refused)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--acls --image 1.14.11 --datacenter north");
	expect_run(&kept, "deploy --acls=false", REFUSED, "cannot disable them");
	json_set(kept.objects, SET_PATH, NULL);
	expect_run(&kept, "deploy --acls=false", REFUSED, "cannot disable them");
	expect_run(&kept, "deploy --datacenter dc1", REFUSED, "belongs to datacenter \"north\"");
	expect_run(&kept, "deploy --image 1.8.7", REFUSED, "Consul 1.14.11 cannot be downgraded to 1.8.7");
	expect_run(&kept, "deploy --image 2.1.0", REFUSED,
	           "deploy --image docker.io/hashicorp/consul:2.1.0 --via-versions");
	expect_run(&kept, "deploy --replicas 2", REFUSED, "use an odd number");
	cr_expect_null(json_get(kept.objects, SET_PATH));
	cr_expect(has(&kept, "--image 2.1.0 --via-versions", "\"image\": \"docker.io/hashicorp/consul:1.14.11\""));
	cr_expect(has(&kept, "--replicas 5", "\"replicas\": 3"), "the servers that have the data start first");
}

Test(remembered, a_record_that_is_older_than_the_acls_does_not_open_the_data)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--no-acls");
	json_set(kept.objects, CORE "secrets/consul-acl", cJSON_Parse("{\"kind\":\"Secret\"}"));
	json_set(kept.objects, SET_PATH, NULL);
	expect_run(&kept, "deploy", REFUSED,
	           "specify --acls to enable ACLs; if that Secret is not in use, specify --no-acls");
	cr_expect(has(&kept, "--acls", ACLS_DENY));
}

Test(remembered, the_absence_of_servers_counts_from_uninstall)
{
	_cleanup_free_ char *long_ago = clock_format_rfc3339(clock_wall_s() - (int64_t)240 * 3600);
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "");
	expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	cr_expect_not_null(json_at(json_get(kept.objects, RECORD), "data.stopped"));
	expect_run(&kept, "deploy --dry-run", 0, "statefulset.apps/consul created");

	json_set(cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(kept.objects, RECORD), "data"),
	         "stopped", json_string(long_ago));
	expect_run(&kept, "deploy --dry-run", REFUSED, "server_rejoin_age_max = \"264h\"");
	expect_run(&kept, "deploy --dry-run --set-config server_rejoin_age_max=\"264h\"", 0,
	           "statefulset.apps/consul created");
}

Test(remembered, a_single_server_returns_after_any_pause)
{
	_cleanup_free_ char *long_ago = clock_format_rfc3339(clock_wall_s() - (int64_t)240 * 3600);
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--replicas 1");
	json_set(kept.objects, CORE "persistentvolumeclaims/data-consul-1", NULL);
	json_set(kept.objects, CORE "persistentvolumeclaims/data-consul-2", NULL);
	expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	json_set(json_member(json_member(kept.objects, RECORD), "data"), "stopped", json_string(long_ago));
	expect_run(&kept, "deploy --dry-run", 0, "statefulset.apps/consul created");
	cr_expect(has(&kept, "", "server_rejoin_age_max"));
	expect_run(&kept, "deploy --dry-run --set-config server_rejoin_age_max=\"24h\"", REFUSED, "more than 24 hours");
}

Test(remembered, an_image_without_a_registry_keeps_its_name)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--image hashicorp/consul:2.1.0");
	for (int i = 0; i < 2; i++) {
		cr_expect(has(&kept, "", "\"image\": \"hashicorp/consul:2.1.0\""));
		cr_expect(has(&kept, "--image 2.1.7", "\"image\": \"hashicorp/consul:2.1.7\""));
		cr_expect_not(has(&kept, "--image 2.1.7", "docker.io/hashicorp"));
		if (i == 0)
			expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	}
}

Test(remembered, without_its_data_a_cluster_is_new)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--no-tls --image 1.14.11 --datacenter north");
	expect_run(&kept, "uninstall --yes --dry-run", 0, "Kept, for the next deploy: configmap/consul-record");
	for (int i = 0; i < 3; i++) {
		_cleanup_free_ char *path = xasprintf(CORE "persistentvolumeclaims/data-consul-%d", i);

		json_set(kept.objects, path, NULL);
	}
	json_set(kept.objects, SET_PATH, NULL);
	cr_expect(has(&kept, "--datacenter south", "\\\"datacenter\\\":\\\"south\\\""));
	expect_run(&kept, "uninstall --yes --delete-data", 0, "configmap/consul-record deleted");
}

Test(remembered, data_without_a_record_needs_its_options)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--acls --image 1.14.11 --datacenter north");
	add_claims(&kept, 5);
	json_set(kept.objects, SET_PATH, NULL);
	json_set(kept.objects, RECORD, NULL);
	expect_run(&kept, "deploy", REFUSED, "at least: --image IMAGE also specify --mesh");
	expect_run(&kept, "deploy --image 1.14.11 --skip-preflight", 1,
	           "the service mesh setting, if the mesh was enabled");
	cr_expect_null(json_get(kept.objects, SET_PATH));
	cr_expect(has(&kept, "--image 1.14.11", ACLS_DENY));
	cr_expect(has(&kept, "--image 1.14.11", "\\\"datacenter\\\":\\\"north\\\""));
	cr_expect(has(&kept, "--image 1.14.11", "\"replicas\": 5"));
	cr_expect(has(&kept, "--image 1.14.11", "\"storage\": \"2Gi\""));

	json_set(kept.objects, CORE "secrets/consul-tls", NULL);
	json_set(kept.objects, CORE "secrets/consul-acl", NULL);
	json_set(kept.objects, CORE "secrets/consul-gossip", NULL);
	expect_run(&kept, "deploy --image 1.14.11", REFUSED, "at least: --datacenter NAME --acls=true|false");
}

static void hide_claims(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	static const char refusal[] =
	    "{\"kind\":\"Status\",\"code\":403,\"reason\":\"Forbidden\",\"message\":\"forbidden\"}";

	if (!str_equal(request->path, CORE "persistentvolumeclaims")) {
		kept_answer_list(context, request, answer);
		return;
	}
	answer->status = 403;
	answer->body = refusal;
}

Test(remembered, claims_that_may_not_be_listed_may_have_data)
{
	_cleanup_kept_ struct kept kept = { .lists = true, .answer = hide_claims };

	kept_start(&kept);
	expect_run(&kept, "deploy --no-acls --image 1.14.11 --wait=false --skip-preflight", 0,
	           "statefulset.apps/consul created");
	json_set(kept.objects, SET_PATH, NULL);
	cr_expect(has(&kept, "", "\"image\": \"docker.io/hashicorp/consul:1.14.11\""));
	json_set(kept.objects, RECORD, NULL);
	expect_run(&kept, "deploy", REFUSED, "there may be data from an earlier cluster");
	cr_expect(has(&kept, "--image 1.14.11", "\"replicas\": 3"));
}

/* Whether the StatefulSet, which is the last object, would have it. */
static bool has_label(const struct kept *kept, const char *label)
{
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_json_ cJSON *list = NULL;
	const cJSON *items;

	run(kept, "deploy -o json", "", &result);
	list = cJSON_Parse(result.output);
	items = json_get(list, "items");
	return json_get(json_at(cJSON_GetArrayItem(items, cJSON_GetArraySize(items) - 1), "metadata.labels"), label) !=
	       NULL;
}

/* As `kubectl delete statefulset --cascade=orphan`, of a cluster without a record. */
static void leave_pods(struct kept *kept, bool with_revision)
{
	const cJSON *set = json_get(kept->objects, SET_PATH), *template = json_at(set, "spec.template");

	for (int i = 0; i < 5; i++) {
		_cleanup_free_ char *path = xasprintf(CORE "pods/consul-%d", i);
		cJSON *pod = cJSON_Duplicate(template, true),
		      *metadata = cJSON_GetObjectItemCaseSensitive(pod, "metadata");

		json_set(metadata, "name", json_stringf("consul-%d", i));
		json_set(metadata, "uid", json_string(path));
		json_set(cJSON_GetObjectItemCaseSensitive(metadata, "labels"), "controller-revision-hash",
		         json_string("consul-1a"));
		json_set(kept->objects, path, pod);
	}
	if (with_revision)
		json_set(kept->objects, APPS "controllerrevisions/consul-1a",
		         json_object(
		             "metadata",
		             json_object("name", json_string("consul-1a"), "uid", json_string("revision"), "labels",
		                         cJSON_Duplicate(json_at(template, "metadata.labels"), true), "annotations",
		                         cJSON_Duplicate(json_at(set, "metadata.annotations"), true), NULL),
		             "revision", json_int(1), "data",
		             json_object("spec", json_object("template", cJSON_Duplicate(template, true), NULL), NULL),
		             NULL));
	json_set(kept->objects, SET_PATH, NULL);
	json_set(kept->objects, RECORD, NULL);
}

Test(remembered, pods_that_are_left_say_what_the_cluster_is)
{
	for (int with_revision = 0; with_revision <= 1; with_revision++) {
		_cleanup_kept_ struct kept kept = { 0 };

		begin(&kept, "--acls --image 1.14.11 --values @values --license-secret mine");
		leave_pods(&kept, with_revision);
		cr_expect(has(&kept, "", ACLS_DENY));
		cr_expect(has(&kept, "", "\"image\": \"docker.io/hashicorp/consul:1.14.11\""));
		cr_expect(has(&kept, "", "\"secretName\": \"mine\""));
		cr_expect(has(&kept, "", "\"memory\": \"192Mi\""), "with_revision: %d", with_revision);
		cr_expect(has(&kept, "--replicas 3", "\"replicas\": 5"), "Kubernetes would delete two servers at once");
		cr_expect(has(&kept, "--storage-size 20Gi", "\"storage\": \"20Gi\""));
		cr_expect(has(&kept, "", with_revision ? "\"type\": \"RollingUpdate\"" : "\"type\": \"OnDelete\""));
		if (with_revision)
			cr_expect(has(&kept, "", "\"disk\": \"nvme\"") && has_label(&kept, "team"));
		else
			expect_run(&kept, "deploy --skip-preflight", 1, "values and edits to the pod template");

		expect_run(&kept, "uninstall --yes", 0, "service/consul deleted");
		cr_expect_null(json_get(kept.objects, CORE "pods/consul-4"));
	}
}

static void set_when_deleted(struct kept *kept, const char *policy)
{
	json_set(json_member(json_member(kept->objects, SET_PATH), "spec"), "persistentVolumeClaimRetentionPolicy",
	         json_object("whenDeleted", json_string(policy), NULL));
}

static void expect_recorded_policy(const struct kept *kept, const char *policy)
{
	_cleanup_json_ cJSON *set = record_read(json_get(kept->objects, RECORD));

	cr_expect(str_equal(json_string_at(set, "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"), policy));
}

Test(remembered, uninstall_does_not_let_kubernetes_delete_the_claims)
{
	_cleanup_kept_ struct kept kept = { 0 };
	bool is_retained = false;
	size_t orphaning = 0;

	begin(&kept, "");
	kept.merges = true;
	set_when_deleted(&kept, "Delete");
	expect_run(&kept, "uninstall --dry-run", 0, "The next deploy will restore the policy whenDeleted: Delete.");
	expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	for (size_t i = 0; i < apiserver_request_total(kept.server); i++) {
		const struct apiserver_request *request = apiserver_request_at(kept.server, i);

		if (!str_equal(request->path, SET_PATH))
			continue;
		is_retained |=
		    str_equal(request->method, "PATCH") && strstr(request->body, "\"whenDeleted\":\"Retain\"");
		orphaning += is_retained && str_equal(request->method, "DELETE") &&
		             strstr(request->body, "\"propagationPolicy\":\"Orphan\"");
	}
	cr_expect_eq(orphaning, 1);
	expect_recorded_policy(&kept, "Delete");
}

/* An interrupted run has already changed the policy, but the controller has not seen that generation yet. */
Test(remembered, uninstall_waits_until_the_controller_has_seen_the_policy)
{
	_cleanup_kept_ struct kept kept = { 0 };
	cJSON *metadata;

	begin(&kept, "");
	set_when_deleted(&kept, "Retain");
	metadata = json_member(json_member(kept.objects, SET_PATH), "metadata");
	json_set(metadata, "generation", json_int(2));
	json_set(metadata, "annotations", json_object(MANIFEST_ANNOTATION_RETAINED, json_string("2"), NULL));
	json_set(json_member(kept.objects, SET_PATH), "status", json_object("observedGeneration", json_int(1), NULL));
	expect_run(&kept, "uninstall --yes --timeout 3s", TIMED_OUT, "");
	cr_assert_not_null(json_get(kept.objects, SET_PATH));

	json_set(json_member(kept.objects, SET_PATH), "status", json_object("observedGeneration", json_int(2), NULL));
	expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	expect_recorded_policy(&kept, "Delete");
}

static struct http_answer rejection;

static void reject_policy_changes(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	if (!str_equal(request->method, "PATCH") || !str_equal(request->path, SET_PATH) ||
	    !strstr(request->body, MANIFEST_ANNOTATION_RETAINED)) {
		kept_answer_list(context, request, answer);
		return;
	}
	answer->status = rejection.status;
	answer->body = rejection.body;
}

static void expect_stop_for(int status, const char *body)
{
	_cleanup_kept_ struct kept kept = { .lists = true, .answer = reject_policy_changes };

	rejection = (struct http_answer){ .status = status, .body = body };
	kept_start(&kept);
	expect_run(&kept, "deploy --no-acls --wait=false --skip-preflight", 0, "statefulset.apps/consul created");
	set_when_deleted(&kept, "Delete");
	expect_run(&kept, "uninstall --yes", 1, "kubectl patch statefulset consul");
	cr_assert_not_null(json_get(kept.objects, SET_PATH));
	set_when_deleted(&kept, "Retain");
	expect_run(&kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	cr_expect_null(json_get(kept.objects, SET_PATH));
}

Test(remembered, uninstall_stops_if_it_may_not_change_the_policy)
{
	expect_stop_for(403, STATUS_FAILURE(403, "Forbidden", "statefulsets.apps is forbidden"));
	expect_stop_for(400, STATUS_FAILURE(400, "", "admission webhook \\\"a.example\\\" denied the request: no"));
}

/* ------------------------------------------------------------------------- the default memory request */

#define DEPLOY_VALUES RUN_ARGV("deploy", "--no-acls", "--values", "-", "--wait=false", "--skip-preflight", "--yes")

static void expect_memory(const struct kept *kept, const char *memory)
{
	const cJSON *pod = json_at(json_get(kept->objects, SET_PATH), "spec.template.spec");

	cr_expect_str_eq(json_string_at(json_first(json_get(pod, "containers")), "resources.requests.memory"), memory);
}

static void expect_lasting_memory(struct kept *kept, const char *memory)
{
	_cleanup_free_ char *values =
	    kept_output(kept->kubeconfig, RUN_ARGV("deploy", "--show-values=all"), NULL, 0, "");

	expect_memory(kept, memory);
	kept_expect(kept->kubeconfig, RUN_ARGV("diff", "--values", "-"), values, 0, "no object would change");
	kept_expect(kept->kubeconfig, DEPLOY_VALUES, values, 0, "statefulset.apps/consul unchanged");
	cr_expect(has(kept, "--force-conflicts", memory));

	expect_run(kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	kept_expect(kept->kubeconfig, DEPLOY_VALUES, values, 0, "statefulset.apps/consul created");
	expect_memory(kept, memory);

	/* The cluster returns to its own default when a custom request is removed. */
	expect_run(kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	kept_expect(kept->kubeconfig, DEPLOY_VALUES, "resources: {requests: {memory: 1Gi}}", 0, "created");
	expect_memory(kept, "1Gi");
	cr_expect(has(kept, "--values @values", memory));
	expect_run(kept, "uninstall --yes", 0, "statefulset.apps/consul deleted");
	kept_expect(kept->kubeconfig, DEPLOY_VALUES, values, 0, "created");
	expect_memory(kept, memory);

	/* A recreation was interrupted after it deleted the StatefulSet. */
	json_set(kept->objects, SET_PATH, NULL);
	expect_run(kept, "deploy --wait=false --skip-preflight --yes", 0, "statefulset.apps/consul created");
	expect_memory(kept, memory);
}

Test(remembered, a_limit_gets_no_default_request_that_could_exceed_it)
{
	_cleanup_kept_ struct kept kept = { .lists = true };

	kept_start(&kept);
	kept_expect(kept.kubeconfig, DEPLOY_VALUES, "resources: {limits: {memory: 150Mi}}", 0, "created");
	cr_expect(has(&kept, "", "\"memory\": \"150Mi\""));
	cr_expect_not(has(&kept, "", "\"memory\": \"192Mi\""));
}

Test(remembered, a_new_cluster_requests_192_mib)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--no-acls --storage-size 2Gi");
	expect_lasting_memory(&kept, "192Mi");
}

Test(remembered, a_cluster_with_the_former_default_keeps_128_mib)
{
	_cleanup_kept_ struct kept kept = { .lists = true, .merges = true };

	kept_start(&kept);
	expect_run(&kept, "deploy --no-acls --secrets=only --wait=false", 0, "created");
	expect_run(&kept, "deploy -f tests/cli/fixtures/9f5d326d/render.yaml --wait=false --skip-preflight", 0,
	           "created");
	add_claims(&kept, 3);
	expect_run(&kept, "deploy --no-acls --wait=false --skip-preflight", 0, "statefulset.apps/consul ");
	/* Without these marks, the cluster is not known to come from a render. */
	json_set(json_member(json_member(kept.objects, CORE "secrets/consul-gossip"), "metadata"), "annotations", NULL);
	expect_lasting_memory(&kept, "128Mi");
}

Test(remembered, a_new_cluster_replaces_the_gossip_key_that_an_open_cluster_has_left)
{
	_cleanup_kept_ struct kept kept = { .lists = true };

	kept_start(&kept);
	expect_run(&kept, "deploy --no-acls --no-backups --wait=false --skip-preflight", 0, "consul created");
	expect_run(&kept, "uninstall --yes --delete-data", 0, "statefulset.apps/consul deleted");
	cr_expect(json_get(kept.objects, CORE "configmaps/consul-ca"), "the CA stays with the keys");
	expect_run(&kept, "diff --no-backups", 1, "gossip-key-exposed");
}

Test(remembered, data_without_a_record_and_without_acls_stays_without_acls)
{
	_cleanup_kept_ struct kept kept = { 0 };

	begin(&kept, "--no-acls --image 1.14.11");
	json_set(kept.objects, SET_PATH, NULL);
	json_set(kept.objects, RECORD, NULL);
	cr_expect(has(&kept, "--image 1.14.11", "StatefulSet"));
	cr_expect_not(has(&kept, "--image 1.14.11", "default_policy"));
}
