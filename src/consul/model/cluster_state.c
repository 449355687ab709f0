/* See include/consul/model/cluster_state.h. */
#include "consul/model/cluster_state.h"

#include <stdlib.h>
#include <string.h>

#include "util/mem.h"
#include "util/str.h"

struct where snapshot_where(const struct snapshot *snapshot)
{
	return (struct where){ snapshot->reach, snapshot->namespace_name, snapshot->set.name };
}

const struct server *snapshot_server_by_name(const struct snapshot *snapshot, const char *pod_name)
{
	for (size_t i = 0; pod_name && i < snapshot->server_count; i++)
		if (str_equal(snapshot->servers[i].name, pod_name))
			return &snapshot->servers[i];
	return NULL;
}

/* Only pods of StatefulSets have an ordinal; other names may end in digits by chance. */
static int64_t ordinal_in(const struct kube_statefulset *set, const char *pod_name)
{
	return set->name && set->workload == KUBE_STATEFULSET ? kube_ordinal(set->name, pod_name) : -1;
}

const struct kube_statefulset *snapshot_set_of(const struct snapshot *snapshot, const struct server *server)
{
	return server->other ? server->other : &snapshot->set;
}

const struct kube_statefulset *snapshot_set_of_name(const struct snapshot *snapshot, const char *pod_name)
{
	if (ordinal_in(&snapshot->set, pod_name) >= 0)
		return &snapshot->set;
	for (size_t i = 0; i < snapshot->other_count; i++)
		if (ordinal_in(&snapshot->others[i], pod_name) >= 0)
			return &snapshot->others[i];
	return NULL;
}

int64_t snapshot_size_with(const struct snapshot *snapshot, int64_t replicas)
{
	for (size_t i = 0; i < snapshot->other_count; i++)
		replicas += snapshot->others[i].replicas;
	return replicas;
}

int64_t snapshot_size(const struct snapshot *snapshot)
{
	return snapshot_size_with(snapshot, snapshot->set.replicas);
}

/* The SET-N in a claim's name TEMPLATE-SET-N; NULL: it does not belong to this StatefulSet. */
static const char *claim_pod(const struct kube_statefulset *set, const char *claim_name)
{
	const struct strv *templates = &set->claim_templates;

	for (size_t i = 0; i < templates->count; i++) {
		size_t length = strlen(templates->items[i]);

		if (str_starts_with(claim_name, templates->items[i]) && claim_name[length] == '-' &&
		    kube_ordinal(set->name, claim_name + length + 1) >= 0)
			return claim_name + length + 1;
	}
	return NULL;
}

int64_t snapshot_claim_ordinal(const struct snapshot *snapshot, const char *claim_name)
{
	const char *pod = claim_pod(&snapshot->set, claim_name);

	return pod ? kube_ordinal(snapshot->set.name, pod) : -1;
}

const char *snapshot_claim_pod(const struct snapshot *snapshot, const char *claim_name)
{
	const char *pod = claim_pod(&snapshot->set, claim_name);

	for (size_t i = 0; !pod && i < snapshot->other_count; i++)
		pod = claim_pod(&snapshot->others[i], claim_name);
	return pod;
}

static bool has_replica(const struct kube_statefulset *set, int64_t ordinal, int64_t replicas)
{
	return ordinal >= set->ordinal_start && ordinal - set->ordinal_start < replicas;
}

void snapshot_asleep(const struct snapshot *snapshot, struct strv *ret_pods)
{
	for (size_t i = 0; i < snapshot->claim_count; i++) {
		const char *pod = snapshot_claim_pod(snapshot, snapshot->claims[i].name);
		const struct kube_statefulset *set = pod ? snapshot_set_of_name(snapshot, pod) : NULL;

		if (set && set->replicas == 0 && !snapshot->claims[i].deleting)
			strv_add_once(ret_pods, pod);
	}
}

bool snapshot_wants_name(const struct snapshot *snapshot, const char *pod_name)
{
	const struct kube_statefulset *set = snapshot_set_of_name(snapshot, pod_name);

	return set && has_replica(set, kube_ordinal(set->name, pod_name), set->replicas);
}

bool snapshot_wants(const struct snapshot *snapshot, const struct server *server)
{
	const struct kube_statefulset *set = snapshot_set_of(snapshot, server);
	int64_t ordinal = server->other ? ordinal_in(set, server->name) : server->ordinal;

	return ordinal < 0 || has_replica(set, ordinal, set->replicas);
}

bool snapshot_would_want(const struct snapshot *snapshot, int64_t ordinal, int64_t replicas)
{
	return has_replica(&snapshot->set, ordinal, replicas);
}

bool snapshot_wants_ordinal(const struct snapshot *snapshot, int64_t ordinal)
{
	return snapshot_would_want(snapshot, ordinal, snapshot->set.replicas);
}

const struct kube_claim *snapshot_claim_by_name(const struct snapshot *snapshot, const char *name)
{
	for (size_t i = 0; name && i < snapshot->claim_count; i++)
		if (str_equal(snapshot->claims[i].name, name))
			return &snapshot->claims[i];
	return NULL;
}

bool snapshot_is_peer(const struct view *view, const struct server *server)
{
	if (server->pod.ip && view_peer_by_ip(view, server->pod.ip))
		return true;
	for (size_t i = 0; i < view->peer_count; i++)
		if (str_equal(view->peers[i].name, server->name))
			return true;
	return false;
}

void snapshot_server_release(struct server *server)
{
	free(server->name);
	free(server->last_words);
	kube_pod_release(&server->pod);
	agent_settings_release(&server->agent);
	view_release(&server->view);
	server_signals_release(&server->signals);
}

bool snapshot_has_old_pod(const struct snapshot *snapshot, const struct server *server)
{
	const char *newest = snapshot_set_of(snapshot, server)->update_revision;

	return server->has_pod && newest && server->pod.revision && !str_equal(server->pod.revision, newest);
}

bool snapshot_is_held(const struct snapshot *snapshot, const struct server *server)
{
	const struct kube_statefulset *set = &snapshot->set;

	return server->ordinal >= 0 && server->ordinal - set->ordinal_start < set->partition &&
	       snapshot_wants(snapshot, server) && str_equal(set->update_strategy, "RollingUpdate");
}

bool snapshot_has_held_update(const struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (snapshot_is_held(snapshot, &snapshot->servers[i]) &&
		    snapshot_has_old_pod(snapshot, &snapshot->servers[i]))
			return true;
	return snapshot->owner.is_rolling && str_equal(snapshot->set.update_strategy, "OnDelete");
}

bool snapshot_is_rolling(const struct snapshot *snapshot)
{
	if (str_equal(snapshot->set.update_strategy, "OnDelete"))
		return false;
	for (size_t i = 0; i < snapshot->server_count; i++)
		if (!snapshot->servers[i].other && snapshot_has_old_pod(snapshot, &snapshot->servers[i]) &&
		    !snapshot_is_held(snapshot, &snapshot->servers[i]))
			return true;
	return false;
}

void expect_release(struct expect_state *state)
{
	free(state->resource_version);
	free(state->place);
	cJSON_Delete(state->config);
	err_release(&state->err);
	*state = (struct expect_state){ 0 };
}

void snapshot_release(struct snapshot *snapshot)
{
	for (size_t i = 0; i < snapshot->server_count; i++)
		snapshot_server_release(&snapshot->servers[i]);
	for (size_t i = 0; i < snapshot->claim_count; i++)
		kube_claim_release(&snapshot->claims[i]);
	for (size_t i = 0; i < snapshot->other_count; i++)
		kube_statefulset_release(&snapshot->others[i]);
	free(snapshot->others);
	free(snapshot->servers);
	free(snapshot->claims);
	free(snapshot->namespace_name);
	kube_statefulset_release(&snapshot->set);
	agent_settings_release(&snapshot->agent);
	kube_budget_release(&snapshot->budget.budget);
	strv_release(&snapshot->budget.crowded);
	strv_release(&snapshot->budget.rivals);
	err_release(&snapshot->budget.err);
	err_release(&snapshot->claims_err);
	err_release(&snapshot->autopilot.err);
	free(snapshot->schedule.cron);
	obstacles_release(&snapshot->obstacles);
	expect_release(&snapshot->expect);
	err_release(&snapshot->expect.err);
	owner_release(&snapshot->owner);
	err_release(&snapshot->token.err);
	signals_release(&snapshot->signals);
	*snapshot = (struct snapshot)SNAPSHOT_INIT;
}
