#include "consul/model/catalog/judge.h"

#include "util/cidr.h"

/* The clock of the server that created a token may have differed by this much from the clock of the current leader. */
#define CLOCK_MARGIN_S ((int64_t)60)

struct judge {
	struct catalog *catalog;
	const struct pod_index *index;
	const struct user_word *word;
	struct strv used; /* The names in word->names that have decided the verdict of a catalog entry. */
};

static bool is_in_range(const struct judge *judge, const char *address)
{
	return cidr_any_contains(&judge->word->ranges, address);
}

static const char *kubernetes_address(const struct catalog_node *node)
{
	return node->is_virtual ? node->address : node->host_ip;
}

/* ------------------------------------------------------------------------------------------ by address */

/*
 * Judges an entry by its address alone. The verdict is postponed while a starting pod may own the entry, because a pod
 * can run and register before its status shows its address.
 */
static enum entry_reason judge_address(const struct judge *judge, const char *address, bool was_pod_here)
{
	const struct pod_index *index = judge->index;

	if (strv_search(&index->addresses, address))
		return REASON_ADDRESS_IN_USE;
	if (strv_search(&index->nodes, address))
		return REASON_NODE_EXISTS;
	if (strv_search(&index->names, address))
		return REASON_POD_NAME;
	if (!index->has_all_pods)
		return REASON_NOT_LISTED;
	if (!was_pod_here && !is_in_range(judge, address))
		return REASON_ONLY_ADDRESS;
	if (index->is_filtered)
		return REASON_LIST_FILTERED;
	return index->starting ? REASON_POD_STARTS : REASON_ADDRESS_FREE;
}

static enum entry_reason judge_without_pod(const struct judge *judge, const struct catalog_entry *entry)
{
	const struct catalog_node *node = entry->node;
	enum entry_reason reason = judge_address(judge, entry->address, false);

	if (!node->has_live_agent)
		return reason;
	if (entry->is_probed || entry->has_heartbeat)
		return REASON_CHECK_PASSES;
	if (entry_reason(reason)->verdict != ENTRY_ALIVE && str_equal(entry->address, node->address))
		reason = REASON_AGENT_LIVES;
	if (entry->is_failing && (reason == REASON_ADDRESS_IN_USE || reason == REASON_AGENT_LIVES))
		return REASON_CHECK_FAILS;
	return reason;
}

/* ---------------------------------------------------------------------------------------------- by pod */

/*
 * Returns true if pod has the entry's pod name but is a different pod. Older releases of consul-k8s record no UID. In
 * that case the nodes are compared, because a pod never moves to another node.
 */
static bool is_other_pod(const struct catalog_entry *entry, const struct indexed_pod *pod)
{
	_cleanup_free_ char *node =
	    entry->node && entry->node->is_virtual ? catalog_kubernetes_name(entry->node) : NULL;

	if (entry->uid && pod->uid)
		return !str_equal(entry->uid, pod->uid);
	return node && pod->node && !str_equal(node, pod->node);
}

/*
 * Judges an entry by the pod to which it refers. The entry is judged dead only with proof that the pod ran in this
 * Kubernetes cluster. There is proof if the caller sets is_of_here, or if the index contains a pod with the entry's
 * UID. If the entry looks dead but there is no proof, the function returns the argument `doubt`.
 */
static enum entry_reason judge_pod(const struct judge *judge, const struct catalog_entry *entry, bool is_of_here,
                                   enum entry_reason doubt)
{
	const struct pod_index *index = judge->index;
	const struct indexed_pod *pod = pod_index_find(index, entry->namespace_name, entry->pod);
	const bool is_its_pod = pod && !is_other_pod(entry, pod);

	if (is_its_pod && !pod->has_ended)
		return REASON_POD_EXISTS;
	if (!index->has_all_pods && !strv_search(&index->namespaces, entry->namespace_name))
		return REASON_NOT_LISTED;
	if (!pod && !pod_index_is_gone(index, entry->namespace_name, entry->pod))
		return REASON_POD_UNCONFIRMED;
	if (!is_of_here && !(is_its_pod && entry->uid))
		return doubt;
	if (!pod)
		return REASON_POD_GONE;
	return is_its_pod ? REASON_POD_ENDED : REASON_POD_REPLACED;
}

/*
 * Returns true if the instance ID matches the pod name in the instance's metadata. The ID is more reliable than the
 * metadata, because a pod's annotations can overwrite the metadata but not the ID.
 */
static bool id_has_pod(const struct catalog_entry *entry)
{
	_cleanup_free_ char *id = xasprintf("%s-%s", entry->pod, entry->group);

	return str_equal(entry->id, id) || str_equal(entry->id, entry->pod);
}

static enum entry_reason judge_with_pod(const struct judge *judge, const struct catalog_entry *entry)
{
	const struct pod_index *index = judge->index;
	_cleanup_free_ char *node = catalog_kubernetes_name(entry->node);
	const bool is_on_our_node = pod_index_has_pair(&index->nodes, node, kubernetes_address(entry->node)) ||
	                            strv_search(&index->nodes, entry->synced_node);
	const bool is_address_used = strv_search(&index->addresses, entry->address);
	const enum entry_reason reason = judge_pod(
	    judge, entry, is_on_our_node || judge->word->is_only_cluster || is_in_range(judge, entry->address),
	    REASON_OTHER_CLUSTER);

	if (reason == REASON_POD_EXISTS)
		return reason;
	if (pod_index_has_pair(&index->addresses, entry->address, entry->pod))
		return REASON_ADDRESS_IN_USE;
	/*
	 * A passing check suggests that the instance is still alive, but only if no other pod has the instance's
	 * address. Otherwise, the other pod could be the one that responds to the check.
	 */
	if (entry->is_probed && entry->node->has_live_agent && !is_address_used)
		return REASON_CHECK_PASSES;
	if (reason == REASON_POD_UNCONFIRMED && !is_address_used)
		return reason;
	if (!id_has_pod(entry) && (!index->has_all_pods || index->is_filtered || is_address_used))
		return judge_without_pod(judge, entry);
	return reason;
}

/*
 * Returns true if the plugin knows whether the pod's Kubernetes node, as recorded by catalog sync, still exists. If no
 * node was recorded, returns true if all nodes were listed.
 *
 * For a NodePort Service, catalog sync registers the node's address. If the node is unknown, the instance's address
 * could therefore belong to the node instead of the pod.
 */
static bool knows_synced_node(const struct pod_index *index, const struct catalog_entry *entry)
{
	if (!entry->synced_node)
		return index->has_all_nodes;
	return strv_search(&index->nodes, entry->synced_node) || strv_search(&index->gone_nodes, entry->synced_node);
}

/*
 * Decides whether an instance that catalog sync registered still exists. `reason` is the earlier result, which is based
 * only on the instance's pod. The function must not be called if that result has the verdict ENTRY_ALIVE.
 *
 * A deleted pod is not enough to show that such an instance is dead. Catalog sync can register the address of a node, a
 * load balancer or an Ingress, and record one of the pods behind that address. The address keeps working after that pod
 * is deleted.
 */
static enum entry_reason judge_synced(const struct judge *judge, const struct catalog_entry *entry,
                                      enum entry_reason reason)
{
	const struct pod_index *index = judge->index;

	if (strv_search(&index->nodes, entry->address))
		return REASON_NODE_EXISTS;
	if (!entry->pod || !cidr_is_address(entry->address) || strv_search(&index->ingresses, entry->address))
		return REASON_NOT_POD_ADDRESS;
	if (entry_reason(reason)->verdict != ENTRY_DEAD || is_in_range(judge, entry->address))
		return reason;
	if (!index->has_all_ingresses || !knows_synced_node(index, entry) ||
	    !cidr_any_contains(&index->networks, entry->address))
		return REASON_SYNCED_ADDRESS;
	return reason;
}

/*
 * Returns true if the instance runs outside Kubernetes. Metadata does not reveal every such instance, because the
 * external monitor consul-esm can be configured to use other metadata keys. An active check on a node without an agent
 * also counts, because only an external monitor can run that check.
 */
static bool is_external(const struct catalog_entry *entry)
{
	return entry->is_external || (entry->is_probed && !entry->node->has_agent);
}

static enum entry_reason judge_instance(const struct judge *judge, const struct catalog_entry *entry)
{
	const enum entry_reason reason = entry->pod ? judge_with_pod(judge, entry) : judge_without_pod(judge, entry);

	if (entry_reason(reason)->verdict == ENTRY_ALIVE)
		return reason;
	if (is_external(entry))
		return REASON_EXTERNAL;
	return entry->is_synced ? judge_synced(judge, entry, reason) : reason;
}

/*
 * Judges a login token that records its pod's namespace but not the pod's name. A pod exists before it logs in, so the
 * token is dead if every pod in that namespace is newer than the token.
 *
 * The token's creation time comes from Consul's clock, and the pods' creation times come from the API server's clock.
 * Consul's clock may be behind, so the difference between the clocks (lag_s) is added to the token's time. lag_s never
 * underestimates that difference, because it also includes the time between reading the tokens and counting the pods.
 */
static enum entry_reason judge_nameless_token(const struct judge *judge, const struct catalog_entry *entry,
                                              bool is_of_here)
{
	const struct pod_index *index = judge->index;
	const int64_t oldest_at = pod_index_namespace(index, entry->namespace_name)->oldest_at;
	const int64_t lag_s = index->counted_at - judge->catalog->tokens_read_at;
	const int64_t created_at = entry->created_at + (lag_s > 0 ? lag_s : 0);

	if (!index->has_all_pods && !strv_search(&index->namespaces, entry->namespace_name))
		return REASON_NOT_LISTED;
	if (oldest_at <= created_at + CLOCK_MARGIN_S)
		return REASON_OLDER_POD;
	if (!strv_search(&index->counted, entry->namespace_name) || index->is_filtered)
		return REASON_PODS_UNCOUNTED;
	return is_of_here ? REASON_NO_OLDER_POD : REASON_OTHER_METHOD;
}

/* A global token may come from another datacenter's auth method of the same name, whose MaxTokenTTL is unknown. */
static enum entry_reason judge_podless_token(const struct judge *judge, const struct catalog_entry *entry)
{
	if (!entry->never_expires)
		return REASON_NAMES_NO_POD;
	if (!entry->is_shared && strv_contains(&judge->catalog->limited_methods, entry->group))
		return REASON_BEFORE_TTL;
	return REASON_NEVER_EXPIRES;
}

/*
 * Judges a login token. A global token may come from a login in another datacenter, which can have an auth method with
 * the same name as one in this datacenter. For such a token, the method's name does not prove that the pod ran in this
 * Kubernetes cluster.
 */
static enum entry_reason judge_token(const struct judge *judge, const struct catalog_entry *entry)
{
	const bool is_our_method =
	    judge->word->is_only_cluster || strv_contains(&judge->catalog->own_methods, entry->group);
	const bool is_of_here =
	    (is_our_method && !entry->is_shared) || strv_contains(&judge->word->methods, entry->group);

	if (entry->pod)
		return judge_pod(judge, entry, is_of_here, REASON_OTHER_METHOD);
	return entry->namespace_name ? judge_nameless_token(judge, entry, is_of_here)
	                             : judge_podless_token(judge, entry);
}

/* --------------------------------------------------------------------------------------------- by name */

/*
 * Returns true if name is the entry's ID and differs from its service name. An instance that was registered without an
 * ID gets its service name as the ID, and such an ID does not single out one instance.
 */
static bool has_id(const struct catalog_entry *entry, const char *name)
{
	return str_equal(entry->id, name) && !str_equal(entry->id, entry->group);
}

/*
 * Returns true if the plugin cannot tell whether the entry is alive, and options such as --dead can therefore declare
 * it dead. Returns false for an entry that clearly does not belong to a pod, such as an external service, because these
 * options never apply to such an entry.
 */
static bool is_undecided(const struct catalog_entry *entry)
{
	return entry_verdict(entry) == ENTRY_UNKNOWN && entry->reason != REASON_EXTERNAL &&
	       entry->reason != REASON_NOT_POD_ADDRESS;
}

/*
 * Returns true if `name`, which the user passed to --dead, selects the service instance. If the instance's pod is
 * missing from the pod list but the API server has not confirmed that the pod is gone, the pod might still be running.
 * For such an instance, this function accepts only the exact name NODE/ID.
 */
static bool names_instance(const struct catalog_entry *entry, const char *name)
{
	const struct catalog_node *node = entry->node;
	const char *rest = str_starts_with(name, node->name) ? name + strlen(node->name) : NULL;

	if (rest && *rest == '/' && str_equal(rest + 1, entry->id))
		return true;
	if (entry->reason == REASON_POD_UNCONFIRMED)
		return false;
	if (rest && !*rest && !node->has_live_agent)
		return true;
	return str_equal(name, entry->group) && entry->is_failing;
}

static bool names_other_kind(const struct catalog *catalog, const char *name)
{
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->kind != ENTRY_TOKEN &&
		    (str_equal(entry->id, name) || str_equal(entry->group, name) || str_equal(entry->node->name, name)))
			return true;
	return false;
}

/* Selects the tokens that predate the MaxTokenTTL of this auth method, unless the user may have meant something else.
 */
static void take_method(struct judge *judge, const char *name)
{
	if (names_other_kind(judge->catalog, name))
		return;
	ARRAY_FOR_EACH (entry, judge->catalog->entries, judge->catalog->count) {
		if (entry->reason != REASON_BEFORE_TTL || !str_equal(entry->group, name))
			continue;
		entry->reason = REASON_NAMED;
		strv_add_once(&judge->used, name);
	}
}

static void take_name(struct judge *judge, const char *name)
{
	size_t with_id = 0;

	ARRAY_FOR_EACH (entry, judge->catalog->entries, judge->catalog->count)
		with_id += entry->kind == ENTRY_INSTANCE && entry_verdict(entry) != ENTRY_ALIVE && has_id(entry, name);
	ARRAY_FOR_EACH (entry, judge->catalog->entries, judge->catalog->count) {
		const bool is_named = entry->kind == ENTRY_INSTANCE
		                          ? names_instance(entry, name) || (with_id == 1 && has_id(entry, name))
		                          : entry->kind == ENTRY_TOKEN && has_id(entry, name);

		if (!is_named || !is_undecided(entry))
			continue;
		entry->reason = REASON_NAMED;
		strv_add_once(&judge->used, name);
	}
	take_method(judge, name);
}

/* ------------------------------------------------------------------------------------- what follows from it */

/*
 * Returns whether a sidecar proxy is considered dead when the instance that it serves is dead. This is the case if the
 * proxy's own verdict is undecided (is_undecided). The exception is REASON_POD_UNCONFIRMED: the proxy's pod is missing
 * from the pod list, but the API server has not confirmed that the pod is gone.
 */
static bool follows_instance(const struct catalog_entry *proxy)
{
	return is_undecided(proxy) && proxy->reason != REASON_POD_UNCONFIRMED;
}

/*
 * Changes the verdict of a dead instance to "unknown" if its sidecar proxy may be alive. Removing the instance would
 * make the agent remove the sidecar too.
 */
static void spare_sidecar(const struct judge *judge, struct catalog_entry *entry)
{
	_cleanup_free_ char *id = xasprintf("%s-sidecar-proxy", entry->id);
	const struct catalog_entry *sidecar = catalog_instance(judge->catalog, entry->node, id);

	if (sidecar && entry_verdict(sidecar) != ENTRY_DEAD && !follows_instance(sidecar))
		entry->reason = REASON_PROXY_LIVES;
}

static void judge_proxy(const struct judge *judge, struct catalog_entry *entry)
{
	const struct catalog_entry *instance = catalog_instance(judge->catalog, entry->node, entry->destination);

	if (instance && entry_verdict(instance) == ENTRY_DEAD && follows_instance(entry))
		entry->reason = REASON_SERVICE_DEAD;
}

/*
 * Determines whether a failed client agent is gone for good, and returns the reason for that verdict. The node's
 * metadata shows whether the agent ran in a pod, but only the agents of HashiCorp's chart set that metadata.
 */
static enum entry_reason judge_agent(const struct judge *judge, const struct catalog_node *node)
{
	const bool was_pod = node->pod && node->host_ip;
	const enum entry_reason reason = judge_address(judge, node->address, was_pod && judge->word->is_only_cluster);

	/*
	 * Consul removes an agent by name. If a new pod with a different address now uses that name, the removal would
	 * affect the new pod's agent.
	 */
	if (strv_search(&judge->index->agents, node->name))
		return REASON_NAME_IN_USE;
	if (reason == REASON_ONLY_ADDRESS && was_pod)
		return REASON_OTHER_CLUSTER;
	return reason == REASON_ADDRESS_FREE ? REASON_NODE_GONE : reason;
}

/*
 * Judges whether a virtual node belonged to this Kubernetes cluster. It did if the user passed --only-cluster, or if
 * one of its instances has an address in --pod-cidr. Declaring an instance dead with --dead says nothing about its
 * node.
 */
static enum entry_reason judge_virtual(const struct judge *judge, const struct catalog_node *node)
{
	for (size_t i = 0; i < node->count; i++)
		if (is_in_range(judge, judge->catalog->entries[node->first + i].address))
			return REASON_NODE_GONE;
	return judge->word->is_only_cluster ? REASON_NODE_GONE : REASON_OTHER_NODE;
}

/*
 * Judges a virtual node or a failed agent. Consul removes a node together with all its instances, including any
 * instance that is being registered at that moment. The virtual node of an existing Kubernetes node is therefore kept,
 * even if it is empty.
 */
static enum entry_reason judge_node(struct judge *judge, const struct catalog_node *node)
{
	_cleanup_free_ char *name = catalog_kubernetes_name(node);
	enum entry_reason reason = node->is_virtual ? judge_virtual(judge, node) : judge_agent(judge, node);
	size_t instances[ENTRY_VERDICTS] = { 0 };

	for (size_t i = 0; i < node->count; i++)
		instances[entry_verdict(&judge->catalog->entries[node->first + i])]++;
	if (strv_search(&judge->index->nodes, name))
		return REASON_NODE_EXISTS;
	if (instances[ENTRY_ALIVE] > 0)
		return REASON_HAS_LIVING;
	if (entry_reason(reason)->verdict == ENTRY_ALIVE)
		return reason;
	if (err_is_set(&judge->catalog->hidden))
		return REASON_HIDDEN;
	if (strv_contains(&judge->word->names, node->name)) {
		if (instances[ENTRY_UNKNOWN] > 0)
			return REASON_HAS_UNKNOWN;
		strv_add_once(&judge->used, node->name);
		return REASON_NAMED;
	}
	if (!judge->index->has_all_nodes)
		return REASON_NODES_NOT_LISTED;
	if (!strv_search(&judge->index->gone_nodes, name))
		return REASON_NODE_UNCONFIRMED;
	return reason == REASON_NODE_GONE && instances[ENTRY_UNKNOWN] > 0 ? REASON_HAS_UNKNOWN : reason;
}

void catalog_judge(struct catalog *catalog, const struct pod_index *index, const struct user_word *word,
                   struct strv *unused)
{
	struct judge judge = { .catalog = catalog, .index = index, .word = word };

	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		if (entry->kind == ENTRY_INSTANCE)
			entry->reason = judge_instance(&judge, entry);
		else if (entry->kind == ENTRY_TOKEN)
			entry->reason = judge_token(&judge, entry);
	}
	for (size_t i = 0; i < word->names.count; i++)
		take_name(&judge, word->names.items[i]);
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		if (entry->kind == ENTRY_INSTANCE && entry->node->has_live_agent && entry_verdict(entry) == ENTRY_DEAD)
			spare_sidecar(&judge, entry);
	/* One pass is enough, because the entry of a node comes after the entries of its instances. */
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count) {
		if (entry->kind == ENTRY_INSTANCE)
			judge_proxy(&judge, entry);
		else if (entry->kind != ENTRY_TOKEN)
			entry->reason = judge_node(&judge, entry->node);
	}
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		entry->is_stray = (entry->reason == REASON_ONLY_ADDRESS || entry->reason == REASON_OTHER_CLUSTER) &&
		                  cidr_any_contains(&index->networks, entry->address);
	/* A pod that is named like its service usually has a Kubernetes Service with that name. */
	ARRAY_FOR_EACH (entry, catalog->entries, catalog->count)
		entry->has_pod_name = strv_search(&index->names, entry->address) &&
		                      (entry->is_failing || !str_equal(entry->address, entry->group));
	if (unused)
		strv_add_except(unused, &word->names, &judge.used);
	strv_release(&judge.used);
}

bool catalog_relies_on_list(const struct catalog_entry *entry)
{
	if (entry_verdict(entry) != ENTRY_DEAD || entry->reason == REASON_NAMED || entry->reason == REASON_SERVICE_DEAD)
		return false;
	if (entry->reason == REASON_NO_OLDER_POD)
		return true;
	return entry->kind == ENTRY_AGENT || (entry->kind == ENTRY_INSTANCE && (!entry->pod || !id_has_pod(entry)));
}

/*
 * An empty node with REASON_OTHER_NODE also counts as still dead. The addresses of a virtual node's instances can be
 * the only evidence that the node belonged to this Kubernetes cluster. After those dead instances have been removed,
 * the next read no longer has that evidence, and assigns REASON_OTHER_NODE to the node.
 */
bool catalog_is_still_dead(const struct catalog_entry *planned, const struct catalog_entry *now)
{
	if (planned->index != now->index)
		return false;
	return entry_verdict(now) == ENTRY_DEAD || (now->reason == REASON_OTHER_NODE && now->node->count == 0);
}
