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

/* The steps list the clients in the state's inventory. Their commands create files in the current directory. */
void rotation_steps_ca(const struct cluster_state *state, const struct chart_secrets *secrets, struct strv *lines);

#endif
