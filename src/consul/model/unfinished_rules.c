/* This file decides what a command may do beside an unfinished change, and how the user resumes that change. */
#include "consul/model/unfinished.h"

#include "util/format.h"
#include "util/mem.h"

#define DENY " --acl-default-policy deny"

static bool changes_tls(const struct unfinished_change *change)
{
	return change->goal.enables_tls || change->goal.disables_tls;
}

static bool rotates_tls(const struct change_request *request)
{
	return request->kind == REQUESTED_CERTIFICATE || request->kind == REQUESTED_CA;
}

/* ----------------------------------------------------------------------------------------------- deciding */

static enum unfinished_answer decide_tokens(const struct unfinished_change *change,
                                            const struct change_request *request)
{
	if (request->kind == REQUESTED_DEPLOY)
		return UNFINISHED_CONTINUE;
	if (request->kind == REQUESTED_SERVERS && change->blocks_servers)
		return UNFINISHED_REFUSE;
	/* A rotation needs the management token. */
	if ((rotates_tls(request) || request->kind == REQUESTED_GOSSIP_KEY) && change->lacks_management_token)
		return UNFINISHED_REFUSE;
	if (request->kind == REQUESTED_TOKENS && change->lacks_management_token)
		return UNFINISHED_REFUSE;
	return UNFINISHED_RUN_BESIDE;
}

/* A rollback undoes the last run, so it concerns the paused change only if no other run has followed the pause. */
static bool names_paused_setting(const struct unfinished_change *change, const struct change_request *request)
{
	if (request->is_rollback)
		return !change->has_later_run;
	return changes_tls(change) ? request->names_tls : request->names_policy;
}

static enum unfinished_answer decide_deploy(const struct unfinished_change *change,
                                            const struct change_request *request)
{
	if ((rotates_tls(request) || request->kind == REQUESTED_RENEWAL) && change->lacks_https)
		return UNFINISHED_REFUSE;
	if (request->kind != REQUESTED_DEPLOY)
		return UNFINISHED_RUN_BESIDE;
	if (change->wants_pause != TRISTATE_YES || names_paused_setting(change, request))
		return UNFINISHED_CONTINUE;
	if (change->phase != UNFINISHED_PAUSED)
		return UNFINISHED_CONTINUE_TO_PAUSE;
	/*
	 * A new PVC template needs a new StatefulSet, which would not have the pause. A half-finished change of TLS
	 * must remain the last run, so that a rollback can undo it.
	 */
	if (request->changes_volumes || (request->changes_values && changes_tls(change)))
		return UNFINISHED_REFUSE;
	return UNFINISHED_RUN_BESIDE;
}

/*
 * Returns whether the rotation must still pause for the clients. That is the case until it has reached the pause,
 * unless the record says that the user did not want a pause.
 */
static bool owes_pause(const struct unfinished_change *change)
{
	const bool precedes_pause = change->phase == UNFINISHED_PLANNED || change->phase == UNFINISHED_STARTED;

	return precedes_pause && change->wants_pause != TRISTATE_NO;
}

static enum unfinished_answer decide_ca(const struct unfinished_change *change, const struct change_request *request)
{
	if (request->kind == REQUESTED_CA)
		return owes_pause(change) && !request->forbids_pause ? UNFINISHED_CONTINUE_TO_PAUSE
		                                                     : UNFINISHED_CONTINUE;
	if (change->phase == UNFINISHED_PLANNED)
		return UNFINISHED_RUN_BESIDE;
	/* A new certificate completes the rotation. The chart's hook also signs with the new CA. */
	if (request->kind == REQUESTED_RENEWAL || request->kind == REQUESTED_CHART_UPGRADE)
		return UNFINISHED_REFUSE;
	if (request->kind != REQUESTED_CERTIFICATE)
		return UNFINISHED_RUN_BESIDE;
	if (request->is_on_chart || change->phase == UNFINISHED_PAUSED || owes_pause(change))
		return UNFINISHED_REFUSE;
	return UNFINISHED_CONTINUE;
}

/* A request for all tokens widens the rotation. Any other selection would finish a part that the user did not name. */
static enum unfinished_answer decide_token_rotation(const struct unfinished_change *change,
                                                    const struct change_request *request)
{
	if (request->kind != REQUESTED_TOKENS)
		return UNFINISHED_RUN_BESIDE;
	if (!str_is_empty(request->only) && !str_equal(request->only, change->goal.only))
		return UNFINISHED_REFUSE;
	if (owes_pause(change) && change->wants_pause == TRISTATE_YES && !request->forbids_pause)
		return UNFINISHED_CONTINUE_TO_PAUSE;
	return UNFINISHED_CONTINUE;
}

enum unfinished_answer unfinished_decide(const struct unfinished_change *change, const struct change_request *request)
{
	if (change->phase == UNFINISHED_ABSENT)
		return UNFINISHED_RUN_BESIDE;
	switch (change->kind) {
	case UNFINISHED_TOKENS:
		return decide_tokens(change, request);
	case UNFINISHED_DEPLOY:
		return decide_deploy(change, request);
	case UNFINISHED_CERTIFICATE:
		return rotates_tls(request) ? UNFINISHED_CONTINUE : UNFINISHED_RUN_BESIDE;
	case UNFINISHED_CA:
		return decide_ca(change, request);
	case UNFINISHED_GOSSIP_KEY:
		if (request->kind == REQUESTED_MACHINE)
			return UNFINISHED_REFUSE;
		return request->kind == REQUESTED_GOSSIP_KEY ? UNFINISHED_CONTINUE : UNFINISHED_RUN_BESIDE;
	case UNFINISHED_TOKEN_ROTATION:
		return decide_token_rotation(change, request);
	case UNFINISHED_RESTORE:
	case UNFINISHED_RESTART:
	case UNFINISHED_KINDS:
		break;
	}
	return UNFINISHED_RUN_BESIDE;
}

const struct unfinished_change *unfinished_obstacle(const struct unfinished_changes *changes,
                                                    const struct change_request *request)
{
	ARRAY_FOR_EACH (change, changes->of, UNFINISHED_KINDS)
		if (unfinished_decide(change, request) == UNFINISHED_REFUSE)
			return change;
	return NULL;
}

int unfinished_hint(const struct unfinished_change *change, struct command_target target, struct err *err)
{
	_cleanup_free_ char *arguments = unfinished_resume_arguments(change);

	if (change->phase == UNFINISHED_ABSENT)
		return -1;
	return printed_hint_command(err, target,
	                            change->phase == UNFINISHED_PAUSED
	                                ? "when the clients are updated, finish the paused change"
	                                : "finish the interrupted change",
	                            arguments);
}

int unfinished_check(const struct unfinished_changes *changes, const struct change_request *request, const char *action,
                     struct command_target target, struct err *err)
{
	const struct unfinished_change *change = unfinished_obstacle(changes, request);
	_cleanup_free_ char *description = change ? unfinished_describe(change) : NULL;

	if (!change)
		return 0;
	err_set(err, ERR_REFUSED, "cannot %s: %s", action, description);
	return unfinished_hint(change, target, err);
}

/* ----------------------------------------------------------------------------------------------- resuming */

/* A plain deploy completes an interrupted run, and stops at that run's pause. Naming the setting skips the pause. */
static const char *deploy_arguments(const struct unfinished_change *change)
{
	const struct unfinished_goal *goal = &change->goal;

	if (change->phase != UNFINISHED_PAUSED)
		return goal->denies && change->wants_pause != TRISTATE_YES ? "deploy" DENY : "deploy";
	if (goal->is_rollback)
		return "upgrade --rollback";
	if (goal->enables_tls)
		return goal->denies ? "deploy --tls" DENY : "deploy --tls";
	if (goal->disables_tls)
		return goal->denies ? "deploy --no-tls" DENY : "deploy --no-tls";
	return "deploy" DENY;
}

char *unfinished_restore_arguments(const char *operand, enum tristate restores_acls)
{
	static const char *const options[] = {
		[TRISTATE_UNSET] = "", [TRISTATE_YES] = " --restore-acls", [TRISTATE_NO] = " --restore-acls=false"
	};
	_cleanup_free_ char *word = shell_quote(str_is_empty(operand) ? "FILE" : operand);

	return xasprintf("snapshot restore %s%s%s", *word == '-' ? "./" : "", word, options[restores_acls]);
}

static char *token_rotation_arguments(const struct unfinished_change *change, bool names_pause)
{
	_cleanup_free_ char *only = *change->goal.only ? shell_quote(change->goal.only) : NULL;

	return xasprintf("rotate tokens%s%s%s", only ? " --only " : "", only ? only : "",
	                 names_pause ? " --pause" : "");
}

char *unfinished_resume_arguments(const struct unfinished_change *change)
{
	const bool names_pause = owes_pause(change) && change->wants_pause == TRISTATE_YES;

	switch (change->kind) {
	case UNFINISHED_TOKENS:
		/* If the followers have no token either, the ACLs probably have never been bootstrapped. */
		return xstrdup(change->blocks_servers ? "deploy" : "deploy --reset-acls");
	case UNFINISHED_RESTORE:
		return unfinished_restore_arguments(change->goal.snapshot, change->goal.restores_acls);
	case UNFINISHED_DEPLOY:
		return xstrdup(deploy_arguments(change));
	case UNFINISHED_RESTART:
		return xstrdup("restart");
	case UNFINISHED_TOKEN_ROTATION:
		return token_rotation_arguments(change, names_pause);
	case UNFINISHED_CERTIFICATE:
		return xstrdup("rotate certs");
	case UNFINISHED_CA:
		return xasprintf("rotate ca%s%s", names_pause ? " --pause" : "",
		                 change->goal.has_own_ca ? " --tls-ca-cert CA-FILE --tls-ca-key CA-KEY-FILE" : "");
	case UNFINISHED_GOSSIP_KEY:
	case UNFINISHED_KINDS:
		break;
	}
	return xstrdup("rotate gossip-key");
}

char *unfinished_describe(const struct unfinished_change *change)
{
	static const char *const subjects[UNFINISHED_KINDS] = {
		[UNFINISHED_RESTORE] = "a restore",
		[UNFINISHED_DEPLOY] = "a deploy",
		[UNFINISHED_RESTART] = "a restart",
		[UNFINISHED_CERTIFICATE] = "a rotation of the certificates",
		[UNFINISHED_CA] = "a rotation of the CA",
		[UNFINISHED_GOSSIP_KEY] = "a rotation of the gossip key",
		[UNFINISHED_TOKEN_ROTATION] = "a rotation of the ACL tokens",
	};
	const bool is_paused = change->phase == UNFINISHED_PAUSED;

	if (change->kind == UNFINISHED_TOKENS)
		return xstrdup(change->lacks_management_token
		                   ? "Consul does not recognize the management token, so the ACL setup is incomplete"
		                   : "no follower becomes ready, probably because the ACL setup is incomplete");
	if (change->kind == UNFINISHED_DEPLOY && is_paused)
		return xasprintf("a change of %s is paused", unfinished_pause_subject(change));
	return xasprintf("%s %s", subjects[change->kind],
	                 is_paused ? "is paused" : "is in progress, or was interrupted");
}

const char *unfinished_pause_subject(const struct unfinished_change *change)
{
	if (!change->goal.denies)
		return "TLS";
	return changes_tls(change) ? "TLS and the default ACL policy" : "the default ACL policy";
}
