#include "consul/model/owners/owner_advice.h"

#include <inttypes.h>

#include "consul/model/owners/producers.h"
#include "consul/model/tls/encryption.h"
#include "kube/objects/containers.h"
#include "util/buf.h"
#include "util/format.h"
#include "util/json.h"
#include "util/mem.h"

#define NO_PARTITION "server.updatePartition=0"

static const struct {
	const char *undoing; /* The owner's next action that would revert a change made by the plugin. */
	const char *pause;
} habits[] = {
	[OWNER_HELM] = { "the next `helm upgrade`", NULL },
	[OWNER_ARGO] = { "its next sync", "remove spec.syncPolicy.automated from" },
	[OWNER_FLUX_RELEASE] = { "its next upgrade or drift correction", "set spec.suspend: true in" },
	[OWNER_FLUX_KUSTOMIZATION] = { "its next reconciliation", "set spec.suspend: true in" },
};

/* ------------------------------------------------------------------------------------------ one value */

bool owner_takes_helm(const struct cluster_state *state)
{
	return state->owner.kind == OWNER_HELM && !(state->connection && state->connection->is_beyond_helm);
}

const struct unfinished_change *owner_upgrade_obstacle(const struct cluster_state *state)
{
	const struct change_request request = { .kind = REQUESTED_CHART_UPGRADE };

	return state->owner.is_chart ? unfinished_obstacle(&state->unfinished, &request) : NULL;
}

/* If Helm timed out waiting for the servers, other values can be the cure, so that failure blocks no upgrade. */
bool owner_revision_blocks(const struct cluster_state *state)
{
	const struct release_state *release = &state->release;
	const bool has_waited_for_servers =
	    release->status == RELEASE_FAILED && release->is_applied && state->set.ready_replicas < state->set.replicas;

	return release_is_unfinished(release) && !has_waited_for_servers;
}

bool owner_revision_keeps_servers(const struct cluster_state *state)
{
	const struct kube_container *container = state->agent.container;

	return state->release.is_read && state->release.replicas == state->set.replicas && container &&
	       container->image && strv_contains(&state->release.images, container->image);
}

/* The chart's hooks create a new CA or gossip key if the Secret is missing. */
static bool can_print_helm(const struct cluster_state *state)
{
	return owner_takes_helm(state) && state->owner.is_chart && !owner_upgrade_obstacle(state) &&
	       !producers_have_lost_key(state);
}

/*
 * Returns a command that runs `helm_command` with the values of the newest revision, because --reuse-values takes
 * those of the last deployed revision. In a plain pipeline, Helm would also run if the values could not be read.
 */
static char *with_newest_values(const struct cluster_state *state, const char *helm_command)
{
	_cleanup_free_ char *release = shell_quote(state->owner.release);

	return printed_text(cluster_state_target(state),
	                    "values=$(helm get values %s {helm} --revision %" PRId64
	                    " -o yaml) && printf '%%s\\n' \"$values\" | %s",
	                    release, state->release.revision, helm_command);
}

/* Only an installation runs the hooks of an installation. With --replace, Helm keeps the existing objects. */
static char *repeat_revision(const struct cluster_state *state, const char *options)
{
	const struct command_target target = cluster_state_target(state);
	_cleanup_free_ char *release = NULL, *version = NULL, *command = NULL;

	if (!can_print_helm(state) || !state->release.chart_version)
		return NULL;
	release = shell_quote(state->owner.release);
	version = shell_quote(state->release.chart_version);
	if (state->release.deployed_revision == 0)
		command = printed_text(target, "helm install %s hashicorp/consul {helm} --version %s --replace -f -%s",
		                       release, version, options);
	else
		command =
		    printed_text(target, "helm upgrade %s hashicorp/consul {helm} --version %s --reset-values -f -%s",
		                 release, version, options);
	return with_newest_values(state, command);
}

char *owner_advice_repeat(const struct cluster_state *state)
{
	return repeat_revision(state, "");
}

/*
 * Returns a `helm upgrade` command that sets the chart values in `values`, or NULL if no Helm command can be suggested.
 * `values` can be NULL. The command includes --version, because Helm would otherwise switch to the newest chart, and
 * therefore to another Consul version.
 */
static char *helm_upgrade(const struct cluster_state *state, const char *values)
{
	const struct owner *owner = &state->owner;
	_cleanup_free_ char *release = NULL, *version = NULL, *word = values ? shell_quote(values) : NULL;
	_cleanup_free_ char *options = word ? xasprintf(" --set %s", word) : xstrdup("");

	if (!can_print_helm(state) || !owner->chart_version || owner_revision_blocks(state))
		return NULL;
	if (release_is_unfinished(&state->release) && state->release.deployed_revision > 0)
		return repeat_revision(state, options);
	release = shell_quote(owner->release);
	version = shell_quote(owner->chart_version);
	return printed_text(cluster_state_target(state),
	                    "helm upgrade %s hashicorp/consul {helm} --version %s --reuse-values%s", release, version,
	                    options);
}

char *owner_advice_command(const struct cluster_state *state, const char *values)
{
	return values ? helm_upgrade(state, values) : NULL;
}

char *owner_advice_reapply(const struct cluster_state *state)
{
	return helm_upgrade(state, NULL);
}

static const char *first_step(const struct cluster_state *state)
{
	if (owner_upgrade_obstacle(state))
		return "finish the rotation of the CA, and only then ";
	if (producers_have_lost_key(state))
		return "restore the missing Secret, and only then ";
	return owner_revision_blocks(state) ? "resolve CON558, and only then " : "";
}

char *owner_advice_message(const struct cluster_state *state, const char *values, const char *field)
{
	const struct owner *owner = &state->owner;
	const char *first = first_step(state);

	if (owner->is_chart && values)
		return xasprintf("%sset %s in the values of %s", first, values,
		                 owner->title ? owner->title : "the chart");
	return xasprintf("%sset %s in the chart or manifests of %s", first, field, owner->title);
}

char *owner_advice(const struct cluster_state *state, const char *values, const char *field)
{
	char *command = owner_advice_command(state, values);

	return command ? command : owner_advice_message(state, values, field);
}

static void add_way(struct strv *lines, const char *label, const struct cluster_state *state, const char *values,
                    const char *field)
{
	_cleanup_free_ char *way = owner_advice(state, values, field);

	strv_addf(lines, "%s %s", label, way);
}

void owner_advice_pause(const struct owner *owner, struct strv *lines)
{
	if (habits[owner->kind].pause)
		strv_addf(lines, "to pause %s, %s it", owner->title, habits[owner->kind].pause);
}

int owner_hint_pause(const struct owner *owner, struct err *err)
{
	_cleanup_strv_ struct strv lines = STRV_INIT;

	owner_advice_pause(owner, &lines);
	return err_hint(err, "%s",
	                lines.count > 0 ? lines.items[0] : "do not run `helm upgrade` while this command is running");
}

int owner_fail_reverted(const struct owner *owner, const char *set_name, const char *field, struct err *err)
{
	err_set(err, ERR_CONFLICT, "the %s of statefulset \"%s\" was reverted or changed during this run, %s%s", field,
	        set_name, owner->title ? "probably by its owner, " : "by another user or program",
	        owner->title ? owner->title : "");
	err->cause = ERR_CAUSE_REVERTED;
	if (owner->title)
		return owner_hint_pause(owner, err);
	return err_hint(err,
	                "find out which user or program changes the StatefulSet, and stop it before you try again");
}

/* --------------------------------------------------------------------------------------------- size */

/*
 * The values include an update partition, because the chart includes the replica count in a checksum in the pod
 * template. A new count therefore changes the template, and without a partition Kubernetes would restart all servers.
 */
char *owner_advice_size_values(const struct owner *owner, int64_t replicas, int64_t running)
{
	_cleanup_free_ char *expect =
	    owner->has_expect ? xasprintf(",server.bootstrapExpect=%" PRId64, replicas) : NULL;

	return xasprintf("server.replicas=%" PRId64 "%s,server.updatePartition=%" PRId64, replicas,
	                 expect ? expect : "", running);
}

char *owner_revert_warning(const struct owner *owner, int64_t replicas)
{
	int64_t more = replicas - owner->replicas;
	struct buf text = BUF_TEXT;

	buf_adds(&text, habits[owner->kind].undoing);
	if (owner->kind == OWNER_HELM && owner->applies)
		buf_adds(&text,
		         " fails partway through because of a field conflict; with --force-conflicts, it instead");
	if (!owner->replicas_known)
		buf_adds(&text,
		         " resets the replica count to the configured value, adding or removing servers all at once");
	else if (more > 1)
		buf_addf(&text, " removes %" PRId64 " servers at once, which can cause a loss of quorum", more);
	else
		buf_addf(&text, " scales back to %" PRId64 " server%s", owner->replicas, PLURAL(owner->replicas));
	return buf_detach(&text);
}

/*
 * Returns true if the agents' pod template lists each server by name, and therefore changes with the number of servers.
 * The chart omits that list if the Helm value client.join is set.
 */
static bool joins_each_server(const struct inventory_workload *workload)
{
	_cleanup_strv_ struct strv addresses = STRV_INIT;

	client_server_addresses(workload->template, workload->namespace_name, &addresses);
	ARRAY_FOR_EACH (address, addresses.items, addresses.count)
		if (strstr(*address, "-server-0."))
			return true;
	return false;
}

static bool keeps_data_on_node(const struct inventory_workload *workload)
{
	return json_get(json_named(json_at(workload->template, "spec.volumes"), "data"), "hostPath") != NULL;
}

char *owner_agents_warning(const struct cluster_state *state)
{
	if (!state->owner.is_chart)
		return NULL;
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		if (workload->component != COMPONENT_AGENT || !workload->release || !joins_each_server(workload))
			continue;
		return xasprintf(
		    "changing server.replicas also replaces all client agent pods of %s (unless that workload's "
		    "updateStrategy is OnDelete); the applications on each node then lose their sessions and locks%s",
		    workload->name,
		    keeps_data_on_node(workload) ? "" : ", and must register their services and checks again");
	}
	return NULL;
}

/* A partition holds back the new template until `restart` replaces the servers under the plugin's safety rules. */
static void add_partition_steps(const struct cluster_state *state, int64_t replicas, struct strv *lines)
{
	_cleanup_free_ char *name = shell_quote(state->set.name);

	strv_add(lines, "if the pod template depends on the number of servers, for example in bootstrap_expect, that "
	                "change restarts all servers");
	if (state->agent.container && !state->agent.container->has_readiness_probe)
		strv_add(lines, "the servers have no readiness probe, so such a restart can cause a loss of quorum");
	strv_take(lines,
	          printed_text(cluster_state_target(state),
	                       "to hold back the restart until `health` tells you to run it, first run: kubectl patch "
	                       "statefulset %s {namespace} -p "
	                       "'{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"partition\":%" PRId64 "}}}}'",
	                       name, state->set.ordinal_start + replicas));
}

void owner_advice_scale(const struct cluster_state *state, int64_t replicas, struct strv *lines)
{
	const struct owner *owner = &state->owner;
	_cleanup_free_ char *warning = owner_revert_warning(owner, replicas),
	                    *values = owner_advice_size_values(owner, replicas, replicas);
	_cleanup_free_ char *field = xasprintf("replicas: %" PRId64, replicas), *agents = owner_agents_warning(state);

	if (owner->replicas_known && owner->replicas == replicas)
		return;
	if (owner->replicas_known)
		strv_addf(lines, "%s owns the StatefulSet and specifies replicas: %" PRId64 "; %s", owner->title,
		          owner->replicas, warning);
	else
		strv_addf(lines, "%s owns the StatefulSet; %s", owner->title, warning);
	owner_advice_pause(owner, lines);
	if (agents)
		strv_add(lines, agents);
	add_way(lines,
	        "to make the new number of servers permanent, do the following after this command finishes:", state,
	        values, field);
	if (owner->is_chart)
		strv_take(lines, printed_text(cluster_state_target(state),
		                              "the new replica count also changes the chart's pod template; to roll "
		                              "out that change: kubectl consul restart {set}"));
	else if (!statefulset_is_ours(&state->set) && !str_equal(state->set.update_strategy, "OnDelete"))
		add_partition_steps(state, replicas, lines);
}

/* ------------------------------------------------------------------------------------------ updates */

void owner_advice_restart(const struct cluster_state *state, struct strv *lines)
{
	const struct owner *owner = &state->owner;

	strv_add(lines, "the StatefulSet's rollingUpdate.partition is holding back an update; this command sets the "
	                "updateStrategy to OnDelete while it runs, and restores it afterward");
	if (owner->kind == OWNER_NONE)
		return;
	strv_addf(lines, "%s owns the StatefulSet; make sure that %s does not start until this run has finished",
	          owner->title, habits[owner->kind].undoing);
	owner_advice_pause(owner, lines);
}

void owner_advice_after_restart(const struct cluster_state *state, struct strv *lines)
{
	const struct owner *owner = &state->owner;

	for (size_t i = 0; i < state->server_count; i++) {
		if (state->servers[i].other || !cluster_state_has_old_pod(state, &state->servers[i]))
			continue;
		strv_add(lines, "the StatefulSet's update partition was set back to its previous value, and blocks the "
		                "update again: correct the pod template, and do not change the partition until the "
		                "restart command has updated all servers");
		return;
	}
	if (owner->kind != OWNER_NONE &&
	    (!owner->spec || json_int_at(owner->spec, "updateStrategy.rollingUpdate.partition", 0) > 0))
		add_way(lines, "to finish the update:", state, NO_PARTITION, "partition: 0");
}

void owner_advice_upgrade(const struct cluster_state *state, const char *image, bool force, struct strv *lines)
{
	int64_t replicas = state->set.replicas;
	_cleanup_free_ char *values = xasprintf("server.image=%s,server.updatePartition=%" PRId64, image, replicas);
	_cleanup_free_ char *field = xasprintf("the image %s and partition: %" PRId64, image, replicas);

	add_way(lines, "1.", state, values, field);
	strv_take(lines, printed_text(cluster_state_target(state), "2. kubectl consul restart%s {set}",
	                              force ? " --force" : ""));
	add_way(lines, "3.", state, NO_PARTITION, "partition: 0");
	owner_advice_pause(&state->owner, lines);
}

/*
 * Returns the chart's release series for a Consul version as a new string, such as " (1.7.x)", or "" if it is unknown.
 * Source: "Consul on Kubernetes version compatibility".
 */
static char *chart_line(int64_t major, int64_t minor)
{
	enum { OF_CHART_1_0 = 14, OF_CHART_1_7 = 21 };

	if (major == 1 && minor >= OF_CHART_1_0 && minor <= OF_CHART_1_7)
		return xasprintf(" (1.%" PRId64 ".x)", minor - OF_CHART_1_0);
	return xstrdup(major == 2 && minor == 0 ? " (2.0.x)" : "");
}

void owner_advice_chart(const char *image, int64_t major, int64_t minor, struct strv *lines)
{
	_cleanup_free_ char *line = chart_line(major, minor);

	strv_addf(lines,
	          "4. change to the chart for Consul %" PRId64 ".%" PRId64
	          "%s, with global.image=%s and without server.image; then restart the pods of the mesh, if any. How: "
	          "kubectl consul explain helm",
	          major, minor, line, image);
}

bool owner_knows_way_back(const struct cluster_state *state)
{
	const struct release_state *release = &state->release;
	const int64_t broken_at = state->diagnostics.investigation.template_change.first_at;

	/* Helm stores a revision before it applies the template. */
	if (broken_at > 0 && release->changed_at > broken_at)
		return false;
	if (!release_is_unfinished(release))
		return true;
	return release->revision > 1 && release->deployed_revision == release->revision - 1;
}

char *owner_advice_back(const struct cluster_state *state, const char *image)
{
	_cleanup_free_ char *values =
	    image ? xasprintf("server.image=%s,server.updatePartition=%" PRId64, image, state->set.replicas) : NULL;
	_cleanup_free_ char *release = owner_takes_helm(state) ? shell_quote(state->owner.release) : NULL;
	char *command = owner_advice_command(state, values);

	if (command)
		return command;
	if (release && !owner_knows_way_back(state))
		return printed_text(cluster_state_target(state), "helm history %s {helm}", release);
	if (release)
		return printed_text(cluster_state_target(state), "helm rollback %s {helm}", release);
	return printed_text(cluster_state_target(state), "kubectl consul explain helm");
}

/* ----------------------------------------------------------------------------------------- machines */

const struct inventory_workload *owner_unexposed_agents(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count) {
		const cJSON *agent = kube_named_container(workload->template, "consul");
		const cJSON *gossip = json_named(json_get(agent, "ports"), "serflan-tcp");

		if (workload->component == COMPONENT_AGENT && workload->release && state->owner.is_chart &&
		    str_equal(workload->release, state->inventory.release) && !json_get(gossip, "hostPort"))
			return workload;
	}
	return NULL;
}

static const struct inventory_pod *agent_beside_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count)
			ARRAY_FOR_EACH (server, state->servers, state->server_count)
				if (workload->component == COMPONENT_AGENT && workload->release && pod->node &&
				    str_equal(pod->node, server->pod.node))
					return pod;
	return NULL;
}

void owner_advice_expose(const struct cluster_state *state, bool are_servers_exposed, struct strv *lines)
{
	const struct inventory_pod *rival = agent_beside_server(state);
	_cleanup_free_ char *values =
	    xasprintf("server.exposeGossipAndRPCPorts=true,server.updatePartition=%" PRId64, state->set.replicas);

	if (rival) {
		strv_addf(lines,
		          "First set the chart value client.affinity so that no client agent runs on a node that the "
		          "servers use or can move to. Exposed servers need the same host ports as the agents, and pod "
		          "%s shares node %s with a server. All agents restart, and applications on the servers' nodes "
		          "lose their agent. Then run this command again with --overwrite.",
		          rival->name, rival->node);
		return;
	}
	gaps_describe(&state->inventory.gaps, lines);
	if (!are_servers_exposed) {
		strv_add(lines, "Each server needs its own node, without a client agent, because of its host ports.");
		add_way(lines, "1.", state, values, "host ports");
		strv_take(lines, printed_text(cluster_state_target(state), "2. kubectl consul restart {set}"));
		add_way(lines, "3.", state, NO_PARTITION, "partition: 0");
		strv_add(lines, "4. Run this command again with --overwrite.");
		owner_advice_pause(&state->owner, lines);
	} else {
		add_way(lines, "Expose the agents, which restarts them:", state, "client.exposeGossipPorts=true",
		        "host ports");
	}
	if (!state->owner.applies)
		strv_add(lines, "Client-side apply, as in Helm 3, omits the UDP host ports. Directly after you set the "
		                "value, edit the pod template: give serflan-udp and any serfwan-udp a hostPort that "
		                "equals its containerPort.");
}
