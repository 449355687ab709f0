/*
 * tasks/clients/app_token.h - reads the ACL token that `client app` stored in a Secret for an application. The user
 * needs the RBAC verb "get" on that Secret.
 */
#ifndef TASKS_CLIENTS_APP_TOKEN_H
#define TASKS_CLIENTS_APP_TOKEN_H

#include "consul/observe/cluster.h"

/*
 * Reads the token of `application`, which is "NAME" or "NAMESPACE/NAME", from its Secret. The caller frees *ret_token
 * with free_secret. If the Secret has no token, the function fails if `server` reports that ACLs are enabled.
 * Otherwise, it returns an empty token.
 *
 * Fails with ERR_USAGE for an invalid name, with ERR_NOT_FOUND if the Secret or a required token is missing, and with
 * ERR_REFUSED if the Secret belongs to another application or cluster. This function blocks.
 */
int app_token_read(struct consul_cluster *cluster, const struct server *server, const char *application,
		   char **ret_token, struct err *err) __attribute__((warn_unused_result));

#endif
