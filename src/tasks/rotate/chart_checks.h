/*
 * chart_checks.h - decides whether the plugin can rotate a secret of servers from HashiCorp's chart.
 *
 * The functions send no requests. They fail with ERR_REFUSED, and put the manual steps, if any, in the hint.
 */
#ifndef CONSUL_ROTATION_CHART_CHECKS_H
#define CONSUL_ROTATION_CHART_CHECKS_H

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/owners/chart_secrets.h"

int chart_check_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Returns true if the plugin cannot issue a certificate, but a server has not loaded the certificate in the Secret yet.
 * chart_check_certificate then passes. has_key is true if the user has passed the CA's key.
 */
bool chart_only_loads(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key);
int chart_check_certificate(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key,
			    struct err *err) __attribute__((warn_unused_result));

int chart_check_ca(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
	__attribute__((warn_unused_result));

/* Refuses to finish a CA rotation while an agent of the chart has not restarted. */
int chart_check_agents(const struct ca_holders *holders, struct err *err) __attribute__((warn_unused_result));

/* Fails with ERR_REFUSED if the cluster is federated. `what` is the shared secret, such as "the key". */
int rotation_check_one_datacenter(const struct cluster_state *state, const char *what, struct err *err)
	__attribute__((warn_unused_result));

#endif
