/*
 * cmd/cli/interrupt.h - reports Ctrl-C, SIGTERM and SIGHUP through a file descriptor.
 *
 * The first signal only makes the descriptor readable, so that the command can shut down cleanly (see
 * loop_set_interrupt). The descriptor then stays readable. A second signal, other than SIGHUP, terminates the process
 * immediately. A signal that was ignored when the plugin started, for example under nohup or in a background job,
 * remains ignored.
 */
#ifndef CMD_CLI_INTERRUPT_H
#define CMD_CLI_INTERRUPT_H

#include <sys/types.h>

#include "util/err.h"

/* Installs the signal handlers. Call this function only once. *ret_fd stays open until the process exits. */
int interrupt_install(int *ret_fd, struct err *err) __attribute__((warn_unused_result));

/*
 * These functions let a child process decide how to handle SIGINT, SIGTERM, SIGHUP and SIGQUIT. interrupt_hold blocks
 * the signals while the child starts. interrupt_pass_on unblocks them, and from then on forwards them to `pid`. Signals
 * from the keyboard are not forwarded, because the terminal also sends them to the child. If `pid` is -1, the plugin
 * discards the signals.
 */
void interrupt_hold(void);
void interrupt_pass_on(pid_t pid);

#endif
