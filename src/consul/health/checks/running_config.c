/* Findings 416, 537 and 538 report servers that run with dangerous or outdated settings. */
#include "consul/health/remedies/activation.h"
#include "consul/health/remedies/remedy.h"
#include "util/format.h"

/* If the servers have already formed separate clusters, the finding leaders-disagree reports that instead. */
static void check_bootstrap_mode(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_group_ struct group group = GROUP_INIT;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis)
		if (info->running && info->member && info->member->status == MEMBER_ALIVE && info->member->expect == 1)
			group_add(&group, info);
	if (group.count < 2 || diagnosis->leaders_disagree || diagnosis_find_stranger(diagnosis))
		return;
	finding =
	    diagnosis_add(diagnosis, FINDING_BOOTSTRAP_MODE, NULL, "%s run in bootstrap mode", group_names(&group));
	finding_set_cause(finding, "these servers started with bootstrap_expect 1 or bootstrap; with that setting, a "
	                           "server that loses its data starts a separate cluster");
	if (cluster_state_is_rolling(state))
		remedy_health("--wait", finding);
	else if (state->agent.expect > 1 && remedy_can_roll(state))
		finding_set_command(finding, "kubectl rollout restart statefulset/%s {namespace}", diagnosis->set_word);
	else if (state->agent.expect > 1)
		remedy_explain(finding);
	else
		remedy_raise_expect(diagnosis, cluster_state_size(state), finding);
}

static void check_not_loaded(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *objects = NULL, *differences = NULL, *command = NULL;
	const struct pending_config *worst = NULL;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		const struct pending_config *pending = &info->server->diagnostics.pending;

		if (pending->differences.count == 0)
			continue;
		group_add(&group, info);
		if (!worst || pending->effect > worst->effect)
			worst = pending;
	}
	if (!worst)
		return;
	objects = list_names(&worst->objects);
	differences = list_names(&worst->differences);
	finding = diagnosis_add(diagnosis, FINDING_CONFIG_NOT_LOADED, NULL,
	                        "the configuration in %s differs from what %s loaded: %s", objects, group_names(&group),
	                        differences);
	finding_set_cause(finding, "the configuration was changed without a restart; any restart activates the change");
	if (!activation_obstacle(diagnosis->state, worst)) {
		remedy_request(diagnosis, ADVICE_RESTART, finding);
		return;
	}
	command = activation_command(diagnosis->state, worst);
	finding_add_evidence(finding, EVIDENCE_STATE, "%s", activation_obstacle(diagnosis->state, worst));
	finding_set_command(finding, "%s", command);
}

static void check_changed(struct diagnosis *diagnosis)
{
	_cleanup_group_ struct group group = GROUP_INIT;
	_cleanup_free_ char *objects = NULL;
	const struct pending_config *pending;
	struct finding *finding;

	FOR_EACH_SERVER (info, diagnosis) {
		pending = &info->server->diagnostics.pending;
		if (pending->doubts.count > 0 && pending->differences.count == 0)
			group_add(&group, info);
	}
	if (group.count == 0)
		return;
	pending = &group.infos[0]->server->diagnostics.pending;
	objects = list_names(&pending->objects);
	finding = diagnosis_add(diagnosis, FINDING_CONFIG_CHANGED, NULL, "%s started before the last change to %s",
	                        group_names(&group), objects);
	ARRAY_FOR_EACH (doubt, pending->doubts.items, pending->doubts.count)
		finding_add_evidence(finding, EVIDENCE_CHANGE, "%s", *doubt);
	remedy_explain(finding);
}

const struct diagnosis_check running_config_checks[] = {
	{ .cluster = check_bootstrap_mode }, { .cluster = check_not_loaded }, { .cluster = check_changed }, { 0 }
};
