/*
 * consul/security/auth_methods.h - tests whether pods can log in to Consul.
 *
 * To verify a login, Consul calls the API server with a reviewer JWT, which is stored in the auth method of type
 * "kubernetes". The JWT in a snapshot might no longer be valid. Source: Consul's agent/consul/authmethod/kubeauth/k8s.go.
 */
#ifndef CONSUL_SECURITY_AUTH_METHODS_H
#define CONSUL_SECURITY_AUTH_METHODS_H

#include "consul/model/tokens/acl_set.h"
#include "consul/security/acl_token.h"

struct auth_methods {
	struct strv failures; /* One message for each auth method that does not work. */
	struct gaps gaps;     /* The auth methods whose test was inconclusive. */
};

/*
 * Logs in through each Kubernetes auth method in `acls` with invalid credentials, which creates no token. Blocks, and
 * fails only when interrupted.
 */
int auth_methods_test(const struct acl_caller *caller, const struct acl_set *acls, const struct progress *progress,
		      struct auth_methods *ret, struct err *err) __attribute__((warn_unused_result));

void auth_methods_release(struct auth_methods *methods);

#endif
