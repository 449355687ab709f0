/* src/manual/entries.awk, and the table of help texts that it makes. */
#include <criterion/criterion.h>

#include "cmd/cmd.h"
#include "support/patience.h"
#include "util/clock.h"
#include "util/mem.h"
#include "util/process.h"
#include "util/str.h"

struct outcome {
	int exit_code;
	char *output;
};

static void on_done(void *context, const struct process_end *end)
{
	*(struct outcome *)context = (struct outcome){ .exit_code = end->exit_code, .output = xstrdup(end->output) };
}

static bool has_ended(void *context)
{
	return ((const struct outcome *)context)->output != NULL;
}

static void expect_made(const char *table, const char *markdown, int exit_code, const char *part)
{
	static const char script[] = "printf %s \"$2\" | awk -v table=\"$1\" -f src/manual/entries.awk 2>&1";
	const char *const argv[] = { "sh", "-c", script, "sh", table, markdown, NULL };
	const struct process_options options = { .argv = argv, .output_max = 4096 };
	_cleanup_err_ struct err err = ERR_INIT;
	struct loop *loop = loop_new();
	struct outcome outcome = { 0 };
	struct process *process = NULL;

	cr_assert_eq(process_start(loop, &options, on_done, &outcome, &process, &err), 0);
	cr_assert_eq(loop_run(loop, has_ended, &outcome, clock_monotonic_ms() + PATIENCE_LONG_MS, &err), 0);
	cr_expect_eq(outcome.exit_code, exit_code, "%s", markdown);
	cr_expect_not_null(strstr(outcome.output, part), "%s\nbecomes\n%s", markdown, outcome.output);
	free(outcome.output);
	process_free(process);
	loop_free(loop);
}

Test(entries, become_rows)
{
	expect_made("findings",
	            "# Top\n\nignored\n\n## CON001 a-b (info): A: \"b\"\n<!-- classes: c d-e -->\n"
	            "\none\ntwo\n\n    x\n    y\n\nz\n",
	            0,
	            "{ FINDING_A_B, \"CON001\", \"a-b\", SEVERITY_INFO, \"A: \\\"b\\\"\", CLASS_C | CLASS_D_E, "
	            "\"one two\\n\\n    x\\n    y\\n\\nz\" },");
	expect_made("glossary", "## a: A\n\none\\\ntwo\n\n# More\n\n## b, c: B\n\nx\n", 0,
	            "{ \"a\", NULL, \"A\", \"one\\ntwo\" },\n\t{ \"b\", \"c\", \"B\", \"x\" },");
	expect_made("commands", "## a b\n\nx\n\n## c\n\n### Examples\n\n    # y\n    z\n\n    w\n", 0,
	            "{ \"a b\", \"x\", NULL },\n\t{ \"c\", NULL, \"# y\\nz\\n\\nw\" },");
}

Test(entries, a_cure_is_a_row_and_a_part_of_its_finding)
{
	static const char markdown[] =
	    "## CON001 a (info): A\n<!-- classes: none -->\n\nx\n\n### b-c: B\n\ny\n\n    z\n"
	    "\n### de: D\n\nw\n";

	expect_made("findings", markdown, 0, "\"x\\n\\n-- B --\\n\\ny\\n\\n    z\\n\\n-- D --\\n\\nw\" },");
	expect_made("cures", markdown, 0,
	            "{ CURE_B_C, \"b-c\", \"B\", \"y\\n\\n    z\" },\n"
	            "\t{ CURE_DE, \"de\", \"D\", \"w\" },");
	expect_made("cures", "## CON001 a-b (info): A\n<!-- classes: one-cure -->\nx\n", 0,
	            "{ CURE_A_B, \"a-b\", NULL, NULL },");
}

Test(entries, a_malformed_one_is_an_error_with_its_line)
{
	static const struct {
		const char *table, *markdown, *error;
	} cases[] = {
		{ "findings", "# Top\n", ":1: there is no entry" },
		{ "findings", "## CON001 a (bad): A\n\nx\n", ":1: this heading does not have the form" },
		{ "findings", "## CON001 a (info):\n\nx\n", ":1: this heading does not have the form" },
		{ "findings", "## CON001 a (info): A\n\nx\n", ":2: this line must give the classes" },
		{ "findings", "## CON001 a (info): A\n<!-- classes: none -->\nx\n## CON001 b (info): B\nx\n",
		  ":4: CON001 has an entry already" },
		{ "cures", "## CON001 a (info): A\n<!-- classes: none -->\nx\n### bc: B\n",
		  ":4: this cure has no text" },
		{ "cures", "## CON001 a (info): A\n<!-- classes: none -->\nx\n### B\n", ":4: the heading of a cure" },
		{ "glossary", "## a: A\nx\n## b, a: B\nx\n", ":3: a has an entry already" },
		{ "glossary", "## a: A\n\n## b: B\nx\n", ":1: this entry has no text" },
		{ "glossary", "## a: A\nx\n# More\ny\n", ":4: this text belongs to no entry" },
		{ "glossary", "## a: A\nx\n### Examples\n", ":3: this heading is not expected" },
		{ "glossary", "## a: A\nx \n", ":2: this line has a tab, or a space at its end" },
		{ "commands", "## a\nx\n### Examples\n", ":1: this entry has no example" },
		{ "commands", "## a\n### Examples\nx\n", ":3: code and examples are indented" },
		{ "commands", "## a\n### Examples\n    x\n# y\n", ":4: this heading is not expected" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		expect_made(cases[i].table, cases[i].markdown, 1, cases[i].error);
}

Test(entries, each_command_has_its_help_and_each_help_its_command)
{
	static const char *const without_help[] = { "options", "help", NULL };
	static const char *const without_description[] = { "options", "help", "version", NULL };
	const struct program program = { .commands = cmd_commands, .help_texts = cmd_help_texts };

	for (size_t i = 0; cmd_commands[i]; i++) {
		struct command_help help = cmd_find_help(&program, cmd_commands[i]);
		const char *name = cmd_commands[i]->name;

		cr_expect(help.description || str_is_one_of(name, without_description), "%s has no description", name);
		cr_expect(help.examples || str_is_one_of(name, without_help), "%s has no examples", name);
	}
	for (const struct command_help *help = cmd_help_texts; help->name; help++)
		cr_expect_not_null(cmd_find(&program, help->name), "there is no command %s", help->name);
}
