/* This module generates the contents of a cluster's new Secrets. */
#ifndef CONSUL_DEPLOY_WANT_SECRETS_H
#define CONSUL_DEPLOY_WANT_SECRETS_H

#include "tasks/deploy/want/wanted.h"

/*
 * Generates the keys, certificates and tokens that `settings` requires and that do not exist yet. Stores them in ret,
 * and points settings->secrets to them. Fails with ERR_FORBIDDEN if the cluster is about to start using a TLS or ACL
 * Secret that the user is not allowed to read. That Secret may already exist, and its contents must not be overwritten.
 */
int deploy_make_secrets(const struct deploy_request *request, const struct deploy_existing *existing,
			struct manifest_settings *settings, struct deploy_secrets *ret, struct err *err)
	__attribute__((warn_unused_result));

void deploy_secrets_release(struct deploy_secrets *secrets);

#endif
