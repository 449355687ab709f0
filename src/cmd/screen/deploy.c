#include "cmd/screen/deploy.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "cmd/cmd.h"
#include "util/mem.h"
#include "util/str.h"

/*
 * The widths of the outcome and name columns include their padding. Below NARROW columns, the text moves to its own
 * line.
 */
enum { OUTCOME_WIDTH = 9, NAME_WIDTH = 17, NARROW = 60 };

/* These strings indent the continuation lines of a check and of a hint. */
static const char text_indent[OUTCOME_WIDTH + NAME_WIDTH + 1] = "                          ";
static const char narrow_indent[] = "    ";
static const char hint_indent[] = "           ";

static const enum term_style outcome_styles[] = {
	[PREFLIGHT_FINE] = TERM_GREEN,
	[PREFLIGHT_NOTE] = TERM_YELLOW,
	[PREFLIGHT_UNKNOWN] = TERM_YELLOW,
	[PREFLIGHT_PROBLEM] = TERM_RED,
};

static void add_check(const struct preflight_check *check, const struct term *term, struct buf *out)
{
	const char *word = preflight_outcome_name(check->outcome);
	_cleanup_free_ char *text = term_visible(term, check->text ? check->text : "");

	term_add_styled(out, term, outcome_styles[check->outcome], word);
	buf_addf(out, "%*s", OUTCOME_WIDTH - (int)strlen(word), "");
	if (term->width == 0 || term->width >= NARROW) {
		buf_addf(out, "%-*s", NAME_WIDTH, check->name);
		term_finish_line(out, text, OUTCOME_WIDTH + NAME_WIDTH, term->width, text_indent);
		return;
	}
	buf_addf(out, "%s\n%s", check->name, narrow_indent);
	term_finish_line(out, text, strlen(narrow_indent), term->width, narrow_indent);
}

static void add_hint(const char *hint, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv sentences = STRV_INIT;

	strv_split(&sentences, hint, '\n');
	for (size_t i = 0; i < sentences.count; i++) {
		_cleanup_free_ char *fit = term_visible(term, sentences.items[i]);

		buf_adds(out, i == 0 ? "    next   " : hint_indent);
		term_finish_line(out, fit, strlen(hint_indent), term_prose_width(term), hint_indent);
	}
}

/* Appends a script for the user to paste. Each line is sanitized separately, to preserve the newlines. */
static void add_paste(const char *paste, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	_cleanup_buf_ struct buf script = BUF_TEXT;

	strv_split(&lines, paste, '\n');
	for (size_t i = 0; i < lines.count; i++) {
		_cleanup_free_ char *fit = term_visible(term, lines.items[i]);

		buf_addf(&script, "%s\n", fit);
	}
	term_add_script(out, buf_text(&script), term->width);
}

void preflight_screen(const struct preflight *preflight, bool only_problems, const struct term *term, struct buf *out)
{
	enum preflight_outcome least = only_problems ? PREFLIGHT_PROBLEM : PREFLIGHT_FINE;

	for (size_t i = 0; i < preflight->count; i++)
		if (preflight->items[i].outcome >= least)
			add_check(&preflight->items[i], term, out);
	ARRAY_FOR_EACH (check, preflight->items, preflight->count) {
		if (check->outcome < least || (!check->hint && !check->paste))
			continue;
		buf_addc(out, '\n');
		term_add_styled(out, term, outcome_styles[check->outcome], preflight_outcome_name(check->outcome));
		buf_addf(out, " %s\n", check->name);
		if (check->hint)
			add_hint(check->hint, term, out);
		if (check->paste)
			add_paste(check->paste, term, out);
	}
}

/* --------------------------------------------------------------------------------------------- a difference */

/*
 * This struct counts the lines of the old and new text that remain in the current hunk. Both counts are 0 between
 * hunks.
 */
struct hunk {
	size_t removed, added;
};

/* Parses a hunk header such as "@@ -1,7 +1,6 @@". A range without a count has one line. */
static void begin_hunk(struct hunk *hunk, const char *line)
{
	const char *added = strchr(line, '+');

	*hunk = (struct hunk){ 1, 1 };
	/* If sscanf finds no count, the default of 1 remains. */
	(void)sscanf(line, "@@ -%*u,%zu", &hunk->removed);
	(void)sscanf(added ? added : "", "+%*u,%zu", &hunk->added);
}

/*
 * Returns the style of a diff line. "--- " and "+++ " are headers only between hunks. Inside a hunk, "--- " can be the
 * removal of a line that starts with "-- ".
 */
static enum term_style style_of(struct hunk *hunk, const char *line)
{
	bool inside = hunk->removed > 0 || hunk->added > 0;

	if (!inside && str_starts_with(line, "@@ ")) {
		begin_hunk(hunk, line);
		return TERM_DIM;
	}
	if (!inside)
		return str_starts_with(line, "--- ") || str_starts_with(line, "+++ ") ? TERM_BOLD : TERM_PLAIN;
	if (hunk->removed > 0 && (*line == '-' || *line == ' '))
		hunk->removed--;
	if (hunk->added > 0 && (*line == '+' || *line == ' '))
		hunk->added--;
	return *line == '-' ? TERM_RED : *line == '+' ? TERM_GREEN : TERM_PLAIN;
}

void difference_screen_add(const char *text, const struct term *term, struct buf *out)
{
	struct hunk hunk = { 0 };

	while (*text) {
		_cleanup_free_ char *line = str_next_line(&text);
		_cleanup_free_ char *shown = term_visible(term, line);

		term_add_styled(out, term, style_of(&hunk, line), shown);
		buf_addc(out, '\n');
	}
}

/* ---------------------------------------------------------------------------------------------- stages */

static void add_detail(const char *label, const char *text, const struct term *term, struct buf *out)
{
	if (*text)
		cmd_add_linef(out, term, "       ", "     %s %s", label, text);
}

/*
 * Returns the servers that a stage restarts as a new string. If the order is unknown, the names are sorted, so that the
 * list does not imply an order.
 */
static char *restarts_text(const struct deploy_stage *stage)
{
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;

	if (stage->is_order_known || stage->restarts.count < 2)
		return strv_join(&stage->restarts, ", ", ", then ");
	strv_add_all(&names, &stage->restarts);
	strv_sort(&names);
	list = strv_join(&names, ", ", " and ");
	return xasprintf("%s; the leader is last", list);
}

void stages_screen(const struct deploy_plan *plan, const struct term *term, struct buf *out)
{
	size_t number = 0;

	buf_adds(out, "Stages:\n");
	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		_cleanup_free_ char *writes = strv_join(&stage->writes, ", ", ", ");
		_cleanup_free_ char *restarts = restarts_text(stage);

		if (stage->is_routine)
			continue;
		cmd_add_linef(out, term, "     ", "%3zu. %s", ++number, stage->title);
		add_detail("writes", writes, term, out);
		add_detail("restarts", restarts, term, out);
		for (size_t i = 0; i < stage->notes.count; i++)
			add_detail("note:", stage->notes.items[i], term, out);
	}
}

void list_screen(const char *title, const struct strv *lines, const struct term *term, struct buf *out)
{
	if (lines->count == 0)
		return;
	buf_addf(out, "%s\n", title);
	for (size_t i = 0; i < lines->count; i++)
		cmd_add_linef(out, term, "    ", "  %s", lines->items[i]);
}

void risks_screen(const struct deploy_plan *plan, const struct term *term, struct buf *out)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;
	size_t number = 0;

	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		number += !stage->is_routine;
		ARRAY_FOR_EACH (loss, stage->losses.items, stage->losses.count)
			strv_addf(&lines, "stage %zu: %s", number, *loss);
	}
	strv_add_all(&lines, &plan->risks);
	list_screen("At risk:", &lines, term, out);
}
