/* Whether the namespace's ResourceQuotas have room for the next pods and claims. */
#include <inttypes.h>
#include <math.h>

#include "consul/observe/observe.h"
#include "input.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

/* One resource of one quota. */
struct limit {
	const cJSON *quota;
	const char *resource;
	double hard, used;
	double next; /* what a next pod takes */
};

/* A pod that has ended takes nothing. */
static const cJSON *spec_of(const struct start_input *facts, const struct server *server)
{
	if (server->other || str_equal(server->pod.phase, "Failed") || str_equal(server->pod.phase, "Succeeded"))
		return NULL;
	return json_get(start_input_find(facts->pods, server->name), "spec");
}

/* With the defaults and sidecars that the namespace adds, if they are known. The template alone never takes more. */
static const cJSON *next_spec(const struct start_input *facts, const struct cluster_state *state)
{
	if (json_get(facts->admitted, "spec"))
		return json_get(facts->admitted, "spec");
	for (size_t i = 0; !facts->is_planned && i < state->server_count; i++)
		if (spec_of(facts, &state->servers[i]) && !cluster_state_has_old_pod(state, &state->servers[i]))
			return spec_of(facts, &state->servers[i]);
	return json_get(facts->template, "spec");
}

static struct start_blocker *add(const struct limit *limit, enum start_blocker_kind kind, const char *what,
                                 struct cluster_state *state)
{
	const char *name = json_string_at(limit->quota, "metadata.name");
	const char *used = cJSON_GetStringValue(json_get(json_at(limit->quota, "status.used"), limit->resource));
	const char *hard = cJSON_GetStringValue(json_get(json_at(limit->quota, "status.hard"), limit->resource));
	_cleanup_free_ char *word = shell_quote(name ? name : "");
	struct start_blocker *blocker =
	    start_blockers_add(&state->blockers, kind, "resourcequota/%s has %s (%s: %s of %s used)", name ? name : "",
	                       what, limit->resource, used ? used : "?", hard ? hard : "?");

	blocker->hint =
	    printed_text(cluster_state_target(state),
	                 "raise the quota first; details: kubectl describe resourcequota %s {namespace}", word);
	return blocker;
}

/* Each old pod frees its share before the next one is created. Returns what is used when all are replaced. */
static double check_replacing(const struct start_input *facts, const struct limit *limit, struct cluster_state *state)
{
	double last = limit->used, largest = -1;

	for (size_t i = 0; i < state->server_count; i++) {
		const cJSON *spec = spec_of(facts, &state->servers[i]);

		if (!spec)
			continue;
		last += limit->next - kube_pod_takes(spec, limit->resource);
		largest = fmax(largest, kube_pod_takes(spec, limit->resource));
	}
	if (limit->next > 0 && largest >= 0 && fmax(last, limit->used - largest + limit->next) > limit->hard)
		add(limit, BLOCKER_POD, "no room for the new pods, even without the old ones", state);
	return last;
}

/* A server whose claim still exists gets no new one. */
static double claims_take(const struct start_input *facts, const struct cluster_state *state, int64_t ordinal,
                          const char *resource)
{
	const cJSON *claim;
	double amount = 0;

	for (size_t i = 0; i < state->claim_count; i++)
		if (cluster_state_claim_ordinal(state, state->claims[i].name) == ordinal)
			return 0;
	cJSON_ArrayForEach (claim, json_at(facts->set, "spec.volumeClaimTemplates"))
		amount += kube_claim_takes(claim, resource);
	return state->claims_known ? amount : 0;
}

static void check_growing(const struct start_input *facts, const struct limit *limit, double used,
                          struct cluster_state *state)
{
	const struct kube_statefulset *set = &state->set;

	for (int64_t room = set->replicas; room < OBSERVE_SERVERS_MAX; room++) {
		double more = limit->next + claims_take(facts, state, set->ordinal_start + room, limit->resource);
		_cleanup_free_ char *what = NULL;

		used += more;
		if (more <= 0 || used <= limit->hard)
			continue;
		what = xasprintf("room for %" PRId64 " server%s", room, room == 1 ? "" : "s");
		add(limit, BLOCKER_GROWTH, what, state)->room = room;
		return;
	}
}

void startcheck_quotas(const struct start_input *facts, struct cluster_state *state)
{
	const cJSON *spec = next_spec(facts, state), *quota, *hard;

	cJSON_ArrayForEach (quota, facts->quotas) {
		/* Only the API server knows whether a scope includes the pods. */
		if (json_at(quota, "spec.scopes") || json_at(quota, "spec.scopeSelector"))
			continue;
		cJSON_ArrayForEach (hard, json_at(quota, "status.hard")) {
			struct limit limit = { .quota = quota, .resource = hard->string ? hard->string : "" };

			limit.hard = kube_amount_of(json_at(quota, "status.hard"), limit.resource);
			limit.used = kube_amount_of(json_at(quota, "status.used"), limit.resource);
			limit.next = kube_pod_takes(spec, limit.resource);
			if (limit.hard >= 0 && limit.used >= 0)
				check_growing(facts, &limit, check_replacing(facts, &limit, state), state);
		}
	}
}
