/*
 * consul/history/incident.h - one thing that happened to a cluster, and the sentence that describes it. Pure.
 *
 * All times in consul/history are in milliseconds since 1970, and 0 means unknown.
 */
#ifndef CONSUL_HISTORY_INCIDENT_H
#define CONSUL_HISTORY_INCIDENT_H

#include "util/spans.h"
#include "util/str.h"

#define SECONDS(count) ((int64_t)(count) * 1000)
#define MINUTES(count) (SECONDS(count) * 60)

/* history.schema.json describes each kind. */
enum incident_kind {
	INCIDENT_NO_LEADER,
	INCIDENT_ELECTION,
	INCIDENT_ISOLATED,
	INCIDENT_NOT_FORWARDING,
	INCIDENT_LOST_CONTACT,
	INCIDENT_UNSEEN_ELECTIONS,
	INCIDENT_OUT_OF_MEMORY,
	INCIDENT_CRASHED,
	INCIDENT_UNREACHABLE,
	INCIDENT_CUT_OFF,
	INCIDENT_REPLACED,
	INCIDENT_RESTARTED,
	INCIDENT_STOPPED,
	INCIDENT_CREATED,
	INCIDENT_RESTORE,
	INCIDENT_RECOVERY,
	INCIDENT_STORAGE,
	INCIDENT_DATA_LOST,
	INCIDENT_DATA_MAYBE_LOST,
	INCIDENT_CRASH_LOOP,
	INCIDENT_POD_FAULT,
	INCIDENT_RUN,
	INCIDENT_HELM,
	INCIDENT_ROLLOUT,
	INCIDENT_NODE,
	INCIDENT_FOUNDED,
	INCIDENT_ACCESS,
	INCIDENT_KINDS,
};

enum incident_class { CLASS_LEADER, CLASS_MEMBER, CLASS_OTHER, CLASS_CHANGE };

/* A line of a log, or a field of a Kubernetes object. The text is neither redacted nor safe to print. */
struct quote {
	int64_t at;
	char *source, *text;
};

/* The struct owns its strings, which are safe to print. */
struct incident {
	enum incident_kind kind;
	int64_t earliest, from; /* The incident began between these two times. */
	int64_t to;             /* The end. If is_open is set, the last time at which the incident was observed. */
	bool is_open;           /* The end was not observed. */
	bool is_ongoing;        /* The incident has not ended yet. */
	struct strv subjects;   /* Members or nodes. For CLASS_LEADER, the new leader. */
	char *detail;           /* The whole description for CLASS_CHANGE. Otherwise an addition to it, or NULL. */
	char *differences;      /* What a rollout changed in the pod template, or NULL. */
	char *previous_leader;  /* NULL if it is unknown. */
	char *node;             /* The node on which all subjects ran, or NULL. */
	bool is_of_agents;      /* The incident is about client agents, not servers. */
	int64_t agent_count;    /* Can exceed subjects.count, because the journal keeps only a few names. */
	bool ends_locks;        /* Gossip saw the agents leave or fail. */
	bool is_first_election; /* The election was the first in a Raft log. */
	struct quote *quotes;
	size_t quote_count;

	const struct incident **related; /* What happened just before or during the incident, oldest first. */
	size_t related_count;
	bool is_cited; /* Another incident lists this one as related. */
};

struct incidents {
	struct incident *items;
	size_t count;
};

/* Adds an incident without a duration. subject may be NULL. The result is valid until the list changes. */
struct incident *incidents_add(struct incidents *list, enum incident_kind kind, int64_t at, const char *subject);

/* incident_drop frees an incident's contents. incidents_sort removes such incidents, and sorts the others by time. */
void incident_drop(struct incident *incident);
void incidents_sort(struct incidents *list);
void incidents_release(struct incidents *list);

/* Adds a quote in the order of time, unless the incident already has several. `source` must be safe to print. */
void incident_quote(struct incident *incident, int64_t at, const char *source, const char *text);

enum incident_class incident_class(const struct incident *incident);
const char *incident_kind_name(enum incident_kind kind); /* "no-leader" */
bool incident_overlaps(const struct incident *incident, int64_t from, int64_t to);
bool incident_is_of_server(const struct incident *incident); /* CLASS_MEMBER, and not about client agents. */
bool incident_is_replacement(const struct incident *incident); /* A pod was stopped, created or both. */
bool incident_is_partial_outage(const struct incident *incident); /* Requests to one agent failed. */
bool incident_is_loss(const struct incident *incident);        /* Data was lost, or may have been lost. */
bool incident_is_planned(const struct incident *incident);     /* A run, a Helm release or a rollout. */

/* Returns true if the incident stands by itself: it is neither a change nor a part of another incident. */
bool incident_counts(const struct incident *incident);

/* Returns the longest possible duration, or -1 if there is no upper limit. */
int64_t incident_longest_ms(const struct incident *incident);

/* Returns "before", "during" or "after". */
const char *incident_relation(const struct incident *incident, const struct incident *related);

/* Returns a new sentence. If `times` exceeds 1, the sentence is about that many incidents, of which this is the longest. */
char *incident_text(const struct incident *incident, size_t times) __attribute__((warn_unused_result));

/* Returns a new string such as "82s", "5s to 15s" or, if longest_ms is -1, "at least 82s". */
char *duration_range_text(int64_t shortest_ms, int64_t longest_ms) __attribute__((warn_unused_result));

#endif
