#include "tasks/deploy/addresses.h"

#include "consul/manifest/ui_service.h"
#include "consul/observe/inventory/client_access.h"
#include "kube/rest/batch.h"
#include "tasks/deploy/want/exposure.h"

/*
 * Adds a request to the batch for the object whose name is settings->name followed by `suffix`. If `exists` is false,
 * adds no request and returns NULL.
 */
static struct kube_call *start_read(struct kube_batch *batch, const struct manifest_settings *settings, bool exists,
                                    enum kube_resource resource, const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", settings->name, suffix);

	return exists ? kube_batch_get(batch, kube_object_path(resource, settings->namespace_name, name)) : NULL;
}

static const cJSON *object_of(const struct kube_call *call, struct strv *notes)
{
	if (!call)
		return NULL;
	if (!err_is_set(&call->err))
		return call->json;
	strv_addf(notes, "Cannot determine an address for access from outside Kubernetes: %s", call->err.message);
	return NULL;
}

static const struct server *find_ready_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->pod.ready && server->pod.host_ip)
			return server;
	return NULL;
}

void deploy_find_addresses(const struct deploy_run *run, const struct manifest_settings *settings,
                           struct strv *addresses, struct strv *notes)
{
	const cJSON *ui = json_get(settings->values, VALUES_UI);
	const char *secret_name = json_string_at(ui, "ingress.tls.secretName");
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(run->cluster->client, deploy_deadline_ms(run));
	const struct kube_call *client_service =
	    start_read(&batch, settings, exposure_includes_client_service(settings->values), KUBE_SERVICES, "-client");
	const struct kube_call *ui_service = start_read(&batch, settings, ui, KUBE_SERVICES, UI_SUFFIX);
	const struct kube_call *ingress =
	    start_read(&batch, settings, json_get(ui, "ingress"), KUBE_INGRESSES, UI_SUFFIX);
	const struct kube_call *secret = NULL;
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	_cleanup_err_ struct err ignored = ERR_INIT;
	struct exposure_observed observed = { 0 };

	if (secret_name)
		secret = kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, settings->namespace_name, secret_name));
	if (batch.count == 0 || kube_batch_wait(&batch, &ignored) < 0)
		return;
	observed.client_service = object_of(client_service, notes);
	observed.ui_service = object_of(ui_service, notes);
	observed.ingress = object_of(ingress, notes);
	observed.lacks_ingress_secret = secret && secret->err.kind == ERR_NOT_FOUND;
	if (deploy_observe(run, settings->name, &state, &ignored) == 0)
		observed.server = find_ready_server(&state);
	exposure_describe(settings, &observed, addresses, notes);
}

enum tristate deploy_ask_dns(const struct deploy_run *run)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct client_access *seen = &state.diagnostics.clients;
	_cleanup_err_ struct err ignored = ERR_INIT;

	if (deploy_observe(run, run->request.name, &state, &ignored) < 0 ||
	    client_access_ask_dns(run->cluster->client, &state, deploy_deadline_ms(run), &ignored) < 0 ||
	    !seen->dns_name)
		return TRISTATE_UNSET;
	if (seen->dns_code == 0)
		return TRISTATE_YES;
	return seen->dns_code == DNS_NXDOMAIN ? TRISTATE_NO : TRISTATE_UNSET;
}
