/* Consul Enterprise: where its servers have their licence from. */
#include <criterion/criterion.h>
#include <string.h>

#include "keeping_server.h"
#include "consul/model/labels.h"
#include "util/base64.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"

#define ENTERPRISE             "hashicorp/consul-enterprise:1.18.3-ent"
#define SECRET_PATH_OF_LICENSE "/api/v1/namespaces/ns/secrets/consul-license"

static const struct deploy_request usual = { .namespace_name = "ns",
	                                     .name = "consul",
	                                     .given.image = ENTERPRISE,
	                                     .given.cluster_domain = "cluster.local",
	                                     .now_s = 1700000000 };

TestSuite(deploy_license, .init = world_start, .fini = world_stop);

Test(deploy_license, the_image_tells_whether_one_is_needed)
{
	static const struct {
		const char *image;
		bool needs;
	} rows[] = {
		{ "hashicorp/consul:1.18.3", false },
		{ "hashicorp/consul:2.1.0", false },
		{ ENTERPRISE, true },
		{ "hashicorp/consul-enterprise", true },
		{ "reg:5000/consul:1.18.3-ent", true },
		{ "hashicorp/consul-enterprise:2.1.0-ent.fips1403", true },
		/* It started without one, and was given it later. */
		{ "hashicorp/consul-enterprise:1.9.17-ent", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		cr_expect_eq(manifest_needs_license(rows[i].image), rows[i].needs, "%s", rows[i].image);
}

/* The servers read this Secret's licence, and nothing of it is in the template. */
static void expect_mounted(struct fixture *fixture, const char *secret)
{
	_cleanup_free_ char *text = json_text(json_at(fixture_kept(fixture, SET_PATH), "spec.template"));
	_cleanup_free_ char *volume = xasprintf("\"secretName\":\"%s\"", secret);

	cr_expect(strstr(text, volume), "%s", secret);
	cr_expect(strstr(text, "{\"name\":\"CONSUL_LICENSE_PATH\",\"value\":\"/consul/license/license\"}"));
	cr_expect(strstr(text, "\"mountPath\":\"/consul/license\""));
	cr_expect_null(strstr(text, "02MV4UU"));
}

/* The scripted server leaves stringData as it is. */
static void encode(struct fixture *fixture, const char *license)
{
	cJSON *secret = cJSON_GetObjectItemCaseSensitive(fixture->store.objects, SECRET_PATH_OF_LICENSE);
	_cleanup_free_ char *encoded = base64_encode(license, strlen(license));

	json_set(cJSON_GetObjectItemCaseSensitive(secret, "data"), MANIFEST_KEY_LICENSE, json_string(encoded));
}

static void expect_kept(struct fixture *fixture, const char *license)
{
	_cleanup_free_ char *encoded = base64_encode(license, strlen(license));

	cr_expect_str_eq(json_string_at(fixture_kept(fixture, SECRET_PATH_OF_LICENSE), "data.license"), encoded);
}

Test(deploy_license, a_file_is_kept_in_a_secret_and_renewed_without_a_restart)
{
	struct deploy_request request = usual;
	bool changed = false;

	request.license = "02MV4UU-first";
	fixture_deploy(&world, &request);
	expect_mounted(&world, "consul-license");
	cr_expect_str_eq(json_string_at(fixture_kept(&world, SECRET_PATH_OF_LICENSE), "data.license"), request.license);
	encode(&world, request.license);
	/* It stays where it is. */
	fixture_deploy(&world, &usual);
	fixture_expect_all(&world, "unchanged");
	for (int i = 0; i < 2; i++) {
		request.license = "02MV4UU-second";
		cr_assert_eq(
		    deploy_update_license(world.client, &request, clock_monotonic_ms() + 10000, &changed, &world.err),
		    0, "%s", world.err.message);
		cr_expect_eq(changed, i == 0);
	}
	expect_kept(&world, "02MV4UU-second");
	fixture_deploy(&world, &request);
	fixture_expect_all(&world, "unchanged");
}

Test(deploy_license, the_users_own_secret_is_only_mounted)
{
	struct deploy_request request = usual;

	request.given.license_secret = "ibm";
	fixture_deploy(&world, &request);
	expect_mounted(&world, "ibm");
	cr_expect_null(json_get(world.store.objects, SECRET_PATH_OF_LICENSE));
}

Test(deploy_license, without_a_license_nothing_is_deployed)
{
	struct deploy_request request = usual;
	cJSON *container;

	cr_expect_eq(fixture_plan(&world, &request), -1);
	cr_expect_eq(world.err.kind, ERR_REFUSED);
	cr_expect(strstr(world.err.message, ENTERPRISE " is Consul Enterprise"), "%s", world.err.message);
	cr_expect(strstr(world.err.hint, "--license-file FILE"), "%s", world.err.hint);
	/* Given by `kubectl set env`. */
	request.given.image = "hashicorp/consul:1.18.3";
	fixture_deploy(&world, &request);
	container = cJSON_GetArrayItem(json_at(fixture_kept(&world, SET_PATH), "spec.template.spec.containers"), 0);
	cJSON_AddItemToArray(cJSON_GetObjectItemCaseSensitive(container, "env"),
	                     json_object("name", json_string("CONSUL_LICENSE"), "value", json_string("x"), NULL));
	cr_expect_eq(fixture_plan(&world, &usual), 0, "%s", world.err.message);
}
