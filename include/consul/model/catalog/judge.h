/*
 * consul/model/catalog/judge.h - decides whether each entry of consul/model/catalog/catalog.h is dead, alive or
 * unknown, and why. Pure.
 *
 * A live entry must never be judged dead. This leads to three rules:
 *
 * - The pods must be read after the catalog, because a pod exists before its entries do.
 * - A pod or node that is missing from a list is considered deleted only if the API server has confirmed
 *   that, because a proxy may filter lists.
 * - A missing pod makes an entry dead only if there is evidence that the pod was in this Kubernetes
 *   cluster, because an entry does not identify its Kubernetes cluster.
 */
#ifndef CONSUL_MODEL_CATALOG_JUDGE_H
#define CONSUL_MODEL_CATALOG_JUDGE_H

#include "consul/model/catalog/catalog.h"
#include "consul/model/catalog/pod_index.h"

/*
 * This struct holds facts that only the user knows and has specified on the command line. These facts can decide
 * whether a catalog entry is dead when the plugin cannot determine that itself. They never affect an entry that is
 * alive, or an entry that does not belong to a pod.
 */
struct user_word {
	bool is_only_cluster; /* no other Kubernetes cluster uses this datacenter */
	struct strv ranges;   /* The address ranges that only pods of this cluster use. */
	struct strv methods;  /* The auth methods that only pods of this cluster use. */

	/*
	 * These are the entries that the user declares dead. Each name is one of the following:
	 * - an instance, as NODE/ID, or as an ID that exists on only one node
	 * - a node without a live agent, which includes its instances
	 * - a service, which stands for its failing instances
	 * - the accessor ID of a token
	 * - an auth method, which stands for its tokens with REASON_BEFORE_TTL
	 */
	struct strv names;
};

/*
 * Sets the reason of each entry. The reason determines the entry's verdict. word->names holds the arguments of --dead.
 * If such a name causes no entry to be judged dead, the name is added to `unused`. `unused` may be NULL.
 */
void catalog_judge(struct catalog *catalog, const struct pod_index *index, const struct user_word *word, struct strv *unused);

/*
 * Returns whether the entry was judged dead only because a pod is absent from the list of pods, so that an incomplete
 * list could make the verdict wrong.
 *
 * This happens if the entry's pod cannot be looked up by name. In that case, an agent or a service instance is judged
 * dead if no listed pod has its address, and a token is judged dead if every listed pod in its namespace is newer than
 * the token.
 */
bool catalog_relies_on_list(const struct catalog_entry *entry);

/*
 * Returns true if an entry that the user agreed to remove (planned) is unchanged and still dead in a later read (now).
 */
bool catalog_is_still_dead(const struct catalog_entry *planned, const struct catalog_entry *now);

#endif
