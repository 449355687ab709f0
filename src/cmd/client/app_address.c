/* Where `client app` leads an application: to the client agent on its node if such agents run, else to the servers. */
#include <inttypes.h>

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "kube/rest/batch.h"
#include "run.h"
#include "util/json.h"

#define MOUNT_PATH  "/etc/consul-ca"
#define KEY_ADDRESS "CONSUL_HTTP_ADDR"

/*
 * HashiCorp's chart opens a port of each node for its agents. With auto_encrypt their certificates are of the mesh's
 * CA, which the Secret does not have. New string; NULL: there is no such port.
 */
static char *address_on_node(const cJSON *daemon_set)
{
	const cJSON *container = json_named(json_at(daemon_set, "spec.template.spec.containers"), "consul");
	const int64_t https = json_int_at(json_named(json_get(container, "ports"), "https"), "hostPort", 0);
	const int64_t http = json_int_at(json_named(json_get(container, "ports"), "http"), "hostPort", 0);
	_cleanup_free_ char *text = container ? json_text(container) : NULL;

	if (https > 0 && text && !strstr(text, "auto_encrypt"))
		return xasprintf("https://$(HOST_IP):%" PRId64, https);
	return http > 0 ? xasprintf("http://$(HOST_IP):%" PRId64, http) : NULL;
}

/* What the choice depends on. */
struct objects {
	const struct kube_call *secret, *service, *agents;
};

static const cJSON *object_of(const struct kube_call *call)
{
	return err_is_set(&call->err) ? NULL : call->json;
}

static void advise_on_servers(const struct client_run *run, const struct objects *objects, bool has_agents,
                              struct strv *advice)
{
	const struct err *unread = &objects->agents->err;

	strv_add(advice, "The address leads to the servers. That suits lookups and keys, but a service or a lock "
	                 "depends on the one server that took it.");
	if (has_agents)
		strv_add(advice, "If the application registers or locks, run this again with --through agent.");
	else if (agent_view_has_client(&run->caller.server->view))
		strv_addf(advice,
		          "If the application registers or locks, give it the address of a client agent. Some run, but "
		          "no way to them is known%s%s",
		          err_is_set(unread) ? ": " : ".", err_is_set(unread) ? unread->message : "");
	else if (statefulset_is_ours(&run->state.set))
		strv_take(advice, printed_text(cluster_target(run->cluster),
		                               "If the application registers or locks, add --through agent, after you "
		                               "have applied: kubectl consul client agent {set}"));
	else
		strv_add(advice, "If the application registers or locks, run client agents (in HashiCorp's chart: "
		                 "client.enabled), and then add --through agent.");
	if (json_bool_at(object_of(objects->service), "spec.publishNotReadyAddresses", false))
		strv_add(
		    advice,
		    "The Service at that address also lists servers that are not ready: the application must repeat a "
		    "request that fails.");
}

static int choose(struct client_run *run, const struct objects *objects, cJSON *texts, struct strv *advice,
                  struct err *err)
{
	const cJSON *secret = object_of(objects->secret), *agents = object_of(objects->agents);
	const bool is_ours = statefulset_is_ours(&run->state.set);
	const bool used_agent =
	    str_equal(json_string_at(secret, "metadata.annotations|" CLIENT_ANNOTATION_THROUGH), CLIENT_THROUGH_AGENT);
	_cleanup_free_ char *address =
	    is_ours ? xasprintf("http://%s-agent.%s.svc:%d", run->state.set.name, run->state.namespace_name, PORT_HTTP)
	            : address_on_node(agents);
	const bool has_agents = address && json_int_at(agents, "status.numberReady", 0) > 0;

	if (run->options->through == THROUGH_AUTO)
		run->secret.uses_agent = secret ? used_agent : has_agents;
	else
		run->secret.uses_agent = run->options->through == THROUGH_AGENT;
	if (run->secret.uses_agent && (!address || (!used_agent && objects->agents->err.kind == ERR_NOT_FOUND))) {
		err_set(err, ERR_REFUSED, "no way to client agents is known: %s",
		        agents ? "they have no hostPort that works with the servers' CA"
		               : objects->agents->err.message);
		return err_hint(err, "give --through servers, or set up the agents: kubectl consul explain clients");
	}
	/* A Secret cannot have the address of the node. */
	if (run->secret.uses_agent)
		json_set(is_ours ? texts : run->values, is_ours ? KEY_ADDRESS : "node_address", json_string(address));
	if (client_secret_is_edited(secret, KEY_ADDRESS))
		return 0;
	if (!run->secret.uses_agent)
		advise_on_servers(run, objects, has_agents, advice);
	else
		strv_addf(advice, "The %s to the client agent on the pod's node, which must have one.%s",
		          is_ours ? "address leads" : "printed lines lead",
		          has_agents ? "" : " No agent was seen to be ready; --through servers needs none.");
	return 0;
}

/* The Secret has the CA for either way, so that the way can change while pods mount it. */
static int add_servers(struct client_run *run, const char *service, cJSON *texts, struct err *err)
{
	_cleanup_free_ char *host = xasprintf("%s.%s.svc", service, run->state.namespace_name);

	if (client_add_authority(run, texts, err) < 0)
		return -1;
	json_set(texts, KEY_ADDRESS,
	         json_stringf("%s://%s:%" PRId64, json_string_at(run->values, "scheme"), host, run->port));
	if (run->self->https_port <= 0)
		return 0;
	json_set(run->values, "path", json_string(MOUNT_PATH));
	json_set(texts, "CONSUL_CACERT", json_string(MOUNT_PATH "/" MANIFEST_KEY_AUTHORITY));
	if (!certificate_has_name(&run->caller.server->view.certificate, host))
		json_set(texts, "CONSUL_TLS_SERVER_NAME", json_string(json_string_at(run->values, "server_name")));
	return 0;
}

int client_add_address(struct client_run *run, cJSON *texts, struct strv *advice, struct err *err)
{
	const struct kube_statefulset *set = &run->state.set;
	const bool is_ours = statefulset_is_ours(set);
	_cleanup_free_ char *service = is_ours ? xasprintf("%s-client", set->name) : xstrdup_null(set->service_name);
	_cleanup_free_ char *agents = is_ours ? xasprintf("%s-agent", set->name) : client_chart_name(run, "-client");
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(run->caller.client, run->caller.deadline_ms);
	struct objects objects;

	if (str_is_empty(service))
		return err_set(err, ERR_REFUSED, "%s names no Service: its address is not known", set->name);
	objects.secret =
	    kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, run->secret.namespace_name, run->secret.name));
	objects.service = kube_batch_get(&batch, kube_object_path(KUBE_SERVICES, run->state.namespace_name, service));
	objects.agents = kube_batch_get(&batch, kube_object_path(KUBE_DAEMONSETS, run->state.namespace_name, agents));
	if (kube_batch_wait(&batch, err) < 0 || add_servers(run, service, texts, err) < 0)
		return -1;
	if (err_is_set(&objects.secret->err) && objects.secret->err.kind != ERR_NOT_FOUND) {
		err_copy(err, &objects.secret->err);
		return err_wrap(err, "secret/%s", run->secret.name);
	}
	return choose(run, &objects, texts, advice, err);
}
