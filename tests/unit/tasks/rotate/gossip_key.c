/* consul/keyring: from every state in which a run can have been killed to a ring with one key; and who hinders it. */
#include <criterion/criterion.h>

#include <limits.h>

#include "support/cluster_secrets.h"
#include "support/patience.h"
#include "consul/agent/gossip_keys.h"
#include "tasks/rotate/loops.h"
#include "unit/consul/sample.h"
#include "unit/consul/tell_scene.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define OLD "b2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2xkb2w="
#define NEW "bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmV3bmU="

struct fixture {
	struct scene scene;
	struct cluster_secrets secrets;
	struct buf told;
	int64_t timeout_ms;
	int keeps, lost_at; /* another user has the Lease at that time; 0: never */
	int writes_then;    /* how many had been done */
};

static void start(struct fixture *fixture, const struct cluster_secrets *how, const struct cluster_options *options)
{
	*fixture = (struct fixture){ .secrets = *how, .told = BUF_TEXT, .timeout_ms = TELL_LONG_MS };
	scene_start_with(&fixture->scene, options ? options : &(struct cluster_options){ .count = 3 });
	fixture->secrets.cluster = fixture->scene.cluster;
	cluster_secrets_begin(&fixture->secrets);
	cluster_secrets_put(&fixture->secrets, "consul-gossip", "gossip.json", "{\"encrypt\":\"" OLD "\"}");
}

static void stop(struct fixture *fixture)
{
	scene_stop(&fixture->scene);
	cluster_secrets_end(&fixture->secrets);
	buf_release(&fixture->told);
}

static void take_line(void *context, const char *line)
{
	struct fixture *fixture = context;

	buf_addf(&fixture->told, "%s\n", line);
}

static int keep(void *context, struct err *err)
{
	struct fixture *fixture = context;

	if (++fixture->keeps != fixture->lost_at)
		return 0;
	fixture->writes_then = fixture->secrets.writes;
	return err_set(err, ERR_CONFLICT, "another user has the lease");
}

static int read_no_members(void *context, struct cluster_state *state, struct err *err)
{
	(void)context;
	(void)state;
	(void)err;
	return 0;
}

static int marks_removed;

static int remove_mark(void *context, enum kube_resource resource, const char *name, const char *annotation,
                       const char *value, struct err *err)
{
	(void)context;
	(void)resource;
	(void)name;
	(void)err;
	marks_removed += str_equal(annotation, OPEN_ACCESS_ANNOTATION_KEY) && !value;
	return 0;
}

static int run(struct fixture *fixture)
{
	struct consul_cluster cluster = { .client = fixture->scene.client,
		                          .namespace_name = fixture->scene.snapshot.namespace_name };
	struct rotation_kube kube = { &cluster,
		                      { .notify = take_line, .context = fixture, .lease = { keep, fixture } },
		                      clock_monotonic_ms() + fixture->timeout_ms };
	struct rotation_ops ops = rotation_ops_kube(&kube);
	const struct rotation_request request = { .gossip_key = true };
	struct rotation_round round = { .observed.state = fixture->scene.snapshot };
	struct err *err = &fixture->scene.err;
	bool has_failed;

	buf_clear(&fixture->told);
	err_release(err);
	ops.read_members = read_no_members;
	if (round.observed.state.open_access.is_key_exposed)
		ops.annotate = remove_mark;
	has_failed = rotation_check_servers(&request, &round.observed, err) < 0 ||
	             gossip_key_observe(&ops, &round.observed, err) < 0 ||
	             rotation_plan(&request, &round.observed, &round.plan, err) < 0 ||
	             gossip_key_rotate(&ops, &round, err) < 0;
	round.observed.state = (struct cluster_state)CLUSTER_STATE_INIT;
	rotation_round_release(&round);
	return has_failed ? -1 : 0;
}

/* The Secret has one key, another than the old one, and the ring that one alone. */
static void expect_rotated(struct fixture *fixture, const char *key)
{
	_cleanup_free_ char *file = cluster_secrets_get(&fixture->secrets, "consul-gossip", "gossip.json");
	_cleanup_free_ char *next = cluster_secrets_get(&fixture->secrets, "consul-gossip", "next");
	_cleanup_free_ char *ring = cluster_secrets_ring(&fixture->secrets), *current = NULL, *expected = NULL;
	struct err err = ERR_INIT;

	cr_assert_eq(keyring_decode_gossip(file, &current, &err), 0, "%s", err.message);
	expected = xasprintf("%s 3/3", current);
	cr_expect_str_eq(ring, expected);
	cr_expect_str_neq(current, OLD);
	cr_expect_null(next);
	if (key)
		cr_expect_str_eq(current, key);
}

static void expect_success(struct fixture *fixture, const char *key)
{
	cr_assert_eq(run(fixture), 0, "%s", fixture->scene.err.message);
	expect_rotated(fixture, key);
}

static void expect_failure(struct fixture *fixture, enum err_kind kind, const char *words)
{
	cr_assert_eq(run(fixture), -1);
	cr_expect_eq(fixture->scene.err.kind, kind, "%d: %s", (int)fixture->scene.err.kind, fixture->scene.err.message);
	cr_expect(strstr(fixture->scene.err.message, words), "\"%s\" is not in \"%s\"", words,
	          fixture->scene.err.message);
	cr_expect_null(strstr(fixture->scene.err.message, OLD));
}

/* ---------------------------------------------------------------------------------------- all of it */

#define TOLD_NEXT "new gossip key written to secret/consul-gossip\n"
#define TOLD_INST "the new key is installed on all 3 agents\n"
#define TOLD_USED "the new key is used by all 3 agents\n"
#define TOLD_KEPT                                                                                                      \
	"secret/consul-gossip now contains the new key; servers that start without data read the key from this "       \
	"Secret\n"
#define TOLD_REMOVE "an old key was removed from all 3 agents\n"
#define TOLD_LATER                                                                                                     \
	"this run finished an earlier rotation, and did not generate a new key: run the command again to get a new "   \
	"key\n"

Test(keyring, all_steps)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_success(&fixture, NULL);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_NEXT TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE);
	stop(&fixture);
}

/* A user gave all servers another key with `consul keyring`: the Secret gets the next one. */
Test(keyring, another_key_than_the_secrets_is_replaced)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, "b3RoZXItb3RoZXItb3RoZXItb3RoZXItb3RoZXItb3Q=", 3, 3);
	expect_success(&fixture, NULL);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_NEXT TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE);
	stop(&fixture);
}

Test(keyring, a_consul_that_does_not_report_the_primary_key)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .hides_users = true }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_success(&fixture, NULL);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_NEXT TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE);
	stop(&fixture);
}

Test(keyring, a_key_that_a_server_lacks_is_installed_again)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .slow_install = 1 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_success(&fixture, NULL);
	cr_expect_str_eq(buf_text(&fixture.told), TOLD_NEXT TOLD_INST TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE);
	stop(&fixture);
}

/* --------------------------------------------------------------------------------- killed anywhere */

static const struct {
	const char *current, *next;
	int old[2], new[2]; /* holders and users; 0 0: not in the ring */
	const char *told;
} states[] = {
	{ OLD, NEW, { 3, 3 }, { 0, 0 }, TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE TOLD_LATER },
	{ OLD, NEW, { 3, 3 }, { 2, 0 }, TOLD_INST TOLD_USED TOLD_KEPT TOLD_REMOVE TOLD_LATER },
	{ OLD, NEW, { 3, 3 }, { 3, 0 }, TOLD_USED TOLD_KEPT TOLD_REMOVE TOLD_LATER },
	{ OLD, NEW, { 3, 1 }, { 3, 2 }, TOLD_USED TOLD_KEPT TOLD_REMOVE TOLD_LATER },
	{ OLD, NEW, { 3, 0 }, { 3, 3 }, TOLD_KEPT TOLD_REMOVE TOLD_LATER },
	{ NEW, NULL, { 3, 0 }, { 3, 3 }, TOLD_REMOVE TOLD_LATER },
	{ NEW, NULL, { 1, 0 }, { 3, 3 }, TOLD_REMOVE TOLD_LATER },
};

Test(keyring, an_exposed_key_stays_marked_until_a_key_is_generated_under_the_policy_deny)
{
	for (int allows = 1; allows >= 0; allows--) {
		_cleanup_free_ char *ring = NULL;
		struct fixture fixture;

		start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
		fixture.scene.snapshot.open_access.is_key_exposed = true;
		ARRAY_FOR_EACH (server, fixture.scene.snapshot.servers, fixture.scene.snapshot.server_count) {
			server->view.self.acls_enabled = 1;
			server->view.self.acls_allow = allows;
		}
		cluster_secrets_put(&fixture.secrets, "consul-gossip", "next", NEW);
		cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
		expect_success(&fixture, NULL);
		ring = cluster_secrets_ring(&fixture.secrets);
		cr_expect_eq(strstr(ring, NEW) != NULL, allows, "the key of the interrupted rotation: %s", ring);
		cr_expect_eq(marks_removed, !allows);
		stop(&fixture);
	}
}

Test(keyring, every_state_is_continued)
{
	for (size_t i = 0; i < ARRAY_SIZE(states); i++) {
		_cleanup_free_ char *file = keyring_gossip_file(states[i].current);
		struct fixture fixture;

		start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
		cluster_secrets_put(&fixture.secrets, "consul-gossip", "gossip.json", file);
		cluster_secrets_put(&fixture.secrets, "consul-gossip", "next", states[i].next);
		cluster_secrets_add_key(&fixture.secrets, OLD, states[i].old[0], states[i].old[1]);
		if (states[i].new[0])
			cluster_secrets_add_key(&fixture.secrets, NEW, states[i].new[0], states[i].new[1]);
		expect_success(&fixture, NEW);
		cr_expect_str_eq(buf_text(&fixture.told), states[i].told, "state %zu: %s", i, buf_text(&fixture.told));
		stop(&fixture);
	}
}

Test(keyring, a_transient_failure_of_any_write_is_overcome)
{
	for (int i = 0; i < 5 * 2; i++) {
		struct cluster_secrets how = { .fail_at = i / 2 + 1, .fail_after = i % 2, .is_transient = true };
		struct fixture fixture;

		start(&fixture, &how, NULL);
		cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
		expect_success(&fixture, NULL);
		cr_expect_geq(fixture.secrets.writes, how.fail_at, "case %d", i);
		stop(&fixture);
	}
}

Test(keyring, a_killed_run_is_continued)
{
	for (int i = 0; i < 5 * 2; i++) {
		struct cluster_secrets how = { .fail_at = i / 2 + 1, .fail_after = i % 2 };
		struct fixture fixture;

		start(&fixture, &how, NULL);
		cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
		cr_expect_eq(run(&fixture), -1, "write %d", how.fail_at);
		expect_success(&fixture, NULL);
		stop(&fixture);
	}
}

Test(keyring, without_the_lease_nothing_is_changed)
{
	int points = 0;

	for (bool over = false; !over; points++) {
		struct fixture fixture;

		start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
		cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
		fixture.lost_at = points + 1;
		over = run(&fixture) == 0;
		if (!over) {
			cr_expect_eq(fixture.scene.err.kind, ERR_CONFLICT, "%s", fixture.scene.err.message);
			cr_expect_eq(fixture.secrets.writes, fixture.writes_then, "lost at the %dth time", points + 1);
			expect_success(&fixture, NULL);
		}
		stop(&fixture);
	}
	cr_expect_gt(points, 10, "kept %d times only", points);
}

/* ------------------------------------------------------------------------------------- what hinders */

Test(keyring, a_ring_with_another_key_is_not_changed)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 0);
	cluster_secrets_add_key(&fixture.secrets, NEW, 3, 3);
	expect_failure(&fixture, ERR_REFUSED, "not all agents use the gossip key in secret/consul-gossip");
	cr_expect_eq(fixture.secrets.writes, 0);
	stop(&fixture);
}

Test(keyring, a_member_that_does_not_answer_stops_it)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .nodes = 2 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 2, 2);
	expect_failure(&fixture, ERR_REFUSED, "only 2 of 3 agents in the LAN gossip pool respond to consul-0");
	cr_expect_eq(fixture.secrets.writes, 0);
	stop(&fixture);
}

Test(keyring, waits_for_a_server_that_is_not_yet_in_the_wan_pool)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .wan_lag = 2 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_success(&fixture, NULL);
	cr_expect_str_eq(buf_text(&fixture.told),
	                 "waiting for all servers to join the WAN gossip pool\n" TOLD_NEXT TOLD_INST TOLD_USED TOLD_KEPT
	                     TOLD_REMOVE);
	stop(&fixture);
}

Test(keyring, a_server_that_never_joins_the_wan_pool_stops_it)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ .wan_lag = INT_MAX }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	fixture.timeout_ms = 500;
	while (run(&fixture) < 0 && fixture.scene.err.kind == ERR_TIMEOUT)
		fixture.timeout_ms = patience_more(fixture.timeout_ms);
	cr_assert_eq(fixture.scene.err.kind, ERR_REFUSED, "%s", fixture.scene.err.message);
	cr_expect(strstr(fixture.scene.err.message, "only 2 of 3 agents in the WAN gossip pool"));
	cr_expect(strstr(fixture.scene.err.hint, "-- members -wan"), "%s", fixture.scene.err.hint);
	cr_expect_eq(fixture.secrets.writes, 0);
	stop(&fixture);
}

static void expect_check(const struct cluster_server *servers, const char *words)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, &(struct cluster_options){ .servers = servers, .count = 3 });
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_failure(&fixture, ERR_REFUSED, words);
	cr_expect_eq(apiserver_count(fixture.scene.api, NULL, "/v1/operator/keyring"), 0, "nothing was asked yet");
	stop(&fixture);
}

Test(keyring, all_members_are_necessary)
{
	static const struct cluster_server without_pod[] = { { 0 }, { 0 }, { .no_pod = true, .member = 'l' } };
	static const struct cluster_server failed[] = { { 0 }, { 0 }, { .member = 'f' } };
	static const struct cluster_server silent[] = { { 0 }, { .agent = AGENT_DOWN, .member = 'a' }, { 0 } };
	static const struct cluster_server apart[] = { { 0 }, { .sees = "-a-" }, { 0 } };
	static const struct cluster_server plain[] = { { .unencrypted = true }, { 0 }, { 0 } };

	expect_check(without_pod, "consul-0 does not see consul-2 as alive");
	expect_check(failed, "consul-2 is failed in the member list of consul-0: if the key were changed now, that "
	                     "member would miss the new key");
	expect_check(silent, "cannot read the member list of consul-1");
	expect_check(apart, "consul-1 does not see consul-0 as alive");
	expect_check(plain, "consul-0 does not encrypt gossip");
}

Test(keyring, a_lost_answer_is_asked_for_again_but_not_for_ever)
{
	for (unsigned lost = 10; lost <= 11; lost++) {
		const struct apiserver_route routes[] = {
			{ .pod = "*",
			  .method = "PUT",
			  .path = "/v1/operator/keyring",
			  .times = lost,
			  .answer = { .status = 500,
			              .headers = "Retry-After: 0\r\n",
			              .body = "1 error occurred: * WAN error: 2/3 nodes reported success" } },
			{ 0 }
		};
		struct fixture fixture;

		start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
		cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
		scene_script(&fixture.scene, routes, NULL);
		if (lost == 11) {
			cr_assert_eq(run(&fixture), -1);
			cr_expect_not_null(strstr(fixture.scene.err.message, "2/3 nodes reported success"));
		}
		expect_success(&fixture, NULL);
		stop(&fixture);
	}
}

Test(keyring, a_token_without_permission_is_named)
{
	static const struct apiserver_route routes[] = { { .pod = "*",
		                                           .path = "/v1/operator/keyring",
		                                           .answer = { .status = 500,
		                                                       .body = "Reading keyring denied by ACLs" } },
		                                         { 0 } };
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
	scene_script(&fixture.scene, routes, NULL);
	expect_failure(&fixture, ERR_FORBIDDEN, "Consul on consul-0 refuses to list the gossip keys: Reading keyring");
	cr_expect(strstr(fixture.scene.err.hint, "keyring:write"), "%s", fixture.scene.err.hint);
	stop(&fixture);
}

Test(keyring, another_users_secret_is_not_changed)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, NULL);
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	json_set(cJSON_GetObjectItem(cJSON_GetObjectItem(fixture.secrets.secrets, "consul-gossip"), "metadata"),
	         "labels", NULL);
	expect_failure(&fixture, ERR_REFUSED, "secret/consul-gossip was not created by deploy");
	json_set(fixture.secrets.secrets, "consul-gossip", NULL);
	expect_failure(&fixture, ERR_REFUSED, "secret/consul-gossip: ");
	stop(&fixture);
}

Test(keyring, old_volumes_with_the_old_key_are_named)
{
	struct fixture fixture;

	start(&fixture, &(struct cluster_secrets){ 0 }, &(struct cluster_options){ .count = 3, .leftover_claims = 2 });
	cluster_secrets_add_key(&fixture.secrets, OLD, 3, 3);
	expect_success(&fixture, NULL);
	cr_expect(strstr(buf_text(&fixture.told), "the data in data-consul-3 and data-consul-4 still has the old key"),
	          "%s", buf_text(&fixture.told));
	cr_expect(strstr(buf_text(&fixture.told), "`kubectl consul scale 3 --delete-claims -n consul`"), "%s",
	          buf_text(&fixture.told));
	stop(&fixture);
}

/* ---------------------------------------------------------------------------------------------- pure */

Test(keyring, a_failed_client_stops_it_too)
{
	struct cluster_state snapshot;
	struct err err = ERR_INIT;

	sample_init(&snapshot, 3);
	cr_expect_eq(keyring_check(&snapshot, &err), 0, "%s", err.message);
	sample_add_member(&snapshot, "web-7", "10.0.9.9", MEMBER_ALIVE, false);
	cr_expect_eq(keyring_check(&snapshot, &err), 0, "%s", err.message);
	cr_expect_eq(keyring_alive(&snapshot), 4);
	sample_see(&snapshot, -1, "web-7", MEMBER_FAILED);
	cr_expect_eq(keyring_check(&snapshot, &err), -1);
	cr_expect(str_starts_with(err.message, "web-7 is failed in the member list of consul-0"), "%s", err.message);
	err_release(&err);
	sample_see(&snapshot, -1, "web-7", MEMBER_LEFT);
	cr_expect_eq(keyring_check(&snapshot, &err), 0, "%s", err.message);
	cluster_state_release(&snapshot);
}

Test(keyring, invalid_answers_are_not_quoted)
{
	static const char *const texts[] = { "", "{}", "[]", "[{\"Keys\":3}]", "[{\"Keys\":{\"" OLD "\":3}", "7" };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct keyring ring = KEYRING_INIT;
		struct err err = ERR_INIT;

		cr_expect_eq(keyring_decode(texts[i], strlen(texts[i]), &ring, &err), -1, "%s", texts[i]);
		cr_expect_eq(err.kind, ERR_PROTOCOL);
		cr_expect_null(strstr(err.message, OLD));
		err_release(&err);
	}
}
