/*
 * consul/security/rotate_chart.h - decides whether the plugin can rotate a secret of servers from HashiCorp's chart.
 *
 * The functions send no requests. They fail with ERR_REFUSED, and put the manual steps, if any, in the hint.
 */
#ifndef CONSUL_SECURITY_ROTATE_CHART_H
#define CONSUL_SECURITY_ROTATE_CHART_H

#include "consul/model/inventory/ca_holders.h"
#include "consul/model/owners/chart_secrets.h"

int rotate_chart_check_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
	__attribute__((warn_unused_result));

/*
 * has_key is true if the user has passed the CA's key. If the plugin cannot issue a certificate, but a server has not
 * loaded the certificate in the Secret yet, the check passes and sets *ret_only_loads.
 */
int rotate_chart_check_certificate(const struct cluster_state *state, const struct chart_secrets *secrets, bool has_key,
				   bool *ret_only_loads, struct err *err) __attribute__((warn_unused_result));

int rotate_chart_check_ca(const struct cluster_state *state, const struct chart_secrets *secrets, struct err *err)
	__attribute__((warn_unused_result));

/* Returns the CA that clients need at the stage that a CA rotation has reached. rotate_chart_check_ca must have passed. */
enum ca_goal rotate_chart_goal(const struct cluster_state *state, const struct chart_secrets *secrets);

/* Refuses to finish a CA rotation while an agent of the chart has not restarted. */
int rotate_chart_check_agents(const struct ca_holders *holders, struct err *err) __attribute__((warn_unused_result));

#endif
