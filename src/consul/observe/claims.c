#include "claims.h"

#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

static bool mounts(const cJSON *pod, const char *claim_name)
{
	const cJSON *volumes = json_at(pod, "spec.volumes"), *volume;

	cJSON_ArrayForEach (volume, volumes)
		if (str_equal(json_string_at(volume, "persistentVolumeClaim.claimName"), claim_name))
			return true;
	return false;
}

/* Another pod than the servers' that mounts the claim, for example for a backup. NULL: there is none. */
static const char *find_user(const cJSON *pods, const struct cluster_state *state, const char *claim_name)
{
	const cJSON *items = json_get(pods, "items"), *item;

	cJSON_ArrayForEach (item, items) {
		const char *name = mounts(item, claim_name) ? json_string_at(item, "metadata.name") : NULL;
		const struct server *server = name ? cluster_state_server_by_name(state, name) : NULL;

		if (name && !(server && server->has_pod))
			return name;
	}
	return NULL;
}

void claims_read(struct kube_call *call, const cJSON *pods, struct cluster_state *state)
{
	const cJSON *items, *item;

	if (err_is_set(&call->err)) {
		err_move(&state->claims_err, &call->err);
		return;
	}
	if (kube_list_items(call->json, &items, &state->claims_err) < 0)
		return;
	if (!str_is_empty(json_string_at(call->json, "metadata.continue"))) {
		err_set(&state->claims_err, ERR_TOO_LARGE, "the namespace has more than " CLAIMS_AT_ONCE " claims");
		return;
	}
	cJSON_ArrayForEach (item, items) {
		struct kube_claim claim = KUBE_CLAIM_INIT;

		if (kube_claim_decode(item, &claim, &state->claims_err) < 0) {
			kube_claim_release(&claim);
			return;
		}
		if (!cluster_state_claim_pod(state, claim.name)) {
			kube_claim_release(&claim);
			continue;
		}
		claim.mounted_by = xstrdup_null(find_user(pods, state, claim.name));
		state->claims = xreallocarray(state->claims, state->claim_count + 1, sizeof(*state->claims));
		state->claims[state->claim_count++] = claim;
	}
	state->claims_known = true;
}
