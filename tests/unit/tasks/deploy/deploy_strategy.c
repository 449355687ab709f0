/* What somebody has set in the updateStrategy of a StatefulSet of ours, and the next deploy. */
#include <criterion/criterion.h>

#include "keeping_server.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define FIELDS(manager, operation, strategy)                                                                           \
	"{\"manager\":\"" manager "\",\"operation\":\"" operation                                                      \
	"\",\"fieldsV1\":{\"f:spec\":{\"f:updateStrategy\":" strategy "}}}"
#define OTHERS_FIELDS                                                                                                  \
	"[" FIELDS("kubectl-consul", "Apply", "{\"f:type\":{}}") "," FIELDS(                                           \
	    "kubectl-patch", "Update", "{\"f:rollingUpdate\":{\"f:maxUnavailable\":{}}}") "]"

static const struct deploy_request usual = { .namespace_name = "ns",
	                                     .name = "consul",
	                                     .given.cluster_domain = "cluster.local" };

/* kubectl patch statefulset consul -p … */
static void patch_strategy(struct fixture *fixture, const char *rolling_update)
{
	cJSON *set = fixture_kept(fixture, SET_PATH);
	cJSON *strategy =
	    cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(set, "spec"), "updateStrategy");

	json_set(strategy, "rollingUpdate", cJSON_Parse(rolling_update));
	json_set(cJSON_GetObjectItemCaseSensitive(set, "metadata"), "managedFields", cJSON_Parse(OTHERS_FIELDS));
}

static const cJSON *strategy_now(struct fixture *fixture)
{
	return json_at(fixture_kept(fixture, SET_PATH), "spec.updateStrategy");
}

TestSuite(deploy_strategy, .init = world_start, .fini = world_stop);

Test(deploy_strategy, settings_of_other_managers_are_taken_over)
{
	fixture_deploy(&world, &usual);
	patch_strategy(&world, "{\"maxUnavailable\":2}");
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	cr_expect(
	    strv_contains(&world.round.wanted.warnings,
	                  "the updateStrategy of statefulset.apps/consul has maxUnavailable 2: deploy resets it, so "
	                  "that every server is updated, one at a time"));
	cr_expect_not(fixture_restarts(&world));

	/* A dry run leaves it, and tells that it changes. */
	cr_assert_eq(fixture_apply(&world, APPLY_ON_SERVER, false), 0, "%s", world.err.message);
	cr_expect_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "configured");
	cr_expect_eq(json_int_at(strategy_now(&world), "rollingUpdate.maxUnavailable", 0), 2);
	cr_assert_eq(fixture_apply(&world, APPLY_ON_CLIENT, false), 0);
	cr_expect_str_eq(fixture_outcome(&world, "statefulset.apps/consul"), "configured");

	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), 0, "%s", world.err.message);
	cr_expect_null(json_get(strategy_now(&world), "rollingUpdate"));
}

/* An apply removes what its manager owned and does not send: all of the strategy is ours, and no other's. */
static void expect_owner(struct fixture *fixture)
{
	const cJSON *managers = json_at(fixture_kept(fixture, SET_PATH), "metadata.managedFields"), *first;

	cr_assert_eq(cJSON_GetArraySize(managers), 1);
	first = managers->child;
	cr_expect_str_eq(json_string_at(first, "manager"), "kubectl-consul");
	cr_expect_str_eq(json_string_at(first, "operation"), "Apply");
	cr_expect_not_null(json_at(first, "fieldsV1.f:spec.f:updateStrategy.f:type"));
	cr_expect_not_null(json_at(first, "fieldsV1.f:spec.f:updateStrategy.f:rollingUpdate.f:partition"));
	cr_expect_not_null(json_at(first, "fieldsV1.f:spec.f:updateStrategy.f:rollingUpdate.f:maxUnavailable"));
}

/* While deploy replaces servers itself, the strategy is OnDelete: Kubernetes accepts no rollingUpdate beside it. */
Test(deploy_strategy, servers_are_replaced_with_a_shared_strategy)
{
	const struct apiserver_request *request;
	struct apply_object *set;

	fixture_deploy(&world, &usual);
	patch_strategy(&world, "{\"partition\":2,\"maxUnavailable\":2}");
	cr_assert_eq(fixture_plan(&world, &usual), 0);
	set = fixture_set(&world);
	manifest_set_rolling(set->json, false);
	cr_assert(apply_is_shared(set));
	cr_assert_eq(apply_take_strategy(world.client, set, clock_monotonic_ms() + 20000, &world.err), 0, "%s",
	             world.err.message);
	cr_expect_not(apply_is_shared(set));
	/* Without its partition Kubernetes would begin to replace pods by itself. */
	cr_expect_eq(json_int_at(strategy_now(&world), "rollingUpdate.partition", 0), 2);
	expect_owner(&world);
	request = apiserver_find(world.server, "PATCH", SET_PATH, apiserver_count(world.server, "PATCH", SET_PATH) - 1);
	cr_expect_null(strstr(request->body, "\"spec\":"), "%s", request->body);

	cr_assert_eq(fixture_apply(&world, APPLY_FOR_REAL, false), 0, "%s", world.err.message);
	cr_expect_str_eq(json_string_at(strategy_now(&world), "type"), "OnDelete");
}
