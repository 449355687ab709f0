#include "consul/model/app/reference.h"

#include "consul/model/labels.h"
#include "kube/objects/objects.h"
#include "util/json.h"
#include "util/str.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789-."
#define START_S      ((int64_t)30)
#define SYNTAX_HINT  "use KIND/NAME or NAMESPACE/KIND/NAME, such as deployment/shop or web/deployment/shop"

const struct app_kind app_kinds[] = {
	{ "deployment", "deploy", KUBE_DEPLOYMENTS, "spec.template", true },
	{ "statefulset", "sts", KUBE_STATEFULSETS, "spec.template", true },
	{ "daemonset", "ds", KUBE_DAEMONSETS, "spec.template", true },
	{ "cronjob", "cj", KUBE_CRONJOBS, SCHEDULE_TEMPLATE, false },
	{ "job", "job", KUBE_JOBS, "spec.template", false },
	{ "replicaset", "rs", KUBE_REPLICASETS, "spec.template", false },
	{ "pod", "po", KUBE_PODS, NULL, false },
	{ 0 },
};

static const struct app_kind *kind_named(const char *text)
{
	_cleanup_free_ char *word = xstrndup(text, strcspn(text, "."));

	for (const struct app_kind *kind = app_kinds; kind->word; kind++) {
		_cleanup_free_ char *plural = xasprintf("%ss", kind->word);

		if (str_equal_nocase(word, kind->word) || str_equal_nocase(word, plural) ||
		    str_equal_nocase(word, kind->short_word))
			return kind;
	}
	return NULL;
}

static bool is_name(const char *text)
{
	return *text && !strchr("-.", *text) && !text[strspn(text, NAME_LETTERS)];
}

int app_reference_parse(const char *text, struct app_reference *ret_reference, struct err *err)
{
	_cleanup_strv_ struct strv parts = STRV_INIT;
	const struct app_kind *kind = NULL;

	strv_split(&parts, text, '/');
	if (parts.count == 0 || parts.count > 3 || !is_name(parts.items[parts.count - 1]) ||
	    (parts.count == 3 && !is_name(parts.items[0]))) {
		err_set(err, ERR_USAGE, "\"%s\" is not the name of a workload or a pod", text);
		return err_hint(err, SYNTAX_HINT);
	}
	if (parts.count > 1)
		kind = kind_named(parts.items[parts.count - 2]);
	if (parts.count > 1 && !kind) {
		err_set(err, ERR_USAGE,
		        "\"%s\" is not a supported kind: use deployment, statefulset, daemonset, cronjob, job, "
		        "replicaset or pod",
		        parts.items[parts.count - 2]);
		return err_hint(err, SYNTAX_HINT);
	}
	*ret_reference = (struct app_reference){
		.namespace_name = parts.count == 3 ? xstrdup(parts.items[0]) : NULL,
		.kind = kind,
		.name = xstrdup(parts.items[parts.count - 1]),
	};
	return 0;
}

void app_reference_release(struct app_reference *reference)
{
	free(reference->namespace_name);
	free(reference->name);
	*reference = (struct app_reference){ 0 };
}

/* A CronJob names its Jobs NAME-NUMBER. */
static bool is_job_of(const char *job, const char *cron_job)
{
	const char *dash = strrchr(job, '-');

	return dash && (size_t)(dash - job) == strlen(cron_job) && str_starts_with(job, cron_job) &&
	       !dash[1 + strspn(dash + 1, "0123456789")];
}

bool app_owns_pod(const struct app_reference *reference, const cJSON *pod)
{
	enum kube_workload workload = KUBE_DEPLOYMENT;
	_cleanup_free_ char *controller = kube_pod_workload(pod, &workload);

	if (reference->kind->resource == KUBE_PODS)
		return str_equal(json_string_at(pod, "metadata.name"), reference->name);
	if (str_equal(controller, reference->name) && str_equal(kube_workload_word(workload), reference->kind->word))
		return true;
	JSON_FOR_EACH (owner, json_at(pod, "metadata.ownerReferences")) {
		const char *kind = json_string_at(owner, "kind"), *name = json_string_at(owner, "name");

		if (str_equal_nocase(kind, reference->kind->word) && str_equal(name, reference->name))
			return true;
		if (reference->kind->resource == KUBE_CRONJOBS && str_equal(kind, "Job") && name &&
		    is_job_of(name, reference->name))
			return true;
	}
	return false;
}

bool app_pod_is_ready(const cJSON *pod)
{
	return str_equal(json_string_at(json_find(json_at(pod, "status.conditions"), "type", "Ready"), "status"),
	                 "True");
}

bool app_pod_is_active(const cJSON *pod)
{
	const char *phase = json_string_at(pod, "status.phase");

	return !json_string_at(pod, "metadata.deletionTimestamp") && !str_equal(phase, "Succeeded") &&
	       !str_equal(phase, "Failed");
}

bool app_pod_is_starting(const struct kube_pod *pod, int64_t now_s)
{
	const struct kube_container *container = kube_pod_unready_container(pod, NULL);

	if (container && (container->restarts > 0 || container->terminated_reason || container->waiting_message))
		return false;
	return now_s - pod->created_at < START_S && !pod->unscheduled_message;
}

enum rank { RANK_UNREADY, RANK_READY, RANK_ENDED, RANK_STARTING };

static enum rank rank_of(const cJSON *json, int64_t now_s)
{
	_cleanup_(kube_pod_release) struct kube_pod pod = KUBE_POD_INIT;
	_cleanup_err_ struct err invalid = ERR_INIT;

	if (!app_pod_is_active(json))
		return RANK_ENDED;
	if (app_pod_is_ready(json))
		return RANK_READY;
	return kube_pod_decode(json, &pod, &invalid) == 0 && app_pod_is_starting(&pod, now_s) ? RANK_STARTING
	                                                                                      : RANK_UNREADY;
}

bool app_pod_is_settled(const cJSON *pod, int64_t now_s)
{
	return rank_of(pod, now_s) <= RANK_READY;
}

static bool comes_before(const cJSON *pod, const cJSON *other, int64_t now_s)
{
	const char *created = json_string_at(pod, "metadata.creationTimestamp");
	const char *other_created = json_string_at(other, "metadata.creationTimestamp");

	if (rank_of(pod, now_s) != rank_of(other, now_s))
		return rank_of(pod, now_s) < rank_of(other, now_s);
	if (!created || !other_created)
		return false;
	return rank_of(pod, now_s) == RANK_ENDED ? strcmp(created, other_created) > 0
	                                         : strcmp(created, other_created) < 0;
}

const cJSON *app_choose_pod(const struct app_reference *reference, const cJSON *pods, int64_t now_s)
{
	const cJSON *chosen = NULL;

	JSON_FOR_EACH (pod, pods) {
		/*
		 * Terminated pods of a Deployment, StatefulSet or DaemonSet are skipped. The controller should have
		 * replaced them, and choosing a terminated pod would hide the reason why it has not.
		 */
		if (reference->kind->can_restart && !app_pod_is_active(pod))
			continue;
		if (!chosen || comes_before(pod, chosen, now_s))
			chosen = pod;
	}
	return chosen;
}
