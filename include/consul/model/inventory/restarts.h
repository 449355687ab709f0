/*
 * consul/model/inventory/restarts.h - turns a set of inventory workloads into ordered steps with the commands that restart
 * them. Pure.
 *
 * There is one step for each component, in the order of enum component, because a component can depend on the ones before it.
 * For example, a new mesh pod gets its CA from the injector. The workloads of a namespace share a command, so that the list
 * stays short for thousands of pods.
 */
#ifndef CONSUL_MODEL_RESTARTS_H
#define CONSUL_MODEL_RESTARTS_H

#include "consul/model/inventory/inventory.h"

struct restart_step {
	enum component component;
	char *title;          /* "mesh pods (12 pods in 3 namespaces)" */
	struct strv commands; /* The commands in order. For agents and the injector, they wait for the new pods. */
	struct strv notes;    /* Instructions for workloads that no command can restart, such as pods without a controller. */
};

struct restart_steps {
	struct restart_step *items;
	size_t count;
};

/* Returns whether the workload has to be restarted. */
typedef bool restart_test(const struct inventory_workload *workload, const void *context);

/*
 * Returns the steps that restart the workloads for which needs_restart returns true. Workloads that are known to have
 * no pods are omitted. target identifies the Consul cluster. The caller releases the result.
 */
struct restart_steps restart_steps_of(const struct inventory *inventory, restart_test *needs_restart, const void *context,
				      struct command_target target) __attribute__((warn_unused_result));

/* Returns the last step if it has this title, and otherwise appends a step with this title. */
struct restart_step *restart_steps_titled(struct restart_steps *steps, const char *title);

/* restart_steps_lines indents commands with this prefix. A line with this prefix must not be wrapped. */
#define RESTART_COMMAND_INDENT "   "

/* Adds the indented commands and notes of one step, without its title. They are safe to print. */
void restart_step_lines(const struct restart_step *step, struct strv *lines);

/* Adds the steps as lines that are safe to print: "1. TITLE:", followed by the indented commands and notes. */
void restart_steps_lines(const struct restart_steps *steps, struct strv *lines);

void restart_steps_release(struct restart_steps *steps);

#define _cleanup_restart_steps_ _cleanup_(restart_steps_release)

#endif
