/*
 * consul/model/catalog/judge.h - whether each entry of consul/model/catalog/catalog.h is dead, alive or not known, and why. Pure.
 *
 * No living entry may ever be called dead. The pods must have been read after the catalog: a pod exists before its entries do.
 * A proxy may filter lists, so a pod or node that is not listed is gone only if the API server has confirmed that.
 * Nothing in an entry names its Kubernetes cluster, so a missing pod counts only with a sign that it was in this one.
 */
#ifndef CONSUL_MODEL_CATALOG_JUDGE_H
#define CONSUL_MODEL_CATALOG_JUDGE_H

#include "consul/model/catalog/catalog.h"
#include "consul/model/catalog/pod_index.h"

/* What only the user knows. It decides entries that are not known, and never one that is alive or is not a pod. */
struct user_word {
	bool is_only_cluster; /* no other Kubernetes cluster uses this datacenter */
	struct strv ranges;   /* only pods of this cluster have these addresses */
	struct strv methods;  /* only pods of this cluster log in with these */

	/*
	 * These are dead: an instance as NODE/ID, or by an id that is on one node only; a node without a live agent, with its
	 * instances; the failing instances of a service; a token, by its accessor.
	 */
	struct strv names;
};

/* Sets each entry's reason. Adds to unused, which may be NULL, the names that have decided nothing. */
void catalog_judge(struct catalog *catalog, const struct pod_index *index, const struct user_word *word, struct strv *unused);

/*
 * Returns whether a dead entry depends on the list of pods being complete: the entry has no reliable pod name, so the only
 * evidence is that no listed pod has its address, or is old enough to hold it.
 */
bool catalog_relies_on_list(const struct catalog_entry *entry);

/* Whether an entry that the user has agreed to remove is, by a later read, unchanged and still dead. */
bool catalog_is_still_dead(const struct catalog_entry *planned, const struct catalog_entry *now);

#endif
