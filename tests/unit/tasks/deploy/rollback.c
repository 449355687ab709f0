/* Which values and which pod template a rollback restores. */
#include <criterion/criterion.h>
#include <string.h>

#include "keeping_server.h"
#include "tasks/deploy/stages/restore_template.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/mem.h"

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

static int plan_back(struct fixture *fixture)
{
	struct deploy_request request = usual;

	request.rollback = true;
	return fixture_plan(fixture, &request);
}

/* Leaves the rollout from the template `earlier` unfinished. */
static void fail_rollout(struct fixture *fixture, const cJSON *earlier)
{
	fixture_keep_revisions(fixture, earlier);
	manifest_set_rolling(fixture_kept(fixture, SET_PATH), false);
}

static const cJSON *planned_template(struct fixture *fixture)
{
	return json_at(fixture_set(fixture)->json, "spec.template");
}

TestSuite(deploy_back, .init = world_start, .fini = world_stop);

/* Counts the risks other than the values that the rollback changes. */
static size_t count_other_risks(void)
{
	return promises_count_risks(&world.round.plan.promises) - world.round.wanted.changes.count;
}

Test(deploy_back, the_template_and_its_configuration_come_back)
{
	struct deploy_request image = usual, plain = usual;
	_cleanup_json_ cJSON *extra = json_object("log_level", json_string("DEBUG"), NULL), *earlier = NULL;

	plain.given.tls = TRISTATE_NO;
	image.given.image = "mine/consul:1.9.0";
	image.extra = extra;
	image.given.tls = TRISTATE_YES;
	fixture_deploy(&world, &plain);
	earlier = cJSON_Duplicate(json_at(fixture_kept(&world, SET_PATH), "spec.template"), true);
	fixture_deploy(&world, &image);
	fail_rollout(&world, earlier);

	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_str_eq(world.round.observed.existing.earlier.name, "consul-a");
	cr_expect(cJSON_Compare(planned_template(&world), earlier, true), "settings of people's own included");
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_OFF);
	cr_expect(world.stage->is_final);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, true), 0);
	/* It stays there: what was wanted before has been given up. */
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect_eq(world.stage->step.tls, MANIFEST_TLS_OFF);
}

/* It is brought to its end by the same command, which would turn round otherwise. */
Test(deploy_back, an_interrupted_rollback_continues)
{
	struct deploy_request image = usual;
	_cleanup_json_ cJSON *earlier = NULL;

	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(&world, &usual);
	earlier = cJSON_Duplicate(json_at(fixture_kept(&world, SET_PATH), "spec.template"), true);
	fixture_deploy(&world, &image);
	fail_rollout(&world, earlier);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	manifest_set_rolling(fixture_set(&world)->json, false);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, true), 0);

	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_str_eq(world.round.observed.existing.earlier.name, "consul-a");
	cr_expect(cJSON_Compare(planned_template(&world), earlier, true));
	cr_expect_eq(count_other_risks(), 0);
	/* At its end nothing tells of it any more. */
	manifest_set_rolling(fixture_set(&world)->json, true);
	cr_expect_null(json_get(json_at(fixture_set(&world)->json, "metadata.annotations"), MANIFEST_ANNOTATION_BACK));
}

/* What was added in between is in the live template until the end, and is not what was asked for. */
Test(deploy_back, an_interrupted_rollback_continues_to_the_same_revision)
{
	struct deploy_request image = usual;
	_cleanup_json_ cJSON *earlier = NULL;
	cJSON *set;

	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(&world, &usual);
	earlier = cJSON_Duplicate(json_at(fixture_kept(&world, SET_PATH), "spec.template"), true);
	fixture_deploy(&world, &image);
	fail_rollout(&world, earlier);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	manifest_set_rolling(fixture_set(&world)->json, false);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, true), 0);

	set = fixture_kept(&world, SET_PATH);
	json_set(
	    cJSON_GetObjectItemCaseSensitive(
	        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set, "spec"), "template"), "spec"),
	    "hostNetwork", json_bool(true));
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_str_eq(world.round.observed.existing.earlier.name, "consul-a");
	cr_expect(cJSON_Compare(planned_template(&world), earlier, true));
	cr_expect_eq(count_other_risks(), 1, "removing the edit needs confirmation");

	/* Without the revision, the values still stay where the rollback has put them. */
	json_set(world.store.objects, REVISIONS_PATH, json_object("items", cJSON_CreateArray(), NULL));
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_str_eq(world.stage->step.image, MANIFEST_IMAGE);
}

Test(deploy_back, without_an_earlier_template_there_is_no_rollback)
{
	cr_assert_eq(plan_back(&world), -1);
	cr_expect_eq(world.err.kind, ERR_NOT_FOUND);
	cr_expect_not_null(strstr(world.err.message, "does not exist"));
	fixture_deploy(&world, &usual);
	json_set(world.store.objects, REVISIONS_PATH,
	         json_object("kind", json_string("ControllerRevisionList"), "items", cJSON_CreateArray(), NULL));
	cr_assert_eq(plan_back(&world), -1);
}

/* What others added to the template stays when it is applied: then it is replaced as a whole, as it was seen. */
Test(deploy_back, additions_of_other_tools_are_removed)
{
	struct deploy_request image = usual;
	struct apply_object *set;
	const struct apiserver_request *patch;
	_cleanup_json_ cJSON *earlier = NULL;
	_cleanup_free_ char *type = NULL;
	cJSON *annotations;

	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(&world, &usual);
	earlier = cJSON_Duplicate(json_at(fixture_kept(&world, SET_PATH), "spec.template"), true);
	fixture_deploy(&world, &image);
	fail_rollout(&world, earlier);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, true), 0);
	set = fixture_set(&world);

	size_t patches = apiserver_count(world.server, "PATCH", SET_PATH);
	cr_assert_eq(deploy_restore_template(world.client, set, INT64_MAX, &world.err), 0);
	cr_expect_eq(apiserver_count(world.server, "PATCH", SET_PATH), patches, "it is what it was already");

	annotations = cJSON_GetObjectItemCaseSensitive(
	    cJSON_GetObjectItemCaseSensitive(
	        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set->result, "spec"), "template"),
	        "metadata"),
	    "annotations");
	json_set(annotations, "kubectl.kubernetes.io/restartedAt", json_string("today"));
	cr_assert_eq(deploy_restore_template(world.client, set, INT64_MAX, &world.err), 0, "%s", world.err.message);
	patch = apiserver_find(world.server, "PATCH", SET_PATH, patches);
	cr_assert_not_null(patch);
	type = apiserver_request_header(patch, "Content-Type");
	cr_expect_str_eq(type, "application/strategic-merge-patch+json");
	cr_expect_not_null(strstr(patch->body, "\"$patch\":\"replace\""));
	cr_expect_not_null(strstr(patch->body, "\"resourceVersion\":"));
	cr_expect_null(strstr(patch->body, "restartedAt"));
}

/* The plan to go back, applied, to a set that has one thing more; then its version has gone on by one. */
static void apply_back_and_touch(struct fixture *fixture, int64_t generation)
{
	struct deploy_request image = usual;
	_cleanup_json_ cJSON *earlier = NULL;
	struct apply_object *set;
	cJSON *kept;

	image.given.image = "mine/consul:1.9.0";
	fixture_deploy(fixture, &usual);
	earlier = cJSON_Duplicate(json_at(fixture_kept(fixture, SET_PATH), "spec.template"), true);
	fixture_deploy(fixture, &image);
	fail_rollout(fixture, earlier);
	cr_assert_eq(plan_back(fixture), 0, "%s", fixture->err.message);
	cr_assert_eq(fixture_apply(fixture, APPLY_FOR_REAL, true), 0);
	set = fixture_set(fixture);
	json_set(
	    cJSON_GetObjectItemCaseSensitive(
	        cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set->result, "spec"), "template"),
	        "spec"),
	    "hostNetwork", json_bool(true));
	kept = cJSON_GetObjectItemCaseSensitive(fixture_kept(fixture, SET_PATH), "metadata");
	json_set(kept, "resourceVersion", json_string("999"));
	json_set(kept, "generation", json_int(generation));
}

/* Its controller writes there all the time. */
Test(deploy_back, a_changed_status_is_no_conflict)
{
	const struct apiserver_request *patch;
	size_t patches;

	apply_back_and_touch(&world, 0);
	patches = apiserver_count(world.server, "PATCH", SET_PATH);
	cr_assert_eq(deploy_restore_template(world.client, fixture_set(&world), INT64_MAX, &world.err), 0, "%s",
	             world.err.message);
	cr_expect_eq(apiserver_count(world.server, "PATCH", SET_PATH), patches + 2);
	patch = apiserver_find(world.server, "PATCH", SET_PATH, patches + 1);
	cr_assert_not_null(patch);
	cr_expect_not_null(strstr(patch->body, "\"resourceVersion\":\"999\""));
}

Test(deploy_back, a_changed_specification_is_a_conflict)
{
	apply_back_and_touch(&world, 7);
	cr_assert_eq(deploy_restore_template(world.client, fixture_set(&world), INT64_MAX, &world.err), -1);
	cr_expect_eq(world.err.kind, ERR_CONFLICT);
}

Test(deploy_back, acls_are_disabled_only_while_their_rollout_is_unfinished)
{
	struct deploy_request plain = usual, with_acls = usual;
	_cleanup_json_ cJSON *earlier = NULL;

	plain.given.tls = plain.given.acls = TRISTATE_NO;
	with_acls.given.acls = TRISTATE_YES;
	fixture_deploy(&world, &plain);
	earlier = cJSON_Duplicate(kept_template(&world), true);
	fixture_deploy(&world, &with_acls);
	fixture_keep_revisions(&world, earlier);

	cr_assert_eq(plan_back(&world), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect(strstr(world.err.message, "a rollback cannot disable"), "%s", world.err.message);
	manifest_set_rolling(fixture_kept(&world, SET_PATH), false);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_eq(world.stage->step.acls, MANIFEST_ACLS_OFF);
	cr_expect_str_eq(world.stage->title, "restart the servers to disable ACLs");
	cr_expect_eq(world.round.plan.risks.count, 1);
}

/* Deploys one stage, and adds its revision as the controller would. */
static void deploy_with_revision(struct cluster_settings given, cJSON *items)
{
	struct deploy_request request = usual;
	const int number = cJSON_GetArraySize(items) + 1;
	cJSON *revision, *status;

	request.given = given;
	fixture_deploy(&world, &request);
	fixture_keep_revisions(&world, kept_template(&world));
	revision = cJSON_Duplicate(json_first(json_get(fixture_kept(&world, REVISIONS_PATH), "items")), true);
	json_set(revision, "revision", json_int(number));
	json_set(json_member(revision, "metadata"), "name", json_stringf("consul-%d", number));
	cJSON_AddItemToArray(items, revision);
	json_set(fixture_kept(&world, REVISIONS_PATH), "items", cJSON_Duplicate(items, true));
	status = json_member(fixture_kept(&world, SET_PATH), "status");
	json_set(status, "currentRevision", json_stringf("consul-%d", number));
	json_set(status, "updateRevision", json_stringf("consul-%d", number));
}

/* Earlier releases did not record their runs. */
static void forget_run(void)
{
	json_set(json_member(json_member(fixture_kept(&world, SET_PATH), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_PREVIOUS, NULL);
}

Test(deploy_back, the_tls_stages_of_an_earlier_release_are_skipped)
{
	_cleanup_json_ cJSON *items = cJSON_CreateArray();

	deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_NO, .metrics = TRISTATE_YES }, items);
	for (int stage = 0; stage < 3; stage++)
		deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_YES, .metrics = TRISTATE_NO }, items);
	forget_run();
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_eq(world.round.wanted.settings.tls, MANIFEST_TLS_OFF);
	cr_expect(world.round.wanted.settings.metrics);
}

Test(deploy_back, the_policy_allow_is_restored_only_if_it_is_known_to_have_been_a_run)
{
	_cleanup_json_ cJSON *items = cJSON_CreateArray();

	deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_NO, .acls = TRISTATE_NO }, items);
	deploy_with_revision((struct cluster_settings){ .acls = TRISTATE_YES }, items);
	deploy_with_revision((struct cluster_settings){ .acl_policy = ACL_POLICY_DENY }, items);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_eq(world.round.wanted.settings.acls, MANIFEST_ACLS_ALLOW);
	forget_run();
	cr_expect_eq(plan_back(&world), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
}

Test(deploy_back, an_image_that_another_tool_has_set_is_the_last_change)
{
	_cleanup_json_ cJSON *items = cJSON_CreateArray(), *earlier = NULL;

	deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_NO }, items);
	deploy_with_revision((struct cluster_settings){ .metrics = TRISTATE_YES }, items);
	earlier = cJSON_Duplicate(kept_template(&world), true);
	manifest_set_image(fixture_kept(&world, SET_PATH), "hashicorp/consul:2.1.1");
	fixture_keep_revisions(&world, earlier);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_str_eq(world.round.wanted.settings.image, MANIFEST_IMAGE);
	cr_expect(world.round.wanted.settings.metrics);
}

Test(deploy_back, a_run_that_paused_before_its_first_change_leaves_nothing_to_undo)
{
	_cleanup_json_ cJSON *items = cJSON_CreateArray();

	deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_NO }, items);
	deploy_with_revision((struct cluster_settings){ .metrics = TRISTATE_YES }, items);
	json_set(json_member(json_member(fixture_kept(&world, SET_PATH), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_PAUSED, json_string(MANIFEST_PAUSED_DEPLOY));
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_eq(world.round.wanted.changes.count, 0);
	/* A paused rollback continues. */
	json_set(json_member(json_member(fixture_kept(&world, SET_PATH), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_PAUSED, json_string(MANIFEST_PAUSED_ROLLBACK));
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_not(world.round.wanted.settings.metrics);
}

Test(deploy_back, an_edit_is_undone_instead_of_the_last_run_only_if_a_server_is_not_ready)
{
	_cleanup_json_ cJSON *items = cJSON_CreateArray(), *earlier = NULL;
	cJSON *set;

	deploy_with_revision((struct cluster_settings){ .tls = TRISTATE_NO }, items);
	deploy_with_revision((struct cluster_settings){ .metrics = TRISTATE_YES }, items);
	earlier = cJSON_Duplicate(kept_template(&world), true);
	set = fixture_kept(&world, SET_PATH);
	json_set(json_member(json_member(json_member(set, "spec"), "template"), "spec"), "hostNetwork",
	         json_bool(true));
	fixture_keep_revisions(&world, earlier);
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect(json_equal(planned_template(&world), earlier));
	json_set(json_member(set, "status"), "readyReplicas", json_int(3));
	cr_assert_eq(plan_back(&world), 0, "%s", world.err.message);
	cr_expect_null(world.round.observed.existing.earlier.template);
	cr_expect_not(world.round.wanted.settings.metrics);
}
