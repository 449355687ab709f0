/*
 * Implements `kubectl consul client dns`, which allows Consul's DNS to resolve names when ACLs are enabled, and prints
 * the configuration block for CoreDNS.
 */
#include "consul/model/tls/encryption.h"
#include "run.h"
#include "tasks/clients/dns.h"
#include "util/json.h"

static const struct option dns_option_table[] = {
	CLIENT_OPTION(remove, OPTION_FLAG, "remove",
	              .help = "Revoke the permissions that this command granted to the anonymous token."),
	CLIENT_OPTION_DRY_RUN,
	{ 0 },
};

static void print_block(struct client_run *run, const struct dns_service *service)
{
	json_set(run->values, "service", json_string(service->name));
	json_set(run->values, "ip", json_stringf(strchr(service->ip, ':') ? "[%s]" : "%s", service->ip));
	json_set(run->values, "port", json_int(service->port));
	json_set(run->values, "domain", json_string(run->session.self->network.dns_domain));
	json_set(run->values, "ours", statefulset_is_ours(&run->session.state.set) ? json_string(service->ip) : NULL);
	manual_print_text(run->context->output, "dns", run->values, "");
}

static int run_dns(const struct cmd_context *context, int *ret_exit_code, struct err *err)
{
	const struct client_options *options = context->options;
	_cleanup_(client_release) struct client_run run = { .context = context };
	_cleanup_(dns_service_release) struct dns_service service = { 0 };

	(void)ret_exit_code;
	if (client_open(&run, err) < 0)
		return -1;
	if (!options->remove && client_dns_find_service(&run.session, &service, err) < 0)
		return -1;
	if (client_dns_allow(&run.session, !options->remove, err) < 0)
		return -1;
	if (service.ip)
		print_block(&run, &service);
	return 0;
}

const struct command cmd_client_dns = {
	.name = "client dns",
	.summary = "Allow DNS queries under ACLs, and print the CoreDNS settings",
	.options = dns_option_table,
	.options_size = sizeof(struct client_options),
	.changes = cmd_always,
	.run = run_dns,
};
