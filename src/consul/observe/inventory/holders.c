/*
 * This file implements step 2 of consul/observe/inventory/inventory.h. It finds the objects and workloads that hold the
 * CA or a token, in all namespaces.
 */
#include "consul/observe/inventory/inventory.h"

#include "consul/agent/query_transport.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/inventory/collect.h"
#include "consul/model/owners/injector.h"
#include "kube/rest/batch.h"
#include "kube/rest/pages.h"
#include "util/json.h"

struct holders_run {
	struct kube_client *client;
	int64_t deadline_ms;
	struct collector *collector;
};

/* --------------------------------------------------------------------------------------------- Secrets */

int inventory_list_secrets(struct kube_client *client, const struct cluster_state *state, int64_t deadline_ms,
                           cJSON **ret_secrets, struct err *ret_gap, struct err *err)
{
	_cleanup_free_ char *selector = client_secret_selector(state->namespace_name, state->set.name);
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct kube_call *list = kube_batch_get(&batch, kube_selector_path(KUBE_SECRETS, NULL, selector));

	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_move(ret_gap, &list->err) < 0 && !err_is_transient(ret_gap)) {
		list = kube_batch_get(&batch, kube_selector_path(KUBE_SECRETS, state->namespace_name, selector));
		if (kube_batch_wait(&batch, err) < 0)
			return -1;
		if (err_is_transient(&list->err)) {
			err_release(ret_gap);
			err_move(ret_gap, &list->err);
		}
	}
	*ret_secrets = cJSON_CreateArray();
	JSON_FOR_EACH (secret, json_get(list->json, "items"))
		if (client_secret_is_well_formed(secret))
			cJSON_AddItemToArray(*ret_secrets, cJSON_Duplicate(secret, true));
	return 0;
}

static int read_secrets(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	struct inventory *inventory = &state->inventory;
	_cleanup_free_ char *selector = client_secret_selector(state->namespace_name, state->set.name);
	_cleanup_err_ struct err reason = ERR_INIT;
	struct gap *gap;

	if (inventory_list_secrets(client, state, deadline_ms, &inventory->secrets, &reason, err) < 0)
		return -1;
	gap = inventory_add_gap(inventory, "the Secrets of applications in other namespaces", &reason);
	if (gap)
		gap->command =
		    printed_text(cluster_state_target(state), "kubectl get secrets -A -l %s {admin}", selector);
	return 0;
}

/* ------------------------------------------------------------------------------------------------ pods */

static int collect_page(void *context, const cJSON *page, struct err *err)
{
	(void)err;
	collect_pods(context, page);
	return 0;
}

static int read_pods(const struct holders_run *run, const char *namespace_name, const char *selector,
                     const char *subject, struct err *err)
{
	_cleanup_free_ char *path = kube_selector_path(KUBE_PODS, namespace_name, selector);
	_cleanup_err_ struct err failure = ERR_INIT;

	if (kube_read_pages(run->client, path, run->deadline_ms, collect_page, run->collector, &failure) == 0)
		return 0;
	if (failure.kind == ERR_INTERRUPTED)
		return err_move(err, &failure);
	inventory_add_gap(&run->collector->state->inventory, subject, &failure);
	return 0;
}

static int read_mesh_pods(const struct holders_run *run, struct err *err)
{
	struct inventory *inventory = &run->collector->state->inventory;
	const size_t gaps = inventory->gaps.count;

	if (read_pods(run, NULL, INJECTOR_MESH_PODS, "mesh pods", err) < 0)
		return -1;
	inventory->misses_mesh_pods = inventory->gaps.count > gaps;
	return read_pods(run, NULL, INJECTOR_GATEWAY_PODS, "API gateways", err);
}

static int read_namespaces(const struct holders_run *run, struct err *err)
{
	const struct known_sources *known = &run->collector->known;
	_cleanup_strv_ struct strv namespaces = STRV_INIT;

	ARRAY_FOR_EACH (source, known->items, known->count)
		strv_add_once(&namespaces, source->namespace_name);
	JSON_FOR_EACH (secret, run->collector->state->inventory.secrets)
		strv_add_once(&namespaces, json_string_at(secret, "metadata.namespace"));
	ARRAY_FOR_EACH (name, namespaces.items, namespaces.count) {
		_cleanup_free_ char *subject = xasprintf("the pods in namespace %s", *name);

		if (read_pods(run, *name, NULL, subject, err) < 0)
			return -1;
	}
	return 0;
}

/* Reading pods can add workloads and reallocate the array, so the loop uses an index. */
static int read_pods_of_controllers(const struct holders_run *run, struct err *err)
{
	const struct inventory *inventory = &run->collector->state->inventory;

	for (size_t i = 0; i < inventory->count; i++) {
		const struct inventory_workload *workload = &inventory->workloads[i];
		_cleanup_free_ char *subject = NULL;

		if (workload->pods_known || str_is_empty(workload->selector))
			continue;
		subject = xasprintf("the pods in namespace %s", workload->namespace_name);
		if (read_pods(run, workload->namespace_name, workload->selector, subject, err) < 0)
			return -1;
	}
	return 0;
}

int inventory_read_agent_pods(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms,
                              struct err *err)
{
	_cleanup_collector_ struct collector collector = { 0 };

	collector_init(&collector, state);
	for (size_t i = 0; i < state->inventory.count; i++) {
		const struct inventory_workload *workload = &state->inventory.workloads[i];
		_cleanup_free_ char *path = NULL;

		if (workload->component != COMPONENT_AGENT || str_is_empty(workload->selector) ||
		    (workload->pods_known && !gaps_have(&state->gaps, GAP_KEY_ALL_PODS)))
			continue;
		path = kube_selector_path(KUBE_PODS, workload->namespace_name, workload->selector);
		if (kube_read_pages(client, path, deadline_ms, collect_page, &collector, err) < 0)
			return err_wrap(err, "cannot list the pods of the client agents");
		state->inventory.workloads[i].pods_known = true;
	}
	return 0;
}

/* ---------------------------------------------------------------------------------------------- the step */

static bool has_no_credentials(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	return leader && leader->view.self.acls_enabled == 0 && !leader->view.certificate.known &&
	       leader->agent.https_port == 0;
}

static bool has_no_mesh(const struct cluster_state *state)
{
	const struct server *leader = cluster_state_claimed_leader(state);

	return leader && leader->view.via == VIA_TUNNEL && !query_has_mesh(&leader->view) &&
	       !inventory_first(&state->inventory, COMPONENT_INJECTOR);
}

int inventory_read_holders(struct kube_client *client, struct cluster_state *state, bool even_if_plain,
                           int64_t deadline_ms, struct err *err)
{
	_cleanup_collector_ struct collector collector = { 0 };
	const struct holders_run run = { .client = client, .deadline_ms = deadline_ms, .collector = &collector };
	const bool has_credentials = even_if_plain || !has_no_credentials(state);

	if (state->inventory.has_holders)
		return 0;
	state->inventory.has_holders = true;
	if (has_credentials && read_secrets(client, state, deadline_ms, err) < 0)
		return -1;
	collector_init(&collector, state);
	if (!has_no_mesh(state) && read_mesh_pods(&run, err) < 0)
		return -1;
	if (has_credentials && read_namespaces(&run, err) < 0)
		return -1;
	if (read_pods_of_controllers(&run, err) < 0)
		return -1;
	return inventory_read_machines(client, state, deadline_ms, err);
}
