/* This module decides which certificates a deploy renews, and checks existing certificates. */
#ifndef CONSUL_DEPLOY_WANT_CERTIFICATES_H
#define CONSUL_DEPLOY_WANT_CERTIFICATES_H

#include "tasks/deploy/want/wanted.h"

/* Sets wanted->renewal, and the settings and warnings that depend on an external issuer. */
void deploy_want_certificates(const struct deploy_existing *existing, struct deploy_wanted *wanted);

/*
 * Checks that the servers would be able to use a TLS Secret that already exists. This check is for a Secret that no
 * running server uses yet.
 */
int deploy_check_certificate(const struct deploy_request *request, const struct deploy_existing *existing,
			     const struct manifest_settings *settings, struct err *err) __attribute__((warn_unused_result));

/* Checks that servers with the new TLS Secret and the running servers trust each other's CA. */
int deploy_check_trust(const struct deploy_existing *existing, const struct manifest_settings *settings, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Checks that the servers trust the CA that the user has passed for signing the client agents' certificate. Use this
 * function if another tool issues the servers' own certificate.
 */
int deploy_check_agents_authority(const struct deploy_request *request, const struct deploy_existing *existing,
				  struct err *err) __attribute__((warn_unused_result));

#endif
