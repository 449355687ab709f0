/*
 * consul/security/owner_acls.h - ensures that ACLs set up by another tool, such as a Helm chart, still work after a
 * snapshot is restored.
 *
 * A restore replaces all ACLs. If the Helm release was reinstalled after the snapshot was saved, its Secrets and agents
 * use tokens that are not in the snapshot, and the snapshot's auth methods trust a ServiceAccount that no longer
 * exists. The current tokens and auth methods are therefore read before the restore, and written back afterward using a
 * management token from the snapshot. No Kubernetes object changes, and no agent restarts.
 *
 * If the snapshot comes from the same installation, only the user's own token and the tokens of the chart's servers are
 * preserved. The functions block. Source: Consul's api-docs acl.
 */
#ifndef CONSUL_SECURITY_OWNER_ACLS_H
#define CONSUL_SECURITY_OWNER_ACLS_H

#include "consul/security/acl_objects.h"
#include "util/msgpack.h"

/* This struct describes the ACL tokens in a snapshot. */
struct saved_tokens {
	struct strv accessors, secrets;
	cJSON *clients; /* the tokens of the plugin's clients, with their secrets, in the format of Consul's API; may be NULL */
	struct strv management; /* the secrets of up to five non-expiring tokens with the policy global-management */
};

/*
 * Adds one token record to `context`, which is a struct saved_tokens. Use this as the visitor for SNAPSHOT_TOKENS
 * (consul/snapshot/save.h). Sends no requests.
 */
int saved_tokens_collect(void *context, struct msgpack record, struct err *err);
void saved_tokens_release(struct saved_tokens *saved);

/*
 * Sets *ret_secret to a management token from the snapshot that Consul currently accepts, or to NULL if there is none.
 * The string belongs to `saved`.
 */
int saved_tokens_find_working(const struct acl_caller *caller, const struct saved_tokens *saved, const char **ret_secret,
			      struct err *err) __attribute__((warn_unused_result));

/*
 * Creates a management token in Consul that has the same secret as the caller's token. The request is authorized with a
 * management token from the snapshot, which works after an interrupted restore.
 *
 * If no such token works, the function bootstraps the ACLs, but never resets the bootstrap. That works for a Helm
 * release that was installed again on new volumes: `helm uninstall` leaves the token's Secret, and the chart's ACL job
 * does not bootstrap while that Secret exists (consul-k8s, server-acl-init/servers.go).
 */
int saved_tokens_revive(const struct acl_caller *caller, const struct saved_tokens *saved, struct err *err)
	__attribute__((warn_unused_result));

/* This struct holds the ACL objects as they were in Consul before the restore. It contains secrets. */
struct owner_acls {
	bool is_reinstalled;
	/*
	 * The objects to write back after the restore. kept.tokens contains only tokens that are missing from the
	 * snapshot. If the caller's own token is among them, it comes first.
	 */
	struct acl_objects kept;
};

/* Reads the ACL objects that must be preserved, before the restore. As a side effect, sorts saved->accessors. */
int owner_acls_read(const struct acl_caller *caller, struct saved_tokens *saved, struct owner_acls *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Adds notes that describe what the restore will preserve. Sends no requests. */
void owner_acls_describe(const struct owner_acls *acls, const struct saved_tokens *saved, struct strv *notes);

/*
 * Writes the preserved objects back after the restore. Policies and roles that exist in the snapshot keep the
 * snapshot's rules. Fails if the caller's token does not work afterward. Any other object that cannot be written is
 * reported as a warning to progress.
 */
int owner_acls_write(const struct acl_caller *caller, const struct owner_acls *acls, const struct saved_tokens *saved,
		     const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

void owner_acls_release(struct owner_acls *acls);

#endif
