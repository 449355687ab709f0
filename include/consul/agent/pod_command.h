/*
 * consul/agent/pod_command.h - runs a script or a program in the containers of servers, one or many at the same time.
 *
 *	_cleanup_pod_command_ struct pod_command command = pod_script(server, "du -sk \"$1\"", path, NULL);
 *
 *	command.purpose = "measuring its data";
 *	if (pod_run(client, &command, deadline_ms, err) < 0)
 *		return -1;
 *	if (command.exit_code != 0)
 *		return err_set(err, ERR_FAILED, "pod %s: %s", server->name, command.last_error);
 *
 * The words appear in audit logs: a secret goes into input. stdin never ends, and a command may outlive its deadline.
 * Errors and RBAC: as kube/stream/exec.h.
 */
#ifndef CONSUL_AGENT_POD_COMMAND_H
#define CONSUL_AGENT_POD_COMMAND_H

#include <stddef.h>
#include <stdint.h>

#include "consul/model/cluster_state.h"
#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "util/buf.h"
#include "util/err.h"
#include "util/str.h"

struct pod_command {
	/* in */
	const struct server *server; /* borrowed; has a pod and a container. NULL: pod_run_all skips this command */
	struct strv words;           /* more arguments may be added */
	struct buf input;            /* stdin; secret; empty: none */
	const char *purpose;         /* for exec_error_set, which then explains a failure; NULL: err is that of exec */
	kube_sink *sink;             /* gets stdout; NULL: it is kept in output. Its own error is never explained */
	void *sink_context;
	int64_t idle_ms;             /* each piece for the sink moves the deadline that far ahead; 0: nothing does */

	/* out, also after a failure */
	int exit_code; /* -1: unknown */
	struct buf output;
	struct buf error_output;
	char *last_error; /* the last line of error_output, printable and short; "no output" */
	struct err err;   /* of pod_run_all: the command did not end normally. A non-zero exit code is not an err */
};

/* sh runs script, and gives it the arguments as $1…. They end with NULL, and are copied. */
struct pod_command pod_script(const struct server *server, const char *script, ...) __attribute__((sentinel));

/* The same for a program, which needs no shell. */
struct pod_command pod_program(const struct server *server, const char *program, ...) __attribute__((sentinel));

void pod_command_release(struct pod_command *command);

#define _cleanup_pod_command_ __attribute__((cleanup(pod_command_release)))

/* Blocks until the command ends, until deadline_ms at most. Returns 0 for any exit code. A command runs only once. */
int pod_run(struct kube_client *client, struct pod_command *command, int64_t deadline_ms, struct err *err)
	__attribute__((warn_unused_result));

/* The same for all at the same time. Each has its own err: this fails only when interrupted. */
int pod_run_all(struct kube_client *client, struct pod_command *commands, size_t count, int64_t deadline_ms,
		struct err *err) __attribute__((warn_unused_result));

/*
 * For a script that would leave a file behind if it were cut off. If the connection ends, containerd 2.1 kills the
 * command (SIGKILL), but not its children. Without the `exit` some shells would start no child.
 */
#define POD_SCRIPT_TO_ITS_END(script) "(" script "); exit"

#endif
