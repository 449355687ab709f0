/*
 * consul/model/shell_parse.h - reads the commands of a shell script without running it. Pure.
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
#define SCRIPT_EXPANDED_MAX ((size_t)1024 * 1024)

/* The value of a variable, borrowed until the next call; NULL: unknown. */
typedef const char *script_variable_fn(void *context, const char *name);

struct script {
	struct strv *commands; /* none is empty */
	size_t count;
};

#define SCRIPT_INIT { 0 }

/* Fills an empty script. */
void script_read(const char *text, script_variable_fn *variable, void *context, struct script *ret)
	__attribute__((nonnull(1, 2, 4)));

void script_release(struct script *script);

#define _cleanup_script_ __attribute__((cleanup(script_release)))

#endif
