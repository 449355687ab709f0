#include "gossip_key.h"

#include "apply.h"
#include "cmd/common/live_progress.h"
#include "tasks/rotate/execute.h"
#include "consul/run/state_annotations.h"

/* After their restarts, the servers can need more than two minutes to find each other in the WAN pool. */
#define ROTATE_TIMEOUT_MS ((int64_t)5 * 60 * 1000)

static void print_command(const struct deploy_run *run)
{
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), "rotate gossip-key");

	cmd_notify(run->context, "  %s", command);
}

static int rotate(struct deploy_run *run, struct err *err)
{
	struct rotation_kube kube = { run->cluster, plain_progress(run->context, run->cluster),
		                      cmd_deadline_ms(run->context, ROTATE_TIMEOUT_MS) };
	const struct rotation_ops ops = rotation_ops_kube(&kube);
	const struct rotation_request request = { .gossip_key = true, .is_unrequested = true };
	_cleanup_(rotation_round_release) struct rotation_round round = { 0 };

	if (deploy_lock(run, run->cluster, false, err) < 0 || rotation_prepare(&ops, &request, &round, err) < 0)
		return -1;
	if (rotation_execute(&ops, &round, err) < 0)
		return -1;
	return deploy_record(run, false, err);
}

int deploy_replace_gossip_key(struct deploy_run *run, struct err *err)
{
	const int status = rotate(run, err);

	cluster_unlock(run->cluster);
	if (status == 0 || err->kind == ERR_INTERRUPTED)
		return status;
	cmd_notify(run->context,
	           "Warning: anyone could have read the gossip key before the default ACL policy became \"deny\", and "
	           "deploy could not replace it: %s",
	           err->message);
	cmd_notify(run->context, "To replace the key when you have resolved this, run:");
	print_command(run);
	err_release(err);
	return 0;
}

int deploy_mark_gossip_key(const struct deploy_run *run, struct err *err)
{
	_cleanup_free_ char *path =
	    kube_object_path(KUBE_STATEFULSETS, run->cluster->namespace_name, run->request.name);

	if (state_annotation_set(run->cluster->client, path, OPEN_ACCESS_ANNOTATION_KEY, "true",
	                         deploy_deadline_ms(run), err) == 0)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return err_wrap(err, "cannot record in statefulset.apps/%s that the gossip key must be replaced",
		                run->request.name);
	err_release(err);
	return 0;
}

void deploy_advise_gossip_key(const struct deploy_run *run)
{
	cmd_notify(run->context,
	           "Warning: anyone can read the gossip key until the default ACL policy is \"deny\". When "
	           "all servers have that policy, replace the key:");
	print_command(run);
}
