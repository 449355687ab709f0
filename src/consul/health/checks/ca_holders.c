/*
 * Findings 640 to 644 report clients that still have a previous CA of the servers, or a certificate issued by that CA.
 */
#include "consul/health/diagnosis.h"

#include "consul/health/remedies/remedy.h"
#include "consul/model/inventory/ca_steps.h"
#include "consul/model/inventory/client_secrets.h"
#include "util/format.h"

/* This limit keeps the combined command readable. The next run of `health` prints the remaining commands. */
#define COMMANDS_MAX 5

static void set_commands(struct finding *finding, const struct strv *commands)
{
	_cleanup_strv_ struct strv first = STRV_INIT;
	_cleanup_free_ char *command = NULL;

	for (size_t i = 0; i < commands->count && i < COMMANDS_MAX; i++)
		strv_add(&first, commands->items[i]);
	command = strv_join(&first, " && ", " && ");
	if (commands->count == 0)
		remedy_explain(finding);
	else
		finding_set_command(finding, "%s", command);
	if (commands->count > first.count)
		finding_add_evidence(finding, EVIDENCE_STATE,
		                     "the suggested command runs only the first %zu of %zu steps; afterward, run "
		                     "`health --deep` again to see the remaining steps",
		                     first.count, commands->count);
}

/*
 * Sets the finding's command to a sequence of commands that restart the workloads for which `needs_restart` returns
 * true. The workloads after the connect injector in that sequence must not restart before the injector does. If the
 * injector needs a restart but no command can restart it, the sequence omits those workloads.
 */
static void set_restarts(struct finding *finding, const struct ca_holders *holders, restart_test *needs_restart)
{
	const struct inventory *inventory = &holders->state->inventory;
	bool recreates_gateways = finding_is(finding, FINDING_PODS_HAVE_OLD_CA);
	_cleanup_restart_steps_ struct restart_steps steps =
	    restart_steps_of(inventory, needs_restart, holders, finding->target);
	_cleanup_strv_ struct strv commands = STRV_INIT;

	ARRAY_FOR_EACH (step, steps.items, steps.count) {
		strv_add_all(&commands, &step->commands);
		ARRAY_FOR_EACH (note, step->notes.items, step->notes.count)
			finding_add_evidence(finding, EVIDENCE_STATE, "%s", *note);
		if (step->commands.count == 0 && step->component == COMPONENT_INJECTOR) {
			recreates_gateways = false;
			break;
		}
	}
	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (!recreates_gateways || !workload->gateway || !ca_holder_of(holders, workload)->has_old_spec)
			continue;
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "the command deletes the API gateway %s, which is down until the injector recreates it",
		    workload->name);
		strv_take(&commands, ca_steps_gateway_command(workload, finding->target));
	}
	set_commands(finding, &commands);
}

static void add_clients(struct finding *finding, const struct ca_holders *holders, restart_test *passes)
{
	ARRAY_FOR_EACH (workload, holders->state->inventory.workloads, holders->state->inventory.count)
		if (passes(workload, holders))
			finding_add_client(finding, workload->namespace_name, workload->name);
}

/* Returns the names of the workloads that pass the test as a new string, or NULL if there are none. */
static char *names_of(const struct ca_holders *holders, restart_test *passes)
{
	const struct cluster_state *state = holders->state;
	_cleanup_strv_ struct strv names = STRV_INIT;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		if (passes(workload, holders))
			strv_take(&names, inventory_workload_text(workload, state->namespace_name));
	return names.count > 0 ? list_names(&names) : NULL;
}

/* ------------------------------------------------------------------------------------------- objects */

static void check_certificates(struct diagnosis *diagnosis, const struct ca_holders *holders)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *command = ca_steps_agents_command(state);

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const struct agent_certificate *certificate = ca_holder_of(holders, workload)->old_certificate;
		_cleanup_free_ char *name = NULL;
		struct finding *finding;

		if (!certificate)
			continue;
		name = inventory_workload_text(workload, state->namespace_name);
		finding = diagnosis_add(diagnosis, FINDING_AGENT_CERTIFICATE_UNTRUSTED, NULL,
		                        "the servers do not trust the certificate of the client agents in %s", name);
		finding_set_cause(finding,
		                  "the servers' CA has not signed the certificate in secret/%s; open connections keep "
		                  "working, but an agent that loads this certificate cannot open new ones",
		                  certificate->secret);
		finding_add_client(finding, workload->namespace_name, workload->name);
		if (workload->is_ours)
			finding_set_command(finding, "%s", command);
		else
			remedy_explain(finding);
	}
}

static bool has_old_source(const struct inventory_workload *workload, const void *context)
{
	return ca_holder_of(context, workload)->has_old_source;
}

static void check_copies(struct diagnosis *diagnosis, const struct ca_holders *holders)
{
	_cleanup_strv_ struct strv names = STRV_INIT, commands = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct finding *finding;

	for (size_t i = 0; i < holders->copy_count; i++) {
		char *command = ca_steps_copy_command(holders->state, holders->copies[i]);

		strv_take(&names, ca_steps_copy_text(holders->copies[i]));
		if (command)
			strv_take(&commands, command);
	}
	for (size_t i = 0; i < holders->secret_count; i++) {
		const cJSON *secret = holders->secrets[i];

		strv_take(&names, client_secret_text(secret));
		strv_take(&commands, client_secret_command(cluster_state_target(holders->state), secret));
	}
	if (names.count == 0)
		return;
	list = list_names(&names);
	finding = diagnosis_add(diagnosis, FINDING_CA_COPY_OUTDATED, NULL,
	                        "the CA in %s does not verify the servers' certificate", list);
	finding_set_cause(finding, "clients that use this CA cannot open new connections; update the CA, and then "
	                           "restart those clients");
	add_clients(finding, holders, has_old_source);
	set_commands(finding, &commands);
}

/* ---------------------------------------------------------------------------------------------- pods */

static bool has_old_spec(const struct inventory_workload *workload, const void *context)
{
	return ca_holder_of(context, workload)->has_old_spec;
}

/*
 * Returns whether the workload's pods started with a previous CA, and would load the current CA after a restart. A
 * restart does not help while the workload's Secret or ConfigMap is outdated.
 */
static bool has_old_process(const struct inventory_workload *workload, const void *context)
{
	const struct ca_holder *holder = ca_holder_of(context, workload);

	return holder->has_old_process && !holder->has_old_source && !holder->old_certificate;
}

static bool fixes_old_spec(const struct inventory_workload *workload, const void *context)
{
	if (workload->component == COMPONENT_INJECTOR)
		return ca_holder_of(context, workload)->has_old_process;
	return has_old_spec(workload, context) && !ca_holder_has_literal(workload);
}

static void check_specs(struct diagnosis *diagnosis, const struct ca_holders *holders)
{
	const struct inventory_workload *injector = inventory_first(&diagnosis->state->inventory, COMPONENT_INJECTOR);
	_cleanup_free_ char *names = names_of(holders, has_old_spec);
	struct finding *finding;

	if (!names)
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_PODS_HAVE_OLD_CA, NULL,
	                  "the pods of %s have a CA certificate that cannot verify the servers' certificate", names);
	finding_set_cause(finding, "the CA was copied into each pod when the pod was created, so only new pods can get "
	                           "the current CA");
	add_clients(finding, holders, has_old_spec);
	if (injector && ca_holder_of(holders, injector)->has_old_source) {
		finding_add_evidence(finding, EVIDENCE_STATE, "update the CA of %s before you restart these pods",
		                     injector->name);
		remedy_explain(finding);
		return;
	}
	set_restarts(finding, holders, fixes_old_spec);
}

static void check_processes(struct diagnosis *diagnosis, const struct ca_holders *holders)
{
	_cleanup_free_ char *names = names_of(holders, has_old_process);
	struct finding *finding;

	if (!names)
		return;
	finding = diagnosis_add(diagnosis, FINDING_CA_NOT_RELOADED, NULL,
	                        "the pods of %s started before the servers' CA was replaced", names);
	finding_guess(finding, "they still use the old CA and cannot open new connections, because most programs read "
	                       "the CA only when they start");
	add_clients(finding, holders, has_old_process);
	set_restarts(finding, holders, has_old_process);
}

/* --------------------------------------------------------------------------------------- not checked */

static bool may_be_old(const struct inventory_workload *workload, const void *context)
{
	return ca_holder_of(context, workload)->may_be_old;
}

static void check_unknown(struct diagnosis *diagnosis, const struct ca_holders *holders)
{
	_cleanup_free_ char *workloads = names_of(holders, may_be_old), *list = NULL;
	_cleanup_strv_ struct strv machines = STRV_INIT;

	if (workloads)
		remedy_explain(diagnosis_add(
		    diagnosis, FINDING_CA_HOLDERS_UNCHECKED, NULL,
		    "did not check whether the CA's key has changed since the pods of %s started", workloads));
	if (holders->has_new_key)
		ca_holders_machines(diagnosis->state, &machines);
	if (machines.count == 0)
		return;
	list = list_names(&machines);
	remedy_explain(diagnosis_add(
	    diagnosis, FINDING_CA_HOLDERS_UNCHECKED, NULL,
	    "did not check whether these client agents, for which no pod was found, have the current CA: %s", list));
}

static void check_holders(struct diagnosis *diagnosis)
{
	_cleanup_ca_holders_ struct ca_holders holders = ca_holders_find(diagnosis->state, CA_GOAL_CURRENT);

	check_certificates(diagnosis, &holders);
	check_copies(diagnosis, &holders);
	check_specs(diagnosis, &holders);
	check_processes(diagnosis, &holders);
	if (diagnosis->state->inventory.has_holders)
		check_unknown(diagnosis, &holders);
}

const struct diagnosis_check ca_holder_checks[] = { { .cluster = check_holders }, { 0 } };
