#include "tasks/clients/manifests.h"

#include "consul/agent/gossip_backlog.h"
#include "consul/definition/agents_ca.h"
#include "consul/manifest/clients.h"
#include "consul/model/owners/chart_secrets.h"
#include "consul/model/owners/injector.h"
#include "consul/security/client_agents.h"
#include "consul/security/client_credentials.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

static int refuse_without_mesh(const struct clients_request *request, struct err *err)
{
	err_set(err, ERR_REFUSED,
	        "the service mesh is disabled in statefulset.apps/%s, so its servers have no gRPC port",
	        request->target.set_name);
	return printed_hint(err, request->target,
	                    "to enable it (all servers restart, one at a time): kubectl consul deploy --mesh {set}");
}

static int refuse_chart(const struct clients_request *request, enum clients_kind kind, struct err *err)
{
	static const struct {
		const char *reason, *advice;
	} rows[] = {
		[CLIENTS_AGENT] = { "runs its own client agents", "set client.enabled=true in the release's values" },
		[CLIENTS_DATAPLANE] = { "injects consul-dataplane into pods",
		                        "set connectInject.enabled=true in the release's values, and give your pods "
		                        "the annotation consul.hashicorp.com/connect-inject: \"true\"" },
		[CLIENTS_HELM] = { "needs no second release for the service mesh",
		                   "set connectInject.enabled=true in the values of the existing release" },
	};

	err_set(err, ERR_REFUSED, "statefulset.apps/%s comes from HashiCorp's chart, which %s",
	        request->target.set_name, rows[kind].reason);
	return printed_hint(err, request->target, "%s\nto change values safely, see: kubectl consul explain helm",
	                    rows[kind].advice);
}

static void tell_ca_source(const struct manifest_settings *settings, const struct deploy_existing *existing,
                           const struct progress *progress)
{
	if (settings->tls == MANIFEST_TLS_OFF || settings->bundle || existing->renewer)
		return;
	progress_notify(
	    progress, "These pods read the CA from the servers' TLS Secret, because configmap/%s-ca cannot be used: %s",
	    settings->name,
	    existing->unpublished ? existing->unpublished
	                          : "it was not found to have the current CA, which deploy writes");
}

static char *dataplane_text(const struct manifest_settings *settings)
{
	_cleanup_json_ cJSON *json = clients_dataplane(settings);

	return yaml_text(json);
}

/*
 * Decides whether the Helm values exclude the servers' namespace from sidecar injection. A namespace with mesh pods is
 * not excluded, because their replacement pods would get no sidecar.
 */
static int choose_exclusion(struct kube_batch *batch, const struct clients_request *request,
                            const struct progress *progress, bool *ret_excludes, struct err *err)
{
	struct kube_call *pods =
	    kube_batch_get(batch, kube_selector_path(KUBE_PODS, request->target.namespace_name, INJECTOR_MESH_PODS));
	_cleanup_free_ char *command = injector_label_command(request->target);

	if (kube_batch_wait(batch, err) < 0 || err_move(err, &pods->err) < 0)
		return err_wrap(err, "cannot check whether namespace \"%s\" has mesh pods",
		                request->target.namespace_name);
	*ret_excludes = !json_first(json_get(pods->json, "items"));
	if (*ret_excludes)
		progress_notify(progress,
		                "These values exclude namespace \"%s\" from sidecar injection, so that the servers can "
		                "start while the injector is down. To run mesh pods in this namespace, see: kubectl "
		                "consul explain injector-blocks-servers",
		                request->target.namespace_name);
	else
		progress_notify(
		    progress,
		    "Warning: the chart's injector webhook can keep the servers down permanently, because the injector "
		    "and the servers cannot start without each other. These Helm values do not exclude namespace "
		    "\"%s\" from the webhook, because the namespace has mesh pods. To exclude only the servers, give "
		    "them the label app=consul (they restart, one at a time): %s",
		    request->target.namespace_name, command);
	return 0;
}

static int helm_text(struct kube_batch *batch, const struct clients_request *request,
                     const struct manifest_settings *settings, const cJSON *set, const struct progress *progress,
                     char **ret_text, struct err *err)
{
	_cleanup_json_ cJSON *values = NULL;
	bool excludes = false;

	if (!injector_skips(json_at(set, "spec.template")) &&
	    choose_exclusion(batch, request, progress, &excludes, err) < 0)
		return -1;
	if (settings->acls != MANIFEST_ACLS_OFF)
		progress_notify(progress, "Warning: the Helm chart allows requests without an ACL token to read all "
		                          "services and nodes, because DNS queries carry no token. To prevent this "
		                          "access, see \"Service mesh\" in: kubectl consul explain agents");
	values = clients_helm(settings, excludes);
	*ret_text = yaml_text(values);
	return 0;
}

static int make_credentials(struct kube_client *client, const struct client_credentials_request *keys,
                            const struct cluster_state *state, struct access *access, const struct progress *progress,
                            int64_t deadline_ms, struct err *err)
{
	if (client_credentials_make(client, state, access, keys, progress, deadline_ms, err) < 0)
		return -1;
	if (keys->authority && client_agents_reload(client, state, keys->bundle, progress, err) < 0)
		return -1;
	return gossip_backlog_expire(client, access, state, BACKLOG_BEFORE_CLIENT, deadline_ms, err);
}

int clients_make_agent_credentials(struct kube_client *client, const struct clients_request *request, const char *token,
                                   const struct cluster_state *state, struct access *access,
                                   const struct progress *progress, int64_t deadline_ms, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct client_credentials_request keys = { .kind = CLIENT_CREDENTIALS_AGENT,
		                                   .token = token,
		                                   .now_s = request->now_s };
	struct manifest_settings settings = { 0 };

	if (clients_read_cluster(client, request, deadline_ms, &existing, &settings, err) < 0)
		return -1;
	keys.datacenter = settings.datacenter;
	keys.acls = settings.acls != MANIFEST_ACLS_OFF;
	if (clients_have_certificate(&settings) &&
	    deploy_find_agents_authority(request->target, request->authority, &existing, &keys, err) < 0)
		return -1;
	return make_credentials(client, &keys, state, access, progress, deadline_ms, err);
}

int clients_text(struct kube_client *client, const struct clients_request *request, enum clients_kind kind,
                 struct agent_choices choices, const struct cluster_state *state, struct access *access,
                 const struct progress *progress, int64_t deadline_ms, char **ret_text, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct manifest_settings settings = { 0 };
	struct client_credentials_request keys = { .now_s = request->now_s };
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_free_ char *text = NULL;

	if (chart_runs_servers(state))
		return refuse_chart(request, kind, err);
	if (clients_read_cluster(client, request, deadline_ms, &existing, &settings, err) < 0)
		return -1;
	keys.kind = kind == CLIENTS_AGENT ? CLIENT_CREDENTIALS_AGENT : CLIENT_CREDENTIALS_DATAPLANE;
	keys.datacenter = settings.datacenter;
	keys.acls = settings.acls != MANIFEST_ACLS_OFF;
	if (kind != CLIENTS_AGENT && !settings.mesh)
		return refuse_without_mesh(request, err);
	/* No credentials are needed for Helm, because HashiCorp's chart creates its own tokens. */
	if (kind == CLIENTS_HELM)
		return helm_text(&batch, request, &settings, existing.set, progress, ret_text, err);
	if (kind != CLIENTS_AGENT)
		text = dataplane_text(&settings);
	else if ((clients_have_certificate(&settings) &&
	          deploy_find_agents_authority(request->target, request->authority, &existing, &keys, err) < 0) ||
	         agents_manifest_text(&batch, &settings, existing.set, choices, progress, &text, err) < 0)
		return -1;
	tell_ca_source(&settings, &existing, progress);
	if (progress->would_write)
		*progress->would_write = keys.acls || keys.authority;
	else if (make_credentials(client, &keys, state, access, progress, deadline_ms, err) < 0)
		return -1;
	*ret_text = TAKE(text);
	return 0;
}

int clients_renew_agents(struct kube_client *client, const struct clients_request *request,
                         const struct cluster_state *state, int64_t days, const struct progress *progress,
                         int64_t deadline_ms, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct client_credentials_request keys = { .kind = CLIENT_CREDENTIALS_AGENT, .now_s = request->now_s };

	if (deploy_read_existing(client, request->target, deadline_ms, &existing, err) < 0)
		return -1;
	keys.datacenter = deploy_present_settings(request->target, &existing).datacenter;
	if (deploy_find_agents_authority(request->target, request->authority, &existing, &keys, err) < 0)
		return -1;
	/* With GitOps, the StatefulSet may not have the new values yet. */
	keys.days = days;
	if (client_credentials_make(client, state, NULL, &keys, progress, deadline_ms, err) < 0)
		return -1;
	return client_agents_reload(client, state, keys.bundle, progress, err);
}
