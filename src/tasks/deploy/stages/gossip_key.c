#include "tasks/deploy/stages/gossip_key.h"

#include "tasks/deploy/run/apply.h"
#include "tasks/rotate/execute.h"

/* After their restarts, the servers can need more than two minutes to find each other in the WAN pool. */
#define ROTATE_TIMEOUT_MS ((int64_t)5 * 60 * 1000)

static void print_command(const struct deploy_run *run)
{
	_cleanup_free_ char *command = printed_command(cluster_target(run->cluster), "rotate gossip-key");

	progress_notify(&run->user.progress, "  %s", command);
}

static int rotate(struct deploy_run *run, struct err *err)
{
	const struct rotation_request request = { .gossip_key = true, .is_unrequested = true };
	const int64_t deadline_ms = cluster_timeout_end(run->cluster, ROTATE_TIMEOUT_MS);

	if (deploy_lock(run, run->cluster, false, NULL, err) < 0)
		return -1;
	if (run->effects->rotate(run, &request, false, deadline_ms, err) < 0)
		return -1;
	return deploy_record(run, false, err);
}

int deploy_replace_gossip_key(struct deploy_run *run, struct err *err)
{
	const int status = rotate(run, err);

	deploy_unlock(run);
	if (status == 0 || err->kind == ERR_INTERRUPTED)
		return status;
	progress_notify(
	    &run->user.progress,
	    "Warning: anyone could have read the gossip key before the default ACL policy became \"deny\", and "
	    "deploy could not replace it: %s",
	    err->message);
	progress_notify(&run->user.progress, "To replace the key when you have resolved this, run:");
	print_command(run);
	err_release(err);
	return 0;
}

int deploy_mark_gossip_key(const struct deploy_run *run, struct err *err)
{
	if (run->effects->annotate(run, OPEN_ACCESS_ANNOTATION_KEY, "true", err) == 0)
		return 0;
	if (err->kind != ERR_FORBIDDEN)
		return err_wrap(err, "cannot record in statefulset.apps/%s that the gossip key must be replaced",
		                run->request.name);
	err_release(err);
	return 0;
}

void deploy_advise_gossip_key(const struct deploy_run *run)
{
	progress_notify(&run->user.progress,
	                "Warning: anyone can read the gossip key until the default ACL policy is \"deny\". When "
	                "all servers have that policy, replace the key:");
	print_command(run);
}
