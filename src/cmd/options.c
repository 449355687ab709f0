/* Implements `options`, which lists the options that every command accepts. */
#include "cmd/cmd.h"

static int run_options(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	(void)ret_exit_code;
	(void)err;
	buf_adds(&out, "The following options can be passed to any command:\n\n");
	option_help(global_option_table, term_prose_width(&context->output_term), &out);
	fputs(buf_text(&out), context->output);
	return 0;
}

const struct command cmd_options = {
	.name = "options",
	.summary = "Print the list of options inherited by all commands",
	.run = run_options,
};
