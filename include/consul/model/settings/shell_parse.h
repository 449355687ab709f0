/*
 * consul/model/settings/shell_parse.h - splits a shell script into commands without running it. Pure.
 *
 * The parser handles quotes, comments, line continuations, here-documents and redirections. It expands the variables
 * that the caller provides, and the variables to which the script has assigned a text. Other expansions remain in the
 * word, as in "-advertise=$(hostname -i)". All commands are listed in order, including commands in loops and
 * conditions.
 */
#ifndef CONSUL_MODEL_SHELL_PARSE_H
#define CONSUL_MODEL_SHELL_PARSE_H

#include <stddef.h>

#include "util/str.h"

/* This limits the total size of all expanded variables. Beyond the limit, variables are left unexpanded. */
#define SHELL_SCRIPT_EXPANDED_MAX ((size_t)1024 * 1024)

/*
 * This callback returns the value of a variable, or NULL if it is unknown. The value must remain valid until the next
 * call.
 */
typedef const char *shell_script_variable_fn(void *context, const char *name);

struct shell_script {
	struct strv *commands; /* The words of each command. No command is empty. */
	bool *is_computed;     /* For each command, whether it uses a variable that the script has assigned. */
	size_t count;
};

#define SHELL_SCRIPT_INIT { 0 }

/* Parses text into ret, which must be empty. */
void shell_script_read(const char *text, shell_script_variable_fn *variable, void *context, struct shell_script *ret)
	__attribute__((nonnull(1, 2, 4)));

void shell_script_release(struct shell_script *script);

#define _cleanup_shell_script_ __attribute__((cleanup(shell_script_release)))

#endif
