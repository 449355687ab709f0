#include "elections.h"

#define NO_WAIT SIZE_MAX

/* This is what one witness knows at the current clue. */
struct view {
	const struct witness *witness;
	size_t wait;              /* The index of its unfinished wait, or NO_WAIT. */
	const struct clue *start; /* Its start, until a line shows that it has a leader. */
	int64_t started_at, led_at, announced_at, joined_at;
	int64_t term; /* The term of its last campaign. Older versions do not log the term of a victory. */
	bool is_stopping, is_candidate;
	const struct clue *follows; /* The line that ended its last wait with a new leader, until the announcement. */
};

static bool shows_leader(const struct clue *clue)
{
	return clue->event == LOG_EVENT_WON || clue->event == LOG_EVENT_ANNOUNCED ||
	       (clue->event == LOG_EVENT_FOLLOWS && clue->number != 0);
}

static bool shows_no_leader(const struct elections *all, const struct view *view, const struct clue *clue)
{
	/* A leader that was frozen steps down after the election of its successor. */
	if (clue->event == LOG_EVENT_STEPPED_DOWN)
		return !view->is_stopping && clue->at > view->led_at + SECONDS(1) &&
		       (all->count == 0 || str_equal(all->items[all->count - 1].winner, clue->witness->name));
	return clue->event == LOG_EVENT_TIMED_OUT || clue->event == LOG_EVENT_CAMPAIGNS ||
	       clue->event == LOG_EVENT_NO_LEADER || clue->event == LOG_EVENT_LOST_QUORUM;
}

static void continue_wait(struct elections *all, struct view *view, const struct clue *clue)
{
	struct wait *wait;

	if (clue->event == LOG_EVENT_TIMED_OUT && clue->number != 0) {
		view->wait = NO_WAIT;
		view->start = NULL;
	}
	/* Requests fail for a few more seconds after an election, and on a server that is leaving. */
	if (view->wait == NO_WAIT && clue->event == LOG_EVENT_NO_LEADER &&
	    (view->is_stopping || clue->last_at < view->led_at + SECONDS(10)))
		return;
	if (view->wait == NO_WAIT) {
		/* A follower does not log its first contact with the leader. A campaign without a timeout is a
		 * transfer. */
		const bool is_new = clue->at < view->started_at + MINUTES(1) && clue->event != LOG_EVENT_CAMPAIGNS;

		view->wait = all->wait_count;
		*ARRAY_PUSH(all->waits, all->wait_count) =
		    (struct wait){ .first = clue, .start = is_new ? view->start : NULL };
	}
	wait = &all->waits[view->wait];
	view->follows = NULL;
	wait->end = NULL;
	wait->to = later(wait->to, clue->last_at);
	wait->has_campaigned |= clue->event != LOG_EVENT_NO_LEADER;
}

static void end_wait(struct elections *all, struct view *view, const struct clue *clue)
{
	if (view->wait != NO_WAIT) {
		struct wait *wait = &all->waits[view->wait];

		wait->end = clue;
		wait->to = clue->at;
		if (clue->event == LOG_EVENT_FOLLOWS && !str_equal(clue->subject, wait->first->subject))
			view->follows = clue;
	}
	/* A candidate with a higher term hears of the leader through gossip, but does not follow it. */
	if (!view->is_candidate)
		view->wait = NO_WAIT;
	view->start = NULL;
	view->led_at = clue->at;
}

/* Gossip delivers an announcement late to an agent that was stopped, frozen or cut off. */
static bool is_old_news(const struct history *history, const struct elections *all, const struct view *view,
                        const struct clue *clue)
{
	const struct witness *winner = history_witness(history, clue->subject);

	if (winner == clue->witness)
		return view->start || view->is_candidate;
	if (winner && spans_cover(&winner->covered, clue->at - SECONDS(1), clue->at))
		return true;
	for (size_t i = all->count; i-- > 0 && all->items[i].at > view->announced_at;)
		if (str_equal(all->items[i].winner, clue->subject) &&
		    (all->items[i].at > view->started_at || clue->at < view->started_at + SECONDS(10)))
			return true;
	return false;
}

/* After a network cut, Raft can reach a server half a minute before gossip does. Returns the line that came first. */
static const struct clue *first_news(const struct elections *all, const struct view *view, const struct clue *clue)
{
	const struct clue *follows = view->follows;

	if (!follows || !str_equal(follows->subject, clue->subject) || clue->at > follows->at + GOSSIP_LAG_MS)
		return clue;
	return all->count == 0 || all->items[all->count - 1].at < follows->at ? follows : clue;
}

/* The winner logs one election in three lines, and only the last has its node name. */
static void add_election(struct elections *all, const struct clue *clue, int64_t term)
{
	const char *winner = clue->subject ? clue->subject : clue->witness->name;
	struct election *last = all->count > 0 ? &all->items[all->count - 1] : NULL;
	const bool is_near = last && clue->at < last->at + SECONDS(1);

	if (is_near && last->clue->event == LOG_EVENT_WON && last->clue->witness == clue->witness && clue->subject)
		last->winner = winner;
	if (is_near && str_equal(last->winner, winner))
		last->term = later(last->term, term);
	else
		*ARRAY_PUSH(all->items, all->count) =
		    (struct election){ .at = clue->at, .term = term, .winner = winner, .clue = clue };
}

static void begin_serving(struct election *election, const struct clue *clue)
{
	if (election->serves_at == 0 && election->clue->witness == clue->witness &&
	    clue->at < election->at + MINUTES(1))
		election->serves_at = clue->at;
}

static void read_clue(const struct history *history, struct elections *all, struct view *view, const struct clue *clue)
{
	/* An agent that starts receives the announcements of past elections from the first member that it meets. */
	if (clue->event == LOG_EVENT_ANNOUNCED && view->start && clue->at < view->joined_at + 200)
		return;
	if (clue->event == LOG_EVENT_CAMPAIGNS || clue->event == LOG_EVENT_FOLLOWS || clue->event == LOG_EVENT_WON)
		view->is_candidate = clue->event == LOG_EVENT_CAMPAIGNS;
	if (view->wait != NO_WAIT && clue->at > all->waits[view->wait].to + WAIT_PAUSE_MS)
		view->wait = NO_WAIT;
	if (clue->event == LOG_EVENT_WON)
		add_election(all, clue, later(clue->number, view->term));
	if (clue->event == LOG_EVENT_CAMPAIGNS || clue->event == LOG_EVENT_FOLLOWS)
		view->term = clue->event == LOG_EVENT_CAMPAIGNS && clue->at == clue->last_at ? clue->number : 0;
	if (clue->event == LOG_EVENT_SERVES && all->count > 0)
		begin_serving(&all->items[all->count - 1], clue);
	if (clue->event == LOG_EVENT_ANNOUNCED && clue->subject) {
		if (!is_old_news(history, all, view, clue))
			add_election(all, first_news(all, view, clue), 0);
		view->follows = NULL;
		view->announced_at = clue->at;
	}
	if (shows_leader(clue))
		end_wait(all, view, clue);
	else if (shows_no_leader(all, view, clue))
		continue_wait(all, view, clue);
	else if (clue->event == LOG_EVENT_STARTED)
		*view =
		    (struct view){ .witness = view->witness, .wait = NO_WAIT, .start = clue, .started_at = clue->at };
	else if (clue->event == LOG_EVENT_STOPPING)
		view->is_stopping = true;
	else if (clue->event == LOG_EVENT_JOINED)
		view->joined_at = clue->at;
}

void elections_find(const struct history *history, struct elections *ret)
{
	_cleanup_free_ struct view *views = xcalloc(history->witness_count + 1, sizeof(*views));

	for (size_t i = 0; i < history->witness_count; i++)
		views[i] = (struct view){ .witness = history->witnesses[i], .wait = NO_WAIT };
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		ARRAY_FOR_EACH (view, views, history->witness_count)
			if (view->witness == clue->witness)
				read_clue(history, ret, view, clue);
}

void elections_release(struct elections *elections)
{
	free(elections->items);
	free(elections->waits);
}
