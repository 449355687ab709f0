/*
 * consul/security/acl_objects.h - copies of ACL objects that are read before a restore, and written again after it.
 *
 * The functions block, and need a management token. Source: Consul's api-docs acl.
 */
#ifndef CONSUL_SECURITY_ACL_OBJECTS_H
#define CONSUL_SECURITY_ACL_OBJECTS_H

#include "consul/security/acl_token.h"

#define ACL_MANAGEMENT_POLICY "00000000-0000-0000-0000-000000000001"

/* The objects have the form in which Consul returns them. Secret. */
struct acl_objects {
	cJSON *tokens, *methods, *rules; /* arrays; rules are the binding rules of auth methods */
	cJSON *policies, *roles;         /* by name */
};

void acl_objects_init(struct acl_objects *objects);
void acl_objects_release(struct acl_objects *objects);

/* Reads one object. kind is "token" or "auth-method". The caller frees the result with json_free_secret. */
int acl_object_read(const struct acl_caller *caller, const char *kind, const char *name, cJSON **ret_json,
		    struct err *err) __attribute__((warn_unused_result));

/* Adds the policies of a token or a role. holder may be NULL. */
int acl_objects_add_policies(const struct acl_caller *caller, const cJSON *holder, struct acl_objects *objects,
			     struct err *err) __attribute__((warn_unused_result));

/* Creates or replaces an auth method. */
int acl_method_write(const struct acl_caller *caller, const cJSON *method, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Writes all objects. Policies and roles that exist keep their rules. Adds a sentence to failures for each object that Consul
 * rejects, and fails only for other errors.
 */
int acl_objects_write(const struct acl_caller *caller, const struct acl_objects *objects, struct strv *failures,
		      struct err *err) __attribute__((warn_unused_result));

#endif
