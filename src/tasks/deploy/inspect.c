#include "observe.h"

#include "access.h"
#include "apply.h"
#include "certificate.h"
#include "consul/model/errors/permission_error.h"
#include "consul/run/ops_kube.h"
#include "consul/run/registration_files.h"
#include "consul/run/start_check.h"
#include "consul/run/volume_expansion.h"
#include "consul/observe/start/gossip_key.h"
#include "schedule.h"

static int read_cluster(void *context, const struct deploy_request *request, struct deploy_existing *ret,
                        struct err *err)
{
	const struct deploy_run *run = context;
	const struct deploy_source source = deploy_source_kube(run->cluster->client, deploy_deadline_ms(run));

	return deploy_check_not_reverted(run, NULL, err) < 0 ? -1 : deploy_read_cluster(&source, request, ret, err);
}

int deploy_read_wanted(struct deploy_run *run, bool is_new, struct deploy_round *round, struct err *err)
{
	struct deploy_existing *existing = &round->observed.existing;

	deploy_round_release(round);
	if ((is_new ? deploy_assume_new(run->cluster->client, &run->request, deploy_deadline_ms(run), existing, err)
	            : read_cluster(run, &run->request, existing, err)) < 0 ||
	    deploy_want(&run->request, existing, &round->wanted, err) < 0 ||
	    deploy_warn_of_early_expiry(run, &round->wanted, err) < 0)
		return -1;
	return deploy_render_schedule(run, round, err);
}

static int test_objects(void *context, struct deploy_round *round, struct err *err)
{
	struct deploy_run *run = context;
	struct deploy_objects *objects = &round->wanted.objects;
	const bool may_send = run->options->mode != DEPLOY_PRINT && run->options->dry_run != CMD_DRY_RUN_CLIENT;

	if (deploy_warn_of_early_expiry(run, &round->wanted, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		if (may_send && round->observed.existing.state == DEPLOY_LIVE && object->live && !object->create_only &&
		    deploy_test_object(run, objects, object, err) < 0)
			return -1;
	if (deploy_may_need_storage(&round->wanted, &round->observed.existing, &run->history) &&
	    undo_find_storage(run->cluster, &round->observed.storage, err) < 0)
		return -1;
	if (deploy_plan_schedule(run, round, may_send, err) < 0)
		return -1;
	return deploy_plan_access(run, round, err);
}

static int observe_servers(void *context, unsigned wants, struct cluster_state *ret, struct err *err)
{
	struct deploy_run *run = context;
	const struct cluster_settings *given = &run->request.given;

	run->cluster->records_damage = run->options->mode == DEPLOY_APPLY && run->options->dry_run == CMD_DRY_RUN_NONE;
	if (cluster_observe(run->cluster, wants, CLUSTER_OBSERVE_MS, ret, err) < 0)
		return -1;
	if (wants & OBSERVE_DIAGNOSTICS && (given->storage_size || given->storage_class))
		return registration_files_find(run->cluster, ret, err);
	return 0;
}

/*
 * Checks whether the PVC can be expanded. If the user lacks permission for the check, assumes that it can. The
 * preflight checks report the missing permission.
 */
static int can_expand(void *context, const char *claim, const char *size, bool *ret_can, struct err *err)
{
	struct deploy_run *run = context;
	_cleanup_free_ char *user = NULL;

	if (volumes_expand(run->cluster, claim, size, true, ret_can, err) == 0)
		return 0;
	user = err->kind == ERR_FORBIDDEN ? permission_error_user(err) : NULL;
	if (!user || (run->options->skip_preflight && run->options->mode != DEPLOY_DIFF))
		return -1;
	err_release(err);
	run->is_predicted |= run->options->mode == DEPLOY_DIFF;
	*ret_can = true;
	return 0;
}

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

static int inspect(void *context, struct deploy_round *round, struct err *err)
{
	const struct deploy_run *run = context;
	struct deploy_observed *observed = &round->observed;
	const int64_t size = deploy_new_size(&round->wanted, &observed->existing);
	const bool replaces = observed->volumes.replaced.count > 0, checks = !run->options->skip_preflight;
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

struct deploy_ops deploy_reading_ops(struct deploy_run *run)
{
	struct deploy_ops ops = { .context = run,
		                  .read = read_cluster,
		                  .test = test_objects,
		                  .observe = observe_servers,
		                  .can_expand = can_expand,
		                  .inspect = inspect };

	ops_kube(run->cluster, &ops.cluster);
	return ops;
}
