/* consul/model/paused_change.h - the change of TLS or ACLs that waits until the user has updated the clients. Pure. */
#ifndef CONSUL_MODEL_PAUSED_CHANGE_H
#define CONSUL_MODEL_PAUSED_CHANGE_H

#include "util/json.h"

/* All members are false if no change waits. */
struct paused_change {
	bool exists;
	bool is_reached; /* The run has paused. Otherwise, it was interrupted on the way to its pause. */
	bool enables_tls, disables_tls, denies;
	bool is_rollback;
};

/* Reads the change from the annotations of a StatefulSet, which may be NULL. */
struct paused_change paused_change_of(const cJSON *set);

/* Returns the plugin's arguments that continue the change, such as "deploy --tls". The string is static. */
const char *paused_change_arguments(const struct paused_change *change);

/* Returns what changes: "TLS", "the default ACL policy", or both. The string is static. */
const char *paused_change_subject(const struct paused_change *change);

#endif
