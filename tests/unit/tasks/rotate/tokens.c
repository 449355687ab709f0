/* The plan and the steps of `rotate tokens`. tests/sim/tokens.h runs them under faults. */
#include <criterion/criterion.h>

#include "unit/consul/sample.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "tasks/rotate/token_plan.h"
#include "util/base64.h"
#include "util/clock.h"

#define APP "app.web.shop"
#define CI  "token.ci"

TestSuite(token_rotation, .timeout = 300);

struct scene {
	struct cluster_state state;
	cJSON *data, *tokens, *secrets;
	struct strv only, policies;
	enum tristate pause;
	const char *caller;

	struct token_facts facts;
	struct holders holders;
	struct token_rotation_plan plan;
	struct token_progress progress;
	struct token_step step;
	struct err err;
};

static void scene_release(struct scene *scene)
{
	token_step_release(&scene->step);
	strv_release(&scene->progress.proven);
	token_rotation_plan_release(&scene->plan);
	holders_release(&scene->holders);
	token_facts_release(&scene->facts);
	cluster_state_release(&scene->state);
	cJSON_Delete(scene->data);
	cJSON_Delete(scene->tokens);
	cJSON_Delete(scene->secrets);
	strv_release(&scene->only);
	strv_release(&scene->policies);
	err_release(&scene->err);
}
#define _cleanup_scene_ _cleanup_(scene_release)

/* The token's secret is "secret-ACCESSOR". */
static cJSON *add_token(struct scene *scene, const char *accessor, const char *description, const char *policy)
{
	const char *id = str_equal(policy, "global-management") ? ACL_MANAGEMENT_POLICY : policy;
	cJSON *token =
	    json_object("AccessorID", json_string(accessor), "SecretID", json_stringf("secret-%s", accessor),
	                "Description", json_string(description), "Policies",
	                json_array(json_object("ID", json_string(id), "Name", json_string(policy), NULL)), NULL);

	cJSON_AddItemToArray(scene->tokens, token);
	strv_add_once(&scene->policies, policy);
	return token;
}

/* Takes ownership of `metadata`. */
static void add_secret(struct scene *scene, const char *name, cJSON *metadata, const char *key, const char *token)
{
	_cleanup_free_ char *encoded = base64_encode(token, strlen(token));

	json_set(scene->secrets, name,
	         json_object("metadata", metadata, "data", json_object(key, json_string(encoded), NULL), NULL));
}

static void store_management(struct scene *scene, const char *token)
{
	add_secret(scene, "consul-acl-bootstrap", manifest_metadata_of("consul", "consul", "-acl-bootstrap"), "token",
	           token);
}

static void store_app(struct scene *scene, const char *token)
{
	cJSON *labels = json_object(CLIENT_LABEL_CLUSTER, json_string("consul"), CLIENT_LABEL_CLUSTER_NAMESPACE,
	                            json_string(scene->state.namespace_name), NULL);

	add_secret(scene, "consul-app-web",
	           json_object("labels", labels, "annotations",
	                       json_object(CLIENT_ANNOTATION_NAME, json_string("web"), NULL), NULL),
	           "CONSUL_HTTP_TOKEN", token);
}

/* The client's options are --policy shop. */
static cJSON *add_client(struct scene *scene, const char *key, const char *accessor, const char *state)
{
	_cleanup_free_ char *description = client_key_description(key);

	json_set(scene->data, key, json_string("{\"policy\":[\"shop\"]}"));
	json_set(scene->data, accessor, json_stringf("{\"client\":\"%s\",\"state\":\"%s\"}", key, state));
	return add_token(scene, accessor, description, "shop");
}

/* The scene has a management token, and rotates the holders in `only`. */
static void scene_init(struct scene *scene, const char *only)
{
	*scene = (struct scene){ .data = cJSON_CreateObject(),
		                 .tokens = cJSON_CreateArray(),
		                 .secrets = cJSON_CreateObject() };
	sample_init(&scene->state, 3);
	replace_string(&scene->state.set.managed_by, xstrdup(MANIFEST_MANAGED_BY));
	strv_add(&scene->state.set.secrets, "consul-acl");
	ARRAY_FOR_EACH (server, scene->state.servers, scene->state.server_count)
		server->view.self.acls_enabled = 1;
	strv_add(&scene->only, only);
	add_token(scene, "admin", "Bootstrap Token (Global Management)", "global-management");
	store_management(scene, "secret-admin");
}

static void read_scene(struct scene *scene)
{
	const struct token_scope scope = { &scene->state, &scene->plan.intent.goal };
	struct token_facts *facts = &scene->facts;

	token_facts_release(facts);
	facts->record = (struct token_record){ .data = cJSON_Duplicate(scene->data, true),
		                               .tokens = cJSON_Duplicate(scene->tokens, true),
		                               .now_s = SAMPLE_NOW };
	token_record_compare(&facts->record);
	retired_secrets_decode(scene->data, &facts->retired);
	JSON_FOR_EACH (token, scene->tokens)
		acl_set_add_listed(&facts->acls, ACL_KIND_TOKEN, token);
	ARRAY_FOR_EACH (name, scene->policies.items, scene->policies.count) {
		_cleanup_json_ cJSON *policy = json_object("ID", json_string(*name), "Name", json_string(*name), NULL);

		acl_set_add_listed(&facts->acls, ACL_KIND_POLICY, policy);
	}
	acl_set_sort(&facts->acls);
	holders_list(&scope, facts, &scene->holders);
	ARRAY_FOR_EACH (holder, scene->holders.items, scene->holders.count)
		holder->secret =
		    holder->secret_name ? cJSON_Duplicate(json_get(scene->secrets, holder->secret_name), true) : NULL;
	holders_compare(&scope, facts, &scene->holders);
}

static int plan(struct scene *scene)
{
	const struct token_rotation_request request = { &scene->only, scene->pause, scene->caller, false };

	token_rotation_plan_release(&scene->plan);
	if (token_rotation_begin(&request, &scene->state, "id", &scene->plan, &scene->err) < 0)
		return -1;
	read_scene(scene);
	return token_rotation_plan(&request, &scene->state, &scene->facts, &scene->holders, &scene->plan, &scene->err);
}

static void perform_for(struct scene *scene, const struct holder *holder)
{
	const char *secret = json_string_at(holder->created, "SecretID");
	cJSON *token;

	if (scene->step.kind == TOKEN_STEP_WRITE) {
		token = holder_request(holder);
		json_set(token, "SecretID", json_stringf("new-%s", holder->key));
		cJSON_AddItemToArray(scene->tokens, token);
	} else if (scene->step.kind == TOKEN_STEP_PROVE) {
		strv_add(&scene->progress.proven, holder->accessor);
		strv_sort(&scene->progress.proven);
	} else if (scene->step.kind == TOKEN_STEP_STORE) {
		(holder->own == OWN_MANAGEMENT ? store_management : store_app)(scene, secret);
	}
	for (size_t i = 0; scene->step.kind == TOKEN_STEP_REVOKE && i < holder->old_count; i++)
		cJSON_ArrayForEach (token, scene->tokens)
			if (json_equal(token, holder->old[i])) {
				cJSON_Delete(cJSON_DetachItemViaPointer(scene->tokens, token));
				break;
			}
}

/* Performs all steps, and returns them as a new string. */
static char *run_steps(struct scene *scene)
{
	static const char *const names[] = { "record", "write", "prove", "store", "servers", "agents", "revoke" };
	_cleanup_strv_ struct strv words = STRV_INIT;

	for (int round = 0; round < 30; round++) {
		read_scene(scene);
		token_rotation_next(&scene->plan, &scene->progress, &scene->facts, &scene->holders, &scene->step);
		if (scene->step.kind == TOKEN_STEP_DONE)
			break;
		if (scene->step.kind == TOKEN_STEP_RECORD) {
			strv_add(&words, "record");
			cJSON_Delete(scene->data);
			scene->data = TAKE(scene->step.data);
		}
		for (size_t i = 0; i < scene->step.count; i++) {
			strv_addf(&words, "%s %s", names[scene->step.kind], scene->step.holders[i]->key);
			perform_for(scene, scene->step.holders[i]);
		}
	}
	return strv_join(&words, ", ", ", ");
}

static void expect_steps(struct scene *scene, const char *expected)
{
	_cleanup_free_ char *steps = NULL;

	cr_assert_eq(plan(scene), 0, "%s", scene->err.message);
	steps = run_steps(scene);
	cr_expect_str_eq(steps, expected);
}

static bool is_valid(const struct scene *scene, const char *accessor)
{
	return json_find(scene->tokens, "AccessorID", accessor) != NULL;
}

static bool is_revoked(const struct scene *scene, const char *accessor)
{
	return strstr(json_string_or(scene->data, accessor, ""), "\"revoked\"") != NULL;
}

/* -------------------------------------------------------------------------------------------------- steps */

Test(token_rotation, revokes_the_management_token_before_it_creates_other_tokens)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "management,app");
	add_client(&scene, APP, "web", "current");
	store_app(&scene, "secret-web");
	scene.pause = TRISTATE_NO;
	expect_steps(&scene,
	             "record, write own.management, prove own.management, store own.management, record, "
	             "revoke own.management, write " APP ", record, prove " APP ", store " APP ", record, revoke " APP);
	cr_expect(is_revoked(&scene, "admin") && is_revoked(&scene, "web"));
	cr_expect_eq(retired_secrets_find(&scene.facts.retired, "secret-admin"), OWN_MANAGEMENT);
}

Test(token_rotation, pauses_by_default_before_it_revokes_a_clients_token)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	add_client(&scene, CI, "ci", "current");
	expect_steps(&scene, "record, write " CI ", record, prove " CI ", record");
	cr_expect(scene.plan.promises.pauses_unasked);
	cr_expect(is_valid(&scene, "ci") && !is_revoked(&scene, "ci"));

	scene.plan.intent.phase = UNFINISHED_PAUSED;
	scene.plan.intent.goal.paused_at = SAMPLE_NOW;
	scene.state.unfinished.of[UNFINISHED_TOKEN_ROTATION] = scene.plan.intent;
	expect_steps(&scene, "record, revoke " CI);
	cr_expect(scene.plan.follows_pause && !scene.plan.pauses);
}

Test(token_rotation, revokes_a_persons_management_token_without_a_pause_and_asks_first)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	cJSON_AddItemToArray(
	    json_member(add_client(&scene, CI, "ci", "current"), "Policies"),
	    json_object("ID", json_string(ACL_MANAGEMENT_POLICY), "Name", json_string("global-management"), NULL));
	scene.pause = TRISTATE_YES;
	expect_steps(&scene, "record, write " CI ", record, prove " CI ", record, revoke " CI);
	cr_expect(promises_have(&scene.plan.promises, RISK_DELETES, CI));
	cr_expect_not(grants_is_attached(json_find(scene.tokens, "SecretID", "new-" CI), "global-management"));
}

Test(token_rotation, revokes_lost_tokens_and_those_that_a_restore_has_copied)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	add_client(&scene, CI, "ci", "current");
	add_client(&scene, CI, "other", "copied");
	json_set(scene.data, "lost", json_string("{\"client\":\"" CI "\",\"state\":\"former\"}"));
	scene.pause = TRISTATE_NO;
	expect_steps(&scene, "record, write " CI ", record, prove " CI ", record, revoke " CI);
	cr_expect(is_revoked(&scene, "lost"));
	cr_expect(!is_valid(&scene, "other") && is_revoked(&scene, "other"));
}

Test(token_rotation, leaves_the_token_of_another_installation_if_datacenters_share_their_acls)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	replace_string(&scene.state.set.managed_by, xstrdup("Helm"));
	scene.state.servers[0].view.self.datacenters = 2;
	add_client(&scene, CI, "ci", "current");
	add_client(&scene, CI, "other", "copied");
	scene.pause = TRISTATE_NO;
	expect_steps(&scene, "record, write " CI ", record, prove " CI ", record, revoke " CI);
	cr_expect(is_valid(&scene, "other") && !is_revoked(&scene, "other"));
}

Test(token_rotation, keeps_the_expiry_and_does_not_replace_a_token_that_is_about_to_expire)
{
	_cleanup_free_ char *later = clock_format_rfc3339(SAMPLE_NOW + 3600),
	                    *soon = clock_format_rfc3339(SAMPLE_NOW + 30);
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	json_set(add_client(&scene, CI, "ci", "current"), "ExpirationTime", json_string(later));
	json_set(add_client(&scene, "token.old", "old", "current"), "ExpirationTime", json_string(soon));
	scene.pause = TRISTATE_NO;
	cr_assert_eq(plan(&scene), 0);
	free(run_steps(&scene));
	cr_expect_str_eq(json_string_at(json_find(scene.tokens, "SecretID", "new-" CI), "ExpirationTime"), later);
	cr_expect(!is_valid(&scene, "old") && !json_find(scene.tokens, "SecretID", "new-token.old"));
}

Test(token_rotation, writes_no_token_to_a_secret_that_is_not_the_clients)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "app");
	add_client(&scene, APP, "web", "current");
	add_secret(&scene, "consul-app-web", cJSON_CreateObject(), "CONSUL_HTTP_TOKEN", "secret-web");
	scene.pause = TRISTATE_NO;
	expect_steps(&scene, "record, revoke " APP);
	cr_expect(promises_have(&scene.plan.promises, RISK_DELETES, APP));
}

/* --------------------------------------------------------------------------------------------------- plan */

Test(token_rotation, without_recorded_options_only_the_plugins_own_policies_are_kept)
{
	_cleanup_scene_ struct scene scene;
	cJSON *token;

	scene_init(&scene, "token");
	token = add_token(&scene, "ci", "token ci" CLIENT_DESCRIPTION_END, "kubectl-consul-read-shop_-00000000");
	cJSON_AddItemToArray(json_member(token, "Policies"),
	                     json_object("Name", json_string("kubectl-consul-snapshot"), NULL));
	cr_assert_eq(plan(&scene), 0);
	cr_assert_eq(scene.holders.items->links.names.count, 1);
	cr_expect_str_eq(scene.holders.items->links.names.items[0], "policy kubectl-consul-read-shop_-00000000");
	cr_expect(promises_have(&scene.plan.promises, RISK_DELETES, CI));
}

Test(token_rotation, refuses_if_a_recorded_policy_is_missing)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	add_client(&scene, CI, "ci", "current");
	json_set(scene.data, CI, json_string("{\"policy\":[\"shop\",\"deny-secrets\"]}"));
	cr_assert_eq(plan(&scene), -1);
	cr_expect_eq(scene.err.kind, ERR_REFUSED);
	cr_expect(strstr(scene.err.message, "deny-secrets"), "%s", scene.err.message);
}

Test(token_rotation, refuses_to_revoke_its_own_token_unless_it_gets_a_new_management_token)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	add_client(&scene, CI, "ci", "current");
	scene.caller = "secret-ci";
	cr_expect_eq(plan(&scene), -1);
	err_release(&scene.err);
	strv_add(&scene.only, "management");
	cr_expect_eq(plan(&scene), 0);
}

Test(token_rotation, on_the_chart_only_the_clients_are_rotated)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "management");
	replace_string(&scene.state.set.managed_by, xstrdup("Helm"));
	scene.state.owner.is_chart = true;
	scene.state.servers[0].view.self.datacenters = 2;
	scene.state.owner.token_secret = xstrdup("consul-bootstrap-acl-token");
	add_client(&scene, CI, "ci", "current");
	add_token(&scene, "server", "Server Token for 10.0.0.10", "agent-token");
	add_token(&scene, "backup-of-dc2", own_token_kinds[OWN_SNAPSHOT].description, "kubectl-consul-snapshot");
	cr_expect_eq(plan(&scene), -1);
	err_release(&scene.err);
	strv_release(&scene.only);
	cr_assert_eq(plan(&scene), 0);
	cr_assert_eq(scene.holders.count, 1);
	cr_expect_str_eq(scene.holders.items->key, CI);
	token_rotation_list_chart(&scene.state, &scene.facts, &lines);
	cr_expect_str_eq(lines.items[0], "the management token in secret/consul-bootstrap-acl-token");
	cr_expect(strstr(lines.items[1], "(1 with"), "%s", lines.items[1]);
}

Test(token_rotation, a_wider_rotation_starts_over_and_another_selection_is_refused)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "management");
	scene.state.unfinished.of[UNFINISHED_TOKEN_ROTATION] =
	    (struct unfinished_change){ .kind = UNFINISHED_TOKEN_ROTATION,
		                        .phase = UNFINISHED_STARTED,
		                        .goal = { .id = "earlier", .only = "app" } };
	cr_assert_eq(plan(&scene), -1);
	cr_expect(strstr(scene.err.hint, "rotate tokens --only app"), "%s", scene.err.hint);
	err_release(&scene.err);
	cr_assert_eq(token_rotation_begin(&(struct token_rotation_request){ .only = &(struct strv)STRV_INIT },
	                                  &scene.state, "new", &scene.plan, &scene.err),
	             0);
	cr_expect_str_eq(scene.plan.intent.goal.id, "new");
}

Test(token_rotation, finishes_with_more_clients_than_the_record_keeps_revocations)
{
	_cleanup_scene_ struct scene scene;

	scene_init(&scene, "token");
	for (int i = 0; i < TOKEN_RECORD_FORMER_MAX + 5; i++) {
		_cleanup_free_ char *key = xasprintf("token.user-%d", i), *accessor = xasprintf("old-%d", i);

		add_client(&scene, key, accessor, "current");
	}
	scene.pause = TRISTATE_NO;
	cr_assert_eq(plan(&scene), 0);
	cr_expect(strstr(scene.plan.warnings.items[0], "only 1000 of the 1005"));
	free(run_steps(&scene));
	cr_expect_eq(scene.step.kind, TOKEN_STEP_DONE);
	cr_expect_eq(cJSON_GetArraySize(scene.tokens), 1 + TOKEN_RECORD_FORMER_MAX + 5);
	JSON_FOR_EACH (token, scene.tokens)
		cr_assert_not(str_starts_with(json_string_at(token, "AccessorID"), "old-"));
}

Test(token_rotation, only_has_one_form_for_each_selection)
{
	_cleanup_strv_ struct strv values = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct unfinished_goal goal = { 0 };

	strv_add(&values, "probe,agents");
	strv_add(&values, "app/web.shop,agent");
	cr_assert_eq(token_scope_parse(&values, &goal, &err), 0);
	cr_expect_str_eq(goal.only, "agent,app/web.shop,probe");
	cr_expect(token_scope_item_selects("app/web", APP) && token_scope_item_selects("clients", APP));
	cr_expect(!token_scope_item_selects("app/web.test", APP) && !token_scope_item_selects("clients", "own.agent"));
	strv_add(&values, "probe/x");
	cr_expect_eq(token_scope_parse(&values, &goal, &err), -1);
	cr_expect_eq(err.kind, ERR_USAGE);
}

Test(token_rotation, the_record_keeps_the_newest_retired_secrets)
{
	_cleanup_(retired_secrets_release) struct retired_secrets retired = { 0 };
	_cleanup_json_ cJSON *data = cJSON_CreateObject();

	for (int i = 0; i <= RETIRED_SECRETS_MAX; i++) {
		_cleanup_free_ char *secret = xasprintf("secret-%d", i);

		retired_secrets_add(&retired, OWN_PROBE, secret);
	}
	retired_secrets_encode(&retired, data);
	cr_expect_not(strstr(json_string_at(data, TOKEN_RECORD_RETIRED), "secret-"));
	retired_secrets_decode(data, &retired);
	cr_expect_not(retired_secrets_have(&retired, "secret-0"));
	cr_expect(retired_secrets_have(&retired, "secret-1") && retired_secrets_have(&retired, "secret-1000"));
}
