/*
 * consul/plan/volumes.h - which claims have to change, so that the servers' volumes get a size and a class. Pure.
 *
 * Volumes only grow: a claim that is larger than wanted stays, and no volume is replaced by a smaller one.
 */
#ifndef CONSUL_PLAN_VOLUMES_H
#define CONSUL_PLAN_VOLUMES_H

#include <stdbool.h>

#include "consul/model/cluster_state.h"
#include "consul/startcheck/storage.h"
#include "util/err.h"
#include "util/str.h"

/* Names of claims. */
struct volumes_plan {
	struct strv expanded; /* they are too small: their request is raised */
	struct strv growing;  /* their request is large enough, and their volume is not yet */
	struct strv replaced; /* their servers get new ones */
	struct strv unused;   /* they differ too, but their servers were scaled away: they stay */
	struct strv sealed;   /* no claims: servers that must restart when they have room, if their logs were read */
	bool template_changes;
	bool has_former_id;   /* raft has a peer that is no server's, as after a run that ended in its last step */
	bool has_registrations; /* such a run has not given a server its services and checks back */
};

#define VOLUMES_PLAN_INIT { 0 }

/*
 * wanted always has a size; its class is NULL if claims keep theirs. template: the present one. All claims that are too
 * small are in expanded: the caller moves those that cannot expand (volumes_plan_replace). ERR_REFUSED: a volume would shrink,
 * or the claims may not be listed. ERR_UNAVAILABLE: listing them has failed. The caller releases ret_plan in either case.
 */
int volumes_plan(const struct cluster_state *state, const struct volume_spec *template, const struct volume_spec *wanted,
		 struct volumes_plan *ret_plan, struct err *err) __attribute__((warn_unused_result));

/* Moves the claim at this index from expanded to replaced. */
void volumes_plan_replace(struct volumes_plan *plan, size_t index);

/* Adds the UIDs of the replaced PVCs, for goal.old_claims. */
void volumes_plan_uids(const struct volumes_plan *plan, const struct cluster_state *state, struct strv *uids);

/* The first claim that is not as wanted; NULL: all are. */
const char *volumes_plan_claim(const struct volumes_plan *plan);

bool volumes_plan_is_empty(const struct volumes_plan *plan);

/* Whether the claim template has to change. */
bool volumes_differ(const struct volume_spec *template, const struct volume_spec *wanted);

/* Whether the claim's volume is smaller than its request. */
bool volumes_is_growing(const struct kube_claim *claim);

void volumes_plan_release(struct volumes_plan *plan);

#endif
