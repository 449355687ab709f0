/* consul/model/modes.h - the TLS and ACL modes of the servers that `deploy` creates. Pure. */
#ifndef CONSUL_MODEL_MODES_H
#define CONSUL_MODEL_MODES_H

#include "util/json.h"

/*
 * These are the TLS modes. Servers can communicate only if their modes are equal or adjacent (observed on 1.8.7). TLS
 * is therefore enabled and disabled one mode at a time, and one server at a time:
 *   accepted  Servers have certificates, and accept plain and encrypted connections. Outgoing connections are plain.
 *   spoken    Outgoing RPC connections are encrypted and verified. Servers still accept plain connections.
 *   on        Servers reject RPC without a certificate from the CA. Plain HTTP listens only on the loopback address.
 */
enum manifest_tls { MANIFEST_TLS_OFF, MANIFEST_TLS_ACCEPTED, MANIFEST_TLS_SPOKEN, MANIFEST_TLS_ON };

/*
 * These are the ACL modes. In the mode "deny", servers reject requests that no rule allows. In the mode "allow",
 * servers check tokens, but allow requests without a token. When ACLs are enabled in a running cluster, the cluster
 * first uses "allow", because servers and clients must have tokens before the switch to "deny".
 *
 * If a follower has ACLs enabled and the leader does not, the follower cannot resolve any token, not even the anonymous
 * token, until a server with ACLs becomes the leader. The follower responds to requests about itself with "ACL not
 * found", and forwards all other requests to the leader (observed on 1.14.11).
 */
enum manifest_acls { MANIFEST_ACLS_OFF, MANIFEST_ACLS_DENY, MANIFEST_ACLS_ALLOW };

const char *manifest_tls_name(enum manifest_tls tls); /* "off", "accepted", "spoken", "on" */
/* Returns the TLS mode with this name. If the name is unknown, returns the argument `otherwise`. */
enum manifest_tls manifest_tls_named(const char *name, enum manifest_tls otherwise);

/* Returns whether servers have this mode only while TLS is being enabled or disabled. */
static inline bool manifest_tls_is_changing(enum manifest_tls tls)
{
	return tls == MANIFEST_TLS_ACCEPTED || tls == MANIFEST_TLS_SPOKEN;
}

/* Returns the next mode in the transition from `live` to `wanted`. */
enum manifest_tls manifest_next_tls(enum manifest_tls live, enum manifest_tls wanted);

/* These functions return the mode that a Consul configuration specifies. If config is NULL, the feature is off. */
enum manifest_tls manifest_tls_of(const cJSON *config);
enum manifest_acls manifest_acls_of(const cJSON *config);

#endif
