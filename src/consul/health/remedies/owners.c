#include "consul/health/remedies/owners.h"

#include "consul/health/remedies/clients.h"
#include "consul/model/owners/owner_advice.h"
#include "util/format.h"
#include "util/mem.h"

void remedy_inspect_job(const struct producer *job, struct finding *finding)
{
	_cleanup_free_ char *word = shell_quote(job->name);

	if (job->state == PRODUCER_FAILED || job->is_busy)
		finding_set_lookup(finding, "kubectl logs %s {namespace}", word);
	else
		finding_set_lookup(finding, "kubectl describe %s {namespace}", word);
}

void remedy_read_cure(enum cure_id cure, struct finding *finding)
{
	_cleanup_free_ char *command = cure_command(cure_of(cure));

	finding_set_lookup(finding, "%s", command);
	finding_set_cure(finding, cure);
}

static void follow_release(const struct diagnosis *diagnosis, struct finding *finding)
{
	FOR_EACH_FINDING (other, diagnosis) {
		if (!finding_is(other, FINDING_RELEASE_UNFINISHED))
			continue;
		finding_copy_command(finding, other);
		finding->is_lookup = other->is_lookup;
		finding->cure = other->cure;
	}
}

/* Helm creates a missing object of its manifest in each upgrade, and leaves an existing Job alone. */
static void run_again(const struct diagnosis *diagnosis, const char *object, const struct producer *producer,
                      struct finding *finding)
{
	const struct release_state *release = &diagnosis->state->release;
	const struct release_object *planned =
	    release_find(release, producer->kind == PRODUCER_JOB ? producer->name : object);
	_cleanup_free_ char *upgrade = owner_advice_reapply(diagnosis->state), *word = shell_quote(producer->name);

	remedy_read_cure(CURE_RUN_PRODUCER_AGAIN, finding);
	if (!planned || (planned->is_hook && !planned->runs_on_upgrade))
		return;
	if (release_is_unfinished(release))
		follow_release(diagnosis, finding);
	else if (upgrade && producer->exists)
		finding_set_command(finding, "kubectl delete %s {namespace} && %s", word, upgrade);
	else if (upgrade)
		finding_set_command(finding, "%s", upgrade);
}

static void advise_job(const struct diagnosis *diagnosis, const char *object, const struct producer *job,
                       struct finding *finding)
{
	if (job->state == PRODUCER_HELD_BY_PARTITION) {
		remedy_read_cure(CURE_PARTITION_HOLDS_ACL_JOB, finding);
	} else if (job->state == PRODUCER_ABSENT || job->state == PRODUCER_FINISHED) {
		run_again(diagnosis, object, job, finding);
	} else {
		remedy_inspect_job(job, finding);
		finding_set_cure(finding, CURE_RUN_PRODUCER_AGAIN);
	}
}

void remedy_producer(const struct diagnosis *diagnosis, const char *object, const struct producer *producer,
                     struct finding *finding)
{
	if (producer->kind == PRODUCER_PLUGIN)
		return;
	if (producer->kind == PRODUCER_NONE) {
		remedy_read_cure(CURE_OBJECT_WITHOUT_PRODUCER, finding);
	} else if (producer->kind != PRODUCER_OPERATOR && producers_would_replace_key(diagnosis->state, object)) {
		remedy_read_cure(CURE_RESTORE_LOST_KEY, finding);
	} else if (producer->state == PRODUCER_HELD_BY_RELEASE) {
		follow_release(diagnosis, finding);
	} else if (producer->kind == PRODUCER_JOB) {
		advise_job(diagnosis, object, producer, finding);
	} else if (producer->kind == PRODUCER_OPERATOR || producer->exists) {
		remedy_describe_object(diagnosis->state->namespace_name, producer->name, finding);
		finding_set_cure(finding, CURE_OPERATOR_OWES_SECRET);
	} else {
		run_again(diagnosis, object, producer, finding);
	}
}
