/* Prints the overview of commands and the help for each command, and implements `help`. */
#include "cmd/cmd.h"

#include "cmd/cli/manual.h"
#include "util/mem.h"
#include "util/str.h"

#define NAME_WIDTH 15 /* The width of the name column in the overview. */

static void print(const struct cmd_context *context, const struct buf *text)
{
	_cleanup_free_ char *shown = term_text(&context->output_term, buf_text(text));

	fputs(shown, context->output);
}

static void add_global_pointer(const struct cmd_context *context, struct buf *out)
{
	_cleanup_free_ char *line =
	    xasprintf("Use \"%s options\" for a list of global command-line options (applies to all commands).",
	              context->program->name);

	term_add_wrapped(out, line, term_prose_width(&context->output_term), "");
	buf_addc(out, '\n');
}

/*
 * Appends the commands under their group headings, in the order of the table. A wrapped summary is aligned with its
 * first line.
 */
static void add_commands(const struct program *program, size_t width, struct buf *out)
{
	static const char indent[] = "                  "; /* As wide as the name column with its margins. */
	const char *group = NULL;

	for (size_t i = 0; program->commands[i]; i++) {
		const struct command *command = program->commands[i];

		if (!command->group)
			continue;
		if (!str_equal(group, command->group))
			buf_addf(out, "\n%s:\n", command->group);
		group = command->group;
		buf_addf(out, "  %-*s ", NAME_WIDTH, command->name);
		term_finish_line(out, command->summary, strlen(indent), width, indent);
	}
}

void cmd_print_overview(const struct cmd_context *context)
{
	const struct program *program = context->program;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_add_wrapped(&out, program->description, term_prose_width(&context->output_term), "");
	buf_addc(&out, '\n');
	add_commands(program, term_prose_width(&context->output_term), &out);
	buf_addf(&out, "\nUsage:\n  %s COMMAND [options]\n\n", program->name);
	buf_addf(&out, "Use \"%s COMMAND --help\" for more information about a given command.\n", program->name);
	add_global_pointer(context, &out);
	print(context, &out);
}

static void add_examples(const char *examples, size_t width, struct buf *out)
{
	buf_adds(out, "Examples:\n");
	while (*examples) {
		_cleanup_free_ char *line = str_next_line(&examples);

		buf_adds(out, *line ? "  " : "");
		term_add_command(out, line, strlen("  "), width, "    ");
		buf_addc(out, '\n');
	}
	buf_addc(out, '\n');
}

/* Appends the list of a group's subcommands. */
static void add_members(const struct program *program, const struct command *group, struct buf *out)
{
	buf_adds(out, "Available Commands:\n");
	for (size_t i = 0; program->commands[i]; i++)
		if (cmd_word_in(group, program->commands[i]))
			buf_addf(out, "  %-*s %s\n", NAME_WIDTH, cmd_word_in(group, program->commands[i]),
			         program->commands[i]->summary);
	buf_addc(out, '\n');
}

/* Appends a section with those of the named options that are not in `shown` yet, and adds their names to `shown`. */
static void add_options(const struct command *command, const struct option_group *group, size_t width,
                        struct strv *shown, struct buf *out)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_buf_ struct buf text = BUF_TEXT;

	strv_split(&names, group->names, ' ');
	ARRAY_FOR_EACH (name, names.items, names.count) {
		const struct option *option = option_find(command->options, *name, 0);

		if (!option || strv_contains(shown, *name))
			continue;
		strv_add(shown, *name);
		option_help((const struct option[]){ *option, { 0 } }, width, &text);
	}
	if (text.len > 0)
		buf_addf(out, "%s:\n%s\n", group->heading, buf_text(&text));
}

static void add_remaining_options(const struct command *command, size_t width, struct strv *shown, struct buf *out)
{
	const char *heading = command->option_groups ? "Other options" : "Options";
	_cleanup_buf_ struct buf all = BUF_TEXT;

	for (const struct option_group *group = command->option_groups; group && group->heading; group++)
		add_options(command, group, width, shown, out);
	for (const struct option *option = command->options; option && option->name; option++)
		buf_addf(&all, "%s ", option->name);
	add_options(command, &(struct option_group){ heading, buf_text(&all) }, width, shown, out);
}

static void add_usage(const struct cmd_context *context, const struct command *command, struct buf *out)
{
	_cleanup_free_ char *page = xstrndup(command->name, strcspn(command->name, " "));

	buf_addf(out, "Usage:\n  %s %s ", context->program->name, command->name);
	if (command->passes_operands)
		buf_addf(out, "[options] %s\n\n", command->operands);
	else if (command->operands)
		buf_addf(out, "%s [options]\n\n", command->operands);
	else
		buf_adds(out, "[options]\n\n");
	if (manual_find(page))
		buf_addf(out, "Use \"%s explain %s\" to read the manual page.\n", context->program->name, page);
	add_global_pointer(context, out);
}

struct command_help cmd_find_help(const struct program *program, const struct command *command)
{
	for (const struct command_help *help = program->help_texts; help && help->name; help++)
		if (str_equal(help->name, command->name))
			return *help;
	return (struct command_help){ 0 };
}

/* If the options are grouped, only the description's first paragraph precedes them, so that the common ones are on the
 * first screen. */
void cmd_print_help(const struct cmd_context *context, const struct command *command)
{
	struct command_help help = cmd_find_help(context->program, command);
	size_t width = term_prose_width(&context->output_term);
	_cleanup_buf_ struct buf out = BUF_TEXT, description = BUF_TEXT;
	_cleanup_strv_ struct strv shown = STRV_INIT;
	const char *details;

	if (help.description)
		term_add_wrapped(&description, help.description, width, "");
	else
		buf_addf(&description, "%s.", command->summary);
	details = command->option_groups ? strstr(buf_text(&description), "\n\n") : NULL;
	buf_addn(&out, buf_text(&description), description.len - (details ? strlen(details) : 0));
	buf_adds(&out, "\n\n");
	if (command->option_groups)
		add_options(command, command->option_groups, width, &shown, &out);
	if (help.examples)
		add_examples(help.examples, context->output_term.width, &out);
	if (command->is_group)
		add_members(context->program, command, &out);
	if (details)
		buf_addf(&out, "%s\n\n", details + strlen("\n\n"));
	add_remaining_options(command, width, &shown, &out);
	add_usage(context, command, &out);
	print(context, &out);
}

static int run_help(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct strv *operands = &context->words->operands;
	const struct command *command = NULL;

	(void)ret_exit_code;
	if (operands->count == 0) {
		cmd_print_overview(context);
		return 0;
	}
	for (size_t i = 0; i < operands->count; i++) {
		const struct command *group = command;

		command = group && !group->is_group ? NULL : cmd_find_in(context->program, group, operands->items[i]);
		if (!command)
			return cmd_unknown_command(context->program, group, operands->items[i], err);
	}
	cmd_print_help(context, command);
	return 0;
}

const struct command cmd_help = {
	.name = "help",
	.summary = "Help about any command",
	.operands = "[COMMAND]",
	.operands_max = 2,
	.operand = COMPLETE_COMMAND,
	.run = run_help,
};
