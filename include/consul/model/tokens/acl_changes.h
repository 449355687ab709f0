/* consul/model/tokens/acl_changes.h - lists how one set of ACLs differs from another, for a plan. Pure. */
#ifndef CONSUL_MODEL_TOKENS_ACL_CHANGES_H
#define CONSUL_MODEL_TOKENS_ACL_CHANGES_H

#include "consul/model/tokens/acl_set.h"

enum acl_change_kind {
	ACL_CHANGE_ADDS_MANAGEMENT, /* A management token becomes valid. */
	ACL_CHANGE_ADDS_TOKEN,
	ACL_CHANGE_ADDS_LOGIN,
	ACL_CHANGE_RELINKS_TOKEN, /* A token gets other policies or roles. */
	ACL_CHANGE_REMOVES_TOKEN,
	ACL_CHANGE_REPLACES_OBJECT, /* A policy, a role or an auth method gets another version. */
	ACL_CHANGE_ADDS_METHOD,     /* An auth method or a binding rule lets more clients log in. */
	ACL_CHANGE_ADDS_OBJECT,     /* A policy or a role returns. */
	ACL_CHANGE_REMOVES_OBJECT,
	ACL_CHANGE_KINDS,
};

struct acl_change {
	enum acl_change_kind kind;
	char *id;
	char *text; /* Names the object. It is safe to print, and contains no secret. */
	/* The token stays as it is, but an object to which it links returns. The API hides such a link. */
	bool is_indirect;
};

/* The struct must be zero-initialized. */
struct acl_changes {
	struct acl_change *items;
	size_t count;
};

/* Replaces *ret with the changes from `before` to `after`, in the order of their kinds. Expired tokens are ignored. */
void acl_changes_list(const struct acl_set *before, const struct acl_set *after, int64_t now_s, struct acl_changes *ret);
size_t acl_changes_count(const struct acl_changes *changes, enum acl_change_kind kind);
void acl_changes_release(struct acl_changes *changes);

#endif
