/*
 * consul/model/owners/rotation_steps.h - builds the numbered steps of a rotation that the plugin cannot perform itself,
 * because another tool manages the servers or their Secrets. Pure.
 *
 * Each function adds complete lines to a list. `secrets` is zeroed unless the servers come from HashiCorp's chart.
 */
#ifndef CONSUL_MODEL_ROTATION_STEPS_H
#define CONSUL_MODEL_ROTATION_STEPS_H

#include "consul/model/owners/chart_secrets.h"

void rotation_steps_gossip_key(const struct cluster_state *state, const struct chart_secrets *secrets, struct strv *lines);
void rotation_steps_certificate(const struct cluster_state *state, const struct chart_secrets *secrets, struct strv *lines);

/* The plugin prints no commands for a CA that it cannot replace itself. */
#define ROTATION_CA_ADVICE                                                                                             \
	"replace the CA with the tool that provides it; all servers and clients must trust both CAs before the first " \
	"certificate changes"

#endif
