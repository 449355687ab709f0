/*
 * kube/stream/exec.h - runs commands in containers, of many pods at the same time.
 *
 * pods/exec over a WebSocket (kube/stream/websocket.h), subprotocol v4.channel.k8s.io, v5 on refusal without a Status.
 * RBAC: get on pods/exec (create too from Kubernetes 1.35). The command line is part of the URL and appears in audit
 * logs: send secrets over stdin. Closing the connection may kill the process in the container, or leave it running.
 *
 * stdin never ends, since v4 cannot close it alone: the command must stop reading by itself (`head -c N`, `read -r
 * line`).
 *
 * Errors name the pod. ERR_FAILED: an error of the container runtime (no such program, …). ERR_PROTOCOL: also a stream
 * that ended without an exit code; the command may have run. ERR_TIMEOUT, ERR_TOO_LARGE. For a refused upgrade the
 * errors of kube_status_error (ERR_NOT_FOUND, ERR_FORBIDDEN, …).
 *
 * Source: kubernetes staging/src/k8s.io/apiserver pkg/util/wsstream, client-go tools/remotecommand (v4).
 */
#ifndef KUBE_EXEC_H
#define KUBE_EXEC_H

#include <stddef.h>
#include <stdint.h>

#include "kube/objects/objects.h"
#include "kube/rest/client.h"
#include "kube/rest/sink.h"
#include "util/buf.h"
#include "util/err.h"

/* Most bytes of stdout (unless it goes to a sink), and of stderr. */
#define KUBE_EXEC_OUTPUT_MAX ((size_t)16 * 1024 * 1024)

/* One command in one container, and its result. Initialise with KUBE_EXEC_INIT or kube_exec_in. */
struct kube_exec {
	/* in; borrowed until done */
	const char *namespace_name;
	const char *pod;
	const char *container;
	const char *const *argv; /* NULL-terminated, at least one */
	const void *input;       /* stdin; NULL: none */
	size_t input_length;
	kube_sink *sink;         /* gets stdout, without a limit; NULL: it is kept in output */
	void *sink_context;
	int64_t idle_ms;         /* each piece for the sink moves the deadline that far ahead; 0: nothing does */

	/* out */
	struct buf output;       /* stdout, also if the command failed */
	struct buf error_output; /* stderr */
	int exit_code;           /* of the command; -1: unknown */
	struct err err;          /* set if the command did not end normally; a non-zero exit code is not an err */

	void *internal;
};

#define KUBE_EXEC_INIT                                                                                                 \
	{                                                                                                              \
		.output = BUF_INIT(KUBE_EXEC_OUTPUT_MAX), .error_output = BUF_INIT(KUBE_EXEC_OUTPUT_MAX),              \
		.exit_code = -1                                                                                        \
	}
void kube_exec_release(struct kube_exec *exec);

/* To run argv (borrowed) in a container of the pod. */
struct kube_exec kube_exec_in(const struct kube_pod *pod, const struct kube_container *container, const char *const *argv);

typedef void kube_exec_done(void *context, struct kube_exec *exec);

/*
 * Starts the command; done is called once, from loop_run, at deadline_ms at the latest. exec must not move until
 * then.
 */
void kube_exec_start(struct kube_client *client, struct kube_exec *exec, int64_t deadline_ms, kube_exec_done *done,
                     void *context);

/* Cancels it: done is not called. Does nothing if it is done or was not started. */
void kube_exec_cancel(struct kube_exec *exec);

/* Starts count commands at the same time, and blocks until all are done; fails only when interrupted. */
int kube_exec_perform(struct kube_client *client, struct kube_exec *execs, size_t count, int64_t deadline_ms,
                      struct err *err) __attribute__((warn_unused_result));

#endif
