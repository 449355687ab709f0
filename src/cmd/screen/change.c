#include "cmd/screen/change.h"

#include <inttypes.h>
#include <string.h>

#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"
#include "util/str.h"
#include "util/table.h"

void change_screen_line(struct buf *out, const struct term *term, const char *text, const char *indent)
{
	_cleanup_free_ char *fit = term_visible(term, text);

	term_add_line(out, term, fit, indent);
}

void change_screen_linef(struct buf *out, const struct term *term, const char *format, ...)
{
	_cleanup_free_ char *text = FORMAT_ARGUMENTS(format);

	change_screen_line(out, term, text, "    ");
}

void change_screen_notes(const struct strv *notes, const struct term *term, struct buf *out)
{
	for (size_t i = 0; i < notes->count; i++) {
		_cleanup_free_ char *line = xasprintf("note: %s", notes->items[i]);

		change_screen_line(out, term, line, "      ");
	}
}

void change_screen_head(const struct cluster_state *state, const struct assessment *assessment, const struct term *term,
                        struct buf *out)
{
	change_screen_linef(out, term, "%s/%s  %s", state->namespace_name, state->set.name, assessment->summary);
}

/* ------------------------------------------------------------------------------------- arithmetic */

static bool same_arithmetic(const struct quorum *a, const struct quorum *b)
{
	return a->known == b->known && a->voters == b->voters && a->quorum == b->quorum && a->tolerance == b->tolerance;
}

/*
 * Returns a table cell such as "3 -> 4" as a new string. The cell is a single number if the step changes neither the
 * voters, the quorum nor the failure tolerance. It is "?" if these numbers are unknown.
 */
static char *change_of(const struct step *step, int64_t before, int64_t after)
{
	if (!step->before.known || !step->after.known)
		return xstrdup("?");
	if (same_arithmetic(&step->before, &step->after))
		return xasprintf("%" PRId64, before);
	return xasprintf("%" PRId64 " -> %" PRId64, before, after);
}

/* Appends a figure for use in a sentence: "voters 3 -> 4", or "voters 3" if the number does not change. */
static void add_change(struct buf *out, const char *word, int64_t before, int64_t after)
{
	buf_addf(out, "%s %" PRId64, word, before);
	if (before != after)
		buf_addf(out, " -> %" PRId64, after);
}

/* ------------------------------------------------------------------------------------------ plan */

static const struct table_column step_columns[] = {
	{ .title = "STEP" },   { .title = "ACTION" },    { .title = "VOTERS" },
	{ .title = "QUORUM" }, { .title = "TOLERATES" },
};

/*
 * ACTION_MIN is the minimum width of the ACTION column. GAPS is the total width of the gaps between the five columns.
 */
#define ACTION_MIN 20
#define GAPS       12

/* Returns the width available for the ACTION column, or 0 if the width is unlimited. */
static size_t action_width(const struct steps *steps, const struct term *term)
{
	size_t widths[] = { strlen("STEP"), strlen("VOTERS"), strlen("QUORUM"), strlen("TOLERATES") };
	size_t taken = GAPS;

	for (size_t i = 0; i < steps->count; i++) {
		const struct step *step = &steps->items[i];
		_cleanup_free_ char *number = xasprintf("%zu", i + 1);
		_cleanup_free_ char *voters = change_of(step, step->before.voters, step->after.voters);
		_cleanup_free_ char *quorum = change_of(step, step->before.quorum, step->after.quorum);
		_cleanup_free_ char *tolerates = change_of(step, step->before.tolerance, step->after.tolerance);
		const char *const cells[] = { number, voters, quorum, tolerates };

		for (size_t k = 0; k < ARRAY_SIZE(widths); k++)
			widths[k] = strlen(cells[k]) > widths[k] ? strlen(cells[k]) : widths[k];
	}
	for (size_t k = 0; k < ARRAY_SIZE(widths); k++)
		taken += widths[k];
	if (term->width == 0)
		return 0;
	return term->width > taken + ACTION_MIN ? term->width - taken : ACTION_MIN;
}

/*
 * Adds the table rows for one step. A long text wraps onto several rows. Only the first row shows the step number and
 * the quorum figures.
 */
static void add_step(struct table *table, const struct step *step, size_t number, const struct term *term, size_t width)
{
	_cleanup_free_ char *text = term_visible(term, step->text);
	_cleanup_free_ char *voters = change_of(step, step->before.voters, step->after.voters);
	_cleanup_free_ char *quorum = change_of(step, step->before.quorum, step->after.quorum);
	_cleanup_free_ char *tolerates = change_of(step, step->before.tolerance, step->after.tolerance);
	bool none_left = step->after.known && step->after.tolerance == 0;
	_cleanup_buf_ struct buf wrapped = BUF_TEXT;
	_cleanup_strv_ struct strv lines = STRV_INIT;

	term_add_wrapped(&wrapped, text, width, "");
	strv_split(&lines, buf_text(&wrapped), '\n');
	for (size_t i = 0; i < lines.count; i++) {
		if (i == 0)
			table_addf(table, "%zu", number);
		else
			table_add(table, " ");
		table_add(table, lines.items[i]);
		table_add(table, i == 0 ? voters : " ");
		table_add(table, i == 0 ? quorum : " ");
		table_add_styled(table, none_left && i == 0 ? TERM_YELLOW : TERM_PLAIN, i == 0 ? tolerates : " ");
	}
}

/* Appends the rendered table without the trailing spaces that empty cells leave. */
static void add_trimmed(struct buf *out, const char *text)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	strv_split(&lines, text, '\n');
	for (size_t i = 0; i + 1 < lines.count; i++) {
		size_t length = strlen(lines.items[i]);

		while (length > 0 && lines.items[i][length - 1] == ' ')
			length--;
		buf_addf(out, "%.*s\n", (int)length, lines.items[i]);
	}
}

static void add_table(const struct steps *steps, const struct term *term, struct buf *out)
{
	_cleanup_table_ struct table *table = table_new(step_columns, ARRAY_SIZE(step_columns));
	_cleanup_buf_ struct buf text = BUF_TEXT;
	size_t width = action_width(steps, term);

	for (size_t i = 0; i < steps->count; i++)
		add_step(table, &steps->items[i], i + 1, term, width);
	table_render(table, term, true, &text);
	add_trimmed(out, buf_text(&text));
}

void change_screen_plan(const struct steps *steps, const struct decision *last, const struct strv *notes,
                        const struct term *term, struct buf *out)
{
	const char *when = steps->count > 0 || steps->waits_for ? "then" : "now";

	if (steps->waits_for)
		change_screen_linef(out, term, "now waiting: %s", steps->waits_for);
	if (steps->count > 0)
		add_table(steps, term, out);
	if (last->kind == DECISION_WAIT)
		change_screen_linef(out, term, "%s waiting: %s", when, last->text);
	else if (last->kind == DECISION_REFUSE)
		change_screen_linef(out, term, "%s refused: %s", when, last->text);
	change_screen_notes(notes, term, out);
}

/* ------------------------------------------------------------------------------------------- goal */

void change_screen_goal(const struct cluster_state *state, const struct goal *goal, bool nothing_to_do,
                        const struct term *term, struct buf *out)
{
	_cleanup_free_ char *name = xasprintf("%s/%s", state->namespace_name, state->set.name);
	const char *end = nothing_to_do ? ": nothing to do" : "";

	switch (goal->kind) {
	case GOAL_SCALE:
		if (goal->replicas == 1)
			change_screen_linef(out, term, "%s has 1 server, and it is voting%s", name, end);
		else
			change_screen_linef(out, term, "%s has %" PRId64 " servers, all voting%s", name, goal->replicas,
			                    end);
		break;
	case GOAL_REAP:
		change_screen_linef(out, term, "%s: %s", name,
		                    nothing_to_do ? "nothing to reap" : "nothing is left to reap");
		break;
	case GOAL_ROLLOUT:
		change_screen_linef(
		    out, term, "%s: all servers %s%s", name,
		    goal->old_claims ? "have replicated the data and are voting" : "are updated and voting", end);
		break;
	case GOAL_UNBLOCK: /* `deploy` goes on waiting for the rollout, so there is no result to report yet. */
		break;
	}
}

void change_screen_claims(const struct cluster_state *state, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv names = STRV_INIT, words = STRV_INIT;
	_cleanup_free_ char *list = NULL, *arguments = NULL, *line = NULL, *command = NULL;

	ARRAY_FOR_EACH (claim, state->claims, state->claim_count) {
		int64_t ordinal = cluster_state_claim_ordinal(state, claim->name);

		if (claim->deleting || ordinal < 0 || cluster_state_wants_ordinal(state, ordinal))
			continue;
		strv_add(&names, claim->name);
		strv_take(&words, shell_quote(claim->name));
	}
	if (names.count == 0)
		return;
	list = list_names(&names);
	arguments = strv_join(&words, " ", " ");
	line = xasprintf("note: the data of removed servers is kept in %s; to delete %s:", list,
	                 names.count == 1 ? "it" : "them");
	change_screen_line(out, term, line, "      ");
	command = printed_text(cluster_state_target(state), "      kubectl delete pvc %s {namespace}", arguments);
	term_add_script(out, command, term->width);
}

/* ----------------------------------------------------------------------------------------- events */

/*
 * Appends text such as " (voters 3 -> 4, quorum 2 -> 3, tolerates 1)". Appends nothing if the step changes none of
 * these figures.
 */
static void add_arithmetic(struct buf *out, const struct step *step)
{
	const struct quorum *before = &step->before, *after = &step->after;

	if (!before->known || !after->known || same_arithmetic(before, after))
		return;
	add_change(out, " (voters", before->voters, after->voters);
	add_change(out, ", quorum", before->quorum, after->quorum);
	add_change(out, ", tolerates", before->tolerance, after->tolerance);
	buf_addc(out, ')');
}

/* Returns a duration such as "0.4s", "23s" or "3m12s" as a new string. */
static char *duration(int64_t milliseconds)
{
	if (milliseconds < 10000)
		return xasprintf("%" PRId64 ".%" PRId64 "s", milliseconds / 1000, milliseconds % 1000 / 100);
	return clock_format_age(milliseconds / 1000);
}

static const char *step_text(const struct reconcile_event *event)
{
	return event->step ? event->step->text : event->text;
}

/* Appends "step 2" or "step 2 of 3". A run can need more steps than its plan had, for example after an election. */
static void add_number(struct buf *out, const struct reconcile_event *event)
{
	buf_addf(out, "step %" PRId64, event->number);
	if (event->number <= event->planned)
		buf_addf(out, " of %" PRId64, event->planned);
}

char *change_screen_event(const struct reconcile_event *event)
{
	_cleanup_free_ char *took = duration(event->took_ms);
	_cleanup_buf_ struct buf line = BUF_TEXT;

	switch (event->kind) {
	case RECONCILE_STEP:
		if (event->number == 0)
			buf_adds(&line, "started");
		else
			add_number(&line, event);
		buf_addf(&line, ": %s", step_text(event));
		if (event->step)
			add_arithmetic(&line, event->step);
		break;
	case RECONCILE_DONE:
		if (event->number == 0)
			return change_screen_done(event);
		buf_addf(&line, "step %" PRId64 " done in %s", event->number, took);
		break;
	case RECONCILE_WAITING:
		buf_addf(&line, "waiting: %s", event->text);
		break;
	case RECONCILE_NOTE:
		buf_adds(&line, event->text);
		break;
	}
	return str_visible(buf_text(&line), 0);
}

char *change_screen_done(const struct reconcile_event *event)
{
	_cleanup_free_ char *took = duration(event->took_ms);
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (event->number > 0)
		buf_addf(&line, "step %" PRId64 " ", event->number);
	buf_addf(&line, "done in %s: %s", took, step_text(event));
	return str_visible(buf_text(&line), 0);
}

void change_screen_now(const struct change_now *now, const struct term *term, struct buf *out)
{
	_cleanup_free_ char *passed = clock_format_age(now->passed_ms / 1000);
	_cleanup_free_ char *allowed = clock_format_age(now->allowed_ms / 1000);
	_cleanup_free_ char *title = str_visible(now->title, 0);

	/* Progress extends the default timeout, so the elapsed time can exceed it. In that case, omit the timeout. */
	if (now->passed_ms / 1000 > now->allowed_ms / 1000)
		buf_addf(out, "%s: %s\n", title, passed);
	else
		buf_addf(out, "%s: %s of %s\n", title, passed, allowed);
	if (now->step)
		change_screen_linef(out, term, "  %s", now->step);
	if (now->waiting)
		change_screen_linef(out, term, "  %s", now->waiting);
}

/* ------------------------------------------------------------------------------------------- end */

/* Returns whether all desired pods are running and no other server pods exist. */
static bool kubernetes_is_done(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (cluster_state_wants(state, server) ? !server_is_running(server) : server->has_pod)
			return false;
	return true;
}

/* Returns a phrase that tells the user what happens to the step that was started but not finished. */
static const char *goes_on(const struct reconcile_result *result)
{
	switch (result->pending->kind) {
	case STEP_REPLICAS:
	case STEP_RESTART:
		if (result->seen && step_shows(&result->last, result->pending) && kubernetes_is_done(&result->last))
			return "Kubernetes has finished this step";
		return "Kubernetes will continue this step";
	case STEP_DELETE_CLAIM:
		return "Kubernetes will continue this step";
	case STEP_REGISTER:
		return "the next run will repeat this step";
	case STEP_TRANSFER_LEADER:
	case STEP_LEAVE:
	case STEP_FORCE_LEAVE:
	case STEP_PRUNE:
	case STEP_REMOVE_PEER:
	case STEP_MIN_QUORUM:
	case STEP_EXPECT:
	case STEP_JOIN:
		break;
	}
	return "if Consul received the request, it will continue this step on its own";
}

/*
 * Returns whether the step that was started last has taken effect. Always returns false for scaling and restart steps,
 * because a changed replica count or a new pod does not prove that the server is running.
 */
static bool last_is_done(const struct reconcile_result *result)
{
	return result->pending && result->seen && result->pending->kind != STEP_REPLICAS &&
	       result->pending->kind != STEP_RESTART && step_shows(&result->last, result->pending);
}

void change_screen_left(const struct reconcile_result *result, bool continues, const struct term *term, struct buf *out)
{
	bool done = last_is_done(result), begun = result->pending && !done;
	int64_t steps = result->steps + done;
	_cleanup_buf_ struct buf line = BUF_TEXT;

	if (steps == 0 && !begun)
		buf_adds(&line, continues ? "nothing more was changed" : "nothing was changed");
	else if (steps > 0)
		buf_addf(&line, "%" PRId64 " step%s done", steps, steps == 1 ? "" : "s");
	if (done)
		buf_addf(&line, "%s%s", steps == 1 ? ": " : ", most recently: ", result->pending->text);
	else if (begun)
		buf_addf(&line, "%sstarted: %s", steps > 0 ? "; " : "", result->pending->text);
	change_screen_line(out, term, buf_text(&line), "    ");
	buf_clear(&line);
	if (begun)
		buf_addf(&line, "%s; no further steps will start", goes_on(result));
	else if (done || result->waiting_for)
		buf_adds(&line, "no further steps will start");
	if (result->waiting_for)
		buf_addf(&line, "; last status: %s", result->waiting_for);
	if (line.len > 0)
		change_screen_line(out, term, buf_text(&line), "    ");
}
