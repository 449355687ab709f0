/*
 * consul/model/errors/exec_error.h - errors of scripts that run in a container by exec.
 */
#ifndef CONSUL_MODEL_EXEC_ERROR_H
#define CONSUL_MODEL_EXEC_ERROR_H

#include <stdbool.h>
#include <stddef.h>

#include "consul/model/cluster_state.h"
#include "kube/config/printed_command.h"
#include "util/err.h"

/* Whether exec failed because the image does not have the program. */
bool exec_error_is_no_shell(const struct err *err);

/* The last line that is not empty, printable and short; "no output". A new string. */
char *exec_error_last_line(const char *text, size_t length) __attribute__((warn_unused_result));

/*
 * Explains in err why an exec failed: no shell, the container does not run, or a missing permission, each with a hint.
 * what needs the shell: "killing its process". Takes cause over; returns -1.
 */
int exec_error_set(struct command_target target, const struct server *server, const char *what, struct err *cause,
		   struct err *err);

#endif
