/* `rotate tokens`, and the repairs that must not bring a revoked secret back, on the stages of sweep/scenarios.c. */
#include "restore_stage.h"

#include <signal.h>
#include <stdio.h>

#include "consul/model/tokens/own_tokens.h"
#include "util/file.h"

#define ALL_CLIENTS "rotate-tokens-only"
#define WITH_AGENTS "rotate-tokens"
#define WITH_APP    "app-remove"
#define APP_SECRET  "/api/v1/namespaces/shop/secrets/consul-app-web"
#define AT_ONCE     "rotate tokens --pause=false"

TestSuite(rotate_tokens, .timeout = 300);

static const cJSON *token_with(const struct live *live, const char *secret)
{
	return json_find(json_get(live->data, "tokens"), "SecretID", secret);
}

static char *own_token(const struct live *live, enum own_token kind)
{
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "secrets/consul%s", own_token_kinds[kind].suffix);

	return own_token_read(kind, json_get(live->objects, path));
}

static char *app_token(const struct live *live)
{
	return own_token_read_key(json_get(live->objects, APP_SECRET), "CONSUL_HTTP_TOKEN");
}

static struct strv copy_secrets(const struct live *live)
{
	struct strv secrets = STRV_INIT;

	JSON_FOR_EACH (token, json_get(live->data, "tokens"))
		if (!str_equal(json_string_at(token, "SecretID"), "anonymous"))
			strv_add(&secrets, json_string_at(token, "SecretID"));
	strv_take(&secrets, own_token(live, OWN_RECOVERY));
	return secrets;
}

static size_t count_valid(const struct live *live, const struct strv *secrets)
{
	const char *recovery = json_string_at(live->runtime, "tokens.consul-0.agent_master");
	size_t count = 0;

	ARRAY_FOR_EACH (secret, secrets->items, secrets->count)
		count += token_with(live, *secret) || str_equal(*secret, recovery);
	return count;
}

/* Asserts that Consul knows the token in each Secret, and the token that the server has loaded. */
static void expect_working(const struct live *live, const char *when)
{
	_cleanup_free_ char *app = app_token(live);

	for (enum own_token kind = 0; kind < OWN_TOKENS; kind++) {
		_cleanup_free_ char *token = own_token(live, kind);

		if (token && kind != OWN_RECOVERY)
			cr_assert(token_with(live, token), "%s: the %s token is invalid", when,
			          own_token_kinds[kind].name);
	}
	cr_assert(!app || token_with(live, app), "%s: the application's token is invalid", when);
	cr_assert(token_with(live, json_string_at(live->runtime, "tokens.consul-0.agent")),
	          "%s: the server's token is invalid", when);
}

static void expect_replaced(const struct live *live, const struct strv *old, const char *when)
{
	_cleanup_strv_ struct strv now = copy_secrets(live);
	_cleanup_free_ char *copy = live_secret(live, "consul-acl-bootstrap", "recovery");

	expect_working(live, when);
	cr_assert_eq(count_valid(live, old), 0, "%s: an old token is valid", when);
	cr_assert_eq(count_valid(live, &now), old->count, "%s: the number of tokens has changed", when);
	cr_assert_str_eq(copy, now.items[now.count - 1], "%s: the recovery tokens differ", when);
	cr_assert_not(json_at(json_get(live->objects, LIVE_SET), "metadata.annotations|kubectl-consul/rotating-tokens"),
	              "%s", when);
}

/* Returns the descriptions and permissions of all tokens, sorted, as a new string. */
static char *describe_tokens(const struct live *live)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	JSON_FOR_EACH (token, json_get(live->data, "tokens"))
		strv_take(&lines,
		          json_text_take(json_array(json_copy_at(token, "Description"), json_copy_at(token, "Policies"),
		                                    json_copy_at(token, "ServiceIdentities"),
		                                    json_copy_at(token, "NodeIdentities"))));
	strv_sort(&lines);
	return strv_join(&lines, "\n", "\n");
}

Test(rotate_tokens, replaces_every_token_with_one_that_has_the_same_permissions)
{
	_cleanup_stage_ struct stage stage = stage_named(ALL_CLIENTS);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);
	_cleanup_free_ char *before = describe_tokens(stage.live), *after = NULL;

	cr_assert_eq(old.count, 12);
	restore_expect(&stage, AT_ONCE, 0, "11 old tokens were revoked, and Consul refuses each of them");
	expect_replaced(stage.live, &old, "afterward");
	after = describe_tokens(stage.live);
	cr_expect_str_eq(after, before);
}

Test(rotate_tokens, a_lockout_does_not_only_finish_a_forgotten_rotation)
{
	_cleanup_stage_ struct stage stage = stage_named(ALL_CLIENTS);
	_cleanup_strv_ struct strv known = STRV_INIT;

	stage_run(&stage, "rotate tokens --pause");
	known = copy_secrets(stage.live);
	stage_run(&stage, "rotate gossip-key tokens --pause");
	restore_expect(&stage, "rotate gossip-key tokens", 0, "the new tokens have existed since");
	cr_expect_eq(count_valid(stage.live, &known), 0);
}

Test(rotate_tokens, the_pause_keeps_only_the_tokens_that_users_must_replace)
{
	_cleanup_stage_ struct stage stage = stage_named(ALL_CLIENTS);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);
	_cleanup_trial_ struct trial paused = restore_try(&stage, "rotate tokens --pause", NO_HOOKS, 0);
	_cleanup_trial_ struct trial health = restore_try(&stage, "health", NO_HOOKS, 0);
	_cleanup_free_ char *hand_out = restore_printed_command(&paused, "give them to their users");
	_cleanup_free_ char *finish = restore_printed_command(&health, "a rotation of the ACL tokens is paused");
	_cleanup_trial_ struct trial printed = stage_advance(&stage, hand_out, NO_HOOKS);
	_cleanup_free_ char *alice = str_trim(printed.result.output, strlen(printed.result.output));

	cr_expect_eq(count_valid(stage.live, &old),
	             5); /* dataplane, Prometheus, alice, the machine and the application */
	cli_assert_says(&paused.result, "kubectl consul client machine db-1");
	cli_assert_says(&paused.result, "has not found their workloads: secret/consul-dataplane in namespace consul");
	restore_expect(&stage, "rotate tokens --only token", 4, "a rotation of the ACL tokens is paused");
	restore_expect(&stage, finish, 0, "5 old tokens were revoked");
	expect_replaced(stage.live, &old, "afterward");
	cr_expect(token_with(stage.live, alice), "the token that was handed out is invalid");
}

/* ------------------------------------------------------------------------------------------------- kills */

struct kill {
	int at, seen;
	bool has_killed;
};

static bool is_write(const struct apiserver_request *request)
{
	if (strstr(request->path, "/leases"))
		return false;
	return str_is_one_of(request->method, WORDS("PUT", "POST", "PATCH", "DELETE")) ||
	       str_ends_with(request->path, "/exec");
}

/* The request still takes effect. A kill at a read leaves the same state as a kill at the previous write. */
static void kill_at_request(void *context, struct trial *trial, const struct apiserver_request *request,
                            struct http_answer *answer)
{
	struct kill *kill = context;

	(void)answer;
	if (!is_write(request) || ++kill->seen != kill->at)
		return;
	run_signal(trial->running, SIGKILL);
	kill->has_killed = true;
}

static void expire_lease(struct live *live)
{
	json_set(live->objects,
	         "/apis/coordination.k8s.io/v1/namespaces/" LIVE_NAMESPACE "/leases/consul-kubectl-consul", NULL);
}

Test(rotate_tokens, a_kill_at_any_write_leaves_working_tokens_and_the_next_run_finishes)
{
	_cleanup_stage_ struct stage start = stage_named(WITH_APP);
	_cleanup_strv_ struct strv old = copy_secrets(start.live);
	struct kill kill = { .has_killed = true };

	while (kill.has_killed) {
		struct stage stage = { live_copy(start.live), start.directory };
		_cleanup_free_ char *when = xasprintf("killed at write %d", kill.at + 1);
		struct trial trial;

		kill = (struct kill){ .at = kill.at + 1 };
		trial = stage_advance(&stage, AT_ONCE,
		                      (struct trial_options){ .on_request = kill_at_request, .context = &kill });
		trial_release(&trial);
		expect_working(stage.live, when);
		expire_lease(stage.live);
		stage_run(&stage, AT_ONCE);
		expect_replaced(stage.live, &old, when);
		live_free(stage.live);
	}
	cr_expect_gt(kill.at, 20);
}

/* ------------------------------------------------------------------------------------------- permissions */

Test(rotate_tokens, asks_before_it_drops_a_policy_that_was_attached_by_hand)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_APP);
	_cleanup_free_ char *recorded = describe_tokens(stage.live), *after = NULL;
	cJSON *token = cJSON_Duplicate(restore_find_token(stage.live, "app web"), true);

	cJSON_AddItemToArray(
	    json_member(token, "Policies"),
	    cJSON_Parse("{\"ID\":\"00000000-0000-0000-0000-000000000001\",\"Name\":\"global-management\"}"));
	live_set_acl(stage.live, "tokens", json_string_at(token, "AccessorID"), token);
	restore_expect(&stage, AT_ONCE, 1, "has granted: policy global-management");
	restore_expect(&stage, AT_ONCE " --yes", 0, "were revoked");
	after = describe_tokens(stage.live);
	cr_expect_str_eq(after, recorded);
}

Test(rotate_tokens, declared_clients_keep_their_new_tokens_and_show_no_drift)
{
	_cleanup_stage_ struct stage stage = stage_named("token");
	_cleanup_free_ char *path = file_join(stage.directory, "values.yaml"), *rotated = NULL, *deployed = NULL;
	_cleanup_strv_ struct strv old = STRV_INIT;
	FILE *file = fopen(path, "we");

	cr_assert(file);
	fputs("clients: {apps: [{name: web, namespace: shop, read: [web/]}], tokens: [{name: ci, readOnly: true}]}",
	      file);
	cr_assert_eq(fclose(file), 0);
	stage_run(&stage, "deploy --values DIR/values.yaml --yes");
	old = copy_secrets(stage.live);
	stage_run(&stage, "rotate tokens --pause");
	rotated = app_token(stage.live);
	stage_run(&stage, "deploy --values DIR/values.yaml");
	cr_expect_eq(count_valid(stage.live, &old), 2, "deploy has not kept the pause");
	stage_run(&stage, "rotate tokens");
	stage_run(&stage, "diff --values DIR/values.yaml");
	deployed = app_token(stage.live);
	cr_expect_str_eq(deployed, rotated);
	expect_replaced(stage.live, &old, "afterward");
}

Test(rotate_tokens, only_replaces_the_selected_tokens)
{
	_cleanup_stage_ struct stage stage = stage_named(ALL_CLIENTS);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);
	_cleanup_free_ char *app = app_token(stage.live), *probe = own_token(stage.live, OWN_PROBE);

	restore_expect(&stage, "rotate tokens --only app/wbe", 1, "--only app/wbe selects no token");
	restore_expect(&stage, AT_ONCE " --only app/web.shop,probe", 0, "2 old tokens were revoked");
	cr_expect_eq(count_valid(stage.live, &old), old.count - 2);
	cr_expect(!token_with(stage.live, app) && !token_with(stage.live, probe));
	expect_working(stage.live, "afterward");
}

static void count_deletion(void *context, struct trial *trial, const struct apiserver_request *request,
                           struct http_answer *answer)
{
	(void)trial;
	(void)answer;
	*(int *)context += str_equal(request->method, "DELETE") && request->pod;
}

static size_t count_tunnels(struct stage *stage, int expected_deletions)
{
	int deletions = 0;
	_cleanup_trial_ struct trial trial =
	    restore_try(stage, AT_ONCE " --only clients",
	                (struct trial_options){ .on_request = count_deletion, .context = &deletions }, 0);

	cr_assert_eq(deletions, expected_deletions);
	return apiserver_count(trial.live->api, NULL, "*/portforward");
}

Test(rotate_tokens, more_clients_need_no_more_tunnels)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_APP);
	size_t for_few = 0, for_many;

	for (int i = 0; i < 12; i++) {
		_cleanup_free_ char *command = xasprintf("client token user-%d --read-prefix team-%d/", i, i);

		stage_run(&stage, command);
		if (i == 0)
			for_few = count_tunnels(&stage, 2);
	}
	for_many = count_tunnels(&stage, 13);
	cr_expect_gt(for_few, 0);
	cr_expect_eq(for_many, for_few, "%zu tunnels for 2 clients, and %zu for 13", for_few, for_many);
}

Test(rotate_tokens, lists_the_management_tokens_of_others)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_AGENTS);

	live_set_acl(
	    stage.live, "tokens", "ad111111-0000-4000-8000-000000000001",
	    cJSON_Parse(
	        "{\"AccessorID\":\"ad111111-0000-4000-8000-000000000001\",\"Description\":\"for later\","
	        "\"SecretID\":\"ad111111-0000-4000-8000-000000000002\",\"Policies\":[{\"Name\":\"global-management\","
	        "\"ID\":\"00000000-0000-0000-0000-000000000001\"}]}"));
	restore_expect(&stage, "rotate tokens", 0,
	               "can read all other tokens: ad111111-0000-4000-8000-000000000001 (for later)");
	cr_expect(restore_find_token(stage.live, "for later"));
}

Test(rotate_tokens, the_printed_command_finishes_only_the_paused_rotations)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_APP);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);
	_cleanup_trial_ struct trial paused = restore_try(&stage, "rotate ca gossip-key tokens --pause", NO_HOOKS, 0);
	_cleanup_free_ char *finish = restore_printed_command(&paused, "finish the rotation");

	cr_assert(str_starts_with(finish, "rotate ca tokens -"), "%s", finish);
	cr_expect(strv_contains(&paused.live->events, "removed a gossip key"));
	restore_expect(&stage, finish, 0, "1 old token was revoked");
	expect_replaced(stage.live, &old, "afterward");
}

/* ---------------------------------------------------------------------------------------- revoked secrets */

static void apply_old_secret(struct stage *stage, const struct live *earlier, const char *name)
{
	_cleanup_free_ char *path = xasprintf(LIVE_CORE "secrets/%s", name);

	json_set(json_member(stage->live->objects, path), "data",
	         json_copy_at(json_get(earlier->objects, path), "data"));
}

Test(rotate_tokens, no_repair_creates_a_revoked_secret_again)
{
	static const struct {
		const char *secret, *repair;
	} cases[] = {
		{ "consul-acl", "deploy" },
		{ "consul-acl-bootstrap", "deploy --reset-acls" },
		{ "consul-agent", "client agent" },
		{ "consul-dataplane", "client dataplane" },
		{ "consul-snapshot", "snapshot schedule" },
		{ "consul-acl-bootstrap", RESTORE " --restore-acls --yes" },
		{ "consul-snapshot", RESTORE " --restore-acls --yes" },
	};
	_cleanup_stage_ struct stage stage = stage_named(ALL_CLIENTS);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);
	_cleanup_live_ struct live *earlier = live_copy(stage.live);

	stage_run(&stage, "snapshot save DIR/old.snap");
	stage_run(&stage, AT_ONCE);
	ARRAY_FOR_EACH (each, cases, ARRAY_SIZE(cases)) {
		struct stage copy = { live_copy(stage.live), stage.directory };
		_cleanup_free_ char *recovery = NULL;

		apply_old_secret(&copy, earlier, each->secret);
		stage_run(&copy, each->repair);
		recovery = own_token(copy.live, OWN_RECOVERY);
		cr_expect_eq(count_valid(copy.live, &old), 0, "%s revives a token of %s", each->repair, each->secret);
		cr_expect_not(strv_contains(&old, recovery), "%s keeps the old recovery token", each->repair);
		expect_working(copy.live, each->repair);
		live_free(copy.live);
	}
}

/* After the loss, deploy has created the same secrets with other accessor IDs than the snapshot has. */
Test(rotate_tokens, a_restore_leaves_out_a_revoked_secret_with_an_earlier_accessor_id)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_AGENTS);
	_cleanup_strv_ struct strv old = copy_secrets(stage.live);

	stage_run(&stage, "snapshot save DIR/old.snap");
	live_lose_data(stage.live);
	restore_expect(&stage, "deploy --reset-acls --yes", 2, "the servers lost their data");
	stage_run(&stage, "client agent");
	stage_run(&stage, "snapshot schedule");
	cr_assert_eq(count_valid(stage.live, &old), old.count);
	restore_expect(&stage, "rotate tokens", 2, "5 old tokens were revoked");
	restore_expect(&stage, RESTORE " --restore-acls --yes", 0, "Tokens that stay revoked: 5.");
	cr_expect_eq(count_valid(stage.live, &old), 0);
	expect_working(stage.live, "after the restore");
}

Test(rotate_tokens, a_reset_revokes_the_management_token_that_it_replaces)
{
	_cleanup_stage_ struct stage stage = stage_named(WITH_AGENTS);
	_cleanup_free_ char *lost = own_token(stage.live, OWN_MANAGEMENT);

	stage_run(&stage, "snapshot save DIR/old.snap");
	json_set(json_member(json_member(stage.live->objects, LIVE_CORE "secrets/consul-acl-bootstrap"), "data"),
	         "token", NULL);
	restore_expect(&stage, "deploy --reset-acls", 0, "1 earlier management token revoked");
	cr_expect_not(token_with(stage.live, lost));
	expect_working(stage.live, "after the reset");
	restore_expect(&stage, "client list", 0, "Tokens that others created: 0");
	stage_run(&stage, RESTORE " --restore-acls --yes");
	cr_expect_not(token_with(stage.live, lost));
}
