/*
 * The floor of health: it asks the servers by tunnel (members, raft configuration, self), and reads their logs from a
 * time on, all at once. It lists no objects, judges nothing and prints nothing. If FLOOR_PATHS is set, it also requests
 * these paths of the API server, which are separated by spaces, without parsing the responses.
 *
 *     health_floor KUBECONFIG NAMESPACE SINCE_TIME POD…
 */
#include <stdio.h>
#include <stdlib.h>

#include "consul/agent/query.h"
#include "consul/model/ports.h"
#include "util/clock.h"
#include "util/mem.h"

#define TIMEOUT_MS 10000
#define PODS_MAX   9
#define FIRST_POD  4 /* in argv */

struct servers {
	char *namespace_name;
	const char *since;
	char **names;
	size_t count;
};

static int ask(struct kube_client *client, const struct servers *servers, int64_t deadline_ms, struct err *err)
{
	struct kube_container container = { .name = (char[]){ "consul" } };
	struct agent_settings agent = AGENT_SETTINGS_INIT;
	struct kube_pod pods[PODS_MAX];
	struct agent_view views[PODS_MAX];
	struct query_target targets[PODS_MAX];
	size_t count = servers->count;
	int status;

	agent.https_port = PORT_HTTPS; /* one connection to each server, which shows its certificate, too */
	for (size_t i = 0; i < count; i++) {
		pods[i] = (struct kube_pod)KUBE_POD_INIT;
		pods[i].namespace_name = servers->namespace_name;
		pods[i].name = servers->names[i];
		views[i] = (struct agent_view)AGENT_VIEW_INIT;
		targets[i] = (struct query_target){
			.pod = &pods[i], .container = &container, .agent = &agent, .view = &views[i]
		};
	}
	status = query_servers(client, targets, count, &(struct access){ .via = VIA_TUNNEL }, deadline_ms, err);
	for (size_t i = 0; i < count; i++) {
		struct agent_view *view = &views[i];

		if (status == 0 && (!view->members_known || !view->peers_known || !view->self_known))
			status = err_set(err, ERR_FAILED, "%s: %s", servers->names[i],
			                 view->self_err.message ? view->self_err.message : "no whole answer");
		agent_view_release(view);
	}
	return status;
}

static void count_down(void *context, struct kube_call *call)
{
	size_t *left = context;

	(void)call;
	(*left)--;
}

static int ask_and_read_logs(struct kube_client *client, const struct servers *servers, struct err *err)
{
	int64_t deadline_ms = clock_monotonic_ms() + TIMEOUT_MS;
	_cleanup_strv_ struct strv paths = STRV_INIT;
	_cleanup_free_ struct kube_call *calls = NULL;
	const char *more = getenv("FLOOR_PATHS");
	size_t left;
	int status;

	for (size_t i = 0; i < servers->count; i++)
		strv_addf(&paths, "/api/v1/namespaces/%s/pods/%s/log?timestamps=true&sinceTime=%s&tailLines=500",
		          servers->namespace_name, servers->names[i], servers->since);
	if (more)
		strv_split(&paths, more, ' ');
	calls = xcalloc(paths.count, sizeof(*calls));
	left = paths.count;
	for (size_t i = 0; i < paths.count; i++) {
		calls[i] = (struct kube_call){ .method = KUBE_GET, .path = paths.items[i], .wants_text = true };
		kube_client_start(client, &calls[i], deadline_ms, count_down, &left);
	}
	status = ask(client, servers, deadline_ms, err);
	if (status == 0)
		status = loop_run_all(kube_client_loop(client), &left, err);
	for (size_t i = 0; i < paths.count; i++) {
		kube_client_cancel(client, &calls[i]);
		if (status == 0)
			status = err_move(err, &calls[i].err);
		kube_call_release(&calls[i]);
	}
	return status;
}

static int run(const char *kubeconfig, const struct servers *servers, struct err *err)
{
	struct kube_config_inputs inputs = { .kubeconfig = kubeconfig };
	struct kube_config config = KUBE_CONFIG_INIT;
	struct kube_client_options options = { .command = "kubectl consul bench" };
	struct loop *loop = loop_new();
	struct kube_client *client = NULL;
	int status = kube_config_load(&inputs, &config, err);

	if (status == 0)
		status = kube_client_new(loop, &config, &options, &client, err);
	if (status == 0)
		status = ask_and_read_logs(client, servers, err);
	kube_client_free(client);
	loop_free(loop);
	kube_config_release(&config);
	return status;
}

int main(int argc, char **argv)
{
	_cleanup_err_ struct err err = ERR_INIT;
	struct servers servers;

	if (argc <= FIRST_POD || argc > FIRST_POD + PODS_MAX) {
		fprintf(stderr, "usage: %s KUBECONFIG NAMESPACE SINCE_TIME POD...\n", argv[0]);
		return 2;
	}
	servers = (struct servers){ .namespace_name = argv[2],
		                    .since = argv[3],
		                    .names = argv + FIRST_POD,
		                    .count = (size_t)(argc - FIRST_POD) };
	if (run(argv[1], &servers, &err) == 0)
		return 0;
	fprintf(stderr, "health_floor: %s\n", err.message);
	return 1;
}
