/* The objects that `deploy -o yaml` and `deploy -o json` print. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "cmd/deploy/render.h"
#include "unit/tasks/deploy/keeping_server.h"
#include "util/mem.h"

static const struct deploy_request usual = { .namespace_name = "ns", .name = "consul", .now_s = 1700000000 };

static char *print(struct fixture *fixture, enum deploy_output format)
{
	char *text = NULL;
	size_t length = 0;
	const struct cmd_context context = { .output = open_memstream(&text, &length) };
	const struct deploy_options options = { .output = format };
	struct deploy_screen screen = { .context = &context, .options = &options };

	cr_assert_eq(fixture_plan(fixture, &usual), 0, "%s", fixture->err.message);
	cr_assert_eq(deploy_print_objects(&screen, &fixture->stage->objects, &fixture->err), 0);
	cr_assert_eq(fclose(context.output), 0);
	return text;
}

Test(deploy_render, prints_the_applied_objects_and_no_key_that_is_in_use)
{
	struct fixture fixture;
	_cleanup_free_ char *first = NULL, *yaml = NULL, *json = NULL;

	fixture_start(&fixture);
	first = print(&fixture, DEPLOY_OUTPUT_YAML);
	cr_expect_not_null(strstr(first, "kind: Secret"));
	cr_expect_not_null(strstr(first, "encrypt"));
	cr_expect(str_starts_with(first, "---\n"));
	fixture_deploy(&fixture, &usual);
	yaml = print(&fixture, DEPLOY_OUTPUT_YAML);
	json = print(&fixture, DEPLOY_OUTPUT_JSON);
	cr_expect_null(strstr(yaml, "kind: Secret"));
	cr_expect_null(strstr(yaml, "encrypt"));
	cr_expect_null(strstr(json, "encrypt"));
	cr_expect_not_null(strstr(json, "\"kind\": \"List\""));
	cr_expect_not_null(strstr(json, "\"StatefulSet\""));
	fixture_stop(&fixture);
}
