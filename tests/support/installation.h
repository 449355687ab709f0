/*
 * installation.h - adds client agents, the workloads of HashiCorp's chart, its webhook and mesh pods to a scripted cluster.
 * This is a stand-in: the labels and variables are those of consul-k8s 1.0.9, but nothing runs.
 */
#ifndef SUPPORT_INSTALLATION_H
#define SUPPORT_INSTALLATION_H

#include "cluster.h"

#define INSTALLATION_WEBHOOK "mesh-consul-connect-injector.consul.hashicorp.com"

/* With the component "client", it is a DaemonSet of agents, and otherwise a Deployment. Pod N is named NAME-N. */
struct scripted_workload {
	const char *name; /* NULL ends a list */
	const char *component;
	const char *namespace_name; /* NULL: the servers' */
	const char *address;        /* of the servers; NULL: consul.consul.svc */
	int desired;
	int missing;         /* pods that were not created */
	int unready;         /* the first pods */
	const char *pending; /* the unready pods are not scheduled, for this reason */
	bool crashes;        /* the containers of the unready pods end at each start */
	bool is_outside;     /* its agents are not members */
	const char *log;     /* a line that each pod has logged every ten seconds of the last minute */
	int64_t age_s;       /* 0: two days, which is older than the servers */
};

struct installation_script {
	const struct scripted_workload *workloads;
	const char *failure_policy; /* of the webhook; NULL: there is none */
	const char *ca_bundle;      /* of the webhook; NULL: it has none */
	const char *events;         /* a JSON array, whose events get the current time; NULL: none */
	const char *members;        /* a JSON array of further members; NULL: none */
	const char *pod;            /* the JSON of a further pod in the servers' namespace; NULL: none */
	size_t mesh_pods;           /* two for each Deployment, in 50 other namespaces */
	bool mesh_pods_wait;        /* for their init container */

	/* internal */
	struct cluster *cluster;
	struct apiserver_route routes[12];
};

/* The script must outlive the cluster, and may be changed between two runs of the program. */
void installation_add(struct cluster *cluster, struct installation_script *script);

#endif
