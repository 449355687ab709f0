/*
 * consul/model/inventory/ca_holders.h - finds the parts of an installation that do not have the servers' CA. Pure.
 *
 * A holder is a workload or object that has a copy of the CA. A copy is outdated if it does not verify the servers'
 * certificate, so renewing the CA with the same key makes no copy outdated. A process is suspected of using an old CA
 * if the CA is known to have a new key, and the process started before its Secret or ConfigMap contained that CA.
 */
#ifndef CONSUL_MODEL_CA_HOLDERS_H
#define CONSUL_MODEL_CA_HOLDERS_H

#include "consul/model/cluster_state.h"

/* The goal selects the CA against which the clients' copies are compared. */
enum ca_goal {
	CA_GOAL_CURRENT, /* the CA of the servers' certificate */
	CA_GOAL_NEXT,    /* The new CA of a paused rotation. Treated as CA_GOAL_FUTURE if that CA was not recorded. */
	CA_GOAL_FUTURE,  /* a CA that no client has yet */
};

/* This struct records in which ways a workload is out of date after a CA change. Several flags can be set. */
struct ca_holder {
	bool has_old_source;  /* The Secret or ConfigMap that provides the workload's CA is outdated. */
	bool has_old_spec;    /* the CA that is copied into the spec of a pod is outdated */
	bool has_old_process; /* A container started before the CA was available, but may have reloaded it since. */
	bool may_be_old;      /* a container started before the CA was issued, but it is unknown whether the key changed */
	bool has_unknown_certificate;                    /* The plugin can neither renew nor find the agent's certificate. */
	const struct agent_certificate *old_certificate; /* an agent's certificate that the CA does not verify, or NULL */
};

/* This struct holds the results of ca_holders_find. It borrows the state. */
struct ca_holders {
	const struct cluster_state *state;
	enum ca_goal goal;
	bool has_new_key;        /* The servers' CA is known to have a different key from the previous CA. */
	int64_t since;           /* The earliest time at which clients could have the CA, or 0 if unknown. */
	struct ca_holder *items; /* one for each workload of the inventory, in the same order */

	/*
	 * The following fields list the Secrets and ConfigMaps with an outdated CA. The servers' own objects are
	 * omitted, because changing the CA updates them.
	 */
	const cJSON **secrets; /* The outdated Secrets that `client` created. */
	size_t secret_count;
	/*
	 * This array represents the remaining outdated Secrets and ConfigMaps, each by the first workload that uses it.
	 */
	const struct inventory_workload **copies;
	size_t copy_count;
};

/*
 * Finds the workloads and objects whose CA is outdated. The state must include the inventory and OBSERVE_DIAGNOSTICS.
 * With CA_GOAL_CURRENT, nothing is reported as outdated if the servers' certificate is unknown.
 */
struct ca_holders ca_holders_find(const struct cluster_state *state, enum ca_goal goal) __attribute__((warn_unused_result));

/* Returns the result for one of the inventory's workloads. */
const struct ca_holder *ca_holder_of(const struct ca_holders *holders, const struct inventory_workload *workload);

/*
 * Returns whether the CA is a literal value in the workload's own pod template. A restart then does not update the CA.
 */
bool ca_holder_has_literal(const struct inventory_workload *workload);

/* Adds the names of the alive client members that are neither known pods nor recorded machines. */
void ca_holders_machines(const struct cluster_state *state, struct strv *names);

void ca_holders_release(struct ca_holders *holders);

#define _cleanup_ca_holders_ _cleanup_(ca_holders_release)

#endif
