#include "senders.h"

#include "kube/rest/batch.h"
#include "util/buf.h"
#include "util/json.h"

enum { LOOKUPS_MAX = 100 };

static char *pods_at(const char *namespace_name, const char *address)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	/* With resourceVersion=0, the API server searches its cache instead of reading all pods from etcd. */
	buf_adds(&query, "resourceVersion=0&fieldSelector=status.phase%3DRunning%2Cstatus.podIP%3D");
	buf_add_url(&query, address);
	return kube_list_path(KUBE_PODS, namespace_name, buf_text(&query));
}

/*
 * Sets the sender's workload if exactly one pod has the sender's address, unless that pod uses hostNetwork. Such a pod
 * shares its address with everything else on its node.
 */
static void take_pods(const cJSON *list, struct sender *sender)
{
	const cJSON *pods = json_get(list, "items"), *pod = json_first(pods);
	const char *name = json_string_at(pod, "metadata.name");
	_cleanup_free_ char *owner = NULL;
	enum kube_workload kind;

	if (!name || pod->next || json_bool_at(pod, "spec.hostNetwork", false))
		return;
	owner = kube_pod_workload(pod, &kind);
	sender->workload = owner ? xasprintf("%s/%s", kube_workload_word(kind), owner) : xasprintf("pod/%s", name);
	sender->namespace_name = xstrdup_null(json_string_at(pod, "metadata.namespace"));
}

static bool needs_lookup(const struct sender *sender)
{
	return sender->address && !sender->workload && !str_equal(sender->address, "127.0.0.1") &&
	       !str_equal(sender->address, "::1");
}

/*
 * Looks up the pods that have the senders' addresses, in one namespace, or in all if `namespace_name` is NULL. Sets
 * `failure` if a request fails.
 */
static int look_up(const struct consul_cluster *cluster, const char *namespace_name, struct sender_list *senders,
                   struct err *failure, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_VERDICT));
	struct kube_call *calls[LOOKUPS_MAX] = { 0 };

	for (size_t i = 0; i < senders->count && i < LOOKUPS_MAX; i++)
		if (needs_lookup(&senders->items[i]))
			calls[i] = kube_batch_get(&batch, pods_at(namespace_name, senders->items[i].address));
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	for (size_t i = 0; i < LOOKUPS_MAX; i++) {
		if (!calls[i])
			continue;
		take_pods(calls[i]->json, &senders->items[i]);
		if (!err_is_set(failure))
			err_move(failure, &calls[i]->err);
	}
	return 0;
}

static int identify(const struct consul_cluster *cluster, struct sender_list *senders, struct err *failure,
                    struct err *err)
{
	if (!err_is_set(failure) && look_up(cluster, NULL, senders, failure, err) < 0)
		return -1;
	if (err_is_set(failure) && look_up(cluster, cluster->namespace_name, senders, failure, err) < 0)
		return -1;
	sender_list_rank(senders);
	return 0;
}

int senders_identify(const struct consul_cluster *cluster, struct writes *writes, struct gaps *gaps, struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (identify(cluster, &writes->senders, &failure, err) < 0 ||
	    identify(cluster, &writes->reads.senders, &failure, err) < 0)
		return -1;
	gaps_add(gaps, GAP_USAGE, "which pods in other namespaces sent the requests", &failure,
	         "permission denied (list pods in all namespaces)");
	return 0;
}
