/*
 * entry_point.h - compares what the official image's entry point needs with a pod's spec. Pure.
 *
 * Source: .release/docker/docker-entrypoint.sh in hashicorp/consul. The script writes CONSUL_LOCAL_CONFIG to a file. Unless
 * CONSUL_DISABLE_PERM_MGMT is set, it then changes the owner of its two directories, and switches to the user consul.
 */
#ifndef CONSUL_HEALTH_ENTRY_POINT_H
#define CONSUL_HEALTH_ENTRY_POINT_H

#include "consul/health/evidence/pod_spec.h"
#include "consul/model/settings/agent_command.h"

/* Returns whether the entry point runs, and tries to change file owners and to switch users. */
bool entry_point_manages_permissions(const struct kube_container *container, const struct agent_command *command);

/* If the spec denies the entry point something that it needs, sets the lookup's cause and fix, and returns true. */
bool entry_point_find_obstacle(const struct kube_pod *pod, const struct kube_container *container,
			       struct spec_lookup *lookup);

/* Sets the cause and the fix for a step that SPEC_SKIP_PERMISSIONS skips. `step` completes "the entry point cannot". */
void entry_point_blame_permissions(const char *step, struct spec_lookup *lookup);

#endif
