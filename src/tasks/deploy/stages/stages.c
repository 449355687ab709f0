#include "tasks/deploy/stages/stages.h"

#include "consul/model/owners/owner_advice.h"
#include "objects.h"
#include "tasks/deploy/stages/access.h"
#include "tasks/deploy/stages/certificate.h"
#include "tasks/deploy/stages/gossip_key.h"
#include "tasks/deploy/stages/schedule.h"
#include "tasks/deploy/stages/servers.h"
#include "tasks/deploy/stages/snapshot.h"
#include "volumes.h"

/*
 * Records in the history that the stage has started. Fails if this deploy has already deleted the StatefulSet or run an
 * intermediate STAGE_OBJECTS, and is about to repeat that same stage. The first attempt then had no lasting effect, and
 * the deploy would otherwise repeat the stage forever.
 */
static int note_start(struct deploy_history *history, const struct deploy_round *round,
                      const struct deploy_stage *stage, struct err *err)
{
	if (stage->kind == STAGE_DELETE_SET && deploy_has_started(history, stage->kind))
		return owner_fail_reverted(&round->observed.servers.owner, round->wanted.request.name, "PVC template",
		                           err);
	if (stage->kind == STAGE_OBJECTS && !stage->is_final && strv_contains(&history->steps, stage->title)) {
		err_set(err, ERR_FAILED, "the stage \"%s\" has had no effect", stage->title);
		return err_hint(err, "check which Consul version the image contains, and whether other Consul settings "
		                     "override the change that this stage makes");
	}
	history->kinds |= 1u << stage->kind;
	history->has_new_tokens |= round->wanted.settings.secrets.tokens != NULL;
	if (stage->kind == STAGE_OBJECTS) {
		strv_add(&history->steps, stage->title);
		history->has_upgraded |= round->plan.upgrade.image != NULL;
	}
	return 0;
}

static int perform(struct deploy_run *run, struct deploy_round *round, struct deploy_stage *stage, struct err *err)
{
	switch (stage->kind) {
	case STAGE_ISSUER:
		return deploy_await_issuer(run, round, err);
	case STAGE_MISSING_TOKENS:
		return deploy_create_missing_tokens(run, err);
	case STAGE_SNAPSHOT:
		return deploy_save_snapshot(run, run->request.name, &round->plan.undo, &round->observed.storage, err);
	case STAGE_EXPAND:
		return deploy_expand_volumes(run, &round->observed, err);
	case STAGE_DELETE_SET:
		return deploy_delete_set(run, &round->observed.existing, err);
	case STAGE_VOLUMES:
		return deploy_finish_volumes(run, round, err);
	case STAGE_CERTIFICATE:
		return deploy_renew_certificate(run, round, err);
	case STAGE_TOKEN_FILE:
		return deploy_add_token_file(run, err);
	case STAGE_TOKENS:
		return deploy_create_tokens(run, err);
	case STAGE_RECREATE:
	case STAGE_OBJECTS:
		return deploy_apply_objects(run, round, stage, err);
	case STAGE_SCALE:
		return deploy_scale(run, round, err);
	case STAGE_WAIT:
		return deploy_await_stage(run, round, stage, err);
	case STAGE_GOSSIP_KEY:
		return deploy_replace_gossip_key(run, err);
	case STAGE_SCHEDULE:
		return deploy_apply_schedule(run, round, err);
	case STAGE_RENEWAL:
		return deploy_finish_certificates(run, round, err);
	case STAGE_ACCESS:
		return deploy_apply_access(run, round, err);
	}
	return 0;
}

int deploy_run_stage(struct deploy_run *run, struct deploy_round *round, struct deploy_stage *stage, struct err *err)
{
	if (note_start(&run->history, round, stage, err) < 0)
		return -1;
	run->is_staged |= !stage->is_final && deploy_has_changed(&run->history);
	deploy_show(run, (struct deploy_event){ .kind = DEPLOY_EVENT_STAGE, .round = round, .stage = stage });
	return perform(run, round, stage, err);
}

int deploy_pause(struct deploy_run *run, const struct deploy_round *round, bool *ret_stops, struct err *err)
{
	const struct deploy_existing *existing = &round->observed.existing;
	const enum unfinished_answer answer = deploy_decide_unfinished(&run->request, existing);
	const bool is_rollback = run->request.rollback || (answer != UNFINISHED_CONTINUE &&
	                                                   unfinished_deploy_of(existing->set).goal.is_rollback);

	run->history.has_paused = true;
	*ret_stops = answer != UNFINISHED_CONTINUE_TO_PAUSE;
	return deploy_mark_pause(run, is_rollback ? MANIFEST_PAUSED_ROLLBACK : MANIFEST_PAUSED_DEPLOY, err);
}
