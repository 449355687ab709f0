/* What all waits have in common: no write without the Lease, and one meaning of a transient error. */
#include "cli.h"

#include <signal.h>

#include "kept.h"
#include "scripted.h"
#include "support/cluster_changes.h"
#include "support/cluster_secrets.h"
#include "util/file.h"
#include "util/json.h"
#include "util/str.h"

#define AGENT   "11111111-1111-4111-8111-111111111111"
#define PROBE   "22222222-2222-4222-8222-222222222222"
#define MANAGER "33333333-3333-4333-8333-333333333333"
#define OTHER   "bob@desk (pid 7, scale 5)"
#define NO_JSON "<html>a proxy's page</html>"

/* After a third of its 20 s the Lease is renewed: then the program can know that it is lost. */
enum { RENEWAL_MS = 7000 };

TestSuite(waiting, .timeout = 300);

/* ------------------------------------------------------------------------------------------- the Lease */

/* A cluster whose Consul knows the management token, but not the tokens of the servers. */
struct secured {
	struct cluster *cluster;
	struct cluster_changes changes;
	struct cluster_secrets secrets;
	struct apiserver_route routes[2];
};

static void take_lease_over(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct secured *secured = context;
	cJSON *lease = secured->changes.lease;

	(void)request;
	json_set(cJSON_GetObjectItem(lease, "spec"), "holderIdentity", json_string(OTHER));
	answer->delay_ms = RENEWAL_MS;
}

/* As the API server does, for a write with the resourceVersion from before the takeover. */
static void refuse_renewal(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	const struct secured *secured = context;

	(void)request;
	answer->status = str_equal(cluster_changes_holder(&secured->changes), OTHER) ? 409 : HTTP_PASS;
	answer->body = STATUS_FAILURE(409, "Conflict", "the object has been modified");
}

static void secured_start(struct secured *secured)
{
	secured->cluster = cluster_start(&(struct cluster_options){ .count = 3, .deployed = true, .secret = MANAGER });
	secured->changes.cluster = secured->secrets.cluster = secured->cluster;
	secured->secrets.bootstrapped = true;
	strv_add(&secured->secrets.managers, MANAGER);
	cluster_changes_begin(&secured->changes);
	cluster_secrets_begin(&secured->secrets);
	cluster_secrets_put(&secured->secrets, "consul-acl", "agent.json",
	                    "{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\"}}}");
	cluster_secrets_put(&secured->secrets, "consul-acl", "probe", "X-Consul-Token: " PROBE "\n");
	cluster_secrets_put(&secured->secrets, "consul-acl-bootstrap", "token", MANAGER);
	secured->routes[0] =
	    (struct apiserver_route){ .method = "PUT", .path = LEASE_PATH, .make = refuse_renewal, .context = secured };
	apiserver_add(cluster_api(secured->cluster), secured->routes, NULL, NULL);
}

static void secured_stop(struct secured *secured)
{
	cluster_stop(secured->cluster);
	cluster_secrets_end(&secured->secrets);
	cluster_changes_end(&secured->changes);
}

static struct buf read_archive(void)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct buf archive = BUF_TEXT;

	cr_assert_eq(file_read(ARCHIVE, &archive, &err), 0, "%s", err.message);
	return archive;
}

/* The Lease is lost while Consul answers the upload. */
Test(waiting, a_restore_writes_no_acl_after_the_lease_is_lost)
{
	struct secured secured = { 0 };
	_cleanup_buf_ struct buf copy = read_archive();
	const struct apiserver_route routes[] = {
		{ .pod = "*",
		  .method = "PUT",
		  .path = "/v1/snapshot",
		  .make = take_lease_over,
		  .context = &secured,
		  .times = 1 },
		{ .pod = "*", .path = "/v1/snapshot", .answer = { .body = copy.data, .length = copy.len } },
		{ .pod = "*", .method = "GET", .path = "/v1/acl/*s", .answer = { .body = "[]" } },
		{ .pod = "*", .method = "GET", .path = "/v1/catalog/nodes", .answer = { .body = "[]" } },
		{ 0 },
	};
	_cleanup_result_ struct run_result result = { 0 };
	struct apiserver *api;

	secured_start(&secured);
	api = cluster_api(secured.cluster);
	apiserver_add(api, routes, NULL, NULL);
	cli_run_on(secured.cluster, RUN_ARGV("snapshot", "restore", ARCHIVE, "--yes", "--no-undo"), &result);
	cr_expect_eq(apiserver_count(api, "PUT", "/v1/acl/*"), 0, "%s", result.error_output);
	cr_expect_eq(apiserver_count(api, "PATCH", "*/secrets/*"), 0);
	cr_expect_eq(result.exit_code, 1, "exit code %d", result.exit_code);
	cr_expect(cli_says(&result, "was taken over by " OTHER), "%s", result.error_output);
	/* Without the Lease, the upload cannot be recorded, so the same command would upload again. */
	cli_assert_says(&result, "the data was restored, but that could not be recorded in the journal");
	cli_assert_says(&result, "to see what is left to do: kubectl consul health");
	cr_expect_not(cli_says(&result, "kubectl consul snapshot restore"), "%s", result.error_output);
	secured_stop(&secured);
}

/* ------------------------------------------------------------------------------------ transient errors */

static const struct apiserver_route pods_are_no_json_once[] = {
	{ .method = "GET", .path = "/api/v1/namespaces/consul/pods", .answer = { .body = NO_JSON }, .times = 1 },
	{ 0 },
};

static void expect_waited_out(const char *const *words, const char *end)
{
	_cleanup_result_ struct run_result result = { 0 };

	cli_run_with(&(struct cluster_options){ .count = 3, .api.routes = pods_are_no_json_once }, words, &result);
	cr_expect_eq(result.exit_code, 0, "exit code %d: %s", result.exit_code, result.error_output);
	cli_assert_says(&result, "the response is not JSON");
	cli_assert_says(&result, end);
}

Test(waiting, scale_waits_out_an_unreadable_answer)
{
	expect_waited_out(RUN_ARGV("scale", "5", "--dry-run"), "dry run: nothing was changed");
}

Test(waiting, health_wait_waits_out_an_unreadable_answer)
{
	expect_waited_out(RUN_ARGV("health", "--wait"), "HEALTHY");
}

Test(waiting, health_watch_goes_on_after_an_unreadable_answer)
{
	_cleanup_cluster_ struct cluster *cluster =
	    cluster_start(&(struct cluster_options){ .count = 3, .api.routes = pods_are_no_json_once });
	struct running *running = cli_start(cluster, &(struct run_options){ .argv = RUN_ARGV("health", "--watch") });
	_cleanup_result_ struct run_result result = { 0 };

	if (run_wait_output(running, "HEALTHY", 1, PATIENCE_LONG_MS))
		run_signal(running, SIGINT);
	run_finish(running, &result);
	cr_expect_eq(result.exit_code, 130, "exit code %d: %s", result.exit_code, result.error_output);
	cli_assert_says(&result, "the response is not JSON");
}

/* Once the StatefulSet exists, the first list of pods is unreadable, and the second ends the wait. */
static void answer_pods_badly(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct kept *kept = context;

	if (!str_equal(request->method, "GET") || !str_ends_with(request->path, "/pods") ||
	    !json_get(kept->objects, "/apis/apps/v1/namespaces/consul/statefulsets/consul")) {
		kept_answer(context, request, answer);
	} else if (!json_get(kept->objects, "answered")) {
		json_set(kept->objects, "answered", cJSON_CreateObject());
		answer->body = NO_JSON;
	} else {
		answer->status = 403;
		answer->body = STATUS_FAILURE(403, "Forbidden", "this is the second list of pods");
	}
}

Test(waiting, the_wait_of_deploy_goes_on_after_an_unreadable_answer)
{
	_cleanup_kept_ struct kept kept = { .answer = answer_pods_badly };
	_cleanup_result_ struct run_result result = { 0 };

	kept_start(&kept);
	cli_run(kept.kubeconfig, RUN_ARGV("deploy"), &result);
	cli_assert_says(&result, "the response is not JSON");
	cli_assert_says(&result, "this is the second list of pods");
}

/* ------------------------------------------------------------------------------------ the Lease of deploy */

/* Consul knows no token. While it says so for the first time, the Lease is lost. */
static void know_no_token(void *context, const struct apiserver_request *request, struct http_answer *answer)
{
	struct kept *kept = context;
	cJSON *lease = cJSON_GetObjectItem(kept->objects, LEASE_PATH);

	(void)request;
	answer->status = 403;
	answer->body = "ACL not found";
	if (!lease || str_equal(json_string_at(lease, "spec.holderIdentity"), OTHER))
		return;
	json_set(cJSON_GetObjectItem(lease, "spec"), "holderIdentity", json_string(OTHER));
	json_set(cJSON_GetObjectItem(lease, "metadata"), "resourceVersion", json_stringf("%d", ++kept->version));
	answer->delay_ms = RENEWAL_MS;
}

Test(waiting, deploy_writes_no_acl_after_the_lease_is_lost)
{
	static const struct cluster_server servers[] = { WELL_VERSION("1.14.11"), WELL_VERSION("1.14.11"),
		                                         WELL_VERSION("1.14.11") };
	_cleanup_kept_ struct kept kept = { .answer = answer_pods_badly };
	const struct apiserver_route routes[] = {
		{ .pod = "*", .method = "GET", .path = "/v1/acl/token/self", .make = know_no_token, .context = &kept },
		{ .pod = "*", .method = "PUT", .path = "/v1/acl/*", .answer = { .status = 400, .body = "too late" } },
		{ .path = "*", .make = kept_answer, .context = &kept },
		{ 0 },
	};
	_cleanup_cluster_ struct cluster *cluster = NULL;
	_cleanup_result_ struct run_result result = { 0 };

	/* Makes the objects; its wait fails. */
	kept_start(&kept);
	cli_run(kept.kubeconfig, RUN_ARGV("deploy", "--acls", "--acl-default-policy", "allow", "--image", "1.14.11"),
	        &result);
	run_result_release(&result);

	cluster = cluster_start(
	    &(struct cluster_options){ .servers = servers, .count = 3, .deployed = true, .api.routes = routes });
	cli_run_on(cluster, RUN_ARGV("deploy", "--acl-default-policy", "deny"), &result);
	cr_expect_eq(apiserver_count(cluster_api(cluster), "PUT", "/v1/acl/*"), 0, "%zu ACL writes:\n%s",
	             apiserver_count(cluster_api(cluster), "PUT", "/v1/acl/*"), result.error_output);
	cr_expect_eq(result.exit_code, 1);
	cli_assert_says(&result, "ACL tokens: lease \"consul-kubectl-consul\" was taken over by " OTHER);
}
