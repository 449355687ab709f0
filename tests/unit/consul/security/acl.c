/* consul/acl: from every state in which a run can have been killed to the same end; and what Consul may say instead. */
#include <criterion/criterion.h>

#include "consul/security/acl_setup.h"
#include "support/cluster_secrets.h"
#include "unit/consul/tell_scene.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define AGENT    "11111111-1111-4111-8111-111111111111"
#define PROBE    "22222222-2222-4222-8222-222222222222"
#define MANAGER  "33333333-3333-4333-8333-333333333333"
#define USERS    "44444444-4444-4444-8444-444444444444"
#define RECOVERY "55555555-5555-4555-8555-555555555555"
#define CHOSEN   "c405e000-0000-4000-8000-000000000000"

struct fixture {
	struct scene scene;
	struct cluster_secrets secrets;
	struct access access;
	struct buf told;
};

static void start(struct fixture *fixture, const struct cluster_secrets *how)
{
	*fixture = (struct fixture){ .secrets = *how, .told = BUF_TEXT };
	scene_start(&fixture->scene, NULL);
	fixture->secrets.cluster = fixture->scene.cluster;
	cluster_secrets_begin(&fixture->secrets);
	cluster_secrets_put(&fixture->secrets, "consul-acl", "agent.json",
	                    "{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\",\"agent_master\":\"" RECOVERY "\"}}}");
	cluster_secrets_put(&fixture->secrets, "consul-acl", "probe", "X-Consul-Token: " PROBE "\n");
	cluster_secrets_put(&fixture->secrets, "consul-acl-bootstrap", "token", MANAGER);
	cluster_secrets_put(&fixture->secrets, "consul-acl-bootstrap", "recovery", RECOVERY);
}

static void stop(struct fixture *fixture)
{
	scene_stop(&fixture->scene);
	cluster_secrets_end(&fixture->secrets);
	access_release(&fixture->access);
	buf_release(&fixture->told);
}

static void take_line(void *context, const char *line)
{
	struct fixture *fixture = context;

	buf_addf(&fixture->told, "%s\n", line);
}

static int run_with(struct fixture *fixture, bool *reset)
{
	const struct progress progress = { .notify = take_line, .context = fixture };

	buf_clear(&fixture->told);
	err_release(&fixture->scene.err);
	return acl_setup(fixture->scene.client, &fixture->scene.snapshot, &fixture->access, reset, &progress,
	                 clock_monotonic_ms() + TELL_LONG_MS, &fixture->scene.err);
}

/* As a new process. */
static int run(struct fixture *fixture, bool reset)
{
	return run_with(fixture, &reset);
}

/* Everything is there, once, and access has the token that Consul knows and the Secret has. */
static void expect_complete(struct fixture *fixture)
{
	_cleanup_free_ char *kept = cluster_secrets_get(&fixture->secrets, "consul-acl-bootstrap", "token");

	cr_expect(strv_contains(&fixture->secrets.managers, kept), "\"%s\" is no management token", kept);
	cr_expect_str_eq(access_token(&fixture->access), kept);
	cr_expect_eq(fixture->secrets.policies.count, 2);
	cr_expect_eq(fixture->secrets.tokens.count, 2);
	cr_expect(strv_contains(&fixture->secrets.tokens, AGENT));
	cr_expect(strv_contains(&fixture->secrets.tokens, PROBE));
}

static void expect_success(struct fixture *fixture, bool reset)
{
	cr_assert_eq(run(fixture, reset), 0, "%s", fixture->scene.err.message);
	expect_complete(fixture);
}

static void expect_hint(const struct fixture *fixture, const char *words)
{
	const char *hint = fixture->scene.err.hint;

	cr_expect(hint && strstr(hint, words), "\"%s\" is not in \"%s\"", words, hint ? hint : "");
}

static void expect_failure(struct fixture *fixture, enum err_kind kind, const char *words)
{
	cr_assert_eq(run(fixture, false), -1);
	cr_expect_eq(fixture->scene.err.kind, kind, "%d: %s", (int)fixture->scene.err.kind, fixture->scene.err.message);
	cr_expect(strstr(fixture->scene.err.message, words), "\"%s\" is not in \"%s\"", words,
	          fixture->scene.err.message);
}

/* ------------------------------------------------------------------------------------ all of it */

#define TOLD_ALL "ACLs bootstrapped; the management token is in secret/consul-acl-bootstrap\n"

Test(acl, a_new_consul_uses_the_secrets_token)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	expect_success(&fixture, false);
	cr_expect_str_eq(fixture.access.found, MANAGER);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_ALL);
	cr_expect_eq(apiserver_count(fixture.scene.api, "PATCH", "*"), 1, "but the dry run");
	stop(&fixture);
}

Test(acl, an_old_consul_also_ends_up_with_only_the_secrets_token)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .chooses = true });
	expect_success(&fixture, false);
	cr_expect_str_eq(fixture.access.found, MANAGER);
	cr_expect_eq(fixture.secrets.managers.count, 1);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_ALL);
	stop(&fixture);
}

Test(acl, the_token_that_consul_chose_is_stored_if_the_secrets_token_cannot_be_created)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .chooses = true, .fail_at = 2 });
	expect_success(&fixture, false);
	cr_expect_str_eq(fixture.access.found, CHOSEN);
	cr_expect(strstr(buf_text(&fixture.told),
	                 "consul-acl-bootstrap could not be recreated in Consul, so the Secret "
	                 "will be updated with a different token: "));
	stop(&fixture);
}

Test(acl, existing_objects_are_not_created_again)
{
	struct fixture fixture;
	int writes;

	start(&fixture, &(struct cluster_secrets){ .chooses = true });
	expect_success(&fixture, false);
	writes = fixture.secrets.writes;
	expect_success(&fixture, true);
	cr_expect_str_eq(buf_text(&fixture.told), "");
	cr_expect_eq(fixture.secrets.writes, writes);
	stop(&fixture);
}

/* ------------------------------------------------------------------------------------ killed anywhere */

Test(acl, a_killed_run_is_continued)
{
	/* The writes: bootstrap, the Secret's token (since 1.15, its description), two policies, two tokens. */
	for (int i = 1; i <= 6 * 4; i++) {
		struct fixture fixture;
		struct cluster_secrets how = { .chooses = i & 1, .fail_after = i & 2, .fail_at = (i - 1) / 4 + 1 };
		bool fails = how.fail_at != 2, lost;

		start(&fixture, &how);
		cr_expect_eq(run(&fixture, false), fails ? -1 : 0, "write %d", how.fail_at);
		lost = how.chooses && how.fail_at == 1 && how.fail_after;
		if (lost) {
			expect_failure(&fixture, ERR_REFUSED, "Consul does not know the token in secret/consul-acl-b");
			expect_success(&fixture, true);
		}
		expect_success(&fixture, false);
		stop(&fixture);
	}
}

/* The leader changed while it bootstrapped: the token is lost, and no user has to decide about that. */
Test(acl, a_lost_answer_to_bootstrapping_is_reset_by_the_same_run)
{
	struct fixture fixture;
	bool reset = false;

	start(&fixture, &(struct cluster_secrets){ .chooses = true, .fail_at = 1, .fail_after = true });
	cr_assert_eq(run_with(&fixture, &reset), -1);
	cr_expect(reset);
	cr_assert_eq(run_with(&fixture, &reset), 0, "%s", fixture.scene.err.message);
	expect_complete(&fixture);
	stop(&fixture);
}

Test(acl, a_token_that_could_not_be_stored_is_reported)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .chooses = true, .fail_at = 2 });
	cluster_secrets_put(&fixture.secrets, "consul-acl-bootstrap", "token", NULL);
	expect_failure(&fixture, ERR_UNAVAILABLE, "secret/consul-acl-bootstrap: ");
	expect_hint(&fixture, "kubectl consul deploy --reset-acls -n consul");
	stop(&fixture);
}

Test(acl, a_reset_needs_a_lost_token_and_is_done_on_the_leader)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .bootstrapped = true });
	strv_add(&fixture.secrets.managers, USERS);
	expect_failure(&fixture, ERR_REFUSED, "ACLs are already bootstrapped");
	expect_hint(&fixture, "(other tokens and policies are kept): kubectl consul deploy --reset-acls -n consul");
	cr_expect_eq(apiserver_count(fixture.scene.api, NULL, "*/exec"), 0);
	expect_success(&fixture, true);
	cr_expect(str_starts_with(
	    buf_text(&fixture.told),
	    "The ACL bootstrap was reset on the leader consul-0, because the management token was lost\n"));
	stop(&fixture);
}

/* The snapshot is of another cluster, whose management token is USERS. */
static void start_restored(struct fixture *fixture, const struct cluster_secrets *how)
{
	start(fixture, how);
	fixture->secrets.bootstrapped = true;
	strv_add(&fixture->secrets.managers, USERS);
}

static int run_restore(struct fixture *fixture)
{
	const struct progress progress = { .notify = take_line, .context = fixture };

	err_release(&fixture->scene.err);
	return acl_restore(fixture->scene.client, &fixture->scene.snapshot, &fixture->access, &progress,
	                   clock_monotonic_ms() + TELL_LONG_MS, &fixture->scene.err);
}

Test(acl, after_a_restore_the_secrets_token_stays)
{
	for (int chooses = 0; chooses <= 1; chooses++) {
		struct fixture fixture;

		start_restored(&fixture, &(struct cluster_secrets){ .chooses = chooses });
		cr_assert_eq(run_restore(&fixture), 0, "%s", fixture.scene.err.message);
		expect_complete(&fixture);
		cr_expect_str_eq(fixture.access.found, MANAGER);
		cr_expect(strv_contains(&fixture.secrets.managers, USERS));
		cr_expect_eq(fixture.secrets.managers.count, 2, "no other management token is left");
		stop(&fixture);
	}
}

Test(acl, a_transient_failure_of_any_write_is_overcome)
{
	for (int i = 0; i < 7 * 2; i++) {
		struct cluster_secrets how = {
			.chooses = true, .fail_after = i & 1, .fail_at = i / 2 + 1, .is_transient = true
		};
		const bool is_bootstrap = how.fail_at <= 2;
		struct fixture fixture;
		int status;

		start_restored(&fixture, &how);
		status = run_restore(&fixture);
		/* A bootstrap whose response may be lost fails transiently, and the commands then repeat the setup. */
		if (status < 0 && is_bootstrap && fixture.scene.err.kind == ERR_UNAVAILABLE)
			status = run_restore(&fixture);
		cr_assert_eq(status, 0, "case %d: %s", i, fixture.scene.err.message);
		expect_complete(&fixture);
		cr_expect_str_eq(fixture.access.found, MANAGER, "case %d", i);
		stop(&fixture);
	}
}

Test(acl, it_stays_if_any_write_fails)
{
	/* A refused bootstrap, one after the reset, the Secret's token, two policies, two tokens. */
	for (int i = 0; i < 7 * 2; i++) {
		struct fixture fixture;

		start_restored(&fixture,
		               &(struct cluster_secrets){ .chooses = true, .fail_after = i & 1, .fail_at = i / 2 + 1 });
		cr_expect_eq(run_restore(&fixture), -1, "case %d", i);
		cr_assert_eq(run_restore(&fixture), 0, "case %d: %s", i, fixture.scene.err.message);
		expect_complete(&fixture);
		cr_expect_str_eq(fixture.access.found, MANAGER, "case %d", i);
		stop(&fixture);
	}
}

Test(acl, a_secret_without_a_usable_token_gets_that_of_consul)
{
	static const char *const tokens[] = { "no-uuid", NULL };

	for (size_t i = 0; i < ARRAY_SIZE(tokens); i++) {
		struct fixture fixture;

		start_restored(&fixture, &(struct cluster_secrets){ .chooses = true });
		cluster_secrets_put(&fixture.secrets, "consul-acl-bootstrap", "token", tokens[i]);
		cr_assert_eq(run_restore(&fixture), 0, "%s", fixture.scene.err.message);
		expect_complete(&fixture);
		cr_expect(!tokens[i] || strstr(buf_text(&fixture.told),
		                               "consul-acl-bootstrap could not be recreated in Consul, so the Secret "
		                               "will be updated with a different token: "));
		stop(&fixture);
	}
}

Test(acl, a_reset_works_if_only_the_servers_tokens_are_known)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	expect_success(&fixture, false);
	strv_release(&fixture.secrets.managers);
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	cr_expect_eq(apiserver_count(fixture.scene.api, NULL, "*/exec"), 0);
	expect_success(&fixture, true);
	cr_expect(strstr(buf_text(&fixture.told), "reset on the leader consul-0"));
	stop(&fixture);
}

/* ----------------------------------------------------------------- the management token was put away */

Test(acl, a_deleted_management_token_is_not_needed)
{
	struct fixture fixture;
	int writes;

	start(&fixture, &(struct cluster_secrets){ 0 });
	expect_success(&fixture, false);
	json_set(fixture.secrets.secrets, "consul-acl-bootstrap", NULL);
	access_release(&fixture.access);
	writes = fixture.secrets.writes;
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	cr_expect_str_eq(buf_text(&fixture.told), "");
	cr_expect_eq(fixture.secrets.writes, writes);
	cr_expect_null(fixture.access.found);
	stop(&fixture);
}

Test(acl, a_forbidden_management_token_is_not_needed)
{
	static const struct apiserver_route routes[] = {
		{ .path = "*/secrets/consul-acl-bootstrap",
		  .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", "no") } },
		{ 0 }
	};
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	scene_script(&fixture.scene, routes, NULL);
	expect_failure(
	    &fixture, ERR_FORBIDDEN,
	    "Consul does not recognize the servers' ACL tokens, and a management token is required to create them");
	strv_add(&fixture.secrets.tokens, AGENT);
	strv_add(&fixture.secrets.tokens, PROBE);
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	stop(&fixture);
}

Test(acl, it_is_needed_if_a_servers_token_is_unknown)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .bootstrapped = true });
	strv_add(&fixture.secrets.tokens, PROBE);
	json_set(fixture.secrets.secrets, "consul-acl-bootstrap", NULL);
	expect_failure(&fixture, ERR_NOT_FOUND, "secret/consul-acl-bootstrap: ");
	expect_hint(&fixture, "if it is lost, create a new one: kubectl consul deploy --reset-acls -n consul");
	cr_expect_eq(fixture.secrets.writes, 0);
	stop(&fixture);
}

/* -------------------------------------------------------------------------------- the user's own token */

Test(acl, the_users_token_is_used_and_not_stored)
{
	struct fixture fixture;
	_cleanup_free_ char *kept = NULL;

	start(&fixture, &(struct cluster_secrets){ .bootstrapped = true });
	strv_add(&fixture.secrets.managers, USERS);
	fixture.access.given = USERS;
	cr_assert_eq(run(&fixture, true), 0, "%s", fixture.scene.err.message);
	kept = cluster_secrets_get(&fixture.secrets, "consul-acl-bootstrap", "token");
	cr_expect_str_eq(kept, MANAGER);
	cr_expect_null(fixture.access.found);
	cr_expect_eq(fixture.secrets.tokens.count, 2);
	stop(&fixture);
}

Test(acl, a_wrong_or_weak_token_of_the_user)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .bootstrapped = true });
	fixture.access.given = USERS;
	expect_failure(&fixture, ERR_FORBIDDEN, "Consul on consul-0 does not know the ACL token that you passed");
	strv_add(&fixture.secrets.tokens, USERS);
	expect_failure(&fixture, ERR_FORBIDDEN, "Consul on consul-0 refuses to list ACL policies: Permission denied");
	strv_add(&fixture.secrets.tokens, AGENT);
	strv_add(&fixture.secrets.tokens, PROBE);
	cr_assert_eq(run(&fixture, false), 0, "nothing is missing: %s", fixture.scene.err.message);
	cr_expect_eq(fixture.secrets.writes, 0);
	stop(&fixture);
}

/* --------------------------------------------------------------------------------------- what hinders */

static const struct {
	int status;
	const char *words;
	enum err_kind kind;
	const char *message;
} hindrances[] = {
	{ 401, "ACL support disabled", ERR_UNAVAILABLE, "ACLs are not enabled on consul-0" },
	{ 500, "The ACL system is currently in legacy mode.", ERR_UNAVAILABLE, "legacy mode" },
	{ 500, "No cluster leader", ERR_UNAVAILABLE, "No cluster leader" },
	{ 500, "Failed to apply policy upsert request: leadership lost while committing log", ERR_UNAVAILABLE,
	  "leadership lost" },
	{ 404, "", ERR_FAILED, "needs Consul 1.4" },
	{ 500, "disk on fire", ERR_FAILED, "returned HTTP 500: disk on fire" },
};

Test(acl, unexpected_answers_of_consul)
{
	for (size_t i = 0; i < ARRAY_SIZE(hindrances); i++) {
		struct fixture fixture;

		start(&fixture, &(struct cluster_secrets){ .acl_refusal = hindrances[i].words,
		                                           .acl_status = hindrances[i].status });
		expect_failure(&fixture, hindrances[i].kind, hindrances[i].message);
		cr_expect_eq(fixture.secrets.writes, 0);
		stop(&fixture);
	}
}

Test(acl, without_a_leader_try_again_later)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	cluster_set_leader(fixture.scene.cluster, -1);
	expect_failure(&fixture, ERR_UNAVAILABLE, "the servers have no leader yet");
	stop(&fixture);
}

#define REFUSED                                                                                                        \
	"secrets \\\"consul-acl-bootstrap\\\" is forbidden: User \\\"jane\\\" cannot patch resource \\\"secrets\\\" "  \
	"in API "                                                                                                      \
	"group \\\"\\\" in the namespace \\\"consul\\\""

Test(acl, a_secret_that_cannot_be_written_prevents_the_bootstrap)
{
	static const struct apiserver_route routes[] = {
		{ .method = "PATCH",
		  .path = "*/secrets/*",
		  .answer = { .status = 403, .body = STATUS_FAILURE(403, "Forbidden", REFUSED) } },
		{ 0 }
	};
	struct fixture fixture;
	start(&fixture, &(struct cluster_secrets){ .chooses = true });
	scene_script(&fixture.scene, routes, NULL);
	expect_failure(&fixture, ERR_FORBIDDEN, "secret/consul-acl-bootstrap: secrets");
	cr_expect_str_eq(
	    fixture.scene.err.hint,
	    "a Role must allow \"patch\" on \"secrets\"; check: kubectl auth can-i patch secrets -n consul");
	cr_expect_not(fixture.secrets.bootstrapped);
	stop(&fixture);
}

Test(acl, invalid_secrets)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	cluster_secrets_put(&fixture.secrets, "consul-acl", "probe", "Cookie: " PROBE);
	expect_failure(&fixture, ERR_INVALID,
	               "secret/consul-acl: the Secret key \"probe\" contains no valid ACL token");
	cluster_secrets_put(&fixture.secrets, "consul-acl", "agent.json", "{\"acl\":" AGENT);
	expect_failure(&fixture, ERR_INVALID, "secret/consul-acl: the key \"agent.json\" does not contain valid JSON");
	cr_expect_null(strstr(fixture.scene.err.message, AGENT));
	json_set(fixture.secrets.secrets, "consul-acl", NULL);
	expect_failure(&fixture, ERR_NOT_FOUND, "secret/consul-acl: ");
	stop(&fixture);
}

/* ------------------------------------------------------------------------------------ the recovery token */

#define WITHOUT "{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\"}},\"x\":1}"

/* As an earlier deploy left it: everything is set up, and there is no recovery token. */
static void start_earlier(struct fixture *fixture, const struct cluster_secrets *how)
{
	start(fixture, how);
	fixture->secrets.bootstrapped = true;
	strv_add(&fixture->secrets.managers, MANAGER);
	strv_add(&fixture->secrets.tokens, AGENT);
	strv_add(&fixture->secrets.tokens, PROBE);
	cluster_secrets_put(&fixture->secrets, "consul-acl", "agent.json", WITHOUT);
	cluster_secrets_put(&fixture->secrets, "consul-acl-bootstrap", "recovery", NULL);
}

/* Both Secrets have the same one, and access has it; the rest of agent.json is as it was. A new string. */
static char *expect_recovery(struct fixture *fixture)
{
	char *kept = cluster_secrets_get(&fixture->secrets, "consul-acl-bootstrap", "recovery");
	_cleanup_free_ char *agent = cluster_secrets_get(&fixture->secrets, "consul-acl", "agent.json");
	_cleanup_free_ char *expected = NULL;

	cr_assert_not_null(kept);
	expected = xasprintf("{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\",\"agent_master\":\"%s\"}},\"x\":1}", kept);
	cr_expect_str_eq(agent, expected);
	cr_expect_str_eq(access_recovery(&fixture->access), kept);
	return kept;
}

Test(acl, an_earlier_cluster_gets_a_recovery_token_once)
{
	_cleanup_free_ char *first = NULL, *second = NULL;
	struct fixture fixture;

	start_earlier(&fixture, &(struct cluster_secrets){ 0 });
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	cr_expect_str_eq(buf_text(&fixture.told), "recovery token created and stored in secret/consul-acl-bootstrap; "
	                                          "each server loads it at its next start\n");
	first = expect_recovery(&fixture);
	cr_expect_eq(strlen(first), strlen(RECOVERY));
	access_release(&fixture.access);
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	cr_expect_str_eq(buf_text(&fixture.told), "");
	cr_expect_eq(fixture.secrets.writes, 2);
	second = expect_recovery(&fixture);
	cr_expect_str_eq(first, second);
	stop(&fixture);
}

Test(acl, a_killed_setup_of_the_recovery_token_is_continued)
{
	for (int i = 0; i < 4; i++) {
		struct fixture fixture;

		start_earlier(&fixture, &(struct cluster_secrets){ .fail_at = i / 2 + 1, .fail_after = i & 1 });
		cr_assert_eq(run(&fixture, false), 0, "it hinders nothing: %s", fixture.scene.err.message);
		cr_expect_not_null(
		    strstr(buf_text(&fixture.told), "could not store the recovery token: secret/consul"));
		cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
		free(expect_recovery(&fixture));
		stop(&fixture);
	}
}

Test(acl, the_recovery_token_in_the_servers_configuration_counts)
{
	_cleanup_free_ char *kept = NULL;
	struct fixture fixture;

	start_earlier(&fixture, &(struct cluster_secrets){ 0 });
	cluster_secrets_put(&fixture.secrets, "consul-acl", "agent.json",
	                    "{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\",\"agent_recovery\":\"" USERS "\"}}}");
	cluster_secrets_put(&fixture.secrets, "consul-acl-bootstrap", "recovery", RECOVERY);
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	kept = cluster_secrets_get(&fixture.secrets, "consul-acl-bootstrap", "recovery");
	cr_expect_str_eq(kept, USERS);
	cr_expect_eq(fixture.secrets.writes, 1);
	cr_expect_str_eq(buf_text(&fixture.told), "");
	stop(&fixture);
}

Test(acl, without_the_management_tokens_secret_there_is_no_recovery_token)
{
	_cleanup_free_ char *agent = NULL;
	struct fixture fixture;

	start_earlier(&fixture, &(struct cluster_secrets){ 0 });
	json_set(fixture.secrets.secrets, "consul-acl-bootstrap", NULL);
	cr_assert_eq(run(&fixture, false), 0, "%s", fixture.scene.err.message);
	agent = cluster_secrets_get(&fixture.secrets, "consul-acl", "agent.json");
	cr_expect_str_eq(agent, WITHOUT);
	cr_expect_str_eq(buf_text(&fixture.told), "");
	stop(&fixture);
}

/* Before a template names it; once. */
Test(acl, servers_from_1_11_on_have_another_file)
{
	_cleanup_free_ char *newer = NULL;
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 });
	for (int i = 0; i < 2; i++)
		cr_assert_eq(acl_add_agent_file(fixture.scene.client, "consul", "consul", clock_monotonic_ms() + 10000,
		                                &fixture.scene.err),
		             0);
	newer = cluster_secrets_get(&fixture.secrets, "consul-acl", "agent-1.11.json");
	cr_expect_str_eq(newer, "{\"acl\":{\"tokens\":{\"agent\":\"" AGENT "\",\"agent_recovery\":\"" RECOVERY "\"}}}");
	cr_expect_eq(fixture.secrets.writes, 1);
	/* It is no failure where there is none. */
	json_set(fixture.secrets.secrets, "consul-acl", NULL);
	cr_assert_eq(acl_add_agent_file(fixture.scene.client, "consul", "consul", clock_monotonic_ms() + 10000,
	                                &fixture.scene.err),
	             0);
	stop(&fixture);
}

/* ---------------------------------------------------------------------------------------------- pure */

Test(acl, messages_of_consul)
{
	static const struct {
		long status;
		const char *words;
		enum acl_response word;
	} rows[] = {
		{ 200, "{}", ACL_RESPONSE_FINE },
		{ 403, "ACL not found", ACL_RESPONSE_UNKNOWN_TOKEN },
		{ 403, "token does not exist: ACL not found", ACL_RESPONSE_UNKNOWN_TOKEN },
		{ 403, "Permission denied", ACL_RESPONSE_DENIED },
		{ 401, "ACL support disabled", ACL_RESPONSE_OFF },
		{ 500, "Invalid Token: SecretID is already in use", ACL_RESPONSE_TAKEN },
		{ 500, "Invalid Policy: A Policy with Name \"a\" already exists", ACL_RESPONSE_TAKEN },
		{ 503, "", ACL_RESPONSE_NOT_YET },
		{ 500, "Raft leader not found in server lookup mapping", ACL_RESPONSE_NOT_YET },
		{ 404, "404 page not found", ACL_RESPONSE_TOO_OLD },
		{ 500, "", ACL_RESPONSE_OTHER },
	};
	int64_t index = -1;

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		cr_expect_eq(acl_read(rows[i].status, rows[i].words, &index), rows[i].word, "%s", rows[i].words);
	cr_expect_eq(index, -1);
	cr_expect_eq(acl_read(403, "Permission denied: ACL bootstrap no longer allowed (reset index: 11)", &index),
	             ACL_RESPONSE_BOOTSTRAPPED);
	cr_expect_eq(index, 11);
	cr_expect_eq(acl_read(500, "Invalid bootstrap reset index (specified 5, reset index: 12)", &index),
	             ACL_RESPONSE_BOOTSTRAPPED);
	cr_expect_eq(index, 12);
}

Test(acl, a_policy_of_an_earlier_release_is_updated_and_an_edited_one_is_not)
{
	static const char released[] =
	    "{\"ID\":\"7\",\"Name\":\"kubectl-consul-client\",\"Datacenters\":[\"dc1\"],\"Rules\":\"node_prefix "
	    "\\\"\\\" { policy = \\\"write\\\" }\\nservice_prefix \\\"\\\" { policy = \\\"read\\\" }\"}";
	static const char edited[] = "{\"ID\":\"7\",\"Rules\":\"node_prefix \\\"web\\\" { policy = \\\"write\\\" }\"}";
	_cleanup_free_ char *path = NULL;
	_cleanup_free_ char *body = acl_policy_update(ACL_CLIENT, released, strlen(released), &path);
	_cleanup_json_ cJSON *policy = cJSON_Parse(body);

	cr_assert_not_null(policy);
	cr_expect_str_eq(path, "/v1/acl/policy/7");
	cr_expect(str_ends_with(json_string_at(policy, "Rules"), "\noperator = \"read\""));
	cr_expect_not_null(json_get(policy, "Datacenters"));
	cr_expect_null(acl_policy_update(ACL_CLIENT, body, strlen(body), &path));
	cr_expect_null(acl_policy_update(ACL_CLIENT, edited, strlen(edited), &path));
}
