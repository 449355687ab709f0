/* ACLs turned on in a running cluster, and the service mesh: what a deploy plans, step by step. */
#include <criterion/criterion.h>
#include <string.h>

#include "keeping_server.h"
#include "util/json.h"
#include "util/mem.h"

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

static const char acl_path[] = "/api/v1/namespaces/ns/secrets/consul-acl";
static const char bootstrap_path[] = "/api/v1/namespaces/ns/secrets/consul-acl-bootstrap";
static const char service_path[] = "/api/v1/namespaces/ns/services/consul-client";

static struct deploy_request with_acls(enum tristate acls, enum acl_policy policy)
{
	struct deploy_request request = usual;

	request.given.acls = acls;
	request.given.acl_policy = policy;
	return request;
}

static void deploy_without_acls(void)
{
	const struct deploy_request request = with_acls(TRISTATE_NO, ACL_POLICY_UNSET);

	fixture_deploy(&world, &request);
}

static enum manifest_acls kept_acls(struct fixture *fixture)
{
	_cleanup_json_ cJSON *config = kept_config(fixture);

	return manifest_acls_of(config);
}

static bool template_has(struct fixture *fixture, const char *part)
{
	_cleanup_free_ char *text = json_text(kept_template(fixture));

	return strstr(text, part) != NULL;
}

#define ASKS_THE_LEADER "peers=operator/raft/configuration\\n"

TestSuite(deploy_acls, .init = world_start, .fini = world_stop);

Test(deploy_acls, a_running_cluster_allows_requests_without_a_token_at_first)
{
	struct deploy_request on = with_acls(TRISTATE_YES, ACL_POLICY_UNSET),
	                      deny = with_acls(TRISTATE_UNSET, ACL_POLICY_DENY);

	deploy_without_acls();
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	cr_assert_eq(world.stage->step.acls, MANIFEST_ACLS_OFF);
	fixture_deploy(&world, &on);
	cr_assert_eq(kept_acls(&world), MANIFEST_ACLS_ALLOW);
	cr_assert(world.round.wanted.sets_up_acls);
	cr_assert(world.stage->is_final);
	cr_assert(template_has(&world, ASKS_THE_LEADER));
	cr_assert_not_null(fixture_kept(&world, acl_path));
	cr_assert_not_null(fixture_kept(&world, bootstrap_path));
	/* Nothing refuses clients but the request to do so. */
	fixture_deploy(&world, &on);
	fixture_expect_all(&world, "unchanged");
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	fixture_deploy(&world, &deny);
	cr_assert_eq(kept_acls(&world), MANIFEST_ACLS_DENY);
	fixture_deploy(&world, &on);
	fixture_expect_all(&world, "unchanged");
}

Test(deploy_acls, denying_at_once_takes_two_rounds)
{
	struct deploy_request deny = with_acls(TRISTATE_UNSET, ACL_POLICY_DENY);

	deploy_without_acls();
	fixture_deploy(&world, &deny);
	cr_assert_not(world.stage->is_final);
	cr_assert_eq(kept_acls(&world), MANIFEST_ACLS_ALLOW);
	fixture_deploy(&world, &deny);
	cr_assert(world.stage->is_final);
	cr_assert_eq(manifest_acls_of(world.round.observed.existing.config), MANIFEST_ACLS_ALLOW);
	cr_assert_eq(kept_acls(&world), MANIFEST_ACLS_DENY);
}

Test(deploy_acls, a_new_cluster_has_the_policy_that_was_asked_for)
{
	static const struct {
		enum tristate acls;
		enum acl_policy policy;
		enum manifest_acls mode;
	} cases[] = { { TRISTATE_UNSET, ACL_POLICY_UNSET, MANIFEST_ACLS_DENY },
		      { TRISTATE_NO, ACL_POLICY_UNSET, MANIFEST_ACLS_OFF },
		      { TRISTATE_YES, ACL_POLICY_UNSET, MANIFEST_ACLS_DENY },
		      { TRISTATE_UNSET, ACL_POLICY_DENY, MANIFEST_ACLS_DENY },
		      { TRISTATE_UNSET, ACL_POLICY_ALLOW, MANIFEST_ACLS_ALLOW } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct deploy_request request = with_acls(cases[i].acls, cases[i].policy);
		struct fixture fixture;

		fixture_start(&fixture);
		fixture_deploy(&fixture, &request);
		cr_expect_eq(kept_acls(&fixture), cases[i].mode, "%zu", i);
		cr_expect(fixture.stage->is_final);
		fixture_stop(&fixture);
	}
}

/* ---------------------------------------------------------------------------------------- the mesh */

static bool service_has_port(struct fixture *fixture, const char *name)
{
	const cJSON *port;

	cJSON_ArrayForEach (port, json_at(fixture_kept(fixture, service_path), "spec.ports"))
		if (str_equal(json_string_at(port, "name"), name))
			return true;
	return false;
}

TestSuite(deploy_mesh, .init = world_start, .fini = world_stop);

Test(deploy_mesh, one_option_turns_it_on_and_it_stays)
{
	struct deploy_request mesh = usual, off = usual;
	_cleanup_json_ cJSON *config = NULL;

	mesh.given.mesh = TRISTATE_YES;
	off.given.mesh = TRISTATE_NO;
	fixture_deploy(&world, &usual);
	cr_assert_not(service_has_port(&world, "grpc-tls"));
	fixture_deploy(&world, &mesh);
	config = kept_config(&world);
	cr_assert(json_bool_at(config, "connect.enabled", false));
	cr_assert(json_bool_at(config, "auto_encrypt.allow_tls", false));
	cr_assert_eq(json_int_at(config, "ports.grpc_tls", 0), 8503);
	cr_assert_eq(json_int_at(config, "ports.grpc", 0), -1);
	cr_assert(service_has_port(&world, "grpc-tls"));
	cr_assert(template_has(&world, "\"containerPort\":8503"));
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	fixture_deploy(&world, &off);
	cr_assert_not(service_has_port(&world, "grpc-tls"));
}

Test(deploy_mesh, the_ports_depend_on_tls_and_version)
{
	static const struct {
		const char *image;
		enum tristate tls;
		int64_t grpc, grpc_tls; /* 0: not set */
	} cases[] = { { "hashicorp/consul:1.14.11", TRISTATE_YES, -1, 8503 },
		      { "hashicorp/consul:1.14.11", TRISTATE_NO, 8502, -1 },
		      { "hashicorp/consul:1.13.9", TRISTATE_YES, 8502, 0 },
		      { "hashicorp/consul:1.8.7", TRISTATE_NO, 8502, 0 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct deploy_request request = usual;
		_cleanup_json_ cJSON *config = NULL;
		struct fixture fixture;

		request.given.image = cases[i].image;
		request.given.tls = cases[i].tls;
		request.given.mesh = TRISTATE_YES;
		fixture_start(&fixture);
		fixture_deploy(&fixture, &request);
		config = kept_config(&fixture);
		cr_expect_eq(json_int_at(config, "ports.grpc", 0), cases[i].grpc, "%zu", i);
		cr_expect_eq(json_int_at(config, "ports.grpc_tls", 0), cases[i].grpc_tls, "%zu", i);
		cr_expect_eq(json_get(config, "auto_encrypt") != NULL, cases[i].tls == TRISTATE_YES, "%zu", i);
		fixture_stop(&fixture);
	}
}
