/* This file adds the producer of a missing Secret or ConfigMap to the findings that the object explains. */
#include "consul/health/evidence/evidence.h"

#include "consul/health/evidence/acl_denial.h"
#include "consul/health/remedies/owners.h"
#include "util/mem.h"

static char *describe(const char *object, const struct producer *producer)
{
	_cleanup_free_ char *state = producer_state_text(producer);

	if (producer->kind == PRODUCER_PLUGIN)
		return xasprintf("%s is created by %s", object, producer->name);
	if (producer->kind != PRODUCER_NONE)
		return xasprintf("%s is created by %s, which %s", object, producer->name, state);
	if (producer->state == PRODUCER_ABSENT)
		return xasprintf("found no Helm release, chart job or operator that creates %s", object);
	return xasprintf("could not check what creates %s%s%s", object, producer->detail ? ": " : "",
	                 producer->detail ? producer->detail : "");
}

static void explain(const struct diagnosis *diagnosis, const char *object, struct finding *finding)
{
	_cleanup_producer_ struct producer producer = { 0 };
	_cleanup_free_ char *text = NULL;

	producer_of_object(diagnosis->state, object, &producer);
	text = describe(object, &producer);
	if (finding->cause || finding->cause_id || producer.kind == PRODUCER_PLUGIN)
		finding_add_evidence(finding, EVIDENCE_STATE, "%s", text);
	else
		finding_set_cause(finding, "%s", text);
	if (!finding_has_cure(finding) && !finding->cause_id)
		remedy_producer(diagnosis, object, &producer, finding);
}

/* Adds the objects that the servers' template needs, and that the events of the finding's servers name. */
static void add_awaited_by_servers(const struct cluster_state *state, const struct finding *finding,
                                   struct strv *objects)
{
	const struct investigation *investigation = &state->diagnostics.investigation;
	_cleanup_strv_ struct strv named = STRV_INIT;

	ARRAY_FOR_EACH (event, investigation->events, investigation->event_count)
		if (strv_contains(&finding->servers, event->server))
			producers_add_named(event->message, &named);
	ARRAY_FOR_EACH (blocker, state->blockers.items, state->blockers.count)
		if (blocker->object && strv_contains(&named, blocker->object))
			strv_add(objects, blocker->object);
}

static void add_missing(const struct cluster_state *state, const struct finding *finding, struct strv *objects)
{
	const bool is_unready =
	    finding_is(finding, FINDING_AGENT_ERRORS) || finding_is(finding, FINDING_CONTROLLER_NOT_READY);
	const struct inventory_workload *workload =
	    is_unready && finding->workload
	        ? inventory_find(&state->inventory, finding->workload_namespace, finding->workload)
	        : NULL;

	if (finding->missing_object)
		strv_add(objects, finding->missing_object);
	else if (workload)
		producers_add_awaited(state, workload, objects);
	else if (finding_has_class(finding, CLASS_OF_POD))
		add_awaited_by_servers(state, finding, objects);
}

/* -------------------------------------------------------------------------------- the management token */

static void explain_first_bootstrap(const struct diagnosis *diagnosis, const char *object, const struct producer *job,
                                    struct finding *finding)
{
	const struct release_state *release = &diagnosis->state->release;
	_cleanup_free_ char *state = producer_state_text(job);

	if (job->state == PRODUCER_ABSENT && release->is_read && !release_find(release, job->name)) {
		finding_set_cause(finding,
		                  "no ACL token has been created, unless the servers' settings have one, and the "
		                  "release has no job that bootstraps the ACLs; the plugin expects the token in %s",
		                  object);
		remedy_read_cure(CURE_ACLS_WITHOUT_JOB, finding);
		return;
	}
	finding_set_cause(finding, "the ACLs were never bootstrapped; that is the task of %s, which %s", job->name,
	                  state);
	remedy_producer(diagnosis, object, job, finding);
}

static void explain_chart_token(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;
	_cleanup_free_ char *object = xasprintf("secret/%s", state->owner.token_secret);
	_cleanup_producer_ struct producer job = { 0 };

	producer_of_object(state, object, &job);
	if (job.kind != PRODUCER_JOB) {
		explain(diagnosis, object, finding);
	} else if (fact_is_no(state->token.has_others)) {
		explain_first_bootstrap(diagnosis, object, &job, finding);
	} else if (fact_is_yes(state->token.has_others)) {
		finding_add_evidence(finding, EVIDENCE_STATE,
		                     "the ACLs have been bootstrapped, so the chart's job cannot create %s again",
		                     object);
		remedy_read_cure(CURE_CHART_TOKEN_LOST, finding);
	} else {
		_cleanup_free_ char *text = describe(object, &job);

		finding_add_evidence(finding, EVIDENCE_STATE, "%s", text);
	}
}

static void explain_denial(const struct diagnosis *diagnosis, struct finding *finding)
{
	const struct cluster_state *state = diagnosis->state;

	if (finding->cause_id || acl_denial_lacks_leader(diagnosis))
		return;
	if (state->owner.is_chart && gaps_error(&state->gaps, GAP_KEY_TOKEN)->kind == ERR_NOT_FOUND)
		explain_chart_token(diagnosis, finding);
	else if (fact_is_no(state->token.has_others))
		finding_add_evidence(
		    finding, EVIDENCE_STATE,
		    "the ACLs were never bootstrapped, unless the servers' settings have a management token");
	else if (fact_is_yes(state->token.has_others))
		finding_add_evidence(finding, EVIDENCE_STATE, "the ACLs have been bootstrapped");
}

void evidence_of_producers(struct diagnosis *diagnosis)
{
	FOR_EACH_FINDING (finding, diagnosis) {
		_cleanup_strv_ struct strv objects = STRV_INIT;

		add_missing(diagnosis->state, finding, &objects);
		if (objects.count > 0)
			explain(diagnosis, objects.items[0], finding);
		else if (finding_is(finding, FINDING_ACL_DENIED))
			explain_denial(diagnosis, finding);
	}
}
