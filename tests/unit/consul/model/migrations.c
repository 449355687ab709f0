/* The table of migrations, on the objects that each released commit has rendered. */
#include <criterion/criterion.h>

#include "consul/manifest/manifest.h"
#include "consul/model/migrations.h"
#include "consul/model/stored_format.h"
#include "util/buf.h"
#include "util/file.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* Indexed by the format. */
static const char *const recordings[STORED_FORMAT_CURRENT] = {
	[1] = "3058987/acls.yaml",         [2] = "d628472/uninstalled.json", [3] = "9fb4f92/uninstalled.json",
	[4] = "584a66e/uninstalled.json",  [5] = "4ae1c030/render.yaml",     [6] = "998cf7e5/uninstalled.json",
	[7] = "fe68de94/uninstalled.json", [8] = "11991bd8/render.yaml",     [9] = "9f5d326d/render.yaml",
};

static cJSON *recorded_set(int format)
{
	_cleanup_free_ char *path = xasprintf("tests/cli/fixtures/%s", recordings[format]);
	_cleanup_buf_ struct buf text = BUF_TEXT;
	_cleanup_json_ cJSON *json = NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(file_read(path, &text, &err), 0, "%s: tests run in the top directory", path);
	if (str_ends_with(path, ".json"))
		json = cJSON_Parse(buf_text(&text));
	else
		cr_assert_eq(yaml_parse(buf_text(&text), text.len, &json, &err), 0);
	JSON_FOR_EACH (object, cJSON_IsArray(json) ? json : json_get(json, "rendered"))
		if (str_equal(json_string_at(object, "kind"), "StatefulSet"))
			return cJSON_Duplicate(object, true);
	cr_assert_fail("%s has no StatefulSet", path);
	return NULL;
}

static cJSON *render(struct migrations migrations)
{
	return manifest_statefulset(&(struct manifest_settings){ .namespace_name = "consul",
	                                                         .name = "consul",
	                                                         .image = MANIFEST_IMAGE,
	                                                         .datacenter = MANIFEST_DATACENTER,
	                                                         .storage_size = MANIFEST_STORAGE_SIZE,
	                                                         .migrations = migrations });
}

static void expect_pending(const struct migrations *migrations, const bool expected[MIGRATIONS], int format)
{
	for (int i = 0; i < MIGRATIONS; i++)
		cr_expect_eq(migrations->is_pending[i], expected[i], "format %d, migration %d", format, i);
}

Test(migrations, each_format_needs_the_migrations_of_the_later_ones)
{
	for (int format = 1; format < STORED_FORMAT_CURRENT; format++) {
		_cleanup_json_ cJSON *set = recorded_set(format);
		const struct migrations migrations = migrations_of(set);
		/* The recordings of formats 8 and 9 are renders, which kept the former memory request and address. */
		const bool expected[MIGRATIONS] = {
			[MIGRATION_SPREADING] = format < 2, [MIGRATION_PROBE] = true,  [MIGRATION_MEMORY] = true,
			[MIGRATION_SHORT_JOIN] = true,      [MIGRATION_REJOIN] = true, [MIGRATION_DRAIN] = true
		};

		cr_expect_eq(stored_format_of(set), STORED_FORMAT_NONE);
		expect_pending(&migrations, expected, format);
	}
}

Test(migrations, the_current_format_needs_none)
{
	_cleanup_json_ cJSON *set = render((struct migrations){ 0 });
	const struct migrations migrations = migrations_of(set);

	cr_expect_eq(stored_format_of(set), STORED_FORMAT_CURRENT);
	expect_pending(&migrations, (const bool[MIGRATIONS]){ 0 }, STORED_FORMAT_CURRENT);
}

/* The render has the current number, as a cluster has after an older plugin or a rollback has replaced its template. */
Test(migrations, what_is_held_back_is_recognized_again_whatever_the_number_says)
{
	for (int format = 1; format < STORED_FORMAT_CURRENT; format++) {
		_cleanup_json_ cJSON *set = recorded_set(format);
		struct migrations before = migrations_of(set);
		_cleanup_json_ cJSON *rendered = render(before);
		const struct migrations after = migrations_of(rendered);

		/* This recording has host ports, and the render has none, so the recorded probe would not work. */
		before.is_pending[MIGRATION_PROBE] &= format != 6;
		cr_expect_eq(stored_format_of(rendered), STORED_FORMAT_CURRENT);
		expect_pending(&after, before.is_pending, format);
	}
}

Test(migrations, a_restart_applies_all_but_those_that_affect_scheduling)
{
	for (int format = 1; format < STORED_FORMAT_CURRENT; format++)
		for (int is_rendered = 0; is_rendered <= 1; is_rendered++) {
			_cleanup_json_ cJSON *set = recorded_set(format);
			struct migrations migrations = migrations_of(set);
			const bool expected[MIGRATIONS] = {
				[MIGRATION_SPREADING] = format < 2, [MIGRATION_MEMORY] = !is_rendered
			};

			migrations_apply_on_restart(&migrations, set, is_rendered);
			expect_pending(&migrations, expected, format);
		}
}

Test(migrations, only_a_positive_integer_is_a_format_number)
{
	static const char *const invalid[] = { "", "ten", "0", "-3", "10.5", "10 ", "99999999999999999999" };

	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		_cleanup_json_ cJSON *object =
		    json_object("metadata",
		                json_object("annotations",
		                            json_object(STORED_FORMAT_ANNOTATION, json_string(invalid[i]), NULL), NULL),
		                NULL);

		cr_expect_eq(stored_format_of(object), STORED_FORMAT_INVALID, "\"%s\"", invalid[i]);
	}
}
