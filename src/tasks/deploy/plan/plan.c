/* This file builds the list of stages. deploy_plan, at the end of the file, adds the stages in order. */
#include "tasks/deploy/plan/plan.h"

#include <inttypes.h>

#include "consul/definition/record_configmap.h"
#include "tasks/deploy/want/exposure.h"
#include "tasks/deploy/want/open_access.h"
#include "tasks/deploy/preflight/preflight.h"
#include "consul/model/damage.h"
#include "planner.h"

/* -------------------------------------------------------------------------------------------- the stages */

static void plan_issuer(struct stage_planner *planner)
{
	if (planner->wanted->awaits_issuer)
		stage_writes(planner,
		             stage_add(planner, STAGE_ISSUER, "request the server certificate, and wait for secret/%s",
		                       planner->wanted->tls_secret),
		             "certificate.cert-manager.io", "");
}

static bool has_unready_server(const struct cluster_state *state)
{
	ARRAY_FOR_EACH (server, state->servers, state->server_count)
		if (server_is_running(server) && !server->pod.ready)
			return true;
	return false;
}

/*
 * The stage changes nothing if Consul knows the tokens, so any sign of their absence is enough. A deploy that has
 * changed the cluster creates the tokens in STAGE_TOKENS.
 */
static void plan_missing_tokens(struct stage_planner *planner)
{
	struct cluster_state *state = &planner->observed->servers;

	if (!planner->wanted->sets_up_acls || !planner->step.acls || !planner->existing->acl.there ||
	    deploy_has_changed(planner->history) || deploy_has_started(planner->history, STAGE_MISSING_TOKENS) ||
	    !cluster_state_claimed_leader(state))
		return;
	if (!unfinished_has(&state->unfinished, UNFINISHED_TOKENS) && !has_unready_server(state))
		return;
	stage_add(planner, STAGE_MISSING_TOKENS, "create the ACL tokens that Consul does not know")->is_routine = true;
	state->unfinished.of[UNFINISHED_TOKENS].phase = UNFINISHED_ABSENT;
}

static void plan_certificate(struct stage_planner *planner)
{
	const struct deploy_renewal *renewal = &planner->wanted->renewal;
	/* A run that does not wait never reaches STAGE_RENEWAL. */
	const bool renews = renewal->is_old || (renewal->changes_lifetime && planner->request->does_not_wait);
	const bool renews_now = renews && planner->existing->state == DEPLOY_LIVE;
	struct deploy_stage *stage;

	if (!renewal->is_due && !renews_now)
		return;
	if (deploy_has_started(planner->history, STAGE_CERTIFICATE))
		return;
	stage = stage_add(planner, STAGE_CERTIFICATE, "%s the server certificate, without a restart",
	                  renewal->is_due ? "change the names in" : "renew");
	stage_writes(planner, stage, "secret", "-tls");
	stage->needs = renewal->is_due ? NEED_CERTIFICATE : 0u;
	/*
	 * The planner predicts later stages from the observed servers, and does not simulate this renewal. If the
	 * certificate has expired, the prediction would treat it as still expired, so prediction is disabled.
	 */
	planner->can_predict &= renewal->stored_ends_s > planner->request->now_s;
}

static void refuse_size(struct stage_planner *planner, const struct deploy_stage *stage, int64_t size)
{
	_cleanup_free_ char *words = xasprintf("scale %" PRId64 " --force", size);
	_cleanup_free_ char *command = printed_command(deploy_target(planner->request), words);
	struct err reason = ERR_INIT;

	err_set(&reason, ERR_REFUSED,
	        "statefulset.apps/%s cannot be scaled to %" PRId64 ": use an odd number of servers, 3 or more",
	        planner->request->name, size);
	err_set_cause(&reason, ERR_CAUSE_OPTION, "replicas");
	err_hint(&reason, "to do it anyway%s: %s",
	         planner->existing->state == DEPLOY_LIVE ? "" : ", deploy without --replicas, then", command);
	stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
}

/*
 * Adds a note for each leftover PVC that a new server reuses although the PVC has the old size or StorageClass. This
 * deploy does not change such a PVC, because the volume stages handle only the PVCs of existing servers. Changing the
 * PVC after the scaling would need a second confirmation, so the next deploy changes it.
 */
static void note_kept_claims(const struct deploy_observed *observed, const struct strv *added,
                             struct deploy_stage *stage)
{
	for (size_t i = 0; i < observed->volumes.unused.count; i++) {
		const char *claim = observed->volumes.unused.items[i];

		if (strv_contains(added, cluster_state_claim_pod(&observed->servers, claim)))
			strv_addf(&stage->notes,
			          "a new server reuses PVC %s, which does not have the requested size or StorageClass; "
			          "run deploy again afterward to change the PVC",
			          claim);
	}
}

/* Returns whether scaling may write the ConfigMap with bootstrap_expect, even if its steps cannot be predicted. */
static bool may_change_expect(const struct manifest_settings *settings, int64_t present, int64_t size)
{
	if (size < present)
		return settings->bootstrap_expect > size;
	return settings->bootstrap_expect < size || manifest_waives_rejoin_age(settings);
}

static void plan_scaling(struct stage_planner *planner)
{
	const struct manifest_settings *settings = &planner->wanted->settings;
	const int64_t size = deploy_new_size(planner->wanted, planner->existing);
	const int64_t present = json_int_at(planner->existing->set, "spec.replicas", 1);
	const int64_t start = json_int_at(planner->existing->set, "spec.ordinals.start", 0);
	const struct goal goal = { .kind = GOAL_SCALE, .replicas = size, .unchecked = planner->request->unchecked };
	_cleanup_strv_ struct strv names = STRV_INIT;
	_cleanup_free_ char *list = NULL;
	struct deploy_stage *stage;

	if (size == 0)
		return;
	for (int64_t i = present; i < size; i++)
		strv_addf(&names, "%s-%" PRId64, planner->request->name, start + i);
	for (int64_t i = present - 1; i >= size; i--)
		strv_addf(&names, "%s-%" PRId64, planner->request->name, start + i);
	list = strv_join(&names, ", ", " and ");
	stage = stage_add(planner, STAGE_SCALE, "%s: %s%s",
	                  size > present ? "add servers" : "remove servers, one at a time", list,
	                  size > present ? "" : "; their PVCs are kept");
	stage_writes(planner, stage, "statefulset.apps", "");
	stage_writes_record(planner, stage);
	if (may_change_expect(settings, present, size))
		stage_writes(planner, stage, "configmap", "-server");
	note_kept_claims(planner->observed, &names, stage);
	stage->needs = NEED_SCALE;
	stage->needs_wait = "an existing cluster is scaled in steps";
	for (size_t i = 0; size < present && i < names.count; i++)
		promises_add(&planner->plan->promises, RISK_CHANGES_MEMBERS, names.items[i], "%s is removed",
		             names.items[i]);
	if (size < 3 || size % 2 == 0)
		refuse_size(planner, stage, size);
	else
		stage_predict(planner, stage, &goal, false);
}

static void plan_wait(struct stage_planner *planner)
{
	const struct deploy_existing *existing = planner->existing;
	const struct deploy_wanted *wanted = planner->wanted;
	const bool creates_tokens =
	    wanted->settings.secrets.tokens || planner->request->reset_acls || planner->history->has_new_tokens;
	const bool has_secrets = wanted->sets_up_acls && existing->acl.there && existing->bootstrap.there;
	struct deploy_stage *stage;

	if (has_secrets && !(existing->serves_recovery && existing->stores_recovery)) {
		stage = stage_add(planner, STAGE_WAIT, "store a recovery token for the servers");
		if (!existing->serves_recovery)
			stage_writes(planner, stage, "secret", "-acl");
		if (!existing->stores_recovery)
			stage_writes(planner, stage, "secret", "-acl-bootstrap");
	} else {
		const bool sets_up = creates_tokens && !deploy_find_stage(planner->plan, STAGE_TOKENS) &&
		                     !deploy_has_started(planner->history, STAGE_TOKENS);

		stage = stage_add(planner, STAGE_WAIT, "wait until all servers are voters%s",
		                  sets_up ? ", and create the ACL tokens" : "");
		stage->is_routine = !sets_up;
	}
	if (wanted->sets_up_acls && (!deploy_has_servers(existing) || wanted->secrets.any || creates_tokens))
		stage->needs_wait = "ACLs can be set up only after a leader is elected";
}

static void plan_gossip_key(struct stage_planner *planner)
{
	struct deploy_stage *stage;

	if (!deploy_must_replace_key(planner->existing, planner->wanted->settings.acls))
		return;
	stage = stage_add(planner, STAGE_GOSSIP_KEY, "rotate the gossip key, because anyone could have read it");
	stage_writes(planner, stage, "secret", "-gossip");
	stage_writes(planner, stage, "statefulset.apps", "");
	stage_writes_record(planner, stage);
}

static void plan_schedule(struct stage_planner *planner)
{
	const struct deploy_wanted *wanted = planner->wanted;
	static const char *const verbs[] = { [SCHEDULE_OF_FILE] = "apply",
		                             [SCHEDULE_CREATE] = "create",
		                             [SCHEDULE_RESTORE] = "recreate",
		                             [SCHEDULE_UPDATE] = "update" };
	struct deploy_stage *stage;

	if (wanted->schedule_action == SCHEDULE_LEAVE)
		return;
	stage = stage_add(planner, STAGE_SCHEDULE, "%s the snapshot schedule",
	                  wanted->removes_schedule ? "remove" : verbs[wanted->schedule_action]);
	if (wanted->schedule_action == SCHEDULE_OF_FILE)
		stage->needs_wait = "the snapshot schedule can be set up only after a leader is elected";
	ARRAY_FOR_EACH (object, wanted->schedule.items, wanted->schedule.count)
		if (deploy_object_changes(object))
			strv_add(&stage->writes, object->resource);
	if (wanted->removes_schedule) {
		_cleanup_free_ char *name = schedule_cron_job_name(planner->request->name);

		stage->needs = NEED_UNSCHEDULE;
		strv_addf(&stage->writes, "cronjob.batch/%s", name);
		if (wanted->settings.acls)
			stage_writes(planner, stage, "secret", "-snapshot");
	}
	stage->is_routine = stage->writes.count == 0;
}

static void plan_renewal(struct stage_planner *planner)
{
	const struct deploy_renewal *renewal = &planner->wanted->renewal;
	const bool renames = renewal->added.count + renewal->dropped.count > 0 && !renewal->is_due;
	const bool is_late =
	    (renewal->is_old || renewal->changes_lifetime) && !deploy_find_stage(planner->plan, STAGE_CERTIFICATE);
	struct deploy_stage *stage;

	if (planner->wanted->settings.tls == MANIFEST_TLS_OFF)
		return;
	stage = stage_add(planner, STAGE_RENEWAL, "renew the certificates, without a restart");
	if (renames || is_late)
		stage_writes(planner, stage, "secret", "-tls");
	if (renewal->agents_are_old)
		stage_writes(planner, stage, "secret", "-agent");
	if (renames && renewal->added.count > 0 && planner->existing->state != DEPLOY_ORPHANED)
		stage->needs_wait = "names can be added to the certificate only after the servers are running";
	stage->is_routine = stage->writes.count == 0;
}

/* Even without known work, the stage runs, because the earlier stages can outdate the clients' Secrets. */
static void plan_access(struct stage_planner *planner)
{
	const struct deploy_access *access = &planner->wanted->access;
	struct deploy_stage *stage;

	if (!access->is_managed)
		return;
	stage = stage_add(planner, STAGE_ACCESS, "give the declared clients their access");
	stage->is_routine = !access->has_work;
	if (access->has_work)
		stage->needs_wait = "the declared clients can be set up only after a leader is elected";
	promises_add_all(&planner->plan->promises, &access->promises);
}

/* ------------------------------------------------------------------------------------------------ the list */

static int judge_version(struct stage_planner *planner, struct err *err)
{
	const struct deploy_existing *existing = planner->existing;
	const struct deploy_observed *observed = planner->observed;
	const struct apply_object *set = apply_list_find(&planner->wanted->objects.applied, "StatefulSet", NULL);
	const char *image = json_string_at(manifest_consul_container(set->json), "image");
	const bool is_live = existing->state == DEPLOY_LIVE;

	if (!planner->step.image || !image || str_equal(image, planner->step.image))
		return 0;
	if (is_live && !observed->has_servers) {
		strv_add(
		    &planner->plan->warnings,
		    "the servers' versions are unknown, because the plugin could not read the state of the servers");
		return 0;
	}
	return deploy_judge_image(planner->request, is_live ? &observed->servers : NULL, planner->step.image, image,
	                          planner->history, &planner->plan->upgrade, &planner->plan->warnings, err);
}

/*
 * Refuses --wait=false if a stage needs to wait, because with that option the run ends as soon as the objects are
 * applied.
 */
static void check_waiting(struct stage_planner *planner)
{
	struct deploy_plan *plan = planner->plan;

	ARRAY_FOR_EACH (stage, plan->stages, planner->request->does_not_wait ? plan->count : 0) {
		struct err reason = ERR_INIT;

		if (!stage->needs_wait)
			continue;
		err_set(&reason, ERR_REFUSED, "--wait=false cannot be used: %s", stage->needs_wait);
		err_hint(&reason, "omit --wait=false");
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
	}
}

/* A cluster that is already open to the outside only gets the warning, so that its other changes are not blocked. */
static void check_exposure(struct stage_planner *planner)
{
	const struct deploy_wanted *wanted = planner->wanted;
	const bool must_refuse = !planner->request->accepts_exposure && !planner->request->only_compares;
	struct deploy_plan *plan = planner->plan;
	struct err reason = ERR_INIT;

	if (must_refuse && exposure_check(wanted, planner->existing, &reason) < 0) {
		stage_refuse(planner, deploy_find_stage(plan, STAGE_OBJECTS), OBSTACLE_REQUEST, &reason);
		return;
	}
	exposure_warn_of_acls(&wanted->settings, planner->existing, &plan->warnings);
	if (exposure_opens_access(&wanted->settings, planner->existing))
		promises_add(&plan->promises, RISK_WEAKENS, "exposure",
		             "servers that accept writes without a token are exposed");
}

/* Refuses to start a server of a deleted StatefulSet with a PVC whose damage was recorded. */
static void check_kept_claims(struct stage_planner *planner)
{
	const struct deploy_existing *existing = planner->existing;
	const int64_t start = json_int_at(existing->set, "spec.ordinals.start", 0);
	_cleanup_free_ char *prefix = xasprintf("data-%s", planner->request->name);
	struct deploy_stage *stage = deploy_find_stage(planner->plan, STAGE_OBJECTS);

	if (existing->state != DEPLOY_STOPPED || !stage)
		return;
	JSON_FOR_EACH (claim, json_get(existing->data.claims, "items")) {
		const char *name = json_string_or(claim, "metadata.name", "");
		const int64_t ordinal = kube_ordinal(prefix, name);
		_cleanup_free_ char *damage = damage_annotation_of(claim);
		struct err reason = ERR_INIT;

		if (!damage || ordinal < start || ordinal >= start + planner->wanted->definition.replicas)
			continue;
		err_set(&reason, ERR_REFUSED, "PVC %s has a damaged Raft log (CON139), which its server would apply",
		        name);
		err_hint(&reason, "first discard that data; for the steps: kubectl consul explain log-damaged");
		stage_refuse(planner, stage, OBSTACLE_REQUEST, &reason);
	}
}

static void list_risks(struct stage_planner *planner)
{
	const struct deploy_wanted *wanted = planner->wanted;
	struct strv *risks = &planner->plan->risks;
	bool restarts = false;

	ARRAY_FOR_EACH (stage, planner->plan->stages, planner->plan->count)
		restarts |= stage->restarts.count > 0;
	if (restarts && json_int_at(planner->existing->set, "spec.replicas", 1) == 1)
		strv_add(risks, "Consul is unavailable while its only server restarts");
	strv_add_all(risks, &wanted->weakenings);
	if (wanted->adds_network_policy)
		strv_add(risks, "networkPolicy: only connections that this policy or another NetworkPolicy allows will "
		                "continue to work");
	if (wanted->removes_schedule)
		strv_add(risks, "no more backups are taken");
}

/* Adds the promises and risks that belong to no single stage, or that remain after their stage has run. */
static void list_promises(struct stage_planner *planner)
{
	const struct deploy_history *history = planner->history;
	const struct deploy_wanted *wanted = planner->wanted;
	struct deploy_plan *plan = planner->plan;

	if (deploy_find_stage(plan, STAGE_SNAPSHOT) || deploy_has_started(history, STAGE_SNAPSHOT))
		promises_add(&plan->promises, PROMISE_SAVES_COPY, NULL, "a copy of the data is saved first");
	if (history->has_paused)
		promises_add(&plan->promises, PROMISE_PAUSES, NULL, "the run pauses for the clients");
	deploy_add_losses(&wanted->losses, &plan->promises);
	/* The user has not specified the values of a rollback. Once it has begun, the stages record its goal. */
	if (planner->request->rollback && !deploy_has_changed(history))
		deploy_add_losses(&wanted->changes, &plan->promises);
	upgrade_risks(&plan->upgrade, &plan->promises);
	if (wanted->adds_network_policy)
		promises_add(&plan->promises, RISK_INTERRUPTS, "NetworkPolicy", "a NetworkPolicy is added");
	if (planner->request->is_second_cluster)
		promises_add(&plan->promises, RISK_UNCHECKED, "second cluster", "a second, empty cluster is created");
}

void deploy_add_losses(const struct strv *losses, struct promises *ret)
{
	ARRAY_FOR_EACH (loss, losses->items, losses->count)
		promises_add(ret, RISK_REPLACES, *loss, "%s", *loss);
}

/*
 * Returns whether the stage changes the cluster. Saving a snapshot does not count as a change. Updating the record
 * ConfigMap does not count either, because that ConfigMap holds only a copy of the StatefulSet.
 */
static bool differs(const struct deploy_stage *stage)
{
	if (stage->is_routine || stage->kind == STAGE_SNAPSHOT)
		return false;
	return stage->writes.count != 1 || stage->restarts.count > 0 ||
	       !str_ends_with(stage->writes.items[0], RECORD_SUFFIX);
}

int deploy_plan(const struct deploy_wanted *wanted, struct deploy_observed *observed,
                const struct deploy_history *history, struct deploy_plan *ret, struct err *err)
{
	const struct deploy_existing *existing = &observed->existing;
	/* The clients are listed first, because the predictions change the observed state. */
	_cleanup_(client_modes_release) struct client_modes clients = client_modes_of(&observed->servers);
	struct stage_planner planner = {
		.request = &wanted->request,
		.wanted = wanted,
		.existing = existing,
		.observed = observed,
		.history = history,
		.plan = ret,
		.step = { .tls = manifest_tls_of(existing->config),
		          .acls = manifest_acls_of(existing->config),
		          .image = json_string_at(manifest_consul_container(existing->set), "image") },
		.can_predict = observed->has_servers && stage_may_query(&observed->servers),
	};

	if (judge_version(&planner, err) < 0)
		return -1;
	plan_other_services(&planner);

	plan_issuer(&planner);
	if (plan_recreation(&planner, err) < 0)
		return -1;
	plan_missing_tokens(&planner);
	plan_undo(&planner);
	plan_volume_warning(&planner);
	planner.defers_volumes = volumes_await_repair(&planner);
	if (!planner.defers_volumes)
		plan_volume_stages(&planner);
	plan_certificate(&planner);
	if (plan_object_stages(&planner, err) < 0)
		return -1;
	plan_scaling(&planner);
	plan_wait(&planner);
	plan_gossip_key(&planner);
	plan_schedule(&planner);
	plan_renewal(&planner);
	plan_access(&planner);

	list_risks(&planner);
	list_promises(&planner);
	if (plan_clients(&planner, &clients, err) < 0)
		return -1;
	plan_peers(&planner);
	check_exposure(&planner);
	check_waiting(&planner);
	check_kept_claims(&planner);
	ARRAY_FOR_EACH (stage, ret->stages, ret->count)
		ret->differs |= differs(stage);
	return 0;
}
