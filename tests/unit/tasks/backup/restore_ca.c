/* The CA in the applications' Secrets after a restore, against a scripted API server. tasks/backup/restore/ca.h. */
#include "tasks/backup/restore/ca.h"

#include <criterion/criterion.h>

#include "consul/model/tls/client_copy.h"
#include "support/apiserver.h"
#include "support/patience.h"
#include "unit/consul/sample.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"

#define DAY_S  (24 * 3600L)
#define LIST   "/api/v1/secrets"
#define DENIED .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "denied")

static struct cluster_state state;
static struct pki_pair old_ca, new_ca;
static struct restore_ca ca;
static struct apiserver *api;
static struct loop *loop;
static struct kube_config config;
static struct kube_client_options options;
static struct acl_caller caller;
static char *listed;

static struct pki_pair make_ca(void)
{
	return pki_issue(NULL, &(struct pki_request){ .common_name = "CA", .from_s = -9 * DAY_S, .until_s = DAY_S });
}

static void present_certificate(long until_s)
{
	const struct pki_request request = {
		.common_name = "server.dc1.consul", .usage = "serverAuth", .from_s = -2 * DAY_S, .until_s = until_s
	};
	_cleanup_(pki_pair_release) struct pki_pair pair = pki_issue(&new_ca, &request);
	_cleanup_err_ struct err err = ERR_INIT;

	certificate_release(&state.servers[0].view.certificate);
	cr_assert_eq(certificate_read(pair.certificate, &state.servers[0].view.certificate, &err), 0);
}

static void answer_list(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	(void)request;
	answer->body = listed;
}

static void answer_cat(void *context, const struct exec_request *request, struct exec_answer *answer)
{
	(void)request;
	answer->output = ((const struct pki_pair *)context)->certificate;
}

static void begin(void)
{
	static const struct apiserver_route routes[] = {
		{ .path = LIST, .make = answer_list },
		{ .method = "PATCH", .path = "*/secrets/*", .answer.body = "{}" },
		{ 0 },
	};
	static const struct apiserver_exec execs[] = { { .pod = "*", .make = answer_cat, .context = &new_ca }, { 0 } };
	_cleanup_err_ struct err err = ERR_INIT;

	old_ca = make_ca();
	new_ca = make_ca();
	sample_init(&state, 1);
	state.taken_at = clock_wall_s();
	state.inventory.secrets = cJSON_CreateArray();
	state.servers[0].agent.https_port = 8501;
	state.servers[0].view.self.ca_files[CERT_USE_HTTPS] = xstrdup("/consul/tls/ca/tls.crt");
	present_certificate(DAY_S);
	api = apiserver_start(&(struct apiserver_options){ .routes = routes, .execs = execs });
	loop = loop_new();
	config.server = xstrdup(apiserver_url(api));
	caller = (struct acl_caller){ .server = state.servers, .deadline_ms = clock_monotonic_ms() + PATIENCE_LONG_MS };
	cr_assert_eq(kube_client_new(loop, &config, &options, &caller.client, &err), 0);
}

static void end(void)
{
	restore_ca_release(&ca);
	kube_client_free(caller.client);
	loop_free(loop);
	apiserver_stop(api);
	free(config.server);
	free(listed);
	cluster_state_release(&state);
	pki_pair_release(&old_ca);
	pki_pair_release(&new_ca);
}

TestSuite(restore_ca, .init = begin, .fini = end, .timeout = 300);

/* Adds the Secret of an application in the namespace shop, to the inventory and to the API server. */
static void add_secret(const char *application, const char *pem)
{
	_cleanup_free_ char *encoded = base64_encode(pem, strlen(pem)), *items = NULL;
	_cleanup_free_ char *text =
	    xasprintf("{\"metadata\":{\"name\":\"consul-app-%s\",\"namespace\":\"shop\",\"resourceVersion\":\"1\","
	              "\"labels\":{\"" CLIENT_LABEL_KIND "\":\"app\"},"
	              "\"annotations\":{\"" CLIENT_ANNOTATION_NAME "\":\"%s\"}},\"data\":{\"ca.crt\":\"%s\"}}",
	              application, application, encoded);

	cJSON_AddItemToArray(state.inventory.secrets, cJSON_Parse(text));
	items = json_text(state.inventory.secrets);
	replace_string(&listed, xasprintf("{\"items\":%s}", items));
}

static void read_and_write(void)
{
	_cleanup_err_ struct err err = ERR_INIT;

	restore_ca_find(&state, caller.server, &ca);
	cr_assert_eq(restore_ca_write(&caller, &state, &ca, &(struct progress){ 0 }, &err), 0, "%s", err.message);
}

/* Returns the lines that `add` produces, as one text. */
static char *text_of(void (*add)(const struct restore_ca *, struct strv *))
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	add(&ca, &lines);
	return strv_join(&lines, "\n", "\n");
}

static void expect_steps(const char *part)
{
	_cleanup_free_ char *steps = text_of(restore_ca_conclude);

	if (part)
		cr_expect(strstr(steps, part), "%s", steps);
	else
		cr_expect_str_empty(steps);
}

Test(restore_ca, sends_no_request_if_every_secret_verifies_the_servers)
{
	_cleanup_free_ char *both = xasprintf("%s%s", old_ca.certificate, new_ca.certificate);

	add_secret("web", new_ca.certificate);
	add_secret("cart", both);
	read_and_write();
	cr_expect_eq(apiserver_request_total(api), 0);
	expect_steps(NULL);
}

Test(restore_ca, an_expired_certificate_of_the_servers_does_not_make_a_secret_outdated)
{
	present_certificate(-DAY_S);
	add_secret("web", new_ca.certificate);
	read_and_write();
	cr_expect_eq(ca.count, 0);
}

Test(restore_ca, the_plan_names_only_the_outdated_secrets)
{
	_cleanup_free_ char *plan = NULL;

	add_secret("web", old_ca.certificate);
	add_secret("cart", new_ca.certificate);
	restore_ca_find(&state, caller.server, &ca);
	plan = text_of(restore_ca_describe);
	cr_expect(str_ends_with(plan, "servers' certificate: secret/consul-app-web in namespace shop."), "%s", plan);
	cr_expect_eq(apiserver_request_total(api), 0);
}

Test(restore_ca, one_list_and_one_patch_for_each_outdated_secret_even_if_repeated)
{
	_cleanup_free_ char *encoded = base64_encode(new_ca.certificate, strlen(new_ca.certificate));
	_cleanup_err_ struct err err = ERR_INIT;

	add_secret("web", old_ca.certificate);
	add_secret("cart", new_ca.certificate);
	add_secret("mail", "damaged");
	read_and_write();
	cr_assert_eq(restore_ca_write(&caller, &state, &ca, &(struct progress){ 0 }, &err), 0);
	cr_expect_eq(apiserver_count(api, "GET", LIST), 1);
	cr_expect_eq(apiserver_count(api, "PATCH", "*"), 2);
	cr_expect(strstr(apiserver_find(api, "PATCH", "*/shop/secrets/consul-app-web", 0)->body, encoded));
	expect_steps(NULL);
}

Test(restore_ca, a_secret_that_cannot_be_written_gets_its_command_and_the_others_are_updated)
{
	static const struct apiserver_route routes[] = { { .path = "*/consul-app-web", .answer = { DENIED } }, { 0 } };
	_cleanup_free_ char *steps = NULL;

	apiserver_add(api, routes, NULL, NULL);
	add_secret("web", old_ca.certificate);
	add_secret("cart", old_ca.certificate);
	read_and_write();
	steps = text_of(restore_ca_conclude);
	expect_steps("denied");
	expect_steps("   kubectl consul client app web --to-namespace shop");
	cr_expect_null(strstr(steps, "cart"), "%s", steps);
}

Test(restore_ca, a_secret_that_cannot_be_listed_does_not_count_as_deleted)
{
	static const struct apiserver_route routes[] = { { .path = "*/secrets", .answer = { DENIED } }, { 0 } };

	apiserver_add(api, routes, NULL, NULL);
	add_secret("web", old_ca.certificate);
	read_and_write();
	expect_steps("cannot list the Secrets");
	expect_steps("client app web");
}

Test(restore_ca, a_deleted_secret_needs_no_step)
{
	add_secret("web", old_ca.certificate);
	replace_string(&listed, xstrdup("{\"items\":[]}"));
	read_and_write();
	expect_steps(NULL);
}

Test(restore_ca, an_unreadable_ca_is_reported_with_the_command)
{
	static const struct apiserver_route routes[] = { { .path = "*/exec", .answer = { DENIED } }, { 0 } };

	apiserver_add(api, routes, NULL, NULL);
	add_secret("web", old_ca.certificate);
	read_and_write();
	expect_steps("cannot read the servers' certificate authority");
	expect_steps("client app web");
}

Test(restore_ca, a_ca_that_does_not_verify_the_servers_is_not_written)
{
	static const struct apiserver_exec execs[] = { { .pod = "*", .make = answer_cat, .context = &old_ca }, { 0 } };

	apiserver_add(api, NULL, execs, NULL);
	add_secret("web", "damaged");
	read_and_write();
	cr_expect_eq(apiserver_count(api, "PATCH", "*"), 0);
	expect_steps("own CA does not verify");
}

Test(restore_ca, an_unknown_certificate_is_reported_as_not_checked)
{
	certificate_release(&state.servers[0].view.certificate);
	add_secret("web", old_ca.certificate);
	read_and_write();
	cr_expect_eq(apiserver_request_total(api), 0);
	expect_steps("   kubectl consul health --deep");
}

static bool needs_restart(const char *namespace_name, const char *secret)
{
	_cleanup_free_ char *home = xstrdup(namespace_name), *name = xstrdup(secret);
	const struct inventory_workload workload = { .namespace_name = home,
		                                     .credentials.ca.source = { .kind = "secret", .name = name } };

	return restore_ca_needs_restart(&ca, &workload);
}

Test(restore_ca, only_the_workloads_of_an_outdated_secret_restart)
{
	add_secret("web", old_ca.certificate);
	add_secret("cart", new_ca.certificate);
	read_and_write();
	cr_expect(needs_restart("shop", "consul-app-web"));
	cr_expect_not(needs_restart("shop", "consul-app-cart"));
	cr_expect_not(needs_restart("other", "consul-app-web"));
}
