#include "inspect.h"

#include "consul/run/ops_kube.h"
#include "consul/run/start_check.h"
#include "consul/observe/start/gossip_key.h"

static int check_new_volumes(const struct deploy_run *run, struct deploy_observed *observed, struct err *err)
{
	struct volume_spec next = observed->volume;
	struct err *refusal = &observed->new_volumes_err;

	if (!next.class)
		next.class = volume_spec_of(deploy_live_claim(observed->existing.set)).class;
	if (start_check_new_volumes(run->cluster, &observed->servers, &observed->volumes.replaced, &next, refusal) <
	        0 &&
	    refusal->kind != ERR_REFUSED)
		return err_move(err, refusal);
	observed->new_volumes = observed->servers.blockers;
	observed->servers.blockers = (struct start_blockers){ 0 };
	return 0;
}

/*
 * Checks whether pods could start with the final pod template. The check treats the objects that this deploy will
 * create as if they already existed.
 */
static int check_start(const struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_wanted *wanted = &round->wanted;
	const struct apply_object *set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL);
	_cleanup_strv_ struct strv objects = STRV_INIT;
	/*
	 * Prefer the pod template from the server-side dry run, because it includes the fields that other field
	 * managers have set.
	 */
	const struct start_check_plan planned = { json_at(set->result ? set->result : set->json, "spec.template"),
		                                  &objects, &wanted->objects.applied, &wanted->objects.removed };
	const bool adds_servers = wanted->definition.replicas > round->observed.servers.set.replicas;

	ARRAY_FOR_EACH (object, wanted->objects.applied.items, wanted->objects.applied.count)
		strv_add(&objects, object->resource);
	if (wanted->awaits_issuer)
		strv_addf(&objects, "secret/%s", wanted->tls_secret);
	if (wanted->settings.acls)
		strv_addf(&objects, "secret/%s-acl", run->request.name);
	if (start_check_servers(run->cluster->client, &planned, adds_servers,
	                        kube_deadline(run->cluster->client, REQUEST_VERDICT, CLOCK_NEVER),
	                        &round->observed.servers, err) < 0)
		return -1;
	return startcheck_gossip_key(run->cluster, &round->observed.servers, NULL, err);
}

int deploy_inspect(const struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_observed *observed = &round->observed;
	const int64_t size = deploy_new_size(&round->wanted, &observed->existing);
	const bool replaces = observed->volumes.replaced.count > 0, checks = !run->request.unchecked;
	const bool restarts = replaces || deploy_would_restart(&round->wanted.objects, &observed->existing);
	_cleanup_strv_ struct strv uids = STRV_INIT;
	struct goal goal = { .kind = restarts ? GOAL_ROLLOUT : GOAL_SCALE,
		             .replicas = size,
		             .created_before = INT64_MAX };
	struct cluster_ops ops;

	if (replaces && checks && !run->is_predicted && check_new_volumes(run, observed, err) < 0)
		return -1;
	if (!observed->has_servers || (!restarts && size == 0))
		return 0;
	if (checks && (restarts || size > observed->servers.set.replicas) && check_start(run, round, err) < 0)
		return -1;
	volumes_plan_uids(&observed->volumes, &observed->servers, &uids);
	goal.old_claims = replaces ? &uids : NULL;
	observed->is_inspected = true;
	ops_kube(run->cluster, &ops);
	return ops.read_registrations(ops.context, &goal, &observed->servers, err);
}
