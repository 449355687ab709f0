/* This file derives when each member failed or left, and when it rejoined, from the clues about that member. */
#include "derive.h"

#include <inttypes.h>

#define REPORTERS_MAX 8
#define GROUP_MAX     2000

/* Each clue is the first of its kind, or NULL. */
struct absence {
	const struct clue *first, *silent, *gossip, *stop, *failed_start, *exit, *created, *started, *back;
	const struct witness *reporters[REPORTERS_MAX];
	size_t reporter_count;
	size_t weight;       /* A server's report counts twice as much as a client agent's. */
	const char *address; /* The address with which the member has returned, or NULL. */
	bool has_rejoined, has_new_address;
	int64_t last_at;
};

struct absences {
	struct absence *items;
	size_t count;
};

static bool is_gossip(const struct clue *clue)
{
	return clue->event == LOG_EVENT_FAILED || clue->event == LOG_EVENT_LEFT;
}

static bool is_stop(const struct clue *clue)
{
	return clue->event == LOG_EVENT_STOPPING || clue->pod_event == POD_STOPPED || clue->pod_event == POD_EVICTED ||
	       clue->pod_event == POD_FAILED_PROBE;
}

static bool is_exit(const struct clue *clue)
{
	return clue->event == LOG_EVENT_EXITED || clue->event == LOG_EVENT_START_FAILED ||
	       clue->pod_event == POD_VANISHED || clue->pod_event == POD_EXITED || clue->pod_event == POD_OUT_OF_MEMORY;
}

static bool is_return(const struct clue *clue)
{
	return clue->event == LOG_EVENT_JOINED || clue->event == LOG_EVENT_STARTED || clue->pod_event == POD_STARTED;
}

static bool is_hearsay(const struct absence *absence)
{
	return !absence->stop && !absence->exit && !absence->created && !absence->started;
}

static bool is_reporter(const struct absence *absence, const struct witness *witness)
{
	ARRAY_FOR_EACH (reporter, absence->reporters, absence->reporter_count)
		if (*reporter == witness)
			return true;
	return false;
}

/* Kubernetes keeps only a pod's last start, so the end of an absence can be missing. */
static bool has_ended_unseen(const struct absence *absence, const struct clue *clue)
{
	const struct clue *end = absence->created ? absence->created : absence->exit;

	if (end && is_exit(clue))
		return clue->at > end->at + SECONDS(2);
	/* A pod that is created long after its member has left belongs to a later change, such as a scale-up. */
	if (clue->pod_event == POD_CREATED && absence->gossip && absence->gossip->event == LOG_EVENT_LEFT)
		return clue->at > absence->last_at + MINUTES(10);
	if (!absence->created || clue->at < absence->created->at + MINUTES(1))
		return false;
	return !is_return(clue) || absence->created->number > 0;
}

/* The sources notice one absence at different times, so a clue can belong to an absence that has already ended. */
static bool belongs_to(const struct absence *absence, const struct clue *clue)
{
	const int64_t since_ms = absence->back ? clue->at - absence->back->at : 0;

	if (!absence->back)
		return !has_ended_unseen(absence, clue);
	if (clue->event == LOG_EVENT_STARTED)
		return !is_hearsay(absence) && (!absence->started || !absence->started->witness) &&
		       since_ms < MINUTES(5);
	if (is_return(clue))
		return since_ms < (clue->is_restart ? SECONDS(3) : GOSSIP_LAG_MS);
	if (clue->pod_event == POD_CREATED)
		return !absence->created && since_ms < SECONDS(2);
	if (!is_gossip(clue) || (!is_hearsay(absence) && is_reporter(absence, clue->witness)))
		return false;
	if (is_hearsay(absence) || str_equal(clue->place, absence->address) || clue->event == LOG_EVENT_LEFT)
		return since_ms < SECONDS(3);
	/* Only the old address of a replaced pod can still fail. A restarted agent refutes the suspicion. */
	return since_ms < (absence->address || absence->created || absence->stop ? GOSSIP_LAG_MS : SECONDS(3));
}

static void take_report(struct absence *absence, const struct clue *clue)
{
	if (!absence->gossip)
		absence->gossip = clue;
	absence->has_new_address |= absence->address && !str_equal(clue->place, absence->address);
	/* Old suspicions can fail a member again just after its return. */
	if (is_reporter(absence, clue->witness))
		absence->back = NULL;
	if (is_reporter(absence, clue->witness) || absence->reporter_count == REPORTERS_MAX)
		return;
	absence->reporters[absence->reporter_count++] = clue->witness;
	absence->weight += clue->witness->is_server ? 2 : 1;
}

static void take_return(struct absence *absence, const struct clue *clue)
{
	/* An agent that starts lists all members as joined, including a member that is still shutting down. */
	if (clue->event == LOG_EVENT_JOINED && !absence->gossip && absence->stop && !absence->exit)
		return;
	if (clue->event == LOG_EVENT_JOINED && absence->gossip && !absence->has_rejoined) {
		absence->has_rejoined = true;
		absence->has_new_address |= !str_equal(clue->place, absence->gossip->place);
	}
	/* Another agent that starts can still learn the old address. */
	if (clue->event == LOG_EVENT_JOINED && (!absence->address || str_equal(clue->witness->name, clue->subject)))
		absence->address = clue->place;
	if (clue->event == LOG_EVENT_STARTED || (clue->pod_event == POD_STARTED && clue == absence->first))
		absence->started = clue;
	if (!absence->back)
		absence->back = clue;
}

static void take(struct absence *absence, const struct clue *clue)
{
	if (is_gossip(clue))
		take_report(absence, clue);
	else if (is_return(clue))
		take_return(absence, clue);
	else if (is_stop(clue) && (!absence->stop || clue->pod_event > absence->stop->pod_event))
		absence->stop = clue;
	else if (is_exit(clue) && (!absence->exit || clue->pod_event > absence->exit->pod_event))
		absence->exit = clue;
	else if (clue->pod_event == POD_CREATED)
		absence->created = clue;
	if (clue->event == LOG_EVENT_START_FAILED)
		absence->failed_start = clue;
	absence->last_at = clue->last_at;
}

static int compare_by_subject(const void *left, const void *right)
{
	const struct clue *a = *(const struct clue *const *)left, *b = *(const struct clue *const *)right;
	const int order = strcmp(a->subject, b->subject);

	return order != 0 ? order : (a > b) - (a < b);
}

static void follow_members(const struct history *history, struct absences *ret)
{
	_cleanup_free_ const struct clue **clues = xcalloc(history->clue_count + 1, sizeof(struct clue *));
	struct absence *current = NULL;
	size_t count = 0;

	ARRAY_FOR_EACH (clue, history->clues, history->clue_count)
		if (clue->subject &&
		    (!clue->witness || is_gossip(clue) || is_stop(clue) || is_exit(clue) || is_return(clue)))
			clues[count++] = clue;
	qsort(clues, count, sizeof(struct clue *), compare_by_subject);
	ARRAY_FOR_EACH (clue, clues, count) {
		if (!current || !str_equal(current->first->subject, (*clue)->subject) || !belongs_to(current, *clue)) {
			if (is_return(*clue) && !(*clue)->is_restart)
				continue;
			current = ARRAY_PUSH(ret->items, ret->count);
			current->first = *clue;
		}
		take(current, *clue);
	}
}

/* Gossip takes several seconds to declare a failure. Returns a server's first unanswered request before it, or NULL. */
static const struct clue *first_silence(const struct history *history, const struct absence *absence)
{
	const struct clue *found = NULL;

	if (absence->first->event != LOG_EVENT_FAILED || !strv_contains(&history->servers, absence->first->subject))
		return NULL;
	CLUES_BETWEEN (clue, history, absence->first->at - SECONDS(12), absence->first->at) {
		if (!str_equal(clue->subject, absence->first->subject))
			continue;
		if (is_return(clue))
			found = NULL;
		else if (clue->event == LOG_EVENT_SILENT && !found)
			found = clue;
	}
	return found;
}

static size_t count_reports(const struct absences *all, const struct witness *reporter, int64_t at)
{
	size_t count = 0;

	ARRAY_FOR_EACH (absence, all->items, all->count)
		count += llabs(absence->first->at - at) < SECONDS(30) && is_reporter(absence, reporter);
	return count;
}

/*
 * Returns true if more agents had lost the reporter than had lost the member that it reports. If two agents accuse each
 * other, the one that has lost more servers was cut off.
 */
static bool was_cut_off(const struct absences *all, const struct witness *reporter, const struct absence *report)
{
	const int64_t at = report->first->at;

	ARRAY_FOR_EACH (own, all->items, all->count) {
		if (own->weight < report->weight || at < own->first->at - SECONDS(15) ||
		    (own->back && at > own->back->at + SECONDS(10)) || !str_equal(own->first->subject, reporter->name))
			continue;
		if (own->weight > report->weight || count_reports(all, reporter, own->first->at) >
		                                        count_reports(all, own->reporters[0], own->first->at))
			return true;
	}
	return false;
}

static bool is_credible(const struct absences *all, const struct absence *absence)
{
	if (!is_hearsay(absence))
		return true;
	ARRAY_FOR_EACH (reporter, absence->reporters, absence->reporter_count)
		if (!was_cut_off(all, *reporter, absence))
			return true;
	return false;
}

static enum incident_kind kind_of(const struct absence *absence)
{
	const enum pod_event stop = absence->stop ? absence->stop->pod_event : POD_NO_EVENT;
	const bool has_left = absence->gossip && absence->gossip->event == LOG_EVENT_LEFT;

	if (absence->exit && absence->exit->pod_event == POD_OUT_OF_MEMORY)
		return INCIDENT_OUT_OF_MEMORY;
	if (absence->exit && absence->exit->pod_event == POD_VANISHED)
		return INCIDENT_UNREACHABLE;
	if (absence->failed_start || (absence->exit && absence->exit->number != 0 && !absence->stop))
		return INCIDENT_CRASHED;
	if (absence->created)
		return absence->stop || absence->gossip ? INCIDENT_REPLACED : INCIDENT_CREATED;
	if (absence->has_new_address || (absence->back && (stop == POD_STOPPED || stop == POD_EVICTED)))
		return INCIDENT_REPLACED;
	if (has_left || !is_hearsay(absence))
		return absence->back ? INCIDENT_RESTARTED : INCIDENT_STOPPED;
	return INCIDENT_UNREACHABLE;
}

static char *detail_of(const struct absence *absence, enum incident_kind kind)
{
	if (absence->exit && absence->exit->pod_event == POD_VANISHED)
		return xstrdup("its container ended unnoticed, as in a reboot");
	if (absence->exit && absence->exit->detail && (kind == INCIDENT_CRASHED || kind == INCIDENT_OUT_OF_MEMORY))
		return xasprintf("%s%s", absence->failed_start ? "it failed to start; " : "", absence->exit->detail);
	if (absence->failed_start)
		return xstrdup("it failed to start");
	if (kind == INCIDENT_CRASHED && absence->exit)
		return xasprintf("exit code %" PRId64, absence->exit->number);
	if (absence->stop && absence->stop->pod_event == POD_FAILED_PROBE)
		return xstrdup("a probe failed");
	return absence->stop && absence->stop->pod_event == POD_EVICTED ? xstrdup("evicted") : NULL;
}

static void add_incident(struct history *history, const struct absence *absence, bool is_latest)
{
	const struct clue *first = absence->silent ? absence->silent : absence->first;
	const struct clue *quotes[] = {
		absence->silent, absence->stop,    absence->failed_start ? absence->failed_start : absence->exit,
		absence->gossip, absence->created, absence->back
	};
	const struct clue *of_pod = absence->stop && !absence->stop->witness ? absence->stop : absence->exit;
	struct incident *incident = incidents_add(&history->incidents, kind_of(absence), first->at, first->subject);

	if (first->pod_event == POD_VANISHED || (!is_stop(first) && !is_exit(first)))
		incident->earliest = 0;
	incident->is_open = !absence->back;
	incident->is_ongoing = is_latest && incident->is_open && strv_contains(&history->down, first->subject);
	incident->to = absence->back ? absence->back->at : absence->last_at;
	if (incident->is_ongoing)
		incident->to = later(incident->to, history->to);
	incident->detail = detail_of(absence, incident->kind);
	incident->node = of_pod ? xstrdup_null(of_pod->place) : NULL;
	incident->is_of_agents =
	    !strv_contains(&history->servers, first->subject) && (absence->gossip || history->is_live);
	incident->agent_count = incident->is_of_agents;
	/* The leader ends the sessions, so a client agent's report does not prove that they ended. */
	incident->ends_locks = incident->is_of_agents && absence->weight > absence->reporter_count;
	ARRAY_FOR_EACH (clue, quotes, ARRAY_SIZE(quotes))
		clue_quote(*clue, incident);
}

void absences_find(struct history *history)
{
	struct absences all = { 0 }, of_witnesses = { 0 };

	follow_members(history, &all);
	ARRAY_FOR_EACH (absence, all.items, all.count)
		if (history_witness(history, absence->first->subject) ||
		    strv_contains(&history->servers, absence->first->subject))
			*ARRAY_PUSH(of_witnesses.items, of_witnesses.count) = *absence;
	ARRAY_FOR_EACH (absence, all.items, all.count) {
		const bool is_latest = absence == &all.items[all.count - 1] ||
		                       !str_equal(absence[1].first->subject, absence->first->subject);

		absence->silent = first_silence(history, absence);
		if (is_credible(&of_witnesses, absence))
			add_incident(history, absence, is_latest);
	}
	free(all.items);
	free(of_witnesses.items);
}

/* ------------------------------------------------------------------------------------------ combining */

static void absorb(struct incident *group, struct incident *member)
{
	strv_add_all(&group->subjects, &member->subjects);
	group->agent_count += member->agent_count;
	group->to = group->is_of_agents ? later(group->to, member->to) : earlier(group->to, member->to);
	group->is_open |= member->is_open;
	if (!str_equal(group->node, member->node))
		replace_string(&group->node, NULL);
	/* Each member keeps its first quote. */
	for (; group->quote_count > 3; group->quote_count--) {
		free(group->quotes[group->quote_count - 1].source);
		free(group->quotes[group->quote_count - 1].text);
	}
	if (member->quote_count > 0)
		incident_quote(group, member->quotes[0].at, member->quotes[0].source, member->quotes[0].text);
	incident_drop(member);
}

static bool is_alike(const struct incident *group, const struct incident *member)
{
	if (member->kind != group->kind || member->is_of_agents != group->is_of_agents ||
	    member->is_ongoing != group->is_ongoing || member->ends_locks != group->ends_locks)
		return false;
	if (!group->is_of_agents &&
	    (member->from > group->to + SECONDS(1) || llabs(member->to - group->to) > MINUTES(1)))
		return false;
	return str_equal(member->detail, group->detail) && !strv_contains(&group->subjects, member->subjects.items[0]);
}

void absences_combine(struct history *history)
{
	struct incidents *list = &history->incidents;

	incidents_sort(list);
	ARRAY_FOR_EACH (group, list->items, list->count) {
		/* Servers are combined only if they went away together, but a rollout replaces agents one by one. */
		const int64_t pause_ms = group->is_of_agents ? MINUTES(2) : SECONDS(4);
		int64_t last_at = group->from;

		if (incident_class(group) != CLASS_MEMBER)
			continue;
		for (struct incident *next = group + 1;
		     next < list->items + list->count && next->from <= last_at + pause_ms; next++)
			if (group->subjects.count < GROUP_MAX && is_alike(group, next)) {
				last_at = next->from;
				absorb(group, next);
			}
		strv_sort(&group->subjects);
	}
	incidents_sort(list);
}
