/* peer_parts.h - the parts of peer_plan (tasks/clients/peer_plan.h). Pure. */
#ifndef CONSUL_CLIENTS_PEER_PARTS_H
#define CONSUL_CLIENTS_PEER_PARTS_H

#include "tasks/clients/peer_plan.h"

/* Returns a value from the peering's Meta, or NULL. `peering` may be NULL. */
const char *peer_meta(const struct peer_side *side, const struct peering *peering, const char *key);

/* Returns whether the peering's Meta names the context and the namespace of `other`. */
bool peer_points_to(const struct peering *peering, const struct peer_side *other);

/*
 * Sets the peering and the name of both ends. A name is NULL if that side has nothing to remove. Refuses a peering that may
 * belong to a third cluster.
 */
int peer_match(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan, struct err *err)
	__attribute__((warn_unused_result));

/* Sets the accepting side, its addresses and its Service. */
int peer_choose_address(const struct peer_sites *sites, const struct peer_request *request, struct peer_plan *plan,
                        struct err *err) __attribute__((warn_unused_result));

/* Adds a risk for each side whose NetworkPolicies deny the connection to the chosen address. */
void peer_check_policies(const struct peer_sites *sites, struct peer_plan *plan);

#endif
