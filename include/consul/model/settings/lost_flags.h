/*
 * consul/model/settings/lost_flags.h - finds flags that are written in a container's spec, but do not reach Consul. Pure.
 *
 * Sources: POSIX, `sh -c`; Go's package flag, which stops parsing at the first argument that is not a flag.
 */
#ifndef CONSUL_MODEL_LOST_FLAGS_H
#define CONSUL_MODEL_LOST_FLAGS_H

#include "consul/model/settings/agent_command.h"

/*
 * Adds one sentence for each way in which flags are lost. The sentences name flags, but never contain their values, which
 * can be secrets.
 */
void lost_flags_describe(const struct agent_command *command, struct strv *sentences);

/* Returns the name in a word such as "--server=true" as "-server", or NULL if the word is not a flag. A new string. */
char *flag_name(const char *word) __attribute__((warn_unused_result));

#endif
