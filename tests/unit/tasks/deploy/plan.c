/* tasks/deploy/plan/plan.h: the list of stages. The servers are not observed, so the safety rules are not tested here.
 */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/definition/record_configmap.h"
#include "tasks/deploy/preflight/preflight.h"
#include "keeping_server.h"
#include "util/base64.h"
#include "util/json.h"
#include "util/mem.h"

#define OLD_IMAGE "hashicorp/consul:1.14.11"
#define NEW_IMAGE "hashicorp/consul:1.15.4"
#define SET       "statefulset.apps/consul"
#define RECORD    "configmap/consul-record"

static const struct deploy_request usual = { .namespace_name = "ns", .name = "consul", .now_s = 1700000000 };

static struct deploy_request request_for(struct cluster_settings given)
{
	struct deploy_request request = usual;

	request.given = given;
	return request;
}

static struct deploy_request change_everything(void)
{
	return request_for((struct cluster_settings){
	    .tls = TRISTATE_YES, .acl_policy = ACL_POLICY_DENY, .image = NEW_IMAGE, .replicas = 5 });
}

static void save_record(struct fixture *fixture)
{
	cr_assert_eq(record_save(fixture->client, "ns", "consul", INT64_MAX, NULL, &fixture->err), 0, "%s",
	             fixture->err.message);
}

/* The keeping server stores new Secrets without encoding them, but a plan reads certificates and tokens from base64. */
static void encode_secrets(struct fixture *fixture)
{
	cJSON *object, *item;

	cJSON_ArrayForEach (object, fixture->store.objects) {
		cJSON *data = strstr(object->string, "/secrets/") ? json_member(object, "data") : NULL;

		cJSON_ArrayForEach (item, data) {
			_cleanup_free_ char *text = base64_encode(item->valuestring, strlen(item->valuestring));

			cJSON_SetValuestring(item, text);
		}
	}
}

/* Creates a cluster of three servers without TLS and ACLs. */
static void start(struct fixture *fixture)
{
	const struct deploy_request plain =
	    request_for((struct cluster_settings){ .tls = TRISTATE_NO, .acls = TRISTATE_NO, .image = OLD_IMAGE });

	fixture_start(fixture);
	fixture_deploy(fixture, &plain);
	save_record(fixture);
}

static const struct deploy_plan *plan_for(struct fixture *fixture, const struct deploy_request *request)
{
	cr_assert_eq(fixture_plan(fixture, request), 0, "%s", fixture->err.message);
	return &fixture->round.plan;
}

static void expect_list(const struct strv *list, const char *expected)
{
	_cleanup_free_ char *text = strv_join(list, " ", " ");

	cr_expect_str_eq(text, expected);
}

static void expect_refusal(struct fixture *fixture, const struct deploy_request *request, enum deploy_stage_kind kind,
                           const char *text)
{
	const struct deploy_plan *plan = plan_for(fixture, request);

	cr_assert_eq(deploy_refuse(plan, &fixture->err), -1, "%s was not refused", text);
	cr_expect_eq(fixture->err.kind, ERR_REFUSED);
	cr_expect(strstr(fixture->err.message, text), "%s", fixture->err.message);
	cr_expect_not_null(fixture->err.hint);
	cr_expect_eq(plan->obstacle, OBSTACLE_REQUEST);
	cr_expect_eq(plan->refused, kind);
}

Test(deploy_plan, tls_acls_and_the_image_share_rollouts_and_scaling_follows)
{
	static const struct {
		enum deploy_stage_kind kind;
		enum manifest_tls tls;
		enum manifest_acls acls;
		bool is_final;
		unsigned needs;
	} stages[] = {
		{ STAGE_OBJECTS, MANIFEST_TLS_ACCEPTED, MANIFEST_ACLS_ALLOW, false, NEED_RESTART },
		{ STAGE_TOKENS, MANIFEST_TLS_ACCEPTED, MANIFEST_ACLS_ALLOW, false, 0 },
		{ STAGE_OBJECTS, MANIFEST_TLS_SPOKEN, MANIFEST_ACLS_ALLOW, false, NEED_RESTART },
		{ STAGE_OBJECTS, MANIFEST_TLS_ON, MANIFEST_ACLS_DENY, true, NEED_RESTART },
		{ STAGE_SCALE, MANIFEST_TLS_ON, MANIFEST_ACLS_DENY, true, NEED_SCALE },
		{ STAGE_WAIT, MANIFEST_TLS_ON, MANIFEST_ACLS_DENY, true, 0 },
		{ STAGE_GOSSIP_KEY, MANIFEST_TLS_ON, MANIFEST_ACLS_DENY, true, 0 },
		{ STAGE_RENEWAL, MANIFEST_TLS_ON, MANIFEST_ACLS_DENY, true, 0 },
	};
	const struct deploy_request request = change_everything();
	const struct deploy_plan *plan;
	struct fixture fixture;

	start(&fixture);
	plan = plan_for(&fixture, &request);
	cr_expect(plan->differs);
	cr_assert_eq(plan->count, ARRAY_SIZE(stages));
	for (size_t i = 0; i < plan->count; i++) {
		const struct deploy_stage *stage = &plan->stages[i];
		const struct apply_object *set = apply_list_find(&stage->objects.applied, "StatefulSet", NULL);

		cr_assert_eq(stage->kind, stages[i].kind, "%s", stage->title);
		cr_expect_eq(stage->step.tls, stages[i].tls, "%s", stage->title);
		cr_expect_eq(stage->step.acls, stages[i].acls, "%s", stage->title);
		cr_expect_eq(stage->is_final, stages[i].is_final, "%s", stage->title);
		cr_expect_eq(stage->needs, stages[i].needs, "%s", stage->title);
		expect_list(&stage->restarts, stage->kind == STAGE_OBJECTS ? "consul-2 consul-1 consul-0" : "");
		if (stage->kind != STAGE_OBJECTS)
			continue;
		cr_expect_str_eq(json_string_at(manifest_consul_container(set->json), "image"), NEW_IMAGE);
		cr_expect_eq(json_int_at(set->json, "spec.replicas", 0), 3);
	}
	fixture_stop(&fixture);
}

Test(deploy_plan, tokens_are_created_directly_after_the_rollout_that_enables_acls)
{
	const struct deploy_request request =
	    request_for((struct cluster_settings){ .tls = TRISTATE_YES, .acls = TRISTATE_YES });
	struct fixture fixture;

	start(&fixture);
	cr_expect_eq(plan_for(&fixture, &request)->stages[1].kind, STAGE_TOKENS);
	fixture_deploy(&fixture, &request);
	encode_secrets(&fixture);
	cr_expect_eq(plan_for(&fixture, &request)->stages[0].kind, STAGE_TOKENS, "a resumed run begins with them");
	fixture_stop(&fixture);
}

/* Applies the first stage, and checks that it writes exactly the announced objects, in their order. */
static void apply_as_announced(struct fixture *fixture, const char *announced)
{
	_cleanup_strv_ struct strv written = STRV_INIT;
	enum apply_change record = APPLY_NOT_DONE;

	cr_assert_eq(fixture_apply(fixture, APPLY_FOR_REAL, false), 0, "%s", fixture->err.message);
	ARRAY_FOR_EACH (object, fixture->objects->items, fixture->objects->count)
		if (object->change != APPLY_UNCHANGED)
			strv_add(&written, object->resource);
	cr_assert_eq(record_save(fixture->client, "ns", "consul", INT64_MAX, &record, &fixture->err), 0);
	if (record != APPLY_NOT_DONE)
		strv_add(&written, RECORD);
	expect_list(&written, announced);
}

Test(deploy_plan, each_stage_writes_what_the_first_plan_has_announced)
{
	const struct deploy_request request = change_everything();
	_cleanup_strv_ struct strv announced = STRV_INIT;
	const struct deploy_plan *plan;
	struct fixture fixture;

	start(&fixture);
	plan = plan_for(&fixture, &request);
	ARRAY_FOR_EACH (stage, plan->stages, plan->count)
		if (stage->kind == STAGE_OBJECTS)
			strv_take(&announced, strv_join(&stage->writes, " ", " "));
		else if (stage->kind == STAGE_GOSSIP_KEY)
			expect_list(&stage->writes, "secret/consul-gossip " SET " " RECORD);
		else
			expect_list(&stage->writes,
			            stage->kind == STAGE_SCALE ? SET " " RECORD " configmap/consul-server" : "");
	cr_assert_eq(announced.count, 3);
	for (size_t i = 0; i < announced.count; i++) {
		plan_for(&fixture, &request);
		apply_as_announced(&fixture, announced.items[i]);
		if (i == 0)
			encode_secrets(&fixture);
	}
	fixture_stop(&fixture);
}

Test(deploy_plan, nothing_differs_after_the_last_stage)
{
	const struct deploy_request request = change_everything();
	const struct deploy_plan *plan;
	struct fixture fixture;

	start(&fixture);
	for (int i = 0; i < 3; i++) {
		fixture_deploy(&fixture, &request);
		cr_expect(fixture.round.plan.differs);
		if (i == 0)
			encode_secrets(&fixture);
	}
	cr_expect(plan_for(&fixture, &request)->differs, "the scaling remains");
	store_scale_up(&fixture.store, SET_PATH);
	store_scale_up(&fixture.store, SET_PATH);
	cr_expect(plan_for(&fixture, &request)->differs, "the rotation of the gossip key remains");
	save_record(&fixture);
	json_set(json_member(json_member(fixture_kept(&fixture, SET_PATH), "metadata"), "annotations"),
	         OPEN_ACCESS_ANNOTATION_KEY, NULL);
	cr_expect_not(plan_for(&fixture, &request)->differs, "an outdated record is no difference");
	expect_list(&fixture.stage->writes, RECORD);
	save_record(&fixture);
	plan = plan_for(&fixture, &request);
	cr_expect_not(plan->differs);
	ARRAY_FOR_EACH (stage, plan->stages, plan->count) {
		cr_expect(stage->is_routine, "%s", stage->title);
		expect_list(&stage->writes, "");
		expect_list(&stage->restarts, "");
	}
	fixture_stop(&fixture);
}

Test(deploy_plan, an_even_number_of_servers_is_refused_before_the_first_stage)
{
	struct deploy_request request = change_everything();
	struct fixture fixture;

	request.given.replicas = 4;
	start(&fixture);
	expect_refusal(&fixture, &request, STAGE_SCALE, "cannot be scaled to 4");
	cr_expect_eq(fixture.round.plan.stages[0].kind, STAGE_OBJECTS);
	fixture_stop(&fixture);
}

Test(deploy_plan, stages_that_must_wait_are_refused_without_waiting)
{
	struct deploy_request request = usual;
	struct fixture fixture;

	request.does_not_wait = true;
	start(&fixture);
	cr_expect_eq(deploy_refuse(plan_for(&fixture, &request), &fixture.err), 0);
	request.given = (struct cluster_settings){ .image = NEW_IMAGE };
	expect_refusal(&fixture, &request, STAGE_OBJECTS, "--wait=false cannot be used");
	request.given = (struct cluster_settings){ .replicas = 5 };
	expect_refusal(&fixture, &request, STAGE_SCALE, "--wait=false cannot be used");
	request.name = "new";
	request.given.acls = TRISTATE_NO;
	cr_expect_eq(deploy_refuse(plan_for(&fixture, &request), &fixture.err), 0);
	request.given.acls = TRISTATE_UNSET;
	expect_refusal(&fixture, &request, STAGE_WAIT, "--wait=false cannot be used");
	fixture_stop(&fixture);
}

Test(deploy_plan, a_rollback_of_tls_passes_through_all_stages)
{
	const struct deploy_request with_tls = request_for((struct cluster_settings){ .tls = TRISTATE_YES });
	struct deploy_request request = usual;
	_cleanup_json_ cJSON *first = NULL;
	struct fixture fixture;

	start(&fixture);
	first = cJSON_Duplicate(kept_template(&fixture), true);
	for (int stage = 0; stage < 3; stage++) {
		_cleanup_json_ cJSON *earlier = cJSON_Duplicate(kept_template(&fixture), true);

		fixture_deploy(&fixture, &with_tls);
		fixture_keep_revisions(&fixture, earlier);
	}
	request.rollback = true;
	for (int tls = MANIFEST_TLS_SPOKEN; tls >= MANIFEST_TLS_OFF; tls--) {
		fixture_deploy(&fixture, &request);
		cr_expect_eq((int)fixture.stage->step.tls, tls);
		cr_expect_eq(fixture.stage->is_final, tls == MANIFEST_TLS_OFF);
	}
	cr_expect(json_equal(kept_template(&fixture), first));
	cr_expect_not(plan_for(&fixture, &usual)->differs);
	fixture_stop(&fixture);
}

static void mark_pause(struct fixture *fixture)
{
	json_set(json_member(json_member(fixture_kept(fixture, SET_PATH), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_PAUSED, json_string(MANIFEST_PAUSED_DEPLOY));
}

Test(deploy_plan, a_pause_for_tls_does_not_count_as_a_pause_for_deny)
{
	struct deploy_request request =
	    request_for((struct cluster_settings){ .tls = TRISTATE_YES, .acls = TRISTATE_YES });
	struct fixture fixture;

	request.pause = PAUSE_ASKED;
	start(&fixture);
	fixture_deploy(&fixture, &request);
	fixture_deploy(&fixture, &request);
	mark_pause(&fixture);
	cr_expect_not(deploy_find_stage(plan_for(&fixture, &request), STAGE_OBJECTS)->pauses);
	request.given.acl_policy = ACL_POLICY_DENY;
	cr_expect(deploy_find_stage(plan_for(&fixture, &request), STAGE_OBJECTS)->pauses);
	fixture_stop(&fixture);
}

Test(deploy_plan, a_pause_does_not_change_the_record)
{
	_cleanup_json_ cJSON *set = cJSON_Parse("{\"metadata\":{\"name\":\"consul\",\"managedFields\":[]}}");
	_cleanup_json_ cJSON *record = record_render(set, NULL);

	cJSON_AddItemToArray(
	    json_member(json_member(set, "metadata"), "managedFields"),
	    cJSON_Parse("{\"fieldsV1\":{\"f:metadata\":{\"f:annotations\":{\"f:" MANIFEST_ANNOTATION_PAUSED
	                "\":{}}}}}"));
	cr_expect(record_is_current(record, set));
}

Test(deploy_plan, a_pause_holds_a_change_of_tls_that_has_not_begun)
{
	struct fixture fixture;

	start(&fixture);
	json_set(json_member(json_member(fixture_kept(&fixture, SET_PATH), "metadata"), "annotations"),
	         MANIFEST_ANNOTATION_TLS, json_string(manifest_tls_name(MANIFEST_TLS_ON)));
	cr_expect_eq(deploy_find_stage(plan_for(&fixture, &usual), STAGE_WAIT)->step.tls, MANIFEST_TLS_ON);
	mark_pause(&fixture);
	cr_expect_eq(deploy_find_stage(plan_for(&fixture, &usual), STAGE_WAIT)->step.tls, MANIFEST_TLS_OFF);
	fixture_stop(&fixture);
}
