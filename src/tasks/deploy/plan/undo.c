/* This file plans STAGE_SNAPSHOT, and decides whether a change of the image needs an undo copy (consul/plan/undo.h). */
#include "tasks/deploy/read/last_run.h"
#include "consul/plan/upgrade_path.h"
#include "tasks/deploy/preflight/preflight.h"
#include "planner.h"

#define STEP "a change to another or unknown minor version"

struct deploy_undo deploy_decide_undo(const struct deploy_request *request, const struct undo_storage *storage,
                                      const struct cluster_state *state, const char *data_image, const char *image,
                                      const struct strv *steps)
{
	struct deploy_undo undo = { .is_irreversible = upgrade_is_irreversible(state, data_image, image) };

	undo.way = undo_decide(&request->undo, storage, undo.is_irreversible);
	if (request->via_versions && steps->count > 1 && undo.is_irreversible)
		undo.is_deferred = !upgrade_is_irreversible(state, data_image, steps->items[0]);
	return undo;
}

int deploy_check_undo(const struct deploy_undo *undo, const struct undo_storage *storage,
                      const struct cluster_state *state, struct err *err)
{
	if (!undo->is_irreversible || undo->way == UNDO_WAIVED)
		return 0;
	if (state && !undo->is_deferred && !cluster_state_claimed_leader(state))
		return undo_refuse_without_leader(STEP, err);
	return undo->way == UNDO_IMPOSSIBLE ? undo_refuse(storage, STEP, err) : 0;
}

int deploy_check_undo_of_former(const struct deploy_request *request, const char *data_image, const char *image,
                                struct err *err)
{
	if (request->only_renders || request->undo.is_waived || !upgrade_is_irreversible(NULL, data_image, image))
		return 0;
	undo_refuse_without_leader(STEP, err);
	return err_hint(err, "to save a copy, first apply the files with the previous image, %s", data_image);
}

const char *deploy_undo_title(const struct deploy_undo *undo)
{
	if (undo->way == UNDO_NEEDLESS || undo->way == UNDO_WAIVED)
		return NULL;
	if (undo->way == UNDO_FILE)
		return "save a snapshot of Consul's data";
	return "save an undo copy of Consul's data beside the scheduled snapshots";
}

/* ------------------------------------------------------------------------------------------------ the stage */

static const char *present_image(const struct deploy_existing *existing)
{
	return json_string_at(manifest_consul_container(existing->set), "image");
}

/*
 * The pod template can already have the image, if a user or another tool has begun the rollout. A run of the plugin
 * that has begun it has dealt with the copy first.
 */
static bool may_change_image(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
                             const struct deploy_history *history)
{
	if (!existing->set || wanted->request.only_renders || deploy_has_started(history, STAGE_SNAPSHOT))
		return false;
	if (!str_equal(wanted->settings.image, present_image(existing)))
		return true;
	if (history->has_upgraded || last_run_is_unfinished(existing->set))
		return false;
	return existing->state == DEPLOY_LIVE && manifest_is_rolling(existing->set);
}

bool deploy_may_need_storage(const struct deploy_wanted *wanted, const struct deploy_existing *existing,
                             const struct deploy_history *history)
{
	return undo_uses_storage(&wanted->request.undo) && may_change_image(wanted, existing, history);
}

static bool has_image_failed(const struct stage_planner *planner)
{
	const cJSON *set = planner->existing->set;
	const struct cluster_state *state = &planner->observed->servers;

	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server->startup_error == STARTUP_NEWER)
			return true;
	return last_run_has_failed(set) ||
	       !str_equal(json_string_at(set, "status.currentRevision"), json_string_at(set, "status.updateRevision"));
}

/* If no server reports a version, a return from an image that has never worked is a repair, and not a version change.
 */
static const char *data_image_of(const struct stage_planner *planner)
{
	const char *image = planner->wanted->settings.image;
	_cleanup_json_ cJSON *previous = last_run_previous(planner->existing);
	const bool returns =
	    planner->request->rollback || upgrade_images_share_line(json_string_at(previous, "image"), image);

	if (planner->existing->state == DEPLOY_LIVE && returns && has_image_failed(planner))
		return image;
	return present_image(planner->existing);
}

void plan_undo(struct stage_planner *planner)
{
	const struct deploy_observed *observed = planner->observed;
	const struct cluster_state *state = observed->has_servers ? &observed->servers : NULL;
	struct deploy_plan *plan = planner->plan;

	if (may_change_image(planner->wanted, planner->existing, planner->history))
		plan->undo = deploy_decide_undo(planner->request, &observed->storage, state, data_image_of(planner),
		                                planner->wanted->settings.image, &plan->upgrade.images);
	else if (planner->existing->set && !deploy_has_started(planner->history, STAGE_SNAPSHOT))
		plan->undo.way = undo_decide(&planner->request->undo, &observed->storage, false);
	if (!plan->undo.is_deferred)
		plan_snapshot(planner);
}

/* A refused plan has the stage too, because the executor ignores a refusal once the run has changed the cluster. */
void plan_snapshot(struct stage_planner *planner)
{
	const struct deploy_undo *undo = &planner->plan->undo;
	const struct cluster_state *state = planner->can_predict ? &planner->observed->servers : NULL;
	const char *title = deploy_undo_title(undo);
	enum deploy_obstacle obstacle = OBSTACLE_REQUEST;
	struct err reason = ERR_INIT;
	struct deploy_stage *stage;

	if (!title)
		return;
	stage = stage_add(planner, STAGE_SNAPSHOT, "%s", title);
	stage->needs = undo->way == UNDO_STORAGE ? NEED_UNDO : 0u;
	if (undo->is_irreversible && planner->existing->state == DEPLOY_STOPPED)
		strv_addf(&stage->notes, "the servers first start with %s; if they cannot, add --no-undo",
		          present_image(planner->existing));
	if (deploy_check_undo(undo, &planner->observed->storage, state, &reason) == 0)
		return;
	if (state && !undo->is_deferred && !cluster_state_claimed_leader(state))
		obstacle = OBSTACLE_TRANSIENT;
	/* The differences are the same with and without a copy, so `diff` shows them after a warning. */
	else if (planner->request->only_compares)
		obstacle = OBSTACLE_SERVERS;
	stage_refuse(planner, stage, obstacle, &reason);
}
