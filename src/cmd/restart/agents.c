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

/* Prints the plan. If the user must confirm it and standard output is redirected, the plan goes to standard error. */
static void print_plan(const struct change_run *run, const struct agents_restart *restart)
{
	const struct cmd_context context = cmd_divert_output(run->context, change_hides_plan(run));
	const struct term *term = &context.output_term;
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
	fputs(buf_text(&out), context.output);
	fflush(context.output);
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

/*
 * Asks for confirmation and restarts the agents. The plan is not computed again after the confirmation, because each
 * step is checked when it runs, and only the pods that were shown are deleted.
 */
static int carry_out(struct change_run *run, struct agents_restart *restart, struct err *err)
{
	const struct cmd_context *context = run->context;
	const struct agents_restart_options options = {
		.progress = { .notify = show_line, .context = run, .lease = lease_check_of(run->cluster) },
		.wait = show_wait,
		.timeout_ms = run->change->timeout_ms,
		.is_per_agent = !change_has_timeout(run),
	};
	int status = change_approve(run, NULL, NULL, err);

	if (!run->is_confirmed)
		return status;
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
	return hint_to_resume(run, &restart->plan, err);
}

int restart_agents(const struct cmd_context *context, struct err *err)
{
	const struct restart_options *options = context->options;
	const struct change change = { .label = "restart --agents",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, AGENT_TIMEOUT_MS) };
	_cleanup_(change_end) struct change_run run = CHANGE_RUN_INIT(context, &change);
	_cleanup_(agents_restart_release) struct agents_restart restart = { .state = CLUSTER_STATE_INIT };
	_cleanup_free_ char *holder = NULL;
	int64_t created_before;

	if (change_begin(&run, err) < 0)
		return -1;
	change_begin_clock(&run);
	restart.cluster = run.cluster;
	if (agents_restart_observe(&restart, err) < 0)
		return change_hint_health(&run, err);
	connect_notify_found(context, &restart.state);
	if (change_read_older_than(options->older_than, restart.state.taken_at, &created_before, err) < 0 ||
	    agents_restart_plan(&restart, &context->words->operands, created_before, !options->skip_preflight, err) <
	        0 ||
	    ((!change.yes || change.dry_run) && cluster_lease_holder(run.cluster, &holder, err) < 0))
		return -1;
	if (holder)
		strv_addf(&restart.notes, "this cluster is being changed right now by %s", holder);
	print_plan(&run, &restart);
	if (change.dry_run) {
		fputs("dry run: nothing was changed\n", context->output);
		return 0;
	}
	return agents_restart_has_work(&restart) ? carry_out(&run, &restart, err) : 0;
}

/* ------------------------------------------------------------------------- agents named without --agents */

/*
 * Returns the arguments of a `restart --agents` command for `name`, as a new string. `name` can be the name of the
 * workload, of one of its pods, or of such a pod's node. Returns NULL for any other name.
 */
static char *words_for(const struct inventory_workload *workload, const char *name)
{
	_cleanup_free_ char *word = shell_quote(name);

	if (str_equal(workload->name, name) || str_equal(strchr(workload->name, '/') + 1, name))
		return xstrdup("restart --agents");
	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
		if (str_equal(pod->name, name) || str_equal(pod->node, name))
			return xasprintf("restart --agents %s", word);
	return NULL;
}

int restart_check_not_agents(const struct cmd_context *context, struct consul_cluster *cluster,
                             const struct cluster_state *state, struct err *err)
{
	const struct strv *names = &context->words->operands;
	_cleanup_(cluster_state_release) struct cluster_state whole = CLUSTER_STATE_INIT;
	const char *name = NULL;

	for (size_t i = 0; i < names->count && !name; i++)
		if (!cluster_state_server_by_name(state, names->items[i]))
			name = names->items[i];
	if (!name)
		return 0;
	if (cluster_observe(cluster, OBSERVE_INVENTORY, CLUSTER_OBSERVE_MS, &whole, err) < 0)
		return -1;
	ARRAY_FOR_EACH (workload, whole.inventory.workloads, whole.inventory.count) {
		_cleanup_free_ char *words = agents_are_in(workload) ? words_for(workload, name) : NULL;

		if (!words)
			continue;
		err_set(err, ERR_NOT_FOUND, "no server is named \"%s\" in namespace %s", name, state->namespace_name);
		return printed_hint_command(err, cluster_target(cluster), "to restart client agents", words);
	}
	return 0;
}
