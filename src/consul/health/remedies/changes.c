/* Commands that change the servers' objects, or take a change back: each in the way of the cluster's owner. */
#include "consul/health/remedies/remedy.h"

#include <inttypes.h>

#include "consul/model/settings/data_volume.h"
#include "consul/model/tls/encryption.h"
#include "consul/model/owners/owner_advice.h"
#include "util/format.h"
#include "util/mem.h"

/* A follower that votes, but whose pod holds up a rollout, while all other servers are sound. */
static bool can_be_spared(const struct diagnosis *diagnosis, const struct server_info *info)
{
	FOR_EACH_SERVER (other, diagnosis)
		if (other != info && other->worst > SEVERITY_INFO)
			return false;
	return !info->server->pod.ready && info->server != diagnosis->assessment->leader &&
	       diagnosis->assessment->quorum.tolerance > 0;
}

/* Of the servers that have a pod, and keep their data without it. New string: " POD…". */
static char *deletable_pods(const struct diagnosis *diagnosis, const struct group *group)
{
	_cleanup_strv_ struct strv pods = STRV_INIT;

	for (size_t i = 0; i < group->count; i++) {
		const struct server_info *info = group->infos[i];
		const struct data_volume home = data_volume_of(diagnosis->state, info->server);

		if (info->server->has_pod && data_volume_outlives_pod(&home) &&
		    (!info->live || !diagnosis_works(diagnosis) || can_be_spared(diagnosis, info)))
			strv_add(&pods, server_name(info));
	}
	return shell_quote_all(&pods);
}

void remedy_renew_pods(const struct diagnosis *diagnosis, const struct group *group, struct finding *finding)
{
	_cleanup_free_ char *pods = deletable_pods(diagnosis, group);

	if (*pods && diagnosis->state->set.partition == 0)
		finding_set_command(finding, "kubectl delete pod%s {namespace}", pods);
}

char *remedy_then_delete(const struct diagnosis *diagnosis, const char *pods)
{
	return printed_text(cluster_state_target(diagnosis->state),
	                    " && kubectl delete pod%s {namespace} --ignore-not-found --wait=false", pods);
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
		return;
	}
	if (state->owner.kind != OWNER_NONE && !by_hand)
		back = owner_advice_back(state, NULL);
	else if (!change->is_of_spec && !(change->effects & AFFECTS_NETWORK))
		return; /* a checksum: the ConfigMap would stay as it is */
	else
		back = printed_text(finding->target,
		                    "kubectl rollout undo statefulset/%s --to-revision=%" PRId64 " {namespace}",
		                    diagnosis->set_word, change->from_number);
	/* Kubernetes may wait for these pods for ever; 1.37 replaces them at once if they start in parallel. */
	if (*pods && (by_hand || state->owner.kind == OWNER_NONE || owner_takes_helm(state)))
		then = remedy_then_delete(diagnosis, pods);
	finding_set_command(finding, "%s%s", back, then ? then : "");
}

void remedy_edit_object(const struct diagnosis *diagnosis, const char *object, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(object);

	finding_set_command(finding, "kubectl edit %s {namespace}", word);
	if (diagnosis->state->owner.kind != OWNER_NONE)
		finding_add_evidence(finding, EVIDENCE_STATE, "the servers belong to %s: correct it there, too",
		                     diagnosis->state->owner.title);
}

void remedy_edit_set(const struct diagnosis *diagnosis, const char *field, struct finding *finding)
{
	if (statefulset_is_ours(&diagnosis->state->set))
		remedy_explain(finding);
	else if (!remedy_owner(diagnosis, NULL, field, finding))
		finding_set_command(finding, "kubectl edit %s %s {namespace}",
		                    kube_workload_word(diagnosis->state->set.workload), diagnosis->set_word);
	finding->is_lookup = true;
}

void remedy_own_object(const struct diagnosis *diagnosis, struct finding *finding)
{
	if (statefulset_is_ours(&diagnosis->state->set))
		remedy_plugin(diagnosis, "deploy", finding);
	else
		remedy_explain(finding);
}
