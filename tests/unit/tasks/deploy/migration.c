/* Upgrade migration of Consul Enterprise, on scripted servers that say they are that: what they do with it is
 * documented. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "support/cluster.h"
#include "tasks/deploy/effects_kube.h"
#include "tasks/deploy/stages/migration.h"
#include "consul/model/labels.h"
#include "util/json.h"
#include "util/loop.h"
#include "util/mem.h"

#define AUTOPILOT "/v1/operator/autopilot/configuration"
#define SET_PATH  "/apis/apps/v1/namespaces/consul/statefulsets/consul"

struct scene {
	struct cluster *cluster;
	struct loop *loop;
	struct kube_client_options client_options;
	struct kube_config config;
	struct consul_cluster handle;
	struct deploy_run deploying;
	struct apply_object set;
	struct err err;
};

static void begin(struct scene *scene, const char *version)
{
	const struct cluster_server servers[] = { { .version = version },
		                                  { .version = version },
		                                  { .version = version } };
	struct kube_config *config = &scene->config;
	struct kube_client *client = NULL;

	*scene = (struct scene){ .config = KUBE_CONFIG_INIT, .deploying = { .cluster = &scene->handle } };
	scene->cluster = cluster_start(&(struct cluster_options){ .servers = servers, .count = 3 });
	scene->loop = loop_new();
	config->server = xstrdup(apiserver_url(cluster_api(scene->cluster)));
	config->namespace_name = xstrdup("consul");
	cr_assert_eq(kube_client_new(scene->loop, config, &scene->client_options, &client, &scene->err), 0);
	scene->handle = cluster_make(client, "consul", "consul", NULL);
	deploy_use_kube(&scene->deploying);
	scene->set.path = xstrdup(SET_PATH);
	scene->set.json = json_object(
	    "metadata", json_object("name", json_string("consul"), "annotations", cJSON_CreateObject(), NULL), NULL);
}

static void end(struct scene *scene)
{
	struct kube_client *client = scene->handle.client;

	cluster_release(&scene->handle);
	kube_client_free(client);
	kube_config_release(&scene->config);
	loop_free(scene->loop);
	cluster_stop(scene->cluster);
	free(scene->set.path);
	cJSON_Delete(scene->set.json);
	cJSON_Delete(scene->set.live);
	err_release(&scene->err);
}

static int mark(struct scene *scene)
{
	_cleanup_(cluster_state_release) struct cluster_state state = CLUSTER_STATE_INIT;

	if (deploy_observe(&scene->deploying, "consul", &state, &scene->err) < 0)
		return -1;
	return deploy_mark_migration(&scene->deploying, &state, &scene->set, &scene->err);
}

static bool is_marked(const struct scene *scene)
{
	return json_get(json_at(scene->set.json, "metadata.annotations"), MANIFEST_ANNOTATION_MIGRATION) != NULL;
}

static void expect_switched(struct scene *scene, bool on, const char *setting)
{
	size_t before = apiserver_count(cluster_api(scene->cluster), "PUT", AUTOPILOT);
	const struct apiserver_request *request;

	cr_assert_eq(deploy_switch_migration(&scene->deploying, &scene->set, on, &scene->err), 0, "%s",
	             scene->err.message);
	cr_assert_eq(apiserver_count(cluster_api(scene->cluster), "PUT", AUTOPILOT), before + (setting ? 1 : 0));
	request = apiserver_find(cluster_api(scene->cluster), "PUT", AUTOPILOT, before);
	cr_expect(!setting || strstr(request->body, setting), "%s", setting);
}

Test(deploy_migration, it_is_off_while_servers_are_replaced_and_on_again)
{
	static const struct apiserver_route is_off[] = {
		{ .pod = "*",
		  .method = "GET",
		  .path = AUTOPILOT,
		  .answer = { .body = "{\"CleanupDeadServers\":true,\"DisableUpgradeMigration\":true,\"ModifyIndex\":"
		                      "5}" } },
		{ .pod = "*", .method = "PUT", .path = AUTOPILOT, .answer = { .body = "true" } },
		{ .method = "PATCH", .path = SET_PATH, .answer = { .body = "{}" } },
		{ 0 },
	};
	const struct apiserver_request *removal;
	struct scene scene;

	begin(&scene, "1.18.3+ent");
	cr_assert_eq(mark(&scene), 0, "%s", scene.err.message);
	cr_expect(is_marked(&scene));
	expect_switched(&scene, false, "\"DisableUpgradeMigration\":true");
	apiserver_add(cluster_api(scene.cluster), is_off, NULL, NULL);
	/* A run that was stopped between: what the StatefulSet remembers counts, and not the setting. */
	scene.set.live = TAKE(scene.set.json);
	scene.set.json = json_object(
	    "metadata", json_object("name", json_string("consul"), "annotations", cJSON_CreateObject(), NULL), NULL);
	cr_assert_eq(mark(&scene), 0);
	cr_expect(is_marked(&scene));
	expect_switched(&scene, true, "\"DisableUpgradeMigration\":false");
	removal = apiserver_find(cluster_api(scene.cluster), "PATCH", SET_PATH, 0);
	cr_expect(removal && strstr(removal->body, "\"" MANIFEST_ANNOTATION_MIGRATION "\":null"));
	end(&scene);
}

/* The Community Edition has the setting, and nothing that heeds it. */
Test(deploy_migration, the_community_edition_is_left_alone)
{
	struct scene scene;

	begin(&scene, "1.18.3");
	cr_assert_eq(mark(&scene), 0, "%s", scene.err.message);
	cr_expect_not(is_marked(&scene));
	expect_switched(&scene, false, NULL);
	cr_expect_eq(apiserver_count(cluster_api(scene.cluster), NULL, AUTOPILOT), 0);
	end(&scene);
}
