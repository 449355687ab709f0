/*
 * The summary is the member "past" of the journal:
 *
 *     {"at": TIME, "term": N, "reigns": [[FROM, TO, LEADER]], "servers": [[FROM, TO, NAME]], "incidents": [{…}]}
 *
 * "servers" lists the periods that each server's log covered. The summary has no text from a log, because a log can
 * contain secrets. Runs, releases and rollouts are omitted, because they outlast the pods.
 */
#include "derive.h"

#include "consul/model/journal/journal.h"

#define AGENT_NAMES_MAX 3
#define TEXT_BYTES_MAX  253

/* The summary omits everything before `from`, and the incidents of client agents before agents_from. */
struct limits {
	int64_t from, agents_from;
};

/* -------------------------------------------------------------------------------------------- writing */

static cJSON *flag(bool is_set)
{
	return is_set ? json_bool(true) : NULL;
}

static cJSON *encode_incident(const struct incident *incident)
{
	struct strv names = incident->subjects;

	if (incident->is_of_agents && names.count > AGENT_NAMES_MAX)
		names.count = AGENT_NAMES_MAX;
	/* clang-format off */
	return json_object("kind", json_string(incident_kind_name(incident->kind)),
			   "earliest", incident->earliest != 0 ? json_int(incident->earliest) : NULL,
			   "from", json_int(incident->from),
			   "to", json_int(incident->to),
			   "open", flag(incident->is_open),
			   "subjects", json_strings(&names),
			   "agents", incident->is_of_agents ? json_int(incident->agent_count) : NULL,
			   "locks", flag(incident->ends_locks),
			   "detail", json_string(incident->detail),
			   "previous", json_string(incident->previous_leader),
			   "node", json_string(incident->node),
			   NULL);
	/* clang-format on */
}

static void add_period(cJSON *list, struct limits limits, int64_t from, int64_t to, const char *name)
{
	if (to > limits.from)
		cJSON_AddItemToArray(list,
		                     json_array(json_int(later(from, limits.from)), json_int(to), json_string(name)));
}

static cJSON *encode(const struct history *history, struct limits limits)
{
	cJSON *reigns = cJSON_CreateArray(), *servers = cJSON_CreateArray(), *incidents = cJSON_CreateArray();
	const struct sighting *last =
	    history->sighting_count > 0 ? &history->sightings[history->sighting_count - 1] : NULL;
	const bool knows_term =
	    last && history->no_leader_at == 0 && spans_cover(&history->known, last->at, history->to);

	ARRAY_FOR_EACH (reign, history->reigns, history->reign_count)
		add_period(reigns, limits, reign->from, reign->to, reign->leader);
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		ARRAY_FOR_EACH (span, (*witness)->covered.items, (*witness)->covered.count)
			if ((*witness)->is_server)
				add_period(servers, limits, span->from, span->to, (*witness)->name);
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (!incident_is_planned(incident) && incident->kind != INCIDENT_ACCESS &&
		    incident->to >= (incident->is_of_agents ? limits.agents_from : limits.from))
			cJSON_AddItemToArray(incidents, encode_incident(incident));
	return json_object("at", json_int(history->to), "term", knows_term ? json_int(last->term) : NULL, "reigns",
	                   reigns, "servers", servers, "incidents", incidents, NULL);
}

/* The period shrinks until the summary fits. It shrinks faster for client agents, which are many and matter less. */
cJSON *history_summary(const struct history *history)
{
	struct limits limits = { history->from, history->from };

	while (true) {
		_cleanup_json_ cJSON *summary = encode(history, limits);
		_cleanup_free_ char *text = json_text(summary);

		if (strlen(text) <= JOURNAL_PAST_BYTES_MAX)
			return TAKE(summary);
		if (limits.from >= history->to) {
			limits = (struct limits){ INT64_MAX, INT64_MAX };
			continue;
		}
		limits.from += (history->to - limits.from) / 16 + 1;
		limits.agents_from += (history->to - limits.agents_from) / 4 + 1;
	}
}

/* -------------------------------------------------------------------------------------------- reading */

/* Returns 0 for a damaged time. */
static int64_t time_of(const struct history *history, const cJSON *json)
{
	if (!cJSON_IsNumber(json) || json->valuedouble < 0 || json->valuedouble > (double)(history->to + MINUTES(1)))
		return 0;
	return (int64_t)json->valuedouble;
}

int64_t summary_time(const struct history *history)
{
	return time_of(history, json_get(history->saved, "at"));
}

static char *copy_text(const cJSON *json)
{
	return cJSON_IsString(json) ? str_visible(json->valuestring, TEXT_BYTES_MAX) : NULL;
}

static void decode_incident(const struct history *history, const cJSON *json, struct incidents *list)
{
	const int64_t from = time_of(history, json_get(json, "from"));
	struct incident *incident = NULL;

	for (enum incident_kind kind = 0; kind < INCIDENT_KINDS && from != 0; kind++)
		if (str_equal(json_string_at(json, "kind"), incident_kind_name(kind)))
			incident = incidents_add(list, kind, from, NULL);
	if (!incident)
		return;
	incident->earliest = earlier(from, time_of(history, json_get(json, "earliest")));
	incident->to = later(from, time_of(history, json_get(json, "to")));
	incident->is_open = json_bool_at(json, "open", false);
	JSON_FOR_EACH (name, json_get(json, "subjects"))
		if (cJSON_IsString(name))
			strv_take(&incident->subjects, copy_text(name));
	incident->agent_count = json_int_at(json, "agents", 0);
	incident->is_of_agents = incident->agent_count > 0;
	incident->ends_locks = json_bool_at(json, "locks", false);
	incident->detail = copy_text(json_get(json, "detail"));
	incident->previous_leader = copy_text(json_get(json, "previous"));
	incident->node = copy_text(json_get(json, "node"));
	if (incident_is_planned(incident))
		incident_drop(incident);
}

static void read_period(struct history *history, const cJSON *period, struct spans *reigned)
{
	const int64_t from = time_of(history, cJSON_GetArrayItem(period, 0));
	const int64_t to = time_of(history, cJSON_GetArrayItem(period, 1));
	_cleanup_free_ char *name = copy_text(cJSON_GetArrayItem(period, 2));
	struct witness *witness = history_witness(history, name);

	if (from == 0 || to < from)
		return;
	if (reigned) {
		spans_add(reigned, from, to);
		history_add_sighting(history, (from + to) / 2, 0, name);
		history_add_sighting(history, to - 1, 0, name);
	} else if (witness) {
		spans_add(&witness->covered, from, to);
	}
}

static bool is_same(const struct incident *saved, const struct incident *found)
{
	const bool is_of_leader = incident_class(saved) == CLASS_LEADER;

	if (incident_is_loss(saved) && incident_is_loss(found))
		return loss_explains(found, saved->from);
	if (incident_class(saved) != incident_class(found) ||
	    !incident_overlaps(found, saved->from - SECONDS(2), saved->to + SECONDS(2)))
		return false;
	if (is_of_leader)
		return saved->is_open || llabs(saved->to - found->to) < SECONDS(1);
	if (incident_class(saved) != CLASS_MEMBER && saved->kind != found->kind)
		return false;
	return saved->agent_count > AGENT_NAMES_MAX ? found->is_of_agents
	                                            : strv_intersect(&saved->subjects, &found->subjects);
}

/* The summary was made from more logs than remain, so it takes precedence, except for an end that it did not see. */
static void reconcile(struct incident *saved, struct incident *found)
{
	if (saved->is_open && found->to > saved->to) {
		saved->to = found->to;
		saved->is_open = found->is_open;
		saved->is_ongoing = found->is_ongoing;
		strv_merge(&saved->subjects, &found->subjects);
	}
	ARRAY_FOR_EACH (quote, found->quotes, found->quote_count)
		incident_quote(saved, quote->at, quote->source, quote->text);
	incident_drop(found);
}

void summary_merge(struct history *history)
{
	const int64_t at = summary_time(history);
	_cleanup_(spans_release) struct spans known = { 0 };
	struct incidents *list = &history->incidents;
	const size_t found_count = list->count;

	if (at == 0)
		return;
	JSON_FOR_EACH (period, json_get(history->saved, "reigns"))
		read_period(history, period, &known);
	JSON_FOR_EACH (period, json_get(history->saved, "servers"))
		read_period(history, period, NULL);
	JSON_FOR_EACH (entry, json_get(history->saved, "incidents"))
		decode_incident(history, entry, list);
	for (size_t i = found_count; i < list->count; i++) {
		struct incident *saved = &list->items[i];

		ARRAY_FOR_EACH (found, list->items, found_count)
			if (found->from < at - SECONDS(1) && is_same(saved, found))
				reconcile(saved, found);
		incident_quote(saved, at, "journal", "saved without its evidence");
		if (saved->from != 0 && incident_class(saved) == CLASS_LEADER)
			spans_add(&known, saved->from, saved->to);
	}
	ARRAY_FOR_EACH (found, list->items, found_count)
		if ((incident_class(found) == CLASS_LEADER || found->kind == INCIDENT_LOST_CONTACT) &&
		    spans_cover(&known, found->to, found->to + SECONDS(1)))
			incident_drop(found);
	spans_add_all(&history->known, &known);
	history_add_sighting(history, at, json_int_at(history->saved, "term", 0), NULL);
	incidents_sort(list);
}
