/* This file judges whether the ResourceQuotas allow the servers' pods to be replaced, and how many servers they allow.
 */
#include <inttypes.h>
#include <math.h>

#include "consul/observe/observe.h"
#include "kube/objects/quota.h"
#include "topics.h"
#include "util/format.h"
#include "util/json.h"

/* Returns the spec of the server's pod, or NULL if the pod uses no quota, for example because it has terminated. */
static const cJSON *spec_of(const struct start_case *judged, const struct server *server)
{
	if (server->other || str_equal(server->pod.phase, "Failed") || str_equal(server->pod.phase, "Succeeded"))
		return NULL;
	return json_get(kube_find_named(judged->facts->pods.json, server->name), "spec");
}

/* Returns the spec of a server's pod that has the StatefulSet's newest template, or NULL. */
static const cJSON *find_current_spec(const struct start_case *judged)
{
	const struct cluster_state *state = judged->question->state;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (spec_of(judged, server) && !cluster_state_has_old_pod(state, server))
			return spec_of(judged, server);
	return NULL;
}

/*
 * Returns the spec of the next pod. If possible, the spec includes the defaults and sidecars that admission control
 * adds. The fallback is the bare template, which never needs more resources than the real pod.
 */
static const cJSON *next_spec(const struct start_case *judged)
{
	const cJSON *spec = json_get(judged->facts->admission.pod.json, "spec");

	if (!spec && judged->question->change == START_SAME_TEMPLATE)
		spec = find_current_spec(judged);
	return spec ? spec : json_get(judged->question->template, "spec");
}

static struct start_blocker *add_limit(const struct start_case *judged, const struct kube_limit *limit,
                                       enum start_blocker_kind kind, const char *capacity)
{
	const char *used = limit->used_text ? limit->used_text : "?";
	const char *hard = limit->hard_text ? limit->hard_text : "?";
	struct start_blocker *blocker =
	    start_blockers_add(judged->blockers, kind, BLOCKED_BY_QUOTA, "resourcequota/%s has %s (%s: %s of %s used)",
	                       limit->quota, capacity, limit->resource, used, hard);

	blocker->hint = start_case_quota_hint(judged, limit->quota);
	return blocker;
}

/*
 * Adds a blocker if the quota is too small for replacing the pods. Each old pod is deleted before its replacement is
 * created, so the two never count against the quota together. Returns the quota usage after all pods are replaced.
 */
static double judge_replacing(const struct start_case *judged, const struct kube_limit *limit)
{
	const struct cluster_state *state = judged->question->state;
	const double next = kube_pod_takes(next_spec(judged), limit->resource);
	double after_all = limit->used, after_first, largest = -1;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const cJSON *spec = spec_of(judged, server);

		if (!spec)
			continue;
		after_all += next - kube_pod_takes(spec, limit->resource);
		largest = fmax(largest, kube_pod_takes(spec, limit->resource));
	}
	if (next <= 0 || largest < 0)
		return after_all;
	after_first = limit->used - largest + next;
	if (fmax(after_first, after_all) > limit->hard)
		add_limit(judged, limit, BLOCKER_POD,
		          "no capacity for the new pods, even after the old pods are deleted");
	return after_all;
}

/*
 * Returns how much of the resource the new PVCs for this ordinal would use. A server whose PVC still exists needs no
 * new PVC.
 */
static double claims_take(const struct start_case *judged, int64_t ordinal, const char *resource)
{
	const struct cluster_state *state = judged->question->state;
	double amount = 0;

	if (!state->claims_known)
		return 0;
	ARRAY_FOR_EACH (claim, state->claims, state->claim_count)
		if (cluster_state_claim_ordinal(state, claim->name) == ordinal)
			return 0;
	JSON_FOR_EACH (claim, json_at(judged->question->workload, "spec.volumeClaimTemplates"))
		amount += kube_claim_takes(claim, resource);
	return amount;
}

static void judge_growing(const struct start_case *judged, const struct kube_limit *limit, double used)
{
	const struct kube_statefulset *set = &judged->question->state->set;
	const double next = kube_pod_takes(next_spec(judged), limit->resource);

	for (int64_t room = set->replicas; room < OBSERVE_SERVERS_MAX; room++) {
		const double more = next + claims_take(judged, set->ordinal_start + room, limit->resource);
		_cleanup_free_ char *capacity = NULL;

		used += more;
		if (more <= 0 || used <= limit->hard)
			continue;
		capacity = xasprintf("capacity for only %" PRId64 " server%s", room, PLURAL(room));
		add_limit(judged, limit, BLOCKER_GROWTH, capacity)->room = room;
		return;
	}
}

void start_judge_quotas(const struct start_case *judged)
{
	const struct start_facts *facts = judged->facts;
	size_t count;
	_cleanup_free_ struct kube_limit *limits = kube_limits_of(facts->quotas.json, &count);

	start_case_depend_on(judged, &facts->pods);
	start_case_depend_on(judged, &facts->quotas);
	if (facts->pods.state != START_FACT_READ)
		return;
	ARRAY_FOR_EACH (limit, limits, count)
		if (!limit->is_scoped)
			judge_growing(judged, limit, judge_replacing(judged, limit));
}
