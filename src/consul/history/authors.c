/* This file finds out which agent wrote an exported log, or that several servers did. */
#include "derive.h"

#define FRAGMENTS_MAX 9 /* More servers, with so few lines each, result from unsorted lines or from IDs as names. */

/* Returns the previous clue of the same witness that the test accepts, if it is at most within_ms older. */
static const struct clue *find_previous(const struct history *history, const struct clue *clue, int64_t within_ms,
                                        bool (*accepts)(const struct clue *previous, const struct clue *clue))
{
	for (const struct clue *other = clue; other > history->clues && clue - other < LOOKBACK_MAX;)
		if ((--other)->at >= clue->at - within_ms && other->witness == clue->witness && accepts(other, clue))
			return other;
	return NULL;
}

static bool is_start_or_alike(const struct clue *previous, const struct clue *clue)
{
	return previous->event == clue->event ||
	       previous->event == (clue->event == LOG_EVENT_JOINED ? LOG_EVENT_STARTED : LOG_EVENT_WON);
}

static bool is_start_or_of_member(const struct clue *previous, const struct clue *clue)
{
	return previous->event == LOG_EVENT_STARTED || (previous->place && str_equal(previous->subject, clue->subject));
}

void authors_learn(struct history *history)
{
	ARRAY_FOR_EACH (clue, history->clues, history->is_live ? 0 : history->clue_count) {
		const bool is_join = clue->event == LOG_EVENT_JOINED;
		const struct clue *previous = NULL;

		if (clue->subject && (is_join || clue->event == LOG_EVENT_ANNOUNCED))
			previous = find_previous(history, clue, is_join ? MINUTES(1) : 500, is_start_or_alike);
		if (!previous || previous->event == clue->event)
			continue;
		history->is_mixed |= !str_is_one_of(clue->witness->name, WORDS(clue->witness->origin, clue->subject));
		replace_string(&clue->witness->name, xstrdup(clue->subject));
	}
}

/* One server logs each change of a member once, and never reports itself as failed. A server's name is trusted. */
static bool are_mixed(const struct history *history)
{
	size_t fragments = 0;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count) {
		const struct clue *previous;

		if (!clue->place || !clue->witness->is_server ||
		    strv_contains(&history->servers, clue->witness->origin))
			continue;
		previous = find_previous(history, clue, SECONDS(2), is_start_or_of_member);
		if ((previous && previous->event == clue->event && str_equal(previous->place, clue->place)) ||
		    (clue->event == LOG_EVENT_FAILED && str_equal(clue->subject, clue->witness->name)))
			return true;
	}
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		fragments += (*witness)->is_server && (*witness)->lines <= FRAGMENTS_MAX;
	return history->is_mixed || fragments > FRAGMENTS_MAX;
}

void authors_check(struct history *history)
{
	enum log_event stage = LOG_EVENT_CAMPAIGNS;

	history->is_mixed = are_mixed(history);
	if (!history->is_mixed)
		return;
	strv_release(&history->notes); /* They are about single witnesses. */
	strv_add(&history->caveats,
	         "the log mixes several servers without naming them, so restarts and failures are not shown, and a "
	         "period without a leader may have affected only one server; export one file for each pod, or each "
	         "line with its pod's name (the option --prefix of kubectl)");
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		replace_string(&(*witness)->name, xstrdup("some server"));
	/* A server that is cut off accuses all others. Each server announces an election, and some do so late. */
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->event == LOG_EVENT_FAILED || clue->event == LOG_EVENT_LEFT ||
		    (clue->event == LOG_EVENT_ANNOUNCED && stage == LOG_EVENT_ANNOUNCED) ||
		    (clue->event == LOG_EVENT_WON && stage != LOG_EVENT_CAMPAIGNS))
			clue->event = LOG_EVENT_NONE;
		else if (clue->event == LOG_EVENT_CAMPAIGNS || clue->event == LOG_EVENT_WON ||
		         clue->event == LOG_EVENT_ANNOUNCED)
			stage = clue->event;
}
