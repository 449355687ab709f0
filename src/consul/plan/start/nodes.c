#include "consul/observe/start/startcheck.h"

#include <inttypes.h>
#include <math.h>

#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/observe/tls/certificates.h"
#include "consul/observe/observe.h"
#include "consul/observe/template/pod_references.h"
#include "consul/observe/start/network.h"
#include "consul/observe/start/storage.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/host_ports.h"
#include "kube/objects/quota.h"
#include "kube/objects/scheduling.h"
#include "util/format.h"
#include "util/json.h"

#define CANNOT_CHECK "cannot check whether new pods can start"

/*
 * This struct holds the input of the checks. All pointers are borrowed. A member such as `pods` or `nodes` points to
 * the "items" array of a Kubernetes list, or is NULL if that list was not read.
 */
struct start_input {
	const struct kube_batch *batch; /* Contains the requests for the PersistentVolumes of the PVCs. */
	const cJSON *set;
	const cJSON *template;     /* The template of the next pods. */
	bool is_planned;           /* Whether the template comes from the plan of a deploy. */
	struct kube_pod_test test; /* The dry run of a pod with that template. */
	const cJSON *pods;         /* The pods of the StatefulSet. */
	const cJSON *nodes;
	const cJSON *conflicts; /* Host port conflicts with other pods, or NULL if they were not checked. */
};

/* --------------------------------------------------------------------------------------------- nodes */

static const char *node_of(const struct server *server)
{
	return server->has_pod && !server->other ? server->pod.node : NULL;
}

/*
 * Returns the request for the PersistentVolume of a PVC, or NULL if the PVC has no volume or the server does not mount
 * it.
 */
static const struct kube_call *volume_of(const struct start_input *input, const struct server *server,
                                         const struct kube_claim *claim)
{
	_cleanup_free_ char *path = claim->volume ? kube_object_path(KUBE_VOLUMES, NULL, claim->volume) : NULL;

	return path && strv_contains(&server->pod.claims, claim->name) ? kube_batch_find(input->batch, path) : NULL;
}

/*
 * Returns whether a pod on the node could mount the server's volumes. A volume that could not be read is assumed to be
 * reachable.
 */
static bool reaches_data(const struct start_input *input, struct cluster_state *state, const struct server *server,
                         const cJSON *node)
{
	for (size_t i = 0; i < state->claim_count; i++) {
		const struct kube_call *volume = volume_of(input, server, &state->claims[i]);

		if (volume && err_is_set(&volume->err))
			pod_references_note_unchecked(&state->blockers, "get persistentvolumes", &volume->err);
		if (volume && !kube_node_reaches(node, volume->json))
			return false;
	}
	return true;
}

static bool is_taken(const struct start_input *input, const struct cluster_state *state, const struct server *server,
                     const cJSON *node)
{
	for (size_t i = 0; i < state->server_count; i++) {
		const cJSON *other = kube_find_named(input->nodes, node_of(&state->servers[i]));

		if (other && &state->servers[i] != server && kube_nodes_exclude(node, other, input->template))
			return true;
	}
	return false;
}

/*
 * Returns whether the server's volumes can be mounted only on this node. The function checks whether they could be
 * mounted on an imaginary node that has all of this node's labels except the unique hostname label.
 */
static bool is_local(const struct start_input *input, struct cluster_state *state, const struct server *server,
                     const cJSON *node)
{
	_cleanup_json_ cJSON *labels = cJSON_Duplicate(json_at(node, "metadata.labels"), true), *twin = NULL;

	if (labels)
		json_set(labels, KUBE_HOSTNAME_KEY, NULL);
	twin = json_object("metadata", json_object("labels", TAKE(labels), NULL), NULL);
	return !reaches_data(input, state, server, twin);
}

/*
 * Returns another server on the same node, which would compete for the host ports. Returns NULL if there is no such
 * server, or if the next pods have no host ports.
 */
static const struct server *find_rival(const struct start_input *input, const struct cluster_state *state,
                                       const struct server *server)
{
	if (!kube_has_host_ports(input->template))
		return NULL;
	ARRAY_FOR_EACH (other, state->servers, state->server_count)
		if (other != server && node_of(other) && str_equal(node_of(other), node_of(server)))
			return other;
	return NULL;
}

/* Returns why the server's current node cannot run its next pod, as a new string, or NULL if it can. */
static char *refusal_of_own_node(const struct start_input *input, const struct cluster_state *state,
                                 const struct server *server, const cJSON *node)
{
	const char *why = kube_node_refuses(node, json_get(input->template, "spec"));
	const char *conflict = kube_host_port_conflict_on(input->conflicts, node);
	const struct server *rival = find_rival(input, state, server);

	if (why)
		return xstrdup(why);
	if (conflict)
		return xasprintf("has a port conflict (%s)", conflict);
	return rival ? xasprintf("also runs %s, which needs the same host ports", rival->name) : NULL;
}

/* Adds a blocker if the server's replacement pod can run neither on the current node nor on any other node. */
static void check_server(const struct start_input *input, const struct server *server, struct cluster_state *state)
{
	const cJSON *spec = json_get(input->template, "spec"), *own = kube_find_named(input->nodes, node_of(server));
	_cleanup_free_ char *why = own ? refusal_of_own_node(input, state, server, own) : NULL;
	_cleanup_free_ char *word = NULL;
	struct start_blocker *blocker;
	bool local, has_other = false;

	if (!why)
		return;
	if (!state->claims_known && server->pod.claims.count > 0 && err_is_set(&state->claims_err))
		pod_references_note_unchecked(&state->blockers, "list persistentvolumeclaims", &state->claims_err);
	JSON_FOR_EACH (node, input->nodes) {
		if (kube_node_refuses(node, spec) || kube_host_port_conflict_on(input->conflicts, node) ||
		    is_taken(input, state, server, node))
			continue;
		if (reaches_data(input, state, server, node))
			return;
		has_other = true;
	}
	local = is_local(input, state, server, own);
	word = shell_quote(server->pod.node);
	blocker =
	    start_blockers_add(&state->blockers, BLOCKER_SERVER, "node %s %s, and %s %s", server->pod.node, why,
	                       local ? "only that node has the volume of" : "no other node can run", server->name);
	blocker->server = xstrdup(server->name);
	blocker->is_of_volume = has_other;
	blocker->is_transient = !local && kube_nodes_may_grow(input->nodes);
	if (has_other && !kube_node_refuses(own, spec) && find_rival(input, state, server)) {
		blocker->hint = printed_text(cluster_state_target(state),
		                             "give the server a new volume first, so that it can move to another node: "
		                             "kubectl consul replace %s {set}",
		                             server->name);
		return;
	}
	blocker->hint = printed_text(
	    cluster_state_target(state),
	    "change the node or the pod template first; details: kubectl describe node %s {context}", word);
}

static void check_growth(const struct start_input *input, struct cluster_state *state)
{
	_cleanup_json_ cJSON *nodes = kube_nodes_without_conflicts(input->nodes, input->conflicts);
	_cleanup_strv_ struct strv held = STRV_INIT;
	struct start_blocker *blocker;
	struct kube_capacity capacity;

	for (size_t i = 0; i < state->server_count; i++)
		if (node_of(&state->servers[i]))
			strv_add(&held, node_of(&state->servers[i]));
	capacity = kube_capacity_for(nodes, input->template, &held);
	if (kube_capacity_for(nodes, input->template, NULL).nodes == 0) {
		blocker = start_blockers_add(&state->blockers, BLOCKER_GROWTH, "no node can run a new pod");
		blocker->room = state->set.replicas;
	} else if (capacity.rule) {
		blocker =
		    start_blockers_add(&state->blockers, BLOCKER_GROWTH,
		                       "%s: each server needs its own %s, but the number available is only %" PRId64,
		                       capacity.rule, capacity.place, capacity.places);
		blocker->room = capacity.pods;
	} else {
		return;
	}
	blocker->is_transient = kube_nodes_may_grow(input->nodes);
	blocker->hint =
	    printed_text(cluster_state_target(state),
	                 "add nodes or change the pod template first; details: kubectl describe nodes {context}");
}

/* -------------------------------------------------------------------------------------------- quotas */

/* Returns the spec of the server's pod, or NULL if the pod uses no quota, for example because it has terminated. */
static const cJSON *spec_of(const struct start_input *input, const struct server *server)
{
	if (server->other || str_equal(server->pod.phase, "Failed") || str_equal(server->pod.phase, "Succeeded"))
		return NULL;
	return json_get(kube_find_named(input->pods, server->name), "spec");
}

/*
 * Returns the spec of the next pod. If possible, the spec includes the defaults and sidecars that admission control
 * adds. The fallback is the bare template, which never needs more resources than the real pod.
 */
static const cJSON *next_spec(const struct start_input *input, const struct cluster_state *state)
{
	if (json_get(input->test.call->json, "spec"))
		return json_get(input->test.call->json, "spec");
	for (size_t i = 0; !input->is_planned && i < state->server_count; i++)
		if (spec_of(input, &state->servers[i]) && !cluster_state_has_old_pod(state, &state->servers[i]))
			return spec_of(input, &state->servers[i]);
	return json_get(input->template, "spec");
}

static struct start_blocker *add_limit(const struct kube_limit *limit, enum start_blocker_kind kind, const char *what,
                                       struct cluster_state *state)
{
	struct start_blocker *blocker = start_blockers_add(
	    &state->blockers, kind, "resourcequota/%s has %s (%s: %s of %s used)", limit->quota, what, limit->resource,
	    limit->used_text ? limit->used_text : "?", limit->hard_text ? limit->hard_text : "?");

	blocker->hint = startcheck_quota_hint(state, limit->quota);
	return blocker;
}

/*
 * Adds a blocker if the quota is too small for replacing the pods. Each old pod is deleted before its replacement is
 * created, so the two never count against the quota together. Returns the quota usage after all pods are replaced.
 */
static double check_replacing(const struct start_input *input, const struct kube_limit *limit,
                              struct cluster_state *state)
{
	double next = kube_pod_takes(next_spec(input, state), limit->resource), last = limit->used, largest = -1;

	for (size_t i = 0; i < state->server_count; i++) {
		const cJSON *spec = spec_of(input, &state->servers[i]);

		if (!spec)
			continue;
		last += next - kube_pod_takes(spec, limit->resource);
		largest = fmax(largest, kube_pod_takes(spec, limit->resource));
	}
	if (next > 0 && largest >= 0 && fmax(last, limit->used - largest + next) > limit->hard)
		add_limit(limit, BLOCKER_POD, "no capacity for the new pods, even after the old pods are deleted",
		          state);
	return last;
}

/*
 * Returns how much of the resource the new PVCs for this ordinal would use. A server whose PVC still exists needs no
 * new PVC.
 */
static double claims_take(const struct start_input *input, const struct cluster_state *state, int64_t ordinal,
                          const char *resource)
{
	double amount = 0;

	for (size_t i = 0; i < state->claim_count; i++)
		if (cluster_state_claim_ordinal(state, state->claims[i].name) == ordinal)
			return 0;
	JSON_FOR_EACH (claim, json_at(input->set, "spec.volumeClaimTemplates"))
		amount += kube_claim_takes(claim, resource);
	return state->claims_known ? amount : 0;
}

static void check_growing(const struct start_input *input, const struct kube_limit *limit, double used,
                          struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;
	double next = kube_pod_takes(next_spec(input, state), limit->resource);

	for (int64_t room = set->replicas; room < OBSERVE_SERVERS_MAX; room++) {
		double more = next + claims_take(input, state, set->ordinal_start + room, limit->resource);
		_cleanup_free_ char *what = NULL;

		used += more;
		if (more <= 0 || used <= limit->hard)
			continue;
		what = xasprintf("capacity for only %" PRId64 " server%s", room, PLURAL(room));
		add_limit(limit, BLOCKER_GROWTH, what, state)->room = room;
		return;
	}
}

static void check_quotas(const struct start_input *input, const cJSON *quotas, struct cluster_state *state)
{
	size_t count;
	_cleanup_free_ struct kube_limit *limits = kube_limits_of(quotas, &count);

	for (size_t i = 0; i < count; i++)
		if (!limits[i].is_scoped)
			check_growing(input, &limits[i], check_replacing(input, &limits[i], state), state);
}

/* ----------------------------------------------------------------------------------------- admission */

/* Tests a pod with a server-side dry run. The pod has the name of the server that would be added next. */
static int test_pod(struct kube_batch *batch, struct start_input *input, const struct cluster_state *state,
                    struct err *err)
{
	const struct kube_statefulset *set = &state->set;
	_cleanup_free_ char *name = xasprintf("%s-%" PRId64, set->name, set->ordinal_start + set->replicas);
	struct kube_dry_run run = { .batch = batch, .namespace_name = state->namespace_name };

	return kube_dry_run_pod(&run, "StatefulSet", kube_template_pod(input->template, input->set, name), &input->test,
	                        err);
}

static char *admission_hint(const struct start_input *input, const struct cluster_state *state)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(input->test.reason);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	if (!rejection.name)
		return xstrdup("change the admission rule or the pod template first");
	advice = webhook_advice_for(&rejection, cluster_state_target(state), manifest_is_ours(input->set));
	return xasprintf("%s: %s", advice.text, advice.command);
}

static void check_admission(const struct start_input *input, struct cluster_state *state)
{
	enum kube_admission admission = input->test.admission;
	struct start_blocker *blocker;

	if (admission == KUBE_ADMISSION_UNKNOWN)
		pod_references_note_unchecked(&state->blockers, "create pods", &input->test.call->err);
	/*
	 * If the template comes from a deploy's plan, a missing ServiceAccount or an exhausted quota is not a blocker.
	 * The deploy creates the ServiceAccount, and its new pods may use less of the quota.
	 */
	if (admission != KUBE_ADMISSION_REFUSED &&
	    (input->is_planned || (admission != KUBE_ADMISSION_NO_ACCOUNT && admission != KUBE_ADMISSION_NO_ROOM)))
		return;
	/*
	 * An exhausted quota blocks only additional servers. When a pod is replaced, the old pod frees its part of the
	 * quota before the new pod is created.
	 */
	blocker =
	    start_blockers_add(&state->blockers, admission == KUBE_ADMISSION_NO_ROOM ? BLOCKER_GROWTH : BLOCKER_POD,
	                       "the API server would reject a new pod in this namespace: %s", input->test.reason);
	blocker->room = state->set.replicas;
	blocker->hint = admission_hint(input, state);
}

/* ----------------------------------------------------------------------------------------- the check */

static void request_lists(struct start_facts *facts, const struct cluster_state *state)
{
	facts->calls[START_PODS] =
	    kube_batch_get(facts->batch, kube_selector_path(KUBE_PODS, state->namespace_name, state->set.selector));
	start_facts_request(facts, START_QUOTAS, 0);
	start_facts_request(facts, START_NODES, START_NODES_MAX);
	for (size_t i = 0; i < state->claim_count; i++)
		if (state->claims[i].volume)
			kube_batch_get(facts->batch, kube_object_path(KUBE_VOLUMES, NULL, state->claims[i].volume));
}

/*
 * Returns whether host port conflicts must be checked, which requires listing the pods of all namespaces. A plain
 * restart needs no such check, because the running servers already hold their host ports. The check is also skipped for
 * a StatefulSet that deploy did not create, except for HashiCorp's chart, whose template can be ahead of its pods.
 */
static bool needs_free_ports(const struct start_input *input, bool is_chart, bool adds_servers)
{
	_cleanup_strv_ struct strv next = STRV_INIT, present = STRV_INIT, added = STRV_INIT;

	kube_host_ports_of(input->template, &next);
	if (!adds_servers && !is_chart)
		kube_host_ports_of(json_at(input->set, "spec.template"), &present);
	strv_add_except(&added, &next, &present);
	return added.count > 0 && (is_chart || manifest_is_ours(input->set));
}

static cJSON *find_conflicts(const struct start_facts *facts, const struct start_input *input,
                             struct cluster_state *state)
{
	_cleanup_strv_ struct strv ports = STRV_INIT;

	if (!facts->calls[START_ALL_PODS])
		return NULL;
	start_facts_require(facts, START_ALL_PODS, &state->blockers);
	kube_host_ports_of(input->template, &ports);
	return kube_host_port_conflicts(start_facts_list(facts, START_ALL_PODS).items, &ports, state->namespace_name,
	                                json_at(input->set, "spec.selector"));
}

static void judge(const struct start_facts *facts, struct start_input *input, struct cluster_state *state)
{
	const cJSON *quotas;

	input->pods = start_facts_require(facts, START_PODS, &state->blockers);
	quotas = start_facts_require(facts, START_QUOTAS, &state->blockers);
	input->nodes = start_facts_require(facts, START_NODES, &state->blockers);
	if (input->pods)
		check_quotas(input, quotas, state);
	check_admission(input, state);
	if (!input->nodes)
		return;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		check_server(input, server, state);
	check_growth(input, state);
}

static void check_tls(struct kube_batch *batch, const cJSON *next_set, struct cluster_state *state)
{
	_cleanup_err_ struct err unusable = ERR_INIT;

	if (certificates_check(batch, state, next_set, &unusable) < 0)
		start_blockers_add(&state->blockers, BLOCKER_CONTAINER, "%s", unusable.message)->hint = xstrdup(
		    "fix this problem first; for the requirements, see: kubectl consul explain certificate-unusable");
}

/* Checks the NetworkPolicies. NotFound means that the API server does not have this resource at all. */
static void check_policies(const struct kube_call *call, const struct start_input *input,
                           const struct startcheck_plan *plan, struct cluster_state *state)
{
	_cleanup_json_ cJSON *policies = startcheck_policies_after(
	    json_get(call->json, "items"), plan ? plan->applied : NULL, plan ? plan->removed : NULL);

	if (!err_is_set(&call->err))
		startcheck_network(&(struct network_check){ input->set, input->template, input->pods, policies },
		                   state);
	else if (call->err.kind != ERR_NOT_FOUND)
		pod_references_note_unchecked(&state->blockers, "list networkpolicies", &call->err);
}

/*
 * Fails if a request had a transient error. After a missing permission, the affected check is skipped, but doing the
 * same after a transient error could hide a reason why the pod cannot start. An error in the request for the nodes is
 * ignored, because in a large cluster that request might time out on every attempt.
 */
static int check_answered(const struct start_facts *facts, const struct kube_call *policies,
                          const struct kube_pod_test *test, const struct pod_references *needs, struct err *err)
{
	const struct kube_call *calls[] = { facts->calls[START_PODS], facts->calls[START_QUOTAS], policies };
	const struct err *lost = NULL;

	for (size_t i = 0; i < needs->batch.count; i++)
		lost = err_is_transient(&needs->batch.calls[i]->err) ? &needs->batch.calls[i]->err : lost;
	for (size_t i = 0; i < ARRAY_SIZE(calls); i++)
		lost = err_is_transient(&calls[i]->err) ? &calls[i]->err : lost;
	if (test->admission == KUBE_ADMISSION_UNKNOWN && err_is_transient(&test->call->err))
		lost = &test->call->err;
	if (!lost)
		return 0;
	err_copy(err, lost);
	return err_wrap(err, CANNOT_CHECK);
}

int startcheck(struct kube_client *client, const struct startcheck_plan *plan, bool adds_servers, int64_t deadline_ms,
               struct cluster_state *state, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	struct kube_call *set =
	    kube_batch_get(&batch, kube_object_path(KUBE_STATEFULSETS, state->namespace_name, state->set.name));
	_cleanup_(pod_references_release) struct pod_references needs = { .client = client,
		                                                          .with_keys = true,
		                                                          .provided = plan ? plan->objects : NULL };
	struct start_facts facts = { .batch = &batch, .namespace_name = state->namespace_name };
	struct start_input input = { .batch = &batch, .is_planned = plan != NULL };
	_cleanup_json_ cJSON *next_set = NULL, *conflicts = NULL;
	const struct kube_call *policies;

	start_blockers_release(&state->blockers);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (err_move(err, &set->err) < 0)
		return err_wrap(err, CANNOT_CHECK);
	input.set = set->json;
	input.template = plan ? plan->template : json_at(set->json, "spec.template");
	pod_references_start(&needs, state->namespace_name, input.template, deadline_ms);
	request_lists(&facts, state);
	policies = kube_batch_get(&batch, kube_list_path(KUBE_NETWORK_POLICIES, state->namespace_name, NULL));
	if (needs_free_ports(&input, state->owner.is_chart, adds_servers))
		start_facts_request(&facts, START_ALL_PODS, START_ALL_PODS_MAX);
	next_set = json_object("spec", json_object("template", cJSON_Duplicate(input.template, true), NULL), NULL);
	certificates_request(&batch, state, next_set);
	if (test_pod(&batch, &input, state, err) < 0 || kube_batch_wait(&batch, err) < 0 ||
	    pod_references_finish(&needs, state, err) < 0)
		return -1;
	check_tls(&batch, next_set, state);
	conflicts = find_conflicts(&facts, &input, state);
	input.conflicts = conflicts;
	judge(&facts, &input, state);
	check_policies(policies, &input, plan, state);
	return check_answered(&facts, policies, &input.test, &needs, err);
}

/* ------------------------------------------------------------------------------------------------ the lists */

static const enum kube_resource resources[START_FACTS] = {
	[START_PODS] = KUBE_PODS,     [START_CLAIMS] = KUBE_CLAIMS,           [START_QUOTAS] = KUBE_QUOTAS,
	[START_NODES] = KUBE_NODES,   [START_CLASSES] = KUBE_STORAGE_CLASSES, [START_VOLUMES] = KUBE_VOLUMES,
	[START_ALL_PODS] = KUBE_PODS,
};

void start_facts_request(struct start_facts *facts, enum start_fact fact, int limit)
{
	_cleanup_free_ char *query = limit > 0 ? xasprintf("limit=%d", limit) : NULL;
	const char *namespace_name = fact == START_ALL_PODS ? NULL : facts->namespace_name;

	facts->calls[fact] = kube_batch_get(facts->batch, kube_list_path(resources[fact], namespace_name, query));
}

struct start_list start_facts_list(const struct start_facts *facts, enum start_fact fact)
{
	static char words[] = "the response is not a list";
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
	_cleanup_free_ char *right = xasprintf("list %s%s", plural, fact == START_ALL_PODS ? " in all namespaces" : "");
	_cleanup_err_ struct err too_many = ERR_INIT;

	if (list.is_cut)
		err_set(&too_many, ERR_TOO_LARGE, "there are more than %d %s", cJSON_GetArraySize(list.items), plural);
	pod_references_note_unchecked(blockers, right, list.err ? list.err : &too_many);
	return list.is_cut ? NULL : list.items;
}
