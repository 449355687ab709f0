/* `client list` and `health --deep` on access that differs from the record, and on many clients. */
#include "restore_stage.h"

#include "consul/model/acl_summary.h"
#include "consul/model/tokens/client_key.h"
#include "consul/model/tokens/grants.h"

#define RECORD     LIVE_CORE "configmaps/consul-clients"
#define MANAGEMENT "{\"ID\":\"" ACL_MANAGEMENT_POLICY "\",\"Name\":\"global-management\"}"

/* Returns the list as JSON, after checking it against the schema. */
static cJSON *list_clients(struct stage *stage)
{
	_cleanup_trial_ struct trial trial = restore_try(stage, "client list -o json", NO_HOOKS, 0);

	cli_validate(trial.result.output, "json", RUN_ARGV("src/tasks/clients/clients.schema.json"));
	return cJSON_Parse(trial.result.output);
}

static void expect_json(const cJSON *json, const char *path, const char *expected)
{
	_cleanup_free_ char *text = json_at(json, path) ? json_text(json_at(json, path)) : xstrdup("absent");

	cr_expect_str_eq(text, expected, "%s is %s", path, text);
}

static const cJSON *item_named(const cJSON *list, const char *name)
{
	return json_find(json_get(list, "items"), "name", name);
}

static cJSON *token_of(struct stage *stage, const char *description)
{
	return json_member(json_member(stage->live->data, "tokens"),
	                   json_string_at(restore_find_token(stage->live, description), "AccessorID"));
}

static void attach(cJSON *token, const char *member, const char *link)
{
	if (!cJSON_IsArray(json_get(token, member)))
		json_set(token, member, cJSON_CreateArray());
	cJSON_AddItemToArray(json_member(token, member), cJSON_Parse(link));
}

static void edit_policy(struct stage *stage, const char *name)
{
	json_set(json_member(json_member(stage->live->data, "policies"), name), "Rules",
	         json_string("key_prefix \"\" { policy = \"write\" }"));
}

Test(client_list, has_typed_permissions_and_marks_those_that_differ_from_the_record)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	_cleanup_json_ cJSON *before = NULL, *after = NULL;

	stage_run(&stage, "client app web --to-namespace shop --read-prefix a/ --write-prefix b/ --key-prefix c/");
	stage_run(&stage, "client token audit --read-only");
	stage_run(&stage, "client token ci --read-prefix d/");
	before = list_clients(&stage);
	JSON_FOR_EACH (item, json_get(before, "items"))
		expect_json(item, "status", "\"ok\"");
	expect_json(item_named(before, "web"), "access.read", "[\"a/\"]");
	expect_json(item_named(before, "web"), "access.write", "[\"b/\"]");
	expect_json(item_named(before, "web"), "access.lock", "[\"c/\"]");
	expect_json(item_named(before, "web"), "access.serviceIdentities", "[\"web\"]");
	expect_json(item_named(before, "audit"), "access.readOnly", "true");
	expect_json(before, "anonymous.canWrite", "false");

	attach(token_of(&stage, "app web"), "ServiceIdentities", "{\"ServiceName\":\"bank\"}");
	edit_policy(&stage, GRANTS_READ_ONLY_POLICY);
	edit_policy(&stage, json_string_at(json_first(json_get(token_of(&stage, "token ci"), "Policies")), "Name"));
	edit_policy(&stage, "kubectl-consul-snapshot");
	attach(token_of(&stage, "Anonymous"), "Policies", MANAGEMENT);
	after = list_clients(&stage);
	expect_json(item_named(after, "web"), "status", "\"extra-permissions\"");
	expect_json(item_named(after, "web"), "access.unrecorded",
	            "[{\"type\":\"service-identity\",\"name\":\"bank\"}]");
	expect_json(item_named(after, "audit"), "access.editedPolicies", "[\"" GRANTS_READ_ONLY_POLICY "\"]");
	expect_json(item_named(after, "audit"), "access.readOnly", "false");
	expect_json(item_named(after, "ci"), "status", "\"policy-edited\"");
	expect_json(item_named(after, "ci"), "access.read", "[]");
	expect_json(json_find(json_get(after, "items"), "kind", "snapshot"), "status", "\"policy-edited\"");
	expect_json(after, "anonymous.canWrite", "true");
	expect_json(after, "anonymous.access.policies", "[\"global-management\"]");
}

Test(client_list, identifies_the_management_token_by_its_secret)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	_cleanup_free_ char *secret = live_secret(stage.live, "consul-acl-bootstrap", "token");
	cJSON *tokens = json_member(stage.live->data, "tokens");
	cJSON *in_use = json_member(tokens, json_string_at(json_find(tokens, "SecretID", secret), "AccessorID"));
	_cleanup_json_ cJSON *list = NULL;

	json_set(in_use, "Description", json_string("Bootstrap Token (Global Management)"));
	restore_add_token(stage.live, 1, "management token" CLIENT_DESCRIPTION_END, NULL);
	list = list_clients(&stage);
	expect_json(list, "otherTokens", "1");
	expect_json(json_first(json_get(list, "others")), "description",
	            "\"management token" CLIENT_DESCRIPTION_END "\"");
}

Test(client_list, drops_no_word_on_a_narrow_terminal)
{
	static const char *const words[] = { "services", "nodes", "snapshots", "anonymous",
		                             "a/prefix/that/is/longer/than/the/column/" };
	_cleanup_stage_ struct stage stage = stage_named("token");

	stage_run(&stage, "client app a-rather-long-service-name --to-namespace shop --read-only --read-prefix "
	                  "a/prefix/that/is/longer/than/the/column/");
	for (unsigned short columns = 40; columns <= 120; columns += 40) {
		_cleanup_trial_ struct trial trial = restore_try(
		    &stage, "client list", (struct trial_options){ .is_on_terminal = true, .columns = columns }, 0);
		const char *screen = trial.result.output;

		cr_expect(!strstr(screen, "…") && !strstr(screen, "..."), "%s", screen);
		ARRAY_FOR_EACH (word, words, ARRAY_SIZE(words))
			cr_expect(strstr(screen, *word), "%s: %s", *word, screen);
	}
}

Test(client_list, an_older_record_does_not_grant_the_earlier_permissions_again)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	_cleanup_json_ cJSON *outdated = NULL, *repaired = NULL;
	_cleanup_free_ char *newer = NULL;
	cJSON *backup;

	stage_run(&stage, "client token ci --write-prefix prod/");
	backup = cJSON_Duplicate(json_get(stage.live->objects, RECORD), true);
	stage_run(&stage, "client token ci --remove");
	stage_run(&stage, "client token ci --read-prefix prod/");
	newer = xstrdup(json_string_at(token_of(&stage, "token ci"), "AccessorID"));
	/* The scripted API server's clock is ahead of Consul's, so the index decides which token is newer. */
	json_set(token_of(&stage, "token ci"), "CreateIndex", live_next_index(stage.live));
	live_put(stage.live, backup);
	outdated = list_clients(&stage);
	expect_json(item_named(outdated, "ci"), "status", "\"record-outdated\"");

	stage_run(&stage, "client token ci");
	repaired = list_clients(&stage);
	expect_json(item_named(repaired, "ci"), "status", "\"ok\"");
	expect_json(item_named(repaired, "ci"), "access.read", "[\"prod/\"]");
	expect_json(item_named(repaired, "ci"), "access.write", "[]");
	cr_expect_not_null(json_get(json_get(stage.live->data, "tokens"), newer));
}

/* Consul hides the secrets from a token that has only acl = "read", so each Secret's token must be looked up. */
static void hide_secrets(void *context, struct trial *trial, const struct apiserver_request *request,
                         struct http_answer *answer)
{
	cJSON *list;

	(void)context;
	if (!restore_is_request(request, "GET", "/v1/acl/tokens"))
		return;
	list = cJSON_CreateArray();
	JSON_FOR_EACH (token, json_get(trial->live->data, "tokens")) {
		cJSON *copy = cJSON_Duplicate(token, true);

		json_set(copy, "SecretID", json_string("<hidden>"));
		cJSON_AddItemToArray(list, copy);
	}
	live_answer_json(answer, 200, list);
}

static void add_applications(struct stage *stage, int first, int end)
{
	for (int i = first; i < end; i++) {
		_cleanup_free_ char *command =
		    xasprintf("client app app-%d --to-namespace shop --read-prefix app-%d/", i, i);

		stage_run(stage, command);
	}
}

static size_t count_tunnels(struct stage *stage, int applications)
{
	_cleanup_trial_ struct trial trial =
	    restore_try(stage, "client list -o json", (struct trial_options){ .on_request = hide_secrets }, 0);
	_cleanup_json_ cJSON *list = cJSON_Parse(trial.result.output);
	int complete = 0;

	JSON_FOR_EACH (item, json_get(list, "items"))
		complete += json_first(json_at(item, "access.read")) && str_equal(json_string_at(item, "status"), "ok");
	cr_expect_eq(complete, applications, "%s", trial.result.output);
	cr_expect_eq(apiserver_count(trial.live->api, "GET", "*/shop/secrets/*"), 0);
	return apiserver_count(trial.live->api, NULL, "*/portforward");
}

Test(client_list, opens_as_many_tunnels_for_many_clients_as_for_few)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	size_t for_few;

	add_applications(&stage, 0, 2);
	for_few = count_tunnels(&stage, 2);
	cr_assert_gt(for_few, 0);
	add_applications(&stage, 2, 40);
	cr_expect_eq(count_tunnels(&stage, 40), for_few);
}
