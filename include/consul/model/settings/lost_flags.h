/*
 * consul/model/settings/lost_flags.h - finds flags that are written in a container's spec, but do not reach Consul. Pure.
 *
 * Sources: POSIX, `sh -c`; Go's package flag, which stops parsing at the first argument that is not a flag.
 */
#ifndef CONSUL_MODEL_LOST_FLAGS_H
#define CONSUL_MODEL_LOST_FLAGS_H

#include "consul/model/settings/agent_command.h"

/*
 * Finds mistakes in the container's command that keep flags from reaching Consul, such as a flag without its value.
 * Adds one sentence to `sentences` for each mistake. The sentences name the flags but never contain their values, which
 * can be secrets. Flags that a script computes are unknown, and are not judged.
 */
void lost_flags_describe(const struct agent_command *command, struct strv *sentences);

/*
 * Returns the flag name in a word as a new string, such as "-server" for "--server=true". Returns NULL if the word is
 * not a flag.
 */
char *flag_name(const char *word) __attribute__((warn_unused_result));

#endif
