/*
 * consul/security/owner_acls.h - keeps ACLs that another tool has set up, such as a chart, usable through a restore.
 *
 * A restore replaces all ACLs. If the release was installed again since the snapshot, its Secrets and agents have tokens that
 * the file lacks, and the file's auth methods trust a lost ServiceAccount. So these are read before the restore, and written
 * again after it, with a management token of the file. No object of Kubernetes changes, and no agent restarts.
 *
 * With a snapshot of the same installation, only the user's own token and those of the chart's servers are kept.
 * Functions block. Source: Consul's api-docs acl.
 */
#ifndef CONSUL_SECURITY_OWNER_ACLS_H
#define CONSUL_SECURITY_OWNER_ACLS_H

#include "consul/security/acl_objects.h"
#include "util/msgpack.h"

/* The tokens of a snapshot. */
struct saved_tokens {
	struct strv accessors;
	struct strv management; /* secrets of some that have the policy global-management, and do not expire */
};

/* A visitor for SNAPSHOT_TOKENS (consul/snapshot/save.h), whose context is a struct saved_tokens. Pure. */
int saved_tokens_collect(void *context, struct msgpack record, struct err *err);
void saved_tokens_release(struct saved_tokens *saved);

/* *ret_secret: a management token of the file that Consul knows now, borrowed; NULL: none. */
int saved_tokens_find_working(const struct acl_caller *caller, const struct saved_tokens *saved, const char **ret_secret,
			      struct err *err) __attribute__((warn_unused_result));

/* For a cluster that an earlier restore has locked: makes the caller's token a management token, with one of the file. */
int saved_tokens_revive(const struct acl_caller *caller, const struct saved_tokens *saved, struct err *err)
	__attribute__((warn_unused_result));

/* As Consul has them before the restore. Secret. */
struct owner_acls {
	bool is_reinstalled;
	struct acl_objects kept; /* the tokens are those that the file lacks, and the caller's own is the first */
};

/* Sorts saved. */
int owner_acls_read(const struct acl_caller *caller, struct saved_tokens *saved, struct owner_acls *ret, struct err *err)
	__attribute__((warn_unused_result));

/* Adds sentences for the plan. Pure. */
void owner_acls_describe(const struct owner_acls *acls, const struct saved_tokens *saved, struct strv *notes);

/*
 * After the restore. Policies and roles that the file has keep the file's rules. Fails if the caller's token does not work
 * afterwards; each other object that cannot be written is a warning to progress.
 */
int owner_acls_write(const struct acl_caller *caller, const struct owner_acls *acls, const struct saved_tokens *saved,
		     const struct progress *progress, struct err *err) __attribute__((warn_unused_result));

void owner_acls_release(struct owner_acls *acls);

#endif
