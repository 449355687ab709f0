/* consul/model/source_command.h - builds the command that prints one key of a Secret or ConfigMap. Pure. */
#ifndef CONSUL_MODEL_SOURCE_COMMAND_H
#define CONSUL_MODEL_SOURCE_COMMAND_H

#include "kube/config/printed_command.h"
#include "kube/objects/pod_sources.h"

/* Returns a new string. The object must be in the target's namespace. */
char *source_read_command(struct command_target target, const struct kube_source *source) __attribute__((warn_unused_result));

#endif
