/*
 * consul/agent/cli.h - runs the consul command in a server's container.
 *
 * Its environment has the agent's address and the ACL token. The token and the command's input are sent over stdin:
 * neither is in a URL, in argv or in an audit log. RBAC: get on pods/exec (create, too, from Kubernetes 1.35).
 */
#ifndef CONSUL_CLI_H
#define CONSUL_CLI_H

#include <stddef.h>
#include <stdint.h>

#include "consul/agent/access.h"
#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "kube/stream/exec.h"
#include "util/buf.h"
#include "util/err.h"

/* One command and its result. All pointers are borrowed. */
struct cli_call {
	const char *const *arguments; /* after "consul": "kv", "get", "a"; ended by NULL */
	const void *input;            /* its stdin; NULL: none */
	size_t input_length;
	kube_sink *sink;              /* gets its stdout */
	void *sink_context;

	int exit_code;
	struct buf error_output;      /* its stderr */
};

#define CLI_CALL_INIT { .exit_code = -1, .error_output = BUF_INIT(KUBE_EXEC_OUTPUT_MAX) }

/*
 * Runs the command, and blocks until it ends, until deadline_ms at most; then it may still run. Returns 0 for any exit
 * code. ERR_FAILED with a hint: the image has no shell, which a token or an input needs.
 */
int cli_run(struct kube_client *client, const struct server *server, const struct access *access, struct cli_call *call,
            int64_t deadline_ms, struct err *err) __attribute__((warn_unused_result));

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
