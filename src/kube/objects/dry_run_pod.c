#include "kube/objects/dry_run_pod.h"

#include "util/json.h"
#include "util/mem.h"

#define FORBIDDEN  "is forbidden: "
#define CONTROLLER "system:serviceaccount:kube-system:"

/*
 * Returns the user name of the controller that creates pods for this kind of object, or NULL if the kind is unknown.
 * With NULL, the request is sent without impersonating a controller.
 */
static const char *controller_of(const char *kind)
{
	static const char *const rows[][2] = {
		{ "StatefulSet", CONTROLLER "statefulset-controller" },
		{ "Deployment", CONTROLLER "replicaset-controller" },
		{ "DaemonSet", CONTROLLER "daemon-set-controller" },
		{ "Job", CONTROLLER "job-controller" },
		{ "CronJob", CONTROLLER "job-controller" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (str_equal(kind, rows[i][0]))
			return rows[i][1];
	return NULL;
}

static bool lacks_permission(const struct err *err)
{
	return err->kind == ERR_FORBIDDEN && strstr(err->message, FORBIDDEN "User \"");
}

static enum kube_admission admission_of(const struct kube_call *call, const char **ret_reason)
{
	const char *message = call->err.message, *forbidden = message ? strstr(message, FORBIDDEN) : NULL;
	const char *reason = forbidden ? forbidden + strlen(FORBIDDEN) : message;

	*ret_reason = NULL;
	/* A name conflict also means success, because the API server detects conflicts only after admission. */
	if (!message || call->err.kind == ERR_CONFLICT)
		return KUBE_ADMITTED;
	*ret_reason = reason;
	if (strstr(reason, "error looking up service account"))
		return KUBE_ADMISSION_NO_ACCOUNT;
	if (str_starts_with(reason, "exceeded quota"))
		return KUBE_ADMISSION_NO_ROOM;
	if (!*reason || str_starts_with(reason, "User \"") || str_starts_with(reason, "status unknown for quota"))
		return KUBE_ADMISSION_UNKNOWN;
	/*
	 * A failed call to a webhook counts as a rejection. Such a call fails the request only if the webhook's
	 * failurePolicy is Fail, so the real pod would also be rejected.
	 */
	if (forbidden || call->http_status == 422 || strstr(reason, "denied the request") ||
	    strstr(reason, "failed calling webhook"))
		return KUBE_ADMISSION_REFUSED;
	return KUBE_ADMISSION_UNKNOWN;
}

static int send_pod(const struct kube_dry_run *run, const char *pod, const char *user, struct kube_pod_test *ret_test,
                    struct err *err)
{
	struct kube_call *call =
	    kube_batch_add(run->batch, kube_list_path(KUBE_PODS, run->namespace_name, "dryRun=All"),
	                   (struct kube_call){ .method = KUBE_POST, .body = pod, .as_user = user });
	int status = kube_batch_wait_for(run->batch, call, err);

	ret_test->call = call;
	ret_test->admission = admission_of(call, &ret_test->reason);
	return status;
}

int kube_dry_run_pod(struct kube_dry_run *run, const char *owner_kind, cJSON *pod, struct kube_pod_test *ret_test,
                     struct err *err)
{
	static const struct kube_access impersonate = { "impersonate", "", "serviceaccounts", "kube-system", NULL };
	_cleanup_free_ char *text = json_text_take(pod);
	const char *controller;

	/*
	 * Check the permission to impersonate before using it, because a denied impersonation attempt can trigger
	 * alerts from the audit logs.
	 */
	if (!run->review)
		run->review = kube_batch_review(run->batch, &impersonate);
	if (kube_batch_wait_for(run->batch, run->review, err) < 0)
		return -1;
	controller = json_bool_at(run->review->json, "status.allowed", false) ? controller_of(owner_kind) : NULL;
	if (send_pod(run, text, controller, ret_test, err) < 0)
		return -1;
	return controller && lacks_permission(&ret_test->call->err) ? send_pod(run, text, NULL, ret_test, err) : 0;
}
