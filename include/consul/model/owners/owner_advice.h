/*
 * consul/model/owners/owner_advice.h - how to change a cluster that has an owner (consul/model/owners/owner.h), so that the change lasts.
 * Pure.
 *
 * All texts are new strings, or lines of their own; a command comes last in its line. Call these only with an owner.
 *
 * Sources: the values.yaml of HashiCorp's chart, and "Upgrade Consul on Kubernetes"; Argo CD, "Automated Sync Policy"; Flux,
 * "Helm Releases".
 */
#ifndef CONSUL_MODEL_OWNER_ADVICE_H
#define CONSUL_MODEL_OWNER_ADVICE_H

#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "util/str.h"

/*
 * `helm upgrade` with these values of HashiCorp's chart: "server.replicas=3,server.updatePartition=1". NULL: no values, another
 * chart, or Helm is not the owner.
 */
char *owner_advice_command(const struct cluster_state *state, const char *values) __attribute__((warn_unused_result));

/* Returns the `helm upgrade` that changes no value, but runs the chart's jobs again, or NULL. This one needs no owner. */
char *owner_advice_reapply(const struct cluster_state *state) __attribute__((warn_unused_result));

/*
 * "set server.replicas=3 in the values of Helm release m". With another chart, or values NULL, it names field: "set replicas: 3
 * in the source of Argo CD application shop".
 */
char *owner_advice_message(const struct cluster_state *state, const char *values, const char *field)
	__attribute__((warn_unused_result));

/* The command if there is one, else the words. */
char *owner_advice(const struct cluster_state *state, const char *values, const char *field)
	__attribute__((warn_unused_result));

/* The values for this number of servers, without a restart of those that run. */
char *owner_advice_size_values(const struct owner *owner, int64_t replicas, int64_t running) __attribute__((warn_unused_result));

/* What the owner will do to a cluster of this number of servers, which is not its own. */
char *owner_revert_warning(const struct owner *owner, int64_t replicas) __attribute__((warn_unused_result));

/*
 * Returns what a new server.replicas does to the chart's client agents in the state's inventory, or NULL if it does not affect
 * them. The chart gives each agent one -retry-join for each server.
 */
char *owner_agents_warning(const struct cluster_state *state) __attribute__((warn_unused_result));

/* The owner, what will undo a scale to this number, and how to make it last. Nothing if it is the owner's number. */
void owner_advice_scale(const struct cluster_state *state, int64_t replicas, struct strv *lines);

/* What `restart` does to the StatefulSet for an update that is held back. This one needs no owner. */
void owner_advice_restart(const struct cluster_state *state, struct strv *lines);

/* What is left to do when that `restart` has put the partition back. This one needs no owner. */
void owner_advice_after_restart(const struct cluster_state *state, struct strv *lines);

/* The three steps to another image. force: `restart` would refuse its version. */
void owner_advice_upgrade(const struct cluster_state *state, const char *image, bool force, struct strv *lines);

/* The steps after these, if the image has another minor version: each has its own line of HashiCorp's chart. */
void owner_advice_chart(const char *image, int64_t major, int64_t minor, struct strv *lines);

/* The owner is a Helm release that a printed helm command can reach. For other owners, advice is only a text. */
bool owner_takes_helm(const struct cluster_state *state);

/* A command that goes back to this image; NULL: to the previous pod template. */
char *owner_advice_back(const struct cluster_state *state, const char *image) __attribute__((warn_unused_result));

enum owner_secret { OWNER_CERTIFICATES, OWNER_AUTHORITY, OWNER_GOSSIP_KEY };

/* For OWNER_AUTHORITY, the steps name the clients in the state's inventory. */
void owner_advice_rotate(const struct cluster_state *state, enum owner_secret secret, struct strv *lines);

/* How to pause Argo CD or Flux; nothing for Helm, which acts only when the user runs it. */
void owner_advice_pause(const struct owner *owner, struct strv *lines);

/* Adds a hint that says how to keep the owner from interfering with the next run. Returns -1. */
int owner_hint_pause(const struct owner *owner, struct err *err);

/*
 * Sets ERR_CONFLICT for a run that finds a field of the StatefulSet, such as "pod template", changed from what the run has
 * set. The error names the owner, which may be OWNER_NONE. Returns -1.
 */
int owner_fail_reverted(const struct owner *owner, const char *set_name, const char *field, struct err *err);

#endif
