/*
 * Lost tokens, and logins or mesh certificates that fail. The descriptions of tokens and the log lines have the form
 * that consul-k8s 1.0.9 and Consul 1.14.11 produce.
 */
#include <criterion/criterion.h>

#include "consul/model/logs/log_groups.h"
#include "consul/model/logs/log_patterns.h"
#include "unit/consul/sample.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/mem.h"

#define HOUR_AGO (SAMPLE_NOW - 3600)

static struct cluster_state state;
static struct login_tokens *const logins = &state.diagnostics.tokens.logins;
static struct assessment assessment;

static void begin(void)
{
	sample_init(&state, 3);
}

static void end(void)
{
	assessment_release(&assessment);
	cluster_state_release(&state);
}

TestSuite(credentials, .init = begin, .fini = end);

static const struct finding *find(const char *name)
{
	assessment_release(&assessment);
	assess(&state, &assessment);
	ARRAY_FOR_EACH (finding, assessment.findings.items, assessment.findings.count)
		if (str_equal(finding->kind->name, name))
			return finding;
	return NULL;
}

/* Adds a workload in the namespace "shop" with one pod that logged in an hour ago. */
static struct inventory_workload *add_workload(enum component component, const char *name, const char *pod)
{
	struct inventory_workload *workload = ARRAY_PUSH(state.inventory.workloads, state.inventory.count);

	*workload = (struct inventory_workload){ .component = component,
		                                 .namespace_name = xstrdup("shop"),
		                                 .name = xstrdup(name),
		                                 .desired = 1,
		                                 .ready = 1,
		                                 .pods_known = true,
		                                 .credentials.token.kind = CREDENTIAL_LOGIN };
	*ARRAY_PUSH(workload->pods, workload->pod_count) = (struct inventory_pod){
		.name = xstrdup(pod), .created_at = HOUR_AGO, .ready_since_at = HOUR_AGO + 5, .ready = true
	};
	state.diagnostics.tokens.are_logins_known = true;
	return workload;
}

static void add_token(const char *meta, int64_t created_at)
{
	_cleanup_free_ char *time = clock_format_rfc3339(created_at);
	_cleanup_json_ cJSON *token =
	    json_object("AccessorID", json_string("accessor"), "CreateTime", json_string(time), "Description",
	                json_stringf("token created via login%s%s", *meta ? ": " : "", meta), NULL);
	const size_t count = logins->count;

	login_tokens_take(logins, token);
	cr_assert_eq(logins->count, count + 1);
	login_tokens_sort(logins);
}

/* Logs the line every ten seconds of the last minute. */
static void log_repeatedly(struct recent_log *log, const char *line)
{
	_cleanup_buf_ struct buf text = BUF_TEXT;

	for (int64_t ago_s = 50; ago_s >= 0; ago_s -= 10) {
		_cleanup_free_ char *time = clock_format_rfc3339(SAMPLE_NOW - ago_s);

		buf_addf(&text, "%s %s\n", time, line);
	}
	recent_log_read(buf_text(&text), &(struct log_context){ 0 }, log);
}

Test(credentials, warns_until_the_pod_has_a_token)
{
	const struct finding *finding;

	add_workload(COMPONENT_INJECTOR, "deployment/injector", "injector-2");
	add_token("{\"component\":\"connect-injector\",\"pod\":\"shop/injector-1\"}", HOUR_AGO);
	finding = find("login-token-lost");
	cr_assert_not_null(finding);
	cr_expect_str_eq(finding->command, "kubectl rollout restart deployment/injector -n shop");
	cr_expect(finding_has_class(finding, CLASS_CLIENT_FAULT));
	add_token("{\"component\":\"connect-injector\",\"pod\":\"shop/injector-2\"}", HOUR_AGO);
	cr_expect_null(find("login-token-lost"));
}

Test(credentials, compares_the_age_of_a_refused_token_with_the_age_of_the_data)
{
	const struct finding *finding;

	add_workload(COMPONENT_INJECTOR, "deployment/injector", "injector-2")->pods[0].started_at = HOUR_AGO;
	ARRAY_FOR_EACH (server, state.servers, state.server_count) {
		_cleanup_free_ char *name = xasprintf("data-%s", server->name);

		sample_add_claim(&state, name, 7200);
	}
	finding = find("login-token-lost");
	cr_assert(finding && finding->evidence_count == 0 && strstr(finding->cause, "deleted or has expired"));

	state.claims[0].created_at = state.claims[1].created_at = SAMPLE_NOW - 600;
	finding = find("login-token-lost");
	cr_assert(finding && finding->evidence_count == 0, "one server still has its old volume");

	state.claims[2].created_at = SAMPLE_NOW - 600;
	finding = find("login-token-lost");
	cr_assert(finding && finding->evidence_count == 1 && strstr(finding->cause, "earlier installation"));
	cr_expect(strstr(finding->evidence[0].text, "oldest storage was created later, 10m ago"), "%s",
	          finding->evidence[0].text);

	state.diagnostics.restored_at = SAMPLE_NOW - 60;
	finding = find("login-token-lost");
	cr_expect(finding && strstr(finding->cause, "the restored snapshot does not contain the token"));
}

Test(credentials, says_that_a_refused_secret_is_older_than_the_volumes)
{
	const struct finding *finding;

	state.token = (struct token_state){ .source = TOKEN_FOUND, .written_at = HOUR_AGO };
	for (size_t i = 0; i < state.server_count; i++) {
		_cleanup_free_ char *name = xasprintf("data-%s", state.servers[i].name);

		sample_silence(&state, i, ERR_FORBIDDEN, "Consul refuses /v1/agent/self: ACL not found");
		sample_add_claim(&state, name, 600);
	}
	finding = find("acl-denied");
	cr_expect(finding && strstr(finding->cause, "older than the servers' storage"));
	state.token.written_at = SAMPLE_NOW - 590;
	finding = find("acl-denied");
	cr_expect(finding && strstr(finding->cause, "the ACLs were reset"));
}

Test(credentials, accepts_a_token_that_names_no_pod)
{
	static const char *const metas[] = { "", "{\"pod\":\"shop/\"}",
		                             "{\"component\":\"sync-catalog\",\"pod\":\"$(NAMESPACE)/$(POD_NAME)\"}" };

	add_workload(COMPONENT_SYNC, "deployment/sync", "sync-1");
	for (size_t i = 0; i < ARRAY_SIZE(metas); i++) {
		login_tokens_release(logins);
		add_token(metas[i], HOUR_AGO);
		cr_expect_null(find("login-token-lost"), "%s", metas[i]);
	}
}

Test(credentials, ignores_tokens_that_cannot_belong_to_the_pod)
{
	add_workload(COMPONENT_MESH, "statefulset/db", "db-0");
	add_token("{\"pod\":\"shop/db-0\"}", HOUR_AGO - 3600);
	add_token("{\"pod\":\"shop/\"}", HOUR_AGO - 3600);
	add_token("{\"pod\":\"other/\"}", HOUR_AGO);
	add_token("{\"component\":\"sync-catalog\",\"pod\":\"$(NAMESPACE)/$(POD_NAME)\"}", HOUR_AGO);
	cr_expect_not_null(find("login-token-lost"));
}

Test(credentials, does_not_judge_a_starting_pod_or_an_unread_list)
{
	struct inventory_pod *pod = add_workload(COMPONENT_MESH, "deployment/web", "web-1")->pods;

	state.diagnostics.tokens.are_logins_known = false;
	cr_expect_null(find("login-token-lost"));
	state.diagnostics.tokens.are_logins_known = true;
	pod->ready_since_at = SAMPLE_NOW - 2;
	cr_expect_null(find("login-token-lost"));
}

Test(credentials, a_pod_that_was_running_during_an_upload_may_have_lost_its_login)
{
	struct inventory_workload *workload = add_workload(COMPONENT_INJECTOR, "deployment/injector", "injector-2");

	workload->pods[0].started_at = SAMPLE_NOW - 3;
	workload->pods[0].ready = false;
	cr_expect(login_tokens_may_have_lost(logins, workload, SAMPLE_NOW - 2));
	cr_expect_not(login_tokens_may_have_lost(logins, workload, SAMPLE_NOW - 4));
	add_token("{\"pod\":\"shop/injector-2\"}", SAMPLE_NOW - 1);
	cr_expect_not(login_tokens_may_have_lost(logins, workload, SAMPLE_NOW - 2));
}

Test(credentials, finds_an_agent_without_token_from_its_log_alone)
{
	struct client_pods *inspected = &state.inventory.inspected;
	struct client_pod *pod = ARRAY_PUSH(inspected->items, inspected->count);
	const struct finding *finding;

	add_workload(COMPONENT_AGENT, "daemonset/client", "client-1");
	state.diagnostics.tokens.are_logins_known = false;
	pod->pod.name = xstrdup("client-1");
	pod->pod.namespace_name = xstrdup("shop");
	pod->workload = xstrdup("daemonset/client");
	cr_expect_null(find("login-token-lost"));
	log_repeatedly(&pod->log, "[ERROR] agent: Coordinate update error: error=\"ACL not found\"");
	finding = find("login-token-lost");
	cr_assert_not_null(finding);
	cr_expect(strstr(finding->command, "restart --agents"), "%s", finding->command);
}

Test(credentials, explains_each_known_log_line_in_one_finding)
{
	static const struct {
		const char *line, *finding, *command;
	} cases[] = {
		{ "[ERROR] agent.grpc-api.acl.login: failed to validate login: request_id=1 error=Unauthorized",
		  "logins-fail", "explain logins-fail" },
		{ "[ERROR] agent.http: Request error: method=POST url=/v1/acl/login?dc=dc1 from=192.0.2.7:4000 "
		  "error=\"rpc error making call: Unauthorized\"",
		  "logins-fail", "explain logins-fail" },
		{ "[ERROR] agent.server.cert-manager: failed to handle cache update event: error=\"leaf cert watch "
		  "returned "
		  "an error: SPIFFE ID in CSR from a different trust domain: a.consul, we are b.consul\"",
		  "trust-domain-stale", "consul restart" },
		{ "[ERROR] agent.http: Request error: method=GET url=/v1/agent/connect/ca/leaf/web from=192.0.2.7:4000 "
		  "error=\"SPIFFE ID in CSR from a different trust domain: a.consul, we are b.consul\"",
		  "trust-domain-stale", "consul restart" },
	};
	struct recent_log *log = &state.servers[0].diagnostics.log;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct finding *finding;

		recent_log_release(log);
		*log = (struct recent_log){ 0 };
		log_repeatedly(log, cases[i].line);
		finding = find(cases[i].finding);
		cr_assert_not_null(finding, "%s", cases[i].line);
		cr_expect_not_null(finding->cause);
		cr_expect(strstr(finding->command, cases[i].command), "%s", finding->command);
		cr_expect_eq(assessment.findings.count, 1, "%s", cases[i].line);
	}
}

Test(credentials, ignores_the_test_logins_of_a_restore)
{
	log_repeatedly(&state.servers[0].diagnostics.log,
	               "[ERROR] agent.http: Request error: method=POST url=" LOG_TEST_LOGIN_PATH
	               " from=127.0.0.1:4000 error=Unauthorized");
	cr_expect_null(find("logins-fail"));
	cr_expect_eq(assessment.findings.count, 0);
}

Test(credentials, gives_the_token_of_an_api_gateway_only_to_that_gateway)
{
	const struct finding *finding;

	add_workload(COMPONENT_INJECTOR, "deployment/injector", "injector-1");
	add_workload(COMPONENT_GATEWAY, "deployment/edge", "edge-1")->gateway = xstrdup("edge");
	add_token("{\"gateway\":\"shop/edge\"}", HOUR_AGO);
	finding = find("login-token-lost");
	cr_assert(finding && finding_has_client(finding, "shop", "deployment/injector"));
	cr_expect_eq(findings_count_client_faults(&assessment.findings), 1);
	state.inventory.unfinished_job = (struct chart_job){ .name = xstrdup("job/acl-init"), .pod = xstrdup("pod") };
	cr_expect_not_null(find("chart-job-unfinished"));
}

Test(credentials, stops_reporting_failed_logins_after_a_login_has_succeeded)
{
	log_repeatedly(&state.servers[0].diagnostics.log,
	               "[ERROR] agent.grpc-api.acl.login: failed to validate login: request_id=1 error=Unauthorized");
	state.taken_at += 30;
	cr_expect_not_null(find("logins-fail"));
	add_token("", SAMPLE_NOW + 5);
	cr_expect_null(find("logins-fail"));
}

#define FAILED_PUT(error)                                                                                              \
	"[ERROR] agent.http: Request error: method=PUT url=/v1/kv/a from=192.0.2.7:4000 error=\"" error "\""

Test(credentials, stops_reporting_requests_once_their_pod_is_gone)
{
	log_repeatedly(&state.servers[0].diagnostics.log, FAILED_PUT("token lacks permission 'key:write'"));
	strv_add(&state.inventory.inspected.searched, "192.0.2.7");
	cr_expect_not_null(find("requests-fail"), "the sender may be outside Kubernetes");
	state.taken_at += 20;
	cr_expect_null(find("requests-fail"));
}

Test(credentials, lists_failed_requests_under_the_lost_token)
{
	const struct finding *finding;

	add_workload(COMPONENT_SYNC, "deployment/sync", "sync-1")->pods->ip = xstrdup("192.0.2.7");
	log_repeatedly(&state.servers[0].diagnostics.log, FAILED_PUT("ACL not found"));
	finding = find("requests-fail");
	cr_assert_not_null(finding);
	cr_expect(finding_is(findings_root(&assessment.findings, finding), FINDING_LOGIN_TOKEN_LOST));
}

Test(credentials, advises_the_charts_acl_job_for_a_server_without_a_token)
{
	state.owner = (struct owner){ .kind = OWNER_HELM,
		                      .is_chart = true,
		                      .title = xstrdup("Helm release m"),
		                      .release = xstrdup("m"),
		                      .chart_version = xstrdup("1.4.0") };
	state.token.source = TOKEN_FOUND;
	log_repeatedly(&state.servers[1].diagnostics.log, "[WARN]  agent: Coordinate update blocked by ACLs");
	cr_expect_str_eq(find("log-errors")->command,
	                 "helm upgrade m hashicorp/consul -n ns --version 1.4.0 --reuse-values");
	state.set.partition = 3;
	cr_expect(strstr(find("log-errors")->command, "logs --errors"));
}

static void record_token(const char *accessor, const char *entry, bool is_listed)
{
	struct token_holders *holders = &state.diagnostics.tokens;

	if (!holders->record) {
		holders->record = json_object("token.ci", json_string("{\"read-prefix\":[\"shop/\"]}"), NULL);
		holders->recorded_tokens = cJSON_CreateArray();
	}
	json_set(holders->record, accessor, json_stringf("{\"client\":\"token.ci\",%s}", entry));
	if (is_listed)
		cJSON_AddItemToArray(holders->recorded_tokens, json_object("AccessorID", json_string(accessor),
		                                                           "ModifyIndex", json_int(5), NULL));
}

Test(credentials, reports_a_revoked_token_only_while_it_is_valid)
{
	record_token("gone", "\"state\":\"revoked\"", false);
	record_token("expired", "\"state\":\"revoked\",\"expires\":1", true);
	cr_expect_null(find("revoked-token-valid"));
	record_token("leaked", "\"state\":\"revoked\"", true);
	cr_assert_not_null(find("revoked-token-valid"));
	cr_expect(str_ends_with(find("revoked-token-valid")->command, "-- acl token delete -id leaked"));
}

Test(credentials, reports_lost_access_but_no_expiry_and_no_detached_policy)
{
	record_token("id", "\"state\":\"current\",\"expires\":1", false);
	cr_expect_null(find("recorded-access-lost"));
	record_token("id", "\"state\":\"current\"", false);
	cr_expect_not_null(find("recorded-access-lost"));
	record_token("id", "\"state\":\"current\",\"index\":5", true);
	cr_expect_null(find("recorded-access-lost"));
	record_token("id", "\"state\":\"current\",\"index\":6", false);
	cr_assert_not_null(find("recorded-access-lost"));
	cr_expect(str_ends_with(find("recorded-access-lost")->message, "--read-prefix shop/"));
}

Test(credentials, a_token_that_expires_during_the_observation_is_not_lost)
{
	_cleanup_free_ char *soon = xasprintf("\"state\":\"current\",\"expires\":%lld", (long long)SAMPLE_NOW + 2);
	_cleanup_free_ char *later = xasprintf("\"state\":\"current\",\"expires\":%lld", (long long)SAMPLE_NOW + 3600);

	record_token("id", soon, false);
	cr_expect_null(find("recorded-access-lost"));
	record_token("id", later, false);
	cr_expect_not_null(find("recorded-access-lost"));
}

static void list_unrecorded_token(int64_t created_at)
{
	_cleanup_free_ char *time = clock_format_rfc3339(created_at);
	cJSON *tokens = state.diagnostics.tokens.recorded_tokens;

	cJSON_DeleteItemFromArray(tokens, 0);
	cJSON_AddItemToArray(tokens, json_object("AccessorID", json_string("other"), "CreateTime", json_string(time),
	                                         "Description", json_string("token ci, made by kubectl-consul"), NULL));
}

Test(credentials, only_a_newer_unrecorded_token_shows_that_the_record_is_outdated)
{
	record_token("id", "\"state\":\"current\",\"at\":1000,\"index\":5", false);
	list_unrecorded_token(999);
	cr_expect_null(find("record-outdated"));
	cr_expect_not_null(find("recorded-access-lost"));
	json_set(state.diagnostics.tokens.recorded_tokens->child, "CreateIndex", json_int(6));
	cr_expect_not_null(find("record-outdated"), "the index must decide if the clocks differ");
	list_unrecorded_token(1000);
	cr_expect_not_null(find("record-outdated"));
	cr_expect_null(find("recorded-access-lost"));
}

#define READER         "{\"Name\":\"reader\",\"Rules\":\"node_prefix \\\"\\\" { policy = \\\"read\\\" }\"}"
#define WRITER         "{\"Name\":\"writer\",\"Rules\":\"key_prefix \\\"a/\\\" { policy = \\\"write\\\" }\"}"
#define DENIER         "{\"Name\":\"denier\",\"Rules\":\"key_prefix \\\"a/\\\" { policy = \\\"deny\\\" }\"}"
#define POLICIES(list) "\"Policies\":[" list "],\"ExpandedPolicies\":[" list "]"

Test(credentials, advises_to_detach_only_what_lets_the_anonymous_token_write)
{
	static const struct {
		const char *token, *advice; /* The advice is NULL if there is no finding. */
	} rows[] = {
		{ "{}", NULL },
		{ "{" POLICIES(READER) "}", NULL },
		{ "{" POLICIES(WRITER "," DENIER) "}", NULL },
		{ "{\"Roles\":[{\"Name\":\"unread\"}]}", NULL },
		{ "{" POLICIES(WRITER "," READER) ",\"Roles\":[{\"Name\":\"unread\"}]}",
		  "000002 -policy-name reader -role-name unread" },
		{ "{" POLICIES(WRITER) "}", "acl policy delete -name kubectl-consul-placeholder" },
		{ "{" POLICIES(READER) ",\"ServiceIdentities\":[{\"ServiceName\":\"web\"}]}",
		  "000002 -policy-name reader" },
		{ "{" POLICIES(WRITER) ",\"TemplatedPolicies\":[{\"TemplateName\":\"builtin/dns\"}]}",
		  "explain anonymous-writes" },
	};

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		const struct finding *finding;

		cJSON_Delete(state.diagnostics.tokens.anonymous);
		state.diagnostics.tokens.anonymous = cJSON_Parse(row->token);
		finding = find("anonymous-writes");
		cr_assert_eq(finding != NULL, row->advice != NULL, "%s", row->token);
		if (finding)
			cr_expect(str_ends_with(finding->command, row->advice), "%s", finding->command);
	}
}

static void add_logins(size_t count, const char *method, const char *description, const char *expiry)
{
	_cleanup_json_ cJSON *token =
	    json_object("AccessorID", json_string("accessor"), "AuthMethod", json_string(method), "Description",
	                json_string(description), "ExpirationTime", json_string(expiry), NULL);

	for (size_t i = 0; i < count; i++)
		login_tokens_take(logins, token);
}

Test(credentials, many_logins_without_a_pod_and_an_expiry_lead_to_top)
{
	const struct finding *finding;

	add_logins(LOGIN_TOKENS_PILE, "mesh", "token created via login: {\"pod\":\"shop/web-1\"}", NULL);
	add_logins(LOGIN_TOKENS_PILE, "limited", "token created via login", "2099-01-01T00:00:00Z");
	add_logins(LOGIN_TOKENS_PILE - 1, "ci", "token created via login", NULL);
	cr_expect_null(find("login-tokens-pile-up"));
	add_logins(1, "ci", "token created via login", NULL);
	finding = find("login-tokens-pile-up");
	cr_assert_not_null(finding);
	cr_expect_str_eq(finding->message, "1000 login tokens of the auth method ci never expire");
	cr_expect_str_eq(finding->space_command, "kubectl consul top -n ns");
	cr_expect_eq(assessment.verdict, VERDICT_HEALTHY);
}
