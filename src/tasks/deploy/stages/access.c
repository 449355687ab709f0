#include "tasks/deploy/stages/access.h"

#include "tasks/clients/declared.h"

/* After the earlier stages, an election can delay the plan. New agents may first have to pull their image. */
#define LEADER_MS     ((int64_t)60 * 1000)
#define AGAIN_MS      ((int64_t)1000)
#define AGENTS_MS     ((int64_t)5 * 60 * 1000)
#define PER_CLIENT_MS ((int64_t)200)

#define UNFINISHED "the servers are deployed, but the declared clients are not"

struct access_stage {
	struct deploy_run *run;
	const struct deploy_round *round;
	struct declared *declared;
};

static void access_stage_release(struct access_stage *stage)
{
	declared_free(stage->declared);
}

static struct declared_request request_of(const struct access_stage *stage)
{
	const struct deploy_run *run = stage->run;

	return (struct declared_request){
		.cluster = run->cluster,
		.wanted = run->request.values ? &run->clients : NULL,
		.has_blank_file = run->request.has_blank_file,
		.authority = run->request.authority,
		.user = run->user.name,
		.progress = &run->user.progress,
		.deadline_ms = deploy_deadline_ms(run),
		.per_client_ms = kube_client_timeout_ms(run->cluster->client) ? 0 : PER_CLIENT_MS,
		.agents_deadline_ms = cluster_timeout_end(run->cluster, AGENTS_MS),
		.only_compares = run->mode == DEPLOY_DIFF,
		.has_servers = true,
		.has_acls = stage->round->wanted.settings.acls != MANIFEST_ACLS_OFF,
	};
}

/* A run without a file may be a repair of the servers, so a problem of a client fails only its last stage. */
static int postpone_failure(const struct deploy_run *run, struct deploy_access *access, struct err *err)
{
	if (run->request.values || err->kind == ERR_INTERRUPTED)
		return -1;
	access->is_managed = true;
	err_move(&access->unread, err);
	return 0;
}

int deploy_plan_access(struct deploy_run *run, struct deploy_round *round, struct err *err)
{
	_cleanup_(access_stage_release) struct access_stage stage = { .run = run, .round = round };
	struct declared_request request = request_of(&stage);
	struct deploy_wanted *wanted = &round->wanted;
	struct deploy_access *access = &wanted->access;

	if (run->request.must_exist || run->request.only_renders)
		return 0;
	request.has_servers = round->observed.existing.state == DEPLOY_LIVE;
	if (wanted->changes.count > 0) {
		request.settings = &wanted->settings;
		request.set = apply_list_find(&wanted->objects.applied, "StatefulSet", NULL)->json;
	}
	if (run->effects->read_clients(run, &request, &stage.declared, err) < 0)
		return postpone_failure(run, access, err);
	if (!stage.declared)
		return 0;
	access->is_managed = true;
	access->is_complete = request.has_servers && !err_is_set(declared_unread(stage.declared));
	access->has_work = access_plan_has_work(declared_access(stage.declared));
	access_plan_describe(declared_access(stage.declared), &access->lines);
	promises_add_all(&access->promises, &declared_access(stage.declared)->promises);
	err_copy(&access->unread, declared_unread(stage.declared));
	apply_list_move(&access->agents, declared_agent_objects(stage.declared));
	return 0;
}

/* ----------------------------------------------------------------------------------------------- the stage */

static int plan_once(struct access_stage *stage, struct err *err)
{
	const struct declared_request request = request_of(stage);

	declared_free(TAKE(stage->declared));
	if (stage->run->effects->read_clients(stage->run, &request, &stage->declared, err) < 0)
		return -1;
	if (stage->declared)
		err_copy(err, declared_unread(stage->declared));
	return err_is_set(err) ? -1 : 0;
}

static int make_plan(void *context, struct promises *ret, struct err *err)
{
	struct access_stage *stage = context;
	struct poller poller = deploy_poller(stage->run, AGAIN_MS, cluster_timeout_ms(stage->run->cluster, LEADER_MS));

	while (poller_next(&poller, err) && plan_once(stage, err) < 0)
		if (!poller_retries(&poller, err))
			break;
	if (err_is_set(err))
		return err_wrap(err, UNFINISHED);
	ret->is_idle = !stage->declared || !access_plan_has_work(declared_access(stage->declared));
	if (stage->declared)
		promises_add_all(ret, &declared_access(stage->declared)->promises);
	return 0;
}

static int show_plan(void *context, bool asks, struct err *err)
{
	const struct access_stage *stage = context;
	_cleanup_strv_ struct strv lines = STRV_INIT;

	(void)asks, (void)err;
	if (stage->declared)
		access_plan_describe(declared_access(stage->declared), &lines);
	deploy_show(stage->run, (struct deploy_event){ .kind = DEPLOY_EVENT_ACCESS, .lines = &lines });
	return 0;
}

static int lock(void *context, bool *ret_is_new, struct err *err)
{
	const struct access_stage *stage = context;
	struct deploy_run *run = stage->run;

	*ret_is_new = !run->cluster->lease;
	if (!*ret_is_new)
		return 0;
	if (deploy_lock(run, run->cluster, true, NULL, err) < 0)
		return -1;
	*ret_is_new = run->cluster->lease != NULL;
	return 0;
}

static void unlock(void *context)
{
	const struct access_stage *stage = context;

	deploy_unlock(stage->run);
}

static int carry_out(struct access_stage *stage, struct err *err)
{
	if (show_plan(stage, false, err) < 0 || declared_apply(stage->declared, &stage->run->access_steps, err) < 0)
		return err_wrap(err, UNFINISHED);
	progress_print(&stage->run->user.progress, "declared clients configured");
	return 0;
}

int deploy_apply_access(struct deploy_run *run, const struct deploy_round *round, struct err *err)
{
	const struct deploy_access *shown = &round->wanted.access;
	_cleanup_(access_stage_release) struct access_stage stage = { .run = run, .round = round };
	_cleanup_(approval_release) struct approval approval = { .user = run->user.approval,
		                                                 .context = &stage,
		                                                 .plan = make_plan,
		                                                 .show = show_plan,
		                                                 .lock = lock,
		                                                 .unlock = unlock,
		                                                 .is_dry_run = deploy_only_shows(run),
		                                                 .has_changed = true };
	int status;

	/* --yes covers the first complete plan. A user at a terminal is not asked twice about a risk. */
	approval.has_agreed = shown->is_complete || (shown->is_managed && !run->user.approval.yes);
	promises_add_all(&approval.agreed, &shown->promises);
	status = approval_obtain(&approval, err);
	if (status == 0 && approval.may_run)
		status = carry_out(&stage, err);
	deploy_unlock(run);
	return status;
}
