/*
 * consul/model/inventory/collect.h - decides which Kubernetes objects belong to an installation, and adds them to the
 * inventory of the state. Pure.
 *
 * A workload in the servers' namespace belongs to the installation unless its labels or addresses assign it to other
 * servers in that namespace. A wrong address does not exclude a workload, because a wrong address is a fault to report.
 * A workload in another namespace belongs to the installation only if it refers to these servers, or uses a Secret
 * created by `client`. A mesh pod whose spec does not show its servers belongs to the installation if the installation
 * has an injector.
 */
#ifndef CONSUL_MODEL_COLLECT_H
#define CONSUL_MODEL_COLLECT_H

#include "consul/model/cluster_state.h"

/* This label selector matches the workloads of HashiCorp's chart. */
#define COLLECT_CHART_SELECTOR "chart=consul-helm"

struct collector {
	struct cluster_state *state;
	struct strv services;       /* the names of the Services that lead to the servers */
	struct known_sources known; /* the objects that contain the cluster's CA or tokens */
};

/*
 * Initializes the collector. Fill state->inventory.secrets first, because the collector does not recognize client
 * Secrets that are added to that array later.
 */
void collector_init(struct collector *collector, struct cluster_state *state);

/* Sorts the inventory's workloads, which invalidates pointers to them. */
void collector_finish(struct collector *collector);

#define _cleanup_collector_ _cleanup_(collector_finish)

/*
 * Returns whether a pod or a pod template runs a client agent or a part of the chart other than a server. If so, sets
 * ret_component.
 */
bool collect_classify(const cJSON *pod, enum component *ret_component);

/*
 * Records any other Consul servers that run in the namespace. pods is the list of the namespace's pods, and set is the
 * workload of this cluster's servers. Call this function before the other collect functions.
 */
void collect_neighbors(const cJSON *pods, const cJSON *set, struct cluster_state *state);

/* Adds the items of a list of DaemonSets or Deployments. Call this before their pods are added. list may be NULL. */
void collect_controllers(struct collector *collector, enum kube_workload kind, const cJSON *list);

/*
 * Adds the pods in a pod list to the inventory. Application pods outside the service mesh are added only if
 * inventory.has_holders is set, which means that the other namespaces are also searched for clients.
 */
void collect_pods(struct collector *collector, const cJSON *list);

/* Sets inventory.unfinished_job from the list of the namespace's pods. Call this after collect_neighbors. */
void collect_jobs(const struct collector *collector, const cJSON *pods);

/*
 * This struct holds the webhook configurations and the objects against which they are checked. Each field is NULL if
 * the object is unknown or the list is incomplete.
 */
struct webhook_input {
	const cJSON *configurations;   /* the list of MutatingWebhookConfigurations */
	const cJSON *deployments;      /* the list of the chart's Deployments */
	const cJSON *services, *pods;  /* The lists of Services and pods in the servers' namespace. */
	const cJSON *namespace_object; /* The servers' Namespace, needed to compute `blocks_servers`. May be NULL. */
	const cJSON *set;
};

void collect_webhooks(struct cluster_state *state, const struct webhook_input *input);

/*
 * Chooses the pods to inspect in detail from a list, and adds them to inventory.inspected. It chooses a sample of the
 * agents, a few more agents that are not ready or are missing from the member list, and some pods of the injector and
 * of catalog sync. This function may be called again once the member list is known.
 */
void collect_inspected(const cJSON *list, bool is_deep, struct cluster_state *state);

#endif
