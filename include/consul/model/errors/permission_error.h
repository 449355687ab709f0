/*
 * consul/model/errors/permission_error.h - determines from a server's errors which ACL or RBAC permission is missing.
 */
#ifndef CONSUL_MODEL_PERMISSION_ERROR_H
#define CONSUL_MODEL_PERMISSION_ERROR_H

#include <stdbool.h>

#include "consul/model/agent_view.h"
#include "util/err.h"

/* Returns true if Consul's ACLs caused err, because the token is missing, unknown, or lacks a permission. */
bool permission_error_is_acl(const struct err *err);

/* Returns true if this line of the consul command's output reports an ACL error. */
bool permission_error_is_in_output(const char *text);

/*
 * Returns the first of the view's errors that ACLs caused, checking self, members and Raft peers in that order. Returns
 * NULL if there is none.
 */
const struct err *permission_error_first(const struct agent_view *view);

/*
 * Returns the message of err as a new string. If a request failed through both port forwarding and exec, the combined
 * message is reduced to its cause where possible: the Kubernetes permissions that the user is missing, or the ACL error
 * that Consul returned through port forwarding.
 */
char *permission_error_message(const struct err *err);

/*
 * Returns true if the view is complete even though the server rejected the request's token as unknown. In that case,
 * the plugin got the data with the server's agent recovery token or without a token (consul/agent/query.h).
 */
bool permission_error_was_bypassed(const struct agent_view *view);

/*
 * Returns the user name in a Kubernetes error message, such as "jane", as a new string. Returns NULL if there is none.
 */
char *permission_error_user(const struct err *err);

/*
 * Returns the missing RBAC permission as a new string, such as "create on pods/exec". Returns only the resource if err
 * contains no verb for it.
 */
char *permission_error_right(const struct err *err, const char *resource);

#endif
