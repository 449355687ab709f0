#include "tasks/deploy/stages/servers.h"

#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/want/open_access.h"

/* This is the timeout for waiting for the servers, unless --timeout is set. */
#define WAIT_TIMEOUT_MS ((int64_t)300 * 1000)

/* These limit the retries for creating the servers' ACL tokens. The second applies if the run can continue without
 * them. */
#define SETUP_GRACE_MS   ((int64_t)60 * 1000)
#define SETUP_ATTEMPT_MS ((int64_t)5 * 1000)

int deploy_pursue(struct deploy_run *run, const struct goal *goal, struct err *err)
{
	struct goal checked = *goal;

	/*
	 * A dry run does not check whether new pods can start, because it has not applied the new pod template. That
	 * template was already checked when the deploy was planned.
	 */
	checked.unchecked = run->apply_mode != APPLY_FOR_REAL || run->request.unchecked;
	run->cluster->has_failing_store |= goal->sealed_only;
	if (goal->kind == GOAL_SCALE)
		run->sent_replicas = goal->replicas;
	return run->effects->pursue(run, &checked, err);
}

int deploy_scale(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct goal goal = { .kind = GOAL_SCALE, .replicas = round->wanted.definition.replicas };

	if (deploy_pursue(run, &goal, err) < 0)
		return -1;
	return deploy_record_stage(run, false, err);
}

/* ------------------------------------------------------------------------------------------------------- waiting */

int deploy_await_servers(struct deploy_run *run, struct deploy_wait_options options, bool has_next, struct err *err)
{
	options.deadline_ms = cluster_timeout_end(run->cluster, WAIT_TIMEOUT_MS);
	run->verdict = VERDICT_HEALTHY;
	ARRAY_FOR_EACH (name, run->sets.items, run->sets.count) {
		enum verdict verdict = VERDICT_HEALTHY;

		if (run->effects->wait(run, deploy_cluster(run, *name), &options, &verdict, err) < 0)
			return -1;
		if (verdict > run->verdict)
			run->verdict = verdict;
	}
	if (has_next && run->verdict >= VERDICT_CRITICAL)
		return err_set(err, ERR_REFUSED,
		               "the next step was not started, because the cluster's health is CRITICAL or UNKNOWN");
	return 0;
}

/*
 * Returns the finding that the health report omits, so that the user is not told twice. deploy_warn_access warns about
 * open access, and a later stage replaces the gossip key.
 */
static enum finding_id omitted_finding(const struct deploy_round *round, enum manifest_acls acls)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const struct open_access recorded = open_access_of(existing->set);

	if (acls == MANIFEST_ACLS_DENY)
		return FINDING_GOSSIP_KEY_EXPOSED;
	if (!open_access_is_chosen(&recorded, acls) &&
	    !deploy_makes_access_choice(&round->wanted.request, existing, acls))
		return FINDING_ACCESS_OPEN;
	return acls == MANIFEST_ACLS_OFF ? FINDING_ACLS_OFF : FINDING_ACLS_ALLOW;
}

struct deploy_wait_options deploy_wait_options_for(const struct deploy_round *round, enum manifest_acls acls)
{
	return (struct deploy_wait_options){ .acls = round->wanted.sets_up_acls && acls != MANIFEST_ACLS_OFF,
		                             .reset_acls = round->wanted.request.reset_acls,
		                             .exists = round->observed.existing.state == DEPLOY_LIVE,
		                             .omitted = omitted_finding(round, acls) };
}

int deploy_await_stage(struct deploy_run *run, const struct deploy_round *round, const struct deploy_stage *stage,
                       struct err *err)
{
	const struct deploy_wait_options options = deploy_wait_options_for(round, stage->step.acls);

	if (!stage->is_final)
		return deploy_await_servers(run, options, true, err);
	deploy_unlock(run);
	if (deploy_await_servers(run, options, false, err) < 0 || deploy_check_not_reverted(run, NULL, err) < 0)
		return -1;
	return run->effects->rejoin_agents(run, err);
}

/* -------------------------------------------------------------------------------------------------------- tokens */

int deploy_add_token_file(const struct deploy_run *run, struct err *err)
{
	if (deploy_check_lease(run, err) < 0)
		return -1;
	return run->effects->add_token_file(run, err);
}

static int create_tokens(const struct deploy_run *run, int64_t retry_ms, struct err *err)
{
	if (run->effects->create_tokens(run, retry_ms, err) < 0)
		return err_wrap(err, "cannot create the servers' ACL tokens");
	return 0;
}

int deploy_create_tokens(struct deploy_run *run, struct err *err)
{
	return create_tokens(run, SETUP_GRACE_MS, err);
}

int deploy_create_missing_tokens(struct deploy_run *run, struct err *err)
{
	if (create_tokens(run, SETUP_ATTEMPT_MS, err) == 0)
		return 0;
	if (err->kind == ERR_INTERRUPTED)
		return -1;
	/* While the first rollout of ACLs is unfinished, Consul cannot create tokens yet. */
	if (!err_is_transient(err))
		progress_notify(&run->user.progress, "Warning: %s%s%s", err->message, err->hint ? "; " : "",
		                err->hint ? err->hint : "");
	err_release(err);
	return 0;
}
