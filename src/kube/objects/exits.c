#include "kube/objects/exits.h"

#include <inttypes.h>

#include "util/buf.h"
#include "util/format.h"

static struct kube_exit classify(struct kube_exit exit)
{
	if (str_equal(exit.reason, "OOMKilled"))
		exit.kind = KUBE_EXIT_OUT_OF_MEMORY;
	else if (exit.reason && str_ends_with(exit.reason, "Unknown"))
		exit.kind = KUBE_EXIT_UNNOTICED;
	else
		exit.kind = exit.code != 0 ? KUBE_EXIT_FAILED : KUBE_EXIT_NORMAL;
	return exit;
}

struct kube_exit kube_exit_previous(const struct kube_container *container)
{
	if (!container->was_terminated)
		return (struct kube_exit){ 0 };
	return classify((struct kube_exit){ .code = container->last_exit_code,
	                                    .at = container->last_finished_at,
	                                    .reason = container->last_reason,
	                                    .message = container->last_message,
	                                    .memory_limit = container->memory_limit });
}

struct kube_exit kube_exit_current(const struct kube_container *container)
{
	if (!container->terminated_reason)
		return (struct kube_exit){ 0 };
	return classify((struct kube_exit){ .code = container->terminated_code,
	                                    .at = container->terminated_at,
	                                    .reason = container->terminated_reason,
	                                    .message = container->terminated_message,
	                                    .memory_limit = container->memory_limit });
}

struct kube_exit kube_exit_last(const struct kube_container *container)
{
	const struct kube_exit current = kube_exit_current(container);

	if (container->was_terminated && (container->ready || current.at == 0))
		return kube_exit_previous(container);
	return current;
}

char *kube_exit_text(struct kube_exit exit)
{
	struct buf text = BUF_TEXT;

	buf_addf(&text, "exit code %" PRId64, exit.code);
	if (!str_is_empty(exit.reason) && !str_equal(exit.reason, "Error"))
		buf_addf(&text, ", %s", exit.reason);
	else if (exit.code == 137)
		buf_adds(&text, ", SIGKILL");
	if (exit.kind == KUBE_EXIT_OUT_OF_MEMORY && exit.memory_limit)
		buf_addf(&text, ", memory limit %s", exit.memory_limit);
	return buf_detach(&text);
}

bool kube_container_ran_out_of_memory(const struct kube_container *container)
{
	return kube_exit_previous(container).kind == KUBE_EXIT_OUT_OF_MEMORY ||
	       kube_exit_current(container).kind == KUBE_EXIT_OUT_OF_MEMORY;
}

int64_t kube_pod_restarts(const struct kube_pod *pod)
{
	const struct kube_container *container;
	int64_t restarts = 0;

	for (size_t i = 0; (container = kube_pod_container_at(pod, i)); i++)
		restarts += container->restarts;
	return restarts;
}

const struct kube_container *kube_pod_crashing(const struct kube_pod *pod, const struct kube_container *except,
                                               int64_t now_s)
{
	const struct kube_container *container, *restarting = NULL;

	for (size_t i = 0; !pod->deleting && (container = kube_pod_container_at(pod, i)); i++) {
		if (container == except || (i >= pod->container_count && !container->always))
			continue;
		if (!container->running && kube_container_has_run(container))
			return container;
		if (kube_container_keeps_restarting(container, now_s))
			restarting = container;
	}
	return restarting;
}

char *kube_container_restarts_text(const struct kube_container *container)
{
	const struct kube_exit last = kube_exit_last(container);
	struct buf text = BUF_TEXT;

	buf_addf(&text, "container %s has restarted %" PRId64 " time%s", container->name, container->restarts,
	         PLURAL(container->restarts));
	if (kube_container_ran_out_of_memory(container))
		buf_addf(&text, "; it was OOMKilled (memory limit: %s)",
		         container->memory_limit ? container->memory_limit : "none");
	else if (last.kind != KUBE_EXIT_NONE)
		buf_addf(&text, "; its last exit code was %" PRId64, last.code);
	return buf_detach(&text);
}
