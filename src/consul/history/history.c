#include "derive.h"

static void add_logged_incident(struct history *history, const struct clue *clue, enum incident_kind kind)
{
	const bool lasts = kind == INCIDENT_STORAGE || kind == INCIDENT_NOT_FORWARDING;
	struct incidents *list = &history->incidents;
	struct incident *incident = NULL;

	ARRAY_FOR_EACH (known, list->items, list->count)
		if (lasts && known->kind == kind &&
		    clue->at < known->to + SECONDS(kind == INCIDENT_STORAGE ? 120 : 30) &&
		    strv_contains(&known->subjects, clue->witness->name))
			incident = known;
	if (!incident) {
		incident = incidents_add(list, kind, clue->at, clue->witness->name);
		clue_quote(clue, incident);
	}
	incident->to = later(incident->to, clue->last_at);
	incident->is_open = lasts;
}

static bool is_in_outage(const struct history *history, const struct clue *clue)
{
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (incident_class(incident) == CLASS_LEADER &&
		    incident_overlaps(incident, clue->last_at, clue->at + SECONDS(10)))
			return true;
	return false;
}

/* Adds the incidents that a single line proves. */
static void add_logged_incidents(struct history *history)
{
	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->event == LOG_EVENT_RESTORED)
			add_logged_incident(history, clue, INCIDENT_RESTORE);
		else if (clue->event == LOG_EVENT_RECOVERED)
			add_logged_incident(history, clue, INCIDENT_RECOVERY);
		else if (clue->event == LOG_EVENT_CANNOT_STORE)
			add_logged_incident(history, clue, INCIDENT_STORAGE);
		else if (clue->event == LOG_EVENT_NO_ROUTE && !is_in_outage(history, clue))
			add_logged_incident(history, clue, INCIDENT_NOT_FORWARDING);
}

/* Returns when the cluster began, as far as the sources show. */
static int64_t beginning_of(const struct history *history)
{
	int64_t from = history->is_live ? history->created_at : history->from;

	if (history->known.count > 0)
		from = earlier(from, history->known.items[0].from);
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count) {
		if (incident->kind == INCIDENT_FOUNDED && (!history->is_live || incident->from < from + MINUTES(15)))
			return incident->from;
		if (incident_class(incident) != CLASS_CHANGE && incident->kind != INCIDENT_CREATED)
			return earlier(from, incident->from);
	}
	return from;
}

static void drop_earlier_agents(struct history *history)
{
	struct incidents *list = &history->incidents;
	size_t count = 0;

	for (size_t i = list->count; i-- > 0;)
		if (list->items[i].agent_count > 0 && ++count > INCIDENTS_MAX / 2) {
			history->agents_horizon = later(history->agents_horizon, list->items[i].from);
			incident_drop(&list->items[i]);
		}
	incidents_sort(list);
}

static void choose_period(struct history *history, int64_t since_ms)
{
	const struct incidents *list = &history->incidents;

	history->from = later(beginning_of(history), since_ms != 0 ? history->to - since_ms : 0);
	if (list->count > INCIDENTS_MAX)
		history->horizon = later(history->horizon, list->items[list->count - INCIDENTS_MAX].from);
	if (history->horizon > history->from) {
		history->from = history->horizon;
		strv_add(&history->caveats, "the logs have too many events, so only the newest are shown");
	}
	if (history->agents_horizon > history->from)
		strv_add(&history->notes, "the client agents have too many events, so only their newest are shown");
	history->from = earlier(history->from, history->to - 1);
}

static void drop_earlier_incidents(struct history *history)
{
	struct incidents *list = &history->incidents;
	int64_t from = history->from;

	/* An outage that reaches into the period keeps what preceded it. */
	ARRAY_FOR_EACH (incident, list->items, list->count)
		if (incident->kind == INCIDENT_NO_LEADER && incident->to >= history->from)
			from = earlier(from, incident->from - SECONDS(15));
	ARRAY_FOR_EACH (incident, list->items, list->count) {
		if (incident->to >= from)
			continue;
		if (history->horizon == 0 && incident_counts(incident) &&
		    (incident->kind == INCIDENT_NO_LEADER || incident->ends_locks || incident_is_loss(incident)))
			strv_add_once(&history->notes, "there were incidents before this period; use a longer --since");
		incident_drop(incident);
	}
	incidents_sort(list);
}

/* If it is unknown whether there was a leader just before an election, the pause has no upper limit. */
static void drop_limits_after_gaps(struct history *history)
{
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count) {
		const int64_t before = incident->earliest - SECONDS(1);

		if (incident->kind == INCIDENT_ELECTION && before > history->from &&
		    !spans_cover(&history->known, before, incident->earliest))
			incident->earliest = 0;
	}
}

void history_derive(struct history *history, int64_t since_ms)
{
	clues_prepare(history);
	absences_find(history);
	outages_find(history);
	losses_find(history);
	add_logged_incidents(history);
	absences_combine(history);
	summary_merge(history);
	drop_earlier_agents(history);
	choose_period(history, since_ms);
	reigns_find(history);
	drop_limits_after_gaps(history);
	drop_earlier_incidents(history);
	incidents_relate(&history->incidents);
}

struct spans history_unknown(const struct history *history)
{
	struct spans unknown = { 0 };

	spans_add(&unknown, history->from, history->to);
	ARRAY_FOR_EACH (known, history->known.items, history->known.count)
		spans_remove(&unknown, known->from, known->to);
	return unknown;
}

void history_release(struct history *history)
{
	ARRAY_FOR_EACH (sighting, history->sightings, history->sighting_count)
		free(sighting->leader);
	ARRAY_FOR_EACH (reign, history->reigns, history->reign_count)
		free(reign->leader);
	free(history->namespace_name);
	free(history->name);
	free(history->sightings);
	free(history->reigns);
	free(history->sources);
	clues_release(history);
	incidents_release(&history->incidents);
	spans_release(&history->known);
	strv_release(&history->servers);
	strv_release(&history->down);
	strv_release(&history->notes);
	err_release(&history->unread_log);
	strv_release(&history->caveats);
	cJSON_Delete(history->saved);
	*history = (struct history){ 0 };
}
