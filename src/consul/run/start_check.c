#include "consul/run/start_check.h"

#include <inttypes.h>
#include <string.h>

#include "consul/model/labels.h"
#include "consul/observe/start/read.h"
#include "consul/plan/start/judge.h"
#include "kube/objects/host_ports.h"
#include "util/json.h"

cJSON *start_check_policies_in(const struct apply_list *list)
{
	cJSON *policies = cJSON_CreateArray();

	for (size_t i = 0; list && i < list->count; i++)
		if (apply_is_kind(&list->items[i], "NetworkPolicy"))
			cJSON_AddItemToArray(policies, cJSON_Duplicate(list->items[i].json, true));
	return policies;
}

static void store_blockers(const struct start_question *question, const struct start_facts *facts,
                           struct cluster_state *state)
{
	_cleanup_start_verdict_ struct start_verdict verdict = start_judge(question, facts);

	state->blockers = verdict.blockers;
	verdict.blockers = (struct start_blockers){ 0 };
}

/* ------------------------------------------------------------------------------------------ new pods */

/*
 * Returns whether host port conflicts must be checked, which requires listing the pods of all namespaces. A plain
 * restart needs no such check, because the running servers already hold their host ports. The check is also skipped for
 * a StatefulSet that deploy did not create, except for HashiCorp's chart, whose template can be ahead of its pods.
 */
static bool needs_free_ports(const struct start_question *question, bool adds_servers)
{
	_cleanup_strv_ struct strv next = STRV_INIT, held = STRV_INIT, added = STRV_INIT;

	if (question->state->owner.is_chart)
		return kube_has_host_ports(question->template);
	if (!manifest_is_ours(question->workload))
		return false;
	kube_host_ports_of(question->template, &next);
	if (!adds_servers)
		kube_host_ports_of(json_at(question->workload, "spec.template"), &held);
	strv_add_except(&added, &next, &held);
	return added.count > 0;
}

/* The test pod has the name of the server that would be added next. */
static cJSON *make_test_pod(const struct start_question *question)
{
	const struct kube_statefulset *set = &question->state->set;
	_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + set->replicas);

	return kube_template_pod(question->template, question->workload, name);
}

int start_check_servers(struct kube_client *client, const struct start_check_plan *plan, bool adds_servers,
                        int64_t deadline_ms, struct cluster_state *state, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct kube_dry_run run = { .batch = &batch, .namespace_name = state->namespace_name };
	struct kube_call *set =
	    kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name));
	struct start_question question = {
		.topics = START_REFERENCES | START_TLS | START_QUOTAS | START_ADMISSION | START_NODES | START_NETWORK,
		.target = cluster_state_target(state),
		.change = START_SAME_TEMPLATE,
		.kind = "StatefulSet",
		.replicas = START_ANY_REPLICAS,
		.state = state,
	};
	_cleanup_json_ cJSON *test_pod = NULL, *applied = NULL, *removed = NULL;
	_cleanup_start_facts_ struct start_facts facts = { 0 };

	start_blockers_release(&state->blockers);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_move(err, &set->err) < 0)
		return err_wrap(err, START_CANNOT_CHECK);
	question.workload = set->json;
	question.template = json_at(set->json, "spec.template");
	if (plan) {
		applied = start_check_policies_in(plan->applied);
		removed = start_check_policies_in(plan->removed);
		question.change = START_NEW_TEMPLATE;
		question.template = plan->template;
		question.provided = plan->objects;
		question.applied_policies = applied;
		question.removed_policies = removed;
	}
	if (needs_free_ports(&question, adds_servers))
		question.topics |= START_HOST_PORTS;
	test_pod = make_test_pod(&question);
	question.test_pod = test_pod;
	if (start_facts_read(&run, &question, &facts, err) < 0)
		return -1;
	store_blockers(&question, &facts, state);
	return start_facts_check_answered(&facts, err);
}

/* --------------------------------------------------------------------------------------- new volumes */

/* Returns the PVC template from which the PVC with this name is created, or NULL if there is none. */
static const cJSON *template_of(const cJSON *set, const struct cluster_state *state, const char *claim)
{
	const char *pod = cluster_state_claim_pod(state, claim);
	_cleanup_free_ char *name = pod ? xstrndup(claim, strlen(claim) - strlen(pod) - 1) : NULL;

	return kube_find_named(json_at(set, "spec.volumeClaimTemplates"), name);
}

static int refuse_volumes(const struct start_blocker *blocker, struct err *err)
{
	err_set(err, ERR_REFUSED, "%s", blocker->text);
	err_hint(err, "%s\nif you are sure that the new volumes can be created, add --skip-preflight", blocker->hint);
	return err_label(err, "refused");
}

int start_check_new_volumes(const struct consul_cluster *cluster, struct cluster_state *state,
                            const struct strv *claims, const struct volume_spec *spec, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch =
	    KUBE_BATCH(cluster->client, cluster_deadline(cluster, REQUEST_REQUIRED));
	struct kube_dry_run run = { .batch = &batch, .namespace_name = state->namespace_name };
	struct start_question question = { .topics = START_VOLUMES,
		                           .target = cluster_state_target(state),
		                           .claims = { .count = (int64_t)claims->count, .replaced = claims },
		                           .state = state };
	_cleanup_start_facts_ struct start_facts facts = { 0 };
	struct kube_call *set;

	start_blockers_release(&state->blockers);
	if (claims->count == 0)
		return 0;
	set = kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name));
	if (start_facts_read(&run, &question, &facts, err) < 0)
		return -1;
	if (!spec && err_move(err, &set->err) < 0)
		return -1;
	question.claims.spec = spec ? *spec : volume_spec_of(template_of(set->json, state, claims->items[0]));
	store_blockers(&question, &facts, state);
	if (state->blockers.count > 0)
		return refuse_volumes(&state->blockers.items[0], err);
	return start_facts_check_answered(&facts, err);
}

int start_check_new_volumes_again(struct consul_cluster *cluster, const struct strv *uids, struct err *err)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (cluster_observe(cluster, 0, CLUSTER_OBSERVE_MS, &state, err) < 0)
		return -1;
	for (size_t i = 0; i < state.claim_count; i++)
		if (state.claims[i].uid && strv_contains(uids, state.claims[i].uid))
			strv_add(&names, state.claims[i].name);
	return start_check_new_volumes(cluster, &state, &names, NULL, err);
}
