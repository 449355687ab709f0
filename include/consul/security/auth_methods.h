/*
 * consul/security/auth_methods.h - keeps the logins of pods working through a restore.
 *
 * An auth method of type "kubernetes" contains the JWT with which Consul asks the API server to review a login. The JWT in a
 * snapshot can be invalid by now, so the current address, CA and JWT are kept. A method that the snapshot lacks is kept
 * only if pods use it. The same applies to a role, with its policies and binding rules.
 *
 * The functions block, and need a management token. Source: Consul's agent/consul/authmethod/kubeauth/k8s.go.
 */
#ifndef CONSUL_SECURITY_AUTH_METHODS_H
#define CONSUL_SECURITY_AUTH_METHODS_H

#include "consul/model/inventory/login_tokens.h"
#include "consul/security/acl_objects.h"

struct auth_methods {
	struct strv names;          /* of all methods that are tested after the restore */
	cJSON *configs;             /* by name: the current Config of the methods whose Config differs in the snapshot; secret */
	struct acl_objects missing; /* the objects that logins need, and that the snapshot lacks */

	/* After the restore; a sentence for each method or object. */
	struct strv failures, unchecked;
};

/* What the snapshot has, and who logs in. Borrowed. */
struct auth_methods_request {
	const cJSON *saved_methods; /* the Config of each method, by name; may be NULL */
	const struct strv *saved_roles;
	const struct login_tokens *logins; /* the current ones */
	const struct inventory *inventory;
};

/* Before the restore. The caller releases ret_methods, also after a failure. */
int auth_methods_read(const struct acl_caller *caller, const struct auth_methods_request *request,
		      struct auth_methods *ret_methods, struct err *err) __attribute__((warn_unused_result));

/* Adds sentences for the plan. Pure. */
void auth_methods_describe(const struct auth_methods *methods, struct strv *notes);

/*
 * After the restore, writes what is kept, and tests each method with a login that must be rejected, so that no token is created.
 * If only the snapshot's settings of a method pass the test, they are used. Fails only when it is interrupted, or if the Lease is
 * lost.
 */
int auth_methods_repair(const struct acl_caller *caller, struct auth_methods *methods, const struct progress *progress,
			struct err *err) __attribute__((warn_unused_result));

void auth_methods_release(struct auth_methods *methods);

#endif
