#include "pause.h"

#include "consul/deploy/read/last_run.h"

void deploy_inherit_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct paused_change change = deploy_unrequested_change(&wanted->request, existing);

	if (!change.exists || change.is_reached)
		return;
	wanted->request.pause = PAUSE_ASKED;
	if (change.denies && !wanted->request.given.acl_policy)
		wanted->request.given.acl_policy = ACL_POLICY_DENY;
}

void deploy_keep_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted)
{
	const struct paused_change change = deploy_unrequested_change(&wanted->request, existing);
	const enum manifest_tls live = manifest_tls_of(existing->config);

	if (!change.is_reached)
		return;
	if (manifest_tls_is_changing(live) || change.enables_tls || change.disables_tls)
		wanted->settings.tls = live;
	/* A new change of TLS replaces a paused change of the policy, which stays "allow". */
	wanted->keeps_pause = wanted->settings.tls == live;
}

int deploy_check_pause(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
{
	const struct deploy_request *request = &wanted->request;
	const struct paused_change change = paused_change_of(existing->set);
	const struct cluster_settings present = deploy_settings_of(existing->set, existing->config, true);
	const cJSON *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL)->json;
	_cleanup_free_ char *command = NULL;
	const bool changes_tls = manifest_tls_is_changing(wanted->settings.tls);
	bool recreates;

	if (!wanted->keeps_pause)
		return 0;
	command = printed_command(deploy_target(request), paused_change_arguments(&change));
	recreates = !str_equal(present.storage_size, wanted->definition.storage_size) ||
	            !str_equal(present.storage_class, wanted->definition.storage_class);
	wanted->follows_pause = last_run_changes_values(existing, set);
	/*
	 * A half-finished change of TLS must remain the last run, so that a rollback can undo it. A new PVC template
	 * needs a new StatefulSet, which would not have the pause.
	 */
	if (recreates || (changes_tls && wanted->follows_pause)) {
		err_set(err, ERR_REFUSED, "cannot change %s of statefulset.apps/%s while its change of %s is paused",
		        recreates ? "the volumes" : "other settings", request->name, paused_change_subject(&change));
		err_hint(err, "when the clients are updated, finish that change first: %s", command);
		if (!changes_tls)
			return -1;
		return printed_hint_command(err, deploy_target(request), "to reverse it instead",
		                            change.enables_tls ? "deploy --no-tls --pause" : "deploy --tls --pause");
	}
	strv_addf(&wanted->warnings, "the change of %s stays paused; when the clients are updated, continue it: %s",
	          paused_change_subject(&change), command);
	return 0;
}
