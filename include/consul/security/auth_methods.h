/*
 * consul/security/auth_methods.h - ensures that pods can still log in to Consul after a snapshot is restored.
 *
 * To verify a login, Consul calls the API server with a reviewer JWT, which is stored in the auth method of type
 * "kubernetes". The JWT in a snapshot might no longer be valid. This module therefore preserves each method's current
 * API server address, CA and JWT across the restore.
 *
 * If an auth method or a role is missing from the snapshot, it is preserved only if pods use it. A role is preserved
 * together with its policies and binding rules.
 *
 * The functions block, and need a management token. Source: Consul's agent/consul/authmethod/kubeauth/k8s.go.
 */
#ifndef CONSUL_SECURITY_AUTH_METHODS_H
#define CONSUL_SECURITY_AUTH_METHODS_H

#include "consul/model/inventory/login_tokens.h"
#include "consul/security/acl_objects.h"

struct auth_methods {
	struct strv names;          /* the names of all methods that are tested after the restore */
	/*
	 * This object maps the name of each method that differs in the snapshot to the method's current Config. It
	 * contains secrets.
	 */
	cJSON *configs;
	struct acl_objects missing; /* the objects that logins need, but that are missing from the snapshot */

	/*
	 * These lists are filled after the restore. `failures` has a message for each auth method or object that does
	 * not work or could not be written. `unchecked` has a message for each auth method whose test was inconclusive.
	 */
	struct strv failures, unchecked;
};

/* This struct describes the snapshot's contents, and the workloads that log in. All pointers are borrowed. */
struct auth_methods_request {
	const cJSON *saved_methods; /* the Config of each method in the snapshot, by name; may be NULL */
	const struct strv *saved_roles;
	const struct login_tokens *logins; /* the login tokens that currently exist */
	const struct inventory *inventory;
};

/*
 * Reads the auth methods and related objects that must be preserved. Call this before the restore. The caller releases
 * ret_methods, even after a failure.
 */
int auth_methods_read(const struct acl_caller *caller, const struct auth_methods_request *request,
		      struct auth_methods *ret_methods, struct err *err) __attribute__((warn_unused_result));

/* Adds notes that describe what the restore will preserve. Sends no requests. */
void auth_methods_describe(const struct auth_methods *methods, struct strv *notes);

/*
 * Writes the preserved objects back after the restore. Then tests each auth method by logging in with invalid
 * credentials, which creates no token. If a method fails the test with its settings from before the restore, but passes
 * with the settings from the snapshot, the snapshot's settings are used. Fails only if it is interrupted or the Lease
 * is lost.
 */
int auth_methods_repair(const struct acl_caller *caller, struct auth_methods *methods, const struct progress *progress,
			struct err *err) __attribute__((warn_unused_result));

void auth_methods_release(struct auth_methods *methods);

#endif
