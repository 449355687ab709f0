/* The command that resumes a run: include/cmd/common/resume.h. */
#include <criterion/criterion.h>

#include "cmd/common/resume.h"
#include "cmd/deploy.h"
#include "consul/model/settings/shell_parse.h"
#include "kube/config/printed_command.h"
#include "util/mem.h"

struct new_options {
	bool yes, tls;
	const char *file;
	int64_t count, wait_ms;
	enum cmd_dry_run dry_run;
	struct strv tags;
};

/* The plugin has no such command, so these options can only reach the result through the table. */
static const struct option new_table[] = {
	OPTION(struct new_options, yes, OPTION_FLAG, "yes", .letter = 'y'),
	OPTION(struct new_options, tls, OPTION_FLAG, "tls", .default_text = "true"),
	OPTION(struct new_options, file, OPTION_STRING, "file", .letter = 'f', .default_text = "default.yaml"),
	OPTION(struct new_options, count, OPTION_INT, "count", .letter = 'c'),
	OPTION(struct new_options, wait_ms, OPTION_DURATION, "wait", .letter = 'w'),
	OPTION(struct new_options, tags, OPTION_LIST, "tag", .letter = 't'),
	CMD_OPTION_DRY_RUN(struct new_options, dry_run),
	{ 0 },
};

static const struct command new_command = { .name = "group new",
	                                    .options = new_table,
	                                    .options_size = sizeof(struct new_options) };

/* Parses the arguments, and returns the printed command for the namespace "prod". */
static char *resume(const struct command *command, const char *const *arguments, const char *const *omitted)
{
	_cleanup_(option_words_release) struct option_words words = OPTION_WORDS_INIT;
	_cleanup_strv_ struct strv argv = STRV_INIT;
	_cleanup_err_ struct err err = ERR_INIT;
	_cleanup_free_ void *options = xcalloc(1, command->options_size + 1);
	_cleanup_free_ char *text = NULL;
	struct global_options global = GLOBAL_OPTIONS_INIT;
	const struct option_set sets[] = { { command->options, options }, { global_option_table, &global } };
	const struct cmd_context context = { .command = command, .options = options, .words = &words };

	for (; *arguments; arguments++)
		strv_add(&argv, *arguments);
	cr_assert_eq(option_parse(sets, ARRAY_SIZE(sets), argv.items, &words, &err), 0, "%s", err.message);
	text = resume_arguments(&context, omitted);
	option_sets_release(sets, ARRAY_SIZE(sets));
	return printed_command((struct command_target){ .namespace_name = "prod" }, text);
}

static const char *no_variable(void *context, const char *name)
{
	(void)context;
	(void)name;
	return NULL;
}

/* Also checks that the printed command parses to the same options and operands. */
static void expect_resume(const char *const *arguments, const char *const *omitted, const char *expected)
{
	_cleanup_free_ char *printed = resume(&new_command, arguments, omitted), *second = NULL;
	_cleanup_free_ char *whole = xasprintf("kubectl consul group new %s", expected);
	_cleanup_shell_script_ struct shell_script script = SHELL_SCRIPT_INIT;

	cr_assert_str_eq(printed, whole);
	shell_script_read(printed, no_variable, NULL, &script);
	cr_assert_eq(script.count, 1);
	second = resume(&new_command, (const char *const *)script.commands[0].items + 4, NULL);
	cr_assert_str_eq(second, printed);
}

Test(resume, includes_new_options_of_every_kind)
{
	expect_resume(WORDS("-y", "5", "--tls=0", "-fa.yaml", "-c", "-3", "-w2s", "-ta", "--dry-run", "-tb"), NULL,
	              "5 --yes --tls=false --file a.yaml --count '-3' --wait 2000ms --tag a --tag b "
	              "--dry-run=client -n prod");
}

Test(resume, omits_defaults_global_options_and_secrets)
{
	expect_resume(WORDS("-n", "prod", "--token", "secret", "--password=secret", "-y"), NULL, "--yes -n prod");
}

Test(resume, omits_the_named_options)
{
	expect_resume(WORDS("-fa", "-y", "-ta"), WORDS("file", "tag"), "--yes -n prod");
}

Test(resume, uses_the_last_value_of_a_repeated_option)
{
	expect_resume(WORDS("-fa", "-fb"), NULL, "--file b -n prod");
}

Test(resume, quotes_values_for_a_shell)
{
	expect_resume(WORDS("-", "--file=", "--tag=--yes", "--tag=it's -- $x"), NULL,
	              "'-' --file '' --tag '--yes' --tag 'it'\\''s -- $x' -n prod");
}

Test(resume, puts_operands_with_a_dash_after_all_options)
{
	expect_resume(WORDS("-y", "a", "--", "-b"), NULL, "--yes -n prod -- a '-b'");
}

Test(resume, includes_every_flag_of_every_command)
{
	size_t checked = 0;

	for (const struct command *const *command = cmd_commands; *command; command++) {
		for (const struct option *option = (*command)->options; option && option->name; option++) {
			_cleanup_free_ char *flag = xasprintf("--%s", option->name), *printed = NULL, *expected = NULL;

			if (option->kind != OPTION_FLAG)
				continue;
			printed = resume(*command, WORDS(flag), NULL);
			expected = xasprintf("kubectl consul %s %s -n prod", (*command)->name, flag);
			cr_expect_str_eq(printed, expected);
			checked++;
		}
	}
	cr_assert_gt(checked, 0);
}

Test(resume, keeps_all_values_files_in_their_order)
{
	const struct command deploy = { .name = "deploy",
		                        .options = deploy_option_table,
		                        .options_size = sizeof(struct deploy_options) };
	_cleanup_free_ char *printed = resume(&deploy, WORDS("--values=b.yaml", "--yes", "--values", "a b.yaml"), NULL);

	cr_expect_str_eq(printed, "kubectl consul deploy --values b.yaml --values 'a b.yaml' --yes -n prod");
}
