/*
 * This file builds the commands that give servers more disk space, memory, CPU or connections, or that free resources.
 */
#include "consul/health/remedies/remedy.h"

#include <inttypes.h>
#include <string.h>

#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/owners/owner_advice.h"
#include "kube/objects/quota.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * Doubles a quantity that consists of an integer and a unit, as the API server returns it, for example "10Gi". Returns
 * a new string, or NULL if the text is not such a quantity.
 */
static char *doubled(const char *quantity)
{
	size_t digits = quantity ? strspn(quantity, "0123456789") : 0;
	_cleanup_free_ char *number = digits > 0 ? xstrndup(quantity, digits) : NULL;
	int64_t amount;

	if (!number || str_to_int64(number, &amount) < 0 || amount > INT64_MAX / 2 ||
	    quantity[digits + strspn(quantity + digits, "EPTGMKkim")])
		return NULL;
	return xasprintf("%" PRId64 "%s", 2 * amount, quantity + digits);
}

/*
 * Returns twice the size of the largest PVC, as the new size for all servers, because they store the same data. Returns
 * a new string, or NULL if `deploy` does not manage all servers or no size is known.
 */
static char *deploy_size(const struct cluster_state *state)
{
	const char *largest = NULL;

	for (size_t i = 0; i < state->server_count; i++) {
		const struct kube_claim *claim = data_volume_claim(state, &state->servers[i]);

		if (claim && kube_quantity(claim->requested) > kube_quantity(largest))
			largest = claim->requested;
	}
	return state->other_count == 0 && statefulset_is_ours(&state->set) ? doubled(largest) : NULL;
}

/* Suggests doubling the PVCs of the group, with one patch command for each current size. */
static void patch_claims(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_strv_ struct strv sizes = STRV_INIT, commands = STRV_INIT;
	_cleanup_free_ char *text = NULL;

	for (size_t i = 0; i < group->count; i++) {
		const struct kube_claim *claim = data_volume_claim(diagnosis->state, group->infos[i]->server);
		_cleanup_free_ char *size = claim ? doubled(claim->requested) : NULL;

		if (!size) {
			remedy_describe_pod(group->infos[i], finding);
			return;
		}
		strv_add_once(&sizes, claim->requested);
	}
	for (size_t k = 0; k < sizes.count; k++) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *size = doubled(sizes.items[k]), *words = NULL;

		for (size_t i = 0; i < group->count; i++) {
			const struct kube_claim *claim = data_volume_claim(diagnosis->state, group->infos[i]->server);

			if (claim && str_equal(claim->requested, sizes.items[k]))
				strv_add(&names, claim->name);
		}
		words = shell_quote_all(&names);
		strv_take(&commands, printed_text(finding->target,
		                                  "kubectl patch pvc%s {namespace} -p "
		                                  "'{\"spec\":{\"resources\":{\"requests\":{\"storage\":\"%s\"}}}}'",
		                                  words, size));
	}
	text = strv_join(&commands, " && ", " && ");
	finding_set_command(finding, "%s", text);
}

static void point_to_top(struct finding *finding)
{
	replace_string(&finding->space_command, printed_text(finding->target, "kubectl consul top {set}"));
}

void remedy_volumes(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_free_ char *size = deploy_size(diagnosis->state);

	point_to_top(finding);
	if (!size) {
		patch_claims(diagnosis, group, finding);
		return;
	}
	finding_set_command(finding, "kubectl consul deploy --storage-size %s {set}", size);
	remedy_is_deploy(finding, .changes_volumes = true);
}

bool remedy_replace(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	if (info->server->ordinal < 0 || !data_volume_claim(diagnosis->state, info->server))
		return false;
	strv_add(&pods, server_name(info));
	remedy_request_with(diagnosis, (struct advice){ .kind = ADVICE_REPLACE, .servers = pods }, finding);
	return true;
}

/*
 * Returns text to append to a command that raises a resource limit. The text deletes the OOM-killed pods, and is empty
 * if there are none to delete. Without the deletion, these pods might never get the new limit, because Kubernetes can
 * stop a rolling update while pods are not ready. A pod is omitted if deleting it would also delete its data.
 */
static char *delete_killed(const struct diagnosis *diagnosis, const struct kube_statefulset *set)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;
	_cleanup_free_ char *words = NULL;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct data_volume home = data_volume_of(diagnosis->state, info->server);

		if (cluster_state_set_of(diagnosis->state, info->server) == set && server_is_out_of_memory(info) &&
		    !info->server->pod.ready && !(diagnosis_works(diagnosis) && info->live) &&
		    data_volume_outlives_pod(&home))
			strv_add(&pods, server_name(info));
	}
	words = shell_quote_all(&pods);
	return pods.count > 0 ? remedy_then_delete(diagnosis, words) : xstrdup("");
}

/*
 * Suggests a command that raises a resource limit through the tool that manages the StatefulSet, such as Helm. If the
 * cluster is working, the command also sets the update strategy's partition, so that Kubernetes does not replace the
 * pods. It then runs `kubectl consul restart` to replace them. Returns false if no tool manages the StatefulSet.
 */
static bool remedy_owners_limit(const struct diagnosis *diagnosis, const char *resource, const char *limit,
                                struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	bool works = diagnosis_works(diagnosis);
	_cleanup_free_ char *values = xasprintf("server.resources.limits.%s=%s,server.updatePartition=%" PRId64,
	                                        resource, limit, works ? state->set.replicas : 0);
	_cleanup_free_ char *command = NULL, *then = NULL, *field = xasprintf("a higher %s limit", resource);

	if (state->owner.kind == OWNER_NONE)
		return false;
	command = owner_advice_command(state, values);
	if (!command)
		return remedy_owner(diagnosis, values, field, finding);
	then = works ? printed_text(cluster_state_target(state), " && kubectl consul restart {set}")
	             : delete_killed(diagnosis, &state->set);
	/* The chart's hook waits for a leader, so Helm would fail before the pods are deleted. */
	finding_set_command(finding, "%s%s%s", command, works ? "" : " --no-hooks", then);
	return true;
}

void remedy_memory(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct kube_statefulset *set = cluster_state_set_of(diagnosis->state, info->server);
	const struct kube_container *container = info->server->container;
	const struct data_volume home = data_volume_of(diagnosis->state, info->server);
	_cleanup_free_ char *limit = container ? doubled(container->memory_limit) : NULL;
	_cleanup_free_ char *name = NULL, *set_word = NULL, *then = NULL;

	point_to_top(finding);
	if (limit && set == &diagnosis->state->set && remedy_owners_limit(diagnosis, "memory", limit, finding))
		return;
	/* The update replaces every pod, so it is suggested only if the data survives the deletion of a pod. */
	if (!limit || set->workload != KUBE_STATEFULSET || !data_volume_outlives_pod(&home)) {
		remedy_describe_pod(info, finding);
		return;
	}
	name = shell_quote(container->name);
	set_word = shell_quote(set->name);
	then = delete_killed(diagnosis, set);
	finding_set_command(finding, "kubectl set resources statefulset/%s {namespace} -c %s --limits=memory=%s%s",
	                    set_word, name, limit, then);
}

void remedy_cpu(const struct diagnosis *diagnosis, const struct server_info *info, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	const struct kube_container *container = info->server->container;
	const struct data_volume home = data_volume_of(state, info->server);
	_cleanup_free_ char *limit = container ? doubled(container->cpu_limit) : NULL, *name = NULL;

	if (limit && kube_quantity(limit) < 1)
		replace_string(&limit, xstrdup("1"));
	if (limit && !info->server->other && remedy_owners_limit(diagnosis, "cpu", limit, finding))
		return;
	if (!limit || info->server->other || state->set.workload != KUBE_STATEFULSET ||
	    !data_volume_outlives_pod(&home)) {
		remedy_describe_pod(info, finding);
		return;
	}
	name = shell_quote(container->name);
	finding_set_command(finding, "kubectl set resources statefulset/%s {namespace} -c %s --limits=cpu=%s",
	                    diagnosis->set_word, name, limit);
}

void remedy_connections(const struct diagnosis *diagnosis, int64_t limit, struct finding *finding)
{
	if (limit <= 0 || limit >= INT32_MAX || !statefulset_is_ours(&diagnosis->state->set)) {
		remedy_explain(finding);
		return;
	}
	finding_set_command(
	    finding, "kubectl consul deploy --set-config 'limits { http_max_conns_per_client = %" PRId64 " }' {set}",
	    limit < 100 ? 200 : 2 * limit);
	remedy_is_deploy(finding, .changes_values = true);
}

static bool has_failed_name_in_use(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		ARRAY_FOR_EACH (member, server->view.members, server->view.member_count)
			if (member->status == MEMBER_FAILED &&
			    inventory_find_agent(&state->inventory, member, inventory_pod_has_name, NULL))
				return true;
	return false;
}

char *remedy_forget_clients(const struct cluster_state *state, const struct strv *names)
{
	const struct command_target target = cluster_state_target(state);
	const struct strv first = { names->items, names->count < CLIENTS_NAMED_MAX ? names->count : CLIENTS_NAMED_MAX };
	_cleanup_free_ char *words = shell_quote_all(&first);

	if (names->count == 1)
		return printed_text(target, "kubectl consul exec {set} -- force-leave -prune --%s", words);
	if (names->count <= CLIENTS_NAMED_MAX || has_failed_name_in_use(state))
		return printed_text(
		    target, "for n in%s; do kubectl consul exec {set} -- force-leave -prune -- \"$n\"; done", words);
	return printed_text(
	    target, "kubectl consul health {set} -o jsonpath='{range .members[?(@.status==\"failed\")]}{.server} "
	            "{.name}{\"\\n\"}{end}' "
	            "| sed -n 's/^false //p' | xargs -r -n 1 kubectl consul exec {set} -- force-leave -prune --");
}
