/* The operations of rotate_certs.c: Kubernetes' Secrets and Consul's agents. */
#include "rotate_certs_next.h"

#include <stdlib.h>
#include <string.h>

#include "consul/agent/http.h"
#include "consul/model/labels.h"
#include "consul/security/secret.h"
#include "util/buf.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/str.h"

#define REQUEST_MS ((int64_t)10000)
/* A reload reads files, and may wait for a lock. After this time it is repeated; a Lease lasts 20 s. */
#define RELOAD_MS ((int64_t)10000)

/* Changing this annotation makes the kubelet update the pod's files at once. */
#define HURRY_ANNOTATION "kubectl-consul/certificate"

struct kube_ops {
	struct kube_client *client;
	const struct cluster_state *state;
	const struct access *access;
	const struct server **servers; /* the wanted ones */
	size_t count;
	char *tls_name, *ca_name;
	cJSON *tls, *ca; /* the Secrets as they were last read */
	bool slow;       /* RBAC does not allow patching pods */
};

static int64_t in_ms(int64_t milliseconds)
{
	return clock_monotonic_ms() + milliseconds;
}

static const char *ops_server_name(void *context, size_t server)
{
	const struct kube_ops *ops = context;

	return ops->servers[server]->name;
}

/* ---------------------------------------------------------------------------------------- Secrets */

static int read_one(const struct kube_ops *ops, const char *name, cJSON **secret, struct err *err)
{
	json_free_secret(TAKE(*secret));
	if (secret_read(ops->client, ops->state->namespace_name, name, in_ms(REQUEST_MS), secret, err) < 0) {
		if (err->kind != ERR_NOT_FOUND)
			return -1;
		err->kind = ERR_REFUSED;
		return err_hint(err, "only certificates of a cluster that deploy created with TLS can be renewed");
	}
	if (!manifest_is_ours(*secret))
		return err_set(err, ERR_REFUSED,
		               "secret/%s was not created by deploy: renew it with the tool that created it", name);
	return 0;
}

/* A key that must exist. */
static int take_text(const cJSON *secret, const char *name, const char *key, char **ret, struct err *err)
{
	if (secret_text(secret, key, ret, err) < 0)
		return -1;
	if (!*ret)
		return err_set(err, ERR_REFUSED, "secret/%s has no key \"%s\"", name, key);
	return 0;
}

static int ops_read(void *context, struct renew_state *ret_state, struct err *err)
{
	struct kube_ops *ops = context;

	if (read_one(ops, ops->tls_name, &ops->tls, err) < 0 || read_one(ops, ops->ca_name, &ops->ca, err) < 0)
		return -1;
	if (take_text(ops->tls, ops->tls_name, "ca.crt", &ret_state->bundle, err) < 0 ||
	    take_text(ops->tls, ops->tls_name, "tls.crt", &ret_state->certificate, err) < 0 ||
	    take_text(ops->ca, ops->ca_name, "tls.crt", &ret_state->authority.certificate, err) < 0)
		return -1;
	if (secret_text(ops->ca, "tls.key", &ret_state->authority.key, err) < 0 ||
	    secret_text(ops->ca, "next.crt", &ret_state->next.certificate, err) < 0)
		return -1;
	return secret_text(ops->ca, "next.key", &ret_state->next.key, err);
}

static int change(const struct kube_ops *ops, cJSON **secret, const struct secret_change *changes, size_t count,
                  struct err *err)
{
	if (secret_change(ops->client, secret, changes, count, false, in_ms(REQUEST_MS), err) == 0)
		return 0;
	if (err->kind == ERR_CONFLICT)
		err_hint(err, "another user changes it at the same time; wait until that is done, then run this again");
	return -1;
}

static int ops_write(void *context, const struct renew_step *step, struct err *err)
{
	struct kube_ops *ops = context;
	const struct secret_change tls[] = { { "ca.crt", step->bundle },
		                             { "tls.crt", step->server.certificate },
		                             { "tls.key", step->server.key } };
	const struct secret_change prepared[] = { { "next.crt", step->next.certificate },
		                                  { "next.key", step->next.key } };
	const struct secret_change adopted[] = { { "tls.crt", step->authority.certificate },
		                                 { "tls.key", step->authority.key },
		                                 { "next.crt", NULL },
		                                 { "next.key", NULL } };

	if (step->kind == RENEW_PREPARE)
		return change(ops, &ops->ca, prepared, ARRAY_SIZE(prepared), err);
	if (step->kind == RENEW_ADOPT)
		return change(ops, &ops->ca, adopted, ARRAY_SIZE(adopted), err);
	return change(ops, &ops->tls, tls, ARRAY_SIZE(tls), err);
}

/* ----------------------------------------------------------------------------------------- servers */

static int ops_present(void *context, size_t server, char **ret_pem, struct err *err)
{
	const struct kube_ops *ops = context;

	return agent_certificate(ops->client, ops->servers[server], in_ms(REQUEST_MS), ret_pem, err);
}

static int ops_reload(void *context, size_t server, struct err *err)
{
	const struct kube_ops *ops = context;
	_cleanup_agent_call_ struct agent_call call = AGENT_CALL(.method = KUBE_PUT, .path = "/v1/agent/reload");

	if (agent_call(ops->client, ops->servers[server], ops->access, &call, in_ms(RELOAD_MS), err) < 0)
		return -1;
	return call.http_status == 200 ? 0 : agent_refused(&call, ops->servers[server], "reload", "agent:write", err);
}

/*
 * The kubelet updates a changed Secret's files up to 90 s later, or when the pod changes. Without the permission to
 * patch pods the run just takes these 90 s longer.
 */
static int ops_hurry(void *context, size_t server, const char *fingerprint, struct err *err)
{
	struct kube_ops *ops = context;
	cJSON *annotations = json_object(HURRY_ANNOTATION, json_string(fingerprint), NULL);
	_cleanup_free_ char *body =
	    json_text_take(json_object("metadata", json_object("annotations", annotations, NULL), NULL));
	_cleanup_free_ char *object =
	    kube_path("/api/v1", ops->state->namespace_name, "pods", ops->servers[server]->name);
	_cleanup_free_ char *path = xasprintf("%s?fieldManager=" MANIFEST_MANAGED_BY, object);
	_cleanup_(kube_call_release) struct kube_call call = {
		.method = KUBE_PATCH, .path = path, .content_type = "application/merge-patch+json", .body = body
	};

	if (ops->slow)
		return 0;
	if (kube_client_perform(ops->client, &call, 1, in_ms(REQUEST_MS), err) < 0)
		return -1;
	ops->slow = call.err.kind == ERR_FORBIDDEN;
	return 0;
}

static int64_t ops_now_s(void *context)
{
	(void)context;
	return clock_wall_s();
}

/* --------------------------------------------------------------------------------------------- all */

/* A server that is down now would return with an old certificate, or trust no other server. */
static int take_servers(struct kube_ops *ops, struct err *err)
{
	const struct cluster_state *state = ops->state;
	int64_t wanted = 0;

	ops->servers = xcalloc(state->server_count + 1, sizeof(*ops->servers));
	for (size_t i = 0; i < state->server_count; i++) {
		const struct server *server = &state->servers[i];

		if (!cluster_state_wants_ordinal(state, server->ordinal))
			continue;
		if (!server->has_pod || !server->container || !agent_view_answered(&server->view)) {
			_cleanup_free_ char *health = printed_command(cluster_state_target(state), "health");

			err_set(err, ERR_REFUSED,
			        "%s does not answer: certificates are renewed only while all servers do", server->name);
			return err_hint(err, "wait until `%s` says HEALTHY, then run this again", health);
		}
		ops->servers[ops->count++] = server;
		wanted++;
	}
	if (wanted == 0 || wanted < state->set.replicas)
		return err_set(err, ERR_REFUSED, "statefulset.apps/%s does not have all its servers", state->set.name);
	return 0;
}

int rotate_certs(struct kube_client *client, const struct cluster_state *state, const struct access *access,
                 const struct renew_request *request, const struct progress *progress, int64_t deadline_ms,
                 struct err *err)
{
	struct kube_ops context = { .client = client,
		                    .state = state,
		                    .access = access,
		                    .tls_name = xasprintf("%s-tls", state->set.name),
		                    .ca_name = xasprintf("%s-ca", state->set.name) };
	struct renew_order order = { .request = request,
		                     .connection = state->connection,
		                     .name = state->set.name,
		                     .namespace_name = state->namespace_name };
	struct renew_ops ops = { .context = &context,
		                 .server_name = ops_server_name,
		                 .read = ops_read,
		                 .write = ops_write,
		                 .present = ops_present,
		                 .reload = ops_reload,
		                 .hurry = ops_hurry,
		                 .now_s = ops_now_s,
		                 .clock.context = client };
	int status = take_servers(&context, err);

	ops.count = context.count;
	if (status == 0)
		status = renew_run(&ops, &order, progress, deadline_ms, err);
	json_free_secret(context.tls);
	json_free_secret(context.ca);
	free(context.servers);
	free(context.tls_name);
	free(context.ca_name);
	return status;
}
