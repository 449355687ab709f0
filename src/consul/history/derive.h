/* derive.h - the steps of history_derive, in their order. */
#ifndef CONSUL_HISTORY_DERIVE_H
#define CONSUL_HISTORY_DERIVE_H

#include "consul/history/history.h"

#define INCIDENTS_MAX 1000 /* Limits the time and the memory. */
#define LOOKBACK_MAX  256  /* How many earlier clues are searched for a repetition of a clue. */
#define FIRST_TERM    2    /* Raft's term after the first election of a cluster. */
/* Gossip can report an event this late, such as the failure of a member that a new process has already replaced. */
#define GOSSIP_LAG_MS SECONDS(40)

/* Corrects the witnesses' clocks, sorts the clues by time, and replaces the addresses of leaders with their names. */
void clues_prepare(struct history *history);
void clues_release(struct history *history);

/* Returns the index of the first clue at or after this time. */
size_t clues_find(const struct history *history, int64_t at);

/* Loops over the clues of a period, including its ends. */
#define CLUES_BETWEEN(clue_, history_, from_, to_)                                                                     \
	for (const struct clue *clue_ = (history_)->clues ? &(history_)->clues[clues_find(history_, from_)] : NULL;    \
	     (clue_) && (clue_) < (history_)->clues + (history_)->clue_count && (clue_)->at <= (to_); (clue_)++)

/* Quotes the clue, which may be NULL, as evidence for the incident. */
void clue_quote(const struct clue *clue, struct incident *incident);

/* Gives each witness of a file the node name that follows its start or its victory. The clues must be sorted. */
void authors_learn(struct history *history);

/* If one witness stands for several servers, sets is_mixed, and gives all witnesses the same name. */
void authors_check(struct history *history);

/* Sets clock_ms of each witness whose log shows the same events as the other logs, but at other times. */
void clocks_compare(struct history *history);

/* Adds an incident for each time that a member was away. */
void absences_find(struct history *history);

/* Adds the elections and the periods without a leader, and sets history->known. */
void outages_find(struct history *history);

/* Adds a loss of data for each new, empty cluster that followed an earlier one. */
void losses_find(struct history *history);

/* Returns whether an empty cluster that began at this time is the one that the loss reports. */
bool loss_explains(const struct incident *loss, int64_t at);

/* Combines the members that were away together into one incident. */
void absences_combine(struct history *history);

/* Adds the contents of history->saved. summary_time returns when it was saved, or 0. */
void summary_merge(struct history *history);
int64_t summary_time(const struct history *history);

/* Sets history->reigns, and adds the elections that only Raft's term shows. */
void reigns_find(struct history *history);

/* Links each incident to what preceded it, and each change to its harmless effects. The list must not change later. */
void incidents_relate(struct incidents *list);

#endif
