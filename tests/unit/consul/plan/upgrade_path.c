/*
 * Which version may follow which. No such upgrade was run here: the ways are written from Consul's documentation, as
 * include/consul/plan/upgrade_path.h names it.
 */
#include <criterion/criterion.h>

#include "consul/manifest/manifest.h"
#include "consul/plan/upgrade_path.h"
#include "util/buf.h"
#include "util/mem.h"
#include "util/str.h"

#define HEX64 "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static struct upgrade_version version(const char *text)
{
	struct upgrade_version version;

	cr_assert(upgrade_version_read(text, &version), "%s", text);
	return version;
}

static const char *verdict_name(enum upgrade_verdict verdict)
{
	static const char *const names[] = { [UPGRADE_ALLOWED] = "allowed",
		                             [UPGRADE_TOO_FAR] = "too far",
		                             [UPGRADE_TOO_OLD] = "too old",
		                             [UPGRADE_BACK] = "back",
		                             [UPGRADE_TO_COMMUNITY] = "to community" };

	return names[verdict];
}

/* "too far: 1.10.12 1.12.9 1.14" */
static char *way(const char *oldest, const char *newest, const char *target)
{
	struct upgrade_version from = version(oldest), until = version(newest), to = version(target);
	struct upgrade_path path;
	struct buf out = BUF_TEXT;

	upgrade_path_find(&from, &until, &to, false, &path);
	buf_adds(&out, verdict_name(path.verdict));
	for (size_t i = 0; i < path.count; i++) {
		_cleanup_free_ char *text = upgrade_version_text(&path.steps[i]);

		buf_addf(&out, "%s %s", i == 0 ? ":" : "", text);
	}
	return buf_detach(&out);
}

Test(upgrade_path, ways)
{
	static const struct {
		const char *from;
		const char *to;
		const char *way;
	} rows[] = {
		{ "1.14.11", "1.14.11", "allowed: 1.14.11" },
		{ "1.14.3", "1.14.11", "allowed: 1.14.11" },
		{ "1.14.11", "1.14.3", "allowed: 1.14.3" },
		{ "1.12.9", "1.13.9", "allowed: 1.13.9" },
		{ "1.12.9", "1.14.11", "allowed: 1.14.11" },
		{ "1.12.9", "1.14", "allowed: 1.14" },
		{ "1.12.9", "1.15.1", "too far: 1.14.11 1.15.1" },
		{ "1.8.7", "1.10.12", "allowed: 1.10.12" },
		{ "1.9.1", "1.10.12", "allowed: 1.10.12" },
		{ "1.9.1", "1.11.11", "too far: 1.10.12 1.11.11" },
		{ "1.8.7", "1.14.11", "too far: 1.10.12 1.12.9 1.14.11" },
		{ "1.8.7", "2.1.0", "too far: 1.10.12 1.12.9 1.14.11 1.16.6 1.18.2 1.20.6 1.22.7 2.0.4 2.1.0" },
		{ "1.11.2", "2.1.0", "too far: 1.13.9 1.15.10 1.17.3 1.19.2 1.21.4 2.0.4 2.1.0" },
		{ "1.20.6", "2.0.4", "too far: 1.22.7 2.0.4" },
		{ "1.21.0", "2.0.4", "allowed: 2.0.4" },
		{ "1.21.0", "2.1.0", "too far: 2.0.4 2.1.0" },
		{ "1.22.7", "2.1.0", "too far: 2.0.4 2.1.0" },
		{ "2.0.0", "2.1.0", "allowed: 2.1.0" },
		/* Lines that are not known follow the newest one that is. */
		{ "2.1.0", "2.2.0", "allowed: 2.2.0" },
		{ "2.1.0", "3.0.1", "allowed: 3.0.1" },
		{ "2.2.0", "3.0.1", "allowed: 3.0.1" },
		{ "2.0.4", "2.2.0", "too far: 2.1.0 2.2.0" },
		{ "1.7.3", "1.8.19", "too old" },
		{ "1.7.3", "1.7.14", "allowed: 1.7.14" },
		{ "0.9.0", "2.1.0", "too old" },
		{ "1.14.11", "1.12.9", "back" },
		{ "2.1.0", "2.0.4", "back" },
		{ "2.0.0", "1.22.7", "back" },
		{ "2.1.0", "1.7.3", "back" },
		/* Enterprise */
		{ "1.15.3+ent", "1.18.12+ent", "allowed: 1.18.12+ent" },
		{ "1.18.0+ent", "1.21.7+ent", "allowed: 1.21.7+ent" },
		{ "1.16.3+ent", "1.19.1+ent", "too far: 1.18.12+ent 1.19.1+ent" },
		{ "1.15.3+ent", "1.19.1+ent", "too far: 1.18.12+ent 1.19.1+ent" },
		{ "1.15.3", "1.18.2", "too far: 1.17.3 1.18.2" },
		{ "1.15.3+ent", "2.1.0+ent", "too far: 1.18.12+ent 1.21.7+ent 2.0.4+ent 2.1.0+ent" },
		{ "1.21.6+ent", "2.0.4+ent", "too far: 1.21.7+ent 2.0.4+ent" },
		{ "1.21.7+ent", "2.0.4+ent", "allowed: 2.0.4+ent" },
		{ "1.21.8+ent", "2.1.0+ent", "too far: 2.0.4+ent 2.1.0+ent" },
		{ "1.21.6+ent", "1.22.7+ent", "allowed: 1.22.7+ent" },
		{ "1.21.5", "2.0.4+ent", "too far: 1.21.7+ent 2.0.4+ent" },
		{ "1.14.11", "1.14.11+ent", "allowed: 1.14.11+ent" },
		{ "1.14.11+ent", "1.14.11", "to community" },
		{ "1.14.11+ent", "1.12.9", "to community" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *found = way(rows[i].from, rows[i].from, rows[i].to);

		cr_expect_str_eq(found, rows[i].way, "%s to %s: %s", rows[i].from, rows[i].to, found);
	}
}

Test(upgrade_path, an_upgrade_that_was_stopped_half_way_is_finished_first)
{
	_cleanup_free_ char *same = way("1.10.12", "1.12.9", "1.12.9"), *on = way("1.10.12", "1.12.9", "1.14.11");
	_cleanup_free_ char *forced = way("1.8.7", "1.14.11", "1.16.6"), *back = way("1.10.12", "1.12.9", "1.10.12");

	cr_expect_str_eq(same, "allowed: 1.12.9");
	cr_expect_str_eq(on, "too far: 1.12.9 1.14.11");
	/* The servers that were taken too far do not go back for it. */
	cr_expect_str_eq(forced, "too far: 1.14.11 1.16.6");
	cr_expect_str_eq(back, "back");
}

/* Whatever is asked: every step is one that may be taken alone, and no step leads to a version to avoid. */
Test(upgrade_path, every_step_of_a_way_may_be_taken_alone)
{
	for (int from = 8; from <= 22; from++)
		for (int enterprise = 0; enterprise < 2; enterprise++) {
			struct upgrade_version at = { 1, from, 0, enterprise }, target = { 2, 1, 0, enterprise };
			struct upgrade_path path, one;

			upgrade_path_find(&at, &at, &target, false, &path);
			cr_assert_eq(path.verdict, UPGRADE_TOO_FAR);
			for (size_t i = 0; i < path.count; i++) {
				upgrade_path_find(&at, &at, &path.steps[i], false, &one);
				cr_expect_eq(one.verdict, UPGRADE_ALLOWED, "from 1.%d, step %zu", from, i);
				cr_expect_null(upgrade_warning(&at, &path.steps[i]), "from 1.%d, step %zu", from, i);
				at = path.steps[i];
			}
		}
}

Test(upgrade_path, warnings)
{
	static const struct {
		const char *from;
		const char *to;
		const char *part; /* NULL: there is none */
	} rows[] = {
		{ "1.14.3", "1.14.11", NULL },
		{ "1.14.11", "1.14.3", "older patch release" },
		{ "1.14.11", "1.14", NULL },
		{ "1.14.11", "1.14.11", NULL },
		{ "1.12.0", "1.13.0", "1.13.9 can" },
		{ "1.13.1", "1.13.0", "older patch release" },
		{ "1.12.0", "1.13.1", NULL },
		{ "1.15.0", "1.16.1", "1.16.6 does not" },
		{ "1.16.2", "1.16.1", "1.16.6 does not" },
		{ "1.21.0", "1.22.4", "longer than 30 s" },
		{ "1.22.0", "1.22.4", "longer than 30 s" },
		{ "1.22.0", "1.22.5", NULL },
		{ "1.9.3", "1.10.11", "1.10.12, but not to an earlier" },
		{ "1.10.3", "1.10.11", NULL },
		{ "2.1.0", "2.2.0", "newer than any Consul version that this plugin knows" },
		{ "2.2.0", "2.2.1", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct upgrade_version from = version(rows[i].from), to = version(rows[i].to);
		const char *found = upgrade_warning(&from, &to);

		cr_expect(rows[i].part ? found && strstr(found, rows[i].part) : !found, "%s to %s: %s", rows[i].from,
		          rows[i].to, found ? found : "none");
	}
}

Test(upgrade_path, versions_are_read)
{
	static const struct {
		const char *text;
		const char *same; /* NULL: it is no version */
	} rows[] = {
		{ "1.8.7", "1.8.7" },
		{ "v1.8.7", "1.8.7" },
		{ "2.1", "2.1" },
		{ "1.18.0+ent", "1.18.0+ent" },
		{ "1.21.7-ent", "1.21.7+ent" },
		{ "2.0.4+ent.fips1403", "2.0.4+ent" },
		{ "1.20.0-rc1+ent", "1.20.0+ent" },
		{ "1.14.11-dev", "1.14.11" },
		{ "1.21-ent", "1.21+ent" },
		{ NULL, NULL },
		{ "", NULL },
		{ "latest", NULL },
		{ "1", NULL },
		{ "1.", NULL },
		{ ".1", NULL },
		{ "1.2x", NULL },
		{ "1.2.3.4", NULL },
		{ "1.2.", NULL },
		{ "2026-12-19", NULL },
		{ "20261219.1", NULL },
		{ "1.99999999999999999999999", NULL },
		{ "build-1.8.7", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct upgrade_version read = { 0 };
		bool is_one = upgrade_version_read(rows[i].text, &read);
		_cleanup_free_ char *text = upgrade_version_text(&read);

		cr_expect_eq(is_one, rows[i].same != NULL, "%s", rows[i].text);
		cr_expect(!rows[i].same || str_equal(text, rows[i].same), "%s: %s", rows[i].text, text);
	}
}

Test(upgrade_path, versions_are_in_order)
{
	static const char *const ordered[] = { "1.8.7", "1.8.19", "1.9.0", "1.10.12", "1.22.7", "1.22", "2.0.0" };

	for (size_t i = 0; i < ARRAY_SIZE(ordered); i++)
		for (size_t k = 0; k < ARRAY_SIZE(ordered); k++) {
			struct upgrade_version a = version(ordered[i]), b = version(ordered[k]);

			cr_expect_eq(upgrade_version_compare(&a, &b), (i > k) - (i < k), "%s, %s", ordered[i],
			             ordered[k]);
		}
}

Test(upgrade_path, images_keep_their_repository)
{
	static const struct {
		const char *image;
		const char *version; /* NULL: it tells none */
		const char *at;      /* of 1.10.12 */
	} rows[] = {
		{ "hashicorp/consul:2.1.0", "2.1.0", "hashicorp/consul:1.10.12" },
		{ "registry:5000/a/consul:v2.1.0", "2.1.0", "registry:5000/a/consul:v1.10.12" },
		{ "docker.io/hashicorp/consul:2.1.0@sha256:" HEX64, "2.1.0", "docker.io/hashicorp/consul:1.10.12" },
		{ "hashicorp/consul-enterprise:2.1.0-ent", "2.1.0+ent", "hashicorp/consul-enterprise:1.10.12-ent" },
		{ "hashicorp/consul-enterprise:2.1.0", "2.1.0+ent", "hashicorp/consul-enterprise:1.10.12" },
		{ "hashicorp/consul:2.1", "2.1", "hashicorp/consul:1.10.12" },
		{ "hashicorp/consul:latest", NULL, NULL },
		{ "hashicorp/consul", NULL, NULL },
		{ "registry:5000/consul", NULL, NULL },
		{ "consul:production", NULL, NULL },
		{ "hashicorp/consul@sha256:" HEX64, NULL, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct upgrade_version told, old = version("1.10.12");
		bool tells = upgrade_image_version(rows[i].image, &told);

		cr_expect_eq(tells, rows[i].version != NULL, "%s", rows[i].image);
		if (tells) {
			_cleanup_free_ char *text = upgrade_version_text(&told);
			_cleanup_free_ char *at = upgrade_image_at(rows[i].image, &old);

			cr_expect_str_eq(text, rows[i].version);
			cr_expect_str_eq(at, rows[i].at);
		}
	}
}

Test(upgrade_path, versions_after_1_15_come_from_the_repository_of_hashicorp)
{
	static const struct {
		const char *current, *given, *image;
	} rows[] = {
		{ "consul:1.14.11", "1.15.4", "consul:1.15.4" },
		{ "consul:1.14.11", "1.16.6", "hashicorp/consul:1.16.6" },
		{ "consul:latest", "1.16.6", "hashicorp/consul:1.16.6" },
		{ "docker.io/library/consul:1.14.11", "2.1.0", "docker.io/hashicorp/consul:2.1.0" },
		{ "registry.example/library/consul:1.14.11", "1.16.6", "registry.example/library/consul:1.16.6" },
		{ "consul:1.14.11", "consul:1.16.6", "consul:1.16.6" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_free_ char *image = upgrade_image_for(rows[i].given, rows[i].current);

		cr_expect_str_eq(image, rows[i].image);
	}
}

/* A new cluster begins with the newest line that is known. */
Test(upgrade_path, the_default_image_tells_its_version)
{
	struct upgrade_version told, newest = version("2.1.0");

	cr_assert(upgrade_image_version(MANIFEST_IMAGE, &told));
	cr_assert_eq(upgrade_version_compare(&told, &newest), 0);
}

Test(upgrade_path, warns_of_the_release_that_rejects_kv_keys)
{
	const struct upgrade_version from = { 1, 19, 2, false };
	const char *warning = upgrade_warning(&from, &(struct upgrade_version){ 1, 21, 5, false });

	cr_expect(warning && strstr(warning, "KV keys"));
	cr_expect_null(upgrade_warning(&from, &(struct upgrade_version){ 1, 21, 4, false }));
}
