/*
 * consul/history/history.h - derives what happened to a cluster from the traces that it left. Pure.
 *
 *     logs (scan.h), Kubernetes objects (objects.h) ──> clues ──> history_derive ──> incidents
 *
 * A witness is an agent whose log was read. A clue is one event in such a log, or in the life of a pod. One witness
 * proves little, because an agent that is cut off also sees no leader, and reports all other members as failed.
 */
#ifndef CONSUL_HISTORY_HISTORY_H
#define CONSUL_HISTORY_HISTORY_H

#include "consul/history/incident.h"
#include "consul/model/logs/log_patterns.h"
#include "util/json.h"

struct witness {
	char *name;
	char *origin; /* The file, pod or host. It is also the name, unless the log reveals the node name. */
	bool is_server;
	struct spans covered; /* The periods for which the log shows all events. */
	int64_t lines;
	int64_t clock_ms; /* How far the agent's clock is ahead of the others. */
};

enum pod_event {
	POD_NO_EVENT,
	POD_STOPPED,
	POD_EVICTED,
	POD_FAILED_PROBE,
	POD_VANISHED, /* The container ended unnoticed at some earlier time, as in a reboot. */
	POD_EXITED,
	POD_OUT_OF_MEMORY,
	POD_CREATED,
	POD_STARTED,
};

/* A clue has either a log event and a witness, or a pod event. It owns its strings. Only `text` is unsafe to print. */
struct clue {
	enum log_event event;
	enum pod_event pod_event;
	struct witness *witness;
	int64_t at, last_at; /* The two differ if the clue stands for many equal lines. */
	char *subject;       /* NULL if there is none. */
	char *place;         /* The IP address of a member, or the node of a pod. NULL if it is unknown. */
	int64_t number;      /* A Raft term or index, a duration, an exit code or a pod's restarts. */
	bool is_restart;     /* The clue is a start, and is known not to be the first one. */
	size_t order;        /* Orders the clues that have the same time. */
	char *text;
	char *detail; /* How a container ended, or NULL. */
};

/* The leader and Raft's term at one moment. Either can be unknown. */
struct sighting {
	int64_t at, term;
	char *leader;
};

struct reign {
	int64_t from, to;
	char *leader; /* NULL if the logs show that there was a leader, but not its name. */
};

/* A source other than a log. */
struct source {
	const char *name; /* Static. */
	int64_t from;     /* The time of its oldest record, or 0 if it has none. */
};

/* A zeroed struct is an empty history. */
struct history {
	/* The readers fill in these members, and add the changes to `incidents`. */
	char *namespace_name, *name; /* NULL for files. */
	struct witness **witnesses;
	size_t witness_count;
	struct clue *clues;
	size_t clue_count;
	struct sighting *sightings;
	size_t sighting_count;
	struct source *sources;
	size_t source_count;
	struct strv servers;  /* The names of current and former servers. */
	struct strv down;     /* The members that are down now. */
	struct strv notes;    /* What could not be read, and other limits. Safe to print. */
	struct err unread_log; /* The first request for a log that has failed. */
	struct strv caveats;  /* Like `notes`, but so serious that the result must not be read without them. */
	int64_t lines, lines_not_understood;
	int64_t size;         /* The number of servers, or 0 if it is unknown. */
	int64_t heartbeat_ms; /* Raft's heartbeat timeout, or 0 if it is unknown. */
	int64_t created_at;   /* When the servers' workload was created. */
	int64_t horizon;      /* Everything before this time was dropped to limit the memory. */
	int64_t agents_horizon; /* Like `horizon`, but only for what happened to client agents. */
	bool is_live;         /* The history is of a cluster, not of files. */
	bool is_mixed;        /* A file has the lines of several servers, and does not say who wrote which. */
	bool has_no_volumes;  /* No server keeps its data beyond the life of its pod. */
	const cJSON *listed;  /* The items of the list from which an object is being read, or NULL. Borrowed. */
	int64_t no_leader_at; /* When the servers were queried, if they had no leader then. */
	cJSON *saved;         /* The summary from the journal, or NULL. */

	/* history_derive completes these members. */
	int64_t from, to;
	struct incidents incidents;
	struct spans known; /* The periods for which it is known whether the cluster had a leader. */
	struct reign *reigns;
	size_t reign_count;
};

/* Returns the witness with this name, or NULL. */
struct witness *history_witness(const struct history *history, const char *name);
struct witness *history_add_witness(struct history *history, const char *name);

/* Takes ownership of the clue's strings. If there are too many clues, the oldest are dropped. */
void history_add_clue(struct history *history, struct clue clue);
void history_add_sighting(struct history *history, int64_t at, int64_t term, const char *leader);

/* Derives the incidents of the last since_ms, or of all time if it is 0. Call it once, after reading all sources. */
void history_derive(struct history *history, int64_t since_ms);

/* Returns the periods that are not in history->known. The caller releases the result. */
struct spans history_unknown(const struct history *history);

/* Returns the document that history.schema.json describes. */
cJSON *history_json(const struct history *history) __attribute__((warn_unused_result));

/* Returns the summary to keep in the journal, which has at most JOURNAL_PAST_BYTES_MAX bytes. */
cJSON *history_summary(const struct history *history) __attribute__((warn_unused_result));

void history_release(struct history *history);

#endif
