/* This module applies a request's settings and values, and lists what they change. */
#ifndef CONSUL_DEPLOY_WANT_CHANGES_H
#define CONSUL_DEPLOY_WANT_CHANGES_H

#include "tasks/deploy/want/wanted.h"

/*
 * Sets wanted->definition, and lists the changed settings in wanted->changes. If the values file weakens a setting, the
 * change is also added to wanted->losses.
 */
void deploy_define(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/*
 * Applies the requested values file and Consul configuration to wanted->settings. If the cluster's stored values
 * contain an entry that the new file omits, that entry is reported in wanted->losses.
 */
void deploy_take_values(const struct deploy_existing *existing, struct deploy_wanted *wanted);

#endif
