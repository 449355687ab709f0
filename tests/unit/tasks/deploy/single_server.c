/* A single server starts after any pause, and no Consul that lacks the setting ever reads it. */
#include <criterion/criterion.h>
#include <string.h>

#include "consul/model/settings/bootstrap_expect.h"
#include "consul/model/settings/rejoin_age.h"
#include "keeping_server.h"

#define OLDER "hashicorp/consul:1.14.11"
#define NEWER "hashicorp/consul:1.16.6"

static const struct deploy_request usual = {
	.namespace_name = "ns", .name = "consul", .given.cluster_domain = "cluster.local", .now_s = 1700000000
};

TestSuite(single_server, .init = world_start, .fini = world_stop);

static cJSON *config_in(const cJSON *config_map)
{
	cJSON *config = NULL;

	cr_assert_eq(expect_config(config_map, &config, &world.err), 0);
	return config;
}

static bool is_waived(void)
{
	_cleanup_json_ cJSON *config = config_in(fixture_kept(&world, CONFIG_PATH));

	return rejoin_age_is_waived(config);
}

static void deploy(int64_t replicas, const char *image)
{
	struct deploy_request request = usual;

	request.given.replicas = replicas;
	request.given.image = image;
	fixture_deploy(&world, &request);
}

Test(single_server, the_setting_needs_a_tag_of_1_15_3_or_newer)
{
	static const char *const with[] = { "consul:1.15.3",   "consul:1.15.10",        "consul:1.15",
		                            "consul:1.15-ent", "r:5000/consul:v1.16.0", "consul:1.21.7-ent@sha256:ab",
		                            MANIFEST_IMAGE };
	static const char *const without[] = {
		"consul:1.15.2", "consul:1.15.0-ent", "consul:1.14.11", "consul:1.8",        "consul:latest",
		"consul",        "consul:",           "r:5000/consul",  "consul@sha256:2.1", NULL
	};

	ARRAY_FOR_EACH (image, with, ARRAY_SIZE(with))
		cr_expect(rejoin_age_is_supported(*image), "%s", *image);
	ARRAY_FOR_EACH (image, without, ARRAY_SIZE(without))
		cr_expect_not(rejoin_age_is_supported(*image), "%s", *image ? *image : "no image");
}

Test(single_server, a_new_server_has_the_waiver_outside_its_template)
{
	_cleanup_free_ char *template = NULL;

	deploy(1, NULL);
	cr_expect(is_waived());
	template = json_text(kept_template(&world));
	cr_expect_null(strstr(template, REJOIN_AGE_SETTING));
}

Test(single_server, three_servers_keep_the_limit)
{
	deploy(3, NULL);
	cr_expect_not(is_waived());
}

Test(single_server, the_settings_of_the_user_are_read_later)
{
	cr_expect_lt(strcmp(MANIFEST_EXPECT_FILE, MANIFEST_SETTINGS_FILE), 0);
	cr_expect_lt(strcmp(MANIFEST_EXPECT_FILE, MANIFEST_SETTINGS_HCL_FILE), 0);
}

Test(single_server, a_value_of_the_user_in_the_same_file_stays)
{
	_cleanup_json_ cJSON *config = json_object(REJOIN_AGE_SETTING, json_string("24h"), NULL);

	rejoin_age_set_waived(config, true);
	rejoin_age_set_waived(config, false);
	cr_expect_str_eq(json_string_at(config, REJOIN_AGE_SETTING), "24h");
}

Test(single_server, the_waiver_follows_the_number_of_servers_without_a_restart)
{
	deploy(1, NEWER);
	store_scale_up(&world.store, SET_PATH);
	deploy(0, NULL);
	cr_expect_not(is_waived());
	cr_expect_not(fixture_restarts(&world));
	json_set(json_member(fixture_kept(&world, SET_PATH), "spec"), "replicas", json_int(1));
	deploy(0, NULL);
	cr_expect(is_waived());
	cr_expect_not(fixture_restarts(&world));
}

Test(single_server, an_upgrade_adds_the_waiver_after_the_old_pod_is_gone)
{
	deploy(1, OLDER);
	cr_expect_not(is_waived());
	deploy(0, NEWER);
	cr_expect(world.stage->replaces_pods);
	cr_expect_not(is_waived());
	cr_assert_eq(world.stage[1].kind, STAGE_OBJECTS);
	cr_expect(strv_contains(&world.stage[1].writes, "configmap/consul-server"));
	cr_expect_not(world.stage[1].replaces_pods);

	/* The run is interrupted while the old pod exists. */
	manifest_set_rolling(fixture_kept(&world, SET_PATH), false);
	deploy(0, NULL);
	cr_expect(world.stage->replaces_pods);
	cr_expect_not(is_waived());

	deploy(0, NULL);
	cr_expect_not(world.stage->replaces_pods);
	cr_expect(is_waived());
}

Test(single_server, an_upgrade_between_newer_versions_keeps_the_waiver)
{
	deploy(1, NEWER);
	deploy(0, "1.17.3");
	cr_expect(world.stage->is_final);
	cr_expect(is_waived());
}

Test(single_server, the_waiver_is_removed_before_an_older_or_unknown_image_starts)
{
	deploy(1, "hashicorp/consul:1.15.3");
	cr_expect(is_waived());
	deploy(0, "1.15.2");
	cr_expect_not(is_waived());
	cr_expect_lt(apply_list_find(world.objects, "ConfigMap", "consul-server"), fixture_set(&world));
}
