/*
 * Every election ends a period without a leader. This file finds the earliest and the latest time at which that period
 * can have begun.
 *
 * Source: hashicorp/raft, raft.go. A follower notices a lost leader after one to three heartbeat timeouts. A leader
 * that has lost its quorum steps down after half a heartbeat timeout, so a leader that still logs also still leads.
 */
#include "elections.h"

/* These are the heartbeat timeouts with raft_multiplier 1, and with the default of 5. */
#define HEARTBEAT_MIN_MS SECONDS(1)
#define HEARTBEAT_MAX_MS SECONDS(5)
/* A frozen leader that resumes can log for this long before it steps down. */
#define WAKING_MS 1500

struct outage {
	struct history *history;
	struct elections *all;
	const struct election *election;
	int64_t after;                              /* The time of the previous election, or 0. */
	const char *old;                            /* The previous leader, or NULL. */
	int64_t led_at;                             /* The last time at which the previous leader certainly led. */
	const struct clue *contact, *quorum, *down; /* How the previous leader's term ended, if that is known. */
	const struct wait *wait;                    /* The wait that shows the outage first, or NULL. */
	int64_t earliest, latest;
};

static int64_t shortest_detection(const struct history *history)
{
	return history->heartbeat_ms != 0 ? history->heartbeat_ms : HEARTBEAT_MIN_MS;
}

static int64_t longest_detection(const struct history *history)
{
	return 3 * (history->heartbeat_ms != 0 ? history->heartbeat_ms : HEARTBEAT_MAX_MS);
}

static size_t servers_covering(const struct history *history, int64_t from, int64_t to)
{
	size_t count = 0;

	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		count += (*witness)->is_server && spans_cover(&(*witness)->covered, from, to);
	return count;
}

/* ------------------------------------------------------------------------------------ the previous leader */

static bool is_step_down(const struct clue *clue)
{
	return clue->event == LOG_EVENT_LOST_QUORUM || clue->event == LOG_EVENT_DEPOSED ||
	       clue->event == LOG_EVENT_STEPPED_DOWN;
}

static const char *find_old_leader(const struct outage *outage, const struct election *previous)
{
	const struct history *history = outage->history;
	const char *name = history->size == 1 ? outage->election->winner : NULL;

	if (previous && spans_cover(&history->known, previous->at, outage->election->at))
		return previous->winner;
	CLUES_BETWEEN (clue, history, outage->after, outage->election->at - 1)
		if (is_step_down(clue) || clue->event == LOG_EVENT_LOST_CONTACT || clue->event == LOG_EVENT_WON)
			name = clue->witness->name;
		else if (clue->event == LOG_EVENT_TIMED_OUT && clue->subject)
			name = clue->subject;
	return name;
}

static bool is_of_old_leader(const struct outage *outage, const struct clue *clue)
{
	return str_equal(clue->witness ? clue->witness->name : clue->subject, outage->old);
}

static bool ends_process(const struct clue *clue)
{
	return clue->event == LOG_EVENT_EXITED || clue->pod_event == POD_EXITED || clue->pod_event == POD_OUT_OF_MEMORY;
}

static bool begins_process(const struct clue *clue)
{
	return clue->event == LOG_EVENT_STARTED || clue->pod_event == POD_CREATED || clue->pod_event == POD_VANISHED ||
	       clue->is_restart;
}

/* Returns a time at which the previous leader led. Before a gap in the logs, it may not have been the leader yet. */
static int64_t known_as_leader(const struct outage *outage)
{
	int64_t from = outage->after + 1;

	if (spans_cover(&outage->history->known, outage->after, outage->election->at))
		return from;
	CLUES_BETWEEN (clue, outage->history, outage->after + 1, outage->election->at) {
		const bool is_own = is_of_old_leader(outage, clue);
		const bool ends_or_replaces = ends_process(clue) || clue->pod_event == POD_CREATED;

		if (clue->event == LOG_EVENT_TIMED_OUT && str_equal(clue->subject, outage->old))
			from = later(from, clue->at - longest_detection(outage->history));
		else if (is_own && (is_step_down(clue) || (outage->history->size == 1 && ends_or_replaces)))
			from = later(from, clue->at - SECONDS(10));
	}
	return from;
}

static bool was_unreachable(const struct history *history, const char *name, int64_t at)
{
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (incident->kind == INCIDENT_UNREACHABLE && incident_overlaps(incident, at - SECONDS(2), at) &&
		    strv_contains(&incident->subjects, name))
			return true;
	return false;
}

/* Finds how the previous leader's term ended, in its own clues. */
static void follow_old_leader(struct outage *outage)
{
	const struct history *history = outage->history;
	const int64_t from = known_as_leader(outage);
	int64_t end = outage->election->at;

	CLUES_BETWEEN (clue, history, from, end) {
		if (outage->down || !is_of_old_leader(outage, clue))
			continue;
		if (clue->event == LOG_EVENT_LOST_CONTACT &&
		    (!outage->contact || clue->at - clue->number > outage->contact->at - outage->contact->number))
			outage->contact = clue;
		if (is_step_down(clue) || ends_process(clue) || begins_process(clue))
			outage->down = clue;
	}
	if (outage->down && outage->down->event == LOG_EVENT_LOST_QUORUM)
		outage->quorum = outage->down;
	else if (outage->down && is_step_down(outage->down) && !was_unreachable(history, outage->old, outage->down->at))
		outage->led_at = outage->down->at;
	end = (outage->down ? outage->down->at : end) - WAKING_MS;
	CLUES_BETWEEN (clue, history, from, end)
		if (clue->witness && is_of_old_leader(outage, clue))
			outage->led_at = later(outage->led_at, clue->last_at <= end ? clue->last_at : clue->at);
}

/* ------------------------------------------------------------------------------------------ the followers */

static bool waits_between(const struct elections *all, const struct witness *witness, int64_t from, int64_t to)
{
	ARRAY_FOR_EACH (wait, all->waits, all->wait_count)
		if (wait->first->witness == witness && wait->first->at <= to && from <= wait->to)
			return true;
	return false;
}

static bool has_responded(const struct history *history, const struct witness *witness, int64_t from, int64_t to)
{
	CLUES_BETWEEN (clue, history, from, to)
		if (clue->event == LOG_EVENT_FAILED && str_equal(clue->subject, witness->name))
			return false;
	return true;
}

/* Returns true if the witness was unreachable at that time, and another server whose log was read was not. */
static bool was_lost(const struct history *history, const struct witness *witness, int64_t at)
{
	if (!was_unreachable(history, witness->name, at))
		return false;
	ARRAY_FOR_EACH (other, history->witnesses, history->witness_count)
		if ((*other)->is_server && spans_cover(&(*other)->covered, at, at) &&
		    !was_unreachable(history, (*other)->name, at))
			return true;
	return false;
}

/* Returns true if another server kept its leader during the wait. Its silence proves that only if it was not frozen. */
static bool was_cut_off(const struct outage *outage, const struct wait *wait)
{
	const int64_t from = wait->first->at, detection_ms = longest_detection(outage->history);

	CLUES_BETWEEN (clue, outage->history, from - detection_ms, outage->election->at) {
		const int64_t until = later(from, clue->at) + detection_ms;

		if (clue->event == LOG_EVENT_TIMED_OUT && clue->number != 0 && clue->at > from + detection_ms &&
		    has_responded(outage->history, clue->witness, from - detection_ms, clue->at + SECONDS(5)))
			return true;
		if (clue->event == LOG_EVENT_FAILED && clue->witness->is_server && until < outage->election->at &&
		    str_equal(clue->subject, wait->first->witness->name) &&
		    spans_cover(&clue->witness->covered, from, until) &&
		    !waits_between(outage->all, clue->witness, from, until))
			return true;
	}
	return false;
}

/*
 * Returns true if the previous leader may never have reached the server, for example because it had the server's
 * former address. Such a server has missed writes, so it cannot win the next election.
 */
static bool was_never_reached(const struct outage *outage, const struct wait *wait)
{
	const struct clue *first = wait->first;
	const bool names_no_leader =
	    first->event == LOG_EVENT_NO_LEADER || (first->event == LOG_EVENT_TIMED_OUT && first->number == 0);

	return names_no_leader && !wait->start && first->at <= outage->after + longest_detection(outage->history) &&
	       outage->election->winner && !str_equal(first->witness->name, outage->election->winner);
}

/* Returns true if the wait lasted until `reach`, which is a moment of the outage, and nothing contradicts it. */
static bool shows_outage(const struct outage *outage, const struct wait *wait, int64_t reach)
{
	const int64_t from = wait->first->at, at = outage->election->at;

	if (from <= outage->after || from > at || (wait->end && wait->to < at - SECONDS(2)))
		return false;
	return wait->to + WAIT_PAUSE_MS >= reach && from >= outage->led_at && !was_cut_off(outage, wait) &&
	       !was_lost(outage->history, wait->first->witness, from) && !was_never_reached(outage, wait);
}

static void bound_by_wait(struct outage *outage, const struct wait *wait)
{
	const struct clue *first = wait->first;
	const int64_t detection_ms = longest_detection(outage->history);

	outage->wait = wait;
	outage->latest = first->at;
	outage->earliest = 0;
	if (first->event == LOG_EVENT_TIMED_OUT) {
		outage->latest -= shortest_detection(outage->history);
		if (first->number != 0 || spans_cover(&first->witness->covered, first->at - detection_ms, first->at))
			outage->earliest = first->at - detection_ms;
	} else if (first->event == LOG_EVENT_CAMPAIGNS &&
	           spans_cover(&first->witness->covered, first->at - 100, first->at)) {
		outage->earliest = first->at - 500;
	}
}

/*
 * A server that has just started may simply not have been contacted yet. Such servers prove an outage only when the
 * remaining servers are too few for a quorum, or when one of them wins, because a server that has missed writes cannot.
 */
static void bound_by_new_servers(struct outage *outage)
{
	int64_t needed = (outage->history->size + 1) / 2;

	ARRAY_FOR_EACH (wait, outage->all->waits, outage->all->wait_count) {
		if (!wait->start || !shows_outage(outage, wait, outage->election->at))
			continue;
		if (--needed > 0 && !str_equal(wait->first->witness->name, outage->election->winner))
			continue;
		outage->wait = wait;
		outage->earliest = 0;
		outage->latest = later(wait->start->at, wait->first->at - 2 * shortest_detection(outage->history));
		return;
	}
}

static void bound_by_followers(struct outage *outage)
{
	const int64_t at = outage->election->at, unnoticed_from = at - longest_detection(outage->history);
	const struct wait *campaign = NULL, *complaint = NULL;
	bool has_calm_server = false;

	for (size_t i = outage->all->wait_count; i-- > 0 && outage->all->waits[i].first->at > outage->after;) {
		struct wait *wait = &outage->all->waits[i];

		if (!shows_outage(outage, wait, campaign ? campaign->first->at : at))
			continue;
		wait->is_reported = wait->to < at + SECONDS(10);
		if (!wait->start)
			*(wait->has_campaigned ? &campaign : &complaint) = wait;
	}
	ARRAY_FOR_EACH (witness, outage->history->witnesses, outage->history->witness_count)
		has_calm_server |= (*witness)->is_server && spans_cover(&(*witness)->covered, unnoticed_from, at) &&
		                   !waits_between(outage->all, *witness, unnoticed_from, at);
	if (campaign)
		bound_by_wait(outage, campaign);
	else if (has_calm_server && outage->election->winner)
		outage->earliest = unnoticed_from;
	else if (complaint)
		bound_by_wait(outage, complaint);
	else
		bound_by_new_servers(outage);
}

/* ------------------------------------------------------------------------------------ a missed election */

/*
 * A server that restarts can miss an election, and the winner's log may be lost. But a server without a leader
 * campaigns within the detection time. Returns the start of a longer period without a campaign after a restart, or 0.
 */
static int64_t find_calm_period(const struct outage *outage)
{
	const int64_t detection_ms = longest_detection(outage->history);
	const struct witness *restarted = NULL;
	int64_t from = 0;

	CLUES_BETWEEN (clue, outage->history, outage->down->at, outage->election->at) {
		if (restarted && clue->at > from + detection_ms &&
		    spans_cover(&restarted->covered, from, from + detection_ms))
			return from;
		/* If the previous leader has lost a leader itself, it had a successor. */
		if (clue->event == LOG_EVENT_TIMED_OUT && clue->number != 0 && is_of_old_leader(outage, clue))
			return later(outage->down->at, clue->at - detection_ms);
		if (clue->event == LOG_EVENT_STARTED && clue->is_restart) {
			restarted = clue->witness;
			from = later(from, clue->at);
		} else if (clue->event == LOG_EVENT_TIMED_OUT || clue->event == LOG_EVENT_CAMPAIGNS ||
		           clue->event == LOG_EVENT_NO_LEADER) {
			from = later(from, clue->last_at);
		}
	}
	return 0;
}

/* If the previous leader had a successor that no log names, its end begins an earlier outage of unknown length. */
static void split_at_missed_election(struct outage *outage)
{
	const struct clue *down = outage->down;
	const int64_t calm_from = down && outage->history->size > 1 ? find_calm_period(outage) : 0;
	struct incident *incident;

	if (calm_from == 0)
		return;
	incident = incidents_add(&outage->history->incidents, INCIDENT_NO_LEADER, down->at, NULL);
	incident->earliest = ends_process(down) ? down->at : 0;
	incident->to = down->at + (ends_process(down) ? shortest_detection(outage->history) : 0);
	incident->is_open = true;
	incident->previous_leader = xstrdup(outage->old);
	clue_quote(down, incident);
	ARRAY_FOR_EACH (wait, outage->all->waits, outage->all->wait_count)
		if (wait->first->at <= calm_from && wait->to > calm_from) {
			wait->to = calm_from;
			wait->end = NULL;
		}
	outage->after = calm_from;
	outage->contact = outage->quorum = outage->down = NULL;
	outage->old = find_old_leader(outage, NULL);
}

/* ----------------------------------------------------------------------------------------------- bounds */

static void bound_by_old_leader(struct outage *outage)
{
	const struct clue *down = outage->down, *contact = outage->contact;
	const int64_t down_at = down ? down->at + (down->witness ? 0 : 999) : 0; /* Kubernetes drops the fraction. */

	if (!down)
		return;
	if (outage->quorum && contact && contact->number != 0 && down->at - contact->at < SECONDS(1)) {
		outage->earliest = outage->latest = contact->at - contact->number;
		return;
	}
	/* If the followers had lost the leader even earlier, it was frozen or cut off before its end. */
	if (down->at > outage->latest + 500)
		return;
	outage->latest = earlier(outage->latest, down_at);
	if (!outage->quorum && !begins_process(down))
		outage->earliest = down->at;
	else if (outage->earliest > outage->latest)
		outage->earliest = 0;
}

/* Returns true if the witness also got no response from the previous leader while that server still led. */
static bool was_silent_before(const struct outage *outage, const struct witness *witness)
{
	CLUES_BETWEEN (clue, outage->history, outage->after, outage->earliest)
		if (clue->event == LOG_EVENT_SILENT && clue->witness == witness &&
		    str_equal(clue->subject, outage->old) &&
		    clue->last_at > outage->earliest - longest_detection(outage->history))
			return true;
	return false;
}

/*
 * Narrows the range with the first sign that the previous leader was stopped or did not respond. A server that is cut
 * off also gets no response, and can log that a moment before the others notice its absence.
 */
static const struct clue *bound_by_first_sign(struct outage *outage)
{
	if (!outage->old || !outage->wait || outage->earliest == 0)
		return NULL;
	CLUES_BETWEEN (clue, outage->history, outage->earliest - 999, outage->latest) {
		if (!str_equal(clue->subject, outage->old))
			continue;
		if (clue->pod_event == POD_STOPPED)
			outage->earliest = later(outage->earliest, clue->at);
		if (clue->event == LOG_EVENT_SILENT && clue->at > later(outage->earliest, outage->led_at) &&
		    !was_lost(outage->history, clue->witness, clue->at + SECONDS(2)) &&
		    !was_silent_before(outage, clue->witness)) {
			outage->latest = clue->at;
			return clue;
		}
	}
	return NULL;
}

/* Returns true for the election that follows the cluster's creation, but not for the election after a loss of all data.
 */
static bool is_first_election(const struct outage *outage)
{
	const struct history *history = outage->history;
	const struct election *election = outage->election;
	size_t empty = 0;

	if (outage->after != 0 || !election->winner || election->term > 2 * FIRST_TERM ||
	    (history->is_live && election->at > history->created_at + MINUTES(15)))
		return false;
	CLUES_BETWEEN (clue, history, history->created_at, election->at) {
		if ((clue->event == LOG_EVENT_TIMED_OUT && clue->number != 0) || clue->pod_event == POD_STOPPED)
			return false;
		empty += clue->event == LOG_EVENT_STARTED && clue->number == 0;
	}
	return election->term == FIRST_TERM ||
	       (empty > 0 && empty >= servers_covering(history, election->at, election->at));
}

static bool is_unreachable_in(const struct outage *outage, const struct incident *incident)
{
	return incident->kind == INCIDENT_UNREACHABLE && !incident->is_of_agents &&
	       incident_overlaps(incident, outage->latest, outage->election->at);
}

/* One log cannot tell whether the other servers were down, or had a leader that its server could not reach. */
static bool is_one_sided(const struct outage *outage)
{
	const struct history *history = outage->history;
	const int64_t at = outage->election->at;
	int64_t unreachable = 0;

	if (!outage->wait || !outage->election->winner || servers_covering(history, at, at) > 1 ||
	    str_equal(outage->election->winner, outage->wait->first->witness->name))
		return false;
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		unreachable += is_unreachable_in(outage, incident);
	return unreachable > history->size / 2;
}

/* Raft notices a freeze or a network cut before gossip does. A short one ends before gossip notices it at all. */
static void add_lost_contact(const struct outage *outage)
{
	struct incidents *list = &outage->history->incidents;
	const struct clue *sign = outage->wait ? outage->wait->first : NULL;
	const int64_t at = later(outage->latest, outage->after), since = at - 2 * shortest_detection(outage->history);
	bool is_known = false;

	if (!outage->old || !sign || (!outage->quorum && (sign->event != LOG_EVENT_TIMED_OUT || sign->number == 0)))
		return;
	ARRAY_FOR_EACH (incident, list->items, list->count) {
		if (!incident_is_of_server(incident) ||
		    !incident_overlaps(incident, since, outage->election->at + SECONDS(10)))
			continue;
		is_known = true;
		if (incident->kind == INCIDENT_UNREACHABLE && incident->from < at + SECONDS(10) &&
		    (outage->quorum || strv_contains(&incident->subjects, outage->old)))
			incident->from = earlier(incident->from, at);
	}
	if (!is_known && !outage->history->is_mixed)
		incidents_add(list, INCIDENT_LOST_CONTACT, at, outage->old);
}

static void add_outage(struct outage *outage)
{
	const struct election *election = outage->election;
	const struct clue *sign = bound_by_first_sign(outage);
	const int64_t from = later(outage->latest, outage->after), to = later(election->at, election->serves_at);
	const bool is_brief = election->winner && to - from < SECONDS(1);
	struct incidents *list = &outage->history->incidents;
	struct incident *incident;

	add_lost_contact(outage);
	if (outage->wait && is_one_sided(outage)) {
		ARRAY_FOR_EACH (accused, list->items, list->count)
			if (is_unreachable_in(outage, accused))
				incident_drop(accused);
		incidents_sort(list);
		incident = incidents_add(list, INCIDENT_ISOLATED, from, outage->wait->first->witness->name);
		incident->detail = xstrdup("it could not reach the other servers, whose logs are missing");
	} else {
		incident =
		    incidents_add(list, is_brief ? INCIDENT_ELECTION : INCIDENT_NO_LEADER, from, election->winner);
	}
	incident->earliest = outage->earliest != 0 ? earlier(later(outage->earliest, outage->after), from) : 0;
	incident->to = to;
	incident->is_open = incident->is_ongoing = !election->winner;
	if (!is_brief && outage->down && outage->down->event == LOG_EVENT_DEPOSED && outage->down->at == from)
		replace_string(&incident->detail, xstrdup("a server with a newer Raft term made the leader step down"));
	incident->is_first_election = election->term == FIRST_TERM;
	if (incident->is_first_election) {
		incident->earliest = 0;
		replace_string(&incident->detail, xstrdup("the first election of a new, empty cluster"));
	}
	incident->previous_leader = xstrdup_null(outage->old);
	clue_quote(sign, incident);
	clue_quote(outage->quorum ? outage->contact : NULL, incident);
	clue_quote(outage->down, incident);
	clue_quote(outage->wait && outage->wait->first != outage->down ? outage->wait->first : NULL, incident);
	clue_quote(election->clue, incident);
}

static void explain(struct history *history, struct elections *all, const struct election *election)
{
	const struct election *previous = election > all->items ? election - 1 : NULL;
	struct outage outage = { .history = history, .all = all, .election = election, .latest = election->at };

	outage.after = previous ? previous->at : 0;
	outage.old = find_old_leader(&outage, previous);
	if (outage.old)
		follow_old_leader(&outage);
	split_at_missed_election(&outage);
	bound_by_followers(&outage);
	bound_by_old_leader(&outage);
	if (is_first_election(&outage))
		clue_quote(election->clue,
		           incidents_add(&history->incidents, INCIDENT_FOUNDED, election->at, election->winner));
	else
		add_outage(&outage);
	if (election->winner)
		history_add_sighting(history, later(election->at, election->serves_at), election->term,
		                     election->winner);
}

/* ------------------------------------------------------------------------------ waits without an election */

/* If too many servers for a quorum waited together, adds an outage whose election is in no log. */
static bool add_shared_wait(struct history *history, struct elections *all, struct wait *first)
{
	int64_t count = 0, from = 0, to = first->to;
	struct incident *incident;
	struct wait *end = first;

	for (; end < all->waits + all->wait_count && end->first->at <= first->to; end++)
		if (!end->is_reported && !end->end && end->first->witness->is_server &&
		    ++count <= (history->size + 1) / 2) {
			from = end->first->at;
			to = earlier(to, end->to);
		}
	if (count < (history->size + 1) / 2 || to < from || (int64_t)servers_covering(history, from, to) > 2 * count)
		return false;
	incident = incidents_add(&history->incidents, INCIDENT_NO_LEADER, from, NULL);
	incident->earliest = 0;
	incident->to = to;
	incident->is_open = true;
	for (struct wait *wait = first; wait < end; wait++) {
		wait->is_reported = true;
		clue_quote(wait->first, incident);
	}
	return true;
}

static void add_own_wait(struct history *history, const struct wait *wait)
{
	const struct witness *witness = wait->first->witness;
	const int64_t length_ms = wait->to - wait->first->at;
	struct incident *incident;

	/* A server normally waits for a moment after its start. */
	if ((wait->start && length_ms < SECONDS(30)) || (wait->end && length_ms < SECONDS(2)))
		return;
	if (!witness->is_server && spans_cover(&history->known, wait->first->at, wait->to))
		return;
	incident = incidents_add(&history->incidents, INCIDENT_ISOLATED, wait->first->at, witness->name);
	incident->earliest = 0;
	incident->to = wait->to;
	incident->is_open = !wait->end;
	incident->is_ongoing = history->is_live && !wait->end && wait->to > history->to - longest_detection(history);
	clue_quote(wait->first, incident);
	clue_quote(wait->end, incident);
}

/* Before Raft starts, a server can spend minutes on loading its snapshot. */
static void remove_startups(const struct history *history, const struct witness *witness, struct spans *informed)
{
	int64_t last_at = 0;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count) {
		if (clue->witness == witness &&
		    (clue->event == LOG_EVENT_STARTED || clue->event == LOG_EVENT_START_FAILED))
			spans_remove(informed, later(last_at, clue->at - MINUTES(10)), clue->at);
		if (clue->witness == witness || (ends_process(clue) && str_equal(clue->subject, witness->name)))
			last_at = clue->at;
	}
}

/* A server's log says nothing about the leader while that server is starting, cut off or frozen. */
static void find_known(struct history *history)
{
	spans_release(&history->known);
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count) {
		_cleanup_(spans_release) struct spans informed = { 0 };

		if (!(*witness)->is_server)
			continue;
		spans_add_all(&informed, &(*witness)->covered);
		remove_startups(history, *witness, &informed);
		ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
			if ((incident->kind == INCIDENT_ISOLATED || incident->kind == INCIDENT_UNREACHABLE ||
			     incident->kind == INCIDENT_STOPPED) &&
			    strv_contains(&incident->subjects, (*witness)->name))
				spans_remove(&informed, incident->from - longest_detection(history),
				             incident->to + (incident->is_open ? WAIT_PAUSE_MS : 0));
		spans_add_all(&history->known, &informed);
	}
}

static void correct_known(struct history *history, const struct elections *all)
{
	/* A server that has had no leader since its start does not know whether the others had one. */
	ARRAY_FOR_EACH (wait, all->waits, all->wait_count) {
		int64_t to = wait->to;

		if (!wait->start || servers_covering(history, wait->start->at - SECONDS(5), wait->first->at) > 0)
			continue;
		ARRAY_FOR_EACH (election, all->items, all->count)
			if (election->at > wait->start->at)
				to = earlier(to, election->at);
		spans_remove(&history->known, wait->start->at - SECONDS(5), to);
	}
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (incident_class(incident) == CLASS_LEADER && (incident->earliest == 0 || incident->is_open))
			spans_remove(&history->known,
			             incident->from - (incident->earliest == 0 ? longest_detection(history) : 0),
			             incident->to + (incident->is_open ? WAIT_PAUSE_MS : 0));
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (incident_class(incident) == CLASS_LEADER)
			spans_add(&history->known, incident->earliest != 0 ? incident->earliest : incident->from,
			          incident->to);
}

void outages_find(struct history *history)
{
	_cleanup_(elections_release) struct elections all = { 0 };

	elections_find(history, &all);
	if (history->no_leader_at > (all.count > 0 ? all.items[all.count - 1].at : 0))
		ARRAY_PUSH(all.items, all.count)->at = history->to;
	find_known(history);
	if (all.count > INCIDENTS_MAX)
		history->horizon = later(history->horizon, all.items[all.count - INCIDENTS_MAX].at);
	ARRAY_FOR_EACH (election, all.items, all.count)
		if (election->at >= history->horizon)
			explain(history, &all, election);
	ARRAY_FOR_EACH (wait, all.waits, all.wait_count)
		if (!wait->is_reported && wait->to >= history->horizon && !add_shared_wait(history, &all, wait))
			add_own_wait(history, wait);
	find_known(history);
	correct_known(history, &all);
}
