/* Clients in a values file, and permission options, on the stages of sweep/scenarios.c. */
#include "restore_stage.h"

#include <signal.h>

#include "consul/model/tokens/links.h"
#include "consul/model/tokens/own_tokens.h"
#include "util/base64.h"

/* On this stage, first.yaml has declared the agents, DNS, the applications web and worker, and the token auditor. */
#define STAGE "declared-reduced"

#define FIRST   " --values DIR/first.yaml"
#define REDUCED " --values DIR/reduced.yaml"
#define OWN     " --values DIR/own.yaml"
#define WEB     "/api/v1/namespaces/shop/secrets/consul-app-web"
#define AGENTS  LIVE_CORE "secrets/consul-agent"
#define RECORD  LIVE_CORE "configmaps/consul-clients"

enum { DIFFERS = 1, FAILS = 1, CANNOT_COMPARE = 2, REFUSED = 4 };

TestSuite(declared, .timeout = 300);

/* Returns whether the name of one of the token's links contains `part`. */
static bool has_link(const struct stage *stage, const char *description, const char *part)
{
	_cleanup_strv_ struct strv links = STRV_INIT;

	links_list(restore_find_token(stage->live, description), &links);
	ARRAY_FOR_EACH (link, links.items, links.count)
		if (strstr(*link, part))
			return true;
	return false;
}

static void attach(struct stage *stage, const char *description, const char *list, const char *link)
{
	cJSON *token = cJSON_Duplicate(restore_find_token(stage->live, description), true);
	_cleanup_free_ char *accessor = xstrdup(json_string_at(token, "AccessorID"));

	if (!json_get(token, list))
		json_set(token, list, cJSON_CreateArray());
	cJSON_AddItemToArray(json_member(token, list), cJSON_Parse(link));
	live_set_acl(stage->live, "tokens", accessor, token);
}

static void add_policy(struct stage *stage, const char *name, const char *rules)
{
	const cJSON *present = json_get(json_get(stage->live->data, "policies"), name);

	live_set_acl(stage->live, "policies", name,
	             json_object("ID", json_string(json_string_or(present, "ID", name)), "Name", json_string(name),
	                         "Rules", json_string(rules), NULL));
}

static char *secret_of(const struct stage *stage, const char *description)
{
	return xstrdup(json_string_or(restore_find_token(stage->live, description), "SecretID", ""));
}

static void expect_repair(struct stage *stage, const char *line)
{
	_cleanup_json_ cJSON *acls = restore_copy_acls(stage->live);

	restore_expect(stage, "diff" FIRST, DIFFERS, line);
	restore_expect(stage, "deploy" FIRST, FAILS, "--yes");
	restore_expect_acls(stage->live, acls);
	restore_expect(stage, "deploy --yes" FIRST, 0, line);
	restore_expect(stage, "diff" FIRST, 0, "no object would change");
}

#define MANAGEMENT "{\"ID\":\"00000000-0000-0000-0000-000000000001\",\"Name\":\"global-management\"}"

Test(declared, a_second_run_changes_nothing_with_or_without_the_file)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_json_ cJSON *acls = restore_copy_acls(stage.live);
	_cleanup_json_ cJSON *record = cJSON_Duplicate(json_get(stage.live->objects, RECORD), true);

	restore_expect(&stage, "deploy" FIRST, 0, "HEALTHY");
	restore_expect(&stage, "deploy", 0, "HEALTHY");
	restore_expect(&stage, "diff", 0, "no object would change");
	restore_expect_acls(stage.live, acls);
	cr_expect(json_equal(json_get(record, "data"), json_get(json_get(stage.live->objects, RECORD), "data")));
}

Test(declared, a_reduction_keeps_the_secret_and_a_leaving_client_is_revoked)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_free_ char *before = secret_of(&stage, "app web"), *after = NULL;

	stage_run(&stage, "client token alice --read-only");
	restore_expect(&stage, "deploy --yes" REDUCED, 0, "- write access to shop/");
	after = secret_of(&stage, "app web");
	cr_expect_str_eq(after, before);
	cr_expect(has_link(&stage, "app web", "read-shop") && !has_link(&stage, "app web", "write"));
	cr_expect(!restore_find_token(stage.live, "app worker") && !restore_find_token(stage.live, "token auditor"));
	cr_expect_null(json_get(stage.live->objects, "/api/v1/namespaces/shop/secrets/consul-app-worker"));
	cr_expect(restore_find_token(stage.live, "token alice"));
}

Test(declared, every_kind_of_link_that_was_attached_by_hand_is_drift)
{
	static const struct {
		const char *token, *list, *link, *line;
	} rows[] = {
		{ "token auditor", "Policies", MANAGEMENT, "- policy global-management" },
		{ "app web", "Roles", "{\"ID\":\"1\",\"Name\":\"admins\"}", "- role admins" },
		{ "app web", "ServiceIdentities", "{\"ServiceName\":\"db\"}", "- service identity db" },
		{ "app worker", "NodeIdentities", "{\"NodeName\":\"n\"}", "- node identity n" },
		{ "app worker", "TemplatedPolicies", "{\"TemplateName\":\"builtin/dns\"}",
		  "- templated policy builtin/dns" },
		{ "client agents", "Policies", MANAGEMENT, "- policy global-management" },
		{ "Anonymous", "Policies", MANAGEMENT, "- policy global-management" },
	};
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		attach(&stage, row->token, row->list, row->link);
		expect_repair(&stage, row->line);
		cr_expect_not(has_link(&stage, row->token, row->line + strlen("- ")), "%s", row->line);
	}
}

Test(declared, an_edited_policy_gets_its_rules_back)
{
	static const char *const names[] = { "kubectl-consul-dns", "kubectl-consul-client",
		                             "kubectl-consul-read-only-keys" };
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	ARRAY_FOR_EACH (name, names, ARRAY_SIZE(names)) {
		add_policy(&stage, *name, "acl = \"write\"");
		expect_repair(&stage, "- the edits to policy");
		cr_expect_null(
		    strstr(json_string_at(json_get(json_get(stage.live->data, "policies"), *name), "Rules"), "acl"));
	}
}

Test(declared, undeclared_dns_is_a_difference_but_keeps_working)
{
	_cleanup_stage_ struct stage stage = stage_named("declared-new");

	stage_run(&stage, "client dns");
	add_policy(&stage, "of-chart", "node_prefix \"\" {\n  policy = \"read\"\n}");
	attach(&stage, "Anonymous", "Policies", "{\"ID\":\"of-chart\",\"Name\":\"of-chart\"}");
	restore_expect(&stage, "diff --values DIR/empty.yaml", 0, "no object would change");
	stage_write(&stage, "own.yaml", "clients: {}");
	restore_expect(&stage, "deploy" OWN, 0, "HEALTHY");
	cr_expect(has_link(&stage, "Anonymous", "kubectl-consul-dns") && has_link(&stage, "Anonymous", "of-chart"));
	restore_expect(&stage, "diff" OWN, DIFFERS, "dns: true");
	stage_write(&stage, "own.yaml", "clients: {dns: true}");
	restore_expect(&stage, "deploy" OWN, 0, "HEALTHY");
	restore_expect(&stage, "diff" OWN, 0, "no object would change");
}

Test(declared, the_anonymous_token_keeps_what_only_serves_dns_or_denies)
{
	_cleanup_stage_ struct stage stage = stage_named("declared-new");

	add_policy(&stage, "queries", "query_prefix \"\" { policy = \"read\" }\nservice \"db\" { policy = \"deny\" }");
	add_policy(&stage, "closed", "key_prefix \"\" { policy = \"deny\" }\nacl = \"deny\"");
	attach(&stage, "Anonymous", "Policies", "{\"ID\":\"closed\",\"Name\":\"closed\"}");
	attach(&stage, "Anonymous", "Policies", MANAGEMENT);
	stage_write(&stage, "own.yaml", "clients: {}");
	restore_expect(&stage, "deploy --yes" OWN, 0, "- DNS, if it uses the following permissions");
	restore_expect(&stage, "diff" OWN, 0, "no object would change");
	attach(&stage, "Anonymous", "Policies", "{\"ID\":\"queries\",\"Name\":\"queries\"}");
	attach(&stage, "Anonymous", "TemplatedPolicies", "{\"TemplateName\":\"builtin/dns\"}");
	stage_run(&stage, "deploy --yes" OWN);
	cr_expect(has_link(&stage, "Anonymous", "closed") && has_link(&stage, "Anonymous", "queries"));
	cr_expect(has_link(&stage, "Anonymous", "builtin/dns") && !has_link(&stage, "Anonymous", "management"));
}

Test(declared, a_client_of_the_command_line_keeps_its_token_when_it_is_declared)
{
	_cleanup_stage_ struct stage stage = stage_named("declared-new");
	_cleanup_free_ char *before = NULL, *after = NULL;

	stage_run(&stage, "client app web --to-namespace shop --write-prefix shop/");
	before = secret_of(&stage, "app web");
	restore_expect(&stage, "deploy" FIRST, 0, "declared clients configured");
	after = secret_of(&stage, "app web");
	cr_expect_str_eq(after, before);
}

Test(declared, a_secret_with_another_token_gets_its_own_back_after_a_question)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	cJSON *secret = json_member(stage.live->objects, WEB);
	_cleanup_free_ char *own = xstrdup(json_string_at(secret, "data.CONSUL_HTTP_TOKEN"));

	json_set(json_member(secret, "data"), "CONSUL_HTTP_TOKEN",
	         json_copy_at(json_get(stage.live->objects, LIVE_CORE "secrets/consul-acl-bootstrap"), "data.token"));
	json_set(
	    json_member(secret, "metadata"), "managedFields",
	    cJSON_Parse("[{\"manager\":\"kubectl-edit\",\"fieldsV1\":{\"f:data\":{\"f:CONSUL_HTTP_TOKEN\":{}}}}]"));
	expect_repair(&stage, "CONSUL_HTTP_TOKEN in secret/consul-app-web");
	cr_expect_str_eq(json_string_at(json_get(stage.live->objects, WEB), "data.CONSUL_HTTP_TOKEN"), own);
}

Test(declared, applications_return_to_the_servers_when_the_agents_leave)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	stage_write(&stage, "own.yaml", "clients: {apps: [{name: web, namespace: shop, through: agent}]}");
	restore_expect(&stage, "deploy --yes" OWN, REFUSED, "there will be no client agents");
	stage_write(&stage, "own.yaml", "clients: {apps: [{name: web, namespace: shop}]}");
	restore_expect(&stage, "deploy --yes" OWN, 0, "CONSUL_HTTP_ADDR in secret/consul-app-web");
	cr_expect_null(restore_find_token(stage.live, "client agents"));
	cr_expect_null(
	    json_at(json_get(stage.live->objects, WEB), "metadata.annotations|kubectl-consul/client-through"));
}

Test(declared, a_restore_of_the_acls_does_not_bring_removed_clients_back)
{
	for (int loses_data = 0; loses_data < 2; loses_data++) {
		_cleanup_stage_ struct stage stage = stage_named(STAGE);

		restore_write_snapshot(&stage, "old.snap", NULL, 0);
		stage_run(&stage, "deploy --yes --values DIR/empty.yaml");
		if (loses_data)
			live_lose_data(stage.live);
		stage_run(&stage, RESTORE " --restore-acls --no-undo --yes");
		cr_expect(!restore_find_token(stage.live, "client agents") &&
		          !restore_find_token(stage.live, "app web"));
	}
}

Test(declared, a_rotation_leaves_no_difference)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_free_ char *old = secret_of(&stage, "app web");

	restore_expect(&stage, "rotate ca tokens --pause", 0, "paused");
	restore_expect(&stage, "deploy" FIRST, 0, "HEALTHY");
	cr_expect(json_find(json_get(stage.live->data, "tokens"), "SecretID", old), "deploy must not end the pause");
	restore_expect(&stage, "rotate ca tokens", 0, "old tokens were revoked");
	restore_expect(&stage, "diff" FIRST, 0, "no object would change");
}

Test(declared, a_reduction_during_a_rotation_applies_to_both_tokens)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	restore_expect(&stage, "rotate tokens --pause", 0, "paused");
	restore_expect(&stage, "deploy --yes" REDUCED, 0, "- write access to shop/");
	JSON_FOR_EACH (token, json_get(stage.live->data, "tokens")) {
		_cleanup_free_ char *text = cJSON_PrintUnformatted(token);

		cr_expect(!strstr(text, "write-shop") && !strstr(text, "worker"), "%s", text);
	}
	restore_expect(&stage, "rotate tokens", 0, "1 old token was revoked");
	restore_expect(&stage, "diff" REDUCED, 0, "no object would change");
}

Test(declared, applications_do_not_keep_the_address_of_agents_that_are_gone)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	cJSON *before = cJSON_Duplicate(json_get(stage.live->objects, WEB), true);

	stage_write(&stage, "own.yaml", "clients: {apps: [{name: web, namespace: shop}]}");
	stage_run(&stage, "deploy --yes" OWN);
	json_set(stage.live->objects, WEB, before);
	restore_expect(&stage, "deploy" OWN, 0, "CONSUL_HTTP_ADDR in secret/consul-app-web");
}

Test(declared, the_agents_get_their_own_token_back_and_never_a_deleted_one)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_free_ char *own = secret_of(&stage, "client agents"), *next = NULL, *stored = NULL;
	_cleanup_free_ char *other = secret_of(&stage, "token auditor");
	cJSON *secret = json_member(stage.live->objects, AGENTS);
	_cleanup_json_ cJSON *texts = own_token_texts(OWN_AGENT, secret, other);

	JSON_FOR_EACH (text, texts) {
		_cleanup_free_ char *encoded = base64_encode(text->valuestring, strlen(text->valuestring));

		json_set(json_member(secret, "data"), text->string, json_string(encoded));
	}
	expect_repair(&stage, "their token in secret/consul-agent");
	stored = own_token_read(OWN_AGENT, json_get(stage.live->objects, AGENTS));
	cr_expect_str_eq(stored, own);

	restore_delete_token(stage.live, "client agents");
	restore_expect(&stage, "deploy" FIRST, 0, "told to load the new token");
	next = secret_of(&stage, "client agents");
	cr_expect_str_neq(next, own);
	restore_expect(&stage, "diff" FIRST, 0, "no object would change");
}

static void forbid_shop(void *context, struct trial *trial, const struct apiserver_request *request,
                        struct http_answer *answer)
{
	(void)context, (void)trial;
	if (strstr(request->path, "/namespaces/shop/") || str_equal(request->path, "/api/v1/secrets"))
		live_answer_text(answer, 403, "{\"kind\":\"Status\",\"reason\":\"Forbidden\",\"message\":\"no\"}");
}

Test(declared, a_closed_namespace_blocks_neither_the_servers_nor_a_removal)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	const struct trial_options hooks = { .on_request = forbid_shop };
	_cleanup_trial_ struct trial scaled = stage_advance(&stage, "deploy --replicas 3", hooks);
	_cleanup_trial_ struct trial removed = stage_advance(&stage, "deploy --yes --values DIR/empty.yaml", hooks);

	cli_assert_says(&scaled.result, "the servers are deployed, but the declared clients are not");
	cr_expect(json_get(stage.live->objects, LIVE_CORE "pods/consul-2"));
	cli_assert_says(&removed.result, "secret/consul-app-web may remain in namespace shop");
	cr_expect_null(restore_find_token(stage.live, "app web"));
	restore_expect(&stage, "diff --values DIR/empty.yaml", 0, "no object would change");
}

Test(declared, a_shorter_lifetime_revokes_the_lasting_token)
{
	_cleanup_stage_ struct stage stage = stage_named("declared-new");
	_cleanup_free_ char *lasting = NULL;

	stage_write(&stage, "own.yaml", "clients: {tokens: [{name: ci, read: [a/]}]}");
	stage_run(&stage, "deploy" OWN);
	lasting = secret_of(&stage, "token ci");
	stage_write(&stage, "own.yaml", "clients: {tokens: [{name: ci, read: [a/], expires: 8h}]}");
	restore_expect(&stage, "deploy" OWN, FAILS, "Consul cannot change its expiry");
	restore_expect(&stage, "deploy --yes" OWN, 0, "client token ci");
	cr_expect_null(json_find(json_get(stage.live->data, "tokens"), "SecretID", lasting));
	cr_expect_str_eq(json_string_at(restore_find_token(stage.live, "token ci"), "ExpirationTTL"), "28800s");
}

Test(declared, bad_input_changes_nothing)
{
	static const struct {
		const char *file;
		int code;
		const char *text;
	} rows[] = {
		{ "", FAILS, "would revoke all declared clients" },
		{ "clients: {apps: [{name: Web}]}", FAILS, "clients.apps[0]: the name \"Web\" is invalid" },
		{ "clients: {apps: [{name: consul}]}", FAILS, "reserved" },
		{ "clients: {apps: [{name: a}, {name: a, namespace: consul}]}", FAILS, "is listed twice" },
		{ "clients: {apps: [{name: a_b}, {name: a-b}]}", FAILS, "would have the same Secret" },
		{ "clients: {apps: [{name: a, namespace: a.b}]}", FAILS, "must be the name of a namespace" },
		{ "clients: {apps: [{name: a, namespace: gone}]}", FAILS, "kubectl create namespace gone" },
		{ "clients: {apps: [{name: a, read: web/}]}", FAILS, "must be a list" },
		{ "clients: {apps: [{name: a, reads: [web/]}]}", FAILS, "did you mean \"read\"" },
		{ "clients: {apps: [{name: a, read: [/web]}]}", FAILS, "without a leading /" },
		{ "clients: {apps: [{name: a, write: [\"\"]}]}", FAILS, "must be a key prefix" },
		{ "clients: {apps: [{name: a, readOnly: true, lock: [a/]}]}", FAILS, "readOnly cannot be combined" },
		{ "clients: {apps: [{name: a, policies: [missing]}]}", FAILS, "no ACL policy named missing" },
		{ "clients: {tokens: [{name: a}]}", FAILS, "a token needs" },
		{ "clients: {tokens: [{name: a, read: [a/], expires: 5s}]}", FAILS, "at least 1m" },
		{ "clients: {agents: 3}", FAILS, "must be true, false or an object" },
		{ "{metrics: false, clients: {prometheus: true}}", FAILS, "needs \"metrics: true\"" },
	};
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	_cleanup_json_ cJSON *acls = restore_copy_acls(stage.live);

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		stage_write(&stage, "own.yaml", row->file);
		restore_expect(&stage, "deploy --yes" OWN, row->code, row->text);
	}
	restore_expect_acls(stage.live, acls);
}

Test(declared, a_damaged_declaration_revokes_nothing)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	json_set(json_member(json_member(stage.live->objects, RECORD), "data"), "declared", json_string("{"));
	restore_expect(&stage, "deploy --yes", FAILS, "is damaged");
	restore_expect(&stage, "deploy --yes" REDUCED, 0, "not checked: which clients were declared before");
	cr_expect(restore_find_token(stage.live, "app worker"));
}

static void deny_tokens(void *context, struct trial *trial, const struct apiserver_request *request,
                        struct http_answer *answer)
{
	(void)context, (void)trial;
	if (restore_is_request(request, "GET", "/v1/acl/tokens"))
		live_answer_text(answer, 403, "Permission denied");
}

Test(declared, diff_does_not_call_unread_access_unchanged)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);
	const struct trial_options denies = { .on_request = deny_tokens };
	_cleanup_trial_ struct trial same = restore_try(&stage, "diff" FIRST, denies, CANNOT_COMPARE);
	_cleanup_trial_ struct trial reduced = restore_try(&stage, "diff" REDUCED, denies, DIFFERS);

	cli_assert_says(&same.result, "cannot compare the access");
	cli_assert_says(&reduced.result, "- write access to shop/");
}

Test(declared, with_gitops_secrets_only_applies_the_access)
{
	_cleanup_stage_ struct stage stage = stage_named(STAGE);

	restore_expect(&stage, "deploy --secrets=only --dry-run" REDUCED, 0, "- write access to shop/");
	restore_expect(&stage, "deploy --secrets=only" REDUCED, FAILS, "--yes");
	cr_expect(has_link(&stage, "app web", "write"));
	restore_expect(&stage, "deploy --secrets=only --yes" REDUCED, 0, "declared clients configured");
	cr_expect(!has_link(&stage, "app web", "write") && !restore_find_token(stage.live, "app worker"));
}

struct killer {
	int left;
};

static void kill_at_write(void *context, struct trial *trial, const struct apiserver_request *request,
                          struct http_answer *answer)
{
	struct killer *killer = context;
	const bool is_of_clients = request->pod || str_has_any(request->path, WORDS("-clients", "-app-", "-agent"));

	if (str_equal(request->method, "GET") || !is_of_clients || strstr(request->query, "dryRun") ||
	    killer->left-- != 0)
		return;
	run_signal(trial->running, SIGKILL);
	answer->status = 200;
	answer->fault = FAULT_SILENCE;
}

/* The Lease of a killed run would have to expire first. */
static void expect_continued_after_each_kill(const char *name, const char *values)
{
	_cleanup_free_ char *deploy = xasprintf("deploy --yes --values DIR/%s", values);
	_cleanup_free_ char *diff = xasprintf("diff --values DIR/%s", values);
	_cleanup_stage_ struct stage stage = stage_named(name);
	_cleanup_live_ struct live *start = live_copy(stage.live);

	for (int writes = 0;; writes++) {
		struct killer killer = { writes };
		const struct trial_options hooks = { .on_request = kill_at_write, .context = &killer };
		_cleanup_trial_ struct trial killed = stage_advance(&stage, deploy, hooks);

		if (killer.left >= 0) {
			cr_expect_gt(writes, 3);
			return;
		}
		json_set(stage.live->objects,
		         "/apis/coordination.k8s.io/v1/namespaces/consul/leases/consul-kubectl-consul", NULL);
		restore_expect(&stage, deploy, 0, "HEALTHY");
		restore_expect(&stage, diff, 0, "no object would change");
		cr_expect_eq(restore_find_token(stage.live, "app worker") != NULL, !str_equal(values, "empty.yaml"));
		cr_expect_eq(has_link(&stage, "Anonymous", "dns"), !str_equal(values, "empty.yaml"));
		live_free(stage.live);
		stage.live = live_copy(start);
	}
}

Test(declared, a_killed_first_run_is_continued)
{
	expect_continued_after_each_kill("declared-new", "first.yaml");
}

Test(declared, a_killed_removal_is_continued)
{
	expect_continued_after_each_kill(STAGE, "empty.yaml");
}

Test(declared, a_killed_restart_of_the_agents_is_continued)
{
	expect_continued_after_each_kill(STAGE, "port.yaml");
}

/* --------------------------------------------------------------------------------------- the command line */

Test(declared, options_state_the_whole_access_and_the_printed_command_adds_instead)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	_cleanup_trial_ struct trial refused = { 0 };
	_cleanup_free_ char *command = NULL;

	stage_run(&stage, "client token ci --write-prefix a/");
	refused = restore_try(&stage, "client token ci --read-prefix b/", NO_HOOKS, FAILS);
	cli_assert_says(&refused.result, "loses write access to a/");
	command = restore_printed_command(&refused, "add to it instead");
	stage_run(&stage, command);
	cr_expect(has_link(&stage, "token ci", "write-a") && has_link(&stage, "token ci", "read-b"));
	stage_run(&stage, "client token ci --read-prefix b/ --yes");
	cr_expect(!has_link(&stage, "token ci", "write-a") && has_link(&stage, "token ci", "read-b"));
}

Test(declared, only_a_real_loss_needs_confirmation)
{
	static const struct {
		const char *options, *keys, *loss;
	} rows[] = {
		{ "--read-prefix a/", "read: [a/]", NULL },
		{ "--write-prefix a/", "write: [a/]", NULL },
		{ "--write-prefix a/ --read-prefix a/b/", "write: [a/], read: [a/b/]", "write access to a/b/" },
		{ "--key-prefix a/ --read-prefix a/b/", "lock: [a/], read: [a/b/]", NULL },
		{ "--write-prefix a/ --read-prefix a/b/", "write: [a/], read: [a/b/]", "locks and write access to a/" },
	};
	_cleanup_stage_ struct stage stage = stage_named("declared-new");

	ARRAY_FOR_EACH (row, rows, ARRAY_SIZE(rows)) {
		_cleanup_free_ char *file = xasprintf("clients: {tokens: [{name: ci, %s}]}", row->keys);
		_cleanup_free_ char *command = xasprintf("client app own %s", row->options);
		_cleanup_free_ char *confirmed = xasprintf("%s --yes", command);

		stage_write(&stage, "own.yaml", file);
		restore_expect(&stage, "deploy" OWN, row->loss ? FAILS : 0, row->loss ? row->loss : "HEALTHY");
		restore_expect(&stage, command, row->loss ? FAILS : 0, row->loss ? row->loss : "ACL");
		stage_run(&stage, "deploy --yes" OWN);
		stage_run(&stage, confirmed);
	}
}

Test(declared, a_rerun_without_options_neither_removes_nor_records_a_manual_policy)
{
	_cleanup_stage_ struct stage stage = stage_named("token");

	stage_run(&stage, "client token ci --read-prefix a/");
	attach(&stage, "token ci", "Policies", MANAGEMENT);
	stage_run(&stage, "client token ci");
	cr_expect(has_link(&stage, "token ci", "global-management"));
	restore_delete_token(stage.live, "token ci");
	stage_run(&stage, "client token ci");
	cr_expect(has_link(&stage, "token ci", "read-a") && !has_link(&stage, "token ci", "global-management"));
}

Test(declared, a_restore_of_the_acls_does_not_bring_a_withdrawn_permission_back)
{
	for (int loses_data = 0; loses_data < 2; loses_data++) {
		_cleanup_stage_ struct stage stage = stage_named("token");

		stage_run(&stage, "client token ci --write-prefix a/ --read-prefix b/");
		restore_write_snapshot(&stage, "old.snap", NULL, 0);
		stage_run(&stage, "client token ci --read-prefix b/ --yes");
		if (loses_data)
			live_lose_data(stage.live);
		stage_run(&stage, RESTORE " --restore-acls --yes");
		cr_expect(has_link(&stage, "token ci", "read-b") && !has_link(&stage, "token ci", "write-a"));
	}
}

static void revoke_before_write(void *context, struct trial *trial, const struct apiserver_request *request,
                                struct http_answer *answer)
{
	(void)context, (void)answer;
	if (restore_is_request(request, "PUT", "/v1/acl/policy"))
		restore_delete_token(trial->live, "token ci");
}

Test(declared, a_grant_does_not_recreate_a_token_that_was_just_revoked)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	const struct trial_options hooks = { .on_request = revoke_before_write };
	_cleanup_trial_ struct trial trial = { 0 };

	stage_run(&stage, "client token ci --read-prefix a/");
	trial = restore_try(&stage, "client token ci --read-prefix a/ --read-prefix b/", hooks, FAILS);
	cr_expect_null(restore_find_token(stage.live, "token ci"), "%s", trial.result.output);
}
