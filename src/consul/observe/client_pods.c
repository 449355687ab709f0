#include "consul/observe/client_pods.h"

#include "consul/model/parse.h"
#include "logs.h"
#include "util/buf.h"
#include "util/json.h"

#define SAMPLE      ((size_t)3)
#define SAMPLE_DEEP ((size_t)15)
#define SUSPECTS    ((size_t)5) /* beyond the sample */
/* For each, the API server goes through all its pods. */
#define SEARCHES_MAX ((size_t)8)

/* alive: the sorted addresses of the alive members; none: they are not known. */
static bool is_suspect(const cJSON *pod, const struct strv *alive)
{
	JSON_FOR_EACH (status, json_at(pod, "status.containerStatuses"))
		if (!json_bool_at(status, "ready", false))
			return true;
	return alive->count > 0 && !strv_search(alive, json_string_at(pod, "status.podIP")) &&
	       !strv_search(alive, json_string_at(pod, "status.hostIP"));
}

static bool is_client_agent(const cJSON *pod, const struct cluster_state *state)
{
	const char *name = json_string_at(pod, "metadata.name");

	return name && json_string_at(pod, "status.podIP") && !json_at(pod, "metadata.deletionTimestamp") &&
	       pod_runs_client_agent(pod) && !cluster_state_server_by_name(state, name);
}

void client_pods_choose_agents(const cJSON *pods, bool is_deep, struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);
	struct client_pods *chosen = &state->diagnostics.client_pods;
	const size_t sample = is_deep ? SAMPLE_DEEP : SAMPLE;
	_cleanup_strv_ struct strv alive = STRV_INIT;
	size_t left_out = 0;

	for (size_t i = 0; leader && i < leader->view.member_count; i++)
		if (leader->view.members[i].status == MEMBER_ALIVE)
			strv_add(&alive, leader->view.members[i].address);
	strv_sort(&alive);
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		if (!is_client_agent(pod, state))
			continue;
		if (chosen->count < sample || (chosen->count < sample + SUSPECTS && is_suspect(pod, &alive)))
			client_pods_add(chosen, pod);
		else if (!client_pods_at(chosen, json_string_at(pod, "status.podIP")))
			left_out++;
	}
	chosen->unread_agents = left_out;
}

/* namespace_name: NULL for all. resourceVersion=0 lets the API server answer from its cache. */
static char *search_path(const char *namespace_name, const char *address)
{
	_cleanup_buf_ struct buf query = BUF_TEXT;

	buf_addf(&query, "resourceVersion=0&fieldSelector=status.podIP%%3D");
	buf_add_url(&query, address);
	return kube_list_path(KUBE_PODS, namespace_name, buf_text(&query));
}

static int search(struct kube_batch *batch, const char *namespace_name, const struct strv *addresses,
                  struct client_pods *pods, struct err *err)
{
	for (size_t i = 0; i < addresses->count; i++)
		kube_batch_get(batch, search_path(namespace_name, addresses->items[i]));
	if (kube_batch_wait(batch, err) < 0)
		return -1;
	for (size_t i = 0; i < addresses->count; i++) {
		struct kube_call *call = batch->calls[i];

		JSON_FOR_EACH (pod, json_get(call->json, "items"))
			client_pods_add(pods, pod);
		if (!namespace_name && json_get(call->json, "items"))
			strv_add(&pods->searched, addresses->items[i]);
		if (!err_is_set(&pods->err))
			err_move(&pods->err, &call->err);
	}
	kube_batch_release(batch);
	return 0;
}

int client_pods_search(struct kube_client *client, const struct strv *addresses, struct cluster_state *state,
                       int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_strv_ struct strv wanted = STRV_INIT;
	struct client_pods *pods = &state->diagnostics.client_pods;

	for (size_t i = 0; i < addresses->count && wanted.count < SEARCHES_MAX; i++)
		if (parse_is_ip(addresses->items[i]) && !client_pods_at(pods, addresses->items[i]))
			strv_add_once(&wanted, addresses->items[i]);
	if (search(&batch, NULL, &wanted, pods, err) < 0)
		return -1;
	if (pods->err.kind == ERR_FORBIDDEN && search(&batch, state->namespace_name, &wanted, pods, err) < 0)
		return -1;
	agent_logs_request(&batch, state);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	agent_logs_take(&batch, state);
	return 0;
}
