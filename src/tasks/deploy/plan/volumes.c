/* This file plans the stages that change the size or StorageClass of the servers' volumes. */
#include "consul/definition/record_configmap.h"
#include "consul/health/conditions.h"
#include "consul/model/settings/data_volume.h"
#include "tasks/deploy/preflight/preflight.h"
#include "kube/objects/quota.h"
#include "planner.h"
#include "util/format.h"

/* Returns "20Gi" or "20Gi of class fast" as a new string. */
static char *volume_text(const struct volume_spec *volume)
{
	return xasprintf("%s%s%s", volume->size, volume->class ? " of class " : "", volume->class ? volume->class : "");
}

static void write_claims(struct deploy_stage *stage, const struct strv *claims)
{
	for (size_t i = 0; i < claims->count; i++)
		strv_addf(&stage->writes, "persistentvolumeclaim/%s", claims->items[i]);
}

static void plan_expansion(struct stage_planner *planner)
{
	const struct strv *claims = &planner->observed->volumes.expanded;
	_cleanup_free_ char *list = list_names(claims);
	struct deploy_stage *stage;

	if (claims->count == 0 || deploy_has_started(planner->history, STAGE_EXPAND))
		return;
	stage =
	    stage_add(planner, STAGE_EXPAND, "expand %s to %s; no data is moved", list, planner->observed->volume.size);
	write_claims(stage, claims);
	stage->needs = NEED_EXPAND;
}

static void plan_template(struct stage_planner *planner)
{
	_cleanup_free_ char *volume = volume_text(&planner->observed->volume);
	struct err reason = ERR_INIT;
	struct deploy_stage *stage;

	if (!planner->observed->volumes.template_changes)
		return;
	stage = stage_add(planner, STAGE_DELETE_SET,
	                  "delete statefulset.apps/%s to change its PVC template; its pods keep running",
	                  planner->request->name);
	stage_writes(planner, stage, "statefulset.apps", "");
	if (!record_is_current(planner->existing->record, planner->existing->set))
		stage_writes_record(planner, stage);
	stage->needs = NEED_RECREATE;
	if (deploy_moves_certificate(planner->existing)) {
		err_set(
		    &reason, ERR_REFUSED,
		    "statefulset.apps/%s cannot change its volumes and switch to another certificate Secret in one run",
		    planner->request->name);
		err_hint(&reason, "deploy one of these changes first, and then the other");
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
	}
	stage = stage_add(planner, STAGE_RECREATE, "create statefulset.apps/%s again, with %s in its PVC template",
	                  planner->request->name, volume);
	stage_writes(planner, stage, "statefulset.apps", "");
	stage_writes_record(planner, stage);
}

static void add_task(struct strv *tasks, const struct strv *names, const char *before, const char *after)
{
	_cleanup_free_ char *list = list_names(names);

	if (names->count > 0)
		strv_addf(tasks, "%s %s%s", before, list, after);
}

/* Returns the title of STAGE_VOLUMES as a new string, which is empty if there is nothing to do. */
static char *title_of(const struct volumes_plan *volumes, const struct volume_spec *wanted)
{
	_cleanup_free_ char *volume = volume_text(wanted);
	_cleanup_free_ char *replacing =
	    xasprintf("%s server gets a new volume with %s, and copies the data from the leader",
	              volumes->replaced.count > 1 ? ", one at a time; each" : "; its", volume);
	_cleanup_strv_ struct strv tasks = STRV_INIT;

	if (volumes->expanded.count + volumes->growing.count > 0)
		strv_add(&tasks, "wait until the volumes have expanded");
	add_task(&tasks, &volumes->replaced, "delete", replacing);
	if (volumes->replaced.count == 0)
		add_task(&tasks, &volumes->sealed, "restart",
		         ", because the write-ahead log rejects writes after a volume fills up, and only a restart "
		         "clears that state");
	if (volumes->has_former_id)
		strv_add(&tasks, "remove a Raft peer that belongs to no server (it may be the old ID of a server whose "
		                 "volume was replaced)");
	if (volumes->has_registrations)
		strv_add(&tasks, "finish an interrupted volume replacement by restoring the services and checks that "
		                 "were registered on the server");
	add_task(&tasks, &volumes->unused, "keep", " unchanged, because unused PVCs are not modified");
	return strv_join(&tasks, "; ", "; ");
}

static void plan_replacement(struct stage_planner *planner, struct deploy_stage *stage)
{
	struct deploy_observed *observed = planner->observed;
	const struct strv *claims = &observed->volumes.replaced;
	struct strv *uids = &planner->plan->old_claims;
	const struct goal goal = { .kind = GOAL_ROLLOUT,
		                   .old_claims = uids,
		                   .new_volumes = &observed->new_volumes,
		                   .unchecked = planner->request->unchecked || !observed->is_inspected };
	struct err reason = ERR_INIT;

	volumes_plan_uids(&observed->volumes, &observed->servers, uids);
	/*
	 * The user confirms the UIDs of these PVCs along with the plan. A later plan that would erase a different PVC
	 * therefore needs a new confirmation.
	 */
	for (size_t i = 0; i < claims->count; i++)
		promises_add(&planner->plan->promises, RISK_DELETES, uids->items[i], "PVC %s is replaced",
		             claims->items[i]);
	write_claims(stage, claims);
	strv_add(&stage->notes,
	         "a PVC is replaced if it cannot be expanded, or if its StorageClass differs from the requested one");
	stage->needs = NEED_NEW_VOLUMES | NEED_RESTART;
	if (err_is_set(&observed->new_volumes_err)) {
		err_copy(&reason, &observed->new_volumes_err);
	} else if (!planner->can_predict && observed->servers.set.replicas < 3) {
		err_set(&reason, ERR_REFUSED, "PVC %s would have to be replaced, which requires 3 or more servers",
		        claims->items[0]);
		err_hint(&reason, "keep the current volume size and StorageClass for now; to change them later, see: "
		                  "kubectl consul explain volumes");
	} else if (observed->has_servers && !stage_may_query(&observed->servers)) {
		strv_add(&planner->plan->warnings,
		         "you do not have permission to query the servers, so the plugin did not check whether their "
		         "volumes can be replaced without a loss of quorum or data.");
	}
	if (err_is_set(&reason))
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
	stage_predict(planner, stage, &goal, false);
	for (size_t i = 0; i < claims->count; i++)
		stage_restarts_too(stage, cluster_state_claim_pod(&observed->servers, claims->items[i]));
	planner->has_restarted = true;
}

/*
 * Returns whether the server is to get a new PVC, and is down although it has the newest pod template. A server that
 * may be down because of its volume does not count, because a rollout would not repair that server.
 */
static bool fails_with_template(const struct deploy_observed *observed, const struct server *server)
{
	const struct cluster_state *state = &observed->servers;
	const struct kube_claim *claim = data_volume_claim(state, server);

	if (!server->has_pod || server->pod.ready || cluster_state_has_old_pod(state, server))
		return false;
	if (!claim || !strv_contains(&observed->volumes.replaced, claim->name))
		return false;
	return claim->volume && !claim->deleting && !condition_is_full(state, server) &&
	       !condition_is_sealed(state, server);
}

bool volumes_await_repair(const struct stage_planner *planner)
{
	const struct cluster_state *state = &planner->observed->servers;

	if (deploy_has_started(planner->history, STAGE_OBJECTS))
		return false;
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (fails_with_template(planner->observed, server))
			return manifest_is_rolling(planner->existing->set) &&
			       deploy_would_restart(&planner->wanted->objects, planner->existing);
	return false;
}

void plan_volume_warning(struct stage_planner *planner)
{
	const struct cluster_settings *given = &planner->request->given;
	const cJSON *set = planner->existing->set;
	const struct volume_spec template = volume_spec_of(deploy_live_claim(set));
	_cleanup_free_ char *base = xasprintf("data-%s", planner->request->name);
	_cleanup_free_ char *list = NULL, *volume = NULL;
	_cleanup_strv_ struct strv claims = STRV_INIT;

	JSON_FOR_EACH (item, template.size ? json_get(planner->existing->data.claims, "items") : NULL) {
		const char *name = json_string_at(item, "metadata.name");
		const int64_t index = name ? kube_ordinal(base, name) - json_int_at(set, "spec.ordinals.start", 0) : -1;
		const struct volume_spec claim = volume_spec_of(item);
		const bool is_small =
		    !given->storage_size && claim.size && kube_quantity(claim.size) < kube_quantity(template.size);
		const bool has_other_class = template.class && claim.class && !str_equal(claim.class, template.class);

		if (index >= 0 && index < json_int_at(set, "spec.replicas", 1) && (is_small || has_other_class))
			strv_add(&claims, name);
	}
	if (claims.count == 0 || given->storage_class)
		return;
	list = list_names(&claims);
	volume = volume_text(&template);
	strv_addf(&planner->plan->warnings,
	          "the PVC template specifies %s, but %s %s not match it. To finish the volume change, run deploy with "
	          "--storage-%s '%s'",
	          volume, list, claims.count == 1 ? "does" : "do", template.class ? "class" : "size",
	          template.class ? template.class : template.size);
}

void plan_volume_stages(struct stage_planner *planner)
{
	const struct volumes_plan *volumes = &planner->observed->volumes;
	const struct cluster_state *state = &planner->observed->servers;
	_cleanup_free_ char *title = NULL;
	struct deploy_stage *stage;

	if (volumes_plan_is_empty(volumes))
		return;
	promises_add(&planner->plan->promises, RISK_REPLACES, "volumes", "the servers' volumes are changed");
	plan_expansion(planner);
	plan_template(planner);
	title = title_of(volumes, &planner->observed->volume);
	stage = stage_add(planner, STAGE_VOLUMES, "%s", *title ? title : "check the volumes");
	stage->is_routine = !*title;
	stage->needs_wait = "changing the volumes takes several steps, and deploy must wait for each step";
	if (volumes->replaced.count > 0)
		plan_replacement(planner, stage);
	else
		strv_add_all(&stage->restarts, &volumes->sealed);
	/*
	 * Disable the prediction of later stages if a server's volume is full, or if its write-ahead log has failed
	 * after the volume was full. The prediction does not simulate that expanding the volume repairs the server.
	 */
	ARRAY_FOR_EACH (server, state->servers, volumes->replaced.count == 0 ? state->server_count : 0)
		planner->can_predict &= !condition_is_full(state, server) && !condition_is_sealed(state, server);
}
