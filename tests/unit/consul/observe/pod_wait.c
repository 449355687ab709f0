/* consul/observe/pod_wait.h, against a scripted API server. */
#include "consul/observe/pod_wait.h"

#include <criterion/criterion.h>

#include "support/apiserver.h"
#include "support/patience.h"
#include "util/clock.h"
#include "util/json.h"
#include "util/mem.h"
#include "util/str.h"

#define PODS     "/api/v1/namespaces/ns/pods"
#define POD_PATH PODS "/consul-1"

#define POD(uid, metadata, ready, state)                                                                               \
	"{\"metadata\":{\"name\":\"consul-1\",\"resourceVersion\":\"7\",\"uid\":\"" uid "\"" metadata "},"             \
	"\"spec\":{\"containers\":[{\"name\":\"consul\"}]},"                                                           \
	"\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"" ready "\"}],"                                  \
	"\"containerStatuses\":[{\"name\":\"consul\",\"state\":{" state "}}]}}"
#define DELETING ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\""
#define RUNS     "\"running\":{}"

#define STOPPING   POD("old", DELETING, "True", RUNS)
#define STOPPED    POD("old", DELETING, "False", "\"terminated\":{\"reason\":\"Completed\"}")
#define CREATED    POD("new", "", "False", "")
#define CREATING   POD("new", "", "False", "\"waiting\":{\"reason\":\"ContainerCreating\"}")
#define NOT_PULLED POD("new", "", "False", "\"waiting\":{\"reason\":\"ErrImagePull\"}")
#define RUNNING    POD("new", "", "False", RUNS)
#define READY      POD("new", "", "True", RUNS)

#define EVENT(type, object) "{\"type\":\"" type "\",\"object\":" object "}\n"
#define DENIED                                                                                                         \
	{                                                                                                              \
		.status = 403, .body = STATUS_FAILURE(403, "Forbidden", "denied")                                      \
	}

struct scene {
	struct apiserver *api;
	struct loop *loop;
	struct kube_config config;
	struct kube_client_options options;
	struct kube_client *client;
	struct server server;
	struct pod_wait wait;
	bool is_watch_forbidden;
	int ticks;
};

static void count_tick(void *context)
{
	struct scene *scene = context;

	scene->ticks++;
}

/* `seen` is the pod as it was observed, or NULL if there was none. */
static void scene_start(struct scene *scene, const char *seen, const struct apiserver_route *routes)
{
	_cleanup_json_ cJSON *json = seen ? cJSON_Parse(seen) : NULL;
	_cleanup_err_ struct err err = ERR_INIT;

	*scene = (struct scene){ .server = { .name = xstrdup("consul-1"), .has_pod = seen, .pod = KUBE_POD_INIT } };
	if (seen)
		cr_assert_eq(kube_pod_decode(json, &scene->server.pod, &err), 0, "%s", err.message);
	scene->api = apiserver_start(&(struct apiserver_options){ .routes = routes });
	scene->loop = loop_new();
	scene->config.server = xstrdup(apiserver_url(scene->api));
	cr_assert_eq(kube_client_new(scene->loop, &scene->config, &scene->options, &scene->client, &err), 0);
	scene->wait = (struct pod_wait){ .namespace_name = "ns",
		                         .server = &scene->server,
		                         .deadline_ms = clock_monotonic_ms() + PATIENCE_LONG_MS,
		                         .tick = count_tick,
		                         .context = scene };
}

static void scene_stop(struct scene *scene)
{
	kube_client_free(scene->client);
	loop_free(scene->loop);
	apiserver_stop(scene->api);
	kube_pod_release(&scene->server.pod);
	free(scene->server.name);
	free(scene->config.server);
}

static void scene_wait(struct scene *scene)
{
	_cleanup_err_ struct err err = ERR_INIT;

	cr_assert_eq(pod_wait(scene->client, &scene->wait, &scene->is_watch_forbidden, &err), 0, "%s", err.message);
}

TestSuite(pod_wait, .timeout = 300);

/* If no event ends the wait, the watch ends, and the pod is read. That request is denied, which also ends the wait. */
Test(pod_wait, only_progress_ends_a_watch)
{
	static const struct {
		const char *seen, *events;
		bool has_successor, ends;
	} cases[] = {
		{ STOPPING, EVENT("MODIFIED", STOPPED), false, false },
		{ STOPPING, EVENT("MODIFIED", STOPPED) EVENT("DELETED", STOPPED), false, true },
		{ STOPPING, EVENT("DELETED", STOPPED), true, false },
		{ STOPPING, EVENT("DELETED", STOPPED) EVENT("ADDED", CREATED), true, true },
		{ NULL, EVENT("ADDED", CREATED), true, true },
		{ CREATED, EVENT("MODIFIED", CREATING), true, false },
		{ CREATING, EVENT("MODIFIED", NOT_PULLED), true, true },
		{ CREATING, EVENT("MODIFIED", RUNNING), true, true },
		{ RUNNING, EVENT("MODIFIED", RUNNING), true, false },
		{ RUNNING, EVENT("MODIFIED", READY), true, true },
		{ RUNNING, EVENT("MODIFIED", POD("new", DELETING, "False", RUNS)), true, true },
		{ RUNNING, EVENT("ERROR", STATUS_FAILURE(410, "Expired", "too old")) EVENT("MODIFIED", READY), true,
		  false },
		{ RUNNING, "<html>\n", true, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct apiserver_route routes[] = {
			{ .path = PODS,
			  .answer = { .body = cases[i].events, .fault = FAULT_CHUNKED, .fault_bytes = 7 } },
			{ .path = POD_PATH, .answer = DENIED },
			{ 0 },
		};
		struct scene scene;

		scene_start(&scene, cases[i].seen, routes);
		scene.wait.has_successor = cases[i].has_successor;
		scene_wait(&scene);
		cr_expect_eq(apiserver_request_total(scene.api), cases[i].ends ? 1 : 2, "case %zu", i);
		cr_expect_not(scene.is_watch_forbidden, "case %zu", i);
		scene_stop(&scene);
	}
}

Test(pod_wait, watches_one_pod_from_the_observed_version)
{
	static const struct apiserver_route routes[] = { { .path = PODS, .answer.body = EVENT("MODIFIED", READY) },
		                                         { 0 } };
	struct scene scene;

	scene_start(&scene, RUNNING, routes);
	scene_wait(&scene);
	cr_expect_str_eq(apiserver_request_at(scene.api, 0)->query,
	                 "watch=true&fieldSelector=metadata.name%3Dconsul-1&resourceVersion=7");
	scene_stop(&scene);
}

Test(pod_wait, reads_the_pod_instead_of_repeating_a_forbidden_watch)
{
	static const struct apiserver_route routes[] = {
		{ .path = PODS, .answer = DENIED },
		{ .path = POD_PATH, .answer.body = STOPPED, .times = 2 },
		{ 0 },
	};
	struct scene scene;

	scene_start(&scene, STOPPING, routes);
	scene_wait(&scene);
	cr_expect_eq(apiserver_count(scene.api, "GET", POD_PATH), 3, "the third response says that the pod is gone");
	cr_expect_gt(scene.ticks, 0);
	scene_wait(&scene);
	cr_expect_eq(apiserver_count(scene.api, "GET", PODS), 1);
	scene_stop(&scene);
}

Test(pod_wait, ends_at_the_deadline_without_an_error)
{
	static const struct apiserver_route routes[] = { { .path = PODS, .answer.fault = FAULT_SILENCE }, { 0 } };
	struct scene scene;

	scene_start(&scene, RUNNING, routes);
	scene.wait.deadline_ms = clock_monotonic_ms() + PATIENCE_SHORT_MS;
	scene_wait(&scene);
	cr_expect_eq(apiserver_count(scene.api, "GET", POD_PATH), 0);
	scene_stop(&scene);
}
