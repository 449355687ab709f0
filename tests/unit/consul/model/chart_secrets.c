/* Which Secrets the chart's servers use, and who owns them. The metadata imitates that of the other tools. */
#include <criterion/criterion.h>

#include "consul/model/owners/secret_owner.h"
#include "consul/security/ca.h"
#include "tasks/rotate/chart_checks.h"
#include "unit/parsed.h"
#include "util/base64.h"
#include "util/json.h"
#include "util/mem.h"

#define WRITTEN(manager, key) "{managedFields: [{manager: " manager ", fieldsV1: {'f:data': {'f:" key "': {}}}}]}"
#define TEMPLATE(mounts)                                                                                               \
	"{spec: {volumes: [{name: ca, secret: {secretName: p-ca-cert}}, {name: cert, secret: {secretName: own}}], "    \
	"containers: [{name: consul, env: [{name: GOSSIP_KEY, valueFrom: {secretKeyRef: {name: gossip, key: k}}}], "   \
	"volumeMounts: [{name: ca, mountPath: /consul/tls/ca/}, {name: cert, mountPath: /consul/tls/server}" mounts    \
	"]}]}}"

static struct cluster_state state;
static struct chart_secrets secrets;
static struct err err;

static void end(void)
{
	chart_secrets_release(&secrets);
	err_release(&err);
}

TestSuite(chart_secrets, .fini = end);

static void locate(const char *text)
{
	_cleanup_json_ cJSON *template = parsed_yaml(text);

	chart_secrets_locate(&state, template, &secrets);
}

static void take(struct chart_secret *secret, const char *yaml, const char *value)
{
	_cleanup_json_ cJSON *object = parsed_yaml(yaml);
	_cleanup_free_ char *encoded = base64_encode(value, strlen(value));

	json_set(object, "data", json_object(secret->source.key, json_string(encoded), NULL));
	chart_secrets_take(&secrets, secret, object);
}

static void expect_refusal(int status, const char *words)
{
	cr_assert_eq(status, -1);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cr_expect(strstr(err.message, words), "%s", err.message);
	cr_expect(strstr(err.hint, "2. "), "%s", err.hint);
	err_release(&err);
}

Test(chart_secrets, recognizes_the_owner_of_a_secret)
{
	static const char *const rows[][2] = {
		{ "{}", NULL },
		{ WRITTEN("consul-k8s-control-plane", "k"), NULL },
		{ WRITTEN("kubectl-create", "k"), NULL },
		{ WRITTEN("Terraform", "other"), NULL },
		{ WRITTEN("Terraform", "k"), "the field manager \"Terraform\"" },
		{ "{annotations: {cert-manager.io/certificate-name: c}}", "cert-manager" },
		{ "{labels: {reconcile.external-secrets.io/managed: 'true'}}", "External Secrets" },
		{ "{ownerReferences: [{kind: SealedSecret, name: s}]}", "SealedSecret s" },
		{ "{labels: {app.kubernetes.io/managed-by: hashicorp-vso}}", "hashicorp-vso" },
		{ "{labels: {kustomize.toolkit.fluxcd.io/name: apps}}", "Flux Kustomization apps" },
		{ "{annotations: {meta.helm.sh/release-name: parent}}", "Helm release parent" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *secret = json_object("metadata", parsed_yaml(rows[i][0]), NULL);
		_cleanup_free_ char *owner = secret_owner(secret, "k");

		cr_expect(str_equal(owner, rows[i][1]), "%s: %s", rows[i][0], owner ? owner : "no owner");
	}
}

Test(chart_secrets, recognizes_both_kinds_of_kubectl_apply)
{
	static const struct {
		const char *metadata;
		bool is_applied;
	} rows[] = {
		{ "{managedFields: [{manager: kubectl-client-side-apply, operation: Update}]}", true },
		{ "{managedFields: [{manager: kubectl, operation: Apply}]}", true },
		{ "{annotations: {kubectl.kubernetes.io/last-applied-configuration: x}}", true },
		{ "{managedFields: [{manager: kubectl, operation: Update}]}", false },
		{ "{managedFields: [{manager: kubectl-consul, operation: Apply}]}", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_json_ cJSON *secret = json_object("metadata", parsed_yaml(rows[i].metadata), NULL);

		cr_expect_eq(secret_is_applied(secret), rows[i].is_applied, "%s", rows[i].metadata);
	}
}

Test(chart_secrets, refuses_files_from_vault)
{
	locate("{metadata: {annotations: {vault.hashicorp.com/agent-inject: 'true'}}, spec: {containers: [{name: "
	       "consul}]}}");
	expect_refusal(chart_check_gossip_key(&state, &secrets, &err), "Vault");
	expect_refusal(chart_check_certificate(&state, &secrets, true, &err), "Vault");
}

Test(chart_secrets, refuses_a_certificate_that_running_pods_would_not_get)
{
	locate(TEMPLATE(", {name: cert, mountPath: /consul/tls/server/tls.crt, subPath: tls.crt}"));
	expect_refusal(chart_check_certificate(&state, &secrets, true, &err), "subPath");
}

Test(chart_secrets, refuses_the_key_of_another_ca)
{
	_cleanup_(key_pair_release) struct key_pair ca = KEY_PAIR_INIT, other = KEY_PAIR_INIT;

	cr_assert_eq(certificate_make_authority("one", 1000, 1, &ca, &err), 0);
	cr_assert_eq(certificate_make_authority("other", 1000, 1, &other, &err), 0);
	locate(TEMPLATE(""));
	take(&secrets.certificate, "{}", ca.certificate);
	take(&secrets.ca, "{}", ca.certificate);
	take(&secrets.ca_key, "{}", other.key);
	expect_refusal(chart_check_certificate(&state, &secrets, false, &err), "secret/p-ca-key does not match");
}

Test(chart_secrets, refuses_an_immutable_secret)
{
	locate(TEMPLATE(""));
	take(&secrets.gossip_key, "{immutable: true}", "key");
	expect_refusal(chart_check_gossip_key(&state, &secrets, &err), "secret/gossip is immutable");
}

Test(chart_secrets, refuses_a_gossip_key_that_each_upgrade_recreates)
{
	locate(TEMPLATE(""));
	take(&secrets.gossip_key, "{metadata: {annotations: {helm.sh/hook: pre-upgrade}}}", "key");
	expect_refusal(chart_check_gossip_key(&state, &secrets, &err), "Helm hook");
}

Test(chart_secrets, refuses_a_gossip_key_that_other_datacenters_share)
{
	locate(TEMPLATE(""));
	take(&secrets.gossip_key, "{}", "key");
	cr_assert_eq(chart_check_gossip_key(&state, &secrets, &err), 0);
	strv_add(&state.inventory.datacenters.federated, "dc2");
	expect_refusal(chart_check_gossip_key(&state, &secrets, &err), "shared with datacenter dc2");
	strv_release(&state.inventory.datacenters.federated);
}

static void expect_ca_refusal(const char *words)
{
	cr_assert_eq(chart_check_ca(&state, &secrets, &err), -1, "%s", words);
	cr_expect_eq(err.kind, ERR_REFUSED);
	cr_expect(strstr(err.message, words), "%s", err.message);
	err_release(&err);
}

Test(chart_secrets, replaces_the_ca_only_if_it_can_update_all_secrets)
{
	struct chart_secret *const all[] = { &secrets.certificate, &secrets.ca, &secrets.ca_key };
	_cleanup_(key_pair_release) struct key_pair ca = KEY_PAIR_INIT;

	cr_assert_eq(certificate_make_authority("one", 1000, 1, &ca, &err), 0);
	locate(TEMPLATE(""));
	take(&secrets.certificate, "{}", ca.certificate);
	take(&secrets.ca, "{}", ca.certificate);
	take(&secrets.ca_key, "{}", ca.key);
	cr_assert_eq(chart_check_ca(&state, &secrets, &err), 0);
	for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
		all[i]->owner = xstrdup("cert-manager");
		expect_ca_refusal("cert-manager manages");
		free(TAKE(all[i]->owner));
	}
	err_set(&state.inventory.datacenters.federated_err, ERR_TIMEOUT, "not read");
	expect_ca_refusal("shared with another datacenter");
	err_release(&state.inventory.datacenters.federated_err);
	secrets.ca.source.is_fixed = true;
	expect_ca_refusal("subPath");
}
