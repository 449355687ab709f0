/* tasks/deploy/want/open_access.h: the recorded choice, and the gossip key that the policy "deny" replaces. */
#include "tasks/deploy/want/open_access.h"

#include <criterion/criterion.h>

#include "consul/definition/record_configmap.h"
#include "keeping_server.h"

TestSuite(open_access, .init = world_start, .fini = world_stop);

static struct deploy_request request_for(enum tristate acls, enum acl_policy policy)
{
	return (struct deploy_request){ .namespace_name = "ns",
		                        .name = "consul",
		                        .now_s = 1700000000,
		                        .given = { .tls = TRISTATE_NO, .acls = acls, .acl_policy = policy } };
}

static void deploy_with(enum tristate acls, enum acl_policy policy)
{
	const struct deploy_request request = request_for(acls, policy);

	fixture_deploy(&world, &request);
}

static const struct deploy_plan *plan_for(const struct deploy_request request)
{
	cr_assert_eq(fixture_plan(&world, &request), 0, "%s", world.err.message);
	return &world.round.plan;
}

static bool plans_rotation(struct deploy_request request)
{
	return deploy_find_stage(plan_for(request), STAGE_GOSSIP_KEY) != NULL;
}

static struct open_access recorded(void)
{
	return open_access_of(fixture_kept(&world, SET_PATH));
}

static void remove_annotation(const char *key)
{
	json_set(json_member(json_member(fixture_kept(&world, SET_PATH), "metadata"), "annotations"), key, NULL);
}

Test(open_access, only_an_explicit_choice_is_recorded_and_it_restarts_no_server)
{
	struct deploy_request comparison = request_for(TRISTATE_NO, ACL_POLICY_UNSET);

	deploy_with(TRISTATE_NO, ACL_POLICY_UNSET);
	cr_expect(recorded().is_off_chosen);
	remove_annotation(OPEN_ACCESS_ANNOTATION_CHOSEN);
	deploy_with(TRISTATE_UNSET, ACL_POLICY_UNSET);
	cr_expect_not(recorded().is_off_chosen);

	comparison.only_compares = true;
	cr_expect_not(plan_for(comparison)->differs);
	deploy_with(TRISTATE_NO, ACL_POLICY_UNSET);
	cr_expect_not(world.stage->replaces_pods);
	deploy_with(TRISTATE_UNSET, ACL_POLICY_UNSET);
	cr_expect(recorded().is_off_chosen);
}

Test(open_access, the_first_step_to_deny_is_no_choice_of_allow)
{
	deploy_with(TRISTATE_NO, ACL_POLICY_UNSET);
	deploy_with(TRISTATE_YES, ACL_POLICY_UNSET);
	cr_expect_not(recorded().is_off_chosen || recorded().is_allow_chosen);
	deploy_with(TRISTATE_UNSET, ACL_POLICY_ALLOW);
	cr_expect(recorded().is_allow_chosen);
}

Test(open_access, a_new_cluster_keeps_its_key)
{
	cr_expect_not(plans_rotation(request_for(TRISTATE_UNSET, ACL_POLICY_UNSET)));
	deploy_with(TRISTATE_UNSET, ACL_POLICY_UNSET);
	cr_expect_not(plans_rotation(request_for(TRISTATE_UNSET, ACL_POLICY_DENY)));
}

Test(open_access, a_plain_deploy_rotates_the_key_after_an_interrupted_step_to_deny)
{
	const struct deploy_request plain = request_for(TRISTATE_UNSET, ACL_POLICY_UNSET);

	deploy_with(TRISTATE_UNSET, ACL_POLICY_ALLOW);
	cr_expect_not(plans_rotation(plain));
	cr_expect(plans_rotation(request_for(TRISTATE_UNSET, ACL_POLICY_DENY)));
	deploy_with(TRISTATE_UNSET, ACL_POLICY_DENY);
	cr_expect(recorded().is_key_exposed);
	deploy_with(TRISTATE_UNSET, ACL_POLICY_UNSET);
	cr_expect(plans_rotation(plain));
	remove_annotation(OPEN_ACCESS_ANNOTATION_KEY);
	cr_expect_not(plans_rotation(plain));
}

Test(open_access, a_render_has_no_mark_and_the_record_shows_that_another_tool_has_applied_deny)
{
	struct deploy_request render = request_for(TRISTATE_UNSET, ACL_POLICY_DENY);

	deploy_with(TRISTATE_UNSET, ACL_POLICY_ALLOW);
	cr_assert_eq(record_save(world.client, "ns", "consul", INT64_MAX, NULL, &world.err), 0);
	render.only_renders = true;
	fixture_deploy(&world, &render);
	cr_expect_not(recorded().is_key_exposed);
	cr_expect(plans_rotation(request_for(TRISTATE_UNSET, ACL_POLICY_UNSET)));
}
