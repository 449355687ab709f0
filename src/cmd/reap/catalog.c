#include "catalog.h"

#include "cmd/common/connect.h"
#include "cmd/common/live_progress.h"
#include "cmd/common/resume.h"
#include "cmd/common/snapshot_first.h"
#include "cmd/screen/catalog.h"
#include "cmd/screen/change.h"
#include "consul/health/output/json.h"
#include "consul/health/remedies/snapshot_advice.h"
#include "consul/observe/diagnostics/damage.h"
#include "consul/run/catalog_reap.h"
#include "util/clock.h"
#include "util/json.h"

/* This is the interval between progress lines if the output is not a terminal. */
#define LINE_EVERY_MS ((int64_t)5 * 1000)

struct reap_run {
	struct change_run base;
	const struct reap_options *options;
	struct catalog_reap reap;
	int64_t told_ms;
};

/* -------------------------------------------------------------------------------------------- the plan */

static void show_reading(void *context, bool is_reading)
{
	struct term_live *live = &((struct reap_run *)context)->base.live;

	if (!is_reading)
		term_live_clear(live);
	else if (live->term.is_tty)
		live_show(live, "reading Consul's entries and the pods\n", "reading Consul's entries and the pods");
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	return catalog_reap_plan(&((struct reap_run *)context)->reap, ret, err);
}

/* With JSON output, the plan is printed only before a prompt, and to standard error. */
static int show_plan(void *context, const struct cmd_context *screen, bool asks, struct err *err)
{
	const struct reap_run *run = context;
	const struct catalog_plan *plan = &run->reap.plan;
	const bool is_json = run->options->output == REAP_OUTPUT_JSON;
	const struct cmd_context shown = cmd_divert_output(screen, is_json);
	const struct term *term = &shown.output_term;
	_cleanup_free_ char *counts = catalog_screen_counts(&plan->survey.wanted, OUTCOME_PLANNED);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	(void)err;
	if (is_json && !asks)
		return 0;
	catalog_screen_plan(&plan->survey.wanted, run->options->output == REAP_OUTPUT_WIDE, term, &out);
	change_screen_notes(&plan->notes, term, &out);
	change_screen_linef(&out, term, "%s/%s: %s%s", plan->survey.state.namespace_name, plan->survey.state.set.name,
	                    plan->planned > 0 ? "to be removed: " : "nothing will be removed", counts);
	if (run->base.change->dry_run)
		buf_adds(&out, "dry run: nothing was changed\n");
	fputs(buf_text(&out), shown.output);
	return 0;
}

/*
 * Prints the JSON output with one line per entry. Building a single JSON tree for all entries would use more memory
 * than the rest of the command.
 */
static void print_json(const struct reap_run *run)
{
	const struct cluster_state *state = &run->reap.plan.survey.state;
	const struct entry_list *list = &run->reap.plan.survey.wanted;
	FILE *output = run->base.context->output;
	cJSON *head = json_object(
	    "apiVersion", json_string(OUTPUT_API_VERSION), "kind", json_string("Reap"), "metadata",
	    json_object("namespace", json_string(state->namespace_name), "name", json_string(state->set.name), NULL),
	    "notes", json_strings(&run->reap.plan.notes), NULL);
	_cleanup_free_ char *text = json_text_take(head);

	fprintf(output, "%.*s,\"entries\":[\n", (int)strlen(text) - 1, text);
	for (size_t i = 0; i < list->count; i++) {
		_cleanup_free_ char *line = json_text_take(catalog_screen_json(list->items[i]));

		fprintf(output, "%s%s\n", line, i + 1 < list->count ? "," : "");
	}
	fputs("]}\n", output);
}

/* -------------------------------------------------------------------------------------------- removing */

static void show_progress(void *context, size_t done, size_t planned)
{
	struct reap_run *run = context;
	_cleanup_free_ char *line = xasprintf("%zu of %zu entries processed", done, planned),
	                    *block = xasprintf("%s\n", line);

	if (!run->base.live.term.is_tty && clock_monotonic_ms() - run->told_ms < LINE_EVERY_MS)
		return;
	run->told_ms = clock_monotonic_ms();
	live_show(&run->base.live, block, line);
}

static void print_result(const struct reap_run *run)
{
	const struct cmd_context *context = run->base.context;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (run->options->output != REAP_OUTPUT_JSON)
		catalog_screen_result(&run->reap.plan.survey.wanted, &context->output_term, &out);
	fputs(buf_text(&out), context->output);
	fflush(context->output);
}

static int carry_out(struct reap_run *run, struct err *err)
{
	struct change_run *base = &run->base;
	const struct cmd_context *context = base->context;
	struct cluster_state *state = &run->reap.plan.survey.state;
	const char *path = base->change->snapshot_path;
	_cleanup_free_ char *words = resume_arguments(context, WORDS("snapshot"));
	int status;

	run->told_ms = base->started_ms;
	if (path && damage_read(base->cluster, state, err) < 0)
		return -1;
	if (path &&
	    save_snapshot_of(snapshot_source_for(state, cluster_state_claimed_leader(state)), base->cluster, path,
	                     base->deadline_ms,
	                     run->options->output == REAP_OUTPUT_JSON ? context->messages : context->output, err) < 0)
		return -1;
	status = catalog_reap_execute(&run->reap, err);
	term_live_clear(&base->live);
	cmd_end_line(context, err);
	print_result(run);
	if (status == 0 && err_move(err, &run->reap.refusal) == 0)
		return 0;
	if (status == 0)
		return err_wrap(err, "not all dead entries were removed");
	return printed_hint_command(err, cluster_target(base->cluster), "to resume", words);
}

static int run_steps(struct reap_run *run, struct err *err)
{
	/* The plan is final, because each round reads the entries again, and skips those that have changed. */
	const struct change_planner planner = {
		.context = run, .plan = make_plan, .show = show_plan, .is_final = true
	};
	const struct reap_options *options = run->options;
	struct progress progress;
	int status;

	if (change_begin(&run->base, err) < 0)
		return -1;
	progress = plain_progress(run->base.context, run->base.cluster);
	run->reap = (struct catalog_reap){
		.cluster = run->base.cluster,
		.progress = &progress,
		.word = &options->word,
		.round_ms = change_has_timeout(&run->base) ? 0 : run->base.change->timeout_ms,
		.show_reading = show_reading,
		.show_progress = show_progress,
		.context = run,
		.plan = { .kinds = { options->services, options->agents, options->tokens },
		          .survey.state = CLUSTER_STATE_INIT },
	};
	change_begin_clock(&run->base);
	status = change_approve(&run->base, &planner, err);
	if (status < 0 && !run->base.is_confirmed)
		return -1;
	if (run->base.may_run)
		status = carry_out(run, err);
	change_give_lease_back(&run->base);
	if (run->options->output == REAP_OUTPUT_JSON)
		print_json(run);
	return status;
}

int reap_catalog(const struct cmd_context *context, const struct change *change, struct err *err)
{
	struct reap_run run = { .base = CHANGE_RUN_INIT(context, change), .options = context->options };
	int status = run_steps(&run, err);

	catalog_reap_release(&run.reap);
	change_end(&run.base);
	return status;
}
