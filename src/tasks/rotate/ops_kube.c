/* This file implements the operations of a rotation on a real cluster. */
#include "tasks/rotate/ops.h"

#include "consul/agent/gossip_backlog.h"
#include "consul/agent/http.h"
#include "consul/agent/pod_command.h"
#include "consul/model/labels.h"
#include "consul/observe/inventory/chart_secrets.h"
#include "consul/observe/inventory/inventory.h"
#include "consul/run/state_annotations.h"
#include "consul/security/client_agents.h"
#include "consul/security/client_copies.h"
#include "util/clock.h"

/*
 * Agents respond over UDP. If a response is lost, Consul reports an error such as "4/5 nodes reported success", after 3
 * s in the LAN pool and after 8 s in the WAN pool. This limit leaves time for three such attempts.
 */
#define KEYRING_MS ((int64_t)40000)

static int64_t request_deadline(const struct kube_client *client)
{
	return kube_deadline(client, REQUEST_LEASED, CLOCK_NEVER);
}

static int64_t now_s(void *context)
{
	(void)context;
	return clock_wall_s();
}

/* --------------------------------------------------------------------------------------------- Kubernetes */

static int observe_cluster(void *context, unsigned wants, struct cluster_state *ret_state, struct err *err)
{
	const struct rotation_kube *kube = context;

	return cluster_observe(kube->cluster, wants, CLUSTER_OBSERVE_MS, ret_state, err);
}

static int read_members(void *context, struct cluster_state *state, struct err *err)
{
	const struct rotation_kube *kube = context;

	if (inventory_read_agent_pods(kube->cluster->client, state, kube->deadline_ms, err) < 0) {
		if (err->kind != ERR_FORBIDDEN)
			return -1;
		progress_notify(&kube->progress, "Warning: %s", err->message);
		err_release(err);
	}
	return inventory_read_machines(kube->cluster->client, state, kube->deadline_ms, err);
}

static int read_chart(void *context, const struct cluster_state *state, struct chart_secrets *ret, struct err *err)
{
	const struct rotation_kube *kube = context;

	return chart_secrets_read(kube->cluster->client, state,
	                          kube_deadline(kube->cluster->client, REQUEST_REQUIRED, kube->deadline_ms), ret, err);
}

static int read_secret(void *context, const char *name, cJSON **ret_secret, struct err *err)
{
	const struct rotation_kube *kube = context;

	return secret_read(kube->cluster->client, kube->cluster->namespace_name, name,
	                   request_deadline(kube->cluster->client), ret_secret, err);
}

static int patch_secret(void *context, cJSON **secret, const struct secret_change *changes, size_t count,
                        struct err *err)
{
	const struct rotation_kube *kube = context;

	if (secret_patch(kube->cluster->client, MANIFEST_MANAGED_BY, secret, changes, count, false,
	                 request_deadline(kube->cluster->client), err) == 0)
		return 0;
	if (err->kind == ERR_CONFLICT)
		err_hint(err, "someone else is changing the Secret; wait until that change is finished, then run this "
		              "command again");
	return -1;
}

static int annotate(void *context, enum kube_resource resource, const char *name, const char *annotation,
                    const char *value, struct err *err)
{
	const struct rotation_kube *kube = context;
	_cleanup_free_ char *path = kube_object_path(resource, kube->cluster->namespace_name, name);

	return state_annotation_set(kube->cluster->client, path, annotation, value,
	                            request_deadline(kube->cluster->client), err);
}

/* ------------------------------------------------------------------------------------------- certificates */

static int read_certificate(void *context, const struct server *server, char **ret_pem, struct err *err)
{
	const struct rotation_kube *kube = context;

	return agent_certificate(kube->cluster->client, server, request_deadline(kube->cluster->client), ret_pem, err);
}

static int read_ca_file(void *context, const struct server *server, const char *path, char **ret_pem, struct err *err)
{
	const struct rotation_kube *kube = context;
	_cleanup_pod_command_ struct pod_command cat = pod_program(server, "cat", "--", path, NULL);

	if (pod_run(kube->cluster->client, &cat, request_deadline(kube->cluster->client), err) < 0)
		return err_wrap(err, "cannot read the CA file of %s", server->name);
	if (cat.exit_code != 0)
		return err_set(err, ERR_FAILED, "cannot read the CA file of %s: %s", server->name, cat.last_error);
	*ret_pem = xstrdup(buf_text(&cat.output));
	return 0;
}

static int reload(void *context, const struct server *server, struct err *err)
{
	const struct rotation_kube *kube = context;
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = "/v1/agent/reload");

	if (agent_call(kube->cluster->client, server, &kube->cluster->access, &call,
	               request_deadline(kube->cluster->client), err) < 0)
		return -1;
	return call.http_status == 200 ? 0 : agent_refused(&call, server, "reload", "agent:write", err);
}

static int publish_config_map(void *context, const struct cluster_state *state, const char *bundle,
                              bool *ret_is_skipped, struct err *err)
{
	const struct rotation_kube *kube = context;

	return client_copies_publish_config_map(kube->cluster->client, state, bundle, &kube->progress, ret_is_skipped,
	                                        err);
}

static int publish_to_clients(void *context, const struct cluster_state *state, const char *bundle, struct err *err)
{
	const struct rotation_kube *kube = context;

	return client_copies_publish(kube->cluster->client, state, bundle, &kube->progress, err);
}

static int record_ca(void *context, const struct cluster_state *state, const char *new_ca, int64_t changed_at,
                     struct err *err)
{
	const struct rotation_kube *kube = context;

	return client_copies_record_change(kube->cluster->client, state, new_ca, changed_at, &kube->progress, err);
}

/* If the Secret NAME-agent contains no certificate, the agents get their certificates from the servers. */
static int renew_agents(const struct rotation_kube *kube, const struct cluster_state *state,
                        const struct client_credentials_request *keys, bool *ret_has_certificate, struct err *err)
{
	struct kube_client *client = kube->cluster->client;
	_cleanup_free_ char *name = xasprintf("%s-agent", state->set.name);
	_cleanup_json_secret_ cJSON *secret = NULL;

	if (secret_read(client, state->namespace_name, name, request_deadline(client), &secret, err) < 0)
		return -1;
	*ret_has_certificate = json_at(secret, "data|" MANIFEST_KEY_CERTIFICATE) != NULL;
	if (!*ret_has_certificate)
		return 0;
	if (keys->authority)
		return client_credentials_make(client, state, NULL, keys, &kube->progress, request_deadline(client),
		                               err);
	if (keys->replaces)
		progress_notify(&kube->progress,
		                "Warning: secret/%s keeps its certificate; a new one requires --tls-ca-cert and "
		                "--tls-ca-key",
		                name);
	return 0;
}

static int update_agents(void *context, const struct cluster_state *state,
                         const struct client_credentials_request *keys, const char *bundle, struct err *err)
{
	const struct rotation_kube *kube = context;
	bool has_certificate = false;

	if (renew_agents(kube, state, keys, &has_certificate, err) < 0 && err->kind != ERR_NOT_FOUND &&
	    err->kind != ERR_FORBIDDEN)
		return -1;
	if (err->kind == ERR_FORBIDDEN)
		progress_notify(&kube->progress, "Warning: client agents, if there are any, will not get %s: %s",
		                keys->replaces ? "a new certificate" : "a certificate from the new CA", err->message);
	err_release(err);
	/* The CA has stayed, so agents without a certificate in the Secret have nothing new to load. */
	if (keys->replaces && !has_certificate)
		return 0;
	return client_agents_reload(kube->cluster->client, state, bundle, &kube->progress, err);
}

/* ------------------------------------------------------------------------------------------------ keyring */

/* `call` has the method and the body. `what` describes the request for an error. */
static int call_keyring(const struct rotation_kube *kube, const struct server *server, const char *what,
                        struct agent_call *call, struct err *err)
{
	call->path = "/v1/operator/keyring";
	if (agent_call(kube->cluster->client, server, &kube->cluster->access, call,
	               clock_sooner(kube->deadline_ms, KEYRING_MS), err) < 0)
		return -1;
	return call->http_status == 200 ? 0 : agent_refused(call, server, what, "keyring:write", err);
}

static int read_keyring(void *context, const struct server *server, struct keyring *ret_ring, struct err *err)
{
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_GET);

	if (call_keyring(context, server, "list the gossip keys", &call, err) < 0)
		return -1;
	if (keyring_decode(buf_text(&call.answer), call.answer.len, ret_ring, err) < 0)
		return err_wrap(err, "Consul on %s", server->name);
	return 0;
}

static int change_keyring(void *context, const struct server *server, enum keyring_order order, const char *key,
                          struct err *err)
{
	static const struct {
		enum kube_method method;
		const char *what;
	} orders[] = {
		[KEYRING_INSTALL] = { KUBE_POST, "install a gossip key" },
		[KEYRING_USE] = { KUBE_PUT, "use another gossip key" },
		[KEYRING_REMOVE] = { KUBE_DELETE, "remove a gossip key" },
	};
	_cleanup_secret_ char *body = json_text_take(json_object("Key", json_string(key), NULL));
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = orders[order].method, .body = body);

	return call_keyring(context, server, orders[order].what, &call, err);
}

static int expire_backlog(void *context, const struct cluster_state *state, struct err *err)
{
	const struct rotation_kube *kube = context;

	return gossip_backlog_expire(kube->cluster->client, &kube->cluster->access, state, BACKLOG_AFTER_ROTATION,
	                             kube->deadline_ms, err);
}

struct rotation_ops rotation_ops_kube(struct rotation_kube *kube)
{
	return (struct rotation_ops){
		.context = kube,
		.progress = kube->progress,
		.clock.context = kube->cluster->client,
		.deadline_ms = kube->deadline_ms,
		.now_s = now_s,
		.observe = observe_cluster,
		.read_members = read_members,
		.read_chart = read_chart,
		.read_secret = read_secret,
		.patch_secret = patch_secret,
		.annotate = annotate,
		.read_certificate = read_certificate,
		.read_ca_file = read_ca_file,
		.reload = reload,
		.publish_config_map = publish_config_map,
		.publish_to_clients = publish_to_clients,
		.record_ca = record_ca,
		.update_agents = update_agents,
		.read_keyring = read_keyring,
		.change_keyring = change_keyring,
		.expire_backlog = expire_backlog,
	};
}
