/*
 * consul/plan/volumes.h - determines which PVCs must change so that the servers' volumes have the requested size and
 * StorageClass. Pure.
 *
 * Volumes only grow. A PVC that is larger than requested is kept, and no volume is replaced by a smaller volume.
 */
#ifndef CONSUL_PLAN_VOLUMES_H
#define CONSUL_PLAN_VOLUMES_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"
#include "consul/model/volume_spec.h"
#include "util/err.h"
#include "util/str.h"

/* Unless noted otherwise, the lists in this struct contain names of PVCs. */
struct volumes_plan {
	struct strv expanded; /* PVCs that are too small, and whose storage request will be raised */
	struct strv growing;  /* PVCs whose request is large enough, but whose volume has not grown yet */
	struct strv replaced; /* PVCs that will be replaced by new PVCs */
	/* PVCs that do not match the request, but are skipped because their servers were removed */
	struct strv unused;
	/*
	 * The names of the servers (not PVCs) whose write-ahead log has failed. Such a server stores nothing until it
	 * restarts with free space. These servers are detected only if their container logs were read.
	 */
	struct strv sealed;
	bool template_changes;
	/*
	 * True if Raft still lists a peer that has no server, for example because a volume replacement was interrupted
	 * in its last step. This is checked only if the plan is otherwise empty: the PVC template and the PVCs need no
	 * change, and `sealed` is empty.
	 */
	bool has_former_id;
	bool has_registrations; /* After an interrupted volume replacement, services and checks must be restored. */
};

#define VOLUMES_PLAN_INIT { 0 }

/*
 * Compares the PVCs with `wanted`, which must have a size. wanted->class is NULL if the PVCs keep their StorageClass.
 * `template` is the current PVC template.
 *
 * A PVC is added to `replaced` if its StorageClass changes. A PVC that is too small is also added to `replaced` if it
 * is being deleted or has no volume, and to `expanded` otherwise. If a PVC in `expanded` turns out not to be
 * expandable, the caller moves it with volumes_plan_replace.
 *
 * Fails with ERR_REFUSED if a volume would shrink, or if the template changes and the user has no permission to list
 * PVCs. Fails with ERR_UNAVAILABLE if listing failed for another reason. The caller releases ret_plan even after a
 * failure.
 */
int volumes_plan(const struct cluster_state *state, const struct volume_spec *template, const struct volume_spec *wanted,
		 struct volumes_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/* Moves the PVC at this index from `expanded` to `replaced`. */
void volumes_plan_replace(struct volumes_plan *plan, size_t index);

/* Adds the UIDs of the PVCs that the plan replaces to `uids`. The caller uses this list as goal.old_claims. */
void volumes_plan_uids(const struct volumes_plan *plan, const struct cluster_state *state, struct strv *uids);

/* Returns the name of the first PVC that does not match the request yet, or NULL if all PVCs match. */
const char *volumes_plan_claim(const struct volumes_plan *plan);

bool volumes_plan_is_empty(const struct volumes_plan *plan);

/* Returns true if the PVC template must change. */
bool volumes_differ(const struct volume_spec *template, const struct volume_spec *wanted);

/* Returns true if the PVC's volume is smaller than its storage request. */
bool volumes_is_growing(const struct kube_claim *claim);

void volumes_plan_release(struct volumes_plan *plan);

#endif
