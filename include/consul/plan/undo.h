/*
 * consul/plan/undo.h - decides how the data is saved before a step that cannot be reversed. Pure.
 *
 * Such a step is a restore that replaces data, or a change to another minor version of Consul. The diagnosis behind it can
 * be wrong, so the step runs only after its undo copy was saved, or if the user has passed --no-undo.
 */
#ifndef CONSUL_PLAN_UNDO_H
#define CONSUL_PLAN_UNDO_H

#include "consul/model/journal/stored.h"
#include "util/err.h"

struct undo_options {
	const char *file; /* --snapshot, or NULL. Borrowed. */
	bool is_waived;   /* --no-undo */
};

/* The PVC or remote of a snapshot schedule is present, absent or unread. The struct owns its members. */
struct undo_storage {
	bool exists;
	struct err unread; /* The request that failed, if it is unknown whether the storage exists. */
	struct stored_list surplus; /* The copies that may make room for a new one (consul/plan/undo_surplus.h). */
};

void undo_storage_release(struct undo_storage *storage);

enum undo_way {
	UNDO_NEEDLESS,
	UNDO_STORAGE, /* The copy is saved beside the scheduled snapshots. */
	UNDO_FILE,    /* The user's file is saved, even if the step could be reversed. */
	UNDO_WAIVED,
	UNDO_IMPOSSIBLE, /* The step must be refused with undo_refuse. */
};

/* Returns whether undo_decide can depend on the storage. */
static inline bool undo_uses_storage(const struct undo_options *options)
{
	return !options->file && !options->is_waived;
}

enum undo_way undo_decide(const struct undo_options *options, const struct undo_storage *storage, bool is_irreversible);

/*
 * These functions fail with ERR_REFUSED. `step` is a noun, such as "the restore". The cause of the error tells
 * cmd/common/snapshot_first.h which options to offer.
 */
int undo_refuse(const struct undo_storage *storage, const char *step, struct err *err);
int undo_refuse_without_leader(const char *step, struct err *err);

#endif
