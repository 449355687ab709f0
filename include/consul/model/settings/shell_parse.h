/*
 * consul/model/settings/shell_parse.h - reads the commands of a shell script without running it. Pure.
 *
 * Knows quotes, comments, line continuations, here-documents, redirections, and variables that the caller knows or that
 * the script has set to a text. Other expansions remain in the word: "-advertise=$(hostname -i)". All commands are
 * listed in their order, also those in loops and conditions.
 */
#ifndef CONSUL_MODEL_SHELL_PARSE_H
#define CONSUL_MODEL_SHELL_PARSE_H

#include <stddef.h>

#include "util/str.h"

/* Maximum size of all replaced variables; further ones remain in the words. */
#define SHELL_SCRIPT_EXPANDED_MAX ((size_t)1024 * 1024)

/* The value of a variable, borrowed until the next call; NULL: unknown. */
typedef const char *shell_script_variable_fn(void *context, const char *name);

struct shell_script {
	struct strv *commands; /* none is empty */
	size_t count;
};

#define SHELL_SCRIPT_INIT { 0 }

/* Fills an empty script. */
void shell_script_read(const char *text, shell_script_variable_fn *variable, void *context, struct shell_script *ret)
	__attribute__((nonnull(1, 2, 4)));

void shell_script_release(struct shell_script *script);

#define _cleanup_shell_script_ __attribute__((cleanup(shell_script_release)))

#endif
