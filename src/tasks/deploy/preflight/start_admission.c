/* This file tests one pod of each object with a dry run, and reports what start_judge has found about admission. */
#include <stdlib.h>

#include "consul/manifest/merge.h"
#include "consul/manifest/values.h"
#include "consul/model/labels.h"
#include "consul/model/owners/injector.h"
#include "input.h"
#include "kube/objects/host_ports.h"
#include "util/format.h"
#include "util/json.h"

#define REFUSES_PODS "the namespace refuses the pods of %s: %s"

/* A trial is the server-side dry run of a pod that was built from an object's pod template. */
struct trial {
	const struct apply_object *object;
	/*
	 * The pod's ServiceAccount if it does not exist yet, or else NULL. The dry run omits this account from the pod.
	 */
	const char *new_account;
	struct start_facts facts;
	struct start_verdict verdict;
};

/*
 * Returns the name of the pods' ServiceAccount if it is among the objects and does not exist yet. Otherwise, returns
 * NULL. The result is borrowed.
 */
static const char *new_account(const struct apply_list *objects, const struct apply_object *object)
{
	const char *name = kube_template_account(preflight_template(object));

	for (size_t i = 0; i < objects->count; i++)
		if (apply_is_kind(&objects->items[i], "ServiceAccount") && !objects->items[i].live &&
		    str_equal(preflight_name(&objects->items[i]), name))
			return name;
	return NULL;
}

/*
 * Adds the labels of the live pod template to the test pod, so that the same webhooks select the test pod and the real
 * pods. The real pods will have these labels because an apply keeps the labels that other field managers have added.
 */
static void add_live_labels(const struct apply_object *object, cJSON *pod)
{
	_cleanup_json_ cJSON *applied = merge_predict(object->json, object->live);
	const cJSON *template = preflight_template(&(struct apply_object){ .json = applied });
	cJSON *labels = json_member(json_member(pod, "metadata"), "labels");

	JSON_FOR_EACH (label, json_at(template, "metadata.labels"))
		if (label->string && !json_get(labels, label->string))
			json_set(labels, label->string, cJSON_Duplicate(label, true));
}

static cJSON *pod_of(const struct trial *trial)
{
	const struct apply_object *object = trial->object;
	/*
	 * If deploy will update the live object, the test pod uses the PVC templates of that object. A live object that
	 * deploy will not update belongs to another tool. Its PVC templates would not match the test pod, so the
	 * templates of the new object are used.
	 */
	bool changes_live = object->live && (object->source || manifest_is_ours(object->live));
	cJSON *pod = kube_template_pod(preflight_template(object), changes_live ? object->live : object->json,
	                               "kubectl-consul-preflight");
	cJSON *spec = json_member(pod, "spec");

	if (changes_live)
		add_live_labels(object, pod);
	if (trial->new_account) {
		json_set(spec, "serviceAccountName", NULL);
		json_set(spec, "serviceAccount", NULL);
	}
	return pod;
}

static int trial_run(struct kube_dry_run *run, const struct preflight_input *input, unsigned topics,
                     struct trial *trial, struct err *err)
{
	_cleanup_json_ cJSON *pod = pod_of(trial);
	struct start_question question = preflight_start_question(input, trial->object, topics);

	question.test_pod = pod;
	if (start_facts_read(run, &question, &trial->facts, err) < 0)
		return -1;
	trial->verdict = start_judge(&question, &trial->facts);
	return 0;
}

int trials_run(struct preflight_input *input, struct err *err)
{
	const struct apply_list *objects = input->request->objects;
	struct kube_dry_run run = { .batch = input->batch, .namespace_name = input->request->namespace_name };

	ARRAY_FOR_EACH (object, objects->items, objects->count) {
		unsigned topics = START_ADMISSION;
		struct trial *trial;

		if (!cJSON_IsObject(json_get(preflight_template(object), "spec")))
			continue;
		/* The namespace's label decides only for rendered pods. A pod from a user's file may be exempt. */
		if (input->namespace_call && !object->source)
			topics |= START_NAMESPACE;
		trial = ARRAY_PUSH(input->trials.items, input->trials.count);
		*trial = (struct trial){ .object = object, .new_account = new_account(objects, object) };
		if (trial_run(&run, input, topics, trial, err) < 0)
			return -1;
	}
	return 0;
}

void trials_release(struct trials *trials)
{
	ARRAY_FOR_EACH (trial, trials->items, trials->count) {
		start_verdict_release(&trial->verdict);
		start_facts_release(&trial->facts);
	}
	free(trials->items);
}

static bool is_blocked_by(const struct trial *trial, enum start_blocker_cause cause)
{
	return start_verdict_find(&trial->verdict, cause) != NULL;
}

int preflight_pods(struct kube_client *client, const char *namespace_name, const struct apply_list *objects,
                   int64_t deadline_ms, struct err *err)
{
	_cleanup_batch_ struct kube_batch batch = KUBE_BATCH(client, deadline_ms);
	const struct preflight_request request = { .namespace_name = namespace_name, .objects = objects };
	_cleanup_(preflight_input_release) struct preflight_input input = { 0 };

	preflight_input_init(&input, &batch, &request);
	if (trials_run(&input, err) < 0)
		return -1;
	/* An exhausted quota is ignored, because it may have capacity again by the time the pod is created. */
	ARRAY_FOR_EACH (trial, input.trials.items, input.trials.count)
		if (is_blocked_by(trial, BLOCKED_BY_ADMISSION))
			return err_set(err, ERR_REFUSED, REFUSES_PODS, trial->object->resource,
			               trial->facts.admission.reason);
	return 0;
}

/* Adds a hint if an admission webhook has rejected the pod. Returns whether a hint was added. */
static bool hint_webhook(const struct trial *trial, struct preflight_check *check)
{
	const struct apply_object *object = trial->object;
	_cleanup_rejection_ struct kube_webhook_rejection rejection =
	    kube_webhook_rejection_of(trial->facts.admission.reason);
	_cleanup_(webhook_advice_release) struct webhook_advice advice = { 0 };

	if (!rejection.name)
		return false;
	advice = webhook_advice_for(&rejection, check->target,
	                            !object->source && apply_is_kind(object, "StatefulSet") &&
	                                manifest_is_ours(object->live));
	check_hint(check, PREFLIGHT_PROBLEM, "%s:", advice.text);
	if (!check->paste || !strstr(check->paste, advice.command))
		check_paste(check, PREFLIGHT_PROBLEM, "%s", advice.command);
	return true;
}

static void hint_host_ports(const struct preflight_input *input, struct preflight_check *check)
{
	check_hint(check, PREFLIGHT_PROBLEM,
	           "host ports require the Pod Security level \"privileged\"; to set this level for all pods in the "
	           "namespace:");
	check_paste(check, PREFLIGHT_PROBLEM,
	            "kubectl label namespace %s " POD_SECURITY_LABEL "=privileged --overwrite {context}",
	            input->request->namespace_name);
}

/*
 * Adds the hints for a rejected pod. The hints mention user IDs and the ServiceAccount, because platforms such as
 * OpenShift use these to decide whether to admit a pod.
 */
static void hint_refused(const struct trial *trial, struct preflight_check *check)
{
	_cleanup_free_ char *account = trial->new_account ? shell_quote(trial->new_account) : NULL;

	check_hint(check, PREFLIGHT_PROBLEM, "%s, or choose another namespace with -n",
	           trial->object->source ? "change the pod template"
	                                 : "use a --values file to set the fields that the namespace requires (such as "
	                                   "securityContext.runAsUser and securityContext.fsGroup)");
	if (!account)
		return;
	check_hint(check, PREFLIGHT_PROBLEM,
	           "the pods were tested without their ServiceAccount, which does not exist yet; if that "
	           "ServiceAccount is exempt from the rule that rejected the pods, create it first:");
	check_paste(check, PREFLIGHT_PROBLEM, "kubectl create serviceaccount %s {namespace}", account);
}

/*
 * Returns whether the object's pods might violate a Pod Security level. The pods that deploy renders itself meet the
 * strictest level, unless the values change a field that Pod Security checks.
 */
static bool may_be_unfit(const struct apply_object *object)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	_cleanup_json_ cJSON *values = NULL;

	return object->source || kube_has_host_ports(preflight_template(object)) ||
	       values_stored(json_at(object->json, "metadata.annotations"), &values, &unreadable) < 0 ||
	       json_get(values, "securityContext") || json_get(values, "containerSecurityContext") ||
	       json_get(values, "volumes");
}

static void say_refused(const struct preflight_input *input, const struct trial *trial, struct preflight_check *check)
{
	const char *reason = trial->facts.admission.reason;

	check_say(check, PREFLIGHT_PROBLEM, REFUSES_PODS, trial->object->resource, reason);
	if (is_blocked_by(trial, BLOCKED_BY_QUOTA))
		check_hint(check, PREFLIGHT_PROBLEM, "raise the quota, or choose another namespace with -n");
	else if (strstr(reason, "violates PodSecurity") && strstr(reason, "hostPort"))
		hint_host_ports(input, check);
	else if (!hint_webhook(trial, check))
		hint_refused(trial, check);
}

/* This is no problem for a deploy, because no running pod is stopped, and another tool may create the account. */
static void say_missing_account(const struct trial *trial, struct preflight_check *check)
{
	check_say(check, PREFLIGHT_UNKNOWN, "the pods of %s cannot be tested, because serviceaccount/%s does not exist",
	          trial->object->resource, kube_template_account(preflight_template(trial->object)));
	check_hint(check, PREFLIGHT_UNKNOWN, "the pods start only after you create that ServiceAccount");
	check->is_warning = true;
}

static void report_trial(const struct preflight_input *input, const struct trial *trial, struct preflight_check *check)
{
	const struct start_admission *admission = &trial->facts.admission;

	if (is_blocked_by(trial, BLOCKED_BY_ADMISSION) || is_blocked_by(trial, BLOCKED_BY_QUOTA)) {
		say_refused(input, trial, check);
	} else if (is_blocked_by(trial, BLOCKED_BY_SECURITY_LEVEL)) {
		check_say(check, PREFLIGHT_PROBLEM,
		          "the namespace enforces the Pod Security level %s, which forbids the host ports of %s",
		          trial->verdict.security_level, trial->object->resource);
		hint_host_ports(input, check);
	} else if (is_blocked_by(trial, BLOCKED_BY_MISSING_ACCOUNT)) {
		say_missing_account(trial, check);
	} else if (admission->result != KUBE_ADMITTED && may_be_unfit(trial->object)) {
		check_say(check, PREFLIGHT_UNKNOWN,
		          "could not check whether the API server would accept the pods of %s: %s",
		          trial->object->resource, admission->message);
	}
}

void check_pod_security(const struct preflight_input *input, struct preflight_check *check)
{
	const char *untested = NULL;
	bool all_admitted = true;

	ARRAY_FOR_EACH (trial, input->trials.items, input->trials.count) {
		const struct start_admission *admission = &trial->facts.admission;

		gaps_add_all(&input->start->gaps, &trial->verdict.blockers.gaps);
		all_admitted &= admission->result == KUBE_ADMITTED;
		if (admission->result == KUBE_ADMISSION_UNKNOWN)
			untested = admission->message;
		report_trial(input, trial, check);
	}
	check->is_warning &= check->outcome != PREFLIGHT_PROBLEM;
	if (check->text)
		return;
	check_say(check, PREFLIGHT_FINE,
	          all_admitted ? "the API server accepts the pods"
	                       : "the pods meet the \"restricted\" Pod Security level");
	if (untested)
		check_say(check, PREFLIGHT_FINE, "the pods could not be tested with a dry run on the API server: %s",
		          untested);
}
