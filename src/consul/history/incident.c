#include "consul/history/incident.h"

#include <inttypes.h>

#include "util/buf.h"
#include "util/clock.h"
#include "util/format.h"

#define QUOTES_MAX 6

/* clang-format off */
static const struct {
	const char *name;
	enum incident_class class;
	const char *of_one, *of_several; /* The words that follow the subjects. */
} kinds[INCIDENT_KINDS] = {
	[INCIDENT_NO_LEADER] =        { "no-leader", CLASS_LEADER, NULL, NULL },
	[INCIDENT_ELECTION] =         { "election", CLASS_LEADER, NULL, NULL },
	[INCIDENT_ISOLATED] =         { "isolated", CLASS_OTHER, "saw no leader", NULL },
	[INCIDENT_NOT_FORWARDING] =   { "not-forwarding", CLASS_OTHER, "could not forward requests to the leader", NULL },
	[INCIDENT_LOST_CONTACT] =     { "lost-contact", CLASS_OTHER, "was the leader, and lost contact with followers", NULL },
	[INCIDENT_UNSEEN_ELECTIONS] = { "unseen-elections", CLASS_OTHER, NULL, NULL },
	[INCIDENT_OUT_OF_MEMORY] =    { "out-of-memory", CLASS_MEMBER, "ran out of memory", NULL },
	[INCIDENT_CRASHED] =          { "crashed", CLASS_MEMBER, "crashed", NULL },
	[INCIDENT_UNREACHABLE] =      { "unreachable", CLASS_MEMBER, "was unreachable", "were unreachable" },
	[INCIDENT_CUT_OFF] =          { "cut-off", CLASS_MEMBER, "was cut off from the servers", "were cut off from the servers" },
	[INCIDENT_REPLACED] =         { "replaced", CLASS_MEMBER, "was replaced", "were replaced" },
	[INCIDENT_RESTARTED] =        { "restarted", CLASS_MEMBER, "restarted", NULL },
	[INCIDENT_STOPPED] =          { "stopped", CLASS_MEMBER, "was stopped", "were stopped" },
	[INCIDENT_CREATED] =          { "created", CLASS_MEMBER, "got a new pod", "got new pods" },
	[INCIDENT_RESTORE] =          { "restore", CLASS_OTHER, "restored a snapshot", NULL },
	[INCIDENT_RECOVERY] =         { "recovery", CLASS_OTHER, "began a recovery from peers.json", NULL },
	[INCIDENT_STORAGE] =          { "storage", CLASS_OTHER, "could not write its Raft log", NULL },
	[INCIDENT_DATA_LOST] =        { "data-lost", CLASS_OTHER, NULL, NULL },
	[INCIDENT_DATA_MAYBE_LOST] =  { "data-maybe-lost", CLASS_OTHER, NULL, NULL },
	[INCIDENT_CRASH_LOOP] =       { "crash-loop", CLASS_OTHER, NULL, NULL },
	[INCIDENT_POD_FAULT] =        { "pod-fault", CLASS_OTHER, NULL, NULL },
	[INCIDENT_RUN] =              { "run", CLASS_CHANGE, NULL, NULL },
	[INCIDENT_HELM] =             { "helm", CLASS_CHANGE, NULL, NULL },
	[INCIDENT_ROLLOUT] =          { "rollout", CLASS_CHANGE, NULL, NULL },
	[INCIDENT_NODE] =             { "node", CLASS_CHANGE, NULL, NULL },
	[INCIDENT_FOUNDED] =          { "founded", CLASS_CHANGE, "became the first leader", NULL },
	[INCIDENT_ACCESS] =           { "access", CLASS_CHANGE, NULL, NULL },
};
/* clang-format on */

struct incident *incidents_add(struct incidents *list, enum incident_kind kind, int64_t at, const char *subject)
{
	struct incident *incident = ARRAY_PUSH(list->items, list->count);
	_cleanup_free_ char *shown = subject ? str_visible(subject, 0) : NULL;

	*incident = (struct incident){ .kind = kind, .earliest = at, .from = at, .to = at };
	if (shown)
		strv_add(&incident->subjects, shown);
	return incident;
}

void incident_drop(struct incident *incident)
{
	ARRAY_FOR_EACH (quote, incident->quotes, incident->quote_count) {
		free(quote->source);
		free(quote->text);
	}
	strv_release(&incident->subjects);
	free(incident->quotes);
	free(incident->detail);
	free(incident->differences);
	free(incident->previous_leader);
	free(incident->node);
	free(incident->related);
	*incident = (struct incident){ 0 };
}

static int compare_incidents(const void *left, const void *right)
{
	const struct incident *a = left, *b = right;

	return a->from != b->from ? compare_times(a->from, b->from) : (int)b->kind - (int)a->kind;
}

void incidents_sort(struct incidents *list)
{
	size_t kept = 0;

	ARRAY_FOR_EACH (incident, list->items, list->count)
		if (incident->from > 0)
			list->items[kept++] = *incident;
		else
			incident_drop(incident);
	list->count = kept;
	if (kept > 0)
		qsort(list->items, kept, sizeof(*list->items), compare_incidents);
}

void incidents_release(struct incidents *list)
{
	ARRAY_FOR_EACH (incident, list->items, list->count)
		incident_drop(incident);
	free(list->items);
	*list = (struct incidents){ 0 };
}

void incident_quote(struct incident *incident, int64_t at, const char *source, const char *text)
{
	struct quote *quote;

	if (incident->quote_count == QUOTES_MAX)
		return;
	quote = ARRAY_PUSH(incident->quotes, incident->quote_count);
	for (; quote > incident->quotes && quote[-1].at > at; quote--)
		*quote = quote[-1];
	*quote = (struct quote){ at, xstrdup(source), xstrdup(text) };
}

enum incident_class incident_class(const struct incident *incident)
{
	return kinds[incident->kind].class;
}

const char *incident_kind_name(enum incident_kind kind)
{
	return kinds[kind].name;
}

bool incident_overlaps(const struct incident *incident, int64_t from, int64_t to)
{
	return incident->from <= to && from <= incident->to;
}

bool incident_is_of_server(const struct incident *incident)
{
	return incident_class(incident) == CLASS_MEMBER && !incident->is_of_agents;
}

bool incident_is_replacement(const struct incident *incident)
{
	return incident->kind == INCIDENT_REPLACED || incident->kind == INCIDENT_CREATED ||
	       incident->kind == INCIDENT_STOPPED;
}

bool incident_is_partial_outage(const struct incident *incident)
{
	return incident->kind == INCIDENT_ISOLATED || incident->kind == INCIDENT_NOT_FORWARDING;
}

bool incident_is_loss(const struct incident *incident)
{
	return incident->kind == INCIDENT_DATA_LOST || incident->kind == INCIDENT_DATA_MAYBE_LOST;
}

bool incident_is_planned(const struct incident *incident)
{
	return incident->kind == INCIDENT_RUN || incident->kind == INCIDENT_HELM || incident->kind == INCIDENT_ROLLOUT;
}

bool incident_counts(const struct incident *incident)
{
	/* A single agent that leaves is normal where nodes come and go. */
	if (incident->kind == INCIDENT_STOPPED && incident->agent_count == 1 && !incident->is_ongoing)
		return false;
	return incident_class(incident) != CLASS_CHANGE && !incident->is_cited;
}

int64_t incident_longest_ms(const struct incident *incident)
{
	if (incident->earliest == 0 || (incident->is_open && !incident->is_ongoing))
		return -1;
	return incident->to - incident->earliest;
}

const char *incident_relation(const struct incident *incident, const struct incident *related)
{
	/* Kubernetes records whole seconds. */
	if (incident_class(incident) != CLASS_CHANGE && related->from / 1000 <= incident->from / 1000)
		return "before";
	return related->from <= incident->to ? "during" : "after";
}

/* ----------------------------------------------------------------------------------------------- text */

char *duration_range_text(int64_t shortest_ms, int64_t longest_ms)
{
	_cleanup_free_ char *shortest = clock_format_age(shortest_ms / 1000);
	_cleanup_free_ char *longest = clock_format_age((longest_ms + 999) / 1000);

	if (longest_ms < 0)
		return shortest_ms < 1000 ? xstrdup("an unknown time") : xasprintf("at least %s", shortest);
	if (shortest_ms < 1000)
		return xasprintf("at most %s", longest_ms < 1000 ? "1s" : longest);
	if (longest_ms - shortest_ms <= 1000 || str_equal(shortest, longest))
		return clock_format_age((shortest_ms + longest_ms + 1000) / 2000);
	return xasprintf("%s to %s", shortest, longest);
}

static void describe_leader(const struct incident *incident, size_t times, const char *duration, struct buf *out)
{
	const char *leader = incident->subjects.count > 0 ? incident->subjects.items[0] : NULL;

	if (times > 1 && incident->kind == INCIDENT_ELECTION)
		buf_addf(out, "a leader was elected %zu times", times);
	else if (times > 1)
		buf_addf(out, "no leader %zu times, the longest for %s", times, duration);
	else if (!leader)
		buf_addf(out, "no leader for %s%s", duration, incident->is_ongoing ? "" : "; no log shows the end");
	else if (incident->kind == INCIDENT_ELECTION)
		buf_addf(out, "%s was elected, after %s without a leader", leader, duration);
	else
		buf_addf(out, "no leader for %s, until %s was elected", duration, leader);
	if (times == 1 && incident->detail)
		buf_addf(out, " (%s)", incident->detail);
}

static void describe_members(const struct incident *incident, size_t times, const char *duration, struct buf *out)
{
	const bool are_several = incident->subjects.count > 1 || incident->agent_count > 1;
	const char *verb = are_several ? kinds[incident->kind].of_several : NULL;
	const bool lasts = incident->kind == INCIDENT_UNREACHABLE || incident_is_partial_outage(incident) ||
	                   incident->kind == INCIDENT_STORAGE || incident->kind == INCIDENT_CUT_OFF;
	_cleanup_free_ char *names = list_names(&incident->subjects);
	_cleanup_free_ char *length = clock_format_age((incident->to - incident->from + 999) / 1000);

	if (incident->agent_count > 1)
		buf_addf(out, "%" PRId64 " client agents", incident->agent_count);
	else
		buf_addf(out, "%s%s", incident->is_of_agents ? "client agent " : "", names);
	buf_addf(out, " %s", verb ? verb : kinds[incident->kind].of_one);
	if (times > 1)
		buf_addf(out, " %zu times", times);
	if (lasts && incident->agent_count <= 1 && incident->to - incident->from >= 1000)
		buf_addf(out, "%s for %s", times > 1 ? ", the longest" : "", duration);
	if (times == 1 && incident->agent_count > 1 && !incident->is_open)
		buf_addf(out, " over %s", length);
	if (times == 1 && incident->detail)
		buf_addf(out, " (%s)", incident->detail);
	if (times == 1 && are_several && incident->node)
		buf_addf(out, ", %s on %s", incident->subjects.count == 2 ? "both" : "all", incident->node);
	if (incident->ends_locks)
		buf_addf(out, "; any locks %s held were lost", are_several ? "they" : "it");
}

char *incident_text(const struct incident *incident, size_t times)
{
	_cleanup_free_ char *duration =
	    duration_range_text(incident->to - incident->from, incident_longest_ms(incident));
	struct buf out = BUF_TEXT;

	if (incident_class(incident) == CLASS_LEADER)
		describe_leader(incident, times, duration, &out);
	else if (times > 1 && incident->kind == INCIDENT_STOPPED && incident->is_of_agents)
		buf_addf(&out, "client agents left the cluster %zu times", times);
	else if (kinds[incident->kind].of_one)
		describe_members(incident, times, duration, &out);
	else
		buf_adds(&out, incident->detail ? incident->detail : kinds[incident->kind].name);
	if (incident->differences)
		buf_addf(&out, ": %s", incident->differences);
	if (incident->is_ongoing && incident_class(incident) == CLASS_MEMBER && incident->kind != INCIDENT_CUT_OFF)
		buf_adds(&out, "; still down");
	else if (incident->is_ongoing)
		buf_adds(&out, "; still ongoing");
	return buf_detach(&out);
}
