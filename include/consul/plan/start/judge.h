/*
 * consul/plan/start/judge.h - decides whether a pod can start. Pure.
 *
 * This is the only place that turns facts (consul/model/start_facts.h) into blockers (consul/model/start_blocker.h),
 * for `deploy`, `scale`, restarts, new volumes and client agents. A caller chooses the topics, and presents the result.
 * consul/plan/start_guard.h decides which steps a blocker forbids.
 *
 * A fact that was not read is never a blocker. If the decision depends on that fact, its gap is added to the result. A
 * truncated list proves that its items exist, but not that other items are absent.
 *
 * The function does not detect an image that cannot be pulled, or nodes that are full because of other pods.
 */
#ifndef CONSUL_PLAN_START_JUDGE_H
#define CONSUL_PLAN_START_JUDGE_H

#include "consul/model/start_blocker.h"
#include "consul/model/start_facts.h"
#include "consul/model/traffic.h"
#include "kube/objects/scheduling.h"

enum volume_supply_kind {
	SUPPLY_CREATED,         /* The class creates volumes. */
	SUPPLY_FREE,            /* Enough manually created volumes are free. */
	SUPPLY_TOO_FEW,         /* Too few manually created volumes are free. */
	SUPPLY_NO_CLASS,        /* The class does not exist, or there is no default. */
	SUPPLY_UNKNOWN_CLASS,   /* The list of StorageClasses is unread or truncated. */
	SUPPLY_UNKNOWN_VOLUMES, /* Volumes are created manually, and their list is unread or truncated. */
};

/* This struct describes where new PVCs get their volumes from. */
struct volume_supply {
	enum volume_supply_kind kind;
	const cJSON *class; /* The StorageClass object, or NULL if it does not exist. */
	const char *name;   /* The class name, or NULL if none is specified and there is no default. */
	size_t defaults;    /* The number of default classes, if no class is specified. */
	int64_t free_count; /* The number of free, manually created volumes. */
};

/*
 * The members after `blockers` are the figures behind the decision, for a caller that also describes a good result.
 * They borrow from the question and the facts.
 */
struct start_verdict {
	struct start_blockers blockers;
	const char *security_level;    /* START_NAMESPACE: the Pod Security level that forbids the pod, or NULL. */
	struct kube_capacity capacity; /* START_NODES: how many pods the nodes without a conflict can run. */
	cJSON *conflicts;              /* START_HOST_PORTS: see kube_host_port_conflicts. */
	cJSON *policies;               /* START_NETWORK: the NetworkPolicies that will exist when the pod starts. */
	struct traffic_party servers;  /* START_NETWORK: the next pods, under those policies. */
	struct denied_traffic denied;  /* START_NETWORK */
	bool loses_own_policy;         /* START_NETWORK: the command removes the servers' policy from `deploy`. */
	struct volume_supply supply;   /* START_VOLUMES */
};

/* Judges the question's topics, for which the facts must have been read. The caller releases the result. */
struct start_verdict start_judge(const struct start_question *question, const struct start_facts *facts)
	__attribute__((warn_unused_result));

/* Returns the first blocker with this cause, or NULL. */
const struct start_blocker *start_verdict_find(const struct start_verdict *verdict, enum start_blocker_cause cause);

void start_verdict_release(struct start_verdict *verdict);

#define _cleanup_start_verdict_ _cleanup_(start_verdict_release)

#endif
