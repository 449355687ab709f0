/*
 * This file plans the stages that apply the objects and move running servers to their new TLS mode, ACL mode and
 * version.
 */
#include <inttypes.h>

#include "consul/definition/record_configmap.h"
#include "tasks/deploy/read/last_run.h"
#include "consul/manifest/diff.h"
#include "consul/manifest/host_ports.h"
#include "consul/model/image_reference.h"
#include "consul/manifest/merge.h"
#include "consul/model/parse.h"
#include "consul/model/settings/rejoin_age.h"
#include "tasks/deploy/preflight/preflight.h"
#include "kube/objects/secret.h"
#include "planner.h"

/* Servers with and without ACLs can work together in Consul 1.14 and later (tested with 1.14.11). */
enum { ACLS_FIRST_MINOR = 14 };

/* ------------------------------------------------------------------------------------------------- writes */

static bool changes_license(const struct stage_planner *planner, const struct apply_object *object)
{
	_cleanup_err_ struct err unreadable = ERR_INIT;
	_cleanup_secret_ char *present = NULL;

	return json_at(object->json, "stringData|" MANIFEST_KEY_LICENSE) && object->live &&
	       secret_text(object->live, MANIFEST_KEY_LICENSE, &present, &unreadable) == 0 &&
	       !str_equal(present, planner->request->license);
}

static bool writes_object(const struct stage_planner *planner, const struct apply_object *object)
{
	const struct apply_object *before = apply_list_find(&planner->objects, json_string_at(object->json, "kind"),
	                                                    json_string_at(object->json, "metadata.name"));

	if (before)
		return !object->create_only && !json_equal(before->json, object->json);
	return deploy_object_changes(object) || changes_license(planner, object);
}

static bool was_written(const struct deploy_plan *plan, const char *resource)
{
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		if (strv_contains(&stage->writes, resource))
			return true;
	return false;
}

/*
 * Returns whether the stage updates the record ConfigMap. The record reflects every change to the StatefulSet, except
 * for its update strategy.
 */
static bool writes_record(const struct stage_planner *planner, const struct apply_object *set)
{
	const bool is_renewed = deploy_find_stage(planner->plan, STAGE_RECREATE) && set->live;
	_cleanup_json_ cJSON *renewed = is_renewed ? record_render(set->live, NULL) : NULL;
	_cleanup_json_ cJSON *result = NULL;

	if (planner->objects.count > 0 || !set->live)
		return writes_object(planner, set);
	if (!deploy_object_changes(set))
		return !renewed && !record_is_current(planner->existing->record, set->live);
	result = set->result ? cJSON_Duplicate(set->result, true) : merge_predict(set->json, set->live);
	return !record_is_current(renewed ? renewed : planner->existing->record, result);
}

/*
 * Adds the objects that the stage creates, changes or deletes to stage->writes. An object is compared with its version
 * in the previous stage, or with the live object if there is no such version.
 */
static void list_writes(struct stage_planner *planner, struct deploy_stage *stage)
{
	const struct deploy_wanted *wanted = planner->wanted;
	const struct apply_object *published = apply_list_find(&planner->existing->objects, "ConfigMap", NULL);
	const struct apply_object *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL);

	ARRAY_FOR_EACH (object, stage->objects.removed.items, stage->objects.removed.count)
		if (!was_written(planner->plan, object->resource))
			strv_add(&stage->writes, object->resource);
	/*
	 * `published` is the ConfigMap NAME-ca, the first ConfigMap among the objects. It cannot be rendered until the
	 * issuer has written the TLS Secret, so it is added to stage->writes explicitly.
	 */
	if (wanted->awaits_issuer && wanted->publishes && stage->step.tls != MANIFEST_TLS_OFF && !published->live &&
	    !was_written(planner->plan, published->resource))
		strv_add(&stage->writes, published->resource);
	ARRAY_FOR_EACH (object, stage->objects.applied.items, stage->objects.applied.count) {
		if (wanted->awaits_issuer && apply_is_kind(object, "Certificate"))
			continue;
		if ((object == set && stage->replaces_pods) || writes_object(planner, object))
			strv_add(&stage->writes, object->resource);
	}
	if (writes_record(planner, set))
		stage_writes_record(planner, stage);
	planner->objects = stage->objects.applied;
}

/* Adds the record of this run to the stage's StatefulSet, and then lists the stage's writes. */
static void record_run(struct stage_planner *planner, struct deploy_stage *stage)
{
	const struct deploy_request *request = planner->request;
	const struct deploy_existing *existing = planner->existing;
	const cJSON *final = apply_list_find(&planner->wanted->objects.applied, "StatefulSet", NULL)->json;
	struct apply_object *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL);
	const bool may_record = existing->set && !request->only_renders;
	const bool is_recorded = may_record && last_run_record(existing, final, set->json);
	const bool has_sequel = stage->kind == STAGE_OBJECTS && !stage->is_final;

	if (may_record && has_sequel)
		last_run_begin(final, request->rollback, set->json);
	else
		last_run_finish(set->json);
	/* The dry run did not include the record. */
	if (is_recorded && set->result && last_run_copy(set->json, set->result))
		set->change = APPLY_CONFIGURED;
	list_writes(planner, stage);
	/* The executor removes this mark after the last rollout. */
	if (is_recorded && stage->is_final && stage->replaces_pods) {
		last_run_begin(final, request->rollback, set->json);
		stage_writes_record(planner, stage);
	}
}

static void copy_final_objects(const struct deploy_wanted *wanted, struct deploy_objects *objects)
{
	apply_list_copy(&objects->applied, &wanted->objects.applied);
	apply_list_copy(&objects->removed, &wanted->objects.removed);
	objects->takes_over = wanted->objects.takes_over;
}

static struct deploy_step final_step(const struct deploy_wanted *wanted)
{
	return (struct deploy_step){ .tls = wanted->settings.tls,
		                     .acls = wanted->settings.acls,
		                     .image = wanted->settings.image };
}

/* ------------------------------------------------------------------------------------- a former cluster */

/* Stopped servers must run again before their volumes or their number can be changed. */
static bool must_start_before_change(const struct stage_planner *planner)
{
	if (planner->existing->state != DEPLOY_STOPPED)
		return false;
	if (!volumes_plan_is_empty(&planner->observed->volumes))
		return true;
	return deploy_new_size(planner->wanted, planner->existing) != 0;
}

/*
 * Adds a stage that recreates a deleted StatefulSet, if a separate stage is needed. If the servers have no pods, they
 * all start at the same time. They then need no gradual rollout, and can usually start with the requested settings
 * right away.
 */
int plan_recreation(struct stage_planner *planner, struct err *err)
{
	const struct deploy_existing *existing = planner->existing;
	const bool is_unchanged = deploy_starts_unchanged(planner->request, existing);
	_cleanup_(deploy_wanted_release) struct deploy_wanted former = { 0 };
	struct deploy_stage *stage;

	if (!is_unchanged && !must_start_before_change(planner))
		return 0;
	if (is_unchanged && deploy_want_unchanged(planner->request, existing, &former, err) < 0)
		return -1;
	if (!is_unchanged)
		planner->step = final_step(planner->wanted);
	stage = stage_add(planner, STAGE_RECREATE, "create statefulset.apps/%s again; %s", planner->request->name,
	                  existing->state == DEPLOY_ORPHANED ? "its pods keep running"
	                                                     : "the servers start with their existing data");
	copy_final_objects(is_unchanged ? &former : planner->wanted, &stage->objects);
	/*
	 * Rolling updates are disabled, because Kubernetes would otherwise replace the adopted pods that have a
	 * different template.
	 */
	if (existing->has_old_pods)
		manifest_set_rolling(apply_list_find(&stage->objects.applied, "StatefulSet", NULL)->json, false);
	if (is_unchanged)
		list_writes(planner, stage);
	else
		record_run(planner, stage);
	if (existing->state == DEPLOY_STOPPED)
		stage->needs_wait = "deploy must start the servers with their previous settings, and wait for them, "
		                    "before it can apply changes";
	return 0;
}

/* ---------------------------------------------------------------------------------------------- rollouts */

static enum manifest_acls next_acls(enum manifest_acls live, enum manifest_acls wanted, enum manifest_tls next_tls)
{
	const bool is_too_early =
	    live == MANIFEST_ACLS_OFF || (live == MANIFEST_ACLS_ALLOW && manifest_tls_is_changing(next_tls));

	return wanted == MANIFEST_ACLS_DENY && is_too_early ? MANIFEST_ACLS_ALLOW : wanted;
}

/*
 * Returns whether the servers may be running different pod templates. The StatefulSet's status normally shows this, but
 * may be outdated after this deploy has applied the StatefulSet. In that case, only the update strategy is checked:
 * OnDelete marks an unfinished rollout.
 */
static bool is_unsettled(const struct stage_planner *planner)
{
	const struct deploy_existing *existing = planner->existing;

	if (existing->state != DEPLOY_LIVE)
		return existing->has_old_pods;
	if (deploy_has_started(planner->history, STAGE_OBJECTS) || deploy_has_started(planner->history, STAGE_RECREATE))
		return str_equal(json_string_at(existing->set, "spec.updateStrategy.type"), "OnDelete");
	return manifest_is_rolling(existing->set);
}

/* Returns the oldest server version as a new string if it is too old for enabling ACLs. Otherwise, returns NULL. */
static char *too_old_for_acls(const struct stage_planner *planner)
{
	const struct cluster_state *state = &planner->observed->servers;
	char *oldest = planner->existing->state == DEPLOY_LIVE ? NULL : image_reference_tag(planner->step.image);
	int64_t lowest = oldest ? parse_version_minor(oldest) : -1;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		const char *version = server->view.self.version;
		const int64_t minor = version ? parse_version_minor(version) : -1;

		if (minor >= 0 && (lowest < 0 || minor < lowest)) {
			lowest = minor;
			replace_string(&oldest, xstrdup(version));
		}
	}
	if (lowest < 0 || lowest >= ACLS_FIRST_MINOR)
		replace_string(&oldest, NULL);
	return oldest;
}

static int check_acl_version(const struct stage_planner *planner, struct err *err)
{
	const bool enables =
	    planner->step.acls == MANIFEST_ACLS_OFF && planner->wanted->settings.acls != MANIFEST_ACLS_OFF;
	_cleanup_free_ char *version = enables ? too_old_for_acls(planner) : NULL;

	if (!version)
		return 0;
	err_set(
	    err, ERR_REFUSED,
	    "statefulset.apps/%s runs Consul %s, but enabling ACLs in a running cluster requires Consul 1.%d or later",
	    planner->request->name, version, ACLS_FIRST_MINOR);
	return printed_hint_command(err, deploy_target(planner->request),
	                            "upgrade Consul first; to see the upgrade path", "upgrade");
}

/*
 * Returns whether the next rollout to be planned changes the servers' addresses. Only the first rollout of a plan can
 * change them. That rollout applies all settings at once, except those that must change in steps, such as the TLS mode.
 */
static bool changes_addresses(const struct stage_planner *planner)
{
	return !deploy_find_stage(planner->plan, STAGE_OBJECTS) &&
	       deploy_changes_addresses(planner->existing, planner->wanted);
}

static const char *purpose_of_addresses(const struct stage_planner *planner)
{
	if (!host_ports_of(planner->wanted->settings.values).enabled)
		return "advertise their pod IPs";
	if (!host_ports_of(planner->existing->values).enabled)
		return "advertise their nodes' addresses";
	return "use different host ports";
}

static void add_address_losses(const struct stage_planner *planner, struct deploy_stage *stage)
{
	if (!host_ports_of(planner->wanted->settings.values).enabled)
		strv_add(&stage->losses, "machines that cannot route to pod IPs lose their connection to the servers");
	else if (host_ports_of(planner->existing->values).enabled)
		strv_add(&stage->losses, "on machines outside Kubernetes, you must put the new ports in the Consul "
		                         "configuration before the agents restart");
	if (planner->wanted->changeover.agents_must_follow)
		strv_add(&stage->losses, "the client agents keep their current gossip ports until you run `client "
		                         "agent` again and apply its output");
}

/* Returns the purpose of a rollout from one step to the next, for the title of the stage, as a new string. */
static char *purpose_of(const struct stage_planner *planner, const struct deploy_step *from,
                        const struct deploy_step *to)
{
	static const char *const enabling[] = { NULL, "accept TLS (step 1 of 3)", "use TLS (step 2 of 3)",
		                                "require TLS (step 3 of 3)" };
	static const char *const disabling[] = { "disable TLS (step 3 of 3)", "stop using TLS (step 2 of 3)",
		                                 "stop requiring TLS (step 1 of 3)", NULL };
	_cleanup_strv_ struct strv purposes = STRV_INIT;
	const char *policy = to->acls == MANIFEST_ACLS_DENY ? "deny" : "allow";

	if (changes_addresses(planner))
		strv_add(&purposes, purpose_of_addresses(planner));
	if (to->tls != from->tls)
		strv_addf(&purposes, "%s", to->tls > from->tls ? enabling[to->tls] : disabling[to->tls]);
	if (from->acls && !to->acls)
		strv_add(&purposes, "disable ACLs");
	else if (to->acls != from->acls)
		strv_addf(&purposes, "%s %s",
		          from->acls ? "set the default ACL policy to" : "enable ACLs with the default policy", policy);
	if (!str_equal(to->image, from->image))
		strv_addf(&purposes, "run %s", to->image);
	if (purposes.count > 0)
		return strv_join(&purposes, ", to ", ", and to ");
	if (planner->request->rollback)
		return xstrdup("apply the earlier settings");
	if (is_unsettled(planner))
		return xasprintf("finish an earlier rollout%s",
		                 planner->wanted->changes.count > 0 ? ", with the new settings" : "");
	return xstrdup("apply the new settings");
}

/*
 * Predicts the steps of the first rollout. Later rollouts are not predicted, because every server will have restarted
 * by then, so the state observed now no longer applies.
 */
static void predict_rollout(struct stage_planner *planner, struct deploy_stage *stage)
{
	struct cluster_state *state = &planner->observed->servers;
	const struct apply_object *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL);
	const struct goal goal = { .kind = GOAL_ROLLOUT, .unchecked = planner->request->unchecked };
	const char *earlier = planner->existing->earlier.name;
	const bool is_new = !earlier && (set->result ? difference_restarts(set->live, set->result)
	                                             : merge_replaces_pods(set->json, set->live));
	struct err reason = ERR_INIT;
	bool can_roll = true;

	if (planner->can_predict && deploy_can_roll(state, &can_roll, &reason) < 0)
		stage_refuse(planner, stage, OBSTACLE_TRANSIENT, &reason);
	planner->can_predict &= can_roll;
	if (is_new)
		plan_predict_template(state);
	else if (earlier)
		replace_string(&state->set.update_revision, xstrdup(earlier));
	replace_string(&state->set.update_strategy, xstrdup("OnDelete"));
	stage_predict(planner, stage, &goal, !is_new);
	for (size_t i = state->server_count; i-- > 0;)
		if (goal_replaces(&goal, state, &state->servers[i]))
			stage_restarts_too(stage, state->servers[i].name);
}

static void list_restarts(struct stage_planner *planner, struct deploy_stage *stage, bool is_first)
{
	const cJSON *set = planner->existing->set;
	const int64_t start = json_int_at(set, "spec.ordinals.start", 0);

	stage->needs = NEED_RESTART;
	stage->needs_wait = "servers are replaced one at a time";
	if (is_first && planner->observed->has_servers)
		predict_rollout(planner, stage);
	else
		for (int64_t i = json_int_at(set, "spec.replicas", 1); i-- > 0;)
			strv_addf(&stage->restarts, "%s-%" PRId64, planner->request->name, start + i);
	planner->has_restarted = true;
}

/* Returns whether STAGE_TOKENS must precede the rollout to `next`. */
static bool needs_tokens(const struct stage_planner *planner, const struct deploy_step *next)
{
	const struct deploy_wanted *wanted = planner->wanted;

	if (planner->step.acls != MANIFEST_ACLS_ALLOW || deploy_has_started(planner->history, STAGE_TOKENS) ||
	    deploy_find_stage(planner->plan, STAGE_TOKENS))
		return false;
	if (next->acls == MANIFEST_ACLS_DENY)
		return true;
	if (!wanted->sets_up_acls || planner->request->reset_acls)
		return false;
	/* New tokens are created as soon as a rollout has given them to the servers. */
	if (wanted->settings.secrets.tokens)
		return manifest_acls_of(planner->existing->config) == MANIFEST_ACLS_OFF;
	/* An interrupted run may have enabled ACLs together with the previous TLS mode. */
	return next->tls != planner->step.tls || (planner->history->has_new_tokens && !is_unsettled(planner));
}

static void plan_step(struct stage_planner *planner, struct deploy_step next, bool is_final, bool replaces_pods)
{
	const struct deploy_step from = planner->step;
	const bool is_first = !deploy_find_stage(planner->plan, STAGE_OBJECTS);
	const bool has_new_addresses = changes_addresses(planner);
	_cleanup_free_ char *purpose = replaces_pods ? purpose_of(planner, &from, &next) : NULL;
	struct deploy_stage *stage;

	if (replaces_pods && needs_tokens(planner, &next))
		stage_add(planner, STAGE_TOKENS, "create the ACL tokens")->is_routine =
		    is_first && !deploy_has_started(planner->history, STAGE_OBJECTS);
	planner->step = next;
	stage = replaces_pods ? stage_add(planner, STAGE_OBJECTS, "restart the servers to %s", purpose)
	                      : stage_add(planner, STAGE_OBJECTS, "apply the objects");
	stage->is_final = is_final;
	stage->replaces_pods = replaces_pods;
	if (is_final)
		copy_final_objects(planner->wanted, &stage->objects);
	else
		deploy_render_step(planner->wanted, planner->existing, &next, is_first, &stage->objects);
	if (deploy_keeps_last_run(planner->wanted))
		list_writes(planner, stage);
	else
		record_run(planner, stage);
	stage->is_routine = stage->writes.count == 0;
	if (!replaces_pods)
		return;
	/* The mark of a rollback is removed after its rollout, which changes the record. */
	if (is_final && planner->existing->earlier.name)
		stage_writes_record(planner, stage);
	if (has_new_addresses)
		add_address_losses(planner, stage);
	list_restarts(planner, stage, is_first);
}

static void plan_token_file(struct stage_planner *planner)
{
	const struct deploy_existing *existing = planner->existing;
	struct deploy_stage *stage;

	if (!existing->gets_token_file || !existing->acl.there || !planner->wanted->settings.acls)
		return;
	stage = stage_add(planner, STAGE_TOKEN_FILE,
	                  "store the servers' ACL tokens in the format of Consul 1.11 and newer");
	stage->is_routine = existing->has_token_file;
	if (!existing->has_token_file)
		stage_writes(planner, stage, "secret", "-acl");
}

/* Returns whether a pod that the next rollout replaces might not start with server_rejoin_age_max in the ConfigMap. */
static bool may_refuse_rejoin_age(const struct stage_planner *planner)
{
	if (!rejoin_age_is_supported(planner->step.image))
		return true;
	if (deploy_find_stage(planner->plan, STAGE_OBJECTS) || rejoin_age_is_waived(planner->existing->shared))
		return false;
	return is_unsettled(planner);
}

/* Adds the rollouts that move running servers from their current TLS mode, ACL mode and version to the final ones. */
static int plan_rollouts(struct stage_planner *planner, struct err *err)
{
	const struct deploy_step last = final_step(planner->wanted);
	const struct strv *images = &planner->plan->upgrade.images;
	bool keeps_modes = is_unsettled(planner) && !planner->existing->earlier.template;

	if (check_acl_version(planner, err) < 0)
		return -1;
	for (size_t i = 0;; i++) {
		struct deploy_step next = planner->step;
		bool is_final, has_sequel;

		/*
		 * If a rollout was interrupted, the first step finishes it without changing the TLS mode or the ACL
		 * mode. All servers must have the same modes before any server moves to the next mode. That is not
		 * necessary for a return to the template that the other servers still have.
		 */
		if (!keeps_modes) {
			next.tls = manifest_next_tls(next.tls, last.tls);
			next.acls = next_acls(next.acls, last.acls, next.tls);
		}
		keeps_modes = false;
		next.image = planner->request->via_versions && i + 1 < images->count ? images->items[i] : last.image;
		is_final = next.tls == last.tls && next.acls == last.acls && next.image == last.image;
		has_sequel = i == 0 && (planner->wanted->changeover.needs_cleanup || planner->defers_volumes);
		next.keeps_rejoin_age = may_refuse_rejoin_age(planner);
		has_sequel |= next.keeps_rejoin_age && manifest_waives_rejoin_age(&planner->wanted->settings);
		plan_step(planner, next, is_final && !has_sequel, true);
		if (i == 0 && planner->plan->undo.is_deferred)
			plan_snapshot(planner);
		if (i == 0 && planner->defers_volumes)
			plan_volume_stages(planner);
		if (is_final && has_sequel)
			plan_step(planner, last, true, false);
		if (is_final)
			return 0;
	}
}

int plan_object_stages(struct stage_planner *planner, struct err *err)
{
	const struct deploy_existing *existing = planner->existing;
	const struct deploy_step last = final_step(planner->wanted);
	const bool is_running = deploy_has_servers(existing) || deploy_starts_unchanged(planner->request, existing);
	const bool changes_modes = planner->step.tls != last.tls || planner->step.acls != last.acls;

	if (!is_running || !(changes_modes || deploy_would_restart(&planner->wanted->objects, existing))) {
		plan_step(planner, last, true, false);
		return 0;
	}
	plan_token_file(planner);
	return plan_rollouts(planner, err);
}
