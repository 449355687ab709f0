#include "ca_copies.h"

#include "consul/model/inventory/collect.h"
#include "consul/model/labels.h"
#include "consul/model/tls/encryption.h"
#include "util/json.h"

static enum kube_resource resource_of(const char *kind)
{
	return str_equal(kind, "secret") ? KUBE_SECRETS : KUBE_CONFIGMAPS;
}

static void request_agent_secrets(struct store *store, const char *namespace_name, const cJSON *pod)
{
	_cleanup_strv_ struct strv names = STRV_INIT;

	ca_copies_agent_secrets(pod, &names);
	ARRAY_FOR_EACH (name, names.items, names.count)
		store_get(store, KUBE_SECRETS, namespace_name, *name);
}

static bool uses_tls(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->agent.cert_file || server->view.self.cert_files[CERT_USE_RPC])
			return true;
	return encryption_has_our_certificates(&state->set);
}

void ca_copies_request(struct store *store, const struct cluster_state *state, const cJSON *pods)
{
	const struct known_sources none = { 0 };
	_cleanup_strv_ struct strv owners = STRV_INIT;

	if (!uses_tls(state))
		return;
	JSON_FOR_EACH (pod, json_get(pods, "items")) {
		const char *owner = json_string_at(pod, "metadata.generateName");
		_cleanup_(credentials_release) struct held_credentials held = { 0 };
		enum component component;

		if ((owner && strv_contains(&owners, owner)) || !collect_classify(pod, &component))
			continue;
		if (owner)
			strv_add(&owners, owner);
		held = credentials_read(pod, state->namespace_name, &none);
		if (held.ca.kind == CREDENTIAL_OBJECT)
			store_get(store, resource_of(held.ca.source.kind), state->namespace_name, held.ca.source.name);
		if (component == COMPONENT_AGENT)
			request_agent_secrets(store, state->namespace_name, pod);
	}
}

/*
 * Returns the object, or NULL if the object was not requested or could not be read. Other checks report a
 * missing object.
 */
static const cJSON *result_of(const struct store *store, struct inventory *inventory, const char *namespace_name,
                              const char *kind, const char *name)
{
	const struct store_entry *entry = store_find(store, resource_of(kind), namespace_name, name);

	if (!entry)
		return NULL;
	return store_read(entry, &inventory->gaps, GAP_CLIENTS, "the CAs and certificates of clients",
	                  INVENTORY_DENIAL);
}

static bool has_certificate(const struct ca_copies *copies, const struct inventory_workload *workload)
{
	ARRAY_FOR_EACH (agent, copies->agents, copies->agent_count)
		if (str_equal(agent->workload, workload->name) &&
		    str_equal(agent->namespace_name, workload->namespace_name))
			return true;
	return false;
}

static bool lacks_copy(const struct ca_copies *copies, const struct inventory_workload *workload)
{
	return workload->credentials.ca.kind == CREDENTIAL_OBJECT &&
	       !ca_copies_find(copies, workload->namespace_name, &workload->credentials.ca.source);
}

static void take_workload(const struct store *store, struct inventory *inventory,
                          const struct inventory_workload *workload)
{
	const char *namespace_name = workload->namespace_name;
	const struct kube_source *source = &workload->credentials.ca.source;
	_cleanup_strv_ struct strv names = STRV_INIT;

	if (lacks_copy(&inventory->ca, workload))
		ca_copies_add(&inventory->ca, namespace_name, source,
		              result_of(store, inventory, namespace_name, source->kind, source->name));
	if (workload->component != COMPONENT_AGENT || has_certificate(&inventory->ca, workload))
		return;
	ca_copies_agent_secrets(workload->template, &names);
	ARRAY_FOR_EACH (name, names.items, names.count)
		ca_copies_add_agent(&inventory->ca, namespace_name, workload->name, workload->template,
		                    result_of(store, inventory, namespace_name, "secret", *name));
}

void ca_copies_take(const struct store *store, struct cluster_state *state)
{
	struct inventory *inventory = &state->inventory;

	if (inventory->ca.certificates.count == 0)
		return;
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		take_workload(store, inventory, workload);
}

static void add_client_secrets(struct inventory *inventory)
{
	char key[] = MANIFEST_KEY_AUTHORITY;

	JSON_FOR_EACH (secret, inventory->secrets) {
		_cleanup_free_ char *name = xstrdup(json_string_at(secret, "metadata.name"));

		ca_copies_add(&inventory->ca, json_string_at(secret, "metadata.namespace"),
		              &(struct kube_source){ .kind = "secret", .name = name, .key = key }, secret);
	}
}

int ca_copies_read(struct store *store, struct cluster_state *state, struct err *err)
{
	struct inventory *inventory = &state->inventory;

	if (inventory->ca.certificates.count == 0)
		return 0;
	add_client_secrets(inventory);
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		const struct kube_source *source = &workload->credentials.ca.source;

		if (lacks_copy(&inventory->ca, workload))
			store_get(store, resource_of(source->kind), workload->namespace_name, source->name);
		if (workload->component == COMPONENT_AGENT && !has_certificate(&inventory->ca, workload))
			request_agent_secrets(store, workload->namespace_name, workload->template);
	}
	if (store_wait(store, err) < 0)
		return -1;
	ca_copies_take(store, state);
	return 0;
}
