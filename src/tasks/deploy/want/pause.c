#include "pause.h"

#include "tasks/deploy/read/last_run.h"

void deploy_inherit_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	wanted->own_pause = wanted->request.pause;
	if (deploy_decide_unfinished(&wanted->request, existing) != UNFINISHED_CONTINUE_TO_PAUSE)
		return;
	wanted->request.pause = PAUSE_ASKED;
	if (unfinished_deploy_of(existing->set).goal.denies && !wanted->request.given.acl_policy)
		wanted->request.given.acl_policy = ACL_POLICY_DENY;
}

void deploy_keep_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct unfinished_change change = unfinished_deploy_of(existing->set);
	const enum manifest_tls live = manifest_tls_of(existing->config);

	if (change.phase != UNFINISHED_PAUSED ||
	    deploy_decide_unfinished(&wanted->request, existing) != UNFINISHED_RUN_BESIDE)
		return;
	if (manifest_tls_is_changing(live) || change.goal.enables_tls || change.goal.disables_tls)
		wanted->settings.tls = live;
	/* A new change of TLS replaces a paused change of the policy, which stays "allow". */
	wanted->keeps_pause = wanted->settings.tls == live;
}

int deploy_check_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	const struct command_target target = deploy_target(&wanted->request);
	const struct unfinished_changes changes = unfinished_changes_of(existing->set);
	const struct unfinished_change *change = &changes.of[UNFINISHED_DEPLOY];
	const struct cluster_settings present = deploy_settings_of(existing->set, existing->config, true);
	const cJSON *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL)->json;
	struct change_request request = deploy_change_request(&wanted->request);
	_cleanup_free_ char *action = NULL, *arguments = NULL, *command = NULL;

	if (!wanted->keeps_pause)
		return 0;
	wanted->follows_pause = last_run_changes_values(existing, set);
	request.changes_values = wanted->follows_pause;
	request.changes_volumes = !str_equal(present.storage_size, wanted->definition.storage_size) ||
	                          !str_equal(present.storage_class, wanted->definition.storage_class);
	action = xasprintf("change %s of statefulset.apps/%s",
	                   request.changes_volumes ? "the volumes" : "other settings", wanted->request.name);
	if (unfinished_check(&changes, &request, action, target, err) < 0) {
		if (!manifest_tls_is_changing(wanted->settings.tls))
			return -1;
		return printed_hint_command(err, target, "to reverse it instead",
		                            change->goal.enables_tls ? "deploy --no-tls --pause"
		                                                     : "deploy --tls --pause");
	}
	arguments = unfinished_resume_arguments(change);
	command = printed_command(target, arguments);
	strv_addf(&wanted->warnings, "the change of %s stays paused; when the clients are updated, continue it: %s",
	          unfinished_pause_subject(change), command);
	return 0;
}
