/* This file recognizes a loss of all data by the first election of a new Raft log. */
#include "derive.h"

/* Servers that start without data elect a leader within this time. */
#define BOOTSTRAP_MS MINUTES(2)

bool loss_explains(const struct incident *loss, int64_t at)
{
	return incident_is_loss(loss) && loss->earliest - SECONDS(1) <= at && at <= loss->from + BOOTSTRAP_MS;
}

/* One server that starts a separate cluster takes no data from the others. */
static bool began_empty(const struct history *history, const struct incident *election)
{
	_cleanup_strv_ struct strv empty = STRV_INIT;

	CLUES_BETWEEN (clue, history, election->from - MINUTES(15), election->to)
		if (clue->event == LOG_EVENT_STARTED && clue->number == 0)
			strv_add_once(&empty, clue->witness->name);
	return history->size == 1 || 2 * (int64_t)empty.count > history->size;
}

static bool had_leader(const struct history *history, const struct incident *election)
{
	ARRAY_FOR_EACH (sighting, history->sightings, history->sighting_count)
		if (sighting->term > 0 && sighting->at >= history->created_at && sighting->at < election->from)
			return true;
	return false;
}

/* A Deployment can stop the earlier pod after the new pod has elected itself. */
static const struct clue *find_erased_pod(const struct history *history, const struct incident *election)
{
	CLUES_BETWEEN (clue, history, history->created_at, election->to + BOOTSTRAP_MS)
		if (history->has_no_volumes && (clue->pod_event == POD_STOPPED || clue->pod_event == POD_EVICTED) &&
		    strv_contains(&history->servers, clue->subject) &&
		    (clue->at < election->to || (history->size == 1 && !history_witness(history, clue->subject))))
			return clue;
	return NULL;
}

/* Returns whether the cluster's state has already shown this loss, whose time the election then makes exact. */
static bool date_known_loss(struct history *history, const struct incident *election)
{
	ARRAY_FOR_EACH (loss, history->incidents.items, history->incidents.count)
		if (loss_explains(loss, election->from)) {
			loss->earliest = loss->from = loss->to = earlier(loss->from, election->from);
			return true;
		}
	return false;
}

static void add_loss(struct history *history, const struct incident *election)
{
	const struct clue *erased = find_erased_pod(history, election);
	const bool is_certain = election->is_first_election && had_leader(history, election);
	struct incident *loss;

	if (date_known_loss(history, election) || !began_empty(history, election) || (!is_certain && !erased))
		return;
	loss = incidents_add(&history->incidents, is_certain ? INCIDENT_DATA_LOST : INCIDENT_DATA_MAYBE_LOST,
	                     election->from, NULL);
	loss->detail = xstrdup(is_certain ? "the servers lost their data, and began a new, empty cluster"
	                                  : "the servers have no persistent volumes, so any data was lost with their "
	                                    "earlier pods");
	clue_quote(erased, loss);
}

void losses_find(struct history *history)
{
	/* The cluster's state describes the newest Raft log, so that log's election comes first. */
	for (size_t i = history->incidents.count; i-- > 0;) {
		const struct incident election = history->incidents.items[i];

		if (election.is_first_election || election.kind == INCIDENT_FOUNDED)
			add_loss(history, &election);
	}
}
