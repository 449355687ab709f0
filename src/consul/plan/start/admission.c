/* This file judges whether the API server would accept the pod. */
#include "consul/model/labels.h"
#include "consul/model/owners/injector.h"
#include "kube/objects/host_ports.h"
#include "topics.h"
#include "util/json.h"

static char *hint_for_rejection(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	_cleanup_rejection_ struct kube_webhook_rejection rejection =
	    kube_webhook_rejection_of(judged->facts->admission.reason);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	if (!rejection.name)
		return xstrdup("change the admission rule or the pod template first");
	advice = webhook_advice_for(&rejection, question->target, manifest_is_ours(question->workload));
	return xasprintf("%s: %s", advice.text, advice.command);
}

static struct start_blocker *add_rejection(const struct start_case *judged, enum start_blocker_kind kind,
                                           enum start_blocker_cause cause)
{
	struct start_blocker *blocker = start_blockers_add(
	    judged->blockers, kind, cause, "the API server would reject a new pod in this namespace: %s",
	    judged->facts->admission.reason);

	blocker->hint = hint_for_rejection(judged);
	return blocker;
}

/*
 * Returns whether a missing ServiceAccount will exist when the pod is created. Either the command creates it, or it is
 * the default ServiceAccount, which Kubernetes might not have created yet in a new namespace.
 */
static bool expects_account(const struct start_question *question)
{
	const char *account = kube_template_account(question->template);

	if (question->change == START_SAME_TEMPLATE)
		return false;
	return str_equal(account, "default") || start_question_provides(question, "serviceaccount", account);
}

/*
 * An exhausted quota blocks only additional pods, because an old pod frees its part of the quota before its replacement
 * is created. With a new template, the result proves nothing, because the replaced pods may use less of the quota.
 */
static void judge_exhausted_quota(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	struct start_blocker *blocker;

	if (question->change == START_NEW_TEMPLATE)
		return;
	blocker = add_rejection(judged, BLOCKER_GROWTH, BLOCKED_BY_QUOTA);
	blocker->room = question->state ? question->state->set.replicas : 0;
}

/* Without a conclusive dry run, the namespace's label can still show that Pod Security forbids host ports. */
static void judge_security_level(const struct start_case *judged)
{
	static const char *const forbidding[] = { "baseline", "restricted", NULL };
	const char *level = json_string_at(judged->facts->namespace_object.json, "metadata.labels|" POD_SECURITY_LABEL);
	struct start_blocker *blocker;

	if (!str_is_one_of(level, forbidding) || !kube_has_host_ports(judged->question->template))
		return;
	judged->verdict->security_level = level;
	blocker =
	    start_blockers_add(judged->blockers, BLOCKER_POD, BLOCKED_BY_SECURITY_LEVEL,
	                       "the namespace enforces the Pod Security level %s, which forbids the host ports", level);
	blocker->hint = xstrdup("host ports require the Pod Security level \"privileged\"");
}

void start_judge_admission(const struct start_case *judged)
{
	const struct start_question *question = judged->question;
	const struct start_admission *admission = &judged->facts->admission;

	start_case_depend_on(judged, &admission->pod);
	switch (admission->result) {
	case KUBE_ADMITTED:
		return;
	case KUBE_ADMISSION_REFUSED:
		/* A pod that is built from a part of a template can be invalid, although the real pod is valid. */
		if (question->is_partial && admission->is_invalid)
			break;
		add_rejection(judged, BLOCKER_POD, BLOCKED_BY_ADMISSION);
		return;
	case KUBE_ADMISSION_NO_ACCOUNT:
		if (!expects_account(question))
			add_rejection(judged, BLOCKER_POD, BLOCKED_BY_MISSING_ACCOUNT);
		break;
	case KUBE_ADMISSION_NO_ROOM:
		judge_exhausted_quota(judged);
		break;
	case KUBE_ADMISSION_UNKNOWN:
		break;
	}
	if (question->topics & START_NAMESPACE)
		judge_security_level(judged);
}
