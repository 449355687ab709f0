#include "screen.h"

#include "cmd/common/ca_notes.h"
#include "cmd/common/owner_notes.h"
#include "cmd/common/resume.h"
#include "cmd/screen/deploy.h"
#include "rollback.h"
#include "tasks/deploy/run/upgrade_hints.h"
#include "util/format.h"

/* ------------------------------------------------------------------------------------------------------ warnings */

static void notify_former(const struct deploy_screen *screen, const struct deploy_existing *existing)
{
	const struct cluster_settings was = deploy_definition(&(struct deploy_request){ 0 }, existing);
	_cleanup_free_ char *image = str_visible(was.image, 0), *datacenter = str_visible(was.datacenter, 0);

	cmd_notify(screen->context,
	           "Cluster \"%s\" has no StatefulSet, but still has its %s. It keeps its settings: %lld server%s with "
	           "image %s, datacenter %s, %s, %s%s.",
	           screen->run->request.name, existing->state == DEPLOY_ORPHANED ? "pods" : "data",
	           (long long)was.replicas, PLURAL(was.replicas), image, datacenter,
	           was.tls == TRISTATE_YES ? "TLS" : "no TLS", was.acls == TRISTATE_YES ? "ACLs" : "no ACLs",
	           was.mesh == TRISTATE_YES ? ", service mesh" : "");
}

void deploy_print_warnings(struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_existing *existing = &round->observed.existing;

	if (existing->set && existing->state != DEPLOY_LIVE && deploy_is_news(screen->run, "former"))
		notify_former(screen, existing);
	deploy_warn(screen->run, &round->wanted.warnings);
	deploy_warn(screen->run, &round->plan.warnings);
	deploy_warn_of_losses(screen->run, &round->wanted.losses);
	if (round->plan.differs && deploy_is_news(screen->run, "owner"))
		owner_warn(screen->context, &screen->owner);
}

void deploy_print_new_warnings(struct deploy_screen *screen, const struct deploy_round *round)
{
	if (round->wanted.keeps_pause)
		deploy_warn(screen->run, &round->wanted.warnings);
	deploy_warn(screen->run, &round->plan.warnings);
	deploy_warn_of_losses(screen->run, &round->wanted.losses);
}

/* -------------------------------------------------------------------------------------------------------- checks */

/* On a terminal, a Role would push the problems off the screen. It is omitted if --preflight can print it instead. */
static void omit_role(const struct deploy_screen *screen, struct preflight *found)
{
	if (!screen->context->messages_term.is_tty || screen->options->mode != DEPLOY_APPLY ||
	    screen->options->secrets == DEPLOY_SECRETS_ONLY ||
	    !option_find(screen->context->command->options, "preflight", 0))
		return;
	ARRAY_FOR_EACH (check, found->items, found->count)
		if (check->outcome == PREFLIGHT_PROBLEM && str_equal(check->name, "permissions")) {
			replace_string(&check->paste, NULL);
			replace_string(&check->hint,
			               xstrdup("to print a Role that an administrator can apply, add --preflight"));
		}
}

static void print_checks(const struct deploy_screen *screen, struct preflight *checks, bool refuses)
{
	const bool all = screen->options->mode == DEPLOY_PREFLIGHT;
	const struct cmd_context context = cmd_divert_output(screen->context, !all);
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (!all && !refuses)
		return;
	omit_role(screen, checks);
	preflight_screen(checks, !all, &context.output_term, &out);
	fputs(buf_text(&out), context.output);
	fflush(context.output);
}

/* ------------------------------------------------------------------------------------------------------ the plan */

/* Prints the lines of a plan as messages, unless the run has already printed exactly these lines. */
static void print_access(struct deploy_screen *screen, const struct strv *lines)
{
	_cleanup_free_ char *all = strv_join(lines, "\n", "\n");
	_cleanup_buf_ struct buf out = BUF_TEXT;

	if (!deploy_is_news(screen->run, all))
		return;
	fflush(screen->context->output);
	list_screen(DEPLOY_ACCESS_TITLE, lines, &screen->context->messages_term, &out);
	fputs(buf_text(&out), screen->context->messages);
}

/* Returns the number of stages that are shown to the user, counting from the stage `first` to the end of the plan. */
static size_t count_shown(const struct deploy_plan *plan, const struct deploy_stage *first)
{
	size_t count = 0;

	for (const struct deploy_stage *stage = first; stage < plan->stages + plan->count; stage++)
		count += !stage->is_routine;
	return count;
}

/*
 * Returns whether the list of stages must be printed. A plan with a single rollout or scaling stage normally needs no
 * list, because that stage prints its own steps. The list is still printed if the stage requires confirmation or
 * affects applications.
 */
static bool needs_list(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_plan *plan = &round->plan;
	bool has_losses = plan->risks.count > 0;

	if (promises_count_risks(&plan->promises) > 0)
		return plan->differs && round->observed.existing.set;
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		has_losses |= stage->losses.count + stage->notes.count > 0;
	return round->observed.existing.set && screen->stage_count == 0 && !deploy_has_changed(&screen->run->history) &&
	       (count_shown(plan, plan->stages) > 1 || has_losses || (screen->run->request.rollback && plan->differs));
}

/* The user has not specified the values of a rollback, so the run shows them. */
static void print_rollback(const struct deploy_screen *screen, const struct deploy_round *round)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	list_screen("In short:", &round->wanted.changes, &screen->context->messages_term, &out);
	fputs(buf_text(&out), screen->context->messages);
}

static void show_plan(struct deploy_screen *screen, const struct deploy_round *round)
{
	_cleanup_buf_ struct buf out = BUF_TEXT;

	deploy_print_new_warnings(screen, round);
	if (screen->run->request.rollback && !deploy_has_changed(&screen->run->history))
		print_rollback(screen, round);
	if (needs_list(screen, round)) {
		stages_screen(&round->plan, &screen->context->messages_term, &out);
		risks_screen(&round->plan, &screen->context->messages_term, &out);
		fputs(buf_text(&out), screen->context->messages);
		screen->stage_count = count_shown(&round->plan, round->plan.stages);
	}
	if (round->observed.existing.set)
		print_access(screen, &round->wanted.access.lines);
	connect_print_warnings(screen->context, screen->context->connection);
}

/* ---------------------------------------------------------------------------------------------------- the stages */

void deploy_print_client_steps(const struct deploy_screen *screen, const char *heading)
{
	const struct cmd_context context = cmd_divert_output(screen->context, true);

	fflush(screen->context->output);
	ca_notes_print(&context, heading, &screen->client_steps);
}

static void announce(struct deploy_screen *screen, const struct deploy_round *round, const struct deploy_stage *stage)
{
	const struct deploy_plan *plan = &round->plan;
	const size_t left = count_shown(plan, stage);
	_cleanup_free_ char *title = str_visible(stage->title, 0);

	deploy_print_new_warnings(screen, round);
	ARRAY_FOR_EACH (any, plan->stages, plan->count)
		strv_add_except(&screen->written, &any->writes, &screen->written);
	fflush(screen->context->output);
	if (!stage->is_routine && screen->stage_count > 1 && left <= screen->stage_count)
		cmd_notify(screen->context, "Stage %zu of %zu: %s", screen->stage_count - left + 1, screen->stage_count,
		           title);
	if (plan->knows_clients) {
		strv_release(&screen->client_steps);
		strv_add_all(&screen->client_steps, &plan->client_steps);
	}
	if (stage->cuts_off_clients)
		deploy_print_client_steps(screen, "Warning: this stage cuts off clients. To update them:");
	if (stage->kind == STAGE_OBJECTS)
		deploy_print_upgrade_path(screen->run, &plan->upgrade);
}

/*
 * Prints one line that says how the object was changed. If the output is a terminal and this is not a dry run, created
 * and unchanged objects are only counted, and print_numbers prints the totals later.
 *
 * Does nothing with -o. An unchanged object is skipped if the run has already applied its objects, or if it is listed
 * in screen->written.
 */
static void print_change(struct deploy_screen *screen, const char *resource, enum apply_change change)
{
	static const char *const words[] = {
		[CMD_DRY_RUN_NONE] = "", [CMD_DRY_RUN_CLIENT] = " (dry run)", [CMD_DRY_RUN_SERVER] = " (server dry run)"
	};
	const struct cmd_context *context = screen->context;
	const enum cmd_dry_run dry_run = screen->options->dry_run;
	_cleanup_free_ char *shown = str_visible(resource, 0);

	if (screen->options->mode == DEPLOY_PRINT ||
	    (change == APPLY_UNCHANGED && (screen->run->has_applied || strv_contains(&screen->written, resource))))
		return;
	if (context->output_term.is_tty && dry_run == CMD_DRY_RUN_NONE && change != APPLY_CONFIGURED)
		++*(change == APPLY_CREATED ? &screen->created : &screen->unchanged);
	else
		fprintf(context->output, "%s %s%s\n", shown, apply_change_name(change), words[dry_run]);
}

static void print_numbers(struct deploy_screen *screen)
{
	FILE *output = screen->context->output;

	if (screen->created > 0)
		fprintf(output, "%zu object%s created\n", screen->created, PLURAL(screen->created));
	if (screen->unchanged > 0)
		fprintf(output, "%zu object%s unchanged\n", screen->unchanged, PLURAL(screen->unchanged));
	fflush(output);
	screen->created = screen->unchanged = 0;
}

/* ------------------------------------------------------------------------------------------------------ the user */

static void show_event(void *context, const struct deploy_event *event)
{
	struct deploy_screen *screen = context;

	switch (event->kind) {
	case DEPLOY_EVENT_REVIEW:
		deploy_print_undone(screen, event->round);
		deploy_print_warnings(screen, event->round);
		break;
	case DEPLOY_EVENT_CHECKS:
		print_checks(screen, event->checks, event->refuses);
		break;
	case DEPLOY_EVENT_PLAN:
		show_plan(screen, event->round);
		break;
	case DEPLOY_EVENT_ACCESS:
		print_access(screen, event->lines);
		break;
	case DEPLOY_EVENT_TESTED:
		connect_print_warnings(screen->context, screen->context->connection);
		break;
	case DEPLOY_EVENT_STAGE:
		announce(screen, event->round, event->stage);
		break;
	case DEPLOY_EVENT_OBJECT:
		print_change(screen, event->resource, event->change);
		break;
	case DEPLOY_EVENT_APPLIED:
		print_numbers(screen);
		break;
	}
}

static char *arguments_of(void *context, const char *const *omitted, const char *added)
{
	const struct deploy_screen *screen = context;

	return resume_arguments_with(screen->context, omitted, added);
}

static void open_journal(void *context, struct consul_cluster *cluster)
{
	const struct deploy_screen *screen = context;

	connect_open_journal(screen->context, cluster);
}

static struct consul_cluster *cluster_of(void *context, const char *set_name)
{
	const struct deploy_screen *screen = context;

	return connect_set(screen->context, set_name);
}

struct deploy_user deploy_screen_user(struct deploy_screen *screen)
{
	struct goal_user goals;

	screen->user_name = connect_user(screen->context);
	screen->goals = (struct change_display)CHANGE_DISPLAY_INIT(screen->context, NULL);
	screen->waiting.context = screen->context;
	goals = change_user(&screen->goals, screen->run->cluster, screen->options->yes);
	return (struct deploy_user){
		.approval = goals.approval,
		.progress = goals.progress,
		.goals = goals,
		.waiting = await_output(&screen->waiting),
		.name = screen->user_name,
		.is_brief = screen->context->output_term.is_tty,
		.context = screen,
		.show = show_event,
		.arguments = arguments_of,
		.open_journal = open_journal,
		.cluster_of = cluster_of,
	};
}

void deploy_screen_release(struct deploy_screen *screen)
{
	owner_release(&screen->owner);
	free(screen->user_name);
	strv_release(&screen->written);
	strv_release(&screen->client_steps);
}
