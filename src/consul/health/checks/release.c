/* Finding 558 reports that the newest revision of the servers' Helm release has failed or is pending. */
#include <inttypes.h>

#include "consul/health/remedies/owners.h"
#include "consul/health/remedies/remedy.h"
#include "consul/model/owners/owner_advice.h"
#include "util/format.h"
#include "util/mem.h"

/* Helm's default timeout is five minutes for each of the hooks before, the objects, and the hooks after. */
#define HELM_RUNS_S ((int64_t)15 * 60)

static void suggest_history(const struct cluster_state *state, struct finding *finding)
{
	_cleanup_free_ char *name = shell_quote(state->owner.release);

	if (owner_takes_helm(state))
		finding_set_lookup(finding, "helm history %s {helm}", name);
	else
		remedy_explain(finding);
}

/*
 * A rollback to the pending revision itself stores it as a new, deployed revision. Unlike a rollback to an earlier
 * revision, it loses no value, and never returns the servers to an older version.
 */
static void explain_pending(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *name = shell_quote(state->owner.release);

	if (state->taken_at - state->release.changed_at < HELM_RUNS_S) {
		finding_guess(finding, "Helm is still running; it refuses other upgrades until the revision has ended");
	} else {
		finding_guess(finding, "Helm was killed; it refuses all upgrades while the revision is pending");
		if (owner_takes_helm(state) && owner_revision_keeps_servers(state))
			finding_set_command(finding, "helm rollback %s %" PRId64 " {helm}", name,
			                    state->release.revision);
	}
	finding_set_cure(finding, CURE_RELEASE_PENDING);
}

/* A server whose ACLs deny the plugin's queries can be waiting for the chart's job. */
static bool servers_have_fault(const struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (other, diagnosis)
		if (finding_severity(other) >= SEVERITY_DEGRADED && !finding_is(other, FINDING_ACL_DENIED))
			return true;
	return false;
}

/* Suggests repeating the revision, after deleting `job` unless that is NULL. */
static void suggest_repeat(const struct diagnosis *diagnosis, const char *job, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *repeat = NULL, *word = job ? shell_quote(job) : NULL;

	if (servers_have_fault(diagnosis))
		finding_add_evidence(finding, EVIDENCE_STATE, "repair the servers before you repeat the revision");
	else if (!owner_revision_keeps_servers(state))
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "repeating the revision changes the servers' image or number; see the page \"helm\"");
	else
		repeat = owner_advice_repeat(state);
	if (word)
		finding_set_command(finding, "kubectl delete %s {namespace}%s%s", word, repeat ? " && " : "",
		                    repeat ? repeat : "");
	else if (repeat)
		finding_set_command(finding, "%s", repeat);
}

/*
 * A Job with a running pod is not deleted, because the ACL job can be between the bootstrap and storing the token. A
 * hook that has not succeeded would fail again.
 */
static void explain_job(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct release_state *release = &diagnosis->state->release;
	_cleanup_producer_ struct producer job = { 0 };
	_cleanup_free_ char *text = NULL;

	producer_of_job(diagnosis->state, release->culprit, &job);
	if (!job.exists && job.state != PRODUCER_UNREAD) {
		finding_add_evidence(finding, EVIDENCE_STATE, "%s does not exist now", job.name);
		suggest_repeat(diagnosis, NULL, finding);
		return;
	}
	text = producer_state_text(&job);
	finding_add_evidence(finding, EVIDENCE_STATE, "%s %s", job.name, text);
	if (job.state == PRODUCER_FINISHED || (job.exists && !job.is_busy && release->failure == RELEASE_OLD_JOB))
		suggest_repeat(diagnosis, job.name, finding);
	else
		remedy_inspect_job(&job, finding);
}

static void explain_hook(const struct diagnosis *diagnosis, struct finding *finding)
{
	const char *hook = diagnosis->state->release.culprit;
	_cleanup_free_ char *word = hook ? shell_quote(hook) : NULL;

	if (hook && str_starts_with(hook, "job/"))
		explain_job(diagnosis, finding);
	else if (hook)
		finding_set_lookup(finding, "kubectl describe %s {namespace}", word);
}

static void explain_failure(const struct diagnosis *diagnosis, struct finding *finding)
{
	static const enum cure_id cure_ids[] = {
		[RELEASE_OTHER] = CURE_REPEAT_REVISION,       [RELEASE_OLD_JOB] = CURE_RELEASE_OLD_JOB,
		[RELEASE_IMMUTABLE] = CURE_RELEASE_IMMUTABLE, [RELEASE_CONFLICT] = CURE_RELEASE_FIELD_CONFLICT,
		[RELEASE_HOOK] = CURE_RELEASE_HOOK,           [RELEASE_WAIT] = CURE_RELEASE_TIMEOUT,
	};
	const struct release_state *release = &diagnosis->state->release;

	finding_set_cause(finding, "Helm reports: %s", release->reason);
	remedy_read_cure(cure_ids[release->failure], finding);
	if (release->failure == RELEASE_OLD_JOB)
		explain_job(diagnosis, finding);
	else if (release->failure == RELEASE_HOOK)
		explain_hook(diagnosis, finding);
	else if (release->failure == RELEASE_WAIT)
		suggest_repeat(diagnosis, NULL, finding);
}

static void check_release(struct diagnosis *diagnosis)
{
	const struct cluster_state *state = diagnosis->state;
	const struct release_state *release = &state->release;
	_cleanup_free_ char *age = diagnosis_age(diagnosis, release->changed_at);
	struct finding *finding;

	if (!release_is_unfinished(release))
		return;
	finding = diagnosis_add(diagnosis, FINDING_RELEASE_UNFINISHED, NULL,
	                        "revision %" PRId64 " of Helm release %s %s (started %s ago)%s", release->revision,
	                        state->owner.release, release->status == RELEASE_FAILED ? "has failed" : "is pending",
	                        age, release->deployed_revision > 0 ? "" : ", so the installation is incomplete");
	suggest_history(state, finding);
	if (release->status == RELEASE_PENDING)
		explain_pending(diagnosis, finding);
	else if (release->is_read)
		explain_failure(diagnosis, finding);
}

const struct diagnosis_check release_checks[] = { { .cluster = check_release }, { 0 } };
