/*
 * consul/model/tls/encryption.h - which connections of a cluster are encrypted, as its servers report. Pure.
 *
 * Servers that did not report it do not count.
 */
#ifndef CONSUL_MODEL_ENCRYPTION_H
#define CONSUL_MODEL_ENCRYPTION_H

#include <stdbool.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"

/* PARTLY: on some servers, or in one direction. */
enum encrypted { ENCRYPTED_UNKNOWN, ENCRYPTED_NONE, ENCRYPTED_PARTLY, ENCRYPTED_FULLY };

const char *encrypted_name(enum encrypted encrypted); /* "unknown", "none", "partly", "fully" */

struct encryption {
	enum encrypted gossip;
	enum encrypted rpc;    /* fully: TLS between all servers, both ends verified */
	enum encrypted https;  /* the port on which servers are asked; there may be another one without TLS */
	bool has_certificates; /* at least one certificate is known */
	int64_t days_left;     /* of the certificate that expires first; negative: it has expired */
	int64_t warning_days;  /* of that one: see certificate_warning_s */
	const char *whose;     /* that is: "servers", "authority" or "mesh authority" */
};

void encryption_of(const struct cluster_state *state, struct encryption *ret);

/* The RPC of one server. FULLY: it uses TLS, and accepts nothing else. */
enum encrypted encryption_rpc(const struct server *server);

/* Whether deploy made this cluster, and whether it has also given its servers a Secret for TLS. */
bool statefulset_is_ours(const struct kube_statefulset *set);
bool encryption_has_our_certificates(const struct kube_statefulset *set);

/* The name of that Secret, borrowed; NULL: there is none. */
const char *encryption_tls_secret(const struct kube_statefulset *set);

/*
 * One line for people, UTF-8: "encrypted  gossip · RPC, verified · HTTPS; certificates: 364 days left (servers)". New
 * string; NULL when nothing is known.
 */
char *encryption_line(const struct encryption *encryption);

#endif
