/*
 * consul/plan/undo_surplus.h - decides which undo copies (consul/plan/undo.h) are removed. Pure.
 *
 * No file name proves that a copy is redundant, so a run removes only copies that its plan has named. A plan cannot list
 * the storage, because that needs a pod. Instead, each run that has stored a copy selects the surplus for the next run,
 * and records it in the journal. If that record is lost, the next run removes nothing, and the run after it catches up.
 * Only a restore removes copies, because a removal needs a confirmation, which a script that runs `deploy` may not give.
 *
 * Copies without changes are selected first, and then the oldest ones. In both groups, some copies come last, so that
 * repeated restores do not displace them: the newest copy with changes, and the copy with the most changes in the last
 * sequence of runs. A change is a record that was written after the previous restore (snapshot_info.changes).
 */
#ifndef CONSUL_PLAN_UNDO_SURPLUS_H
#define CONSUL_PLAN_UNDO_SURPLUS_H

#include "consul/model/cluster_state.h"
#include "consul/model/journal/stored.h"
#include "consul/plan/promise.h"

/*
 * A location keeps this many undo copies of one schedule. In addition, it keeps the last copy from each Consul version
 * that was replaced, because that version may be unable to read any later copy.
 */
enum { UNDO_COPIES_MAX = 5 };

/* Selects the copies of one schedule in one location. The pointers are borrowed. */
struct undo_location {
	const struct stored_list *list;
	bool is_remote;
	const char *series; /* NULL if copies of any series belong to the schedule. */
};

/* Returns the Raft index after which a record is a change. Returns 0 if the journal has no restore into this data. */
uint64_t undo_unchanged_index(const struct cluster_state *state);

/* Returns the copies that must make room for one more, as a listing for stored_list_add. The caller frees the string. */
char *undo_select_surplus(const struct undo_location *location) __attribute__((warn_unused_result));

/*
 * Adds a RISK_DELETES for each copy in `surplus`. It spares the file `source`, which is being restored, and the copies that
 * undo an unfinished restore. Both may be NULL.
 */
void undo_promise_removals(const struct stored_list *surplus, const char *source,
                           const struct journal_restore *unfinished, struct promises *ret);

/* Adds the names of the copies that `approved` has named, as far as the location exceeds the limit. */
void undo_list_removals(const struct undo_location *location, const struct promises *approved, struct strv *ret_names);

#endif
