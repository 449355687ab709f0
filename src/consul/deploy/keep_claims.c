#include "consul/deploy/keep_claims.h"

#include "consul/deploy/read/claim_retention.h"
#include "consul/observe/cluster.h"
#include "kube/objects/webhook.h"

/* A webhook chooses the HTTP status of its rejection, so only the message identifies such an error. */
static bool is_rejection(const struct err *failure)
{
	_cleanup_rejection_ struct kube_webhook_rejection rejection = kube_webhook_rejection_of(failure->message);

	return failure->kind == ERR_FORBIDDEN || failure->kind == ERR_INVALID || rejection.name;
}

int keep_claims(const struct progress *progress, struct consul_cluster *cluster, const cJSON *set, int64_t deadline_ms,
                struct err *err)
{
	_cleanup_err_ struct err failure = ERR_INIT;

	if (claim_retention_deletes(set))
		progress_notify(progress,
		                "Changing the PVC retention policy to Retain, so that Kubernetes keeps the PVCs");
	if (claim_retention_retain(cluster, deadline_ms, &failure) == 0 || failure.kind == ERR_NOT_FOUND)
		return 0;
	err_move(err, &failure);
	if (is_rejection(err))
		printed_hint(err, cluster_target(cluster),
		             "ask an administrator to change the policy, and then try again: kubectl patch statefulset "
		             "%s -n %s {admin} -p "
		             "'{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"Retain\"}}}'",
		             cluster->name, cluster->namespace_name);
	return err_wrap(err, "did not delete statefulset.apps/%s", cluster->name);
}
