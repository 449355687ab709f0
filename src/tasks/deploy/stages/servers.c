#include "servers.h"

#include "cmd/common/live_progress.h"
#include "tasks/rotate/token_ops_kube.h"
#include "tasks/deploy/want/open_access.h"
#include "consul/run/poller.h"
#include "consul/security/acl.h"

/* This is the timeout for waiting for the servers, unless --timeout is set. */
#define WAIT_TIMEOUT_MS ((int64_t)300 * 1000)

/*
 * SETUP_TIMEOUT_MS limits one attempt to create the servers' ACL tokens, and SETUP_GRACE_MS limits the total time for
 * retries. Retries are needed because the servers may briefly have no leader.
 */
#define SETUP_TIMEOUT_MS  ((int64_t)30 * 1000)
#define SETUP_GRACE_MS    ((int64_t)60 * 1000)
#define SETUP_ATTEMPT_MS  ((int64_t)5 * 1000) /* The time for retries if the run can continue without tokens. */
#define SETUP_INTERVAL_MS ((int64_t)1000)

/* The Lease keeps a concurrent rotation from losing a management token that it has not stored yet. */
static int revoke_replaced_token(struct deploy_run *run, int64_t deadline_ms, struct err *err)
{
	const bool was_locked = run->cluster->lease != NULL;
	_cleanup_(token_rotation_kube_release) struct token_rotation_kube kube = { .cluster = run->cluster,
		                                                                   .deadline_ms = deadline_ms };
	struct token_rotation_ops ops;
	int status;

	if (!was_locked && deploy_lock(run, run->cluster, false, err) < 0)
		return -1;
	kube.progress = plain_progress(run->context, run->cluster);
	ops = token_rotation_ops_kube(&kube);
	status = token_round_revoke_replaced(&ops, err);
	if (!was_locked)
		cluster_unlock(run->cluster);
	return status < 0 ? err_wrap(err, "the earlier management token may still be valid") : 0;
}

int deploy_await_servers(struct deploy_run *run, struct deploy_wait_options options, bool has_next, struct err *err)
{
	options.deadline_ms = cmd_deadline_ms(run->context, WAIT_TIMEOUT_MS);
	run->exit_code = CMD_EXIT_FINE;
	for (size_t i = 0; i < run->sets.count; i++) {
		int exit_code = CMD_EXIT_FINE;

		if (await_servers(run->context, deploy_cluster(run, run->sets.items[i]), &options, &exit_code, err) < 0)
			return -1;
		if (run->exit_code == CMD_EXIT_FINE || exit_code == CMD_EXIT_CRITICAL)
			run->exit_code = exit_code;
	}
	if (options.reset_acls && options.acls && !run->cluster->access.given &&
	    revoke_replaced_token(run, options.deadline_ms, err) < 0)
		return -1;
	if (has_next && run->exit_code == CMD_EXIT_CRITICAL)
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

void deploy_print_wait_commands(const struct deploy_run *run)
{
	for (size_t i = 0; i < run->sets.count; i++) {
		_cleanup_free_ char *command =
		    printed_command(cluster_target(deploy_cluster(run, run->sets.items[i])), "health --wait");

		cmd_notify(run->context, "To wait for the servers: %s", command);
	}
}

static int set_up(struct deploy_run *run, struct term_live *live, int64_t grace_ms, struct err *err)
{
	struct consul_cluster *cluster = run->cluster;
	struct poller poller = poller_on(cluster, SETUP_INTERVAL_MS, clock_monotonic_ms() + grace_ms);
	const struct progress progress = live_progress(live, cluster);
	bool reset = run->request.reset_acls;

	while (poller_next(&poller, err)) {
		_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

		if (deploy_observe(run, cluster->name, &state, err) == 0 &&
		    acl_setup(cluster->client, &state, &cluster->access, &reset, &progress,
		              clock_monotonic_ms() + SETUP_TIMEOUT_MS, err) == 0)
			return 0;
		if (!poller_retries(&poller, err))
			break;
	}
	return -1;
}

static int create_tokens(struct deploy_run *run, int64_t grace_ms, struct err *err)
{
	struct term_live live;
	int status;

	live_begin(&live, run->cluster, run->context->messages, &run->context->messages_term);
	status = set_up(run, &live, grace_ms, err);
	live_end(&live, run->cluster);
	return status < 0 ? err_wrap(err, "cannot create the servers' ACL tokens") : 0;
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
		cmd_notify(run->context, "Warning: %s%s%s", err->message, err->hint ? "; " : "",
		           err->hint ? err->hint : "");
	err_release(err);
	return 0;
}
