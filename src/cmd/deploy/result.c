/* This file prints how clients connect to the cluster, at the end of a deploy. */
#include "clients.h"

#include "certificate.h"
#include "cmd/screen/health.h"
#include "consul/manifest/ui_service.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "consul/observe/inventory/client_access.h"
#include "exposure.h"

void deploy_warn_access(const struct deploy_run *run, enum manifest_acls acls)
{
	const struct cmd_context *context = run->context;
	const bool allows = acls == MANIFEST_ACLS_ALLOW;
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster),
	                                               allows ? "deploy --acl-default-policy deny" : "deploy --acls");

	if (acls == MANIFEST_ACLS_DENY)
		return;
	if (allows)
		cmd_notify(context,
		           "Warning: requests without an ACL token can still read and write everything; when all "
		           "clients have tokens, run: %s",
		           command);
	else
		cmd_notify(context,
		           "Warning: anyone who can reach the servers can read and write everything, because ACLs are "
		           "disabled; to enable them: %s",
		           command);
}

/*
 * Prints the "DNS" line. With the default ACL policy "deny", DNS works only after `client dns` has run. In that case,
 * the function asks the leader whether DNS queries succeed.
 */
static void print_dns(const struct deploy_run *run, enum manifest_acls acls)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;
	const struct client_access *seen = &state.diagnostics.clients;
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), "client dns");
	_cleanup_err_ struct err ignored = ERR_INIT;
	const char *text = "; for CoreDNS";

	if (acls == MANIFEST_ACLS_DENY) {
		if (deploy_observe(run, run->request.name, &state, &ignored) < 0 ||
		    client_access_ask_dns(run->cluster->client, &state, deploy_deadline_ms(run), &ignored) < 0 ||
		    !seen->dns_name || (seen->dns_code != 0 && seen->dns_code != DNS_NXDOMAIN))
			text = ", not checked; to allow DNS queries with ACLs enabled, run";
		else if (seen->dns_code != 0)
			text = ", no results; run";
	}
	cmd_print_field(run->context, "DNS", "port %d%s: %s", PORT_DNS, text, command);
}

static void print_schedule(const struct cmd_context *context, const cJSON *cron_job)
{
	const char *when = json_string_at(cron_job, "spec.schedule");
	const char *remote = manifest_remote_of(json_at(cron_job, SCHEDULE_TEMPLATE));
	_cleanup_free_ char *line = NULL, *shown = NULL;

	if (json_bool_at(cron_job, "spec.suspend", false))
		when = "suspended";
	else if (!when)
		when = "scheduled";
	else if (str_equal(when, SCHEDULE_CRON))
		when = "daily";
	if (remote)
		line = xasprintf("%s, to %s", when, remote);
	else
		line = xasprintf("%s, " HEALTH_ONLY_HERE ": kubectl consul explain backup", when);
	shown = str_visible(line, 0);
	cmd_print_field(context, "backup", "%s", shown);
}

/* Prints the "backup" line, unless the run has not read the schedule. */
static void print_backup(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct apply_object *cron_job = apply_list_find(&round->wanted.schedule, "CronJob", NULL);
	const bool has_none =
	    run->request.has_schedule ? run->options->schedule.remove : round->observed.existing.schedule.is_absent;

	/* Unlike the object that was sent, the API server's response has the fields that the user has edited. */
	if (cron_job)
		print_schedule(run->context, cron_job->result ? cron_job->result : cron_job->json);
	else if (has_none)
		cmd_print_field(run->context, "backup", "%s", HEALTH_NO_BACKUP);
}

void deploy_print_addresses(const struct deploy_run *run, const struct deploy_round *round)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct cmd_context *context = run->context;
	const char *namespace_name = run->request.namespace_name, *name = run->request.name;
	const bool tls = wanted->settings.tls == MANIFEST_TLS_ON;
	_cleanup_free_ char *ui = printed_command(cluster_target(run->cluster), "ui");
	_cleanup_free_ char *login = printed_command(cluster_target(run->cluster), "ui --create-token");
	_cleanup_strv_ struct strv notes = STRV_INIT;

	fprintf(context->output, "\n%-8s %s://%s-client.%s.svc:%d\n", "address", tls ? "https" : "http", name,
	        namespace_name, tls ? PORT_HTTPS : PORT_HTTP);
	deploy_print_exposure(run, &wanted->settings, &notes);
	print_dns(run, wanted->settings.acls);
	if (wanted->settings.tls != MANIFEST_TLS_OFF && wanted->publishes)
		fprintf(context->output, "%-8s configmap/%s-ca, key %s\n", "CA", name, MANIFEST_KEY_AUTHORITY);
	else if (wanted->settings.tls != MANIFEST_TLS_OFF)
		fprintf(context->output, "%-8s secret/%s, key %s\n", "CA", wanted->tls_secret, MANIFEST_KEY_AUTHORITY);
	deploy_print_renewal(run, &wanted->renewal);
	if (wanted->settings.acls)
		fprintf(context->output, "%-8s secret/%s-acl-bootstrap, key %s\n", "token", name, MANIFEST_KEY_TOKEN);
	if (wanted->settings.acls && json_get(wanted->settings.values, VALUES_UI))
		cmd_print_field(context, "login", "%s", login);
	print_backup(run, round);
	cmd_print_field(context, "browser", "%s", ui);
	cmd_print_field(context, "clients", "%s", "kubectl consul client --help");
	fflush(context->output);
	for (size_t i = 0; i < notes.count; i++)
		cmd_notify(context, "%s", notes.items[i]);
}
