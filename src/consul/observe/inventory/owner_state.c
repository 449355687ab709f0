#include "consul/observe/inventory/owner_state.h"

#include "consul/agent/http.h"
#include "consul/model/owners/producers.h"
#include "consul/observe/inventory/helm_release.h"
#include "util/format.h"
#include "util/json.h"

/* The custom resources from which operators create Secrets. A list is not found if its operator is not installed. */
static const struct {
	const char *api, *plural, *kind;
} operators[] = {
	{ "cert-manager.io/v1", "certificates", "certificate" },
	{ "external-secrets.io/v1", "externalsecrets", "externalsecret" },
	{ "external-secrets.io/v1beta1", "externalsecrets", "externalsecret" },
	{ "bitnami.com/v1alpha1", "sealedsecrets", "sealedsecret" },
	{ "secrets.hashicorp.com/v1beta1", "vaultstaticsecrets", "vaultstaticsecret" },
	{ "secrets.hashicorp.com/v1beta1", "vaultdynamicsecrets", "vaultdynamicsecret" },
	{ "secrets.hashicorp.com/v1beta1", "vaultpkisecrets", "vaultpkisecret" },
};

/* ------------------------------------------------------------------------------------------ revisions */

/* Returns the path that lists the revisions in the release's namespace (0) or in Flux's (1), or NULL. */
static char *revisions_path(const struct owner *owner, size_t place)
{
	const char *namespace_name = place == 0 ? owner->release_namespace : owner->flux_namespace;
	_cleanup_free_ char *selector = NULL;

	if (!owner->release || !namespace_name || (place > 0 && str_equal(namespace_name, owner->release_namespace)))
		return NULL;
	selector = xasprintf("owner=helm,name=%s", owner->release);
	return kube_selector_path(KUBE_SECRETS, namespace_name, selector);
}

void owner_state_request_revisions(struct kube_batch *batch, const struct cluster_state *state)
{
	for (size_t place = 0; place < 2; place++) {
		char *path = revisions_path(&state->owner, place);

		if (path)
			kube_batch_add(batch, path, (struct kube_call){ .wants_metadata = true });
	}
}

void owner_state_take_revisions(const struct kube_batch *batch, struct cluster_state *state)
{
	for (size_t place = 0; place < 2; place++) {
		_cleanup_free_ char *path = revisions_path(&state->owner, place);
		const struct kube_call *call = path ? kube_batch_find(batch, path) : NULL;

		if (!call)
			continue;
		release_take_revisions(&state->release, call->json);
		gaps_add_failure(&state->gaps, GAP_CAUSES, "the status of the Helm release", &call->err);
	}
}

/* ------------------------------------------------------------------------------------------ producers */

static void take_content(const struct kube_call *call, struct cluster_state *state)
{
	_cleanup_json_secret_ cJSON *content = NULL;
	_cleanup_err_ struct err unusable = ERR_INIT;

	if (call->json && helm_release_unpack(call->json, &content, &unusable) == 0)
		release_take_content(&state->release, content, state->set.name);
	gaps_add(&state->gaps, GAP_CAUSES, "the newest Helm revision", call->json ? &unusable : &call->err, NULL);
}

static struct kube_call *request_resources(struct kube_batch *batch, const char *namespace_name, size_t index)
{
	_cleanup_free_ char *before = xasprintf("/apis/%s/namespaces/", operators[index].api);
	_cleanup_free_ char *after = xasprintf("/%s", operators[index].plural);

	return kube_batch_get(batch, format_url(before, namespace_name, after));
}

static void take_resources(struct kube_call *call, const char *kind, struct producers *producers)
{
	if (!producers->resources)
		producers->resources = cJSON_CreateArray();
	JSON_FOR_EACH (item, json_get(call->json, "items")) {
		cJSON *copy = cJSON_Duplicate(item, true);

		if (cJSON_IsObject(copy))
			json_set(copy, "kind", json_string(kind));
		cJSON_AddItemToArray(producers->resources, copy);
	}
	if (call->err.kind != ERR_NOT_FOUND && !err_is_set(&producers->resources_err))
		err_move(&producers->resources_err, &call->err);
}

int owner_state_read(struct kube_client *client, struct cluster_state *state, int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	const struct release_state *release = &state->release;
	const size_t count = producers_are_wanted(state) ? ARRAY_SIZE(operators) : 0;
	struct kube_call *jobs, *refusals, *content = NULL, *resources[ARRAY_SIZE(operators)];

	producers_release(&state->producers);
	jobs = kube_batch_get(&batch, kube_list_path(KUBE_JOBS, state->namespace_name, NULL));
	refusals = kube_batch_get(&batch, kube_list_path(KUBE_EVENTS, state->namespace_name,
	                                                 "fieldSelector=reason%3DFailedCreate&limit=500"));
	if (release->secret && release->secret_namespace && !release->is_read)
		content =
		    kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, release->secret_namespace, release->secret));
	for (size_t i = 0; i < count; i++)
		resources[i] = request_resources(&batch, state->namespace_name, i);
	if (kube_batch_wait(&batch, err) < 0)
		return -1;
	if (content)
		take_content(content, state);
	state->producers.jobs = TAKE(jobs->json);
	err_move(&state->producers.jobs_err, &jobs->err);
	state->producers.refusals = TAKE(refusals->json);
	for (size_t i = 0; i < count; i++)
		take_resources(resources[i], operators[i].kind, &state->producers);
	return 0;
}

/* ------------------------------------------------------------------------------------------ bootstrap */

static const struct server *find_led_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_is_running(server) && server->view.status.leader_address)
			return server;
	return cluster_state_claimed_leader(state);
}

/*
 * Consul has no request that only tells whether the ACLs have been bootstrapped. However, the first leader creates the
 * anonymous token, which anyone may read, and the response has the index of the last write to any token. If that is the
 * index at which the anonymous token was created, no token has been created since.
 */
int owner_state_read_bootstrap(struct kube_client *client, const struct access *access, struct cluster_state *state,
                               int64_t deadline_ms, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.server = find_led_server(state), .method = KUBE_GET,
	                                                         .path = "/v1/acl/token/self", .token = "anonymous");
	_cleanup_err_ struct err unread = ERR_INIT;
	_cleanup_json_ cJSON *token = NULL;
	int64_t created;

	if (!call.server)
		return 0;
	if (agent_call_all(client, access, &call, 1, deadline_ms, err) < 0)
		return -1;
	if (agent_json(&call, "read the anonymous token", "acl:read", &token, &unread) < 0) {
		gaps_add(&state->gaps, GAP_CAUSES, "whether the ACLs have been bootstrapped", &unread, NULL);
		return 0;
	}
	created = json_int_at(token, "CreateIndex", 0);
	if (created > 0 && call.index >= created)
		state->token.has_others = fact_of(call.index > created);
	return 0;
}
