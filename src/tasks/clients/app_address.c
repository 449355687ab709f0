#include "tasks/clients/app_address.h"

#include "consul/model/inventory/client_address.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tls/encryption.h"
#include "kube/rest/batch.h"
#include "util/json.h"

/* Holds the requests for the objects that determine which address is chosen. */
struct objects {
	const struct kube_call *secret, *service, *agents;
};

static const cJSON *object_of(const struct kube_call *call)
{
	return err_is_set(&call->err) ? NULL : call->json;
}

/* Sets *ret_agents to the address of the agents' Service if the Secret gets it. */
static int choose(struct client_session *session, const struct objects *objects, enum client_through through,
                  char **ret_agents, struct app_address *ret, struct err *err)
{
	const cJSON *secret = object_of(objects->secret), *agents = object_of(objects->agents);
	const bool is_ours = statefulset_is_ours(&session->state.set);
	const bool used_agent = app_secret_uses_agent(secret);
	_cleanup_free_ char *address = client_address_of_agents(&session->state, json_at(agents, "spec.template"));

	ret->has_agents = address && json_int_at(agents, "status.numberReady", 0) > 0;
	if (through == THROUGH_AUTO)
		session->secret.uses_agent = secret ? used_agent : ret->has_agents;
	else
		session->secret.uses_agent = through == THROUGH_AGENT;
	if (session->secret.uses_agent && (!address || (!used_agent && objects->agents->err.kind == ERR_NOT_FOUND))) {
		err_set(
		    err, ERR_REFUSED, "cannot determine the address of the client agents: %s",
		    agents
		        ? "they have no hostPort for HTTP, and none for HTTPS with a certificate from the servers' CA"
		        : objects->agents->err.message);
		return err_hint(err,
		                "pass --through servers, or set up client agents; see: kubectl consul explain agents");
	}
	/*
	 * Applications reach the plugin's own agents through a Service, so the Service's address is stored in the
	 * Secret. They reach other agents at the address of their node. That address differs from pod to pod, so it is
	 * put in the printed pod spec instead of the Secret.
	 */
	if (session->secret.uses_agent && is_ours)
		*ret_agents = TAKE(address);
	else if (session->secret.uses_agent)
		ret->on_node = TAKE(address);
	return 0;
}

int app_address_choose(struct client_session *session, enum client_through through, enum tristate omits_scheme,
                       struct app_address *ret, struct err *err)
{
	const struct kube_statefulset *set = &session->state.set;
	const bool is_ours = statefulset_is_ours(set);
	_cleanup_free_ char *service = client_address_service(&session->state);
	_cleanup_free_ char *agents =
	    is_ours ? xasprintf("%s-agent", set->name) : client_chart_name(session, "-client");
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(session->caller.client, session->caller.deadline_ms);
	_cleanup_free_ char *agents_address = NULL;
	struct objects objects;
	struct app_route route;

	if (str_is_empty(service))
		return err_set(err, ERR_REFUSED, "cannot determine the address of %s: it has no serviceName",
		               set->name);
	objects.secret = kube_batch_get(
	    &batch, kube_object_path(KUBE_SECRETS, session->secret.namespace_name, session->secret.name));
	objects.service =
	    kube_batch_get(&batch, kube_object_path(KUBE_SERVICES, session->state.namespace_name, service));
	objects.agents =
	    kube_batch_get(&batch, kube_object_path(KUBE_DAEMONSETS, session->state.namespace_name, agents));
	if (kube_batch_wait(&batch, err) < 0 ||
	    client_endpoint_read_ca(&session->endpoint, &session->caller, &session->state, err) < 0)
		return -1;
	if (err_is_set(&objects.secret->err) && objects.secret->err.kind != ERR_NOT_FOUND) {
		err_copy(err, &objects.secret->err);
		return err_wrap(err, "secret/%s", session->secret.name);
	}
	if (choose(session, &objects, through, &agents_address, ret, err) < 0)
		return -1;
	route = (struct app_route){ object_of(objects.secret), agents_address, omits_scheme };
	ret->texts = app_secret_texts(&session->endpoint, &session->state, session->caller.server, &route);
	ret->omits_scheme = app_route_omits_scheme(&route);
	ret->is_edited = client_secret_is_edited(route.secret, APP_KEY_ADDRESS);
	ret->includes_unready = json_bool_at(object_of(objects.service), "spec.publishNotReadyAddresses", false);
	if (err_is_set(&objects.agents->err))
		err_copy(&ret->agents_err, &objects.agents->err);
	return 0;
}

void app_address_release(struct app_address *address)
{
	cJSON_Delete(address->texts);
	free(address->on_node);
	err_release(&address->agents_err);
}
