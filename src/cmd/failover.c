/*
 * Implements `kubectl consul failover`, which crashes one server on purpose, and reports how the cluster reacts and how
 * long each step takes.
 */

#include "cmd/cmd.h"
#include "cmd/common/change.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/change.h"
#include "cmd/screen/failover.h"
#include "cmd/screen/health.h"
#include "tasks/failover/rounds.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/model/settings/data_volume.h"
#include "consul/plan/start_guard.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/yaml.h"

/* This is the default timeout for each round. */
#define TIMEOUT_MS ((int64_t)2 * 60 * 1000)
#define ROUNDS_MAX 100

enum failover_output { FAILOVER_OUTPUT_TABLE, FAILOVER_OUTPUT_JSON, FAILOVER_OUTPUT_YAML };

static const char *const output_choices[] = { "table", "json", "yaml", NULL };

struct failover_options {
	const char *pod;
	bool leader;
	bool yes;
	int64_t rounds;
	bool probe;
	const char *snapshot_path;
	enum change_dry_run dry_run;
	enum failover_output output;
};

static const struct option failover_option_table[] = {
	OPTION(struct failover_options, pod, OPTION_STRING, "pod", .value_name = "POD", .complete = COMPLETE_SERVER,
	       .help = "Crash the server in this pod."),
	OPTION(struct failover_options, leader, OPTION_FLAG, "leader", .shown_default = OPTION_VARIES,
	       .help = "Crash the leader. This is the default."),
	OPTION(struct failover_options, rounds, OPTION_INT, "rounds", .min = 1, .max = ROUNDS_MAX, .value_name = "N",
	       .default_text = "1",
	       .help = "Crash a server N times, and print the distribution of the measured times. Each round starts "
	               "when the cluster is healthy again."),
	OPTION(struct failover_options, probe, OPTION_FLAG, "probe",
	       .help = "Write and read keys through the other servers during the test, and report how long requests "
	               "failed and whether writes were lost. The keys have the prefix kubectl-consul/probe/ and are "
	               "deleted afterwards."),
	CMD_OPTION_FILE(struct failover_options, snapshot_path, "snapshot",
	                "Save a snapshot of Consul's data to this new file before the first crash. The file contains "
	                "all secrets stored in Consul."),
	CHANGE_OPTION_YES(struct failover_options, yes),
	OPTION(struct failover_options, dry_run, OPTION_CHOICE, "dry-run", .choices = change_dry_run_choices,
	       .default_text = "none", .bare_text = "client",
	       .wrong_choice =
	           "Invalid dry-run value ($). Must be \"none\" or \"client\": the API server cannot simulate a crash.",
	       .help = "Must be \"none\" or \"client\". With client (or no value), only check whether a crash is safe "
	               "now, and show which server would be crashed."),
	OPTION(struct failover_options, output, OPTION_CHOICE, "output", .letter = 'o', .choices = output_choices,
	       .default_text = "table", .wrong_choice = CMD_WRONG_OUTPUT("json,table,yaml"),
	       .help = "Output format. One of: (table, json, yaml)."),
	{ 0 },
};

/* -------------------------------------------------------------------------------------------------- the run */

/* Holds the state of one run of `failover`. */
struct failover {
	struct change_run base;     /* Its timeout applies to each round separately. */
	struct cluster_state first; /* The state of the last plan. */
	struct strv losses;         /* What applications lose by that plan. */
	struct drill_rounds rounds; /* Its planned_pod is borrowed from `first`. */
};

/* ---------------------------------------------------------------------------------------------------- events */

static void show_wait(void *context, const char *text)
{
	struct failover *failover = context;
	_cleanup_free_ char *visible = str_visible(text, 0);
	_cleanup_free_ char *line = xasprintf("waiting: %s", visible);
	_cleanup_free_ char *block = xasprintf("%s\n", line);

	live_show(&failover->base.live, block, line);
}

/* Prints one line for each event. On a terminal, also shows a live block with the events that have not happened yet. */
static void notify(void *context, const struct drill *drill, unsigned marks)
{
	struct failover *failover = context;
	struct term_live *live = &failover->base.live;
	_cleanup_buf_ struct buf block = BUF_TEXT;

	if (drill->observations == 0) {
		int64_t number = failover->rounds.wanted > 1 ? (int64_t)failover->rounds.count + 1 : 0;
		_cleanup_free_ char *line = failover_screen_crashed(drill, number);

		live_log(live, line);
	}
	for (size_t i = 0; i < DRILL_MARKS; i++) {
		_cleanup_free_ char *line =
		    marks & (1U << i) ? failover_screen_mark(drill, (enum drill_mark_kind)i) : NULL;

		if (line)
			live_log(live, line);
	}
	if (!live->term.is_tty || live->term.dumb || drill_is_over(drill))
		return;
	term_live_refresh(live);
	failover_screen_now(drill, &live->term, &block);
	term_live_show(live, "", buf_text(&block), "");
}

static void clear_display(void *context)
{
	term_live_clear(&((struct failover *)context)->base.live);
}

/* ---------------------------------------------------------------------------------------------- the outcome */

static bool prints_object(const struct cmd_context *context)
{
	return ((const struct failover_options *)context->options)->output != FAILOVER_OUTPUT_TABLE;
}

static FILE *text_output(const struct cmd_context *context)
{
	return prints_object(context) ? context->messages : context->output;
}

static void print_object(const struct failover *failover, const struct cluster_state *state,
                         const struct assessment *assessment)
{
	const struct failover_options *options = failover->base.context->options;
	_cleanup_json_ cJSON *json = drill_json(state, assessment, failover->rounds.items, failover->rounds.count);
	_cleanup_free_ char *text = options->output == FAILOVER_OUTPUT_YAML ? yaml_text(json) : json_text_pretty(json);

	fputs(text, failover->base.context->output);
}

/* Prints the measurements. `first` is the state before the first round, and is used if the final observation fails. */
static int report(struct failover *failover, const struct cluster_state *first, struct err *err)
{
	struct change_run *base = &failover->base;
	const struct cmd_context *context = base->context;
	_cleanup_(cluster_state_release) struct cluster_state last = CLUSTER_STATE_INIT;
	_cleanup_(assessment_release) struct assessment assessment = ASSESSMENT_INIT;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	int status;

	/* Clear the deadline, so that the final state is reported even after a timeout. */
	base->cluster->deadline_ms = 0;
	status = base->ops.observe(base->ops.context, &last, err);
	if (status == 0)
		assess(&last, &assessment);
	if (prints_object(context)) {
		print_object(failover, status == 0 ? &last : first, status == 0 ? &assessment : NULL);
		return status;
	}
	failover_screen_times(failover->rounds.items, failover->rounds.count,
	                      context->output_term.is_tty && failover->base.live.term.is_tty, &context->output_term,
	                      &out);
	if (status == 0)
		health_screen_verdict(&last, &assessment, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	return status;
}

/*
 * After a failure, reports the rounds so far and the recovery events of the last round that have not been seen yet.
 * Adds a hint to err that Kubernetes and Consul continue the recovery without the plugin. If no round has started,
 * there is no report and no hint. Always returns -1.
 */
static int notify_left(struct failover *failover, const struct cluster_state *first, struct err *err)
{
	const struct cmd_context *context = failover->base.context;
	_cleanup_buf_ struct buf out = BUF_TEXT;
	_cleanup_err_ struct err second = ERR_INIT;
	_cleanup_free_ char *command = printed_command(cluster_target(failover->base.cluster), "health --wait");

	cmd_end_line(context, err);
	if (failover->rounds.count == 0)
		return -1;
	if (err->kind != ERR_TIMEOUT) /* A timeout's message already lists the recovery events not yet seen. */
		failover_screen_left(&failover->rounds.items[failover->rounds.count - 1].drill, &context->messages_term,
		                     &out);
	fputs(buf_text(&out), context->messages);
	if (err->kind != ERR_INTERRUPTED)
		(void)report(failover, first, &second);
	else if (prints_object(context))
		print_object(failover, first, NULL);
	return err_hint(err, "Kubernetes and Consul continue the recovery on their own; to watch it: %s", command);
}

/* ----------------------------------------------------------------------------------------------- the question */

static int save(struct failover *failover, const struct cluster_state *first, struct err *err)
{
	const struct failover_options *options = failover->base.context->options;
	const struct server *source = snapshot_source(first);

	if (!options->snapshot_path)
		return 0;
	if (!source)
		return err_set(err, ERR_UNAVAILABLE,
		               "cannot save a snapshot: no running server reports that it has data");
	return save_snapshot_of(source, failover->base.cluster, options->snapshot_path, failover->base.deadline_ms,
	                        text_output(failover->base.context), err);
}

/*
 * Runs the rounds, and prints the results. Each round observes the cluster again. `status` is the result of the
 * approval.
 */
static int carry_out(struct failover *failover, int status, struct err *err)
{
	const struct cluster_state *first = &failover->first;

	if (status == 0)
		status = save(failover, first, err);
	if (status == 0)
		status = drill_rounds_run(&failover->rounds, err);
	change_give_lease_back(&failover->base);
	if (status < 0)
		return notify_left(failover, first, err);
	if (report(failover, first, err) < 0)
		return err_wrap(err,
		                "the failover test finished, but the cluster's state could not be read afterwards");
	return drill_rounds_check_writes(&failover->rounds, err);
}

static void add_notes(const struct failover_options *options, const struct cluster_state *state,
                      const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv notes = STRV_INIT;
	char *warning = data_volume_warning(state);

	if (warning)
		strv_take(&notes, warning);
	start_guard_crash_notes(state, &notes);
	if (!options->snapshot_path)
		strv_add(&notes, "to save a snapshot of the data first, add --snapshot FILE");
	change_screen_notes(&notes, term, out);
}

/* The plan goes to standard error if the output is JSON or YAML. */
static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct failover *failover = context;
	const struct failover_options *options = screen->options;
	const struct cmd_context shown = cmd_divert_output(screen, prints_object(screen));
	_cleanup_buf_ struct buf out = BUF_TEXT;

	(void)asks, (void)err;
	failover_screen_plan(&failover->first, failover->rounds.planned_pod, options->pod != NULL, options->rounds,
	                     &shown.output_term, &out);
	add_notes(options, &failover->first, &shown.output_term, &out);
	change_screen_notes(&failover->losses, &shown.output_term, &out);
	fputs(buf_text(&out), shown.output);
	return 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct failover *failover = context;
	const struct failover_options *options = failover->base.context->options;
	const bool hits_any = options->rounds > 1 && !options->pod;
	struct cluster_state *state = &failover->first;
	const bool is_first = !state->set.name;
	struct drill_options drill = { .pod = options->pod, .wait = show_wait, .context = failover };
	_cleanup_strv_ struct strv pods = STRV_INIT;
	int status;

	cluster_state_release(state);
	strv_release(&failover->losses);
	change_begin_clock(&failover->base);
	drill.deadline_ms = failover->base.deadline_ms;
	status = drill_observe(&failover->base.ops, &drill, state, &failover->rounds.planned_pod, err);
	term_live_clear(&failover->base.live);
	if (status < 0)
		return change_hint_health(&failover->base, err);
	if (is_first)
		connect_notify_found(failover->base.context, state);
	promises_add(ret, PROMISE_TARGET, state->set.uid, "statefulset.apps/%s is the one that was shown",
	             state->set.name);
	promises_add(ret, RISK_CHANGES_MEMBERS, failover->rounds.planned_pod, "%s is crashed",
	             failover->rounds.planned_pod);
	strv_add(&pods, failover->rounds.planned_pod);
	return change_note_applications(&failover->base, state, hits_any ? NULL : &pods, AGENT_CRASHES,
	                                &failover->losses, ret, err);
}

static int approve_and_run(struct failover *failover, struct err *err)
{
	const struct change_planner planner = { .context = failover, .plan = make_plan, .show = show_plan };
	const int status = change_approve(&failover->base, &planner, err);

	if (failover->base.is_confirmed)
		return carry_out(failover, status, err);
	if (status == 0)
		fputs("dry run: no server was crashed\n", text_output(failover->base.context));
	return status;
}

/* ------------------------------------------------------------------------------------------------ the command */

static int run_failover(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct failover_options *options = context->options;
	const struct change change = { .label = "failover",
		                       .yes = options->yes,
		                       .dry_run = options->dry_run != CHANGE_DRY_RUN_NONE,
		                       .timeout_ms = global_timeout_ms(context->global, TIMEOUT_MS) };
	struct failover failover = { .base = CHANGE_RUN_INIT(context, &change),
		                     .first = CLUSTER_STATE_INIT,
		                     .rounds = { .ops = &failover.base.ops,
		                                 .pod = options->pod,
		                                 .wanted = (size_t)options->rounds,
		                                 .round_ms = change.timeout_ms,
		                                 .probes = options->probe,
		                                 .notify = notify,
		                                 .wait = show_wait,
		                                 .end = clear_display,
		                                 .context = &failover } };
	int status;

	(void)ret_exit_code;
	if (options->pod && options->leader)
		return err_set(err, ERR_USAGE, "--pod and --leader cannot be combined");
	if (options->pod && str_is_empty(options->pod))
		return err_set(err, ERR_USAGE, "--pod: the pod name must not be empty");
	if (save_check_path(options->snapshot_path, err) < 0)
		return -1;
	status = change_begin(&failover.base, err);
	failover.rounds.cluster = failover.base.cluster;
	if (status == 0)
		status = approve_and_run(&failover, err);
	drill_rounds_release(&failover.rounds);
	cluster_state_release(&failover.first);
	strv_release(&failover.losses);
	change_end(&failover.base);
	return status;
}

const struct command cmd_failover = {
	.name = "failover",
	.group = "Cluster Management Commands",
	.summary = "Crash a server on purpose and measure the recovery",
	.also = "crash kill drill",
	.is_disruptive = true,
	.options = failover_option_table,
	.option_groups = CMD_COMMON_OPTIONS("leader pod dry-run yes"),
	.options_size = sizeof(struct failover_options),
	.changes = cmd_always,
	.run = run_failover,
};
