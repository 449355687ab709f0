#include "consul/health/evidence/pod_facts.h"

#include "consul/model/redact.h"
#include "kube/objects/exits.h"

/* The pods of a large workload usually have the same fault. */
#define PODS_OF_WORKLOAD_MAX 5

static void add_fact(const struct kube_pod *pod, const char *subject, const char *words, const char *message,
                     struct strv *lines)
{
	_cleanup_free_ char *quote = str_is_empty(message) ? NULL : redact_quote(message);
	_cleanup_free_ char *line =
	    xasprintf("%s: %s %s%s%s", pod->name, subject, words, quote ? ": " : "", quote ? quote : "");

	strv_take(lines, str_visible(line, 0));
}

static void add_container(const struct kube_pod *pod, const struct kube_container *container, struct strv *lines)
{
	const struct kube_exit exits[] = { kube_exit_previous(container), kube_exit_current(container) };
	_cleanup_free_ char *ended = xasprintf("container %s ended with", container->name);
	_cleanup_free_ char *waits = xasprintf("container %s is waiting in", container->name);

	ARRAY_FOR_EACH (exit, exits, ARRAY_SIZE(exits)) {
		_cleanup_free_ char *text = kube_exit_text(*exit);

		if (exit->kind > KUBE_EXIT_NORMAL)
			add_fact(pod, ended, text, exit->message, lines);
	}
	if (container->waiting_reason)
		add_fact(pod, waits, container->waiting_reason, container->waiting_message, lines);
}

static bool is_unhealthy(const struct kube_pod *pod, int64_t now_s)
{
	return !pod->ready || kube_pod_crashing(pod, NULL, now_s);
}

static void add_containers(const struct kube_pod *pod, struct strv *lines)
{
	const struct kube_container *container;

	for (size_t i = 0; (container = kube_pod_container_at(pod, i)); i++)
		add_container(pod, container, lines);
}

static void add_workload(const struct inventory_workload *workload, int64_t now_s, struct strv *lines)
{
	size_t count = 0;

	ARRAY_FOR_EACH (pod, workload->pods, workload->pod_count) {
		if (!pod->details || !is_unhealthy(pod->details, now_s) || ++count > PODS_OF_WORKLOAD_MAX)
			continue;
		add_containers(pod->details, lines);
		ARRAY_FOR_EACH (warning, pod->warnings.items, pod->warnings.count)
			add_fact(pod->details, "event", *warning, NULL, lines);
	}
	if (count > PODS_OF_WORKLOAD_MAX)
		strv_addf(lines, "%s: more unhealthy pods are not listed (%zu)", workload->name,
		          count - PODS_OF_WORKLOAD_MAX);
}

void pod_facts_describe(const struct cluster_state *state, struct strv *lines)
{
	const struct investigation *investigation = &state->diagnostics.investigation;

	ARRAY_FOR_EACH (server, state->servers, state->server_count) {
		if (!server->has_pod || !is_unhealthy(&server->pod, state->taken_at))
			continue;
		add_containers(&server->pod, lines);
		ARRAY_FOR_EACH (event, investigation->events, investigation->event_count)
			if (str_equal(event->server, server->name))
				add_fact(&server->pod, "event", event->reason, event->message, lines);
	}
	ARRAY_FOR_EACH (workload, state->inventory.workloads, state->inventory.count)
		add_workload(workload, state->taken_at, lines);
}
