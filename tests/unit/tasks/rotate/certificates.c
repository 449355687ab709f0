/* consul/renew: new certificates, from every state in which a run can have been killed to the same end. */
#include <criterion/criterion.h>

#include "renew_scene.h"
#include "consul/security/ca.h"
#include "consul/model/tls/certificate.h"
#include "util/mem.h"
#include "util/str.h"

static const struct renew_request plain = { .datacenter = "dc1", .cluster_domain = "cluster.local" };
static const struct renew_request another = { .datacenter = "dc1",
	                                      .cluster_domain = "cluster.local",
	                                      .new_authority = true };

static struct fake world;

static void set_up(void)
{
	fake_make_authorities();
	fake_start(&world, 365);
}

static void tear_down(void)
{
	fake_stop(&world);
	fake_release_authorities();
}

/* These need minutes of CPU when sanitized. Criterion leaks if time limits differ, so that of tests/run ends a hang. */
TestSuite(renew, .init = set_up, .fini = tear_down);

static void expect_fine(struct fake *fake, const struct renew_request *request)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(fake_run(fake, request, &err), 0, "killed at %zu before: %s", fake->kill_at, err.message);
}

static void expect_refused(struct fake *fake, const struct renew_request *request, enum err_kind kind,
                           const char *message)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(fake_run(fake, request, &err), -1, "not refused: %s", message);
	cr_expect_eq(err.kind, kind, "%d: %s", (int)err.kind, err.message);
	cr_expect(strstr(err.message, message), "\"%s\" is not in: %s", message, err.message);
}

static void expect_lines(const struct fake *fake, const char *expected)
{
	_cleanup_free_ char *lines = strv_join(&fake->lines, "\n", "\n");

	cr_expect_str_eq(lines, expected);
}

/* All present what the Secret has; the Secrets fit together. */
static void expect_settled(const struct fake *fake)
{
	_cleanup_err_ struct err err = ERR_INIT;

	for (size_t i = 0; i < FAKE_SERVERS; i++) {
		cr_expect_str_eq(fake->loaded[i].certificate, fake->secrets.certificate);
		cr_expect_str_eq(fake->loaded[i].bundle, fake->secrets.bundle);
	}
	cr_expect_str_eq(fake->secrets.bundle, fake->secrets.authority.certificate);
	cr_expect_eq(certificate_verify(fake->secrets.certificate, fake->secrets.bundle, FAKE_NOW, &err), 0);
	cr_expect_null(fake->secrets.next.certificate);
	cr_expect_null(fake->secrets.next.key);
}

/* ----------------------------------------------------------------------------------- to the end at once */

Test(renew, a_certificate_is_renewed_by_the_same_authority)
{
	_cleanup_free_ char *before = NULL;

	before = xstrdup(world.secrets.certificate);
	expect_fine(&world, &plain);
	expect_settled(&world);
	cr_expect_str_neq(world.secrets.certificate, before);
	cr_expect_str_eq(world.secrets.authority.certificate, fake_authority.certificate);
	cr_expect_eq(world.writes, 1);
	expect_lines(&world, "secret/consul-tls has a new certificate\nconsul-0 presents the new certificate\n"
	                     "consul-1 presents the new certificate\nconsul-2 presents the new certificate");
}

Test(renew, servers_and_agents_get_the_stored_lifetime)
{
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	world.certificate_days = 90;
	expect_fine(&world, &plain);
	cr_assert_eq(certificate_read(world.secrets.certificate, &certificate, &err), 0);
	cr_expect_eq(certificate.not_after - certificate.not_before + 1, 90 * FAKE_DAY_S);
	cr_expect_eq(world.agent_renewals, 1);
}

Test(renew, the_ca_stays_if_the_agents_could_not_get_the_new_one)
{
	world.agents_use_config_map = true;
	expect_refused(&world, &another, ERR_REFUSED, "configmap/consul-ca, which cannot be updated");
	cr_expect_eq(world.writes, 0);
	cr_expect_null(world.mark);
}

Test(renew, the_ca_stays_if_the_snapshot_jobs_could_not_get_the_new_one)
{
	world.jobs_use_config_map = true;
	expect_refused(&world, &another, ERR_REFUSED, "the snapshot jobs read the CA from configmap/consul-ca");
	cr_expect_eq(world.writes, 0);
}

Test(renew, one_that_has_expired_is_renewed)
{
	struct fake fake;

	fake_start(&fake, 1);
	fake.lag_ms = 0;
	fake.secrets.next = (struct key_pair)KEY_PAIR_INIT;
	for (size_t i = 0; i < FAKE_SERVERS; i++) /* no server trusts another one now: only the end is checked */
		replace_string(&fake.loaded[i].certificate, fake_issue(&fake_authority, 365));
	expect_fine(&fake, &plain);
	expect_settled(&fake);
	fake_stop(&fake);
}

Test(renew, another_authority_needs_three_restarts)
{
	expect_fine(&world, &another);
	expect_settled(&world);
	cr_expect_str_neq(world.secrets.authority.certificate, fake_authority.certificate);
	cr_expect_not_null(world.secrets.authority.key);
	cr_expect_eq(world.writes, 5);
	expect_lines(&world, "secret/consul-ca now also contains the new CA, which is not in use yet\n"
	                     "secret/consul-tls now trusts both the old CA and the new CA (step 1 of 3)\n"
	                     "consul-0 presents the new certificate\nconsul-1 presents the new certificate\n"
	                     "consul-2 presents the new certificate\n"
	                     "secret/consul-tls now has a certificate signed by the new CA (step 2 of 3)\n"
	                     "consul-0 presents the new certificate\nconsul-1 presents the new certificate\n"
	                     "consul-2 presents the new certificate\n"
	                     "secret/consul-tls now trusts only the new CA (step 3 of 3)\n"
	                     "consul-0 presents the new certificate\nconsul-1 presents the new certificate\n"
	                     "consul-2 presents the new certificate\n"
	                     "secret/consul-ca now contains only the new CA");
}

Test(renew, an_expired_authority_is_replaced_in_one_turn_without_its_key)
{
	_cleanup_(renew_step_release) struct renew_step prepared = RENEW_STEP_INIT, replaced = RENEW_STEP_INIT;
	_cleanup_(renew_step_release) struct renew_step last = RENEW_STEP_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	struct renew_order order = {
		.request = &plain, .name = "consul", .namespace_name = "demo", .now_s = FAKE_NOW + 4000 * FAKE_DAY_S
	};
	struct renew_state state;

	state = world.secrets;
	state.authority.key = NULL;
	cr_assert_eq(renew_next(&state, &order, &prepared, &err), -1);
	cr_expect(strstr(err.hint, "kubectl consul rotate ca"), "%s", err.hint);
	err_release(&err);

	order.request = &another;
	cr_assert_eq(renew_next(&state, &order, &prepared, &err), 0, "%s", err.message);
	state.next = prepared.next;
	cr_assert_eq(renew_next(&state, &order, &replaced, &err), 0, "%s", err.message);
	cr_assert_eq(replaced.kind, RENEW_REPLACE);
	cr_expect_eq(certificate_verify(replaced.server.certificate, replaced.bundle, order.now_s, &err), 0);

	state.bundle = replaced.bundle;
	state.certificate = replaced.server.certificate;
	order.settled = true;
	cr_assert_eq(renew_next(&state, &order, &last, &err), 0, "%s", err.message);
	cr_expect_eq(last.kind, RENEW_ADOPT);
}

/* ---------------------------------------------------------------------------------------- killed anywhere */

/* Starts the fake, and kills a run at that call. Returns false if the run ended before the call. */
static bool kill_run(struct fake *fake, const struct renew_request *request, size_t at, bool after)
{
	_cleanup_err_ struct err err = ERR_INIT;

	fake_start(fake, 365);
	fake->kill_at = at;
	fake->kill_after = after;
	if (fake_run(fake, request, &err) == 0)
		return false;
	cr_assert_eq(err.kind, ERR_INTERRUPTED, "%s", err.message);
	fake->kill_at = FAKE_NEVER;
	return true;
}

/* A user who only wants a renewal completes the change. */
static void expect_continued(struct fake *fake, const struct renew_request *killed, size_t at)
{
	_cleanup_free_ char *written = xstrdup(fake->secrets.certificate);
	bool unsettled = false;

	for (size_t i = 0; i < FAKE_SERVERS; i++)
		unsettled |= !str_equal(fake->loaded[i].certificate, written);
	expect_fine(fake, &plain);
	expect_settled(fake);
	if (unsettled && killed == &plain)
		cr_expect_str_eq(fake->secrets.certificate, written, "killed at %zu: started again", at);
}

/* Returns false if the run ended before that call. Most calls only read, so each state is continued only once. */
static bool kill_and_continue(const struct renew_request *request, size_t at, bool after, struct strv *states)
{
	struct fake fake;
	const bool is_killed = kill_run(&fake, request, at, after);
	_cleanup_free_ char *state = fake_describe(&fake);

	if (is_killed && !strv_contains(states, state)) {
		strv_add(states, state);
		expect_continued(&fake, request, at);
		fake_stop(&fake);

		/* The same again, but a server restarts between the two runs. */
		cr_assert(kill_run(&fake, request, at, after));
		fake_load(&fake, 1);
		fake_expect_trust(&fake);
		expect_continued(&fake, request, at);
	}
	fake_stop(&fake);
	return is_killed;
}

static void kill_everywhere(const struct renew_request *request)
{
	_cleanup_strv_ struct strv states = STRV_INIT;
	size_t points = 0;

	for (size_t at = 0; kill_and_continue(request, at, false, &states); at++)
		points++;
	for (size_t at = 0; kill_and_continue(request, at, true, &states); at++)
		points++;
	cr_expect_gt(points, 25, "%zu points only", points);
	cr_expect_gt(states.count, FAKE_SERVERS + 1, "%zu states only", states.count);
}

Test(renew, a_killed_renewal_is_continued)
{
	kill_everywhere(&plain);
}

Test(renew, a_killed_change_of_the_authority_is_continued)
{
	kill_everywhere(&another);
}

/* -------------------------------------------------------------------------------------- other cases */

Test(renew, without_the_lease_nothing_is_changed)
{
	size_t points = 0;

	for (bool over = false; !over; points++) {
		_cleanup_err_ struct err err = ERR_INIT;
		struct fake fake;

		fake_start(&fake, 365);
		fake.lost_at = points + 1;
		over = fake_run(&fake, &another, &err) == 0;
		if (!over) {
			cr_expect_eq(err.kind, ERR_CONFLICT, "%s", err.message);
			cr_expect_eq(fake.effects, 0, "lost at the %zuth time, and changed %zu things", points + 1,
			             fake.effects);
			fake.lost_at = 0;
			expect_fine(&fake, &another);
		}
		expect_settled(&fake);
		fake_stop(&fake);
	}
	cr_expect_gt(points, 25, "kept %zu times only", points);
}

Test(renew, the_lease_is_renewed_while_waiting_for_a_server)
{
	world.stuck = 1;
	expect_refused(&world, &plain, ERR_TIMEOUT,
	               "consul-0 does not present the certificate from secret/consul-tls yet");
	cr_expect_eq(world.gap_ms, 3000);
}

/* ---------------------------------------------------------------------------------------- what goes wrong */

Test(renew, a_server_that_does_not_use_it_stops_all)
{
	_cleanup_free_ char *before = NULL;

	before = xstrdup(world.secrets.certificate);
	world.stuck = 2;
	expect_refused(&world, &plain, ERR_TIMEOUT,
	               "consul-1 does not present the certificate from secret/consul-tls yet");
	cr_expect_str_eq(world.loaded[2].certificate, before, "consul-2 was told although consul-1 is late");
	cr_expect_eq(world.now_ms, 300000);
}

Test(renew, a_failed_reload_is_retried)
{
	world.reload_error = ERR_FAILED;
	expect_refused(&world, &plain, ERR_TIMEOUT,
	               "consul-0 does not present the certificate from secret/consul-tls: no reload");
	world.reload_error = ERR_NONE;
	expect_fine(&world, &plain);
	expect_settled(&world);
	cr_expect_eq(world.writes, 1);
}

Test(renew, a_missing_permission_ends_it_at_once)
{
	world.reload_error = ERR_FORBIDDEN;
	expect_refused(&world, &plain, ERR_FORBIDDEN, "no reload");
	cr_expect_eq(world.now_ms, 0);
}

Test(renew, without_https_or_after_a_conflict_nothing_is_done)
{
	world.no_https = true;
	expect_refused(&world, &plain, ERR_REFUSED, "consul-0 has no HTTPS port: TLS is disabled");
	world.no_https = false;
	world.conflict = true;
	expect_refused(&world, &plain, ERR_CONFLICT, "it changed");
	cr_expect_eq(world.writes, 0);
	cr_expect_eq(world.reloads, 0);
}

/* ------------------------------------------------------------------------------------- people's authorities */

Test(renew, a_key_that_the_user_keeps_is_required)
{
	struct renew_request given = plain, wrong = plain;
	const struct strv none = STRV_INIT;

	given.authority = &fake_authority;
	wrong.authority = &fake_other;
	wrong.added = wrong.dropped = &none; /* `deploy` never changes the CA. */
	free_secret(TAKE(world.secrets.authority.key));
	expect_refused(&world, &plain, ERR_REFUSED, "the private key of the current CA (CN=consul.demo CA)");
	expect_refused(&world, &another, ERR_REFUSED, "the private key of the current CA (CN=consul.demo CA)");
	expect_refused(&world, &wrong, ERR_REFUSED,
	               "the CA that you passed (CN=other CA) is not the current CA (CN=consul.demo CA)");
	cr_expect_eq(world.writes, 0);
	expect_fine(&world, &given);
	expect_settled(&world);
	cr_expect_null(world.secrets.authority.key, "the user's key was stored");
}

Test(renew, the_users_key_allows_another_authority)
{
	struct renew_request change = another, not_its_key = another;

	change.key_in_use = fake_authority.key;
	not_its_key.key_in_use = fake_other.key;
	free_secret(TAKE(world.secrets.authority.key));
	expect_refused(&world, &not_its_key, ERR_INVALID, "--tls-ca-key-in-use");
	cr_expect_eq(world.writes, 0);
	expect_fine(&world, &change);
	expect_settled(&world);
	cr_expect_str_neq(world.secrets.authority.certificate, fake_authority.certificate);
}

Test(renew, a_change_to_the_users_authority_does_not_store_its_key)
{
	struct renew_request theirs = another, third = another;
	struct key_pair new_one = KEY_PAIR_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(certificate_make_authority("third CA", FAKE_NOW, 10, &new_one, &err), 0);
	theirs.authority = &fake_other;
	third.authority = &new_one;
	world.kill_at_write = 2; /* after step 1 */
	expect_refused(&world, &theirs, ERR_INTERRUPTED, "killed");
	cr_expect_not_null(world.secrets.next.certificate);
	cr_expect_null(world.secrets.next.key);
	expect_refused(&world, &plain, ERR_REFUSED, "the private key of the next CA (CN=other CA)");
	expect_refused(&world, &third, ERR_REFUSED, "a change to another CA (CN=other CA, fingerprint ");
	expect_fine(&world, &theirs);
	expect_settled(&world);
	cr_expect_str_eq(world.secrets.authority.certificate, fake_other.certificate);
	cr_expect_null(world.secrets.authority.key);
	key_pair_release(&new_one);
}

/* The users lost it before it signed anything. What the error says to type takes next.crt away. */
Test(renew, a_change_whose_new_key_is_lost_can_be_cancelled)
{
	struct renew_request theirs = another;
	_cleanup_err_ struct err err = ERR_INIT;

	theirs.authority = &fake_other;
	world.kill_at_write = 2; /* after step 1 */
	expect_refused(&world, &theirs, ERR_INTERRUPTED, "killed");
	cr_assert_eq(fake_run(&world, &plain, &err), -1);
	cr_expect_not_null(strstr(err.hint, "kubectl patch secret consul-ca -n demo --type=json -p "
	                                    "'[{\"op\":\"remove\",\"path\":\"/data/next.crt\"}]'"));
	key_pair_release(&world.secrets.next);
	expect_fine(&world, &plain);
	cr_expect_str_eq(world.secrets.authority.certificate, fake_authority.certificate);
	expect_fine(&world, &another);
	expect_settled(&world);
	cr_expect_null(strstr(world.secrets.bundle, fake_other.certificate));
}

Test(renew, inconsistent_secrets_are_not_changed)
{
	replace_string(&world.secrets.bundle, xstrdup(fake_other.certificate));
	expect_refused(&world, &plain, ERR_REFUSED,
	               "ca.crt in secret/consul-tls does not contain the CA from secret/consul-ca");
	replace_string(&world.secrets.bundle, xstrdup(fake_authority.certificate));
	replace_string(&world.secrets.certificate, fake_issue(&fake_other, 365));
	expect_refused(&world, &plain, ERR_REFUSED,
	               "the CA in secret/consul-ca did not sign tls.crt in secret/consul-tls");
	replace_string(&world.secrets.certificate, xstrdup("no"));
	expect_refused(&world, &plain, ERR_INVALID, "secret/consul-tls: tls.crt: no PEM certificate found");
	cr_expect_eq(world.writes, 0);
}

/* --------------------------------------------------------------------------------------------- names */

/* The names of the certificate in the Secret, one after the other. */
static char *names_of(const struct fake *fake)
{
	struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	char *names;

	cr_assert_eq(certificate_read(fake->secrets.certificate, &certificate, &err), 0, "%s", err.message);
	names = strv_join(&certificate.names, " ", " ");
	certificate_release(&certificate);
	return names;
}

Test(renew, the_names_stay_until_another_domain_is_given)
{
	_cleanup_free_ char *first = NULL, *renewed = NULL, *by_another = NULL, *changed = NULL;
	struct fake fake;

	fake_start(&fake, 100);
	expect_fine(&fake, &(struct renew_request){ .datacenter = "dc1", .cluster_domain = "corp.example." });
	first = names_of(&fake);
	cr_assert(strstr(first, ".svc.corp.example "), "%s", first);
	expect_fine(&fake, &(struct renew_request){ .datacenter = "dc1" });
	renewed = names_of(&fake);
	cr_expect_str_eq(renewed, first);
	expect_fine(&fake, &(struct renew_request){ .datacenter = "dc1", .new_authority = true });
	by_another = names_of(&fake);
	cr_expect_str_eq(by_another, first);

	/* Also while the servers still present an earlier certificate. */
	replace_string(&fake.loaded[0].certificate, fake_issue(&fake_authority, 100));
	replace_string(&fake.secrets.bundle, xasprintf("%s%s", fake.secrets.bundle, fake_authority.certificate));
	for (size_t i = 0; i < FAKE_SERVERS; i++)
		replace_string(&fake.loaded[i].bundle, xstrdup(fake.secrets.bundle));
	expect_fine(&fake, &(struct renew_request){ .datacenter = "dc1", .cluster_domain = "other.example" });
	changed = names_of(&fake);
	cr_expect(strstr(changed, ".svc.other.example ") && !strstr(changed, "corp.example"), "%s", changed);
	fake_stop(&fake);
}

/* -------------------------------------------------------------------------------------- pauses and names */

static const struct renew_request pausing = { .datacenter = "dc1", .new_authority = true, .pauses = true };

Test(renew, a_pause_comes_when_all_trust_both_and_use_the_old_authority)
{
	_cleanup_err_ struct err err = ERR_INIT;
	const struct strv none = STRV_INIT;

	expect_fine(&world, &pausing);
	expect_fine(&world, &pausing);
	expect_refused(&world, &(struct renew_request){ .datacenter = "dc1", .added = &none, .dropped = &none },
	               ERR_REFUSED, "a rotation of the CA is paused");
	cr_expect_eq(world.writes, 2);
	for (size_t i = 0; i < FAKE_SERVERS; i++) {
		bool trusts_next = false;

		cr_assert_eq(
		    certificate_is_part(world.secrets.next.certificate, world.loaded[i].bundle, &trusts_next, &err), 0);
		cr_expect(trusts_next);
		cr_expect_eq(
		    certificate_verify(world.loaded[i].certificate, fake_authority.certificate, FAKE_NOW, &err), 0);
	}
	expect_fine(&world, &another);
	expect_settled(&world);
	cr_expect_eq(world.writes, 5);
}

Test(renew, there_is_no_pause_after_the_second_turn)
{
	expect_fine(&world, &pausing);
	world.stuck = 1;
	expect_refused(&world, &another, ERR_TIMEOUT, "does not present");
	expect_refused(&world, &pausing, ERR_REFUSED, "the servers' certificate is already signed by the new CA");
}

Test(renew, names_are_added_and_dropped_and_a_new_authority_keeps_them)
{
	_cleanup_strv_ struct strv first = STRV_INIT, none = STRV_INIT, dropped = STRV_INIT;
	_cleanup_(certificate_release) struct certificate certificate = CERTIFICATE_INIT;
	_cleanup_err_ struct err err = ERR_INIT;

	strv_split(&first, "a.example b.example 203.0.113.7", ' ');
	strv_split(&dropped, "a.example localhost", ' ');
	expect_fine(&world, &(struct renew_request){ .datacenter = "dc1", .added = &first, .dropped = &none });
	expect_fine(&world, &(struct renew_request){ .datacenter = "dc1", .added = &none, .dropped = &dropped });
	expect_fine(&world, &another);
	expect_settled(&world);
	cr_assert_eq(certificate_read(world.secrets.certificate, &certificate, &err), 0);
	cr_expect(certificate_has_name(&certificate, "b.example") && strv_contains(&certificate.names, "203.0.113.7"));
	cr_expect(certificate_has_name(&certificate, "localhost"), "the servers' own names stay");
	cr_expect_not(certificate_has_name(&certificate, "a.example"));
}

/* --------------------------------------------------------------------------- a Secret that another tool renews */

static const struct renew_request asked = { .datacenter = "dc1" };

Test(renew, the_secret_of_another_tool_is_only_overwritten_by_force)
{
	world.secrets.renewer = "cert-manager";
	expect_refused(&world, &asked, ERR_REFUSED, "cert-manager renews secret/consul-tls");
	expect_refused(&world, &another, ERR_REFUSED, "cert-manager renews secret/consul-tls");
	cr_expect_eq(world.writes + world.reloads, 0);
	expect_fine(&world, &(struct renew_request){ .datacenter = "dc1", .overwrites = true });
	expect_settled(&world);
	cr_expect_eq(world.writes, 1);
}

Test(renew, the_renewal_of_another_tool_is_loaded_if_servers_can_use_it)
{
	struct fake fake;

	fake_start(&fake, 20);
	fake.secrets.renewer = "another tool";
	replace_string(&fake.secrets.certificate, fake_issue(&fake_authority, 1));
	expect_refused(&fake, &asked, ERR_REFUSED, "its certificate has expired");
	replace_string(&fake.secrets.certificate, fake_issue(&fake_authority, 30));
	err_set(&fake.secrets.unusable, ERR_INVALID, "its private key does not match");
	expect_refused(&fake, &asked, ERR_REFUSED,
	               "the servers cannot use secret/consul-tls: its private key does not match");
	cr_expect_eq(fake.reloads, 0);
	err_release(&fake.secrets.unusable);
	expect_fine(&fake, &asked);
	expect_settled(&fake);
	cr_expect_eq(fake.writes, 0);
	fake_stop(&fake);
}

Test(renew, an_unusable_certificate_of_deploy_is_replaced_and_not_loaded)
{
	replace_string(&world.secrets.certificate, fake_issue(&fake_authority, 365));
	err_set(&world.secrets.unusable, ERR_INVALID, "its private key does not match");
	expect_fine(&world, &asked);
	cr_expect_eq(world.writes, 1);
}

/* ------------------------------------------------------------------------------------- unfinished rotations */

static bool is_paused(void)
{
	_cleanup_err_ struct err err = ERR_INIT;

	return world.secrets.next.certificate && str_equal(world.mark, "paused") &&
	       certificate_verify(world.loaded[0].certificate, fake_authority.certificate, FAKE_NOW, &err) == 0;
}

Test(renew, a_renewal_does_not_skip_the_pause_of_an_interrupted_run)
{
	world.kill_at_write = 2;
	expect_refused(&world, &pausing, ERR_INTERRUPTED, "killed");
	expect_refused(&world, &asked, ERR_REFUSED, "a rotation of the CA is in progress");
	expect_fine(&world, &another);
	cr_expect(is_paused());
}

Test(renew, a_rotation_without_a_recorded_intent_pauses)
{
	world.kill_at_write = 2;
	expect_refused(&world, &another, ERR_INTERRUPTED, "killed");
	replace_string(&world.mark, xstrdup("true")); /* as 11991bd8 writes it */
	expect_refused(&world, &asked, ERR_REFUSED, "a rotation of the CA is in progress");
	expect_fine(&world, &another);
	cr_expect(is_paused());
	expect_fine(&world, &another);
	expect_settled(&world);
	cr_expect_null(world.mark);
}

Test(renew, passing_the_current_ca_for_a_renewal_does_not_end_a_pause)
{
	expect_fine(&world, &pausing);
	expect_refused(&world, &(struct renew_request){ .authority = &fake_authority }, ERR_REFUSED, "is paused");
	cr_expect(is_paused());
}

Test(renew, resuming_after_the_last_step_does_not_replace_the_ca_again)
{
	world.kill_at_write = 5;
	expect_refused(&world, &another, ERR_INTERRUPTED, "killed");
	expect_fine(&world, &another);
	cr_expect_eq(world.writes, 5);
	cr_expect_null(world.mark);
}

Test(renew, a_refused_first_write_leaves_no_record)
{
	world.conflict = true;
	expect_refused(&world, &pausing, ERR_CONFLICT, "it changed");
	cr_expect_null(world.mark);
}
