#include "consul/startcheck/facts.h"

#include "consul/observe/pod_references.h"
#include "util/json.h"

static const enum kube_resource resources[START_FACTS] = {
	[START_PODS] = KUBE_PODS,   [START_CLAIMS] = KUBE_CLAIMS,           [START_QUOTAS] = KUBE_QUOTAS,
	[START_NODES] = KUBE_NODES, [START_CLASSES] = KUBE_STORAGE_CLASSES, [START_VOLUMES] = KUBE_VOLUMES,
};

void start_facts_request(struct start_facts *facts, enum start_fact fact, int limit)
{
	_cleanup_free_ char *query = limit > 0 ? xasprintf("limit=%d", limit) : NULL;

	facts->calls[fact] =
	    kube_batch_get(facts->batch, kube_list_path(resources[fact], facts->namespace_name, query));
}

struct start_list start_facts_list(const struct start_facts *facts, enum start_fact fact)
{
	static char words[] = "the answer is not a list";
	static const struct err no_list = { .kind = ERR_PROTOCOL, .message = words };
	const struct kube_call *call = facts->calls[fact];
	const cJSON *items = json_get(call->json, "items");

	if (err_is_set(&call->err) || !cJSON_IsArray(items))
		return (struct start_list){ .err = err_is_set(&call->err) ? &call->err : &no_list };
	return (struct start_list){ .items = items,
		                    .is_cut = !str_is_empty(json_string_at(call->json, "metadata.continue")) };
}

const cJSON *start_facts_require(const struct start_facts *facts, enum start_fact fact, struct start_blockers *blockers)
{
	struct start_list list = start_facts_list(facts, fact);
	const char *plural = kube_resource_type(resources[fact])->plural;
	_cleanup_free_ char *right = xasprintf("list %s", plural);

	if (list.err)
		pod_references_note_unchecked(blockers, right, list.err);
	if (list.is_cut)
		strv_addf(&blockers->failed, "there are more than %d %s", cJSON_GetArraySize(list.items), plural);
	return list.is_cut ? NULL : list.items;
}
