/* This module keeps old ports usable while the servers' addresses change. */
#ifndef CONSUL_DEPLOY_WANT_CHANGEOVER_H
#define CONSUL_DEPLOY_WANT_CHANGEOVER_H

#include "tasks/deploy/want/wanted.h"

/*
 * Sets wanted->changeover, and stores in wanted->settings the old ports that pods still use. wanted->settings.values
 * must be set already.
 */
void deploy_want_addresses(const struct deploy_existing *existing, struct deploy_wanted *wanted);

#endif
