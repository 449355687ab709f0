/* Who owns a StatefulSet, and the fields that a run takes and gives back. The marks of Argo CD and Flux are as
 * documented. */
#include <criterion/criterion.h>
#include <string.h>

#define ZLIB_CONST
#include <zlib.h>

#include "consul/observe/inventory/helm_release.h"
#include "consul/run/partition_override.h"
#include "unit/parsed.h"
#include "util/base64.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define RELEASE "annotations: {meta.helm.sh/release-name: m, meta.helm.sh/release-namespace: ns"
#define ENTRY(manager, operation, spec)                                                                                \
	"{manager: " manager ", operation: " operation ", fieldsV1: {'f:spec': {" spec "}}}"
#define REPLICAS  "'f:replicas': {}"
#define TEMPLATE  "'f:template': {}"
#define PARTITION "'f:updateStrategy': {'f:type': {}, 'f:rollingUpdate': {'f:partition': {}}}"
#define HELD      "updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 3}}"

static struct owner owner_of(const char *text)
{
	_cleanup_json_ cJSON *object = parsed_yaml(text);
	struct owner owner = { 0 };

	owner_read(object, &owner);
	return owner;
}

static void expect_json(const cJSON *json, const char *expected)
{
	_cleanup_json_ cJSON *wanted = parsed_yaml(expected);
	_cleanup_free_ char *text = json ? json_text(json) : xstrdup("nothing");

	cr_expect(cJSON_Compare(json, wanted, true), "%s is not %s", text, expected);
}

Test(owner, is_known_by_its_marks)
{
	static const char *const rows[][2] = {
		{ "{metadata: {labels: {app.kubernetes.io/instance: shop}}}", NULL },
		{ "{metadata: {" RELEASE "}}}", "Helm release m" },
		{ "{metadata: {" RELEASE "}, labels: {helm.toolkit.fluxcd.io/name: shop}}}", "Flux HelmRelease shop" },
		{ "{metadata: {labels: {kustomize.toolkit.fluxcd.io/name: apps}}}", "Flux Kustomization apps" },
		{ "{metadata: {annotations: {argocd.argoproj.io/tracking-id: 'shop:apps/StatefulSet:ns/c'}}}",
		  "Argo CD application shop" },
		{ "{metadata: {labels: {app.kubernetes.io/instance: shop}, managedFields: [{manager: "
		  "argocd-controller}]}}",
		  "Argo CD application shop" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct owner owner = owner_of(rows[i][0]);

		cr_expect(rows[i][1] ? str_equal(owner.title, rows[i][1]) : !owner.title, "%s", rows[i][0]);
		owner_release(&owner);
	}
}

Test(owner, only_the_secret_of_these_servers_has_their_token)
{
	struct owner chart = owner_of("{metadata: {name: a-consul-server, labels: {chart: consul-helm}}}");
	struct owner other = owner_of("{metadata: {name: a-consul-server, labels: {chart: other}}}");
	struct owner own =
	    owner_of("{metadata: {name: a-server, labels: {chart: consul-helm}}, spec: {template: {spec: {"
	             "containers: [{name: consul, env: [{name: ACL_BOOTSTRAP_TOKEN, valueFrom: "
	             "{secretKeyRef: {name: mine, key: k}}}]}]}}}}");

	cr_expect_str_eq(chart.token_secret, "a-consul-bootstrap-acl-token");
	cr_expect_null(other.token_secret);
	cr_expect_str_eq(own.token_secret, "mine");
	cr_expect_str_eq(own.token_key, "k");
	owner_release(&chart);
	owner_release(&other);
	owner_release(&own);
}

Test(owner, argo_has_the_number_that_it_applied_last)
{
	struct owner owner = owner_of("{spec: {replicas: 5}, metadata: {managedFields: [" ENTRY(
	    "kubectl", "Update",
	    REPLICAS) "], annotations: {"
	              "argocd.argoproj.io/tracking-id: a, kubectl.kubernetes.io/last-applied-configuration: "
	              "'{\"spec\":{\"replicas\":3}}'}}}");

	cr_expect(owner.replicas_known && owner.replicas == 3);
	cr_expect_str_eq(owner.scaled_by, "kubectl");
	owner_release(&owner);
}

/* As Helm stores it, without the last cut bytes. */
static cJSON *secret_of(const char *release, size_t cut)
{
	unsigned char packed[1024];
	z_stream stream = { .next_in = (const Bytef *)release,
		            .avail_in = (uInt)strlen(release),
		            .next_out = packed,
		            .avail_out = sizeof(packed) };
	_cleanup_free_ char *once = NULL, *twice = NULL;

	cr_assert_eq(deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY), Z_OK);
	cr_assert_eq(deflate(&stream, Z_FINISH), Z_STREAM_END);
	once = base64_encode(packed, stream.total_out - cut);
	twice = base64_encode(once, strlen(once));
	deflateEnd(&stream);
	return json_object("data", json_object("release", json_string(twice), NULL), NULL);
}

Test(owner, the_release_has_helms_number)
{
	static const char release[] =
	    "{\"apply_method\":\"ssa\",\"chart\":{\"metadata\":{\"name\":\"consul\",\"version\":\"1.4.0\"}},"
	    "\"manifest\":\"---\\n"
	    "kind: StatefulSet\\nmetadata: {name: other}\\nspec: {replicas: 9}\\n---\\n# Source: x\\n"
	    "kind: StatefulSet\\nmetadata: {name: s}\\nspec: {replicas: 3}\\n\"}";
	_cleanup_json_ cJSON *whole = secret_of(release, 0), *damaged = secret_of(release, 20);
	_cleanup_(owner_release) struct owner owner = { .kind = OWNER_HELM };
	_cleanup_err_ struct err err = ERR_INIT;

	cr_expect_eq(helm_release_decode(damaged, "s", &owner, &err), -1);
	err_release(&err);
	cr_expect_eq(helm_release_decode(whole, "none", &owner, &err), -1);
	err_release(&err);
	cr_expect_not(owner.replicas_known);
	cr_assert_eq(helm_release_decode(whole, "s", &owner, &err), 0);
	cr_expect(owner.replicas_known && owner.replicas == 3 && owner.applies);
	cr_expect_str_eq(owner.chart_version, "1.4.0");
}

Test(lent_fields, the_replicas_go_back_only_when_the_numbers_agree)
{
	_cleanup_json_ cJSON *set = parsed_yaml("{spec: {replicas: 3}, metadata: {" RELEASE "}, managedFields: [" ENTRY(
	    "helm", "Apply", TEMPLATE) ", " ENTRY("kubectl-consul", "Update", REPLICAS) "]}}");
	_cleanup_json_ cJSON *patch = NULL;

	cr_expect_null(partition_restore_patch(set, &(struct owner){ 0 }, false));
	cr_expect_null(partition_restore_patch(set, &(struct owner){ .replicas_known = true, .replicas = 5 }, false));
	patch = partition_restore_patch(set, &(struct owner){ .replicas_known = true, .replicas = 3 }, false);
	expect_json(patch,
	            "{metadata: {managedFields: [" ENTRY(
	                "helm", "Apply",
	                TEMPLATE ", " REPLICAS) ", {manager: kubectl-consul, operation: Update, fieldsV1: {}}]}}");
}

/* The StatefulSet with this spec, after the partition was lifted. */
static cJSON *after_lifting(const char *spec)
{
	_cleanup_json_ cJSON *set = parsed_yaml(
	    "{spec: {" HELD "}, metadata: {managedFields: [" ENTRY("helm", "Apply", TEMPLATE ", " PARTITION) "]}}");
	_cleanup_json_ cJSON *patch = partition_override_patch(set);
	cJSON *after = parsed_yaml("{metadata: {managedFields: [" ENTRY("helm", "Apply", TEMPLATE) ", " ENTRY(
	    "kubectl-consul", "Update", PARTITION) "]}}");

	expect_json(json_get(patch, "spec"), "{updateStrategy: {type: OnDelete, rollingUpdate: null}}");
	json_set(after, "spec", parsed_yaml(spec));
	json_set(cJSON_GetObjectItem(after, "metadata"), "annotations",
	         cJSON_Duplicate(json_at(patch, "metadata.annotations"), true));
	return after;
}

Test(lent_fields, the_strategy_goes_back_and_then_its_manager)
{
	_cleanup_json_ cJSON *lifted = after_lifting("{updateStrategy: {type: OnDelete}}"),
	                     *held = after_lifting("{" HELD "}");
	_cleanup_json_ cJSON *first = partition_restore_patch(lifted, &(struct owner){ 0 }, true);
	_cleanup_json_ cJSON *second = partition_restore_patch(held, &(struct owner){ 0 }, true);

	cr_expect_null(partition_override_patch(lifted));
	cr_expect_null(partition_restore_patch(lifted, &(struct owner){ 0 }, false));
	expect_json(first, "{metadata: {}, spec: {" HELD "}}");
	expect_json(second,
	            "{metadata: {annotations: {kubectl-consul/held-update: null}, managedFields: [" ENTRY(
	                "helm", "Apply",
	                TEMPLATE ", " PARTITION) ", {manager: kubectl-consul, operation: Update, fieldsV1: {}}]}}");
}

Test(lent_fields, a_partition_that_helm_has_removed_meanwhile_does_not_return)
{
	_cleanup_json_ cJSON *lifted = after_lifting("{updateStrategy: {type: OnDelete}}"),
	                     *spec = parsed_yaml("{replicas: 3}");
	_cleanup_json_ cJSON *patch = partition_restore_patch(lifted, &(struct owner){ .spec = spec }, true);

	expect_json(json_get(patch, "spec"), "{updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}}");
}
