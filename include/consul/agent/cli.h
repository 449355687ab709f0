/*
 * consul/agent/cli.h - the consul command in a server's container.
 *
 * Its environment has the agent's address and the ACL token. The token and the command's input are sent over stdin:
 * neither is in a URL, in argv or in an audit log. Both need a shell in the image.
 */
#ifndef CONSUL_AGENT_CLI_H
#define CONSUL_AGENT_CLI_H

#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/agent/pod_command.h"

/*
 * For pod_run, with a purpose. arguments follow "consul", and end with NULL. token and input (its stdin, well below
 * BUF_TEXT_MAX) may be NULL. All are copied.
 */
struct pod_command cli_command(const struct server *server, const char *token, const char *const *arguments,
			       const struct buf *input);

/*
 * Writes the environment for the consul command (address, token) to a file in the container that only its user may
 * read; a shell then reads and removes it. *ret_path is its path, a new string.
 */
int cli_write_environment(struct kube_client *client, const struct server *server, const struct access *access,
                          int64_t deadline_ms, char **ret_path, struct err *err) __attribute__((warn_unused_result));

/* Removes that file, if no shell has: best effort, for when the shell did not start. */
void cli_remove_environment(struct kube_client *client, const struct server *server, const char *path,
                            int64_t deadline_ms);

#endif
