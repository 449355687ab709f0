/* This file links incidents by their times. A link says that two things happened together, not that one caused the
 * other. */
#include "derive.h"

#define RELATED_MAX 16
/* A rollout stops its first pod at once, and each further pod when the previous one is ready. */
#define FIRST_POD_MS SECONDS(45)
#define NEXT_POD_MS  MINUTES(3)

static void relate(struct incident *incident, struct incident *other)
{
	if (incident->related_count == RELATED_MAX)
		return;
	*ARRAY_PUSH(incident->related, incident->related_count) = other;
	other->is_cited = true;
}

/* Kubernetes does not record the end of a rollout. It lasts as long as pods are replaced, each at most once. */
static void extend_rollout(const struct incidents *list, struct incident *rollout)
{
	_cleanup_strv_ struct strv replaced = STRV_INIT;
	int64_t until = rollout->from + FIRST_POD_MS;

	ARRAY_FOR_EACH (pod, list->items, list->count) {
		if (!incident_is_replacement(pod) || pod->is_of_agents != rollout->is_of_agents ||
		    pod->from < rollout->from - SECONDS(2))
			continue;
		if (pod->from > until || strv_intersect(&pod->subjects, &replaced))
			return;
		strv_add_all(&replaced, &pod->subjects);
		rollout->to = later(rollout->to, pod->to);
		until = pod->to + NEXT_POD_MS;
	}
}

/* A rollout that began during a run or just after a Helm release is a part of that change. */
static void merge_rollout(struct incidents *list, struct incident *rollout)
{
	_cleanup_free_ char *text = incident_text(rollout, 1);

	for (size_t i = list->count; i-- > 0;) {
		struct incident *change = &list->items[i];
		const int64_t until = change->kind == INCIDENT_HELM ? change->from + SECONDS(20) : change->to;

		if ((change->kind != INCIDENT_HELM && change->kind != INCIDENT_RUN) ||
		    rollout->from < change->from - SECONDS(1) || rollout->from > until)
			continue;
		if (change->kind == INCIDENT_HELM)
			change->to = later(change->to, rollout->to);
		incident_quote(change, rollout->from, "Kubernetes", text);
		if (change->kind == INCIDENT_HELM && !change->differences)
			change->differences = TAKE(rollout->differences);
		incident_drop(rollout);
		return;
	}
}

static bool happened_in(const struct incident *change, const struct incident *incident)
{
	return incident_is_planned(change) && change->from - SECONDS(2) <= incident->from &&
	       incident->from <= change->to + SECONDS(2);
}

static bool is_harmless(const struct incident *incident)
{
	if (incident->is_ongoing || incident->ends_locks)
		return false;
	return incident_is_replacement(incident) || (incident->kind == INCIDENT_ELECTION && incident->earliest != 0);
}

static bool is_about_leader(const struct incident *incident)
{
	return incident_class(incident) == CLASS_LEADER || incident_is_partial_outage(incident);
}

static bool accompanies(const struct incident *incident, const struct incident *other)
{
	const int64_t began = incident->earliest != 0 ? incident->earliest : incident->from - SECONDS(15);

	/* Kubernetes marks a node as not ready about 50 seconds after it has failed. */
	if (other->kind == INCIDENT_NODE)
		return incident_overlaps(other, began - MINUTES(1), incident->from + SECONDS(70)) &&
		       (!incident->node || strv_contains(&other->subjects, incident->node));
	if (incident_is_planned(other))
		return (other->kind != INCIDENT_ROLLOUT || other->is_of_agents == incident->is_of_agents) &&
		       incident_overlaps(other, began - SECONDS(10), incident->from + SECONDS(2));
	if (incident->kind == INCIDENT_NO_LEADER && incident_is_partial_outage(other))
		return !other->is_cited && incident_overlaps(other, began, incident->to + SECONDS(10));
	if (other->kind == INCIDENT_LOST_CONTACT)
		return is_about_leader(incident) && incident_overlaps(other, incident->from, incident->to);
	if (!is_about_leader(incident) || (!incident_is_of_server(other) && other->kind != INCIDENT_STORAGE))
		return false;
	if (incident->is_ongoing && incident->earliest == 0 && other->kind == INCIDENT_STOPPED)
		return true;
	/* Gossip can notice that the previous leader is gone only after the election. */
	if (strv_contains(&other->subjects, incident->previous_leader))
		return incident_overlaps(other, began - SECONDS(5), incident->to + SECONDS(10));
	return incident_overlaps(other, began - SECONDS(5), incident->to);
}

/* Of the changes that had already ended, only the last one is worth naming. */
static void relate_context(struct incidents *list, struct incident *incident)
{
	const struct incident *last_change = NULL;

	ARRAY_FOR_EACH (other, list->items, list->count)
		if (incident_is_planned(other) && accompanies(incident, other))
			last_change = other;
	ARRAY_FOR_EACH (other, list->items, list->count) {
		const bool is_superseded =
		    incident_is_planned(other) && other != last_change && other->to < incident->from;

		if (other != incident && !is_superseded && accompanies(incident, other))
			relate(incident, other);
	}
}

/* A server that the others could not reach naturally saw no leader, and new pods of agents usually mean new nodes. */
static bool is_redundant(const struct incidents *list, const struct incident *incident)
{
	const bool is_new_agent = incident->kind == INCIDENT_CREATED && incident->is_of_agents;

	ARRAY_FOR_EACH (other, list->items, list->count) {
		if (is_new_agent && happened_in(other, incident))
			return false;
		if (incident->kind == INCIDENT_ISOLATED && other->kind == INCIDENT_NO_LEADER &&
		    other->from - SECONDS(5) <= incident->from && incident->to <= other->to + SECONDS(5))
			return true;
		if (incident->kind == INCIDENT_ISOLATED && incident_is_of_server(other) &&
		    incident_overlaps(other, incident->from - SECONDS(5), incident->to) &&
		    incident->to < other->to + SECONDS(30) && strv_intersect(&incident->subjects, &other->subjects))
			return true;
	}
	return is_new_agent ||
	       (incident->kind == INCIDENT_NOT_FORWARDING && incident->to - incident->from < SECONDS(2));
}

void incidents_relate(struct incidents *list)
{
	ARRAY_FOR_EACH (incident, list->items, list->count)
		if (incident->kind == INCIDENT_ROLLOUT) {
			extend_rollout(list, incident);
			merge_rollout(list, incident);
		}
	ARRAY_FOR_EACH (incident, list->items, list->count)
		if (is_redundant(list, incident))
			incident_drop(incident);
	incidents_sort(list);
	for (size_t i = list->count; i-- > 0;)
		ARRAY_FOR_EACH (effect, list->items, list->count)
			if (happened_in(&list->items[i], effect) && is_harmless(effect) && !effect->is_cited)
				relate(&list->items[i], effect);
	/* An incident takes in the incidents of the kinds that follow its own. */
	for (enum incident_kind kind = 0; kind < INCIDENT_KINDS; kind++)
		ARRAY_FOR_EACH (incident, list->items, list->count)
			if (incident->kind == kind && kind != INCIDENT_UNSEEN_ELECTIONS && incident_counts(incident))
				relate_context(list, incident);
}
