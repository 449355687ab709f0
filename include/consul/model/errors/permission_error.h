/*
 * consul/model/errors/permission_error.h - which ACL or RBAC permission is missing, read from a server's errors.
 */
#ifndef CONSUL_MODEL_PERMISSION_ERROR_H
#define CONSUL_MODEL_PERMISSION_ERROR_H

#include <stdbool.h>

#include "consul/model/agent_view.h"
#include "util/err.h"

/* Whether Consul's ACLs caused err: no token, an unknown token, or one that lacks a permission. */
bool permission_error_is_acl(const struct err *err);

/* Whether the consul command says so in this line of its output. */
bool permission_error_is_in_output(const char *text);

/* The server's first err that ACLs caused, in the order self, members, raft peers; NULL: none. */
const struct err *permission_error_first(const struct agent_view *view);

/*
 * The message of err, shorter if both ways failed: which permissions the user lacks in Kubernetes, or why Consul refused the
 * tunnel's request. New string.
 */
char *permission_error_message(const struct err *err);

/*
 * The server does not know the token, but answered its recovery token or no token (consul/agent/query.h): its view is
 * complete.
 */
bool permission_error_was_bypassed(const struct agent_view *view);

/* The user that Kubernetes' message names: "jane". New string; NULL: none. */
char *permission_error_user(const struct err *err);

/* The RBAC permission that is missing: "create on pods/exec"; without the verb if err has none. New string. */
char *permission_error_right(const struct err *err, const char *resource);

#endif
