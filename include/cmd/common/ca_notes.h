/* cmd/common/ca_notes.h - tells the user which clients need a new CA, for `rotate ca` and `deploy`. */
#ifndef CMD_COMMON_CA_NOTES_H
#define CMD_COMMON_CA_NOTES_H

#include "cmd/cmd.h"

/* Prints the heading and the indented lines on context->output, or nothing if there are no lines. */
void ca_notes_print(const struct cmd_context *context, const char *heading, const struct strv *lines);

#endif
