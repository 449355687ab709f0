#include "kube/objects/dry_run_pod.h"

#include "util/json.h"
#include "util/mem.h"

#define FORBIDDEN  "is forbidden: "
#define CONTROLLER "system:serviceaccount:kube-system:"

/* Asked first, because a refused impersonation raises alarms in audit logs. */
static const char may_impersonate[] =
    "{\"apiVersion\":\"authorization.k8s.io/v1\",\"kind\":\"SelfSubjectAccessReview\",\"spec\":{\"resourceAttributes\":"
    "{\"verb\":\"impersonate\",\"group\":\"\",\"resource\":\"serviceaccounts\",\"namespace\":\"kube-system\"}}}";

/* The user that creates the pods of this kind of object; NULL: the user of this program. */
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

int kube_dry_run_pod_may_impersonate(struct kube_client *client, int64_t deadline_ms, bool *ret_may, struct err *err)
{
	_cleanup_(kube_call_release) struct kube_call review = {
		.method = KUBE_POST,
		.path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		.body = may_impersonate
	};
	int status = kube_client_perform(client, &review, 1, deadline_ms, err);

	*ret_may = json_bool_at(review.json, "status.allowed", false);
	return status;
}

static bool lacks_permission(const struct err *err)
{
	return err->kind == ERR_FORBIDDEN && strstr(err->message, FORBIDDEN "User \"");
}

int kube_dry_run_pod_send(struct kube_client *client, const char *namespace_name, const char *owner_kind,
                          const char *pod, int64_t deadline_ms, struct kube_call *ret_call, struct err *err)
{
	_cleanup_free_ char *path = kube_path("/api/v1", namespace_name, "pods?dryRun=All", NULL);
	const char *controller = controller_of(owner_kind);
	int status;

	*ret_call = (struct kube_call){ .method = KUBE_POST, .path = path, .body = pod, .as_user = controller };
	status = kube_client_perform(client, ret_call, 1, deadline_ms, err);
	if (status == 0 && controller && lacks_permission(&ret_call->err)) {
		kube_call_release(ret_call);
		*ret_call = (struct kube_call){ .method = KUBE_POST, .path = path, .body = pod };
		status = kube_client_perform(client, ret_call, 1, deadline_ms, err);
	}
	ret_call->path = NULL;
	return status;
}

enum kube_admission kube_admission_of(const struct kube_call *call, const char **ret_reason)
{
	const char *message = call->err.message, *forbidden = message ? strstr(message, FORBIDDEN) : NULL;
	const char *reason = forbidden ? forbidden + strlen(FORBIDDEN) : message;

	*ret_reason = NULL;
	/* Only a pod that was admitted can collide with another one of its name. */
	if (!message || call->err.kind == ERR_CONFLICT)
		return KUBE_ADMITTED;
	*ret_reason = reason;
	if (strstr(reason, "error looking up service account"))
		return KUBE_ADMISSION_NO_ACCOUNT;
	if (str_starts_with(reason, "exceeded quota"))
		return KUBE_ADMISSION_NO_ROOM;
	if (!*reason || str_starts_with(reason, "User \"") || str_starts_with(reason, "status unknown for quota"))
		return KUBE_ADMISSION_UNKNOWN;
	/* A webhook that cannot be called fails the request only if it is meant to. */
	if (forbidden || call->http_status == 422 || strstr(reason, "denied the request") ||
	    strstr(reason, "failed calling webhook"))
		return KUBE_ADMISSION_REFUSED;
	return KUBE_ADMISSION_UNKNOWN;
}
