/* cmd/common/owner_notes.h - prints the notes about servers that have an owner (consul/run/owned_servers.h). */
#ifndef CMD_COMMON_OWNER_NOTES_H
#define CMD_COMMON_OWNER_NOTES_H

#include "cmd/cmd.h"
#include "consul/run/owned_servers.h"

/* Prints each line as "note: LINE". */
void owner_print(const struct strv *lines, FILE *file, const struct term *term);

/*
 * Warns that the tool that manages the cluster (the owner), such as Argo CD or Flux, will revert this change. Use this
 * function if `deploy` generated the cluster's manifests and that tool applies them. Prints nothing if there is no
 * owner.
 */
void owner_warn(const struct cmd_context *context, const struct owner *owner);

#endif
