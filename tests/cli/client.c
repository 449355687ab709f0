/* `client`: what it writes to Kubernetes and to Consul, and what it leaves. tests/e2e/clients/client_kinds.sh has real
 * clients.
 */
#include "cli.h"
#include "kept.h"
#include "scripted.h"

#include <string.h>

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

#define SECRET_PATH "/api/v1/namespaces/shop/secrets/consul-app-web"
#define RECORD_PATH CORE "configmaps/consul-clients"
#define APP         "client", "app", "web", "--to-namespace", "shop"
#define OURS        "{\"AccessorID\":\"ours\",\"Description\":\"app web in namespace shop, made by kubectl-consul\"}"
#define THEIRS      "{\"AccessorID\":\"theirs\",\"Description\":\"app web in namespace bank, made by kubectl-consul\"}"
#define ADMIN                                                                                                          \
	"{\"AccessorID\":\"admin\",\"SecretID\":\"top-secret\",\"Description\":\"break "                               \
	"glass\",\"Policies\":[{\"ID\":\"00000000-0000-0000-0000-000000000001\"}]}"
#define CI      "client", "token", "ci"
#define METRICS "\"MetricsPrefix\":\"consul\",\"PrometheusOpts\":{\"Expiration\":\"5m0s\"},\"DisableHostname\":"

/* Three servers with ACLs and without TLS. The rows' answers may be changed between runs. */
struct scene {
	struct kept kept;
	struct cluster *cluster;
	char *self;
	cJSON *tokens;          /* Consul's tokens by accessor ID */
	const char *token_self; /* replaces the token that a request has, unless it is NULL */
	const char *not_found;  /* if set, Consul responds to a deletion with 404 and this text */
	int ignored_deletions;  /* so many deletions leave the token */
	int conflicts;          /* so many patches of the record fail, because another user writes first */
	const char *agents;     /* the DaemonSet of a chart; NULL: none */
	struct apiserver_route routes[18];
};

static const cJSON *token_with_secret(const struct scene *scene, const char *secret)
{
	JSON_FOR_EACH (token, scene->tokens)
		if (str_equal(json_string_at(token, "SecretID"), secret))
			return token;
	return NULL;
}

static void answer_token(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct scene *scene = context;
	_cleanup_free_ char *secret = apiserver_request_header(request, "X-Consul-Token");
	const cJSON *token = secret ? token_with_secret(scene, secret) : NULL;

	answer->status = scene->token_self || token ? 200 : 403;
	if (scene->token_self || !token)
		answer->body = scene->token_self ? scene->token_self : "ACL not found";
	else
		scripted_answer(answer, token);
}

static void answer_tokens(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct scene *scene = context;
	_cleanup_json_ cJSON *list = cJSON_CreateArray();

	(void)request;
	JSON_FOR_EACH (token, scene->tokens)
		cJSON_AddItemToArray(list, cJSON_Duplicate(token, true));
	scripted_answer(answer, list);
}

static void put_token(struct scene *scene, const char *text)
{
	cJSON *token = cJSON_Parse(text);
	const char *accessor = json_string_at(token, "AccessorID");

	if (accessor)
		json_set(scene->tokens, accessor, token);
	else
		cJSON_Delete(token);
}

static void answer_one_token(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct scene *scene = context;
	const char *accessor = strrchr(request->path, '/') + 1;

	answer->body = "{}";
	if (str_equal(request->method, "PUT")) {
		put_token(scene, request->body);
	} else if (str_equal(request->method, "GET")) {
		scripted_answer(answer, json_get(scene->tokens, accessor));
	} else {
		if (scene->ignored_deletions-- <= 0)
			json_set(scene->tokens, accessor, NULL);
		if (scene->not_found)
			*answer = (struct http_answer){ .status = 404, .body = scene->not_found };
	}
}

static void answer_record(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct scene *scene = context;
	cJSON *record = json_member(scene->kept.objects, RECORD_PATH);

	if (str_equal(request->method, "PATCH") && scene->conflicts > 0) {
		_cleanup_free_ char *key = xasprintf("token.other%d", scene->conflicts--);

		json_set(json_member(record, "data"), key, json_string("{}"));
		json_set(json_member(record, "metadata"), "resourceVersion", json_string(key));
	}
	scene->kept.merges = true;
	kept_answer(&scene->kept, request, answer);
	scene->kept.merges = false;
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
		.tokens = cJSON_CreateObject(),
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
		{ .pod = "*", .path = "/v1/acl/tokens", .make = answer_tokens, .context = scene },
		{ .pod = "*",
		  .method = "GET",
		  .path = "/v1/acl/token/00000000-*2",
		  .answer.body = "{\"Description\":\"kept\",\"Policies\":[{\"ID\":\"1\",\"Name\":\"theirs\"}]}" },
		{ .pod = "*", .path = "/v1/acl/token*", .make = answer_one_token, .context = scene },
		{ .path = "*/configmaps/consul-clients", .make = answer_record, .context = scene },
		{ .path = "*/configmaps/consul-clients",
		  .answer = { .status = 404, .body = "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}" } },
		{ .method = "POST", .path = "*/configmaps", .make = kept_answer, .context = &scene->kept },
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

	put_token(scene, OURS);
	put_token(scene, THEIRS);
	memcpy(scene->routes, routes, sizeof(routes));
	scene->cluster = cluster_start(&(struct cluster_options){ .count = 3, .api.routes = scene->routes });
}

static void end(struct scene *scene)
{
	cluster_stop(scene->cluster);
	cJSON_Delete(scene->kept.objects);
	cJSON_Delete(scene->tokens);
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

	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "can register this service");
	second = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
	cr_expect_str_eq(first, second);
	cr_expect_eq(count(&scene, "PUT", "*"), 1);

	/* First the token is lost, and then the Secret has the token of another client. */
	for (int i = 0; i < 2; i++) {
		json_set(scene.tokens, json_string_at(token_with_secret(&scene, second), "AccessorID"), NULL);
		scene.token_self = i == 0 ? NULL : THEIRS;
		cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "ACL token created");
		replace_string(&first, TAKE(second));
		second = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
		cr_expect_str_neq(first, second);
	}
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 0, "secret/consul-app-web deleted");
	cr_expect_eq(count(&scene, "DELETE", "/v1/acl/token/ours"), 1);
	cr_expect(cJSON_GetArraySize(scene.tokens) == 1 && json_get(scene.tokens, "theirs"));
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
	cli_expect_on(scene.cluster, RUN_ARGV("client", "app", "web", "--to-namespace", "a.b"), 1,
	              "name of a namespace");
	json_set(scene.kept.objects, SECRET_PATH, json_object("kind", json_string("Secret"), NULL));
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 4, "was not created for this client");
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
	cr_expect(strstr(body_of(&scene, "/v1/acl/token"), "\"ExpirationTTL\":\"86400s\""));
}

Test(client, app_says_how_to_add_keys_only_while_its_token_has_none)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_result_ struct run_result result = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "client app web --read-prefix web/");
	cli_run_on(scene.cluster, RUN_ARGV(APP, "--read-prefix", "web/"), &result);
	cr_expect_eq(result.exit_code, 0);
	cr_expect_null(strstr(result.error_output, "cannot read any keys"));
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
	_cleanup_free_ char *json = NULL, *secret = NULL;

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("client", "list"), 0, "(secret-missing)");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "created");
	secret = kept_secret_text(&scene.kept, SECRET_PATH, "CONSUL_HTTP_TOKEN");
	json_set(scene.tokens, json_string_at(token_with_secret(&scene, secret), "AccessorID"), NULL);
	put_token(&scene, ADMIN);
	json = cli_output_on(scene.cluster, RUN_ARGV("client", "list", "-o", "json"), 0, "token-missing");
	cli_validate(json, "json", RUN_ARGV("src/tasks/clients/clients.schema.json"));
	cli_validate(json, "json-and-more", RUN_ARGV(CLI_RELEASED "clients.schema.json"));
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

/* Runs `client token`, and returns the printed token's accessor ID as a new string. */
static char *issue(struct scene *scene, const char *const *words, const char *message)
{
	_cleanup_free_ char *output = cli_output_on(scene->cluster, words, 0, message);

	output[strcspn(output, "\n")] = '\0';
	cr_assert_not_null(token_with_secret(scene, output), "%s", output);
	return xstrdup(json_string_at(token_with_secret(scene, output), "AccessorID"));
}

static const cJSON *record_of(const struct scene *scene)
{
	return json_get(json_get(scene->kept.objects, RECORD_PATH), "data");
}

Test(client, a_revived_token_is_listed_and_revoked_again_but_never_printed)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_free_ char *leaked = NULL, *next = NULL, *saved = NULL, *record = NULL;

	begin(&scene, "");
	leaked = issue(&scene, RUN_ARGV(CI, "--write-prefix=a/"), "created");
	saved = json_text(json_get(scene.tokens, leaked));
	record = json_text(record_of(&scene));
	cr_expect_null(strstr(record, json_string_at(json_get(scene.tokens, leaked), "SecretID")));
	json_set(json_member(scene.tokens, leaked), "Description", json_string("ticket 4711"));
	cli_expect_on(scene.cluster, RUN_ARGV(CI, "--remove"), 0, "ACL token revoked");
	cr_expect_null(json_get(scene.tokens, leaked));

	put_token(&scene, saved);
	cli_expect_on(scene.cluster, RUN_ARGV("client", "list"), 0, "(revoked-token-valid)");
	next = issue(&scene, RUN_ARGV(CI, "--read-prefix=a/"), "revoked again");
	cr_expect_str_neq(next, leaked);
	cr_expect_null(json_get(scene.tokens, leaked));
	cr_expect_str_eq(json_get(record_of(&scene), "token.ci")->valuestring, "{\"read-prefix\":[\"a/\"]}");
}

Test(client, remove_succeeds_only_after_consul_no_longer_lists_the_token)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	scene.not_found = "Cannot find token to delete";
	scene.ignored_deletions = 2;
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 0, "ACL token revoked");
	cr_expect_null(json_get(scene.tokens, "ours"));
	cr_expect_eq(count(&scene, "DELETE", "/v1/acl/token/ours"), 3);
}

Test(client, remove_revokes_the_token_and_leaves_the_secret_of_another_cluster)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	json_set(scene.kept.objects, SECRET_PATH,
	         cJSON_Parse("{\"metadata\":{\"uid\":\"u\",\"labels\":{\"kubectl-consul/cluster\":\"production\"}}}"));
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 0, "left unchanged");
	cr_expect_null(json_get(scene.tokens, "ours"));
	cr_expect_not_null(json_get(scene.kept.objects, SECRET_PATH));
}

Test(client, remove_fails_if_an_unrecorded_token_may_be_the_clients)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	json_set(json_member(scene.tokens, "ours"), "Description",
	         json_string("OPS-12 app web in namespace shop, made by kubectl-consul"));
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--remove"), 4, "acl token delete -id ours");
	cr_expect_eq(count(&scene, "DELETE", "*"), 0);
}

Test(client, concurrent_writes_of_the_record_are_kept)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_free_ char *accessor = NULL;

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV(APP), 0, "created");
	scene.conflicts = 2;
	accessor = issue(&scene, RUN_ARGV(CI, "--read-only"), "created");
	cr_expect(json_get(record_of(&scene), "token.other1") && json_get(record_of(&scene), "token.other2"));
	cr_expect_not_null(json_get(record_of(&scene), accessor));
	cr_expect_eq(count(&scene, "PATCH", RECORD_PATH), 3);
	cr_expect_eq(count(&scene, "PUT", "/v1/acl/token"), 2);
}

Test(client, read_only_omits_the_service_identity_and_conflicts_with_writes)
{
	static const char *const writes[] = { "--write-prefix=a/", "--key-prefix=a/", "--policy=own" };
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV(APP, "--read-only"), 0, "can read all services and nodes");
	cr_expect_null(strstr(body_of(&scene, "/v1/acl/token"), "ServiceIdentities"));
	ARRAY_FOR_EACH (option, writes, ARRAY_SIZE(writes)) {
		cli_expect_on(scene.cluster, RUN_ARGV(CI, "--read-only", *option), 1, "cannot be combined");
		cli_expect_on(scene.cluster, RUN_ARGV(APP, *option), 1, "loses read access to all services and nodes");
	}
	cr_expect_eq(count(&scene, "PUT", "/v1/acl/token*"), 1);
}

Test(client, the_wide_list_shows_the_tokens_of_others_without_secrets)
{
	_cleanup_scene_ struct scene scene = { 0 };
	_cleanup_free_ char *wide = NULL, *json = NULL;

	begin(&scene, "");
	put_token(&scene, "{\"AccessorID\":\"plain\",\"Description\":\"by \\u001b[2Jhand\"}");
	put_token(&scene, "{\"AccessorID\":\"login\",\"AuthMethod\":\"mesh\"}");
	put_token(&scene, ADMIN);
	wide = cli_output_on(scene.cluster, RUN_ARGV("client", "list", "-o", "wide"), 0, "others created: 3 (1 from");
	json = cli_output_on(scene.cluster, RUN_ARGV("client", "list", "-o", "json"), 0, "break glass");
	cr_expect(strstr(wide, "break glass") && strstr(wide, "break glass") < strstr(wide, "plain"), "%s", wide);
	cr_expect(!strstr(wide, "top-secret") && !strstr(json, "top-secret") && !strchr(wide, '\033'));
	cr_expect_null(strstr(json, "\"login\""));
}

Test(client, acl_and_token_lead_to_the_page)
{
	_cleanup_scene_ struct scene scene = { 0 };

	begin(&scene, "");
	cli_expect_on(scene.cluster, RUN_ARGV("acl", "token", "list"), 1, "explain tokens");
	cli_expect_on(scene.cluster, RUN_ARGV("explain", "token"), 0, "--read-prefix");
}
