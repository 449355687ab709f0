#include "agents.h"

#include "cmd/common/change.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/screen/change.h"
#include "consul/run/agents_restart.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/table.h"

/* Without --timeout, each agent has this much time to restart and register its services again. */
#define AGENT_TIMEOUT_MS ((int64_t)5 * 60 * 1000)

static const struct table_column columns[] = {
	{ .title = "STEP" },   { .title = "NODE", .shortest = 24 },    { .title = "AGENT", .priority = 2 },
	{ .title = "STATUS" }, { .title = "SERVICES", .priority = 1 }, { .title = "LOCKS" },
};

static void add_step(struct table *table, const struct agent_step *step, size_t number)
{
	const struct registrations *own = &step->registrations;
	const bool is_unknown = err_is_set(&own->err);

	table_addf(table, "%zu", number);
	table_add(table, step->node);
	table_add(table, step->pod);
	table_add_styled(table, step->fault ? TERM_YELLOW : TERM_PLAIN, step->fault ? step->fault : "ready");
	table_addf(table, "%zu%s", own->services.count, is_unknown ? "+" : "");
	table_addf(table, "%zu%s", own->locked_keys.count, is_unknown || own->locks_gap ? "+" : "");
}

static void print_plan(const struct cmd_context *screen, const struct agents_restart *restart)
{
	const struct term *term = &screen->output_term;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_table_ struct table *table = table_new(columns, ARRAY_SIZE(columns));
	_cleanup_buf_ struct buf head = BUF_TEXT, out = BUF_TEXT;
	_cleanup_free_ char *fit = NULL;

	assess(&restart->state, &assessment);
	change_screen_head(&restart->state, &assessment, term, &head);
	fit = term_text(term, buf_text(&head));
	buf_adds(&out, fit);
	for (size_t i = 0; i < restart->plan.count; i++)
		add_step(table, &restart->plan.steps[i], i + 1);
	if (restart->plan.count > 0)
		table_render(table, term, true, &out);
	change_screen_notes(&restart->notes, term, &out);
	if (!agents_restart_has_work(restart))
		buf_adds(&out, "no client agent needs a restart: nothing to do\n");
	fputs(buf_text(&out), screen->output);
}

static void show_line(void *context, const char *line)
{
	struct change_run *run = context;

	term_live_clear(&run->live);
	live_log(&run->live, line);
}

static void show_wait(void *context, const char *text, bool again)
{
	struct change_run *run = context;
	_cleanup_free_ char *line = xasprintf("waiting: %s", text);
	_cleanup_buf_ struct buf block = BUF_TEXT;

	if (run->live.term.is_tty && !run->live.term.dumb) {
		change_screen_line(&block, &run->live.term, line, "  ");
		live_show(&run->live, buf_text(&block), "");
	} else if (!again) {
		live_log(&run->live, line);
	}
}

/*
 * Adds the command that resumes the restart to err. The command lists nodes instead of pods, because a restarted agent
 * has a new pod name.
 */
static int hint_to_resume(const struct change_run *run, const struct agents_plan *plan, struct err *err)
{
	struct cmd_context context = *run->context;
	struct option_words words = *context.words;
	_cleanup_free_ char *time = clock_format_rfc3339(plan->created_before);
	_cleanup_free_ char *pinned = xasprintf("--older-than %s", time), *arguments = NULL;

	words.operands = plan->nodes;
	context.words = &words;
	arguments = resume_arguments_with(&context, WORDS("older-than"), pinned);
	return printed_hint_command(err, cluster_target(run->cluster), "to resume", arguments);
}

/* Restarts the agents. `status` is the result of the approval. */
static int carry_out(struct change_run *run, struct agents_restart *restart, int status, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct agents_restart_options options = {
		.progress = { .notify = show_line, .context = run, .lease = lease_check_of(run->cluster) },
		.wait = show_wait,
		.timeout_ms = run->change->timeout_ms,
		.is_per_agent = !change_has_timeout(run),
	};

	run->cluster->deadline_ms = 0;
	if (status == 0)
		status = agents_restart_run(restart, &options, err);
	term_live_clear(&run->live);
	change_give_lease_back(run);
	if (status == 0) {
		fprintf(context->output, "%zu client agent%s restarted\n", restart->restarted,
		        PLURAL(restart->restarted));
		return 0;
	}
	cmd_end_line(context, err);
	cmd_notify(context, "stopped after deleting %zu of %zu agent pod%s", restart->restarted, restart->plan.count,
	           PLURAL(restart->plan.count));
	return restart->plan.created_before > 0 ? hint_to_resume(run, &restart->plan, err) : -1;
}

struct agents_run {
	struct change_run base;
	struct agents_restart restart;
	int64_t created_before; /* Fixed by the first plan, so that a later plan does not include newer pods. */
};

static void agents_run_release(struct agents_run *run)
{
	agents_restart_release(&run->restart);
	change_end(&run->base);
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct agents_run *run = context;
	const struct cmd_context *command = run->base.context;
	const struct restart_options *options = command->options;
	struct agents_restart *restart = &run->restart;

	agents_restart_release(restart);
	*restart = (struct agents_restart){ .cluster = run->base.cluster, .state = CLUSTER_STATE_INIT };
	if (agents_restart_observe(restart, err) < 0)
		return change_hint_health(&run->base, err);
	if (run->created_before == 0) {
		connect_notify_found(command, &restart->state);
		if (change_read_older_than(options->older_than, restart->state.taken_at, &run->created_before, err) < 0)
			return -1;
	}
	if (agents_restart_plan(restart, &command->words->operands, run->created_before, !options->skip_preflight,
	                        err) < 0)
		return -1;
	promises_add(ret, RISK_CHANGES_MEMBERS, NULL, "client agents are restarted");
	agents_plan_risks(&restart->plan, ret);
	ret->is_idle = !agents_restart_has_work(restart);
	return 0;
}

static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	struct agents_run *run = context;
	_cleanup_free_ char *holder = NULL;

	if ((asks || run->base.change->dry_run) && cluster_lease_holder(run->base.cluster, &holder, err) < 0)
		return -1;
	if (holder)
		strv_addf(&run->restart.notes, "this cluster is being changed right now by %s", holder);
	print_plan(screen, &run->restart);
	return 0;
}

int restart_agents(const struct cmd_context *context, struct err *err)
{
	const struct restart_options *options = context->options;
	const struct change change = { .label = "restart --agents",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, AGENT_TIMEOUT_MS) };
	_cleanup_(agents_run_release) struct agents_run run = { .base = CHANGE_RUN_INIT(context, &change),
		                                                .restart.state = CLUSTER_STATE_INIT };
	const struct change_planner planner = { .context = &run, .plan = make_plan, .show = show_plan };
	int status;

	if (change_begin(&run.base, err) < 0)
		return -1;
	change_begin_clock(&run.base);
	status = change_approve(&run.base, &planner, err);
	if (run.base.may_run || (status < 0 && run.base.is_confirmed))
		return carry_out(&run.base, &run.restart, status, err);
	if (status == 0 && change.dry_run)
		fputs("dry run: nothing was changed\n", context->output);
	return status;
}
