/*
 * consul/model/owners/producers.h - finds what creates a missing Secret or ConfigMap, and why it has not. Pure.
 *
 * Objects are named as in "secret/consul-ca-cert", and are in the servers' namespace.
 *
 * Sources: the jobs in charts/consul/templates of hashicorp/consul-k8s, and the API references of cert-manager, External
 * Secrets, Sealed Secrets and Vault Secrets Operator.
 */
#ifndef CONSUL_MODEL_PRODUCERS_H
#define CONSUL_MODEL_PRODUCERS_H

#include "consul/model/cluster_state.h"

enum producer_kind {
	PRODUCER_NONE,     /* None was found. With PRODUCER_UNREAD, the search was incomplete. */
	PRODUCER_JOB,      /* A Job of the chart. */
	PRODUCER_MANAGER,  /* The chart's webhook-cert-manager. */
	PRODUCER_RELEASE,  /* The object is in the release's manifest, or is a hook. */
	PRODUCER_OPERATOR, /* A custom resource, such as an ExternalSecret. */
	PRODUCER_PLUGIN,
};

enum producer_state {
	PRODUCER_UNREAD,
	PRODUCER_ABSENT,
	PRODUCER_HELD_BY_RELEASE,   /* The newest revision has failed or is pending. */
	PRODUCER_HELD_BY_PARTITION, /* The chart omits the ACL job during a partitioned update. */
	PRODUCER_HELD,              /* Kubernetes does not run the producer. */
	PRODUCER_RUNNING,
	PRODUCER_FAILED,
	PRODUCER_FINISHED,
};

/* This struct owns its strings. */
struct producer {
	enum producer_kind kind;
	enum producer_state state;
	char *name;   /* Such as "job/consul-tls-init" or "Helm release consul". NULL with PRODUCER_NONE. */
	char *detail; /* More about the state, safe to print, or NULL. */
	bool exists;  /* The Job or Deployment exists. */
	bool is_busy; /* The Job has a running pod. */
};

/* Fills ret_producer, which must be zeroed, for a missing object or for a Job such as "job/consul-tls-init". */
void producer_of_object(const struct cluster_state *state, const char *object, struct producer *ret_producer);
void producer_of_job(const struct cluster_state *state, const char *job, struct producer *ret_producer);

/* Returns a new phrase such as "has failed (BackoffLimitExceeded)". */
char *producer_state_text(const struct producer *producer) __attribute__((warn_unused_result));

void producer_release(struct producer *producer);
#define _cleanup_producer_ __attribute__((cleanup(producer_release)))

/* Adds the object that a message of Kubernetes or of a container reports as not found, if any. text may be NULL. */
void producers_add_named(const char *text, struct strv *objects);

/* Adds the objects for which the workload's pods are waiting. */
void producers_add_awaited(const struct cluster_state *state, const struct inventory_workload *workload,
			   struct strv *objects);

/* Returns whether the servers or their clients miss an object that the plugin does not create. */
bool producers_are_wanted(const struct cluster_state *state);

/*
 * Returns whether the object is a Secret that has been in use, and that its producer might create with a new key. The
 * servers would not accept that key.
 */
bool producers_would_replace_key(const struct cluster_state *state, const char *object);

/* Returns whether producers_would_replace_key is true for any missing object. */
bool producers_have_lost_key(const struct cluster_state *state);

#endif
