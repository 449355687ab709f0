/*
 * deploy brings back a cluster that an earlier release has uninstalled, with the same settings, volumes and secrets.
 * Each fixture says how it was recorded. tests/e2e/formats has this return with real servers for formats 1, 5 and 8.
 */
#include "cli.h"

#include <ctype.h>
#include <signal.h>

#include "consul/manifest/volume_guard.h"
#include "consul/model/labels.h"
#include "consul/manifest/service_selector.h"
#include "consul/model/stored_format.h"
#include "kept.h"
#include "support/pki.h"
#include "util/base64.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/json.h"
#include "util/str.h"

#define YEAR_S (365L * 24 * 3600)

static struct kept kept;
static cJSON *fixture;
static cJSON *remaining; /* path -> object, as the test has stored them */
static const char *namespace_name;

static void teardown(void)
{
	kept_end(&kept);
	cJSON_Delete(fixture);
	cJSON_Delete(remaining);
}

TestSuite(uninstalled, .fini = teardown);

static char *path_of(const cJSON *object)
{
	const char *version = json_string_at(object, "apiVersion");
	_cleanup_free_ char *kind = xstrdup(json_string_at(object, "kind"));

	for (char *letter = kind; *letter; letter++)
		*letter = (char)tolower((unsigned char)*letter);
	return xasprintf("/%s/%s/namespaces/%s/%s%s/%s", strchr(version, '/') ? "apis" : "api", version, namespace_name,
	                 kind, str_ends_with(kind, "s") ? "es" : "s", json_string_at(object, "metadata.name"));
}

static cJSON *stored(const char *resource, const char *name)
{
	_cleanup_free_ char *path = xasprintf("/api/v1/namespaces/%s/%s/%s", namespace_name, resource, name);

	return json_member(kept.objects, path);
}

static void put_pem(const char *secret, const char *key, const char *pem)
{
	cJSON *data = json_member(stored("secrets", secret), "data");
	_cleanup_free_ char *encoded = base64_encode(pem, strlen(pem));

	cr_assert_str_eq(cJSON_GetStringValue(json_get(data, key)), "PEM");
	json_set(data, key, json_string(encoded));
}

/* The fixtures have no certificates, because those would expire. */
static void issue_certificates(const char *datacenter)
{
	_cleanup_free_ char *names = xasprintf("DNS:server.%s.consul,DNS:localhost,IP:127.0.0.1", datacenter);
	struct pki_pair ca = pki_issue(NULL, &(struct pki_request){ .common_name = "CA", .until_s = 9 * YEAR_S });
	struct pki_pair server = pki_issue(
	    &ca, &(struct pki_request){
	             .common_name = "server", .san = names, .usage = "serverAuth,clientAuth", .until_s = YEAR_S });

	put_pem("consul-ca", "tls.crt", ca.certificate);
	put_pem("consul-ca", "tls.key", ca.key);
	put_pem("consul-tls", "ca.crt", ca.certificate);
	put_pem("consul-tls", "tls.crt", server.certificate);
	put_pem("consul-tls", "tls.key", server.key);
	pki_pair_release(&server);
	pki_pair_release(&ca);
}

static void store_fixture(const char *commit, const char *datacenter)
{
	_cleanup_free_ char *file = xasprintf("tests/cli/fixtures/%s/uninstalled.json", commit);
	_cleanup_free_ char *namespace_path = NULL;
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(file_read(file, &text, &err), 0, "%s: tests run in the top directory", file);
	fixture = cJSON_Parse(buf_text(&text));
	namespace_name = json_string_at(fixture, "namespace");
	cr_assert_not_null(namespace_name);

	kept = (struct kept){ .lists = true, .merges = true };
	kept_start(&kept);
	namespace_path = xasprintf("/api/v1/namespaces/%s", namespace_name);
	json_set(kept.objects, namespace_path, json_object("kind", json_string("Namespace"), NULL));
	json_set(kept.objects, "/apis/policy/v1", json_object("kind", json_string("APIResourceList"), NULL));
	JSON_FOR_EACH (object, json_get(fixture, "remaining")) {
		_cleanup_free_ char *path = path_of(object);

		json_set(kept.objects, path, cJSON_Duplicate(object, true));
	}
	issue_certificates(datacenter);
	remaining = cJSON_Duplicate(kept.objects, true);
}

#define DEPLOY(...) RUN_ARGV("deploy", "-n", namespace_name, __VA_ARGS__)

/* No pod starts here, so deploy is stopped after it has applied the StatefulSet, which is its last object. */
static void deploy_until(const char *const *words, const char *input, const char *text)
{
	_cleanup_result_ struct run_result result = { 0 };
	struct running *running =
	    run_start(&(struct run_options){ .argv = words, .kubeconfig = kept.kubeconfig, .input = input });
	bool is_printed = run_wait_output(running, text, 1, RUN_TIMEOUT_MS);

	run_signal(running, SIGINT);
	run_finish(running, &result);
	cr_assert(is_printed, "no \"%s\" in:\n%s%s", text, result.output, result.error_output);
}

static void expect_same(const char *path, const cJSON *before, const char *field)
{
	const cJSON *former = json_at(before, field), *now = json_at(json_get(kept.objects, path), field);
	_cleanup_free_ char *former_text = former ? json_text(former) : xstrdup("nothing");
	_cleanup_free_ char *text = now ? json_text(now) : xstrdup("nothing");

	cr_expect((!former && !now) || cJSON_Compare(former, now, true), "%s: %s was\n%s\nbut is\n%s", path, field,
	          former_text, text);
}

/* Returns a copy of an object of an earlier release, in which a Service has the selector that it gets today. */
static cJSON *with_own_selector(const cJSON *released)
{
	_cleanup_free_ char *path = path_of(released);
	cJSON *object = cJSON_Duplicate(released, true);

	if (str_ends_with(path, "/services/consul-client"))
		json_set(json_member(object, "spec"), "selector", service_selector_of_client("consul"));
	if (str_ends_with(path, "/services/consul-ui"))
		json_set(json_member(object, "spec"), "selector", service_selector_of_ui("consul"));
	return object;
}

static void expect_back(void)
{
	cr_assert_gt(cJSON_GetArraySize(json_get(fixture, "rendered")), 0);
	JSON_FOR_EACH (released, json_get(fixture, "rendered")) {
		_cleanup_json_ cJSON *object = with_own_selector(released);
		_cleanup_free_ char *path = path_of(object);

		if (str_equal(json_string_at(object, "kind"), "StatefulSet"))
			cr_expect_eq(stored_format_of(json_get(kept.objects, path)), STORED_FORMAT_CURRENT);
		expect_same(path, object, "metadata.labels");
		expect_same(path, object, "spec");
		/* This ConfigMap publishes the CA that the test has issued. */
		if (!str_ends_with(path, "/configmaps/consul-ca"))
			expect_same(path, object, "data");
	}
	JSON_FOR_EACH (object, remaining) {
		if (str_ends_with(object->string, "/configmaps/consul-record"))
			continue;
		expect_same(object->string, object, "metadata.name");
		expect_same(object->string, object, "spec");
		expect_same(object->string, object, "data");
	}
}

/* The second run must not change the pod template either, because that would restart the servers. */
static void expect_return_from_record(const char *commit, const char *datacenter)
{
	store_fixture(commit, datacenter);
	deploy_until(DEPLOY("--timeout=5m"), NULL, "statefulset.apps/consul created");
	expect_back();
	deploy_until(DEPLOY("--timeout=5m"), NULL, "statefulset.apps/consul ");
	expect_back();
}

static cJSON *probe_of(const cJSON *set)
{
	return json_member(json_at(set, "spec.template.spec.containers")->child, "readinessProbe");
}

static void add_rejoining(cJSON *template, const cJSON *live)
{
	cJSON *annotations = json_member(json_member(template, "metadata"), "annotations");
	const char *text = json_string_at(live, "spec.template.metadata.annotations|" MANIFEST_ANNOTATION_SERVER);
	_cleanup_json_ cJSON *before = cJSON_Parse(json_get(annotations, MANIFEST_ANNOTATION_SERVER)->valuestring);
	_cleanup_json_ cJSON *now = cJSON_Parse(text);

	json_set(before, "retry_join", json_array(json_string("consul")));
	json_set(before, "rejoin_after_leave", json_bool(true));
	json_set(json_member(before, "performance"), "leave_drain_time", json_string("1s"));
	cr_expect(cJSON_Compare(before, now, true), "%s", text);
	json_set(annotations, MANIFEST_ANNOTATION_SERVER, json_string(text));
	volume_guard_add(json_at(template, "spec.containers")->child, "consul");
}

/*
 * Without a pod or a record, a cluster gets the current script of the probe, the current way to join, and the
 * StorageClass of its kept PVC. The release has also rendered two defaults of the API server.
 */
static void adjust_rendered_set(cJSON *set)
{
	_cleanup_free_ char *path = path_of(set);
	const cJSON *kept_claim = stored("persistentvolumeclaims", "data-consul-0");
	cJSON *claim = json_at(set, "spec.volumeClaimTemplates")->child;

	add_rejoining(json_member(json_member(set, "spec"), "template"), json_get(kept.objects, path));
	json_set(probe_of(set), "exec",
	         cJSON_Duplicate(json_get(probe_of(json_get(kept.objects, path)), "exec"), true));
	json_set(json_member(claim, "spec"), "storageClassName",
	         json_string(json_string_at(kept_claim, "spec.storageClassName")));
	json_set(json_member(claim, "spec"), "volumeMode", NULL);
	json_set(claim, "status", NULL);
}

/* This format has no record, so the user must repeat the options. */
Test(uninstalled, format_2_returns_with_its_options)
{
	static const char image[] = "--image=docker.io/hashicorp/consul:1.14.11";
	static const char values[] =
	    "{resources: {requests: {cpu: 120m, memory: 96Mi}}, labels: {team: a}, service: {type: NodePort}}";

	store_fixture("d628472", "north");
	kept_expect(kept.kubeconfig, DEPLOY("--timeout=5m"), NULL, 4, "at least: --image IMAGE");
	kept_expect(kept.kubeconfig, DEPLOY(image), NULL, 1, "specify --set-config");
	cr_expect_eq(kept_patches(&kept), 0);
	deploy_until(DEPLOY(image, "--yes", "--replicas=1", "--mesh", "--set-config", "{\"log_level\": \"debug\"}",
	                    "--values=-"),
	             values, "statefulset.apps/consul created");
	for (cJSON *object = json_member(fixture, "rendered")->child; object; object = object->next)
		if (str_equal(json_string_at(object, "kind"), "StatefulSet"))
			adjust_rendered_set(object);
	expect_back();
}

Test(uninstalled, format_3_returns_from_its_record)
{
	expect_return_from_record("9fb4f92", "north");
}

Test(uninstalled, format_4_returns_from_its_record)
{
	expect_return_from_record("584a66e", "north");
}

Test(uninstalled, format_6_returns_with_node_addresses_its_ingress_and_its_machines)
{
	expect_return_from_record("998cf7e5", "dc1");
}

Test(uninstalled, format_7_returns_from_its_record)
{
	expect_return_from_record("fe68de94", "dc1");
}

/* Returns the released StatefulSet with another version of Consul, as a file for `deploy -f`. */
static char *set_with_version(const char *version)
{
	JSON_FOR_EACH (released, json_get(fixture, "rendered")) {
		_cleanup_json_ cJSON *set = cJSON_Duplicate(released, true);
		_cleanup_free_ char *image = xasprintf("docker.io/hashicorp/consul:%s", version);

		if (!str_equal(json_string_at(set, "kind"), "StatefulSet"))
			continue;
		json_set(json_at(set, "spec.template.spec.containers")->child, "image", json_string(image));
		return json_text(set);
	}
	return NULL;
}

static void expect_file(const char *version, const char *option, int exit_code, const char *text)
{
	_cleanup_free_ char *set = set_with_version(version);

	kept_expect(kept.kubeconfig, DEPLOY("-f", "-", "--wait=false", "--skip-preflight", option), set, exit_code,
	            text);
}

Test(uninstalled, a_file_changes_the_minor_version_of_the_kept_data_only_with_no_undo)
{
	store_fixture("fe68de94", "dc1");
	expect_file("1.15.10", "--yes", 4, "the previous image, docker.io/hashicorp/consul:1.14.11");
	expect_file("1.15.10", "--dry-run", 4, "no copy can be saved");
	expect_file("1.13.9", "--no-undo", 4, "was written by Consul 1.14.11");
	expect_file("1.13.9", "--no-undo", 4, "deploy -f '-' --force --no-undo");
	cr_expect(cJSON_Compare(kept.objects, remaining, true));
	expect_file("1.15.10", "--no-undo", 0, "statefulset.apps/consul created");
}

Test(uninstalled, a_file_with_another_patch_version_needs_no_copy)
{
	store_fixture("fe68de94", "dc1");
	expect_file("1.14.12", "--yes", 0, "statefulset.apps/consul created");
}
