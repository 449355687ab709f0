#include "cmd/common/await_servers.h"

#include "cmd/common/examine.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"

struct display {
	const struct cmd_context *context;
	struct term_live live;
	enum finding_id omitted;
	int exit_code;
};

static void show_progress(void *context, const char *block, const char *summary)
{
	struct display *display = context;

	live_show(&display->live, block, summary);
}

static void log_line(void *context, const char *line)
{
	struct display *display = context;

	live_log(&display->live, line);
}

static void print_health(void *context, const struct cluster_state *state, const struct assessment *assessment)
{
	struct display *display = context;
	struct health_screen_options options = { .program = display->context->program->name,
		                                 .omitted = display->omitted };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_live_clear(&display->live);
	health_screen(state, assessment, &options, &display->context->output_term, &out);
	fprintf(display->context->output, "\n%s", buf_text(&out));
	display->exit_code = health_exit_code(assessment->verdict);
}

int await_servers(const struct cmd_context *context, struct consul_cluster *cluster,
                  const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
{
	struct display display = { .context = context, .omitted = options->omitted };
	const struct deploy_wait_output output = { show_progress, log_line, print_health, &display };
	int status;

	live_begin(&display.live, cluster, context->messages, &context->messages_term);
	status = deploy_wait(cluster, options, &output, err);
	cmd_end_line(context, err);
	live_end(&display.live, cluster);
	if (status < 0)
		(void)examine_after_failure(context, cluster, err);
	else
		*ret_exit_code = display.exit_code;
	return status;
}
