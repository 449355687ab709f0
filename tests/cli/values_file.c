/* One file for a cluster: its keys that are options, `diff`, and the objects without a cluster. */
#include "cli.h"

#include <string.h>

#include "consul/model/tls/certificate.h"
#include "kept.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define PRINT "deploy", "--values", "-", "--secrets=all", "--dry-run=client", "-o", "json"

static void run(const char *kubeconfig, const char *const *words, const char *input, struct run_result *ret_result)
{
	run_finish(run_start(&(struct run_options){ .argv = words, .kubeconfig = kubeconfig, .input = input }),
	           ret_result);
}

/* The objects of a new cluster, without those that have random keys. New string. */
static char *objects_of(const char *const *words, const char *file)
{
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_json_ cJSON *list = NULL;
	cJSON *item;

	run(NULL, words, file, &result);
	cr_assert_eq(result.exit_code, 0, "%s: %s", file, result.error_output);
	cli_assert_says(&result, "there is no kubeconfig, so these are the objects of a new cluster");
	list = cJSON_Parse(result.output);
	cJSON_ArrayForEach (item, json_get(list, "items")) {
		json_set(item, "stringData", NULL);
		if (json_at(item, "data|ca.crt"))
			json_set(item, "data", NULL);
	}
	return json_text(list);
}

/* The first block of the manual's page. */
static char *example(void)
{
	struct buf file = BUF_TEXT;
	_cleanup_buf_ struct buf page = BUF_TEXT;
	struct err err = ERR_INIT;

	cr_assert_eq(file_read_text("src/manual/values.md", &page, &err), 0, "%s", err.message);
	for (const char *line = strstr(buf_text(&page), "\n    ") + 1; *line == ' '; line = strchr(line, '\n') + 1)
		buf_addf(&file, "%.*s\n", (int)strcspn(line + 4, "\n"), line + 4);
	return buf_detach(&file);
}

static char *replaced(const char *text, const char *old, const char *new)
{
	struct buf out = BUF_TEXT;

	cr_assert_not_null(strstr(text, old), "%s", old);
	for (const char *at; (at = strstr(text, old)); text = at + strlen(old))
		buf_addf(&out, "%.*s%s", (int)(at - text), text, new);
	buf_adds(&out, text);
	return buf_detach(&out);
}

Test(values_file, the_example_as_people_save_and_type_it)
{
	static const struct {
		const char *old, *new, *error;
	} rows[] = {
		{ "\n", "\r\n", NULL },
		{ "\n", " \n", NULL },
		{ "replicas", "\xef\xbb\xbfreplicas", NULL },
		{ "replicas", "---\n# ours\nreplicas", NULL },
		{ "true", "yes", NULL },
		{ "true", "\"true\"", NULL },
		{ "replicas: 3", "replicas: \"3\"", NULL },
		{ "replicas: 3", "replicas:\t3", NULL },
		{ "docker.io/hashicorp/consul:2.1.0", "2.1.0", NULL },
		{ "  keep", "\tkeep", "line 11" },
		{ "docker.io/hashicorp/consul:2.1.0", "1.20",
		  "line 2: \"image\" must be a string: put the value in quotes" },
		{ "replicas: 3", "replicas: three", "line 1: \"replicas\" must be a whole number from 1 to" },
		{ "replicas: 3", "replicas: 3.5", "line 1: \"replicas\" must be a whole number" },
		{ "tls: true", "tls: maybe", "line 4: \"tls\" must be true or false" },
		{ "deny", "Deny", "line 6: \"aclDefaultPolicy\" must be allow or deny" },
		{ "20Gi", "20 GB", "line 8: \"storageSize\" must be a quantity" },
		{ "keep:", "kepe:", "line 11: unknown key \"snapshotSchedule.kepe\": did you mean \"keep\"?" },
		{ "storageSize", "storage", "did you mean \"storageSize\"?" },
		{ "acls: true", "acls: false", "\"aclDefaultPolicy\" needs \"acls: true\"" },
	};
	_cleanup_free_ char *file = example(), *expected = objects_of(RUN_ARGV(PRINT), file);

	cr_expect(strstr(expected, "\"CronJob\"") && strstr(expected, "\"20Gi\""));
	cr_expect_null(strstr(expected, "LoadBalancer"), "the first example exposes the API");
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *typed = replaced(file, rows[i].old, rows[i].new), *objects = NULL;
		_cleanup_result_ struct run_result result = { 0 };

		if (!rows[i].error) {
			objects = objects_of(RUN_ARGV(PRINT), typed);
			cr_expect(str_equal(objects, expected), "%s", typed);
			continue;
		}
		run(NULL, RUN_ARGV(PRINT), typed, &result);
		cr_expect_eq(result.exit_code, 1, "%s", typed);
		cli_assert_says(&result, rows[i].error);
	}
}

Test(values_file, a_key_does_what_its_option_does_and_the_option_wins)
{
	static const char *const rows[][3] = {
		{ "replicas: 5", "--replicas=5", "replicas: 7" },
		{ "image: a/b:1.16.6", "--image=a/b:1.16.6", "image: a/b:1.17.0" },
		{ "datacenter: north", "--datacenter=north", "datacenter: south" },
		{ "tls: false", "--no-tls", "tls: true" },
		{ "acls: false", "--no-acls", "aclDefaultPolicy: deny" },
		{ "acls: false", "--acls=false", "acls: true" },
		{ "aclDefaultPolicy: allow", "--acl-default-policy=allow", "acls: false" },
		{ "mesh: true", "--mesh", "mesh: false" },
		{ "metrics: true", "--metrics", "metrics: false" },
		{ "storageSize: 3Gi", "--storage-size=3Gi", "storageSize: 4Gi" },
		{ "storageClass: fast", "--storage-class=fast", "storageClass: slow" },
		{ "clusterDomain: corp.example", "--cluster-domain=corp.example", "clusterDomain: other.example" },
		{ "licenseSecret: ours", "--license-secret=ours", "licenseSecret: theirs" },
	};
	_cleanup_free_ char *usual = objects_of(RUN_ARGV(PRINT), "");

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *by_key = objects_of(RUN_ARGV(PRINT), rows[i][0]);
		_cleanup_free_ char *by_option = objects_of(RUN_ARGV(PRINT, rows[i][1]), rows[i][2]);

		cr_expect(str_equal(by_key, by_option), "%s", rows[i][0]);
		cr_expect(!str_equal(by_key, usual), "%s", rows[i][0]);
	}
}

Test(values_file, the_printed_file_has_every_key_that_is_an_option)
{
	static const char file[] =
	    "replicas: 5\nimage: a/b:1.16.6\ndatacenter: north\ntls: false\nacls: false\nmesh: true\nmetrics: true\n"
	    "storageSize: 3Gi\nstorageClass: fast\nclusterDomain: corp.example\n"
	    "licenseSecret: ours\nlabels:\n  a: b\n";
	_cleanup_kept_ struct kept kept = { .lists = true };
	_cleanup_result_ struct run_result result = { 0 };

	kept_start(&kept);
	kept_expect(kept.kubeconfig,
	            RUN_ARGV("deploy", "--values", "-", "--wait=false", "--skip-preflight", "--no-backups"), file, 0,
	            "created");
	run(kept.kubeconfig, RUN_ARGV("deploy", "--show-values=all"), NULL, &result);
	cr_expect_str_eq(result.output, file);
}

Test(values_file, diff_tells_by_its_exit_code_and_changes_nothing)
{
	_cleanup_kept_ struct kept kept = { .lists = true };
	const char *const *diff = RUN_ARGV("diff", "--values", "-");
	size_t patches;

	kept_start(&kept);
	kept_expect(kept.kubeconfig, diff, "replicas: 3", 1, "+++ statefulset.apps/consul after");
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--no-acls", "--values", "-", "--wait=false"), "replicas: 3", 0,
	            "created");
	patches = kept_patches(&kept);
	kept_expect(kept.kubeconfig, diff, "replicas: 3", 0, "no object would change");
	kept_expect(kept.kubeconfig, diff, "replicas: 5", 1, "replicas: 3 -> 5");
	kept_expect(kept.kubeconfig, RUN_ARGV("diff", "--replicas", "5"), "", 1, "add servers: consul-3 and consul-4");
	kept_expect(kept.kubeconfig, diff, "tls: false", 1, "tls: true -> false");
	kept_expect(kept.kubeconfig, diff, "tls: false", 1, "3. restart the servers to disable TLS (step 3 of 3)");
	kept_expect(kept.kubeconfig, diff, "labels: {a: b}", 1, "labels: added");
	kept_expect(kept.kubeconfig, diff, "replicas: 4", 4, "use an odd number");
	kept_expect(kept.kubeconfig, diff, "replica: 3", 2, "did you mean \"replicas\"?");
	kept_expect(kept.kubeconfig, diff, "datacenter: dc2", 4, "in the values file: --datacenter is \"datacenter\"");
	kept_expect(kept.kubeconfig, diff, "storageSize: 1", 2,
	            "in the values file: --storage-size is \"storageSize\"");
	kept_expect(kept.kubeconfig, RUN_ARGV("diff", "--nonsense"), "", 2, "unknown flag");
	cr_expect_eq(kept_patches(&kept), patches);
}

Test(values_file, only_a_dry_run_on_the_client_needs_no_namespace)
{
	_cleanup_kept_ struct kept kept = { 0 };

	kept_start(&kept);
	kept_expect(kept.kubeconfig, RUN_ARGV(PRINT, "-n", "other"), "", 0, "there is no such namespace");
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "-o", "json", "-n", "other"), "", 1, "not found");
}

/* ------------------------------------------------------------------------------- what clients trust */

#define CA_MAP     "/api/v1/namespaces/consul/configmaps/consul-ca"
#define TLS_SECRET "/api/v1/namespaces/consul/secrets/consul-tls"
#define APPLY      RUN_ARGV("deploy", "--no-acls", "--values", "-", "--wait=false", "--skip-preflight")

Test(values_file, the_authority_is_in_a_config_map_also_for_an_earlier_cluster)
{
	_cleanup_kept_ struct kept kept = { .lists = true };
	_cleanup_free_ char *authority = NULL;

	kept_start(&kept);
	kept_expect(kept.kubeconfig, APPLY, "", 0, "configmap/consul-ca created");
	authority = kept_secret_text(&kept, TLS_SECRET, "ca.crt");
	cr_expect_str_eq(json_string_at(json_get(kept.objects, CA_MAP), "data|ca.crt"), authority);
	cr_expect_eq(cJSON_GetArraySize(json_get(json_get(kept.objects, CA_MAP), "data")), 1);
	json_set(kept.objects, CA_MAP, NULL);
	kept_expect(kept.kubeconfig, RUN_ARGV("diff", "--values", "-"), "", 1, "no server is restarted");
	kept_expect(kept.kubeconfig, APPLY, "", 0, "configmap/consul-ca created");
	cr_expect_str_eq(json_string_at(json_get(kept.objects, CA_MAP), "data|ca.crt"), authority);
}

Test(values_file, a_config_map_of_the_user_with_that_name_stays)
{
	_cleanup_kept_ struct kept kept = { .lists = true };

	kept_start(&kept);
	json_set(kept.objects, CA_MAP,
	         cJSON_Parse("{\"metadata\":{\"name\":\"consul-ca\"},\"data\":{\"ca.crt\":\"mine\"}}"));
	kept_expect(kept.kubeconfig, APPLY, "", 0, "configmap/consul-ca: it was not created by kubectl consul");
	cr_expect_str_eq(json_string_at(json_get(kept.objects, CA_MAP), "data|ca.crt"), "mine");
}

Test(values_file, more_names_for_the_certificate)
{
	static const char *const wrong[] = { "a b",        "\"\"",        "https://a.example", "1.2.3",
		                             "10.0.0.0/8", "a.*.example", "A.example" };
	static const char file[] = "certificateNames: [lb.example, 203.0.113.7, \"2001:DB8:0::1\"]";
	const char *const *diff = RUN_ARGV("diff", "--values", "-");
	struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_kept_ struct kept kept = { .lists = true };
	struct err err = ERR_INIT;
	_cleanup_free_ char *pem = NULL;

	kept_start(&kept);
	kept_expect(kept.kubeconfig, APPLY, file, 0, "created");
	pem = kept_secret_text(&kept, TLS_SECRET, "tls.crt");
	cr_assert_eq(certificate_read(pem, &certificate, &err), 0);
	cr_expect(certificate_has_name(&certificate, "lb.example") && certificate_has_name(&certificate, "localhost"));
	cr_expect(strv_contains(&certificate.names, "203.0.113.7") && strv_contains(&certificate.names, "2001:db8::1"));
	kept_expect(kept.kubeconfig, diff, file, 0, "no object would change");
	kept_expect(kept.kubeconfig, diff, "certificateNames: [lb.example, b.example]", 1,
	            "a new certificate, also valid for b.example");
	kept_expect(kept.kubeconfig, diff, "{}", 1, "secret/consul-tls: a new certificate");
	for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
		_cleanup_free_ char *typed = xasprintf("certificateNames: [%s]", wrong[i]);

		kept_expect(kept.kubeconfig, diff, typed, 2, "is neither a lowercase DNS name nor an IP address");
	}
	certificate_release(&certificate);
}

Test(values_file, the_address_of_the_service_is_set_once)
{
	_cleanup_kept_ struct kept kept = { .lists = true };
	size_t patches;

	kept_start(&kept);
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--values", "-"), "service: {clusterIP: None}", 1,
	            "must be an IP address");
	kept_expect(kept.kubeconfig,
	            RUN_ARGV("deploy", "--no-acls", "--values", "-", "--wait=false", "--skip-preflight"),
	            "service: {clusterIP: 10.96.0.53}", 0, "service/consul-client created");
	cr_expect_str_eq(json_string_at(json_get(kept.objects, "/api/v1/namespaces/consul/services/consul-client"),
	                                "spec.clusterIP"),
	                 "10.96.0.53");
	patches = kept_patches(&kept);
	kept_expect(kept.kubeconfig, RUN_ARGV("deploy", "--values", "-"), "service: {clusterIP: 10.96.0.54}", 4,
	            "cannot be changed to 10.96.0.54");
	cr_expect_eq(kept_patches(&kept), patches);
}
