/*
 * cmd/cli/interrupt.h - Ctrl-C, SIGTERM and SIGHUP as a readable descriptor.
 *
 * The first signal makes the descriptor readable and nothing else, so that the command can end in order
 * (loop_set_interrupt); it stays readable. A second one, except SIGHUP, ends the process at once. A signal that was
 * ignored when the program started (nohup, a background job) stays ignored.
 */
#ifndef CMD_CLI_INTERRUPT_H
#define CMD_CLI_INTERRUPT_H

#include <sys/types.h>

#include "util/err.h"

/* Call once. ret_fd stays open until the process ends. */
int interrupt_install(int *ret_fd, struct err *err) __attribute__((warn_unused_result));

/*
 * For a program that runs in our place, and decides what these signals and SIGQUIT mean. interrupt_hold delays them while it
 * starts. After interrupt_pass_on they go to pid, except those of the terminal's keys, which it gets itself; with pid -1 they
 * do nothing.
 */
void interrupt_hold(void);
void interrupt_pass_on(pid_t pid);

#endif
