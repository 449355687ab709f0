/*
 * kube/stream/terminal.h - runs an interactive command, such as a shell, in a container, attached to the user's
 * terminal.
 *
 * The command runs through pods/exec with a TTY. It receives all keystrokes, including Ctrl-C, and the window size. The
 * user needs the same RBAC permissions as for kube/stream/exec.h.
 */
#ifndef KUBE_TERMINAL_H
#define KUBE_TERMINAL_H

#include "kube/rest/client.h"
#include "util/err.h"

/* The fields of this struct are borrowed for the duration of kube_terminal_run. */
struct kube_terminal_options {
	const char *namespace_name;
	const char *pod;
	const char *container;
	const char *const *argv; /* A NULL-terminated array. */
	int fd;                  /* The terminal's file descriptor. */
	int resized_fd;          /* A descriptor that becomes readable when the window is resized, or -1. */
};

/*
 * Runs the command, blocks until it exits, and stores its exit code in *ret_exit_code. Restores the terminal settings
 * afterwards. Fails with ERR_INTERRUPTED on SIGTERM, and otherwise with the errors described in kube/stream/exec.h.
 */
int kube_terminal_run(struct kube_client *client, const struct kube_terminal_options *options, int *ret_exit_code,
                      struct err *err) __attribute__((warn_unused_result));

#endif
