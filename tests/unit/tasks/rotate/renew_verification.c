/* A rotation stores and loads only certificates that it has verified. */
#include <criterion/criterion.h>

#include "consul/model/tls/certificate_pem.h"
#include "renew_scene.h"
#include "util/mem.h"

static struct fake world;
static struct key_pair ca;
static struct renew_request request = { .datacenter = "dc1" };
static struct renew_step step;
static struct err err;

static void set_up(void)
{
	fake_make_authorities();
	fake_start(&world, 365);
}

static void tear_down(void)
{
	fake_stop(&world);
	fake_release_authorities();
	key_pair_release(&ca);
	renew_step_release(&step);
	err_release(&err);
}

TestSuite(renew_verification, .init = set_up, .fini = tear_down);

/* Sets `ca` to fake_other with one more extension. */
static void make_ca_with(int nid, const char *value)
{
	_cleanup_x509s_ STACK_OF(X509) *chain = NULL;
	_cleanup_pkey_ EVP_PKEY *key = NULL;
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
	struct buf text = BUF_TEXT;

	cr_assert_eq(certificate_load(fake_other.certificate, &chain, &err), 0);
	cr_assert_eq(certificate_load_key(fake_other.key, &key, &err), 0);
	cr_assert_eq(X509_add_ext(sk_X509_value(chain, 0), extension, -1), 1);
	cr_assert_gt(X509_sign(sk_X509_value(chain, 0), key, EVP_sha256()), 0);
	X509_EXTENSION_free(extension);
	certificate_add_pem(&text, sk_X509_value(chain, 0));
	ca = (struct key_pair){ buf_detach(&text), xstrdup(fake_other.key) };
}

static void expect_no_write(void)
{
	cr_assert_eq(fake_run(&world, &request, &err), -1);
	cr_expect(strstr(err.message, "would not be trusted"), "%s", err.message);
	cr_expect_eq(world.writes, 0);
}

static enum renew_kind next_kind(bool settled)
{
	const struct renew_order order = {
		.request = &request, .name = "consul", .namespace_name = "demo", .now_s = FAKE_NOW, .settled = settled
	};

	renew_step_release(&step);
	cr_assert_eq(renew_next(&world.secrets, &order, &step, &err), 0, "%s", err.message);
	return step.kind;
}

static void reach_the_pause(void)
{
	request.new_authority = request.pauses = true;
	cr_assert_eq(fake_run(&world, &request, &err), 0, "%s", err.message);
}

Test(renew_verification, keeps_the_certificate_if_the_signing_ca_has_an_extension_twice)
{
	make_ca_with(NID_basic_constraints, "critical,CA:TRUE");
	replace_string(&world.secrets.bundle, xasprintf("%s%s", ca.certificate, fake_authority.certificate));
	replace_string(&world.secrets.authority.certificate, xstrdup(world.secrets.bundle));
	replace_string(&world.secrets.authority.key, xstrdup(ca.key));
	expect_no_write();
}

Test(renew_verification, does_not_start_a_change_to_a_ca_that_cannot_sign_all_names)
{
	make_ca_with(NID_name_constraints, "critical,permitted;DNS:consul");
	request.new_authority = true;
	request.authority = &ca;
	expect_no_write();
}

Test(renew_verification, pauses_and_switches_if_the_new_ca_file_also_contains_the_current_ca)
{
	ca = (struct key_pair){ xasprintf("%s%s", fake_other.certificate, fake_authority.certificate),
		                xstrdup(fake_other.key) };
	request.authority = &ca;
	reach_the_pause();
	request.pauses = false;
	cr_assert_eq(fake_run(&world, &request, &err), 0, "%s", err.message);
	cr_expect_str_eq(world.secrets.authority.certificate, ca.certificate);
	cr_expect_eq(certificate_verify(world.secrets.certificate, fake_other.certificate, FAKE_NOW, &err), 0);
}

Test(renew_verification, finishes_a_change_between_two_cas_whose_keys_the_user_keeps)
{
	free_secret(TAKE(world.secrets.authority.key));
	request.new_authority = true;
	request.authority = &fake_other;
	request.key_in_use = fake_authority.key;
	cr_assert_eq(fake_run(&world, &request, &err), 0, "%s", err.message);
	cr_expect_str_eq(world.secrets.bundle, fake_other.certificate);
}

static enum renew_course course_at(int64_t now_s)
{
	const struct renew_order order = {
		.request = &request, .name = "consul", .namespace_name = "demo", .now_s = now_s
	};

	renew_step_release(&step);
	cr_assert_eq(renew_next(&world.secrets, &order, &step, &err), 0, "%s", err.message);
	return step.course;
}

Test(renew_verification, the_first_step_tells_a_dry_run_what_happens_to_the_ca)
{
	request.new_authority = true;
	request.authority = &fake_authority;
	cr_expect_eq(course_at(FAKE_NOW), RENEW_KEEPS_CA);
	request.authority = NULL;
	cr_expect_eq(course_at(FAKE_NOW), RENEW_STARTS_CHANGE);
	cr_expect_eq(course_at(FAKE_NOW + 10000 * FAKE_DAY_S), RENEW_REPLACES_EXPIRED);
	reach_the_pause();
	cr_expect_eq(course_at(FAKE_NOW), RENEW_CONTINUES_CHANGE);
}

Test(renew_verification, replaces_an_unusable_certificate_instead_of_loading_it)
{
	reach_the_pause();
	cr_expect_eq(next_kind(false), RENEW_SETTLE);
	err_set(&world.secrets.unusable, ERR_INVALID, "its private key does not match its certificate");
	cr_assert_eq(next_kind(false), RENEW_TRUST_BOTH);
	cr_expect_eq(certificate_verify(step.server.certificate, fake_authority.certificate, FAKE_NOW, &err), 0);
}

Test(renew_verification, the_chart_signs_with_the_new_ca_only_after_all_servers_trust_it)
{
	reach_the_pause();
	world.secrets.needs_handover = true;
	cr_expect_eq(next_kind(false), RENEW_SETTLE);
	cr_assert_eq(next_kind(true), RENEW_HAND_OVER);
	cr_expect(str_starts_with(step.bundle, world.secrets.next.certificate));
	cr_expect(certificate_same_bundle(step.bundle, world.secrets.bundle));
}

Test(renew_verification, a_new_ca_has_no_authority_key_identifier)
{
	_cleanup_x509s_ STACK_OF(X509) *chain = NULL;

	cr_assert_eq(certificate_load(fake_authority.certificate, &chain, &err), 0);
	cr_expect_eq(X509_get_ext_by_NID(sk_X509_value(chain, 0), NID_authority_key_identifier, -1), -1);
}
