#include "consul/observe/inventory/owner_state.h"

#include "consul/agent/http.h"
#include "consul/model/owners/producers.h"
#include "consul/observe/events.h"
#include "consul/observe/inventory/helm_release.h"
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

/* Requests the revisions in the release's namespace (0) or in Flux's (1). Returns NULL if there is no such place. */
static const struct store_entry *request_revisions(struct store *store, const struct owner *owner, size_t place)
{
	const char *namespace_name = place == 0 ? owner->release_namespace : owner->flux_namespace;
	_cleanup_free_ char *selector = NULL;

	if (!owner->release || !namespace_name || (place > 0 && str_equal(namespace_name, owner->release_namespace)))
		return NULL;
	selector = xasprintf("owner=helm,name=%s", owner->release);
	return store_select_metadata(store, KUBE_SECRETS, namespace_name, selector);
}

void owner_state_request_revisions(struct store *store, const struct cluster_state *state)
{
	for (size_t place = 0; place < 2; place++)
		request_revisions(store, &state->owner, place);
}

void owner_state_take_revisions(struct store *store, struct cluster_state *state)
{
	for (size_t place = 0; place < 2; place++) {
		const struct store_entry *entry = request_revisions(store, &state->owner, place);
		const cJSON *revisions;

		if (!entry)
			continue;
		revisions = store_read_visible(entry, &state->gaps, GAP_CAUSES, "the status of the Helm release");
		release_take_revisions(&state->release, revisions);
	}
}

/* ------------------------------------------------------------------------------------------ producers */

static void take_content(const struct store_entry *entry, struct cluster_state *state)
{
	_cleanup_json_secret_ cJSON *content = NULL;
	_cleanup_err_ struct err unusable = ERR_INIT;
	const cJSON *secret;

	if (store_require(entry, &secret, &unusable) == 0 && helm_release_unpack(secret, &content, &unusable) == 0)
		release_take_content(&state->release, content, state->set.name);
	gaps_add(&state->gaps, GAP_CAUSES, "the newest Helm revision", &unusable, NULL);
}

static void take_resources(const struct store_entry *entry, const char *kind, struct cluster_state *state)
{
	struct producers *producers = &state->producers;
	const cJSON *list;

	if (!producers->resources)
		producers->resources = cJSON_CreateArray();
	if (store_is_absent(entry))
		return;
	list = store_read_keyed(entry, &state->gaps, GAP_KEY_OPERATOR_RESOURCES);
	JSON_FOR_EACH (item, json_get(list, "items")) {
		cJSON *copy = cJSON_Duplicate(item, true);

		if (cJSON_IsObject(copy))
			json_set(copy, "kind", json_string(kind));
		cJSON_AddItemToArray(producers->resources, copy);
	}
}

int owner_state_read(struct store *store, struct cluster_state *state, struct err *err)
{
	const struct release_state *release = &state->release;
	const size_t count = producers_are_wanted(state) ? ARRAY_SIZE(operators) : 0;
	const struct store_entry *jobs, *refusals, *content = NULL, *resources[ARRAY_SIZE(operators)];

	producers_release(&state->producers);
	jobs = store_list(store, KUBE_JOBS, state->namespace_name, NULL);
	refusals = events_request(store, state->namespace_name, EVENTS_FAILED_CREATES);
	if (release->secret && release->secret_namespace && !release->is_read)
		content = store_get(store, KUBE_SECRETS, release->secret_namespace, release->secret);
	for (size_t i = 0; i < count; i++)
		resources[i] = store_list_custom(store, operators[i].api, operators[i].plural, state->namespace_name);
	if (store_wait(store, err) < 0)
		return -1;
	if (content)
		take_content(content, state);
	state->producers.jobs = cJSON_Duplicate(store_read_keyed(jobs, &state->gaps, GAP_KEY_JOBS), true);
	state->producers.refusals = cJSON_Duplicate(store_peek(refusals), true);
	for (size_t i = 0; i < count; i++)
		take_resources(resources[i], operators[i].kind, state);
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
