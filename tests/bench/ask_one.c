/*
 * The yardstick of health: one bare tunnel ask of one server (members, raft configuration, self), and nothing else. No
 * listing, no judging, no printing. With several pods it shows what the cluster needs to answer for all of them:
 *
 *     ask_one KUBECONFIG NAMESPACE POD…
 */
#include <stdio.h>

#include "consul/agent/ask.h"
#include "consul/model/ports.h"
#include "util/clock.h"

#define ASK_TIMEOUT_MS 10000
#define PODS_MAX       9

static int ask(struct kube_client *client, char *namespace_name, char **names, size_t count, struct err *err)
{
	struct kube_container container = { .name = (char[]){ "consul" } };
	struct agent_settings agent = AGENT_SETTINGS_INIT;
	struct kube_pod pods[PODS_MAX];
	struct view views[PODS_MAX];
	struct ask_target targets[PODS_MAX];
	int status;

	agent.https_port = PORT_HTTPS; /* as health asks the servers of a plain deploy */
	for (size_t i = 0; i < count; i++) {
		pods[i] = (struct kube_pod)KUBE_POD_INIT;
		pods[i].namespace_name = namespace_name;
		pods[i].name = names[i];
		views[i] = (struct view)VIEW_INIT;
		targets[i] =
		    (struct ask_target){ .pod = &pods[i], .container = &container, .agent = &agent, .view = &views[i] };
	}
	status = ask_views(client, targets, count, &(struct access){ .via = ASK_TUNNEL },
	                   clock_monotonic_ms() + ASK_TIMEOUT_MS, err);
	for (size_t i = 0; i < count; i++) {
		struct view *view = &views[i];

		if (status == 0 && (!view->members_known || !view->peers_known || !view->self_known))
			status = err_set(err, ERR_FAILED, "%s: %s", names[i],
			                 view->self_err.message ? view->self_err.message : "no whole answer");
		view_release(view);
	}
	return status;
}

int main(int argc, char **argv)
{
	struct kube_config_inputs inputs = { 0 };
	struct kube_config config = KUBE_CONFIG_INIT;
	struct kube_client_options options = { .command = "kubectl consul bench" };
	struct loop *loop = loop_new();
	struct kube_client *client = NULL;
	struct err err = ERR_INIT;
	int status;

	if (argc < 4 || argc > 3 + PODS_MAX) {
		fprintf(stderr, "usage: %s KUBECONFIG NAMESPACE POD...\n", argv[0]);
		return 2;
	}
	inputs.kubeconfig = argv[1];
	status = kube_config_load(&inputs, &config, &err);
	if (status == 0)
		status = kube_client_new(loop, &config, &options, &client, &err);
	if (status == 0)
		status = ask(client, argv[2], argv + 3, (size_t)argc - 3, &err);
	if (status < 0)
		fprintf(stderr, "ask_one: %s\n", err.message);
	kube_client_free(client);
	loop_free(loop);
	kube_config_release(&config);
	err_release(&err);
	return status < 0;
}
