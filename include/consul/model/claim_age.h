/*
 * consul/model/claim_age.h - whether a claim, or a pod, was created after the last contact with a leader: then it has no data
 * of a voter. Pure.
 *
 * If that is not certain, the answer is no: otherwise the data could be deleted.
 */
#ifndef CONSUL_CLAIM_AGE_H
#define CONSUL_CLAIM_AGE_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"

#define CLAIM_AGE_UNKNOWN ((int64_t)-1)

/*
 * The last time (seconds, by the state's clock) at which a running server with data had contact with a leader; of a server
 * that has had none since its start, the time of that start. UNKNOWN: no server with data runs or reports it, or an object is
 * newer than the state, so that the clock is wrong.
 */
int64_t claim_age_heard_at(const struct cluster_state *state);

/* Created after that, by more than the clocks of machines differ. */
bool claim_age_is_newer(int64_t created_at, int64_t heard_at);

#endif
