/*
 * consul/model/start_facts.h - the question whether a pod can start, and the facts that answer it. Plain data.
 *
 *     struct start_question ──> start_facts_read ──> struct start_facts ──> start_judge ──> blockers
 *                               observe/start/read.h                        plan/start/judge.h
 *
 * consul/run/start_check.h asks the question for the servers and for client agents. The preflight of `deploy` asks it
 * for each object that creates pods or PVCs.
 */
#ifndef CONSUL_MODEL_START_FACTS_H
#define CONSUL_MODEL_START_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "consul/model/gaps.h"
#include "consul/model/volume_spec.h"
#include "kube/objects/dry_run_pod.h"
#include "kube/objects/template.h"

/* ---------------------------------------------------------------------------------------------- the question */

/* The caller chooses the topics. They determine which facts are read, and which are judged. */
enum start_topic {
	START_REFERENCES = 1 << 0,     /* The Secrets, ConfigMaps and ServiceAccount that the pod uses. */
	START_TLS = 1 << 1,            /* The servers' TLS files. Needs `state`. */
	START_QUOTAS = 1 << 2,         /* How many servers the ResourceQuotas allow. Needs `state`. */
	START_ADMISSION = 1 << 3,      /* The server-side dry run of test_pod. */
	START_NAMESPACE = 1 << 4,      /* With START_ADMISSION or START_NETWORK: the labels of the namespace. */
	START_NODES = 1 << 5,
	START_HOST_PORTS = 1 << 6,     /* With START_NODES: the host ports that the pods of all namespaces use. */
	START_NETWORK = 1 << 7,        /* The NetworkPolicies, for the connections between servers. */
	START_VOLUMES = 1 << 8,        /* The volumes for new PVCs. */
};

enum start_change {
	START_SAME_TEMPLATE, /* The pods use the workload's live template. */
	START_NEW_TEMPLATE,  /* The command applies the template to an existing workload. */
	START_NEW_WORKLOAD,  /* The command creates the workload. */
};

/* With this number of replicas, each limit is a blocker, whose `room` the planner compares with its goal. */
#define START_ANY_REPLICAS INT64_MAX

struct start_claims {
	struct volume_spec spec;
	int64_t count;
	const struct strv *replaced; /* The PVCs in `state` that are deleted for the new PVCs, or NULL. */
};

/* All pointers are borrowed. Members that no chosen topic needs may be zero. */
struct start_question {
	unsigned topics;              /* A bit mask of enum start_topic. */
	struct command_target target; /* The pods' namespace, and the cluster to which the commands in hints refer. */
	enum start_change change;
	const char *kind;      /* The kind of the workload, such as "StatefulSet". */
	const cJSON *workload;
	const cJSON *template; /* The template of the next pods. */
	const cJSON *test_pod; /* A pod with that template: see kube_template_pod. */
	bool is_partial;       /* The template comes from a file that has only some of the workload's fields. */
	int64_t replicas;      /* How many pods must find a node. */
	struct start_claims claims;
	const struct cluster_state *state; /* The observed servers that the pods replace or join, or NULL. */

	/* The following members describe what the command writes before the pods start. They may be NULL. */
	const struct strv *provided;   /* The objects that it creates or updates, such as "secret/consul-tls". */
	const cJSON *applied_policies; /* An array of the NetworkPolicies that it creates or updates. */
	const cJSON *removed_policies; /* An array of the NetworkPolicies that it deletes. */
};

/* Returns whether the command creates or updates this object. `kind` is in lowercase, such as "secret". */
bool start_question_provides(const struct start_question *question, const char *kind, const char *name);

/* ------------------------------------------------------------------------------------------------- the facts */

enum start_fact_state {
	START_FACT_NOT_REQUESTED,
	START_FACT_READ,
	START_FACT_ABSENT,    /* The object does not exist, or the API server does not have this kind of object. */
	START_FACT_TRUNCATED, /* Only the first items of a list were read. The fact has a gap. */
	START_FACT_UNREAD,    /* The fact has a gap. */
};

struct start_fact {
	enum start_fact_state state;
	const cJSON *json;   /* The object, or the items of a list. NULL unless the fact is read or truncated. */
	const char *request; /* A static string such as "list nodes", which is the subject of the fact's gap. */
};

/* This is an object that the pod refers to. */
struct start_reference {
	const struct kube_need *need;
	struct start_fact object;
};

/* This is the PersistentVolume that is bound to a PVC of the servers. */
struct start_bound_volume {
	const char *claim;
	struct start_fact volume;
};

struct start_admission {
	struct start_fact pod; /* The test pod after admission control has modified it. Absent if it was rejected. */
	enum kube_admission result;
	const char *message; /* The request's error. Like `reason`, it is set unless the pod was admitted. */
	const char *reason;  /* The part of the message that says why. */
	bool is_invalid;     /* The pod was rejected with status 422. */
};

/* All zeros means that nothing was requested. The JSON is borrowed from the batch that has read it. */
struct start_facts {
	struct start_fact pods; /* The servers' pods. */
	struct start_fact all_pods;
	struct start_fact quotas;
	struct start_fact nodes;
	struct start_fact policies;
	struct start_fact classes;
	struct start_fact volumes;
	struct start_fact namespace_object;
	struct start_fact version;       /* Requested only if several StorageClasses are marked as the default. */
	struct start_fact delete_review; /* The access review for deleting pods. */
	struct start_admission admission;
	struct kube_needs needs;         /* Owns what `references` points to. */
	struct start_reference *references;
	size_t reference_count;
	struct start_bound_volume *bound_volumes;
	size_t bound_volume_count;
	struct err tls_problem; /* Why a server with these TLS files would not become a voter. */
	struct gaps gaps;
};

/* Returns why the fact is unread or truncated, or NULL if it is neither. */
const struct gap *start_facts_gap(const struct start_facts *facts, const struct start_fact *fact);

void start_facts_release(struct start_facts *facts);

#define _cleanup_start_facts_ _cleanup_(start_facts_release)

#endif
