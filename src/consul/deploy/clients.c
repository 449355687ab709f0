#include "consul/deploy/clients.h"

#include "consul/manifest/clients.h"
#include "consul/manifest/user_config.h"
#include "consul/manifest/values.h"
#include "consul/model/owners/injector.h"
#include "consul/model/labels.h"
#include "consul/security/client_agents.h"
#include "consul/security/client_credentials.h"
#include "parts.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/sync_marks.h"
#include "kube/objects/template.h"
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
		return err_hint(err, "see the documentation of the tool that created it; HashiCorp's chart has "
		                     "client.enabled for client agents");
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

static int refuse_without_key(const struct deploy_request *request, const struct deploy_existing *existing,
                              struct err *err)
{
	if (existing->renewer)
		err_set(err, ERR_REFUSED,
		        "%s issues the servers' certificate, so the plugin does not have the CA's key, which must sign "
		        "the client agents' certificate",
		        existing->renewer);
	else
		err_set(err, ERR_REFUSED,
		        "secret/%s-ca has no key of the CA, which must sign the client agents' certificate",
		        request->name);
	return err_hint(err, "give your CA with --tls-ca-cert and --tls-ca-key; or turn on the service mesh (deploy "
	                     "--mesh): then the servers give client agents their certificates");
}

int deploy_find_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
                                 struct client_credentials_request *keys, struct err *err)
{
	_cleanup_free_ char *secret = values_tls_secret(existing->values, request->name);

	keys->authority = request->authority ? request->authority : &existing->authority_pair;
	keys->bundle = existing->bundle;
	keys->servers_chain = existing->certificate;
	if (!keys->authority->certificate || !keys->authority->key)
		return refuse_without_key(request, existing, err);
	if (keys->bundle)
		return client_credentials_check_authority(keys, err);
	err_set(err, ERR_REFUSED, "cannot read " MANIFEST_KEY_AUTHORITY " of secret/%s, which client agents need",
	        secret);
	return printed_hint(err, deploy_target(request), "check the Secret: kubectl describe secret %s {namespace}",
	                    secret);
}

static char *documents(const cJSON *objects)
{
	struct buf out = BUF_TEXT;

	JSON_FOR_EACH (object, objects) {
		_cleanup_json_ cJSON *printed = cJSON_Duplicate(object, true);
		_cleanup_free_ char *text = NULL;

		sync_marks_disable_substitution(printed);
		text = yaml_text(printed);
		buf_addf(&out, "---\n%s", text);
	}
	return buf_detach(&out);
}

/* Pod Security lists each rule that a pod breaks. */
enum { REFUSAL_SHOWN_BYTES = 100 };

static int try_pod(struct kube_batch *batch, const cJSON *daemon_set, struct kube_pod_test *ret_test, struct err *err)
{
	struct kube_dry_run run = { .batch = batch,
		                    .namespace_name = json_string_at(daemon_set, "metadata.namespace") };
	_cleanup_free_ char *name = xasprintf("%s-check", json_string_at(daemon_set, "metadata.name"));

	return kube_dry_run_pod(&run, "DaemonSet",
	                        kube_template_pod(json_at(daemon_set, "spec.template"), daemon_set, name), ret_test,
	                        err);
}

/* Adds the volumes to daemon_set. *ret_reason: why the agents cannot have them, a new string; else it stays NULL. */
static int try_to_keep(struct kube_batch *batch, const struct manifest_settings *settings, enum clients_keep keep,
                       cJSON *daemon_set, char **ret_reason, struct err *err)
{
	_cleanup_free_ char *refusal = NULL;
	struct kube_pod_test test;

	if (!clients_keep_registrations(settings, daemon_set)) {
		*ret_reason = xstrdup("the pods have no runAsUser who could own a hostPath volume");
		return 0;
	}
	if (try_pod(batch, daemon_set, &test, err) < 0)
		return -1;
	/* A quota is asked last, and does not count volumes. */
	if (test.admission == KUBE_ADMISSION_REFUSED && !strstr(test.reason, "failed quota"))
		refusal = str_visible(test.reason, REFUSAL_SHOWN_BYTES);
	if (refusal)
		*ret_reason = xasprintf("a pod with the volume for them was refused: %s", refusal);
	else if (test.admission == KUBE_ADMISSION_UNKNOWN && keep == CLIENTS_KEEP_AUTO)
		*ret_reason = xasprintf("add --keep-registrations if the namespace allows a hostPath volume, which "
		                        "could not be checked: %s",
		                        test.reason);
	return 0;
}

/* The agents that exist decide, since a change of their volumes would itself erase the registrations. */
static int choose_volumes(struct kube_batch *batch, const struct manifest_settings *settings, enum clients_keep keep,
                          const struct kube_call *live, cJSON *daemon_set, char **ret_reason, struct err *err)
{
	if (keep == CLIENTS_KEEP_NO)
		*ret_reason = xstrdup("--keep-registrations=false was given");
	else if (keep == CLIENTS_KEEP_YES || live->err.kind == ERR_NOT_FOUND ||
	         json_named(json_at(live->json, "spec.template.spec.volumes"), CLIENTS_SERVICES_VOLUME))
		return try_to_keep(batch, settings, err_is_set(&live->err) ? keep : CLIENTS_KEEP_YES, daemon_set,
		                   ret_reason, err);
	else
		*ret_reason = xasprintf("%s; if the namespace allows a hostPath volume, --keep-registrations adds one, "
		                        "with one more such rollout",
		                        err_is_set(&live->err) ? "the DaemonSet cannot be read"
		                                               : "the agents that run keep them in their pods");
	return 0;
}

/* Existing agents keep their labels, because a change would restart them. */
static void choose_label(const cJSON *set, const struct kube_call *live, cJSON *daemon_set)
{
	if (live->err.kind == ERR_NOT_FOUND ? injector_shares_label(set)
	                                    : injector_skips(json_at(live->json, "spec.template")))
		injector_add_label(json_member(json_member(json_member(daemon_set, "spec"), "template"), "metadata"));
}

static int agents_text(struct kube_batch *batch, const struct manifest_settings *settings, const cJSON *set,
                       enum clients_keep keep, const struct progress *progress, char **ret_text, struct err *err)
{
	_cleanup_json_ cJSON *plain = clients_agent(settings, set), *keeping = NULL;
	_cleanup_free_ char *reason = NULL, *path = clients_host_path(settings);
	const int last = cJSON_GetArraySize(plain) - 1;
	cJSON *daemon_set = cJSON_GetArrayItem(plain, last);
	struct kube_call *live = kube_batch_get(batch, kube_object_path(KUBE_DAEMONSETS, settings->namespace_name,
	                                                                json_string_at(daemon_set, "metadata.name")));
	struct kube_pod_test test;

	if (kube_batch_wait(batch, err) < 0)
		return -1;
	if (err_is_transient(&live->err))
		return err_move(err, &live->err);
	choose_label(set, live, daemon_set);
	keeping = cJSON_Duplicate(plain, true);
	if (choose_volumes(batch, settings, keep, live, cJSON_GetArrayItem(keeping, last), &reason, err) < 0 ||
	    try_pod(batch, cJSON_GetArrayItem(reason ? plain : keeping, last), &test, err) < 0)
		return -1;
	if (test.admission == KUBE_ADMISSION_REFUSED || test.admission == KUBE_ADMISSION_NO_ROOM)
		progress_notify(progress, "Warning: the namespace would refuse a new pod of this manifest: %s",
		                test.reason);
	if (reason && keep == CLIENTS_KEEP_YES)
		return err_set(err, ERR_REFUSED, "--keep-registrations: %s", reason);
	if (reason)
		progress_notify(progress,
		                "Warning: a rollout of the agents erases their registered services and checks, and "
		                "ends their sessions: %s",
		                reason);
	else
		progress_notify(progress,
		                "Agents of this manifest keep registered services and checks in %s of their node. A "
		                "rollout still ends their sessions.",
		                path);
	*ret_text = documents(reason ? plain : keeping);
	return 0;
}

static char *dataplane_text(const struct manifest_settings *settings)
{
	_cleanup_json_ cJSON *json = clients_dataplane(settings);

	return yaml_text(json);
}

/* The namespace is not excluded if it has mesh pods, because their successors would get no sidecar. */
static int choose_exclusion(struct kube_batch *batch, const struct deploy_request *request,
                            const struct progress *progress, bool *ret_excludes, struct err *err)
{
	struct kube_call *pods =
	    kube_batch_get(batch, kube_selector_path(KUBE_PODS, request->namespace_name, INJECTOR_MESH_PODS));
	_cleanup_free_ char *command = injector_label_command(deploy_target(request));

	if (kube_batch_wait(batch, err) < 0 || err_move(err, &pods->err) < 0)
		return err_wrap(err, "cannot check whether namespace \"%s\" has mesh pods", request->namespace_name);
	*ret_excludes = !json_first(json_get(pods->json, "items"));
	if (*ret_excludes)
		progress_notify(progress,
		                "These values exclude namespace \"%s\" from sidecar injection, so that the servers can "
		                "start while the injector is down. To run mesh pods in this namespace, see: kubectl "
		                "consul explain injector-blocks-servers",
		                request->namespace_name);
	else
		progress_notify(progress,
		                "Warning: the chart's webhook can keep the servers down permanently. These values do "
		                "not exclude namespace \"%s\" from it, because the namespace has mesh pods. Give the "
		                "servers the label app=consul (they restart, one at a time): %s",
		                request->namespace_name, command);
	return 0;
}

static int helm_text(struct kube_batch *batch, const struct deploy_request *request,
                     const struct manifest_settings *settings, const cJSON *set, const struct progress *progress,
                     char **ret_text, struct err *err)
{
	_cleanup_json_ cJSON *values = NULL;
	bool excludes = false;

	if (!injector_skips(json_at(set, "spec.template")) &&
	    choose_exclusion(batch, request, progress, &excludes, err) < 0)
		return -1;
	if (settings->acls != MANIFEST_ACLS_OFF)
		progress_notify(
		    progress, "Warning: the chart lets requests without an ACL token read all services and nodes, "
		              "for its DNS. To prevent that, see \"Service mesh\" in: kubectl consul explain clients");
	values = clients_helm(settings, excludes);
	*ret_text = yaml_text(values);
	return 0;
}

int clients_text(struct kube_client *client, const struct deploy_request *request, enum clients_kind kind,
                 enum clients_keep keep, const struct cluster_state *state, struct access *access,
                 const struct progress *progress, int64_t deadline_ms, char **ret_text, struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct manifest_settings settings = { 0 };
	struct client_credentials_request keys = { .now_s = request->now_s };
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	_cleanup_free_ char *text = NULL;

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0 ||
	    check_cluster(request, &existing, err) < 0)
		return -1;
	settings = live_settings(request, &existing);
	keys.kind = kind == CLIENTS_AGENT ? CLIENT_CREDENTIALS_AGENT : CLIENT_CREDENTIALS_DATAPLANE;
	keys.datacenter = settings.datacenter;
	keys.acls = settings.acls != MANIFEST_ACLS_OFF;
	if (kind != CLIENTS_AGENT && !settings.mesh)
		return refuse_without_mesh(request, err);
	/* The chart creates its tokens itself. */
	if (kind == CLIENTS_HELM)
		return helm_text(&batch, request, &settings, existing.set, progress, ret_text, err);
	if (kind != CLIENTS_AGENT)
		text = dataplane_text(&settings);
	else if ((clients_have_certificate(&settings) &&
	          deploy_find_agents_authority(request, &existing, &keys, err) < 0) ||
	         agents_text(&batch, &settings, existing.set, keep, progress, &text, err) < 0)
		return -1;
	if (progress->would_write)
		*progress->would_write = keys.acls || keys.authority;
	else if (client_credentials_make(client, state, access, &keys, progress, deadline_ms, err) < 0 ||
	         (keys.authority && client_agents_reload(client, state, keys.bundle, progress, err) < 0))
		return -1;
	*ret_text = TAKE(text);
	return 0;
}

int clients_renew_agents(struct kube_client *client, const struct deploy_request *request,
                         const struct cluster_state *state, const struct progress *progress, int64_t deadline_ms,
                         struct err *err)
{
	_cleanup_(deploy_existing_release) struct deploy_existing existing = { 0 };
	struct client_credentials_request keys = { .kind = CLIENT_CREDENTIALS_AGENT, .now_s = request->now_s };

	if (deploy_read_existing(client, request, deadline_ms, &existing, err) < 0)
		return -1;
	keys.datacenter = deploy_resolve(request, &existing).datacenter;
	if (deploy_find_agents_authority(request, &existing, &keys, err) < 0 ||
	    client_credentials_make(client, state, NULL, &keys, progress, deadline_ms, err) < 0)
		return -1;
	return client_agents_reload(client, state, keys.bundle, progress, err);
}
