/*
 * consul/model/claim_age.h - determines whether a PVC or a pod was created after the servers last had contact with a
 * leader. Such a PVC or pod cannot contain the data of a voter. Pure.
 *
 * If there is any doubt, the PVC or pod is treated as older than that contact, because wrongly treating it as newer
 * could cause its data to be deleted.
 */
#ifndef CONSUL_CLAIM_AGE_H
#define CONSUL_CLAIM_AGE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"

#define CLAIM_AGE_UNKNOWN ((int64_t)-1)

/*
 * Returns the latest time at which a running server with data had contact with a leader. The time is in seconds, on the
 * same clock as state->taken_at. For a server that has had no contact since it started, its start time is used.
 *
 * Returns CLAIM_AGE_UNKNOWN if no running server reports data, or if the time is unknown for any server with data. Also
 * returns CLAIM_AGE_UNKNOWN if a pod, container or PVC has a timestamp well after state->taken_at, because that clock
 * must then be wrong.
 */
int64_t claim_age_heard_at(const struct cluster_state *state);

/* Returns true if created_at is later than heard_at by more than the clock skew that is allowed between machines. */
bool claim_age_is_newer(int64_t created_at, int64_t heard_at);

#endif
