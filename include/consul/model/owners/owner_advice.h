/*
 * consul/model/owners/owner_advice.h - builds advice on how to change a cluster that has an owner
 * (consul/model/owners/owner.h), so that the owner does not revert the change. Pure.
 *
 * Each function returns a new string or adds complete lines to a list. A command is always the last part of its line.
 * Unless stated otherwise, call these functions only if the cluster has an owner.
 *
 * Sources: the values.yaml of HashiCorp's chart, and "Upgrade Consul on Kubernetes"; Argo CD, "Automated Sync Policy";
 * Flux, "Helm Releases".
 */
#ifndef CONSUL_MODEL_OWNER_ADVICE_H
#define CONSUL_MODEL_OWNER_ADVICE_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "util/str.h"

/* Returns the change that must finish before the release of HashiCorp's chart is upgraded, or NULL. */
const struct unfinished_change *owner_upgrade_obstacle(const struct cluster_state *state);

/*
 * Returns the `helm upgrade` command that sets values of HashiCorp's chart, such as
 * "server.replicas=3,server.updatePartition=1". Returns NULL if values is NULL, if the chart is not HashiCorp's, if the
 * chart's version is unknown, if owner_takes_helm returns false, or if owner_upgrade_obstacle finds a change. Also
 * returns NULL if owner_revision_blocks is true, or if the upgrade would replace a lost key.
 */
char *owner_advice_command(const struct cluster_state *state, const char *values) __attribute__((warn_unused_result));

/*
 * Returns the `helm upgrade` command that runs the chart's jobs again without changing any value. Returns NULL in the
 * same cases as owner_advice_command, for example if Helm does not manage the StatefulSet.
 */
char *owner_advice_reapply(const struct cluster_state *state) __attribute__((warn_unused_result));

/*
 * Returns the command that repeats the failed revision in state->release with its chart and its values. Returns NULL
 * in the cases of owner_advice_command, except for that failure.
 */
char *owner_advice_repeat(const struct cluster_state *state) __attribute__((warn_unused_result));

/* Returns whether the newest revision is known to have the servers' current image and number. */
bool owner_revision_keeps_servers(const struct cluster_state *state);

/* Returns whether an unfinished revision must be resolved before the release is upgraded with other values. */
bool owner_revision_blocks(const struct cluster_state *state);

/*
 * Returns an instruction such as "set server.replicas=3 in the values of Helm release m". If the chart is not
 * HashiCorp's or `values` is NULL, the instruction uses the argument `field` instead, as in "set replicas: 3 in the
 * source of Argo CD application shop".
 */
char *owner_advice_message(const struct cluster_state *state, const char *values, const char *field)
	__attribute__((warn_unused_result));

/* Returns the result of owner_advice_command or, if that is NULL, the result of owner_advice_message. */
char *owner_advice(const struct cluster_state *state, const char *values, const char *field)
	__attribute__((warn_unused_result));

/*
 * Returns the chart values that set the number of servers to replicas. The values also set server.updatePartition to
 * `running`, so that Kubernetes does not restart the servers with lower ordinals.
 */
char *owner_advice_size_values(const struct owner *owner, int64_t replicas, int64_t running) __attribute__((warn_unused_result));

/*
 * Returns a warning that describes how the tool that manages the servers (the owner) will undo the scaling. `replicas`
 * is the new number of servers. The warning does not apply if that tool already specifies this number.
 */
char *owner_revert_warning(const struct owner *owner, int64_t replicas) __attribute__((warn_unused_result));

/*
 * Returns a warning about the effect of a new server.replicas on the chart's client agents in the state's inventory, or
 * NULL if they are not affected. The chart gives each agent one -retry-join flag for each server.
 */
char *owner_agents_warning(const struct cluster_state *state) __attribute__((warn_unused_result));

/*
 * Adds advice for scaling to `replicas`. The lines name the StatefulSet's owner, explain what will revert the change,
 * and show how to make the change permanent. Adds nothing if the owner already specifies that number of replicas.
 */
void owner_advice_scale(const struct cluster_state *state, int64_t replicas, struct strv *lines);

/*
 * Adds lines that explain how `restart` changes the StatefulSet to roll out an update that rollingUpdate.partition is
 * blocking. This function also works if the StatefulSet has no owner.
 */
void owner_advice_restart(const struct cluster_state *state, struct strv *lines);

/*
 * Adds the steps that the user must still take after `restart` has restored the StatefulSet's update partition. This
 * function may be called without an owner.
 */
void owner_advice_after_restart(const struct cluster_state *state, struct strv *lines);

/*
 * Adds the three steps that upgrade the servers to another image. force is true if `restart` would refuse the image's
 * version without --force.
 */
void owner_advice_upgrade(const struct cluster_state *state, const char *image, bool force, struct strv *lines);

/*
 * Adds the instruction to switch to the release series of HashiCorp's chart that matches the new Consul version. Each
 * minor version of Consul has its own series. Call this function after owner_advice_upgrade if the upgrade changes the
 * minor version.
 */
void owner_advice_chart(const char *image, int64_t major, int64_t minor, struct strv *lines);

/*
 * Returns true if the advice can be a helm command instead of an instruction in words. The owner must be a Helm
 * release, and helm must have equivalents for the user's connection options, such as --kube-context for --context.
 */
bool owner_takes_helm(const struct cluster_state *state);

/*
 * Returns a command that rolls the servers back to image, which may be NULL. The first available command is chosen:
 * - `helm upgrade` with that image, from owner_advice_command
 * - `helm rollback`, if owner_takes_helm returns true
 * - `kubectl consul explain helm`, which only shows instructions
 */
char *owner_advice_back(const struct cluster_state *state, const char *image) __attribute__((warn_unused_result));

/*
 * Returns false if the previous Helm revision has failed, or already had the broken pod template. A rollback to it
 * would not help, and a rollback past it could downgrade Consul, so owner_advice_back then only lists the revisions.
 */
bool owner_knows_way_back(const struct cluster_state *state);

/*
 * Adds a line that explains how to pause Argo CD or Flux. Adds nothing for Helm, which acts only when the user runs it.
 */
void owner_advice_pause(const struct owner *owner, struct strv *lines);

/*
 * Adds a hint to err on how to keep Helm, Argo CD or Flux from changing the StatefulSet while the user runs the command
 * again. Returns -1.
 */
int owner_hint_pause(const struct owner *owner, struct err *err);

/*
 * Reports that someone else has changed a field of the StatefulSet after the running command set it. `field` is a
 * description such as "pod template". The error is ERR_CONFLICT and names the owner, if there is one. Returns -1.
 */
int owner_fail_reverted(const struct owner *owner, const char *set_name, const char *field, struct err *err);

/* Returns the client agents of the servers' release if they advertise their pod IPs, or NULL. Needs no owner. */
const struct inventory_workload *owner_unexposed_agents(const struct cluster_state *state);

/* Adds the next steps of `client machine` that make the chart's servers, and then its agents, advertise node addresses. */
void owner_advice_expose(const struct cluster_state *state, bool are_servers_exposed, struct strv *lines);

#endif
