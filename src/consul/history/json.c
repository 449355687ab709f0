#include "consul/history/history.h"

#include "consul/model/redact.h"
#include "util/clock.h"

static cJSON *time_json(int64_t at)
{
	_cleanup_free_ char *text = at > 0 ? clock_format_rfc3339(at / 1000) : NULL;

	return text ? json_stringf("%.19s.%03dZ", text, (int)(at % 1000)) : NULL;
}

static cJSON *seconds_json(int64_t milliseconds)
{
	return cJSON_CreateNumber((double)milliseconds / 1000);
}

static cJSON *period_json(const char *name, int64_t from, int64_t to)
{
	return json_object("name", json_string(name), "from", time_json(from), "to", time_json(to), NULL);
}

static cJSON *spans_json(const struct spans *spans)
{
	cJSON *json = cJSON_CreateArray();

	ARRAY_FOR_EACH (span, spans->items, spans->count)
		cJSON_AddItemToArray(json, period_json(NULL, span->from, span->to));
	return json;
}

/* clang-format off */
static cJSON *incident_json(const struct incident *incident)
{
	_cleanup_free_ char *summary = incident_text(incident, 1);
	const int64_t longest_ms = incident_longest_ms(incident);
	cJSON *evidence = cJSON_CreateArray();

	ARRAY_FOR_EACH (quote, incident->quotes, incident->quote_count) {
		_cleanup_free_ char *text = redact_quote(quote->text);

		cJSON_AddItemToArray(evidence, json_object("time", time_json(quote->at),
							   "source", json_string(quote->source),
							   "text", json_string(text),
							   NULL));
	}
	return json_object("kind", json_string(incident_kind_name(incident->kind)),
			   "summary", json_string(summary),
			   "time", time_json(incident->from),
			   "end", incident->is_open ? NULL : time_json(incident->to),
			   "ongoing", json_bool(incident->is_ongoing),
			   "minSeconds", seconds_json(incident->to - incident->from),
			   "maxSeconds", longest_ms >= 0 ? seconds_json(longest_ms) : NULL,
			   "subjects", json_strings(&incident->subjects),
			   "clientAgents", incident->agent_count > 0 ? json_int(incident->agent_count) : NULL,
			   "previousLeader", json_string(incident->previous_leader),
			   "node", json_string(incident->node),
			   "evidence", evidence,
			   NULL);
}

static cJSON *witness_json(const struct witness *witness)
{
	return json_object("name", json_string(witness->name),
			   "kind", json_string(witness->is_server ? "server-log" : "agent-log"),
			   "covers", spans_json(&witness->covered),
			   "lines", json_int(witness->lines),
			   "clockAheadSeconds", witness->clock_ms != 0 ? seconds_json(witness->clock_ms) : NULL,
			   NULL);
}
/* clang-format on */

static cJSON *entry_json(const struct incident *incident)
{
	cJSON *json = incident_json(incident), *related = cJSON_CreateArray();

	ARRAY_FOR_EACH (other, incident->related, incident->related_count) {
		cJSON *item = incident_json(*other);

		json_set(item, "relation", json_string(incident_relation(incident, *other)));
		cJSON_AddItemToArray(related, item);
	}
	json_set(json, "related", related);
	return json;
}

cJSON *history_json(const struct history *history)
{
	_cleanup_(spans_release) struct spans unknown = history_unknown(history);
	cJSON *incidents = cJSON_CreateArray(), *changes = cJSON_CreateArray();
	cJSON *leaders = cJSON_CreateArray(), *sources = cJSON_CreateArray();
	_cleanup_strv_ struct strv notes = STRV_INIT;

	strv_add_all(&notes, &history->caveats);
	strv_add_all(&notes, &history->notes);
	ARRAY_FOR_EACH (incident, history->incidents.items, history->incidents.count)
		if (!incident->is_cited || incident_class(incident) == CLASS_CHANGE)
			cJSON_AddItemToArray(incident_counts(incident) ? incidents : changes, entry_json(incident));
	ARRAY_FOR_EACH (reign, history->reigns, history->reign_count)
		cJSON_AddItemToArray(leaders, period_json(reign->leader, reign->from, reign->to));
	ARRAY_FOR_EACH (witness, history->witnesses, history->witness_count)
		cJSON_AddItemToArray(sources, witness_json(*witness));
	ARRAY_FOR_EACH (source, history->sources, history->source_count)
		cJSON_AddItemToArray(sources,
		                     json_object("name", json_string(source->name), "kind", json_string("kubernetes"),
		                                 "oldest", time_json(source->from), NULL));
	/* clang-format off */
	return json_object("apiVersion", json_string("kubectl-consul/v1"),
			   "kind", json_string("History"),
			   "namespace", json_string(history->namespace_name),
			   "name", json_string(history->name),
			   "from", time_json(history->from),
			   "to", time_json(history->to),
			   "incidents", incidents,
			   "changes", changes,
			   "leaders", leaders,
			   "unknown", spans_json(&unknown),
			   "sources", sources,
			   "lines", json_int(history->lines),
			   "linesNotUnderstood", json_int(history->lines_not_understood),
			   "incomplete", json_bool(history->caveats.count > 0),
			   "notes", json_strings(&notes),
			   NULL);
	/* clang-format on */
}
