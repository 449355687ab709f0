/*
 * consul/model/inventory/collect.h - decides which Kubernetes objects belong to an installation, and adds them to the
 * inventory of the state. Pure.
 *
 * A workload in the servers' namespace belongs to the installation unless its labels or addresses assign it to other servers
 * in that namespace. An address that is merely wrong does not exclude it, because that is a fault to report. A workload in
 * another namespace belongs to the installation only if it names these servers, or uses a Secret of `client`.
 */
#ifndef CONSUL_MODEL_COLLECT_H
#define CONSUL_MODEL_COLLECT_H

#include "consul/model/cluster_state.h"

/* The label selector for the workloads of HashiCorp's chart. */
#define COLLECT_CHART_SELECTOR "chart=consul-helm"

struct collector {
	struct cluster_state *state;
	struct strv services;       /* the names of the Services that lead to the servers */
	struct known_sources known; /* the objects that contain the cluster's CA or tokens */
};

/* Uses the Secrets that the inventory has at this moment. */
void collector_init(struct collector *collector, struct cluster_state *state);

/* Sorts the inventory's workloads, which invalidates pointers to them. */
void collector_finish(struct collector *collector);

#define _cleanup_collector_ _cleanup_(collector_finish)

/* Returns whether a pod or a pod template runs a client agent or a part of the chart. If so, sets ret_component. */
bool collect_classify(const cJSON *pod, enum component *ret_component);

/* Records the other Consul servers in the list of the namespace's pods. set is the servers' workload. Call this first. */
void collect_neighbors(const cJSON *pods, const cJSON *set, struct cluster_state *state);

/* Adds the items of a list of DaemonSets or Deployments. Call this before their pods are added. list may be NULL. */
void collect_controllers(struct collector *collector, enum kube_workload kind, const cJSON *list);

/* Adds the items of a list of pods. Applications are added only if inventory.has_holders is set. */
void collect_pods(struct collector *collector, const cJSON *list);

/* Sets inventory.unfinished_job from the list of the namespace's pods. Call this after collect_neighbors. */
void collect_jobs(const struct collector *collector, const cJSON *pods);

/* The objects that the webhooks are compared with. Each is NULL if it is unknown or incomplete. */
struct webhook_input {
	const cJSON *configurations;   /* the list of MutatingWebhookConfigurations */
	const cJSON *deployments;      /* the list of the chart's Deployments */
	const cJSON *services, *pods;  /* the lists of the servers' namespace */
	const cJSON *namespace_object; /* if it is given, blocks_servers is evaluated for the pods of set */
	const cJSON *set;
};

void collect_webhooks(struct cluster_state *state, const struct webhook_input *input);

/*
 * Chooses pods from a list for inventory.inspected: a sample of the agents, further agents that are not ready or not members,
 * and one pod of each controller. May be called again when the members are known.
 */
void collect_inspected(const cJSON *list, bool is_deep, struct cluster_state *state);

#endif
