#include "tasks/backup/restore/clients.h"

#include "tasks/backup/restore/peers.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/tokens/record.h"
#include "consul/observe/inventory/token_holders.h"
#include "consul/plan/agents.h"
#include "consul/plan/request.h"
#include "util/format.h"
#include "util/json.h"

void restore_clients_release(struct restore_clients *clients)
{
	auth_methods_release(&clients->methods);
	mesh_ca_release(&clients->mesh);
	restore_ca_release(&clients->ca);
	*clients = (struct restore_clients){ 0 };
}

int restore_clients_check(const struct acl_caller *caller, struct cluster_state *state, struct restore_clients *clients,
                          struct err *err)
{
	if (token_holders_read(caller->client, caller->access, state,
	                       kube_deadline(caller->client, REQUEST_REQUIRED, caller->deadline_ms), err) < 0)
		return -1;
	clients->state = state;
	return 0;
}

/* -------------------------------------------------------------------------------------------- restarts */

static bool loses_token(const struct inventory_workload *workload, const void *context)
{
	const struct restore_clients *clients = context;
	const struct token_holders *holders = &clients->state->diagnostics.tokens;

	return holders->are_logins_known &&
	       login_tokens_may_have_lost(&holders->logins, workload, clients->uploaded_at);
}

/*
 * Returns true if the agents use auto_encrypt, in which case the mesh CA signs their certificates. Agents created by
 * `client agent` use auto_encrypt if the mesh and TLS are enabled.
 */
static bool uses_auto_encrypt(const struct restore_clients *clients, const struct inventory_workload *agent)
{
	_cleanup_free_ char *template = agent->template ? json_text(agent->template) : NULL;

	if (agent->is_ours)
		return clients->state->agent.https_port > 0;
	return template && strstr(template, "auto_encrypt");
}

static bool holds_former_certificate(const struct inventory_workload *workload, const void *context)
{
	const struct restore_clients *clients = context;

	if (!clients->mesh.is_replaced)
		return false;
	if (workload->component == COMPONENT_AGENT)
		return uses_auto_encrypt(clients, workload);
	return workload->component == COMPONENT_MESH || workload->component == COMPONENT_GATEWAY;
}

/*
 * Returns true if the workload's Secret will get a different token. If Consul does not recognize a client's token,
 * `client app` and `client prometheus` issue a new token. The other `client` commands recreate the same token.
 */
static bool gets_new_token(const struct inventory_workload *workload, const void *context)
{
	const struct restore_clients *clients = context;
	const struct token_holders *holders = &clients->state->diagnostics.tokens;
	const char *name = workload->credentials.token.source.name;

	JSON_FOR_EACH (secret, name ? clients->state->inventory.secrets : NULL) {
		_cleanup_free_ char *place = NULL;

		if (!str_equal(json_string_at(secret, "metadata.name"), name) ||
		    !str_equal(json_string_at(secret, "metadata.namespace"), workload->namespace_name))
			continue;
		place = client_secret_text(secret);
		ARRAY_FOR_EACH (lost, holders->lost_secrets, holders->lost_secret_count)
			if (str_equal(lost->place, place))
				return true;
	}
	return false;
}

static bool holds_former_ca(const struct inventory_workload *workload, const void *context)
{
	const struct restore_clients *clients = context;

	return restore_ca_needs_restart(&clients->ca, workload);
}

/* An application cannot connect until it has loaded the CA, and its new pods need neither an injector nor a mesh CA. */
static bool restarts_first(const struct inventory_workload *workload, const void *context)
{
	return workload->component == COMPONENT_APPLICATION && holds_former_ca(workload, context);
}

static bool needs_restart(const struct inventory_workload *workload, const void *context)
{
	return holds_former_ca(workload, context) || holds_former_certificate(workload, context) ||
	       loses_token(workload, context) || gets_new_token(workload, context);
}

static void add_names(struct strv *lines, const char *text, const struct strv *names)
{
	_cleanup_free_ char *list = list_names(names);

	if (names->count > 0)
		strv_addf(lines, "%s: %s.", text, list);
}

static void name_workloads(const struct restore_clients *clients, restart_test *test, const char *text,
                           struct strv *lines)
{
	const struct cluster_state *state = clients->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if ((workload->pod_count > 0 || !workload->pods_known) && test(workload, clients))
			strv_take(&names, inventory_workload_text(workload, state->namespace_name));
	add_names(lines, text, &names);
}

static void add_restarts(const struct restore_clients *clients, restart_test *test, const char *heading,
                         struct strv *lines)
{
	const struct cluster_state *state = clients->state;
	_cleanup_restart_steps_ struct restart_steps steps =
	    restart_steps_of(&state->inventory, test, clients, cluster_state_target(state));

	if (steps.count == 0)
		return;
	name_workloads(clients, loses_token,
	               "These workloads have no login token, and log in only when their pods start", lines);
	name_workloads(clients, holds_former_certificate,
	               "These workloads hold certificates signed by the previous mesh CA", lines);
	name_workloads(clients, gets_new_token, "These workloads must load a reissued token", lines);
	strv_add(lines, heading);
	restart_steps_lines(&steps, lines);
}

static void add_unchecked(const struct restore_clients *clients, struct strv *lines)
{
	const struct server *leader = cluster_state_claimed_leader(clients->state);
	_cleanup_gaps_ struct gaps tokens = { 0 };

	if (clients->mesh.is_replaced || (leader && leader->view.self.acls_enabled > 0))
		gaps_warn(&clients->state->inventory.gaps, lines);
	gaps_add(&tokens, GAP_CLIENTS, "the clients' tokens", &clients->state->diagnostics.tokens.err, NULL);
	gaps_warn(&tokens, lines);
	gaps_warn(&clients->methods.gaps, lines);
	gaps_warn(&clients->mesh.gaps, lines);
}

/* -------------------------------------------------------------------------------------------- the plan */

static void describe_mesh(const struct restore_clients *clients, const char *saved, struct strv *lines)
{
	const char *current = clients->mesh.trust_domain;

	if (!clients->mesh.is_replaced)
		return;
	if (!saved)
		strv_add(lines, "The snapshot has no mesh CA, so Consul will create a new mesh CA and trust domain.");
	else if (current && !str_equal_nocase(current, saved))
		strv_addf(lines,
		          "The snapshot comes from another installation. Its mesh CA replaces the current one, and the "
		          "trust domain changes from %s to %s.",
		          current, saved);
	else
		strv_add(
		    lines,
		    "The root certificate of the mesh CA will be replaced, because the snapshot has a different one.");
}

void restore_clients_describe(const struct restore_clients *clients, const struct snapshot_credentials *saved,
                              struct strv *lines)
{
	restore_ca_describe(&clients->ca, lines);
	describe_mesh(clients, saved->trust_domain, lines);
	add_unchecked(clients, lines);
	add_restarts(clients, needs_restart,
	             "After the restore, you must restart these workloads in this order:", lines);
}

/* -------------------------------------------------------------------------------------- the last lines */

static void add_command(struct strv *lines, const struct cluster_state *state, const char *words)
{
	_cleanup_free_ char *command = printed_command(cluster_state_target(state), words);

	strv_addf(lines, RESTART_COMMAND_INDENT "%s", command);
}

/* Helm does not run a Job again that still exists. */
static void conclude_acl_job(const struct restore_clients *clients, struct strv *lines)
{
	const struct cluster_state *state = clients->state;
	const char *job = state->inventory.unfinished_job.name;
	_cleanup_free_ char *word = job && str_ends_with(job, "-acl-init") ? shell_quote(job) : NULL;
	_cleanup_free_ char *upgrade = owner_advice_reapply(state);

	if (!clients->needs_acl_job)
		return;
	strv_add(lines,
	         "Run the chart's ACL job again, so that the servers and the chart's workloads get their tokens:");
	if (word)
		strv_take(lines, printed_text(cluster_state_target(state),
		                              RESTART_COMMAND_INDENT "kubectl delete %s {namespace} --ignore-not-found",
		                              word));
	strv_addf(lines, RESTART_COMMAND_INDENT "%s", upgrade ? upgrade : "kubectl consul explain CON615");
}

/* Returns whether the agents that `restart --agents` accepts must restart to load the restored mesh CA. */
static bool agents_need_mesh_ca(const struct restore_clients *clients)
{
	const struct inventory *inventory = &clients->state->inventory;
	const struct mesh_ca *mesh = &clients->mesh;
	bool has_daemon_set = false;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		has_daemon_set |= agents_are_in(workload);
	return has_daemon_set && (mesh->stale_servers.count > 0 || (mesh->is_replaced && !err_is_set(&mesh->failure)));
}

/*
 * The agents restart before the servers. The servers trust only the restored CA, so an agent whose certificate is from
 * the previous CA works only as long as its existing connections.
 */
static void conclude_agents(const struct restore_clients *clients, struct strv *lines)
{
	const struct inventory *inventory = &clients->state->inventory;
	bool holds_certificate = false;

	if (!agents_need_mesh_ca(clients))
		return;
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		holds_certificate |=
		    workload->component == COMPONENT_AGENT && holds_former_certificate(workload, clients);
	if (holds_certificate)
		strv_add(lines,
		         "The servers accept no new connection from a client agent whose certificate is from the "
		         "previous mesh CA. Restart the agents before any server restarts:");
	else
		strv_add(lines, "The client agents were not checked, and may use the previous mesh CA for about 11 "
		                "minutes. To reload the CA now:");
	add_command(lines, clients->state, "restart --agents");
}

static void conclude_ca(const struct restore_clients *clients, struct strv *lines)
{
	const struct cluster_state *state = clients->state;
	_cleanup_restart_steps_ struct restart_steps steps =
	    restart_steps_of(&state->inventory, restarts_first, clients, cluster_state_target(state));

	restore_ca_conclude(&clients->ca, lines);
	if (steps.count == 0)
		return;
	strv_add(lines, "The servers have a new CA. Restart the applications that still use the previous CA:");
	ARRAY_FOR_EACH (step, steps.items, steps.count)
		restart_step_lines(step, lines);
}

static bool needs_later_restart(const struct inventory_workload *workload, const void *context)
{
	if (restarts_first(workload, context))
		return false;
	return needs_restart(workload, context) && !(agents_are_in(workload) && agents_need_mesh_ca(context));
}

static void advise_restart(const struct cluster_state *state, struct strv *lines)
{
	_cleanup_err_ struct err refusal = ERR_INIT;

	if (request_check_goal(state, &(struct advice){ .kind = ADVICE_RESTART }, &refusal) < 0 &&
	    refusal.kind == ERR_REFUSED) {
		strv_addf(lines, "Wait for that, because the plugin cannot restart the servers safely: %s.",
		          refusal.message);
		return;
	}
	strv_add(lines, "To reload it now, restart the servers:");
	add_command(lines, state, "restart");
}

static void conclude_mesh(const struct restore_clients *clients, struct strv *lines)
{
	const struct mesh_ca *mesh = &clients->mesh;
	_cleanup_free_ char *servers = list_names(&mesh->stale_servers);

	if (mesh->stale_servers.count > 0) {
		strv_addf(lines,
		          "These servers still use the previous mesh CA, so proxies may get no certificates: %s. "
		          "Agents reload the CA within about 11 minutes.",
		          servers);
		advise_restart(clients->state, lines);
	} else if (err_is_set(&mesh->failure)) {
		strv_addf(lines,
		          "The mesh CA does not work: %s. The CA now uses the provider and settings from the snapshot. "
		          "To see the servers' errors:",
		          mesh->failure.message);
		add_command(lines, clients->state, "logs --errors");
	}
}

static void conclude_logins(const struct restore_clients *clients, struct strv *lines)
{
	_cleanup_free_ char *command = NULL;

	if (clients->methods.failures.count == 0)
		return;
	strv_add_all(lines, &clients->methods.failures);
	/* The next step runs the ACL job, which also repairs the auth methods. */
	if (clients->needs_acl_job)
		return;
	command = owner_advice_reapply(clients->state);
	if (command) {
		strv_add(lines, "To repair the auth methods, run the chart's ACL job again:");
		strv_addf(lines, RESTART_COMMAND_INDENT "%s", command);
	} else {
		strv_add(lines, "Repair the auth methods before you restart any pod. For instructions:");
		strv_take(lines, printed_text(cluster_state_target(clients->state),
		                              RESTART_COMMAND_INDENT "kubectl consul explain CON647"));
	}
}

/* Adds the commands for the recorded clients without a Secret whose token is lost, and for missing permissions. */
static void add_recorded_clients(const struct cluster_state *state, struct strv *commands)
{
	const struct token_holders *holders = &state->diagnostics.tokens;
	_cleanup_(token_record_release) struct token_record record = {
		.data = cJSON_Duplicate(holders->record, true),
		.tokens = cJSON_Duplicate(holders->recorded_tokens, true),
		.installation = xstrdup_null(state->set.uid),
		.now_s = state->taken_at,
	};

	token_record_compare(&record);
	ARRAY_FOR_EACH (entry, record.entries, record.count) {
		const enum token_difference difference = token_entry_difference(&record, entry, NULL);
		_cleanup_free_ char *command = NULL;

		if (difference != TOKEN_OUTDATED && (difference != TOKEN_LOST || client_key_has_secret(entry->client)))
			continue;
		command = client_key_command(entry->client, cluster_state_target(state));
		strv_add_once(commands, command);
	}
}

static void conclude_tokens(const struct restore_clients *clients, struct strv *lines)
{
	const struct token_holders *holders = &clients->state->diagnostics.tokens;
	_cleanup_strv_ struct strv commands = STRV_INIT;

	ARRAY_FOR_EACH (lost, holders->lost_secrets, holders->lost_secret_count)
		strv_add_once(&commands, lost->command);
	add_recorded_clients(clients->state, &commands);
	if (commands.count > 0)
		strv_add(lines, "Reissue these tokens. Add any options that the plugin has not recorded:");
	ARRAY_FOR_EACH (command, commands.items, commands.count)
		strv_addf(lines, RESTART_COMMAND_INDENT "%s", *command);
}

void restore_clients_conclude(const struct restore_clients *clients, struct strv *lines)
{
	_cleanup_strv_ struct strv steps = STRV_INIT;

	conclude_logins(clients, &steps);
	conclude_acl_job(clients, &steps);
	conclude_tokens(clients, &steps);
	conclude_ca(clients, &steps);
	conclude_agents(clients, &steps);
	conclude_mesh(clients, &steps);
	restore_peers_steps(clients->earlier_state, clients->mesh.is_replaced, clients->mesh.stale_servers.count > 0,
	                    &steps);
	add_restarts(clients, needs_later_restart, "Restart these workloads in this order:", &steps);
	add_unchecked(clients, lines);
	if (steps.count == 0)
		return;
	strv_add(lines, "Warning: the data is restored, but some clients need the following steps.");
	strv_add_all(lines, &steps);
	strv_add(lines, "Then check the result:");
	add_command(lines, clients->state, "health --deep");
}
