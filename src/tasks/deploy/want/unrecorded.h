/* This module handles data whose cluster has left no record of its settings. */
#ifndef CONSUL_DEPLOY_WANT_UNRECORDED_H
#define CONSUL_DEPLOY_WANT_UNRECORDED_H

#include "tasks/deploy/want/wanted.h"

/*
 * Handles a deploy that might reuse the data of an earlier cluster whose record ConfigMap is missing. Infers settings
 * that wanted->request omits from the remaining Secrets and PVCs. Adds the earlier settings that might be lost to
 * wanted->losses.
 */
int deploy_complete_request(const struct deploy_existing *existing, struct deploy_wanted *wanted, struct err *err)
	__attribute__((warn_unused_result));

#endif
