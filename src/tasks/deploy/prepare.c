/* This file collects the input for deploy_plan. The servers are observed only if a stage may depend on them. */
#include "tasks/deploy/prepare.h"

#include "consul/model/errors/permission_error.h"
#include "consul/run/reconcile.h"
#include "tasks/deploy/read/cluster.h"
#include "tasks/deploy/run/apply.h"
#include "tasks/deploy/stages/access.h"
#include "tasks/deploy/stages/certificate.h"
#include "tasks/deploy/stages/schedule_plan.h"
#include "tasks/deploy/want/exposure.h"

#define INTERVAL_MS ((int64_t)1000)

static int read_cluster(const struct deploy_run *run, struct deploy_existing *ret, struct err *err)
{
	const struct deploy_source source = run->effects->source(run);

	if (deploy_check_not_reverted(run, NULL, err) < 0)
		return -1;
	return deploy_read_cluster(&source, &run->request, ret, err);
}

int deploy_read_wanted(struct deploy_run *run, bool is_new, struct deploy_round *round, struct err *err)
{
	struct deploy_existing *existing = &round->observed.existing;

	deploy_round_release(round);
	if ((is_new ? deploy_assume_new(run->cluster->client, &run->request, deploy_deadline_ms(run), existing, err)
	            : read_cluster(run, existing, err)) < 0 ||
	    deploy_want(&run->request, existing, &round->wanted, err) < 0 ||
	    deploy_warn_of_early_expiry(run, &round->wanted, err) < 0)
		return -1;
	return deploy_render_schedule(run, round, err);
}

/*
 * If the cluster is live, tests the changes to its existing objects with a server-side dry run. Also plans the snapshot
 * schedule and the declared clients, and looks for the storage of an undo copy.
 */
static int test_objects(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_objects *objects = &round->wanted.objects;
	const bool may_send = run->mode != DEPLOY_PRINT && run->apply_mode != APPLY_ON_CLIENT;

	if (deploy_warn_of_early_expiry(run, &round->wanted, err) < 0)
		return -1;
	ARRAY_FOR_EACH (object, objects->applied.items, objects->applied.count)
		if (may_send && round->observed.existing.state == DEPLOY_LIVE && object->live && !object->create_only &&
		    deploy_test_object(run, objects, object, err) < 0)
			return -1;
	if (deploy_may_need_storage(&round->wanted, &round->observed.existing, &run->history) &&
	    run->effects->find_storage(run, run->cluster, &round->observed.storage, err) < 0)
		return -1;
	if (deploy_plan_schedule(run, round, may_send, err) < 0)
		return -1;
	return deploy_plan_access(run, round, err);
}

/*
 * Checks whether the PVC can be expanded. Without permission for the check, the PVC counts as expandable, and the
 * preflight checks report the missing permission.
 */
static int can_expand(struct deploy_run *run, const char *claim, const char *size, bool *ret_can, struct err *err)
{
	_cleanup_free_ char *user = NULL;

	if (run->effects->expand(run, claim, size, true, ret_can, err) == 0)
		return 0;
	user = err->kind == ERR_FORBIDDEN ? permission_error_user(err) : NULL;
	if (!user || (run->request.unchecked && run->mode != DEPLOY_DIFF))
		return -1;
	err_release(err);
	run->is_predicted |= run->mode == DEPLOY_DIFF;
	*ret_can = true;
	return 0;
}

/*
 * Stores the PVCs of a cluster whose StatefulSet was deleted in observed->servers. The PVCs are stored in the same form
 * as when a running cluster is observed.
 */
static int take_former_claims(const struct deploy_request *request, struct deploy_observed *observed, struct err *err)
{
	const struct deploy_existing *existing = &observed->existing;
	struct cluster_state *state = &observed->servers;

	state->namespace_name = xstrdup(request->namespace_name);
	state->connection = request->connection;
	state->set.name = xstrdup(request->name);
	state->set.replicas = json_int_at(existing->set, "spec.replicas", 1);
	state->set.ordinal_start = json_int_at(existing->set, "spec.ordinals.start", 0);
	strv_add(&state->set.claim_templates, "data");
	state->claims_known = existing->data.known;
	if (!state->claims_known) {
		_cleanup_err_ struct err denied = ERR_INIT;

		err_set(&denied, ERR_FORBIDDEN, "permission denied (verb \"list\")");
		gaps_record(&state->gaps, GAP_KEY_CLAIMS, &denied);
	}
	JSON_FOR_EACH (item, json_get(existing->data.claims, "items")) {
		struct kube_claim *claim = ARRAY_PUSH(state->claims, state->claim_count);

		*claim = (struct kube_claim)KUBE_CLAIM_INIT;
		if (kube_claim_decode(item, claim, err) < 0)
			return -1;
	}
	return 0;
}

static int observe_volumes(struct deploy_run *run, const struct deploy_request *request,
                           struct deploy_observed *observed, struct err *err)
{
	const struct deploy_existing *existing = &observed->existing;
	const bool is_live = existing->state == DEPLOY_LIVE;
	const struct volume_spec template =
	    volume_spec_of(is_live ? deploy_live_claim(existing->set) : existing->former_claim);
	struct volumes_plan *volumes = &observed->volumes;

	if (!template.size)
		return is_live ? err_set(err, ERR_REFUSED, "statefulset.apps/%s has no PVC template", request->name)
		               : 0;
	observed->volume =
	    (struct volume_spec){ request->given.storage_size ? request->given.storage_size : template.size,
		                  request->given.storage_class };
	if ((!is_live && take_former_claims(request, observed, err) < 0) ||
	    volumes_plan(&observed->servers, &template, &observed->volume, volumes, err) < 0)
		return -1;
	/* A deleted StatefulSet is recreated with the new PVC template, so no separate stage is needed. */
	volumes->template_changes &= is_live;
	for (size_t i = 0; i < volumes->expanded.count;) {
		bool can = true;

		if (can_expand(run, volumes->expanded.items[i], observed->volume.size, &can, err) < 0)
			return -1;
		if (can)
			i++;
		else
			volumes_plan_replace(volumes, i);
	}
	return 0;
}

/* Returns what must be observed, as a bit mask of enum observe_wants. Returns 0 if no stage depends on the servers. */
static unsigned wants_of(const struct deploy_round *round, bool changes_volumes)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const struct deploy_wanted *wanted = &round->wanted;
	const struct cluster_settings *given = &wanted->request.given;
	const struct volume_spec template = volume_spec_of(deploy_live_claim(existing->set));
	const struct volume_spec next = { wanted->definition.storage_size, given->storage_class };
	const bool restarts = deploy_would_restart(&wanted->objects, existing) ||
	                      wanted->settings.tls != manifest_tls_of(existing->config);
	unsigned wants = changes_volumes ? OBSERVE_DIAGNOSTICS : 0u;

	if (!str_equal(wanted->settings.image, json_string_at(manifest_consul_container(existing->set), "image")))
		wants |= OBSERVE_FOR_UPGRADE;
	if (wanted->settings.acls != manifest_acls_of(existing->config))
		wants |= OBSERVE_STATUS;
	if (wanted->request.only_renders)
		return wants;
	if (wanted->settings.tls != manifest_tls_of(existing->config) ||
	    wanted->settings.acls != manifest_acls_of(existing->config))
		wants |= OBSERVE_HOLDERS | OBSERVE_PLAIN_CLIENTS | OBSERVE_SCHEDULE;
	if (exposure_find_threat_to_peers(wanted, existing))
		wants |= OBSERVE_STATUS;
	if (restarts || deploy_new_size(wanted, existing) || (changes_volumes && volumes_differ(&template, &next)))
		wants |= OBSERVE_FOR_CHANGE | OBSERVE_STATUS | OBSERVE_DIAGNOSTICS | OBSERVE_DEEP | OBSERVE_DAMAGE;
	return wants;
}

static int observe_servers(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	const struct deploy_request *request = &round->wanted.request;
	const struct deploy_history *history = &run->history;
	struct deploy_observed *observed = &round->observed;
	const bool changes_volumes = observed->existing.set && !request->only_renders &&
	                             (request->given.storage_size || request->given.storage_class) &&
	                             !deploy_has_started(history, STAGE_VOLUMES);
	const unsigned wants = observed->existing.state == DEPLOY_LIVE ? wants_of(round, changes_volumes) : 0;

	run->cluster->records_damage = !deploy_only_shows(run);
	observed->has_servers = wants && run->effects->observe(run, run->cluster, wants, &observed->servers, err) == 0;
	if (wants && !observed->has_servers) {
		if (!request->only_renders || request->via_versions || err->kind == ERR_INTERRUPTED)
			return -1;
		err_release(err);
	}
	if (changes_volumes && observe_volumes(run, request, observed, err) < 0)
		return -1;
	/*
	 * The inspection checks in advance whether new pods can start, and reads the registered services. It is skipped
	 * once this deploy has changed the cluster, because each stage checks its own steps before it performs them.
	 */
	if (request->only_renders || deploy_has_changed(history))
		return 0;
	return run->effects->inspect(run, round, err);
}

static int prepare(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	struct deploy_existing *existing = &round->observed.existing;

	deploy_round_release(round);
	round->observed.servers = (struct cluster_state)CLUSTER_STATE_INIT;
	if (read_cluster(run, existing, err) < 0)
		return -1;
	existing->gets_token_file = existing->state == DEPLOY_LIVE && !run->request.only_renders &&
	                            !deploy_has_started(&run->history, STAGE_TOKEN_FILE);
	if (deploy_want(&run->request, existing, &round->wanted, err) < 0)
		return -1;
	if (test_objects(run, round, err) < 0 || observe_servers(run, round, err) < 0)
		return -1;
	return deploy_plan(&round->wanted, &round->observed, &run->history, &round->plan, err);
}

int deploy_prepare(struct deploy_run *run, bool is_patient, struct deploy_round *round, struct err *err)
{
	struct poller poller = deploy_poller(run, INTERVAL_MS, RECONCILE_GRACE_MS);

	while (poller_next(&poller, err) && prepare(run, round, err) == 0)
		if (!is_patient || round->plan.obstacle != OBSTACLE_TRANSIENT || poller_is_late(&poller))
			return 0;
	return -1;
}
