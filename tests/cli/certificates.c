/* The servers' certificate: its renewal by deploy or by another tool, and a Secret that servers cannot use. */
#include "cli.h"

#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/certificate.h"
#include "kept.h"
#include "kube/objects/secret.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define CORE        "/api/v1/namespaces/consul/"
#define SET         "/apis/apps/v1/namespaces/consul/statefulsets/consul"
#define CERTIFICATE "/apis/cert-manager.io/v1/namespaces/consul/certificates/consul"
#define APPLY       RUN_ARGV("deploy", "--values", "-", "--wait=false", "--skip-preflight")
#define DAY_S       86400L
#define BOTH        "serverAuth,clientAuth"
#define ISSUER      "certificateIssuer: {name: ours, kind: ClusterIssuer}"

enum { REFUSED = 4 };

static struct kept kept;
static struct cluster *cluster;
static char *running; /* the kubeconfig of cluster */
static struct pki_pair authority;
static int leader; /* as in struct cluster_options */

static struct pki_pair make_authority(void)
{
	return pki_issue(NULL,
	                 &(struct pki_request){ .common_name = "CA", .from_s = -999 * DAY_S, .until_s = 999 * DAY_S });
}

/* For a year, of which so many days are left. */
static struct pki_pair issue(const char *usage, long days)
{
	return pki_issue(&authority, &(struct pki_request){ .common_name = "server.dc1.consul",
	                                                    .san = "DNS:server.dc1.consul,DNS:consul-client.consul.svc",
	                                                    .usage = usage,
	                                                    .from_s = (days - 365) * DAY_S,
	                                                    .until_s = days * DAY_S });
}

static cJSON *of_deploy(void)
{
	return json_object("labels", json_object("app.kubernetes.io/managed-by", json_string("kubectl-consul"), NULL),
	                   NULL);
}

static void put_certificate(const char *name, cJSON *metadata, const char *usage, long days)
{
	_cleanup_(pki_pair_release) struct pki_pair pair = issue(usage, days);

	kept_put_tls(&kept, name, metadata, &pair, authority.certificate);
}

/* The StatefulSet gets its status, and cert-manager writes the Secret as soon as it has a Certificate. */
static void answer_with_controllers(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	static const char status[] = "{\"observedGeneration\":1,\"replicas\":3,\"readyReplicas\":3,\"updatedReplicas\":"
	                             "3,\"updateRevision\":\"consul-1\"}";

	kept_answer(context, request, answer);
	if (json_get(kept.objects, SET))
		json_set(json_member(kept.objects, SET), "status", cJSON_Parse(status));
	if (json_get(kept.objects, CERTIFICATE) && !json_get(kept.objects, CORE "secrets/consul-issued-tls"))
		put_certificate("consul-issued-tls", NULL, BOTH, 90);
}

static void begin(void)
{
	authority = make_authority();
	kept = (struct kept){ .merges = true, .answer = answer_with_controllers };
	kept_start(&kept);
}

static void end(void)
{
	cluster_stop(cluster);
	free(running);
	kept_end(&kept);
	pki_pair_release(&authority);
}

TestSuite(certificates, .init = begin, .fini = end);

/* The scripted servers cannot present another certificate, so they refuse to reload. */
static void start_servers(const char *values)
{
	static const struct cluster_server servers[] = { { .version = "2.1.0", .leaves_on_term = true },
		                                         { .version = "2.1.0", .leaves_on_term = true },
		                                         { .version = "2.1.0", .leaves_on_term = true } };
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/agent/reload", .answer = { .status = 403, .body = "Permission denied" } },
		{ 0 }
	};

	if (!json_get(kept.objects, SET))
		kept_expect(kept.kubeconfig, APPLY, values, 0, "statefulset.apps/consul created");
	cluster = cluster_start(&(struct cluster_options){ .servers = servers,
	                                                   .count = 3,
	                                                   .leader = leader,
	                                                   .deployed = true,
	                                                   .https_too = true,
	                                                   .verifies = true,
	                                                   .api.routes = kept.routes });
	apiserver_add(cluster_api(cluster), routes, NULL, NULL);
	running = cluster_kubeconfig(cluster);
}

/* Of deploy, with the test's CA. */
static void start_with_days_left(long days)
{
	kept_put_tls(&kept, "consul-ca", of_deploy(), &authority, NULL);
	put_certificate("consul-tls", of_deploy(), BOTH, 365);
	start_servers("{}");
	put_certificate("consul-tls", of_deploy(), BOTH, days);
}

/* To the nearest day. The certificate must be one of the test's CA. */
static int64_t days_left(void)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ char *pem = NULL;

	cr_assert(secret_text(json_get(kept.objects, CORE "secrets/consul-tls"), "tls.crt", &pem, &err) == 0 && pem);
	cr_assert(certificate_verify(pem, authority.certificate, clock_wall_s(), &err) == 0 &&
	              certificate_read(pem, &certificate, &err) == 0,
	          "%s", err.message);
	return certificate_days_left(&certificate, clock_wall_s() - DAY_S / 2);
}

static size_t reloads(void)
{
	return apiserver_count(cluster_api(cluster), "PUT", "/v1/agent/reload");
}

static void expect_unchanged(const char *kubeconfig, const char *const *words, const char *input, int exit_code,
                             const char *text)
{
	_cleanup_free_ char *before = kept_text(&kept), *after = NULL;

	kept_expect(kubeconfig, words, input, exit_code, text);
	after = kept_text(&kept);
	cr_expect(str_equal(before, after), "%s has changed an object", words[0]);
}

/* ------------------------------------------------------------------------------------------------ renewal */

Test(certificates, deploy_renews_in_the_last_third)
{
	start_with_days_left(123);
	expect_unchanged(running, RUN_ARGV("diff"), NULL, 0, "no object would change");
	put_certificate("consul-tls", of_deploy(), BOTH, 121);
	expect_unchanged(running, RUN_ARGV("diff"), NULL, 1, "secret/consul-tls: a new certificate for the one that");
	expect_unchanged(running, RUN_ARGV("deploy", "--dry-run"), NULL, 0, "gets a new certificate (dry run)");
	cr_expect_eq(reloads(), 0);
	kept_expect(running, RUN_ARGV("deploy", "--wait=false"), NULL, 0, "secret/consul-tls has a new certificate");
	cr_expect_eq(days_left(), 365);
	cr_expect_gt(reloads(), 0);
}

Test(certificates, deploy_keeps_a_younger_one_and_says_when_to_return)
{
	start_with_days_left(123);
	kept_expect(running, RUN_ARGV("deploy"), NULL, 0, "run deploy again from");
	cr_expect_eq(days_left(), 123);
	cr_expect_eq(reloads(), 0);
}

Test(certificates, a_renewal_without_the_key_of_the_ca_is_never_skipped_silently)
{
	start_with_days_left(100);
	kept_put_tls(&kept, "consul-ca", of_deploy(), &(struct pki_pair){ authority.certificate, NULL }, NULL);
	kept_expect(running, RUN_ARGV("deploy"), NULL, 0, "Warning: a certificate was not renewed");
	kept_expect(running, RUN_ARGV("deploy", "--wait=false"), NULL, 0, "is due, and cannot be renewed now");
	put_certificate("consul-tls", of_deploy(), BOTH, 20);
	kept_expect(running, RUN_ARGV("deploy"), NULL, 1, "a certificate is valid only until");
	cr_expect_eq(days_left(), 20);
}

Test(certificates, a_deploy_whose_rollout_is_refused_renews_and_applies_nothing)
{
	leader = NO_LEADER;
	start_with_days_left(100);
	expect_unchanged(running, RUN_ARGV("deploy", "--values", "-", "--yes"), "podLabels: {a: b}", REFUSED,
	                 "no object was changed");
}

Test(certificates, a_deploy_whose_scaling_is_refused_applies_nothing)
{
	leader = NO_LEADER;
	start_with_days_left(300);
	expect_unchanged(running, RUN_ARGV("deploy", "--values", "-", "--yes"),
	                 "{replicas: 5, service: {type: NodePort}}", REFUSED, "no object was changed");
}

Test(certificates, a_ca_of_20_days_fails_no_deploy_before_its_last_quarter)
{
	for (long days = 19; days > 0; days -= 15) {
		pki_pair_release(&authority);
		authority = pki_issue(NULL, &(struct pki_request){ .common_name = "CA",
		                                                   .from_s = (days - 20) * DAY_S,
		                                                   .until_s = days * DAY_S - 60 });
		kept_put_tls(&kept, "consul-ca", of_deploy(), &authority, NULL);
		put_certificate("consul-tls", of_deploy(), BOTH, days);
		if (!cluster)
			start_servers("{}");
		kept_expect(running, RUN_ARGV("deploy"), NULL, days > 5 ? 0 : 1,
		            days > 5 ? "needs a new CA" : "its CA ends");
	}
}

Test(certificates, a_secret_that_cert_manager_has_taken_over_is_only_overwritten_by_force)
{
	cJSON *metadata = of_deploy();

	start_with_days_left(100);
	json_set(metadata, "annotations", json_object("cert-manager.io/certificate-name", json_string("consul"), NULL));
	put_certificate("consul-tls", metadata, BOTH, 100);
	kept_expect(running, RUN_ARGV("deploy"), NULL, 0, "left to cert-manager");
	kept_expect(running, RUN_ARGV("rotate", "ca"), NULL, REFUSED, "add --force");
	kept_expect(running, RUN_ARGV("rotate", "certs"), NULL, 1, "agent:write");
	cr_expect_eq(days_left(), 100);
	kept_expect(running, RUN_ARGV("rotate", "certs", "--force"), NULL, 1, "has a new certificate");
	cr_expect_eq(days_left(), 365);
}

/* ----------------------------------------------------------------------------------------- bad renewals */

static void expect_no_server_stops(const char *reason)
{
	kept_expect(running, RUN_ARGV("health"), NULL, 3, "CON532");
	expect_unchanged(running, RUN_ARGV("restart", "--yes"), NULL, REFUSED, reason);
	expect_unchanged(running, RUN_ARGV("scale", "5", "--yes"), NULL, REFUSED, reason);
	expect_unchanged(running, RUN_ARGV("deploy", "--yes", "--set-config", "log_level=\"DEBUG\""), NULL, REFUSED,
	                 reason);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "*/pods/*"), 0);
}

Test(certificates, no_server_stops_or_starts_with_an_unusable_secret)
{
	_cleanup_(pki_pair_release) struct pki_pair good = issue(BOTH, 300);

	start_with_days_left(300);
	kept_expect(running, RUN_ARGV("restart", "--dry-run"), NULL, 0, "replace consul-0");
	put_certificate("consul-tls", of_deploy(), "serverAuth", 300);
	expect_no_server_stops("lacks the usage clientAuth");
	kept_put_tls(&kept, "consul-tls", of_deploy(), &(struct pki_pair){ good.certificate, authority.key },
	             authority.certificate);
	expect_no_server_stops("its key does not fit");
	kept_put_tls(&kept, "consul-tls", of_deploy(), &good, NULL);
	expect_no_server_stops("ca.crt");
}

static void expect_new_authority_is_noticed(const char *secret, const char *values)
{
	_cleanup_free_ char *before = NULL, *after = NULL;

	put_certificate(secret, NULL, BOTH, 300);
	start_servers(values);
	before = kept_output(running, RUN_ARGV("health", "-o", "json"), NULL, 0, "");
	pki_pair_release(&authority);
	authority = make_authority();
	put_certificate(secret, NULL, BOTH, 300);
	after = kept_output(running, RUN_ARGV("health", "-o", "json"), NULL, 0, "deploy --secrets=only");
	cr_expect(!strstr(before, "authority-not-published") && strstr(after, "authority-not-published"));
	kept_expect(running, RUN_ARGV("deploy", "--secrets=only"), NULL, 0, "configmap/consul-ca configured");
	cr_expect_str_eq(json_string_at(json_get(kept.objects, CORE "configmaps/consul-ca"), "data|ca.crt"),
	                 authority.certificate);
}

Test(certificates, health_tells_that_clients_have_the_old_ca)
{
	expect_new_authority_is_noticed("theirs", "certificateSecret: theirs");
}

Test(certificates, health_tells_it_also_of_a_secret_with_the_usual_name)
{
	expect_new_authority_is_noticed("consul-tls", "{}");
}

/* --------------------------------------------------------------------------------------- another issuer */

/* The servers mount that Secret and watch its files; deploy has made no keys for TLS, and publishes that CA. */
static void expect_servers_use(const char *secret)
{
	const cJSON *template = json_at(json_get(kept.objects, SET), "spec.template");
	_cleanup_free_ char *text = json_text(template);

	cr_assert_not_null(template);
	cr_expect_str_eq(json_string_at(json_named(json_at(template, "spec.volumes"), "tls"), "secret.secretName"),
	                 secret);
	cr_expect(strstr(text, "\\\"auto_reload_config\\\":true"));
	cr_expect(!json_get(kept.objects, CORE "secrets/consul-tls") &&
	          !json_get(kept.objects, CORE "secrets/consul-ca"));
	cr_expect_str_eq(json_string_at(json_get(kept.objects, CORE "configmaps/consul-ca"), "data|ca.crt"),
	                 authority.certificate);
}

Test(certificates, an_issuer_gets_a_certificate_with_the_names_and_both_usages)
{
	static const char *const wanted[] = { "\"secretName\":\"consul-issued-tls\"",
		                              "\"name\":\"ours\"",
		                              "\"kind\":\"ClusterIssuer\"",
		                              "\"server auth\"",
		                              "\"client auth\"",
		                              "\"*.server.north.consul\"",
		                              "\"consul-client.consul.svc\"",
		                              "\"lb.example\"",
		                              "\"127.0.0.1\"" };
	_cleanup_free_ char *printed =
	    kept_output(NULL, RUN_ARGV("deploy", "--values", "-", "--dry-run=client", "-o", "json", "-n", "consul"),
	                ISSUER "\ndatacenter: north\ncertificateNames: [lb.example]", 0, "");
	_cleanup_json_ cJSON *list = cJSON_Parse(printed);
	_cleanup_free_ char *spec = NULL;

	JSON_FOR_EACH (item, json_get(list, "items"))
		if (str_equal(json_string_at(item, "kind"), "Certificate"))
			replace_string(&spec, json_text(json_get(item, "spec")));
	for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
		cr_expect(spec && strstr(spec, wanted[i]), "%s", wanted[i]);
}

Test(certificates, deploy_waits_for_the_secret_of_an_issuer)
{
	expect_unchanged(kept.kubeconfig, APPLY, ISSUER, 1, "needs cert-manager");
	json_set(
	    kept.objects, "/apis/cert-manager.io/v1",
	    cJSON_Parse("{\"resources\":[{\"name\":\"certificates\",\"kind\":\"Certificate\",\"namespaced\":true}]}"));
	kept_expect(kept.kubeconfig, APPLY, ISSUER, 0, "Waiting for the issuer");
	expect_servers_use("consul-issued-tls");
	start_servers(ISSUER);
	expect_unchanged(running, RUN_ARGV("diff", "--values", "-"), ISSUER, 0, "no object would change");
}

Test(certificates, the_secret_of_another_tool_is_checked_and_never_written)
{
	static const char values[] = "certificateSecret: theirs";

	expect_unchanged(kept.kubeconfig, APPLY, values, REFUSED,
	                 "secret/theirs, which certificateSecret names, does not exist");
	put_certificate("theirs", NULL, "serverAuth", 10);
	expect_unchanged(kept.kubeconfig, APPLY, values, REFUSED, "lacks the usage clientAuth");
	put_certificate("theirs", NULL, BOTH, 10);
	kept_expect(kept.kubeconfig, APPLY, values, 0, "statefulset.apps/consul created");
	expect_servers_use("theirs");
	cr_expect_eq(apiserver_count(kept.server, NULL, "*/secrets/theirs"),
	             apiserver_count(kept.server, "GET", "*/secrets/theirs"));
	start_servers(values);
	expect_unchanged(running, RUN_ARGV("diff", "--values", "-"), values, 0, "no object would change");
}

Test(certificates, running_servers_get_no_secret_of_a_ca_that_they_do_not_trust)
{
	start_servers("{}");
	put_certificate("theirs", NULL, BOTH, 300);
	expect_unchanged(running, RUN_ARGV("deploy", "--values", "-", "--yes"), "certificateSecret: theirs", REFUSED,
	                 "would not trust each other's CA");
}
