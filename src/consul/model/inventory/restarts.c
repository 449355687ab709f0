#include "consul/model/inventory/restarts.h"

#include "consul/model/owners/injector.h"
#include "util/format.h"

/*
 * A printed command names at most this many workloads, so that it stays well below the 4,096 characters that a terminal
 * accepts in one line.
 */
#define WORKLOADS_PER_COMMAND 12

/*
 * The advice names at most this many mesh workloads per namespace that the user must recreate manually. If there are
 * more, it shows their number and a command that lists the pods.
 */
#define NAMED_PODS_MAX 4

/* A group holds the selected workloads of one component in one namespace. */
struct group {
	struct command_target target;
	struct strv restartable, others;
	bool is_awaited; /* A later step can depend on the new pods. */
};

static void group_release(struct group *group)
{
	strv_release(&group->restartable);
	strv_release(&group->others);
}

static const char *component_title(enum component component)
{
	static const char *const titles[COMPONENTS] = {
		[COMPONENT_AGENT] = "client agents",      [COMPONENT_INJECTOR] = "connect injector",
		[COMPONENT_SYNC] = "catalog sync",        [COMPONENT_CONTROLLER] = "other controllers",
		[COMPONENT_GATEWAY] = "gateways",         [COMPONENT_MESH] = "mesh pods",
		[COMPONENT_APPLICATION] = "applications",
	};

	return titles[component];
}

static void add_restart_commands(struct restart_step *step, const struct group *group)
{
	for (size_t first = 0; first < group->restartable.count; first += WORKLOADS_PER_COMMAND) {
		_cleanup_strv_ struct strv names = STRV_INIT;
		_cleanup_free_ char *words = NULL;

		for (size_t i = first; i < group->restartable.count && names.count < WORKLOADS_PER_COMMAND; i++)
			strv_add(&names, group->restartable.items[i]);
		words = shell_quote_all(&names);
		strv_take(&step->commands, printed_text(group->target, "kubectl rollout restart%s {namespace}", words));
	}
}

static void add_wait_commands(struct restart_step *step, const struct group *group)
{
	ARRAY_FOR_EACH (name, group->restartable.items, group->restartable.count) {
		_cleanup_free_ char *word = shell_quote(*name);

		strv_take(&step->commands, printed_text(group->target, "kubectl rollout status %s {namespace}", word));
	}
}

static void add_note(struct restart_step *step, const struct group *group)
{
	_cleanup_free_ char *names = NULL;

	if (group->others.count == 0)
		return;
	if (step->component == COMPONENT_MESH && group->others.count > NAMED_PODS_MAX) {
		strv_addf(&step->notes,
		          "recreate %zu workloads in namespace %s manually; to list all mesh pods in that namespace:",
		          group->others.count, group->target.namespace_name);
		strv_take(&step->notes,
		          printed_text(group->target, "kubectl get pods -l %s {namespace}", INJECTOR_MESH_PODS));
		return;
	}
	names = strv_join(&group->others, ", ", " and ");
	strv_addf(&step->notes, "recreate %s in namespace %s yourself", names, group->target.namespace_name);
}

static void flush_group(struct restart_step *step, struct group *group)
{
	add_restart_commands(step, group);
	if (group->is_awaited)
		add_wait_commands(step, group);
	add_note(step, group);
	group_release(group);
}

static bool is_agent_daemon_set(const struct inventory_workload *workload)
{
	return workload->component == COMPONENT_AGENT && str_starts_with(workload->name, "daemonset/");
}

static void add_to_group(struct restart_step *step, struct group *group, const struct inventory_workload *workload,
                         struct command_target target)
{
	if (is_agent_daemon_set(workload)) {
		_cleanup_free_ char *command = printed_command(target, "restart --agents");

		strv_add_once(&step->commands, command);
	} else {
		strv_add(inventory_can_restart(workload) ? &group->restartable : &group->others, workload->name);
	}
}

static char *title_of(enum component component, const struct inventory_workload *only, size_t pods, size_t namespaces)
{
	const char *title = component_title(component);

	if (only)
		return xasprintf("%s (%s)", title, only->name);
	return xasprintf("%s (%zu pod%s in %zu namespace%s)", title, pods, PLURAL(pods), namespaces,
	                 PLURAL(namespaces));
}

static void add_step(struct restart_steps *steps, const struct inventory *inventory, enum component component,
                     restart_test *needs_restart, const void *context, struct command_target target)
{
	struct restart_step step = { .component = component };
	const struct inventory_workload *agents = inventory_first(inventory, COMPONENT_AGENT);
	/* In a CA rotation, the chart's agents restart after the applications (consul/model/inventory/ca_steps.h). */
	const bool precedes_agents = component == COMPONENT_APPLICATION && agents && agents->release;
	struct group group = { .target = target, .is_awaited = component <= COMPONENT_INJECTOR || precedes_agents };
	const struct inventory_workload *last = NULL;
	size_t workloads = 0, pods = 0, namespaces = 0;

	ARRAY_FOR_EACH (workload, inventory->workloads, inventory->count) {
		if (workload->component != component || (workload->pods_known && workload->pod_count == 0) ||
		    !needs_restart(workload, context))
			continue;
		if (!last || !str_equal(last->namespace_name, workload->namespace_name)) {
			flush_group(&step, &group);
			group.target.namespace_name = workload->namespace_name;
			namespaces++;
		}
		add_to_group(&step, &group, workload, target);
		pods += workload->pods_known ? workload->pod_count : (size_t)workload->desired;
		workloads++;
		last = workload;
	}
	if (!last)
		return;
	flush_group(&step, &group);
	step.title = title_of(component, workloads == 1 ? last : NULL, pods, namespaces);
	*ARRAY_PUSH(steps->items, steps->count) = step;
}

struct restart_steps restart_steps_of(const struct inventory *inventory, restart_test *needs_restart,
                                      const void *context, struct command_target target)
{
	struct restart_steps steps = { 0 };

	for (enum component component = 0; component < COMPONENTS; component++)
		add_step(&steps, inventory, component, needs_restart, context, target);
	return steps;
}

struct restart_step *restart_steps_titled(struct restart_steps *steps, const char *title)
{
	if (steps->count == 0 || !str_equal(steps->items[steps->count - 1].title, title))
		ARRAY_PUSH(steps->items, steps->count)->title = xstrdup(title);
	return &steps->items[steps->count - 1];
}

static void add_indented(struct strv *lines, const struct strv *texts)
{
	ARRAY_FOR_EACH (text, texts->items, texts->count) {
		_cleanup_free_ char *shown = str_visible(*text, 0);

		strv_addf(lines, RESTART_COMMAND_INDENT "%s", shown);
	}
}

void restart_step_lines(const struct restart_step *step, struct strv *lines)
{
	add_indented(lines, &step->commands);
	add_indented(lines, &step->notes);
}

void restart_steps_lines(const struct restart_steps *steps, struct strv *lines)
{
	for (size_t i = 0; i < steps->count; i++) {
		_cleanup_free_ char *title = str_visible(steps->items[i].title, 0);

		strv_addf(lines, "%zu. %s:", i + 1, title);
		restart_step_lines(&steps->items[i], lines);
	}
}

void restart_steps_release(struct restart_steps *steps)
{
	ARRAY_FOR_EACH (step, steps->items, steps->count) {
		free(step->title);
		strv_release(&step->commands);
		strv_release(&step->notes);
	}
	free(steps->items);
	*steps = (struct restart_steps){ 0 };
}
