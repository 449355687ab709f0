#include "consul/deploy/clients.h"

#include "consul/manifest/clients.h"
#include "consul/manifest/user_config.h"
#include "consul/model/labels.h"
#include "consul/security/client_credentials.h"
#include "existing.h"
#include "util/buf.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/yaml.h"

/* The cluster as it runs, whatever an interrupted deploy wanted. */
static struct manifest_settings live_settings(const struct deploy_request *request,
                                              const struct deploy_existing *existing)
{
	struct manifest_settings settings = deploy_resolve(request, existing);
	_cleanup_json_ cJSON *extra = user_config_keys(existing->extra);

	settings.names = manifest_names_of_image(settings.image);
	settings.tls = manifest_tls_of(existing->config);
	settings.acls = manifest_acls_of(existing->config);
	settings.mesh = manifest_mesh_of(existing->config) || manifest_mesh_of(extra);
	return settings;
}

static int check_cluster(const struct deploy_request *request, const struct deploy_existing *existing, struct err *err)
{
	_cleanup_free_ char *resource = xasprintf("statefulset.apps/%s", request->name);

	if (!existing->set) {
		err_set(err, ERR_NOT_FOUND, "%s does not exist", resource);
		return err_hint(err, "deploy the servers first, or choose others with -n and --name");
	}
	if (!manifest_is_ours(existing->set) || !existing->config) {
		err_set(err, ERR_REFUSED, "%s was not created by kubectl consul: its Secrets are not known", resource);
		return err_hint(err, "see the documentation of the tool that created it");
	}
	return 0;
}

static int refuse_without_mesh(const struct deploy_request *request, struct err *err)
{
	err_set(err, ERR_REFUSED, "the service mesh of statefulset.apps/%s is off: its servers have no gRPC port",
	        request->name);
	return printed_hint(err, deploy_target(request),
	                    "turn it on (all servers restart, one at a time): kubectl consul deploy --mesh {set}");
}

static int refuse_without_key(const struct deploy_request *request, struct err *err)
{
	err_set(err, ERR_REFUSED, "secret/%s-ca has no key of the CA, which must sign the client agents' certificate",
	        request->name);
	return err_hint(err, "give your CA with --tls-ca-cert and --tls-ca-key; or turn on the service mesh (deploy "
	                     "--mesh): then the servers give client agents their certificates");
}

/* Client agents that get no certificate from the servers have one in their Secret. */
static int find_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                          const struct manifest_settings *settings, const struct key_pair **ret_authority,
                          struct err *err)
{
	*ret_authority = NULL;
	if (!clients_have_certificate(settings))
		return 0;
	*ret_authority = request->authority ? request->authority : &existing->authority_pair;
	return (*ret_authority)->certificate && (*ret_authority)->key && existing->bundle
	           ? 0
	           : refuse_without_key(request, err);
}

static char *documents(const cJSON *objects)
{
	struct buf out = BUF_TEXT;

	JSON_FOR_EACH (object, objects) {
		_cleanup_free_ char *text = yaml_text(object);

		buf_addf(&out, "---\n%s", text);
	}
	return buf_detach(&out);
}

static char *text_of(const struct manifest_settings *settings, const cJSON *set, enum clients_kind kind)
{
	_cleanup_json_ cJSON *json = kind == CLIENTS_AGENT  ? clients_agent(settings, set)
	                             : kind == CLIENTS_HELM ? clients_helm(settings)
	                                                    : clients_dataplane(settings);

	return kind == CLIENTS_AGENT ? documents(json) : yaml_text(json);
}

int clients_text(struct kube_client *client, const struct deploy_request *request, enum clients_kind kind,
                 const struct cluster_state *state, struct access *access, const struct progress *progress,
                 int64_t deadline_ms, char **ret_text, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = DEPLOY_EXISTING_INIT;
	struct manifest_settings settings = { 0 };
	struct client_credentials_request keys = { .now_s = request->now_s };
	int status = 0;

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0 ||
	    check_cluster(request, &existing, err) < 0)
		return -1;
	settings = live_settings(request, &existing);
	keys.kind = kind == CLIENTS_AGENT ? CLIENT_CREDENTIALS_AGENT : CLIENT_CREDENTIALS_DATAPLANE;
	keys.datacenter = settings.datacenter;
	keys.acls = settings.acls != MANIFEST_ACLS_OFF;
	keys.bundle = existing.bundle;
	if (kind == CLIENTS_AGENT)
		status = find_authority(request, &existing, &settings, &keys.authority, err);
	else if (!settings.mesh)
		status = refuse_without_mesh(request, err);
	/* The chart creates its tokens itself. */
	if (status == 0 && kind != CLIENTS_HELM && progress->would_write)
		*progress->would_write = keys.acls || keys.authority;
	else if (status == 0 && kind != CLIENTS_HELM)
		status = client_credentials_make(client, state, access, &keys, progress, deadline_ms, err);
	if (status == 0)
		*ret_text = text_of(&settings, existing.set, kind);
	return status;
}
