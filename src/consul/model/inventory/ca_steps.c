#include "consul/model/inventory/ca_steps.h"

#include "consul/model/inventory/client_secrets.h"
#include "consul/model/inventory/federation.h"
#include "util/format.h"

/*
 * At most this many agents without a pod are listed by name. For the rest, the output has a count and a command that
 * lists them.
 */
#define NAMED_AGENTS_MAX 40

char *ca_steps_agents_command(const struct cluster_state *state)
{
	return printed_text(cluster_state_target(state), "kubectl consul deploy --secrets=only {set}%s",
	                    state->diagnostics.certs.renewer ? " --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE" : "");
}

char *ca_steps_copy_text(const struct inventory_workload *workload)
{
	const struct kube_source *source = &workload->credentials.ca.source;

	return xasprintf("%s/%s in namespace %s", source->kind, source->name, workload->namespace_name);
}

/* Returns the command that prints one key of a Secret or ConfigMap in the target's namespace, as a new string. */
static char *read_key_command(struct command_target target, const struct kube_source *source)
{
	_cleanup_free_ char *template = xasprintf("go-template={{index .data \"%s\"%s}}", source->key,
	                                          str_equal(source->kind, "secret") ? " | base64decode" : "");
	_cleanup_free_ char *name = shell_quote(source->name), *output = shell_quote(template);

	return printed_text(target, "kubectl get %s %s {namespace} -o %s", source->kind, name, output);
}

/*
 * The returned command copies the cluster's CA into the workload's Secret or ConfigMap. It uses a patch, so that the
 * object's other keys are kept. It writes nothing if the CA cannot be read.
 */
char *ca_steps_copy_command(const struct cluster_state *state, const struct inventory_workload *workload)
{
	const struct kube_source *source = &workload->credentials.ca.source;
	struct command_target target = cluster_state_target(state);
	_cleanup_free_ char *name = shell_quote(source->name), *key = shell_quote(source->key), *read = NULL;

	if (!state->inventory.ca.source.name)
		return NULL;
	read = read_key_command(target, &state->inventory.ca.source);
	target.namespace_name = workload->namespace_name;
	return printed_text(
	    target,
	    "ca=$(%s) && kubectl create %s %s {namespace} --from-literal %s=\"$ca\" --dry-run=client -o json"
	    " | kubectl patch %s %s {namespace} --patch-file /dev/stdin",
	    read, str_equal(source->kind, "secret") ? "secret generic" : "configmap", name, key, source->kind, name);
}

/* ----------------------------------------------------------------------------------------------- steps */

static void add_secrets(const struct ca_holders *holders, struct restart_steps *steps)
{
	for (size_t i = 0; i < holders->secret_count; i++)
		strv_take(&restart_steps_titled(steps, "update the Secrets of applications")->commands,
		          client_secret_command(cluster_state_target(holders->state), holders->secrets[i]));
}

static void add_copies(const struct ca_holders *holders, struct restart_steps *steps)
{
	for (size_t i = 0; i < holders->copy_count; i++) {
		struct restart_step *step = restart_steps_titled(steps, "update your own copies of the CA");
		char *command = ca_steps_copy_command(holders->state, holders->copies[i]);

		if (command)
			strv_take(&step->commands, command);
		else
			strv_take(&step->notes, ca_steps_copy_text(holders->copies[i]));
	}
}

char *ca_steps_gateway_command(const struct inventory_workload *workload, struct command_target target)
{
	_cleanup_free_ char *word = shell_quote(workload->name);

	target.namespace_name = workload->namespace_name;
	return printed_text(target, "kubectl delete %s {namespace}", word);
}

static void add_gateways(const struct ca_holders *holders, struct restart_steps *steps)
{
	const struct inventory *inventory = &holders->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (workload->gateway && ca_holder_of(holders, workload)->has_old_spec)
			strv_take(&restart_steps_titled(steps, CA_GATEWAY_STEP)->commands,
			          ca_steps_gateway_command(workload, cluster_state_target(holders->state)));
}

static void add_literals(const struct ca_holders *holders, struct restart_steps *steps)
{
	const char *title = "replace the CA in the variable CONSUL_CACERT_PEM of these workloads";
	const struct inventory *inventory = &holders->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count)
		if (ca_holder_of(holders, workload)->has_old_spec && ca_holder_has_literal(workload) &&
		    !workload->gateway)
			strv_take(&restart_steps_titled(steps, title)->notes, inventory_workload_text(workload, NULL));
}

static void add_own_agents(const struct ca_holders *holders, struct restart_steps *steps)
{
	const struct inventory *inventory = &holders->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (!workload->is_ours || !ca_holder_of(holders, workload)->old_certificate)
			continue;
		strv_take(&restart_steps_titled(steps, "issue a new certificate for the client agents")->commands,
		          ca_steps_agents_command(holders->state));
		return;
	}
}

static void add_machines(const struct ca_holders *holders, struct restart_steps *steps)
{
	const struct inventory *inventory = &holders->state->inventory;
	const char *needed = holders->goal == CA_GOAL_NEXT ? inventory->ca.new_ca : inventory->ca.authorities;
	const char *title =
	    "regenerate each machine's configuration directory, copy the files to the machine, and send "
	    "SIGHUP to its Consul agent";

	ARRAY_FOR_EACH (machine, inventory->machines.items, inventory->machines.count)
		if (holders->goal == CA_GOAL_FUTURE || (needed && !machine_trusts(machine, needed)))
			strv_take(&restart_steps_titled(steps, title)->commands,
			          machine_renew_command(machine, cluster_state_target(holders->state)));
}

static char *agent_text(const struct inventory_workload *workload, const char *home)
{
	_cleanup_free_ char *text = inventory_workload_text(workload, home);

	if (workload->pod_count == 1 && workload->pods[0].member_name)
		return xasprintf("%s (%s)", workload->pods[0].member_name, text);
	return TAKE(text);
}

static void add_other_agents(const struct ca_holders *holders, struct restart_steps *steps)
{
	const struct cluster_state *state = holders->state;
	_cleanup_strv_ struct strv names = STRV_INIT, machines = STRV_INIT;
	struct restart_step *step;

	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const struct ca_holder *holder = ca_holder_of(holders, workload);

		if (!workload->is_ours &&
		    (holder->old_certificate || (holder->has_unknown_certificate && holder->has_old_process)))
			strv_take(&names, agent_text(workload, state->namespace_name));
	}
	if (holders->has_new_key || holders->goal == CA_GOAL_FUTURE)
		ca_holders_machines(state, &machines);
	if (names.count + machines.count == 0)
		return;
	step = restart_steps_titled(
	    steps, "the plugin cannot update these client agents, so give them the new CA yourself; agents "
	           "that do not use auto_encrypt also need a certificate signed by the new CA");
	strv_add_all(&step->notes, &names);
	for (size_t i = 0; i < machines.count && i < NAMED_AGENTS_MAX; i++)
		strv_addf(&step->notes, "%s (no pod found; restart or reload this agent yourself)", machines.items[i]);
	if (machines.count <= NAMED_AGENTS_MAX)
		return;
	strv_addf(&step->notes, "and %zu more without a pod; to list all members:", machines.count - NAMED_AGENTS_MAX);
	strv_take(&step->notes, printed_command(cluster_state_target(state), "exec -- members"));
}

static void add_datacenters(const struct ca_holders *holders, struct restart_steps *steps)
{
	const char *title = "the plugin cannot update federated datacenters, so give their agents the new CA yourself; "
	                    "their servers also need certificates signed by the new CA";
	_cleanup_strv_ struct strv names = STRV_INIT;

	federation_add_names(holders->state, &names);
	if (names.count > 0)
		strv_add_all(&restart_steps_titled(steps, title)->notes, &names);
}

static bool needs_restart(const struct inventory_workload *workload, const void *context)
{
	return !workload->is_ours && !ca_holder_has_literal(workload) &&
	       ca_holder_is_outdated(ca_holder_of(context, workload));
}

/*
 * A new agent pod of the chart serves HTTPS with a certificate from the new CA. While the old CA still works, the
 * agents' own clients therefore get the new CA first.
 */
static bool restarts_last(const struct inventory_workload *workload, const void *context)
{
	const struct ca_holders *holders = context;

	return holders->goal != CA_GOAL_CURRENT && ca_holder_is_chart_agent(holders->state, workload) &&
	       needs_restart(workload, holders);
}

static bool restarts_first(const struct inventory_workload *workload, const void *context)
{
	return needs_restart(workload, context) && !restarts_last(workload, context);
}

static void add_restarts(const struct ca_holders *holders, restart_test *is_selected, struct restart_steps *steps)
{
	const struct cluster_state *state = holders->state;
	struct restart_steps restarts =
	    restart_steps_of(&state->inventory, is_selected, holders, cluster_state_target(state));

	ARRAY_FOR_EACH (step, restarts.items, restarts.count) {
		replace_string(
		    &step->title,
		    xasprintf("restart the %s%s", step->title,
		              step->component == COMPONENT_APPLICATION ? ", unless they reload the CA" : ""));
		*ARRAY_PUSH(steps->items, steps->count) = *step;
	}
	free(restarts.items);
}

/* New agents of the chart present the new CA during the pause, so their clients must have it before they restart. */
static void add_unknown_copies(const struct ca_holders *holders, struct restart_steps *steps)
{
	const struct inventory *inventory = &holders->state->inventory;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (!restarts_last(workload, holders) || !inventory->ca.source.name)
			continue;
		strv_addf(
		    &restart_steps_titled(
		         steps, "update any copies of the CA that the plugin cannot find, and restart their users")
		         ->notes,
		    "copy both CAs from %s/%s", inventory->ca.source.kind, inventory->ca.source.name);
		return;
	}
}

void ca_steps_lines(const struct ca_holders *holders, bool updates_secrets, struct strv *lines)
{
	_cleanup_restart_steps_ struct restart_steps steps = { 0 };

	if (!updates_secrets)
		add_secrets(holders, &steps);
	add_copies(holders, &steps);
	add_own_agents(holders, &steps);
	add_machines(holders, &steps);
	add_other_agents(holders, &steps);
	add_datacenters(holders, &steps);
	add_restarts(holders, restarts_first, &steps);
	add_gateways(holders, &steps);
	add_literals(holders, &steps);
	add_unknown_copies(holders, &steps);
	add_restarts(holders, restarts_last, &steps);
	restart_steps_lines(&steps, lines);
}
