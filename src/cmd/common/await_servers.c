#include "cmd/common/await_servers.h"

#include "cmd/common/examine.h"
#include "cmd/common/live_progress.h"
#include "cmd/screen/health.h"

static void begin(void *context, const struct consul_cluster *cluster)
{
	struct await_display *display = context;

	live_begin(&display->live, cluster, display->context->messages, &display->context->messages_term);
}

static void show_progress(void *context, const char *block, const char *summary)
{
	struct await_display *display = context;

	live_show(&display->live, block, summary);
}

static void log_line(void *context, const char *line)
{
	struct await_display *display = context;

	live_log(&display->live, line);
}

static void print_health(void *context, const struct cluster_state *state, const struct assessment *assessment,
                         enum finding_id omitted)
{
	struct await_display *display = context;
	struct health_screen_options options = { .program = display->context->program->name, .omitted = omitted };
	_cleanup_buf_ struct buf out = BUF_TEXT;

	term_live_clear(&display->live);
	health_screen(state, assessment, &options, &display->context->output_term, &out);
	fprintf(display->context->output, "\n%s", buf_text(&out));
}

static void end(void *context, struct consul_cluster *cluster, const struct err *failure)
{
	struct await_display *display = context;

	if (failure)
		cmd_end_line(display->context, failure);
	else
		term_live_clear(&display->live);
	live_end(&display->live, cluster);
	if (failure)
		(void)examine_after_failure(display->context, cluster, failure);
}

struct deploy_wait_output await_output(struct await_display *display)
{
	return (struct deploy_wait_output){ begin, show_progress, log_line, print_health, end, display };
}

int await_servers(const struct cmd_context *context, struct consul_cluster *cluster,
                  const struct deploy_wait_options *options, int *ret_exit_code, struct err *err)
{
	struct await_display display = { .context = context };
	const struct deploy_wait_output output = await_output(&display);
	enum verdict verdict;

	if (deploy_wait(cluster, options, &output, &verdict, err) < 0)
		return -1;
	*ret_exit_code = health_exit_code(verdict);
	return 0;
}
