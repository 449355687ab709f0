/* Prints the Consul address that `client app` has chosen, and advice about it. */
#include "consul/model/inventory/client_secrets.h"
#include "consul/model/labels.h"
#include "consul/model/tls/client_copy.h"
#include "consul/model/tls/encryption.h"
#include "run.h"
#include "util/json.h"

static void advise_on_new_agents(const struct client_run *run, struct strv *advice)
{
	strv_add(advice, "If the application registers services or uses locks, it needs client agents. Apply the "
	                 "output of the following command, then run this command again with --through agent:");
	strv_take(advice, printed_text(cluster_target(run->session.cluster), "  kubectl consul client agent {set}"));
}

static void advise_on_servers(const struct client_run *run, const struct app_address *address, struct strv *advice)
{
	const struct err *unread = &address->agents_err;

	if (run->options->detail == CMD_BRIEF) {
		strv_addf(advice, "Service registrations and locks need %s (details: -o wide).",
		          address->has_agents ? "--through agent" : "client agents");
		return;
	}
	strv_add(
	    advice,
	    "The servers' address is suitable for service lookups and key/value access. However, a service "
	    "registration or a lock is tied to the server that accepted it, and can be lost if that server fails.");
	if (address->has_agents)
		strv_add(advice, "If the application registers services or uses locks, run this command again with "
		                 "--through agent.");
	else if (agent_view_has_client(&run->session.caller.server->view))
		strv_addf(advice,
		          "If the application registers services or uses locks, configure it with the address of a "
		          "client agent. Client agents are running, but their address could not be determined%s%s",
		          err_is_set(unread) ? ": " : ".", err_is_set(unread) ? unread->message : "");
	else if (statefulset_is_ours(&run->session.state.set))
		advise_on_new_agents(run, advice);
	else
		strv_add(advice,
		         "If the application registers services or uses locks, deploy client agents (client.enabled in "
		         "HashiCorp's chart). Then run this command again with --through agent.");
	if (address->includes_unready)
		strv_add(advice, "The Service at that address also includes servers that are not ready, so the "
		                 "application must retry failed requests.");
}

static enum tristate omits_scheme(enum address_format format)
{
	return format == ADDRESS_FORMAT_UNSET ? TRISTATE_UNSET : tristate_of(format == ADDRESS_FORMAT_HOST_PORT);
}

/* Prints the chosen address. An address that the user has edited is not shown, because it can contain a password. */
static void print_address(const struct client_run *run, const struct app_address *address)
{
	const cJSON *texts = address->texts;
	const char *on_node = json_string_at(run->values, "node_address");
	const char *ssl = on_node ? json_string_at(run->values, "node_ssl") : json_string_at(texts, APP_KEY_SSL);

	if (!on_node && address->is_edited)
		cmd_notify(run->context, "Address: the edited value of " APP_KEY_ADDRESS " in secret/%s",
		           run->session.secret.name);
	else
		cmd_notify(run->context, "Address: %s (%s%s%s)",
		           on_node ? on_node : json_string_at(texts, APP_KEY_ADDRESS),
		           run->session.secret.uses_agent ? "the client agent on the pod's node" : "the servers",
		           ssl ? ", with " APP_KEY_SSL "=" : "", ssl ? ssl : "");
}

static void advise(const struct client_run *run, const struct app_address *address, struct strv *advice)
{
	const struct client_options *options = run->options;

	if (address->is_edited)
		return;
	if (!run->session.secret.uses_agent)
		advise_on_servers(run, address, advice);
	else if (!address->has_agents)
		strv_add(
		    advice,
		    "Found no ready client agent. Run a client agent on the pod's node, or use --through servers.");
	if (!address->omits_scheme && options->address_format == ADDRESS_FORMAT_UNSET && options->detail == CMD_WIDE)
		strv_add(advice, "For python-consul and Patroni, which reject a URL, add --address-format host-port.");
}

int client_add_address(struct client_run *run, cJSON **ret_texts, struct strv *advice, struct err *err)
{
	const struct client_options *options = run->options;
	_cleanup_(app_address_release) struct app_address address = { 0 };

	if (app_address_choose(&run->session, options->through, omits_scheme(options->address_format), &address, err) <
	    0)
		return -1;
	client_add_tls_values(run);
	json_set(run->values, "node_address", json_string(address.on_node));
	json_set(run->values, "path", run->session.endpoint.uses_tls ? json_string(CLIENT_CA_DIRECTORY) : NULL);
	if (address.omits_scheme)
		app_split_url(run->values, "node_address", "node_ssl");
	advise(run, &address, advice);
	print_address(run, &address);
	*ret_texts = TAKE(address.texts);
	return 0;
}
