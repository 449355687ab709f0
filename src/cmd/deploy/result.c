#include "result.h"

#include "cmd/common/ca_notes.h"
#include "cmd/common/owner_notes.h"
#include "cmd/screen/health.h"
#include "consul/manifest/ui_service.h"
#include "consul/model/labels.h"
#include "consul/model/ports.h"
#include "tasks/backup/schedule/status.h"
#include "tasks/deploy/addresses.h"
#include "tasks/deploy/stages/new_ca.h"

void deploy_warn_access(const struct deploy_screen *screen, enum manifest_acls acls)
{
	const struct cmd_context *context = screen->context;
	const bool allows = acls == MANIFEST_ACLS_ALLOW;
	_cleanup_free_ char *command = printed_command(cluster_target(screen->run->cluster),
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
static void print_dns(const struct deploy_screen *screen, enum manifest_acls acls)
{
	_cleanup_free_ char *command = printed_command(cluster_target(screen->run->cluster), "client dns");
	const enum tristate works = acls == MANIFEST_ACLS_DENY ? deploy_ask_dns(screen->run) : TRISTATE_YES;
	const char *text = "; for CoreDNS";

	if (works == TRISTATE_UNSET)
		text = ", not checked; to allow DNS queries with ACLs enabled, run";
	else if (works == TRISTATE_NO)
		text = ", no results; run";
	cmd_print_field(screen->context, "DNS", "port %d%s: %s", PORT_DNS, text, command);
}

static void print_outside(const struct deploy_screen *screen, const struct strv *addresses)
{
	const struct term *term = &screen->context->output_term;
	_cleanup_buf_ struct buf out = BUF_TEXT;

	for (size_t i = 0; i < addresses->count; i++) {
		_cleanup_free_ char *shown = term_visible(term, addresses->items[i]);
		_cleanup_free_ char *line = xasprintf("%-8s %s", "outside", shown);

		term_add_line(&out, term, line, "  ");
	}
	fputs(buf_text(&out), screen->context->output);
}

/* Prints the line for a certificate that is not due yet. A certificate that ends with its own CA needs no line. */
static void print_next_renewal(const struct deploy_screen *screen, const struct deploy_renewal *renewal)
{
	const struct lifetime_end *first = &renewal->first;
	/* `from` is the first full day of the renewal period. */
	_cleanup_free_ char *from = clock_format_rfc3339(first->at_s - first->window_s + CERTIFICATE_DAY_S);
	_cleanup_free_ char *end = clock_format_rfc3339(first->at_s);

	if (renewal->renewer)
		cmd_print_field(screen->context, "renewal",
		                "%s renews the servers' certificate; the client agents' certificate expires on %.10s: "
		                "to renew it, run deploy after %.10s with --tls-ca-cert and --tls-ca-key",
		                renewal->renewer, end, from);
	else if (renewal->extension_needs_key)
		cmd_print_field(screen->context, "renewal",
		                "a certificate expires on %.10s; to extend it, run deploy with --tls-ca-cert and "
		                "--tls-ca-key",
		                end);
	else if (first->is_with_ca)
		return;
	else if (renewal->has_failed)
		cmd_print_field(screen->context, "renewal", "run deploy again; a certificate expires on %.10s", end);
	else
		cmd_print_field(screen->context, "renewal",
		                "run deploy after %.10s to renew a certificate that expires on %.10s", from, end);
}

/* Prints the "renewal" line, unless the certificates need nothing before the CA is replaced. */
static void print_renewal(const struct deploy_screen *screen, const struct deploy_renewal *renewal)
{
	const struct lifetime_end *first = &renewal->first;
	_cleanup_free_ char *end = clock_format_rfc3339(first->at_s);
	_cleanup_free_ char *authority_end = clock_format_rfc3339(renewal->early_expiry.authority.not_after);

	if (early_expiry_precedes_renewal(&renewal->early_expiry))
		cmd_print_field(screen->context, "renewal", "reissue the certificate before its CA expires on %.10s",
		                authority_end);
	else if (first->at_s - screen->run->request.now_s >= first->window_s)
		print_next_renewal(screen, renewal);
	else if (first->at_s > 0)
		cmd_print_field(screen->context, "renewal", "%s; a certificate expires on %.10s",
		                renewal->has_failed ? "overdue" : "needs a new CA", end);
	else if (renewal->renewer)
		cmd_print_field(screen->context, "renewal", "handled by %s", renewal->renewer);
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
static void print_backup(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct apply_object *cron_job = apply_list_find(&round->wanted.schedule, "CronJob", NULL);
	const bool has_none = screen->run->request.has_schedule ? screen->options->schedule.remove
	                                                        : round->observed.existing.schedule.is_absent;

	/* Unlike the object that was sent, the API server's response has the fields that the user has edited. */
	if (cron_job)
		print_schedule(screen->context, cron_job->result ? cron_job->result : cron_job->json);
	else if (has_none)
		cmd_print_field(screen->context, "backup", "%s", HEALTH_NO_BACKUP);
}

/* Prints the address, the CA, the token and the next commands. */
static void print_addresses(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct cmd_context *context = screen->context;
	const char *namespace_name = screen->run->request.namespace_name, *name = screen->run->request.name;
	const bool tls = wanted->settings.tls == MANIFEST_TLS_ON;
	_cleanup_free_ char *ui = printed_command(cluster_target(screen->run->cluster), "ui");
	_cleanup_free_ char *login = printed_command(cluster_target(screen->run->cluster), "ui --create-token");
	_cleanup_strv_ struct strv outside = STRV_INIT, notes = STRV_INIT;

	fprintf(context->output, "\n%-8s %s://%s-client.%s.svc:%d\n", "address", tls ? "https" : "http", name,
	        namespace_name, tls ? PORT_HTTPS : PORT_HTTP);
	deploy_find_addresses(screen->run, &wanted->settings, &outside, &notes);
	print_outside(screen, &outside);
	print_dns(screen, wanted->settings.acls);
	if (wanted->settings.tls != MANIFEST_TLS_OFF && wanted->publishes)
		fprintf(context->output, "%-8s configmap/%s-ca, key %s\n", "CA", name, MANIFEST_KEY_AUTHORITY);
	else if (wanted->settings.tls != MANIFEST_TLS_OFF)
		fprintf(context->output, "%-8s secret/%s, key %s\n", "CA", wanted->tls_secret, MANIFEST_KEY_AUTHORITY);
	print_renewal(screen, &wanted->renewal);
	if (wanted->settings.acls)
		fprintf(context->output, "%-8s secret/%s-acl-bootstrap, key %s\n", "token", name, MANIFEST_KEY_TOKEN);
	if (wanted->settings.acls && json_get(wanted->settings.values, VALUES_UI))
		cmd_print_field(context, "login", "%s", login);
	print_backup(screen, round);
	cmd_print_field(context, "browser", "%s", ui);
	cmd_print_field(context, "clients", "%s", "kubectl consul client --help");
	fflush(context->output);
	for (size_t i = 0; i < notes.count; i++)
		cmd_notify(context, "%s", notes.items[i]);
}

void deploy_print_wait_commands(const struct deploy_screen *screen)
{
	ARRAY_FOR_EACH (name, screen->run->sets.items, screen->run->sets.count) {
		_cleanup_free_ char *command =
		    printed_command(cluster_target(deploy_cluster(screen->run, *name)), "health --wait");

		cmd_notify(screen->context, "To wait for the servers: %s", command);
	}
}

static void print_access_steps(const struct deploy_screen *screen)
{
	fflush(screen->context->output);
	ARRAY_FOR_EACH (step, screen->run->access_steps.items, screen->run->access_steps.count)
		cmd_notify(screen->context, "%s", *step);
}

static int print_ca_steps(const struct deploy_screen *screen, struct err *err)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	if (deploy_find_ca_steps(screen->run, &steps, err) < 0)
		return -1;
	ca_notes_print(screen->context,
	               "the servers have a new CA; to reconnect the clients, follow these steps in order:", &steps);
	return 0;
}

static void advise_agents(const struct deploy_screen *screen, const struct deploy_changeover *changeover)
{
	_cleanup_free_ char *command = printed_text(cluster_target(screen->run->cluster),
	                                            "kubectl consul client agent {set} | kubectl apply -f - {context}");

	if (!changeover->agents_must_follow)
		return;
	cmd_notify(
	    screen->context,
	    "Warning: the client agents still use their previous addresses or ports. To update and restart them:");
	cmd_notify(screen->context, "  %s", command);
	if (json_get(changeover->ports_after, "open"))
		cmd_notify(screen->context,
		           "Then run deploy again to close the previous ports in the NetworkPolicies.");
}

/* Prints why the run has stopped before the round's first stage, and how to continue. */
static void print_pause(const struct deploy_screen *screen, const struct deploy_round *round)
{
	const struct deploy_stage *stage = &round->plan.stages[0];
	_cleanup_free_ char *words = deploy_resume_arguments(screen->run, "pause");
	_cleanup_free_ char *command = printed_command(cluster_target(screen->run->cluster), words);

	cmd_print(screen->context, "paused: clients %s be cut off by the next stage, \"%s\"",
	          stage->cuts_off_clients ? "would" : "may", stage->title);
	ca_notes_print(screen->context,
	               "to update the clients, follow these steps in order:", &round->plan.client_steps);
	cmd_print(screen->context,
	          "%supdate any clients that the plugin cannot find or read; for their settings, see: kubectl consul "
	          "explain security",
	          round->plan.client_steps.count > 0 ? "also " : "");
	cmd_print(screen->context, "when the clients are updated, continue; this command checks them again:");
	cmd_print(screen->context, "  %s", command);
}

static void print_result(struct deploy_screen *screen, const struct deploy_round *round)
{
	if (screen->options->wait) {
		print_addresses(screen, round);
	} else {
		if (round->wanted.renewal.agents_are_old)
			cmd_notify(screen->context,
			           "Warning: with --wait=false the agents' certificate is not renewed");
		deploy_print_wait_commands(screen);
	}
	print_access_steps(screen);
	if (!declaration_find(&screen->run->clients, DECLARED_AGENTS_KEY))
		advise_agents(screen, &round->wanted.changeover);
	deploy_warn_access(screen, round->wanted.settings.acls);
	if (screen->options->wait && round->observed.existing.set)
		schedule_warn_if_off(screen->run->cluster, &screen->run->user.progress);
	if (strv_contains(&screen->run->said, "owner"))
		owner_warn(screen->context, &screen->owner);
	deploy_print_client_steps(screen, "Warning: unless you have updated the clients, follow these steps now:");
}

void deploy_print_no_problem(const struct deploy_screen *screen)
{
	_cleanup_buf_ struct buf line = BUF_TEXT;

	term_add_wrapped(&line, "no problems found, and nothing was changed; to deploy, omit --preflight",
	                 term_prose_width(&screen->context->output_term), "");
	fprintf(screen->context->output, "\n%s\n", buf_text(&line));
}

int deploy_print_result(struct deploy_screen *screen, const struct deploy_round *round, struct err *err)
{
	if (round->plan.stages[0].pauses) {
		deploy_print_new_warnings(screen, round);
		print_pause(screen, round);
	} else {
		print_result(screen, round);
	}
	return print_ca_steps(screen, err);
}

int deploy_print_secrets_result(const struct deploy_screen *screen, const struct deploy_round *round, struct err *err)
{
	if (round->observed.existing.state == DEPLOY_LIVE && screen->options->wait) {
		print_addresses(screen, round);
		print_access_steps(screen);
	} else {
		cmd_notify(screen->context,
		           "After the sync, run this command again%s to wait for the servers and complete their setup.",
		           screen->options->wait ? "" : " without --wait=false");
	}
	return print_ca_steps(screen, err);
}
