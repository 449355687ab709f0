/* `client`: what it writes to Kubernetes and to Consul, and what it leaves. tests/e2e/clients/client_kinds.sh has real
 * clients.
 */
#include "cli.h"
#include "kept.h"

#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

#define SECRET_PATH "/api/v1/namespaces/shop/secrets/consul-app-web"
#define APP         "client", "app", "web", "--to-namespace", "shop"
#define OURS        "{\"AccessorID\":\"ours\",\"Description\":\"app web in namespace shop, made by kubectl-consul\"}"
#define THEIRS      "{\"AccessorID\":\"theirs\",\"Description\":\"app web in namespace bank, made by kubectl-consul\"}"
#define METRICS     "\"MetricsPrefix\":\"consul\",\"PrometheusOpts\":{\"Expiration\":\"5m0s\"},\"DisableHostname\":"

/* Three servers with ACLs and without TLS. The rows' answers may be changed between runs. */
struct scene {
	struct kept kept;
	struct cluster *cluster;
	char *self;
	const char *token_self; /* NULL: Consul does not know the token */
	const char *agents;     /* the DaemonSet of a chart; NULL: none */
	struct apiserver_route routes[13];
};

static void answer_token(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct scene *scene = context;

	(void)request;
	answer->status = scene->token_self ? 200 : 403;
	answer->body = scene->token_self ? scene->token_self : "ACL not found";
}

static void answer_agents(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct scene *scene = context;

	(void)request;
	answer->status = scene->agents ? 200 : 404;
	answer->body = scene->agents ? scene->agents : "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}";
}

static void begin(struct scene *scene, const char *telemetry)
{
	*scene = (struct scene){
		.kept = { .objects = cJSON_CreateObject(), .lists = true },
		.self = xasprintf(
		    "{\"Config\":{\"Datacenter\":\"dc1\",\"NodeName\":\"consul-0\",\"Server\":true,\"Version\":\"1.14."
		    "11\"},"
		    "\"DebugConfig\":{\"ACLsEnabled\":true,\"ACLDefaultPolicy\":\"deny\",\"DNSDomain\":\"consul.\","
		    "\"Telemetry\":{%s}},\"Stats\":{\"raft\":{\"state\":\"Leader\"}}}",
		    telemetry),
	};
	const struct apiserver_route routes[ARRAY_SIZE(scene->routes)] = {
		{ .pod = "consul-0", .path = "/v1/agent/self", .answer.body = scene->self },
		{ .pod = "*", .path = "/v1/acl/token/self", .make = answer_token, .context = scene },
		{ .pod = "*", .path = "/v1/acl/tokens", .answer.body = "[" OURS "," THEIRS "]" },
		{ .pod = "*",
		  .method = "GET",
		  .path = "/v1/acl/token/*2",
		  .answer.body = "{\"Description\":\"kept\",\"Policies\":[{\"ID\":\"1\",\"Name\":\"theirs\"}]}" },
		{ .pod = "*", .path = "/v1/acl/*", .answer.body = "{}" },
		{ .path = "*/daemonsets/consul-client", .make = answer_agents, .context = scene },
		{ .path = "*/services/consul", .answer.body = "{\"spec\":{\"publishNotReadyAddresses\":true}}" },
		{ .path = "*/services/consul-dns", .answer.status = 404 },
		{ .path = "*/services/consul-dns-proxy",
		  .answer.body =
		      "{\"spec\":{\"clusterIP\":\"fd00::a\",\"ports\":[{\"name\":\"dns-udp\",\"port\":53}]}}" },
		{ .path = "/api/v1/namespaces/shop/*", .make = kept_answer, .context = &scene->kept },
		{ .path = "*/secrets/consul-ui-token", .make = kept_answer, .context = &scene->kept },
		{ .path = "/api/v1/namespaces/shop/*",
		  .answer = { .status = 404, .body = "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}" } },
	};

	memcpy(scene->routes, routes, sizeof(routes));
	scene->cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = scene->routes });
}

static void end(struct scene *scene)
{
	cluster_stop(scene->cluster);
	cJSON_Delete(scene->kept.objects);
	free(scene->self);
}

#define _cleanup_scene_ _cleanup_(end)

static size_t count(struct scene *scene, const char *method, const char *path)
{
	return apiserver_count(cluster_api(scene->cluster), method, path);
}

static const char *body_of(struct scene *scene, const char *path)
{
	const struct apiserver_request *request = apiserver_find(cluster_api(scene->cluster), "PUT", path, 0);

	cr_assert_not_null(request, "%s", path);
	return request->body;
}

Test(client, an_application_keeps_its_token_while_consul_knows_it_as_its_own)
{
	static const char *const others[] = { NULL, THEIRS };
	_cleanup_free_ char *first = NULL, *second = NULL, *address = NULL, *output = NULL;
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	output = cli_output_on(scene.cluster, RUN_ARGV(APP), 0, "secret/consul-app-web created in namespace shop");
	first = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
	address = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_ADDR");
	cr_expect_str_eq(address, "http://consul.consul.svc:8500");
	cr_expect(strstr(output, "envFrom") && !strstr(output, "volumes") && !strstr(output, first), "%s", output);
	cr_expect(strstr(body_of(&scene, "/v1/acl/token"), first));
	cr_expect(strstr(body_of(&scene, "/v1/acl/token"), "\"ServiceIdentities\":[{\"ServiceName\":\"web\"}]"));
	cr_expect_null(strstr(body_of(&scene, "/v1/acl/token"), "Policies"));

	scene.token_self = OURS;
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "can register this service");
	second = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
	cr_expect_str_eq(first, second);
	cr_expect_eq(count(&scene, "PUT", "*"), 1);

	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		scene.token_self = others[i];
		cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "ACL token created");
		replace_string(&first, TAKE(second));
		second = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
		cr_expect_str_neq(first, second);
	}
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 0, "secret/consul-app-web deleted");
	cr_expect_eq(count(&scene, "DELETE", "/v1/acl/token/ours"), 1);
	cr_expect_eq(count(&scene, "DELETE", "/v1/*"), 1);
	cr_expect_null(json_get(scene.kept.objects, SECRET_PATH));
}

static void expect_key(const struct scene *scene, const char *key, const char *expected)
{
	_cleanup_free_ char *text = kept_secret_text(&scene->kept, SECRET_PATH, key);

	cr_expect_str_eq(text, expected);
}

Test(client, the_output_starts_with_the_address_the_secret_and_the_rights)
{
	_cleanup_result_ struct run_result result = { 0 };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_run_on(scene.cluster, RUN_ARGV(APP), &result);
	cr_expect(str_starts_with(result.error_output, "Address: http://consul.consul.svc:8500 (the servers)\n"
	                                               "secret/consul-app-web created in namespace shop\n"
	                                               "ACL token created\n"),
	          "%s", result.error_output);
	cr_expect(strstr(result.error_output, "The token can") < strstr(result.error_output, "need client agents"));
	cr_expect_null(strstr(result.error_output, "Patroni"));
	cli_assert_says(&result, "The token can");
	cr_expect(str_starts_with(result.output, "# Add this to a pod spec"), "%s", result.output);
}

Test(client, a_secret_keeps_its_address_format_until_the_option_changes_it)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "-o", "wide"), 0, "add --address-format host-port");
	expect_key(&scene, "CONSUL_HTTP_ADDR", "http://consul.consul.svc:8500");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--address-format", "host-port"), 0, "Restart the pods");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "with CONSUL_HTTP_SSL=false");
	expect_key(&scene, "CONSUL_HTTP_ADDR", "consul.consul.svc:8500");
	expect_key(&scene, "CONSUL_HTTP_SSL", "false");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--address-format", "url"), 0, "Address: http://");
	cr_expect_null(json_at(json_get(scene.kept.objects, SECRET_PATH), "data.CONSUL_HTTP_SSL"));
}

#define LOCAL_AS(application_)                                                                                         \
	RUN_ARGV("exec", "--local", "--app", (application_), "--", "printenv", "CONSUL_HTTP_TOKEN")

Test(client, a_local_program_gets_the_token_of_the_application_or_does_not_run)
{
	_cleanup_free_ char *token = NULL, *output = NULL;
	_cleanup_scene_ struct scene scene = { 0 };
	cJSON *secret;

	begin(&scene, "");
	cli_expect_on(scene.cluster, LOCAL_AS("shop/web"), 1, "kubectl consul client app web --to-namespace shop");
	cli_expect_on(scene.cluster, LOCAL_AS("shop/"), 1, "--app must be NAME or NAMESPACE/NAME");
	cli_expect_on(scene.cluster, RUN_ARGV("exec", "--app", "web", "--", "members"), 1, "--app requires --local");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "created");
	token = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
	output = cli_output_on(scene.cluster, LOCAL_AS("shop/web"), 0, token);
	cr_expect(str_starts_with(output, token));

	secret = json_member(scene.kept.objects, SECRET_PATH);
	json_set(secret, "data", NULL);
	cli_expect_on(scene.cluster, LOCAL_AS("shop/web"), 1, "has no token");
	json_set(json_member(secret, "metadata"), "labels", NULL);
	cli_expect_on(scene.cluster, LOCAL_AS("shop/web"), 4, "secret/consul-app-web was not created by");
}

Test(client, a_dry_run_and_a_refusal_write_nothing)
{
	static const char *const names[] = { "Web", "web-", "a/b", "a\"b", "", "consul" };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, METRICS "true");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--dry-run"), 0, "ACL token created (dry run)");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--dry-run", "--remove"), 0, "ACL token revoked (dry run)");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "dns", "--dry-run"), 0,
	              "added to the anonymous token (dry run)");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "prometheus", "--to-namespace", "shop", "--dry-run"), 0,
	              "PodMonitor");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "prometheus", "--format", "rules"), 0, "ConsulNoLeader");
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		cli_expect_on(scene.cluster, RUN_ARGV("client", "app", names[i]), 1, "invalid service name");
	json_set(scene.kept.objects, SECRET_PATH, json_object("kind", json_string("Secret"), NULL));
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 4, "was not created for this client");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 4, "was not created for this client");
	cr_expect_eq(count(&scene, "PUT", "*") + count(&scene, "DELETE", "*"), 0);
	for (size_t i = 0; i < count(&scene, "PATCH", "*"); i++)
		cr_expect(strstr(apiserver_find(cluster_api(scene.cluster), "PATCH", "*", i)->query, "dryRun=All"));
}

Test(client, dns_adds_to_what_the_anonymous_token_has)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "dns", "--remove"), 0,
	              "is not attached to the anonymous token");
	cr_expect_eq(count(&scene, "PUT", "*"), 0);
	cli_expect_on(scene.cluster, RUN_ARGV("client", "dns"), 0, "forward . [fd00::a]:53");
	cr_expect_str_eq(body_of(&scene, "/v1/acl/token/*"),
	                 "{\"Description\":\"kept\",\"Policies\":[{\"Name\":\"kubectl-consul-dns\"},{\"ID\":\"1\","
	                 "\"Name\":\"theirs\"}]}");
	cr_expect_null(strstr(body_of(&scene, "/v1/acl/policy"), "write"));
}

static const char *format_after(struct scene *scene, const char *format)
{
	free(cli_output_on(scene->cluster,
	                   RUN_ARGV("client", "prometheus", "--to-namespace", "shop", "--format", format), 0,
	                   "consul-prometheus"));
	return json_string_at(json_get(scene->kept.objects, "/api/v1/namespaces/shop/secrets/consul-prometheus"),
	                      "metadata.annotations|kubectl-consul/client-format");
}

Test(client, prometheus_records_its_format_unless_it_is_in_doubt)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, METRICS "true");
	cr_expect_str_eq(format_after(&scene, "operator"), "operator");
	cr_expect_str_eq(format_after(&scene, "operator"), "operator");
	cr_expect_str_eq(format_after(&scene, "scrape-config"), "scrape-config");
	cr_expect_null(format_after(&scene, "operator"));
}

Test(client, the_operator_gets_the_same_rules_as_a_plain_prometheus)
{
	_cleanup_free_ char *objects = NULL, *rules = NULL;
	_cleanup_json_ cJSON *documents = NULL, *file = NULL;
	_cleanup_err_ struct err err = ERR_INIT;
	const cJSON *endpoint;
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, METRICS "true");
	objects = cli_output_on(scene.cluster, RUN_ARGV("client", "prometheus", "--to-namespace", "shop"), 0,
	                        "ACL token created");
	rules = cli_output_on(scene.cluster, RUN_ARGV("client", "prometheus", "--format", "rules"), 0,
	                      "kubectl consul health -n consul");
	cr_assert_eq(yaml_parse(objects, strlen(objects), &documents, &err), 0, "%s", err.message);
	cr_assert_eq(yaml_parse_first(rules, strlen(rules), &file, &err), 0, "%s", err.message);
	cr_expect(cJSON_Compare(json_get(cJSON_GetArrayItem(documents, 1), "spec"), file, true));
	cr_expect_eq(cJSON_GetArraySize(json_get(json_named(json_get(file, "groups"), "consul/consul"), "rules")), 8);
	endpoint = cJSON_GetArrayItem(json_at(documents->child, "spec.podMetricsEndpoints"), 0);
	cr_expect_str_eq(json_string_at(endpoint, "port"), "http");
	cr_expect_str_eq(json_string_at(endpoint, "authorization.credentials.name"), "consul-prometheus");
	cr_expect_null(json_get(endpoint, "tlsConfig"));
	cr_expect_not_null(json_get(scene.kept.objects, "/api/v1/namespaces/shop/secrets/consul-prometheus"));
}

Test(client, metrics_with_the_name_of_the_host_do_not_serve)
{
	static const char *const settings[] = { "", METRICS "false" };

	for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
		_cleanup_scene_ struct scene scene = { 0 };

		begin(&scene, settings[i]);
		cli_expect_on(scene.cluster, RUN_ARGV("client", "prometheus"), 4, "\"disable_hostname\":true");
	}
}

Test(client, without_a_leader_nothing_is_given)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .leader = NO_LEADER }, RUN_ARGV(APP), &result);
	cli_assert_error(&result, 1, "error: none of the responding servers is the leader");
}

/* The DaemonSet is written from the templates of HashiCorp's chart. */
Test(client, only_a_new_secret_is_led_to_the_agents_unasked)
{
	_cleanup_free_ char *output = NULL;
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--through", "agent"), 4,
	              "cannot determine the address of the client agents");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "-o", "wide"), 0, "also includes servers that are not ready");
	scene.agents = "{\"status\":{\"numberReady\":1},\"spec\":{\"template\":{\"spec\":{\"containers\":["
	               "{\"name\":\"consul\",\"ports\":[{\"name\":\"http\",\"hostPort\":8500}]}]}}}}";
	output = cli_output_on(scene.cluster, RUN_ARGV(APP, "-o", "wide"), 0, "again with --through agent");
	cr_expect_null(strstr(output, "HOST_IP"));
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--through", "agent"), 0, "http://$(HOST_IP):8500");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "http://$(HOST_IP):8500");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "app", "api", "--to-namespace", "shop"), 0,
	              "http://$(HOST_IP):8500");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--address-format", "host-port"), 0, "value: \"$(HOST_IP):8500\"");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "name: CONSUL_HTTP_SSL");
}

Test(client, a_key_prefix_stays_text_in_its_policy)
{
	static const char *const refused[] = { "", "/web", "web/*", "a\nb", "${a}" };
	_cleanup_json_ cJSON *policy = NULL;
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
		cli_expect_on(scene.cluster, RUN_ARGV(APP, "--key-prefix", refused[i]), 1, "--key-prefix");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--key-prefix", "web/", "--dry-run"), 0,
	              "These permissions were not checked");
	cr_expect_eq(count(&scene, "PUT", "*"), 0);
	scene.token_self = OURS;
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--key-prefix", "a\" {} acl = \"write"), 0, "attached");
	policy = cJSON_Parse(body_of(&scene, "/v1/acl/policy"));
	cr_expect(str_starts_with(json_string_at(policy, "Rules"), "key_prefix \"a\\\" {} acl = \\\"write\" {"));
	cr_expect(strstr(body_of(&scene, "/v1/acl/token"), json_string_at(policy, "Name")));
}

Test(client, the_ui_token_gets_no_access_to_operator_data)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("ui", "--create-token"), 0, "secret/consul-ui-token");
	cr_expect(strstr(body_of(&scene, "/v1/acl/policy"), "service_prefix"));
	cr_expect_null(strstr(body_of(&scene, "/v1/acl/policy"), "operator"));
}

Test(client, token_prints_only_the_token_and_rejects_bad_options)
{
	static const char *const lifetimes[] = { "0", "59s", "-1h", "d", "soon", "" };
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_free_ char *output = NULL, *line = NULL;
	_cleanup_json_ cJSON *token = NULL;

	begin(&scene, "");
	ARRAY_FOR_EACH (lifetime, lifetimes, ARRAY_SIZE(lifetimes))
		cli_expect_on(scene.cluster, RUN_ARGV("client", "token", "ci", "--expires", *lifetime), 1,
		              "at least 1m");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "token", "ci"), 1, "needs --read-prefix");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "token", "a b"), 1, "invalid token name");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "token", "ci", "--remove", "--read-prefix=a/"), 1,
	              "cannot be combined");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "token", "ci", "--remove"), 1, "nothing was revoked");
	output = cli_output_on(
	    scene.cluster, RUN_ARGV("client", "token", "ci", "--write-prefix=a/", "--read-prefix=a/b/", "--dry-run"), 0,
	    "a/b/ are read-only");
	cr_expect_str_empty(output);
	cr_expect_eq(count(&scene, "PUT", "*") + count(&scene, "POST", "*/configmaps"), 0);

	replace_string(&output, cli_output_on(scene.cluster,
	                                      RUN_ARGV("client", "token", "ci", "--read-prefix=a/", "--expires=1d"), 0,
	                                      "created"));
	token = cJSON_Parse(body_of(&scene, "/v1/acl/token"));
	line = xasprintf("%s\n", json_string_at(token, "SecretID"));
	cr_expect_str_eq(output, line);
	cr_expect_str_eq(json_string_at(token, "ExpirationTTL"), "86400s");
	cr_expect_null(json_get(token, "ServiceIdentities"));
}

Test(client, list_matches_its_schema_and_marks_what_is_missing)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_free_ char *json = NULL;

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "list"), 0, "(secret-missing)");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "created");
	json = cli_output_on(scene.cluster, RUN_ARGV("client", "list", "-o", "json"), 0, "token-missing");
	cli_validate(json, "json", RUN_ARGV("src/consul/clients/clients.schema.json"));
	cli_validate(json, "json-and-more", RUN_ARGV("tests/cli/fixtures/11991bd8/clients.schema.json"));
	scene.token_self = THEIRS;
	cli_expect_on(scene.cluster, RUN_ARGV("client", "list", "-o", "wide"), 0, "(other-token)");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 0, "the token in the Secret is still valid");
}

Test(client, remove_changes_nothing_unless_it_finds_one_client)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "app", "web", "--remove"), 4, "bank and shop");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "app", "wbe", "--remove"), 0, "nothing was revoked");
	cr_expect_eq(count(&scene, "DELETE", "*"), 0);
}

Test(client, acl_and_token_lead_to_the_page)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("acl", "token", "list"), 1, "explain tokens");
	cli_expect_on(scene.cluster, RUN_ARGV("explain", "token"), 0, "--read-prefix");
}
