/*
 * consul/model/tokens/acl_merge.h - decides which ACLs a cluster has after a restore that brings back the snapshot's
 * ACLs. Pure.
 *
 * The result has the snapshot's objects, without the tokens that the record lists as revoked or retired. It also has the
 * current tokens that this installation needs:
 *   - the tokens in its Secrets, the caller's token, and each client's current token in the record
 *   - if they are newer than the snapshot, the other tokens of the plugin and of the chart's servers, and the logins
 *   - all tokens, if the cluster shares none with the snapshot, because they were then made for these servers
 * Keeping a current token never widens access, so these rules may keep too much.
 *
 * If the snapshot has such a token too, its version is used, unless the plugin has granted or withdrawn a permission
 * since then. A kept token brings the policies, roles and auth methods that the snapshot does not have. Names are unique
 * in Consul, so if the snapshot has such a name with another ID, the token is linked to that ID instead. Auth methods of
 * the type "kubernetes" keep their current version, because their reviewer JWT belongs to this Kubernetes cluster. Such
 * a method is removed only if it is older than the snapshot and missing from it, because another restore has brought it.
 */
#ifndef CONSUL_MODEL_TOKENS_ACL_MERGE_H
#define CONSUL_MODEL_TOKENS_ACL_MERGE_H

#include "consul/model/tokens/acl_set.h"
#include "consul/model/tokens/record.h"

/* All pointers are borrowed, and the sets are sorted. */
struct acl_merge_request {
	const struct acl_set *saved, *current;
	int64_t saved_at;
	const struct token_record *record; /* Only its entries and options are used. */
	const struct strv *held;           /* The secrets of the tokens in this installation's Secrets, sorted. */
	const char *own;                   /* The secret of the caller's token, or NULL. */
	int64_t saved_index;               /* The snapshot's Raft index. */
};

/* Replaces *ret with the result, which is sorted. */
void acl_merge(const struct acl_merge_request *request, struct acl_set *ret);

#endif
