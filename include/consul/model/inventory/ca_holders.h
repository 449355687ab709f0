/*
 * consul/model/inventory/ca_holders.h - finds the parts of an installation that do not have the servers' CA. Pure.
 *
 * A copy of the CA is outdated if it does not verify the servers' certificate, so a renewal with the same key outdates
 * nothing. A process is suspected if it started before its source had a CA whose key is known to be new.
 */
#ifndef CONSUL_MODEL_CA_HOLDERS_H
#define CONSUL_MODEL_CA_HOLDERS_H

#include "consul/model/cluster_state.h"

/* The CA that the holders need. */
enum ca_goal {
	CA_GOAL_CURRENT, /* the CA of the servers' certificate */
	CA_GOAL_NEXT,    /* the new CA of a paused rotation; the same as CA_GOAL_FUTURE if that CA was not recorded */
	CA_GOAL_FUTURE,  /* a CA that no client has yet */
};

/* The ways in which a workload is out of date after a CA change. Several flags can be set. */
struct ca_holder {
	bool has_old_source;  /* the Secret or ConfigMap from which it gets the CA is outdated */
	bool has_old_spec;    /* the CA that is copied into the spec of a pod is outdated */
	bool has_old_process; /* a container started before the CA was available; it may have reloaded the CA since */
	bool may_be_old;      /* a container started before the CA was issued, but it is unknown whether the key changed */
	bool has_unknown_certificate;                    /* an agent whose certificate the plugin neither renews nor finds */
	const struct agent_certificate *old_certificate; /* an agent's certificate that the CA does not verify, or NULL */
};

/* Borrows the state. */
struct ca_holders {
	const struct cluster_state *state;
	enum ca_goal goal;
	bool has_new_key;        /* the servers' CA is known to have replaced a CA with another key */
	int64_t since;           /* clients could not have the CA before this time; 0 if that is unknown */
	struct ca_holder *items; /* one for each workload of the inventory, in the same order */

	/* Outdated objects. The servers' own objects are omitted, because a change of the CA updates those objects. */
	const cJSON **secrets; /* the Secrets of `client` */
	size_t secret_count;
	const struct inventory_workload **copies; /* for each other object, the first workload that uses it */
	size_t copy_count;
};

/* The state needs OBSERVE_DIAGNOSTICS and the inventory. Nothing is outdated if the servers' certificate is unknown. */
struct ca_holders ca_holders_find(const struct cluster_state *state, enum ca_goal goal) __attribute__((warn_unused_result));

/* Returns the result for one of the inventory's workloads. */
const struct ca_holder *ca_holder_of(const struct ca_holders *holders, const struct inventory_workload *workload);

/* Returns whether the CA is a literal value in the workload's own template, so that a restart does not replace it. */
bool ca_holder_has_literal(const struct inventory_workload *workload);

/* Adds the names of the alive client members that are neither known pods nor recorded machines. */
void ca_holders_machines(const struct cluster_state *state, struct strv *names);

void ca_holders_release(struct ca_holders *holders);

#define _cleanup_ca_holders_ _cleanup_(ca_holders_release)

#endif
