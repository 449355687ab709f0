/* `reap --services` and `--tokens` when lists fail and entries change. tests/e2e/clients/catalog.sh has a real Consul.
 */
#include "cli.h"

#include "scripted.h"
#include "support/catalog.h"
#include "support/cluster_changes.h"
#include "util/json.h"

#define REAP "reap", "--services", "--tokens", "--only-cluster", "--yes"

#define SHOP_POD   "/api/v1/namespaces/shop/pods/*"
#define EMPTY_LIST "{\"items\":[]}"

/* A catalog with one node that has no agent, and one instance. */
#define ONE_INSTANCE(node_meta, address, meta, checks)                                                                 \
	{                                                                                                              \
		.pod = "*", .path = "/v1/internal/ui/nodes",                                                           \
		.answer.body =                                                                                         \
		    "[{\"Node\":\"x\",\"Meta\":{" node_meta "},\"Services\":[{\"ID\":\"db-1\",\"Service\":\"db\","     \
		    "\"Address\":\"" address "\",\"Meta\":{" meta "}}],\"Checks\":[" checks "]}]"                      \
	}
#define CRITICAL(id, service) "{\"CheckID\":\"" id "\",\"ServiceID\":\"" service "\",\"Status\":\"critical\"}"
#define SYNCED_POD                                                                                                     \
	"\"external-k8s-ns\":\"shop\",\"external-k8s-ref-kind\":\"Pod\",\"external-k8s-ref-name\":\"web-1\","          \
	"\"external-k8s-node-name\":\"n0\""
#define NO_SYSTEM_PODS                                                                                                 \
	{                                                                                                              \
		.path = "/api/v1/namespaces/kube-system/pods", .answer.body = EMPTY_LIST                               \
	}
#define INGRESSES "/apis/networking.k8s.io/v1/ingresses"

/* In the network of the scripted pods, but no pod has it. */
#define FREE_ADDRESS "10.100.9.9"
#define REAP_RANGE   "reap", "--services", "--pod-cidr", "10.100.0.0/16", "--yes"

static struct catalog_script script;
static struct cluster *cluster;
static struct cluster_changes changes;
static struct run_result result;

static void end(void)
{
	run_result_release(&result);
	cli_changes_end(&changes);
}

TestSuite(reap_catalog, .fini = end);

static void run(const struct apiserver_route *routes, const char *const *words, int exit_code, const char *text)
{
	script = (struct catalog_script){ .count = 300, .per_node = 30, .plain_http = true };
	cluster = catalog_start(&script, routes);
	changes = (struct cluster_changes){ .cluster = cluster };
	cluster_changes_begin(&changes);
	cli_run_on(cluster, words, &result);
	cli_assert_exit(&result, exit_code);
	cli_assert_says(&result, text);
	cr_expect(!strstr(result.output, CATALOG_SECRET) && !strstr(result.error_output, CATALOG_SECRET));
}

/* Answers that a pod of shop does not exist, also one with an even number. */
static void answer_gone(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	(void)context;
	answer->status = 404;
	answer->scratch.max = 1024;
	buf_addf(&answer->scratch,
	         "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"details\":{\"kind\":\"pods\",\"name\":\"%s\"}}",
	         strrchr(request->path, '/') + 1);
	answer->body = buf_text(&answer->scratch);
}

static size_t count_writes(void)
{
	return apiserver_count(cluster_api(cluster), "PUT", "/v1/*") +
	       apiserver_count(cluster_api(cluster), "DELETE", "/v1/*");
}

Test(reap_catalog, only_the_entries_of_missing_pods_are_sent_with_their_index)
{
	const struct apiserver_request *request;
	size_t sent = 0, lines = 0;

	run(NULL, RUN_ARGV(REAP), 0, "tokens removed: 150 service instances and 150 login tokens");
	for (size_t i = 0; (request = apiserver_find(cluster_api(cluster), "PUT", "/v1/txn", i)); i++) {
		_cleanup_json_ cJSON *operations = cJSON_Parse(request->body);

		JSON_FOR_EACH (operation, operations) {
			const long number =
			    strtol(json_string_at(operation, "Service.Service.ID") + strlen("web-"), NULL, 10);

			cr_expect(number % 2 == 1 &&
			          json_int_at(operation, "Service.Service.ModifyIndex", 0) == number + 1);
			cr_expect_str_eq(json_string_at(operation, "Service.Verb"), "delete-cas");
			sent++;
		}
	}
	for (size_t i = 0; (request = apiserver_find(cluster_api(cluster), "DELETE", "/v1/acl/token/*", i));
	     i++, sent++)
		cr_expect(strchr("13579", request->path[strlen(request->path) - 1]));
	cr_expect_eq(sent, 300);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", SHOP_POD), 150, "each missing pod is requested once");
	for (const char *at = result.output; *at; at++)
		lines += *at == '\n';
	cr_expect_lt(lines, 24);
}

Test(reap_catalog, json_has_every_entry)
{
	_cleanup_json_ cJSON *json = NULL;

	run(NULL, RUN_ARGV(REAP, "--dry-run", "-o", "json"), 0, "\"reason\":\"pod-gone\",\"outcome\":\"planned\"");
	json = cJSON_Parse(result.output);
	cr_expect_eq(cJSON_GetArraySize(json_get(json, "entries")), 300 + 10 + 300);
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, a_list_of_pods_that_is_cut_short_proves_nothing)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods", .query = "continue=", .answer.status = 410 }, { 0 }
	};

	run(routes, RUN_ARGV(REAP), 0, "the pods could not be listed");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, a_list_of_tokens_that_is_cut_short_is_an_error_without_its_text)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/acl/tokens", .answer.body = "[{\"SecretID\":\"" CATALOG_SECRET }, { 0 }
	};

	run(routes, RUN_ARGV(REAP), 1, "cannot read the ACL tokens");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, pods_that_are_back_at_the_second_read_keep_their_entries)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods", .answer.body = EMPTY_LIST, .times = 1 },
		{ .path = SHOP_POD, .make = answer_gone, .times = 300 },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 0, "skipped (the pod exists): 150 service instances and 150 login tokens");
	cli_assert_says(&result, "skipped (the Kubernetes node exists): 10 virtual nodes");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "/v1/*"), 150);
}

Test(reap_catalog, a_changed_or_refused_entry_does_not_stop_the_others)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .path = "/v1/txn",
		  .times = 1,
		  .answer = { .status = 409,
		              .body = "{\"Errors\":[{\"OpIndex\":0,\"What\":\"index is "
		                      "stale\"},{\"OpIndex\":1,\"What\":\"Permission denied\"}]}" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 1, "removed: 148 service instances");
	cli_assert_says(&result, "failed: 1 service instance");
	cr_expect_null(strstr(apiserver_find(cluster_api(cluster), "PUT", "/v1/txn", 1)->body, "\"web-1-s0\""));
}

Test(reap_catalog, an_entry_that_the_failed_attempt_has_deleted_counts_as_removed)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/txn", .times = 1, .answer.status = 500 },
		{ .pod = "*",
		  .path = "/v1/txn",
		  .times = 1,
		  .answer = { .status = 409, .body = "{\"Errors\":[{\"OpIndex\":0,\"What\":\"index is stale\"}]}" } },
		{ .pod = "*", .path = "/v1/catalog/node/*", .answer.body = "{\"Node\":{},\"Services\":{}}" },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 0, "removed: 150 service instances");
}

Test(reap_catalog, a_node_that_has_got_a_service_stays)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods", .answer.body = EMPTY_LIST },
		{ .path = SHOP_POD, .make = answer_gone },
		{ .pod = "*",
		  .path = "/v1/catalog/node/n0-*",
		  .answer.body = "{\"Node\":{\"ModifyIndex\":1},\"Services\":{\"a\":{}}}" },
		{ .pod = "*",
		  .path = "/v1/catalog/node/*",
		  .answer.body = "{\"Node\":{\"ModifyIndex\":1},\"Services\":{}}" },
		{ 0 },
	};
	const char *body;

	run(routes, RUN_ARGV(REAP), 0, "skipped (the node has service instances): 1 virtual node");
	body = apiserver_find(cluster_api(cluster), "PUT", "/v1/txn", 5)->body;
	cr_expect(strstr(body, "n1-virtual") && !strstr(body, "n0-virtual"), "%s", body);
}

Test(reap_catalog, too_many_pods_are_refused_at_the_first_page)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods",
		  .answer.body = "{\"metadata\":{\"continue\":\"1\",\"remainingItemCount\":100001},\"items\":[]}" },
		{ 0 }
	};

	run(routes, RUN_ARGV(REAP), 4, "exceeds the plugin's limit of 100000 pods");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/api/v1/pods"), 1);
}

Test(reap_catalog, plain_health_does_not_read_the_catalog)
{
	run(NULL, RUN_ARGV("health"), 0, "HEALTHY");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/internal/*"), 0);
}

Test(reap_catalog, deep_health_counts)
{
	run(NULL, RUN_ARGV("health", "--deep", "-o", "json"), 0, "\"deadPassing\": 150");
}

Test(reap_catalog, a_run_that_ends_early_prints_the_command_that_goes_on)
{
	static const struct apiserver_route routes[] = {
		{ .pod = "*", .path = "/v1/txn", .answer.body = "{}", .times = 1 },
		{ .pod = "*", .path = "/v1/txn", .answer = { .status = 500, .body = "No cluster leader" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 1, "removal not confirmed: 86 service instances and 150 login tokens");
	cli_assert_says(&result, "kubectl consul reap --services --tokens --only-cluster --yes");
}

/* ------------------------------------------------------------------------------------- filtered lists */

Test(reap_catalog, keeps_the_entries_of_unlisted_pods_that_a_get_finds)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods", .answer.body = EMPTY_LIST },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 0, "tokens removed: 150 service instances and 150 login tokens");
	cli_assert_says(&result, "pod shop/web-0 exists but was missing from the list");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "/v1/*"), 150);
}

Test(reap_catalog, a_forbidden_get_proves_nothing)
{
	static const struct apiserver_route routes[] = {
		{ .path = SHOP_POD, .answer = FORBIDDEN("access denied") },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 0, "150 unlisted pods: cannot get pod shop/web-1: access denied");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, only_a_404_for_the_pod_proves_that_it_is_gone)
{
	static const struct apiserver_route routes[][2] = {
		{ { .path = SHOP_POD, .answer = { .status = 404, .body = "404 page not found" } } },
		{ { .path = SHOP_POD,
		    .answer = { .status = 404,
		                .body = "{\"kind\":\"Status\",\"reason\":\"NotFound\","
		                        "\"details\":{\"kind\":\"namespaces\",\"name\":\"shop\"}}" } } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
		if (i > 0)
			end();
		run(routes[i], RUN_ARGV(REAP), 0, "the API server has not confirmed that it is gone");
		cr_expect_eq(count_writes(), 0, "case %zu", i);
	}
}

Test(reap_catalog, a_failed_request_for_a_pod_is_a_refusal)
{
	static const struct apiserver_route routes[] = {
		{ .path = SHOP_POD, .answer = { .status = 500, .headers = "Retry-After: 0\r\n" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 4, "cannot get pod shop/web-1");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, deep_health_does_not_count_hidden_pods_as_dead)
{
	static const struct apiserver_route routes[] = {
		{ .path = SHOP_POD, .answer = FORBIDDEN("access denied") },
		{ 0 },
	};

	run(routes, RUN_ARGV("health", "--deep", "-o", "wide"), 0, "cannot get pod shop/web-1");
	cr_expect_null(strstr(result.output, "reap --services"), "%s", result.output);
}

Test(reap_catalog, keeps_the_virtual_node_of_a_hidden_node)
{
	static const struct apiserver_route routes[] = {
		{ .path = "/api/v1/pods", .answer.body = EMPTY_LIST },
		{ .path = SHOP_POD, .make = answer_gone },
		{ .path = "/api/v1/nodes/*", .answer = FORBIDDEN("access denied") },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP), 0, "10 unknown: the node is not in the list of Kubernetes nodes");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "GET", "/v1/catalog/node/*"), 0);
}

Test(reap_catalog, the_plan_says_that_a_bare_address_needs_a_complete_list)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", ""),
		NO_SYSTEM_PODS,
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE), 0, "1 entry is considered dead because no listed pod has its address");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/txn"), 1);
}

Test(reap_catalog, keeps_a_bare_address_if_a_namespace_is_refused)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", ""),
		NO_SYSTEM_PODS,
		{ .path = "/api/v1/namespaces", .answer.body = "{\"items\":[{\"metadata\":{\"name\":\"team\"}}]}" },
		{ .path = "/api/v1/namespaces/team/pods", .answer = FORBIDDEN("access denied") },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE), 0, "the request to list the pods in namespace team was refused");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, keeps_a_bare_address_if_a_namespace_has_unlisted_pods)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", ""),
		{ .path = "/api/v1/namespaces/kube-system/pods", .answer.body = "{\"items\":[{}]}" },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE), 0,
	    "namespace kube-system has a pod that is missing from the list of all pods");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, a_pod_that_is_newer_than_the_list_is_no_sign_of_a_filter)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", ""),
		{ .path = "/api/v1/namespaces/kube-system/pods",
		  .answer = { .headers = "Date: Thu, 01 Jan 2026 00:00:00 GMT\r\n",
		              .body =
		                  "{\"items\":[{\"metadata\":{\"creationTimestamp\":\"2026-01-01T00:00:00Z\"}}]}" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE), 0, "removed: 1 service instance");
	cr_expect_eq(count_writes(), 1);
}

Test(reap_catalog, keeps_a_bare_address_if_the_list_should_have_been_forbidden)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", ""),
		NO_SYSTEM_PODS,
		{ .path = "*/selfsubjectaccessreviews", .answer.body = "{\"status\":{\"allowed\":false}}" },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE), 0, "although Kubernetes reports that you lack that permission");
	cr_expect_eq(count_writes(), 0);
}

/* --------------------------------------------------------------------------- entries that are not pods */

Test(reap_catalog, no_option_removes_an_instance_of_an_external_node)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("\"external-node\":\"true\"", FREE_ADDRESS, "", CRITICAL("c", "db-1")),
		NO_SYSTEM_PODS,
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE, "--only-cluster", "--dead", "x", "--dead", "x/db-1", "--dead", "db"), 0,
	    "registered as an external service");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, no_option_removes_a_synced_host_name)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", "shop.example.test", SYNCED_POD, ""),
		NO_SYSTEM_PODS,
		{ .path = INGRESSES, .answer.body = EMPTY_LIST },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE, "--only-cluster", "--dead", "x", "--dead", "x/db-1", "--dead", "db"), 0,
	    "not a pod address");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, no_option_removes_the_synced_address_of_an_ingress)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, SYNCED_POD, ""),
		NO_SYSTEM_PODS,
		{ .path = INGRESSES,
		  .answer.body =
		      "{\"items\":[{\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"" FREE_ADDRESS "\"}]}}}]}" },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_RANGE, "--only-cluster", "--dead", "x", "--dead", "x/db-1", "--dead", "db"), 0,
	    "not a pod address");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, keeps_a_synced_address_if_ingresses_cannot_be_listed)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, SYNCED_POD, ""),
		NO_SYSTEM_PODS,
		{ .path = INGRESSES, .answer = FORBIDDEN("access denied") },
		{ 0 },
	};

	run(routes, RUN_ARGV("reap", "--services", "--only-cluster", "--yes"), 0, "not checked: Ingresses");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, removes_a_synced_pod_of_this_cluster_without_an_option)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, SYNCED_POD, ""),
		NO_SYSTEM_PODS,
		{ .path = INGRESSES, .answer.body = EMPTY_LIST },
		{ 0 },
	};

	run(routes, RUN_ARGV("reap", "--services", "--yes"), 0, "dead: pod is gone");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/txn"), 1);
}

Test(reap_catalog, the_name_of_a_service_removes_a_failing_instance)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", CRITICAL("c", "db-1")),
		{ 0 },
	};

	run(routes, RUN_ARGV("reap", "--services", "--dead", "db", "--yes"), 0, "named by --dead");
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/txn"), 1);
}

Test(reap_catalog, the_name_of_a_service_keeps_a_failing_instance_in_maintenance)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", FREE_ADDRESS, "", CRITICAL("c", "db-1") "," CRITICAL("_node_maintenance", "")),
		{ 0 },
	};

	run(routes, RUN_ARGV("reap", "--services", "--dead", "db", "--yes"), 0, "--dead has no effect for db");
	cr_expect_eq(count_writes(), 0);
}

/* ------------------------------------------------------------------------ tokens that name only a namespace */

#define DATE(time) "Date: Wed, 01 Jan 2025 " time " GMT\r\n"
#define NAMELESS_TOKEN(now)                                                                                            \
	{                                                                                                              \
		.pod = "*", .path = "/v1/acl/tokens", .answer.headers = DATE(now),                                     \
		.answer.body = "[{\"AccessorID\":\"a\",\"AuthMethod\":\"k8s\",\"Local\":true,\"CreateTime\":\"2025-"   \
		               "01-01T10:00:00.5Z\","                                                                  \
		               "\"Description\":\"token created via login: {\\\"pod\\\":\\\"shop/\\\"}\"}]"            \
	}
#define PODS(items)                                                                                                    \
	{                                                                                                              \
		.path = "/api/v1/pods", .answer.body = "{\"items\":[" items "]}"                                       \
	}
#define POD(name, created)                                                                                             \
	"{\"metadata\":{\"namespace\":\"shop\",\"name\":\"" name "\",\"creationTimestamp\":\"2025-01-01T" created      \
	"Z\"}}"
#define NEWER_PODS PODS(POD("a", "11:00:00") "," POD("b", "10:05:00"))
#define COUNT(remaining)                                                                                               \
	{                                                                                                              \
		.path = "/api/v1/namespaces/shop/pods", .answer.headers = DATE("12:00:00"),                            \
		.answer.body =                                                                                         \
		    "{\"items\":[{}],\"metadata\":{\"continue\":\"c\",\"remainingItemCount\":" #remaining "}}"         \
	}
#define REAP_TOKENS "reap", "--tokens", "--only-cluster", "--yes"

Test(reap_catalog, removes_a_nameless_token_that_is_older_than_every_pod)
{
	static const struct apiserver_route routes[] = {
		NAMELESS_TOKEN("12:00:00"), NEWER_PODS, COUNT(1), NO_SYSTEM_PODS, { 0 }
	};

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "removed: 1 login token");
	cr_expect_eq(count_writes(), 1);
}

Test(reap_catalog, keeps_a_nameless_token_if_the_api_server_counts_more_pods)
{
	static const struct apiserver_route routes[] = {
		NAMELESS_TOKEN("12:00:00"), NEWER_PODS, COUNT(2), NO_SYSTEM_PODS, { 0 }
	};

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "the list of pods in that namespace may be incomplete");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, keeps_a_nameless_token_if_consuls_clock_is_behind)
{
	static const struct apiserver_route routes[] = {
		NAMELESS_TOKEN("11:50:00"), NEWER_PODS, COUNT(1), NO_SYSTEM_PODS, { 0 }
	};

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "a pod there is old enough to own the token");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, keeps_a_nameless_token_of_a_namespace_that_only_appears_empty)
{
	static const struct apiserver_route routes[] = {
		NAMELESS_TOKEN("12:00:00"),
		PODS(""),
		NO_SYSTEM_PODS,
		{ .path = "/api/v1/namespaces/shop", .answer = { .headers = DATE("12:00:00"), .body = "{}" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "the list of pods in that namespace may be incomplete");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, removes_a_nameless_token_of_a_deleted_namespace)
{
	static const struct apiserver_route routes[] = {
		NAMELESS_TOKEN("12:00:00"),
		PODS(""),
		NO_SYSTEM_PODS,
		{ .path = "/api/v1/namespaces/shop",
		  .answer = { .status = 404,
		              .headers = DATE("12:00:00"),
		              .body = "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"details\":{\"kind\":"
		                      "\"namespaces\",\"name\":\"shop\"}}" } },
		{ 0 },
	};

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "removed: 1 login token");
	cr_expect_eq(count_writes(), 1);
}

/* ------------------------------------------------------------------------------------------ logins without a pod */

#define LOGIN(id, method, more)                                                                                        \
	"{\"AccessorID\":\"" id "\",\"AuthMethod\":\"" method "\",\"Description\":\"token created via login\"" more "}"
#define LOCAL ",\"Local\":true"
#define TOKENS(items)                                                                                                  \
	{                                                                                                              \
		.pod = "*", .path = "/v1/acl/tokens", .answer.body = "[" items "]"                                     \
	}
#define METHOD(name, more)                                                                                             \
	{                                                                                                              \
		.pod = "*", .path = "/v1/acl/auth-method/" name, .answer.body = "{\"Type\":\"jwt\"" more "}"           \
	}
#define LIMITED ",\"MaxTokenTTL\":\"1h0m0s\""

Test(reap_catalog, says_that_it_found_no_tokens)
{
	static const struct apiserver_route routes[] = { TOKENS(""), { 0 } };

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "found no login tokens");
	cr_expect_null(strstr(result.output, "health"));
}

Test(reap_catalog, counts_the_live_entries_by_reason)
{
	run(NULL, RUN_ARGV(REAP_TOKENS, "--dry-run"), 0, "alive: the pod exists (150)");
}

Test(reap_catalog, the_name_of_an_auth_method_without_a_ttl_selects_nothing)
{
	static const struct apiserver_route routes[] = { TOKENS(LOGIN("old", "ci", LOCAL)), METHOD("ci", ""), { 0 } };

	run(routes, RUN_ARGV(REAP_TOKENS, "--dead", "ci"), 0, "1 unknown: the token never expires");
	cli_assert_says(&result, "kubectl consul explain CON664");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, a_ttl_alone_selects_nothing)
{
	static const struct apiserver_route routes[] = { TOKENS(LOGIN("old", "ci", LOCAL)),
		                                         METHOD("ci", LIMITED),
		                                         { 0 } };

	run(routes, RUN_ARGV(REAP_TOKENS), 0, "if you are sure: --dead AUTH-METHOD");
	cr_expect_eq(count_writes(), 0);
}

Test(reap_catalog, the_name_of_an_auth_method_selects_only_its_tokens_from_before_the_ttl)
{
	static const struct apiserver_route routes[] = {
		/* clang-format off */
		TOKENS(LOGIN("old", "ci", LOCAL) ","
		       LOGIN("new", "ci", LOCAL ",\"ExpirationTime\":\"2099-01-01T00:00:00Z\"") ","
		       LOGIN("other", "cd", LOCAL)),
		/* clang-format on */
		METHOD("ci", LIMITED),
		METHOD("cd", LIMITED),
		{ 0 }
	};

	run(routes, RUN_ARGV(REAP_TOKENS, "--dead", "ci"), 0, "removed: 1 login token");
	cr_expect_eq(count_writes(), 1);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "DELETE", "/v1/acl/token/old"), 1);
}

Test(reap_catalog, the_name_of_a_service_does_not_select_the_auth_method_of_that_name)
{
	static const struct apiserver_route routes[] = {
		ONE_INSTANCE("", "192.0.2.1", "", ""), TOKENS(LOGIN("old", "db", LOCAL)), METHOD("db", LIMITED), { 0 }
	};

	run(routes, RUN_ARGV(REAP, "--dead", "db"), 0, "nothing will be removed");
	cr_expect_eq(count_writes(), 0);
}
