/*
 * This file builds the commands that change the servers' objects or revert a change. Each command uses the method that
 * suits the tool that manages the cluster.
 */
#include "consul/health/remedies/remedy.h"

#include <inttypes.h>

#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/owners/owner_advice.h"
#include "consul/model/traffic.h"
#include "util/clock.h"
#include "util/format.h"
#include "util/mem.h"

/*
 * Returns whether the pod of a live server can be deleted safely. That is the case for a follower whose unready pod
 * blocks a rollout, if all other servers are healthy and the cluster tolerates a failure.
 */
static bool can_be_spared(const struct diagnosis *diagnosis, const struct server_info *info)
{
	FOR_EACH_SERVER (other, diagnosis)
		if (other != info && other->worst > SEVERITY_INFO)
			return false;
	return !info->server->pod.ready && info->server != diagnosis->assessment->leader &&
	       diagnosis->assessment->quorum.tolerance > 0;
}

static bool can_delete(const struct diagnosis *diagnosis, const struct server_info *info)
{
	const struct data_volume home = data_volume_of(diagnosis->state, info->server);

	return info->server->has_pod && data_volume_outlives_pod(&home) &&
	       (!info->live || !diagnosis_works(diagnosis) || can_be_spared(diagnosis, info));
}

/*
 * Returns the names of the pods that can be deleted without losing data or the quorum, each quoted for a shell and
 * preceded by a space. The caller frees the string.
 */
static char *deletable_pods(const struct diagnosis *diagnosis, const struct group *group)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	for (size_t i = 0; i < group->count; i++)
		if (can_delete(diagnosis, group->infos[i]))
			strv_add(&pods, server_name(group->infos[i]));
	return shell_quote_all(&pods);
}

void remedy_renew_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_free_ char *pods = deletable_pods(diagnosis, group);

	if (*pods && diagnosis->state->set.partition == 0)
		finding_set_command(finding, "kubectl delete pod%s {namespace} --wait=false", pods);
}

/* After a change of the template, the StatefulSet controller can delete a pod first. That must not end the command. */
/*
 * A deletion never waits without a limit, because kubectl can wait forever for a pod that the StatefulSet has already
 * recreated (https://github.com/kubernetes/kubernetes/issues/135562).
 */
static void add_deletion(const struct diagnosis *diagnosis, const struct group *group, bool waits,
                         struct strv *commands)
{
	_cleanup_free_ char *pods = deletable_pods(diagnosis, group);

	if (*pods)
		strv_take(commands, printed_text(cluster_state_target(diagnosis->state),
		                                 "kubectl delete pod%s {namespace} --ignore-not-found%s", pods,
		                                 waits ? " --timeout=1m" : " --wait=false"));
}

/*
 * Returns a command that replaces the pods that have an old anti-affinity rule, or NULL. The command deletes pods in
 * three steps:
 *  1. The Pending pods with the old rule, which would otherwise take a node that becomes free.
 *  2. The scheduled pods with the old rule.
 *  3. All Pending pods, because the scheduler can take minutes to retry a pod that a deleted pod's rule had blocked.
 */
static char *replace_repelling(const struct diagnosis *diagnosis, const struct group *old)
{
	_cleanup_group_ struct group old_pending = GROUP_INIT, scheduled = GROUP_INIT, pending = GROUP_INIT;
	_cleanup_strv_ struct strv commands = STRV_INIT;

	for (size_t i = 0; i < old->count; i++)
		group_add(old->infos[i]->server->pod.node ? &scheduled : &old_pending, old->infos[i]);
	FOR_EACH_SERVER (info, diagnosis)
		if (scheduled.count > 0 && info->wanted && !info->server->other && !info->server->pod.node)
			group_add(&pending, info);
	add_deletion(diagnosis, &old_pending, false, &commands);
	add_deletion(diagnosis, &scheduled, pending.count > 0, &commands);
	add_deletion(diagnosis, &pending, false, &commands);
	/* The last deletion also follows a wait that has timed out. */
	return commands.count > 0 ? strv_join(&commands, " && ", "; ") : NULL;
}

void remedy_renew_all_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_free_ char *command = replace_repelling(diagnosis, group);

	finding_set_lookup(finding, "kubectl get pods {namespace} -o wide -L controller-revision-hash");
	for (size_t i = 0; i < group->count; i++) {
		if (can_delete(diagnosis, group->infos[i]))
			continue;
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "deleting %s now could cause a loss of quorum or data, so add a Kubernetes node if you can",
		    server_name(group->infos[i]));
		return;
	}
	if (command && diagnosis->state->set.partition == 0)
		finding_set_command(finding, "%s", command);
}

char *remedy_then_delete(const struct diagnosis *diagnosis, const char *pods)
{
	return printed_text(cluster_state_target(diagnosis->state),
	                    " && kubectl delete pod%s {namespace} --ignore-not-found --wait=false", pods);
}

static void suggest_history(const struct cluster_state *state, struct finding *finding)
{
	const int64_t broken_at = state->diagnostics.investigation.template_change.first_at;
	_cleanup_free_ char *history = owner_advice_back(state, NULL);
	_cleanup_free_ char *time = broken_at > 0 ? clock_format_rfc3339(broken_at) : xstrdup("the fault");

	finding_set_lookup(finding, "%s", history);
	finding_set_permanent(finding,
	                      "the previous revision does not help; roll back to the last one that worked before %s, "
	                      "but not to an older Consul version, and run health again",
	                      time);
}

void remedy_roll_back(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	const struct template_change *change = &state->diagnostics.investigation.template_change;
	const char *manager = change->made.manager;
	bool by_hand = manager && str_starts_with(manager, "kubectl") && !str_equal(manager, "kubectl-consul");
	_cleanup_free_ char *pods = deletable_pods(diagnosis, group), *back = NULL, *then = NULL;

	if (statefulset_is_ours(&state->set) && !by_hand) {
		remedy_plugin(diagnosis, "upgrade --rollback", finding);
		finding_set_advice(finding, (struct advice){ .kind = ADVICE_ROLLBACK });
		return;
	}
	if (!by_hand && !owner_knows_way_back(state)) {
		suggest_history(state, finding);
		return;
	}
	if (state->owner.kind != OWNER_NONE && !by_hand)
		back = owner_advice_back(state, NULL);
	else if (!change->is_of_spec && !(change->effects & AFFECTS_NETWORK))
		return; /* Only a ConfigMap's checksum changed, and a rollback would not revert the ConfigMap. */
	else
		back = printed_text(finding->target,
		                    "kubectl rollout undo statefulset/%s --to-revision=%" PRId64 " {namespace}",
		                    diagnosis->set_word, change->from_number);
	/*
	 * After the rollback, Kubernetes may wait indefinitely for the broken pods to become ready instead of replacing
	 * them, so the command also deletes them. (With podManagementPolicy Parallel, Kubernetes 1.37 replaces them
	 * immediately.)
	 */
	if (*pods && (by_hand || state->owner.kind == OWNER_NONE || owner_takes_helm(state)))
		then = remedy_then_delete(diagnosis, pods);
	finding_set_command(finding, "%s%s", back, then ? then : "");
	finding_set_advice(finding, (struct advice){ .kind = ADVICE_ROLLBACK });
}

/* Kubernetes does not replace the pods that are not ready, so a command that changes the template also deletes them. */
static char *then_delete_unready(const struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group unready = GROUP_INIT;
	_cleanup_free_ char *pods = NULL;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->other && !info->server->pod.ready)
			group_add(&unready, info);
	pods = deletable_pods(diagnosis, &unready);
	return *pods ? remedy_then_delete(diagnosis, pods) : xstrdup("");
}

void remedy_mount_empty(const struct diagnosis *diagnosis, const char *container, const char *path,
                        struct finding *finding)
{
	_cleanup_free_ char *field = xasprintf("an emptyDir volume at %s", path),
	                    *then = then_delete_unready(diagnosis);
	_cleanup_free_ char *patch =
	    xasprintf("{\"spec\":{\"template\":{\"spec\":{\"volumes\":[{\"name\":\"local-config\",\"emptyDir\":{}}],"
	              "\"containers\":"
	              "[{\"name\":\"%s\",\"volumeMounts\":[{\"name\":\"local-config\",\"mountPath\":\"%s\"}]}]}}}}",
	              container, path);
	_cleanup_free_ char *quoted = shell_quote(patch);

	if (!remedy_owner(diagnosis, NULL, field, finding))
		finding_set_command(finding, "kubectl patch %s/%s {namespace} -p %s%s",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word, quoted,
		                    then);
}

void remedy_set_variable(const struct diagnosis *diagnosis, const char *container, const char *assignment,
                         struct finding *finding)
{
	_cleanup_free_ char *name = shell_quote(container), *then = then_delete_unready(diagnosis);
	_cleanup_free_ char *field = xasprintf("the environment variable %s", assignment);

	if (remedy_owner(diagnosis, NULL, field, finding))
		return;
	finding_set_command(finding, "kubectl set env %s/%s {namespace} -c %s %s%s",
	                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word, name, assignment,
	                    then);
}

void remedy_share_nodes(const struct diagnosis *diagnosis, struct finding *finding)
{
	_cleanup_group_ struct group all = GROUP_INIT;
	_cleanup_free_ char *deletion = NULL, *then = NULL;
	/* With --reuse-values, null does not remove a value that the user has set. */
	_cleanup_free_ char *helm = owner_advice_command(diagnosis->state, "server.affinity=");

	FOR_EACH_SERVER (info, diagnosis)
		if (info->wanted && !info->server->other)
			group_add(&all, info);
	deletion = replace_repelling(diagnosis, &all);
	then = deletion ? xasprintf(" && %s", deletion) : xstrdup("");
	if (helm)
		finding_set_command(finding, "%s%s", helm, then);
	else if (!remedy_owner(diagnosis, "server.affinity=null", "a preferred podAntiAffinity", finding))
		finding_set_command(
		    finding,
		    "kubectl patch statefulset %s {namespace} --type=merge -p "
		    "'{\"spec\":{\"template\":{\"spec\":{\"affinity\":{\"podAntiAffinity\":null}}}}}'%s",
		    diagnosis->set_word, then);
	else if (deletion)
		finding_add_evidence(finding, EVIDENCE_STATE, "existing pods keep the rule until they are deleted");
	finding->is_lookup = true; /* Not a certain fix, so a later check can suggest a rollback instead. */
}

void remedy_edit_object(const struct diagnosis *diagnosis, const char *object, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(object);

	finding_set_command(finding, "kubectl edit %s {namespace}", word);
	if (diagnosis->state->owner.kind != OWNER_NONE)
		finding_add_evidence(finding, EVIDENCE_STATE,
		                     "if %s creates %s, also make this change in its values, chart or manifests",
		                     diagnosis->state->owner.title, object);
}

/* Returns whether a change of the pod template makes Kubernetes replace all servers of a working cluster. */
static bool edit_endangers_quorum(const struct diagnosis *diagnosis)
{
	const struct kube_statefulset *set = &diagnosis->state->set;

	return set->workload == KUBE_STATEFULSET && set->replicas > 1 && set->partition == 0 &&
	       str_equal(set->update_strategy, "RollingUpdate") && diagnosis_works(diagnosis);
}

void remedy_edit_set(const struct diagnosis *diagnosis, const char *field, struct finding *finding)
{
	bool is_ours = statefulset_is_ours(&diagnosis->state->set);

	if (is_ours)
		remedy_describe_set(diagnosis, finding);
	else if (!remedy_owner(diagnosis, NULL, field, finding))
		finding_set_command(finding, "kubectl edit %s %s {namespace}",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
	finding->is_lookup = true;
	/* A partition would also hold back the repair of a failing pod. */
	if (!is_ours && !finding_has_class(finding, CLASS_OF_POD) && edit_endangers_quorum(diagnosis))
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "the StatefulSet has no partition, so a change of its pod template starts a rollout "
		    "that can cause an outage; set a partition first (see CON523)");
}

void remedy_own_object(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (statefulset_is_ours(&diagnosis->state->set))
		remedy_plugin(diagnosis, "deploy", finding);
	else
		finding_set_lookup(finding, "kubectl get services {namespace} -o wide");
}

bool remedy_policies(const struct diagnosis *diagnosis, const struct strv *names, const char *own_suffix,
                     struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	const struct network_policies *policies = &state->diagnostics.policies;
	_cleanup_free_ char *words = shell_quote_all(names);

	if (!own_suffix || !policies->has_own || !traffic_lacks_own_policy(state, policies->items, own_suffix)) {
		finding_set_lookup(finding, "kubectl describe networkpolicy%s {namespace}", words);
		return false;
	}
	finding_add_evidence(finding, EVIDENCE_STATE,
	                     "NetworkPolicy %s-%s, which deploy creates to allow these connections, does not exist",
	                     state->set.name, own_suffix);
	remedy_plugin(diagnosis, "deploy", finding);
	return true;
}
