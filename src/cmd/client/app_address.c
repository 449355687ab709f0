/*
 * Chooses the Consul address for `client app`. By default, an application connects to the client agent on its node if
 * client agents are running, and to the servers otherwise.
 */
#include "consul/model/inventory/client_address.h"
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/labels.h"
#include "kube/rest/batch.h"
#include "run.h"
#include "util/json.h"

/* Holds the requests for the objects that determine which address is chosen. */
struct objects {
	const struct kube_call *secret, *service, *agents;
};

static const cJSON *object_of(const struct kube_call *call)
{
	return err_is_set(&call->err) ? NULL : call->json;
}

static void advise_on_new_agents(const struct client_run *run, struct strv *advice)
{
	strv_add(advice, "If the application registers services or uses locks, it needs client agents. Apply the "
	                 "output of the following command, then run this command again with --through agent:");
	strv_take(advice, printed_text(cluster_target(run->cluster), "  kubectl consul client agent {set}"));
}

static void advise_on_servers(const struct client_run *run, const struct objects *objects, bool has_agents,
                              struct strv *advice)
{
	const struct err *unread = &objects->agents->err;

	if (run->options->detail == CMD_BRIEF) {
		strv_addf(advice, "Service registrations and locks need %s (details: -o wide).",
		          has_agents ? "--through agent" : "client agents");
		return;
	}
	strv_add(
	    advice,
	    "The servers' address is suitable for service lookups and key/value access. However, a service "
	    "registration or a lock is tied to the server that accepted it, and can be lost if that server fails.");
	if (has_agents)
		strv_add(advice, "If the application registers services or uses locks, run this command again with "
		                 "--through agent.");
	else if (agent_view_has_client(&run->caller.server->view))
		strv_addf(advice,
		          "If the application registers services or uses locks, configure it with the address of a "
		          "client agent. Client agents are running, but their address could not be determined%s%s",
		          err_is_set(unread) ? ": " : ".", err_is_set(unread) ? unread->message : "");
	else if (statefulset_is_ours(&run->state.set))
		advise_on_new_agents(run, advice);
	else
		strv_add(advice,
		         "If the application registers services or uses locks, deploy client agents (client.enabled in "
		         "HashiCorp's chart). Then run this command again with --through agent.");
	if (json_bool_at(object_of(objects->service), "spec.publishNotReadyAddresses", false))
		strv_add(advice, "The Service at that address also includes servers that are not ready, so the "
		                 "application must retry failed requests.");
}

/* Sets *ret_agents to the address of the agents' Service if the Secret gets it. */
static int choose(struct client_run *run, const struct objects *objects, char **ret_agents, struct strv *advice,
                  struct err *err)
{
	const cJSON *secret = object_of(objects->secret), *agents = object_of(objects->agents);
	const bool is_ours = statefulset_is_ours(&run->state.set);
	const bool used_agent = app_secret_uses_agent(secret);
	_cleanup_free_ char *address = client_address_of_agents(&run->state, json_at(agents, "spec.template"));
	const bool has_agents = address && json_int_at(agents, "status.numberReady", 0) > 0;

	if (run->options->through == THROUGH_AUTO)
		run->secret.uses_agent = secret ? used_agent : has_agents;
	else
		run->secret.uses_agent = run->options->through == THROUGH_AGENT;
	if (run->secret.uses_agent && (!address || (!used_agent && objects->agents->err.kind == ERR_NOT_FOUND))) {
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
	if (run->secret.uses_agent && is_ours)
		*ret_agents = TAKE(address);
	else if (run->secret.uses_agent)
		json_set(run->values, "node_address", json_string(address));
	if (client_secret_is_edited(secret, APP_KEY_ADDRESS))
		return 0;
	if (!run->secret.uses_agent)
		advise_on_servers(run, objects, has_agents, advice);
	else if (!has_agents)
		strv_add(
		    advice,
		    "Found no ready client agent. Run a client agent on the pod's node, or use --through servers.");
	return 0;
}

static enum tristate omits_scheme(enum address_format format)
{
	return format == ADDRESS_FORMAT_UNSET ? TRISTATE_UNSET : tristate_of(format == ADDRESS_FORMAT_HOST_PORT);
}

static void follow_format(struct client_run *run, const struct app_route *route, struct strv *advice)
{
	if (app_route_omits_scheme(route))
		app_split_url(run->values, "node_address", "node_ssl");
	else if (route->omits_scheme == TRISTATE_UNSET && run->options->detail == CMD_WIDE &&
	         !client_secret_is_edited(route->secret, APP_KEY_ADDRESS))
		strv_add(advice, "For python-consul and Patroni, which reject a URL, add --address-format host-port.");
}

/* Prints the chosen address. An address that the user has edited is not shown, because it can contain a password. */
static void print_address(const struct client_run *run, const cJSON *secret, const cJSON *texts)
{
	const char *on_node = json_string_at(run->values, "node_address");
	const char *ssl = on_node ? json_string_at(run->values, "node_ssl") : json_string_at(texts, APP_KEY_SSL);

	if (!on_node && client_secret_is_edited(secret, APP_KEY_ADDRESS))
		cmd_notify(run->context, "Address: the edited value of " APP_KEY_ADDRESS " in secret/%s",
		           run->secret.name);
	else
		cmd_notify(run->context, "Address: %s (%s%s%s)",
		           on_node ? on_node : json_string_at(texts, APP_KEY_ADDRESS),
		           run->secret.uses_agent ? "the client agent on the pod's node" : "the servers",
		           ssl ? ", with " APP_KEY_SSL "=" : "", ssl ? ssl : "");
}

int client_add_address(struct client_run *run, cJSON **ret_texts, struct strv *advice, struct err *err)
{
	const struct kube_statefulset *set = &run->state.set;
	const bool is_ours = statefulset_is_ours(set);
	_cleanup_free_ char *service = client_address_service(&run->state);
	_cleanup_free_ char *agents = is_ours ? xasprintf("%s-agent", set->name) : client_chart_name(run, "-client");
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(run->caller.client, run->caller.deadline_ms);
	_cleanup_free_ char *agents_address = NULL;
	struct objects objects;
	struct app_route route;

	if (str_is_empty(service))
		return err_set(err, ERR_REFUSED, "cannot determine the address of %s: it has no serviceName",
		               set->name);
	objects.secret =
	    kube_batch_get(&batch, kube_object_path(KUBE_SECRETS, run->secret.namespace_name, run->secret.name));
	objects.service = kube_batch_get(&batch, kube_object_path(KUBE_SERVICES, run->state.namespace_name, service));
	objects.agents = kube_batch_get(&batch, kube_object_path(KUBE_DAEMONSETS, run->state.namespace_name, agents));
	if (kube_batch_wait(&batch, err) < 0 || client_read_ca(run, err) < 0)
		return -1;
	if (err_is_set(&objects.secret->err) && objects.secret->err.kind != ERR_NOT_FOUND) {
		err_copy(err, &objects.secret->err);
		return err_wrap(err, "secret/%s", run->secret.name);
	}
	if (choose(run, &objects, &agents_address, advice, err) < 0)
		return -1;
	route =
	    (struct app_route){ object_of(objects.secret), agents_address, omits_scheme(run->options->address_format) };
	*ret_texts = app_secret_texts(&run->endpoint, &run->state, run->caller.server, &route);
	json_set(run->values, "path", run->endpoint.uses_tls ? json_string(CLIENT_CA_DIRECTORY) : NULL);
	follow_format(run, &route, advice);
	print_address(run, route.secret, *ret_texts);
	return 0;
}
