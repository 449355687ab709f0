/* consul/model/errors/exec_error.h - explains the errors of scripts that run in a container through exec. */
#ifndef CONSUL_MODEL_EXEC_ERROR_H
#define CONSUL_MODEL_EXEC_ERROR_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/model/cluster_state.h"
#include "kube/config/printed_command.h"
#include "util/err.h"

/* Returns true if the exec failed because the image does not contain the program to run, such as the shell. */
bool exec_error_is_no_shell(const struct err *err);

/*
 * Returns the last non-empty line of text, shortened and made safe to print, or "no output". The result is a new
 * string.
 */
char *exec_error_last_line(const char *text, size_t length) __attribute__((warn_unused_result));

/*
 * Sets err to the reason why an exec failed. If the image has no shell or the container is not running, the error says
 * so and has a hint. Any other cause, such as a missing permission, is passed on unchanged. The argument `what`
 * describes the action that needs the shell, such as "killing its process". Consumes cause, and returns -1.
 */
int exec_error_set(struct command_target target, const struct server *server, const char *what, struct err *cause,
		   struct err *err);

#endif
